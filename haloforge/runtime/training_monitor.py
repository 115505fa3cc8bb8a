"""Passes a training's events to the parts of the run's `Session` that monitor it."""

import time
from collections.abc import Sequence

from haloforge.console.stages import Stage
from haloforge.observe.activity import TRAINER
from haloforge.runtime.recovery import require_nodes
from haloforge.runtime.session import Session
from haloforge.train.metrics import StepMetrics

_CHECK_NODES_S = 2.0


class TrainingMonitor:
    """Provides the callbacks that the driver calls while Ray Train's workers train.

    If a node is lost, the training is attempted again from its last checkpoint. One monitor serves
    all attempts. `title` names the training in messages.
    """

    def __init__(self, session: Session, title: str) -> None:
        self._session = session
        self._title = title
        self._workers = 1
        self._observed_steps = 0
        self._last_step: StepMetrics | None = None
        self._nodes_checked_at = 0.0
        self._was_restarted = False
        self.expects_varlen = False
        """Whether to tell the user if the workers cannot use `varlen_attn`."""

    def start(self, workers: int) -> None:
        """Records the start of an attempt at the training, with this number of workers."""
        self._workers = workers
        self._session.observer.trainers(workers)
        # If steps were observed already, this attempt follows the loss of a node.
        self._was_restarted = self._observed_steps > 0
        # After a node is lost, the last reported step may be later than the checkpoint.
        self._last_step = None

    def on_begin(self, step: int) -> None:
        """Records that the workers are ready to continue after `step`."""
        self._session.trainers.stalls.begin()
        self._session.outages.trainers_began(step, self._was_restarted)
        self._was_restarted = False

    def on_step(self, step: StepMetrics) -> None:
        """Records an optimizer step. Its metrics are logged once, even if a restart repeats it."""
        self._session.trainers.stalls.stepped(step.seconds)
        self._session.outages.progressed()
        self._last_step = step
        if self.expects_varlen and step.attention not in (None, "varlen"):
            self.expects_varlen = False
            self._session.report.say(
                f"{self._title}: this model cannot use varlen_attn with these settings, so "
                f"attention is computed with {step.attention}, which is slower"
            )
        if step.step > self._observed_steps:
            self._observed_steps = step.step
            self._session.observer.trained(step, self._workers)

    def on_restart(self) -> None:
        """Records that dead workers were restarted."""
        self._was_restarted = True
        self._session.observer.restarted(TRAINER, 1)

    def on_wait(self, nodes: Sequence[str], progress: Stage) -> None:
        """Shows the latest step, and warns if a step is stuck. Raises InfraError if one of the
        workers' `nodes` is lost, because Ray Train would keep waiting for that node."""
        # A resumed training reports all its earlier steps at once, so only the latest is shown.
        step = self._last_step
        if step and step.step > progress.done:
            held_out = "" if step.eval_loss is None else f", held out {step.eval_loss:.3f}"
            fact = f"loss {step.loss:.3f}{held_out}"
            progress.advance(step.step - progress.done, fact, total=step.num_steps)
        # While lost workers are being restarted, the lack of steps is not a stall.
        if not self._session.outages.awaits_trainers:
            warning = self._session.trainers.stalls.warning()
            if warning:
                self._session.report.warn(f"{self._title}: warning: {warning}")
        if time.monotonic() - self._nodes_checked_at > _CHECK_NODES_S:
            self._nodes_checked_at = time.monotonic()
            require_nodes(nodes, self._title)
