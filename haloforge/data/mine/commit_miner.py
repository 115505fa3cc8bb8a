"""Makes problems from a project's commits, as SWE-bench does from pull requests.

As there, `fail_to_pass` lists the tests that the commit makes pass, and `pass_to_pass` lists those
that pass both before and after it.
"""

import math
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

from haloforge.data.mine import python, trials
from haloforge.data.mine.causes import Cause
from haloforge.data.mine.ecosystems import PYTHON
from haloforge.data.mine.findings import Reason
from haloforge.data.mine.history import Commit, bare_repository, last_commits
from haloforge.data.mine.miner import Miner, Mining
from haloforge.data.mine.problems import Results
from haloforge.data.mine.suites import Suites
from haloforge.data.mine.survey import find_tests
from haloforge.data.mine.syntax.source import grammar_of
from haloforge.data.mine.syntax.tests import TestIndex
from haloforge.errors import InputError
from haloforge.schema import Problem
from haloforge.verify.edits.completions import changes_of
from haloforge.verify.edits.diffs import diff_of
from haloforge.verify.edits.draft import Changes, EditError, with_changes_applied
from haloforge.verify.extraction.answer_files import fenced
from haloforge.verify.patch.protected import holds_tests, may_hold_tests
from haloforge.verify.project.commits import commit_snapshot, is_repository
from haloforge.verify.project.rust_tests import with_tests_from
from haloforge.verify.storage.snapshots import project_tree
from haloforge.verify.storage.trees import Tree, file_text

# A commit is mined only if it changes at most this many source files and source lines.
MAX_FILES = 5
MAX_LINES = 150
# Changes to these build files go with the tests, because a new test program must be added there.
_BUILD_FILES = ("CMakeLists.txt", ".cmake")
_CONFIG_OPTIONS = ("-c", "--config")
_HASH_DIGITS = 12
_TEST_LISTS = ("fail_to_pass", "pass_to_pass")


class _CommitParts(NamedTuple):
    """A commit's changes by kind. Each maps a path to its new content, or to None if deleted."""

    source: Changes
    tests: Changes
    build: Changes


