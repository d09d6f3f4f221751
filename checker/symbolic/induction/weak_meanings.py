"""Invariant templates for an algorithm that guarantees an order weaker than causal order.

Each template proposes what a stored number or set entry (a slot) represents. A barrier is an event after which messages
wait for its whole causal past; the messages in that past are "awaited". k.t is message t of process k.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import permutations, product

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEPENDS_ON, DEST, ME, SENDER, STATE, Algorithm
from ..lifting.terms import BOOL, INT, PROCESS, Term, and_, eq, le, lt
from .clocks import AMOUNT, LATEST, within
from .guesses import Fact
from .meanings import Meaning, Slot
from .weak_conditions import Plan
from .weak_pasts import CHOSEN, COPY, DEPENDS, HERE, HIGHEST, HIGHEST_TO, IS_BARRIER, VIEWS, Barriers, Part
from .weak_samples import tests_of

OWNERS = {STATE: ME, CONTROL: SENDER}


class Templates:
    """The templates for one slot, simplest first."""

    def __init__(self, slot: Slot, plan: Plan, semantic: bool) -> None:
        self.slot, self.plan, self.semantic = slot, plan, semantic
        self.view, self.owner = VIEWS[slot.holder], OWNERS[slot.holder]
        self.views = {"known": HERE}
        if slot.holder == CONTROL:
            self.views = {"earlier": COPY, "earlier or present": COPY.after_send(SENDER)}
        self.has_barriers = plan.barriers != Barriers()
        self.parts: dict[str, Part] = {word: view.past for word, view in self.views.items()}
        self.parts |= {"awaited": self.view.awaited} if self.has_barriers else {}
        self.pairs = list(permutations(slot.processes.items(), 2))

    def __iter__(self) -> Iterator[Meaning]:
        if self.slot.symbol.sort == PROCESS:
            return (Meaning(p, name) for p, name in self.slot.processes.items())
        return self._truths() if self.slot.symbol.sort == BOOL else self._numbers()

    def _events(self) -> Iterator[tuple[Term, str]]:
        """Yield the owner's events that the slot may refer to, each with a phrase for its dependencies."""
        if self.semantic:
            yield from ((u, f"event {U} sends or depends on") for u, U in self.slot.axes(INT).items())
        if self.semantic and self.slot.holder == CONTROL:
            yield CHOSEN, "the copy depends on"
            yield f.shifted(COPY.events(SENDER), 1), "the copy carries or depends on"

    def _depends(self, u: Term, k: Term, t: Term) -> Term:
        """Return the formula "the owner's event u sends or depends on k.t". An event in the slot must have happened."""
        happened = le(u, self.view.events(self.owner)) if u.op == "var" else f.TRUE
        return and_(happened, DEPENDS(self.owner, u, k, t))

    def _counts(self) -> Iterator[Meaning]:
        for (word, part), (k, K) in product(self.parts.items(), self.slot.processes.items()):
            yield Meaning(part.known(k), f"the count of {word} messages of {K}")
        for (word, view), (k, K) in product(self.views.items(), self.slot.processes.items()) if self.semantic else ():
            yield Meaning(view.events(k), f"the count of {word} events of {K}")
        if self.semantic and self.slot.holder == STATE:
            yield Meaning(f.shifted(HERE.events(ME), 1), "the number of the next event of this process")

    def _numbers(self) -> Iterator[Meaning]:
        seen = self.view.past.seen
        yield Meaning(f.ZERO, "0")
        for k, K in self.slot.axes(PROCESS).items() if self.plan.in_order and self.slot.holder == STATE else ():
            yield from _up_to(seen(k, ME), k, ME, f"of {K} delivered here")
        yield from self._counts()
        for (k, K), (d, D) in self.pairs:
            for word, part in self.parts.items():
                yield from _up_to(part.known(k), k, d, f"of {K} to {D}", f"{word} ")
            if self.plan.in_order:
                heard = f"up to the last message of {K} that {self.slot.processes[self.owner]} has sent or delivered"
                yield from _up_to(seen(k, d), k, d, f"of {K} known to be delivered at {D}")
                yield from _up_to(seen(k, self.owner), k, d, f"of {K} to {D}, {heard}")
            for word, view in self.views.items() if self.has_barriers else ():
                rest = f.arithmetic("-", AMOUNT(k, view.past.known(k), d), AMOUNT(k, view.awaited.known(k), d))
                yield Meaning(rest, f"the count of {word} messages of {K} to {D} that are not awaited")
            for u, text in self._events():
                yield Meaning(HIGHEST_TO(self.owner, u, k, d), f"the latest message of {K} to {D} that {text}")
            yield Meaning(seen(k, d), f"the latest message of {K} that {D} is known to have sent or delivered")
        for (u, text), (k, K) in product(self._events(), self.slot.processes.items()):
            yield Meaning(HIGHEST(self.owner, u, k), f"the latest message of {K} that {text}")

    def _truths(self) -> Iterator[Meaning]:
        slot = self.slot
        yield Meaning(f.FALSE, "never")
        yield Meaning(f.TRUE, "always")
        if self.has_barriers and slot.holder == CONTROL:
            yield Meaning(IS_BARRIER, "the send is a barrier")
        for (t, T), (term, text, _) in product(slot.axes(INT).items(), self._counts()):
            yield Meaning(within(t, term), f"{T} is from 1 to {text}")
            yield Meaning(and_(le(f.ZERO, t), le(t, term)), f"{T} is from 0 to {text}")
            yield Meaning(and_(le(f.ONE, t), eq(t, term)), f"{T} is {text}, and not 0")
        for (t, T), (term, text, _) in product(slot.axes(INT).items(), self._numbers()):
            if len(slot.axes(PROCESS)) > 1 and slot.present is f.TRUE:
                yield Meaning(and_(le(f.ONE, t), eq(t, term)), f"{T} is {text}, and not 0")
        for (t, T), (k, K) in product(slot.axes(INT).items(), slot.axes(PROCESS).items()):
            M, some = f"{K}.{T}", f.fresh(PROCESS)
            yield from (Meaning(self._depends(u, k, t), f"{x} {M}") for u, x in self._events() if u is not t)
            for d, D in slot.processes.items():
                yield from self._addressed(k, t, d, M, D) if d is not k else ()
            for term, text, _ in self._addressed(k, t, some, M, "some process") if len(slot.axes(PROCESS)) < 2 else ():
                yield Meaning(f.exists([some], term), text)

    def _addressed(self, k: Term, t: Term, d: Term, M: str, D: str) -> Iterator[Meaning]:
        yield Meaning(DEST(k, t, d), f"{M} goes to {D}")
        yield Meaning(self.view.delivered(k, t, d), f"{M} is known to be delivered at {D}")
        for word, part in self.parts.items():
            yield Meaning(part.goes(k, t, d), f"{M} is {word} and goes to {D}")
            if self.has_barriers and self.plan.in_order:
                yield Meaning(part.outstanding(k, t, d), f"{M} is outstanding at {D} among the {word} messages")
            if self.has_barriers and part is not self.view.awaited:
                later = and_(part.goes(k, t, d), lt(self.view.awaited.known(k), t))
                yield Meaning(later, f"{M} is {word}, goes to {D}, and is not awaited")
        for u, text in self._events():
            if u is not t:
                yield Meaning(and_(self._depends(u, k, t), DEST(k, t, d)), f"{text} {M}, which goes to {D}")


