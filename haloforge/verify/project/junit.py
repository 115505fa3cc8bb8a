"""The test runner for Java. It compiles all Java files of a project and runs JUnit's console
launcher, without Maven or Gradle.

A solution could forge JUnit's report. A pass is therefore confirmed by a second run, in which
`marked` makes each test throw a secret token at its end. Only a test that really reached its end
can then show the token.
"""

import re
import shlex
from collections.abc import Iterator, Sequence
from xml.etree import ElementTree

from haloforge.errors import ResourceError
from haloforge.languages.java import JAVA, JVM
from haloforge.sandbox.process import RunResult
from haloforge.verify.project.runner import (
    JUDGE_FOLDER,
    Launch,
    Runner,
    TestResult,
    with_insertions,
    with_tmpdir,
)
from haloforge.verify.storage.trees import Tree
from haloforge.verify.toolchains import environment
from haloforge.verify.workplaces import Workplace

_TEST_METHOD = re.compile(
    r"@(?:[\w.]+\.)?(?:Parameterized|Repeated)?Test\b"  # The annotation, perhaps with its package.
    r"[^;]{0,4000}?"  # Further annotations and modifiers.
    r"\bvoid\s+\w+\s*\([^{;]{0,600}\{"  # The method's name, its parameters and its brace.
)
"""Matches a test from its annotation to its opening brace, as in `@Test void adds() {`."""
_SKIP_ANNOTATION = r"@(?:[\w.]+\.)?(?:Disabled|Ignore)\b(?:\([^)]*\))?"
"""Matches `@Disabled` or `@Ignore`, with any reason in parentheses."""
_SELECTOR_OPTION = re.compile(r"--select-|--scan-|-[cmp]$")
"""Matches the launcher's options that choose tests. Without one, all classes are scanned."""
# This script compiles the sources, runs the tests, and prints JUnit's XML reports. All other output
# goes to standard error. `JVM` holds the options for the Java virtual machine.
_SCRIPT = f"""
javac {" ".join(f"-J{option}" for option in JVM)} -encoding UTF-8 -d .classes \\
  @{JUDGE_FOLDER}/sources >&2 \\
  || {{ echo "javac failed" >&2; exit 1; }}
java {" ".join(JVM)} -ea -cp ".classes:src/main/resources:src/test/resources:$CLASSPATH" \\
  org.junit.platform.console.ConsoleLauncher --details=none --reports-dir=.reports "$@" >&2
status=$?
cat .reports/*.xml && exit $status
"""


class JUnit(Runner):
    name = "junit"
    language = "java"
    # These patterns recognize code that does not compile, and a failed assertion (not a crash).
    build_failure = re.compile(r"^javac failed$", re.M)
    assertion = re.compile("Assertion|ComparisonFailure|MultipleFailures")

    def require(self, place: Workplace) -> str:
        """Returns Java's version. Raises ResourceError if JUnit's console launcher is missing."""
        libraries = place.environment
        jars = [*(libraries.folder / environment.JAVA).glob("*.jar")] if libraries else []
        if not any("junit-platform-console" in jar.name for jar in jars):
            raise ResourceError(
                "JUnit needs an environment with its console launcher: run `halo-forge env prepare "
                "NAME junit-platform-console-standalone.jar` and set verify.environment=NAME"
            )
        return place.version(JAVA)

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        """Returns the command that compiles and tests the project. The list of source files is
        added to the project as an argument file for javac."""
        sources = [n for n in tree if n.endswith(".java") and not n.endswith("module-info.java")]
        tree = {**tree, f"{JUDGE_FOLDER}/sources": "\n".join(map(shlex.quote, sources)).encode()}
        scan = () if any(map(_SELECTOR_OPTION.match, arguments)) else ("--scan-classpath=.classes",)
        return Launch(
            with_tmpdir("/bin/sh", "-c", _SCRIPT, "junit", *scan, *arguments), tree, "java"
        )

    def read(self, result: RunResult) -> Iterator[TestResult]:
        for case in cases_in(result.stdout):
            name = f"{case.get('classname')}.{case.get('name')}"
            failure = next((each for each in case if each.tag in ("failure", "error")), None)
            if failure is not None:
                message = f"{failure.get('type')}: {failure.get('message', '')}"
                yield TestResult.of(name, "failed", message)
            else:
                yield TestResult(name, "passed" if case.find("skipped") is None else "skipped")

    def unskipped(self, path: str, text: str) -> str:
        """Returns a file's text without the annotations that disable tests."""
        return JAVA.replaced(text, _SKIP_ANNOTATION, "") if path.endswith(".java") else text

    def marked(self, path: str, text: str, token: str) -> str:
        """Returns a file's text in which each test method throws `token` at its end."""
        if not path.endswith(".java"):
            return text
        additions = []
        for head, end in JAVA.blocks(text, _TEST_METHOD):
            # Wrap the test's body in `if (true)`, so that javac does not reject the added `throw`
            # as unreachable.
            failure = f' }} throw new java.lang.AssertionError("{token}"); '
            additions += [(head.end(), " if (true) { "), (end - 1, failure)]
        return with_insertions(text, additions)


def cases_in(output: bytes) -> Iterator[ElementTree.Element]:
    """Yields the test cases of all valid JUnit XML reports in the output."""
    for document in output.split(b"<?xml")[1:]:
        try:
            # Remove any DOCTYPE, so that no XML entities can expand and exhaust the memory.
            suite = ElementTree.fromstring(b"<?xml" + document.replace(b"<!DOCTYPE", b""))
        except (ElementTree.ParseError, ValueError, LookupError):
            continue
        yield from suite.iter("testcase")
