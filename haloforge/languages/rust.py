"""Defines Rust: how programs are compiled, how its code is recognised in a completion, and how a
solution is joined with its tests.
"""

import platform
import re
import shlex
from dataclasses import replace

from haloforge.errors import UnrunnableTestsError
from haloforge.languages.language import (
    UNDECIDED,
    Compiler,
    Find,
    Language,
    Shortcut,
    build_and_print,
    lexer,
)

# Matches a raw string, such as `r#"text"#`.
_RAW_STRING = r'\b[bc]?r(?P<mark>#*)".*?"(?P=mark)'
# Matches a character literal, whose closing quote distinguishes it from a lifetime such as `'a`.
_CHARACTER = r"'(?:\\[^'\n]*.|[^'\\\n])'"
# Matches a line comment, or a block comment that may contain other block comments.
_NESTED_COMMENTS = r"//[^\n]*|/\*(?:/\*.*?\*/|(?!\*/).)*(?:\*/|$)"
_PUB_OR_ASYNC = r"(?:pub\s+)?(?:async\s+)?"
_VISIBILITY = r"(?:pub(?:\([^)]*\))?\s+)?"  # Matches an optional `pub` or `pub(crate)`.
_QUALIFIERS = r"(?:const\s+|async\s+|unsafe\s+)*"
_ITEM_KEYWORD = r"(?:fn|struct|enum|trait|type|const|static|mod|union|macro_rules!)"
_ITEM_START = r"(?:^|(?<=[;}]))[ \t]*"  # An item begins a line, or follows another item.
_MAIN_ATTRIBUTE = r"(?:#\[\w+::main[^\]\n]{0,200}\]\s*)?"  # Matches an optional `#[tokio::main]`.
# The attributes `allow`, `cfg_attr` and `expect` can disable warnings. This matches one of the
# first two before its `(`, or before a comment that hides the `(`, as in `#[allow/**/(unused)]`.
_ALLOW_OR_CFG_ATTR = r"\b(?:allow|cfg_attr)\s*(?:\(|/[*/])"
# `expect` is also a common method, so this matches it only in `#[expect` or `#![expect`.
_EXPECT = r"#\s*!?\s*\[\s*expect\b"
# Matches an `expect` that may be separated from its `#[`: by a block comment (`#[/**/expect`), by a
# line comment and its line break, or by the prefix of a raw identifier (`#[r#expect`).
_DISGUISED_EXPECT = r"(?:\*/|\n|r#)[ \t\v\f]*expect\b"
# Matches `#[test]`, or a variant such as `#[tokio::test]`.
_TEST_ATTRIBUTE = re.compile(r"#\s*\[\s*(?:\w+::)?test\b")
# Matches the head of a test function or a test module, which a solution may contain itself.
OWN_TESTS = re.compile(r"#\[(?:cfg\(test\)|test)\][^{};]{0,400}\{")
# This Rust code prints the secret number that proves that the tests ran to their end. The tests'
# calls of `process::exit` are redirected to `haloforge_exit`, so that they print it too.
_EXIT = """
#[allow(dead_code)]
fn haloforge_end() {
    std::io::Write::write_all(&mut std::io::stdout(), b"%s\\n").unwrap();
}
#[allow(dead_code)]
fn haloforge_exit(status: i32) -> ! { haloforge_end(); std::process::exit(status) }
"""
# This Rust function runs the tests' renamed `main`, and then prints the secret number.
_MAIN = """
fn %s() -> impl std::process::Termination {
    let result = haloforge_main();
    haloforge_end();
    result
}
"""
_LAST_TEST = "zzzzzzzz_last"  # This name sorts last, and Rust's harness runs tests in name order.


def _with_tests(code: str, tests: str, number: str) -> str:
    """Joins a solution and its tests. Tests with `#[test]` are compiled as `cargo test` would
    compile them, and their `main`, if any, then runs as one more test.

    A solution could exit with status 0 before the tests finish, so the judge accepts a program only
    if it prints the secret `number`.
    """
    code, tests = RUST.without_clashes(code, tests)
    masked = RUST.masked(tests)
    num_tests = len(_TEST_ATTRIBUTE.findall(masked))
    if num_tests and num_tests <= masked.count("#[ignore"):
        raise UnrunnableTestsError("every test is marked #[ignore]")
    if not num_tests:
        RUST.main_of(tests)  # This raises ProblemFaultError if there is no `main` either.
    # Remove the tests' `use` lines that the solution also has, because a duplicate is an error.
    for line in set(re.findall(r"^use [^;\n]+;$", code, re.M)):
        tests = re.sub(rf"(?m)^{re.escape(line)}$", "", tests)
    # Optimised builds would skip `debug_assert`, so it becomes `assert`.
    tests = RUST.replaced(tests, r"\bdebug_assert", "assert")
    tests = RUST.replaced(
        tests, r"(?:::)?\b(?:std::)?process::exit(?=\s*\()", "crate::haloforge_exit"
    )
    renamed = RUST.replaced(tests, r"\bfn\s+main\b", "fn haloforge_main")
    if renamed == tests:
        renamed += "\nfn haloforge_main() {}"
    # With `#[test]` functions, the secret number is printed by one more test, which runs last.
    main = f"#[test]{_MAIN % _LAST_TEST}" if num_tests else _MAIN % "main"
    # The solution's own tests are removed, so that only the problem's tests decide the verdict.
    code = RUST.without(code, OWN_TESTS) if num_tests else code
    return f"{code}\n{renamed}\n{_EXIT % number}{main}"


