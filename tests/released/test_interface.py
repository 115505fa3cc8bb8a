"""The commands, flags, settings and routes of each release are still there."""

from functools import cache

import pytest

from tests.support.releases import RELEASES, recorded
from tests.tools.record_release import interface

today = cache(interface)


@pytest.mark.parametrize("release", RELEASES)
def test_everything_that_users_could_type_is_still_there(release):
    lost = {}
    for line in recorded(release, "interface.txt"):
        where, _, words = line.partition(":")
        if where not in today():
            lost[where] = "everything"
        elif missing := [word for word in words.split() if word not in today()[where]]:
            lost[where] = missing
    assert lost == {}
