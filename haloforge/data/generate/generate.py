"""Implements `halo-forge data generate`, which asks an LLM to write programming problems.

Every response is stored in a log (`Answers`) beside the output, so a repeated command
sends only the missing requests.
"""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

from haloforge.client.answer_log import Answers
from haloforge.client.backends import Backend, backends, find_backend
from haloforge.client.replies import prompt_tokens
from haloforge.client.requests import RequestCounts, ask
from haloforge.config import Settings
from haloforge.config.generate import ASKING
from haloforge.console.progress import Report
from haloforge.data.generate.filtering import Judging, Kept, Wanted, keep
from haloforge.data.generate.slots import PROMPT_VERSION, messages
from haloforge.data.generate.topic import Topic, find_topic, topics
from haloforge.data.lines import Purpose
from haloforge.data.sidecar import outputs_with_sidecars
from haloforge.data.validate.fix import rejected_path
from haloforge.errors import HaloforgeError
from haloforge.runtime.toolchains import check_problems
from haloforge.schema import Message
from haloforge.store.outputs import Outputs
from haloforge.store.run import identity_of, open_run, stored_identity
from haloforge.tasks.parsing import parse_problem
from haloforge.verify.references import reference_settings
from haloforge.verify.toolchains.environment import record_of


@dataclass(frozen=True)
class Plan:
    """What to generate, which backend to use, and where to write the rows. The responses are stored
    in `folder`."""

    topic: Topic
    backend: Backend
    settings: Settings
    output: Path
    count: int
    """The number of problems to request."""
    purpose: Purpose
    """Whether the rows are written as conversations for SFT, or as problems with tests."""

    @property
    def folder(self) -> Path:
        return answers_folder(self.output)

    @property
    def wanted(self) -> Wanted:
        """The values that determine the requests, and how their responses become rows."""
        return Wanted(
            self.topic,
            self.backend.model,
            self.backend.url,
            self.settings.seed,
            self.count,
            self.purpose,
            self.settings.generate.similar,
        )

    def outputs(self, fresh: bool = False) -> Outputs:
        """Returns the files for the kept and the rejected rows. Raises InputError if one of them
        exists and was not generated from this topic and model, unless `fresh` is set."""
        paths = [self.output, rejected_path(self.output)]
        # A sidecar is a JSON file that records where a data file's rows came from. The key `topic`
        # in it marks the files of this command.
        return outputs_with_sidecars(paths, self.wanted.origin, "topic", fresh)

    @property
    def identity(self) -> dict[str, Any]:
        """The settings that determine the responses, which must match when a run is resumed.
        `count` is not among them, because a larger count reuses the stored responses."""
        return {
            "topic": self.topic.name,
            "topic_digest": self.topic.digest,
            "model": self.backend.model,
            "seed": self.settings.seed,
            "wording": PROMPT_VERSION,
            # Settings that only affect how requests are sent, such as retries, are left out.
            "generate": identity_of(self.settings.generate, ASKING),
        }


def answers_folder(output: Path) -> Path:
    return output.with_name(f"{output.name}.answers")


@dataclass(frozen=True)
class Cost:
    """The estimated total cost of a number of requests."""

    requests: int
    input_tokens: int
    output_tokens: int
    usd: float | None
    """The cost in US dollars, or None if the model's price is unknown."""


def expected(
    backend: Backend,
    sample: list[Message],
    requests: int,
    answer_tokens: int,
    answers: Answers | None,
) -> Cost:
    """Estimates the cost of `requests` requests from the mean token counts of the stored responses.
    If there are none, each request is assumed to be as long as the prompt `sample`, and each
    response to have `answer_tokens` tokens."""
    if answers:
        mean_input = answers.input_tokens / len(answers)
        mean_output = answers.output_tokens / len(answers)
    else:
        mean_input = prompt_tokens(sample)
        mean_output = answer_tokens
    input_tokens = round(requests * mean_input)
    output_tokens = round(requests * mean_output)
    price = backend.price
    # Prices are per million tokens.
    usd = (
        None if price is None else (input_tokens * price.input + output_tokens * price.output) / 1e6
    )
    return Cost(requests, input_tokens, output_tokens, usd)


def cost_line(cost: Cost, backend: Backend) -> str:
    """Formats the cost estimate as one line."""
    tokens = f"about {cost.input_tokens:,} tokens to read and {cost.output_tokens:,} to write"
    summary = f"{cost.requests} requests to {backend.model}, {tokens}"
    hint = backend.model_choice_hint
    if cost.usd is None:
        return f"{summary}; cost not known: the model has no listed price; {hint}"
    return f"{summary}: about {cost.usd:,.2f} USD; {hint}"


def plan(
    topic: str,
    backend: str,
    output: Path,
    settings: Settings,
    model: str | None = None,
    count: int | None = None,
    purpose: Purpose = "sft",
    fresh: bool = False,
) -> Plan:
    """Returns the plan for `data generate`. Raises InputError for invalid arguments, and if
    `output` already holds data that was not generated from this topic and model."""
    if not model and not fresh:
        model = _stored_model(output, backend)
    server = find_backend(backend, model)
    # The backend's defaults fill in the settings that the user has not set.
    settings = settings.model_copy(update={"generate": server.apply_defaults(settings.generate)})
    # A topic's prompts may depend on the Rust crates that are installed for the verifier.
    snapshot = settings.verify.environment_of()
    adapted_topic = find_topic(topic).using(crates=record_of(snapshot).crates if snapshot else ())
    planned = Plan(adapted_topic, server, settings, output, count or server.count, purpose)
    planned.outputs(fresh)  # This call only checks that the output files may be written.
    return planned


