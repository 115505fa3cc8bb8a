"""Scores RAFT's cycles on held-out problems. The scores decide the best cycle and when to stop."""

import json
import os
from pathlib import Path

from haloforge.benchmark.measure import benchmark
from haloforge.benchmark.results import RESULTS, Result, on_common_problems, read_result
from haloforge.model.policy import Policy, resolve_policy
from haloforge.raft.changes import stored_changes
from haloforge.raft.regression import advice
from haloforge.raft.scores import CycleScore, comparable, fallen, last_gain
from haloforge.runtime.session import Session
from haloforge.store.layout import BEST, BEST_RECORD, START_EVAL, CycleFolder
from haloforge.store.remote import delete_if_remote
from haloforge.store.run import write_atomic
from haloforge.tasks.benchmark_problems import eval_settings


class HeldOutEvaluator:
    """Scores each cycle of the run in the folder `run`, if `raft.eval_prompts` is set."""

    def __init__(self, session: Session, run: Path) -> None:
        self._session = session
        self._run = run
        self._config = session.settings.raft
        self._has_changed = bool(stored_changes(run))
        self.scores: list[CycleScore] = []
        if self._config.eval_prompts is None:
            session.report.say(
                "raft: no validation set; give --eval-prompts FILE (raft.eval_prompts) to evaluate "
                "each cycle"
            )

    def score(self, policy: Policy | None, cycle: int) -> None:
        """Scores the policy of `cycle` if an evaluation is due, reusing any stored samples.

        `policy` is None if the cycle's adapter was deleted. In that case, only a stored result is
        used.
        """
        session = self._session
        folder = CycleFolder(self._run, cycle).evaluation
        is_due = policy is not None and self._config.is_evaluation_due(cycle)
        if self._config.eval_prompts is None or not (is_due or (folder / RESULTS).is_file()):
            return
        if policy is None:
            result = read_result(folder)
        else:
            settings = eval_settings(session.settings)
            # The problems are read in the same way as for the starting policy's evaluation.
            compared_with = self._run / START_EVAL
            # The score stays off the model card. The best cycle is chosen by these noisy scores, so
            # its score overestimates how well it does on new problems.
            result = benchmark(
                session,
                policy,
                folder,
                settings=settings,
                on_card=False,
                compared_with=compared_with,
            )
        if self._has_changed:  # Only scores that were measured alike can be compared.
            self.scores = [s for s in self.scores if _conditions(s.result) == _conditions(result)]
        results = on_common_problems(
            {score.cycle: score.result for score in self.scores} | {cycle: result}
        )
        self.scores = [CycleScore(number, result) for number, result in results.items()]
        last = self.scores[-1]
        best = self.best
        lead = "the best yet" if best.cycle == cycle else f"cycle {best.cycle} is the best"
        title = f"raft cycle {cycle}" if cycle else "raft start"
        self._session.report.say(
            f"{title}: {last.measure} {last.estimate} on held-out problems; {lead}"
        )
        # Warn about each pass@k that is significantly lower than at the start.
        for measure, change in fallen(self.scores).items():
            self._session.report.warn(
                f"raft cycle {cycle}: warning: {measure} on held-out problems is "
                f"{-100 * change.mean:.1f} points lower than at the start. "
                f"{advice(session.settings)}"
            )

    def link_best(self) -> None:
        """Points the link `best` at the best cycle's adapter, or removes the link if the starting
        policy is the best. Also records the best cycle in `best.json`, because object storage has
        no links."""
        if not self.scores:
            return
        cycle = self.best.cycle
        # A cycle that skipped its training has the adapter of the last cycle that trained.
        trained = CycleFolder(self._run, cycle).last_trained()
        model = trained.adapter.name if trained.number else None
        best = self._run / BEST
        if model and (self._run / model).is_dir():
            # Renaming a temporary link replaces the old link atomically.
            partial = best.with_name(f"{BEST}.{os.getpid()}.tmp")
            partial.unlink(missing_ok=True)
            partial.symlink_to(model)
            partial.replace(best)
        else:
            best.unlink(missing_ok=True)
            if model:
                self._session.report.warn(
                    f"raft: warning: the best adapter, {model}, was deleted, so the symbolic link "
                    f"`{BEST}` was not created; restore that folder, or use another cycle's "
                    "adapter"
                )
        mean = round(self.best.estimate.mean, 4)
        record = {"cycle": cycle, "model": model, self.best.measure: mean}
        write_atomic(self._run / BEST_RECORD, json.dumps(record, indent=2) + "\n")

    def forget_best(self) -> None:
        """Removes `best` and `best.json`, which say nothing about cycles that were trained after
        the run was resumed without validation problems."""
        (self._run / BEST).unlink(missing_ok=True)
        record = self._run / BEST_RECORD
        if record.is_file():
            record.unlink()
            delete_if_remote(record)

    @property
    def best(self) -> CycleScore:
        """The highest score, or the earliest of several equal ones. Only scores with the same
        metric as the latest score are considered."""
        return max(comparable(self.scores), key=lambda score: (score.estimate.mean, -score.cycle))

    def stops(self, cycle: int) -> bool:
        """Returns whether the run stops early after `cycle`, because `raft.patience` cycles have
        passed without a statistically significant gain."""
        patience = self._config.patience
        if patience is None or cycle >= self._config.cycles or self.scores[-1].cycle != cycle:
            return False
        gain = last_gain(self.scores).cycle
        if cycle - gain < patience:
            return False
        best = self.best.cycle
        gain_name = f"cycle {gain}" if gain else "the start"
        best_name = f"cycle {best}, which `best` links to" if best else "the start"
        self._session.report.say(
            f"raft: stopping after cycle {cycle}: no statistically significant gain over "
            f"{gain_name} (raft.patience={patience}); the best is {best_name}"
        )
        return True


def _conditions(result: Result) -> object:
    sampling = result.settings.model_dump(include={"temperature", "top_p", "top_k", "max_tokens"})
    return result.problems_digest, sampling


def best_policy(run: Path, start: Policy) -> Policy:
    """Returns the best policy of the RAFT run in the folder `run`, which started from `start`."""
    model = json.loads((run / BEST_RECORD).read_text())["model"]
    return resolve_policy(str(run / model)) if model else start
