"""Invariant templates of the base theory: what a stored number or set entry may say about the causal past.

An example is "V[k] is the count of known messages of k". Templates are instantiated for each `Slot`: one function of a
process's state or of a copy's control information. k.t is message t of process k.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations, permutations, product
from typing import NamedTuple

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, TO
from ..lifting.groups import MEMBER
from ..lifting.shapes import Entries, Fields, Fixed, Scalar, Shape, Vector, beside_keys, field_names
from ..lifting.terms import BOOL, INT, PROCESS, Symbol, Term, and_, eq, exists, le, not_, or_
from ..lifting.texts import Words
from ..lifting.values import Maybe
from .clocks import AMOUNT, CLOCK, OF_COPY, OF_STATE, larger, within
from .group_counters import AMOUNT_IN, LATEST_IN

ROLES = {STATE: {ME: "this process"}, CONTROL: {SENDER: "the sender", TO: "the receiver"}}
CUTS = {
    STATE: {"known": OF_STATE},
    CONTROL: {"earlier": OF_COPY, "earlier or present": OF_COPY.after_send(SENDER)},
}
LETTERS = {PROCESS: "kdqrs", INT: "tuvw", BOOL: "bc", f.GROUP: "gh"}


@dataclass(frozen=True)
class Slot:
    """One function of the state or of the control information (the `holder`); it exists where `present` holds.

    `text` names a number, as in "LAST[k][d]", or states a membership, as in "LOG has (k, t)"; `letters` name the axes.
    """

    holder: str
    symbol: Symbol
    present: Term
    text: str
    letters: tuple[str, ...]

    @property
    def value(self) -> Term:
        """The function applied to its own argument variables (its axes)."""
        return self.symbol(*self.symbol.axes)

    def named(self, names: Sequence[str]) -> str:
        """Return the description with other names for the axes."""
        new = dict(zip(self.letters, names, strict=True))
        return re.sub(r"(?<=[\[( ])\w+", lambda word: new.get(word[0], word[0]), self.text)

    def axes(self, sort: str) -> dict[Term, str]:
        """Return the axes of one sort, with their letters."""
        return {x: name for x, name in zip(self.symbol.axes, self.letters, strict=True) if x.sort == sort}

    @property
    def processes(self) -> dict[Term, str]:
        """The processes that a conjunct about this slot can mention, with their names."""
        return self.axes(PROCESS) | ROLES[self.holder]


def letters(sorts: tuple[str, ...]) -> tuple[str, ...]:
    """Return distinct names for variables of these sorts."""
    return tuple((LETTERS[s][sorts[:i].count(s) :][:1] or f"x{i}") for i, s in enumerate(sorts))


def slots(shape: Shape, path: str, text: str, takes: tuple[str, ...] = (), present: Term = f.TRUE) -> Iterator[Slot]:
    """Yield the slots of a value of this shape. `text` is the value's name for the user."""
    holder = path.partition(".")[0]
    if isinstance(shape, Scalar):
        yield Slot(holder, Symbol(path, takes, shape.sort), present, text, letters(takes))
    elif isinstance(shape, Fields):
        names = [f"{text}.{name}".removeprefix("state.") for name in field_names(shape.kind)]
        names = [f"`{text} is not None`", text] if shape.kind is Maybe else names
        if isinstance(shape.kind, Words):  # braces would be taken for the places of variables
            names = [f"`{text} == {word!r}`".replace("{", "<").replace("}", ">") for word in shape.kind]
        alone = path.endswith(".entry") and sum(not _is_blank(part) for part in shape.parts) == 1
        for i, (inner, part) in enumerate(shape.named(path)):
            yield from slots(part, inner, names[i] if names else text if alone else f"{text}[{i}]", takes, present)
    elif isinstance(shape, Vector):
        yield from slots(shape.item, path, f"{text}[{letters((*takes, PROCESS))[-1]}]", (*takes, PROCESS), present)
    elif isinstance(shape, Entries) and shape.item is not None:
        sorts = (*takes, *(key.sort for key in shape.keys().values()))
        key = ", ".join(letters(sorts)[len(takes) :])
        has = f"{text} has ({key})" if "," in key else f"{text} has {key or 'an entry'}"
        yield (slot := Slot(holder, Symbol(path, sorts, BOOL), present, has, letters(sorts)))
        yield from slots(beside_keys(shape), f"{path}.entry", f"{text}[{key}]", sorts, and_(present, slot.value))


def _is_blank(shape: Shape) -> bool:
    return isinstance(shape, Fixed) or (isinstance(shape, Fields) and all(map(_is_blank, shape.parts)))


