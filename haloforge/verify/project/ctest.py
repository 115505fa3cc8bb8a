"""The test runner for C and C++ projects that use CMake and CTest, with any test framework.

A solution could exit early and fake a pass. The `main` of each test program is therefore wrapped,
so that it reports a secret token only if it returns 0. It appends the token to the file that has
CTest's progress, in which the line before it names the running test.

A CTest test runs one program, which may contain many cases of a framework such as
GoogleTest. Each case is reported as a result, and its CTest test is called its suite.
"""

import re
import shlex
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path, PurePosixPath
from xml.etree import ElementTree

from haloforge.errors import ResourceError
from haloforge.languages import LANGUAGES
from haloforge.sandbox.process import RunResult
from haloforge.verify.project.cases import cases_of
from haloforge.verify.project.junit import cases_in
from haloforge.verify.project.runner import (
    JUDGE_FOLDER,
    CacheBuild,
    Launch,
    Runner,
    TestResult,
    build_jobs,
    json_lines,
    split_options,
    with_tmpdir,
)
from haloforge.verify.project.warming import cmake as warming
from haloforge.verify.project.warming.main import SET_OF_FILES
from haloforge.verify.storage.trees import Tree, file_digests, file_text
from haloforge.verify.toolchains.environment import CMAKE_SOURCES
from haloforge.verify.workplaces import Workplace

_MAIN_WRAPPER = Path(__file__).with_name("ctest_end.c").read_bytes()
"""The C code that wraps `main`. Its word TOKEN is replaced by the secret token."""
_CMAKE_INCLUDE = Path(__file__).with_name("ctest_targets.cmake").read_bytes()
"""CMake code that links the wrapper into each program, and lists the programs in
`.build/haloforge_programs`."""
# This script compiles the wrapper of `main`, deletes its source with the token, and runs CMake.
# Exercism's CMake projects take their name from their folder, so CMake is given the sources through
# a symbolic link with the right name, which is `$0`.
_CONFIGURE = f"""
cc -fPIC -c .end.c -DPROGRESS="\\"$TMPDIR/progress\\"" -o "$TMPDIR/end.o" &&
rm .end.c && ln -s "$PWD" "$TMPDIR/$0" && {{
  [ -f .build/CMakeCache.txt ] ||
  xargs -0 cmake -S "$TMPDIR/$0" -B .build \\
    -DCMAKE_PROJECT_INCLUDE="$PWD/{JUDGE_FOLDER}/targets.cmake" \\
    -Wno-dev -Wno-deprecated < {JUDGE_FOLDER}/options
}}"""
# This script prints the CMake targets to build if the test command names none. A program that is
# excluded from `all` is included if a test needs it. That is so if CTest's files mention the
# program's path, or a file such as `TARGET_include.cmake`, which discovers the program's tests.
# The `case` line searches those files for these two forms. `haloforge_programs` is the target for
# all other programs, and also the name of a file with a line `TARGET PATH` for each program.
_PRINT_NEEDED_TARGETS = """
echo haloforge_programs
tests=$(find .build -name CTestTestfile.cmake -exec cat {} +)
while read -r target path; do
  case $tests in *"$path\\""* | *"/$target"[-_[]*include*) echo "$target"; esac
done < .build/haloforge_programs
"""
# This script builds the project, runs CTest, and prints CTest's JUnit report on standard output.
# Before it come the lines that `_tokens_of_tests` reads, which need tests to run one at a time.
# `CTest.launch` fills in the script's placeholders.
_BUILD_AND_TEST = """
{ %(configure)s && cmake --build .build --target %(targets)s; } > /dev/null ||
  { echo "the build failed" >&2; exit 1; }
%(variables)s ctest "$@" --parallel 1 --test-dir .build --output-junit report.xml \\
  --test-output-size-passed 10000000 --test-output-size-failed 10000000 >> "$TMPDIR/progress"
status=$?
grep -a -v -e '^haloforge ended' -e '^$' "$TMPDIR/progress" >&2
%(programs)s
grep -a -e '^haloforge ended' -e '^ *Start  *[0-9]*: ' "$TMPDIR/progress"
cat .build/report.xml && exit $status
"""
_PRINT_PROGRAMS = r"""
ctest --test-dir .build --show-only=json-v1 | tr -d '\n'; echo
cat .build/haloforge_programs"""
"""Prints CTest's list of tests as one line of JSON, and then one line `TARGET PATH` for each
program."""
_NAMED_BY_FOLDER = re.compile(r"get_filename_component\([^)]*SOURCE_DIR[^)]*\bNAME\b")
"""Matches the CMake call with which a project derives its name from its folder."""
_BUILD_TARGET = "--build-target"
_MAX_SELECTED_TESTS = 40
_START_OR_TOKEN = re.compile(r"(?m)^(?: *Start +\d+: (?P<test>.*)|haloforge ended (?P<token>\w+))$")
_HIDING_PROGRESS = ("-Q", "--quiet", "--progress")  # These options of CTest are dropped.
_NAME_PROGRAMS_FLAG = "--name-programs"
"""A flag that is not passed to CTest. It makes the run print which program each test belongs to."""
_ALL_TESTS_MACRO = "EXERCISM_RUN_ALL_TESTS"
"""Exercism's projects compile only their first test unless this macro is defined."""
_IF_ALL_TESTS = re.compile(rf"(?m)^#\s*if(?:def|\s+defined)[ (]*{_ALL_TESTS_MACRO}\b.*")
"""Matches the line `#ifdef MACRO` or `#if defined(MACRO)` for that macro."""
_DISABLED_PREFIX = re.compile(r"(?<=[(, ])DISABLED_(?=\w+\s*[,)])")
"""Matches the prefix with which GoogleTest skips a test, as in `TEST(Suite, DISABLED_Name)`."""
_ASSERTION_MACRO = (
    r"assert"
    r"|(?:REQUIRE|CHECK)(?:_FALSE|_THROWS\w*|_THAT|_EQ)?"  # Catch2 and doctest
    r"|(?:EXPECT|ASSERT)_[A-Z_]+"  # GoogleTest
)
_DISABLES_ASSERTIONS = re.compile(
    rf"(?m)^[ \t]*#[ \t]*(?:define[ \t]+NDEBUG|(?:define|undef)[ \t]+(?:{_ASSERTION_MACRO}))\b.*"
)
"""Matches `#define NDEBUG`, and a `#define` or `#undef` of an assertion macro such as
`EXPECT_EQ`."""


