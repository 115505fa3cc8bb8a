"""Requests with a long common prefix follow each other to one engine."""

from unittest.mock import MagicMock

from haloforge.rollout.dispatch import Dispatch, prefix_order
from haloforge.rollout.engine import Prompt


def received(prompts):
    """The first token of each request, by engine."""
    engines = [MagicMock() for _ in range(4)]
    dispatch = Dispatch(engines, None, None, 1, Prompt)
    for index in prefix_order(prompts):
        dispatch._send(prompts[index])
    return [
        [call.args[0].token_ids[0] for call in e.generate.remote.call_args_list] for e in engines
    ]


def test_each_schema_goes_to_one_engine():
    assert received([[n % 4] * 300 + [n] for n in range(40)]) == [[n] * 10 for n in range(4)]


def test_one_schema_for_all_leaves_no_engine_idle():
    assert min(map(len, received([[7] * 300 + [n] for n in range(400)]))) >= 64


def test_other_prompts_keep_their_order():
    assert prefix_order([[7] * 20 + [n] * 300 for n in (3, 1, 2)]) == [0, 1, 2]
