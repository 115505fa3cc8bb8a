"""Records the commands, flags, settings and routes of a release.

    python -m tests.tools.record_release CHECKOUT tests/released/COMMIT

`interface.txt` gets a line for each command with its flags, and one each for the settings and the
routes.
"""

import os
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import click

ROUTE = re.compile(r'\bapp\.(get|post)\("(/[^"]*)"')


def commands(command, path):
    """The flags of a command and of those below it, each with its choices."""
    flags = []
    for parameter in command.params:
        if isinstance(parameter, click.Argument):
            flags.append(parameter.name.upper())
            continue
        choices = getattr(parameter.type, "choices", ())
        for flag in (*parameter.opts, *parameter.secondary_opts):
            flags += [flag, *(f"{flag}={choice}" for choice in choices)]
    yield path, flags
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from commands(command.get_command(context, name), f"{path} {name}")


def settings(model, above=""):
    for name, field in model.model_fields.items():
        yield above + name
        if hasattr(field.annotation, "model_fields"):
            yield from settings(field.annotation, f"{above}{name}.")


def interface():
    """What users of the imported haloforge can type, by where they type it."""
    found = dict(commands(import_module("haloforge.cli.main").cli, "halo-forge"))
    found["settings"] = [*settings(import_module("haloforge.config").Settings)]
    # From the source, since the server's application takes half a minute to import.
    ingress = Path(import_module("haloforge.serve").__file__).with_name("ingress.py").read_text()
    found["routes of serve"] = [f"{verb.upper()}:{path}" for verb, path in ROUTE.findall(ingress)]
    routes = import_module("haloforge.view.server").build(None, None).router.routes()
    found["routes of view"] = [f"{route.method}:{route.resource.canonical}" for route in routes]
    return found


def main(checkout, folder):
    with (folder / "interface.txt").open("w") as file:  # in a process that imports the release
        there = os.environ | {"PYTHONPATH": str(checkout)}
        subprocess.run([sys.executable, __file__], env=there, stdout=file, check=True)


if __name__ == "__main__":
    if sys.argv[1:]:
        main(*(Path(argument).resolve() for argument in sys.argv[1:]))
    else:
        for where, words in interface().items():
            print(f"{where}: {' '.join(words)}")
