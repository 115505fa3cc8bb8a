"""`data split`: splits a file of rows into parts. Rows of the same problem or group stay together,
and the parts are stratified by difficulty.

A row is a problem or an SFT conversation. Its field `group` names related problems, such as
variants of one task, which must not end up in both a training set and a test set. Each output file
gets a sidecar, which is a JSON file that records where its rows came from.
"""

import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from haloforge.console.names import plural
from haloforge.console.progress import Report
from haloforge.data.row_streams import (
    Rewriting,
    map_rows_to_tables,
    rewriting,
    rows_with_rebased_paths,
    write_rows,
)
from haloforge.data.sidecar import lineage, write_sidecar
from haloforge.errors import InputError
from haloforge.files.streams import tables_of, with_progress
from haloforge.tasks.conversations import parse_row, text, turns_of
from haloforge.tasks.forms.text_to_sql import is_text_to_sql
from haloforge.tasks.keys import (
    Digests,
    components,
    digest64,
    encodable,
    names_of,
    ranks,
    turns_digest,
)
from haloforge.tasks.parsing import as_name, is_answered

NO_DIFFICULTY = "none"
KEYS = pa.schema(
    [
        *((name, pa.uint64()) for name in ("prompt", "problem", "group")),
        ("difficulty", pa.string()),
        ("bytes", pa.int64()),
    ]
)
"""The schema of the keys that decide a row's part: its difficulty, and digests of its prompt,
`problem_id` and `group`. A missing id or group defaults to the prompt. `bytes` is the row's
size."""


@dataclass(frozen=True)
class Part:
    """A summary of one written part of the split."""

    name: str
    path: Path
    rows: int
    problems: int
    difficulties: Counter[str]
    """The number of rows with each difficulty."""


def parse_parts(text: str) -> dict[str, float]:
    """Parses text such as `train=0.8,test=0.2` into the share of each part. Raises InputError if a
    name is not a valid file name, or if the shares are not positive or do not add up to 1."""
    shares: dict[str, float] = {}
    for piece in text.split(","):
        name, _, value = (side.strip() for side in piece.partition("="))
        try:
            share = float(value)
        except ValueError:
            share = 0.0
        if not re.fullmatch(r"[\w-]+", name) or not 0 < share <= 1 or name in shares:
            raise InputError(
                "--parts: expected different names with shares between 0 and 1, such as "
                f"train=0.8,test=0.2, found {piece!r}"
            )
        shares[name] = share
    if abs(sum(shares.values()) - 1) > 1e-6:
        raise InputError(f"--parts: the shares add up to {sum(shares.values()):g}, expected 1")
    return shares


def into_parts(
    source: str, output: Path, shares: Mapping[str, float], fresh: bool = False
) -> Rewriting:
    """Returns the input files of `source` and the path of each part's file in the folder `output`.
    Raises InputError if a part would overwrite anything but an earlier split, unless `fresh` is
    set."""
    # A sidecar that records `shares` marks a file as the output of an earlier split.
    return rewriting(source, [output / f"{name}.jsonl" for name in shares], "shares", fresh)


def split(
    source: str,
    output: Path,
    shares: Mapping[str, float],
    seed: int,
    report: Report,
    made_of: Rewriting | None = None,
) -> list[Part]:
    """Splits the rows of `source` into one file per part in the folder `output`, each with a
    sidecar. The rows keep their order and are unchanged, except that relative paths of projects and
    databases are adjusted. Pass `made_of` if `into_parts` has already checked the files.

    A row's part depends on `seed` and on the set of rows, but not on their order (see `allot`).
    Raises InputError for a row without a prompt, and if a part would be empty.
    """
    made_of = made_of or into_parts(source, output, shares)
    files = made_of.files
    # These sidecar fields record the origin, revision and licence of the input files.
    origin_fields = lineage(source, files)
    blocks = with_progress(map_rows_to_tables(files, KEYS, _keys), files, "reading rows", report)
    table = pa.concat_tables([KEYS.empty_table(), *blocks])
    if not table.num_rows:
        raise InputError(f"{source}: holds no rows")
    keys = {name: table[name].to_numpy() for name in ("prompt", "problem", "group")}
    # Each row's difficulty is stored as an index into the list of distinct difficulties.
    encoded = table["difficulty"].combine_chunks().dictionary_encode()
    difficulty_names = encoded.dictionary.to_pylist()
    difficulty_index = encoded.indices.to_numpy()
    strata = np.array([digest64(name) for name in difficulty_names], np.uint64)[difficulty_index]
    # Rows are in one component if a chain of shared prompts, ids or groups connects them.
    component = components(keys["prompt"], keys["problem"], keys["group"])
    part_of_row = allot(component, keys["prompt"], strata, list(shares.values()), seed)
    parts = []
    for number, (name, path) in enumerate(zip(shares, made_of.outputs.paths, strict=True)):
        chosen = part_of_row == number
        if not chosen.any():
            groups = len(np.unique(component))
            remedy = "add other prompts" if groups < len(shares) else "give the part a larger share"
            raise InputError(
                f"{source}: part '{name}' would be empty, because the rows form only "
                f"{plural(groups, 'group')} (rows with the same prompt, id or group stay "
                f"together); {remedy}, or use fewer --parts"
            )
        counts = np.bincount(difficulty_index[chosen], minlength=len(difficulty_names)).tolist()
        difficulties = Counter(dict(zip(difficulty_names, counts, strict=True)))
        problems = len(np.unique(keys["problem"][chosen]))
        parts.append(Part(name, path, int(chosen.sum()), problems, difficulties))
    # The parts are written to temporary paths, and moved into place once all are complete.
    with made_of.outputs.temporary_paths() as paths:
        adjusted_rows = tables_of(files, partial(rows_with_rebased_paths, folder=output.absolute()))
        blocks = with_progress(adjusted_rows, files, "writing parts", report)
        write_rows(blocks, part_of_row, paths, source)
        for part, path in zip(parts, paths, strict=True):
            write_sidecar(
                path,
                **origin_fields,
                filters={"part": part.name, "shares": dict(shares)},
                seed=seed,
                read=len(part_of_row),
                left_out={"in another part": len(part_of_row) - part.rows},
                rows=part.rows,
            )
    return parts


