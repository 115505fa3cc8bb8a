"""The test runner for `cargo test`. It works offline, with the crates of the problem's environment.

A solution could forge the test report. Each test is therefore instrumented ("marked") to print a
secret token when it reaches its end.
"""

import itertools
import json
import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from haloforge.errors import ResourceError
from haloforge.languages.rust import LINKER, RUST
from haloforge.sandbox.places import Places
from haloforge.sandbox.process import RunResult
from haloforge.verify.project import cargo_manifests, cargo_report, rust_tests
from haloforge.verify.project.cargo_manifests import toml_text
from haloforge.verify.project.cargo_report import TARGET_OPTIONS
from haloforge.verify.project.runner import (
    JUDGE_FOLDER,
    CacheBuild,
    Launch,
    Runner,
    TestResult,
    build_jobs,
    split_options,
    with_tmpdir,
)
from haloforge.verify.project.warming import cargo as warming
from haloforge.verify.project.warming import rustc as rustc_warming
from haloforge.verify.storage.trees import Tree, file_digests, file_text
from haloforge.verify.toolchains.environment import CRATES
from haloforge.verify.workplaces import Workplace

# An environment stores these files next to its vendored (downloaded) crates: their lock file, and
# the Cargo settings that redirect registries to them.
LOCK = "Cargo.lock"
SOURCES = "sources.json"
# These arguments of `cargo test` select targets and packages. Flags take no value, and options take
# one. The imported TARGET_OPTIONS select a single target, as in `--test NAME`.
_TARGET_FLAGS = ("--lib", "--bins", "--tests", "--doc", "--examples", "--benches", "--all-targets")
_PACKAGE_FLAGS = ("--workspace", "--all")
_PACKAGE_OPTIONS = ("-p", "--package", "--exclude")
_DROPPED_FLAGS = {
    "--offline",
    "--no-fail-fast",
    "--locked",
    "--frozen",
    "-q",
    "--quiet",
    "--nocapture",
}
"""Options that are dropped from a test command, because they are passed anyway, forbid changes to
the lock file, or change the format of the report."""
_TOKEN_FILE = ".haloforge-end"
"""The file from which instrumented tests read the secret token that proves they ran to the end."""
_VARIABLES = {
    "HALOFORGE_END": f"./{_TOKEN_FILE}",
    "CARGO_HOME": f"./{JUDGE_FOLDER}/cargo",
    "CARGO_TARGET_DIR": "./target",
    "CARGO_BUILD_JOBS": "2",
    "CARGO_PROFILE_DEV_DEBUG": "false",
    "CARGO_PROFILE_TEST_DEBUG": "false",
    "RUST_TEST_THREADS": "1",
}
_JSON_MESSAGES_FLAG = "--message-format=json-render-diagnostics"
"""Makes Cargo describe each test program in JSON, which tells what suite a test belongs to."""
# A sandbox without Linux namespaces cannot change file modes. This linker wrapper therefore makes
# its output executable by writing it over a copy of /bin/sh.
_LINKER_WRAPPER = b"""#!/bin/sh
cc "$@" || exit
while [ "$1" != -o ]; do shift; done
mv "$2" "$2.linked" && cp /bin/sh "$2" && cat "$2.linked" > "$2" && rm "$2.linked"
"""


