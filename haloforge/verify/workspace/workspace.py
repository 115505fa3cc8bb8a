"""A writable tree of files in which commands run one after another, each in a new sandbox.

In a multi-turn episode, the model's shell commands run in such a workspace, and `changes` then
returns its edits.

An idle sandbox, whose program only sleeps, owns the files. The sandbox of each command borrows its
folder, so the files persist but no process outlives its command. The files are deleted when the
idle sandbox ends, at the latest with the verifier process that started it.
"""

import inspect
import json
import os
import warnings
from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import replace
from types import MappingProxyType

from haloforge.errors import InfraError
from haloforge.sandbox.box import Box
from haloforge.sandbox.limits import MIB, BoxLimits
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import RunResult
from haloforge.verify.edits.draft import MAX_FILES, Changes, folders_above
from haloforge.verify.judges.judgement import describe_ending
from haloforge.verify.sandbox import PROJECT_SLOTS, Sandbox
from haloforge.verify.storage.outputs import NO_OUTPUTS, CachedOutputs
from haloforge.verify.workspace import collect
from haloforge.verify.workspace.collect import PROJECT, fingerprint

MAX_CHANGED_MB = 4  # The limit on the size of all changed files together.
_INTERNAL_TIMEOUT_S = 120  # The time limit for haloforge's commands, such as collecting changes.
# Extra bytes for each file, for its partly used last page and its share of the folders.
_FILE_OVERHEAD = 16384
_MAX_PATH_BYTES = 4096
# The program of the idle sandbox. It writes its folder's path to file descriptor 3, and then
# sleeps.
_IDLE_SCRIPT = "import os, signal; os.mkdir('tmp'); os.write(3, os.getcwdb()); signal.pause()"
# The shell reads the command from standard input into $REPLY, because the kernel limits the length
# of arguments. It then empties its input, merges stderr into stdout, and runs the command.
_SHELL = f'read -rd ""; exec </dev/null 2>&1; cd {PROJECT} && eval "$REPLY"'
_GIT_CONFIG = {
    "user.name": "nobody",
    "user.email": "nobody@localhost",
    "core.autocrlf": "false",
    "core.safecrlf": "false",
    "gc.auto": "0",
}
_CONFIGURE_GIT = "; ".join(f'"$git" config {name} {value}' for name, value in _GIT_CONFIG.items())
# This script creates a repository, and commits the paths on its standard input. The low
# `bigFileThreshold` makes Git write one pack instead of a file for each object. The fixed date
# gives all episodes of a problem the same commit id.
_COMMIT = f"""
set -e
cd {PROJECT}
git="$1"
export GIT_AUTHOR_DATE="2020-01-01T00:00:00Z" GIT_COMMITTER_DATE="2020-01-01T00:00:00Z"
"$git" -c init.defaultBranch=main init --quiet --template=
{_CONFIGURE_GIT}
mkdir .git/info .git/hooks
printf '%s\\n' __pycache__/ /.haloforge/ /.build/ /target/ > .git/info/exclude
"$git" -c core.bigFileThreshold=1 -c pack.compression=1 update-index --add -z --stdin
"$git" commit --quiet --allow-empty --message "Initial commit"
"""
_NO_GIT = (
    "Git is not installed, so the model cannot use `git diff` or `git status` in its workspace; "
    "run `apt-get install git`"
)
_NO_DESCRIPTORS = (
    "/dev/stdin, /dev/stdout and process substitution do not work in workspaces, because this "
    "machine does not allow mounting /proc; in Docker, add --security-opt systempaths=unconfined"
)
# This script runs in the sandbox. It compares the files with the fingerprints on its standard
# input, and prints the changes as JSON.
_COLLECT = inspect.getsource(collect)


class WorkspaceFullError(Exception):
    """The commands have written or changed more than a workspace allows."""


