"""Samples for a real fleet, and a verifier whose samples say what its actor is to do."""

from haloforge.runtime.sampling.committing import judge_each
from haloforge.schema import Problem, Verdict
from haloforge.verify.settings import VerifySettings
from tests.support.fakes.session import FakeSession

SCRIPTED = """
import os, pathlib, signal, time
import ray
from haloforge.verify.custom_verifier import Judgement, Outcome

class Scripted:
    def judge(self, code, problem, sandbox):
        word, _, rest = code.strip().partition(" ")
        if word == "die":
            os.kill(os.getpid(), signal.SIGKILL)
        if word == "once":  # dies, or waits to be killed, the first time
            path = pathlib.Path(rest)
            if not path.exists():
                path.write_text(str(os.getpid()))
                time.sleep(600)
        if word == "meet":  # waits until so many actors judge, or a minute
            folder, _, count = rest.rpartition(" ")
            (pathlib.Path(folder) / str(os.getpid())).touch()
            until = time.monotonic() + 60
            while len(os.listdir(folder)) < int(count) and time.monotonic() < until:
                time.sleep(0.1)
        if word == "sleep":
            time.sleep(float(rest))
        node = ray.get_runtime_context().get_node_id()
        return Judgement(Outcome.PASSED, diagnostics=f"{os.getpid()} {node}")
"""


def scripted(folder, **settings):
    """Settings of a verifier that does what `code` says."""
    (folder / "scripted.py").write_text(SCRIPTED)
    name = f"{folder / 'scripted.py'}:Scripted"
    return VerifySettings(verifier=name, cache=False, **settings)


def judge_on(session, codes, settings, problem=None):
    """Each code's verdict as it comes, with the code's number as its sample's id."""
    problem = problem or Problem(problem_id="p", prompt="?", language="python")
    name = problem.problem_id
    rows = ({"sample_id": str(n), "problem_id": name, "code": code} for n, code in enumerate(codes))
    for each in judge_each(session, "test", settings, {name: problem}, rows, len(codes)):
        yield Verdict.model_validate(each.verdict)


def judge(codes, settings, fleet, problem=None):
    """The same on verifiers of its own."""
    session = FakeSession(fleet=fleet)
    try:
        yield from judge_on(session, codes, settings, problem)
    finally:
        session.verifiers.release()
