"""Engines and servers fail, truncate and resume alike, for completions and for episodes."""

import os
import signal
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from threading import Event

import pytest

from haloforge.config import load_settings
from haloforge.errors import InfraError, StoppedError
from haloforge.rollout.settings import sampling_of
from haloforge.runtime.sampling.engine_source import EngineSource
from haloforge.runtime.sampling.server_source import ModelServer, ServerSource
from haloforge.runtime.sampling.source import SamplingJob, Shortfall
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.store.shards import read_judged, sample_shards
from tests.support.builders.tiny import make_chain_model
from tests.support.fakes.scripted_llm import ScriptedLLM
from tests.support.processes import wait_until

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
REPLY = "```python\nprint(1)\n```"
PROBLEMS = [Problem(problem_id=name, prompt=f"Task {name}", language="python") for name in "abc"]
CUSTOM = """
import os, pathlib, time
from haloforge.verify.custom_verifier import Judgement, Outcome

def obey(name):
    file = pathlib.Path({folder!r}, name)
    fault = file.read_text() if file.exists() else ""
    if fault == "error":
        raise RuntimeError("out of order")
    if fault:
        file.unlink()
        time.sleep(300) if fault == "hang" else os.kill(os.getpid(), 9)

class Judge:
    def judge(self, code, problem, sandbox):
        obey("judge-" + problem.problem_id)
        return Judgement(Outcome.PASSED if "print(1)" in code else Outcome.WRONG_ANSWER)

class TwoTurns:
    def reset(self, problem, sandbox):
        self.name = "step-" + problem.problem_id
        self.observations = [None, "Again."]
    def step(self, reply):
        obey(self.name)
        return self.observations.pop()
    def close(self): ...
"""


@pytest.fixture(scope="module")
def session(tmp_path_factory):
    model = make_chain_model(tmp_path_factory.mktemp("model"), [([], [REPLY]), ([REPLY], [])])
    rollout = {"engine": "transformers", "max_tokens": 4, "stop_at_fence": False}
    with Session(load_settings(None, {"model": str(model), "rollout": rollout})) as session:
        yield session


class Case:
    def __init__(self, session, llm, folder, kind, turns):
        self.session = session
        self.llm = llm
        self.folder = folder
        self.turns = turns
        self.is_served = kind == "server"
        (folder / "custom.py").write_text(CUSTOM.format(folder=str(folder)))
        flags = session.settings.model_dump(include={"model", "rollout"})
        flags["rollout"]["max_turns"] = turns
        flags["rollout"]["environment"] = f"{folder}/custom.py:TwoTurns" if turns > 1 else None
        flags["verify"] = {"verifier": f"{folder}/custom.py:Judge", "cache": False}
        flags["generate"] = {"retries": 1}
        settings = load_settings(None, flags)
        session.use_settings(settings)
        self.server = ModelServer.at(llm.url, None, "model", settings.generate)
        self.source = (
            ServerSource(session, self.server) if self.is_served else EngineSource(session)
        )
        self.job = SamplingJob(
            policy=session.policy(None),
            problems=PROBLEMS,
            samples=1,
            sampling=sampling_of(settings.rollout),
            run="run",
            cycle=1,
            folder=folder / "samples",
            title="test",
        )

    def fill(self, **changes):
        return self.source.fill(replace(self.job, **changes))

    def fault(self, place, kind):
        (self.folder / place).write_text(kind)
        return self.folder / place

    def column(self, name):
        rows = [row.sample | row.verdict for row in read_judged(self.job.folder)]
        return [row[name] for row in sorted(rows, key=lambda row: row["problem_id"])]

    def engine(self):
        return self.session.engines.load(self.job.policy).facts()[0]

    def num_replies(self):
        return self.llm.answered.total() if self.is_served else self.engine()["finished"]

    def finish(self):
        assert self.fill() == Shortfall()
        assert self.column("outcome") == ["passed"] * 3
        assert self.column("finish_reason") == ["stop"] * 3
        assert self.column("num_turns") == [2 if self.turns > 1 else None] * 3
        assert not self.is_served or self.num_replies() == 3 * self.turns, "each is paid for once"


