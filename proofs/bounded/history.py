"""The true causal past of every process and every send, as Boolean formulas, against which an algorithm is checked.

It is computed from the steps alone, whatever the algorithm stores. A past is a set of named `Bit`s. Example: step 1
sends a message, and P2 receives it in step 2. The past of P2 then has ("sent", 1) and ("got", 1, 2): message 1 is
delivered at P2. A message is named by its origin (see `bounded`).

The dependencies of semantic order are kept separately.
"""

from collections.abc import Hashable, Iterator

from .booleans import Bit, Bits, and_not, both, conj, disj, either, implies, neg, select_case
from .unrolling import Copy, SymbolicStep, Unrolling


class History:
    """The causal pasts in the runs of an `Unrolling`. Call `record_step` for each step, before its effect.

    A past consists of the messages sent in it and the (message, destination) pairs delivered in it.
    """

    def __init__(self, runs: Unrolling) -> None:
        self.runs = runs
        self.pasts: dict[int, Bits] = {p: {} for p in runs.processes}  # of each process, after the steps so far
        self.before_send: dict[int, Bits] = {}
        """For each step, the past of the acting process just before it."""
        self._ancestors: dict[int, dict[int, Bit]] = {}  # [step][m]: it depends on message m, sends or receives it
        self._predecessors: dict[int, dict[int, Bit]] = {}  # [step][m]: its message must wait for message m
        self.too_early: Bit = False
        """Whether the last step delivers a message before one that must precede it there."""

    def must_precede(self, origin: int, other: int) -> Bit:
        """Return whether message `other` must be delivered before message `origin`."""
        if self.runs.algorithm.semantic:
            return self._predecessors[origin].get(other, False)
        return self._happened_before(other, origin)

    def _predecessors_of(self, copy: Copy) -> Iterator[tuple[Copy, Bit]]:
        """Yield each older copy to the same process, and whether it exists and must precede `copy`."""
        for older in self.runs.copies:
            if older.to == copy.to and older.origin < copy.origin and not older.is_signal:
                yield older, both(self.must_precede(copy.origin, older.origin), older.exists)

    def is_due(self, copy: Copy) -> Bit:
        """Return whether all messages that must precede the copy are delivered at its destination."""
        return conj(implies(precedes, older.received) for older, precedes in self._predecessors_of(copy))

    def has_predecessor(self, copy: Copy) -> Bit:
        """Return whether the packet is a copy that exists, and some message to its destination must precede it."""
        return not copy.is_signal and both(copy.exists, disj(precedes for _, precedes in self._predecessors_of(copy)))

    def record_step(self, step: SymbolicStep) -> None:
        """Add to the acting process's past the step's own event and, on a receipt, the past of the message's send."""
        runs, number = self.runs, len(self.runs.steps) + 1
        copies = [copy for copy in runs.copies if not copy.is_signal]
        self.too_early = disj(
            and_not(both(step.receives[copy.origin], step.at[copy.to]), self.is_due(copy)) for copy in copies
        )
        # The solver chooses who acts, so select that process's past by cases. `abbreviate_all` gives each formula a
        # variable, which keeps the formulas of later steps small.
        before = runs.abbreviate_all("past", select_case((step.at[p], self.pasts[p]) for p in runs.processes))
        self.before_send[number] = before
        sender_pasts = [(bit, self.before_send[origin]) for origin, bit in step.receives.items()]
        own_event: dict[Hashable, Bit] = {("sent", origin): bit for origin, bit in step.receives.items()}
        own_event["sent", number] = step.sends
        own_event |= {
            ("got", copy.origin, copy.to): both(step.receives[copy.origin], step.at[copy.to]) for copy in copies
        }
        # The new past is the union of the old one, the past of the received message's send, and the event itself.
        learnt = select_case(sender_pasts)
        names = {**before, **learnt, **own_event}
        after = {name: disj(part.get(name, False) for part in (before, learnt, own_event)) for name in names}
        after = runs.abbreviate_all("past", after)
        # Only the acting process gets the new past.
        updated = {p: _select_past(step.at[p], after, self.pasts[p]) for p in runs.processes}
        self.pasts = {p: runs.abbreviate_all("past", past) for p, past in updated.items()}
        if runs.algorithm.semantic:
            self._record_dependency(number, step)

    def _record_dependency(self, number: int, step: SymbolicStep) -> None:
        """Record the messages that the step must follow under semantic order: those `inherited` from the event it
        depends on and, for later steps, also the one it sends, or the one it receives with its predecessors."""
        # All of q, r and u are earlier steps: q sends the message in question, u is the step that this one depends on,
        # and r sent the message that this step receives.
        earlier = range(1, number)
        parents = [(bit, self._ancestors[u]) for u, bit in step.depends_on.items()]
        inherited = {q: disj(both(bit, ancestors[q]) for bit, ancestors in parents if q in ancestors) for q in earlier}
        received = {
            q: disj(both(bit, self._comes_with(q, r)) for r, bit in step.receives.items() if q <= r) for q in earlier
        }
        self._predecessors[number] = self._abbreviate(inherited)
        ancestors = {q: either(inherited[q], received[q]) for q in earlier} | {number: step.sends}
        self._ancestors[number] = self._abbreviate(ancestors)

    def _comes_with(self, q: int, r: int) -> Bit:
        """Return whether message q is message r, or one of its predecessors under semantic order."""
        return True if r == q else self._predecessors[r].get(q, False)

    def _abbreviate(self, bits: dict[int, Bit]) -> dict[int, Bit]:
        return {q: self.runs.abbreviate("behind", bit) for q, bit in bits.items()}

    def required(self, past: Bits, origin: int, d: int) -> Bit:
        """Return whether a past requires the fact "the message must still reach d": the past contains its send, but
        neither its delivery at d nor a later message to d."""
        covered = disj(
            conj([past.get(("sent", later), False), self.runs.to(later, d), self._happened_before(origin, later)])
            for later in self.runs.origins
            if origin < later
        )
        needed = [past.get(("sent", origin), False), self.runs.to(origin, d), neg(past.get(("got", origin, d), False))]
        return conj([*needed, neg(covered)])

    def _happened_before(self, first: int, second: int) -> Bit:
        return self.before_send[second].get(("sent", first), False)


def _select_past(acts: Bit, new: Bits, old: Bits) -> Bits:
    """Return `new if acts else old`. The new past has all names of the old one."""
    return {name: either(and_not(old.get(name, False), acts), both(acts, bit)) for name, bit in new.items()}
