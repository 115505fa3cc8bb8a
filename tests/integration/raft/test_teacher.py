"""Learning from a teacher, from the command line, with real engines, sandbox and trainers."""

import json
import subprocess
import sys

import pyarrow.parquet as pq
import pytest

from haloforge.store.layout import STATISTICS, TRAINED
from haloforge.store.shards import read_judged
from tests.support.builders.tiny import ONE_OR_TWO, RIGHT_ANSWER, make_scripted_model
from tests.support.fakes.scripted_llm import ScriptedLLM
from tests.support.processes import family, living, wait_until
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.usefixtures("shared_ray")]
SETTINGS = (
    *("rollout.engine=transformers", "rollout.dtype=float32", "rollout.max_tokens=8"),
    *("rollout.max_model_len=256", "train.workers=1", "train.dtype=fp32", "raft.epochs=1"),
)


def command(folder, model, outputs, *words, settings=()):
    """Trains on a problem for each of `outputs`, which its program must print."""
    problems = [
        {"problem_id": f"p{output}", "prompt": f"Print {output}", "language": "python"}
        | {"tests": [{"stdin": "", "stdout": output}], "reference": f"print(0 + {output})"}
        for output in outputs
    ]
    words = ["--model", model, "--output", folder / "run", *words]
    words += ["--prompts", jsonl(folder / "problems.jsonl", problems)]
    words += [word for setting in (*SETTINGS, *settings) for word in ("--set", setting)]
    return ["raft", "train", *map(str, words)]


@pytest.fixture
def finished(here):
    def run(words):
        done = here(*words)
        assert done.returncode == 0, done.stderr
        return " ".join(done.stderr.split())

    return run


def trained(folder, cycle):
    rows = pq.read_table(folder / "run" / f"cycle_{cycle}" / TRAINED).to_pylist()
    return {row["problem_id"]: row for row in rows}


def test_a_model_with_another_tokenizer_and_then_the_references(
    right_model, tmp_path, here, finished
):
    """The policy prints 1, and the teacher 2. Only the reference prints 3."""
    teacher = make_scripted_model(tmp_path / "teacher", "```python\npr", "int(2)\n```")
    options = "--teacher", teacher, "--cycles", 2, "--samples-per-prompt", 2
    settings = "raft.use_references=true", "raft.teacher_samples=2"
    said = finished(command(tmp_path, right_model, "123", *options, settings=settings))
    assert said.count("engines: starting") == 3  # the second cycle asks the teacher nothing
    samples = [row.sample for row in read_judged(tmp_path / "run/cycle_1/teacher")]
    asked = sorted((each["problem_id"], each["index"]) for each in samples)
    assert asked == [("p2", 0), ("p3", 0), ("p3", 1), ("p3", 2)]
    for record in json.loads((tmp_path / "run" / STATISTICS).read_text()):
        assert record["selection"]["pass_rate"] == pytest.approx(1 / 3)
        assert (record["selection"]["taught"], record["training"]["rows"]) == (2, 3)
        rows = trained(tmp_path, record["cycle"])
        assert "print(2)" in rows["p2"]["completion"] and rows["p2"]["token_ids"] is None
        assert rows["p1"]["policy"] != rows["p2"]["policy"] != rows["p3"]["policy"] == "reference"
    listed = here("samples", tmp_path / "run", "--json")
    assert listed.returncode == 0 and "cycle_1/teacher" in listed.stdout, listed.stderr


def test_a_server_is_paid_once_through_failures_and_a_kill(right_model, tmp_path, finished):
    """Each request fails twice. Then the server hangs at the problem that is asked last."""
    asked, hangs = [], True

    def script(words, time):
        asked.extend({words} - {*asked})
        return "500" if time < 2 else "slow" if hangs and words in asked[2:] else "ok"

    llm = ScriptedLLM(
        script, lambda words: f"```python\nprint({words.split()[1]})\n```", slow_s=600
    )
    with llm.serving():
        options = "--teacher", llm.url, "--cycles", 2, "--problems-per-cycle", 4
        words = command(tmp_path, right_model, "1234", *options, "--samples-per-prompt", 2)
        log = tmp_path / "run/cycle_1/teacher/answers.jsonl"
        on_its_own_ray = [sys.executable, "-m", "haloforge", *words]
        with subprocess.Popen(on_its_own_ray, stderr=subprocess.DEVNULL) as process:
            try:
                assert wait_until(lambda: log.exists() and log.read_text().count("\n") == 2, 180)
            finally:
                others = family(process.pid)
                process.kill()
        assert wait_until(lambda: not living(others), 60)
        hangs = False
        finished(words)
    assert [*llm.answered.values()] == [1, 1, 1]
    for cycle in (1, 2):
        writers = {name: row["policy"] for name, row in trained(tmp_path, cycle).items()}
        assert writers.pop("p1") != "scripted"
        assert writers == dict.fromkeys(("p2", "p3", "p4"), "scripted")