class CTest(Runner):
    name = "ctest"
    language = "cpp"
    runs_once = True  # The token is reported in the first run, so no second run is needed.
    compilations = 6  # The build may take as long as this number of single compilations.
    build_mb = 1024  # The build gets this much extra disk space.
    shares_cache = False  # An agent's workspace cannot use the build cache from its own folder.
    naming_suites = (_NAME_PROGRAMS_FLAG,)  # These arguments make a run report its suites.
    marks_suites = True  # The token is reported once for a whole suite, and not for each case.
    build_failure = re.compile(r"^the build failed$", re.M)
    # A failed test whose message matches this pattern failed an assertion, and did not crash.
    assertion = re.compile(r"\AFailed|Assertion")

    def require(self, place: Workplace) -> str:
        """Returns the compiler's version. Raises ResourceError if a build tool is missing."""
        for program in ("cmake", "ctest", "make"):
            if place.sandbox.places.find(program) is None:
                raise ResourceError(f"{program} is not installed; run `apt-get install cmake make`")
        return place.version(LANGUAGES["cpp"])

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        """Returns the command and the files that build the project and run its tests."""
        build_options, ctest_arguments = split_options(
            arguments, flags=[_NAME_PROGRAMS_FLAG], with_value=[_BUILD_TARGET]
        )
        # A target is given as `--build-target=NAME` or as `--build-target NAME`.
        words = (word.rpartition("=")[2] for word in build_options)
        targets = [word for word in words if word not in (_NAME_PROGRAMS_FLAG, _BUILD_TARGET)]
        # HALOFORGE_CASES makes Catch2 and doctest print an XML report of their cases. It is not set
        # if CTest matches a test's output against a pattern, which the report would replace.
        reads_output = any("REGULAR_EXPRESSION" in text for text in _cmake_files(tree))
        script = _BUILD_AND_TEST % {
            "configure": _CONFIGURE,
            "targets": shlex.join(targets) or f"$({_PRINT_NEEDED_TARGETS})",
            "variables": "" if reads_output else 'HALOFORGE_CASES="$TMPDIR"',
            "programs": _PRINT_PROGRAMS if _NAME_PROGRAMS_FLAG in build_options else "",
        }
        _, ctest_arguments = split_options(ctest_arguments, _HIDING_PROGRESS)
        ctest_arguments = [word for word in ctest_arguments if not _is_cmake_option(word)]
        command = with_tmpdir(
            "/bin/sh", "-c", script, _folder_name(tree, solution_files), *ctest_arguments
        )
        return replace(_project_setup(arguments, tree, place, token), argv=command)

    def warming(
        self, arguments: Sequence[str], tree: Tree, solution_files: Sequence[str], place: Workplace
    ) -> CacheBuild | None:
        """Returns the build that fills a cache in advance, so that later runs compile only what a
        solution has changed. Projects with the same `key` share the cache."""
        if not place.sandbox.guards.namespaces:
            # Without namespaces each run has a different folder, and CMake rejects a moved cache.
            return None
        setup = _project_setup(arguments, tree, place, token="")
        name = _folder_name(tree, solution_files)
        targets = f"$({_PRINT_NEEDED_TARGETS})"
        build = f"cmake --build .build -j {build_jobs()} --target {targets} -- --keep-going"
        return CacheBuild(
            key=[name, sorted(file_digests(setup.tree).items())],
            module=warming,
            arguments={
                "configure": ["/bin/sh", "-c", _CONFIGURE, name],
                "build": ["/bin/sh", "-c", build],
                "sources": [*tree],
                "listing": SET_OF_FILES,
            },
            launch=setup,
        )

    def only(self, arguments: Sequence[str], suites: Collection[str]) -> list[str]:
        """Returns the arguments that build and run only these suites. A suite has the form
        "TARGET TEST", which names a CMake target and a CTest test."""
        split_suites = [suite.partition(" ") for suite in sorted(suites)]
        targets, _spaces, names = zip(*split_suites, strict=True)
        if len(names) > _MAX_SELECTED_TESTS:
            # CTest accepts only short regular expressions, so run all tests instead.
            return [*arguments]
        _, other_arguments = split_options(
            arguments, flags=(), with_value=("-R", "--tests-regex", _BUILD_TARGET)
        )
        pattern = "|".join(map(_escaped, names))
        # If any test's target is unknown, name no targets, so that all programs are built.
        unique_targets = [*dict.fromkeys(targets)] if all(targets) else []
        target_options = [f"{_BUILD_TARGET}={target}" for target in unique_targets]
        return [*other_arguments, *target_options, "-R", f"^({pattern})$"]

    def read(self, result: RunResult) -> Iterator[TestResult]:
        """Yields the result of each case in the JUnit report that the run has printed."""
        targets = _targets_of_tests(result.stdout)
        tokens = _tokens_of_tests(result.stdout)
        for element in cases_in(result.stdout):
            test = _result_of(element)
            suite = f"{targets.get(test.name, '')} {test.name}"
            for case in _by_case(test, element):
                # The judge looks for the token in the message of a test that has passed.
                message = tokens.get(test.name, "") if case.status == "passed" else case.message
                yield case._replace(message=message, suite=suite)

    def unskipped(self, path: str, text: str) -> str:
        """Returns a test file's text without the markers that turn tests off."""
        if "test" not in path.lower() or not path.endswith((".c", ".cc", ".cpp", ".cxx")):
            return text
        return _DISABLED_PREFIX.sub("", _IF_ALL_TESTS.sub("#if 1", text))

    def hides_tests(self, arguments: Sequence[str], tree: Tree) -> bool:
        """Returns whether the project turns off tests in a way that the report does not show."""
        texts = ((name, file_text(tree, name)) for name in tree)
        return _ALL_TESTS_MACRO not in " ".join(arguments) and any(
            self.unskipped(name, text) != text for name, text in texts
        )

    def without_tests(self, code: str) -> str:
        """Removes preprocessor directives that would redefine or disable assertions. They would
        affect the tests, which include the solution's header."""
        return _DISABLES_ASSERTIONS.sub("", code)


