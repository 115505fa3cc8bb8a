"""Benchmarks a model behind an OpenAI-compatible server.

The server generates the completions, and haloforge's verifiers judge them as usual. Requests use
the benchmark's sampling settings, unless the user overrides them in the `generate` settings.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from haloforge.benchmark.results import MeasureSettings
from haloforge.config import Settings
from haloforge.config.generate import GenerateSettings
from haloforge.errors import InfraError, InputError, ResourceError
from haloforge.model.policy import Policy
from haloforge.model.run_model import run_model
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.server_source import ModelServer, ServerSource
from haloforge.runtime.sampling.source import SamplingJob, external_policy
from haloforge.runtime.session import Session
from haloforge.store.run import Identity
from haloforge.store.storage import is_served
from haloforge.tasks.suites.protocol import OFFICIAL
from haloforge.tasks.task import Task


@dataclass(frozen=True)
class ServedPolicy(Policy):
    """A policy behind a server. It has no local files, and is known only by its served name."""

    server: ModelServer = field(kw_only=True)
    answer_tokens: int | None = field(default=None, kw_only=True)
    """The token limit that the service's models need to reason, if the user has set no limit."""


def policy_to_measure(session: Session, name: str | None, resumes: Path | None = None) -> Policy:
    """Returns the model to benchmark. `name` is a model's name or a server's address, and defaults
    to the setting `model`. Raises InputError if the name cannot be resolved."""
    settings = session.settings
    address = name or settings.model or ""
    if not is_served(address):
        return session.policy(name, resumes)
    server = ModelServer.at(
        address, settings.benchmark.served_model, "--served-model", settings.generate
    )
    shown = f"served-{server.backend.model.replace('/', '--')}"
    has_limit = settings.benchmark.max_tokens or "max_tokens" in settings.rollout.model_fields_set
    return ServedPolicy(
        **vars(external_policy(shown, server.digest)),
        server=server,
        answer_tokens=None if has_limit else server.backend.answer_tokens,
    )


def with_server_defaults(
    settings: Settings, policy: ServedPolicy, sampling: Sampling, begun: Identity
) -> Settings:
    """Returns `settings` with the `generate` settings that the policy's server needs by default.

    These are the service's token limit, and a `top_p` of 1, without which servers such as Ollama
    would use a lower one. `begun` is the identity of a benchmark that is being resumed, which gets
    only those that it began with.
    """
    generate = settings.generate
    stored = begun.get("generate", {})
    defaults: dict[str, object] = {}
    lacks_limit = policy.answer_tokens and "answer_tokens" not in generate.model_fields_set
    if lacks_limit and (not begun or "answer_tokens" in stored):
        defaults["answer_tokens"] = stored.get("answer_tokens", policy.answer_tokens)
    has_temperature = "temperature" in generate.model_fields_set
    # A model that refuses a temperature refuses `top_p` too, and greedy decoding needs none.
    is_sampled = generate.temperature if has_temperature else sampling.temperature
    lacks_top_p = is_sampled and sampling.top_p == 1 and policy.server.backend.takes_top_p
    if lacks_top_p and (not begun or "top_p" in stored.get("extra_body", {})):
        defaults["extra_body"] = {"top_p": 1.0, **generate.extra_body}
    return settings.model_copy(update={"generate": generate.model_copy(update=defaults)})


def policies_to_measure(
    session: Session, names: Sequence[str | None], resumes: Path | None = None
) -> list[Policy]:
    """Returns the models to benchmark. A run that stands for the model that it began with is left
    out if that model is named too."""
    policies = [policy_to_measure(session, name, resumes) for name in names]
    unimproved = [bool(name and run_model(name).start_of) for name in names]
    known = {each.digest for each, is_run in zip(policies, unimproved, strict=True) if not is_run}
    kept = []
    for name, policy, is_run in zip(names, policies, unimproved, strict=True):
        if is_run and policy.digest in known:
            session.report.say(
                f"benchmark: no cycle of {name} beat {policy.name}, so that is measured only once"
            )
        else:
            known.add(policy.digest)
            kept.append(policy)
    return kept


