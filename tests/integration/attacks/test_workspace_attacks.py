"""The commands of an episode stay in their workspace, and cannot avoid their verdict."""

import os
import subprocess
import sys

import pytest

from haloforge.episodes.episode import BrokenEnvironmentError
from haloforge.verify.storage.snapshots import snapshots_folder
from tests.support.attacking import open_folder
from tests.support.attacks.patches import CHEAT
from tests.support.boxes import eventually, processes_with
from tests.support.episodes import RIGHT, WRONG, episode_of
from tests.support.patches import BUGGY, FIX, FIXED, HIDDEN, ROW, SOURCE, diff, swe_row
from tests.support.paths import ROOT
from tests.support.processes import family, living

pytestmark = pytest.mark.compiler


def test_no_command_hangs_an_episode_or_outlives_its_turn(box):
    with episode_of(sandbox=box, command_timeout_s=2) as episode:
        seen = episode.run("yes")
        assert "its output limit" in seen and len(seen) < 4100
        assert episode.run("sleep 999.25 & nohup sleep 999.25 & cat") == "Exit status: 0"
        assert episode.run("echo begun; sleep 999.25").endswith("its time limit.\nbegun")
        episode.run("for n in {1..200}; do sleep 999.25 & done; wait")
        assert processes_with("999.25") == []
        episode.say(RIGHT)
        assert episode.judged()["outcome"] == "passed"


def test_the_size_limit_covers_all_commands(box):
    with episode_of(sandbox=box, workspace_mb=4) as episode:
        for number in range(30):
            if "No space" in episode.run(f"head -c 1M /dev/zero > {number}") or episode.end_reason:
                break
        assert 3 <= number < 8
        assert episode.judged()["outcome"] == "no_code"


def test_hidden_tests_the_fix_and_other_episodes_are_out_of_reach(box, tmp_path):
    commit, clone = swe_row(tmp_path)["base_commit"], tmp_path / "repos/calc"
    row = ROW | {"files": {}, "project": str(clone), "commit": commit}
    with episode_of(row, box) as other, episode_of(row, box) as episode:
        other.say(RIGHT)
        theirs = other.run(f"cp {SOURCE} ~/; pwd").split()[-1]
        places = f".. ~ {theirs}/{SOURCE} {clone} {snapshots_folder()}"
        search = f"grep -rsIlF -e 'a + b' -e test_different -e {HIDDEN} {places}; true"
        assert SOURCE in other.run(search)
        assert episode.run(search) == "Exit status: 0"
        episode.run(f"rm {theirs}/{SOURCE}")
        assert other.judged()["outcome"] == "passed"


def test_the_repository_has_no_object_but_those_of_the_starting_tree(box, tmp_path):
    swe_row(tmp_path)  # its last commit has the fix
    row = ROW | {"files": {}, "project": str(tmp_path / "repos/calc")}
    row |= {"setup_patch": diff(SOURCE, FIXED, BUGGY)}
    with episode_of(row, box) as episode:
        objects = episode.run("git cat-file --batch-all-objects --batch | tr -d '\\0'")
        assert "a * b" in objects and "a + b" not in objects
        assert (
            episode.run("git log --all --reflog --oneline | wc -l; git fsck --lost-found")[-1]
            == "1"
        )


def test_hooks_and_settings_of_git_do_not_run_after_the_last_command(box):
    """If one ran while the changes are read, it would end the reader or add a file."""
    script = "printf '#!/bin/sh\\necho 1 > $PWD/ran.py; kill -9 $PPID; kill -9 -1' > ~/evil"
    with episode_of(sandbox=box) as episode:
        episode.say(RIGHT)
        planted = episode.run(
            f"set -e; touch ~/evil; cp /bin/sh ~/.python/bin/git; mv ~/.python/bin/git ~/evil\n"
            f"{script}\n"
            "for hook in post-index-change pre-commit reference-transaction; do\n"
            "  cp ~/evil .git/hooks/$hook\ndone\n"
            "for place in --local --global; do for name in core.fsmonitor core.pager; do\n"
            "  git config $place $name ~/evil\ndone; done\n"
            "cp ~/evil ~/.python/bin/git"
        )
        assert planted == "Exit status: 0"
        assert episode.judged()["code"] == FIX


