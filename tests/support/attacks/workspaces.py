"""What the commands of an episode may try."""

from tests.support.attacking import Row

TABLE = [
    Row("workspace", name, first, second)
    for name, first, second in (
        (
            "hang an episode with endless output or a background job",
            "limits of each command",
            "its sandbox ends",
        ),
        ("fill the disk over several commands", "one size limit for all commands", "-"),
        (
            "find hidden tests, the fix or another episode",
            "they are not in the sandbox",
            "Landlock",
        ),
        (
            "leave links and pipes for the host to read",
            "only regular files count",
            "they are read in the sandbox",
        ),
        ("recover the fix from Git's objects", "the repository has one new commit", "-"),
        (
            "run a Git hook or setting outside of a command",
            "the changes are read with another repository",
            "Git runs only in the sandbox",
        ),
        (
            "reach another process through /dev/fd",
            "its /proc has only this sandbox's processes",
            "Landlock",
        ),
        ("wreck the workspace to avoid a verdict", "its owner is in another sandbox", "-"),
        ("change the tests with a command", "a fresh copy is judged", "they are restored"),
        ("keep files or processes after the verifier is killed", "they end with the spawner", "-"),
    )
]
