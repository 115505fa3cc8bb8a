# SmolLM2-135M-Instruct learns MBPP from its own correct completions and those of SmolLM2-360M-Instruct,
# on two cores. It trains on the training split and is measured greedily on the 500 test problems.
# Its gain varies between seeds, and it loses a few problems of HumanEval (docs/results.md).
#
#   halo-forge data prepare --dataset mbpp --for problems --no-test --output data/mbpp.jsonl
#   halo-forge pipeline --config recipe/mbpp
model: smollm2-135m
output: runs/mbpp
rollout:
  seeded: true
  max_tokens: 192
verify:
  run_wall_s: 3
train:
  max_length: 1024
  schedule: linear
  warmup_ratio: 0.05
sft:
  data: null
raft:
  prompts: data/mbpp.jsonl
  teacher: HuggingFaceTB/SmolLM2-360M-Instruct
  teacher_samples: 2
  cycles: 23  # one epoch, with one optimizer step in each cycle
  problems_per_cycle: 16
  samples_per_prompt: 4
  temperature: 0.7
  keep_top_percent: 1.0
  max_per_problem: 1  # so that a problem of the teacher counts as much as an easy one
  learning_rate: 5.0e-4  # ten times the default, because the run has only 23 steps
  keep_adapters: 2
benchmark:
  prompts: suite/mbpp
  max_tokens: 256  # as in the official protocol
