"""Turns the decoded JSON of an untrusted trace file into a `Trace`, checking every value before it is used.

The `MAX_*` limits only keep a damaged file from exhausting memory. A field that was added to the format later is read
only if it is present. `n` is the number of processes throughout.
"""

from typing import Any

from precede.checker.support.errors import PrecedeError
from precede.checker.support.formats import TRACE
from precede.models import Message
from ..bounds import BOUND_FLAGS, MAX_FAULTS, MAX_OPERATIONS, Bounds, LongBounds, ReplicaBounds
from ..causal_past import MessageId
from ..external import BATCH_RULES, MAX_TIMERS, Exchange, Recording
from ..result import Event, FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from ..semantics.event_text import NO_NAMES, DisplayNames
from ..semantics.system import FAULT_KINDS
from . import legacy_text, version_1
from .consistency import check_consistency
from .data import (
    MAX_STEPS,
    Delivery,
    Example,
    FailingStep,
    Trace,
    TracePacket,
    TraceState,
    TraceStep,
    Violation,
    Waiting,
)
from .explanation_parser import parse_listing, parse_loss, parse_reasons
from .failure import parse_failure
from .fields import MAX_ALTERNATIVE, MAX_COPIES, JsonFields, TraceFormatError
from .plan import parse_plan
from .values import MAX_EXACT_INT, Value, is_set, printable

MAX_SENDS = 1_000_000
MAX_PACKETS = 10_000_000
MAX_GROUPS = 10_000
MAX_NAME_LENGTH = 200
STEP_KINDS = ("send", "receive", "internal", "joint", *FAULT_KINDS)


def parse_trace(document: object) -> Trace:
    """Validate decoded JSON and return the trace that it describes. Raises `TraceFormatError` with the location."""
    if not isinstance(document, dict) or document.get("format") != TRACE.name:
        raise TraceFormatError(f"not a precede trace: a trace is a JSON object with format {TRACE.name!r}")
    top = JsonFields(document, "")
    version = top.integer("version", 1, 2**31)
    if version > TRACE.version:
        raise TraceFormatError(
            f"trace version {version} is newer than this precede reads ({TRACE.version}); install a newer one"
        )
    if version == 1:
        document = version_1.convert_trace(document)
        top = JsonFields(document, "")
    is_excerpt = document.get("whole_steps") is not None
    bounds = _parse_bounds(top.object("bounds"), LongBounds if is_excerpt else Bounds)
    steps = top.objects("steps", MAX_STEPS)
    scenario = top.optional_object("scenario")
    # A field that was added to the format later may be missing or null, and then has its default.
    present = {name for name, value in document.items() if value is not None}
    size = bounds.processes, len(steps)
    trace = Trace(
        tool=top.string("tool"),
        source=top.string("source"),
        model=top.string("model"),
        title=top.string("title"),
        readings={k: top.object("readings").string(k) for k in top.object("readings").names()},
        bounds=bounds,
        scenario=None if scenario is None else (scenario.string("name"), scenario.string("text")),
        violation=_parse_violation(top, bounds),
        initial=_parse_initial_states(top, bounds),
        steps=tuple(_parse_step(step, bounds) for step in steps),
        settings=_parse_settings(top.object("settings")),
        digest=top.string("digest") if "digest" in present else None,
        program=_parse_program(top.object("program"), bounds, len(steps)) if "program" in present else None,
        names=_parse_display_names(top.object("names"), bounds.processes) if "names" in present else NO_NAMES,
        compared=tuple(top.integers("compared", 1, bounds.processes)) if "compared" in present else (),
        reasons=parse_reasons(top, *size) if "reasons" in present else (),
        removed_step=top.string("removed_step") if "removed_step" in present else None,
        sides=_parse_sides(top) if "sides" in present else None,
        lost_dependency=parse_loss(top.object("lost_dependency"), *size) if "lost_dependency" in present else None,
        listing=parse_listing(top.object("listing"), *size) if "listing" in present else None,
        explanation_error=top.string("explanation_error") if "explanation_error" in present else None,
        failure=parse_failure(top.object("failure")) if "failure" in present else None,
        example=Example(*map(top.object("example").string, Example._fields)) if "example" in present else None,
        plan=parse_plan(top, bounds.processes) if "plan" in present or is_excerpt else None,
        whole_steps=top.integer("whole_steps", 0, MAX_EXACT_INT) if is_excerpt else None,
    )
    check_consistency(trace)
    return legacy_text.fill_missing_fields(trace)


