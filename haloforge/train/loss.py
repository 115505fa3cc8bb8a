"""Computes the log-probabilities and the loss of a micro-batch of packed rows.

Logits are computed only for the trained tokens. The functions at the end test whether a model gives
correct results if rows are packed or share their prefixes.

`sequences` is a micro-batch: each inner list has the indices of the rows that share one
input sequence. These rows are either packed, which means concatenated, or form a prefix
tree, which holds the tokens of their common prefixes only once.

Attention must stay within each row. This is done with a dense mask, or "in blocks", which computes
only the parts that are not masked. In shapes, N is the number of trained tokens.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import log
from typing import Any

import numpy as np
import torch

from haloforge.model.scoring import score_tokens
from haloforge.train.attention import Layout, attending
from haloforge.train.batching import FlatBatch
from haloforge.train.examples import Examples
from haloforge.train.kl import KlPenalty
from haloforge.train.lora_targets import has_experts
from haloforge.train.objectives import Objective
from haloforge.train.output_layer import MicroBatch, logit_transform, score_targets
from haloforge.train.prefixes import Forest, Indices, PrefixTree
from haloforge.train.references import (
    OldLogprobsFromEngines,
    OldLogprobsFromOnlyStep,
    Pool,
    StoredOldLogprobs,
    per_token,
)
from haloforge.train.transfer import to_device

IGNORED = -100
"""The value that stands in for the target token at a position that has no loss."""
# The largest errors that count as rounding in `supports_packed_rows` and `supports_prefix_trees`,
# as fractions of the change that is seen if the rows attend to each other.
_PACKING_TOLERANCE = 0.02
_TREE_TOLERANCE = 0.1
_TEST_ROW_TOKENS = 8
_MASK_ERRORS = (RuntimeError, ValueError, TypeError, IndexError, AssertionError, AttributeError)
"""The errors that a model may raise if it is given a kind of mask that it does not expect."""


@dataclass(frozen=True)
class LossContext:
    """The inputs of the loss that are the same for all micro-batches of a step."""

    objective: Objective
    """The objective that defines the loss of each token."""
    reference: StoredOldLogprobs | OldLogprobsFromEngines | OldLogprobsFromOnlyStep | None
    """The source of the log-probabilities from before training. It is needed if the objective
    divides new by old probabilities, as PPO does."""
    mean_length: float
    """The mean number of trained tokens per completion in the whole batch."""
    clipped: torch.Tensor | None = None
    """A scalar counter. The number of tokens that have no gradient because their ratio is clipped
    is added to it in place."""
    teacher: Any = None
    """The teacher model of distillation. The policy's divergence from it is added to the loss."""
    kl: KlPenalty | None = None
    """The penalty on the KL divergence from the starting policy. It is added to the loss."""


def token_loss_sum(model: Any, examples: Examples, sequences: list[list[int]]) -> torch.Tensor:
    """Returns the cross-entropy in nats and fp32, summed over the trained tokens of `sequences`.
    The result is 0 if there are no trained tokens."""
    return -token_logprobs(model, examples, sequences).sum()


