"""Turns a solution's function into a program that calls it on the arguments of each test.

This lets one problem be tested in many languages.
"""

import re
from collections.abc import Iterable
from string import Template
from typing import ClassVar, NamedTuple

from haloforge.languages.calls.declarations import Declaration, declarations_in, has_types_first
from haloforge.languages.calls.signature import Signature, Type
from haloforge.languages.calls.values import Call, scalars_in
from haloforge.languages.calls.wire import ARGUMENTS_FILE, MARKER
from haloforge.languages.language import Language

# Matches one word of a name in any style. The words of `parseHTTP_v2` are `parse`, `HTTP` and `v2`.
_WORD = re.compile(
    r"[A-Z]+(?![a-z])\d*"  # A run of capitals, without a capital that starts the next word.
    r"|[A-Z]?[a-z]+\d*"  # A word in lower case, perhaps capitalized.
    r"|\d+"
)
_SINGLE_PRECISION = re.compile(r"\b(?:[Ff]loat|f32|float32)\b")
SINGLE_TOLERANCE = 1e-4
"""The tolerance for the results of a function whose signature has floats of 32 bits."""


class Given(NamedTuple):
    """What a problem gives the model."""

    start: str = ""
    """The code that the model must continue, such as the starter code."""
    prompt: str = ""


NOTHING_GIVEN = Given()


class Solution(NamedTuple):
    """A model's code, with what a harness needs to call its function."""

    code: str
    name: str
    declaration: Declaration | None
    """The head of the function, or None if it has none, as a variable that holds a function."""
    signature: Signature
    given: Given


def snake_case(name: str) -> str:
    snake = "_".join(_WORD.findall(name)).lower()
    return snake if snake.isidentifier() else name


def pascal_case(name: str) -> str:
    return "".join(word.capitalize() for word in snake_case(name).split("_")) or name


def camel_case(name: str) -> str:
    pascal = pascal_case(name)
    return pascal[0].lower() + pascal[1:]


