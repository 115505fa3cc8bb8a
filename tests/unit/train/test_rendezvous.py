"""Workers on loopback meet in a file of Ray's folder, where no other user gets."""

import importlib
from types import SimpleNamespace

from haloforge.train import rendezvous


def test_the_store_of_loopback_is_a_file(tmp_path, monkeypatch):
    module = importlib.import_module("torch.distributed.rendezvous")
    asked = []
    monkeypatch.setattr(module, "TCPStore", lambda *where, **options: asked.append(where))
    node = SimpleNamespace(get_session_dir_path=lambda: str(tmp_path))
    monkeypatch.setattr(rendezvous, "node", lambda: node)
    rendezvous._meet_in_a_file("meeting")

    first, second = (module.TCPStore("127.0.0.1", 1234, world_size=2) for _ in range(2))
    first.set("key", "value")
    assert second.get("key") == b"value"
    assert (tmp_path / "meeting").exists() and not asked

    module.TCPStore("192.0.2.1", 1234, world_size=2)
    assert asked == [("192.0.2.1", 1234)]
