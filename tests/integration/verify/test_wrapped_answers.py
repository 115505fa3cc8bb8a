"""However a model wraps a program, its verdict stays: of right ones and of wrong ones."""

import pytest
import yaml

from haloforge.tasks.problems import STARTER_SPLITS, starter_problems
from tests.support.builders.wrapping import differing, humaneval_problems
from tests.support.judging import verify_completion
from tests.support.paths import FIXTURES

pytestmark = pytest.mark.compiler
WRONG_PROGRAMS = FIXTURES / "starter_wrong_programs.yaml"
SEEDS = 2


def bundled(language):
    return [
        problem.model_copy(update={"language": language})
        for split in STARTER_SPLITS
        for problem in starter_problems(split)
    ]


@pytest.mark.timeout(900)
def test_references_of_humaneval_pass():
    problems = humaneval_problems()
    assert len(problems) == 164
    assert [found for p in problems for found in differing(p, p.reference["python"], SEEDS)] == []


def test_solutions_of_humaneval_without_what_the_prompt_gives_pass():
    """The body alone, and the function without the imports and helpers before it."""
    data = pytest.importorskip("human_eval.data")
    rows = data.read_problems()
    found = []
    for problem in humaneval_problems():
        row = rows[problem.problem_id]
        head = row["prompt"].rindex(f"def {row['entry_point']}(")
        alone = row["prompt"][head:] + row["canonical_solution"]
        for code in (row["canonical_solution"], alone):
            verdict = verify_completion(problem, f"Sure:\n```python\n{code}```")
            if verdict["outcome"] != "passed":
                found.append((problem.problem_id, code, verdict["diagnostics"]))
    assert found == []


@pytest.mark.parametrize("language", ["python", "cpp"])
@pytest.mark.timeout(1200)
def test_references_of_the_bundled_problems_pass(language):
    problems, seeds = bundled(language), SEEDS if language == "python" else 1
    assert [found for p in problems for found in differing(p, p.reference[language], seeds)] == []


def test_wrong_programs_are_found_wrong():
    problems = {(p.problem_id, p.language): p for p in [*bundled("python"), *bundled("cpp")]}
    rows = yaml.safe_load(WRONG_PROGRAMS.read_text("utf-8"))
    for row in rows:
        problem = problems[row["problem_id"], row["language"]]
        assert differing(problem, row["program"], SEEDS, expected="wrong_answer") == []
