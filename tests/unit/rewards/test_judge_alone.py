"""The judge in another trainer's environment: the extra `verify` and nothing else."""

import subprocess
import sys

import pytest

from haloforge.errors import InfraError
from haloforge.rewards import reward_of
from haloforge.schema import Outcome, Verdict

pytestmark = pytest.mark.slow
MISSING = ("ray", "torch", "transformers", "jinja2", "peft", "aiohttp", "pygments")


@pytest.mark.parametrize(
    ("call", "printed"),
    [
        ("import haloforge; print(haloforge.verify('print(3)', tests=[('', '3')]).reward)", "1.0"),
        (
            "from haloforge.rewards.trl import code_reward;"
            "print(code_reward(completions=['print(4)'], prompts=['x'], tests=[[('', '3')]]))",
            "[0.7]",
        ),
    ],
)
def test_it_needs_neither_torch_nor_ray(call, printed):
    without = f"import sys; sys.modules.update(dict.fromkeys({MISSING}))\n"
    done = subprocess.run([sys.executable, "-c", without + call], capture_output=True, text=True)
    assert done.stdout.strip() == printed, done.stderr


def test_an_answer_that_was_not_judged_has_no_reward():
    verdict = Verdict.model_construct(outcome=Outcome.INFRA_ERROR, diagnostics="no sandbox")
    with pytest.raises(InfraError, match="could not be judged: no sandbox"):
        reward_of(verdict)
