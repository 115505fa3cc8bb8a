"""Repacks the weights of a mixture-of-experts model after a CPU engine has loaded new ones.

vLLM packs the experts' weights for its CPU kernel only at the first load. After a reload, the
kernel would misread the plain weights as packed ones.

Packing rearranges the weights into the memory layout that the kernel reads.
"""

from typing import Any


class ExpertRepacker:
    """A class that is mixed into vLLM's worker, so `self` is that worker. The engine calls its
    method with `collective_rpc`."""

    def repack_experts(self: Any) -> None:
        """Repeats vLLM's packing step for each unquantized layer of experts that runs on the
        CPU."""
        for layer in self.model_runner.get_model().modules():
            method = getattr(layer, "quant_method", None)
            backend = getattr(method, "unquantized_backend", None)
            is_on_cpu = getattr(backend, "name", "") == "CPU"
            # Only a layer of experts has `w13_weight`, their fused gate and up projections.
            if method and is_on_cpu and hasattr(layer, "w13_weight"):
                method.moe_kernel.fused_experts.process_weights_after_loading(layer)
