"""Compiles a program in the sandbox. The `compile` judge does nothing else."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace

from haloforge.errors import InfraError
from haloforge.languages import LANGUAGES
from haloforge.languages.cpp import STANDARD, standard
from haloforge.languages.language import Shortcut
from haloforge.languages.rust import OPTIMISED
from haloforge.sandbox.limits import MIB, BoxLimits
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome
from haloforge.verify.compile_server import CompileServer
from haloforge.verify.extraction.extract import MULTIPL_E_TAG, Extracted
from haloforge.verify.extraction.likeness import WHOLE_PROGRAM, program_likeness
from haloforge.verify.judges.descriptors import PRELOADING, descriptor_library
from haloforge.verify.judges.headers import with_header_first, with_own_lines
from haloforge.verify.judges.judgement import Judgement, describe_ending, is_repeatable_run
from haloforge.verify.limits import compile_limits
from haloforge.verify.rewards import silences_warnings
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.storage.outputs import NO_OUTPUTS
from haloforge.verify.storage.trees import Tree, built_files, packed
from haloforge.verify.toolchains import Toolchain, as_installed

# Matches the errors of a compiler or linker that is missing, or that lacks a part of itself.
_CANNOT_START = re.compile(
    rb"(?:command|[:`]) not found|error while loading shared libraries|cannot execute"
    rb"|: Permission denied|cannot find [^\s\w]*ld\b"
)
# A successful, empty result that stands in for the compilation if a language has no such step.
_NOT_COMPILED = RunResult(
    exit_code=0,
    signal=None,
    timed_out=False,
    output_truncated=False,
    stdout=b"",
    stderr=b"",
    wall_ms=0.0,
)


@dataclass(frozen=True)
class Compilation:
    """The result of a compilation."""

    program: bytes | None
    """The program to run, or None if the compilation failed."""
    warnings: bool
    diagnostics: str
    wall_ms: float
    is_repeatable: bool
    """Whether compiling again would give the same result."""
    is_optimised: bool = True

    def judgement(self) -> Judgement:
        """Returns a judgement that says whether the program compiled, and whether it had
        warnings."""
        outcome = Outcome.COMPILED_WITH_WARNINGS if self.warnings else Outcome.COMPILED
        compiled = self.program is not None
        return Judgement(
            outcome if compiled else Outcome.COMPILE_ERROR,
            compiled=compiled,
            warnings=self.warnings,
            diagnostics=self.diagnostics,
            compile_ms=self.wall_ms,
            is_repeatable=self.is_repeatable,
        )

    def failed(self, tests_total: int) -> Judgement:
        """Returns the judgement for a program that did not compile, so that no test could run."""
        return replace(self.judgement(), warnings=False, tests_total=tests_total)


def compile_answer(
    answer: Extracted,
    toolchain: Toolchain,
    sandbox: Sandbox,
    settings: VerifySettings,
    function_alone: bool = False,
    solution: str | None = None,
) -> Compilation:
    """Compiles a program in a new sandbox. Raises InfraError if the sandbox or compiler fails.

    A verifier runs one compilation at a time, because it has one core. If `function_alone` is true,
    the source needs no `main`. If haloforge generated part of the source, `solution` is the model's
    part, and only that part is checked for code that silences warnings.
    """
    toolchain = as_installed(toolchain, sandbox.places)  # Adapt the commands to this machine.
    code = answer.code
    if toolchain.language == "cpp":
        code = with_header_first(code)  # This lets GCC use a precompiled header.
    command = _compile_command(toolchain, code, answer.tag, function_alone)
    source = code.encode(errors="replace")
    extra_files = {name: text.encode() for name, text in toolchain.files}
    files = {**extra_files, toolchain.source: source}
    limits = compile_limits(settings)
    with sandbox.compiling:
        result = _NOT_COMPILED
        is_optimised = True
        if command:
            cached = toolchain.compiled_imports(code) if toolchain.compiled_imports else NO_OUTPUTS
            with cached.beside(files) as all_files:
                build = (all_files, toolchain, sandbox, cached.with_room(limits))
                shortcut = toolchain.shortcut
                fits = shortcut and shortcut.instead_of == tuple(command) and shortcut.suits(code)
                if shortcut and fits and (decided := _take_shortcut(shortcut, source, *build)):
                    result = decided
                    is_optimised = shortcut.is_optimised
                else:
                    result = _run_compiler(command, *build, function_alone)
            if not result.clean and _sign_of_damage(result, toolchain):
                _require_still_working(toolchain, code, sandbox, settings)
        # A check such as a linter gets the code as it was written, without the added header.
        if result.clean and toolchain.check:
            original_files = {**files, toolchain.source: answer.code.encode(errors="replace")}
            checked = sandbox.run(toolchain.check, original_files, b"", limits, toolchain.check[0])
            if not checked.clean:
                result = replace(checked, stderr=checked.stdout + checked.stderr)
    diagnostics = result.stderr.decode(errors="replace")
    if code is not answer.code:  # A header was added, so GCC quotes the wrong lines.
        diagnostics = with_own_lines(diagnostics, answer.code)
    diagnostics = _with_failure_reason(diagnostics, result, settings)
    program: bytes | None = None
    if result.clean:  # A compiler prints what it has built to standard output.
        build_output = source if toolchain.interpreted else result.stdout
        if not toolchain.is_from_yaml:
            program = build_output
        elif command:  # The build has printed a whole folder as a tar archive.
            built_folder = built_files(build_output, limits.file_mb * MIB)
            program = _folder_as_program(built_folder, toolchain, sandbox)
        else:
            program = _folder_as_program({**files}, toolchain, sandbox)
    model_code = answer.code if solution is None else solution
    warnings = toolchain.warned(result) or silences_warnings(model_code, toolchain.language)
    is_repeatable = is_repeatable_run(result)
    return Compilation(program, warnings, diagnostics, result.wall_ms, is_repeatable, is_optimised)


def _take_shortcut(
    shortcut: Shortcut,
    source: bytes,
    files: Mapping[str, bytes | int],
    toolchain: Toolchain,
    sandbox: Sandbox,
    limits: BoxLimits,
) -> RunResult | None:
    """Returns the shortcut's result, or None if the usual command has to decide."""
    if shortcut.server:
        idle = CompileServer(shortcut, toolchain.executable)
        result = sandbox.compile_servers.setdefault(shortcut, idle).compile(source, sandbox, limits)
    else:
        result = sandbox.run(shortcut.compile, files, b"", limits, toolchain.executable)
    if result is None or result.clean:
        return result
    is_rejected = result.exit_code in (1, 2) and not result.memory_exceeded
    is_sound = is_repeatable_run(result) and not _sign_of_damage(result, toolchain)
    return result if is_rejected and is_sound else None


