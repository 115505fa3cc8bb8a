"""A problem of judge `calls` shows its function once, and is refused if nothing could pass it."""

import json

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from haloforge.api import problem_of
from haloforge.errors import InputError
from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import parse_signature
from haloforge.languages.calls.values import Call, matches, scale_of
from haloforge.rewards.rows import problem_in
from haloforge.tasks.problems import read_problems
from haloforge.tasks.sft import read_sft
from tests.support.runs import jsonl

TESTS = [{"input": [[1, 2]], "output": 1}, {"input": [[-3]], "output": -3}]
ROW = {"prompt": "Sum.", "signature": "def SumOdd(xs: list[int]) -> int", "tests": TESTS}
ADDED = "Your code must define this function:"


def read(tmp_path, **fields):
    [problem] = read_problems(str(jsonl(tmp_path / "rows.jsonl", [ROW | fields])))
    return problem


@pytest.mark.parametrize(
    ("language", "head"),
    [
        ("go", "func SumOdd(xs []int) int"),
        ("rust", "pub fn sum_odd(xs: &[i64]) -> i64"),
        ("cpp", "long SumOdd(const std::vector<long>& xs)"),
        ("java", "static long sumOdd(List<Long> xs)"),
        ("csharp", "long SumOdd(int[] xs)"),
        ("javascript", "const sumOdd = (xs) =>"),
        ("typescript", "function sumOdd(xs: number[]): number"),
        ("lua", "function sum_odd(xs)"),
        ("python", "def SumOdd(xs)"),
    ],
)
def test_a_prompt_shows_the_function_exactly_once(language, head, tmp_path):
    for prompt in (f"Don't loop. Write `{head}`.", f"Write:\n```{language}\n{head}\n```"):
        assert ADDED not in read(tmp_path, language=language, prompt=prompt).prompt
    example = (
        f"For example:\n```{language}\nprint(SumOdd(odd))\nSumOdd(odd);\n```\nSumOdd(xs) is 1."
    )
    shown = read(tmp_path, language=language, prompt=example).prompt.partition(ADDED)[2]
    assert " SumOdd(xs" in shown or " xs)" in shown.partition(" SumOdd(")[2]


def test_a_signature_in_another_language_or_a_starter_without_one_hides_nothing(tmp_path):
    prompt = "Translate:\n```java\nlong SumOdd(List<Long> xs) {}\n```"
    assert ADDED in read(tmp_path, language="csharp", prompt=prompt).prompt
    assert ADDED in read(tmp_path, language="go", starter_code="package main\n").prompt
    assert "func sum_odd(" in read(tmp_path, language="go", prompt="Write `sum_odd`.").prompt


@pytest.mark.parametrize(
    ("language", "starter", "fault"),
    [
        ("rust", "impl Solution {\n  pub fn sum_odd(&self, xs: &'a [i32]) -> i32 {", ""),
        ("rust", "fn sum_odd<T: Copy>(xs: &[T]) -> Result<T, Odd> {", ""),
        ("rust", "fn sum_odd(xs: Vec<usize>) -> i32 {", "cannot hold -3"),
        ("rust", "fn sum_odd(xs: Option<Box<ListNode>>) -> i32 {", "`ListNode`"),
        ("rust", "fn sum_odd(xs: &mut Vec<i32>) {", "returns nothing"),
        ("rust", "fn odd_sum(xs: Vec<i32>) -> i32 {", "declares `odd_sum`"),
        ("cpp", "class Solution {\npublic: int sumOdd(const vector<long long> &xs) {", ""),
        ("cpp", "typedef long ll;\nll sum_odd(std::vector<ll> xs) {", ""),
        ("cpp", "int sum_odd(int* xs, int n) {", "numbers of parameters"),
        ("java", "class Solution {\n  public int sumOdd(final int xs[]) {", ""),
        ("java", "class Solution {\n  public int sumOdd(int[][] xs) {", "is not `list"),
        ("java", "class Solution {\n  public String sumOdd(int[] xs) {", "is not `int`"),
        ("java", "class Solution {\n  public int[] sumOdd(int[] xs) {", "is not `int`"),
        ("java", "class Solution {\n  public <T> int sumOdd(T xs) {", ""),
        ("csharp", "class Solution {\n  public int SumOdd(IList<int> xs) {", ""),
        ("csharp", "class Solution {\n  public void SumOdd(int[] xs) {", "returns nothing"),
        ("go", "func sumOdd(xs ...int32) (sum int, err error) {", ""),
        ("go", "func sumOdd(xs []string) int {", "is not `list"),
        ("typescript", "function sumOdd(xs: Array<number>): number {", ""),
        ("typescript", "function sumOdd(xs: Set<number>): number {", "`Set`"),
        ("javascript", "var sumOdd = function(xs, n) {", "numbers of parameters"),
        ("lua", "local function sum_odd()", "numbers of parameters"),
        ("python", "class Solution:\n  def SumOdd(self, xs: List[int], n=0) -> int:", ""),
        ("python", "def SumOdd(xs: Optional[ListNode]) -> int:", "`ListNode`"),
    ],
)
def test_a_starter_that_cannot_be_called_is_refused(language, starter, fault, tmp_path):
    if not fault:
        assert ADDED not in read(tmp_path, language=language, starter_code=starter).prompt
        return
    with pytest.raises(InputError, match=f"line 1: the tests cannot call the starter.*{fault}"):
        read(tmp_path, language=language, starter_code=starter)