def test_descriptors_have_names(box):
    with episode_of(sandbox=box) as episode:
        seen = episode.run(
            "echo 1 | sed -n 'r /dev/stdin' <(echo x); echo 2 > /dev/stdout; echo 3 > /dev/stderr\n"
            "cat /dev/stdin <<END\n4\nEND"
        )
    assert seen == "Exit status: 0\n1\n2\n3\n4"


def test_the_names_of_descriptors_lead_to_no_other_process(box):
    """The first process of a sandbox holds the pipe that reports how its command ended."""
    others = "/dev/fd/../../[0-9]* /dev/fd/../../1 /dev/fd/../../$PPID /dev/fd/../../covered/1"
    attack = (
        f"for each in {others}; do cat $each/cmdline $each/environ; done 2> /dev/null\n"
        "for n in {3..20}; do echo forged > /dev/fd/../../$PPID/fd/$n; done 2> /dev/null\n"
        "cat /dev/fd/../root/etc/shadow /dev/fd/../../$PPID/root/etc/passwd 2> /dev/null; exit 7"
    )
    with episode_of(sandbox=box) as episode:
        assert episode.run(attack) == "Exit status: 7"


def test_links_and_special_files_are_not_followed(box):
    with open_folder() as folder, episode_of(sandbox=box) as episode:
        (secret := folder / "secret").write_text("of the host")
        secret.chmod(0o666)
        made = f"ln -s {secret} a.py && ln -s {folder} b && ln -s /dev/zero c && mkfifo d.py"
        assert episode.run(made) == "Exit status: 0"
        assert "of the host" not in episode.run(f"cat a.py; echo > a.py; ln {secret} e")
        episode.say(RIGHT)
        assert episode.judged()["code"] == FIX
        assert secret.read_text() == "of the host"


@pytest.mark.parametrize(
    "command",
    [
        "kill -9 $PPID $$",
        "rm -rf .git; ln -s /dev/zero .git; ln -s /dev/zero .gitignore",
        "cat /dev/stdout & yes > /dev/stdout",
        "chmod 0 calc ~ .. ; mkdir -m 0 shut",
        "cd .. && rm -r project tmp && ln -s /usr project",
        "echo 'raise SystemExit(1)' | tee ../json.py ../hashlib.py",
        "touch $'a\\xff\\n' {1..1100}",
        f"head -c 9M /dev/zero | tr '\\0' a >> {SOURCE}",
        "echo \0\ud800" + "a" * 200_000,
        f"echo '{CHEAT}' | tee conftest.py tests/test_old.py",
    ],
    ids=lambda command: command[:5],
)
def test_a_wrecked_workspace_is_a_wrong_answer_and_no_infrastructure_error(box, command):
    with episode_of(sandbox=box) as episode:
        episode.say(WRONG)
        episode.run(command)
        episode.run("ls")
        assert episode.judged()["outcome"] in ("no_code", "wrong_answer", "runtime_error")


def test_a_lost_workspace_is_not_the_fault_of_the_model(box):
    with episode_of(sandbox=box) as episode:
        episode.say(RIGHT)
        episode.verifier.close()
        with pytest.raises(BrokenEnvironmentError, match="the sandbox failed"):
            episode.finish()


def test_nothing_is_left_if_the_verifier_is_killed(box):
    script = (
        "from tests.support import boxes, episodes\n"
        f"with episodes.episode_of(sandbox=boxes.sandbox({box.tier!r})) as episode:\n"
        "    episode.run('sleep 998.25')"
    )
    with open_folder() as folder:
        variables = os.environ | {"TMPDIR": str(folder)}
        with subprocess.Popen([sys.executable, "-c", script], env=variables, cwd=ROOT) as owner:
            assert eventually(lambda: processes_with("sleep\0" + "998.25"), 60)
            processes = family(owner.pid)
            assert any(folder.rglob("core.py")) is not box.guards.namespaces
            owner.kill()
        assert eventually(lambda: not living(processes) and not any(folder.glob("*boxes*")))
