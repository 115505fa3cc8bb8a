"""Compilers and packages of the user's own, as answers meet them in a box."""

import subprocess
import tempfile
from pathlib import Path

import pytest

from haloforge.errors import InputError, ResourceError
from haloforge.sandbox.places import box_python
from haloforge.schema import Problem
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier

pytestmark = pytest.mark.compiler


@pytest.fixture
def folder():
    """One that the user of a box may enter, whoever runs the tests."""
    with tempfile.TemporaryDirectory(prefix="own tools ") as name:
        Path(name).chmod(0o755)
        yield Path(name)


def judged(code, language, printed, **settings):
    tests = [{"stdin": "", "stdout": printed}]
    problem = Problem.model_validate(
        {"problem_id": "p", "prompt": "?", "language": language, "judge": "stdio", "tests": tests}
    )
    verifier = Verifier(VerifySettings(cache=False, **settings), {"p": problem})
    try:
        return verifier.verify({"sample_id": "s", "problem_id": "p", "code": code})
    finally:
        verifier.sandbox.close()


def test_a_compiler_in_a_folder_of_the_user_s(folder):
    compiler = folder / "bin" / "gcc"
    compiler.parent.mkdir()
    compiler.write_text('#!/bin/sh\nexec /usr/bin/gcc -DOWN=42 "$@"\n')
    compiler.chmod(0o755)
    code = '#include <stdio.h>\nint main(void) { printf("%d", OWN); }\n'
    verdict = judged(code, "c", "42", path=str(compiler.parent))
    assert verdict["outcome"] == "passed", verdict["diagnostics"]
    assert judged(code, "c", "42")["outcome"] == "compile_error"


def test_packages_of_an_environment(folder):
    """They are there in it alone; of the verifier's own, answers have what contests allow."""
    subprocess.run([box_python(), "-m", "venv", "--without-pip", folder / "env"], check=True)
    [packages] = (folder / "env" / "lib").glob("python*/site-packages")
    (packages / "own_package.py").write_text("value = 42\n")
    code = "import own_package\nprint(own_package.value)"
    verdict = judged(code, "python", "42", python=str(folder / "env"))
    assert verdict["outcome"] == "passed", verdict["diagnostics"]
    assert judged(code, "python", "42")["outcome"] == "runtime_error"
    assert judged("import haloforge\nprint(42)", "python", "42")["outcome"] == "runtime_error"


def test_what_is_not_there_is_a_line(folder):
    with pytest.raises(InputError, match=r"verify.path: .*none is not a folder"):
        judged("", "python", "", path=f"{folder}/none")
    with pytest.raises(InputError, match=r"verify.python: .*none is not an interpreter"):
        judged("", "python", "", python=f"{folder}/none")
    (folder / "python").write_text("#!/bin/sh\nexit 1\n")
    (folder / "python").chmod(0o755)
    with pytest.raises(ResourceError, match=r"python does not run"):
        judged("", "python", "", python=f"{folder}/python")


def test_a_linked_folder_of_tools_is_used_at_its_real_path(tmp_path):
    (tmp_path / "tools-1.2/bin").mkdir(parents=True)
    (tmp_path / "tools").symlink_to("tools-1.2")
    places = VerifySettings(path=str(tmp_path / "tools/bin")).places()
    assert places.first == (str(tmp_path.resolve() / "tools-1.2/bin"),)
