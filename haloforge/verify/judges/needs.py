"""Recognises tests that need something the judge cannot provide, such as shared files or a missing
library. The problem is then suspected, and `verify/faults.py` decides whether it is at fault.

Python tests and their solution run in separate sandboxes, so they cannot see each other's files.
"""

import ast
import re

from haloforge.languages.python_parser import parse_module

# pytest's fixtures for temporary folders.
FILE_FIXTURES = {"tmp_path", "tmpdir", "tmp_path_factory", "tmpdir_factory"}
# Matches the name of a function with which tests create, read or look for files.
FILE_CALLS = re.compile(
    r"open|mk[ds]temp|(?:Named)?Temporary(?:File|Directory)|(?:read|write)_(?:text|bytes)|exists"
    r"|is_?(?:file|dir)|listdir|iterdir|r?glob|getsize|makedirs|mkdir|touch"
    r"|(?:to|read)_(?:csv|excel|parquet|pickle)"
)
# Matches a word that suggests that a solution uses files.
USES_FILES = re.compile(
    r"\b(?:open|pathlib|Path|os|shutil|glob|tempfile|zipfile|tarfile|sqlite3|fileinput|logging"
    r"|(?:read|write)_\w+|to_(?:csv|json|excel|parquet|pickle)|save(?:fig|txt)?|loadtxt"
    r"|exists|is_file|is_dir|iterdir|rglob)\b"
)
# Matches the error for a missing library in each language, and captures the library's name.
MISSING = re.compile(
    r"fatal error: '?([\w./+-]+)'?(?:: No such file| file not found)"  # GCC and Clang
    r"|Cannot find (?:module|package) '([^'\n]+)'"  # Node
    r"|error: package ([\w.]+) does not exist"  # Java
    r"|(?:cannot find package \"|package )([\w./-]+)(?:\" in| is not in)"  # Go
    r"|(?:crate(?: or module| for)?|unresolved import) `(\w+)"  # Rust
    r"|No module named '(\w+)"  # Python
    r"|module '([\w.]+)' not found|cannot load such file -- ([\w/]+)"  # Lua and Ruby
    r"|CS0246: The type or namespace name [`'](\w+)"  # C#
)


def shares_files(test_code: str, code: str) -> bool:
    """Returns whether both the Python tests and the solution use the file system. Mocked file
    access in the tests does not count."""
    if not USES_FILES.search(code):
        return False
    for node in ast.walk(parse_module(test_code)):
        if isinstance(node, ast.arg) and node.arg in FILE_FIXTURES:
            return True
        if isinstance(node, ast.Call):
            name = getattr(node.func, "id", "") or getattr(node.func, "attr", "")
            if FILE_CALLS.fullmatch(name):
                return True
    return False


def missing_library(output: str, test_code: str) -> str:
    """Returns the library that `output` reports as missing if the tests import it, or else an empty
    string."""
    for match in MISSING.finditer(output):
        library = match[match.lastindex or 0]  # Only the group of one language has matched.
        name = re.escape(library)
        # Matches a line that imports the library, such as `import NAME` or `#include <NAME>`.
        imports = (
            rf"^\s*(?:\#\s*include|import|from|use|using|extern crate)\b[^\n]*(?<![\w:]){name}\b"
        )
        # Matches the name in quotes, as in `require("NAME")`, or in a Rust attribute
        # `#[NAME::test]`.
        quoted = rf"(?:\brequire\s*\(?|\bfrom|^)\s*['\"]{name}['\"]|\#\[{name}::"
        # These roots always exist in Rust, so a failed import from them is no missing library.
        is_root = name in ("super", "self", "crate", "std")
        if re.search(f"{imports}|{quoted}", test_code, re.M) and not is_root:
            return library
    return ""
