"""Supervised fine-tuning (SFT), the stage before RAFT."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from haloforge.config import Settings, save_settings
from haloforge.errors import InputError
from haloforge.model.architecture import causal_config, config_in
from haloforge.model.policy import Policy, resolve_policy
from haloforge.model.tokenizer import ensure_template
from haloforge.runtime.policy_update import (
    PolicyUpdate,
    check_trainable,
    fitted,
    is_trained,
    train_policy,
    tuned,
)
from haloforge.runtime.session import Session
from haloforge.schema import Message, digest, digest_of
from haloforge.store.layout import FINAL
from haloforge.store.run import identity_of, open_run, stored_identity
from haloforge.tasks.encoding import encode_example
from haloforge.tasks.sft import common_system, digests_of, hold_out, read_sft, store_conversations
from haloforge.tasks.tools import has_tools
from haloforge.train.attention import BLOCK_TOKENS
from haloforge.train.batching import Batcher
from haloforge.train.examples import encode_rows
from haloforge.train.grouping import grouping_advice
from haloforge.train.model import model_size
from haloforge.train.plan import StepPlan, plan_steps, warmup_steps
from haloforge.train.prefixes import MicroBatches
from haloforge.train.settings import SETTINGS_WITHOUT_EFFECT_ON_WEIGHTS, TrainSettings

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

    from haloforge.train.estimate import TrainingEstimate
    from haloforge.train.examples import Examples

Inputs = tuple[Sequence[list[Message]], Sequence[list[Message]], TrainSettings]
"""The conversations to train on, the held-out conversations, and the training settings."""


def sft(
    session: Session,
    policy: Policy,
    output: Path,
    fresh: bool = False,
    settings: Settings | None = None,
) -> Policy:
    """Trains `policy` on the conversations of `sft.data`, and returns the new policy.

    The adapter is written to `output/final_model`. A finished run is not repeated. If `settings`
    are given, they replace the session's settings. Raises InputError if `output` holds another run.
    """
    settings = settings or session.settings
    settings = settings.resuming(None if fresh else output)
    rows, held_out, training = read_inputs(settings)
    check_trainable(policy, training)
    # A run may resume only if these values are unchanged. SETTINGS_WITHOUT_EFFECT_ON_WEIGHTS names
    # the settings that do not affect the trained weights.
    identity = {
        "what": "sft",
        "data": digest_of(rows),
        "policy": policy.identity,
        "train": identity_of(training, exclude=SETTINGS_WITHOUT_EFFECT_ON_WEIGHTS),
    }
    if held_out:
        identity["validation"] = digest_of(held_out)
    target = output / FINAL
    session.verifiers.release()  # Tokenizing and training need their CPUs.
    # The checks run before the run is stored, so the user can follow their advice without --fresh.
    if fresh or not stored_identity(output):
        for line in check_lengths(session, policy, (rows, held_out, training)):
            session.report.warn(f"sft: warning: {line}")
    if fresh or not target.is_dir():
        session.check_memory(policy, "trainers")
    run_id = open_run(output, identity, fresh, {"weights": policy.digest})
    save_settings(settings, output)
    for source in (settings.sft.data, settings.sft.validation):
        if isinstance(source, str):
            store_conversations(output, source, settings)
    if is_trained(target):
        session.report.say(f"sft: {target} already exists")
        session.report.reused()  # A skipped stage must not count in estimates of the time left.
        return resolve_policy(str(target))
    observed = session.observer.run(output, "sft", settings.model_dump(mode="json"))
    with observed, session.observer.phase("train"):
        update = PolicyUpdate(
            policy=policy,
            rows=rows,
            target=target,
            settings=training,
            stage="sft",
            # The next three fields are recorded with the adapter: its origin, its system prompt and
            # a line for its model card.
            lineage=digest(run_id),
            system=common_system(rows),
            data=f"Supervised fine-tuning on `{Path(str(settings.sft.data)).name}`.",
            validation=held_out,
            # These digests let a benchmark recognise the problems that were trained on.
            questions=digests_of(rows, settings.sft.data, settings.language),
            with_tools=any(map(has_tools, rows)),
        )
        return train_policy(session, update)


def check_lengths(session: Session, policy: Policy, inputs: Inputs) -> list[str]:
    """Encodes every conversation, and returns warnings if `train.max_length` truncates or drops
    some.

    Raises InputError if a conversation is invalid, if no conversation is left, or if a prompt is
    too long and `sft.filter_overlong_prompts` is off.
    """
    rows, held_out, training = inputs
    tokenizer = session.tokenizer(policy.base)
    limit = training.max_length
    by_purpose = {"train": rows}
    if held_out:
        by_purpose["validate"] = held_out
    warnings = []
    for purpose, conversations in by_purpose.items():
        examples, dropped = encode_conversations(session, policy, conversations, training, purpose)
        description = f"of {len(conversations):,} conversations to {purpose} on"
        if dropped and not session.settings.sft.filter_overlong_prompts:
            first_too_long = next(
                number
                for number, row in enumerate(conversations, 1)
                if encode_example(tokenizer, row, limit, thoughts=training.thoughts) is None
            )
            raise InputError(
                f"{dropped:,} {description} have a prompt that fills all of "
                f"train.max_length={limit} (the first is number {first_too_long}); raise that "
                "limit, or set sft.filter_overlong_prompts=true to leave those conversations out"
            )
        advice = _grouping_advice(examples, training) if purpose == "train" else None
        if advice:
            session.report.say(f"sft: {advice}")
        truncated = int((examples.length >= limit).sum())
        if dropped or truncated:
            counts = {"truncates": truncated, "leaves out": dropped}
            effects = " and ".join(f"{verb} {count:,}" for verb, count in counts.items() if count)
            warnings.append(
                f"train.max_length={limit} {effects} {description}; raise that limit to keep "
                "them whole"
            )
    return warnings


def encode_conversations(
    session: Session,
    policy: Policy,
    conversations: Sequence[list[Message]],
    training: TrainSettings,
    purpose: str = "train",
) -> tuple["Examples", int]:
    """Returns the conversations as training examples for `policy`, and the number of conversations
    that were dropped."""
    return encode_rows(
        ({"messages": list(row)} for row in conversations),
        policy.base.path,
        training.max_length,
        cpus_per_task=min(1, session.placement.cpus_per_trainer),
        purpose=purpose,
        thoughts=training.thoughts,
        template=ensure_template(session.tokenizer(policy.base)),
    )


def _grouping_advice(examples: "Examples", training: TrainSettings) -> str | None:
    """Returns advice to batch rows with a common prefix together, if that would save work."""
    if training.prefix_group_size > 1 or examples.prefixes is None:
        return None

    def tokens_as_bytes(number: int) -> bytes:
        token_ids, _ = examples.row(number)
        return token_ids.tobytes()

    return grouping_advice(
        "train.prefix_group_size",
        keys=examples.prefixes,
        row=tokens_as_bytes,
        batch_size=training.batch_for(),
    )


def read_inputs(settings: Settings) -> Inputs:
    config = settings.sft
    read = partial(read_sft, sql=settings.sql, runs=settings.resumes)
    rows = read(config.data, settings.language, settings.system, config.difficulty, config.limit)
    held_out: Sequence[list[Message]] = []
    if isinstance(config.validation, str):
        held_out = read(config.validation, settings.language, settings.system)
    elif config.validation is not None:
        rows, held_out = hold_out(rows, config.validation, settings.seed)
    training = settings.train.of_stage(config.epochs, config.learning_rate)
    if not held_out and (training.patience or training.eval_steps):
        raise InputError(
            "train.patience and train.eval_steps need held-out rows; set sft.validation to a file, "
            "or to the fraction of rows to hold out"
        )
    return rows, held_out, training


@dataclass(frozen=True)
class Preview:
    """The examples and settings that `sft` would train with."""

    examples: "Examples"
    training: TrainSettings
    workers: int
    tokenizer: "PreTrainedTokenizerBase | None"
    """The policy's tokenizer, or None unless the first batch is to be shown."""
    estimate: "TrainingEstimate | None"
    """The estimated steps, tokens and memory, or None unless they were requested."""
    batching: Batcher | None = None
    """The batch layout that the model's config allows. Real workers also test it on the model."""

    def first_step(self) -> MicroBatches:
        """Returns the micro-batches of the first optimizer step."""
        examples = self.examples
        training = self.training
        plan = plan_steps(examples.lengths(), training, examples.batch, examples.prefixes)
        if self.batching is None:
            return plan.micro_batches(0, self.workers, training)
        return self.batching.micro_batches(examples, plan, 0, self.workers, training)


