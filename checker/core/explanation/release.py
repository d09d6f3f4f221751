"""Finds out how a call of a model came to transmit a message: which call that was, and which line took it.

An algorithm may keep the order at the sender, by holding messages back there. Its receiver then has nothing to test.
"""

from collections.abc import Iterator

from precede.models import Packet
from ..causal_past import MessageId, id_of
from ..result import ReceiveEvent
from .buffer_entries import find_entry, list_items
from .causes import called_name
from .evaluations import Evaluation, Log
from .run_log import Call, RunLog


def list_transmissions(run: RunLog, message: MessageId, process: int) -> Iterator[Call]:
    """Yield the recorded calls whose packets brought a message to a process: from a relay back to the sender."""
    # The packet that is being delivered counts before all others: a broker may have sent it to itself.
    steps = [run.steps[-1], *run.steps]
    while True:
        receipts = (step.taken for step in steps if step.taken and isinstance(step.event, ReceiveEvent))
        transit = next((one for one in receipts if one.copy == (message, process)), None)
        if transit is None:
            return
        yield from (call for call in run.calls if transit.number in dict(call.packets))
        process = transit.packet.sender
        if process == message[0]:
            return
        # A relay that has got the message in a batch may get a packet of it only later, even its own.
        sent = next(n for n, step in enumerate(run.steps) for one in step.transmitted if one.number == transit.number)
        steps = list(run.steps[: sent + 1])


def find_taking(log: Log, message: MessageId) -> Evaluation | None:
    """Return the expression that took a message for transmission; None if the call has handled no packet of it."""
    handled = [one for one in log.evaluations if isinstance(one.value, Packet) and id_of(one.value.message) == message]
    built = [one for one in handled if called_name(one) == type(one.value).__name__]
    # An earlier call may have built the packets of a multicast, and stored them together.
    filled = (one for one in log.evaluations if one.truth and not one.callee)
    batches = (one for one in filled if set(map(find_entry, list_items(one.value))) == {message})
    packet = next(reversed(built or handled), None) or next(batches, None)
    return packet and _find_source(packet, message)


def _find_source(value: Evaluation, message: MessageId) -> Evaluation:
    """Follow a message back through variables, results and operands, to where it came out of a collection."""
    while True:
        if value.variable and value.variable.origin.entry != message:  # as in `*rest, last = outbox`
            return value.variable.origin
        earlier = [value.variable and value.variable.origin, value.callee and value.callee.result, *value.operands]
        carriers = (one for one in earlier if one and one.entry == message and one.value is not one.probe.log.state)
        if (carrier := next(carriers, None)) is None:
            return value
        value = carrier
