# SmolLM2-135M-Instruct learns MBPP from SmolLM2-360M-Instruct by on-policy distillation, on two cores.
# It trains on the training split and is measured greedily on the 500 test problems.
#
#   halo-forge data prepare --dataset mbpp --for problems --no-test --output data/mbpp.jsonl
#   halo-forge pipeline --config recipe/mbpp
model: smollm2-135m
output: runs/mbpp
rollout:
  max_tokens: 192
verify:
  run_wall_s: 3
train:
  max_length: 1024
  schedule: linear
  warmup_ratio: 0.05
  lora:
    dropout: 0
sft:
  data: null
raft:
  prompts: data/mbpp.jsonl
  objective: distill
  teacher: HuggingFaceTB/SmolLM2-360M-Instruct
  cycles: 23  # one epoch
  problems_per_cycle: 16
  samples_per_prompt: 1
  temperature: 1.0
  learning_rate: 5.0e-4
  keep_adapters: 2
benchmark:
  prompts: suite/mbpp
