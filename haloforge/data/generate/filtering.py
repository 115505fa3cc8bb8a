"""The last step of `data generate`, which asks an LLM to write problems with tests and a solution.

It parses, verifies and deduplicates the LLM's stored responses (`Answers`), and writes
the rows that pass. It sends no requests.

Responses are processed in the order of their requests, not of their arrival, so the same responses
always give the same rows. They are judged before near duplicates are dropped, so that a failing
problem cannot displace a similar one that passes. A problem is also rejected if a probe passes its
tests. A probe is a program that does nothing or returns a constant.
"""

import hashlib
import json
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np

from haloforge.client.answer_log import Answers
from haloforge.data.generate.parsing import Rejected, read_answer
from haloforge.data.generate.probes import Judge, failures, passed_by_probes
from haloforge.data.generate.slots import Slot, slots
from haloforge.data.generate.topic import Topic
from haloforge.data.lines import Purpose, sft_line
from haloforge.data.sidecar import outputs_with_sidecars, write_sidecar
from haloforge.data.validate.duplicates import VALUES, signatures, similarity
from haloforge.data.validate.fix import rejected_path
from haloforge.data.validate.rows import Kind
from haloforge.data.validate.words import grams, words
from haloforge.files.jsonl import JsonLines, write_jsonl, write_lines
from haloforge.schema import Problem
from haloforge.store.outputs import Outputs
from haloforge.tasks.demonstrations import reference_conversations
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.sft import to_chatml

# The names of two temporary files, with the parsed problems and with their probes.
CANDIDATES = "candidates.jsonl"
PROBES = "probes.jsonl"
# Near duplicates are detected by comparing sequences of this many words.
_SHINGLE_WORDS = 3
# A function that opens a session in which programs can be judged.
Judging = Callable[[], AbstractContextManager[Judge]]


@dataclass(frozen=True)
class Wanted:
    """Specifies which responses to read, and how to turn them into rows."""

    topic: Topic
    """The subject and the programming language of the problems that were requested."""
    model: str
    url: str
    """The address of the server that runs `model`."""
    seed: int
    count: int
    """The number of requests. Together with `topic`, `model` and `seed`, it determines them."""
    purpose: Purpose
    """Whether the rows are written as problems with tests, or as conversations for SFT."""
    similar: float
    """The threshold for near duplicates. A row that is at least this similar to an earlier row is
    dropped."""

    @property
    def origin(self) -> str:
        return f"{self.topic.name}, written by {self.model}"

    def slots(self) -> Iterator[Slot]:
        """Yields the run's requests. A slot describes one request for a problem."""
        return slots(self.topic, self.model, self.seed, self.count)


@dataclass
class Kept:
    """The numbers of responses read, of rows written, and of responses rejected for each reason."""

    read: int = 0
    rows: int = 0
    left_out: Counter[str] = field(default_factory=Counter)


def keep(wanted: Wanted, answers: Answers, output: Path | Outputs, judging: Judging) -> Kept:
    """Filters the responses and writes the good rows to `output`. Rejected responses and their
    reasons go to a file beside it (see `rejected_path`). Both files get a sidecar."""
    folder = answers.path.parent
    candidates = folder / CANDIDATES
    answered = [slot for slot in wanted.slots() if slot.request in answers]
    rejected, text_digest = _parse(wanted, answers, answered, candidates)
    # These are the request ids of the rows in `candidates`, in the same order.
    candidate_ids = [slot.request for slot in answered if slot.request not in rejected]
    rows = JsonLines(candidates) if candidate_ids else []

    def remaining_problems() -> Iterator[Problem]:
        """Yields the problems that have not been rejected so far."""
        for request, row in zip(candidate_ids, rows, strict=True):
            if request not in rejected:
                yield parse_problem(row, CANDIDATES)

    if candidate_ids:
        with judging() as judge:
            # Reject the problems whose own solutions fail their tests.
            failure_by_row = failures(candidates, len(candidate_ids), judge)
            rejected |= {candidate_ids[row]: reason for row, reason in failure_by_row.items()}
            rejected |= passed_by_probes(remaining_problems(), folder / PROBES, judge)
        rejected |= _near_duplicates(remaining_problems(), len(candidate_ids), wanted.similar)
    # A sidecar is a JSON file that records where a data file came from. `outputs_with_sidecars`
    # checks that the paths may be written.
    if isinstance(output, Path):
        # Only this command puts the key "topic" in a sidecar, which thus identifies its outputs.
        output = outputs_with_sidecars([output, rejected_path(output)], wanted.origin, rule="topic")
    rejected_slots = [slot for slot in answered if slot.request in rejected]
    reasons = Counter(rejected[slot.request].kind for slot in rejected_slots)
    counts = Kept(read=len(answered), rows=len(answered) - len(rejected_slots), left_out=reasons)
    with output.temporary_paths() as temporary_paths:
        kept_file = temporary_paths[0]
        rejected_file = temporary_paths[1]
        write_lines(kept_file, (_output_line(problem, wanted) for problem in remaining_problems()))
        # The file of rejected responses is escaped to ASCII, because a response may contain an
        # unpaired surrogate.
        write_lines(
            rejected_file,
            (json.dumps(_rejected_row(slot, rejected, answers)) for slot in rejected_slots),
        )
        _write_sidecars(wanted, kept_file, rejected_file, counts, text_digest)
    for path in (candidates, folder / PROBES):
        path.unlink(missing_ok=True)
    return counts


