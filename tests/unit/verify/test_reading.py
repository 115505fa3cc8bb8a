"""What the text of tests tells: which names are classes, which classes may be shown."""

import pytest

from haloforge.verify.function.reading import Reading, records_in

TESTS = {
    "assert V(1).x == 1": "V",
    "v = V(1)\nassert v.push(2) is None": "V",
    "assert (V(1) + V(2)).x == 3": "V",
    "assert sum([V(1)]).x == 3": "V",
    "assert 1 in Box([1])": "Box",
    "assert 2 * V(1) == V(2)": "V",
    "assert solution.V(1).x == 1": "V",
    "assert Extract([1]) == [1]": "",
    "r = Extract([1])\nr.sort()\nassert r == [1]": "",
    "assert Counter(Extract([1])).most_common(1) == [(1, 1)]": "Counter",
    "assert abs(Area(3) - 28.3) < 0.1": "",
    "assert add(1, 2).value == 3": "",
}


@pytest.mark.parametrize("source", TESTS)
def test_a_class_is_what_tests_use_as_one(source):
    names = ("V", "Box", "Extract", "Counter", "Area", "add", "")
    assert [name for name in names if Reading(source).is_class(name)] == [TESTS[source]] * bool(
        TESTS[source]
    )


def test_only_classes_that_hold_nothing_are_shown():
    node = "class Node:\n\n    def __init__(self, val=0, next=None):\n        self.val = val"
    assert records_in(f"{node}\n\n    def secret(self):\n        return 42\nEXPECTED = 5") == node
    noted = node.replace("(self, val=0,", "(self, val: int=0,").replace("):", ") -> None:")
    assert records_in(noted) == node
    for other in (
        "class Case:\n    def __init__(self):\n        self.expected = 42",
        "class Case:\n    expected = 42",
        "class Case:\n    def __init__(self, total=TOTAL):\n        self.total = total",
        "class Tests(unittest.TestCase):\n    def __init__(self):\n        pass",
        "x = 1",
    ):
        assert records_in(other) == ""
