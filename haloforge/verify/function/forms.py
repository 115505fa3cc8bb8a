"""The entry point of the tests' sandbox. It runs a Python test file as the usual runners would.

pytest and unittest import the file and run the tests that it defines. `python tests.py` runs the
file's statements, including those under `if __name__ == "__main__"`. If these two ways differ, the
file is run once in each way, each time with a new process for the solution.

The solution runs in another sandbox. A `Tester` reports the results to the judge, and
its `client` sends calls to the solution.

The arguments are JUDGE (`function` or `pytest`), ENTRY_POINT (the function under test), CPU_S (the
tests' CPU limit) and REPLY_BYTES (the size limit of the solution's replies). A further argument
`script` runs the file as a script.
"""

from __future__ import annotations

import ast
import os
import re
import resource
import signal
import sys
from collections.abc import Callable, Iterator
from importlib import import_module
from types import CoroutineType, ModuleType
from typing import Any

from haloforge.verify.function.client import SolutionLost
from haloforge.verify.function.collection import Collection, Test, count_named
from haloforge.verify.function.patches import Patches, module_named
from haloforge.verify.function.reading import GIVEN, PYTEST, TESTS
from haloforge.verify.function.references import is_remote
from haloforge.verify.function.tester import BrokenTestsError, Tester
from haloforge.verify.function.unittest_tests import (
    disable_runner_main,
    make_runners_raise,
    run_cases,
)

# Matches a statement that starts a test runner, such as `unittest.main()`.
STARTS_RUNNER = re.compile(r"(?:sys\.exit\(|raise SystemExit\()?(?:unittest|pytest)\.main\(")


def run_tests(tester: Tester) -> None:
    """Runs the file's statements, then the tests that they have defined, and reports each."""
    tree = tester.client.reading.tree
    source = tester.client.reading.source
    num_asserts = sum(isinstance(node, ast.Assert) for node in tree.body)
    # Tests in the style of HumanEval define `check(candidate)`, which the judge must call.
    calls_check = tester.implicit_imports and has_check(tree, tester.entry_point)
    # The number of tests is estimated first, in case the solution fails before they are collected.
    estimate = num_asserts + int(calls_check) + count_named(tree.body)
    tester.report(total=estimate or 1)
    if not tester.start():  # The solution did not compile or could not be imported.
        return
    # A file that defines no test functions or test cases is run only as a script.
    defines_tests = re.search(r"\bdef\s+test|TestCase", source) is not None
    module = new_module(tester, "tests" if defines_tests else "__main__")
    # The file's own calls of `unittest.main()` and `pytest.main()` must do nothing.
    disable_runner_main(source, ("unittest", "pytest"))
    if not run_statements(tester, vars(module)):
        return
    run_collected(tester, module, calls_check)
    if defines_tests and any(map(is_main_block, tree.body)):
        # This asks the judge to run the file again, as a script.
        tester.report(script=True)
    elif not tester.recorded:  # The file has no separate tests, so it counts as one test.
        tester.expect(1)  # `expect` announces how many more tests will be reported.
        tester.record("tests", None)


def run_script(tester: Tester) -> None:
    """Runs the file as `python tests.py` does. Only a failure is reported, since the tests have
    been counted already."""
    if tester.start():
        module = new_module(tester, "__main__")
        disable_runner_main(tester.client.reading.source, ("pytest",))
        run_statements(tester, vars(module), counted=False)


def new_module(tester: Tester, name: str) -> ModuleType:
    """Creates the module in which the tests run, with the names that they use but do not define."""
    module = ModuleType(name)
    module.__file__ = os.path.abspath(TESTS)
    sys.modules["tests"] = sys.modules["__main__"] = module
    sys.argv = [TESTS]
    if tester.implicit_imports:  # The tests may use the solution's names without importing them.
        add_free_names(tester, vars(module))
    # Test runners that the file starts must raise an error if a test fails.
    make_runners_raise(tester.client.reading.source)
    # Patches that the tests make, such as `patch("time.sleep")`, are repeated for the solution.
    tester.client.patches = Patches(tester.client)
    if tester.given:  # These are helper functions from the prompt, which the tests use.
        error = attempt(exec, compile(tester.given, GIVEN, "exec"), vars(module))
        if error is not None:
            tester.record("the prompt's helpers", error)
    return module


def run_statements(tester: Tester, names: dict[str, Any], counted: bool = True) -> bool:
    """Runs the top-level statements of the test file. If `counted` is true, each `assert` is
    reported as a test. Returns whether more tests can be run."""
    for node, code in statements(tester.client.reading.tree):
        is_test = counted and isinstance(node, ast.Assert)
        error = attempt(exec, code, names)
        # The tests may end early with status 0. An exit that comes from the solution (`is_remote`)
        # is a failure whatever its status, because it would skip the remaining tests.
        if isinstance(error, SystemExit) and not (error.code or is_remote(error)):
            break  # The script has exited normally.
        if is_test or error is not None:
            tester.record(f"line {node.lineno}", error)
        has_setup_failed = error is not None and not is_test
        if tester.client.lost or has_setup_failed:
            return False  # The rest of the file may depend on this statement.
    return True


