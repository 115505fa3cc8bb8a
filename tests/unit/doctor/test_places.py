"""Where compilers are searched, as `halo-forge doctor` reports it."""

import os

import pytest

from haloforge.doctor import judging
from haloforge.doctor.finding import Status, ok
from haloforge.sandbox import places
from haloforge.sandbox.places import Places
from haloforge.verify import toolchains


def program(folder, name, script):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / name).write_text(f"#!/bin/sh\n{script}\n")
    (folder / name).chmod(0o755)


@pytest.fixture
def searched(tmp_path, monkeypatch):
    """The system's folder of programs and one of an unprivileged user."""
    system, own = tmp_path / "system", tmp_path / "sdk" / "bin"
    program(system, "apt-get", "true")
    own.mkdir(parents=True)
    monkeypatch.setattr(places, "SYSTEM_PATH", str(system))
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    monkeypatch.setenv("PATH", f"{own}:{system}")

    def forget():
        toolchains.version.cache_clear()
        places._find.cache_clear()

    forget()
    yield system, own
    forget()


def test_a_missing_compiler_and_how_to_install_it(searched):
    found = judging.check_toolchain("gcc", needed=True)
    assert found.status is Status.FAULT and found.found == "cpp needs g++; c needs gcc"
    assert found.advice == "sudo apt-get install -y g++ gcc"
    assert judging.check_toolchain("rust", needed=False).status is Status.WARNING
    (searched[0] / "apt-get").unlink()
    advice = "Install your system's equivalent of these Debian packages: g++."
    assert judging.install("g++") == advice


@pytest.mark.compiler
def test_a_compiler_that_does_not_run(searched):
    program(searched[0], "rustc", "exit 1")
    found = judging.check_toolchain("rust", needed=True)
    assert found.status is Status.FAULT and "does not run" in found.found


@pytest.mark.compiler
def test_a_compiler_of_the_user_s_own_comes_after_the_system_s(searched):
    system, own = searched
    program(own, "rustc", "echo rustc 9.9.9")
    assert judging.check_toolchain("rust", needed=True) == ok("toolchain rust", "9.9.9 (rust)")
    program(system, "rustc", "echo rustc 1.2.3")
    toolchains.version.cache_clear()
    places._find.cache_clear()
    assert judging.check_toolchain("rust", needed=True) == ok("toolchain rust", "1.2.3 (rust)")
    named = Places(first=(str(own),))
    assert judging.check_toolchain("rust", True, named) == ok("toolchain rust", "9.9.9 (rust)")


def test_a_compiler_that_only_root_may_run(searched, monkeypatch):
    own = searched[1]
    program(own, "rustc", "echo rustc 9.9.9")
    (own / "rustc").chmod(0o700)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    found = judging.check_toolchain("rust", needed=True).found
    advice = f"run `chmod -R o+rX {own.parent}`"
    assert found == f"rust: rustc is in {own}, but only root may run it; {advice}"
