"""Settings of `raft train`: its cycles, its objective, and which samples are trained on.

A cycle samples completions, judges them and trains on them. A long cycle uses all problems, and a
short cycle only `problems_per_cycle` of them.

The checks at the end read these flags of the objective:

- `best_only`: it trains only on the selected samples, as RAFT does.
- `has_ratio`: its loss uses the ratio of new to old token probabilities, as PPO does.
- `has_teacher`: it distills a teacher model's token probabilities.
- `pass_fail`: its rewards are only 0 or 1.
"""

from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, Field, model_validator

from haloforge.errors import InputError
from haloforge.rollout.budget import read_budget
from haloforge.schema import Section
from haloforge.store.storage import is_served
from haloforge.train.objectives import find_objective

# These settings apply only if each cycle uses all problems, that is, without `problems_per_cycle`.
_LONG_CYCLES_ONLY = ("train_on", "learning_rate_decay", "min_learning_rate")
# These settings use finished results to decide what to sample next. With `max_staleness`, sampling
# does not wait for those results, so they cannot be combined with it.
_SYNCHRONOUS = ("adaptive", "attempts", "budget", "curriculum", "max_refills")
# Maps a setting to another setting that must be set with it.
_NEEDS = {
    "overlong_penalty": "overlong_buffer",
    "max_refills": "problems_per_cycle",
    "max_staleness": "problems_per_cycle",
    "prefix_group_size": "problems_per_cycle",
}
_Share = Annotated[float, Field(ge=0, le=1)]


def _fraction(value: Any) -> Any:
    """Converts a percentage to a fraction. A number of at most 1 without `%` is already a
    fraction."""
    text = str(value).strip()
    try:
        number = float(text.removesuffix("%"))
    except ValueError:
        return value  # Pydantic then reports that the value is not a number.
    is_percentage = text.endswith("%") or 1 < number <= 100
    return number / 100 if is_percentage else value


_Percent = Annotated[float, BeforeValidator(_fraction)]


