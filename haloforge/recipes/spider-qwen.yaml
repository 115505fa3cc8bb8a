# Qwen2.5-Coder-1.5B learns text to SQL on one GPU of 48 GB, by SFT and then reward steps.
# Not run, and not tuned. Tune it on databases that `halo-forge data split` holds out, not on dev.
# Unpack Spider 1.0 (https://yale-lily.github.io/spider), and name its folder `spider`.
#
#   halo-forge pipeline --config recipe/spider-qwen
model: Qwen/Qwen2.5-Coder-1.5B-Instruct
output: runs/spider-qwen
sql:
  schema_format: compact
  matched_values: 3
  normalize_references: true
rollout:
  max_tokens: 256
  max_model_len: 4096
train:
  max_length: 4096
  batch_size: 32
  prefix_group_size: 4
  schedule: linear
sft:
  data: spider/train_spider.json
  epochs: 1  # after more, few training questions would still have a wrong sample to learn from
  learning_rate: 2.0e-4
raft:
  prompts: spider/train_spider.json
  objective: dapo
  cycles: 100
  problems_per_cycle: 32
  max_refills: 3
  prefix_group_size: 4
  samples_per_prompt: 8
  temperature: 1.0
  learning_rate: 2.0e-5
  keep_adapters: 2
benchmark:
  prompts: spider/dev.json
  samples: 1
  raw: false
plan:
  gpus_per_node: 1
  gpu_memory_gb: 48
  cpus_per_node: 16
  node_memory_gb: 96