def test_in_short_cycles_a_local_teacher_answers_first(right_model, tmp_path, finished):
    teacher = make_scripted_model(tmp_path / "teacher", "```python\npr", "int(2)\n```")
    options = "--teacher", teacher, "--cycles", 2, "--problems-per-cycle", 1
    said = finished(command(tmp_path, right_model, "12", *options))
    assert "the teacher solves 1 of 2 problems" in said and said.count("engines: starting") == 2
    rows = trained(tmp_path, 1) | trained(tmp_path, 2)
    assert rows["p2"]["shard"].startswith("teacher/") and rows["p1"]["shard"].startswith("cycle_")


def test_distillation_moves_the_policy_to_the_teacher(tmp_path, finished):
    """The policy prints 1 or 2 and the teacher prefers 2, but neither is right."""
    from safetensors.torch import load_file, save_file
    from transformers import AutoTokenizer

    policy, teacher = (make_scripted_model(tmp_path / name, *ONE_OR_TWO) for name in "ab")
    weights = load_file(teacher / "model.safetensors")
    one = AutoTokenizer.from_pretrained(teacher).convert_tokens_to_ids(ONE_OR_TWO[1][0])
    weights["lm_head.weight"][one] *= 0.99
    save_file(weights, teacher / "model.safetensors", {"format": "pt"})
    options = "--objective", "distill", "--teacher", teacher, "--problems-per-cycle", 2
    options += "--cycles", 4, "--learning-rate", 3e-3, "--samples-per-prompt", 2
    settings = "train.schedule=constant", "train.lora.target_modules=[down_proj, lm_head]"
    said = finished(command(tmp_path, policy, "34", *options, settings=settings))
    assert "solves 0 of 2 training problems, and the policy 0; distillation from a" in said
    records = json.loads((tmp_path / "run" / STATISTICS).read_text())
    assert [record["training"]["rows"] for record in records] == [4] * 4
    first, *_, last = (record["training"]["loss_first"] for record in records)
    assert 0 <= last < first / 2


def test_distillation_refuses_another_vocabulary(right_model, tmp_path, here):
    teacher = make_scripted_model(tmp_path / "teacher", *RIGHT_ANSWER[::-1])
    words = command(tmp_path, right_model, "1", "--objective", "distill", "--teacher", teacher)
    done = here(*words)
    assert done.returncode == 2 and "has a different vocabulary" in done.stderr.splitlines()[-1]
    assert not (tmp_path / "run/cycle_1").exists()


@pytest.mark.parametrize("settings", [(), ("raft.problems_per_cycle=2",)])
def test_a_program_that_the_compiler_can_fix_is_trained_on(tmp_path, finished, settings):
    """The policy always indexes with an `isize`. After the fix, only `p1` gets what it expects."""
    code = 'fn main() { let at: isize = 0; println!("{}", vec![1][at]); }'
    model = make_scripted_model(tmp_path / "model", "```rust\nfn", f"{code[2:]}\n```")
    options = "--cycles", 1, "--samples-per-prompt", 2
    words = command(
        tmp_path, model, "12", *options, settings=("verify.compiler_fixes=true", *settings)
    )
    problems = tmp_path / "problems.jsonl"
    problems.write_text(problems.read_text().replace('"python"', '"rust"'))
    finished(words)
    [record] = json.loads((tmp_path / "run" / STATISTICS).read_text())
    assert (record["selection"]["pass_rate"], record["selection"]["taught"]) == (0, 1)
    assert "[at as usize]" in trained(tmp_path, 1)["p1"]["completion"]
    fixed = [
        row.sample for row in read_judged(tmp_path / "run/cycle_1") if row.verdict["fixed_code"]
    ]
    assert [(sample["problem_id"], sample["index"]) for sample in fixed] == [("p1", 0)]
    assert 0 <= record["rollouts"]["waited_for_verdicts"] <= 1 and record["rollouts"]["verifying_s"]
