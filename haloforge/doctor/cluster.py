"""Checks that Ray can start here, or that the configured cluster accepts this machine.

Each `check_...` function is one check of `halo-forge doctor`. It returns `ok`, `warning` or
`fault`, which take the check's name, what was found, and optional advice.
"""

import json
import os
import re
import socket
import stat
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from haloforge.doctor.finding import Finding, fault, ok, warning
from haloforge.doctor.joining import SKIP_VERSION_CHECK
from haloforge.doctor.software import installed

# Ray's default ports: for its job server, for its head node (GCS), and for `ray://` clients.
JOB_PORT = 8265
GCS_PORT = 6379
CLIENT_PORT = 10001
_CONNECT_TIMEOUT_S = 5.0
_JOIN_TIMEOUT_S = 90.0
_MAX_SOCKET_PATH = 107  # The kernel limits the path of a Unix socket to this many characters.
# The characters that Ray adds to its folder for a socket's path, such as
# "/session_DATE_TIME_PID/sockets/plasma_store".
_RAY_SUFFIX_LENGTH = 64
# This matches a host with an optional port, such as `head:6379` or `[::1]:6379`.
_HOST_AND_PORT = re.compile(
    r"(\[[^\]]*\]|[^:;]*)"  # An IPv6 address in brackets, or any other host.
    r"(:\d+)?"
)
_TOKEN_ADVICE = "export RAY_AUTH_MODE=token RAY_AUTH_TOKEN_PATH=FILE"


@dataclass(frozen=True)
class Token:
    """The authentication token that Ray would send. Its repr does not show the secret."""

    mode: str
    """The value of RAY_AUTH_MODE. If unset, it is "token" if one was found, or else "not set"."""
    source: str
    """Where the token was found, for use in messages."""
    header: Mapping[str, str]
    """The HTTP header that carries the token. It is empty if no token would be sent."""
    problem: str | None = None
    """Why no token was found although one is configured, or None."""
    file: Path | None = None
    """The file in which the token was looked up, or None if it came from RAY_AUTH_TOKEN."""

    def __repr__(self) -> str:
        return f"Token({self.mode}, from {self.source})"


def find_token(environment: Mapping[str, str] = os.environ, home: Path | None = None) -> Token:
    """Finds Ray's token in Ray's order: RAY_AUTH_TOKEN, RAY_AUTH_TOKEN_PATH, ~/.ray/auth_token.

    If RAY_AUTH_MODE is not set, a token is used whenever one is found.
    """
    mode = environment.get("RAY_AUTH_MODE", "").lower()
    file = None
    problem = None
    if secret := environment.get("RAY_AUTH_TOKEN", "").strip():
        source = "RAY_AUTH_TOKEN"
    elif path_text := environment.get("RAY_AUTH_TOKEN_PATH"):
        file = Path(path_text).expanduser()
        source = f"RAY_AUTH_TOKEN_PATH ({path_text})"
        secret = _read_or_empty(file)
        problem = None if secret else f"RAY_AUTH_TOKEN_PATH: {path_text} cannot be read or is empty"
    else:
        file = (home or Path.home()) / ".ray" / "auth_token"
        source = str(file)
        secret = _read_or_empty(file)
        if not secret:
            source = "nowhere"
            problem = "RAY_AUTH_MODE=token, but there is no token" if mode == "token" else None
    is_sent = mode == "token" or (not mode and bool(secret))
    header = {"Authorization": f"Bearer {secret}"} if is_sent and secret else {}
    return Token(mode or ("token" if secret else "not set"), source, header, problem, file)


def _read_or_empty(path: Path) -> str:
    try:
        return path.read_text().strip()
    except (OSError, UnicodeDecodeError):
        return ""


def check_authentication(
    named: bool, environment: Mapping[str, str] = os.environ, home: Path | None = None
) -> Finding:
    """Checks whether there is a Ray token, where it comes from, and who can read its file.

    `named` is true if an existing cluster is configured, and false if runs start a private Ray
    instance. The finding does not show the token.
    """
    name = "ray token"
    token = find_token(environment, home)
    if token.problem:
        advice = "To use an existing token, name its file:\nexport RAY_AUTH_TOKEN_PATH=FILE\n"
        advice += "Or leave that variable unset, and create a token:\nray get-auth-token --generate"
        return fault(name, token.problem, advice)
    if token.mode not in ("token", "not set"):
        found = f"RAY_AUTH_MODE={token.mode}: without a token, anyone who reaches Ray can run code"
        return warning(name, found, "unset RAY_AUTH_MODE")
    if not token.header:
        if named:
            return ok(name, "none here; a token is needed only if the cluster requires one")
        return ok(name, "none here; Ray creates a token when a command starts its own Ray")
    if token.file is not None and _readable_by_all(token.file):
        found = f"from {token.source}, which every user of this machine may read"
        return warning(name, found, f"chmod 600 {token.file}")
    return ok(name, f"from {token.source}")


