"""Runs a stage as a job on a Ray cluster: uploads its files, submits it and follows its log.

The upload contains this package, so that the job runs the submitter's code. It also
contains the files that the command or its settings name by a relative path, without the
secrets in their folders (`uploads.py`). Absolute paths and URIs are read on the
cluster. Outputs must be absolute paths or URIs, because a job's working folder is
deleted when the job ends.

Environment variables are not sent, because Ray stores and displays them with the job. Set tokens
and keys in the environment in which the nodes start.
"""

import asyncio
import json
import logging
import os
import re
import shlex
import shutil
import socket
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cached_property
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING
from urllib.parse import urlsplit
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

import aiohttp
import requests
from ray.exceptions import AuthenticationError, RayError

import haloforge
from haloforge.errors import InfraError, InputError, ResourceError
from haloforge.files.streams import read_objects
from haloforge.schema import digest
from haloforge.stages.uploads import files_to_upload
from haloforge.store.outputs import sidecar_path
from haloforge.store.storage import check_address
from haloforge.system.commit import COMMIT_FILE, source_commit
from haloforge.tasks.attachments import database_by_id, relative_field
from haloforge.tasks.forms.swe_bench import is_swe_task
from haloforge.tasks.readiness import report_path
from haloforge.verify.custom_sources import COMMAND

if TYPE_CHECKING:
    from ray.job_submission import JobSubmissionClient

MAX_UPLOAD_MB = 100
_PATIENCE_S = 120.0  # `follow` gives up if the cluster does not respond for this long.
_RECONNECT_S = 2.0  # `follow` waits this long before it reconnects.
_CONNECT_S = 10.0
_TRIES = 3  # The number of attempts to submit a job, or to read the end of its log.
_JOB_SERVER_PORT = 8265
_ADDRESS_VARIABLES = ("RAY_API_SERVER_ADDRESS", "RAY_ADDRESS")
_HEADERS_VARIABLE = "RAY_JOB_HEADERS"
_LOGGERS = ("dashboard.modules.dashboard_sdk", "dashboard.modules.job.sdk", "_private.runtime_env")
# Requests raise these errors if the job server is unreachable, or a proxy responds in its place.
_CONNECTION_ERRORS = (OSError, RuntimeError, ValueError, aiohttp.ClientError)
_OUTPUT_ADVICE = "give an absolute path that all nodes share, or a URI such as s3://bucket/run"
_ADDRESS_ADVICE = "check --address, and that the cluster is running"
_NEEDS_TOKEN = (
    "requires the cluster's token; set RAY_AUTH_MODE=token, and RAY_AUTH_TOKEN or "
    "RAY_AUTH_TOKEN_PATH"
)
# Matches the start of a URI after `Path` has collapsed its two slashes, as in `s3:/bucket`.
_MANGLED_URI = re.compile(r"[a-z][a-z0-9+.-]*:/")
# Matches a URI, such as `s3://bucket/run`, up to the next white space.
_URI = re.compile(r"[a-z][a-z0-9+.-]*://\S*")


@dataclass(frozen=True)
class Job:
    """A stage to run on a cluster."""

    stage: str
    words: tuple[str, ...]
    """The arguments of the job's command line."""
    files: tuple[Path, ...] = ()
    """The relative paths of the files and folders to upload."""
    projects: tuple[Path, ...] = ()
    """The folders among `files` that hold projects. Only what their snapshots keep is uploaded."""
    keep: tuple[str, ...] = ()
    """Patterns of paths in `projects` to upload, although a snapshot would leave them out."""

    def uploaded(self) -> list[Path]:
        """Returns the relative path of each of the user's files that the job gets."""
        return [
            file for path in self.files for file in files_to_upload(path, self.projects, self.keep)
        ]

    @cached_property
    def name(self) -> str:
        """The prefix of the job's id. It depends only on the command line and the files."""
        contents = (sha256(file.read_bytes()).hexdigest() for file in self.uploaded())
        return f"{self.stage}-{digest(*self.words, *contents)[:8]}"

    @property
    def entrypoint(self) -> str:
        """The shell command that runs in the uploaded folder."""
        return shlex.join(["python", "-m", haloforge.__name__, *self.words])


