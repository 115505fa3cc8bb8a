"""Estimates the memory of a forward and backward pass from the tensors that autograd keeps.

The counts are for a transformer with a gated MLP, with additions for experts and recurrent layers.
`tests/integration/train/test_peak_memory.py` and `tests/integration/plan` compare them with real
passes.

`eager_heads` is the number of attention heads if the model has no fused attention
kernel, and otherwise 0. The output layer computes logits for one chunk of tokens at a
time.
"""

from math import prod

from haloforge.model.layout import EXPERTS
from haloforge.model.recurrent import DELTA_RULE, MAMBA_2, RecurrentLayers
from haloforge.train.model import ModelSize
from haloforge.train.output_layer import chunk_tokens
from haloforge.train.settings import TrainSettings

_FP32_BYTES = 4
# The number of fp32 copies of a chunk's logits that exist at once in the backward pass, without
# and with distillation.
_LOGIT_COPIES = 3
_DISTILLED_COPIES = 7
# transformers computes delta-rule and Mamba-2 recurrent layers in chunks of this many tokens.
_DELTA_RULE_CHUNK_TOKENS = 64
_MAMBA_CHUNK_TOKENS = 256


def pass_memory(
    size: ModelSize,
    settings: TrainSettings,
    tokens: int,
    predicted: int,
    mask_length: int = 0,
    teacher: ModelSize | None = None,
) -> dict[str, float]:
    """Returns the bytes of `activations` and `logits` at the peak of one micro-batch.

    The micro-batch has `tokens` tokens, of which `predicted` have a loss. `mask_length` is the
    length of its sequences if they need an attention mask, as packed or padded rows do. `teacher`
    is the size of the distillation teacher.
    """
    value_bytes = 2 if settings.dtype == "bf16" else _FP32_BYTES
    one_layer_bytes = tokens * _layer_bytes(size, settings, value_bytes, mask_length)
    # Eager attention keeps each score after the softmax, both in fp32 and in the training dtype.
    # With a soft cap, it also keeps each score from before the cap.
    num_scores = size.eager_heads * tokens * (mask_length or tokens)
    one_layer_bytes += num_scores * (_FP32_BYTES + value_bytes)
    if size.soft_cap:
        one_layer_bytes += num_scores * value_bytes
    hidden_state_bytes = tokens * size.hidden * value_bytes
    # With gradient checkpointing, each layer keeps only its input.
    saved_for_backward = size.layers * (
        hidden_state_bytes if settings.gradient_checkpointing else one_layer_bytes
    )
    if size.recurrent:
        recurrent_bytes = tokens * _recurrent_bytes(size.recurrent)
        if not settings.gradient_checkpointing:
            saved_for_backward += size.recurrent.layers * recurrent_bytes
        one_layer_bytes += recurrent_bytes
    mask_bytes = tokens * mask_length  # The attention mask has one byte per entry.
    saved_for_backward += mask_bytes

    # The peak comes either at the output layer, or later in the backward pass of the last MLP.
    logits = _logit_bytes(size, settings, predicted, value_bytes, teacher)
    fp32_state_bytes = tokens * size.hidden * _FP32_BYTES
    temporary_at_output = logits + fp32_state_bytes + 2 * hidden_state_bytes
    temporary_at_mlp = _backward_bytes(size, tokens, num_scores, value_bytes)
    # With checkpointing, the backward pass recomputes the tensors of one layer at a time.
    if settings.gradient_checkpointing:
        temporary_at_mlp += one_layer_bytes
    peak = saved_for_backward + max(temporary_at_output, temporary_at_mlp)
    if teacher:  # The teacher runs first without gradients. Only its last states are kept.
        # At its peak, it holds the three tensors of one gated MLP and four hidden states.
        teacher_peak = tokens * value_bytes * (3 * teacher.intermediate + 4 * teacher.hidden)
        teacher_state_bytes = predicted * teacher.hidden * value_bytes
        peak = max(peak + teacher_state_bytes, teacher_peak + mask_bytes)
    return {"activations": peak - logits, "logits": logits}


def _backward_bytes(size: ModelSize, tokens: int, num_scores: int, value_bytes: int) -> int:
    """Returns the temporary bytes at the peak of one layer's backward pass. `num_scores` is the
    number of attention scores that the layer has kept."""
    hidden_state_bytes = tokens * size.hidden * value_bytes
    # The MLP and the attention are differentiated one after the other, so only the larger counts.
    mlp_gradient_bytes = 2 * tokens * size.intermediate * value_bytes
    score_gradient_bytes = num_scores * (2 * _FP32_BYTES - value_bytes)
    # Each token is copied for each of its experts, and the results are weighted in fp32.
    expert_bytes = tokens * size.active_experts * size.hidden * (_FP32_BYTES + 2 * value_bytes)
    return max(mlp_gradient_bytes, score_gradient_bytes) + 2 * hidden_state_bytes + expert_bytes


