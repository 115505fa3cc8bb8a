"""Appends tests to a solution in a language that is defined only by a language file.

The joined program must print a secret number to prove that the tests ran to their end.
The language's syntax is unknown, so the print statement is derived from that example.
"""

import re
from dataclasses import dataclass

_DEFAULT_STATEMENT = 'print("TOKEN");'
_STATEMENT_BY_LANGUAGE = {
    # Ruby's test frameworks run their tests after the program's last line. This statement therefore
    # also makes any later call of `exit` in the program raise an error.
    "ruby": 'print("TOKEN"); [Kernel, Kernel.singleton_class, Process.singleton_class]'
    ".product(%i[exit exit!]) { |owner, name| real = owner.instance_method(name); "
    "owner.define_method(name) { |*given| caller[0].start_with?($0) ? "
    'raise("the program exited during its tests") : real.bind(self).call(*given) } }',
}
# Matches the statement that contains the number 42, such as `puts 42` or `printf("42");`.
_PRINTS_42 = re.compile(r"[^{};\n]*\b42\b[^{};\n]*;?")
# Matches a last line after which nothing would run, such as `return 0;`, `exit` or PHP's `?>`.
_FINAL_EXIT = re.compile(r"(?m)^(?:\?>|[ \t]*(?:return|exit|quit)\b[^\n{}]*)\s*\Z")
_PHP_OPENING_TAG = "<?php"


@dataclass(frozen=True)
class Appender:
    """Joins a solution and its tests, and inserts a print statement at the end of the tests."""

    statement: str
    """A statement that prints TOKEN, which is a placeholder for the secret number."""
    depth: int
    """The number of closing braces at the end of the tests before which the statement goes."""

    @classmethod
    def of(cls, fence: str, example: str, given: str | None) -> "Appender":
        """Derives the print statement and its depth from `example`, a program that prints 42. If a
        statement is `given`, it is used instead of the derived one. `fence` is the language's name,
        such as `ruby`."""
        statement = _DEFAULT_STATEMENT
        depth = 0
        if matches := [*_PRINTS_42.finditer(example)]:
            printing = matches[-1]
            before, _, after = printing[0].removeprefix(_PHP_OPENING_TAG).strip().rpartition("42")
            # An odd number of quotes before the 42 means that it is already inside a string.
            is_quoted = before.count('"') % 2 or before.count("'") % 2
            statement = before + ("TOKEN" if is_quoted else '"TOKEN"') + after
            depth = example.count("}", printing.end())
        return cls(given or _STATEMENT_BY_LANGUAGE.get(fence, statement), depth)

    def __call__(self, code: str, tests: str, number: str) -> str:
        """Returns one program that runs the solution and its tests, and then prints `number`."""
        # In PHP, the solution and the tests must share one `<?php` section.
        if _PHP_OPENING_TAG in code:
            code = code.rstrip().removesuffix("?>")
            tests = tests.lstrip().removeprefix(_PHP_OPENING_TAG)
        # Step back over `depth` closing braces, so that the statement is inside the main function.
        end = len(tests)
        for _ in range(self.depth):
            end = max(0, tests.rfind("}", 0, end))
        if last := _FINAL_EXIT.search(tests, 0, end):
            end = last.start()
        statement = self.statement.replace("TOKEN", number)
        return f"{code}\n{tests[:end]}\n{statement}\n{tests[end:]}\n"
