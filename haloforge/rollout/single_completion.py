"""Generates a single completion with transformers instead of vLLM.

Starting a vLLM engine takes a minute, which is too long for the one completion that the
demo shows.
"""

from haloforge.model.accelerator import choose_accelerator
from haloforge.model.bases import Base
from haloforge.schema import Problem
from haloforge.tasks.chat import end_of_turn_ids, render_prompt
from haloforge.tasks.problems import answer_start


def complete_once(base: Base, problem: Problem, system: str | None, max_tokens: int) -> str:
    """Returns the base model's greedy completion for `problem`, of at most `max_tokens` tokens."""
    import torch

    choose_accelerator()  # DeepSpeed's device must be set before transformers imports DeepSpeed.
    from transformers import AutoModelForCausalLM

    tokenizer = base.tokenizer()
    model = AutoModelForCausalLM.from_pretrained(base.path, dtype=torch.float32)
    # A problem may prefill the beginning of its completion, such as a function's signature.
    start = answer_start(problem, tokenizer)
    ids = torch.tensor([render_prompt(tokenizer, problem.turns(system), start)])
    stop_ids = end_of_turn_ids(tokenizer)
    with torch.inference_mode():
        generated = model.generate(
            input_ids=ids,
            attention_mask=torch.ones_like(ids),
            max_new_tokens=max_tokens,
            do_sample=False,
            eos_token_id=stop_ids,
            pad_token_id=stop_ids[0],
        )[0, ids.shape[1] :]
    return start + str(tokenizer.decode(generated, skip_special_tokens=True))
