"""How many bugs a served model fixes in mini-swe-agent and in `halo-forge solve`.

    python -m tests.perf.agent_clients mini PROBLEMS URL OUTPUT VENV [MINI_OPTION ...]
    python -m tests.perf.agent_clients solve PROBLEMS URL OUTPUT

PROBLEMS are rows with `files`, as `jobs/examples/agent_problems.py` writes them. URL is that of
`halo-forge serve`, and VENV has mini-swe-agent. Finished problems in OUTPUT are not repeated.

mini-swe-agent runs the model's commands itself. So it runs in bubblewrap, where it can write only
to its project, and reach only the server, through a Unix socket. That needs socat.
"""

import json
import subprocess
import sys
import tempfile
from collections import Counter
from contextlib import closing
from pathlib import Path
from urllib.parse import urlsplit

from haloforge.client.backends import find_backend
from haloforge.files.jsonl import read_jsonl
from haloforge.tasks.parsing import parse_problem
from haloforge.verify.edits.diffs import diff_of
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.support.shop import write_project

MAX_TURNS = 6
RELAY = 'socat TCP-LISTEN:8000,bind=127.0.0.1,fork UNIX-CONNECT:/task/socket & exec "$@"'
VARIABLES = {
    "HOME": "/tmp",
    "PATH": "/usr/bin:/bin",
    "OPENAI_API_KEY": "none",
    "MSWEA_CONFIGURED": "true",
    "MSWEA_COST_TRACKING": "ignore_errors",
    "LITELLM_LOCAL_MODEL_COST_MAP": "True",
}


def sandboxed(work, venv):
    words = ["bwrap", "--unshare-all", "--die-with-parent", "--new-session", "--cap-drop", "ALL"]
    words += ["--clearenv", "--dev", "/dev", "--proc", "/proc", "--tmpfs", "/tmp"]
    for folder in ("/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", venv):
        words += ["--ro-bind-try", folder, folder]
    for name, value in VARIABLES.items():
        words += ["--setenv", name, value]
    return [*words, "--bind", work, "/task", "--chdir", "/task/project", "sh", "-c", RELAY, "sh"]


def mini(row, url, work, venv, *options):
    """The diff, and the numbers of replies and of malformed ones."""
    model = f"openai/{find_backend(url, None).model}"
    command = [f"{venv}/bin/mini", "--yolo", "--exit-immediately", "--model", model]
    command += ["--task", row["prompt"], "--output", "/task/trajectory.json", "-c", "mini.yaml"]
    for setting in ("api_base=http://127.0.0.1:8000/v1", "temperature=0", "max_tokens=80"):
        command += ["-c", f"model.model_kwargs.{setting}"]
    command += ["-c", f"agent.step_limit={MAX_TURNS}", *options]
    relay = ["socat", f"UNIX-LISTEN:{work}/socket,fork", f"TCP:{urlsplit(url).netloc}"]
    with subprocess.Popen(relay) as outside:
        try:
            words = [*sandboxed(work, venv), *command]
            done = subprocess.run(words, input="", capture_output=True, text=True)
        finally:
            outside.terminate()
    assert (work / "trajectory.json").is_file(), done.stdout + done.stderr
    turns = json.loads((work / "trajectory.json").read_text())["messages"]
    errors = sum(turn.get("extra", {}).get("interrupt_type") == "FormatError" for turn in turns)
    valid = sum(turn["role"] == "assistant" for turn in turns)
    assert valid or errors, done.stdout + done.stderr
    before = {name: text.encode() for name, text in row["files"].items()}
    paths = {name: work / "project" / name for name in before}
    after = {name: path.read_bytes() for name, path in paths.items() if is_ordinary(path)}
    changes = {name: after.get(name) for name in before if after.get(name) != before[name]}
    return diff_of(before, changes), valid + errors, errors


def is_ordinary(path):
    return path.resolve() == path and path.is_file()


def solve(row, url, work):
    command = [sys.executable, "-m", "haloforge", "solve", row["prompt"], work / "project"]
    settings = f"rollout.max_turns={MAX_TURNS}", "rollout.temperature=0", "rollout.max_tokens=80"
    command += ["--model", url, *(word for each in settings for word in ("--set", each))]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode in (0, 1) and "--- turn 1" in done.stderr, done.stderr
    return done.stdout, done.stderr.count("--- turn "), done.stderr.count("\nFormat error: ")


def main(client, problems, url, output, *more):
    Path(output).mkdir(parents=True, exist_ok=True)
    counts = Counter()
    with closing(Verifier(VerifySettings(), {})) as verifier:
        for number, row in read_jsonl(Path(problems)):
            saved = Path(output, f"{number}.json")
            if not saved.exists():
                with tempfile.TemporaryDirectory() as work:
                    write_project(Path(work, "project"), row["files"])
                    play = {"mini": mini, "solve": solve}[client]
                    diff, replies, errors = play(row, url, Path(work).resolve(), *more)
                problem = parse_problem(row, "row").model_dump_json()
                sample = {"sample_id": "s", "problem": problem, "completion": "", "code": diff}
                outcome = verifier.verify(sample | {"finish_reason": "stop"})["outcome"]
                result = {"fixed": outcome == "passed", "replies": replies, "malformed": errors}
                saved.write_text(json.dumps(result | {"diff": diff}))
            result = json.loads(saved.read_text())
            del result["diff"]
            counts.update(result, problems=1)
            print(json.dumps({name: int(value) for name, value in counts.items()}), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
