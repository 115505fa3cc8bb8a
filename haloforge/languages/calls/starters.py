"""Checks that the test driver can call the function that a problem's own starter code declares.

The check reads the words of each declared type, so it needs no compiler. It gives up on a type that
it cannot judge, such as an alias or a generic one.
"""

import re
from collections import Counter
from collections.abc import Sequence
from typing import Any

from haloforge.languages.calls.declarations import Declaration
from haloforge.languages.calls.harness import Harness
from haloforge.languages.calls.signature import Signature, Type
from haloforge.languages.calls.values import Call, scalars_in

_INTEGERS_BY_BITS = {
    8: "i8 int8 int8_t sbyte",
    16: "i16 int16 int16_t short Short",
    32: "i32 int32 int32_t Int32 int Integer",
    64: "i64 i128 isize int64 int64_t Int64 long Long ssize_t __int128 BigInteger",
}
_UNSIGNED_BY_BITS = {
    8: "u8 uint8 uint8_t",
    16: "u16 uint16 uint16_t ushort",
    32: "u32 uint32 uint32_t unsigned",
    64: "u64 u128 usize uint uint64 uint64_t ulong size_t",
}
_RANGES = {
    word: range(-(2 ** (bits - 1)), 2 ** (bits - 1))
    for bits, words in _INTEGERS_BY_BITS.items()
    for word in words.split()
} | {word: range(2**bits) for bits, words in _UNSIGNED_BY_BITS.items() for word in words.split()}
_CHARACTERS = {"char", "Character", "rune", "byte"}
_FLOATS = {"f32", "f64", "float", "float32", "float64", "Float", "double", "Double", "decimal"}
_SCALARS = {
    "int": {*_RANGES, *_FLOATS, "number", "byte", "Byte"},
    "float": {*_FLOATS, "number"},
    "bool": {"bool", "boolean", "Boolean"},
    "str": {"str", "String", "string", "string_view", *_CHARACTERS},
}
"""The words for the types that can hold each kind of scalar."""
_LISTS = """
    [] Vec VecDeque vector deque array list List ArrayList LinkedList Deque Collection Iterable
    IList ICollection IEnumerable IReadOnlyList IReadOnlyCollection Array ReadonlyArray
"""
_DICTIONARIES = """
    map unordered_map Map HashMap BTreeMap TreeMap SortedMap LinkedHashMap Dictionary IDictionary
    SortedDictionary IReadOnlyDictionary Record
"""
_OTHER_WORDS = """
    Option Optional optional Nullable null undefined Result error Box Cow tuple pair Tuple Entry
    ValueTuple KeyValuePair Unit Pair Triplet Quartet Quintet Sextet Septet Octet const mut final
    signed readonly ref in params extends public private protected internal static inline constexpr
    virtual override
"""
_KINDS = dict.fromkeys(_LISTS.split(), "list") | dict.fromkeys(_DICTIONARIES.split(), "dict")
_KNOWN = {*_KINDS, *_OTHER_WORDS.split()}.union(*_SCALARS.values())
# These match a type that has a value for None.
_CAN_BE_NONE = {
    "rust": "Option",
    "cpp": "optional",
    "go": r"[*\[]",
    "java": r"[A-Z\[]",
    "csharp": r"[A-Z\[?]|string",
    "typescript": "",
}
_ANY_TYPE = {"any", "unknown", "auto", "impl", "interface", "object", "Object"}
_ALIAS = re.compile(r"\btypedef\b|#\s*define\b|\busing\s+\w+\s*=|\btype\s+\w+(?!\w|\s+struct)")
_GENERIC = re.compile(r"\btemplate\s*<|(?:^|\s)<\w")
# Matches what says nothing about a type: a qualifier, a lifetime, an annotation, or the name of a
# key in TypeScript.
_NOT_OF_TYPE = re.compile(r"\w+(?:::|\.(?=\w))|'\w+|@\w+|\w+\s*:(?!:)")
_PYTHON_TYPES = {"int", "float", "bool", "str", "list", "tuple", "dict", "optional", "union"}
_PYTHON_TYPES |= {"none", "any", "object", "typing", "sequence", "iterable", "mapping"}


def starter_fault(harness: Harness, starter: str, signature: Signature, calls: list[Call]) -> str:
    """Returns why the tests cannot call the function that `starter` declares. Returns an empty
    string if they can, or if it declares no such function."""
    if starter.strip() == harness.starter_code(signature).strip():
        return ""
    masked = harness.language.masked(starter)
    head = harness.declaration_in(masked, signature)
    if head is None:
        return _other_function(harness, masked, signature)
    reason = _mismatch(harness, head, masked, signature, calls)
    written = f"{head.before} {head.name}({', '.join(head.parameters)}) {head.after}".strip()
    return reason and f"`{written}` does not fit the signature `{signature}`: {reason}"


def _other_function(harness: Harness, masked: str, signature: Signature) -> str:
    """Returns a fault if the starter ends by opening a function with another name, and never names
    the right one."""
    last = re.search(r"(\w+)\s*\([^()]*\)[^(){};\n]*[{:]?\s*\Z", masked[-500:])
    is_named = any(name in masked for name in harness.accepted_names(signature))
    if is_named or not (last and harness.declaration_in(masked, signature, [last[1]])):
        return ""
    return f"it declares `{last[1]}`, but the signature is `{signature}`"


