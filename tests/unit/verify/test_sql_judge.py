"""Judge `sql` on real databases, from rows as users and the benchmarks have them."""

import json
import sqlite3
from contextlib import closing

import pytest

from haloforge.benchmark.scoring import describe_protocol
from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.languages.sql_clauses import is_ordered
from haloforge.stages.rescore import plan
from haloforge.tasks.benchmark_problems import problems_to_measure
from haloforge.tasks.problems import prompts_digest, read_problems
from haloforge.tasks.samples import read_samples
from haloforge.tasks.sft import read_sft
from haloforge.verify.sql.databases import schema_of
from tests.support.judging import verify_completion
from tests.support.projects import judged

pytestmark = pytest.mark.compiler
SCRIPT = """CREATE TABLE pets (name TEXT, age INTEGER, weight REAL);
INSERT INTO pets VALUES ('Rex', 3, 0.1), ('Tom', 5, 0.2), ('Ada', 3, 0.3), ('Bo', NULL, NULL);"""
COUNT = "SELECT count(name) FROM pets"
ENDLESS = "WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n) SELECT %s FROM n"


@pytest.fixture(autouse=True)
def own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))


def write_database(path, script=SCRIPT):
    path.parent.mkdir(parents=True, exist_ok=True)
    with closing(sqlite3.connect(path)) as database:
        database.executescript(script)
    return path


@pytest.mark.parametrize(
    ("reference", "query", "outcome"),
    [
        ("SELECT name FROM pets", "SELECT name AS n FROM pets ORDER BY 1;", "passed"),
        ("SELECT name FROM pets ORDER BY 1", "SELECT name FROM pets", "wrong_answer"),
        ("SELECT age FROM pets", "SELECT DISTINCT age FROM pets", "wrong_answer"),
        ("SELECT age FROM pets", "SELECT age, name FROM pets", "wrong_answer"),
        ("SELECT age FROM pets", "SELECT age * 1.0 FROM pets", "passed"),
        ("SELECT age FROM pets", "SELECT age || '' FROM pets", "wrong_answer"),
        ("SELECT sum(weight) FROM pets", "SELECT sum(weight * 3) / 3 FROM pets", "passed"),
        ("SELECT sum(weight) FROM pets", "SELECT 0.6", "wrong_answer"),
        ("SELECT 0.1 + 0.2 - 0.3", "SELECT 0.1 - 0.3 + 0.2", "passed"),
        ("SELECT 1", "SELECT value FROM json_each('[1]')", "passed"),
        ("SELECT x'00'", "SELECT '00'", "wrong_answer"),
        ("SELECT 1", "SELECT nothing FROM pets", "compile_error"),
        ("SELECT 1", "SELECT 1; SELECT 1", "compile_error"),
        ("SELECT 1", "-- nothing", "compile_error"),
        ("SELECT 1", "SELECT abs(-9223372036854775808)", "runtime_error"),
        ("SELECT 1", ENDLESS % "count(*)", "timeout"),
        ("SELECT 1", ENDLESS % "zeroblob(1000)", "output_limit"),
        ("SELECT nothing", "SELECT 1", "problem_error"),
    ],
)
def test_rows_are_compared(reference, query, outcome):
    fields = {"database": SCRIPT, "reference": reference, "limits": {"wall_s": 0.5}}
    verdict = judged(fields, f"Here:\n```sql\n{query}\n```")
    assert verdict["outcome"] == outcome, verdict["diagnostics"]


@pytest.mark.parametrize(
    "query",
    [
        "ATTACH 'other.db' AS other",
        "DELETE FROM pets RETURNING 1",
        "WITH a AS (SELECT 1) INSERT INTO pets (age) SELECT * FROM a",
        "UPDATE sqlite_master SET sql = ''",
        "CREATE TEMP TABLE t (x)",
        "PRAGMA query_only = OFF",
        "VACUUM INTO 'copy.db'",
        "SELECT load_extension('libc.so.6')",
    ],
)
def test_nothing_but_reading_is_allowed(query, tmp_path):
    database = write_database(tmp_path / "pets.db")
    before = database.read_bytes()
    fields = {"database": str(database), "reference": "SELECT 1 WHERE 0"}
    assert judged(fields, query)["reward"] == 0
    assert database.read_bytes() == before


@pytest.mark.parametrize(
    ("query", "ordered"),
    [
        ("select a from t order\nby a", True),
        ("SELECT * FROM (SELECT a FROM t ORDER BY a LIMIT 1)", False),
        ("SELECT rank() OVER (ORDER BY a), 'order by', \"order\" FROM t -- order by", False),
        ("SELECT ')' FROM t UNION SELECT b FROM u ORDER BY 1", True),
    ],
)
def test_only_the_outermost_order_counts(query, ordered):
    assert is_ordered(query) == ordered


