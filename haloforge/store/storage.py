"""Parses and opens file locations: local paths, object storage and the Hugging Face Hub.

A local path is taken literally. In an s3:// or gs:// address, the special characters of a file name
are percent-encoded (`%23` is `#`), and options may follow the path (`?endpoint_override=...`).
"""

import csv
import gzip
import re
import sys
import zlib
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path
from urllib.parse import quote, unquote

import pyarrow as pa
import pyarrow.fs as pafs

from haloforge.console.secrets import SECRET_OPTION
from haloforge.errors import InfraError, InputError, first_line

HUB = "hf://datasets/"
# Matches `hf://datasets/owner/name@revision/path`. The revision and the path are optional.
_HUB_ADDRESS = re.compile(
    rf"""
    {HUB}
    (?P<repository> [^/@]+ / [^/@]+ )                           # owner/name
    (?: @ (?P<revision> refs/(?:convert|pr)/[^/]+ | [^/]+ ) )?  # refs/pr/1, main or a commit id
    (?P<path> (?: /.* )? )                                      # /path, or nothing
    """,
    re.VERBOSE,
)
_COMMIT_ID = re.compile("[0-9a-f]{40}")
_OBJECT_STORES = ("s3://", "gs://")
# Ray unpacks a job's working folder below a path that contains this text.
_JOB_FOLDERS = "/runtime_resources/working_dir_files/"
_CREDENTIAL_VARIABLES = {
    "s3": "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
    "gs": "GOOGLE_APPLICATION_CREDENTIALS",
}
_CORRUPT_DATA_ERRORS = (zlib.error, gzip.BadGzipFile, pa.ArrowInvalid)


def is_served(model: str) -> bool:
    """Returns whether `model` is a server's URL, rather than a model name, folder or bucket."""
    return model.lower().startswith(("http://", "https://"))


def check_address(location: str) -> None:
    """Raises InputError if an address contains credentials, because runs store and display their
    addresses. The error message does not include the credentials."""
    scheme, separator, rest = location.partition("://")
    if not separator or scheme in ("file", "hf"):
        return
    place, _, options = rest.partition("?")
    bucket = place.partition("/")[0]
    if scheme == "gs":  # `gs://anonymous@bucket` asks for access without credentials.
        bucket = bucket.removeprefix("anonymous@")
    option_names = [option.partition("=")[0] for option in options.split("&")]
    # Credentials may be written as `user@bucket`, as `key:secret`, or as an option.
    if (
        "@" in unquote(bucket + options)
        or (scheme in _CREDENTIAL_VARIABLES and ":" in bucket)
        or any(map(SECRET_OPTION.search, option_names))
    ):
        variables = _CREDENTIAL_VARIABLES.get(scheme)
        raise InputError(
            f"the {scheme}:// address holds credentials; remove them from the address"
            + (f" and set {variables} in the environment" if variables else "")
        )


def is_in_job_folder(location: str | Path) -> bool:
    """Returns whether `location` is inside Ray's temporary copy of a job's working folder."""
    return "://" not in str(location) and _JOB_FOLDERS in str(Path(location).expanduser().resolve())


def require_persistent_output(output: str | Path) -> None:
    """Raises InputError if `output` is inside Ray's temporary copy of a job's working folder."""
    if is_in_job_folder(output):
        raise InputError(
            f"{output} is in Ray's temporary copy of the job's working folder, and would be "
            "deleted when the job ends; give an absolute path that all nodes share (a run can also "
            "use a URL such as s3://bucket/run)"
        )


def local_path(given: str) -> Path:
    """Returns `given` as a local path. Raises InputError for a URL, which `Path` would mangle."""
    if "://" in given:
        check_address(given)
        raise InputError(
            f"{given}: expected a path on this machine, not an address such as s3://bucket/folder"
        )
    return Path(given)


def filesystem(location: str) -> tuple[pafs.FileSystem, str]:
    """Returns the file system of `location`, and the path within that file system.

    `location` is a local path, or a file://, s3://, gs:// or hf://datasets/ address. Raises
    InputError for any other kind of address, and for an address that contains credentials.
    """
    check_address(location)
    scheme, separator, rest = location.partition("://")
    if not separator:
        return pafs.LocalFileSystem(), str(Path(location).absolute())
    # If a file has exactly this name, use it without percent-decoding the name.
    if scheme == "file" and rest.startswith("/") and Path(rest).exists():
        return pafs.LocalFileSystem(), rest
    if scheme not in ("s3", "gs", "file", "hf"):
        raise InputError(
            f"{location}: expected a path, or an address that starts with s3://, gs:// or hf://"
        )
    if "#" in location and scheme != "hf":  # pyarrow would silently drop the text after "#".
        raise InputError(f"{location}: an address cannot contain '#'; write '%23' instead")
    with translate_storage_errors(location):
        store: tuple[pafs.FileSystem, str] = pafs.FileSystem.from_uri(location)
    return store


