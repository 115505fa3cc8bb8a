"""Interprets the fields of a problem for sampling, judging and training.

The prompt style decides how a problem is shown to the model, such as a chat or plain text. The
completion format decides what the model writes, such as one code block, several files or edits. The
judge runs the problem's kind of tests.
"""

from haloforge.schema import Problem
from haloforge.tasks.prompt_styles import style_of
from haloforge.verify.extraction.awaited import AwaitedBlock
from haloforge.verify.formats import format_of
from haloforge.verify.kinds import JUDGES
from haloforge.verify.toolchains import default_language


class Task:
    """A problem together with its prompt style (`prompt`), its completion format (`format`) and its
    `judge`.

    `Problem` is only the stored row. Code should query a task instead of reading the row's fields,
    so that a new kind of problem needs only a new class for one of the three parts. The formats and
    the judges are in `verify/`, because verifiers need them without any prompt.
    """

    def __init__(self, problem: Problem) -> None:
        self.problem = problem
        self.prompt = style_of(problem)
        self.format = format_of(problem)
        self.judge = JUDGES[problem.judge]

    @property
    def stop(self) -> tuple[str, ...] | None:
        """The stop strings, which are not included in the completion. None means that the
        completion ends after its `awaited_block`, if `rollout.stop_at_fence` is set."""
        if self.prompt.is_chat and self.format.is_one_block and not self.problem.stop:
            return None
        return tuple(self.problem.stop)

    def awaited_block(self, verifier: str) -> AwaitedBlock:
        """Returns what the code block with the answer must hold. `verifier` is the setting, which
        may imply a language."""
        problem = self.problem
        language = default_language(verifier, problem.language)
        # A part of a project may be any code, such as a function's body or a diff.
        if problem.project or problem.solution_files:
            return AwaitedBlock(language, other_tags=("diff", "patch"))
        return AwaitedBlock(
            language,
            names=self.judge.wanted(problem, language).names,
            is_whole_program=self.judge.has_stdio_tests,
            other_tags=(problem.language,) if problem.language else (),
        )

    def reference_completion(self, language: str | None = None) -> str | None:
        """Returns the reference solution as a model would write it, or None if there is no
        reference in `language`. The language defaults to the problem's language."""
        references = self.problem.reference
        language = language or self.problem.language or next(iter(references), "")
        # Without a chat, the model writes bare code, so the reference needs no formatting.
        if (reference := references.get(language)) is None or not self.prompt.is_chat:
            return reference
        return self.format.completion_of(reference, language)
