"""Finds the files of a data set and its revision, and tells its training files from its test files.
It also refuses known test data, so that nobody trains on a benchmark by mistake.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from difflib import get_close_matches
from fnmatch import fnmatch
from itertools import islice
from pathlib import Path, PurePosixPath
from typing import Any, NamedTuple

from haloforge.console.progress import Report
from haloforge.data.catalogue import Entry, entries, entries_on_hub, find_entry
from haloforge.data.mapping import mapped_entry
from haloforge.data.sidecar import Sidecar, licence_on_hub, read_sidecar
from haloforge.errors import InputError
from haloforge.files.formats import is_trajectory_file
from haloforge.files.jsonl import json_object
from haloforge.files.specs import YAML_FILE_ENDINGS
from haloforge.files.streams import list_files, read_file
from haloforge.store.storage import HUB, commit_of, on_hub, pin_location, split_address_options
from haloforge.tasks.suites.mbpp import TEST_IDS

# Matches the id of a benchmark's task, such as "HumanEval/7" or "Mbpp/11". It captures the number
# only for MBPP, because only some of MBPP's tasks are test data.
_BENCHMARK_TASK_ID = re.compile(r"HumanEval/\d+|mbpp/(\d+)", re.IGNORECASE)
_MAX_CHECKED_FILES = 20
_MAPPING_ROWS = 100  # `mapped_entry` chooses the columns to read from a sample of this many rows.
_IGNORED = "another"  # The use of a file that is not read, such as one of another config.
_SPLITS = ("train", "test", "validation", "val", "dev")
_SPLIT_SPELLINGS = dict.fromkeys(("valid", "validation"), ("valid", "validation"))
"""The alternative spellings of split names that copies of a data set may use."""


@dataclass(frozen=True)
class Source:
    """The files of a data set to prepare, and how to read their rows."""

    origin: str
    """The address of the whole data set."""
    label: str
    """The data set's name, which begins the `source` field of each row. It is empty for a user's
    plain files."""
    entry: Entry | None = None
    """The catalogue entry that converts the rows, or None for rows in haloforge's format."""
    strict: bool = False
    """Whether an invalid row stops the command instead of being left out."""
    files: tuple[str, ...] = ()
    """The files to train on. A data set that is bundled with haloforge has none."""
    test_files: tuple[str, ...] = ()
    """The files of the data set's test split. It is empty if that split is a benchmark."""
    base: str = ""
    """The common prefix of the files' addresses, which is omitted when a file is named."""
    revision: str | None = None
    """The commit of the data set's repository, if it is read from the Hugging Face Hub."""
    licence: str | None = None
    parents: tuple[Sidecar, ...] = field(default=(), repr=False)
    """The sidecars of those training files that have one."""
    allow_test_data: bool = False

    @property
    def bundled(self) -> bool:
        return not self.files

    @property
    def rows(self) -> int | None:
        """The number of rows to read according to the catalogue, or None if it is unknown. It is
        unknown for a copy of a data set, which may have different rows."""
        if self.entry is None or not (self.bundled or self.revision):
            return None
        # The test split counts only if its rows are read too.
        reads_test_split = self.bundled or self.test_files or self.allow_test_data
        used_for = {"train", "test"} if reads_test_split else {"train"}
        splits = [split for split in self.entry.splits.values() if split.used_for in used_for]
        return sum(split.rows or 0 for split in splits) or None

    def named(self, place: str) -> str:
        """Returns the `source` field for the row at `place`. It names the data set, the file and
        the row."""
        within = place.removeprefix(self.base)
        return f"{self.label}, {within}" if self.label else within


def find_source(
    dataset: str,
    copy: str | None = None,
    fields: Mapping[str, str] | None = None,
    allow_test_data: bool = False,
) -> Source:
    """Returns the source that `dataset` names.

    `dataset` may be a name in the catalogue or a user's YAML entry, and then `copy` may give
    another location of the same data set. It may also be a file or folder of rows, and then
    `fields` may map its columns.

    Raises InputError for missing files and for test data, and InfraError if the Hub or the object
    storage does not respond.
    """
    # With --from, the name is looked up in the catalogue even if a folder has the same name.
    is_yaml_entry = Path(dataset).suffix in YAML_FILE_ENDINGS
    is_path = copy is None and Path(dataset).exists() and not is_yaml_entry
    entry = None if is_path else find_entry(dataset)
    if entry is None:
        if copy is not None:
            raise InputError(
                f"{dataset}: not in the catalogue, and --from applies only to the data sets in "
                "`halo-forge data prepare --list`; remove --from"
            )
        return _user_source(dataset, fields or {}, allow_test_data)
    if fields:
        raise InputError(
            f"{dataset}: the columns of this data set are already known; remove --map, which is "
            "for files of your own"
        )
    if entry.test_set and not allow_test_data:  # The whole data set is a benchmark.
        raise _test_data_error(entry.name)
    if copy is None and entry.origin.bundled:
        return Source(str(entry.origin), entry.name, entry, licence=entry.licence)
    return _entry_source(entry, copy, allow_test_data, strict=is_yaml_entry)


