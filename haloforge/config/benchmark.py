"""Settings of the benchmark: which problems, how many samples, which k."""

from datetime import date
from typing import Any, Literal

from pydantic import Field, model_validator

from haloforge.schema import Section


def _default_k(settings: dict[str, Any]) -> tuple[int, ...]:
    """1, 5 and 10, as far as `samples` allow."""
    return tuple(k for k in (1, 5, 10) if k <= settings.get("samples", 10))


class BenchmarkSettings(Section):
    """One measurement of a model."""

    limit: int | None = Field(None, ge=1)
    """A fixed subset of so many problems."""
    difficulty: list[str] = []
    """Only problems of these difficulties; empty for all."""
    exclude: str | None = None
    """File with ids of problems to leave out: one a line, or JSON lines with `problem_id`."""
    prompts: str = "starter/test"
    """Problems to measure on: a file, a bundled set, or `suite/NAME`."""
    protocol: Literal["official", "own"] = "official"
    """How a suite is asked, sampled and judged: `official` is as the harness whose figures others
    publish, but for what you set; `own` takes 10 samples at 0.7, as for all other problems."""
    samples: int = Field(10, ge=1)
    """Answers to each problem (n); a suite's protocol may say another number."""
    attempts: int = Field(1, ge=1)
    """Answers in a row, as `raft.attempts`; pass@k stays that of the first."""
    k: tuple[int, ...] = Field(default_factory=_default_k)
    """Of pass@k and compile@k; by default 1, 5 and 10, as far as `samples` allow."""
    temperature: float | None = Field(None, ge=0)
    """In place of `rollout.temperature`; with one sample a problem decoding is greedy."""
    resamples: int = Field(10_000, ge=100)
    """Bootstrap resamples behind each interval."""
    raw: bool = True
    """Also judge each completion as it stands, with nothing extracted."""
    prompt_style: Literal["auto", "instruct", "base"] = "auto"
    """How a suite asks: as a turn of a chat, or as text to continue."""
    data_dir: str | None = None
    """Folder with the suites' data, or one folder for each."""
    from_date: date | None = None
    """First day of problems, of a suite that has dates."""
    to_date: date | None = None
    """Last day of problems, of a suite that has dates."""
    served_model: str | None = None
    """The model's name on its server, if `model` is an OpenAI-compatible address. None takes the
    first that the server lists."""

    @model_validator(mode="before")
    @classmethod
    def _without_protocol(cls, given: Any) -> Any:
        """A run of a release without protocols stored all other settings; it resumes as `own`."""
        others = set(cls.model_fields) - {"protocol", "attempts", "served_model"}
        if isinstance(given, dict) and "protocol" not in given and others <= given.keys():
            return {**given, "protocol": "own"}
        return given
