"""Runs a Python program in the spawner's own interpreter, which has started already.

Part of the spawner, which runs without this package: only the standard library is available.
"""

from __future__ import annotations

import _thread
import builtins
import gc
import os
import sys
import types
from importlib.machinery import BuiltinImporter, SourceFileLoader
from typing import Any

KEPT = {"__builtins__", "codes", "note"}  # the names of ours that must stay in `__main__`
OWN: dict[str, types.ModuleType] = {}
"""The spawner's modules, which programs cannot import."""
Program = tuple[Any, dict[str, Any]]
"""A program's code and globals."""


def hide() -> None:
    """Remove the spawner's modules and names from where programs look for theirs."""
    for name in [each for each in sys.modules if each.startswith("haloforge.")]:
        OWN[name] = sys.modules.pop(name)
    names = vars(sys.modules["__main__"])
    for name in set(names) - KEPT:
        del names[name]


def python(argv: list[str], arguments: list[str]) -> Program:
    """The program that `argv` runs; `arguments` are those after the interpreter's options.

    The interpreter is put in the state of a newly started `python -I -B -X utf8`. `-m` calls `main`
    of one of the spawner's modules.
    """
    module = types.ModuleType("__main__")
    source: Any
    loader: Any
    if arguments[0] == "-c":
        name, source, loader = "<string>", arguments[1], BuiltinImporter
        arguments = ["-c", *arguments[2:]]
    elif arguments[0] == "-m":
        module = OWN[arguments[1]]
        name, source, loader = module.__name__, "main()", None
        arguments = arguments[1:]
    else:
        name = module.__file__ = os.path.join(os.getcwd(), arguments[0])
        with open(name, "rb") as file:
            source = file.read()
        loader = SourceFileLoader("__main__", name)
        vars(module)["__cached__"] = None
    vars(module).update(__builtins__=builtins, __loader__=loader, __annotations__={})
    sys.modules["random"].seed()
    sys.argv, sys.orig_argv = arguments, argv
    for fd, stream in enumerate(("stdin", "stdout", "stderr")):
        mode, errors = "w" if fd else "r", "backslashreplace" if fd == 2 else "surrogateescape"
        text: Any = os.fdopen(fd, mode, -1, "utf-8", errors, "\n", closefd=False)
        text.reconfigure(line_buffering=stream == "stderr")
        text.mode, text.buffer.raw.name = mode, f"<{stream}>"
        setattr(sys, stream, text)
        setattr(sys, f"__{stream}__", text)
    sys.modules["__main__"] = module
    return compile(source, name, "exec", dont_inherit=True), vars(module)


def note(codes: list[int], error: BaseException | None) -> None:
    """Record a program's exit status in `codes`, except in unusual cases, and hide the spawner's
    frame from hooks for uncaught errors."""
    if error is None:
        codes.append(0)
    elif isinstance(error, SystemExit):
        if error.code is None or (type(error.code) is int and 0 <= error.code < 256):
            codes.append(error.code or 0)
    elif not isinstance(error, KeyboardInterrupt):
        codes.append(1)
    hook = sys.excepthook

    def show(kind: Any, error: Any, trace: Any) -> None:
        while trace and trace.tb_frame.f_code.co_filename == "<stdin>":
            trace = trace.tb_next
        hook(kind, error.with_traceback(trace), trace)

    sys.excepthook = show


def finish(codes: list[int]) -> None:
    """End a Python program quickly, after its threads and exit handlers.

    The interpreter would then free all objects and so copy their memory pages. Only what a program
    can observe is done here: its objects are finalized and its streams flushed.
    """
    if not codes or _thread._count():  # an unusual end, or daemon threads that still run
        return
    try:
        sys.stdout.flush()
        sys.stderr.flush()
        errors = "last_exc", "last_type", "last_value", "last_traceback"
        vars(sys).update(dict.fromkeys(errors))  # they refer to the program's objects
        del sys.modules["__main__"]
        gc.collect()
        sys.stdout.flush()
        sys.stderr.flush()
    except BaseException:
        return  # the interpreter will raise it again, and report it
    os._exit(codes[0])
