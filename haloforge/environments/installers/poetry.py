"""Converts Poetry's dependency tables to standard requirements, which uv can resolve."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from packaging.version import Version

from haloforge.environments.installers.tools import table

# Matches one clause of a constraint, such as `^1.2` or `>= 3`, and captures its operator and
# version.
_CLAUSE = re.compile(
    r"(\^|~=?|[<>=!]=?)?"  # The operator, if there is one.
    r"\s*v?(\d[\w.*+!-]*)"  # The version, such as `1.2.*` or `2.0rc1`.
)
Tables = Mapping[str, Any]


def specifier(constraint: str) -> str:
    """Converts a Poetry version constraint to a PEP 440 specifier. PEP 440 has no "or", so
    alternatives are merged into one range that covers them all."""
    if "|" in constraint:
        alternatives = re.split(r"\|+", constraint)
        ranges = [_CLAUSE.findall(specifier(each)) for each in alternatives]
        lower_bound = _bound(ranges, side=">")
        upper_bound = _bound(ranges, side="<")
        return ",".join([*lower_bound, *upper_bound])
    clauses = []
    for operator, version in _CLAUSE.findall(constraint):
        if operator in ("^", "~"):
            clauses += [f">={version}", f"<{_first_excluded(operator, version)}"]
        else:
            clauses.append(("==" if operator in ("", "=") else operator) + version)
    return ",".join(clauses)


def _first_excluded(operator: str, version: str) -> str:
    """Returns the lowest later version that `^version` or `~version` does not allow.

    `^` allows changes after the first non-zero number, so `^0.2.3` means below 0.3. `~` allows
    changes after the minor version, so `~1.2.3` means below 1.3.
    """
    release = re.split(r"[^\d.]", version)[0]  # This drops a suffix such as `rc1`.
    numbers = [*map(int, re.findall(r"\d+", release))]
    first_nonzero = next((at for at, number in enumerate(numbers) if number), len(numbers))
    minor_index = 1
    last_fixed = min(first_nonzero if operator == "^" else minor_index, len(numbers) - 1)
    incremented = [*numbers[:last_fixed], numbers[last_fixed] + 1]
    return ".".join(map(str, incremented))


def _bound(ranges: list[list[tuple[str, str]]], side: str) -> list[str]:
    """Returns the lower (`>`) or upper (`<`) bound that covers all `ranges`, as a list of one
    clause. The list is empty if any range is unbounded on that side. Each range is a list of
    (operator, version) clauses."""
    bounds = []
    for clauses in ranges:
        # As a bound, `==1.2` becomes `>=1.2` or `<=1.2`.
        range_bounds = [
            (Version(version.removesuffix(".*")), operator.replace("==", f"{side}="))
            for operator, version in clauses
            if _is_bound(operator, version, side)
        ]
        if not range_bounds:
            return []
        bounds += range_bounds
    version, operator = min(bounds) if side == ">" else max(bounds)
    return [f"{operator}{version}"]


def _is_bound(operator: str, version: str, side: str) -> bool:
    """Returns whether a clause limits versions from below (`>`) or from above (`<`)."""
    if operator == "==":
        # An exact version is a bound on both sides, but `==1.*` is only a lower bound.
        return side == ">" or "*" not in version
    return side in operator


def requirements(dependencies: Tables, optional: bool = False) -> list[str]:
    """Returns the requirements in a Poetry dependency table. Optional dependencies are included
    only with `optional`."""
    return [
        _requirement(name, each)
        for name, each in _entries(dependencies)
        if name != "python" and (optional or not each.get("optional"))
    ]


def python_of(tool: Tables) -> str:
    """Returns the Python versions that the project allows, as a PEP 440 specifier."""
    return specifier(table(tool, "poetry", "dependencies").get("python", ""))


def groups(tool: Tables) -> dict[str, list[str]]:
    """Returns the requirements of each dependency group, such as `dev` or `test`."""
    return {name: requirements(dependencies) for name, dependencies in _groups(tool).items()}


def extras(tool: Tables) -> dict[str, list[str]]:
    """Returns the requirements of each extra. Poetry lists only their names, which refer to the
    main dependencies."""
    known = table(tool, "poetry", "dependencies")
    return {
        extra: requirements({name: known[name] for name in names if name in known}, optional=True)
        for extra, names in table(tool, "poetry", "extras").items()
    }


def sources(tool: Tables) -> list[Tables]:
    """Returns the TOML table of each Poetry dependency. Such a table may name a local path."""
    tables = (table(tool, "poetry", "dependencies"), *_groups(tool).values())
    return [each for dependencies in tables for _, each in _entries(dependencies)]


def _groups(tool: Tables) -> dict[str, Tables]:
    """Returns each group's dependency table. The older table `dev-dependencies` joins `dev`."""
    group_tables = table(tool, "poetry", "group")
    dependencies = {name: table(group, "dependencies") for name, group in group_tables.items()}
    dev_dependencies = table(tool, "poetry", "dev-dependencies") | dependencies.get("dev", {})
    return dependencies | {"dev": dev_dependencies}


def _entries(dependencies: Tables) -> Iterator[tuple[str, Tables]]:
    """Yields each dependency's name with its table. A plain string is a version, and a list holds
    several tables."""
    for name, value in dependencies.items():
        for each in value if isinstance(value, list) else [value]:
            yield name, {"version": each} if isinstance(each, str) else each


def _requirement(name: str, spec: Tables) -> str:
    """Converts a dependency's table to a requirement, such as `name[extra]>=1 ; marker`."""
    text = name + (f"[{','.join(spec['extras'])}]" if spec.get("extras") else "")
    if "git" in spec:
        revisions = (f"@{spec[key]}" for key in ("rev", "ref", "tag", "branch") if key in spec)
        # Convert `git@host:path` to `ssh://git@host/path`.
        address = re.sub(r"^(\w+@[^:/]+):", r"ssh://\1/", spec["git"].removeprefix("git+"))
        text += f" @ git+{address}{next(revisions, '')}"
        text += f"#subdirectory={spec['subdirectory']}" if "subdirectory" in spec else ""
    elif location := spec.get("url") or spec.get("path"):
        text += f" @ {location}"
    else:
        text += specifier(spec.get("version", ""))
    markers = [f"({spec['markers']})"] if "markers" in spec else []
    markers += [f"sys_platform == '{spec['platform']}'"] if "platform" in spec else []
    for operator, version in _CLAUSE.findall(specifier(spec.get("python", ""))):
        variable = "python_full_version" if version.count(".") > 1 else "python_version"
        markers.append(f"{variable} {operator} '{version}'")
    return f"{text} ; {' and '.join(markers)}" if markers else text
