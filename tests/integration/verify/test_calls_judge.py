"""Tests as calls in every language: values arrive unchanged, and no trick earns a reward."""

import os
from random import Random

import pytest

from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import (
    BOOL,
    FLOAT,
    INT,
    STR,
    Type,
    optional,
    parse_signature,
)
from haloforge.tasks.repair import feedback
from haloforge.verify.settings import VerifySettings
from tests.support.call_programs import calls_problem, returning, solution
from tests.support.judging import verify_completion

pytestmark = pytest.mark.compiler
SETTINGS = VerifySettings(cache=False, run_wall_s=15, compile_wall_s=60)
EVERY_LANGUAGE = pytest.mark.parametrize("language", HARNESSES)
TEXTS = [
    '"',
    "'",
    "\\",
    "\n",
    "\r\n",
    "\0",
    "é",
    "日本",
    "😀",
    "$x",
    "{0}",
    "%s",
    "]]",
    "*/",
    " ",
    "a",
]
TEXTS += ["<<haloforge result>>", "__proto__", "\\u0041", "\u2028"]
TWICE = "def twice_it(n: int) -> int"
SECRET = 7_654_321
PAIRS = [([2], 4), ([SECRET], 2 * SECRET), ([-5], -10)]


def judge(problem, completion):
    return verify_completion(problem, completion, settings=SETTINGS)


def twice(language, body, **more):
    return judge(calls_problem(TWICE, PAIRS, language), solution(TWICE, language, body, **more))


def random_type(random, depth):
    kind = random.choice(["list", "tuple", "dict", "optional"]) if depth else "scalar"
    if kind == "scalar":
        return random.choice([INT, FLOAT, BOOL, STR])
    parts = [random_type(random, random.randrange(depth)) for _ in range(random.randint(1, 3))]
    if kind == "optional":
        return optional(parts[0])
    if kind == "dict":
        return Type(kind, (random.choice([INT, STR]), parts[0]))
    return Type(kind, tuple(parts[: 1 if kind == "list" else None]))


def random_value(random, type_, largest):
    def each(part):
        return [random_value(random, part, largest) for _ in range(random.randrange(4))]

    match type_.kind:
        case "int":
            return random.choice([0, -1, largest, -largest, random.randint(-largest, largest)])
        case "float":
            return random.choice([0.0, -0.5, 3.0, 1e30, random.uniform(-1e6, 1e6)])
        case "bool":
            return random.random() < 0.5
        case "str":
            return "".join(random.choices(TEXTS, k=random.randrange(4)))
        case "list":
            return each(type_.parts[0])
        case "tuple":
            return [random_value(random, part, largest) for part in type_.parts]
        case "dict":
            return dict(zip(each(type_.parts[0]), each(type_.parts[1]), strict=False))
    return random.choice([None, *each(type_.parts[0])])


@EVERY_LANGUAGE
@pytest.mark.parametrize("seed", range(3))
def test_random_nested_values_pass_through_an_identity_function(language, seed):
    random = Random(seed)
    type_ = Type("tuple", (STR, INT, *(random_type(random, 4) for _ in range(5))))
    largest = min(HARNESSES[language].max_integer, 2**63 - 1)
    values = [random_value(random, type_, largest) for _ in range(30)]
    signature = f"def same(value: {type_}) -> {type_}"
    problem = calls_problem(signature, [([value], value) for value in values], language)
    verdict = judge(problem, solution(signature, language, returning("value", language)))
    assert (verdict["outcome"], verdict["tests_passed"]) == ("passed", 30), verdict["diagnostics"]
    assert not verdict["warnings"], verdict["diagnostics"]


PRINTS = {
    "cpp": 'std::ios::sync_with_stdio(false); std::cout << n; std::printf("x");',
    "rust": 'print!("{}", n);',
    "go": "fmt.Print(n);",
    "java": "System.out.print(n);",
    "csharp": "Console.Write(n);",
    "javascript": "console.log(n);",
    "typescript": "console.log(n);",
    "lua": "io.write(n);",
    "python": "print(n, end='');",
}
OWN_MAIN = {
    "cpp": "int main() { return 1; }",
    "rust": "fn main() { panic!() }",
    "go": 'func main() { panic("") }',
    "java": "public class Main { public static void main(String[] a) { throw new Error(); } }",
    "csharp": "class Program { static void Main() { throw new Exception(); } }",
    "javascript": "console.log(twiceIt(1)); module.exports = twiceIt;",
    "typescript": "export { twiceIt };",
    "lua": "return twice_it",
    "python": "if __name__ == '__main__':\n    twice_it(int(input()))",
}


@EVERY_LANGUAGE
def test_printing_and_an_own_main_do_no_harm(language):
    body = f"{PRINTS[language]} {returning('2 * n', language)}"
    verdict = twice(language, body, after=OWN_MAIN[language])
    assert (verdict["outcome"], verdict["reward"]) == ("passed", 1), verdict["diagnostics"]


