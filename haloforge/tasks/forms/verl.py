"""Converts rows in the format of verl, which SkyRL uses too.

The format is described in "Prepare Data for Post-Training" in verl's documentation. The turns are
in `prompt`, and the tests are in the `ground_truth` of `reward_model`, which SkyRL calls
`reward_spec`. The tests are for Python, in the form of verl's `prime_code`, SkyRL's `lcb` or
Code-R1. In `extra_info`, Code-R1 also has a solution (`reference`), and code that solutions and
tests share (`prefix`), such as a class `ListNode`.
"""

from typing import Any

from haloforge.files.rows import Row
from haloforge.tasks.columns import VERL_REWARD_COLUMNS
from haloforge.tasks.conversations import question_in, turns_in
from haloforge.tasks.forms.adapter import shape
from haloforge.tasks.forms.fields import text, unpacked, wrong
from haloforge.tasks.turns import read_turns

APPS_PRELUDE = """\
import collections, fractions, heapq, itertools, math, random, sys, time
from collections import ChainMap, Counter, OrderedDict, defaultdict, deque
from functools import lru_cache
from heapq import *
from itertools import accumulate, combinations, permutations, product
from math import ceil, cos, exp, fabs, floor, gcd, log, log2, sin, sqrt, tan
from typing import List, Tuple
stdin, stdout = sys.stdin, sys.stdout
class NumPy:
    def __getattr__(self, name):
        import numpy
        return getattr(numpy, name)
np = NumPy()
"""
"""The imports that the harness of APPS and TACO gives each program (`testing_util.py`). NumPy is
imported only on first use, because importing it takes longer than most programs run."""
PRELUDE = f"""\
from bisect import *
from typing import *
{APPS_PRELUDE}import bisect, copy, functools, json, operator, re, string
sys.setrecursionlimit(600_000)
"""
"""The imports and the recursion limit that verl's `prime_code` gives each program."""
# The required and the optional columns of a row, first for verl and then for SkyRL.
SHAPES = (
    shape("prompt reward_model", "data_source ability extra_info"),
    shape("prompt reward_spec", "data_source env_class extra_info"),
)


def without_verl(row: Row) -> Row:
    """Converts a row in verl's format to a row with the fields of a problem, and returns other rows
    unchanged. Raises InputError if the row does not ask for code, as with mathematics."""
    reward_column = next((name for name in VERL_REWARD_COLUMNS if name in row), None)
    if reward_column is None:
        return row
    ability = text(row, "ability")
    # verl's column `ability` names the kind of task. `cod` matches both `code` and `coding`.
    if ability and "cod" not in ability.lower():
        raise wrong(row, "ability", "code")
    info = unpacked(row, "extra_info")  # The column may hold JSON text, which is parsed.
    # The prompt is plain text, or a list of chat messages, which a CSV file stores as text.
    prompt = turns_in(row["prompt"])
    code = info.get("reference") if isinstance(info, dict) else None
    turns = read_turns(prompt, row.place, "prompt") if isinstance(prompt, list) else None
    question = question_in(turns) if turns else {"prompt": prompt}
    reference = {"reference": {"python": code}} if code else {}
    fields = {"tests": row[reward_column], "language": "python", **question, **reference}
    if prefix := shared_code(info):
        fields["prelude"] = prefix
    return Row(fields | function_named_in(info), row.place)


def function_named_in(extra_info: Any) -> dict[str, Any]:
    """Returns the field `fn_name` if `extra_info` names the function that a row's tests call."""
    name = extra_info.get("fn_name") if isinstance(extra_info, dict) else None
    return {"fn_name": name} if name else {}


def shared_code(extra_info: Any) -> str:
    """Returns the code in a row's `extra_info` that runs before the solution and its tests, or an
    empty string if there is none."""
    prefix = extra_info.get("prefix") if isinstance(extra_info, dict) else None
    return prefix if isinstance(prefix, str) else ""
