"""Clones the GitHub repositories of tasks from data sets such as SWE-bench, and checks out the
commits at which the tasks start."""

import os
import re
import subprocess
from datetime import date
from pathlib import Path

from haloforge.errors import InputError, ResourceError
from haloforge.store.cache import creating_cache_entry
from haloforge.tasks.forms.swe_repositories import Repository
from haloforge.verify.project.commits import commit_id

_OWNER_AND_NAME = re.compile(r"\w[\w.-]*/\w[\w.-]*")


def clone(repository: Repository, folder: Path) -> None:
    """Clones a repository from GitHub into `folder`, which appears only once the clone is complete.
    Raises InputError if cloning fails."""
    if not _OWNER_AND_NAME.fullmatch(str(repository)):
        raise InputError(
            f"field 'repo': expected OWNER/NAME, not '{repository}'; first correct it in the "
            "file of tasks"
        )
    # The block holds a lock against other processes, and `partial` is a temporary path beside
    # `folder`.
    with creating_cache_entry(folder) as partial:
        if not folder.exists():
            address = f"https://github.com/{repository}"
            _git(folder.parent, "clone", "--quiet", "--no-checkout", address, str(partial))
            partial.rename(folder)
    # The clone is in one of the user's folders, so no lock file should be left there.
    folder.with_name(f"{folder.name}.lock").unlink(missing_ok=True)


def fetched_commit(folder: Path, name: str) -> str:
    """Returns the full id of a commit, and fetches the commit if the clone lacks it. Raises
    InputError if it cannot be found."""
    try:
        return commit_id(str(folder), name)
    except InputError as missing:
        # A commit can be fetched only by its full id, and not by an abbreviation.
        if not re.fullmatch("[0-9a-f]{40}", name):
            raise
        try:
            _git(folder, "fetch", "--quiet", "origin", name)
        except InputError:
            raise missing from None
    return commit_id(str(folder), name)


def commit_time(folder: Path, commit: str) -> int:
    """Returns the time of a commit, in seconds since 1970."""
    return int(_git(folder, "show", "--no-patch", "--format=%ct", commit))


def commit_date(folder: Path, commit: str) -> date:
    return date.fromisoformat(_git(folder, "show", "--no-patch", "--format=%cs", commit))


def check_out(folder: Path, commit: str, target: Path) -> None:
    """Checks out a commit into `target`. The checkout has the clone's tags, because builds read
    their version from them."""
    _git(folder, "clone", "--quiet", "--shared", "--no-checkout", ".", str(target))
    _git(target, "checkout", "--quiet", "--detach", commit)


def _git(folder: Path, *words: str) -> str:
    # Prompts are disabled, because GitHub asks for a login if a repository does not exist.
    quiet = {**os.environ, "GIT_TERMINAL_PROMPT": "0"}
    try:
        done = subprocess.run(["git", *words], cwd=folder, env=quiet, capture_output=True)
    except FileNotFoundError:
        raise ResourceError(
            "Git is needed to clone the tasks' repositories; run `apt-get install git`"
        ) from None
    if done.returncode:
        reason = os.fsdecode(done.stderr).strip().partition("\n")[0]
        if "could not read Username" in reason:
            reason = (
                "the repository is private or does not exist; first correct field 'repo', or "
                "store your GitHub login in a Git credential helper"
            )
        raise InputError(f"git {words[0]} failed: {reason}")
    return os.fsdecode(done.stdout).strip()
