"""`data show`: shows a few rows of a file, and statistics of a random sample of its rows.

The file is read twice: once to choose the sample, and once to compute the facts about
each sampled row.
"""

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from haloforge.console.progress import Report
from haloforge.data.row_streams import map_rows_to_tables
from haloforge.errors import InputError
from haloforge.files.streams import list_files, with_progress
from haloforge.model.bases import Base
from haloforge.schema import Message
from haloforge.tasks.attachments import implied_judge
from haloforge.tasks.chat import render, tokenizer_in
from haloforge.tasks.columns import may_hold_tests
from haloforge.tasks.conversations import parse_row, turns_of
from haloforge.tasks.forms.row_tests import with_tests_found
from haloforge.tasks.keys import digest64, encodable
from haloforge.tasks.layouts import with_known_columns
from haloforge.tasks.parsing import is_answered
from haloforge.tasks.tested_names import asserts_of
from haloforge.verify.extraction.blocks import blocks
from haloforge.verify.kinds import judge_named
from haloforge.verify.toolchains import language_of

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

SAMPLE = 10_000
"""The number of rows sampled for the statistics. It is enough to estimate a share of 50% to within
one percentage point."""
_NUMERIC_FACTS = ("tokens", "characters", "tests")
_CATEGORICAL_FACTS = ("language", "difficulty", "licence", "judge")
FACTS = pa.schema(
    [
        ("key", pa.uint64()),
        ("place", pa.string()),
        ("row", pa.string()),
        *((name, pa.int64()) for name in _NUMERIC_FACTS),
        *((name, pa.string()) for name in _CATEGORICAL_FACTS),
        ("bytes", pa.int64()),
    ]
)
"""The schema of the facts about each sampled row. The column `row` holds the row's text if the row
is to be shown, and is null otherwise."""


@dataclass
class Shown:
    """The rows and the statistics that `data show` prints."""

    total: int
    """The number of rows in the source."""
    sampled: int
    """The number of rows that the statistics cover."""
    rows: list[tuple[str, dict[str, Any]]] = field(default_factory=list)
    """The location and the fields of each row to show."""
    numbers: dict[str, list[int]] = field(default_factory=dict)
    """The sampled values of each numeric property, such as the number of tests."""
    names: dict[str, Counter[str]] = field(default_factory=dict)
    """The counts of the values of each categorical property, such as the language."""
    without: Counter[str] = field(default_factory=Counter)
    """For each property, the number of sampled rows that have no value."""


def show(source: str, rows: int, seed: int, base: Base | None, report: Report) -> Shown:
    """Returns some rows of `source` and the statistics of a random sample. Lengths are counted in
    the tokens of the model `base`, or in characters if there is none.

    Each row gets a random key from `seed` and its location, and the sample is the SAMPLE rows with
    the smallest keys. This is reservoir sampling that keeps only keys in memory (Efraimidis and
    Spirakis 2006, with equal weights). The first `rows` rows of the sample are shown. Raises
    InputError for a line that is not a JSON object.
    """
    files = list_files(source)
    smallest_keys = np.empty(0, np.uint64)
    total = 0
    key_schema = pa.schema([FACTS.field("key"), FACTS.field("bytes")])
    blocks = map_rows_to_tables(files, key_schema, _key, seed=seed)
    for block in with_progress(blocks, files, "reading rows", report):
        total += block.num_rows
        merged_keys = np.sort(np.append(smallest_keys, block["key"].to_numpy()))
        smallest_keys = merged_keys[: max(SAMPLE, rows)]
    if not total:
        raise InputError(f"{source}: holds no rows")
    max_shown_key = int(smallest_keys[min(rows, len(smallest_keys)) - 1])
    max_sampled_key = int(smallest_keys[-1])
    # The tokenizer is loaded here and sent to the workers, because other nodes may lack its folder.
    tokenizer = tokenizer_in(str(base.path)) if base else None
    facts = map_rows_to_tables(
        files,
        FACTS,
        _facts,
        seed=seed,
        max_shown_key=max_shown_key,
        max_sampled_key=max_sampled_key,
        tokenizer=tokenizer,
    )
    shown = Shown(
        total, len(smallest_keys), numbers={"tokens" if base else "characters": [], "tests": []}
    )
    shown.names = {name: Counter() for name in _CATEGORICAL_FACTS}
    with report.stage("looking at a sample", len(smallest_keys), "rows") as stage:
        for block in facts:
            for name, numbers in shown.numbers.items():
                numbers += block[name].drop_null().to_pylist()
            for name, counts in shown.names.items():
                counts.update(block[name].drop_null().to_pylist())
            for name in (*shown.numbers, *shown.names):
                shown.without[name] += block[name].null_count
            for each in block.filter(pc.is_valid(block["row"])).to_pylist():
                shown.rows.append((each["place"], parse_row(each["row"], each["place"])))
            stage.advance(block.num_rows)
    return shown


