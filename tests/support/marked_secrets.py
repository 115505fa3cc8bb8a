"""A secret in every place that takes one, and the search for them in what a run leaves."""

import gzip

import pyarrow.parquet as pq

MARK = "S3CRET"
"""Stands in each secret; what comes before it says where it was taken from."""
VARIABLES = (
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "DB_PASSWORD",
    "HALOFORGE_API_KEY",
    "HALOFORGE_VIEW_TOKEN",
    "HF_TOKEN",
    "MLFLOW_TRACKING_PASSWORD",
    "OPENAI_API_KEY",
    "RAY_AUTH_TOKEN",
    "WANDB_API_KEY",
)
ADDRESSES = ("HF_ENDPOINT", "MLFLOW_TRACKING_URI", "http_proxy", "https_proxy")


def secret(name):
    return f"{name.lower().replace('_', '-')}-{MARK}-0123456789"


def environment(folder, port):
    """Secrets in variables, in addresses, which refuse, and in files that libraries read."""
    netrc, token, shared = (folder / name for name in ("netrc", "hf-token", "aws"))
    netrc.write_text(f"machine 127.0.0.1 login me password {secret('netrc')}\n")
    token.write_text(secret("token-file"))
    shared.write_text(f"[default]\naws_secret_access_key = {secret('aws-file')}\n")
    files = {"NETRC": netrc, "HF_TOKEN_PATH": token, "AWS_SHARED_CREDENTIALS_FILE": shared}
    return (
        {name: secret(name) for name in VARIABLES}
        | {name: f"http://me:{secret(name)}@127.0.0.1:{port}" for name in ADDRESSES}
        | {name: str(path) for name, path in files.items()}
    )


def holding(place):
    """Files below `place` that hold a secret, each with what stands around it."""
    for path in place.rglob("*"):
        if not path.is_file() or path.is_symlink():
            continue
        held = path.read_bytes()
        if path.suffix == ".parquet":
            held = repr(pq.read_table(path).to_pydict()).encode()
        elif path.suffix == ".gz":
            held = gzip.decompress(held)
        if (at := held.find(MARK.encode())) >= 0:
            yield f"{path}: {held[max(0, at - 100) : at + 50]!r}"
