"""`go test`."""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence

from haloforge.languages.go import GO
from haloforge.sandbox.process import RunResult
from haloforge.verify.project.runner import (
    UNFINISHED,
    Launch,
    Runner,
    TestResult,
    in_shell,
    inserted,
    json_lines,
)
from haloforge.verify.storage.trees import Tree
from haloforge.verify.workplaces import Workplace

_TEST = re.compile(r"^func Test\w*\(\s*([A-Za-z]\w*) \*testing\.T\s*\)\s*\{", re.M)
_SKIP = r"(?m)^\t\w+\.Skip(?:Now)?\([^()]*\)$"  # gofmt indents a conditional one further
_END = """
defer func() {
    if reason := recover(); reason != nil {
        %(t)s.Error(reason)
    } else if !%(t)s.Failed() && !%(t)s.Skipped() {
        %(t)s.Error("%(token)s at the end of", %(t)s.Name())
    }
}()
"""
_VARIABLES = ("GOPROXY=off", "GOTOOLCHAIN=local", "GOMAXPROCS=2", "CGO_ENABLED=0")
_STATUSES = {"RUN": "", "PASS": "passed", "FAIL": "failed", "SKIP": "skipped"}
_STEP = re.compile(r"(?:===|---) (RUN|PASS|FAIL|SKIP):? +(\S+)")
_MARKED = re.compile(r" at the end of (\S+)$")


class GoTest(Runner):
    name, language = "go test", "go"
    build_failure = re.compile(r"\[(?:build|setup) failed\]")
    assertion = re.compile(r"\A(?!.*^panic: )", re.S | re.M)

    def require(self, place: Workplace) -> str:
        return place.version(GO)

    def launch(
        self,
        arguments: Sequence[str],
        tree: Tree,
        solution_files: Sequence[str],
        place: Workplace,
        token: str,
    ) -> Launch:
        modules = () if "go.mod" in tree else ("GO111MODULE=off",)
        command = ("go", "test", "-json", "-p=1", "-vet=off", "-ldflags=-s -w", *arguments)
        return Launch(in_shell(*_VARIABLES, *modules, *command), tree)

    def read(self, result: RunResult) -> Iterator[TestResult]:
        statuses: dict[str, str] = {}
        output = defaultdict[str, list[str]](list)
        for event in json_lines(result.stdout, dict):
            package, line = event.get("Package"), str(event.get("Output", ""))
            # The text decides, not the events: Go gives these to the wrong test if a solution
            # prints no line end, and older versions pass a test in which the process exits.
            if step := _STEP.search(line):
                statuses[f"{package}.{step[2]}"] = _STATUSES[step[1]]
            elif not line.startswith("=== "):
                marked = _MARKED.search(line)
                output[f"{package}.{marked[1] if marked else event.get('Test')}"].append(line)
        for name, status in statuses.items():
            message = "".join(output[name]) if status else f"panic: {UNFINISHED}"
            yield TestResult.of(name, status, message)

    def unskipped(self, path: str, text: str) -> str:
        return GO.replaced(text, _SKIP, "") if path.endswith("_test.go") else text

    def marked(self, path: str, text: str, token: str) -> str:
        tests = _TEST.finditer(GO.masked(text)) if path.endswith("_test.go") else ()
        return inserted(text, [(t.end(), _END % {"t": t[1], "token": token}) for t in tests])
