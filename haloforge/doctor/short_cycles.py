"""The test `doctor --part steps`, which runs two short cycles at the full configured size.

A short cycle samples a small batch on the inference engines, and then trains on it. The trainers'
processes stay alive between cycles, so the test shows whether engines and trainers fit into memory
together. The engines use their real KV cache size, and each trainer gets a row of
`train.max_length` tokens. A rollout (a completion in progress) is paused during each training step,
and must continue afterwards with the new weights.
"""

from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from haloforge.config import Settings
from haloforge.doctor.finding import Finding, StepFailedError, Steps, require
from haloforge.model.policy import Policy
from haloforge.rollout.engine import Prompt
from haloforge.rollout.pool import call
from haloforge.rollout.settings import Sampling
from haloforge.runtime.policy_update import PolicyUpdate, train_policy
from haloforge.runtime.session import Session
from haloforge.train.probe import probe_tokens
from haloforge.train.record import TokenRecord

_SAMPLING = Sampling(temperature=1.0, top_p=1.0, max_tokens=64, stop_at_fence=False, logprobs=True)


def prove_short_cycles(settings: Settings) -> list[Finding]:
    """Runs two short cycles, and returns a finding for each step up to the first failure."""
    # Any value of `problems_per_cycle` turns short cycles on.
    raft = settings.raft.model_copy(update={"problems_per_cycle": 1})
    # Each `steps.step` block gives one finding, with its `notes`. An error in a block is recorded
    # as a fault, and ends the test with StepFailedError.
    steps = Steps("steps")
    with suppress(StepFailedError), ExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory(prefix="haloforge-doctor-")))
        with steps.step("engines start") as notes:
            session = stack.enter_context(Session(settings.model_copy(update={"raft": raft})))
            stack.enter_context(session.trainers.persistent())
            policy = session.policy(None)
            pool = session.engines.load(policy)
            # This lets the engines generate. `version` counts the training steps behind the policy.
            pool.resume(version=0)
            notes.append(f"{len(pool.engines)} x {pool.kind}")
        for number in (1, 2):
            policy = _cycle(steps, session, policy, number, folder / f"policy-{number}")
    return steps.findings


def _cycle(steps: Steps, session: Session, policy: Policy, number: int, target: Path) -> Policy:
    """Pauses the engines during a rollout, trains for one step, and lets the rollout finish.

    It saves the trained policy in the folder `target`, and returns that policy.
    """
    prompt_ids = probe_tokens(session.tokenizer(policy.base))
    with steps.step(f"interruption {number}") as notes:
        pool = session.engines.load(policy)
        requests = [
            each.generate.remote(Prompt(prompt_ids), _SAMPLING, policy=None)
            for each in pool.engines
        ]
        pool.pause()
        notes.append("the engines have paused")
    with steps.step(f"longest row {number}") as notes:
        length = session.settings.train.max_length
        # Repeat the prompt to fill the longest allowed row, and train on all but its first token.
        row = TokenRecord((prompt_ids * length)[:length], mask=[False] + [True] * (length - 1))
        rows = [row] * session.placement.trainers
        one_step = session.settings.train.model_copy(update={"epochs": 1, "batch_size": len(rows)})
        update = PolicyUpdate(
            policy=policy,
            rows=rows,
            target=target,
            settings=one_step,
            stage="doctor",
            lineage=target.name,
        )
        trained = train_policy(session, update)
        notes.append(f"each trainer made a step on {length:,} tokens")
    with steps.step(f"engines continue {number}") as notes:
        # Asking for engines loads the new policy. Another pool would mean that they were restarted.
        require(
            session.engines.load(trained) is pool, "the engines had to be restarted after training"
        )
        pool.resume(version=number)
        replies = call(requests, "an engine did not answer")
        notes.append(f"{sum(each['num_tokens'] for each in replies)} tokens")
        trainers_survived = session.trainers.are_running or not session.placement.trainers_persist
        require(trainers_survived, "the trainers had to be stopped to free memory for the engines")
    return trained
