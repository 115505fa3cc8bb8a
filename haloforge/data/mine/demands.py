"""Builds the part of a prompt that says what the tests require beyond the function's docstring."""

import functools
import re
from collections.abc import Iterator, Mapping, Sequence

from haloforge.data.mine import python
from haloforge.data.mine.choice import Reach
from haloforge.data.mine.findings import Candidate
from haloforge.verify.extraction.answer_files import fenced

# The sentence that presents each kind of hint. A hint is a detail of the function's body that the
# tests may depend on, but that a model could not guess.
_SENTENCES = {
    "literal": "It uses these literals: {}.",
    "keyword": "It passes the keyword arguments {}.",
    "attribute": "It sets {}.",
    "exception": "It can raise {}.",
    "warning": "It can warn with {}.",
    "message": "Its messages are {}.",
}
_MAX_EXAMPLE_CALLS = 3
_MAX_TESTS_SEARCHED = 20
# Captures a string literal of at least three characters, or the message in a doctest's line such as
# "ValueError: empty list".
_QUOTED = re.compile(
    r'"([^"\n]{3,})"'  # A string in double quotes.
    r"|'([^'\n]{3,})'"  # A string in single quotes.
    r"|(?:Error|Exception): (.+)"  # An exception's message.
)


def demands(function: Candidate, tests: Sequence[Reach], files: Mapping[str, bytes]) -> list[str]:
    """Returns a paragraph with the hints that the function's signature and docstring do not give,
    or an empty list if there are none. The text of an error or log message is included only if a
    test file quotes part of it."""
    paths = {python.file_of(each.test) for each in tests}
    quoted = frozenset[str]().union(*(_phrases(files.get(path, b"")) for path in paths))
    lines = []
    for kind, sentence in _SENTENCES.items():
        texts = [hint.text for hint in function.hints if hint.kind == kind]
        if kind == "message":
            texts = [text for text in texts if _is_quoted(quoted, _plain_words(text))]
        elif kind not in ("literal", "keyword"):
            texts = [text for text in texts if text not in function.head]
        if texts:
            lines.append(sentence.format(", ".join(f"`{text}`" for text in texts)))
    return ["\n".join(lines)] if lines else []


def examples(
    function: Candidate, tests: Sequence[Reach], files: Mapping[str, bytes]
) -> Iterator[str]:
    """Yields paragraphs that show an example use of the function, the best one first.

    An example must not give away all the tests. So calls are shown only if a call with a different
    result stays hidden, and a test's code only if another test function stays hidden.
    """
    # A call has the form "f(x=1) == 2". One is kept for each result, and at most half are shown.
    call_by_result = {}
    for test in tests:
        for call in test.calls:
            _, _, result = call.rpartition(" == ")
            call_by_result[result] = call
    num_shown = min(_MAX_EXAMPLE_CALLS, len(call_by_result) // 2)
    shown = list(call_by_result.values())[:num_shown]
    if shown:
        yield "For example:\n\n" + fenced("\n".join(shown), python.LANGUAGE)
    # A test without branches ran the function only while its file was being imported.
    test_names = [each.test for each in tests if each.branches]
    if len({*map(python.function_of, test_names)}) > 1:
        # A name such as `Class.method#2` is reduced to `method`. Tests named after it come first.
        bare_name = function.name.partition("#")[0].rpartition(".")[2]
        test_names.sort(key=lambda name: bare_name not in name)
        sources = (python.source_of(name, files) for name in test_names[:_MAX_TESTS_SEARCHED])
        for text in sorted((text for text in sources if bare_name in text), key=len):
            yield f"This is one of its tests:\n\n{fenced(text, python.LANGUAGE)}"


def _is_quoted(phrases: frozenset[str], message: str) -> bool:
    """Returns whether a word of `message`, or a pair of adjacent words, is among the `phrases`."""
    words = message.split()
    return any(
        " ".join(words[start : start + length]) in phrases
        for start in range(len(words))
        for length in (1, 2)
    )


@functools.lru_cache(maxsize=256)
def _phrases(content: bytes) -> frozenset[str]:
    """Returns the phrases in a file's string literals: each one-word string, and each pair of
    adjacent words in longer strings."""
    # Only one of a match's groups is not empty, so joining the groups gives that one.
    texts = ("".join(groups) for groups in _QUOTED.findall(content.decode(errors="replace")))
    phrases = set()
    for text in texts:
        # Tests often match messages with a regular expression, so it is cut at `.*`, `.+` and `|`.
        for part in re.split(r"\.[*+]|\|", text):
            words = _plain_words(part).split()
            for start in range(max(1, len(words) - 1)):
                phrases.add(" ".join(words[start : start + 2]))
    return frozenset(phrases)


def _plain_words(text: str) -> str:
    """Returns the words of `text` in lower case, without punctuation and escape sequences."""
    without_escapes = re.sub(r"\\\w", " ", text.lower())
    return " ".join(re.findall(r"\w+", without_escapes))
