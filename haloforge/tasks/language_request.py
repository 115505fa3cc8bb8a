"""Tells the model in which language its program will be judged.

Some problems give the model code to continue, which already shows the language: a `prefix` for a
base model, an `answer_start`, or `starter_code`. A problem with a `test_command` is about a whole
project, and gets no request either.
"""

import re
from collections.abc import Callable

from haloforge.languages import LANGUAGES
from haloforge.languages.csharp import MONO_LIMITS
from haloforge.schema import Problem
from haloforge.tasks.task import Task
from haloforge.tasks.typed_calls import signature_to_show
from haloforge.verify.toolchains import has_only_mono

DEFAULT_LANGUAGE = "cpp"
ASK_FOR_QUERY = "Answer with one SQLite query in a ```sql block."
_ASK_FOR_FUNCTION = "\n\nYour code must define this function:\n\n"
_SQL_NOTE = f"\n\n{ASK_FOR_QUERY}"
_MONO = f"\n\n{MONO_LIMITS}"
"""The note that tells the model what Mono, a C# compiler, cannot compile."""
_FINAL_NOTE = re.compile(rf"(?:{re.escape(_SQL_NOTE)}|{re.escape(_MONO)})\Z")
"""Matches one note at the end of a question: the request for a SQL block, or the limits of the C#
compiler Mono. It does not match a request for a language, which `without_note` must keep."""
LANGUAGE_REQUEST_SUFFIX = re.compile(
    rf"(?:\n\nAnswer with one \S+ (?:program|query) in a ```\w+ block\.|{re.escape(_MONO)})+\s*\Z"
)
"""Matches more than `_FINAL_NOTE`: all notes at the end of a prompt, and also requests such as
"Answer with one Go program". They are removed before prompts are compared, so that a question is
recognised as the same in whichever language it asks for."""
_FORMAT_REQUEST = re.compile(r"```sql(?!\s+(?i:create))|<(?:solution|answer|sql)>")
"""Matches signs that a prompt already says how to format the query: a tag such as `<answer>`, or a
`sql` block that is not the schema's `CREATE` statement."""
_PYTHON_CODE = re.compile(r"\bdef \w+\(|^\s*(?:assert|>>>) ", re.M)
"""Matches Python code in a prompt: a function definition, an assert or a doctest."""
_OTHER_NAMES = {"go": "golang", "javascript": r"node\.?js|js"}
"""Maps a language to a pattern for its other common names."""
_MAX_AMBIGUOUS_NAME_LENGTH = 2
"""A name this short, such as `C` or `Go`, often means something other than the language."""


def with_default_language(problem: Problem, language: str | None) -> Problem:
    """Assigns `language` to a problem that has no language, and makes its prompt ask for that
    language. Other problems, and problems without a `prompt`, are returned unchanged."""
    if language is None or problem.language is not None or problem.prompt is None:
        return problem
    # A problem with a typed `signature` needs a function instead of a program, and
    # `with_answer_instructions` asks for that function later.
    prompt = (
        problem.prompt if problem.signature else append_language_request(problem.prompt, language)
    )
    return problem.model_copy(update={"prompt": prompt, "language": language})


def append_language_request(prompt: str, language: str) -> str:
    """Returns `prompt` followed by a request for a program in `language`."""
    name = LANGUAGES[language].name
    return f"{prompt.rstrip()}\n\nAnswer with one {name} program in a ```{language} block."


def with_answer_instructions(problem: Problem) -> Problem:
    """Returns `problem` with any missing instructions on how to answer added to its question.

    These are the signature of the function to write, if the problem has one, and a request for the
    language, if nothing that the model is given names it.

    The prompt of a SQL problem also asks for a `sql` code block. The prompt of a C# problem says
    what Mono cannot compile, if this machine lacks .NET.
    """
    problem = _with_language_named(_with_signature_shown(problem))
    text = Task(problem).prompt.text
    if problem.prefix or problem.test_command or _FINAL_NOTE.search(text):
        return problem
    if problem.language == "sql" and not _FORMAT_REQUEST.search(text):
        return with_question(problem, lambda question: question + _SQL_NOTE)
    if problem.language == "csharp" and has_only_mono():
        return with_question(problem, lambda question: question + _MONO)
    return problem


def without_note(text: str) -> str:
    """Removes the request for a SQL block, or the note on the C# compiler Mono, from the end of a
    question."""
    return _FINAL_NOTE.sub("", text)


def _with_signature_shown(problem: Problem) -> Problem:
    """Adds the function's signature to the prompt of a problem whose tests are typed calls, unless
    the model is given it already."""
    start = signature_to_show(problem)
    if not start:
        return problem
    request = f"{_ASK_FOR_FUNCTION}```{problem.language}\n{start}\n```"
    return with_question(problem, lambda question: question.rstrip() + request)


def without_signature_shown(problem: Problem) -> Problem:
    """Removes the signature that `with_answer_instructions` has added to a question."""
    if problem.prefix or not problem.signature:
        return problem
    return with_question(problem, lambda question: question.partition(_ASK_FOR_FUNCTION)[0])


def _with_language_named(problem: Problem) -> Problem:
    """Adds a request for the problem's language, unless the prompt already names the language or
    the model is given code in it."""
    language = problem.language or ""
    given_code = problem.prefix or problem.answer_start or problem.starter_code.get(language)
    if language not in LANGUAGES or given_code or problem.test_command:
        return problem
    task = Task(problem)
    text = task.prompt.text
    if mentions_language(text, language):
        return problem
    if task.judge.has_python_tests and _PYTHON_CODE.search(text):
        return problem
    return with_question(problem, lambda question: append_language_request(question, language))


def with_question(problem: Problem, change: Callable[[str], str]) -> Problem:
    """Returns `problem` with `change` applied to its prompt, or to the text of its last turn."""
    if problem.messages is None:
        return problem.model_copy(update={"prompt": change(problem.prompt or "")})
    *before, last = problem.messages
    question = {**last, "content": change(last["content"])}
    return problem.model_copy(update={"messages": [*before, question]})


def mentions_language(text: str, language: str) -> bool:
    """Returns whether `text` names the language. `C` and `Go` count only next to words such as
    "in"."""
    name = re.escape(LANGUAGES[language].name)
    name_pattern = rf"(?i:\b(?:{name}|{language}))"
    if len(LANGUAGES[language].name) <= _MAX_AMBIGUOUS_NAME_LENGTH:
        before = "[Ii]n|[Uu]sing|[Ll]anguage:?"
        after = "program|function|code|solution"
        name_pattern = rf"\b(?:{before}) {name}|\b{name} (?:{after})s?"
    alias_pattern = rf"|(?i:\b(?:{_OTHER_NAMES[language]}))" if language in _OTHER_NAMES else ""
    # The lookahead keeps `C` from matching `C++` or `C#`, and `Java` from matching `JavaScript`.
    pattern = rf"(?:{name_pattern}{alias_pattern}|```{language})(?![A-Za-z+#])"
    return re.search(pattern, text) is not None
