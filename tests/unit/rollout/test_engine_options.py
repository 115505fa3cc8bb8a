"""What vLLM and Ray are told, whole, on machines that are not at hand.

`python -m tests.unit.rollout.test_engine_options` writes the files anew, for a reader to judge by
the difference.
"""

import pytest
import yaml

from tests.support.fakes.machines import MACHINES, options
from tests.support.paths import FIXTURES

GOLDEN = FIXTURES / "golden"


@pytest.mark.parametrize("name", MACHINES)
def test_the_options_are_those_on_file(name):
    assert options(MACHINES[name]) == yaml.safe_load((GOLDEN / f"{name}.yaml").read_text())


if __name__ == "__main__":
    for name, machine in MACHINES.items():
        (GOLDEN / f"{name}.yaml").write_text(yaml.safe_dump(options(machine), sort_keys=False))
