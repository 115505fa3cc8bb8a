"""What a run is told by: a new setting changes nothing, a changed default does."""

from pathlib import Path

import pytest
import yaml
from pydantic import BaseModel

from haloforge.config import Settings, load_settings
from haloforge.errors import InputError
from haloforge.model.former_default import FORMER_DIGEST
from haloforge.rollout.settings import Sampling
from haloforge.schema import Problem
from haloforge.stages import study as module
from haloforge.stages.study import Study, study
from haloforge.store.run import FIRST_DEFAULTS, identity_of
from haloforge.tasks.problems import prompts_digest
from haloforge.train.settings import TrainSettings
from tests.support.paths import ROOT


class Lora(BaseModel):
    rank: int = 16


class Toy(BaseModel):
    epochs: int = 3
    lora: Lora = Lora()


class NewToy(Toy):
    colour: str = "red"


def test_only_what_is_not_at_its_default_is_told():
    assert identity_of(Toy()) == {}
    told = identity_of(Toy(epochs=4, lora=Lora(rank=8)))
    assert told == {"epochs": 4, "lora": {"rank": 8}}
    assert identity_of(Toy(epochs=4), {"epochs"}) == {}


def test_a_new_field_changes_nothing_until_it_is_set():
    assert identity_of(NewToy(epochs=4)) == identity_of(Toy(epochs=4))
    assert identity_of(NewToy(colour="blue")) == {"colour": "blue"}

    class NewProblem(Problem):
        colour: str = "red"

    row = {"problem_id": "p", "prompt": "Add.", "limits": {"wall_s": 1}}
    same = prompts_digest([Problem.model_validate(row)])
    assert prompts_digest([NewProblem.model_validate(row)]) == same
    assert prompts_digest([NewProblem.model_validate({**row, "colour": "blue"})]) != same


def test_a_changed_default_changes_what_it_decides(monkeypatch):
    class Toy(BaseModel):
        epochs: int = 5

    monkeypatch.setitem(FIRST_DEFAULTS, "Toy.epochs", 3)
    assert identity_of(Toy()) == {"epochs": 5}
    assert identity_of(Toy(epochs=3)) == {}  # a recipe that names it gives what it gave


def test_a_batch_that_is_left_to_the_hardware_resumes_runs_of_the_first_default():
    told = [identity_of(TrainSettings(batch_size=rows)) for rows in (None, 8, 16)]
    assert told[0] == told[1] == {k: v for k, v in told[2].items() if k != "batch_size"} != told[2]


def first_defaults(model):
    """Of every setting in `model` and below it, as `Class.field`."""
    found = {}
    for name, field in model.model_fields.items():
        key = f"{model.__name__}.{name}"
        if isinstance(field.default, BaseModel):
            found |= first_defaults(type(field.default))
        elif not field.is_required():
            usual = field.get_default(call_default_factory=True, validated_data={})
            default = FIRST_DEFAULTS.get(key, usual)
            found[key] = list(default) if isinstance(default, tuple) else default
    return found


def test_the_first_defaults_stay():
    """Where this fails: a new setting belongs into first_defaults.yaml; the old value of a changed
    default into FIRST_DEFAULTS, and no line of that file changes."""
    noted = yaml.safe_load(Path(__file__).with_name("first_defaults.yaml").read_text())
    assert first_defaults(Settings) | first_defaults(Sampling) == noted


@pytest.mark.parametrize(
    ("name", "recipe"),
    [
        ("first", "haloforge/recipes/demo.yaml"),
        ("demo", "jobs/demo.yaml"),
        ("study", "jobs/study.yaml"),
    ],
)
def test_a_study_recognises_the_results_of_an_earlier_release(name, recipe, monkeypatch):
    """All of them are recognised from recipe and data as they are now; none is measured anew."""

    def pipeline(_):
        raise AssertionError("not recognised")

    monkeypatch.setattr(module, "pipeline", pipeline)
    monkeypatch.setattr(
        module, "pool", lambda records, _: Study([row["seed"] for row in records], {}, {}, {})
    )
    results = ROOT / "tests" / "data" / "study_results" / name
    seeds = sorted(int(path.stem.removeprefix("seed_")) for path in results.glob("seed_*.json"))
    assert seeds
    runs = [load_settings(ROOT / recipe, {"seed": seed}) for seed in seeds]
    if name != "first":  # these were made on the 4-bit copy, and count only for runs on that
        with pytest.raises(InputError, match="the weights of smollm2-135m have changed"):
            study(runs, results)
        monkeypatch.setattr(module, "_base_digest", lambda _: FORMER_DIGEST)
    assert study(runs, results).seeds == seeds
