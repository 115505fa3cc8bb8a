"""Tests a toolchain on an example program in the sandbox, so that no completion is blamed for a
broken toolchain.
"""

import re
import subprocess
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from haloforge.errors import ResourceError
from haloforge.languages import LANGUAGES
from haloforge.languages.appending import Appender
from haloforge.schema import Outcome
from haloforge.verify import toolchains
from haloforge.verify.cache import JudgementCache, content_key
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.go_library import with_standard_library
from haloforge.verify.judges import Judgement
from haloforge.verify.judges.compilation import compile_answer, run_command
from haloforge.verify.judges.judgement import describe_ending
from haloforge.verify.limits import run_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import Toolchain

# Matches the messages of a toolchain that could not start at all, such as `error while loading
# shared libraries`.
_CANNOT_START = re.compile(
    r"(?i)shared librar|shared object|cannot fork|fork: |CoreCLR|not permitted|bad interpreter"
)
# A program with appended tests prints a marker after its last test, which shows that it did not
# exit early. This is the marker for the example program.
_END_MARKER = "f00d"
_passed_checks: set[str] = set()  # The cache keys of the checks that this process has passed.
_working_shortcuts: dict[object, bool] = {}


def require_working_toolchain(
    row: Toolchain,
    sandbox: Sandbox,
    settings: VerifySettings,
    cache: JudgementCache | None = None,
    with_tests: bool = False,
) -> None:
    """Checks that the toolchain `row` can compile and run its example program in the sandbox.

    Raises ResourceError with the toolchain's message if the example fails. With `with_tests`, it
    also checks that a program can print the marker that shows that appended tests ran to their end.
    A success is cached for this node and toolchain version. The user's extra flags and linters are
    not applied, because they may rightly reject the example.
    """
    # These are the user's files that define this language, whose name is their `fence`.
    language_files = tuple(file for file in settings.languages if file.fence == row.language)
    language = LANGUAGES[row.language]
    toolchain = toolchains.configured(row, language_files, sandbox.places)
    version = toolchains.version(toolchain, sandbox.places)
    sandbox.require(toolchain.executable)  # Mono and .NET cannot run in every kind of sandbox.
    example = language_files[0].example if language_files else language.prints_42
    examples: dict[str, str] = {}  # Maps each program to the text that it must print.
    if example:
        examples[example] = "42"
    elif toolchain.is_from_yaml:  # The language file has no example, so an empty program is tried.
        examples[example] = ""
    if with_tests and isinstance(language.with_tests, Appender):
        # The example takes the place of the tests, and is appended to an empty solution.
        examples[language.with_tests("", example, _END_MARKER)] = _END_MARKER
    for code, expected in examples.items():
        commands = toolchain.compile, toolchain.run, toolchain.processes, toolchain.reserve_mb
        key = content_key(code, version, commands, sandbox.tier, repr(sandbox.places))
        if key not in _passed_checks and not (cache and cache.get(key)):
            usual = toolchains.without_shortcut(toolchain)
            fault = " ".join(_example_failure(usual, code, expected, sandbox, settings).split())
            if fault:
                remedy = "; set 'after_tests' in its language file to a statement that prints TOKEN"
                advice = remedy if expected == _END_MARKER else ""
                raise ResourceError(f"{version} does not work in the sandbox: {fault:.500}{advice}")
            if cache:
                # The cache stores only judgements, so a success is recorded as a passed one.
                cache.put(key, Judgement(Outcome.PASSED))
        _passed_checks.add(key)


def with_working_shortcut(
    toolchain: Toolchain, sandbox: Sandbox, settings: VerifySettings
) -> Toolchain:
    """Returns the toolchain without its shortcut, unless that builds the example here."""
    shortcut = toolchain.shortcut
    if shortcut is None or shortcut.instead_of != toolchain.compile:
        return toolchain
    key = shortcut, sandbox.tier, sandbox.places
    if key not in _working_shortcuts:
        example = LANGUAGES[toolchain.language].prints_42
        unchecked = replace(toolchain, check=())
        _working_shortcuts[key] = not _example_failure(unchecked, example, "42", sandbox, settings)
    return toolchain if _working_shortcuts[key] else toolchains.without_shortcut(toolchain)


def _example_failure(
    toolchain: Toolchain, code: str, expected: str, sandbox: Sandbox, user_settings: VerifySettings
) -> str:
    """Returns why the example fails, or an empty string if it works. If the language has no
    example, `code` is empty, and only a failure to start the toolchain counts."""
    settings = _generous_settings(user_settings)
    toolchain = with_standard_library(toolchain, sandbox, settings)
    built = compile_answer(Extracted(code, toolchain.language), toolchain, sandbox, settings)
    if built.program is None:
        fault = f"its example program does not compile: {built.diagnostics}"
    else:
        fault = _run_failure(toolchain, built.program, expected, sandbox, settings)
    if not fault:
        return ""
    # A program may not start other processes unless its language file sets `processes`.
    if "fork" in fault and toolchain.is_from_yaml and not toolchain.processes:
        fault = f"{fault.strip():.400}; set 'processes' in its language file"
    # An empty program may be invalid in its language. Its failure counts only if the toolchain did
    # not start, or if the same program works outside the sandbox.
    if code or _CANNOT_START.search(fault) or _runs_outside(toolchain, sandbox):
        return fault
    return ""


def _generous_settings(user_settings: VerifySettings) -> VerifySettings:
    """Returns settings whose limits are at least the defaults, so that tight limits are not
    mistaken for a broken toolchain."""
    defaults = VerifySettings()
    limit_names = ("compile_memory_mb", "run_memory_mb", "processes", "file_mb")
    raised_limits = {
        name: max(getattr(defaults, name), getattr(user_settings, name)) for name in limit_names
    }
    return defaults.model_copy(update={**raised_limits, "compile_wall_s": 120, "run_wall_s": 60})


def _run_failure(
    toolchain: Toolchain, program: bytes, expected: str, sandbox: Sandbox, settings: VerifySettings
) -> str:
    """Runs the compiled example. Returns why it fails, or an empty string if it works."""
    if not toolchain.run:  # Such a toolchain only compiles.
        return ""
    command, box_limits = run_command(toolchain, run_limits(settings))
    files = {toolchain.program: program}
    result = sandbox.run(command, files, b"", box_limits, toolchain.executable)
    if result.clean and expected.encode() in result.stdout:
        return ""
    printed = (result.stderr + result.stdout).decode(errors="replace")
    if result.clean:
        wanted = "the marker that ends the tests" if expected == _END_MARKER else expected
        ending = f"did not print {wanted}"
    else:
        ending = describe_ending(replace(result, stderr=b""))
    return f"its example program {ending}: {printed}".removesuffix(": ")


def _runs_outside(toolchain: Toolchain, sandbox: Sandbox) -> bool:
    """Returns whether the interpreter accepts an empty program outside the sandbox. Some
    interpreters do not, because they need a `main`."""
    if toolchain.compile:
        return False
    environment = {"PATH": sandbox.places.path(toolchain.tools)}
    with TemporaryDirectory() as folder, suppress(OSError, subprocess.TimeoutExpired):
        Path(folder, toolchain.program).touch()
        result = subprocess.run(
            toolchain.run, cwd=folder, env=environment, input=b"", capture_output=True, timeout=60
        )
        return result.returncode == 0
    return False
