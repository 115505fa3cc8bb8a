"""Chooses the model for a run whose settings name no model.

The defaults differ between releases, and a resumed run must keep the model that it began with. That
model is recognised from the run's folder, which holds its settings and its identity.
"""

from pathlib import Path

from haloforge.model.bases import CPU_DEFAULT_MODEL, default_base, is_revision, resolve_base
from haloforge.model.former_default import FORMER_DEFAULT_MODEL, FORMER_DIGEST
from haloforge.model.policy import Policy, resolve_policy
from haloforge.model.run_model import run_model, starting_digest
from haloforge.store.layout import IDENTITY, RunFolder
from haloforge.store.run import stored_identity, stored_settings

FORMER_GPU_DEFAULT = "Qwen/Qwen2.5-Coder-7B"


def default_model(gpus: bool, run: Path | None) -> tuple[str, str]:
    """Returns the default model's name, and a line that explains the choice. A run that has already
    begun in the folder `run` keeps the model that was the default at that time."""
    if gpus and run is not None and began_with_former_default(run):
        return FORMER_GPU_DEFAULT, f"Base model {FORMER_GPU_DEFAULT}, with which this run began."
    return default_base(gpus)


def policy_of_run(name: str, run: Path | None) -> Policy:
    """Returns the policy called `name`.

    The name `smollm2-135m` used to mean a 4-bit copy of that model. If the run in the folder `run`
    began with that copy, the name still resolves to it. Likewise, the folder of a RAFT run that
    never beat its starting policy used to mean its last cycle.
    """
    if name == CPU_DEFAULT_MODEL and run is not None and _began_with_4_bit_copy(run):
        return resolve_policy(name, lambda _: resolve_base(FORMER_DEFAULT_MODEL))
    unimproved = run_model(name).start_of
    if unimproved and run is not None and starting_digest(run):
        for cycle in RunFolder(unimproved).trained()[-1:]:
            last = resolve_policy(str(cycle.adapter))
            if last.digest == starting_digest(run):
                return last
    return resolve_policy(name)


def _began_with_4_bit_copy(run: Path) -> bool:
    """Returns whether the run, or one of its stages, recorded the digest of the 4-bit copy."""
    # Each stage has its own identity file, one or two folders down.
    for path in (run / IDENTITY, *run.glob(f"*/{IDENTITY}"), *run.glob(f"*/*/{IDENTITY}")):
        is_archived = ".old-" in str(path.relative_to(run))  # `--fresh` makes these folders.
        if not is_archived and stored_identity(path.parent).get("policy") == FORMER_DIGEST:
            return True
    return False


def began_with_former_default(run: Path) -> bool:
    """Returns whether the folder `run` holds an SFT, RAFT or benchmark run on the model that
    earlier releases used by default on GPUs."""
    settings = stored_settings(run)
    if settings.get("model", "") is not None:
        return settings.get("model") == FORMER_GPU_DEFAULT
    # Only earlier versions stored no model name. Of their defaults, only the one for GPUs came from
    # the Hugging Face Hub, so a Hub revision as the policy identifies it.
    return is_revision(str(stored_identity(run).get("policy")))
