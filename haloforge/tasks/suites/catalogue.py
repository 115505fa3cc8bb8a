"""Lists the public benchmarks (suites) that haloforge can run, and where their data comes from."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial

from haloforge.files.rows import Row
from haloforge.languages import LANGUAGES
from haloforge.languages.language import Language
from haloforge.schema import Problem
from haloforge.tasks.suites.evalplus import humaneval_plus, mbpp_plus
from haloforge.tasks.suites.humaneval import humaneval
from haloforge.tasks.suites.livecodebench import livecodebench
from haloforge.tasks.suites.mbpp import VALIDATION_IDS, mbpp
from haloforge.tasks.suites.multipl_e import multipl_e
from haloforge.tasks.suites.protocol import BASE, INSTRUCT, Protocol, Style

Adapter = Callable[[Iterable[Row], Style, bool], Iterator[Problem]]
"""A function that converts a suite's rows to problems. It takes the rows, the prompt style, and
whether to follow the official protocol."""


@dataclass(frozen=True)
class Suite:
    """A published benchmark."""

    name: str
    title: str
    version: str
    licence: str
    origin: str
    """Where the suite's data can be obtained."""
    files: tuple[str, ...]
    """Glob patterns for the data files. The files of the first pattern that matches are read."""
    adapt: Adapter
    """The function that converts the suite's rows to problems."""
    sha256: str | None = None
    """The expected digest of the decompressed data, or None if the publisher gives none. Results
    always record the digest of the data that was read."""
    styles: tuple[Style, ...] = (INSTRUCT, BASE)
    """The prompt styles that are used by the suite's authors, or by the harness that defined its
    prompts."""
    package: str | None = None
    """The name of a Python package that contains the suite's data."""
    date_field: str | None = None
    """The field of a row that holds the problem's date, in ISO 8601."""
    protocol: Protocol | None = None
    """The suite's official protocol, or None if it can only be measured by haloforge's protocol."""
    long_prompts: bool = False
    """Whether any of the suite's prompts exceeds the default of `rollout.max_model_len`."""

    @property
    def download(self) -> str | None:
        """The name of the data file to download, or None if `origin` is not the address of a single
        file."""
        return self.origin.rpartition("/")[2] if self.origin.endswith((".jsonl", ".gz")) else None


_RELEASES = "https://github.com/evalplus/{0}_release/releases/download/{1}/{2}.jsonl.gz"
"""The address of a data file of EvalPlus, given the data set, its version and the file's name."""
_MBPP_URL = (
    "https://raw.githubusercontent.com/google-research/google-research/master/mbpp/mbpp.jsonl"
)
_EVALPLUS_HARNESS = "EvalPlus 0.3.1, with its repairs up to 2025-10-03 (26d6d00)"
_EVALPLUS_EXTRACTION = (
    "the longest part that parses; of that its imports, the function, and what the function needs"
)
"""Describes which part of a completion EvalPlus judges."""
_EVALPLUS_PROTOCOL = Protocol(
    harness=_EVALPLUS_HARNESS,
    answer=_EVALPLUS_EXTRACTION,
    limits="4 s a call, 62 s for the base and for the other tests, or 4 times what the solution "
    "takes; 4 GiB",
    max_tokens=768,
    base_tests=True,  # Each problem also has the tests of the original HumanEval or MBPP.
)
_MBPP = Suite(
    name="mbpp",
    title="MBPP, test split",
    version="full, tasks 11 to 510",
    licence="CC-BY-4.0",
    origin=_MBPP_URL,
    files=("mbpp.jsonl",),
    adapt=mbpp,
    protocol=Protocol(
        harness="lm-evaluation-harness, task mbpp 1.0; chat models as the authors' README has it",
        answer="a base model's text as it stands; of a chat the block that fits the tests best",
        limits="verify.run_wall_s for all tests",
        max_tokens=256,
    ),
    # The asserts in the prompt of MBPP's task 493 have 3,700 tokens.
    long_prompts=True,
)


