"""Small Python projects, each with one habit of real ones. Most have only the function `area`."""

from pathlib import Path
from textwrap import indent

AREA = 'def area(side):\n    """The area of a square."""\n    return side * side\n'
IMPORT = "from shapes import area\n"
PROJECT = '[project]\nname = "haloforge-shapes"\nversion = "2"\n'
OPTIONS = "[tool.pytest.ini_options]\n"
FIXTURE = "import pytest\n@pytest.fixture\ndef unit():\n    return 1\n"


def shapes(first="", fixtures="", top="", decorator=""):
    """A project whose test begins with the code `first`."""
    body = indent(f"{first}\nassert [area(3), area(4)] == [9, 16]\n", "    ")
    test = f"import os, pytest\n{IMPORT}{decorator}\ndef test_area({fixtures}):\n{body}"
    return {f"{top}shapes/__init__.py": AREA, "tests/test_area.py": test}


def with_case(path, module, base, keyword="def"):
    test = f"import {module}\n{IMPORT}class Area({module}.{base}):\n    {keyword} test_it(self):\n"
    test += "        self.assertEqual([area(3), area(4)], [9, 16])\n"
    return {"shapes/__init__.py": AREA, path: test}


def with_cases(values):
    return shapes(fixtures="x", decorator=f"@pytest.mark.parametrize('x', {values}, ids=str)")


PLAIN = {
    "async unittest": with_case("test_a.py", "unittest", "IsolatedAsyncioTestCase", "async def"),
    "unittest in a file of any name": with_case("test/squares.py", "unittest", "TestCase"),
    "a plugin that runs cases as pytest-django does": with_case("test_a.py", "unittest", "TestCase")
    | {
        "conftest.py": "from _pytest.unittest import TestCaseFunction as F\n"
        "F.runtest = lambda self: self._testcase(result=self)\n"
    },
    "ids that change": with_cases("[os.urandom(8).hex(), 1]"),
    "a test that tracing disturbs": shapes("import sys\nassert area(1) and not sys.gettrace()"),
    "ids from sets": with_cases("[set('abcdefg')]"),
    "addopts": shapes(fixtures="unit")
    | {
        "pyproject.toml": f'{OPTIONS}addopts = "-p tests.more --cov shapes -n auto tests"',
        "tests/more.py": FIXTURE,
    },
    "an entry point": shapes(fixtures="unit")
    | {
        "pyproject.toml": f'{PROJECT}[project.entry-points.pytest11]\na = "shapes.more"',
        "shapes/more.py": FIXTURE,
    },
    "a monorepo": shapes(top="libs/a/src/") | {"libs/a/pyproject.toml": PROJECT},
    "links": shapes("assert os.listdir('data') and os.path.islink('gone')")
    | {"data": Path("shapes"), "gone": Path("nowhere")},
    "a user, /tmp and a cache": shapes(
        "import getpass, pwd\nassert pwd.getpwuid(os.getuid())[0] == getpass.getuser()\n"
        "open('/tmp/a', 'w').close()\ncache.set('a/b', 1)",
        "cache",
    ),
}
NEEDING = {
    "processes": shapes("assert os.system('cd /; python -c \"import shapes\"') == 0", top="src/"),
    "loopback": shapes("import socket\nsocket.create_server(('localhost', 0)).close()"),
    "shared_memory": shapes("import multiprocessing\nmultiprocessing.Lock()"),
    "writable_tree": shapes() | {"conftest.py": "open('tests/log', 'w').close()"},
}
DJANGO = with_case("shapes/tests.py", "django.test", "TestCase") | {
    "manage.py": "import os\nos.environ.setdefault('DJANGO_SETTINGS_MODULE', 'config')\n",
    "config.py": "DATABASES = {'default': {'ENGINE': 'django.db.backends.sqlite3'}}\n",
    # Django has a module with this name and this function, which is no copy.
    "shapes/log.py": "def configure_logging():\n    print('the site has started')\n",
}
TRAPS = {
    "a.py": '''
def sign(n):
    """-1, 0 or 1."""
    return (n > 0) - (n < 0)

def halves(text):
    """The parts before and after a colon."""
    return iter(text.split(":"))

def checked(function):
    """Makes a function return None for negative numbers."""
    return lambda n: None if n < 0 else function(n)

def postage(grams):
    if grams < 0:
        raise LookupError("P31: no such weight")
    if grams > 10**6:
        raise OverflowError("nobody reads this")
    return 95 if grams <= 20 else 180
''',
    "test_a.py": """
import pytest
from a import *

shown = checked(str)

@pytest.mark.parametrize("n", [*range(-100, 0), *range(1, 100)])
def test_sign(n):
    assert sign(n) == n // abs(n)

def test_nothing():
    assert sign(0) == 0

@pytest.fixture(scope="module")
def parts():
    return [*halves("x:y")]

def test_left(parts):
    assert parts[0] == "x"

def test_right(parts):
    assert parts[1] == "y"

def test_allowed():
    assert shown(1) == "1"

def test_refused():
    assert shown(-1) is None

def test_postage():
    assert (postage(20), postage(21)) == (95, 180)
    with pytest.raises(LookupError, match="P31"):
        postage(-1)
""",
}
"""Each of the first three functions has a test that is easily missed."""
