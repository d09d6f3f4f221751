"""Turns a path of the reduced search into a run of the full system, so that a counterexample can be replayed.

`FullRun` puts back what the path leaves out: absorbed receipts, deferred faults, and crashes that cut off packets. It
also keeps the dead packets. Actions are numbered as in `states.actions`.
"""

from collections import Counter
from typing import NamedTuple

from ..searches.search import Search
from ..states.actions import DUPLICATION, LOSS, MAX_ALTERNATIVES, PLACES_PER_PACKET, RECEIPT
from ..states.state_vectors import RESTARTS
from ..storage.tables import CRASHED_ID


class ReducedStep(NamedTuple):
    """A transition of the reduced graph (see `ReducedStates`), with the packets that are in transit after it."""

    action: int
    cut: int  # the bit mask of the step's packets that a crash cuts off; 0 if there is no such crash
    packets: Counter[int]  # how often each packet is in transit


class FullRun:
    """A run without reduction, from the initial state on: its `actions`, and the state vector `row` after them."""

    def __init__(self, search: Search) -> None:
        self._search, self._space = search, search.space
        self._places = search.space.system.places
        self.row = search.initial
        self.actions: list[int] = []

    def take_reduced(self, action: int, cut: int = 0) -> None:
        """Take an action of the reduced graph; with a `cut`, also the crash that cuts off these packets of it."""
        place, alternative = divmod(action, MAX_ALTERNATIVES)
        if place >= self._places.packet:
            # The action counts only the packets that are not dead, but the full state vector has all.
            rank, offset = divmod(place - self._places.packet, PLACES_PER_PACKET)
            index, packet = self._list_live_packets()[rank]
            process = int(self._space.packets.to[packet])
            if offset == DUPLICATION and not self._space.system.queued:
                self._take(self._place_of(index, DUPLICATION))
                offset = RECEIPT  # in the reduced graph this action also receives the packet
            place = self._place_of(index, offset)
        elif place >= self._places.internal:
            process = place - self._places.internal  # only internal steps can be cut short
        else:
            process = place // self._space.system.width
        self._take(place, alternative)
        if cut:
            self._take(self._places.crash + process, cut)

    def absorb_one(self, remaining: Counter[int]) -> bool:
        """Receive a packet of which the run has more than the `remaining` ones; return False if there is none."""
        surplus = Counter(packet for _, packet in self._list_live_packets()) - remaining
        for index, packet in self._list_receivable_packets():
            if packet in surplus:
                self._take(self._place_of(index, RECEIPT))
                return True
        return False

    def lose_receivable_packets(self) -> None:
        """Take the deferred losses. The search counts a state as stuck if they can remove all receivable packets."""
        while receivable := self._list_receivable_packets():
            index, _ = receivable[0]
            self._take(self._place_of(index, LOSS))

    def _take(self, place: int, alternative: int = 0) -> None:
        self.actions.append(place * MAX_ALTERNATIVES + alternative)
        self.row = self._search.successor(self.row, self.actions[-1])

    def _place_of(self, index: int, offset: int) -> int:
        """Return the place of the RECEIPT, DUPLICATION or LOSS (`offset`) of the packet in transit with this index."""
        return self._places.packet + PLACES_PER_PACKET * index + offset

    def _list_live_packets(self) -> list[tuple[int, int]]:
        """Return the index and the number of each packet in transit that is not dead."""
        space, decoder = self._space, self._search.decoder
        packets = list(enumerate(decoder.packet_numbers(self.row)))
        if not space.system.crashes or decoder.decode_full_state(self.row).faults[RESTARTS] < space.system.restarts:
            return packets
        is_up = space.locals.model[self.row[: space.processes]] != CRASHED_ID
        return [(index, packet) for index, packet in packets if is_up[space.packets.to[packet]]]

    def _list_receivable_packets(self) -> list[tuple[int, int]]:
        """Like `_list_live_packets`, for those whose receipt is enabled."""
        enabled = {action // MAX_ALTERNATIVES for action, _ in self._search.successors(self.row)}
        return [(i, packet) for i, packet in self._list_live_packets() if self._place_of(i, RECEIPT) in enabled]
