"""All settings as one tree, read from YAML, then flags, then `--set section.key=value`."""

from collections.abc import Mapping, Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import Annotated, Any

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
from haloforge.train.deepspeed_json import settings_from
from haloforge.train.settings import TrainSettings
from haloforge.verify.settings import VerifySettings

RAFT_LEARNING_RATE = 5e-5
RECIPES = Path(__file__).parents[1] / "recipes"


class NodeKind(Row):
    """Identical nodes: how many there can be at most, and Ray's resources on each."""

    count: int = Field(ge=1)
    resources: dict[str, Annotated[float, Field(ge=0)]]


class RaySettings(Section):
    """Which Ray, and what of it is used."""

    address: str | None = None
    """Of a cluster, as RAY_ADDRESS; None starts a private Ray on this machine."""
    num_cpus: int | None = Field(None, ge=1)
    """Of the private Ray; None leaves it to Ray."""
    object_store_mb: int = Field(512, ge=100)
    """Of the private Ray."""
    compute_resource: str | None = None
    """Custom Ray resource of the nodes for engines and trainers; None is any node with a GPU, or
    with a CPU where there are none."""
    scales_to: list[NodeKind] | None = None
    """All nodes that the cluster has once its autoscaler added what it may, as in [{count: 8,
    resources: {CPU: 96, GPU: 8}}]; None is what `ray up` was told, else no nodes are added."""
    wait_s: float = Field(900, ge=0)
    """Seconds to wait for nodes that are added, or that were lost and may come back."""
    same_versions: bool = True
    """Refuse nodes with other versions of what shapes a result."""
    check_memory: bool = True
    """Refuse models that by estimate do not fit the nodes' memory."""

    @field_serializer("address")
    def _stored(self, address: str | None) -> str | None:
        """Without the password of a proxy: runs store and show their settings."""
        return address and redacted(address)


class SftSettings(Section):
    """Supervised fine-tuning on given answers."""

    data: str | None = "starter"
    """Conversations to train on: a JSONL file, or `starter`; with null a pipeline has no SFT."""
    difficulty: list[str] = []
    """Only references of these difficulties, where `data` is the starter set; empty for all."""
    limit: int | None = Field(None, ge=1)
    """A fixed subset of so many conversations."""
    validation: Annotated[float, Field(gt=0, lt=1)] | str | None = None
    """Held out of training: a share of the conversations, in which no prompt is trained on, or a
    file."""
    output: str = "models/sft"
    """Folder of the run."""
    epochs: float | None = Field(None, gt=0)
    """In place of `train.epochs`."""
    learning_rate: float | None = Field(None, gt=0)
    """In place of `train.learning_rate`."""


class Settings(Section):
    """Everything that can be set."""

    model: str | None = None
    """Base model: `smollm2-135m`, a folder, or a Hugging Face id; None chooses by whether Ray sees
    a GPU."""
    system: str | None = None
    """System prompt."""
    language: str | None = None
    """Of answers to problems that name none."""
    seed: int = Field(0, ge=0)
    """Of training, selection and resampling; engines draw anew each time."""
    output: str = "runs/pipeline"
    """Folder of a pipeline."""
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
    """Variables of the model's chat template, such as `enable_thinking: false`. An adapter keeps
    those that it was trained with."""

    @model_validator(mode="before")
    @classmethod
    def _derive_defaults(cls, tree: Any) -> Any:
        """Training has the general seed unless it has its own. RAFT's learning rate is 5e-5 unless
        its own setting, that of `train` or the DeepSpeed JSON gives another. Objectives with a
        ratio read the samples once: with each step their policy moves away from the sampler's."""
        if not isinstance(tree, dict) or not isinstance(train := tree.get("train", {}), dict):
            return tree
        raft = tree.get("raft", {})
        has_rate = not isinstance(raft, dict) or "learning_rate" in {*raft, *train}
        if isinstance(own := train.get("deepspeed"), str) and not has_rate:
            has_rate = "learning_rate" in settings_from(own, {})
        if not has_rate:
            tree = {**tree, "raft": (raft := {**raft, "learning_rate": RAFT_LEARNING_RATE})}
        others = isinstance(raft, dict) and raft.get("objective", "raft") != "raft"
        if others and "epochs" not in {*raft, *train}:
            tree = {**tree, "raft": {**raft, "epochs": 1}}
        return {**tree, "train": {"seed": tree["seed"], **train}} if "seed" in tree else tree


