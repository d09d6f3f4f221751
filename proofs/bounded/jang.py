"""Boolean encoding of the algorithm of Jang et al. (`models/jang.py`) for bounded model checking.

A process stores a set CI of tuples (message, D), where D lists the destinations that the message must still reach. A
copy carries the sender's tuples as CI_m, and in DC the messages that it waits for. DLV records a process's deliveries.
S1 to S5 (send) and R1 to R9 (receipt) are the paper's steps. Some readings allow several tuples per message.

There is one Bit for every pair of a message and a set D. Example: the key (1, {2, 3}) holds the formula for "CI says
that the message of step 1 must still reach 2 and 3". To remove destinations from D, a step therefore goes through the
subsets E of D, and states the condition under which D becomes E.
"""

from collections.abc import Hashable, Iterable, Mapping
from functools import cache
from itertools import combinations
from typing import ClassVar

from .algorithm import Algorithm, Event, Messages, StepResult, has_later
from .booleans import Bit, Bits, and_not, both, conj, disj, either, implies, ite, neg
from .rst import select_variable

Set = frozenset[int]
"""A set of destinations, called D or E. Messages are called q, r and u."""
Tuples = dict[tuple[int, Set], Bit]
"""For each (message, D): whether that tuple exists."""


class Jang(Algorithm):
    """Jang's algorithm: a copy carries the messages to wait for (DC) and the tuples to pass on (CI)."""

    name = "jang"
    encoded: ClassVar[Mapping[str, str]] = {
        "J-1": "ab", "J-2": "abcd", "J-3": "b", "J-4": "ab", "J-5": "abc", "J-6": "ab", "J-8": "abc", "J-7": "abcd",
        "J-9": "abcd", "J-10": "abc",
    }  # fmt: skip
    has_facts = True

    @property
    def is_symmetric(self) -> bool:
        """True: the order of destinations in S2 is irrelevant when no process sends to itself."""
        return True

    def send(self, messages: Messages, event: Event, before: Bits) -> StepResult:
        """Encode the send, steps S1 to S5."""
        old = load_tuples(messages, before)
        # S2: the copy to j must wait for each message q whose tuple lists j. These tuples then shrink.
        DC = {
            (q, j): both(event.dests[j], lists_destination(old, q, j))
            for j in messages.processes
            for q in messages.origins
        }
        # S3 drops empty tuples, S5 adds the tuple of the new message, and S4 builds the copies.
        CI = self.prune(messages, self.shrink_tuples(old, event), old)
        with_own = CI | {(event.step, D): equals_set(event.dests, D) for D in subsets(messages.processes)}
        CI_m = store_tuples(CI if self.readings["J-2"] == "a" else with_own)  # without or with its own tuple
        carries_all = self.readings["J-8"] != "a"  # otherwise a copy has only the constraints for its own destination
        copies = {
            to: CI_m | {("DC", q, j): bit for (q, j), bit in DC.items() if carries_all or j == to}
            for to in messages.processes
        }
        return StepResult({**select_variable(before, "DLV"), **store_tuples(with_own)}, copies)

    def shrink_tuples(self, CI: Tuples, event: Event) -> Tuples:
        """Remove the new message's destinations from each D (S2); or, under J-1b, its sender, if D has any of them."""
        shrunk: Tuples = {}
        for (q, D), bit in CI.items():
            overlaps = disj(event.dests[j] for j in D)
            leaves = {j: event.dests[j] if self.readings["J-1"] == "a" else both(overlaps, event.sender[j]) for j in D}
            for E in subsets(D):
                becomes_E = conj(neg(leaves[j]) if j in E else leaves[j] for j in D)
                shrunk[q, E] = either(shrunk.get((q, E), False), both(bit, becomes_E))
        return shrunk

    def is_ready(self, messages: Messages, state: Bits, at: int, copy: Bits, sender: Mapping[int, Bit]) -> Bit:
        """Return the delivery condition R1."""
        waits = []
        for name, bit in copy.items():
            match name:
                case ("DC", origin, destination) if self.readings["J-8"] == "b" or destination == at:
                    waits.append(implies(bit, state.get(("DLV", origin), False)))
        return conj(waits)

    def receive(self, messages: Messages, event: Event, before: Bits, copy: Bits) -> StepResult:
        """Encode the delivery, steps R3 to R9."""
        CI = load_tuples(messages, before)
        CI_m = self.insert_received(load_tuples(messages, copy), event)
        CI, CI_m = self.drop_outdated(messages, CI, CI_m)
        old = CI
        if self.readings["J-9"] in "ac":  # the readings that have step R6
            CI, CI_m = intersect(messages, CI, CI_m)
        # R7 unites both sides. `in_either` is the same union with CI as before R6, which `prune` needs for J-7d.
        union = {qD: either(bit, CI_m[qD]) for qD, bit in CI.items()}
        in_either = {qD: either(bit, CI_m[qD]) for qD, bit in old.items()}
        if self.readings["J-4"] == "a":
            union = remove_repeated(messages, union)
        union = self.prune(messages, union, in_either)
        return StepResult({**self.record_delivery(messages, event, before), **store_tuples(union)})

    def insert_received(self, CI_m: Tuples, event: Event) -> Tuples:
        """Return CI_m with the tuple of the received message inserted (R4)."""
        letter = self.readings["J-10"]  # D (a) omits the receiver, (b) must also be non-empty, (c) keeps it
        D = event.dests if letter == "c" else {d: and_not(bit, event.at[d]) for d, bit in event.dests.items()}
        after = {}
        for (q, E), bit in CI_m.items():
            is_received = event.message.get(q, False)
            # Under J-2b and J-2d the copy already has a tuple of its own message, which the new one replaces.
            stays = and_not(bit, is_received) if self.readings["J-2"] in "bd" else bit
            new = False if letter == "b" and not E else both(is_received, equals_set(D, E))
            after[q, E] = either(stays, new)
        return after

    def drop_outdated(self, messages: Messages, CI: Tuples, CI_m: Tuples) -> tuple[Tuples, Tuples]:
        """Drop a tuple if the other side has a later one of its sender and none of its message (R5)."""
        if self.readings["J-9"] in "cd":  # the readings that omit this step
            return CI, CI_m
        in_CI, in_CI_m = find_listed(messages, CI), find_listed(messages, CI_m)
        outdated, outdated_m = {}, {}
        for q in messages.origins:
            outdated[q] = and_not(has_later(messages, in_CI_m, q), in_CI_m[q])
            outdated_m[q] = and_not(has_later(messages, in_CI, q), in_CI[q])
        return (
            {(q, D): and_not(bit, outdated[q]) for (q, D), bit in CI.items()},
            {(q, D): and_not(bit, outdated_m[q]) for (q, D), bit in CI_m.items()},
        )

    def prune(self, messages: Messages, CI: Tuples, before: Tuples) -> Tuples:
        """Drop the older tuples whose D is empty (S3 and R9). `before` is CI before destinations were removed."""
        letter = self.readings["J-7"]  # keep (a) each sender's latest, (b) none, (c) all, (d) also those already empty
        if letter == "c":
            return CI
        after, has_tuple = dict(CI), find_listed(messages, CI)
        for q in messages.origins:
            is_older = has_later(messages, has_tuple, q)
            stays = False if letter == "b" else neg(is_older)
            if letter == "d":
                stays = either(stays, before[q, Set()])
            after[q, Set()] = both(CI[q, Set()], stays)
        return after

    def record_delivery(self, messages: Messages, event: Event, before: Bits) -> dict[Hashable, Bit]:
        """Return DLV, updated for the sender of the delivered message (R3)."""
        DLV: dict[Hashable, Bit] = {}
        for q in messages.origins:
            # DLV has a bit per message q: whether the counter of q's sender has reached q. The delivery of a message r
            # of the same sender reaches q if q is no later than r.
            old = before.get(("DLV", q), False)
            of_sender = {r: both(bit, messages.same_sender(q, r)) for r, bit in event.message.items()}
            reached = disj(bit for r, bit in of_sender.items() if q <= r)
            DLV["DLV", q] = {
                "a": ite(disj(of_sender.values()), reached, old),
                "b": either(reached, old),
                "c": either(of_sender.get(q, False), old),
            }[self.readings["J-5"]]  # a: overwrite the timestamp; b: take the maximum; c: keep a set of messages
        return DLV

    def state_fact(self, messages: Messages, state: Bits, slot: int, d: int) -> Bit:
        """Return whether CI has a tuple that lists d for the message of step `slot`."""
        return lists_destination(load_tuples(messages, state), slot, d)

    def copy_fact(self, messages: Messages, copy: Bits, to: int, slot: int, d: int) -> Bit:
        """Return whether CI_m or DC_m of the copy lists d for the message of step `slot`."""
        return either(copy.get(("DC", slot, d), False), lists_destination(load_tuples(messages, copy), slot, d))