class Meaning(NamedTuple):
    """A term with its description. With `when`, the term is only a lower bound, and only under that condition."""

    term: Term
    text: str
    when: Term | None = None


def cases(slot: Slot) -> Iterator[Meaning]:
    """Yield the parts of a slot that may need their own template, such as the diagonal; the whole slot first."""
    yield Meaning(f.TRUE, "")
    for (a, first), (b, second) in combinations(slot.processes.items(), 2):
        if a in slot.symbol.axes:
            yield Meaning(not_(eq(a, b)), f"unless {first} is {second}: ")
            yield Meaning(eq(a, b), f"where {first} is {second}: ")
    for a, name in slot.axes(PROCESS).items() if slot.holder == CONTROL else ():
        yield Meaning(not_(DEST(SENDER, NUMBER, a)), f"unless the message goes to {name}: ")
        yield Meaning(DEST(SENDER, NUMBER, a), f"where the message goes to {name}: ")


def numbers(slot: Slot, load: str) -> Iterator[Meaning]:
    """Yield the terms that an integer may equal or be bounded by, simplest first."""
    yield Meaning(f.ZERO, "0")
    cuts = CUTS[slot.holder].items()
    for (g, G), (known, cut), (k, K) in product(slot.axes(f.GROUP).items(), cuts, slot.processes.items()):
        yield Meaning(AMOUNT_IN(k, cut.known(k), g), f"the count of {known} messages of {K} in the group {G}")
        yield Meaning(
            LATEST_IN(k, cut.known(k), g), f"the number of the latest {known} message of {K} in the group {G}"
        )
    for (known, cut), (k, K) in product(cuts, slot.processes.items()):
        yield Meaning(cut.known(k), f"the count of {known} messages of {K}")
    for (known, cut), ((k, K), (d, D)) in product(cuts, permutations(slot.processes.items(), 2)):
        if load != "broadcast":
            yield Meaning(cut.latest(k, d), f"the number of the latest {known} message of {K} to {D}")
            yield Meaning(AMOUNT(k, cut.known(k), d), f"the count of {known} messages of {K} to {D}")
    known, cut = next(iter(cuts))
    for (k, K), (d, D) in permutations(slot.processes.items(), 2):
        yield Meaning(cut.seen(k, d), f"the count of messages of {K} that {D} is known to know")
        if load != "broadcast":
            yield Meaning(AMOUNT(k, cut.seen(k, d), d), f"the count of messages of {K} known to be delivered at {D}")
        latest = cut.latest(k, d)
        required = and_(f.lt(cut.seen(k, d), latest), f.lt(cut.covered(k, d), latest))
        for when, words in ((required, "is required"), (f.lt(cut.seen(k, d), latest), "is not known to be delivered")):
            text = f"the latest {known} message of {K} to {D}, if that {words}"
            yield Meaning(latest, f"the number of {text}", when)
            yield Meaning(AMOUNT(k, cut.known(k), d), f"the position in its channel of {text}", when)


def numbers_or_zero(slot: Slot, load: str) -> Iterator[Meaning]:
    """Yield the terms that an integer may equal if it is reset to 0 once it is no longer needed."""
    known, cut = next(iter(CUTS[slot.holder].items()))
    for k, K in slot.axes(PROCESS).items() if load == "broadcast" else ():
        text = f"the number of the latest {known} message of {K} if no {known} message follows that, and else 0"
        yield Meaning(f.ite(f.lt(cut.followed(k), cut.known(k)), cut.known(k), f.ZERO), text)


def statements(slot: Slot) -> Iterator[Meaning]:
    """Yield further statements about an integer that are not bounds."""
    x, (known, cut) = slot.value, next(iter(CUTS[slot.holder].items()))
    for (k, K), (d, D) in permutations(slot.processes.items(), 2):
        behind = le(x, larger(cut.covered(k, d), cut.latest(k, d)))
        yield Meaning(or_(eq(x, f.ZERO), DEST(k, x, d)), f"is 0 or the number of a message of {K} to {D}")
        yield Meaning(behind, f"counts only messages of {K} up to some {known} message to {D}")


def basics(slot: Slot) -> Iterator[Meaning]:
    """Yield "the set names only messages in the past": a weak statement, easy to prove and often enough."""
    known, cut = next(iter(CUTS[slot.holder].items()))
    for (k, K), (t, T) in product(slot.axes(PROCESS).items(), slot.axes(INT).items()):
        yield Meaning(f.implies(slot.value, cut.has(k, t)), f"only if {K}.{T} is {known}")