def micro_batch_loss(
    model: Any, examples: Examples, sequences: list[list[int]], context: LossContext
) -> torch.Tensor:
    """Returns the objective's loss, summed over the trained tokens of `sequences`.

    Dividing the result by the number of trained tokens in the whole batch gives this micro-batch's
    part of the batch's loss.

    A token's loss is `(policy_loss * importance_weight + penalties) * share`. The policy loss
    compares the current log-probability with the old one, as in PPO. The importance weight corrects
    for the differences between the trainer and vLLM. The penalties are the divergences from a
    teacher and from the starting policy, if they are used.
    """
    # The objective's methods are called positionally, because a custom objective may give their
    # parameters other names.
    objective = context.objective
    rows = [row for sequence in sequences for row in sequence]
    teacher_loss: torch.Tensor | float = 0.0
    if context.teacher is not None and rows:
        batch = _micro_batch(model, examples, sequences)
        logprobs, teacher_loss = score_targets(model, batch, objective.temperature, context.teacher)
    else:
        logprobs = token_logprobs(model, examples, sequences, objective.temperature)
    if not rows:
        return logprobs.sum()
    lengths = to_device(examples.num_trained[rows], logprobs.device)
    row_advantages = to_device(examples.weight[rows], logprobs.device)
    # These are indices into `rows`, [N]. Without `output_size`, the host would wait for the GPU.
    completion_of_token = torch.repeat_interleave(lengths, output_size=len(logprobs))

    def log_ratio(change: torch.Tensor) -> torch.Tensor:
        """Turns differences of log-probabilities into a log-ratio for each token. Some objectives,
        such as GSPO, give all tokens of a completion one pooled ratio."""
        return objective.log_ratio(change, completion_of_token)

    # These three values stay as they are if the objective has no ratio, as in SFT.
    old_logprobs = logprobs.detach()
    importance_weight: torch.Tensor | float = 1.0
    penalties = teacher_loss
    old_logprob_source = context.reference
    if isinstance(old_logprob_source, OldLogprobsFromOnlyStep):
        # If training has only one step, this forward pass gives the old log-probabilities.
        old_logprob_source.add(rows, old_logprobs)
    if old_logprob_source:
        weight_pooling = log_ratio if objective.pools_correction else per_token
        old_logprobs, importance_weight = old_logprob_source.of(rows, weight_pooling)
        if context.kl is not None:
            ratio = log_ratio(logprobs - old_logprobs).exp()
            penalties = teacher_loss + context.kl.loss(rows, logprobs, ratio)
        ratio = log_ratio(logprobs.detach() - old_logprobs).exp()
        is_capped = ratio > objective.max_ratio
        if context.clipped is not None:
            is_clipped = objective.is_clipped(ratio, row_advantages[completion_of_token])
            context.clipped.add_((is_clipped | is_capped).sum())
        old_logprobs = _limit_ratio(logprobs.detach(), old_logprobs, log_ratio, objective.max_ratio)
        logprobs = logprobs.detach().where(is_capped, logprobs)
    advantages = row_advantages[completion_of_token]
    policy_loss = objective.loss(logprobs, old_logprobs, advantages, completion_of_token)
    loss = policy_loss * importance_weight + penalties
    # `share` weights each token, for example so that every completion counts equally.
    return (loss * objective.share(lengths[completion_of_token], context.mean_length)).sum()


def _limit_ratio(
    logprobs: torch.Tensor, old_logprobs: torch.Tensor, log_ratio: Pool, max_ratio: float
) -> torch.Tensor:
    """Returns the old log-probabilities, increased as far as needed to keep the ratio at most
    `max_ratio`. Clipping alone does not bound the ratio if the advantage is negative."""
    excess = (log_ratio(logprobs - old_logprobs) - log(max_ratio)).clamp(min=0)
    # This is 1, or the completion's length if `log_ratio` sums over a completion.
    tokens_per_ratio = log_ratio(torch.ones_like(old_logprobs))
    return old_logprobs + excess / tokens_per_ratio


def token_logprobs(
    model: Any, examples: Examples, sequences: list[list[int]], temperature: float = 1.0
) -> torch.Tensor:
    """Returns the log-probabilities of the trained tokens, row by row, [N] in nats and fp32.

    The rows of a sequence are concatenated, and the sequences are padded on the right. Each row's
    positions start at 0, which makes transformers mask the attention between rows (Krell et al.
    2021). The rows of a `PrefixTree` share their common tokens instead.
    """
    if not sequences:
        # ZeRO's collectives need a forward and backward pass on every worker, even without rows.
        # The other workers may also be running the model to measure its logit transform.
        logit_transform(model)
        idle = torch.zeros((1, 1), dtype=torch.long, device=model.device)
        # The result is empty, but still connected to the model for the backward pass.
        return model(input_ids=idle).logits.float().flatten()[:0]
    return score_targets(model, _micro_batch(model, examples, sequences), temperature)[0]


