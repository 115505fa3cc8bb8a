"""Generates the C++ code that calls a solution's function on the arguments of each test.

The generated `main` reads the arguments from a binary file of big-endian 64-bit words. It prints
each result after a marker, as a one-letter type tag, a word with the value or length, and any
contents. The judge decodes that output and compares it with the expected results.
"""

import re
from typing import ClassVar

from haloforge.languages.calls.declarations import Declaration, class_of
from haloforge.languages.calls.harness import Harness, Solution, snake_case
from haloforge.languages.cpp import CPP

_INCLUDE = "#include <bits/stdc++.h>\n"
# This is the test driver. `word`, `real`, `text`, `list` and `map` read arguments, `fit` converts
# one to the type of its parameter, and `put` prints a result. The driver's headers come after the
# solution, so that they cannot stand in for one that the solution forgot.
_MAIN = """
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>
namespace haloforge {
inline std::FILE* input;
[[gnu::noinline]] inline long word() {
  unsigned long bits = 0;
  for (long byte = 0; byte < 8; ++byte) bits = bits << 8 | std::fgetc(input);
  return bits;
}
inline double real() { return __builtin_bit_cast(double, word()); }
inline std::string text() {
  std::string bytes(word(), 0);
  for (char& byte : bytes) byte = std::fgetc(input);
  return bytes;
}
template <class List, class Read> List list(Read read) {
  List items(word());
  for (auto&& item : items) item = read();
  return items;
}
template <class Map, class Read> Map map(Read read) {
  Map entries;
  for (long count = word(); count; --count) entries.insert(read());
  return entries;
}

[[gnu::noinline]] inline void head(char tag, unsigned long bits) {
  std::fputc(tag, stdout);
  for (long shift = 56; shift >= 0; shift -= 8) std::fputc(bits >> shift & 255, stdout);
}
template <class T, class = void> constexpr bool is_map = false;
template <class T> constexpr bool is_map<T, std::void_t<typename T::mapped_type>> = true;
template <class T, class = void> constexpr bool is_tuple = false;
template <class T> constexpr bool is_tuple<T, decltype(void(std::tuple_size<T>::value))> = true;
template <class T> constexpr bool is_optional = false;
template <class T> constexpr bool is_optional<std::optional<T>> = true;
template <class T, class = void> constexpr bool is_list = false;
template <class T> constexpr bool is_list<T, decltype(void(std::declval<T&>().clear()))> = true;

template <class To, class From> To fit(const From& value);
template <class To, class From, std::size_t... Index>
To fit_members(const From& value, std::index_sequence<Index...>) {
  return To{haloforge::fit<std::tuple_element_t<Index, To>>(std::get<Index>(value))...};
}
template <class To, class From> To fit(const From& value) {
  if constexpr (std::is_same_v<To, From>) {
    return value;
  } else if constexpr (is_optional<To> && is_optional<From>) {
    return value ? To(haloforge::fit<typename To::value_type>(*value)) : std::nullopt;
  } else if constexpr (std::is_same_v<From, std::string> && std::is_same_v<To, char>) {
    return value.at(0);
  } else if constexpr (std::is_same_v<From, std::string> && std::is_pointer_v<To>) {
    return const_cast<To>(value.c_str());
  } else if constexpr (is_map<To>) {
    To entries;
    for (const auto& [key, item] : value) {
      entries.emplace(haloforge::fit<typename To::key_type>(key),
                      haloforge::fit<typename To::mapped_type>(item));
    }
    return entries;
  } else if constexpr (is_tuple<To> && is_tuple<From>) {
    return haloforge::fit_members<To>(value, std::make_index_sequence<std::tuple_size_v<From>>());
  } else if constexpr (is_tuple<From> && is_list<To>) {
    using Item = typename To::value_type;
    return std::apply([](const auto&... all) { return To{haloforge::fit<Item>(all)...}; }, value);
  } else if constexpr (is_tuple<To>) {
    To items{};
    for (std::size_t index = 0; index < items.size(); ++index) {
      items[index] = haloforge::fit<typename To::value_type>(value.at(index));
    }
    return items;
  } else if constexpr (is_list<To>) {
    To items;
    for (const typename From::value_type& item : value) {
      items.insert(items.end(), haloforge::fit<typename To::value_type>(item));
    }
    return items;
  } else {
    return static_cast<To>(value);
  }
}
template <class Function> struct Parameter;
template <class Declared> struct Parameter<void(Declared)> {
  std::decay_t<Declared> value;
  template <class From>
  Parameter(const From& from) : value(haloforge::fit<std::decay_t<Declared>>(from)) {}
  Declared&& get() { return static_cast<Declared&&>(value); }
};

template <class T> void put(const T& value) {
  if constexpr (std::is_same_v<T, bool>) {
    head('b', value);
  } else if constexpr (std::is_same_v<T, char>) {
    head('s', 1);
    std::fputc(value, stdout);
  } else if constexpr (std::is_integral_v<T>) {
    head('i', value);
  } else if constexpr (std::is_floating_point_v<T>) {
    head('f', __builtin_bit_cast(unsigned long, static_cast<double>(value)));
  } else if constexpr (std::is_convertible_v<T, std::string_view>) {
    std::string_view bytes = value;
    head('s', bytes.size());
    std::fwrite(bytes.data(), 1, bytes.size(), stdout);
  } else if constexpr (is_optional<T>) {
    value ? haloforge::put(*value) : head('n', 0);
  } else if constexpr (is_tuple<T>) {
    head('l', std::tuple_size<T>::value);
    std::apply([](const auto&... members) { (haloforge::put(members), ...); }, value);
  } else if constexpr (is_map<T>) {
    head('d', value.size());
    for (const auto& [key, item] : value) haloforge::put(key), haloforge::put(item);
  } else {
    head('l', value.size());
    for (const typename T::value_type& item : value) haloforge::put(item);
  }
}
}

int main() {
  haloforge::input = std::fopen("$file", "rb");
  for (long haloforge_calls = haloforge::word(); haloforge_calls; --haloforge_calls) {
    $declarations
    [](const auto& result) { std::fputs("$marker", stdout); haloforge::put(result); }($call);
    std::fflush(stdout);
  }
}
"""
_MACRO = re.compile(r"^[ \t]*#[ \t]*define[ \t]+([A-Za-z]\w*)", re.M)
# Matches code that is written for LeetCode, where `using namespace std` goes without saying.
_ASSUMES_STD = re.compile(r"\bclass Solution\s*\{|(?<![\w:<])(?:vector<|string[ &]+\w+[()])")