def _test_data_error(name: str) -> InputError:
    return InputError(
        f"{name}: test data, which should not be trained on; to use it anyway, add "
        "--allow-test-data"
    )


def _entry_source(entry: Entry, copy: str | None, allow_test_data: bool, strict: bool) -> Source:
    """Returns the source for a catalogue entry, read from the entry's origin or from a `copy`. A
    copy may have a different layout of files."""
    hub = entry.origin.hub if copy is None else None
    revision_suffix = f"@{entry.origin.revision}" if entry.origin.revision else ""
    address = f"{HUB}{hub}{revision_suffix}" if hub else (copy or str(entry.origin.path))
    location = pin_location(address)  # This pins an address on the Hub to a commit.
    revision = commit_of(location)
    all_files = list_files(location)
    base = _common_prefix(location, all_files)
    folder = base if "://" in base else str(Path(base).absolute())
    # The two innermost folders of a copy may name its split, as in `mbpp/test/`.
    parent_folders = "/".join(PurePosixPath(folder).parts[-2:]) if copy else ""
    names = [file.removeprefix(base) for file in all_files]
    uses = _used_for(entry, names, is_original=hub is not None, folders=parent_folders)
    use_of_file = dict(zip(all_files, uses, strict=True))
    files, tests = _train_and_test_files(entry, use_of_file, base, allow_test_data)
    if entry.fields and not hub:
        entry = entry.model_copy(update={"fields": _with_matching_case(entry.fields, files[0])})
    return Source(
        origin=f"{HUB}{hub}" if hub else location,
        label=f"{hub}@{revision}" if hub else entry.name,
        entry=entry,
        strict=strict and not hub,
        files=files,
        test_files=tests,
        base=base,
        revision=revision,
        licence=entry.licence,
        parents=_parents(files, allow_test_data),
        allow_test_data=allow_test_data,
    )


def _with_matching_case(fields: Mapping[str, str], file: str) -> dict[str, str]:
    """Returns `fields`, which maps haloforge's fields to a data set's columns, with the letter case
    of each column matched to the first row of `file`."""
    row = _first_row(file)
    spelled = {name.lower(): name for name in row}
    return {
        name: column if column in row else spelled.get(column.lower(), column)
        for name, column in fields.items()
    }


def _first_row(file: str) -> dict[str, Any]:
    return next(iter(_first_rows(file, 1)), {})


def _first_rows(file: str, count: int) -> list[dict[str, Any]]:
    """Returns the first rows of `file`, or an empty list if one of them is unreadable. That error
    is reported with its location later, when all rows are read."""
    try:
        return [json_object(text, file) for _, text in islice(read_file(file), count)]
    except InputError:
        return []


def _user_source(dataset: str, fields: Mapping[str, str], allow_test_data: bool) -> Source:
    """Returns the source for a user's own files. Unless test data is allowed, files that are named
    like a test or validation split are held out, and known benchmarks are refused."""
    if not allow_test_data:
        _check_hub(dataset)
    location = pin_location(dataset)
    try:
        files = tuple(list_files(location))
    except InputError as error:
        similar_names = get_close_matches(dataset, entries(), 1)
        hint = f"; did you mean '{similar_names[0]}' of the catalogue?" if similar_names else ""
        raise InputError(f"{error}{hint}") from None
    tests: tuple[str, ...] = ()
    base = _common_prefix(location, list(files))
    _warn_of_several_configs(location, base, files)
    if not allow_test_data:
        _check_hub(*files)
        splits = {file: _split_in(file.removeprefix(base), _SPLITS) for file in files}
        train_files = tuple(file for file in files if splits[file] in (None, "train"))
        if train_files:  # If there are only test files, the user asked for them, so they are kept.
            tests = tuple(file for file in files if file not in train_files)
            files = train_files
        _check_rows(files)
    if tests:
        description = tests[0].removeprefix(base)
        if len(tests) > 1:
            description += f" and {len(tests) - 1} more"
        Report().say(
            f"{location}: holding out {description}, because the file names suggest test data; "
            "add --allow-test-data to train on these files too"
        )
    parents = _parents(files, allow_test_data)
    # The licences come from the sidecars if every file has one, and otherwise from the Hub. The
    # source gets a licence only if all files agree.
    licences = {parent.licence for parent in parents} if len(parents) == len(files) else set()
    licences = licences or {licence_on_hub(file) for file in files}
    entry = None
    if fields:
        columns = _with_matching_case(fields, files[0])
        entry = mapped_entry(location, columns, _first_rows(files[0], _MAPPING_ROWS))
    return Source(
        origin=location,
        label="",
        entry=entry,
        strict=True,
        files=files,
        test_files=tests,
        base=base,
        revision=commit_of(location),
        licence=licences.pop() if len(licences) == 1 else None,
        parents=parents,
        allow_test_data=allow_test_data,
    )


