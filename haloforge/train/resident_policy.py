"""Holds the model being trained (the policy) in a worker's memory from one training to the next.

Rows can be batched without padding in two layouts. In a prefix tree, they also share
the tokens of a common prefix, such as their prompt. With "attention in blocks",
attention is computed for a few rows at a time, instead of with one mask over the whole
sequence.
"""

import ctypes
import gc
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import torch

from haloforge.model.places import on_this_node
from haloforge.model.policy import Policy
from haloforge.model.probe import Probe
from haloforge.system.ray_internals import get_system_memory
from haloforge.train.attention import BLOCK_TOKENS, may_attend_in_blocks, may_use_varlen
from haloforge.train.batching import Batcher
from haloforge.train.distillation import load_teacher
from haloforge.train.fused_layers import fuse_layers
from haloforge.train.loss import supports_packed_rows, supports_prefix_trees
from haloforge.train.offload import host_copies
from haloforge.train.prefixes import attention_window
from haloforge.train.settings import TrainSettings


class ResidentPolicy:
    """A policy that is loaded into a DeepSpeed `engine`. All ranks create it together.

    Loading also tests which batch layouts the model computes correctly. `packs` says whether rows
    may be concatenated. `shares` says whether rows may form prefix trees, which is tested on the
    tokens in `text`. A `teacher` for distillation reads the same sequences as the policy, so it
    must pass the tests too.

    `probe` holds the log-probabilities of a short fixed text from the last finished training. They
    are used to check that vLLM has loaded the same weights.
    """

    def __init__(
        self,
        base: Path,
        adapter: Path | None,
        settings: TrainSettings,
        deepspeed: Mapping[str, Any],
        text: Sequence[int],
        teacher: Policy | None = None,
    ) -> None:
        from haloforge.train.engine import start_engine

        self.engine = start_engine(base, adapter, settings, deepspeed)
        self._on_gpu = is_gpu(self.engine.device)
        if self._on_gpu and settings.zero_stage < 3 and not settings.load_in_4bit:
            fuse_layers(self.engine.module)
        self.teacher: Any = None
        if teacher is not None:
            local_teacher = on_this_node(teacher)
            self.teacher = load_teacher(
                local_teacher.base.path, local_teacher.adapter, settings, self.engine.device
            )
        self.batching = self._choose_batching(text)
        self.packs = self.batching.packs
        self.shares = self.batching.shares
        self.probe: Probe | None = None
        self._on_host: dict[torch.nn.Parameter, torch.Tensor] = {}

    def _choose_batching(self, text: Sequence[int]) -> Batcher:
        """Tests packed rows, then prefix trees, then attention in blocks and by `varlen_attn`.
        Returns a `Batcher` that uses the layouts which passed on every rank."""
        models = [model for model in (self.engine, self.teacher) if model is not None]
        packs = self._on_all_ranks(all(map(supports_packed_rows, models)))
        allows_blocks = all(
            may_attend_in_blocks(getattr(model, "module", model).config) for model in models
        )
        can_separate_rows = packs
        if not packs and allows_blocks:
            # Some models, such as IBM's Granite 4, ignore the positions when they build their mask.
            # Only an explicit mask or attention in blocks then separates their rows.
            can_separate_rows = self._on_all_ranks(
                all(supports_packed_rows(model, in_blocks=True) for model in models)
            )
        shares = False
        if can_separate_rows:
            shares = self._on_all_ranks(all(supports_prefix_trees(model, text) for model in models))
        attends_in_blocks = False
        if shares and allows_blocks:
            attends_in_blocks = self._on_all_ranks(
                all(supports_prefix_trees(model, text, in_blocks=True) for model in models)
            )
        varlen = False
        policy = self.engine.module
        if attends_in_blocks and self._on_gpu and may_use_varlen(policy.config, policy.dtype):
            varlen = self._on_all_ranks(
                all(supports_prefix_trees(model, text, varlen=True) for model in models)
            )
        if self.teacher is not None:
            self.teacher.eval()  # The layout tests above leave the teacher in training mode.
            # Trees are sized for the policy's attention window. If the teacher's window is shorter,
            # a tree's mask would let the teacher attend beyond it.
            policy_window = attention_window(policy.config)
            teacher_window = attention_window(self.teacher.config)
            shares = shares and teacher_window >= policy_window
        block_tokens = BLOCK_TOKENS["gpu" if self._on_gpu else "cpu"]
        return Batcher(
            policy.config,
            packs=packs,
            shares=shares,
            block_tokens=block_tokens if attends_in_blocks else None,
            varlen=varlen,
        )

    def _on_all_ranks(self, holds: bool) -> bool:
        """Returns whether `holds` is true on every rank, so that all ranks choose the same
        layout."""
        failures = torch.tensor(float(not holds), device=self.engine.device)
        torch.distributed.all_reduce(failures)
        return not failures

    def offload(self) -> None:
        """Frees the GPU for a sampling engine, leaving only the adapter and its optimizer there.

        The frozen weights are copied to the host only once, because they never change. ZeRO 3 is
        not supported.
        """
        if not self._on_host:
            teachers = () if self.teacher is None else self.teacher.parameters()
            weights = (*self.engine.module.parameters(), *teachers)
            frozen = [weight for weight in weights if not weight.requires_grad]
            copies = host_copies([weight.data for weight in frozen], get_system_memory())
            self._on_host = dict(zip(frozen, copies, strict=True))
        for weight, stored in self._on_host.items():
            weight.data = stored
        _free_memory()

    def wake(self) -> None:
        """Moves offloaded weights back to the GPU."""
        for weight, stored in self._on_host.items():
            weight.data = stored.to(self.engine.device, copy=True)

    def reset_optimizer(self) -> None:
        """Sets AdamW's moments and step count to zero, as in a new optimizer."""
        # DeepSpeed may wrap the PyTorch optimizer in one of its own.
        optimizer = getattr(self.engine.optimizer, "optimizer", self.engine.optimizer)
        for state in optimizer.state.values():
            for tensor in state.values():
                tensor.zero_()

    def destroy(self) -> None:
        """Frees the memory of the model, its optimizer and the teacher."""
        self.engine.destroy()
        # DeepSpeed keeps global references to ZeRO 3's modules, so their contents are freed here.
        self.engine.optimizer = None
        for weight in self.engine.module.parameters():
            vars(weight).clear()
        del self.engine
        self.teacher = None
        _free_memory()
        ctypes.CDLL(None).malloc_trim(0)  # glibc would otherwise keep small tensors' memory.


def is_gpu(device: torch.device) -> bool:
    return device.type != "cpu"


def _free_memory() -> None:
    gc.collect()
    torch.cuda.empty_cache()
