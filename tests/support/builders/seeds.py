"""The stored results of a study's seeds."""

PROBLEMS = [f"p{i}" for i in range(20)]


def record(seed, base, raft):
    return {
        "seed": seed,
        "trivial_rate": {"base": 0.2, "raft": 0.1 * seed},
        "problems": {
            name: {"group": name, "values": {"base": {"pass@1": b}, "raft": {"pass@1": r}}}
            for name, b, r in zip(PROBLEMS, base, raft, strict=True)
        },
    }
