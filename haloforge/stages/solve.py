"""Runs an agent on a copy of the user's checkout, and returns the changes that it made.

The model runs either on haloforge's own vLLM engines, or behind an API (`ServedPolicy`).
"""

import re
import shlex
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from haloforge.benchmark.served import ServedPolicy
from haloforge.client.answer_log import Answers
from haloforge.client.background import BackgroundClient
from haloforge.config import Settings
from haloforge.episodes.chat import ChatModel, EpisodeJob, NoReplyError
from haloforge.episodes.environment import EpisodeSandbox
from haloforge.episodes.episode import BrokenEnvironmentError, Episode, EpisodeSetup
from haloforge.episodes.playing import play
from haloforge.episodes.shell import ShellEnvironment
from haloforge.errors import InfraError, InputError
from haloforge.model.adapter import read_info
from haloforge.model.policy import Policy
from haloforge.plan.shape import max_positions
from haloforge.rollout.settings import sampling_of
from haloforge.runtime.sampling.episodes import engine_agent, episode_setup, opening
from haloforge.runtime.sampling.served_episodes import ServedChatModel
from haloforge.runtime.sampling.server_source import ModelServer
from haloforge.runtime.session import Session
from haloforge.sandbox.process import RunResult
from haloforge.schema import Limits, Message, Permission, Problem
from haloforge.verify.edits.draft import Changes
from haloforge.verify.patch.judge import PatchedProject
from haloforge.verify.patch.protected import is_test
from haloforge.verify.pinning import pinned
from haloforge.verify.project.commands import runner_of
from haloforge.verify.project.folders import project_snapshot
from haloforge.verify.project.judge import Run
from haloforge.verify.project.node_members import workspace_around
from haloforge.verify.storage.snapshots import project_tree
from haloforge.verify.storage.trees import Tree
from haloforge.verify.verifier import Verifier
from haloforge.view.episodes import shown_text

MAX_TURNS = 50
_MAX_CONTEXT = 32768
_TEST_LINES = 10  # If the tests fail, this many lines from the end of their output are shown.
_PROCESSES = 256  # This counts threads too. Vitest hangs if it cannot start its workers.
_REQUIREMENT = "\n\nThis command must pass afterwards: "
# Captures `hello.sh` in "bash: ./hello.sh: No such file or directory".
_MISSING_FILE = re.compile(r"/([\w.-]{1,100}): (?:No such file|not found|Permission denied)")
_CANNOT_START = (126, 127)  # A shell exits with these if a program is not executable or not found.
# Tests often listen on a port or share memory. Both stay inside the sandbox.
_PERMISSIONS: tuple[Permission, ...] = ("loopback", "shared_memory")
_RUNNER_BY_PROGRAM = {
    r"(?:pytest|python[\d.]*)": "pytest",
    "cargo": "cargo test",
    "go": "go test",
    "(?:node|npm|npx|pnpm|yarn|vitest|jest|mocha)": "node --test",
}
_RUNNER_BY_FILE = {
    "Cargo.toml": "cargo test",
    "go.mod": "go test",
    "pyproject.toml": "pytest",
    "setup.py": "pytest",
    "package.json": "node --test",
}


@dataclass(frozen=True)
class Attempt:
    """What the agent changed in one episode, as a diff and as the new content of each file."""

    diff: str
    changes: Changes
    passed: bool | None = None
    """Whether the test command passed, or None if no test command ran."""

    @property
    def is_accepted(self) -> bool:
        """Whether the agent changed something, and the tests did not fail."""
        return bool(self.changes) and self.passed is not False


def in_whole_project(
    folder: Path, task: str, test_command: str | None
) -> tuple[Path, str, str | None]:
    """Returns the arguments unchanged, unless `folder` is a member of a JavaScript workspace. Such
    a member needs the root's files, so the task and the command are then adapted to the root."""
    workspace = workspace_around(folder)
    if not (workspace and task.strip()):
        return folder, task, test_command
    # A member may be in another language, with a package.json only for its scripts.
    manifests: Tree = {name: b"{}" for name in _RUNNER_BY_FILE if (folder / name).is_file()}
    runner, _ = runner_of(_runner_command(test_command, manifests), manifests)
    if runner.language != "javascript":
        return folder, task, test_command
    root, member = workspace
    command = test_command and f"cd {shlex.quote(member)} && {test_command}"
    return root, f"{task.strip()}\n\nThe task is about the package in {member}.", command


def problem_in(folder: Path, task: str, test_command: str | None) -> Problem:
    """Returns the task as a problem on a snapshot of `folder`.

    Raises InputError if the task is empty or the folder holds no usable project.
    """
    if not task.strip():
        raise InputError("the task is empty; expected a description of the change")
    snapshot = str(project_snapshot(str(folder)))
    tree = project_tree(snapshot)
    if not tree:
        raise InputError(
            f"{folder}: expected a project, but it has no files that Git would track; give the "
            "folder with the source code, and check its .gitignore"
        )
    command = _runner_command(test_command, tree)
    runner, _ = runner_of(command, tree)
    requirement = f"{_REQUIREMENT}{test_command}" if test_command else ""
    return Problem(
        problem_id="task",
        prompt=task.strip() + requirement,
        judge="patch",  # The answer to such a problem is a set of edits to its project.
        project=snapshot,
        test_command=command,
        language=runner.language,
        limits=Limits(processes=_PROCESSES),
    )


