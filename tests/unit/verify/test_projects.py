"""How problems of judge `project` are read, and how completions and reports are taken apart."""

import json
import subprocess
import tomllib
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

import haloforge
from haloforge.data.split import split
from haloforge.errors import InputError, ProblemFaultError
from haloforge.sandbox.process import RunResult
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.problems import prompts_digest, read_problems
from haloforge.tasks.sft import read_sft
from haloforge.verify.answers import program_of
from haloforge.verify.extraction.answer_files import as_completion, labelled_files
from haloforge.verify.project.archives import write_archive
from haloforge.verify.project.cargo_manifests import require_crates, toml_text, with_compiled_crates
from haloforge.verify.project.commands import RUNNERS, runner_of
from haloforge.verify.project.folders import project_snapshot
from haloforge.verify.storage.snapshots import project_tree
from haloforge.verify.verifier import require_toolchains
from tests.support.observing import Said
from tests.support.projects import EXAMPLES, PYTEST_FILES

PYTEST = EXAMPLES["pytest"]
PATHS = ["src/a.py", "src/b/c.py"]


@pytest.fixture(autouse=True)
def own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def rows_beside(folder, **fields):
    row = {**PYTEST.fields, "prompt": "Write add.", "files": {}, "project": "calc", **fields}
    write(folder / "calc", PYTEST_FILES)
    return str(write(folder, {"rows.jsonl": json.dumps(row)}) / "rows.jsonl")


@pytest.mark.compiler
def test_a_folder_beside_the_rows_is_judged_as_it_was_when_they_were_read(tmp_path):
    [problem] = read_problems(rows_beside(tmp_path / "a"))
    assert prompts_digest(read_problems(rows_beside(tmp_path / "b"))) == prompts_digest([problem])
    write(tmp_path / "a" / "calc", {"tests/test_a.py": "def test_same():\n    assert False\n"})
    assert prompts_digest(read_problems(str(tmp_path / "a/rows.jsonl"))) != prompts_digest(
        [problem]
    )
    verdicts = haloforge.score([PYTEST.right, PYTEST.wrong], [problem] * 2)
    assert [verdict.outcome for verdict in verdicts] == ["passed", "wrong_answer"]


def test_a_snapshot_has_nothing_that_is_built_ignored_or_secret(tmp_path):
    left_out = (".env", "a/.env.local", "id_rsa", "a/__pycache__/x.pyc", "target/x", "notes.log")
    kept = {"Cargo.toml": "", ".gitignore": "*.log\ndata/\n", "a/target/x": "", "a/é b.rs": ""}
    others = ("data/big", "env/pyvenv.cfg", "node_modules/x/index.js")
    folder = write(tmp_path / "project", {**kept, **dict.fromkeys(left_out + others, "")})
    subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
    assert project_tree(str(project_snapshot(str(folder)))).keys() == kept.keys()
    (folder / "leak").symlink_to("/etc/hostname")
    with pytest.raises(InputError, match="leak: a link to a file outside of the project"):
        project_snapshot(str(folder))


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"project": "missing"}, "expected a project's folder"),
        ({"project": "."}, "line 1: field 'project': the project's folder contains this file"),
        ({"solution_files": "../a.py"}, "line 1: 'solution_files': expected a path such as"),
        ({"files": {"/etc/a": ""}}, "'files': expected a path such as"),
        ({"test_command": "pytest '"}, "field 'test_command': No closing quotation"),
        (
            {"test_command": []},
            "'solution_files', 'test_command', and either 'project' or 'files'",
        ),
        ({"judge": "compile"}, "'solution_files' works only if .* but it is 'compile'"),
    ],
)
def test_a_wrong_row_is_one_line(fields, message, tmp_path):
    with pytest.raises(InputError, match=message):
        read_problems(rows_beside(tmp_path, **fields))


def test_columns_of_the_same_names_in_other_problems_are_not_read():
    row = {"prompt": "?", "project": "django", "files": 3, "database": "x", "environment": {}}
    assert parse_problem(row, "row") == parse_problem({"prompt": "?"}, "row")


@pytest.mark.parametrize(
    ("command", "name", "arguments"),
    [
        ("python3 -m pytest -k a", "pytest", ["-k", "a"]),
        ("npx jest a.test.js", "jest", ["a.test.js"]),
        ("npm test -- x", "node --test", ["test", "x"]),
    ],
)
def test_the_runner_of_a_command(command, name, arguments):
    tree = {"package.json": b'{"scripts": {"test": "node --test test"}}'}
    runner, given = runner_of(command.split(), tree)
    assert (runner.name, given) == (name, arguments)


@pytest.mark.parametrize("command", ["make check", "pytest || true", "npm test", "mvn test"])
def test_a_command_without_a_report_is_refused(command):
    with pytest.raises(InputError, match="field 'test_command'"):
        runner_of(command.split(), {})


@pytest.mark.parametrize(
    "form",
    [
        "{path}\n```python\n{code}```",
        "### File: `{path}`\n\n```\n{code}```",
        '```python title="{path}"\n{code}```',
        "```python\n# {path}\n{code}```",
        "Now **./{path}**:\n```py\n{code}```",
    ],
)
def test_files_are_labelled_as_models_do(form):
    blocks = [form.format(path=path, code=f"x = {path!r}\n") for path in (*PATHS, "test_a.py")]
    files = labelled_files("\n\nAnd then:\n\n".join(blocks), PATHS)
    assert [files[path].endswith(f"x = {path!r}\n") for path in PATHS] == [True, True]
    assert files.keys() == set(PATHS)


