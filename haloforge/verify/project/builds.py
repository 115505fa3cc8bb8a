"""Caches the outputs of one build of a project, so that each test run compiles only what changed.

Compiled code may contain the solution. A run therefore gets only the outputs whose source files are
identical in the run's tree, so it cannot read anything that it could not have compiled itself. A
run gets copies of the outputs, and nothing is written back to the cache.

A tree maps the paths of a project's files to their contents. A cache is a folder with an archive,
which concatenates the contents of all outputs, and an index. The index has the digest of each
source file, and groups of outputs, each with the source files (inputs) that it depends on.
"""

import functools
import inspect
import json
import os
import secrets
import shutil
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from pathlib import Path

from haloforge.errors import InfraError
from haloforge.sandbox.limits import BoxLimits
from haloforge.sandbox.places import box_python
from haloforge.schema import digest
from haloforge.verify.judges.judgement import describe_ending
from haloforge.verify.project.runner import CacheBuild, build_jobs, with_tmpdir
from haloforge.verify.project.warming import main
from haloforge.verify.storage.outputs import NO_OUTPUTS, CachedOutputs
from haloforge.verify.storage.snapshots import BUILDS, snapshot
from haloforge.verify.storage.trees import Entry, Tree, file_digests
from haloforge.verify.workplaces import Workplace

_BUILD_LIMITS = BoxLimits(
    wall_s=3600,
    cpu_s=float("inf"),
    memory_mb=8192,
    processes=256,
    output_kb=2**18,
    file_mb=8192,
    files=2**19,
    single_process=False,
    open_files=1024,
    writes=True,
)
_OLD_MTIME_NS = 946_684_800 * 10**9
"""The modification time (1 January 2000) given to unchanged source files, so that they are older
than all cached outputs."""
_INDEX = "index.json"
_INDEX_FORMAT = 2  # A cache whose index has another format is built again.
_PER_PROBLEM_MARKER = "of-one-problem"
"""The name of an empty file that marks a cache as belonging to a single problem."""
_MAX_PER_PROBLEM_BYTES = 4 * 2**30
"""The oldest per-problem build caches on a machine are deleted if their total size exceeds this."""
_MIN_PER_PROBLEM_CACHES = 8
"""The number of newest per-problem build caches that are kept regardless of their size."""
_Locations = Mapping[str, tuple[int, int, int] | None]
"""The offset, size and modification time of each output in the archive, or None for a folder."""


class _NothingBuiltError(Exception):
    """The build produced no outputs. This result is not cached, because the user may still install
    what is missing."""


class BuildCache:
    """The cached build outputs in `folder`, grouped by the source files that they depend on."""

    def __init__(self, folder: Path) -> None:
        index = json.loads((folder / _INDEX).read_bytes())
        self._archive = folder / index["archive"]
        self._sources: dict[str, str] = index["sources"]
        self._groups = [(frozenset(inputs), outputs) for inputs, outputs in index["groups"]]
        self.build_s: float = index["build_s"]
        """About how many seconds the build would take with one compiler at a time."""

    def outputs_for(self, tree: Tree) -> CachedOutputs:
        """Returns the cached outputs that a build of `tree` would also produce."""
        sources = file_digests(tree)
        same_path_and_digest = sources.items() & self._sources.items()
        unchanged = {path for path, _ in same_path_and_digest}
        changed = self._sources.keys() - unchanged
        in_only_one_tree = sources.keys() ^ self._sources.keys()
        added_or_removed = {path for path in in_only_one_tree if not path.startswith(".")}
        if added_or_removed:
            # A new header may shadow an old header of the same name, so treat that one as changed.
            names = {Path(path).name for path in added_or_removed}
            changed |= {
                main.SET_OF_FILES,
                *(path for path in unchanged if Path(path).name in names),
            }
        valid = (outputs for inputs, outputs in self._groups if inputs.isdisjoint(changed))
        return self._outputs(valid, times=dict.fromkeys(unchanged, _OLD_MTIME_NS))

    def outputs_needed_by(self, names: Collection[str]) -> CachedOutputs:
        """Returns the outputs of the groups that list one of `names`. This is for a cache of
        libraries, whose groups list the packages that need them."""
        needed = (outputs for users, outputs in self._groups if not users.isdisjoint(names))
        return self._outputs(needed, times={})

    def _outputs(self, groups: Iterable[_Locations], times: dict[str, int]) -> CachedOutputs:
        entries: dict[str, Entry] = {}
        for outputs in groups:
            for path, stored in outputs.items():
                if stored is None:
                    # The output is a folder.
                    entries[path] = None
                    times[path] = 0
                else:
                    offset, size, mtime_ns = stored
                    entries[path] = (offset, size)
                    times[path] = mtime_ns
        return CachedOutputs(self._archive, entries, times)


