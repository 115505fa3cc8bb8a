"""A server of `halo-forge serve`, and what a model on disk would answer by itself."""

import os
import subprocess
import sys
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import psutil

from haloforge.model.policy import resolve_policy
from haloforge.tasks.chat import end_of_turn_ids, render_prompt
from tests.support.processes import family, free_port, wait_until

_START_S = 300


@dataclass
class Server:
    """The process of the command, what it says in the file `log`, and its address."""

    process: "subprocess.Popen[bytes]"
    log: Path
    address: str

    def says(self, words, seconds=30):
        """Whether it has said so, or does in that time."""
        return wait_until(lambda: words in self.log.read_text(), seconds)

    def replicas(self):
        """The processes of Ray Serve's replicas with an engine."""
        found = []
        for each in family(self.process.pid):
            with suppress(psutil.Error):  # one that is just ending
                if "AdapterServer" in " ".join(each.cmdline()):
                    found.append(each)
        return found


@contextmanager
def served(models, log, *settings, environment=None, folder=None):
    """A server of the `models` that answers, started in `folder`; it is ended, if it was not."""
    port = free_port()
    command = [sys.executable, "-m", "haloforge", "serve", "--port", str(port)]
    command += [word for model in models for word in ("--model", model)]
    command += [word for setting in settings for word in ("--set", setting)]
    with log.open("wb") as told:
        process = subprocess.Popen(
            command,
            stdout=told,
            stderr=subprocess.STDOUT,
            env={**os.environ, **(environment or {})},
            cwd=folder,
        )
    server = Server(process, log, f"http://127.0.0.1:{port}/v1")
    try:
        wait_until(lambda: process.poll() is not None or server.says("Ctrl-C ends it", 0), _START_S)
        assert server.says("Ctrl-C ends it", 0), log.read_text()
        yield server
    finally:
        process.terminate()
        process.wait(timeout=120)


def answer_of(model, messages, tokens):
    """The likeliest answer, token by token, in float32, as transformers and PEFT compute it."""
    import torch
    from peft import PeftModel
    from transformers import AutoModelForCausalLM, AutoTokenizer

    policy = resolve_policy(str(model))
    tokenizer = AutoTokenizer.from_pretrained(policy.base.path)
    if policy.system is not None and messages[0]["role"] != "system":
        messages = [{"role": "system", "content": policy.system}, *messages]
    whole = AutoModelForCausalLM.from_pretrained(policy.base.path, dtype=torch.float32)
    if policy.adapter is not None:
        whole = PeftModel.from_pretrained(whole, policy.adapter)
    asked = torch.tensor([render_prompt(tokenizer, messages)])
    with torch.inference_mode():
        written = whole.generate(
            input_ids=asked,
            attention_mask=torch.ones_like(asked),
            max_new_tokens=tokens,
            do_sample=False,
            eos_token_id=end_of_turn_ids(tokenizer),
        )
    return str(tokenizer.decode(written[0, asked.shape[1] :], skip_special_tokens=True))
