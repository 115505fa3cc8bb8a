"""Gives shell scripts a /dev/fd, which `<(command)` needs.

The real one is a link into /proc, which sandboxes do not get. A preloaded library duplicates the
descriptor instead, so a script reaches nothing that it did not have.
"""

from pathlib import Path

from haloforge.errors import ResourceError
from haloforge.languages.language import built
from haloforge.verify.judges.judgement import last_words
from haloforge.verify.limits import compile_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings

_LIBRARY = ".descriptors.so"
PRELOADING = ("/bin/sh", "-c", f'LD_PRELOAD="$PWD/{_LIBRARY}" exec "$@"', "run")
"""Starts a command with the library."""
_built: dict[str, bytes] = {}


def descriptor_library(sandbox: Sandbox) -> dict[str, bytes]:
    """The library by its file name. Raises ResourceError if it cannot be compiled."""
    if not _built:
        source = {"main.c": Path(__file__).with_suffix(".c").read_bytes()}
        command = built("gcc -shared -fPIC -s -w -o program main.c -ldl")
        result = sandbox.run(command, source, b"", compile_limits(VerifySettings()))
        if not result.clean:
            raise ResourceError(f"shell scripts need gcc, which {last_words(result)}")
        _built[_LIBRARY] = result.stdout
    return _built
