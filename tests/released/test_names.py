"""What could be imported from a release still can, and takes the same arguments.

The `names.txt` of a release has a line for each of its modules. Constants and the programs that run
inside the sandbox are not checked.
"""

import inspect
import re
import subprocess
import sys
from collections import defaultdict
from dataclasses import replace
from importlib import import_module
from textwrap import dedent
from unittest.mock import patch

import pytest

from haloforge.config import load_settings
from haloforge.config.raft import RaftSettings
from haloforge.moved.names import NAMES
from haloforge.plan.fit import plan
from haloforge.plan.table import plan_json
from haloforge.runtime.sampling.source import SamplingJob
from tests.support.paths import ROOT
from tests.support.releases import FOLDER, recorded
from tests.support.releases import RELEASES as ALL_RELEASES

RELEASES = [release for release in ALL_RELEASES if (FOLDER / release / "names.txt").is_file()]
LINES = {
    release: {line.split()[0]: line for line in recorded(release, "names.txt")}
    for release in RELEASES
}
NEEDS_VERIFIERS = "haloforge.rewards.verifiers"
IN_THE_SANDBOX = ("haloforge.verify.function.", "haloforge.verify.spawner")


def signature(function):
    """Ray Serve gives a method another signature when it becomes a route, which any earlier test
    may have caused. The calls that the method takes stay the same."""
    if not hasattr(function, "_serve_cls"):
        return inspect.signature(function)
    with patch.dict(vars(function)):
        del function.__signature__
        return inspect.signature(function)


def current_names(function, arguments):
    """The names under which `function`, or a class's constructor, receives these arguments."""
    if inspect.isclass(function):
        function = function.__new__ if issubclass(function, tuple) else function.__init__
    renamed = getattr(function, "renamed_arguments", {})
    return [renamed.get(name, name) for name in arguments]


def takes(function, released):
    """Whether a call that fitted the `released` arguments still fits."""
    parameters = signature(function).parameters
    kinds = inspect.Parameter
    free = {each.kind for each in parameters.values()}
    places = [
        name
        for name, each in parameters.items()
        if each.kind in (kinds.POSITIONAL_ONLY, kinds.POSITIONAL_OR_KEYWORD)
    ]
    before, _, named = released.partition("*")
    old = current_names(function, re.findall(r"\w+", before))
    by_name = current_names(function, re.findall(r"\w+", named))
    new = [
        name
        for name, each in parameters.items()
        if each.default is kinds.empty
        and each.kind not in (kinds.VAR_POSITIONAL, kinds.VAR_KEYWORD)
        and name not in (*old, *by_name)
    ]
    rest = kinds.VAR_POSITIONAL in free or places[: len(old)] == old
    return rest and not new and (kinds.VAR_KEYWORD in free or {*by_name} <= {*parameters})


def lost_members(line):
    """The members in a module's line that are missing, or that refuse their released arguments."""
    name, *members = line.split()
    module = import_module(name)
    lost = []
    for member in members:
        path, bracket, released = member.rstrip(")").partition("(")
        found = module
        for part in path.rstrip(":").split("."):
            fields = getattr(found, "model_fields", getattr(found, "__dataclass_fields__", {}))
            there = hasattr(found, part) or part in fields or part in _annotated(found)
            found = getattr(found, part, None)
        constant = not bracket and not path.endswith(":") and "." not in path
        if name.startswith(IN_THE_SANDBOX) or (constant and path[0].isupper() and not there):
            continue
        if not there or (bracket and callable(found) and not takes(found, released)):
            lost.append(f"{name}.{member}")
    return lost


# A test for each of the 2,600 lines would take pytest longer than all the checks take.
@pytest.mark.parametrize("release", RELEASES)
def test_the_modules_of_a_release(release):
    left_out = ("haloforge.__main__", NEEDS_VERIFIERS)
    lines = [line for name, line in LINES[release].items() if name not in left_out]
    assert lines
    lost = [member for line in lines for member in lost_members(line)]
    assert not lost, "\n".join(lost)