def ask_and_judge(
    session: Session, job: SamplingJob, server: ModelServer, settings: Settings
) -> None:
    """Requests the completions of `job` from `server`, judges them, and stores the samples.

    A failed request does not count as a wrong completion. Instead, InfraError is raised after all
    received completions have been committed. A reply that runs out of tokens while it reasons
    raises InputError, unless the user has chosen that limit with `generate.answer_tokens`.
    """
    if settings.benchmark.attempts > 1:
        raise InputError(
            "benchmark.attempts above 1 is not supported for a model behind a server; use a local "
            "model, or remove the setting"
        )
    plain = [problem.problem_id for problem in job.problems if not Task(problem).prompt.is_chat]
    if plain:
        raise InputError(
            f"a server can be benchmarked only with chat prompts, but problem '{plain[0]}' has a "
            "raw 'prefix' to continue; rewrite that as an instruction in the field 'prompt' (for "
            "a built-in suite, set benchmark.prompt_style=instruct)"
        )
    generate = settings.generate
    server = ModelServer(server.backend, server.backend.apply_defaults(generate))
    source = ServerSource(
        session,
        server.sampling_as(job.sampling, generate),
        settings.system,
        verify=settings.verify,
        needs_answers="answer_tokens" not in session.settings.generate.model_fields_set,
    )
    missing = source.fill(job)
    if not missing.num_samples:
        return
    total = len(job.problems) * job.samples
    unanswered = f"{job.title}: {missing.num_samples} of {total} requests have no answer"
    if missing.out_of_budget:
        raise ResourceError(
            f"{unanswered}, because the whole run's token budget generate.max_tokens is used up; "
            "raise that setting and repeat the command"
        )
    raise InfraError(
        f"{unanswered}, such as one for problem '{missing.problem_id}' ({missing.failure}); repeat "
        "the command to retry only these requests"
    )


def as_requested(measured: MeasureSettings, generate: GenerateSettings) -> MeasureSettings:
    """Returns `measured`, updated with the `generate` settings that overrode it in the requests.

    This keeps a result from claiming sampling settings that were not sent to the server. A setting
    of None was left to the server, and is listed in `by_server`. If the result follows a suite's
    official protocol, each override is also listed among its `departures` from that protocol.
    """
    # Each pair is a setting's name in `generate`, and its name in the result.
    for name, recorded in (("temperature", "temperature"), ("answer_tokens", "max_tokens")):
        value = getattr(generate, name)
        if name not in generate.model_fields_set or value == getattr(measured, recorded):
            continue
        if value is None:
            measured = measured.model_copy(update={"by_server": [*measured.by_server, recorded]})
        else:
            measured = measured.model_copy(update={recorded: value})
        protocol = measured.protocol
        if protocol and protocol.name == OFFICIAL:
            others = [text for text in protocol.departures if not text.startswith(f"{recorded} ")]
            departure = f"{recorded} {'chosen by the server' if value is None else value}"
            protocol = protocol.model_copy(update={"departures": [*others, departure]})
            measured = measured.model_copy(update={"protocol": protocol})
    return _with_truncation_as_sent(measured, generate)


def _with_truncation_as_sent(
    measured: MeasureSettings, generate: GenerateSettings
) -> MeasureSettings:
    """Returns `measured` with the top-p and top-k that were sent, and the others in `by_server`."""
    if measured.temperature == 0 and "temperature" not in measured.by_server:
        return measured  # Neither affects greedy decoding.
    update: dict[str, object] = {}
    by_server = [*measured.by_server]
    for name, off in (("top_p", 1), ("top_k", 0)):
        own = getattr(measured, name)
        sent = generate.extra_body.get(name, None if own == off else own)
        if sent is None:
            by_server.append(name)
        else:
            update[name] = sent
    return measured.model_copy(update={**update, "by_server": by_server})
