"""Two benchmarks of the bundled model on a part of HumanEval agree, as far as chance lets them."""

import pytest

from haloforge.benchmark.measure import benchmark
from haloforge.config import load_settings
from haloforge.runtime.session import Session

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
PROBLEMS = 60  # all of them take a quarter of an hour
SETTINGS = {
    "model": "smollm2-135m",
    "benchmark.prompts": "suite/humaneval",
    "benchmark.k": [1],
    "rollout.max_tokens": 256,
    "rollout.max_model_len": 1024,
}


@pytest.fixture(scope="module")
def session():
    """One engine start for all runs."""
    with Session(load_settings(None, SETTINGS)) as session:
        yield session


def measured(session, folder, samples, problems=PROBLEMS):
    """Greedy where `samples` is 1."""
    chosen = {"benchmark.samples": samples, "benchmark.limit": problems}
    settings = load_settings(None, SETTINGS | chosen)
    result = benchmark(session, session.policy(None), folder, settings=settings)
    assert result.complete
    assert result.problems == problems
    return result


def test_greedy_runs_agree_within_two_problems(session, tmp_path):
    """In bf16 the batches that a prompt shares, which no run repeats, can change its answer."""
    one, other = (measured(session, tmp_path / name, samples=1) for name in ("one", "other"))
    assert one.settings.temperature == other.settings.temperature == 0
    assert any(problem.passed for problem in one.per_problem.values()), "nothing to agree on"
    for count in ("passed", "raw_passed"):
        differing = [
            name
            for name, mine in one.per_problem.items()
            if getattr(mine, count) != getattr(other.per_problem[name], count)
        ]
        assert len(differing) <= 2, (count, differing)


def test_sampled_runs_agree_within_their_intervals(session, tmp_path):
    one, other = (measured(session, tmp_path / name, 2, PROBLEMS // 3) for name in ("one", "other"))
    assert one.settings.temperature == other.settings.temperature == 0.7
    assert one.samples_digest != other.samples_digest, "one run, twice"
    for name, mine in one.measures.items():
        theirs = other.measures[name]
        assert mine.low <= theirs.high and theirs.low <= mine.high, name
