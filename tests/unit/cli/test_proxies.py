from urllib.request import getproxies, proxy_bypass

import pytest
import requests

from haloforge.cli.proxies import bypass_proxies


@pytest.mark.parametrize("spared", [{}, {"NO_PROXY": "example.org"}, {"no_proxy": "*"}])
def test_a_proxy_is_asked_for_other_machines_alone(spared, monkeypatch):
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    for name, value in {"http_proxy": "http://proxy:1", **spared}.items():
        monkeypatch.setenv(name, value)
    bypass_proxies()
    bypass_proxies()
    assert getproxies()["http"] == "http://proxy:1"
    for host in ("127.0.0.1", "localhost"):
        assert proxy_bypass(host)
        assert not requests.utils.get_environ_proxies(f"http://{host}:8265/api/version")
    assert bool(proxy_bypass("example.org")) == bool(spared)
    assert bool(proxy_bypass("example.com")) == ("no_proxy" in spared)
