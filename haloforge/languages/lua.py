"""Lua, whose commands are in `lua.yaml`."""

from dataclasses import replace

from haloforge.languages.file import shipped

# Only the tests see this `os`, so they can end with `os.exit`, as LuaUnit's do.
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
    return code + _TESTS % (number, tests)


LUA = replace(shipped("lua"), with_tests=_with_tests, empty="local nothing\n", multipl_e=("lua",))
