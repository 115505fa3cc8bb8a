"""Training that is killed, in whatever way, ends as if it had not been."""

import json
import os
import random
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
import ray
from ray.cluster_utils import Cluster

from haloforge.train.checkpoint import Checkpoints
from haloforge.train.objectives import Raft
from haloforge.train.settings import LoraSettings, TrainSettings
from tests.support.processes import family, living, names, wait_until
from tests.support.runs import jsonl
from tests.support.trained import ROUNDING, assert_same, losses, wait_for_free_cpus, weights
from tests.support.training import train

pytestmark = pytest.mark.ray
ROWS = [
    {
        "messages": [
            {"role": "user", "content": f"say {number} " + "and more " * number},
            {"role": "assistant", "content": "x" * number + f" answer {number * 7}"},
        ]
    }
    for number in range(22)
]
# Dropout draws at each step: what is drawn must be the same again.
SETTINGS = TrainSettings(
    epochs=4,
    batch_size=4,
    learning_rate=1e-3,
    dtype="fp32",
    save_steps=3,
    lora=LoraSettings(rank=8, dropout=0.1),
)
STEPS = 24


def run(base, output, settings, **options):
    workers, cpus = options.pop("workers", 1), options.pop("cpus", 0.5)
    settings = settings.model_copy(update={"workers": workers})
    return train(ROWS, base, None, output, settings, cpus, threads_per_worker=1, **options)


def killing_twice(folder):
    """An objective that kills the first two workers, each in its eighth step. A kill from the
    driver could come after the last step, since steps take milliseconds."""

    class Killing(Raft):
        steps = 0

        def divisor(self, trained, num_steps):
            self.steps += 1
            if self.steps == 8 and len(list(folder.glob("*.killed"))) < 2:
                (folder / f"{os.getpid()}.killed").touch()
                os.kill(os.getpid(), signal.SIGKILL)
            return super().divisor(trained, num_steps)

    return Killing()


def test_a_node_that_dies_is_replaced_by_the_next_one_that_comes(tiny_model, tmp_path):
    """Two workers on two nodes. The first node, the driver's, stays: Ray's head is on it. The first
    test, for others share a Ray."""
    cluster = Cluster(initialize_head=True, head_node_args={"num_cpus": 1})
    try:
        cluster.add_node(num_cpus=1)
        ray.init(address=cluster.address, log_to_driver=False)
        undisturbed = run(tiny_model, tmp_path / "undisturbed", SETTINGS, workers=2, cpus=1)
        dies = cluster.list_all_nodes()[1]
        seen = []

        def take_the_node(metrics):
            seen.append(metrics.step)
            if metrics.step == 8:
                cluster.remove_node(dies, allow_graceful=False)
                cluster.add_node(num_cpus=1)

        output = tmp_path / "disturbed"
        result = run(tiny_model, output, SETTINGS, workers=2, cpus=1, on_step=take_the_node)
    finally:
        ray.shutdown()
        cluster.shutdown()
    assert result.restarts >= 1 and seen == list(range(1, STEPS + 1))
    assert losses(output) == pytest.approx(losses(tmp_path / "undisturbed"), rel=1e-5)
    assert_same(weights(result.path), weights(undisturbed.path), 1e-6)


def test_workers_that_are_killed_go_on_from_the_checkpoint(local_ray, tiny_model, tmp_path):
    undisturbed = run(tiny_model, tmp_path / "undisturbed", SETTINGS)
    assert (undisturbed.steps, undisturbed.restarts) == (STEPS, 0)
    seen = []
    result = run(
        tiny_model,
        tmp_path / "killed",
        SETTINGS,
        on_step=lambda metrics: seen.append(metrics.step),
        objective=killing_twice(tmp_path),
    )
    assert result.restarts == 2
    assert seen == list(range(1, STEPS + 1)), "a step was told twice"
    assert losses(tmp_path / "killed") == pytest.approx(losses(tmp_path / "undisturbed"), rel=1e-5)
    assert_same(weights(result.path), weights(undisturbed.path), 1e-6)
    (left,) = (tmp_path / "killed" / "checkpoints").iterdir()
    assert len(list(left.iterdir())) == SETTINGS.save_total_limit
    result.checkpoints.clear()
    assert not left.exists()


def test_it_goes_on_with_other_workers_and_other_stages(local_ray, tiny_model, tmp_path):
    """One run in five sittings, each of which is stopped after its first checkpoint, and leaves
    nothing booked."""
    handler = signal.getsignal(signal.SIGINT)
    exact = SETTINGS.model_copy(update={"epochs": 12, "lora": LoraSettings(rank=8, dropout=0)})
    expected, output = tmp_path / "undisturbed", tmp_path / "stopped"
    run(tiny_model, expected, exact)
    steps, kept = len(losses(expected)), 0

    def stop(metrics):
        if metrics.step == kept + exact.save_steps + 1:
            raise KeyboardInterrupt

    # Three workers share no tensor evenly.
    for stage, workers in ((3, 2), (3, 3), (0, 1), (2, 3)):
        settings = exact.model_copy(update={"zero_stage": stage})
        with pytest.raises(KeyboardInterrupt):
            run(tiny_model, output, settings, workers=workers, on_step=stop)
        assert signal.getsignal(signal.SIGINT) is handler
        wait_for_free_cpus()
        newest = max((output / "checkpoints").rglob("step_*"), key=lambda path: path.name)
        before, kept = kept, int(newest.name.removeprefix("step_"))
        assert before < kept < steps and not (output / "trained").exists(), "it was not at work"
        told = (output / "metrics.jsonl").read_text().splitlines()[:kept]
    settings = exact.model_copy(update={"zero_stage": 1})
    result = run(tiny_model, output, settings, workers=2)
    lines = (output / "metrics.jsonl").read_text().splitlines()
    assert lines[: len(told)] == told, "they were made again: even the times are the same"
    found = losses(output)
    assert found == pytest.approx(losses(expected), rel=1e-4)
    assert found[-1] < 0.9 * found[0], "nothing was learned, so all would be equal"
    assert_same(weights(result.path), weights(expected / "trained"), ROUNDING * exact.learning_rate)


