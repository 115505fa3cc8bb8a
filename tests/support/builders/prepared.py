"""Inputs of `data prepare`, and the rows that it writes."""

import json

import pyarrow as pa

from haloforge.console.progress import Report
from haloforge.data.catalogue import entries
from haloforge.data.lines import write
from haloforge.data.plan import plan
from haloforge.data.prepare import prepare
from haloforge.data.sources import Source, find_source
from haloforge.files.streams import ROWS

OWN = Source("rows.jsonl", "", strict=True, files=("rows.jsonl",))
TURNS = [{"role": "user", "content": "Print 1."}, {"role": "assistant", "content": "int x;"}]


def written(writing, *rows):
    texts = [row if isinstance(row, str) else json.dumps(row) for row in rows]
    places = [f"rows.jsonl, line {number}" for number in range(1, len(rows) + 1)]
    return write(pa.table({"place": places, "row": texts}, schema=ROWS), writing).to_pylist()


def of_entry(name):
    entry = entries()[name]
    return Source("rows.jsonl", name, entry, files=("rows.jsonl",), licence=entry.licence)


def folder(path, *names):
    for name in names:
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_text("{}\n")
    return str(path)


def starter(output, **choices):
    planned = plan(find_source("starter"), output, **choices)
    return prepare(planned, Report())


def told(origin, filters, licence=None):
    counts = {"seed": None, "read": 1, "left_out": {}, "rows": 1}
    return {"origin": origin, "revision": None, "licence": licence, "filters": filters, **counts}
