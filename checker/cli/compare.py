"""`precede compare`: run two algorithms in the same schedules, and report how they differ."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from . import completion
from .options import build_problem, console_for, json_option, limit_options, probe_targets, system_options, write_json
from .trace_pages import probe_page, write_comparison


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
@click.option(
    "--trace",
    "trace_target",
    metavar="FILE",
    help="Write the shortest run to a difference: in deliveries, else facts, else sizes.",
)
@click.option("--html", "page_target", metavar="x.html", help="Write that run as a page, with both side by side.")
@json_option
def compare(
    a: str,
    b: str,
    readings_a: tuple[str, ...],
    readings_b: tuple[str, ...],
    settings_a: tuple[str, ...],
    settings_b: tuple[str, ...],
    max_states: int | None,
    time_limit: float | None,
    memory_limit: int | None,
    trace_target: str | None,
    page_target: str | None,
    json_target: str | None,
    **system: Any,
) -> int:
    """Run A and B side by side in every schedule that both allow within a bound, and compare them copy by copy.

    It compares the deliveries that each allows, the facts that copies and states assert, and the sizes of the control
    information. By default the destinations and the channels are those that both are made for. Exit code 0 however they
    differ, 3 when the search was stopped. The trace has the states and the control information of both; it can be shown
    and drawn, not replayed.
    """  # fmt: skip
    probe_targets(json_target, trace_target)
    if page_target is not None:
        probe_page(page_target, "--html")
    from precede.checker.analyses import comparison
    from precede.checker.analyses.comparison_report import ComparisonReport
    from precede.checker.core.loading import load_model
    from precede.checker.core.trace import write_trace
    from precede.checker.search.explicit import Limits
    from precede.checker.support.progress import STARTING, ProgressLine

    models = load_model(a, readings_a, settings_a), load_model(b, readings_b, settings_b)
    system["dests"] = system["dests"] or (None if system["groups"] else comparison.common_load(*models))
    system["channel"] = system["channel"] or comparison.common_channel(*models)
    problem = build_problem(a, readings=readings_a, settings=settings_a, **system)
    models = problem.calls.loaded, build_problem(b, readings=readings_b, settings=settings_b, **system).calls.loaded
    limits = Limits(max_states, time_limit, memory_limit)
    with ProgressLine() as progress:
        progress.update(STARTING)
        found = comparison.compare_models(*models, problem.bounds, limits=limits, on_progress=progress)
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
