"""Writes the outputs of mining: training problems, held-out problems, and the project's archive.

Mining turns the tested functions or the commits of a project (the `origin`) into problems, which
refer to the archive for the project's files. Each output has a sidecar, a JSON file that records
where it came from. A later run reads the sidecars to find out which files it may replace.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from haloforge.data.sidecar import is_unchanged_output_of, outputs_with_sidecars, write_sidecar
from haloforge.files.jsonl import write_jsonl
from haloforge.schema import Problem, digest
from haloforge.store.outputs import Outputs
from haloforge.verify.project.archives import write_archive

# The key that marks a file as mined in its sidecar, the JSON file that records the file's origin.
RULE = "mined"


class Written:
    """The output files of mining: `output`, and beside it `NAME.test.jsonl` and
    `NAME.project.tar.gz`.

    The constructor raises InputError if one of the files exists and was not mined from `origin`,
    unless `fresh` is set.
    """

    def __init__(self, output: Path, origin: str, fresh: bool) -> None:
        self.output = output
        self._origin = origin
        self.test_output = output.with_name(f"{output.stem}.test.jsonl")
        self.archive = output.with_name(f"{output.stem}.project.tar.gz")
        # This call rejects an output whose name has a format other than JSON Lines.
        outputs_with_sidecars([output], origin, RULE, fresh)
        may_replace = partial(is_unchanged_output_of, origin=origin, rule=RULE)
        # `Outputs` moves the files into place once all are written. `described` adds the sidecars.
        self._outputs = Outputs(
            [output, self.test_output, self.archive], may_replace, fresh, described=True
        )

    def write(
        self,
        parts: tuple[Sequence[Problem], Sequence[Problem]],
        files: Mapping[str, bytes | str],
        left_out: Mapping[str, int],
        choices: Mapping[str, Any],
        **about: Any,
    ) -> None:
        """Writes the training and held-out problems in `parts`, and the archive of `files`.

        The other arguments are recorded in the sidecars. `left_out` counts the dropped candidates
        by reason, `choices` has the options of mining, and `about` has further fields.
        """
        num_problems = sum(map(len, parts))
        about |= {
            "origin": self._origin,
            "licence": None,
            "read": num_problems + sum(left_out.values()),
        }
        with self._outputs.temporary_paths() as [*paths, archive]:
            write_archive(archive, files)
            write_sidecar(archive, **about, filters={RULE: "project"}, left_out={}, rows=0)
            for name, path, problems in zip(("train", "test"), paths, parts, strict=True):
                rows = (each.model_dump(exclude_defaults=True) for each in problems)
                write_jsonl(path, ({**row, "project": self.archive.name} for row in rows))
                not_in_file = {**left_out, "in another part": num_problems - len(problems)}
                filters = {RULE: name, **choices}
                write_sidecar(
                    path, **about, filters=filters, left_out=not_in_file, rows=len(problems)
                )


def held_out_files(problems: Sequence[Problem], fraction: float, seed: int) -> set[str]:
    """Chooses the source files whose problems are held out.

    The files are visited in random order, and a file is taken if it brings the held-out share of
    the problems closer to `fraction`. If no file does, the file with the fewest problems is taken.
    At least one file always remains for training.
    """
    sizes = Counter(each.solution_files[0] for each in problems)
    if not fraction or len(sizes) < 2:
        return set()
    chosen = set[str]()
    shortfall = fraction * len(problems)
    for path in sorted(sizes, key=lambda path: digest(seed, path)):
        # A file that is smaller than twice the shortfall leaves the total nearer to the target.
        if sizes[path] < 2 * shortfall and len(chosen) < len(sizes) - 1:
            chosen.add(path)
            shortfall -= sizes[path]
    return chosen or {min(sizes, key=sizes.__getitem__)}
