"""`halo-forge serve`."""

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
    help="An adapter, a base, or a RAFT run's folder, whose adapters are served as they come; may "
    "be repeated.",
)
@setting("serve.host", "Where to listen.  [default: 127.0.0.1]")
@setting("serve.port", "[default: 8000]", int)
@setting(
    "serve.require_key",
    "Do not start without an API key in HALOFORGE_API_KEY.",
    is_flag=True,
    default=None,
)
@click.option("--detach", is_flag=True, help="With --address: serves on when the command ends.")
@settings_options
def serve_command(detach: bool, serve__models: tuple[str, ...], **options: Any) -> None:
    """Serves models by an OpenAI-compatible API, by Ray Serve, until Ctrl-C.

    Where HALOFORGE_API_KEY is set, requests need that key.
    """
    # LoRA adapters are applied at run time, several at once: none is merged into its base.
    options |= {"serve__models": list(serve__models) or None, "rollout__policy_swap": "lora"}
    settings = settings_of(**options)
    from haloforge.stages.preflight import check_serve

    check_serve(settings)
    say_starting(settings)
    from haloforge.runtime.session import Session

    with Session(settings) as session:
        os.environ.setdefault("VLLM_LOGGING_LEVEL", "ERROR")  # Ray's workers run already
        from haloforge.serve.run import run_app

        run_app(session, detach)
