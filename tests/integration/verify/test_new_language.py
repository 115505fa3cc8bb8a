"""A language is one record: with it in the table, answers in it are judged."""

import re

import pytest

from haloforge.languages import LANGUAGES
from haloforge.languages.language import Compiler, Language
from haloforge.schema import Problem, Test
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier

pytestmark = pytest.mark.compiler
PERL = Language(
    name="Perl",
    fence="perl",
    tags=frozenset({"perl", "pl"}),
    source="main.pl",
    interpreted=True,
    compilers=(
        Compiler(
            name="perl",
            package="perl",
            version=("perl", "--version"),
            compile=("perl", "-c", "main.pl"),
            run=("perl", "main.pl"),
        ),
    ),
    prints_42="print 42;\n",
    program=(re.compile(r"<STDIN>|<>"),),
    part=re.compile(r"^\s*(?:sub \w+|my [$@%]\w|use strict\b)", re.M),
)
SUM = "use strict;\nmy ($a, $b) = split ' ', <STDIN>;\nprint $a + $b, qq(\\n);\n"


@pytest.mark.parametrize(
    ("code", "outcome"),
    [
        (SUM, "passed"),
        (SUM.replace("+", "-"), "wrong_answer"),
        (SUM.replace("split ' ',", "split ' '"), "compile_error"),
    ],
)
@pytest.mark.parametrize("language", ["perl", None])
def test_a_language_of_one_s_own(monkeypatch, code, outcome, language):
    monkeypatch.setitem(LANGUAGES, "perl", PERL)
    tests = [Test(stdin="1 2\n", stdout="3\n"), Test(stdin="5 -2\n", stdout="3\n")]
    problem = Problem(problem_id="p", prompt="Add.", language=language, judge="stdio", tests=tests)
    verifier = Verifier(VerifySettings(cache=False), {"p": problem})
    completion = f"In Perl 5:\n\n```pl\n{code}```\nIt adds them."
    verdict = verifier.verify({"sample_id": "s", "problem_id": "p", "completion": completion})
    assert (verdict["outcome"], verdict["toolchain"][:6]) == (outcome, "perl 5")
