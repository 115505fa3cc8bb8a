"""Writes a small text-to-SQL task for `sql.yaml` into the folder that its argument names.

Each database has one table. The held-out problems ask the same kinds of questions about tables
that training never sees.
"""

import json
import random
import sys
from pathlib import Path

# A table, then its columns: a name, a category with its values, and two numbers.
TABLES = {
    "sft": [
        "books title genre=poetry,crime,travel pages year",
        "players name team=red,blue,green goals age",
    ],
    "train": [
        "products label category=tools,toys,food price stock",
        "employees surname department=sales,legal,design salary tenure",
        "cities city region=north,south,east population altitude",
        "cars model fuel=diesel,petrol,electric mileage seats",
        "songs track mood=calm,happy,sad duration plays",
        "plants species habitat=forest,desert,marsh height lifespan",
    ],
    "test": [
        "ships vessel port=oslo,lisbon,dublin tonnage crew",
        "recipes dish course=starter,main,dessert calories minutes",
        "hotels hotel district=harbour,centre,airport rooms stars",
        "rivers river continent=asia,africa,europe length depth",
        "films film studio=alpha,beta,gamma budget runtime",
    ],
}
QUESTIONS = {
    "How many {t} have {a} greater than {n}?": "SELECT COUNT(*) FROM {t} WHERE {a} > {n}",
    "How many {t} have the {c} '{v}'?": "SELECT COUNT(*) FROM {t} WHERE {c} = '{v}'",
    "List the {name} of all {t} with {b} below {n}.": "SELECT {name} FROM {t} WHERE {b} < {n}",
    "What is the average {a} of the {t} whose {c} is '{v}'?": (
        "SELECT AVG({a}) FROM {t} WHERE {c} = '{v}'"
    ),
    "What is the total {b} of all {t}?": "SELECT SUM({b}) FROM {t}",
    "Which {name} has the highest {a}?": "SELECT {name} FROM {t} ORDER BY {a} DESC LIMIT 1",
    "List the {name} of the 3 {t} with the lowest {b}.": (
        "SELECT {name} FROM {t} ORDER BY {b} LIMIT 3"
    ),
    "Show each {c} and its number of {t}.": "SELECT {c}, COUNT(*) FROM {t} GROUP BY {c}",
    "Show each {c} and its highest {b}.": "SELECT {c}, MAX({b}) FROM {t} GROUP BY {c}",
    "How many different values of {c} are there?": "SELECT COUNT(DISTINCT {c}) FROM {t}",
    "List the {name} of the {t} whose {c} is '{v}' and whose {a} is at least {n}.": (
        "SELECT {name} FROM {t} WHERE {c} = '{v}' AND {a} >= {n}"
    ),
    "List the {name} of the {t} whose {a} is above the average.": (
        "SELECT {name} FROM {t} WHERE {a} > (SELECT AVG({a}) FROM {t})"
    ),
}
ROWS = 40


def problems_of(description: str, folder: Path) -> list[dict[str, str]]:
    """Writes the script of one database into `folder`, and returns its problems."""
    table, name, category, first, second = description.split()
    category, _, listed = category.partition("=")
    draw, values = random.Random(table), listed.split(",")
    firsts, seconds = (draw.sample(range(1, 100), ROWS) for _ in range(2))  # so no two rows tie
    rows = (
        repr((f"{name} {number}", draw.choice(values), a, b))
        for number, (a, b) in enumerate(zip(firsts, seconds, strict=True))
    )
    (folder / f"{table}.sql").write_text(
        f"CREATE TABLE {table} ({name} TEXT, {category} TEXT, {first} INTEGER, {second} INTEGER);\n"
        f"INSERT INTO {table} VALUES {', '.join(rows)};\n"
    )
    problems = []
    for question, query in QUESTIONS.items():
        words = {"t": table, "name": name, "c": category, "a": first, "b": second}
        words |= {"v": draw.choice(values), "n": str(draw.randrange(30, 70))}
        prompt = f"{question.format(**words)} Answer with one SQL query."
        row = {"prompt": prompt, "database": f"{table}.sql", "reference": query.format(**words)}
        problems.append(row)
    return problems


def main(folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for part, tables in TABLES.items():
        rows = [row for table in tables for row in problems_of(table, folder)]
        (folder / f"{part}.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
        print(f"{folder / part}.jsonl: {len(rows)} problems")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
