"""Writes the task of `agent.yaml`.

    python jobs/examples/agent_problems.py FOLDER [MINI_YAML]

The bugs are made from templates, and are easy enough for a model with 135M parameters: a wrong
constant, a misspelled name or a wrong operator in one of three modules. The test bugs use other
words than the training bugs. A script stands in for the teacher: it searches, edits and submits.

So small a model works only with prompts that it has seen. MINI_YAML is a configuration file of
mini-swe-agent, and adds 32 episodes that begin with its prompt.
"""

import json
import platform
import random
import sys
from contextlib import closing
from pathlib import Path
from typing import Any, NamedTuple

import yaml
from jinja2 import StrictUndefined, Template

from haloforge.config import load_settings
from haloforge.episodes.episode import Episode, EpisodeSetup
from haloforge.episodes.shell import SUBMIT
from haloforge.rollout.settings import sampling_of
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.tools import ToolCall, episode_row
from haloforge.verify.verifier import Verifier

TRAIN_WORDS = (
    "price count width height speed delay weight limit score level depth margin offset rate size "
    "total budget length volume radius amount factor period balance charge distance energy force "
    "income load mass power range salary tax value wage area cost"
)
TEST_WORDS = (
    "angle bonus credit discount duration fee gain interest payment pressure profit quota refund "
    "stock target weeks"
)
SIZES = {"sft": 64, "mini": 32, "train": 64, "test": 24}


class Bug(NamedTuple):
    """`query` finds the line in which `wrong` must become `right`."""

    task: str
    query: str
    wrong: str
    right: str


def problem(words: list[str], draw: random.Random) -> tuple[dict[str, Any], list[str]]:
    """A row, and the commands that fix its bug."""
    name, first, second, constant, module, *others = draw.sample(words, 7)
    function, constant = f"get_{name}", f"MAX_{constant.upper()}"
    number, other_number = draw.sample(range(2, 100), 2)
    sign, other_sign = draw.sample("+-/%", 2)
    typo = first[0] + first[2] + first[1] + first[3:] + "s"
    result = f"{first} {sign} {second}"
    bug = draw.choice(
        [
            Bug(
                task=f"{constant} has the wrong value. It should be {number}.",
                query=constant,
                wrong=f"{constant} = {other_number}",
                right=f"{constant} = {number}",
            ),
            Bug(
                task=f"{function} fails with NameError: name '{typo}' is not defined.",
                query=f"def {function}",
                wrong=f"return {typo}",
                right=f"return {first}",
            ),
            Bug(
                task=f"{function} uses the wrong operator. It should use {sign}.",
                query=f"def {function}",
                wrong=f"{first} {other_sign} {second}",
                right=result,
            ),
        ]
    )
    path = f"app/{module}.py"
    source = f"{constant} = {number}\ndef {function}({first}, {second}):\n    return {result}\n"
    check = f"assert ({constant}, {function}(17, 5)) == ({number}, 17 {sign} 5)"
    row = {
        "prompt": bug.task,
        "judge": "patch",
        "files": {f"app/{each}.py": f"MIN_{each.upper()} = 1\n" for each in others}
        | {path: source.replace(bug.right, bug.wrong)},
        "hidden_files": {
            "test_app.py": f"from app.{module} import *\n\ndef test():\n    {check}\n"
        },
        "test_command": "pytest test_app.py",
    }
    search = f"grep -r -A1 '{bug.query}' app"
    return row, [search, f"sed -i 's|{bug.wrong}|{bug.right}|' {path}", f"echo {SUBMIT}"]


def demonstration(
    row: dict[str, Any], commands: list[str], verifier: Verifier, setup: EpisodeSetup
) -> dict[str, Any]:
    with closing(Episode(parse_problem(row, "row"), verifier, setup)) as episode:
        for command in commands:
            episode.step("", calls=[ToolCall("", "bash", json.dumps({"command": command}))])
    return episode_row(episode.messages)


def write(path: Path, rows: list[dict[str, Any]]) -> None:
    path.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    print(f"{path}: {len(rows)} rows")


def problems(part: str) -> list[tuple[dict[str, Any], list[str]]]:
    words = (TEST_WORDS if part == "test" else TRAIN_WORDS).split()
    draw = random.Random(part)
    return [problem(words, draw) for _ in range(SIZES[part])]


def mini_prompt(mini_yaml: Path, task: str) -> list[dict[str, str]]:
    """The turns with which mini-swe-agent begins on this machine."""
    agent = yaml.safe_load(mini_yaml.read_text())["agent"]
    values = platform.uname()._asdict() | {"task": task}
    templates = {"system": agent["system_template"], "user": agent["instance_template"]}
    return [
        {"role": role, "content": Template(text, undefined=StrictUndefined).render(values)}
        for role, text in templates.items()
    ]


def main(folder: Path, mini_yaml: Path | None = None) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for part in ("train", "test"):
        # Two bugs can have the same task, from which an id would be derived.
        numbered = enumerate(problems(part))
        rows = [{"problem_id": f"{part}-{number}"} | row for number, (row, _) in numbered]
        write(folder / f"{part}.jsonl", rows)
    settings = load_settings(Path(__file__).with_name("agent.yaml"))
    config = sampling_of(settings.rollout).episodes
    assert config is not None
    setup = EpisodeSetup(config)
    with closing(Verifier(settings.verify, {})) as verifier:
        episodes = [demonstration(*each, verifier, setup) for each in problems("sft")]
        if mini_yaml:
            for row, commands in problems("mini"):
                episode = demonstration(row, commands, verifier, setup)
                episode["messages"][:1] = mini_prompt(mini_yaml, row["prompt"])
                episodes.append(episode)
    write(folder / "episodes.jsonl", episodes)


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
