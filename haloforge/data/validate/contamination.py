"""Finds rows that contain a task of a benchmark: its prompt, by 8-grams of words, or its solution.

A row is contaminated if it has 70% of the 8-grams of a prompt, as in PaLM (Chowdhery et al. 2022,
section 8), where they may be spread over rows. N-grams that more than ten prompts of a benchmark
share are ignored, as in GPT-3 (Brown et al. 2020, appendix C): they are instructions about the form
of an answer. A solution matches code that differs in comments, white space and Python docstrings
alone; code shorter than `LEAST_CODE` or `LEAST_BRACED` is too common to compare.

Prompts with fewer than eight words of their own are compared by their solutions only. A task in
other words with another solution is not found.
"""

import ast
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate
from typing import NamedTuple

import numpy as np

from haloforge.data.validate.words import I64, U64, Hashed, grams, words
from haloforge.schema import UNPARSED
from haloforge.tasks.keys import digest64
from haloforge.verify.extraction.extract import BRACES
from haloforge.verify.extraction.normalise import normalise
from haloforge.verify.splicing.functions import parsed
from haloforge.verify.toolchains import language_of

GRAM = 8  # words
SHARED_BY = 10
OVERLAP = 0.7
"""The default share of a prompt's 8-grams from which on a row is contaminated."""
LEAST_CODE = 80  # characters
LEAST_BRACED = 140
"""The same for languages with braces: in C++ includes, `main` and `return` take 80 characters, and
a program that joins two strings 123. No two bundled problems share a longer one."""
_DOCSTRING = re.compile(r"(?:\A|:[^\n]*\n)\s*(?:#[^\n]*\s+)*[rRuU]?[\"']")
_DOCUMENTED = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)


class Task(NamedTuple):
    """A problem of a benchmark: its id, its prompt, and its solutions by language."""

    name: str
    prompt: str
    solutions: Mapping[str, str]


@dataclass(frozen=True)
class Index:
    """All tasks, each with its name in `names` and its benchmark in `benchmarks`.

    `grams` is sorted; `grams[i]` is part of the tasks `tasks[begins[i] : begins[i + 1]]`. `totals`
    has the number of grams of each task. `solutions` maps digests of code to tasks."""

    names: list[str]
    benchmarks: list[str]
    grams: U64
    begins: I64
    tasks: I64
    totals: I64
    solutions: dict[int, int]

    def by_prompt(self, found: Hashed, overlap: float) -> dict[int, tuple[int, float]]:
        """For each text, by its 8-grams `found`, the task of which it has the largest share, and
        that share; only where it is at least `overlap`."""
        if not len(self.grams) or not len(found.values):
            return {}
        places = np.minimum(np.searchsorted(self.grams, found.values), len(self.grams) - 1)
        hit = self.grams[places] == found.values
        owners, places = np.unique(np.stack([found.owners[hit], places[hit]]), axis=1)
        counts = self.begins[places + 1] - self.begins[places]
        within = np.arange(counts.sum()) - np.repeat(np.cumsum(counts) - counts, counts)
        tasks = self.tasks[np.repeat(self.begins[places], counts) + within]
        keys, held = np.unique(
            np.repeat(owners, counts) * len(self.totals) + tasks, return_counts=True
        )
        shares = held / self.totals[keys % len(self.totals)]
        best: dict[int, tuple[int, float]] = {}
        for place in np.flatnonzero(shares >= overlap):
            owner, task = divmod(int(keys[place]), len(self.totals))
            if shares[place] > best.get(owner, (0, 0.0))[1]:
                best[owner] = task, float(shares[place])
        return best

    def by_solution(self, solutions: Iterable[tuple[str, str]]) -> int | None:
        """The task that one of `solutions`, pairs of language and code, solves."""
        forms = (form for language, code in solutions for form in forms_of(code, language))
        return next((self.solutions[form] for form in forms if form in self.solutions), None)

    def short(self) -> dict[str, int]:
        """How many tasks of each benchmark have prompts that are too short to compare."""
        few = [name for name, total in zip(self.benchmarks, self.totals, strict=True) if not total]
        return {name: few.count(name) for name in dict.fromkeys(self.benchmarks)}


def index_of(benchmarks: Mapping[str, Sequence[Task]]) -> Index:
    """The index of the tasks of all benchmarks, by the benchmarks' names."""
    names, origins, offset = list[str](), list[str](), 0
    solutions: dict[int, int] = {}
    values, owners = [np.zeros(0, np.uint64)], [np.zeros(0, np.int64)]
    for benchmark, tasks in benchmarks.items():
        hashed = grams(words([task.prompt for task in tasks]), GRAM)
        pairs = np.unique(np.stack([hashed.values, hashed.owners.astype(np.uint64)]), axis=1)
        _, inverse, counts = np.unique(pairs[0], return_inverse=True, return_counts=True)
        rare = pairs[:, counts[inverse] <= SHARED_BY]
        values.append(rare[0])
        owners.append(rare[1].astype(np.int64) + offset)
        for place, task in enumerate(tasks, offset):
            names.append(task.name)
            origins.append(benchmark)
            for language, code in task.solutions.items():
                for form in forms_of(code, language):
                    solutions.setdefault(form, place)
        offset += len(tasks)
    every, tasks_of = np.concatenate(values), np.concatenate(owners)
    order = np.argsort(every, kind="stable")
    distinct, begins = np.unique(every[order], return_index=True)
    begins, totals = np.append(begins, len(every)), np.bincount(tasks_of, minlength=offset)
    return Index(names, origins, distinct, begins, tasks_of[order], totals, solutions)


def forms_of(code: str, language: str | None) -> list[int]:
    """Digests of `code` without comments and insignificant white space, for Python also without
    docstrings; none for code that is too short. `language` may be any name that fences use."""
    language = language_of(language or "") or language
    forms = [normalise(code, language)]
    if language == "python" and _DOCSTRING.search(code):
        forms.append(normalise(_without_docstrings(code), language))
    least = LEAST_BRACED if language in BRACES else LEAST_CODE
    return [digest64(form) for form in dict.fromkeys(forms) if len(form) >= least]


def _without_docstrings(code: str) -> str:
    """Unchanged where it does not parse."""
    try:
        tree = parsed(code)
    except UNPARSED:
        return code
    text = code.encode()
    begins = [0, *accumulate(len(line) for line in text.splitlines(keepends=True))]
    documented = [
        node
        for node in ast.walk(tree)
        if isinstance(node, _DOCUMENTED) and ast.get_docstring(node, clean=False) is not None
    ]
    for node in sorted(documented, key=lambda node: -node.body[0].lineno):
        docstring = node.body[0]
        begin = begins[docstring.lineno - 1] + docstring.col_offset
        end = begins[(docstring.end_lineno or 0) - 1] + (docstring.end_col_offset or 0)
        text = text[:begin] + (b"pass" if len(node.body) == 1 else b"") + text[end:]
    return text.decode(errors="replace")
