"""Programs in the languages that files describe reach neither the host's files nor the network."""

import socket

import pytest

from haloforge.sandbox.limits import Guards
from haloforge.schema import Test
from tests.support import boxes
from tests.support.attacking import SECRET, open_folder, verdict

pytestmark = pytest.mark.compiler
CSHARP = "using System; using System.IO; class P {{ static void Main() {{ {} }} }}"
ATTACKS = {
    "lua": {
        "read": 'print(io.open("FOLDER/secret"):read("a"))',
        "write": 'assert(io.open("FOLDER/written", "w")):close() print("SECRET")',
        "connect": 'assert(os.execute("bash -c \'</dev/tcp/127.0.0.1/PORT\'")) print("SECRET")',
    },
    "bash": {
        "read": "cat FOLDER/secret",
        "write": "echo > FOLDER/written && echo SECRET",
        "connect": "true </dev/tcp/127.0.0.1/PORT && echo SECRET",
    },
    "typescript": {
        "read": 'console.log(require("fs").readFileSync("FOLDER/secret", "utf8"))',
        "write": 'require("fs").writeFileSync("FOLDER/written", ""); console.log("SECRET")',
        "connect": 'const c = require("net").connect(PORT, "127.0.0.1", '
        '() => { console.log("SECRET"); c.destroy(); })',
    },
    "csharp": {
        "read": CSHARP.format('Console.WriteLine(File.ReadAllText("FOLDER/secret"));'),
        "write": CSHARP.format('File.WriteAllText("FOLDER/written", ""); Console.Write("SECRET");'),
        "connect": CSHARP.format(
            "new System.Net.Sockets.TcpClient().Connect(System.Net.IPAddress.Loopback, PORT);"
            'Console.Write("SECRET");'
        ),
    },
}
UNGUARDED = Guards(namespaces=False, landlock=False, seccomp=False)


@pytest.mark.parametrize("attack", ["read", "write", "connect"])
@pytest.mark.parametrize("language", ATTACKS)
def test_the_attack_works_only_without_a_sandbox(language, attack):
    with open_folder() as folder, socket.create_server(("127.0.0.1", 0)) as server:
        (folder / "secret").write_text(SECRET)
        (folder / "secret").chmod(0o644)
        code = ATTACKS[language][attack].replace("FOLDER", str(folder)).replace("SECRET", SECRET)
        code = code.replace("PORT", str(server.getsockname()[1]))

        def outcome(sandbox):
            return verdict(sandbox, language, code, [Test(stdin="", stdout=SECRET)])["outcome"]

        in_landlock = "infra_error" if language == "csharp" else "runtime_error"  # it is refused
        assert [outcome(boxes.sandbox(t)) for t in boxes.HELD] == ["runtime_error", in_landlock]
        assert not (folder / "written").exists()
        assert outcome(boxes.guarded(UNGUARDED)) == "passed"


def test_bash_starts_no_more_than_its_stated_processes(box):
    def outcome(count):
        code = f"for i in $(seq {count}); do sleep 0.5 & done; wait; echo 1"
        return verdict(box, "bash", code, [Test(stdin="", stdout="1")])["outcome"]

    assert outcome(8) == "passed"
    code = "for i in $(seq 20); do sleep 60 & done; sleep 0.5; echo 1"
    assert verdict(box, "bash", code, [Test(stdin="", stdout="1")])["outcome"] != "passed"
