"""Writes the change between two trees in each edit format, without the code under test."""

import difflib
import re
import subprocess

BOM = "\ufeff"


def difference(old, new):
    return {path: new.get(path) for path in sorted(old | new) if old.get(path) != new.get(path)}


def shown(content):
    """The lines of a file as a model sees them."""
    text = content.decode().removeprefix(BOM).replace("\r\n", "\n")
    return [f"{line}\n" for line in text.removesuffix("\n").split("\n")] if text else []


def block(path, text):
    fence = "`" * max([3, *(len(run) + 1 for run in re.findall(r"(?m)^ {0,3}(`+)", text))])
    return f"{path}\n{fence}\n{text}{fence}\n\n"


def occurrences(lines, part):
    return sum(
        lines[at : at + len(part)] == part for at, line in enumerate(lines) if line == part[0]
    )


def steps(old, new):
    """For each change in turn, the context above it, its old and new lines, and the context below.
    The context is the least with which the old lines occur once."""
    for tag, start, end, at, stop in difflib.SequenceMatcher(None, old, new).get_opcodes():
        if tag == "equal":
            continue
        current = new[:at] + old[start:]
        for size in range(1, len(current) + 2):
            above = new[max(0, at - size) : at]
            below = old[end : end + size]
            search = above + old[start:end] + below
            if "".join(search).strip() and occurrences(current, search) == 1:
                break
        yield above, old[start:end], new[at:stop], below


def as_whole_file(path, old, new):
    return block(path, "".join(shown(new)) if old else new.decode())


def as_search_replace(path, old, new):
    changes = steps(shown(old), shown(new)) if old else [([], [], [new.decode()], [])]
    lines = []
    for above, removed, added, below in changes:
        lines += ["<<<<<<< SEARCH\n", *above, *removed, *below, "=======\n"]
        lines += [*above, *added, *below, ">>>>>>> REPLACE\n"]
    return block(path, "".join(lines))


def as_apply_patch(path, old, new):
    if new is None:
        lines = [f"*** Delete File: {path}\n"]
    elif not old:
        lines = [f"*** Add File: {path}\n", re.sub(r"[^\n]*\n", r"+\g<0>", new.decode())]
    else:
        lines = [f"*** Update File: {path}\n"]
        for step in steps(shown(old), shown(new)):
            lines.append("@@\n")
            lines += [mark + line for mark, part in zip(" -+ ", step, strict=True) for line in part]
    return "".join(["*** Begin Patch\n", *lines, "*** End Patch\n\n"])


def as_model_diff(path, old, new):
    """A fenced diff of the text that a model sees, so without marks and carriage returns."""
    if old:
        texts = [
            each.decode().removeprefix(BOM).replace("\r\n", "\n") for each in (old, new or b"")
        ]
    else:
        texts = ["", (new or b"").decode()]
    before, after = (re.findall(r"[^\n]*\n|[^\n]+", text) for text in texts)
    lines = [
        "--- /dev/null\n" if old is None else f"--- a/{path}\n",
        "+++ /dev/null\n" if new is None else f"+++ b/{path}\n",
    ]
    for line in [*difflib.unified_diff(before, after)][2:]:
        lines.append(line if line.endswith("\n") else f"{line}\n\\ No newline at end of file\n")
    return "".join(["```diff\n", *lines, "```\n\n"])


WRITERS = {
    "whole files": as_whole_file,
    "search and replace": as_search_replace,
    "apply_patch": as_apply_patch,
    "diff": as_model_diff,
}


def written(name, old, new):
    """A completion in one format. Whole files and SEARCH blocks delete no file, so a diff does."""
    parts = []
    for path, content in difference(old, new).items():
        writer = as_model_diff if content is None and name != "apply_patch" else WRITERS[name]
        parts.append(writer(path, old.get(path), content))
    return "".join(parts)


def git(folder, *words, text=""):
    done = subprocess.run(["git", *words], cwd=folder, input=text.encode(), capture_output=True)
    return done.stdout if done.returncode == 0 else None
