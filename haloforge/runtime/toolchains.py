"""Checks that this machine has the compilers that the problems need."""

from collections.abc import Iterable

from haloforge.config import Settings
from haloforge.languages import LANGUAGES
from haloforge.runtime.small_jobs import names_cluster
from haloforge.schema import Problem
from haloforge.verify.verifier import Verifier, require_toolchains


def check_problems(settings: Settings, problems: Iterable[Problem]) -> None:
    """Raises ResourceError if a compiler or interpreter for `problems` is missing on this machine,
    and InputError if a problem's language is not supported. Nothing is checked if a cluster or a
    custom verifier does the judging."""
    if names_cluster(settings) or settings.verify.custom_source():
        return
    problems = list(problems)
    require_toolchains(settings.verify, problems)
    # Each verifier tests its toolchains when it starts. The toolchains of languages that are
    # defined in YAML files fail most often, so they are also tested here, before Ray starts.
    from_files = {
        name for name, language in LANGUAGES.items() if language.compilers[0].is_from_yaml
    }
    by_language = {
        str(problem.language): problem for problem in problems if problem.language in from_files
    }
    if by_language:
        # Creating a verifier runs that test. One problem for each language is enough.
        Verifier(settings.verify, by_language).close()
