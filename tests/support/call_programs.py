"""Solutions for judge `calls` in each language, written from values without the code under test."""

import json

from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import parse_signature
from haloforge.languages.calls.values import Call
from haloforge.schema import Problem

ENDINGS = {"java": "\n    }\n}\n", "csharp": "\n    }\n}\n", "lua": "\nend\n", "python": "\n"}


def calls_problem(signature, pairs, language, **fields):
    """A problem whose tests are `pairs` of a list of arguments and a result."""
    parsed = parse_signature(signature)
    stored = (Call.of(arguments, result, parsed).stored() for arguments, result in pairs)
    tests = [{"stdin": arguments, "stdout": result} for arguments, result in stored]
    starter = {language: HARNESSES[language].starter_code(parsed)} if language else {}
    fields.setdefault("starter_code", starter)
    return Problem(
        problem_id="p",
        prompt="?",
        language=language,
        judge="calls",
        signature=signature,
        tests=tests,
        **fields,
    )


def solution(signature, language, body, before="", after=""):
    """A completion with this body after the starter code. The code `before` follows the imports."""
    start = HARNESSES[language].starter_code(parse_signature(signature))
    imports, gap, head = start.rpartition("\n\n")
    ending = ENDINGS.get(language, "\n}\n")
    return f"```{language}\n{imports}{gap}{before}\n{head}\n    {body}{ending}{after}\n```"


def returning(expression, language):
    return f"return {expression}" + ";" * (language not in ("python", "lua", "go"))


def literal(value, type_, language):
    """An expression with this value."""
    name = HARNESSES[language].type_name(type_)
    if type_.kind == "optional":
        return _optional(value, type_, language)
    if not type_.parts:
        return _scalar(value, type_.kind, language)
    if type_.kind == "dict":
        pairs = [
            (literal(key, type_.parts[0], language), literal(item, type_.parts[1], language))
            for key, item in value.items()
        ]
        return _dictionary(pairs, name, language)
    types = type_.parts if type_.kind == "tuple" else type_.parts * len(value)
    members = [literal(*pair, language) for pair in zip(value, types, strict=True)]
    items = ", ".join(members)
    if type_.kind == "tuple" and language in ("rust", "java", "csharp"):
        return f"({items},)" if language == "rust" else f"new {name}({items})"
    forms = {
        "rust": f"<{name}>::from([{items}])",
        "cpp": f"{name}{{{items}}}",
        "go": f"{name}{{{items}}}",
        "java": f"new {name}(List.of({items}))",
        "csharp": f"new {name} {{{items}}}",
        "lua": f"{{{items}}}",
    }
    return forms.get(language, f"[{items}]")


def _optional(value, type_, language):
    harness = HARNESSES[language]
    name = harness.type_name(type_)
    inner_name = harness.part_name(type_.parts[0])
    if value is None:
        forms = {
            "rust": f"None::<{inner_name}>",
            "cpp": f"{name}()",
            "go": f"({name})(nil)",
            "java": f"Optional.<{inner_name}>empty()",
            "csharp": f"({name}) null",
            "lua": "nil",
        }
        return forms.get(language, "null" if language == "javascript" else "undefined")
    inner = literal(value, type_.parts[0], language)
    forms = {
        "rust": f"Some({inner})",
        "cpp": f"{name}({inner})",
        "go": f"&[]{inner_name}{{{inner}}}[0]",
        "java": f"Optional.of({inner})",
    }
    return forms.get(language, inner)


def _scalar(value, kind, language):
    if kind == "str":
        escapes = "".join(f"\\{byte:03o}" for byte in value.encode())
        forms = {
            "rust": 'String::from("' + "".join(f"\\u{{{ord(c):x}}}" for c in value) + '")',
            "cpp": f'std::string("{escapes}", {len(value.encode())})',
            "go": f'"{escapes}"',
            "lua": '"' + "".join(f"\\{byte:03d}" for byte in value.encode()) + '"',
        }
        return forms.get(language, json.dumps(value))
    text = json.dumps(value)
    if kind == "bool":
        return text
    if language in ("cpp", "java", "csharp"):
        return f"({text}L)" if kind == "int" else f"((double) ({text}))"
    return f"({text})"


def _dictionary(pairs, name, language):
    def listed(form):
        return ", ".join(form.format(key, item) for key, item in pairs)

    forms = {
        "rust": f"<{name}>::from([{listed('({}, {})')}])",
        "cpp": f"{name}{{{listed('{{{}, {}}}')}}}",
        "go": f"{name}{{{listed('{}: {}')}}}",
        "java": f"new {name}(Map.ofEntries({listed('Map.entry({}, {})')}))",
        "csharp": f"new {name} {{{listed('{{{}, {}}}')}}}",
        "lua": f"{{{listed('[{}] = {}')}}}",
    }
    return forms.get(language, f"{{{listed('[{}]: {}')}}}")


EQUAL = {
    "rust": "{0} == {1}",
    "cpp": "{0} == {1}",
    "go": "reflect.DeepEqual({0}, {1})",
    "java": "Objects.equals({0}, {1})",
    "csharp": "Look.Text({0}) == Look.Text({1})",
    "javascript": 'require("util").isDeepStrictEqual({0}, {1})',
    "typescript": 'require("util").isDeepStrictEqual({0}, {1})',
    "lua": "equal({0}, {1})",
}
HELPERS = {
    "csharp": """
class Look {
  public static string Text(object value) {
    var tuple = value as System.Runtime.CompilerServices.ITuple;
    if (tuple != null) value = Enumerable.Range(0, tuple.Length).Select(n => tuple[n]);
    var map = value as System.Collections.IDictionary;
    if (map != null) value = map.Keys.Cast<object>().Select(key => new[] {key, map[key]});
    var items = value as System.Collections.IEnumerable;
    if (value is double) return ((double) value).ToString("R");
    if (items == null) return "" + value;
    return "[" + string.Join(",", items.Cast<object>().Select(Text)) + "]";
  }
}""",
    "lua": """
local function equal(a, b)
  if type(a) ~= "table" or type(b) ~= "table" then return a == b end
  for key in pairs(a) do if not equal(a[key], b[key]) then return false end end
  for key in pairs(b) do if a[key] == nil then return false end end
  return true
end""",
}


def lookup_solution(problem, calls):
    """A function that compares its arguments with those of each call, and returns its result."""
    language = problem.language
    signature = parse_signature(problem.signature)
    parameters = ", ".join(f"p{n}: {type_}" for n, type_ in enumerate(signature.parameter_types))
    lines = []
    for call in calls:
        pairs = enumerate(zip(call.arguments, signature.parameter_types, strict=True))
        tests = [EQUAL[language].format(f"p{n}", literal(*pair, language)) for n, pair in pairs]
        result = literal(call.expected, signature.result, language)
        if language == "lua":
            lines.append(f"if {' and '.join(tests)} then return {result} end")
        else:
            lines.append(f"if ({' && '.join(tests)}) {{ return {result}; }}")
    ending = {"rust": "panic!()", "cpp": "std::abort();", "go": 'panic("")', "lua": "error()"}
    ending |= {"java": "throw new Error();", "csharp": "throw new Exception();"}
    body = "\n".join([*lines, ending.get(language, "throw 1;")])
    renamed = f"def {signature.name}({parameters}) -> {signature.result}"
    return solution(renamed, language, body, before=HELPERS.get(language, ""))
