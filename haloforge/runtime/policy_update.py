"""Trains a policy once, and saves the new adapter or model with its provenance and model card.

A short cycle covers only one batch of problems, so it passes its optimizer state
(`Moments`) on to the next cycle.
"""

import json
import shutil
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from haloforge.console.stages import Stage
from haloforge.errors import InputError, TrainerMemoryError
from haloforge.files.jsonl import View
from haloforge.model.adapter import AdapterInfo, finish_training, recorded_versions
from haloforge.model.card import model_card
from haloforge.model.layout import ADAPTER
from haloforge.model.places import places_of
from haloforge.model.policy import Policy, resolve_policy
from haloforge.model.tokenizer import ensure_template, with_tool_calls
from haloforge.model.trained_on import record_questions
from haloforge.plan.memory import tuned_for_gpu
from haloforge.plan.shape import shape_at
from haloforge.runtime.optimizer_state import is_due, store_state, store_state_later
from haloforge.runtime.recovery import surviving_node_loss
from haloforge.runtime.session import Session
from haloforge.runtime.training_monitor import TrainingMonitor
from haloforge.schema import Message, digest
from haloforge.store.layout import METRICS, OPTIMIZER, TENSORBOARD, training_folder
from haloforge.store.run import read_record, write_atomic
from haloforge.system.placement import Placement
from haloforge.train.objectives import RAFT, Objective
from haloforge.train.optimizer_moments import Moments
from haloforge.train.plan import StepPlan
from haloforge.train.record import ConversationRow, TrainingRow
from haloforge.train.settings import DEFAULT_ROWS_PER_GPU, TrainSettings
from haloforge.train.slow_paths import slow_paths
from haloforge.train.trainer import RUN_ID, TrainRequest, TrainResult, run_training

# This file records a batch size that was chosen automatically, so that a resumed training keeps it.
_BATCH_SIZE_FILE = "batch.json"


@dataclass(frozen=True, kw_only=True)
class PolicyUpdate:
    """Everything that `train_policy` needs to train a policy and to describe the result."""

    # What to train, and on which data.
    policy: Policy
    """The policy to train. Its adapter is continued if it has one."""
    rows: Sequence[Sequence[Message] | TrainingRow | dict[str, Any]]
    """The training rows: conversations, or any form that `TrainRequest.rows` accepts."""
    target: Path
    """The folder of the new adapter or model. It appears only when training has ended."""
    settings: TrainSettings
    """The training settings. An unset batch size or number of workers is chosen automatically."""
    validation: Sequence[Sequence[Message]] = ()
    """Held-out conversations, on which the validation loss is measured."""
    objective: Objective = RAFT
    """The objective that defines the loss."""
    sampler: Policy | None = None
    """The policy that generated the rows, if they are samples."""
    with_tools: bool = False
    """Whether the rows have tool calls. If so, the new policy gets a chat template for them."""
    optimizer: tuple[Path | None, Path] | None = None
    """The folder of the optimizer state to continue (None for a new optimizer), and the folder for
    the state after training. Without this pair, no optimizer state is kept."""
    defer_optimizer: bool = False
    """Whether the optimizer state may be stored later in the background (see `optimizer_state`)."""

    # What is recorded with the new policy.
    stage: str
    """The name of the stage that trains, such as `sft` or `raft`."""
    lineage: str
    """A digest of the run and the cycle, which identifies the new policy to later runs."""
    cycle: int | None = None
    """The number of the RAFT cycle, or None outside RAFT."""
    system: str | None = None
    """The system prompt of the rows."""
    data: str = ""
    """A description of the training data for the model card."""
    facts: dict[str, Any] | None = None
    """Further facts about the training, which are stored with its statistics for the model card."""
    questions: Iterable[int] = ()
    """A digest of each prompt that is trained on, so that a benchmark can warn if it has the same
    prompts."""

    @property
    def optimizer_before(self) -> Path | None:
        """The folder of the optimizer state to continue, if there is one."""
        return self.optimizer[0] if self.optimizer else None

    @property
    def optimizer_after(self) -> Path | None:
        """The folder for the optimizer state after training, or None if no state is kept."""
        return self.optimizer[1] if self.optimizer else None


