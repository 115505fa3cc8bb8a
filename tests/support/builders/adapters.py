"""Adapters on the tiny base, made without training."""

from haloforge.model.adapter import AdapterInfo, finish_training
from haloforge.model.bases import resolve_base
from haloforge.model.card import model_card


def random_adapter(base_folder, folder, seed, rank=4, std=0.3, system=None):
    """An adapter that changes what the base says, finished in `folder` as training finishes one."""
    import torch
    from peft import LoraConfig, get_peft_model
    from transformers import AutoModelForCausalLM, AutoTokenizer

    base = resolve_base(str(base_folder))
    torch.manual_seed(seed)
    config = LoraConfig(r=rank, target_modules="all-linear", task_type="CAUSAL_LM")
    model = get_peft_model(AutoModelForCausalLM.from_pretrained(base.path), config)
    for name, parameter in model.named_parameters():
        if "lora_" in name:
            torch.nn.init.normal_(parameter, std=std)
    made = folder.with_name(f"{folder.name}.made")
    model.save_pretrained(made)
    AutoTokenizer.from_pretrained(base.path).save_pretrained(made)
    training = {"rows": 1, "trained_tokens": 1, "steps": 1, "loss_first": 1.0, "loss_last": 1.0}
    info = AdapterInfo(
        base=base.name,
        base_public_id=base.public_id,
        base_digest=base.digest,
        stage="sft",
        parent=base.digest,
        system=system,
        chat_template="",
        training=training,
    )
    finish_training(made, folder, base, info, model_card(info, "None.", None))
    return folder


def probed_adapter(base_folder, folder, seed, std=0.1):
    """A random adapter with the probe that an fp32 trainer would have stored."""
    import torch
    from peft import PeftModel
    from transformers import AutoModelForCausalLM

    from haloforge.tasks.chat import tokenizer_in
    from haloforge.train.probe import measure_probe, probe_tokens, score_probe
    from haloforge.train.settings import TrainSettings

    random_adapter(base_folder, folder, seed, std=std)
    tokens = probe_tokens(tokenizer_in(str(base_folder)))
    base = AutoModelForCausalLM.from_pretrained(base_folder, dtype=torch.float32)
    start = score_probe(base, tokens)
    engine = PeftModel.from_pretrained(base, folder)
    vars(engine)["module"] = engine  # as in DeepSpeed's engine
    probe = measure_probe(engine, tokens, start, TrainSettings(dtype="fp32"))
    (folder / "probe.json").write_text(probe.model_dump_json())
    return folder


def rename_layers(folder):
    """Gives the adapter's tensors names that no layer has, as another model's layout would."""
    from safetensors.torch import load_file, save_file

    path = folder / "adapter_model.safetensors"
    tensors = load_file(path)
    save_file({key.replace(".layers.", ".blocks."): each for key, each in tensors.items()}, path)
    return folder
