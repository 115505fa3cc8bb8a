"""Serves completions that pass the tests that a client sends in a chat request's `verify` field.

A RefusedError becomes an HTTP error with its reason, its status and the name of the
request's faulty field.
"""

import json
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Any

from haloforge.config.serve import ServeSettings
from haloforge.errors import InputError, ResourceError
from haloforge.schema import PATCH_FIELDS, PROJECT_FIELDS, Outcome, digest
from haloforge.serve.replica import RefusedError, stay_on_loopback
from haloforge.tasks.parsing import parse_problem
from haloforge.verify.custom_sources import VerifierSource
from haloforge.verify.kinds import judge_named
from haloforge.verify.kinds.base import JUDGED_BY
from haloforge.verify.limits import run_limits
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier, require_toolchains

if TYPE_CHECKING:
    from ray.serve.handle import DeploymentHandle
    from ray.serve.llm.openai_api_models import ChatCompletionRequest

FIELD = "verify"
PROBLEM_FIELDS = sorted({*JUDGED_BY, "language"})
"""The `Problem` fields that a request may set. The prompt is taken from the last message."""
_UNSUPPORTED_FIELDS = {*PROJECT_FIELDS, *PATCH_FIELDS, "database", "environment"}
# The response includes these fields of the verdict on the returned completion.
_REPORTED_FIELDS = ("outcome", "tests_passed", "tests_total", "diagnostics")


class Judge:
    """A Ray Serve replica that judges completions with clients' tests, one at a time.

    It is separate from the replica that handles HTTP requests.
    """

    def __init__(
        self, settings: VerifySettings, custom_source: VerifierSource | None, wall_s: float
    ) -> None:
        """`custom_source` is the custom verifier, if any. `wall_s` limits the total seconds that
        the tests of one completion may take. Raises ResourceError if no sandbox works."""
        # If the Ray node listens only on 127.0.0.1, this replica must not open a public port.
        stay_on_loopback()
        self._verifier = Verifier(settings, {}, custom_source)
        self._wall_s = wall_s

    def problem(self, tests: dict[str, Any], prompt: str) -> str:
        """Validates a request's tests, and returns them as the JSON of a `Problem`.

        Raises RefusedError if they are invalid, cannot be judged here, or could exceed this
        server's limits.
        """
        settings = self._verifier.settings
        try:
            # Projects, databases and environments would refer to files on the server, or need more
            # resources than its limits allow.
            if tests.keys() & _UNSUPPORTED_FIELDS or judge_named(tests.get("judge")).has_files:
                raise InputError(
                    f"{FIELD}: this server cannot run tests that need a project, a database or an "
                    "environment; send self-contained 'tests' or 'test_code'"
                )
            # Different tests need different ids, because a verifier remembers which problems have
            # broken tests.
            problem_id = digest(json.dumps(tests, sort_keys=True))
            problem = parse_problem({**tests, "problem_id": problem_id, "prompt": prompt}, FIELD)
            if not settings.is_tested(problem):
                raise InputError(f"{FIELD}: there are no tests to run; give 'tests' or 'test_code'")
            # The compilers must be installed, unless the user's own verifier does the judging.
            if self._verifier.custom is None:
                require_toolchains(settings, [problem])
        except (InputError, ResourceError) as error:
            raise _refused(str(error)) from None
        max_limits = run_limits(settings)
        for name, limit in problem.limits:
            if limit and limit > getattr(max_limits, name):
                raise _refused(
                    f"{FIELD}: limits.{name}={limit:g} is too high; this server allows at most "
                    f"{getattr(max_limits, name):g}"
                )
        runs = len(problem.tests) or 1
        run_s = run_limits(settings, problem.limits).wall_s
        # Tests that call a function all share one run of the program.
        if judge_named(problem.judge).has_call_tests:
            runs = 1
        if runs * run_s > self._wall_s:
            raise _refused(
                f"{FIELD}: {runs} tests of up to {run_s:g} s each may take {runs * run_s:g} s, but "
                f"this server allows {self._wall_s:g} s in total; lower limits.wall_s, or send "
                "fewer tests"
            )
        return problem.model_dump_json()

    def verdict(self, problem: str, completion: str) -> dict[str, Any]:
        """Judges a completion, and returns its verdict as a dict.

        `problem` is the JSON that the method `problem` returned.
        """
        return self._verifier.verify(
            {"sample_id": "", "problem": problem, "completion": completion}
        )


