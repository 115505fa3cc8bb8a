"""Keeps the module and class names of earlier releases importable, as aliases of today's."""

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec, spec_from_loader
from types import CodeType, ModuleType
from typing import Any, cast

# By folder the modules that moved there and kept their own name, by their old path.
_KEPT = {
    "benchmark": "report.summary",
    "cli": "observe.child",
    "cli.render": (
        "report.comparison report.data_trees report.findings report.rows report.runs "
        "report.tables report.training report.trees"
    ),
    "client": (
        "data.generate.answers data.generate.asking data.generate.backends data.generate.pace "
        "data.generate.replies"
    ),
    "console": "cli.output report.display report.progress report.quiet report.stages",
    "files": "data.jsonl data.rows data.specs data.streams",
    "legacy": "episodes.hosting runtime.served_episodes",
    "observe": "benchmark.environment",
    "runtime": "each_node nodes reaper sampling session update versions watch",
    "sandbox": (
        "verify.box verify.box_files verify.canaries verify.guards verify.hiding "
        "verify.interpreter verify.launcher verify.mirrors verify.places verify.process "
        "verify.seccomp verify.spawner verify.wrappers"
    ),
    "stages": "pipeline preflight rescore sft study submit",
    "tasks": (
        "benchmark.suites data.chat data.keys data.problems "
        "data.samples data.sft data.showing data.suites"
    ),
    "tasks.forms": (
        "data.adapters.adapter data.adapters.answers data.adapters.cases data.adapters.fields "
        "data.adapters.own data.adapters.problem data.adapters.verl"
    ),
    "tasks.suites": (
        "benchmark.suites.catalogue benchmark.suites.loading "
        "data.suites.evalplus data.suites.humaneval data.suites.livecodebench "
        "data.suites.mbpp data.suites.multipl_e"
    ),
    "verify.extraction": (
        "data.normalise tasks.normalise verify.answer_files verify.blocks verify.choosing "
        "verify.extract verify.given verify.likeness verify.normalise verify.official "
        "verify.queries verify.statements verify.trivial"
    ),
    "verify.judges": "verify.headers",
    "verify.storage": (
        "verify.copies verify.shared_files verify.shipping verify.snapshots verify.trees"
    ),
    "verify.toolchains": "verify.environment verify.language_files",
    "verify.workers": "verify.pool verify.problems verify.stage verify.stored",
}
_RENAMED = {
    "benchmark.problems": "tasks.measured",
    "benchmark.settings": "config.benchmark",
    "benchmark.suites.rows": "tasks.suites.loading",
    "data.asked": "tasks.conversations",
    "data.generate.cost": "data.generate.generate",
    "data.generate.settings": "config.generate",
    "data.suites.style": "tasks.suites.protocol",
    "data.validate.found": "data.validate.results",
    "observe.settings": "config.observe",
    "plan.living": "runtime.memory",
    "plan.settings": "config.plan",
    "prove": "stages.references",
    "raft.answers": "benchmark.scoring",
    "raft.earlier": "raft.training_set",
    "raft.settings": "config.raft",
    "raft.survey": "raft.scan",
    "report.hostile": "console.sanitize",
    "report.page.clockwork": "report.page.timeline",
    "rollout.requests": "rollout.stage",
    "runtime.served": "runtime.sources.server",
    "serve.settings": "config.serve",
    "train.sittings": "train.attempts",
    "verify.function.proxies": "verify.function.client",
    "verify.judges.checker": "verify.judges.comparison",
    "verify.judges.pytest_bundle": "verify.judges.tests",
    "view.asked": "view.prompts",
    "view.asking": "view.urls",
}
MOVED = {
    f"haloforge.{old}": f"haloforge.{folder}.{old.rpartition('.')[2]}"
    for folder, names in _KEPT.items()
    for old in names.split()
} | {f"haloforge.{old}": f"haloforge.{new}" for old, new in _RENAMED.items()}

