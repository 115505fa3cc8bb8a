"""The commands of each tutorial as they are written, in an empty folder and with a tiny model."""

import json
import os
import re
import shlex
import subprocess
import sys
from contextlib import contextmanager

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from haloforge.benchmark.results import read_result
from tests.support.builders.set_rows import COTS
from tests.support.builders.tiny import make_scripted_model
from tests.support.episodes import SUBMITS, make_agent_model, tagged
from tests.support.fakes.dataset_hub import dataset_hub
from tests.support.paths import ROOT
from tests.support.runs import jsonl
from tests.support.servers.serving import served
from tests.support.shop import write_project

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
PIPELINE, CPP, OWN, SQL, AGENT = (
    (ROOT / "docs" / f"tutorial-{name}.md").read_text()
    for name in ("pipeline", "cpp", "own-problems", "sql", "agent")
)
# Each cycle starts a trainer, and two show what five do.
CPP = CPP.replace("--cycles 5", "--cycles 2").replace("cycle_5_", "cycle_2_")
SMALL = (
    *("rollout.engine=transformers", "rollout.max_tokens=16", "rollout.max_model_len=512"),
    *("train.max_length=512", "train.workers=1", "rollout.engines=1", "ray.num_cpus=2"),
    *("benchmark.resamples=100", "rollout.kv_cache_gb=0.1"),
    "rollout.dtype=float32",  # in bf16 the engines would restart for so small an update
)
BASES = ("smollm2-135m", "granite-350m", "Qwen/Qwen2.5-Coder-7B-Instruct")


def commands(text, program="halo-forge"):
    lines = re.findall(rf"^ {{4}}{program} (.*)$", text.replace("\\\n", ""), re.M)
    return [shlex.split(line) for line in lines]


def follow(steps, folder, model, small=SMALL, **environment):
    """Runs the commands in `folder`, with `model` in place of the tutorial's."""
    for words in steps:
        words = [str(model) if word in BASES else word for word in words]
        settings = () if words[0] in ("data", "plan") else small
        if settings and "--model" not in words:
            settings += (f"model={model}",)
        done = subprocess.run(
            [sys.executable, "-m", "haloforge", *words, *(f"--set={each}" for each in settings)],
            cwd=folder,
            env={**os.environ, **environment},
            capture_output=True,
            text=True,
            timeout=800,
        )
        assert done.returncode == 0, f"{words}: {done.stderr}"


def write_files(page, folder, config):
    """Saves the page's settings and its script, and runs the script."""
    [[script]] = commands(page, "python")
    for language, name in (("python", script), ("yaml", config)):
        [text] = re.findall(rf"^```{language}\n(.*?)^```", page.split("````")[0], re.S | re.M)
        (folder / name).write_text(text)
    subprocess.run([sys.executable, script], cwd=folder, check=True)


def results(folder):
    return [read_result(path) for path in sorted(folder.glob("*/results.json"))]


def test_the_full_pipeline_from_rust_problems_to_three_compared_models(tmp_path):
    """A few problems stand in for the public data, whose script has its own tests."""
    steps = commands(PIPELINE.partition("\n## 5.")[0])
    assert steps == commands((ROOT / "README.md").read_text())[: len(steps)]
    # The second program is right too, once the compiler has fixed its index.
    start = '```rust\nfn main() { let at: isize = 0; let v = vec![1]; println!("{}", v['
    model = make_scripted_model(tmp_path / "tiny", start, ["0]); }\n```", "at]); }\n```"])
    data = tmp_path / "data" / "rust"
    data.mkdir(parents=True)
    for name in ("train", "validation", "test"):
        problem = {"language": "rust", "tests": [{"stdin": "", "stdout": "1\n"}]}
        jsonl(data / f"{name}.jsonl", [problem | {"prompt": f"{name} {n}"} for n in range(4)])
    answer = f"{start}0]); }}\n```"
    jsonl(data / "sft.jsonl", [{"prompt": f"sft {n}", "completion": answer} for n in range(4)])

    short = ("raft.cycles=2", "raft.problems_per_cycle=4", "raft.steps_per_cycle=1")
    follow(steps, tmp_path, model, (*SMALL, *short, "benchmark.max_tokens=16"))

    cycles = json.loads((tmp_path / "models" / "raft" / "raft_statistics.json").read_text())
    assert [cycle["training"]["rows"] for cycle in cycles] == [4, 4]
    # A run that no cycle improved stands for the SFT model, which is measured once.
    best = json.loads((tmp_path / "models" / "raft" / "best.json").read_text())
    assert len(results(tmp_path / "scores")) == (3 if best["model"] else 2)


