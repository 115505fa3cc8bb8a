"""Finds the code that a problem gives the model, and the imports that come with it."""

import re

from haloforge.languages.calls.harness import Given
from haloforge.languages.go_imports import supplied_imports
from haloforge.schema import Problem
from haloforge.verify.extraction.statements import undefined_names_in
from haloforge.verify.function.candidate import IMPLICIT, MODULES, OWN_IMPORTS, STARRED

_FUTURE_IMPORT = re.compile(r"^from __future__ import\s*(?:\([^()]*\)|[^\n]*)\n", re.M)


def given_by(problem: Problem, language: str) -> Given:
    """Returns the code that a completion in `language` continues, and the problem's question. Both
    come with the prelude, whose imports are not the model's either."""
    prelude = [problem.prelude] if problem.prelude else []
    start = problem.starter_code.get(language, "")
    if problem.prefix is not None:
        start = problem.prefix
    elif problem.answer_start is not None:
        start = re.sub(r"(?s)\A.*```\w*\n", "", problem.answer_start)
    asked = (turn["content"] for turn in problem.turns() if turn["role"] != "assistant")
    return Given(start and "\n".join([*prelude, start]), "\n".join([*prelude, *asked]))


def go_prelude(code: str, problem: Problem) -> str:
    """Returns the imports that Go code gets from its problem, as code to put before it."""
    whole = f"{problem.prelude or ''}\n{code}"
    imports, uses = supplied_imports(whole, *given_by(problem, "go"))
    return "".join(f"{each}\n" for each in imports) + uses


def with_implicit_imports(code: str) -> str:
    """Returns Python code with a line that imports what LeetCode provides, such as `List`, if the
    code uses it. The judge `function` provides the same names."""
    if OWN_IMPORTS in code:
        return code
    statements = []
    for name in sorted(undefined_names_in(code, "python")):
        if name in (*MODULES.split(), *STARRED.split()):
            statements.append(f"import {name}")
        elif name in IMPLICIT:
            statements.append(f"from {_module_with(name)} import {name}")
    if not statements:
        return code
    start = max((each.end() for each in _FUTURE_IMPORT.finditer(code)), default=0)
    return f"{code[:start]}{'; '.join(statements)}\n{code[start:]}"


def _module_with(name: str) -> str:
    """Returns the module from which the implicit `name` comes."""
    modules = STARRED.split()
    return next(each for each in modules if getattr(IMPLICIT[each], name, None) is IMPLICIT[name])
