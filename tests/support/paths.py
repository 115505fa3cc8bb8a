"""Where tests find the checkout and their data."""

import os
from pathlib import Path

ROOT = Path(__file__).parents[2]
FIXTURES = ROOT / "tests" / "data"
"""Files that tests of several packages read."""
DATA = Path(os.environ.get("HALOFORGE_TEST_DATA", ROOT.parent / "shared" / "data"))
"""Public data sets, which are not in the repository. Tests that need a missing one are skipped."""
