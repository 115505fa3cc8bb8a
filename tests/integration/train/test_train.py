"""Training for real: Ray Train, DeepSpeed, gloo workers, a tiny Llama."""

import json
import re
from urllib.request import urlopen

import psutil
import pytest
import ray

from haloforge.config.observe import ObserveSettings
from haloforge.console.progress import Report
from haloforge.errors import InfraError, InputError, ResourceError
from haloforge.observe.observer import Observer
from haloforge.train.metrics import PLOTTED_METRICS
from haloforge.train.settings import LoraSettings, TrainSettings
from tests.support.paths import FIXTURES
from tests.support.processes import family, free_port, living, names, wait_until
from tests.support.trained import ROUNDING, assert_same, losses, wait_for_free_cpus, weights
from tests.support.training import train

pytestmark = pytest.mark.ray
ROWS = [
    {
        "messages": [
            {"role": "user", "content": f"say {number}"},
            {"role": "assistant", "content": "x" * number + f" answer {number * 7}"},
        ]
    }
    for number in range(11)
]
# Large enough for ZeRO 3 to cut the adapter's tensors (over 100,000 values each).
WIDE = LoraSettings(rank=1024, alpha=1024, dropout=0, target_modules=["q_proj", "down_proj"])
# With Adam's usual epsilon, rounding decides the step of a weight whose gradient is near 0.
AGREEMENT = TrainSettings(
    deepspeed=str(FIXTURES / "larger_epsilon.json"),
    epochs=2,
    batch_size=4,
    micro_batch_size=2,
    learning_rate=1e-3,
    dtype="fp32",
    lora=WIDE,
)


@pytest.fixture(scope="module", autouse=True)
def metrics_port():
    """A Ray whose metrics are at the port."""
    port = free_port()
    options = {"include_dashboard": False, "log_to_driver": False, "_metrics_export_port": port}
    ray.init(address="local", num_cpus=2, **options)
    yield port
    ray.shutdown()


def run(base, output, settings, workers, **options):
    settings = settings.model_copy(update={"workers": workers})
    rows = options.pop("rows", ROWS)
    adapter_path = options.pop("adapter_path", None)
    return train(rows, base, adapter_path, output, settings, 0.5, threads_per_worker=1, **options)


@pytest.fixture(scope="module")
def one_worker(tiny_model, tmp_path_factory):
    output = tmp_path_factory.mktemp("one")
    long = {"role": "user", "content": "word " * 3000}
    dropped = {"messages": [long, {"role": "assistant", "content": "never reached"}]}
    seen = []
    observer = Observer(ObserveSettings(trackers=[], report_s=0), Report())
    observer.enter(tmp_path_factory.mktemp("watched"), "sft", {})

    def on_step(step):
        seen.append(step)
        observer.trained(step, 1)

    result = run(tiny_model, output, AGREEMENT, 1, rows=[*ROWS, dropped], on_step=on_step)
    observer.close()

    assert (result.dropped_rows, result.cut_rows) == (1, 0)
    assert result.steps == 6  # 11 rows in batches of 4, twice
    assert [metrics.step for metrics in seen] == [1, 2, 3, 4, 5, 6]
    assert losses(output) == [metrics.loss for metrics in seen]
    assert result.trained_tokens == sum(metrics.trained_tokens for metrics in seen)
    assert (result.loss_first, result.loss_last) == (seen[0].loss, seen[-1].loss)
    # Too few steps for a checkpoint.
    written = ["metrics.jsonl", "run.id", "sittings.json", "tensorboard", "trained"]
    assert sorted(path.name for path in output.iterdir()) == written
    (board,) = (output / "tensorboard").iterdir()
    for name in ("loss", "lr", "grad_norm", "tokens_per_s", "seconds", "memory_mb"):
        assert f"train/{name}".encode() in board.read_bytes()
    assert all(metrics.tokens_per_s > 0 and 0 < metrics.memory_mb < 1e5 for metrics in seen)
    return output


def test_ray_exports_the_metrics(one_worker, metrics_port):
    def exported():
        with urlopen(f"http://127.0.0.1:{metrics_port}/metrics") as answer:
            lines = re.findall(r"ray_haloforge_train_(\w+)\{.* (\S+)", answer.read().decode())
        return {name: float(value) for name, value in lines}

    last = json.loads((one_worker / "metrics.jsonl").read_text().splitlines()[-1])
    expected = {name: last[name] for name in ("step", *PLOTTED_METRICS) if last[name] is not None}
    assert wait_until(lambda: exported() == pytest.approx(expected), 60), exported()


