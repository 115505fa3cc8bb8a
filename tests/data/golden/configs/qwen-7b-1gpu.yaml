placement:
  engines: 1
  cpus_per_engine: 6.0
  gpus_per_engine: 0.6
  trainers: 1
  cpus_per_trainer: 12.0
  gpus_per_trainer: 0.4
  threads_per_trainer: 24
  engines_sleep: true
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
  tensor_parallel_size: 1
  kv_cache_memory_bytes: 42949672960
  enforce_eager: false
  block_size: null
  enable_prefix_caching: true
  enable_sleep_mode: true
  ir_op_priority: {}
  disable_log_stats: true
  seed: 0
  generation_config: vllm
  enable_lora: true
  max_lora_rank: 16
  language_model_only: true
  tokenizer_mode: hf
  config_format: hf
  gpu_memory_utilization: 0.01
engine_actor:
  name: engine-0
  num_cpus: 6.0
  num_gpus: 0.6
  resources: {}
  max_concurrency: 10000
  max_restarts: 3
  max_task_retries: 0
trainers:
  num_workers: 1
  use_gpu: true
  resources_per_worker:
    CPU: 12.0
    GPU: 0.4
deepspeed:
  train_micro_batch_size_per_gpu: 1
  gradient_accumulation_steps: 1
  gradient_clipping: 1.0
  bf16:
    enabled: true
  communication_data_type: fp32
  zero_optimization:
    stage: 0
  zero_force_ds_cpu_optimizer: false
  steps_per_print: 1000000000
  timers:
    throughput:
      enabled: false
nodes:
- engines: 1
  trainers: 1
  verifiers: 22
