"""Works out the pytest command that runs a project's tests.

The project is not installed, so this module also supplies what an installation would:
import paths and package metadata.
"""

import configparser
import re
import shlex
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Any

Files = Mapping[str, bytes]
# The files that may configure pytest, in the order of their priority, each with pytest's section.
_CONFIG_SECTIONS = {
    **dict.fromkeys(("pytest.toml", ".pytest.toml", "pytest.ini", ".pytest.ini"), "pytest"),
    "pyproject.toml": "pytest",
    "tox.ini": "pytest",
    "setup.cfg": "tool:pytest",
}
_DROPPED_OPTION = re.compile(
    r"-[nr].*|-[vxqsl]+"  # Short options, such as `-n4`, `-ra` or `-vv`.
    # The long options are matched by the start of their names.
    r"|--(?:(?:no-)?cov"  # Coverage.
    r"|numprocesses|maxprocesses|dist|tx|forked"  # Parallel runs.
    r"|maxfail|exitfirst"  # Stopping early.
    r"|junit|html|self-contained|json-report|durations|tb|color|verbos|capture"  # Output.
    r"|pdb|reruns|random"  # Debugging, retries and shuffling.
    r"|flake|mypy|black|ruff|pylint|isort|pep8|pyc?o?d\w+style"  # Linters.
    r"|pyargs|[lfn]f$|\w+-first|testmon).*"  # The choice and order of tests, such as `--lf`.
)
"""Matches the pytest options that are dropped from a project's `addopts`."""
# Matches the options whose value may look like a test path, such as `--ignore docs`.
_TAKES_PATH = re.compile(
    r"-[pckm]"  # A plugin, a config file, or an expression that selects tests.
    r"|--(?:ignore.*|deselect|rootdir|cov(?:-config)?|\w+-glob|\w*dir)"
)
_DJANGO = "DJANGO_SETTINGS_MODULE"
# Captures Django's settings module in `DJANGO_SETTINGS_MODULE=app.settings` or `--ds=app.settings`.
_DJANGO_SETTINGS = re.compile(
    rf"""(?:{_DJANGO}['"\]\s]*[,=]"""  # The variable, also in `environ[...] =` or `setdefault`.
    r"|--settings[= ]|--ds[= ])"  # Or the option of Django or of pytest-django.
    r"""\s*['"]?([\w.]+)"""  # The module's name, which may be quoted.
)
# Captures a folder, one or two levels deep, that is a project of its own, such as `libs/core/`.
_CODE_FOLDER = r"(?:(?!tests?/|docs?/|examples?/)[^/]+/)"  # Any folder but these three.
_MANIFEST = r"(?:pyproject\.toml|setup\.py)"
_SUBPROJECT = re.compile(rf"({_CODE_FOLDER}{{1,2}}){_MANIFEST}")
# Matches the definition of a unittest class, such as `class Parsing(unittest.TestCase)`.
_TEST_CASE_CLASS = re.compile(rb"(?m)^class \w+\(.*TestCase")
# Matches the usual names of test files, such as `test_io.py` and `io_test.py`.
_TEST_FILE = re.compile(r"(?:.*/)?(test[^/]*|[^/]*_tests?)\.py")
# These capture the value in lines of any manifest, such as `name = "pkg"` and `Version: 1.2`.
_BEFORE_VALUE = r"\s*[:=]\s*['\"]?"
_NAME_LINE = re.compile(rf"(?mi)^\s*name{_BEFORE_VALUE}([\w.-]+)")
_VERSION_LINE = re.compile(rf"(?mi)^\s*version{_BEFORE_VALUE}(\d[\w.+]*)")


