"""Z3's search of all runs of at most K steps, from the question to the text of its verdict."""

from __future__ import annotations

import time
from collections.abc import Callable

from rich.text import Text

from precede.proofs.answering import DeadlineExceeded
from precede.proofs.bounded import Bounds as Runs
from precede.proofs.bounded import search

from ..question import Problem
from ..report import describe_bounds, format_table, unchecked_order_suffix
from ..stop_reason import Stopped, StopReason
from .bounded import BoundedResult, build_counterexample, load_encoding, select_encoded_properties

REASONS: dict[object, StopReason] = {KeyboardInterrupt: StopReason.INTERRUPT, DeadlineExceeded: StopReason.TIME_LIMIT}
"""The stop reason for each type of exception that ends the search."""


def check_bounded(
    problem: Problem, steps: int, sends: int | None, seconds: float | None, on_text: Callable[[str], None]
) -> BoundedResult:
    """Look for a shortest violation of each property in runs of at most `steps` steps and, if given, `sends` sends.

    Raises UsageError for a model or a property that has no formulas.
    """
    calls, bounds = problem.calls, problem.bounds
    algorithm = load_encoding(calls)
    names = select_encoded_properties(problem.properties, algorithm)
    started = time.perf_counter()
    findings = search(
        algorithm,
        Runs(bounds.processes, sends, bounds.dests, bounds.channel),
        names,
        steps,
        time_limit=seconds,
        on_depth=lambda depth, name: on_text(f"runs of {depth} steps: {name}"),
    )
    taken = time.perf_counter() - started
    witnesses = {found.name: build_counterexample(calls, bounds, found) for found in findings if found.is_violated}
    stopped = next(
        (Stopped(f.stopped, REASONS.get(f.stopped_by, StopReason.OTHER)) for f in findings if f.stopped), None
    )
    return BoundedResult(calls, bounds, steps, findings, witnesses, stopped, taken)


def format_result(result: BoundedResult) -> list[str | Text]:
    """Format the model's name, the verdict with its bound, and a table of the properties."""
    loaded = result.calls.loaded
    readings = " ".join(f"{id}{letter}" for id, letter in loaded.readings.items())
    rows = [["property", "verdict", "shortest counterexample", "no violation up to", "seconds"]]
    for found in result.findings:
        length = f"{found.steps} steps" if found.is_violated else ""
        below = f"{found.steps - found.is_violated} steps"
        rows.append([found.name, result.verdict_on(found), length, below, f"{found.seconds:.2f}"])
    return [
        f"{loaded.name}: {result.calls.model.title}, readings {readings}",
        format_verdict(result),
        "",
        *format_table(rows, right=(2, 3, 4)),
        *(f"  {found.name}: {why}" for found in result.findings if (why := result.nothing_judged(found))),
        f"\n  {result.seconds:.2f} s of search, building the formulas included",
    ]


def format_verdict(result: BoundedResult) -> str:
    """Format the verdict and its bound as one sentence."""
    runs = f"runs of at most {result.steps} steps of {describe_bounds(result.bounds)}"
    if result.verdict == "violated":
        early = f"; the search ended early: {result.stopped}" if result.stopped else ""
        return f"violated: {', '.join(result.witnesses)}; in {runs}{early}"
    if result.verdict == "incomplete":
        empty = next(filter(None, map(result.nothing_judged, result.findings)), None)
        if empty and not result.stopped:
            return f"incomplete: {empty}; {describe_bounds(result.bounds)}"
        return f"incomplete: {result.stopped} stopped the search; no violation found so far in {runs}"
    unchecked = unchecked_order_suffix(found.name for found in result.findings)
    return f"holds within the bound: for all {runs}; nothing is said of longer runs{unchecked}"
