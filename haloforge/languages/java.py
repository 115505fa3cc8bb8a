"""Defines how Java code is recognised in a completion, joined with its tests, compiled and run."""

import re
from pathlib import Path

from haloforge.languages.language import (
    LITERALS,
    TRIPLE,
    Compiler,
    Language,
    Shortcut,
    build_and_print,
    lexer,
    strings_and_comments,
)

# These options give the JVM one thread for garbage collection, one for compiling, and fixed memory
# areas, whatever the size of the machine.
JVM = (
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:ReservedCodeCacheSize=64m",
    "-XX:CompressedClassSpaceSize=64m",
)
_TOOL_OPTIONS = " ".join(f"-J{option}" for option in JVM)
# This pattern for `sed` matches a line such as `public final class Foo`. Group 3 is the name.
_PUBLIC_TYPE = (
    r"^[ \t]*public[ \t]+([a-z]+[ \t]+)*(class|enum|record|interface)[ \t]+([A-Za-z_]\w*).*"
)
# This script builds a jar in four steps:
#
# 1. It names the source `file` after its public class, as javac requires. A class that is declared
#    at the start of a line is preferred, because indented ones may be nested.
# 2. It compiles that file.
# 3. It finds the `entry` class, whose class file has the word `main` and the descriptor of a void
#    method that takes a String[]. A path such as `./a/B.class` then becomes the name `a.B`.
# 4. It packs the classes into a jar that starts with that class.
_BUILD = f"""
file=$( (grep '^public' Main.java; cat Main.java) | sed -nE 's/{_PUBLIC_TYPE}/\\3/p' | head -n 1)
[ "${{file:=Main}}" = Main ] || mv Main.java "$file.java"
javac {_TOOL_OPTIONS} -J-Xmx512m -Xlint:all -d classes "$file.java" || exit 1
entry=$(cd classes && grep -rla '(\\[Ljava/lang/String;)V' . | xargs grep -la main | head -n 1)
entry=$(echo "${{entry:-./Main.class}}" | sed 's/^..//; s/.class$//; s|/|.|g')
echo "${{CLASSPATH:+Class-Path: $CLASSPATH}}" > manifest
jar {_TOOL_OPTIONS} --create --file program --manifest manifest --main-class "$entry" -C classes .
"""
_SERVER = Path(__file__).with_name("CompileServer.java")
# Matches the declaration of a class or a similar type, from its annotations to its opening brace.
_CLASS = re.compile(
    r"(?:@\w+(?:\([^()]{0,200}\))?\s+){0,5}"  # Annotations, with any arguments.
    r"(?P<public>\bpublic\s+)?"
    r"(?:\b(?:abstract|final|sealed|strictfp)\s+){0,3}"  # Other modifiers.
    r"(?<![.\w])(?:class|enum|interface|record)\s+(?P<name>\w+)"  # `Foo.class` does not match.
    r"[^{};]{0,400}\{"  # Any `extends` or `implements`, and the brace.
)
# Matches a `package` or `import` statement, and captures its keyword and its dotted name.
_PACKAGE_OR_IMPORT = re.compile(
    r"(?:^|(?<=;))[ \t]*(?P<kind>package|import)\s+(?:static\s+)?(?P<path>[\w.*]+)\s*;", re.M
)
# Matches a name before a parenthesis, which is the call or the definition of a method.
_METHOD = re.compile(r"(?<![\w.])(\w+)\s*\(")
# Matches the head of a method, such as `add(int a) throws Error {`, and captures its name.
_METHOD_DEFINITION = re.compile(r"\b(\w+)\s*\([^;{}()]*\)[^;{}()]*\{")
_USUAL_IMPORTS = "import java.util.*; import java.util.stream.*; "
_NEW_MAIN = """
public static void main(String[] arguments) throws Throwable {
    haloforgeMain(arguments);
    HaloforgeEnd.print();
}
"""
# This class prints the secret number that proves that the tests ended. It writes to the real
# standard output, because the program may have redirected `System.out`.
_END_CLASS = """
class HaloforgeEnd {
    static void print() {
        new java.io.PrintStream(new java.io.FileOutputStream(java.io.FileDescriptor.out), true)
            .println("%s");
    }
    static void exit(int status) { print(); System.exit(status); }
}
"""
# These are the classes of `org.javatuples` for 1 to 8 members, which MultiPL-E's tests use.
TUPLES = ("Unit", "Pair", "Triplet", "Quartet", "Quintet", "Sextet", "Septet", "Octet")
_TUPLE_CLASS = """
@SuppressWarnings({{"serial", "unchecked"}})
class {name}<{types}> extends java.util.ArrayList<Object> {{
    public {name}({parameters}) {{ super(java.util.Arrays.asList(new Object[] {{{values}}})); }}
    public static <{types}> {name}<{types}> with({parameters}) {{ return new {name}<>({values}); }}
    {getters}
}}
"""