def commands(files: Files) -> list[list[str]]:
    """Returns the test commands to try in turn: the project's own command, one that also finds the
    tests that unittest would find, and one for doctests.

    All use `--assert=plain`, because rewriting the assertions of a large file takes longer than
    most of its tests.
    """
    config_file, settings = _configuration(files)
    subprojects = _subprojects(files)
    command = [*_variables(files, settings, subprojects), "pytest", "--assert=plain", "--rootdir=."]
    if config_file:
        command += ["-c", config_file]
    options, _ = _split_addopts(files, settings)
    # The project's `addopts` is cleared, and only the options that matter are given again.
    command += ["-o", "addopts=", "-p", "no:randomly", *options]
    if len(subprojects) > 1 and "--import-mode" not in " ".join(command):
        # In a repository with several packages, their test files may have the same names.
        command.append("--import-mode=importlib")
    test_files = {path: text for path, text in files.items() if re.search(r"test.*\.py$", path)}
    # Pytest would miss unittest classes in files with unusual names, so those files are listed.
    unusual_test_files = [
        path
        for path in sorted(test_files)
        if _TEST_CASE_CLASS.search(test_files[path]) and not _TEST_FILE.fullmatch(path)
    ]
    unusual_names = shlex.join(unusual_test_files)
    unittest_command = [
        *command,
        "-o",
        f"python_files=test*.py *_test.py *_tests.py {unusual_names}".strip(),
    ]
    uses_pytest = config_file or any(b"pytest" in text for text in test_files.values())
    has_doctests = any(b">>> " in text for path, text in files.items() if path.endswith(".py"))
    doctest_commands = (
        [[*command, "--doctest-modules", "--ignore=setup.py"]] if has_doctests else []
    )
    own_commands = [command] if uses_pytest else []
    return [*own_commands, unittest_command, *doctest_commands]


def default_paths(files: Files) -> list[str]:
    """Returns the test paths that the project's `addopts` names."""
    _, settings = _configuration(files)
    _, paths = _split_addopts(files, settings)
    return paths


def support_files(files: Files) -> dict[str, bytes]:
    """Returns the package metadata files that installing the project would create. Many packages
    read their version from this metadata."""
    # Nothing is added if the project has such metadata already.
    if any(re.fullmatch(r"(?:src/)?[^/]*\.(?:egg|dist)-info/.*", path) for path in files):
        return {}
    sources = ("PKG-INFO", "pyproject.toml", "setup.cfg", "setup.py")
    project = _tables(files, "pyproject.toml").get("project", {})
    # The values in `[project]` come first, so that the searches below find them first.
    text = "".join(f"{key}={project[key]}\n" for key in ("name", "version") if key in project)
    text += "\n".join(_text(files, name) for name in sources)
    name = _NAME_LINE.search(text)
    version = _VERSION_LINE.search(text)
    if not name:
        return {}
    number = version[1] if version else "0.0.0"
    entry_points = ""
    for group, entries in project.get("entry-points", {}).items():
        entry_points += f"[{group}]\n"
        entry_points += "".join(f"{key} = {value}\n" for key, value in entries.items())
    contents = {
        "METADATA": f"Metadata-Version: 2.1\nName: {name[1]}\nVersion: {number}\n",
        "entry_points.txt": entry_points,
    }
    folder = f"{re.sub('[-.]', '_', name[1])}-{number}.dist-info"
    return {f"{folder}/{file}": content.encode() for file, content in contents.items() if content}


def required_python(files: Files) -> str:
    """Returns the project's required Python version as the project states it, or an empty
    string."""
    text = "\n".join(_text(files, name) for name in ("pyproject.toml", "setup.cfg", "setup.py"))
    # This matches lines such as `requires-python = ">=3.9"`.
    found = re.search(
        r"(?m)(?:requires-python|python_requires|^python)\s*=\s*['\"]?([^'\"\n]+)", text
    )
    return found[1] if found else ""


def _text(files: Files, name: str) -> str:
    return files.get(name, b"").decode("utf-8-sig", errors="replace")


