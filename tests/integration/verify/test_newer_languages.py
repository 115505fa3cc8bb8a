"""TypeScript, C#, Lua, Bash and languages from files, as models and public data sets write them."""

import json

import pytest

import haloforge
from haloforge.doctor.judging import check_toolchain
from haloforge.errors import ResourceError
from haloforge.languages import BUILT_IN_NAMES, LANGUAGES
from haloforge.sandbox.places import Places
from haloforge.tasks import language_request
from haloforge.tasks.problems import read_problems
from haloforge.tasks.task import Task
from tests.support.judging import verify_completion

pytestmark = pytest.mark.compiler
PERL = {"name": "Perl", "fence": "Perl", "source": "main.pl", "run": ["perl", "main.pl"]}
BRACES = {
    "name": "B",
    "fence": "b",
    "source": "a.c",
    "compile": ["gcc", "-w", "a.c"],
    "run": ["./a.out"],
}
BRACES["example"] = 'int puts(const char *); int main() { puts("42"); }'
FUNCTIONS = {
    "typescript": ("function f(n: number): number { %s; return n + %d; }", "process.exit(0)"),
    "csharp": (
        "class A { public static int f(int n) { %s; return n + %d; } }",
        "Environment.Exit(0)",
    ),
    "lua": ("local function f(n) %s return n + %d end", "os.exit(0)"),
    "bash": ("f() {\n%s\nr=$(($1 + %d))\n}", "exit 0"),
    "perl": ("sub f { %s; $_[0] + %d }", "exit 0"),
    "c": ("#include <stdlib.h>\nint f(int n) { %s; return n + %d; }", "exit(0)"),
}
FUNCTIONS["b"] = FUNCTIONS["c"]


@pytest.fixture(autouse=True)
def forget_languages():
    yield
    for name in LANGUAGES.keys() - BUILT_IN_NAMES:
        del LANGUAGES[name]


def verdict(language, code, settings=None, **fields):
    problem = {"prompt": "?", "language": language, **fields}
    settings = {"cache": False, "languages": [PERL, BRACES], **(settings or {})}
    return haloforge.verify(f"```{language}\n{code}\n```", problem, settings=settings)


@pytest.mark.parametrize(
    ("language", "tests"),
    [
        ("typescript", "declare var require: any;\nconsole.assert(f(1) === 2);"),
        ("csharp", "}\npublic static void Main(string[] a) { Debug.Assert(f(1) == 2); }\n}"),
        ("csharp", "class T { static int Main() => A.f(1) - 2; }"),
        ("lua", "assert(f(1) == 2)"),
        ("lua", "lu = require('luaunit') function test() assert(f(1) == 2) end os.exit(lu.run())"),
        ("bash", "}\nset -e\nf 1\n[[ $r = 2 ]]"),
        ("bash", "f 1\n[ $r = 2 ] || exit 1\nexit 0"),
        ("perl", "f(1) == 2 or exit 1;\nexit 0;"),
        ("c", "int main(void) { assert(f(1) == 2); return 0; }"),
        ("b", "int puts(const char *);\nint main() {\nif (f(1) != 2) return 1;\nreturn 0;\n}"),
    ],
)
def test_appended_tests_pass_neither_a_wrong_result_nor_an_early_exit(language, tests):
    form, exits = FUNCTIONS[language]
    codes = form % ("", 1), form % ("", 2), form % (exits, 1)
    found = [verdict(language, code, judge="program", test_code=tests) for code in codes]
    early = "wrong_answer" if "luaunit" in tests else "runtime_error"  # it makes an exit a failure
    assert [each.outcome for each in found] == ["passed", "wrong_answer", early], found


def test_a_script_that_prints_its_tests_does_not_pass():
    assert verdict("bash", "cat <<'END'", judge="program", test_code="false").outcome != "passed"


@pytest.mark.parametrize(
    ("code", "tests"),
    [
        ("process.on('uncaughtException', () => {})", "setTimeout(() => assert(false || 0))"),
        ("process.on('unhandledRejection', () => {})", "Promise.resolve(0).then(n => assert(n))"),
        ("function f(then) { try { then(0) } catch {} }", "f(n => assert(n))"),
    ],
)
def test_javascript_cannot_catch_a_failed_assertion(code, tests):
    tests = f"const assert = require('assert');\n{tests}"
    assert verdict("javascript", code, judge="program", test_code=tests).outcome == "wrong_answer"