def preview(session: Session, policy: Policy, batch: bool, numbers: bool) -> Preview:
    """Returns what `sft` would train on, without training. With `batch`, the preview includes the
    tokenizer for showing the first batch. With `numbers`, it includes the estimate."""
    from haloforge.train.estimate import estimate

    rows, _, training = read_inputs(session.settings)
    check_trainable(policy, training)
    messages = ({"messages": row} for row in rows)
    template = ensure_template(session.tokenizer(policy.base))
    examples, dropped = encode_rows(
        messages,
        policy.base.path,
        training.max_length,
        thoughts=training.thoughts,
        template=template,
    )
    placement = session.placement
    # Choose the batch size and the workers for these rows.
    training = fitted(training, len(rows), placement)
    # Choose the fastest micro-batches.
    training = tuned(session, policy, training, placement)
    training = training.on(gpu=placement.gpus_per_trainer > 0, longest=int(examples.length.max()))
    # The result is unused. The call raises the error that training would raise for a bad warmup.
    warmup_steps(StepPlan.of(examples.lengths(), training).num_steps, training)
    workers = training.workers or 1
    batching = _trainer_batcher(policy, training, on_gpu=bool(placement.gpus_per_trainer))
    training_estimate = None
    if numbers:
        training_estimate = estimate(
            examples,
            dropped,
            base_path=policy.base.path,
            adapter_path=policy.adapter,
            settings=training,
            workers=workers,
            batching=batching,
        )
    tokenizer = session.tokenizer(policy.base) if batch else None
    return Preview(examples, training, workers, tokenizer, training_estimate, batching)


def _trainer_batcher(policy: Policy, training: TrainSettings, on_gpu: bool) -> Batcher:
    """Returns a batcher like the trainer's. Rows may share a common prefix, and some models can
    compute attention in blocks of tokens, without a mask for the whole sequence."""
    config = causal_config(config_in(policy.base.path), policy.base.name)
    block_tokens = None
    if model_size(config, policy.adapter, training).attends_in_blocks:
        block_tokens = BLOCK_TOKENS["gpu" if on_gpu else "cpu"]
    return Batcher(config, shares=True, block_tokens=block_tokens)
