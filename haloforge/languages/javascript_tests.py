"""Joins a JavaScript solution and its tests, so that no failed or skipped assertion goes unnoticed.

Node exits with status 0 after a failed `console.assert`. It also does so if an assertion is never
reached, because the solution never settles its promise or never calls a callback. The tests are
therefore rewritten to report these cases to a watcher object, which prints the judge's secret
number only if none of them has happened. The judge looks for this number in the output, as proof
that the tests ran to their end.

For example, the test `load(x => assert(x))` becomes
`load($watch.expects({}, x => $watch.heard(assert)(x)))`.

The rewritten tests call these methods of the watcher, `$watch`:

- `heard` notes that an assertion was reached.
- `expects` wraps a callback that must be called, and `finishes` an async body that must finish.
- `returned` notes that the tests' last line has run.
- `ending` prints the number if the tests themselves call `process.exit`.
- `allowsNoErrors` counts uncaught errors as failures, for tests that do not handle such errors.
"""

import re
from collections.abc import Iterator

from haloforge.errors import UnrunnableTestsError

# This JavaScript defines `$watch`. `%(number)s` is filled in with the secret number, and
# `%(asserts)s` with whether the tests contain an assertion. When Node exits, the number is printed
# only if all of the watcher's variables show a complete run:
#
# - `returned` is true: the tests' last line has run.
# - `drained` is true: the event loop ran out of work, so Node was not stopped early.
# - `pending` is 0: it counts the async bodies that have started but not finished.
# - `unheard` is false: it is true while the tests have assertions but have reached none.
# - `uncalled` is empty: it holds the keys of the required callbacks that have not run yet. When one
#   runs, `note` moves its key to `called`, so that the key is never required again.
# - `failed` is false: a failed assertion or an uncaught error sets it.
#
# `fail` sets `failed` and prints the reason. `saw` calls `fail` if an error is a failed assertion.
# `again` does the same and rethrows the error, so the failure counts even if the solution catches
# it. `write(1, ...)` writes to stdout, and `write(2, ...)` to stderr.
WATCHER = """
const $watch = (() => {
  const write = require("node:fs").writeSync, uncalled = new Set(), called = new Set();
  let failed = false, pending = 0, unheard = %(asserts)s, returned = false, drained = false;
  const fail = (why) => { failed = true; write(2, `Assertion ${why}\\n`); };
  const saw = (error) => {
    if (error?.code === "ERR_ASSERTION") fail(`failed: ${error.message}`);
    return error;
  };
  const again = (error) => { throw saw(error); };
  process.once("beforeExit", () => { drained = true; });
  process.on("exit", () => {
    if (returned && drained && !pending) {
      if (unheard || uncalled.size) fail("never reached: the answer did not call back");
      if (!failed) write(1, "%(number)s\\n");
    }
    if (failed) process.exitCode = 1;
  });
  console.assert = (holds, ...words) => {
    unheard = false;
    if (!holds) fail(`failed ${words.map(String).join(" ")}`);
  };
  return {
    heard(assert) { unheard = false; return assert; },
    allowsNoErrors() {
      process.on("uncaughtExceptionMonitor", (error) => { failed = true; saw(error); });
      process.prependListener("unhandledRejection", (error) => { throw error; });
    },
    returned() { returned = true; },
    ending(process) { write(1, "%(number)s\\n"); return process; },
    finishes(body) { pending++; return body().catch(again).finally(() => { pending--; }); },
    expects(key, callback) {
      if (!called.has(key)) uncalled.add(key);
      const note = () => { called.add(key); uncalled.delete(key); };
      const apply = (...call) => {
        note();
        try { return Reflect.apply(...call); } catch (error) { again(error); }
      };
      return new Proxy(callback, { apply });
    },
  };
})();
"""
# Matches `import NAMES from "module"` or `import "module"`, and captures the names and the module.
_IMPORT = re.compile(
    r"^[ \t]*import\s+"
    r"(?:([\w$\s,*{}]{1,500}?)\s*from\s*)?"  # The names, such as `a, { b as c }`.
    r"(['\"][^'\"\n]+['\"]);?",  # The module, in quotes.
    re.M,
)
# Excludes `assert.fail()` and `assert(false)`, which mark code that should never be reached.
_NOT_ALWAYS_FAILING = r"(?!(?:\.fail\s*\(|(?:\.ok)?\s*\(\s*false\s*[,)]))"
# Matches the word `assert` in a call such as `assert(x)` or `assert.equal(x, y)`.
_ASSERT = re.compile(
    r"(?<![\w$.])"  # It is not the end of a longer name, or a member as in `console.assert`.
    r"(?<!function )"  # It is not being defined.
    rf"assert{_NOT_ALWAYS_FAILING}"
    r"(?=(?:\.\w+)*\s*\()"  # Any members, such as `.equal`, and a parenthesis follow.
)
# Matches any kind of check: an assertion, a bare `strictEqual(...)`, or `if (...) throw`.
_CHECKS = re.compile(
    rf"\bassert{_NOT_ALWAYS_FAILING}(?:\.\w+)*\s*\(|\b(?:deep|strict|deepStrict)Equal\s*\("
    r"|\bif\b[^;]{0,300}\bthrow\b"
)
# Matches a call up to its opening parenthesis, and captures the function's name.
_CALL = re.compile(r"(?<![\w$])([\w$]+)\s*\(")
# Matches the start of a function expression, or a parenthesis that may open the parameters of an
# arrow function.
_FUNCTION = re.compile(r"\s*(?:async\b\s*)?(?:function\b|[\w$]+\s*=>|(?P<parenthesis>\())")
# Matches the head of an async function, up to its parameters.
_ASYNC = re.compile(r"\basync\b\s*(?:function\b\s*)?[\w$]*\s*")
# Matches what follows a function's parameters, up to and including the body's first bracket.
_BODY = re.compile(
    r"\s*(?:=>\s*)?"  # Only an arrow function has the arrow.
    # The body is either a block in braces,
    r"(?:(?P<brace>\{)"
    # or one assertion without braces, as in `async () => await assert.rejects(...)`.
    r"|(?P<single_assertion>(?:await\s+)?(?:console\.)?assert(?:\.\w+)*\s*)\()"
)
_BLOCK = re.compile(r" *\{")
_ARROW = re.compile(r"\s*=>")
_NEED_NOT_CALL = re.compile(
    # These functions may validly never call their callback.
    r"forEach|map|flatMap|filter|every|some|find\w*|reduce\w*|sort|catch|set(?:Timeout|Interval)"
    # A test runner checks its callbacks itself.
    r"|test|it|throws|rejects|describe|suite|skip|todo|(?:before|after)(?:Each)?"
    # These keywords only look like calls.
    r"|if|while|for|switch|return|async"
)
"""Matches the names whose callback arguments are not required to run."""
# Matches a call with arguments to a global of Jest or Mocha, and captures its name.
_FRAMEWORK_CALL = re.compile(r"(?<![\w$.])(describe|it|test|expect)\s*\((?!\))")
Insertion = tuple[int, int, str]
"""A text to insert into the tests: its position, its rank among the insertions at that position,
and the text itself."""
# At one position, lower ranks are inserted first, so that the wrappers' brackets nest correctly.
# From the outside in, a wrapper encloses a callback, an async body, or a name such as `assert`.
_OPEN_CALLBACK = 1
_OPEN_BODY = 2
_OPEN_NAME = 3
_CLOSE_NAME = 0
_CLOSE_BODY = 1
_CLOSE_CALLBACK = 2


