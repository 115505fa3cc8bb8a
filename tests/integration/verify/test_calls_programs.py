"""Judge `calls` judges a program that compiles alone by its results, and passes no other."""

import pytest

import haloforge
from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import parse_signature
from haloforge.schema import Problem
from haloforge.verify.settings import VerifySettings
from tests.support.call_programs import calls_problem
from tests.support.judging import verify_completion

pytestmark = pytest.mark.compiler
SETTINGS = VerifySettings(cache=False, run_wall_s=15, compile_wall_s=90)
TOTAL = "def total(numbers: list[int]) -> int", [([[1, 2]], 3), ([[]], 0), ([[5]], 5)]
SHOUT = "def shout(text: str) -> str", [(["ab"], "AB"), ([""], "")]
CLOCK = "def clock(minutes: int) -> tuple[int, int]", [([75], (1, 15)), ([130], (2, 10))]
OR_TEN = "def or_ten(limit: int | None) -> int", [([None], 10), ([3], 3)]
FIRST = "def first(numbers: list[int]) -> int | None", [([[4, 5]], 4), ([[]], None)]
CENTS = "def cents(amount: float) -> int", [([19.99], 1999), ([2345678.91], 234567891)]
THIRD = "def third(x: float) -> float", [([1.0], 1 / 3), ([1e6 + 0.1], (1e6 + 0.1) / 3)]
SECONDS = "def seconds(micros: float) -> float", [([2.0], 2e-7), ([5.0], 5e-7)]
PICK = (
    "def pick(grid: list[list[str]], at: tuple[int, int], extra: dict[str, int]) -> list[str]",
    [([[["a", "b"]], (0, 1), {"k": 1}], ["b"]), ([[["c"]], (0, 0), {}], [])],
)
JS_TOTAL = "function total(numbers) { return numbers.reduce((a, b) => a + b, 0); }\n"
LUA_BODY = "(all)\n  local s = 0\n  for _, n in ipairs(all) do s = s + n end\n  return s\nend\n"
GO_SHOUT = "func shout(text string) string { return strings.ToUpper(text) }\n"
JAVA_TOTAL = "static long total(List<Long> a) { long s = 0; for (long n : a) s += n; return s; }"
CSHARP_TOTAL = "public static long Total(List<long> numbers) { return numbers.Sum(); }"
CPP_TOTAL = "long total(std::vector<long> a) { return std::accumulate(a.begin(), a.end(), 0L); }"