@pytest.mark.parametrize("release", RELEASES[1:])
def test_the_released_environment_for_verifiers(release):
    pytest.importorskip("verifiers")
    assert lost_members(LINES[release][NEEDS_VERIFIERS]) == []


@pytest.mark.parametrize("release", RELEASES[1:])
def test_new_fields_come_after_the_released_ones(release):
    """Dataclasses and named tuples take their fields by position. The second release reordered
    eight classes of the first, and both orders cannot hold."""
    changed = {}
    for line in recorded(release, "names.txt"):
        module, fields = line.split()[0], defaultdict(list)
        for owner, field in re.findall(r" (\w+)\.(\w+):", line):
            fields[owner].append(field)
        if module.startswith((*IN_THE_SANDBOX, NEEDS_VERIFIERS)):
            continue
        for owner, released in fields.items():
            if not keeps_order(getattr(import_module(module), owner), released):
                changed[f"{module}.{owner}"] = released
    # The third release has this class in another order than the first two, whose order holds.
    known = ["haloforge.verify.judges.tests.Report"] if release == "1e24dd42" else []
    assert [*changed] == known, changed


def keeps_order(kind, released):
    released = current_names(kind, released)
    inherited = getattr(kind.__base__, "__match_args__", ())
    positional = getattr(kind, "__match_args__", ())
    positional = [name for name in positional if name in released or name not in inherited]
    kept = [name for name in released if name in positional]
    return positional[: len(kept)] == kept


def test_sampling_takes_the_arguments_that_it_took():
    """Which `sample_and_judge` hands to `SamplingJob`, whatever their names."""
    released = LINES["445cfa7"]["haloforge.sampling"]
    arguments = released.partition("sample_and_judge(session,")[2].partition(")")[0]
    assert arguments.startswith("policy,") and takes(SamplingJob, arguments)


def _annotated(found):
    return getattr(found, "__annotations__", {})


def test_renamed_keywords_and_fields_work_under_their_old_names():
    from haloforge.placement import Placement

    from haloforge.raft.rounds import most_answers

    assert most_answers(rules=RaftSettings()) == most_answers(config=RaftSettings()) > 0
    placement = Placement(1, 1.0, 0.0, 1, 1.0, 0.0, 1, False, trainers_stay=True)
    assert placement.trainers_stay and placement.trainers_persist
    assert not replace(placement, trainers_stay=False).trainers_persist


def test_a_named_tuple_takes_the_old_name_of_a_field():
    from haloforge.verify.answers import Answer

    traits = Answer(form=7, trivial=False)
    assert traits.form == traits.program_hash == 7


def test_only_the_aliases_mention_an_old_class_name():
    old = re.compile(r"\b(?:Opened|StayingVerifierActor|draw_and_judge|rest_engines|OwnSource)\b")
    sources = (ROOT / "haloforge").rglob("*.py")
    assert {path.parent.name for path in sources if old.search(path.read_text())} == {"moved"}


def test_the_json_of_a_plan_keeps_the_key_of_a_renamed_field():
    assert "trainers_stay" in plan_json(plan(load_settings()))["placement"]


def test_every_alias_leads_to_a_current_name():
    for current in {*NAMES.values()}:
        module, _, name = current.rpartition(".")
        assert name in vars(import_module(f"haloforge.{module}")), current


def test_the_aliases_do_not_hide_a_module_from_an_earlier_import_hook():
    program = dedent("""
        import sys

        class Hook:
            @staticmethod
            def find_spec(name, path, target=None):
                print(name)

        sys.meta_path.insert(0, Hook)
        from haloforge.raft.rounds import most_answers
        print(most_answers.renamed_arguments["rules"])
    """)
    printed = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert "haloforge.raft.rounds" in printed
    assert printed[-1] == "config"
