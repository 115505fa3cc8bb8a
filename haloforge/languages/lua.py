"""Defines how a model's Lua code is joined with a problem's tests. The commands that check and run
Lua are loaded from `lua.yaml`."""

from dataclasses import replace

from haloforge.languages.file import load_builtin_language

# This template prints a secret number once the tests have finished (see `_with_tests`). LuaUnit
# tests end with `os.exit`, so they get a local `os` whose `exit` prints it too. The model's code
# does not see this `os`. The first `%s` is the number, and the second is the tests.
_TESTS = """
;(function(real)
local function ended() io.stdout:write("%s\\n") end
local os = setmetatable({exit = function(...) ended() real.exit(...) end}, {__index = real})
do
%s
end
ended()
end)(os)
"""


def _with_tests(code: str, tests: str, number: str) -> str:
    """Joins the model's `code` and the problem's tests into one program.

    The code could exit with status 0 before the tests finish, so the judge accepts a program only
    if it prints the secret `number`.
    """
    return code + _TESTS % (number, tests)


LUA = replace(
    load_builtin_language("lua"),
    with_tests=_with_tests,
    empty_solution="local nothing\n",
    multipl_e_names=("lua",),
)
