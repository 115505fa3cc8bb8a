"""Builds a sandbox's system-call filter, as classic BPF for x86_64 and aarch64.

The filter denies sockets, new namespaces, tracing, and memory that no resource limit counts (memfd
and System V shared memory). It also denies sending signals to other processes, and changing their
priorities, limits or CPUs.

For programs under test, it denies new processes but not threads, so that the
address-space limit of one process holds for the whole run. Without namespaces, it also
denies what Landlock does not cover: changing the modes, owners, times and attributes of
the user's files.

The kernel runs the filter before each system call. A filter is a list of instructions with one
register. It loads the call's number, and then tries one rule after another until a rule returns an
action. Each rule here is a `bytes` object with a few instructions, so rules are joined with `+`.
For example, `_deny(41)` means "if the register equals 41, fail with EPERM; otherwise go on".
"""

import errno
import functools
import platform
import struct
from collections.abc import Sequence

from haloforge.errors import ResourceError
from haloforge.sandbox.guards import OWN_PID
from haloforge.sandbox.spawner import CLONE

AUDIT_ARCH = {"x86_64": 0xC000003E, "aarch64": 0xC00000B7}

# Each pair holds a system call's numbers on x86_64 and aarch64, from Linux's asm/unistd_64.h and
# asm-generic/unistd.h.
DENIED = {
    "socket": (41, 198),
    "ptrace": (101, 117),
    "process_vm_readv": (310, 270),
    "process_vm_writev": (311, 271),
    "process_madvise": (440, 440),
    "process_mrelease": (448, 448),
    "pidfd_getfd": (438, 438),
    "pidfd_open": (434, 434),
    "pidfd_send_signal": (424, 424),
    "kcmp": (312, 272),
    "shmget": (29, 194),
    "shmat": (30, 196),
    "shmctl": (31, 195),
    "msgget": (68, 186),
    "msgsnd": (69, 189),
    "msgrcv": (70, 188),
    "msgctl": (71, 187),
    "semget": (64, 190),
    "semop": (65, 193),
    "semtimedop": (220, 192),
    "semctl": (66, 191),
    "mq_open": (240, 180),
    "mq_unlink": (241, 181),
    "memfd_create": (319, 279),
    "memfd_secret": (447, 447),
    "unshare": (272, 97),
    "setns": (308, 268),
    "mount": (165, 40),
    "umount2": (166, 39),
    "pivot_root": (155, 41),
    "chroot": (161, 51),
    "open_tree": (428, 428),
    "move_mount": (429, 429),
    "fsopen": (430, 430),
    "fspick": (433, 433),
    "mount_setattr": (442, 442),
    "inotify_add_watch": (254, 27),
    "fanotify_init": (300, 262),
    "syslog": (103, 116),
    "add_key": (248, 217),
    "request_key": (249, 218),
    "keyctl": (250, 219),
    "bpf": (321, 280),
    "perf_event_open": (298, 241),
    "userfaultfd": (323, 282),
    "io_uring_setup": (425, 425),
    "ioprio_set": (251, 30),
    "migrate_pages": (256, 238),
    "move_pages": (279, 239),
}
# The calls that send signals take a PID first. The filter allows only the program's own PID.
SIGNALS = {
    "kill": (62, 129),
    "tkill": (200, 130),
    "tgkill": (234, 131),
    "rt_sigqueueinfo": (129, 138),
    "rt_tgsigqueueinfo": (297, 240),
}
# The calls that set limits and scheduling take a PID first. The filter allows the program's PID,
# and 0, which means the caller.
SCHEDULING = {
    "prlimit64": (302, 261),
    "sched_setaffinity": (203, 122),
    "sched_setscheduler": (144, 119),
    "sched_setparam": (142, 118),
    "sched_setattr": (314, 274),
}
# `make` resets the user and group ids of its children to its own ids. That would fail in a user
# namespace without an id mapping, so the filter reports success without making these calls.
RESET_IDS = {"setresuid": (117, 147), "setresgid": (119, 149)}
UNMAPPED_ID = 65534  # Linux reports this id for a user or group that has no mapping.
SETPRIORITY = (141, 140)
PRIO_PROCESS = 0
# A program may not change its parent-death signal, which kills it when its sandbox exits.
PRCTL = (157, 167)
PR_SET_PDEATHSIG = 1
# A program could send any signal to another process by making that process the owner of a pipe, so
# these fcntl commands are denied.
FCNTL = (72, 25)
F_SETOWN = 8
F_SETSIG = 10
F_SETOWN_EX = 15
ABSENT = 0xFFFFFFFF  # This number marks a system call that an architecture does not have.
# Landlock does not protect the metadata of files, so the filter blocks the calls that change it. In
# compilations, they do nothing and report success, because linkers set the mode of their output.
METADATA = {
    "chmod": (90, ABSENT),
    "fchmod": (91, 52),
    "fchmodat": (268, 53),
    "fchmodat2": (452, 452),
    "chown": (92, ABSENT),
    "fchown": (93, 55),
    "lchown": (94, ABSENT),
    "fchownat": (260, 54),
    "utime": (132, ABSENT),
    "utimes": (235, ABSENT),
    "futimesat": (261, ABSENT),
    "utimensat": (280, 88),
    "setxattr": (188, 5),
    "lsetxattr": (189, 6),
    "fsetxattr": (190, 7),
    "setxattrat": (463, 463),
    "removexattr": (197, 14),
    "lremovexattr": (198, 15),
    "fremovexattr": (199, 16),
    "removexattrat": (466, 466),
    "file_setattr": (469, 469),
}
# These system calls are denied only in a sandbox that has no namespaces.
WITHOUT_NAMESPACES = {
    "truncate": (76, 45),  # The first versions of Landlock do not cover `truncate`.
    # A program must stay in its process group, because the sandbox is killed as one group.
    "setsid": (112, 157),
    "setpgid": (109, 154),
}
OPEN = (2, ABSENT)
OPENAT = (257, 56)
OPENAT2 = (437, 437)
O_ACCMODE = 0x3
O_TRUNC = 0x200
FORKS = {"x86_64": (57, 58), "aarch64": ()}  # These are the numbers of fork and vfork.
CLONE3 = 435
CLONE_THREAD = 0x00010000
# The clone flags that create namespaces: NEWTIME, NEWNS, NEWCGROUP, NEWUTS, NEWIPC, NEWUSER, NEWPID
# and NEWNET.
CLONE_NEW = 0x00000080 | 0x00020000 | 0x02000000 | 0x04000000 | 0x08000000 | 0x70000000
X32_BIT = 0x40000000
AF_INET = 2
AF_INET6 = 10
IPPROTO_TCP = 6
IPPROTO_UDP = 17
SOCK_STREAM = 1
SOCK_DGRAM = 2
SOCK_NONBLOCK = 0x800
SOCK_CLOEXEC = 0x80000

