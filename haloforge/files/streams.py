"""Streams the rows of files in any format and storage, in this process or through Ray Data.

Each row is passed on as JSON text, which fits the columns of every data set. It comes with its
place (file and line), so that errors can name it. Rows keep the order that they have in their
files, and memory use does not grow with their number.
"""

import io
import math
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from lzma import LZMAError
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.fs as pafs

from haloforge.console.progress import Report
from haloforge.errors import InputError
from haloforge.files.formats import ENDINGS, JSON_LINES, Format, format_of, is_trajectory_file
from haloforge.files.jsonl import json_object
from haloforge.files.limits import Decompressed
from haloforge.files.rows import given_fields
from haloforge.files.tables import Rows
from haloforge.store.storage import filesystem, pin_location, translate_storage_errors, within
from haloforge.system.ray_internals import blocks_of

if TYPE_CHECKING:
    from ray.data import Dataset

ROWS = pa.schema([("place", pa.string()), ("row", pa.string())])
"""The schema of the tables that `read_rows` streams. `row` is a JSON object, and `place` names its
file and its line or row number."""

BLOCK_BYTES = 16 * 2**20
READ_CPUS = 0.1
"""The number of CPUs that a reading task reserves. It is small because a reader mostly waits for
the later stages. Ray Data fuses stages that reserve the same number of CPUs. A stage that reserves
another number gets separate tasks, even for a single file."""
CPUS_PER_READER = 8
"""The number of CPUs for which one reader is started. Reading rows is much faster than processing
them, so one reader keeps these CPUs busy."""
_REMOTE_READERS = 4
"""The minimum number of readers for files in object storage or on a hub, because those readers wait
for the network."""
_BLOCKED_READER_RELEASE_S = 60.0
"""The number of seconds after which Ray Data lets a blocked reader emit another block."""
_ROWS_PER_TABLE = 1000
_MAX_LISTED_FILES = 3
"""The maximum number of unread files that a message lists by name."""
SMALL_BYTES = 32 * 10**6
"""One process converts files of this size in less time than Ray takes to start."""
_ASSUMED_COMPRESSION_RATIO = 5
"""The compression ratio that is assumed when the size of a compressed file's rows is estimated."""
_NOT_ROWS = re.compile(
    r"(^|/)("
    r"[.~]"  # Hidden files, such as outputs that are still being written, and Excel's lock files.
    r"|__MACOSX/"
    r"|(dataset_infos?|dataset_dict|state)\.json$|cache-[^/]*\.arrow$"  # Side files of `datasets`.
    r"|README\.md$"
    r")"
    r"|\.meta\.json$|\.answers/|\.rejected\.jsonl$"  # Side files of haloforge.
)
"""Matches the paths of files that hold no rows."""


def list_files(location: str) -> list[str]:
    """Returns the sorted data files at `location`, which is a file or a folder.

    In a folder, these are all files that have a known ending and are not hidden. Files with other
    endings are reported as not read. A Hub address is pinned to a commit, so that a name always
    means the same file. Raises InputError if there is no such file, and InfraError if the storage
    does not respond.
    """
    location = pin_location(location)
    system, path = filesystem(location)
    with translate_storage_errors(location):
        info = system.get_file_info(path)
        if info.is_file:
            return [location]
        if info.type == pafs.FileType.NotFound:
            raise InputError(f"{location}: no such file")
        infos = system.get_file_info(pafs.FileSelector(path, recursive=True))
    files = (info.path.removeprefix(path).lstrip("/") for info in infos if info.is_file)
    found = sorted(name for name in files if not _NOT_ROWS.search(name))
    names = [name for name in found if format_of(name)]
    # mini-swe-agent writes preds.json beside its trajectories. It holds only patches, and no rows.
    if any(map(is_trajectory_file, names)):
        names = [name for name in names if Path(name).name != "preds.json"]
    if not names:
        raise InputError(
            f"{location}: the folder has no data file; expected names that end in {ENDINGS}"
        )
    if unread := sorted({*found} - {*names}):
        num_unlisted = len(unread) - _MAX_LISTED_FILES
        more = f" and {num_unlisted} more" if num_unlisted > 0 else ""
        listed = ", ".join(unread[:_MAX_LISTED_FILES])
        Report().say(
            f"{location}: these files are not in a known format of rows, so they are not read: "
            f"{listed}{more}"
        )
    return within(location, names)


