"""Checks that the command in a scenario's header reproduces the violation of the original trace.

The recorded run is replayed under the conditions of that command: with its readings and parameters, within the
scenario's bounds, and with only the steps that the scenario allows.
"""

from __future__ import annotations

from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty, property_name, select_properties
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.violations import LoopMonitor
from precede.checker.core.trace import Trace
from precede.checker.core.trace.values import printable
from precede.checker.support.errors import PrecedeError, UsageError
from ..dispatch import model_check
from ..explicit import Limits
from .scenario_export import reading_arguments, setting_arguments

MAX_STATES, MAX_SECONDS = 20_000, 10.0
"""Limits for the search that checks whether the model raises an error in another run of the scenario."""
ABLATION_SOURCE = "precede ablate"
"""A trace whose `source` starts with this comes from a model with a step removed."""


def require_reproduced(trace: Trace, text: str, model: str | None = None) -> None:
    """Raise UsageError unless the scenario `text` allows the run of `trace` and reproduces its violation.

    A trace never makes precede load code. So a user's model is replayed only if `model` names it, and a user's property
    is not evaluated: only the run is checked.
    """
    source = f"the trace was made by {printable(trace.source)[:200]}"
    if trace.program or (model is None and _is_file_reference(trace.model)):
        if trace.source.startswith(ABLATION_SOURCE):
            raise UsageError(f"a scenario runs the whole model and cannot show this violation: {source}")
        return
    try:
        loaded = load_model(model or trace.model, reading_arguments(trace), setting_arguments(trace))
        reason = _explain_mismatch(trace, text, loaded)
    except PrecedeError as error:
        reason = str(error)
    if reason is not None:
        what = f"violation of {printable(trace.violation.property)}" if trace.violation else "run"
        raise UsageError(f"no scenario can show this {what} with `precede check`: {reason}; {source}")


def _is_file_reference(name: str) -> bool:
    return ":" in name or name.endswith(".py")


def _explain_mismatch(trace: Trace, text: str, loaded: LoadedModel) -> str | None:
    """Return why the recorded run does not reproduce the violation under the scenario; None if it does."""
    scenario = parse_scenario(text, "of the trace")
    bounds = scripted_bounds(scenario, trace.bounds)
    run = Run(ModelCalls(loaded, bounds), bounds, scenario)
    item = _violated_property(trace, loaded)
    monitor, loop = Monitor(() if item is None else (item,)), LoopMonitor(property_name(item or "Delivery"))
    violated = monitor.wrong_at_start(run)
    for number, event in enumerate(trace.schedule[: trace.violated_after]):
        if number == trace.loop:
            loop.observe(run, None)
        before = dict(run.locals)
        taken = run.take(event)
        violated |= monitor.wrong_after(run, before, taken)
        if trace.loop is not None and number >= trace.loop:
            loop.observe(run, taken)
    if item is None:
        return None
    if violated or monitor.is_stuck(run) or (trace.loop is not None and loop.is_fair_violation(run)):
        if bounds.restarts:  # a restarted model can fail in another run of the script, which ends the search
            model_check(Problem(run.calls, bounds, (item,), scenario, limits=Limits(MAX_STATES, MAX_SECONDS)))
        return None
    return f"the model {printable(trace.model)} does not violate it in this run"


def _violated_property(trace: Trace, loaded: LoadedModel) -> str | UserProperty | None:
    """Return the violated property; None if there is none or if the user wrote it."""
    property = trace.violation.property if trace.violation else None
    if property is None or _is_file_reference(property):
        return None
    return select_properties([property], loaded.model, trace.model)[0]