def _parse_bounds(fields: JsonFields, kind: type[Bounds]) -> Bounds:
    """Parse the bounds. Those with "operations" belong to a run of replicas of a data type, and have more fields."""
    processes = fields.integer("processes", 2, kind.max_processes)
    faults: dict[str, Any] = {
        name: fields.integer(name, 0, MAX_FAULTS) for name in ("duplicates", "losses", "crashes", "restarts")
    }
    groups = tuple(map(frozenset, fields.lists_of_integers("groups", MAX_GROUPS, 1, processes)))
    faults |= {name: fields.boolean(name) for name in BOUND_FLAGS if name in fields.names()}
    replica: dict[str, Any] = {}
    if "operations" in fields.names():
        replica["operations"] = tuple(map(printable, fields.strings("operations", MAX_OPERATIONS)))
        replica |= {name: fields.integer(name, 0, MAX_FAULTS) for name in ("writers", "reloads")}
        replica["jumps"] = fields.integer("jumps", 0, MAX_FAULTS) if "jumps" in fields.names() else 0
    try:
        return (ReplicaBounds if replica else kind)(
            processes=processes,
            sends=fields.integer("sends", 1, MAX_SENDS),
            sends_per_process=fields.optional_integer("sends_per_process", 1, MAX_SENDS),
            dests=fields.string("dests"),
            channel=fields.string("channel"),
            self_addressed=fields.string("self_addressed"),
            groups=groups,
            **faults,
            **replica,
        )
    except PrecedeError as error:
        raise TraceFormatError(f"bounds: {error}") from None


def _parse_settings(fields: JsonFields) -> dict[str, Any]:
    """Return the model's parameters, still encoded: integers, or sets of processes."""
    settings = {name: fields.value(name) for name in fields.names()}
    for name, value in settings.items():
        if not _is_setting(value):
            raise TraceFormatError(f"settings.{printable(name[:60])}: must be a whole number, or sets of processes")
    return settings


def _is_setting(value: Value) -> bool:
    is_sets = isinstance(value, list) and len(value) <= MAX_GROUPS and all(map(is_set, value))
    numbers = [value]  # a setting is an integer, or a list of sets of processes
    if is_sets:
        numbers = [number for part in value for number in part["set"]]
    # `type`, because a Boolean is an instance of int.
    return all(type(number) is int and abs(number) <= MAX_EXACT_INT for number in numbers)


def _parse_program(fields: JsonFields, bounds: Bounds, steps: int) -> Recording:
    """Parse the command of an external program, and its inputs and answers in a run of `steps` steps."""
    n = bounds.processes
    exchanges = tuple(
        Exchange(e.integer("step", 0, steps), e.integer("process", 1, n), e.string("input"), e.string("answer"))
        for e in fields.objects("exchanges", MAX_COPIES)
    )
    timers = fields.integer("timers", 0, MAX_TIMERS)
    batches = fields.choice("batches", BATCH_RULES) if "batches" in fields.names() else BATCH_RULES[0]
    is_atomic = "atomic" in fields.names() and fields.boolean("atomic")
    return Recording(fields.string("command"), fields.boolean("merge_states"), timers, exchanges, is_atomic, batches)


def _parse_display_names(fields: JsonFields, processes: int) -> DisplayNames:
    items = fields.objects("processes", processes)
    if items and [one.integer("process", 1, processes) for one in items] != list(range(1, processes + 1)):
        raise TraceFormatError(f"names.processes: must be empty, or hold the processes 1 to {processes}, in order")
    messages = {m.message("message", processes): _parse_display_name(m) for m in fields.objects("messages", MAX_COPIES)}
    return DisplayNames(tuple(map(_parse_display_name, items)), messages)


def _parse_display_name(fields: JsonFields) -> str:
    if not 0 < len(fields.string("name")) <= MAX_NAME_LENGTH:
        raise TraceFormatError(f"{fields.where}.name: must have 1 to {MAX_NAME_LENGTH} characters")
    return printable(fields.string("name"))


def _parse_violation(top: JsonFields, bounds: Bounds) -> Violation | None:
    fields = top.optional_object("violation")
    if fields is None:
        return None
    return Violation(
        property=fields.string("property"),
        explanation=fields.string("explanation"),
        process=fields.optional_integer("process", 1, bounds.processes),
        message=fields.optional_message("message", bounds.processes),
        before=fields.optional_message("before", bounds.processes),
        loop=fields.optional_integer("loop", 0, MAX_STEPS),
        step=fields.optional_integer("step", 1, MAX_STEPS) if "step" in fields.names() else None,
        failing_step=_parse_failing_step(fields, bounds) if "failing_step" in fields.names() else None,
        replica_error=fields.string("replica_error") if "replica_error" in fields.names() else None,
        about_last_step=fields.boolean("about_last_step") if "about_last_step" in fields.names() else None,
    )


def _parse_failing_step(violation: JsonFields, bounds: Bounds) -> FailingStep:
    fields, processes = violation.object("failing_step"), bounds.processes
    message, process = fields.optional_message("message", processes), fields.optional_integer("process", 1, processes)
    event = parse_event_record(fields.object("event"), message, processes) if "event" in fields.names() else None
    return FailingStep(fields.string("label"), message, process, event)


