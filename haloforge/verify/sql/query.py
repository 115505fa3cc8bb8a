"""Runs one query read-only in a sandbox. It prints the number of columns, then each row, as JSON.

It is sent as text, so it can import only the standard library.
"""

import json
import sqlite3
import sys

INVALID, BROKEN_DATABASE = 3, 4
"""Exit statuses. A query that fails while it runs has 1."""
_READING = {
    sqlite3.SQLITE_SELECT,
    sqlite3.SQLITE_READ,
    sqlite3.SQLITE_FUNCTION,
    33,  # SQLITE_RECURSIVE
}


def _authorize(action: int, table: str | None, *_: str | None) -> int:
    # The first use of a table-valued function, such as json_each, asks to update the schema.
    for_function = action == sqlite3.SQLITE_UPDATE and table == "sqlite_master"
    return sqlite3.SQLITE_OK if action in _READING or for_function else sqlite3.SQLITE_DENY


def main() -> int:
    request = json.load(sys.stdin)
    try:
        database = sqlite3.connect(request["address"], uri=True, isolation_level=None)
        database.executescript(request["script"])
        database.executescript("PRAGMA temp_store = MEMORY; PRAGMA query_only = ON")
        database.execute("SELECT count(*) FROM sqlite_master")
    except sqlite3.Error as error:
        print(error, file=sys.stderr)
        return BROKEN_DATABASE
    database.text_factory = lambda text: text.decode(errors="surrogateescape")
    database.set_authorizer(_authorize)
    started: list[str] = []
    database.set_trace_callback(started.append)
    try:
        rows = database.execute(request["query"])
        if rows.description is None:
            raise sqlite3.Warning("it is not a query")
        print(len(rows.description))
        for row in rows:
            print(json.dumps(row, default=lambda blob: f"\0{blob.hex()}"))
    except (sqlite3.Error, sqlite3.Warning, ValueError) as error:
        denied = "not authorized" in str(error) or "authorization denied" in str(error)
        print("only a query that reads is allowed" if denied else error, file=sys.stderr)
        return 1 if started and not denied else INVALID
    return 0


if __name__ == "__main__":
    sys.exit(main())