class Workspace:
    """A sandboxed copy of `tree` in which shell commands can be run.

    `tree` maps each path to a file's content (bytes) or to a symbolic link's target (str). It is
    put in the subfolder PROJECT, and `beside` has files to put in the folder above. `limits` apply
    to each command, and the size of `tree` does not count against them. `executable` is the program
    that /proc/self/exe links to in the sandbox.

    If `tracked` is given, the tree becomes a Git repository with one commit of these paths.
    `outputs` are cached outputs of an earlier build of the tree. All methods raise InfraError if
    the sandbox fails.
    """

    def __init__(
        self,
        sandbox: Sandbox,
        tree: Mapping[str, bytes | str],
        limits: BoxLimits,
        beside: Mapping[str, bytes] = MappingProxyType({}),
        executable: str = "",
        tracked: Collection[str] | None = None,
        outputs: CachedOutputs = NO_OUTPUTS,
    ) -> None:
        limits = outputs.with_room(limits)
        files = {**beside, **{f"{PROJECT}/{path}": content for path, content in tree.items()}}
        if not tree:  # The project's folder must exist even if it has no files.
            files[f"{PROJECT}/.keep"] = b""
        size = sum(map(len, files.values())) + _FILE_OVERHEAD * len(files)
        size += sum(len(tree[path]) for path in tracked or ())  # Git stores a second copy.
        self._sandbox = sandbox
        self._tree = tree
        self.left_out: list[str] = []
        """The changed paths that the last call of `changes` omitted, such as binary files."""
        self._git = sandbox.places.find("git") if tracked is not None else None
        # The limits grow by what the tree itself takes. Each file is counted twice, to leave room
        # for folders and for Git's files.
        self._limits = replace(
            limits, file_mb=limits.file_mb + size // MIB + 1, files=limits.files + 2 * len(files)
        )
        # These limits are for haloforge's own commands. One of them prints the changed files in
        # hexadecimal, which takes 2048 KiB for each MiB.
        self._internal_limits = replace(
            self._limits,
            wall_s=_INTERNAL_TIMEOUT_S,
            cpu_s=_INTERNAL_TIMEOUT_S,
            output_kb=2048 * MAX_CHANGED_MB,
        )
        with ExitStack() as stack:
            initial_files = outputs.below(PROJECT).with_files(files)
            self._owner = self._start_idle_sandbox(initial_files, executable, stack)
            self.variables = dict.fromkeys(("HOME", "TMPDIR"), f"{self._owner.folder}/tmp")
            if self._git:
                self._commit(tracked or ())
            elif tracked is not None:
                warnings.warn(_NO_GIT, stacklevel=1)
            if not sandbox.has_dev_fd:
                warnings.warn(_NO_DESCRIPTORS, stacklevel=1)
            # The set-up has succeeded, so the idle sandbox now lives until `close()` is called.
            self.close = stack.pop_all().close

    def _start_idle_sandbox(
        self,
        initial_files: AbstractContextManager[Mapping[str, bytes | int]],
        executable: str,
        stack: ExitStack,
    ) -> Box:
        """Starts the sandbox that owns the files, and waits until it is ready. It is stopped when
        `stack` closes."""
        # The sandbox signals that it is ready by writing its folder's path to this pipe.
        read_fd, write_fd = os.pipe()
        with os.fdopen(read_fd, "rb", buffering=0) as ready:
            # This process closes its writing end, so that the read below ends if the sandbox dies.
            with os.fdopen(write_fd, "wb"), initial_files as files:
                box = self._sandbox.start(
                    (*PYTHON, "-c", _IDLE_SCRIPT),
                    files=files,
                    stdin=b"",
                    limits=self._internal_limits,
                    executable=executable,
                    streams={3: write_fd},
                )
            stack.enter_context(box)
            box.folder = os.fsdecode(ready.read(_MAX_PATH_BYTES))
        if not box.folder:
            raise InfraError(
                "could not copy the project into a sandbox, because the sandbox "
                f"{describe_ending(box.wait())}; run `halo-forge doctor` to check the sandbox"
            )
        return box

    def _commit(self, paths: Collection[str]) -> None:
        """Creates a Git repository with one commit of `paths`. Git runs only in the sandbox,
        because a repository's hooks and config can run programs."""
        self.variables |= {"GIT_CONFIG_NOSYSTEM": "1", "GIT_ATTR_NOSYSTEM": "1"}
        listed = b"".join(os.fsencode(path) + b"\0" for path in paths)
        result = self._run(
            ("sh", "-c", _COMMIT, "sh", str(self._git)), listed, self._internal_limits
        )
        if not result.clean:
            raise InfraError(
                "could not create a Git repository in the sandboxed copy of the project, because "
                f"git {describe_ending(result)}; run `halo-forge doctor` to check the sandbox"
            )

    def run(self, command: str) -> RunResult:
        """Runs a command in a new shell. Its standard error is part of the result's `stdout`.

        Raises WorkspaceFullError if the files exceed their limit afterwards. That can happen only
        if the sandbox has no Linux namespaces, because it then cannot refuse the write itself.
        """
        # This semaphore limits how many commands and test runs a verifier has at once. Waiting for
        # it does not count against the command's time limit.
        with PROJECT_SLOTS:
            result = self._run(
                ("bash", "-c", _SHELL), command.encode(errors="replace"), self._limits
            )
        if self._owner.exceeds_disk():
            raise WorkspaceFullError
        return result

    def set_up(self, argv: Sequence[str]) -> None:
        """Runs a trusted program that prints environment variables as JSON, and sets these
        variables for all later commands."""
        result = self._run(argv, b"", self._internal_limits)
        if not result.clean:
            raise InfraError(
                "could not set up the model's shell, because haloforge's script in the sandbox "
                f"{describe_ending(result)}; run `halo-forge doctor` to check the sandbox"
            )
        self.variables |= json.loads(result.stdout)

    def changes(self) -> Changes:
        """Returns the text files that were changed, added or removed. New files that Git ignores
        are left out. Raises WorkspaceFullError if the changes are too large or too many."""
        before = {
            path: fingerprint(content)
            for path, content in self._tree.items()
            if isinstance(content, bytes) and "__pycache__" not in path
        }
        argv = (*PYTHON, "-c", _COLLECT, str(self._git or ""))
        result = self._run(argv, json.dumps(before).encode(), self._internal_limits)
        if result.killed or result.memory_exceeded:
            raise WorkspaceFullError
        if not result.clean:
            raise InfraError(
                "could not read the model's changes, because haloforge's script in the sandbox "
                f"{describe_ending(result)}; run `halo-forge doctor` to check the sandbox"
            )
        printed = json.loads(result.stdout)
        hex_contents = printed["changes"]
        if len(hex_contents) > MAX_FILES:
            raise WorkspaceFullError
        links = {path for path, content in self._tree.items() if isinstance(content, str)}
        # The script does not know of links, or of folders that hold only links.
        links |= {folder for path in links for folder in folders_above(path)}
        self.left_out = [path for path in printed["left_out"] if path not in links]
        # A removed file has None as its content.
        return {
            path: None if hex_contents[path] is None else bytes.fromhex(hex_contents[path])
            for path in sorted(hex_contents)
        }

    def _run(self, argv: Sequence[str], stdin: bytes, limits: BoxLimits) -> RunResult:
        """Runs a program in a new sandbox that uses the idle sandbox's folder."""
        with self._sandbox.start(
            argv, {}, stdin, limits, variables=self.variables, files_of=self._owner
        ) as box:
            return box.wait()