def _run_compiler(
    command: list[str],
    files: Mapping[str, bytes | int],
    toolchain: Toolchain,
    sandbox: Sandbox,
    limits: BoxLimits,
    function_alone: bool,
) -> RunResult:
    """Runs the compile command. If a function on its own fails for lack of `main`, it is built
    again in a way that needs none."""
    # The sandbox links /proc/self/exe to this program, by which tools find their own files.
    executable = toolchain.tools[0] if toolchain.is_from_yaml else toolchain.executable
    result = sandbox.run(command, files, b"", limits, executable)
    missing_main_error = toolchain.no_main
    if function_alone and missing_main_error and missing_main_error in result.stderr:
        command = [_without_main(word, toolchain) for word in command]
        return sandbox.run(command, files, b"", limits, executable)
    return result


def _sign_of_damage(result: RunResult, toolchain: Toolchain) -> bool:
    """Returns whether a compilation printed an error that a damaged installation causes."""
    marker = toolchain.maybe_broken
    return bool((marker and marker in result.stderr) or _CANNOT_START.search(result.stderr))


def _require_still_working(
    toolchain: Toolchain, code: str, sandbox: Sandbox, settings: VerifySettings
) -> None:
    """Raises InfraError if the language's example fails to compile too, as it does after the
    compiler was replaced or removed. The errors of `code` alone prove nothing, because a program
    can make the compiler print any text."""
    example = LANGUAGES[toolchain.language].prints_42
    if code == example:  # This is the check at the start of a run, which reports failures itself.
        return
    files = {toolchain.source: example.encode()}
    limits = compile_limits(settings)
    result = sandbox.run(toolchain.compile, files, b"", limits, toolchain.executable)
    if not result.clean and _sign_of_damage(result, toolchain):
        error = result.stderr.decode(errors="replace").partition("\n")[0]
        raise InfraError(
            f"{toolchain.version[0]} cannot compile even a correct program ({error}); if it was "
            "installed or upgraded during the run, repeat the command, and otherwise reinstall it"
        )


