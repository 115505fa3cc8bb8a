"""Writes the task of `agent.yaml` into the folder that its argument names.

The bugs are made from templates, and are easy enough for a model with 135M parameters: a wrong
constant, a misspelled name or a wrong operator in one of three modules. The test bugs use other
words than the training bugs. A script stands in for the teacher: it searches, edits and submits.
"""

import json
import random
import sys
from contextlib import closing
from pathlib import Path
from typing import Any, NamedTuple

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
SIZES = {"sft": 64, "train": 64, "test": 24}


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


def main(folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    settings = load_settings(Path(__file__).with_name("agent.yaml"))
    config = sampling_of(settings.rollout).episodes
    assert config is not None
    for part, size in SIZES.items():
        words = (TEST_WORDS if part == "test" else TRAIN_WORDS).split()
        draw = random.Random(part)
        made = [problem(words, draw) for _ in range(size)]
        if part != "sft":
            write(folder / f"{part}.jsonl", [row for row, _ in made])
            continue
        with closing(Verifier(settings.verify, {})) as verifier:
            rows = [demonstration(*each, verifier, EpisodeSetup(config)) for each in made]
        write(folder / "episodes.jsonl", rows)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
