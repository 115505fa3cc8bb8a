"""Tools in a folder that only root may enter, as in root's home on a rented machine."""

import os
import subprocess
import tempfile
from pathlib import Path

import pytest

from haloforge.errors import ResourceError
from haloforge.sandbox import mirrors
from haloforge.sandbox.base import LANDLOCK
from haloforge.sandbox.places import box_python
from haloforge.schema import Problem
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier

pytestmark = [
    pytest.mark.compiler,
    pytest.mark.skipif(os.geteuid() != 0, reason="only root judges as another user"),
]


@pytest.fixture
def home(tmp_path, monkeypatch):
    """A private home with a secret, and a place for mirrors."""
    tmp_path.chmod(0o700)
    (tmp_path / "secret").write_text("token")
    monkeypatch.setenv("HOME", str(tmp_path))
    with tempfile.TemporaryDirectory() as place:
        Path(place).chmod(0o755)
        monkeypatch.setattr(mirrors, "MIRRORS", Path(place) / "tools")
        mirrors.mirror.cache_clear()
        yield tmp_path
    mirrors.mirror.cache_clear()
    assert tmp_path.stat().st_mode & 0o777 == 0o700


def printed(code, language, wanted, tier, **settings):
    tests = [{"stdin": "", "stdout": wanted}]
    problem = Problem(problem_id="p", prompt="?", language=language, judge="stdio", tests=tests)
    verifier = Verifier(VerifySettings(cache=False, **settings), {"p": problem})
    if tier == LANDLOCK:
        verifier.sandbox.close()
        verifier.sandbox, places = Sandbox(LANDLOCK), verifier.sandbox.places
        verifier.sandbox.places = places
    try:
        verdict = verifier.verify({"sample_id": "s", "problem_id": "p", "code": code})
    finally:
        verifier.sandbox.close()
    assert verdict["outcome"] == "passed", verdict["diagnostics"]


@pytest.mark.parametrize("tier", ["best", LANDLOCK])
def test_a_compiler(home, tier):
    (home / "sdk/bin").mkdir(parents=True)
    (home / "sdk/own.h").write_text("#define OWN 42\n")
    (home / "sdk/bin/gcc").write_text(f'#!/bin/sh\nexec /usr/bin/gcc -I{home}/sdk/ "$@"\n')
    (home / "sdk/bin/gcc").chmod(0o755)
    code = '#include <stdio.h>\n#include <own.h>\nint main(void) { printf("%d", OWN); }\n'
    printed(code, "c", "42", tier, path=str(home / "sdk/bin"))


@pytest.mark.parametrize("tier", ["best", LANDLOCK])
def test_an_environment_shows_nothing_else(home, tier):
    subprocess.run([box_python(), "-m", "venv", "--without-pip", home / "env"], check=True)
    [packages] = (home / "env/lib").glob("python*/site-packages")
    (packages / "own.py").write_text("value = 42\n")
    (home / "env/.condarc").write_text("token")
    code = (
        "import os, sys, own\n"
        f"places = ['{home}/secret', sys.prefix + '/../secret', sys.prefix + '/.condarc']\n"
        "print(own.value, any(map(os.path.exists, places)))"
    )
    printed(code, "python", "42 False", tier, python=str(home / "env"))


@pytest.mark.parametrize("links", [True, False])
def test_a_mirror_follows_its_folder(home, links, monkeypatch):
    def no_link(*_):
        raise OSError("another file system")

    if not links:
        monkeypatch.setattr(os, "link", no_link)
    (home / "sdk").mkdir()
    for name in ("changed", "removed"):
        (home / "sdk" / name).write_text("old")
    mirrors.reachable(home / "sdk")
    for name in ("changed", "removed"):
        (home / "sdk" / name).unlink()
    (home / "sdk/changed").write_text("newer")
    mirrors.mirror.cache_clear()
    mirror = mirrors.reachable(home / "sdk")
    assert {file.name: file.read_text() for file in mirror.iterdir()} == {"changed": "newer"}


def test_the_home_itself_is_never_mirrored(home):
    with pytest.raises(ResourceError, match="holds a user's own files"):
        mirrors.reachable(home)
