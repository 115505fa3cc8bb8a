"""A server that other machines can reach needs a key. No test here opens a port."""

import pytest

from haloforge.cli.job import job_of
from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.stages.preflight import check_serve

OPEN = "anyone who reaches .* could use the server, because HALOFORGE_API_KEY is empty"


@pytest.fixture(autouse=True)
def without_a_key(monkeypatch):
    monkeypatch.delenv("HALOFORGE_API_KEY", raising=False)


def check(host, *assignments):
    given = {"serve.models": ["owner/model"], "serve.host": host}
    check_serve(load_settings(None, given, assignments))


@pytest.mark.parametrize("host", ["0.0.0.0", "::", "10.0.0.7", "gpu-7"])
def test_an_address_of_the_network_needs_a_key_or_an_explicit_choice(host, monkeypatch):
    with pytest.raises(InputError, match=OPEN):
        check(host)
    with pytest.raises(InputError, match=OPEN):
        check(host, "serve.require_key=false")  # as in the config.yaml of every run
    check(host, "serve.allow_anonymous=true")
    monkeypatch.setenv("HALOFORGE_API_KEY", "secret")
    check(host)


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost", "::1"])
def test_this_machine_needs_none(host):
    check(host)


def test_a_job_does_not_open_a_server_because_its_submitter_has_a_key(monkeypatch):
    with monkeypatch.context() as submitter:
        submitter.setenv("HALOFORGE_API_KEY", "secret")
        job, settings = job_of("serve", ("--model", "owner/model", "--host", "0.0.0.0"))
    assert "secret" not in job.entrypoint
    with pytest.raises(InputError, match=OPEN):
        check_serve(settings)
