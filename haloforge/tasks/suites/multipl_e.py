"""MultiPL-E (Cassano et al. 2023): HumanEval in other languages, as code to be completed."""

from collections.abc import Iterable, Iterator

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.languages import LANGUAGES
from haloforge.schema import Problem
from haloforge.tasks.suites.protocol import Style

BY_NAME = {name: each.fence for each in LANGUAGES.values() for name in each.multipl_e_names}
"""Maps MultiPL-E's name for a language to haloforge's name."""
LIMITS = {"wall_s": 15}  # Each program may run for this many seconds.


def multipl_e(rows: Iterable[Row], style: Style, official: bool = False) -> Iterator[Problem]:
    """Yields MultiPL-E's problems. Each has the stop sequences of its row, and tests that are
    appended to the completion.

    With `official`, scores are comparable with MultiPL-E's harness: prompts are stripped of
    surrounding white space, and a completion is built unchanged and with that harness's compiler
    options. `style` (chat or plain text) is unused, because these prompts are always plain text.
    """
    for row in rows:
        language = BY_NAME.get(row["language"])
        if language is None:
            known = ", ".join(BY_NAME)
            raise InputError(
                f"field 'language' is '{row['language']}', but must be one of "
                f"MultiPL-E's own language codes: {known}",
                place=row.place,
            )
        yield Problem.model_validate(
            {
                "problem_id": f"multipl-e/{language}/{row['name']}",
                # A prefix is a prompt that the model continues without a chat template.
                "prefix": row["prompt"].strip() if official else row["prompt"],
                "extraction": "multipl-e" if official else None,
                "stop": list(row["stop_tokens"]),
                "language": language,
                # This judge builds and runs the solution and `test_code` as one program.
                "judge": "program",
                "test_code": row["tests"],
                "limits": LIMITS,
            }
        )
