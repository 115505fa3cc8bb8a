"""Prints test files in the order in which to run them, by the seconds in `tests/durations.json`.

python -m tests.tools.shares all FOLDER...  every file in these folders of `tests/`
python -m tests.tools.shares quick          the unit tests that fit into two minutes
python -m tests.tools.shares share [N]      a share of the integration tests; by default HEAD's
"""

import json
import math
import subprocess
import sys

from tests.support.paths import ROOT

DURATIONS = ROOT / "tests" / "durations.json"
# Seconds of both workers together. The quick tests also need half a minute to start.
SHARE_S, QUICK_S = 2 * 15 * 60, 2 * 75


def durations(*folders):
    """The seconds of each test file, the longest first. A new file counts as one second."""
    known = json.loads(DURATIONS.read_text())
    paths = (path for folder in folders for path in (ROOT / "tests" / folder).rglob("test_*.py"))
    seconds = {(name := str(path.relative_to(ROOT))): known.get(name, 1) for path in sorted(paths)}
    return dict(sorted(seconds.items(), key=lambda item: -item[1]))


def record(measured):
    """Stores the seconds of these files, and forgets files that were deleted."""
    known = json.loads(DURATIONS.read_text()) | measured
    kept = {name: round(known[name], 1) for name in sorted(known) if (ROOT / name).is_file()}
    DURATIONS.write_text(json.dumps(kept, indent=0) + "\n")


def shares(seconds):
    """Deals each file to the share that has the least work so far."""
    dealt = [{} for _ in range(math.ceil(sum(seconds.values()) / SHARE_S))]
    for name in seconds:
        min(dealt, key=lambda share: sum(share.values()))[name] = seconds[name]
    return dealt


def quickest(seconds):
    names = [*seconds]
    while sum(map(seconds.get, names)) > QUICK_S:
        del names[0]
    return names


def number_of_head():
    """It is the same for each run on a commit, and 0 outside a repository."""
    head = subprocess.run(["git", "rev-parse", "HEAD"], cwd=ROOT, capture_output=True, text=True)
    return 0 if head.returncode else int(head.stdout, 16)


def chosen(kind, *arguments):
    if kind == "all":
        return durations(*arguments)
    if kind == "quick":
        return quickest(durations("unit", "released"))
    dealt = shares(durations("integration"))
    number = (int(arguments[0]) if arguments else number_of_head()) % len(dealt)
    print(f"SHARE={number}; the shares are 0 to {len(dealt) - 1}", file=sys.stderr)
    return dealt[number]


if __name__ == "__main__":
    # Files that share a Ray must follow each other.
    names = chosen(*sys.argv[1:])
    print(*sorted(names, key=lambda name: "shared_ray" not in (ROOT / name).read_text()))
