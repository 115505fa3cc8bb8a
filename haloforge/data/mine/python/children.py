"""Traces the Python processes that a test starts, and appends each new branch to a file.

It runs in the sandbox at the start of each such process, so it imports as little as possible.
"""

import os
import sys
from types import FrameType

_OPTIMIZED, _WATCHED_LINES = 1, 5000


def trace(root: str, log: str) -> None:
    """Writes lines of a function's first line, a branch and its file, for files below `root`."""
    seen: set[tuple[int, int, str]] = set()
    lines: dict[tuple[int, str], int] = {}

    def called(frame: FrameType, event: str, argument: object) -> object:
        code, before = frame.f_code, 0
        key = code.co_firstlineno, code.co_filename
        if not (code.co_flags & _OPTIMIZED and key[1].startswith(root)):
            return None

        def stepped(frame: FrameType, event: str, value: object) -> object:
            nonlocal before
            now = frame.f_lineno or 0 if event == "line" else int(event == "exception")
            step, before = (key[0], before << 20 | now, key[1]), now
            lines[key] = lines.get(key, 0) + 1
            frame.f_trace_lines = lines[key] <= _WATCHED_LINES
            if step not in seen:  # at once, since the process may be killed
                seen.add(step)
                file = os.open(log, os.O_WRONLY | os.O_APPEND)
                os.write(file, "{} {} {}\n".format(*step).encode())
                os.close(file)
            return stepped

        return stepped if lines.get(key, 0) <= _WATCHED_LINES else None

    sys.settrace(called)  # type: ignore[arg-type]
