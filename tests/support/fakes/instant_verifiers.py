"""A queue of verifiers that judges each job at once, in this process."""

from haloforge.verify.workers.queue import Result, VerifierQueue


class InstantQueue(VerifierQueue):
    """`verdict_of` gets each job's sample, and returns its verdict."""

    has_room = True

    def __init__(self, verdict_of):
        super().__init__()
        self._verdict_of = verdict_of

    @property
    def num_jobs(self):
        return len(self.waiting)

    def advance(self, timeout_s):
        jobs = [self.waiting.popleft() for _ in range(len(self.waiting))]
        return [(job, Result(self._verdict_of(job.sample))) for job in jobs]
