"""Trackers: what they are told, once, and that none of them holds a run up or ends it."""

import importlib.util
import os
import sys
import threading
from importlib.machinery import ModuleSpec
from types import ModuleType, SimpleNamespace

import pytest

from haloforge.config.observe import ObserveSettings
from haloforge.errors import ResourceError
from haloforge.observe import backends
from haloforge.observe import trackers as module
from haloforge.observe.backends import plain_name
from haloforge.observe.trackers import Trackers, check_trackers
from tests.support.observing import points_of

CONFIG = {"seed": 1, "raft": {"cycles": 3, "eval_prompts": None, "k": [1, 5]}, "long": "x" * 9000}
VALUES = {"loss": 0.5, "eval_loss": None}


def tell(run, said, names, cycles=3, failed=False):
    """A RAFT run, started or resumed, that tells all it has up to this cycle, from its first on."""
    trackers = Trackers(run, "runs/raft", ObserveSettings(trackers=names), said.append)
    trackers.begin(CONFIG)
    for cycle in range(1, cycles + 1):
        for step in (1, 2):
            trackers.step(f"raft {cycle}", {**VALUES, "loss": cycle + step / 10}, step)
        trackers.cycle("held_out", {"held_out/pass@1": cycle / 10, "none": None}, cycle)
    trackers.close(failed)


EXPECTED = [
    point
    for cycle in (1, 2, 3)
    for point in (
        ("train/loss", 2 * cycle - 1, cycle + 0.1),
        ("train/loss", 2 * cycle, cycle + 0.2),
        ("held_out/pass_at_1", cycle, cycle / 10),
    )
]


def test_tensorboard_holds_each_point_once_however_often_the_run_goes_on(tmp_path):
    said = []
    for cycles in (1, 2, 2, 3):
        tell(tmp_path, said, ["tensorboard"], cycles)
    found = points_of(tmp_path / "tensorboard")
    assert sorted(found) == sorted((n, s, round(v, 6)) for n, s, v in EXPECTED)
    text = b"".join(path.read_bytes() for path in (tmp_path / "tensorboard").iterdir())
    assert text.count(b"raft.cycles: 3") == 1 and said == []


def test_what_a_kill_left_untold_is_told_and_no_more(tmp_path):
    settings, said = ObserveSettings(), list[str]()
    trackers = Trackers(tmp_path, "run", settings, said.append)
    trackers.step("sft", VALUES, 1)
    trackers.step("sft", VALUES, 2)
    told = threading.Event()
    trackers._lanes["tensorboard"].put(lambda tracker: told.set())
    assert told.wait(30)
    # Killed here: nothing is closed.
    again = Trackers(tmp_path, "run", settings, said.append)
    for step in (1, 2, 3):
        again.step("sft", VALUES, step)
    again.step("raft 1", VALUES, 1)
    again.close()
    steps = [step for name, step, _ in points_of(tmp_path / "tensorboard") if name == "train/loss"]
    assert steps == [1, 2, 3, 4]


def test_a_cycle_is_told_again_where_lost_samples_were_judged_since(tmp_path):
    for kept in (0, 5, 5):
        trackers = Trackers(tmp_path, "run", ObserveSettings(), [].append)
        trackers.cycle("selection", {"raft/kept": kept}, 1)
        trackers.close()
    assert [value for *_, value in points_of(tmp_path / "tensorboard")] == [0, 5]


def test_names_are_plain():
    assert plain_name("benchmark base/pass@1") == "benchmark_base/pass_at_1"
    assert plain_name("dropped (all): ä%") == "dropped__all_____"


@pytest.mark.parametrize("name", ["wandb", "mlflow"])
def test_one_that_is_not_installed_is_refused(name, monkeypatch):
    monkeypatch.setattr(importlib.util, "find_spec", lambda name: None)
    check_trackers(ObserveSettings())
    with pytest.raises(
        ResourceError, match=f"{name}, which is not installed; run `pip install {name}`"
    ):
        check_trackers(ObserveSettings.model_validate({"trackers": ["tensorboard", name]}))


class Failing:
    """A tracker that raises, or hangs, where it is to."""

    id = "x"

    def __init__(self, where, does):
        self._where, self._does = where, does
        self._at("open")

    def _at(self, where):
        if where == self._where:
            self._does()

    def begin(self, config):
        self._at("begin")

    def log(self, values, axis, step):
        self._at("log")

    def close(self, failed):
        self._at("close")


@pytest.mark.parametrize("where", ["open", "begin", "log", "close"])
def test_one_that_fails_is_left_out_and_that_is_said_once(where, tmp_path, monkeypatch):
    def fail():
        raise ConnectionError("no server\nat all")

    monkeypatch.setitem(backends.TRACKERS, "wandb", lambda *_: Failing(where, fail))
    said = []
    tell(tmp_path, said, ["wandb", "tensorboard"])
    assert said == ["tracker wandb is disabled for the rest of the run: no server"]
    assert len(points_of(tmp_path / "tensorboard")) == len(EXPECTED)