def _runner_command(test_command: str | None, tree: Tree) -> list[str]:
    """Returns `test_command` if it uses a known test runner, or else a guess from the files.

    The test runner determines which tools the agent's workspace has.
    """
    with suppress(InputError, ValueError):
        words = shlex.split(test_command or "")
        runner_of(words, tree)  # This raises InputError for an unknown runner.
        return words
    # A project may have the manifests of several languages, so the command's programs come first.
    for program, command in _RUNNER_BY_PROGRAM.items():
        if re.search(rf"(?:^|[;&|(]\s*){program}\b", test_command or ""):
            return command.split()
    for name, command in _RUNNER_BY_FILE.items():
        if name in tree:
            return command.split()
    return ["pytest"]


def with_agent_defaults(settings: Settings, policy: Policy) -> Settings:
    """Returns the settings with training's defaults replaced by defaults that suit an agent.

    The model makes tool calls in its own format ("native"). A model that was trained on episodes
    keeps the protocol of that training, which may be to write commands in code blocks.
    """
    defaults: dict[str, object] = {"tool_protocol": "native"}
    if not isinstance(policy, ServedPolicy):
        defaults["max_model_len"] = min(_MAX_CONTEXT, max_positions(policy))
        trained_with = read_info(policy.folder).config.get("rollout", {}) if policy.folder else {}
        if trained_with.get("max_turns", 1) > 1:
            defaults["tool_protocol"] = trained_with.get("tool_protocol", "code_blocks")
    set_by_user = settings.rollout.model_fields_set
    changes = {name: value for name, value in defaults.items() if name not in set_by_user}
    return settings.model_copy(update={"rollout": settings.rollout.model_copy(update=changes)})


