"""Creates the files and mounts of a sandbox.

A request is the dictionary that describes a sandbox to start. It comes with a list of
open file descriptors, `fds`, and refers to them by index. To "fix" files means to make
them read-only.

A sandbox with Linux namespaces has no real /proc. It gets one tmpfs (a file system in memory) at
that path instead. All of its files are stored there, so that one size limit covers them all:

    /proc/box       mounted again at /box, as the writable working folder
    /proc/tmp       mounted again at /tmp, for a project's tests
    /proc/stdout    mounted again at /dev/stdout, if the output is a file
    /proc/stdin     a copy of the input, to which /dev/stdin links
    /proc/passwd    the file to which /etc/passwd links, and likewise for the others in ETC
    /proc/self/     made-up versions of the files that programs expect in a real /proc

This module runs in the spawner, the process that forks each sandbox, where haloforge is not
installed. It may import only the standard library and the spawner's other modules.
"""

import marshal
import os
import stat
from typing import Any

from haloforge.sandbox.guards import call

BOX = "/box"  # The working folder of a sandboxed program.
STDOUT = "/dev/stdout"
# The next three names cannot be the names of real files, so a request uses them as special names.
TREE = "."
"""The special file name in a request whose content is a packed tree, which is unpacked into
the sandbox's working folder."""
READ_ONLY_TREE = "./"
"""The special file name in a request whose content is a packed tree of read-only files. The program
cannot change them, but it can create files beside the tree's top-level entries."""
ARCHIVE = "././"
"""The special file name in a request for an archive that the program never sees. An entry of TREE
may give its content as a byte range of this archive."""
ALL_IS_STACK = "10000-20000 ---p 0 00:00 0\n20000-ffffffffffff rw-p 0 00:00 0 [stack]\n"
"""The content of a fake /proc/self/maps. It reveals nothing, but lets libc work out the bounds of
the main stack."""
TEMPORARY = "/tmp"
SHARED_MEMORY = "/dev/shm"
ETC = {
    "passwd": "nobody:x:65534:65534:nobody:/tmp:/bin/sh\n",
    "group": "nogroup:x:65534:\n",
    "hosts": f"127.0.0.1 localhost {os.uname().nodename}\n::1 ip6-localhost\n",
    "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
}
"""The files in /etc that a project's tests see instead of the host's files."""
WORKSPACE_DEV = "/.dev"
"""The folder that becomes /dev for the shell commands that a model runs in an episode. In it,
/dev/fd and /dev/stdin lead to each command's descriptors."""
WORKSPACE_PROC = f"{WORKSPACE_DEV}/.proc"
# These are flags of the system call `mount`.
MS_RDONLY = 1
MS_NOSUID = 2
MS_NODEV = 4
MS_REMOUNT = 32
MS_BIND = 4096
MS_NOEXEC = 8
MS_REC = 16384


def copy(source: int, target: int, size: int, start: int = 0) -> None:
    """Copies at most `size` bytes of `source`, from the position `start`. The offset of `source`
    does not change, because other sandboxes may be reading the same file."""
    done = 0
    while done < size:
        copied = os.sendfile(target, source, start + done, size - done)
        if not copied:  # The source has ended.
            return
        done += copied


def mount_folder(request: dict[str, Any], fds: list[int]) -> None:
    """Mounts a new tmpfs for the sandbox at /proc, in place of a real proc file system. Its
    subfolder `box` is mounted again as the writable BOX, and /proc itself is then made read-only.

    In the request, `into_file` makes standard output a file. `executable` is the target of
    /proc/self/exe, and `maps` asks for a fake /proc/self/maps, which .NET needs. `scratch` lists
    more writable folders, such as /tmp.
    """
    options = f"mode=0755,size={request['size']},nr_inodes={request['inodes']}"
    safe_flags = MS_NOSUID | MS_NODEV
    call("mount", b"box", b"/proc", b"tmpfs", safe_flags, options.encode())
    os.mkdir("/proc/box")
    stdin_index = request["streams"][0]
    if stat.S_ISREG(os.fstat(fds[stdin_index]).st_mode):  # The input is a file, and not a pipe.
        write_files({"stdin": stdin_index}, fds, "/proc")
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
    call("mount", None, b"/proc", None, MS_REMOUNT | MS_BIND | MS_RDONLY | safe_flags, None)


def mount_scratch(folders: list[str]) -> None:
    """Creates the files in /etc for a project's tests, and mounts writable `folders` such as /tmp
    from the sandbox's tmpfs."""
    for name, text in ETC.items():
        with open(f"/proc/{name}", "w") as file:
            file.write(text)
    for folder in folders:
        backing = f"/proc{folder}"
        os.makedirs(backing)
        # Existing entries stay visible, because a toolchain or an environment may be installed
        # there.
        for name in os.listdir(folder):
            entry = f"{folder}/{name}"
            if os.path.islink(entry):
                os.symlink(os.readlink(entry), f"{backing}/{name}")
            else:
                os.mkdir(f"{backing}/{name}")
                bind(entry, f"{backing}/{name}")
        bind(backing, folder)