def _up_to(top: Term, k: Term, d: Term, text: str, word: str = "") -> Iterator[Meaning]:
    """Yield the latest number and the count of the messages to d among the first `top` messages of k."""
    yield Meaning(LATEST(k, top, d), f"the number of the latest {word}message {text}")
    yield Meaning(AMOUNT(k, top, d), f"the count of {word}messages {text}")


def about_dependencies(algorithm: Algorithm, barriers: Barriers, slots: Sequence[Slot]) -> Iterator[list[Fact]]:
    """Yield lists of candidates about the messages on which events depend. Each implies the later ones in its list."""
    u, k = f.fresh(INT), f.fresh(PROCESS)

    def awaited(holder: str, bound: Sequence[Term], q: Term, test: Term, text: str) -> list[Fact]:
        view = VIEWS[holder]
        if holder == CONTROL and bound and barriers.at_receiver:
            view = view.after_send(SENDER).after_barrier(IS_BARRIER)
        top = le(HIGHEST(q, u, k), view.awaited.known(k))
        return [
            Fact(holder, f.forall([*bound, u, k], f.implies(test, claim)), f"{text} only on awaited messages{more}")
            for claim, more in ((top, ""), (f.or_(eq(k, q), top), ", and on messages of its own process"))
        ]

    yield [Fact(CONTROL, eq(CHOSEN, f.ZERO), "the send depends on no event")]
    if barriers == Barriers():
        return
    yield [Fact(CONTROL, IS_BARRIER, "the send is a barrier")]
    yield awaited(CONTROL, (), SENDER, eq(u, CHOSEN), "the send depends")
    for slot in slots:
        if slot.symbol.sort == INT and slot.symbol.takes == (PROCESS,):
            (q,) = slot.symbol.axes
            yield awaited(slot.holder, [q], q, le(u, slot.value), f"each event of k up to {slot.text} depends")
    plain = and_(le(u, HERE.events(ME)), f.not_(f.substitute(barriers.send, {DEPENDS_ON: u})))
    yield awaited(STATE, (), ME, plain, "a send that is no barrier would depend")
    for test in tests_of(algorithm.receive, CONTROL, [SENDER]) if barriers.at_receiver else ():
        names = " and ".join(sorted(symbol.name for symbol in test.symbols))
        yield [Fact(CONTROL, eq(test, IS_BARRIER), f"receive tells from {names} whether the send is a barrier")]