def _micro_batch(model: Any, examples: Examples, sequences: list[list[int]]) -> MicroBatch:
    """Returns the model's inputs for `sequences`, which are prefix trees or packed rows."""
    # A `FlatBatch` puts all of its trees into one sequence, whose attention is computed in blocks.
    if isinstance(sequences, FlatBatch):
        rows = [examples.row(row) for tree in sequences for row in tree]
        return _forest_batch(model, Forest.of([rows]), sequences.block_tokens, sequences.varlen)
    if isinstance(sequences[0], PrefixTree):
        trees = [[examples.row(row) for row in tree] for tree in sequences]
        return _forest_batch(model, Forest.of(trees))
    tokens, positions, targets = pack(examples, sequences)
    if all(len(sequence) == 1 for sequence in sequences):
        # If the padding continues the positions of a single row, no attention mask is needed.
        positions[:] = np.arange(positions.shape[1])
    # The sources are the flat indices of the positions that predict a trained token.
    sources = np.flatnonzero(targets != IGNORED)
    return MicroBatch(_inputs(model, tokens, positions), sources, targets.flat[sources])


def _forest_batch(
    model: Any, forest: Forest, block_tokens: int | None = None, varlen: bool = False
) -> MicroBatch:
    """Returns the inputs for prefix trees. With `block_tokens`, attention is computed in blocks or
    by `varlen_attn`, and otherwise with a dense mask."""
    inputs = _inputs(model, forest.tokens, forest.positions)
    if block_tokens:
        layout = Layout(forest.positions[0], forest.ends[0], block_tokens, varlen)
        return MicroBatch(inputs, forest.sources, forest.targets, layout)
    dtype = getattr(model, "module", model).get_input_embeddings().weight.dtype
    inputs["attention_mask"] = forest.attention_mask(model.device, dtype)
    return MicroBatch(inputs, forest.sources, forest.targets)


def _inputs(model: Any, tokens: Indices, positions: Indices) -> dict[str, torch.Tensor]:
    arrays = {"input_ids": tokens, "position_ids": positions}
    return {name: to_device(array, model.device) for name, array in arrays.items()}


def pack(examples: Examples, sequences: list[list[int]]) -> tuple[Any, Any, Any]:
    """Returns token ids, positions and targets, each [sequences, length of the longest sequence].

    A token's target is the next token if the next token is trained on, and `IGNORED` otherwise. The
    padding gets positions as if it were another row.
    """
    lengths = [sum(int(examples.length[row]) for row in sequence) for sequence in sequences]
    shape = len(sequences), max(lengths)
    tokens = np.zeros(shape, np.int64)
    targets = np.full(shape, IGNORED)
    positions = np.zeros(shape, np.int64)
    for index, sequence in enumerate(sequences):
        start = 0
        for row in sequence:
            ids, trained = examples.row(row)
            end = start + len(ids)
            tokens[index, start:end] = ids
            positions[index, start:end] = np.arange(len(ids))
            targets[index, start : end - 1] = np.where(trained[1:], ids[1:], IGNORED)
            start = end
        positions[index, start:] = np.arange(shape[1] - start)
    return tokens, positions, targets


