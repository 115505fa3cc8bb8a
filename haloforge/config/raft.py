"""Settings of RAFT: how many cycles, and what is kept of their samples."""

from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, Field, model_validator

from haloforge.errors import InputError
from haloforge.rollout.budget import read_budget
from haloforge.schema import Section
from haloforge.store.storage import is_served
from haloforge.train.objectives import find_objective

_OF_LONG_CYCLES = ("train_on", "learning_rate_decay", "min_learning_rate")
_Share = Annotated[float, Field(ge=0, le=1)]


def _fraction(value: Any) -> Any:
    """Percent as a fraction; up to 1 a number is one already."""
    text = str(value).strip()
    try:
        number = float(text.removesuffix("%"))
    except ValueError:
        return value  # pydantic says that it is no number
    return number / 100 if text.endswith("%") or 1 < number <= 100 else value


_Percent = Annotated[float, BeforeValidator(_fraction)]


class RaftSettings(Section):
    """RAFT (Dong et al. 2023): sample, judge, keep the best, train on them, repeat."""

    objective: str = "raft"
    """What it trains for: one of the table in docs/raft.md, or `file.py:Class`. Most learn from
    wrong answers too; then, of the rules below, only `max_train_samples` applies."""
    limit: int | None = Field(None, ge=1)
    """A fixed subset of so many problems."""
    difficulty: list[str] = []
    """Only problems of these difficulties; empty for all."""
    exclude: str | None = None
    """File with ids of problems to leave out: one a line, or JSON lines with `problem_id`."""
    prompts: str = "starter"
    """Problems to sample: a file, `starter`, or another bundled set."""
    checkpoint: str | None = None
    """Model or adapter to start from; None for the base."""
    output: str = "models/raft"
    """Folder of the run."""
    cycles: int = Field(5, ge=1)
    """How often to sample and train."""
    samples_per_prompt: int = Field(8, ge=1)
    """Answers to each problem in a cycle."""
    adaptive: bool = False
    """Draw in rounds: as many answers in all, but more to the problems whose answers differ."""
    budget: str | None = None
    """The most that sampling may cost in a cycle: `2M tokens`, `30 min`. None: no limit."""
    attempts: int = Field(1, ge=1)
    """Answers in a row to a problem: after one that failed the model sees its program and what the
    compiler or a public test said, and answers again."""
    overlap: bool = False
    """While a cycle trains, draw the samples of the next one, by the policy that it trains from."""
    reward_threshold: float | None = Field(None, gt=0, le=1)
    """Least reward of an answer to train on; None is 1, all tests passed, where a problem has tests
    that run, and else 0.5: it compiles."""
    keep_top_percent: _Percent = Field(0.5, gt=0, le=1)
    """Part of a problem's answers at or above the threshold to keep, rounded up: `50%`, `50` or
    `0.5`; 1 is all."""
    drop_solved_by_all: bool = False
    """Leave out problems that all of their answers solve."""
    drop_solved_by_none: bool = False
    """Leave out problems that none of their answers solves."""
    max_per_problem: int | None = Field(None, ge=1)
    """Most answers to one problem to train on, the best first."""
    max_train_samples: int | None = Field(None, ge=1)
    """Most answers to train on in a cycle, the best first."""
    min_samples: int = Field(1, ge=1)
    """With fewer samples to train on the run stops or, with `problems_per_cycle`, skips the
    cycle."""
    train_on: Literal["cycle", "all"] = "cycle"
    """`all` also trains on what earlier cycles chose."""
    curriculum: Literal["none", "historical"] = "none"
    """`historical` rests problems whose latest pass rate is outside `curriculum_bounds`."""
    curriculum_bounds: tuple[_Share, _Share] = (0.1, 0.9)
    """Pass rates between which problems are sampled, both inclusive."""
    curriculum_rest: int = Field(2, ge=0)
    """Cycles for which a problem rests before it is measured again; epochs with
    `problems_per_cycle`."""
    history: str | None = None
    """The `pass_rates.jsonl` of an earlier run, or its folder."""
    temperature: float | None = Field(None, ge=0)
    """In place of `rollout.temperature`."""
    temperature_in_loss: bool = False
    """Divide the logits by that temperature in the loss of `raft` too, as the other objectives
    do."""
    epochs: float | None = Field(None, gt=0)
    """In place of `train.epochs`; 1 for objectives other than `raft` where neither is set."""
    learning_rate: float | None = Field(None, gt=0, allow_inf_nan=False)
    """Of the first cycle; by default `train.learning_rate` where that is set, else 5e-5."""
    learning_rate_decay: float = Field(0.85, gt=0, le=1)
    """Factor from cycle to cycle."""
    min_learning_rate: float = Field(1e-6, gt=0, allow_inf_nan=False)
    """The decay stops here."""
    eval_prompts: str | None = None
    """Problems to score each cycle on; none of them may be in `prompts`."""
    eval_samples: int = Field(4, ge=1)
    """Answers to each of those problems."""
    patience: int | None = Field(None, ge=1)
    """Stop after so many cycles without a sure gain on `eval_prompts`: the 95% interval of the
    difference, paired by problem, is above 0."""
    problems_per_cycle: int | None = Field(None, ge=1)
    """Number of problems in each cycle, taken in turn from shuffled epochs. The cycles then share
    one optimizer and one learning-rate schedule. None uses all problems in every cycle."""
    steps_per_cycle: int = Field(1, ge=1)
    """Optimizer steps in each pass over a cycle's samples, with `problems_per_cycle`. The samples
    of a problem are always in one step."""
    eval_every: int = Field(1, ge=1)
    """Number of cycles between two scores on `eval_prompts`. The last cycle is always scored."""
    keep_adapters: int | None = Field(None, ge=2)
    """Keep this many of the newest adapters, and the best one. None keeps all."""
    teacher: str | None = None
    """A stronger model: a Hugging Face id, a folder, or an OpenAI-compatible address. With the
    objective `raft` it answers the problems that the policy did not solve. With `distill` the
    policy learns its probabilities."""
    teacher_model: str | None = None
    """The name under which the teacher is served. None takes the first that its server lists."""
    teacher_samples: int = Field(4, ge=1)
    """Maximum number of completions that the teacher writes for a problem, until one is right."""
    use_references: bool = False
    """Train on the `reference` of a problem that neither the policy nor a teacher solved."""
    distill_reward_weight: float = Field(0.0, ge=0, allow_inf_nan=False)
    """Weight of GRPO's loss, which the objective `distill` adds to the KL divergence."""

    def problems_in_cycle(self, problems: int) -> int:
        """How many of this many problems a cycle takes."""
        return min(problems, self.problems_per_cycle or problems)

    def scores(self, cycle: int) -> bool:
        """Whether `cycle` is due to be scored on held-out problems; the start, cycle 0, is."""
        return cycle % self.eval_every == 0 or cycle == self.cycles

    @property
    def side_by_side(self) -> bool:
        """Whether trainers and verifiers live at the same time."""
        return self.overlap or self.problems_per_cycle is not None

    @property
    def passes(self) -> float | None:
        """Passes over a cycle's samples; None if `train.epochs` decides."""
        return self.epochs or (1 if self.problems_per_cycle else None)

    def learning_rate_of(self, cycle: int, first: float) -> float:
        """The learning rate of `cycle`, which counts from 1, where that of cycle 1 is `first`."""
        floor = min(self.min_learning_rate, first)
        return max(floor, first * self.learning_rate_decay ** (cycle - 1))

    @model_validator(mode="after")
    def _check(self) -> "RaftSettings":
        if find_objective(self.objective).has_ratio and self.train_on == "all":
            raise InputError(
                f"raft.objective={self.objective} needs raft.train_on=cycle: the others' samples "
                "are of other policies"
            )
        if self.curriculum == "none":
            for name in ("curriculum_bounds", "curriculum_rest", "history"):
                if getattr(self, name) != type(self).model_fields[name].default:
                    raise InputError(f"raft.{name} needs raft.curriculum=historical")
        if self.patience is not None and self.eval_prompts is None:
            raise InputError("raft.patience needs raft.eval_prompts: it goes by their score")
        if self.eval_every > 1 and self.eval_prompts is None:
            raise InputError("raft.eval_every needs raft.eval_prompts")
        if self.steps_per_cycle > (self.problems_per_cycle or 1):
            raise InputError(
                "raft.steps_per_cycle needs a raft.problems_per_cycle at least as large"
            )
        for name in _OF_LONG_CYCLES if self.problems_per_cycle else ():
            if getattr(self, name) != type(self).model_fields[name].default:
                raise InputError(f"raft.{name} cannot be used with raft.problems_per_cycle")
        if self.adaptive and self.samples_per_prompt < 3:
            raise InputError("raft.adaptive needs raft.samples_per_prompt of 3 or more")
        if self.budget is not None:
            read_budget(self.budget)
        low, high = self.curriculum_bounds
        if low > high:
            raise InputError(f"raft.curriculum_bounds: {low:g} is above {high:g}")
        if self.max_train_samples is not None and self.max_train_samples < self.min_samples:
            raise InputError("raft.max_train_samples is less than raft.min_samples")
        return self

    @model_validator(mode="after")
    def _check_teacher(self) -> "RaftSettings":
        objective, named = find_objective(self.objective), f"raft.objective={self.objective}"
        served = self.teacher is not None and is_served(self.teacher)
        if objective.has_teacher and (served or self.teacher is None):
            raise InputError(
                f"{named} needs raft.teacher as a Hugging Face id or a folder, since it reads the "
                "teacher's probabilities of all tokens"
            )
        writes = self.use_references or (self.teacher and not objective.has_teacher)
        if writes and objective.has_ratio:
            setting = "use_references" if self.use_references else "teacher"
            raise InputError(
                f"{named} learns only from the policy's own completions; raft.{setting} needs "
                "raft.objective=raft" + ("" if self.use_references else " or distill")
            )
        if self.teacher_model is not None and not served:
            raise InputError("raft.teacher_model needs a raft.teacher such as http://host/v1")
        if self.distill_reward_weight and not objective.has_teacher:
            raise InputError("raft.distill_reward_weight needs raft.objective=distill")
        return self
