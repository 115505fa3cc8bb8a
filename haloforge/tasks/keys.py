"""Digests that identify rows, and the array operations on them that deduplicate and split data
sets.

A digest takes eight bytes, whereas a row's text takes about a thousand. The chance of a collision
among n texts is n^2 / 2^65, which is one in thirty million for a million rows.

`prompt_digest` and `turns_digest` identify a prompt as it is written, for finding duplicates.
`question_digest` ignores more, in order to recognise a question across data sets. A problem's group
names related problems, which must stay on the same side of a split.
"""

import re
from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from haloforge.schema import Message, Problem, digest
from haloforge.tasks.language_request import LANGUAGE_REQUEST_SUFFIX
from haloforge.tasks.task import Task
from haloforge.tasks.tested_names import TESTED_NAMES_START
from haloforge.tasks.tools import asked_part

Digests = NDArray[np.uint64]
Mask = NDArray[np.bool_]
# Matches the id of a public benchmark's task in any of its forms, such as `mbpp/602`, `Mbpp/602`,
# the port `mbpp/602/rust` and `multipl-e/go/HumanEval_3_below_zero`.
_PUBLIC_TASK = re.compile(r"(?i)(?:multipl-e/\w+/)?(mbpp|humaneval)[/_](\d+)(?:[/_].*)?")


def encodable(value: object) -> str:
    """Returns `value` as a string that UTF-8 and Arrow can store. Lone surrogates, which JSON may
    contain, are replaced."""
    return str(value).encode(errors="replace").decode()


def digest64(*parts: Any) -> int:
    """Returns the `digest` of `parts` as a 64-bit integer. The integers sort in the same order as
    the digests."""
    return int(digest(*map(encodable, parts)), 16)


def prompt_digest(problem: Problem) -> int:
    """Returns the digest of a problem's prompt. It ignores the system prompt and the white space
    around each turn."""
    return turns_digest(problem.turns(), problem.prefix)


def turns_digest(turns: Sequence[Message], prefix: str | None = None) -> int:
    """Returns the digest of a prompt. That is `prefix`, the code that a base model continues, if it
    is given, and otherwise the chat `turns`. It ignores the system prompt and the white space
    around each text."""
    if prefix:
        return digest64(prefix.strip())
    return digest64(*(turn["content"].strip() for turn in turns if turn["role"] != "system"))


def question_digest(turns: Sequence[Message]) -> int:
    """Returns a digest that is the same for a question in any data set. It ignores the system
    prompt, differences in white space, and the text that haloforge adds to name a language or the
    functions that tests call."""
    texts = (turn["content"] for turn in asked_part(turns) if turn["role"] != "system")
    without_requests = (LANGUAGE_REQUEST_SUFFIX.sub("", text) for text in texts)
    without_tested_names = (TESTED_NAMES_START.split(text)[0] for text in without_requests)
    return digest64(*(" ".join(text.split()) for text in without_tested_names))


def question_key(problem: Problem) -> int:
    """Returns the `question_digest` of a problem's prompt, in the form in which the model sees
    it."""
    return question_digest(Task(problem).prompt.turns)


def task_digest(problem_id: object) -> int | None:
    """Returns a digest that is the same for a task of MBPP or HumanEval in every set that has it,
    however that words its prompt. Returns None for other ids, which different sets may share."""
    match = _PUBLIC_TASK.fullmatch(str(problem_id))
    return digest64("task", match[1].lower(), int(match[2])) if match else None


def known_by(problem: Problem) -> list[int]:
    """Returns the digests that recognise a problem in other data sets: of its question, and of its
    task if it has one."""
    task = task_digest(problem.problem_id)
    return [question_key(problem)] if task is None else [question_key(problem), task]


def hash_64(values: Digests) -> Digests:
    """Hashes each value with the output function of SplitMix64 (Steele, Lea and Flood 2014)."""
    values = (values ^ (values >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
    values = (values ^ (values >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
    return values ^ (values >> np.uint64(31))


def ranks(values: Digests, seed: int) -> Digests:
    """Returns sort keys that put `values` in a pseudo-random order, which depends on `seed`."""
    return hash_64(values ^ np.uint64(digest64(seed)))


def components(*keys: Digests) -> NDArray[np.int64]:
    """Returns the connected component of each row, identified by the index of the component's first
    row. Two rows are connected if they have the same value in one of the arrays in `keys`.

    The algorithm is hooking and pointer jumping (Shiloach and Vishkin 1982). It is written in NumPy
    to handle millions of rows.
    """
    # Each distinct key is replaced by a small integer, so that it can index an array.
    key_ids = [np.unique(key, return_inverse=True)[1] for key in keys]
    # Each row points to the first row that is known to be in its component.
    root = np.arange(len(keys[0]))
    while True:
        previous_root = root
        for key_id in key_ids:
            # Hooking: the roots of all rows with the same key are pointed to the smallest of them.
            smallest_root = np.full(key_id.max(initial=-1) + 1, len(root))
            np.minimum.at(smallest_root, key_id, root)
            hooked = root.copy()
            np.minimum.at(hooked, root, smallest_root[key_id])
            root = hooked
            # Pointer jumping: chains of pointers are shortened until each leads straight to a root.
            while (is_indirect := root[root] != root).any():
                root = np.where(is_indirect, root[root], root)
        if (root == previous_root).all():
            return root


def names_of(component: NDArray[np.int64], keys: Digests) -> Digests:
    """Returns, for each row, the smallest of the `keys` in the row's component. No two components
    share a key, so this is an id of the component that does not depend on the order of the rows."""
    least = np.full(int(component.max(initial=-1)) + 1, np.iinfo(np.uint64).max, np.uint64)
    np.minimum.at(least, component, keys)
    return least[component]


def held_out(prompts: Digests, groups: Digests, fraction: float, seed: int) -> Mask:
    """Returns a mask that holds out about `fraction` of the problems, each with all its variants
    and rows. If there are several problems and `fraction` is not 0, at least one is held out. The
    mask never holds out all problems.

    The choice depends only on a problem's group and on `seed`, so a subset of a data set is split
    in the same way as the whole set. This does not hold if a shared prompt connects two groups, or
    if one problem must be moved so that neither side is empty.
    """
    component_ids = names_of(components(prompts, groups), groups)
    sort_keys = ranks(component_ids, seed)
    # The sort keys are uniform over all 64-bit integers, so about `fraction` of them are below this
    # bound.
    mask = sort_keys < np.uint64(fraction * 2**64)
    if len(sort_keys) and mask.all():
        mask = sort_keys != sort_keys.max()
    elif fraction and len(np.unique(component_ids)) > 1 and not mask.any():
        mask = sort_keys == sort_keys.min()
    return np.asarray(mask, np.bool_)


def first_occurrences(digests: Digests) -> Mask:
    """Returns a mask that is true for the first row with each digest."""
    mask = np.zeros(len(digests), np.bool_)
    mask[np.unique(digests, return_index=True)[1]] = True
    return mask
