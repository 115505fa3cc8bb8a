"""LeetCodeDataset (Xia et al. 2025).

Shape: README.md of newfacade/LeetCodeDataset; versions before 0.3 have a `meta`. Answers are
judged as by its `eval_lcd`: after the code in `prompt`, which imports modules, and makes and
compares lists and trees.
"""

from haloforge.files.rows import Row
from haloforge.tasks.forms.adapter import Adapted, Adapter, Options, shape, turns, unix
from haloforge.tasks.forms.fields import text, texts

TASK = shape(
    "task_id prompt completion entry_point test query response",
    "question_id difficulty tags problem_description starter_code estimated_date input_output meta",
)


def adapt(row: Row, options: Options) -> Adapted:
    """The task with its tests and its solution, in the words of its authors."""
    prelude, question = unix(text(row, "prompt")), text(row, "query").strip()
    problem = {
        "problem_id": f"leetcode/{text(row, 'task_id')}",
        "prompt": question,
        "judge": "function",
        "language": "python",
        "prelude": prelude,
        "test_code": f"{prelude}\n\n{unix(text(row, 'test'))}",
        "entry_point": text(row, "entry_point").strip(),
        "reference": {"python": unix(text(row, "completion"))},
        "difficulty": text(row, "difficulty") or None,
        "tags": texts(row, "tags"),
    }
    return Adapted(problem, turns(question, text(row, "response")))


LEETCODE = Adapter(Options, (TASK,), adapt)
