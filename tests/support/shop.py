"""A small Python project for `data mine`, with a function for each reason to leave one out."""

FILES = {
    "pyproject.toml": '[project]\nname = "shop"\nversion = "1.2"\n'
    '[tool.pytest.ini_options]\naddopts = "--cov=shop"\n',
    ".gitignore": "notes.txt\n",
    "notes.txt": "ignored",
    ".env": "TOKEN=secret",
    "src/shop/__init__.py": "import importlib.metadata\n\n"
    'VERSION = importlib.metadata.version("shop")\n',
    "src/shop/prices.py": f'''\
import math

RATE = 0.25
DEEP = {" + ".join(["1"] * 400)}


def taxed(net):
    """The price with tax, rounded up."""
    return math.ceil(net * (1 + RATE))


def is_price(value):
    return isinstance(value, int) and value >= 0


def untested(value):
    return value - 17


def count_calls(calls=[]):
    calls.append(None)
    return len(calls)


def long_sum():
    yield {" + ".join(["1"] * 400)}
''',
    "src/shop/cart.py": '''\
from shop.prices import taxed


class Cart:
    def __init__(self):
        self.prices_in_it = []

    def total(self):
        """What all items cost, with tax."""
        return sum(map(taxed, self.prices_in_it))
''',
    "tests/test_prices.py": """\
from shop.prices import *

def test_taxed():
    assert (taxed(4), taxed(5)) == (5, 7)

def test_is_price():
    assert is_price(3)

def test_first_call():
    globals()["first"] = True

def test_second_call():
    assert count_calls() == 1 and first

def test_long_sum():
    assert [*long_sum()] == [400]
""",
    "tests/test_cart.py": """\
import unittest
from shop.cart import Cart

class CartTest(unittest.TestCase):
    def test_total(self):
        cart = Cart()
        self.assertEqual(cart.total(), 0)
        cart.prices_in_it += [4, 8]
        self.assertEqual(cart.total(), 15)
""",
}


def write_project(folder, files=FILES):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        if isinstance(text, str):
            (folder / name).write_text(text)
        else:
            (folder / name).symlink_to(text)
    return folder
