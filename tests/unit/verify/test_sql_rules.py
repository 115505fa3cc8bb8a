"""The reward for SQL pays for right queries and not for lucky ones; benchmarks keep their rules."""

import sqlite3
from contextlib import closing

import pytest
from hypothesis import given
from hypothesis import strategies as st

from haloforge.schema import Limits
from haloforge.verify.extraction.extract import extract
from haloforge.verify.limits import run_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.sql.running import Runner, Source
from haloforge.verify.sql.tables import Ranking, rows_match_rankings
from haloforge.verify.sql.variations import Variations
from tests.support.projects import judged

pytestmark = pytest.mark.compiler
SCHEMA = """CREATE TABLE shelf (id INTEGER PRIMARY KEY, room TEXT UNIQUE, below REFERENCES shelf);
CREATE TABLE book (id INTEGER PRIMARY KEY, title TEXT NOT NULL, pages INT CHECK (pages < 401),
    shelf INT REFERENCES shelf (id), sheets AS (pages / 2));
CREATE VIEW thick AS SELECT * FROM book WHERE pages > 100;
CREATE VIRTUAL TABLE note USING fts5(body);"""
SCRIPT = f"""{SCHEMA} INSERT INTO note VALUES ('torn cover'), ('signed copy');
INSERT INTO shelf VALUES (1, 'Hall', NULL), (2, 'Study', 1), (3, 'Attic', 1);
INSERT INTO book VALUES (1, 'Tides', 300, 1), (2, 'Ferns', 300, 2), (3, 'Maps', 120, 1),
    (4, 'Owls', 80, 2), (5, 'Salt', 210, 1);"""
TITLES = "SELECT title FROM book"
JOINED = "FROM book b JOIN shelf s ON s.id = b.shelf"


def verdict(reference, query, **fields):
    return judged({"database": SCRIPT, "reference": reference, **fields}, query)


@pytest.mark.parametrize(
    ("reference", "query", "passes"),  # in the reward, in Spider and in BIRD
    [
        ("SELECT title, pages FROM book", "SELECT pages, title FROM book", "++-"),
        ("SELECT id, 3 FROM book", "SELECT min(id, 3), max(id, 3) FROM book", "---"),
        (f"{TITLES} ORDER BY pages", f"{TITLES} ORDER BY pages, title", "+-+"),
        (f"{TITLES} ORDER BY pages", f"{TITLES} ORDER BY pages DESC", "--+"),
        (f"{TITLES} ORDER BY -pages LIMIT 1;", f"{TITLES} ORDER BY -pages, 1 LIMIT 1", "+--"),
        (f"{TITLES} ORDER BY pages LIMIT 3, 1", f"{TITLES} ORDER BY pages, 1 LIMIT 3, 1", "+--"),
        (f"{TITLES} ORDER BY -pages LIMIT 1", f"{TITLES} LIMIT 1", "-++"),
        (f"{TITLES} ORDER BY pages LIMIT 1", f"{TITLES} WHERE pages = 80", "-++"),
        (
            f"{TITLES} ORDER BY pages LIMIT 1",
            f"{TITLES} WHERE pages = (SELECT min(pages) FROM book)",
            "+++",
        ),
        (f"{TITLES} WHERE pages > 200", f"{TITLES} WHERE pages >= 200", "-++"),
        (f"{TITLES} WHERE pages > 200", "SELECT title FROM thick WHERE pages >= 201", "+++"),
        (f"{TITLES} WHERE shelf = 9", "SELECT room FROM shelf LIMIT 0", "-++"),
        (f"{TITLES} WHERE title LIKE 'Z%'", "SELECT 1, 2 WHERE 0", "-++"),
        (
            f"{TITLES} WHERE (SELECT sum(pages * id) FROM book) = 2630 + id - 1",
            "SELECT 'Tides' FROM book LIMIT 1",
            "-++",
        ),
        ("SELECT count(*) FROM book", "SELECT 5 FROM book LIMIT 1", "-++"),
        ("SELECT count(*) FROM book", f"SELECT count(*) {JOINED}", "+++"),
        (f'SELECT title {JOINED} WHERE room = "Hall"', f"{TITLES} WHERE shelf = 1", "-++"),
        ("SELECT DISTINCT pages FROM book", "SELECT pages FROM book", "-++"),
        (f"{TITLES} WHERE id >= 2", f"{TITLES} WHERE id > = 2", "-+-"),
        ("SELECT * FROM note('torn')", "SELECT body FROM note WHERE body MATCH 'torn'", "+++"),
        ("SELECT name FROM pragma_table_info('note')", "SELECT 'body'", "-++"),
    ],
)
def test_each_rule(reference, query, passes):
    rules = ({}, {"comparison": "spider"}, {"comparison": "bird"})
    outcomes = [verdict(reference, query, **rule)["outcome"] for rule in rules]
    signs = {"passed": "+", "wrong_answer": "-", "compile_error": "-"}
    assert "".join(signs[each] for each in outcomes) == passes


