"""`results.json`: its schema, what is refused, and that a finished benchmark stays as it is."""

import json
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import pytest
from click.testing import CliRunner

from haloforge.benchmark import measure
from haloforge.benchmark.measure import benchmark, benchmark_all, output_folders
from haloforge.benchmark.results import Environment, Result, read_result
from haloforge.cli.benchmark import benchmark_group
from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.rollout.engine import EngineSpec
from haloforge.runtime.session import Session
from haloforge.stages.preflight import check_benchmark
from haloforge.store.machine import Hardware
from haloforge.store.repairs import attempt_folder, write_repairs
from haloforge.store.shards import ShardWriter
from haloforge.system.placement import Cluster, place
from tests.support.builders.results import POLICY, judged, passing
from tests.support.fakes.session import FakeSession

SCHEMA = Path(measure.__file__).with_name("results.schema.json")
PROBLEM = {"prompt": "?", "language": "cpp", "tests": [{"stdin": "1\n", "stdout": "1\n"}]}


def saved(folder, result):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "results.json").write_text(result.model_dump_json())
    return folder


def test_the_schema_is_the_published_one():
    """Where this fails after a wanted change: write the new schema there, and raise
    SCHEMA_VERSION if what was written before is no longer read."""
    assert json.loads(SCHEMA.read_text()) == Result.model_json_schema()


def test_what_is_written_is_read_back(tmp_path):
    result = passing([1, 0, 2], 2, lost=1)
    assert read_result(saved(tmp_path, result)) == result
    assert read_result(tmp_path / "results.json").values == result.values
    of_before = result.model_dump(mode="json", exclude={"at_fault"})
    (tmp_path / "results.json").write_text(json.dumps(of_before))
    assert read_result(tmp_path) == result


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (
            {"schema_version": 2},
            "field 'schema_version' is 2, but this haloforge reads only version 1",
        ),
        ({"schema_version": None}, "field 'schema_version' is missing"),
        ({"problems": "three"}, "field 'problems': Input should be a valid integer"),
        ({"surprise": 1}, "field 'surprise': Extra inputs are not permitted"),
        ({"complete": False}, "the fields 'complete' and 'infra_errors' contradict"),
        (
            {"per_problem": {"p0": {"group": "p0"}}},
            r"field 'per_problem.p0.tested': Field required",
        ),
    ],
)
def test_what_is_not_of_the_schema_is_refused_by_file_and_field(tmp_path, change, message):
    tree = {**passing([1], 1).model_dump(mode="json"), **change}
    if tree["schema_version"] is None:
        del tree["schema_version"]
    path = tmp_path / "results.json"
    path.write_text(json.dumps(tree))
    with pytest.raises(InputError) as caught:
        read_result(tmp_path)
    assert str(caught.value).startswith(f"{path}: {message}")
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize("text", ["", "{", "[1]"])
def test_a_file_that_is_no_result_is_refused(tmp_path, text):
    (tmp_path / "results.json").write_text(text)
    with pytest.raises(InputError, match=r"results\.json"):
        read_result(tmp_path)
    with pytest.raises(InputError, match="cannot be read"):
        read_result(tmp_path / "nowhere")


class Sampling:
    """Stands for engines and verifiers: commits rows as they would, once."""

    def __init__(self, monkeypatch, settings):
        self.policies = []
        self.machine = "first"
        told = SimpleNamespace(say=lambda line: None, result=lambda line: None)
        session = FakeSession(
            settings=settings,
            report=told,
            chats_with=lambda policy: True,
        )
        self.session = cast(Session, session)
        monkeypatch.setattr(measure, "generate_and_judge", self)
        monkeypatch.setattr(measure, "environment", self.environment)

    def __call__(self, session, draw):
        self.policies.append(draw.policy.name)
        if (draw.folder / "commits").exists():
            return
        with ShardWriter(draw.folder) as shards:
            for index in reversed(range(draw.samples)):
                for number in reversed(range(len(draw.problems))):
                    row = judged(number, index, "passed" if number == index else "wrong_answer")
                    shards.add(row.sample, row.verdict)

    def environment(self):
        hardware = Hardware(
            cpu=self.machine,
            cores=2,
            memory_gb=8,
            ray_nodes=1,
            ray_cpus=2,
            ray_gpus=0,
            accelerators=[],
        )
        return Environment(versions={"python": "3"}, hardware=hardware)


