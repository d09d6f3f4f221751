"""Records a trace by executing a schedule on the reference interpreter, `Run`.

A search finds only the events of a counterexample. Executing them again in plain Python gives all states and packets,
and confirms that the run is possible. These values are encoded as JSON data, so that a trace needs no model to be read.

The encoding keeps only those names of the user's `classes` without which different values would look alike: `Ack(1)`
and `Nack(1)`, two named tuples with one field `number`, are both {"number": 1}.
"""

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from itertools import chain
from types import NoneType

from precede.checker.imports.scope import enter_scope
from precede.checker.support.errors import ConfigurationError, ModelError
from precede.checker.support.version import TOOL
from precede.models import Model, State
from ..bounds import Bounds
from ..identity import shape_of
from ..loading.digest import model_digest
from ..loading.user_code import format_exception
from ..model_calls import ModelCalls
from ..model_calls.values import named_fields
from ..packet_sizes import read_declared_size
from ..properties import UserProperty
from ..report_limit import ReportTimeIsUp, optional_report_part
from ..result import Counterexample, Schedule
from ..scenario import Scenario
from ..semantics import Run, StepTaken, Transit
from ..semantics.event_text import DisplayNames
from .data import MAX_STEPS, FailingStep, Trace, TracePacket, TraceState, TraceStep, Violation, Waiting
from .signals import classes_as_kinds
from .values import Value, class_name, encode, format_value, shorten

MAX_ERROR_LENGTH = 200
_PLAIN = (NoneType, bool, int, tuple, frozenset, str, float)
"""Of classes that look alike, the one that comes first here is stored without its name."""


def record_trace(
    calls: ModelCalls,
    bounds: Bounds,
    schedule: Schedule,
    *,
    property: str | None = None,
    witness: Counterexample | None = None,
    failing_step: FailingStep | None = None,
    scenario: Scenario | None = None,
    source: str = "precede check",
    classes: frozenset[str] | None = None,
    explain: bool = True,
    checked: Sequence[str | UserProperty] = (),
) -> Trace:
    """Execute `schedule` and record it.

    `property` and `witness` say what the run violates; without `property` the trace has no violation. `failing_step` is
    a next step in which the model raises an exception.
    Raises ImpossibleStep where the schedule is not a run, ModelError where the model fails, ConfigurationError for a
    run of more than `MAX_STEPS` steps. `classes` are the class names to store; by default the ambiguous ones.
    Without `explain`, the counterexample of a user's model gets no explanation and no listing, which is far cheaper.
    A user's own property is explained only if it is among the properties `checked`.
    """
    if len(schedule) > MAX_STEPS:
        raise ConfigurationError(
            f"a run of {len(schedule)} steps is too long for a trace; at most {MAX_STEPS} are kept"
        )
    # Execute the whole run first: which class names must be stored depends on all its values.
    run = Run(calls, bounds, scenario)
    start = run.branch()  # the explanation repeats the run from here
    initial = list(run.states.values())
    steps = list(map(run.apply, schedule))
    states = [initial, *([state for _, state in step.states] for step in steps)]
    is_user_model = not (calls.loaded.built_in or calls.program)
    if classes is None:
        classes = _choose_class_names(states, steps) if is_user_model else frozenset()
    names = DisplayNames(messages={m.id: m.name for m in scenario.messages} if scenario else {})
    violation = None
    if property is not None and witness is not None:
        explanation = names.reworded(witness.explanation)
        violation = Violation(property, explanation, witness.process, witness.message, witness.before, witness.loop)
        if 0 < len(witness.schedule) < len(schedule):  # the run goes on after its violation
            violation = replace(violation, step=len(witness.schedule))
        if failing_step is not None:
            violation = replace(violation, failing_step=failing_step._replace(label=names.reworded(failing_step.label)))
    elif property is not None:
        violation = Violation(property, "")
    trace = Trace(
        tool=TOOL,
        source=source,
        model=calls.loaded.name,
        title=calls.model.title,
        readings=dict(sorted(calls.loaded.readings.items())),  # sorted, so that the same run gives the same bytes
        bounds=bounds,
        scenario=None if scenario is None else (scenario.name, scenario.text),
        violation=violation,
        names=names,
        initial=tuple(encode(state, classes=classes) for state in initial),
        steps=tuple(record_step(calls.model, step, classes) for step in steps),
        program=calls.program.record(states) if calls.program else None,
        digest=model_digest(calls.model),
        settings=_record_settings(calls),
    )
    own = {item.name: item for item in checked if isinstance(item, UserProperty) and item.words is not None}
    return explain_trace(trace, start, steps, own.get(property or "")) if explain else trace


