"""What a job takes along, what it refuses, and how it is followed; with no cluster."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

import haloforge
from haloforge.cli import job as of_command
from haloforge.cli.job import job_of
from haloforge.cli.main import cli
from haloforge.cli.stages import STAGES, command_line, parse_command_line
from haloforge.config.described import described
from haloforge.errors import InputError
from haloforge.stages import submit as module
from haloforge.stages.submit import (
    Job,
    check_output,
    check_secrets,
    named_files,
    stage_upload,
)
from tests.support.paths import ROOT


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_a_stage_is_its_command_or_another_of_its_group():
    assert command_line("raft", ["--cycles", "2"]) == ["raft", "train", "--cycles", "2"]
    assert command_line("benchmark", ["eval", "--suite", "x"])[:2] == ["benchmark", "eval"]
    assert command_line("benchmark", ["--k", "1"])[:2] == ["benchmark", "run"]
    assert command_line("pipeline", []) == ["pipeline"]
    assert parse_command_line(command_line("raft", ["--cycles", "2"])).params["raft__cycles"] == 2
    root = ROOT
    assert {*STAGES} == {path.stem for path in (root / "jobs").glob("*.py")}


def test_files_that_the_command_or_its_settings_name_go_along(here):
    for name in ("a.jsonl", "judge.py", "check.sh", "data/eval.jsonl", "unnamed.jsonl"):
        (here / name).parent.mkdir(exist_ok=True)
        (here / name).write_text("x")
    config = {"raft": {"prompts": "a.jsonl", "eval_prompts": "data/eval.jsonl"}}
    (here / "c.yaml").write_text(json.dumps(config))
    job, _ = job_of("raft", ("--config", "c.yaml", "--output", "/shared/raft"))
    assert {*map(str, job.files)} == {"c.yaml", "a.jsonl", "data/eval.jsonl"}
    assert named_files(["judge.py:Judge"]) == (Path("judge.py"),)
    assert named_files(["cmd:./check.sh {file}"]) == (Path("check.sh"),)
    assert named_files([str(here / "a.jsonl"), "none.jsonl", "", "."]) == ()
    with pytest.raises(InputError, match=r"^data/\.\./a\.jsonl is outside the current"):
        named_files(["data/../a.jsonl"])


@pytest.mark.parametrize(
    ("stage", "arguments"),
    [
        ("raft", ()),
        ("raft", ("--output", "runs/x")),
        ("sft", ("--set", "sft.output=runs/x")),
        ("pipeline", ()),
        ("prepare", ("--dataset", "starter", "--output", "train.jsonl")),
        ("benchmark", ("--output", "x")),
        ("benchmark", ("compare", "/a", "/b", "--output", "table.txt")),
        ("verify", ("--input", "a.jsonl", "--output", "v.parquet")),
        ("verify", ("--references", "starter", "--output", "failed.txt")),
        ("prepare", ("validate", "a.jsonl", "--report", "r.json")),
        ("raft", ("--output", "/shared/x", "--set", "train.checkpoints=runs/c")),
    ],
)
def test_an_output_that_would_be_lost_is_refused(stage, arguments):
    with pytest.raises(InputError, match=r"relative.* when the job ends; give an absolute path"):
        job_of(stage, arguments)


@pytest.mark.parametrize(
    ("stage", "arguments"),
    [
        ("benchmark", ()),
        ("benchmark", ("--model", "/shared/model")),
        ("benchmark", ("eval", "--suite", "x")),
        ("verify", ("--input", "a.jsonl")),
        ("prepare", ("--dataset", "starter")),
    ],
)
def test_a_default_that_would_be_lost_is_refused(stage, arguments):
    with pytest.raises(InputError, match=r"--output is missing, .* job ends; give an absolute"):
        job_of(stage, arguments)


@pytest.mark.parametrize(
    ("stage", "arguments"),
    [
        ("benchmark", ("--output", "/shared/b")),
        ("benchmark", ("compare", "/a", "/b")),
        ("pipeline", ("--output", "s3://bucket/run?endpoint_override=host:9000")),
        ("prepare", ("--list",)),
        ("sft", ("--dry-run",)),
        ("verify", ("--references", "starter")),
    ],
)
def test_what_is_kept_or_only_told_is_taken(stage, arguments):
    assert job_of(stage, arguments)[0].words[-len(arguments) :] == arguments


def test_an_address_is_an_output_where_the_command_knows_addresses():
    check_output("s3://bucket/run", "--output")
    with pytest.raises(InputError, match="cannot write to a URL such as"):
        check_output(Path("s3://bucket/run"), "--output")


def test_only_what_is_named_on_purpose_goes_along(here):
    for name in ("models/sft", "models/raft", "runs/pipeline", "starter/test", "auto", "gcc", "my"):
        (here / name).mkdir(parents=True)
        (here / name / "large").write_text("x")
    config = {
        "language": "cpp",
        "raft": {"prompts": "starter", "checkpoint": "models/sft"},
        "benchmark": {"prompts": "starter/test"},
        "verify": {"verifier": "gcc"},
    }
    (here / "c.yaml").write_text(json.dumps(config))
    (here / "my data.jsonl").write_text("x")

    def names(stage, *arguments):
        return {*map(str, job_of(stage, arguments)[0].files)}

    assert names("raft", "--output", "/s") == set()
    # Another stage's settings are not this one's.
    assert names("sft", "--config", "c.yaml", "--set", "sft.output=/s") == {"c.yaml"}
    given = ("--config", "c.yaml", "--output", "/s")
    assert names("raft", *given) == {"c.yaml", "models/sft"}
    assert names("benchmark", *given, "--model", "models/raft") == {"c.yaml", "models/raft"}
    assert names("verify", "--input", "my data.jsonl", "--output", "/s") == {"my data.jsonl"}
    assert names(
        "prepare", "--dataset", "my data.jsonl", "--output", "/s", "--language", "cpp"
    ) == {"my data.jsonl"}


def test_the_rows_that_an_entry_of_ones_own_names_go_along(here):
    (here / "sets").mkdir()
    (here / "sets" / "rows.jsonl").write_text("x")
    entry = {
        "name": "mine",
        "origin": {"path": "rows.jsonl"},
        "splits": {"train": {"used_for": "train"}},
        "licence": "mit",
        "languages": ["cpp"],
        "uses": ["sft"],
        "adapter": "chat",
    }
    (here / "sets" / "mine.yaml").write_text(json.dumps(entry))
    job, _ = job_of("prepare", ("--dataset", "sets/mine.yaml", "--output", "/s"))
    assert {*map(str, job.files)} == {"sets/mine.yaml", "sets/rows.jsonl"}


def test_what_is_served_stays_where_it_is(here):
    (here / "models" / "raft").mkdir(parents=True)
    for model in ("models/raft", "coder=models/raft"):
        with pytest.raises(InputError, match="are not uploaded; give an absolute path"):
            job_of("serve", ("--model", model))
    job, settings = job_of("serve", ("--model", str(here / "models" / "raft")))
    assert not job.files and settings.serve.models == [str(here / "models" / "raft")]


def test_each_setting_and_option_that_is_a_text_is_known_to_be_read_or_not():
    read = {
        *of_command.EVERY_STAGE_READS,
        *(name for names in of_command.READS.values() for name in names),
    }
    assert {each.key for each in described() if "text" in each.kind} - read == {
        "benchmark.difficulty",
        "benchmark.served_model",
        "language",
        "observe.project",
        "output",
        "plan.architecture",
        "raft.budget",
        "raft.difficulty",
        "raft.output",
        "raft.teacher_model",
        "ray.address",
        "ray.compute_resource",
        "serve.allow_hosts",
        "serve.allow_origins",
        "serve.host",
        "serve.models",
        "serve.tool_parser",
        "sft.difficulty",
        "sft.output",
        "system",
        "train.checkpoints",
        "train.lora.target_modules",
        "verify.environment",
        "verify.path",
        "verify.python",
        "verify.resource",
    }
    known = {"model", "models", *of_command.OUTPUT_OPTIONS}
    others = set()
    for group, *_ in STAGES.values():
        found = cli.get_command(click.Context(cli), group)
        for command in found.commands.values() if isinstance(found, click.Group) else [found]:
            for option in command.params:
                text = option.type is click.STRING  # paths have types that say what they are for
                if text and option.name not in known and "__" not in str(option.name):
                    others.add(option.name)
    others -= {"backend", "topic", "writer"}  # of `data generate`, which no job runs
    # These belong to `data mine`, and their paths are in the project.
    others -= {"keep", "pytest_args", "variables", "test_command"}
    others -= {"languages"}  # of `data port`
    others -= {"question"}  # of `data sql-prompt`
    others -= {"name", "extras", "requirements", "without", "repos"}  # of `env prepare`
    assert others == {"address", "assignments", "fields", "language", "parts", "suites", "tests"}


@pytest.mark.parametrize(
    "address",
    [
        "s3://KEY:XY/ZZY@bucket/run",
        "s3://KEY@bucket/run",
        "https://me:XYZZY@host:80/x",
        "s3://bucket/run?secret_key=XYZZY",
    ],
)
def test_a_secret_in_an_address_is_refused_and_not_repeated(here, address):
    (here / "c.yaml").write_text(json.dumps({"raft": {"output": address}}))
    for arguments in (("--output", address), ("--config", "c.yaml")):
        with pytest.raises(InputError, match="holds credentials") as refused:
            job_of("raft", arguments)
        assert "XYZZY" not in str(refused.value) and "ZZY" not in str(refused.value)


def test_addresses_without_a_secret_are_taken():
    check_secrets(
        (
            "hf://datasets/a/b@refs/convert/parquet",
            "s3://bucket/a@b?endpoint_override=http://host:9000&scheme=http",
            "http://host:8265/a@b",
            "cmd:./check.sh {file}",
        )
    )


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (("raft", "--cycles", "x"), "is not a valid integer"),
        (("raft", "--cyles", "3"), "No such option"),
        (("rft",), "unknown stage 'rft'"),
        (("raft", "--set", "raft.cyles=3"), "did you mean 'raft.cycles'"),
    ],
)
def test_what_the_stage_would_refuse_is_refused_before_anything_is_sent(arguments, told):
    done = CliRunner().invoke(cli, ["submit", *arguments, "--address", "127.0.0.1:1"])
    assert done.exit_code != 0
    assert told in f"{done.output} {done.exception}"


def test_what_is_uploaded_is_the_package_and_what_is_named(here):
    (here / "a.jsonl").write_text("x" * 100)
    (here / "out").mkdir()
    size = stage_upload(Job("raft", ("raft",), (Path("a.jsonl"),)), here / "out")
    files = {str(path.relative_to(here / "out")) for path in (here / "out").rglob("*.*")}
    assert {"a.jsonl", "haloforge/__main__.py", "haloforge/runtime/session.py"} <= files
    assert not any("__pycache__" in name or name.endswith(".pyc") for name in files)
    assert 100 < size < 10 * 2**20


def test_too_much_to_upload_is_told_with_the_largest(here, monkeypatch):
    monkeypatch.setattr(module, "MAX_UPLOAD_MB", 3)
    (here / "big.jsonl").write_bytes(b"x" * 4 * 2**20)
    (here / "out").mkdir()
    with pytest.raises(InputError, match=r"the limit is 3 MB \(largest files: big\.jsonl \(4 MB\)"):
        stage_upload(Job("raft", ("raft",), (Path("big.jsonl"),)), here / "out")
    assert not any((here / "out").iterdir())


@pytest.mark.slow
def test_an_installed_package_needs_no_checkout(here):
    package = Path(haloforge.__file__).parent
    skipped = shutil.ignore_patterns("__pycache__")
    shutil.copytree(package, here / "site" / package.name, ignore=skipped)
    (here / "up").mkdir()
    program = (
        "import haloforge.stages.submit as s, pathlib;"
        "print(s.stage_upload(s.Job('verify', ('verify', '--help')), pathlib.Path('up')));"
        "print(s.Job('verify', ('verify', '--help')).entrypoint)"
    )
    alone = {**os.environ, "PYTHONPATH": str(here / "site")}
    done = subprocess.run(
        [sys.executable, "-c", program], env=alone, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    words = done.stdout.splitlines()[1].split()
    del alone["PYTHONPATH"]
    ran = subprocess.run(
        [sys.executable, *words[1:]], cwd="up", env=alone, capture_output=True, text=True
    )
    assert ran.returncode == 0 and "Scores stored completions" in ran.stdout, ran.stderr


def test_tasks_are_prepared_on_the_cluster_since_their_clones_are_not_uploaded(here):
    row = {"instance_id": "a", "repo": "owner/calc", "FAIL_TO_PASS": []}
    (here / "tasks.jsonl").write_text(json.dumps(row))
    with pytest.raises(InputError, match=r"`halo-forge submit env --tasks tasks\.jsonl --output"):
        job_of("raft", ("--prompts", "tasks.jsonl", "--output", "/shared/raft"))
    with pytest.raises(InputError, match="--output is missing"):
        job_of("env", ("--tasks", "tasks.jsonl"))
    job, _ = job_of("env", ("--tasks", "tasks.jsonl", "--output", "/shared/ready.jsonl"))
    assert job.files == (Path("tasks.jsonl"),)
    (here / "tasks.jsonl").write_text(json.dumps(row | {"project": "/shared/repos/calc"}))
    (here / "tasks.report.jsonl").write_text("")
    job, _ = job_of("raft", ("--prompts", "tasks.jsonl", "--output", "/shared/raft"))
    assert job.files == (Path("tasks.jsonl"), Path("tasks.report.jsonl"))


KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaA\n"
SECRETS = {".env": "TOKEN=1", "id_rsa": KEY, "credentials.json": "{}", "deploy/notes": KEY}


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def uploaded(here, stage, *arguments):
    """The user's files in the job's folder."""
    job, _ = job_of(stage, arguments)
    folder = here / "upload"
    shutil.rmtree(folder, ignore_errors=True)
    stage_upload(job, folder)
    names = {str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file()}
    return {name for name in names if not name.startswith("haloforge/")}


@pytest.fixture
def calc(here):
    """A project with secrets and an ignored file, and `p.jsonl` with a problem in it."""
    files = {"src/calc.py": "", ".gitignore": "local.cfg\n*.lock\n", "local.cfg": "", "uv.lock": ""}
    write(here / "calc", files | SECRETS)
    row = {"prompt": "x", "project": "calc", "test_command": "pytest", "solution_files": ["a.py"]}
    (here / "p.jsonl").write_text(json.dumps(row))
    return here / "calc"


RAFT_ON_CALC = ("raft", "--prompts", "p.jsonl", "--output", "/s")
CALC = {"calc/src/calc.py", "calc/.gitignore"}


def test_of_a_project_only_what_its_snapshot_keeps_is_uploaded(here, calc):
    assert uploaded(here, *RAFT_ON_CALC) == {"p.jsonl", *CALC}
    (calc / ".haloforge-keep").write_text("local.cfg\n")
    (calc / "lib").symlink_to("src")
    kept = {"calc/.haloforge-keep", "calc/local.cfg", "calc/lib/calc.py"}
    assert uploaded(here, *RAFT_ON_CALC) == {"p.jsonl", *CALC, *kept}


def test_a_project_that_is_an_argument_is_uploaded_without_its_secrets(here, calc):
    assert uploaded(here, "env", "mine", "calc") == {*CALC, "calc/uv.lock"}
    mine = ("prepare", "mine", "calc", "--output", "/s/p.jsonl")
    assert uploaded(here, *mine) == CALC
    assert uploaded(here, *mine, "--keep", "local.cfg") == {*CALC, "calc/local.cfg"}


def test_a_project_with_a_link_out_of_it_is_not_submitted(here, calc):
    (here / "private.txt").write_text("x")
    (calc / "link").symlink_to(here / "private.txt")
    with pytest.raises(InputError, match="calc/link: a link to a file outside of the project"):
        uploaded(here, *RAFT_ON_CALC)


def test_no_other_folder_gives_its_secrets_but_ignored_weights_go_along(here):
    write(here / "model", {".gitignore": "*.safetensors", "model.safetensors": ""} | SECRETS)
    (here / "model" / "link").symlink_to(".env")
    names = uploaded(here, "raft", "--checkpoint", "model", "--output", "/s")
    assert names == {"model/.gitignore", "model/model.safetensors"}
