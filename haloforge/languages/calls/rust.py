"""Generates the Rust program that calls a solution's function on the arguments of each test.

The program reads the arguments from a binary file, in which each number is a big-endian 64-bit
word. It prints each result after a marker: the trait `Put` writes a one-byte type tag and a word
(the value itself or its length), followed by any content. The results are compared with the
expected values outside the sandbox.
"""

import re
from typing import ClassVar

from haloforge.languages.calls.declarations import Declaration
from haloforge.languages.calls.harness import Harness, Solution, snake_case
from haloforge.languages.calls.signature import Signature, Type
from haloforge.languages.rust import RUST

# The test driver, whose `$names` the base class fills in. It is compiled and optimised with every
# solution, so it avoids iterators and formatting, which compile slowly.
_MAIN = """
fn main() {
    let bytes = std::fs::read("$file").unwrap();
    let input = &mut haloforge::Input(&bytes);
    for _ in 0..input.int() {
        $declarations
        let result = $call;
        haloforge::print(b"$marker");
        haloforge::Put::put(&result);
        let _ = std::io::Write::flush(&mut std::io::stdout());
    }
}

#[allow(dead_code)]
mod haloforge {
    pub struct Input<'a>(pub &'a [u8]);
    impl<'a> Input<'a> {
        fn take(&mut self, size: usize) -> &'a [u8] {
            let (taken, rest) = self.0.split_at(size);
            self.0 = rest;
            taken
        }
        #[inline(never)]
        pub fn int(&mut self) -> isize {
            let mut word = [0; 8];
            word.copy_from_slice(self.take(8));
            isize::from_be_bytes(word)
        }
        pub fn text(&mut self) -> String {
            let size = self.int() as usize;
            String::from_utf8_lossy(self.take(size)).into_owned()
        }
        pub fn list<T>(&mut self, item: impl Fn(&mut Self) -> T) -> Vec<T> {
            let mut items = Vec::new();
            for _ in 0..self.int() { items.push(item(self)); }
            items
        }
    }

    #[inline(never)]
    pub fn print(bytes: &[u8]) {
        let _ = std::io::Write::write_all(&mut std::io::stdout(), bytes);
    }
    #[inline(never)]
    fn head(tag: u8, word: usize) { print(&[tag]); print(&word.to_be_bytes()); }

    pub trait Put { fn put(&self); }
    impl Put for isize { fn put(&self) { head(b'i', *self as usize) } }
    impl Put for f64 { fn put(&self) { head(b'f', self.to_bits() as usize) } }
    impl Put for bool { fn put(&self) { head(b'b', *self as usize) } }
    impl Put for String { fn put(&self) { head(b's', self.len()); print(self.as_bytes()) } }
    impl<T: Put> Put for Option<T> {
        fn put(&self) { match self { Some(value) => value.put(), None => head(b'n', 0) } }
    }
    impl<T: Put> Put for Vec<T> {
        fn put(&self) { head(b'l', self.len()); for item in self { item.put() } }
    }
    impl<K: Put, V: Put> Put for HashMap<K, V> {
        fn put(&self) { head(b'd', self.len()); for (key, item) in self { key.put(); item.put() } }
    }
    EXTENSIONS
}
"""
# This code is added to the driver only if the function has other types than the starter code would.
# `Fit` converts an argument to the type of its parameter. What is borrowed is simply leaked.
_OTHER_TYPES = """
    use std::collections::{BTreeMap, VecDeque};
    pub trait Fit<S> { fn fit(value: S) -> Self; }
    macro_rules! numbers { ($source:ty: $($target:ty)*) => {
        $(impl Fit<$source> for $target { fn fit(value: $source) -> Self { value as Self } })*
    } }
    numbers!(isize: i8 i16 i32 i64 i128 isize u8 u16 u32 u64 u128 usize f32 f64);
    numbers!(f64: f32 f64);
    impl Fit<bool> for bool { fn fit(value: bool) -> Self { value } }
    impl Fit<String> for String { fn fit(value: String) -> Self { value } }
    impl Fit<String> for char { fn fit(value: String) -> Self { value.parse().unwrap() } }
    impl Fit<String> for &str { fn fit(value: String) -> Self { Box::leak(value.into()) } }
    impl<S, T: Fit<S>> Fit<S> for &T {
        fn fit(value: S) -> Self { Box::leak(Box::new(T::fit(value))) }
    }
    impl<S, T: Fit<S>> Fit<S> for &mut T {
        fn fit(value: S) -> Self { Box::leak(Box::new(T::fit(value))) }
    }
    impl<S, T: Fit<S>> Fit<Option<S>> for Option<T> {
        fn fit(value: Option<S>) -> Self { value.map(T::fit) }
    }
    fn all<S, T: Fit<S>>(items: Vec<S>) -> Vec<T> { items.into_iter().map(T::fit).collect() }
    macro_rules! lists { ($($target:ty, $convert:expr;)*) => {
        $(impl<S, T: Fit<S>> Fit<Vec<S>> for $target {
            fn fit(value: Vec<S>) -> Self { $convert(all::<S, T>(value)) }
        })*
    } }
    lists!(Vec<T>, Vec::from; VecDeque<T>, VecDeque::from; &[T], Vec::leak; &mut [T], Vec::leak;);
    impl<S, T: Fit<S>, const N: usize> Fit<Vec<S>> for [T; N] {
        fn fit(value: Vec<S>) -> Self {
            std::convert::TryFrom::try_from(all::<S, T>(value)).ok().unwrap()
        }
    }
    macro_rules! maps { ($($target:ty),*) => {
        $(impl<A, B, K: Fit<A> + Ord + std::hash::Hash, V: Fit<B>> Fit<HashMap<A, B>> for $target {
            fn fit(value: HashMap<A, B>) -> Self {
                value.into_iter().map(|(key, item)| (K::fit(key), V::fit(item))).collect()
            }
        })*
    } }
    maps!(HashMap<K, V>, BTreeMap<K, V>);

    macro_rules! integers { ($($source:ty)*) => {
        $(impl Put for $source { fn put(&self) {
            let word: Option<isize> = std::convert::TryFrom::try_from(*self).ok();
            match word { Some(word) => word.put(), None => (*self as f64).put() }
        } })*
    } }
    integers!(i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 usize);
    impl Put for f32 { fn put(&self) { (*self as f64).put() } }
    impl Put for char { fn put(&self) { self.to_string().put() } }
    impl Put for str { fn put(&self) { self.to_string().put() } }
    impl Put for std::borrow::Cow<'_, str> { fn put(&self) { self.to_string().put() } }
    impl<T: Put + ?Sized> Put for &T { fn put(&self) { T::put(self) } }
    impl<T: Put + ?Sized> Put for &mut T { fn put(&self) { T::put(self) } }
    impl<T: Put + ?Sized> Put for Box<T> { fn put(&self) { T::put(self) } }
    impl<T: Put, E> Put for Result<T, E> { fn put(&self) { self.as_ref().ok().put() } }
    impl<T: Put> Put for [T] { fn put(&self) { self.iter().collect::<Vec<_>>().put() } }
    impl<T: Put, const N: usize> Put for [T; N] { fn put(&self) { self[..].put() } }
    impl<T: Put> Put for VecDeque<T> { fn put(&self) { self.iter().collect::<Vec<_>>().put() } }
    impl<K: Put, V: Put> Put for BTreeMap<K, V> {
        fn put(&self) { head(b'd', self.len()); for (key, item) in self { key.put(); item.put() } }
    }
"""
_SELF = re.compile(r"(?:&\s*(?:'\w+\s+)?)?(?:mut\s+)?self\b")
# Captures the module or the type in the head of a block, such as `impl Trait for Solution`.
_OWNER = re.compile(r"\b(mod|impl)\b(?:.*\bfor\b)?\s*(\w+)\s*\Z", re.S)