def test_a_database_without_rows_gets_some():
    for sign, outcome in ((">", "passed"), ("<", "wrong_answer")):
        found = verdict(
            f"{TITLES} WHERE 20 < pages", f"{TITLES} WHERE pages {sign} 20", database=SCHEMA
        )
        assert found["outcome"] == outcome


def test_a_reference_that_can_return_nothing_is_at_fault():
    found = verdict(f"{TITLES} WHERE pages > 500", f"{TITLES} WHERE 0")
    assert (found["outcome"], found["cause"]) == ("problem_error", "constant_result")


def variations_of(source, reference):
    settings = VerifySettings()
    with closing(Sandbox.probe(settings)) as sandbox:
        return Variations(reference, Runner(source, sandbox, run_limits(settings, Limits()))).files


@pytest.mark.parametrize("script", [SCRIPT, SCHEMA])
def test_variations_are_seeded_and_keep_keys_and_constraints(script):
    asked = Source(":memory:", script), f"SELECT title {JOINED} WHERE pages >= 400 OR shelf = 7"
    assert len({*variations_of(*asked), *variations_of(*asked)}) == 5
    for content in variations_of(*asked):
        with closing(sqlite3.connect(":memory:")) as database:
            database.deserialize(content)
            assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
            assert not database.execute("PRAGMA foreign_key_check").fetchall()


@given(st.lists(st.tuples(*[st.integers(0, 2)] * 4), min_size=1), st.permutations(range(4)))
def test_any_order_of_columns_fits_and_no_other_value(rows, order):
    moved, ranking = [tuple(row[at] for at in order) for row in rows], Ranking.of(rows, False)
    assert rows_match_rankings([(moved[::-1], ranking)])
    assert not rows_match_rankings([([(moved[0][0] + 1, *moved[0][1:]), *moved[1:]], ranking)])


@pytest.mark.parametrize(
    "query", ["select a\nfrom t\n\nwhere b = 'x; y'", "WITH u AS (\nSELECT 1)\nSELECT * FROM u"]
)
@pytest.mark.parametrize(
    "form",
    [
        "<think>SELECT 0 FROM t</think>\n<solution>%s</solution>",
        "<answer>\n```sql\n%s\n```\n</answer>",
        "[SQL]%s[/SQL]",
        "**SQL:** %s",
        "Select the rows from t:\n\n%s\nThis query has one filter.",
        "The query is `%s`. It uses SELECT only once.",
        "%s;\nIt has a SELECT clause that reads from the table.",
        "%s;\n```",
        "```postgresql\n%s\n```\n```sql\nCREATE INDEX i ON t(b);\n```\n```\na\n1\n```",
        "```sql\nSELECT a FROM t\n```\nThen:\n```sql\n%s\n```\n```sql\nWHERE b\n```",
    ],
)
def test_the_last_whole_query_is_found(form, query):
    assert extract(form % query, "sql").code.strip() == query