def subsets(of: Iterable[int]) -> list[Set]:
    """Return all subsets, the empty one first."""
    return _subsets(frozenset(of))


@cache
def _subsets(of: Set) -> list[Set]:
    members = sorted(of)
    return [Set(some) for size in range(len(members) + 1) for some in combinations(members, size)]


def equals_set(bits: Mapping[int, Bit], D: Set) -> Bit:
    """Return whether D is exactly the set of keys whose bits are true."""
    return conj(bit if d in D else neg(bit) for d, bit in bits.items())


def load_tuples(messages: Messages, bits: Bits) -> Tuples:
    """Return the tuples stored in `bits`."""
    return {(q, D): bits.get(("CI", q, D), False) for q in messages.origins for D in subsets(messages.processes)}


def store_tuples(CI: Tuples) -> dict[Hashable, Bit]:
    """Return the tuples as named Booleans."""
    return {("CI", *qD): bit for qD, bit in CI.items()}


def find_listed(messages: Messages, CI: Tuples) -> dict[int, Bit]:
    """Return, for each message, whether it has a tuple."""
    return {q: disj(CI[q, D] for D in subsets(messages.processes)) for q in messages.origins}


def lists_destination(CI: Tuples, q: int, d: int) -> Bit:
    """Return whether a tuple of message q has d in its D."""
    return disj(bit for (r, D), bit in CI.items() if r == q and d in D)


def intersect(messages: Messages, CI: Tuples, CI_m: Tuples) -> tuple[Tuples, Tuples]:
    """For messages on both sides, intersect D with every D of CI_m and drop the tuples of CI_m (R6)."""
    in_CI = find_listed(messages, CI)
    after: Tuples = {}
    for (q, D), bit in CI.items():
        stays = {d: neg(disj(other for (r, E), other in CI_m.items() if r == q and d not in E)) for d in D}
        for E in subsets(D):
            after[q, E] = either(after.get((q, E), False), both(bit, equals_set(stays, E)))
    return after, {(q, D): and_not(bit, in_CI[q]) for (q, D), bit in CI_m.items()}


def remove_repeated(messages: Messages, CI: Tuples) -> Tuples:
    """Remove from each D the destinations that later tuples of the same sender list (R8)."""
    after: Tuples = {}
    for (q, D), bit in CI.items():
        later = [u for u in messages.origins if q < u]
        stays = {d: neg(disj(both(messages.same_sender(q, u), lists_destination(CI, u, d)) for u in later)) for d in D}
        for E in subsets(D):
            after[q, E] = either(after.get((q, E), False), both(bit, equals_set(stays, E)))
    return after
