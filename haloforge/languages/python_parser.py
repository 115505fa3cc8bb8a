"""Wraps Python's parser so that it is safe to call from several threads.

Before Python 3.11.8, all threads share the parser's depth counter. If a garbage collection switches
to a second thread that also parses, the first thread raises SystemError.
"""

import ast
import threading

PARSER_LOCK = threading.RLock()
"""The lock that must be held while parsing. Code that also runs inside sandboxes cannot import this
module, so the callers of such code take the lock for it."""


def parse_module(source: str | bytes) -> ast.Module:
    """Returns the syntax tree of a program. Raises the same errors as `ast.parse`."""
    with PARSER_LOCK:
        return ast.parse(source)


def parse_expression(source: str) -> ast.expr:
    """Returns the syntax tree of an expression. Like `ast.literal_eval`, it allows leading
    indentation."""
    with PARSER_LOCK:
        return ast.parse(source.lstrip(" \t"), mode="eval").body


def describe_parse_error(error: BaseException) -> str:
    """Returns why parsing failed, such as "invalid syntax in line 3 of that code". Python's own
    text would name the file `<unknown>`."""
    if isinstance(error, SyntaxError) and error.lineno:
        return f"{error.msg} in line {error.lineno} of that code"
    return str(error) or "nested too deeply"