def with_tests(code: str, tests: str, number: str, tokens: re.Pattern[str]) -> str:
    """Joins a solution and its tests. The tests are wrapped in a function, so that they may define
    the same names as the solution.

    `number` is the judge's secret number, and `tokens` matches JavaScript's strings and comments.
    Raises ProblemFaultError for tests that need Jest or Mocha.
    """
    code = imports_as_require(re.sub(r"^export\s+(?:default\s+)?", "", code, flags=re.M))
    watcher, watched_tests = watched(tests, number, tokens)
    return f"{code}\n;{watcher}{watched_tests}"


def watched(tests: str, number: str, tokens: re.Pattern[str]) -> tuple[str, str]:
    """Returns the code that defines the watcher, and the tests rewritten as one statement that
    reports to the watcher."""
    tests = imports_as_require(tests)
    # Blank out strings and comments, so that patterns find only code and positions stay the same.
    masked = tokens.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), tests)
    _refuse_jest_and_mocha(tests, masked)
    closing = _closing_brackets(masked)  # This maps each opening bracket to its closing bracket.
    asserts = [m for m in _ASSERT.finditer(masked) if not _is_method(masked, m.end(), closing)]
    insertions = [
        *_watch_callbacks(masked, tests, closing),
        *_watch_async_functions(masked, closing),
    ]
    for match in asserts:
        insertions += _wrap_name(match, "$watch.heard")
    for match in re.finditer(r"(?<![\w$.])process(?=\.exit\s*\()", masked):
        insertions += _wrap_name(match, "$watch.ending")
    tests = _with_insertions(tests, insertions)
    watcher = WATCHER % {"number": number, "asserts": str(bool(asserts)).lower()}
    handles_uncaught_errors = re.search("uncaughtException|unhandledRejection", tests)
    if not handles_uncaught_errors:
        watcher += "$watch.allowsNoErrors();\n"
    awaits = "async " if re.search(r"\bawait\b", masked) else ""
    return watcher, f"({awaits}() => {{\n{tests}\n;$watch.returned();\n}})();\n"


