"""Defines the ways in which a model can be measured on a suite.

A protocol fixes how completions are prompted, sampled and judged, so results are
comparable only within one protocol.
"""

from dataclasses import dataclass
from typing import Literal

Style = Literal["instruct", "base"]
INSTRUCT: Style = "instruct"
"""The prompt style in which the prompt is a conversation in the model's chat template."""
BASE: Style = "base"
"""The prompt style in which the prompt is plain text that the model continues, without a chat
template."""
Name = Literal["official", "own"]
OFFICIAL: Name = "official"
"""The protocol that prompts, samples and judges like the harness behind a suite's published
results."""
HALOFORGE_PROTOCOL: Name = "own"
"""haloforge's own protocol, which is the same for all suites. It takes ten samples at temperature
0.7, and finds the program in each completion by haloforge's rules."""
SAMPLED_TOP_P = 0.95
"""The top-p that is used if a protocol is greedy, but the user asks for several samples or sets a
temperature."""


@dataclass(frozen=True)
class Protocol:
    """Describes how a harness measures a suite. The text fields are stored in benchmark results."""

    harness: str
    """The harness's name and version. The version is a release, or the date and commit of its
    source."""
    answer: str
    """Describes which part of a completion is judged."""
    limits: str
    """Describes the harness's limits of time and memory."""
    max_tokens: int
    before: str = "nothing"
    """Describes the code that the harness puts before the judged part of a completion."""
    samples: int = 1
    """The number of completions that are sampled for each problem."""
    k: tuple[int, ...] = (1,)
    """The values of k for which pass@k is reported."""
    temperature: float = 0.0
    top_p: float = 1.0
    base_tests: bool = False
    """Whether this suite adds tests to an older one, as HumanEval+ does to HumanEval. Each problem
    then has two test programs, and the first holds the older suite's tests."""
