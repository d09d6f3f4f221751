"""Explains a counterexample in words, given the violated property bit and the run that ends with the violation.

The search records only which bit was violated, and where. So each function here decodes the last state of the run and
finds the culprit again. A state does not show the order of deliveries, so violations by a delivery are explained from a
replay (`core.semantics.explanations`).
"""

from precede.checker.core.causal_past import MessageId, Past, Sent, format_message_id, required_on_copy
from precede.checker.core.incarnations import can_refer_to
from precede.checker.core.property_records.meanings import QUIESCENT, describe_copies
from precede.checker.core.protocols import OptionalStep
from precede.checker.core.result import Counterexample, Event, FaultEvent, JointEvent, Schedule
from precede.checker.core.semantics.system import refuses
from precede.models import Packet
from .checks import local_checks
from .checks.local_checks import PACKET_MISSING, STATE_MISSING, STATE_REDUNDANT
from .checks.property_monitors import MINIMALITY_PARTS
from .decoding import Decoder, FullState
from .storage.tables import Array
from .storage.value_tables import CRASHED


def explain_violation(decoder: Decoder, bit: int, name: str, schedule: Schedule, after: Array) -> Counterexample:
    """Return the run with an explanation of the violation in its last state vector, `after`."""
    last = schedule[-1] if schedule else None
    if bit == local_checks.NEEDLESS_DELAY:
        process, message = _find_needless_delay(decoder, after)
        held = format_message_id(message)
        text = f"process {process} holds {held} back although every message to it that must precede {held} "
        text += "is delivered there"
        return Counterexample(schedule, text, process, message)
    if bit == local_checks.DEADLOCK:
        return explain_undelivered(decoder, schedule, after, f"{QUIESCENT}, and these are not delivered")
    if bit in MINIMALITY_PARTS.values():
        return _explain_minimality(decoder, bit, schedule, after, last)
    if bit == local_checks.INTEGRITY:  # of a program, whose runs are not replayed here
        stray = ", or at its restarted sender" if decoder.space.bounds.restarts else ""
        return Counterexample(schedule, f"a message is delivered twice{stray}", getattr(last, "process", None))
    return Counterexample(schedule, f"{name} does not hold", getattr(last, "process", None))


def explain_undelivered(decoder: Decoder, schedule: Schedule, last: Array, heading: str) -> Counterexample:
    """Return the run with `heading` and a list of the copies that are undelivered in its `last` state."""
    state = decoder.decode_full_state(last)
    waiting = sorted(find_undelivered(state, decoder.space.bounds.cuts_sends) or find_undelivered(state))
    finding = describe_copies(heading, [(message, to) for to, message in waiting])
    return Counterexample(schedule, finding.explanation, finding.process, finding.message)


def find_undelivered(state: FullState, partial_sends: bool = False) -> set[tuple[int, MessageId]]:
    """Return the (destination, message) pairs that are sent and undelivered, except at crashed destinations.

    With `partial_sends`, only the messages in the causal past of a live process count.
    """
    pasts = [local.past for local in state.locals if local.state is not CRASHED or not partial_sends]
    copies = {(d, sent.id) for past in pasts for sent in past.sent for d in sent.message.dests}
    delivered = {d: local.past.delivered for d, local in enumerate(state.locals, 1) if local.state is not CRASHED}
    return {(d, id) for d, id in copies if d in delivered and (id, d) not in delivered[d]}


def _explain_minimality(
    decoder: Decoder, bit: int, schedule: Schedule, after: Array, last: Event | None
) -> Counterexample:
    """Explain the smallest missing or redundant fact in a packet or a state, the acting process's first."""
    kind = "missing" if bit in (STATE_MISSING, PACKET_MISSING) else "redundant"
    calls = decoder.space.calls
    processes = list(range(1, decoder.space.processes + 1))
    if last is not None and not isinstance(last, JointEvent | FaultEvent):
        processes.sort(key=lambda process: process != last.process)
    if bit in (STATE_MISSING, STATE_REDUNDANT):
        for process in processes:
            number = int(after[process - 1])
            if not int(decoder.space.locals.flags[number]) & bit:
                continue
            state, past = decoder.decode_local(number)
            asserted, required = calls.facts_of_state(state) or frozenset(), past.required()
            message, to = min(required - asserted if kind == "missing" else asserted - required)
            text = _describe_fact(f"process {process}", kind, "store", message, to)
            return Counterexample(schedule, text, process, message)
    for number in decoder.packet_numbers(after):
        packet, sent = decoder.decode_transit(number)
        if not int(decoder.space.packets.flags[number]) & bit or not isinstance(packet, Packet) or sent is None:
            continue
        asserted, required = calls.facts_of_packet(packet) or frozenset(), required_on_copy(sent, packet.to)
        message, to = min(required - asserted if kind == "missing" else asserted - required)
        text = _describe_fact(f"the copy of {format_message_id(sent.id)} to {packet.to}", kind, "mention", message, to)
        return Counterexample(schedule, text, packet.sender, message)
    raise AssertionError("a flagged fact must be found again")


def _describe_fact(holder: str, kind: str, verb: str, message: MessageId, to: int) -> str:
    """Say that `holder` lacks or has a fact. `kind` is "missing" or "redundant"."""
    claim = f"fact that {format_message_id(message)} must still reach {to}"
    if kind == "missing":
        return f"{holder} does not {verb} the required {claim}"
    return f"{holder} {verb}s the redundant {claim}"


def _find_needless_delay(decoder: Decoder, row: Array) -> tuple[int, MessageId]:
    """Return the first process that holds back a deliverable message, and that message."""
    state = decoder.decode_full_state(row)
    found: list[tuple[int, Sent]] = []
    # Either the model refuses a packet in transit...
    for packet, sent in state.transit:
        if isinstance(packet, Packet) and sent is not None and packet.to in sent.message.dests:
            receiver = state.locals[packet.to - 1]
            is_due = receiver.state is not CRASHED and _is_deliverable(sent, receiver.past, packet.to)
            if is_due and refuses(decoder.space.calls, receiver.state, packet):
                found.append((packet.to, sent))
    # ...or it has received a message, and none of the internal steps that it must take delivers it.
    for process, local in enumerate(state.locals, 1):
        if local.held:
            steps = decoder.space.calls.internal(process, local.state)
            forced = [step for step in steps if type(step) is not OptionalStep]
            ready = [message for step in forced for message in step.delivered]
            due = [sent for sent in local.held if _is_deliverable(sent, local.past, process)]
            for sent in due:
                if not any(can_refer_to(message, sent, process) for message in ready):
                    found.append((process, sent))
    return min((process, sent.id) for process, sent in found)


def _is_deliverable(sent: Sent, past: Past, process: int) -> bool:
    delivered = past.delivered_at(process)
    return sent.id not in delivered and sent.must_precede() & sent.past.to(process) <= delivered
