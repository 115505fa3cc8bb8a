"""Writes a tokenizer into a GGUF file, so that llama.cpp splits text into the same tokens."""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from gguf import GGUFValueType, GGUFWriter, TokenType

from haloforge.export.chat import Chat
from haloforge.tasks.chat import render

# This is the pattern with which Qwen and Llama 3 split text into contractions, words, numbers,
# punctuation and white space. They differ only in the part for which DIGITS stands. The patterns
# here are never run. They are only compared, as text, with those in a tokenizer's config.
_SPLIT_PATTERN = (
    r"(?i:'s|'t|'re|'ve|'m|'ll|'d)"  # A contraction.
    r"|[^\r\n\p{L}\p{N}]?\p{L}+"  # A word, with at most one space or symbol before it.
    r"|DIGITS"
    r"| ?[^\s\p{L}\p{N}]+[\r\n]*"  # Punctuation, with any line ends after it.
    r"|\s*[\r\n]+|\s+(?!\S)|\s+"  # White space.
)
_SPLITTERS: dict[tuple[str, ...], str] = {
    ("words",): "gpt-2",
    ("digits", "words"): "smollm",
    (_SPLIT_PATTERN.replace("DIGITS", r"\p{N}"),): "qwen2",
    (_SPLIT_PATTERN.replace("DIGITS", r"\p{N}{1,3}"),): "llama-bpe",
    ("[\r\n]", r"\s?\p{L}+", r"\s?\p{P}+", "[一-龥ࠀ-一가-퟿]+", "digits"): "deepseek-coder",
}
"""Maps the pre-tokenizer steps of a byte-level tokenizer to the name of the equivalent
pre-tokenizer that is built into llama.cpp. A step is a regular expression, "words" for GPT-2's
splitting, or "digits" for splitting numbers into single digits."""
# Matches a token that stands for one raw byte, such as `<0x0A>`.
_BYTE_TOKEN = re.compile(r"<0x[0-9A-F]{2}>")
_CONTROL_TOKEN = re.compile(r"<[|\uff5c].*[|\uff5c]>")
"""Matches tokens such as `<|im_end|>`, also with full-width bars. llama.cpp's converter treats them
as control tokens, even if they are not marked as special."""
_SPACE = "▁"  # SentencePiece writes a space as this character.


class UnsupportedError(Exception):
    """Only llama.cpp's converter can write this model. The message names the unsupported
    feature."""


def adds_bos(chat: Chat) -> bool:
    """Returns whether the inference server should add the BOS token. It should if both plain texts
    and rendered chats begin with that token."""
    tokenizer = chat.tokenizer
    prompt = render(tokenizer, [{"role": "user", "content": "x"}], generation_prompt=True)
    in_texts = tokenizer.encode("x")[:1] == [tokenizer.bos_token_id]
    return in_texts and prompt.startswith(tokenizer.bos_token)


