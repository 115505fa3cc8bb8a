"""Plans what `data prepare` writes and where, and checks that no needed file is replaced.

The command converts a source, which is a data set from haloforge's catalogue or a
user's files, to JSON Lines. Some rows are held out for evaluation, and go to
`test.jsonl` beside the output.

Each output gets a sidecar, a JSON file beside it that records its origin and the options that made
it.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, islice
from pathlib import Path
from typing import Any

from haloforge.data.catalogue import entries
from haloforge.data.lines import Purpose
from haloforge.data.sidecar import Sidecar, outputs_with_sidecars, same_origin
from haloforge.data.sources import Source
from haloforge.errors import InputError
from haloforge.files.jsonl import json_object
from haloforge.files.streams import read_file
from haloforge.languages import LANGUAGES
from haloforge.store.outputs import Outputs
from haloforge.tasks.conversations import to_native_format
from haloforge.tasks.language_request import DEFAULT_LANGUAGE
from haloforge.tasks.parsing import is_answered
from haloforge.tasks.tools import TOOL, TRAJECTORY

TEST_FILE = "test.jsonl"
_SPLIT_OPTIONS = ("seed", "test_fraction", "language", "files", "allow_test_data")
"""The options that decide which rows are held out for testing."""
_ROWS_TO_INSPECT = 100
"""The number of rows that are read to tell whether a source holds SFT rows or problems."""


@dataclass(frozen=True)
class Plan:
    """The source, the output file and the options of one `data prepare` command."""

    source: Source
    output: Path
    purpose: Purpose
    language: str | None = None
    template: str | None = None
    """The chat template with which SFT rows are rendered as text, if any."""
    test_fraction: float = 0.1
    seed: int = 0
    keep_all: bool = False
    """Whether all rows go to `output`, so that none is held out."""

    @property
    def test_output(self) -> Path:
        return self.output.with_name(TEST_FILE)

    @property
    def own_tests(self) -> bool:
        """Whether the source has its own test split, which is then used as the held-out part. The
        data sets that are bundled with haloforge always have one."""
        return self.source.bundled or bool(self.source.test_files)

    @property
    def holds_out(self) -> bool:
        """Whether a held-out part may be written to `test_output`."""
        return not self.keep_all and (self.own_tests or self.test_fraction > 0)

    def outputs(self, fresh: bool = False) -> Outputs:
        """Returns the files to write. Raises InputError if they already exist with other data,
        unless `fresh` is set."""
        paths = [self.output, self.test_output] if self.holds_out else [self.output]
        # Only `data prepare` writes the key "files" into a sidecar. By this key, it recognises its
        # own earlier output, which it may replace.
        return outputs_with_sidecars(paths, self.source.origin, "files", fresh)

    def choices(self, own_tests: bool) -> dict[str, Any]:
        """Returns the user's options as the sidecar records them. `own_tests` says whether the
        source has a test split."""
        source = self.source
        choices = {
            "for": self.purpose,
            "language": self.language,
            "chat_template": self.template,
            "test_fraction": None if self.keep_all or own_tests else self.test_fraction,
            "files": [file.removeprefix(source.base) for file in source.files],
            "allow_test_data": source.allow_test_data,
        }
        return {name: value for name, value in choices.items() if value not in (None, False)}


def catalogue() -> list[dict[str, str]]:
    """Returns one printable row for each data set in the catalogue."""
    rows = []
    for entry in entries().values():
        counts = ", ".join(
            f"{split.rows if split.rows is not None else 'not counted'} {name}"
            for name, split in entry.splits.items()
        )
        row = {
            "name": entry.name,
            "origin": str(entry.origin),
            "licence": entry.licence,
            "languages": ", ".join(entry.languages),
            "rows": f"{counts} ({entry.rows_source})" if entry.rows_source else counts,
            "uses": ", ".join(entry.uses),
            "tests": entry.tests or "none",
        }
        rows.append(row | ({"about": entry.about} if entry.about else {}))
    return rows


def plan(
    source: Source,
    output: Path,
    purpose: Purpose | None = None,
    language: str | None = None,
    **choices: Any,
) -> Plan:
    """Returns the plan for preparing `source`. The default purpose comes from the source's
    catalogue entry, or else is inferred from its first rows.

    Raises InputError if the data set cannot serve the purpose, if an output would replace an input,
    or if it would replace held-out tests that belong to another training file.
    """
    if language is not None and language not in LANGUAGES:
        raise InputError(f"unknown language '{language}'; known: {', '.join(LANGUAGES)}")
    if source.bundled:
        language = language or DEFAULT_LANGUAGE
    uses = source.entry.uses if source.entry is not None else ["sft", "problems"]
    if purpose is None:
        default_use = uses[0] if source.entry is not None else _purpose_of(source.files)
        purpose = "sft" if default_use == "sft" else "problems"
    # A data set that is only listed as a benchmark may be prepared for either purpose.
    elif purpose not in uses and uses != ["benchmark"]:
        other = "problems" if purpose == "sft" else "sft"
        raise InputError(
            f"{source.label or source.origin}: --for {purpose} is not possible; the catalogue "
            f"offers this data set only for {', '.join(uses)}, so use --for {other}"
        )
    planned = Plan(source, output, purpose, language, **choices)
    if output == planned.test_output and not planned.keep_all:
        raise InputError(
            f"{output}: this name is reserved for the test split, which is written next to the "
            "training rows; use another file name for --output"
        )
    if planned.template is not None and purpose == "problems":
        raise InputError("--model applies only with --for sft; remove --model")
    input_paths = {Path(file).resolve() for file in (*source.files, *source.test_files)}
    for path in (output, planned.test_output):
        if path.resolve() in input_paths:
            writer = "--output" if path == output else "the test split, which goes next to --output"
            raise InputError(
                f"{path}: this input file would be overwritten by {writer}; use an --output in "
                "another folder"
            )
    _check_test_file_stays_valid(planned)
    return planned


def _check_test_file_stays_valid(planned: Plan) -> None:
    """Raises InputError if the held-out file would be chosen anew with other options than were used
    for a training file in the same folder. That training file could contain some of the new test
    rows."""
    path = planned.test_output
    if planned.own_tests or not planned.holds_out or not path.exists():
        return
    current = {**planned.choices(own_tests=False), "seed": planned.seed}
    for sidecar in sorted(path.parent.glob("*.meta.json")):
        name = sidecar.name.removesuffix(".meta.json")
        if name in (path.name, planned.output.name) or not path.with_name(name).exists():
            continue
        for earlier in _earlier_split_options(sidecar, planned.source):
            changed = [key for key in _SPLIT_OPTIONS if earlier.get(key) != current.get(key)]
            if changed:
                raise InputError(
                    f"this command also writes {path}, which would replace the test split of "
                    f"{name} with one made with other options ({', '.join(changed)}); use an "
                    "--output in another folder"
                )


def _earlier_split_options(sidecar: Path, source: Source) -> Iterator[dict[str, Any]]:
    """Yields the options with which `data prepare` earlier chose training rows from `source`.

    They are recorded in the `filters` of `sidecar`, or of its `parents`, which are the sidecars of
    the files that its file was made from.
    """
    try:
        pending = [Sidecar.model_validate_json(sidecar.read_text())]
    except (OSError, ValueError):
        return
    while pending:
        each = pending.pop()
        pending += each.parents
        is_same_source = same_origin(each.origin, source.origin)
        # `data split` also writes a part named `train`, but it records no option `for`.
        if is_same_source and each.filters.get("part") == "train" and "for" in each.filters:
            yield {**each.filters, "seed": each.seed}


def _purpose_of(files: Sequence[str]) -> Purpose:
    """Infers from the first rows whether the files hold SFT rows or problems. Raises InputError if
    some rows have an answer and others have none."""
    # This maps each purpose to the file and line of the first row that suggests it.
    first_place: dict[Purpose, str] = {}
    for place, text in islice(chain.from_iterable(map(read_file, files)), _ROWS_TO_INSPECT):
        try:
            row = to_native_format(json_object(text, place), place)
        except InputError:
            continue  # An invalid row is reported later, when all rows are read.
        roles = {turn["role"] for turn in row.get("messages") or ()}
        # The column TRAJECTORY marks the recorded steps of an agent, which are SFT data too.
        if any(map(row.get, ("text", "answer", TRAJECTORY))) or is_answered(row.get("messages")):
            first_place.setdefault("sft", place)
        # A conversation that has an assistant's turn but ends with the user's, or that has an empty
        # answer, could be an SFT row or a problem, and so decides nothing.
        elif "answer" not in row and not roles & {"assistant", TOOL}:
            first_place.setdefault("problems", place)
    if len(first_place) == 2:
        raise InputError(
            f"some rows have an answer, such as {first_place['sft']}, and others have none, such "
            f"as {first_place['problems']}; use --for sft to keep only the rows with an answer, "
            "or --for problems to keep only the questions"
        )
    return next(iter(first_place), "problems")