def _escaped(name: str) -> str:
    """Escapes the characters that are special in CTest's regular expressions."""
    return "".join("\\" + each if each in "[]()^$.*+?|\\" else each for each in name)


def _is_cmake_option(word: str) -> bool:
    """Returns whether an argument has the form `-DNAME=value`."""
    return re.match(r"-D\w.*=", word) is not None


def _project_setup(arguments: Sequence[str], tree: Tree, place: Workplace, token: str) -> Launch:
    """Returns the project's files, with the extra files that `_CONFIGURE` reads, but no command."""
    options = [*filter(_is_cmake_option, arguments)]
    if place.environment and place.environment.has(CMAKE_SOURCES):
        # As a toolchain file, the script would come too late for downloads before `project()`.
        options.append(f"-C{place.environment.folder / CMAKE_SOURCES}")
    if not place.sandbox.guards.namespaces:
        # Without namespaces, the default linker cannot make its output executable.
        options.append("-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=gold")
    judge_files = {
        f"{JUDGE_FOLDER}/targets.cmake": _CMAKE_INCLUDE,
        f"{JUDGE_FOLDER}/options": "\0".join(options).encode(),
    }
    # A CMake outside the system's folders finds its shared libraries through /proc/self/exe.
    is_system_cmake = str(place.sandbox.places.find("cmake")).startswith("/usr/")
    return Launch(
        (),
        {**tree, **judge_files},
        executable="" if is_system_cmake else "cmake",
        # Unlike the project's tree, the `files` can be deleted by the command.
        files={".end.c": _MAIN_WRAPPER.replace(b"TOKEN", token.encode())},
    )