NAMES = {
    "runtime.sampling.in_passes": "runtime.judging.in_passes",
    "episodes.playing.Agent": "episodes.engine_chat.EngineAgent",
    "episodes.playing.Job": "episodes.chat.EpisodeJob",
    "episodes.playing.Played": "episodes.playing.EpisodeResult",
    "runtime.episodes.episode_verifiers": "legacy.sampling.episode_verifiers",
    "runtime.sources.server.judge_and_commit": "legacy.sampling.judge_and_commit",
    "runtime.sampling.store_of": "runtime.sources.base.store_of",
    "runtime.sampling.left_of": "runtime.sources.engines.left_of",
    "runtime.sampling.engine_restarts": "runtime.sources.engine_watch.engine_restarts",
    "raft.teaching.taught": "legacy.sampling.taught",
    "data.mine.checks.caught": "legacy.mining.caught",
    "rollout.custom.EnvironmentSource": "files.classes.ClassSource",
    "data.mine.python.testing.commands": "data.mine.python.configuration.commands",
    "data.mine.python.testing.support_files": "data.mine.python.configuration.support_files",
    "data.mine.python.testing.missing_dependency": "data.mine.python.causes.missing_dependency",
    "verify.splicing.splice.function_in": "verify.splicing.finding.function_in",
    "verify.splicing.merging.merged": "verify.splicing.code_blocks.merged",
    "verify.splicing.merging.with_doctests_of": "verify.splicing.doctests.with_doctests_of",
    "verify.edits.diffs.diffs_in": "verify.edits.diff_syntax.diffs_in",
    "verify.edits.draft.lines_of": "verify.edits.lines.lines_of",
    "verify.edits.draft.positions": "verify.edits.lines.positions",
    "verify.edits.replacements.replacements_in": "verify.edits.reading.replacements_in",
    "verify.edits.rewrites.rewrites_in": "verify.edits.reading.rewrites_in",
    "benchmark.results.Hardware": "store.machine.Hardware",
    "cli.render.rows.rows_console": "console.output.standard_output",
    "data.adapters.contest.ContestOptions": "tasks.forms.adapter.LanguageOptions",
    "tasks.forms.own.ProblemOptions": "tasks.forms.adapter.LanguageOptions",
    "tasks.forms.own.adapt_chat": "tasks.forms.answers.adapt_chat",
    "tasks.forms.own.adapt_problem": "tasks.forms.problem.adapt_problem",
    "tasks.forms.own.asked": "tasks.forms.own.prompt_fields",
    "client.asking.Asked": "client.asking.RequestCounts",
    "client.asking.about_tokens": "client.replies.about_tokens",
    "data.generate.generate.told": "data.generate.generate.cost_line",
    "client.pace.Pace": "client.pace.RateLimit",
    "client.pace.Purse": "client.pace.TokenBudget",
    "data.lines.learnt": "data.lines.sft_line",
    "data.validate.benchmarks.AtHand": "data.validate.benchmarks.Benchmarks",
    "data.validate.benchmarks.at_hand": "data.validate.benchmarks.load_benchmarks",
    "data.validate.fix.check_outputs": "data.validate.fix.outputs_of",
    "data.validate.results.Found": "data.validate.results.Results",
    "observe.log.Seldom": "console.logger.Throttle",
    "raft.cycle.raft_objective": "raft.derived.raft_objective",
    "raft.cycle.raft_sampling": "raft.derived.raft_sampling",
    "raft.cycle.raft_training": "raft.derived.raft_training",
    "raft.difficulty.set_torn_aside": "raft.difficulty.repair_rates",
    "raft.scan.Survey": "raft.scan.Scan",
    "raft.scan.read_batches": "store.reader.read_batches",
    "report.page.words.plural": "console.names.plural",
    "runtime.judging.judge_each": "runtime.verifiers.judge_each",
    "runtime.judging.judge_stored": "runtime.verifiers.judge_stored",
    "runtime.sampling.ProcessDiedError": "runtime.judging.ProcessDiedError",
    "runtime.sampling.judge_again": "runtime.committing.judge_again",
    "runtime.sampling.judged_rows": "runtime.judging.judged_rows",
    "stages.references.Proof": "stages.references.ReferenceResult",
    "stages.references.plan_proof": "stages.references.plan",
    "stages.references.prove": "stages.references.check_references",
    "store.clock.Clock": "store.clock.StageTimer",
    "store.remote.set_stored_aside": "store.remote.archive_stored",
    "store.run.set_aside": "store.outputs.archive",
    "store.shards.set_torn_aside": "store.shards.archive_corrupt",
    "tasks.chat.encode_example": "tasks.encoding.encode_example",
    "tasks.problems.Language": "languages.language.Language",
    "tasks.samples.Survey": "tasks.samples.Scan",
    "tasks.samples.survey": "tasks.samples.scan",
    "train.attempts.Sittings": "train.attempts.Attempts",
    "train.deepspeed_config.adamw_options": "train.deepspeed_json.adamw_options",
    "train.deepspeed_config.read_deepspeed": "train.deepspeed_json.read_deepspeed",
    "train.deepspeed_config.settings_from": "train.deepspeed_json.settings_from",
    "verify.extraction.extract.answer_of": "verify.answers.answer_of",
    "verify.extraction.extract.said": "verify.extraction.blocks.answer_text",
    "verify.extraction.extract.wanted_by": "verify.kinds.wanted_by",
    "verify.judges.judge": "verify.kinds.judge",
    "verify.limits.Guards": "sandbox.limits.Guards",
    "verify.limits.hard_limited": "sandbox.limits.hard_limited",
    "verify.limits.kernel_cpu_s": "sandbox.limits.kernel_cpu_s",
    "verify.limits.rlimits": "sandbox.limits.rlimits",
    "verify.sandbox.BUBBLEWRAP": "sandbox.base.BUBBLEWRAP",
    "verify.sandbox.LANDLOCK": "sandbox.base.LANDLOCK",
    "verify.sandbox.UNSAFE": "sandbox.base.UNSAFE",
    "verify.sandbox.TIERS": "sandbox.base.TIERS",
    "verify.toolchains.needed": "verify.kinds.needed",
    "view.columns.check_names": "store.reader.check_names",
    "view.prompts.Asked": "view.prompts.StoredProblem",
    "view.sources.Manifest": "store.commits.Commit",
    "view.sources.stamp_of": "store.commits.stamp_of",
    "view.urls.Named": "view.index.SampleKey",
}
"""Functions and classes that were renamed or moved, by where an import of the old name looks."""
_HOMES = {f"haloforge.{old.rpartition('.')[0]}" for old in NAMES}


class _MovedFinder:
    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname in MOVED:
            return spec_from_loader(fullname, cast(Any, self))
        spec = PathFinder.find_spec(fullname, path) if fullname in _HOMES else None
        if spec and spec.origin:
            spec.loader = _LoaderWithOldNames(fullname, spec.origin)
        return spec

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(MOVED[module.__name__])

    def get_code(self, fullname: str) -> CodeType | None:
        """For `python -m` with an old name."""
        spec = find_spec(MOVED[fullname])
        loader: Any = spec and spec.loader
        code: CodeType | None = loader.get_code(MOVED[fullname])
        return code


class _LoaderWithOldNames(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)

        def old_name(name: str) -> Any:
            new = NAMES.get(f"{module.__name__}.{name}".removeprefix("haloforge."))
            if new is None:
                raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")
            home, _, attribute = new.rpartition(".")
            return getattr(import_module(f"haloforge.{home}"), attribute)

        module.__dict__["__getattr__"] = old_name


def install() -> None:
    """Makes old names importable in this process."""
    sys.meta_path.insert(0, _MovedFinder())
