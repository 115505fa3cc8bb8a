"""Runs the server from the command line, in the foreground or detached on a cluster."""

import logging
import socket
import time
from contextlib import suppress

from ray import serve
from ray.serve.exceptions import RayServeException
from ray.serve.schema import ApplicationStatus, ApplicationStatusOverview

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.console.quiet import loggers_to_files
from haloforge.errors import InfraError, InputError, ResourceError, first_line
from haloforge.runtime.session import Session
from haloforge.serve.access import api_key
from haloforge.serve.app import build
from haloforge.serve.catalogue import Catalogue
from haloforge.serve.replica import RefusedError
from haloforge.system.host_header import EVERYWHERE
from haloforge.system.ray_internals import _get_global_client

APPLICATION = "haloforge"
_POLL_S = 2.0
_REPORT_S = 15.0


def run_app(session: Session, detach: bool = False) -> None:
    """Serves the models until Ctrl-C or SIGTERM.

    With `detach`, it starts or updates the application on a cluster, and then returns. Raises
    InputError if the cluster is already serving and `detach` is not set. Raises ResourceError if
    the application does not fit or does not start.
    """
    settings = session.settings
    report = session.report
    # Redirect Ray Serve's loggers too, which did not exist when logging was first set up.
    loggers_to_files()
    # Importing ray.serve.llm makes the root logger print every library's INFO records as JSON.
    logging.getLogger().setLevel(logging.WARNING)
    if detach and session.private:
        raise InputError("--detach needs an existing Ray cluster; give --address")
    catalogue = Catalogue(settings.serve.models)
    # `room` holds the CPUs and GPUs that each engine replica reserves.
    room = session.room.for_replicas([*catalogue.bases().values()])
    app = build(settings, catalogue, room, session.room.nodes.gpu_memory_gb(room))
    address = _listen(session)
    served_before = APPLICATION in serve.status().applications
    if served_before and not detach:
        raise InputError(
            "the cluster is already serving models; add --detach to replace them, or stop the "
            "server with Ray's `serve shutdown`"
        )
    try:
        _start(session.settings, session.report, app, catalogue)
        _check_policies(session.settings, session.report, catalogue)
        report.say(f"serving at {address} ({'with' if api_key() else 'without'} an API key)")
        report.say(f"models: {', '.join(catalogue.models())}")
        if detach:
            report.say("the server keeps running on the cluster; repeat the command to update it")
            return
        report.say("Ctrl-C ends it")
        try:
            _watch(session.report, catalogue)
        except KeyboardInterrupt:
            report.say("stopping the server; waiting up to a minute for running requests")
            _stop_serving()
    except BaseException:
        # A private Ray instance ends with this command anyway. If the cluster was serving before
        # this command, it keeps serving.
        if not session.private and not served_before:
            _stop_serving()
        raise


def _stop_serving() -> None:
    """Stops serving, and waits at most a minute for running requests to finish.

    On a cluster, any remaining requests finish in the background.
    """
    with suppress(TimeoutError):
        serve.delete(APPLICATION)


def _listen(session: Session) -> str:
    """Starts Ray Serve's HTTP proxy, and returns its address.

    Raises ResourceError if the proxy cannot start, or already listens at a different address.
    """
    host = session.settings.serve.host
    port = session.settings.serve.port
    if session.private:
        _check_port_free(host, port)
    try:
        serve.start(proxy_location="HeadOnly", http_options={"host": host, "port": port})
    except (RayServeException, RuntimeError, TimeoutError) as error:
        raise ResourceError(
            f"Ray Serve does not start: {first_line(error)} (see Ray's logs for details)"
        ) from error
    actual = _get_global_client().http_config
    if (actual.host, actual.port) != (host, port):
        raise ResourceError(
            f"Ray Serve already listens at {actual.host}:{actual.port} on this cluster; use "
            f"--host {actual.host} --port {actual.port}, or run Ray's `serve shutdown`"
        )
    # A wildcard address such as 0.0.0.0 is shown as one that a client can connect to.
    host = "127.0.0.1" if host in EVERYWHERE else host
    host = f"[{host}]" if ":" in host else host
    return f"http://{host}:{port}/v1" + ("" if session.private else " on the cluster's head node")