def _cmake_files(tree: Tree) -> Iterator[str]:
    return (file_text(tree, path) for path in tree if path.endswith(("CMakeLists.txt", ".cmake")))


def _folder_name(tree: Tree, solution_files: Sequence[str]) -> str:
    """Returns the folder name under which CMake sees the project. A project that is named after its
    folder expects the name of its solution file."""
    if not _NAMED_BY_FOLDER.search(file_text(tree, "CMakeLists.txt")):
        return "project"
    first_solution_file = min(solution_files, default="project")
    return PurePosixPath(first_solution_file).stem


def _result_of(element: ElementTree.Element) -> TestResult:
    output = element.findtext("system-out", "")
    failure = element.find("failure")
    if failure is not None:
        message = f"{failure.get('message') or 'Failed'}: {output}"
        return TestResult.of(element.get("name"), "failed", message)
    status = "passed" if element.get("status") == "run" else "skipped"
    return TestResult.of(element.get("name"), status, output)


def _by_case(test: TestResult, element: ElementTree.Element) -> list[TestResult]:
    """Splits the result of one CTest test into the results of its cases. If the cases contradict
    CTest's result, CTest's result is returned, because only CTest sees the exit code."""
    output = element.findtext("system-out", "")
    cases = cases_of(output)
    if not cases:
        return [test]
    has_failed_case = any(case.status == "failed" for case in cases)
    if has_failed_case != (test.status == "failed"):
        return [test]
    reason = test.message.partition(":")[0]
    return [
        TestResult(
            name=test.name if len(cases) == 1 else f"{test.name}::{case.name}",
            status=case.status,
            message=f"{reason}: {case.message}" if case.status == "failed" else "",
        )
        for case in cases
    ]


def _tokens_of_tests(output: bytes) -> dict[str, str]:
    """Maps each CTest test to the token that a program has reported while the test was running."""
    before_report = output.partition(b"<?xml")[0].decode(errors="replace")
    tokens = {}
    running = ""
    for line in _START_OR_TOKEN.finditer(before_report):
        if line["token"]:
            tokens[running] = line["token"]
        else:
            running = line["test"]
    return tokens


def _targets_of_tests(output: bytes) -> dict[str, str]:
    """Maps each test to the CMake target that builds its program. The result is empty unless the
    output includes a listing of the programs."""
    before_report = output.partition(b"<?xml")[0]
    # The first line is CTest's list of tests as JSON, and each later line is `TARGET PATH`.
    program_lines = before_report.decode(errors="replace").splitlines()[1:]
    target_of_program = {}
    for line in program_lines:
        target, _, path = line.partition(" ")
        target_of_program[path] = target
    target_of_test = {}
    for listing in json_lines(before_report, dict):
        # The listing may be malformed, because a test could have replaced it.
        with suppress(LookupError, TypeError):
            commands = {test["name"]: test.get("command", [""])[0] for test in listing["tests"]}
            target_of_test = {
                name: target_of_program.get(program, "") for name, program in commands.items()
            }
    return target_of_test
