"""No command replaces a file that it did not write."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from haloforge.cli.main import cli
from haloforge.cli.options import LOCAL
from haloforge.data.sidecar import read_sidecar
from haloforge.errors import InputError
from haloforge.store.outputs import Outputs, never_replaceable, sidecar_path, written_as
from tests.support.builders.results import passing

REFUSED = "already exists, and was made from other input or by something else; use"
ours = written_as("ours.*")


def write(path, text="ours\n", fresh=False):
    with Outputs([path], ours, fresh).temporary_paths() as [made]:
        made.write_text(text)


def names(folder):
    return sorted(path.name for path in folder.iterdir())


def refused(*words):
    """What a command says in one line."""
    done = CliRunner().invoke(cli, [*map(str, words)])
    assert isinstance(done.exception, InputError), (done.output, done.exception)
    assert "\n" not in str(done.exception)
    return str(done.exception)


def test_what_is_new_empty_or_its_own_is_taken(tmp_path):
    path = tmp_path / "a" / "out.txt"
    write(path)
    path.write_text("")
    write(path)
    write(path, "ours again\n")
    assert path.read_text() == "ours again\n" and names(path.parent) == ["out.txt"]


def test_anything_else_stays_and_is_set_aside_where_that_is_asked_for(tmp_path):
    path = tmp_path / "out.txt"
    path.write_text("mine")
    with pytest.raises(InputError, match=REFUSED):
        write(path)
    assert path.read_text() == "mine"
    for number in (1, 2):
        write(path, f"ours {number}", fresh=True)
    assert names(tmp_path) == ["out.txt", "out.txt.old-1", "out.txt.old-2"]
    assert (tmp_path / "out.txt.old-1").read_text() == "mine"


def test_a_link_is_somebody_s_own(tmp_path):
    target = tmp_path / "target.txt"
    for text in ("mine", "ours", None):
        target.write_text(text) if text else target.unlink()
        link = tmp_path / "link.txt"
        link.symlink_to(target)
        with pytest.raises(InputError, match=REFUSED):
            write(link)
        write(link, fresh=True)
        assert not link.is_symlink() and (not text or target.read_text() == text)
        link.unlink()
        (tmp_path / "link.txt.old-1").unlink()


def test_what_came_meanwhile_stays(tmp_path):
    path = tmp_path / "out.txt"
    for before in (None, "ours before"):
        if before:
            path.write_text(before)
        first, second, third = (Outputs([path], ours) for _ in range(3))
        for outputs, text in ((first, "ours first"), (second, "ours first")):
            with outputs.temporary_paths() as [made]:
                made.write_text(text)
        with (
            pytest.raises(InputError, match="written there while this command ran"),
            third.temporary_paths() as [made],
        ):
            made.write_text("ours third")
        assert path.read_text() == "ours first" and names(tmp_path) == ["out.txt"]


def test_nothing_is_touched_where_writing_fails(tmp_path):
    path = tmp_path / "out.txt"
    path.write_text("mine")
    with (
        pytest.raises(OSError),
        Outputs([path], never_replaceable, fresh=True).temporary_paths() as [made],
    ):
        made.write_text("half")
        raise OSError("no space")
    assert path.read_text() == "mine" and names(tmp_path) == ["out.txt"]


def test_some_places_are_never_renamed():
    here = "the output cannot be the current folder"
    for place, told in (
        ("/dev/null", "is not a regular file"),
        (".", here),
        ("..", here),
        ("/proc", here),
    ):
        for fresh in (False, True):
            with pytest.raises(InputError, match=f"{place}: {told}"):
                Outputs([Path(place)], never_replaceable, fresh)


def test_a_data_set_that_somebody_wrote_stays(tmp_path):
    output = tmp_path / "train.jsonl"
    words = ("data", "prepare", "--dataset", "starter", "--output", output)
    mine = (tmp_path / "test.jsonl", sidecar_path(output), output)
    for path in mine:  # the last of them is looked at first
        path.write_text('{"prompt": "mine"}\n')
        assert refused(*words).startswith(f"{path}: {REFUSED}")
        assert path.read_text() == '{"prompt": "mine"}\n'
    for more in ("--fresh", "--seed=1"):
        done = CliRunner().invoke(cli, [*map(str, words), more])
        assert done.exit_code == 0, done.output
        assert read_sidecar(output) and read_sidecar(tmp_path / "test.jsonl")
    for path in mine:
        assert path.with_name(f"{path.name}.old-1").read_text() == '{"prompt": "mine"}\n'
    assert len(names(tmp_path)) == 4 + len(mine)


@pytest.mark.parametrize(
    "words",
    [
        "data split rows.jsonl --output . --parts mine=1",
        "data prompts rows.jsonl --output mine.jsonl",
        "data validate rows.jsonl --fix mine.jsonl",
        "data validate rows.jsonl --report mine.jsonl",
        "data generate --topic rust_async --backend ollama --output mine.jsonl",
        "verify --input rows.jsonl --output mine.parquet",
        "verify --references starter --output mine.jsonl",
        "benchmark compare a b --output mine.jsonl",
        "model merge --model a --output mine",
    ],
)
def test_each_command_refuses_before_ray_starts(tmp_path, monkeypatch, words):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("haloforge.runtime.session.Session.__init__", lambda *_: pytest.fail("Ray"))
    (tmp_path / "rows.jsonl").write_text('{"code": "x", "language": "python"}\n')
    (tmp_path / "mine").mkdir()
    mine = [tmp_path / "mine" / "notes", tmp_path / "mine.jsonl", tmp_path / "mine.parquet"]
    for path in mine:
        path.write_text("mine")
    before = names(tmp_path)
    assert REFUSED in refused(*words.split())
    assert names(tmp_path) == before and {path.read_text() for path in mine} == {"mine"}


def test_a_folder_of_that_name_is_not_the_work_of_verify(tmp_path):
    (tmp_path / "rows.jsonl").write_text('{"code": "x", "language": "python"}\n')
    (tmp_path / "v.parquet.work").mkdir()
    (tmp_path / "v.parquet.work" / "notes").write_text("mine")
    words = ("verify", "--input", tmp_path / "rows.jsonl", "--output", tmp_path / "v.parquet")
    assert REFUSED in refused(*words)


@pytest.mark.parametrize("form", ["terminal", "markdown", "json"])
def test_a_comparison_replaces_a_comparison(tmp_path, form, monkeypatch):
    monkeypatch.setenv("TTY_COMPATIBLE", "1")
    monkeypatch.setenv("COLUMNS", "40")  # of a terminal, to which the file does not go
    for name, right in (("a", 2), ("b", 1), ("c", 0)):
        (tmp_path / name).mkdir()
        result = passing([right, 2], 2)
        (tmp_path / name / "results.json").write_text(result.model_dump_json())
    output, a, b, c = (tmp_path / name for name in ("told", "a", "b", "c"))
    words = ("benchmark", "compare", "--format", form, "--output", output)
    for results in ((a, b), (a, b, c)):
        done = CliRunner().invoke(cli, [*map(str, (*words, *results))])
        assert done.exit_code == 0, done.exception
    assert form == "json" or len(output.read_text().splitlines()[2]) > 40, "a row is one line"
    output.write_text(output.read_text().replace("metric", "measure"))  # as earlier versions wrote
    assert CliRunner().invoke(cli, [*map(str, (*words, a, b))]).exit_code == 0
    with output.open("a") as file:
        file.write("So b is worse.\n")
    assert REFUSED in refused(*words, a, b)
    assert REFUSED in refused(*words[:-1], a / "results.json", a, b)


def test_a_report_replaces_a_report(tmp_path):
    (tmp_path / "results.json").write_text(passing([1, 2], 5).model_dump_json())
    page = tmp_path / "report.html"
    for _ in range(2):
        assert CliRunner().invoke(cli, ["report", str(tmp_path)]).exit_code == 0
    page.write_text("<p>mine</p>")
    assert REFUSED in refused("report", tmp_path)
    assert CliRunner().invoke(cli, ["report", str(tmp_path), "--fresh"]).exit_code == 0
    assert (tmp_path / "report.html.old-1").read_text() == "<p>mine</p>"


def test_a_path_may_begin_at_home(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    assert LOCAL.convert("~/a", None, None) == tmp_path / "a"
    assert LOCAL.convert("~a", None, None) == Path("~a")
    (tmp_path / "rows.jsonl").write_text(json.dumps({"prompt": "Print 1."}) + "\n")
    words = ["data", "prepare", "--dataset=starter", "--output=~/out/t.jsonl", "--no-test"]
    assert CliRunner().invoke(cli, words).exit_code == 0
    assert (tmp_path / "out" / "t.jsonl").is_file() and not (tmp_path / "~").exists()
    assert "input file would" in refused("data", "prompts", "~/rows.jsonl", "--output=rows.jsonl")