def write_vocabulary(writer: GGUFWriter, chat: Chat, size: int) -> None:
    """Writes the tokenizer, its special tokens and its chat template as GGUF metadata.

    `size` is the number of rows in the embedding matrix. Raises UnsupportedError for a tokenizer
    that is not BPE or that splits text in an unknown way.
    """
    tokenizer = chat.tokenizer
    backend = getattr(tokenizer, "backend_tokenizer", None)
    config = json.loads(backend.to_str()) if backend else {"model": {"type": "unknown"}}
    if config["model"]["type"] != "BPE":
        raise UnsupportedError(f"a tokenizer of type {config['model']['type']}")
    merges = [
        each.split(" ") if isinstance(each, str) else each for each in config["model"]["merges"]
    ]
    by_id = {token_id: token for token, token_id in tokenizer.get_vocab().items()}
    tokens = [by_id.get(token_id, f"[PAD{token_id}]") for token_id in range(size)]
    added = tokenizer.added_tokens_decoder
    # Byte fallback marks a SentencePiece tokenizer. Any other is byte-level BPE, as in GPT-2.
    has_byte_fallback = bool(config["model"].get("byte_fallback"))

    def token_type(token_id: int) -> TokenType:
        if token_id not in by_id:
            return TokenType.UNUSED
        if has_byte_fallback and token_id == tokenizer.unk_token_id:
            return TokenType.UNKNOWN
        if has_byte_fallback and _BYTE_TOKEN.fullmatch(tokens[token_id]):
            return TokenType.BYTE
        if token_id not in added:
            return TokenType.NORMAL
        is_control = added[token_id].special or token_id in chat.stop_ids
        is_control |= _CONTROL_TOKEN.fullmatch(tokens[token_id]) is not None
        return TokenType.CONTROL if is_control else TokenType.USER_DEFINED

    if has_byte_fallback:
        # SentencePiece merges the pair whose result has the highest score, so a token's score is
        # its negated merge rank.
        ranks: dict[str, int] = {}
        for rank, pair in enumerate(merges):
            ranks.setdefault("".join(pair), rank)
        writer.add_tokenizer_model("llama")
        writer.add_tokenizer_pre("default")
        writer.add_token_scores([-float(ranks.get(token, len(merges))) for token in tokens])
        # llama.cpp adds the space prefix after every special token, and chats begin with a special
        # token. So enable the prefix only if the tokenizer also adds it after a special token.
        after_special = tokenizer.tokenize(f"{tokenizer.eos_token}x")[1]
        writer.add_add_space_prefix(after_special[0] == _SPACE)
    else:
        if (steps := tuple(_steps(config["pre_tokenizer"]))) not in _SPLITTERS:
            raise UnsupportedError("a tokenizer that splits text in an unknown way")
        writer.add_tokenizer_model("gpt2")
        splitter = _SPLITTERS[steps]
        if splitter == "llama-bpe" and not config["model"].get("ignore_merges"):
            # "dbrx" splits text like "llama-bpe", but it always applies the merges instead of first
            # looking up the whole word in the vocabulary.
            splitter = "dbrx"
        writer.add_tokenizer_pre(splitter)
        writer.add_token_merges([" ".join(pair) for pair in merges])
    writer.add_token_list(tokens)
    writer.add_token_types([token_type(token_id) for token_id in range(size)])
    if '"NFC"' in json.dumps(config.get("normalizer")):
        writer.add_bool("tokenizer.ggml.normalizer.nfc", True)
    _write_special_tokens(writer, chat)


def _write_special_tokens(writer: GGUFWriter, chat: Chat) -> None:
    tokenizer = chat.tokenizer
    # GGUF has keys for only three stop tokens: end of sequence, of turn and of message.
    first_stop_id, *other_stop_ids = chat.stop_ids
    for add, token_id in (
        (writer.add_eos_token_id, first_stop_id),
        *zip((writer.add_eot_token_id, writer.add_eom_token_id), other_stop_ids, strict=False),
        (writer.add_bos_token_id, tokenizer.bos_token_id),
        (writer.add_unk_token_id, tokenizer.unk_token_id),
        (writer.add_pad_token_id, tokenizer.pad_token_id),
    ):
        if token_id is not None:
            add(token_id)
    # Ollama reads the full list of stop tokens from `eos_token_ids`.
    writer.add_key_value(
        "tokenizer.ggml.eos_token_ids", chat.stop_ids, GGUFValueType.ARRAY, GGUFValueType.INT32
    )
    writer.add_add_bos_token(adds_bos(chat))
    writer.add_add_eos_token(False)
    writer.add_chat_template(tokenizer.chat_template)


def _steps(splitter: Mapping[str, Any] | None) -> Iterator[str]:
    """Yields each step of a pre-tokenizer's JSON in the form that the keys of `_SPLITTERS` use."""
    match splitter:
        case {"type": "Sequence", "pretokenizers": inner}:
            yield from (step for each in inner for step in _steps(each))
        case {"type": "Split", "pattern": {"Regex": str(pattern)}}:
            yield pattern
        case {"type": "Digits", "individual_digits": True}:
            yield "digits"
        case {"type": "ByteLevel", "add_prefix_space": False, "use_regex": splits}:
            if splits:
                yield "words"
        case _:
            yield "unknown"