def truths(slot: Slot, load: str) -> Iterator[Meaning]:
    """Yield the formulas that a flag or a set membership may imply, or be implied by."""
    yield Meaning(f.FALSE, "never")
    yield Meaning(f.TRUE, "always")
    for g, G in slot.axes(f.GROUP).items():
        p, q = f.fresh(PROCESS), f.fresh(PROCESS)
        two = exists([p, q], and_(MEMBER(g, p), MEMBER(g, q), not_(eq(p, q))))
        yield Meaning(two, f"the group {G} has two members or more")
        yield Meaning(exists([p], MEMBER(g, p)), f"the group {G} has a member")
        for known, cut in CUTS[slot.holder].items():
            used = exists([p], le(f.ONE, LATEST_IN(p, cut.known(p), g)))
            yield Meaning(used, f"some {known} message is in the group {G}")
    senders = slot.processes if len(slot.axes(PROCESS)) < 2 else slot.axes(PROCESS)
    messages = [(k, t, f"{K}.{T}" if len(K) == 1 else f"message {T} of {K}")
                for t, T in slot.axes(INT).items() for k, K in senders.items()]  # fmt: skip
    for t, T in slot.axes(INT).items():
        yield Meaning(le(f.ZERO, t), f"{T} is not negative")
        for term, text, when in numbers(slot, load):
            if not when and term is not f.ZERO:
                yield Meaning(within(t, term), f"{T} is from 1 to {text}")
                yield Meaning(le(t, term), f"{T} is at most {text}")
                yield Meaning(eq(t, term), f"{T} is {text}")
                yield Meaning(and_(le(f.ONE, t), eq(t, term)), f"{T} is {text}, and not 0")
    for k, t, M in messages:
        for known, cut in CUTS[slot.holder].items():
            yield Meaning(
                and_(cut.has(k, t), f.lt(cut.followed(k), t)), f"{M} is {known}, and no {known} message follows it"
            )
        for d, D in slot.processes.items():
            if d is not k:
                yield from _addressed(slot, k, t, d, M, D)
                yield Meaning(DEST(k, t, d), f"{M} goes to {D}")
        d = f.fresh(PROCESS)
        yield from (Meaning(exists([d], m.term), m.text) for m in _addressed(slot, k, t, d, M, "some process"))
    for (k, t, M), (q, u, N) in permutations(messages, 2):
        if t is not u and k is not q:
            yield Meaning(within(t, CLOCK(q, u, k)), f"{M} is in the past of {N}")
    for term, text, when in numbers(slot, load) if slot.symbol.name.endswith(".test") else ():
        if not when and term is not f.ZERO:
            yield Meaning(le(f.ONE, term), f"{text} is not 0")
    known, cut = next(iter(CUTS[slot.holder].items()))
    for k, K in () if messages else slot.axes(PROCESS).items():
        yield Meaning(f.lt(cut.followed(k), cut.known(k)), f"some {known} message of {K} is followed by no other")
    for d, D in () if messages else slot.processes.items():
        q, t = f.fresh(PROCESS), f.fresh(INT)
        for k, M in ((q, "some message"), *((k, f"some message of {K}") for k, K in slot.processes.items())):
            yield from (Meaning(exists([q, t], m.term), m.text) for m in _addressed(slot, k, t, d, M, D))


def _addressed(slot: Slot, k: Term, t: Term, d: Term, M: str, D: str) -> Iterator[Meaning]:
    known, cut = next(iter(CUTS[slot.holder].items()))
    goes = and_(cut.has(k, t), DEST(k, t, d))
    yield Meaning(goes, f"{M} is {known} and goes to {D}")
    yield Meaning(and_(DEST(k, t, d), le(t, cut.seen(k, d))), f"{M} is known to be delivered at {D}")
    yield Meaning(cut.pending(k, t, d), f"{M} is {known}, goes to {D}, and is not known to be delivered there")
    yield Meaning(cut.required(k, t, d), f"{M} is required for {D}")
    if slot.holder == CONTROL:
        elsewhere = and_(cut.required(k, t, d), not_(DEST(SENDER, NUMBER, d)))
        yield Meaning(required_on_copy(k, t, d), f"{M} is required on this copy for {D}")
        yield Meaning(elsewhere, f"{M} is required for {D}, to which the message does not go")


def required_on_copy(k: Term, t: Term, d: Term) -> Term:
    """Return the formula "k.t was required for d before the send, and d is no other destination of the message"."""
    return and_(OF_COPY.required(k, t, d), or_(eq(d, TO), not_(DEST(SENDER, NUMBER, d))))
