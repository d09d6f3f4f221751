"""Export a trace as a short Python script that replays the run.

For a built-in property, the script asserts that the violation still occurs. For a user's property it is a test, which
asserts the property: it fails until the model is repaired.

The script uses precede's interpreter, `Run`, in which `run.undelivered() and not run.moves()` is a deadlock.
"""

from __future__ import annotations

from pathlib import Path

from precede.checker.core.bounds import Bounds
from precede.checker.core.property_records import DELIVERY, RECORDS
from precede.checker.core.result import Event, FaultEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics.violations import DELIVERY_STEP_PROPERTIES
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import printable
from precede.checker.papers.properties import CLAIMS
from precede.checker.search.directed.scenario_export import reading_arguments, setting_arguments
from precede.checker.support.errors import UsageError
from precede.models.catalog import CATALOG
from precede.models.references import split_file_reference
from precede.models.wrapped import WRAPPERS

_TEMPLATE = '''"""{title}

{steps}{violation}
"""

from precede.scripting import (
{imports}
)
{more}
bounds = {bounds}
model = load_model({model!r}, {readings!r}, {settings!r})
run = Run(ModelCalls(model, bounds), bounds{scenario})
schedule = [
{schedule}
]
'''
_IMPORTS = ("Bounds", "ModelCalls", "Monitor", "Run", "describe", "load_model", "select_properties")

# `wrong` collects the properties that have been violated so far.
_REPLAY = """
monitor = Monitor(select_properties({monitored!r}, model.model, {model!r}))
wrong = set(monitor.wrong_at_start(run))
for number, event in enumerate(schedule, 1):
    before = dict(run.locals)
    taken = run.apply(event)
    wrong |= monitor.wrong_after(run, before, taken)
    print(number, describe(event, taken.message, taken.called), "| delivers", [m[:2] for m in taken.delivered])
{stuck}for process, state in run.states.items():
    print("process", process, format_record(encode(state)))
"""
_REPLAY_IMPORTS = ("encode", "format_record")

_TEST = '''MAX_FURTHER_STEPS = 1000


def list_events(run):
    """Yield the recorded events, and then those that end the run: a repaired model may need other or more steps."""
    yield from schedule
    for _ in range(MAX_FURTHER_STEPS):
        events = (*run.enabled_receives(), *run.forced_internals(), *run.enabled_joints())
        if not events:
            return
        yield events[0]


def test_property():
    name = {property!r}
    monitor = Monitor(select_properties([name], model.model, {model!r}))
    assert not monitor.wrong_at_start(run), f"{{name}} is violated at the start"
    for event in list_events(run):
        before = dict(run.locals)
        try:
            taken = run.apply(event)
        except ImpossibleStep as error:
            print("skipped:", error)
            continue
        print(describe(event, taken.message, taken.called), "| delivers", [m[:2] for m in taken.delivered])
        assert not monitor.wrong_after(run, before, taken), f"{{name}} is violated"
    assert monitor.evaluated, f"{{name}} was never evaluated in this run"


if __name__ == "__main__":
    test_property()
'''
_TEST_IMPORTS = ("ImpossibleStep",)


def to_python(trace: Trace, model: str | None = None, property: str | None = None) -> str:
    """Return the script. `property` names the user's violated property, unless that is in the model's file.

    Raises UsageError for a program's trace, or a user's model not named in `model`.
    """
    if trace.program:
        raise UsageError("the trace is of a program: `precede trace replay FILE --program COMMAND` replays it")
    # A built-in model may be named with a layer around it, as in "name@wrapper".
    base, _, wrapper = trace.model.partition("@")
    if model is None and (base not in CATALOG or (wrapper and wrapper not in WRAPPERS)):
        raise UsageError(
            f"the trace is of {printable(trace.model)[:200]!r}, which is not a built-in model; the script would "
            "execute it, so name it yourself: --model path/to/file.py:Class"
        )
    about_violation = ""
    if violation := trace.violation:
        about_violation = f". {_docstring_safe(violation.property)}: {_docstring_safe(violation.explanation)}"
    tested = _find_user_property(trace, model, property)
    imports = {*_IMPORTS, *(_TEST_IMPORTS if tested else _REPLAY_IMPORTS)}
    imports |= {type(event).__name__ for event in trace.schedule}
    if trace.scenario:
        imports.add("parse_scenario")
    text = _TEMPLATE.format(
        title=_docstring_safe(trace.title or trace.model),
        steps=f"{len(trace.steps)} steps, found by {_docstring_safe(trace.source)}",
        violation=about_violation,
        imports="\n".join(f"    {name}," for name in sorted(imports)),
        more=_scenario_source(trace),
        bounds=_bounds_source(trace.bounds),
        model=model or trace.model,
        readings=reading_arguments(trace),
        settings=setting_arguments(trace),
        scenario=", scenario" if trace.scenario else "",
        schedule="\n".join(f"    {_event_source(event)}," for event in trace.schedule),
    )
    if tested:
        return text + _TEST.format(property=tested, model=model or trace.model)
    monitored = list(dict.fromkeys([*DELIVERY_STEP_PROPERTIES, *_monitored_properties(trace)]))
    text += _REPLAY.format(stuck=_deadlock_assertion(trace), monitored=monitored, model=model or trace.model)
    return text + _final_assertions(trace)


