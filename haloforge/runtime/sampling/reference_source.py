"""Uses the problems' reference solutions as samples, in place of a model's completions."""

from collections.abc import Iterator
from dataclasses import replace

from haloforge.runtime.sampling.committing import Committer
from haloforge.runtime.sampling.source import (
    PendingSamples,
    SampleSource,
    SamplingJob,
    Shortfall,
    written,
)
from haloforge.runtime.sampling.stream import Request
from haloforge.tasks.task import Task

REFERENCE = "reference"
"""The policy name that is recorded for a sample made from a reference solution."""


class ReferenceSource(SampleSource):
    """A source whose samples are reference solutions. It skips problems without a reference."""

    def fill(self, job: SamplingJob) -> Shortfall:
        """Produces the job's missing samples for the problems that have a reference."""
        # `job.only` has the ids of the problems to sample, or is None for all problems.
        solved = {
            problem.problem_id
            for problem in job.problems
            if (job.only is None or problem.problem_id in job.only)
            and Task(problem).reference_completion()
        }
        if not solved:
            return Shortfall()
        # A reference is a single reply, so multi-turn episodes are turned off.
        one_turn = job.sampling.model_copy(update={"episodes": None})
        return super().fill(replace(job, only=solved, sampling=one_turn))

    def _generate(self, pending: PendingSamples, shortfall: Shortfall) -> None:
        def one_pass(committer: Committer) -> Iterator[None]:
            with pending.completion_queue() as verifiers:
                yield from pending.stream(map(_solved, pending.missing()), verifiers, committer)

        pending.commit(one_pass)


def _solved(request: Request) -> Request:
    assert request.problem is not None
    request.sample |= written(Task(request.problem).reference_completion() or "", REFERENCE)
    return request
