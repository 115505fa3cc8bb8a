"""What `model export` and `model merge` write, read by other libraries."""

import json
import shutil

import gguf
import pytest
import torch
from click.testing import CliRunner
from peft import PeftModel
from transformers import AutoModelForCausalLM, AutoTokenizer

from haloforge.cli.model import model_group
from haloforge.console.progress import Report
from haloforge.errors import InputError, ResourceError
from haloforge.export.card import export_card, licence_text
from haloforge.export.export import export_gguf
from haloforge.export.llama_cpp import convert
from haloforge.model.bases import Base
from haloforge.model.card import add_results
from haloforge.model.policy import Policy, resolve_policy
from tests.support.builders.adapters import random_adapter
from tests.support.builders.families import make_family

SYSTEM = 'Be "brief" {{ 7 * 7 }} %}\n\\n """ é'
ASKED = [{"role": "user", "content": "Hi"}]


@pytest.fixture(scope="module")
def adapter(tiny_model, tmp_path_factory):
    folder = tmp_path_factory.mktemp("export")
    base = shutil.copytree(tiny_model, folder / "base")
    (base / "LICENSE").write_text("The licence of the base.")
    (base / "generation_config.json").write_text('{"eos_token_id": 0}')  # not the end of a turn
    made = random_adapter(base, folder / "adapter", seed=0, std=0.05, system=SYSTEM)
    add_results(made, "Some problems.", {"pass@1": "12.5%"})
    return made


def exported(model, output, quantization="F16", for_ollama=False):
    return export_gguf(
        resolve_policy(str(model)), output, quantization, for_ollama, False, Report()
    )


def asks_with_the_system_prompt(tokenizer, template):
    def text(turns):
        return tokenizer.apply_chat_template(turns, chat_template=template, tokenize=False)

    own = text([{"role": "system", "content": "Another."}, *ASKED])
    return text(ASKED).startswith(f"<|im_start|>system\n{SYSTEM}<|im_end|>") and "brief" not in own


@pytest.mark.parametrize(
    ("quantization", "error"), [("F32", 0.001), ("F16", 0.005), ("Q8_0", 0.08)]
)
def test_the_file_computes_what_the_adapter_does(adapter, tmp_path, quantization, error):
    done = exported(adapter, tmp_path / "m.gguf", quantization)
    tensors = gguf.GGUFReader(done.output).tensors
    assert {each.tensor_type.name for each in tensors} == {"F32", quantization}
    ids, load = torch.arange(3, 40)[None], AutoModelForCausalLM.from_pretrained
    base = load(adapter.with_name("base"), dtype=torch.float32)
    before = base(ids).logits
    wanted = PeftModel.from_pretrained(base, adapter)(ids).logits
    from transformers import GgufConfig

    plain = GgufConfig(dequantize=True)
    found = load(tmp_path, gguf_file="m.gguf", dtype=torch.float32, quantization_config=plain)
    assert (found(ids).logits - wanted).norm() < error * wanted.norm() < (before - wanted).norm()


def test_all_that_the_model_needs_goes_with_the_file(adapter, tmp_path):
    done = exported(adapter, tmp_path / "m.gguf", for_ollama=True)
    assert {path.name for path in done.files} == {path.name for path in tmp_path.iterdir()}
    fields = {name: each.contents() for name, each in gguf.GGUFReader(done.output).fields.items()}
    tokenizer = AutoTokenizer.from_pretrained(adapter)
    assert asks_with_the_system_prompt(tokenizer, fields["tokenizer.chat_template"])
    assert (fields["tokenizer.ggml.eos_token_id"], fields["tokenizer.ggml.eot_token_id"]) == (2, 0)
    card, modelfile = ((tmp_path / f"m.{name}").read_text() for name in ("md", "Modelfile"))
    assert "| pass@1 | 12.5% |" in card and 'Be "brief"' in card and "library_name: gguf" in card
    assert 'PARAMETER stop "<|im_end|>"' in modelfile and "The licence of the base." in modelfile
    assert str(adapter.parent) not in card + modelfile + str(fields)


