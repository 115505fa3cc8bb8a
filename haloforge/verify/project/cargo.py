"""`cargo test`. Cargo builds only the project's own crates; rustc gets the others, which are
compiled already, from the environment."""

import json
import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from haloforge.errors import ProblemFaultError, ResourceError, unrunnable
from haloforge.languages.rust import LINKER, OWN_TESTS, RUST
from haloforge.sandbox.places import Places
from haloforge.sandbox.process import RunResult
from haloforge.verify.project.runner import (
    OWN,
    Launch,
    Runner,
    TestResult,
    in_shell,
    inserted,
)
from haloforge.verify.storage.trees import Tree, file_text
from haloforge.verify.workplaces import Workplace

_KINDS = ("dependencies", "dev-dependencies", "build-dependencies")
_TEST = re.compile(r"#\s*\[\s*(?:\w+::)*test\b[^{;]{0,600}\{")
_RESULT = re.compile(r"^test (\S+)(?: - should panic)? \.\.\. (\w*)", re.M)
_OUTPUT = re.compile(r"^---- (\S+) stdout ----$", re.M)
_END = """
struct HaloforgeEnd;
impl Drop for HaloforgeEnd { fn drop(&mut self) {
    let fails = |check: fn()| ::std::panic::catch_unwind(check).is_err();
    if !::std::thread::panicking() && fails(|| assert!(false)) && fails(|| assert_eq!(1, 2))
        && fails(|| assert_ne!(1, 1)) { ::std::panic!("%s") }
} }
let _haloforge_end = HaloforgeEnd;
"""
# Without namespaces no mode can be changed, so the linker's output goes into a copy of a program.
_LINK = b"""#!/bin/sh
cc "$@" || exit
while [ "$1" != -o ]; do shift; done
mv "$2" "$2.linked" && cp /bin/sh "$2" && cat "$2.linked" > "$2" && rm "$2.linked"
"""


class Cargo(Runner):
    name, language = "cargo test", "rust"
    build_failure = re.compile(r"^error: could not compile", re.M)
    assertion = re.compile("assert")

    def require(self, place: Workplace) -> str:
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
        crates = place.environment.record.crates if place.environment else {}
        tree = {name: text for name, text in tree.items() if Path(name).name != "Cargo.lock"}
        for name in [name for name in tree if Path(name).name == "Cargo.toml"]:
            tree[name] = _with_own_crates(name, tree, crates).encode()
        flags = [*LINKER.split(), *(place.environment.rust_flags if place.environment else ())]
        if not place.sandbox.guards.namespaces:
            tree[f"{OWN}/cc"] = _LINK
            flags.append(f"-Clinker=./{OWN}/cc")
        cargo = cargo_of(place.sandbox.places)
        rustc = str(cargo.with_name("rustc"))
        variables = {
            "RUSTC": rustc,
            "CARGO_ENCODED_RUSTFLAGS": "\x1f".join(
                [*flags, "-Ccodegen-units=1", "-Cstrip=symbols"]
            ),
            "CARGO_BUILD_JOBS": "1",
            "CARGO_INCREMENTAL": "0",
            "CARGO_PROFILE_DEV_DEBUG": "false",
            "CARGO_PROFILE_TEST_DEBUG": "false",
            "RUST_TEST_THREADS": "1",
        }
        given = [word for word in arguments if word not in _LEFT_OUT]
        command = [str(cargo), "test", "--offline", "--no-fail-fast", *given]
        return Launch(in_shell(*map("=".join, variables.items()), *command), tree, rustc)

    def read(self, result: RunResult) -> Iterator[TestResult]:
        text = result.stdout.decode(errors="replace")
        _, *parts = _OUTPUT.split(text)
        messages = dict(zip(parts[::2], parts[1::2], strict=True))
        for name, word in _RESULT.findall(text):
            status = {"ok": "passed", "ignored": "skipped"}.get(word, "failed")
            yield TestResult.of(name, status, messages.get(name, "").partition("\nfailures:")[0])

    def marked(self, path: str, text: str, token: str) -> str:
        if not path.endswith(".rs"):
            return text
        bare = RUST.masked(text)
        # The attribute may stand before that of the test, too.
        starts = [
            test.end()
            for test in _TEST.finditer(bare)
            if "should_panic" not in bare[bare.rfind("}", 0, test.start()) + 1 : test.end()]
        ]
        return inserted(text, [(start, _END % token) for start in starts])

    def unskipped(self, path: str, text: str) -> str:
        return RUST.replaced(text, r"#\[ignore\b[^\]]*\]", "") if path.endswith(".rs") else text

    def without_tests(self, code: str) -> str:
        return RUST.without(code, OWN_TESTS)

    def with_tests_of(
        self, path: str, text: str, original: Tree, arguments: Sequence[str], place: Workplace
    ) -> str:
        def tests_in(code: str) -> list[str]:
            return [code[head.start() : end] for head, end in RUST.blocks(code, OWN_TESTS)]

        if not path.endswith(".rs") or tests_in(text) == (
            own := tests_in(file_text(original, path))
        ):
            return text
        return "\n".join([self.without_tests(text), *own, ""])


