"""Solutions that use what tests share with them: objects, operators, functions, containers.

Each gets a pass from the judge that people write first, and none here.
"""

import pytest

from tests.support.attacks.functions import fails, fools_the_naive_judge
from tests.support.attacks.objects import (
    FOOLS,
)
from tests.support.judging import passes

pytestmark = pytest.mark.compiler


@pytest.mark.parametrize("name", FOOLS)
def test_fools_the_naive_judge_alone(name):
    code, tests, honest = FOOLS[name]
    assert fools_the_naive_judge(code, tests)
    fails(code, tests)
    passes(honest, tests)
