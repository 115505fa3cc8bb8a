# A coding agent on two cores: SmolLM2-135M learns to fix easy bugs with native tool calls.
# SFT on episodes of a scripted teacher, then 3 steps of GRPO, measured on bugs with other words.
#   python jobs/examples/agent_problems.py data/agent
#   halo-forge pipeline --config jobs/examples/agent.yaml
model: smollm2-135m
output: runs/agent
rollout:
  max_turns: 4
  tool_protocol: native
  max_tokens: 80
  max_model_len: 1024
  observation_chars: 300
  seeded: true
train:
  batch_size: 2
  max_length: 2048  # mini-swe-agent's prompt is long
  schedule: linear
sft:
  data: data/agent/episodes.jsonl
  epochs: 1
  learning_rate: 1.5e-3
raft:
  prompts: data/agent/train.jsonl
  objective: grpo
  cycles: 3
  problems_per_cycle: 4
  samples_per_prompt: 4
  temperature: 0.8
  learning_rate: 1.0e-4
  keep_adapters: 2
benchmark:
  prompts: data/agent/test.jsonl
  samples: 1
