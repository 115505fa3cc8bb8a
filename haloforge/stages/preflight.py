"""Checks inputs before Ray starts, so that mistakes are reported within a second.

Each `check_*` function belongs to one command. It calls the loaders that the command will use, and
often discards their results, because only their errors matter here.
"""

from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path

from haloforge.config import Settings
from haloforge.console.names import plural
from haloforge.episodes.kinds import is_episode, with_episode_prompt
from haloforge.errors import InputError
from haloforge.model.names import check_model
from haloforge.observe.trackers import check_trackers
from haloforge.raft.curriculum import read_history
from haloforge.raft.stage_settings import raft_sampling, raft_training
from haloforge.raft.weak_problems import Sifted, without_weak_problems
from haloforge.runtime.toolchains import check_problems
from haloforge.schema import Problem
from haloforge.serve.access import check_access
from haloforge.stages.pipeline_data import stages_without_data, with_pipeline_data
from haloforge.store.layout import IDENTITY
from haloforge.store.storage import is_served, require_persistent_output
from haloforge.tasks.benchmark_problems import (
    eval_settings,
    extra_settings,
    problems_to_measure,
    read_source,
    with_protocol,
)
from haloforge.tasks.demonstrations import reference_answer
from haloforge.tasks.keys import question_digest, question_key
from haloforge.tasks.problems import training_problems
from haloforge.tasks.reading_report import say_once
from haloforge.tasks.sft import read_sft
from haloforge.tasks.suites import PREFIX, suite_named
from haloforge.tasks.task import Task


def may_resume(*outputs: str | Path) -> bool:
    """Returns whether a run may have begun in one of `outputs`, or in its stages' folders. An
    output in object storage is not inspected here, and always counts as possibly begun."""
    # A run that has begun has an IDENTITY file, in its own folder or in that of a stage.
    patterns = (IDENTITY, f"*/{IDENTITY}", f"*/*/{IDENTITY}")
    return any(
        "://" in str(output) or any(Path(output).expanduser().glob(pattern))
        for output in outputs
        for pattern in patterns
    )


def check_sft(settings: Settings) -> None:
    """Raises InputError for a model or data that `sft train` cannot use."""
    check_trackers(settings.observe)
    _check_checkpoints(settings)
    if settings.model is not None:
        check_model(settings.model)
    settings = settings.resuming(settings.sft.output)
    read = partial(read_sft, language=settings.language, sql=settings.sql, runs=settings.resumes)
    read(settings.sft.data, difficulty=settings.sft.difficulty)
    if isinstance(settings.sft.validation, str):
        read(settings.sft.validation)


def check_raft(settings: Settings, output: str | None = None) -> Sifted:
    """Checks the inputs of `raft train`, and returns the training problems. `output` is the run's
    folder, if that is not `raft.output`.

    Raises InputError for an input that cannot be used.
    """
    check_trackers(settings.observe)
    _check_checkpoints(settings)
    raft_sampling(settings)
    raft_training(settings)
    for name in (settings.raft.checkpoint, settings.model):
        if name is not None:
            check_model(name)
    if settings.raft.teacher and not is_served(settings.raft.teacher):
        check_model(settings.raft.teacher)
    output = output or settings.raft.output
    settings = settings.resuming(output)
    problems = training_problems(settings).problems
    if settings.verify.compiler_fixes and not any(p.language == "rust" for p in problems):
        raise InputError(
            f"verify.compiler_fixes needs problems in Rust, but {settings.raft.prompts} has none; "
            "turn that setting off"
        )
    if settings.raft.use_references and not any(map(reference_answer, problems)):
        raise InputError(
            f"raft.use_references: no problem in {settings.raft.prompts} has a reference solution; "
            "add a 'reference' to the problems, or remove the setting"
        )
    for problem in problems:
        if not Task(problem).prompt.is_chat:
            raise InputError(
                f"problem '{problem.problem_id}': RAFT trains on conversations, so it cannot use "
                "'prefix'; give 'prompt' or 'messages' instead"
            )
    if settings.raft.history is not None:
        read_history(settings.raft.history, problems)
    check_problems(settings, problems)
    _check_tools(settings, problems, settings.raft.prompts)
    if settings.raft.eval_prompts is not None:
        held_out = read_source(settings.raft.eval_prompts, eval_settings(settings))
        check_problems(settings, held_out)
        _check_no_overlap(problems, held_out, "raft.eval_prompts")
    if "://" in output:  # Only the run itself can tell whether it has begun.
        return Sifted(problems)
    return without_weak_problems(problems, settings, Path(output))


