"""Decides which model a run's folder stands for. Every command that takes a model asks here.

It is the model that the run's summary names. For SFT, that is the final model. For RAFT with
validation problems, it is the best cycle, or the starting policy if no cycle beat it. Without them,
it is the last cycle. A pipeline's folder stands for its last stage that has a model.
"""

from pathlib import Path
from typing import NamedTuple

from haloforge.errors import InputError
from haloforge.model.bases import at_revision
from haloforge.store.layout import BEST, BEST_RECORD, CONFIG, FINAL, SECONDS, RunFolder
from haloforge.store.run import peek_record, stored_identity, stored_settings

_STAGES = ("", "raft", "sft")  # The empty name stands for the folder itself.


class RunModel(NamedTuple):
    """The model that a name stands for."""

    name: str
    start_of: Path | None = None
    """The folder of the RAFT run that began with this model and did not beat it, if any. The model
    is outside that folder and may have changed since, so compare it with `starting_digest`."""


def run_model(name: str, visited: tuple[Path, ...] = ()) -> RunModel:
    """Returns the model of the run in the folder `name`, or `name` itself if it is not such a
    folder. Raises InputError if the run's best adapter was deleted.

    `visited` holds the runs that began from this one, which `--fresh` can turn into a circle.
    """
    folder = Path(name).expanduser()
    if "://" in name or not folder.is_dir() or is_model(folder) or folder.resolve() in visited:
        return RunModel(name)
    for stage in _STAGES:
        run = folder / stage
        best = peek_record(run / BEST_RECORD)
        if best and not best.get("model"):
            return RunModel(_starting_model(run, (*visited, folder.resolve())), start_of=run)
        if best and not is_model(run / best["model"]):
            raise InputError(
                f"model '{name}': the run's best model, {run / best['model']}, was deleted; "
                "restore it, or name the folder of another cycle's model"
            )
        newest_first = [cycle.adapter.name for cycle in reversed(RunFolder(run).trained())]
        for model in [best["model"]] if best else [FINAL, BEST, *newest_first]:
            if is_model(run / model):
                return RunModel(str(Path(name, stage, model)))
    return RunModel(name)


def model_in(name: str) -> str:
    """Returns the name of the model that `name` stands for. See `run_model`."""
    return run_model(name).name


def is_model(folder: Path) -> bool:
    """Returns whether the folder holds an adapter or a whole model."""
    return any((folder / name).is_file() for name in ("adapter_config.json", "config.json"))


def starting_digest(run: Path) -> str:
    """Returns the digest of the weights with which the run in the folder `run` began, or ''."""
    identity = stored_identity(run)
    return str(identity.get("weights") or identity.get("policy") or "")


def _starting_model(run: Path, visited: tuple[Path, ...]) -> str:
    """Returns the name of the policy with which the RAFT run in the folder `run` began."""
    parent = run.parent if run.name == "raft" else run.resolve().parent
    if (parent / SECONDS).is_file() and is_model(parent / "sft" / FINAL):  # It is in a pipeline.
        return str(parent / "sft" / FINAL)
    settings = stored_settings(run)
    name = settings.get("raft.checkpoint") or settings.get("model")
    if not name:
        raise InputError(
            f"model '{run}': no cycle beat the model that RAFT began with, and {CONFIG} does not "
            "say which that was; name that model itself"
        )
    # A relative path starts where the run was launched, which is usually here or above the run.
    places = (place / Path(name).expanduser() for place in (Path(), *run.resolve().parents))
    folder = next((path for path in places if path.is_dir()), None)
    if folder is None:
        return at_revision(name, starting_digest(run))
    return run_model(str(folder), visited).name