def _with_tests(code: str, tests: str, number: str) -> str:
    """Joins a solution and its tests. The tests are either separate classes or the last members of
    the solution's class.

    A solution could exit with status 0 before the tests finish, so the judge accepts a program only
    if it prints the secret `number`.

    Tuple classes are added in place of the package `org.javatuples`, which is not installed.
    """
    main = JAVA.main_of(tests)
    classes = JAVA.blocks(tests, _CLASS)
    # Rename the tests' `main`, and insert a new one that calls it and then prints the number.
    rest = JAVA.replaced(tests[main.start() :], r"\bvoid\s+main\b", "void haloforgeMain")
    tests = f"{tests[: main.start()]}{_NEW_MAIN}{rest}"
    # Tests that end with `System.exit` must print the number too.
    tests = JAVA.replaced(tests, r"(?<![\w.])System\.exit(?=\s*\()", "HaloforgeEnd.exit")
    code = JAVA.without_main(code)
    # The tests are separate classes if their `main` is inside a class that they declare.
    tests_have_class = any(match.start() < main.end() < end for match, end in classes)
    if tests_have_class:
        test_classes = {match["name"] for match, _ in classes}
        program = f"{_as_separate_classes(code, tests, test_classes)}\n{tests}"
    else:
        program = "\n".join(JAVA.without_clashes(_left_open(code, tests), tests))
    program, num_tuple_imports = re.subn(r"^import org\.javatuples\.\*;\n", "", program, flags=re.M)
    needs_tuples = num_tuple_imports or re.search(rf"\b(?:{'|'.join(TUPLES)})\b", tests)
    return with_library(f"{_USUAL_IMPORTS}{program}\n{_END_CLASS % number}", bool(needs_tuples))


def with_library(program: str, with_tuples: bool) -> str:
    """Returns `program` as one valid source file. With `with_tuples`, the tuple classes that the
    program uses are added, unless it defines a tuple class itself."""
    defines_tuples = any(match["name"] in TUPLES for match, _ in JAVA.blocks(program, _CLASS))
    if with_tuples and not defines_tuples:
        for size, name in enumerate(TUPLES, 1):
            if re.search(rf"\b{name}\b", program):
                program += _tuple_class(name, size)
    return _one_file(program)


def _as_separate_classes(code: str, tests: str, taken: set[str]) -> str:
    """Returns the solution as complete classes, without the classes whose names the tests have
    already `taken`."""
    classes = JAVA.blocks(code, _CLASS)
    if not classes:
        # The solution has only methods. Wrap them in the class that the tests call them on.
        methods = "|".join(_METHOD_DEFINITION.findall(JAVA.masked(code)))
        # This finds the class in `Foo.method(` or `Foo().method(`.
        call = re.search(rf"\b([A-Z]\w*)(?:\(\))?\.(?:{methods})\(", tests)
        class_name = call[1] if call else "Solution"
        return f"class {class_name} {{\n{code}\n}}"
    for match, end in reversed(classes):
        if match["name"] in taken:
            code = code[: match.start()] + code[end:]
    return code + "}" * JAVA.open_braces(code)


def _left_open(code: str, tests: str) -> str:
    """Returns the solution in a form that the tests can continue: the class whose methods they call
    comes last, and lacks its closing brace."""
    classes = [code[match.start() : end] for match, end in JAVA.blocks(code, _CLASS)]
    if not classes:
        return f"class Problem {{\n{code}"
    if JAVA.open_braces(code) > 0:
        return code
    called = _method_names(tests)
    tested_class = max(classes, key=lambda text: len(called & _method_names(text)))
    other_code = code.replace(tested_class, "", 1)
    without_closing_brace = tested_class[:-1]
    return f"{other_code}\n{without_closing_brace}"


def _method_names(code: str) -> set[str]:
    """Returns the names of the methods that `code` calls or defines."""
    return set(_METHOD.findall(JAVA.masked(code)))


