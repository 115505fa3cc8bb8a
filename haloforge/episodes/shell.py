"""A shell in the project of a problem of judge `patch`."""

from haloforge.episodes.environment import EpisodeSandbox, command_in
from haloforge.sandbox.process import RunResult
from haloforge.schema import Problem
from haloforge.tasks.patches import statement_in
from haloforge.verify.patch.judge import PatchedProject
from haloforge.verify.project.runner import OWN

INSTRUCTIONS = """\
Solve the task below by changing the files of a project. To run a command, end your reply with one \
block like this, and you will see its output:

```bash
ls
```

Each command starts in a new shell in the project's folder, and only files are kept. There is no \
network and no Git. Changes to tests and their configuration are ignored. When you are done, reply \
without a command."""
_SIGNALLED = 128


class ShellEnvironment:
    @staticmethod
    def prompt(question: str, problem: Problem) -> str:
        return f"{INSTRUCTIONS}\n\n{statement_in(question, problem)}"

    def reset(self, problem: Problem, sandbox: EpisodeSandbox) -> None:
        self._project = PatchedProject(problem, sandbox.place)
        self.workspace = self._project.workspace(sandbox.limits)
        sandbox.closing.callback(self.workspace.close)

    def step(self, reply: str) -> str | None:
        if command := command_in(reply, "bash", "sh", "shell", "mswea_bash_command"):
            result = self.workspace.run(command)
            return f"{_status(result)}\n{result.stdout.decode(errors='replace')}"
        return None

    def close(self) -> str:
        # The test runner's own files are in the workspace, but are no part of the project.
        changes = self.workspace.changes().items()
        return self._project.diff({p: new for p, new in changes if not p.startswith(f"{OWN}/")})


def _status(result: RunResult) -> str:
    if not result.killed:
        return f"Exit status: {_SIGNALLED + result.signal if result.signal else result.exit_code}"
    reached = {
        "time": result.timed_out,
        "output": result.output_truncated,
        "memory": result.memory_exceeded,
        "disk": result.disk_full,
    }
    return f"The command was stopped at its {next(filter(reached.get, reached), 'process')} limit."
