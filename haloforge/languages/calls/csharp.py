"""Generates the C# program that calls a solution's function on the arguments of each test.

The program prints the results, which are compared with the expected values outside the sandbox. The
generated code is C# 6, so that Mono can compile it too.
"""

import re
from typing import ClassVar

from haloforge.languages.calls.harness import Harness, Solution, in_class, pascal_case, with_member
from haloforge.languages.calls.signature import Type
from haloforge.languages.csharp import CSHARP

_USINGS = "using System;\nusing System.Collections.Generic;\nusing System.Linq;\n"
_NAMESPACES = """
    System System.Collections System.Collections.Generic System.Diagnostics System.Globalization
    System.IO System.Linq System.Numerics System.Security.Cryptography System.Text
    System.Text.RegularExpressions
"""
# A solution gets these directives if it had no place for its own.
_LIBRARY = [f"using {name};" for name in _NAMESPACES.split()]
# The test driver. It reads each call's arguments from a file, and prints each result in the binary
# format that `wire.py` describes.
_MAIN = """
static void Main() {
    Haloforge.Open("$file");
    for (long haloforgeCalls = Haloforge.Word(); haloforgeCalls > 0; haloforgeCalls--) {
        $declarations
        Haloforge.Report("$marker", $call);
    }
}
"""
# The driver's helper class. `Word` reads a big-endian 64-bit integer. `Put` writes a value as a
# one-byte type tag and such an integer (the value itself or its length), followed by any content.
# `Call` finds the method by reflection, and `Fit` converts an argument to its parameter's type. The
# namespace keeps the directives from applying to the solution.
_RUNTIME = """
namespace Haloforge {
using System;
using System.Collections;
using System.Collections.Generic;
using System.Reflection;

static class Driver {
    static readonly System.Text.Encoding Utf8 = new System.Text.UTF8Encoding(false);
    static System.IO.BinaryReader input;
    static System.IO.BinaryWriter output = new System.IO.BinaryWriter(
        new System.IO.BufferedStream(Console.OpenStandardOutput()));

    public static void Open(string file) {
        var bytes = System.IO.File.ReadAllBytes(file);
        input = new System.IO.BinaryReader(new System.IO.MemoryStream(bytes));
    }
    public static long Word() {
        long word = 0;
        foreach (byte next in input.ReadBytes(8)) word = word << 8 | next;
        return word;
    }
    public static string Text() { return Utf8.GetString(input.ReadBytes((int) Word())); }
    public static double Real() { return BitConverter.Int64BitsToDouble(Word()); }
    public static object List(Func<object> read) {
        var items = new object[Word()];
        for (int index = 0; index < items.Length; index++) items[index] = read();
        return items;
    }
    public static object Map(Func<object> key, Func<object> item) {
        var entries = new Dictionary<object, object>();
        for (long count = Word(); count > 0; count--) entries.Add(key(), item());
        return entries;
    }

    public static object Call(Type owner, string name, Type generic, object[] arguments) {
        var methods = new List<MethodInfo>(owner.GetMethods(BindingFlags.Public
            | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance));
        methods.RemoveAll(method => method.Name != name);
        methods.Sort((one, other) => string.CompareOrdinal(Rank(one), Rank(other)));
        Exception failure = new MissingMethodException(name);
        foreach (var found in methods) {
            var method = found;
            object[] values;
            try {
                if (method.IsGenericMethod) method = method.MakeGenericMethod(
                    Array.ConvertAll(method.GetGenericArguments(), _ => generic));
                values = FitAll(arguments, method.GetParameters());
            } catch (Exception error) {
                failure = error;
                continue;
            }
            try {
                var target = method.IsStatic ? null : Activator.CreateInstance(owner, true);
                return method.Invoke(target, values);
            } catch (TargetInvocationException error) {
                System.Runtime.ExceptionServices.ExceptionDispatchInfo
                    .Capture(error.InnerException).Throw();
            }
        }
        throw failure;
    }
    static string Rank(MethodInfo method) {
        string text = method.ToString();
        int narrow = text.Split(new[] {"Int32", "Single", "Char"}, StringSplitOptions.None).Length;
        return (method.IsPublic ? "a" : "b") + method.GetParameters().Length + narrow + text;
    }
    static object[] FitAll(object[] values, ParameterInfo[] parameters) {
        var fitted = new object[parameters.Length];
        for (int index = 0; index < Math.Max(values.Length, fitted.Length); index++) {
            bool omitted = index >= values.Length && parameters[index].IsOptional;
            fitted[index] = omitted ? Type.Missing
                : Fit(values[index], parameters[index].ParameterType);
        }
        return fitted;
    }
    static object Fit(object value, Type type) {
        if (type.IsByRef) type = type.GetElementType();
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (value == null || type == typeof(object) || type == value.GetType() && !type.IsArray) {
            return value;
        }
        Type[] parts = type.GetGenericArguments();
        var entries = value as IDictionary;
        if (entries != null) {
            if (type.IsInterface) type = typeof(Dictionary<,>).MakeGenericType(parts);
            var map = (IDictionary) Activator.CreateInstance(type);
            foreach (object key in entries.Keys) {
                map.Add(Fit(key, parts[0]), Fit(entries[key], parts[1]));
            }
            return map;
        }
        var items = value as object[];
        if (items == null) {
            if (type.Name == "BigInteger") return Activator.CreateInstance(type, value);
            bool isText = type == typeof(string) || type == typeof(char);
            bool truncates = value is double && type.Name.Contains("Int");
            if (isText != value is string || truncates) {
                throw new InvalidCastException("an argument is no " + type.Name);
            }
            return Convert.ChangeType(value, type);
        }
        if (!typeof(IEnumerable).IsAssignableFrom(type)) {
            var constructor = type.GetConstructors()[0];
            return constructor.Invoke(FitAll(items, constructor.GetParameters()));
        }
        Type item = type.IsArray ? type.GetElementType() : parts[0];
        var array = Array.CreateInstance(item, items.Length);
        for (int index = 0; index < items.Length; index++) {
            array.SetValue(Fit(items[index], item), index);
        }
        if (type.IsArray) return array;
        if (type.IsInterface) type = typeof(List<>).MakeGenericType(item);
        return Activator.CreateInstance(type, new object[] {array});
    }

    public static void Report(string marker, object result) {
        output.Write(Utf8.GetBytes(marker));
        Put(result);
        output.Flush();
    }
    static void Head(char tag, long word) {
        output.Write((byte) tag);
        for (int shift = 56; shift >= 0; shift -= 8) output.Write((byte) (word >> shift));
    }
    static void Put(object value) {
        var entries = value as IDictionary;
        var items = value as IEnumerable;
        string kind = value == null ? "" : value.GetType().Name;
        long word;
        var members = value as System.Runtime.CompilerServices.ITuple;
        if (value == null) {
            Head('n', 0);
        } else if (value is bool) {
            Head('b', (bool) value ? 1 : 0);
        } else if ((kind.Contains("Int") || kind.EndsWith("Byte")) && value is ValueType
            && long.TryParse(value.ToString(), out word)) {
            Head('i', word);
        } else if (value is float || value is double || value is decimal) {
            Head('f', BitConverter.DoubleToInt64Bits(Convert.ToDouble(value)));
        } else if (entries != null) {
            Head('d', entries.Count);
            foreach (object key in entries.Keys) { Put(key); Put(entries[key]); }
        } else if (items != null && kind != "String" && !kind.Contains("Set`")) {
            var all = new List<object>();
            foreach (object item in items) all.Add(item);
            Head('l', all.Count);
            foreach (object item in all) Put(item);
        } else if (members != null) {
            Head('l', members.Length);
            for (int index = 0; index < members.Length; index++) Put(members[index]);
        } else {
            byte[] bytes = Utf8.GetBytes(value.ToString());
            Head(value is string || value is char ? 's' : '?', bytes.Length);
            output.Write(bytes);
        }
    }
}
}
"""
# Matches a directive such as `using System.Linq;` or `using Map = A.B;`.
_USING = r"\busing +(?:static +)?[\w.]+ *(?:=[^;\n(]{0,200})?;"
_VALUE_TYPES = ("int", "float", "bool")


