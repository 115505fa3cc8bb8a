"""Describes the servers that the client can call: known services, or any OpenAI-compatible URL."""

import json
import os
from functools import cache
from http.client import HTTPException
from importlib.resources import files
from typing import Literal
from urllib.error import HTTPError
from urllib.parse import urlsplit
from urllib.request import Request, urlopen

from pydantic import BaseModel, Field

from haloforge.config.generate import GenerateSettings
from haloforge.errors import InputError
from haloforge.files.specs import read_yaml
from haloforge.store.storage import check_address
from haloforge.system.host_header import EVERYWHERE, is_local

CUSTOM_KEY_VARIABLE = "HALOFORGE_API_KEY"
"""The environment variable that holds the API key of a custom server, if it requires one."""
CUSTOM_URL_VARIABLE = "HALOFORGE_API_URL"
"""The environment variable that holds a custom server's URL.

HALOFORGE_API_KEY is sent only to that server and to servers on this machine.
"""
OTHERS = "others"
"""The key in `Backend.prices` whose price applies to every model that is not listed."""
_NO_KEY = "none"  # This placeholder is sent if there is no API key.
_DEFAULT_PROBLEM_COUNT = 20
_LIST_MODELS_TIMEOUT_S = 10.0


class Price(BaseModel, extra="forbid", frozen=True):
    """A model's price in USD per million input tokens and per million output tokens."""

    input: float = Field(ge=0)
    output: float = Field(ge=0)


class Backend(BaseModel, extra="forbid", frozen=True):
    """A server's address, and how to call it."""

    url: str
    key: str | None = None
    """The name of the environment variable that holds the API key, or None if there is no key."""
    open: bool = False
    """Whether the server may be called when the key's environment variable is not set."""
    model: str = ""
    """The model to request. If it is empty, the first model that the server lists is used."""
    count: int = Field(ge=1)
    """The default number of problems that `data generate` requests."""
    limit_field: Literal["max_tokens", "max_completion_tokens"] = "max_tokens"
    """The name of the request field that limits the number of tokens in a completion."""
    prices: dict[str, Price] = {}
    """The prices by model name."""
    priced: str | None = None
    """The source and date of the prices."""
    answer_tokens: int | None = Field(None, ge=64)
    """The default limit on the tokens in a completion. None lets the server set the limit."""
    in_flight: int = Field(16, ge=1)
    """The default number of requests that are sent to this server at the same time."""
    timeout_s: float = Field(600, gt=0)
    """The default time limit for a request, in seconds. The official clients also wait 600 s."""
    fields: dict[str, int | float] = {}
    """Extra fields to send with every request, such as `top_p`."""
    option: str = "--model"
    """The command-line option that selects the model. Error messages mention it."""
    takes_top_p: bool = True
    """Whether all of the server's models accept `top_p` together with a temperature."""

    def api_key(self) -> str:
        """Returns the API key to send, or a placeholder if there is none.

        Raises InputError if a required key is not set, or if the key is not valid in an HTTP
        header.
        """
        key = self._key_to_send()
        if not key and self.key and not self.open:
            raise InputError(f"{self.url} requires a key: set {self.key} in the environment")
        if not (key.isascii() and key.isprintable()):
            raise InputError(f"{self.key} is not a valid key: expected one line of ASCII")
        return key or _NO_KEY

    def refused(self, said: str) -> InputError:
        """Returns the error for a server that rejected the API key or a request without a key.

        `said` is the server's message.
        """
        if self._key_to_send():
            return InputError(
                f"{self.url}: the key in {self.key} is not accepted ({said}); set {self.key} to a "
                "valid key"
            )
        if not self.key:
            return InputError(
                f"{self.url}: a request with no key is not accepted ({said}); this backend "
                f"never sends a key, so use --backend {self.url} instead, and set "
                f"{CUSTOM_KEY_VARIABLE}"
            )
        allow = f", and set {CUSTOM_URL_VARIABLE}={self.url} to allow sending the key to this host"
        also = "" if self._trusts_server() else allow
        return InputError(
            f"{self.url} requires a key: set {self.key} in the environment{also} ({said})"
        )

    def _key_to_send(self) -> str:
        if not self.key or not self._trusts_server():
            return ""
        return os.environ.get(self.key, "").strip()

    def _trusts_server(self) -> bool:
        """Returns whether the API key may be sent to this backend's URL."""
        host = urlsplit(self.url).hostname or ""
        # A known service gets its own key. The hosts 0.0.0.0 and :: also mean this machine.
        if self.key != CUSTOM_KEY_VARIABLE or is_local(host) or host in EVERYWHERE:
            return True
        trusted_url = os.environ.get(CUSTOM_URL_VARIABLE, "").strip()
        # The first two parts of a split URL are its scheme and its host with the port.
        return (
            _is_valid_url(trusted_url)
            and urlsplit(trusted_url.lower())[:2] == urlsplit(self.url.lower())[:2]
        )

    @property
    def price(self) -> Price | None:
        return self.prices.get(self.model) or self.prices.get(OTHERS)

    @property
    def model_choice_hint(self) -> str:
        """A hint for cost estimates: how to select another model, and how old the price list is."""
        listed_models = self.prices.keys() - {OTHERS}
        date_note = f"; model names and prices are from {self.priced}" if listed_models else ""
        return f"use {self.option} to choose another model{date_note}"

    def apply_defaults(self, settings: GenerateSettings) -> GenerateSettings:
        """Returns `settings` with this server's defaults for the values that the user left
        unset."""
        names = {"answer_tokens", "in_flight", "timeout_s"} - settings.model_fields_set
        if self.answer_tokens is None and settings.max_tokens is not None:
            # A total token budget can be enforced only if each completion has a token limit.
            names.discard("answer_tokens")
        return settings.model_copy(update={name: getattr(self, name) for name in names})


