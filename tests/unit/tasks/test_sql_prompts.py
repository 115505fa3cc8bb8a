"""The `sql` settings give SFT, sampling and a user's new question the same prompt."""

import json
import sqlite3
from contextlib import closing
from types import SimpleNamespace

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from haloforge.cli.main import cli
from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.adapter import AdapterInfo
from haloforge.runtime.prompts import require_sql_prompts_as_trained
from haloforge.store.layout import INFO_FILE
from haloforge.tasks.benchmark_problems import problems_to_measure, read_source
from haloforge.tasks.problems import read_problems
from haloforge.tasks.sft import read_sft
from haloforge.tasks.sql.normalizing import normalized
from haloforge.tasks.sql.schemas import compact_schema, literal, mentioned_values
from haloforge.tasks.sql.settings import DEFAULT_SQL_SETTINGS, SqlSettings
from haloforge.verify.sql.running import Source

SCRIPT = """CREATE TABLE City (Id INTEGER PRIMARY KEY, Name TEXT, Code TEXT);
CREATE TABLE "Order" (Id INT, City REFERENCES City, "Unit Price" REAL, Änderung AS (Id + 1));
CREATE VIEW Names AS SELECT Name FROM City;
CREATE VIEW Broken AS SELECT * FROM gone;
INSERT INTO City VALUES (1, 'Dubai', 'ARE'), (2, 'L''Aquila', 'ITA'), (3, 'San Remo', 'ITA');"""
SOURCE = Source(":memory:", SCRIPT)
QUESTION, QUERY = "Where is dubai?", 'SELECT T1.Code FROM City AS T1 WHERE Name  =  "Dubai";'
COMPACT = "sql.schema_format=compact", "sql.matched_values=2", "sql.normalize_references=true"


@pytest.fixture(params=["own", "spider"])
def rows(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "shop").mkdir()
    with closing(sqlite3.connect("shop/shop.sqlite")) as database:
        database.executescript(SCRIPT)
    named = {"db_id": "shop"} if request.param == "spider" else {"database": "shop/shop.sqlite"}
    (tmp_path / "rows.jsonl").write_text(json.dumps({"question": QUESTION, "query": QUERY} | named))
    return str(tmp_path / "rows.jsonl")


def test_the_compact_schema_has_all_that_a_query_can_name():
    assert compact_schema(SOURCE, 1).splitlines() == [
        "table city: id (key), name ('Dubai'), code ('ITA')",
        'table "order": id, city (= city.id), "unit price", Änderung',
        "table names: name",
    ]


def test_mentioned_values_are_spelled_as_in_the_database():
    question = "Which 2 are in ITA, l'aquila or SAN REMO?"
    expected = ["city.name = 'L''Aquila'", "city.name = 'San Remo'", "city.code = 'ITA'"]
    assert mentioned_values(SOURCE, question, 9) == expected
    assert mentioned_values(SOURCE, question, 1) == expected[:1]


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        (QUERY, "select city.code from city where name = 'Dubai'"),
        (
            'SELECT T1.Id FROM City AS T1 EXCEPT SELECT T1.[Unit Price] FROM "Order" T1',
            'select city.id from city except select "order"."unit price" from "order"',
        ),
        (
            "SELECT A.Id , B.Id FROM City A JOIN City B ON A.Id>=B.Id",
            "select a.id, b.id from city a join city b on a.id >= b.id",
        ),
        (  # without its aliases it would still run, with another meaning
            "SELECT ( SELECT MAX(B.Id) FROM City B WHERE B.Code=A.Code ) FROM City A",
            "select (select max(b.id) from city b where b.code = a.code) from city a",
        ),
        ("SELECT Id FROM City -- some\nWHERE Id > 1", None),
        ("SELECT Nothing FROM", None),
        ("DROP TABLE City", None),
    ],
)
def test_a_reference_is_rewritten_only_if_its_meaning_stays(query, expected):
    assert normalized(query, SOURCE) == (expected or query)


@given(st.text("aÄ T1.,=;()'\"`[]-\n"))
def test_strings_are_never_rewritten_and_no_text_raises(text):
    query = f"SELECT {literal(text)}, T1.Id FROM City AS T1"
    assert normalized(query, SOURCE) == f"select {literal(text)}, city.id from city"
    assert normalized(f"FROM {text}", SOURCE) == f"FROM {text}"


@pytest.mark.parametrize("chosen", [(), COMPACT, (*COMPACT, "sql.schema_linking=true")])
def test_every_stage_has_the_same_prompt(rows, chosen):
    settings = load_settings(None, {"benchmark.prompts": rows}, chosen)
    [problem], [plain] = problems_to_measure(settings).problems, read_problems(rows)
    [[question, answer]] = read_sft(rows, sql=settings.sql)
    words = ["data", "sql-prompt", "shop/shop.sqlite", QUESTION, *(f"--set={s}" for s in chosen)]
    assert question["content"] == problem.prompt == CliRunner().invoke(cli, words).stdout[:-1]
    assert read_source(rows, settings) == [problem]
    assert answer["content"] == f"```sql\n{problem.reference['sql']}\n```"
    assert (problem.problem_id, problem.test_code) == (plain.problem_id, QUERY)
    assert problem.prompt.endswith("Values: city.name = 'Dubai'") == bool(chosen)


@pytest.mark.parametrize("journal", ["DELETE", "WAL"])
def test_cached_prompts_follow_a_database_that_changes(rows, journal):
    with closing(sqlite3.connect("shop/shop.sqlite")) as database:
        database.execute(f"PRAGMA journal_mode = {journal}")
        for table in ("Pets", "Toys", "Games"):
            database.execute(f"CREATE TABLE {table} (Name TEXT)")
            assert table in read_problems(rows)[0].prompt
            assert table in read_sft(rows)[0][0]["content"]


def test_conversations_without_their_database_cannot_show_values(rows, tmp_path):
    (tmp_path / "sft.jsonl").write_text(json.dumps({"messages": read_sft(rows)[0]}))
    sql = SqlSettings(schema_format="compact", normalize_references=True)
    assert [*read_sft("sft.jsonl", sql=sql)] == [*read_sft(rows, sql=sql)]
    with pytest.raises(InputError, match="line 1: field 'database' is missing"):
        read_sft("sft.jsonl", sql=SqlSettings(schema_format="compact", example_values=1))


def test_other_prompts_than_in_training_are_refused_unless_chosen(rows, tmp_path):
    sql = SqlSettings(schema_format="compact")
    info = {name: "" for name, field in AdapterInfo.model_fields.items() if field.is_required()}
    (tmp_path / INFO_FILE).write_text(json.dumps(info | {"config": {"sql": sql.model_dump()}}))
    policy, problems = SimpleNamespace(folder=tmp_path, name="m"), read_problems(rows)
    require_sql_prompts_as_trained(policy, problems, sql)
    require_sql_prompts_as_trained(
        policy, problems, SqlSettings(**DEFAULT_SQL_SETTINGS.model_dump())
    )
    with pytest.raises(InputError, match=r"add --set sql.schema_format=compact$"):
        require_sql_prompts_as_trained(policy, problems, DEFAULT_SQL_SETTINGS)


def test_slow_formatting_shows_progress(rows, monkeypatch, capsys):
    monkeypatch.setattr("haloforge.console.stages._PLAIN_SECONDS", 0)
    read_source(rows, load_settings(None, {}, COMPACT))
    assert "writing SQL prompts: 1/1 rows" in capsys.readouterr().err