class CommitMiner(Miner):
    """Makes a problem from each suitable commit. The problem starts from the files before the
    commit. The commit's tests are hidden, and its changes to the source files are the reference."""

    unit = "commit"

    def __init__(self, mining: Mining) -> None:
        super().__init__(mining)
        if not is_repository(Path(mining.location)):
            raise InputError(
                f"{mining.location}: not the top folder of a Git clone, which --kind commits "
                "needs; give the folder that contains .git"
            )
        commits = last_commits(mining.location, mining.choices.commits)
        self._commits = {each.id[:_HASH_DIGITS]: each for each in commits}
        # Creating `Suites` runs the project's tests once, to check that they work.
        self._suites = Suites(mining, _with_test_command(mining))
        # The findings summarise the candidates by file. Each commit is listed under the
        # alphabetically first source file that it changes.
        files = {
            name: min(self._source_paths(commit), default="")
            for name, commit in self._commits.items()
        }
        self.findings = self._suites.findings(files)

    def in_order_of_trial(self) -> list[str]:
        """Returns the newest commits first, which most likely work with today's libraries."""
        return [*self._commits]

    def is_hopeless(self, name: str) -> bool:
        """Returns whether it is clear, without running any tests, that a commit gives no
        problem."""
        return isinstance(self._problem(self._commits[name]), Reason)

    def results(self, ids: Sequence[str]) -> Results:
        """Runs the tests before and after each of these commits. Returns, for each commit, a list
        with its problem or the reason why it has none."""
        results: Results = {}
        problems = {}
        with self._mining.workers.report.stage("reading commits", len(ids), "commits") as stage:
            for name in ids:
                if isinstance(problem := self._problem(self._commits[name]), Reason):
                    results[name] = problem
                else:
                    problems[f"tried {name}"] = problem
                stage.advance()
        suites = self._suites
        jobs = {key: (each, suites.allowed_s, suites.failing) for key, each in problems.items()}

        def note_loss(key: str, result: Any) -> None:
            if not isinstance(result, dict):
                reason, cause = result
                name = problems[key].problem_id
                self.losses.add(name, Reason(reason), Cause(*cause) if cause else None)

        checked = {}
        if jobs:
            checked = self._mining.workers.results(
                "testing commits", "commits", trials.try_commit, jobs, note_loss
            )
        # A result has the two lists of tests, the name of a `test` that fails before the commit,
        # its `failure` message, and the `seconds` that the tests took.
        for key, result in checked.items():
            problem = problems[key]
            name = problem.problem_id
            if not isinstance(result, dict):
                results[name] = Reason(result[0])
            elif prompt := self._prompt(problem, result["test"], result["failure"]):
                fields = {list_name: result[list_name] for list_name in _TEST_LISTS}
                fields["prompt"] = prompt
                # The problem's time limit is raised if its tests are slow.
                problem = trials.with_time_for(problem, result["seconds"])
                results[name] = [problem.model_copy(update=fields)]
            else:
                results[name] = Reason.TOO_LONG
        return {name: results[name] for name in ids}

    def held_out(self, problem: Problem) -> Problem:
        """Returns the problem unchanged, because it needs no other form for evaluation."""
        return problem

    def split(self, problems: Sequence[Problem]) -> tuple[list[Problem], list[Problem]]:
        """Holds out the newest commits, because the files of a later commit contain the earlier
        fixes. `problems` is ordered newest first, and at least one stays for training."""
        wanted = math.ceil(self._mining.choices.test_fraction * len(problems))
        num_held_out = min(wanted, len(problems) - 1)
        return [*problems[num_held_out:]], [*problems[:num_held_out]]

    def archived(self, problems: Sequence[Problem]) -> Tree:
        """Returns the files to store with the problems: a bare Git repository with their
        commits."""
        return bare_repository(self._mining.location, [str(each.commit) for each in problems])

    def _source_paths(self, commit: Commit) -> list[str]:
        """Returns the changed files that are source code, judging only by their paths."""
        return [path for path in commit.paths if self._mining.ecosystem.is_source(path, b"")]

    def _problem(self, commit: Commit) -> Problem | Reason:
        """Returns a commit's problem, still without its prompt and its lists of tests, or the
        reason why the commit is unsuitable."""
        # Any Rust file may hold tests, because Rust keeps unit tests in the source files.
        may_change_tests = any(p.endswith(".rs") or may_hold_tests(p) for p in commit.paths)
        if not (commit.parent and may_change_tests and self._source_paths(commit)):
            return Reason.NOT_BOTH
        location = self._mining.location
        try:
            snapshot = commit_snapshot(location, commit.parent)
            before = project_tree(str(snapshot))
            after = project_tree(str(commit_snapshot(location, commit.id)))
        except InputError:
            return Reason.NO_TREE
        parts = self._parts_of(commit, before, after)
        # The commit's inline Rust tests are added before the model sees the project, so the fix is
        # relative to the files with these tests.
        inline_tests = _inline_rust_tests(before, after, parts.source)
        initial_files = with_changes_applied(before, inline_tests)
        fix = {path: new for path, new in parts.source.items() if new != initial_files.get(path)}
        if not fix or not (parts.tests or inline_tests):
            return Reason.NOT_BOTH
        setup_patch = _diff(before, inline_tests)
        test_patch = _diff(initial_files, parts.tests | parts.build)
        reference = _diff(initial_files, fix)
        if setup_patch is None or test_patch is None or reference is None:
            return Reason.NOT_TEXT
        marked_lines = sum(line.startswith(("+", "-")) for line in reference.split("\n"))
        changed_lines = marked_lines - 2 * len(fix)  # Each file has the headers `---` and `+++`.
        if len(fix) > MAX_FILES or changed_lines > MAX_LINES:
            return Reason.TOO_LARGE
        base = self._suites.base
        # One project may mix languages, such as C and C++, so the fixed file's suffix decides.
        language = base.language if base.language == "python" else grammar_of(min(fix)).fence
        fields = {
            "problem_id": commit.id[:_HASH_DIGITS],
            "language": language,
            "project": str(snapshot),
            "commit": commit.parent,
            "files": self._lent_files(before),
            "solution_files": sorted(fix),
            "setup_patch": setup_patch or None,
            "test_patch": test_patch or None,
            "reference": {language: reference},
        }
        return base.model_copy(update=fields)

    def _lent_files(self, tree: Tree) -> dict[str, str]:
        """Returns the files of today's project without which an old `tree` does not build."""
        today = self._mining.frozen.files
        manifests = self._mining.ecosystem.lent_files
        names = [] if tree.keys() & manifests else [*manifests]
        # The test command may name a configuration file that the project did not yet have.
        words = pairwise(self._suites.base.test_command)
        names += (path for option, path in words if option in _CONFIG_OPTIONS and path not in tree)
        return {name: today[name].decode(errors="replace") for name in names if name in today}

    def _parts_of(self, commit: Commit, before: Tree, after: Tree) -> _CommitParts:
        """Sorts a commit's changes by kind. Other files, such as documentation, are left out."""
        parts = _CommitParts(source={}, tests={}, build={})
        for path in commit.paths:
            old = before.get(path)
            new = after.get(path)
            # Symbolic links (strings in a tree), and changes of only a file's mode, are skipped.
            if isinstance(old, str) or isinstance(new, str) or old == new:
                continue
            if holds_tests(path, new or old):
                parts.tests[path] = new
            elif path.endswith(_BUILD_FILES):
                parts.build[path] = new
            elif self._mining.ecosystem.is_source(path, new or old or b""):
                parts.source[path] = new
        return parts

    def _prompt(self, problem: Problem, test: str, failure: str) -> str | None:
        """Returns a commit's prompt, or None if it cannot fit the token budget.

        The prompt has the commit message, the `failure` before the fix, and the code of the failing
        `test`. To make it fit, the code is dropped first, and then the message's last paragraphs.
        """
        count = self._mining.count
        budget = self._mining.choices.prompt_tokens
        commit = self._commits[problem.problem_id]
        paragraphs = commit.message.split("\n\n")
        report = ["Its tests now fail:", fenced(failure, None)]
        drafts = [
            [*paragraphs[:num_paragraphs], *report]
            for num_paragraphs in range(len(paragraphs), 0, -1)
        ]
        if code := self._source_of(test, commit):
            drafts.insert(0, [*drafts[0], fenced(code, problem.language)])
        prompts = ("\n\n".join(["Make this change:", *parts]) for parts in drafts)
        return next((prompt for prompt in prompts if count(prompt) <= budget), None)

    def _source_of(self, test: str, commit: Commit) -> str:
        """Returns a test's code if the commit changes the test's file, and otherwise an empty
        string."""
        tree = project_tree(str(commit_snapshot(self._mining.location, commit.id)))
        files = {}
        for path in commit.paths:
            content = tree.get(path)
            if isinstance(content, bytes):  # Deleted files and symbolic links have no code.
                files[path] = content
        if self._mining.ecosystem is not PYTHON:
            return TestIndex(files).source_of(test)
        is_shown = python.file_of(test) in files and not python.is_doctest(test)
        return python.source_of(python.without_parameters(test), files) if is_shown else ""


