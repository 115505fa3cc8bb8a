"""Finds the policy of each cycle of a run, and deletes old adapters.

A cycle may be skipped without training, so `last_trained()` goes back to the latest cycle that did
train. With `raft.overlap`, the next cycle is sampled while the current one trains, so its samples
come from an older policy.
"""

from functools import lru_cache, partial

from haloforge.console.progress import Report
from haloforge.errors import InputError
from haloforge.model.adapter import read_info
from haloforge.model.bases import resolve_base
from haloforge.model.policy import Policy, resolve_policy
from haloforge.store.layout import OPTIMIZER, RECHECK, REGRESSION, RunFolder
from haloforge.store.outputs import archive
from haloforge.store.run import delete_folder
from haloforge.store.shards import sampled_by

_CACHE_SIZE = 3  # Only the policies of the latest few cycles are in use at a time.
_KEPT_OPTIMIZER_STATES = 2


class Policies:
    """The policies of a run by cycle. Cycle 0 stands for the policy that the run started from."""

    def __init__(self, run: RunFolder, start: Policy) -> None:
        self._run = run
        self._start = start
        self.newest = run.newest()
        """The last cycle that had ended when the run was started or resumed."""
        # Both are cached: `resolve_policy` reads all weights, and `resolve_base` queries the hub.
        self._resolve = lru_cache(_CACHE_SIZE)(
            partial(resolve_policy, base_called=lru_cache(_CACHE_SIZE)(resolve_base))
        )
        # These list the cycles whose adapter, and whose optimizer state, have not been deleted yet.
        self._kept = run.trained()
        self._with_state = self._kept.copy()

    def was_deleted(self, number: int) -> bool:
        """Returns whether a cycle's adapter was deleted after later cycles ended, so that only its
        statistics are left."""
        cycle = self._run.cycle(number).last_trained()
        return number < self.newest and not cycle.adapter.is_dir() and cycle.recorded.is_dir()

    def of(self, number: int) -> Policy:
        """Returns the policy at the end of a cycle. Raises InputError if its adapter was
        deleted."""
        cycle = self._run.cycle(number).last_trained()
        if cycle.number and not cycle.adapter.is_dir():
            raise InputError(
                f"{cycle.adapter} was deleted, but this command needs that adapter; restore it "
                "from a backup"
            )
        return self._resolve(str(cycle.adapter)) if cycle.number else self._start

    def delete_older(self, number: int, keep: int | None, best: int) -> None:
        """Deletes old adapters and optimizer states after cycle `number`.

        The `keep` newest adapters and the adapter of cycle `best` are kept, or all adapters if
        `keep` is None. The two newest optimizer states are kept, because the newest adapter may
        have to be trained again.
        """
        last = self._run.cycle(number).last_trained()
        best_cycle = self._run.cycle(best).last_trained()
        is_listed = bool(self._kept) and self._kept[-1] == last
        if last.number and not is_listed:
            self._kept.append(last)
            self._with_state.append(last)
        while len(self._with_state) > _KEPT_OPTIMIZER_STATES:
            delete_folder(self._with_state.pop(0).samples / OPTIMIZER)
        if not keep:
            return
        for cycle in self._kept[:-keep]:
            if cycle != best_cycle:
                delete_folder(cycle.adapter)
                self._kept.remove(cycle)

    def sampler(self, number: int) -> Policy:
        """Returns the policy that samples for a cycle. If an older policy began the cycle's samples
        ahead of time, that policy finishes them, even if `raft.overlap` is now off."""
        latest = self.of(number - 1)
        begun_by = sampled_by(self._run.cycle(number).samples)
        if number == 1 or begun_by in (None, latest.digest):
            return latest
        previous = self.of(number - 2)
        return previous if previous.digest == begun_by else latest

    def archive_if_corrupt(self, number: int, report: Report) -> None:
        """Archives the newest adapter if its `haloforge.json` is corrupt, so that it is trained
        again. An earlier corrupt adapter remains an error, because later samples or adapters were
        made from it."""
        if number != self.newest or self._run.cycle(number).is_skipped:
            return
        cycle = self._run.cycle(number)
        next_sampled_by = sampled_by(self._run.cycle(number + 1).samples)
        try:
            read_info(cycle.adapter)
        except InputError as error:
            # If the corrupt adapter has already sampled for the next cycle, it cannot be replaced.
            if next_sampled_by not in (None, self.of(number - 1).digest):
                return
            old = archive(cycle.adapter)
            # Also archive what came from the corrupt adapter: its record, its scores, and the
            # samples that it generated with raft.overlap, which are for the cycle after the next.
            scores = (cycle.evaluation, cycle.samples / RECHECK, cycle.samples / REGRESSION)
            for path in (cycle.record, *scores, self._run.cycle(number + 2).samples):
                if path.exists():
                    archive(path)
            report.say(
                f"raft cycle {number}: {error}; the adapter is archived as {old}, and will be "
                "trained again"
            )
