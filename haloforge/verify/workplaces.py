"""Chooses the sandbox in which the programs for a problem run.

Problems need to see different folders, such as the libraries of an environment or the databases.
A `Places` object describes these folders. Each distinct `Places` gets its own `Sandbox` object,
called a spawner here because it owns the process that starts the sandboxes.
"""

import os
import threading
from dataclasses import dataclass, replace
from weakref import WeakSet

from cachetools import LRUCache

from haloforge.errors import ResourceError
from haloforge.languages.language import Language
from haloforge.sandbox.places import Places
from haloforge.sandbox.spawner import MORE_MODULES
from haloforge.schema import Problem
from haloforge.verify import toolchains
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.sql.judge import database_folder
from haloforge.verify.storage.copies import installed_copies
from haloforge.verify.storage.snapshots import project_tree
from haloforge.verify.toolchains.environment import Environment, load_environment

_VALGRIND = ("/usr/bin/valgrind", "/usr/local/bin/valgrind")
_MAX_IDLE = 64
"""The maximum number of idle spawners to keep. A set of problems may have thousands of
environments, and each spawner takes some memory."""


@dataclass(frozen=True)
class Workplace:
    """The sandbox, settings and environment with which the programs for a problem run."""

    sandbox: Sandbox
    settings: VerifySettings
    environment: Environment | None = None

    def version(self, language: Language) -> str:
        """Returns the version of the language's toolchain. Raises ResourceError if the toolchain is
        not installed."""
        toolchain = toolchains.select(toolchains.AUTO, language.fence, extracted_language=None)
        assert toolchain
        return toolchains.version(toolchain, self.sandbox.places)


class Workplaces:
    """Keeps a sandbox spawner for each set of folders that programs may see. It is thread-safe."""

    def __init__(self) -> None:
        self._spawners = LRUCache[tuple[Sandbox, Places], Sandbox](_MAX_IDLE)
        # All spawners that still exist, including evicted ones that are still in use.
        self._alive: WeakSet[Sandbox] = WeakSet()
        self._lock = threading.Lock()

    def of(self, problem: Problem | None, sandbox: Sandbox, settings: VerifySettings) -> Workplace:
        """Returns a workplace that shows the folders that `problem` needs, and isolates programs in
        the same way as `sandbox`.

        The problem must be pinned: it must name its project, database and environment by the paths
        of immutable snapshots. Snapshots that this node lacks are fetched. Raises ResourceError if
        the problem's environment does not work on this node.
        """
        places = sandbox.places  # The folders, tools and variables that programs can use.
        environment = None
        # SQL problems see the folder of the databases, and get two Python modules preloaded.
        if problem and problem.database and (folder := database_folder(problem)):
            places = replace(
                places, shown=(str(folder.parent),), variables=((MORE_MODULES, "json sqlite3"),)
            )
        elif snapshot := settings.environment_of(problem):
            environment = load_environment(snapshot, places)
            places = environment.places(places)
        # A project's tests see the system's Python packages, unless the environment has everything
        # that they need. `runs_project_tests` also gives them a named user and a /tmp. Only such
        # tests can ask for `permissions`, such as listening on a port.
        if problem and (problem.test_command or problem.permissions):
            is_complete = bool(environment and environment.record.is_complete)
            places = replace(places, runs_project_tests=True, system_packages=not is_complete)
        elif problem and problem.language in ("python", None) and places.has_old_python():
            raise ResourceError(
                "the tests would run on Python {}.{}, but haloforge's test runner needs 3.9 or "
                "later; use a newer Python, or give the problem a `test_command`".format(
                    *places.python_version()
                )
            )
        if problem and problem.project and problem.language == "python":
            # Installed copies of the project are hidden, because they may contain the fix. So are
            # forks, which are packages of another name with the same code. But if the problem is a
            # real `commit` with no added bug, its fix was written later than the code that a fork
            # shares with it. Forks then stay visible, since the tests may import them.
            is_real_commit = bool(problem.commit) and not problem.setup_patch
            hidden = installed_copies(problem.project, places, with_forks=not is_real_commit)
            places = replace(places, hidden=hidden)
        elif problem and problem.project and problem.language in ("c", "cpp"):
            copies = environment.copies_of(project_tree(problem.project)) if environment else ()
            # Some test scripts use Valgrind if it is installed, but it cannot run without a /proc.
            valgrind = [*filter(os.path.isfile, _VALGRIND)]
            places = replace(places, hidden=(*copies, *valgrind))
        if places == sandbox.places:
            return Workplace(sandbox, settings)
        with self._lock:
            spawner = self._spawners.get((sandbox, places)) or sandbox.with_places(places)
            self._spawners[sandbox, places] = spawner  # An evicted one ends once it is unused.
            self._alive.add(spawner)
        return Workplace(spawner, settings, environment)

    def close(self) -> None:
        """Ends the programs that are running in these workplaces."""
        with self._lock:
            for sandbox in self._alive:
                sandbox.close()