@pytest.fixture(params=["engine", "server"])
def kind(request):
    return request.param


@pytest.fixture(params=[1, 2], ids=["completions", "episodes"])
def turns(request):
    return request.param


@pytest.fixture
def case(session, tmp_path, kind, turns):
    with ScriptedLLM(write=lambda _: REPLY).serving() as llm:
        yield Case(session, llm, tmp_path, kind, turns)


def test_only_missing_and_corrupt_samples_are_made(case):
    before = case.num_replies()
    case.fill(only={"a"})
    case.finish()
    case.finish()
    assert case.num_replies() - before == 3 * case.turns
    sample_shards(case.job.folder)[0].write_bytes(b"torn")
    case.finish()


def test_a_truncated_reply_is_marked_and_judged(case):
    case.llm.script = lambda *_: "cut"
    case.fill(sampling=case.job.sampling.model_copy(update={"max_tokens": 1}))
    assert case.column("finish_reason") == ["length"] * 3
    assert case.column("end_reason") == ["max_tokens" if case.turns > 1 else None] * 3
    assert case.column("outcome") == ["passed"] * 3


def test_a_failed_verdict_is_no_wrong_answer_and_needs_no_new_sample(case):
    fault = case.fault("judge-b", "error")
    case.fill()
    assert case.column("outcome") == ["passed", "infra_error", "passed"]
    before = case.num_replies()
    fault.unlink()
    case.finish()
    assert case.num_replies() == before


def test_a_killed_verifier_loses_nothing(case):
    fault = case.fault("judge-b", "kill")
    case.finish()
    assert not fault.exists()


def test_a_model_that_goes_away_is_asked_again(case, monkeypatch):
    if case.is_served:
        case.llm.script = lambda words, time: "ok" if time else "dropped"
    else:
        pid = case.engine()["pid"]
        pool = case.session.engines.load(case.job.policy)
        monkeypatch.setattr(
            case.session.engines, "load", lambda _: os.kill(pid, signal.SIGKILL) or pool
        )
    case.finish()


def test_an_event_stops_a_source_that_is_waiting(case):
    fault = case.fault("judge-b", "hang")
    stop = Event()
    with ThreadPoolExecutor() as threads:
        filling = threads.submit(case.fill, stop=stop)
        assert wait_until(lambda: not fault.exists() or filling.done(), 300)
        stop.set()
        assert isinstance(filling.exception(timeout=200), StoppedError)
    assert "b" not in case.column("problem_id")
    case.finish()


@pytest.mark.parametrize("turns", [2])
def test_an_episode_whose_environment_failed_is_played_again(case):
    fault = case.fault("step-b", "error")
    case.fill()
    assert case.column("end_reason") == ["finished", "infra_error", "finished"]
    fault.unlink()
    case.finish()


@pytest.mark.parametrize("kind", ["server"])
def test_replies_are_judged_while_others_are_awaited(case, monkeypatch):
    judged = []
    monkeypatch.setattr(case.session.observer, "judged", lambda *row: judged.append(row))
    case.llm.may_answer = lambda words: "Task b" not in words or len(judged) == 2
    case.finish()


@pytest.mark.parametrize("kind", ["server"])
def test_a_failed_request_gives_no_sample(case):
    case.llm.script = lambda *_: "500"
    with pytest.raises(InfraError, match="3 requests in a row were not answered"):
        case.fill()
    case.llm.script = lambda words, _: "500" if "Task b" in words else "ok"
    assert case.fill() == Shortfall(1, "b", failure="500 scripted 500; tried 2 times")
    assert case.column("problem_id") == ["a", "c"]
    case.llm.script = lambda *_: "ok"
    case.finish()
