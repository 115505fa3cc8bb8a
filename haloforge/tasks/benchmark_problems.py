"""Selects the problems of a benchmark, and applies the settings of a suite's official protocol.

haloforge's protocol is named `own`.
"""

import re
from collections.abc import Iterable
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, NamedTuple

from haloforge.errors import InputError
from haloforge.schema import Problem
from haloforge.tasks.problems import choose_problems, read_problems
from haloforge.tasks.sql.formatting import formatted_problems
from haloforge.tasks.sql_protocols import with_official_rule
from haloforge.tasks.suites import BASE, INSTRUCT, Style, Suite, load_suite, suite_of
from haloforge.tasks.suites.protocol import OFFICIAL, SAMPLED_TOP_P, Protocol

if TYPE_CHECKING:
    from haloforge.config import Settings

LONG_CONTEXT = 8192
"""The context length, in tokens, for suites with long prompts or completions. The longest prompts
have 4,000 tokens, and completions may have 2,000."""


class Measured(NamedTuple):
    """The problems that a benchmark measures."""

    problems: list[Problem]
    excluded: int
    """The number of problems that were excluded by id."""
    suite: dict[str, Any] | None
    """Facts about the problems' suite, including the prompt style. None if the problems are not
    from a suite."""


def problems_to_measure(settings: "Settings", chat: bool = True) -> Measured:
    """Returns the problems that the `benchmark` settings select.

    `chat` says whether the model has a chat template, which decides what the prompt style `auto`
    means. Raises InputError for invalid data or settings.
    """
    benchmark = settings.benchmark
    suite = suite_of(benchmark.prompts)
    if suite is None:
        problems, excluded = choose_problems(
            benchmark, settings.language, sql=settings.sql, runs=settings.resumes
        )
        return Measured(_with_official_sql_rules(problems, settings), excluded, None)
    style: Style = INSTRUCT if chat else BASE
    if benchmark.prompt_style != "auto":
        style = benchmark.prompt_style
    elif style not in suite.styles:
        style = suite.styles[0]
    problems, facts = load_suite(suite, style, benchmark)
    # `stop_at_fence` ends a completion after its code block. The official protocols turn it off, so
    # if it is on, the user has set it. It then replaces the stop strings of chat problems.
    if official_suite(settings) and with_protocol(settings).rollout.stop_at_fence:
        # A problem with a `prefix` is for a base model, and keeps its stop strings.
        problems = [p if p.prefix else p.model_copy(update={"stop": []}) for p in problems]
    problems, excluded = choose_problems(benchmark, settings.language, problems)
    return Measured(problems, excluded, facts)


def read_source(source: str, settings: "Settings") -> list[Problem]:
    """Returns all problems of `source`, which may be a suite, so that stored samples can be judged.
    For samples of base models, the settings must have the prompt style `base`."""
    if suite_of(source) is None:
        problems = read_problems(source, settings.language, runs=settings.resumes)
        return _with_official_sql_rules(formatted_problems(problems, settings.sql), settings)
    benchmark = settings.benchmark.model_copy(
        update={"prompts": source, "exclude": None, "limit": None, "difficulty": []}
    )
    return problems_to_measure(settings.model_copy(update={"benchmark": benchmark})).problems


def _with_official_sql_rules(problems: list[Problem], settings: "Settings") -> list[Problem]:
    """Under the official protocol, makes the problems of Spider and BIRD compare results as their
    official evaluators do. Other problems are returned unchanged."""
    is_official = settings.benchmark.protocol == OFFICIAL
    return [*map(with_official_rule, problems)] if is_official else problems


def official_suite(settings: "Settings") -> Suite | None:
    """Returns the benchmark's suite if it is measured by its official protocol, and None
    otherwise."""
    suite = suite_of(settings.benchmark.prompts)
    official = suite and suite.protocol and settings.benchmark.protocol == OFFICIAL
    return suite if official else None


def with_protocol(settings: "Settings") -> "Settings":
    """Returns `settings` with the values of the suite's official protocol wherever the user has set
    none. `benchmark.max_tokens`, if set, becomes the token limit for sampling. Applying this
    function twice changes nothing more.

    A protocol's greedy decoding gives way to sampling if the user sets a positive temperature,
    several samples, or a k above 1. Those of the three that are not set get defaults for sampling.
    """
    if limit := settings.benchmark.max_tokens:
        limited = settings.rollout.model_copy(update={"max_tokens": limit})
        settings = settings.model_copy(update={"rollout": limited})
    suite = official_suite(settings)
    if suite is None or suite.protocol is None:
        return settings
    protocol = suite.protocol
    overrides_greedy = protocol.temperature == 0 and _user_wants_sampling(settings, protocol)
    benchmark_defaults = _benchmark_defaults(settings, protocol, overrides_greedy)
    rollout_defaults = _rollout_defaults(settings, protocol, overrides_greedy)
    benchmark = settings.benchmark.model_copy(update=benchmark_defaults)
    rollout = settings.rollout.model_copy(update=rollout_defaults)
    return settings.model_copy(update={"benchmark": benchmark, "rollout": rollout})


def _user_set_temperature(settings: "Settings") -> bool:
    return "temperature" in settings.benchmark.model_fields_set | settings.rollout.model_fields_set


def _user_wants_sampling(settings: "Settings", protocol: Protocol) -> bool:
    """Returns whether the user has set a value that greedy decoding cannot satisfy."""
    benchmark = settings.benchmark
    rollout = settings.rollout
    set_by_user = benchmark.model_fields_set
    temperature = rollout.temperature if benchmark.temperature is None else benchmark.temperature
    wants_randomness = _user_set_temperature(settings) and temperature > 0
    wants_several_samples = "samples" in set_by_user and benchmark.samples > 1
    wants_larger_k = "k" in set_by_user and max(benchmark.k, default=1) > protocol.samples
    return wants_randomness or wants_several_samples or wants_larger_k


