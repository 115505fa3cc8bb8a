"""Makes commands that run haloforge's own code in a project's Python, which may be 3.6.

The modules that these commands contain can import only each other and the standard library.
"""

import functools
import inspect
from types import ModuleType

from haloforge.sandbox.places import PYTHON, Places

OLDEST_PYTHON = (3, 6)
# The modules are removed again, since the project under test may be haloforge itself.
_LOAD = """
import sys, types
loaded = {{}}
for name, text in {texts!r}:
    loaded[name] = sys.modules[name] = types.ModuleType(name)
    exec(text, vars(loaded[name]))
for name in loaded:
    del sys.modules[name]
sys.exit(loaded[name].{call})
"""
# A new interpreter searches its working folder and PYTHONPATH before the standard library.
_AS_THE_SPAWNER = """
import sys
sys.path[:] = [path for path in sys.path if path.startswith((sys.prefix, sys.base_prefix))]
system = [at for at, path in enumerate(sys.path) if "packages" in path] + [len(sys.path)]
sys.path[system[0]:system[0]] = {libraries!r}
import site
site.setquit()
site.sethelper()
"""


def python_command(code: str, places: Places) -> tuple[str, ...]:
    """The command that runs `code` in the Python of `places`, with its environment's libraries."""
    if not places.has_old_python():
        return (*PYTHON, "-c", code)
    libraries = [path for name, path in places.variables if name == "PYTHONPATH"]
    options = ["-B", "-s", "-X", "utf8", *([] if places.system_packages else ["-S"])]
    code = _AS_THE_SPAWNER.format(libraries=libraries) + code
    return (*places.interpreter().command, *options, "-c", code)


@functools.cache
def calling(call: str, *modules: ModuleType) -> str:
    """A program that loads `modules` in their order, and exits with `call` in the last one."""
    texts = [(module.__name__, inspect.getsource(module)) for module in modules]
    return _LOAD.format(texts=texts, call=call)
