# A 7B model on one node with eight GPUs. On each GPU, an engine and a trainer take turns.
# Not tested on GPUs. `halo-forge plan --config FILE` estimates what it needs.
# Replace the bundled starter problems below with your own.
# Needs an NVIDIA driver 580 or newer, 321 GB of memory and 17 GB of disk per node.
# A cycle on H100s: 2 min plus trainer startup (computed, not measured).
model: Qwen/Qwen2.5-Coder-7B-Instruct
language: cpp
output: runs/qwen-7b-8gpu
rollout:
  engines: 8
  placement: colocated
  kv_cache_gb: 40
  max_num_seqs: 256
  max_tokens: 1024
  max_model_len: 4096
train:
  workers: 8
  batch_size: 32
  gradient_checkpointing: true
  max_length: 4096
sft:
  data: starter        # or your SFT rows: data/train.jsonl
  epochs: 1
  # For LoRA, ten times that of full training: sweeps of 1B to 235B found 3e-4 to 1e-3
  # (tinker_cookbook/hyperparam_utils.py). Not swept here.
  learning_rate: 5.0e-4
raft:
  prompts: starter     # or your problems: data/problems.jsonl
  eval_prompts: starter/validation  # or other problems of yours: they tell the best cycle
  eval_samples: 16
  cycles: 5
  samples_per_prompt: 16
  temperature: 0.8
  keep_top_percent: 1.0
  max_per_problem: 4   # or the easy ones would fill what is trained on
  epochs: 1
  # LoRA on judged programs (tinker_cookbook/recipes/code_rl). Not swept here.
  learning_rate: 4.0e-5
benchmark:
  prompts: starter/test
  samples: 10
  k: [1, 5, 10]
  temperature: 0.2
plan:
  gpus_per_node: 8
  cpus_per_node: 96
  node_memory_gb: 1000
