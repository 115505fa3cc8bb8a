"""The adapter for LiveCodeBench's code generation task (Jain et al. 2024), which is
`livecodebench/code_generation_lite` on the Hub.

The columns follow the class `CodeGenerationProblem` in the authors'
`lcb_runner/benchmarks/code_generation.py`. Hidden tests are either JSON, or JSON text that was
pickled, compressed and encoded in base64. The text is extracted without unpickling anything.
"""

import json

from pydantic import ValidationError

from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.files.rows import Row
from haloforge.tasks.forms.adapter import Adapted, Adapter, LeftOut, Options, shape
from haloforge.tasks.forms.fields import text
from haloforge.tasks.suites.livecodebench import livecodebench
from haloforge.tasks.suites.protocol import INSTRUCT
from haloforge.tasks.tested_names import hidden_names

# These are the columns that a row must have, followed by those that it may have.
QUESTION = shape(
    "question_content platform question_id contest_date starter_code difficulty "
    "public_test_cases private_test_cases metadata",
    "question_title contest_id",
)
NO_SOLUTIONS = LeftOut("the data set has no solutions")


def adapt(row: Row, options: Options) -> Adapted:
    """Converts a row to a problem with its public and hidden tests. Every row belongs to the split
    `test`, because the whole data set is a benchmark.

    The result holds the problem, an SFT conversation and the split. `LeftOut` takes the place of a
    part that the row cannot give, and states the reason.
    """
    try:
        # The benchmark's own loader decodes the tests. INSTRUCT asks for a chat prompt.
        [problem] = livecodebench([row], INSTRUCT)
    except ValidationError as error:
        return Adapted(LeftOut(first_fault(error)), NO_SOLUTIONS, "test")
    except (InputError, ValueError, KeyError, TypeError, AttributeError) as error:
        reason = error.about(row.place) if isinstance(error, InputError) else str(error)
        return Adapted(LeftOut(reason), NO_SOLUTIONS, "test")
    # A model cannot solve the problem unless the starter code shows the names that the tests call.
    method = json.loads(row["metadata"]).get("func_name")
    if method and hidden_names(text(row, "starter_code"), ["Solution", method]):
        reason = f"its starter code does not define '{method}'"
        return Adapted(LeftOut(reason), NO_SOLUTIONS, "test")
    return Adapted(problem.model_dump(exclude_defaults=True), NO_SOLUTIONS, "test")


LIVECODEBENCH = Adapter(Options, (QUESTION,), adapt)
