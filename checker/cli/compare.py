"""`precede compare`: run two algorithms in the same schedules, and report how they differ."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import build_problem
from precede.checker.support.progress import STARTING, ProgressLine
from . import completion
from .options import console_for, json_option, limit_options, probe_targets, system_options, write_json
from .trace import probe_page, write_comparison

if TYPE_CHECKING:
    from precede.checker.core.limits import Limits


@click.command()
@click.argument("a", shell_complete=completion.models)
@click.argument("b", shell_complete=completion.models)
@system_options
@click.option("--reading-a", "readings_a", multiple=True, shell_complete=completion.readings, metavar="ID",
              help="A reading of A; may be repeated.")  # fmt: skip
@click.option("--reading-b", "readings_b", multiple=True, shell_complete=completion.readings, metavar="ID",
              help="A reading of B; may be repeated.")  # fmt: skip
@click.option("--set-a", "settings_a", multiple=True, metavar="NAME=VALUE", help="A parameter of A; may be repeated.")
@click.option("--set-b", "settings_b", multiple=True, metavar="NAME=VALUE", help="A parameter of B; may be repeated.")
@limit_options
@click.option("--trace", "trace_target", metavar="FILE",
              help="Write the shortest run to a difference: in deliveries, else facts, else sizes.")  # fmt: skip
@click.option("--html", "page_target", metavar="x.html", help="Write that run as a page, with both side by side.")
@json_option
def compare(trace_target: str | None, page_target: str | None, json_target: str | None, **values: Any) -> int:
    """Run A and B side by side in every schedule that both allow within a bound, and compare them copy by copy.

    It compares the deliveries that each allows, the facts that copies and states assert, and the sizes of the control
    information. By default the destinations and the channels are those that both are made for. Exit code 0 however they
    differ, 3 when the search was stopped. The trace has the states and the control information of both; it can be shown
    and drawn, not replayed.
    """  # fmt: skip
    probe_targets(json_target, trace_target)
    if page_target is not None:
        probe_page(page_target, "--html")
    from precede.checker.analyses.comparison import ComparisonReport, compare_models
    from precede.checker.core.trace import write_trace

    problem, models, limits = build_comparison_problem(**values)
    with ProgressLine() as progress:
        progress.update(STARTING)
        found = compare_models(*models, problem.bounds, limits=limits, on_progress=progress)
    report, first = ComparisonReport(problem, models, found), found.first_difference()
    out = console_for(json_target)
    try:
        for line in report.lines():
            out.print(line)
        for target in (trace_target, page_target):
            if target is not None and first is None:
                out.print(f"\nno difference, so nothing was written to {target}")
        if trace_target is not None and first is not None:
            write_trace(report.traces[first[:2]], trace_target)
            out.print(f"\ntrace written to {trace_target}: {first[2].explanation}")
        if page_target is not None and first is not None:
            write_comparison(Path(page_target), report.traces[first[:2]], models, first[2].explanation)
            out.print(f"\npage written to {page_target}")
    finally:
        write_json(json_target, report.as_json())
    return report.exit_code


def build_comparison_problem(
    max_states: int | None, time_limit: float | None, memory_limit: int | None, **values: Any
) -> tuple[Problem, tuple[LoadedModel, LoadedModel], Limits]:
    """Return the problem of model A, both models and the limits, given the options of `precede compare`."""
    from precede.checker.analyses.comparison import common_channel, common_load
    from precede.checker.core.limits import Limits

    sides = [(values.pop(side), values.pop(f"readings_{side}"), values.pop(f"settings_{side}")) for side in "ab"]
    models = [load_model(*side) for side in sides]
    values["dests"] = values["dests"] or (None if values["groups"] else common_load(*models))
    values["channel"] = values["channel"] or common_channel(*models)
    a, b = (build_problem(name, readings=readings, settings=settings, **values) for name, readings, settings in sides)
    return a, (a.calls.loaded, b.calls.loaded), Limits(max_states, time_limit, memory_limit)
