"""Export a trace as a Python test, which replays the run and fails until the model is repaired."""

import textwrap

from precede.checker.core.bounds import Bounds
from precede.checker.core.external import NO_FAILURE
from precede.checker.core.result import Event, FaultEvent, ReceiveEvent, SendEvent
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.regression import list_tested_events, name_tested_property
from precede.checker.core.trace.values import printable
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
{data}


def test_run():
    model = load_model({model}, {readings!r}, {settings!r})
{test}


if __name__ == "__main__":
    test_run()
'''


def to_python(trace: Trace, model: str | None = None, property: str | None = None) -> str:
    """Return the test. `property` names the user's violated property, unless that is in the model's file.

    Raises UsageError for a program's trace, for a user's model or property that is not named, and for a failure whose
    step is not recorded.
    """
    if trace.program:
        raise UsageError("the trace is of a program: `precede trace replay FILE --program COMMAND` replays it")
    # A built-in model may be named with a layer around it, as in "name@wrapper".
    base, _, wrapper = trace.model.partition("@")
    if model is None and (base not in CATALOG or (wrapper and wrapper not in WRAPPERS)):
        raise UsageError(
            f"the trace is of {printable(trace.model)[:200]!r}, which is not a built-in model; the test would "
            "execute it, so name it yourself: --model path/to/file.py:Class"
        )
    about_violation = ""
    if violation := trace.violation:
        about_violation = f". {_docstring_safe(violation.property)}: {_docstring_safe(violation.explanation)}"
    tested = _choose_property(trace, model, property)
    if trace.failing_step and trace.failing_step.event is None:
        raise UsageError("this old trace lacks the step in which the model fails; write it again with `precede check`")
    data, test, imports = (_write_plan_test if trace.is_excerpt else _write_schedule_test)(trace, tested)
    imports |= {type(trace.bounds).__name__, "load_model"}
    if any(map(_is_file, (model, tested))):
        imports.add("locate")
    return _TEMPLATE.format(
        title=_docstring_safe(trace.title or trace.model),
        steps=f"{trace.count_steps()} steps, found by {_docstring_safe(trace.source)}",
        violation=about_violation,
        imports="\n".join(f"    {name}," for name in sorted(imports)),
        more=_scenario_source(trace),
        bounds=_bounds_source(trace.bounds),
        model=_reference_source(model or trace.model),
        readings=reading_arguments(trace),
        settings=setting_arguments(trace),
        data=data,
        test=textwrap.indent(test, "    "),
    )


def _write_schedule_test(trace: Trace, tested: str | None) -> tuple[str, str, set[str]]:
    """Return the statement that defines the run, those that test it, and the names that they use."""
    schedule = list_tested_events(trace)
    events = "".join(f"    {_event_source(event)},\n" for event in schedule)
    scenario, loop = ", scenario" if trace.scenario else "", "" if trace.loop is None else f", loop={trace.loop}"
    test = f"run = Run(ModelCalls(model, bounds), bounds{scenario})\n"
    test += f"assert_holds(run, schedule, {_reference_source(tested)}{loop}, log=print)"
    names = {"ModelCalls", "Run", "assert_holds", *(type(event).__name__ for event in schedule)}
    return f"schedule = [\n{events}]", test, names | ({"parse_scenario"} if trace.scenario else set())


def _write_plan_test(trace: Trace, tested: str | None) -> tuple[str, str, set[str]]:
    """Like `_write_schedule_test`, for an excerpt."""
    assert trace.plan is not None
    phases = "".join(f"    {phase!r},\n" for phase in trace.plan.phases)
    test = f"assert_plan_holds(model, bounds, Plan(bounds.processes, phases), {_reference_source(tested)})"
    names = {"Plan", "assert_plan_holds", *(name for name in ("Phase", "Send", "Hold", "Fault") if name in phases)}
    return f"phases = (\n{phases})", test, names


def _choose_property(trace: Trace, model: str | None, property: str | None) -> str | None:
    """Return the property to test: the violated one, or the `property` by which the user names it."""
    tested = name_tested_property(trace, model) if trace.violation else None
    if trace.violation is None or (tested and not _is_file(tested)):
        if property is not None:
            raise UsageError("--property: this run violates no property of your own")
        return tested
    if property is not None and not _is_file(property):
        raise UsageError(f"--property {property}: give it as path/to/file.py:function")
    if property or tested:
        return property or tested
    if (name := trace.violation.property) == NO_FAILURE:
        raise UsageError(
            "the error is not raised in a step; if it is in your property, give --property FILE.py:FUNCTION"
        )
    raise UsageError(
        f"the run violates your property {printable(name)[:200]!r}; the test would execute it, so name it yourself: "
        "--property FILE.py:FUNCTION"
    )


def _is_file(reference: str | None) -> bool:
    return split_file_reference(reference or "") is not None


def _reference_source(reference: str | None) -> str:
    return f"locate({reference!r}, __file__)" if _is_file(reference) else repr(reference)


def _scenario_source(trace: Trace) -> str:
    if trace.scenario is None:
        return ""
    name, text = trace.scenario
    return f"\nscenario = parse_scenario({text!r}, {printable(name)!r})"


def _bounds_source(bounds: Bounds) -> str:
    defaults, always = vars(Bounds()), ("processes", "sends")
    fields = {name: value for name, value in vars(bounds).items() if value != defaults[name] or name in always}
    arguments = ", ".join(f"{name}={_value_source(value)}" for name, value in fields.items())
    return f"{type(bounds).__name__}({arguments})"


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
