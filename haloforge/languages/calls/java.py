"""The harness for tests that are function calls in Java.

Such a test is a list of arguments and an expected result, given as data, so that one problem can be
solved in many languages. The harness generates the Java signature that the prompt shows, and a
`main` that calls the model's function on each test. The base class `Harness` does this by filling
in the templates that `JavaHarness` defines.
"""

import re
from typing import ClassVar

from haloforge.languages.calls.harness import Harness, Solution, in_class, with_member
from haloforge.languages.calls.signature import Signature, Type
from haloforge.languages.java import JAVA, TUPLES, with_library

# This `main` runs the tests. For each call, `$declarations` read the arguments from a file. The
# result is printed after `$marker`, which sets it apart from the solution's own output.
_MAIN = """
public static void main(String[] haloforgeArguments) throws Throwable {
    Haloforge.open("$file");
    for (long haloforgeCalls = Haloforge.word(); haloforgeCalls > 0; haloforgeCalls--) {
        $declarations
        Haloforge.report("$marker", $call);
    }
}
"""
# This Java class reads arguments and prints results in a binary format. A word is a 64-bit integer.
# Each printed value starts with a one-letter tag for its type, and a word with its value or length.
# `call` finds the method by reflection, and `fit` converts an argument to its parameter's type.
_RUNTIME = """
@SuppressWarnings({"unchecked", "rawtypes"})
class Haloforge {
    static java.nio.ByteBuffer input;
    static final java.io.DataOutputStream output = new java.io.DataOutputStream(
        new java.io.BufferedOutputStream(new java.io.FileOutputStream(java.io.FileDescriptor.out)));

    static void open(String file) throws java.io.IOException {
        try (java.io.InputStream stream = new java.io.FileInputStream(file)) {
            input = java.nio.ByteBuffer.wrap(stream.readAllBytes());
        }
    }
    static long word() { return input.getLong(); }
    static String text() {
        byte[] bytes = new byte[(int) word()];
        input.get(bytes);
        return new String(bytes, java.nio.charset.StandardCharsets.UTF_8);
    }
    static Object list(java.util.function.Supplier<Object> read) {
        ArrayList<Object> items = new ArrayList<>();
        for (long count = word(); count > 0; count--) items.add(read.get());
        return items;
    }
    static Object same(Object value) { return value; }
    static Object tuple(Object... members) { return new ArrayList<>(Arrays.asList(members)); }
    static Object map(
        java.util.function.Supplier<Object> key, java.util.function.Supplier<Object> item
    ) {
        Map<Object, Object> entries = new LinkedHashMap<>();
        for (long count = word(); count > 0; count--) entries.put(key.get(), item.get());
        return entries;
    }

    static Object call(Class<?> owner, String name, Object[] arguments) throws Throwable {
        ArrayList<Method> methods = new ArrayList<>();
        for (Method method : owner.getDeclaredMethods()) {
            boolean fits = method.getParameterCount() == arguments.length && !method.isBridge();
            if (fits && method.getName().equals(name)) methods.add(method);
        }
        if (methods.size() > 1) methods.sort(java.util.Comparator.comparing(Haloforge::rank));
        Throwable failure = new NoSuchMethodException(name);
        for (Method method : methods) {
            Object[] values;
            try {
                values = fitAll(arguments, method.getGenericParameterTypes());
            } catch (RuntimeException error) {
                failure = error;
                continue;
            }
            method.setAccessible(true);
            try {
                boolean isStatic = java.lang.reflect.Modifier.isStatic(method.getModifiers());
                return method.invoke(isStatic ? null : create(owner, new Object[0]), values);
            } catch (java.lang.reflect.InvocationTargetException error) {
                throw error.getCause();
            }
        }
        throw failure;
    }
    static String rank(Method method) {
        String text = method.toGenericString();
        int narrow = text.split("int|Integer|[Ff]loat|char").length;
        return (text.startsWith("public") ? "a" : "b").concat(String.valueOf(narrow)).concat(text);
    }
    static Object create(Class<?> kind, Object[] members, Type... types) throws Exception {
        for (java.lang.reflect.Constructor<?> constructor : kind.getDeclaredConstructors()) {
            if (constructor.getParameterCount() != members.length) continue;
            if (types.length != members.length) types = constructor.getGenericParameterTypes();
            constructor.setAccessible(true);
            return constructor.newInstance(fitAll(members, types));
        }
        throw new IllegalArgumentException("cannot create a ".concat(kind.getName()));
    }
    static Object[] fitAll(Object[] values, Type[] types) throws Exception {
        Object[] fitted = new Object[values.length];
        for (int index = 0; index < values.length; index++) {
            fitted[index] = fit(values[index], types[index]);
        }
        return fitted;
    }
    static Class<?> classOf(Type type) {
        if (type instanceof ParameterizedType) {
            return (Class<?>) ((ParameterizedType) type).getRawType();
        }
        if (type instanceof GenericArrayType) {
            Class<?> item = classOf(((GenericArrayType) type).getGenericComponentType());
            return Array.newInstance(item, 0).getClass();
        }
        return type instanceof Class ? (Class<?>) type : Object.class;
    }
    static Object fit(Object value, Type type) throws Exception {
        if (type instanceof WildcardType) type = ((WildcardType) type).getUpperBounds()[0];
        Class<?> kind = classOf(type);
        Type[] parts = type instanceof ParameterizedType
            ? ((ParameterizedType) type).getActualTypeArguments() : new Type[0];
        Type first = parts.length > 0 ? parts[0] : Object.class;
        if (kind == Optional.class) return Optional.ofNullable(fit(value, first));
        if (value == null) return null;
        if (value instanceof Long) {
            long number = (Long) value;
            if (kind == long.class) return value;
            if (kind == int.class || kind == Integer.class) return Math.toIntExact(number);
            if (kind == short.class || kind == Short.class) return (short) number;
            if (kind == byte.class || kind == Byte.class) return (byte) number;
            if (kind == BigInteger.class) return BigInteger.valueOf(number);
        }
        if (kind == double.class || kind == Double.class) return ((Number) value).doubleValue();
        if (kind == float.class || kind == Float.class) return ((Number) value).floatValue();
        if (kind == char.class || kind == Character.class) return ((String) value).charAt(0);
        if (kind == boolean.class) return Boolean.class.cast(value);
        if (value instanceof Map) {
            Map entries = kind.isAssignableFrom(HashMap.class) ? new HashMap()
                : kind == LinkedHashMap.class ? new LinkedHashMap() : new java.util.TreeMap();
            Type second = parts.length > 1 ? parts[1] : Object.class;
            for (Map.Entry<?, ?> entry : ((Map<?, ?>) value).entrySet()) {
                entries.put(fit(entry.getKey(), first), fit(entry.getValue(), second));
            }
            return kind.cast(entries);
        }
        if (!(value instanceof ArrayList)) return kind.cast(value);
        Object[] items = ((ArrayList<?>) value).toArray();
        if (kind.isArray()) {
            Type item = type instanceof GenericArrayType
                ? ((GenericArrayType) type).getGenericComponentType() : kind.getComponentType();
            Object array = Array.newInstance(kind.getComponentType(), items.length);
            for (int index = 0; index < items.length; index++) {
                Array.set(array, index, fit(items[index], item));
            }
            return array;
        }
        if (kind.getClassLoader() != null) return create(kind, items, parts);
        if (kind == Map.Entry.class) {
            return new java.util.AbstractMap.SimpleEntry<>(
                fit(items[0], first), fit(items[1], parts[1]));
        }
        java.util.Collection list =
            kind.isAssignableFrom(ArrayList.class) ? new ArrayList() : new java.util.LinkedList();
        for (Object item : items) list.add(fit(item, first));
        return kind.cast(list);
    }

    static void report(String marker, Object result) throws Exception {
        output.writeBytes(marker);
        put(result);
        output.flush();
    }
    static void head(char tag, long word) throws java.io.IOException {
        output.write(tag);
        output.writeLong(word);
    }
    static Object plain(Object value) throws Exception {
        if (value instanceof Optional) return plain(((Optional<?>) value).orElse(null));
        if (value instanceof Character) return value.toString();
        if (value instanceof Integer || value instanceof Short || value instanceof Byte
            || value instanceof BigInteger && ((BigInteger) value).bitLength() < 64) {
            return ((Number) value).longValue();
        }
        if (value instanceof Map.Entry) {
            return tuple(((Map.Entry) value).getKey(), ((Map.Entry) value).getValue());
        }
        if (value == null || !value.getClass().isArray()) return value;
        ArrayList<Object> items = new ArrayList<>();
        while (items.size() < Array.getLength(value)) items.add(Array.get(value, items.size()));
        return items;
    }
    static void put(Object value) throws Exception {
        value = plain(value);
        if (value == null) {
            head('n', 0);
        } else if (value instanceof Boolean) {
            head('b', (Boolean) value ? 1 : 0);
        } else if (value instanceof Long) {
            head('i', (Long) value);
        } else if (value instanceof Float || value instanceof Double) {
            head('f', Double.doubleToLongBits(((Number) value).doubleValue()));
        } else if (value instanceof java.util.List || value instanceof java.util.Deque) {
            head('l', ((java.util.Collection<?>) value).size());
            for (Object item : (java.util.Collection<?>) value) put(item);
        } else if (value instanceof Map) {
            head('d', ((Map<?, ?>) value).size());
            for (Map.Entry<?, ?> entry : ((Map<?, ?>) value).entrySet()) {
                put(entry.getKey());
                put(entry.getValue());
            }
        } else {
            byte[] bytes = value.toString().getBytes(java.nio.charset.StandardCharsets.UTF_8);
            head(value instanceof String ? 's' : '?', bytes.length);
            output.write(bytes);
        }
    }
}
"""
# The runtime names these classes in full, since the solution may not import them, or may have its
# own classes with these names.
_CLASSES = {
    "java.util": "ArrayList|Arrays|HashMap|LinkedHashMap|Map|Optional",
    "java.lang.reflect": "Array|GenericArrayType|Method|ParameterizedType|Type|WildcardType",
    "java.math": "BigInteger",
}
for _package, _names in _CLASSES.items():
    _RUNTIME = re.sub(rf"(?<![\w.])(?=(?:{_names})\b)", f"{_package}.", _RUNTIME)
