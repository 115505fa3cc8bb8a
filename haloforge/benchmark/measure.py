"""Runs a benchmark: generates and judges samples, and then computes compile@k and pass@k.

Start with `benchmark`.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import compress
from pathlib import Path

import numpy as np

from haloforge.benchmark.compare import distinct_names, protocol_of
from haloforge.benchmark.exports import (
    export_episodes,
    export_for_harness,
    export_patches,
    export_queries,
    export_samples,
)
from haloforge.benchmark.results import (
    RESULTS,
    Result,
    Throughput,
    leaving_out,
    on_common_problems,
    read_result,
)
from haloforge.benchmark.scoring import benchmark_sampling, score
from haloforge.benchmark.served import (
    ServedPolicy,
    as_requested,
    ask_and_judge,
    with_server_defaults,
)
from haloforge.config import Settings, save_settings
from haloforge.console.names import at_fault, plural, seen_in_training
from haloforge.console.progress import Report
from haloforge.episodes.kinds import with_episode_prompt
from haloforge.errors import InputError
from haloforge.model.bases import BUNDLED_HUB_ID, CPU_DEFAULT_MODEL
from haloforge.model.card import add_results
from haloforge.model.policy import Policy
from haloforge.model.probe import stored_check
from haloforge.model.trained_on import trained_on
from haloforge.observe.environment import environment
from haloforge.rollout.settings import Sampling
from haloforge.runtime.default_model import FORMER_GPU_DEFAULT
from haloforge.runtime.prompts import (
    prompt_lengths,
    require_context,
    require_sql_prompts_as_trained,
)
from haloforge.runtime.readiness import check_judges
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.repairs import repair_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.store.episodes import episode_counts
from haloforge.store.machine import Environment
from haloforge.store.problems_table import write_problems
from haloforge.store.remote import displayed_location
from haloforge.store.repairs import later_attempts
from haloforge.store.run import Identity, identity_of, open_run, stored_identity, write_atomic
from haloforge.store.shards import Judged, read_judged, sample_shards, working_seconds
from haloforge.store.storage import split_address_options
from haloforge.tasks.benchmark_problems import (
    Measured,
    official_suite,
    problems_to_measure,
    with_protocol,
)
from haloforge.tasks.keys import known_by, question_key
from haloforge.tasks.problems import prompts_digest, store_problems, with_notes_as_stored
from haloforge.tasks.prompt_styles import EvalPlusStyle, PromptStyle
from haloforge.tasks.suites.protocol import HALOFORGE_PROTOCOL, OFFICIAL
from haloforge.tasks.task import Task


def benchmark(
    session: Session,
    policy: Policy,
    output: Path,
    fresh: bool = False,
    settings: Settings | None = None,
    on_card: bool = True,
    compared_with: Path | None = None,
) -> Result:
    """Measures `policy` on `benchmark.prompts`, and writes the samples and `results.json` to
    `output`.

    `settings` overrides the session's settings. If `on_card` is true, the result is added to the
    model card. The problems are read as they were in the benchmark folder `compared_with`. Raises
    InputError if `output` holds another run, and passes on the errors of `generate_and_judge`.
    """
    settings = (settings or session.settings).model_copy(update={"model": policy.name})
    settings = with_protocol(settings if fresh else with_original_defaults(settings, output))
    begun = (
        [] if fresh else [run for run in (output, compared_with) if run and stored_identity(run)]
    )
    settings = settings.resuming(*begun)
    is_served = isinstance(policy, ServedPolicy)
    is_chat = is_served or session.chats_with(policy)
    measured = problems_to_measure(settings, chat=is_chat)
    if begun:
        measured = measured._replace(problems=with_notes_as_stored(measured.problems, begun[0]))
    problems = measured.problems
    sampling = benchmark_sampling(settings)
    given = settings
    if isinstance(policy, ServedPolicy):
        stored = {} if fresh else stored_identity(output)
        settings = with_server_defaults(given, policy, sampling, stored)
    identity, noted = _identity(session, policy, settings, measured, sampling)
    title = f"benchmark {displayed_location(policy.name)}"
    _report_problems(session.report, policy, settings, measured, title)
    trained = _left_out_as_trained(session.settings, session.report, policy, measured, title)
    if settings.generate.answer_tokens != given.generate.answer_tokens:
        limit = settings.generate.answer_tokens
        session.report.say(f"{title}: this service's models may reason, and get {limit} tokens")
    if not is_served and (fresh or not stored_identity(output)):
        # Before a new run begins, check that the prompts fit into the model's context.
        lengths = prompt_lengths(session, policy, problems)
        require_context(session.settings, policy, lengths, sampling, has_begun=False)
        require_sql_prompts_as_trained(policy, problems, settings.sql)
    check_judges(session, problems)
    run_id = open_run(output, identity, fresh, noted)
    save_settings(given, output)
    if not (begun or measured.suite):
        store_problems(output, settings.benchmark.prompts, settings)
    write_problems(output, problems)
    with session.observer.run(output, "benchmark", settings.model_dump(mode="json")):
        with session.observer.phase("measure"):
            job = SamplingJob(
                policy=policy,
                problems=problems,
                samples=settings.benchmark.samples,
                sampling=sampling,
                run=run_id,
                cycle=0,
                folder=output,
                title=title,
            )
            _sample_and_judge(session, job, settings)
        result = _score_and_export(session.report, job, settings, measured, identity["system"])
        result = leaving_out(result, faults=(), trained=trained)
        if result.at_fault:
            session.report.say(f"{title}: left out of all measures: {at_fault(result.at_fault)}")
        session.report.result(_headline(result))
        write_atomic(output / RESULTS, result.model_dump_json(indent=2) + "\n")
        session.observer.measured(result.measures)
    if on_card and policy.folder is not None:
        add_results(policy.folder, _title(result), {m: str(e) for m, e in result.measures.items()})
    return result


def _identity(
    session: Session, policy: Policy, settings: Settings, measured: Measured, sampling: Sampling
) -> tuple[Identity, Identity]:
    """Returns two sets of values that must be unchanged for a benchmark to resume. The run's id is
    a digest of the first set. The second set is only stored and compared."""
    is_served = isinstance(policy, ServedPolicy)
    identity: Identity = {
        "what": "benchmark",
        "problems": prompts_digest(measured.problems),
        "policy": policy.identity,
        "samples": settings.benchmark.samples,
        "sampling": identity_of(sampling),
        "verify": settings.verify.verdict_identity(),
        "system": policy.system_prompt(settings.system),
        "seed": settings.seed,
    }
    noted: Identity = {"weights": policy.digest}
    if official_suite(settings):
        identity["protocol"] = OFFICIAL
        prompt = Task(measured.problems[0]).prompt
        # EvalPlus has the chat template render the prefilled start of the answer, whereas the usual
        # style appends it to the rendered prompt. With some templates, the tokens differ.
        if isinstance(prompt, EvalPlusStyle) and not is_served:
            tokenizer = session.tokenizer(policy.base)
            usual = PromptStyle(measured.problems[0]).token_ids(tokenizer, identity["system"])
            if prompt.token_ids(tokenizer, identity["system"]) != usual:
                # Earlier releases sampled with the usual prompt. This extra entry changes the
                # identity, so that their runs are not resumed with a different prompt.
                identity["asked"] = "in the template's form"
    elif measured.suite:
        # The protocol is stored, because `with_original_defaults` assumes that a run without one
        # comes from an earlier release.
        noted["protocol"] = HALOFORGE_PROTOCOL
    if is_served:
        # These settings override parts of the sampling in requests to a server.
        overrides = {"temperature", "answer_tokens"} & settings.generate.model_fields_set
        if settings.generate.extra_body:
            overrides.add("extra_body")
        identity["generate"] = settings.generate.model_dump(include=overrides)
    if measured.excluded:
        identity["excluded"] = measured.excluded
    return identity, noted


def _report_problems(
    report: Report, policy: Policy, settings: Settings, measured: Measured, title: str
) -> None:
    """Reports which problems are measured, and warns if they do not suit the policy."""
    problems, excluded, suite = measured
    if excluded:
        report.say(
            f"{title}: {plural(excluded, 'problem')} left out, as listed in "
            f"{settings.benchmark.exclude}"
        )
    if suite:
        report.say(
            f"{title}: {suite['title']} ({suite['version']}; {suite['licence']}), "
            f"{plural(len(problems), 'problem')}, prompt style {suite['prompt_style']}, protocol "
            f"{settings.benchmark.protocol}"
        )


def _sample_and_judge(session: Session, job: SamplingJob, settings: Settings) -> None:
    """Generates and judges the first attempts, and then any repairs."""
    config = settings.benchmark
    # With `raw`, each completion is also judged whole, without extracting its code. That does not
    # apply to episodes, in which the model uses tools over several turns.
    first_attempt = replace(job, raw=config.raw and not job.sampling.episodes)
    if isinstance(job.policy, ServedPolicy):
        ask_and_judge(session, first_attempt, job.policy.server, settings)
    else:
        generate_and_judge(session, first_attempt)
    if config.attempts > 1:
        tested = [problem for problem in job.problems if settings.verify.is_tested(problem)]
        repair_and_judge(session, replace(job, problems=tested), config.attempts)


def _score_and_export(
    report: Report, job: SamplingJob, settings: Settings, measured: Measured, system: str | None
) -> Result:
    """Computes the result of the job's stored samples, and exports them for other tools."""
    output = job.folder
    problems, excluded, suite = measured
    judged = list(read_judged(output))
    repairs = _read_repairs(output, settings.benchmark.attempts)
    export_samples(output, problems, judged, settings.verify)
    export_for_harness(output, problems, judged, settings)
    export_queries(output, problems, judged, settings.verify)
    with_system = settings.model_copy(update={"system": system})
    result = score(job.policy, problems, judged, with_system, excluded, suite, repairs)
    export_patches(output, problems, judged, result.model)
    if job.sampling.episodes and (counts := episode_counts(sample_shards(output))):
        export_episodes(output, judged)
        report.say(f"{job.title}: {counts}")
        result = result.model_copy(update={"episodes": counts})
    if isinstance(job.policy, ServedPolicy):
        requested = as_requested(result.settings, settings.generate)
        result = result.model_copy(update={"settings": requested})
    facts = {
        "throughput": _throughput(judged, output),
        "environment": _environment(result, output),
        # This is the check that the engines computed the same log-probabilities as the trainer.
        "policy_check": stored_check(output),
    }
    return result.model_copy(update=facts)


