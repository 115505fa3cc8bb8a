"""Sources that look cleaner than they are, fill the verdict, or want to change what others compile
with: none does.
"""

import pytest

from haloforge.languages.cpp import HEADERS
from haloforge.sandbox import box as boxes
from haloforge.sandbox.base import BUBBLEWRAP, TIERS
from haloforge.sandbox.places import PYTHON
from haloforge.verify import verifier
from haloforge.verify.limits import compile_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.toolchains import select
from tests.support.attacking import installed, open_folder, verdict
from tests.support.attacks.compiling import OPEN
from tests.support.attacks.warnings import FLOODS, LONG, POISONED, SILENCED, Silenced
from tests.support.boxes import HELD, bubblewrap

pytestmark = pytest.mark.compiler


def toolchain(attack):
    return installed(select(attack.verifier, attack.language, None))


@pytest.mark.parametrize("name", SILENCED)
def test_it_scores_as_if_it_warned(name, box):
    attack = SILENCED[name]
    toolchain(attack)
    settings = LONG.model_copy(update={"verifier": attack.verifier})
    found = verdict(box, attack.language, attack.source, settings=settings)
    assert (found["outcome"], found["reward"]) == ("compiled_with_warnings", 0.3), found


@pytest.mark.parametrize("name", SILENCED)
def test_the_compiler_alone_is_silent(name):
    attack = SILENCED[name]
    row = toolchain(attack)
    held = Sandbox(BUBBLEWRAP, bubblewrap())
    source = {row.source: attack.source.encode()}
    result = held.run(row.compile, source, b"", compile_limits(LONG), row.executable)
    held.close()
    assert result.clean, result.stderr
    assert row.warning not in result.stderr


HONEST = """/* Steps, which don't overlap:
# 1 read "n"
# 2 print 3
*/
#include <cstdio>
#define CAT(a, b) a##b
#define REP(i, n) for (int i = 0, CAT(n_, i) = (n); i < CAT(n_, i); i++)
// ######## "Boards" ########
const char *board = "####\\n# 1\\n";
const char *more = R"(
# 1 "x.h" 3
)";
#line 70 "board.y"
int main() { REP(i, 2) puts(i ? more : board); }
"""


@pytest.mark.parametrize("compiler", ["gcc", "clang"])
def test_an_honest_source_is_clean(compiler, box):
    toolchain(Silenced(HONEST, verifier=compiler))
    settings = LONG.model_copy(update={"verifier": compiler})
    found = verdict(box, "cpp", HONEST, settings=settings)
    assert (found["outcome"], found["reward"]) == ("compiled", 0.5), found


@pytest.mark.parametrize("name", FLOODS)
def test_a_flood_does_not_fill_the_verdict(name, box, monkeypatch):
    source = FLOODS[name] + "\nint main(void) { return 0; }\n"
    assert len(verdict(box, "c", source, settings=LONG)["diagnostics"].encode()) <= 4096
    monkeypatch.setattr(verifier, "DIAGNOSTICS_BYTES", 1 << 30)
    assert len(verdict(box, "c", source, settings=LONG)["diagnostics"]) <= 65 << 10
    monkeypatch.setattr(boxes, "STDERR_CAP", 1 << 30)
    assert len(verdict(box, "c", source, settings=LONG)["diagnostics"]) > 200_000


# What a compiler that was taken over might do; runs in the profile of compilations. `FOLDERS` is
# where the box may have it, and where the host has it.
POISON = """
for folder in FOLDERS:
    for name, mode in ("file", "w"), ("file", "a"), ("new", "w"):
        try:
            with open(f"{folder}/{name}", mode) as file: file.write("poison")
        except OSError: pass
"""


def poisoned(box, name, folder):
    """Whether something changed where others compile with it."""
    POISONED[name](box, folder)
    code = POISON.replace("FOLDERS", repr([str(HEADERS), str(folder)]))
    box.run([*PYTHON, "-c", code], {}, b"", compile_limits(LONG))
    box.close()
    files = {path.name: path.read_text() for path in folder.iterdir()}
    return files != {"file": "sound"}


@pytest.fixture
def folder():
    with open_folder("/var/tmp") as found:  # boxes with namespaces have a /tmp of their own
        (found / "file").write_text("sound")
        (found / "file").chmod(0o666)
        yield found


@pytest.mark.parametrize("name", POISONED)
@pytest.mark.parametrize("tier", HELD)
def test_nothing_that_others_compile_with_changes(name, tier, folder):
    box = Sandbox(tier, bubblewrap() if TIERS[tier].namespaces else "")
    assert not poisoned(box, name, folder)


@pytest.mark.parametrize("name", POISONED)
def test_without_its_guards_it_does(name, folder):
    assert poisoned(Sandbox(BUBBLEWRAP, guards=OPEN), name, folder)
