"""The checks of `halo-forge doctor` for the toolchains and the sandbox.

Several toolchains may share a name, as `gcc` does for C and C++. The sandbox is tested with
attempts to escape it. Each check returns a `Finding`, which is ok, a warning or a fault, and has a
title, what was found, and optional advice.
"""

import os
import shutil
import warnings
from dataclasses import replace
from pathlib import Path

from haloforge.doctor.finding import Finding, Status, fault, ok, warning
from haloforge.doctor.machine import check_system
from haloforge.errors import HaloforgeError, ResourceError
from haloforge.sandbox.base import LANDLOCK
from haloforge.sandbox.places import Places
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchain_check import require_working_toolchain
from haloforge.verify.toolchains import (
    AUTO,
    DEFAULT_PLACES,
    Toolchain,
    as_installed,
    configured,
    language_of,
    select,
    toolchains,
    version,
)

DEFAULT = ("gcc", "python")
"""The toolchains that the bundled problems use. They are required if the verifier is `auto`."""


def needed_toolchains(settings: VerifySettings) -> list[Toolchain]:
    """Returns the toolchains that the configured verifier needs.

    The list is empty for a custom verifier, because it may use any toolchain.
    """
    if settings.custom_source() is not None:
        return []
    names = DEFAULT if settings.verifier == AUTO else (settings.verifier,)
    # A user's YAML file may define a language (named in `fence`) or change a known one (named in
    # `extends`). The toolchains of these languages are needed too.
    custom_languages = {
        language_of(file.fence or file.extends or "") for file in settings.languages
    }
    needed = [toolchain for toolchain in toolchains() if toolchain.name in names]
    for language in sorted(filter(None, custom_languages)):
        if default_toolchain := select(AUTO, language, None):
            needed.append(default_toolchain)
    return [
        configured(toolchain, settings.languages, settings.places())
        for toolchain in dict.fromkeys(needed)
    ]


def check_toolchain(name: str, needed: bool, places: Places = DEFAULT_PLACES) -> Finding:
    """Checks that a toolchain is installed, and reports its version for each language.

    A missing toolchain is a fault if it is `needed`, and otherwise a warning. `places` says where
    to look for its programs.
    """
    title = f"toolchain {name}"
    versions = []
    missing_packages = []
    reasons = []
    for toolchain in toolchains():
        if toolchain.name != name:
            continue
        try:
            number = version(toolchain, places).removeprefix(f"{name} ")
            versions.append(f"{number} ({toolchain.language})")
        except ResourceError as error:
            missing_packages.append(toolchain.package)
            reasons.append(error.reason)
    if not missing_packages:
        variants = (as_installed(each, places) for each in toolchains() if each.name == name)
        for toolchain in variants:
            if toolchain.missing_component:
                advice = "Run cluster/install-toolchains.sh to install the missing part."
                return warning(
                    title, f"{', '.join(versions)}, without {toolchain.missing_component}", advice
                )
        return ok(title, ", ".join(versions))
    missing = "; ".join(dict.fromkeys(reasons))
    missing += "" if needed else "; you need it only for problems in that language"
    advice = install(" ".join(dict.fromkeys(missing_packages)))
    make_finding = fault if needed else warning
    return make_finding(title, "; ".join([*versions, missing]), advice)


def install(packages: str) -> str:
    """Returns the command with which the current user can install the Debian `packages`."""
    if shutil.which("apt-get") is None:
        return f"Install your system's equivalent of these Debian packages: {packages}."
    return f"{'' if os.geteuid() == 0 else 'sudo '}apt-get install -y {packages}"


def check_sandbox(settings: VerifySettings, system: str | None = None) -> Finding:
    """Finds the sandbox tier that withstands all test attacks on this machine.

    It also checks that a program in each needed language compiles and runs in that sandbox.
    """
    name = "sandbox"
    # The sandbox needs Linux. `system` overrides the name of the operating system.
    if (linux := check_system(system)).status is Status.FAULT:
        return replace(linux, name=name)
    if settings.unsafe_no_sandbox:
        found = "verify.unsafe_no_sandbox: model-written code would run with your user's rights"
        return fault(name, found, "Remove the setting verify.unsafe_no_sandbox.")
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        try:
            sandbox = Sandbox.probe(settings)
        except ResourceError as error:
            return fault(name, error.reason, _sandbox_advice())
    needed = needed_toolchains(settings)
    try:
        problems = [
            problem
            for toolchain in needed
            if (problem := _toolchain_error(toolchain, sandbox, settings))
        ]
    finally:
        sandbox.close()
    if problems:
        advice = "If the toolchain also fails outside the sandbox, reinstall it."
        return fault(name, f"{sandbox.tier}: {'; '.join(problems)}", advice)
    found = f"{sandbox.tier}, which blocked all test attacks"
    if sandbox.tier == LANDLOCK:  # Landlock alone is weaker, and a caught warning says why.
        reason = next((str(each.message) for each in caught if LANDLOCK in str(each.message)), "")
        return warning(name, f"{found}: {reason}", _sandbox_advice())
    if languages := ", ".join(dict.fromkeys(toolchain.language for toolchain in needed)):
        found += f"; programs in {languages} compile and run in it"
    return ok(name, found)


def _toolchain_error(
    toolchain: Toolchain, sandbox: Sandbox, settings: VerifySettings
) -> str | None:
    """Compiles and runs a small program, and returns the error message, or None if it works.

    A missing compiler also gives None, because `check_toolchain` reports that.
    """
    try:
        version(toolchain, sandbox.places)
    except ResourceError:
        return None
    try:
        require_working_toolchain(
            select(toolchain.name, toolchain.language, None) or toolchain, sandbox, settings
        )
    except HaloforgeError as error:
        return str(error)
    return None


def _sandbox_advice() -> str:
    """Returns the steps that let the bubblewrap sandbox work on this machine or container."""
    lines = ["sudo apt-get install -y bubblewrap util-linux python3"]
    if Path("/proc/sys/kernel/apparmor_restrict_unprivileged_userns").exists():
        lines.append("sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0")
    if Path("/.dockerenv").exists():
        options = "--security-opt seccomp=unconfined --security-opt apparmor=unconfined"
        lines.append(f"Start the container with {options}")
    return "\n".join(lines)
