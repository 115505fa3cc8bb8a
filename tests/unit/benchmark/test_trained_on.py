"""A suite is scored without the tasks that the model was trained on, however it words them."""

from dataclasses import replace

import pytest
from click.testing import CliRunner

from haloforge.benchmark import measure
from haloforge.benchmark.compare import compare
from haloforge.benchmark.results import read_result
from haloforge.cli.main import cli
from haloforge.cli.render.tables import results_table
from haloforge.errors import InputError
from haloforge.model.trained_on import record_questions
from haloforge.store.shards import ShardWriter
from haloforge.tasks import keys, sft
from haloforge.tasks.benchmark_problems import Measured
from haloforge.tasks.problems import read_problems
from tests.support.builders.results import POLICY, judged, problems
from tests.support.builders.suite_rows import mbpp, settings_of
from tests.support.fakes.session import FakeSession
from tests.support.runs import jsonl

IDS = ["Mbpp/2", "Mbpp/3", "Mbpp/602", "Mbpp/603"]


@pytest.fixture
def prepared(tmp_path_factory):
    """Prepares two tasks of MBPP's training split for a purpose."""

    def prepare(purpose):
        folder = tmp_path_factory.mktemp("train")
        source = jsonl(folder / "train.jsonl", [mbpp(602, 2), mbpp(603, 3)])
        output = folder / f"{purpose}.jsonl"
        words = "--dataset", "mbpp", "--from", source, "--for", purpose, "--no-test"
        done = CliRunner().invoke(cli, ["data", "prepare", *map(str, words), f"--output={output}"])
        assert done.exit_code == 0, done.exception
        return str(output)

    return prepare


@pytest.fixture
def benchmark(tmp_path, monkeypatch):
    """Measures a model with these digests on MBPP+. It solves the tasks of the training split."""

    def sample_and_judge(session, job, settings):
        with ShardWriter(job.folder) as shards:
            for number, problem in enumerate(job.problems):
                row = judged(number, 0, "passed" if "60" in problem.problem_id else "wrong_answer")
                named = {"problem_id": problem.problem_id}
                shards.add(row.sample | named, row.verdict | named)

    def run(name, digests, ids=IDS):
        pairs = zip(problems(len(ids)), ids, strict=True)
        tasks = [problem.model_copy(update={"problem_id": id}) for problem, id in pairs]
        suite = {"title": "MBPP+", "version": "0", "licence": "", "prompt_style": "instruct"}
        monkeypatch.setattr(
            measure, "problems_to_measure", lambda *_, **__: Measured(tasks, 0, suite)
        )
        (tmp_path / name).mkdir()
        record_questions(tmp_path / name, digests, None)
        policy = replace(POLICY, base=replace(POLICY.base, path=tmp_path / name))
        settings = settings_of("mbpp-plus", protocol="own", samples=1, resamples=100)
        session = FakeSession(settings, chats_with=lambda _: True)
        measure.benchmark(session, policy, tmp_path / f"{name}_scores")
        return read_result(tmp_path / f"{name}_scores")

    monkeypatch.setattr(measure, "_sample_and_judge", sample_and_judge)
    monkeypatch.setattr(measure, "prompt_lengths", lambda *_: None)
    monkeypatch.setattr(measure, "require_context", lambda *_, **__: None)
    return run


def test_tasks_of_mbpp_s_training_split_do_not_count_in_mbpp_plus(prepared, benchmark):
    digests = [key for each in read_problems(prepared("problems")) for key in keys.known_by(each)]
    base, trained = benchmark("base", []), benchmark("trained", digests)
    assert (base.measures["pass@1"].mean, base.trained_on) == (0.5, [])
    assert (trained.measures["pass@1"].mean, trained.trained_on) == (0, IDS[2:])
    compared = compare({"base": base, "trained": trained}).results
    assert compared["base"].measures["pass@1"].mean == 0
    assert "2 problems that were trained on: Mbpp/602, Mbpp/603" in results_table(compared)
    with pytest.raises(InputError, match="was trained on all of these problems of MBPP"):
        benchmark("again", digests, IDS[2:])


def test_sft_records_the_tasks_of_only_the_rows_that_it_used(prepared, benchmark):
    source = prepared("sft")
    rows = [row for row in sft.read_sft(source) if "multiply by 3" in row[0]["content"]]
    assert benchmark("sft", sft.digests_of(rows, source, None)).trained_on == ["Mbpp/603"]


def test_only_the_ids_of_public_tasks_mean_the_same_in_every_set():
    forms = ["humaneval/3", "HumanEval/3", "humaneval/3/go", "multipl-e/go/HumanEval_3_below_zero"]
    assert len({*map(keys.task_digest, forms)}) == 1
    assert len({*map(keys.task_digest, ["HumanEval/3", "HumanEval/30", "Mbpp/3", "3"])}) == 4
    assert keys.task_digest("3") is keys.task_digest("mine/3") is None
