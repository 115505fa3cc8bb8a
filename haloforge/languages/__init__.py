"""The languages that answers may be written in: one file each, listed in `LANGUAGES`."""

from importlib.resources import files

import yaml

from haloforge.languages.c import C
from haloforge.languages.cpp import CPP
from haloforge.languages.file import LanguageFile
from haloforge.languages.go import GO
from haloforge.languages.java import JAVA
from haloforge.languages.javascript import JAVASCRIPT
from haloforge.languages.language import Language
from haloforge.languages.python import PYTHON
from haloforge.languages.rust import RUST
from haloforge.languages.sql import SQL


def _shipped(name: str) -> Language:
    """Only problems that name such a language are judged in it: a `bash` block in an answer to any
    other problem shows how to run the program."""
    text = (files(__name__) / f"{name}.yaml").read_text("utf-8")
    return LanguageFile.model_validate(yaml.safe_load(text)).language(by_tag=False)


LANGUAGES: dict[str, Language] = {
    each.fence: each
    for each in (
        *(CPP, C, PYTHON, RUST, GO, JAVA, JAVASCRIPT),
        *map(_shipped, ("typescript", "csharp", "lua", "bash")),
        SQL,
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
