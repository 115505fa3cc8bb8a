# `halo-forge demo`: the whole path in ten minutes on two plain cores. Short Python programs that read
# integers and print what a formula says: the base gets hardly one right, for it writes functions and
# examples where a program has to read. SFT shows it 24 of them; RAFT has the tests of 48.
model: smollm2-135m
language: python
output: runs/first
rollout:
  seeded: true
  max_tokens: 96
  max_model_len: 384
verify:
  run_wall_s: 2
train:
  batch_size: 3  # the rows are few
  learning_rate: 3.0e-4
  max_length: 384
sft:
  data: formulas
  limit: 24
  epochs: 1
  learning_rate: 1.0e-3
raft:
  prompts: formulas
  limit: 48
  cycles: 1
  samples_per_prompt: 4
  temperature: 0.7
  reward_threshold: 1.0
  keep_top_percent: 1.0
  max_per_problem: 2  # or the easy ones would fill what is trained on
  epochs: 1
benchmark:
  prompts: formulas/test
  limit: 40
  samples: 2
  k: [1]
  temperature: 0.7
