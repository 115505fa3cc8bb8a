"""Samples repairs: the model sees how its completion failed, and tries the problem again.

A `SamplingJob` describes the judged samples that a folder should hold. Its own samples are attempt
1. Its `cycle` is the number of a training cycle, or 0 for a benchmark.
"""

from dataclasses import replace
from pathlib import Path

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.errors import InfraError
from haloforge.runtime.sampling.engine_source import generate_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.runtime.session import Session
from haloforge.schema import Problem, Repair
from haloforge.store.layout import attempt_folder
from haloforge.store.outputs import archive
from haloforge.store.reader import is_permanent_read_error
from haloforge.store.repairs import REPAIRS, later_attempts, read_repairs, write_repairs
from haloforge.store.shards import lost_ids, read_judged
from haloforge.tasks.chat import render_prompt
from haloforge.tasks.problems import answer_start
from haloforge.tasks.repair import find_repairs


def repair_and_judge(session: Session, job: SamplingJob, attempts: int) -> None:
    """Generates and judges a repair for each failed completion of `job`, then for each failed
    repair, up to `attempts` attempts in all.

    Each later attempt has a subfolder in the job's folder, with at most `job.samples` samples for
    each problem. All attempts share the job's budget.

    An attempt's list of repairs is stored before the attempt begins, so that verdicts which change
    later do not change the list. If that file is corrupt, the attempt and all later attempts are
    archived and repeated. Errors from sampling and judging are passed on.
    """
    tokenizer = session.tokenizer(job.policy.base)
    system = job.policy.system_prompt(session.settings.system)
    max_prompt_tokens = _max_prompt_tokens(session.settings, job)

    def fits(problem: Problem) -> bool:
        """Returns whether the prompt of a repair leaves enough room for a completion."""
        start = answer_start(problem, tokenizer)
        return len(render_prompt(tokenizer, problem.turns(system), start)) <= max_prompt_tokens

    previous = job.folder
    for attempt in range(2, attempts + 1):
        current = attempt_folder(job.folder, attempt)
        title = f"{job.title}, attempt {attempt}"
        repairs = _stored_repairs(session.report, job.folder, attempt, title)
        if repairs is None:
            # A benchmark, whose cycle is 0, must first have a verdict for every sample. A sample is
            # lost if an infrastructure error kept it from being judged.
            lost = set() if job.cycle else lost_ids(previous)
            if lost:
                # Samples without a verdict would never be repaired, and a benchmark would count
                # them as samples that the model could not repair.
                session.report.say(
                    f"{title}: not started, because {len(lost)} samples could not be judged; "
                    "repeat the command to judge them again"
                )
                return
            repairs, too_long = find_repairs(
                job.problems, read_judged(previous), session.settings.verify, fits, job.samples
            )
            if too_long:
                session.report.say(
                    f"{title}: {too_long} failed completions are not repaired: their repair "
                    "prompts would exceed rollout.max_model_len or train.max_length"
                )
            write_repairs(current, repairs)
        if not repairs:
            return
        if generate_and_judge(session, replace(job, folder=current, title=title, repairs=repairs)):
            # The budget is used up. A larger budget may complete this attempt later, so the next
            # attempt's repairs must not be chosen yet.
            return
        previous = current


def _max_prompt_tokens(settings: Settings, job: SamplingJob) -> int:
    """Returns the maximum number of tokens in the prompt of a repair."""
    max_tokens = job.sampling.max_total_tokens
    limit = settings.rollout.max_model_len - max_tokens
    if job.cycle:
        # A completion that training cuts off teaches nothing. But few completions reach
        # `max_tokens`, so the prompt may always take half of `train.max_length`.
        max_length = settings.train.max_length
        limit = min(limit, max(max_length - max_tokens, max_length // 2))
    return limit


def _stored_repairs(report: Report, folder: Path, attempt: int, title: str) -> list[Repair] | None:
    """Returns the stored repairs of an attempt, or None if the attempt has not begun. If their file
    is corrupt, archives this attempt and all later attempts, and returns None."""
    current = attempt_folder(folder, attempt)
    if not (current / REPAIRS).is_file():
        return None
    try:
        return read_repairs(current)
    except InfraError as error:
        if not is_permanent_read_error(error):
            raise
        # Archive the last attempt first, so that a kill leaves no gap between the attempts.
        # The list of later attempts begins with attempt 2.
        for later in reversed(later_attempts(folder)[attempt - 2 :]):
            archive(later)
        report.say(f"{title}: {error}; the attempt is archived and repeated")
        return None
