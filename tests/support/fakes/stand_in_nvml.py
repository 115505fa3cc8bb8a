"""Stands for the driver's library NVML where there is no GPU: Ray and the doctor count its GPUs.

It is a library of its own that is compiled here, so that their real bindings are what asks it.
"""

import subprocess

_SOURCE = r"""
#include <string.h>
struct memory { unsigned long long total, free, used; };
struct process { unsigned pid; unsigned long long used; unsigned instance, part; };
int nvmlInitWithFlags(unsigned flags) { return INIT; }
int nvmlShutdown(void) { return 0; }
int nvmlSystemGetDriverVersion(char *text, unsigned size) { strcpy(text, DRIVER); return 0; }
int nvmlSystemGetCudaDriverVersion(int *version) { *version = CUDA * 1000; return 0; }
int nvmlDeviceGetCount_v2(unsigned *count) { *count = GPUS; return 0; }
int nvmlDeviceGetHandleByIndex_v2(unsigned index, void **gpu) { *gpu = (void *)1; return 0; }
int nvmlDeviceGetName(void *gpu, char *text, unsigned size) {
    strcpy(text, "Stand-in H1");
    return 0;
}
int nvmlDeviceGetMemoryInfo(void *gpu, struct memory *found) {
    found->total = 80ULL << 30, found->free = FREE_GB << 30;
    found->used = found->total - found->free;
    return 0;
}
int nvmlDeviceGetCudaComputeCapability(void *gpu, int *major, int *minor) {
    *major = 9, *minor = 0;
    return 0;
}
int nvmlDeviceGetUtilizationRates(void *gpu, unsigned *percent) { *percent = 75; return 0; }
int nvmlDeviceGetComputeMode(void *gpu, int *mode) { *mode = 0; return 0; }
int nvmlDeviceGetComputeRunningProcesses_v3(void *gpu, unsigned *count, struct process *found) {
    if (FREE_GB > 79) { *count = 0; return 0; }
    if (!found) { *count = 1; return 7; }
    *count = 1;
    found->pid = 4242;
    return 0;
}
"""


def make_nvml(folder, gpus=1, driver="580.65.06", free_gb=80, error=0):
    """The library in `folder`, and the environment in which programs find it."""
    facts = {
        "GPUS": f"{gpus}",
        "DRIVER": f'"{driver}"',
        "CUDA": "13" if driver >= "580" else "12",
        "FREE_GB": f"{free_gb}ULL",
        "INIT": f"{error}",
    }
    command = ["gcc", "-x", "c", "-", "-shared", "-fPIC", "-o", f"{folder}/libnvidia-ml.so.1"]
    command += [f"-D{name}={value}" for name, value in facts.items()]
    subprocess.run(command, input=_SOURCE, text=True, check=True)
    return {"LD_LIBRARY_PATH": str(folder)}


# What vLLM's extensions link against.
_DRIVER_CALLS = """
CtxGetCurrent CtxSetCurrent DeviceGetAttribute DevicePrimaryCtxRetain GetErrorString
GetProcAddress_v2 MemAddressFree MemAddressReserve MemCreate MemGetAllocationGranularity MemMap
MemRelease MemSetAccess MemUnmap PointerGetAttribute TensorMapEncodeTiled
"""


def make_libcuda(folder):
    """A `libcuda` in `folder` whose every call answers that there is no device."""
    no_device = 100
    calls = (f"int cu{name}(void) {{ return {no_device}; }}\n" for name in _DRIVER_CALLS.split())
    command = ["gcc", "-x", "c", "-", "-shared", "-fPIC", "-o", f"{folder}/libcuda.so.1"]
    subprocess.run(command, input="".join(calls), text=True, check=True)
