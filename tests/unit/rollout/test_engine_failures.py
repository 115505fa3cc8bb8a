"""Why vLLM did not start, from the log of its processes."""

from haloforge.rollout.vllm_failures import cause_in

CORE = "(EngineCore pid=27505) ERROR 12-20 16:07:07 [core.py:1374] "
WORKER = "(Worker_TP1 pid=27567) ERROR 12-20 16:07:01 [multiproc_executor.py:941] "


def test_the_last_error_is_the_cause():
    log = [
        "(EngineCore pid=27505) INFO 12-20 16:06:52 [core.py:112] RuntimeError: no error of ours",
        f"{CORE}EngineCore failed to start.",
        f"{CORE}Traceback (most recent call last):",
        f"{CORE}    raise ValueError(",
        f"{CORE}ValueError: 2.0 GiB KV cache is needed. See https://docs.vllm.ai/ for more.",
        "(EngineCore pid=27505) ERROR 12-20 16:07:10 [multiproc_executor.py:314] Worker died",
    ]
    told = "ValueError: 2.0 GiB KV cache is needed. See https://docs.vllm.ai/ for more."
    assert cause_in("\n".join(log)) == told
    assert cause_in("\n".join(log[:2])) is None


def test_an_error_that_points_to_a_worker_s_is_none():
    log = [
        f"{WORKER}torch.OutOfMemoryError: CUDA out of memory. Tried to allocate 2.00 GiB.",
        f"{CORE}Exception: WorkerProc initialization failed. See stack trace for root cause.",
    ]
    told = "torch.OutOfMemoryError: CUDA out of memory. Tried to allocate 2.00 GiB."
    assert cause_in("\n".join(log)) == told
