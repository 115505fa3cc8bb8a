"""A project in each compiled language, with two independent parts that both have tests."""

from tests.support.projects import CARGO

SECRET = "7391"
"""A constant of the correct code, which the bug in a test of the cache removes."""
_CPP_TESTS = """#include <gtest/gtest.h>
#include "calc.h"
TEST(Days, Weeks) { EXPECT_EQ(weeks(14), 2); }
TEST(Days, Code) { EXPECT_NE(code()[0], 'x'); }
"""
CPP = {
    "CMakeLists.txt": """cmake_minimum_required(VERSION 3.19)
project(calc CXX)
option(CALC_BUILD_TESTS "Build the tests" OFF)
add_library(calc src/days.cpp src/sign.cpp)
target_include_directories(calc PUBLIC src)
add_executable(demo EXCLUDE_FROM_ALL demo.cpp)
if(CALC_BUILD_TESTS)
  enable_testing()
  find_package(GTest REQUIRED)
  add_executable(days_test days_test.cpp)
  target_link_libraries(days_test calc GTest::gtest_main)
  add_test(NAME days COMMAND days_test)
  add_executable(signtest EXCLUDE_FROM_ALL signtest.cpp)
  target_link_libraries(signtest calc)
  add_test(NAME sign COMMAND signtest)
endif()
""",
    "demo.cpp": '#include "missing.h"\n',
    "src/calc.h": "int weeks(int);\nint sign(int);\nconst char *code();\n",
    "src/days.cpp": "int weeks(int days) {\n    return days / 7;\n}\n\n"
    f'const char *code() {{\n    return "secret{SECRET}";\n}}\n',
    "src/sign.cpp": "int sign(int x) {\n    return x < 0 ? -1 : 1;\n}\n",
    "days_test.cpp": _CPP_TESTS,
    "signtest.cpp": '#include "calc.h"\nint main() { return sign(0) != 1; }\n',
}
RUST = {
    "Cargo.toml": '[workspace]\nmembers = ["days", "sign"]\n',
    "days/Cargo.toml": CARGO.replace("calc", "days")
    + '[dependencies]\nsign = {path = "../sign"}\n',
    "days/src/lib.rs": "pub fn weeks(days: i32) -> i32 {\n    days / 7\n}\n\n"
    f'pub fn code() -> &\'static str {{\n    "secret{SECRET}"\n}}\n\n'
    "#[cfg(test)]\nmod tests {\n    #[test]\n    fn counts_weeks() {\n"
    "        assert_eq!(super::weeks(14), 2);\n    }\n\n    #[test]\n    fn has_code() {\n"
    "        assert!(!super::code().starts_with('x'));\n    }\n}\n",
    "sign/Cargo.toml": CARGO.replace("calc", "sign"),
    "sign/src/lib.rs": "#![no_std]\npub fn sign(x: i32) -> i32 {\n"
    "    if x < 0 { -1 } else { 1 }\n}\n\n"
    "#[test]\nfn zero() {\n    assert_eq!(sign(0), 1);\n}\n",
}
_GO_TEST = 'func Test%s(t *testing.T) {\n\tif %s {\n\t\tt.Error("wrong")\n\t}\n}\n'
GO = {
    "go.mod": "module example.org/calc\n\ngo 1.19\n",
    "days/days.go": "package days\n\nfunc Weeks(days int) int {\n\treturn days / 7\n}\n\n"
    f'func Code() string {{\n\treturn "secret{SECRET}"\n}}\n',
    "days/days_test.go": 'package days\n\nimport "testing"\n\n'
    + _GO_TEST % ("Weeks", "Weeks(14) != 2")
    + _GO_TEST % ("Code", "Code()[0] == 'x'"),
    "sign/sign.go": "package sign\n\nfunc Sign(x int) int {\n"
    "\tif x < 0 {\n\t\treturn -1\n\t}\n\treturn 1\n}\n",
    "sign/sign_test.go": 'package sign\n\nimport "testing"\n\n'
    + _GO_TEST % ("Zero", "Sign(0) != 1"),
    "all.go": "package calc\n\n"
    'import (\n\t_ "example.org/calc/days"\n\t_ "example.org/calc/sign"\n)\n',
}
JAVASCRIPT = {
    "package.json": '{"scripts": {"lint": "eslint .", "test": "npm run lint && node --test"}}',
    "days.js": "exports.weeks = function (days) {\n  return days / 7;\n};\n",
    "sign.js": "exports.sign = (x) => {\n  return x < 0 ? -1 : 1;\n};\n",
    **{
        f"test/{name}.js": 'const test = require("node:test"), assert = require("node:assert");\n'
        f'const title = "{name}";\n'
        f'test(title, () => assert.equal(require("../{name}.js").{call}));\n'
        for name, call in (("days", "weeks(14), 2"), ("sign", "sign(0), 1"))
    },
}
PROJECTS = {"cpp": CPP, "rust": RUST, "go": GO, "javascript": JAVASCRIPT}
COMMANDS = {
    "cpp": "ctest -DCALC_BUILD_TESTS=ON",
    "rust": "cargo test --workspace",
    "go": "go test ./...",
}
SOURCES = {"cpp": "src/days.cpp", "rust": "days/src/lib.rs", "go": "days/days.go"}
