"""Lets a run go on with other settings or problems, and says what has changed.

The run's identity is replaced, and `run.json` lists each change with the cycle from which it holds.
The cycles before that are never touched again.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from haloforge.config import Settings, by_dotted_name
from haloforge.console.names import plural
from haloforge.errors import ChangedDataError, InputError
from haloforge.schema import Problem
from haloforge.store.layout import QUEUE, TEACHER, RunFolder, training_folder
from haloforge.store.outputs import archive
from haloforge.store.problems_table import PROBLEMS, readable_prompt_text, stored_problems
from haloforge.store.run import Identity, stored_identity, stored_settings

CHANGES = "changes"
"""The key of the list of changes in `run.json`."""
# The adapter that is trained on depends on these parts of an identity.
_FIXED = (
    "what",
    "policy",
    "weights",
    "system",
    "train.lora",
    "train.use_lora",
    "train.load_in_4bit",
)
_ABOUT_PROBLEMS = ("problems", "excluded", "weak_problems", "overlong_prompts")
# The settings from which a part of an identity may come, if its own name is none.
_SECTIONS = {"selection": ("raft",), "sampling": ("raft", "rollout"), "train": ("raft", "train")}
_SETTINGS = {
    "policy": ("raft.checkpoint", "model"),
    "weights": ("raft.checkpoint", "model"),
    "objective": ("raft.objective",),
    "teacher": ("raft.teacher", "raft.teacher_model"),
    "history": ("raft.history",),
}
_RATE = "train.learning_rate"


class Change(NamedTuple):
    cycle: int
    """The first cycle with the new settings."""
    lines: list[str]
    has_new_rate: bool


def stored_changes(run: Path) -> list[Change]:
    return [Change(**each) for each in stored_identity(run).get(CHANGES, [])]


def accept_change(
    run: Path, identity: Identity, settings: Settings, problems: Sequence[Problem]
) -> Change | None:
    """Returns how `identity` differs from that of the run in the folder `run`, if it does, and
    archives the run's unfinished cycles. Raises InputError unless the run may go on with it."""
    stored = {name: value for name, value in stored_identity(run).items() if name != CHANGES}
    # Runs of early releases did not store the digest of their weights.
    before, now = (
        by_dotted_name({"weights": identity["weights"]} | stored),
        by_dotted_name(identity),
    )
    names = sorted(name for name in {*before, *now} if before.get(name, {}) != now.get(name, {}))
    if not (stored and names):
        return None
    lines = [*dict.fromkeys(_described(names, before, now, run, settings, problems))]
    refusal = f"{run} holds a run with different inputs or settings ({'; '.join(lines)})"
    others = "undo the change, use another --output, or archive the old run with --fresh"
    if any(name.startswith(_FIXED) for name in names):
        raise InputError(refusal, advice=others)
    if conflict := _conflict_with_samples(run, settings, problems):
        raise ChangedDataError(f"{refusal}, and {conflict}", advice=others)
    finished = RunFolder(run).newest()
    if not settings.raft.with_changes:
        more = "" if finished < settings.raft.cycles else f" and --cycles {finished + 1} or more"
        advice = f"add --with-changes{more} to go on with cycle {finished + 1}, or {others}"
        raise InputError(refusal, advice=advice)
    if finished >= settings.raft.cycles:
        raise InputError(
            f"{run} has finished {plural(finished, 'cycle')}, so the changes would have no effect",
            advice=f"add --cycles {finished + 1} or more",
        )
    _archive_unfinished(RunFolder(run), finished)
    return Change(finished + 1, lines, _RATE in names)


def _described(
    names: Sequence[str],
    before: dict[str, Any],
    now: dict[str, Any],
    run: Path,
    settings: Settings,
    problems: Sequence[Problem],
) -> Iterator[str]:
    """Yields a phrase for each of the identity's changed `names`, in the user's own terms."""
    old = by_dotted_name(stored_settings(run))
    new = by_dotted_name(settings.model_dump(mode="json"))
    for name in names:
        section, _, key = name.partition(".")
        sources = _SETTINGS.get(section) or [f"{s}.{key}" for s in _SECTIONS.get(section, ())]
        changed = [s for s in (*sources, name) if s in old and s in new and old[s] != new[s]]
        if name in _ABOUT_PROBLEMS:
            yield f"{settings.as_typed('raft.prompts')}: {_problems_change(run, problems)}"
        elif changed:
            # A setting that was not set took its value from a more general one.
            general = f"{_SECTIONS[section][-1]}.{key}" if section in _SECTIONS else ""
            was, is_now = (_value(tree, changed[0], general) for tree in (old, new))
            yield f"{settings.as_typed(changed[0])}: was {was}, is now {is_now}"
        else:
            yield f"{name}: was {before.get(name, 'not set')}, is now {now.get(name, 'not set')}"


def _value(settings: dict[str, Any], name: str, general: str) -> Any:
    values = (settings[name], settings.get(general))
    return next((value for value in values if value is not None), "not set")


def _stored_prompts(run: Path) -> dict[Any, Any]:
    rows = stored_problems(run / PROBLEMS) if (run / PROBLEMS).is_file() else ()
    return {row["problem_id"]: row["prompt"] for row in rows}


def _problems_change(run: Path, problems: Sequence[Problem]) -> str:
    old = _stored_prompts(run).keys()
    new = {problem.problem_id for problem in problems}
    counts = {"added": len(new - old), "left out": len(old - new)}
    phrases = [f"{plural(count, 'problem')} {what}" for what, count in counts.items() if count]
    return " and ".join(phrases) if old and phrases else "the problems have changed"


def _conflict_with_samples(run: Path, settings: Settings, problems: Sequence[Problem]) -> str:
    """Returns why the stored samples would no longer fit their problems, or ''."""
    stored = _stored_prompts(run)
    for problem in problems:
        if stored.get(problem.problem_id) not in (None, readable_prompt_text(problem)):
            return f"problem '{problem.problem_id}' has a new prompt, so it needs a new problem_id"
    missing = stored.keys() - {problem.problem_id for problem in problems}
    if missing and settings.raft.train_on == "all":
        return f"raft.train_on=all needs the earlier problem '{min(missing)}'"
    return ""


def _archive_unfinished(run: RunFolder, finished: int) -> None:
    """Sets aside what was made with the old settings, and not yet trained on."""
    folders = [run.path / QUEUE, run.path / f"{TEACHER}_check"]
    if not finished:
        folders.append(run.cycle(0).evaluation)
    for cycle in run.cycles():
        if cycle.number > finished:
            folders += [cycle.samples, training_folder(cycle.adapter)]
    for folder in filter(Path.exists, folders):
        archive(folder)