def check_benchmark(
    settings: Settings, models: Sequence[str] = (), outputs: Sequence[str | Path] = ()
) -> None:
    """Raises InputError for models, problems or k that `benchmark run` cannot use. `outputs` are
    the folders in which the benchmark may have begun."""
    check_trackers(settings.observe)
    for name in (*models, settings.model):
        if name is not None:
            check_model(name)
    # A suite's official protocol may supply k and the number of samples.
    chosen = with_protocol(settings).benchmark
    for k in chosen.k:
        if not 1 <= k <= chosen.samples:
            raise InputError(
                f"k={k} cannot be estimated from {plural(chosen.samples, 'sample')} per problem; "
                "raise --samples or lower --k"
            )
    problems = problems_to_measure(settings.resuming(*outputs)).problems
    check_problems(settings, problems)
    _check_tools(settings, problems, chosen.prompts)


def benchmark_outputs(output: str | Path | None, models: Iterable[str | None]) -> list[str | Path]:
    """Returns the folders in which a benchmark may have begun, without resolving its `models`. By
    default, results are beside a trained model, which may be named by the folder of its run."""
    if output:
        return [output]
    paths = [Path(name).expanduser() for name in models if name]
    parents = [*paths, *(path.parent for path in paths)]
    beside_models = (folder for parent in parents for folder in parent.glob("*_benchmark"))
    return [Path("models", "benchmark"), *beside_models]


def _check_checkpoints(settings: Settings) -> None:
    if settings.train.checkpoints:
        require_persistent_output(settings.train.checkpoints)


def _check_tools(settings: Settings, problems: Sequence[Problem], source: str) -> None:
    """Checks the settings for episodes, in which a model uses tools over several turns. Warns if
    several turns are allowed, but some problems offer no tool."""
    rollout = settings.rollout
    if problems:
        # This raises if a custom environment lacks something that the tool protocol needs.
        with_episode_prompt(problems[0], rollout)
    if rollout.max_turns == 1:
        return
    num_without_tool = sum(not is_episode(problem, rollout) for problem in problems)
    if num_without_tool:
        say_once(
            f"warning: rollout.max_turns has no effect on {plural(num_without_tool, 'problem')} of "
            f"{source}, since only the judges patch and sql have a tool"
        )


def check_suites(
    settings: Settings, names: Sequence[str], models: Sequence[str] = ()
) -> dict[str, Settings]:
    """Checks the inputs for each named benchmark suite, and returns each one's settings by name."""
    by_suite = {}
    for name in dict.fromkeys(name.strip() for name in names):
        prompts = PREFIX + suite_named(name).name
        benchmark = settings.benchmark.model_copy(update={"prompts": prompts})
        by_suite[name] = settings.model_copy(update={"benchmark": benchmark})
    for of_suite in by_suite.values():
        check_benchmark(of_suite, models)
    return by_suite


def check_serve(settings: Settings) -> None:
    """Raises InputError if no model to serve is named, if a named model is invalid, or if the
    server needs an API key and has none."""
    if not settings.serve.models:
        raise InputError("no model to serve was given; use --model, or set serve.models")
    check_access(settings.serve)
    from haloforge.serve.catalogue import Catalogue

    Catalogue(settings.serve.models)


