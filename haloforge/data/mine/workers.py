"""Runs the steps of mining on this machine's cores or as Ray tasks, and stores every result so that
mining can resume.

Mining (`data mine`) turns a project's tested functions or its commits into problems. Its steps run
the project's tests through a `Verifier`, which provides the sandbox.
"""

import json
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any, Self

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from haloforge.verify.workers.local import LocalPool

Step = Callable[..., Any]
"""A step of mining: a function that takes a verifier and further arguments, and returns a JSON
value."""
Jobs = Mapping[str, Sequence[Any]]
"""The arguments for each call of a step, under the key by which the call's result is stored."""
# The verifiers that this Ray worker has created, keyed by their settings.
_VERIFIERS: dict[str, Verifier] = {}


class Workers:
    """Runs the steps of mining in parallel. Each result is appended to the file `journal`, so that
    a resumed run does not repeat finished steps."""

    def __init__(self, settings: Settings, report: Report, journal: Path) -> None:
        self.report = report
        self._settings = settings
        self._journal = journal
        self._pool: LocalPool | None = None
        self._with_ray = False
        self._closing = ExitStack()
        # The stored results by key. Each line of the journal is a JSON pair of a key and a result.
        self._done: dict[str, Any] = {}
        with suppress(FileNotFoundError):
            for line in journal.read_bytes().splitlines():
                with suppress(ValueError):  # The line is incomplete because the process was killed.
                    self._done.update([json.loads(line)])

    def __enter__(self) -> Self:
        self._journal.parent.mkdir(parents=True, exist_ok=True)
        self._file = self._closing.enter_context(self._journal.open("a"))
        return self

    def __exit__(self, *error: Any) -> None:
        self._closing.__exit__(*error)

    def use_ray(self) -> None:
        """Makes later steps run on the configured Ray cluster, or else on a local Ray."""
        from haloforge.runtime.session import Session

        if not self._with_ray:
            session = self._closing.enter_context(Session(self._settings, trains=False))
            _ = session.fleet  # Reading this property waits for a node that can run verifiers.
            self.report = session.report
            self._with_ray = True

    def forget(self) -> None:
        """Deletes the journal, so that the next run starts from the beginning."""
        self._journal.unlink(missing_ok=True)

    def results(
        self,
        title: str,
        unit: str,
        step: Step,
        jobs: Jobs,
        on_result: Callable[[str, Any], None] = lambda key, result: None,
    ) -> dict[str, Any]:
        """Runs `step` for each job that has no stored result, and returns all results by key. The
        results have been through JSON, so tuples come back as lists. `on_result` gets the key and
        the result of each job as soon as they are known."""
        for key in filter(self._done.__contains__, jobs):
            on_result(key, self._done[key])
        pending = {key: arguments for key, arguments in jobs.items() if key not in self._done}
        if len(pending) < len(jobs):
            self.report.say(
                f"{title}: {len(jobs) - len(pending)} of {len(jobs)} {unit} were done before"
            )
        run_jobs = self._on_ray if self._with_ray else self._on_threads
        with (
            self.report.stage(title, len(pending), unit) as stage,
            closing(run_jobs(step, pending)) as finished,
        ):
            for key, result in finished:
                line = json.dumps([key, result])
                # The newline comes first, because a killed run may have left half a line.
                print(f"\n{line}", file=self._file, flush=True)
                # The result is read back, so that it has the same types as after resuming.
                _, self._done[key] = json.loads(line)
                on_result(key, self._done[key])
                stage.advance()
        return {key: self._done[key] for key in jobs}

    def _on_threads(self, step: Step, jobs: Jobs) -> Generator[tuple[str, Any], None, None]:
        if self._pool is None:
            self._pool = LocalPool(Verifier(self._settings.verify, problems={}))
            self._closing.callback(self._pool.close)
        verifier = self._pool.verifier
        yield from self._pool.map(lambda key: step(verifier, *jobs[key]), jobs)

    def _on_ray(self, step: Step, jobs: Jobs) -> Generator[tuple[str, Any], None, None]:
        import ray

        from haloforge.rollout.pool import call

        verify = self._settings.verify
        # `verify.resource` is a custom Ray resource that marks the nodes for verifiers. A tiny
        # amount of it is enough to place a task on such a node.
        resources = {verify.resource: 0.001} if verify.resource else {}
        task = ray.remote(num_cpus=1, resources=resources, name="mine")(_in_worker)
        key_of_task = {
            task.remote(verify, step, *arguments): key for key, arguments in jobs.items()
        }
        waiting = [*key_of_task]
        while waiting:
            ready, waiting = ray.wait(waiting)
            [result] = call(ready, "mining stopped")
            yield key_of_task[ready[0]], result


def _in_worker(settings: VerifySettings, step: Step, *arguments: Any) -> Any:
    """Runs one step in a Ray worker, which reuses its verifier from task to task."""
    if (key := settings.model_dump_json()) not in _VERIFIERS:
        _VERIFIERS[key] = Verifier(settings, problems={})
    return step(_VERIFIERS[key], *arguments)
