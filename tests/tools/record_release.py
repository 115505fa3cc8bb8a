"""Records the names, commands, flags, settings and routes of a release.

    python -m tests.tools.record_release CHECKOUT tests/released/COMMIT

`names.txt` gets a line for each module, with its functions, classes and fields. `interface.txt`
gets a line for each command with its flags, and one each for the settings and the routes.
"""

import ast
import os
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import click

ROUTE = re.compile(r'\bapp\.(get|post)\("(/[^"]*)"')


def signature(function):
    """Such as `(a,b=,*,c=)`, in which `=` marks a default."""
    given = function.args
    positional = [each.arg for each in (*given.posonlyargs, *given.args)]
    required = len(positional) - len(given.defaults)
    parts = positional[:required] + [f"{name}=" for name in positional[required:]]
    named = zip(given.kwonlyargs, given.kw_defaults, strict=True)
    keywords = [each.arg + ("=" if default else "") for each, default in named]
    return f"({','.join(parts + (['*', *keywords] if keywords else []))})"


def members(body, owner=""):
    for node in body:
        name = getattr(node, "name", None) or getattr(getattr(node, "target", None), "id", "_")
        if name.startswith("_") and not (owner and name in ("__init__", "__call__")):
            continue
        if isinstance(node, ast.ClassDef):
            yield owner + name
            yield from members(node.body, f"{owner}{name}.")
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            decorators = " ".join(map(ast.unparse, node.decorator_list))
            if re.search(r"property|setter|command|group\(", decorators):
                yield owner + name
            else:
                text = signature(node)
                yield owner + name + re.sub(r"\(cls,?", "(", text)
        elif owner and isinstance(node, ast.AnnAssign):
            yield f"{owner}{name}:"


def names(checkout):
    for path in sorted((checkout / "haloforge").rglob("*.py")):
        module = ".".join(path.relative_to(checkout).with_suffix("").parts)
        found = dict.fromkeys(members(ast.parse(path.read_text()).body))
        yield " ".join([module.removesuffix(".__init__"), *found])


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
    (folder / "names.txt").write_text("".join(f"{line}\n" for line in names(checkout)))
    with (folder / "interface.txt").open("w") as file:  # in a process that imports the release
        there = os.environ | {"PYTHONPATH": str(checkout)}
        subprocess.run([sys.executable, __file__], env=there, stdout=file, check=True)


if __name__ == "__main__":
    if sys.argv[1:]:
        main(*(Path(argument).resolve() for argument in sys.argv[1:]))
    else:
        for where, words in interface().items():
            print(f"{where}: {' '.join(words)}")
