"""Records the pass rates of the problems over cycles and runs, and bases a curriculum on them.

`<run>/pass_rates.jsonl` has a row for each problem and each cycle in which it was judged. A problem
that is always or never solved teaches nothing, so the curriculum skips it for a while. DAPO (Yu et
al., arXiv 2503.14476) leaves such problems out at each step.
"""

import hashlib
import json
import os
import shutil
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from itertools import chain
from pathlib import Path
from typing import Annotated, NamedTuple

from pydantic import Field, TypeAdapter, ValidationError
from pydantic.dataclasses import dataclass

from haloforge.config.raft import RaftSettings
from haloforge.errors import HaloforgeError, InfraError, InputError
from haloforge.files.jsonl import first_fault, read_jsonl, write_jsonl
from haloforge.raft.schedule import schedule_of
from haloforge.schema import Problem
from haloforge.store.atomic import replacing
from haloforge.store.remote import upload_if_remote
from haloforge.store.storage import local_path
from haloforge.tasks.problems import prompts_digest

PASS_RATES = "pass_rates.jsonl"


@dataclass(frozen=True, slots=True, config={"extra": "forbid"})
class PassRate:
    """The number of judged samples of a problem in one cycle, and how many of them solved it."""

    problem_id: str
    problem_digest: str
    """A digest of the problem, which shows whether it has changed since it was measured."""
    cycle: int
    """The cycle's number, from 1. Cycles that were imported from an earlier run have 0 or less."""
    samples: Annotated[int, Field(ge=1)]
    solved: Annotated[int, Field(ge=0)]
    policy: str
    """The digest of the policy that generated the samples."""

    def __post_init__(self) -> None:
        if self.solved > self.samples:
            raise ValueError(
                "'solved' must be at most 'samples', because it counts the correct ones among them"
            )

    @property
    def rate(self) -> float:
        return self.solved / self.samples


_PASS_RATE = TypeAdapter(PassRate)


class CyclePlan(NamedTuple):
    """The problems that a cycle samples, and the numbers of measured and skipped problems."""

    problems: list[Problem]
    measured: int
    """The number of problems that have a pass rate, including the skipped problems."""
    unmeasured: int
    resting_too_easy: int
    """The number of problems that are skipped because their pass rate is too high."""
    resting_too_hard: int
    """The number of problems that are skipped because their pass rate is too low."""


def plan(
    problems: Sequence[Problem],
    latest: Mapping[str, PassRate],
    cycle: int,
    settings: RaftSettings,
    epoch_of: Callable[[int], int] = lambda cycle: cycle,
) -> CyclePlan:
    """Chooses the problems to sample in `cycle`. Without a curriculum, it chooses all problems.

    `latest` maps each problem_id to its latest pass rate. A problem whose rate is outside
    `curriculum_bounds` is skipped for `curriculum_rest` epochs after it was measured. Raises
    HaloforgeError if all problems are skipped, unless `problems_per_cycle` is set.
    """
    measured = sum(problem.problem_id in latest for problem in problems)
    low, high = settings.curriculum_bounds
    first_recent_epoch = epoch_of(cycle) - settings.curriculum_rest
    recent_rates: dict[str, float] = {}
    if settings.curriculum == "historical":
        for problem in problems:
            last = latest.get(problem.problem_id)
            if last is not None and epoch_of(last.cycle) >= first_recent_epoch:
                recent_rates[last.problem_id] = last.rate
    # A problem without a recent pass rate counts as within the bounds.
    rates = [recent_rates.get(problem.problem_id, low) for problem in problems]
    easy = sum(rate > high for rate in rates)
    hard = sum(rate < low for rate in rates)
    chosen = [problem for problem, rate in zip(problems, rates, strict=True) if low <= rate <= high]
    if not chosen and not schedule_of(settings).may_skip:
        raise HaloforgeError(
            f"raft cycle {cycle}: the curriculum leaves no problem to sample ({easy} skipped as "
            f"too easy, {hard} as too hard); add --with-changes and other problems, "
            "wider raft.curriculum_bounds, or a lower raft.curriculum_rest (the number of cycles "
            "for which a problem is skipped)"
        )
    return CyclePlan(chosen, measured, len(problems) - measured, easy, hard)


class History(NamedTuple):
    """The pass rates of an earlier run, for the problems that this run shares with it."""

    rates: list[PassRate]
    """The pass rates, renumbered so that the earlier run's last cycle is 0."""
    changed: int
    """The number of problems that are left out because they have changed."""
    unknown: int
    """The number of problems that are left out because they are not in this run."""
    digest: str
    """The digest of the file that the pass rates were read from."""


def read_history(source: str, problems: Sequence[Problem], run: Path | None = None) -> History:
    """Reads an earlier run's pass rates from `source`, which is a file or that run's folder.

    Raises InputError, naming the file, line and field, if a row is invalid. Also raises InputError
    if the file belongs to the current run, whose folder is `run`.
    """
    path = local_path(source)
    path = path / PASS_RATES if path.is_dir() else path
    if run and path.resolve() == (run / PASS_RATES).resolve():
        raise InputError(
            f"raft.history={source}: must name an earlier run, not this one; remove the setting, "
            "because a resumed run reads its own pass rates automatically"
        )
    last_cycle = max(rate.cycle for rate in _read(path))
    digests = {problem.problem_id: prompts_digest([problem]) for problem in problems}
    rates: list[PassRate] = []
    changed = set()
    unknown = set()
    for rate in _read(path):
        if rate.problem_id not in digests:
            unknown.add(rate.problem_id)
        elif digests[rate.problem_id] != rate.problem_digest:
            changed.add(rate.problem_id)
        else:
            rates.append(replace(rate, cycle=rate.cycle - last_cycle))
    with path.open("rb") as file:
        digest = hashlib.file_digest(file, "sha256").hexdigest()[:16]
    return History(rates, len(changed), len(unknown), digest)


