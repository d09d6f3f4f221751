"""Follows a run of the Python model, and turns its global states into tables on which formulas can be evaluated.

The network theory (trusted/theories/network/axioms.py) describes a global state by functions such as TRANSMITTED(k, t,
d) and ARRIVED(k, t, d), about the copy of message t of process k to process d. An `Observer` keeps their values: when
process 2 receives the first message of process 1, it sets `history[ARRIVED][1, 1, 2] = True`.

It also notices if a step breaks an assumption of that theory, such as "a copy is transmitted only once". Z3 would
merely fail to prove that; the observer raises Unsupported, and names the assumption.
"""

from collections import defaultdict
from copy import copy
from dataclasses import replace
from typing import Any, Self

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.result import Event, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.semantics.local_steps import Transit
from precede.checker.search.directed.call_cache import CachedCalls
from precede.models import Message, Packet
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Tables
from ...trusted.smt.terms import DEST, PROCESS
from ...trusted.symexec.encoding.cells import IN_SENDER_ORDER, NO_REPEATED_ENTRY, ONE_ENTRY_PER_KEY
from ...trusted.symexec.encoding.shapes import Entries
from ...trusted.symexec.encoding.tabulation import entry_key, tabulate
from ...trusted.symexec.errors import NO_REWRITE, NOT_COVERED, Unsupported
from ...trusted.symexec.library.heap_queues import NO_TIES
from ...trusted.symexec.operations.iteration import ONLY_ONE
from ...trusted.symexec.syntax.control_flow import ONE_ITERATION
from ...trusted.symexec.translation.handlers import Handler, SymbolicProtocol
from ...trusted.symexec.translation.methods import KEY_IS_NUMBER
from ...trusted.symexec.translation.model_interface import CONTROL, SIGNAL, STATE
from ...trusted.symexec.translation.protocol import ONE_DELIVERY, OWN_COPIES
from ...trusted.theories.base.axioms import CLOCK, COUNT_TO
from ...trusted.theories.network import axioms
from ...trusted.theories.network.safety_conditions import DELIVERS_ARRIVED, DELIVERS_OWN_PACKET, TRANSMITTED_ONCE
from ..base.interpretations import Table, count_by_sender
from ..comparison.protocol_agreement import find_signal_kinds

DUE_TO_STYLE = {
    ONE_DELIVERY, DELIVERS_OWN_PACKET, ONE_ITERATION, KEY_IS_NUMBER, NO_TIES, ONLY_ONE, ONE_ENTRY_PER_KEY,
    NO_REPEATED_ENTRY, IN_SENDER_ORDER,
}  # fmt: skip
"""The assumptions that the same algorithm may satisfy if it is written in another way."""


