"""Chooses the token limits that the user has not set, before a command starts its engines.

There are three limits: the length of a completion (MAX_TOKENS), vLLM's context (CONTEXT), and the
length of a training example (MAX_LENGTH). `data_lengths.py` measures the data, and
`config/lengths.py` derives the limits from the measurements. This module lowers the limits until
they fit into memory.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from math import ceil

from haloforge.benchmark.served import ServedPolicy
from haloforge.config import Settings
from haloforge.config.lengths import with_lengths
from haloforge.errors import ResourceError
from haloforge.model.policy import Policy, resolve_policy
from haloforge.plan.memory import GB, least_kv_cache
from haloforge.plan.shape import max_positions, shape_at
from haloforge.rollout.vllm_arguments import CPU_KV_CACHE_GB
from haloforge.runtime.session import Session
from haloforge.stages.data_lengths import Work, measure, own_max_tokens
from haloforge.stages.dropout import began_with_first_dropout, with_first_dropout
from haloforge.store.run import stored_identity, stored_settings
from haloforge.store.storage import is_served
from haloforge.train.settings import TrainSettings

MAX_TOKENS = "rollout.max_tokens"
CONTEXT = "rollout.max_model_len"
MAX_LENGTH = "train.max_length"
_CHECKPOINTING = "train.gradient_checkpointing"
_KV_CACHE = "rollout.kv_cache_gb"
_STOP_AT_FENCE = "rollout.stop_at_fence"
_DEFAULT_LENGTH = TrainSettings().max_length
_ROOM_FOR_DRAFTS = 4096  # A program alone needs far fewer tokens than this.


def choose_lengths(session: Session, work: Work) -> None:
    """Sets the session's token limits to fit the data of `work`, and reports the chosen values.

    A resumed run keeps the limits and the dropout that it started with.
    """
    # A `ServedPolicy` is a model on an external server, whose limits cannot be chosen here.
    if all(isinstance(policy, ServedPolicy) for policy in work.policies):
        return
    work = replace(work, policies=_sampling_policies(session.settings, work))
    unset = [name for name in _lengths_in_use(work) if not _is_set(session.settings, name)]
    stored = _stored_lengths(work)
    if work.raft and session.settings.raft.with_changes and not work.sft:
        # Longer completions or new problems may need more room.
        stored = {name: stored[name] for name in stored if name == MAX_TOKENS}
    resumed = {name: stored[name] for name in unset if name in stored}
    to_choose = [name for name in unset if name not in resumed]
    settings = _with_values(session.settings, resumed)
    if began_with_first_dropout(filter(None, work.resumes)):
        settings = with_first_dropout(settings)
    if resumed:
        session.report.say(f"lengths: the resumed run keeps {_format_values(settings, [*resumed])}")
    if to_choose:
        settings, reasons = _fit_lengths(session, settings, work)
        session.report.say(f"lengths: chose {_format_values(settings, to_choose)}, since {reasons}")
    # Store the limits as defaults, because a benchmark suite overrides only limits that are unset.
    rollout = session.settings.rollout.with_defaults(
        max_tokens=settings.rollout.max_tokens, max_model_len=settings.rollout.max_model_len
    )
    if _writes_drafts(settings, work):
        rollout = rollout.with_defaults(stop_at_fence=False)
        session.report.say(f"lengths: chose {_STOP_AT_FENCE}=false, since there is room for drafts")
    session.use_settings(settings.model_copy(update={"rollout": rollout}))
    if CONTEXT in unset:
        _fit_cpu_cache(session, work.policies)
    if "trainers" in work.parts:
        _fit_cpu_activations(session, work)


def _writes_drafts(settings: Settings, work: Work) -> bool:
    """Returns whether completions should go on after their first program, although the user has not
    said so. A resumed run that stopped there still does."""
    rollout = settings.rollout
    if "engines" not in work.parts or rollout.max_turns > 1 or _is_set(settings, _STOP_AT_FENCE):
        return False
    begun = (stored_identity(folder).get("sampling", {}) for folder in filter(None, work.resumes))
    has_stopped = any(sampling.get("stop_at_fence") for sampling in begun)
    own_limit = None if work.raft else settings.benchmark.max_tokens
    return (own_limit or rollout.max_tokens) >= _ROOM_FOR_DRAFTS and not has_stopped


def _sampling_policies(settings: Settings, work: Work) -> list[Policy]:
    """Returns the models that run on this cluster's engines, including RAFT's teacher model if it
    has one."""
    policies = [each for each in work.policies if not isinstance(each, ServedPolicy)]
    teacher = settings.raft.teacher
    if work.raft and teacher and not is_served(teacher):
        policies.append(resolve_policy(teacher))
    return policies


def _lengths_in_use(work: Work) -> Iterator[str]:
    """Yields the names of the token limits that the stages of `work` depend on."""
    if work.raft or any(own_max_tokens(each) is None for each in work.benchmarks):
        yield MAX_TOKENS
    if "engines" in work.parts:
        yield CONTEXT
    if "trainers" in work.parts:
        yield MAX_LENGTH


def _stored_lengths(work: Work) -> dict[str, int]:
    """Returns the token limits that were stored by the stages that have already started."""
    lengths = {}
    for folder in filter(None, work.resumes):
        # A run's identity is the stored record of the settings that determine its results.
        identity = stored_identity(folder)
        is_raft = identity.get("what") == "raft"
        sampling = identity.get("sampling", {})
        # A benchmark with a token limit of its own says nothing about `rollout.max_tokens`.
        uses_run_limit = is_raft or all(own_max_tokens(each) is None for each in work.benchmarks)
        if "train" in identity:
            lengths[MAX_LENGTH] = identity["train"].get("max_length", _DEFAULT_LENGTH)
        if "max_tokens" in sampling and uses_run_limit:
            lengths[MAX_TOKENS] = sampling["max_tokens"]
        # The identity includes the context length only if the run samples multi-turn episodes.
        if sampling.get("episodes"):
            lengths[CONTEXT] = sampling["episodes"]["max_model_len"]
        elif is_raft and (stored := stored_settings(folder).get(CONTEXT)):
            # Unlike a benchmark, RAFT must keep its context length, because that length decides
            # which problems are left out.
            lengths[CONTEXT] = stored
    return lengths


def _fit_lengths(session: Session, settings: Settings, work: Work) -> tuple[Settings, str]:
    """Returns settings whose limits fit the data, as far as the model and the memory allow.

    The second result is the explanation for the run's log.
    """
    limit = min(map(max_positions, work.policies))
    limit_reason = f"the model's context has {limit:,} tokens"
    data = measure(session, work, limit)
    while True:
        fitted = with_lengths(settings, data.prompt_sets, data.longest_conversation, limit)
        longest = _longest_chosen(settings, fitted)
        if not longest or _fits_memory(session, _with_checkpointing(session, fitted), work):
            return fitted, f"{data}, and {limit_reason}"
        # Halve the limit and try again. The loop ends at the default length at the latest.
        limit = max(_DEFAULT_LENGTH, longest // 2)
        limit_reason = f"{longest:,} tokens would not fit the nodes' memory"


def _longest_chosen(original: Settings, fitted: Settings) -> int:
    """Returns the largest automatically chosen length above the default, or 0 if there is none."""
    lengths = [
        _value(fitted, name) for name in (CONTEXT, MAX_LENGTH) if not _is_set(original, name)
    ]
    return max((length for length in lengths if length > _DEFAULT_LENGTH), default=0)


def _fits_memory(session: Session, settings: Settings, work: Work) -> bool:
    """Returns whether the workers for `work` would fit the nodes' memory with `settings`."""
    # Reading `placement` raises if there are too few nodes, which no shorter length could fix.
    _ = session.placement
    original = session.settings
    session.use_settings(settings)
    try:
        session.check_memory(work.policies[0], *work.parts)
    except ResourceError:
        return False
    finally:
        session.use_settings(original)
    return True


