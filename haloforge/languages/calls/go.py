"""Generates the Go program that tests a solution's function by calling it.

The generated `main` reads the arguments of each test from a binary file, in which a word is a
big-endian integer of 64 bits. It calls the function, and prints the result after a marker. Each
printed value starts with a one-byte tag for its type and a word with its value or length. The
results are compared outside the program. The prefix `haloforge` avoids the solution's names.
"""

import re
from typing import ClassVar

from haloforge.languages.calls.harness import Harness, Solution
from haloforge.languages.calls.signature import INT, STR
from haloforge.languages.go import GO, with_main_renamed
from haloforge.languages.go_imports import Import, as_main_package, supplied_imports

# This is the template of the test driver. `$declarations` reads the arguments into variables.
# `haloforgeCall` converts them to the function's types, and makes one value of its results: it
# checks a final error, reads `(T, bool)` as an optional value, and other results as a tuple.
_MAIN = """
func main() {
    haloforgeInput, _ = os.ReadFile("$file")
    for haloforgeCalls := haloforgeInt(); haloforgeCalls > 0; haloforgeCalls-- {
        $declarations
        haloforgeResult := $call
        os.Stdout.Write(haloforgePut([]byte("$marker"), haloforgeResult))
    }
}

var haloforgeInput []byte

func haloforgeTake(size int) (taken []byte) {
    taken, haloforgeInput = haloforgeInput[:size], haloforgeInput[size:]
    return
}

func haloforgeInt() (word int) {
    for _, next := range haloforgeTake(8) { word = word<<8 | int(next) }
    return
}

func haloforgeList[T any](read func() T) []T {
    items := make([]T, haloforgeInt())
    for index := range items { items[index] = read() }
    return items
}

func haloforgeMap[K comparable, V any](read func() (K, V)) map[K]V {
    entries := map[K]V{}
    for count := haloforgeInt(); count > 0; count-- {
        key, item := read()
        entries[key] = item
    }
    return entries
}

func haloforgeOptional[T any](read func() T) *T {
    if haloforgeInt() == 0 { return nil }
    value := read()
    return &value
}

func haloforgeFit(value reflect.Value, to reflect.Type) reflect.Value {
    if value.Kind() == reflect.Interface { value = value.Elem() }
    from, kind := value.Kind(), to.Kind()
    isSequence := kind == reflect.Slice || kind == reflect.Array
    fitted := reflect.New(to).Elem()
    switch {
    case from == reflect.Pointer && value.IsNil():
    case value.Type() == to || kind == reflect.Interface && from != reflect.Pointer:
        return value
    case from == reflect.Pointer:
        return haloforgeFit(value.Elem(), to)
    case kind == reflect.Pointer:
        fitted.Set(reflect.New(to.Elem()))
        fitted.Elem().Set(haloforgeFit(value, to.Elem()))
    case from == reflect.Slice && isSequence:
        if kind == reflect.Slice { fitted.Set(reflect.MakeSlice(to, value.Len(), value.Len())) }
        for index := 0; index < value.Len(); index++ {
            fitted.Index(index).Set(haloforgeFit(value.Index(index), to.Elem()))
        }
    case from == reflect.Map && kind == reflect.Map:
        fitted.Set(reflect.MakeMap(to))
        for _, key := range value.MapKeys() {
            item := haloforgeFit(value.MapIndex(key), to.Elem())
            fitted.SetMapIndex(haloforgeFit(key, to.Key()), item)
        }
    case from == reflect.String && (kind == reflect.Uint8 || kind == reflect.Int32):
        return reflect.ValueOf([]rune(value.String())[0]).Convert(to)
    default:
        return value.Convert(to)
    }
    return fitted
}

func haloforgeChecked(result any, failure ...error) reflect.Value {
    if len(failure) > 0 && failure[0] != nil { panic(failure[0]) }
    return reflect.ValueOf(result)
}

var haloforgeHasCharacters bool

func haloforgeCall(function any, expected string, arguments ...any) reflect.Value {
    haloforgeHasCharacters = expected == "text"
    target := reflect.ValueOf(function)
    values := make([]reflect.Value, len(arguments))
    for index, argument := range arguments {
        values[index] = haloforgeFit(reflect.ValueOf(argument), target.Type().In(index))
    }
    call := target.Call
    if target.Type().IsVariadic() && target.Type().NumIn() == len(values) {
        call = target.CallSlice
    }
    results := call(values)
    last := len(results) - 1
    if last > 0 && results[last].Type().String() == "error" {
        if failure := results[last].Interface(); failure != nil {
            if expected == "optional" { return reflect.Value{} }
            panic(failure)
        }
        results = results[:last]
    } else if last == 1 && expected == "optional" && results[1].Kind() == reflect.Bool {
        if !results[1].Bool() { return reflect.Value{} }
        results = results[:1]
    }
    if len(results) == 1 { return results[0] }
    members := []any{}
    for _, result := range results { members = append(members, result.Interface()) }
    return reflect.ValueOf(members)
}

func haloforgeHead(output []byte, tag byte, word int) []byte {
    output = append(output, tag)
    for shift := 56; shift >= 0; shift -= 8 { output = append(output, byte(word>>shift)) }
    return output
}

func haloforgePut(output []byte, value reflect.Value) []byte {
    switch kind := value.Kind(); {
    case kind == reflect.Invalid:
        return haloforgeHead(output, 'n', 0)
    case kind == reflect.Pointer || kind == reflect.Interface:
        return haloforgePut(output, value.Elem())
    case kind == reflect.Bool && value.Bool():
        return haloforgeHead(output, 'b', 1)
    case kind == reflect.Bool:
        return haloforgeHead(output, 'b', 0)
    case haloforgeHasCharacters && (kind == reflect.Uint8 || kind == reflect.Int32):
        return haloforgePut(output, value.Convert(reflect.TypeOf("")))
    case value.CanUint() && int(value.Uint()) >= 0:
        return haloforgeHead(output, 'i', int(value.Uint()))
    case value.CanInt():
        return haloforgeHead(output, 'i', int(value.Int()))
    case value.CanFloat():
        return haloforgeHead(output, 'f', int(math.Float64bits(value.Float())))
    case kind == reflect.String:
        return append(haloforgeHead(output, 's', value.Len()), value.String()...)
    case kind == reflect.Slice || kind == reflect.Array:
        output = haloforgeHead(output, 'l', value.Len())
        for index := 0; index < value.Len(); index++ {
            output = haloforgePut(output, value.Index(index))
        }
        return output
    case kind == reflect.Map:
        output = haloforgeHead(output, 'd', value.Len())
        for _, key := range value.MapKeys() {
            output = haloforgePut(haloforgePut(output, key), value.MapIndex(key))
        }
        return output
    }
    name := value.Type().String()
    return append(haloforgeHead(output, '?', len(name)), name...)
}
"""
# The driver's imports get these aliases, so that they neither clash with the solution's names nor
# hide a missing or unused import.
_IMPORTS = [Import(path, f"haloforge_{path}") for path in ("math", "os", "reflect")]
_QUALIFIER = re.compile(r"\b(?=(?:math|os|reflect)\.[A-Z])")


