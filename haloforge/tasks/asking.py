"""Tells the model in which language its answer will be judged."""

import re

from haloforge.languages import LANGUAGES
from haloforge.schema import Problem
from haloforge.tasks.task import Task

DEFAULT_LANGUAGE = "cpp"
REQUEST = re.compile(r"\n\nAnswer with one \S+ program in a ```\w+ block\.\s*\Z")
"""Matches what `asked_in` adds."""
_PYTHON_CODE = re.compile(r"\bdef \w+\(|^\s*(?:assert|>>>) ", re.M)
_OTHER_NAMES = {"go": "golang", "javascript": r"node\.?js|js"}


def in_language(problem: Problem, language: str | None) -> Problem:
    """`problem` with `language`, which its prompt then asks for, if it had none."""
    if language is None or problem.language is not None or problem.prompt is None:
        return problem
    prompt = asked_in(problem.prompt, language)
    return problem.model_copy(update={"prompt": prompt, "language": language})


def asked_in(prompt: str, language: str) -> str:
    """`prompt` with a request for an answer in `language` at its end."""
    name = LANGUAGES[language].name
    return f"{prompt.rstrip()}\n\nAnswer with one {name} program in a ```{language} block."


def with_language_told(problem: Problem) -> Problem:
    """`problem`, with a request for its language if nothing that the model is given names it."""
    language = problem.language or ""
    begun = problem.prefix or problem.answer_start or problem.starter_code.get(language)
    if language not in LANGUAGES or begun or problem.solution_files:
        return problem
    task = Task(problem)
    text = task.prompt.text
    if names_language(text, language) or (
        task.judge.has_python_tests and _PYTHON_CODE.search(text)
    ):
        return problem
    if problem.messages is None:
        return problem.model_copy(update={"prompt": asked_in(problem.prompt or "", language)})
    *before, last = problem.messages
    asked = {**last, "content": asked_in(last["content"], language)}
    return problem.model_copy(update={"messages": [*before, asked]})


def names_language(text: str, language: str) -> bool:
    """Whether `text` names the language. `C` and `Go` count only next to words such as "in"."""
    name = re.escape(LANGUAGES[language].name)
    named = rf"(?i:\b(?:{name}|{language}))"
    if len(LANGUAGES[language].name) < 3:
        before, after = "[Ii]n|[Uu]sing|[Ll]anguage:?", "program|function|code|solution"
        named = rf"\b(?:{before}) {name}|\b{name} (?:{after})s?"
    other = rf"|(?i:\b(?:{_OTHER_NAMES[language]}))" if language in _OTHER_NAMES else ""
    return re.search(rf"(?:{named}{other}|```{language})(?![A-Za-z+#])", text) is not None
