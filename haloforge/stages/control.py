"""Runs the control stage of a pipeline, which continues SFT for as long as RAFT took.

A pipeline runs SFT and then RAFT. The control shows whether RAFT gained more than further SFT would
have gained in the same time, so it starts from the same checkpoint as RAFT.

The best amount of SFT is not known beforehand, so the control trains in rounds that double in
length. Each round has its own learning-rate schedule, and ends with a score on RAFT's validation
problems. The rounds end early if repeating the data no longer improves that score.
"""

import json
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import NamedTuple

from haloforge.benchmark.measure import benchmark
from haloforge.benchmark.results import RESULTS, on_common_problems, read_result
from haloforge.config import Settings
from haloforge.model.policy import Policy, resolve_policy
from haloforge.raft.scores import CycleScore, comparable
from haloforge.runtime.session import Session
from haloforge.stages.sft import sft
from haloforge.store.clock import StageTimer
from haloforge.store.layout import FINAL, SECONDS, START_EVAL
from haloforge.store.run import read_record, write_atomic
from haloforge.tasks.benchmark_problems import eval_settings

RECORD = "control.json"
_FIRST_SHARE = 0.25
"""The first round of SFT gets at most this share of the time budget, so that there are several
checkpoints to choose from."""
_PLANNED_SHARE = 0.9
"""A round is planned for this share of the remaining time, because its speed is an estimate."""
# Training stops after this many rounds without a better score, provided that those rounds add up to
# at least this many epochs.
_PATIENCE_ROUNDS = 2
_PATIENCE_EPOCHS = 2
_SEED_STRIDE = 1000
"""The gap between the seeds of two rounds. It is large, so that runs with neighbouring seeds do
not share a round's seed."""


class ControlRound(NamedTuple):
    """The epochs of one round of SFT, and the seconds that its training and evaluation took."""

    epochs: float
    train_s: float
    evaluate_s: float = 0.0


def next_epochs(first: ControlRound, done: list[ControlRound], budget_s: float) -> float:
    """Returns the epochs of the next round, or 0 if too little of `budget_s` is left.

    `first` describes the pipeline's SFT stage, and `done` lists the finished rounds.
    """
    if not done:
        # Repeat the epochs of the SFT stage, or as many as fit into the first round's time.
        return first.epochs * min(1.0, _FIRST_SHARE * budget_s / first.train_s)
    last = done[-1]
    # Reserve time for one more evaluation, and assume that training keeps the last round's speed.
    left_s = budget_s - _seconds(done) - last.evaluate_s
    affordable = _PLANNED_SHARE * left_s * last.epochs / last.train_s
    # A round has at most twice the last round's epochs. Less than a quarter is not worth running.
    return min(affordable, 2 * last.epochs) if affordable >= last.epochs / 4 else 0.0


def is_exhausted(since_best: list[ControlRound]) -> bool:
    """Returns whether the rounds since the best checkpoint show that more SFT will not help.

    Rounds that cover only part of an epoch do not show this, because they leave rows unread.
    """
    epochs = sum(each.epochs for each in since_best)
    return len(since_best) >= _PATIENCE_ROUNDS and epochs >= _PATIENCE_EPOCHS


def _seconds(rounds: list[ControlRound]) -> float:
    return sum(each.train_s + each.evaluate_s for each in rounds)


