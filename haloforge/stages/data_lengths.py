"""Measures the prompts, references and conversations of a command's stages, in tokens.

These lengths are used to choose token limits that fit the data. The problems'
references show how long a completion must be allowed to get. A `PromptSet` holds the
lengths for one set of problems. It `has_repairs` if failed completions are sent back to
the model with feedback, which makes prompts longer.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from math import ceil
from pathlib import Path

from haloforge.config import Settings
from haloforge.config.lengths import PromptSet
from haloforge.model.policy import Policy
from haloforge.runtime.prompts import prompt_lengths
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.stages.sft import encode_conversations, read_inputs
from haloforge.system.placement import Part
from haloforge.tasks.benchmark_problems import (
    eval_settings,
    official_suite,
    problems_to_measure,
    with_protocol,
)
from haloforge.tasks.demonstrations import reference_answer
from haloforge.tasks.problems import training_problems
from haloforge.tasks.sft import common_system

_MAX_MEASURED_REFERENCES = 1000  # At most this many reference solutions are tokenized.
_FITTING_REFERENCES = 0.95
"""The fraction of reference solutions that must fit the token limit. It is below 1 so that a
single solution with a huge table does not decide the limit."""


@dataclass(frozen=True)
class Work:
    """The stages that a command will run, and the policies that they start from."""

    policies: Sequence[Policy]
    sft: bool = False
    raft: bool = False
    benchmarks: Sequence[Settings] = ()
    """The complete settings of each benchmark that will run."""
    resumes: Sequence[Path | None] = ()
    """The folders in which these stages may already have started."""

    @property
    def parts(self) -> list[Part]:
        """The kinds of worker that these stages need."""
        parts: list[Part] = []
        if self.raft or self.benchmarks:
            parts.append("engines")
        if self.sft or self.raft:
            parts.append("trainers")
        return parts


@dataclass(frozen=True)
class DataLengths:
    """The token lengths that `measure` found. `str()` describes them for the run's log."""

    prompt_sets: Sequence[PromptSet]
    longest_conversation: int

    def __str__(self) -> str:
        prompt = max((each.longest_prompt for each in self.prompt_sets), default=0)
        reference = max((each.reference for each in self.prompt_sets), default=0)
        clauses = {
            "the longest conversation has": self.longest_conversation,
            "the longest prompt has": prompt,
            f"{_FITTING_REFERENCES:.0%} of the references have at most": reference,
        }
        return ", ".join(f"{text} {count:,} tokens" for text, count in clauses.items() if count)


def measure(session: Session, work: Work, limit: int) -> DataLengths:
    """Returns the token lengths of the data in `work`. Conversations count up to `limit` tokens."""
    policies = [*work.policies]
    longest = 0
    if work.sft:
        rows, held_out, training = read_inputs(session.settings)
        training = training.model_copy(update={"max_length": limit})
        for conversations in filter(None, (rows, held_out)):
            examples, _ = encode_conversations(session, policies[0], conversations, training)
            longest = max(longest, int(examples.length.max()))
        if system := common_system(rows):
            # Later stages inherit this system prompt from SFT's adapter.
            policies.append(replace(policies[0], system=system))
    return DataLengths([*_prompt_sets(session, work, policies)], longest)


def own_max_tokens(benchmark: Settings) -> int | None:
    """Returns a benchmark's own token limit, or None if it uses `rollout.max_tokens`."""
    if benchmark.benchmark.max_tokens or official_suite(benchmark):
        return with_protocol(benchmark).rollout.max_tokens
    return None


def _prompt_sets(session: Session, work: Work, policies: Sequence[Policy]) -> Iterator[PromptSet]:
    """Yields the lengths for RAFT's problems, and for each benchmark with each policy."""
    settings = session.settings
    benchmarks = [*work.benchmarks]
    if work.raft:
        problems = training_problems(settings).problems
        yield PromptSet(
            longest_prompt=max(_longest_prompt(session, each, problems) for each in policies),
            reference=_reference_length(session, policies[0], problems),
            has_repairs=settings.raft.attempts > 1,
            is_trained_on=True,
        )
        if settings.raft.eval_prompts is not None:
            benchmarks.append(eval_settings(settings))
    for benchmark in benchmarks:
        max_tokens = own_max_tokens(benchmark)
        for policy in policies:
            # A benchmark's prompts depend on whether the policy is prompted as a chat model.
            problems = problems_to_measure(benchmark, session.chats_with(policy)).problems
            yield PromptSet(
                longest_prompt=_longest_prompt(session, policy, problems),
                reference=0 if max_tokens else _reference_length(session, policy, problems),
                max_tokens=max_tokens,
                has_repairs=benchmark.benchmark.attempts > 1,
            )


def _longest_prompt(session: Session, policy: Policy, problems: Sequence[Problem]) -> int:
    return max(prompt_lengths(session, policy, problems).values())


def _reference_length(session: Session, policy: Policy, problems: Sequence[Problem]) -> int:
    """Returns the token count that most reference solutions fit into, or 0 if there are none."""
    stride = ceil(len(problems) / _MAX_MEASURED_REFERENCES)
    measured = problems[::stride]
    tokenizer = session.tokenizer(policy.base)
    references = filter(None, map(reference_answer, measured))
    lengths = sorted(len(tokenizer.encode(text, add_special_tokens=False)) for text in references)
    if not lengths:
        return 0
    num_fitting = ceil(len(lengths) * _FITTING_REFERENCES)
    return lengths[num_fitting - 1]
