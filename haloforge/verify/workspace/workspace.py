"""A writable tree in which commands run one after another, each in a new sandbox.

An idle sandbox owns the files, and the others borrow its folder. So no process outlives its
command, and the files end with that sandbox, which ends with the verifier.
"""

import inspect
import json
import os
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from types import MappingProxyType

from haloforge.errors import InfraError
from haloforge.sandbox.box_files import TREE
from haloforge.sandbox.limits import MIB, BoxLimits
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import RunResult
from haloforge.verify.edits.draft import MAX_FILES, Changes
from haloforge.verify.judges.judgement import last_words
from haloforge.verify.sandbox import PROJECT_SLOTS, Sandbox
from haloforge.verify.storage.trees import packed
from haloforge.verify.workspace import collect
from haloforge.verify.workspace.collect import PROJECT, fingerprint

MAX_CHANGED_MB = 4
_OWN_WORK_S = 120
_FILE_OVERHEAD = 16384  # a partly used page, and a share of the folders
_HOLD = "import os, signal; os.mkdir('tmp'); os.write(3, os.getcwdb()); signal.pause()"
# The command comes on standard input, since the kernel limits the length of arguments.
_SHELL = f'read -rd ""; exec </dev/null 2>&1; cd {PROJECT} && eval "$REPLY"'
_COLLECT = inspect.getsource(collect)


class WorkspaceFullError(Exception):
    """The commands have written or changed more than a workspace allows."""


class Workspace:
    """`limits` are those of each command, and `tree` does not count against them. `beside` has
    files for the folder above the tree. Methods raise InfraError if the sandbox fails."""

    def __init__(
        self,
        sandbox: Sandbox,
        tree: Mapping[str, bytes | str],
        limits: BoxLimits,
        beside: Mapping[str, bytes] = MappingProxyType({}),
        executable: str = "",
    ) -> None:
        files = {**beside, **{f"{PROJECT}/{path}": content for path, content in tree.items()}}
        files = files if tree else {**files, f"{PROJECT}/.keep": b""}
        size = sum(map(len, files.values())) + _FILE_OVERHEAD * len(files)
        self._sandbox, self._tree = sandbox, tree
        self._limits = replace(
            limits, file_mb=limits.file_mb + size // MIB + 1, files=limits.files + 2 * len(files)
        )
        self._own_limits = replace(
            self._limits, wall_s=_OWN_WORK_S, cpu_s=_OWN_WORK_S, output_kb=2048 * MAX_CHANGED_MB
        )
        reading, writing = os.pipe()
        with ExitStack() as stack, os.fdopen(reading, "rb", buffering=0) as ready:
            with os.fdopen(writing, "wb"):
                self._owner = sandbox.start(
                    (*PYTHON, "-c", _HOLD),
                    files={TREE: packed(files)},
                    stdin=b"",
                    limits=self._own_limits,
                    executable=executable,
                    streams={3: writing},
                )
            stack.enter_context(self._owner)
            self._owner.folder = os.fsdecode(ready.read(4096))
            if not self._owner.folder:
                raise InfraError(f"creating a workspace {last_words(self._owner.wait())}")
            self.close = stack.pop_all().close
        self.variables = dict.fromkeys(("HOME", "TMPDIR"), f"{self._owner.folder}/tmp")

    def run(self, command: str) -> RunResult:
        """Runs a command in a new shell. Its standard error is part of the result's `stdout`.
        Raises WorkspaceFullError in the tier that cannot refuse a write beyond the limit."""
        with PROJECT_SLOTS:  # the wait does not count against the command's time
            result = self._run(
                ("bash", "-c", _SHELL), command.encode(errors="replace"), self._limits
            )
        if self._owner.exceeds_disk():
            raise WorkspaceFullError
        return result

    def set_up(self, argv: Sequence[str]) -> None:
        """Runs a trusted program that prints more variables for all commands, as JSON."""
        if not (result := self._run(argv, b"", self._own_limits)).clean:
            raise InfraError(f"setting up a workspace {last_words(result)}")
        self.variables |= json.loads(result.stdout)

    def changes(self) -> Changes:
        """The text files that were changed, added or removed. Raises WorkspaceFullError."""
        before = {
            path: fingerprint(content)
            for path, content in self._tree.items()
            if isinstance(content, bytes) and "__pycache__" not in path
        }
        result = self._run((*PYTHON, "-c", _COLLECT), json.dumps(before).encode(), self._own_limits)
        if result.killed or result.memory_exceeded:
            raise WorkspaceFullError
        if not result.clean:
            raise InfraError(f"reading a workspace {last_words(result)}")
        if len(found := json.loads(result.stdout)) > MAX_FILES:
            raise WorkspaceFullError
        return {p: None if found[p] is None else bytes.fromhex(found[p]) for p in sorted(found)}

    def _run(self, argv: Sequence[str], stdin: bytes, limits: BoxLimits) -> RunResult:
        with self._sandbox.start(
            argv, {}, stdin, limits, variables=self.variables, files_of=self._owner
        ) as box:
            return box.wait()
