"""Downloads the libraries that a CMake project gets through `FetchContent`, since the sandbox has
no network."""

import shutil
from pathlib import Path

from haloforge.environments.installers.tools import copy_project, run_tool
from haloforge.errors import ResourceError
from haloforge.sandbox.places import Places
from haloforge.verify.project.cmake_options import options_for_tests
from haloforge.verify.project.folders import project_files
from haloforge.verify.toolchains.environment import CMAKE_SOURCES

MANIFEST = "CMakeLists.txt"
_DOWNLOADING_COMMANDS = (b"fetchcontent_declare", b"cpmaddpackage")
# This variable makes FetchContent take a library from a folder instead of downloading it.
_SOURCE_VARIABLE = (
    'set(FETCHCONTENT_SOURCE_DIR_%s "${CMAKE_CURRENT_LIST_DIR}/%s" CACHE PATH "Prepared sources")\n'
)
# Most users of the package manager CPM download its script into the build folder. That download is
# skipped if the file is already there with the expected hash.
_COPY_OF_CPM = 'file(COPY "${CMAKE_CURRENT_LIST_DIR}/%s" DESTINATION "${CMAKE_BINARY_DIR}/cmake")\n'


def _uses_fetch_content(project: Path) -> bool:
    names = (name for name in project_files(project) if name.endswith((MANIFEST, ".cmake")))
    texts = ((project / name).read_bytes().lower() for name in names)
    return any(command in text for text in texts for command in _DOWNLOADING_COMMANDS)


def fetch_content(project: Path, scratch: Path, environment: Path, places: Places) -> list[str]:
    """Configures a copy of `project` with its tests turned on, keeps the sources that CMake has
    downloaded in the folder `environment`, and returns the libraries' names.

    Raises InputError if the configuration fails, and ResourceError if CMake is not installed.
    """
    if not _uses_fetch_content(project):
        return []
    manifest = project / MANIFEST
    cmake = places.find("cmake")
    if not cmake:
        raise ResourceError(f"{manifest}: CMake is not installed; run `apt-get install cmake`")
    # Some projects derive their name from that of their folder.
    copy = copy_project(project, scratch / "project" / project.name, keep=())
    build = scratch / "build"
    options = options_for_tests({MANIFEST: manifest.read_bytes()})
    # With a cache, CPM would keep its downloads outside the build folder.
    command = [str(cmake), "-E", "env", "--unset=CPM_SOURCE_CACHE"]
    command += [str(cmake), "-S", str(copy), "-B", str(build), "-Wno-dev", "-Wno-deprecated"]
    run_tool([*command, *options], manifest, copy)
    script = environment / CMAKE_SOURCES
    script.parent.mkdir(exist_ok=True)
    for cpm in sorted(build.glob("cmake/CPM*.cmake")):
        shutil.copyfile(cpm, script.with_name(cpm.name))
        with script.open("a") as file:
            file.write(_COPY_OF_CPM % cpm.name)
    names = []
    for source in sorted(build.glob("_deps/*-src")):
        name = source.name.removesuffix("-src")
        names.append(name)
        target = script.with_name(source.name)
        if not target.exists():  # Another project of the environment may have the same library.
            shutil.copytree(source, target, symlinks=True, ignore=shutil.ignore_patterns(".git"))
            with script.open("a") as file:
                file.write(_SOURCE_VARIABLE % (name.upper(), source.name))
    return names