def _put_tuple(size: int) -> str:
    """Returns the Rust code that implements the driver's trait `Put` for tuples of this size."""
    types = [f"T{number}" for number in range(size)]
    members = " ".join(f"self.{number}.put();" for number in range(size))
    return (
        f"impl<{', '.join(f'{name}: Put' for name in types)}> Put for ({', '.join(types)},) "
        f"{{ fn put(&self) {{ head(b'l', {size}); {members} }} }}"
    )


def _fit_tuple(size: int) -> str:
    """Returns the Rust code that implements the driver's trait `Fit` for tuples of this size."""
    numbers = range(size)
    bounds = "".join(f"S{n}, T{n}: Fit<S{n}>, " for n in numbers)
    source, target = ("".join(f"{letter}{n}," for n in numbers) for letter in "ST")
    members = "".join(f"T{n}::fit(value.{n})," for n in numbers)
    return (
        f"impl<{bounds}> Fit<({source})> for ({target}) "
        f"{{ fn fit(value: ({source})) -> Self {{ ({members}) }} }}"
    )


def _argument(variable: str, parameter: str, head: Declaration) -> str:
    """Returns the expression that passes `variable` as this parameter. The type of a generic
    parameter cannot guide a conversion, so such an argument is only borrowed."""
    type_ = parameter.partition(":")[2].strip()
    generic_names = {"impl", *re.findall(r"[<,]\s*(\w+)", head.generics)}
    if generic_names.isdisjoint(re.findall(r"\w+", type_)):
        return f"haloforge::Fit::fit({variable})"
    if re.match(r"&[^\[<]*\bmut\b", type_):
        return f"&mut *Box::leak(Box::new({variable}))"
    return f"&{variable}" if type_.startswith("&") else variable


def _object(type_path: str, code: str) -> str:
    """Returns an expression that creates an object of the type on which a method is called."""
    name = type_path.rpartition("::")[2]
    if not re.search(rf"\bstruct\s+{name}\s*[({{]\s*\w", code):  # The type has no fields.
        return f"({type_path} {{}})"
    return f"{type_path}::{'new' if re.search(r'fn +new *[(] *[)]', code) else 'default'}()"