@pytest.mark.parametrize("where", ["open", "log", "close"])
def test_one_that_hangs_holds_no_run_up(where, tmp_path, monkeypatch):
    over = threading.Event()
    returned = threading.Event()

    def hang():
        over.wait(60)
        returned.set()

    def join(lane, timeout_s):
        """The time limit passes at once for the tracker that hangs, and never for the other."""
        assert 0 <= timeout_s <= module.CLOSE_S
        if "wandb" not in lane.name:
            threading.Thread.join(lane)

    monkeypatch.setitem(backends.TRACKERS, "wandb", lambda *_: Failing(where, hang))
    monkeypatch.setattr(module._Lane, "join", join)
    said = []
    tell(tmp_path, said, ["wandb", "tensorboard"])
    assert not returned.is_set()
    assert said == ["tracker wandb: still busy after 30 s; its last values may be lost"]
    assert len(points_of(tmp_path / "tensorboard")) == len(EXPECTED)
    over.set()


def test_one_that_falls_too_far_behind_is_left_out(tmp_path, monkeypatch):
    over = threading.Event()
    monkeypatch.setitem(
        backends.TRACKERS, "wandb", lambda *_: Failing("log", lambda: void(over.wait(60)))
    )
    monkeypatch.setattr(module, "_WAITING", 3)
    monkeypatch.setattr(module, "CLOSE_S", 0.2)
    said = []
    tell(tmp_path, said, ["wandb"])
    reason = "it is too slow, and 3 updates are waiting to be sent"
    assert said[0] == f"tracker wandb is disabled for the rest of the run: {reason}"
    assert len(said) == 2
    over.set()


def void(_): ...


def test_a_state_that_cannot_be_kept_is_said_once(tmp_path):
    (tmp_path / "logs").write_text("a file")
    said = []
    tell(tmp_path, said, ["tensorboard"])
    assert len(said) == 1 and "trackers.json cannot be written" in said[0]
    assert len(points_of(tmp_path / "tensorboard")) == len(EXPECTED)


@pytest.fixture
def wandb(monkeypatch):
    """Stands for the package, with what it was told. As wandb 0.31.3: `login` asks for a key by a
    menu where there is a terminal, unless WANDB_SILENT is set, and raises where it cannot; of two
    patterns of `define_metric` that fit a name either holds."""
    stand_in = ModuleType("wandb")
    stand_in.inits, stand_in.rows, stand_in.axes, stand_in.ends = [], [], {}, []
    stand_in.config = {}
    stand_in.Error = type("Error", (Exception,), {})

    def init(**options):
        stand_in.inits.append(options)
        config = SimpleNamespace(update=lambda told, **_: stand_in.config.update(told))
        return SimpleNamespace(
            id=options["id"] or "new",
            config=config,
            define_metric=lambda name, step_metric=None: stand_in.axes.update({name: step_metric}),
            log=stand_in.rows.append,
            finish=lambda exit_code: stand_in.ends.append(exit_code),
        )

    def login(verify):
        assert not verify, "which asks the server"
        assert os.environ["WANDB_SILENT"] == "true", "(1) Create a W&B account"
        if os.environ.get("WANDB_MODE") == "offline":
            return False
        if "WANDB_API_KEY" not in os.environ:
            raise stand_in.Error("No API key configured.")
        return True

    stand_in.init, stand_in.Settings, stand_in.login = init, dict, login
    stand_in.__spec__ = ModuleSpec("wandb", None)
    monkeypatch.setitem(sys.modules, "wandb", stand_in)
    for name in ("WANDB_DIR", "WANDB_API_KEY", "WANDB_MODE", "WANDB_SILENT"):
        monkeypatch.delenv(name, raising=False)
    yield stand_in


def test_wandb_goes_on_in_the_same_run(wandb, tmp_path):
    said = []
    tell(tmp_path, said, ["wandb"], 1, failed=True)
    tell(tmp_path, said, ["wandb"], 3)
    assert said == [] and wandb.ends == [1, 0]
    assert [each["id"] for each in wandb.inits] == [None, "new"]
    assert {each["dir"] for each in wandb.inits} == {str(tmp_path / "logs")}
    assert all(each["settings"]["init_timeout"] <= 30 for each in wandb.inits)
    assert wandb.axes == {"train/loss": "step", "held_out/pass_at_1": "cycle"}
    told = [
        (name, row.get("step", row.get("cycle")), value)
        for row in wandb.rows
        for name, value in row.items()
        if name not in ("step", "cycle")
    ]
    assert told == EXPECTED
    assert wandb.config["raft.k"] == [1, 5] and wandb.config["raft.eval_prompts"] is None