def named_files(values: Iterable[str]) -> tuple[Path, ...]:
    """Returns the existing relative paths that `values` name.

    Paths inside values such as `check.py:Class` and `cmd:./check.sh {file}` are found too. Raises
    InputError for a path outside the current folder.
    """
    files: dict[Path, None] = {}  # The keys serve as an ordered set.
    for value in values:
        if value.startswith(COMMAND):
            words = shlex.split(value.removeprefix(COMMAND))
        else:
            file_before_class = value.rpartition(":")[0]
            words = [value, file_before_class]
        for word in words:
            path = Path(word)
            if word in ("", ".") or path.is_absolute() or not path.exists():
                continue
            if ".." in path.parts:
                raise InputError(
                    f"{word} is outside the current folder, so it cannot be uploaded; submit from "
                    "a folder that contains it, or give an absolute path that the cluster can read"
                )
            files[path] = None
            # A data file's companion files record which rows are held out and which tasks were not
            # ready, so they are uploaded too.
            companions = (sidecar_path(path), report_path(path)) if path.is_file() else ()
            files |= dict.fromkeys(filter(Path.is_file, companions))
    return tuple(files)


def attached_to(source: str | None) -> list[str]:
    """Returns the relative paths of the projects and databases that the rows of `source` use.

    `source` names a file of problems, whose tests may run in a project's folder or on a database.
    The list is empty unless `source` is itself the relative path of a file.
    """
    if not source or Path(source).is_absolute() or not Path(source).is_file():
        return []
    paths: dict[str, None] = {}
    with suppress(InputError):  # The job itself will report invalid rows.
        for _, row in read_objects(Path(source)):
            field_with_path = relative_field(row)
            if field_with_path:
                paths[os.path.normpath(Path(source).parent / row[field_with_path])] = None
                continue
            # Rows of the SQL benchmarks Spider and BIRD name their database by an id, not a path.
            database = database_by_id(row, Path(source).parent)
            if database and not database.is_absolute():
                paths[os.path.normpath(database)] = None
    return list(paths)


def check_clones(source: str | None) -> None:
    """Raises InputError if the file `source` would be uploaded with SWE-bench tasks that are not
    prepared. A prepared task has the absolute path of its repository's clone in `project`."""
    if not source or Path(source).is_absolute() or not Path(source).is_file():
        return
    lacks_clones = False
    with suppress(InputError):  # The job itself will report invalid rows.
        tasks = (row for _, row in read_objects(Path(source)) if is_swe_task(row))
        lacks_clones = any(not Path(str(row.get("project") or "")).is_absolute() for row in tasks)
    if lacks_clones:
        raise InputError(
            f"{source}: its tasks need clones of their repositories and installed environments, "
            "which are too large to upload; prepare them on the cluster with `halo-forge submit "
            f"env --tasks {source} --output /SHARED/ready.jsonl`, and use that output file instead"
        )


def check_output(path: str | Path | None, flag: str) -> None:
    """Raises InputError if the output `path` would be inside the job's temporary working folder.

    None stands for a default output, which is inside that folder. A URI that was parsed as a `Path`
    is refused too, because it would become a local folder called `s3:`.
    """
    if path is None:
        raise InputError(
            f"{flag} is missing, and the default folder is deleted when the job ends; "
            f"{_OUTPUT_ADVICE}"
        )
    if isinstance(path, Path) and _MANGLED_URI.match(str(path)):
        raise InputError(
            f"{flag}: this command cannot write to a URL such as s3://; give an absolute "
            "path that all nodes share"
        )
    if "://" not in str(path) and not Path(path).is_absolute():
        raise InputError(
            f"{flag} {path}: a relative path is inside the job's temporary folder, which is "
            f"deleted when the job ends; {_OUTPUT_ADVICE}"
        )


def check_secrets(words: Iterable[str]) -> None:
    """Raises InputError if a URL in `words` has credentials, which Ray would store and display."""
    for word in words:
        for address in _URI.findall(word):
            check_address(address)


def stage_upload(job: Job, folder: Path) -> int:
    """Copies the package and the files of `job` into `folder` and returns their size in bytes.
    Raises InputError above MAX_UPLOAD_MB, naming the largest files."""
    package = Path(haloforge.__file__).parent
    # This maps the path of each file in the upload to the file that it is copied from.
    copies = {file.relative_to(package.parent): file for file in files_to_upload(package)}
    copies |= {file: file for file in job.uploaded()}
    sizes = {target: source.stat().st_size for target, source in copies.items()}
    total = sum(sizes.values())
    if total > MAX_UPLOAD_MB * 2**20:
        largest = sorted(sizes, key=lambda path: -sizes[path])[:3]
        names = ", ".join(f"{path} ({sizes[path] / 2**20:.0f} MB)" for path in largest)
        raise InputError(
            f"the upload is {total / 2**20:.0f} MB, but the limit is {MAX_UPLOAD_MB} MB (largest "
            f"files: {names}); put large files where the cluster can read them, and give an "
            "absolute path or a URI"
        )
    for target, source in copies.items():
        (folder / target).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, folder / target)
    if commit := source_commit():
        (folder / haloforge.__name__ / COMMIT_FILE).write_text(commit)
    return total


