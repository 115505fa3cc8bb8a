"""The test `doctor --part cycle`, which runs two RAFT cycles without a verifier.

The engines sample, sleep while the model trains on their completions, and then load the new policy.
In both cycles, the trainers and the engines must agree on the log-probabilities of these
completions.

Each `with steps.step(...)` block records one finding, with the `notes` that the block adds. An
error or a failed `require` raises StepFailedError, which ends the test.
"""

from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from haloforge.config import Settings
from haloforge.doctor.finding import Finding, StepFailedError, Steps, require
from haloforge.model.adapter import read_info
from haloforge.model.policy import Policy
from haloforge.plan.memory import engine_gpu
from haloforge.plan.shape import shape_at
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import call
from haloforge.rollout.settings import Sampling
from haloforge.runtime.memory import gpu_memory_gb
from haloforge.runtime.nvidia_driver import GB, ask_driver
from haloforge.runtime.policy_update import PolicyUpdate, train_policy
from haloforge.runtime.session import Session
from haloforge.schema import Message
from haloforge.tasks.chat import render_prompt
from haloforge.tasks.encoding import encode_example

_TOPICS = ("the sea", "a hammer", "winter", "bread", "a bicycle", "the moon", "music", "a forest")
_SAMPLES_PER_TOPIC = 2
_SAMPLING = Sampling(temperature=1.0, top_p=1.0, max_tokens=64, stop_at_fence=False, logprobs=True)
# The tolerance between engines and trainers, in nats per token. Both round to bf16, but in a
# different order of operations.
_MAX_DIFFERENCE = 0.05
# The loss must fall by much more than the tolerance. Otherwise an engine that kept the old policy
# would go unnoticed.
_MIN_LOSS_DROP = 4 * _MAX_DIFFERENCE


def prove_cycle(settings: Settings) -> list[Finding]:
    """Runs two cycles with the model, engines and trainers that `settings` configure."""
    rollout = {"max_model_len": 512, "kv_cache_gb": settings.rollout.kv_cache_gb or 1.0}
    # All completions fit in one batch, so that the first step's loss covers all of them.
    train = {"epochs": 4, "batch_size": len(_TOPICS) * _SAMPLES_PER_TOPIC, "learning_rate": 1e-3}
    # Turn off dropout, which would change the loss that is compared with the engines.
    lora = settings.train.lora.model_copy(update={"dropout": 0.0})
    changes = {
        "rollout": settings.rollout.model_copy(update=rollout),
        "train": settings.train.model_copy(update={**train, "lora": lora}),
    }
    steps = Steps("cycle")
    with suppress(StepFailedError), ExitStack() as stack:
        folder = stack.enter_context(TemporaryDirectory(prefix="haloforge-doctor-"))
        with steps.step("Ray"):
            # Any run may have to take turns, so that is tested even if the GPU has room.
            turns = Session(settings.model_copy(update=changes), may_stay=False)
            session = stack.enter_context(turns)
        # Without a name, the policy is the model that the settings configure.
        policy = session.policy(None)
        _start_engines(steps, session, policy)
        for number in (1, 2):
            policy = _cycle(steps, session, policy, number, Path(folder, f"policy-{number}"))
    return steps.findings


def _start_engines(steps: Steps, session: Session, policy: Policy) -> None:
    """Starts the engines, and compares their GPU memory with the estimate of `halo-forge plan`."""
    before = _gpu_used_gb()
    with steps.step("engines start") as notes:
        pool = session.engines.load(policy)
        notes.append(f"{len(pool.engines)} x {pool.kind}")
    if not session.placement.gpus_per_engine:
        return
    with steps.step("memory") as notes:
        gpu_gb = gpu_memory_gb()
        assert gpu_gb is not None
        bytes_by_item = engine_gpu(shape_at(policy, session.settings), session.settings, gpu_gb)
        estimated = sum(bytes_by_item.values()) / GB
        used = _gpu_used_gb() - before
        notes.append(f"{used:.1f} GB of a GPU used, {estimated:.1f} estimated")
        require(used < estimated, "the engines use more memory than was estimated")
        if session.placement.engines_sleep:
            session.engines.sleep()
            asleep = _gpu_used_gb() - before
            notes.append(f"{asleep:.1f} GB used while the engines sleep")
            # Sleeping must free more memory than the KV cache alone takes.
            require(
                asleep < used - bytes_by_item["KV cache"] / GB,
                "the engines free too little memory when they sleep",
            )


def _cycle(steps: Steps, session: Session, policy: Policy, number: int, target: Path) -> Policy:
    """Runs one cycle, saves the trained policy in the folder `target`, and returns that policy."""
    with steps.step(f"policy {number}") as notes:
        pool = session.engines.load(policy)
        notes.append(f"the engines have {Path(policy.name).name}")
    tokenizer = session.tokenizer(policy.base)
    prompts: list[list[Message]] = [
        [{"role": "user", "content": f"Say one short sentence about {topic}."}]
        for topic in _TOPICS * _SAMPLES_PER_TOPIC
    ]
    with steps.step(f"samples {number}") as notes:
        answers: list[dict[str, Any]] = call(
            [
                pool.engines[index % len(pool.engines)].generate.remote(
                    Prompt(render_prompt(tokenizer, messages)), _SAMPLING, policy
                )
                for index, messages in enumerate(prompts)
            ],
            "an engine did not answer",
        )
        rows = list[list[Message]]()
        tokens = 0
        logprob_sum = 0.0
        for messages, answer in zip(prompts, answers, strict=True):
            row: list[Message] = [*messages, {"role": "assistant", "content": answer["completion"]}]
            encoded = encode_example(tokenizer, row, session.settings.train.max_length)
            # Skip completions that were cut off or that re-encode to a different number of tokens,
            # because their log-probabilities cannot be compared.
            has_same_length = encoded is not None and sum(encoded.trained) == answer["num_tokens"]
            if has_same_length and answer["finish_reason"] == "stop":
                rows.append(row)
                tokens += answer["num_tokens"]
                logprob_sum += answer["logprob_sum"]
        notes.append(f"{len(answers)} completions, {len(rows)} of them usable")
        require(
            len(rows) >= len(_TOPICS), "too few usable completions to compare log-probabilities"
        )
    with steps.step(f"training {number}") as notes:
        settings = session.settings.train
        update = PolicyUpdate(
            policy=policy,
            rows=rows,
            target=target,
            settings=settings,
            stage="doctor",
            lineage=target.name,
        )
        trained = train_policy(session, update)
        assert trained.folder is not None
        training = read_info(trained.folder).training
        first_loss = training["loss_first"]
        last_loss = training["loss_last"]
        notes.append(f"{training['steps']} steps, loss {first_loss:.3f} to {last_loss:.3f}")
        require(last_loss < first_loss - _MIN_LOSS_DROP, "the loss fell too little in training")
    with steps.step(f"log-probabilities {number}") as notes:
        # The loss before the first update is the trainers' negative mean log-probability.
        mean = logprob_sum / tokens
        notes.append(f"{mean:.4f} nats per token by the engines, {-first_loss:.4f} by trainers")
        require(abs(mean + first_loss) < _MAX_DIFFERENCE, "the engines and trainers disagree")
    return trained


def _gpu_used_gb() -> float:
    """Returns the memory in use on the fullest GPU, in GiB, or 0 if there is no GPU."""
    driver = ask_driver()
    gpus = driver.gpus if driver else ()
    return max((gpu.memory_gb - gpu.free_gb for gpu in gpus), default=0.0)
