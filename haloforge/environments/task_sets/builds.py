"""Builds the environments for tasks on real repositories, such as those of SWE-bench.

An environment's recipe gives the Python version, the packages and the install commands. Its name is
derived from its commit and recipe, so each is built only once.
"""

import re
import tempfile
import traceback
from dataclasses import astuple, dataclass, replace
from functools import partial
from pathlib import Path
from threading import Event, Lock

from haloforge.environments.installers.interpreters import allowed_pythons
from haloforge.environments.installers.package import Package
from haloforge.environments.prepare import prepare_environment
from haloforge.environments.task_sets.clones import check_out, commit_date
from haloforge.environments.task_sets.project import RecipeProject
from haloforge.environments.task_sets.pythons import current_python, provide_python
from haloforge.environments.task_sets.recipes import Recipe
from haloforge.environments.task_sets.shell import edit_files
from haloforge.errors import InputError, ResourceError, StoppedError, first_line
from haloforge.sandbox.places import Places
from haloforge.schema import digest
from haloforge.store.cache import cache_folder
from haloforge.tasks.forms.swe_repositories import Repository
from haloforge.verify.storage.snapshots import environments
from haloforge.verify.toolchains.environment import record_of


@dataclass(frozen=True)
class Build:
    """The inputs from which one environment is built."""

    repository: Repository
    version: str
    """The project's version according to the task. It makes the environment's name readable."""
    recipe: Recipe
    clone: Path
    commit: str
    python: str = ""
    """The interpreter that the user has chosen, if any. It overrides the recipe's Python
    version."""

    @property
    def name(self) -> str:
        inputs_digest = digest(self.commit, self.python, *astuple(self.recipe))
        words = filter(None, (self.repository.name, self.version, inputs_digest[:8]))
        return re.sub(r"[^\w.-]", "_", "-".join(words))

    @property
    def log(self) -> Path:
        return cache_folder().absolute() / "logs" / f"{self.name}.log"


class Builder:
    """Builds environments, and can be used from any thread. With `retry`, an existing environment
    is rebuilt if part of it could not be installed. `places` says where tools are found, and
    setting the event `stop` interrupts all builds."""

    def __init__(self, places: Places, retry: bool) -> None:
        self._places = places
        self._retry = retry
        self._locks: dict[str, Lock] = {}
        self._faults: dict[str, str] = {}  # Why each build failed, or "" if it succeeded.
        self.stop = Event()

    def try_building(self, build: Build) -> str:
        """Builds the environment if necessary. Returns the reason if the build failed, and
        otherwise an empty string."""
        with self._locks.setdefault(build.name, Lock()):
            if build.name not in self._faults:
                existing = environments().get(build.name)
                # `left_out` lists the libraries that could not be installed.
                is_done = existing and not (self._retry and record_of(str(existing)).left_out)
                self._faults[build.name] = "" if is_done else self._try_to_build(build)
            return self._faults[build.name]

    def _try_to_build(self, build: Build) -> str:
        try:
            self._build(build)
        except (InputError, ResourceError) as error:
            return f"{error}; see {build.log}"
        # An interruption or a full disk is not the project's fault.
        except (StoppedError, OSError):
            raise
        # An unusual manifest in one project must not stop the builds of all other projects.
        except Exception as error:
            with build.log.open("a") as log:
                traceback.print_exc(file=log)
            return f"{first_line(error)}; see {build.log}"
        return ""

    def _build(self, build: Build) -> None:
        build.log.parent.mkdir(parents=True, exist_ok=True)
        scratch = tempfile.TemporaryDirectory(prefix="preparing-", dir=build.log.parents[1])
        with scratch, build.log.open("w") as log:
            checkout = Path(scratch.name, build.repository.name)
            recipe = build.recipe
            check_out(build.clone, build.commit, checkout)
            # Of the recipe's commands, this runs only those that edit the project's files.
            edit_files(recipe.commands, checkout)
            day = commit_date(build.clone, build.commit)
            # By default, use a Python version that was current at the commit's date.
            python_version = recipe.python or current_python(
                day, allowed_pythons([Package(checkout)])
            )
            # By default, ignore the releases of libraries that are newer than the commit.
            if recipe.as_of is None:
                recipe = replace(recipe, as_of=day.isoformat())
            prepare_environment(
                name=build.name,
                manifests=[checkout],
                places=replace(
                    self._places, python=build.python or provide_python(python_version, log)
                ),
                say=partial(print, file=log, flush=True),
                project_type=partial(RecipeProject, recipe=recipe, log=log, stop=self.stop),
                stop=self.stop,
            )
