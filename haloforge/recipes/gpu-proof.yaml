# The basic pipeline that `make test-gpu` times: Granite 4 (350M) on the bundled C++ problems. It is
# sized to take a few minutes on one GPU, and is not tuned for learning.
model: granite-350m
language: cpp
output: runs/gpu-proof/pipeline
rollout:
  max_tokens: 384
sft:
  data: starter
  epochs: 1
raft:
  prompts: starter
  objective: grpo
  cycles: 6
  problems_per_cycle: 32
  samples_per_prompt: 8
  temperature: 1.0
benchmark:
  prompts: starter/test
  samples: 4