class Harness:
    """Generates code in one language: a function's signature, and the `main` that tests it.

    No test value appears in the generated code. Instead, `main` reads the arguments and prints the
    results in the format that `wire.py` describes. Types are mapped to each language as in
    MultiPL-E (Cassano et al. 2023), but floats always have 64 bits. A solution may declare other
    types, such as narrower or borrowed ones, and may be a method. `main` then converts the
    arguments, and creates a new object for each call.

    Each language's subclass fills in the templates below. In the templates of `type_names` and
    `readers`, `{0}` and `{1}` stand for the first two nested types, and `{all}` for all of them.
    In `readers`, they are replaced by the expressions that read those types.
    """

    language: ClassVar[Language]
    type_names: ClassVar[dict[str, str]] = {}
    """The template for the name of each kind of type. The mapping is empty if the language has no
    type annotations."""
    readers: ClassVar[dict[str, str]]
    """The template for the expression that reads a value of each kind of type. It may use `{type}`
    for the type's name, and `{parts}` for the names of its nested types."""
    parameter: ClassVar[str] = "{name}"
    """The template for one parameter in the signature, with its `{name}` and `{type}`."""
    head: ClassVar[str]
    """The template for the beginning of a solution, with the function's `{name}`, `{parameters}`
    and `{result}` type."""
    main: ClassVar[str]
    """The template for the test driver. For each test, it runs the `$declarations` that read the
    arguments, and then reports the value of `$call`."""
    declaration: ClassVar[str]
    """The template that declares a variable, with its `{name}`, `{type}` and `{value}`."""
    declares: ClassVar[str] = r"(?<![\w.:])NAME\s*(?:<[\w, ]{1,50}>\s*)?\("
    """The pattern for the head of the function NAME, up to the parenthesis of its parameters."""
    types_first: ClassVar[bool] = False
    """Whether types stand before names, and no keyword marks a function, as in C."""
    import_statement: ClassVar[str] = "(?!)"
    """The pattern for a statement that imports a library."""
    reserved: ClassVar[str]
    """The reserved words that cannot name a parameter or a function, separated by spaces."""
    tolerance: ClassVar[float] = 1e-6
    """The tolerance for comparing a float with its expected value, unless the problem sets one."""
    # The language cannot run tests whose numbers or tuple lengths exceed these limits.
    max_integer: ClassVar[int] = 2**63
    max_tuple: ClassVar[int] = 12
    # These convert names to the language's conventions for functions and for parameters.
    function_case = staticmethod(camel_case)
    variable_case = staticmethod(camel_case)

    def starter_code(self, signature: Signature, function: str = "") -> str:
        """Returns the starter code that a prompt shows: the beginning of a solution, up to the
        function's body. The function is named `function`, or else by the language's convention."""
        names: list[str] = []
        parameters = []
        for name, type_ in signature.parameters:
            names.append(self._unreserved(self.variable_case(name), taken=names))
            parameters.append(self.parameter.format(name=names[-1], type=self.type_name(type_)))
        head = self.head.format(
            name=self._unreserved(function) if function else self.function_name(signature),
            parameters=", ".join(parameters),
            result=self.type_name(signature.result),
        )
        return self.imports(signature) + head

    def solution(self, code: str, signature: Signature, given: Given = NOTHING_GIVEN) -> Solution:
        """Finds the function to test in `code`. If several functions have accepted names, the one
        that the problem asks for is chosen."""
        asked = self.name_asked(signature, given)
        names = [*dict.fromkeys((asked, *self.accepted_names(signature)))]
        masked = self.language.masked(code)  # Strings and comments are blanked out.
        declaration = self.declaration_in(masked, signature, names)
        # Without a declaration, a name may be a variable that holds a function.
        mentioned = (name for name in names if re.search(rf"\b{name}\b", masked))
        name = declaration.name if declaration else next(mentioned, asked)
        return Solution(code, name, declaration, signature, given)

    def declaration_in(
        self, masked: str, signature: Signature, names: Iterable[str] = ()
    ) -> Declaration | None:
        """Returns the head of the function in code whose strings and comments are blanked out, or
        None. Of several, it prefers the right number of parameters, then the outermost, and then
        the first of the `names`, which are all accepted names by default."""
        found = [
            each
            for name in names or self.accepted_names(signature)
            for each in declarations_in(masked, self.declares, name)
            if not self.types_first or has_types_first(each)
        ]

        def rank(each: Declaration) -> tuple[bool, int]:
            return len(self.parameters_of(each)) != len(signature.parameters), len(each.scopes)

        return min(found, key=rank, default=None)

    def parameters_of(self, declaration: Declaration) -> list[str]:
        """Returns the parameters that take arguments, which leaves out one such as `self`."""
        return [each for each in declaration.parameters if each != "void"]

    def name_asked(self, signature: Signature, given: Given) -> str:
        """Returns the name that the problem has for the function: that in its starter code, else
        one that its prompt uses as code, else that of its signature."""
        names = [*dict.fromkeys((signature.name, *self.accepted_names(signature)))]
        for text in given:
            for name in names:
                if re.search(rf"\b{name}\(|`{name}`", text):
                    return self._unreserved(name)
        return self._unreserved(signature.name)

    def tolerance_for(self, solution: Solution) -> float:
        """Returns the tolerance for the floats that this solution returns."""
        head = solution.declaration
        text = " ".join((head.before, *head.parameters, head.after)) if head else ""
        return SINGLE_TOLERANCE if _SINGLE_PRECISION.search(text) else self.tolerance

    def program(self, solution: Solution) -> str:
        """Returns the source of the program that tests the solution's function."""
        signature = solution.signature
        variables = [f"haloforge{number}" for number in range(len(signature.parameters))]
        declarations = (
            self.declaration.format(name=variable, type=self.type_name(t), value=self._reader(t))
            for variable, t in zip(variables, signature.parameter_types, strict=True)
        )
        main = Template(self.main).substitute(
            declarations=" ".join(declarations),
            call=self.call(solution, variables),
            file=ARGUMENTS_FILE,
            marker=MARKER,
        )
        return self.join(solution, main)

    def call(self, solution: Solution, variables: list[str]) -> str:
        """Returns the expression that calls the function with the arguments in `variables`."""
        return f"{solution.name}({', '.join(variables)})"

    def had_no_place_for_imports(self, solution: Solution) -> bool:
        """Returns whether the model had to continue code that was already past its imports. A model
        that has written an import of its own has found a place."""
        start, code = map(self.language.masked, (solution.given.start, solution.code))
        given, written = ({*re.findall(self.import_statement, text)} for text in (start, code))
        return "{" in start and written <= given

    def unsupported_reason(self, signature: Signature, calls: Iterable[Call]) -> str:
        """Returns the reason why this language cannot run the tests, or an empty string if it
        can."""
        name = self.language.name
        if any(len(each.parts) > self.max_tuple for each in signature.all_types()):
            return f"a tuple has more than {self.max_tuple} members, the limit in {name}"
        if any(type(each) is int and abs(each) > self.max_integer for each in scalars_in([*calls])):
            return f"a number is too large for its type in {name}"
        return ""

    def lost_value(self, calls: Iterable[Call]) -> str:
        """Returns the reason why a function would not get or return a value of the tests intact, or
        an empty string."""
        return ""

    def function_name(self, signature: Signature) -> str:
        """Returns the function's name in the language's naming convention."""
        return self._unreserved(self.function_case(signature.name))

    def accepted_names(self, signature: Signature) -> list[str]:
        """Returns the names under which a solution may define the function. The conventional name
        comes first."""
        name = signature.name
        as_in_multipl_e = name.title().replace("_", "")  # Its C# has `Digitsum` for `digitSum`.
        others = (name, snake_case(name), camel_case(name), pascal_case(name), as_in_multipl_e)
        return [*dict.fromkeys((self.function_name(signature), *others))]

    def type_name(self, type_: Type) -> str:
        """Returns a type's name in this language, or an empty string if the language writes no
        types."""
        parts = [self.part_name(part) for part in type_.parts]
        return self.type_names.get(type_.kind, "").format(*parts, all=", ".join(parts))

    def part_name(self, type_: Type) -> str:
        """Returns the name that a type has when it is nested in another type."""
        return self.type_name(type_)

    def imports(self, signature: Signature) -> str:
        """Returns the import lines that the types of `signature` need."""
        return ""

    def join(self, solution: Solution, main: str) -> str:
        """Joins a solution and the generated `main` into one source. The solution should keep its
        line numbers, because the model may be shown compiler messages. Its own `main` must not run,
        but must still compile."""
        return f"{solution.code}\n{main}"

    def reader_template(self, type_: Type) -> str:
        """Returns the template of the expression that reads this type. Subclasses may override
        it."""
        return self.readers[type_.kind]

    def _reader(self, type_: Type) -> str:
        """Returns the expression that reads a value of this type from the arguments file."""
        parts = [self._reader(part) for part in type_.parts]
        return self.reader_template(type_).format(
            *parts,
            all=", ".join(parts),
            type=self.type_name(type_),
            parts=[self.part_name(part) for part in type_.parts],
        )

    def _unreserved(self, name: str, taken: Iterable[str] = ()) -> str:
        """Appends underscores to `name` until it is neither a reserved word nor in `taken`."""
        while name in (*self.reserved.split(), *taken):
            name += "_"
        return name