def _zip_folder(folder: Path) -> Path:
    """Zips `folder`, and returns the archive's path.

    Given a folder, Ray would skip `venv` and whatever .gitignore and .rayignore list, even files
    that the user named. The same files always give the same archive, so Ray uploads it only once.
    """
    archive = folder.with_suffix(".zip")
    with ZipFile(archive, "w") as packed:
        for path in sorted(folder.rglob("*")):
            if path.is_file():
                entry = ZipInfo(str(path.relative_to(folder)))
                packed.writestr(entry, path.read_bytes(), ZIP_DEFLATED)
    return archive


def connect(address: str | None) -> "JobSubmissionClient":
    """Returns a client for the Ray job server at `address`.

    If `address` is None, it uses RAY_API_SERVER_ADDRESS, RAY_ADDRESS or the Ray instance on this
    machine, in that order. Requests carry the headers in RAY_JOB_HEADERS, as with `ray job`. Raises
    ResourceError if no server responds, or if the server needs a token that was not given.
    """
    from ray.job_submission import JobSubmissionClient

    for name in _LOGGERS:  # Ray's job client would otherwise log every request.
        logging.getLogger(f"ray.{name}").setLevel(logging.WARNING)
    if address is not None:
        # Ray would prefer an address in its environment variables to the given `address`.
        for name in _ADDRESS_VARIABLES:
            os.environ.pop(name, None)
        if "://" not in address and address != "auto":
            address = (
                f"http://{address}" if ":" in address else f"http://{address}:{_JOB_SERVER_PORT}"
            )
    from_environment = (os.environ[name] for name in _ADDRESS_VARIABLES if os.environ.get(name))
    server = address or next(from_environment, None)
    where = server or "this machine"
    headers = _headers()
    try:
        _probe(server, headers)
        return JobSubmissionClient(address, headers=headers)
    except AuthenticationError as error:
        raise ResourceError(f"the job server at {where} {_NEEDS_TOKEN}") from error
    except TimeoutError as error:
        raise ResourceError(
            f"no job server at {where}: no answer in {_CONNECT_S:g} s; {_ADDRESS_ADVICE}"
        ) from error
    except (*_CONNECTION_ERRORS, RayError, LookupError, TypeError) as error:
        # Ray's client raises such errors too if the address belongs to another kind of server.
        raise ResourceError(
            f"no job server at {where}: {_one_line(error)}; {_ADDRESS_ADVICE}"
        ) from error


def _headers() -> dict[str, str] | None:
    """Returns the HTTP headers in RAY_JOB_HEADERS, which a proxy before the job server may need.

    Ray itself reads this variable only in its command-line tool.
    """
    text = os.environ.get(_HEADERS_VARIABLE)
    if not text:
        return None
    with suppress(ValueError):
        headers = json.loads(text)
        if isinstance(headers, dict):
            return {str(name): str(value) for name, value in headers.items()}
    raise InputError(
        f'{_HEADERS_VARIABLE}: expected JSON such as {{"Authorization": "Bearer ..."}}'
    )


def _probe(address: str | None, headers: dict[str, str] | None) -> None:
    """Raises TimeoutError if `address` does not respond in time. Ray would wait for minutes."""
    if address is None or ":" not in address:
        return
    if address.startswith(("http://", "https://")):
        url = f"{address.rstrip('/')}/api/version"
        try:
            requests.get(url, headers=headers, timeout=_CONNECT_S)
        except requests.Timeout as error:
            raise TimeoutError from error
        except requests.RequestException:
            return
    else:
        parts = urlsplit(address if "://" in address else f"//{address}")
        socket.create_connection(
            (parts.hostname, parts.port or _JOB_SERVER_PORT), _CONNECT_S
        ).close()


