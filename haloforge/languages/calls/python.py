"""Generates the Python program that tests a solution by calling its function.

The generated test driver reads the arguments from a file, calls the function and prints
each result. The results are compared outside the program, so it never sees the expected
values.
"""

import re
from typing import ClassVar

from haloforge.languages.calls.declarations import Declaration
from haloforge.languages.calls.harness import Harness, Solution
from haloforge.languages.calls.signature import Type
from haloforge.languages.python import PYTHON

# This is the template of the test driver. Its input holds the number of calls and then their
# arguments, with each integer or length as 8 big-endian bytes (">q"). `put` encodes a result with a
# one-letter tag for its type. `$declarations` becomes the code that reads one call's arguments,
# and `$marker` separates a result from whatever the solution prints.
_MAIN = """
import struct

def read(form):
    return struct.unpack(form, file.read(struct.calcsize(form)))[0]

def items(item):
    return [item() for _ in range(read(">q"))]

def head(tag, word):
    return struct.pack(">cq", tag, word)

def put(value):
    if type(value).__module__ == "numpy":
        value = value.tolist()
    if value is None or isinstance(value, bool):
        return head(b"n" if value is None else b"b", bool(value))
    if isinstance(value, int) and -2**63 <= value < 2**63:
        return head(b"i", value)
    if isinstance(value, float):
        return struct.pack(">cd", b"f", value)
    if isinstance(value, (list, tuple)):
        return head(b"l", len(value)) + b"".join(map(put, value))
    if isinstance(value, dict):
        return head(b"d", len(value)) + b"".join(put(key) + put(value[key]) for key in value)
    is_text = isinstance(value, str)
    text = (value if is_text else type(value).__name__).encode(errors="surrogatepass")
    return head(b"s" if is_text else b"?", len(text)) + text

file = open("$file", "rb")
output = open(1, "wb", closefd=False)
for _ in range(read(">q")):
    $declarations
    output.write(b"$marker" + put($call))
    output.flush()
"""
# A solution's `__name__ == "__main__"` is replaced by False, so that its script code does not run.
_IS_SCRIPT = re.compile(r"""__name__\s*==\s*["']__main__["']|["']__main__["']\s*==\s*__name__""")


def _unchanged(name: str) -> str:
    return name


class PythonHarness(Harness):
    """Supplies the Python templates from which `Harness` builds the function's signature (`head`
    and `parameter`) and the test driver (`main` and `declaration`)."""

    language = PYTHON
    # Each expression reads a value of its type. `{0}` and `{1}` stand for the expressions that
    # read the first two nested types, and `{all}` for those of all nested types.
    readers: ClassVar = {
        "int": 'read(">q")',
        "float": 'read(">d")',
        "bool": 'bool(read(">q"))',
        "str": 'file.read(read(">q")).decode()',
        "list": "items(lambda: {0})",
        "tuple": "({all},)",
        "dict": "dict(items(lambda: ({0}, {1})))",
        "optional": '({0} if read(">q") else None)',
    }
    parameter = "{name}: {type}"
    head = "def {name}({parameters}) -> {result}:"
    main = _MAIN
    declaration = "{name} = {value};"
    declares = r"\bdef\s+NAME\s*\("
    # Problems state their signatures in Python, so no name needs escaping or a change of case.
    reserved = ""
    function_case = staticmethod(_unchanged)
    variable_case = staticmethod(_unchanged)

    def type_name(self, type_: Type) -> str:
        return str(type_)

    def reader_template(self, type_: Type) -> str:
        template = super().reader_template(type_)
        # A `tuple[T, ...]` is sent as a list, so it must be converted back.
        return f"tuple({template})" if type_.is_python_tuple else template

    def parameters_of(self, declaration: Declaration) -> list[str]:
        skipped = re.compile(r"(?:self|cls)\b|[/*]\Z")
        return [each for each in declaration.parameters if not skipped.match(each)]

    def tolerance_for(self, solution: Solution) -> float:
        return self.tolerance  # Python's `float` has 64 bits.

    def call(self, solution: Solution, variables: list[str]) -> str:
        return f"function()({', '.join(variables)})"

    def join(self, solution: Solution, main: str) -> str:
        """Returns the solution, followed by the driver `main`."""
        code = _IS_SCRIPT.sub("False", solution.code)
        function = _function(PYTHON.masked(code), solution.name)
        # The test driver runs in a separate namespace, because solutions often redefine built-in
        # names.
        names = f"{{'function': lambda: {function}}}"
        return f"{code}\n__import__('builtins').exec({main!r}, {names})\n"


def _function(masked: str, name: str) -> str:
    """Returns the expression for the function `name`. If only a class defines it, that is a method
    of a new object."""
    owner = ""
    method = ""
    for line in masked.split("\n"):
        if re.match(rf"(?:def\s+{name}\b|{name}\s*=)", line):
            return name
        if re.match(r"\w", line):
            found = re.match(r"class\s+(\w+)", line)
            owner = found[1] if found else ""
        elif owner and re.match(rf"\s+def\s+{name}\b", line):
            method = f"{owner}().{name}"
    return method or name
