"""Opens and snapshots a problem's `database`, which is the path of a SQLite file, the path of a SQL
script, or the text of a script.

A run judges with snapshots, so later edits to the original files do not affect it.
"""

import functools
import re
import shutil
import sqlite3
from collections import deque
from contextlib import closing
from pathlib import Path

from haloforge.errors import InputError
from haloforge.files.specs import read_text
from haloforge.files.versions import FileVersion
from haloforge.languages.sql_clauses import WORDS, words
from haloforge.schema import digest
from haloforge.verify.storage.snapshots import (
    DATABASES,
    is_snapshot,
    local_snapshot,
    remembered_digest,
    snapshot,
)

FILE = "database.sqlite"
"""The name of the database file in a snapshot's folder."""
_SQLITE_HEADER = b"SQLite format 3\0"
# Matches the start of a statement such as CREATE TABLE or CREATE TEMP VIEW.
_CREATE_STATEMENT = re.compile(r"\bcreate\s+(?:\w+\s+)?(?:table|view)\b", re.I)
_SCHEMA_QUERY = """SELECT sql FROM sqlite_master
WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY rowid"""
_MAX_STEPS = 10**9
"""The limit on SQLite's virtual machine steps for each statement of a script (about 10 seconds)."""


class _WatchedFiles:
    """The database files that this process has read. Prompts show their schemas and values, so a
    cached prompt is valid only until one of them changes."""

    def __init__(self) -> None:
        self._versions: dict[Path, list[FileVersion]] = {}
        self._revision = 0

    def watch(self, path: Path) -> None:
        if (path := path.absolute()) not in self._versions:
            self._versions[path] = self._version(path)

    def revision(self) -> int:
        """Returns a number for use in cache keys, which increases whenever a watched file has
        changed."""
        if any(self._version(path) != known for path, known in list(self._versions.items())):
            self._versions.clear()
            self._revision += 1
        return self._revision

    @staticmethod
    def _version(path: Path) -> list[FileVersion]:
        try:
            return [FileVersion.of(part) for part in _database_files(path)]
        except OSError:
            return []


DATABASE_FILES = _WatchedFiles()


def is_script(database: str) -> bool:
    """Returns whether a problem's `database` is the text of a SQL script, as opposed to a path."""
    return _CREATE_STATEMENT.search(database) is not None


def address_of(path: Path) -> str:
    """Returns the URI with which SQLite opens a file as immutable, without locks or journals."""
    return f"{path.absolute().as_uri()}?mode=ro&immutable=1"


def opened(address: str, script: str = "") -> sqlite3.Connection:
    """Opens the database at `address`, runs `script` on it, and returns the connection. The
    connection cannot attach other files. Raises sqlite3.Error."""
    database = sqlite3.connect(address, uri=True, isolation_level=None)
    _run_script(database, script)
    return database


def database_snapshot(location: str) -> Path:
    """Returns the snapshot folder for the SQLite file or SQL script at `location`. A script is run
    to create the database. Raises InputError if the file is missing or invalid."""
    if is_snapshot(location):
        return Path(location)
    path = Path(location)
    if not path.is_file():
        raise InputError(
            f"field 'database': expected a SQLite file or a script, but {location} is not a file"
        )
    with path.open("rb") as file:
        is_sqlite = file.read(len(_SQLITE_HEADER)) == _SQLITE_HEADER
    parts = _database_files(path)
    DATABASE_FILES.watch(path)

    def write(folder: Path) -> None:
        if is_sqlite:
            for part in parts:
                shutil.copyfile(part, folder / part.name.replace(path.name, FILE))
        try:
            with closing(sqlite3.connect(folder / FILE, isolation_level=None)) as database:
                database.execute("PRAGMA journal_mode = OFF")
                database.execute("PRAGMA synchronous = OFF")
                if not is_sqlite:
                    _run_script(database, read_text(path))
        except sqlite3.Error as error:
            raise InputError(f"{path}: expected a SQLite file or a script ({error})") from None

    # `write` is called only if no snapshot has this digest yet. File digests are cached on disk.
    return snapshot(DATABASES, digest(*map(remembered_digest, parts)), write)


def _database_files(path: Path) -> list[Path]:
    # The write-ahead log holds the most recent commits, so it is part of the database.
    journal = path.with_name(f"{path.name}-wal")
    return [path, journal] if journal.is_file() and journal.stat().st_size else [path]


def schema_of(database: str) -> str:
    """Returns the statements that create the tables and views of a problem's `database`. Raises
    InputError if the database is unreadable or has no table."""
    return _cached_schema(database if is_script(database) else str(database_snapshot(database)))


@functools.lru_cache(maxsize=256)
def _cached_schema(database: str) -> str:
    if is_script(database):
        address = ":memory:"
        script = database
    else:
        address = address_of(local_snapshot(database) / FILE)
        script = ""
    try:
        with closing(opened(address, script)) as connection:
            statements = [f"{text.strip()};" for (text,) in connection.execute(_SCHEMA_QUERY)]
    except sqlite3.Error as error:
        raise InputError(f"field 'database': SQLite cannot read it ({error})") from None
    if not statements:
        raise InputError("field 'database': the database has no table; expected at least one")
    return "\n".join(statements).replace("\r\n", "\n")


def _run_script(database: sqlite3.Connection, script: str) -> None:
    """Runs a data set's SQL script. It runs outside the sandbox, so it may not attach other
    files."""
    database.setlimit(sqlite3.SQLITE_LIMIT_ATTACHED, 0)
    # SQLite calls the handler after this many steps, and a result of 1 aborts the statement.
    database.set_progress_handler(lambda: 1, _MAX_STEPS)
    try:
        database.executescript(script)
    except (sqlite3.Error, ValueError) as error:
        # SQLite names no line, so the script is replayed in a temporary database to find it.
        with closing(opened("")) as scratch:
            raise sqlite3.DatabaseError(f"line {_failing_line(scratch, script)}: {error}") from None


def _failing_line(database: sqlite3.Connection, script: str) -> int:
    """Runs a script statement by statement, and returns the line at which the failing one
    begins."""
    start = 0
    # WORDS splits SQL into tokens, so semicolons inside strings and comments are skipped.
    for end in (*(word.end() for word in WORDS.finditer(script) if word[0] == ";"), None):
        statement = script[start:end]
        try:
            # Not every semicolon ends a statement: a trigger's body contains several.
            if end is None or sqlite3.complete_statement(statement):
                # Fetch and discard all rows, because an error may come with any of them.
                deque(database.execute(statement), maxlen=0)
                start = end or 0
        except (sqlite3.Error, ValueError):
            break
    first_word_offset = next((offset for _, offset, _ in words(statement)), 0)
    return script.count("\n", 0, start + first_word_offset) + 1
