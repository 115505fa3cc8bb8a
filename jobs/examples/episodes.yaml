# Episodes on two cores: the model has to look up a database's schema before it can answer.
# SFT on 48 episodes, then 10 steps of GRPO, measured on other tables.
#   python jobs/examples/episode_problems.py data/episodes
#   halo-forge pipeline --config jobs/examples/episodes.yaml
model: smollm2-135m
output: runs/episodes
sql:
  schema_format: none
rollout:
  max_turns: 4
  max_tokens: 64
  max_model_len: 640
  observation_chars: 200
  episodes_per_verifier: 32
  seeded: true
verify:
  run_wall_s: 2
train:
  batch_size: 2
  max_length: 640
  schedule: linear
sft:
  data: data/episodes/episodes.jsonl
  epochs: 1
  learning_rate: 1.0e-3
raft:
  prompts: data/episodes/train.jsonl
  objective: grpo
  cycles: 10
  problems_per_cycle: 8
  samples_per_prompt: 4
  temperature: 0.8
  learning_rate: 2.0e-4
  keep_adapters: 2
benchmark:
  prompts: data/episodes/test.jsonl
  samples: 1
