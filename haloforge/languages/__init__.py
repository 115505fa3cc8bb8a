"""The programming languages that haloforge can judge, which are listed in `LANGUAGES`.

Read `language.py` first. It defines `Language` and `Compiler`, which a file such as `rust.py` fills
in for one language. `file.py` builds a language from a short YAML file instead, and the package
`calls` tests a function on arguments that are given as data.
"""

from haloforge.languages.bash import BASH
from haloforge.languages.c import C
from haloforge.languages.cpp import CPP
from haloforge.languages.csharp import CSHARP
from haloforge.languages.file import LanguageFile
from haloforge.languages.go import GO
from haloforge.languages.java import JAVA
from haloforge.languages.javascript import JAVASCRIPT
from haloforge.languages.language import Language
from haloforge.languages.lua import LUA
from haloforge.languages.python import PYTHON
from haloforge.languages.rust import RUST
from haloforge.languages.sql import SQL
from haloforge.languages.typescript import TYPESCRIPT

LANGUAGES: dict[str, Language] = {
    each.fence: each
    for each in (
        *(CPP, C, PYTHON, RUST, GO, JAVA, JAVASCRIPT),
        *(TYPESCRIPT, CSHARP, LUA, BASH, SQL),
    )
}
"""All known languages, by name. The name (`fence`) is the tag of a Markdown code block. The order
matters: code without a declared language is treated as the first language that it resembles."""
BUILT_IN_NAMES = tuple(LANGUAGES)
"""The names of the built-in languages, without those that `register` adds."""

PROGRAM_LANGUAGES = tuple(name for name, each in LANGUAGES.items() if each.with_tests)
"""The languages in which test code can be appended to a solution, as the judge `program` does."""


def register(file: LanguageFile) -> None:
    """Adds the language that a user defined in a YAML file to `LANGUAGES` in this process.

    Problems can then name it, and its code blocks are extracted from completions. A built-in
    language is never replaced. The commands that compile and run the language still come from the
    settings of each verifier, which is the worker that tests completions.
    """
    if file.fence and file.fence not in BUILT_IN_NAMES:
        LANGUAGES[file.fence] = file.language()