@pytest.mark.parametrize(
    ("folder", "row"),
    [
        ("database", {"query": "SELECT count(*) FROM pets", "query_toks": [], "sql": {}}),
        ("dev_databases", {"SQL": "SELECT count(*) FROM pets", "evidence": "Count rows."}),
    ],
)
def test_the_files_of_spider_and_bird_are_read_as_they_are(folder, row, tmp_path):
    source = tmp_path / "dev.json"
    source.write_text(json.dumps([{"db_id": "zoo", "question": "How many pets?", **row}]))
    with pytest.raises(
        InputError, match=r"row 1: field 'db_id': cannot find the database zoo/zoo\.sqlite"
    ):
        read_problems(str(source))
    write_database(tmp_path / folder / "zoo" / "zoo.sqlite")
    [problem] = read_problems(str(source))
    assert problem.prompt.count("CREATE TABLE pets") == 1 and "INSERT" not in problem.prompt
    assert ("Hint: Count rows." in problem.prompt) == ("evidence" in row)
    assert verify_completion(problem, COUNT)["outcome"] == "passed"
    [[question, answer]] = read_sft(str(source))
    assert question["content"] == problem.prompt
    assert verify_completion(problem, answer["content"])["outcome"] == "passed"
    assert problem.prompt.endswith("query in a ```sql block.")
    assert problem.limits.wall_s == (30 if "evidence" in row else None)
    for protocol, outcome in (("official", "passed"), ("own", "wrong_answer")):
        settings = load_settings(
            None, {"benchmark.prompts": str(source), "benchmark.protocol": protocol}
        )
        [measured] = problems_to_measure(settings).problems
        assert verify_completion(measured, "SELECT 4")["outcome"] == outcome
        assert describe_protocol(settings, [measured]).name == protocol


def test_a_run_is_identified_by_the_content_of_its_database(tmp_path):
    def read(folder, script):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "pets.sql").write_text(script, encoding="utf-8-sig", newline="\r\n")
        row = {
            "prompt": "How many?",
            "database": "pets.sql",
            "reference": "SELECT count(*) FROM pets",
        }
        (tmp_path / folder / "rows.jsonl").write_text(json.dumps(row))
        return read_problems(str(tmp_path / folder / "rows.jsonl"))

    first, moved, other = (
        read("a", SCRIPT),
        read("b", SCRIPT),
        read("c", f"{SCRIPT}DELETE FROM pets"),
    )
    assert prompts_digest(first) == prompts_digest(moved) != prompts_digest(other)
    (tmp_path / "a" / "pets.sql").unlink()
    assert verify_completion(first[0], COUNT)["outcome"] == "passed"
    with pytest.raises(InputError, match=r"pets\.sql: expected a SQLite file or a script"):
        read("d", f"{SCRIPT} ATTACH '{tmp_path}/x.db' AS x;")


def test_what_a_write_ahead_log_holds_is_part_of_the_database(tmp_path):
    with closing(sqlite3.connect(tmp_path / "open.db")) as database:
        database.executescript(f"PRAGMA journal_mode = WAL; {SCRIPT}")
        fields = {"database": str(tmp_path / "open.db"), "reference": "SELECT count(*) FROM pets"}
        assert judged(fields | {"comparison": "bird"}, "SELECT 4")["outcome"] == "passed"


def test_a_query_in_another_column_is_read_and_a_missing_one_is_refused(tmp_path):
    row = {"question": "How many?", "database": SCRIPT, "sql": COUNT}
    (source := tmp_path / "rows.jsonl").write_text(json.dumps(row))
    assert read_problems(str(source))[0].test_code == COUNT
    source.write_text(json.dumps({"prompt": "How many?", "database": SCRIPT, "reference": ""}))
    with pytest.raises(InputError, match="a query in 'reference'"):
        read_problems(str(source))


@pytest.mark.parametrize("fault", ["INSERT pets;", "SELECT '\0';"])
def test_an_error_in_a_script_names_its_line(fault):
    trigger = "CREATE TRIGGER t AFTER DELETE ON pets BEGIN SELECT ';'; END;"
    with pytest.raises(InputError, match="line 4: "):
        schema_of(f"{SCRIPT}\n{trigger} -- it's fine;\n{fault}")


def as_bird(queries, database="zoo"):
    entries = {n: f"{query}\t----- bird -----\t{database}" for n, query in enumerate(queries)}
    return json.dumps(dict(reversed(entries.items())), indent=4)


@pytest.mark.parametrize(("name", "write"), [("pred.sql", "\r\n".join), ("pred.json", as_bird)])
def test_predictions_are_matched_with_questions_by_their_position(name, write, tmp_path):
    write_database(tmp_path / "database/zoo/zoo.sqlite")
    rows = [{"db_id": "zoo", "question": question, "query": COUNT} for question in "ABA"]
    (source := tmp_path / "dev.json").write_text(json.dumps(rows))

    def read(text):
        (tmp_path / name).write_text(text, encoding="utf-8-sig")
        job = plan(load_settings(None, {}), tmp_path / name, str(source), tmp_path / "v.parquet")
        samples = read_samples(job.source, job.problems, order=job.order)
        return [([*job.problems].index(each["problem_id"]), each["code"]) for each in samples]

    assert read(write(["SELECT 1", "", "SELECT 3"])) == [(0, "SELECT 1"), (1, ""), (0, "SELECT 3")]
    with pytest.raises(InputError, match=r"each of the 3 questions in .*, found 1"):
        read(write(["SELECT 1"]))
    with pytest.raises(InputError, match="entry 0: expected database 'zoo', found 'farm'"):
        read(as_bird([COUNT] * 3, "farm"))


def test_a_misspelt_judge_is_named_before_the_fields_that_depend_on_it(tmp_path):
    row = {"prompt": "How many?", "judge": "SQL ", "database": SCRIPT, "reference": COUNT}
    (source := tmp_path / "rows.jsonl").write_text(json.dumps(row))
    with pytest.raises(InputError, match=r"field 'judge': expected one of .*, found 'SQL '"):
        read_problems(str(source))
