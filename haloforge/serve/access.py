"""Decides whether the server may start without an API key."""

import os

from haloforge.config.serve import ServeSettings
from haloforge.errors import InputError
from haloforge.system.host_header import is_local

API_KEY = "HALOFORGE_API_KEY"


def api_key() -> str | None:
    """Returns the API key from the environment, or None if it is not set."""
    return os.environ.get(API_KEY, "").strip() or None


def check_access(settings: ServeSettings, host: str | None = None) -> None:
    """Raises InputError if there is no key although the settings require one, or although other
    machines could reach the server. `host` is the address to listen on, if not `serve.host`."""
    if api_key():
        return
    if settings.require_key:
        raise InputError(f"serve.require_key is set, but {API_KEY} is empty; set it to an API key")
    host = host or settings.host
    if not (is_local(host) or settings.allow_anonymous):
        raise InputError(
            f"anyone who reaches {host} could use the server, because {API_KEY} is empty; set it "
            "where this command runs (for a job, on the cluster's nodes), or set "
            "serve.allow_anonymous=true"
        )
