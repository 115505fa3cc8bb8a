# SFT and five RAFT cycles of Qwen2.5-Coder-7B-Instruct on Codeforces problems in C++, on eight GPUs
# of 80 GB. The reward is whether a program passes its tests. Not tested on GPUs, and not tuned.
# docs/tutorial-cpp.md explains it, and `halo-forge plan` estimates its hours.
#
#   halo-forge data prepare --dataset codeforces_cpp --for sft --output data/sft/train.jsonl
#   halo-forge data prepare --dataset codeforces_cpp --for problems --output data/problems/train.jsonl
#   halo-forge pipeline --config recipe/cpp-qwen
model: Qwen/Qwen2.5-Coder-7B-Instruct
language: cpp
output: runs/cpp-qwen
rollout:
  placement: colocated
  kv_cache_gb: 40
  max_num_seqs: 256
  max_tokens: 1536
  max_model_len: 8192
verify:
  verifier: gcc
train:
  batch_size: 32
  gradient_checkpointing: true
  max_length: 8192
sft:
  data: data/sft/train.jsonl
  limit: 20000
  epochs: 1
  learning_rate: 2.0e-4
raft:
  prompts: data/problems/train.jsonl
  limit: 4000
  cycles: 5
  samples_per_prompt: 8
  temperature: 0.8
  keep_top_percent: 1.0
  max_per_problem: 2  # so that easy problems do not fill the training set
  epochs: 1
  learning_rate: 4.0e-5  # as for LoRA in tinker_cookbook/recipes/code_rl
benchmark:
  prompts: data/problems/test.jsonl
  limit: 500
  samples: 10
  k: [1, 5, 10]
  temperature: 0.2
  raw: false
plan:
  gpus_per_node: 8
  cpus_per_node: 96
  node_memory_gb: 1000
  programs_per_s: 1  # an assumption: one compilation and a few tests on each core
