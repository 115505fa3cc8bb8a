"""Confines the calling process by dropping capabilities and applying Landlock and a seccomp filter.

This module runs in the spawner, the process that forks each sandbox, where haloforge is not
installed. It may import only the standard library and the spawner's other modules.
"""

from __future__ import annotations

import ctypes
import os
import stat
import struct
from typing import Any

OWN_PID = 0x5E1F5E1F
"""The placeholder for the program's PID in a system-call filter. It is larger than any real PID.
`install_filter` replaces it, because the filter is built before the process exists."""

# These constants for prctl, capset and seccomp come from the kernel's headers.
PR_SET_PDEATHSIG = 1
PR_SET_SECCOMP = 22
PR_SET_CHILD_SUBREAPER = 36
PR_SET_NO_NEW_PRIVS = 38
CAPABILITY_VERSION_3 = 0x20080522
SECCOMP_MODE_FILTER = 2
# Landlock's three system calls have the same numbers on every architecture.
CREATE_RULESET = 444
ADD_RULE = 445
RESTRICT_SELF = 446
ONLY_VERSION = 1  # This flag asks for Landlock's version, instead of creating a ruleset.
PATH_BENEATH = 1  # This type of Landlock rule covers a path and everything below it.
# These bits are Landlock's file access rights.
EXECUTE = 1
WRITE_FILE = 2
READ_FILE = 4
READ_DIR = 8
RIGHTS_OF_VERSION_1 = 0b1_1111_1111_1111  # These are the four rights above, and nine more.
REFER = 1 << 13
TRUNCATE = 1 << 14
IOCTL_DEV = 1 << 15
# The access rights that apply to a file, as opposed to a folder.
RIGHTS_OF_FILES = EXECUTE | WRITE_FILE | READ_FILE | TRUNCATE | IOCTL_DEV
# These bits are Landlock's rights for the network.
BIND_TCP = 1
CONNECT_TCP = 2
# These bits are Landlock's scopes: the things that can be kept from reaching outside the sandbox.
SCOPE_ABSTRACT_SOCKETS = 1
SCOPE_SIGNALS = 2

# PyDLL keeps holding Python's global interpreter lock during a call, which a fork needs.
libc: Any = ctypes.PyDLL(None, use_errno=True)
libc.capset.argtypes = [ctypes.c_char_p] * 2
libc.mount.argtypes = [ctypes.c_char_p] * 3 + [ctypes.c_ulong, ctypes.c_char_p]
libc.prctl.argtypes = [ctypes.c_int] + [ctypes.c_ulong] * 4
libc.signal.argtypes = [ctypes.c_int, ctypes.c_void_p]
libc.sigprocmask.argtypes = [ctypes.c_int, ctypes.c_char_p, ctypes.c_void_p]
# A system call takes its number and at most four arguments here.
libc.syscall.argtypes = [ctypes.c_long] * 5
libc.syscall.restype = ctypes.c_long
# This looks up `fork` and `unshare` once in the spawner, instead of again in each sandbox.
libc.fork.argtypes = None
libc.unshare.argtypes = None


def call(name: str, *arguments: Any) -> int:
    """Calls a function of the C library. Raises OSError if it returns -1."""
    result: int = getattr(libc, name)(*arguments)
    if result == -1:
        code = ctypes.get_errno()
        raise OSError(code, f"{name}: {os.strerror(code)}")
    return result


def syscall(number: int, *arguments: int) -> int:
    """Makes a system call. Raises OSError if it fails."""
    padding = [0] * (4 - len(arguments))
    return call("syscall", number, *arguments, *padding)


def prctl(option: int, value: int, more: int = 0) -> None:
    """Sets an attribute of this process with prctl. Raises OSError if that fails."""
    call("prctl", option, value, more, 0, 0)


def landlock_version() -> int:
    """Returns the kernel's Landlock ABI version, or 0 if the kernel has no Landlock."""
    try:
        return syscall(CREATE_RULESET, 0, 0, ONLY_VERSION)
    except OSError:
        return 0


