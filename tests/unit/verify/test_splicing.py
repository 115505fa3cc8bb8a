"""A completion takes the place of one function, in whichever form a model writes it."""

import ast
import inspect
import random
import textwrap

import pytest

from haloforge.verify.splicing.finding import function_in
from haloforge.verify.splicing.functions import decoded, functions_in, module_of
from haloforge.verify.splicing.splice import NoFunctionError, with_function

FILE = '''\
import functools
from os import path

LIMIT = 10


def half(x):
    return x / 2


@functools.cache
def root(x):
    """The square root."""
    return "the original"


class Box:
    def __init__(self, side):
        self.side = side

    @property
    def area(self):
        return "the original"

    @area.setter
    def area(self, value):
        raise ValueError("the original")
'''
ROOTS = {
    "a body": "return x**0.5",
    "an indented body": "    y = x**0.5\n    return y",
    "a body whose first line was stripped": "y = x**0.5\n    return y",
    "imports before an indented body": "import math\n\n    return math.sqrt(x)",
    "the function": "def root(x):\n    return x**0.5",
    "the function with its decorator": "@functools.cache\ndef root(y):\n    return y**0.5",
    "with imports": "from math import sqrt, missing\ndef root(x):\n    return sqrt(x)",
    "with a helper after it": "def root(x):\n    return up(x)\nP = 0.5\ndef up(x): return x**P",
    "with a helper after a body": "return up(x)\n\ndef up(x):\n    return x**0.5",
    "with examples": "def root(x):\n    return x**0.5\nprint(root(None))\nassert False",
    "with what the file has": "def half(x): ...\ndef root(x):\n    return x ** half(1)",
    "with an import of a name that is taken": "import math as path\n    return path.sqrt(x)",
    "with Windows line ends": "def root(x):\r\n    return x**0.5\r\n",
}


def loaded(function, code, text=FILE):
    names = {}
    exec(with_function(text, function, code), names)
    return names


@pytest.mark.parametrize("form", ROOTS)
def test_each_form_replaces_only_the_function(form):
    names = loaded("root", ROOTS[form])
    assert names["root"](9) == 3
    assert names["root"].__doc__ == "The square root." and names["root"].cache_info().misses == 1
    assert names["half"](3) == 1.5 and names["path"].__name__.endswith("path")


@pytest.mark.parametrize(
    "code",
    [
        "        return self.side**2",
        "    def area(self):\n        return self.side**2",
        "class Box:\n  def __init__(self): ...\n  @property\n  def area(self): return self.side**2",
        "def area(self):\n    return self._square()\ndef _square(self):\n    return self.side**2",
    ],
)
def test_a_method_may_come_alone_or_in_its_class(code):
    assert loaded("Box.area", code)["Box"](3).area == 9


def test_the_second_definition_of_a_name_has_a_number():
    assert [*functions_in(module_of(FILE))][-2:] == ["Box.area", "Box.area#2"]
    box = loaded("Box.area#2", "self.side = value")["Box"](3)
    box.area = 5
    assert (box.side, box.area) == (5, "the original")


@pytest.mark.parametrize("code", ["return (", "I cannot do that.", "x\0", "-" * 100_000 + "1"])
def test_what_is_not_python_is_refused(code):
    with pytest.raises(NoFunctionError):
        with_function(FILE, "root", code)


def test_the_last_block_that_defines_the_function_counts_with_the_helpers_of_others():
    completion = (
        "```python\ndef root(x):\n    return 0\n```\nBetter:\n```python\nP = 0.5\n```\n"
        "```py\ndef root(x):\n    return x**P\n```\nRun it:\n```bash\npython a.py\n```"
    )
    assert loaded("root", function_in(completion, "root"))["root"](9) == 3


def test_a_file_in_another_encoding_keeps_its_text():
    text = decoded("# coding: latin-1\r\nE = 'é'\r\ndef f():\r\n    pass\r\n".encode("latin-1"))
    names = {}
    exec(with_function(text, "f", "return E + 'ü'").encode(), names)
    assert names["f"]() == "éü"


def test_real_functions_come_back_unchanged_and_damaged_ones_raise_nothing_else():
    rng, text = random.Random(0), inspect.getsource(textwrap)
    lines, original = text.split("\n"), ast.dump(ast.parse(text))
    for name, function in functions_in(module_of(text)).items():
        whole = "\n".join(lines[function.node.lineno - 1 : function.node.end_lineno])
        assert ast.dump(ast.parse(with_function(text, name, whole))) == original, name
        for _ in range(10):
            at, other = rng.randrange(len(whole)), rng.randrange(len(whole))
            damaged = whole[:at] + rng.choice(["", "\n", "\t", "'", "\n  ", "@"]) + whole[other:]
            try:
                spliced = with_function(text, name, damaged)
            except NoFunctionError:
                continue
            assert functions_in(ast.parse(spliced)).keys() >= functions_in(module_of(text)).keys()


ROOT = "def root(x):\n    return x**0.5\n"
AREA = "@property\ndef area(self):\n    return %s\n"


@pytest.mark.parametrize(
    ("function", "completion"),
    [
        ("root", f"from functools import cache\n@cache\n{ROOT}"),
        ("root", f"from functools import cache as kept\n@kept\n{ROOT}"),
        ("root", "from __future__ import annotations\n" + ROOT.replace("(x", "(x: Unknown")),
        ("root", "```python\ndef root(x):\n    ...\n```\nSo:\n```python\n    return x**0.5\n```"),
        ("root", ROOT.replace(":", ':\n    """Use:\n    ```sh\n    a\n    ```\n    """')),
        ("Box.area", AREA % 4 + "@area.setter\ndef area(self, value):\n    self.side = value"),
        ("Box.area", AREA % "self._four()" + "@staticmethod\ndef _four():\n    return 4"),
    ],
)
def test_a_right_completion_does_not_fail_for_its_form(function, completion):
    exec(with_function(FILE, function, function_in(completion, function)), names := {})
    assert (names["root"](16) if function == "root" else names["Box"](2).area) == 4
    assert not hasattr(names["root"].__wrapped__, "__wrapped__")
