"""A verifier for the control without a reward. With it, RAFT trains on the model's own samples."""

from haloforge.verify.own import Judgement, Outcome


class AcceptAll:
    def judge(self, code, problem, sandbox):
        return Judgement(Outcome.PASSED)
