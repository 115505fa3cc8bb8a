"""Measures the probe that is stored with a trained policy (see `haloforge.model.probe`).

Whatever loads the policy later computes them again, to check that it has the trained
weights.
"""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING, Any

import torch

from haloforge.model.probe import Probe
from haloforge.model.scoring import score_tokens
from haloforge.tasks.chat import render_prompt
from haloforge.train.settings import TrainSettings

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

_MAX_TOKENS = 192
_LOGPROB_DECIMALS = 6
# The probe's text is this question with the beginning of a reply. It is only scored, never run.
_PROBE_QUESTION = "Write a program that reads a list of integers and prints its longest rising run."
_PROBE_ANSWER = """\
```python
numbers = list(map(int, input().split()))
best = length = 0
for index, value in enumerate(numbers):
    length = length + 1 if index and numbers[index - 1] < value else 1
    best = max(best, length)
print(best)
```
It needs one pass. In C++, start like this:
```cpp
#include <iostream>
int main() {
    long long value;
    while (std::cin >> value) {
"""
# The largest relative errors that are added to a layer's output to imitate rounding. The bf16 error
# is half the spacing of bf16 numbers. The NF4 error applies if the trainer's base model is in four
# bits, because vLLM uses the base model without quantization.
_BF16_ERROR = 2.0**-8
_NF4_ERROR = 0.05


def probe_tokens(tokenizer: "PreTrainedTokenizerBase") -> list[int]:
    """Returns the probe's text as tokens in the model's chat template. It contains no user data."""
    token_ids = render_prompt(
        tokenizer, [{"role": "user", "content": _PROBE_QUESTION}], _PROBE_ANSWER
    )
    return token_ids[:_MAX_TOKENS]


def score_probe(engine: Any, token_ids: Sequence[int]) -> list[float]:
    """Returns the probe's log-probabilities under the current weights. Every rank must call it."""
    engine.eval()
    logprobs = score_tokens(engine, token_ids)
    engine.train()
    return [round(each, _LOGPROB_DECIMALS) for each in logprobs]


def measure_probe(
    engine: Any,
    token_ids: Sequence[int],
    start: list[float],
    settings: TrainSettings,
    before: Probe | None = None,
    keep_errors: bool = False,
) -> Probe:
    """Returns the probe of the trained policy in `engine`. Every rank must call it.

    `start` is the result of `score_probe` before this training. `before` is the probe that the same
    trainer measured after its previous training, if any. With `keep_errors`, the effect of rounding
    is taken from `before` instead of being measured again.
    """
    trained = score_probe(engine, token_ids)
    # `perturbed` has the scores with imitated rounding errors. They show how far a loaded model
    # with the right weights may deviate from `trained`.
    if keep_errors and before:
        pairs = zip(before.perturbed, before.trained, strict=True)
        errors = [noisy - exact for noisy, exact in pairs]
        perturbed = [
            round(score + error, _LOGPROB_DECIMALS)
            for score, error in zip(trained, errors, strict=True)
        ]
    else:
        with _perturbed(engine, _NF4_ERROR if settings.load_in_4bit else _BF16_ERROR):
            perturbed = score_probe(engine, token_ids)
    # `base` has the scores without the adapter. Without LoRA, those before the training stand in.
    base = start
    if settings.use_lora and before:
        base = before.base
    elif settings.use_lora:
        with engine.module.disable_adapter():
            base = score_probe(engine, token_ids)
    return Probe(
        token_ids=list(token_ids),
        base=base,
        start=start,
        trained=trained,
        perturbed=perturbed,
        in_fp32=settings.dtype == "fp32" and not settings.load_in_4bit,
    )


@contextmanager
def _perturbed(engine: Any, size: float) -> Iterator[None]:
    """Gives the output of every module a random relative error of at most `size`."""
    # The device is taken from the engine and not from the weights, which may be offloaded.
    generator = torch.Generator(engine.device).manual_seed(0)

    def perturb(_module: Any, _inputs: Any, output: Any) -> Any:
        if not (isinstance(output, torch.Tensor) and output.is_floating_point()):
            return output
        factor = torch.empty_like(output, dtype=torch.float32)
        factor.uniform_(1 - size, 1 + size, generator=generator)
        return (output * factor).to(output.dtype)

    with ExitStack() as hooks:
        for name, module in engine.module.named_modules():
            if "lora_" not in name:
                hooks.enter_context(module.register_forward_hook(perturb))
        yield
