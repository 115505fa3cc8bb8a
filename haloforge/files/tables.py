"""Reads the rows of CSV, Excel, Parquet and Arrow files. In CSV and Excel files, the first row
names the columns.

Each reader takes an open file, and its `location` for messages. It yields each row's place, such as
"a.csv, line 3", and the row as JSON text. `limits.MAX_ROW` limits the size of a row, so that a
corrupt or highly compressed file cannot exhaust memory.
"""

import csv
import io
import json
import re
import zipfile
import zlib
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Any

import pyarrow as pa
import pyarrow.ipc as ipc
import pyarrow.parquet as pq

from haloforge.errors import InputError
from haloforge.files import limits
from haloforge.files.encodings import text_lines

Rows = Iterator[tuple[str, str]]
"""An iterator over the place and the JSON text of each row."""
_SEPARATORS = ",;\t"
_SEPARATOR_LINE = re.compile(r"sep=(.)\s*", re.IGNORECASE)
"""Matches a first line such as `sep=;`, which tells Excel the separator of the columns."""
_PANDAS_INDEX = re.compile(r"__index_level_\d+__|unnamed: 0(\.\d+)*", re.IGNORECASE)
"""Matches the names under which pandas saves its row numbers. These columns are not part of the
data."""
_UNNAMED = re.compile(rf"{_PANDAS_INDEX.pattern}|unnamed: \d+")
"""Matches the names that pandas gives to columns without a name."""
_ROWS_PER_SLICE = 50
"""The number of rows that are converted to Python at a time. It is small because one row may hold
megabytes of tests."""


def csv_rows(location: str, handle: io.BufferedReader) -> Rows:
    """Returns the rows of a CSV file. Unless the file declares its separator, the most frequent of
    comma, semicolon and tab in the header is used."""
    csv.field_size_limit(limits.MAX_ROW)
    # newline=None normalizes line ends, because the line ends that Excel writes inside a cell
    # differ from the line ends that the same text has in other formats.
    lines = text_lines(handle, location, newline=None)
    header = ""
    header_line_number = 0
    for line in lines:  # The header is the first line that is not blank.
        header = line
        header_line_number += 1
        if header.strip():
            break
    declared = _SEPARATOR_LINE.fullmatch(header)
    if declared:
        header = next(lines, "")
        header_line_number += 1
    unquoted = re.sub('"[^"]*"', "", header)
    separator = declared[1] if declared else max(_SEPARATORS, key=unquoted.count)
    # If a space follows every separator in the header, as in `a, b`, it is not part of the cells.
    has_spaces = (
        separator in unquoted and re.search(f"{re.escape(separator)}(?! )", unquoted) is None
    )
    reader = csv.reader(
        chain([header], lines), delimiter=separator, skipinitialspace=has_spaces, strict=True
    )

    def numbered() -> Iterator[tuple[int, list[str]]]:
        """Yields each record with the number of its first line. A record may span several lines."""
        first_line = header_line_number
        for cells in reader:
            yield first_line, cells
            first_line = header_line_number + reader.line_num

    return _named_rows(location, "line", numbered())


def sheet_rows(location: str, handle: Any) -> Rows:
    """Yields the rows of a workbook's only non-empty sheet, with the values that a CSV export would
    have. Raises InputError if several sheets have rows."""
    from python_calamine import CalamineError, load_workbook

    try:
        book = load_workbook(_checked_workbook(location, handle))
        sheets = [book.get_sheet_by_name(name) for name in book.sheet_names]
    except (CalamineError, zipfile.BadZipFile, zlib.error, NotImplementedError) as error:
        raise InputError(
            f"{location}: cannot be read as an Excel workbook ({error}); save it again as an "
            "unencrypted .xlsx file, or as CSV"
        ) from None
    sheets = [sheet for sheet in sheets if sheet.height]
    if len(sheets) > 1:
        names = ", ".join(repr(sheet.name) for sheet in sheets)
        raise InputError(
            f"{location}: several sheets have rows ({names}); save the sheet that you want as a "
            "separate file"
        )
    for sheet in sheets:
        cells = ([_cell_text(cell) for cell in row] for row in sheet.iter_rows())
        yield from _named_rows(location, "row", enumerate(cells, 1))


def _checked_workbook(location: str, handle: Any) -> io.BytesIO:
    """Returns the bytes of a workbook. Raises InputError if it is corrupt or too large, because a
    workbook is unpacked into memory as a whole."""
    data = io.BytesIO(handle.read(limits.MAX_ROW + 1))
    size = data.getbuffer().nbytes
    if size <= limits.MAX_ROW and zipfile.is_zipfile(data):
        with zipfile.ZipFile(data) as archive:
            size = sum(part.file_size for part in archive.infolist())
            # A member of the ZIP archive that is larger than its declared size fails its checksum.
            if size <= limits.MAX_ROW and (broken := archive.testzip()):
                raise InputError(
                    f"{location}: cannot be read, because {broken} inside the workbook is corrupt; "
                    "save the workbook again"
                )
    if size > limits.MAX_ROW:
        raise InputError(
            f"{location}: the workbook is too large; the limit is {limits.MAX_ROW:,} bytes when it "
            "is unpacked; save it as CSV"
        )
    data.seek(0)
    return data


