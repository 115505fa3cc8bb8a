"""All settings as one tree, read from a YAML file, then flags, then `--set section.key=value`.

Start with `Settings` and `load_settings` in this file. Most other files here define one section,
and the sections `rollout`, `verify`, `train` and `sql` are defined beside the code that uses them.
`lengths` derives length limits from the data, and `described` and `resolved` present the settings.
"""

from collections.abc import Mapping, Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import Annotated, Any, Self

import yaml
from pydantic import BaseModel, Field, ValidationError, field_serializer, model_validator

from haloforge.config.benchmark import BenchmarkSettings
from haloforge.config.generate import GenerateSettings
from haloforge.config.observe import ObserveSettings
from haloforge.config.plan import PlanSettings
from haloforge.config.raft import RaftSettings
from haloforge.config.serve import ServeSettings
from haloforge.console.secrets import redacted
from haloforge.errors import InputError
from haloforge.files.specs import check_yaml, read_yaml, yaml_text
from haloforge.rollout.settings import RolloutSettings
from haloforge.schema import Row, Section
from haloforge.store.layout import CONFIG
from haloforge.store.outputs import archive
from haloforge.store.run import write_atomic
from haloforge.store.storage import check_address
from haloforge.tasks.sql.settings import SqlSettings
from haloforge.train.deepspeed_json import settings_from
from haloforge.train.settings import TrainSettings
from haloforge.verify.settings import VerifySettings

RAFT_LEARNING_RATE = 5e-5
# A recipe is a YAML file of settings that ships with haloforge.
RECIPES = Path(__file__).parents[1] / "recipes"
_ABBREVIATIONS = {"lr": "learning_rate", "bs": "batch_size", "r": "rank", "lora_r": "rank"}
# A key is suggested for a typo if their difflib similarity is at least this.
_MIN_SIMILARITY = 0.75


class NodeKind(Row):
    """A group of identical nodes: their maximum number, and the Ray resources of each."""

    count: int = Field(ge=1)
    resources: dict[str, Annotated[float, Field(ge=0)]]


class RaySettings(Section):
    """The Ray cluster to run on, and which of its resources to use."""

    address: str | None = None
    """Address of a Ray cluster, in the format of RAY_ADDRESS. If null, RAY_ADDRESS is used, and
    without it a private Ray instance starts on this machine."""
    num_cpus: int | None = Field(None, ge=1)
    """Number of CPUs for the private Ray instance. If null, Ray detects it."""
    object_store_mb: int = Field(512, ge=100)
    """Size of the private Ray instance's object store, in MB."""
    compute_resource: str | None = None
    """Custom Ray resource that marks the nodes for engines and trainers. If null, they use any node
    with a GPU, or any node with a CPU if the cluster has no GPUs."""
    scales_to: list[NodeKind] | None = None
    """All nodes of an autoscaling cluster at its maximum size, such as `[{count: 8, resources:
    {CPU: 96, GPU: 8}}]`. If null, the configuration given to `ray up` is used. Without one, the
    cluster is assumed not to grow."""
    wait_s: float = Field(900, ge=0)
    """Seconds to wait for new nodes to start, or for lost nodes to come back."""
    same_versions: bool = True
    """Refuse nodes whose versions of Python, haloforge or the packages that affect results differ
    from the driver's."""
    check_memory: bool = True
    """Refuse a model if its estimated memory use does not fit the nodes."""

    @field_serializer("address")
    def _stored(self, address: str | None) -> str | None:
        """Removes a proxy's password from the address, because runs store and show their
        settings."""
        return address and redacted(address)


class SftSettings(Section):
    """Supervised fine-tuning (SFT)."""

    data: str | None = "starter"
    """Conversations to train on: a file, or a bundled set such as `starter`. A pipeline skips SFT
    if this is null, or if it is not set and another stage has your own data."""
    difficulty: list[str] = []
    """Train only on reference solutions of these difficulties, if `data` is the starter set. An
    empty list uses all."""
    limit: int | None = Field(None, ge=1)
    """Use only this many conversations, always the same subset. If null, all are used."""
    validation: Annotated[float, Field(gt=0, lt=1)] | str | None = None
    """Validation data: a file, or the fraction of `data` to hold out. Conversations with the same
    prompt are held out together. If null, there is no validation."""
    output: str = "models/sft"
    """Output folder of the SFT run."""
    epochs: float | None = Field(None, gt=0)
    """Number of epochs for SFT. Overrides `train.epochs`."""
    learning_rate: float | None = Field(None, gt=0)
    """Learning rate for SFT. Overrides `train.learning_rate`."""
    filter_overlong_prompts: bool = True
    """Leave out conversations whose prompt fills `train.max_length`, and report their number. If
    false, such a conversation is an error."""


