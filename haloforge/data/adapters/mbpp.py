"""The adapter for MBPP (Austin et al. 2021), its sanitized subset, and MBPP+ (Liu et al. 2023).

It reads these forms of rows:
- `google-research-datasets/mbpp` on the Hub, in the configs `full` and `sanitized` (dataset card at
  revision 4bb6404). The column `challenge_test_list` is not used.
- `evalplus/mbppplus` (dataset card at revision 17b81cd).
- The JSON Lines files that EvalPlus releases (see `haloforge/tasks/suites/evalplus.py`).
- Rows with `task_id`, `prompt`, `tests`, `entry_point`, `test_count` and `solution`.

Each row becomes a problem with tests, and a conversation for SFT.
"""

import ast
from typing import Any

from haloforge.data.adapters.numpy_free import without_numpy
from haloforge.files.rows import Row
from haloforge.languages.python_parser import parse_module
from haloforge.tasks.forms.adapter import (
    Adapted,
    Adapter,
    Options,
    no_problem,
    shape,
    solved,
    turns,
    with_unix_line_ends,
)
from haloforge.tasks.forms.fields import text, texts, wrong
from haloforge.tasks.suites.evalplus import mbpp_plus
from haloforge.tasks.suites.mbpp import TASK, TEST_IDS, VALIDATION_IDS
from haloforge.tasks.suites.protocol import INSTRUCT
from haloforge.tasks.tested_names import asserts_of, hidden_names, shown_asserts, with_names_shown
from haloforge.verify.extraction.extract import names_called

# Each shape is one form that rows can have: its required columns, and then its optional ones.
FULL = shape("task_id text code test_list", "test_setup_code challenge_test_list")
PROMPT = shape("task_id prompt code test_list", "test_setup_code challenge_test_list")
SANITIZED = shape("task_id prompt code test_list test_imports", "source_file")
PLUS = shape("task_id prompt code test_list test_imports test", "source_file")
SOLVED = shape("task_id prompt tests solution", "entry_point test_count")
RELEASE = shape(
    "task_id prompt entry_point canonical_solution base_input plus_input atol", "contract assertion"
)
SPLITS = {
    "prompt": range(1, 11),
    "test": TEST_IDS,
    "validation": VALIDATION_IDS,
    "train": range(601, 975),
}
"""The task ids in each of MBPP's splits (section 2.1 of the paper, and the authors' README)."""


def adapt(row: Row, options: Options) -> Adapted:
    """Converts a row to a problem with its tests. The prompt shows just enough of the tests to
    reveal every name that the tests call."""
    if "base_input" in row:
        return _adapt_evalplus_release(row)
    code = with_unix_line_ends(text(row, "solution" if "solution" in row else "code"))
    question = text(row, "text" if "text" in row else "prompt")
    setup = [text(row, "test_setup_code"), *texts(row, "test_imports")]
    setup = [with_unix_line_ends(part) for part in setup if part.strip()]
    try:
        asserts = texts(row, "test_list") if "test_list" in row else asserts_of(text(row, "tests"))
        test_code = _test_code(row, [*setup, *asserts])
        called_names = names_called(test_code, None)
        entry_point = _entry_point(asserts, called_names)
    except (SyntaxError, ValueError) as error:
        return no_problem(str(error), _split(row))
    visible_asserts = shown_asserts(asserts, called_names)
    prompt = TASK.format(text=question.strip(), tests="\n".join([*setup, *visible_asserts]))
    # At least one assert stays hidden, so that hard-coding the shown results cannot pass. Names
    # that only hidden asserts call are added to the prompt separately.
    if hidden_names("\n".join(visible_asserts), called_names):
        fields = {"prompt": prompt if visible_asserts else question.strip(), "test_code": test_code}
        fields = with_names_shown(fields)
        prompt = fields["prompt"]
        test_code = fields["test_code"]
    problem: dict[str, Any] = {
        "prompt": prompt,
        "judge": "function",
        "test_code": test_code,
        "entry_point": entry_point,
        "reference": {"python": code},
    }
    return _adapted(row, problem, solved(problem["prompt"], code))


def _test_code(row: Row, lines: list[str]) -> str:
    """Returns the row's test program. If it has none, `lines` are joined to make one."""
    if "tests" in row:
        return text(row, "tests")
    # The `test` programs of MBPP+ use NumPy, which a sandbox may lack.
    return without_numpy(text(row, "test")) if "test" in row else "\n".join(lines)


def _entry_point(asserts: list[str], names: list[str]) -> str | None:
    """Returns the name of the solution's outermost function in the first assert that calls one. The
    column `entry_point` is not used, because it names the solution's first function, which may be a
    helper."""
    nodes = (node for source in asserts for node in ast.walk(parse_module(source)))
    calls = (node.func for node in nodes if isinstance(node, ast.Call))
    functions = (call.id for call in calls if isinstance(call, ast.Name))
    return next((name for name in functions if name in names), None)


def _adapt_evalplus_release(row: Row) -> Adapted:
    """Converts a row of EvalPlus's release files, with the same prompt and tests as the MBPP+
    benchmark has for chat models."""
    [task] = mbpp_plus([row], INSTRUCT)
    problem = task.model_dump(exclude_defaults=True, exclude={"problem_id"})
    answer = f"{task.answer_start}{task.reference['python'].strip()}\n```"
    return _adapted(row, problem, turns(task.prompt or "", answer))


def _adapted(row: Row, problem: dict[str, Any], conversation: Any) -> Adapted:
    """Adds the problem's id and split, which both follow from the task's number."""
    return Adapted(
        {"problem_id": f"mbpp/{_task_number(row)}", **problem}, conversation, _split(row)
    )


def _task_number(row: Row) -> int:
    """Returns the task's number. EvalPlus writes it with a prefix, as in `Mbpp/2`."""
    try:
        return int(str(row["task_id"]).rpartition("/")[2])
    except ValueError:
        raise wrong(row, "task_id", "a number") from None


def _split(row: Row) -> str | None:
    """Returns the name of the MBPP split that the row's task number belongs to, if any."""
    task = _task_number(row)
    return next((name for name, tasks in SPLITS.items() if task in tasks), None)


MBPP = Adapter(Options, (FULL, PROMPT, SANITIZED, PLUS, SOLVED, RELEASE), adapt)
