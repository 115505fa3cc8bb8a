# GRPO with LoRA on one node with eight GPUs. Not tested on GPUs.
#
#   halo-forge data prepare --dataset deepcoder --for problems --output data/deepcoder.jsonl
#   halo-forge raft train --config jobs/grpo.yaml
#
# The settings come from "Replicating DeepCoder with Tinker": tinker_cookbook/recipes/code_rl in
# github.com/thinking-machines-lab/tinker-cookbook at 320e1c06. It reports 33.8% pass@1 on
# LiveCodeBench v6 before and 42.7% after these 100 steps.
#
# Unlike that recipe, this one has no format reward, does not train on truncated completions, clips
# the gradient norm at 1, and does not adapt the output layer. It judges the last code block that
# looks like a program. It divides the summed loss by a constant, for which AdamW's small epsilon
# makes up. To evaluate as that recipe does, add --eval-prompts and raft.eval_every=20.
model: Qwen/Qwen3-4B-Instruct-2507
language: python
rollout:
  max_tokens: 24576
  max_model_len: 32768
  stop_at_fence: false  # this model writes drafts and examples before its last program
train:
  max_length: 32768
  schedule: constant
  warmup_ratio: 0
  adam_beta2: 0.95
  lora:
    rank: 32
raft:
  prompts: data/deepcoder.jsonl
  output: models/grpo
  objective: dr-grpo  # the reward minus the group's mean, summed over tokens
  cycles: 100
  problems_per_cycle: 128
  samples_per_prompt: 8
  temperature: 1.0
  learning_rate: 4.0e-5
  keep_adapters: 2
  filter_overlong_prompts: true
plan:
  gpus_per_node: 8
  cpus_per_node: 96
  node_memory_gb: 1000