# These are the classic BPF opcodes.
LOAD = 0x20
AND = 0x54
JEQ = 0x15  # This jump tests whether the loaded value equals the operand.
JGE = 0x35  # This jump tests whether the loaded value is at least the operand.
JSET = 0x45  # This jump tests whether the loaded value has any bit of the operand.
RETURN = 0x06
INSTRUCTION_BYTES = 8
# These constants describe the layout of `struct seccomp_data` on a little-endian machine.
ARCH_OFFSET = 4
NR_OFFSET = 0
ARG_OFFSET = 16
ARG_SIZE = 8
# These are the actions that a filter can return.
ALLOW = 0x7FFF0000
KILL = 0x80000000
ERRNO = 0x00050000
PRETEND_SUCCESS = 0  # With this error number, a skipped call reports that it has succeeded.
# From this version on, Landlock keeps signals inside the sandbox.
LANDLOCK_WITH_SIGNALS = 6


def _op(code: int, operand: int, skip_if_true: int = 0, skip_if_false: int = 0) -> bytes:
    """Encodes one BPF instruction of 8 bytes. A conditional jump tests the loaded value against
    `operand`, and then skips the given number of instructions."""
    return struct.pack("<HBBI", code, skip_if_true, skip_if_false, operand)


def _argument(index: int) -> bytes:
    """Returns the instruction that loads the low 32 bits of the system call's argument."""
    return _op(LOAD, ARG_OFFSET + index * ARG_SIZE)


