"""Writes a run's log as JSON Lines, with one file per stage in the run's `logs` folder.

Every module logs through the standard logger named `haloforge`. A line about a sample includes its
`sample_id`, which identifies the sample in the run's Parquet files.
"""

import json
import logging
from collections import deque
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from haloforge.console.logger import LOGGER
from haloforge.console.sanitize import clipped
from haloforge.console.secrets import redacted
from haloforge.errors import ResourceError
from haloforge.store.atomic import replacing
from haloforge.store.layout import LOGS
from haloforge.store.lock import require_run_folder_present

ENDED = "ended_by"
"""The attribute that marks the log record of the error that ended a run. That error is printed
separately."""
_MAX_RECENT = 5
"""The number of recent warnings and errors that are printed again when a run fails."""
_MESSAGE_CHARS = 2000
_TRACE_CHARS = 20_000
_MAX_BUFFERED = 100
"""The maximum number of records that are buffered before the run has a folder. One example is the
record that says where Ray's logs are."""


class RunLog(logging.Handler):
    """A logging handler that writes to `RUN/logs/STAGE.jsonl` between `begin` and `end`.

    Each line has `at` (UTC, ISO 8601), `level`, `stage`, `cycle` (null outside of RAFT) and
    `message`, plus `sample_id` if it is about a sample. Records from before the first `begin` are
    buffered and written first. A write error, such as a full disk, is reported once through `tell`
    and never stops the run.
    """

    def __init__(self, level: int, tell: Callable[[str], None]) -> None:
        super().__init__(level)
        self.path: Path | None = None
        self._stage = ""
        self._cycle = 0
        self._warn = tell
        self._is_writing = False
        self._write_failed = False
        self._buffered: deque[logging.LogRecord] = deque(maxlen=_MAX_BUFFERED)
        self._recent_warnings: deque[str] = deque(maxlen=_MAX_RECENT)

    def begin(self, run: Path, stage: str, cycle: int = 0) -> None:
        """Assigns later records to this run, stage and cycle. Cycle 0 means no cycle."""
        # Hold the handler's lock, so that no other thread logs with a mix of old and new values.
        self.acquire()
        try:
            self._stage = stage
            self._cycle = cycle
            self.path = run / LOGS / f"{stage}.jsonl"
            self._is_writing = not self._write_failed
            buffered = list(self._buffered)
            self._buffered.clear()
        finally:
            self.release()
        for record in buffered:
            self.handle(record)

    def emit(self, record: logging.LogRecord) -> None:
        """Appends the record to the log. The file is reopened each time, because it may be
        moved."""
        if not self._is_writing or self.path is None:
            self._buffered.append(record)
            return
        message, num_cut = clipped(redacted(record.getMessage()), _MESSAGE_CHARS)
        message += f" ... ({num_cut} characters more)" if num_cut else ""
        if record.exc_info and record.exc_info[1] is not None:
            trace = redacted(logging.Formatter().formatException(record.exc_info))
            message += "\n" + trace[-_TRACE_CHARS:]  # The error is at the end of a traceback.
        at = datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")
        line: dict[str, Any] = {
            "at": at.replace("+00:00", "Z"),
            "level": record.levelname.lower(),
            "stage": self._stage,
            "cycle": self._cycle or None,
            "message": message,
        }
        sample_note = ""
        if (sample_id := getattr(record, "sample_id", None)) is not None:
            line["sample_id"] = sample_id
            sample_note = f" (sample {sample_id})"
        if record.levelno >= logging.WARNING and not hasattr(record, ENDED):
            first = message.partition("\n")[0]
            self._recent_warnings.append(f"{line['level']}: {first}{sample_note}")
        try:
            append(self.path, json.dumps(line))
        except OSError as error:
            # Stop writing before reporting the error, because reporting it logs a record too.
            self._is_writing = False
            self._write_failed = True
            self._warn(f"logging has stopped: {self.path}: {error.strerror or error}")

    def end(self, failed: bool = True) -> None:
        """Stops writing to the run's log. If the run `failed`, the log's path and the latest
        warnings are kept, so that they can be shown with the error."""
        self._is_writing = False
        self._write_failed = False
        if not failed:
            self.path = None
            self._recent_warnings.clear()
        self._buffered.clear()

    def last(self) -> list[str]:
        """Returns the run's latest warnings and errors, oldest first. The error that ended the run
        is not included."""
        return list(self._recent_warnings)


def attached() -> RunLog | None:
    """Returns this process's log handler, or None if it has none."""
    return next((each for each in LOGGER.handlers if isinstance(each, RunLog)), None)


def attach(level: int, tell: Callable[[str], None]) -> RunLog:
    """Installs a new log handler in place of any earlier one. `tell` reports its write errors."""
    detach()
    log = RunLog(level, tell)
    LOGGER.addHandler(log)
    LOGGER.setLevel(level)
    return log


def detach() -> None:
    """Removes this process's log handler, if it has one."""
    if (earlier := attached()) is not None:
        LOGGER.removeHandler(earlier)


def write(path: Path, text: str) -> None:
    """Atomically writes a file in a run's `logs` folder, unless the run's folder is gone. It writes
    only to the local disk, and the copy to object storage is made later."""
    if not is_gone(path.parents[1]):
        path.parent.mkdir(exist_ok=True)
        with replacing(path) as file:
            file.write(text.encode())


def append(path: Path, line: str) -> None:
    """Appends a line to a file in a run's `logs` folder, unless the run's folder is gone."""
    if not is_gone(path.parents[1]):
        path.parent.mkdir(exist_ok=True)
        with path.open("a", encoding="utf-8") as file:
            file.write(line + "\n")


def is_gone(run: Path) -> bool:
    """Returns whether the run's folder was moved or its disk was unmounted.

    In that case, callers neither recreate the folder nor report the problem, because the run itself
    fails with that error.
    """
    try:
        require_run_folder_present(run / LOGS)
    except ResourceError:
        return True
    return not run.exists()
