"""The adapter for HumanEval (Chen et al. 2021) and HumanEval+ (Liu et al. 2023).

An adapter converts a data set's row into a problem with tests, and a conversation that ends with
the reference solution. This adapter reads three forms of rows:
- `openai/openai_humaneval` on the Hub (dataset card at revision dc590dd). HumanEval.jsonl in the
  package human-eval 1.0.3 has the same fields.
- `evalplus/humanevalplus` (dataset card from the Hub's API, at revision d32357c), whose `test`
  compares floats with NumPy.
- The JSON Lines files that EvalPlus releases (see `haloforge/tasks/suites/evalplus.py`).
"""

from haloforge.data.adapters.numpy_free import without_numpy
from haloforge.files.rows import Row
from haloforge.tasks.forms.adapter import Adapted, Adapter, Options, no_problem, shape, turns
from haloforge.tasks.forms.fields import text
from haloforge.tasks.suites.evalplus import humaneval_plus
from haloforge.tasks.suites.humaneval import humaneval
from haloforge.tasks.suites.protocol import INSTRUCT

# HUB lists the columns of HumanEval's rows on the Hugging Face Hub. RELEASE lists the required and
# the optional columns of EvalPlus's JSON Lines files.
HUB = shape("task_id prompt canonical_solution test entry_point")
RELEASE = shape(
    "task_id prompt entry_point canonical_solution base_input plus_input atol", "contract"
)


def adapt(row: Row, options: Options) -> Adapted:
    """Converts a row to a problem with EvalPlus's prompt for chat models, which includes the
    function's signature."""
    try:
        # The converters are those of the benchmark suites, and INSTRUCT selects chat prompts.
        if "base_input" in row:  # Only EvalPlus's releases have this column.
            [problem] = humaneval_plus([row], INSTRUCT)
        else:
            # The tests' import of NumPy is replaced by a stand-in, so that they run without it.
            plain = Row({**row, "test": without_numpy(text(row, "test"))}, row.place)
            [problem] = humaneval([plain], INSTRUCT)
    except (SyntaxError, ValueError) as error:
        # The row is left out, with the error as the reason. "test" is the row's split.
        return no_problem(str(error), "test")
    answer = f"{problem.answer_start}{problem.reference['python'].strip()}\n```"
    fields = problem.model_dump(exclude_defaults=True)
    # Every row belongs to the split `test`, because the whole data set is a benchmark.
    return Adapted(fields, turns(problem.prompt or "", answer), "test")


HUMANEVAL = Adapter(Options, (HUB, RELEASE), adapt)
