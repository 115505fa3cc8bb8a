"""Settings of the verifier: toolchain, number of actors, limits of one sandbox."""

from contextlib import suppress
from dataclasses import replace
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from pydantic import Field, PrivateAttr, field_serializer, field_validator, model_validator

from haloforge.errors import InputError
from haloforge.languages import register
from haloforge.languages.file import LanguageFile
from haloforge.schema import Problem, Section
from haloforge.store.run import Identity, identity_of
from haloforge.verify.language_files import PATHS, read_languages
from haloforge.verify.own_sources import OwnSource, find_own, installed
from haloforge.verify.places import Places, given_places
from haloforge.verify.snapshots import environment_named
from haloforge.verify.toolchains import AUTO, select, toolchain_names

# How work is distributed, which affects no verdict.
FLEET = {"actors", "min_actors", "max_actors", "resource"}


class VerifySettings(Section):
    """How samples are judged. A problem's own `limits` take the place of the run limits."""

    verifier: str = AUTO
    """A toolchain's name, or `auto`: by the problem's language, then by the fence's tag. Or a
    custom verifier (own.py): `path.py:Class`, an entry point, `cmd:./check.sh {file}`."""
    python: str | None = None
    """An interpreter or an environment's folder, whose packages Python answers may import; None is
    the system's, with numpy and sortedcontainers."""
    path: str | None = None
    """Folders with compilers, separated as in PATH, which take precedence over the system's."""
    actors: int | None = Field(None, gt=0)
    """A fixed number of verifier actors; None scales it with the work, between the next two."""
    min_actors: int | None = Field(None, gt=0)
    """None is 1."""
    max_actors: int | None = Field(None, gt=0)
    """None is one per CPU of the nodes that they may use, less two for each GPU there, but at least
    half as many as CPUs."""
    resource: str | None = None
    """A custom Ray resource: verifiers run only on nodes started with
    `ray start --resources='{"NAME": 1}'`."""
    compile_wall_s: float = Field(10, gt=0)
    compile_memory_mb: int = Field(2048, gt=0)
    """Of all processes of a compilation together."""
    run_wall_s: float = Field(5, gt=0)
    run_cpu_s: float | None = Field(None, gt=0)
    """CPU time of all its threads together; None limits only the wall time."""
    run_memory_mb: int = Field(512, gt=0)
    processes: int = Field(32, gt=0)
    """Threads of a run; threads and processes of a compilation."""
    output_kb: int = Field(1024, gt=0)
    """How much a program may print in one run."""
    file_mb: int = Field(64, gt=0)
    """Size of the sandbox's tmpfs, its only writable place, and of the largest file in it."""
    files: int | None = Field(None, gt=0)
    """Files and folders in it; None is 256 for each MiB."""
    cache: bool = True
    """Reuse judgements of the same program, tests and limits, stored on this machine's disk."""
    raw: bool = False
    """Also judge each completion as it is, with nothing extracted: `raw_outcome`."""
    unsafe_no_sandbox: bool = False
    """Run model-written code with resource limits alone: it can read and write what you can."""
    languages: tuple[LanguageFile, ...] = ()
    """YAML files that add a language, or add compiler flags or a linter to a known one."""
    environment: str | None = None
    """The name of the libraries that programs may use, from `halo-forge env prepare`."""

    _snapshot: str | None = PrivateAttr(None)

    def model_post_init(self, _context: Any) -> None:
        """Notes what the environment is now, so that all verifiers of a run get the same one. It
        may be missing on a machine that only submits the run."""
        with suppress(InputError):
            self._snapshot = self.environment and str(environment_named(self.environment))

    def __setstate__(self, state: dict[Any, Any]) -> None:
        """Makes the languages known in each process that receives these settings."""
        super().__setstate__(state)
        for file in self.languages:
            register(file)

    @model_validator(mode="before")
    @classmethod
    def _read_languages(cls, fields: Any) -> Any:
        """Replaces paths by the files' content, which then goes wherever the settings go."""
        if not isinstance(fields, dict) or "languages" not in fields:
            return fields
        return {**fields, "languages": read_languages(fields["languages"])}

    @field_serializer("languages")
    def _briefly(self, files: tuple[LanguageFile, ...]) -> list[dict[str, Any]]:
        return [file.model_dump(mode="json", exclude_defaults=True) for file in files]

    @field_validator("verifier")
    @classmethod
    def _check_verifier(cls, name: str) -> str:
        toolchains = [AUTO, *toolchain_names()]
        if name in toolchains or find_own(name):
            return name
        names = [*toolchains, *installed()]
        nearest = get_close_matches(name, names, 1, cutoff=0)[0]
        raise InputError(
            f"unknown verifier '{name}'; did you mean '{nearest}'? Known: {', '.join(names)}, "
            "path.py:Class, 'cmd:COMMAND {file}'"
        )

    @model_validator(mode="after")
    def _check_actors(self) -> "VerifySettings":
        if self.actors and (self.min_actors or self.max_actors):
            raise InputError("give verify.actors, or verify.min_actors and verify.max_actors")
        if self.max_actors and (self.min_actors or 1) > self.max_actors:
            raise InputError("verify.min_actors is more than verify.max_actors")
        return self

    @property
    def language_paths(self) -> list[str]:
        """The paths from which this process read the language files."""
        return [PATHS[file] for file in self.languages if file in PATHS]

    def own(self) -> OwnSource | None:
        """The custom verifier, if `verifier` names one."""
        return None if self.verifier in (AUTO, *toolchain_names()) else find_own(self.verifier)

    def places(self) -> Places:
        """Where this machine's tools are. Raises InputError for missing folders."""
        tools = (program for file in self.languages for program in file.programs)
        return replace(given_places(self.path, self.python), tools=tuple(tools))

    def environment_of(self, problem: Problem | None = None) -> str | None:
        """The snapshot of the problem's environment or else of the settings', or None if there is
        none. Raises InputError for a name that was not prepared."""
        name = (problem and problem.environment) or self._snapshot or self.environment
        return str(environment_named(name)) if name else None

    def tests(self, problem: Problem) -> bool:
        """Whether answers to `problem` are tested, not just compiled."""
        if self.own() is not None:
            return True
        toolchain = select(self.verifier, problem.language, None)
        return problem.judge != "compile" and (toolchain is None or bool(toolchain.run))

    def runs(self, problem: Problem) -> bool:
        """Whether answers to `problem` are run; False for a custom verifier, which may not."""
        return self.own() is None and self.tests(problem)

    def judging(self) -> Identity:
        """The settings that affect a verdict, for the identity of a run."""
        own = self.own()
        identity = identity_of(self, {*FLEET, "cache", "path", "python"})
        if self.languages:
            identity["languages"] = self._briefly(self.languages)
        if environment := self.environment_of():
            identity["environment"] = Path(environment).name
        return {**identity, "verifier": own.name} if own else identity
