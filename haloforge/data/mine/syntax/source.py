"""Finds the functions, tests and possible bugs in a source file.

Each language has a `.scm` file of tree-sitter queries in this folder. The queries capture:
- `function`, with its `name` and `body`. A method may also have an `owner`, which is its type.
- `container`, such as a class, with its `name` and `body`.
- `test`, with its `title`, and `ignored` for code that only tests use.
- `comment`, which also covers any other lines that belong to the function below them.
- `operator`, `number`, `boolean`, `condition`, `negation` and `statement`, which may be mutated.
"""

import functools
import importlib
import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from tree_sitter import Language, Node, Parser, Query, QueryCursor

from haloforge.data.mine.findings import Candidate, Piece
from haloforge.data.mutations import Mutation
from haloforge.verify.edits.draft import Draft, EditError

_OPERATOR_SWAPS = {
    "<": "<=",
    "<=": "<",
    ">": ">=",
    ">=": ">",
    "&&": "||",
    "||": "&&",
    "==": "!=",
    "!=": "==",
    "===": "!==",
    "!==": "===",
    "+=": "-=",
    "-=": "+=",
    "+": "-",
    "-": "+",
    "*": "+",
    "/": "*",
    "%": "*",
    "<<": ">>",
    "&": "|",
    "|": "&",
}
_BOOLEANS = {"true": "false", "false": "true"}
_MUTABLE_CAPTURES = ("operator", "number", "boolean", "condition", "negation", "statement")
_MAX_REMOVED_LINES = 3  # A longer statement is never removed to make a bug.
# Matches the parts of a type that are not its name, such as all but `Stack` in `&'a mut Stack<T>`.
_TYPE_DETAILS = re.compile(
    r"<.*>|\[.*\]"  # Generic arguments, which Go puts in square brackets.
    r"|[*&]"  # Pointers and references.
    r"|'\w+|\bmut\b",  # Rust's lifetimes and `mut`.
    re.DOTALL,
)


class Function(NamedTuple):
    """A function in a source file, with the mutations that can be applied to it."""

    candidate: Candidate
    """The function's name, position and text. Its `head` is the text before the body."""
    comment: str
    """The comment lines above the function."""
    broken: str | None
    """A version of the body that fails as soon as it is called, or None if the body is not a block
    in braces. The tests that fail with this body are the ones that run the function."""
    mutations: list[Mutation]

    @property
    def source(self) -> str:
        return self.candidate.head + self.candidate.body


@dataclass(frozen=True)
class Grammar:
    """The tree-sitter grammar and queries of one language."""

    fence: str
    """The language's tag in a Markdown code block."""
    loader: str
    """The function that returns the grammar, as `package.function`."""
    queries: tuple[str, ...]
    """The names of the language's `.scm` files."""
    trap: str
    """A statement that makes any test fail if the test runs it."""

    @functools.cached_property
    def _language(self) -> Language:
        package, _, function = self.loader.partition(".")
        return Language(getattr(importlib.import_module(package), function)())

    @functools.cached_property
    def _query(self) -> Query:
        files = (Path(__file__).with_name(f"{name}.scm") for name in self.queries)
        return Query(self._language, "\n".join(path.read_text() for path in files))

    def matches(self, code: bytes) -> list[dict[str, Node]]:
        """Runs the queries on `code`, and returns each match as a map from capture names to
        nodes."""
        root = Parser(self._language).parse(code).root_node
        found = QueryCursor(self._query).matches(root)
        return [{name: nodes[0] for name, nodes in match.items()} for _, match in found]


# Most traps have a condition, so that compilers do not reject the code after them as unreachable.
_C_TRAP = "__builtin_trap();"
_JS_TRAP = "if (Date.now()) throw new Error();"
_C = Grammar("c", "tree_sitter_c.language", ("c",), _C_TRAP)
_CPP = Grammar("cpp", "tree_sitter_cpp.language", ("c", "cpp"), _C_TRAP)
_JS = Grammar("javascript", "tree_sitter_javascript.language", ("javascript",), _JS_TRAP)
_TS_QUERIES = ("javascript", "typescript")
_TS = Grammar("typescript", "tree_sitter_typescript.language_typescript", _TS_QUERIES, _JS_TRAP)
GRAMMARS = {
    ".c": _C,
    **dict.fromkeys((".cc", ".cpp", ".cxx", ".h", ".hh", ".hpp", ".hxx"), _CPP),
    ".rs": Grammar("rust", "tree_sitter_rust.language", ("rust",), "if true { panic!() }"),
    ".go": Grammar("go", "tree_sitter_go.language", ("go",), "if true { panic(0) };"),
    **dict.fromkeys((".js", ".jsx", ".mjs", ".cjs"), _JS),
    **dict.fromkeys((".ts", ".mts", ".cts"), _TS),
    ".tsx": Grammar("typescript", "tree_sitter_typescript.language_tsx", _TS_QUERIES, _JS_TRAP),
}
"""The grammar for each file name suffix."""


