"""Replays a trace with the current model: does the model behave the same, and is the violation still there?"""

from __future__ import annotations

import re
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from precede.checker.support.errors import HOLDS, VIOLATED, UsageError
from precede.checker.support.formats import REPLAY
from ..loading import LoadedModel, load_model
from ..loading.digest import model_digest
from ..model_calls import ModelCalls
from ..paper_properties import CLAIMS
from ..programs import Program
from ..programs.model import PROGRAM_MODEL_NAME
from ..properties import LIVENESS, select_properties
from ..scenario import parse_scenario
from ..semantics import ImpossibleStep, Run
from ..semantics.monitor import Monitor
from ..semantics.violations import DELIVERY_STEP_PROPERTIES, LoopMonitor, is_violated_in_state
from .data import Trace
from .recorder import record_step
from .settings import with_settings
from .step_diff import describe_state_difference, describe_step_difference
from .text import pluralize
from .values import encode, is_same_value, printable

_BUILT_IN_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_-]*(@[a-z-]+)?")


@dataclass(frozen=True)
class ReplayResult:
    """The comparison of a replay with its trace.

    `same`: every step was enabled and gave the same packets, deliveries, waits and state. `step` is the number of the
    first step that differs (0: an initial state), and `difference` describes it. `violation` is the status of the
    recorded violation: "there", "gone", "not judged" (a user property, or a run that could not be finished) or "none
    recorded". `exit_code` is 0 if the replay is the same and the violation is not gone, 12 otherwise.
    """

    same: bool
    steps: int
    step: int | None
    difference: str | None
    violation: str
    explanation: str
    exit_code: int

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede trace replay --json`."""
        return REPLAY.document(**asdict(self))


@dataclass
class _ReplayState:
    """The first difference and the violations that a replay has found so far."""

    step: int | None = None
    difference: str | None = None
    finished: bool = True
    violated: frozenset[str] = frozenset()
    is_state_violated: bool | None = None
    loop: LoopMonitor = field(default_factory=LoopMonitor)

    def note_difference(self, step: int, difference: str | None) -> None:
        """Record a difference, unless it is None or an earlier one is recorded."""
        if difference is not None and self.difference is None:
            self.step, self.difference = step, difference


def replay(trace: Trace, model: str | Program | LoadedModel | None = None) -> ReplayResult:
    """Execute `trace` again, with the built-in model that it names, or with the model that the user names.

    A trace file never causes code to be loaded: a trace of a user's own model needs `model`, path/to/file.py:Class.
    Raises UsageError without it, and whatever loading the model or parsing the scenario raises.
    """
    loaded = model if isinstance(model, LoadedModel) else load_trace_model(trace, model)
    scenario = None if trace.scenario is None else parse_scenario(trace.scenario[1], printable(trace.scenario[0]))
    run = Run(ModelCalls(loaded, trace.bounds), trace.bounds, scenario)
    found = _replay_and_compare(trace, run)
    is_changed = trace.digest is not None and trace.digest != model_digest(loaded.model)
    return _build_result(trace, found, _violation_status(trace, run, found), is_changed)


def load_trace_model(trace: Trace, model: str | Program | None = None) -> LoadedModel:
    """Load the model of a trace with its readings and parameters. `model`, if given, overrides the trace's name.

    Raises UsageError if that would run a file or a command that only the trace names.
    """
    if trace.program is not None:
        if not isinstance(model, Program):
            raise UsageError(
                f"the trace is of the program {printable(trace.program.command)[:200]!r}; a program is not run because "
                "a file names it: give --program COMMAND"
            )
        return load_model(replace(model, merge_states=trace.program.merge_states, timers=trace.program.timers))
    if trace.model == PROGRAM_MODEL_NAME:
        raise UsageError("the run is that of a program, but this file lacks its answers: use the original trace")
    if isinstance(model, Program):
        raise UsageError(f"--program: the trace is of {printable(trace.model)[:200]!r}, not of a program")
    if model is None and not _BUILT_IN_NAME.fullmatch(trace.model):
        raise UsageError(
            f"the trace is of a model of your own, {printable(trace.model)[:200]!r}; code is not run because a file "
            "names it: give --model path/to/file.py:Class"
        )
    loaded = load_model(model or trace.model, [f"{id}{letter}" for id, letter in trace.readings.items()])
    return with_settings(loaded, trace.settings)


def _replay_and_compare(trace: Trace, run: Run) -> _ReplayState:
    found, classes = _ReplayState(), trace.stored_classes()
    for process, recorded in enumerate(trace.initial, 1):
        now = encode(run.locals[process].state, classes=classes)
        if not is_same_value(now, recorded):
            found.note_difference(
                0, f"the initial state of process {process}: {describe_state_difference(recorded, now)}"
            )
    property = trace.violation.property if trace.violation else ""
    monitor, found.loop = _make_monitor(trace, run), LoopMonitor(property)
    found.violated = monitor.wrong_at_start(run)
    found.is_state_violated = is_violated_in_state(run, property)
    if trace.loop == 0:
        found.loop.observe(run, None)
    for number, old in enumerate(trace.steps, 1):
        before = dict(run.locals)
        try:
            taken = run.apply(old.event)
        except ImpossibleStep as error:
            found.note_difference(number, str(error))
            found.finished = False
            return found
        if number <= trace.violated_after:
            found.violated |= taken.wrong | monitor.wrong_after(run, before, taken)
            found.is_state_violated = is_violated_in_state(run, property) if number == trace.violated_after else None
        if trace.loop is not None and number >= trace.loop:
            found.loop.observe(run, taken if number > trace.loop else None)
        found.note_difference(number, describe_step_difference(old, record_step(run.calls.model, taken, classes)))
    return found


def _make_monitor(trace: Trace, run: Run) -> Monitor:
    """Return a monitor for the violated property if it is a paper's claim, else one that checks nothing."""
    property = trace.violation.property if trace.violation else None
    if property is None or property not in CLAIMS:
        return Monitor(())
    return Monitor(select_properties([property], run.calls.model, trace.model))


def _violation_status(trace: Trace, run: Run, found: _ReplayState) -> str:
    if trace.violation is None:
        return "none recorded"
    if not found.finished:
        return "not judged"
    property = trace.violation.property
    if property in DELIVERY_STEP_PROPERTIES or property in CLAIMS:
        return "there" if property in found.violated else "gone"
    broken = found.is_state_violated
    if broken is not None and trace.loop is not None:
        broken = found.loop.is_fair_violation(run) if property in LIVENESS else None
    return "not judged" if broken is None else "there" if broken else "gone"


def _build_result(trace: Trace, found: _ReplayState, violation: str, is_changed: bool) -> ReplayResult:
    is_same = found.difference is None
    if is_same and not trace.steps:
        text = "the same initial states; the trace has no steps, so nothing else was compared"
    elif is_same:
        steps = pluralize(len(trace.steps), "step")
        text = f"the same: all {steps} give the recorded packets, deliveries, waits and states"
    else:
        label = f"step {found.step} ({trace.steps[found.step - 1].label})" if found.step else "the start"
        text = f"different from {label} on: {found.difference}"
        text += (
            f"; the {'program' if trace.program else 'model'} was changed since the run was recorded"
            if is_changed
            else ""
        )
    if trace.violation is not None:
        property = printable(trace.violation.property)
        text += {
            "there": f"; {property} is still violated",
            "gone": f"; {property} is not violated in this run",
            "not judged": f"; {property} could not be judged on this run",
        }[violation]
    code = HOLDS if is_same and violation != "gone" else VIOLATED
    return ReplayResult(is_same, len(trace.steps), found.step, found.difference, violation, text, code)