class Settings(Section):
    """All settings."""

    model: str | None = None
    """Base model: `smollm2-135m`, `granite-350m`, a folder, or a Hugging Face id. If null, it is
    `Qwen/Qwen2.5-Coder-7B-Instruct` if Ray sees a GPU, and `smollm2-135m` otherwise."""
    system: str | None = None
    """System prompt."""
    language: str | None = None
    """Programming language for problems that do not specify one."""
    seed: int = Field(0, ge=0)
    """Random seed for training, data splits, sample selection and the bootstrap. Generation uses it
    only with `rollout.seeded`."""
    output: str = "runs/pipeline"
    """Output folder of `halo-forge pipeline`."""
    ray: RaySettings = RaySettings()
    rollout: RolloutSettings = RolloutSettings()
    verify: VerifySettings = VerifySettings()
    train: TrainSettings = TrainSettings()
    sft: SftSettings = SftSettings()
    raft: RaftSettings = RaftSettings()
    benchmark: BenchmarkSettings = BenchmarkSettings()
    serve: ServeSettings = ServeSettings()
    plan: PlanSettings = PlanSettings()
    generate: GenerateSettings = GenerateSettings()
    observe: ObserveSettings = ObserveSettings()
    chat_template_kwargs: dict[str, bool | int | float | str] = {}
    """Variables for the model's chat template, such as `enable_thinking: false`. An adapter keeps
    the values that it was trained with."""
    sql: SqlSettings = SqlSettings()
    control: bool = False
    """Let a pipeline also continue SFT for the time that RAFT took, and compare the two. It needs
    `sft.data` and `raft.eval_prompts`."""

    _resumes: tuple[Path, ...] = ()
    _flags: dict[str, str] = {}

    def typed_as(self, flags: Mapping[str, str]) -> "Settings":
        """Returns a copy that knows the flags by which these settings were given."""
        copy = self.model_copy()
        copy._flags = dict(flags)
        return copy

    def as_typed(self, name: str) -> str:
        """Returns the flag that gave the setting with this dotted name, or else that name."""
        return self._flags.get(name, name)

    @property
    def resumes(self) -> tuple[Path, ...]:
        """The folders of the runs that this command resumes, which have stored what they read."""
        return self._resumes

    def resuming(self, *runs: str | Path | None) -> "Settings":
        """Returns a copy that also resumes the local folders among `runs`."""
        folders = [Path(run).expanduser() for run in runs if run and "://" not in str(run)]
        copy = self.model_copy()
        copy._resumes = tuple(dict.fromkeys([*self._resumes, *folders]))
        return copy

    @model_validator(mode="before")
    @classmethod
    def _derive_defaults(cls, tree: Any) -> Any:
        """Fills in the defaults that depend on other settings.

        - `train.seed` defaults to `seed`.
        - `raft.learning_rate` defaults to 5e-5, unless `train` or the DeepSpeed JSON sets a rate.
        - `raft.epochs` defaults to 1 for objectives other than `raft`, unless `train.epochs` is
          set. They use a probability ratio, and each step moves the policy away from the policy
          that sampled.
        """
        if not isinstance(tree, dict):
            return tree
        train = tree.get("train", {})
        if not isinstance(train, dict):
            return tree
        raft = tree.get("raft", {})
        if isinstance(raft, dict):  # Any other value is left for pydantic to report or accept.
            keys_given = {*raft, *train}
            has_rate = "learning_rate" in keys_given
            deepspeed_json = train.get("deepspeed")
            if isinstance(deepspeed_json, str) and not has_rate:
                has_rate = "learning_rate" in settings_from(deepspeed_json, {})
            if not has_rate:
                raft = {**raft, "learning_rate": RAFT_LEARNING_RATE}
                tree = {**tree, "raft": raft}
            if raft.get("objective", "raft") != "raft" and "epochs" not in keys_given:
                tree = {**tree, "raft": {**raft, "epochs": 1}}
        if "seed" in tree:
            tree = {**tree, "train": {"seed": tree["seed"], **train}}
        return tree

    @model_validator(mode="after")
    def _check_episodes(self) -> Self:
        """Refuses settings that conflict with `rollout.max_turns`. Above 1, each sample is an
        episode in which the model uses tools over several turns, so features that need a single
        completion cannot be used."""
        for_one_turn = {
            "raft.attempts": self.raft.attempts > 1,
            "benchmark.attempts": self.benchmark.attempts > 1,
            "raft.use_references": self.raft.use_references,
            "verify.compiler_fixes": self.verify.compiler_fixes,
        }
        if self.rollout.max_turns == 1:
            if self.rollout.environment:
                raise InputError("rollout.environment needs rollout.max_turns above 1")
            if self.rollout.tool_protocol == "native":
                raise InputError("rollout.tool_protocol=native needs rollout.max_turns above 1")
            return self
        for name, is_used in for_one_turn.items():
            if is_used:
                raise InputError(
                    f"{name} cannot be used with rollout.max_turns above 1, because it works only "
                    "on single-turn completions; remove one of the two settings"
                )
        return self


