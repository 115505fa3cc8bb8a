"""The policies of a run's cycles, whose older adapters may have been deleted."""

from functools import lru_cache, partial

from haloforge.console.progress import Report
from haloforge.errors import InputError
from haloforge.model.adapter import read_info
from haloforge.model.bases import resolve_base
from haloforge.model.policy import Policy, resolve_policy
from haloforge.store.layout import OPTIMIZER, RunFolder
from haloforge.store.outputs import archive
from haloforge.store.run import delete_folder
from haloforge.store.shards import sampled_by


class Policies:
    """`newest` is the last cycle that had ended when the run was started or resumed."""

    def __init__(self, run: RunFolder, start: Policy) -> None:
        self._run, self._start, self.newest = run, start, run.newest()
        # The first reads all weights, and the second asks the hub.
        self._resolve = lru_cache(3)(
            partial(resolve_policy, base_called=lru_cache(3)(resolve_base))
        )
        self._kept = run.trained()
        self._with_state = self._kept.copy()

    def was_deleted(self, number: int) -> bool:
        """Whether the run went on from this cycle, and only its record is left."""
        cycle = self._run.cycle(number).last_trained()
        return number < self.newest and not cycle.adapter.is_dir() and cycle.recorded.is_dir()

    def of(self, number: int) -> Policy:
        """The policy that a cycle ended with. Raises InputError if it was deleted."""
        cycle = self._run.cycle(number).last_trained()
        if cycle.number and not cycle.adapter.is_dir():
            raise InputError(f"{cycle.adapter} was deleted, but this command needs it: put it back")
        return self._resolve(str(cycle.adapter)) if cycle.number else self._start

    def delete_older(self, number: int, keep: int | None, best: int) -> None:
        """After cycle `number`, deletes all but the `keep` newest adapters and that of cycle
        `best`, and all but the two newest states of the optimizer: the newest adapter may have to
        be trained again."""
        last, spared = (self._run.cycle(each).last_trained() for each in (number, best))
        if last.number and last not in self._kept[-1:]:
            self._kept.append(last)
            self._with_state.append(last)
        while len(self._with_state) > 2:
            delete_folder(self._with_state.pop(0).samples / OPTIMIZER)
        for cycle in self._kept[:-keep] if keep else ():
            if cycle != spared:
                delete_folder(cycle.adapter)
                self._kept.remove(cycle)

    def sampler(self, number: int) -> Policy:
        """The policy that samples for a cycle. Samples that were begun ahead are continued by the
        same policy, also without `raft.overlap`."""
        latest, begun = self.of(number - 1), sampled_by(self._run.cycle(number).samples)
        if number == 1 or begun in (None, latest.digest):
            return latest
        return before if (before := self.of(number - 2)).digest == begun else latest

    def archive_if_corrupt(self, number: int, report: Report) -> None:
        """Archives the newest adapter if its `haloforge.json` is corrupt, so that it is trained
        again. An earlier one stays an error, as later samples or adapters were made from it."""
        if number != self.newest or self._run.cycle(number).is_skipped:
            return
        cycle, later = self._run.cycle(number), sampled_by(self._run.cycle(number + 1).samples)
        try:
            read_info(cycle.adapter)
        except InputError as error:
            if later not in (None, self.of(number - 1).digest):
                return
            old = archive(cycle.adapter)
            # What that policy made: its score, and samples that raft.overlap drew ahead.
            for made in (cycle.record, cycle.evaluation, self._run.cycle(number + 2).samples):
                if made.exists():
                    archive(made)
            report.say(f"raft cycle {number}: {error}; it is archived as {old}, and trained again")
