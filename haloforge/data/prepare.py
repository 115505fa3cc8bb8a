"""`data prepare`: writes a data set as SFT rows or as problems, and holds out a part for testing.

The input is read only once. The first pass writes the converted lines to a compressed scratch file,
and keeps about 40 bytes of digests per row in memory. The digests decide which rows are held out.
The second pass copies each line from the scratch file to its output file.
"""

import hashlib
import json
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.ipc as ipc
from numpy.typing import NDArray

from haloforge.console.progress import Report
from haloforge.data.lines import LINES, Purpose, Writing, line_of, write
from haloforge.data.plan import TEST_FILE, Plan
from haloforge.data.row_streams import gather, map_rows_to_tables
from haloforge.data.sidecar import write_sidecar
from haloforge.errors import InputError
from haloforge.files.jsonl import write_lines
from haloforge.files.streams import ROWS, read_file, row_tables
from haloforge.store.outputs import Outputs
from haloforge.tasks.keys import Digests, Mask, components, first_occurrences, held_out
from haloforge.tasks.problems import starter_problems
from haloforge.tasks.reading_report import ignored_line

# At most this many reasons for leaving rows out are counted separately.
_MAX_REASONS = 50
_EMPTY_FILE = "the file is empty; expected rows, such as one JSON object per line"
_REPEATED_PROMPT = "an earlier row has the same prompt"
PREVIEW_INPUT_ROWS = 1000
"""The number of input rows that a preview converts."""
# These columns of converted rows go to the scratch file. `row` is the output line, and `problem` is
# the line for the test file if that differs.
_SCRATCH_COLUMNS = ("row", "problem")
# These columns stay in memory. `untested` marks a problem without tests. The others are digests, of
# which `name` is that of the problem's id.
_MEMORY_COLUMNS = ("prompt", "group", "name", "language", "untested")


@dataclass(frozen=True)
class Prepared:
    """The result of `data prepare`: the written files and their numbers of rows."""

    purpose: Purpose
    output: Path
    rows: int
    test_output: Path | None
    test_rows: int
    read: int
    """The number of input rows that were read for the training part."""
    left_out: dict[str, int]
    """The number of rows that were left out of the training part, for each reason."""
    untested: int = 0
    """The number of written rows that are problems without tests."""


def prepare(plan: Plan, report: Report, outputs: Outputs | None = None) -> Prepared:
    """Writes `plan.output`, and `test.jsonl` beside it, each with a sidecar. Ray does the work if
    it is running. Pass `outputs` if `plan.outputs()` has already been called.

    If the source has a test split, that split is held out. Otherwise `test_fraction` of the
    problems are held out, chosen at random by `seed`. Rows with the same prompt or group stay
    together. A problem is written only once for each prompt and language. Raises InputError if
    nothing is left to train on.
    """
    with (outputs or plan.outputs()).temporary_paths() as paths:
        # The scratch file is deleted with its folder.
        pool = _Pool(plan, paths[0].with_name(f"{paths[0].name}.scratch"))
        with report.stage("data: reading", plan.source.rows, "rows") as stage:
            pool.columns = gather(_first_pass(pool, stage.advance), _MEMORY_COLUMNS)
        if pool.ignored:
            report.say(ignored_line(plan.source.origin, pool.ignored))
        train_mask, test_mask = _parts(pool)
        if not train_mask.any():
            raise InputError(_no_rows_message(pool))
        with report.stage(
            "data: writing", int(train_mask.sum() + test_mask.sum()), "rows"
        ) as stage:
            return _second_pass(pool, paths, train_mask, test_mask, stage.advance)