def load_settings(
    path: Path | None = None,
    flags: Mapping[str, Any] | None = None,
    assignments: Sequence[str] = (),
    defaults: Mapping[str, Any] | None = None,
) -> Settings:
    """Reads the settings from the YAML file `path`, then applies `flags` and then `assignments`.

    `flags` maps dotted names to values, and None means that a flag was not given. Each assignment
    has the form `section.key=value`, with a YAML value. `defaults` supplies values for dotted names
    that none of these sources sets.

    Raises InputError, naming the file, the key, the nearest known key and what was expected.
    """
    tree: dict[str, Any] = _read(_recipe(path) or path) if path else {}
    _check_keys(tree, Settings, str(path))
    in_file = by_dotted_name(tree)
    missing = {name: value for name, value in (defaults or {}).items() if name not in in_file}
    for name, value in (*missing.items(), *(flags or {}).items()):
        if value is not None:
            _put(tree, name.split("."), value)
    for assignment in assignments:
        name, equals, text = assignment.partition("=")
        if not equals:
            raise InputError(f"--set {assignment}: expected section.key=value")
        try:
            check_yaml(text, f"--set {name}")
            value = yaml.safe_load(text)
        except yaml.YAMLError:
            value = text
        _put(tree, name.strip().split("."), value)
        _check_keys(tree, Settings, "--set")
    try:
        settings = Settings.model_validate(_expand_home(tree))
    except ValidationError as error:
        fault = error.errors()[0]
        key = ".".join(map(str, fault["loc"]))
        message = fault["msg"].removeprefix("Value error, ")
        raise InputError(f"setting {key}: {message} (found {fault['input']!r:.200})") from None
    _check_secrets(settings)
    return settings


