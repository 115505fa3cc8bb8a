"""Compiles the modules of a large Python project once, instead of in every run of its tests."""

import marshal
import re
import threading
from dataclasses import replace
from pathlib import Path

from haloforge.errors import InfraError
from haloforge.verify.judges.judgement import describe_ending
from haloforge.verify.limits import compile_limits
from haloforge.verify.project.python_scripts import python_command
from haloforge.verify.storage.shared_files import blob_id, shared_folder, store
from haloforge.verify.storage.trees import Tree
from haloforge.verify.workplaces import Workplace

_MIN_PROJECT_BYTES = 300_000
"""Projects with less source code than this are not precompiled, because they would gain little."""
_MAX_MODULE_BYTES = 400_000
"""Larger modules are not precompiled, because they are usually generated and seldom imported."""
_COMPILE_TIMEOUT_S = 600
_OUTPUT_KB = 2**19  # The output limit is high, because the script prints all the byte code.
_MIN_PYTHON = (3, 7)
"""The first version of Python that supports hash-checked .pyc files."""
# All episodes of a problem begin at once, and only one of them should compile the project.
_COMPILE_LOCK = threading.Lock()
_RARELY_IMPORTED = re.compile(r"(?:^|/)(?:tests?|docs?|examples|benchmarks)/|^testing/")
"""Matches paths in folders of tests, documentation, examples and benchmarks."""
# The script reads a list of sources, and prints each one's .pyc file as a line of hexadecimal. The
# flags 3 make the files hash-checked (PEP 552), so Python recompiles a changed source file.
_SCRIPT = """
import importlib.util as util, marshal, sys, warnings
warnings.simplefilter("ignore")
for source in marshal.loads(sys.stdin.buffer.read()):
    try:
        code = marshal.dumps(compile(source, "module", "exec", dont_inherit=True))
        code = util.MAGIC_NUMBER + bytes([3, 0, 0, 0]) + util.source_hash(source) + code
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        code = b""  # Python ignores it, and reports the error if the module is imported
    print(code.hex())
"""


def byte_code(tree: Tree, place: Workplace) -> Tree:
    """Returns the `__pycache__` files for the Python modules of `tree`, which maps a project's
    paths to their contents. The modules are compiled in the sandbox of `place`, but never run."""
    sources = {
        path: content
        for path, content in tree.items()
        if path.endswith(".py") and isinstance(content, bytes) and not _RARELY_IMPORTED.search(path)
        if len(content) <= _MAX_MODULE_BYTES
    }
    version = place.sandbox.places.python_version()
    if sum(map(len, sources.values())) < _MIN_PROJECT_BYTES or version < _MIN_PYTHON:
        return {}
    suffix = ".cpython-{}{}.pyc".format(*version)
    # Each .pyc file is cached under the hash of its source, so that projects can share it.
    shared = shared_folder()
    cache_files = {path: shared / (blob_id(content) + suffix) for path, content in sources.items()}
    with _COMPILE_LOCK:
        missing = {file: sources[path] for path, file in cache_files.items() if not file.exists()}
        if missing:
            _compile(missing, place)
    compiled: Tree = {}
    for path, file in cache_files.items():
        folder, slash, name = path.removesuffix(".py").rpartition("/")
        compiled[f"{folder}{slash}__pycache__/{name}{suffix}"] = file.read_bytes()
    return compiled


def _compile(missing: dict[Path, bytes], place: Workplace) -> None:
    """Compiles modules in a sandbox. `missing` maps each .pyc file to write to its source code."""
    limits = compile_limits(place.settings)
    limits = replace(
        limits, wall_s=_COMPILE_TIMEOUT_S, cpu_s=_COMPILE_TIMEOUT_S, output_kb=_OUTPUT_KB
    )
    command = python_command(_SCRIPT, place.sandbox.places)
    # The sandbox gets no files. The sources go to its standard input in version 2 of the marshal
    # format, which every Python can read.
    result = place.sandbox.run(command, {}, marshal.dumps([*missing.values()], 2), limits)
    if not result.clean:
        raise InfraError(
            "could not precompile the project's Python files, because the Python interpreter in "
            f"the sandbox {describe_ending(result)}; run `halo-forge doctor` to check the sandbox"
        )
    for file, line in zip(missing, result.stdout.splitlines(), strict=True):
        store(file, bytes.fromhex(line.decode()))