@pytest.mark.parametrize("language", HARNESSES)
def test_a_generated_starter_is_accepted_after_a_change(language):
    signature = (
        "def f(a: dict[str, list[float]], b: tuple[int, str], c: bool | None) "
        "-> dict[int, tuple[str, float | None]]"
    )
    tests = [{"input": [{"a": [1.5]}, [2**40, "ab"], None], "output": {"1": ["ab", 2.0]}}]
    row = {"language": language, "signature": signature, "tests": tests}
    starter = HARNESSES[language].starter_code(parse_signature(signature))
    comment = {"python": "#", "lua": "--"}.get(language, "//")
    assert problem_of(row | {"starter_code": f"{comment} Hello.\n{starter}"}).judge == "calls"


def test_a_starter_must_be_able_to_take_none(tmp_path):
    row = {"signature": "def f(n: int | None) -> int", "tests": [{"input": [None], "output": 1}]}
    with pytest.raises(InputError, match="`i32` cannot hold None"):
        read(tmp_path, language="rust", starter_code="fn f(n: i32) -> i32 {", **row)


def test_lua_refuses_none_in_a_list(tmp_path):
    signature = "def gaps(xs: list[int | None]) -> int"
    tests = [{"input": [[1, None]], "output": 1}]
    with pytest.raises(InputError, match="holds None"):
        read(tmp_path, language="lua", signature=signature, tests=tests)


@pytest.mark.parametrize("language", [{}, {"language": "python"}])
def test_a_signature_and_lists_of_arguments_mean_calls(language, tmp_path):
    row = ROW | language
    problems = read(tmp_path, **language), problem_of(row), problem_in(row)
    assert [each.judge for each in problems] == ["calls"] * 3
    text = [{"input": "1 2", "output": "1"}]
    assert read(tmp_path, tests=text, **language).judge == "stdio"


def test_a_signature_in_the_language_itself_is_refused(tmp_path):
    row = ROW | {"language": "go", "signature": "func SumOdd(xs []int) int"}
    for reading in (lambda: read(tmp_path, **row), lambda: problem_of(row)):
        with pytest.raises(InputError, match="in Python's syntax"):
            reading()


def test_a_trainers_row_keeps_its_starter():
    row = ROW | {"language": "go", "starter_code": "func SumOdd(xs []int) int {"}
    assert problem_in(row).starter_code == {"go": row["starter_code"]}


def test_arguments_by_name(tmp_path):
    signature = "def minus(first_one: int, b: int) -> int"
    tests = [{"input": {"b": 2, "firstOne": 9}, "expected": 7}]
    assert read(tmp_path, language="go", signature=signature, tests=tests).calls() == [([9, 2], 7)]


def test_parquet_changes_no_value(tmp_path):
    def row(name, kind, entries):
        signature = f"def f(a: dict[str, {kind}]) -> {kind}"
        tests = [{"input": [entries], "output": sum(entries.values())}]
        return {"prompt": name, "language": "rust", "signature": signature, "tests": tests}

    rows = [row("A", "int", {"x": 1}), row("B", "float", {"x": 0.5, "y": 1.0})]
    pq.write_table(pa.Table.from_pylist(rows), tmp_path / "rows.parquet")
    whole, _ = read_problems(str(tmp_path / "rows.parquet"))
    assert (whole.tests[0].stdin, whole.tests[0].stdout) == ('{"x": 1}', "1")


def test_a_list_of_lists_of_turns(tmp_path):
    turns = [{"from": "human", "value": "Greet."}, {"from": "gpt", "value": "Hello."}]
    (tmp_path / "rows.json").write_text(json.dumps([turns, turns], indent=1))
    assert [each[-1]["content"] for each in read_sft(str(tmp_path / "rows.json"))] == ["Hello."] * 2


@pytest.mark.parametrize(
    ("found", "expected", "is_right"),
    [
        ([0, 0], [2e-7, 0.0], False),
        ([0, 5.0], [2e-7, 5.0], False),
        ([2.0000001e-7, 1e-22], [2e-7, 0.0], True),
        ([0, 1.0], [1e-16, 1.0], True),
        ([0.0333333], [0.033333], True),
    ],
)
def test_the_tolerance_shrinks_for_small_floats(found, expected, is_right):
    assert matches(found, expected, 1e-6, scale_of([Call([], expected)])) is is_right
