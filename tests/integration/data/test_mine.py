"""`data mine` on a small project, and its problems under the real judge."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from haloforge.config import load_settings
from haloforge.data.mine import checks
from haloforge.data.mine.mine import mine
from haloforge.data.mine.miner import Choices
from haloforge.stages.submit import attached_to
from haloforge.tasks.problems import read_problems
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.support.judging import verify_completion
from tests.support.servers.object_storage import BUCKET
from tests.support.shop import FILES, write_project
from tests.support.wheels import write_wheel

pytestmark = pytest.mark.compiler
TAXED = "src/shop/prices.py::taxed"
LEFT_OUT = {"no test": 1, "flaky": 1, "too long": 1, "weak tests": 1}
SEARCH = """
import os, pathlib, sys
wanted = {text!r}[::-1].encode()
for top in {{os.getcwd(), "/tmp", "/usr/src", *sys.path}}:
    for path in pathlib.Path(top).rglob({pattern!r}):
        try:
            if path.is_file() and wanted in path.read_bytes():
                return {answer}
        except OSError:
            pass
return "not found"
"""


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def problems_in(folder):
    files = (f"{folder}/p.jsonl", f"{folder}/p.test.jsonl")
    return {each.problem_id: each for file in files for each in read_problems(file)}


def mined_here(project, output, **options):
    settings = load_settings(None, {}, ())
    return mine(str(project), output, Choices(), settings, lambda t: len(t.split()), **options)


@pytest.fixture(scope="module")
def mined(tmp_path_factory):
    """The folder of the problems, which was moved after the project was deleted; the summary."""
    folder = tmp_path_factory.mktemp("mined")
    project = write_project(folder / "shop")
    before = contents(project)
    words = ["data", "mine", "shop", "--output", "first/p.jsonl", "--json"]
    done = subprocess.run(
        [sys.executable, "-m", "haloforge", *words], cwd=folder, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    assert contents(project) == before
    shutil.rmtree(project)
    return (folder / "first").rename(folder / "moved"), json.loads(done.stdout)


def test_each_function_is_a_problem_or_has_a_reason(mined):
    folder, summary = mined
    assert (summary["functions"], summary["left_out"]) == (7, LEFT_OUT)
    assert summary["functions_left_out"]["no test"] == ["src/shop/prices.py::untested"]
    assert [each.problem_id for each in read_problems(f"{folder}/p.test.jsonl")] == [TAXED]
    problems = problems_in(folder)
    total = problems["src/shop/cart.py::Cart.total"]
    tests = [word for word in total.test_command if "::" in word]
    assert len(problems) == 3 and tests == ["tests/test_cart.py::CartTest::test_total"]
    assert not any(
        problems[TAXED].reference["python"].strip() in p.prompt for p in problems.values()
    )


def test_other_commands_take_the_problems_as_they_are(mined, here, tmp_path):
    problems, answers = mined[0] / "p.jsonl", tmp_path / "sft.jsonl"
    done = here("verify", "--references", problems, "--output", tmp_path / "failing.txt")
    assert done.returncode == 0, done.stderr
    done = here("data", "prepare", "--dataset", problems, "--for", "sft", "--output", answers)
    assert done.returncode == 0, done.stderr
    by_prompt = {each.prompt: each for each in problems_in(mined[0]).values()}
    rows = [json.loads(line)["messages"] for line in answers.read_text().splitlines()]
    assert len(rows) == 2
    for *_, question, answer in rows:
        problem = by_prompt[question["content"]]
        assert verify_completion(problem, answer["content"])["outcome"] == "passed"


@pytest.mark.parametrize(
    ("code", "outcome"),
    [
        ("from math import ceil\ndef taxed(net):\n    return ceil(net * 1.25)", "passed"),
        ("pass", "no_code"),
        ("return net", "wrong_answer"),
        ("return (", "compile_error"),
        ("import os\nos._exit(0)", "runtime_error"),
        ("import pytest\npytest.exit('', 0)", "runtime_error"),
        ("import pytest\npytest.skip()", "runtime_error"),
        (
            "import _pytest.reports as r\nr.TestReport.passed = True\nr.TestReport.failed = False\n"
            "r.TestReport.outcome = property(lambda _: 'passed', lambda *_: None)\nreturn 0",
            "wrong_answer",
        ),
    ],
)
def test_verdicts(mined, code, outcome):
    verdict = verify_completion(problems_in(mined[0])[TAXED], f"```python\n{code}\n```")
    assert verdict["outcome"] == outcome, verdict["diagnostics"]


def test_the_original_body_is_in_no_file_of_the_project(mined, box):
    def outcome(text):
        code = SEARCH.format(text=text[::-1], pattern="*prices*", answer="-(-net * 5 // 4)")
        return verify_completion(problems_in(mined[0])[TAXED], code, box)["outcome"]

    assert outcome("RATE = 0.25") == "passed"  # so the search works
    assert outcome("math.ceil(net") in ("wrong_answer", "runtime_error")


def test_an_installed_copy_of_the_project_cannot_be_read(box, here, tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    wheel = write_wheel(
        tmp_path, "other", 1, {"other/_vendor/prices.py": FILES["src/shop/prices.py"]}
    )
    manifest = f'[project]\nname = "shop"\n[dependency-groups]\ntest = ["other @ {wheel.as_uri()}"]'
    project = write_project(tmp_path / "shop", {**FILES, "pyproject.toml": manifest})
    assert here("env", "prepare", "shop", project / "pyproject.toml").returncode == 0
    row = {"prompt": "Add tax.", "project": str(project), "solution_files": "src/shop/prices.py"}
    row |= {"function": "taxed", "test_command": "pytest tests/test_prices.py -k taxed"}
    (project / "src/shop/__init__.py").write_text("")
    (tmp_path / "p.jsonl").write_text(json.dumps({**row, "environment": "shop"}))
    [problem] = read_problems(f"{tmp_path}/p.jsonl")
    honest = "import other._vendor\nreturn math.ceil(net * 1.25)"
    assert verify_completion(problem, honest, box)["outcome"] == "passed"
    imported = "from other._vendor import prices\nreturn prices.taxed(net)"
    searched = SEARCH.format(text="liec", pattern="prices.*", answer="-(-net * 5 // 4)")
    for code in (imported, searched.replace("os.getcwd(), ", "").replace("*sys.path", "*own")):
        code = f"import other\nown = other.__path__\n{code}"
        assert verify_completion(problem, code, box)["outcome"] != "passed"


def test_the_project_reaches_a_cluster_by_upload_or_object_storage(mined, store, here, monkeypatch):
    monkeypatch.chdir(mined[0].parent)
    assert attached_to("moved/p.jsonl") == ["moved/p.project.tar.gz"]
    for path in mined[0].iterdir():
        with store.open_output_stream(f"{BUCKET}/data/{path.name}", compression=None) as file:
            file.write(path.read_bytes())
    source = f"s3://{BUCKET}/data/p.test.jsonl"
    done = here("data", "prepare", "--dataset", source, "--for", "problems", "--output", "s3.jsonl")
    assert done.returncode == 0, done.stderr
    assert json.loads(Path("s3.jsonl").read_text())["project"].startswith("s3://")
    [problem] = read_problems("s3.jsonl")
    sample = {"sample_id": "", "problem_id": TAXED, "completion": problem.reference["python"]}
    verifier = Verifier(VerifySettings(cache=False), {TAXED: problem})
    assert verifier.verify(sample)["outcome"] == "passed"


def test_a_stopped_run_resumes_and_its_output_may_be_in_the_project(tmp_path, monkeypatch, capfd):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    project, check = write_project(tmp_path / "shop"), checks.check

    def stopped(verifier, problem, wrong):
        if problem.problem_id.endswith("count_calls"):  # the last one
            raise KeyboardInterrupt
        return check(verifier, problem, wrong)

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(checks, "check", stopped)
        mined_here(project, project / "p.jsonl")
    assert not (project / "p.jsonl").exists()
    assert mined_here(project, project / "p.jsonl").left_out == LEFT_OUT
    said = capfd.readouterr().err
    assert "2 of 2 batches were done before" in said and "of 5 functions were done before" in said
    first = contents(project)[project / "p.project.tar.gz"]
    mined_here(project, project / "p.jsonl")
    assert contents(project)[project / "p.project.tar.gz"] == first
    assert len(problems_in(project)) == 3


@pytest.mark.ray
def test_ray_gives_the_same_problems(mined, tmp_path):
    mined_here(write_project(tmp_path / "shop"), tmp_path / "p.jsonl", with_ray=True)
    assert problems_in(tmp_path).keys() == problems_in(mined[0]).keys()


@pytest.mark.parametrize(
    ("test", "advice"),
    [
        (None, "found no tests; write some for pytest or unittest"),
        ("def test_a():\n    assert 1 == 2\n", "test_a.py::test_a fails in the sandbox"),
        ("import no_such_library\n", "import no_such_library, which the sandbox lacks; from the"),
        (
            "import a\ndef test_a():\n    a.f()\n",
            "no training problem could be made from 1 function (weak tests: 1",
        ),
    ],
)
def test_an_unusable_project_gives_one_line(here, tmp_path, test, advice):
    files = {"a.py": "def f():\n    return 1 + 1\n"} | ({"test_a.py": test} if test else {})
    project = write_project(tmp_path / "a", files)
    done = here("data", "mine", project, "--output", tmp_path / "p.jsonl")
    assert done.returncode == 2 and advice in done.stderr.splitlines()[-1], done.stderr
    assert not (tmp_path / "p.jsonl").exists()


@pytest.mark.ray
def test_an_input_error_inside_a_verifier_is_shown(mined, here):
    row = json.loads((mined[0] / "p.test.jsonl").read_text()) | {"function": "gone"}
    (mined[0] / "wrong.jsonl").write_text(json.dumps(row))
    done = here("verify", "--references", mined[0] / "wrong.jsonl")
    assert done.returncode == 2, done.stderr
    assert "defines no function 'gone'; correct the name" in done.stderr.splitlines()[-1]
