"""A model checker in plain Python: the peer that shows what precede adds to the cost of a model's calls.

    python -m precede.checker.benchmarks.plain_checker MODULE:CLASS SENDS

It makes each distinct call of the model once, and copies and compares states by pickling them. Like the histories
engine, it explores each process alone, for each sequence of sends. It checks CausalOrder, Integrity and Delivery for 3
processes on reliable, unordered channels, and also demands that no message waits needlessly. The model must transmit
one packet to each destination of a send, and nothing else. There is no counterexample, and no check of the contract.

A copy, a message to one destination, is one bit of an integer, so a set of copies is a mask.
"""

import gc
import json
import pickle
import sys
from collections import defaultdict
from collections.abc import Iterable
from functools import cache
from importlib import import_module
from io import BytesIO
from itertools import combinations
from typing import Any, NamedTuple

from precede.models import Message, Model

PROCESSES = 3
EVERYTHING = -1
"""The mask of all copies."""


class Violated(Exception):
    """A run violates the property that the message names."""


class Copy(NamedTuple):
    """A copy in transit or in a buffer, with its pickled packet. `past` includes the copy itself."""

    bit: int
    packet: bytes
    message: tuple[int, int]
    past: int


class Outcome(NamedTuple):
    """A step of the model: the pickled state, the pickled packets by receiver, and the delivered messages."""

    state: bytes
    packets: list[tuple[int, bytes]]
    delivered: list[tuple[int, int]]


Local = tuple[bytes, int, int, int]
"""The pickled state of a process, and the masks of the copies that it has delivered, knows of, and has received."""
Inbox = frozenset[Copy]
Position = tuple[Local, Inbox]
"""A local state, with the copies to it that are not delivered yet."""
Sends = tuple[tuple[int, ...], tuple[Inbox, ...]]
"""What all processes have sent: the number of messages of each, and all copies to each."""