def _read_repairs(output: Path, attempts: int) -> list[Judged] | None:
    """Returns the judged samples of the attempts after the first, or None if none were made."""
    folders = later_attempts(output)[: attempts - 1] if attempts > 1 else []
    if not folders:
        return None
    return [row for folder in folders for row in read_judged(folder)]


def _trained_problems(settings: Settings, policy: Policy, problems: Sequence[Problem]) -> list[str]:
    """Returns the ids of the problems that the policy was trained on, by their prompts or tasks."""
    known = trained_on(policy.folder or policy.base.path)
    if not len(known):
        return []
    rollout = settings.rollout
    ids = []
    digests = []
    for problem in problems:
        keys = known_by(problem)
        if rollout.max_turns > 1:
            # SFT on episodes has seen the problems together with the tool's instructions.
            keys.append(question_key(with_episode_prompt(problem, rollout)))
        ids += [problem.problem_id] * len(keys)
        digests += keys
    return [*dict.fromkeys(compress(ids, np.isin(np.array(digests, np.uint64), known)))]


def _left_out_as_trained(
    settings: Settings, report: Report, policy: Policy, measured: Measured, title: str
) -> list[str]:
    """Returns the ids of the problems that the policy was trained on, which do not count.

    If no others remain, a suite raises InputError. The user's own problems then all count, since a
    model may be measured on its training set on purpose.
    """
    trained = _trained_problems(settings, policy, measured.problems)
    if not trained:
        return []
    if len(trained) == len(measured.problems):
        if measured.suite is not None:
            raise InputError(
                f"{title}: the model was trained on all of these problems of "
                f"{measured.suite['title']}, so it has no fair score on them; use another suite"
            )
        report.warn(
            f"{title}: warning: the model was trained on all of these problems, so this is its "
            "score on its training set"
        )
        return []
    report.say(f"{title}: left out of all measures: {seen_in_training(trained)}")
    return trained