OPTIMISED = "--edition 2021 -O -C codegen-units=1 "
"""The default options of rustc. Without them, the edition would be 2015 and an integer overflow
would panic."""
LINKER = "-C link-arg=-fuse-ld=bfd"
"""The option that selects the system's linker, because the one that rustup ships fails in a
sandbox. That linker reads /proc/self/exe to learn where it is installed, but in the sandbox this
link always points to rustc, so the linker would look for its files in the wrong folder."""
_UNOPTIMISED = (
    "--edition 2021 -C codegen-units=1 -C overflow-checks=off -C debug-assertions=off "
    "-C embed-bitcode=no -C prefer-dynamic"
)
# Undefined behaviour, and what the linker is told, can depend on how a program is built.
_NEEDS_USUAL_BUILD = re.compile(
    r"\b(?:unsafe|extern|global_allocator|no_main|no_std|no_mangle|export_name|link_section"
    r"|crate_type)\b"
)


def _with_shortcut(compiler: Compiler, find: Find) -> Compiler:
    """Adds a build without optimisation, which links to the shared standard library."""
    rustc = find("rustc")
    pattern = f"lib/rustlib/{platform.machine()}-unknown-linux-gnu/lib/libstd-*.so"
    library = rustc and next(rustc.parent.parent.glob(pattern), None)
    if not library:
        return compiler
    # Through rustc, the same link takes twice as long.
    link = ["cc", "main.o", str(library), f"-Wl,-rpath,{library.parent}", "-lm", "-s"]
    link += ["-fno-use-linker-plugin", "-fuse-ld=gold" if find("ld.gold") else "-fuse-ld=bfd"]
    script = (
        f"rustc {_UNOPTIMISED} --emit=obj main.rs || exit\n"
        f"{shlex.join(link)} -o program || exit {UNDECIDED}"
    )
    shortcut = Shortcut(
        instead_of=compiler.compile,
        compile=build_and_print(script),
        suits=lambda code: not _NEEDS_USUAL_BUILD.search(code),
        is_optimised=False,
    )
    return replace(compiler, shortcut=shortcut)


RUST: Language = Language(
    name="Rust",
    fence="rust",
    tags=frozenset({"rust", "rs"}),
    source="main.rs",
    compilers=(
        Compiler(
            name="rust",
            package="rustc",
            version=("rustc", "--version"),
            compile=build_and_print(
                f"rustc {OPTIMISED}-C strip=symbols {LINKER} -o program main.rs"
            ),
            # This replacement in the command builds code that has no `main` as a library.
            without_main=(" -o program", " --crate-type lib -A dead_code -o program"),
            # In the sandbox, /proc/self/exe links to this program, so that it finds its files.
            executable="rustc",
            # Extra compiler options are inserted into the command after this text.
            flags_after=LINKER,
            # `#[test]` functions need the first options to build, and the second option to run.
            harness=("--test -C debug-assertions", "--test-threads=1"),
            # rustc names this crate if it is missing, or belongs to another version of rustc.
            maybe_broken=b"`std`",
            installed=_with_shortcut,
        ),
    ),
    # This program is run to check that the toolchain works.
    prints_42='fn main() { println!("{}", 42); }\n',
    program=(re.compile(rf"^\s*{_PUB_OR_ASYNC}fn\s+main\s*\(", re.M),),
    part=re.compile(rf"^\s*{_PUB_OR_ASYNC}fn\s+\w+|^\s*use\s+\w+::|^\s*impl\b|\bprintln!", re.M),
    writes_output=re.compile(r"\b(?:e?print(?:ln)?|writeln?|write_all|panic)\b"),
    reads_input=re.compile(r"\b(?:stdin|read\w*|File|args)\b"),
    # This finds code that disables warnings.
    silences=re.compile(f"{_ALLOW_OR_CFG_ATTR}|{_EXPECT}|{_DISGUISED_EXPECT}"),
    # This finds literals and comments, so that programs can be compared without their formatting.
    tokens=lexer(rf'{_RAW_STRING}|"(?:\\.|[^"\\])*"|{_CHARACTER}', _NESTED_COMMENTS),
    # This captures the name of any item, such as a function, a type or a constant.
    defines=re.compile(rf"^\s*{_VISIBILITY}{_QUALIFIERS}{_ITEM_KEYWORD}\s+(?:mut\s+)?(\w+)", re.M),
    # This matches the signature of `main`, up to its opening brace.
    main=re.compile(
        _ITEM_START + _MAIN_ATTRIBUTE + _PUB_OR_ASYNC + r"fn\s+main\s*\([^{;]*\{", re.M
    ),
    with_tests=_with_tests,
    # Tests that match this pattern are built with Rust's test harness.
    for_harness=_TEST_ATTRIBUTE,
    # Prompts that ask a model to write tests describe their form with these words.
    test_form="ends with `fn main()` and `assert!`s in it",
    # This is an empty solution, which defines nothing that tests could use.
    empty_solution="pub struct Nothing;\n",
    # This is Rust's name in the data of the MultiPL-E benchmark.
    multipl_e_names=("rs",),
)
