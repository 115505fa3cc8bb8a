"""Prints the findings of `halo-forge doctor` as text."""

import textwrap
from collections import Counter
from collections.abc import Sequence

from rich.console import Console
from rich.text import Text

from haloforge.console.sanitize import one_line
from haloforge.doctor.finding import Finding, Status

_STATUS_LABELS = {Status.OK: "ok", Status.WARNING: "warning", Status.FAULT: "FAULT"}
_STYLES = {Status.OK: "green", Status.WARNING: "yellow", Status.FAULT: "bold red"}
_MIN_TEXT_WIDTH = 40


def print_findings(console: Console, findings: Sequence[Finding]) -> None:
    """Prints each finding with its advice below it, and then the number of findings by status.

    Advice is not wrapped, so that its commands can be copied.
    """
    status_width = max(map(len, _STATUS_LABELS.values()))
    name_width = max(len(each.name) for each in findings)
    gap = "  "  # This follows both the status and the name.
    indent = " " * (status_width + name_width + 2 * len(gap))
    for each in findings:
        width = max(_MIN_TEXT_WIDTH, console.width - len(indent))
        first, *rest = textwrap.wrap(
            one_line(each.found), width, break_long_words=False, break_on_hyphens=False
        ) or [""]
        status = (_STATUS_LABELS[each.status].ljust(status_width), _STYLES[each.status])
        lines = [Text.assemble(status, f"{gap}{each.name.ljust(name_width)}{gap}{first}")]
        lines += [Text(f"{indent}{line}") for line in rest]
        advice = (each.advice or "").splitlines()
        lines += [Text(f"{indent}-> {one_line(line)}", "cyan") for line in advice]
        for line in lines:
            console.print(line, soft_wrap=True)
    counts = Counter(each.status for each in findings)
    parts = [
        f"{counts[status]} {word}" for status, word in _STATUS_LABELS.items() if counts[status]
    ]
    console.print(Text(f"\n{len(findings)} checks: {', '.join(parts)}"), soft_wrap=True)