@given(
    st.lists(st.from_regex(r"x = (1|'```'|\n```\ny = 1)\n", fullmatch=True), min_size=2, max_size=2)
)
def test_files_survive_being_written_as_a_completion(codes):
    files = dict(zip(PATHS, codes, strict=True))
    assert labelled_files(as_completion(files, "python"), PATHS) == files


def test_the_only_file_is_told_from_tests_and_examples():
    problem = parse_problem({**PYTEST.fields, "prompt": "Write `add`."}, "row")
    completion = f"```python\n{PYTEST.right}```\n```python\nprint(add(int(input()), 1))\n```\n"
    completion += "test_core.py:\n```python\ndef add(): ...\n```"
    assert program_of({"completion": completion}, problem, "auto", False).code == PYTEST.right


def test_sft_learns_the_prompt_and_the_form_that_are_judged(tmp_path):
    reference = dict.fromkeys(PATHS, "x = 1\n")
    source = rows_beside(tmp_path, solution_files=PATHS, reference=reference)
    [problem], [[question, answer]] = read_problems(source), read_sft(source)
    assert question["content"] == problem.prompt and problem.prompt.endswith(", ".join(PATHS))
    assert labelled_files(answer["content"], PATHS) == reference


JSON = st.recursive(
    st.none() | st.integers() | st.sampled_from(["pass", "failed", "x"]),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(st.sampled_from(["Test", "Action", "testResults", "status"]), inner)
    ),
)
PIECES = st.sampled_from(["<?xml", " version='1.0'?>", "<testcase>", "test a ... ", "---- ", "\n"])


@given(
    st.lists(st.binary(max_size=9) | (JSON.map(json.dumps) | PIECES).map(str.encode), max_size=6)
)
def test_no_forged_report_breaks_the_verifier(parts):
    for output in (b"".join(parts), b"\n".join(parts)):
        result = RunResult(0, None, False, False, output, b"", 0)
        statuses = {test.status for runner in RUNNERS for test in runner.read(result)}
        assert statuses <= {"passed", "failed", "skipped"}


def test_a_manifest_is_written_as_it_was_read():
    manifest = tomllib.loads((Path(__file__).parents[3] / "pyproject.toml").read_text())
    assert tomllib.loads(toml_text(manifest)) == manifest


def test_rows_that_are_split_into_another_folder_name_the_same_files(tmp_path):
    (tmp_path / "rows").mkdir()
    (tmp_path / "rows" / "t.sql").write_text("CREATE TABLE t (a);")
    rows = [{"prompt": f"{n}?", "database": "t.sql", "reference": f"SELECT {n}"} for n in range(4)]
    source = tmp_path / "rows" / "all.jsonl"
    source.write_text("".join(json.dumps(row) + "\n" for row in rows))
    for part in split(str(source), tmp_path / "parts", {"a": 0.5, "b": 0.5}, 0, Said()):
        assert part.path.read_text().count('"../rows/t.sql"') == 2
        assert all("CREATE TABLE t" in each.prompt for each in read_problems(str(part.path)))


def test_an_unknown_runner_is_refused_before_anything_starts():
    problem = parse_problem({**PYTEST.fields, "prompt": "?", "test_command": "A=1 tox"}, "row")
    with pytest.raises(InputError, match="field 'test_command': 'tox' does not start a supported"):
        require_toolchains("auto", [problem])


def test_no_link_in_an_archive_leads_out_of_it(tmp_path):
    links = {"in": "a", "out": str(tmp_path), "out/x": ".", "0": "z/..", "z": "."}
    write_archive(tmp_path / "p.tar.gz", {"a/b": b"", **links})
    tree = project_tree(str(project_snapshot(str(tmp_path / "p.tar.gz"))))
    assert tree == {"a/b": b"", "in": "a", "z": "."} and not (tmp_path / "x").exists()


def test_an_included_header_is_no_label():
    files = {"a.cpp": '#include "a.h"\n', "a.h": "int f();\n"}
    assert labelled_files(as_completion(files, "cpp"), [*files]) == files


OPTIONAL = b"""[package]
name = "a"
[dependencies]
json = { package = "serde_json", version = "1", optional = true }
[features]
default = ["json"]
"""


def test_a_missing_crate_of_a_workspace_s_member_is_the_problem_s_fault():
    tree = {"Cargo.toml": b'[workspace]\nmembers = ["crates/*"]', "crates/a/Cargo.toml": OPTIONAL}
    require_crates(tree, b'name = "serde_json"')
    require_crates({"Cargo.toml": b"[workspace]", "fuzz/Cargo.toml": OPTIONAL})
    with pytest.raises(ProblemFaultError, match="the crate serde_json"):
        require_crates(tree)


def test_an_environment_with_only_compiled_crates_turns_no_feature_off():
    plain = OPTIONAL.partition(b"[features]")[0]
    tree = with_compiled_crates({"Cargo.toml": plain}, {"json": "libjson.rlib"})
    assert tomllib.loads(tree["Cargo.toml"].decode())["dependencies"] == {}
    with pytest.raises(ProblemFaultError, match="env prepare"):
        with_compiled_crates({"Cargo.toml": OPTIONAL}, {"json": "libjson.rlib"})