RIGHT = {
    "csharp named as in MultiPL-E": (
        ("def digitSum(n: int) -> int", [([12], 3), ([5], 5)]),
        "class Problem { public static long Digitsum(long n) { return n / 10 + n % 10; } }",
    ),
    "rust borrows": (SHOUT, "fn shout(text: &str) -> String { text.to_uppercase() }"),
    "rust slice": (TOTAL, "fn total(all: &mut [u8]) -> usize { all.iter().sum::<u8>().into() }"),
    "rust generic": (
        FIRST,
        "fn first<'a, T: Copy>(all: &'a [T]) -> Option<&'a T> { all.first() }\n"
        "fn main() { first(&[1]); }",
    ),
    "rust method": (
        PICK,
        "use std::collections::BTreeMap;\nstruct Solution;\nimpl Solution {\n"
        "  pub fn pick(&self, grid: &Vec<Vec<char>>, at: (usize, usize),\n"
        "      extra: &BTreeMap<&str, i32>) -> Vec<char> {\n"
        "    vec![grid[at.0][at.1]; extra.len()] }\n}",
    ),
    "rust f32": (THIRD, "mod a { pub fn third(x: f32) -> f32 { x / 3.0 } }"),
    "cpp method": (
        PICK,
        "#include <bits/stdc++.h>\nusing namespace std;\nclass Solution {\n"
        "  int calls = 0;\npublic:\n"
        "  vector<char> pick(vector<vector<char>>& grid, pair<int, int> at,\n"
        "      const unordered_map<string, int> &extra, int unused = 0) {\n"
        "    return vector<char>(extra.size() + calls++, grid[at.first][at.second]);\n  }\n};",
    ),
    "cpp macros": (
        CENTS,
        "#include <cmath>\n#define int long long\n#define double long double\n#define map 1\n"
        "int cents(const double& amount) { return std::llround(amount * 100); }\n"
        "signed main() { cents(1); }",
    ),
    "cpp template": (
        TOTAL,
        "#include <vector>\ntemplate <typename T>\n"
        "T total(const std::vector<T>& all) { T sum = 0; for (T n : all) sum += n; return sum; }",
    ),
    "go narrow": (
        PICK,
        "package main\ntype Solution struct{}\n"
        "func (s *Solution) Pick(grid [][]byte, at [2]int32,\n"
        "\textra map[string]uint) (all []byte) {\n"
        "\tfor range extra { all = append(all, grid[at[0]][at[1]]) }\n\treturn\n}",
    ),
    "go error": (CLOCK, "func clock(m int64) (int64, int64, error) { return m / 60, m % 60, nil }"),
    "go found": (
        FIRST,
        "func first(all ...int) (int, bool) { if len(all) == 0 { return 0, false }\n"
        "\treturn all[0], true }",
    ),
    "go generic": (
        TOTAL,
        "func total[T int](all []T) (s T) { for _, n := range all { s += n }\nreturn }",
    ),
    "go imports": (
        SHOUT,
        'package main\n\nimport (\n\t"fmt" // for Println()\n\tstr "strings"\n)\n\n'
        "func reflect(text string) string { var bits str.Builder; bits.WriteString(text)\n"
        "\treturn bits.String() }\n"
        "func shout(text string) string { return str.ToUpper(reflect(text)) }\n"
        'func main() { fmt.Println(shout("")) }',
    ),
    "java method": (
        PICK,
        "import java.util.*;\nclass Solution {\n  int calls;\n"
        "  public List<Character> pick(char[][] grid, int[] at, Map<String, Integer> extra) {\n"
        "    return Collections.nCopies(extra.size() + calls++, grid[at[0]][at[1]]);\n  }\n}",
    ),
    "java bare": (TOTAL, f"import java.util.List;\n\n{JAVA_TOTAL}"),
    "java own names": (
        CLOCK,
        "class Map {}\npublic class Main {\n"
        "  private static int[] clock(int m) { return new int[] {m / 60, m % 60}; }\n"
        "  public static void main(String[] words) { clock(1); }\n}",
    ),
    "java float": (THIRD, "class Problem { static float third(float x) { return x / 3; } }"),
    "csharp method": (
        PICK,
        "using System.Collections.Generic;\nusing System.Linq;\npublic class Solution {\n"
        "  int calls; // This is done using LINQ; it needs no loop.\n"
        "  public IEnumerable<char> Pick(char[][] grid, IList<int> at,\n"
        "      IDictionary<string, int> extra) {\n"
        "    return Enumerable.Repeat(grid[at[0]][at[1]], extra.Count + calls++);\n  }\n}",
    ),
    "csharp bare": (TOTAL, f"using System.Linq;\n{CSHARP_TOTAL}"),
    "csharp optional": (OR_TEN, "class A { static int OrTen(int? limit) => limit ?? 10; }"),
    "javascript module": (TOTAL, f'import fs from "fs";\nawait 0;\nexport default {JS_TOTAL}'),
    "javascript main": (
        TOTAL,
        f"{JS_TOTAL}function process() {{ throw 1; }}\nif (require.main === module) process();",
    ),
    "javascript method": (
        TOTAL,
        "class Solution {\n  sum = 0;\n"
        "  total(all) { for (const n of all) this.sum += n; return this.sum; }\n}",
    ),
    "javascript exports": (SHOUT, "exports.shout = async (text) => text.toUpperCase();"),
    "javascript null": (OR_TEN, "const orTen = (limit) => limit === null ? 10 : limit;"),
    "javascript undefined": (OR_TEN, "const orTen = (n) => n === undefined ? 10 : n;"),
    "typescript method": (
        OR_TEN,
        "export class Solution {\n"
        "  private orTen(n: number | null): number { return n === null ? 10 : n; }\n}\n"
        "if (require.main === module) throw 1;",
    ),
    "lua results": (CLOCK, "function clock(m) return m // 60, m % 60 end"),
    "lua gsub": (SHOUT, 'function shout(text) return text:gsub(".", string.upper) end'),
    "lua module": (TOTAL, f"local M = {{}}\nfunction M.total{LUA_BODY}return M\n-- The end."),
    "lua table": (TOTAL, f"local function total{LUA_BODY}return {{\n  total = total,\n}}"),
    "lua main": (TOTAL, f"local function total{LUA_BODY}if not ... then error() end"),
    "python names": (TOTAL, "def total(all: List[int]) -> int:\n    return floor(math.fsum(all))"),
    "python method": (
        TOTAL,
        "class Solution:\n    sum = 0\n    def total(self, all):\n"
        "        self.sum += sum(all)\n        return self.sum",
    ),
}
CONTINUED = {
    "go": (
        SHOUT,
        "bits := bytes.NewBufferString(hex.Dump(nil) + text)\n"
        "return strings.ToUpper(bits.String()) }",
    ),
    "java": (CENTS, "return BigDecimal.valueOf(amount).movePointRight(2).longValue(); } }"),
    "csharp": (CENTS, "new StringBuilder(); return (long) Math.Round(amount * 100); } }"),
    "cpp": (CENTS, "return std::llround(amount * 100); }"),
}
LEETCODE = {
    "rust": (
        "impl Solution {\n    pub fn total(nums: Vec<i32>) -> i32 {",
        "nums.iter().sum() } }",
    ),
    "cpp": (
        "class Solution {\npublic:\n    int total(vector<int>& nums) {",
        "return accumulate(nums.begin(), nums.end(), 0); } };",
    ),
    "java": (
        "class Solution {\n    public int total(int[] nums) {",
        "return Arrays.stream(nums).sum(); } }",
    ),
}
DO_NOT_COMPILE = {
    "go missing": (SHOUT, GO_SHOUT),
    "go unused": (SHOUT, f'package main\nimport "os"\nimport "strings"\n{GO_SHOUT}'),
    "go main": (SHOUT, f'package main\nimport "strings"\n{GO_SHOUT}func main() {{ x := 1 }}'),
    "java missing": (TOTAL, f"class Problem {{ {JAVA_TOTAL} }}"),
    "java main": (
        TOTAL,
        f"import java.util.*;\nclass A {{ {JAVA_TOTAL}\nstatic void main(String[] a) {{ b(); }} }}",
    ),
    "java other name": (TOTAL, "class Problem { static long other() { return 0; } }"),
    "csharp missing": (
        SHOUT,
        'class A { static string Shout(string s) { return new StringBuilder(s) + ""; } }',
    ),
    "cpp missing": (TOTAL, f"#include <vector>\n{CPP_TOTAL}"),
    "cpp main": (TOTAL, f"#include <bits/stdc++.h>\n{CPP_TOTAL}\nint main() {{ b(); }}"),
    "rust main": (SHOUT, "fn shout(s: String) -> String { s.to_uppercase() }\nfn main() { b() }"),
}


