"""Runs the checks of `halo-forge doctor`, which diagnoses whether this machine can do a run.

`examine` runs the quick checks. `prove` runs the slow tests of `doctor --run`, which really train
and sample. Both return findings, each of which has the status ok, warning or fault.
"""

import os
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from haloforge.config import Settings
from haloforge.doctor import cluster, judging, machine, models, software
from haloforge.doctor.finding import Check, Finding, Status, fault, reason, run_check_safely
from haloforge.doctor.gpu import gpu_checks
from haloforge.model.bases import CPU_DEFAULT_MODEL
from haloforge.runtime.nvidia_driver import ask_driver
from haloforge.store.cache import cache_folder
from haloforge.verify.toolchains import toolchain_names

PARTS = ("train", "cycle", "steps")
"""The tests of `doctor --run`, among which `--part` selects. "train" takes a few optimizer steps,
"cycle" runs two RAFT cycles, and "steps" runs two short cycles at the full configured size."""


def examine(settings: Settings, environment: Mapping[str, str] = os.environ) -> list[Finding]:
    """Runs all checks for `settings` in parallel, which takes seconds, and returns the findings."""
    checks = checks_of(settings, environment)
    order = list(checks)
    # The sandbox check runs in this thread, because it uses `catch_warnings`, which is not
    # thread-safe, and because sandbox processes are killed when the thread that started them ends.
    sandbox_check = checks.pop("sandbox")
    with ThreadPoolExecutor(len(checks)) as pool:
        pending = {
            name: pool.submit(run_check_safely, name, check) for name, check in checks.items()
        }
        sandbox_finding = run_check_safely("sandbox", sandbox_check)
        return [pending[name].result() if name in pending else sandbox_finding for name in order]


def checks_of(settings: Settings, environment: Mapping[str, str]) -> dict[str, Check]:
    """Returns all checks by name, in the order of the report."""
    needed = {toolchain.name for toolchain in judging.needed_toolchains(settings.verify)}
    places = settings.verify.places()
    address = settings.ray.address or environment.get("RAY_ADDRESS")
    address = None if address == "local" else address
    scratch = Path(environment.get("RAY_TMPDIR") or environment.get("TMPDIR") or "/tmp")
    driver = ask_driver()
    gpus = len(driver.gpus) if driver else 0
    store_mb = settings.ray.object_store_mb
    checks: dict[str, Check] = {
        "system": machine.check_system,
        "python": software.check_python,
        "haloforge": software.check_haloforge,
        "packages": software.check_packages,
        "libnuma": software.check_libnuma,
        "trackers": software.check_trackers,
        "cpu": machine.check_cpu,
        # Without a cluster's address, runs use this machine, so they must fit its GPUs.
        **gpu_checks(driver, settings, here=address is None),
        "memory": machine.check_memory,
        "shared memory": partial(machine.check_shared_memory, store_mb, gpus=gpus),
        "disk here": lambda: machine.check_disk("disk here", Path.cwd()),
        "disk cache": lambda: machine.check_disk("disk cache", cache_folder()),
        "disk ray": partial(machine.check_disk, "disk ray", scratch, for_ray=True),
        "sandbox": partial(judging.check_sandbox, settings.verify),
    }
    for name in toolchain_names():
        checks[f"toolchain {name}"] = partial(judging.check_toolchain, name, name in needed, places)
    checks |= _ray_checks(settings, address, environment)
    checks |= {
        "cache": models.check_cache,
        "bundled model": models.check_bundled,
        "hugging face": models.check_hub,
    }
    if settings.model is not None:
        checks["model"] = partial(models.check_model, settings.model)
    return checks


def _ray_checks(
    settings: Settings, address: str | None, environment: Mapping[str, str]
) -> dict[str, Check]:
    """Returns the checks of the configured Ray cluster and job server.

    If neither is configured, it checks instead that a private Ray instance could start here.
    """
    server = environment.get("RAY_API_SERVER_ADDRESS") or None
    if address is not None and address.startswith(("http://", "https://")):
        server = address
        address = None
    is_configured = bool(address or server)
    checks: dict[str, Check] = {"ray token": partial(cluster.check_authentication, is_configured)}
    if address is not None:
        ray = settings.ray
        checks["ray cluster"] = partial(
            cluster.check_cluster, address, ray.compute_resource, ray.same_versions
        )
    if server is not None:
        checks["ray job server"] = partial(cluster.check_job_server, server)
    if not is_configured:
        checks["ray"] = cluster.check_private
    return checks


def findings_json(findings: list[Finding]) -> dict[str, Any]:
    """Returns the findings as plain values for `--json`.

    `ok` is true if no finding is a fault. A finding's `advice` is None if there is nothing to do.
    """
    return {
        "ok": all(each.status is not Status.FAULT for each in findings),
        "checks": [asdict(each) for each in findings],
    }


def _run(part: str, settings: Settings) -> list[Finding]:
    if part == "train":  # The training test imports neither Ray nor vLLM.
        from haloforge.doctor.training import prove_training

        return prove_training(settings)
    if part == "steps":
        from haloforge.doctor.short_cycles import prove_short_cycles

        return prove_short_cycles(settings)
    from haloforge.doctor.cycle import prove_cycle

    return prove_cycle(settings)


def prove(settings: Settings, parts: Sequence[str]) -> list[Finding]:
    """Runs the `parts` of `doctor --run`, on GPUs if there are any, and returns the findings.

    If the machine has a GPU that torch cannot use, it reports a fault and runs no part.
    """
    # If no model is configured, the small model that comes with haloforge is used.
    settings = settings.model_copy(update={"model": settings.model or CPU_DEFAULT_MODEL})
    driver = ask_driver()
    checks = gpu_checks(driver, settings, here=False)
    findings = [run_check_safely(name, check) for name, check in checks.items()]
    usable = all(each.status is Status.OK for each in findings if each.name == "gpu torch")
    if not usable or (driver is not None and driver.problem):
        why = "no test was run, because torch cannot use this machine's GPUs; fix that first"
        return [*findings, fault("parts", why)]
    for part in parts:
        try:
            findings += _run(part, settings)
        except Exception as error:  # Catch any error, so that the other parts still run.
            findings.append(fault(part, reason(error)))
    return findings
