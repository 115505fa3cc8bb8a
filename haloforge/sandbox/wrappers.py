"""Builds the command prefixes that drop the spawner's privileges and put it in namespaces.

The file system that bubblewrap builds for the spawner here is the root of all its sandboxes. Each
of them then mounts its own writable folder at BOX, and its own fake /proc, which is a folder of
ordinary files. A workspace's commands need a real proc file system for /dev/fd, so they get a
separate /dev, which is prepared at WORKSPACE_DEV.
"""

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
from haloforge.sandbox.hiding import hiding_mount_options
from haloforge.sandbox.limits import hard_limited
from haloforge.sandbox.mirrors import UNPRIVILEGED
from haloforge.sandbox.places import Places

DEVICES = ("/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom")
_PROC_SUBSET_SINCE = (5, 8)  # The first version of Linux that can mount proc with `subset=pid`.


def unprivileged() -> list[str]:
    """Returns the command prefix that gives the spawner the largest allowed stack, and that
    switches to an unprivileged user if this process is root."""
    stack = hard_limited(resource.RLIMIT_STACK, resource.RLIM_INFINITY)
    size = "unlimited" if stack == resource.RLIM_INFINITY else stack
    argv = ["prlimit", f"--stack={size}", "--"]
    if os.geteuid() == 0:
        ids = [f"--reuid={UNPRIVILEGED}", f"--regid={UNPRIVILEGED}", "--clear-groups"]
        argv += ["setpriv", *ids, "--"]
    return argv


def in_bubblewrap(program: str, folders: Mapping[str, str], places: Places) -> list[str]:
    """Returns the bubblewrap command that mounts `folders` read-only, apart from the paths that
    `places` hides. `program` is the bubblewrap binary. `folders` maps each path in the sandbox to a
    path on the host."""
    argv = [program, "--unshare-user", "--unshare-all", "--as-pid-1", "--new-session"]
    # The spawner needs CAP_SYS_ADMIN to give each sandbox its own namespaces and mounts.
    argv += ["--cap-add", "CAP_SYS_ADMIN", "--perms", "0755", "--dir", "/etc"]
    # Entering a workspace's mount namespace needs this capability. Programs themselves run without
    # any capabilities.
    argv += ["--cap-add", "CAP_SYS_CHROOT"]
    argv += ["--perms", "0755", "--dir", "/dev"]
    for name, path in folders.items():
        if Path(path).is_symlink():
            argv += ["--symlink", str(Path(path).readlink()), name]
        else:
            # A missing path is tolerated, because the folder of precompiled headers may have been
            # deleted.
            argv += ["--ro-bind-try", path, name]
    argv += hiding_mount_options(folders, places.hidden)
    for name in DEVICES:
        argv += ["--dev-bind", name, name]
    argv += ["--perms", "0755", "--dir", BOX, "--perms", "0755", "--dir", "/proc"]
    # Scripts often open /dev/stdin, which normally links into /proc.
    argv += ["--symlink", "/proc/stdin", "/dev/stdin", "--symlink", "/dev/null", "/dev/stderr"]
    # If a sandbox's standard output is a file, the sandbox mounts that file over this path.
    argv += ["--dev-bind", "/dev/null", STDOUT]
    if can_mount_proc(program):
        argv += _workspace_devices()
    # A project's tests expect /tmp, /dev/shm and files such as /etc/passwd. Each sandbox writes
    # those files into its fake /proc.
    if places.runs_project_tests:
        argv += ["--dir", TEMPORARY, "--dir", SHARED_MEMORY]
        for name in ETC:
            argv += ["--symlink", f"/proc/{name}", f"/etc/{name}"]
    # /tmp links to the sandbox's folder, unless compilers or packages are mounted below /tmp.
    elif not any(name.startswith("/tmp/") for name in folders):
        argv += ["--symlink", BOX, "/tmp"]
    return [*argv, "--remount-ro", "/", "--"]


@cache
def can_mount_proc(program: str) -> bool:
    """Returns whether the bubblewrap binary `program` can mount a proc file system. The kernel
    refuses this in a container that masks parts of its /proc, as Docker does by default."""
    version = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))
    mounts = ["--ro-bind", "/", "/", "--proc", "/proc"]
    command = [*unprivileged(), program, "--unshare-user", "--unshare-pid", *mounts, "true"]
    try:
        probe = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except OSError:  # The same error is reported later, when the spawner is started.
        return False
    return probe.returncode == 0 and version >= _PROC_SUBSET_SINCE


def _workspace_devices() -> list[str]:
    """Returns the bubblewrap arguments that prepare a second /dev, in which /dev/fd works once a
    sandbox has mounted its own proc file system there."""
    argv = ["--perms", "0755", "--dir", WORKSPACE_DEV, "--dir", f"{WORKSPACE_DEV}/shm"]
    for name in DEVICES:
        argv += ["--dev-bind", name, f"{WORKSPACE_DEV}/{Path(name).name}"]
    argv += ["--symlink", f"{Path(WORKSPACE_PROC).name}/self/fd", f"{WORKSPACE_DEV}/fd"]
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        argv += ["--symlink", f"fd/{number}", f"{WORKSPACE_DEV}/{name}"]
    # The kernel allows a new proc file system only in a namespace that already has one, so one is
    # mounted here. It would show the processes of all sandboxes, so an empty folder is mounted over
    # its parent.
    argv += ["--proc", f"{WORKSPACE_PROC}/covered"]
    return [*argv, "--tmpfs", WORKSPACE_PROC, "--remount-ro", WORKSPACE_PROC]
