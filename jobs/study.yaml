# `make study`: like jobs/demo.yaml, but RAFT runs five cycles, and RAFT and the benchmarks use the
# bundled problems of every difficulty.
model: smollm2-135m
language: cpp
rollout:
  seeded: true
  max_tokens: 256
  max_model_len: 1024
verify:
  run_wall_s: 2
train:
  learning_rate: 3.0e-4
  max_length: 768
sft:
  data: starter
  difficulty: [beginner, easy]
  limit: 64
  epochs: 3
  learning_rate: 1.0e-3
raft:
  prompts: starter
  cycles: 5
  samples_per_prompt: 4
  temperature: 0.7
  reward_threshold: 1.0
  keep_top_percent: 1.0
  epochs: 2
  learning_rate_decay: 1  # the cycles are few
benchmark:
  prompts: starter/test
  samples: 5
  k: [1, 5]
  temperature: 0.7