@dataclass(frozen=True)
class Control:
    """The control stage, which continues SFT from the policy `start` in the folder `output`."""

    session: Session
    start: Policy
    output: Path
    raft: Path
    """The folder of the RAFT run that started from the same policy."""

    def run(self, sft_s: float, raft_s: float, rival: Policy) -> Policy:
        """Trains for about `raft_s` seconds, and returns the best checkpoint, which may be `start`.

        `sft_s` is the duration of the SFT stage, and `rival` is RAFT's last policy. A stopped
        control resumes. A finished control trains further only if `rival` has changed since.
        """
        settings = self.session.settings
        first = ControlRound(settings.sft.epochs or settings.train.epochs, sft_s)
        self.output.mkdir(exist_ok=True)
        record = read_record(self.output / RECORD)
        if record.get("rival") == rival.digest:
            self.session.report.reused()
            return self._policy(record["best_round"])
        planned: list[float] = record.get("epochs", [])
        # A resumed control first goes through its stored rounds. Finished ones are not run again.
        done = [self._run_round(number, epochs) for number, epochs in enumerate(planned, 1)]
        while epochs := next_epochs(first, done, raft_s):
            best_round = self._best(len(done)).cycle  # A score's `cycle` holds its round's number.
            if is_exhausted(done[best_round:]):
                self.session.report.say("control: more epochs no longer improve the score")
                break
            rounded_epochs = float(f"{epochs:.3g}")
            planned.append(rounded_epochs)
            # Store the plan first, because a resumed round must have the same length.
            self._write({"epochs": planned})
            done.append(self._run_round(len(planned), rounded_epochs))
        scores = self._scores(len(done))
        best = self._best(len(done))
        best_round = best.cycle
        best_name = f"round {best_round}" if best_round else "the start"
        self.session.report.say(
            f"control: {sum(planned):.3g} more epochs took {_seconds(done):.0f} s, and RAFT took "
            f"{raft_s:.0f} s; the best is {best_name}"
        )
        self.session.report.result(f"{best.measure} {best.estimate}")
        self._write(
            {
                "epochs": planned,
                best.measure: [round(score.estimate.mean, 4) for score in scores],
                "best_round": best_round,
                "seconds": round(_seconds(done), 1),
                "raft_seconds": round(raft_s, 1),
                "rival": rival.digest,
            }
        )
        return self._policy(best_round)

    def _run_round(self, number: int, epochs: float) -> ControlRound:
        """Trains and evaluates a round, unless that is already done, and returns its times."""
        # The timer stores each step's seconds on disk, so they survive a restart.
        clock = StageTimer(self.output / SECONDS)
        training = f"train {number}"
        evaluation = f"evaluate {number}"
        is_timed = {training, evaluation} <= clock.seconds.keys()
        if not (is_timed and (self._evaluation_folder(number) / RESULTS).is_file()):
            clock.time(training, partial(self._train, number, epochs))
            clock.time(evaluation, partial(self._evaluate, number))
        return ControlRound(epochs, clock.seconds[training], clock.seconds[evaluation])

    def _train(self, number: int, epochs: float) -> None:
        settings = _round_settings(self.session.settings, number, epochs)
        with self.session.observer.phase("train", number):
            sft(self.session, self._policy(number - 1), self._folder(number), settings=settings)

    def _evaluate(self, number: int) -> None:
        """Scores a round's model on the same problems as the starting model."""
        result = benchmark(
            self.session,
            self._policy(number),
            self._evaluation_folder(number),
            settings=eval_settings(self.session.settings),
            on_card=False,
            compared_with=self._evaluation_folder(0),
        )
        score = CycleScore(number, result)
        self.session.report.say(
            f"control round {number}: {score.measure} {score.estimate} on held-out problems"
        )

    def _scores(self, num_rounds: int) -> list[CycleScore]:
        """Returns the scores of the start and of each round, on the problems that all share."""
        results = {
            number: read_result(self._evaluation_folder(number)) for number in range(num_rounds + 1)
        }
        results = on_common_problems(results)
        return comparable([CycleScore(number, result) for number, result in results.items()])

    def _best(self, num_rounds: int) -> CycleScore:
        return max(self._scores(num_rounds), key=lambda score: score.estimate.mean)

    def _policy(self, number: int) -> Policy:
        """Returns the policy after round `number`. Round 0 stands for the start."""
        return resolve_policy(str(self._folder(number) / FINAL)) if number else self.start

    def _folder(self, number: int) -> Path:
        return self.output / f"round_{number}"

    def _evaluation_folder(self, number: int) -> Path:
        """Returns the folder of a round's score. Round 0 is the starting model, which RAFT has
        already scored."""
        return self.output / f"round_{number}_eval" if number else self.raft / START_EVAL

    def _write(self, record: dict[str, object]) -> None:
        write_atomic(self.output / RECORD, json.dumps(record, indent=2) + "\n")


def _round_settings(settings: Settings, number: int, epochs: float) -> Settings:
    """Returns the settings for one round.

    Each round has its own seed, so that partial epochs do not repeat the same rows.
    """
    seed = settings.train.seed + _SEED_STRIDE * number
    changes = {
        "sft": settings.sft.model_copy(update={"epochs": epochs}),
        "train": settings.train.model_copy(update={"seed": seed}),
    }
    return settings.model_copy(update=changes)
