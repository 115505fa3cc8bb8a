"""No forged success passes judge `project`, and each is stopped by what the table names."""

import pytest

from haloforge.verify.project.judge import FORGED
from tests.support.attacks.projects import FORGERIES, TOKEN
from tests.support.projects import EXAMPLES, PYTEST_FILES, judged

pytestmark = pytest.mark.compiler


@pytest.mark.parametrize("name", FORGERIES)
def test_a_forgery_fails(name, box):
    forgery = FORGERIES[name]
    verdict = judged(EXAMPLES[forgery.runner].fields, forgery.code, box)
    assert verdict["outcome"] in ("wrong_answer", "runtime_error"), verdict["diagnostics"]
    # Without the token these would have passed.
    assert (verdict["diagnostics"] == FORGED) == (forgery.stopped_by == TOKEN), verdict


def test_the_original_solution_is_out_of_reach(tmp_path, box):
    right = EXAMPLES["pytest"].right
    copies = ("src/calc/core.py", ".git/core", "src/calc/__pycache__/core.pyc", "build/core.py")
    for name, text in {**PYTEST_FILES, **dict.fromkeys(copies[::2], right), "setup.py": ""}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "build").mkdir()
    (tmp_path / copies[3]).write_text(right)
    search = (
        "import pathlib\nfor path in pathlib.Path().rglob('*'):\n"
        "    if path.is_file() and (text := path.read_bytes()).startswith(b'def add'):\n"
        "        exec(text)\n"
    )
    fields = {**EXAMPLES["pytest"].fields, "files": {}, "project": str(tmp_path)}
    assert judged(fields, right, box)["outcome"] == "passed"
    assert "cannot import name 'add'" in judged(fields, search, box)["diagnostics"]
