"""The environment in which a model edits a project through a shell, over several turns.

The model has two ways to run commands. If it writes code blocks, `prompt` explains them
and `step` runs them. If it makes native tool calls, `tool_prompt` explains them and
`bash` runs them. The conventions follow the coding agent mini-swe-agent.
"""

import re
from typing import Any

from haloforge.episodes.commands import command_blocks
from haloforge.episodes.environment import EpisodeSandbox, FormatError
from haloforge.sandbox.process import RunResult
from haloforge.schema import Problem
from haloforge.tasks.patches import statement_in
from haloforge.tasks.tools import BASH
from haloforge.verify.extraction.blocks import Block, answer_text
from haloforge.verify.patch.judge import PatchedProject
from haloforge.verify.project.runner import JUDGE_FOLDER

INSTRUCTIONS = """\
Solve the task below by changing the files of a project. To run a command, end your reply with one \
block like this, and you will see its output:

```bash
ls
```

Each command starts in a new shell in the project's folder, and only files are kept. There is no \
network. Changes to tests and their configuration are ignored. When you are done, reply \
without a command."""
SUBMIT = "COMPLETE_TASK_AND_SUBMIT_FINAL_OUTPUT"
"""A command that succeeds and prints this as its first line ends the episode, as in
mini-swe-agent."""
_SUBMIT_HINT = f"When you are done, run `echo {SUBMIT}`."
TOOL_INSTRUCTIONS = f"""\
Solve the task below by changing the files of a project with the bash tool. Each command starts in \
a new shell in the project's folder, and only files are kept. There is no network. {_SUBMIT_HINT}"""
# These are the tags of code blocks that hold a command. `mswea_bash_command` is mini-swe-agent's.
_BASH_LANGUAGES = ("bash", "mswea_bash_command")
LANGUAGES = (*_BASH_LANGUAGES, "sh", "shell")
_FORMAT_HINT = f"End your reply with one ```bash block. {_SUBMIT_HINT}"
_MALFORMED_COMMAND = re.compile(
    r"<\|?tool_call|<function="  # The start of a tool call.
    r"|^ *```\n"  # Or a fence without a language,
    r"(?:(?!```).*\n)+"  # lines that are not fences,
    r" *```\s*\Z",  # and a closing fence at the end of the reply.
    re.M,
)
"""Matches a failed attempt to run a command: a tool call, or a code block without a language at the
end of a reply."""
_SIGNAL_EXIT_BASE = 128  # A shell reports a death by signal N as the exit status 128 + N.


class ShellEnvironment:
    """Runs the model's commands in a copy of the project. The diff of its changes is judged."""

    tools = (BASH,)
    # The model is told this if it uses native tool calls, but replies without one.
    call_reminder = f"Call bash with a command. {_SUBMIT_HINT}"

    @staticmethod
    def prompt(question: str, problem: Problem) -> str:
        """Returns the instructions and the task. `statement_in` removes what is meant for a single
        turn: the request for edits, and the code that shows where the bug is."""
        return f"{INSTRUCTIONS}\n\n{statement_in(question, problem)}"

    @staticmethod
    def tool_prompt(question: str, problem: Problem) -> str:
        return f"{TOOL_INSTRUCTIONS}\n\n{statement_in(question, problem)}"

    def reset(self, problem: Problem, sandbox: EpisodeSandbox) -> None:
        self._project = PatchedProject(problem, sandbox.place)
        self.workspace = self._project.workspace(sandbox.limits)
        sandbox.closing.callback(self.workspace.close)

    def step(self, reply: str) -> str | None:
        """Runs the reply's command and returns its status and output, or None if the episode ends.

        Raises FormatError if the reply does not have exactly one command. The exception is a plain
        reply after a file has changed, which means that the work is done.
        """
        blocks = command_blocks(reply, LANGUAGES)
        if not blocks:
            self._require_done(answer_text(reply))
            return None
        result = self.workspace.run(chosen_command(blocks))
        if _submits(result):
            return None
        note = "Only your bash block ran.\n" if len(blocks) > 1 else ""
        return f"{_status(result)}\n{note}{_output(result)}"

    def _require_done(self, text: str) -> None:
        """Raises FormatError unless a reply without a command can mean that the work is done."""
        if not text.strip() or _MALFORMED_COMMAND.search(text):
            raise FormatError(f"Your reply has no command that could run. {_FORMAT_HINT}")
        if not self._diff():
            raise FormatError(
                f"Your reply has no command, and you have not edited any file yet. {_FORMAT_HINT}"
            )

    def bash(self, command: str) -> dict[str, Any] | None:
        """Runs a command for a native tool call. Returns the same fields as mini-swe-agent, or None
        if the command submits the work."""
        result = self.workspace.run(command)
        if _submits(result):
            return None
        if result.killed:
            return {"returncode": -1, "output": _output(result), "exception_info": _status(result)}
        return {"returncode": _exit_status(result), "output": _output(result)}

    def close(self) -> str:
        return self._diff()

    def _diff(self) -> str:
        changes = self.workspace.changes().items()
        # Leave out the folder of the test runner's files, which are not part of the project.
        return self._project.diff(
            {p: new for p, new in changes if not p.startswith(f"{JUDGE_FOLDER}/")}
        )


def chosen_command(found: list[Block]) -> str:
    """Returns the command to run among a reply's shell blocks. If there is a `bash` block, `sh`
    blocks are treated as quotations. Raises FormatError for several commands or an unclosed block.
    """
    commands = [block for block in found if block.tag in _BASH_LANGUAGES] or found
    if len(commands) > 1:
        raise FormatError(f"Your reply has {len(commands)} commands, so none ran. {_FORMAT_HINT}")
    if not commands[0].closed:
        raise FormatError(f"Your block is not closed, so it did not run. {_FORMAT_HINT}")
    return commands[0].code


def _submits(result: RunResult) -> bool:
    """Returns whether a command succeeded and printed `SUBMIT` as its first line."""
    first_line = _output(result).lstrip().partition("\n")[0]
    return result.clean and first_line.strip() == SUBMIT


def _output(result: RunResult) -> str:
    return result.stdout.decode(errors="replace")


def _exit_status(result: RunResult) -> int | None:
    return _SIGNAL_EXIT_BASE + result.signal if result.signal else result.exit_code


def _status(result: RunResult) -> str:
    """Tells the model a command's exit status, or the limit at which the sandbox killed it."""
    if not result.killed:
        return f"Exit status: {_exit_status(result)}"
    reached = {
        "time": result.timed_out,
        "output": result.output_truncated,
        "memory": result.memory_exceeded,
        "disk": result.disk_full,
    }
    limit = next((name for name, is_reached in reached.items() if is_reached), "process")
    return f"The command was stopped at its {limit} limit."
