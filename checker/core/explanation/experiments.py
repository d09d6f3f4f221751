"""Finds by experiment the step at which a run that violates causal order lost the dependency.

`twins` defines the terms. The bug is usually not at the receiver, but further up the dependency path. Experiments on
copies of the run look for it, and none reads the model's source:

- The step after which a process no longer protects the overtaken message is named.
- If a process never protected it, the run is compared with its twin runs. The first point that is the same in a twin
  cannot hold the dependency.
- Some algorithms put no dependency on their packets, and rely on the order of a channel or on signals. For these, the
  run is repeated with a copy of the overtaken message that nobody forwarded, or without a signal.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from precede.checker.support.errors import PrecedeError
from precede.models import Packet
from ..result import Event
from ..semantics import Transit
from ..trace.values import encode, holds_message
from .twins import (
    MAX_EXTRA_STEPS,
    FaultyRun,
    Point,
    Twin,
    choose_send,
    differing_fields,
    fields_of,
    find_packet,
    protects,
    show,
    with_field,
)


class Finding(NamedTuple):
    """The path point that lacks the dependency. `kind` is as in `LostDependency`.

    `observation` says what the experiment showed, and no more. Its placeholders are the point's {step} and {process},
    the {receiver}, and the messages {early} and {first}. The old values of `fields` would have kept the dependency.
    """

    kind: str
    point: Point
    observation: str
    fields: tuple[str, ...] = ()
    is_of_header: bool = False
    """Whether the observation is about the contents of a header."""


def find_loss(real: FaultyRun) -> Finding | None:
    """Return where the dependency is lost; None if the experiments are not conclusive.

    They call the model in states that no search has checked, so they raise whatever `Run` raises.
    """
    path = real.find_path()
    if not path:
        return None
    if finding := _find_missing_copy(real, path[-1]) or _find_reordering(real, path) or _follow_signal(real, path):
        return finding
    unprotected = len(path)  # from this path point on, nothing protects the overtaken message
    for index in reversed(range(len(path))):
        if path[index].packet is not None:  # only a state can send the extra message of this experiment
            continue
        is_protected = protects(real, path[index])
        if is_protected is None:  # the experiment shows nothing here, which leaves only the twin runs
            break
        if is_protected and unprotected == index + 1:  # the very next state has lost the protection
            return _confirm_forgetting(real, path[unprotected])
        if is_protected:  # a packet comes next, so the loss lies in it or after it
            return _compare_with_twins(real, path[index + 1 :], real.omit_record(path))
        unprotected = index
    return _compare_with_twins(real, path, without_record=None)


def _find_missing_copy(real: FaultyRun, last: Point) -> Finding | None:
    """Test whether the process that transmitted the `last` packet should have forwarded the overtaken message first.

    The experiment adds that copy in the step where the process got the message. The step is to blame if the early
    message then waits, and is delivered later without a violation. This applies only if all headers are equal.
    """
    number = real.sends[real.overtaken]
    process = last.process
    got = (n for n, transit in real.receipts.items() if transit.copy == (real.overtaken, process))
    step = number if process == real.overtaken_sender else next(got, last.step)
    headers = {show(t.packet.control) for n in real.sends.values() for t in real.steps[n - 1].transmitted}
    if step >= last.step or len(headers) > 1 or last.packet is None or not isinstance(last.packet.packet, Packet):
        return None
    sent = next(s for s in real.runs[number].pasts[real.overtaken_sender].sent if s.id == real.overtaken)
    run = real.runs[step].branch()
    missing = Transit(last.packet.packet._replace(message=sent.message), sent)
    run.in_transit[missing.number] = missing  # the number 0 is free
    with suppress(PrecedeError):  # the model may fail on a packet that it never makes
        run = real.repeat_rest(step, run)[-1]
        has_waited = not real.is_early_delivered(run)
        for _ in range(MAX_EXTRA_STEPS):
            events: list[Event] = [*run.enabled_receives(), *run.forced_internals()]
            if not events:
                is_cured = has_waited and real.is_early_delivered(run)
                seen = "If {process} also transmits {first} to {receiver} in step {step}, {early} is delivered after it"
                return Finding("unforwarded", Point(step, process), seen) if is_cured else None
            if run.take(events[0]).wrong:
                break
    return None


def _find_reordering(real: FaultyRun, path: Sequence[Point]) -> Finding | None:
    """Return the step in which a relay or the receiver takes the early message first, although it holds the overtaken
    one, which has arrived before it with the same control information."""
    hops = [point for point in path if point.packet and point.packet.message == real.early]  # the first is its sender's
    points = (*hops[1:], Point(len(real.steps), real.receiver))
    for point in points:
        if _passes_held_message(real, point):
            verb = "transmits" if point.packet else "delivers"
            deed = f"In step {{step}}, {{process}} {verb} {{early}} before {{first}}"
            return Finding("reordered", point, f"{deed}, which arrived there earlier with the same header")
    return None


def _passes_held_message(real: FaultyRun, point: Point) -> bool:
    """Return whether the process still holds the overtaken message at `point`, and has not forwarded it.

    That message must have arrived there before the early message, and with an equal header.
    """
    step, process, _ = point
    arrived = [t for t in real.receipts.values() if t.copy in ((real.overtaken, process), (real.early, process))]
    if [transit.message for transit in arrived] != [real.overtaken, real.early]:
        return False
    first, second = (show(transit.packet.control) for transit in arrived)
    earlier = (
        t for s in real.steps[:step] for t in s.transmitted if not point.packet or t.number < point.packet.number
    )
    passed_on = [transit.message for transit in earlier if transit.packet.sender == process]
    is_held = holds_message(encode(real.runs[step - 1].states[process]), real.overtaken)
    return first == second and is_held and real.overtaken not in passed_on


def _follow_signal(real: FaultyRun, path: Sequence[Point]) -> Finding | None:
    """Look for the lost dependency in a signal, if the early message's packet does not carry it.

    Take the last signal from the overtaken message's sender that the early delivery needs. If it differs in the twin
    run, it carries the dependency, as a token may, and the search goes on from its receipt. Otherwise blame the step
    that transmitted the signal too early.
    """
    signals = [(n, real.point_of(transit)) for n, transit in real.receipts.items() if transit.message is None]
    if not signals:
        return None
    twin = real.omit_record(path)
    if not twin or not real.is_same(twin, path[-1]):  # the packet itself may carry the dependency
        return None
    for number, point in reversed(signals):
        follows_overtaken = point.process == real.overtaken_sender and point.step > real.sends[real.overtaken]
        if not follows_overtaken or real.is_same(twin, Point(point.step - 1, point.process)):
            continue
        run = real.runs[number - 1].branch()
        signalled = run.in_transit.pop(real.receipts[number].number).packet.to
        if real.is_early_delivered(real.repeat_rest(number, run)[-1]):  # so this signal was not needed
            continue
        if real.is_same(twin, point) or not find_packet(twin, point):
            seen = "Without the signal that {process} transmits in step {step}, the same steps do not deliver {early}"
            return Finding("released", point, seen)
        return _compare_with_twins(real, [Point(number, signalled), *(x for x in path if x.step > number)], twin)
    return None


def _confirm_forgetting(real: FaultyRun, point: Point) -> Finding | None:
    """Blame the step of `point`, after which its process no longer protects the overtaken message.

    The finding names each field of the state whose old value would restore the protection. Returns None if the state
    did not change, or if the process cannot send now: it may have handed the dependency on, as with a token.
    """
    if (send := choose_send(real, point)) is None or not real.runs[point.step].ways_to_send(send.process, send.dests):
        return None
    old, new = (real.runs[n].states[point.process] for n in (point.step - 1, point.step))
    if show(old) == show(new):
        return None
    before = fields_of(old)
    restoring: list[str] = []
    for name in differing_fields(old, new):
        with suppress(Exception):  # the model may fail in a state that it never has
            if protects(real, point, with_field(new, name, before[name])):
                restoring.append(name)
    seen = "One more message from {process} to {receiver} waits for {first} if sent just before step {step}"
    return Finding("forgotten", point, f"{seen}, but not if sent just after", tuple(restoring))


def _compare_with_twins(real: FaultyRun, path: Sequence[Point], without_record: Twin | None) -> Finding | None:
    """Blame the first state or packet of `path` that is the same in a twin run, and so cannot hold the dependency.

    Only twins in which the early message's packet is also the same count. If `path` is just the end of the whole path,
    the caller adds the twin `without_record`, in which the send of the overtaken message leaves no record.
    """
    twins = [twin for twin in (without_record, *real.build_twins(path)) if twin and find_packet(twin, path[-1])]
    if path[-1].packet and show(path[-1].packet.packet.control) in (show(None), show(())):  # it has no header
        return _find_hasty_packet(real, path, twins[-1]) if twins else None
    found: list[tuple[int, Twin]] = []  # each such twin, after the index of its first point that is the same
    for twin in twins:
        if real.is_same(twin, path[-1]):
            first_same = next(index for index, point in enumerate(path) if real.is_same(twin, point))
            found.append((first_same, twin))
    if not found:
        return _blame_counter(real, path, twins[-1]) if twins else None
    index, twin = min(found, key=lambda pair: pair[0])
    if index and path[index].packet is None and _may_await_signal(real, path, index):
        index, twin = found[0]  # only the twin run without a record can still tell, and it is the first if it is there
        if twin is not without_record:
            return None
    return _blame_point(real, path, index, twin, lacks_record=twin is without_record)


def _blame_point(real: FaultyRun, path: Sequence[Point], index: int, twin: Twin, lacks_record: bool) -> Finding | None:
    """Return the finding for `path[index]`, the first point that is the same in `twin`; None if it may be innocent.

    Its kind is "unrecorded" or "forgotten" for a state, and "unsent" for a packet. `lacks_record` says that in `twin`
    the send of the overtaken message leaves no record.
    """
    point = path[index]
    follows_state = index > 0 and path[index - 1].packet is None
    copies = [transit.copy for transit in real.steps[point.step - 1].transmitted]
    if point.step == real.sends[real.overtaken] and (real.overtaken, real.receiver) not in copies:
        return None  # it goes through a relay, which may be the one to keep the record
    if holds_message(encode(real.value_of(point)), real.overtaken) and "{first}" in twin.change:
        return None  # the message in it has other destinations in the twin run, which `show` does not tell
    if point.packet is None:
        is_unchanged = len({show(real.runs[n].states[point.process]) for n in (point.step - 1, point.step)}) == 1
        if is_unchanged:
            seen = "Step {step} does not change the state of {process}"
        else:
            seen = f"After step {{step}}, the state of {{process}} would be the same if {twin.change}"
        return Finding("forgotten" if follows_state else "unrecorded", point, seen)
    if follows_state and point.process != real.overtaken_sender and not lacks_record:
        # The state differs from the twin's, but perhaps only by a count of deliveries, which is no record. So blame the
        # packet only if its send updates one of the fields that differ.
        old, new = (real.runs[n].states[point.process] for n in (point.step - 1, point.step))
        known = differing_fields(old, twin[point.step - 1].states[point.process])
        is_one_field = not any(isinstance(name, str) for name in fields_of(old))  # such as a bare vector clock
        if show(old) == show(new) or (not is_one_field and set(known).isdisjoint(differing_fields(old, new))):
            return None
    seen = f"ignores {twin.undone}" if twin.undone else f"would be the same if {twin.change}"
    return Finding("unsent", point, f"The header that {{process}} transmits in step {{step}} {seen}", is_of_header=True)


def _may_await_signal(real: FaultyRun, path: Sequence[Point], index: int) -> bool:
    """Return whether the state `path[index]` may keep the dependency by awaiting a signal, so that a twin misleads.

    Such a state can look the same for any receiver. That is ruled out if the run has no signals, or if this state is
    also the first unchanged point of the twin in which the overtaken message leaves no record.
    """
    if all(transit.message for step in real.steps for transit in step.transmitted):
        return False
    twin = real.undo(Point(real.sends[real.overtaken], real.overtaken_sender))
    return index != next((n for n, point in enumerate(path) if real.is_same(twin, point)), None)


def _find_hasty_packet(real: FaultyRun, path: Sequence[Point], twin: Twin) -> Finding | None:
    """Return the first packet of a path without control information, if its sender should have held it back.

    Such a model may also rely on relays or on the channels, and need no record. So the finding is certain only if
    the sender of the overtaken message has a record of it, or had one when the path begins.
    """
    index = next(index for index, point in enumerate(path) if point.packet)
    has_record = index == 0 or not real.is_same(twin, path[index - 1])
    is_own = path[index].process == real.overtaken_sender
    seen = "In step {step}, {process} transmits a message while {first} is still undelivered at {receiver}"
    return Finding("unsent", path[index], seen) if has_record and is_own else None


def _blame_counter(real: FaultyRun, path: Sequence[Point], twin: Twin) -> Finding | None:
    """Return the first send if it has left a counter at 0, although the header differs from the twin run's.

    Replace each 0 in the differing parts by 1. If the receiver still delivers, nothing is concluded. If not,
    the sender is blamed if sending the overtaken message again does not change its state.
    """
    last = path[-1]
    other = find_packet(twin, last)
    assert last.packet is not None and other is not None
    run = real.runs[last.step].branch()
    packet = last.packet.packet
    with suppress(Exception):  # the model may fail on a packet that it never makes
        changed = packet._replace(control=_zeros_to_ones(packet.control, other.packet.control))
        run.in_transit[last.packet.number] = last.packet._replace(packet=changed)
        if real.is_early_delivered(real.repeat_rest(last.step, run)[-1]):
            return None
        step, process, _ = path[0]
        send = real.sends[real.overtaken]
        again = real.runs[send].branch()
        again.take(real.steps[send - 1].event)
        if step == send and show(again.states[process]) == show(real.runs[send].states[process]):
            return Finding(
                "unrecorded", path[0], "A second send like step {step} leaves the state of {process} as it is"
            )
    return None


def _zeros_to_ones(value: Any, twin: Any) -> Any:
    """Return a value with 1 for each 0 in the parts that differ from `twin`."""
    if show(value) == show(twin):
        return value
    if type(value) is int:
        return value or 1
    if isinstance(value, dict):
        known = twin if isinstance(twin, dict) else {}
        return {k if k in known else _zeros_to_ones(k, None): _zeros_to_ones(v, known.get(k)) for k, v in value.items()}
    if type(value) in (set, frozenset):
        return type(value)(part if part in (twin or ()) else _zeros_to_ones(part, None) for part in value)
    if type(value) in (list, tuple):
        padded = (*(twin or ()), *[None] * len(value))  # `map` ends with the shorter, which must be `value`
        return type(value)(map(_zeros_to_ones, value, padded))
    for name, part in fields_of(value).items():
        value = with_field(value, name, _zeros_to_ones(part, fields_of(twin).get(name)))
    return value
