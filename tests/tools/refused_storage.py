"""RAFT into object storage that refuses each kind of upload in turn, and then none.

`python -m tests.tools.refused_storage` runs it (`make chaos`).
`tests/integration/store/test_storage_faults.py` has each kind of refusal alone."""

import re
import subprocess
import time
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from haloforge.store.remote import fetch
from tests.support.builders.tiny import make_tiny_model
from tests.support.isolation import isolated
from tests.support.servers.object_storage import Way, environment, s3_server
from tests.support.stored_run import RUN
from tests.tools.chaos import TIMEOUT_S, Chaos, Ledger

REFUSED = {"/commits/": 403, r"\.checkpoints/": "cut", "adapter_model": 503}
END_S = 90
"""What a command may take from the first refusal to its end: Ray's processes take a third of it."""


def run_refused(folder, model):
    """Runs the command until it succeeds, each time without a copy of what is stored, as on another
    machine. Raises AssertionError where it does not say soon what fails, or where not all is
    there in the end."""
    (cache := folder / "cache").mkdir(parents=True)
    with (
        s3_server(folder / "s3.log") as server,
        Way(server) as way,
        pytest.MonkeyPatch.context() as patch,
    ):
        for name, value in environment(way.address).items():
            patch.setenv(name, value)
        chaos = Chaos(folder / "refused", model, "transformers", output=RUN)
        for number, (pattern, fault) in enumerate([*REFUSED.items(), ("", None)]):
            patch.setenv("HALOFORGE_CACHE", str(cache / str(number)))
            began = []

            def fails(method, path, pattern=pattern, fault=fault, began=began):
                if fault is None or method not in ("PUT", "POST") or not re.search(pattern, path):
                    return None
                began.append(time.monotonic())
                return fault

            way.fails = fails
            done = subprocess.run(chaos.command, capture_output=True, text=True, timeout=TIMEOUT_S)
            if fault is None:
                assert done.returncode == 0, done.stderr
                break
            error = done.stderr.rpartition("halo-forge: error: ")[2]
            assert done.returncode == 4 and RUN in error, done.stderr
            assert "cannot be written" in error and "Traceback" not in done.stderr, done.stderr
            seconds = time.monotonic() - began[0]
            assert seconds < END_S, f"{pattern}: it took {seconds:.0f} s"
            print(f"{pattern}: refused, ended {seconds:.0f} s later")
        chaos.run = fetch(RUN, folder / "got")
    with Ledger(chaos.run, folder / "ledger.jsonl") as ledger:
        pass
    chaos.check(ledger)


if __name__ == "__main__":
    with isolated(), TemporaryDirectory() as place:
        run_refused(Path(place) / "run", make_tiny_model(Path(place) / "tiny"))
