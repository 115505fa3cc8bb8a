"""Formats a plan as text or as JSON values.

A plan estimates, before a run starts, where its workers go and how much memory, disk space and time
it needs.

In a `Plan`, `seats` has the workers of each node, `fleet` is the pool of verifiers, and
`misfits` lists what does not fit. A `Stage`'s `generate`, `verify`, `train` and
`longest` (its slowest sample) are hours, or None if they are unknown.
"""

from dataclasses import asdict
from itertools import groupby
from math import ceil
from typing import Any

from haloforge.config import Settings
from haloforge.console.names import plural
from haloforge.plan.datasheet import GPU
from haloforge.plan.fit import Plan
from haloforge.plan.hours import CYCLE_STAGE, Stage
from haloforge.plan.memory import GB, Items, trainer_capacity
from haloforge.plan.nodes import Seats, smallest_gpu_gb
from haloforge.train.slow_paths import slow_paths

# A GPU is idle if more than this fraction of it is free. It is below 1 to allow for rounding.
_IDLE_FRACTION = 0.99


def plan_text(plan: Plan, settings: Settings) -> str:
    """Returns the plan as readable text. Sizes are in GB of 2^30 bytes."""
    shape = plan.memory.shape
    lines = [
        # `shape.parameters` counts the base model, and `shape.size.parameters` adds the adapter.
        f"{shape.name}: {shape.parameters:,} parameters, {shape.size.trained:,} of "
        f"{shape.size.parameters:,} train (architecture from {shape.source})",
        "",
        "Placement (Ray may distribute it differently):",
        *_placement_lines(plan),
    ]
    if plan.teacher is not None:
        teacher = plan.teacher.shape
        in_trainers = ", and every trainer holds it" if shape.teacher else ""
        lines.append(
            f"  teacher {teacher.name}: {teacher.parameters:,} parameters; it takes turns with the "
            f"policy on the engines{in_trainers}; the hours do not include its work"
        )
    lines += _gpu_lines(plan, settings)
    lines += _fullest_node_lines(plan)
    fullest_disk = max(plan.disks, key=lambda items: sum(items.values()))
    lines += _size_table("Disk, all on one", fullest_disk, settings.plan.disk_gb)
    lines += ["", *_hours_lines(plan), *_scaling_lines(plan, settings)]
    on_gpu = plan.placement.gpus_per_trainer > 0
    if reasons := [f"Slow in training: {reason}." for reason in slow_paths(shape.size, on_gpu)]:
        lines += ["", *reasons]
    lines += ["", "Sizes are estimates, except weights, KV cache, gradients and optimizer states."]
    lines += ["", *([f"Does not fit: {misfit}" for misfit in plan.misfits] or ["Fits."])]
    return "\n".join(lines)


def _gpu_lines(plan: Plan, settings: Settings) -> list[str]:
    """Returns the tables of GPU memory. A run on CPUs has none."""
    memory = plan.memory
    if memory.engine_gpu is None or memory.trainer_gpu is None:
        return []
    gpu_gb = smallest_gpu_gb(plan.seats)
    sharing = ", in turn with its trainer" if plan.placement.engines_sleep else ""
    if plan.placement.trainer_share:
        sharing = ", which stays there with its trainer"
    lines = _size_table(f"Each GPU of an engine{sharing}", memory.engine_gpu, gpu_gb)
    lines.append(
        f"  the KV cache of an engine holds {memory.kv_sequences:.1f} sequences of "
        f"{settings.rollout.max_model_len} tokens (rollout.max_num_seqs is {memory.max_num_seqs})"
    )
    if plan.teacher and plan.teacher.engine_gpu:
        lines += _size_table("The same with the teacher", plan.teacher.engine_gpu, gpu_gb)
    lines += _size_table(
        "GPU of a trainer", memory.trainer_gpu, trainer_capacity(plan.placement, gpu_gb) / GB
    )
    return lines