@pytest.mark.parametrize(
    ("heading", "run", "scores"),
    [("On a CPU", "raft", "cpp-benchmark"), ("On GPUs", "qwen-raft", "qwen-benchmark")],
)
def test_cpp_from_the_hub_to_three_compared_models(heading, run, scores, tmp_path):
    # The first program passes the tests of COTS, and the second does not compile.
    start = "```cpp\n#include <iostream>\nint main() { int n; std::cin >> n; std::cout << "
    model = make_scripted_model(tmp_path / "tiny", start, ["2 * n; }\n```", "2 * m; }\n```"])
    place = tmp_path / "hub" / "open-r1" / "codeforces-cots" / "solutions_decontaminated"
    place.mkdir(parents=True)
    names = [f"{contest}/A" for contest in range(16)]
    rows = [COTS | {"id": n, "aliases": [n], "description": f"Double {n}."} for n in names]
    pq.write_table(pa.Table.from_pylist(rows), place / "train-0.parquet")

    section = CPP.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    with dataset_hub(tmp_path / "hub") as (hub, _):
        stand_in = {"HF_ENDPOINT": hub, "HF_HOME": str(tmp_path / "home"), "NO_PROXY": "127.0.0.1"}
        follow(commands(section), tmp_path, model, **stand_in)

    cycles = json.loads((tmp_path / "models" / run / "raft_statistics.json").read_text())
    assert len(cycles) == 2 and all(cycle["training"]["rows"] for cycle in cycles)
    measured = results(tmp_path / "runs" / scores)
    assert len({each.policy for each in measured}) == 3
    assert all({"run_rate", "pass@1"} <= set(each.measures) for each in measured)


def test_own_problems_from_a_file_to_a_served_model(tmp_path):
    # It solves the problems of one group, and the references teach the others.
    answer = "```python\ndef pick(numbers):\n    return [x for x in numbers if x > "
    model = make_scripted_model(tmp_path / "tiny", answer, ["3]\n```", "5]\n```"])
    write_files(OWN, tmp_path, config="my.yaml")
    *steps, serve = commands(OWN)
    assert serve[:2] == ["serve", "--model"]
    follow(steps, tmp_path, model)
    assert len({each.policy for each in results(tmp_path / "runs" / "mine")}) == 2

    [(address, *request)] = commands(OWN, "curl")
    with served(serve[2:], tmp_path / "log", "rollout.kv_cache_gb=0.1", folder=tmp_path) as server:
        address = address.replace("http://127.0.0.1:8000/v1", server.address)
        reply = subprocess.check_output(["curl", "--noproxy", "127.0.0.1", address, *request])
    assert json.loads(reply)["model"].split(":")[1] == "cycle_2_final"
    assert "def pick" in json.loads(reply)["choices"][0]["message"]["content"]


def test_own_database_from_questions_to_a_measured_model(tmp_path):
    """It ends before the export, which export/test_real_servers.py tries in Ollama."""
    answer = "```sql\nSELECT name FROM "
    model = make_scripted_model(tmp_path / "tiny", answer, ["items\n```", "nothing\n```"])
    write_files(SQL, tmp_path, config="shop.yaml")
    validate, split, pipeline = commands(SQL.partition("## 3.")[0])
    # Neither query is right, but one of them runs.
    scripted = "--set=raft.partial_credit=0.15", "--set=sft.learning_rate=1e-6"
    follow([validate, split, [*pipeline, *scripted]], tmp_path, model)
    assert len({each.policy for each in results(tmp_path / "runs/shop/benchmark")}) == 3


@contextmanager
def scripted_teacher(folder):
    """Starts the agent tutorial's teacher on a free port, and yields its address."""
    [[script, *arguments]] = commands(AGENT, "python")
    command = [sys.executable, ROOT / "jobs" / "examples" / script, *arguments, "--port=0"]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline().split()[-1]
        finally:
            process.terminate()


def test_agent_from_a_repository_to_a_measured_model(tmp_path):
    """It ends before the model is served, which serve/test_tool_calls.py covers."""
    files = {}
    for n in range(2, 6):
        files[f"m{n}.py"] = f"def f(a):\n    return a * {n}\n"
        files[f"test_m{n}.py"] = f"from m{n} import f\n\ndef test():\n    assert f(7) == {7 * n}\n"
    write_project(tmp_path / "toolz-1.2.0", files)
    (tmp_path / "agent.yaml").write_text(re.search(r"```yaml\n(.*?)```", AGENT, re.S)[1])
    # Half of its episodes fix every bug, and the others submit without a change.
    fix = 'for n in 2 3 4 5; do echo "def f(a): return a * $n" > m$n.py; done'
    model = make_agent_model(tmp_path / "tiny", tagged("true"), [tagged(fix), tagged(SUBMITS)])
    small = (
        *(each for each in SMALL if not each.endswith("=512")),
        *("rollout.max_model_len=2048", "train.max_length=2048"),
        *("sft.epochs=1", "sft.learning_rate=1e-6"),
    )

    mine, record, *steps = commands(AGENT.partition("## 6.")[0])
    follow([mine], tmp_path, model)
    with scripted_teacher(tmp_path) as address:
        record[record.index("--model") + 1] = address
        follow([record], tmp_path, model, small=())
    assert len((tmp_path / "teacher" / "episodes.jsonl").read_text().splitlines()) == 3
    follow(steps, tmp_path, model, small=small)
    assert len({each.policy for each in results(tmp_path / "scores")}) == 2