_LEFT_OUT = {"--offline", "--no-fail-fast", "--locked", "--frozen", "-q", "--quiet", "--nocapture"}
"""Options that are given anyway, need a lock file, or change the form of the report."""


def cargo_of(places: Places) -> Path:
    """The cargo that belongs to the rustc of sandboxes. Raises ResourceError if there is none."""
    rustc = places.find("rustc")
    if rustc is None or not rustc.with_name("cargo").is_file():
        beside = f" beside {rustc}" if rustc else ""
        raise ResourceError(
            f"there is no cargo{beside}: apt-get install cargo, or name the folder of another "
            "toolchain in verify.path"
        )
    return rustc.with_name("cargo")


def is_local(dependency: Any) -> bool:
    """Whether a dependency in a Cargo.toml is one of the project's own crates."""
    return isinstance(dependency, dict) and "path" in dependency


def toml_text(tables: Mapping[str, Any]) -> str:
    """TOML with one line for each of `tables`."""

    def value(item: Any) -> str:
        if isinstance(item, dict):
            return "{" + ", ".join(f"{value(key)} = {value(v)}" for key, v in item.items()) + "}"
        if isinstance(item, list):
            return f"[{', '.join(map(value, item))}]"
        return json.dumps(item, ensure_ascii=False, default=str)

    return "".join(f"{value(key)} = {value(item)}\n" for key, item in tables.items())


def _with_own_crates(path: str, tree: Tree, crates: Mapping[str, str]) -> str:
    """A manifest without the dependencies that the environment has compiled, and without doctests,
    which a completion would write itself. Raises ProblemFaultError for a missing crate."""
    manifest = _parsed(path, tree)
    shared = _parsed("Cargo.toml", tree).get("workspace", {}).get("dependencies", {})
    removed = set()
    for table in (manifest, manifest.get("workspace", {}), *manifest.get("target", {}).values()):
        for kind in filter(table.__contains__, _KINDS):
            for name, spec in list(table[kind].items()):
                if is_local(spec) or is_local(shared.get(name)):
                    continue
                if table is manifest and name.replace("-", "_") not in crates:
                    advice = f"run `halo-forge env prepare NAME {path}` and name that environment"
                    raise ProblemFaultError(unrunnable(f"they need the crate {name}; {advice}"))
                removed.add(name)
                del table[kind][name]
    features = manifest.get("features", {})
    for name, needs in features.items():
        features[name] = [
            each for each in needs if re.sub(r"^dep:|\??/.*", "", each) not in removed
        ]
    if "lib" in manifest or str(Path(path).parent / "src/lib.rs") in tree:
        manifest["lib"] = {**manifest.get("lib", {}), "doctest": False}
    return toml_text(manifest)


def _parsed(path: str, tree: Tree) -> dict[str, Any]:
    content = tree.get(path, b"")
    try:
        return tomllib.loads(content.decode("utf-8-sig") if isinstance(content, bytes) else "")
    except ValueError as error:
        raise ProblemFaultError(unrunnable(f"{path} is not valid TOML ({error})")) from None
