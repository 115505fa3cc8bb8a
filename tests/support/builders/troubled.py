"""A run in which much goes wrong: an engine that dies, a compiler that is missing, a collapse."""

import os
import shutil
from typing import Any

import ray

# In C, as a compiler takes ten times as long to read <iostream>.
_MAIN = "#include <stdio.h>\nint main(void) {{{{ {} }}}}"
_RIGHT = _MAIN.format('long a, b; scanf("%ld %ld", &a, &b); printf("%ld", a + b);')
_WRONG = _MAIN.format('long a; scanf("%ld", &a); printf("%ld", a + {number});')
_SAME = _MAIN.format("return 0;")
_GO = "package main\nfunc main() {{ println({number}) }}"


class TroubledEngine:
    """Writes programs that differ as long as the `first` policy asks, one in eight of them in Go;
    by later ones nearly always the same, which reads nothing. One in eight is then right, because a
    cycle with only trivial answers ends the run. In its first life it dies of its fifth request."""

    def __init__(self, first):
        self._first, self._asked, self._finished = first, 0, 0
        self._reborn = bool(ray.get_runtime_context().was_current_actor_reconstructed)

    @ray.method(max_task_retries=-1)
    async def ready(self) -> None: ...

    @ray.method(max_task_retries=-1)
    async def facts(self, begins_stage=False) -> dict[str, Any]:
        """Those of an engine that is never busy when it is asked."""
        return {
            "policy": "",
            "first_token_at": None,
            "pid": os.getpid(),
            "in_flight": 0,
            "request_s": 0.01 * self._finished,
            "finished": self._finished,
            "capacity": 8,
        }

    async def generate(self, prompt, sampling, policy):
        self._asked += 1
        if self._asked == 5 and not self._reborn:
            os._exit(1)
        tag, text = "c", _SAME if self._asked % 8 else _RIGHT
        if policy.digest == self._first:
            tag, text = ("go", _GO) if self._asked % 8 == 0 else ("c", _WRONG)
            text = _RIGHT + f"// {self._asked}" if self._asked % 3 == 0 else text
            tag = "c" if self._asked % 3 == 0 else tag
        self._finished += 1
        return {
            "completion": f"```{tag}\n{text.format(number=self._asked)}\n```",
            "num_tokens": 40 if policy.digest == self._first else 12,
            "finish_reason": "stop",
            "logprob_sum": None,
            "policy": policy.digest,
        }


def without_go():
    """A hook of Ray's: this worker is on a machine that has no Go."""
    which = shutil.which

    def found(cmd, mode=os.F_OK | os.X_OK, path=None):
        return None if cmd == "go" else which(cmd, mode, path)

    shutil.which = found