def train_policy(session: Session, update: PolicyUpdate) -> Policy:
    """Trains `update.policy`, writes the result to `update.target`, and returns the new policy.

    A training that was stopped resumes. If the target already exists but its deferred optimizer
    state was never stored, the training is repeated and only that state is kept. Raises the same
    errors as `run_training`.
    """
    training = _Training(session, update)
    # If a node is lost, the training is run again and resumes from its last checkpoint.
    result, batch_size = surviving_node_loss(session, training.run)
    next_state = update.optimizer_after
    # An earlier process may have saved the policy, and then been killed before it stored the
    # optimizer state in the background. That state is still "due", and is all that must be saved.
    if next_state and is_due(next_state) and update.target.is_dir():
        store_state(result.path, next_state)
    else:
        training.warn_of_cut_samples(result)
        training.save_policy(result, batch_size)
    result.checkpoints.clear()
    shutil.rmtree(training.folder)
    return _new_policy(update)


def _new_policy(update: PolicyUpdate) -> Policy:
    """Returns the policy that was saved in the update's target folder."""
    if (update.target / ADAPTER).is_file():
        # Reusing the resolved base model saves another request to the hub.
        base = replace(update.policy.base, template_options={})
        return resolve_policy(str(update.target), lambda _: base)
    return resolve_policy(str(update.target))