def explain_missing_assertion(trace: Trace, model: str | None, property: str | None) -> str | None:
    """Return why the script of `to_python` asserts nothing about the trace's violation; None if it does."""
    if _find_user_property(trace, model, property) or _final_assertions(trace) or _deadlock_assertion(trace):
        return None
    if trace.loop is not None:
        return "the violation is an infinite run"
    if trace.failing_step:
        return "the script ends before the step in which the model fails"
    return "a trace must not decide which file is run, so name the property yourself: --property FILE.py:FUNCTION"


def _find_user_property(trace: Trace, model: str | None, property: str | None) -> str | None:
    """Return the property to test. The trace's own word counts only for the file that the user has named as `model`."""
    if property is not None:
        if trace.violation is None or trace.violation.property in (*RECORDS, *CLAIMS):
            raise UsageError("--property: this run violates no property of your own")
        if not split_file_reference(property):
            raise UsageError(f"--property {property}: give it as path/to/file.py:function")
        return property
    violated = split_file_reference(trace.violation.property) if trace.violation else None
    named, recorded = split_file_reference(model or ""), split_file_reference(trace.model)
    if violated and named and Path(violated[0]) in (Path(named[0]), recorded and Path(recorded[0])):
        return f"{named[0]}:{violated[1]}"
    return None


def _monitored_properties(trace: Trace) -> list[str]:
    """Return the violated property if the script monitors it after each step. This excludes infinite runs, a user's
    property, and a failure in the step after the last."""
    property = trace.violation.property if trace.violation else None
    built_in = {*RECORDS, *CLAIMS} - {DELIVERY.name}  # the script asserts that one itself
    return [property] if trace.loop is None and not trace.failing_step and property in built_in else []


def _deadlock_assertion(trace: Trace) -> str:
    """Return the loop's assertion for a deadlock that occurs before the end of the run, if any."""
    if trace.violation is None or trace.violation.property != DELIVERY.name or trace.violation.step is None:
        return ""
    return f"    assert number != {trace.violation.step} or (run.undelivered() and not run.moves())\n"


def _final_assertions(trace: Trace) -> str:
    if trace.violation is not None and trace.violation.property == DELIVERY.name and trace.loop is None:
        return "assert run.undelivered() and not run.moves()\n" if trace.violation.step is None else ""
    return "".join(f"assert {property!r} in wrong\n" for property in _monitored_properties(trace))


def _scenario_source(trace: Trace) -> str:
    if trace.scenario is None:
        return ""
    name, text = trace.scenario
    return f"\nscenario = parse_scenario({text!r}, {printable(name)!r})"


def _bounds_source(bounds: Bounds) -> str:
    defaults, always = vars(Bounds()), ("processes", "sends")
    fields = {name: value for name, value in vars(bounds).items() if value != defaults[name] or name in always}
    return f"Bounds({', '.join(f'{name}={_value_source(value)}' for name, value in fields.items())})"


def _event_source(event: Event) -> str:
    if isinstance(event, SendEvent):
        more = f", {event.alternative}" if event.alternative else ""
        return f"SendEvent({event.process}, {_value_source(event.dests)}{more})"
    arguments = _arguments(event) if isinstance(event, ReceiveEvent | FaultEvent) else list(map(repr, event))
    return f"{type(event).__name__}({', '.join(arguments)})"


def _arguments(event: ReceiveEvent | FaultEvent) -> list[str]:
    """Return the event's arguments as source code, omitting trailing defaults."""
    fields, defaults = list(event._fields), event._field_defaults
    while fields[-1] in defaults and getattr(event, fields[-1]) == defaults[fields[-1]]:
        fields.pop()
    return [repr(getattr(event, field)) for field in fields]


def _value_source(value: object) -> str:
    if isinstance(value, frozenset):
        return f"frozenset({{{', '.join(map(repr, sorted(value)))}}})" if value else "frozenset()"
    if isinstance(value, tuple):
        return f"({''.join(f'{_value_source(part)}, ' for part in value)})"
    return repr(value)


def _docstring_safe(text: str) -> str:
    return printable(text).replace("\\", "/").replace('"', "'")[:500]
