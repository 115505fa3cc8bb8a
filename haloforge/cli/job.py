"""Turns the command line of a stage into a Ray job for `halo-forge submit`.

It finds the input files that must be uploaded with the job, and checks that the outputs will
outlive the job's temporary working folder.

A stage is a one-word name for what can be submitted, such as `sft`, `raft` or `benchmark`. It may
cover several commands, such as `benchmark run` and `benchmark eval`. Ray uploads the job's files to
a working folder on the cluster, and deletes that folder afterwards.
"""

from collections.abc import Iterator
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from haloforge.cli.options import LOCAL, PATH_OR_URI, settings_of
from haloforge.cli.stages import STAGES, command_line, parse_command_line
from haloforge.console.secrets import redacted
from haloforge.errors import InputError

if TYPE_CHECKING:
    from haloforge.config import Settings
    from haloforge.stages.submit import Job

_SFT_INPUTS = ("model", "sft.data", "sft.validation")
_RAFT_INPUTS = (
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
_BENCHMARK_INPUTS = ("model", "benchmark.prompts", "benchmark.exclude", "benchmark.data_dir")
# These settings may name input files of any submitted command.
EVERY_STAGE_READS = ("verify.verifier", "train.deepspeed", "rollout.environment")
# For each submitted command, the further settings that may name input files to upload.
READS = {
    "sft": _SFT_INPUTS,
    "raft": _RAFT_INPUTS,
    "benchmark": _BENCHMARK_INPUTS,
    "pipeline": (*_SFT_INPUTS, *_RAFT_INPUTS, *_BENCHMARK_INPUTS, "benchmark.extra_prompts"),
}
# These command-line options name paths that a command writes to.
OUTPUT_OPTIONS = ("output", "fix", "report")
# With any of these options, a command only prints and needs no output path.
_PRINT_ONLY_OPTIONS = ("dry_run", "listing", "show_batch")
# These commands must be given an --output. They are named by their last word.
_COMMANDS_THAT_NEED_OUTPUT = (
    "run",  # `benchmark run`
    "eval",  # `benchmark eval`
    "prepare",  # `data prepare` and `env prepare`
    "verify",  # `verify`
)
# These command-line options may name a file of problems. `verify --references FILE` checks the
# reference solutions of the problems in FILE.
_PROBLEM_FILE_OPTIONS = ("source", "problems", "references")
# `env prepare` reads these files of a folder, even if Git ignores them.
_INSTALLED_FROM = ("*.lock", "*-lock.*", "go.sum", "go.work*", "*.jar", "*.h", "*.h[hpx]*")
_BUNDLED_DATA = ("starter", "formulas", "suite")


def job_of(stage: str, arguments: tuple[str, ...]) -> "tuple[Job, Settings]":
    """Returns the job that runs `stage` with `arguments`, and the job's settings.

    Invalid arguments raise the same errors as in the stage's command. Raises InputError if an
    output would be deleted with the job, if an address contains a secret, or if a problem's project
    has a link to a file outside of it.
    """
    from haloforge.stages.submit import Job, attached_to, check_clones, check_secrets, named_files
    from haloforge.verify.project.folders import checked_listing

    if stage not in STAGES:
        raise InputError(f"unknown stage '{stage}'; known: {', '.join(STAGES)}")
    check_secrets(arguments)
    # The stage's full command line is parsed by its own click command, without running it.
    words = tuple(command_line(stage, arguments))
    context = parse_command_line(words)
    options = context.params
    # An option named `section__key` is the flag of a setting.
    flags = {name: value for name, value in options.items() if "__" in name and value != ()}
    if stage == "pipeline":
        # Only the pipeline's --output sets the top-level setting `output`. That setting has no
        # section, so its name has no `__` and was left out above.
        flags["output"] = options["output"]
    # The settings come from the config file, `--set` assignments and flags, as in the stage itself.
    assignments = options.get("assignments", ())
    settings = settings_of(options.get("config"), assignments, address=None, **flags)
    _check_outputs(stage, context, settings)
    if stage == "serve":
        _check_served(settings)
    # `starter`, `starter/test` and `suite/NAME` name bundled data, even if a local folder has the
    # same name, so they are not uploaded.
    inputs = _inputs(stage, context, settings)
    user_inputs = [text for text in inputs if text.partition("/")[0] not in _BUNDLED_DATA]
    problem_files = _problem_sources(options, settings) & {*user_inputs}
    for file in problem_files:
        # This raises if the problems need clones of Git repositories that the cluster lacks.
        check_clones(file)
    # Problems may refer to projects and databases, which must be uploaded with them.
    attachments = [path for file in problem_files for path in attached_to(file)]
    files = named_files([*user_inputs, *attachments])
    for folder in filter(Path.is_dir, map(Path, attachments)):
        checked_listing(folder)  # This refuses the projects that a local run refuses.
    # `data mine` and `env prepare` take a project's folder as an argument.
    arguments_named = _strings_in([options.get("source"), options.get("manifests")])
    may_be_projects = {*map(Path, attachments), *map(Path, arguments_named)}
    projects = tuple(path for path in files if path in may_be_projects and path.is_dir())
    keep = _INSTALLED_FROM if stage == "env" else options.get("keep", ())
    server = settings.ray.address or ""
    if options.get("config") in files and redacted(server) != server:
        raise InputError(
            f"{options['config']}: ray.address holds a password, which would be uploaded with the "
            "job; remove the address from this file, and use RAY_ADDRESS or --address"
        )
    return Job(stage, words, files, projects, keep), settings


def _problem_sources(options: dict[str, Any], settings: "Settings") -> set[str | None]:
    """Returns the values of the settings and options that may name a file of problems."""
    sources = {settings.raft.prompts, settings.raft.eval_prompts, settings.benchmark.prompts}
    sources |= {*settings.benchmark.extra_prompts}
    from_options = [str(options[name]) for name in _PROBLEM_FILE_OPTIONS if options.get(name)]
    sources |= {settings.sft.data, *from_options}
    return sources


def _inputs(stage: str, context: click.Context, settings: "Settings") -> Iterator[str]:
    """Yields the values of the options and settings that may name input files."""
    from haloforge.data.catalogue import find_entry

    options = context.params
    for option in context.command.params:
        name = str(option.name)
        was_given = context.get_parameter_source(name) == ParameterSource.COMMANDLINE
        # PATH_OR_URI and LOCAL are the click types of options that take paths.
        may_be_path = option.type in (PATH_OR_URI, LOCAL) or name in ("model", "models")
        if was_given and may_be_path:
            yield from _strings_in(options[name])
    # `env prepare` takes manifests, which are files that list a project's dependencies.
    yield from _strings_in(options.get("manifests"))
    # A custom data set entry is a YAML file that names its data files, which are inputs too.
    # They are not needed if the option `copy` names another copy of the data.
    dataset = options.get("dataset")
    entry = None
    if dataset and not options["copy"] and Path(dataset).is_file():
        entry = find_entry(dataset)
    if entry:
        yield from _strings_in(entry.origin.path)
    yield from settings.verify.language_paths
    yield from (reward.score for reward in settings.verify.rewards)
    for name in (*READS.get(stage, ()), *EVERY_STAGE_READS):
        # A verifier or objective names a file only in the forms `file.py:Class` and `cmd:...`. A
        # plain name such as `gcc` is not uploaded, even if a file has that name.
        is_code = name in ("verify.verifier", "raft.objective")
        texts = _strings_in(attrgetter(name)(settings))
        yield from (text for text in texts if ":" in text or not is_code)


def _check_outputs(stage: str, context: click.Context, settings: "Settings") -> None:
    """Raises InputError if the outputs of `stage` would be deleted with its job."""
    from haloforge.stages.submit import check_output

    options = context.params
    outputs = {name: options[name] for name in OUTPUT_OPTIONS if options.get(name) is not None}
    # `verify --references` prints its result too, so its --output is optional.
    prints_result = any(options.get(name) for name in (*_PRINT_ONLY_OPTIONS, "references"))
    only_fills_cache = stage == "env" and not options.get("tasks")
    needs_output = not prints_result and not only_fills_cache
    if context.command.name in _COMMANDS_THAT_NEED_OUTPUT and needs_output:
        outputs.setdefault("output", None)  # `check_output` reports None as a missing --output.
    # The training stages take their output folder from the settings instead.
    elif stage == "pipeline":
        outputs["output"] = settings.output
    elif stage in ("sft", "raft") and needs_output:
        outputs["output"] = getattr(settings, stage).output
    for name, value in outputs.items():
        check_output(value, f"--{name}")
    if stage in ("sft", "raft", "pipeline") and settings.train.checkpoints is not None:
        check_output(settings.train.checkpoints, "train.checkpoints")


def _check_served(settings: "Settings") -> None:
    """Raises InputError if a served model is given by a relative path.

    Such a model would have to be uploaded, and the copy would not get a run's new adapters.
    """
    for model in settings.serve.models:
        # A model is given as MODEL or as NAME=MODEL.
        path = Path(model.partition("=")[2] or model)
        if not path.is_absolute() and path.exists():
            raise InputError(
                f"{model}: this path is relative, but models to be served are not uploaded; give "
                "an absolute path on shared storage"
            )


def _strings_in(tree: Any) -> Iterator[str]:
    """Yields all strings and paths in a nested value of a setting or an option."""
    if isinstance(tree, str | Path):
        yield str(tree)
    elif isinstance(tree, dict | list | tuple):
        for each in tree.values() if isinstance(tree, dict) else tree:
            yield from _strings_in(each)
