"""Parses a server's reply into a completion, or into the error that the reply reports.

OpenAI-compatible services differ in details. `tests/unit/data/test_generate_services.py` has an
example reply from each service, and says where its format is documented.
"""

import json
import re
from collections.abc import Mapping
from email.utils import parsedate_to_datetime
from math import ceil, inf
from time import time
from typing import Any

from haloforge.client.answer_log import Answer
from haloforge.client.backends import Backend
from haloforge.client.responses import REASONING_ITEMS
from haloforge.errors import HaloforgeError, InputError, ResourceError
from haloforge.schema import Message
from haloforge.tasks.tools import CALLS, ToolCall

# These fields of a reply's message, its tool calls and reasoning, are logged along with its text.
_KEPT_FIELDS = (CALLS, "reasoning_content", "reasoning", "reasoning_details", REASONING_ITEMS)
_LONGEST_PAUSE_S = 600.0
# Requests are retried after these HTTP statuses, and after every status of 500 or above.
_RETRIED_STATUSES = {408, 409, 425, 429}
_MAX_QUOTED_CHARACTERS = 200  # An error quotes at most this much of a server's message.
_SERVER_FAILURES = {"insufficient_system_resource", "aborted", "abort", "error"}
"""The finish reasons which mean that the server failed to finish a completion."""
_WORD_OR_NUMBER = re.compile(r"[A-Za-z]+|[0-9]+")
# The patterns below recognize an error by its message, because some services send a misleading HTTP
# status: 400 for any of these errors, or 429 for an account without credit.
_NO_CREDIT = re.compile(
    r"insufficient_quota|credit.balance|available credits|(spend|spending|usage).limit", re.I
)
_INVALID_KEY = re.compile(r"api.key.(not valid|invalid)", re.I)
_UNKNOWN_MODEL = re.compile(r"model.{0,80}not (exist|found)|invalid model", re.I)
_CONTEXT_FULL = re.compile(
    r"context.(length|size|window)|(prompt|input) is too long|input token count", re.I
)
_TOKEN_LIMIT_TOO_HIGH = re.compile(r"maximum context|tokens.*(too large|range|maximum)", re.I)


class RequestFailedError(Exception):
    """One request failed.

    `again` says whether the request should be retried. `pause` is the delay in seconds that the
    server asked for, if any.
    """

    def __init__(self, why: str, again: bool, pause: float | None = None) -> None:
        super().__init__(why)
        self.again = again
        self.pause = pause


class ContextFullError(RequestFailedError):
    """The prompt and the completion together do not fit in the model's context."""


def estimate_text_tokens(text: str) -> int:
    """Estimates the number of tokens in `text` without a tokenizer, at four characters each."""
    return ceil(len(text) / 4)


def prompt_tokens(messages: list[Message]) -> int:
    """Estimates the number of tokens in all messages of a prompt."""
    values = (message[name] for message in messages for name in message if name != "role")
    return sum(estimate_text_tokens(str(value)) for value in values)


def min_prompt_tokens(messages: list[Message]) -> int:
    """Returns a lower bound on the number of tokens in a prompt. No token spans two words or
    numbers, except in contractions, for which a tenth is taken off."""
    words = sum(len(_WORD_OR_NUMBER.findall(message["content"] or "")) for message in messages)
    return words * 9 // 10


def read_reply(
    backend: Backend, status: int, headers: Mapping[str, str], body: bytes
) -> dict[str, Any]:
    """Returns the JSON object in a successful reply.

    Raises InputError for a wrong key or model, ResourceError for an account without credit, and
    RequestFailedError for an error that affects only this request.
    """
    reply = _json_object(body)
    error = reply.get("error")
    # A request can fail after the server has sent the status 200. The body then has the error.
    if status == 200 and error and "choices" not in reply:
        code = error.get("code") if isinstance(error, dict) else None
        status = code if isinstance(code, int) else 500
    if status != 200:
        raise _error_for_status(backend, status, error or reply, headers)
    return reply


def answer_in(
    reply: dict[str, Any], request: str, messages: list[Message], limit: int | None
) -> Answer:
    """Extracts the completion from a chat completions `reply`.

    `request` is the request's id, and `limit` is the token limit that was sent with it. Raises
    RequestFailedError if the reply is malformed or the server aborted the completion.
    """
    try:
        choice = reply["choices"][0]
        finish = str(choice.get("finish_reason"))
        text = _text(choice["message"].get("content"))
        message = choice["message"]
        fields = {name: message[name] for name in _KEPT_FIELDS if message.get(name)}
        calls_in(fields)  # This raises an error if the tool calls are malformed.
        usage = reply.get("usage") or {}
        input_tokens = int(usage.get("prompt_tokens") or prompt_tokens(messages))
        # Some services leave reasoning tokens out of `completion_tokens`. They are billed all the
        # same, and `total_tokens` includes them.
        completion_tokens = int(usage.get("completion_tokens") or 0)
        tokens_beyond_prompt = int((usage.get("total_tokens") or 0) - input_tokens)
        output_tokens = max(completion_tokens, tokens_beyond_prompt)
    except (AttributeError, IndexError, KeyError, TypeError, ValueError):
        raise RequestFailedError(
            "the reply is not a valid chat completion; check that the address is that of an "
            "OpenAI-compatible server",
            again=True,
        ) from None
    if finish in _SERVER_FAILURES:
        raise RequestFailedError(
            f"the server aborted generation with finish_reason '{finish}'", again=True
        )
    output_tokens = output_tokens if output_tokens > 0 else estimate_text_tokens(text)
    return Answer(request, text, finish, input_tokens, output_tokens, limit, fields)


