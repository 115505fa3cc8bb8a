"""Repeats the tests' patches, such as `patch("time.sleep")`, in the solution's process.

The tests and the solution run in separate sandboxes, so a patch would otherwise not reach the
solution. Before each request, the modules that the tests may patch are checked for changed values.

This module runs in the tests' sandbox.
"""

from __future__ import annotations

import ast
import os
import re
import sys
import warnings
from contextlib import suppress
from importlib import import_module
from types import ModuleType
from typing import Any

from haloforge.verify.function.handles import Client

# Matches a sign that the tests patch something, such as `patch`, `setenv` or `module.name = value`.
PATCHES = re.compile(r"patch|setattr|environ|setenv|redirect_stderr|^\s*[\w.]+\.\w+\s*=[^=]", re.M)
# For each package that has a random generator, the module with its `seed` function.
SEEDED = {"random": "random", "numpy": "numpy.random"}
# Changes to these names in `sys` are not sent as patches. Python sets the `last_*` names itself,
# and the solution's output is already forwarded to the tests' `stdout`.
IGNORED = {"stdout", "last_type", "last_value", "last_traceback", "last_exc"}


class Patches:
    """Tracks the module attributes and environment variables that the tests have replaced since
    this object was created."""

    def __init__(self, client: Client) -> None:
        self.client = client
        # The original values of the names in each watched module.
        self.before: dict[str, dict[str, Any]] = {}
        # The patches that the solution currently has, by module and name.
        self.sent: dict[tuple[str, str], Any] = {}
        source = client.reading.source
        if PATCHES.search(source) or ".seed(" in source:
            named = modules_in(client.reading.tree)
            for module in SEEDED.keys() & named:
                self.share_seed(SEEDED[module])
            modules = {"builtins", "sys", "os.environ", *named}
            self.before = {module: names_of(module) for module in modules}
        if "warn" in source:  # The tests may check for warnings, so the solution forwards its own.
            client.ask("warnings", client.solution, warnings.warn)

    def send(self) -> None:
        """Sends the solution the patches that were applied or undone since the last call."""
        patched = {
            (module, name): value
            for module, before in self.before.items()
            for name, value in names_of(module).items()
            if value is not before.get(name) and name not in IGNORED
        }
        for key in self.sent.keys() - patched.keys():
            self.client.ask("restore", self.client.solution, *key)
        for key, value in patched.items():
            if value is not self.sent.get(key):
                with suppress(Exception):  # Some values cannot be sent.
                    self.client.ask("replace", self.client.solution, *key, value)
        self.sent = patched

    def share_seed(self, name: str) -> None:
        """Wraps a module's `seed` function, so that calling it in the tests also seeds the
        solution's random generator."""
        module: Any = import_module(name)
        original_seed = module.seed

        def seed(*args: Any) -> None:
            original_seed(*args)
            self.client.ask("seed", self.client.solution, name, *args)

        module.seed = seed


def names_of(module: str) -> dict[str, Any]:
    """Returns a copy of a module's namespace, or of the environment variables for "os.environ". The
    variables are interned, because changes are detected by identity."""
    if module == "os.environ":
        return {name: sys.intern(value) for name, value in os.environ.items()}
    return dict(vars(import_module(module)))


def modules_in(tree: ast.Module) -> set[str]:
    """Returns the modules that the tests import, or name in a string such as `"time.sleep"`."""
    names = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            names.add(node.module or "")
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            names.add(node.value.rpartition(".")[0])
    return set(filter(module_named, names))


def module_named(name: str) -> ModuleType | None:
    """Imports and returns the module with this name, or returns None if that fails."""
    with suppress(Exception):
        return import_module(name) if name.replace(".", "").isidentifier() else None
    return None
