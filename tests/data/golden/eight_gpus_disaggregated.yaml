placement:
  engines: 2
  cpus_per_engine: 12.0
  gpus_per_engine: 2.0
  trainers: 4
  cpus_per_trainer: 12.0
  gpus_per_trainer: 1.0
  threads_per_trainer: 24
  engines_sleep: false
  resource: null
  core_share: 1.0
  short_cycles: false
  trainers_persist: false
  trainer_share: 0.0
vllm:
  model: /models/model
  dtype: bfloat16
  max_model_len: 2048
  max_num_seqs: null
  tensor_parallel_size: 2
  kv_cache_memory_bytes: null
  enforce_eager: false
  block_size: null
  enable_prefix_caching: true
  enable_sleep_mode: false
  ir_op_priority: {}
  disable_log_stats: true
  seed: 0
  generation_config: vllm
  enable_lora: true
  max_lora_rank: 16
  language_model_only: true
  tokenizer_mode: hf
  config_format: hf
  compilation_config:
    pass_config:
      fuse_allreduce_rms: false
engine_actor:
  name: engine-0
  num_cpus: 12.0
  num_gpus: 2.0
  resources: {}
  max_concurrency: 10000
  max_restarts: 3
  max_task_retries: 0
trainers:
  num_workers: 4
  use_gpu: true
  resources_per_worker:
    CPU: 12.0
    GPU: 1.0