def submit(client: "JobSubmissionClient", job: Job, say: Callable[[str], None]) -> str:
    """Submits `job` and returns its id. If an identical job is running, returns that job's id.

    Raises InfraError if the server does not accept the job.
    """
    with TemporaryDirectory(prefix="haloforge-submit-") as scratch:
        folder = Path(scratch) / "job"
        folder.mkdir()
        size = stage_upload(job, folder)
        archive = _zip_folder(folder)
        for attempt in range(1, _TRIES + 1):
            with _one_line_errors("could not list the jobs on the job server"):
                jobs = client.list_jobs()
            # A job's id is its name and a number that counts the submissions with this name.
            last_number = 0
            for existing in jobs:
                name, _, number = str(existing.submission_id).rpartition("-")
                if name != job.name or not number.isdecimal():
                    continue
                if not existing.status.is_terminal():
                    say(
                        f"job {existing.submission_id} is already running with the same command "
                        "and files, so no new job is submitted"
                    )
                    return str(existing.submission_id)
                last_number = max(last_number, int(number))
            job_id = f"{job.name}-{last_number + 1}"
            files = ", ".join([f"{haloforge.__name__}/", *map(str, job.files)])
            say(f"job {job_id}: uploading {size / 2**20:.1f} MB: {files}")
            try:
                with _one_line_errors(f"the job server did not accept job {job_id}"):
                    client.submit_job(
                        entrypoint=job.entrypoint,
                        submission_id=job_id,
                        runtime_env={"working_dir": str(archive)},
                    )
                break
            except InfraError as error:
                # Retry if another process has taken this job id in the meantime.
                if "already exists" not in str(error) or attempt == _TRIES:
                    raise
        return job_id


@contextmanager
def _one_line_errors(what_failed: str) -> Iterator[None]:
    """Converts request errors in the block into a one-line error that starts with `what_failed`."""
    try:
        yield
    except AuthenticationError as error:
        raise ResourceError(f"the job server {_NEEDS_TOKEN}") from error
    except _CONNECTION_ERRORS as error:
        raise InfraError(f"{what_failed}: {_one_line(error)}") from error


def follow(client: "JobSubmissionClient", name: str, write: Callable[[str], None]) -> int:
    """Passes the log of the job with the id `name` to `write`, and returns the job's exit code.

    It reconnects if the connection breaks. Raises InfraError if the cluster does not respond for
    two minutes or no longer knows the job, or if the job ended before its program started.
    """
    written = 0  # The number of the log's characters that have been passed on.
    log_failures = 0
    silent_since = None

    async def write_new() -> None:
        nonlocal written
        position = 0  # The server resends the log from its beginning on each connection.
        async for text in client.tail_job_logs(name):
            new = text[max(0, written - position) :]
            position += len(text)
            written = max(written, position)
            try:
                write(new)
            except OSError as error:
                raise InfraError(
                    f"the log of job {name} cannot be written to standard output "
                    f"({_one_line(error)}); the job keeps running"
                ) from error

    while True:
        try:
            asyncio.run(write_new())
            log_failures = 0
        except _CONNECTION_ERRORS:  # The request for the job's status will reveal the cause.
            log_failures += 1
        try:
            info = client.get_job_info(name)
        except AuthenticationError as error:
            raise ResourceError(f"the job server of job {name} {_NEEDS_TOKEN}") from error
        except _CONNECTION_ERRORS as error:
            if _is_unknown(client, name, error):
                raise InfraError(
                    f"job {name} is lost, because the cluster's head node was restarted; submit "
                    "the job again to resume"
                ) from error
            silent_since = silent_since or time.monotonic()
            if time.monotonic() - silent_since > _PATIENCE_S:
                raise InfraError(
                    f"the cluster of job {name} does not answer ({_one_line(error)}); when the "
                    "cluster is back, repeat the command to follow the job"
                ) from error
        else:
            silent_since = None
            # If the log was cut off, try a few more times to read the rest of it.
            if info.status.is_terminal() and (not log_failures or log_failures >= _TRIES):
                break
        time.sleep(_RECONNECT_S)
    if info.driver_exit_code is None and info.status != "SUCCEEDED":
        raise InfraError(f"job {name} {info.status.lower()}: {_one_line(info.message or '')}")
    return int(info.driver_exit_code or 0)


def _is_unknown(client: "JobSubmissionClient", name: str, error: Exception) -> bool:
    """Returns whether the server has no such job. A 404 alone might come from a proxy."""
    if "status code 404" not in str(error):
        return False
    try:
        return all(job.submission_id != name for job in client.list_jobs())
    except _CONNECTION_ERRORS:
        return False


def _one_line(error: object) -> str:
    """Returns the first line of an error message, or the last line if the message is a traceback.

    Ray's job server sends tracebacks as error messages.
    """
    lines = [line.strip() for line in str(error).splitlines() if line.strip(" .")]
    if not lines:
        return type(error).__name__ if isinstance(error, Exception) else "no message"
    return lines[-1] if "Traceback" in lines[0] else lines[0]
