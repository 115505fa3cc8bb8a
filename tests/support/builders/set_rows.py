"""Rows of our own in the form of each data set, all columns there, as its reader gives them."""

import json

from haloforge.data.catalogue import entries
from tests.support.builders.suite_rows import (
    HUMANEVAL,
    HUMANEVAL_PLUS,
    MBPP_PLUS,
    livecodebench,
    mbpp,
)

MBPP_SANITIZED = {
    "source_file": "a file",
    "task_id": 602,
    "prompt": "Write a function to double a point.",
    "code": "import math\r\nclass Point:\r\n  pass\r\ndef double(p):\r\n  return p",
    "test_imports": ["import math"],
    "test_list": ["assert double(3) == 6", "assert double(Point()) == math.floor(2)"],
}
EVALPLUS_TEST = """\
import numpy as np

def is_floats(x) -> bool:
    if isinstance(x, float):
        return True
    if isinstance(x, np.ndarray):
        return x.dtype == np.float64 or x.dtype == np.float32
    return False

def assertion(out, exp, atol):
    if atol == 0 and is_floats(exp):
        atol = 1e-6
    if out != exp and atol != 0:
        assert np.allclose(out, exp, rtol=1e-07, atol=atol)
    else:
        assert out == exp

"""
MBPP_PLUS_HUB = {
    **MBPP_SANITIZED,
    "task_id": 603,
    "test_imports": [],
    "test_list": ["assert double(3) == 6"],
    "test": EVALPLUS_TEST
    + "inputs = [[3], [0.5]]\nresults = [6, 1.0]\n"
    + "for inp, exp in zip(inputs, results):\n    assertion(double(*inp), exp, 0)\n",
}
MBPP_SOLVED = {
    "task_id": 604,
    "prompt": "Write a function to count pairs.",
    "tests": "def test_solution():\n    assert pairs([1, 1]) == 1\n    assert pairs([]) == zero",
    "entry_point": "helper",
    "test_count": 2,
    "solution": "zero = 0\ndef helper(a):\n    return len(a)\n"
    "def pairs(a):\n    return helper(a) // 2",
}
HUMANEVAL_PLUS_HUB = {
    **HUMANEVAL,
    "test": EVALPLUS_TEST
    + "def check(candidate):\n    assertion(candidate(2), 4, 0)\n"
    + "    assertion(0.1 + 0.2, 0.3, 0)\n",
}
STATEMENT = {
    "id": "12/B",
    "aliases": ["11/D", "12/B"],
    "contest_id": "12",
    "contest_name": "Round 12",
    "contest_type": "CF",
    "contest_start": 1267117200,
    "contest_start_year": 2010,
    "index": "B",
    "time_limit": 2.0,
    "memory_limit": 256.0,
    "title": "Twice",
    "description": "Print twice the number.",
    "input_format": "A number.",
    "output_format": "Its double.",
    "interaction_format": None,
    "note": None,
    "examples": [{"input": "1\n", "output": "2\n"}],
    "editorial": None,
}
COTS = {
    **STATEMENT,
    "prompt": "Please solve this.",
    "generation": "<think>\n```cpp\nint wrong;\n```\n</think>\nSo:\n```cpp\n"
    "#include <iostream>\nint main() { int n; std::cin >> n; std::cout << 2 * n; }\n```\n",
    "finish_reason": "stop",
    "api_metadata": {"completion_tokens": 9, "prompt_tokens": 9, "total_tokens": 18},
    "messages": [{"role": "user", "content": "Please solve this."}],
    "problem_type": None,
    "accepted_solutions": None,
    "failed_solutions": None,
    "public_tests": {"input": ["1\n"], "output": ["2\n"]},
    "public_tests_ms": [{"input": "1\n", "output": "2\n"}],
    "private_tests": {"input": ["3\n"], "output": ["6\n"]},
    "generated_tests": None,
}
CODEFORCES = {
    **STATEMENT,
    "rating": 800,
    "tags": ["math"],
    "testset_size": 2,
    "official_tests": [{"input": "1\n", "output": "2\n"}, {"input": "4\n", "output": "8\n"}],
    "official_tests_complete": True,
    "input_mode": "stdio",
    "generated_checker": None,
    "executable": True,
    "generated_tests": 0,
}
SAMPLE = {
    "prompt": "Print 1.",
    "response": "int main() { puts(1); }",
    "title": "One",
    "difficulty": "A",
}
CODE_CONTESTS = {
    "name": "12_B. Twice",
    "description": "Print twice the number.",
    "public_tests": {"input": ["1\n"], "output": ["2\n"]},
    "private_tests": {"input": [], "output": []},
    "generated_tests": {"input": ["5\n", "1\n"], "output": ["10\n", "2\n"]},
    "source": 2,
    "difficulty": 8,
    "solutions": {"language": [1, 2, 3, 2], "solution": ["print 1", "a\r\nb", "c", "d"]},
    "incorrect_solutions": {"language": [], "solution": []},
    "cf_contest_id": 12,
    "cf_index": "B",
    "cf_points": 0.0,
    "cf_rating": 1100,
    "cf_tags": ["math", ""],
    "is_description_translated": False,
    "untranslated_description": "",
    "time_limit": {"seconds": 1, "nanos": 500000000},
    "memory_limit_bytes": 256000000,
    "input_file": "",
    "output_file": "",
}
APPS = {
    "problem_id": 7,
    "question": "Print twice the number.",
    "solutions": json.dumps(["n = int(input())\r\nprint(2 * n)\r\n", "pass"]),
    "input_output": json.dumps({"inputs": ["1\n", ["4", ""]], "outputs": ["2\n", ["8"]]}),
    "difficulty": "interview",
    "url": "https://codeforces.com/problemset/problem/12/B",
    "starter_code": "",
}
APPS_CALLED = {
    **APPS,
    "input_output": json.dumps(
        {"fn_name": "swap", "inputs": [[[1, 2]], [{"1": 2}]], "outputs": [[[2, 1]], [{"2": 1}]]}
    ),
}
TACO = {
    **{name: value for name, value in APPS.items() if name != "problem_id"},
    "raw_tags": "['math']",
    "name": None,
    "source": "codeforces",
    "tags": "['Mathematics']",
    "skill_types": "[]",
    "Expected Auxiliary Space": None,
    "time_limit": "1.0 seconds",
    "date": "2010-03-01",
    "picture_num": "0",
    "memory_limit": "256.0 megabytes",
    "Expected Time Complexity": None,
}
TWICE = "n = int(input())\nprint(2 * n)"
CALLED = {"inputs": [[3], [4]], "outputs": [6, 8], "fn_name": "twice"}
DEEPCODER = {
    "problem": "Print twice the number.",
    "tests": json.dumps([{"type": "stdin_stdout", "input": "1\n", "output": "2\n"}]),
    "solutions": [f"```python\n{TWICE}\n```"],
}
DEEPCODER_TACO = {
    "problem": "Double a number.",
    "tests": json.dumps(CALLED),
    "solutions": ["def twice(n):\n    return 2 * n"],
}
DEEPCODER_LCB = {
    "problem": "Double a number.",
    "tests": json.dumps([{"input": "3", "output": "6", "testtype": "functional"}]),
    "starter_code": "class Solution:\n    def twice(self, n: int) -> int:\n        ",
    "metadata": {"func_name": "twice"},
}
SYNTHETIC_1 = {
    "response_id": "r1",
    "problem_id": "vcp_1",
    "source": "apps",
    "in_source_id": "7",
    "hf_dataset_name": "PrimeIntellect/verifiable-coding-problems",
    "task_type": "verifiable_code",
    "prompt": "Solve this using the programming language python: print twice the number.",
    "gold_standard_solution": f"```python\n{TWICE}\n```",
    "llm_response": f"<think>\nTwice.\n</think>\n```python\n{TWICE}\n```",
    "verification_info": str(
        {
            "language": "python",
            "test_cases": [{"type": "stdin_stdout", "input": "1\n", "output": "2\n"}],
        }
    ),
    "score": 1.0,
    "verification_result_info": "{}",
    "metadata": "{}",
}
KODCODE = {
    "version": "v1.1",
    "style": "instruct",
    "subset": "Filter",
    "question_id": "Filter_7_I",
    "question": "Write a function that doubles a number.",
    "solution": "def twice(n):\n    return 2 * n",
    "test": "from solution import twice\n\ndef test_two():\n    assert twice(2) == 4\n",
    "test_info": [{"function_name": "twice"}],
    "gpt_difficulty": "easy",
    "metadata": {},
    "benchmark_similarity": 0.4,
}
KODCODE_JUDGE = {
    **KODCODE,
    "style": "online_judge",
    "question_id": "Filter_7_OJ",
    "question": "Print twice the number.",
    "solution": TWICE,
    "test": str({"stdin": ["1", "3"], "stdout": ["2", "6"]}),
}
LEETCODE = {
    "task_id": "drop-first",
    "question_id": 1,
    "difficulty": "Easy",
    "tags": ["Linked List"],
    "problem_description": "Drop the first node of a list.",
    "starter_code": "class Solution:\n    def drop(self, head):\n        ",
    "estimated_date": "2015-08-07",
    "prompt": "from typing import *\nfrom collections import *\n\n"
    "class ListNode:\n    def __init__(self, val=0, next=None):\n"
    "        self.val = val\n        self.next = next\n\n"
    "def list_node(values):\n    queue = deque(values)\n"
    "    return ListNode(queue.popleft(), list_node(queue)) if queue else None\n\n"
    "def is_same_list(p1, p2):\n    if p1 is None and p2 is None:\n        return True\n"
    "    if not p1 or not p2:\n        return False\n"
    "    return p1.val == p2.val and is_same_list(p1.next, p2.next)\n",
    "completion": "class Solution:\n    def drop(self, head: Optional[ListNode]):\n"
    "        return ListNode(head.next.val, head.next.next)",
    "entry_point": "Solution().drop",
    "test": "def check(candidate):\n"
    "    assert is_same_list(candidate(head = list_node([1, 2, 3])), list_node([2, 3]))\n",
    "input_output": [{"input": "head = [1, 2, 3]", "output": "[2, 3]"}],
    "query": "Drop the first node.\n```python\nclass Solution:\n    def drop(self, head):\n```",
    "response": "```python\nclass Solution:\n    ...\n```",
}
NEW_IN_0_3 = {"question_id", "difficulty", "tags", "problem_description", "starter_code"}
LEETCODE_0_2 = {
    **{name: value for name, value in LEETCODE.items() if name not in NEW_IN_0_3},
    "meta": {"question_id": "1", "difficulty": "Easy"},
}
VERL = {
    "data_source": "taco",
    "prompt": [
        {"role": "system", "content": "Think first."},
        {"role": "user", "content": "Print twice the number."},
    ],
    "ability": "code",
    "reward_model": {
        "style": "rule",
        "ground_truth": json.dumps({"inputs": ["1\n"], "outputs": ["2\n"]}),
    },
    "extra_info": {"index": 0, "split": "train"},
}
REASONING = {
    "id": "a1",
    "input": "Print twice the number.",
    "output": f"<think>\nTwice.\n</think>\n```python\n{TWICE}\n```",
    "source": "codeforces",
    "license": "cc-by-4.0",
    "dataset": "taco",
    "split": "train",
    "difficulty": "EASY",
    "solution": TWICE,
}
SELF_OSS = {"instruction": "Write f.", "response": "Here:\n```python\nf = 1\n```"}
OPEN_CODE = {
    "id": "a",
    "input": "Write f.",
    "output": "f = 1",
    "domain": "generic",
    "generation_algorithm": "self-instruct",
    "llm_judgement": "{}",
    "unit_tests": "[]",
    "tests_execution_status": "[]",
    "average_test_score": "1.0",
}
OF_EACH = [
    ("starter", {"prompt": "Print 1.", "reference": {"cpp": "int main() {}"}, "language": "cpp"}),
    ("mbpp", mbpp(601)),
    ("mbpp", MBPP_SANITIZED),
    ("mbpp", MBPP_SOLVED),
    ("mbpp_plus", MBPP_PLUS_HUB),
    ("mbpp_plus", MBPP_PLUS),
    ("humaneval", HUMANEVAL),
    ("humaneval_plus", HUMANEVAL_PLUS_HUB),
    ("humaneval_plus", HUMANEVAL_PLUS),
    ("livecodebench", livecodebench("2024-05-01")),
    ("codeforces_cpp", COTS),
    ("codeforces_cpp", SAMPLE),
    ("codeforces_python", {**COTS, "generation": "```python\nprint(2 * int(input()))\n```"}),
    ("codeforces", CODEFORCES),
    ("codeforces_rust", CODEFORCES),
    ("code_contests", CODE_CONTESTS),
    ("apps", APPS),
    ("apps", APPS_CALLED),
    ("taco", TACO),
    ("deepcoder", DEEPCODER),
    ("deepcoder", DEEPCODER_TACO),
    ("synthetic_1", SYNTHETIC_1),
    ("kodcode", KODCODE),
    ("kodcode", KODCODE_JUDGE),
    ("leetcode", LEETCODE),
    ("leetcode", LEETCODE_0_2),
    ("eurus_2_rl", VERL),
    ("open_code_reasoning", REASONING),
    ("self_oss_instruct", SELF_OSS),
    ("open_code_instruct", OPEN_CODE),
]


def entry(name):
    return entries()[name]
