"""HumanEval (Chen et al. 2021) and HumanEval+ (Liu et al. 2023).

Shapes: `openai/openai_humaneval` on the hub (dataset card at revision dc590dd, and HumanEval.jsonl
of the package human-eval 1.0.3, which has the same fields); `evalplus/humanevalplus` (its card, by
the hub's API, at revision d32357c), whose `test` compares floats with NumPy; and the JSON Lines
that EvalPlus releases (see `haloforge/tasks/suites/evalplus.py`).
"""

from haloforge.data.adapters.numpy_free import without_numpy
from haloforge.files.rows import Row
from haloforge.tasks.forms.adapter import Adapted, Adapter, Options, no_problem, shape, turns
from haloforge.tasks.forms.fields import text
from haloforge.tasks.suites.evalplus import humaneval_plus
from haloforge.tasks.suites.humaneval import humaneval
from haloforge.tasks.suites.protocol import INSTRUCT

HUB = shape("task_id prompt canonical_solution test entry_point")
RELEASE = shape(
    "task_id prompt entry_point canonical_solution base_input plus_input atol", "contract"
)


def adapt(row: Row, options: Options) -> Adapted:
    """The problem as EvalPlus asks a chat model; its prompt holds the signature."""
    try:
        if "base_input" in row:
            [problem] = humaneval_plus([row], INSTRUCT)
        else:
            plain = Row({**row, "test": without_numpy(text(row, "test"))}, row.place)
            [problem] = humaneval([plain], INSTRUCT)
    except (SyntaxError, ValueError) as error:
        return no_problem(str(error), "test")
    answer = f"{problem.answer_start}{problem.reference['python'].strip()}\n```"
    fields = problem.model_dump(exclude_defaults=True)
    return Adapted(fields, turns(problem.prompt or "", answer), "test")


HUMANEVAL = Adapter(Options, (HUB, RELEASE), adapt)