def test_wandb_without_a_key_is_refused_before_a_run(wandb, monkeypatch):
    settings = ObserveSettings(trackers=["wandb"])
    with pytest.raises(ResourceError, match="set WANDB_API_KEY or WANDB_MODE=offline"):
        check_trackers(settings)
    monkeypatch.setenv("WANDB_MODE", "offline")
    check_trackers(settings)
    monkeypatch.delenv("WANDB_MODE")
    monkeypatch.setenv("WANDB_API_KEY", "key")
    check_trackers(settings)


def test_mlflow_goes_on_in_the_same_run(tmp_path, monkeypatch):
    mlflow = pytest.importorskip("mlflow", reason="mlflow-skinny is not installed")
    place = (tmp_path / "store").as_uri()
    monkeypatch.setenv("MLFLOW_TRACKING_URI", place)
    said = []
    (tmp_path / "run").mkdir()
    tell(tmp_path / "run", said, ["mlflow"], 1, failed=True)
    client = mlflow.MlflowClient(place)
    experiment = client.get_experiment_by_name("haloforge")

    def runs():
        return client.search_runs([experiment.experiment_id])

    assert [run.info.status for run in runs()] == ["FAILED"]
    tell(tmp_path / "run", said, ["mlflow"], 3)
    assert said == []
    (tmp_path / "run" / "logs" / "trackers.json").write_text('{"ids": {"mlflow": "0f1e"}}')
    tell(tmp_path / "run", said, ["mlflow"], 1)  # as after a start from another folder
    assert said == [] and len(runs()) == 2
    client.delete_run(runs()[0].info.run_id)
    (run,) = runs()
    assert run.info.status == "FINISHED" and run.info.run_name == "runs/raft"
    assert run.data.params["raft.cycles"] == "3" and run.data.params["raft.k"] == "[1, 5]"
    assert run.data.params["long"] == "x" * 500 and run.data.params["raft.eval_prompts"] == "None"
    for name in ("train/loss", "held_out/pass_at_1"):
        history = client.get_metric_history(run.info.run_id, name)
        found = sorted((each.key, each.step, each.value) for each in history)
        assert found == [point for point in sorted(EXPECTED) if point[0] == name]


@pytest.mark.parametrize("database", [True, False])
def test_mlflow_s_own_default_is_kept(database, tmp_path, monkeypatch):
    """Of 3.17: a database, so that the folder `mlruns`, which its users' own code refuses once it
    has data, is not made; mlflow-skinny has none."""
    mlflow = pytest.importorskip("mlflow", reason="mlflow-skinny is not installed")
    monkeypatch.delenv("MLFLOW_TRACKING_URI", raising=False)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(backends, "find_spec", lambda name: database or None)
    places = []

    def client(tracking_uri):
        places.append(tracking_uri)
        experiment = SimpleNamespace(experiment_id="1")
        return SimpleNamespace(
            get_experiment_by_name=lambda name: experiment, update_run=lambda run, status: None
        )

    monkeypatch.setattr(mlflow, "MlflowClient", client)
    backends.TRACKERS["mlflow"](tmp_path, "run", ObserveSettings(), "known")
    expected = f"sqlite:///{tmp_path}/mlflow.db" if database else f"file://{tmp_path}/mlruns"
    assert places == [expected]


def test_mlflow_takes_many_settings(tmp_path, monkeypatch):
    mlflow = pytest.importorskip("mlflow", reason="mlflow-skinny is not installed")
    monkeypatch.delenv("MLFLOW_TRACKING_URI", raising=False)
    monkeypatch.chdir(tmp_path)
    said = []
    trackers = Trackers(tmp_path, "r", ObserveSettings(trackers=["mlflow"]), said.append)
    trackers.begin({f"a@{number}": {"": number} for number in range(250)})
    trackers.close()
    assert said == []
    client = mlflow.MlflowClient((tmp_path / "mlruns").as_uri())
    experiment = client.get_experiment_by_name("haloforge")
    (run,) = client.search_runs([experiment.experiment_id])
    assert len(run.data.params) == 250 and run.data.params["a_at_7."] == "7"


def test_a_job_is_refused_if_mlflow_would_write_to_its_temporary_folder(tmp_path, monkeypatch):
    job = tmp_path / "runtime_resources/working_dir_files/_ray_pkg_0"
    job.mkdir(parents=True)
    monkeypatch.chdir(job)
    settings = ObserveSettings(trackers=["mlflow"])
    for lost in ("", "sqlite:///runs.db", "mlruns"):
        monkeypatch.setenv("MLFLOW_TRACKING_URI", lost)
        with pytest.raises(ResourceError, match="set MLFLOW_TRACKING_URI on the cluster's nodes"):
            check_trackers(settings)
    for kept in ("http://127.0.0.1:5000", "sqlite:////shared/runs.db", "file:///shared/mlruns"):
        monkeypatch.setenv("MLFLOW_TRACKING_URI", kept)
        check_trackers(settings)
