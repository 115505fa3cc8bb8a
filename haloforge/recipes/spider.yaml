# SmolLM2-360M-Instruct learns text to SQL on two cores, by 80 minutes of SFT on Spider's queries.
# It is measured greedily on the dev set, by Spider's rule. Every question here has its query, and
# SFT is then the better use of the time (docs/results.md).
# Unpack Spider 1.0 (https://yale-lily.github.io/spider), and name its folder `spider`.
#
#   halo-forge sft train --config recipe/spider --output models/spider
#   halo-forge benchmark run --config recipe/spider --model models/spider --output scores
#
# `halo-forge pipeline --config recipe/spider` adds the reward steps of the section `raft`.
model: HuggingFaceTB/SmolLM2-360M-Instruct
output: runs/spider
sql:
  schema_format: compact
  matched_values: 3
  schema_linking: true
  normalize_references: true
rollout:
  seeded: true
  max_tokens: 96  # a step waits for its longest sample
  max_model_len: 3072
  kv_cache_gb: 3
train:
  max_length: 3072
  batch_size: 8
  prefix_group_size: 8  # a step computes one schema, and only once
  schedule: linear
sft:
  data: spider/train_spider.json
  epochs: 0.21
  learning_rate: 1.0e-3
raft:
  prompts: spider/train_spider.json
  objective: dapo
  cycles: 24
  problems_per_cycle: 16
  prefix_group_size: 8
  samples_per_prompt: 4
  temperature: 0.9
  learning_rate: 2.0e-4
  keep_adapters: 2
benchmark:
  prompts: spider/dev.json
  samples: 1
  max_tokens: 160
  raw: false
