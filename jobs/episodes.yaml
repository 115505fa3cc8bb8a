# GRPO on episodes in a repository, on one node with eight GPUs. Not tested on GPUs, and not tuned.
# Start from SFT on a stronger model's episodes, as docs/episodes.md shows.
#
#   halo-forge data mine ../project --kind bugs --output data/bugs.jsonl
#   halo-forge raft train --config jobs/episodes.yaml
model: Qwen/Qwen3-4B-Instruct-2507
language: python
rollout:
  max_turns: 50
  tool_protocol: native
  max_tokens: 2048
  max_model_len: 32768
  episodes_per_verifier: 8
train:
  max_length: 32768
  schedule: constant
  warmup_ratio: 0
  lora:
    rank: 32
raft:
  prompts: data/bugs.jsonl
  output: models/episodes
  objective: dr-grpo
  cycles: 100
  problems_per_cycle: 32
  samples_per_prompt: 8
  temperature: 1.0
  learning_rate: 4.0e-5
  keep_adapters: 2
plan:
  gpus_per_node: 8
  cpus_per_node: 96
  node_memory_gb: 1000