class CSharpHarness(Harness):
    """The templates from which the base class `Harness` generates C# code.

    `type_names` spells each kind of type, and `readers` gives the expression that reads such a
    value from the arguments file. In both, `{0}`, `{1}` and `{all}` stand for the nested types or
    their readers.
    """

    language = CSHARP
    type_names: ClassVar = {
        "int": "long",
        "float": "double",
        "bool": "bool",
        "str": "string",
        "list": "List<{0}>",
        "tuple": "Tuple<{all}>",
        "dict": "Dictionary<{0}, {1}>",
        "optional": "{0}",
    }
    readers: ClassVar = {
        "int": "Haloforge.Word()",
        "float": "Haloforge.Real()",
        "bool": "(Haloforge.Word() != 0)",
        "str": "Haloforge.Text()",
        "list": "Haloforge.List(() => {0})",
        "tuple": "new object[] {{{all}}}",
        "dict": "Haloforge.Map(() => {0}, () => {1})",
        "optional": "(Haloforge.Word() == 0 ? null : (object) {0})",
    }
    parameter = "{type} {name}"
    # The prompt shows this beginning of a solution, up to the function's body.
    head = _USINGS + "\nclass Problem {{\n    public static {result} {name}({parameters}) {{"
    main = _MAIN
    declaration = "object {name} = {value};"
    types_first = True
    import_statement = _USING
    # These words cannot name a parameter or a function.
    reserved = (
        "abstract as base bool break byte case catch char checked class const continue decimal "
        "default delegate do double else enum event explicit extern false finally fixed float for "
        "foreach goto if implicit in int interface internal is lock long Main namespace new null "
        "object operator out override params private Problem protected public readonly ref return "
        "sbyte sealed short sizeof stackalloc static string struct switch this throw true try "
        "typeof uint ulong unchecked unsafe ushort using virtual void volatile while"
    )
    # A `Tuple` holds at most seven members without nesting.
    max_tuple = 7
    function_case = staticmethod(pascal_case)

    def type_name(self, type_: Type) -> str:
        """Returns the type's name in C#. An optional number or boolean needs a `?` to allow
        null."""
        is_nullable = type_.kind == "optional" and type_.parts[0].kind in _VALUE_TYPES
        name = super().type_name(type_)
        return f"{name}?" if is_nullable else name

    def call(self, solution: Solution, variables: list[str]) -> str:
        if not re.search(rf"\b{solution.name}\s*[(<]", CSHARP.masked(solution.code)):
            return super().call(solution, variables)  # The compiler reports the missing method.
        owner = "System.Reflection.MethodBase.GetCurrentMethod().DeclaringType"
        # A generic method gets the first scalar type of the signature as its type argument.
        scalar = next(each for each in solution.signature.all_types() if not each.parts)
        generic = f"typeof({self.type_name(scalar)})"
        arguments = f"new object[] {{{', '.join(variables)}}}"
        return f'Haloforge.Call({owner}, "{solution.name}", {generic}, {arguments})'

    def join(self, solution: Solution, main: str) -> str:
        """Returns one source file with the solution, the driver `main` and its helper class. The
        driver is put inside the class that defines the method."""
        main = main.replace("Haloforge.", "Haloforge.Driver.")
        # Rename the solution's `Main`, so that the driver's is the only entry point.
        code = CSHARP.replaced(solution.code, r"\bMain(?=\s*\()", "UnusedMain")
        # A namespace for the whole file would allow no other, such as the driver's.
        code = CSHARP.replaced(code, r"\bnamespace +[\w.]+ *;", "")
        whole = with_member(CSHARP, code, solution.name, main)
        usings = []
        if self.had_no_place_for_imports(solution):
            usings = _LIBRARY
        elif whole is None:  # Methods without a class are a part of the code that the prompt shows.
            usings = _USINGS.splitlines()
        written = re.findall(_USING, CSHARP.masked(code))
        # The directives go on the first line, so that the other lines keep their numbers.
        supplied = "".join(f"{each} " for each in usings if each not in written)
        source = whole or in_class(CSHARP, code, _USING, main)
        if supplied and source.lstrip().startswith("#"):  # A `#` must begin its line.
            supplied += "\n"
        return supplied + source + _RUNTIME
