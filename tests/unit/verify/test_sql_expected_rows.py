"""A SQL problem with only its answer pays for queries that read that answer."""

import csv

import pytest

from haloforge.errors import InputError
from haloforge.rewards.rows import problem_in
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.problems import read_problems
from tests.support.judging import verify_completion
from tests.support.projects import judged

pytestmark = pytest.mark.compiler
SCRIPT = """CREATE TABLE pets (name TEXT, age INT, tag TEXT);
INSERT INTO pets VALUES ('Rex', 3, '007'), ('Tom', 5, NULL), ('Ada', 3, '12');
CREATE VIEW old AS SELECT name AS "full name" FROM pets WHERE age > 4;"""
ROW = {"prompt": "Which?", "database": SCRIPT}


@pytest.mark.parametrize(
    ("expected", "query"),
    [
        ("Tom", "SELECT name FROM pets WHERE age = 5; -- the oldest"),
        ("Tom", 'SELECT "full name" FROM old'),
        (
            "Tom",
            "WITH a(n) AS (SELECT name FROM pets WHERE age = 5) SELECT * FROM (SELECT n FROM a)",
        ),
        (
            "Ada",
            "SELECT min(b.name) FROM pets a JOIN pets b USING (age) WHERE a.name = 'Rex'",
        ),
        (["Ada", "Tom"], "SELECT * FROM old UNION SELECT min(name) FROM pets"),
        ([[None, "Tom"]], "SELECT name, tag FROM pets WHERE name = 'Tom'"),
        ([{"age": 3}, {"age": 3}], "SELECT age FROM pets WHERE age < 4"),
        (0, "SELECT count(*) FROM pets WHERE age = 4"),
        (3, "SELECT (SELECT count(*) FROM (SELECT 1 FROM pets))"),
        (6, "SELECT sum(age) FROM pets WHERE age = 3"),
        ("3.6666666667", "SELECT avg(age) FROM pets"),
        ("yes", "SELECT iif(EXISTS (SELECT 1 FROM pets WHERE age = 5), 'yes', 'no')"),
        ("no", "SELECT iif(EXISTS (SELECT 1 FROM pets WHERE age = 40), 'yes', 'no')"),
        (2, "SELECT max(age) - min(age) FROM pets"),
        (4, "SELECT round(avg(age)) FROM pets"),
        (0, "SELECT 100.0 * sum(age = 40) / count(1) FROM pets"),
        (3, "SELECT count(1) FROM pets"),
        ("T", "SELECT substr(name, 1, 1) FROM pets WHERE age = 5"),
        ("TOM", 'SELECT upper("full name") FROM old'),
    ],
)
def test_a_query_that_reads_the_answer_passes(expected, query):
    verdict = judged(ROW | {"expected_rows": expected}, f"```sql\n{query}\n```")
    assert verdict["outcome"] == "passed", verdict["diagnostics"]


@pytest.mark.parametrize(
    "query",
    [
        "SELECT 'Tom'",
        "SELECT 'T' || 'om' AS name FROM pets WHERE age = 5",
        'SELECT DISTINCT "Tom" FROM pets',
        "SELECT max(name) FROM pets WHERE age > 0 AND name = 'Tom'",
        "SELECT name FROM (SELECT 'Tom' AS name, age FROM pets) LIMIT 1",
        "SELECT column1 FROM (VALUES ('Tom')), old",
        "SELECT value FROM json_each('[\"Tom\"]'), old",
        "WITH old AS (SELECT 'Tom' FROM pets) SELECT DISTINCT * FROM old",
        "SELECT name FROM pets WHERE 0 UNION SELECT 'Tom'",
    ],
)
def test_a_query_that_states_the_answer_fails(query):
    verdict = judged(ROW | {"expected_rows": "Tom"}, f"```sql\n{query}\n```")
    assert verdict["diagnostics"].startswith(("reads no table", "states its result"))
    assert verdict["outcome"] == "wrong_answer"


@pytest.mark.parametrize(
    "query",
    [
        "SELECT 0*age+2 FROM pets LIMIT 1",
        "SELECT max(age - age + 2) FROM pets WHERE name = 'Rex'",
        "SELECT 2 + 0 * count(*) FROM pets",
        "SELECT DISTINCT CASE WHEN age > 4 THEN 2 ELSE 1 + 1 END FROM pets",
        "SELECT n FROM (SELECT length(substr(name || 'ab', 1, 2)) AS n FROM pets) LIMIT 1",
    ],
)
def test_a_constant_in_disguise_fails(query):
    verdict = judged(ROW | {"expected_rows": 2}, f"```sql\n{query}\n```")
    assert verdict["outcome"] == "wrong_answer" and "as a constant" in verdict["diagnostics"]


@pytest.mark.parametrize(
    ("expected", "outcome"),
    [
        (7, "wrong_answer"),
        (["007", "007"], "wrong_answer"),
        ("007", "passed"),
        ([], "problem_error"),
    ],
)
def test_other_rows_fail_and_no_rows_are_no_test(expected, outcome):
    assert (
        judged(ROW | {"expected_rows": expected}, "SELECT min(tag) FROM pets")["outcome"] == outcome
    )


def test_a_sheet_may_have_queries_in_some_rows_and_answers_in_others(tmp_path):
    query = "SELECT max(age) FROM pets"
    cells = [("", "5"), ("", "5.0"), ("", "[[5]]"), ("", "[(5,)]"), (query, ""), (query, "1 row")]
    with (tmp_path / "rows.csv").open("w", encoding="utf-8-sig", newline="") as file:
        rows = [(f"Question {n}?", SCRIPT, *each) for n, each in enumerate(cells)]
        csv.writer(file).writerows([("question", "database", "query", "expected_rows"), *rows])
    problems = read_problems(str(tmp_path / "rows.csv"))
    assert [verify_completion(each, query)["outcome"] for each in problems] == ["passed"] * 6


def test_the_rewards_for_other_trainers_read_it_too():
    assert problem_in(ROW | {"expected_rows": [[None, 0]]}).expected_rows == [[None, 0]]


@pytest.mark.parametrize("expected", ["", "[[1, 2]", [[1], [1, 2]], [[[1]]]])
def test_what_is_no_table_of_values_is_refused(expected):
    with pytest.raises(InputError, match=r"line 1: .*expected_rows"):
        parse_problem(ROW | {"expected_rows": expected}, "line 1")
