"""Configures the sandbox for judging, with the compilers and the runner for function tests."""

import threading
from functools import cached_property
from importlib import import_module
from typing import Self

from haloforge.languages.language import Shortcut
from haloforge.sandbox.base import BaseSandbox
from haloforge.schema import PERMISSIONS, Permission
from haloforge.verify import toolchains
from haloforge.verify.compile_server import CompileServer
from haloforge.verify.settings import VerifySettings

PROJECTS_AT_ONCE = 2
"""The maximum number of project test runs at once in a verifier. Such tests are CPU-bound, so more
runs would only share the same core, and each run may need gigabytes of memory."""
PROJECT_SLOTS = threading.Semaphore(PROJECTS_AT_ONCE)
"""Limits the concurrent project runs in a verifier's process. Judging and the commands of episodes
share these slots."""
_FUNCTION_MODULE_NAMES = (
    "operations known encoding borrowed candidate handles references reading patches client "
    "collection tester unittest_tests forms"
)
FUNCTION_MODULES = [
    import_module(f"haloforge.verify.function.{name}") for name in _FUNCTION_MODULE_NAMES.split()
]
"""The modules that run inside the sandboxes when Python tests call the model's functions. Each
module is listed after the modules that it imports."""


class Sandbox(BaseSandbox):
    """Starts the sandboxes of a verifier. Its tier is the kind of isolation that they get, such as
    namespaces or only Landlock."""

    # These modules are imported once, so that each sandbox starts quickly.
    preloaded = FUNCTION_MODULES

    @classmethod
    def probe(cls, settings: VerifySettings) -> Self:
        """Returns the strongest sandbox tier that works on this machine, with the tools that the
        settings name. Raises the same errors as `BaseSandbox.strongest`."""
        return cls.strongest(settings.places(), settings.unsafe_no_sandbox)

    @cached_property
    def compile_servers(self) -> dict[Shortcut, CompileServer]:
        """The compilers that stay running. Use them only while holding the lock `compiling`."""
        return {}

    def close(self) -> None:
        super().close()
        for server in [*self.compile_servers.values()]:
            server.close()

    def programs(self) -> tuple[str, ...]:
        """Returns the compilers, interpreters and build tools that sandboxes may run."""
        return (*toolchains.programs(), "cmake")

    @property
    def permissions(self) -> tuple[Permission, ...]:
        """The permissions that this sandbox tier can give to a project's tests without exposing the
        host. Landlock alone can only let them start processes and write to the project's files."""
        is_landlock = self.guards.landlock and not self.guards.namespaces
        return ("processes", "writable_tree") if is_landlock else PERMISSIONS
