"""Settings of `data generate`, which has an LLM server write training data. They say how the server
is queried, and which completions are kept.
"""

from typing import Any

from pydantic import Field, field_validator

from haloforge.errors import InputError
from haloforge.schema import Section

ASKING = {
    *("answer_tokens", "in_flight", "requests_per_minute", "max_tokens"),
    *("timeout_s", "retries", "similar", "check_context"),
}
"""The settings that do not change the text of a finished completion. They only control how requests
are sent and which completions are kept, so they may change when a run is resumed."""


class GenerateSettings(Section):
    """Requests to an LLM server. If `answer_tokens`, `in_flight` or `timeout_s` is not set, the
    backend's default applies (see backends.yaml)."""

    temperature: float | None = Field(None, ge=0, le=2)
    """Sampling temperature. If null, the server's default is used. Some models accept no other
    value."""
    answer_tokens: int | None = Field(8192, ge=64)
    """Maximum number of tokens in one completion, including reasoning. If null, the server's limit
    applies. The default depends on the backend: 32768 for `openai`, `deepseek` and `anthropic`. For
    other backends it is 8192 if `generate.max_tokens` is set, and null otherwise."""
    in_flight: int = Field(16, ge=1, le=1024)
    """Maximum number of concurrent requests. For `ollama` the default is 1."""
    requests_per_minute: float | None = Field(None, gt=0)
    """Maximum number of requests per minute, including retries. If null, there is no limit."""
    max_tokens: int | None = Field(None, ge=1)
    """Total budget of prompt and completion tokens for one output, including resumed runs. If null,
    there is no limit."""
    timeout_s: float = Field(600, gt=0)
    """Seconds to wait for data from the server before a request times out."""
    retries: int = Field(6, ge=0)
    """Maximum number of retries of a request after a temporary failure."""
    similar: float = Field(0.8, gt=0, le=1)
    """Minimum Jaccard similarity at which a row counts as a near duplicate of an earlier row."""
    extra_body: dict[str, Any] = {}
    """Further fields of each request, such as `{reasoning_effort: low}`. They replace haloforge's
    own, except for `model`, `messages`, `tools` and `stream`, which are refused."""
    check_context: bool = True
    """Stop if the server counts too few prompt tokens, and so has cut the prompt or the
    conversation. Turn it off for a server that leaves cached tokens out of that count."""

    @field_validator("extra_body")
    @classmethod
    def _check_extra_body(cls, fields: dict[str, Any]) -> dict[str, Any]:
        for name in ("model", "messages", "tools", "stream"):
            if name in fields:
                raise InputError(
                    f"generate.extra_body: '{name}' cannot be given, because haloforge sets this "
                    "field itself; remove it"
                )
        return fields
