"""Mines small projects in this process."""

from haloforge.config import load_settings
from haloforge.data.mine.mine import mine
from haloforge.data.mine.miner import Choices
from haloforge.tasks.problems import read_problems
from tests.support.judging import verify_completion
from tests.support.shop import write_project


def _mine(location, output, environment, choices):
    settings = load_settings(None, {"verify.environment": environment} if environment else {}, ())
    summary = mine(str(location), output, choices, settings, lambda text: len(text) // 4)
    return summary, read_problems(str(output))


def mined(folder, files, environment=None, location=None, **choices):
    """Writes `files` into the subfolder `project`, and returns the summary and the problems."""
    write_project(folder / "project", files)
    choices = Choices(**{"kind": "bugs", "bugs_per_function": 1, "test_fraction": 0, **choices})
    return _mine(location or folder / "project", folder / "p.jsonl", environment, choices)


def mined_from(project, environment=None, **choices):
    """Returns the summary, and the problems by function."""
    choices = Choices(test_fraction=0, **choices)
    summary, problems = _mine(project, project.with_suffix(".jsonl"), environment, choices)
    return summary, {each.function: each for each in problems}


def outcome(problem, code):
    return verify_completion(problem, f"```python\n{code}\n```")["outcome"]


def area_problem(project, environment=None, **choices):
    """Returns the problem of a project from `small_projects`, if it tells right from wrong."""
    summary, problems = mined_from(project, environment, **choices)
    assert not summary.tests_left_out
    outcomes = [outcome(problems["area"], f"return side{end}") for end in ("**2", " * 3")]
    assert outcomes == ["passed", "wrong_answer"]
    return problems["area"]
