"""Fetches `smollm2-135m` for the tests, or says in one line why it cannot."""

import sys

from haloforge.errors import HaloforgeError
from haloforge.model.bases import CPU_DEFAULT_MODEL, resolve_base

if __name__ == "__main__":
    try:
        resolve_base(CPU_DEFAULT_MODEL)
    except HaloforgeError as error:
        sys.exit(f"error: {error}")
