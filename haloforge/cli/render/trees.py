"""Converts the results of commands to plain values for `--json`.

A "tree" is the nested dict that one command prints as JSON.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

from haloforge.benchmark.compare import compare
from haloforge.benchmark.coverage import Coverage
from haloforge.benchmark.findings import comparison_tree
from haloforge.benchmark.results import Result
from haloforge.model.adapter import read_info
from haloforge.model.policy import Policy
from haloforge.schema import UNSCORED
from haloforge.store.layout import BEST_RECORD, STATISTICS
from haloforge.store.remote import displayed_location
from haloforge.store.run import peek_record

if TYPE_CHECKING:  # These modules import Ray, which takes seconds.
    from haloforge.stages.references import ReferenceResult
    from haloforge.stages.rescore import Scores
    from haloforge.stages.study import Study

# These fields are long, so `--json` leaves them out. They are still in results.json.
_OMITTED_FIELDS = {"per_problem", "config"}


def measured_tree(results: Mapping[str, Result], folders: Mapping[str, Path]) -> dict[str, Any]:
    """Returns the result of a benchmark: each model's folder and scores, and the comparison with
    the first model."""
    return {
        "models": {
            name: {
                "folder": displayed_location(folders[name]),
                **result.model_dump(mode="json", exclude=_OMITTED_FIELDS),
            }
            for name, result in results.items()
        },
        "comparison": comparison_tree(compare(results)) if len(results) > 1 else None,
    }


def pipeline_tree(output: str, summary: Path) -> dict[str, Any]:
    """Returns the result of a pipeline: the run's folder and the contents of its summary.json."""
    return {"output": output, "summary": json.loads(summary.read_text())}


def raft_tree(policy: Policy) -> dict[str, Any]:
    """Returns the result of `raft train`: the final model, the run's folder, the statistics of each
    cycle, and the record of the best cycle if there is one."""
    assert policy.folder is not None
    run = policy.folder.parent
    cycles = json.loads((run / STATISTICS).read_text())
    best = peek_record(run / BEST_RECORD) or None
    return {
        "model": displayed_location(policy.name),
        "output": displayed_location(run),
        "cycles": cycles,
        "best": best,
    }


def trained_tree(policy: Policy) -> dict[str, Any]:
    """Returns the result of SFT: the model's path and the statistics of its training."""
    assert policy.folder is not None
    return {"model": displayed_location(policy.name), "training": read_info(policy.folder).training}


def scores_tree(found: "Scores", output: Path, coverage: Coverage | None = None) -> dict[str, Any]:
    """Returns the result of judging a file of samples. For each outcome, such as `passed`, it has
    the count, the fraction of the scored samples, and the mean reward.

    `lost` counts the samples that could not be judged because of infrastructure errors. `at_fault`
    lists the problems whose tests are faulty. The outcomes of both are `UNSCORED`. `coverage` is
    the pass rate if tasks without a verdict count as failed.
    """
    counts = {name: n for name, n in found.outcomes.most_common() if name not in UNSCORED}
    scored = sum(counts.values())
    return {
        "output": output,
        "samples": found.outcomes.total(),
        "scored": scored,
        "lost": found.lost,
        "complete": not found.lost,
        "at_fault": sorted(found.at_fault),
        "mean_reward": found.rewards.total() / scored if scored else None,
        "outcomes": {
            name: {"samples": n, "share": n / scored, "mean_reward": found.rewards[name] / n}
            for name, n in counts.items()
        },
        "sandbox_tiers": found.tiers,
        "toolchains": {name: count for name, count in found.toolchains.items() if count},
        "coverage": coverage and coverage.model_dump(),
    }


def reference_results_tree(
    problems: int, proofs: Sequence["ReferenceResult"], output: Path | None
) -> dict[str, Any]:
    """Returns the reference solutions that failed their tests or could not be judged.

    `proofs` has one result per solution. A result `holds` if its solution passed, and is `lost` if
    an infrastructure error kept it from being judged. `output` is the file that lists the ids of
    the failing problems.
    """
    return {
        "problems": problems,
        "solutions": len(proofs),
        "failed": [each.summary() for each in proofs if not each.holds and not each.lost],
        "lost": [each.summary() for each in proofs if each.lost],
        "output": output,
    }


def study_tree(found: "Study", results: Path) -> dict[str, Any]:
    """Returns the result of a study, which repeats a pipeline with several seeds and pools their
    estimates. `results` is the folder with each seed's results."""
    return {**asdict(found), "results": results}
