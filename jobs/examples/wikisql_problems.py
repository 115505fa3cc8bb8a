"""Writes the data of `recipe/wikisql` from clones of two public repositories.

    python jobs/examples/wikisql_problems.py text2sql-data Table-Fact-Checking wikisql

The questions and queries are WikiSQL's (Zhong et al. 2017, BSD-3-Clause), as
jkkummerfeld/text2sql-data has them. The tables are from wenhuchen/Table-Fact-Checking (MIT, with
Wikipedia's content), which has many of WikiSQL's in lower case. Answers are computed from them.

No Wikipedia page is in two of training, validation and test. `train.jsonl` and `validation.jsonl`
have only the answers. `test.jsonl` has the queries, so that lucky ones fail on variations of the
table. `ceiling.jsonl` has the hidden queries of the training questions, for a comparison with SFT.
"""

import bz2
import hashlib
import json
import re
import sqlite3
import sys
import unicodedata
from collections import Counter
from collections.abc import Iterable
from contextlib import closing
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

NUM_SOLVED = 64
NUM_TRAIN = 2400
NUM_VALIDATION = 300
NUM_TEST = 1000
MAX_PROMPT_CHARACTERS = 300
MAX_QUERY_CHARACTERS = 140
SYSTEM = (
    "Answer the question about the rows of the table t with one SQLite query in a ```sql block."
)

_FIELD = r"TABLEalias0\.(?P<column>\S+)_FIELD"
_SELECT = re.compile(rf"SELECT (?:(?P<function>MAX|MIN|COUNT|SUM|AVG) )?{_FIELD}")
_COMPARISON = re.compile(rf'{_FIELD} (?P<operator>[=<>]) "?(?P<variable>var\d)"?')
_NUMBER = re.compile(r"-?[0-9]+(?:\.[0-9]+)?")


class UnusableError(Exception):
    """A question does not fit its table."""


@dataclass
class Column:
    name: str
    cells: list[str]
    is_numeric: bool

    def respell(self, value: str) -> None:
        """The tables are tokenized, so a cell gets back the spelling that the question has."""
        wanted = _untokenized(value)
        self.cells = [value if _untokenized(cell) == wanted else cell for cell in self.cells]


class Table:
    def __init__(self, path: Path) -> None:
        if not path.is_file():
            raise UnusableError("its table is missing")
        lines = [line.split("#") for line in path.read_text("utf-8").strip().split("\n")]
        self._columns = {
            _letters(title): Column(_sql_name(title), cells, all(map(_NUMBER.fullmatch, cells)))
            for title, *cells in zip(*lines, strict=False)
        }
        self.names = [column.name for column in self._columns.values()]
        if {*map(len, lines)} != {len({*self.names})}:
            raise UnusableError("its table has ragged rows or repeats a title")

    def column(self, title: str) -> Column:
        if _letters(title) not in self._columns:
            raise UnusableError("its table lacks a column")
        return self._columns[_letters(title)]

    def script(self) -> str:
        definitions = ", ".join(f"{name} NUMERIC COLLATE NOCASE" for name in self.names)
        rows = zip(*(column.cells for column in self._columns.values()), strict=True)
        values = ",".join("(" + ",".join(map(_quoted, row)) + ")" for row in rows)
        return f"CREATE TABLE t ({definitions});\nINSERT INTO t VALUES {values};"


@dataclass(frozen=True)
class Question:
    prompt: str
    page: str
    script: str
    query: str
    rows: list[Any]

    @property
    def split(self) -> str:
        tenth = int(_hash(self.page), 16) % 10
        return ["validation", "test", "test"][tenth] if tenth < 3 else "train"

    def problem(self, **check: Any) -> dict[str, Any]:
        return {
            "problem_id": _hash(self.prompt)[:12],
            "group": self.page,
            "system": SYSTEM,
            "prompt": self.prompt,
            "answer_start": "```sql\nSELECT",
            "judge": "sql",
            **check,
            "database": self.script,
        }

    def conversation(self) -> dict[str, Any]:
        messages = [
            {"role": "system", "content": SYSTEM},
            {"role": "user", "content": self.prompt},
            {"role": "assistant", "content": f"```sql\n{self.query}\n```"},
        ]
        return {"messages": messages}


def question_of(template: str, sentence: dict[str, Any], tables: Path) -> Question:
    """Fills a query's `template` with the values of a `sentence`. Raises UnusableError."""
    table = Table(tables / f"{sentence['table-id']}.html.csv")
    text = " ".join(sentence["original"].lower().split())
    select, _, where = template.removesuffix(" ;").partition(" FROM TABLE AS TABLEalias0 WHERE ")
    conditions = [
        _condition(each, sentence["variables"], text, table) for each in where.split(" AND ")
    ]
    rest = "FROM t WHERE " + " AND ".join(condition for _, condition in sorted(conditions))
    query = f"SELECT {_selection(select, table)} {rest}"
    prompt = f"Columns: {', '.join(table.names)}\nQuestion: {text}"
    if len(prompt) > MAX_PROMPT_CHARACTERS or len(query) > MAX_QUERY_CHARACTERS:
        raise UnusableError("it is too long")
    script = table.script()
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript(script)
        if database.execute(f"SELECT count(*) {rest}").fetchone() == (0,):
            raise UnusableError("no row matches, so most wrong queries would pass")
        rows = database.execute(query).fetchall()
    page = sentence["table-id"].split("-")[1]
    return Question(prompt=prompt, page=page, script=script, query=query, rows=rows)