def _with_checkpointing(session: Session, settings: Settings) -> Settings:
    """Returns `settings` with gradient checkpointing turned on, unless the user has set it.

    Settings for GPUs are unchanged, because their memory check already tries checkpointing.
    """
    if settings.train.gradient_checkpointing is not None or session.placement.gpus_per_trainer:
        return settings
    return _with_values(settings, {_CHECKPOINTING: True})


def _fit_cpu_activations(session: Session, work: Work) -> None:
    """Turns on gradient checkpointing for CPU trainers if their activations would not fit.

    Otherwise it stays off, which is faster.
    """
    settings = session.settings
    checkpointed = _with_checkpointing(session, settings)
    if checkpointed is settings or _fits_memory(session, settings, work):
        return
    if _fits_memory(session, checkpointed, work):
        session.use_settings(checkpointed)
        session.report.say(
            f"lengths: chose {_CHECKPOINTING}=true, since the activations of "
            f"{settings.train.max_length:,} tokens would not fit the nodes' memory"
        )


def _fit_cpu_cache(session: Session, policies: Sequence[Policy]) -> None:
    """Enlarges the KV cache of CPU engines to hold one full context, which vLLM needs to start.

    On GPUs, vLLM chooses the cache size itself.
    """
    settings = session.settings
    rollout = settings.rollout
    if rollout.kv_cache_gb or rollout.max_model_len <= _DEFAULT_LENGTH:
        return
    if session.placement.gpus_per_engine:
        return
    # Many CPUs compute in float32, whatever `rollout.dtype` is.
    in_float32 = _with_values(settings, {"rollout.dtype": "float32"})
    needed = max(least_kv_cache(shape_at(each, settings), in_float32) for each in policies)
    size_gb = ceil(needed / GB)
    if size_gb > CPU_KV_CACHE_GB:
        session.use_settings(_with_values(settings, {_KV_CACHE: size_gb}))
        session.report.say(
            f"lengths: chose {_KV_CACHE}={size_gb}, so that the KV cache holds one sequence of "
            f"{CONTEXT} tokens"
        )


def _is_set(settings: Settings, name: str) -> bool:
    """Returns whether the user has set `name`, a dotted name such as `train.max_length`."""
    section, key = name.split(".")
    return key in getattr(settings, section).model_fields_set


def _value(settings: Settings, name: str) -> int:
    section, key = name.split(".")
    return int(getattr(getattr(settings, section), key))


def _with_values(settings: Settings, values: Mapping[str, object]) -> Settings:
    for name, value in values.items():
        section, key = name.split(".")
        changed = getattr(settings, section).model_copy(update={key: value})
        settings = settings.model_copy(update={section: changed})
    return settings


def _format_values(settings: Settings, names: Sequence[str]) -> str:
    return ", ".join(f"{name}={_value(settings, name)}" for name in names)