def _with_test_command(mining: Mining) -> Problem:
    """Returns the base problem with the command that runs all tests. For Python, the command
    continues after collection errors: a test file may fail to import before a commit, and the other
    files must still run."""
    if mining.ecosystem is not PYTHON:
        return mining.base
    files = mining.frozen.files
    test_paths = mining.choices.tests
    base, _ = find_tests(mining.workers, mining.base, files, test_paths)
    # Without `--assert=plain`, a failed assertion shows its values, which the prompt quotes.
    words = [word for word in base.test_command if word != "--assert=plain"]
    command = [
        *words,
        "--continue-on-collection-errors",
        *(test_paths or python.default_paths(files)),
    ]
    return base.model_copy(update={"test_command": command})


def _inline_rust_tests(before: Tree, after: Tree, fix: Changes) -> Changes:
    """Returns the changes that put a commit's inline Rust tests into the source files as they were
    before the commit. Inline tests cannot be hidden, because a completion edits the same files."""
    changes = Changes()
    for path in fix:
        if not (path.endswith(".rs") and path in before and path in after):
            continue
        old = file_text(before, path)
        new = file_text(after, path)
        if (text := with_tests_from(old, new)) != old:
            changes[path] = text.encode(errors="surrogateescape")
    return changes


def _diff(tree: Tree, changes: Changes) -> str | None:
    """Returns the diff for `changes`, or None if no text diff reproduces them exactly."""
    try:
        diff = diff_of(tree, changes)
        diff.encode()  # This raises UnicodeError if the files are not valid UTF-8.
        return diff if changes_of(diff, tree) == changes else None
    except (EditError, UnicodeError):
        return None
