"""The languages that answers may be written in: one file each, listed in `LANGUAGES`."""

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
"""By name. Code without a declared language counts as the first of these that it resembles."""
SHIPPED = tuple(LANGUAGES)

PROGRAM_LANGUAGES = tuple(name for name, each in LANGUAGES.items() if each.with_tests)
"""Languages that the judge `program` supports."""


def register(file: LanguageFile) -> None:
    """Makes the language of a user's file known in this process, so that problems can name it and
    its blocks are extracted. Which commands judge it is decided by each verifier's settings."""
    if file.fence and file.fence not in SHIPPED:
        LANGUAGES[file.fence] = file.language()
