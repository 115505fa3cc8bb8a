"""Chooses how a session's engines load each policy, and falls back if vLLM cannot do it."""

from haloforge.console.progress import Report
from haloforge.errors import ResourceError
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.rollout.engine import NOT_ON_CPU
from haloforge.rollout.policy_swap import Swap, choose_swap
from haloforge.rollout.settings import RolloutSettings


class SwapChooser:
    """Remembers the swap for each policy, and learns from engines that fail to start.

    A swap says whether engines merge the adapter into the weights or apply it as LoRA, and with
    which settings they must be started.
    """

    def __init__(self) -> None:
        self._swaps: dict[str, Swap] = {}
        """The swap that was chosen for each policy, by the policy's digest."""
        self._without_lora: set[str] = set()
        """The digests of the base models to which vLLM cannot apply an adapter."""
        self._without_vllm: set[str] = set()
        """The digests of the base models that vLLM cannot run on this CPU."""

    def choose(
        self, policy: Policy, rollout: RolloutSettings, on_gpu: bool, adapters_follow: bool
    ) -> Swap:
        """Returns how engines should load `policy`. `adapters_follow` says whether the engines will
        get adapters later."""
        if policy.digest not in self._swaps:
            if policy.base.digest in self._without_vllm:
                rollout = rollout.model_copy(update={"engine": "transformers"})
            self._swaps[policy.digest] = choose_swap(
                rollout,
                policy,
                on_gpu=on_gpu,
                adapters_follow=adapters_follow,
                supports_lora=policy.base.digest not in self._without_lora,
            )
        return self._swaps[policy.digest]

    def fall_back(
        self,
        error: ResourceError,
        base: Base,
        tried: RolloutSettings,
        configured: RolloutSettings,
        report: Report,
    ) -> bool:
        """Rules out the choice that made engines fail to start on `base`, and tells the user.
        Returns whether there is another choice to try.

        `tried` has the settings of the failed engines, and `configured` has the user's settings. A
        choice that the user has made is never replaced.
        """
        chose_lora = tried.policy_swap == "lora" and configured.policy_swap != "lora"
        if chose_lora and "does not support LoRA" in str(error):
            report.say(
                f"engines: vLLM does not support LoRA for {base.name}, so the adapter is merged"
            )
            self._without_lora.add(base.digest)
        elif tried.engine == "auto" and NOT_ON_CPU in str(error):
            reason = str(error).partition("; ")[0]
            report.say(f"engines: {reason}; the slower transformers engine is used instead")
            self._without_vllm.add(base.digest)
        else:
            return False
        self._swaps.clear()  # The remembered swaps may use the choice that was just ruled out.
        return True
