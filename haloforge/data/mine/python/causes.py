"""Diagnoses why a project's tests fail in the sandbox, and tells the user what to do about it.

The advice quotes the command-line options that would fix each cause.
"""

import functools
import re
import shlex
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from haloforge.data.mine.findings import Trace
from haloforge.data.mine.python.configuration import required_python
from haloforge.data.mine.python.testing import file_of
from haloforge.sandbox.base import INSTALL

# Captures the name of a module that could not be imported.
_MISSING_MODULE = re.compile(r"No module named '([\w.]+)'|could not import '([\w.]+)'")
# These are kinds of cause for a failed test. "Not built" means that the project's own modules or
# metadata are missing, because it has not been built or installed.
_MISSING_LIBRARY = "missing library"
_NOT_BUILT = "not built"
_FILE_LEFT_OUT = "file left out"
_UNEXPLAINED = "failing"
_MAX_SHOWN_LIBRARIES = 5
# If more files than this were left out, the advice names their folders instead of each file.
_MAX_SHOWN_FILES = 3
# Maps a kind of cause to the failure messages that reveal it. The first match counts.
_MESSAGE_PATTERNS = {
    "Python version": r"\bSyntaxError\b|cannot import name '\w+' from '(?:typing|enum|itertools)'",
    "pytest version": r"PluginValidationError|PytestRemovedIn|'minversion'|from '_?pytest\b",
    "missing pytest plugin": r"fixture '.*' not found|unrecognized arguments|Unknown config option"
    r"|async def functions are not|not found in `markers`|Missing required plugins",
    _NOT_BUILT: r"PackageNotFoundError|DistributionNotFound|cannot import name '_",
    "Django settings": r"settings are not configured|AppRegistryNotReady",
    "Django's static files": r"Missing staticfiles manifest",
    "environment variable": r"KeyError: '[A-Z][A-Z\d_]{3,}'|(?i:environment variable)",
    "network or service": r"name resolution|NameResolution|Name or service|Network is unreach"
    r"|Connection refused|Connect(?:ion)?Error|URLError|gaierror",
    "sandbox limit": r"the sandbox ended it|MemoryError|No space left|can't start new thread",
    "denied by the sandbox": r"Operation not permitted|Permission denied|Read-only file",
    "missing file or program": r"No such file or directory|file or directory not found",
}
# This maps the status of a test that is unusable, although it did not fail, to its kind of cause.
# An "unproven" test passed without the secret token that tells a real pass from a forged one.
_KIND_OF_STATUS = {"skipped": "skipped", "slow": "too slow", "unproven": "not a Python test"}
_CHOOSE_OTHER_TESTS = "choose other tests with --tests"
_IF_THEY_PASS_OUTSIDE = "if the tests pass outside the sandbox"
_REMEDIES = {
    "Django settings": "add `--variable DJANGO_SETTINGS_MODULE=MODULE`",
    "Django's static files": "run `manage.py collectstatic`, and add `--keep` with its folder",
    "environment variable": "add `--variable NAME=VALUE`",
    "network or service": (
        f"tests can reach only the servers that they start, so {_CHOOSE_OTHER_TESTS}"
    ),
    "sandbox limit": "raise verify.run_memory_mb, verify.file_mb or verify.processes with --set",
    "denied by the sandbox": (
        f"the sandbox allows no Unix sockets and no access to the host's files, so "
        f"{_CHOOSE_OTHER_TESTS}"
    ),
    "missing file or program": "put the file into the project, or install the program in /usr",
    _UNEXPLAINED: (
        f"{_IF_THEY_PASS_OUTSIDE}, give the options that you use with --pytest-args and --variable"
    ),
}


class Cause(NamedTuple):
    """One reason why some tests cannot be used."""

    kind: str
    tests: int
    """The number of affected tests."""
    advice: str
    """What the user can do about it, or an empty string if there is nothing to do."""