def parse_event_record(fields: JsonFields, message: MessageId | None, n: int) -> Event:
    """Parse an event among `n` processes. A receipt gets `message`. Raises TraceFormatError."""
    kind, alternative = fields.choice("kind", STEP_KINDS), fields.integer("alternative", 0, MAX_ALTERNATIVE)
    if kind == "joint":
        return JointEvent(alternative)
    process = fields.integer("process", 1, n)
    if kind == "internal":
        return InternalEvent(process, alternative)
    if kind == "send":
        return SendEvent(process, frozenset(fields.integers("dests", 1, n)), alternative)
    sender, place = fields.optional_integer("sender", 1, n), fields.integer("place", 0, MAX_COPIES)
    if kind == "receive":
        return ReceiveEvent(process, message, alternative, sender, place)
    return FaultEvent(kind, process, sender, place)


def _parse_sides(top: JsonFields) -> tuple[str, str]:
    """Parse the names of the two models in a trace of `precede compare`."""
    names = top.strings("sides", 2)
    if len(names) != 2:
        raise TraceFormatError("sides: must be the names of two models")
    return names[0], names[1]


def _parse_initial_states(top: JsonFields, bounds: Bounds) -> tuple[Any, ...]:
    entries = top.objects("initial", bounds.processes)
    if [f.integer("process", 1, bounds.processes) for f in entries] != list(range(1, bounds.processes + 1)):
        raise TraceFormatError(f"initial: must hold the processes 1 to {bounds.processes}, in order")
    return tuple(f.value("state") for f in entries)


def _parse_step(fields: JsonFields, bounds: Bounds) -> TraceStep:
    event, message = _parse_event(fields, bounds)
    number = fields.optional_integer("packet", 1, MAX_PACKETS)
    takes_packet = fields.string("kind") in ("receive", "duplicate", "lose")
    if (number is not None) != takes_packet:
        raise TraceFormatError(
            f"{fields.where}.packet: must name the packet of a step that takes one, and else be null"
        )
    n = bounds.processes

    def parse_deliveries(name: str) -> tuple[Delivery, ...]:
        return tuple((one.message("message", n), one.integer("at", 1, n)) for one in fields.objects(name, MAX_COPIES))

    def parse_waiting(one: JsonFields) -> Waiting:
        packet = one.integer("packet", 1, MAX_PACKETS)
        return Waiting(packet, one.optional_message("message", n), one.integer("at", 1, n))

    def parse_state(one: JsonFields) -> TraceState:
        return TraceState(one.integer("process", 1, n), one.value("state"), one.boolean("down"))

    return TraceStep(
        event=event,
        message=message,
        taken=number,
        called=fields.string("name"),
        packets=tuple(_parse_packet(p, bounds) for p in fields.objects("packets", MAX_COPIES)),
        delivered=parse_deliveries("delivered"),
        waiting=tuple(map(parse_waiting, fields.objects("waiting", MAX_COPIES))),
        held=parse_deliveries("held"),
        states=tuple(map(parse_state, fields.objects("states", n))),
        cut=tuple(fields.integers("cut", 1, MAX_PACKETS)) if "cut" in fields.names() else (),
        atomic="atomic" in fields.names() and fields.boolean("atomic"),
    )


def _parse_event(fields: JsonFields, bounds: Bounds) -> tuple[Event, Message | None]:
    """Parse the event of a step, and the message that it sends, receives, duplicates or loses, if any."""
    kind, n = fields.choice("kind", STEP_KINDS), bounds.processes
    alternative = fields.integer("alternative", 0, MAX_ALTERNATIVE)
    id = fields.optional_message("message", n)
    message = None if id is None else Message(*id, frozenset(fields.integers("dests", 1, n)))
    if message is not None and kind not in ("send", "receive", "duplicate", "lose"):
        raise TraceFormatError(f"{fields.where}.message: must be null in such a step")
    if kind == "joint":
        return JointEvent(alternative), None
    process = fields.integer("process", 1, n)
    if kind == "internal":
        return InternalEvent(process, alternative), None
    if kind == "send":
        if message is None:
            raise TraceFormatError(f"{fields.where}.message: missing in a send")
        return SendEvent(process, message.dests, alternative), message
    sender, place = fields.optional_integer("sender", 1, n), fields.integer("place", 0, MAX_COPIES)
    if kind == "receive":
        return ReceiveEvent(process, id, alternative, sender, place), message
    return FaultEvent(kind, process, sender, place), message


def _parse_packet(fields: JsonFields, bounds: Bounds) -> TracePacket:
    n = bounds.processes
    return TracePacket(
        number=fields.integer("number", 1, MAX_PACKETS),
        sender=fields.integer("sender", 1, n),
        to=fields.integer("to", 1, n),
        message=fields.optional_message("message", n),
        control=fields.value("control"),
        carries=fields.messages("carries", n) if "carries" in fields.names() else (),
        units=fields.optional_integer("units", 0, MAX_EXACT_INT),
        bytes=fields.optional_integer("bytes", 0, MAX_EXACT_INT),
        met=fields.boolean("met"),
    )