def grammar_of(path: str) -> Grammar:
    return GRAMMARS[PurePosixPath(path).suffix]


class SourceFile:
    """A parsed source file. No text is rejected: the parser skips what it cannot read, which is
    necessary for C's macros."""

    def __init__(self, path: str, text: str) -> None:
        self._path = path
        self._grammar = grammar_of(path)
        self._code = (text.removesuffix("\n") + "\n").encode(errors="surrogateescape")
        self._matches = self._grammar.matches(self._code)
        self._comments = {
            self._line_end(node.end_byte - 1): self._line_start(node.start_byte)
            for node in self._captured("comment")
            if not self._text_before(node).strip()
        }
        """For each comment that has its lines to itself, maps the byte offset at which these lines
        end to the offset at which they start."""

    def tests(self) -> Iterator[tuple[str, str]]:
        """Yields the title and the source code of each test."""
        for match in self._matches_with("test"):
            yield self._text_of(match["title"]), self._lines_of(match["test"])

    def functions(self) -> Iterator[Function]:
        """Yields the file's functions, except for test code. An inner function counts as part of
        the function around it."""
        ignored = [*self._captured("ignored"), *self._captured("test")]
        containers = self._matches_with("container")
        sites = [(kind, node) for kind in _MUTABLE_CAPTURES for node in self._captured(kind)]
        seen = Counter[str]()
        previous_end = 0
        for match in sorted(self._matches_with("function"), key=lambda m: m["function"].start_byte):
            node = match["function"]
            if node.start_byte < previous_end or any(_contains(each, node) for each in ignored):
                continue
            previous_end = node.end_byte
            enclosing = [each for each in containers if _contains(each["container"], node)]
            parts = [*(each["name"] for each in enclosing), match.get("owner"), match["name"]]
            name = ".".join(_plain_name(self._text_of(part)) for part in parts if part)
            seen[name] += 1
            yield self._function(
                match,
                name=name if seen[name] == 1 else f"{name}#{seen[name]}",
                heads=[self._head_of(each) for each in enclosing],
                sites=[(kind, site) for kind, site in sites if _contains(match["body"], site)],
            )

    def _function(
        self, match: dict[str, Node], name: str, heads: list[str], sites: list[tuple[str, Node]]
    ) -> Function:
        """Builds the record of a matched function. `heads` are the first lines of the containers
        around it, and `sites` are the nodes in its body that may be mutated, each with its kind."""
        node = match["function"]
        body = match["body"]
        start = self._line_start(node.start_byte)
        comments_start = self._above_comments(start)
        end = self._line_end(node.end_byte - 1)
        block = self._text_of(body)
        rest_of_line = self._text(body.end_byte, end)
        candidate = Candidate(
            path=self._path,
            name=name,
            line=self._code.count(b"\n", 0, comments_start) + 1,
            head=self._text(comments_start, body.start_byte),
            body=block + rest_of_line,
            # A prompt may show this code around the function. Pieces of rank 0 are always shown.
            context=lambda: [Piece(head, 0) for head in heads],
            last_line=self._code.count(b"\n", 0, end),
        )

        def offset(position: int) -> int:
            """Converts a byte offset in the file to a character offset in the body."""
            return len(self._text(body.start_byte, position))

        broken = None
        if block.startswith("{"):
            broken = f"{{ {self._grammar.trap} {block} }}{rest_of_line}"
        changes = filter(None, (self._mutation(kind, site) for kind, site in sites))
        return Function(
            candidate=candidate,
            comment=self._text(comments_start, start),
            broken=broken,
            mutations=[m._replace(start=offset(m.start), end=offset(m.end)) for m in changes],
        )

    def _mutation(self, kind: str, node: Node) -> Mutation | None:
        """Returns the mutation for a captured node, or None if there is none. Its positions are
        byte offsets in the file."""
        old = self._text_of(node)
        start, end = node.byte_range
        if kind == "operator" and old in _OPERATOR_SWAPS:
            return Mutation("operator", start, end, _OPERATOR_SWAPS[old])
        if kind == "boolean" and old in _BOOLEANS:
            return Mutation("constant", start, end, _BOOLEANS[old])
        # In Rust, a number may name a tuple's field, as in `pair.0`, and must then not be changed.
        is_field = node.parent and node.parent.type == "field_expression"
        # Only decimal integers of up to four digits are changed.
        if kind == "number" and re.fullmatch(r"0|[1-9][0-9]{0,3}", old) and not is_field:
            return Mutation("constant", start, end, str(int(old) + 1))
        if kind == "condition":
            return Mutation("condition", start, end, f"!{old}")
        if kind == "negation":  # The node is the `!` itself, which is removed.
            return Mutation("condition", start, end, "")
        return self._removal(node) if kind == "statement" else None

    def _removal(self, node: Node) -> Mutation | None:
        """Returns the mutation that removes a statement together with the comments above it, or
        None if the statement is unsuitable. A leftover comment or an empty block would reveal where
        the statement was."""
        start = self._line_start(node.start_byte)
        end = self._line_end(node.end_byte - 1)
        is_alone = not (self._text_before(node) + self._text(node.end_byte, end)).strip()
        siblings = node.parent.named_children if node.parent else []
        is_only = sum("comment" not in each.type for each in siblings) < 2
        if not is_alone or is_only or self._code.count(b"\n", start, end) > _MAX_REMOVED_LINES:
            return None
        start = self._above_comments(start)
        above = self._code[self._line_start(start - 1) : start].strip()
        below = self._code[end : self._line_end(end)].strip()
        # A blank line below is removed too, if it would follow another blank line or an opening
        # brace.
        if not below and (not above or above.endswith(b"{")):
            end = self._line_end(end)
        return Mutation("removed statement", start, end, "")

    def _head_of(self, container: dict[str, Node]) -> str:
        """Returns the text of a container up to and including its opening brace."""
        start = self._line_start(container["container"].start_byte)
        return self._text(start, container["body"].start_byte + 1)

    def _above_comments(self, line_start: int) -> int:
        """Returns the offset at which the comments directly above a line begin."""
        while line_start in self._comments:
            line_start = self._comments[line_start]
        return line_start

    def _matches_with(self, capture: str) -> list[dict[str, Node]]:
        return [match for match in self._matches if capture in match]

    def _captured(self, capture: str) -> list[Node]:
        return [match[capture] for match in self._matches_with(capture)]

    def _line_start(self, position: int) -> int:
        return self._code.rfind(b"\n", 0, position) + 1

    def _line_end(self, position: int) -> int:
        newline = self._code.find(b"\n", position)
        return newline + 1 if newline >= 0 else len(self._code)

    def _text_before(self, node: Node) -> str:
        """Returns the text between the start of a node's line and the node."""
        return self._text(self._line_start(node.start_byte), node.start_byte)

    def _lines_of(self, node: Node) -> str:
        return self._text(self._line_start(node.start_byte), self._line_end(node.end_byte - 1))

    def _text_of(self, node: Node) -> str:
        return self._text(*node.byte_range)

    def _text(self, start: int, end: int) -> str:
        return self._code[start:end].decode(errors="surrogateescape")


def parsed_file(path: str, files: Mapping[str, bytes]) -> SourceFile | None:
    """Parses the file `path` among `files`. Returns None if it is not text."""
    try:
        return SourceFile(path, Draft(files).read(path))
    except EditError:
        return None


def _contains(outer: Node, inner: Node) -> bool:
    return outer.start_byte <= inner.start_byte and inner.end_byte <= outer.end_byte


def _plain_name(text: str) -> str:
    """Returns a name without its generic arguments, and with dots between its parts."""
    name = text
    # In a C++ name such as `operator[]`, the symbols are part of the name.
    if "operator" not in text:
        name = _TYPE_DETAILS.sub("", text)
    return "".join(name.split()).replace("::", ".")
