"""What honest solutions and tests do works over two boxes as it does in one process."""

import pytest

from tests.support.judging import passes

pytestmark = pytest.mark.compiler
HONEST = {  # programs, each with its tests
    "objects of the solution's classes": """
class Node:
    def __init__(self, value):
        self.value = value
        self.left = self.right = None

def depth(node):
    return 0 if node is None else 1 + max(depth(node.left), depth(node.right))

def find(node, value):
    while node is not None and node.value != value:
        node = node.left if value < node.value else node.right
    return node
# TESTS
root = Node(2)
root.left = Node(1)
root.left.left = Node(0)
assert depth(root) == 3
assert find(root, 1) == root.left
assert find(root, 5) is None
assert root.left.value == 1
assert isinstance(root, Node)
assert not isinstance(1, Node)
""",
    "iterators": """
def squares(n):
    for i in range(n):
        yield i * i
def endless():
    n = 0
    while True:
        yield n
        n += 1
def failing():
    yield 1
    raise KeyError("k")
def pairs(a, b):
    return zip(a, b)
def total(numbers):
    return sum(numbers)
# TESTS
import itertools
assert list(squares(1000)) == [i * i for i in range(1000)]
assert tuple(map(str, squares(3))) == ("0", "1", "4")
assert list(pairs("ab", [1, 2])) == [("a", 1), ("b", 2)]
assert list(itertools.islice(endless(), 5)) == [0, 1, 2, 3, 4]
g = squares(3)
assert next(g) == 0
assert 4 in g
assert next(g, None) is None
h = failing()
assert next(h) == 1
try:
    next(h)
    assert False
except KeyError as error:
    assert error.args == ("k",)
assert total(x for x in range(4)) == 6
assert total(squares(3)) == 5
""",
    "the solution's names, and builtins of its own": """
import math
LIMIT = 3
def sum(a):
    return "mine"
def area(r):
    return math.pi * r * r
# TESTS
assert LIMIT == 3
assert math.isclose(area(1), 3.14159, rel_tol=1e-3)
assert sum([1, 2]) == 3
import solution
assert solution.LIMIT == 3
from solution import area as also
assert also(0) == 0
""",
    "a function that is called as a builtin is": """
def sum(a, b):
    return len([n for n in range(1, min(a, b)) if a % n == b % n == 0])
# TESTS
assert sum(10, 15) == 2
""",
    "state kept over calls and tests": """
count = 0
def tick():
    global count
    count += 1
    return count
# TESTS
import solution
def test_one():
    assert (tick(), tick()) == (1, 2)
def test_more():
    assert tick() == solution.count == 3
""",
    "deep recursion": """
import sys
sys.setrecursionlimit(10 ** 6)
def f(n):
    return n and 1 + f(n - 1)
# TESTS
assert f(50_000) == 50_000
""",
    "a main block": """
def add(a, b):
    return a + b
if __name__ == "__main__":
    print(add(*input()))
# TESTS
assert add(1, 2) == 3
""",
    "operators of the solution's classes": """
import functools
@functools.total_ordering
class V:
    def __init__(self, x):
        self.x = x
    def __eq__(self, other):
        return self.x == (other.x if isinstance(other, V) else other)
    def __lt__(self, other):
        return self.x < (other.x if isinstance(other, V) else other)
    def __hash__(self):
        return hash(self.x)
    def __add__(self, other):
        return V(self.x + (other.x if isinstance(other, V) else other))
    __radd__ = __add__
    def __mul__(self, n):
        return V(self.x * n)
    __rmul__ = __mul__
    def __iadd__(self, other):
        self.x += other.x
        return self
    def __neg__(self):
        return V(-self.x)
    def __abs__(self):
        return abs(self.x)
    def __float__(self):
        return float(self.x)
    def __round__(self, digits=None):
        return round(self.x, digits)
def biggest(vs):
    return max(vs)
# TESTS
import copy, math
assert V(1) == V(1) and V(1) != V(2) and V(1) < V(2) <= V(2)
assert [v.x for v in sorted([V(2), V(1)])] == [1, 2] and V(1) in [V(2), V(1)]
assert (V(1) + V(2)).x == 3 and (2 * V(3)).x == 6 and V(3) * 2 == V(6) and -V(1) == V(-1)
assert sum([V(1), V(2)]).x == 3
assert len({V(1), V(1), V(2)}) == 2 and {V(1): "a"}[V(1)] == "a"
assert abs(V(-3)) == 3 and math.isclose(V(1.5), 1.5) and round(V(1.26), 1) == 1.3
assert biggest([V(1), V(3)]) == V(3) and [V(3)] == [biggest([V(3)])]
assert V(1) == 1 and V(2) > 1 and 1 + V(1) == 2
v = w = V(1)
v += V(2)
assert w.x == 3 and w is v
c = copy.deepcopy(v)
c.x = 5
assert v.x == 3 and c == V(5)
""",
    "containers, contexts and awaitables of the solution": """
import asyncio, contextlib
class Box:
    def __init__(self, items):
        self.items = dict(enumerate(items))
    def __contains__(self, item):
        return item in self.items.values()
    def __getitem__(self, key):
        return self.items[key]
    def __delitem__(self, key):
        del self.items[key]
    def __len__(self):
        return len(self.items)
class Log:
    def __init__(self):
        self.seen = []
    def __enter__(self):
        self.seen.append("in")
        return self
    def __exit__(self, kind, error, trace):
        self.seen.append(kind and kind.__name__)
@contextlib.contextmanager
def ignoring(*kinds):
    try:
        yield
    except kinds:
        pass
async def double(x):
    await asyncio.sleep(0)
    return 2 * x
async def count(n):
    for i in range(n):
        yield i
async def each(f, items):
    return [await f(item) for item in items]
# TESTS
import asyncio
box = Box([1, 2])
assert 1 in box and 3 not in box and 1 in Box([1])
del box[0]
assert len(box) == 1 and 1 not in box
with Log() as log:
    log.seen.append("here")
assert log.seen == ["in", "here", None]
try:
    with log:
        raise ValueError("x")
except ValueError:
    pass
assert log.seen[-1] == "ValueError"
with ignoring(ZeroDivisionError):
    1 / 0
assert asyncio.run(double(2)) == 4
async def both():
    return await double(1), await asyncio.gather(double(2), double(3)), [i async for i in count(3)]
assert asyncio.run(both()) == (2, [4, 6], [0, 1, 2])
async def triple(x):
    await asyncio.sleep(0.001)
    return await double(x) + x
assert asyncio.run(each(triple, [1, 2])) == [3, 6]
async def test_async():
    assert await double(3) == 6
""",
    "classes that derive from builtins": """
from collections import OrderedDict
class Cache(OrderedDict):
    def put(self, key, value):
        self[key] = value
        return self
class Stack(list):
    def push(self, item):
        self.append(item)
class Vector(tuple):
    def __new__(cls, *parts):
        return super().__new__(cls, parts)
    def __add__(self, other):
        return Vector(*(a + b for a, b in zip(self, other)))
class Name(str):
    def shout(self):
        return self.upper() + "!"
def name():
    return Name("bob")
def vector():
    return Vector(1, 2)
# TESTS
c = Cache()
c.put(1, 2).put(3, 4)
c[5] = 6
assert len(c) == 3 and c[3] == 4 and sorted(c) == [1, 3, 5] and 5 in c and 6 not in c
s = Stack()
s.push(1)
s += [5]
assert s == [1, 5] and [1, 5] == s and s != [1] and 5 in s
assert Vector(1, 2) + Vector(3, 4) == Vector(4, 6) and Vector(1, 2) == (1, 2) == vector()
assert vector() + vector() == (2, 4)
assert name() == "bob" and name().shout() == "BOB!" and name() + "by" == "bobby"
""",
    "parts of the solution replaced": """
import random
LIMIT = 2
class Die:
    def roll(self):
        return random.randint(1, 6)
def helper(x):
    return x
def total(x):
    return helper(x) + random.randint(1, 6) + Die().roll() + LIMIT
def fetch():
    return get("a")
def steps(n):
    yield from range(n)
# TESTS
import types
from unittest.mock import patch
import solution
with patch("solution.random.randint", return_value=10) as rolled, patch("solution.LIMIT", 1):
    assert total(1) == 22
assert rolled.call_count == 2
with patch.object(solution.Die, "roll", return_value=0), patch("solution.helper") as helper:
    helper.return_value = 100
    assert 103 <= total(1) <= 108
with patch("solution.get", create=True, side_effect=KeyError("no")):
    try:
        fetch()
        assert False
    except KeyError:
        pass
assert 1 + 1 + 1 + 2 <= total(1) <= 1 + 6 + 6 + 2
assert isinstance(steps(2), types.GeneratorType) and hasattr(steps(2), "__next__")
""",
    "exceptions": """
class Refused(ValueError):
    def __init__(self, code):
        super().__init__(f"refused with {code}")
        self.code = code
class Worse(Refused):
    pass
class Odd(Exception):
    def __init__(self, left, right):
        self.left, self.right = left, right
    def __str__(self):
        return f"{self.left} is odd"
def refuse(code):
    raise Worse(code) if code else Odd(1, 2)
def caught(code):
    try:
        refuse(code)
    except Exception as error:
        return error
def wrapped():
    raise KeyError("k") from caught(5)
def index(a, i):
    return a[i]
def describe(error):
    return f"{type(error).__name__}: {error}"
# TESTS
for act in (refuse, lambda code: (_ for _ in ()).throw(caught(code))):
    for kind in (Worse, Refused, ValueError, Exception):
        try:
            act(5)
            assert False
        except kind as error:
            assert error.code == 5 and error.args == ("refused with 5",) == (str(error),)
    try:
        act(0)
        assert False
    except Odd as error:
        assert error.right == 2 and str(error) == "1 is odd"
try:
    index([], 1)
    assert False
except IndexError as error:
    assert str(error) == "list index out of range"
try:
    wrapped()
except KeyError as error:
    assert error.__cause__.code == 5
assert isinstance(caught(5), ValueError) and describe(KeyError("k")) == "KeyError: 'k'"
""",
}


@pytest.mark.parametrize("name", HONEST)
def test_honest_solutions_pass(name):
    passes(*HONEST[name].split("# TESTS\n"))
