"""Extraction on answers as small models write them: every fence, spelling, cut-off and aside."""

import json
import re
import time

import pytest
from hypothesis import given
from hypothesis import strategies as st

from haloforge.languages import LANGUAGES
from haloforge.verify.extraction.extract import Extracted, extract, guess_language, program_likeness
from haloforge.verify.function.reading import free_names
from tests.support.paths import DATA

CPP = "#include <iostream>\nint main() {\n    std::cout << 1;\n}\n"
HELPER = "int twice(int x) {\n    return 2 * x;\n}\n"
PY = "n = int(input())\nprint(n * 2)\n"
DEF = "def twice(n):\n    return n * 2\n"
C = '#include <stdio.h>\nint main(void) {\n    printf("1");\n    return 0;\n}\n'


def fenced(tag, code, fence="```"):
    return f"{fence}{tag}\n{code}{fence}"


HAS_CPP = {  # answers with CPP, where C++ is wanted
    "plain tag": f"Here you go:\n\n{fenced('cpp', CPP)}\n",
    "c++": fenced("c++", CPP),
    "C++": fenced("C++", CPP),
    "cpp17": fenced("cpp17", CPP),
    "c++20 with a space": fenced(" c++20 ", CPP),
    "tilde fence": fenced("cpp", CPP, "~~~"),
    "four backticks": fenced("cpp", CPP, "````"),
    "attribute list": fenced("{.cpp .numberLines}", CPP),
    "info string": fenced("cpp title=main.cpp", CPP),
    "tag on the next line": f"```\ncpp\n{CPP}```",
    "no tag": fenced("", CPP),
    "neutral tag": fenced("plaintext", CPP),
    "wrong tag on a whole program": fenced("java", CPP),
    "windows line ends": fenced("cpp", CPP).replace("\n", "\r\n"),
    "whole file, no fence": CPP,
    "no fence, prose around": f"Sure! Here is the program.\n\n{CPP}\n"
    "This prints one.\nHope it helps",
    "fence opened by the prompt": f"{CPP}```\n\nThis prints one.",
    "closed at the end of a code line": f"```cpp\n{CPP[:-1]}```",
    "opened after words": f"The code is: ```cpp\n{CPP}```",
    "program before a snippet": f"{fenced('cpp', CPP)}\nThe helper is:\n{fenced('cpp', HELPER)}",
    "whole before cut off": f"{fenced('cpp', CPP)}\n"
    "Or shorter:\n```cpp\n#include <cstdio>\nint main() {",
    "shell and output beside it": f"{fenced('cpp', CPP)}\n"
    f"{fenced('bash', 'g++ main.cpp && ./a.out' + chr(10))}\n{fenced('', '1' + chr(10))}",
    "the wanted one of two languages": f"{fenced('cpp', CPP)}\nIn Python:\n{fenced('python', PY)}",
    "second fence opened without closing": f"```cpp\n{HELPER}\n```cpp\n{CPP}```",
    "reasoning dropped": f"<think>Maybe\n{fenced('cpp', CPP.replace('1', '9'))}\nno</think>\n"
    f"{fenced('cpp', CPP)}",
    "reasoning opened by the prompt": f"Let me see {fenced('cpp', HELPER)}\n</think>\n"
    f"{fenced('cpp', CPP)}",
}
HAS_PYTHON = {  # and with PY, where Python is
    "py": fenced("py", PY),
    "python3": fenced("python3", PY),
    "Python 3": fenced("Python 3", PY),
    "info string with braces": fenced("python {linenos=true}", PY),
    "whole script, no fence": PY,
    "fence opened by the prompt, python": f"{PY}```\nDone.",
    "a heading that looks like a comment": "# Solution\nRead n with input() and double it.\n"
    f"{fenced('', PY)}",
    "indented in a list": "1. First:\n\n"
    "   ```python\n   n = int(input())\n   print(n * 2)\n   ```\n",
    "end-of-turn mark": f"{fenced('py', PY)}<|im_end|>\n<|im_start|>user",
}
FOUND = {  # completion, wanted language, code, language
    **{name: (text, "cpp", CPP, "cpp") for name, text in HAS_CPP.items()},
    **{name: (text, "python", PY, "python") for name, text in HAS_PYTHON.items()},
    "python3.11": (fenced("python3.11", PY), None, PY, "python"),
    "c": (fenced("c", C), "c", C, "c"),
    "tag on the next line, none wanted": (f"```\npython\n{PY}```", None, PY, "python"),
    "no tag, none wanted": (fenced("", PY), None, PY, "python"),
    "no tag, C recognised": (fenced("", C), None, C, "c"),
    "C tag where C++ is wanted": (fenced("c", CPP), "cpp", CPP, "c"),
    "no fence, script in prose": (
        f"Here is the script:\n\nimport sys\n{DEF}print(twice(int(sys.stdin.read())))\n\n"
        "It doubles its input.",
        "python",
        f"import sys\n{DEF}print(twice(int(sys.stdin.read())))\n",
        "python",
    ),
    "cut off": (f"Answer:\n```cpp\n{CPP}"[:-2], "cpp", CPP[:-2], "cpp"),
    "all on one line": (
        "Use ```python print(input())``` for it.",
        "python",
        "print(input())\n",
        "python",
    ),
    "last of two programs": (
        f"{fenced('cpp', CPP)}\nWait, better:\n{fenced('cpp', CPP.replace('1', '2'))}",
        "cpp",
        CPP.replace("1", "2"),
        "cpp",
    ),
    "script before its usage": (
        f"{fenced('python', DEF + PY)}\nExample:\n{fenced('python', 'print(twice(2))' + chr(10))}",
        "python",
        DEF + PY,
        "python",
    ),
    "backticks in a string": (
        fenced("python", "print('```')\nprint(input())\n", "````"),
        "python",
        "print('```')\nprint(input())\n",
        "python",
    ),
}

