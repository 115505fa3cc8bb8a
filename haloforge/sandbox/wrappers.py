"""The commands that wrap a spawner: they drop its privileges and give it namespaces."""

import os
import re
import resource
import subprocess
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from haloforge.sandbox.box_files import (
    BOX,
    ETC,
    SHARED_MEMORY,
    STDOUT,
    TEMPORARY,
    WORKSPACE_DEV,
    WORKSPACE_PROC,
)
from haloforge.sandbox.hiding import covering
from haloforge.sandbox.limits import UNPRIVILEGED, hard_limited
from haloforge.sandbox.places import Places

DEVICES = ("/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom")
_PROC_SUBSET_SINCE = (5, 8)  # the version of Linux


def unprivileged() -> list[str]:
    """The prefix of the spawner's command: an unlimited stack, and an unprivileged user."""
    stack = hard_limited(resource.RLIMIT_STACK, resource.RLIM_INFINITY)
    size = "unlimited" if stack == resource.RLIM_INFINITY else stack
    argv = ["prlimit", f"--stack={size}", "--"]
    if os.geteuid() == 0:
        ids = [f"--reuid={UNPRIVILEGED}", f"--regid={UNPRIVILEGED}", "--clear-groups"]
        argv += ["setpriv", *ids, "--"]
    return argv


def in_bubblewrap(program: str, folders: Mapping[str, str], places: Places) -> list[str]:
    """The command that mounts `folders`, from their path in sandboxes to that on the host, without
    what `places` hides in them."""
    argv = [program, "--unshare-user", "--unshare-all", "--as-pid-1", "--new-session"]
    argv += ["--cap-add", "CAP_SYS_ADMIN", "--perms", "0755", "--dir", "/etc"]
    argv += ["--cap-add", "CAP_SYS_CHROOT"]  # to enter a workspace; programs have no capabilities
    argv += ["--perms", "0755", "--dir", "/dev"]
    for name, path in folders.items():
        if Path(path).is_symlink():
            argv += ["--symlink", str(Path(path).readlink()), name]
        else:
            argv += ["--ro-bind-try", path, name]  # the headers' folder may be deleted
    argv += covering(folders, places.hidden)
    for name in DEVICES:
        argv += ["--dev-bind", name, name]
    argv += ["--perms", "0755", "--dir", BOX, "--perms", "0755", "--dir", "/proc"]
    # Scripts like to open /dev/stdin, which usually links into /proc.
    argv += ["--symlink", "/proc/stdin", "/dev/stdin", "--symlink", "/dev/null", "/dev/stderr"]
    # A sandbox that prints into a file mounts that here.
    argv += ["--dev-bind", "/dev/null", STDOUT]
    if can_mount_proc(program):
        argv += _workspace_devices()
    if places.hosts_tests:
        argv += ["--dir", TEMPORARY, "--dir", SHARED_MEMORY]
        for name in ETC:
            argv += ["--symlink", f"/proc/{name}", f"/etc/{name}"]
    elif not any(name.startswith("/tmp/") for name in folders):  # compilers or packages in there
        argv += ["--symlink", BOX, "/tmp"]
    return [*argv, "--remount-ro", "/", "--"]


@cache
def can_mount_proc(program: str) -> bool:
    """Whether this bubblewrap can mount a proc file system. The kernel refuses that in a container
    that masks parts of its own, as Docker does by default."""
    version = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))
    mounts = ["--ro-bind", "/", "/", "--proc", "/proc"]
    command = [*unprivileged(), program, "--unshare-user", "--unshare-pid", *mounts, "true"]
    try:
        probe = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except OSError:  # starting the spawner reports it
        return False
    return probe.returncode == 0 and version >= _PROC_SUBSET_SINCE


def _workspace_devices() -> list[str]:
    """The arguments that prepare WORKSPACE_DEV for `mount_descriptors`."""
    argv = ["--perms", "0755", "--dir", WORKSPACE_DEV, "--dir", f"{WORKSPACE_DEV}/shm"]
    for name in DEVICES:
        argv += ["--dev-bind", name, f"{WORKSPACE_DEV}/{Path(name).name}"]
    argv += ["--symlink", f"{Path(WORKSPACE_PROC).name}/self/fd", f"{WORKSPACE_DEV}/fd"]
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        argv += ["--symlink", f"fd/{number}", f"{WORKSPACE_DEV}/{name}"]
    # The kernel allows a new proc file system only in a namespace that already has one. That one
    # shows all sandboxes, so an empty folder is mounted over its parent.
    argv += ["--proc", f"{WORKSPACE_PROC}/covered"]
    return [*argv, "--tmpfs", WORKSPACE_PROC, "--remount-ro", WORKSPACE_PROC]
