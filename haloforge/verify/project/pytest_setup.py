"""Sets up pytest in a sandbox as if it ran in the project's virtual environment.

The module is sent to the sandbox as text, and must run on Python 3.6, because old
projects need that.
"""

import json
import os
import re
import shutil
import site
import sys
import sysconfig
from collections import Counter
from collections.abc import Mapping, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any

BY_POSITION = "--name-cases-by-position"
"""An argument that makes the report name cases by their position, as in `a.py::test@0`."""
CASES = "haloforge-cases"
"""The name under which the `Cases` plugin is registered with pytest."""
LISTED = ".haloforge-listed.json"
"""The name of an optional JSON file with test names. If it exists, only the listed tests are
run."""
_MAX_SHORT_PARAMETER = 100
_UNITTEST_NAME = re.compile(r"(\w+) \(([\w.]+)\)(?: - (.+))?")
"""Matches unittest's name for a test: `method (module.Class)`, and optionally ` - docstring`."""
_TEST_WITH_POSITIONS = re.compile(r"(.*::[^\[]*)@(\d+(?:,\d+)*)")
"""Matches an argument such as `a.py::test@0,3`, and captures the test and the positions."""


class Cases:
    """A pytest plugin that selects the cases of a parametrized test by position, as in
    `a.py::test@0,3`. Positions are needed because a case's id may contain a date or a memory
    address, which differs between runs. `self.arguments` are the command's arguments without the
    positions, as pytest needs them."""

    def __init__(self, arguments: "Sequence[str]") -> None:
        self.__name__ = CASES
        self._names_by_position = BY_POSITION in arguments
        self._wanted: dict[str, set[int]] = {}  # These are the selected positions of each test.
        # This maps each case's id to its test and its position.
        self._positions: dict[str, tuple[str, int]] = {}
        self._counts: Counter[str] = Counter()  # This is the number of cases of each test.
        self.arguments: list[str] = []
        for word in arguments:
            match = _TEST_WITH_POSITIONS.fullmatch(word)
            if match:
                test, positions = match.groups()
                if test not in self._wanted:
                    self.arguments.append(test)
                self._wanted.setdefault(test, set()).update(map(int, positions.split(",")))
            elif word != BY_POSITION:
                self.arguments.append(word)

    def name_of(self, nodeid: str) -> str:
        """Returns the name under which a test is reported: its pytest id, or `test@position`."""
        is_renamed = self._names_by_position and nodeid in self._positions
        return "{}@{}".format(*self._positions[nodeid]) if is_renamed else nodeid

    def pytest_itemcollected(self, item: Any) -> None:
        path, _, name = item.nodeid.partition("::")
        is_parametrized = hasattr(item, "callspec")
        if is_parametrized and item.nodeid not in self._positions:
            test = f"{path}::{name.partition('[')[0]}"
            self._positions[item.nodeid] = test, self._counts[test]
            self._counts[test] += 1

    def pytest_collection_modifyitems(self, items: "list[Any]") -> None:
        for test, wanted in self._wanted.items():
            if items and max(wanted) >= self._counts[test]:
                raise sys.modules["pytest"].UsageError(
                    f"the test command selects {test}@{max(wanted)}, but that test has "
                    f"{self._counts[test]} parametrized cases (@0 is the first); correct the "
                    "test's name or the number after @"
                )
        unwanted = {
            nodeid
            for nodeid, (test, position) in self._positions.items()
            if test in self._wanted and position not in self._wanted[test]
        }
        items[:] = [item for item in items if item.nodeid not in unwanted]