def _tables(files: Files, name: str) -> dict[str, Any]:
    """Parses a TOML or INI file into its sections. An invalid file gives no sections here, because
    pytest reports the error later."""
    with suppress(tomllib.TOMLDecodeError, configparser.Error):
        if name.endswith(".toml"):
            return tomllib.loads(_text(files, name))
        parser = configparser.ConfigParser(interpolation=None, strict=False)
        parser.read_string(_text(files, name))
        return {section: dict(parser[section]) for section in parser.sections()}
    return {}


def _configuration(files: Files) -> tuple[str, dict[str, Any]]:
    """Returns the name of the file that configures pytest, and pytest's settings in that file."""
    for name, section in _CONFIG_SECTIONS.items():
        tables = _tables(files, name)
        # In pyproject.toml, the settings are nested in `tool.pytest` or `tool.pytest.ini_options`.
        if (settings := tables.get("tool", tables).get(section)) is not None:
            return name, settings.get("ini_options", settings)
    return "", {}


def _split_addopts(files: Files, settings: Mapping[str, Any]) -> tuple[list[str], list[str]]:
    """Returns the options in `addopts` that affect what the tests do, and the paths in
    `addopts`."""
    addopts = settings.get("addopts", "")
    project_paths = {str(each) for name in files for each in (name, *PurePosixPath(name).parents)}
    options = []
    paths = []
    previous_word = ""
    with suppress(ValueError):  # `shlex` raises this for an unclosed quotation mark.
        for word in shlex.split(addopts) if isinstance(addopts, str) else addopts:
            is_option = word.startswith("-")
            is_path = str(PurePosixPath(word)) in project_paths
            if is_path and not _TAKES_PATH.fullmatch(previous_word):
                paths.append(word)
            # An option's value is dropped together with the option before it.
            elif not _DROPPED_OPTION.fullmatch(word if is_option else previous_word):
                options.append(word)
            previous_word = word
    return options, paths


def _subprojects(files: Files) -> list[str]:
    return sorted({match[1] for match in map(_SUBPROJECT.fullmatch, files) if match})


def _variables(
    files: Files, settings: Mapping[str, Any], subprojects: Sequence[str]
) -> Iterator[str]:
    """Yields the environment variables that the tests need, as NAME=VALUE: Django's settings
    module, and a PYTHONPATH under which the project can be imported without installing it."""
    folders = {f"{each}/" for name in files for each in PurePosixPath(name).parents}
    roots = [f"{top}src/" if f"{top}src/" in folders else top for top in subprojects]
    roots += [top for top in ("lib/", "python/") if top in folders]
    if django := _django_settings(files, settings):
        module, launch_file = django
        yield f"{_DJANGO}={module}"
        # The settings module is imported relative to the folder of the file that names it.
        if "/" in launch_file:
            roots.append(launch_file.rpartition("/")[0] + "/")
    # A folder with an `__init__.py` is a package itself, so it does not belong on the path.
    import_paths = [root.rstrip("/") for root in roots if f"{root}__init__.py" not in files]
    if import_paths:
        yield f"PYTHONPATH={':'.join(import_paths)}"


def _django_settings(files: Files, pytest_settings: Mapping[str, Any]) -> tuple[str, str] | None:
    """Returns Django's settings module and the file that names it. Returns None if no file names
    one, or if pytest's settings or a `conftest.py` already configure Django."""
    if re.search(rf"(?i){_DJANGO}|--ds\b", str(pytest_settings)):
        return None
    for name, text in files.items():
        if name.endswith("conftest.py") and b"settings.configure(" in text:
            return None
    manage_scripts = [name for name in files if re.fullmatch(r"(?:[^/]+/)?manage\.py", name)]
    launch_files = (
        "tox.ini",
        "runtests.py",
        "tests/runtests.py",
        *sorted(manage_scripts, key=len),
        "Makefile",
    )
    for name in launch_files:
        if match := _DJANGO_SETTINGS.search(_text(files, name)):
            return match[1], name
    return None
