"""Shuffles rows in small groups that share a prefix, so that a step computes the prefix once.

A plain shuffle would scatter the rows that begin with the same long prompt over many steps. Here
the rows are sorted by checksums of their prefixes, and only small groups of neighbours are
shuffled.
"""

import math
from collections.abc import Callable, Iterable, Sequence
from itertools import pairwise
from typing import Any
from zlib import crc32

import numpy as np
import numpy.typing as npt

Keys = npt.NDArray[np.uint16]
"""The checksums of each row's prefixes, with one column per prefix length, [rows, lengths]."""

# The prefix lengths in bytes that get a checksum. The longest is about 37,000 tokens.
_LENGTHS = [round(128 * 1.6**power) for power in range(16)]
# `grouping_advice` suggests this group size, and estimates the saving from this many steps.
_SUGGESTED_SIZE = 8
_SAMPLED_STEPS = 20


def prefix_key(row: bytes) -> bytes:
    """Returns checksums of increasingly long prefixes of a row's text or token ids. With these
    checksums, rows can be grouped without being held in memory."""
    checksums = []
    checksum = 0
    for start, end in pairwise([0, *_LENGTHS]):
        checksum = crc32(row[start:end], checksum)
        checksums.append(checksum & 0xFFFF)  # Only the low 16 bits are kept.
    return np.array(checksums, np.uint16).tobytes()


def stacked(keys: Iterable[bytes]) -> Keys:
    """Returns the keys of all rows as one array."""
    return np.frombuffer(b"".join(keys), np.uint16).reshape(-1, len(_LENGTHS))


def grouped_order(
    keys: Keys, bounds: Sequence[int], group_size: int, seed: Sequence[int]
) -> npt.NDArray[np.int64]:
    """Returns a permutation of the rows, for steps that begin and end at `bounds`. Each step
    consists of whole groups, which have at most `group_size` rows and differ from seed to seed.

    For example, the rows `a1 a2 b1 b2 c1 c2`, whose letters stand for their prefixes, may become
    `c2 c1 a1 a2 b2 b1` with a `group_size` of 2.
    """
    random = np.random.default_rng(seed)
    # Sorting by the checksums, shortest prefix first, makes rows with a common prefix adjacent. The
    # checksums are first mapped to random labels, so that the order differs from seed to seed.
    label_of_checksum = random.permutation(2**16).astype(np.uint16)
    labels = label_of_checksum[keys]
    tie_breaker = random.random(len(keys))
    longest_prefix_first = labels.T[::-1]  # `lexsort` gives priority to its last key.
    sorted_rows = np.lexsort((tie_breaker, *longest_prefix_first))
    # A slot is a range of positions in the result that lies within one step and holds one group.
    slots: list[npt.NDArray[np.int64]] = []
    for start, end in pairwise([*bounds, len(keys)]):
        if start < end:
            num_groups = math.ceil((end - start) / group_size)
            slots += np.array_split(np.arange(start, end), num_groups)
    # The sorted rows fill the slots, which are taken in random order. So each slot gets neighbours.
    shuffled_slots = [slots[index] for index in random.permutation(len(slots))]
    order = np.empty(len(keys), np.int64)
    order[np.concatenate(shuffled_slots)] = sorted_rows
    return order


def grouping_advice(
    setting: str, keys: Keys, row: Callable[[int], bytes], batch_size: int, unshared: float = 0
) -> str | None:
    """Returns a message that suggests `setting` if grouping would save at least half of a step's
    tokens, and None otherwise. `row` returns a row's bytes by its index. `unshared` is the number
    of bytes that will follow each row but are not known yet."""
    size = min(_SUGGESTED_SIZE, batch_size)
    num_sampled_rows = min(len(keys), _SAMPLED_STEPS * batch_size)
    bounds = range(0, num_sampled_rows + 1, batch_size)

    def bytes_computed(order: npt.NDArray[np.int64]) -> float:
        """Returns how much the first steps compute if each computes a shared prefix only once."""
        total = 0.0
        for start, end in pairwise(bounds):
            # In sorted order, a row adds only the bytes that it does not share with the one before.
            previous = np.empty(0, np.uint8)
            for text in sorted(row(index) for index in order[start:end].tolist()):
                current = np.frombuffer(text, np.uint8)
                total += len(current) - common_length(previous, current) + unshared
                previous = current
        return total

    shuffled_bytes = bytes_computed(np.random.default_rng(0).permutation(len(keys)))
    if not shuffled_bytes:
        return None
    grouped_bytes = bytes_computed(grouped_order(keys, bounds, size, seed=[0]))
    saved = 1 - grouped_bytes / shuffled_bytes
    if saved < 0.5:
        return None
    return (
        f"many prompts share a long prefix, so a new run with {setting}={size} would compute about "
        f"{saved:.0%} fewer tokens in training"
    )


def common_length(one: npt.NDArray[Any], other: npt.NDArray[Any]) -> int:
    """Returns the length of the longest common prefix of two arrays."""
    both = min(len(one), len(other))
    # `argmax` finds the first difference. The appended True stands for the end of the shorter
    # array.
    return int(np.append(one[:both] != other[:both], True).argmax())
