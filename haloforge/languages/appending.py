"""Appends tests to a program in a language of which only an example is known."""

import re
from dataclasses import dataclass

_USUAL = 'print("TOKEN");'
_KNOWN = {
    # Ruby's frameworks run their tests after the last line, so from there on nothing may exit.
    "ruby": 'print("TOKEN"); [Kernel, Kernel.singleton_class, Process.singleton_class]'
    ".product(%i[exit exit!]) { |owner, name| real = owner.instance_method(name); "
    "owner.define_method(name) { |*given| caller[0].start_with?($0) ? "
    'raise("the program exited during its tests") : real.bind(self).call(*given) } }',
}
_PRINTING = re.compile(r"[^{};\n]*\b42\b[^{};\n]*;?")
_LAST_WORDS = re.compile(r"(?m)^(?:\?>|[ \t]*(?:return|exit|quit)\b[^\n{}]*)\s*\Z")
_OPENING = "<?php"


@dataclass(frozen=True)
class Appender:
    """Puts a `statement` that prints TOKEN at the end of the tests, inside of `depth` braces."""

    statement: str
    depth: int

    @classmethod
    def of(cls, fence: str, example: str, given: str | None) -> "Appender":
        statement, depth = _USUAL, 0
        if found := [*_PRINTING.finditer(example)][-1:]:
            before, _, after = found[0][0].removeprefix(_OPENING).strip().rpartition("42")
            is_quoted = before.count('"') % 2 or before.count("'") % 2
            statement = before + ("TOKEN" if is_quoted else '"TOKEN"') + after
            depth = example.count("}", found[0].end())
        return cls(given or _KNOWN.get(fence, statement), depth)

    def __call__(self, code: str, tests: str, number: str) -> str:
        if _OPENING in code:
            code, tests = code.rstrip().removesuffix("?>"), tests.lstrip().removeprefix(_OPENING)
        end = len(tests)
        for _ in range(self.depth):
            end = max(0, tests.rfind("}", 0, end))
        if last := _LAST_WORDS.search(tests, 0, end):
            end = last.start()
        statement = self.statement.replace("TOKEN", number)
        return f"{code}\n{tests[:end]}\n{statement}\n{tests[end:]}\n"
