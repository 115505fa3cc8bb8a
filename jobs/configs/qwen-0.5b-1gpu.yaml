# A 0.5B model on one 80 GB GPU, on which the engine and the trainer both stay.
# Not tested on GPUs. `halo-forge plan --config FILE` estimates what it needs.
# Replace the bundled starter problems below with your own.
# Needs an NVIDIA driver 580 or newer, 50 GB of memory and 2 GB of disk per node.
# A cycle on H100s: 2 min plus trainer startup (computed, not measured).
model: Qwen/Qwen2.5-Coder-0.5B-Instruct
language: cpp
output: runs/qwen-0.5b-1gpu
rollout:
  kv_cache_gb: 32
  max_num_seqs: 512
  max_tokens: 1024
  max_model_len: 4096
train:
  gradient_checkpointing: false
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
  gpus_per_node: 1
  cpus_per_node: 24
  node_memory_gb: 220
