"""What a run of RAFT has committed, watched from outside while it goes on."""

import hashlib
import json
import threading
from collections import Counter
from contextlib import suppress

import pyarrow.parquet as pq


class Ledger:
    """Watches the run folder `run` and appends a line to the file `path`, which is elsewhere, for
    each sample at the first sight of its commit: cycle, id, and a digest of the row and its
    verdict. `faults` are what must not be."""

    def __init__(self, run, path):
        self._run, self._path = run, path
        self.seen = {}
        self.faults = []
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, kind, *_):
        if not self._thread.is_alive():
            self.faults.append("the ledger was not kept to the end")
        self._stopped.set()
        self._thread.join()
        if kind is None:  # or the run is still at work
            self.look()

    def _watch(self):
        while not self._stopped.wait(0.3):
            # A commit may be put together with others while it is read: the next look sees it.
            with suppress(FileNotFoundError):
                self.look()

    def look(self):
        """Compares what is committed now with what was seen before."""
        now = {name: [_digest(row) for row in rows] for name, rows in committed(self._run)}
        with self._path.open("a") as log:
            for name, rows in now.items():
                if len(rows) > 1:
                    self.faults.append(f"{name} is committed {len(rows)} times")
                if name not in self.seen:
                    self.seen[name] = rows[0]
                    log.write(json.dumps({"sample": name, "digest": rows[0]}) + "\n")
                elif self.seen[name] != rows[0]:
                    self.faults.append(f"{name} was changed")
        self.faults += [f"{name} is gone" for name in self.seen.keys() - now.keys()]

    def lines(self):
        """How often each sample stands in the log."""
        return Counter(json.loads(line)["sample"] for line in self._path.read_text().splitlines())


def committed(run, cycle=None):
    """Each committed sample's id (of one cycle, or of all), with each row that there is of it, its
    verdict beside it, as JSON."""
    rows = {}
    for folder in attempts(run, cycle or "*"):
        for told in manifests(folder):
            tables = [
                pq.read_table(folder / kind / told["shard"]) for kind in ("samples", "verdicts")
            ]
            for sample, verdict in zip(*(table.to_pylist() for table in tables), strict=True):
                text = json.dumps([sample, verdict], sort_keys=True)
                rows.setdefault(sample["sample_id"], []).append(text)
    yield from rows.items()


def attempts(run, cycle):
    """The folders with samples of this cycle: of first answers, and of repairs."""
    paths = (*run.glob(f"cycle_{cycle}/commits"), *run.glob(f"cycle_{cycle}/attempt_*/commits"))
    return [path.parent for path in paths]


def manifests(folder):
    """The commits of such a folder that count."""
    while True:
        with suppress(FileNotFoundError):  # they are put together meanwhile
            paths = sorted((folder / "commits").glob("*.json"))
            told = {path.stem: json.loads(path.read_text()) for path in paths}
            replaced = {name for each in told.values() for name in each.get("replaces", [])}
            return [told[name] for name in told.keys() - replaced]


def _digest(text):
    return hashlib.sha256(text.encode()).hexdigest()
