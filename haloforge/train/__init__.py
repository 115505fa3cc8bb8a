"""Trains an adapter or a whole model with Ray Train and DeepSpeed.

Read `trainer.py` first, which runs a training from the driver, and then `loop.py`, which each
worker runs. The other files fall into these groups:

- Settings: `settings`, `deepspeed_json`, `deepspeed_config`.
- From rows to micro-batches: `record`, `examples`, `plan`, `grouping`, `batching`, `prefixes`.
- The loss: `objectives`, `loss`, `references`, `kl`, `distillation`, `output_layer`, `attention`,
  `row_reader`, `transfer`.
- The model on a worker: `model`, `lora_targets`, `engine`, `deepspeed_import`, `resident_policy`,
  `fused_layers`, `offload`, `probe`.
- Starting workers and talking to them: `pool`, `jobs`, `progress_actor`, `controller`,
  `rendezvous`.
- Saving and resuming: `checkpoint`, `engine_state`, `optimizer_moments`, `attempts`.
- Estimates and messages: `estimate`, `activations`, `metrics`, `failures`, `stalls`, `slow_paths`.

In this package, `engine` in code is a DeepSpeed engine. "The engines" in comments are the vLLM
instances that sample completions. A "trained token" is a token that has a loss.
"""
