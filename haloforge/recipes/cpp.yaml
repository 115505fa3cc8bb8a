# SFT and five RAFT cycles of SmolLM2-135M-Instruct on Codeforces problems in C++, on two cores.
# A model of this size hardly solves any, so the reward is whether its program compiles.
# docs/tutorial-cpp.md runs it one stage at a time.
#
#   halo-forge data prepare --dataset codeforces_cpp --test-fraction 0.25 --output data/train.jsonl
#   halo-forge pipeline --config recipe/cpp
model: smollm2-135m
language: cpp
output: runs/cpp
rollout:
  seeded: true
  max_tokens: 448
  max_model_len: 4096
verify:
  verifier: gcc
train:
  batch_size: 4
  max_length: 2048
sft:
  data: data/train.jsonl
  limit: 40
  epochs: 1
  learning_rate: 5.0e-4
raft:
  prompts: data/train.jsonl
  limit: 50
  cycles: 5
  problems_per_cycle: 10
  steps_per_cycle: 2
  samples_per_prompt: 3
  temperature: 0.7
  reward_threshold: 0.5  # compiles without warnings
  max_per_problem: 1
  learning_rate: 5.0e-4
benchmark:
  prompts: data/test.jsonl
  limit: 24
  samples: 3
  k: [1]
  temperature: 0.7
  raw: false
