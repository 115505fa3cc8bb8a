"""What docs/monitoring.md says of metrics is so."""

import re

from haloforge.observe.metrics import METRICS
from tests.support.paths import ROOT


def test_the_metrics_that_the_page_names_exist():
    names = re.findall(r"`ray_(haloforge_\w+)`", (ROOT / "docs" / "monitoring.md").read_text())
    assert names and set(names) <= METRICS.keys()
