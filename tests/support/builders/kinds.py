"""A problem of every kind, and a model that writes a right or a wrong completion for each."""

from typing import NamedTuple

from haloforge.model.tokenizer import CHATML_TEMPLATE
from tests.support.builders.tiny import make_chain_model, make_trainable

AFTERTHOUGHT = "Or:\n```python\nraise SystemExit(1)\n```\n"
"""What the model adds to every completion, unless a stop rule ends it."""


class Case(NamedTuple):
    """After the `given` start, the model writes `first`, and then `text` with `right` or `wrong`
    for its `@`."""

    row: dict
    text: str
    right: str = "7"
    wrong: str = "8"
    first: str = ""
    given: str = ""
    ends_with: str = ""

    @property
    def choices(self):
        return [self.text.replace("@", each) for each in (self.right, self.wrong)]

    @property
    def completions(self):
        """The right and the wrong one, as the stop rule leaves them."""
        return [self.given + self.first + each + self.ends_with for each in self.choices]

    @property
    def replies(self):
        """The same from a chat server, which no stop rule may cut."""
        example = "" if self.given else "### Example\n```\n7\n```\n"
        return [f"{example}{each}That is all." for each in self.completions]


def block(code, language="python"):
    return f"```{language}\n{code}\n```\n"


def project(solution_files, reference, **files):
    files = {f"{name}.py": text for name, text in files.items()}
    files["test_a.py"] = "from a import f\ndef test_f():\n    assert f() == 7\n"
    row = {"files": files, "solution_files": solution_files, "test_command": "pytest"}
    return row | {"reference": reference}


SEVEN, FUNCTION = "def f():\n    return 3 + 4\n", block("def f():\n    return @")
PRINTS = {"tests": [{"stdin": "", "stdout": "7"}], "reference": "print(3 + 4)"}
CALLS = {"test_code": "assert f() == 7", "reference": SEVEN}
MINED_PROJECT = {
    "week.py": 'def case_mined(weeks):\n    """Returns how many days there are in that number of '
    'whole weeks."""\n    days = weeks * 3\n    days += weeks * 4\n    return days\n',
    "test_week.py": "from week import case_mined\n\n\ndef test_days():\n"
    "    assert case_mined(2) == 14\n    assert case_mined(5) == 35\n",
}
CASES = {
    "compile": Case({"reference": "print(3 + 4)"}, block("print(@ * int(input()))"), wrong=")"),
    "stdio": Case(PRINTS, block("print(@)")),
    "asserts": Case(CALLS, FUNCTION),
    "pytest": Case(
        CALLS
        | {
            "judge": "pytest",
            "test_code": "from solution import f\ndef test_f():\n  assert f() == 7",
        },
        FUNCTION,
    ),
    "program": Case(
        {"judge": "program", "language": "javascript", "reference": "const f = () => 3 + 4;"}
        | {"test_code": "const assert = require('assert');\nassert.strictEqual(f(), 7);"},
        block("function f() { return @; }", "javascript"),
    ),
    "calls": Case(
        {"judge": "calls", "language": "javascript", "signature": "def g(x: int) -> int"}
        | {"tests": [{"input": [0], "output": 7}, {"input": [1], "output": 8}]}
        | {"reference": "const g = (x) => x + 3 + 4;"},
        block("function g(x) { return x + @; }", "javascript"),
    ),
    "sql": Case(
        {"database": "CREATE TABLE t (x); INSERT INTO t VALUES (2);", "language": "sql"}
        | {"reference": "SELECT x + 7 FROM t"},
        block("SELECT @ + x FROM t", "sql"),
    ),
    "shared_process": Case(CALLS | {"judge": "project"}, FUNCTION),
    "one_file": Case(project(["a.py"], SEVEN), FUNCTION),
    "two_files": Case(
        project(["a.py", "b.py"], {"a.py": "from b import f\n", "b.py": SEVEN}),
        f"\nb.py\n{FUNCTION}",
        first="a.py\n" + block("from b import f"),
        ends_with=AFTERTHOUGHT,
    ),
    "placeholder": Case(
        project(["a.py"], "    return 3 + 4", a="def f():\n    HERE\n") | {"placeholder": "HERE"},
        block("return @"),
    ),
    "edits": Case(
        project(["a.py"], SEVEN, a="def f():\n    return 0\n") | {"judge": "patch"},
        "\na.py\n" + block("<<<<<<< SEARCH\n    return 0\n=======\n    return @\n>>>>>>> REPLACE"),
        first="c.py\n" + block("NEW = 1"),
        ends_with=AFTERTHOUGHT,
    ),
    "fix": Case(
        project(["a.py"], SEVEN, a="def f():\n    return 0\n")
        | {"judge": "patch", "function": "f"},
        FUNCTION,
    ),
    "mined": Case({}, block("def case_mined(weeks):\n    return @ * weeks")),
    "starter_code": Case(
        CALLS | {"starter_code": "def f(begun=0):"},
        "\n    return @\n```\n",
        given="```python\ndef f(begun=0):",
    ),
    "evalplus": Case(
        CALLS | {"extraction": "evalplus", "entry_point": "f", "answer_start": "So:\n```python\n"},
        "def f():\n    return @\n```\n",
        given="So:\n```python\n",
    ),
    "livecodebench": Case(PRINTS | {"extraction": "livecodebench"}, block("print(@)")),
    "prefix": Case(
        CALLS | {"prefix": "def f(plain=0):", "stop": ["Or:"], "extraction": "multipl-e"},
        "\n    return @ + plain\n",
        given="def f(plain=0):",
    ),
}
"""`data mine` makes the row of `mined` from MINED_PROJECT."""


def row_of(name):
    row = {"problem_id": name, "language": "python", **CASES[name].row}
    return row if "prefix" in row else row | {"prompt": f"Solve case_{name} with `f`."}


def case_in(prompt):
    [case] = [case for name, case in CASES.items() if f"case_{name}" in prompt]
    return case


def make_model_of_cases(folder):
    """The model sees only its last token, so its template ends each prompt with the case's name."""
    states = [([AFTERTHOUGHT], [])]
    for name, case in CASES.items():
        cue = [case.given or f"<{name}>"]
        if case.first:
            states.append((cue, cue := [case.first]))
        states.append((cue, case.choices))
    choices = dict.fromkeys(text for case in CASES.values() for text in case.choices)
    states.append(([*choices], [AFTERTHOUGHT]))
    template = (
        f"{CHATML_TEMPLATE}{{% for name in {[*CASES]} if add_generation_prompt "
        "and 'case_' + name in messages[-1].content %}<{{ name }}>{% endfor %}"
    )
    return make_trainable(make_chain_model(folder, states, template), len(states))