def _expand_home(value: Any) -> Any:
    """Returns `value` with `~/` expanded in all paths, because a shell does not expand it in
    `--output=~/run`."""
    if isinstance(value, dict):
        return {key: _expand_home(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [_expand_home(inner) for inner in value]
    return str(Path(value).expanduser()) if str(value).startswith("~/") else value


def by_dotted_name(tree: Mapping[str, Any], above: str = "") -> dict[str, Any]:
    """Flattens a tree of settings into dotted names, such as `train.learning_rate`. An empty
    mapping is kept as a value."""
    leaves: dict[str, Any] = {}
    for key, value in tree.items():
        if isinstance(value, Mapping) and value:
            leaves |= by_dotted_name(value, f"{above}{key}.")
        else:
            leaves[f"{above}{key}"] = value
    return leaves


def save_settings(settings: Settings, folder: Path) -> None:
    """Stores the resolved settings as `config.yaml` in the run's `folder`. A file that was written
    or edited by hand is archived first, with its comments."""
    path = folder / CONFIG
    if path.exists() and not _is_dumped(path):
        archive(path)
    # The section `generate` configures requests to LLM servers. Its defaults are left out, because
    # they would override each server's own defaults when the file is used again.
    generate = settings.generate.model_dump(mode="json", exclude_unset=True)
    tree = settings.model_dump(mode="json") | {"generate": generate}
    tree["raft"]["with_changes"] = False  # It applies to one command, and not to all later ones.
    write_atomic(path, dumped(tree))


def dumped(tree: Any) -> str:
    """Returns a tree of settings as YAML, keeping the order of its keys."""
    return str(yaml.safe_dump(tree, sort_keys=False, allow_unicode=True))


def _is_dumped(path: Path) -> bool:
    """Returns whether the file is formatted exactly as `save_settings` writes it."""
    try:
        text = path.read_text(encoding="utf-8")
        tree = read_yaml(text, str(path))
        # Earlier versions escaped all characters outside ASCII.
        return text in (dumped(tree), yaml.safe_dump(tree, sort_keys=False))
    except (OSError, ValueError, InputError):
        return False


def _recipe(path: Path) -> Path | None:
    """Returns the bundled recipe that the path `recipe/NAME` stands for. Returns None for any other
    path, or if the user has a file at that path."""
    if path.parent != Path("recipe") or path.exists():
        return None
    known = {recipe.stem: recipe for recipe in sorted(RECIPES.glob("*.yaml"))}
    if path.name not in known:
        raise InputError(f"{path}: no such recipe; known: {', '.join(known)}")
    return known[path.name]


def _read(path: Path) -> dict[str, Any]:
    tree = read_yaml(yaml_text(path), str(path))
    if tree is None:
        return {}
    if not isinstance(tree, dict):
        raise InputError(f"{path}: expected settings as 'key: value', found {type(tree).__name__}")
    return tree


def _check_keys(tree: dict[str, Any], model: type[BaseModel], place: str, above: str = "") -> None:
    """Raises InputError for unknown settings. Also replaces a null section with an empty mapping,
    because YAML reads a section as null if all its keys are commented out."""
    for key, value in tree.items():
        name = f"{above}{key}"
        field = model.model_fields.get(str(key))
        if field is None:
            nearest = _nearest_setting(name)
            if nearest == name:
                # The file has a valid dotted name as one key, but YAML needs nested keys. For
                # `train.lora.rank`, the message suggests `train: {lora: {rank: ...}}`.
                written = name.replace(".", ": {") + ": ..." + "}" * name.count(".")
                raise InputError(
                    f"{place}: a dotted name must be written as nested keys; write '{name}' as "
                    f"'{written}'"
                )
            hint = f"did you mean '{nearest}'?" if nearest else "`halo-forge config` lists them all"
            raise InputError(f"{place}: unknown setting '{name}'; {hint}")
        section = field.annotation
        if isinstance(section, type) and issubclass(section, BaseModel):
            if value is None:
                tree[key] = {}
            elif not isinstance(value, dict):
                raise InputError(
                    f"{place}: '{key}' is a section of settings, but its value is {value!r}; "
                    "expected 'key: value' pairs"
                )
            else:
                _check_keys(value, section, place, f"{name}.")


def _nearest_setting(name: str) -> str | None:
    """Returns the setting or section that is most similar to the dotted `name`, or None if none is
    similar."""
    known = [*by_dotted_name(Settings().model_dump())]
    known += sorted({_section_of(dotted) for dotted in known} - {""})
    if name in known:
        return name
    section, _, typed_key = name.rpartition(".")
    key = _ABBREVIATIONS.get(typed_key, typed_key)
    in_section = [dotted for dotted in known if _section_of(dotted) == section]
    elsewhere = [dotted for dotted in known if _section_of(dotted) != section]
    by_preference = in_section + elsewhere
    all_keys = [_key_of(dotted) for dotted in known]
    section_keys = [_key_of(dotted) for dotted in in_section]
    # Try the same key in any section, then a similar key in this section, then one in any section.
    similar_keys = [key] if key in all_keys else []
    similar_keys += get_close_matches(key, section_keys, n=1, cutoff=_MIN_SIMILARITY)
    similar_keys += get_close_matches(key, all_keys, n=1, cutoff=_MIN_SIMILARITY)
    if similar_keys:
        return next(dotted for dotted in by_preference if _key_of(dotted) == similar_keys[0])
    for dotted in by_preference:
        if f"_{key}_" in f"_{_key_of(dotted)}_":  # This finds `learning_rate` for `rate`.
            return dotted
    for dotted in by_preference:
        if f"_{key}".endswith(f"_{_key_of(dotted)}"):  # This finds `epochs` for `num_epochs`.
            return dotted
    return None


def _section_of(dotted_name: str) -> str:
    return dotted_name.rpartition(".")[0]


def _key_of(dotted_name: str) -> str:
    return dotted_name.rpartition(".")[2]


def _check_secrets(settings: Settings) -> None:
    """Raises InputError if a setting contains a password or key, because runs store their
    settings."""
    for name, value in by_dotted_name(settings.model_dump(exclude={"system"})).items():
        for text in value if isinstance(value, list | tuple) else [value]:
            try:
                # This rejects a URL with credentials in it.
                check_address(str(text))
            except InputError as error:
                raise InputError(f"setting {name}: {error}") from None
    for name, text in (("system", settings.system), ("verify.verifier", settings.verify.verifier)):
        if text and redacted(text) != text:
            what = "the system prompt in the setting" if name == "system" else "the setting"
            raise InputError(
                f"{what} '{name}' contains a password or a key, which would be stored with the "
                "run; remove any URL credentials, Authorization header, or value of a secret "
                "variable such as HF_TOKEN"
            )


def _put(tree: dict[str, Any], keys: Sequence[str], value: Any) -> None:
    """Sets the value at the path `keys` in a tree of settings, and creates missing sections."""
    for depth, key in enumerate(keys[:-1], start=1):
        inner = tree.setdefault(key, {})
        if not isinstance(inner, dict):
            name = ".".join(keys[:depth])
            raise InputError(
                f"setting '{name}' takes a single value (now {inner!r}), so it has no key "
                f"'{keys[depth]}'; `halo-forge config WORD` finds a setting's full name"
            )
        tree = inner
    tree[keys[-1]] = value