class _Training:
    """Runs the training of one update on the session's nodes, and saves its result."""

    def __init__(self, session: Session, update: PolicyUpdate) -> None:
        self._session = session
        self._update = update
        self._moments = _starting_moments(update)
        self.folder = training_folder(update.target)
        self._title = f"train {update.stage}"
        if update.cycle:
            self._title += f" cycle {update.cycle}"
        self._template = ensure_template(session.tokenizer(update.policy.base))
        if update.with_tools:
            self._template = with_tool_calls(self._template)
        self._monitor = TrainingMonitor(session, self._title)

    def run(self) -> tuple[TrainResult, int]:
        """Trains or resumes, and returns the result and the batch size."""
        session = self._session
        num_rows = len(self._update.rows)
        place = session.room_for_trainers()
        earlier_batch_size = _batch_size_of_stopped_training(self.folder)
        settings = fitted(self._update.settings, num_rows, place, earlier_batch_size)
        # The plan is needed only to count steps, so the rows' lengths do not matter.
        plan = StepPlan.of([1] * num_rows, settings)
        workers = settings.workers or 1
        usual_batch_size = self._update.settings.batch_size or DEFAULT_ROWS_PER_GPU
        # A larger batch was chosen for several GPUs. A resumed training must use the same size.
        if plan.batch_size != usual_batch_size:
            write_atomic(
                self.folder / _BATCH_SIZE_FILE, json.dumps({"batch_size": plan.batch_size})
            )
            session.report.say(
                f"{self._title}: steps of {plan.batch_size} rows on {workers} workers, because "
                f"{num_rows:,} rows still give enough steps; set train.batch_size for another size"
            )
        if not session.trainers.has_reported_layers:
            session.trainers.has_reported_layers = True
            self._report_layers(settings, place)
        self._monitor.start(workers)
        with (
            session.report.stage(self._title, plan.num_steps, "steps") as progress,
            session.outages.training(),
        ):
            return self._train(settings, place, progress), plan.batch_size

    def _report_layers(self, settings: TrainSettings, place: Placement) -> None:
        """Tells the user which parameters are trained, and warns if the model trains slowly."""
        report = self._session.report
        all_settings = self._session.settings.model_copy(update={"train": settings})
        size = shape_at(self._update.policy, all_settings).size
        trained = f"{size.trained:,} of {size.parameters:,} parameters"
        report.say(f"{self._title}: trains {trained} ({size.adapted})")
        self._monitor.expects_varlen = place.gpus_per_trainer > 0
        for reason in slow_paths(size, on_gpu=place.gpus_per_trainer > 0):
            report.warn(f"{self._title}: warning: {reason}")

    def _train(self, settings: TrainSettings, place: Placement, progress: Stage) -> TrainResult:
        """Trains with the fastest settings. If a GPU runs out of memory, resumes first without the
        engines, and then with the settings that need the least memory."""
        session = self._session
        fastest = tuned(session, self._update.policy, settings, place)
        session.trainers.stalls.begin()
        try:
            return run_training(self._request(fastest, place, progress))
        except TrainerMemoryError:
            if place.trainer_share:
                session.engines.take_turns()
                return self._train(settings, session.room_for_trainers(), progress)
            # `on` fills in the defaults for a GPU. If tuning changed nothing, a retry cannot help.
            if fastest.on(gpu=True) == settings.on(gpu=True):
                raise
            session.trainers.ran_out_of_memory = True
            session.report.warn(
                f"{self._title}: warning: a GPU ran out of memory; training resumes automatically "
                "with slower settings that need less memory"
            )
            return run_training(self._request(settings, place, progress))

    def _request(self, settings: TrainSettings, place: Placement, progress: Stage) -> TrainRequest:
        update = self._update
        policy = update.policy
        sampler = update.sampler
        nodes = place.trainer_nodes[: settings.workers]
        return TrainRequest(
            rows=(
                row if isinstance(row, TrainingRow | dict) else ConversationRow([*row])
                for row in update.rows
            ),
            base_path=policy.base.path,
            adapter_path=policy.adapter,
            output=self.folder,
            settings=settings,
            validation=View(
                update.validation, lambda index: ConversationRow([*update.validation[index]])
            ),
            objective=update.objective,
            sampler=(sampler.base.path, sampler.adapter) if sampler else None,
            template=self._template,
            moments=self._moments,
            defer_moments=update.defer_optimizer,
            cpus_per_worker=place.cpus_per_trainer,
            threads_per_worker=place.threads_per_trainer,
            gpus_per_worker=place.gpus_per_trainer,
            gpu_fraction=place.trainer_share or 1.0,
            node_resources=place.node_resources,
            nodes=nodes,
            # `places` tells trainers on other nodes where they can fetch the models' files.
            places=places_of(policy, sampler) if sampler else places_of(policy),
            pool=self._session.trainers.pool if place.trainers_persist else None,
            title=self._title,
            on_begin=self._monitor.on_begin,
            on_step=self._monitor.on_step,
            on_restart=self._monitor.on_restart,
            on_wait=partial(self._monitor.on_wait, nodes, progress),
        )

    def warn_of_cut_samples(self, result: TrainResult) -> None:
        """Warns if `train.max_length` truncated or dropped samples of a RAFT cycle."""
        update = self._update
        cut = result.cut_rows + result.dropped_rows
        if update.cycle and cut:
            self._session.report.warn(
                f"{self._title}: warning: {cut:,} of {len(update.rows):,} samples were cut or left "
                "out of training, because they are longer than "
                f"train.max_length={update.settings.max_length}; raise that setting in the next run"
            )

    def save_policy(self, result: TrainResult, batch_size: int) -> None:
        """Adds metrics, provenance and a model card to the trained files, and moves them to the
        target folder."""
        update = self._update
        policy = update.policy
        info = self._adapter_info(result, batch_size)
        shutil.copy(self.folder / METRICS, result.path)
        shutil.copytree(self.folder / TENSORBOARD, result.path / TENSORBOARD)
        record_questions(result.path, update.questions, policy.folder or policy.base.path)
        is_whole_model = not update.settings.use_lora
        card = model_card(info, update.data, policy.base.license, whole=is_whole_model)
        # The optimizer state comes first, because the target folder marks the training as finished.
        next_state = update.optimizer_after
        if next_state and self._moments:
            pool = self._session.trainers.pool
            # If the trainers did not save the state, they still hold it and can send it later.
            if pool and not (result.path / OPTIMIZER).is_dir():
                store_state_later(pool, self._moments.steps + result.steps, next_state)
            else:
                store_state(result.path, next_state)
        finish_training(result.path, update.target, policy.base, info, card)

    def _adapter_info(self, result: TrainResult, batch_size: int) -> AdapterInfo:
        """Returns the provenance that is saved with the new policy: its origin, settings and
        statistics."""
        update = self._update
        base = update.policy.base
        statistics = {name: value for name, value in vars(result).items() if value is not None}
        del statistics["path"], statistics["checkpoints"]
        return AdapterInfo(
            base=base.name,
            base_public_id=base.public_id,
            base_digest=base.digest,
            stage=update.stage,
            cycle=update.cycle,
            parent=update.policy.digest,
            lineage=update.lineage,
            system=update.system,
            chat_template=self._template,
            config=self._session.settings.model_dump(mode="json"),
            training={
                "rows": len(update.rows),
                "batch_size": batch_size,
                **statistics,
                **(update.facts or {}),
            },
            versions=recorded_versions(),
        )


