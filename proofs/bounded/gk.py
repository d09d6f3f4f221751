"""Boolean encoding of the Gambhire-Kshemkalyani (GK) algorithm of `models/gk.py` for bounded model checking.

In GK a message waits only for part of its causal past. The names and step labels (E1 to E7, R1 to R8) are the paper's:

- PREV counts, per channel, the messages that receivers must wait for, and CONC the rest of the causal past. A message
  carries them as SP and SC. DELIV counts deliveries. All are unary numbers.
- The vector clock ECV covers the causal past, and MCV the part that sends depend on. When a send depends on an event
  beyond MCV, MCV advances to ECV and CONC moves into PREV. A clock is a set of steps, so a maximum is a union.

`before` is the state of the acting process, and `copy` what the message carries. k is a process, u a step of the run,
and n a unary number. `self.readings["GK-1"]` is the letter of the chosen interpretation of the ambiguous step GK-1.
"""

from collections.abc import Hashable, Mapping
from typing import ClassVar

from .algorithm import Algorithm, Event, Messages, StepResult
from .booleans import (
    Bit,
    Bits,
    Count,
    add,
    and_not,
    at_least,
    both,
    conj,
    disj,
    either,
    iff,
    implies,
    is_at_most,
    ite,
    load_count,
    neg,
    or_zero,
    plus_one,
    subtract,
)
from .rst import increment, load_matrix, maximum, select_variable, store_matrix, store_row

StepSet = dict[int, Bit]
"""A vector clock, as the set of steps that it covers."""