def read_rows(files: Sequence[str]) -> "Dataset":
    """Returns a Ray data set of the rows of `files`, in order and with the schema ROWS. Ray must be
    running.

    If a file cannot be read, the error is raised later, when `drain` consumes the data set.
    """
    # Importing Ray takes seconds, so callers that read in this process should not pay for it.
    import ray
    from ray.data import TaskPoolStrategy

    names = ray.data.from_items([{"file": file} for file in files], override_num_blocks=len(files))
    # The options are set for this data set only, because other data sets in this process need not
    # keep their order.
    names.context.execution_options.preserve_order = True
    names.context.target_max_block_size = BLOCK_BYTES
    # By default, Ray Data lets a blocked reader emit a block every ten seconds, even if there is no
    # memory for it. A slow stage consumes blocks more slowly than that, so they would pile up until
    # the stage has memory for only one task at a time.
    names.context.output_backpressure_guard_release_interval_s = _BLOCKED_READER_RELEASE_S
    # Without a limit, Ray Data reserves as many CPUs for reading as for the next stage.
    max_readers = max(1, int(ray.cluster_resources().get("CPU", 0) / CPUS_PER_READER))
    if any("://" in file for file in files):
        max_readers = max(max_readers, _REMOTE_READERS)
    readers = TaskPoolStrategy(size=min(len(files), max_readers))
    return names.map_batches(_read_files, batch_size=1, num_cpus=READ_CPUS, compute=readers)


def is_small(files: Sequence[str]) -> bool:
    """Returns whether `files` are all local, and so small that Ray would only slow their conversion
    down."""
    if any("://" in file for file in files):
        return False
    size = 0
    for file in files:
        form = format_of(file) or JSON_LINES
        is_packed = form.seeking or form.decompress is not None
        size += Path(file).stat().st_size * (_ASSUMED_COMPRESSION_RATIO if is_packed else 1)
    return size <= SMALL_BYTES


def has_ray() -> bool:
    """Returns whether this process is connected to Ray."""
    return "ray" in sys.modules and bool(sys.modules["ray"].is_initialized())


def tables_of(
    files: Sequence[str], convert: Callable[[pa.Table], pa.Table] | None = None, **options: Any
) -> Iterator[pa.Table]:
    """Yields the rows of `files` in order, as tables with the schema ROWS. If `convert` is given,
    it is applied to each table.

    If Ray is running, Ray Data does the work, and `options` are passed to its `map_batches`.
    Otherwise this process does the work.
    """
    if has_ray():
        rows = read_rows(files)
        arguments = {"batch_size": None, "batch_format": "pyarrow", **options}
        yield from drain(rows.map_batches(convert, **arguments) if convert else rows)
        return
    for table in _read_files({"file": files}):
        if not table.num_rows:
            continue
        converted = convert(table) if convert else table
        if converted.num_rows:
            yield converted


def drain(rows: "Dataset") -> Iterator[pa.Table]:
    """Yields the blocks of a Ray data set as they arrive. If a stage raised a HaloforgeError, that
    error is raised again here."""
    import ray

    from haloforge.system.ray_errors import cause_of

    try:
        yield from blocks_of(rows)
    except ray.exceptions.RayTaskError as error:
        raise cause_of(error, "reading") from error


