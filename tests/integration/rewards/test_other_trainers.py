"""Other trainers learn by our judge: TRL's GRPOTrainer takes two steps with it."""

import json
import subprocess
import sys

import pytest

from haloforge.rewards.trl import code_reward
from haloforge.rewards.verl import graded_score

pytestmark = pytest.mark.compiler
STEPS = """
import json, sys
from datasets import Dataset
from haloforge.rewards.trl import code_reward
from trl import GRPOConfig, GRPOTrainer

rows = [{"prompt": "Print 3.", "tests": [{"stdin": "", "stdout": "3"}], "language": "python"}] * 4
seen = []

def reward(completions, **columns):
    seen.append(code_reward(completions, **columns))
    return seen[-1]

settings = GRPOConfig(
    output_dir=sys.argv[2], max_steps=2, per_device_train_batch_size=2, num_generations=2,
    max_completion_length=8, use_cpu=True, bf16=False, report_to="none", save_strategy="no",
)
trainer = GRPOTrainer(sys.argv[1], reward, settings, train_dataset=Dataset.from_list(rows))
trainer.train()
print(json.dumps([trainer.state.global_step, seen]))
"""


def test_trl_trains_with_it(tiny_model, tmp_path):
    done = subprocess.run(
        [sys.executable, "-c", STEPS, tiny_model, tmp_path], capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    steps, seen = json.loads(done.stdout.splitlines()[-1])
    assert steps == 2
    rewards = [reward for batch in seen for reward in batch]
    assert len(rewards) == 4 and all(0 <= reward <= 1 for reward in rewards)


def test_turns_and_texts_are_judged_alike():
    right, wrong = "```python\nprint(3)\n```", "```python\nprint(4)\n```"
    answers = [[{"role": "assistant", "content": right}], right, wrong, "I do not know."]
    columns = {"tests": [[{"stdin": "", "stdout": "3"}]] * 4, "language": ["python"] * 4}
    assert code_reward(answers, ["Print 3."] * 4, **columns) == [1.0, 1.0, 0.7, 0.0]


def test_verl_hands_over_tests_as_text():
    tests = json.dumps({"inputs": ["1", "5"], "outputs": ["2", "6"]})
    assert graded_score("any", "```python\nprint(int(input()) + 1)\n```", tests) == 1.0
    assert graded_score("any", "```python\nprint(2)\n```", tests) == 0.7
    assert dict(graded_score("any", "```python\nprint(2)\n```", tests)) == {"score": 0.7, "acc": 0}