def _one_file(code: str) -> str:
    """Returns `code` with all imports on the first line, without package declarations, and without
    `public` on its top-level classes."""
    masked = JAVA.masked(code)
    class_names = {match["name"] for match, _ in JAVA.blocks(code, _CLASS)}
    statements = [*_PACKAGE_OR_IMPORT.finditer(masked)]
    packages = {each["path"] for each in statements if each["kind"] == "package"}
    imports = [
        f"{each[0].strip()} "
        for each in statements
        if each["kind"] == "import" and not _is_in_this_file(each["path"], packages, class_names)
    ]
    # Delete those statements and each `public`, from the end so that the positions stay valid.
    spans = [each.span() for each in statements]
    spans += [match.span("public") for match, _ in JAVA.blocks(code, _CLASS) if match["public"]]
    for begin, end in sorted(spans, reverse=True):
        code = code[:begin] + code[end:]
    return "".join(dict.fromkeys(imports)) + code


def _is_in_this_file(import_path: str, packages: set[str], class_names: set[str]) -> bool:
    """Returns whether an import refers to one of the file's own packages or classes."""
    package, _, name = import_path.rpartition(".")
    is_standard = import_path.startswith("java")
    return package in packages or (name in class_names and not is_standard)


def _tuple_class(name: str, size: int) -> str:
    types = "ABCDEFGH"[:size]
    return _TUPLE_CLASS.format(
        name=name,
        types=", ".join(types),
        parameters=", ".join(f"{kind} v{index}" for index, kind in enumerate(types)),
        values=", ".join(f"v{index}" for index in range(size)),
        getters="\n    ".join(
            f"public {kind} getValue{index}() {{ return ({kind}) get({index}); }}"
            for index, kind in enumerate(types)
        ),
    )


JAVA = Language(
    name="Java",
    fence="java",
    tags=frozenset({"java"}),
    source="Main.java",
    compilers=(
        Compiler(
            name="java",
            package="default-jdk-headless",
            version=("java", "--version"),
            compile=build_and_print(_BUILD),
            shortcut=Shortcut(
                instead_of=build_and_print(_BUILD),
                compile=("java", *JVM, "-Xmx512m", _SERVER.name, _PUBLIC_TYPE),
                server=(_SERVER.name, _SERVER.read_text()),
            ),
            run=(
                *("java", *JVM, "-DONLINE_JUDGE=true"),
                *("-XmxMEMORY_MBm", "-Xss64m", "-jar", "program"),
            ),
            assertions=("-ea",),
            # The JVM itself gets this much memory on top of the program's limit, MEMORY_MB.
            reserve_mb=192,
            # The sandbox's /proc/self/exe links to this program, so that it finds its own files.
            executable="java",
            # A user's extra compiler flags are inserted after this text in the build script.
            flags_after="-Xlint:all",
        ),
    ),
    # This program is run to check that the toolchain works.
    prints_42="class Main { public static void main(String[] a) { System.out.println(42); } }\n",
    # A complete program matches all patterns in `program`. Even a fragment of Java matches `part`.
    program=(re.compile(r"\bclass\s+\w"), re.compile(r"\bstatic\s+(?:final\s+)?void\s+main\s*\(")),
    part=re.compile(
        r"^\s*import\s+java\b|^\s*public\s+(?:(?:abstract|final|sealed|static|strictfp)\s+)*"
        r"class\b|\bSystem\.out\.",
        re.M,
    ),
    # These three patterns find code that prints output, reads input and disables warnings.
    writes_output=re.compile(r"\b(?:print(?:ln|f)?|format|write|append|flush)\b"),
    reads_input=re.compile(r"\b(?:Scanner|in|read\w*|console|args)\b"),
    silences=re.compile(r"\bSuppressWarnings\b"),
    in_class=True,  # Every Java function must be inside a class.
    strings_and_comments=strings_and_comments(r'"""(?:\\.|(?!""").)*+(?:""")?'),
    tokens=lexer(rf"{TRIPLE}|{LITERALS}"),
    # This pattern finds the definition of a type or of a method, and captures its name.
    defines=re.compile(r"\b(?:class|interface|enum|record)\s+(\w+)|\b(\w+)\s*\([^;{}()]*\)\s*\{"),
    top_lines=re.compile(r"^(?:package|import)\s[^;\n]*;[^\n]*\n?", re.M),
    main=re.compile(
        r"(?:^|(?<=[;{}]))[ \t]*(?:(?:public|static|final)\s+)*void\s+main\s*\([^{;]*\{", re.M
    ),
    with_tests=_with_tests,
    merge_files=_one_file,
    empty_solution="class Solution {}\n",
    multipl_e_names=("java",),
)
