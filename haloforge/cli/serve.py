"""The `halo-forge serve` command, which serves models with an OpenAI-compatible API."""

import os
from typing import Any

import click

from haloforge.cli.options import setting, settings_of, settings_options
from haloforge.cli.starting import say_starting


@click.command("serve")
@click.option(
    "--model",
    "serve__models",
    multiple=True,
    metavar="[NAME=]MODEL",
    help="The model to serve: an adapter, a base model, or the folder of a RAFT run, whose new "
    "adapters are served as they appear. NAME is its name in the API. May be repeated.",
)
@setting("serve.host", "The address to listen on.  [default: 127.0.0.1]")
@setting("serve.port", "The port to listen on.  [default: 8000]", int)
@setting(
    "serve.require_key",
    "Refuse to start unless HALOFORGE_API_KEY is set.",
    is_flag=True,
    default=None,
)
@setting(
    "serve.allow_anonymous",
    "Start without HALOFORGE_API_KEY even if other machines can reach --host.",
    is_flag=True,
    default=None,
)
@click.option(
    "--detach",
    is_flag=True,
    help="Keep serving on the cluster after this command exits. Needs --address.",
)
@settings_options
def serve_command(detach: bool, serve__models: tuple[str, ...], **options: Any) -> None:
    """Serves models with an OpenAI-compatible API, until you press Ctrl-C.

    It runs on Ray Serve. If HALOFORGE_API_KEY is set, every request needs that key.

    \b
    Example:
        halo-forge serve --model models/raft --port 8000
    """
    # An option named `section__key` sets the setting `section.key`. Each `setting` above adds such
    # an option, and `settings_options` adds the shared ones, such as --config and --set.
    # The server applies several LoRA adapters at run time, so `rollout.policy_swap` must not merge
    # any of them into the base model.
    options |= {"serve__models": list(serve__models) or None, "rollout__policy_swap": "lora"}
    settings = settings_of(**options)
    from haloforge.stages.preflight import check_serve

    check_serve(settings)
    say_starting(settings)
    from haloforge.runtime.session import Session

    # A session starts Ray, or connects to a cluster.
    with Session(settings) as session:
        # Ray has already started, so this quiets vLLM only here and not in Ray's workers.
        os.environ.setdefault("VLLM_LOGGING_LEVEL", "ERROR")
        from haloforge.serve.run import run_app

        run_app(session, detach)