def _selection(template: str, table: Table) -> str:
    found = _SELECT.fullmatch(template)
    if not found:
        raise UnusableError("its query has another form")
    column = table.column(found["column"])
    if not found["function"]:
        return column.name
    if found["function"] != "COUNT" and not column.is_numeric:
        raise UnusableError("it computes with text")
    return f"{found['function'].lower()}({column.name})"


def _condition(
    template: str, variables: dict[str, str], text: str, table: Table
) -> tuple[int, str]:
    """The position of a condition's value in the question's `text`, and the condition."""
    found = _COMPARISON.fullmatch(template)
    if not found or found["variable"] not in variables:
        raise UnusableError("its query has another form")
    column = table.column(found["column"])
    value = variables[found["variable"]].strip().lower()
    digits = value.replace(",", "").removesuffix(".0")
    if column.is_numeric and _NUMBER.fullmatch(digits):
        value = digits
        text = text.replace(",", "")
    elif found["operator"] == "=":
        column.respell(value)
    else:
        raise UnusableError("it computes with text")
    if value not in text:
        raise UnusableError("it does not mention a value of its query")
    literal = value if _NUMBER.fullmatch(value) else _quoted(value)
    return text.index(value), f"{column.name} {found['operator']} {literal}"


@cache
def _sql_name(title: str) -> str:
    """A name that needs no quotes."""
    letters = unicodedata.normalize("NFKD", title).encode("ascii", errors="ignore").decode()
    name = re.sub(r"^(?=\d)", "c", re.sub(r"[^a-z0-9]+", "_", letters).strip("_")) or "col"
    try:
        with closing(sqlite3.connect(":memory:")) as database:
            database.execute(f"SELECT {name} FROM (SELECT 0 AS {name})")
    except sqlite3.OperationalError:  # it is a keyword
        return f"{name}_"
    return name


def _untokenized(text: str) -> str:
    return re.sub(r'(?<!\d)\.|[\s,$"]', "", text).replace("\N{EN DASH}", "-")


def _letters(text: str) -> str:
    return "".join(filter(str.isalnum, text.lower()))


def _quoted(text: str) -> str:
    return "'{}'".format(text.replace("'", "''"))


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def read_questions(source: Path, tables: Path) -> list[Question]:
    """The distinct usable questions, in a fixed random order."""
    questions: dict[str, Question] = {}
    reasons = Counter[str]()
    for entry in json.loads(bz2.decompress(source.read_bytes())):
        for sentence in entry["sentences"]:
            try:
                question = question_of(entry["sql"][0], sentence, tables)
            except UnusableError as error:
                reasons[str(error)] += 1
            else:
                questions.setdefault(_letters(sentence["original"]), question)
    for reason, count in reasons.most_common():
        print(f"left out {count:,}: {reason}")
    return sorted(questions.values(), key=lambda question: _hash(question.prompt))


def main(text2sql: Path, tabfact: Path, output: Path) -> None:
    source = text2sql / "data/wikisql.json.bz2"
    tables = tabfact / "data/all_csv"
    for path in (source, tables):
        if not path.exists():
            sys.exit(f"{path} does not exist; expected a clone in {path.parents[1]}")
    print(f"reading {source}", flush=True)
    splits: dict[str, list[Question]] = {"train": [], "validation": [], "test": []}
    for question in read_questions(source, tables):
        splits[question.split].append(question)
    unsolved = splits["train"][NUM_SOLVED:][:NUM_TRAIN]
    validation = splits["validation"][:NUM_VALIDATION]
    output.mkdir(parents=True, exist_ok=True)

    def write(name: str, rows: Iterable[dict[str, Any]]) -> None:
        lines = [json.dumps(row) + "\n" for row in rows]
        (output / name).write_text("".join(lines))
        print(f"{output / name}: {len(lines):,} rows")

    write("sft.jsonl", (each.conversation() for each in splits["train"][:NUM_SOLVED]))
    write("train.jsonl", (each.problem(expected_rows=each.rows) for each in unsolved))
    write("validation.jsonl", (each.problem(expected_rows=each.rows) for each in validation))
    write("test.jsonl", (each.problem(reference=each.query) for each in splits["test"][:NUM_TEST]))
    write("ceiling.jsonl", (each.conversation() for each in unsolved))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*map(Path, sys.argv[1:]))
