"""Validates data files: small ones in this process, and large ones on Ray."""

from collections.abc import Sequence

from haloforge.config import Settings
from haloforge.data.validate.local import InProcessSession
from haloforge.data.validate.report import Findings
from haloforge.data.validate.results import Rules
from haloforge.data.validate.validate import validate
from haloforge.runtime.small_jobs import reads_locally
from haloforge.store.outputs import Outputs


def run_validate(
    settings: Settings,
    files: Sequence[str],
    rules: Rules,
    against: Sequence[str],
    outputs: Outputs | None,
) -> Findings:
    if reads_locally(settings, files):
        return validate(InProcessSession(settings), files, rules, settings.model, against, outputs)
    from haloforge.runtime.shared_session import open_session  # This imports Ray.

    with open_session(settings) as session:
        return validate(session, files, rules, settings.model, against, outputs)