def _cell_text(cell: Any) -> str:
    if isinstance(cell, float):
        # Excel stores all numbers as floats, and keeps 15 significant digits.
        return f"{cell:.15g}"
    return str(cell).replace("\r\n", "\n")


def _named_rows(location: str, unit: str, records: Iterable[tuple[int, list[str]]]) -> Rows:
    """Yields the rows of a table whose header is the first record that is not blank.

    Each record has a number and its cells. `unit` says what that number counts: "line" or "row".
    Empty cells become null. Columns without a name, such as pandas' row numbers, are dropped.
    Raises InputError if a row has too few cells, or if dropping cells would lose data.
    """
    names: list[str] = []
    for number, cells in records:
        if not any(map(str.strip, cells)):
            # Spreadsheets keep the rows whose cells were cleared, so blank rows are skipped.
            continue
        place = f"{location}, {unit} {number}"
        if not names:
            names = _column_names(cells, place)
            header_place = f"{unit} {number}"
            must_be_empty = _unnamed_data_columns(names, cells)
            continue
        if len(cells) != len(names) or must_be_empty:
            unnamed_cells = [cells[column] for column in must_be_empty if column < len(cells)]
            surplus_cells = cells[len(names) :]
            loses_data = any(map(str.strip, unnamed_cells + surplus_cells))
            if len(cells) < len(names) or loses_data:
                num_expected = len(names) - len(must_be_empty)
                listed = ", ".join(filter(None, names))
                raise InputError(
                    f"expected {num_expected} columns, found {len(cells)}; the header in "
                    f"{header_place} names the columns ({listed}). If that is not the real header, "
                    "remove the lines above the real one. Otherwise, put quotes around text that "
                    "contains the separator, or use the .xlsx file if the table comes from Excel",
                    place=place,
                )
        row = {name: cell or None for name, cell in zip(names, cells, strict=False) if name}
        yield place, json.dumps(row, ensure_ascii=False)


def _unnamed_data_columns(names: list[str], header_cells: list[str]) -> list[int]:
    """Returns the indices of the columns without a name. The first column and pandas' index columns
    are left out, because they hold row numbers."""
    return [
        column
        for column, name in enumerate(names)
        if column > 0 and not name and not _PANDAS_INDEX.fullmatch(header_cells[column].strip())
    ]


def _column_names(cells: list[str], place: str) -> list[str]:
    """Returns the column names in lower case, because people capitalize them in any way."""
    names = [cell.strip().lower() for cell in cells]
    names = ["" if _UNNAMED.fullmatch(name) else name for name in names]
    duplicate = next((name for name in names if name and names.count(name) > 1), None)
    if duplicate:
        raise InputError(f"two columns are called '{duplicate}'; rename one", place=place)
    return names


def parquet_rows(location: str, handle: Any) -> Rows:
    """Yields the rows of a Parquet file. A row group whose average row is too large is rejected
    from its metadata, before it is decompressed."""
    with pq.ParquetFile(handle) as file:
        groups = map(file.metadata.row_group, range(file.num_row_groups))
        for number, group in enumerate(groups, 1):
            if group.total_byte_size > limits.MAX_ROW * max(1, group.num_rows):
                raise limits.too_long(f"{location}, row group {number}")
        yield from _table_rows(location, file.iter_batches(_ROWS_PER_SLICE))


def arrow_rows(location: str, handle: Any) -> Rows:
    """Yields the rows of an Arrow file, or of the Arrow stream that `datasets` writes."""
    is_file = handle.read(6) == b"ARROW1"
    handle.seek(0)
    reader = ipc.open_file(handle) if is_file else ipc.open_stream(handle)
    with reader:
        batches = (
            (reader.get_batch(index) for index in range(reader.num_record_batches))
            if is_file
            else reader
        )
        yield from _table_rows(location, batches)


def _table_rows(location: str, batches: Iterable[pa.RecordBatch]) -> Rows:
    number = 0
    for batch in batches:
        if index_columns := [*filter(_PANDAS_INDEX.fullmatch, batch.schema.names)]:
            batch = batch.drop_columns(index_columns)
        for start in range(0, batch.num_rows, _ROWS_PER_SLICE):
            for row in batch.slice(start, _ROWS_PER_SLICE).to_pylist():
                number += 1
                text = json.dumps(row, ensure_ascii=False, default=_json_fallback)
                if len(text) > limits.MAX_ROW:
                    raise limits.too_long(f"{location}, row {number}")
                yield f"{location}, row {number}", text


def _json_fallback(value: Any) -> str | None:
    """Converts a value that JSON cannot represent to text. Bytes are decoded as UTF-8, because some
    writers (Impala, Hive) do not mark text as text. Bytes that cannot be decoded become null."""
    if not isinstance(value, bytes):
        return str(value)
    try:
        return value.decode()
    except UnicodeDecodeError:
        return None
