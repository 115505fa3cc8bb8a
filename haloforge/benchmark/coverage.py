"""The pass rate over all tasks of a file, including those that could not be judged.

A benchmark's usual pass rate leaves such tasks out, which can flatter a model. A task is a problem.
It is unready if it was dropped before the run because its tests did not work with the reference, or
passed without it.
"""

from collections.abc import Collection, Mapping

from pydantic import NonNegativeInt

from haloforge.console.names import plural
from haloforge.schema import Row


class Coverage(Row):
    """The pass rate over all tasks of a file, in which a task without a verdict counts as failed.

    `not_judged` includes the `unready` tasks, which `env prepare --tasks` left out of the file.
    """

    tasks: NonNegativeInt
    not_judged: NonNegativeInt
    unready: NonNegativeInt
    without_samples: NonNegativeInt
    pass_rate: float

    @classmethod
    def of(
        cls, counts: Mapping[str, tuple[int, int]], problems: int, unready: Collection[str]
    ) -> "Coverage | None":
        """Computes the coverage, or returns None if every task has a verdict.

        `counts` holds the numbers of passed and of judged samples, for each problem that has any
        sample. `problems` is the number of problems in the file, and `unready` has the ids of the
        tasks that were left out of it.
        """
        rates = [passed / judged for passed, judged in counts.values() if judged]
        tasks = problems + len(unready)
        if len(rates) == tasks:
            return None
        return cls(
            tasks=tasks,
            # These tasks have samples but no verdict, or were never ready to be judged.
            not_judged=len(counts) - len(rates) + len(unready),
            unready=len(unready),
            without_samples=problems - len(counts),
            pass_rate=sum(rates) / tasks,
        )

    def __str__(self) -> str:
        parts = []
        if self.not_judged:
            unready = f" ({self.unready:,} not ready)" if self.unready else ""
            parts.append(f"{self.not_judged:,} could not be judged{unready}")
        if self.without_samples:
            parts.append(f"{self.without_samples:,} had no sample")
        return (
            f"Of {plural(self.tasks, 'task')}, {' and '.join(parts)}. If those count as failed, "
            f"pass@1 is {self.pass_rate:.1%}."
        )