def _warn_of_several_configs(location: str, base: str, files: tuple[str, ...]) -> None:
    """Warns if a data set on the Hub has several top-level folders that are not splits. Such
    folders are usually configs with overlapping rows."""
    names = [file.removeprefix(base) for file in files]
    top_folders = {name.partition("/")[0] for name in names if "/" in name}
    folders = sorted(folder for folder in top_folders if not _split_in(folder, _SPLITS))
    if on_hub(location) and len(folders) > 1:
        Report().say(
            f"{location}: reading the folders {', '.join(folders)}, which may repeat rows; to "
            f"read only one, use an address such as {location}/{folders[0]}"
        )


def _check_hub(*addresses: str) -> None:
    """Raises InputError if an address is a file or folder on the Hub that the catalogue knows as
    test data: a benchmark, or the test split of another data set."""
    for address in addresses:
        hub, name = on_hub(address) or ("", "")
        for entry in entries_on_hub(hub) if hub else ():
            if entry.test_set or "test" in _used_for(entry, [name], is_original=False):
                raise _test_data_error(f"{entry.name} ({address})" if name else entry.name)


def _check_rows(files: tuple[str, ...]) -> None:
    """Raises InputError if the id in a file's first row belongs to HumanEval or to MBPP's test
    split. Only the first few files are checked, because opening files in object storage is slow."""
    for file in [file for file in files if on_hub(file) is None][:_MAX_CHECKED_FILES]:
        row = _first_row(file)
        texts = [value for value in row.values() if isinstance(value, str)]
        is_mbpp_test_row = "test_list" in row and row.get("task_id") in TEST_IDS
        if is_mbpp_test_row or any(map(_is_test_task_id, texts)):
            raise _test_data_error(file)


def _is_test_task_id(text: str) -> bool:
    """Returns whether `text` is the id of a task in HumanEval or in MBPP's test split."""
    match = _BENCHMARK_TASK_ID.fullmatch(text)
    if match is None:
        return False
    mbpp_number = match[1]
    return mbpp_number is None or int(mbpp_number) in TEST_IDS


def _common_prefix(location: str, files: list[str]) -> str:
    """Returns the folder that the files' addresses begin with, including its final slash."""
    path, _ = split_address_options(location)
    if files == [location]:
        return path.removesuffix(PurePosixPath(path).name)
    return f"{path}/"


def _parents(files: tuple[str, ...], allow_test_data: bool) -> tuple[Sidecar, ...]:
    """Returns the sidecars of the training files. Raises InputError if a file holds held-out rows
    or was made from them, unless `allow_test_data` is set."""
    found = {file: read_sidecar(file) for file in files}
    for file, sidecar in found.items():
        if sidecar is not None and _has_held_out_rows(sidecar) and not allow_test_data:
            raise _test_data_error(file)
    return tuple(sidecar for sidecar in found.values() if sidecar is not None)


def _has_held_out_rows(sidecar: Sidecar) -> bool:
    """Returns whether a file, or any file that it was made from, was written as a test part."""
    return sidecar.filters.get("part") == "test" or any(map(_has_held_out_rows, sidecar.parents))


