"""The rows that the stages exchange and store, as typed classes and Arrow schemas.

Read `problem.py` first: a `Problem` is a prompt with its tests. `sample.py` has `Sample`, a stored
completion, and `Verdict`, the result of judging it.
"""

from haloforge.errors import UNPARSED
from haloforge.languages import PROGRAM_LANGUAGES
from haloforge.schema.problem import (
    CODE_JUDGES,
    PATCH_FIELDS,
    PERMISSIONS,
    PROJECT_FIELDS,
    TEST_CODE_JUDGES,
    Comparison,
    JudgeName,
    Limits,
    Message,
    Permission,
    Problem,
    Row,
    Section,
    SqlBenchmark,
    SyntaxValueError,
    Test,
    asked_turns,
)
from haloforge.schema.sample import (
    REPAIR_SCHEMA,
    SAMPLE_SCHEMA,
    UNSCORED,
    VERDICT_SCHEMA,
    Outcome,
    Repair,
    Sample,
    Verdict,
    num_scored,
    sample_id,
)
from haloforge.system.digests import digest, digest_of
from haloforge.system.safe_paths import is_inside

__all__ = [
    "CODE_JUDGES",
    "PATCH_FIELDS",
    "PERMISSIONS",
    "PROGRAM_LANGUAGES",
    "PROJECT_FIELDS",
    "REPAIR_SCHEMA",
    "SAMPLE_SCHEMA",
    "TEST_CODE_JUDGES",
    "UNPARSED",
    "UNSCORED",
    "VERDICT_SCHEMA",
    "Comparison",
    "JudgeName",
    "Limits",
    "Message",
    "Outcome",
    "Permission",
    "Problem",
    "Repair",
    "Row",
    "Sample",
    "Section",
    "SqlBenchmark",
    "SyntaxValueError",
    "Test",
    "Verdict",
    "asked_turns",
    "digest",
    "digest_of",
    "is_inside",
    "num_scored",
    "sample_id",
]
