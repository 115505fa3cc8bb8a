"""Wraps a custom verifier as a judge, which replaces the judge that a problem names."""

from dataclasses import dataclass
from functools import partial

from haloforge.schema import Problem
from haloforge.verify.custom_verifier import LoadedVerifier
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.kinds.base import Judge, JudgeContext, Trial
from haloforge.verify.workplaces import Workplace


@dataclass(frozen=True)
class CustomJudge(Judge):
    """Runs the user's verifier class or command."""

    verifier: LoadedVerifier

    def trial(self, answer: Extracted, problem: Problem, context: JudgeContext) -> Trial:
        """Prepares the custom verifier's call on the extracted code, without making it. The caller
        invokes `run` unless a result is cached for the same code and the same `depends_on`."""
        place = context.place
        name = self.verifier.name
        return Trial(
            toolchain=name,  # The verdict records this name in place of a compiler's.
            # A custom verifier may read any field of the problem.
            depends_on=[name, problem.model_dump(mode="json")],
            run=partial(self.verifier.judge, answer.code, problem, place.sandbox, place.settings),
        )

    def check(self, problem: Problem, place: Workplace) -> None:
        """Checks nothing, because the requirements of a custom verifier are unknown."""
