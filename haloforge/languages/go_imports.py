"""Reads the imports of Go code, and supplies those that a model had no place to write.

Go refuses both a missing import and an unused one. A supplied import therefore comes with a
declaration that uses it, such as `var _ = sort.Ints`. It then does no harm if the name in the code
turns out to be a local variable.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

from haloforge.languages.language import QUOTES, strings_and_comments

HIDDEN = strings_and_comments(r"`[^`]*+`?", QUOTES)
# Each word is the path of a standard package, and something that the package exports.
_EXPORTS = """
    bufio.NewReader bytes.Equal cmp.Less[int] container/heap.Init container/list.New
    container/ring.New context.Background crypto/md5.New crypto/sha1.New crypto/sha256.New
    crypto/sha512.New encoding/base32.StdEncoding encoding/base64.StdEncoding encoding/binary.Size
    encoding/csv.NewReader encoding/hex.Dump encoding/json.Marshal errors.New fmt.Sprint
    hash/crc32.New hash/fnv.New32 html.EscapeString io.EOF log.Print maps.Clone[map[int]int]
    math.Abs math/big.NewInt math/bits.Len math/cmplx.Abs math/rand.Int net/url.Parse os.Exit
    path.Base path/filepath.Base reflect.TypeOf regexp.Compile runtime.GC slices.Sort[[]int]
    sort.Ints strconv.Itoa strings.Join sync.NewCond sync/atomic.AddInt64 testing.Short time.Now
    unicode.IsUpper unicode/utf16.Encode unicode/utf8.Valid
"""
_EXPORT_OF = {word.partition(".")[0]: word.rpartition("/")[2] for word in _EXPORTS.split()}
_PACKAGE_CLAUSE = re.compile(r"^[ \t]*package[ \t]+(\w+)[ \t]*;?", re.M)
# Matches `import "fmt"`, or a list in parentheses, in code whose comments are blanked out.
_IMPORT = re.compile(r"(?:^|(?<=;))[ \t]*import\b\s*(?:\([^()]*\)|[^\n;]*)[ \t]*;?", re.M)
_SPECIFICATION = re.compile(r"(?<![\w.])(?:(?!import\b)(\w+|\.)[ \t]*)?[\"`]([\w/.-]+)[\"`]")
_TOP_LEVEL_NAME = re.compile(r"^(?:func|type|var|const)[ \t]+(\w+)", re.M)


class Import(NamedTuple):
    """One imported package."""

    path: str
    alias: str = ""

    def __str__(self) -> str:
        return " ".join(filter(None, ("import", self.alias, f'"{self.path}"')))

    @property
    def name(self) -> str:
        """The name by which code refers to the package."""
        return self.alias or re.sub(r"/v\d+$", "", self.path).rpartition("/")[2]


def imports_of(code: str) -> list[Import]:
    """Returns the packages that `code` imports."""
    uncommented = HIDDEN.sub(lambda each: _blank(each) if each[0][0] == "/" else each[0], code)
    return [
        Import(path, alias)
        for start, end in _import_spans(code)
        for alias, path in _SPECIFICATION.findall(uncommented[start:end])
    ]


def without_imports(code: str) -> str:
    """Returns `code` without its imports. Line numbers do not change."""
    for start, end in reversed(_import_spans(code)):
        code = code[:start] + "\n" * code.count("\n", start, end) + code[end:]
    return code


def as_main_package(code: str, imports: Iterable[Import]) -> str:
    """Returns `code` as the package `main`, with these further imports. Line numbers do not
    change."""
    for clause in reversed([*_PACKAGE_CLAUSE.finditer(_masked(code))]):
        code = code[: clause.start()] + code[clause.end() :]
    return "package main; " + "".join(f"{each}; " for each in dict.fromkeys(imports)) + code


def refers_to(code: str, package: Import) -> bool:
    """Returns whether `code` seems to use the package, as `big.Int` uses `math/big`."""
    return package.name in _qualifiers(code)


def undefined_qualifiers(code: str) -> set[str]:
    """Returns the names before a dot that `code` neither imports nor declares."""
    declared = re.findall(r"(?<![\w.])\w++(?!\.[A-Z])", _masked(code))
    return _qualifiers(code) - {*declared, *(each.name for each in imports_of(code))}


def standard_imports(code: str) -> list[Import]:
    """Returns the standard packages that `code` seems to use without importing them."""
    taken = {*_TOP_LEVEL_NAME.findall(_masked(code)), *(each.name for each in imports_of(code))}
    missing = _qualifiers(code) - taken
    return [each for each in map(Import, _EXPORT_OF) if each.name in missing]


def uses_of(imports: Iterable[Import]) -> str:
    """Returns declarations that use these imports, as far as they are standard packages."""
    known = (each for each in imports if each.path in _EXPORT_OF and not each.alias)
    return "".join(f"var _ = {_EXPORT_OF[each.path]}\n" for each in dict.fromkeys(known))


def supplied_imports(code: str, start: str, shown: str) -> tuple[list[Import], str]:
    """Returns the imports that a solution gets without writing them, and declarations to add to it.

    `start` is the code that the model had to continue, and `shown` is its prompt. If `start` left
    no place for imports, the solution gets the standard library. A fragment without a package
    clause gets the imports that were shown. Those may also stay unused, since they were not the
    model's choice.
    """
    own = imports_of(code)
    given = imports_of(start) + imports_of(shown.replace("```", ""))
    clause = _PACKAGE_CLAUSE.search(_masked(code))
    if clause and clause[1].endswith("_test"):  # MultiPL-E's header imports these for its tests.
        given += [Import("fmt"), Import("testing")]
    added = []
    if "{" in _masked(start) and {*own} <= {*given}:
        added = standard_imports(code)
    if not clause:
        undefined = undefined_qualifiers(code) - {each.name for each in added}
        added += [each for each in dict.fromkeys(given) if each.name in undefined]
    return added, uses_of([*added, *(each for each in own if each in given)])


def _qualifiers(code: str) -> set[str]:
    """Returns the names that stand before an exported name, such as `big` in `big.Int`."""
    return {*re.findall(r"(?:(?<![\w.])|(?<=\.\.\.))(\w++)\.\s*[A-Z]", _masked(code))}


def _import_spans(code: str) -> list[tuple[int, int]]:
    # Strings become quotes, so that the path in `import "fmt"` is not skipped as white space.
    def hide(match: re.Match[str]) -> str:
        return _blank(match) if match[0][0] == "/" else re.sub(r"[^\n]", "'", match[0])

    return [match.span() for match in _IMPORT.finditer(HIDDEN.sub(hide, code))]


def _masked(code: str) -> str:
    return HIDDEN.sub(_blank, code)


def _blank(match: re.Match[str]) -> str:
    return re.sub(r"[^\n]", " ", match[0])
