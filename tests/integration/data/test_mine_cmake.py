"""`data mine` in CMake projects that download libraries, generate headers or build slowly."""

import hashlib
import shutil

import pytest

from haloforge.data.mine import suites
from haloforge.environments.prepare import prepare_environment
from haloforge.errors import InputError
from haloforge.sandbox.places import Places
from haloforge.schema import Problem
from haloforge.verify.project.judge import FORGED
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.support.judging import verify_completion
from tests.support.mining import mined
from tests.support.shop import write_project

pytestmark = pytest.mark.compiler
START = "cmake_minimum_required(VERSION 3.21)\nproject(p C)\nenable_testing()\n"
PROGRAM = "add_executable(t test/main.c src/weeks.c)\nadd_test(NAME t COMMAND t)\n"
FILES = {
    "src/weeks.c": "int weeks(int days) {\n  return days / 7;\n}\n",
    "test/main.c": '#include <stdio.h>\n#include "days.h"\nint weeks(int);\nint main(void) {\n'
    '  if (weeks(DAYS) != 2) { puts("wrong weeks"); return 1; }\n  return 0;\n}\n',
}
HEADER = "#define DAYS 14\n"


def assert_a_fix_passes(problem):
    [fix] = problem.reference.values()
    verdict = verify_completion(problem, fix.replace("days / 7", "days / 7 + 0"))
    assert verdict["outcome"] == "passed", verdict["diagnostics"]


@pytest.mark.parametrize(
    "writing",
    [
        f'file(WRITE ${{CMAKE_SOURCE_DIR}}/test/days.h "{HEADER}")',
        'execute_process(COMMAND echo "#define DAYS 14"'
        " OUTPUT_FILE ${CMAKE_SOURCE_DIR}/test/days.h)",
    ],
    ids=["file", "execute_process"],
)
def test_a_header_that_the_configuration_writes_among_the_sources_is_found(tmp_path, writing):
    text = f"{START}{writing}\nif(ENABLE_TESTS)\n{PROGRAM}endif()\n"
    _, [problem] = mined(tmp_path, FILES | {"CMakeLists.txt": text})
    assert problem.permissions == ["writable_tree"]
    assert_a_fix_passes(problem)


def test_the_advice_for_fetch_content_works_and_shows_no_copy_of_the_solution(tmp_path):
    library = "add_library(days INTERFACE)\ntarget_include_directories(days INTERFACE .)\n"
    write_project(tmp_path / "days", {"CMakeLists.txt": library, "days.h": HEADER})
    archive = shutil.make_archive(tmp_path / "days", "gztar", tmp_path, "days")
    fetching = (
        f"include(FetchContent)\nFetchContent_Declare(Day-Count URL file://{archive})\n"
        "FetchContent_MakeAvailable(Day-Count)\nlink_libraries(days)\n"
    )
    files = FILES | {"CMakeLists.txt": START + fetching + PROGRAM, "src/weeks.h": ""}
    with pytest.raises(
        InputError, match=r"cannot download day-count .*env prepare NAME PROJECT/CM"
    ):
        mined(tmp_path, files)
    # The folder may also be meant as a library of headers, so the environment has a copy of it.
    folder = prepare_environment("fetched", [tmp_path / "project"], Places(), print)
    assert [*folder.rglob("weeks.c")]
    _, [problem] = mined(tmp_path, files, environment="fetched")
    assert_a_fix_passes(problem)
    verifier = Verifier(VerifySettings(cache=False), {})
    project = verifier.patched_project(problem)
    workspace = project.workspace(project._limits(size=0, tree={}))
    seen = workspace.run("cmake -B build && find ${C_INCLUDE_PATH} -name weeks.c")
    workspace.close()
    assert seen.clean and b"weeks.c" not in seen.stdout, seen.stdout
    # Other programs can still include its headers.
    program = "```c\n#include <src/weeks.h>\nint main(void) { return 0; }\n```"
    other = Problem(problem_id="q", prompt="?", language="c", environment="fetched")
    assert verify_completion(other, program)["compiled"]


def test_a_project_may_download_the_script_that_fetches_its_libraries(tmp_path):
    library = "add_library(days INTERFACE)\ntarget_include_directories(days INTERFACE .)\n"
    write_project(tmp_path / "days", {"CMakeLists.txt": library, "days.h": HEADER})
    archive = shutil.make_archive(tmp_path / "days", "gztar", tmp_path, "days")
    manager = (
        "include(FetchContent)\nmacro(CPMAddPackage name)\n"
        f"FetchContent_Declare(${{name}} URL file://{archive})\n"
        "FetchContent_MakeAvailable(${name})\nendmacro()\n"
    )
    (tmp_path / "CPM.cmake").write_text(manager)
    digest = hashlib.sha256(manager.encode()).hexdigest()
    downloaded = "${CMAKE_BINARY_DIR}/cmake/CPM_1.cmake"
    fetching = "include(get_cpm.cmake)\nCPMAddPackage(days)\nlink_libraries(days)\n"
    files = FILES | {
        "CMakeLists.txt": START + fetching + PROGRAM,
        "get_cpm.cmake": f"file(DOWNLOAD file://{tmp_path}/CPM.cmake {downloaded} "
        f"EXPECTED_HASH SHA256={digest})\ninclude({downloaded})\n",
    }
    with pytest.raises(InputError, match=r"CPM cannot be downloaded.*env prepare NAME PROJECT/CM"):
        mined(tmp_path, files)
    prepare_environment("cpm", [tmp_path / "project/CMakeLists.txt"], Places(), print)
    _, [problem] = mined(tmp_path, files, environment="cpm")
    assert_a_fix_passes(problem)


def test_the_time_limit_allows_for_a_measured_slow_build(tmp_path, monkeypatch):
    monkeypatch.setattr(suites, "_QUICK_SPARE_S", 0)
    # Only the file with the function is slow to compile, so the cached build is quick.
    slow = "set(CMAKE_C_COMPILER_LAUNCHER sh ${CMAKE_SOURCE_DIR}/slow.sh)\n"
    files = FILES | {
        "CMakeLists.txt": START + slow + PROGRAM,
        "slow.sh": 'case "$*" in *weeks.c) sleep 3; esac; exec "$@"\n',
        "test/days.h": HEADER,
    }
    _, [problem] = mined(tmp_path, files)
    assert_a_fix_passes(problem)


def test_a_script_does_not_find_valgrind_which_cannot_run_in_the_sandbox(tmp_path):
    test = 'add_test(NAME t COMMAND sh -c "test -x /usr/bin/valgrind || ./t")\n'
    text = START + PROGRAM.partition("add_test")[0] + test
    _, [problem] = mined(tmp_path, FILES | {"CMakeLists.txt": text, "test/days.h": HEADER})
    assert_a_fix_passes(problem)


def test_a_test_may_compare_all_output_and_still_cannot_be_passed_by_an_early_exit(tmp_path):
    test = 'add_test(NAME t COMMAND sh -c "./t > seen 2>&1 && test ! -s seen || ! cat seen")\n'
    text = START + PROGRAM.partition("add_test")[0] + test
    _, [problem] = mined(tmp_path, FILES | {"CMakeLists.txt": text, "test/days.h": HEADER})
    assert_a_fix_passes(problem)
    [fix] = problem.reference.values()
    exits = fix.replace("return days / 7", "void exit(int); exit(0)")
    assert verify_completion(problem, exits)["diagnostics"] == FORGED
