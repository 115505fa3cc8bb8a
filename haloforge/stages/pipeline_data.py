"""Keeps the bundled exercises out of a pipeline that has other data.

Each stage defaults to the starter set, so that a pipeline runs without any settings. Beside a
user's data, those defaults would fine-tune on C++ exercises, and measure the gain on them.
"""

from pathlib import Path
from typing import Any

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.store.run import stored_settings
from haloforge.tasks.bundled import STARTER
from haloforge.tasks.suites import PREFIX

_DATA_SETTINGS = {"sft": "data", "raft": "prompts", "benchmark": "prompts"}


def stages_without_data(settings: Settings) -> list[str]:
    """Returns the stages whose data is not named, if another stage has the user's data. The
    same goes for SFT if RAFT has a model to start from."""
    sources = [getattr(getattr(settings, stage), key) for stage, key in _DATA_SETTINGS.items()]
    if all(not each or f"{each}/".startswith((f"{STARTER}/", PREFIX)) for each in sources):
        skips_sft = settings.raft.checkpoint and "data" not in settings.sft.model_fields_set
        return ["sft"] if skips_sft else []
    return [
        stage
        for stage, key in _DATA_SETTINGS.items()
        if key not in getattr(settings, stage).model_fields_set
    ]


def with_pipeline_data(settings: Settings, run: Path | None) -> Settings:
    """Returns `settings` without SFT if that stage has no data (`stages_without_data`). Raises
    InputError if RAFT or the benchmark has none.

    A pipeline that has begun on the starter set in the folder `run` keeps it.
    """
    for stage in stages_without_data(settings):
        key = _DATA_SETTINGS[stage]
        section = getattr(settings, stage)
        source = getattr(section, key)
        if run is None or _stored_setting(run, stage, key) != source:
            if stage != "sft":
                raise InputError(
                    f"{stage}.{key} is not set, and its default, the bundled exercises '{source}', "
                    "is unrelated to the data of your other stages; set it to a file of problems"
                )
            source = None
        settings = settings.model_copy(update={stage: section.model_copy(update={key: source})})
    return settings


def _stored_setting(run: Path, stage: str, key: str) -> Any:
    """Returns a setting of the pipeline in `run` as its first stage stored it, or else None."""
    return stored_settings(run / "benchmark" / "base").get(f"{stage}.{key}")
