"""haloforge trains code models with compilers and tests as the reward.

A training cycle samples completions from the model, judges them in a sandbox, selects or weights
them by their reward, and trains on them. To follow this in the source, start at `cli/raft.py`, the
command, and go on to `raft/cycle.py`, the loop. The main packages, from the top down, are:

- `cli` and `api`: the `halo-forge` command, and Python functions such as `haloforge.verify`.
- `stages`, `raft`, `benchmark` and `data`: whole jobs, such as SFT, RAFT and evaluation.
- `runtime`: runs sampling, judging and training on Ray, with the settings from `config`.
- `rollout`, `verify` and `train`: the vLLM engines, the judges, and the DeepSpeed trainers.
- `tasks`, `model` and `sandbox`: problems and prompts, models and adapters, and safe execution.
- `store` and `schema`: the files of a run, and the records that all packages exchange.

Imports only go from higher layers to lower ones. docs/development.md lists all the layers.
"""

import sys
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from haloforge.api import (
        benchmark,
        compare,
        export,
        pipeline,
        prepare,
        raft,
        score,
        serve,
        session,
        sft,
        split,
        validate,
        verify,
    )

__all__ = [
    "benchmark",
    "compare",
    "export",
    "pipeline",
    "prepare",
    "raft",
    "score",
    "serve",
    "session",
    "sft",
    "split",
    "validate",
    "verify",
]
__version__ = "0.6.0"


def __getattr__(name: str) -> Any:
    """Imports a function of the Python API on first use, which keeps `import haloforge` fast."""
    if name not in __all__:
        raise AttributeError(f"module 'haloforge' has no attribute {name!r}")
    try:
        return getattr(import_module("haloforge.api"), name)
    except ModuleNotFoundError as error:
        raise ModuleNotFoundError(
            f"{error}; run `halo-forge setup` to install all dependencies, or `pip install "
            "'haloforge[verify]'` to install only those for verifying code",
            name=error.name,
        ) from None


class _CallablePackage(ModuleType):
    """A subpackage that can also be called as the API function of the same name.

    For example, `haloforge.verify` is both a package and a function. Importing the package replaces
    the attribute, so calling the package must forward to the function.
    """

    def __call__(self, *arguments: Any, **named: Any) -> Any:
        return __getattr__(self.__name__.rpartition(".")[2])(*arguments, **named)


class _Package(ModuleType):
    """The class of this module. It makes subpackages callable if `__all__` has their name."""

    def __setattr__(self, name: str, value: Any) -> None:
        if name in __all__ and type(value) is ModuleType:
            value.__class__ = _CallablePackage
        super().__setattr__(name, value)


sys.modules[__name__].__class__ = _Package
