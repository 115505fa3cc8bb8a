# SmolLM2-135M-Instruct learns text to SQL from 64 queries, and then from 1,280 questions of which
# only the answers are known. The data is a subset of WikiSQL with a split of its own, so its scores
# are not comparable with the leaderboard. In a clone of haloforge:
#
#   git clone https://github.com/jkkummerfeld/text2sql-data
#   git clone https://github.com/wenhuchen/Table-Fact-Checking
#   python jobs/examples/wikisql_problems.py text2sql-data Table-Fact-Checking wikisql
#   halo-forge pipeline --config recipe/wikisql --control
model: HuggingFaceTB/SmolLM2-135M-Instruct
output: runs/wikisql
system: "Answer the question about the rows of the table t with one SQLite query in a ```sql block."
sql:
  schema_format: none  # the prompts list the columns
rollout:
  seeded: true
  max_tokens: 48
  max_model_len: 320
  max_num_seqs: 128
  kv_cache_gb: 2
train:
  max_length: 320
  batch_size: 4
  schedule: linear
  warmup_ratio: 0.05
sft:
  data: wikisql/sft.jsonl
  epochs: 3
  learning_rate: 1.0e-3
raft:
  prompts: wikisql/train.jsonl
  objective: maxrl
  cycles: 20
  problems_per_cycle: 64  # a CPU samples a large batch more cheaply
  steps_per_cycle: 4
  samples_per_prompt: 6
  temperature: 1.0
  learning_rate: 6.0e-4
  keep_adapters: 2
  eval_prompts: wikisql/validation.jsonl
  eval_samples: 1
  eval_every: 5
benchmark:
  prompts: wikisql/test.jsonl
  samples: 1
  raw: false
