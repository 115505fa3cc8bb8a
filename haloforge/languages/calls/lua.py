"""Generates the Lua program that calls a solution's function on the arguments of each test.

The program is the solution followed by a driver. The driver reads the number of calls and their
arguments from a binary file, and prints each result after a marker. A result is encoded as a
one-letter type tag, a 64-bit value or length, and any content. The base class `Harness` fills in
the templates of this file.
"""

import re
from collections.abc import Iterable
from typing import Any, ClassVar

from haloforge.languages.calls.harness import Harness, Solution, snake_case
from haloforge.languages.calls.values import Call
from haloforge.languages.language import QUOTES
from haloforge.languages.lua import LUA

# This is the template of the driver. `$declarations` read the arguments of one call, and `put`
# encodes its result. The solution's function is passed in as an argument, so that the driver's
# local names cannot shadow it. `one` makes a table of several results if SEVERAL holds, so that
# `return a, b` is a tuple.
_MAIN = """
;(function(call)
  local _ENV = _G
  local function one(...)
    local count, first = select("#", ...), ...
    if count > 1 and SEVERAL then return {...} end
    return first
  end
  local input, position = io.open("$file", "rb"):read("a"), 1
  local function read(format)
    local value
    value, position = string.unpack(format, input, position)
    return value
  end
  local function list(item)
    local items = {}
    for index = 1, read(">i8") do items[index] = item() end
    return items
  end
  local function map(key, item)
    local entries = {}
    for _ = 1, read(">i8") do
      local name = key()
      entries[name] = item()
    end
    return entries
  end

  local function put(value)
    local kind = math.type(value) or type(value)
    if kind == "nil" then return string.pack(">c1i8", "n", 0) end
    if kind == "boolean" then return string.pack(">c1i8", "b", value and 1 or 0) end
    if kind == "integer" then return string.pack(">c1i8", "i", value) end
    if kind == "float" then return string.pack(">c1d", "f", value) end
    if kind == "string" then return string.pack(">c1s8", "s", value) end
    if kind ~= "table" then return string.pack(">c1s8", "?", kind) end
    local entries = {}
    for key, item in pairs(value) do entries[#entries + 1] = put(key) .. put(item) end
    return string.pack(">c1i8", "t", #entries) .. table.concat(entries)
  end

  for _ = 1, read(">i8") do
    $declarations
    io.stdout:write("$marker" .. put(one(call(ARGUMENTS)))):flush()
  end
end)($call)
"""
# Matches a comment, a string, or a keyword that opens a block, closes one or returns.
_TOKEN = re.compile(
    r"(?:--)?\[(=*)\[.*?(?:\]\1\]|\Z)|--[^\n]*"
    rf"|{QUOTES}|\b(?:function|do|if|repeat|end|until|return)\b",
    re.S,
)
_NESTING = {"function": 1, "do": 1, "if": 1, "repeat": 1, "end": -1, "until": -1}


class LuaHarness(Harness):
    language = LUA
    # These Lua expressions read one argument of each type. `{0}` and `{1}` stand for the
    # expressions that read the nested types, and `{all}` for all of them.
    readers: ClassVar = {
        "int": 'read(">i8")',
        "float": 'read(">d")',
        "bool": 'read(">i8") ~= 0',
        "str": 'read(">s8")',
        "list": "list(function() return {0} end)",
        "tuple": "{{{all}}}",
        "dict": "map(function() return {0} end, function() return {1} end)",
        # An optional value is stored like a list of at most one item, so a missing one is nil.
        "optional": "list(function() return {0} end)[1]",
    }
    # A prompt shows this first line of the function as starter code.
    head = "local function {name}({parameters})"
    main = _MAIN
    declaration = "local {name} = {value};"
    declares = (
        r"(?:\bfunction\s+(?:[\w.]{1,100}[.:])?|\b(?=\w+\s*=\s*function\b))"
        r"NAME\s*(?:=\s*function\s*)?\("
    )
    # These words cannot name the function or a parameter, and get an underscore appended.
    reserved = (
        "and break do else elseif end false for function goto if in io ipairs local math nil not "
        "or pairs repeat return string table then true type until while"
    )
    function_case = staticmethod(snake_case)
    variable_case = staticmethod(snake_case)

    def lost_value(self, calls: Iterable[Call]) -> str:
        values = [value for call in calls for value in (*call.arguments, call.expected)]
        is_lost = any(map(_holds_none, values))
        return "a list or a dictionary holds None, which a table of Lua cannot" if is_lost else ""

    def call(self, solution: Solution, variables: list[str]) -> str:
        """Returns the function, which may be a member of a table or of the returned module."""
        name = solution.name
        head = solution.declaration
        if head and (owner := re.search(r"[\w.]+[.:]\Z", head.before)):
            return f"function(...) return {owner[0]}{name}(...) end"
        if head and head.scopes and (table := re.search(r"([\w.]+)\s*=\Z", head.scopes[0])):
            return f"{table[1]}.{name}"
        module = "haloforge_module"
        return f'{name} or _G.type({module}) == "table" and {module}.{name} or {module}'

    def join(self, solution: Solution, main: str) -> str:
        signature = solution.signature
        result = (
            signature.result.parts[0] if signature.result.kind == "optional" else signature.result
        )
        several = "false"
        if result.kind == "tuple":
            several = f"count == {len(result.parts)}"
        elif result.is_python_tuple:
            several = 'type(first) ~= "table"'
        variables = ", ".join(f"haloforge{n}" for n in range(len(signature.parameters)))
        main = main.replace("SEVERAL", several).replace("ARGUMENTS", variables)
        code = _without_final_return(re.sub(r"\A#!", "--", solution.code))
        # The code gets a name in `...` and no `arg`, so that it acts as a module, not as a script.
        return f'(function(...) local arg; {code}\n{main}end)("solution")\n'


def _holds_none(value: Any) -> bool:
    """Returns whether there is a list or a dictionary with None in `value`. A tuple may hold None,
    because its length is known."""
    if not isinstance(value, list | tuple | dict):
        return False
    items = value.values() if isinstance(value, dict) else value
    return (None in items and not isinstance(value, tuple)) or any(map(_holds_none, items))


def _without_final_return(code: str) -> str:
    """Stores what a module returns in a variable, because Lua allows no code after a `return`."""
    depth = 0
    for token in _TOKEN.finditer(code):
        depth += _NESTING.get(token[0], 0)
        if token[0] == "return" and depth == 0:
            rest = code[token.end() :]
            has_value = LUA.masked(rest).replace(";", "").strip()
            return f"{code[: token.start()]};local haloforge_module {'=' * bool(has_value)}{rest}"
    return code
