"""The command that exports a model as a GGUF file."""

from pathlib import Path
from typing import TYPE_CHECKING

from haloforge.console.output import to_stderr
from haloforge.console.progress import Report
from haloforge.model.names import check_model
from haloforge.model.policy import resolve_policy
from haloforge.store.outputs import Outputs, never_replaceable

if TYPE_CHECKING:
    from haloforge.export.export import Exported


def run_export(
    model: str, output: Path, for_ollama: bool, quantization: str | None, fresh: bool
) -> "Exported":
    # Refuse an existing output before spending time on reading the model.
    Outputs([output], never_replaceable, fresh)
    check_model(model)
    policy = resolve_policy(model)
    to_stderr(f"Exporting {policy.name} ...")
    from haloforge.export.export import export_gguf  # This imports torch.

    quantization = quantization and quantization.upper()
    return export_gguf(policy, output, quantization, for_ollama, fresh, Report())
