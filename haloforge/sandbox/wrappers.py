"""The commands that wrap a spawner: they drop its privileges and give it namespaces."""

import os
import resource
from collections.abc import Mapping
from pathlib import Path

from haloforge.sandbox.box_files import BOX, ETC, SHARED_MEMORY, STDOUT, TEMPORARY
from haloforge.sandbox.hiding import covering
from haloforge.sandbox.limits import UNPRIVILEGED, hard_limited
from haloforge.sandbox.places import Places

DEVICES = ("/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom")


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
    if places.hosts_tests:
        argv += ["--dir", TEMPORARY, "--dir", SHARED_MEMORY]
        for name in ETC:
            argv += ["--symlink", f"/proc/{name}", f"/etc/{name}"]
    elif not any(name.startswith("/tmp/") for name in folders):  # compilers or packages in there
        argv += ["--symlink", BOX, "/tmp"]
    return [*argv, "--remount-ro", "/", "--"]