class GK(Algorithm):
    """The GK algorithm: a copy waits only for the messages up to the vector clock MCV."""

    name = "gk"
    encoded: ClassVar[Mapping[str, str]] = {
        "GK-1": "abcd", "GK-2": "ab", "GK-3": "ab", "GK-5": "abc", "GK-8": "acd", "GK-9": "abc", "GK-12": "ab",
        "GK-19": "ab",
    }  # fmt: skip
    semantic = True

    @property
    def is_symmetric(self) -> bool:
        """True, since no step depends on the order of the processes."""
        return True

    def send(self, messages: Messages, event: Event, before: Bits) -> StepResult:
        """Encode the send, steps E1 to E7."""
        PREV, CONC = load_matrix(messages, before, "PREV"), load_matrix(messages, before, "CONC")
        precedes = self.should_semantically_precede(event, before)
        MCV, ECV = self.vectors_after_send(messages, event, before, precedes)
        # If the send depends on an event beyond MCV, all of CONC moves into PREV.
        PREV = {cell: ite_count(precedes, add(n, CONC[cell]), n) for cell, n in PREV.items()}
        CONC = {cell: or_zero(n, neg(precedes)) for cell, n in CONC.items()}
        in_PREV = precedes if self.readings["GK-1"] in "cd" else False  # the new message counts in PREV, not CONC
        after_PREV = increment(PREV, {k: both(bit, in_PREV) for k, bit in event.sender.items()}, event.dests)
        after_CONC = increment(CONC, {k: and_not(bit, in_PREV) for k, bit in event.sender.items()}, event.dests)
        # The copy carries the matrices from before the new message is counted, or (GK-8c) from after. It carries no
        # clock (GK-5a), MCV (GK-5b), or both clocks (GK-5c).
        sent_PREV, sent_CONC = (after_PREV, after_CONC) if self.readings["GK-8"] == "c" else (PREV, CONC)
        copy: dict[Hashable, Bit] = {**store_matrix(sent_PREV, "PREV"), **store_matrix(sent_CONC, "CONC")}
        copy |= store_vector(MCV, "MCV") if self.readings["GK-5"] != "a" else {}
        copy |= store_vector(ECV, "ECV") if self.readings["GK-5"] == "c" else {}
        after = select_variable(before, "DELIV") | store_matrix(after_PREV, "PREV") | store_matrix(after_CONC, "CONC")
        after |= store_vector(MCV, "MCV") | store_vector(ECV, "ECV")
        return StepResult(after, dict.fromkeys(messages.processes, copy))

    def should_semantically_precede(self, event: Event, before: Bits) -> Bit:
        """Return whether the event depends on an event of its process after MCV[i] (Definition 5.2)."""
        if self.readings["GK-12"] == "b":  # every send depends on its whole past
            return True
        return disj(and_not(bit, before.get(("MCV", u), False)) for u, bit in event.depends_on.items())

    def vectors_after_send(
        self, messages: Messages, event: Event, before: Bits, precedes: Bit
    ) -> tuple[StepSet, StepSet]:
        """Return MCV and ECV after a send. MCV advances only if `precedes`: the send depends on an event beyond it."""
        MCV, old_ECV = load_vector(messages, before, "MCV"), load_vector(messages, before, "ECV")
        ECV = {**old_ECV, event.step: True}
        new_MCV = old_ECV if self.readings["GK-1"] == "b" else ECV  # whether MCV includes the send itself
        return {u: either(MCV.get(u, False), both(precedes, new_MCV.get(u, False))) for u in ECV}, ECV

    def is_ready(self, messages: Messages, state: Bits, at: int, copy: Bits, sender: Mapping[int, Bit]) -> Bit:
        """Return the delivery condition R1."""
        holder_of_PREV = state if self.readings["GK-19"] == "a" else copy  # whose PREV R1 compares with DELIV
        conditions = []
        for k in messages.processes:
            SP, delivered = load_count(holder_of_PREV, "PREV", k, at), load_count(state, "DELIV", k)
            holds = is_at_most(SP, delivered)
            if self.readings["GK-2"] == "b":  # also wait for all earlier messages of the sender
                sent_earlier = add(load_count(copy, "PREV", k, at), load_count(copy, "CONC", k, at))
                holds = ite(sender[k], is_at_most(sent_earlier, delivered), holds)
            conditions.append(holds)
        return conj(conditions)

    def receive(self, messages: Messages, event: Event, before: Bits, copy: Bits) -> StepResult:
        """Encode the delivery, steps R3 to R8, and update the vector clocks."""
        PREV, CONC = load_matrix(messages, before, "PREV"), load_matrix(messages, before, "CONC")
        SP, SC = load_matrix(messages, copy, "PREV"), load_matrix(messages, copy, "CONC")
        sent_MCV, sent_ECV = load_vector(messages, copy, "MCV"), load_vector(messages, copy, "ECV")
        dests = event.dests if self.readings["GK-3"] == "b" else event.at  # count all copies, or only this one
        # R3 counts the message itself in the carried matrices, or (GK-8d) in the receiver's own CONC.
        if self.readings["GK-8"] == "d":
            CONC = increment(CONC, event.sender, dests)
        else:
            in_SP = self.is_in_SP(messages, event, sent_MCV, sent_ECV)
            SP = increment(SP, {k: both(bit, in_SP) for k, bit in event.sender.items()}, dests)
            SC = increment(SC, {k: and_not(bit, in_SP) for k, bit in event.sender.items()}, dests)
        DELIV = {k: plus_one(load_count(before, "DELIV", k), event.sender[k]) for k in messages.processes}
        # R7 and R8: merge PREV, and merge the counts of the whole past. CONC is their difference.
        after_PREV = maximum(PREV, SP)
        ours = {cell: add(n, PREV[cell]) for cell, n in CONC.items()}
        whole_past = maximum(ours, {cell: add(n, SC[cell]) for cell, n in SP.items()})
        after_CONC = {cell: subtract(n, after_PREV[cell]) for cell, n in whole_past.items()}
        MCV, ECV = load_vector(messages, before, "MCV"), load_vector(messages, before, "ECV")
        MCV = {u: either(bit, sent_MCV[u]) for u, bit in MCV.items()}
        ECV = {**{u: either(bit, sent_ECV[u]) for u, bit in ECV.items()}, event.step: True}
        after = {**store_row(DELIV, "DELIV"), **store_matrix(after_PREV, "PREV"), **store_matrix(after_CONC, "CONC")}
        return StepResult({**after, **store_vector(MCV, "MCV"), **store_vector(ECV, "ECV")})

    def is_in_SP(self, messages: Messages, event: Event, sent_MCV: StepSet, sent_ECV: StepSet) -> Bit:
        """Return whether R3 counts the message in SP: under reading GK-1d, if the copy has both vectors.

        The message belongs in SP if MCV advanced at its send. Then MCV and ECV agree on all steps of its sender.
        """
        if self.readings["GK-1"] != "d" or self.readings["GK-5"] != "c":
            return False
        return conj(
            implies(both(messages.acts(u, i), event.sender[i]), iff(sent_MCV[u], sent_ECV[u]))
            for u in messages.origins
            for i in messages.processes
        )

    def delivery_dependency(self, messages: Messages, step: int, on: int, is_last: Bit) -> Bit | None:
        """Apply reading GK-9: a delivery depends on no event, on any, or on the previous one."""
        return {"a": False, "b": None, "c": is_last}[self.readings["GK-9"]]


def ite_count(condition: Bit, yes: Count, no: Count) -> Count:
    """Return `yes if condition else no`. Requires no <= yes."""
    return tuple(either(both(condition, bit), at_least(no, n)) for n, bit in enumerate(yes, 1))


def load_vector(messages: Messages, bits: Bits, name: str) -> StepSet:
    """Return the vector clock stored under `name`."""
    return {u: bits.get((name, u), False) for u in messages.origins}


def store_vector(vector: StepSet, name: str) -> dict[Hashable, Bit]:
    """Return the bits of a vector clock, keyed under `name`."""
    return {(name, u): bit for u, bit in vector.items()}