_PACKAGES = """
    io lang.reflect math nio.charset security text time util util.concurrent util.concurrent.atomic
    util.function util.regex util.stream
"""
# A solution gets these imports if it had no place for its own.
_LIBRARY = "".join(f"import java.{package}.*; " for package in _PACKAGES.split())
# Java's generic types cannot hold primitives, so nested numbers and booleans use these classes.
_BOXED = {"int": "Long", "float": "Double", "bool": "Boolean"}


class JavaHarness(Harness):
    """The Java harness. Tuples use classes like those of `org.javatuples`, whose source is added to
    the program."""

    language = JAVA
    # These are the Java names of the types. `{0}` and `{1}` are nested types, and `{all}` is all of
    # them. `type_name` puts a tuple's class, such as `Pair`, in front.
    type_names: ClassVar = {
        "int": "long",
        "float": "double",
        "bool": "boolean",
        "str": "String",
        "list": "ArrayList<{0}>",
        "tuple": "<{all}>",
        "dict": "HashMap<{0}, {1}>",
        "optional": "Optional<{0}>",
    }
    # These Java expressions read one argument of each type as an Object. `{0}`, `{1}` and `{all}`
    # are the expressions that read the nested types.
    readers: ClassVar = {
        "int": "Haloforge.word()",
        "float": "Haloforge.input.getDouble()",
        "bool": "(Haloforge.word() != 0)",
        "str": "Haloforge.text()",
        "list": "Haloforge.list(() -> {0})",
        "tuple": "Haloforge.tuple({all})",
        "dict": "Haloforge.map(() -> {0}, () -> {1})",
        "optional": "(Haloforge.word() == 0 ? null : Haloforge.same({0}))",
    }
    parameter = "{type} {name}"
    # The prompt shows this beginning of a solution, which the model continues.
    head = "\nclass Problem {{\n    public static {result} {name}({parameters}) {{"
    main = _MAIN
    declaration = "Object {name} = {value};"
    types_first = True
    import_statement = r"\b(?:import|package)\s+(?:static\s+)?[\w.*]+\s*;"
    # A function or parameter with one of these names gets an underscore appended.
    reserved = (
        "abstract assert boolean break byte case catch char class const continue default do double "
        "else enum extends false final finally float for goto if implements import instanceof int "
        "interface long main native new null package private protected public return short static "
        "strictfp super switch synchronized this throw throws transient true try void volatile "
        "while"
    )
    max_tuple = len(TUPLES)

    def type_name(self, type_: Type) -> str:
        tuple_class = TUPLES[len(type_.parts) - 1] if type_.kind == "tuple" else ""
        return tuple_class + super().type_name(type_)

    def part_name(self, type_: Type) -> str:
        """Returns the Java name that a type has inside a generic type, such as `Long` for `int`."""
        return _BOXED.get(type_.kind) or self.type_name(type_)

    def imports(self, signature: Signature) -> str:
        tuple_import = "import org.javatuples.*;\n" if signature.uses("tuple") else ""
        return "import java.util.*;\n" + tuple_import

    def call(self, solution: Solution, variables: list[str]) -> str:
        if not re.search(rf"\b{solution.name}\s*\(", JAVA.masked(solution.code)):
            return super().call(solution, variables)  # The compiler reports the missing method.
        owner = "java.lang.invoke.MethodHandles.lookup().lookupClass()"
        arguments = f"new Object[] {{{', '.join(variables)}}}"
        return f'Haloforge.call({owner}, "{solution.name}", {arguments})'

    def join(self, solution: Solution, main: str) -> str:
        """Returns the whole test program. The generated `main` goes into the class that defines the
        method."""
        # With one more parameter, the solution's `main` is no longer an entry point.
        code = JAVA.replaced(solution.code, r"\bvoid\s+main\s*\((?!\s*\))", "void main(int own$, ")
        whole = with_member(JAVA, code, solution.name, main)
        imports = ""
        if self.had_no_place_for_imports(solution):
            imports = _LIBRARY
        elif whole is None:  # Methods without a class are a part of the code that the prompt shows.
            imports = "import java.util.*; "
        code = whole or in_class(JAVA, code, self.import_statement, main)
        # The library `org.javatuples` is not installed, so `with_library` adds its classes.
        code = re.sub(r"\bimport org\.javatuples\.[\w*]+;", "", code)
        return with_library(imports + code + _RUNTIME, with_tuples=True)
