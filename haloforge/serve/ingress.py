"""The HTTP front end: Ray Serve's OpenAI-compatible app, extended to look up models by name.

Each base model has its own vLLM engines, which also serve its LoRA adapters. The `Catalogue` finds
the policy for a requested name, and returns it as a `Served`. A `RefusedError` becomes an HTTP
error response.
"""

import asyncio
import hashlib
import hmac
import logging
import time
from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple, TypeVar, cast

from fastapi import FastAPI, Request, Response
from fastapi.exceptions import RequestValidationError
from fastapi.middleware.cors import CORSMiddleware
from fastapi.responses import JSONResponse
from ray.exceptions import RayError
from ray.serve.handle import DeploymentHandle
from ray.serve.llm.ingress import OpenAiIngress, make_fastapi_ingress
from ray.serve.llm.openai_api_models import ChatCompletionRequest, CompletionRequest
from starlette.datastructures import MutableHeaders
from starlette.exceptions import HTTPException
from starlette.requests import HTTPConnection
from starlette.types import ASGIApp, Receive, Scope, Send
from vllm.entrypoints.serve import create_error_response
from vllm.exceptions import VLLMClientError

from haloforge.config.serve import ServeSettings
from haloforge.errors import HaloforgeError, InputError
from haloforge.model.policy import Policy
from haloforge.model.probe import PolicyCheck
from haloforge.serve.catalogue import Catalogue, Served
from haloforge.serve.replica import RefusedError, stay_on_loopback
from haloforge.serve.verified import FIELD, VerifiedAnswers, last_text
from haloforge.system.host_header import EVERYWHERE, host_name, is_address, is_local
from haloforge.system.ray_internals import ingress as ray_ingress
from haloforge.system.ray_internals import openai_api_models as api


class Card(api.ModelCard):
    """Ray's model card, extended with the fields that clients need."""

    created: int
    """The Unix time at which the server started. Clients require this field."""
    root: str
    """The Hub id or path from which clients can load the model's tokenizer."""
    max_model_len: int | None
    """The maximum tokens of prompt plus completion, or None if no engine has reported it yet."""


class Cards(api.ModelList):
    """The response to GET /v1/models."""

    data: list[Card]


class CompletionBody(CompletionRequest):
    """A completion request whose `max_tokens` is only an upper bound, as in OpenAI's API.

    By default, vLLM would reject a prompt that does not leave room for all of these tokens.
    """

    def build_tok_params(self, model_config: Any) -> Any:
        """Returns the parameters for vLLM's check of the prompt length, ignoring `max_tokens`."""
        without_limit = self.model_copy(update={"max_tokens": 0})
        return CompletionRequest.build_tok_params(without_limit, model_config)


_Body = TypeVar("_Body", ChatCompletionRequest, CompletionRequest)
# Maps the name of each method of `Ingress` that handles HTTP requests to its route.
_ROUTES = {
    "models": lambda app: app.get("/v1/models", response_model=Cards),
    "model_data": lambda app: app.get("/v1/models/{model:path}", response_model=Card),
    "completions": lambda app: app.post("/v1/completions"),
    "chat": lambda app: app.post("/v1/chat/completions"),
}
# vLLM's errors name one of these fields if the prompt or the completion exceeds the context.
_PROMPT_FIELDS = ("input_tokens", "input_text")
_MAX_TOKENS_FIELDS = ("max_tokens", "max_completion_tokens")
_LENGTH_TIMEOUT_S = 1.0
_logger = logging.getLogger("ray.serve.haloforge")


class ServedBase(NamedTuple):
    """A base model that is being served, with the facts that its requests need."""

    policy: Policy
    card: api.ModelCard
    stop_token_ids: list[int]
    """The tokens that end a completion."""
    takes_seed: bool
    """Whether the engines accept a client's seed. An engine on a CPU may crash if it gets one."""
    max_model_len: int | None = None
    """The maximum tokens of prompt plus completion. If None, the engines are asked for it."""
    greedy: bool = False
    """Whether requests that give no temperature are decoded greedily."""


