"""Counts a project's type errors with the TypeScript compiler of its environment.

Most test runners strip TypeScript's types without checking them, so this is a separate
step.
"""

from pathlib import Path

from haloforge.errors import InfraError
from haloforge.sandbox.box_files import TREE
from haloforge.sandbox.limits import BoxLimits
from haloforge.verify.judges.judgement import describe_ending
from haloforge.verify.project.node_links import with_modules
from haloforge.verify.project.runner import with_tmpdir
from haloforge.verify.storage.trees import Tree, packed
from haloforge.verify.toolchains.environment import NODE
from haloforge.verify.workplaces import Workplace

_COMPILER = f"{NODE}/typescript/bin/tsc"
_CONFIG = "tsconfig.json"
_LIMITS = BoxLimits(
    wall_s=600,
    cpu_s=600,
    memory_mb=4096,
    processes=64,
    output_kb=2**16,
    file_mb=512,
    files=2**16,
    single_process=False,
    open_files=256,
    writes=True,
)


def type_errors(tree: Tree, place: Workplace, source: str = "") -> int:
    """Returns the number of errors that the TypeScript compiler reports, or 0 if the project has no
    compiler or no tsconfig.json.

    `tree` maps the project's paths to their contents, and `place` has the sandbox to run in. If
    the path `source` is given, the compiler uses the tsconfig.json that is nearest to that file.
    Raises InfraError if the compiler itself fails.
    """
    environment = place.environment
    candidates = (str(folder / _CONFIG) for folder in Path(source or _CONFIG).parents)
    config = next((path for path in candidates if path in tree), None)
    if not (environment and environment.has(_COMPILER) and config):
        return 0
    # The sandbox unpacks the file named TREE into its folder.
    files = {TREE: packed(with_modules(tree, place))}
    compiler = str(environment.folder / _COMPILER)
    options = ("--project", f"./{config}", "--noEmit", "--skipLibCheck", "--pretty", "false")
    argv = with_tmpdir("node", compiler, *options)
    result = place.sandbox.run(argv, files, b"", _LIMITS, "node")
    errors = result.stdout.count(b"error TS")
    # An exit that is not `clean` is normal if there are type errors, and a crash otherwise.
    if result.killed or not (errors or result.clean):
        raise InfraError(
            "the project's types could not be checked, because TypeScript's compiler "
            f"{describe_ending(result)}; check that `npx tsc --noEmit` works in the project"
        )
    return errors
