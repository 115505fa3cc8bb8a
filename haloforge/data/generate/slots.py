"""Builds the requests of a `data generate` run and their prompts. A repeated run gets the same
requests.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from haloforge.data.generate.topic import Topic
from haloforge.languages import LANGUAGES
from haloforge.schema import Message, digest

PROMPT_VERSION = 1
"""The version of this module's prompts. It is stored with a run, so that the run cannot be resumed
with other prompts."""
_SYSTEM_PROMPT = (
    "You write programming exercises with which other models are taught and measured. Whatever you "
    "write is compiled and run: a solution that fails one of its own tests is thrown away. So keep "
    "tests small enough to work out by hand, and check each against your solution first."
)
# For each judge, how the prompt describes the tests and the solution that the LLM must write.
_TEST_FORMATS = {
    "stdio": (
        "a ```json block with a list of at least {count} objects, each with `stdin`, what the "
        "program reads, and `stdout`, exactly what it must print, both as text"
    ),
    "function": (
        "a ```python block with at least {count} asserts, at the top level or in functions "
        "`test_*`, that call what the solution defines"
    ),
    "pytest": (
        "a ```python block with a pytest file that imports what it tests from the module "
        "`solution`, with at least {count} checks"
    ),
    "program": (
        "a ```{fence} block that is appended to the solution to make a whole program, with at "
        "least {count} checks; it {form}"
    ),
}
_SOLUTION_FORMATS = {
    "stdio": "one whole program",
    "function": "the code that is asked for, without tests",
    "pytest": "the whole module, without tests",
    "program": "the code that is asked for, without `main`",
}


@dataclass(frozen=True)
class Slot:
    """One request for a problem."""

    request: str
    """The request's id, which is a digest of the topic, the model, the seed and its position."""
    category: str
    level: str
    number: int
    """The request's index among the requests with the same category and level."""
    theme: str | None
    """The subject of the problem's story, if the topic has themes."""


def slots(topic: Topic, model: str, seed: int, count: int) -> Iterator[Slot]:
    """Yields `count` requests that cycle through the topic's categories and levels. A larger count
    only appends requests."""
    kinds = [(category, level) for level in topic.levels for category in topic.categories]
    topic_digest = topic.digest
    for index in range(count):
        number, kind = divmod(index, len(kinds))
        category, level = kinds[kind]
        request = digest(topic_digest, category, level, number, model, seed)
        # The id is a hexadecimal digest, so it picks a theme at random but reproducibly.
        theme = topic.themes[int(request, 16) % len(topic.themes)] if topic.themes else None
        yield Slot(request, category, level, number, theme)


def messages(topic: Topic, slot: Slot) -> list[Message]:
    """Returns the chat messages that ask the LLM for the problem of one request."""
    language = LANGUAGES[topic.language]
    fence = topic.language
    category = topic.categories[slot.category]
    tests = _TEST_FORMATS[topic.judge].format(
        count=topic.tests, fence=fence, form=language.test_form
    )
    lines = [
        f"Write one exercise in {language.name}. Topic: {topic.about}.",
        f"- part of the topic: {slot.category.replace('_', ' ')}: {category.about}",
        f"- difficulty: {slot.level}: {topic.levels[slot.level]}",
        *([f"- its story is about {slot.theme}"] if slot.theme else []),
        f"- it is number {slot.number + 1} of its kind: let it differ from the usual ones",
        # `rules` are plain instructions. Required and forbidden rules are patterns that are later
        # checked in the solution, and `says` states each of them in words.
        *(f"- {rule}" for rule in topic.rules),
        *(f"- the solution must keep this: {r.says}" for r in topic.required_in(slot.category)),
        *(f"- and this: {rule.says}" for rule in topic.forbidden_in(slot.category)),
        "",
        "Answer with three sections and nothing else, under these headings:",
        "",
        "# Problem",
        "The statement, by which somebody who sees neither tests nor solution can write a right "
        "one: what is read and printed in which format, or names and signatures; bounds; an "
        "example. No hint at the solution's code.",
        "",
        "# Tests",
        f"Only {tests}.",
        "",
        "# Solution",
        f"Only a ```{fence} block with {_SOLUTION_FORMATS[topic.judge]}.",
    ]
    return [
        {"role": "system", "content": _SYSTEM_PROMPT},
        {"role": "user", "content": "\n".join(lines)},
    ]