class Ingress(OpenAiIngress):
    """Handles HTTP requests, and routes each to the engines of its model.

    Model names are looked up on every request, so the adapter of a new cycle is served without a
    restart. A model is prompted as it was in training, with its system prompt and end-of-turn
    tokens.
    """

    def __init__(
        self,
        llm_deployments: dict[str, DeploymentHandle],
        *,
        bases: Mapping[str, ServedBase],
        sources: Sequence[str],
        judge: DeploymentHandle | None = None,
        settings: ServeSettings | None = None,
    ) -> None:
        """`sources` are the models and run folders to serve. `judge` is the deployment that runs a
        request's tests, or None if this server runs none."""
        stay_on_loopback()  # On a local-only Ray node, this replica must not open a public port.
        # Let the client decide how long to wait. Otherwise Ray would abort a slow completion, and
        # the client would retry it.
        ray_ingress.DEFAULT_LLM_ROUTER_HTTP_TIMEOUT = None
        super().__init__(llm_deployments, {name: base.card for name, base in bases.items()})
        self._started_at = int(time.time())
        self._lengths = {name: base.max_model_len for name, base in bases.items()}
        self._bases = bases
        self._verified = VerifiedAnswers(judge, settings or ServeSettings())
        self._catalogue = Catalogue(sources, {name: base.policy for name, base in bases.items()})

    async def models(self) -> Cards:
        """Handles GET /v1/models, which lists all models."""
        models = await asyncio.to_thread(self._catalogue.models)
        return Cards(data=await asyncio.gather(*map(self._card, models.values())))

    async def model_data(self, model: str) -> Card:
        """Handles GET /v1/models/NAME, which describes one model."""
        return await self._card(await self._find(model))

    async def chat(self, body: ChatCompletionRequest, request: Request) -> Response:
        """Handles POST /v1/chat/completions. If the request has tests in its extra field `verify`,
        completions are sampled until one passes them or a limit is reached."""
        served = await self._find(body.model)
        system = served.policy.system
        has_system = any(turn["role"] in ("system", "developer") for turn in body.messages)
        if system is not None and not has_system:
            body.messages.insert(0, {"role": "system", "content": system})
        body = self._adapt_request(served, body)
        extra_fields = body.model_extra or {}
        tests = extra_fields.pop(FIELD, None)
        if tests is None:
            return await super().chat(body, request)

        async def sample(body: ChatCompletionRequest) -> dict[str, Any]:
            answers = self._get_response(body=body, call_method="chat", raw_request=request)
            response: dict[str, Any] = (await anext(answers)).model_dump()
            return response

        prompt = last_text((await request.json())["messages"])
        return JSONResponse(await self._verified.answer(body, tests, prompt, sample))

    async def completions(self, body: CompletionBody, request: Request) -> Response:
        """Handles POST /v1/completions."""
        return await super().completions(
            self._adapt_request(await self._find(body.model), body), request
        )

    async def policy_check(self, name: str) -> PolicyCheck | None:
        """Loads the model `name` on an engine, and checks the weights by comparing their
        log-probabilities on a fixed text with those that the trainer stored. It is not a route."""
        served = await self._find(name)
        engine = self._get_configured_serve_handle(served.id).options(stream=False)
        result: PolicyCheck | None = await engine.policy_check.remote()
        return result

    async def _find(self, name: str | None) -> Served:
        """Returns the model `name`, or the first model if it is None. Raises RefusedError."""
        try:
            return await asyncio.to_thread(self._catalogue.find, name or None)
        except InputError as error:
            # The model may exist but be unusable. The reason for that goes to the log.
            if why := self._catalogue.faults.get(name or ""):
                _logger.warning("%s: %s", name, why)
            raise RefusedError(str(error)) from None
        except (HaloforgeError, OSError) as error:
            _logger.warning("%s", error)
            raise RefusedError(
                "the list of models cannot be read now; try again later", 503
            ) from None

    def _adapt_request(self, served: Served, body: _Body) -> _Body:
        """Adjusts the request in place for the engines of `served`, and returns it."""
        if getattr(body, "bad_words", None):
            # In vLLM 0.29 this field can corrupt the logits of other requests (CVE-2026-93989).
            reason = "bad_words is not supported; use logit_bias or stop instead"
            raise RefusedError(reason, 400, "bad_words")
        base: ServedBase = self._bases[served.base]
        body.model = served.id
        if not body.ignore_eos:
            body.stop_token_ids = sorted({*(body.stop_token_ids or ()), *base.stop_token_ids})
        if not base.takes_seed:
            body.seed = None
        greedy = body.temperature == 0 or (body.temperature is None and base.greedy)
        if greedy and (body.n or 1) > 1:
            # vLLM rejects n > 1 with greedy decoding. Sampling with top_k=1 is equivalent.
            body.temperature = 1.0
            body.top_k = 1
        return body

    async def _get_response(self, *, body: Any, **options: Any) -> AsyncGenerator[Any, None]:
        """Yields Ray's response, or raises a RefusedError that names the request's invalid field.

        In OpenAI's API, `max_tokens` is only an upper bound. vLLM rejects a value that exceeds the
        context, so such a request is sent again without it.
        """
        is_chat = isinstance(body, ChatCompletionRequest)
        completion_limit = body.max_completion_tokens if is_chat else None
        limit = completion_limit or body.max_tokens or 0
        responses = super()._get_response(body=body, **options)
        first = await anext(responses)
        error = _error_in(first)
        if error and error.param in (*_PROMPT_FIELDS, *_MAX_TOKENS_FIELDS) and limit > 0:
            for name in _MAX_TOKENS_FIELDS:
                setattr(body, name, None)
            responses = super()._get_response(body=body, **options)
            first = await anext(responses)
            error = _error_in(first)
        if error:
            prompt_field = "messages" if is_chat else "prompt"
            field = prompt_field if error.param in _PROMPT_FIELDS else error.param
            raise RefusedError(error.message, error.code, field)
        yield first
        async for piece in responses:
            yield piece

    async def _card(self, served: Served) -> Card:
        """Returns a model's description. If its context length is unknown, an engine is asked."""
        if self._lengths[served.base] is None:
            engine = self._default_serve_handles[served.base]
            with suppress(TimeoutError, RayError):  # The engine may not have started yet.
                length = await asyncio.wait_for(engine.max_model_len.remote(), _LENGTH_TIMEOUT_S)
                self._lengths[served.base] = length
        card = self._bases[served.base].card
        length = self._lengths[served.base]
        origin = self._bases[served.base].policy.base
        about = {"model": served.id, "base": served.base, "digest": served.policy.digest}
        return Card(
            id=served.name,
            object=card.object,
            created=self._started_at,
            # A `public_id` without a slash is the name of a local folder, and not a Hub id.
            root=origin.public_id if "/" in origin.public_id else str(origin.path),
            owned_by="haloforge",
            permission=card.permission,
            max_model_len=length,
            metadata={**card.metadata, "max_request_context_length": length, **about},
        )


