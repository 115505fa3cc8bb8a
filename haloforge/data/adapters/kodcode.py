"""KodCode (Xu et al. 2025).

Shape: `KodCode/KodCode-V1` on the hub, by printed columns of it, and sets derived from it (dataset
card of Sangwoong/kodcode-9k-preprocessed). `test` is a file for pytest that imports the answer as
`solution`; in the style `online_judge` it is a Python literal with inputs and outputs. One question
comes in up to three styles, which its id ends with.
"""

import re

from haloforge.data.adapters.contest import in_python, tested, with_solution
from haloforge.files.rows import Row
from haloforge.tasks.forms.adapter import Adapted, Adapter, Options, shape, unfenced
from haloforge.tasks.forms.fields import text

QUESTION = shape(
    "question_id question solution test",
    "version style subset test_info gpt_pass_sequence gpt_pass_trial_num gpt_difficulty "
    "gpt_pass_percentage trials chosen_trial metadata benchmark_similarity benchmark_instruction "
    "benchmark_task_id filter_reason r1_pass_sequence r1_pass_trial_num r1_correctness r1_solution "
    "conversations",
)


def adapt(row: Row, options: Options) -> Adapted:
    """The question with its tests and its solution."""
    code = unfenced(text(row, "solution"))
    if text(row, "style") == "online_judge":
        problem = tested(row, "question", "test")
    else:
        test = f"from solution import *\n\n{text(row, 'test')}"  # as its authors run it
        judge = {"judge": "pytest", "test_code": test}
        problem = in_python(text(row, "question").strip(), judge)
    name, subset = text(row, "question_id"), text(row, "subset")
    return with_solution(
        problem,
        code,
        problem_id=f"kodcode/{name}",
        group=f"kodcode/{re.sub('_(I|C|OJ)$', '', name)}",
        difficulty=text(row, "gpt_difficulty") or None,
        tags=[subset] if subset else [],
    )


KODCODE = Adapter(Options, (QUESTION,), adapt)
