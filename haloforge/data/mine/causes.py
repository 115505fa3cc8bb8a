"""Explains why a project's tests do not run, and what the user can do about it."""

import math
import re
from typing import NamedTuple

PREPARE = "run `halo-forge env prepare NAME PROJECT` and add --environment NAME"
_PREPARE_CMAKE = PREPARE.replace("PROJECT", "PROJECT/CMakeLists.txt")
_NEWER_TOOL = "install a newer one, and add `--set verify.path=FOLDER` with its bin folder"
_REMEDY_FOR_LIBRARY = {
    "python": "run `halo-forge env prepare NAME PROJECT --with {}` and add --environment NAME",
    "cpp": "install the development package that has {}, or turn off what needs it, as in "
    "--test-command 'ctest -DOPTION=OFF'",
    "javascript": "add {} to the devDependencies in package.json if it is not there; then "
    + PREPARE,
}


class Cause(NamedTuple):
    """Why tests do not run. The remedy is empty if none is known."""

    text: str
    remedy: str = ""

    def __str__(self) -> str:
        return "; ".join(filter(None, self))


# Maps a pattern in the output of a build tool or a test runner to its cause. `{}` in a cause stands
# for the text that the pattern captures.
_KNOWN_CAUSES = {
    r"(?:Build|CMake) step for (\S+) failed": Cause(
        "FetchContent cannot download {} in the sandbox", _PREPARE_CMAKE
    ),
    r'Error at \S*(?i:cpm)\S* \(file\)|for file: \S*/CPM|Unknown CMake command "CPM': Cause(
        "the package manager CPM cannot be downloaded in the sandbox", _PREPARE_CMAKE
    ),
    r"FETCHCONTENT_SOURCE_DIR_(\S+) -->": Cause(
        "the sandbox cannot see the folder that was given for {}",
        f"move it into the project, or {_PREPARE_CMAKE} instead",
    ),
    r"CMake Error.*\n\s*(?:Could NOT find|.*package configuration file provided by) \"?([\w-]+)"
    r"|CMake Error.*\n\s*By not providing \"Find([\w-]+)": Cause(
        "CMake does not find the package {}", "install its development package on this machine"
    ),
    r"does not contain a CMakeLists\.txt|add_subdirectory given source": Cause(
        "a folder that CMake needs is empty or missing",
        "run `git submodule update --init --recursive`, or add `--keep FOLDER` if Git ignores it",
    ),
    r"No tests were found!!!": Cause(
        "CMake defines no tests, and a Makefile's tests are not supported",
        "if an option turns them on, use --test-command 'ctest -DOPTION=ON'; otherwise add them "
        "to CMakeLists.txt with `add_executable` and `add_test`",
    ),
    r"CMake (\S+) or higher is required": Cause("it needs CMake {}", _NEWER_TOOL),
    r"requires go >=|module requires Go|invalid go version|unknown directive: toolchain": Cause(
        "it needs a newer Go", _NEWER_TOOL
    ),
    r"module lookup disabled by GOPROXY=off": Cause("a Go module is missing", PREPARE),
    r"requires rustc|lock file version|`edition2024`|the `edition` key|unstable library": Cause(
        "it needs a newer Rust", _NEWER_TOOL
    ),
    r"Failed to resolve entry for package|Cannot find module '[^'\n]*\b(?:dist|build)\b": Cause(
        "the tests import the output of a build, which mining does not run",
        "choose tests that import the sources with --test-command",
    ),
}


def cause_in(output: str, missing_library: str, language: str) -> Cause | None:
    """Returns the cause of a failed run with this `output`, or None if it is not a known one.
    `missing_library` is a library that the tests import but did not find, if there is one."""
    for pattern, (text, remedy) in _KNOWN_CAUSES.items():
        if match := re.search(pattern, output):
            return Cause(text.format(match[match.lastindex or 0]), remedy)
    if not missing_library:
        return None
    language = {"c": "cpp", "typescript": "javascript"}.get(language, language)
    remedy = _REMEDY_FOR_LIBRARY.get(language, PREPARE).format(missing_library)
    return Cause(f"the library {missing_library} is missing", remedy)


def too_slow(limit_s: float) -> Cause:
    """Returns the cause for a run that exceeded its time limit."""
    raised_s = 60 * math.ceil(2 * limit_s / 60)
    return Cause(
        f"a run took more than {limit_s:.0f} s",
        f"to allow more time, add `--set verify.run_wall_s={raised_s}`",
    )