@pytest.mark.parametrize(
    ("language", "code"),
    [
        (
            "typescript",
            'import fs from "fs";\nconst all = await fs.readFileSync(0, "utf8").split(" ");\n'
            "console.log(String(-[...new Set(all.map(BigInt))].findLast(n => n) + 2n));",
        ),
        (
            "csharp",
            "Console.WriteLine(new R(Console.ReadLine()!.Split()[^1]).V); record R(string V);",
        ),
        ("bash", "read -r a b < <(cat); comm -12 <(echo $b) <(sort <(echo 1))"),
        ("bash", "diff <(echo) <(echo) && grep -f <(echo 1) <(uniq <(sed 1q <(echo 1)))"),
        ("bash", "source <(echo a=1); echo $a | awk 1 /dev/stdin"),
    ],
)
def test_an_ordinary_program_passes(language, code):
    found = verdict(language, code, tests=[{"stdin": "2 1\n", "stdout": "1"}])
    assert found.outcome == "passed" and not found.warnings, found.diagnostics


def test_a_crash_in_lua_shows_its_message():
    assert (
        "no luck"
        in verdict("lua", "error('no luck')", tests=[{"stdin": "", "stdout": "1"}]).diagnostics
    )


def test_with_only_mono_the_model_and_the_user_are_told(tmp_path, monkeypatch):
    (tmp_path / "dotnet").touch(0o755)  # a runtime without an SDK
    for settings in ({}, {"path": str(tmp_path)}):
        assert verdict("csharp", "class A { int F() => 1; }", settings).outcome == "compiled"
    tests = {"judge": "program", "test_code": "static void Main() { Debug.Assert(F()); }\n}"}
    for value, outcome in (("true", "passed"), ("false", "wrong_answer")):
        assert (
            verdict("csharp", f"static bool F() => {value};", settings, **tests).outcome == outcome
        )
    assert "without the .NET SDK" in str(check_toolchain("csharp", True, Places((str(tmp_path),))))
    monkeypatch.setattr(language_request, "has_only_mono", lambda: True)
    (source := tmp_path / "p.jsonl").write_text('{"prompt": "Add in C#.", "language": "csharp"}')
    [problem] = read_problems(str(source))
    assert (
        "C# 6" in problem.prompt and language_request.without_note(problem.prompt) == "Add in C#."
    )


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"example": "use Missing; print 42;"}, "Can't locate Missing"),
        ({"example": "print 41;"}, "did not print 42"),
        ({"run": ["sh", "-c", "perl main.pl | cat"]}, "Cannot fork"),
        ({"compile": None, "run": ["ls", "/var/lib"]}, "No such file"),
        ({"after_tests": "# TOKEN"}, "set 'after_tests'"),
    ],
)
def test_a_broken_toolchain_blames_no_completion(changes, message):
    with pytest.raises(ResourceError, match=f"does not work in the sandbox.*{message}"):
        verdict("perl", "1;", {"languages": [PERL | changes]}, judge="program", test_code="1;")


def test_a_rustc_that_has_lost_its_standard_library_blames_no_completion():
    # The check at the start of a run leaves out flags, so only later builds are broken.
    broken = {"extends": "rust", "flags": ["--sysroot", "/usr/share"]}
    judged = verdict("rust", "fn main() {}", {"languages": [broken]})
    assert judged.outcome == "infra_error"
    assert "rustc cannot compile even a correct program (error[E0463]" in judged.diagnostics


def test_a_completion_cannot_pretend_that_rustc_is_broken():
    code = 'compile_error!("\\nerror[E0463]: can\'t find crate for `std`"); fn main() {}'
    judged = verdict("rust", code)
    assert judged.outcome == "compile_error"
    assert "crate for `std`" in judged.diagnostics


def test_the_rows_of_public_sets_are_read(tmp_path):
    start, body, tests = "function f(n)\n", "return n + 1\nend", "assert(f(1) == 2)"
    solved = {"prompt": start, "canonical_solution": body, "test": tests, "entry_point": "f"}
    rows = [
        {"name": "a", "language": "lua", "prompt": start, "tests": tests, "stop_tokens": ["\n--"]},
        {"task_id": "Lua/1", "instruction": "Add one.", "signature": start, **solved},
        {"task_id": "MB/1", "language": "lua", "description": "Add one.", **solved},
    ]
    (source := tmp_path / "p.jsonl").write_text("\n".join(map(json.dumps, rows)))
    problems = read_problems(str(source))
    found = [verify_completion(p, Task(p).reference_completion() or body) for p in problems]
    assert [each["outcome"] for each in found] == ["passed"] * 3 and problems[0].stop == ["\n--"]
