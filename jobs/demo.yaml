# `make demo-full`: trains SmolLM2-135M end to end on a CPU, with a subset of the bundled problems.
# SFT uses the reference solutions of 64 problems. RAFT uses only the tests, of all 169 problems.
model: smollm2-135m
language: cpp
output: runs/demo
rollout:
  seeded: true
  max_tokens: 256
  max_model_len: 768
verify:
  run_wall_s: 2
train:
  learning_rate: 3.0e-4
  max_length: 512
sft:
  data: starter
  difficulty: [beginner, easy]
  limit: 64
  epochs: 3
  learning_rate: 1.0e-3
raft:
  prompts: starter
  difficulty: [beginner, easy]
  cycles: 2
  samples_per_prompt: 4
  temperature: 0.7
  reward_threshold: 1.0
  keep_top_percent: 1.0
  epochs: 2
  learning_rate_decay: 1  # the cycles are few
benchmark:
  prompts: starter/test
  difficulty: [beginner, easy]
  samples: 8
  k: [1, 5]
  temperature: 0.7