def aliases(test: str) -> "set[str]":
    """Returns all names by which a problem's test lists may refer to this test.

    A name may omit the test's file, package or parameters. SWE-bench cuts a name at its first
    space, and shortens a path in the parameters to its last part. It identifies a unittest test by
    the last line that is printed for it, which is the first line of the test's docstring if there
    is one.
    """
    parts = _UNITTEST_NAME.fullmatch(test)
    if parts:
        method, case, description = parts.groups()
        printed = {f"{method} ({case})", f"{method} ({case}.{method})", description or test}
        return {test, method, f"{case}.{method}", *printed}
    if "::()::" in test:
        # Before version 4, pytest's ids include `()` for the instance of a test class.
        return {test, *aliases(test.replace("::()::", "::"))}
    # For `a.py::test[x y]`, these names are `a.py::test`, `test` and `a.py::test[x`.
    function = test.partition("[")[0]
    bare_function = re.split(r"::|\.", function)[-1]
    first_word = test.partition(" ")[0]
    truncated = first_word if "[" in first_word else test
    up_to_bracket = truncated[: truncated.rindex("]") + 1] if "]" in truncated else truncated
    # SWE-bench shortens a path in a test's name: `test[/a/b/c.txt]` becomes `test[/c.txt]`.
    with_short_path = re.sub(r"\[/[^/].*/", "[/", up_to_bracket)
    return {test, function, bare_function, truncated, with_short_path}


class Listed:
    """A pytest plugin that runs only the tests in the problem's lists, which decide the verdict."""

    def __init__(self) -> None:
        self._names = set(json.loads(Path(LISTED).read_text()))

    def pytest_configure(self, config: Any) -> None:
        config.option.continue_on_collection_errors = True

    def pytest_make_parametrize_id(self, val: object) -> "str | None":
        """Keeps a long string parameter in a test's id if a listed name contains it. Recent
        versions of pytest leave long strings out of ids, but published test lists have them."""
        if not isinstance(val, str) or len(val) <= _MAX_SHORT_PARAMETER:
            return None
        escaped = val.encode("unicode_escape").decode()
        # A listed name may be cut at the parameter's first space (see `aliases`).
        first_word = escaped.partition(" ")[0]
        truncated_endings = (f"[{first_word}", f"-{first_word}")
        is_listed = any(escaped in name or name.endswith(truncated_endings) for name in self._names)
        return escaped if is_listed else None

    def pytest_collection_modifyitems(self, items: "list[Any]") -> None:
        items[:] = [item for item in items if aliases(item.nodeid) & self._names]


class Repeatable:
    """A pytest plugin that makes runs repeatable. It seeds Hypothesis, runs each benchmark only
    once, and turns off pytest-xdist so that the tests stay in this process."""

    def pytest_load_initial_conftests(self, early_config: Any, args: "list[str]") -> None:
        if early_config.pluginmanager.hasplugin("xdist") and "--" not in args:
            args.append("-n0")

    def pytest_cmdline_main(self, config: Any) -> None:
        settings = vars(config.option)
        for name, value in (("hypothesis_seed", "0"), ("benchmark_disable", True)):
            if name in settings:
                settings[name] = settings[name] or value


class Django:
    """A pytest plugin that sets up Django as `manage.py test` does, unless the project or
    pytest-django has already done so."""

    def pytest_sessionstart(self) -> None:
        if not import_module("django.apps").apps.ready:
            import_module("django").setup()
        # The manifest of static files exists only after `collectstatic`. Without it, use the plain
        # storage, as Django's documentation recommends for tests.
        settings = import_module("django.conf").settings
        static = getattr(settings, "STORAGES", {}).get("staticfiles", {})
        manifest = Path(settings.STATIC_ROOT or "", "staticfiles.json")
        if "Manifest" in static.get("BACKEND", "") and not manifest.exists():
            static["BACKEND"] = "django.contrib.staticfiles.storage.StaticFilesStorage"

    def pytest_runtestloop(self, session: Any) -> None:
        utils = import_module("django.test.utils")
        # Django's `setup_test_environment` leaves `saved_data` behind, and must not run twice.
        is_set_up = "pytest_django" in sys.modules or hasattr(utils._TestState, "saved_data")
        if not (is_set_up or session.config.option.collectonly):
            settings = import_module("django.conf").settings
            runner = utils.get_runner(settings)(verbosity=0, interactive=False)
            runner.setup_test_environment()
            runner.setup_databases()


def plugins() -> "list[object]":
    """Returns the pytest plugins that this project needs, apart from `Cases`."""
    django = [Django()] if "DJANGO_SETTINGS_MODULE" in os.environ else []
    return [Repeatable(), *django, *([Listed()] if Path(LISTED).exists() else [])]


