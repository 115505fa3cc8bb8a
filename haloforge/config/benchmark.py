"""Settings of the benchmark: its problems, its number of samples and its values of k."""

from datetime import date
from typing import Any, Literal

from pydantic import Field, model_validator

from haloforge.schema import Section

# These settings are missing from runs that were stored before the setting `protocol` existed.
_LATER_FIELDS = {"protocol", "attempts", "served_model", "max_tokens", "extra_prompts"}


def _default_k(settings: dict[str, Any]) -> tuple[int, ...]:
    """Returns the values among 1, 5 and 10 that do not exceed `samples`."""
    return tuple(k for k in (1, 5, 10) if k <= settings.get("samples", 10))


class BenchmarkSettings(Section):
    """Evaluation of a model on a set of problems."""

    limit: int | None = Field(None, ge=1)
    """Use only this many problems, always the same subset. If null, all are used."""
    difficulty: list[str] = []
    """Use only problems of these difficulties. An empty list uses all."""
    exclude: str | None = None
    """File with the ids of problems to exclude: one id per line, or JSON lines with
    `problem_id`."""
    prompts: str = "starter/test"
    """Problems to evaluate on: a file, a bundled set, or `suite/NAME`."""
    protocol: Literal["official", "own"] = "official"
    """How a suite is prompted, sampled and verified. `official` follows the harness behind the
    suite's published scores, except for settings that you set yourself. `own` treats the suite like
    any other problems: by default, 10 samples at temperature 0.7. For files of Spider or BIRD, it
    chooses between their evaluator's rule and the reward's."""
    samples: int = Field(10, ge=1)
    """Number of completions per problem (the n of pass@k). If you do not set it, a suite's protocol
    may use another number."""
    attempts: int = Field(1, ge=1)
    """Maximum number of attempts per sample, with feedback after each failure, as in
    `raft.attempts`. pass@k counts only the first attempt."""
    k: tuple[int, ...] = Field(default_factory=_default_k)
    """Values of k for pass@k and compile@k. The default is those of 1, 5 and 10 that do not exceed
    `samples`."""
    temperature: float | None = Field(None, ge=0)
    """Sampling temperature for the benchmark. Overrides `rollout.temperature`. With one sample per
    problem, decoding is greedy."""
    resamples: int = Field(10_000, ge=100)
    """Number of bootstrap resamples for each confidence interval."""
    raw: bool = True
    """Also verify each completion as it is, without extracting the code from it."""
    prompt_style: Literal["auto", "instruct", "base"] = "auto"
    """Prompt format for a suite: a chat message (`instruct`) or text to continue (`base`)."""
    data_dir: str | None = None
    """Folder with the suites' data files, either directly or in one subfolder per suite. If null,
    the cache folder is used."""
    from_date: date | None = None
    """Use only problems from this date or later, if the suite has dates."""
    to_date: date | None = None
    """Use only problems from this date or earlier, if the suite has dates."""
    served_model: str | None = None
    """Name of the model on its server, if `model` is an OpenAI-compatible address. If null, the
    first model that the server lists is used."""
    max_tokens: int | None = Field(None, ge=1)
    """Maximum number of tokens in a completion of the benchmark. Overrides `rollout.max_tokens`, so
    that a run can train with another limit than it is measured with."""

    extra_prompts: list[str] = []
    """Further sets on which a pipeline evaluates each of its models, such as `suite/humaneval` as a
    check for forgetting. `limit`, `difficulty` and `exclude` do not apply to them."""

    @model_validator(mode="before")
    @classmethod
    def _without_protocol(cls, given: Any) -> Any:
        """Sets the protocol to `own` for settings that were stored by a release without protocols.
        Such settings are recognized by having every other field of that release."""
        others = set(cls.model_fields) - _LATER_FIELDS
        if isinstance(given, dict) and "protocol" not in given and others <= given.keys():
            return {**given, "protocol": "own"}
        return given
