"""Replays a trace with the current model: does the model behave the same, and is the violation still there?

This is `precede trace replay`. Each recorded event is executed on a `Run`, encoded as the recorder would encode it, and
compared with the recorded step. Meanwhile the violated property is evaluated again.
"""

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, fields, replace
from typing import Any

from precede.checker.support.answer_limit import DEFAULT_ANSWER_LIMIT, get_answer_limit
from precede.checker.support.errors import (
    VIOLATED,
    ConfigurationError,
    ModelError,
    SpecificationError,
    UsageError,
)
from precede.checker.support.formats import REPLAY
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict
from precede.models.catalog import CATALOG
from precede.models.wrapped import wrapped
from ..claims import load_claims
from ..explanation.reasons import add_explanations
from ..external import NO_FAILURE, PROGRAM_MODEL_NAME, ExternalProgram
from ..job_result import JobResult
from ..loading import LoadedModel, load_model
from ..loading.digest import is_known_to_differ
from ..loading.model_frames import limit_model_calls
from ..loading.prints import redirect_stdout_to_stderr
from ..loading.user_code import format_exception, raise_if_stop
from ..model_calls import ModelCalls
from ..properties import LIVENESS, select_properties
from ..property_records import violation_exit_code
from ..result import Event
from ..scenario import parse_scenario
from ..semantics import HELD_BACK, ImpossibleStep, Run
from ..semantics.monitor import Monitor
from ..semantics.violations import DELIVERY_STEP_PROPERTIES, LoopMonitor, is_violated_in_state
from .data import Trace
from .recorder import record_step
from .regression import NotRepaired, assert_holds, list_tested_events, name_tested_property
from .step_differences import describe_state_difference, describe_step_difference
from .values import Value, encode, is_same_value, printable

_BUILT_IN_NAME = re.compile(r"([a-z0-9-]+)(@[a-z-]+)?")
_NOT_JUDGED = "could not be evaluated on this run"