@pytest.fixture
def sampling(tmp_path, monkeypatch):
    prompts = tmp_path / "problems.jsonl"
    rows = [{**PROBLEM, "problem_id": f"p{i}", "prompt": f"{i}?"} for i in range(3)]
    prompts.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    given = {"benchmark.prompts": str(prompts), "benchmark.samples": 2, "benchmark.k": [1, 2]}
    return Sampling(monkeypatch, load_settings(None, given))


def test_a_finished_benchmark_run_again_writes_the_same_bytes(tmp_path, sampling):
    output = tmp_path / "out"
    result = benchmark(sampling.session, POLICY, output)
    files = {path.name: path.read_bytes() for path in output.iterdir() if path.is_file()}
    sampling.machine = "second"
    assert benchmark(sampling.session, POLICY, output) == result
    assert {path.name: path.read_bytes() for path in output.iterdir() if path.is_file()} == files
    found = read_result(output)
    assert found.environment is not None
    assert found.environment.hardware.cpu == "first"
    assert found.throughput is not None
    assert found.throughput.generated_tokens == 3 * 2 * 7
    assert found.toolchains == {"gcc 12": 6}
    assert found.sandbox_tiers == {"bubblewrap": 6}
    assert found.limits["run_wall_s"] == 5
    assert found.config["model"] == "toy"
    # A file of another version is no obstacle: the samples are there.
    (output / "results.json").write_text('{"schema_version": 0}')
    assert benchmark(sampling.session, POLICY, output).measures == result.measures


def test_samples_are_exported_by_problem_and_index(tmp_path, sampling):
    benchmark(sampling.session, POLICY, tmp_path / "out")
    rows = [
        [json.loads(line) for line in (tmp_path / "out" / name).read_text().splitlines()]
        for name in ("samples.jsonl", "samples-raw.jsonl")
    ]
    for lines, field in zip(rows, ("solution", "completion"), strict=True):
        assert [row["task_id"] for row in lines] == ["p0", "p0", "p1", "p1", "p2", "p2"]
        assert all(set(row) == {"task_id", field} for row in lines)
    assert rows[0][0]["solution"].startswith("int main()")
    assert rows[1][0]["completion"].startswith("```cpp\n")


def test_models_of_one_base_are_measured_one_after_the_other(tmp_path, sampling):
    bases = [Base(name, name, Path(name), name) for name in ("one", "two")]
    policies = [
        Policy(name, bases[base], None, name)
        for name, base in (("a/final", 0), ("b", 1), ("c/final", 0))
    ]
    folders = output_folders(policies, tmp_path)
    assert folders == {name: tmp_path / name for name in ("a--final", "b", "c--final")}
    results = benchmark_all(sampling.session, policies, folders)
    assert sampling.policies == ["a/final", "c/final", "b"]
    assert list(results) == list(folders)
    assert [result.model for result in results.values()] == ["a/final", "b", "c/final"]
    assert all((folder / "results.json").is_file() for folder in folders.values())


def test_results_of_a_model_in_object_storage_are_not_left_to_the_cache(tmp_path):
    adapter = tmp_path / "cache" / "0f1e"
    policy = Policy("x", POLICY.base, adapter, "x", address="s3://runs/mine/cycle_1_final?region=x")
    found = [output_folders([policy], None, suite)["x"] for suite in (None, "mbpp")]
    name = "runs--mine--cycle_1_final"
    assert found == [
        Path("models/benchmark", name),
        Path("models/benchmark", f"{name}_suites/mbpp"),
    ]
    before = adapter.with_name("0f1e_benchmark")
    before.mkdir(parents=True)
    assert output_folders([policy], None) == {"x": before}, "an earlier version began there"
    local = replace(policy, address=None)
    assert output_folders([local], None, "mbpp") == {"x": adapter.with_name("0f1e_suites") / "mbpp"}


