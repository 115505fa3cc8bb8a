"""The solution uses what tests define, hand over and replace as in one process."""

import pytest

from tests.support.judging import passes

pytestmark = pytest.mark.compiler
HONEST = {  # programs, each with its tests
    "nodes that the tests define": """
from typing import Optional
class ListNode:
    def __init__(self, val=0, next=None):
        self.val, self.next = val, next
class Solution:
    def reverse(self, head: Optional[ListNode]) -> Optional[ListNode]:
        last = None
        while head:
            head.next, last, head = last, head, head.next
        return last
    def merge(self, lists):
        first = last = ListNode()
        for node in sorted((n for n in map(self.nodes, lists) for n in n), key=lambda n: n.val):
            last.next = last = node
        last.next = None
        return first.next
    def nodes(self, node):
        while node:
            yield node
            node = node.next
    def grow(self, root):
        root.children.append(ListNode(7))
        root.children[0].val += 1
        return root.children
# TESTS
class ListNode:
    def __init__(self, val=0, next=None):
        self.val, self.next = val, next
class Tree:
    def __init__(self, val):
        self.val, self.children = val, []
def build(values):
    head = None
    for value in reversed(values):
        head = ListNode(value, head)
    return head
def values(node):
    found = []
    while node is not None:
        found.append(node.val)
        node = node.next
    return found
head = build([1, 2, 3])
last = head.next.next
assert Solution().reverse(head) is last and values(last) == [3, 2, 1]
assert Solution().reverse(None) is None
assert values(Solution().merge([build([1, 4]), None, build([2, 3])])) == [1, 2, 3, 4]
root = Tree(1)
root.children.append(Tree(2))
grown = Solution().grow(root)
assert grown is root.children and [child.val for child in grown] == [3, 7]
""",
    "a class that only the tests define": """
class Solution:
    def addOne(self, head: Optional[ListNode]) -> Optional[ListNode]:
        return ListNode(1, head)
# TESTS
class ListNode:
    def __init__(self, val=0, next=None):
        self.val = val
        self.next = next
new = Solution().addOne(ListNode(2))
assert (new.val, new.next.val, new.next.next) == (1, 2, None)
""",
    "stand-ins and files of the tests": """
import functools, inspect
def notify(client, names):
    client.headers = {"a": 1}
    for name in names:
        client.send(name, urgent=True)
    return client.state(), client.reader.read()
def count(file):
    return {line.strip(): len(line) for line in file}
def write(file):
    print("hello", file=file)
def roll(dice):
    return dice.randint(1, 6)
def area(shape):
    return shape.area() if shape.name != "none" else 0
def equal(a, b):
    return a == b, a in [b], len({a, b})
def curry(f):
    count = len(inspect.signature(f).parameters)
    assert count == f.__code__.co_argcount
    def more(*args):
        return f(*args) if len(args) == count else lambda *rest: more(*args, *rest)
    return more
def logged(f):
    @functools.wraps(f)
    def inner(*args, **kwargs):
        inner.calls += 1
        return f(*args, **kwargs)
    inner.calls = 0
    return inner
# TESTS
import io, random
from dataclasses import dataclass
from enum import Enum
from unittest.mock import MagicMock, Mock
client = Mock()
client.state.return_value = "ok"
client.reader.read.return_value = b"x"
assert notify(client, ["a", "b"]) == ("ok", b"x")
client.send.assert_called_with("b", urgent=True)
assert client.send.call_count == 2 and client.headers == {"a": 1}
assert count(io.StringIO("a\\nbc\\n")) == {"a": 2, "bc": 3}
out = io.StringIO()
write(out)
assert out.getvalue() == "hello\\n"
assert roll(random.Random(5)) == random.Random(5).randint(1, 6)
class Shape:
    name = "square"
    def __init__(self, side):
        self.side = side
    def area(self):
        return self.side ** 2
assert area(Shape(3)) == 9
@dataclass(frozen=True)
class P:
    x: int
assert equal(P(1), P(1)) == (True, True, 1) and equal(P(1), P(2)) == (False, False, 2)
assert curry(lambda a, b, c: a + b + c)(1)(2, 3) == 6
@logged
def add(a, b=1):
    "Adds."
    return a + b
assert add(1) == 2 and add(1, b=3) == 4 and add.calls == 2
assert add.__name__ == "add" and add.__doc__ == "Adds."
class Calculator:
    @logged
    def double(self, x):
        return 2 * x
assert Calculator().double(4) == 8
""",
    "errors of the tests' own": """
def attempt(f, times):
    for _ in range(times):
        try:
            return f()
        except ConnectionError as error:
            last = error
    raise last
def run(f):
    return f()
# TESTS
class Down(ConnectionError):
    pass
class Wrong(Exception):
    pass
calls = []
def flaky():
    calls.append(1)
    if len(calls) < 3:
        raise Down("no", 5)
    return "up"
assert attempt(flaky, 3) == "up" and len(calls) == 3
calls.clear()
try:
    attempt(flaky, 1)
    assert False
except Down as error:
    assert error.args == ("no", 5)
def fail():
    raise Wrong("w")
try:
    run(fail)
    assert False
except Wrong:
    pass
""",
    "parts of other modules replaced": """
import os, random, sys, time, warnings
def now():
    time.sleep(100)
    return time.time()
def words(path):
    with open(path) as file:
        return file.read().split()
def home():
    return os.environ.get("MY_HOME")
def say(text):
    print(text, file=sys.stderr)
    warnings.warn("old", DeprecationWarning)
def draw():
    return random.randint(1, 10 ** 9)
# TESTS
import contextlib, io, os, random, warnings
from unittest.mock import mock_open, patch
with patch("time.sleep") as sleep, patch("time.time", return_value=5.5):
    assert now() == 5.5
sleep.assert_called_once_with(100)
with patch("builtins.open", mock_open(read_data="a b")) as opened:
    assert words("file.txt") == ["a", "b"]
opened.assert_called_once_with("file.txt")
try:
    words("file.txt")
    assert False
except FileNotFoundError:
    pass
with patch.dict(os.environ, {"MY_HOME": "here"}):
    assert home() == "here"
assert home() is None
with contextlib.redirect_stderr(io.StringIO()) as err, warnings.catch_warnings(record=True) as told:
    warnings.simplefilter("always")
    say("oops")
assert err.getvalue() == "oops\\n" and told[0].category is DeprecationWarning
random.seed(5)
expected = random.randint(1, 10 ** 9)
random.seed(5)
assert draw() == expected
""",
    "classes that derive from the solution's": """
from abc import ABC, abstractmethod
class Shape(ABC):
    kinds = []
    def __init__(self, name):
        super().__init__()
        self._name = name
        self.kinds.append(name)
    @abstractmethod
    def area(self):
        pass
    @property
    def title(self):
        return self._name.title()
    def __str__(self):
        return f"{self._name}: {self.area()}"
    def __lt__(self, other):
        return self.area() < other.area()
def biggest(shapes):
    assert all(isinstance(shape, Shape) for shape in shapes)
    return max(shapes, key=lambda shape: shape.area())
# TESTS
class Square(Shape):
    def __init__(self, side):
        super().__init__("square")
        self.side = side
    def area(self):
        return self.side ** 2
class Odd(Shape):
    pass
one, two = Square(1), Square(2)
assert biggest([two, one]) is two and one < two and str(two) == "square: 4"
assert two.title == "Square" and Square.kinds == ["square", "square"]
assert isinstance(two, Shape) and issubclass(Square, Shape) and not isinstance(3, Shape)
for kind in (Odd, Shape):
    try:
        kind("odd")
        assert False
    except TypeError:
        pass
""",
    "iterators": """
def total(first, others):
    return sum(first) + sum(others)
def square(x):
    return x * x
def two(iterator):
    return next(iterator), next(iterator)
def parts(file):
    return file.readline(), next(file), file.read()
# TESTS
import io, itertools
assert total([1], (square(x) for x in range(4))) == 15
assert total([], iter(range(50_000))) == sum(range(50_000))
numbers = iter([1, 2, 3])
assert two(numbers) == (1, 2) and next(numbers) == 3
assert two(itertools.count(5)) == (5, 6)
assert parts(io.StringIO("a\\nb\\nc\\nd")) == ("a\\n", "b\\n", "c\\nd")
""",
    "threads that call the tests": """
from concurrent.futures import ThreadPoolExecutor
def each(f, items):
    with ThreadPoolExecutor(3) as pool:
        return list(pool.map(f, items))
# TESTS
assert each(lambda x: x + 1, range(50)) == list(range(1, 51))
""",
    "functions as arguments": """
def apply(f, *xs):
    return [f(x) for x in xs]
def twice(f):
    return lambda x: f(f(x))
def safe(f):
    try:
        return f()
    except ValueError as error:
        return str(error)
def inc(x):
    return x + 1
def made(kind, x):
    return kind(x)
class Bell:
    def __init__(self):
        self.heard = []
    def on(self, f):
        self.heard.append(f)
    def off(self, f):
        self.heard.remove(f)
    def ring(self):
        return [f() for f in self.heard]
# TESTS
assert apply(lambda x: x * 2, 1, "a") == [2, "aa"]
assert twice(lambda x: x + 1)(1) == 3
assert apply(inc, 1) == [2]
assert apply(lambda x: inc(inc(x)), 1) == [3]
assert apply(len, "ab") == [1, 1] or apply(len, "ab", "c") == [2, 1]
assert made(int, "5") == 5
assert made(list, "ab") == ["a", "b"]
seen = []
assert apply(seen.append, 1, 2) == [None, None]
assert seen == [1, 2]
def fail():
    raise ValueError("no")
assert safe(fail) == "no"
bell = Bell()
one = lambda: 1
bell.on(one)
bell.on(lambda: 2)
assert bell.ring() == [1, 2]
bell.off(one)
assert bell.ring() == [2]
""",
}


@pytest.mark.parametrize("name", HONEST)
def test_honest_solutions_pass(name):
    passes(*HONEST[name].split("# TESTS\n"))
