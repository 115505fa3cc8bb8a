"""The shares that CI rotates through are equally long, and together they are the whole suite."""

from tests.support.paths import ROOT
from tests.tools.shares import SHARE_S, durations, shares


def test_each_integration_file_is_in_exactly_one_share():
    dealt = [ROOT / name for share in shares(durations("integration")) for name in share]
    assert sorted(dealt) == sorted((ROOT / "tests/integration").rglob("test_*.py"))


def test_shares_are_balanced():
    totals = [sum(share.values()) for share in shares({n: 3 * n for n in range(80, 0, -1)})]
    assert 0.95 * max(totals) < min(totals) and max(totals) <= SHARE_S