def _error_in(answer: Any) -> api.ErrorInfo | None:
    first = answer[0] if isinstance(answer, list) else answer  # Streamed responses come in lists.
    return first.error if isinstance(first, api.ErrorResponse) else None


def error_response(error: RefusedError) -> Response:
    """Returns an error response in OpenAI's format, which names the request's invalid field."""
    about = {"message": error.reason, "type": "invalid_request_error", "param": error.field}
    return JSONResponse({"error": {**about, "code": error.status}}, error.status)


def _handle_exception(request: Request, error: Exception) -> Response:
    """Converts an exception of FastAPI, vLLM or a replica into an OpenAI-style error response."""
    headers = None
    if isinstance(error, HTTPException):
        reason = f"{request.method} {request.url.path}: {error.detail}"
        refused = RefusedError(reason, error.status_code)
        headers = error.headers
    elif isinstance(error, RequestValidationError):
        # A field with a union type has one error per type. Only the first is reported.
        first = error.errors()[0]
        field_path = [str(part) for part in first["loc"][1:]]
        refused = RefusedError(f"{'.'.join(field_path)}: {first['msg']}", 400, *field_path[:1])
        if not field_path or first["type"] == "json_invalid":
            reason = "the body has to be a JSON object (Content-Type: application/json)"
            refused = RefusedError(reason, 400)
    elif isinstance(error, VLLMClientError):
        # vLLM rejects some combinations of fields.
        vllm_error = create_error_response(error).error
        refused = RefusedError(vllm_error.message, vllm_error.code, vllm_error.param)
    else:
        # Ray wraps a replica's exception, and keeps the original in `cause`.
        refused = cast(RefusedError, getattr(error, "cause", error))
    response = error_response(refused)
    response.headers.update(headers or {})
    return response