def test_two_workers_that_share_each_tensor_train_as_one_does(one_worker, tiny_model, tmp_path):
    """Of stages that cut no tensor test_train_resume.py shows the same."""
    settings = AGREEMENT.model_copy(update={"zero_stage": 3})
    result = run(tiny_model, tmp_path, settings, 2)

    assert losses(tmp_path) == pytest.approx(losses(one_worker), rel=1e-4)
    assert_same(
        weights(result.path), weights(one_worker / "trained"), ROUNDING * settings.learning_rate
    )


def test_plain_peft_loads_the_adapter_and_it_changes_the_output(one_worker, tiny_model):
    import torch
    from peft import PeftModel
    from transformers import AutoModelForCausalLM, AutoTokenizer

    tokenizer = AutoTokenizer.from_pretrained(one_worker / "trained")
    prompt = tokenizer.apply_chat_template(
        ROWS[3]["messages"], return_tensors="pt", return_dict=True
    )
    model = AutoModelForCausalLM.from_pretrained(tiny_model, dtype=torch.float32)
    with torch.no_grad():
        before = model(**prompt, labels=prompt["input_ids"])
        after = PeftModel.from_pretrained(model, one_worker / "trained")(
            **prompt, labels=prompt["input_ids"]
        )
    assert not torch.allclose(before.logits, after.logits, atol=1e-3)
    assert after.loss < before.loss


def test_memorises_in_bf16_then_goes_on_from_the_adapter_until_a_worker_dies(tiny_model, tmp_path):
    settings = TrainSettings(epochs=40, batch_size=11, learning_rate=1e-2, warmup_ratio=0)
    first = run(tiny_model, tmp_path / "first", settings, 2)
    assert first.loss_last < 0.5 * first.loss_first

    # Two cycles of one Ray session; the second one's worker is killed at its third step.
    seen = []

    def kill_at_third(metrics):
        seen.append(metrics)
        if metrics.step == 3:
            for process in living(family(psutil.Process().pid)):
                if "ray::Trainer" in names([process]):
                    process.kill()

    gentle = settings.model_copy(update={"learning_rate": 1e-6, "epochs": 2000, "max_restarts": 0})
    output = tmp_path / "second"
    with pytest.raises(InfraError, match="training worker 0 died") as caught:
        run(
            tiny_model,
            output,
            gentle,
            1,
            adapter_path=first.path,
            on_step=kill_at_third,
        )
    assert "\n" not in str(caught.value)
    assert seen[0].loss == pytest.approx(first.loss_last, abs=0.5)
    assert not (output / "trained").exists()
    assert len(losses(output)) >= 3
    wait_for_free_cpus()


def gradient(base, output, **settings):
    """The norm of the gradient of 350 equal rows in one step."""
    chosen = TrainSettings(epochs=1, batch_size=350, warmup_ratio=0, **settings)
    steps = []
    run(base, output, chosen, 1, rows=[ROWS[3]] * 350, on_step=steps.append)
    assert steps[0].grad_norm
    return steps[0].grad_norm


@pytest.fixture(scope="module")
def whole(tiny_model, tmp_path_factory):
    """The same where all rows are one micro batch."""
    return gradient(tiny_model, tmp_path_factory.mktemp("whole"))


@pytest.mark.parametrize("zero_stage", range(4))
def test_hundreds_of_micro_batches_have_the_gradient_of_one(
    zero_stage, whole, tiny_model, tmp_path
):
    """In bf16 the 300th of equal gradients would be lost beside the sum of the others."""
    found = gradient(tiny_model, tmp_path, micro_batch_size=1, zero_stage=zero_stage)
    assert found == pytest.approx(whole, rel=0.01)


def test_loss_that_is_not_finite_names_step_and_setting(tiny_model, tmp_path):
    settings = AGREEMENT.model_copy(
        update={"learning_rate": 1e30, "warmup_ratio": 0.0, "lora": LoraSettings()}
    )
    complaint = r"^step \d: the (loss|gradient) is (nan|inf) at a learning rate of .*e\+.*--fresh"
    with pytest.raises(InputError, match=complaint):
        run(tiny_model, tmp_path, settings, 1)
    assert not (tmp_path / "trained").exists()
    wait_for_free_cpus()


def test_more_workers_than_the_cluster_holds(tiny_model, tmp_path):
    with pytest.raises(ResourceError, match=r"train\.workers=5 needs 0\.5 CPUs for each worker"):
        run(tiny_model, tmp_path, AGREEMENT, 5)
