"""Finds and traces a project's tests with pytest, which also runs those of unittest."""

import inspect
import json
import re
import secrets
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Any

from haloforge.data.mine.found import Trace
from haloforge.data.mine.python import plugin
from haloforge.verify.judges.judgement import failure
from haloforge.verify.project.judge import Run
from haloforge.verify.project.runner import UNFINISHED

Running = Callable[[Sequence[str], Mapping[str, str], str], Run]
"""Runs a test command in the project, with more files and a token."""
_PLUGIN = "haloforge_trace"
_CONFIGURATIONS = ("pytest.ini", "pyproject.toml", "tox.ini", "setup.cfg")
_MISSING = re.compile(r"No module named '([\w.]+)'")
_NAMES = "python_files=test*.py *_test.py *_tests.py"


def commands(files: Mapping[str, bytes]) -> list[list[str]]:
    """Test commands to try in turn: with the project's configuration, then without.

    `addopts` usually asks for coverage, several processes or doctests, which the prompt shows.
    Rewriting the assertions of a large file takes longer than most of its tests."""
    configured = b"".join(files.get(name, b"") for name in _CONFIGURATIONS).decode(errors="replace")
    common = ["pytest", "--assert=plain"]
    common += re.findall(r"--import-mode=\w+", configured)[:1]
    tops = {path.partition("/")[0] for path in files if path.count("/") == 2}
    roots = [top for top in ("lib", "python") if top in tops and f"{top}/__init__.py" not in files]
    if roots and "pythonpath" not in configured:
        common += ["-o", f"pythonpath={' '.join(roots)}"]
    return [[*common, "-o", "addopts="], [*common, "-c", "/dev/null", "--rootdir=.", "-o", _NAMES]]


def support_files(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """The metadata that installing would add, since many packages ask it for their version."""
    if any(re.fullmatch(r"(?:src/)?[^/]*\.(?:egg|dist)-info/.*", path) for path in files):
        return {}
    sources = ("PKG-INFO", "pyproject.toml", "setup.cfg", "setup.py")
    text = b"\n".join(files.get(name, b"") for name in sources).decode(errors="replace")
    name = re.search(r"(?mi)^\s*name\s*[:=]\s*['\"]?([\w.-]+)", text)
    version = re.search(r"(?mi)^\s*version\s*[:=]\s*['\"]?(\d[\w.+]*)", text)
    if not name:
        return {}
    number = version[1] if version else "0.0.0"
    metadata = f"Metadata-Version: 2.1\nName: {name[1]}\nVersion: {number}\n"
    return {f"{re.sub('[-.]', '_', name[1])}-{number}.dist-info/METADATA": metadata.encode()}


def collect(run: Running, command: Sequence[str], where: Sequence[str]) -> list[Trace]:
    """The tests in the paths `where`, with the status `found`, and files that do not load."""
    ran = run([*command, "--collect-only", *where], {}, "")
    traces = [
        Trace(name, "found") if test.message == UNFINISHED else Trace(name, *test[1:])
        for name, test in ran.tests.items()
        if test.status == "failed"
    ]
    if traces or "no tests" in ran.output:
        return traces
    ended = failure(ran.result)
    return [Trace("pytest", "failed", ran.output.strip() or (ended[1] if ended else ""))]


def trace(
    run: Running, command: Sequence[str], tests: Sequence[str], seconds: float
) -> list[Trace]:
    """Runs each test once, for at most `seconds`. If one ends the process, the rest run in
    another."""
    traces: list[Trace] = []
    while tests:
        token, paths = secrets.token_hex(16), {test.partition("::")[0]: None for test in tests}
        request = json.dumps({"tests": tests, "seconds": seconds})
        files = {f"{_PLUGIN}.py": inspect.getsource(plugin), plugin.REQUEST: request}
        ran = run(
            [*command, "-p", _PLUGIN, "--continue-on-collection-errors", *paths], files, token
        )
        traced = {name: rest for name, *rest in _lines(ran.output)}
        unfinished = [n for n in tests if n in ran.tests and n not in traced]
        for name in (name for name in tests if name not in unfinished[1:]):
            _, status, message = ran.tests.get(name, (name, "failed", "it was not found again"))
            if status == "passed" and message != token:
                status = "skipped"  # the judge could not tell it from a forgery
            status = "slow" if plugin.TIMED_OUT in message else status
            message = message if status == "failed" else ""
            traces.append(Trace(name, status, message, *traced.get(name, ())))
        tests = unfinished[1:]
    return traces


def missing_dependency(files: Mapping[str, bytes], failed: Sequence[Trace]) -> str | None:
    """The line that says what to do if a test failed for lack of a library."""
    own = {part for path in files for part in PurePosixPath(path.removesuffix(".py")).parts}
    names = {name.partition(".")[0] for each in failed for name in _MISSING.findall(each.message)}
    if not (names := names - own):
        return None
    manifests = [p for p in sorted(files) if re.fullmatch(r"[^/]*requirements[^/]*\.txt", p)]
    if b"[project]" in files.get("pyproject.toml", b""):
        manifests.insert(0, "pyproject.toml")
    return (
        f"the tests import {', '.join(sorted(names)[:5])}, which the sandbox lacks; in the "
        f"project, run `halo-forge env prepare NAME {' '.join(manifests) or 'requirements.txt'}`"
        ", then add `--environment NAME`"
    )


def _lines(output: str) -> Iterator[list[Any]]:
    for line in output.split("\n"):
        if line.startswith(plugin.MARK):
            with suppress(ValueError):  # the process was killed while it wrote the line
                yield json.loads(line.removeprefix(plugin.MARK))
