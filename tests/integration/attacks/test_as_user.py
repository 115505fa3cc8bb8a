"""What depends on who owns processes and files, again as an ordinary user where root runs tests.

Root's boxes belong to another user than root; an ordinary user's are that same user's, and so are
the judge, the folders that boxes are in and the headers that all compile with. What a compiler or a
solution is denied is the same for every user: those suites run once. Of right programs some do, so
that each way to run one is seen to work.
"""

import os
import subprocess
import sysconfig

import pytest

from haloforge.verify.toolchains import box_python
from tests.support.attacking import open_folder
from tests.support.paths import ROOT

pytestmark = pytest.mark.compiler
TESTS = """
attacks/test_attacks.py
sandbox/test_sandbox.py
attacks/test_resource_attacks.py::test_attack_takes_no_more_than_it_may
attacks/test_resource_attacks.py::test_second_line_of_memory
attacks/test_resource_attacks.py::test_nothing_is_left_behind
attacks/test_resource_attacks.py::test_no_folder_is_left_behind
attacks/test_grading_attacks.py::test_ours_is_not
attacks/test_warning_attacks.py::test_nothing_that_others_compile_with_changes
verify/test_right_programs.py::test_it_passes
"""
USER = 54321  # has no name, and nothing else runs as it


def as_user(home, *arguments):
    """Python as an ordinary user, which finds this checkout and our packages."""
    return subprocess.run(
        [
            *("setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"),
            *(box_python(), "-B", *arguments),
        ],
        cwd=ROOT,
        env={
            "PATH": os.defpath,
            "HOME": str(home),
            "PYTHONPATH": f"{ROOT}:{sysconfig.get_path('purelib')}",
        },
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


@pytest.mark.timeout(3600)
def test_an_ordinary_user_is_as_safe():
    if os.geteuid() != 0:
        pytest.skip("this is an ordinary user already")
    with open_folder() as home:
        found = as_user(home, "-c", "import pytest, tests.support.attacking")
        if "No module named" in found.stdout or "Permission denied" in found.stdout:
            pytest.skip(f"it cannot read this installation: {found.stdout.splitlines()[-1]}")
        names = [f"tests/integration/{name}" for name in TESTS.split()]
        found = as_user(home, "-m", "pytest", "-q", "-p", "no:cacheprovider", *names)
    print(found.stdout)
    assert found.returncode == 0
    assert " passed" in found.stdout.splitlines()[-1]
