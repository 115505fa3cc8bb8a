"""`halo-forge demo`: its problems, its recipe, and what it shows at the end."""

import io
from importlib.resources import files
from pathlib import Path

from haloforge.cli.render.before_after import before_and_after
from haloforge.config import load_settings
from haloforge.stages.preflight import check_pipeline
from haloforge.store.shards import ShardWriter
from haloforge.tasks.problems import STARTER_SPLITS, bundled_problems
from haloforge.tasks.sft import read_sft
from haloforge.verify.settings import VerifySettings
from tests.support.builders.results import judged, problems

RECIPE = Path(str(files("haloforge") / "recipes" / "demo.yaml"))


def printed(problem, stdin):
    """What the problem's Python reference prints, run here: it is ours."""
    out = io.StringIO()
    lines = iter(stdin.splitlines())
    exec(
        problem.reference["python"],
        {"input": lambda: next(lines), "print": lambda *words: print(*words, file=out)},
    )
    return out.getvalue()


def test_no_formula_is_in_two_splits_and_each_reference_is_right():
    probes = ["3 -5 8", "-7 11 2", "20 4 -9", "1 30 6", "-13 -2 17"]
    found = {}
    for split in STARTER_SPLITS:
        for problem in bundled_problems("formulas", split):
            assert all(printed(problem, test.stdin) == test.stdout for test in problem.tests)
            numbers = len(problem.tests[0].stdin.split())
            inputs = (" ".join(probe.split()[:numbers]) for probe in probes)
            formula = (str(numbers), *(printed(problem, given) for given in inputs))
            assert formula not in found, (problem.problem_id, found[formula])
            found[formula] = problem.problem_id
    assert len(found) == 156


def test_the_recipe_is_accepted_and_measures_what_it_does_not_train_on():
    settings = load_settings(RECIPE)
    check_pipeline(settings)  # which refuses problems that are on both sides
    assert settings.benchmark.prompts == "formulas/test"
    rows = read_sft(settings.sft.data, settings.language, limit=settings.sft.limit)
    assert len(rows) == 24
    assert rows[0][-1]["content"].startswith("```python\n")


def test_a_problem_before_and_after_shows_a_program_that_failed_and_one_that_passes(tmp_path):
    asked = problems(3, language="python")
    outcomes = {
        "before": {0: ["passed"], 1: ["wrong_answer", "compile_error"], 2: ["wrong_answer"]},
        "after": {0: ["passed"], 1: ["passed", "passed"], 2: ["wrong_answer"]},
    }
    for name, by_problem in outcomes.items():
        with ShardWriter(tmp_path / name) as shards:
            for number, found in by_problem.items():
                for index, outcome in enumerate(found):
                    text = f"```python\nprint('{name} {number}\x1b[2J')\n```"
                    row = judged(number, index, outcome, text)
                    shards.add(row.sample, row.verdict)

    def told(after):
        return before_and_after(asked, tmp_path / "before", tmp_path / after, VerifySettings())

    text = told("after")
    before, after = text.split("\nafter: passed")
    assert "before: wrong answer" in before or "before: compile error" in before
    assert "print('before 1␛[2J')" in before and "print('after 1␛[2J')" in after
    assert told("before") is None
    asked[1] = asked[1].model_copy(update={"prompt": "a table\n" * 900 + "The question?"})
    assert "The question?" in told("after") and len(told("after")) < 3000