def test_models_of_one_name_have_folders_of_their_own():
    bases = [Base(f"/{each}/ckpt", "ckpt", Path(f"/{each}/ckpt"), each) for each in "ab"]
    policies = [Policy(base.name, base, None, base.digest) for base in bases]
    found = output_folders(policies, None)
    assert len({*found.values()}) == 2 and [*found] == [folder.name for folder in found.values()]


def test_the_command_measures_several_models_and_compares_them(tmp_path, sampling, monkeypatch):
    def policy(name, resumes):
        return Policy(name, POLICY.base, None, name)

    session = sampling.session
    session.policy = policy
    monkeypatch.setattr(
        "haloforge.runtime.shared_session.Session", lambda _, trains: nullcontext(session)
    )
    monkeypatch.setattr("haloforge.stages.data_lengths.prompt_lengths", lambda *_: {"p": 10})
    monkeypatch.setattr("haloforge.stages.lengths.max_positions", lambda policy: 2048)
    names = ("smollm2-135m", "mine/first", "mine/second")
    models = [part for name in names for part in ("--model", name)]
    run = CliRunner().invoke(
        benchmark_group,
        ["run", *models, "--output", str(tmp_path / "out"), "--samples", "2", "--k", "1"],
        catch_exceptions=False,
    )
    assert run.exit_code == 0
    assert sampling.policies == list(names)
    for line in ("first - smollm2-135m", "second - smollm2-135m", "wins", str(tmp_path / "out")):
        assert line in run.stdout
    assert "second - first" not in run.stdout
    read = [read_result(tmp_path / "out" / Path(name).name).model for name in names]
    assert read == list(names)


def test_engines_start_once_a_base(tmp_path, monkeypatch, capsys):
    session = Session(load_settings(assignments=["ray.check_memory=false"]))
    calls = list[str]()

    def start(policy):
        calls.append(f"start {policy.base.name}")
        return SimpleNamespace(
            spec=EngineSpec(policy.base, session.settings.rollout, ()),
            engines=[],
            stop=lambda: calls.append("stop"),
            set_policy=lambda policy: calls.append(policy.name),
        )

    monkeypatch.setattr(session.engines, "_start", start)
    session.room._placement = place(Cluster(2, 0, 2))

    def tokenizer(base):
        return SimpleNamespace(eos_token_id=2, get_vocab=lambda: {"a": base.name == "foreign"})

    monkeypatch.setattr(session.engines, "_tokenizer", tokenizer)
    monkeypatch.setattr("haloforge.runtime.workers.engines.end_of_turn_ids", lambda tokenizer: [2])
    # `whole` is `one`, trained without an adapter; `foreign` is `two` with another vocabulary.
    layers = {"one": 30, "whole": 30, "two": 24, "foreign": 24}
    for name, count in layers.items():
        (tmp_path / name).mkdir()
        config = {"num_hidden_layers": count, "_name_or_path": name}
        (tmp_path / name / "config.json").write_text(json.dumps(config))
    one, whole, two, foreign = (Base(name, name, tmp_path / name, name) for name in layers)
    asked = (("a", one), ("b", one), ("c", one), ("w", whole), ("d", two), ("f", foreign))
    for name, base in asked:
        session.engines.load(Policy(name, base, None, name))
    assert calls[:8] == ["start one", "a", "b", "c", "w", "stop", "start two", "d"]
    assert calls[8:] == ["stop", "start foreign", "f"]
    assert (
        "engines: restarting, because the running engines cannot load d" in capsys.readouterr().err
    )