def _key(place: str, line: str, seed: int) -> dict[str, int]:
    """Returns a row's random key, and its size for the progress bar. `place` is the row's
    location."""
    return {"key": digest64(seed, place), "bytes": len(line)}


def _facts(
    place: str,
    line: str,
    seed: int,
    max_shown_key: int,
    max_sampled_key: int,
    tokenizer: "PreTrainedTokenizerBase | None",
) -> dict[str, Any] | None:
    """Returns the columns of FACTS for a row, or None if the row is not in the sample."""
    key = _key(place, line, seed)
    if key["key"] > max_sampled_key:
        return None
    shown = {"place": place, "row": line if key["key"] <= max_shown_key else None}
    facts = row_facts(parse_row(line, place), place, tokenizer)
    return {**key, **shown, **facts}


def row_facts(
    row: dict[str, Any], place: str, tokenizer: "PreTrainedTokenizerBase | None"
) -> dict[str, Any]:
    """Returns a row's lengths, number of tests, language, difficulty, licence and judge, as columns
    of FACTS. Unknown values are None."""
    turns = turns_of(row, place)
    tests = num_tests(row)
    # This is the judge that the row names, or that its project, database or signature implies.
    judge = implied_judge(row)
    # A count of 0 tests is reported as unknown if the row ends with an answer, as SFT rows do, or
    # if a column of another name seems to hold tests.
    has_other_tests = any(map(may_hold_tests, with_tests_found(with_known_columns(row))))
    tests_are_known = tests or not (is_answered(turns) or has_other_tests)
    if judge is None and tests_are_known:
        if row.get("tests"):
            judge = "stdio"
        elif tests:
            judge = "function"
        else:
            judge = "compile"
    content = "\n".join(turn["content"] for turn in turns)
    categories = {
        # Some judges, such as `sql`, are for only one language.
        "language": row.get("language") or judge_named(judge).language or fenced_language(content),
        "difficulty": row.get("difficulty"),
        "licence": row.get("license"),
        "judge": judge,
    }
    return {
        "tokens": _num_tokens(tokenizer, turns) if tokenizer else None,
        "characters": len(content),
        "tests": tests if tests_are_known else None,
        **{name: None if value is None else encodable(value) for name, value in categories.items()},
    }


def _num_tokens(tokenizer: "PreTrainedTokenizerBase", turns: list[Message]) -> int:
    try:
        text = render(tokenizer, turns, generation_prompt=False)
    except ValueError:  # The chat template rejects the conversation.
        text = "\n".join(turn["content"] for turn in turns)
    return len(tokenizer.encode(encodable(text), add_special_tokens=False, verbose=False))


def num_tests(row: dict[str, Any]) -> int:
    """Returns the number of a problem's input/output tests, or the number of asserts in its test
    code. Test code that has no asserts or is not Python counts as one test."""
    tests = row.get("tests")
    code = row.get("test_code")
    if tests:
        return len(tests) if isinstance(tests, list) else 1
    if not isinstance(code, str) or not code.strip():
        # A SQL problem with expected rows has one test.
        return int(row.get("expected_rows") is not None)
    try:
        return max(1, len(asserts_of(code)))
    except ValueError:
        return 1


def fenced_language(text: str) -> str | None:
    """Returns the language of the last fenced code block in `text` that is tagged with a known
    language, or None."""
    languages = (language_of(block.tag) for block in reversed(blocks(text)))
    return next(filter(None, languages), None)
