"""Models that are made in a moment, offline: a random one, and one whose output is known."""

from haloforge.model.tokenizer import CHATML_TEMPLATE

SPECIAL_TOKENS = ["<|endoftext|>", "<|im_start|>", "<|im_end|>"]
VOCABULARY_TEXT = [
    "#include <iostream>\nint main() { std::cout << 1 << std::endl; return 0; }\n",
    "def solve(values):\n    return sum(value for value in values if value > 0)\n",
    "user assistant system Write a program that prints the sum of two numbers.\n```cpp\n```\n",
]
ONE_OR_TWO = ("```python\nprint(", ["1)\n```", "2)\n```"])
"""The steps of a scripted model whose program prints 1 or 2."""
RIGHT_ANSWER = ("```python\nprint(", "1)\n```")
"""The steps of one whose program always prints 1."""
_STATE, _LOGIT = 64.0, 40.0


def make_tiny_model(folder):
    """A random Llama in `folder`: 2 layers, hidden 64, 2 heads of 32, bf16, 2048 positions, ChatML.

    Small enough to train in seconds, regular enough for transformers, PEFT and vLLM to load.
    """
    import torch
    from tokenizers import Tokenizer, decoders, models, pre_tokenizers, trainers
    from transformers import (
        GenerationConfig,
        LlamaConfig,
        LlamaForCausalLM,
        PreTrainedTokenizerFast,
    )

    bpe = Tokenizer(models.BPE())
    bpe.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    bpe.decoder = decoders.ByteLevel()
    trainer = trainers.BpeTrainer(
        vocab_size=384,
        special_tokens=SPECIAL_TOKENS,
        initial_alphabet=pre_tokenizers.ByteLevel.alphabet(),
        show_progress=False,
    )
    bpe.train_from_iterator(VOCABULARY_TEXT, trainer)
    tokenizer = PreTrainedTokenizerFast(
        tokenizer_object=bpe,
        eos_token="<|im_end|>",
        pad_token="<|endoftext|>",
        additional_special_tokens=["<|im_start|>"],
        model_max_length=2048,
    )
    tokenizer.chat_template = CHATML_TEMPLATE
    tokenizer.save_pretrained(folder)

    end = tokenizer.convert_tokens_to_ids("<|im_end|>")
    pad = tokenizer.convert_tokens_to_ids("<|endoftext|>")
    config = LlamaConfig(
        vocab_size=-(-len(tokenizer) // 64) * 64,  # engines pad the vocabulary to 64
        hidden_size=64,
        intermediate_size=128,
        num_hidden_layers=2,
        num_attention_heads=2,
        num_key_value_heads=2,
        max_position_embeddings=2048,
        tie_word_embeddings=False,
        initializer_range=0.15,  # at the usual 0.02 the frozen head's logits stay near 0
        bos_token_id=None,
        eos_token_id=end,
        pad_token_id=pad,
    )
    torch.manual_seed(0)
    model = LlamaForCausalLM(config).to(torch.bfloat16)
    model.generation_config = GenerationConfig(eos_token_id=end, pad_token_id=pad)
    model.save_pretrained(folder)
    return folder


def make_scripted_model(folder, *steps):
    """The tiny Llama, with weights that make it answer every chat prompt with `steps` and stop.

    A step is a text, or a list of texts that are equally likely. Each text is one new token, so it
    must not be in the vocabulary or end a prompt. The embedding of a token says which step it
    belongs to, and the head reads the next step from that. Any other token is less likely than
    1e-12, which leaves room for what a short training or a small adapter changes.
    """
    choices = [[step] if isinstance(step, str) else step for step in steps]
    return make_chain_model(folder, [*zip([[], *choices], [*choices, []], strict=True)])


def make_chain_model(folder, states, template=CHATML_TEMPLATE):
    """A scripted model with branches. Each state has the texts that lead to it, and those that may
    follow; the model stops if there are none. All other tokens lead to the first state."""
    import torch
    from transformers import AutoModelForCausalLM, AutoTokenizer

    make_tiny_model(folder)
    tokenizer = AutoTokenizer.from_pretrained(folder)
    tokenizer.chat_template = template
    texts = [text for leading, _ in states for text in leading]
    assert tokenizer.add_tokens(texts) == len(texts) and min(map(len, texts)) > 1, texts
    model = AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32)
    model.resize_token_embeddings(-(-len(tokenizer) // 64) * 64, mean_resizing=False)
    embedding, head = model.get_input_embeddings().weight, model.get_output_embeddings().weight
    with torch.no_grad():
        embedding[:, : len(states)], embedding[:, 0] = 0, _STATE
        head[:, : len(states)] = 0
        for state, pair in enumerate(states):
            leading, following = map(tokenizer.convert_tokens_to_ids, pair)
            following = following or [tokenizer.eos_token_id]
            embedding[leading, 0], embedding[leading, state] = 0, _STATE
            head[following, len(states) :] = 0
            head[following, state] = _LOGIT / 8  # the last norm scales a state to 8
    model.to(torch.bfloat16).save_pretrained(folder)
    tokenizer.save_pretrained(folder)
    return folder


def make_trainable(folder, num_states):
    """Gives equally likely tokens different output rows, or no gradient could tell them apart."""
    import torch
    from safetensors.torch import load_file, save_file

    weights = load_file(folder / "model.safetensors")
    head = weights["lm_head.weight"][:, num_states:]
    head += 0.01 * torch.randn(head.shape, generator=torch.manual_seed(0))
    save_file(weights, folder / "model.safetensors", {"format": "pt"})
    return folder
