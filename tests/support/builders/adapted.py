"""Rows of data sets as their adapters convert them."""

from haloforge.data.adapters import LeftOut
from haloforge.schema import Problem
from tests.support.builders import set_rows as rows


def adapted(name, row, language=None):
    return rows.entry(name).adapt(row, "rows.jsonl, line 1", language)


def problem(name, row, language=None):
    found = adapted(name, row, language).problem
    assert isinstance(found, dict), found
    return Problem.model_validate(found)


def reason(found):
    assert isinstance(found, LeftOut), found
    return found.reason
