"""The control gets the time of the reward steps, keeps its best checkpoint, and resumes."""

import json
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import RESULTS
from haloforge.benchmark.summary import control_sentence
from haloforge.config import load_settings
from haloforge.errors import InfraError, InputError
from haloforge.stages import control as module
from haloforge.stages.control import Control
from haloforge.stages.preflight import check_pipeline
from haloforge.store import clock
from haloforge.store.layout import START_EVAL


class SimulatedRounds:
    """An epoch takes ten seconds and an evaluation five. The `best` evaluation scores highest, and
    if it is None, each round is better than the last."""

    def __init__(self, folder, monkeypatch):
        self.folder = folder
        self.now = 0.0
        self.trained = []
        self.dies_in = None
        self.best = "round_2_eval"
        monkeypatch.setattr(clock, "time", SimpleNamespace(monotonic=lambda: self.now))
        for name in ("sft", "benchmark", "read_result"):
            monkeypatch.setattr(module, name, getattr(self, name))
        monkeypatch.setattr(module, "on_common_problems", dict)
        monkeypatch.setattr(module, "resolve_policy", lambda path: path.split("/")[-2])

    def sft(self, session, policy, output, settings):
        if output.name == self.dies_in:
            raise InfraError("the workers died")
        self.now += 10 * settings.sft.epochs
        self.trained.append((policy, settings.sft.epochs, settings.train.seed))

    def benchmark(self, session, policy, output, settings, **_):
        assert settings.benchmark.prompts == "starter/validation"
        self.now += 5
        output.mkdir()
        (output / RESULTS).touch()
        return self.read_result(output)

    def read_result(self, folder):
        number = 0 if folder.match(START_EVAL) else int(folder.name.split("_")[1])
        mean = number if self.best is None else int(folder.match(self.best))
        return SimpleNamespace(measures={"pass@1": SimpleNamespace(mean=mean)})

    def run(self, raft_s, rival="cycle 5", epochs=3):
        changes = {"sft.epochs": epochs, "raft.eval_prompts": "starter/validation"}
        settings = load_settings(None, changes)
        control = Control(MagicMock(settings=settings), "sft", self.folder, self.folder / "raft")
        return control.run(sft_s=10 * epochs, raft_s=raft_s, rival=SimpleNamespace(digest=rival))


@pytest.fixture
def rounds(tmp_path, monkeypatch):
    return SimulatedRounds(tmp_path, monkeypatch)


@pytest.mark.parametrize("raft_s", [40, 100, 600, 3600])
def test_it_uses_most_of_the_time_and_no_more(rounds, raft_s):
    rounds.best = None
    assert rounds.run(raft_s) == f"round_{len(rounds.trained)}"
    assert 0.8 * raft_s < rounds.now <= raft_s
    starts, _, seeds = zip(*rounds.trained, strict=True)
    assert starts[:2] == ("sft", "round_1") and len({0, *seeds}) == len(seeds) + 1


@pytest.mark.parametrize("best", [START_EVAL, "none"])
def test_the_start_stays_unless_a_round_is_better(rounds, best):
    rounds.best = best
    assert rounds.run(300) == "sft"


@pytest.mark.parametrize(
    ("first", "epochs"), [(3, [3, 6, 12, 24]), (0.05, [0.05, 0.1, 0.2, 0.4, 0.8, 1.6])]
)
def test_it_ends_early_only_after_repeating_the_data_in_vain(rounds, first, epochs):
    assert rounds.run(3600, epochs=first) == "round_2"
    assert [each for _, each, _ in rounds.trained] == epochs


def test_it_resumes_and_goes_on_only_after_more_cycles(rounds, tmp_path):
    rounds.best = None
    rounds.dies_in = "round_3"
    with pytest.raises(InfraError):
        rounds.run(300)
    rounds.dies_in = None
    rounds.run(300)
    assert [epochs for _, epochs, _ in rounds.trained] == [3, 6, 12, 6.3]
    assert json.loads((tmp_path / "control.json").read_text())["pass@1"] == [0, 1, 2, 3, 4]
    assert rounds.run(400) == "round_4" and len(rounds.trained) == 4
    rounds.run(400, rival="cycle 7")
    assert 300 < rounds.now <= 400


@pytest.mark.parametrize(
    ("mean", "words"), [(0.1, "beat"), (0.01, "did not clearly beat"), (-0.1, "lost to")]
)
def test_only_an_interval_above_zero_is_a_win(mean, words):
    difference = Estimate(mean=mean, low=mean - 0.05, high=mean + 0.05, problems=100)
    sentence = control_sentence({"raft_minus_control": {"pass@1": difference}})
    assert sentence.startswith(f"The reward {words} continued SFT: {100 * mean:+.1f} [")
    assert control_sentence({"raft_minus_sft": {"pass@1": difference}}) == ""


def test_it_is_refused_at_once_without_validation_problems():
    with pytest.raises(InputError, match=r"needs the settings sft\.data and raft\.eval_prompts"):
        check_pipeline(load_settings(None, {"control": True}))