def _fullest_node_lines(plan: Plan) -> list[str]:
    """Returns the memory table of the node and the phase that need the most memory."""
    hosts = plan.memory.hosts
    peaks = [host.peak_phase for host in hosts]
    peak_bytes = [size for _, size in peaks]
    fullest = peak_bytes.index(max(peak_bytes))
    phase, _ = peaks[fullest]
    return _size_table(
        f"Memory of node {fullest + 1}, the fullest, to {phase}",
        hosts[fullest].phases[phase],
        plan.seats[fullest].node.memory_gb,
    )


def _placement_lines(plan: Plan) -> list[str]:
    """Returns one line for each sequence of nodes that have the same resources and workers."""
    lines = []
    first = 1
    for _, same in groupby(plan.seats, lambda s: (s.node, s.engines, s.trainers, s.verifiers)):
        alike = list(same)
        last = first + len(alike) - 1
        nodes = f"node {first}" if first == last else f"nodes {first}-{last}, each"
        lines.append(f"  {nodes}: {_describe_workers(alike[0], plan)}")
        first = last + 1
    return lines


def _describe_workers(seats: Seats, plan: Plan) -> str:
    """Describes the workers on one node, and the resources that each of them reserves."""
    placement = plan.placement
    workers = [
        (
            "engine",
            seats.engines,
            _describe_resources(placement.gpus_per_engine, placement.cpus_per_engine),
        ),
        (
            "trainer",
            seats.trainers,
            _describe_resources(placement.gpus_per_trainer, placement.cpus_per_trainer),
        ),
        ("verifier", seats.verifiers, f"{plan.fleet.cpus_per_actor:.2g} CPUs"),
    ]
    parts = []
    for name, count, resources in workers:
        if count:
            prefix = "up to " if name == "verifier" else ""
            parts.append(f"{prefix}{plural(count, name)} of {resources}")
    # `seats.gpus` holds the fraction of each GPU that no worker has reserved.
    idle = sum(free_fraction > _IDLE_FRACTION for free_fraction in seats.gpus)
    return ", ".join(parts or ["nothing"]) + (f"; {idle} GPUs idle" if idle else "")


def _describe_resources(gpus: float, cpus: float) -> str:
    return f"{gpus:g} GPU and {cpus:g} CPUs" if gpus else f"{cpus:g} CPUs"


def _size_table(title: str, items: Items, limit_gb: float | None) -> list[str]:
    """Returns the lines of a table that shows the items and their sum in GB."""
    rows = {**items, "in all": sum(items.values())}
    width = max(map(len, rows))
    lines = [f"  {name:<{width}}  {size / GB:8.2f} GB" for name, size in rows.items()]
    limit = f" of {round(limit_gb, 2):g}" if limit_gb else ""
    return ["", f"{title}:", *lines[:-1], lines[-1] + limit]


def _hours_lines(plan: Plan) -> list[str]:
    """Returns the lines with the assumed rates, and the work and hours of each stage."""
    if plan.hours_unknown:
        return [f"Work and hours: not estimated: {plan.hours_unknown}"]
    rates = plan.rates
    rates_by_setting = {
        "engine_tokens_per_s": (rates.engine, "an engine generates {:,.0f} tokens/s"),
        "trainer_tokens_per_s": (rates.trainer, "a trainer trains on {:,.0f} tokens/s"),
        "programs_per_s": (rates.programs, "a CPU judges {:.3g} programs/s"),
    }
    facts = [f"a completion has {rates.answer_tokens:.0f} tokens"]
    if rates.turns > 1:
        facts = [f"an episode generates {rates.answer_tokens:.0f} tokens in {rates.turns} turns"]
    facts += [text.format(rate) for rate, text in rates_by_setting.values() if rate]
    if rates.kept is not None:
        facts.append(f"{rates.kept:.0%} of the samples are trained on")
    source = f" (from {rates.source})" if rates.source else ""
    lines = [f"Maximum work, assuming that {', '.join(facts)}{source}:"]
    lines += [f"  {_describe_stage(stage)}" for stage in plan.stages]
    if any(stage.hours is not None for stage in plan.stages):
        total = sum(stage.times * (stage.hours or 0) for stage in plan.stages)
        lines.append(f"  the whole pipeline: {total:.2f} h")
    if rates.computed:
        which = " and ".join(f"{name}'s" for name in rates.computed)
        basis = f"the speed of the {rates.gpu.name}" if rates.gpu else f"an {GPU}'s data sheet"
        lines.append(f"  computed from {basis}, not measured: the {which} rate")
    if missing := [f"plan.{name}" for name, (rate, _) in rates_by_setting.items() if not rate]:
        lines.append(f"  the hours leave out work of unknown speed; set {', '.join(missing)}")
    return lines


