"""Stands in for a strong model, so that an agent's training can be rehearsed without one.

    python scripted_teacher.py bugs.jsonl [--port 8001]

It serves OpenAI's chat API on this machine. For each bug of `halo-forge data mine --kind bugs`, it
prints the faulty lines, undoes the problem's `setup_patch` and submits. It never searches for a
bug, so its episodes teach a model to use the tool, but not to debug.
"""

import argparse
import json
import re
import shlex
import sys
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import groupby
from pathlib import Path
from typing import Any

from haloforge.episodes.shell import SUBMIT
from haloforge.errors import InputError
from haloforge.files.jsonl import read_jsonl
from haloforge.tasks.patches import SHOWN_BUG

MODEL = "scripted-teacher"
_HUNK_HEADER = re.compile(r"^@@ \S+ \+(\d+).*\n", re.M)


def edits_that_undo(patch: str) -> dict[int, str]:
    """Returns sed's commands that undo a diff of one file, by the first line of each change."""
    edits = {}
    _, *parts = _HUNK_HEADER.split(patch)
    for start, hunk in zip(parts[::2], parts[1::2], strict=True):
        number = int(start)
        lines = [line for line in hunk.split("\n") if line.startswith((" ", "+", "-"))]
        for is_context, group in groupby(lines, key=lambda line: line[0] == " "):
            run = list(group)
            original = [line[1:] for line in run if line[0] == "-"]
            count = len(run) - len(original)
            if not is_context:
                edits[number] = _replacement(number, count, original)
            number += count
    return edits


def _replacement(first: int, count: int, lines: list[str]) -> str:
    """Returns sed's command that puts `lines` in place of `count` lines."""
    text = "".join("\\\n" + line.replace("\\", "\\\\") for line in lines)
    if not count:
        return f"{first - 1}a{text}" if first > 1 else f"1i{text}"
    address = f"{first},{first + count - 1}" if count > 1 else str(first)
    return f"{address}c{text}" if lines else f"{address}d"


def commands_for(path: str, patch: str) -> list[str]:
    edits = edits_that_undo(patch)
    return [
        shlex.join(["sed", "-n", f"{min(edits)},{max(edits) + 1}p", path]),
        shlex.join(["sed", "-i", "\n".join(edits.values()), path]),
        f"echo {SUBMIT}",
    ]


def read_scripts(bugs: Path) -> dict[str, list[str]]:
    """Returns the commands by task. If two bugs fail in the same words, only one is fixed."""
    scripts: dict[str, list[str]] = {}
    for line, row in read_jsonl(bugs):
        task = row.get("prompt", "").rpartition(SHOWN_BUG)[0].strip()
        if not (task and row.get("setup_patch")):
            raise InputError(f"{bugs}, line {line}: expected a problem of `data mine --kind bugs`")
        if task in scripts:
            warning = "an earlier bug has the same failure, so the teacher cannot fix this one"
            print(f"{bugs}, line {line}: {warning}", file=sys.stderr)
            continue
        scripts[task] = commands_for(row["solution_files"][0], row["setup_patch"])
    return scripts


class Teacher(BaseHTTPRequestHandler):
    def __init__(self, scripts: dict[str, list[str]], *arguments: Any) -> None:
        self._scripts = scripts
        super().__init__(*arguments)

    def do_GET(self) -> None:
        self._send({"object": "list", "data": [{"id": MODEL, "object": "model"}]})

    def do_POST(self) -> None:
        messages = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["messages"]
        prompt = next(turn["content"] for turn in messages if turn["role"] == "user")
        commands = next((each for task, each in self._scripts.items() if prompt.endswith(task)), [])
        turn = sum(each["role"] == "assistant" for each in messages)
        if turn >= len(commands):
            error = {"message": "The script knows only the bugs of its file, with native calls."}
            self._send({"error": error}, HTTPStatus.BAD_REQUEST)
            return
        function = {"name": "bash", "arguments": json.dumps({"command": commands[turn]})}
        call = {"id": f"call_{turn}", "type": "function", "function": function}
        message = {"role": "assistant", "content": None, "tool_calls": [call]}
        choice = {"index": 0, "message": message, "finish_reason": "tool_calls"}
        self._send({"object": "chat.completion", "model": MODEL, "choices": [choice]})

    def _send(self, body: dict[str, Any], status: HTTPStatus = HTTPStatus.OK) -> None:
        content = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)


def main() -> None:
    parser = argparse.ArgumentParser(description="Serves a scripted teacher for mined bugs.")
    parser.add_argument("bugs", type=Path, help="The output of `data mine --kind bugs`.")
    parser.add_argument("--port", type=int, default=8001, help="The port, or 0 for any free one.")
    options = parser.parse_args()
    try:
        handler = partial(Teacher, read_scripts(options.bugs))
        server = ThreadingHTTPServer(("127.0.0.1", options.port), handler)
    except (InputError, OSError) as error:
        parser.exit(2, f"{error}\n")
    print(f"The teacher is at http://127.0.0.1:{server.server_port}/v1", flush=True)
    with server, suppress(KeyboardInterrupt):
        server.serve_forever()


if __name__ == "__main__":
    main()