class RustHarness(Harness):
    """The templates from which the base class `Harness` generates Rust code.

    `type_names` spells each kind of type, and `readers` gives the expression that reads such a
    value from the arguments file. In both, `{0}`, `{1}` and `{all}` stand for the nested types or
    their readers.
    """

    language = RUST
    type_names: ClassVar = {
        "int": "isize",
        "float": "f64",
        "bool": "bool",
        "str": "String",
        "list": "Vec<{0}>",
        "tuple": "({all})",
        "dict": "HashMap<{0}, {1}>",
        "optional": "Option<{0}>",
    }
    readers: ClassVar = {
        "int": "input.int()",
        "float": "f64::from_bits(input.int() as u64)",
        "bool": "(input.int() != 0)",
        "str": "input.text()",
        "list": "input.list(|input| {0})",
        "tuple": "({all},)",
        "dict": "input.list(|input| ({0}, {1})).into_iter().collect::<HashMap<_, _>>()",
        # An optional value is stored like a list of zero or one items.
        "optional": "input.list(|input| {0}).pop()",
    }
    parameter = "{name}: {type}"
    # The prompt shows this beginning of a solution, up to the function's body.
    head = "fn {name}({parameters}) -> {result} {{"
    main = _MAIN
    declaration = "let {name} = {value};"
    declares = r"\bfn\s+(?:r#)?NAME\s*(?:<[^{;]{1,200}?>\s*)?\("
    # These words cannot name a parameter or a function.
    reserved = (
        "abstract as async await become box break const continue crate do dyn else enum extern "
        "false final fn for if impl in let loop macro main match mod move mut override priv pub "
        "ref return self static struct super trait true try type typeof unsafe unsized use virtual "
        "where while yield"
    )
    function_case = staticmethod(snake_case)
    variable_case = staticmethod(snake_case)

    def type_name(self, type_: Type) -> str:
        name = super().type_name(type_)
        # A tuple with one member needs a trailing comma: `(T,)`.
        return f"{name[:-1]},)" if type_.kind == "tuple" and len(type_.parts) == 1 else name

    def imports(self, signature: Signature) -> str:
        return "use std::collections::HashMap;\n\n" if signature.uses("dict") else ""

    def parameters_of(self, declaration: Declaration) -> list[str]:
        return [each for each in declaration.parameters if not _SELF.match(each)]

    def call(self, solution: Solution, variables: list[str]) -> str:
        head = solution.declaration
        if head is None:
            return f"crate::{super().call(solution, variables)}"
        parameters = self.parameters_of(head)
        if not self._has_usual_types(solution) and len(parameters) == len(variables):
            variables = [_argument(*pair, head) for pair in zip(variables, parameters, strict=True)]
        owners = [found[2] for scope in head.scopes if (found := _OWNER.search(scope))]
        path = "::".join(["crate", *owners])
        takes_self = len(parameters) < len(head.parameters)
        target = f"{_object(path, RUST.masked(solution.code))}." if takes_self else f"{path}::"
        return target + super().call(solution, variables)

    def join(self, solution: Solution, main: str) -> str:
        """Appends the driver `main` to the solution. The driver's placeholder EXTENSIONS becomes
        the code for this function's tuples, and for types that the starter code does not have."""
        types = solution.signature.all_types()
        sizes = sorted({len(each.parts) for each in types if each.kind == "tuple"})
        extensions = [*map(_put_tuple, sizes)]
        if not self._has_usual_types(solution):
            extensions += [_OTHER_TYPES, *map(_fit_tuple, sizes)]
        main = main.replace("EXTENSIONS", "\n".join(extensions))
        # The full path is used, because the solution may not have imported HashMap.
        main = main.replace("HashMap<", "std::collections::HashMap<")
        # LeetCode's starter code implements a type that it does not define.
        is_implied = "impl Solution" in "".join(solution.given)
        if is_implied and not re.search(
            r"\b(?:struct|enum)\s+Solution\b", RUST.masked(solution.code)
        ):
            main += "#[allow(dead_code)] struct Solution;\n"
        return f"{_with_main_renamed(solution.code)}\n{main}"

    def _has_usual_types(self, solution: Solution) -> bool:
        """Returns whether the function has exactly the types that `starter_code` writes."""
        head = solution.declaration
        if head is None:
            return False
        written = [each.partition(":")[2] for each in self.parameters_of(head)]
        written.append(head.after.removeprefix("->"))
        usual = map(
            self.type_name, (*solution.signature.parameter_types, solution.signature.result)
        )
        return [each.strip() for each in written] == [*usual]


def _with_main_renamed(code: str) -> str:
    """Gives the solution's `main` another name. The underscore marks it as unused on purpose."""
    return RUST.replaced(code, r"(?<![\w.:])main(?=\s*\(\s*\))", "_own_main")