def explain_trace(trace: Trace, start: Run, steps: Sequence[StepTaken], item: UserProperty | None = None) -> Trace:
    """Add the explanation and the listing to the counterexample of a user's model, which took `steps` from `start`.

    A built-in model gets them if it violates the user's property `item`.
    If that fails, the trace gets an `explanation_error` instead.
    """
    if trace.violation is None or (start.calls.loaded.built_in and item is None) or start.calls.program:
        return trace
    from ..explanation.failing_call import add_failing_call
    from ..explanation.reasons import add_explanations  # most traces are of built-in models, and need no probes

    try:
        with optional_report_part(), enter_scope(start.calls.loaded.scope):
            trace = add_explanations(trace, start, steps, item)
            return add_failing_call(trace, start) if trace.failing_step else trace
    except ReportTimeIsUp as reason:
        return replace(trace, explanation_error=str(reason))
    except Exception as error:  # it inspects the user's values, and no failure of that may cost the verdict
        return replace(trace, explanation_error=shorten(format_exception(error), MAX_ERROR_LENGTH))


def _choose_class_names(states: list[list[State]], steps: list[StepTaken]) -> frozenset[str]:
    """Return the names of the classes that would look alike, or that tell the kind of a signal, as `Ack` does."""
    transits = [transit for step in steps for transit in step.transmitted]
    ambiguous = find_ambiguous_classes(chain(*states, (transit.packet.control for transit in transits)))
    return ambiguous | classes_as_kinds(transit.packet.control for transit in transits if transit.message is None)


def record_step(model: Model, taken: StepTaken, classes: frozenset[str] = frozenset()) -> TraceStep:
    """Convert an executed step to a step of a trace, whose values carry the class names in `classes`."""
    if not isinstance(taken.called, str):
        raise ModelError(f"{type(model).__name__} calls a step {taken.called!r}: give a string as its name")
    packets = tuple(_record_packet(model, t, t.number in taken.met, classes) for t in taken.transmitted)
    states = tuple(TraceState(p, encode(state, classes=classes), p in taken.down) for p, state in taken.states)
    return TraceStep(
        event=taken.event,
        message=taken.message,
        taken=taken.taken.number if taken.taken else None,  # the packet that the step has taken
        called=taken.called,
        packets=packets,
        delivered=tuple(((m.sender, m.number), process) for m, process in taken.deliveries),
        waiting=tuple(Waiting(t.number, *t.copy) for t in taken.waiting),
        held=taken.held,
        states=states,
        cut=tuple(transit.number for transit in taken.cut),
        atomic=taken.is_atomic,
    )


def _record_packet(model: Model, transit: Transit, is_rendezvous: bool, classes: frozenset[str]) -> TracePacket:
    packet = transit.packet
    return TracePacket(
        number=transit.number,
        sender=packet.sender,
        to=packet.to,
        message=transit.message,
        control=encode(packet.control, classes=classes),
        units=read_declared_size(model, "units", packet),
        bytes=read_declared_size(model, "bytes", packet),
        met=is_rendezvous,
        carries=tuple(sorted(sent.id for sent in transit.carried)),
    )


def _record_settings(calls: ModelCalls) -> dict[str, Value]:
    """Return the model's parameters, encoded. A wrapper has none itself, but they may be set for the model inside."""
    values = calls.loaded.settings | {name: getattr(calls.model, name) for name in type(calls.model).parameters()}
    return {name: encode(values[name]) for name in sorted(values)}


def find_ambiguous_classes(values: Iterable[object]) -> frozenset[str]:
    """Return the names that `encode` needs to tell apart the classes in these states and control information.

    Classes are ambiguous if they have the same field names, or if two of their values are shown by the same text.
    Precede's own classes, dicts and sets are never named, nor is the first of `_PLAIN` among those that look alike.
    Lists, deques and the classes of other mutable objects are always named.
    """
    alike: defaultdict[object, set[type]] = defaultdict(set)  # by their field names, and by their text
    ambiguous: set[type] = set()
    for value, depth in _walk(values):
        named = named_fields(value)
        if type(value) in (list, deque) or (named and shape_of(type(value)).is_mutable):
            ambiguous.add(type(value))
        elif named:
            alike[tuple(named)].add(type(value))
        encoded = encode(value, depth)
        shows_field_names = named and depth == 0
        if not shows_field_names and not isinstance(value, list | deque | set | dict):
            is_whole = isinstance(encoded, float) and encoded.is_integer()  # most readers of JSON take 1.0 for 1
            alike[format_value(int(encoded) if is_whole else encoded)].add(type(value))
    for kinds in alike.values():
        if len(kinds) > 1:
            unnamed = next((kind for kind in _PLAIN if kind in kinds), None)
            ambiguous |= kinds - {unnamed}
    return frozenset(class_name(kind) for kind in ambiguous if not kind.__module__.startswith("precede."))


def _walk(values: Iterable[object]) -> Iterator[tuple[object, int]]:
    """Yield the values and all their parts, level by level, each with its depth."""
    level, depth = list(values), 0
    while level:
        inner: list[object] = []
        # Successive states share most of their parts, so each object is visited once in a level. It is told by its
        # address, since it need not be hashable.
        for value in {id(value): value for value in level}.values():
            yield value, depth
            if named := named_fields(value):
                inner += named.values()
            elif isinstance(value, tuple | list | deque | Set | Mapping):
                inner += value.items() if isinstance(value, Mapping) else value
        level, depth = inner, depth + 1
