"""Schema linking names the tables and columns that a question's words match."""

import sqlite3
from contextlib import closing

import pytest
from hypothesis import given
from hypothesis import strategies as st

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.tasks.sql.formatting import prompt_for
from haloforge.tasks.sql.linking import linked
from haloforge.tasks.sql.settings import SqlSettings
from haloforge.verify.sql.running import Source

SCRIPT = """CREATE TABLE Cities (Id INTEGER PRIMARY KEY, Name TEXT, Pop INT);
CREATE TABLE Customer (Id INTEGER PRIMARY KEY, FirstName TEXT, last_name TEXT,
    Home REFERENCES Cities, Friend REFERENCES Customer);
CREATE TABLE "Order" (Day, Serial, Buyer REFERENCES Customer, "Unit Price",
    PRIMARY KEY (Day, Serial));
CREATE TABLE Refund (Reason, D, N, FOREIGN KEY (D, N) REFERENCES "Order");
CREATE TABLE Review (customer_id INT, Stars INT);
CREATE TABLE Weather (Rain REAL);
INSERT INTO Cities VALUES (1, 'Paris', 2), (2, 'San Remo', 1);
INSERT INTO Customer VALUES (1, 'Paris', 'Lee', 2, NULL);"""
SOURCE = Source(":memory:", SCRIPT)


@pytest.mark.parametrize(
    ("question", "tables", "columns"),
    [
        ("What is the population of each city?", "Cities", "Pop"),
        (
            "First and last names of customers, in descending order",
            "Customer",
            "FirstName last_name",
        ),
        ("How many customers live in San Remo?", "Cities Customer", ""),
        ("Total unit price by city", "Cities Customer Order", "Unit Price"),
        ("The last name with the most stars", "Customer Review", "last_name Stars"),
        ("How many are there?", "", ""),
    ],
)
def test_the_fewest_joined_tables_explain_the_question(question, tables, columns):
    found = linked(SOURCE, question)
    assert " ".join(sorted(found.joins)) == tables
    assert " ".join(name for _, name in found.columns) == columns


def test_a_key_of_several_columns_is_joined_on_all_of_them():
    assert [*linked(SOURCE, "The reason and the unit price").lines()] == [
        'Likely columns: refund.reason, "order"."unit price"',
        'Likely tables: "order" join refund '
        'on "order".day = refund.d and "order".serial = refund.n',
    ]


def test_a_value_is_shown_for_the_linked_table():
    settings = SqlSettings(schema_format="compact", matched_values=3, schema_linking=True)
    assert prompt_for(SCRIPT, "The population of Paris?", settings).splitlines()[-3:] == [
        "Likely columns: pop",
        "Likely tables: cities",
        "Values: cities.name = 'Paris'",
    ]


@given(st.lists(st.sampled_from(SCRIPT.split()) | st.text(max_size=4)))
def test_the_hints_of_any_question_form_a_query_that_runs(words):
    hints = dict(line.split(": ") for line in linked(SOURCE, " ".join(words)).lines())
    columns, tables = hints.get("Likely columns", "1"), hints.get("Likely tables", "(select 1)")
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript(SCRIPT)
        found = database.execute(f"select {columns} from {tables}")
        assert len(found.description) == len(columns.split(","))


def test_linking_needs_the_compact_schema():
    with pytest.raises(InputError, match=r"schema_linking needs sql\.schema_format=compact"):
        load_settings(None, {}, ["sql.schema_linking=true"])


def test_a_number_matches_only_as_a_whole():
    source = Source(":memory:", "CREATE TABLE t (sales_2020, sales_2021)")
    assert linked(source, "Is 2021 above 202?").columns == [("t", "sales_2021")]


@pytest.mark.parametrize("question", ["Which are past_due?", "Which are past due?"])
def test_a_value_with_an_underscore_finds_its_table(question):
    source = Source(":memory:", "CREATE TABLE t (state); INSERT INTO t VALUES ('past_due')")
    assert [*linked(source, question).joins] == ["t"]
