"""Do our verdicts on completions for MultiPL-E equal those of the plain toolchain?

`python -m tests.perf.plain_toolchains PROBLEMS COMPLETIONS`. PROBLEMS is a file of MultiPL-E, and
each row of COMPLETIONS has a `problem_id` and a `completion` that includes its prompt. The plain
toolchain runs MultiPL-E's commands in an ordinary bubblewrap, with a real /proc and /dev.
"""

import json
import subprocess
import sys
from collections import Counter
from pathlib import Path

from haloforge.sandbox.wrappers import unprivileged
from haloforge.tasks.problems import read_problems
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier

COMMANDS = {
    "typescript": "cat > a.ts && tsc --target esnext --skipLibCheck a.ts && timeout 15 node a.js",
    "lua": "cat > a.lua && timeout 15 lua5.4 a.lua",
    "bash": "cat > a.sh && timeout 15 bash a.sh",
}
BOX = (
    "bwrap --unshare-all --die-with-parent --new-session --clearenv --setenv PATH /usr/bin "
    "--setenv LANG C.UTF-8 --ro-bind /usr /usr --ro-bind /etc/alternatives /etc/alternatives "
    "--symlink usr/lib /lib --symlink usr/lib64 /lib64 --symlink usr/bin /bin --proc /proc "
    "--dev /dev --tmpfs /tmp --chdir /tmp prlimit --nproc=300 --data=2000000000 --stack=8388608"
)


def passes_plainly(problem, completion):
    source = f"{completion}\n{problem.test_code}".encode()
    command = [*unprivileged(), *BOX.split(), "sh", "-c", COMMANDS[problem.language]]
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    return subprocess.run(command, input=source, **quiet).returncode == 0


def main(source, completions):
    problems = {each.problem_id: each for each in read_problems(source)}
    verifier, counts = Verifier(VerifySettings(cache=False), problems), Counter()
    for row in map(json.loads, Path(completions).read_text().splitlines()):
        verdict = verifier.verify({"sample_id": "", **row})
        plainly = passes_plainly(problems[row["problem_id"]], row["completion"])
        agrees = plainly == (verdict["outcome"] == "passed")
        counts.update(completions=1, passed=int(plainly), agree=int(agrees))
        if not agrees:
            print(row["problem_id"], verdict["outcome"], verdict["diagnostics"][:200], flush=True)
    print(json.dumps(counts))


if __name__ == "__main__":
    main(*sys.argv[1:])
