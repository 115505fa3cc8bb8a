# Qwen2.5-Coder-1.5B learns MBPP from its own correct completions and those of the 7B model, on one
# GPU of 48 GB.
# Not tested on GPUs. Tune it on suite/mbpp-validation, and not on the test problems.
#
#   halo-forge data prepare --dataset mbpp --for problems --no-test --output data/mbpp.jsonl
#   halo-forge pipeline --config recipe/mbpp-qwen
model: Qwen/Qwen2.5-Coder-1.5B-Instruct
output: runs/mbpp-qwen
rollout:
  max_tokens: 512
train:
  schedule: linear
  warmup_ratio: 0.05
sft:
  data: null
raft:
  prompts: data/mbpp.jsonl
  teacher: Qwen/Qwen2.5-Coder-7B-Instruct
  cycles: 55  # five epochs
  problems_per_cycle: 32
  samples_per_prompt: 4
  temperature: 0.7
  keep_top_percent: 1.0
  max_per_problem: 1
  learning_rate: 1.0e-4
  keep_adapters: 2
benchmark:
  prompts: suite/mbpp
  max_tokens: 256  # as in the official protocol
plan:
  gpus_per_node: 1
  gpu_memory_gb: 48
  cpus_per_node: 16
  node_memory_gb: 96
