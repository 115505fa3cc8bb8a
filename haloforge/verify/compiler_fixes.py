"""Lets the compiler repair a program that does not compile. Only Rust's compiler can do that.

rustc suggests replacements in its error messages. `CHECK` is the command that prints these as JSON,
and `apply_suggestions` makes the replacements. This is repeated until the code compiles.
"""

from dataclasses import replace

from haloforge.errors import InfraError
from haloforge.languages.rust import RUST
from haloforge.languages.rust_fixes import CHECK, apply_suggestions
from haloforge.verify import toolchains
from haloforge.verify.judges.judgement import describe_ending, is_repeatable_run
from haloforge.verify.kinds.base import JudgeContext
from haloforge.verify.limits import compile_limits
from haloforge.verify.workplaces import Workplace

MAX_ROUNDS = 5
"""The maximum number of rounds of fixes. A fix may reveal further errors, because rustc checks
names, types and borrows in turn."""
_DIAGNOSTICS_KB = 1024


def may_have_fix(diagnostics: str) -> bool:
    """Returns whether rustc's messages have a suggestion, or an error that haloforge can fix."""
    return "help:" in diagnostics or "cannot be indexed by" in diagnostics


def fixed_by_compiler(code: str, starter: str, context: JudgeContext) -> str | None:
    """Returns the Rust `code` after its compiler's suggestions, or None if it needs none or they do
    not make it compile.

    `starter` is the code that the model was given to continue. If `code` begins with it, so does
    the result. Raises InfraError if the sandbox fails.
    """
    rust = toolchains.select(toolchains.AUTO, RUST.fence, None)
    assert rust
    version = toolchains.version(rust, context.place.sandbox.places)
    key = context.key(code, ["fix", starter, version])
    fixed: str | None = context.remembered(key, lambda: _fixed(code, starter, context.place))
    return fixed


def _fixed(code: str, starter: str, place: Workplace) -> str | None:
    limits = replace(compile_limits(place.settings), output_kb=_DIAGNOSTICS_KB)
    original = code.encode(errors="replace")
    unchangeable = starter.rstrip().encode() if code.startswith(starter.rstrip()) else b""
    source = original
    for _ in range(MAX_ROUNDS + 1):  # The extra pass checks the last round's fixes.
        with place.sandbox.compiling:  # This lock allows one compilation at a time.
            checked = place.sandbox.run(CHECK, {RUST.source: source}, b"", limits, "rustc")
        if checked.clean:  # The compiler found no error.
            return None if source == original else source.decode(errors="replace")
        if not is_repeatable_run(checked):
            raise InfraError(f"rustc {describe_ending(checked)}")
        fixed = apply_suggestions(source, checked.stdout, unchangeable)
        if fixed == source:
            return None
        source = fixed
    return None