def options(arguments: "Sequence[str]") -> "list[str]":
    """Returns the pytest options for every run. Native tracebacks are used because any other style
    parses the whole source file of each frame."""
    cache = Path(os.environ["TMPDIR"], ".pytest_cache")
    cache.mkdir(exist_ok=True)
    caching = [] if "no:cacheprovider" in " ".join(arguments) else ["-o", f"cache_dir={cache}"]
    return ["-q", "--tb=native", "--color=no", *caching]


def import_roots(request: "Mapping[str, Any]") -> "list[str]":
    """Returns the folders to add to `sys.path`: the project's root, as `python -m pytest` would add
    it, and the folders that contain the project's packages."""
    python_path = os.environ.pop("PYTHONPATH", "").split(os.pathsep)
    roots = [
        ".",
        *(path for path in python_path if path != request["libraries"]),
        *request["roots"],
    ]
    return [*dict.fromkeys(str(Path(root).absolute()) for root in roots)]


def activate(request: "Mapping[str, Any]", roots: "Sequence[str]") -> None:
    """Creates and activates a virtual environment, so that child processes can import the same
    modules as this process."""
    # Turn off assertion rewriting for plugins. Its result cannot be cached here, so it would be
    # repeated in every run.
    project_is_pytest = "_pytest" in request["provides_pytest"]
    if not project_is_pytest and "pytest" in sys.modules:
        sys.modules["_pytest.config"].Config._mark_plugins_for_rewrite = lambda *_, **__: None
    venv = Path(os.environ["TMPDIR"], ".python")
    python = Path(sys.executable).resolve()
    packages = venv / "lib/python{}.{}/site-packages".format(*sys.version_info)
    packages.mkdir(parents=True)
    (venv / "bin").mkdir()
    (venv / "pyvenv.cfg").write_text(
        f"home = {python.parent}\ninclude-system-site-packages = false\n"
    )
    pth_lines = [*roots, *sys.path]  # Python adds each line of a .pth file to its search path.
    programs = {}
    libraries = request["libraries"]
    if libraries:
        site.addsitedir(libraries)
        # Tools that inspect code use these folders to tell libraries from the project's code.
        for scheme in vars(sysconfig)["_INSTALL_SCHEMES"].values():
            scheme.update(purelib=libraries, platlib=libraries)
        pth_lines.append(f"import site; site.addsitedir({libraries!r})")
        programs = {path.name: path for path in Path(libraries).glob("bin/*")}
    (packages / "project.pth").write_text("\n".join(pth_lines))
    for name, path in {**programs, "python": python, "python3": python}.items():
        (venv / "bin" / name).symlink_to(path)
    sys.executable = str(venv / "bin/python")
    os.environ["PATH"] = f"{venv}/bin{os.pathsep}{os.environ['PATH']}"
    os.environ.update(request["variables"], PYTHONDONTWRITEBYTECODE="1")
    if project_is_pytest:
        # The project is pytest itself, whose tests check the byte code that it writes.
        sys.dont_write_bytecode = False
        del os.environ["PYTHONDONTWRITEBYTECODE"]


def activate_shell(request_file: str, bundle: str, project: str) -> None:
    """Creates the virtual environment for a shell in which a model works on `project`.

    It prints as JSON the environment variables with which that shell finds its `python` and
    `pytest`. `bundle` is the path of haloforge's own copy of pytest.
    """
    request = json.loads(Path(request_file).read_text())
    sys.path.append(str(Path(bundle).absolute()))
    os.chdir(project)
    activate(request, import_roots(request))
    commands = {"pytest": "python -m pytest"}
    pip = shutil.which("pip", path="/usr/local/bin:/usr/bin")
    if pip:
        # Point pip at this Python. Otherwise it would list the system's packages.
        commands.update(dict.fromkeys(("pip", "pip3"), f"{pip} --python {sys.executable}"))
    for name, command in commands.items():
        program = Path(sys.executable).with_name(name)
        if program.is_symlink():
            program.unlink()
        program.touch(0o755)
        program.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    offline = {"PIP_NO_INDEX": "1", "PIP_DISABLE_PIP_VERSION_CHECK": "1"}
    print(json.dumps({**os.environ, **offline, "PYTHONPATH": ""}))