def _keys(place: str, line: str) -> dict[str, Any]:
    """Returns the values of the KEYS columns for one JSON line. `place` is its file and line
    number, for error messages."""
    keys = row_keys(parse_row(line, place), place)
    return {**keys, "difficulty": keys["difficulty"] or NO_DIFFICULTY, "bytes": len(line)}


def row_keys(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Returns a row's values for the columns of KEYS, except `bytes`. The system prompt is ignored,
    so problems that differ only in their system prompts count as the same. Raises InputError for a
    row without a prompt."""
    turns = turns_of(row, place)
    # A conversation's final answer is not part of its prompt.
    prompt = turns_digest(turns[:-1] if is_answered(turns) else turns)
    # Third-party data sets may have numbers as ids and groups, and booleans as difficulties.
    values = {name: row.get(name) for name in ("problem_id", "group", "difficulty")}
    if is_text_to_sql(row):  # Spider and BIRD hold out whole databases.
        values["group"] = row["db_id"]
    normalised = {
        column: str(value) if isinstance(value, bool) else as_name(value)
        for column, value in values.items()
    }
    texts = {name: encodable(text(normalised, name, place)) for name in normalised}
    return {
        "prompt": prompt,
        "problem": digest64(texts["problem_id"]) if texts["problem_id"] else prompt,
        "group": digest64(texts["group"]) if texts["group"] else prompt,
        "difficulty": texts["difficulty"] or None,
    }


def allot(
    component: NDArray[np.int64],
    prompt: Digests,
    difficulty: Digests,
    shares: list[float],
    seed: int,
) -> NDArray[np.int8]:
    """Returns the index of the part that each row goes to. Rows with the same `component` stay
    together. `prompt` and `difficulty` hold a digest for each row.

    The method is systematic sampling (Cochran, Sampling Techniques, ch. 8). Components with the
    same set of difficulties form a stratum. A stratum's components are placed around a circle in
    random order, each with an arc proportional to its number of rows. Each part gets a sector
    proportional to its share, and a component goes to the part whose sector contains its midpoint.
    So a part misses its share of a stratum by at most the rows of one component. Each circle is
    rotated according to the number of rows in the earlier strata, so that the shares also hold over
    all rows.
    """
    _, first_rows, component_of_row = np.unique(component, return_index=True, return_inverse=True)
    num_components = len(first_rows)
    # A component's id is its smallest prompt digest, which does not depend on the rows' order.
    component_id = names_of(component, prompt)[first_rows]
    stratum = _stratum_ids(num_components, component_of_row, difficulty, seed)
    # Sort by stratum, and randomly within each stratum. `ranks` hashes values with the seed.
    order = np.lexsort([ranks(component_id, seed), stratum])
    sizes = np.bincount(component_of_row)[order].astype(np.float64)
    positions = _positions_on_circles(sizes, stratum[order])
    sector_ends = np.cumsum(shares)[:-1]
    part = np.empty(num_components, np.int8)
    part[order] = np.searchsorted(sector_ends, positions, side="right")
    return part[component_of_row]


def _stratum_ids(
    num_components: int, component_of_row: NDArray[Any], difficulty_of_row: Digests, seed: int
) -> Digests:
    """Returns an id for each component's set of difficulties: the XOR of their hashes."""
    ids = np.zeros(num_components, np.uint64)
    # Each column is one row's component and difficulty. Repeated pairs would cancel in the XOR.
    pairs = np.stack([component_of_row.astype(np.uint64), difficulty_of_row])
    pair_components, pair_difficulties = np.unique(pairs, axis=1)
    np.bitwise_xor.at(ids, pair_components.astype(np.int64), ranks(pair_difficulties, seed))
    return ids


def _positions_on_circles(sizes: NDArray[np.float64], strata: Digests) -> NDArray[Any]:
    """Returns where each component's midpoint lies on the circle of its stratum, from 0 to 1.
    `sizes` and `strata` give each component's number of rows and stratum, sorted by stratum."""
    # Lay the components end to end on a line, on which distances are measured in rows.
    ends = np.cumsum(sizes)
    starts = ends - sizes
    midpoints = ends - sizes / 2
    num_rows = ends[-1]
    _, first_components, stratum_index = np.unique(strata, return_index=True, return_inverse=True)
    stratum_starts = starts[first_components]
    stratum_sizes = np.diff(np.append(stratum_starts, num_rows))
    # Each stratum's stretch of the line becomes a circle.
    circle_start = stratum_starts[stratum_index]
    circle_size = stratum_sizes[stratum_index]
    unrotated = (midpoints - circle_start) / circle_size
    rotation = circle_start / num_rows
    positions: NDArray[Any] = (unrotated + rotation) % 1
    return positions
