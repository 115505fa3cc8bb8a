"""Turns a stage's command line into a job: the files to upload, and checks of its outputs."""

from collections.abc import Iterator
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from haloforge.cli.options import LOCAL, PLACE, settings_of
from haloforge.cli.stages import STAGES, command_line, parsed
from haloforge.console.secrets import redacted
from haloforge.errors import InputError

if TYPE_CHECKING:
    from haloforge.config import Settings
    from haloforge.stages.submit import Job

_SFT = ("model", "sft.data", "sft.validation")
_RAFT = (
    "model",
    "raft.prompts",
    "raft.checkpoint",
    "raft.teacher",
    "raft.exclude",
    "raft.history",
    "raft.eval_prompts",
    "raft.objective",
    "benchmark.data_dir",
)
_BENCHMARK = ("model", "benchmark.prompts", "benchmark.exclude", "benchmark.data_dir")
# Settings that name input files, by stage.
EVERY_STAGE_READS = ("verify.verifier", "train.deepspeed", "rollout.environment")
READS = {
    "sft": _SFT,
    "raft": _RAFT,
    "benchmark": _BENCHMARK,
    "pipeline": (*_SFT, *_RAFT, *_BENCHMARK),
}
OUTPUT_OPTIONS = ("output", "fix", "report")
# Options with which a command only prints.
_PRINTING = ("dry_run", "listing", "references", "show_batch")
_OF_PROBLEMS = ("source", "problems", "references")  # options that name files with problems
_BUNDLED = ("starter", "formulas", "suite")


def job_of(stage: str, arguments: tuple[str, ...]) -> "tuple[Job, Settings]":
    """The job and its settings. Raises what the stage's own command would for wrong arguments, and
    InputError for an output that would be lost and for an address with a secret in it."""
    from haloforge.stages.submit import Job, attached_to, check_clones, check_secrets, named_files

    if stage not in STAGES:
        raise InputError(f"unknown stage '{stage}'; known: {', '.join(STAGES)}")
    check_secrets(arguments)
    words = tuple(command_line(stage, arguments))
    context = parsed(words)
    given = context.params
    flags = {name: value for name, value in given.items() if "__" in name and value != ()}
    if stage == "pipeline":
        flags["output"] = given["output"]
    settings = settings_of(given.get("config"), given.get("assignments", ()), None, **flags)
    _check_outputs(stage, context, settings)
    if stage == "serve":
        _check_served(settings)
    # `starter`, `starter/test` and `suite/NAME` are bundled, even if there is such a folder.
    inputs = _inputs(stage, context, settings)
    own = [text for text in inputs if text.partition("/")[0] not in _BUNDLED]
    problems = {settings.raft.prompts, settings.raft.eval_prompts, settings.benchmark.prompts}
    problems |= {settings.sft.data, *map(str, filter(None, map(given.get, _OF_PROBLEMS)))}
    for text in problems & {*own}:
        check_clones(text)
    files = named_files([*own, *(path for text in problems & {*own} for path in attached_to(text))])
    server = settings.ray.address or ""
    if given.get("config") in files and redacted(server) != server:
        raise InputError(
            f"{given['config']}: ray.address holds a password, which Ray would keep with the job: "
            "give the address by RAY_ADDRESS or --address"
        )
    return Job(stage, words, files), settings


def _inputs(stage: str, context: click.Context, settings: "Settings") -> Iterator[str]:
    """Texts that may name input files, from the command line and from settings."""
    from haloforge.data.catalogue import find_entry

    given = context.params
    for option in context.command.params:
        name = str(option.name)
        typed = context.get_parameter_source(name) == ParameterSource.COMMANDLINE
        if typed and (option.type in (PLACE, LOCAL) or name in ("model", "models")):
            yield from _texts(given[name])
    yield from _texts(given.get("manifests"))
    dataset = given.get("dataset")  # if the user's own entry, it names the files of its rows
    if dataset and not given["copy"] and Path(dataset).is_file() and (entry := find_entry(dataset)):
        yield from _texts(entry.origin.path)
    yield from settings.verify.language_paths
    for name in (*READS.get(stage, ()), *EVERY_STAGE_READS):
        # Of these only `file.py:Class` and `cmd:...` are files, even if one is called `gcc`.
        is_code = name in ("verify.verifier", "raft.objective")
        texts = _texts(attrgetter(name)(settings))
        yield from (text for text in texts if ":" in text or not is_code)


def _check_outputs(stage: str, context: click.Context, settings: "Settings") -> None:
    """Raises InputError if the outputs of `stage` would be deleted with its job."""
    from haloforge.stages.submit import check_output

    given, command = context.params, context.command.name
    outputs = {name: given[name] for name in OUTPUT_OPTIONS if given.get(name) is not None}
    prints = any(given.get(name) for name in _PRINTING)
    prints |= stage == "env" and not given.get("tasks")  # an environment goes into the cache
    if command in ("run", "eval", "prepare", "verify") and not prints:
        outputs.setdefault("output", None)
    elif stage == "pipeline":
        outputs["output"] = settings.output
    elif stage in ("sft", "raft") and not prints:
        outputs["output"] = getattr(settings, stage).output
    for name, value in outputs.items():
        check_output(value, f"--{name}")
    if stage in ("sft", "raft", "pipeline") and settings.train.checkpoints is not None:
        check_output(settings.train.checkpoints, "train.checkpoints")


def _check_served(settings: "Settings") -> None:
    """Raises InputError for a relative path: an uploaded copy would get no new adapters."""
    for model in settings.serve.models:
        path = Path(model.partition("=")[2] or model)
        if not path.is_absolute() and path.exists():
            raise InputError(
                f"{model}: served models are not uploaded; give an absolute path on shared storage"
            )


def _texts(tree: Any) -> Iterator[str]:
    """All strings and paths in a tree of settings or options."""
    if isinstance(tree, str | Path):
        yield str(tree)
    elif isinstance(tree, dict | list | tuple):
        for each in tree.values() if isinstance(tree, dict) else tree:
            yield from _texts(each)