def _benchmark_defaults(
    settings: "Settings", protocol: Protocol, overrides_greedy: bool
) -> dict[str, Any]:
    """Returns values for the `benchmark` settings that the user has not set. `overrides_greedy`
    says that the user wants sampling although the protocol is greedy."""
    benchmark = settings.benchmark
    set_by_user = benchmark.model_fields_set
    defaults: dict[str, Any] = {}
    if "raw" not in set_by_user:
        # `raw` also judges each completion without extracting its code. Official protocols do not.
        defaults["raw"] = False
    if "samples" not in set_by_user:
        defaults["samples"] = benchmark.samples if overrides_greedy else protocol.samples
    samples = defaults.get("samples", benchmark.samples)
    if "k" not in set_by_user:
        candidate_ks = (1, 5, 10) if overrides_greedy else protocol.k
        defaults["k"] = tuple(k for k in candidate_ks if k <= samples)
    if not _user_set_temperature(settings) and not overrides_greedy:
        defaults["temperature"] = protocol.temperature
    return defaults


def _rollout_defaults(
    settings: "Settings", protocol: Protocol, overrides_greedy: bool
) -> dict[str, Any]:
    """Returns values for the `rollout` settings that the user has not set."""
    defaults = {
        "top_p": SAMPLED_TOP_P if overrides_greedy else protocol.top_p,
        "max_tokens": protocol.max_tokens,
        "stop_at_fence": False,
    }
    set_by_user = settings.rollout.model_fields_set
    return {name: value for name, value in defaults.items() if name not in set_by_user}


def with_long_context(settings: "Settings", measured: "Iterable[Settings]") -> "Settings":
    """Returns `settings` with a context length that is long enough for the prompts and completions
    of all benchmarks in `measured`. A length that the user has set is kept."""
    rollout = settings.rollout

    def needs_more(each: "Settings") -> bool:
        """Returns whether a benchmark has long prompts, or its completions may fill more than half
        of the context."""
        suite = suite_of(each.benchmark.prompts)
        has_long_prompt = bool(suite and suite.long_prompts) and each.benchmark.limit is None
        return has_long_prompt or 2 * with_protocol(each).rollout.max_tokens > rollout.max_model_len

    if "max_model_len" in rollout.model_fields_set or not any(map(needs_more, measured)):
        return settings
    longer = rollout.with_defaults(max_model_len=max(LONG_CONTEXT, rollout.max_model_len))
    return settings.model_copy(update={"rollout": longer})


def departures(settings: "Settings", protocol: Protocol) -> list[str]:
    """Returns a description of each setting that differs from `protocol`. `settings` must be a
    result of `with_protocol`."""
    benchmark = settings.benchmark
    rollout = settings.rollout
    temperature = rollout.temperature if benchmark.temperature is None else benchmark.temperature
    # A benchmark with one sample is decoded greedily, and top-p and top-k then have no effect.
    greedy = benchmark.samples == 1 or temperature == 0
    actual_and_official = {
        "samples": (benchmark.samples, protocol.samples),
        "temperature": (0.0 if greedy else temperature, protocol.temperature),
        "top_p": (protocol.top_p if greedy else rollout.top_p, protocol.top_p),
        "top_k": (0 if greedy else rollout.top_k, 0),
        "max_tokens": (rollout.max_tokens, protocol.max_tokens),
        "thinking_tokens": (rollout.thinking_tokens, None),
        "stop_at_fence": (rollout.stop_at_fence, False),
        "limit": (benchmark.limit, None),
        "difficulty": (", ".join(benchmark.difficulty) or None, None),
        "exclude": (benchmark.exclude, None),
        "system": (settings.system, None),
    }
    return [
        f"{name} {value}" + (f", not {official}" if official is not None else "")
        for name, (value, official) in actual_and_official.items()
        if value != official
    ]


def extra_settings(settings: "Settings") -> dict[str, "Settings"]:
    """Returns the settings for each of a pipeline's `benchmark.extra_prompts`, by a short name.

    Raises InputError if two sets would get the same name.
    """
    extras: dict[str, Settings] = {}
    for source in settings.benchmark.extra_prompts:
        name = re.sub(r"\W+", "-", source if suite_of(source) else PurePath(source).stem)
        if name in extras:
            raise InputError(
                f"benchmark.extra_prompts: {extras[name].benchmark.prompts} and {source} would "
                f"both get the results folder '{name}'; rename or remove one of them"
            )
        whole_set: dict[str, Any] = {"limit": None, "difficulty": [], "exclude": None}
        benchmark = settings.benchmark.model_copy(update={"prompts": source, **whole_set})
        extras[name] = settings.model_copy(update={"benchmark": benchmark})
    return extras


def eval_settings(settings: "Settings") -> "Settings":
    """Returns the settings for the benchmark with which RAFT scores its cycles on the held-out
    problems in `raft.eval_prompts`."""
    raft = settings.raft
    fields = {
        **settings.benchmark.model_dump(
            exclude={"k", "limit", "difficulty", "exclude", "attempts"}
        ),
        "prompts": raft.eval_prompts,
        "samples": raft.eval_samples,
        "raw": False,
        "protocol": "own",
    }
    suite = suite_of(str(raft.eval_prompts))
    if suite and settings.benchmark.prompt_style == "auto" and INSTRUCT in suite.styles:
        # The same style is used for the starting model, even if that is a base model.
        fields["prompt_style"] = INSTRUCT
    benchmark = type(settings.benchmark).model_validate(fields)
    return settings.model_copy(update={"benchmark": benchmark})