@dataclass(frozen=True)
class Diagnosis:
    """Explains test failures, using what is known about the project."""

    files: Mapping[str, bytes]
    """The content of each file in the sandbox's copy of the project, by path."""
    location: str = "."
    """The project's location, for use in the suggested commands."""
    environment: str | None = None
    """The name of the prepared environment in which the tests ran, if any."""
    left_out: Sequence[str] = ()
    """The paths that were left out of the project's copy, and that `--keep` could add."""

    def causes(self, unused: Sequence[Trace]) -> list[Cause]:
        """Groups the tests that did not pass by cause, and returns the most frequent cause
        first."""
        kinds = defaultdict(list)
        for each in unused:
            kinds[self._kind(each)].append(each)
        found = [
            Cause(kind, len(tests), self._advice(kind, tests)) for kind, tests in kinds.items()
        ]
        return sorted(found, key=lambda cause: -cause.tests)

    @functools.cached_property
    def _project_modules(self) -> set[str]:
        """The top-level names by which the project's own code could be imported: those of its files
        and folders that are not inside a package."""
        paths = (
            PurePosixPath(path.removesuffix(".py")) for path in self.files if path.endswith(".py")
        )
        packages = {
            path.parent for path in map(PurePosixPath, self.files) if path.stem == "__init__"
        }
        return {
            module.name
            for path in paths
            for module in (path, *path.parents)
            if module.parent not in packages
        }

    def _kind(self, test: Trace) -> str:
        """Returns the kind of cause for one test that cannot be used."""
        if missing := _missing_modules(test):
            if missing - self._project_modules:
                return _MISSING_LIBRARY
            return _FILE_LEFT_OUT if self._wanted_files(test) else _NOT_BUILT
        if test.status != "failed":
            return _KIND_OF_STATUS[test.status]
        matching_kinds = (
            name for name, pattern in _MESSAGE_PATTERNS.items() if re.search(pattern, test.message)
        )
        kind = next(matching_kinds, _UNEXPLAINED)
        may_lack_files = kind in (_UNEXPLAINED, "missing file or program")
        return _FILE_LEFT_OUT if may_lack_files and self._wanted_files(test) else kind

    def _wanted_files(self, test: Trace) -> list[str]:
        """Returns the left-out files that a test's failure message names. If there are any, the
        left-out files named in the test's source file are included too, because the test would miss
        them next."""

        def named_in(text: str) -> list[str]:
            # A file's name counts if it stands between quotation marks or slashes.
            words = {*re.findall(r"""(?<=['"/])[\w.-]+(?=['"/])""", text)}
            return [path for path in self.left_out if path.rpartition("/")[2] in words]

        # The lines of a traceback name the files that ran, not those that are missing.
        message = re.sub(r'(?m)^ *File ".*', "", test.message)
        source = self.files.get(file_of(test.test), b"").decode(errors="replace")
        if not named_in(message):
            return []
        return named_in(message + source)

    def _advice(self, kind: str, tests: Sequence[Trace]) -> str:
        """Returns a message that quotes the first of the failed `tests` and says what to do, or an
        empty string if nothing can be done."""
        if kind in _KIND_OF_STATUS.values():
            return ""
        if kind == _MISSING_LIBRARY:
            names = sorted(set[str]().union(*map(_missing_modules, tests)) - self._project_modules)
            remedy = self._prepare_advice("--with PACKAGE")
            if self.environment:
                remedy += ", or choose an extra of the project with --extra"
            shown = ", ".join(names[:_MAX_SHOWN_LIBRARIES])
            return f"the tests import {shown}, which the sandbox lacks; {remedy}"
        lines = [line.strip() for line in tests[0].message.strip().splitlines()] or [""]
        error_pattern = _MESSAGE_PATTERNS.get(kind, r"Error\b.*:")
        errors = [line for line in lines if re.search(error_pattern, line)]
        others_and_verb = f" and {len(tests) - 1} more fail" if len(tests) > 1 else " fails"
        best_line = errors[-1] if errors else lines[0]
        reason = best_line.removeprefix("E ").strip()  # pytest marks error lines with "E".
        remedy = self._remedy(kind, tests)
        return f"{tests[0].test}{others_and_verb} in the sandbox ({reason:.200}); {remedy}"

    def _remedy(self, kind: str, tests: Sequence[Trace]) -> str:
        """Returns what the user can do about this kind of cause."""
        if kind == _FILE_LEFT_OUT:
            paths = sorted({path for each in tests for path in self._wanted_files(each)})
            shown = paths if len(paths) <= _MAX_SHOWN_FILES else sorted({*map(_folder_glob, paths)})
            options = shlex.join(word for path in shown for word in ("--keep", path))
            return (
                "the tests need files that were not copied into the sandbox; if these files hold "
                f"no secret, add `{options}`"
            )
        if kind == "Python version":
            needed = (
                f"the project needs Python {required_python(self.files) or 'of another version'}"
            )
            other = "" if self.environment else ", or set verify.python"
            return f"{needed}; {self._prepare_advice('--set verify.python=PATH')}{other}"
        if kind == "pytest version":
            whose = "the environment's" if self.environment else "haloforge's"
            remedy = self._prepare_advice("--with 'pytest<N'")
            return f"{whose} pytest rejects the project; to use the project's version, {remedy}"
        if kind == _NOT_BUILT and self.environment:
            remedy = self._prepare_advice("")
            return f"{remedy} to build the project, or add `--variable PYTHONPATH=FOLDER`"
        may_need_environment = kind == _UNEXPLAINED and not self.environment
        if kind in (_NOT_BUILT, "missing pytest plugin") or may_need_environment:
            return f"{_IF_THEY_PASS_OUTSIDE}, {self._prepare_advice('--with PLUGIN')}"
        # A failed test was retried with every permission that the sandbox can grant. If loopback is
        # not among them, this machine has only a weaker sandbox, without namespaces.
        # INSTALL is the command that installs bubblewrap, which the full sandbox needs.
        if kind == "denied by the sandbox" and "loopback" not in tests[0].permissions:
            return (
                "this machine's sandbox cannot give tests a loopback network or shared memory; run "
                f"`{INSTALL}`, and allow user namespaces"
            )
        return _REMEDIES[kind]

    def _prepare_advice(self, option: str) -> str:
        """Returns advice to run `env prepare`. The command creates an environment if there is none,
        and otherwise applies `option` to the current environment."""
        project_name = re.sub(r"[^\w.-]+", "-", Path(self.location).resolve().name).strip(".-")
        name = self.environment or project_name.removesuffix(".tar.gz") or "project"
        command = f"halo-forge env prepare {name} {shlex.quote(self.location)}"
        if self.environment:
            command_with_option = f"{command} {option}".strip()
            return f"run `{command_with_option}`"
        return f"from the current folder, run `{command}`, then add `--environment {name}`"


def missing_dependency(files: Mapping[str, bytes], failed: Sequence[Trace]) -> str | None:
    """Returns a line of advice if one of the tests failed because of a missing library, or else
    None."""
    return next(
        (c.advice for c in Diagnosis(files).causes(failed) if c.kind == _MISSING_LIBRARY), None
    )


def _missing_modules(test: Trace) -> set[str]:
    """Returns the top-level modules that a test failed to import."""
    # Only one of a match's two groups is not empty.
    modules = (first or second for first, second in _MISSING_MODULE.findall(test.message))
    return {module.partition(".")[0] for module in modules}


def _folder_glob(path: str) -> str:
    """Returns a glob for all files in the folder of `path`, or `path` if it has no folder."""
    folder = path.rpartition("/")[0]
    return f"{folder}/*" if folder else path