@dataclass
class _Pool:
    """What the first pass learns about the rows in the scratch file. The rows of the source's test
    split come last. The counters are keyed by part, which is `train` or `test`."""

    plan: Plan
    scratch: Path
    columns: dict[str, Digests] = field(default_factory=dict)
    """The columns named in _MEMORY_COLUMNS, with one value for each row of the scratch file."""
    read: Counter[str] = field(default_factory=Counter)
    kept: Counter[str] = field(default_factory=Counter)
    """The number of rows that were written to the scratch file."""
    left_out: dict[str, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    digest: Any = field(default_factory=hashlib.sha256)
    """A running hash of the training input, which identifies a source that has no revision."""
    ignored: set[str] = field(default_factory=set)
    """The input columns that were not read."""


def _first_pass(pool: _Pool, advance: Callable[[int], None]) -> Iterator[pa.Table]:
    """Writes the scratch file, and yields the converted rows that it has written as tables."""
    schema = pa.schema([LINES.field(name) for name in _SCRATCH_COLUMNS])
    compressed = ipc.IpcWriteOptions(compression="lz4")
    with (
        pa.OSFile(str(pool.scratch), "wb") as sink,
        ipc.new_stream(sink, schema, options=compressed) as out,
    ):
        for part in ["train"] if pool.plan.keep_all else ["train", "test"]:
            for table in _tables(pool.plan, tests=part == "test"):
                advance(table.num_rows)
                pool.ignored |= _ignored_in(table)
                pool.read[part] += table.num_rows
                if part == "train":
                    # The column `read` holds a digest of each whole input row.
                    pool.digest.update(table["read"].to_numpy().tobytes())
                none_kept = not pool.kept["train"]
                lines = _usable_rows(table, pool.left_out[part], none_kept_before=none_kept)
                pool.kept[part] += lines.num_rows
                out.write_table(lines.select(_SCRATCH_COLUMNS))
                yield lines


def _tables(plan: Plan, tests: bool) -> Iterator[pa.Table]:
    """Yields the converted training rows, or the source's test split if `tests` is set, as tables
    with one converted row for each input row."""
    source = plan.source
    # The test split of a named data set, which has a `label`, is written as problems. A user's test
    # files keep the purpose of the user's other rows, because they may hold answers without tests.
    purpose: Purpose = "problems" if tests and source.label else plan.purpose
    writing = Writing(source, purpose, plan.language, plan.template)
    if source.bundled:
        split = "test" if tests else "train"
        rows = [
            {"place": f"{split}, {problem.problem_id}", "row": problem.model_dump_json()}
            for problem in starter_problems(split)
        ]
        yield write(pa.Table.from_pylist(rows, schema=ROWS), writing)
    elif files := source.test_files if tests else source.files:
        yield from map_rows_to_tables(files, LINES, line_of, writing=writing)


def _ignored_in(table: pa.Table) -> set[str]:
    """Returns the names of the input columns that the conversion of these rows did not read."""
    lists = pc.unique(table["ignored"].drop_null()).to_pylist()
    return {name for each in lists for name in json.loads(each)}


def _usable_rows(table: pa.Table, left_out: Counter[str], none_kept_before: bool) -> pa.Table:
    """Returns the rows of `table` that give an output line, and counts the reasons for the other
    rows in `left_out`.

    An invalid row has a message in `fault`, and is left out unless `stops` is set, as it is for a
    user's files. Raises InputError for such a row, and if the input begins with a table in which
    all rows are invalid.
    """
    faults = table.filter(pc.is_valid(table["fault"]))
    stopping = faults.filter(faults["stops"])
    if stopping.num_rows:
        raise InputError(stopping["fault"][0].as_py())
    all_invalid = faults.num_rows > 0 and faults.num_rows == table.num_rows
    is_start_of_input = none_kept_before and not left_out
    if is_start_of_input and all_invalid:
        raise InputError(faults["fault"][0].as_py())
    for each in pc.value_counts(table["left_out"].combine_chunks().drop_null()).to_pylist():
        # The offending value and the turn's number are cut from the message, so that equal faults
        # are counted together.
        reason = str(each["values"]).partition(", found ")[0].partition(" (in turn ")[0]
        has_own_count = reason in left_out or len(left_out) < _MAX_REASONS
        left_out[reason if has_own_count else "other reasons"] += each["counts"]
    return table.filter(pc.is_valid(table["row"]))


def _parts(pool: _Pool) -> tuple[Mask, Mask]:
    """Returns two masks over the scratch file: the rows for training, and the rows for testing."""
    plan = pool.plan
    left_out = pool.left_out
    prompts = pool.columns["prompt"]
    groups = pool.columns["group"]
    in_test_split = np.arange(len(prompts)) >= pool.kept["train"]
    excluded = in_test_split
    if plan.keep_all:
        test_mask = np.zeros(len(prompts), np.bool_)
    elif in_test_split.any():
        test_mask = in_test_split
        # A row is kept out of training even if it is only indirectly related to a test row, through
        # a chain of shared prompts and groups.
        component = components(prompts, groups)
        excluded = np.isin(component, component[test_mask])
        reason = "its prompt or group is in the data set's own test split"
        left_out["train"][reason] += int((excluded & ~test_mask).sum())
    else:
        test_mask = held_out(prompts, groups, plan.test_fraction, plan.seed)
        left_out["train"][f"held out, for {TEST_FILE}"] += int(test_mask.sum())
    train_mask = ~excluded & ~test_mask
    if plan.purpose == "problems":
        train_mask = _distinct(pool, train_mask, left_out["train"])
    test_mask = _distinct(pool, test_mask, left_out["test"])
    # A Counter's unary `+` drops the reasons whose count is zero.
    pool.left_out = {part: +counts for part, counts in left_out.items()}
    return train_mask, test_mask


def _distinct(pool: _Pool, chosen: Mask, left_out: Counter[str]) -> Mask:
    """Narrows the mask `chosen` to the first row with each prompt and each id, per language. Raises
    InputError if a user's problems have the same id for two prompts."""
    chosen_rows = np.flatnonzero(chosen)
    distinct_prompts = _first_per_language(pool, "prompt", chosen_rows)
    distinct_ids = _first_per_language(pool, "name", distinct_prompts)
    has_repeated_id = len(distinct_ids) < len(distinct_prompts)
    if has_repeated_id and pool.plan.source.strict and pool.plan.purpose == "problems":
        conflicts = np.setdiff1d(distinct_prompts, distinct_ids)
        first_conflict = _mask_of(conflicts[:1], len(chosen))
        row = json.loads(next(_chosen_lines(pool.scratch, "row", first_conflict)))
        raise InputError(
            f"{row['source']}: field 'problem_id': two different prompts have the id "
            f"'{row['problem_id']}'; give each row its own id"
        )
    left_out[_REPEATED_PROMPT] += len(chosen_rows) - len(distinct_prompts)
    left_out["another prompt has the same id"] += len(distinct_prompts) - len(distinct_ids)
    return _mask_of(distinct_ids, len(chosen))


def _first_per_language(pool: _Pool, column: str, rows: NDArray[np.intp]) -> NDArray[np.intp]:
    """Narrows the row numbers `rows` to the first row with each value of `column`, per language."""
    # The XOR of two digests is a key for the pair, such as a prompt with its language.
    keys = pool.columns[column][rows] ^ pool.columns["language"][rows]
    return rows[first_occurrences(keys)]


def _mask_of(rows: NDArray[np.intp], length: int) -> Mask:
    """Returns a mask of this length that is true at the row numbers `rows`."""
    return np.isin(np.arange(length), rows)


def _no_rows_message(pool: _Pool) -> str:
    origin = pool.plan.source.origin
    read = pool.read["train"]
    if not read:
        return f"{origin}: {_EMPTY_FILE}"
    commonest = pool.left_out["train"].most_common(3)
    reasons = "; ".join(f"{count}: {reason}" for reason, count in commonest)
    return f"{origin}: none of {read} rows is left to train on ({reasons})"


def _second_pass(
    pool: _Pool,
    paths: list[Path],
    train_mask: Mask,
    test_mask: Mask,
    advance: Callable[[int], None],
) -> Prepared:
    """Copies the rows in the two masks from the scratch file to the training file and the test
    file, whose `paths` are given in that order."""
    plan = pool.plan
    source = pool.plan.source
    has_test_split = pool.kept["test"] > 0

    def write_part(part: str, path: Path, column: str, mask: Mask) -> int:
        count = write_lines(
            path, _with_progress(_chosen_lines(pool.scratch, column, mask), advance)
        )
        write_sidecar(
            path,
            origin=source.origin,
            revision=source.revision or pool.digest.hexdigest(),
            licence=source.licence,
            filters={"part": part, **plan.choices(has_test_split)},
            seed=plan.seed,
            read=pool.read[part if has_test_split else "train"],
            left_out=dict(sorted(pool.left_out[part].items())),
            rows=count,
            parents=list(source.parents),
        )
        return count

    rows = write_part("train", paths[0], "row", train_mask)
    tests = write_part("test", paths[1], "problem", test_mask) if test_mask.any() else 0
    return Prepared(
        purpose=plan.purpose,
        output=plan.output,
        rows=rows,
        test_output=plan.test_output if tests else None,
        test_rows=tests,
        read=pool.read["train"],
        left_out=dict(pool.left_out["train"].most_common()),
        untested=int(pool.columns["untested"][train_mask | test_mask].sum()),
    )


def _chosen_lines(scratch: Path, column: str, mask: Mask) -> Iterator[str]:
    """Yields the value of `column` for each scratch row in `mask`. If that value is null, the
    column `row` is used instead."""
    start = 0
    with pa.OSFile(str(scratch), "rb") as source, ipc.open_stream(source) as batches:
        for batch in batches:
            part = pa.array(mask[start : start + batch.num_rows])
            start += batch.num_rows
            yield from pc.coalesce(batch[column], batch["row"]).filter(part).to_pylist()


def _with_progress(lines: Iterable[str], advance: Callable[[int], None]) -> Iterator[str]:
    for line in lines:
        yield line
        advance(1)


@dataclass(frozen=True)
class Preview:
    """The result of converting only the first rows of a source."""

    purpose: Purpose
    read: int
    """The number of input rows that were converted."""
    complete: bool
    """Whether the source has no further rows."""
    kept: int
    untested: int
    left_out: dict[str, int]
    """The number of rows that were left out, for each reason."""
    rows: list[dict[str, Any]]
    """The first few rows, as they would be written."""


def preview(plan: Plan, shown: int) -> Preview:
    """Converts the first rows of the plan's source without Ray, and returns a preview that includes
    at most `shown` of them.

    Raises InputError if one of these rows would stop `prepare`, or if none of them is valid.
    """
    if plan.source.bundled:
        [table] = _tables(plan, tests=False)
        complete = True
    else:
        rows = chain.from_iterable(map(read_file, plan.source.files))
        writing = Writing(plan.source, plan.purpose, plan.language, plan.template)
        table = write(next(row_tables(rows, PREVIEW_INPUT_ROWS)), writing)
        complete = next(rows, None) is None
    left_out: Counter[str] = Counter()
    if not table.num_rows:
        raise InputError(f"{plan.source.origin}: {_EMPTY_FILE}")
    lines = _usable_rows(table, left_out, none_kept_before=True)
    if ignored := _ignored_in(table):
        Report().say(ignored_line(plan.source.origin, ignored))
    if plan.purpose == "problems":
        keys = gather([lines], ("prompt", "language"))
        distinct = first_occurrences(keys["prompt"] ^ keys["language"])
        left_out += Counter({_REPEATED_PROMPT: int((~distinct).sum())})
        lines = lines.filter(pa.array(distinct))
    first_rows = [json.loads(line) for line in lines["row"].slice(0, shown).to_pylist()]
    counts = dict(left_out.most_common())
    untested = lines["untested"].to_pylist().count(True)
    return Preview(
        plan.purpose, table.num_rows, complete, lines.num_rows, untested, counts, first_rows
    )
