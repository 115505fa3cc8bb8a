"""Models with random weights in the shape of real ones, for timing without a download.

They have Granite's tokenizer, extended to their vocabulary, and hardly ever end a completion.
"""

import json
import shutil

from haloforge.model.bases import resolve_base
from haloforge.plan.shape import shipped

QWEN_7B = shipped()["Qwen/Qwen2.5-Coder-7B"]
SHAPES = {
    "7b": QWEN_7B,
    # Nearly all of this one's time is what a cycle costs besides arithmetic.
    "narrow": QWEN_7B
    | {"hidden_size": 32, "intermediate_size": 32, "num_attention_heads": 1}
    | {"num_key_value_heads": 1},
}


def write_model(shape, folder):
    import torch
    from transformers import AutoConfig, AutoModelForCausalLM

    granite = resolve_base("granite-350m").path
    ids = json.loads((granite / "config.json").read_text())
    special = {name: ids[name] for name in ("bos_token_id", "eos_token_id", "pad_token_id")}
    config = AutoConfig.for_model(**SHAPES[shape] | special)
    torch.manual_seed(0)
    with torch.device("cuda" if torch.cuda.is_available() else "cpu"):
        AutoModelForCausalLM.from_config(config, dtype=torch.bfloat16).save_pretrained(folder)
    for name in ("chat_template.jinja", "tokenizer_config.json"):
        shutil.copy(granite / name, folder)
    tokenizer = json.loads((granite / "tokenizer.json").read_text())
    vocabulary = tokenizer["model"]["vocab"]
    vocabulary |= {each["content"]: each["id"] for each in tokenizer["added_tokens"]}
    vocabulary |= {f"Ġword{n}": n for n in range(len(vocabulary), config.vocab_size)}
    (folder / "tokenizer.json").write_text(json.dumps(tokenizer))
