"""A short file adds a language, or extends a known one."""

import pickle
import subprocess
import sys

import pytest
from hypothesis import given
from hypothesis import strategies as st

import haloforge
from haloforge.config import load_settings, save_settings
from haloforge.errors import InputError, ResourceError
from haloforge.languages import BUILT_IN_NAMES, LANGUAGES
from haloforge.verify.extraction.extract import extract
from haloforge.verify.extraction.normalise import normalise
from haloforge.verify.settings import VerifySettings
from haloforge.verify.storage.trees import built_files

pytestmark = pytest.mark.compiler
PERL = """name: Perl
fence: perl
source: main.pl
compile: [perl, -c, main.pl]
run: [perl, main.pl]
"""
SUM = "my ($a, $b) = split ' ', <STDIN>;\nprint $a + $b;\n"


@pytest.fixture(autouse=True)
def forget_languages():
    yield
    for name in LANGUAGES.keys() - BUILT_IN_NAMES:
        del LANGUAGES[name]


@pytest.fixture
def outcome(tmp_path):
    def judge(text, answer, language="perl", tests=(("1 2", "3"),)):
        (tmp_path / "language.yaml").write_text(text)
        settings = {"languages": [tmp_path / "language.yaml"]}
        return haloforge.verify(answer, language=language, tests=tests, settings=settings).outcome

    return judge


def test_five_lines_are_enough(outcome):
    assert outcome(PERL, f"Like this:\n```perl\n{SUM}```\n```bash\nperl main.pl\n```") == "passed"
    assert outcome(PERL, f"```perl\n{SUM}```", language=None) == "passed"
    assert outcome(PERL, SUM.replace("+", "-")) == "wrong_answer"
    assert outcome(PERL, "print (") == "compile_error"
    assert outcome(PERL, SUM, tests=None) == "compiled"


def test_a_changed_file_is_not_answered_from_the_cache(outcome):
    assert outcome(PERL, SUM) == "passed"
    uncompiled = PERL.replace("compile: [perl, -c, main.pl]\n", "")
    assert outcome(uncompiled, "print (") == "runtime_error"
    assert outcome(uncompiled.replace("[perl, main", "[perl, -Mstrict, -n, main"), SUM) != "passed"
    with pytest.raises(InputError, match="it has no tests, and perl has no 'compile' command"):
        outcome(uncompiled, SUM, tests=None)


def test_what_the_compiler_writes_is_run(outcome):
    text = "name: C89\nfence: ansi\nsource: a.c\ncompile: [gcc, -ansi, a.c]\nrun: [./a.out]"
    assert outcome(text, 'int puts(); int main() { puts("3"); return 0; }', "ansi") == "passed"


def test_flags_and_a_check_apply_only_with_their_file(outcome):
    code = '#include <stdio.h>\nint main(void) { printf("%d", ANSWER); }'
    assert outcome("extends: c\nflags: [-DANSWER=1 + 2]", code, "c") == "passed"
    assert haloforge.verify(code, language="c").outcome == "compile_error"
    linted = "extends: python\ncheck: [sh, lint.sh]\nfiles: {lint.sh: '! grep -n eval main.py'}"
    assert outcome(linted, "print(3)", "python") == "passed"
    assert outcome(linted, "print(eval('3'))", "python") == "compile_error"


def test_a_missing_toolchain_is_one_line(outcome):
    with pytest.raises(ResourceError, match=r"^perl needs perl9; install it"):
        outcome(PERL.replace("[perl, main", "[perl9, main"), SUM)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (PERL.replace("run: [perl, main.pl]\n", ""), "field 'run' is missing"),
        (PERL.replace("[perl, main.pl]", "perl main.pl"), "field 'run': expected a list"),
        (PERL.replace("source:", "sourse:"), "field 'sourse'"),
        (PERL.replace("source: ", "source: ../"), "field 'source'"),
        (PERL.replace("fence: perl", "fence: py"), "write 'extends: python'"),
        ("extends: cobol\nflags: [-O]", "field 'extends': expected one of cpp"),
        ("extends: python\nflags: [-O]", "'flags': python has no compiler that takes flags"),
        ("extends: c\nrun: [a]", "field 'run': a file with 'extends' can change only"),
        ("name: [", "not valid YAML"),
    ],
)
def test_a_broken_file_is_named_with_its_field(text, message, tmp_path):
    (tmp_path / "x.yaml").write_text(text)
    with pytest.raises(InputError, match=rf"x\.yaml.*{message}"):
        load_settings(assignments=[f"verify.languages=[{tmp_path / 'x.yaml'}]"])


def test_the_content_goes_wherever_the_settings_go(tmp_path):
    (tmp_path / "perl.yaml").write_text(PERL)
    settings = load_settings(
        None, {"verify.verifier": "perl", "verify.languages": [tmp_path / "perl.yaml"]}
    )
    (tmp_path / "perl.yaml").unlink()
    save_settings(settings, tmp_path)
    assert (
        load_settings(tmp_path / "config.yaml").verify.verdict_identity()
        == settings.verify.verdict_identity()
    )
    assert settings.verify.verdict_identity()["languages"][0]["run"] == ["perl", "main.pl"]
    assert VerifySettings().verdict_identity() == {}
    code = "import pickle, sys; pickle.load(sys.stdin.buffer); import haloforge.languages as l"
    command = [sys.executable, "-c", f"{code}; print(l.LANGUAGES['perl'].name)"]
    other = subprocess.run(command, input=pickle.dumps(settings.verify), capture_output=True)
    assert other.stdout == b"Perl\n", other.stderr


def test_shipped_files_answer_only_problems_that_name_them():
    completion = "```python\nx = 1\n```\nRun it:\n```bash\nls\n```"
    assert extract(completion, None).language == "python"
    assert extract("```bash\nls\n```", None) is None
    assert extract(completion, "bash").code == "ls\n"
    assert extract("```\nprint(1)\n```", "lua").language == "lua"


def test_programs_are_equal_only_but_for_empty_lines_and_lines_of_comments():
    assert normalise("# add\necho $#\n\n  ls", "bash") == normalise("echo $#\n  ls\n", "bash")
    assert normalise("a=1", "bash") != normalise("a =1", "bash")


@given(st.binary(max_size=2000))
def test_no_output_of_a_build_breaks_the_verifier(output):
    assert built_files(output, 1000) in (None, {})
