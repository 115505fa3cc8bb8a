"""Finds exact duplicates by digest, and near duplicates by MinHash with LSH (Broder 1997).

A shingle is a sequence of five words. A row's signature holds the smallest hash of its shingles
under each of 128 hash functions. The probability that two rows agree on one such value equals their
Jaccard similarity. Only one byte of each value is stored (b-bit minwise hashing, Li and Koenig
2010).

The signature is divided into sixteen bands of eight values, and two rows are candidates if they
agree on a whole band (Leskovec et al., Mining of Massive Datasets, section 3.4). This finds 95% of
the pairs with similarity 0.8, and 6% of the pairs with similarity 0.5. Candidates are near
duplicates if the similarity estimated from all 128 values reaches the threshold.

Workers compute the signatures, and the driver sorts them. Among the rows that agree on a band, each
row is compared only with the first row and with the `NEIGHBOURS` rows before it. This keeps the
cost linear, but may miss a pair in a large group.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from haloforge.data.validate.words import I64, U64, Hashed
from haloforge.tasks.keys import hash_64

SHINGLE = 5  # The number of words in a shingle.
BANDS = 16
# The number of MinHash values in one band, and in the whole signature.
IN_BAND = 8
VALUES = BANDS * IN_BAND
NEIGHBOURS = 8
# The index that marks a row as having no earlier duplicate.
NONE = -1
SIMILAR = 0.8
"""By default, rows are near duplicates if their similarity is at least this value."""
# The number of pairs of signatures that are compared at once. Each pair takes 2 * VALUES bytes.
_PAIRS_PER_STEP = 100_000

# Hash function i maps x to (x ^ _XOR[i]) * _ODD[i]. An odd factor makes it a permutation of the
# 32-bit integers. The seed is fixed, so that all workers use the same functions.
_random = np.random.default_rng(1997)
_XOR = _random.integers(2**32, size=VALUES, dtype=np.uint32)
_ODD = _random.integers(2**31, size=VALUES, dtype=np.uint32) * np.uint32(2) + np.uint32(1)


class Signatures(NamedTuple):
    """The MinHash signatures of a batch of rows."""

    kept: npt.NDArray[np.uint8]
    """One byte of each MinHash value, as uint8[rows, VALUES]."""
    bands: npt.NDArray[np.uint32]
    """A hash of each LSH band, as uint32[rows, BANDS]."""
    any: npt.NDArray[np.bool_]
    """Whether each row has any shingle, as bool[rows]. A row that is shorter than a shingle is
    never a near duplicate."""


def signatures(shingles: Hashed, rows: int) -> Signatures:
    """Computes the MinHash signatures of `rows` texts from the 64-bit hashes of their shingles."""
    top_bytes = np.zeros((rows, VALUES), np.uint8)
    bands = np.zeros((rows, BANDS), np.uint32)
    # The shingles of one row are adjacent.
    has_shingles = np.isin(np.arange(rows), shingles.owners)
    rows_with_shingles, row_starts = np.unique(shingles.owners, return_index=True)
    hashes = (shingles.values >> np.uint64(32)).astype(np.uint32)
    minima = np.empty((VALUES, len(rows_with_shingles)), np.uint32)
    for function in range(VALUES):
        permuted = (hashes ^ _XOR[function]) * _ODD[function]
        minima[function] = np.minimum.reduceat(permuted, row_starts)  # One minimum for each row.
    # A minimum is a small number, so it is scrambled again before its top byte is taken.
    top_bytes[rows_with_shingles] = ((minima * _ODD[0]) >> np.uint32(24)).astype(np.uint8).T
    for band in range(BANDS):
        band_hash = np.zeros(len(rows_with_shingles), np.uint64)
        for values in minima[band * IN_BAND : (band + 1) * IN_BAND]:
            band_hash = hash_64(band_hash + values)
        bands[rows_with_shingles, band] = (band_hash >> np.uint64(32)).astype(np.uint32)
    return Signatures(kept=top_bytes, bands=bands, any=has_shingles)


def repeats(keys: U64, rows: I64) -> I64:
    """Returns, for each row, the index of the first earlier row with the same key, or NONE. Only
    the indices in `rows` are compared, and they must be in ascending order."""
    first = np.full(len(keys), NONE, np.int64)
    order, group_starts = _groups(keys[rows])
    sorted_rows = rows[order]
    is_repeat = group_starts != np.arange(len(group_starts))
    first[sorted_rows[is_repeat]] = sorted_rows[group_starts[is_repeat]]
    return first


def near_repeats(
    bands: npt.NDArray[np.uint32], kept: npt.NDArray[np.uint8], rows: I64, threshold: float
) -> I64:
    """Returns, for each row, the index of the first earlier row whose estimated Jaccard similarity
    to it is at least `threshold` (0 to 1), or NONE.

    Only the indices in `rows` are compared, and they must be in ascending order. `bands` and `kept`
    have the shapes that `Signatures` describes.
    """
    # This index is larger than any row's, so every real match replaces it.
    no_match = len(bands)
    first = np.full(len(bands), no_match, np.int64)
    for band in range(BANDS):
        for earlier, later in _candidate_pairs(bands[:, band], rows):
            # A pair is compared only if it could give an earlier match than the one already found.
            could_improve = earlier < first[later]
            earlier = earlier[could_improve]
            later = later[could_improve]
            for begin in range(0, len(later), _PAIRS_PER_STEP):
                earlier_step = earlier[begin : begin + _PAIRS_PER_STEP]
                later_step = later[begin : begin + _PAIRS_PER_STEP]
                similar = similarity(kept[earlier_step], kept[later_step]) >= threshold
                np.minimum.at(first, later_step[similar], earlier_step[similar])
    first[first == no_match] = NONE
    return first


def _candidate_pairs(band_hashes: npt.NDArray[np.uint32], rows: I64) -> Iterator[tuple[I64, I64]]:
    """Yields pairs of `rows` that have the same hash for one band. Each batch of pairs is an array
    of earlier rows and an equally long array of later rows."""
    # Sorting puts the rows with the same hash next to each other, where they form a group.
    order, group_starts = _groups(band_hashes[rows])
    sorted_rows = rows[order]
    positions = np.arange(len(sorted_rows))
    # Lag 0 pairs each row with the first row of its group, and lag n with the nth row before it.
    for lag in range(NEIGHBOURS + 1):
        partner_positions = positions - lag if lag else group_starts
        is_in_same_group = partner_positions >= group_starts
        has_partner = is_in_same_group & (partner_positions < positions)
        if not has_partner.any():
            return
        yield sorted_rows[partner_positions[has_partner]], sorted_rows[has_partner]


def similarity(one: npt.NDArray[np.uint8], two: npt.NDArray[np.uint8]) -> npt.NDArray[np.float64]:
    """Estimates the Jaccard similarity of pairs of signatures, with a correction for bytes that
    match by chance."""
    by_chance = 1 / 256
    shared: npt.NDArray[np.float64] = (one == two).mean(axis=1)
    return (shared - by_chance) / (1 - by_chance)


def _groups(keys: npt.NDArray[np.unsignedinteger]) -> tuple[I64, I64]:
    """Returns the indices that stably sort `keys`, and for each sorted position the position at
    which its run of equal keys begins."""
    order = np.argsort(keys, kind="stable")
    ordered = keys[order]
    starts_group = np.ones(len(ordered), np.bool_)
    starts_group[1:] = ordered[1:] != ordered[:-1]
    begins = np.maximum.accumulate(np.where(starts_group, np.arange(len(ordered)), 0))
    return order, begins
