"""Writes good and bad rows to separate files: `data validate --fix`.

Each file of rows gets a sidecar, a JSON file beside it that records where its rows came from. An
`Outputs` object stands for files that a command will write. It refuses to overwrite files that the
command did not write, unless `fresh` is set, which archives them.
"""

import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import pyarrow as pa

from haloforge.data.row_streams import with_final_newline
from haloforge.data.sidecar import outputs_with_sidecars, write_sidecar
from haloforge.data.validate.report import is_report
from haloforge.data.validate.results import Results
from haloforge.errors import InputError
from haloforge.files.jsonl import atomic_text_files, write_lines
from haloforge.store.outputs import Outputs, never_replaceable, sidecar_path
from haloforge.tasks.attachments import folder_of, moved_line

# Only `data validate` records the option `--overlap` in a sidecar, so the key marks its files.
_SIDECAR_KEY = "overlap"


def rejected_path(output: Path) -> Path:
    """Returns the path of the file for rejected rows, which is beside `output`."""
    return output.with_name(f"{output.stem}.rejected.jsonl")


def origin_of(files: Sequence[str]) -> str:
    """Joins the names of the input files into the text that a sidecar records as its `origin`."""
    return ", ".join(files)


def outputs_of(
    files: Sequence[str],
    against: Sequence[str],
    fix: Path | None,
    report: Path | None,
    fresh: bool = False,
) -> tuple[Outputs | None, Outputs | None]:
    """Returns the outputs for the good and bad rows, and the output for the report. Either is None
    if it was not requested.

    `files` are validated, `against` are the benchmarks of the contamination check, and `fix` is the
    path for the good rows.

    Raises InputError if an output would replace an input or another output, or if `Outputs` rejects
    it.
    """
    row_files = [fix, rejected_path(fix)] if fix is not None else []
    # This maps each path that an output must not have to the reason.
    reserved = {Path(file).resolve(): "is an input of this command" for file in (*files, *against)}
    reserved |= {sidecar_path(path): "holds the metadata of an input" for path in reserved}
    output_paths = row_files if report is None else [*row_files, report]
    for path in output_paths:
        if (why := reserved.get(path.resolve())) is not None:
            raise InputError(f"{path}: this file {why}; choose another name")
        reserved |= {each.resolve(): "is written by --fix" for each in (path, sidecar_path(path))}
    row_outputs = None
    if row_files:
        row_outputs = outputs_with_sidecars(row_files, origin_of(files), _SIDECAR_KEY, fresh)
    report_output = Outputs([report], is_report, fresh) if report is not None else None
    return row_outputs, report_output


def ids_output(path: Path, others: Sequence[str | Path | None], fresh: bool) -> Outputs:
    """Returns the output for a list of problem ids. Users edit such lists, so an existing list is
    replaced only if `fresh` is set.

    Raises InputError if the file exists otherwise, or is among the `others` that the command uses.
    """
    if path.resolve() in {Path(other).resolve() for other in others if other}:
        raise InputError(
            f"{path}: another argument of this command names the same file; give them different "
            "names"
        )
    return Outputs([path], never_replaceable, fresh)


def write_ids(output: Outputs, ids: Sequence[str]) -> None:
    """Writes the ids as `raft.exclude` reads them: one per line, or as rows in a `.jsonl` file."""
    with output.temporary_paths() as [path]:
        as_rows = output.paths[0].suffix.lower() == ".jsonl"
        write_lines(path, [json.dumps({"problem_id": name}) if as_rows else name for name in ids])


def write_good_and_bad_rows(
    output: Path | Outputs,
    files: Sequence[str],
    blocks: Iterable[pa.Table],
    found: Results,
    come_from: Mapping[str, Any],
    filters: Mapping[str, Any],
) -> None:
    """Writes the good rows unchanged to `output`, and the bad rows to `rejected_path(output)`. Each
    bad row is written with its file, its line number, its faults, and its text in the field `row`.

    `blocks` are the input rows, as tables with each row's JSON text (`row`) and location (`place`).
    `found` holds their validation results. The sidecars record `come_from` (the origin, revision
    and licence of the input) and `filters` (the options of the validation).

    All files appear together. Raises InputError if the number of rows has changed since they were
    checked.
    """
    if isinstance(output, Path):
        output = outputs_with_sidecars(
            [output, rejected_path(output)], origin_of(files), _SIDECAR_KEY
        )
    with output.temporary_paths() as paths:
        left_out = _write(paths, output.paths[0].absolute().parent, files, blocks, found)
        fields = {**come_from, "filters": filters, "seed": None, "read": len(found)}
        num_good = len(found) - left_out.total()
        write_sidecar(paths[0], **fields, left_out=dict(left_out), rows=num_good)
        write_sidecar(paths[1], **fields, left_out={"good": num_good}, rows=left_out.total())


def _write(
    paths: Sequence[Path],
    folder: Path,
    files: Sequence[str],
    blocks: Iterable[pa.Table],
    results: Results,
) -> Counter[str]:
    """Writes the files of good and bad rows. Returns the number of bad rows for each kind of fault,
    counting only a row's first fault."""
    left_out = Counter[str]()
    with atomic_text_files(*paths) as [good, bad]:
        num_rows = 0
        faulty_rows = results.faults()
        for block in blocks:
            lines = block["row"].to_pylist()
            bad_flags = results.bad[num_rows : num_rows + len(lines)]
            num_rows += len(lines)
            if num_rows > len(results):
                break
            places = block["place"].to_pylist()
            for place, line, is_bad in zip(
                places, map(with_final_newline, lines), bad_flags, strict=True
            ):
                if not is_bad:
                    # Relative paths in the row are adjusted to the output's folder.
                    good.write(with_final_newline(moved_line(line, folder_of(place), folder)))
                    continue
                row, faults = next(faulty_rows)
                file, number = results.place(row)
                first_kind, _ = faults[0]
                left_out[first_kind] += 1
                reasons = [{"fault": kind, "why": why} for kind, why in faults]
                fields = {"file": file, "line": number, "reasons": reasons, "row": line}
                bad.write(json.dumps(fields, ensure_ascii=False) + "\n")
        if num_rows != len(results):
            raise InputError(
                f"{', '.join(files)}: the data changed since it was checked; run the command again"
            )
    return left_out
