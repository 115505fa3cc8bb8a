"""Settings of `halo-forge plan`: the machines and speeds that it assumes."""

from pydantic import Field

from haloforge.schema import Section


class PlanSettings(Section):
    """The hardware that `halo-forge plan` assumes. Runs ignore it. A GB is 2^30 bytes."""

    nodes: int = Field(1, ge=1)
    """Number of nodes for engines and trainers."""
    gpus_per_node: int = Field(0, ge=0)
    """Number of GPUs per node. With 0, everything runs on CPUs. If you do not set it,
    `halo-forge plan` uses the number and memory of this machine's GPUs."""
    gpu_memory_gb: float = Field(79, gt=0)
    """Memory of each GPU, in GB of 2^30 bytes. A card sold as 80 GB has 79."""
    cpus_per_node: int | None = Field(None, ge=1)
    """Number of CPUs per node. If null, this machine's number is used."""
    node_memory_gb: float | None = Field(None, gt=0)
    """RAM per node, in GB. If null, this machine's RAM is used."""
    disk_gb: float | None = Field(None, gt=0)
    """Free disk space per node, in GB. If null, disk space is not checked."""
    verifier_nodes: int = Field(0, ge=0)
    """Number of additional nodes without GPUs, for verifiers."""
    verifier_cpus: int = Field(16, ge=1)
    """Number of CPUs per verifier node."""
    verifier_memory_gb: float | None = Field(None, gt=0)
    """RAM per verifier node, in GB. If null, `node_memory_gb` is used."""
    architecture: str | None = None
    """The base model's `config.json`, or its folder. Use it if the model itself is not
    available."""
    engine_tokens_per_s: float | None = Field(None, gt=0)
    """Tokens per second that one engine generates. If null, the rate comes from the run in
    `--rates-from`. Without such a run it is computed from the data sheet of an H100 SXM for GPUs,
    and is unknown for CPUs."""
    trainer_tokens_per_s: float | None = Field(None, gt=0)
    """Completion tokens per second that one trainer trains on. If null, the rate is found in the
    same way as `engine_tokens_per_s`."""
    programs_per_s: float | None = Field(None, gt=0)
    """Programs per second that one CPU verifies. If null, it is the rate of the run in
    `--rates-from`, or else the usual rate for the problems' languages."""
    answer_tokens: float | None = Field(None, gt=0)
    """Mean number of tokens in a completion. If null, it is the mean of the run in `--rates-from`,
    or else `rollout.max_tokens` plus `rollout.thinking_tokens`."""