class GoHarness(Harness):
    """The templates from which the base class `Harness` builds the starter code and the test driver
    in Go. Optional values are pointers, because MultiPL-E defines no optional type for Go."""

    language = GO
    # The Go name of each kind of type. `{0}` and `{1}` are the names of its nested types.
    type_names: ClassVar = {
        "int": "int",
        "float": "float64",
        "bool": "bool",
        "str": "string",
        "list": "[]{0}",
        "tuple": "[]interface{{}}",
        "dict": "map[{0}]{1}",
        "optional": "*{0}",
    }
    # The Go expression that reads an argument of each kind. `{0}`, `{1}` and `{all}` are the
    # expressions that read its nested types. `{type}` is its name, and `{parts}` has theirs.
    readers: ClassVar = {
        "int": "haloforgeInt()",
        "float": "math.Float64frombits(uint64(haloforgeInt()))",
        "bool": "(haloforgeInt() != 0)",
        "str": "string(haloforgeTake(haloforgeInt()))",
        "list": "haloforgeList(func() {parts[0]} {{ return {0} }})",
        "tuple": "{type}{{{all}}}",
        "dict": "haloforgeMap(func() ({parts[0]}, {parts[1]}) {{ return {0}, {1} }})",
        "optional": "haloforgeOptional(func() {parts[0]} {{ return {0} }})",
    }
    # `head` is the starter code that the model is shown, and `parameter` is one parameter in it.
    parameter = "{name} {type}"
    head = "package main\n\nfunc {name}({parameters}) {result} {{"
    main = _MAIN
    # This statement stores one argument of a test in a variable.
    declaration = "{name} := {value};"
    declares = r"\bfunc\s+(?:\([^()]{1,100}\)\s*)?NAME\s*(?:\[[^()]{1,200}\]\s*)?\("
    # A function or a parameter with one of these names gets an underscore appended.
    reserved = (
        "any append bool break byte case chan const continue default defer else fallthrough false "
        "float64 fmt for func go goto if import init int interface len main make map math nil os "
        "package range reflect return select sort strconv string strings struct switch true type "
        "var"
    )

    def call(self, solution: Solution, variables: list[str]) -> str:
        function = solution.name
        head = solution.declaration
        receiver = re.search(r"(\w+)\s*\)\Z", head.before) if head else None
        if receiver:
            function = f"new({receiver[1]}).{function}"
        elif head and head.generics:  # Only a call lets the compiler infer the type arguments.
            call = super().call(solution, variables)
            return f"haloforgeChecked({call})"
        result = solution.signature.result
        types = {*result.walk()}
        # A `byte` or a `rune` is a character if the result has strings, and no integers.
        expected = "text" if STR in types and INT not in types else ""
        if result.kind == "optional":
            expected = "optional"
        return f'haloforgeCall({function}, "{expected}", {", ".join(variables)})'

    def join(self, solution: Solution, main: str) -> str:
        """Returns the solution and the test driver `main` as one source file."""
        imports, uses = supplied_imports(solution.code, *solution.given)
        main = _QUALIFIER.sub("haloforge_", main)
        program = f"{with_main_renamed(solution.code)}\n{main}{uses}"
        return as_main_package(program, [*imports, *_IMPORTS])
