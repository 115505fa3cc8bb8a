"""A comparison of runs names the settings that differ."""

from haloforge.report.runs import _differing_reward_fields


def test_added_rewards_are_compared_field_by_field():
    style = {"score": "style.py:documented", "name": "", "weight": 1.0}
    lint = {"score": "cmd:gofmt -l {file}", "name": "", "weight": 0.5}
    assert _differing_reward_fields({"a": [style], "b": [style | {"weight": 0.0}, lint]}) == {
        "verify.rewards.0.weight": {"a": 1.0, "b": 0.0},
        "verify.rewards.1.score": {"a": None, "b": "cmd:gofmt -l {file}"},
        "verify.rewards.1.weight": {"a": None, "b": 0.5},
    }
