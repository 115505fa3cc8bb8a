"""Computes 64-bit hashes of words and of n-grams, with which similar texts are found.

A few NumPy passes hash all texts of a batch, without a Python loop over the words. A hash depends
only on the word, so all workers and runs get the same hashes.
"""

import re
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from haloforge.tasks.keys import hash_64

U64 = npt.NDArray[np.uint64]
I64 = npt.NDArray[np.int64]

# The base of the polynomial that hashes a word. It is odd, so it has an inverse modulo 2**64.
_WORD_BASE = 0x9E3779B97F4A7C15
_WORD_BASE_INVERSE = np.uint64(pow(_WORD_BASE, -1, 2**64))
# The base of the polynomial that combines the hashes of words into the hash of an n-gram.
_GRAM_BASE = np.uint64(0xBF58476D1CE4E5B9)
_SEPARATORS = re.compile(r"[\W_]+")


def _letter_of(byte: int) -> int:
    """Returns a byte's lower-case form, or 0 if it is not part of a word. Non-ASCII bytes count as
    letters, because `_plain` removes all other non-ASCII characters."""
    character = chr(byte)
    if not character.isascii():
        return byte
    return ord(character.lower()) if character.isalnum() else 0


_LETTER = np.array([_letter_of(byte) for byte in range(256)], np.uint64)


class Hashed(NamedTuple):
    """The hashed words or n-grams of a batch of texts."""

    values: U64
    owners: I64
    """For each hash in `values`, the index of its text. The indices are in ascending order."""


def words(texts: Sequence[str]) -> Hashed:
    """Hashes the words of each text in order. A word is a run of letters and digits, in lower
    case."""
    encoded = [_plain(text).encode(errors="replace") for text in texts]
    joined = np.frombuffer(b" ".join([b"", *encoded, b""]), np.uint8)
    letters = _LETTER[joined]
    # An edge of +1 is the start of a word, and an edge of -1 is its end.
    edges = np.diff((letters != 0).astype(np.int8))
    begins = np.flatnonzero(edges == 1) + 1
    ends = np.flatnonzero(edges == -1) + 1
    hashes = _polynomial_hashes(letters, begins, ends)
    # In `joined`, one space comes before each text.
    text_starts = np.cumsum([1, *(len(text) + 1 for text in encoded)])
    owners = np.searchsorted(text_starts, begins, side="right") - 1
    return Hashed(hash_64(hashes), owners)


def _polynomial_hashes(letters: U64, begins: I64, ends: I64) -> U64:
    """Returns, for each word `letters[begin:end]`, the sum of `word[i] * _WORD_BASE**i` modulo
    2**64.

    One running sum over all letters serves all words, because a word's sum is the difference
    between the running sums at its two ends.
    """
    count = len(letters)
    prefix_sums = np.cumsum(letters * _powers(np.uint64(_WORD_BASE), count), dtype=np.uint64)
    word_sums = prefix_sums[ends - 1] - prefix_sums[begins - 1]
    # The powers in these sums grow with the position in the batch. Dividing by the power at a
    # word's first letter gives the word the same hash at every position.
    hashes: U64 = word_sums * _powers(_WORD_BASE_INVERSE, count)[begins]
    return hashes


def grams(found: Hashed, size: int) -> Hashed:
    """Hashes each sequence of `size` consecutive words within a text."""
    count = max(0, len(found.values) - size + 1)
    hashes = np.zeros(count, np.uint64)
    for offset in range(size):
        hashes = hashes * _GRAM_BASE + found.values[offset : offset + count]
    text_of_first_word = found.owners[:count]
    text_of_last_word = found.owners[size - 1 : size - 1 + count]
    in_one_text = text_of_first_word == text_of_last_word
    return Hashed(hash_64(hashes[in_one_text]), text_of_first_word[in_one_text])


def _powers(base: np.uint64, count: int) -> U64:
    """Returns `base` to the powers 1 to `count`, modulo 2**64."""
    return np.cumprod(np.full(count, base, np.uint64), dtype=np.uint64)


def _plain(text: str) -> str:
    """Returns `text` in a form whose only non-ASCII characters are lower-case letters and digits.
    ASCII text is returned unchanged, because `_LETTER` handles its case and punctuation."""
    return text if text.isascii() else _SEPARATORS.sub(" ", text.lower())
