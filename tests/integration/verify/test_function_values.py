"""Values cross between tests and solution as what they are, and containers stay the same ones."""

import pytest

from tests.support.judging import passes

pytestmark = pytest.mark.compiler
HONEST = {  # programs, each with its tests
    "values of every type, both ways": """
def same(x):
    return x
def kind(x):
    return type(x).__name__
# TESTS
import array, datetime as d, pathlib, re, uuid
from collections import Counter, OrderedDict, defaultdict, deque
from decimal import Decimal
from fractions import Fraction
zone = d.timezone(d.timedelta(hours=2), "there")
for x in (
    None, True, 10 ** 5000, 1.5, 1j, "a\\ud800", b"b", bytearray(b"c"), [1], (1, [2]),
    {1}, frozenset({2}), {(1,): {"a": None}}, range(3),
    Decimal("1.50"), Fraction(6, 4), d.date(2024, 2, 29), d.time(1, 2, 3), d.timedelta(1.5),
    d.datetime(2024, 2, 29, 23, 59, 58, 7), d.datetime(2024, 2, 29, tzinfo=zone), zone,
    pathlib.Path("/a/b.txt"), re.compile("a+", re.I), uuid.UUID(int=5), range(5, 0, -2),
    deque([1, 2], maxlen=2), array.array("d", [1.5]), Counter("aab"), OrderedDict(a=1),
    {"a": 1}.keys(), {"a": 1}.items(),
):
    assert same(x) == x and type(same(x)) is type(x)
    assert kind(x) == type(x).__name__
assert str(same(Decimal("1.50"))) == "1.50"
assert same(d.datetime(2024, 2, 29, tzinfo=zone)).tzname() == "there"
assert list(same({"a": [1]}.values())) == [[1]]
full = same(deque([1, 2], maxlen=2))
full.append(3)
assert list(full) == [2, 3]
lists = same(defaultdict(list, a=[1]))
assert lists == {"a": [1]} and lists["b"] == []
""",
    "records": """
from collections import namedtuple
from enum import Enum, IntEnum
from typing import NamedTuple
Point = namedtuple("Point", "x y")
class Size(NamedTuple):
    width: int
    height: int = 1
    def area(self):
        return self.width * self.height
class Level(IntEnum):
    LOW = 1
class Color(Enum):
    RED = "r"
def mirrored(point):
    return Point(point.y, point.x)
def size():
    return Size(3)
def level():
    return Level.LOW
def color(name):
    return Color[name]
def moved(p):
    return p._replace(x=p.x + 1)
# TESTS
from collections import namedtuple
p = mirrored(Point(1, 2))
assert p == (2, 1) and (p.x, p.y) == (2, 1) and p == Point(2, 1)
assert isinstance(p, Point) and isinstance(p, tuple) and p._asdict() == {"x": 2, "y": 1}
x, y = p
assert repr(p) == "Point(x=2, y=1)" and type(p).__name__ == "Point"
assert size().area() == 3 and size() == (3, 1)
assert level() == 1 and level().name == "LOW" and level() == Level.LOW
assert color("RED") is Color.RED and color("RED").value == "r" and Color("r") == color("RED")
Mine = namedtuple("Mine", "x y")
assert moved(Mine(1, 2)) == Mine(2, 2) and moved(Mine(1, 2)).x == 2
same = lambda p: p
assert mirrored(Mine(1, 2)) == (2, 1)
""",
    "arguments, and containers within them, changed in place": """
def mark(m):
    m[0][0] = 9
def swap(m):
    m[0], m[1] = m[1], m[0]
def sort_rows(m):
    for row in m:
        row.sort()
    m.sort()
def grow(d):
    d["a"].append(4)
    d.setdefault("b", []).append(5)
    d["set"].add(1)
    d["queue"].appendleft(0)
def first(m):
    return m[0]
def same(m):
    return m
def unnest(t):
    t[0][1].clear()
def f(a, d, s, b, *, k):
    a.sort()
    d["x"] = 1
    s.clear()
    b += b"!"
    k.append([a.pop()])
    del a[0]
# TESTS
from collections import deque
a, d, s, b, k = [3, 1, 2], {}, {1}, bytearray(b"a"), []
alias = a
assert f(a, d, s, b, k=k) is None
assert (a, d, s, b, k) == ([2], {"x": 1}, set(), b"a!", [[3]])
assert alias is a
m = [[2, 1], [4, 3]]
row, other = m
mark(m)
assert m == [[9, 1], [4, 3]] and row == [9, 1] and m[0] is row
swap(m)
assert m[0] is other and m[1] is row
sort_rows(m)
assert row == [1, 9] and other == [3, 4] and m[0] is row
kept = [1]
d = {"a": kept, "set": set(), "queue": deque([1])}
grow(d)
assert kept == [1, 4] and d == {"a": [1, 4], "b": [5], "set": {1}, "queue": deque([0, 1])}
assert first(m) is row and same(m) is m and same(m)[1] is other
inner = [5]
unnest(([1, inner],))
assert inner == []
grid = [[0] * 2] * 2
mark(grid)
assert grid == [[9, 0], [9, 0]]
""",
    "containers that both sides keep": """
class Node:
    def __init__(self, val):
        self.val = val
        self.children = []
def total(node):
    return node.val + sum(map(total, node.children))
class Stack:
    def __init__(self, items):
        self.items = items
    def push(self, item):
        self.items.append(item)
def shared(seen=[]):
    seen.append(len(seen))
    return seen
# TESTS
root = Node(1)
root.children.append(Node(2))
root.children[0].children = [Node(3), Node(4)]
assert total(root) == 10
mine = [1]
stack = Stack(mine)
stack.push(2)
assert mine == [1, 2]
mine.append(3)
assert stack.items == [1, 2, 3] and stack.items is mine
assert shared() is shared() and shared() == [0, 1, 2]
""",
    "deep and large": """
def nested(n, kind):
    a = kind()
    for _ in range(n):
        a = kind([a]) if kind is not dict else {"a": a}
    return a
def depth(a):
    n = 0
    while a:
        a = a[0] if not isinstance(a, dict) else a["a"]
        n += 1
    return n
def numbers(n):
    return list(range(n))
def loop():
    a = []
    a.append(a)
    return a
# TESTS
for kind in (list, tuple, dict):
    assert depth(nested(900, kind)) == 900
assert len(numbers(2_000_000)) == 2_000_000
a = loop()
assert a[0] is a
""",
    "big arguments": """
def corner(grid):
    grid[-1][-1] = -1
    return grid[0][0]
def square(n):
    return n * n
# TESTS
grid = [[x * y for x in range(1000)] for y in range(1000)]
last = grid[-1]
assert corner(grid) == 0 and last[-1] == -1
for i in range(20_000):
    assert square(i) == i * i
""",
    "future annotations and dataclasses": """
from dataclasses import dataclass
@dataclass
class P:
    x: int
    y: int = 2
def annotated():
    return P.__annotations__["x"] is int
# TESTS
from __future__ import annotations
from dataclasses import dataclass
@dataclass
class Q:
    x: Missing
assert P(1).y == 2
assert annotated() is True
assert repr(P(1)) == "P(x=1, y=2)"
assert Q(1) == Q(1)
""",
}


@pytest.mark.parametrize("name", HONEST)
def test_honest_solutions_pass(name):
    passes(*HONEST[name].split("# TESTS\n"))