def bind_to_parent(parent: int, number: int) -> None:
    """Asks the kernel to send this process the signal `number` when its parent dies. Raises OSError
    if the parent has already died."""
    prctl(PR_SET_PDEATHSIG, number)
    if os.getppid() != parent:
        raise ProcessLookupError("the verifier's process died before it could start the program")


def drop_capabilities() -> None:
    """Drops all capabilities, and prevents this process from gaining any by running another
    program."""
    prctl(PR_SET_NO_NEW_PRIVS, 1)
    # The 24 zero bytes are the empty effective, permitted and inheritable sets.
    call("capset", struct.pack("Ii", CAPABILITY_VERSION_3, 0), bytes(24))


def restrict(
    folder: str,
    folder_is_writable: bool,
    readable: list[str],
    writable: list[str],
    abi: int,
    listed: list[str] | None = None,
    tcp: bool = False,
) -> None:
    """Restricts this process with Landlock, whose ABI version is `abi`.

    The process may read and execute files below `readable` and below its working `folder`. It has
    full access below `writable`, and below `folder` if `folder_is_writable` is set. It may only
    list the folders below `listed`. Missing paths are skipped.

    Everything else that this ABI version covers is denied: other files, TCP (unless `tcp` is set),
    and signals and abstract sockets that reach outside the sandbox.
    """
    all_file_rights = _file_rights(abi)
    ruleset = _create_ruleset(abi, all_file_rights, tcp)
    if folder_is_writable:
        writable = [folder, *writable]
    # If a path is in several lists, the later and wider rights win.
    rights_of_path = dict.fromkeys(listed or (), READ_DIR)
    rights_of_path |= dict.fromkeys([folder, *readable], EXECUTE | READ_FILE | READ_DIR)
    rights_of_path |= dict.fromkeys(writable, all_file_rights)
    for path, allowed in rights_of_path.items():
        try:
            fd = os.open(path, os.O_PATH)
        except FileNotFoundError:
            continue
        if not stat.S_ISDIR(os.fstat(fd).st_mode):
            allowed &= RIGHTS_OF_FILES & all_file_rights
        # The rule is a `struct landlock_path_beneath_attr`: the allowed rights and a descriptor.
        rule = (ctypes.c_uint64 * 2)(allowed, fd)
        syscall(ADD_RULE, ruleset, PATH_BENEATH, ctypes.addressof(rule))
        os.close(fd)
    syscall(RESTRICT_SELF, ruleset)
    os.close(ruleset)


def _file_rights(abi: int) -> int:
    """Returns all file access rights that this version of Landlock knows."""
    rights = RIGHTS_OF_VERSION_1
    if abi >= 2:
        rights |= REFER
    if abi >= 3:
        rights |= TRUNCATE
    if abi >= 5:
        rights |= IOCTL_DEV
    return rights


def _create_ruleset(abi: int, file_rights: int, allows_tcp: bool) -> int:
    """Returns the descriptor of a new Landlock ruleset, which denies everything that this version
    can restrict until rules allow it."""
    # `struct landlock_ruleset_attr` has one mask for each kind of restriction. Older versions
    # expect a shorter struct, without the later masks.
    masks = [file_rights]
    if abi >= 4:
        masks.append(0 if allows_tcp else BIND_TCP | CONNECT_TCP)
    if abi >= 6:
        masks.append(SCOPE_ABSTRACT_SOCKETS | SCOPE_SIGNALS)
    attributes = (ctypes.c_uint64 * len(masks))(*masks)
    return syscall(CREATE_RULESET, ctypes.addressof(attributes), ctypes.sizeof(attributes))


def install_filter(program: bytes) -> None:
    """Installs a seccomp filter in this process. `program` is an array of `struct sock_filter`."""
    program = program.replace(struct.pack("I", OWN_PID), struct.pack("I", os.getpid()))
    code = ctypes.create_string_buffer(program, len(program))
    # This packs a `struct sock_fprog`: the number of 8-byte instructions, and their address.
    filters = struct.pack("HP", len(program) // 8, ctypes.addressof(code))
    header = ctypes.create_string_buffer(filters, len(filters))
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(header))