def _multipl_e(language: Language) -> Suite:
    """Returns the suite of MultiPL-E for one language. MultiPL-E translates HumanEval, and
    `language.multipl_e_names` lists the language's names in its data."""
    name_in_multipl_e = language.multipl_e_names[0]
    return Suite(
        name=f"multipl-e-{language.fence}",
        title=f"MultiPL-E, HumanEval in {language.name}",
        version="HumanEval, reworded",
        licence="MIT",
        origin=f"https://huggingface.co/datasets/nuprl/MultiPL-E, humaneval-{name_in_multipl_e}",
        files=(
            f"humaneval-{name_in_multipl_e}.jsonl",
            f"humaneval-{name_in_multipl_e}/test-*.parquet",
        ),
        adapt=multipl_e,
        styles=(BASE,),
        protocol=Protocol(
            harness="MultiPL-E, completions of 512 tokens (0adb7a4)",
            answer="the prompt and the text as they stand",
            limits="15 s a run",
            max_tokens=512,
            samples=50,
            temperature=0.2,
            top_p=0.95,
        ),
    )


_ALL = (
    Suite(
        name="humaneval",
        title="HumanEval",
        version="1.0.3 of the package human-eval",
        licence="MIT",
        origin="https://pypi.org/project/human-eval (pip install human-eval==1.0.3)",
        files=("HumanEval.jsonl",),
        adapt=humaneval,
        sha256="1d49078ba3e2b196b9344535bef34a43021f038fad9561d6ee7c53450609a6a2",
        package="human_eval",
        protocol=Protocol(
            harness=f"{_EVALPLUS_HARNESS}; tests of human-eval 1.0.3",
            answer=_EVALPLUS_EXTRACTION,
            limits="verify.run_wall_s for all tests",
            max_tokens=768,
        ),
    ),
    Suite(
        name="humaneval-plus",
        title="HumanEval+",
        version="v0.1.10",
        licence="Apache-2.0",
        origin=_RELEASES.format("humanevalplus", "v0.1.10", "HumanEvalPlus"),
        files=("HumanEvalPlus*.jsonl",),
        adapt=humaneval_plus,
        sha256="42526ec0e7d5f3ee0b06d6ced98f8c8bae3d76519151bfb3d36f79010645bd7f",
        protocol=_EVALPLUS_PROTOCOL,
    ),
    _MBPP,
    replace(
        _MBPP,
        name="mbpp-validation",
        title="MBPP, validation split",
        version="full, tasks 511 to 600",
        adapt=partial(mbpp, ids=VALIDATION_IDS),
        long_prompts=False,
    ),
    Suite(
        name="mbpp-plus",
        title="MBPP+",
        version="v0.2.0",
        licence="Apache-2.0",
        origin=_RELEASES.format("mbppplus", "v0.2.0", "MbppPlus"),
        files=("MbppPlus*.jsonl",),
        adapt=mbpp_plus,
        sha256="b54e762755248ca411b523c917fa9f93c07b5ff2966bf60b3917b853926a3dad",
        protocol=_EVALPLUS_PROTOCOL,
    ),
    Suite(
        name="livecodebench",
        title="LiveCodeBench, code generation",
        version="code_generation_lite, by dates",
        licence="CC",
        origin="https://huggingface.co/datasets/livecodebench/code_generation_lite",
        files=("test*.jsonl",),
        adapt=livecodebench,
        styles=(INSTRUCT,),
        date_field="contest_date",
        protocol=Protocol(
            harness="LiveCodeBench of 2025-07-16 (28fef95), prompt of 2024-12-26 (264e841)",
            answer="what stands between the last two lines with three backticks",
            before="the authors' imports",
            limits="6 s a test or call; 4 GiB",
            max_tokens=2000,
            samples=10,
            k=(1, 5),
            temperature=0.2,
            top_p=0.95,
        ),
    ),
    *(_multipl_e(each) for each in LANGUAGES.values() if each.multipl_e_names),
)
SUITES = {suite.name: suite for suite in _ALL}