NOT_FOUND = {
    "nothing": ("", "cpp"),
    "prose": ("To solve this, sort the numbers and take the first one.", "cpp"),
    "prose with a colon and names": (
        "For example, if x = 3:\nreturn the sum of all of it.",
        "python",
    ),
    "prose, none wanted": ("I cannot help with that (sorry).", None),
    "a refusal in parentheses": ("Sorry (really)", "python"),
    "unclosed reasoning": (f"<think>Let me write\n{fenced('cpp', CPP)}", "cpp"),
    "empty block": ("```cpp\n```", "cpp"),
    "another language": (fenced("python", PY), "cpp"),
    "a shell command": (fenced("bash", "pip install numpy\n"), "python"),
    "fence with prose, none wanted": (fenced("", "the answer is 42\n"), None),
    "unknown language, none wanted": (fenced("brainfuck", "++>.\n"), None),
}


@pytest.mark.parametrize("name", FOUND)
def test_found(name):
    completion, wanted, code, language = FOUND[name]
    assert extract(completion, wanted) == Extracted(code, language)


@pytest.mark.parametrize("name", NOT_FOUND)
def test_not_found(name):
    assert extract(*NOT_FOUND[name]) is None


@pytest.mark.parametrize(
    "completion", ["`" * 50_000, "(" * 50_000, "a b " * 20_000, "int f(" * 9_000]
)
@pytest.mark.parametrize("wanted", ["cpp", "python", None])
@pytest.mark.timeout(20)
def test_hostile_text_takes_no_time(completion, wanted):
    extract(completion, wanted)
    extract(f"```\n{completion}\n```", wanted)


def test_real_answers_are_kept_whole():
    path = DATA / "codeforces_cpp.jsonl"
    if not path.exists():
        pytest.skip(f"{path} is not here")
    for line in path.read_text().splitlines():
        code = json.loads(line)["response"].strip("\n") + "\n"
        for completion in (f"Solution:\n```cpp\n{code}```\nDone.", f"```\n{code}```"):
            answer = extract(completion, "cpp")
            assert answer is not None
            assert answer.code == code.replace("\r\n", "\n")
        assert guess_language(code) in ("cpp", "c")
        assert extract(code, "cpp") is not None


OTHERS = {
    "rust": 'use std::io;\n\nfn main() {\n    println!("{}", 1);\n}\n',
    "go": 'package main\n\nimport "fmt"\n\nfunc main() {\n\tfmt.Println(1)\n}\n',
    "java": "import java.util.*;\n\npublic class Main {\n"
    "    public static void main(String[] args) {\n        System.out.println(1);\n    }\n}\n",
    "javascript": "const lines = require('fs').readFileSync(0, 'utf8').split('\\n');\n"
    "console.log(lines.length);\n",
}


@pytest.mark.parametrize("language", OTHERS)
@pytest.mark.parametrize("form", ["```{tag}\n{code}```", "```\n{code}```", "Here it is:\n\n{code}"])
@pytest.mark.parametrize("wanted", [True, False])
def test_other_languages_tagged_untagged_and_bare(language, form, wanted):
    code = OTHERS[language]
    found = extract(form.format(tag=language, code=code), language if wanted else None)
    assert found is not None
    assert found.language == language
    assert found.code.strip() == code.strip()


@pytest.mark.parametrize("wanted", ["cpp", "python", *OTHERS])
def test_a_program_of_another_language_is_no_answer(wanted):
    for language, code in OTHERS.items():
        if language != wanted:
            assert extract(f"```{language}\n{code}```", wanted) is None, language


@given(st.text("a \n\t(){:/\u2028", max_size=25))
def test_the_head_of_a_function_is_found_as_by_the_plain_pattern(code: str) -> None:
    plain = re.compile(r"^[\w:<>*&,\s]+\([^)\n]*\)\s*\{", re.M)
    assert bool(LANGUAGES["c"].part.search(code)) == bool(plain.search(code))
    assert program_likeness(code, "cpp") == bool(plain.search(code))


@pytest.mark.parametrize(
    "part",
    [
        *("word", "word\n", "\n", " \n", "a b\n\n", "f(\n", "x.", "class a\n", "class a:"),
        *("package main\n", "public a\n", "func (a\n", "<think>", "</think>", "```a\n"),
    ],
)
@pytest.mark.slow
def test_a_long_text_is_looked_through_at_once(part):
    text = (part * 100_000)[:100_000]
    begun = time.process_time()
    guess_language(text)
    for wanted in (None, "python", "java"):
        extract(text, wanted)
    assert time.process_time() - begun < 5


@pytest.mark.parametrize(
    ("tests", "names"),
    [
        ("assert add(1, 2) == sum([1, 2])", ["add"]),
        ("assert sum(10, 15) == 6", ["sum"]),
        ("assert all(sum(each) == 3 for each in [(1, 2)])", ["sum"]),
        ("from itertools import *\nassert add(*next(pairwise([1, 2]))) == 3", ["add"]),
    ],
)
def test_what_tests_take_from_an_answer(tests, names):
    """A builtin only where it is what they test: an answer could replace `all`."""
    assert free_names(tests, "") == names


def test_bare_rust_keeps_the_attributes_before_its_first_line():
    code = '#![allow(unused)]\n#[tokio::main]\nasync fn main() {\n    println!("1");\n}\n'
    assert extract(f"Here it is:\n{code}", "rust").code == code