def latest_rates(run: Path, before: int) -> dict[str, PassRate]:
    """Returns the latest pass rate of each problem, by problem_id. Only cycles earlier than
    `before` count, so that a resumed cycle gets the same plan."""
    latest: dict[str, PassRate] = {}
    for rate in recorded_rates(run):
        known = latest.get(rate.problem_id)
        is_latest = known is None or rate.cycle >= known.cycle
        if is_latest and rate.cycle < before:
            latest[rate.problem_id] = rate
    return latest


def record_rates(
    run: Path,
    cycle: int,
    problems: Sequence[Problem],
    judged: Iterable[int],
    solved: Iterable[int],
    policy: str,
    is_new: bool = False,
) -> list[PassRate]:
    """Writes a cycle's pass rates to the run's file, and returns them.

    Existing rows of the same cycle are replaced. If `is_new` is true, the file has no such rows, so
    the new rows are simply appended. `judged` and `solved` hold a count of samples for each of
    `problems`. A problem without judged samples gets no row.
    """
    rates = [
        PassRate(
            problem_id=problem.problem_id,
            problem_digest=prompts_digest([problem]),
            cycle=cycle,
            samples=int(num_judged),
            solved=int(num_solved),
            policy=policy,
        )
        for problem, num_judged, num_solved in zip(problems, judged, solved, strict=True)
        if num_judged
    ]
    path = run / PASS_RATES
    run.mkdir(parents=True, exist_ok=True)
    lines = b"".join(f"{json.dumps(asdict(r), ensure_ascii=False)}\n".encode() for r in rates)
    if is_new:
        # If the process is killed in the middle of a line, `repair_rates` drops that line.
        with path.open("ab") as appended:
            appended.write(lines)
            appended.flush()
            os.fsync(appended.fileno())
    else:
        # Copy the file without this cycle's old rows. The file can be large, so those rows are
        # found by searching for `mark` instead of by parsing. It cannot occur inside a JSON string,
        # where quotes are escaped.
        mark = f'"cycle": {cycle},'.encode()
        with replacing(path) as file:
            if path.is_file():
                with path.open("rb") as earlier:
                    file.writelines(line.rstrip() + b"\n" for line in earlier if mark not in line)
            file.write(lines)
    upload_if_remote(path)
    return rates


class LatestRates:
    """Keeps each problem's latest pass rate in memory, so that the file is read only once."""

    def __init__(self) -> None:
        self._cycle = 0
        self._rates: dict[str, PassRate] = {}
        self.has_added = False
        """Whether this process has recorded a cycle. If so, the file of pass rates holds no later
        cycle, and new rows can be appended."""

    def before(self, run: Path, cycle: int) -> Mapping[str, PassRate]:
        """Returns each problem's latest pass rate from the cycles before `cycle`."""
        if cycle != self._cycle:
            self._rates = latest_rates(run, cycle)
            self._cycle = cycle
        return self._rates

    def add(self, cycle: int, rates: Iterable[PassRate]) -> None:
        """Updates the cache with the pass rates that were recorded for `cycle`."""
        self.has_added = True
        if cycle == self._cycle:
            self._rates.update((rate.problem_id, rate) for rate in rates)
            self._cycle += 1


def record_history(run: Path, history: History) -> None:
    """Copies an earlier run's pass rates to the run's file."""
    this_run = (rate for rate in recorded_rates(run) if rate.cycle > 0)
    write_jsonl(run / PASS_RATES, map(asdict, chain(this_run, history.rates)))
    upload_if_remote(run / PASS_RATES)


def repair_rates(run: Path) -> int:
    """Drops corrupt lines from the run's file of pass rates, and returns their number.

    A corrupt file is first copied to `pass_rates.jsonl.torn`. Raises InfraError if the file cannot
    be read at all.
    """
    path = run / PASS_RATES
    try:
        lines = [line for line in path.read_bytes().splitlines() if line.strip()]
    except FileNotFoundError:
        return 0
    except OSError as error:
        raise InfraError(f"{path}: cannot be read ({error})") from error
    rates = []
    for line in lines:
        with suppress(ValidationError):
            rates.append(_PASS_RATE.validate_json(line))
    if len(rates) < len(lines):
        upload_if_remote(Path(shutil.copy(path, path.with_name(f"{path.name}.torn"))))
        write_jsonl(path, map(asdict, rates))
        upload_if_remote(path)
    return len(lines) - len(rates)


def recorded_rates(run: Path) -> Iterator[PassRate]:
    """Returns all pass rates in the run's file."""
    path = run / PASS_RATES
    return _read(path) if path.is_file() and path.stat().st_size else iter(())


def _read(path: Path) -> Iterator[PassRate]:
    for number, row in read_jsonl(path):
        try:
            yield _PASS_RATE.validate_python(row)
        except ValidationError as error:
            raise InputError(
                f"{path}, line {number}: {first_fault(error)}; this record of a problem's pass "
                "rate is damaged, so delete the line"
            ) from None