def _folder_as_program(folder: Tree | None, toolchain: Toolchain, sandbox: Sandbox) -> bytes | None:
    """Packs the folder from which a language that a YAML file defines is run. Returns None if the
    build left no valid folder."""
    # Shell scripts get a library that emulates /dev/fd.
    library = descriptor_library(sandbox) if toolchain.opens_descriptors else {}
    return None if folder is None else packed({**folder, **library})


def _compile_command(toolchain: Toolchain, code: str, tag: str, function_alone: bool) -> list[str]:
    """Returns the toolchain's command with the flags that `code` needs. The flags are in the
    command's last word, which is a shell script."""
    command = list(toolchain.compile)
    if tag == MULTIPL_E_TAG:
        # The MultiPL-E benchmark uses the default C++ standard, and does not optimise Rust.
        command[-1] = command[-1].replace(OPTIMISED, "")
    elif toolchain.language == "cpp":
        year = standard(code, tag)  # This is the C++ standard that the code needs.
        command[-1] = command[-1].replace(STANDARD, f"-std=gnu++{year}")
    if function_alone and not toolchain.is_from_yaml:
        is_whole_program = program_likeness(code, toolchain.language) == WHOLE_PROGRAM
        if not is_whole_program:
            command[-1] = _without_main(command[-1], toolchain)
    return command


def _without_main(word: str, toolchain: Toolchain) -> str:
    """Rewrites a word of the compile command, so that code compiles although it has no `main`."""
    usual_text, replacement = toolchain.without_main
    return word.replace(usual_text, replacement)


def _with_failure_reason(diagnostics: str, result: RunResult, settings: VerifySettings) -> str:
    """Adds the reason for a failure that the compiler does not explain, such as a limit."""
    if result.timed_out:
        return f"compiling took longer than {settings.compile_wall_s:g} s\n{diagnostics}"
    if result.memory_exceeded and result.exit_code is None:
        return f"compiling took more than {settings.compile_memory_mb} MiB\n{diagnostics}"
    if result.output_truncated:
        return f"the program is larger than {settings.file_mb} MiB\n{diagnostics}"
    if not result.clean and not diagnostics:
        return describe_ending(result)
    return diagnostics


def run_command(toolchain: Toolchain, limits: BoxLimits) -> tuple[list[str], BoxLimits]:
    """Returns the command that runs a compiled program, and the limits for it. The limits include
    extra memory for the language's runtime."""
    command = [part.replace("MEMORY_MB", str(limits.memory_mb)) for part in toolchain.run]
    if toolchain.opens_descriptors:  # Shells need a library that emulates /dev/fd.
        command = [*PRELOADING, *command]
    if toolchain.processes:  # Programs in this language may start other processes.
        processes = min(limits.processes, toolchain.processes)
        # R refuses to start with the usual limit on open files.
        limits = replace(limits, single_process=False, processes=processes, open_files=256)
    return command, replace(limits, memory_mb=limits.memory_mb + toolchain.reserve_mb)


def judge_compile(
    answer: Extracted,
    toolchain: Toolchain,
    sandbox: Sandbox,
    settings: VerifySettings,
    function_alone: bool = False,
) -> Judgement:
    """Judges whether a program compiles, and whether it has warnings. The program is not run."""
    return compile_answer(answer, toolchain, sandbox, settings, function_alone).judgement()
