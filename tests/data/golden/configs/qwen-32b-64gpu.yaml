placement:
  engines: 28
  cpus_per_engine: 6.0
  gpus_per_engine: 2.0
  trainers: 8
  cpus_per_trainer: 6.0
  gpus_per_trainer: 1.0
  threads_per_trainer: 12
  engines_sleep: false
  resource: null
  core_share: 1.0
  short_cycles: false
  trainers_persist: false
  trainer_share: 0.0
vllm:
  model: /models/model
  dtype: bfloat16
  max_model_len: 4096
  max_num_seqs: 256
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
  num_cpus: 6.0
  num_gpus: 2.0
  resources: {}
  max_concurrency: 10000
  max_restarts: 3
  max_task_retries: 0
trainers:
  num_workers: 8
  use_gpu: true
  resources_per_worker:
    CPU: 6.0
    GPU: 1.0
deepspeed:
  train_micro_batch_size_per_gpu: 1
  gradient_accumulation_steps: 1
  gradient_clipping: 1.0
  bf16:
    enabled: true
  communication_data_type: fp32
  zero_optimization:
    stage: 3
  zero_force_ds_cpu_optimizer: false
  steps_per_print: 1000000000
  timers:
    throughput:
      enabled: false
  data_types:
    grad_accum_dtype: fp32
nodes:
- engines: 4
  trainers: 0
  verifiers: 84
- engines: 4
  trainers: 0
  verifiers: 84
- engines: 4
  trainers: 0
  verifiers: 84
- engines: 4
  trainers: 0
  verifiers: 84
- engines: 4
  trainers: 0
  verifiers: 84
- engines: 4
  trainers: 0
  verifiers: 84
- engines: 4
  trainers: 0
  verifiers: 84
- engines: 0
  trainers: 8
  verifiers: 84
- engines: 0
  trainers: 0
  verifiers: 56
- engines: 0
  trainers: 0
  verifiers: 56
- engines: 0
  trainers: 0
  verifiers: 56
- engines: 0
  trainers: 0
  verifiers: 56