def with_original_defaults(settings: Settings, output: Path) -> Settings:
    """Returns `settings` with the defaults that applied when the benchmark in `output` began.

    This lets the same command resume a benchmark of an earlier release. If that release had no
    protocols, and the settings name none, the protocol is `own`. A greedy benchmark keeps its
    number of samples, which used to default to ten.
    """
    config = settings.benchmark
    stored = stored_identity(output)
    if not (stored and official_suite(settings)) or "protocol" in config.model_fields_set:
        return settings
    has_default_samples = "samples" not in config.model_fields_set
    if "protocol" not in stored:
        change = {"protocol": HALOFORGE_PROTOCOL}
    elif config.temperature == 0 and has_default_samples and "samples" in stored:
        change = {"samples": stored["samples"]}
    else:
        return settings
    return settings.model_copy(update={"benchmark": config.model_copy(update=change)})


def _headline(result: Result) -> str:
    """Returns the main figure as text: pass@1, or else the compile rate. If there were repairs, it
    adds the pass rate after them."""
    measures = result.measures
    name = "pass@1" if "pass@1" in measures else "compile_rate"
    figure = f"{name} {measures[name]}" if name in measures else "nothing measured"
    if "pass@1" not in measures and "trivial_rate" in measures:
        # A trivial program, such as an empty `main`, raises the compile rate but solves nothing.
        figure += f", trivial_rate {measures['trivial_rate']}"
    return f"{figure} at first, repaired {result.repairs.repaired}" if result.repairs else figure


