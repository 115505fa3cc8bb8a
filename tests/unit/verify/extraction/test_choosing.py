"""The solution is found among the blocks that start it, call it or show its output."""

import pytest

from haloforge.verify.extraction.extract import Wanted, extract

BASH = "read -r a b\necho $((a + b))"
LUA = "local function add(a, b) return a + b end"
TYPESCRIPT = "const add = (a: number, b: number) => a + b;"
CSHARP = "class P { static void Main() { Console.Write(Console.ReadLine()); } }"


def chosen(language, *codes):
    return extract(
        "\n".join(f"```{language}\n{code}\n```" for code in codes), language
    ).code.strip()


@pytest.mark.parametrize(
    ("language", "solution", "other"),
    [
        ("bash", BASH, "chmod +x add.sh\n./add.sh"),
        ("bash", BASH, "cat numbers | bash add.sh"),
        ("bash", BASH, "$ add 1 2\n3"),
        ("bash", "add() {\n  echo $(($1 + $2))\n}", 'echo "$(add 1 2)"'),
        ("lua", LUA, "print(add(1, 2)) --> 3"),
        ("lua", "print(1 + 2)", "3"),
        ("typescript", TYPESCRIPT, "console.log(add(1, 2));"),
        ("typescript", TYPESCRIPT, "npx tsc add.ts"),
        ("csharp", CSHARP, ".Trim()"),
        ("csharp", CSHARP, "Console.WriteLine(Console.ReadLine());"),
    ],
)
def test_the_solution_wins_in_either_order(language, solution, other):
    assert chosen(language, solution, other) == chosen(language, other, solution) == solution


def test_a_correction_wins_and_gets_the_helpers_before_it():
    assert chosen("bash", BASH.replace("+", "-"), BASH) == BASH
    main = 'print(add(io.read("n", "n")))'
    assert chosen("lua", LUA, main) == f"{LUA}\n\n{main}"


def test_a_body_gets_the_head_in_the_prompt():
    wanted = Wanted(frozenset({"one"}), "function one(): number {\n")
    for code in ("return 1;", "function one(): number {\nreturn 1;\n}"):
        found = extract(f"```ts\n{code}\n```", "typescript", wanted)
        assert found.code == f"{wanted.given}return 1;\n}}\n"
