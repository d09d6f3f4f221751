"""Helpers that released versions had, mostly in the modules of their commands, and that precede no longer uses.

Programs may have imported them, so `support/aliases.json` leads their old names here. Each function is a thin layer
over the code that has replaced it. Nothing in precede imports this module.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from precede.checker.api.assumption_table import AssumptionsOptions
from precede.checker.api.benchmarks import BenchOptions
from precede.checker.api.comparison import CompareOptions
from precede.checker.api.paper_study import StudyOptions
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.problem import Problem
from precede.checker.core.trace import Trace
from precede.checker.output.viewer import render_page
from precede.checker.output.viewer.comparison import build_comparison
from precede.checker.support.files import write_text
from precede.checker.support.options import declaration_of, find_field
from .commands.bench import measure_and_report
from .common import completion
from .common.declared_options import apply_options, declared_option, declared_options
from .common.options import json_option

BASE_ONLY = declared_option(StudyOptions, "base_only")
"""The decorator that adds --base-only to a study."""
OTHER_FULL_HELP = declaration_of(find_field(StudyOptions, "full")).help
"""The help of --full, for all studies but that of Jang et al."""
PROBLEM_OPTIONS = ("models", "processes", "sends_text", "dests", "against")
"""The parameters of `precede bench` that asked for one comparison, and not for the suite."""
NO_SPANS = "no spans, only metrics or logs"
"""What an audit said about an export of OpenTelemetry without spans."""

assumptions_options = apply_options(
    click.argument("models", nargs=-1, metavar="[MODEL]...", shell_complete=completion.models),
    declared_options(AssumptionsOptions, without=("write",)),
    click.option("--write", "target", type=click.Path(path_type=Path), metavar="FILE"),
    json_option,
)
"""The decorator that adds all parameters of `precede assumptions` to a command."""


def build_comparison_problem(
    max_states: int | None, time_limit: float | None, memory_limit: int | None, **values: Any
) -> tuple[Problem, tuple[LoadedModel, LoadedModel], Limits]:
    """Return the problem of model A, both models and the limits, given the options of `precede compare`."""
    options = CompareOptions(max_states=max_states, time_limit=time_limit, memory_limit=memory_limit, **values)
    return options.build_problem()


def write_comparison(file: Path, joint: Trace, models: tuple[LoadedModel, LoadedModel], explanation: str) -> None:
    """Write the page of `joint`, a run of both models whose last step shows the difference in `explanation`."""
    document = build_comparison(joint, models, explanation)
    write_text(file, render_page([document], document["called"]))


@click.command(hidden=True)
@declared_options(BenchOptions, "audit_case", "sizes", "master")
def bench_audit(**values: Any) -> int:
    """Run `precede bench --audit`."""
    return measure_and_report(BenchOptions(**values), None)


def bench_runtime(models: Sequence[str], rounds: int, json_target: str | None) -> int:
    """Run `precede bench --runtime`, and return its exit code."""
    return measure_and_report(BenchOptions(runtime=True, models=tuple(models), rounds=rounds), json_target)
