"""The notes on a check of a paper's algorithm: which statements it breaks, and how to reach SA's extra messages."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from precede.checker.core.claims import PAPER, find_original, list_exemptions, list_promises
from precede.checker.core.problem import DEFAULT_PROCESSES, DEFAULT_SENDS, Problem
from precede.checker.core.result import Result
from precede.checker.support.shell import format_command
from precede.checker.support.verdicts import Verdict
from .check_options import CheckOptions

EXTRA_MESSAGE_STEPS = ("x2", "x2 count", "x3 count")
"""The labels of the steps of SA that run for every extra message. A subclass may have overridden some."""
REACHED_THRESHOLD = DEFAULT_PROCESSES - 1
"""The default bound reaches it with every load. Below n - 1, the paper's bound on sizes would be false."""


def add_paper_notes(options: CheckOptions, problem: Problem, result: Result) -> Result:
    """Return the result with those of these notes that apply."""
    if PAPER in options.properties:
        promises, properties = list_promises(problem.calls.model), []
        for checked in result.properties:
            is_broken = checked.verdict == Verdict.VIOLATED and checked.name in promises
            properties.append(
                replace(checked, note=f"the paper says: {promises[checked.name]}") if is_broken else checked
            )
        result = replace(result, properties=tuple(properties), notes=(*result.notes, *_list_gaps(options, problem)))
    return replace(result, notes=(*result.notes, *_suggest_threshold(options, problem, result)))


def _list_gaps(options: CheckOptions, problem: Problem) -> Iterator[str]:
    """Yield a note for each part of a paper that `--property paper` has not checked."""
    model = problem.calls.model
    if not list_promises(model):
        yield f"--property {PAPER} adds no lemma and no bound: precede has none for {find_original(model)}"
    for id, assumption in list_exemptions(model, problem.bounds).items():
        if id not in options.properties:
            yield f"{id} was not checked, since it assumes {assumption}"


def _suggest_threshold(options: CheckOptions, problem: Problem, result: Result) -> Iterator[str]:
    """Yield a note if the model is an SA, and its whole bound has no extra message."""
    model, bounds = problem.calls.model, result.bounds
    steps = [count for count in result.labels or () if count.label in EXTRA_MESSAGE_STEPS]
    if not steps or any(count.fired for count in steps) or not result.complete or result.verdict == Verdict.VIOLATED:
        return
    threshold = next((name for name in ("K", "k") if name in model.parameters()), None)
    if threshold is None:
        return
    is_large = bounds.processes >= DEFAULT_PROCESSES and bounds.per_process >= DEFAULT_SENDS
    is_free = problem.scenario is None and not bounds.groups
    if is_large and is_free and getattr(model, threshold) in range(1, REACHED_THRESHOLD + 1):
        yield "no extra message was sent, although the paper's algorithm sends some in these runs"
    elif isinstance(options.model, str | Path):
        flags = [("--set", f"{threshold}={REACHED_THRESHOLD}")]
        flags += [("--set", setting) for setting in options.settings if not setting.startswith(f"{threshold}=")]
        flags += [("--dests", options.dests)] if options.dests and not bounds.groups else []
        flags += [("--channel", options.channel)] if options.channel else []
        flags += [("--reading", reading) for reading in options.readings]
        flags += [("--property", name) for name in options.properties if isinstance(name, str)]
        command = format_command("precede", "check", options.model, *(word for flag in flags for word in flag))
        yield f"no extra message was sent; these runs reach the threshold: {command}"
    else:
        yield f"no extra message was sent; the default bound reaches the threshold {threshold}={REACHED_THRESHOLD}"