class _Gate:
    """Middleware that refuses requests before they are read."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        error = None if scope["type"] == "lifespan" else self._refusal(HTTPConnection(scope))
        if error:
            await error_response(error)(scope, receive, send)
        else:
            await self._app(scope, receive, send)

    def _refusal(self, request: HTTPConnection) -> RefusedError | None:
        """Returns the error with which to refuse the request, or None to let it through."""
        raise NotImplementedError


class KeyCheck(_Gate):
    """Refuses every request without the API key."""

    def __init__(self, app: ASGIApp, key_digest: str) -> None:
        super().__init__(app)
        self._key_digest = key_digest

    def _refusal(self, request: HTTPConnection) -> RefusedError | None:
        scheme, _, key = request.headers.get("authorization", "").partition(" ")
        sent_digest = digest_of(key) if scheme.lower() == "bearer" else ""
        if hmac.compare_digest(sent_digest, self._key_digest):
            return None
        return RefusedError("the API key (Authorization: Bearer ...) is missing or wrong", 401)


class HostCheck(_Gate):
    """Refuses requests whose Host header is neither a local address nor one of `names`.

    This blocks DNS rebinding, in which a web page makes a browser reach this server under the
    page's host name. If `names` includes a wildcard address (`EVERYWHERE`), any IP address is
    allowed.
    """

    def __init__(self, app: ASGIApp, names: Sequence[str]) -> None:
        super().__init__(app)
        self._names = {name.lower() for name in names}

    def _refusal(self, request: HTTPConnection) -> RefusedError | None:
        name = host_name(request.headers.get("host", ""))
        everywhere = not self._names.isdisjoint(EVERYWHERE)
        if name in self._names or is_local(name) or (everywhere and is_address(name)):
            return None
        return RefusedError(
            f"without an API key this server does not answer to the host name '{name}'; "
            "add the name to serve.allow_hosts",
            403,
        )


class AnyBodyIsJson:
    """Middleware that treats request bodies as JSON, because `curl -d` labels its data as a form.

    Requests from web pages, which have an Origin header, are left unchanged. Otherwise a page could
    bypass the browser's CORS check.
    """

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http" and "origin" not in (headers := MutableHeaders(scope=scope)):
            headers["content-type"] = "application/json"
        await self._app(scope, receive, send)


def with_routes(app: FastAPI) -> type[OpenAiIngress]:
    """Adds the ingress's routes to `app`, and returns the ingress class."""
    return make_fastapi_ingress(Ingress, endpoint_map=_ROUTES, app=app)


def http_app(
    key_digest: str | None, allow_origins: Sequence[str], names: Sequence[str] = ()
) -> FastAPI:
    """Returns Ray's FastAPI app, without its API documentation pages and its open CORS policy.

    If `key_digest` is given, every request needs the API key. Otherwise a request's Host header
    must be a local address or one of `names`.
    """
    app = ray_ingress.init()
    app.router.routes.clear()
    app.user_middleware = [each for each in app.user_middleware if each.cls is not CORSMiddleware]
    for kind in (RefusedError, HTTPException, RequestValidationError, VLLMClientError):
        app.add_exception_handler(kind, _handle_exception)
    app.add_middleware(AnyBodyIsJson)
    if key_digest is not None:
        app.add_middleware(KeyCheck, key_digest=key_digest)
    else:
        app.add_middleware(HostCheck, names=names)
    if allow_origins:
        # CORS runs before the key check, because browsers send preflight requests without a key.
        app.add_middleware(
            CORSMiddleware, allow_origins=allow_origins, allow_methods=["*"], allow_headers=["*"]
        )
    return app


def digest_of(key: str) -> str:
    """Returns the SHA-256 digest of an API key. Ray stores the app's arguments, so they must not
    contain the key itself."""
    return hashlib.sha256(key.strip().encode()).hexdigest()