def with_member(language: Language, code: str, name: str, member: str) -> str | None:
    """Returns `code` with `member` added at the end of the class that defines the method `name`, or
    None if there is no such class.

    The method's definition is the occurrence of `name(` inside the fewest braces, because calls are
    nested more deeply. Its class ends at the first closing brace at that depth.
    """
    depth = 0  # This is the number of open braces.
    definition_depth = None  # This is the smallest depth at which `name(` has been seen so far.
    end = None  # This is the position of the brace that closes the class around that occurrence.
    # Scan the braces and the occurrences of `name(`, outside of strings and comments.
    for token in re.finditer(rf"[{{}}]|(?<![\w.]){name}\s*[(<]", language.masked(code)):
        if token[0] == "{":
            depth += 1
        elif token[0] == "}":
            if depth == definition_depth and end is None:
                end = token.start()
            depth -= 1
        elif definition_depth is None or depth < definition_depth:
            definition_depth = depth
            end = None
    return None if end is None else f"{code[:end]}\n{member}\n{code[end:]}"


def in_class(language: Language, code: str, import_statement: str, member: str) -> str:
    """Returns methods without a class, and `member`, as the class `Problem`. It begins after the
    last import."""
    imports = re.finditer(import_statement, language.masked(code))
    start = max((each.end() for each in imports), default=0)
    return f"{code[:start]} class Problem {{ {code[start:]}\n{member}\n}}"