def _waits_for_longest(stage: Stage) -> bool:
    """Returns whether the longest sample takes longer than the engines' total work does."""
    return (stage.longest or 0) > (stage.generate or 0)


def _scaling_lines(plan: Plan, settings: Settings) -> list[str]:
    """Returns a line that says how many engines are useful, if that is known.

    It applies to short cycles, which train after each batch of problems. Each cycle waits for its
    longest sample, so engines that finish the rest of the batch sooner than that gain nothing.
    """
    if not settings.raft.problems_per_cycle:
        return []
    cycle = next((stage for stage in plan.stages if stage.name == CYCLE_STAGE), None)
    if not (cycle and cycle.longest and cycle.generate):
        return []
    useful_engines = ceil(plan.placement.engines * cycle.generate / cycle.longest)
    more = (
        "more GPUs"
        if _waits_for_longest(cycle)
        else f"more than {plural(useful_engines, 'engine')}"
    )
    return [
        f"  {more} will not make sampling faster: a cycle waits {cycle.longest * 3600:.0f} s for "
        f"its longest sample; raise raft.max_staleness (now {settings.raft.max_staleness})"
    ]


def _describe_stage(stage: Stage) -> str:
    """Returns a line with a stage's samples, tokens and hours, and how often the stage runs."""
    parts = []
    if stage.samples:
        parts.append(f"{stage.samples:,} samples, {stage.generated_tokens:,.0f} tokens to generate")
    if stage.trained_tokens:
        parts.append(f"{stage.trained_tokens:,.0f} to train on")
    named = {"generate": stage.generate, "verify": stage.verify, "train": stage.train}
    if _waits_for_longest(stage):
        named["longest sample"] = stage.longest
    hours = ", ".join(f"{name} {part:.2f}" for name, part in named.items() if part is not None)
    total = f"; {stage.hours:.2f} h ({hours})" if stage.hours is not None else ""
    times = f" x {stage.times}" if stage.times > 1 else ""
    return f"{stage.name}{times}: {', '.join(parts)}{total}"


def plan_json(plan: Plan) -> dict[str, Any]:
    """Returns the whole plan as JSON values, with sizes in bytes and times in hours."""
    memory = plan.memory
    shape = plan.memory.shape
    return {
        "model": {
            "name": shape.name,
            "source": shape.source,
            "parameters": shape.parameters,
            "trained": shape.size.trained,
        },
        "placement": {
            name: value
            for name, value in asdict(plan.placement).items()
            if "nodes" not in name  # Fields such as `engine_nodes` hold only Ray's node ids.
        },
        "verifiers": asdict(plan.fleet),
        "nodes": [
            {name: getattr(seats, name) for name in ("engines", "trainers", "verifiers")}
            | {"memory": host.phases, "disk": disk}
            for seats, host, disk in zip(plan.seats, memory.hosts, plan.disks, strict=True)
        ],
        "engine_gpu": memory.engine_gpu,
        "teacher_engine_gpu": plan.teacher and plan.teacher.engine_gpu,
        "trainer_gpu": memory.trainer_gpu,
        "kv_sequences": memory.kv_sequences,
        "rates": asdict(plan.rates),
        "stages": [{**asdict(stage), "hours": stage.hours} for stage in plan.stages],
        "hours_unknown": plan.hours_unknown,
        "misfits": plan.misfits,
    }