def _wrap_name(name: re.Match[str], function: str) -> list[Insertion]:
    """Returns the insertions that turn the matched name into `function(name)`."""
    return [(name.start(), _OPEN_NAME, f"{function}("), (name.end(), _CLOSE_NAME, ")")]


def _with_insertions(tests: str, insertions: list[Insertion]) -> str:
    parts = []
    copied_up_to = 0
    for position, _, text in sorted(insertions):
        parts += [tests[copied_up_to:position], text]
        copied_up_to = position
    return "".join([*parts, tests[copied_up_to:]])


def imports_as_require(source: str) -> str:
    """Returns `source` with each `import` rewritten as `require`, because one file cannot use
    both."""

    def require(match: re.Match[str]) -> str:
        names, module = match.groups()
        # In `import a, * as b, {c as d}`, the targets are `a`, `b` and `{c: d}`.
        before_brace, brace, after_brace = (names or "").partition("{")
        targets = re.findall(r"[\w$]+", re.sub(r"\*\s*as\b", "", before_brace))
        if brace:
            targets.append(brace + re.sub(r"\s+as\s+", ": ", after_brace))
        declarations = [f"const {target} = require({module});" for target in targets]
        return " ".join(declarations) or f"require({module});"

    return _IMPORT.sub(require, source)


def _refuse_jest_and_mocha(tests: str, masked: str) -> None:
    """Raises ProblemFaultError if the tests call a global of those frameworks, such as `it` or
    `expect`, without defining it."""
    names = {match[1] for match in _FRAMEWORK_CALL.finditer(masked)}
    for name in sorted(names):
        # This finds a declaration such as `function it` or `const { describe, it }`.
        defined = re.search(rf"\b(?:function|const|let|var)\s+(?:\{{[^}}]*\b)?{name}\b", masked)
        # This finds a call with a title and a function, such as `it("adds", () => ...)`.
        titled = re.search(rf"(?<![\w$.]){name}\s*\(\s*['\"`][^\n]*(?:=>|function)", tests)
        has_matcher = name == "expect" and re.search(r"\)\s*\.(?:to|not)", masked)  # `).toBe`
        if not defined and (titled or has_matcher):
            raise UnrunnableTestsError(f"`{name}` needs Jest or Mocha; use node:test")