def calls_in(fields: Mapping[str, Any]) -> list[ToolCall]:
    """Returns the tool calls in the fields of a server's message, with arguments as JSON text.

    Some servers send the arguments as an object, which is then serialized.
    """
    calls = []
    for call in fields.get(CALLS, ()):
        arguments = call["function"].get("arguments") or ""
        text = arguments if isinstance(arguments, str) else json.dumps(arguments)
        calls.append(ToolCall(str(call.get("id") or ""), str(call["function"]["name"]), text))
    return calls


def reasoning_in(fields: Mapping[str, Any]) -> str:
    """Returns the reasoning text of a server's message, under DeepSeek's or vLLM's field name."""
    found = (fields.get(name) for name in ("reasoning_content", "reasoning"))
    return next((each.strip() for each in found if isinstance(each, str)), "")


def clipped(text: str) -> str:
    """Returns `text` on one line, cut short if it is long."""
    line = " ".join(text.split())
    return line if len(line) <= _MAX_QUOTED_CHARACTERS else f"{line[:_MAX_QUOTED_CHARACTERS]}..."


def pause_in(headers: Mapping[str, str]) -> float | None:
    """Returns the pause in seconds that a server's headers ask for, or None if they ask for none.

    `retry-after` holds seconds or a date (RFC 9110, section 10.2.3). Some services also send
    `retry-after-ms`, in milliseconds.
    """
    for name, units_per_second in (("retry-after-ms", 1000), ("retry-after", 1)):
        value = headers.get(name, "")
        try:
            seconds = float(value) / units_per_second
        except ValueError:
            try:
                seconds = parsedate_to_datetime(value).timestamp() - time()
            except ValueError:
                continue
        if 0 <= seconds < inf:
            return min(seconds, _LONGEST_PAUSE_S)
    return None


def _json_object(body: bytes) -> dict[str, Any]:
    """Returns the JSON object that `body` holds alone or first in a list, or else an empty dict."""
    try:
        value = json.loads(body)
    except (ValueError, RecursionError):
        return {}
    if isinstance(value, list) and value:
        value = value[0]
    return value if isinstance(value, dict) else {}


def _text(content: Any) -> str:
    """Returns a message's text. If the content is a list of parts, only text parts are kept."""
    if isinstance(content, list):
        return "".join(part["text"] for part in content if part.get("type") == "text")
    if not isinstance(content, str | None):
        raise TypeError
    return content or ""


def _error_for_status(
    backend: Backend, status: int, error: Any, headers: Mapping[str, str]
) -> HaloforgeError | RequestFailedError:
    """Returns the exception to raise for an HTTP status other than 200.

    A HaloforgeError is for a failure that every request would have, such as a wrong key. A
    RequestFailedError concerns only this request. `backend` describes the service, and supplies
    the error for a rejected key (`refused`).
    """
    fields = error if isinstance(error, dict) else {"message": error}
    message = str(fields.get("message") or fields.get("detail") or "")
    reason = clipped(f"{status} {message}")
    error_text = f"{fields.get('type')} {fields.get('code')} {message}"
    if status == 402 or (status < 500 and _NO_CREDIT.search(error_text)):
        return ResourceError(
            f"{backend.url}: the account has no credit left ({reason}); add credit, and run the "
            "same command again"
        )
    if status in (401, 403) or (status == 400 and _INVALID_KEY.search(error_text)):
        return backend.refused(reason)
    if status == 404 or (status == 400 and _UNKNOWN_MODEL.search(error_text)):
        return InputError(
            f"{backend.url}: the model '{backend.model}' was not found at this URL ({reason}); use "
            f"{backend.option} to choose another model, or check the URL"
        )
    should_retry = status in _RETRIED_STATUSES or status >= 500
    if not should_retry and _TOKEN_LIMIT_TOO_HIGH.search(message):
        reason += "; to ask for shorter completions, lower generate.answer_tokens"
    if not should_retry and _CONTEXT_FULL.search(error_text):
        return ContextFullError(reason, should_retry)
    return RequestFailedError(reason, should_retry, pause_in(headers) if should_retry else None)