def _stored_model(output: Path, backend: str) -> str | None:
    """Returns the model that wrote the stored responses, if `backend` offers it. A resumed run
    keeps that model, because the backend's default may have changed to a newer one."""
    model = stored_identity(answers_folder(output)).get("model")
    known_backend = backends().get(backend)
    return model if known_backend and model in known_backend.prices else None


def requests_left(planned: Plan, answers: Answers | None) -> int:
    """Counts the requests that have no response yet, or only a truncated response that the current,
    higher token limit may complete."""
    if answers is None:
        return planned.count
    limit = planned.settings.generate.answer_tokens
    return sum(answers.lacks(slot.request, limit) for slot in planned.wanted.slots())


def cost_of(planned: Plan, answers: Answers | None) -> Cost:
    """Estimates the cost of the remaining requests."""
    topic = planned.topic
    num_missing = requests_left(planned, answers)
    sample = messages(topic, next(planned.wanted.slots()))
    return expected(planned.backend, sample, num_missing, topic.answer_tokens, answers)


def dry_run(planned: Plan, fresh: bool) -> Cost:
    """Estimates the cost without writing anything or sending any request."""
    if fresh or not planned.folder.exists():
        return cost_of(planned, None)
    with open_answers(planned) as answers:
        return cost_of(planned, answers)


def open_answers(planned: Plan, fresh: bool = False) -> Answers:
    """Opens the log of stored responses, and locks its folder until this process ends. Raises
    InputError if the responses belong to another plan, or if another process holds the lock."""
    identity = planned.identity
    if not fresh:
        identity["generate"] |= _stored_limit(planned.folder)
    open_run(planned.folder, identity, fresh)
    if fresh:
        planned.outputs(fresh).archive()
    return Answers(planned.folder)


def _stored_limit(folder: Path) -> dict[str, Any]:
    """Returns the token limit if the run's stored identity includes it. Earlier versions of
    haloforge stored it there, and their runs must still resume."""
    stored = stored_identity(folder).get("generate", {})
    return {name: stored[name] for name in stored if name == "answer_tokens"}


def check_key_and_compiler(planned: Plan) -> None:
    """Raises InputError if the API key or a compiler is missing, before any request is paid for."""
    planned.backend.api_key()
    verify = reference_settings(planned.settings.verify)
    # A placeholder problem is enough to find out whether the language's compiler is installed.
    row = {"prompt": "-", "language": planned.topic.language}
    settings = planned.settings.model_copy(update={"verify": verify})
    check_problems(settings, [parse_problem(row, "-")])


def generate(
    planned: Plan, answers: Answers, report: Report, judging: Judging
) -> tuple[RequestCounts, Kept]:
    """Sends the missing requests, and writes the rows whose solutions pass. `judging` opens the
    session that tests them. Returns the counts of the requests and of the rows.

    If sending fails, the responses so far are still filtered and written before the error is
    raised, because they have been paid for.
    """
    if answers.corrupt:
        report.say(f"{answers.path}: {answers.corrupt} corrupt answers are requested again")
    sent = RequestCounts()
    if num_missing := requests_left(planned, answers):
        try:
            sent = _send(planned, answers, report, num_missing)
        except HaloforgeError:
            if answers:
                kept = keep(planned.wanted, answers, planned.outputs(), judging)
                counts = f"{kept.rows} rows of {kept.read} answers; {planned.count} were requested"
                report.say(f"{planned.output}: {counts}")
            raise
    return sent, keep(planned.wanted, answers, planned.outputs(), judging)


def _send(planned: Plan, answers: Answers, report: Report, num_missing: int) -> RequestCounts:
    settings = planned.settings.generate
    requests = (
        (slot.request, messages(planned.topic, slot))
        for slot in planned.wanted.slots()
        if answers.lacks(slot.request, settings.answer_tokens)
    )
    with report.stage("data: asking", planned.count, "answers") as stage:
        stage.already(planned.count - num_missing, "there already")
        return ask(planned.backend, settings, requests, answers, stage)


def listing() -> list[dict[str, Any]]:
    """Returns the known topics and backends as rows to print."""
    rows: list[dict[str, Any]] = [
        {
            "topic": topic.name,
            **topic.model_dump(include={"about", "language", "judge"}),
            "categories": ", ".join(topic.categories),
            "levels": ", ".join(topic.levels),
        }
        for topic in topics().values()
    ]
    for name, backend in backends().items():
        price = backend.price
        usd = f"{price.input:g} read, {price.output:g} written" if price else "not known"
        rows.append(
            {
                "backend": name,
                "url": backend.url,
                "key": (backend.key or "none")
                + (", if the server needs one" if backend.open else ""),
                "model": backend.model or "the first that it lists",
                "count": backend.count,
                "USD a million tokens": usd,
                "price from": backend.priced,
            }
        )
    return rows
