"""No valid command is lost, whatever a reply quotes around it or writes inside it."""

import time

import pytest
from hypothesis import given
from hypothesis import strategies as st

from haloforge.episodes.commands import command_blocks
from haloforge.episodes.environment import command_in

README = "cat >> README.md <<'END'\n```python\nadd(1, 2)\n```\n\n```bash\nls\n```\n```\nEND"
QUOTED = "python -c \"print('''\n```python\n1\n```\n''')\""
COMMANDS = ["ls", README, QUOTED, "echo $((1 << shift))", "grep '```' a.md", "cat <<<END"]
AROUND = [
    "Some words.",
    "    x = a / b\n        ~~~~^~~~",
    "```python\nprint(1)\n```",
    "```\nan unclosed quotation",
    "Use ``` for code.",
    "",
]


@given(st.lists(st.sampled_from(AROUND)), st.sampled_from(COMMANDS), st.sampled_from(AROUND[:2]))
def test_the_command_is_found_whole(before, command, after):
    reply = "\n".join([*before, f"```bash\n{command}\n```", after])
    assert [block.code for block in command_blocks(reply, ["bash"])] == [f"{command}\n"]


@pytest.mark.parametrize(
    "reply",
    [
        "Next: ```bash\nls -l\n```",
        "1. Look:\n   ```Bash\n   ls -l\n   ```",
        "~~~bash\r\nls -l\r\n~~~",
        "```bash\nls -l```",
        "```bash ls -l```",
        "````bash title=a\nls -l\n````",
        "```\nbash\nls -l\n```",
        "<think>\n```bash\nrm a\n```\n</think>\n```bash\nls -l\n```",
    ],
)
def test_the_forms_of_a_block(reply):
    assert command_in(reply, "bash") == "ls -l\n"


def test_an_open_block_is_no_command():
    assert command_in("```bash\nrm -r bui", "bash") is None


@pytest.mark.parametrize("line", ["```bash\n", "cat <<A\n", "`", "~~~ ", "```bash\n```a\n```\n"])
def test_a_long_reply_takes_linear_time(line):
    began = time.process_time()
    command_blocks("```bash\n" + line * 30_000, ["bash"])
    assert time.process_time() - began < 10
