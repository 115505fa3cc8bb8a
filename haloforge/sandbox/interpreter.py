"""Runs a Python program in a fork of the spawner's interpreter, which saves Python's startup time.

The spawner calls `hide_spawner` when it starts. Each fork that runs a Python program then takes
these steps:

1. `prepare_program` compiles the program, and makes the interpreter look newly started.
2. The spawner's main script executes the program.
3. `record_exit` appends the program's exit status to the list `exit_codes`, which was empty.
4. `exit_quickly`, the last exit handler, exits with that status.

This module runs in the spawner, where haloforge is not installed. It may import only the standard
library and the spawner's other modules.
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

# These global names are not hidden, because the spawner's main script needs them to run a program
# and to record its exit status.
_KEPT_NAMES = {"__builtins__", "exit_codes", "record_exit"}
_HIDDEN_MODULES: dict[str, types.ModuleType] = {}
"""The spawner's modules, which programs cannot import."""
Program = tuple[Any, dict[str, Any]]
"""A Python program's compiled code and its global variables."""


def hide_spawner() -> None:
    """Removes the spawner's modules from `sys.modules` and its names from `__main__`, so that
    programs do not see them."""
    for name in [each for each in sys.modules if each.startswith("haloforge.")]:
        _HIDDEN_MODULES[name] = sys.modules.pop(name)
    names = vars(sys.modules["__main__"])
    for name in set(names) - _KEPT_NAMES:
        del names[name]


def prepare_program(argv: list[str], arguments: list[str]) -> Program:
    """Compiles and returns the program that `argv` runs. `arguments` is the part of `argv` after
    the interpreter's options.

    The interpreter is also reset to the state of a newly started `python -I -B -X utf8`. With `-m`,
    the program calls `main` in one of the spawner's modules.
    """
    module = types.ModuleType("__main__")
    source: Any
    loader: Any
    if arguments[0] == "-c":  # As in `python -c CODE`.
        file_name = "<string>"
        source = arguments[1]
        loader = BuiltinImporter
        arguments = ["-c", *arguments[2:]]
    elif arguments[0] == "-m":  # As in `python -m MODULE`.
        module = _HIDDEN_MODULES[arguments[1]]
        file_name = module.__name__
        source = "main()"
        loader = None
        arguments = arguments[1:]
    else:  # As in `python main.py`.
        file_name = os.path.join(os.getcwd(), arguments[0])
        module.__file__ = file_name
        with open(file_name, "rb") as file:
            source = file.read()
        loader = SourceFileLoader("__main__", file_name)
        vars(module)["__cached__"] = None
    vars(module).update(__builtins__=builtins, __loader__=loader, __annotations__={})
    # Without a new seed, every fork would generate the same random numbers.
    sys.modules["random"].seed()
    sys.argv = arguments
    sys.orig_argv = argv
    _reopen_standard_streams()
    sys.modules["__main__"] = module
    return compile(source, file_name, "exec", dont_inherit=True), vars(module)


def _reopen_standard_streams() -> None:
    """Replaces the spawner's `sys.stdin`, `sys.stdout` and `sys.stderr` with new objects, which are
    set up as a new interpreter would set them up."""
    for fd, name in enumerate(("stdin", "stdout", "stderr")):
        mode = "r" if name == "stdin" else "w"
        errors = "backslashreplace" if name == "stderr" else "surrogateescape"
        stream: Any = os.fdopen(
            fd, mode, encoding="utf-8", errors=errors, newline="\n", closefd=False
        )
        stream.reconfigure(line_buffering=name == "stderr")
        stream.mode = mode
        stream.buffer.raw.name = f"<{name}>"
        setattr(sys, name, stream)
        setattr(sys, f"__{name}__", stream)


def record_exit(exit_codes: list[int], error: BaseException | None) -> None:
    """Appends a program's exit status to `exit_codes`. `error` is the exception that ended it.

    Nothing is appended after an unusual exit, such as a KeyboardInterrupt or `sys.exit("text")`,
    which is left to Python's normal shutdown. This function also removes the spawner's frames from
    the tracebacks of uncaught errors.
    """
    if error is None:
        exit_codes.append(0)
    elif isinstance(error, SystemExit):
        if error.code is None or (type(error.code) is int and 0 <= error.code < 256):
            exit_codes.append(error.code or 0)
    elif not isinstance(error, KeyboardInterrupt):
        exit_codes.append(1)
    hook = sys.excepthook

    def show(kind: Any, error: Any, trace: Any) -> None:
        # The spawner's code was read from standard input, so its frames have the file "<stdin>".
        while trace and trace.tb_frame.f_code.co_filename == "<stdin>":
            trace = trace.tb_next
        hook(kind, error.with_traceback(trace), trace)

    sys.excepthook = show


def exit_quickly(exit_codes: list[int]) -> None:
    """Exits a Python program quickly, after its threads and exit handlers have finished.

    A normal shutdown would free all objects, which forces their shared memory pages to be copied.
    This function does only what a program can observe: it finalizes the program's objects and
    flushes its streams.
    """
    # Shut down normally after an unusual exit, or if daemon threads are still running.
    if not exit_codes or _thread._count():
        return
    try:
        sys.stdout.flush()
        sys.stderr.flush()
        last_error_names = "last_exc", "last_type", "last_value", "last_traceback"
        # The last exception is cleared, because it refers to the program's objects.
        vars(sys).update(dict.fromkeys(last_error_names))
        # Collecting the program's objects runs their `__del__` methods, which may print more.
        del sys.modules["__main__"]
        gc.collect()
        sys.stdout.flush()
        sys.stderr.flush()
    except BaseException:
        return  # The normal shutdown will hit the same error and report it.
    os._exit(exit_codes[0])
