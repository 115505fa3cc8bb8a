"""A benchmark says why samples fail, and in which language or source a model got worse."""

import random

import pytest

from haloforge.benchmark.compare import compare
from haloforge.benchmark.findings import comparison_tree
from haloforge.benchmark.scoring import score
from haloforge.cli.render.comparison import comparison_markdown
from haloforge.cli.render.tables import comparison_table, results_table
from haloforge.config import load_settings
from haloforge.verify.error_groups import error_group
from tests.support.builders.results import POLICY, judged, problems

MISMATCH = "warning: unused: `x`\nerror[E0308]: mismatched types\n --> main.rs:2:5\nerror[E0277]: a"
UNDEFINED = "# command-line-arguments\n./main.go:4:9: undefined: {}"
SETTINGS = load_settings(
    None, {"benchmark.samples": 1, "benchmark.k": [1], "benchmark.resamples": 500}
)


@pytest.mark.parametrize(
    ("diagnostics", "group"),
    [
        (MISMATCH, "E0308"),
        ("error: expected `;`, found `let`\n --> main.rs:3:1", "expected `;`"),
        ("main.ts(3,7): error TS2322: Type 'string' is not assignable", "TS2322"),
        ("Main.cs(4,9): error CS0103: The name `x' does not exist", "CS0103"),
        (UNDEFINED.format("sort"), "undefined"),
        (
            "./main.go:5:12: xs.length undefined (type []int has no field or method length)",
            "undefined",
        ),
        ("./main.go:6:2: n declared but not used", "declared but not used"),
        ("./main.go:7:9: too many return values\n\thave (int, int)", "too many return values"),
        ('./main.go:3:8: "fmt" imported and not used', "_ imported and not used"),
        (
            "a.cpp: In function 'f':\na.cpp:3:5: error: 'x' was not declared in this scope",
            "_ was not declared in this scope",
        ),
        (
            "Main.java:8: error: incompatible types: int cannot be converted to Long",
            "incompatible types",
        ),
        (
            "Main.java:9: error: variable n might not have been initialized",
            "variable might not have been initialized",
        ),
        ("Main.java:9: error: ';' expected", "`;` expected"),
        ('  File "main.py", line 2\nSyntaxError: invalid syntax', "invalid syntax"),
        ("", "compile_error"),
    ],
)
def test_compile_errors(diagnostics, group):
    assert error_group("compile_error", diagnostics) == group


@pytest.mark.parametrize(
    ("ending", "group"),
    [
        ("ended with status 1: IndexError: list index out of range", "IndexError"),
        (
            "thread 'main' (2) panicked at main.rs:24:97: index out of bounds: the len is 3",
            "panic: index out of bounds",
        ),
        (
            "thread 'main' panicked at 'attempt to divide by zero', main.rs:2:5",
            "panic: attempt to divide by zero",
        ),
        (
            "ended with status 2: panic: runtime error: index out of range [3] with length 3",
            "panic: index out of range with length N",
        ),
        (
            'ended with status 1: Exception in thread "main" java.lang.NullPointerException',
            "NullPointerException",
        ),
        ("died of signal 11 (Segmentation fault)", "Segmentation fault"),
        ("ended with status 3", "ended with status 3"),
    ],
)
def test_crashes(ending, group):
    assert error_group("runtime_error", f"test 1: f(3) {ending}") == group


def test_any_text_gets_a_short_name():
    draw = random.Random(0)
    pieces = [*"`'\"()[]{}:; \n\x1b7x", "error: ", "panic: ", "panicked at ", "a" * 5000]
    for _ in range(500):
        text = "".join(draw.choices(pieces, k=draw.randrange(30)))
        for outcome in ("compile_error", "runtime_error"):
            group = error_group(outcome, text)
            assert 0 < len(group) < 1100 and group.isprintable()
    assert error_group("passed", "error: x") is None and error_group("infra_error", "") is None


def result(*diagnostics):
    """A problem for each text, of which an empty one passes. The first 12 are in Go."""
    rows = [
        judged(n, 0, "compile_error" if text else "passed") for n, text in enumerate(diagnostics)
    ]
    for row, text in zip(rows, diagnostics, strict=True):
        row.verdict["diagnostics"] = text
    languages = ["go"] * 12 + ["rust"] * len(rows)
    asked = [
        each.model_copy(update={"language": language, "source": f"set {n % 2}, line {n}"})
        for n, (each, language) in enumerate(zip(problems(len(rows)), languages, strict=False))
    ]
    return score(POLICY, asked, rows, SETTINGS)


@pytest.fixture
def results():
    before = result(*[""] * 12, *[MISMATCH] * 20)
    after = result(*map(UNDEFINED.format, "abcdefghij"), "", "", MISMATCH, *[""] * 19)
    return {"before": before, "after": after}


def test_a_comparison_names_the_groups_that_changed_most(results):
    errors = comparison_tree(compare(results))["errors"]
    assert [(row["group"], row["samples"]) for row in errors] == [
        ("E0308", {"before": 20, "after": 1}),
        ("undefined", {"before": 0, "after": 10}),
    ]
    assert "| E0308 | 20 | 1 | -59.4% | error[E0308]: mismatched types |" in comparison_markdown(
        compare(results)
    )
    assert results["after"].errors["undefined"].samples == 10


def test_a_fall_in_one_language_is_named_although_the_whole_score_rises(results):
    comparison = compare(results)
    assert comparison.pairs["after"].differences["pass@1"].mean > 0
    parts = comparison_tree(comparison)["parts"]["after"]
    assert {name: part["problems"] for name, part in parts.items()} == {
        "go": 12,
        "rust": 20,
        "set 0": 16,
        "set 1": 16,
    }
    for text in (
        comparison_table(comparison),
        comparison_markdown(comparison),
        results_table(results),
    ):
        assert text.count("significantly worse") == 1
        assert "after is significantly worse than before on go: -83.3" in text


def test_an_older_result_is_compared_without_groups(results):
    results["before"] = results["before"].model_copy(update={"errors": None})
    assert "error group" not in comparison_table(compare(results))