def _closing_brackets(masked: str) -> dict[int, int]:
    """Maps the position of each opening bracket to the position of its closing bracket."""
    closing = {}
    opened = []
    for bracket in re.finditer(r"[][(){}]", masked):
        if bracket[0] in "[({":
            opened.append(bracket.start())
        elif opened:
            closing[opened.pop()] = bracket.start()
    return closing


def _after_closing_bracket(opening_bracket: int, closing: dict[int, int]) -> int:
    """Returns the position just after the bracket that closes the one at `opening_bracket`."""
    return closing[opening_bracket] + 1


def _is_method(masked: str, position: int, closing: dict[int, int]) -> bool:
    """Returns whether the parentheses at `position` hold the parameters of a method definition,
    rather than the arguments of a call."""
    return position in closing and bool(_BLOCK.match(masked, closing[position] + 1))


def _watch_callbacks(masked: str, tests: str, closing: dict[int, int]) -> Iterator[Insertion]:
    """Yields insertions that make the watcher require each callback with assertions to run. If one
    call has several such callbacks, only one of them must run."""
    for call in _CALL.finditer(masked):
        start = call.end() - 1
        # A handler such as `.on("error", callback)` need not run.
        after_quote = start + len('("')
        on_error = tests.startswith("error", after_quote)
        if start not in closing or on_error or _NEED_NOT_CALL.fullmatch(call[1]):
            continue
        spans = [
            (begin, end)
            for begin, end in _argument_spans(masked, start, closing)
            if _is_function(masked, begin, closing) and _CHECKS.search(masked, begin, end)
        ]
        # Callbacks with the same key are alternatives. A new object, `{}`, is a unique key.
        key = str(start) if len(spans) > 1 else "{}"
        for begin, end in spans:
            yield begin, _OPEN_CALLBACK, f"$watch.expects({key}, "
            yield end, _CLOSE_CALLBACK, ")"


def _argument_spans(masked: str, start: int, closing: dict[int, int]) -> Iterator[tuple[int, int]]:
    """Yields the start and end of each argument of the call whose parenthesis is at `start`."""
    begin = start + 1
    position = begin
    while position < closing[start]:
        if masked[position] == ",":
            yield begin, position
            begin = position + 1
        if position in closing:  # Commas inside nested brackets do not separate these arguments.
            position = closing[position]
        position += 1
    yield begin, closing[start]


def _is_function(masked: str, position: int, closing: dict[int, int]) -> bool:
    """Returns whether a function expression or an arrow function starts at `position`."""
    match = _FUNCTION.match(masked, position)
    if match is None:
        return False
    if not match["parenthesis"]:
        return True
    # A parenthesis starts a function only if an arrow follows the closing one.
    after_parameters = closing.get(match.start("parenthesis"), 0) + 1
    return bool(_ARROW.match(masked, after_parameters))


def _watch_async_functions(masked: str, closing: dict[int, int]) -> Iterator[Insertion]:
    """Yields insertions that make the watcher require each async function with assertions to finish
    once it has started."""
    for head in _ASYNC.finditer(masked):
        if head.end() in closing:  # The parameters are in parentheses, as in `async (a, b) =>`.
            after_parameters = _after_closing_bracket(head.end(), closing)
        else:  # In `async a =>`, the head already includes the only parameter.
            after_parameters = head.end()
        body = _BODY.match(masked, after_parameters)
        if body is None:
            continue
        opening_bracket = body.end() - 1  # The match's last character is the `{` or the `(`.
        if opening_bracket not in closing:
            continue
        has_braces = bool(body["brace"])
        begin = body.start("brace" if has_braces else "single_assertion")
        end = _after_closing_bracket(opening_bracket, closing)
        if _CHECKS.search(masked, begin, end):
            # BODY becomes `$watch.finishes(async () => BODY)`, in a new block if it was a block.
            prefix, suffix = ("{ return ", " }") if has_braces else ("", "")
            yield begin, _OPEN_BODY, prefix + "$watch.finishes(async () => "
            yield end, _CLOSE_BODY, ")" + suffix
