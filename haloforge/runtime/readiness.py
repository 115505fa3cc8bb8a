"""Checks before sampling that every verifier node can judge problems with files or libraries.

Some problems need more than a compiler: a project's folder, a database, or an environment of
installed libraries. If a node lacks one, the run should fail at once. A few references are judged
too. For a problem that asks for a fix to a project, the reference consists of edits.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import partial

import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.errors import InfraError, InputError
from haloforge.languages import LANGUAGES
from haloforge.rollout.pool import call
from haloforge.runtime.each_node import alive_nodes
from haloforge.runtime.local_session import LocalSession
from haloforge.runtime.session import Session
from haloforge.schema import Outcome, Problem, Verdict
from haloforge.schema.sample import VerdictCause
from haloforge.tasks.task import Task
from haloforge.verify.project.runner import split_variables
from haloforge.verify.references import reference_samples, skip_warning
from haloforge.verify.settings import VerifySettings
from haloforge.verify.sql.databases import is_script
from haloforge.verify.verifier import Verifier

REFERENCES = 16
"""The maximum number of references that are judged before sampling. If the reference of another
problem fails later, that problem's samples get the outcome `problem_error`."""
_ENOUGH_PASSED_REFERENCES = 3
"""Once this many references have passed, the remaining references that are edits are skipped. They
take long to judge, and only have to show that the tests can run at all."""


def check_judges(session: Session, problems: Sequence[Problem]) -> None:
    """Checks that the projects, databases and environments of `problems` work on each verifier
    node, and judges a few reference solutions on one node. Raises InputError or ResourceError if a
    check fails."""
    settings = session.settings.verify
    representatives = one_of_each_kind(problems)
    one_per_language = {problem.language or "": problem for problem in problems}
    # A language that a user defines in a YAML file needs a check. Only those lack patterns.
    has_language_from_file = any(
        name in LANGUAGES and not LANGUAGES[name].has_code_patterns for name in one_per_language
    )
    needs_check = (
        representatives or has_language_from_file or settings.environment or settings.languages
    )
    # A user's own verifier replaces the built-in judges, so there is nothing to check.
    if settings.custom_source() or not needs_check:
        return
    _ = session.fleet  # This waits for verifier nodes that may still come.
    references = _problems_with_references(problems)
    edit_problems = [problem for problem in problems if Task(problem).judge.applies_edits]
    session.report.detail("checking the verifiers' toolchains, libraries and references ...")

    def check_for(index: int, num_nodes: int) -> Callable[[], str | None]:
        """Returns the check for node number `index`. Problems with edits are divided among the
        nodes, and only the first node judges the references."""
        checked = [*representatives, *one_per_language.values(), *edit_problems[index::num_nodes]]
        return partial(_check_node, settings, checked, references if index == 0 else [])

    if isinstance(session, LocalSession):
        warnings = [check_for(0, 1)()]
    else:
        resource = settings.resource or "CPU"
        nodes = [node["NodeID"] for node in alive_nodes() if node["Resources"].get(resource)]
        task = ray.remote(num_cpus=0, name="check the verifier")(lambda check: check())
        checks = []
        for index, node in enumerate(nodes):
            there = NodeAffinitySchedulingStrategy(node, soft=True)
            checks.append(
                task.options(scheduling_strategy=there).remote(check_for(index, len(nodes)))
            )
        warnings = call(checks, "the check of the verifiers stopped")
    for warning in filter(None, warnings):
        session.report.warn(warning)


def _problems_with_references(problems: Sequence[Problem]) -> list[Problem]:
    """Chooses the problems whose references are judged. One problem of each kind comes first, so
    that a few references cover many kinds."""
    with_reference = [
        problem for problem in problems if Task(problem).judge.has_files and problem.reference
    ]
    candidates = [*one_of_each_kind(with_reference), *with_reference[:REFERENCES]]
    distinct = {problem.problem_id: problem for problem in candidates}
    return [*distinct.values()][:REFERENCES]


def one_of_each_kind(problems: Iterable[Problem]) -> list[Problem]:
    """Returns one problem for each combination of project, database file, environment, test runner
    and permissions."""
    kinds: dict[tuple[object, ...], Problem] = {}
    for problem in problems:
        if Task(problem).judge.has_files or problem.environment:
            database = problem.database
            file = database if database and not is_script(database) else None
            # The test runner is the command's first word after any `NAME=value` variables.
            _, words = split_variables(problem.test_command)
            runner = words[:1]
            kind = (problem.project, file, problem.environment, *runner, *problem.permissions)
            kinds.setdefault(kind, problem)
    return [*kinds.values()]


def _check_node(
    settings: VerifySettings, problems: list[Problem], references: list[Problem]
) -> str | None:
    """Checks the problems on this node, and judges the `references`. Returns a warning about the
    references, or None."""
    verifier = Verifier(settings, {problem.problem_id: problem for problem in problems})
    by_id = {problem.problem_id: problem for problem in (*problems, *references)}
    for problem in by_id.values():
        verifier.check(problem)
    return _judge_references(verifier, references)


def _judge_references(verifier: Verifier, references: list[Problem]) -> str | None:
    """Judges the reference solution of each problem, and returns a warning about them, or None.

    A failing reference raises InputError. If it consists of edits, it causes only a warning unless
    all references fail, because some tasks of a benchmark work only in its container images.
    """
    # Each reference gets a copy of its problem, with the id `PROBLEM/LANGUAGE`.
    variants, samples = reference_samples(references)
    verifier.use(variants)
    accepted: dict[str, Verdict] = {}
    failure_warnings = []
    for sample in samples:
        is_edit = Task(variants[sample["problem_id"]]).judge.applies_edits
        if is_edit and len(accepted) >= _ENOUGH_PASSED_REFERENCES:
            continue
        verdict = verifier.verify(sample)
        problem_id = sample["problem_id"].rpartition("/")[0]
        reason = " ".join(verdict["diagnostics"].split())
        if verdict["outcome"] == Outcome.INFRA_ERROR:
            raise InfraError(f"problem {problem_id}: {reason}")
        if verdict["outcome"] == Outcome.PASSED or verdict["cause"] == VerdictCause.CONSTANT_RESULT:
            accepted[problem_id] = Verdict(**verdict)
            continue
        failure_warnings.append(f"warning: problem {problem_id} will not be scored: {reason:.300}")
        have_all_failed = len(failure_warnings) >= len(samples)
        if not is_edit or have_all_failed:
            raise InputError(
                f"problem {problem_id}: {reason:.600}; `halo-forge verify --references` lists all "
                "such problems; to skip them, add them to raft.exclude and benchmark.exclude"
            )
    return "\n".join(filter(None, [*failure_warnings, skip_warning(accepted)])) or None