def run_collected(tester: Tester, module: ModuleType, check: bool) -> None:
    """Runs all tests that the module defines. If `check` is true, it also calls the module's
    `check(candidate)`."""
    names = vars(module)
    collection = Collection(names, tester.client.reading.tree)
    if collection.needs_pytest and not os.path.exists(PYTEST):
        # The judge must start again with pytest in the sandbox.
        tester.report(needs_pytest=True)
        os._exit(0)
    tests: list[Test] = []
    if not collection.needs_pytest:  # Otherwise pytest runs the plain test functions.
        tests.extend(collection.functions)
    tests.extend(collection.others)  # These are test methods that no runner would collect.
    # A `check` that needs more arguments than the candidate is a helper that the file calls itself.
    if check and not collection.is_helper("check", names.get("check"), given=1):
        tests.insert(0, ("check", lambda: names["check"](candidate(tester))))
    tester.expect(len(tests))
    for name, test in tests:
        error = attempt(test)
        raised_skip_test = error and type(error).__module__ == "unittest.case"
        if raised_skip_test:
            tester.skip(name)
        else:
            tester.record(name, error)
        if tester.client.lost:
            return
    if collection.needs_pytest:
        import_module("pytest_tests").run(tester, collection)
    # pytest has already run any unittest cases, but it ignores a `load_tests` function.
    if collection.has_cases and (not collection.needs_pytest or "load_tests" in names):
        run_cases(tester, module)


def is_main_block(node: ast.stmt) -> bool:
    """Returns whether a statement depends on `__name__` and does more than start a test runner."""
    condition = node.test if isinstance(node, ast.If) else node
    reads_module_name = any(getattr(part, "id", "") == "__name__" for part in ast.walk(condition))
    if not reads_module_name:
        return False
    only_starts_runner = isinstance(node, ast.If) and all(
        isinstance(each, ast.Import) or STARTS_RUNNER.match(ast.unparse(each)) for each in node.body
    )
    return not only_starts_runner


def has_check(tree: ast.Module, entry_point: str) -> bool:
    """Returns whether the tests define a `check(candidate)` that the judge must call. Without an
    entry point, the judge calls it only if the tests do not."""
    called = {getattr(node.func, "id", "") for node in ast.walk(tree) if isinstance(node, ast.Call)}
    defined = {getattr(node, "name", "") for node in tree.body}
    return "check" in defined and (bool(entry_point) or "check" not in called)


def candidate(tester: Tester) -> Any:
    """Returns the argument for `check`, which is the entry point or else the last function that the
    solution defines."""
    # An entry point is a name, or a method such as `Solution().solve`.
    name, _, method = tester.entry_point.partition("().")
    solution = tester.client.solution
    target = getattr(solution, name) if name else tester.client.ask("function", solution)
    return getattr(target(), method) if method else target


def add_free_names(tester: Tester, namespace: dict[str, Any]) -> None:
    """Adds the names that the tests use but do not define to `namespace`, from the solution.
    Modules are imported locally instead, because a test that uses `math.isclose` must not get the
    solution's `math`."""
    used_with_dot = {
        node.value.id
        for tree in (tester.client.reading.tree, ast.parse(tester.given))
        for node in ast.walk(tree)
        if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name)
    }
    for name in tester.names:
        may_be_module = name in used_with_dot and name != tester.entry_point
        module = module_named(name) if may_be_module else None
        if module and module.__spec__:  # The proxy for the solution's module has no `__spec__`.
            namespace[name] = module
            continue
        try:
            namespace[name] = getattr(tester.client.solution, name)
        except Exception:  # The solution's `__getattr__` may raise any exception.
            tester.missing.add(name)


def statements(tree: ast.Module) -> Iterator[tuple[ast.stmt, Any]]:
    """Yields each top-level statement with its code object, which is compiled with the file's `from
    __future__` imports."""
    futures: list[ast.stmt] = []
    for node in tree.body:
        if isinstance(node, ast.ImportFrom) and node.module == "__future__":
            futures.append(node)
        part = ast.Module([*futures, node], [])
        yield node, compile(part, TESTS, "exec", dont_inherit=True)


def attempt(action: Callable[..., Any], *operands: Any) -> BaseException | None:
    """Calls `action`, and returns the exception that it raised, or None. If `action` returns a
    coroutine, the coroutine is run too."""
    try:
        result = action(*operands)
        if isinstance(result, CoroutineType):
            import asyncio  # asyncio is rarely needed and slow to import.

            asyncio.run(result)
    except BaseException as error:
        return error
    return None


def read(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def main() -> None:
    judge, entry_point, cpu_s, reply_bytes, *script_flag = sys.argv[1:]
    # The solution's deadline limits how long the tests wait. This CPU limit bounds the work that
    # the solution's results can cause in the tests' process.
    resource.setrlimit(resource.RLIMIT_CPU, (int(cpu_s), int(cpu_s) + 1))
    tester = Tester(read(TESTS), entry_point, int(reply_bytes), read(GIVEN))
    # For the `pytest` judge, the entry point is the name of the solution's module.
    if judge == "pytest":
        if entry_point:
            tester.modules.add(entry_point)
        tester.entry_point = ""
        tester.implicit_imports = False
    if os.path.exists(PYTEST):  # The judge has provided pytest as a zip file.
        sys.path[:0] = [PYTEST, ""]
    # Tests may limit a call's time with an alarm. The handler allows extra time on a busy machine.
    signal.signal(signal.SIGALRM, tester.client.on_alarm)
    try:
        if script_flag:
            run_script(tester)
        else:
            run_tests(tester)
        tester.end()
    except SolutionLost as error:
        # The solution's process was lost outside a test, such as while its names were looked up.
        tester.record_crash("look-up", error)
        tester.end()
    except BrokenTestsError as error:
        tester.report(broken=str(error))
    os._exit(0)