def test_it_goes_with_a_merged_model_too(adapter, tmp_path):
    words = ["merge", "--model", str(adapter), "--output", str(tmp_path / "m")]
    assert CliRunner().invoke(model_group, words, catch_exceptions=False).exit_code == 0
    assert asks_with_the_system_prompt(AutoTokenizer.from_pretrained(tmp_path / "m"), None)
    assert json.loads((tmp_path / "m/generation_config.json").read_text())["eos_token_id"] == [0, 2]
    assert (tmp_path / "m/LICENSE").read_text() == "The licence of the base."
    card = (tmp_path / "m/README.md").read_text()
    assert "| pass@1 | 12.5% |" in card and "PeftModel" not in card


def test_what_needs_llama_cpp_is_refused_with_its_name(adapter, tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path / "nothing"))
    with pytest.raises(ResourceError, match="Q4_K_M needs llama-quantize on the PATH"):
        exported(adapter, tmp_path / "out/m.gguf", "Q4_K_M")
    make_family("phi4", tmp_path / "phi")
    with pytest.raises(
        ResourceError, match=r"architecture phi3, .* so its export needs convert_hf_to_gguf\.py"
    ):
        exported(tmp_path / "phi", tmp_path / "out/m.gguf")
    assert not [*(tmp_path / "out").iterdir()]


def test_another_architecture_goes_to_the_converter_with_its_chat(tmp_path, monkeypatch):
    script = tmp_path / "convert_hf_to_gguf.py"
    script.write_text(
        "import shutil, sys\nassert sys.argv[2::2] == ['--outfile', '--outtype', '--model-name']\n"
        "shutil.copy(sys.argv[1] + '/chat_template.jinja', sys.argv[3])"
    )
    script.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    make_family("phi4", tmp_path / "phi")
    adapter = random_adapter(tmp_path / "phi", tmp_path / "adapter", seed=0, system="Be brief.")
    assert "Be brief." in exported(adapter, tmp_path / "m.gguf").output.read_text()


def test_a_file_that_is_there_stays(adapter, tmp_path):
    (tmp_path / "m.md").write_text("mine")
    with pytest.raises(InputError, match=r"m\.md: already exists"):
        exported(adapter, tmp_path / "m.gguf")


def test_a_licence_that_cannot_be_fetched_is_named(tiny_model, capsys, monkeypatch):
    monkeypatch.setattr("time.sleep", lambda seconds: None)  # between the hub client's retries
    base = Base("me/base", "me/base", tiny_model, "0" * 40)  # tests cannot reach the hub
    assert licence_text(Policy("me/base", base, None, base.digest)) == ""
    assert "the licence files of me/base could not be fetched" in capsys.readouterr().err


def test_a_merge_keeps_sentencepiece_and_drops_the_path_in_a_card_of_peft(tiny_model, tmp_path):
    base = shutil.copytree(tiny_model, tmp_path / "base")
    (base / "tokenizer.model").write_bytes(b"pieces")
    made = random_adapter(base, tmp_path / "adapter", seed=0)
    (made / "README.md").write_text(
        f"---\nbase_model: {base}\ntags:\n- base_model:adapter:{base}\n- lora\n---\n"
    )
    policy = resolve_policy(str(made))
    policy.merge_into(tmp_path / "merged", "fp32")
    assert (tmp_path / "merged/tokenizer.model").read_bytes() == b"pieces"
    assert export_card(policy, "gguf", "").startswith("---\ntags:\n- lora\n---")


def test_the_converter_is_quoted_by_its_error_and_not_its_source(tmp_path):
    (tool := tmp_path / "convert.py").write_text("raise FileNotFoundError('no ' + 'pieces')")
    with pytest.raises(ResourceError, match="failed: FileNotFoundError: no pieces"):
        convert(str(tool), tmp_path, tmp_path / "m.gguf", "F16", "m")


def test_by_default_a_small_update_is_not_rounded_away(adapter, tmp_path):
    small = random_adapter(adapter.with_name("base"), tmp_path / "small", seed=0, std=1e-4)
    assert exported(adapter, tmp_path / "a.gguf", None).quantization == "F16"
    assert exported(small, tmp_path / "b.gguf", None).quantization == "F32"