@torch.no_grad()
def supports_packed_rows(engine: Any, in_blocks: bool = False) -> bool:
    """Returns whether packed rows are independent of each other in this model.

    They are not independent if, for example, a recurrent layer carries its state into the next row.
    The test packs two rows and replaces the first. The logits of the second row must stay the same
    bit for bit. In a mixture of experts, rounding depends on the other tokens, so the logits may
    change by a small fraction of the change that is seen if both rows are one text.

    `engine` is the model that is being trained. With `in_blocks`, the rows are separated by
    attention in blocks instead of the mask that the model builds from their positions.
    """
    ids = torch.arange(1, 2 * _TEST_ROW_TOKENS + 1, device=engine.device)[None]
    other_first_row = ids[:, :_TEST_ROW_TOKENS].flip(1) + _TEST_ROW_TOKENS  # Any other tokens do.
    ids_with_other_first_row = ids.clone()
    ids_with_other_first_row[:, :_TEST_ROW_TOKENS] = other_first_row

    def change(positions: torch.Tensor) -> float:
        """Returns how much the second row's logits change if the first row is replaced."""
        with attending(_layout_of_rows(positions.cpu().numpy()) if in_blocks else None):
            logits, other_logits = (
                engine(input_ids=tokens, position_ids=positions[None], use_cache=False).logits
                for tokens in (ids, ids_with_other_first_row)
            )
        return float((logits - other_logits)[:, _TEST_ROW_TOKENS:].abs().max())

    engine.eval()
    try:
        positions_of_two_rows = torch.arange(_TEST_ROW_TOKENS, device=engine.device).repeat(2)
        change_if_packed = change(positions_of_two_rows)
        allowed = 0.0
        if has_experts(engine):
            positions_of_one_text = ids[0] - 1
            allowed = _PACKING_TOLERANCE * change(positions_of_one_text)
    except _MASK_ERRORS as error:
        if not in_blocks or isinstance(error, torch.OutOfMemoryError):
            raise
        return False
    finally:
        engine.train()
    return change_if_packed <= allowed


def _layout_of_rows(positions: Indices) -> Layout:
    """Returns the layout for attention in blocks, which says where each token's row ends, for
    concatenated rows that all have the same length."""
    length = positions.max() + 1
    row_starts = np.arange(len(positions)) - positions
    return Layout(positions, row_starts + length, len(positions))


@torch.no_grad()
def supports_prefix_trees(
    engine: Any, text: Sequence[int] = (), in_blocks: bool = False, varlen: bool = False
) -> bool:
    """Returns whether a prefix tree gives the same log-probabilities as separate rows.

    A model may refuse the tree's mask, or mix neighbouring tokens by other means than attention. A
    tree also rounds its sums in another order, so its error is compared with the effect that the
    first branch has on the second branch without a mask.

    `text` should be the tokens of a real text, because a trained model in bf16 has far larger
    rounding errors on other tokens. With `in_blocks`, attention in blocks is tested instead of a
    dense mask, and with `varlen` that of `varlen_attn`.
    """
    size = 2 * _TEST_ROW_TOKENS  # The prompt and each of the two branches have this many tokens.
    ids = np.array(text if len(text) >= 3 * size else range(1, 3 * size + 1), np.int32)
    prompt = ids[:size]
    first_branch = ids[-size:]
    second_branch = ids[size : 2 * size]
    trained = np.arange(2 * size) >= size
    tree = [(np.concatenate([prompt, branch]), trained) for branch in (first_branch, second_branch)]

    def second_branch_logprobs(*preceding: Any) -> torch.Tensor:
        tokens = np.concatenate([*preceding, second_branch]).tolist()
        return torch.tensor(score_tokens(engine, tokens)[-size:])

    engine.eval()
    try:
        alone = second_branch_logprobs(prompt)
        mixed = second_branch_logprobs(prompt, first_branch)
        block_tokens = _TEST_ROW_TOKENS if in_blocks or varlen else None
        batch = _forest_batch(engine, Forest.of([tree]), block_tokens, varlen)
        tree_logprobs, _ = score_targets(engine, batch)
        in_tree = tree_logprobs[-size:].cpu()
    except torch.OutOfMemoryError:
        raise
    except _MASK_ERRORS:
        return False
    finally:
        engine.train()
    return bool((in_tree - alone).norm() <= _TREE_TOLERANCE * (mixed - alone).norm())
