"""Wheels for uv, so that tests need no registry."""

import zipfile
from importlib.metadata import distribution

TOOLS = ("pytest", "pluggy", "iniconfig", "packaging", "pygments", "setuptools")


def write_wheel(folder, name, version, files, requires=()):
    about = f"{name}-{version}.dist-info"
    lines = ["Metadata-Version: 2.1", f"Name: {name}", f"Version: {version}"]
    files = files | {
        f"{about}/METADATA": "\n".join([*lines, *(f"Requires-Dist: {each}" for each in requires)]),
        f"{about}/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        f"{about}/RECORD": "",
    }
    with zipfile.ZipFile(path := folder / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
        for member, content in files.items():
            wheel.writestr(member, content)
    return path


def offline_registry(folder):
    """Packs the installed pytest and setuptools. With the returned variables uv uses only these."""
    for name, each in zip(TOOLS, map(distribution, TOOLS), strict=True):
        paths = (path for path in each.files if path.parts[0] != ".." and path.suffix != ".pyc")
        requires = [line for line in each.requires or () if ";" not in line]
        write_wheel(folder, name, each.version, {str(p): p.read_binary() for p in paths}, requires)
    (folder / "uv.toml").write_text(f'no-index = true\nfind-links = ["{folder}"]\noffline = true')
    return {"UV_CONFIG_FILE": str(folder / "uv.toml"), "UV_CACHE_DIR": str(folder / "cache")}