@dataclass
class Solver:
    """Runs an agent's episodes one at a time, and prints each turn to the session's report."""

    session: Session
    policy: Policy
    problem: Problem
    test_command: str | None = None

    def best_of(self, samples: int) -> Attempt:
        """Runs at most `samples` episodes, and returns the first accepted attempt.

        If no attempt is accepted, it prefers the first attempt that changed something.
        """
        attempts: list[Attempt] = []
        verify = self.session.settings.verify
        # Pinning fixes the problem's files, so that every episode starts from the same ones.
        [self.problem] = pinned([self.problem])
        with closing(Verifier(verify, problems={})) as verifier:
            granted = [name for name in _PERMISSIONS if name in verifier.sandbox.permissions]
            self.problem = self.problem.model_copy(update={"permissions": granted})
            if self.test_command:
                self._check_test_command(verifier)
            with self._chat_models() as (setup, chat_model):
                for number in range(1, samples + 1):
                    if samples > 1:
                        self.session.report.say(f"=== sample {number} of at most {samples}")
                    attempts.append(self._attempt(verifier, setup, chat_model(number)))
                    if attempts[-1].is_accepted:
                        break
        return max(attempts, key=lambda each: (each.is_accepted, bool(each.changes)))

    @contextmanager
    def _chat_models(self) -> Iterator[tuple[EpisodeSetup, Callable[[int], ChatModel]]]:
        """Yields the setup that all episodes share, and a function that takes an episode's number
        and returns the model that writes its replies."""
        settings = self.session.settings
        sampling = sampling_of(settings.rollout)
        if not isinstance(self.policy, ServedPolicy):
            agent = engine_agent(self.session, self.session.engines.load(self.policy), sampling)
            frame = opening(self.session.tokenizer(self.policy.base), agent, self.problem)

            def on_engines(number: int) -> ChatModel:
                seed = f"{settings.seed}/{number}" if settings.rollout.seeded else None
                return agent.chat_model(EpisodeJob(str(number), frame, seed=seed))

            yield agent.setup, on_engines
            return
        server = self.policy.server
        # Keep the server's own sampling defaults, which suit reasoning models better, unless the
        # user has set `temperature` or `max_tokens`.
        if {"temperature", "max_tokens"} & settings.rollout.model_fields_set:
            server = server.sampling_as(sampling, settings.generate)
        with self._client(server) as client:

            def on_server(number: int) -> ChatModel:
                model = server.backend.model
                return ServedChatModel(
                    model, lambda request: client.submit(request).result(), str(number)
                )

            yield episode_setup(settings.rollout.environment, sampling, settings.system), on_server

    @contextmanager
    def _client(self, server: ModelServer) -> Iterator[BackgroundClient]:
        """Yields a client for `server`. If a request gets no reply, raises InfraError with the
        cause."""
        with ExitStack() as stack:
            # The client needs a log of its replies, which is not kept here.
            log = stack.enter_context(Answers(Path(stack.enter_context(TemporaryDirectory()))))
            client = BackgroundClient(server.backend, server.settings, log, self.session.report)
            with client, suppress(NoReplyError):
                yield client
                return
        # This point is reached only if NoReplyError was suppressed above.
        if client.counts.capped:
            raise InfraError(
                f"the agent stopped because generate.max_tokens={server.settings.max_tokens}, the "
                "token budget for all requests together, is used up; raise that setting"
            )
        raise InfraError(
            f"{server.backend.url}: a request got no reply ({client.counts.why}); check the "
            "server, and run the command again"
        )

    def _attempt(self, verifier: Verifier, setup: EpisodeSetup, model: ChatModel) -> Attempt:
        """Runs one episode, reports its changes, and tests them if there is a test command."""
        say = self.session.report.say
        try:
            with closing(Episode(self.problem, verifier, setup)) as episode:
                sample = play(episode, model, on_turn=self._show_turn)
        except BrokenEnvironmentError as error:
            raise InfraError(str(error)) from error
        # The `code` of an episode on a project is the diff of its workspace.
        diff = sample["code"] or ""
        project = PatchedProject(self.problem, verifier.workplace(self.problem))
        changes = project.changes(diff) if diff else {}
        changed = ", ".join(changes) or "nothing"
        say(f"=== {sample['end_reason']} after {sample['num_turns']} turns; changed {changed}")
        if tests := [path for path in changes if is_test(path)]:
            self.session.report.warn(
                f"warning: the diff changes tests: {', '.join(tests)}; review these changes, "
                "because the model may have weakened the tests to make them pass"
            )
        assert isinstance(episode.environment, ShellEnvironment)
        if left_out := episode.environment.workspace.left_out:
            self.session.report.warn(
                f"warning: the diff leaves out {', '.join(left_out)}, because it cannot hold "
                "binary or large files, links, new dot files or build folders; the model's "
                "changes to these paths are discarded, and --test runs without them"
            )
        if not (changes and self.test_command):
            return Attempt(diff, changes)
        return Attempt(diff, changes, self._run_tests(verifier, diff).clean)

    def _show_turn(self, number: int, messages: list[Message]) -> None:
        reply, *results = map(shown_text, messages)
        self.session.report.say("\n".join([f"--- turn {number}", reply, *results]))

    def _check_test_command(self, verifier: Verifier) -> None:
        """Runs the test command on the unchanged project. Raises InputError if it cannot start,
        because every change would then be rejected, unless it lacks a file that the task names."""
        result = self._run_tests(verifier, diff=None)
        output = result.stdout.decode(errors="replace")
        has_environment = verifier.workplace(self.problem).environment is not None
        advice = (
            "install the project's dependencies with `halo-forge env prepare NAME FOLDER`, and "
            "add --environment NAME"
        )
        if has_environment:
            advice = "add it to the project's dependencies, and prepare the environment again"
        task = (self.problem.prompt or "").partition(_REQUIREMENT)[0]
        is_to_be_written = any(name in task for name in _MISSING_FILE.findall(output))
        if result.exit_code in _CANNOT_START and not is_to_be_written:
            last_line = output.strip().rpartition("\n")[2]
            raise InputError(
                f"--test: the command cannot start in the sandbox ({last_line}); correct it, or if "
                f"a program is missing, {advice}"
            )
        project = PatchedProject(self.problem, verifier.workplace(self.problem))
        if library := project.missing_library_after({}, Run(result, {}, is_repeatable=True)):
            self.session.report.warn(
                f"warning: the tests import {library}, which is not installed in the sandbox; "
                f"{advice} (ignore this if the task is to write or remove that module)"
            )

    def _run_tests(self, verifier: Verifier, diff: str | None) -> RunResult:
        """Runs the test command in a fresh copy of the project to which only `diff` is applied, and
        reports the result."""
        assert self.test_command
        # A `setup_patch` is applied to the project when a workspace is created.
        patched = self.problem.model_copy(update={"setup_patch": diff})
        workplace = verifier.workplace(self.problem)
        config = sampling_of(self.session.settings.rollout).episodes
        assert config
        limits = EpisodeSandbox(workplace, config).limits
        with closing(PatchedProject(patched, workplace).workspace(limits)) as workspace:
            result = workspace.run(self.test_command)
        lines = [] if result.clean else result.stdout.decode(errors="replace").splitlines()
        verdict = "passed" if result.clean else "failed"
        if result.timed_out:
            verdict = f"exceeded rollout.command_timeout_s={limits.wall_s:g}"
        when = "" if diff else "before any change, "
        summary = f"=== {when}the tests {verdict}"
        self.session.report.say("\n".join([*lines[-_TEST_LINES:], summary]))
        return result