@cache
def backends() -> dict[str, Backend]:
    """Returns the known backends by name."""
    known = read_yaml((files(__package__) / "backends.yaml").read_text("utf-8"), "backends.yaml")
    return {name: Backend.model_validate(fields) for name, fields in known.items()}


def find_backend(name: str, model: str | None, option: str = "--model") -> Backend:
    """Returns the backend for `name`, which is a known backend's name or a URL.

    The model is `model` if that is given, then the backend's default model, and then the first
    model that the server lists. Raises InputError for an unknown name, for a URL with credentials,
    and if the server's list is needed but has no model.
    """
    backend = (backends().get(name) or _backend_at(name)).model_copy(update={"option": option})
    return backend.model_copy(update={"model": model or backend.model or _first_model(backend)})


def backend_of(model: str) -> str | None:
    """Returns the name of the known backend that offers `model`, or None if there is none."""
    for name, backend in backends().items():
        if model in {backend.model, *backend.prices} - {OTHERS}:
            return name
    return None


def _backend_at(url: str) -> Backend:
    """Returns a backend for the custom server at `url`. Raises InputError for an invalid URL."""
    if "://" not in url:
        known = ", ".join(backends())
        raise InputError(f"no backend '{url}'; known: {known}, or a URL such as http://host/v1")
    check_address(url)  # This refuses a URL that contains credentials.
    if not _is_valid_url(url):
        raise InputError(f"{url}: expected an address such as http://localhost:8000/v1")
    backend = Backend(
        url=url.rstrip("/"), key=CUSTOM_KEY_VARIABLE, open=True, count=_DEFAULT_PROBLEM_COUNT
    )
    # If the URL belongs to a known service, requests must suit that service.
    for each in backends().values():
        if urlsplit(each.url).netloc == urlsplit(url).netloc.lower():
            needs = each.model_dump(include={"limit_field", "answer_tokens", "takes_top_p"})
            return backend.model_copy(update=needs)
    return backend


def _is_valid_url(url: str) -> bool:
    """Returns whether `url` is an HTTP or HTTPS URL with a host, and no query or fragment."""
    try:
        parts = urlsplit(url)
        # Reading `parts.port` raises ValueError if the port is invalid.
        has_host = parts.hostname and parts.port != 0
    except ValueError:
        return False
    has_space_query_or_fragment = any(character in url for character in " ?#")
    has_safe_characters = url.isascii() and url.isprintable() and not has_space_query_or_fragment
    return bool(has_safe_characters and has_host and parts.scheme in ("http", "https"))


def _first_model(backend: Backend) -> str:
    """Asks the server for its models, and returns the first. Raises InputError if that fails."""
    request = Request(f"{backend.url}/models")
    request.add_unredirected_header("Authorization", f"Bearer {backend.api_key()}")
    try:
        with urlopen(request, timeout=_LIST_MODELS_TIMEOUT_S) as reply:
            return str(json.load(reply)["data"][0]["id"])
    except HTTPError as error:
        if error.code in (401, 403):
            raise backend.refused(f"HTTP {error.code}") from None
        why = f"{error.code} {error.reason}"
    except (OSError, HTTPException) as error:
        why = str(getattr(error, "reason", error))
    except (IndexError, KeyError, TypeError, ValueError):
        why = "its reply has no list of models"
    raise InputError(
        f"{backend.url}: could not ask the server for its models ({why}); check that it is "
        f"running, or name the model with {backend.option}"
    )
