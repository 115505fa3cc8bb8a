"""Scores the model's own code with the rewards of `verify.rewards`."""

import inspect
from numbers import Real
from typing import NamedTuple

from haloforge.errors import HaloforgeError, InfraError
from haloforge.schema import Problem
from haloforge.verify.added_rewards import AddedReward
from haloforge.verify.custom_verifier import BoxedRunner, run_command
from haloforge.verify.extraction.extract import Extracted


class Scored(NamedTuple):
    scores: dict[str, float]
    findings: str
    """What the commands that gave 0 printed."""


class Scorer:
    def __init__(self, rewards: tuple[AddedReward, ...]) -> None:
        self._rewards = rewards
        self._functions = {each.column: each.function() for each in rewards if each.source.cls}

    def score(self, program: Extracted, problem: Problem, sandbox: BoxedRunner) -> Scored:
        """Raises InfraError if a function fails, or if a command cannot be run."""
        # Extraction drops the last line's end, which formatters would report.
        code = program.code.removesuffix("\n") + "\n"
        scores = {}
        findings = []
        for reward in self._rewards:
            if not reward.applies_to(problem, program.language):
                continue
            if reward.source.argv:
                run = run_command(reward.source, code, problem, sandbox)
                # Some tools, such as `gofmt -l`, report a finding only by naming the file.
                is_clean = run.result.clean and run.file_name not in run.output
                scores[reward.column] = float(is_clean)
                findings += [] if is_clean else [f"{reward.column}: {run.output.strip()}"]
            elif (value := self._call(reward, code, problem, sandbox)) is not None:
                scores[reward.column] = value
        return Scored(scores, "\n".join(findings))

    def _call(
        self, reward: AddedReward, code: str, problem: Problem, sandbox: BoxedRunner
    ) -> float | None:
        function = self._functions[reward.column]
        offered = {"code": code, "problem": problem, "sandbox": sandbox}
        try:
            value = function(**{n: offered[n] for n in inspect.signature(function).parameters})
        except HaloforgeError:
            raise
        except Exception as error:  # The user's function may raise any exception.
            reason = f"it raised {type(error).__name__}: {error}"
            raise InfraError(reason, place=reward.place) from error
        if value is not None and not (isinstance(value, Real) and 0 <= float(value) <= 1):
            reason = f"expected a score from 0 to 1, a bool or None, not {value!r:.100}"
            raise InfraError(reason, place=reward.place)
        return None if value is None else float(value)