def with_progress(
    blocks: Iterable[pa.Table], files: Sequence[str], name: str, report: Report
) -> Iterator[pa.Table]:
    """Yields `blocks` unchanged, and shows a progress bar for them.

    The bar's total is the size of `files` in MB, although they may be compressed. A block advances
    it by the sum of its column `bytes`, or else by the size of its rows' text.
    """
    sizes = [system.get_file_info(path).size or 0 for system, path in map(filesystem, files)]
    total = max(1, math.ceil(sum(sizes) / 10**6))
    bytes_read = 0
    shown = 0
    with report.stage(name, total, "MB") as stage:
        for block in blocks:
            yield block
            if "bytes" in block.column_names:
                bytes_read += pc.sum(block["bytes"]).as_py() or 0
            else:
                bytes_read += block["row"].nbytes
            done = min(bytes_read // 10**6, total)
            stage.advance(done - shown)
            shown = done
        stage.advance(total - shown)


def _read_files(batch: dict[str, Any]) -> Iterator[pa.Table]:
    for file in batch["file"]:
        yield from row_tables(read_file(str(file)))


def row_tables(rows: Rows, most: int = _ROWS_PER_TABLE) -> Iterator[pa.Table]:
    """Groups rows into tables with the schema ROWS. A table ends after `most` rows, or once it
    holds about BLOCK_BYTES. The last table may be empty."""
    places = []
    texts = []
    size = 0
    for place, text in rows:
        places.append(place)
        texts.append(text)
        size += len(text)
        if len(texts) == most or size >= BLOCK_BYTES:
            yield pa.table({"place": places, "row": texts}, schema=ROWS)
            places = []
            texts = []
            size = 0
    yield pa.table({"place": places, "row": texts}, schema=ROWS)


def read_file(location: str) -> Rows:
    """Yields the place and the JSON text of each row in one file. The lines of a JSON Lines file
    are not parsed.

    Raises InputError if the file cannot be read, and InfraError if its storage does not respond.
    """
    if (form := format_of(filesystem(location)[1])) is None:
        raise InputError(f"{location}: expected a name that ends in {ENDINGS}")
    yield from _rows(location, form)


def read_objects(path: Path) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yields the place and the parsed object of each row in a local file, without null fields. A
    file with an unknown ending is read as JSON Lines.

    Raises InputError if the file is empty or cannot be read, or if a row is not an object.
    """
    for place, text in local_rows(path):
        yield place, given_fields(json_object(text, place))


def local_rows(path: Path) -> Rows:
    """Yields the place and the JSON text of each row in a local file. A file with an unknown ending
    is read as JSON Lines. Raises InputError if the file is empty or cannot be read."""
    if path.is_dir():
        raise InputError(
            f"{path}: expected a file, found a folder; to combine its files into one, run "
            f"`halo-forge data prepare --dataset {quote(str(path))} --output data/rows.jsonl`"
        )
    empty = True
    for row in _rows(str(path), format_of(path.name) or JSON_LINES):
        empty = False
        yield row
    if empty:
        raise InputError(
            f"{path}: the file is empty; expected rows, such as one JSON object per line"
        )


def _rows(location: str, form: Format) -> Rows:
    """Opens the file at `location`, decompresses it if needed, and yields its rows."""
    system, path = filesystem(location)
    with translate_storage_errors(location), ExitStack() as stack:
        if form.seeking:
            handle = stack.enter_context(system.open_input_file(path))
        elif isinstance(system, pafs.LocalFileSystem):
            # Python opens local files, because Arrow's local file system cannot open pipes.
            handle = stack.enter_context(Path(path).open("rb", buffering=0))
        else:
            handle = stack.enter_context(system.open_input_stream(path, compression=None))
        if form.decompress is not None:
            handle = Decompressed(handle, form.decompress, location)
        try:
            yield from form.rows(location, handle if form.seeking else io.BufferedReader(handle))
        except LZMAError as error:
            raise InputError(
                f"{location}: cannot be read, because it is damaged or is not an xz file "
                f"({error}); download or compress it again"
            ) from None