def _parse(
    wanted: Wanted, answers: Answers, answered: Sequence[Slot], candidates: Path
) -> tuple[dict[str, Rejected], str]:
    """Writes the problems parsed from the responses to `candidates`. Returns the reasons for the
    rejected responses by request id, and a digest of all responses."""
    rejected: dict[str, Rejected] = {}
    sha = hashlib.sha256()

    def rows() -> Iterator[dict[str, Any]]:
        for slot in answered:
            answer = answers.read(slot.request)
            sha.update(f"{answer.request}\0{answer.text!r}\0".encode())
            result = read_answer(answer, slot, wanted.topic, wanted.model)
            if isinstance(result, Rejected):
                rejected[slot.request] = result
            else:
                yield result.model_dump(exclude_defaults=True)

    write_jsonl(candidates, rows())
    return rejected, sha.hexdigest()


def _near_duplicates(
    problems: Iterable[Problem], max_problems: int, threshold: float
) -> dict[str, Rejected]:
    """Returns a rejection, by problem id, for each problem that is too similar to an earlier kept
    problem. The measure is the estimated Jaccard similarity of word triples (see
    validate/duplicates.py). `max_problems` is an upper bound on the number of problems."""
    kept_ids: list[str] = []
    kept_signatures = np.empty((max_problems, VALUES), np.uint8)
    repeats: dict[str, Rejected] = {}
    for problem in problems:
        text = "\n".join([problem.prompt or "", *problem.reference.values()])
        # The field `kept` holds the text's MinHash values.
        signature = signatures(grams(words([text]), _SHINGLE_WORDS), rows=1).kept
        # The problem is compared with every kept problem. LSH bands are not needed, because there
        # are thousands of responses, not millions.
        similar = similarity(kept_signatures[: len(kept_ids)], signature) >= threshold
        if similar.any():
            first = kept_ids[int(similar.argmax())]
            repeats[problem.problem_id] = Rejected(
                Kind.NEAR_DUPLICATE, f"very similar to problem {first}"
            )
        else:
            kept_signatures[len(kept_ids)] = signature
            kept_ids.append(problem.problem_id)
    return repeats


def _rejected_row(slot: Slot, rejected: dict[str, Rejected], answers: Answers) -> dict[str, Any]:
    kind, why = rejected[slot.request]
    return {
        "request": slot.request,
        "category": slot.category,
        "level": slot.level,
        "reasons": [{"fault": kind, "why": why}],
        "answer": answers.read(slot.request).text,
    }


def _output_line(problem: Problem, wanted: Wanted) -> str:
    """Returns the JSON line for a kept problem: the problem itself, or an SFT conversation in which
    its solution is the answer."""
    fields = problem.model_dump(exclude_defaults=True)
    if wanted.purpose == "problems":
        return json.dumps(fields, ensure_ascii=False)
    [turns] = reference_conversations([problem], wanted.topic.language)
    return sft_line(to_chatml(turns), turns, fields)


def _write_sidecars(
    wanted: Wanted, kept_file: Path, rejected_file: Path, counts: Kept, text_digest: str
) -> None:
    """Writes the sidecars of the file of kept rows and of the file of rejected responses."""
    common = {
        "origin": wanted.origin,
        "revision": text_digest,
        "licence": None,  # The licence depends on the terms of the model's provider.
        "filters": {
            "topic": wanted.topic.name,
            "digest": wanted.topic.digest,
            "model": wanted.model,
            "url": wanted.url,
            "count": wanted.count,
            "for": wanted.purpose,
            "similar": wanted.similar,
        },
        "seed": wanted.seed,
        "read": counts.read,
    }
    left_out = dict(sorted(counts.left_out.items()))
    write_sidecar(kept_file, **common, left_out=left_out, rows=counts.rows)
    write_sidecar(
        rejected_file, **common, left_out={"kept": counts.rows}, rows=counts.left_out.total()
    )
