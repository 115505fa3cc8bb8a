"""Makes SWE-bench's Django tasks from release archives, if Django's history cannot be cloned.

python -m tests.perf.django_releases TASKS FOLDER ARCHIVE...

Each ARCHIVE is the first release of a version, such as Django-4.0.tar.gz. A task of that version
gets the release without its gold patch and its tests, if both reverse cleanly. **This is not its
base commit.** It writes FOLDER/repos/django and FOLDER/tasks.jsonl.
"""

import re
import subprocess
import sys
import tarfile
from pathlib import Path

from haloforge.files.jsonl import write_jsonl
from haloforge.files.streams import read_objects
from tests.support.patches import git


def commit_release(archive, clone):
    git(clone, "rm", "-rqf", "--ignore-unmatch", ".")
    with tarfile.open(archive) as tar:
        for member in tar:
            member.name = member.name.partition("/")[2]
            if member.isfile():
                tar.extract(member, clone, filter="data")
    git(clone, "add", "--force", ".")
    git(clone, "commit", "-qm", Path(archive).name)
    return git(clone, "rev-parse", "HEAD")


def commit_before(row, release, clone):
    git(clone, "read-tree", release)
    reverse = ["git", "apply", "--cached", "--reverse"]
    patches = (row["patch"] + row["test_patch"]).encode()
    if subprocess.run(reverse, cwd=clone, input=patches, capture_output=True).returncode:
        return None
    commit = git(clone, "commit-tree", git(clone, "write-tree"), "-m", row["instance_id"])
    git(clone, "branch", row["instance_id"], commit)
    return commit


def main(tasks, folder, *archives):
    clone, made = Path(folder, "repos/django"), []
    clone.mkdir(parents=True)
    git(clone, "init", "-q")
    rows = [row for _, row in read_objects(Path(tasks)) if row["repo"] == "django/django"]
    for archive in archives:
        version = re.search(r"\d+\.\d+", Path(archive).name)[0]
        release = commit_release(archive, clone)
        for row in (row for row in rows if row["version"] == version):
            if commit := commit_before(row, release, clone):
                made.append(row | {"base_commit": commit, "environment_setup_commit": release})
        git(clone, "read-tree", release)
    print(write_jsonl(Path(folder, "tasks.jsonl"), made), "tasks")


if __name__ == "__main__":
    main(*sys.argv[1:])