@dataclass(frozen=True)
class ReplayResult(JobResult):
    """The comparison of a replay with its trace.

    `same`: every step was enabled and gave the same packets, deliveries, waits and state. `step` is the number of the
    first step that differs (0: an initial state), and `difference` describes it. `violation` is the status of the
    recorded violation: "there", "gone", "not judged" (a user property, or a run that could not be finished) or "none
    recorded".
    """

    same: bool
    steps: int
    step: int | None
    difference: str | None
    violation: str
    explanation: str
    trace = None

    @property
    def verdict(self) -> str:
        """`agree` if the model still does what the trace says, with its violation; otherwise `disagree`."""
        return Verdict.AGREE if self.same and self.violation != "gone" else Verdict.DISAGREE

    @property
    def failure_codes(self) -> list[int]:
        """12: a different run is no disagreement of two checkers."""
        return [VIOLATED]

    def lines(self) -> list[str]:
        """Return the explanation."""
        return [self.explanation]

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede trace replay --json`."""
        values = {field.name: getattr(self, field.name) for field in fields(ReplayResult)}
        return REPLAY.document(**values, exit_code=self.exit_code, restrictions=[])


@dataclass(frozen=True, repr=False)
class RegressionResult(ReplayResult):
    """A replay as a regression test. `broken` is the property that the repair violates in place of the recorded one."""

    outcome: Verdict = Verdict.INCOMPLETE
    broken: str | None = None

    @classmethod
    def extend(cls, result: ReplayResult, outcome: Verdict, clause: str, broken: str | None = None) -> RegressionResult:
        """Return a replay with the verdict of the test, which `clause` explains."""
        explained = replace(result, explanation=result.explanation + clause)
        return cls(**asdict(explained), outcome=outcome, broken=broken)

    @classmethod
    def from_replay(cls, result: ReplayResult) -> RegressionResult:
        """Decide the test by the replay alone, for a run that cannot be continued or a property that is not named."""
        if result.violation != "not judged":
            return cls.extend(result, Verdict.HOLDS if result.violation == "gone" else Verdict.VIOLATED, "")
        if result.same:
            return cls.extend(result, Verdict.VIOLATED, ", but the run that violated it is unchanged")
        return cls.extend(result, Verdict.INCOMPLETE, "; run `precede check` again")

    @classmethod
    def from_failure(cls, result: ReplayResult, failure: NotRepaired, tested: str) -> RegressionResult:
        """Decide the test of a property by what has gone wrong when the run went on."""
        outcome = Verdict.VIOLATED if failure.property else Verdict.INCOMPLETE
        clause = f"; but if the run goes to its end, {printable(str(failure))}"
        return cls.extend(result, outcome, clause, None if failure.property == tested else failure.property)

    @property
    def verdict(self) -> str:
        """`holds` if this one run no longer violates a property; otherwise `violated` or `incomplete`."""
        return self.outcome

    @property
    def failure_codes(self) -> list[int]:
        """12, unless the repair gets stuck."""
        return [violation_exit_code(self.broken)]


@dataclass
class _Findings:
    """The first difference and the violations that a replay has found so far.

    `finished` says that all steps were possible. `violated` names the properties that some step up to the recorded
    violation has violated. `loop` watches the repeated steps, if there are any.
    """

    loop: LoopMonitor
    step: int | None = None
    difference: str | None = None
    finished: bool = True
    violated: frozenset[str] = frozenset()
    is_state_violated: bool | None = None
    """Whether the recorded property is violated in the state where the trace says so; None if a state cannot tell."""
    error: str | None = None
    """The error of the model in the step in which it has failed before. `is_error_gone`: that call now returns."""
    is_error_gone: bool = False

    def note_difference(self, step: int, difference: str | None) -> None:
        """Record a difference, unless it is None or an earlier one is recorded."""
        if difference is not None and self.difference is None:
            self.step, self.difference = step, difference


def replay(trace: Trace, model: str | ExternalProgram | LoadedModel | None = None) -> ReplayResult:
    """Execute `trace` again, with the built-in model that it names, or with the model that the user names.

    A trace file never causes code to be loaded: a trace of a user's own model needs `model`, path/to/file.py:Class.
    Raises UsageError without it, and whatever loading the model or parsing the scenario raises.
    """
    loaded = model if isinstance(model, LoadedModel) else load_trace_model(trace, model)
    with limit_model_calls(_choose_answer_limit(trace)):
        run = start_run(trace, ModelCalls(loaded, trace.bounds))
        found = _replay_and_compare(trace, run)
        if found.finished and trace.failing_step and trace.failing_step.event is not None:
            _retry_failing_step(trace.failing_step.event, run, found)
        status = _violation_status(trace, run, found)
    return _build_result(trace, found, status, is_known_to_differ(loaded.model, trace.digest))


def judge_repair(trace: Trace, model: str | ExternalProgram | None) -> RegressionResult:
    """Replay a counterexample, and test the model on it as the exported test does. Raises as `replay` does."""
    assert trace.violation is not None
    loaded = load_trace_model(trace, model)
    result = replay(trace, loaded)
    tested = name_tested_property(trace, model)
    lacks_step = trace.failing_step is not None and trace.failing_step.event is None
    if tested is None or lacks_step or result.violation == "there":
        return RegressionResult.from_replay(result)
    # The replay gives up where the run differs, and on a user's property. The test goes on.
    name = printable(trace.violation.property)
    result = replace(result, explanation=result.explanation.removesuffix(f"; {name} {_NOT_JUDGED}"))
    with limit_model_calls(_choose_answer_limit(trace)):
        run = start_run(trace, ModelCalls(loaded, trace.bounds))
        try:
            assert_holds(run, list_tested_events(trace), tested, trace.loop, log=lambda line: None)
        except NotRepaired as failure:
            return RegressionResult.from_failure(result, failure, tested)
    clause = "" if result.violation == "gone" else f"; the run goes to its end, and does not violate {name}"
    return RegressionResult.extend(replace(result, violation="gone"), Verdict.HOLDS, clause)


def replay_for_explanations(trace: Trace) -> Trace:
    """Execute the run of a built-in model again, and add its explanations. Add none if the run has changed."""
    loaded, classes = load_trace_model(trace), trace.stored_classes()
    run = start_run(trace, ModelCalls(loaded, trace.bounds))
    start, steps = run.branch(), list(map(run.apply, trace.schedule))
    replayed = (record_step(run.calls.model, step, classes) for step in steps)
    return trace if any(map(describe_step_difference, trace.steps, replayed)) else add_explanations(trace, start, steps)


def _choose_answer_limit(trace: Trace) -> float | None:
    """Return the limit at which the trace's call was stopped, if it is lower than the default and the user set none."""
    recorded = trace.failure.stopped_after if trace.failure else None
    is_default = get_answer_limit() in (None, DEFAULT_ANSWER_LIMIT)
    return min(recorded, DEFAULT_ANSWER_LIMIT) if recorded and is_default else None


def _retry_failing_step(event: Event, run: Run, found: _Findings) -> None:
    """Take the step in which the model has failed, and note whether it still does."""
    try:
        with run.calls.endless_calls.with_full_limit():
            run.branch().take(event)
    except ModelError as error:
        found.error = str(error)
    except ImpossibleStep as error:
        found.is_error_gone = error.reason == HELD_BACK
    else:
        found.is_error_gone = True


def start_run(trace: Trace, calls: ModelCalls) -> Run:
    """Return the run of a trace before its first step. Raises UsageError for an excerpt."""
    trace.require_all_steps()
    scenario = None
    if trace.scenario is not None:
        name, text = trace.scenario
        scenario = parse_scenario(text, printable(name))
    return Run(calls, trace.bounds, scenario)


def load_trace_model(trace: Trace, model: str | ExternalProgram | None = None) -> LoadedModel:
    """Load the model of a trace with its readings and parameters. `model`, if given, overrides the trace's name.

    Raises UsageError if that would run a file or a command that only the trace names.
    """
    if trace.is_of_replicas:
        raise UsageError("this needs a model, but the trace is of replicas")
    if trace.program is not None:
        if not isinstance(model, ExternalProgram):
            raise UsageError(
                f"the trace is of the program {printable(trace.program.command)[:200]!r}; a program is not run because "
                "a file names it: give --program COMMAND"
            )
        expects_failure = trace.violation is not None and trace.violation.property == NO_FAILURE
        return load_model(model.prepare_replay(trace.program, expects_failure))
    if trace.model == PROGRAM_MODEL_NAME:
        raise UsageError("the run is that of a program, but this file lacks its answers: use the original trace")
    if isinstance(model, ExternalProgram):
        raise UsageError(f"--program: the trace is of {printable(trace.model)[:200]!r}, not of a program")
    if model is None and trace.sides:
        raise UsageError("this needs a run of one model, but the trace is a comparison of two")
    name = _BUILT_IN_NAME.fullmatch(trace.model)
    if model is None and not (name and name[1] in CATALOG):
        raise UsageError(
            f"the trace is of a model of your own, {printable(trace.model)[:200]!r}; code is not run because a file "
            "names it: give --model path/to/file.py:Class, or in Python model=Class"
        )
    readings = [f"{id}{letter}" for id, letter in trace.readings.items()]
    loaded = load_model(model or trace.model, readings)
    base, _, wrapper = loaded.name.partition("@")
    if loaded.built_in and wrapper:  # the parameters are those of the model inside the wrapper
        inner = with_settings(load_model(base, readings), trace.settings)
        return replace(loaded, model=wrapped(inner.model, wrapper), settings=inner.settings)
    return with_settings(loaded, trace.settings)


def _replay_and_compare(trace: Trace, run: Run) -> _Findings:
    """Execute the steps of `trace` on `run`, and collect the first difference and the violated properties."""
    property = trace.violation.property if trace.violation else ""
    found, classes = _Findings(LoopMonitor(property)), trace.stored_classes()
    for process, recorded in enumerate(trace.initial, 1):
        now = encode(run.locals[process].state, classes=classes)
        if not is_same_value(now, recorded):
            difference = describe_state_difference(recorded, now, trace.first_index)
            found.note_difference(0, f"the initial state of process {process}: {difference}")
    is_monitored = trace.violation is not None and _needs_monitor(trace, property)
    monitor = Monitor(select_properties([property], run.calls.model, trace.model) if is_monitored else ())
    found.violated = monitor.wrong_at_start(run)
    found.is_state_violated = is_violated_in_state(run, property)
    if trace.loop == 0:
        found.loop.observe(run, taken=None)
    for number, old in enumerate(trace.steps, 1):
        before = dict(run.locals)
        try:
            step = run.apply(old.event)
        except ImpossibleStep as error:
            found.note_difference(number, str(error))
            found.finished = False
            return found
        if number <= trace.violated_after:
            found.violated |= step.wrong | monitor.wrong_after(run, before, step)
            found.is_state_violated = is_violated_in_state(run, property) if number == trace.violated_after else None
        if trace.loop is not None and number >= trace.loop:
            found.loop.observe(run, step if number > trace.loop else None)
        new = record_step(run.calls.model, step, classes)
        found.note_difference(number, describe_step_difference(old, new, trace.first_index))
    return found


def _needs_monitor(trace: Trace, property: str) -> bool:
    """Return whether the property is a paper's claim, or says that a program does not fail."""
    return property in load_claims() or (trace.program is not None and property == NO_FAILURE)


def _violation_status(trace: Trace, run: Run, found: _Findings) -> str:
    """Return `ReplayResult.violation`. A property is evaluated on steps, on the violating state, or on the loop."""
    if trace.violation is None:
        return "none recorded"
    if not found.finished:
        return "not judged"
    if found.error or found.is_error_gone:
        return "there" if found.error else "gone"
    property = trace.violation.property
    if property in DELIVERY_STEP_PROPERTIES or _needs_monitor(trace, property):
        return "there" if property in found.violated else "gone"
    is_violated = found.is_state_violated
    if is_violated is not None and trace.loop is not None:
        is_violated = found.loop.is_fair_violation(run) if property in LIVENESS else None
    return {True: "there", False: "gone", None: "not judged"}[is_violated]


def _build_result(trace: Trace, found: _Findings, violation: str, is_changed: bool) -> ReplayResult:
    """Word the outcome. `is_changed` says that the model's source differs from the recorded one."""
    is_same = found.difference is None
    if is_same and not trace.steps:
        text = "the same initial states; the trace has no steps, so nothing else was compared"
    elif is_same:
        steps = counted(len(trace.steps), "step")
        text = f"the same: all {steps} give the recorded packets, deliveries, waits and states"
    else:
        label = f"step {found.step} ({trace.steps[found.step - 1].label})" if found.step else "the start"
        text = f"different from {label} on: {found.difference}"
        if is_changed:
            text += f"; the {'program' if trace.program else 'model'} was changed since the run was recorded"
    if trace.violation is not None:
        text += describe_status(trace.violation.property, violation)
    if found.error:
        text += f" in step {len(trace.steps) + 1}: {printable(found.error)}"
    return ReplayResult(
        same=is_same,
        steps=len(trace.steps),
        step=found.step,
        difference=found.difference,
        violation=violation,
        explanation=text,
    )


def describe_status(property: str, violation: str) -> str:
    """Return the clause for a value of `ReplayResult.violation`."""
    phrases = {"there": "is still violated", "gone": "is not violated in this run", "not judged": _NOT_JUDGED}
    return f"; {printable(property)} {phrases[violation]}"


def _decode_setting(value: Value) -> Any:
    """Decode a parameter: an integer, or a list of sets of processes, each as {"set": [...]}."""
    if isinstance(value, list):
        return tuple(frozenset(group["set"]) for group in value)
    return value


def with_settings(loaded: LoadedModel, settings: Mapping[str, Value]) -> LoadedModel:
    """Return the model with the parameters of a trace applied; those that are no defaults become its `settings`.

    Raises ConfigurationError for an unknown parameter, and SpecificationError for a value that the model rejects.
    """
    known = type(loaded.model).parameters()
    for name in settings:
        if name not in known:
            hint = f"it has {', '.join(known)}" if known else "it has none"
            raise ConfigurationError(f"{loaded.name} has no parameter {printable(name)[:60]!r}; {hint}")
    values = {name: _decode_setting(value) for name, value in settings.items()}
    defaults = {name: parameter.default for name, (parameter, _) in known.items()}
    changed = {name: value for name, value in values.items() if value != defaults[name]}
    try:
        with redirect_stdout_to_stderr():
            return replace(loaded, model=replace(loaded.model, **values), settings=changed)
    except BaseException as error:
        raise_if_stop(error)
        reason = format_exception(error)
        raise SpecificationError(f"{loaded.name} refuses the settings of the trace: {reason}") from None