def build_cache(
    warming: CacheBuild,
    place: Workplace,
    version: str,
    variables: Mapping[str, str],
    base: Callable[[Tree], CachedOutputs] | None = None,
) -> BuildCache | None:
    """Returns the cache of a project's build, or None if nothing can be built. The first call on a
    machine runs the build.

    `warming` describes the build that fills the cache: its `launch` has the project's files, and
    its `module` has the code that drives one build tool. `place` has the sandbox and the installed
    libraries. `version` is the toolchain's version, and `variables` are environment variables.

    If `base` is given, the build starts from the outputs that it returns, and the cache belongs to
    a single problem. Raises InfraError if the build exceeds its limits.
    """
    # The key covers everything that affects the outputs, including the code that runs the build.
    environment = place.environment and place.environment.folder.name
    key = digest(
        _INDEX_FORMAT,
        warming.key,
        version,
        variables,
        environment,
        place.sandbox.tier,
        warming.launch.argv,
        _source_of(main),
        _source_of(warming.module),
    )

    def write(folder: Path) -> None:
        outputs = base(warming.launch.tree) if base else NO_OUTPUTS
        _run_build(folder, warming, outputs, place, variables)
        if base:
            (folder / _PER_PROBLEM_MARKER).touch()
            _delete_old_per_problem_caches(folder.parent)

    try:
        folder = snapshot(BUILDS, key, write)
    except _NothingBuiltError:
        return None
    return _load_cache(folder, (folder / _INDEX).stat().st_mtime_ns)


@functools.lru_cache(maxsize=32)
def _load_cache(folder: Path, mtime_ns: int) -> BuildCache:
    """Loads the cache in `folder`. `mtime_ns` serves only as a key for `lru_cache`, so that a
    rebuilt cache is loaded again."""
    return BuildCache(folder)


_source_of = functools.cache(inspect.getsource)


def _run_build(
    folder: Path,
    warming: CacheBuild,
    outputs: CachedOutputs,
    place: Workplace,
    variables: Mapping[str, str],
) -> None:
    """Runs the build in a sandbox, starting from `outputs`, and writes the archive of its outputs
    and their index to `folder`."""
    launch = warming.launch
    # The sandbox runs the script `main`, which calls the function `warm` of the build tool's
    # module, writes the outputs to the archive, and prints their groups as JSON.
    request = {"source": _source_of(warming.module), "arguments": warming.arguments}
    if not outputs.archive:  # The build starts from scratch, so only the sources' times are set.
        outputs = CachedOutputs(times=dict.fromkeys(launch.tree, _OLD_MTIME_NS))
    # The archive gets a random name. If a cache is deleted and rebuilt, a process that still has
    # the old index must not use it to read the new archive.
    path = folder / f"outputs-{secrets.token_hex(8)}"
    with (
        path.open("wb") as archive,
        outputs.with_files({**launch.tree, **launch.files}) as files,
        place.sandbox.start(
            with_tmpdir(*launch.argv, box_python(), "-I", "-c", _source_of(main)),
            files=files,
            stdin=json.dumps(request).encode(),
            limits=_BUILD_LIMITS,
            executable=launch.executable,
            streams={main.ARCHIVE_FD: archive.fileno()},
            variables=variables,
        ) as box,
    ):
        result = box.wait()
        os.fsync(archive)
    if not result.clean or result.disk_full:
        raise InfraError(
            f"the first build of the project {describe_ending(result)}; check that the project "
            f"builds within {_BUILD_LIMITS.wall_s:g} s and {_BUILD_LIMITS.memory_mb} MiB of memory"
        )
    groups = json.loads(result.stdout)
    if not any(group_outputs for _, group_outputs in groups):
        raise _NothingBuiltError
    index = {
        "archive": path.name,
        "sources": file_digests(launch.tree),
        "groups": groups,
        "build_s": build_jobs() * result.wall_ms / 1000,
    }
    (folder / _INDEX).write_text(json.dumps(index))


def _delete_old_per_problem_caches(builds: Path) -> None:
    """Deletes the oldest per-problem caches in the folder `builds` if they take too much space."""
    caches = []
    # A finished cache is a folder whose name is a digest of 16 characters.
    for marker in builds.glob(f"{'?' * 16}/{_PER_PROBLEM_MARKER}"):
        # Another process may have deleted this cache in the meantime.
        with suppress(OSError):
            size = sum(path.stat().st_size for path in marker.parent.iterdir())
            caches.append((marker.stat().st_mtime, size, marker.parent))
    total_bytes = 0
    newest_first = sorted(caches, reverse=True)
    for num_newer, (_, size, folder) in enumerate(newest_first):
        total_bytes += size
        if total_bytes > _MAX_PER_PROBLEM_BYTES and num_newer >= _MIN_PER_PROBLEM_CACHES:
            with suppress(OSError):
                # Rename the cache first, so that no other process finds it half deleted.
                shutil.rmtree(folder.rename(folder.with_name(f"{folder.name}.old.tmp")))
