"""Caches judgements by content, so that a program is not run twice with the same tests and limits.

Caching pays because models repeat themselves: in RAFT, a third of the correct
completions contain a program that was seen before.

A program may pass or fail by chance, and one such run must not decide every later benchmark. So the
judgement of a run serves only the verifier that made it, until a second verifier has run the
program too and agrees. A program that asks for random numbers or the time is never cached.
"""

import functools
import hashlib
import json
import platform
import re
import secrets
import sqlite3
import warnings
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any

from haloforge.schema import Outcome
from haloforge.system.digests import source_digest
from haloforge.verify.judges import Judgement

# The cache keeps this many judgements, which take at most 1 GB, even with the longest diagnostics.
MAX_ROWS = 200_000
WAIT_S = 30.0  # Seconds to wait while another actor on this machine writes to the cache.
TABLE = "CREATE TABLE IF NOT EXISTS judgements (key TEXT PRIMARY KEY, judgement TEXT NOT NULL)"
# This statement deletes all but the newest judgements. Its parameter is the number to keep.
DELETE_OLDEST = "DELETE FROM judgements WHERE rowid <= (SELECT max(rowid) FROM judgements) - ?"
_REPEATABLE_KEY = "lasting"  # The key under which `Judgement.is_repeatable` is stored.
# Under this key, a judgement that no second run has confirmed has the id of its cache object.
_ONLY_FOR_KEY = "only_for"
_NOBODY = "nobody"  # A judgement that a second run has contradicted is only for this id.
_CHANCE = re.compile(
    r"(?i)random|\bs?rand(?:\b|_)|mt19937|shuffle|\bsecrets\b|uuid"  # Random numbers
    r"|\b(?:time|clock|perf_counter|monotonic)(?:_ns)?\s*\(|\bnow\s*\(|nanoTime|TimeMillis"  # Time
    r"|\bnew Date\s*\(\s*\)|\bDateTime\.(?:Utc)?Now\b"
)


def uses_chance(code: str) -> bool:
    """Returns whether a program seems to use random numbers or the time. Two runs of such a program
    could agree by luck."""
    return _CHANCE.search(code) is not None


def content_key(*parts: Any) -> str:
    """Returns the SHA-256 of `parts` and of the judges' source code. The digest is not shortened,
    because a completion could try to collide with the key of another program."""
    return hashlib.sha256(json.dumps([_judge_digest(), *parts]).encode()).hexdigest()


@functools.cache
def _judge_digest() -> str:
    """Returns a digest of the source code that judging depends on. Changing that code thus
    invalidates the cache."""
    return source_digest("languages", "sandbox", "verify")


class JudgementCache:
    """A cache of judgements on this machine's disk, shared by all actors and runs.

    Opening the cache deletes all but the newest `rows` entries. A damaged file is replaced by an
    empty one. After another disk error, the cache warns and disables itself.
    """

    def __init__(self, folder: Path, rows: int = MAX_ROWS) -> None:
        self._database: sqlite3.Connection | None = None
        self.hits = 0
        self._id = secrets.token_hex(8)
        # Each machine gets a separate file, because SQLite's write-ahead log works on only one
        # machine, and machines may share a home directory.
        self.path = folder / f"judgements-{platform.node()}.sqlite"
        self._rows = rows
        self._open()

    def _open(self) -> None:
        try:
            self.path.parent.mkdir(parents=True, exist_ok=True)
            try:
                self._database = _connect(self.path, self._rows)
            except sqlite3.Error as error:
                if not _is_damage(error):
                    raise
                self._delete_files()
                self._database = _connect(self.path, self._rows)
        except (OSError, sqlite3.Error) as error:
            self._disable(error)

    def _delete_files(self) -> None:
        for suffix in ("", "-wal", "-shm"):
            Path(f"{self.path}{suffix}").unlink(missing_ok=True)

    def get(self, key: str) -> Judgement | None:
        """Returns the judgement that is stored under `key`, or None if it has to be made again."""
        fields = self._fields(key)
        if fields is None or fields.pop(_ONLY_FOR_KEY) not in (None, self._id):
            return None
        self.hits += 1
        fields["is_repeatable"] = fields.pop(_REPEATABLE_KEY)
        return Judgement(**{**fields, "outcome": Outcome(fields["outcome"])})

    def put(self, key: str, judgement: Judgement, needs_second_run: bool = False) -> None:
        """Stores `judgement`, unless judging the same program again might give another result. With
        `needs_second_run`, other verifiers get it only if it agrees with an earlier judgement."""
        if not judgement.is_repeatable or judgement.outcome is Outcome.INFRA_ERROR:
            return
        fields = asdict(judgement)
        fields[_REPEATABLE_KEY] = fields.pop("is_repeatable")
        fields[_ONLY_FOR_KEY] = self._only_for(key, fields) if needs_second_run else None
        text = json.dumps(fields, ensure_ascii=False)
        self._execute("INSERT OR REPLACE INTO judgements VALUES (?, ?)", key, text)

    def _only_for(self, key: str, fields: dict[str, Any]) -> str | None:
        """Returns who may reuse a new judgement, given the one that is stored. None is everyone."""
        earlier = self._fields(key)
        if earlier is None:
            return self._id
        results = ("outcome", "tests_passed", "reward", "result_hash")
        agrees = all(earlier[name] == fields[name] for name in results)
        return None if agrees and earlier[_ONLY_FOR_KEY] != _NOBODY else _NOBODY

    def _fields(self, key: str) -> dict[str, Any] | None:
        rows = self._execute("SELECT judgement FROM judgements WHERE key = ?", key)
        with suppress(ValueError, TypeError):  # A damaged entry counts as missing.
            return dict(json.loads(rows[0][0])) if rows else None
        return None

    def _execute(self, statement: str, *values: Any) -> list[Any]:
        """Runs an SQL statement and returns its rows. A disabled cache returns no rows."""
        if self._database:
            try:
                return self._database.execute(statement, values).fetchall()
            except sqlite3.Error as error:
                if _is_damage(error):
                    self._delete_files()
                    self._open()
                else:
                    self._disable(error)
        return []

    def _disable(self, error: Exception) -> None:
        self._database = None
        warnings.warn(
            f"the cache of verdicts at {self.path} cannot be used ({error}); judging without a "
            "cache is slower, but gives the same verdicts",
            stacklevel=3,
        )


def _connect(path: Path, rows: int) -> sqlite3.Connection:
    """Opens or creates the cache's file, and deletes all but its newest `rows` entries."""
    database = sqlite3.connect(path, WAIT_S, isolation_level=None, check_same_thread=False)
    for statement in ("PRAGMA journal_mode=WAL", "PRAGMA synchronous=NORMAL", TABLE):
        database.execute(statement)
    database.execute(DELETE_OLDEST, (rows,))
    return database


def _is_damage(error: sqlite3.Error) -> bool:
    return getattr(error, "sqlite_errorname", "").startswith(("SQLITE_CORRUPT", "SQLITE_NOTADB"))
