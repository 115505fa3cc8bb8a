"""Sets the sandbox up for judging: with the compilers, and the runner of function tests."""

import threading
from importlib import import_module
from typing import Self

from haloforge.sandbox.base import BaseSandbox
from haloforge.schema import PERMISSIONS, Permission
from haloforge.verify import toolchains
from haloforge.verify.settings import VerifySettings

PROJECTS_AT_ONCE = 2
"""A project's tests are slow because they compute. More of them would only share the same core,
and each may need gigabytes."""
PROJECT_SLOTS = threading.Semaphore(PROJECTS_AT_ONCE)
"""A verifier's process shares them between verdicts and the commands of episodes."""
_NAMES = (
    "operations known encoding borrowed candidate handles references reading patches client "
    "collection tester unittest_tests forms"
)
FUNCTION = [import_module(f"haloforge.verify.function.{name}") for name in _NAMES.split()]
"""The modules that run in the sandboxes of function tests, each after those that it imports."""


class Sandbox(BaseSandbox):
    """The sandboxes of a verifier."""

    preloaded = FUNCTION

    @classmethod
    def probe(cls, settings: VerifySettings) -> Self:
        """The strongest tier, with the tools that the settings name. Raises as `strongest`."""
        return cls.strongest(settings.places(), settings.unsafe_no_sandbox)

    def programs(self) -> tuple[str, ...]:
        return toolchains.programs()

    @property
    def permissions(self) -> tuple[Permission, ...]:
        """What this tier can give to a project's tests without opening the host to them."""
        is_landlock = self.guards.landlock and not self.guards.namespaces
        return ("processes", "writable_tree") if is_landlock else PERMISSIONS
