"""Confines the calling process: capabilities, Landlock and a system-call filter.

Part of the spawner, which runs without this package: only the standard library is available.
"""

from __future__ import annotations

import ctypes
import os
import stat
import struct
from typing import Any

OWN_PID = 0x5E1F5E1F
"""Placeholder in a system-call filter for the program's own PID; real PIDs are smaller."""

# From the kernel's headers. Landlock's calls have the same numbers on every machine.
PR_SET_PDEATHSIG, PR_SET_SECCOMP, PR_SET_CHILD_SUBREAPER, PR_SET_NO_NEW_PRIVS = 1, 22, 36, 38
CAPABILITY_VERSION_3, SECCOMP_MODE_FILTER = 0x20080522, 2
CREATE_RULESET, ADD_RULE, RESTRICT_SELF = 444, 445, 446
ONLY_VERSION, PATH_BENEATH = 1, 1
EXECUTE, WRITE_FILE, READ_FILE, READ_DIR, TRUNCATE, IOCTL_DEV = 1, 2, 4, 8, 1 << 14, 1 << 15
OF_FILES = EXECUTE | WRITE_FILE | READ_FILE | TRUNCATE | IOCTL_DEV

libc: Any = ctypes.PyDLL(None, use_errno=True)  # which keeps the interpreter's lock in a fork
libc.capset.argtypes = [ctypes.c_char_p] * 2
libc.mount.argtypes = [ctypes.c_char_p] * 3 + [ctypes.c_ulong, ctypes.c_char_p]
libc.prctl.argtypes = [ctypes.c_int] + [ctypes.c_ulong] * 4
libc.signal.argtypes = [ctypes.c_int, ctypes.c_void_p]
libc.sigprocmask.argtypes = [ctypes.c_int, ctypes.c_char_p, ctypes.c_void_p]
libc.syscall.argtypes = [ctypes.c_long] * 5  # the number and up to four arguments
libc.syscall.restype = ctypes.c_long
libc.fork.argtypes = libc.unshare.argtypes = None  # looked up here once, not in each sandbox


def call(name: str, *arguments: Any) -> int:
    """Call a function of the C library. Raises OSError if it returns -1."""
    result: int = getattr(libc, name)(*arguments)
    if result == -1:
        code = ctypes.get_errno()
        raise OSError(code, f"{name}: {os.strerror(code)}")
    return result


def syscall(number: int, *arguments: int) -> int:
    """Make a system call. Raises OSError if it fails."""
    return call("syscall", number, *arguments, *[0] * (4 - len(arguments)))


def prctl(option: int, value: int, more: int = 0) -> None:
    """Set an attribute of this process. Raises OSError if it fails."""
    call("prctl", option, value, more, 0, 0)


def landlock_version() -> int:
    """The kernel's version of Landlock's ABI, 0 if it has none."""
    try:
        return syscall(CREATE_RULESET, 0, 0, ONLY_VERSION)
    except OSError:
        return 0


def bind_to_parent(parent: int, number: int) -> None:
    """Request the signal `number` for when the parent dies. Raises OSError if it is dead."""
    prctl(PR_SET_PDEATHSIG, number)
    if os.getppid() != parent:
        raise ProcessLookupError("its parent has died")


def drop_capabilities() -> None:
    """Give up all capabilities, and the right to gain any by running another program."""
    prctl(PR_SET_NO_NEW_PRIVS, 1)
    call("capset", struct.pack("Ii", CAPABILITY_VERSION_3, 0), bytes(24))


def restrict(
    own: str,
    own_writable: bool,
    readable: list[str],
    writable: list[str],
    abi: int,
    listed: list[str] | None = None,
    tcp: bool = False,
) -> None:
    """Allow reading and executing below `readable` and everything below `writable`; deny the rest.

    The rest is what version `abi` of Landlock covers: files, TCP, signals and abstract sockets.
    The folders below `listed` may only be listed. Missing paths are skipped. `tcp` allows TCP.
    """
    handled = (1 << 13 + (abi >= 2) + (abi >= 3) + (abi >= 5)) - 1
    scopes = (handled, 3 if abi >= 4 and not tcp else 0, 3 if abi >= 6 else 0)
    attributes = (ctypes.c_uint64 * 3)(*scopes)
    size = 24 if abi >= 6 else 16 if abi >= 4 else 8
    ruleset = syscall(CREATE_RULESET, ctypes.addressof(attributes), size)
    access = dict.fromkeys(listed or (), READ_DIR)
    access.update(dict.fromkeys([own, *readable], EXECUTE | READ_FILE | READ_DIR))
    access.update(dict.fromkeys([own, *writable] if own_writable else writable, handled))
    for path, allowed in access.items():
        try:
            fd = os.open(path, os.O_PATH)
        except FileNotFoundError:
            continue
        if not stat.S_ISDIR(os.fstat(fd).st_mode):
            allowed &= OF_FILES & handled
        rule = (ctypes.c_uint64 * 2)(allowed, fd)  # struct landlock_path_beneath_attr
        syscall(ADD_RULE, ruleset, PATH_BENEATH, ctypes.addressof(rule))
        os.close(fd)
    syscall(RESTRICT_SELF, ruleset)
    os.close(ruleset)


def install_filter(program: bytes) -> None:
    """Install a system-call filter, an array of `struct sock_filter`, in this process."""
    program = program.replace(struct.pack("I", OWN_PID), struct.pack("I", os.getpid()))
    code = ctypes.create_string_buffer(program, len(program))
    filters = struct.pack("HP", len(program) // 8, ctypes.addressof(code))  # struct sock_fprog
    header = ctypes.create_string_buffer(filters, len(filters))
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(header))