def _train_and_test_files(
    entry: Entry, used_for: Mapping[str, str | None], base: str, allow_test_data: bool
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Returns the data set's training files and its test files.

    `used_for` maps each file to its use. Without files for "train", the files of unknown use (None)
    are trained on, or else those for "validation".
    """

    def files_for(use: str | None) -> tuple[str, ...]:
        return tuple(file for file, used in used_for.items() if used == use)

    test_files = files_for("test")
    train_files = files_for("train") or files_for(None) or files_for("validation")
    if train_files and "benchmark" in entry.uses:
        # A benchmark's test split is not used as the held-out part either, so that it stays out of
        # validation and tuning.
        return (*train_files, *(test_files if allow_test_data else ())), ()
    if train_files:
        return train_files, test_files
    if not test_files:
        wanted = ", ".join(split.files or "any" for split in entry.splits.values())
        raise InputError(
            f"{base.rstrip('/')}: holds none of the data set's files; expected names that match "
            f"{wanted}; set --from to the folder that contains these files"
        )
    if not allow_test_data:
        raise _test_data_error(
            f"{entry.name} ({', '.join(file.removeprefix(base) for file in test_files)})"
        )
    return test_files, ()


class _SplitMatch(NamedTuple):
    """The split that a file seems to belong to."""

    rank: int
    """How weak the evidence is: 0 for the split's whole pattern, 1 for the pattern's last
    component, and 2 for the split's name in the path."""
    split: str


def _match_file(name: str, patterns: Mapping[str, str], is_original: bool) -> _SplitMatch | None:
    """Returns the strongest match of a file. `patterns` maps each split to its file pattern."""
    for split, pattern in patterns.items():
        if fnmatch(name, pattern):
            return _SplitMatch(rank=0, split=split)
    if is_original:
        return None
    for split, pattern in patterns.items():
        if fnmatch(PurePosixPath(name).name, PurePosixPath(pattern).name):
            return _SplitMatch(rank=1, split=split)
    return _match_split_name(name, patterns)


def _match_split_name(path: str, splits: Iterable[str]) -> _SplitMatch | None:
    split = _split_in(path, splits)
    return _SplitMatch(rank=2, split=split) if split else None


def _used_for(
    entry: Entry, names: list[str], is_original: bool, folders: str = ""
) -> list[str | None]:
    """Returns the use of each file, such as `train` or `test`, according to the split whose pattern
    the file matches.

    `is_original` says that the files are the original repository. A copy may have another layout,
    so weaker matches count too: first the last component of the pattern, then a split's name in the
    path, and finally a split's name in the `folders` that contain the copy. If other files match
    the same split better, a file belongs to another config of the data set, and its use is
    `_IGNORED`.
    """
    patterns = {name: split.files for name, split in entry.splits.items() if split.files}
    catch_all_uses = [split.used_for for split in entry.splits.values() if split.files is None]
    matches = [_match_file(name, patterns, is_original) for name in names]
    if not any(matches):
        matches = [_match_split_name(folders, patterns)] * len(names)
    best_rank: dict[str, int] = {}
    for rank, split_name in filter(None, matches):
        best_rank[split_name] = min(rank, best_rank.get(split_name, rank))
    # A file that matches no pattern belongs to the split without a pattern, if there is one.
    # Otherwise it is ignored in a Hub repository, which also holds unrelated files. In a copy its
    # use stays open (None), because the user may want all the files.
    unmatched_use: str | None = None
    if catch_all_uses:
        unmatched_use = catch_all_uses[0]
    elif is_original:
        unmatched_use = _IGNORED
    uses: list[str | None] = []
    for match in matches:
        if match is None:
            uses.append(unmatched_use)
        elif match.rank == best_rank[match.split]:
            uses.append(entry.splits[match.split].used_for)
        else:
            uses.append(_IGNORED)
    return uses


def _split_in(path: str, splits: Iterable[str]) -> str | None:
    """Returns the split that `path` names, or None. The last split name in the file's name counts,
    or else the last one in the innermost folder that has any."""
    # A trajectory file is named after its task, such as pytest-dev__pytest-5103, and the word "dev"
    # in such a name is not a split.
    if is_trajectory_file(path):
        path = re.sub(r"[^/]+__[^/]+", "task", path)
    split_by_word: dict[str, str] = {}
    for split in splits:
        split_by_word |= dict.fromkeys(_SPLIT_SPELLINGS.get(split, (split,)), split)
    any_word = "|".join(map(re.escape, split_by_word))
    # A split's name must not be part of a longer word, so "contest" does not count as "test".
    pattern = re.compile(rf"(?<![a-z])({any_word})(?![a-z])")
    for part in reversed(PurePosixPath(path.lower()).parts):
        if words := pattern.findall(part):
            return split_by_word.get(words[-1])
    return None
