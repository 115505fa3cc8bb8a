"""Loads new weights into a CPU engine from memory, without writing a merged copy to the disk."""

from pathlib import Path
from typing import Any

from haloforge.model.lora import Update
from haloforge.model.merge import merged_tensors
from haloforge.rollout.cpu.experts import ExpertRepacker
from haloforge.rollout.cpu.shared_rows import share_equal_rows


class CpuWeights(ExpertRepacker):
    """Methods that are added to vLLM's worker class, and that the engine calls by name.

    `self` is the worker, which provides `reload_weights` and `get_model`. The base class repacks
    the weights of a mixture-of-experts model for vLLM's CPU kernel after a reload.
    """

    def merge_adapter(self: Any, base: str, adapter: str, dtype: str) -> None:
        """Merges the adapter into the base model and loads the result, one matrix at a time."""
        update = Update.of(Path(base), Path(adapter))
        # Rounding to the nearest value would undo the adapter's small changes.
        tensors = merged_tensors(Path(base), update, dtype, stochastic=True)
        self.reload_weights(weights_iterator=tensors)

    def share_equal_rows(self: Any) -> None:
        """Patches the model so that it computes identical rows of a batch only once. The samples of
        one problem often have such rows, because they begin with the same tokens."""
        share_equal_rows(self.get_model())