class VerifiedAnswers:
    """Samples completions until one passes the request's tests."""

    def __init__(self, judge: "DeploymentHandle | None", settings: ServeSettings) -> None:
        """`judge` is a handle to the `Judge` deployment, or None if verification is turned off."""
        self._judge = judge
        self._settings = settings

    async def answer(
        self,
        body: "ChatCompletionRequest",
        tests: Any,
        prompt: str,
        draw: "Callable[[ChatCompletionRequest], Awaitable[dict[str, Any]]]",
    ) -> dict[str, Any]:
        """Returns a chat response with the first completion that passes `tests`, or else the best.

        `draw` sends a request to the engines. The response's extra field `verified` says how many
        completions were sampled and how they were judged. Raises RefusedError for an invalid
        request.
        """
        if self._judge is None:
            reason = "this server does not run tests; start it with --set serve.verified_samples=8"
            raise _refused(f"{FIELD}: {reason}")
        max_samples = self._num_samples(body, tests)
        problem_fields = {name: value for name, value in tests.items() if name != "samples"}
        problem = await self._judge.problem.remote(problem_fields, prompt)
        seed = body.seed
        sampled = 0
        tokens = 0
        outcomes: Counter[str] = Counter()
        judged: list[tuple[dict[str, Any], dict[str, Any]]] = []
        while sampled < max_samples and not outcomes[Outcome.PASSED]:
            # Start with one completion, which is often enough. Then double the total in each round,
            # because an engine generates a round's completions in parallel.
            body.n = min(sampled or 1, max_samples - sampled)
            body.seed = None if seed is None else seed + sampled
            response = await draw(body)
            sampled += body.n
            tokens += response["usage"]["completion_tokens"]
            for choice in response["choices"]:
                text = choice["message"]["content"] or ""
                verdict = await self._judge.verdict.remote(problem, text)
                # This outcome means that the client's tests are broken.
                if verdict["outcome"] == Outcome.PROBLEM_ERROR:
                    raise _refused(f"{FIELD}: {verdict['diagnostics']}")
                outcomes[verdict["outcome"]] += 1
                judged.append((choice, verdict))
                if verdict["outcome"] == Outcome.PASSED:
                    break
        # Infrastructure errors say nothing about the completions, so none can be chosen.
        if outcomes.total() == outcomes[Outcome.INFRA_ERROR]:
            raise RefusedError(
                f"{FIELD}: no completion could be judged because of errors on the server; the "
                "request is not at fault, so try it again later",
                503,
                FIELD,
            )
        choice, verdict = max(judged, key=_rank)
        usage = response["usage"]
        usage |= {"completion_tokens": tokens, "total_tokens": usage["prompt_tokens"] + tokens}
        passed = verdict["outcome"] == Outcome.PASSED
        counts = {"passed": passed, "drawn": sampled, "outcomes": dict(outcomes)}
        details = {name: verdict[name] for name in _REPORTED_FIELDS}
        return {**response, "choices": [{**choice, "index": 0}], "verified": {**counts, **details}}

    def _num_samples(self, body: "ChatCompletionRequest", tests: Any) -> int:
        """Validates the request, and returns the maximum number of completions to sample.

        Raises RefusedError for an invalid request.
        """
        if body.stream:
            reason = f"stream: cannot be used with '{FIELD}', which tests whole completions"
            raise RefusedError(reason, 400, "stream")
        if (body.n or 1) > 1:
            reason = f"n: must be 1 with '{FIELD}'; use {FIELD}.samples to try several completions"
            raise RefusedError(reason, 400, "n")
        if not isinstance(tests, dict):
            raise _refused(
                f"{FIELD}: expected a JSON object with the tests; it may have any of these keys: "
                f"{', '.join(PROBLEM_FIELDS)}"
            )
        if unknown := tests.keys() - {*PROBLEM_FIELDS, "samples"}:
            known = ", ".join([*PROBLEM_FIELDS, "samples"])
            raise _refused(f"{FIELD}: unknown field '{min(unknown)}'; known: {known}")
        if len(json.dumps(tests)) > self._settings.verified_kb * 1024:
            raise _refused(
                f"{FIELD}: the tests are too large; this server accepts at most "
                f"{self._settings.verified_kb} KB"
            )
        max_samples = self._settings.verified_samples
        samples = tests.get("samples", max_samples)
        if not isinstance(samples, int) or not 1 <= samples <= max_samples:
            raise _refused(
                f"{FIELD}: samples={samples!r:.40} is invalid; expected a whole number from 1 to "
                f"{max_samples}"
            )
        # Greedy decoding always gives the same completion, so one sample is enough.
        return 1 if body.temperature == 0 else samples


def last_text(messages: Sequence[dict[str, Any]]) -> str:
    """Returns the text of the last message. Several content parts are joined with newlines."""
    content = (messages[-1].get("content") if messages else None) or ""
    parts = [content] if isinstance(content, str) else content
    return "\n".join(part if isinstance(part, str) else part.get("text") or "" for part in parts)


def _rank(judged: tuple[dict[str, Any], dict[str, Any]]) -> tuple[float, int]:
    """Returns the sort key of a completion and its verdict. A higher key is better."""
    _, verdict = judged
    return verdict["reward"], verdict["tests_passed"]


def _refused(reason: str) -> RefusedError:
    return RefusedError(reason, 400, FIELD)