def benchmark_all(
    session: Session,
    policies: Sequence[Policy],
    folders: Mapping[str, Path],
    fresh: bool = False,
    settings: Settings | None = None,
) -> dict[str, Result]:
    """Benchmarks each policy in its folder, and returns the results under the keys of `folders`.

    A problem whose tests are broken in any result is left out of all of them. Policies with the
    same base model run one after another, so that the engines start only once for them.
    """
    named = dict(zip(folders, policies, strict=True))
    # Order the policies by base model. The bases keep the order in which they first appear.
    bases = list(dict.fromkeys(policy.base.digest for policy in policies))
    order = sorted(named, key=lambda name: bases.index(named[name].base.digest))
    # If any of the benchmarks has begun, all of them read their problems as that one did.
    begun = next((folder for folder in folders.values() if stored_identity(folder)), None)
    session.engines.expect(policies)
    results = {
        name: benchmark(session, named[name], folders[name], fresh, settings, compared_with=begun)
        for name in order
    }
    return on_common_problems({name: results[name] for name in folders})


def output_folders(
    policies: Sequence[Policy], output: Path | None, suite: str | None = None
) -> dict[str, Path]:
    """Returns the output folder of each policy, under names that tell the policies apart.

    A single policy uses `output`, and several policies each get a subfolder of it. Without
    `output`, the default folder beside the model is used. A `suite` gets a further subfolder.
    Raises InputError if a policy is given twice.
    """
    names = distinct_names([policy.name for policy in policies])
    defaults = [suites_output(policy) if suite else default_output(policy) for policy in policies]
    folders = {}
    for name, folder in zip(names, defaults, strict=True):
        if output:
            folder = output / name if len(policies) > 1 else output
        elif defaults.count(folder) > 1:
            # Models in folders of the same name, or revisions of one model, share a default.
            folder = folder.with_name(name + ("_suites" if suite else ""))
        folders[name] = folder / suite if suite else folder
    return folders


