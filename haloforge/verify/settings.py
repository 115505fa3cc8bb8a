"""The verifier's settings: the toolchain, the number of actors and the limits of a sandbox."""

from contextlib import suppress
from dataclasses import replace
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from pydantic import Field, PrivateAttr, field_serializer, field_validator, model_validator

from haloforge.errors import InputError
from haloforge.languages import register
from haloforge.languages.file import LanguageFile
from haloforge.sandbox.places import Places, places_from_settings
from haloforge.schema import Problem, Section
from haloforge.store.run import Identity, identity_of
from haloforge.verify.added_rewards import AddedReward
from haloforge.verify.custom_sources import VerifierSource, find_custom_verifier, installed
from haloforge.verify.storage.snapshots import environment_named
from haloforge.verify.toolchains import AUTO, select, toolchain_names
from haloforge.verify.toolchains.language_files import PATHS, read_languages

# These settings only control the number and placement of verifier actors, and affect no verdict.
FLEET = {"actors", "min_actors", "max_actors", "resource"}


class VerifySettings(Section):
    """Verification of completions. A problem's `limits` override the limits for running it."""

    verifier: str = AUTO
    """Toolchain that compiles and runs the programs, such as `gcc` or `python`. `auto` chooses it
    by the problem's language, or else by the language tag of the code block. For a custom verifier,
    give `path.py:Class`, an entry point, or a command such as `cmd:./check.sh {file}`."""
    python: str | None = None
    """Python interpreter or environment folder whose packages the programs may import. If null, the
    system's Python is used, with numpy and sortedcontainers."""
    path: str | None = None
    """Folders to search for compilers before the system's folders, separated as in PATH."""
    actors: int | None = Field(None, gt=0)
    """Fixed number of verifier actors. If null, there is one for every eight samples of the largest
    stage so far, between `min_actors` and `max_actors`."""
    min_actors: int | None = Field(None, gt=0)
    """Minimum number of verifier actors. If null, it is 1."""
    max_actors: int | None = Field(None, gt=0)
    """Maximum number of verifier actors. If null, it is the number of CPUs on the nodes that they
    may use, minus two for each GPU on those nodes, but at least half of the CPUs."""
    resource: str | None = None
    """Custom Ray resource for verifiers. If set, they run only on nodes started with `ray start
    --resources='{"NAME": 1}'`."""
    compile_wall_s: float = Field(10, gt=0)
    """Time limit for a compilation, in seconds of CPU time. The wall-clock limit is three times as
    long."""
    compile_memory_mb: int = Field(2048, gt=0)
    """Memory limit for all processes of a compilation together, in MB."""
    run_wall_s: float = Field(5, gt=0)
    """Wall-clock time limit for one run of a program, in seconds. A problem's `limits` override
    this and the other limits for running a program."""
    run_cpu_s: float | None = Field(None, gt=0)
    """CPU time limit for one run of a program, in seconds, summed over its threads. If null,
    the limit for a training sample follows from the time of its problem's reference."""
    run_memory_mb: int = Field(512, gt=0)
    """Memory limit for one run of a program, in MB."""
    processes: int = Field(32, gt=0)
    """Maximum number of threads in a running program, and of threads and processes in a
    compilation."""
    output_kb: int = Field(1024, gt=0)
    """Maximum output of one run of a program, in KB."""
    file_mb: int = Field(64, gt=0)
    """Size in MB of the sandbox's tmpfs, its only writable location. This is also the maximum size
    of a file."""
    files: int | None = Field(None, gt=0)
    """Maximum number of files and folders in the sandbox's tmpfs. If null, it is 256 for each MB of
    `file_mb`."""
    cache: bool = True
    """Cache verdicts on this machine's disk, and reuse them for the same program, tests and
    limits."""
    raw: bool = False
    """Also verify each completion as it is, without extracting the code from it. The result is
    stored as `raw_outcome`."""
    unsafe_no_sandbox: bool = False
    """Run generated code without a sandbox, with only resource limits. The code can then read and
    write everything that you can."""
    languages: tuple[LanguageFile, ...] = ()
    """YAML files that add a language, or add compiler flags or a linter to a known one."""
    environment: str | None = None
    """Name of an environment from `halo-forge env prepare`. Programs may use its libraries."""
    compiler_fixes: bool = False
    """If no RAFT sample solves a problem in Rust, apply rustc's suggestions to those that do not
    compile, and train on the first that then passes. Outcomes, pass rates and benchmarks do not
    change."""
    rewards: tuple[AddedReward, ...] = ()
    """Further rewards, such as `cmd:gofmt -l {file}` or `style.py:short`, each with a score from 0
    to 1. They rank the completions that pass. An entry may also be a mapping with `score`, `name`,
    `weight`, `language` and `only_if_passed`."""

    _snapshot: str | None = PrivateAttr(None)

    def model_post_init(self, _context: Any) -> None:
        """Records the environment's current snapshot, so that all verifiers of a run use the same
        snapshot. The environment may be missing on a machine that only submits the run."""
        if self.environment:
            with suppress(InputError):
                self._snapshot = str(environment_named(self.environment))

    def __setstate__(self, state: dict[Any, Any]) -> None:
        """Registers the language files in each process that unpickles these settings."""
        super().__setstate__(state)
        for file in self.languages:
            register(file)

    @model_validator(mode="before")
    @classmethod
    def _read_languages(cls, fields: Any) -> Any:
        """Replaces the paths of language files with their content, so that the content travels with
        the settings to other machines."""
        if not isinstance(fields, dict) or "languages" not in fields:
            return fields
        return {**fields, "languages": read_languages(fields["languages"])}

    @field_serializer("languages")
    def _briefly(self, files: tuple[LanguageFile, ...]) -> list[dict[str, Any]]:
        """Serialises the language files without the fields that have their default value."""
        return [file.model_dump(mode="json", exclude_defaults=True) for file in files]

    @field_validator("rewards")
    @classmethod
    def _check_names(cls, rewards: tuple[AddedReward, ...]) -> tuple[AddedReward, ...]:
        names = [reward.column for reward in rewards]
        if twice := next((name for name in names if names.count(name) > 1), None):
            raise InputError(f"verify.rewards: two are called '{twice}'; give each its own `name`")
        return rewards

    @field_validator("verifier")
    @classmethod
    def _check_verifier(cls, name: str) -> str:
        toolchains = [AUTO, *toolchain_names()]
        if name in toolchains or find_custom_verifier(name):
            return name
        names = [*toolchains, *installed()]
        near = ["gcc"] if name in ("g++", "c++") else get_close_matches(name, names, 1)
        hint = f"; did you mean '{near[0]}'?" if near else "."
        raise InputError(
            f"unknown verifier '{name}'{hint} Known: {', '.join(names)}, "
            "path.py:Class, 'cmd:COMMAND {file}'"
        )

    @model_validator(mode="after")
    def _check_actors(self) -> "VerifySettings":
        if self.actors and (self.min_actors or self.max_actors):
            raise InputError(
                "verify.actors cannot be combined with verify.min_actors or verify.max_actors; "
                "set either a fixed number of actors or a range"
            )
        if self.max_actors and (self.min_actors or 1) > self.max_actors:
            raise InputError(
                "verify.min_actors is more than verify.max_actors; lower verify.min_actors"
            )
        return self

    @property
    def language_paths(self) -> list[str]:
        """The paths from which this process read the language files."""
        return [PATHS[file] for file in self.languages if file in PATHS]

    def custom_source(self) -> VerifierSource | None:
        """Returns the custom verifier that `verifier` names, or None if it names a toolchain or
        `auto`."""
        if self.verifier in (AUTO, *toolchain_names()):
            return None
        return find_custom_verifier(self.verifier)

    def places(self) -> Places:
        """Returns the locations of this machine's compilers and Python. Raises InputError if a
        configured folder is missing."""
        tools = (program for file in self.languages for program in file.programs)
        return replace(places_from_settings(self.path, self.python), tools=tuple(tools))

    def environment_of(self, problem: Problem | None = None) -> str | None:
        """Returns the snapshot of the problem's environment, or else of the environment in the
        settings. Returns None if neither names one, and raises InputError if the environment has
        not been prepared."""
        problem_environment = problem.environment if problem else None
        name = problem_environment or self._snapshot or self.environment
        return str(environment_named(name)) if name else None

    def is_tested(self, problem: Problem) -> bool:
        """Returns whether programs for `problem` are tested, and not only compiled."""
        if self.custom_source() is not None:
            return True
        toolchain = select(self.verifier, problem.language, None)
        # The toolchain is None if it is not known yet. One without a `run` command only compiles.
        return problem.has_tests and (toolchain is None or bool(toolchain.run))

    def is_executed(self, problem: Problem) -> bool:
        """Returns whether programs for `problem` are known to be run. It is False for a custom
        verifier, which might not run them."""
        return self.custom_source() is None and self.is_tested(problem)

    def verdict_identity(self) -> Identity:
        """Returns the settings that affect verdicts. A stopped run may resume only if they are
        unchanged. Settings that have their default value are left out."""
        custom = self.custom_source()
        identity = identity_of(self, {*FLEET, "cache", "path", "python"})
        if self.languages:
            identity["languages"] = self._briefly(self.languages)
        if self.rewards:
            identity["rewards"] = [reward.identity for reward in self.rewards]
        if environment := self.environment_of():
            identity["environment"] = Path(environment).name
        return {**identity, "verifier": custom.name} if custom else identity