def load_settings(
    path: Path | None = None,
    flags: Mapping[str, Any] | None = None,
    assignments: Sequence[str] = (),
) -> Settings:
    """The settings of the YAML file `path`, overridden by `flags` (dotted names; None is not given)
    and then by `assignments` (`section.key=value`, with a YAML value).

    Raises InputError naming the file, the key, the nearest known key and what was expected.
    """
    tree: dict[str, Any] = _read(_recipe(path) or path) if path else {}
    _check_keys(tree, Settings, str(path))
    for name, value in (flags or {}).items():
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
        key, message = ".".join(map(str, fault["loc"])), fault["msg"].removeprefix("Value error, ")
        raise InputError(f"setting {key}: {message} (found {fault['input']!r:.200})") from None
    _check_secrets(settings)
    return settings


def _expand_home(value: Any) -> Any:
    """`value` with `~/` expanded in all paths: a shell does not do it in `--output=~/run`."""
    if isinstance(value, dict):
        return {key: _expand_home(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [_expand_home(inner) for inner in value]
    return str(Path(value).expanduser()) if str(value).startswith("~/") else value


def by_dotted_name(tree: Mapping[str, Any], above: str = "") -> dict[str, Any]:
    """The leaves of a tree of settings, as `train.learning_rate`; an empty mapping is a leaf."""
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
    write_atomic(path, dumped(settings.model_dump(mode="json")))


def dumped(tree: Any) -> str:
    """A tree of settings as YAML, in its order."""
    return str(yaml.safe_dump(tree, sort_keys=False, allow_unicode=True))


def _is_dumped(path: Path) -> bool:
    """Whether the file is exactly as `save_settings` writes it."""
    try:
        text = path.read_text(encoding="utf-8")
        tree = read_yaml(text, str(path))
        return text in (dumped(tree), yaml.safe_dump(tree, sort_keys=False))  # earlier, in ASCII
    except (OSError, ValueError, InputError):
        return False


def _recipe(path: Path) -> Path | None:
    """The shipped file that `recipe/NAME` stands for, unless the user has a file of that name."""
    if path.parent != Path("recipe") or path.exists():
        return None
    known = {each.stem: each for each in sorted(RECIPES.glob("*.yaml"))}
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
    """Raises InputError for unknown settings. Empties a section whose keys are all commented out,
    which YAML reads as null."""
    for key, value in tree.items():
        name, field = f"{above}{key}", model.model_fields.get(str(key))
        if field is None:
            known = [*by_dotted_name(Settings().model_dump())]
            same_key = [other for other in known if other.rpartition(".")[2] == key]
            [nearest] = get_close_matches(name, same_key or known, 1, cutoff=0)
            if nearest == name:
                written = name.replace(".", ": {") + ": ..." + "}" * name.count(".")
                raise InputError(f"{place}: write '{name}' as '{written}'")
            raise InputError(f"{place}: unknown setting '{name}'; did you mean '{nearest}'?")
        section = field.annotation
        if isinstance(section, type) and issubclass(section, BaseModel):
            if value is None:
                tree[key] = {}
            elif not isinstance(value, dict):
                raise InputError(f"{place}: '{key}' holds settings of its own, found {value!r}")
            else:
                _check_keys(value, section, place, f"{name}.")


def _check_secrets(settings: Settings) -> None:
    """Raises InputError for a setting with a password or key in it: runs store their settings."""
    for name, value in by_dotted_name(settings.model_dump(exclude={"system"})).items():
        for text in value if isinstance(value, list | tuple) else [value]:
            try:
                check_address(str(text))
            except InputError as error:
                raise InputError(f"setting {name}: {error}") from None
    for name, text in (("system", settings.system), ("verify.verifier", settings.verify.verifier)):
        if text and redacted(text) != text:
            raise InputError(f"setting {name}: holds a password or a key, which runs would store")


def _put(tree: dict[str, Any], keys: Sequence[str], value: Any) -> None:
    for key in keys[:-1]:
        inner = tree.setdefault(key, {})
        if not isinstance(inner, dict):
            raise InputError(f"setting '{key}' holds no settings of its own, found {inner!r}")
        tree = inner
    tree[keys[-1]] = value