def mount_descriptors() -> None:
    """Lets programs open their descriptors by paths such as /dev/fd/3, which needs a real proc file
    system. The mounted proc shows only this sandbox's processes. The caller must be in a separate
    mount namespace."""
    flags = MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC
    call("mount", b"proc", WORKSPACE_PROC.encode(), b"proc", flags, b"subset=pid")
    if os.path.isdir(SHARED_MEMORY):
        bind(SHARED_MEMORY, f"{WORKSPACE_DEV}/shm")
    bind(WORKSPACE_DEV, "/dev")


def bind(source: str, target: str, read_only: bool = False) -> None:
    """Makes the file or folder `source` also appear at `target`, with a bind mount."""
    call("mount", os.fsencode(source), os.fsencode(target), None, MS_BIND | MS_REC, None)
    if read_only:
        flags = MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV
        call("mount", None, os.fsencode(target), None, flags, None)


def write_files(files: dict[str, int], fds: list[int], folder: str) -> None:
    """Writes `files` into `folder`. `files` maps each name to the index in `fds` of the descriptor
    that has its content. It may include the special names TREE and ARCHIVE."""
    archive = fds[files.pop(ARCHIVE)] if ARCHIVE in files else -1
    for name, index in list(files.items()):
        if name == TREE:
            # The tree's paths are added to `files`, so that the caller knows every written name.
            paths = write_tree(fds[index], folder, archive)
            files.update(dict.fromkeys(paths, index))
            continue
        if "/" in name:
            os.makedirs(os.path.dirname(f"{folder}/{name}"), exist_ok=True)
        file = os.open(f"{folder}/{name}", os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o755)
        copy(fds[index], file, os.fstat(fds[index]).st_size)
        os.close(file)


def write_tree(source: int, folder: str, archive: int = -1) -> list[str]:
    """Creates the files, links and folders of a packed tree in `folder`, and returns their relative
    paths. `source` and `archive` are the descriptors of the packed tree and of any archive."""
    tree, modified_ns = marshal.loads(os.pread(source, os.fstat(source).st_size, 0))
    for name, content in tree.items():
        path = f"{folder}/{name}"
        if content is None:  # The entry is a folder.
            os.makedirs(path, exist_ok=True)
            continue
        os.makedirs(os.path.dirname(path), exist_ok=True)
        if isinstance(content, str):  # The entry is a symbolic link, and this is its target.
            os.symlink(content, path)
            continue
        with open(os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o755), "wb") as file:
            if isinstance(content, bytes):
                file.write(content)
            else:  # The file's bytes are in the archive.
                start, size = content
                copy(archive, file.fileno(), size, start)
        if name in modified_ns:
            os.utime(path, ns=(modified_ns[name], modified_ns[name]))
    return list(tree)


def fix_tree(names: list[str], folder: str, mounts: bool) -> None:
    """Makes a tree read-only, given the paths of its files.

    `mounts` says whether read-only bind mounts can be used. If not, file modes are used. The
    program may not change modes, but it can then still rename the top-level entries.
    """
    top_level_entries = {name.partition("/")[0] for name in names}
    for entry in top_level_entries:
        path = f"{folder}/{entry}"
        if os.path.islink(path):
            continue
        if mounts:
            bind(path, path, read_only=True)
            continue
        for parent, folders, files in os.walk(path):
            for name in (*folders, *files):
                if not os.path.islink(f"{parent}/{name}"):
                    os.chmod(f"{parent}/{name}", 0o555)
        os.chmod(path, 0o555)


def fix_files(names: list[str], folder: str, mounts: bool) -> None:
    """Makes individual files of a writable tree read-only. With `mounts`, neither the files nor
    their parent folders can be renamed."""
    if not mounts:
        for name in names:
            os.chmod(f"{folder}/{name}", 0o555)
        return
    # A mount point cannot be renamed, so each parent folder is mounted onto itself.
    for parent in sorted(_parent_folders(names)):
        bind(f"{folder}/{parent}", f"{folder}/{parent}")
    for name in names:
        bind(f"{folder}/{name}", f"{folder}/{name}", read_only=True)


def _parent_folders(names: list[str]) -> set[str]:
    """Returns all folders above these relative paths. For `a/b/c.py`, they are `a` and `a/b`."""
    parents = set()
    for name in names:
        while "/" in name:
            name = name.rpartition("/")[0]
            parents.add(name)
    return parents
