"""Derives RAFT's sampling settings, objective and training settings from a run's settings.

An objective with `has_ratio` uses the ratio of a token's new probability to its old
one, as PPO does.
"""

from pathlib import Path

from haloforge.config import RAFT_LEARNING_RATE, Settings
from haloforge.config.raft import RaftSettings
from haloforge.errors import InputError
from haloforge.raft.schedule import schedule_of
from haloforge.rollout.settings import Sampling, sampling_of
from haloforge.store.run import FIRST_DEFAULTS, stored_identity
from haloforge.train.objectives import Distill, Objective, find_objective
from haloforge.train.settings import TrainSettings


def raft_sampling(settings: Settings) -> Sampling:
    """Returns the sampling settings, with `raft.temperature` and with log-probabilities if they are
    needed.

    Raises InputError if the objective compares probabilities, but top-p, top-k or greedy decoding
    would make the sampled distribution differ from the policy's.
    """
    temperature = settings.raft.temperature
    objective = settings.raft.objective
    rollout = settings.rollout
    if temperature is not None:
        rollout = rollout.model_copy(update={"temperature": temperature})
    if find_objective(objective).has_ratio:
        if settings.verify.compiler_fixes:
            raise InputError(
                f"verify.compiler_fixes needs raft.objective=raft, because {objective} cannot "
                "train on code that the model did not write itself; change the objective, or turn "
                "verify.compiler_fixes off"
            )
        is_needed = {
            "raft.temperature above 0": not rollout.temperature,
            "rollout.top_p=1": rollout.top_p < 1,
            "rollout.top_k=0": rollout.top_k,
        }
        changes = " and ".join(change for change, needed in is_needed.items() if needed)
        if changes:
            raise InputError(
                f"raft.objective={objective} needs samples from the model's full distribution; "
                f"set {changes}"
            )
        rollout = rollout.model_copy(update={"logprobs": True})
    # Short cycles (`raft.problems_per_cycle`) and multi-turn episodes keep the sampled tokens and
    # their log-probabilities with any objective.
    if schedule_of(settings.raft).keeps_logprobs or rollout.max_turns > 1:
        rollout = rollout.model_copy(update={"logprobs": True})
    if settings.raft.temperature_in_loss and not rollout.temperature:
        raise InputError(
            "raft.temperature_in_loss needs a temperature above 0; raise raft.temperature, or set "
            "raft.temperature_in_loss=false"
        )
    sampling = sampling_of(rollout)
    # The length penalty applies to this many tokens before a completion's limit.
    buffer = settings.raft.overlong_buffer or 0
    if buffer > sampling.sample_tokens:
        raise InputError(
            f"raft.overlong_buffer={buffer} is more than the {sampling.sample_tokens} tokens of a "
            "whole completion (rollout.max_tokens); lower raft.overlong_buffer"
        )
    return sampling


def raft_objective(config: RaftSettings, sampling: Sampling) -> Objective:
    """Builds the objective. It is given the temperature to use in its loss, and the temperature at
    which the stored log-probabilities were computed."""
    objective_class = find_objective(config.objective)
    uses_temperature = objective_class.has_ratio or config.temperature_in_loss
    # Otherwise the loss uses temperature 1, unless the samples are hotter. At temperature 1, it
    # would fit the policy to their flatter distribution, and make it more random in every cycle.
    temperature = sampling.temperature if uses_temperature else max(1.0, sampling.temperature)
    objective = objective_class(temperature, sampling.sample_tokens)
    # The trainer compares the engines' log-probabilities with its own, which it cannot do after
    # top-p, top-k or greedy decoding.
    if sampling.logprobs and sampling.top_p == 1 and not sampling.top_k:
        objective.sampling_temperature = sampling.temperature or None
    if config.epsilon_low or config.epsilon_high:
        objective.set_clipping(config.epsilon_low, config.epsilon_high)
    if config.kl_coef:
        objective.kl_coef = config.kl_coef
    if isinstance(objective, Distill):
        objective.reward_weight = config.distill_reward_weight
    return objective


def raft_training(settings: Settings) -> TrainSettings:
    """Returns the training settings, with RAFT's number of epochs and learning rate."""
    if settings.raft.kl_coef and not settings.train.use_lora:
        raise InputError(
            "raft.kl_coef needs train.use_lora=true, because full fine-tuning does not load a "
            "reference model"
        )
    return settings.train.of_stage(settings.raft.epochs_per_cycle, settings.raft.learning_rate)


def with_original_defaults(settings: Settings, output: Path) -> Settings:
    """Returns `settings` with the defaults that applied when the run in `output` began.

    This lets the same command resume a run of an earlier release, in which these defaults differed:

    - The reward threshold was 0.5, or 1 in the files of jobs/configs.
    - All objectives used `train.epochs`.
    - With a DeepSpeed JSON file that had no learning rate, `train.learning_rate` was used.
    - Truncated completions were not trained on.

    Setting `raft.epochs` or `raft.learning_rate` to None makes the value in `train` apply.
    """
    try:
        # These are the settings that the run recorded when it began. A new run has none.
        begun = stored_identity(output)
        threshold = begun["selection"]["reward_threshold"]
        train_keys = set(begun["train"])
    except (KeyError, TypeError):
        return settings
    raft = settings.raft
    if ("objective" in begun) != (raft.objective != "raft"):
        return settings  # The run goes on with another objective, which has its own defaults.
    first_default = FIRST_DEFAULTS["RaftSettings.reward_threshold"]
    if raft.reward_threshold is None and threshold in (first_default, 1.0):
        raft = raft.model_copy(update={"reward_threshold": threshold})
    # The identity omits settings that have their defaults, so `train_keys` has only changed ones.
    has_default_rate = raft.learning_rate == RAFT_LEARNING_RATE
    if settings.train.deepspeed and has_default_rate and "learning_rate" not in train_keys:
        raft = raft.model_copy(update={"learning_rate": None})
    if raft.objective != "raft" and raft.epochs == 1 and "epochs" not in train_keys:
        raft = raft.model_copy(update={"epochs": None})
    if raft.train_on_truncated is None and "train_on_truncated" not in begun["selection"]:
        raft = raft.model_copy(update={"train_on_truncated": False})
    return settings.model_copy(update={"raft": raft})
