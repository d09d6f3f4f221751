"""KS without duplicate information: Kshemkalyani, Singhal, Distributed Computing 11(2), 1998, Section 3.5.

In KS, a process keeps a set LOG of entries ((s, t), Dests): the processes in Dests may still have to deliver message t
of sender s. Each *copy* of a message (the packet for one destination) carries a part of it, called O_M. Successive
copies to one destination repeat many entries, and the paper suggests leaving those out:

"A node must not transmit the same information more than once to the same node and not store information that has been
sent once on each outgoing channel." It does not say how, so `duplicates` offers three interpretations, the *readings*
KS-8a, b and d. In the default, b, a copy carries only how its O_M differs from that of the previous copy on the
channel. The receiver rebuilds O_M when the copy arrives, which needs FIFO channels.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.models.interface import Message, Model, Packet, Step, Steps, reading
from precede.models.ks import KS, Entries, FrozenEntries, Id, KSState
from precede.models.ks_arrival import Copy, KSArrival


class Difference(NamedTuple):
    """What a copy carries in place of O_M: the new or changed `entries`, and in `removed` the messages (s, t) whose
    entries were in the previous O_M but are not in this one."""

    entries: FrozenEntries
    removed: frozenset[Id]


class DifferencesState(NamedTuple):
    """The state of one process.

    - `ks`: its state in KS, in which `j` is its number.
    - `buffer`: the copies that have arrived, and wait for earlier messages.
    - `told[d - 1]`: the last O_M for process d; under readings a and d, the latest form of every entry ever sent to d.
    - `heard[k - 1]`: the last O_M rebuilt from process k; only reading b uses it.
    """

    ks: KSState
    buffer: frozenset[Copy]
    told: tuple[FrozenEntries, ...]
    heard: tuple[FrozenEntries, ...]


@dataclass(frozen=True)
class KSDifferences(KSArrival):
    """KS; a copy leaves out what earlier copies on the same channel have said."""

    title = "Kshemkalyani-Singhal without duplicate information"
    source = "A. Kshemkalyani, M. Singhal, Distributed Computing 11(2):91-111, 1998, Section 3.5"
    assumes = "reliable FIFO channels"
    claims = ("CausalOrder", "Delivery")
    channel = "fifo"
    packet_facts = Model.packet_facts

    duplicates: str = reading(
        "KS-8",
        "which entries does a copy omit, and what does the receiver do about them?",
        default="b",
        a="those already sent to it unchanged; it uses the rest as O_M",
        b="those unchanged since the last copy to it; it rebuilds O_M in the order of arrival",
        d="as a, and LOG drops the entries that were sent unchanged to every other process",
    )

    def start(self, me: int, processes: int) -> Any:
        """Nothing was told or heard."""
        nothing = (frozenset[Any](),) * processes
        return DifferencesState(KS.start(self, me, processes), frozenset(), nothing, nothing)

    def send(self, state: Any, message: Message) -> Steps:
        """Send as KS does, but keep in each copy only what is new for its destination."""
        ks, copies = self.sent(state.ks, message)
        told, packets = list(state.told), []
        for packet in copies:
            before, O_M = told[packet.to - 1], packet.control
            removed = {st for st, _ in before} - {st for st, _ in O_M} if self.duplicates == "b" else ()
            packets.append(packet._replace(control=Difference(O_M - before, frozenset(removed))))
            kept: Entries = {} if self.duplicates == "b" else dict(before)
            told[packet.to - 1] = frozenset({**kept, **dict(O_M)}.items())
        if self.duplicates == "d":
            everywhere = frozenset[Any]().union(*told).intersection(*told[: ks.j - 1], *told[ks.j :])
            ks = ks._replace(LOG=ks.LOG - everywhere)
        return Step(state._replace(ks=ks, told=tuple(told)), tuple(packets))

    def receive(self, state: Any, packet: Packet) -> Steps:
        """A copy arrives: rebuild its O_M (reading b), and then deliver or buffer it."""
        k, (entries, removed) = packet.sender, packet.control
        if self.duplicates == "b":
            earlier = {st: D for st, D in state.heard[k - 1] if st not in removed}
            entries = frozenset({**earlier, **dict(entries)}.items())
            state = state._replace(heard=(*state.heard[: k - 1], entries, *state.heard[k:]))
        return super().receive(state, packet._replace(control=entries))

    def control_units(self, packet: Packet) -> int:
        """As KS, and one for each id that is removed."""
        return super().control_units(packet._replace(control=packet.control.entries)) + len(packet.control.removed)

    def control_bytes(self, packet: Packet) -> int:
        """As KS, and a process id and a clock for each id that is removed."""
        return super().control_bytes(packet._replace(control=packet.control.entries)) + 6 * len(packet.control.removed)
