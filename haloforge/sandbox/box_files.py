"""Makes the files and mounts of a sandbox.

Part of the spawner, which runs without this package: only the standard library is available.
"""

import marshal
import os
import stat
from typing import Any

from haloforge.sandbox.guards import call

BOX = "/box"
STDOUT = "/dev/stdout"
TREE, FIXED_TREE = ".", "./"
"""The names of a request's files that hold a whole tree (see `trees.py`). The program cannot change
the second one, but can create files beside its top entries."""
ARCHIVE = "././"
"""The name of a request's file that the program never sees. TREE may name slices of it."""
ALL_IS_STACK = "10000-20000 ---p 0 00:00 0\n20000-ffffffffffff rw-p 0 00:00 0 [stack]\n"
"""A /proc/self/maps that tells nothing, but lets libc work out the bounds of the main stack."""
TEMPORARY, SHARED_MEMORY = "/tmp", "/dev/shm"
ETC = {
    "passwd": "nobody:x:65534:65534:nobody:/tmp:/bin/sh\n",
    "group": "nogroup:x:65534:\n",
    "hosts": f"127.0.0.1 localhost {os.uname().nodename}\n::1 ip6-localhost\n",
    "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
}
"""Files of /etc that a project's tests get in place of the host's."""
WORKSPACE_DEV = "/.dev"
"""The /dev of a workspace's commands, in which /dev/fd and /dev/stdin lead to their descriptors."""
WORKSPACE_PROC = f"{WORKSPACE_DEV}/.proc"
MS_RDONLY, MS_NOSUID, MS_NODEV, MS_REMOUNT, MS_BIND = 1, 2, 4, 32, 4096
MS_NOEXEC, MS_REC = 8, 16384


def copy(source: int, target: int, size: int, start: int = 0) -> None:
    """Copy up to `size` bytes of a file, whose offset stays: other sandboxes may be reading it."""
    done = 0
    while done < size and (more := os.sendfile(target, source, start + done, size - done)):
        done += more


def mount_folder(request: dict[str, Any], fds: list[int]) -> None:
    """Mount a new tmpfs: a part of it is the sandbox's folder, the rest is read-only in /proc."""
    options = f"mode=0755,size={request['size']},nr_inodes={request['inodes']}"
    safe = MS_NOSUID | MS_NODEV
    call("mount", b"box", b"/proc", b"tmpfs", safe, options.encode())
    os.mkdir("/proc/box")
    if stat.S_ISREG(os.fstat(fds[request["streams"][0]]).st_mode):
        write_files({"stdin": request["streams"][0]}, fds, "/proc")  # /dev/stdin links to it
    if request["into_file"]:
        os.close(os.open("/proc/stdout", os.O_CREAT | os.O_WRONLY, 0o644))
        call("mount", b"/proc/stdout", STDOUT.encode(), None, MS_BIND, None)
    if request["executable"]:
        os.mkdir("/proc/self")
        os.symlink(request["executable"], "/proc/self/exe")
    if request["maps"]:
        with open("/proc/self/maps", "w") as maps:
            maps.write(ALL_IS_STACK)
    if request["scratch"]:
        mount_scratch(request["scratch"])
    call("mount", b"/proc/box", BOX.encode(), None, MS_BIND, None)
    call("mount", None, b"/proc", None, MS_REMOUNT | MS_BIND | MS_RDONLY | safe, None)


def mount_scratch(folders: list[str]) -> None:
    """Give a project's tests their files in /etc, and these writable folders in the same tmpfs."""
    for name, text in ETC.items():
        with open(f"/proc/{name}", "w") as file:
            file.write(text)
    for folder in folders:
        os.makedirs(own := f"/proc{folder}")
        for name in os.listdir(folder):  # a toolchain or an environment may be installed there
            if os.path.islink(entry := f"{folder}/{name}"):
                os.symlink(os.readlink(entry), f"{own}/{name}")
            else:
                os.mkdir(f"{own}/{name}")
                bind(entry, f"{own}/{name}")
        bind(own, folder)


def mount_descriptors() -> None:
    """Lets programs open their own descriptors by name. Only a real proc file system can do that.
    This one shows just the processes of this sandbox, which needs a mount namespace of its own."""
    flags = MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC
    call("mount", b"proc", WORKSPACE_PROC.encode(), b"proc", flags, b"subset=pid")
    if os.path.isdir(SHARED_MEMORY):
        bind(SHARED_MEMORY, f"{WORKSPACE_DEV}/shm")
    bind(WORKSPACE_DEV, "/dev")


def bind(source: str, target: str, read_only: bool = False) -> None:
    call("mount", os.fsencode(source), os.fsencode(target), None, MS_BIND | MS_REC, None)
    if read_only:
        flags = MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV
        call("mount", None, os.fsencode(target), None, flags, None)


def write_files(files: dict[str, int], fds: list[int], folder: str) -> None:
    """Copy the descriptors at these indexes into files in `folder`."""
    archive = fds[files.pop(ARCHIVE)] if ARCHIVE in files else -1
    for name, index in list(files.items()):
        if name == TREE:
            files.update(dict.fromkeys(write_tree(fds[index], folder, archive), index))
            continue
        if "/" in name:
            os.makedirs(os.path.dirname(f"{folder}/{name}"), exist_ok=True)
        file = os.open(f"{folder}/{name}", os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o755)
        copy(fds[index], file, os.fstat(fds[index]).st_size)
        os.close(file)


def write_tree(source: int, folder: str, archive: int = -1) -> list[str]:
    """Create the files, links and folders of a packed tree in `folder`, and return their paths."""
    tree, times = marshal.loads(os.pread(source, os.fstat(source).st_size, 0))
    for name, content in tree.items():
        path = f"{folder}/{name}"
        os.makedirs(path if content is None else os.path.dirname(path), exist_ok=True)
        if isinstance(content, str):
            os.symlink(content, path)
        elif content is not None:
            with open(os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o755), "wb") as file:
                if isinstance(content, bytes):
                    file.write(content)
                else:
                    start, size = content
                    copy(archive, file.fileno(), size, start)
            if name in times:
                os.utime(path, ns=(times[name], times[name]))
    return list(tree)


def fix_tree(names: list[str], folder: str, mounts: bool) -> None:
    """Make these files read-only. Without `mounts` that is done by their modes, which the program
    may not change, but it can then still rename the top entries."""
    for top in {name.partition("/")[0] for name in names}:
        path = f"{folder}/{top}"
        if os.path.islink(path):
            continue
        if mounts:
            bind(path, path, read_only=True)
            continue
        for inner, folders, files in os.walk(path):
            for name in (*folders, *files):
                if not os.path.islink(f"{inner}/{name}"):
                    os.chmod(f"{inner}/{name}", 0o555)
        os.chmod(path, 0o555)


def fix_files(names: list[str], folder: str, mounts: bool) -> None:
    """Make single files of a writable tree read-only. With `mounts`, neither they nor the folders
    above them can be renamed."""
    above = {name[:at] for name in names for at, letter in enumerate(name) if letter == "/"}
    for name in sorted(above) if mounts else ():
        bind(f"{folder}/{name}", f"{folder}/{name}")
    for path in (f"{folder}/{name}" for name in names):
        if mounts:
            bind(path, path, read_only=True)
        else:
            os.chmod(path, 0o555)
