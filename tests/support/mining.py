"""Mines small projects in this process."""

from haloforge.config import load_settings
from haloforge.data.mine.mine import Choices, mine
from haloforge.tasks.problems import read_problems
from tests.support.judging import verify_completion


def mined_from(project, environment=None, **choices):
    """The summary, and the problems by function."""
    settings = load_settings(None, {"verify.environment": environment}, ())
    output, choices = project.with_suffix(".jsonl"), Choices(test_fraction=0, **choices)
    summary = mine(str(project), output, choices, settings, lambda text: len(text) // 4)
    return summary, {each.function: each for each in read_problems(str(output))}


def outcome(problem, code):
    return verify_completion(problem, f"```python\n{code}\n```")["outcome"]


def area_problem(project, environment=None, **choices):
    """The problem of a project from `small_projects`, which must tell right from wrong."""
    summary, problems = mined_from(project, environment, **choices)
    assert not summary.tests_left_out
    outcomes = [outcome(problems["area"], f"return side{end}") for end in ("**2", " * 3")]
    assert outcomes == ["passed", "wrong_answer"]
    return problems["area"]
