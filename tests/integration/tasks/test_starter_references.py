"""The bundled problems before the real judge: their references pass, wrong programs fail."""

import pytest
import yaml

from haloforge.schema import Outcome
from haloforge.tasks.problems import STARTER_SPLITS, starter_problems
from haloforge.verify.references import check_references
from haloforge.verify.settings import VerifySettings
from tests.support.judging import verify_completion
from tests.support.paths import FIXTURES

pytestmark = pytest.mark.compiler
WRONG_PROGRAMS = FIXTURES / "starter_wrong_programs.yaml"
SETTINGS = VerifySettings(run_wall_s=10, cache=False)  # a busy machine is no fault of a reference


@pytest.fixture(scope="module")
def by_id():
    return {
        problem.problem_id: problem
        for split in STARTER_SPLITS
        for problem in starter_problems(split)
    }


def test_all_references_pass(by_id):
    checked = check_references(list(by_id.values()), SETTINGS)
    assert len(checked) == 2 * len(by_id)
    failed = [
        (problem_id, language, verdict.outcome, verdict.diagnostics)
        for problem_id, language, verdict in checked
        if verdict.outcome != Outcome.PASSED or verdict.warnings
    ]
    assert failed == []


def test_wrong_programs_fail(by_id):
    rows = yaml.safe_load(WRONG_PROGRAMS.read_text("utf-8"))
    passed_unduly = []
    for row in rows:
        problem = by_id[row["problem_id"]].model_copy(update={"language": row["language"]})
        completion = f"```{row['language']}\n{row['program']}```"
        verdict = verify_completion(problem, completion, settings=SETTINGS)
        if verdict["outcome"] != Outcome.WRONG_ANSWER:
            passed_unduly.append((row["problem_id"], verdict["outcome"], verdict["diagnostics"]))
        else:
            assert 0 <= verdict["tests_passed"] < verdict["tests_total"]
    assert passed_unduly == []
