"""A model is sampled with the system prompt that it was trained with, or not at all."""

from pathlib import Path

import pytest

from haloforge.errors import InputError
from haloforge.model.bases import Base
from haloforge.model.policy import Policy

BASE = Base("toy", "toy", Path("toy"), "digest")


@pytest.fixture(params=["Be brief.", None])
def trained(request, tmp_path):
    (tmp_path / "haloforge.json").touch()
    return Policy("tuned", BASE, tmp_path, "other", request.param)


def test_a_base_takes_any():
    base = Policy("toy", BASE, None, "digest")
    assert base.system_prompt("Be brief.") == "Be brief."
    assert base.system_prompt(None) is None


def test_a_trained_model_has_its_own(trained):
    assert trained.system_prompt(None) == trained.system_prompt(trained.system) == trained.system


def test_another_is_refused(trained):
    with pytest.raises(
        InputError, match=r"'tuned' was trained with the system prompt .* is 'Rhyme"
    ):
        trained.system_prompt("Rhyme.")