def _readable_by_all(file: Path) -> bool:
    is_reachable = all(folder.stat().st_mode & stat.S_IXOTH for folder in file.absolute().parents)
    return is_reachable and bool(file.stat().st_mode & stat.S_IROTH)


def check_private(environment: Mapping[str, str] = os.environ) -> Finding:
    """Checks whether a private Ray instance could start on this machine, without starting it."""
    name = "ray"
    if (version := installed("ray")) is None:
        return fault(name, "not installed", "halo-forge setup")
    folder = environment.get("RAY_TMPDIR") or environment.get("TMPDIR") or "/tmp"
    if len(str(Path(folder, "ray"))) + _RAY_SUFFIX_LENGTH > _MAX_SOCKET_PATH:
        found = f"{version}; the path {folder} is too long for Ray's sockets"
        return fault(name, found, "export RAY_TMPDIR=/tmp")
    try:
        socket.create_server(("127.0.0.1", 0)).close()
    except OSError as error:
        found = f"Ray cannot start, because no port can be opened on 127.0.0.1: {error.strerror}"
        return fault(name, found, "Check that the loopback interface is up:\nip address show lo")
    return ok(name, f"{version}; no cluster is configured, so runs start their own Ray in {folder}")


def check_cluster(
    address: str, computing: str | None, compare: bool, patience: float = _JOIN_TIMEOUT_S
) -> Finding:
    """Checks that the cluster at `address` is reachable and accepts the token.

    If `compare` is true, it also checks that the nodes have the same package versions as this
    machine. `computing` is the custom Ray resource, if any, that marks the nodes for engines and
    trainers. The check joins the cluster, waiting at most `patience` seconds, but changes nothing.
    """
    name = "ray cluster"
    shown = without_secrets(address)
    if address != "auto":
        is_ray_client = address.startswith("ray://")
        if not is_ray_client and ":" not in address:
            found = f"{shown}: expected HOST:PORT for a cluster, or a URL for a job server"
            advice = f"halo-forge doctor --address {shown}:{GCS_PORT}\n"
            advice += f"halo-forge doctor --address http://{shown}:{JOB_PORT}"
            return fault(name, found, advice)
        host_and_port = _host_and_port(address, CLIENT_PORT if is_ray_client else GCS_PORT)
        if host_and_port is None:
            return fault(name, f"{shown}: expected HOST:PORT, with a port from 1 to 65535")
        try:
            socket.create_connection(host_and_port, _CONNECT_TIMEOUT_S).close()
        except OSError as error:
            reason = f"cannot be reached ({error.strerror or error})"
            if isinstance(error, TimeoutError):
                reason = f"no answer in {_CONNECT_TIMEOUT_S:g} s"
            advice = "Start the cluster (`ray start --head`), or give the address of its head node."
            return fault(name, f"{shown}: {reason}", advice)
    # Join in a subprocess, because Ray exits on some errors. The last argument names the resource
    # for the comparison of versions, or turns that comparison off.
    command = [sys.executable, "-m", "haloforge.doctor.joining", address]
    command.append((computing or "") if compare else SKIP_VERSION_CHECK)
    try:
        process = subprocess.run(command, capture_output=True, text=True, timeout=patience)
    except subprocess.TimeoutExpired:
        found = (
            f"{shown}: the port is open, but this machine could not join within {patience:.0f} s; "
            "the usual cause is a wrong token or a different version of Ray"
        )
        return fault(name, found, _TOKEN_ADVICE)
    lines = process.stdout.strip().splitlines()
    if process.returncode or not lines:
        errors = process.stderr.strip().splitlines() or [f"exit code {process.returncode}"]
        # A line about the token explains the failure better than the last line does.
        about_token = [line for line in errors if "token" in line or "Token" in line]
        reason = (about_token[0] if about_token else errors[-1]).strip()
        advice = "One possible cause is a missing or wrong token. With the cluster's token in FILE:"
        found = f"{shown}: Ray exited while connecting: {reason}"
        return fault(name, found, f"{advice}\n{_TOKEN_ADVICE}")
    return _joined(shown, json.loads(lines[-1]), compare)


