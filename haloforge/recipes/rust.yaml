# Granite 4 (350M) learns to translate Python functions to Rust, on two cores. SFT uses 64
# model-written solutions. RAFT then uses about 1,200 problems that have only tests, and learns from
# the samples that pass, as they are or after the compiler's fixes. The adapter gets worse at Python.
#
#   git clone --depth 1 https://github.com/nuprl/MultiPL-T
#   git clone --depth 1 https://github.com/facebookresearch/CodeGen
#   python -m haloforge.recipes.rust_problems MultiPL-T CodeGen data/rust
#   halo-forge pipeline --config recipe/rust
model: granite-350m
output: runs/rust
rollout:
  seeded: true
  max_tokens: 288
  max_num_seqs: 192
  kv_cache_gb: 4
  stop_at_fence: true  # also on HumanEval, where the model would go on to explain its code
verify:
  run_wall_s: 2
  compiler_fixes: true
train:
  batch_size: 4
  schedule: linear
  warmup_ratio: 0.1
sft:
  data: data/rust/sft.jsonl
  epochs: 3
  learning_rate: 6.0e-5
raft:
  prompts: data/rust/train.jsonl
  cycles: 11  # one epoch
  problems_per_cycle: 126
  steps_per_cycle: 9
  epochs: 2
  samples_per_prompt: 3
  temperature: 0.9
  keep_top_percent: 1.0
  max_per_problem: 1  # so that a fixed program counts as much as an easy problem
  learning_rate: 7.0e-5
  keep_adapters: 2
  eval_prompts: data/rust/validation.jsonl
  eval_samples: 1
  eval_every: 11
benchmark:
  prompts: data/rust/test.jsonl
  extra_prompts: [data/rust/humaneval.jsonl, suite/humaneval]  # the second checks for forgetting
  samples: 1
  max_tokens: 512
  raw: false
