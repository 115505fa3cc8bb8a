"""The harnesses for tests that are function calls in JavaScript and TypeScript.

A harness generates the function's signature for the prompt, and a driver that is appended to the
solution. The driver reads each test's arguments from a binary file, calls the function, and prints
the result, which haloforge compares with the expected value. The subclasses here only supply
templates, which the base class `Harness` fills in.
"""

import re
from typing import ClassVar

from haloforge.languages.calls.declarations import Declaration, class_of
from haloforge.languages.calls.harness import Harness, Solution
from haloforge.languages.calls.signature import Type
from haloforge.languages.javascript import JAVASCRIPT
from haloforge.languages.javascript_tests import imports_as_require
from haloforge.languages.typescript import TYPESCRIPT

# This driver is valid in both JavaScript and TypeScript. The call of the solution's function is
# passed in as an argument, so that the driver's local names cannot shadow it. NONE stands for the
# value of an argument that is None.
#
# `$file` holds the number of calls, followed by their arguments. `$declarations` reads one call's
# arguments, and `$marker` sets each result apart from the solution's other output. `put` writes a
# value as a one-letter tag, a 64-bit word and any content. The tags are n (null), b (boolean),
# i (integer), f (float), s (string), l (list), d (Map), o (object) and ? (unsupported).
_MAIN = """
;(async (call) => {
  const { Array, BigInt, Buffer, Number, Object, process } = globalThis;
  const input = require("fs").readFileSync("$file");
  let position = 0;
  const skip = (size) => (position += size) - size;
  const int = () => Number(input.readBigInt64BE(skip(8)));
  const float = () => input.readDoubleBE(skip(8));
  const text = (size = int()) => input.toString("utf8", skip(size), position);
  const list = (read) => Array.from({ length: int() }, () => read());

  const output = [];
  const head = (tag, word) => {
    const bytes = Buffer.alloc(9, tag);
    tag === "f" ? bytes.writeDoubleBE(word, 1) : bytes.writeBigInt64BE(BigInt(word), 1);
    output.push(bytes);
  };
  const put = (value) => {
    const kind = Object.prototype.toString.call(value).slice(8, -1);
    if (value === undefined || value === null) {
      head("n", 0);
    } else if (kind === "Boolean") {
      head("b", Number(value));
    } else if (kind === "Number") {
      head(Number.isSafeInteger(value) ? "i" : "f", value);
    } else if (kind === "BigInt" && BigInt.asIntN(64, value) === value) {
      head("i", value);
    } else if (kind.endsWith("Array")) {
      head("l", value.length);
      for (const item of value) put(item);
    } else if (kind === "Map" || kind === "Object") {
      const entries = kind === "Map" ? [...value] : Object.entries(value);
      head(kind === "Map" ? "d" : "o", entries.length);
      entries.forEach((entry) => entry.forEach(put));
    } else {
      const bytes = Buffer.from(kind === "String" ? value : kind);
      head(kind === "String" ? "s" : "?", bytes.length);
      output.push(bytes);
    }
  };

  for (let calls = int(); calls > 0; calls--) {
    $declarations
    const result = await call([ARGUMENTS]);
    output.push(Buffer.from("$marker"));
    put(result);
    process.stdout.write(Buffer.concat(output.splice(0)));
  }
})($call);
"""
_MODULE_SYNTAX = re.compile(r"^[ \t]*(?:import\b(?!\s*\()|export\b)|\bimport\.meta\b", re.M)
# With these replacements, a program no longer finds that it is the main module.
_AS_LIBRARY = {
    r"\brequire\.main(?=\s*[!=]=)|(?<==)\s*require\.main\b(?!\.)": " undefined",
    r"\bmodule\.parent\b": "module",
    r"\bimport\.meta\b": '({ url: "file:///library.js", main: false })',
}
_COMPARES_UNDEFINED = re.compile(r"==\s*['\"]?undefined\b|\bundefined['\"]?\s*[!=]=")
_LOOKS_FOR_NULL = re.compile(r"[!=]==\s*null\b|\bnull\s*[!=]==|\(null\)|\bcase null\b")