def _joined(shown: str, result: Mapping[str, object], compare: bool) -> Finding:
    """Converts the result of an attempt to join the cluster to a finding.

    `nodes` counts the live nodes, and `silent` those that did not report their package versions.
    `refused` (a wrong token), `differences` (other versions) and `unreached` (any other error) hold
    error messages, and are present only after that error.
    """
    name = "ray cluster"
    nodes = f"{shown}: {result.get('nodes')} node(s) live"
    accepted = f"{nodes}, the token is right"
    if "refused" in result:
        return fault(name, f"{shown}: answers, but refuses the token", _TOKEN_ADVICE)
    if "unreached" in result:
        found = f"{shown}: {result['unreached']}"
        # The head node responded, but only a node of the cluster can join it as a driver.
        if "nodes" in result:
            found = f"{accepted}; this machine cannot join the cluster: {result['unreached']}"
        advice = "Run the command on one of the cluster's nodes, or use its job server:\n"
        advice += f"halo-forge submit --address http://HEAD:{JOB_PORT} STAGE"
        return fault(name, found, advice)
    if "differences" in result:
        advice = (
            "Install the same versions on all nodes (docs/cluster.md), or set "
            "ray.same_versions=false."
        )
        return fault(name, f"{accepted}; {result['differences']}", advice)
    if not compare:
        return ok(name, f"{nodes}; versions were not compared (ray.same_versions=false)")
    if result.get("silent"):
        found = f"{nodes}, of which {result['silent']} did not report their package versions"
        return warning(name, found, "ray status")
    return ok(name, f"{nodes}, with the versions that are installed here")


def check_job_server(
    address: str, environment: Mapping[str, str] = os.environ, home: Path | None = None
) -> Finding:
    """Checks that a Ray job server responds at `address` and accepts the token."""
    import requests

    name = "ray job server"
    shown = without_secrets(address)
    if "://" not in address:
        found = f"{shown}: the address must start with http://"
        return fault(name, found, f"export RAY_API_SERVER_ADDRESS=http://{shown}")
    curl_command = f"curl {shown}/api/version"
    header = find_token(environment, home).header
    try:
        answer = requests.get(
            f"{address.rstrip('/')}/api/version", headers=dict(header), timeout=_CONNECT_TIMEOUT_S
        )
    except requests.Timeout:
        return fault(name, f"{shown}: no answer in {_CONNECT_TIMEOUT_S:g} s", curl_command)
    except requests.RequestException as error:
        reason = "nothing listens there" if "refused" in str(error) else type(error).__name__
        return fault(name, f"{shown}: {reason}", curl_command)
    if answer.status_code in (401, 403):
        reason = "refuses the token" if header else "wants the cluster's token, and none is set"
        return fault(name, f"{shown}: {reason} ({answer.status_code})", _TOKEN_ADVICE)
    try:
        version = str(answer.json()["ray_version"])
    except (ValueError, KeyError, TypeError):
        found = f"{shown}: answers with HTTP {answer.status_code}, but is not Ray's job server"
        return fault(name, found, curl_command)
    local_version = installed("ray")
    if version != local_version:
        found = f"{shown}: Ray {version}, but {local_version} is installed here"
        return warning(name, found, f"pip install 'ray[data,serve,train]=={version}'")
    token = "accepts the token" if header else "asks for no token"
    return ok(name, f"{shown}: Ray {version}, {token}")


def _host_and_port(address: str, default: int) -> tuple[str, int] | None:
    """Returns the host and port of `address`, or None if the address is invalid."""
    try:
        parts = urlsplit(address if "://" in address else f"//{address}")
        port = default if parts.port is None else parts.port
    except ValueError:
        return None
    return (parts.hostname or "", port) if port else None


def without_secrets(address: str) -> str:
    """Returns only the address's scheme, host, port and path. Other parts may hold a secret.

    For example, `http://user:password@head:8265/jobs?token=abc` becomes `http://head:8265/jobs`.
    """
    scheme, separator, rest = address.partition("://") if "://" in address else ("", "", address)
    rest = re.split("[?#]", rest, maxsplit=1)[0]
    authority, slash, path = rest.partition("/")
    after_credentials = authority.rpartition("@")[2]
    host = _HOST_AND_PORT.match(after_credentials)
    path_without_parameters = path.partition(";")[0]
    return f"{scheme}{separator}{host[0] if host else ''}{slash}{path_without_parameters}"
