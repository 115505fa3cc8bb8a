"""Small files give the same rows in this process as through Ray Data."""

import pytest

from haloforge.files import streams
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
COMMANDS = {
    "prepare": ("prepare", "--dataset", "IN", "--output", "OUT/train.jsonl"),
    "split": ("split", "IN", "--output", "OUT"),
    "prompts": ("prompts", "IN", "--output", "OUT/prompts.jsonl"),
    "validate": ("validate", "IN", "--no-references", "--fix", "OUT/good.jsonl"),
}


@pytest.mark.parametrize("name", COMMANDS)
def test_the_rows_are_the_same(name, tmp_path, monkeypatch, local_ray, here):
    rows = [
        {"id": n, "prompt": f"Print {n % 1100} in C++.", "tests": [["", str(n)]]}
        for n in range(1200)
    ]
    source = str(jsonl(tmp_path / "rows.jsonl", rows))

    def written(folder):
        words = (word.replace("OUT", str(tmp_path / folder)) for word in COMMANDS[name])
        here("data", *(source if word == "IN" else word for word in words))
        return {path.name: path.read_text() for path in (tmp_path / folder).glob("*.jsonl")}

    with_ray = written("ray")
    monkeypatch.setattr(streams, "has_ray", lambda: False)
    monkeypatch.setattr(streams, "read_rows", None)
    assert written("alone") == with_ray != {}