def test_k_above_the_samples_is_refused_with_the_reason():
    settings = load_settings(None, {"benchmark.samples": 4, "benchmark.k": [1, 5]})
    with pytest.raises(InputError, match="k=5 cannot be estimated from 4 samples per problem"):
        check_benchmark(settings)


@pytest.mark.parametrize(("samples", "k"), [(1, (1,)), (5, (1, 5)), (9, (1, 5)), (20, (1, 5, 10))])
def test_k_is_by_default_as_far_as_the_samples_go(samples, k):
    assert load_settings(None, {"benchmark.samples": samples}).benchmark.k == k


def test_a_model_that_cannot_be_is_refused_before_anything_starts():
    with pytest.raises(InputError, match="model '/nowhere': no such folder"):
        check_benchmark(load_settings(), ["smollm2-135m", "/nowhere"])


SUITE = {"benchmark.prompts": "suite/humaneval"}


@pytest.mark.parametrize("form", ["terminal", "markdown", "json"])
def test_the_command_compares_folders(tmp_path, form):
    folders = [
        saved(tmp_path / name, passing(right, 2, name, settings=SUITE))
        for name, right in (("base", [0, 1, 2, 0]), ("raft", [2, 2, 0, 0]))
    ]
    run = CliRunner().invoke(
        benchmark_group, ["compare", *map(str, folders), "--format", form], catch_exceptions=False
    )
    assert run.exit_code == 0
    if form == "json":
        words = ["compare", *map(str, folders), "--json"]
        assert CliRunner().invoke(benchmark_group, words).stdout == run.stdout
        file = tmp_path / "compared.json"
        written = CliRunner().invoke(benchmark_group, [*words, "--output", str(file)])
        assert json.loads(written.stdout) == {"output": str(file)}
        assert file.read_text() == run.stdout
        tree = json.loads(run.stdout)
        assert tree["reference"] == "base"
        found = tree["differences"]["raft"]
        assert found["differences"]["pass@1"]["mean"] == pytest.approx(0.125)
        assert (found["wins"], found["losses"], found["ties"]) == (
            {"p0": [0.0, 1.0], "p1": [0.5, 1.0]},
            {"p2": [1.0, 0.0]},
            1,
        )
    else:
        assert "+12.5 [" in run.stdout
        assert ("p0" in run.stdout) == (form == "markdown")
    output = tmp_path / "out.txt"
    words = ["compare", *map(str, folders), "--format", form, "--output", str(output)]
    for _ in range(2):  # it may replace what it wrote
        done = CliRunner().invoke(benchmark_group, words, catch_exceptions=False)
        assert done.exit_code == 0, done.output
    listed = "raft wins: p0, p1\nraft losses: p2\n" if form == "terminal" else ""
    assert listed in output.read_text()
    assert output.read_text().replace(listed, "") == run.stdout


def test_a_finished_benchmark_takes_later_attempts(tmp_path, sampling, monkeypatch):
    """Each repair is right, and there is one for each of the wrong answers."""

    def repair(session, draw, attempts):
        write_repairs(attempt_folder(draw.folder, 2), [])
        with ShardWriter(attempt_folder(draw.folder, 2)) as shards:
            for number, index in ((0, 2), (1, 2), (2, 2), (2, 3)):
                row = judged(number, index, "passed")
                shards.add(row.sample, row.verdict)

    monkeypatch.setattr(measure, "repair_and_judge", repair)
    output = tmp_path / "out"
    before = benchmark(sampling.session, POLICY, output)
    assert before.repairs is None
    settings = sampling.session.settings
    more = settings.benchmark.model_copy(update={"attempts": 2})
    settings = settings.model_copy(update={"benchmark": more})
    found = benchmark(sampling.session, POLICY, output, settings=settings)
    assert (found.measures, found.samples_digest) == (before.measures, before.samples_digest)
    assert found.repairs is not None and found.repairs.repaired.mean == 1
    assert read_result(output) == found
    assert f"{before.measures['pass@1']} at first, repaired 100.0%" in measure._headline(found)