def _mismatch(
    harness: Harness, head: Declaration, masked: str, signature: Signature, calls: list[Call]
) -> str:
    parameters = harness.parameters_of(head)
    count = len(signature.parameters)
    required = [each for each in parameters if not re.search(r"=|\?:|^\*|^\.\.\.", each)]
    takes_any = any(each.startswith(("*", "...")) for each in parameters)
    if count < len(required) or (count > len(parameters) and not takes_any):
        return "they have different numbers of parameters"
    language = harness.language.fence
    if language == "python":
        return _python_mismatch([*parameters, head.after], masked)
    if not harness.type_names or head.generics or _GENERIC.search(masked) or _ALIAS.search(masked):
        return ""
    declared = _parameter_types(parameters, harness)[:count]
    for number, (text, type_) in enumerate(zip(declared, signature.parameter_types, strict=False)):
        if reason := _type_mismatch(text, type_, [c.arguments[number] for c in calls], language):
            return reason
    result = head.before if harness.types_first else head.after.removeprefix("->").lstrip(":")
    is_cut_off = masked.rstrip().endswith(")") or language == "typescript"
    if "void" in result.split() or not (result or is_cut_off):
        return "the function returns nothing, and only results are compared"
    # Go's and C#'s results may have names, and Rust's may have a type of error.
    if re.search(r"\(|Result\b", result):
        return ""
    return _type_mismatch(result, signature.result, [call.expected for call in calls], language)


def _parameter_types(parameters: list[str], harness: Harness) -> list[str]:
    """Returns the type of each parameter, which is empty if it has none."""
    parameters = [each.partition("=")[0].strip() for each in parameters]
    if harness.types_first:
        return [re.sub(r"\w+(?=[\s\[\]]*\Z)", "", each) for each in parameters]
    if harness.language.fence != "go":
        return [each.partition(":")[2] for each in parameters]
    types: list[str] = []
    for each in reversed(parameters):  # In `a, b int`, the type is written once.
        types.insert(0, each.partition(" ")[2] or "".join(types[:1]))
    return types


def _type_mismatch(text: str, type_: Type, values: Sequence[Any], language: str) -> str:
    """Returns why the type that is written `text` cannot hold these values of `type_`."""
    brackets = r"\[" if language == "rust" else r"\[\d*\]|\.\.\."
    plain = re.sub(brackets, " [] ", _NOT_OF_TYPE.sub("", text))
    words = re.findall(r"\[\]|[A-Za-z_]\w*", plain)
    if not words or not _ANY_TYPE.isdisjoint(words) or (language == "csharp" and "(" in text):
        return ""
    unknown = [word for word in words if word not in _KNOWN]
    if language == "typescript" and "Map" in words:
        unknown.append("Map")
    if unknown:
        return f"the tests cannot make or compare a `{unknown[0]}`"
    if language == "cpp" and "*" in text:
        return "" if type_.kind == "str" else "the tests cannot make or compare a pointer"
    wanted = Counter(each.kind for each in type_.walk())
    found = Counter(_KINDS.get(word) for word in words)
    found["dict"] += language == "typescript" and text.count("{")
    # Except in Rust, a tuple may be written as a list.
    max_lists = wanted["list"] + (wanted["tuple"] if language != "rust" else 0)
    has_shape = wanted["list"] <= found["list"] <= max_lists and wanted["dict"] == found["dict"]
    has_scalars = all(_SCALARS[kind].intersection(words) for kind in wanted.keys() & _SCALARS)
    if not (has_shape and has_scalars):
        return f"`{text.strip()}` is not `{type_}`"
    if None in values and not re.search(_CAN_BE_NONE[language], text):
        return f"`{text.strip()}` cannot hold None from the tests"
    for value in scalars_in(values):
        if not _holds(words, value, language):
            return f"`{text.strip()}` cannot hold {value!r:.40} from the tests"
    return ""


def _holds(words: list[str], value: Any, language: str) -> bool:
    """Returns whether a scalar fits one of the types in `words`."""
    if isinstance(value, str):
        return len(value) == 1 or bool((_SCALARS["str"] - _CHARACTERS).intersection(words))
    ranges = [_RANGES[word] for word in words if word in _RANGES]
    if type(value) is not int or not ranges or (language == "go" and "int" in words):
        return True
    return any(value in each for each in ranges)


def _python_mismatch(annotated: list[str], masked: str) -> str:
    """Returns a fault if an annotation names a class, such as LeetCode's `ListNode`."""
    for text in annotated:
        annotation = re.sub(r"\A\w*|=.*", "", text.lstrip("*"))
        if annotation.strip("->: ") == "None":
            return "the function returns nothing, and only results are compared"
        for word in re.findall(r"[A-Za-z_]\w*", annotation):
            if word.lower() not in _PYTHON_TYPES and not re.search(rf"\b{word}\s*=", masked):
                return f"the tests cannot make or compare a `{word}`"
    return ""
