"""Fetches `smollm2-135m` for the tests, or says in one line why it cannot."""

import sys

from haloforge.errors import HaloforgeError
from haloforge.model.bases import BUNDLED, resolve_base

if __name__ == "__main__":
    try:
        resolve_base(BUNDLED)
    except HaloforgeError as error:
        sys.exit(f"error: {error}")
