"""What docs/monitoring.md says of metrics is so."""

from haloforge.observe.metrics import METRICS
from tests.support.paths import ROOT


def test_the_page_has_each_metric_and_no_other():
    text = (ROOT / "docs" / "monitoring.md").read_text()
    rows = [line for line in text.splitlines() if line.startswith("| `haloforge_")]
    expected = [
        f"| `{name}`{'*' if kind.now else ''} | {kind.kind} | "
        f"{', '.join(f'`{tag}`' for tag in kind.tags)} | {kind.says} |"
        for name, kind in METRICS.items()
    ]
    assert rows == expected