class Observer:
    """A run of the Python model that also keeps the values of the functions of axioms.py, such as ARRIVED.

    `history` has those that never change once set; `tabulate_state` adds the current states and signals.
    """

    intermediate_states: tuple[Tables, ...] = ()
    """The intermediate global states of the latest step, if a subclass splits it into parts."""
    continues_call = False
    """Whether the next step is such a part, and not the first."""

    def __init__(
        self, loaded: LoadedModel, protocol: SymbolicProtocol, bounds: Bounds, run_type: type[Run] = Run
    ) -> None:
        self.is_rendezvous = bounds.channel == "rendezvous"
        """A rendezvous is taken in parts: first the send, then all receipts."""
        bounds = replace(bounds, channel="unordered") if self.is_rendezvous else bounds
        # Each step offers all packets in transit again, although only one process has changed its state.
        self.run = run_type(CachedCalls(loaded, bounds), bounds)
        self.protocol = protocol  # the model as formulas
        self.history = Tables()

    def fork(self) -> Self:
        """Return a copy of this state that can be continued independently."""
        other = copy(self)
        other.run = self.run.branch()
        return other

    def is_in_rendezvous(self) -> bool:
        """Return whether a rendezvous is under way, so that no process may send."""
        return self.is_rendezvous and any(transit.sent for transit in self.run.in_transit.values())

    def take(self, event: Event) -> StepTaken:
        """Take a step. Raises Unsupported if the network theory does not describe it."""
        assert isinstance(event, SendEvent | ReceiveEvent | InternalEvent)
        p = event.process
        additions = defaultdict[smt.Symbol, Any](dict)  # for each function, the entries that this step adds to history
        known_before = count_by_sender(self.run.pasts[p])  # the vector clock of p
        step = self.run.take(event)
        handler = self.find_handler(event, transit=step.taken)
        if handler.name == "send":
            assert step.message
            self._record_send(step.message, known_before, additions)
        elif step.message:
            additions[axioms.ARRIVED][step.message.sender, step.message.number, p] = True
        may_deliver_batch = self.protocol.traffic.batches and handler.name == "receive"
        if not may_deliver_batch:
            self._check_deliveries(p, step, handler)
        copies = [transit.packet for transit in step.transmitted if isinstance(transit.packet, Packet)]
        if self.protocol.traffic.second_copies:
            self._record_links(p, copies, additions)
        else:
            for packet in copies:
                require_assumption(self._may_transmit(p, packet, step.message), OWN_COPIES, handler.location)
                self._record_copy(p, packet, handler, additions)
        # Forks share the tables, so these are replaced and not changed.
        self.history = self.history | {symbol: self.history.get(symbol, {}) | new for symbol, new in additions.items()}
        return step

    def _may_transmit(self, p: int, packet: Packet, received: Message | None) -> bool:
        """Return whether the theory lets p transmit the copy: of its own message, or with relays the `received` one."""
        is_own = packet.message.sender == p
        if self.protocol.relays:
            return is_own or packet.message == received
        return is_own and packet.to in packet.message.dests

    def _record_send(self, message: Message, known_before: Table, additions: Tables) -> None:
        """Note in `additions` the destinations of a new message, its vector clock, and its position on each channel."""
        p, t, dests = message
        for d in self.run.processes:
            additions[DEST][p, t, d] = d in dests
            additions[CLOCK][p, t, d] = known_before.get((d,), 0)
            count = self.history.get(COUNT_TO, {}).get((p, t - 1, d), 0)
            additions[COUNT_TO][p, t, d] = count + 1 if d in dests else count

    def _check_deliveries(self, p: int, step: StepTaken, handler: Handler) -> None:
        """Require that a step delivers at most one message: the one it handles, or else one that arrived earlier."""
        require_assumption(len(step.delivered) < 2, ONE_DELIVERY, handler.location)
        for message in step.delivered:
            require_assumption(step.message in (None, message), DELIVERS_OWN_PACKET, handler.location)
            arrived_earlier = (message.sender, message.number, p) in self.history.get(axioms.ARRIVED, ())
            require_assumption(bool(step.message) or arrived_earlier, DELIVERS_ARRIVED, handler.location)

    def _record_copy(self, p: int, packet: Packet, handler: Handler, additions: Tables) -> None:
        """Note in `additions` that p transmits this copy, after which others, and with what control information."""
        key = packet.message.sender, packet.message.number, packet.to
        before = self.history.get(axioms.TRANSMITTED, {})
        in_this_step = additions[axioms.TRANSMITTED]
        require_assumption(key not in before and key not in in_this_step, TRANSMITTED_ONCE, handler.location)
        earlier = [*before, *in_this_step]
        additions[axioms.TRANSMITTED][key] = True
        additions[axioms.TRANSMITTER][key] = p
        if self.run.bounds.channel.startswith("fifo"):
            additions[axioms.OLDER] |= {(k, t, *key): True for k, t, d in earlier if d == packet.to}
        # Enter the metadata into the tables of the functions "all control...", whose first arguments are (k, t, d).
        arguments = tuple(zip(key, axioms.COPY_SORTS, strict=True))
        tabulate(self.protocol.control, packet.control, f"all {CONTROL}", additions, arguments)

    def _record_links(self, p: int, copies: list[Packet], additions: Tables) -> None:
        """Note in `additions` that p transmits these packets of a model with second copies, and after which others."""
        left = self.history.get(axioms.LEFT, {})  # (k, t, d, r): r has transmitted k.t to d
        earlier = [(k, t, d) for k, t, d, transmitter in left if transmitter == p]
        if not self.continues_call:
            additions[axioms.LEFT_EARLIER] = {(*key, p): True for key in earlier}
        for packet in copies:
            key = packet.message.sender, packet.message.number, packet.to
            additions[axioms.TRANSMITTED][key] = additions[axioms.LEFT][*key, p] = True
            if (*key, p) not in left and self.run.bounds.channel.startswith("fifo"):
                additions[axioms.AHEAD] |= {(k, t, *key, p): True for k, t, d in earlier if d == packet.to}

    def find_handler(self, event: Event | None, transit: Transit | None) -> Handler:
        """Return the handler that receives this packet, or else that of a send or an internal step."""
        if transit is None:
            return self.protocol.handler("send" if isinstance(event, SendEvent) else "internal")
        if transit.sent:
            return self.protocol.handler("receive")
        # Each kind of signal, such as ("ack", number), has a handler of its own. Find the one whose type fits.
        kinds = find_signal_kinds(self.protocol, transit.packet, self.run.bounds.processes)
        signal_method = self.protocol.handlers[-2]  # only `internal` follows the handlers of signals
        require_assumption(len(kinds) == 1, "different kinds of signals differ in a text", signal_method.location)
        return self.protocol.handler(SIGNAL, kinds[0])

    def tabulate_state(self) -> Tables:
        """Return the tables of the global functions in the current state."""
        run, tables = self.run, dict(self.history)
        tables[smt.FIRST_PROCESS.data] = {(): 1}
        tables[axioms.KNOWN] = {(p, k): t for p, past in run.pasts.items() for (k,), t in count_by_sender(past).items()}
        for p, state in run.states.items():
            tabulate(self.protocol.state, state, f"all {STATE}", tables, ((p, PROCESS),))
        # Each kind of signal has two predicates: "at least `one` is in transit", and "`several` are". Their arguments
        # are the sender, the receiver, and the numbers that the signal carries.
        for transit in run.in_transit.values():
            if (kind := self.find_handler(None, transit).kind) is not None:
                numbers = entry_key(Entries(set, self.protocol.signals[kind]), transit.packet.control)
                one, several = (tables.setdefault(symbol, {}) for symbol in axioms.signal_symbols(self.protocol, kind))
                key = (transit.packet.sender, transit.packet.to, *(x for x, _ in numbers))
                counts = tables.setdefault(axioms.count_symbol(kind), {})
                counts[key[:2]] = counts.get(key[:2], 0) + 1
                if key in one:
                    several[key] = True
                else:
                    one[key] = True
        return tables


def require_assumption(holds: bool, text: str, location: tuple[str, int]) -> None:
    """Raise Unsupported unless a run satisfies the assumption of the theory that `text` states."""
    if not holds:
        instead = NOT_COVERED if text in DUE_TO_STYLE else NO_REWRITE
        raise Unsupported(f"it is not always so that {text}", instead).at(location)