class JavaScriptHarness(Harness):
    """Generates the signature and the test driver for a function in JavaScript."""

    language = JAVASCRIPT
    # The expression that reads an argument of each type. `{0}` and `{1}` read the first two nested
    # types, and `{all}` reads all of them.
    readers: ClassVar = {
        "int": "int()",
        "float": "float()",
        "bool": "int() !== 0",
        "str": "text()",
        "list": "list(() => {0})",
        "tuple": "[{all}]",
        "dict": "Object.fromEntries(list(() => [{0}, {1}]))",
        "optional": "(int() ? {0} : NONE)",
    }
    head = "function {name}({parameters}) {{"  # The prompt shows this start of the solution.
    main = _MAIN
    declaration = "const {name} = {value};"
    # This matches a function, a variable that is given a function, or a method.
    declares = (
        r"(?:\bfunction\s+"
        r"|\b(?=\w+\s*=\s*(?:async\s*)?(?:function\b|\([^()]{0,500}\)[^=;\n]{0,200}=>))"
        r"|(?<![\w.])(?=\w+\s*\([^()]{0,500}\)\s*(?::[^;=\n]{1,200})?\{))"
        r"NAME\s*(?:=\s*(?:async\s*)?(?:function\b\s*\w*)?)?(?:<[^()]{1,200}>)?\s*\("
    )
    # A function or parameter with one of these names gets an underscore appended.
    reserved = (
        "arguments await break case catch class const continue debugger default delete do else "
        "enum eval export extends false finally for function if implements import in instanceof "
        "interface let new null package private process protected public require return static "
        "super switch this throw true try typeof undefined var void while with yield"
    )
    max_integer = 2**53 - 1  # Tests cannot use larger integers, which JavaScript would round.

    def call(self, solution: Solution, variables: list[str]) -> str:
        """Returns a function that takes the list of arguments."""
        arguments = ", ".join(f"haloforge[{number}]" for number in range(len(variables)))
        return f"(haloforge) => {self._function(solution)}({arguments})"

    def join(self, solution: Solution, main: str) -> str:
        code = re.sub(r"\A#!", "//", solution.code)
        is_module = _MODULE_SYNTAX.search(self.language.masked(code))
        for pattern, text in _AS_LIBRARY.items():
            code = self.language.replaced(code, pattern, text)
        count = len(solution.signature.parameters)
        main = main.replace("ARGUMENTS", ", ".join(f"haloforge{n}" for n in range(count)))
        main = main.replace("NONE", self._none(solution))
        return self._module(code, main) if is_module else f"{code}\n{main}"

    def _module(self, code: str, main: str) -> str:
        """Joins an ES module and the driver as a script, which any version of Node can run. The
        function around them allows `await` at the module's top level."""
        code = JAVASCRIPT.replaced(code, r"(?m)^[ \t]*export\s*\{[^{}]*\}", "")
        code = JAVASCRIPT.replaced(code, r"(?m)^[ \t]*export\s+(?:default\s+)?", "")
        return f'(async () => {{ "use strict"; {imports_as_require(code)}\n{main}}})();\n'

    def _none(self, solution: Solution) -> str:
        """Returns how None is passed. The signature does not say, so the solution decides."""
        code = solution.code
        expects_undefined = _COMPARES_UNDEFINED.search(code) and not _LOOKS_FOR_NULL.search(code)
        has_default = solution.declaration and "=" in "".join(solution.declaration.parameters)
        return "undefined" if expects_undefined or has_default else "null"

    def _function(self, solution: Solution) -> str:
        """Returns the expression for the function, which may be a member of a class or an
        object."""
        name = solution.name
        head = solution.declaration
        owner = _owner(head) if head else ""
        if not owner and head is None:
            masked = self.language.masked(solution.code)
            is_variable = re.search(rf"\b(?:const|let|var|function)\s+{name}\b", masked)
            owner = "module.exports" if "exports" in masked and not is_variable else ""
        # Unlike a dot, brackets reach a private method in TypeScript.
        return f'{owner}["{name}"]' if owner else name


def _owner(head: Declaration) -> str:
    """Returns the expression for the object that has this function, or an empty string."""
    if name := class_of(head):
        return name if "static" in head.before.split() else f"new {name}()"
    if head.before.endswith("."):  # This is an assignment, such as `exports.add = ...`.
        owner = head.before.split()[-1].removesuffix(".")
        return f"new {owner.removesuffix('.prototype')}()" if ".prototype" in owner else owner
    scope = head.scopes[-1] if head.scopes else ""
    found = re.search(r"([\w.]+)\s*=\Z|\bnamespace\s+(\w+)\Z", scope)
    return found[1] or found[2] if found else ""


class TypeScriptHarness(JavaScriptHarness):
    """Generates the same test driver as for JavaScript, and a signature with type annotations."""

    language = TYPESCRIPT
    # The TypeScript name of each type, in which `{0}`, `{1}` and `{all}` name the nested types.
    type_names: ClassVar = {
        "int": "number",
        "float": "number",
        "bool": "boolean",
        "str": "string",
        "list": "{0}[]",
        "tuple": "[{all}]",
        "dict": "{{[key: {0}]: {1}}}",
        "optional": "{0} | undefined",
    }
    parameter = "{name}: {type}"
    head = "function {name}({parameters}): {result} {{"
    declaration = "const {name}: any = {value};"

    def _module(self, code: str, main: str) -> str:
        return f"{code}\n{main}"  # The compiler converts modules.

    def _none(self, solution: Solution) -> str:
        """Returns how None is passed, which the types of the parameters decide."""
        parameters = "".join(solution.declaration.parameters) if solution.declaration else ""
        return "null" if "null" in parameters and "undefined" not in parameters else "undefined"

    def part_name(self, type_: Type) -> str:
        """Returns the name of a type that is nested in another. A union needs parentheses there, as
        in `(number | undefined)[]`."""
        name = self.type_name(type_)
        return f"({name})" if type_.kind == "optional" else name