def judged(language, task, code, start=""):
    problem = calls_problem(*task, language, starter_code={language: start} if start else {})
    verdict = verify_completion(problem, f"```{language}\n{start}\n{code}\n```", settings=SETTINGS)
    return verdict["outcome"], verdict["diagnostics"]


@pytest.mark.parametrize("name", RIGHT)
def test_a_right_program_passes_whatever_its_types_and_form(name):
    outcome, diagnostics = judged(name.split()[0], *RIGHT[name])
    assert outcome == "passed", diagnostics


@pytest.mark.parametrize("language", CONTINUED)
def test_a_starter_comes_with_doubles_and_the_standard_library(language):
    task, body = CONTINUED[language]
    start = HARNESSES[language].starter_code(parse_signature(task[0]))
    outcome, diagnostics = judged(language, task, body, start)
    assert outcome == "passed", diagnostics


@pytest.mark.parametrize("language", LEETCODE)
def test_starters_of_leetcode(language):
    start, body = LEETCODE[language]
    outcome, diagnostics = judged(language, TOTAL, body, start)
    assert outcome == "passed", diagnostics


@pytest.mark.parametrize("name", DO_NOT_COMPILE)
def test_a_program_that_its_compiler_refuses_does_not_pass(name):
    outcome, diagnostics = judged(name.split()[0], *DO_NOT_COMPILE[name])
    assert outcome == "compile_error", diagnostics


def test_zero_is_not_close_to_small_floats():
    assert judged("lua", SECONDS, "function seconds(n) return 0 end")[0] == "wrong_answer"
    assert judged("lua", SECONDS, "function seconds(n) return n / 1e7 end")[0] == "passed"


@pytest.mark.parametrize(
    ("start", "header", "outcome"),
    [
        (
            "",
            'package main\nimport up "strings"\n'
            "var strings = struct{ ToUpper func(string) string }{up.ToUpper}\n",
            "passed",
        ),
        ("", 'package main\nimport "strings"\n', "passed"),
        ("", "package main\n", "compile_error"),
        ("", 'package main\nimport "fmt"\nimport "strings"\n', "compile_error"),
        (
            'package main\nimport "os"\nfunc shout(text string) string {',
            'package main\nimport "os"\n',
            "passed",
        ),
    ],
)
def test_appended_tests_hide_no_wrong_import_in_go(start, header, outcome):
    tests = (
        'package main\nimport (\n\t"fmt"\n\t"testing"\n)\n'
        "func TestIt(t *testing.T) {\n"
        'if !reflect.DeepEqual(shout("a"), fmt.Sprint("A")) { t.Fail() } }'
    )
    fields = {"judge": "program", "test_code": tests, "starter_code": {"go": start}}
    problem = Problem(problem_id="p", prompt="?", language="go", **fields)
    verdict = verify_completion(problem, f"```go\n{header}{GO_SHOUT}```", settings=SETTINGS)
    assert verdict["outcome"] == outcome, verdict["diagnostics"]


def test_a_java_body_with_its_own_main_keeps_the_imports_of_the_prompt():
    shown = "import java.util.*;\nclass Problem {\n    public static long first(long n) {\n"
    body = "        return List.of(n).get(0);\n    }\n    public static void main(String[] a) {}\n}"
    verdict = haloforge.verify(
        f"```java\n{body}\n```",
        prompt=f"```java\n{shown}```",
        language="java",
        signature="def first(n: int) -> int",
        tests=[{"input": [3], "output": 3}],
    )
    assert verdict.outcome == "passed", verdict.diagnostics