class Cargo(Runner):
    name = "cargo test"
    language = "rust"
    compilations = 3  # The build may take this many times the time limit of one compilation.
    build_mb = 1024  # The build's outputs get this much extra disk space.
    least_threads = 128  # The sandbox must allow at least this many processes and threads.
    runs_once = True  # Tests report the anti-forgery token in their first run, so one run suffices.
    marks_every_test = False  # Doctests and `#[should_panic]` tests report no anti-forgery token.
    naming_suites = (_JSON_MESSAGES_FLAG,)  # These arguments make the report name each suite.
    build_failure = re.compile(r"^error: could not compile", re.M)
    assertion = re.compile("assert")  # This tells a failed assertion from a crash.

    def require(self, place: Workplace) -> str:
        """Returns the version of Rust. Raises ResourceError if rustc or cargo is missing."""
        version = place.version(RUST)
        cargo_of(place.sandbox.places)
        return version

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        """Returns the command and files that run the tests, instrumented to print `token`."""
        _, user_arguments = split_options(arguments, _DROPPED_FLAGS, ["--test-threads"])
        command = [str(cargo_of(place.sandbox.places)), "test", "--no-fail-fast", *user_arguments]
        # Merge both output streams to keep their order. Cargo names each test program on standard
        # error, and the program then reports its tests on standard output.
        merge_streams = ("/bin/sh", "-c", 'exec "$@" 2>&1', "cargo")
        setup = _offline_setup(rust_tests.with_marks(tree), place)
        files = {**setup.files, _TOKEN_FILE: token.encode()}
        return replace(setup, argv=with_tmpdir(*setup.argv, *merge_streams, *command), files=files)

    def warming(
        self, arguments: Sequence[str], tree: Tree, solution_files: Sequence[str], place: Workplace
    ) -> CacheBuild | None:
        """Describes a build that compiles the project's dependencies in advance, to fill a cache.
        It runs `warming.warm` with the `arguments` below. Equal keys share a cache."""
        manifests = cargo_manifests.manifests_in(tree)
        # A single crate without dependencies has nothing that is worth caching.
        has_dependencies = any(b"dependencies" in _file_bytes(tree, path) for path in manifests)
        if len(manifests) < 2 and not has_dependencies:
            return None
        cargo_arguments = (
            word
            for word in _before_dashes(arguments)
            if word not in (*_DROPPED_FLAGS, _JSON_MESSAGES_FLAG)
        )
        # Drop the choice of targets, because the cache is filled for all tests.
        _, options = split_options([*cargo_arguments], _TARGET_FLAGS, TARGET_OPTIONS)
        cargo = str(cargo_of(place.sandbox.places))
        return CacheBuild(
            key=[options, repr({path: tree[path] for path in manifests})],
            module=warming,
            arguments={
                "build": [cargo, "test", "--no-run", "--tests", f"--jobs={build_jobs()}", *options],
                "metadata": [cargo, "metadata", "--format-version=1", "--all-features"],
                "sources": [*tree],
            },
            launch=_offline_setup(rust_tests.with_marks(tree), place),
        )

    def incremental(
        self, arguments: Sequence[str], tree: Tree, place: Workplace
    ) -> CacheBuild | None:
        """Describes a build that fills a second cache, for exactly this `tree`. With it, rustc
        recompiles only what a completion changes."""
        if not place.sandbox.guards.namespaces:
            # Without namespaces each run has a different folder, so rustc would start from scratch.
            return None
        _, options = split_options(
            _before_dashes(arguments), {*_DROPPED_FLAGS, _JSON_MESSAGES_FLAG, "--doc"}
        )
        build = [str(cargo_of(place.sandbox.places)), "test", "--no-run", *options]
        setup = _offline_setup(rust_tests.with_marks(tree), place)
        key = [options, sorted(file_digests(tree).items())]
        return CacheBuild(key, rustc_warming, {"build": build}, setup)

    def shell(self, tree: Tree, place: Workplace) -> Launch:
        """Returns the setup of a workspace, in which a model runs commands on the project. Its
        tests are not instrumented, and the lock file is part of the project's tree."""
        setup = _offline_setup(tree, place)
        return replace(super().shell(tree, place), tree={**setup.tree, **setup.files})

    def only(self, arguments: Sequence[str], suites: Collection[str]) -> list[str]:
        """Returns the arguments, changed so that they run only the test programs in `suites`."""
        cargo_arguments = _before_dashes(arguments)
        flags = (*_TARGET_FLAGS, *_PACKAGE_FLAGS)
        options = (*TARGET_OPTIONS, *_PACKAGE_OPTIONS)
        # Replace the options that select packages and targets. A suite's name consists of such
        # options, for example `--package=calc --lib`.
        _, other_arguments = split_options(cargo_arguments, flags, options)
        selectors = sorted({word for suite in suites for word in suite.split()})
        return [*other_arguments, *selectors, *arguments[len(cargo_arguments) :]]

    def errors(self, result: RunResult) -> str:
        """Returns the errors of Cargo and the compiler, without the test report."""
        return cargo_report.errors_in(result.stdout) or super().errors(result)

    def read(self, result: RunResult) -> Iterator[TestResult]:
        return cargo_report.results_in(result.stdout)

    def marked(self, path: str, text: str, token: str) -> str:
        return rust_tests.marked(text) if path.endswith(".rs") else text

    def unskipped(self, path: str, text: str) -> str:
        """Returns a file's text without the `#[ignore]` attributes that skip tests."""
        return RUST.replaced(text, r"#\[ignore\b[^\]]*\]", "") if path.endswith(".rs") else text

    def without_tests(self, code: str) -> str:
        return rust_tests.without_tests(code)

    def with_tests_of(
        self, path: str, text: str, original: Tree, arguments: Sequence[str], place: Workplace
    ) -> str:
        """Returns an edited file's text with its tests restored from the `original` project."""
        is_rust = path.endswith(".rs")
        return rust_tests.with_tests_from(text, file_text(original, path)) if is_rust else text