def with_fast_failure(store: pafs.FileSystem, answer_s: float = 5) -> pafs.FileSystem:
    """Returns a version of `store` that fails fast, for callers that do their own retries.

    It retries at most once, and S3 requests time out after `answer_s` seconds. By default, the S3
    client retries 30 times with a timeout of 3 seconds, and the Google Cloud Storage client retries
    for 15 minutes.
    """
    if store.type_name == "s3":
        changed: dict[str, object] = {
            "retry_strategy": pafs.AwsStandardS3RetryStrategy(max_attempts=2),
            "connect_timeout": 5,
            "request_timeout": answer_s,
            # With this option, writing a small file takes one request instead of three.
            "allow_delayed_open": True,
        }
    elif store.type_name == "gcs":
        changed = {"retry_time_limit": timedelta(seconds=1)}
    else:
        return store
    # The pickle protocol is the only way to read a file system's options.
    _, (options,) = store.__reduce__()
    return type(store)(**{**options, **changed})


def pin_location(location: str) -> str:
    """Returns a permanent name for `location`.

    A file:// address becomes a path. A Hugging Face Hub address is pinned to a full commit id,
    because branches and tags move. Other locations are returned unchanged.
    """
    if location.startswith("file://"):
        return filesystem(location)[1]
    match = _HUB_ADDRESS.fullmatch(location)
    if match is None or commit_of(location):
        return location
    repository, revision, path = match.groups()
    commit = newest(repository, unquote(revision) if revision else None)
    return f"{HUB}{repository}@{commit}{path}".rstrip("/")


def newest(hub: str, revision: str | None = None) -> str:
    """Returns the full commit id of a Hub data set at `revision`, or at its default branch."""
    from huggingface_hub import HfApi

    address = f"{HUB}{hub}@{revision}" if revision else f"{HUB}{hub}"
    with translate_storage_errors(address):
        return str(HfApi().dataset_info(hub, revision=revision).sha)


def on_hub(location: str) -> tuple[str, str] | None:
    """Splits a Hub address into the repository and the path in it. Returns None for any other
    location."""
    match = _HUB_ADDRESS.fullmatch(location)
    return (match["repository"], match["path"].strip("/")) if match else None


def commit_of(location: str) -> str | None:
    """Returns the full commit id in a Hugging Face Hub address, or None if it has no such id."""
    match = _HUB_ADDRESS.fullmatch(location)
    revision = match["revision"] if match else None
    return revision if revision and _COMMIT_ID.fullmatch(revision) else None


def split_address_options(location: str) -> tuple[str, str]:
    """Splits an address into its path and its `?options`. Only object storage has options."""
    if not location.startswith(_OBJECT_STORES):
        return location.rstrip("/"), ""
    place, mark, options = location.partition("?")
    return place.rstrip("/"), mark + options


def within(location: str, names: Sequence[str]) -> list[str]:
    """Returns the addresses of the files `names` in the folder `location`."""
    place, options = split_address_options(location)
    in_object_storage = place.startswith(_OBJECT_STORES)
    return [f"{place}/{quote(name) if in_object_storage else name}{options}" for name in names]


@contextmanager
def translate_storage_errors(location: str, done: str = "read") -> Iterator[None]:
    """Converts storage errors in the block into one-line errors that name `location`.

    Missing or invalid data raises InputError, and a failure of remote storage or the Hub raises
    InfraError. `done` is the verb in the message "cannot be ...", such as "read" or "written".
    """
    try:
        yield
    except FileNotFoundError:
        raise InputError(f"{location}: no such file") from None
    except _hub_errors("RepositoryNotFoundError", "RevisionNotFoundError") as error:
        raise InputError(
            f"{location}: the Hugging Face Hub has no such data set or revision, or it is private; "
            f"check the name, or set HF_TOKEN ({first_line(error)})"
        ) from None
    except UnicodeDecodeError as error:
        raise InputError(
            f"{location}: not UTF-8 text ({error.reason}); save the file as UTF-8"
        ) from None
    except (EOFError, OverflowError, csv.Error, *_CORRUPT_DATA_ERRORS) as error:
        raise InputError(f"{location}: cannot be read ({first_line(error)})") from None
    except (OSError, pa.ArrowException, *_hub_errors("HTTPError")) as error:
        kind = InfraError if "://" in location else InputError
        raise kind(f"{location}: cannot be {done} ({first_line(error)})") from None


def _hub_errors(*names: str) -> tuple[type[Exception], ...]:
    """Returns the named error classes of `huggingface_hub`, or none if it was never imported.

    Catching OSError would miss some of these errors. The package is not imported here, because it
    cannot have raised an error unless it is already imported.
    """
    errors = sys.modules.get("huggingface_hub.errors")
    return tuple(getattr(errors, name) for name in names) if errors else ()