@given(st.lists(st.sampled_from([*"`'(;:\n ", "SELECT a", "```", "<sql>", "</sql>", "/*"])))
def test_a_query_is_a_part_of_any_text(parts):
    found = extract(text := "".join(parts), "sql")
    assert found is None or {*found.code} <= {*text, "\n"}


@pytest.mark.filterwarnings("ignore:a wrong query may pass by chance")
@pytest.mark.parametrize(
    ("table", "warning"),
    [
        ("(x COLLATE own UNIQUE); INSERT INTO other VALUES ('a')", ""),
        ("(x BLOB) STRICT", ""),
        pytest.param(
            "(x); INSERT INTO other VALUES (zeroblob(2000000))", "", marks=pytest.mark.slow
        ),
        (
            "(x); INSERT INTO other VALUES (hex(zeroblob(500000)))",
            "test data generation skipped the table or index 'other'",
        ),
        (
            "(x CHECK (own(x))); INSERT INTO other VALUES (1)",
            "test data generation skipped the table or index 'other' (no such func",
        ),
    ],
)
def test_a_table_that_cannot_be_varied_is_left_out_alone(tmp_path, table, warning):
    with closing(sqlite3.connect(tmp_path / "own.db")) as database:
        database.create_collation("own", lambda one, other: 0)
        database.create_function("own", 1, bool, deterministic=True)
        database.executescript(f"{SCRIPT} CREATE TABLE other {table}")
    fields = {"database": str(tmp_path / "own.db"), "reference": f"{TITLES} WHERE pages > 250"}
    assert "by chance" in judged(fields, f"{TITLES} WHERE id < 3")["diagnostics"]
    verdict = judged(fields, fields["reference"])
    assert verdict["outcome"] == "passed" and verdict["diagnostics"].startswith(warning)
    assert bool(verdict["diagnostics"]) == bool(warning)


def test_an_error_on_a_variation_is_named():
    fails = f"{TITLES} WHERE json(iif((SELECT sum(pages) FROM book) = 1010, 1, 'x'))"
    verdict = judged({"database": SCRIPT, "reference": TITLES}, fails)
    assert verdict["diagnostics"].endswith("fails with other data in the tables: malformed JSON")
    with pytest.warns(UserWarning, match="the reference query fails on a test database"):
        verdict = judged({"database": SCRIPT, "reference": fails}, fails)
    assert verdict["outcome"] == "passed" and "malformed JSON" in verdict["diagnostics"]


@pytest.mark.parametrize(("last", "outcome"), [("(5, 3)", "passed"), ("(4, 3)", "wrong_answer")])
def test_a_link_table_repeats_a_pair_only_if_the_database_does(last, outcome):
    script = f"""{SCRIPT} CREATE TABLE stood (book REFERENCES book, shelf REFERENCES shelf);
    INSERT INTO stood VALUES (1, 1), (1, 2), (2, 1), (2, 3), (3, 1), (4, 2), (4, 3), {last};"""
    query = "SELECT count(%s book) FROM stood WHERE shelf = 1"
    verdict = judged({"database": script, "reference": query % ""}, query % "DISTINCT")
    assert verdict["outcome"] == outcome


@pytest.mark.parametrize("now", ["'NOW'", "CURRENT_TIMESTAMP", "datetime()", "(SELECT t FROM v)"])
@pytest.mark.parametrize("rule", [{}, {"comparison": "bird"}])
def test_both_queries_see_one_clock(now, rule):
    script = f"{SCRIPT} CREATE VIEW v AS SELECT julianday('now') t;"
    query = "SELECT title, strftime('%Y %f', {}) FROM book WHERE date() > '2020'"
    fields = {"database": script, "reference": query.format("'now'"), **rule}
    assert judged(fields, query.format(now))["outcome"] == "passed"