def _starting_moments(update: PolicyUpdate) -> Moments | None:
    """Returns the optimizer state to start from, or None if the update keeps no such state."""
    if update.optimizer is None:
        return None
    folder = update.optimizer_before
    return Moments.read(folder) if folder else Moments()


def fitted(
    settings: TrainSettings, rows: int, place: Placement, begun_with: int | None = None
) -> TrainSettings:
    """Returns `settings` with a batch size and a number of workers that suit this many `rows` on
    the trainers of `place`. `begun_with` is the batch size of a training that is being resumed."""
    gpus = place.trainers if place.gpus_per_trainer else 1
    batch = settings.batch_size or begun_with or settings.batch_for(rows, gpus)
    # Workers beyond the number of rows in a step would only wait, unless ZeRO shards the model.
    uses_all_trainers = settings.workers or settings.zero_stage
    workers = place.trainers if uses_all_trainers else min(place.trainers, batch)
    return settings.model_copy(update={"batch_size": batch, "workers": workers})


def tuned(
    session: Session, policy: Policy, settings: TrainSettings, place: Placement
) -> TrainSettings:
    """Returns `settings` with the fastest micro-batches that fit the trainers' GPUs. The settings
    are unchanged on CPUs, for GPUs of unknown size, and after a trainer ran out of memory."""
    if not place.gpus_per_trainer or session.trainers.ran_out_of_memory:
        return settings
    place = replace(place, trainers=settings.workers or place.trainers)
    pool = session.trainers.pool
    # The settings of short cycles differ only in their learning rate, so they are tuned once.
    key = digest(settings.model_dump(exclude={"learning_rate"}), place)
    if pool and key in pool.tuned:
        return pool.tuned[key].model_copy(update={"learning_rate": settings.learning_rate})
    memory_gb = session.room.gpu_memory_gb()
    if memory_gb is None:
        return settings
    all_settings = session.settings.model_copy(update={"train": settings})
    fastest = tuned_for_gpu(shape_at(policy, all_settings), all_settings, place, memory_gb)
    if pool:
        pool.tuned[key] = fastest
    return fastest


def _batch_size_of_stopped_training(folder: Path) -> int | None:
    """Returns the batch size of a stopped training, because its checkpoints fit no other size."""
    batch: int | None = read_record(folder / _BATCH_SIZE_FILE).get("batch_size")
    # The file RUN_ID exists once training has begun. Without a recorded batch size, that training
    # used the smallest default.
    return batch or (DEFAULT_ROWS_PER_GPU if (folder / RUN_ID).is_file() else None)


def check_trainable(policy: Policy, settings: TrainSettings) -> None:
    """Raises InputError if `policy` cannot be trained with `settings`."""
    if policy.adapter is not None and not settings.use_lora:
        raise InputError(
            f"train.use_lora=false trains all weights of a model, but '{policy.name}' is an "
            "adapter; first merge it into its base model with `halo-forge model merge`"
        )


def is_trained(target: Path) -> bool:
    """Returns whether `target` is fully trained. If it is, also deletes any working files that a
    killed process left behind."""
    if target.is_dir():
        shutil.rmtree(training_folder(target), ignore_errors=True)
    return target.is_dir()
