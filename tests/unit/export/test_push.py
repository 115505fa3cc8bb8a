"""`model push` against a stand-in for the hub."""

import json
import os
import subprocess
import sys

import pytest

from haloforge.errors import InputError
from haloforge.export.push import upload_of
from tests.support.builders.adapters import random_adapter
from tests.support.fakes.model_hub import TOKEN, model_hub

pytestmark = pytest.mark.slow


@pytest.fixture
def adapter(tiny_model, tmp_path):
    folder = random_adapter(tiny_model, tmp_path / "adapter", seed=0)
    info = json.loads((folder / "haloforge.json").read_text())
    info["config"] = {"raft": {"prompts": "/data/customers.jsonl"}}
    info["training"]["warnings"] = ["/data/customers.jsonl has faulty tests"]
    (folder / "haloforge.json").write_text(json.dumps(info))
    for name in ("samples.jsonl", ".env", "metrics.jsonl", "trained_on.u64"):
        (folder / name).write_text("customers")
    return folder


def pushed(hub, model, *options, token=TOKEN):
    variables = {"HF_ENDPOINT": hub.url, "HF_TOKEN": token, "HF_HUB_DISABLE_XET": "1"}
    environment = {name: value for name, value in os.environ.items() if name != "HF_HUB_OFFLINE"}
    words = [sys.executable, "-m", "haloforge", "model", "push", "--model", model, *options]
    return subprocess.run(words, env=environment | variables, capture_output=True, text=True)


def test_an_adapter_goes_to_a_private_repository_without_paths_or_samples(adapter, tiny_model):
    with model_hub() as hub:
        done = pushed(hub, adapter, "--repo", "me/a")
    assert done.returncode == 0, done.stderr
    files = hub.files["me/a"]
    assert hub.private == {"me/a": True} and all(name in done.stderr for name in files)
    assert {"README.md", "adapter_config.json", "chat_template.jinja"} <= files.keys()
    weights = "adapter_model.safetensors"
    assert files[weights] == (adapter / weights).read_bytes()
    for name, content in files.items():
        assert b"customers" not in content and bytes(tiny_model.parent) not in content, name


def test_a_public_repository_needs_the_flag_and_a_wrong_token_is_named(tmp_path):
    (model := tmp_path / "m.gguf").write_bytes(b"GGUF weights")
    (tmp_path / "m.md").write_text("# Mine")
    with model_hub() as hub:
        hub.private["me/a"] = False
        done = pushed(hub, model, "--repo", "me/a")
        assert done.returncode == 2 and "add --public" in done.stderr and not hub.files
        done = pushed(hub, model, "--repo", "me/a", "--public", token="hf_wrong")
        assert done.returncode == 2 and "set HF_TOKEN" in done.stderr.splitlines()[-1]
        assert pushed(hub, model, "--repo", "me/a", "--public").returncode == 0
    assert hub.files == {"me/a": {"m.gguf": b"GGUF weights", "README.md": b"# Mine"}}


@pytest.mark.parametrize("line", [f"Use {TOKEN}.", "See https://me:secret@host/x", "In {}/data"])
def test_a_secret_or_a_path_in_the_card_stops_it(adapter, line):
    (adapter / "README.md").write_text(f"# Mine\n{line.format(adapter)}\n")
    with pytest.raises(InputError, match=r"README\.md, line 2: the line contains a"):
        upload_of(str(adapter))


def test_a_second_model_leaves_nothing_of_the_first_that_a_loader_would_prefer(adapter, tmp_path):
    shards = ["model-00001-of-00002.safetensors", "model-00002-of-00002.safetensors"]
    sharded = {*shards, "model.safetensors.index.json", "config.json"}
    (tmp_path / "merged").mkdir()
    for name in sharded:
        (tmp_path / "merged" / name).write_text("{}")
    others = {"LICENSE", "notes.txt", "m.gguf", "v1/adapter_config.json"}
    with model_hub() as hub:
        assert pushed(hub, adapter, "--repo", "me/a").returncode == 0
        hub.files["me/a"] |= dict.fromkeys([*others, "model.safetensors", "pytorch_model.bin"], b"")
        done = pushed(hub, tmp_path / "merged", "--repo", "me/a")
        assert done.returncode == 0, done.stderr
        assert hub.files["me/a"].keys() == {*sharded, *others, "README.md"}
        assert "Deleting the files of the earlier model: adapter_config.json, " in done.stderr
        (tmp_path / "q8.gguf").write_bytes(b"GGUF")
        assert pushed(hub, tmp_path / "q8.gguf", "--repo", "me/a").returncode == 0
        assert hub.files["me/a"].keys() == {*sharded, *others, "README.md", "q8.gguf"}


def test_a_folder_whose_weights_would_not_be_sent_is_refused(adapter):
    (adapter / "adapter_model.safetensors").rename(adapter / "adapter_model.bin")
    with pytest.raises(InputError, match="has no weights in the safetensors format"):
        upload_of(str(adapter))
