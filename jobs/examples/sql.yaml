# Text to SQL on two cores: SFT on 24 answers, then RAFT on 72 problems, measured on other tables.
#   python jobs/examples/sql_problems.py data/sql
#   halo-forge pipeline --config jobs/examples/sql.yaml
model: smollm2-135m
output: runs/sql
rollout:
  seeded: true
  max_tokens: 64
  max_model_len: 384
verify:
  run_wall_s: 2
train:
  batch_size: 3
  learning_rate: 3.0e-4
  max_length: 384
sft:
  data: data/sql/sft.jsonl
  epochs: 1
  learning_rate: 1.0e-3
raft:
  prompts: data/sql/train.jsonl
  cycles: 1
  samples_per_prompt: 4
  temperature: 0.7
  keep_top_percent: 1.0
  max_per_problem: 2
  epochs: 1
benchmark:
  prompts: data/sql/test.jsonl
  samples: 2
  k: [1]
  temperature: 0.7