class RaftSettings(Section):
    """RAFT (Dong et al. 2023): sample, verify, keep the best completions, train, and repeat."""

    objective: str = "raft"
    """Training objective: `raft`, `raft++`, `reinforce-rej`, `grpo`, `dr-grpo`, `dapo`, `cispo`,
    `gspo`, `rloo`, `maxrl`, `distill`, or a custom `file.py:Class` (docs/objectives.md). All
    built-in objectives except `raft` and `raft++` also learn from wrong completions. For those,
    `max_train_samples` is the only selection setting that applies."""
    limit: int | None = Field(None, ge=1)
    """Use only this many problems, always the same subset. If null, all are used."""
    difficulty: list[str] = []
    """Use only problems of these difficulties. An empty list uses all."""
    exclude: str | None = None
    """File with the ids of problems to exclude: one id per line, or JSON lines with
    `problem_id`."""
    prompts: str = "starter"
    """Problems to train on: a file, or a bundled set such as `starter`."""
    checkpoint: str | None = None
    """Model or adapter to start from. If null, training starts from the base model."""
    output: str = "models/raft"
    """Output folder of the RAFT run."""
    cycles: int = Field(5, ge=1)
    """Number of cycles. Each cycle samples, verifies and trains."""
    with_changes: bool = False
    """Go on from the last finished cycle although settings or problems have changed. The report
    marks the change."""
    samples_per_prompt: int = Field(8, ge=1)
    """Number of completions per problem in each cycle (the group size)."""
    adaptive: bool = False
    """Sample in rounds. The total number of completions stays the same, but more of them go to
    problems with mixed results."""
    budget: str | None = None
    """Limit on sampling in each cycle, in tokens or time, such as `2M tokens` or `30 min`. If null,
    there is no limit."""
    attempts: int = Field(1, ge=1)
    """Maximum number of attempts per sample. After a failed attempt, the model sees its program and
    the feedback from the compiler or a public test, and tries again."""
    overlap: bool = False
    """Sample the next cycle while the current cycle trains. The samples come from the policy before
    that training, so they are one cycle off-policy."""
    reward_threshold: float | None = Field(None, gt=0, le=1)
    """Minimum reward of a completion to train on. If null, it is 1 (all tests pass) for problems
    whose tests are run, and 0.5 (the program compiles) for other problems."""
    keep_top_percent: _Percent = Field(0.5, gt=0, le=1)
    """Fraction to keep of each problem's completions that reach the threshold, rounded up. Write it
    as `50%`, `50` or `0.5`. The value 1 keeps all."""
    drop_solved_by_all: bool = False
    """Do not train on a problem if all of its completions solve it."""
    drop_solved_by_none: bool = False
    """Do not train on a problem if none of its completions solves it."""
    max_per_problem: int | None = Field(None, ge=1)
    """Maximum number of completions per problem to train on. The best are kept. If null, there is
    no limit."""
    max_train_samples: int | None = Field(None, ge=1)
    """Maximum number of completions to train on in a cycle. The best are kept, or a random subset
    if the objective also learns from wrong completions. If null, there is no limit."""
    min_samples: int = Field(1, ge=1)
    """Minimum number of samples to train on in a cycle. With fewer, the run stops. If
    `problems_per_cycle` is set, the cycle is skipped instead."""
    train_on: Literal["cycle", "all"] = "cycle"
    """Samples to train on: `cycle` uses only this cycle's, and `all` adds those that earlier cycles
    selected."""
    curriculum: Literal["none", "historical"] = "none"
    """`historical` skips problems whose latest pass rate is outside `curriculum_bounds`. `none`
    skips no problems."""
    curriculum_bounds: tuple[_Share, _Share] = (0.1, 0.9)
    """Minimum and maximum pass rate of the problems that the curriculum samples, both inclusive."""
    curriculum_rest: int = Field(2, ge=0)
    """Number of cycles for which the curriculum skips a problem before it samples it again. If
    `problems_per_cycle` is set, this counts epochs."""
    history: str | None = None
    """Initial pass rates for the curriculum: the `pass_rates.jsonl` of an earlier run, or that
    run's folder."""
    temperature: float | None = Field(None, ge=0)
    """Sampling temperature for RAFT. Overrides `rollout.temperature`."""
    temperature_in_loss: bool = False
    """Divide the logits by the sampling temperature in the loss of the `raft` objective. The other
    objectives always do, and so does `raft` at a temperature above 1."""
    epochs: float | None = Field(None, gt=0)
    """Number of epochs over each cycle's samples. If null, `train.epochs` is used, with two
    exceptions. It is 1 if `problems_per_cycle` is set, and it is 1 for objectives other than `raft`
    unless you set `train.epochs`."""
    learning_rate: float | None = Field(None, gt=0, allow_inf_nan=False)
    """Learning rate of the first cycle, or the peak of the schedule if `problems_per_cycle` is set.
    The default is `train.learning_rate` if you set that, and 5e-5 otherwise."""
    learning_rate_decay: float = Field(0.85, gt=0, le=1)
    """Factor by which the learning rate is multiplied after each cycle. Cannot be used with
    `problems_per_cycle`."""
    min_learning_rate: float = Field(1e-6, gt=0, allow_inf_nan=False)
    """Minimum learning rate that `learning_rate_decay` can reach."""
    eval_prompts: str | None = None
    """Validation problems on which cycles are evaluated. They must not overlap with `prompts`."""
    eval_samples: int = Field(4, ge=1)
    """Number of completions per validation problem."""
    patience: int | None = Field(None, ge=1)
    """Stop after this many cycles without a statistically significant gain on `eval_prompts`. A
    gain is significant if the 95% interval of the difference, paired by problem, is above 0. If
    null, the run does not stop early."""
    problems_per_cycle: int | None = Field(None, ge=1)
    """Number of problems in each cycle, taken in order from shuffled epochs. The cycles then share
    one optimizer and one learning-rate schedule. If null, every cycle uses all problems."""
    steps_per_cycle: int = Field(1, ge=1)
    """Number of optimizer steps per epoch over a cycle's samples, if `problems_per_cycle` is set.
    All samples of a problem are in the same step."""
    eval_every: int = Field(1, ge=1)
    """Number of cycles between evaluations on `eval_prompts`. The last cycle is always
    evaluated."""
    keep_adapters: int | None = Field(None, ge=2)
    """Number of most recent adapters to keep, in addition to the best one. If null, all are
    kept."""
    teacher: str | None = None
    """A stronger model: a Hugging Face id, a folder, or an OpenAI-compatible address. With the
    `raft` objective, it writes completions for the problems that the policy did not solve. With
    `distill`, the policy learns its token probabilities."""
    teacher_model: str | None = None
    """Name of the teacher on its server. If null, the first model that the server lists is used."""
    teacher_samples: int = Field(4, ge=1)
    """Maximum number of completions that the teacher writes for a problem. It stops at the first
    correct one."""
    use_references: bool = False
    """Train on a problem's `reference` solution if neither the policy nor a teacher solved it."""
    distill_reward_weight: float = Field(0.0, ge=0, allow_inf_nan=False)
    """Weight of the GRPO loss that the `distill` objective adds to the KL divergence."""
    filter_overlong_prompts: bool = False
    """Leave out problems whose prompt leaves no room for a full completion in
    `rollout.max_model_len`, or fills `train.max_length`. If false, they are reported at the
    start."""
    allow_weak_tests: bool = False
    """Also train on problems that can reward a wrong program: those of the judge `program`, those
    that a constant passes, and those without tests among problems with tests."""
    epsilon_low: float | None = Field(None, gt=0, le=1)
    """The probability ratio is clipped below at 1 minus this value. If null, it is 0.2, or 0.0003
    for `gspo`."""
    epsilon_high: float | None = Field(None, gt=0, allow_inf_nan=False)
    """The probability ratio is clipped above at 1 plus this value. If null, it is 0.2, or 0.28 for
    `dapo` and 0.0004 for `gspo`. For `cispo` it is the cap itself, as in TRL, and 5 if null."""
    kl_coef: float = Field(0.0, ge=0, allow_inf_nan=False)
    """Coefficient of the KL penalty towards the starting policy (TRL's `beta`). Requires LoRA."""
    overlong_buffer: int | None = Field(None, ge=1)
    """Number of tokens before the length limit in which a completion's reward falls linearly, as in
    DAPO. If null, length is not penalized."""
    overlong_penalty: float = Field(1.0, gt=0, allow_inf_nan=False)
    """Amount by which `overlong_buffer` lowers the reward of a completion at the length limit."""
    train_on_truncated: bool | None = None
    """Train on completions that were truncated at the length limit. If false, they only count in
    their group's mean and standard deviation, and nothing pushes against them. If null, it is true
    for the objectives that learn from wrong completions."""
    max_refills: int = Field(0, ge=0)
    """Maximum number of further sampling rounds on other problems, until a cycle has
    `problems_per_cycle` groups with right and wrong completions (DAPO's dynamic sampling)."""
    prefix_group_size: int = Field(1, ge=1)
    """With `problems_per_cycle`, shuffle groups of this many problems whose prompts share a prefix,
    such as a database schema, instead of single problems."""
    partial_credit: float = Field(0.0, ge=0, le=1)
    """Fraction of its graded reward that a completion gets if it fails its tests, so that one that
    runs is preferred to one that does not compile. With 1, the graded reward is used as it is."""
    max_staleness: int = Field(0, ge=0)
    """Maximum age, in cycles, of the tokens that a cycle trains on. Above 0, a cycle does not wait
    for its longest sample: unfinished samples continue under the next policy (partial rollouts).
    Requires `problems_per_cycle`."""

    def problems_in_cycle(self, problems: int) -> int:
        """Returns the number of problems in a cycle, if the run has `problems` in total."""
        return min(problems, self.problems_per_cycle or problems)

    def max_problems_in_cycle(self, problems: int) -> int:
        """Returns the maximum number of problems in a cycle, including all refills."""
        return min(problems, self.problems_in_cycle(problems) * (1 + self.max_refills))

    def is_evaluation_due(self, cycle: int) -> bool:
        """Returns whether `cycle` is due to be scored on held-out problems. Cycle 0, the start,
        always is."""
        return cycle % self.eval_every == 0 or cycle == self.cycles

    @property
    def trains_while_verifying(self) -> bool:
        """Whether trainers and verifiers run at the same time."""
        return self.overlap or self.problems_per_cycle is not None

    @property
    def has_groups(self) -> bool:
        """Whether the objective compares the rewards of a problem's samples, as GRPO does."""
        objective = find_objective(self.objective)
        return not (objective.best_only or objective.has_teacher)

    @property
    def keeps_truncated(self) -> bool:
        """Whether truncated completions are trained on with their advantages."""
        return self.has_groups and self.train_on_truncated is not False

    @property
    def epochs_per_cycle(self) -> float | None:
        """The number of epochs over a cycle's samples, or None if `train.epochs` decides it."""
        return self.epochs or (1 if self.problems_per_cycle else None)

    def learning_rate_of(self, cycle: int, first: float) -> float:
        """Returns the learning rate of `cycle`, given that cycle 1 has the rate `first`."""
        floor = min(self.min_learning_rate, first)
        return max(floor, first * self.learning_rate_decay ** (cycle - 1))

    @model_validator(mode="after")
    def _check(self) -> "RaftSettings":
        """Raises InputError for settings that contradict each other or would have no effect."""
        if find_objective(self.objective).has_ratio and self.train_on == "all":
            raise InputError(
                f"raft.objective={self.objective} needs raft.train_on=cycle, because samples from "
                "earlier cycles are off-policy"
            )
        if self.curriculum == "none":
            for name in ("curriculum_bounds", "curriculum_rest", "history"):
                if getattr(self, name) != type(self).model_fields[name].default:
                    raise InputError(f"raft.{name} needs raft.curriculum=historical")
        if self.patience is not None and self.eval_prompts is None:
            raise InputError(
                "raft.patience needs raft.eval_prompts, because early stopping uses the score on "
                "those problems"
            )
        if self.eval_every > 1 and self.eval_prompts is None:
            raise InputError("raft.eval_every needs raft.eval_prompts")
        if self.steps_per_cycle > (self.problems_per_cycle or 1):
            raise InputError(
                f"raft.steps_per_cycle={self.steps_per_cycle} needs raft.problems_per_cycle to be "
                f"at least {self.steps_per_cycle} (now {self.problems_per_cycle or 'not set'}), "
                "because each step takes at least one problem"
            )
        if self.problems_per_cycle:
            for name in _LONG_CYCLES_ONLY:
                if getattr(self, name) != type(self).model_fields[name].default:
                    effect = (
                        "trains each cycle only on its own samples"
                        if name == "train_on"
                        else "uses one learning-rate schedule for all cycles"
                    )
                    raise InputError(
                        f"raft.{name} cannot be used with raft.problems_per_cycle, which {effect}; "
                        "remove one of the two settings"
                    )
        if self.adaptive and self.samples_per_prompt < 3:
            raise InputError("raft.adaptive needs raft.samples_per_prompt of 3 or more")
        if self.budget is not None:
            read_budget(self.budget)
        low, high = self.curriculum_bounds
        if low > high:
            raise InputError(
                f"raft.curriculum_bounds: the lower bound {low:g} is above the upper bound "
                f"{high:g}; give the lower bound first"
            )
        if self.max_train_samples is not None and self.max_train_samples < self.min_samples:
            raise InputError(
                "raft.max_train_samples is less than raft.min_samples, so no cycle could have "
                "enough samples to train on; raise the maximum, or lower the minimum"
            )
        return self

    @model_validator(mode="after")
    def _check_objective_settings(self) -> "RaftSettings":
        """Raises InputError for settings of the loss and of sampling that do not suit the objective
        or each other."""
        objective = find_objective(self.objective)
        fields = type(self).model_fields
        has_graded_rewards = self.has_groups and not objective.pass_fail
        suits_objective = {
            "epsilon_low": objective.has_ratio,
            "epsilon_high": objective.has_ratio,
            "kl_coef": objective.has_ratio,
            "train_on_truncated": self.has_groups or not self.train_on_truncated,
            "max_refills": self.has_groups,
            "overlong_buffer": has_graded_rewards,
            "partial_credit": has_graded_rewards,
        }
        changed = {name for name in fields if getattr(self, name) != fields[name].default}
        for name in suits_objective:
            if name in changed and not suits_objective[name]:
                raise InputError(
                    f"raft.{name} cannot be used with raft.objective={self.objective}; remove the "
                    "setting, or use an objective such as grpo or dapo"
                )
        for name, needed in _NEEDS.items():
            if name in changed and needed not in changed:
                unit = "tokens" if needed == "overlong_buffer" else "problems"
                raise InputError(f"raft.{name} needs raft.{needed}; set that to a number of {unit}")
        for name in _SYNCHRONOUS:
            if self.max_staleness and name in changed:
                raise InputError(
                    f"raft.{name} cannot be used with raft.max_staleness, which generates new "
                    "samples without waiting for earlier results; remove one of the two settings"
                )
        if self.epsilon_low or self.epsilon_high:
            # A throwaway instance of the objective raises InputError for bounds it cannot apply.
            # Its temperature and its token limit are placeholders.
            objective(1.0, 1).set_clipping(self.epsilon_low, self.epsilon_high)
        if self.max_refills and self.adaptive:
            raise InputError(
                "raft.max_refills cannot be used with raft.adaptive, because both decide when "
                "further samples are generated; remove one of the two"
            )
        return self

    @model_validator(mode="after")
    def _check_teacher(self) -> "RaftSettings":
        """Raises InputError if the objective cannot use the teacher or the reference solutions."""
        objective = find_objective(self.objective)
        named = f"raft.objective={self.objective}"
        served = self.teacher is not None and is_served(self.teacher)
        if objective.has_teacher and (served or self.teacher is None):
            raise InputError(
                f"{named} needs raft.teacher to be a Hugging Face id or a local folder, because "
                "distillation uses the teacher's logits"
            )
        teacher_writes_completions = self.teacher and not objective.has_teacher
        if (self.use_references or teacher_writes_completions) and objective.has_ratio:
            setting = "use_references" if self.use_references else "teacher"
            fitting = "raft" if self.use_references else "raft or distill"
            raise InputError(
                f"raft.{setting} cannot be used with {named}, which learns only from the policy's "
                f"own completions; remove the setting, or set raft.objective={fitting}"
            )
        if self.teacher_model is not None and not served:
            raise InputError(
                "raft.teacher_model needs raft.teacher to be a server's URL, such as http://host/v1"
            )
        if self.distill_reward_weight and not objective.has_teacher:
            raise InputError("raft.distill_reward_weight needs raft.objective=distill")
        return self