def _fail(error: int = errno.EPERM) -> bytes:
    """Returns the instruction that skips the system call, and makes it report `error`."""
    return _op(RETURN, ERRNO | error)


def _if(test: int, operand: int, instruction: bytes) -> bytes:
    """Returns filter code that runs one instruction only if the loaded value passes the test."""
    return _op(test, operand, skip_if_false=1) + instruction


def _unless(test: int, operand: int, instruction: bytes) -> bytes:
    """Returns filter code that runs one instruction only if the loaded value fails the test."""
    return _op(test, operand, skip_if_true=1) + instruction


def _deny(value: int, error: int = errno.EPERM) -> bytes:
    """Returns filter code that fails the call with `error` if the loaded value equals `value`."""
    return _if(JEQ, value, _fail(error))


def _case(nr: int, *steps: bytes) -> bytes:
    """Returns filter code that runs `steps` only for the system call `nr`. The last step must be a
    return instruction."""
    body = b"".join(steps)
    return _op(JEQ, nr, skip_if_false=len(body) // INSTRUCTION_BYTES) + body


def _require(argument: int, one_of: Sequence[int]) -> bytes:
    """Returns filter code that denies a system call unless the argument at this position has one of
    the given values."""
    # A match skips the remaining comparisons and the denial.
    jumps = [
        _op(JEQ, value, skip_if_true=len(one_of) - position)
        for position, value in enumerate(one_of)
    ]
    return _argument(argument) + b"".join(jumps) + _fail()


def _forbid(argument: int, any_of: Sequence[int]) -> bytes:
    """Returns filter code that denies a system call if the argument at this position has any of the
    given values."""
    return _argument(argument) + b"".join(_deny(value) for value in any_of)


_ALLOW_CALL = _op(RETURN, ALLOW)


@functools.cache
def seccomp_filter(
    single_process: bool,
    machine: str | None = None,
    landlock: int | None = None,
    mono: bool = False,
    loopback: bool = False,
) -> bytes:
    """Returns the BPF program as an array of `struct sock_filter`, with OWN_PID as a placeholder
    for the program's PID.

    `single_process` denies new processes. It is for programs under test, and not for compilers.
    `landlock` is None for a sandbox with namespaces. Otherwise it is the Landlock version, or 0
    without Landlock. With `mono`, setting a thread's scheduler does nothing and reports success,
    because Mono would print a warning into the program's output if the call failed. `loopback`
    allows TCP and UDP, for a sandbox that has a private network.

    Raises ResourceError on architectures other than x86_64 and aarch64.
    """
    machine = machine or platform.machine()
    if machine not in AUDIT_ARCH:
        raise ResourceError(
            f"the sandbox supports only x86_64 and aarch64 CPUs, not {machine}; use a machine "
            "with a supported CPU"
        )
    column = 0 if machine == "x86_64" else 1  # This selects from each pair of call numbers.
    has_namespaces = landlock is None
    program = _load_call_number(machine)
    if loopback:  # This rule must come before the one in DENIED that denies all sockets.
        program += _loopback_rule(column)
    for numbers in DENIED.values():
        program += _deny(numbers[column])
    # Compilers need to signal their children. That is allowed only if namespaces or Landlock keep
    # the signals inside the sandbox.
    signals_stay_inside = landlock is None or landlock >= LANDLOCK_WITH_SIGNALS
    if single_process or not signals_stay_inside:
        for numbers in SIGNALS.values():
            program += _case(numbers[column], _require(argument=0, one_of=[OWN_PID]), _ALLOW_CALL)
    if has_namespaces and not single_process:
        for numbers in RESET_IDS.values():
            keeps_effective_id = _require(argument=1, one_of=[UNMAPPED_ID])
            program += _case(numbers[column], keeps_effective_id, _fail(PRETEND_SUCCESS))
    if mono:
        program += _deny(SCHEDULING["sched_setscheduler"][column], PRETEND_SUCCESS)
    program += _process_control_rules(column)
    if not has_namespaces:
        program += _rules_without_namespaces(column, single_process)
    return program + _clone_rules(machine, single_process)


def _load_call_number(machine: str) -> bytes:
    """Returns the start of the filter. It loads the number of the system call, and refuses calls of
    another architecture or of the x32 ABI, in which the same numbers would mean other calls."""
    code = _op(LOAD, ARCH_OFFSET) + _unless(JEQ, AUDIT_ARCH[machine], _op(RETURN, KILL))
    code += _op(LOAD, NR_OFFSET)
    if machine == "x86_64":
        code += _if(JGE, X32_BIT, _fail(errno.ENOSYS))
    return code


def _loopback_rule(column: int) -> bytes:
    """Returns the rule that allows `socket(family, type, protocol)` for TCP and UDP. Unix sockets
    stay denied, because a read-only mount does not prevent connecting to them."""
    flags = (0, SOCK_CLOEXEC, SOCK_NONBLOCK, SOCK_CLOEXEC | SOCK_NONBLOCK)
    types = [kind | flag for kind in (SOCK_STREAM, SOCK_DGRAM) for flag in flags]
    return _case(
        DENIED["socket"][column],
        _require(argument=0, one_of=[AF_INET, AF_INET6]),
        _require(argument=1, one_of=types),
        _require(argument=2, one_of=[0, IPPROTO_TCP, IPPROTO_UDP]),
        _ALLOW_CALL,
    )


def _process_control_rules(column: int) -> bytes:
    """Returns the rules that keep a program from interfering with other processes, and from
    outliving its sandbox."""
    own_pids = [0, OWN_PID]  # The PID 0 means the caller.
    code = b""
    for numbers in SCHEDULING.values():
        code += _case(numbers[column], _require(argument=0, one_of=own_pids), _ALLOW_CALL)
    code += _case(
        SETPRIORITY[column],
        _require(argument=0, one_of=[PRIO_PROCESS]),
        _require(argument=1, one_of=own_pids),
        _ALLOW_CALL,
    )
    code += _case(PRCTL[column], _forbid(argument=0, any_of=[PR_SET_PDEATHSIG]), _ALLOW_CALL)
    signal_commands = [F_SETOWN, F_SETSIG, F_SETOWN_EX]
    return code + _case(FCNTL[column], _forbid(argument=1, any_of=signal_commands), _ALLOW_CALL)


def _rules_without_namespaces(column: int, single_process: bool) -> bytes:
    """Returns the extra rules for a sandbox that works directly among the host's files."""
    code = b""
    for numbers in WITHOUT_NAMESPACES.values():
        code += _deny(numbers[column])
    for numbers in METADATA.values():
        code += _deny(numbers[column], errno.EPERM if single_process else PRETEND_SUCCESS)
    # O_TRUNC empties a file even if it is opened read-only, so that combination is denied. The
    # read-only mode is 0, so masking such flags leaves exactly O_TRUNC.
    deny_truncation = _op(AND, O_ACCMODE | O_TRUNC) + _deny(O_TRUNC)
    for numbers, flags_argument in ((OPEN, 1), (OPENAT, 2)):
        code += _case(numbers[column], _argument(flags_argument), deny_truncation, _ALLOW_CALL)
    # openat2 is denied, because a filter cannot read its flags.
    return code + _deny(OPENAT2[column], errno.ENOSYS)


def _clone_rules(machine: str, single_process: bool) -> bytes:
    """Returns the end of the filter. It checks the calls that create processes and threads, and
    allows all remaining calls."""
    # A filter cannot read the flags of clone3. It returns ENOSYS, so that libc falls back to clone.
    code = _deny(CLONE3, errno.ENOSYS)
    if single_process:
        for number in FORKS[machine]:
            code += _deny(number)
    code += _unless(JEQ, CLONE[machine], _ALLOW_CALL)
    # Only `clone` gets this far, and its first argument holds its flags. It may never create a
    # namespace. With `single_process`, it may create only threads.
    code += _argument(0) + _if(JSET, CLONE_NEW, _fail())
    if single_process:
        code += _unless(JSET, CLONE_THREAD, _fail())
    return code + _ALLOW_CALL
