placement:
  engines: 2
  cpus_per_engine: 4.0
  gpus_per_engine: 0.0
  trainers: 1
  cpus_per_trainer: 8.0
  gpus_per_trainer: 0.0
  threads_per_trainer: 16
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
  max_num_seqs: 64
  tensor_parallel_size: 1
  kv_cache_memory_bytes: 1073741824
  enforce_eager: true
  block_size: 32
  enable_prefix_caching: true
  enable_sleep_mode: false
  ir_op_priority:
    rms_norm:
    - haloforge_cpu
    fused_add_rms_norm:
    - haloforge_cpu
  disable_log_stats: true
  seed: 0
  generation_config: vllm
  enable_lora: false
  max_lora_rank: 16
  language_model_only: true
  tokenizer_mode: hf
  config_format: hf
  worker_extension_cls: haloforge.rollout.cpu.weights.CpuWeights
engine_actor:
  name: engine-0
  num_cpus: 4.0
  num_gpus: 0.0
  resources: {}
  max_concurrency: 10000
  max_restarts: 3
  max_task_retries: 0
  scheduling_strategy: SPREAD
trainers:
  num_workers: 1
  use_gpu: false
  resources_per_worker:
    CPU: 8.0