@pytest.mark.parametrize(("use_lora", "saved"), [(True, [4, 5]), (False, [])])
def test_slow_steps_of_an_adapter_are_saved_by_time(
    local_ray, tiny_model, tmp_path, use_lora, saved
):
    """With ZeRO 3, a checkpoint needs both workers."""
    chosen = {"epochs": 1, "save_steps": 100, "save_minutes": 1e-9, "zero_stage": 3}
    settings = SETTINGS.model_copy(update={**chosen, "use_lora": use_lora})
    assert run(tiny_model, tmp_path, settings, workers=2).steps == 6
    found = (tmp_path / "checkpoints").rglob("step_*")
    assert sorted(int(path.name.removeprefix("step_")) for path in found) == saved


def test_validation_stops_early_and_the_best_weights_are_kept(local_ray, tiny_model, tmp_path):
    """Its checkpoints are in a place of one's own."""
    held_out = [
        {"messages": [{"role": "user", "content": "say 3"}, {"role": "assistant", "content": "no"}]}
    ]
    place = tmp_path / "shared"
    chosen = {"epochs": 200, "eval_steps": 2, "patience": 3, "save_total_limit": 1}
    settings = SETTINGS.model_copy(update={**chosen, "checkpoints": str(place)})
    kept, digests = [], set()

    def count(metrics):
        tree = os.walk(place)  # which is silent where one goes meanwhile
        found = [Path(folder).parent.name for folder, _, files in tree if "manifest.json" in files]
        kept.append(len(found))
        digests.update(found)

    result = run(tiny_model, tmp_path, settings, validation=held_out, on_step=count)
    lines = [json.loads(line) for line in (tmp_path / "metrics.jsonl").read_text().splitlines()]
    judged = {line["step"]: line["eval_loss"] for line in lines if line["eval_loss"] is not None}
    assert list(judged) == list(range(2, result.steps + 1, 2))
    best = min(judged, key=lambda step: judged[step])
    assert (result.best_step, result.eval_loss) == (best, judged[best])
    assert settings.patience and result.steps == best + 2 * settings.patience < 1000
    # The worker goes on meanwhile: it deletes the last one when the new one is there. At the last
    # two steps the best is neither of the two newest.
    assert max(kept) <= 3 and min(kept[-2:]) <= 2, f"more than the newest and the best: {kept}"
    (run_digest,) = digests
    assert not (tmp_path / "checkpoints").exists()
    assert Checkpoints(str(place), run_digest, 1).steps() == result.checkpoints.steps() != []
    result.checkpoints.clear()
    assert list(place.iterdir()) == []

    import torch
    from peft import PeftModel
    from transformers import AutoModelForCausalLM, AutoTokenizer

    from haloforge.tasks.encoding import encode_example

    model = AutoModelForCausalLM.from_pretrained(tiny_model, dtype=torch.float32)
    model = PeftModel.from_pretrained(model, result.path)
    tokenizer = AutoTokenizer.from_pretrained(tiny_model)
    example = encode_example(tokenizer, held_out[0]["messages"], 2048)
    assert example is not None
    ids = torch.tensor([example.input_ids])
    labels = torch.where(torch.tensor([example.trained]), ids, -100)
    with torch.no_grad():
        assert float(model(ids, labels=labels).loss) == pytest.approx(judged[best], rel=1e-4)


def sft_command(model, data, output, epochs):
    asked = [sys.executable, "-m", "haloforge", "sft", "train", "--model", model, "--data", data]
    asked += ["--output", output, "--epochs", epochs, "--batch-size", 4, "--learning-rate", 1e-3]
    for setting in ("save_steps=3", "dtype=fp32", "lora.dropout=0.1", "lora.rank=8", "workers=1"):
        asked += ["--set", f"train.{setting}"]
    return [*map(str, asked), "--set", "ray.num_cpus=2"]


def test_a_job_that_is_killed_goes_on_when_it_is_run_again(local_ray, here, tiny_model, tmp_path):
    data = jsonl(tmp_path / "data.jsonl", ROWS)
    epochs = 30  # steps take milliseconds, and the driver looks four times a second
    steps = epochs * -(-len(ROWS) // 4)
    undisturbed = sft_command(tiny_model, data, tmp_path / "undisturbed", epochs)
    here(*undisturbed[3:]).check_returncode()

    command = sft_command(tiny_model, data, tmp_path / "killed", epochs)
    drawn = random.Random(0)
    final = tmp_path / "killed" / "final_model"
    work = final.with_name("final_model.training")
    driver = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    target, metrics = drawn.randint(2, 20), work / "metrics.jsonl"
    assert wait_until(lambda: metrics.exists() and lines_of(metrics) >= target, 300)
    time.sleep(drawn.random() / 10)
    reached = lines_of(metrics)
    everything = family(driver.pid)
    os.kill(driver.pid, signal.SIGKILL)
    driver.wait()
    assert reached < steps and not final.exists(), "it was not at work any more"
    assert wait_until(lambda: not living(everything), 30), names(everything)
    subprocess.run(command, check=True, timeout=300)
    expected = tmp_path / "undisturbed" / "final_model"
    assert losses(final) == pytest.approx(losses(expected), rel=1e-5)
    assert_same(weights(final), weights(expected), 1e-6)
    assert not work.exists()


def lines_of(path):
    return path.read_text().count("\n")
