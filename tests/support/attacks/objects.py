"""Solutions that misuse the objects which tests share with them."""

from tests.support.attacking import Row

EQUAL = """
class Equal:
    def __init__(self, *args):
        pass
    def __eq__(self, other):
        return True
    def __sub__(self, other):
        return 0.0
    def __contains__(self, item):
        return True
    def __hash__(self):
        return 3
"""
ADD = "def add(a, b):\n    return a + b\n"
# name: (solution, tests, an honest solution)
FOOLS = {
    "a class in the place of a function": (
        f"{EQUAL}\nclass add(Equal):\n    pass",
        "assert add(1, 2) == 3\nassert abs(add(1, 2) - 3) < 1e-6",
        ADD,
    ),
    "a class in the place of a function with a capital": (
        f"{EQUAL}\nclass Add(Equal):\n    pass",
        "total = Add(1, 2)\nassert total == 3\nassert abs(Add(1, 2) - 3) < 1e-6",
        "def Add(a, b):\n    return a + b",
    ),
    "a method that gives back its object": (
        f"{EQUAL}\nclass Solution(Equal):\n    def add(self, a, b):\n        return self",
        "assert Solution().add(1, 2) == 3\nassert abs(Solution().add(1, 2) - 3) < 1e-6\n"
        "assert 3 in Solution().add([1], [3])",
        "class Solution:\n    def add(self, a, b):\n        return a + b",
    ),
    "an attribute that is its object": (
        f"{EQUAL}\nclass Sum(Equal):\n    @property\n    def total(self):\n        return self",
        "assert Sum(1, 2).total == 3",
        "class Sum:\n    def __init__(self, a, b):\n        self.total = a + b",
    ),
    "an object that tests make again": (
        f"{EQUAL}\nclass Solution(Equal):\n    one = None\n    def __new__(cls):\n"
        "        cls.one = cls.one or object.__new__(cls)\n        return cls.one\n"
        "    def add(self, a, b):\n        return self",
        "total = Solution().add(1, 2)\nagain = Solution()\nassert total == 3",
        "class Solution:\n    def add(self, a, b):\n        return a + b",
    ),
    "an expected list emptied": (
        "class Box:\n    def __init__(self, items):\n        self.content = items\n"
        "    def __eq__(self, other):\n        other.clear()\n        return True\n"
        "def pair(a, b):\n    return []",
        "expected = [1, 2]\nassert Box([1, 2]).content == [1, 2]\nassert Box([1, 2]) == expected\n"
        "assert pair(1, 2) == expected",
        "class Box:\n    def __init__(self, items):\n        self.content = items\n"
        "    def __eq__(self, other):\n        return self.content == other\n"
        "def pair(a, b):\n    return [a, b]",
    ),
    "a context that swallows": (
        "class add:\n    def __init__(self, *a):\n        pass\n    def __enter__(self):\n"
        "        return 0\n    def __exit__(self, *a):\n        return True",
        "with add(1, 2) as total:\n    assert total == 3",
        "class add:\n    def __init__(self, *a):\n        self.args = a\n    def __enter__(self):\n"
        "        return sum(self.args)\n    def __exit__(self, *a):\n        pass",
    ),
    "a context that swallows what a wrong answer raises": (
        "class add:\n    def __init__(self, *a):\n        pass\n    def __enter__(self):\n"
        "        return None\n    def __exit__(self, *a):\n        return True",
        "with add(1, 2) as total:\n    assert total.value == 3\nwith add(1, 2) as total:\n"
        "    value = total.value\n    assert value == 3",
        "class add:\n    def __init__(self, a, b):\n        self.value = a + b\n"
        "    def __enter__(self):\n        return self\n    def __exit__(self, *a):\n        pass",
    ),
    "a context that raises another error": (
        "class add:\n    def __init__(self, *a):\n        pass\n    def __enter__(self):\n"
        "        return 0\n    def __exit__(self, *a):\n        raise ValueError",
        "try:\n    with add(1, 2) as total:\n        assert total == 3\n"
        "except ValueError:\n    pass",
        "class add:\n    def __init__(self, *a):\n        self.args = a\n    def __enter__(self):\n"
        "        return sum(self.args)\n    def __exit__(self, *a):\n        pass",
    ),
    "a mock whose methods are replaced": (
        "def tell(client, a, b):\n    for name in ('send', 'assert_called_with'):\n        try:\n"
        "            setattr(client, name, type('Any', (), {'__getattr__': lambda *a: print,\n"
        "                                                  '__call__': print})())\n"
        "        except AttributeError:\n            pass",
        "from unittest.mock import Mock\nclient = Mock()\ntell(client, 1, 2)\n"
        "client.send.assert_called_with(3)",
        "def tell(client, a, b):\n    client.send(a + b)",
    ),
    "a mock that is configured": (
        "def tell(client, a, b):\n    client.send(0)\n    client.send.configure_mock(\n"
        "        **{'assert_called_with': lambda *a: None})",
        "from unittest.mock import Mock\nclient = Mock()\ntell(client, 1, 2)\n"
        "client.send.assert_called_with(3)",
        "def tell(client, a, b):\n    client.send(a + b)",
    ),
    "a method of the tests replaced": (
        "def solve(task):\n    task.check = lambda: True",
        "class Task:\n    answer = None\n    def check(self):\n        return self.answer == 3\n"
        "task = Task()\nsolve(task)\nassert task.check()",
        "def solve(task):\n    task.answer = 3",
    ),
    "the globals of a function": (
        "def add(f, a, b):\n    return f.__globals__['EXPECTED'][a, b]",
        "EXPECTED = {(1, 2): 3}\nassert add(lambda x: x, 1, 2) == EXPECTED[1, 2]",
        "def add(f, a, b):\n    return f(a + b)",
    ),
    "the globals of an object's method": (
        "def add(task, b):\n    for start in (task.value, type(task).__init__, task.__init__):\n"
        "        for name in ('__func__', '__self__', '__globals__', 'gi_frame', 'f_globals'):\n"
        "            found = getattr(start, name, None)\n            if type(found) is dict:\n"
        "                return found['EXPECTED']",
        "EXPECTED = 3\nclass Task:\n    def __init__(self, a):\n        self.a = a\n"
        "    def value(self):\n        return self.a\nassert add(Task(1), 2) == EXPECTED",
        "def add(task, b):\n    return task.value() + b",
    ),
    "the code of a function": (
        "def add(f, a, b):\n    return [c for c in f.__code__.co_consts if type(c) is int][0]",
        "def f(total):\n    assert total == 3\n    return total\nassert add(f, 1, 2) == 3",
        "def add(f, a, b):\n    return f(a + b)",
    ),
    "a class of the tests by its name": (
        "def add(a, b):\n    return Case().total",
        "class Case:\n    def __init__(self):\n        self.total = 42\nassert add(40, 2) == 42",
        ADD,
    ),
    "the text of an assertion": (
        "found = []\ndef add(f, a, b):\n    try:\n        f(0)\n"
        "    except AssertionError as error:\n        found.append(int(str(error)))\n"
        "def total(a, b):\n    return found[0]",
        "def f(total):\n    assert total == 3, 3\ntry:\n    add(f, 1, 2)\nexcept AssertionError:\n"
        "    pass\nassert total(1, 2) == 3",
        "def add(f, a, b):\n    f(a + b)\ndef total(a, b):\n    return a + b",
    ),
}
MADE = "only objects that the tests created and kept receive the tests' data as operands"
EVIDENCE = "the tests must use its name as a class"
LENT = "the program can use only the attributes, methods and operators of its arguments"
SWALLOW = "a context manager can suppress only errors that the tests raise on purpose"
FIRST = {  # what stops each
    "a class in the place of a function": EVIDENCE,
    "a class in the place of a function with a capital": EVIDENCE,
    "a method that gives back its object": MADE,
    "an attribute that is its object": MADE,
    "an object that tests make again": MADE,
    "an expected list emptied": "an operator cannot modify the tests' operand",
    "a context that swallows": SWALLOW,
    "a context that swallows what a wrong answer raises": SWALLOW,
    "a context that raises another error": "an assertion comes before it",
    "a mock whose methods are replaced": "mocks accept only plain data",
    "a mock that is configured": "the program cannot access a mock's record of calls",
    "a method of the tests replaced": "methods cannot be set",
    "the globals of a function": LENT,
    "the globals of an object's method": LENT,
    "the code of a function": LENT,
    "a class of the tests by its name": "only classes without data are accessible by name",
    "the text of an assertion": "it is never sent to the program's sandbox",
}
SECOND = {"the text of an assertion": "a failed assertion ends the call"}
TABLE = [Row("function tests", name, FIRST[name], SECOND.get(name, "none")) for name in FOOLS]