def _start(
    settings: Settings, report: Report, app: serve.Application, catalogue: Catalogue
) -> None:
    """Deploys the application, and waits until all its replicas are running."""
    replicas = settings.serve.min_replicas
    bases = ", ".join(catalogue.bases())
    report.say(f"engines: starting {replicas} on {bases} (up to three minutes) ...")
    start = last_report = time.monotonic()
    try:
        target = serve.RunTarget(app, name=APPLICATION)
        serve.run_many([target], wait_for_applications_running=False)
    except RayServeException as error:
        raise ResourceError(
            f"Ray Serve refused to deploy the server: {first_line(error)} (see Ray's logs for "
            "details)"
        ) from None
    while (current := _application_status()).status != ApplicationStatus.RUNNING:
        now = time.monotonic()
        failed = current.status in (ApplicationStatus.DEPLOY_FAILED, ApplicationStatus.UNHEALTHY)
        if failed or now - start > settings.rollout.start_timeout_s:
            reason = _failure_reason(current)
            advice = "; lower rollout.kv_cache_gb or rollout.max_model_len"
            raise ResourceError(
                f"the engines did not start in {now - start:.0f} s: {reason}"
                f"{advice if 'memory' in reason.lower() else ''} (see Ray's logs for details)"
            )
        if now - last_report > _REPORT_S:
            last_report = now
            report.say(f"engines: {now - start:.0f} s so far")
        time.sleep(_POLL_S / 4)
    report.say(f"engines: ready after {time.monotonic() - start:.0f} s")


def _check_policies(settings: Settings, report: Report, catalogue: Catalogue) -> None:
    """Checks that the engines really apply the trained weights of the models that the user named.

    An engine must reproduce the log-probabilities that the trainer stored for a short text, the
    model's `probe`. For a run's folder, only its first model is checked here.

    Raises InfraError if a model's trained weights have no effect or the wrong effect in the engine.
    Other models are checked by each replica when a request first names them.
    """
    if not (settings.rollout.check_policy and settings.serve.min_replicas):
        return
    ingress = serve.get_app_handle(APPLICATION)
    try:
        for served in (each for each in catalogue.firsts() if each.policy.probe):
            check = ingress.policy_check.remote(served.name).result()
            report.say(f"{served.name}: policy check: {check}")
    except RefusedError as error:
        # Ray wraps an error from a replica, and keeps the original in `cause`.
        raise InfraError(getattr(error, "cause", error).reason) from None
    finally:
        # An open handle keeps sending metrics, and prints a traceback if Ray has stopped by then.
        ingress.shutdown()


def _watch(report: Report, catalogue: Catalogue) -> None:
    """Reports new models, unusable models and changes of the server's status until interrupted."""
    known = set(catalogue.models())
    faults = dict(catalogue.faults)
    status = ApplicationStatus.RUNNING
    while True:
        time.sleep(_POLL_S)
        if new := [name for name in catalogue.models() if name not in known]:
            known.update(new)
            report.say(f"models: also {', '.join(new)}")
        for name, why in catalogue.faults.items():
            if faults.get(name) != why:
                report.say(f"models: cannot serve {name}: {why}")
        faults = dict(catalogue.faults)
        current = _application_status()
        if current.status != status:
            status = current.status
            reason = "" if status == ApplicationStatus.RUNNING else f": {_failure_reason(current)}"
            report.say(f"engines: {status.value.lower().replace('_', ' ')}{reason}")


def _application_status() -> ApplicationStatusOverview:
    if (status := serve.status().applications.get(APPLICATION)) is None:
        raise ResourceError(
            "the server was shut down on the cluster by another command or user; repeat this "
            "command to start it again"
        )
    return status


def _failure_reason(status: ApplicationStatusOverview) -> str:
    """Returns the last line of Ray Serve's message about an unhealthy deployment."""
    messages = [each.message for each in status.deployments.values() if each.message]
    lines = "\n".join(message.strip() for message in messages or [status.message]).splitlines()
    return lines[-1].strip() if lines else "no reason is known"


def _check_port_free(host: str, port: int) -> None:
    """Raises ResourceError if the port cannot be bound, because Ray Serve would keep retrying."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    with socket.socket(family) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            listener.bind((host, port))
        except OSError as error:
            reason = error.strerror or error
            message = f"cannot listen at {host}:{port}: {reason}; use another --port or --host"
            raise ResourceError(message) from None
