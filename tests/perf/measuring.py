"""What the measures share: real data, one core, two sides in turn, an entry."""

import json
import os
import statistics
import subprocess
import sys
import time
import tomllib
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple, TypeVar

from haloforge.model.precision import cpu_has_bf16
from tests.support.isolation import offline
from tests.support.paths import DATA, ROOT

_T = TypeVar("_T")


def rows(name):
    """The rows of a real data set, none where it is not here."""
    path = DATA / name
    return [json.loads(line) for line in path.read_text().splitlines()] if path.is_file() else []


def spread(items, count):
    """`count` of the items, from all over them; None is all."""
    count = min(count or len(items), len(items))
    return [items[number * len(items) // count] for number in range(count)]


def number_format():
    """What both sides compute in: bfloat16, or float32 where the CPU has no instructions for it."""
    return "bfloat16" if cpu_has_bf16() else "float32"


def use_one_core():
    """Bind this process, and all that it starts from now on, to one core."""
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})


@contextmanager
def local_ray(num_cpus=2):
    """Runs a plain Ray on this machine, whose requests to cloud metadata addresses are refused."""
    import ray

    with offline():
        ray.init("local", num_cpus=num_cpus, include_dashboard=False, log_to_driver=False)
        try:
            yield
        finally:
            ray.shutdown()


class Pace(NamedTuple):
    """Items a second of each side, and how both were compared."""

    ours: float
    reference: float
    note: str


def in_turn(items, block, ours, reference):
    """Both sides do all items, a block of them in turn, so that neither has the machine's better
    times. Each block takes from all over the items; which side begins it alternates."""
    sides = {"ours": ours, "reference": reference}
    seconds = {name: [] for name in sides}
    blocks = -(-len(items) // block)
    for first in range(blocks):
        for name in list(sides)[:: -1 if first % 2 else 1]:
            began = time.monotonic()
            for item in items[first::blocks]:
                sides[name](item)
            seconds[name].append(time.monotonic() - began)
        mine, theirs = sum(seconds["ours"]), sum(seconds["reference"])
        done = f"block {first + 1} of {blocks}: ratio {theirs / mine:.2f}, {mine + theirs:.0f} s"
        print(f"  {done}", file=sys.stderr, flush=True)
    ratios = [b / a for a, b in zip(seconds["ours"], seconds["reference"], strict=True)]
    note = (
        f"sums of {blocks} interleaved blocks, whose own ratios are {min(ratios):.2f} to "
        f"{max(ratios):.2f}, median {statistics.median(ratios):.2f}"
    )
    return Pace(len(items) / mine, len(items) / theirs, note)


def tell(pace, unit, note, per_item=1):
    """Print a measure's entry. An item is `per_item` of what the unit counts."""
    entry = {"ours": pace.ours * per_item, "reference": pace.reference * per_item}
    ratio = pace.ours / pace.reference
    print(json.dumps({**entry, "ratio": ratio, "unit": unit, "note": f"{note}; {pace.note}"}))


def alternately(module, unit, *arguments):
    """What the sides `ours` and `reference` of a module print last, twice each, in turn. Each runs
    in a process of its own, so that neither inherits threads or caches."""
    sides = {"ours": [], "reference": []}
    for _ in range(2):
        for side, values in sides.items():
            values.append(apart(module, side, *arguments))
            print(f"  {side}: {values[-1]:.3g} {unit}", file=sys.stderr, flush=True)
    return sides


def apart(module, *arguments):
    """What a module prints last, in JSON, in a process of its own."""
    command = [sys.executable, "-m", module, *arguments]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)} failed:\n{done.stderr}")
    return json.loads(done.stdout.splitlines()[-1])


@contextmanager
def checked_out(commit):
    """A temporary folder with the files of a commit from this checkout's history."""
    with TemporaryDirectory() as folder:
        files = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "-x", "-C", folder], input=files, check=True)
        _write_metadata(Path(folder))
        yield folder


def _write_metadata(tree):
    """Gives a checkout its own entry points. vLLM would otherwise load the installed version's
    plugins, whose modules an earlier commit may lack."""
    project = tomllib.loads((tree / "pyproject.toml").read_text())["project"]
    lines = []
    for group, entries in project.get("entry-points", {}).items():
        lines += [f"[{group}]", *(f"{name} = {target}" for name, target in entries.items())]
    metadata = tree / "haloforge.egg-info"
    metadata.mkdir()
    (metadata / "PKG-INFO").write_text(f"Name: haloforge\nVersion: {project['version']}\n")
    (metadata / "entry_points.txt").write_text("\n".join(lines))


def with_package_of(tree, script, *arguments):
    """The JSON that `script` prints last, if it imports haloforge from the folder `tree`."""
    command = [sys.executable, "-P", script, *map(str, arguments)]
    output = subprocess.check_output(command, cwd=tree, env={**os.environ, "PYTHONPATH": str(tree)})
    return json.loads(output.splitlines()[-1])