def cargo_of(places: Places) -> Path:
    """Returns the path of the cargo next to the rustc that sandboxes use. Raises ResourceError if
    there is none."""
    rustc = places.find("rustc")
    if rustc is None or not rustc.with_name("cargo").is_file():
        beside = f" beside {rustc}" if rustc else ""
        raise ResourceError(
            f"there is no cargo{beside}; run `apt-get install cargo`, or set verify.path to a "
            "folder that has both rustc and cargo"
        )
    return rustc.with_name("cargo")


def _offline_setup(tree: Tree, place: Workplace) -> Launch:
    """Returns the environment variables and files with which Cargo works offline. Raises
    ProblemFaultError if the project needs a crate that its environment lacks."""
    environment = place.environment
    sandbox = place.sandbox
    # This call only checks that the manifest is valid TOML.
    cargo_manifests.parsed("Cargo.toml", tree)
    flags = [*LINKER.split(), "-Cstrip=symbols"]
    cargo_config: dict[str, object] = {"net": {"offline": True}}
    lock = _file_bytes(tree, LOCK)
    if environment and environment.has(CRATES):
        # The environment has the vendored sources of its crates.
        folder = environment.folder / CRATES
        sources = json.loads((folder / SOURCES).read_bytes())
        sources["vendored-sources"] = {"directory": str(folder / "vendor")}
        cargo_config["source"] = sources
        lock = (folder / LOCK).read_bytes()
        cargo_manifests.require_crates(tree, lock)
    elif environment and environment.record.crates:
        # The environment has only precompiled crates, which rustc gets through flags.
        tree = cargo_manifests.with_compiled_crates(tree, environment.record.crates)
        lock = b""
        flags += environment.rust_flags
    else:
        cargo_manifests.require_crates(tree)
    rustc = cargo_of(sandbox.places).with_name("rustc")
    variables = {**_VARIABLES, "RUSTC": str(rustc)}
    if not rustc.is_relative_to("/usr"):
        # Without a real /proc, a rustc outside /usr cannot find its libraries.
        variables["LD_LIBRARY_PATH"] = str(rustc.parents[1] / "lib")
    # The files in `tree` are read-only. The lock file goes into `files`, where Cargo may change it.
    tree = {path: content for path, content in tree.items() if path != LOCK}
    if not sandbox.guards.namespaces:
        tree[f"{JUDGE_FOLDER}/haloforge-cc"] = _LINKER_WRAPPER
        flags.append("-Clinker=haloforge-cc")
        variables["PATH"] = f"./{JUDGE_FOLDER}:{sandbox.places.path(sandbox.programs())}"
    # The flags go into Cargo's config file, where Cargo combines them with the project's flags. The
    # RUSTFLAGS variable would replace the project's flags instead.
    rustdoc = str(rustc.with_name("rustdoc"))
    cargo_config["build"] = {"rustflags": flags, "rustdocflags": flags, "rustdoc": rustdoc}
    tree[f"{JUDGE_FOLDER}/cargo/config.toml"] = toml_text(cargo_config).encode()
    files = {LOCK: lock} if lock else {}
    assignments = [f"{name}={value}" for name, value in variables.items()]
    return Launch(assignments, tree, str(rustc), files)


def _before_dashes(arguments: Sequence[str]) -> list[str]:
    """Returns the arguments before `--`, which are for Cargo. The rest are for the test
    programs."""
    return [*itertools.takewhile(lambda word: word != "--", arguments)]


def _file_bytes(tree: Tree, path: str) -> bytes:
    content = tree.get(path)
    return content if isinstance(content, bytes) else b""
