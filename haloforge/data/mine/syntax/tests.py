"""Finds the source code of a test by the name that its runner reports.

A runner's name for a test may include its file, module or suite. So a test is found by
its title, as the source code gives it, appearing within that name.
"""

import functools
import re
from collections.abc import Mapping

from haloforge.data.mine.syntax.source import GRAMMARS, parsed_file

# A file is parsed only if it mentions "test" or calls `it(`, as JavaScript's tests do.
_HAS_TESTS = re.compile(rb"(?i)test|\bit\(")


class TestIndex:
    """An index of the source code of a project's tests. The files are parsed on first use."""

    def __init__(self, files: Mapping[str, bytes]) -> None:
        self._files = files

    def source_of(self, test: str) -> str:
        """Returns the code of the test with the longest title that is part of the reported name
        `test`. Returns an empty string if there is no such test, or if there are several."""
        name = words_of(test)
        found = [(len(title), code) for title, code in self._tests if title in name]
        max_length = max((length for length, _ in found), default=0)
        longest = [code for length, code in found if length == max_length]
        return longest[0] if len(longest) == 1 else ""

    @functools.cached_property
    def _tests(self) -> list[tuple[str, str]]:
        """The words of each test's title, with the test's source code."""
        paths = (path for path in self._files if path.endswith(tuple(GRAMMARS)))
        files = (
            parsed_file(path, self._files) for path in paths if _HAS_TESTS.search(self._files[path])
        )
        return [
            (words_of(title), code) for file in filter(None, files) for title, code in file.tests()
        ]


def words_of(text: str) -> str:
    """Returns the words of `text` with a space before and after each, so that a substring search
    matches only whole words."""
    return " ".join(["", *re.findall(r"\w+", text), ""])
