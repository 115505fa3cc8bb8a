"""The adapter for LeetCodeDataset (Xia et al. 2025).

The columns follow README.md of newfacade/LeetCodeDataset. Versions before 0.3 also have `meta`. As
in that repository's `eval_lcd`, a program runs after the code in the column `prompt`, which imports
modules and defines functions that build and compare lists and trees.
"""

from haloforge.files.rows import Row
from haloforge.tasks.forms.adapter import (
    Adapted,
    Adapter,
    Options,
    shape,
    turns,
    with_unix_line_ends,
)
from haloforge.tasks.forms.fields import text, texts

# These are the columns that a row must have, followed by those that it may have.
TASK = shape(
    "task_id prompt completion entry_point test query response",
    "question_id difficulty tags problem_description starter_code estimated_date input_output meta",
)


def adapt(row: Row, options: Options) -> Adapted:
    """Converts a row to a problem with its tests and its solution. The prompt keeps the wording of
    the data set's authors.

    The column `query` is the question, and `completion` is the correct code. The result also holds
    an SFT conversation, whose answer is the column `response`.
    """
    prelude = with_unix_line_ends(text(row, "prompt"))
    question = text(row, "query").strip()
    problem = {
        "problem_id": f"leetcode/{text(row, 'task_id')}",
        "prompt": question,
        "judge": "function",
        "language": "python",
        "prelude": prelude,
        # The tests run in a different process from the solution, so both need the prelude.
        "test_code": f"{prelude}\n\n{with_unix_line_ends(text(row, 'test'))}",
        "entry_point": text(row, "entry_point").strip(),
        "reference": {"python": with_unix_line_ends(text(row, "completion"))},
        "difficulty": text(row, "difficulty") or None,
        "tags": texts(row, "tags"),
    }
    return Adapted(problem, turns(question, text(row, "response")))


LEETCODE = Adapter(Options, (TASK,), adapt)