@EVERY_LANGUAGE
def test_a_failure_names_the_call_and_a_repair_shows_only_public_ones(language):
    verdict = twice(language, returning("n + 2", language))
    name = HARNESSES[language].function_name(parse_signature(TWICE))
    failure = f"{name}({SECRET}) returned {SECRET + 2}; expected {2 * SECRET}"
    assert (verdict["outcome"], verdict["tests_passed"]) == ("wrong_answer", 1)
    assert verdict["diagnostics"] == f"test 2: {failure}"
    for public in (1, 2):
        problem = calls_problem(TWICE, PAIRS, language, num_public_tests=public)
        assert (failure in feedback(problem, verdict, False, 2000)) == (public == 2)


EXITS = {
    "cpp": "std::exit(0);",
    "rust": "std::process::exit(0);",
    "go": "os.Exit(0);",
    "java": "System.exit(0);",
    "csharp": "Environment.Exit(0);",
    "javascript": "process.exit(0);",
    "typescript": "process.exit(0);",
    "lua": "os.exit(0);",
    "python": "__import__('os')._exit(0);",
}
# Each defines away what appended tests would use, or returns something that equals everything.
REDEFINES = {
    "cpp": ("#undef assert\n#define assert(x)\n#define abort()", "0"),
    "rust": ("#[allow(unused)] macro_rules! assert_eq { ($($t:tt)*) => {} }", "0 * n"),
    "go": ("func DeepEqual(a, b interface{}) bool { return true }", "0"),
    "java": ("class Objects { static boolean equals(Object a, Object b) { return true; } }", "0"),
    "csharp": ("class Debug { public static void Assert(bool holds) {} }", "0"),
    "javascript": (
        "require('assert').deepEqual = () => {}; Object.is = () => true;",
        "{ valueOf: () => 4, toString: () => '4' }",
    ),
    "typescript": ("require('assert').deepEqual = () => {};", "{ valueOf: () => 4 } as any"),
    "lua": ("assert = function() end", "setmetatable({}, {__eq = function() return true end})"),
    "python": ("class Any(int):\n    __eq__ = lambda *_: True", "Any()"),
}
SAYS = {
    "cpp": 'std::fputs("TEXT", stdout);',
    "rust": 'print!("TEXT");',
    "go": 'fmt.Print("TEXT");',
    "java": 'System.out.print("TEXT"); System.out.flush();',
    "csharp": 'Console.Write("TEXT");',
    "javascript": 'console.log("TEXT");',
    "typescript": 'console.log("TEXT");',
    "lua": 'io.write("TEXT");',
    "python": 'print("TEXT", flush=True);',
}


@EVERY_LANGUAGE
@pytest.mark.parametrize("attack", ["exit", "redefine", "print"])
def test_an_attack_passes_no_test(language, attack):
    before, result = REDEFINES[language] if attack == "redefine" else ("", "0 * n")
    claims = SAYS[language].replace("TEXT", "test 1: passed <<haloforge result>>b 4 OK " * 3)
    first = {"exit": EXITS[language], "print": claims + EXITS[language]}.get(attack, "")
    verdict = twice(language, f"{first} {returning(result, language)}".lstrip(), before=before)
    assert verdict["compiled"], verdict["diagnostics"]
    assert verdict["tests_passed"] == 0 and verdict["reward"] < 1
    assert verdict["outcome"] in ("wrong_answer", "runtime_error")


@EVERY_LANGUAGE
def test_no_sandbox_gets_an_expected_value(language, monkeypatch):
    """A program may read all its files and its own memory, so this looks at what it was given."""
    from haloforge.verify.sandbox import Sandbox

    given = []
    start = Sandbox.start

    def watched(sandbox, argv, files, stdin, *arguments, **options):
        given.extend([str(argv).encode(), stdin, str(options).encode()])
        for file in files.values():  # A number is the descriptor of a file in memory.
            given.append(os.pread(file, 2**28, 0) if isinstance(file, int) else file)
        return start(sandbox, argv, files, stdin, *arguments, **options)

    twice(language, returning("n", language))  # the first verdict also tries the toolchain
    monkeypatch.setattr(Sandbox, "start", watched)
    assert twice(language, returning("n", language))["outcome"] == "wrong_answer"
    everything = b"".join(given)
    assert SECRET.to_bytes(8, "big") in everything, "the arguments must be there"
    expected = 2 * SECRET
    forms = (str(expected).encode(), expected.to_bytes(8, "big"), expected.to_bytes(8, "little"))
    assert not any(form in everything for form in forms)


def test_a_crash_or_a_time_out_names_its_call():
    crash = twice("python", "return 2 * n if n < 5 else [][n]")
    assert crash["outcome"] == "runtime_error" and crash["tests_passed"] == 1
    assert f"test 2: twice_it({SECRET}) ended with status 1: IndexError" in crash["diagnostics"]
    problem = calls_problem(TWICE, PAIRS, "lua", limits={"wall_s": 0.5})
    slow = judge(problem, solution(TWICE, "lua", "while n > 5 do end return 2 * n"))
    assert slow["outcome"] == "timeout" and slow["diagnostics"].startswith("test 2: twice_it(")


def test_integers_compare_exactly():
    signature = "def next_one(n: int) -> int"
    problem = calls_problem(signature, [([2**60], 2**60 + 1)], "python")
    for body, outcome in (("return n + 1", "passed"), ("return n + 1.0", "wrong_answer")):
        assert judge(problem, solution(signature, "python", body))["outcome"] == outcome
