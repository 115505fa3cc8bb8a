"""The definition of C#. It uses .NET if the SDK is installed, and otherwise Mono with the commands
in `csharp.yaml`.

`CSHARP` at the end is the result. It extends the definition from that YAML file, and its methods
are used above: `masked` replaces strings and comments by spaces, `replaced` substitutes a pattern
outside them, `open_braces` counts unclosed braces, and `main_of` finds the signature of `Main`.
Most functions here serve `_with_tests`, which joins a solution and its tests into one program.
"""

import json
import re
from dataclasses import replace
from pathlib import Path

from haloforge.languages.file import BUILD, load_builtin_language
from haloforge.languages.language import Compiler, Find, strings_and_comments

DOTNET = "dotnet"
DOTNET_VARIABLES = {
    "DOTNET_EnableDiagnostics": "0",  # Diagnostics would open a socket.
    "DOTNET_EnableWriteXorExecute": "0",  # This feature needs memfd_create, which is denied.
    # With the next two limits, .NET reserves 4 GB of address space instead of 256 GB.
    "DOTNET_GCHeapHardLimit": "C0000000",
    "DOTNET_GCRegionRange": "100000000",
    "DOTNET_GCgen0size": "2000000",  # By default, this size grows with the processor's cache.
    "DOTNET_gcServer": "0",
    "DOTNET_PROCESSOR_COUNT": "2",
    "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1",
}
"""The environment variables that .NET needs to start in a sandbox. The numbers are hexadecimal."""
# This text tells a model which features of C# to avoid if only Mono is installed.
MONO_LIMITS = (
    "The compiler is Mono's mcs, so write C# 6, with all code in a class. Do not use local "
    "functions, assignments to tuples, records, switch expressions, ranges or the `!` suffix."
)
_IMPLICIT_NAMESPACES = (
    "",
    ".Collections.Generic",
    ".IO",
    ".Linq",
    ".Threading",
    ".Threading.Tasks",
)
"""The namespaces below System that a new .NET project imports."""
# Matches a directive such as `using System.Linq;` or `using Map = A.B;`.
_USING = re.compile(r"(?m)^[ \t]{0,8}using +(?:static +)?[\w.]+ *(?:=[^;\n(]*)?;")
# Matches the start of the signature of `Main`, such as `void Main(` or `void Main()`.
_MAIN = re.compile(
    r"\b(?P<return_type>void|int|Task|Task<int>)\s+(?P<name>Main)\s*\(\s*(?P<no_parameters>\))?"
)
# Matches the signature of a static method, and captures its name.
_STATIC_METHOD = re.compile(r"\bstatic\s[^;{}=]{1,200}?\b(\w+)\s*(?:<[\w, ]{1,50}>)?\(")
# Matches `Debug.Assert` where it is called.
_ASSERT = r"(?<![\w.])(?:System\.Diagnostics\.)?Debug\.Assert(?=\s*\()"
# This listener makes a failed Debug.Assert exit with status 1. Without it, Mono would only log the
# failure, and .NET would abort. Its `End` prints the secret number that replaces `%s`, which proves
# that the tests ran to their end.
_LISTENER = """
class HaloforgeListener : TraceListener {
  public static void Start() {
    Trace.Listeners.Clear();
    Trace.Listeners.Add(new HaloforgeListener());
  }
  public override void Write(string text) {}
  public override void WriteLine(string text) {}
  public override void Fail(string text, string detail) {
    Console.Error.WriteLine("Assertion failed " + text);
    Environment.Exit(1);
  }
  public static void Assert(bool holds, string text = "", string detail = "",
      [System.Runtime.CompilerServices.CallerLineNumber] int line = 0) {
    if (!holds) new HaloforgeListener().Fail(text + " in main.cs:" + line, detail);
  }
  public static int End(int status) {
    using (var output = new System.IO.StreamWriter(Console.OpenStandardOutput()))
      output.WriteLine("%s");
    return status;
  }
}
"""


def _installed(mono: Compiler, find: Find) -> Compiler:
    """Returns a compiler that uses the .NET SDK, or Mono if the SDK is not installed. The Roslyn
    compiler is called directly, because `dotnet build` takes seconds and needs a network.

    `mono` holds Mono's commands, and `find` returns the path of an installed program.
    """
    dotnet = find(DOTNET)
    compiler = _newest(dotnet, "sdk/*/Roslyn/bincore/csc.dll")
    libraries = _newest(dotnet, "packs/Microsoft.NETCore.App.Ref/*/ref/net*")
    if not (compiler and libraries):
        # `halo-forge doctor` shows the text of `missing_component` as a warning.
        return replace(mono, missing_component="the .NET SDK: Mono supports only C# 6 and older")
    # The libraries' folder is named after the version of .NET, such as `net8.0`.
    framework = {
        "name": "Microsoft.NETCore.App",
        "version": f"{libraries.name.removeprefix('net')}.0",
    }
    runtime = {"runtimeOptions": {"framework": framework, "rollForward": "Major"}}
    options = "-nologo -noconfig -optimize+ -unsafe -nullable:annotations -parallel- -out:main.exe"
    references = "".join(f'-r:"{path}"\n' for path in sorted(libraries.glob("*.dll")))
    usings = "".join(f"global using System{name};\n" for name in _IMPLICIT_NAMESPACES)
    return replace(
        mono,
        # No Debian package is suggested for installing .NET.
        package="",
        version=(DOTNET, str(compiler), "-version"),
        # BUILD runs the command after it, and then prints the folder as a tar archive.
        compile=(*BUILD, DOTNET, str(compiler), *options.split(), "-target:exe", "@build.rsp"),
        run=(DOTNET, "main.exe"),
        # /proc/self/exe links to `executable` in the sandbox, and `tools` must be installed.
        executable=DOTNET,
        tools=(DOTNET,),
        # These files are put beside the source: the compiler's list of libraries and sources, the
        # implicit imports, and the choice of runtime.
        files=(
            ("build.rsp", f"{references}*.cs"),
            ("usings.cs", usings),
            ("main.runtimeconfig.json", json.dumps(runtime)),
        ),
    )