class PlainChecker:
    """Checks one model with at most `sends` sends. Processes count from 0."""

    def __init__(self, model: Model, sends: int) -> None:
        self._model, self._sends = model, sends
        self._to = [((1 << PROCESSES * sends) - 1) << (me * PROCESSES * sends) for me in range(PROCESSES)]
        """For each process, the mask of all copies to it."""
        self._pickles: dict[bytes, bytes] = {}
        self.call, self._list_sends = cache(self._call), cache(self._explore_sends)

    def check(self) -> None:
        """Explore all runs. Raises Violated."""
        starts = [frozenset({(self._pickle(self._model.start(me + 1, PROCESSES)), 0, 0, 0)}) for me in range(PROCESSES)]
        # For each choice of sends so far: the local states in which each process can be after its latest send.
        runs: dict[Sends, list[frozenset[Local]]] = {((0,) * PROCESSES, (frozenset(),) * PROCESSES): starts}
        for _ in range(self._sends):
            runs = self._add_send(runs)
        for me in range(PROCESSES):
            seen: set[Position] = set()
            for locals_, inbox in {(after[me], inboxes[me]) for (_, inboxes), after in runs.items()}:
                # Nobody sends any more, so what a process knows of no longer matters.
                copies = frozenset(Copy(*copy[:3], copy.past & self._to[me]) for copy in inbox)
                last = [(state, delivered, EVERYTHING, arrived) for state, delivered, _, arrived in locals_]
                self._explore_receipts(me, last, copies, seen)

    def _add_send(self, runs: dict[Sends, list[frozenset[Local]]]) -> dict[Sends, list[frozenset[Local]]]:
        longer: dict[Sends, list[frozenset[Local]]] = {}
        for (numbers, inboxes), locals_ in runs.items():
            for me in range(PROCESSES):
                more = (*numbers[:me], numbers[me] + 1, *numbers[me + 1 :])
                for copies, after in self._list_sends(me, more[me], locals_[me], inboxes[me]).items():
                    filled, new = list(inboxes), [*locals_[:me], frozenset(after), *locals_[me + 1 :]]
                    for to, copy in copies:
                        filled[to] |= {copy}
                    known = longer.setdefault((more, tuple(filled)), new)
                    known[:] = [old if added <= old else old | added for old, added in zip(known, new, strict=True)]
        return longer

    def _explore_sends(
        self, me: int, number: int, locals_: frozenset[Local], inbox: Inbox
    ) -> dict[tuple[tuple[int, Copy], ...], set[Local]]:
        """Map the copies of each possible next send of a process, with their receivers, to the states after it."""
        seen: set[Position] = set()
        self._explore_receipts(me, locals_, inbox, seen)
        others = [other + 1 for other in range(PROCESSES) if other != me]
        sizes = {"broadcast": [PROCESSES - 1], "unicast": [1]}.get(self._model.load, range(1, PROCESSES))
        found = defaultdict(set)
        for dests in (dests for size in sizes for dests in combinations(others, size)):
            message = self._pickle(Message(me + 1, number, frozenset(dests)))
            for (state, delivered, past, arrived), _ in seen:
                if step := self.call("send", state, message):
                    bits = {to: 1 << ((to * PROCESSES + me) * self._sends + number - 1) for to, _ in step.packets}
                    past |= sum(bits.values())
                    copies = tuple((to, Copy(bits[to], packet, (me + 1, number), past)) for to, packet in step.packets)
                    found[copies].add((step.state, delivered, past, arrived))
        return found

    def _explore_receipts(self, me: int, locals_: Iterable[Local], inbox: Inbox, seen: set[Position]) -> None:
        """Add to `seen` all that a process can reach from these local states by receiving from its `inbox`."""
        to_me = self._to[me]
        # The inbox has all copies that were ever sent to the process, and `local[1]` those that it has delivered.
        starts = {(local, frozenset([copy for copy in inbox if not copy.bit & local[1]])) for local in locals_}
        stack = [*starts - seen]
        seen |= starts
        while stack:
            (state, delivered_before, past_before, arrived_before), pending = stack.pop()
            is_stuck = bool(pending)
            for bit, packet, _, _ in pending:
                if bit & arrived_before or not (step := self.call("receive", state, packet)):
                    continue
                is_stuck, delivered, past, arrived = False, delivered_before, past_before, arrived_before | bit
                left = pending
                for message in step.delivered:
                    copy = next((copy for copy in left if copy.message == message and copy.bit & arrived), None)
                    if copy is None:
                        raise Violated("Integrity")
                    delivered, past, left = delivered | copy.bit, past | copy.past, left - {copy}
                    if copy.past & to_me & ~delivered:
                        raise Violated("CausalOrder")
                if any(held.bit & arrived and held.past & to_me & ~delivered == held.bit for held in left):
                    raise Violated("NoNeedlessDelay")
                if (after := ((step.state, delivered, past, arrived), left)) not in seen:
                    seen.add(after)
                    stack.append(after)
            if is_stuck:
                raise Violated("Delivery")

    def _call(self, method: str, state: bytes, argument: bytes) -> Outcome | None:
        step = getattr(self._model, method)(pickle.loads(state), pickle.loads(argument))
        if step is None:
            return None
        packets = [(packet.to - 1, self._pickle(packet)) for packet in step.packets]
        return Outcome(self._pickle(step.state), packets, [message[:2] for message in step.delivered])

    def _pickle(self, value: Any) -> bytes:
        """Return the one bytes object for all values with this pickle, so that comparing them is cheap."""
        pickler = pickle.Pickler(output := BytesIO(), protocol=5)
        pickler.fast = True  # else equal values differ in which of their parts are one object
        pickler.dump(value)
        return self._pickles.setdefault(data := output.getvalue(), data)


def main(model: str, sends: str) -> None:
    """Check a model of the working folder, and print the result as JSON."""
    gc.disable()
    module, _, name = model.partition(":")
    checker = PlainChecker(getattr(import_module(module), name)(), int(sends))
    try:
        checker.check()
        verdict, reason = "holds", None
    except Violated as violated:
        verdict, reason = "violated", str(violated)
    print(json.dumps({"verdict": verdict, "stopped": reason, "calls": checker.call.cache_info().misses}))


if __name__ == "__main__":
    main(*sys.argv[1:])