class CppHarness(Harness):
    """The templates from which the base class builds the starter code and the test program.

    In the templates, `{0}` and `{1}` stand for the first two nested types and `{all}` for all of
    them, or in `readers` for the expressions that read them. `{type}` is the type's own name.
    """

    language = CPP
    # This maps each kind of type in a problem's signature to its C++ type.
    type_names: ClassVar = {
        "int": "long",
        "float": "double",
        "bool": "bool",
        "str": "std::string",
        "list": "std::vector<{0}>",
        "tuple": "std::tuple<{all}>",
        "dict": "std::map<{0}, {1}>",
        "optional": "std::optional<{0}>",
    }
    # These expressions read an argument of each kind. Tuples and map entries are built with braces,
    # which guarantee that their members are read from left to right. Parentheses do not.
    readers: ClassVar = {
        "int": "haloforge::word()",
        "float": "haloforge::real()",
        "bool": "(haloforge::word() != 0)",
        "str": "haloforge::text()",
        "list": "haloforge::list<{type}>([] {{ return {0}; }})",
        "tuple": "{type}{{{all}}}",
        "dict": "haloforge::map<{type}>([] {{ return {type}::value_type{{{0}, {1}}}; }})",
        "optional": "(haloforge::word() ? {type}({0}) : std::nullopt)",
    }
    parameter = "{type} {name}"
    # This is the starter code that a prompt shows, up to the function's body.
    head = _INCLUDE + "\n{result} {name}({parameters}) {{"
    main = _MAIN
    declaration = "{type} {name} = {value};"
    types_first = True
    import_statement = r"#[ \t]*include\b[^\n]*"
    # A function or parameter with one of these names gets an underscore appended.
    reserved = (
        "alignas alignof and asm assert auto bitand bitor bool break case catch char class compl "
        "concept const constexpr continue decltype default delete do double else enum errno "
        "explicit export extern false float for friend goto if inline int linux long main mutable "
        "namespace new noexcept not nullptr operator or private protected public register requires "
        "return short signed sizeof static std struct switch template this throw true try typedef "
        "typeid typename union unix unsigned using virtual void volatile while xor"
    )
    function_case = staticmethod(snake_case)
    variable_case = staticmethod(snake_case)

    def call(self, solution: Solution, variables: list[str]) -> str:
        head = solution.declaration
        if self._converted_parameters(solution):
            variables = [f"haloforge::Parameter<{name}_type>({name}).get()" for name in variables]
        scopes = head.scopes if head else ()
        namespaces = re.findall(r"\bnamespace\s+([\w:]+)\s*$", "\n".join(scopes), re.M)
        target = "".join(f"::{name}" for name in namespaces) + "::"
        if head and (owner := class_of(head)):
            target += f"{owner}::" if "static" in head.before.split() else f"{owner}()."
        return target + super().call(solution, variables)

    def join(self, solution: Solution, main: str) -> str:
        """Joins the solution and the generated `main` into one source file."""
        # The types of the parameters are named while the solution's macros still hold. These are
        # then removed, since one such as `#define double long double` would change the driver.
        lines = [
            f"using haloforge{number}_type = void({parameter});"
            for number, parameter in enumerate(self._converted_parameters(solution))
        ]
        macros = _MACRO.findall(CPP.masked(solution.code))
        lines += [f"#undef {name}" for name in dict.fromkeys(macros) if name != solution.name]
        return "\n".join(
            [self._supplied(solution) + _with_main_renamed(solution.code), *lines, main]
        )

    def _converted_parameters(self, solution: Solution) -> list[str]:
        """Returns the parameters to whose types the arguments are converted. There are none if the
        types cannot be named outside the function, as in a template."""
        head = solution.declaration
        if head is None or _has_local_types(head, CPP.masked(solution.code)):
            return []
        parameters = [each.partition("=")[0] for each in self.parameters_of(head)]
        count = len(solution.signature.parameters)
        return parameters[:count] if len(parameters) >= count else []

    def _supplied(self, solution: Solution) -> str:
        """Returns the text to put before the solution. A whole program gets none."""
        is_fragment = not re.search(self.import_statement, solution.code)
        if not (is_fragment or self.had_no_place_for_imports(solution)):
            return ""
        # The header must come first, or GCC does not use its precompiled form.
        include = "" if solution.code.startswith(_INCLUDE) else _INCLUDE
        if is_fragment and _ASSUMES_STD.search("\n".join(solution.given)):
            return f"{include}using namespace std;\n"
        return include


def _has_local_types(head: Declaration, masked: str) -> bool:
    """Returns whether a parameter's type is generic, or is named inside a class or a namespace."""
    local = {"auto", *re.findall(r"(?:\btypename|[<,]\s*class)\s+(\w+)\s*[,>=]", masked)}
    if head.scopes:
        local |= {*re.findall(r"(?m)^[ \t]+using\s+(\w+)\s*=", masked)}
        local |= {*re.findall(r"(?m)^[ \t]+typedef\b[^;\n]{1,200}\b(\w+)\s*;", masked)}
    return not local.isdisjoint(re.findall(r"\w+", " ".join(head.parameters)))


def _with_main_renamed(code: str) -> str:
    """Gives the solution's `main` another name, and the `return` that only `main` may omit."""
    assert CPP.main
    for head, end in reversed(CPP.blocks(code, CPP.main)):
        renamed = re.sub(r"\bmain\b", "haloforge_own_main", code[head.start() : end - 1])
        code = f"{code[: head.start()]}{renamed} return 0; {code[end - 1 :]}"
    return code