def begun_in(output: Path | None, suite: str | None = None) -> Path | None:
    """Returns the folder in which a benchmark of the default model may already have begun. Without
    `output`, it looks for an unfinished benchmark of a model that used to be the default."""
    if output is not None:
        return output / suite if suite else output
    for name in (FORMER_GPU_DEFAULT, BUNDLED_HUB_ID):
        folder = _shared_output(name, "_suites") / suite if suite else _shared_output(name, "")
        if folder.is_dir() and not (folder / RESULTS).exists():
            return folder
    return None


def default_output(policy: Policy) -> Path:
    """Returns the default output folder. It is beside a trained model, or `models/benchmark/<name>`
    for a base model and for a model in object storage."""
    return _output_of(policy, sibling_suffix="_benchmark", shared_suffix="")


def suites_output(policy: Policy) -> Path:
    """Returns the default folder for suites, which has a subfolder for each suite."""
    return _output_of(policy, sibling_suffix="_suites", shared_suffix="_suites")


def _output_of(policy: Policy, sibling_suffix: str, shared_suffix: str) -> Path:
    """Returns a policy's default folder for results. `sibling_suffix` ends the name of a folder
    next to the model, and `shared_suffix` that of a folder in `models/benchmark`."""
    name = BUNDLED_HUB_ID if policy.name == CPU_DEFAULT_MODEL else policy.base.public_id
    model = policy.adapter or policy.folder
    if model:
        folder = model.with_name(model.name + sibling_suffix)
        address = policy.address if policy.adapter else policy.base.address
        # A model in object storage is read from a local cache. The folder beside the cached copy is
        # used only if an earlier version has left results there.
        if address is None or folder.exists():
            return folder
        name = split_address_options(address)[0].partition("://")[2]
    return _shared_output(name, shared_suffix)


def _shared_output(name: str, suffix: str) -> Path:
    return Path("models") / "benchmark" / (name.replace("/", "--") + suffix)


def _throughput(judged: Sequence[Judged], output: Path) -> Throughput:
    tokens = sum(row.sample["num_tokens"] for row in judged)
    seconds = round(working_seconds(output), 1)
    rate = round(tokens / seconds, 1) if seconds else None
    return Throughput(generated_tokens=tokens, seconds=seconds, tokens_per_second=rate)


def _environment(result: Result, output: Path) -> Environment:
    """Returns the versions and hardware with which the samples were completed. If an earlier
    command had already completed the same samples, its stored environment is kept."""
    with suppress(InputError):  # There may be no result yet, or one of another schema version.
        last = read_result(output / RESULTS)
        if last.complete and last.environment and last.samples_digest == result.samples_digest:
            return last.environment
    return environment()


def _title(result: Result) -> str:
    """Returns the description of the result for the model card."""
    config = result.settings
    left_out = f" ({config.excluded} left out)" if config.excluded else ""
    name = protocol_of(result)
    protocol = f", protocol {name}" if name else ""
    # Departures are the settings that differ from the suite's official protocol.
    if config.protocol and config.protocol.departures:
        protocol += f" but for {', '.join(config.protocol.departures)}"
    missing = "" if result.complete else f" Incomplete: {result.infra_errors} samples were lost."
    if result.at_fault:
        missing += f" Left out: {at_fault(result.at_fault)}."
    if result.trained_on:
        missing += f" Left out: {plural(len(result.trained_on), 'problem')} of the training data."
    return (
        f"{plural(result.problems, 'problem')} of `{Path(config.prompts).name}`{left_out}, "
        f"{plural(result.samples, 'sample')} each at temperature {config.temperature:g}"
        f"{protocol}; mean over problems with its 95% interval.{missing}"
    )
