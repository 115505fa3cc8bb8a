"""CMake and CTest, with any test framework for C or C++."""

import re
from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath

from haloforge.errors import ResourceError
from haloforge.languages import LANGUAGES
from haloforge.sandbox.process import RunResult
from haloforge.verify.project.junit import cases_in
from haloforge.verify.project.runner import OWN, Launch, Runner, TestResult, in_shell
from haloforge.verify.storage.trees import Tree, file_text
from haloforge.verify.workplaces import Workplace

# Linked into each program. A test that exits early, or whose failure is hidden, prints no token.
_END = """
#include <stdio.h>
int __real_main(int, char **, char **);
int __wrap_main(int count, char **words, char **variables) {
    int status = __real_main(count, words, variables);
    if (!status) { fflush(stdout); fputs("%s\\n", stderr); }
    return status;
}
"""
_TARGETS = b"""
include_guard(GLOBAL)
enable_testing()
function(haloforge_finish)
  set(folders ${CMAKE_SOURCE_DIR})
  add_custom_target(haloforge_programs)
  while(folders)
    list(POP_FRONT folders folder)
    get_directory_property(inner DIRECTORY ${folder} SUBDIRECTORIES)
    get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
    get_directory_property(added DIRECTORY ${folder} TESTS)
    get_directory_property(discovered DIRECTORY ${folder} TEST_INCLUDE_FILES)
    list(APPEND folders ${inner})
    list(APPEND haloforge_tests ${added} ${discovered})
    foreach(target ${targets})
      get_target_property(kind ${target} TYPE)
      if(kind STREQUAL EXECUTABLE)
        list(APPEND haloforge_programs ${target})
        set_property(TARGET ${target} APPEND PROPERTY LINK_OPTIONS
                     -Wl,--wrap=main $ENV{TMPDIR}/end.o)
        add_dependencies(haloforge_programs ${target})
      endif()
    endforeach()
  endwhile()
  if(NOT haloforge_tests)
    foreach(target ${haloforge_programs})
      add_test(NAME ${target} COMMAND ${target})
    endforeach()
  endif()
endfunction()
cmake_language(DEFER DIRECTORY ${CMAKE_SOURCE_DIR} CALL haloforge_finish)
"""
# Exercism's projects take their name from their folder, so the sources are reached by a link.
_SCRIPT = f"""
{{
  cc -fPIC -c .end.c -o "$TMPDIR/end.o" && rm .end.c && ln -s "$PWD" "$TMPDIR/$0" &&
  xargs -0 cmake -S "$TMPDIR/$0" -B .build -DCMAKE_PROJECT_INCLUDE="$PWD/{OWN}/targets.cmake" \\
    -Wno-dev -Wno-deprecated < {OWN}/options && cmake --build .build --target haloforge_programs
}} > /dev/null || {{ echo "the build failed" >&2; exit 1; }}
ctest "$@" --test-dir .build --output-junit report.xml --test-output-size-passed 10000000 >&2
status=$?
cat .build/report.xml && exit $status
"""
_ALL_TESTS = "EXERCISM_RUN_ALL_TESTS"
_CONDITION = re.compile(rf"(?m)^#\s*if(?:def|\s+defined)[ (]*{_ALL_TESTS}\b.*")
_DISABLED = re.compile(r"(?<=[(, ])DISABLED_(?=\w+\s*[,)])")
_NO_ASSERTIONS = re.compile(
    r"(?m)^[ \t]*#[ \t]*(?:define[ \t]+NDEBUG|(?:define|undef)[ \t]+"
    r"(?:assert|(?:REQUIRE|CHECK)(?:_FALSE|_THROWS\w*|_THAT|_EQ)?|(?:EXPECT|ASSERT)_[A-Z_]+))\b.*"
)


class CTest(Runner):
    name, language = "ctest", "cpp"
    runs_once, compilations = True, 6
    build_failure = re.compile(r"^the build failed$", re.M)
    assertion = re.compile(r"\AFailed|Assertion")

    def require(self, place: Workplace) -> str:
        for program in ("cmake", "ctest", "make"):
            if place.sandbox.places.find(program) is None:
                raise ResourceError(f"there is no {program}: apt-get install cmake make")
        return place.version(LANGUAGES["cpp"])

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        options = [word for word in arguments if re.match(r"-D\w.*=", word)]
        others = [word for word in arguments if word not in options]
        if not place.sandbox.guards.namespaces:  # ld could not make its output executable
            options.append("-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=gold")
        own = {f"{OWN}/targets.cmake": _TARGETS, f"{OWN}/options": "\0".join(options).encode()}
        name = PurePosixPath(min(solution_files, default="project")).stem
        command = in_shell("/bin/sh", "-c", _SCRIPT, name, *others)
        return Launch(command, {**tree, **own}, files={".end.c": (_END % token).encode()})

    def read(self, result: RunResult) -> Iterator[TestResult]:
        for case in cases_in(result.stdout):
            output, failure = case.findtext("system-out", ""), case.find("failure")
            if failure is not None:
                message = f"{failure.get('message') or 'Failed'}: {output}"
                yield TestResult.of(case.get("name"), "failed", message)
            else:
                status = "passed" if case.get("status") == "run" else "skipped"
                yield TestResult.of(case.get("name"), status, output)

    def unskipped(self, path: str, text: str) -> str:
        if "test" not in path.lower() or not path.endswith((".c", ".cc", ".cpp", ".cxx")):
            return text
        return _DISABLED.sub("", _CONDITION.sub("#if 1", text))

    def hides_tests(self, arguments: Sequence[str], tree: Tree) -> bool:
        texts = ((name, file_text(tree, name)) for name in tree)
        return _ALL_TESTS not in " ".join(arguments) and any(
            self.unskipped(name, text) != text for name, text in texts
        )

    def without_tests(self, code: str) -> str:
        """The tests include the solution's header, which must not redefine their assertions."""
        return _NO_ASSERTIONS.sub("", code)
