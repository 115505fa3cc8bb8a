"""A reward that costs nothing, and passes half of all texts, so that any model has a gradient."""

from zlib import crc32

from haloforge.verify.custom_verifier import Judgement, Outcome


def is_heads(text):
    return crc32(text.encode()) % 2 == 1


class Coin:
    def judge(self, code, problem, sandbox):
        return Judgement(Outcome.PASSED if is_heads(code) else Outcome.WRONG_ANSWER)
