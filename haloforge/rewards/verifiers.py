"""For `verifiers` and prime-rl: a taskset of problems, judged in haloforge's sandbox.

They import tasksets by names without a dot: docs/python.md shows the module to write.
"""

import asyncio
from collections.abc import Iterator

import verifiers.v1 as vf

from haloforge.errors import InputError
from haloforge.rewards import reward_of
from haloforge.rewards.rows import judge
from haloforge.schema import Problem
from haloforge.tasks.problems import read_problems
from haloforge.tasks.task import Task

__all__ = ["CodeTaskset"]


class CodeData(vf.TaskData):
    """A task, with its problem as JSON."""

    problem: str


class CodeTask(vf.Task[CodeData]):
    """A task that is rewarded for the program in the last reply."""

    @vf.reward
    async def verdict(self, trace: vf.Trace) -> float:
        """From 0 for no code to 1 for passing all tests. Raises InfraError if it is not judged."""
        problem = Problem.model_validate_json(self.data.problem)
        [judged] = await asyncio.to_thread(judge, [trace.last_reply], [problem], None)
        reward_of(judged.verdict)  # raises if it was not judged
        return judged.reward


class CodeConfig(vf.TasksetConfig):
    """`problems` is a file of problems, or a bundled set such as `starter`."""

    problems: str = "starter"
    language: str | None = None


class CodeTaskset(vf.Taskset[CodeTask, CodeConfig]):
    """The problems of one source."""

    def load(self) -> Iterator[CodeTask]:
        """One task a problem."""
        for problem in read_problems(self.config.problems, self.config.language):
            turns = [*problem.turns()]
            system = turns.pop(0)["content"] if turns[0]["role"] == "system" else None
            if not Task(problem).prompt.is_chat or len(turns) != 1:
                raise InputError(f"problem '{problem.problem_id}': expected a single question")
            data = CodeData(
                name=problem.problem_id,
                prompt=turns[-1]["content"],
                system_prompt=system,
                problem=problem.model_dump_json(exclude_defaults=True),
            )
            yield CodeTask(data, self.config.task)