def check_pipeline(settings: Settings, fresh: bool = False) -> None:
    """Checks the inputs of all stages.

    Also checks that no problem, or variant of a problem, is used for both training and evaluation.
    `fresh` says that the run starts over instead of resuming.
    """
    if "://" in settings.output and not fresh and stages_without_data(settings):
        return  # Which data it uses depends on the stored run, so `pipeline` checks it later.
    settings = with_pipeline_data(settings, None if fresh else Path(settings.output))
    if settings.control and not (settings.sft.data and settings.raft.eval_prompts):
        raise InputError(
            "--control compares RAFT with a longer SFT, so it needs the settings sft.data and "
            "raft.eval_prompts; set both, or remove --control"
        )
    settings = settings.resuming(None if fresh else settings.output)
    is_new = fresh or not may_resume(settings.output)
    check_sft(settings)
    check_raft(settings, f"{settings.output}/raft")
    check_benchmark(settings)
    trained = training_problems(settings).problems
    if settings.sft.data == settings.raft.prompts:
        # SFT trains on all problems in the file, and not only on RAFT's selection.
        trained = read_source(settings.raft.prompts, settings)
    held_out = {"benchmark.prompts": problems_to_measure(settings).problems}
    for extra in extra_settings(settings).values():
        check_benchmark(extra)
        setting = f"benchmark.extra_prompts ({extra.benchmark.prompts})"
        held_out[setting] = problems_to_measure(extra).problems
    for setting, problems in held_out.items():
        _check_no_overlap(trained, problems, setting)
    if settings.raft.eval_prompts is not None:
        validation = read_source(settings.raft.eval_prompts, eval_settings(settings))
        validation_questions = {*map(question_key, validation)}
        for setting, problems in held_out.items():
            common = len(validation_questions.intersection(map(question_key, problems)))
            if common and is_new:
                raise InputError(
                    f"raft.eval_prompts and {setting} share {plural(common, 'problem')}, so "
                    "choosing the best cycle would inflate its score; use separate problems "
                    "(`halo-forge data split` makes them), or set raft.eval_prompts=null"
                )
        held_out["raft.eval_prompts"] = validation
    if settings.sft.data and settings.raft.checkpoint and is_new:
        raise InputError(
            "raft.checkpoint would not be used, because RAFT starts from the SFT model; remove it, "
            "or set sft.data=null to start from the checkpoint"
        )
    _check_no_sft_overlap(settings, held_out, fresh)


def _check_no_sft_overlap(
    settings: Settings, held_out: dict[str, list[Problem]], fresh: bool
) -> None:
    """Raises InputError if the SFT data answers a held-out problem. `held_out` maps the name of a
    setting to its problems. A run that is being resumed gets only a warning."""
    sft = settings.sft
    rows = read_sft(
        sft.data,
        settings.language,
        settings.system,
        sft.difficulty,
        sft.limit,
        settings.sql,
        settings.resumes,
    )
    # A row is a conversation. Its prompt is all turns but the last, which is the completion.
    answered = {question_digest(row[:-1]) for row in rows}
    for setting, problems in held_out.items():
        leaked = []
        for problem in problems:
            # The SFT data may ask a problem plainly, or with the instructions for using tools.
            forms = (problem, with_episode_prompt(problem, settings.rollout))
            if answered.intersection(map(question_key, forms)):
                leaked.append(problem)
        if leaked:
            first_id = leaked[0].problem_id
            leak = (
                f"problem '{first_id}' is in sft.data and in {setting} "
                f"({plural(len(leaked), 'shared problem')}); a model must not be measured on its "
                "training data, so remove the overlap"
            )
            if fresh or not (Path(settings.output) / "sft" / IDENTITY).is_file():
                raise InputError(leak)
            # Only warn, so that a run that an earlier version started can be finished.
            say_once(f"warning: {leak}")


def _check_no_overlap(
    trained: Iterable[Problem], measured: Iterable[Problem], setting: str
) -> None:
    """Raises InputError if any problem is in both `trained` and `measured`.

    Two problems match if they have the same prompt or the same group. A problem without a group
    uses its id as its group.
    """
    trained_ids = {key: problem.problem_id for problem in trained for key in _match_keys(problem)}
    leaked = [problem for problem in measured if _match_keys(problem) & trained_ids.keys()]
    if leaked:
        shared_keys = _match_keys(leaked[0]) & trained_ids.keys()
        trained_id = min(trained_ids[key] for key in shared_keys)
        raise InputError(
            f"problem '{trained_id}' is in raft.prompts and in {setting} "
            f"({plural(len(leaked), 'shared problem')}); a model must not be measured on its "
            "training data, so remove the overlap"
        )


def _match_keys(problem: Problem) -> set[str]:
    """Returns the keys by which problems match: the group or id, and a digest of the prompt."""
    return {problem.group or problem.problem_id, f"{question_key(problem)}"}