def _newest(dotnet: Path | None, pattern: str) -> Path | None:
    """Returns the path with the highest version among the matches of `pattern` beside `dotnet`."""
    found = dotnet.parent.glob(pattern) if dotnet else ()
    return max(found, key=lambda path: [*map(int, re.findall(r"\d+", str(path)))], default=None)


def _one_file(code: str) -> str:
    """Moves all `using` directives to the top, where C# requires them."""
    usings = dict.fromkeys(map(str.strip, _USING.findall(code)))
    return "\n".join([*usings, _USING.sub("", code)])


def _with_tests(code: str, tests: str, number: str) -> str:
    """Joins a solution and its tests. The tests may be whole classes, top-level statements, or the
    remaining members of the solution's class.

    A solution could exit with status 0 before the tests finish, so the judge accepts a program only
    if it prints the secret `number`.
    """
    code = CSHARP.replaced(code, r"\bMain(?=\s*\()", "UnusedMain")
    # Unlike Debug.Assert, the replacement reports the line of a failed assertion.
    tests = CSHARP.replaced(tests, _ASSERT, "HaloforgeListener.Assert")
    # MultiPL-E's tests begin by closing the solution's method. All open braces are closed below.
    if tests.lstrip().startswith("}"):
        tests = tests.lstrip().removeprefix("}")
    code += "\n}" * CSHARP.open_braces(code)
    if not _MAIN.search(CSHARP.masked(tests)):
        # The tests are top-level statements, which C# requires to come before all classes.
        source = f"HaloforgeListener.Start();\n{tests}\nHaloforgeListener.End(0);\n{code}"
    else:
        tests = _with_new_main(tests)
        are_whole_classes = CSHARP.open_braces(tests) == 0 and _has_class(tests)
        source = f"{code}\n{tests}" if are_whole_classes else _in_class(code, tests)
    source = f"using System;\nusing System.Diagnostics;\n{source}{_LISTENER % number}"
    return f"#define DEBUG\n#define TRACE\n{_one_file(source)}"


def _has_class(code: str) -> bool:
    """Returns whether a class or a namespace begins before the first method."""
    return re.search(r"\b(?:class|namespace)\s", CSHARP.masked(code).partition("(")[0]) is not None


def _with_new_main(tests: str) -> str:
    """Renames the tests' `Main` to `TestsMain`, and adds a `Main` that calls it and then prints the
    secret number."""
    main = CSHARP.main_of(tests)
    return_type = main["return_type"]
    has_no_parameters = bool(main["no_parameters"])
    call = f"TestsMain({'' if has_no_parameters else 'words'})"
    if "Task" in return_type:
        call += ".GetAwaiter().GetResult()"
    status = f"int status = {call};" if "int" in return_type else f"{call}; int status = 0;"
    body = f"HaloforgeListener.Start(); {status} return HaloforgeListener.End(status);"
    name_start = main.start("name")
    renamed = f"{tests[:name_start]}Tests{tests[name_start:]}"
    return _before_member(renamed, main.start(), f"static int Main(string[] words) {{ {body} }}")


def _in_class(code: str, tests: str) -> str:
    """Inserts the tests as members of the solution's class, beside the first static method that
    they call."""
    # Remove the surplus braces with which the tests would close the solution's class.
    surplus_braces = -CSHARP.open_braces(tests)
    for _ in range(surplus_braces):
        tests = tests[: CSHARP.masked(tests).rindex("}")]
    masked = CSHARP.masked(code)
    words_in_tests = {*re.findall(r"\w+", tests)}
    methods = _STATIC_METHOD.finditer(masked)
    method_start = next((method.start() for method in methods if method[1] in words_in_tests), 0)
    is_inside_class = CSHARP.open_braces(code[:method_start]) > 0
    if is_inside_class:
        return _before_member(code, method_start, tests)
    return f"class Tests {{\n{code}\n{tests}\n}}"


def _before_member(code: str, position: int, text: str) -> str:
    """Inserts `text` before the class member whose signature contains `position`."""
    before = CSHARP.masked(code)[:position]
    member_start = max(before.rfind(delimiter) for delimiter in "{};") + 1
    return f"{code[:member_start]}\n{text}\n{code[member_start:]}"


_FILE = load_builtin_language("csharp")
CSHARP = replace(
    _FILE,
    compilers=(
        replace(
            _FILE.compilers[0],
            installed=_installed,
            # After this error about a missing `Main`, the build is retried with the first option in
            # `without_main` replaced by the second.
            no_main=b"error CS5001",
            without_main=("-target:exe", "-target:library"),
        ),
    ),
    in_class=True,  # Every function must be inside a class.
    # A verbatim string, such as `@"C:\temp"`, has no escapes, so it needs its own pattern.
    strings_and_comments=strings_and_comments(r'@"[^"]*+"?'),
    main=_MAIN,
    merge_files=_one_file,
    with_tests=_with_tests,
    # This is an empty solution, to which tests can still be appended.
    empty_solution="class Nothing {}\n",
    multipl_e_names=("cs",),  # The MultiPL-E benchmark has this name for C#.
)