def _logit_bytes(
    size: ModelSize,
    settings: TrainSettings,
    predicted: int,
    value_bytes: int,
    teacher: ModelSize | None,
) -> int:
    """Returns the peak bytes of a chunk's logits, with the output layer's gradients if it is
    trained."""
    copies = _DISTILLED_COPIES if teacher else _LOGIT_COPIES
    if size.soft_cap:
        copies += 1
    num_logits = min(predicted, chunk_tokens(size.vocabulary)) * size.vocabulary
    logit_bytes = _FP32_BYTES * copies * num_logits
    if settings.use_lora:
        return logit_bytes
    # The output layer's gradients are summed over the chunks, which takes up to three copies.
    gradient_bytes = size.vocabulary * size.hidden * value_bytes
    return max(logit_bytes + gradient_bytes, 3 * gradient_bytes)


def _layer_bytes(
    size: ModelSize, settings: TrainSettings, value_bytes: int, mask_length: int
) -> int:
    """Returns the bytes that one layer keeps for each token. Each value takes `value_bytes`."""
    queries = size.query_width or size.hidden
    normalized = size.norm_width or 2 * size.hidden
    # With an attention mask or in fp32, the keys and values are repeated for each query head.
    repeats_keys = mask_length > 0 or value_bytes == _FP32_BYTES
    keys = queries if repeats_keys else (size.key_width or queries)
    queries_and_outputs = 2 * queries
    keys_and_values = 2 * keys
    mlp_values = 3 * size.intermediate  # The gated MLP keeps three tensors.
    mask_values = mask_length  # Each token has one row of the attention mask.
    num_values = queries_and_outputs + keys_and_values + mask_values + mlp_values
    if mask_length and size.attends_in_blocks:
        # Attention is computed separately for blocks of tokens. Concatenating their outputs makes a
        # copy, and each block keeps up to a quarter more keys and values for its context.
        num_values += queries + keys_and_values // 4
    # With LoRA, each of the seven linear layers keeps its adapter's intermediate result.
    # Without LoRA, the norms are trained, and each keeps its normalized values instead.
    num_values += 7 * settings.lora.rank if settings.use_lora else normalized
    num_values += size.active_experts * size.hidden  # The output of each active expert is kept.
    input_bytes = _linear_input_bytes(size, settings, value_bytes)
    return _FP32_BYTES * normalized + num_values * value_bytes + input_bytes


def _linear_input_bytes(size: ModelSize, settings: TrainSettings, value_bytes: int) -> int:
    """Returns the bytes per token of the inputs that one layer's linear projections keep. A
    projection keeps its input only if it is trained."""
    hidden = size.hidden
    # Under LoRA, a mixture's experts are trained only if they have adapters.
    is_mixture = size.active_experts > 0
    has_frozen_experts = is_mixture and settings.use_lora and EXPERTS not in size.adapted_kinds
    trains_mlp = not has_frozen_experts
    if settings.use_lora and settings.lora.dropout:
        # Dropout keeps a separate copy of the input for each projection, with a one-byte mask.
        attention_inputs = 3 * hidden + (size.query_width or hidden)  # Query, key, value; output.
        mlp_inputs = 2 * hidden + size.intermediate if trains_mlp else 0  # Gate, up; down.
        return (attention_inputs + mlp_inputs) * (value_bytes + 1)
    # Without dropout, projections that have the same input share it.
    attention_inputs = hidden
    mlp_inputs = hidden + size.intermediate if trains_mlp else 0
    return (attention_inputs + mlp_inputs) * value_bytes


def _recurrent_bytes(layers: RecurrentLayers) -> int:
    """Returns how many more bytes per token a recurrent layer keeps than an attention layer.

    This holds for the fp32 code that transformers uses if no package with fast kernels is
    installed. The factors were fitted to passes on fake tensors.
    """
    if layers.kind not in (DELTA_RULE, MAMBA_2):
        # Other kinds of recurrent layer keep a few copies of their state for each token.
        return _FP32_BYTES * 4 * prod(layers.shape)
    heads, rows, columns = layers.shape
    if layers.kind == DELTA_RULE:
        values_per_head = rows * columns // _DELTA_RULE_CHUNK_TOKENS + 8 * (rows + columns)
    else:
        values_per_head = 4 * _MAMBA_CHUNK_TOKENS + 6 * (rows + columns)
    return _FP32_BYTES * heads * values_per_head
