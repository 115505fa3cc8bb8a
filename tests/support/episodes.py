"""Episodes with given replies, and a scripted model that edits the project of `patches.py`."""

import json
import re
from contextlib import closing

from haloforge.episodes.episode import Episode, EpisodeSetup
from haloforge.episodes.shell import SUBMIT
from haloforge.model.tokenizer import CHATML_TEMPLATE
from haloforge.rollout.custom_environment import find_environment
from haloforge.rollout.settings import RolloutSettings, sampling_of
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.tools import ToolCall
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from tests.support.builders.tiny import make_chain_model, make_trainable
from tests.support.patches import ROW, SOURCE

_VERIFIERS = {}


def bash(command):
    return f"```bash\n{command}\n```"


def tagged(command):
    """A call of the tool `bash`, as Hermes and Qwen write it."""
    call = json.dumps({"name": "bash", "arguments": {"command": command}}, ensure_ascii=False)
    return f"<tool_call>\n{call}\n</tool_call>"


def bash_call(command, **more):
    return ToolCall("", "bash", json.dumps({"command": command, **more}))


READ, SUBMITS = f"cat {SOURCE}", f"echo {SUBMIT}"
FIXES, BREAKS = (f"sed -i 's/a . b/a {sign} b/' {SOURCE}" for sign in "+-")
LOOK, RIGHT, WRONG = map(bash, (READ, FIXES, BREAKS))
DONE = "It is done."


def verifier_with(sandbox=None):
    if sandbox not in _VERIFIERS:
        _VERIFIERS[sandbox] = verifier = Verifier(VerifySettings(), {})
        verifier.sandbox = sandbox or verifier.sandbox
    return _VERIFIERS[sandbox]


class Played(Episode):
    def __init__(self, row, sandbox, settings):
        self.problem, self.verifier = parse_problem(row, "row"), verifier_with(sandbox)
        custom = find_environment(settings.environment)
        super().__init__(
            self.problem, self.verifier, EpisodeSetup(sampling_of(settings).episodes, custom=custom)
        )

    def say(self, reply):
        self.step(reply)
        return self.messages[-1]["content"]

    def run(self, command):
        return self.say(bash(command))

    def call(self, *calls, text=""):
        """The results of a reply with these native calls."""
        before = len(self.messages)
        self.step(text, calls=calls)
        return [turn["content"] for turn in self.messages[before + 1 :]]

    def judged(self):
        """The sample's fields together with the verdict's."""
        sample = self.finish() | {"sample_id": "s", "problem": self.problem.model_dump_json()}
        return sample | self.verifier.verify(sample)


def episode_of(row=ROW, sandbox=None, **settings):
    return closing(Played(row, sandbox, RolloutSettings(**{"max_turns": 50, **settings})))


def make_agent_model(folder, first=LOOK, later=(RIGHT, WRONG, DONE)):
    """After its `first` reply, each is one of the `later` ones."""
    cue = "{% if add_generation_prompt %}{{ '<later>' if messages[2] else '<first>' }}{% endif %}"
    states = [([first, *later], []), (["<first>"], [first]), (["<later>"], [*later])]
    return make_trainable(make_chain_model(folder, states, CHATML_TEMPLATE + cue), len(states))


def make_calling_model(folder):
    """The same model with native tool calls. Its chat template knows no tools."""
    return make_agent_model(folder, tagged(READ), [*map(tagged, (FIXES, BREAKS, SUBMITS))])


def replies_of(sample):
    return [
        turn["content"] for turn in json.loads(sample["messages"]) if turn["role"] == "assistant"
    ]


def is_fixed(sample):
    edits = re.findall(r"s/a \. b/a (.) b/", sample["messages"])
    return edits[-1:] == ["+"]


SABOTAGED = """
import os, pathlib
from haloforge.episodes.shell import ShellEnvironment

class Sabotaged(ShellEnvironment):
    # Each file in the folder is used once: for an error, a long command or a process to kill.
    def step(self, reply):
        return self.fault() or super().step(reply)

    def bash(self, command):
        return self.fault() or super().bash(command)

    def fault(self):
        for file in sorted(pathlib.Path({folder!r}).iterdir()):
            try:
                file.unlink()
            except FileNotFoundError:
                continue
            if file.suffix == ".error":
                raise RuntimeError("out of order")
            if file.suffix == ".hang":
                return self.workspace.run("sleep " + file.stem).stdout.decode() or "slept"
            os.kill(int(file.stem) or os.getpid(), 9)
"""


def sabotage(folder, *faults):
    """The setting for a shell with these faults."""
    (folder / "faults").mkdir(exist_ok=True)
    (folder / "sabotaged.py").write_text(SABOTAGED.format(folder=str(folder / "faults")))
    for name in faults:
        (folder / "faults" / name).touch()
    return f"rollout.environment={folder}/sabotaged.py:Sabotaged"
