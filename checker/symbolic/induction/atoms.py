"""Invariant templates of the network theory: atomic statements about a copy, a process or a signal.

Candidates about the global state are short clauses over the atoms of one `Family`. The variables k, d, q and e are
processes, and t and u are message numbers; k.t is message t of process k, and a copy is a message to one destination.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from itertools import combinations, product
from typing import NamedTuple

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEST, STATE
from ..lifting.protocol import Protocol, layout
from ..lifting.shapes import Entries, Shape, ahead_in
from ..lifting.terms import BOOL, INT, PROCESS, Symbol, Term, and_, eq, exists, le, lt, not_
from . import network
from .buffers import collections, message_axis
from .clocks import AMOUNT, CLOCK, d, k, q, t, u, within
from .meanings import Slot, letters, slots
from .network import ARRIVED, BY, KNOWN, LEFT, OLDER, delivered, of_all, sent
from .network_conditions import NetworkConditions

e = f.variable("e", PROCESS)


class Atom(NamedTuple):
    """A formula with its description, in which variables stand in braces. Cheaper clauses are tried first."""

    term: Term
    text: str
    cost: float = 1.0

    def about(self, names: dict[Term, Term]) -> Atom:
        """Return the same statement about other variables."""
        letters = {x.data: name_of(names.get(x, x)) for x in (k, t, d, q, u, e)}
        return Atom(f.substitute(self.term, names), self.text.format_map(letters), self.cost)


class Family(NamedTuple):
    """A template: all clauses of at most `size` atoms, for all values of `bound` that satisfy the `context`."""

    bound: Sequence[Term]
    context: Atom
    atoms: Sequence[Atom]
    size: int = 3


class Relation(NamedTuple):
    """A set or queue as a predicate on owner and key, or a kind of signal as one on its two `ends` and its numbers.

    `message` is the argument position of the sender of a Message in the key, if there is one.
    """

    symbol: Symbol
    ends: int
    words: Callable[[Sequence[str]], str]
    message: int | None = None
    ahead: Symbol | None = None

    def at(self, args: Sequence[Term], hidden: Sequence[Term] = ()) -> Atom:
        """Return the atom "the relation contains this key", with the `hidden` variables existentially quantified."""
        text = self.words(["_" if x in hidden else name_of(x) for x in args])
        return Atom(exists(hidden, self.symbol(*args)), text, 1 + 0.2 * bool(hidden))

    def instances(self) -> Iterator[tuple[list[Term], list[Term]]]:
        """Yield the keys that can be built from k, t and d, each with its wildcard variables."""
        takes = self.symbol.takes
        others = [f.variable(f"any{i}", sort) for i, sort in enumerate(takes)]
        options = [{PROCESS: [k, d], INT: [t, x], BOOL: [f.TRUE, f.FALSE, x]}[x.sort] for x in others]
        if self.message is not None:
            options = [[x for x in some if x is not t] for some in options]
            options[self.message : self.message + 2] = [k], [t]
        keys = [list(key) for key in product(*options) if key.count(t) < 2]
        keys += [[*others[: self.ends - 1], p, *others[self.ends :]] for p in (k, d)]
        return ((key, [x for x in key if x in others]) for key in keys)


def name_of(term: Term) -> str:
    """Format a variable or a constant for the description of an atom."""
    return "process 1" if term is f.FIRST else f"{{{term.data}}}" if term.op == "var" else str(term.data)


def relations(protocol: Protocol, skipped: Container[Symbol]) -> Iterator[Relation]:
    """Yield a relation for each flag, set and queue of the state, and for each kind of signal."""
    outermost = dict(collections(protocol.state))
    for slot in slots(protocol.state, STATE, STATE):
        if slot.symbol.sort == BOOL and slot.present is f.TRUE and slot.symbol not in skipped:
            shape, path = outermost.get(slot.symbol.name), slot.symbol.name

            def words(names: Sequence[str], slot: Slot = slot, shape: Entries | None = shape) -> str:
                if shape is None or shape.item is None:
                    return f"{slot.named(names[1:])} holds at {names[0]}"
                entry = "an entry" if set(names[1:]) == {"_"} else _layout(shape.item, names[1:])
                return f"{slot.text.partition(' has ')[0]} of {names[0]} has {entry}"

            axis = message_axis(shape) if shape else None
            ahead = of_all(ahead_in(shape, path)) if shape and shape.kind is tuple else None
            yield Relation(of_all(slot.symbol), 1, words, None if axis is None else axis + 1, ahead)
    for kind, content in enumerate(protocol.signals):
        axis = message_axis(Entries(set, content))
        for symbol, text in zip(network.signals(protocol, kind), ("a signal %s is", "two signals %s are"), strict=True):

            def signal(names: Sequence[str], content: Shape = content, text: str = text) -> str:
                return f"{text % _layout(content, names[2:])} in transit from {names[0]} to {names[1]}"

            yield Relation(symbol, 2, signal, None if axis is None else axis + 2)


def _layout(shape: Shape, names: Sequence[str]) -> str:
    return (
        layout(shape, iter(["\0"] * len(names))).replace("{", "<").replace("}", ">").replace("\0", "{}").format(*names)
    )


def _numbers(protocol: Protocol, skipped: Container[Symbol]) -> Iterator[Atom]:
    """Yield comparisons of the counters and vectors of k and d, and of the scalars on the copy."""
    for slot in (slot for slot in slots(protocol.state, STATE, STATE) if slot.symbol not in skipped):
        for p, other in ((k, d), (d, k)) if slot.symbol.takes in ((), (PROCESS,)) and slot.present is f.TRUE else ():
            at = [other] * len(slot.symbol.takes)
            x, text = of_all(slot.symbol)(p, *at), f"{slot.named(list(map(name_of, at)))} of {name_of(p)} is"
            if x.sort == PROCESS:
                yield Atom(eq(x, other), f"{text} {name_of(other)}")
            if x.sort == INT:
                yield from (Atom(le(f.constant(n), x), f"{text} at least {n}", 1.3 + (n != 1)) for n in range(3))
            if x.sort == INT and (at or p is k):
                yield Atom(le(t, x), text + " at least {t}", 1.1)
                yield Atom(lt(t, x), text + " above {t}", 2.1)
                yield Atom(le(x, KNOWN(k, k)), text + " at most the count of messages of {k}", 2.1)
            if x.sort == INT and at:
                place = " at least the place of {k}.{t} among the messages of {k} to {d}"
                yield Atom(and_(sent(k, t, d), le(AMOUNT(k, t, d), x)), text + place, 2.2)
                yield Atom(le(x, AMOUNT(k, KNOWN(k, k), d)), text + " at most the count of messages of {k} to {d}", 2.2)
    for slot in (slot for slot in slots(protocol.control, CONTROL, CONTROL) if not slot.symbol.takes):
        x, text = of_all(slot.symbol)(k, t, d), "{k}.{t} has left for {d} with " + slot.text
        for value in (f.TRUE, f.FALSE) if x.sort == BOOL else ():
            yield Atom(and_(LEFT(k, t, d), eq(x, value)), f"{text} = {name_of(value)}")


DELIVERED = Atom(delivered(k, t, d), "{k}.{t} is delivered at {d}", 0.8)
HAS_ARRIVED = Atom(ARRIVED(k, t, d), "{k}.{t} has arrived at {d}")
HAS_LEFT = Atom(LEFT(k, t, d), "{k}.{t} has left for {d}")
SENT = Atom(sent(k, t, d), "{k}.{t} was sent to {d}", 0.5)


def families(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Family]:
    """Yield the templates for a protocol. `occurs` tests whether a formula over k, t and d holds in any sample."""
    protocol, skipped = conditions.protocol, conditions.originals
    own, orders, apart = [DELIVERED, *_numbers(protocol, skipped)], [], not_(eq(k, d))
    yield Family((k, t, d), SENT._replace(cost=0), [DELIVERED, HAS_ARRIVED, HAS_LEFT], 2)
    own += [x for x, like in ((HAS_ARRIVED, DELIVERED), (HAS_LEFT, SENT)) if occurs(not_(eq(x.term, like.term)))]
    if protocol.relays:
        hub = [same(k, f.FIRST), same(d, f.FIRST), *(x.about({d: f.FIRST}) for x in (HAS_LEFT, HAS_ARRIVED))]
        by = [Atom(eq(BY(k, t, d), p), f"{name_of(p)} has transmitted it") for p in (k, f.FIRST)]
        yield Family((k, t, d), HAS_LEFT._replace(cost=0), [SENT, same(k, d), *hub, *by])
        own += hub
    elif HAS_LEFT in own or HAS_ARRIVED in own:
        n, p = f.fresh(INT), f.fresh(PROCESS)
        for to, words in ((d, " to {d}"), (p, "")):
            travels = exists([n, p], and_(LEFT(k, n, to), not_(ARRIVED(k, n, to))))
            own.append(Atom(travels, "a copy is in transit from {k}" + words, 1.6))
    for relation in relations(protocol, skipped):
        yield equal_keys(protocol, relation)
        for key, hidden in relation.instances():
            atom = relation.at(key, hidden)
            if atom not in own and occurs(and_(apart, atom.term)):
                own.append(atom)
                if relation.ahead and t in key:
                    own.append(_at_head(relation, key, hidden))
                    orders.append((relation, key, hidden))
    exists_yet = Atom(within(t, KNOWN(k, k)), "{k}.{t} was sent", 0.6)
    is_last = Atom(eq(t, KNOWN(k, k)), "{k}.{t} is the latest message of {k}", 1.4)
    two = Atom(apart, "{k} is not {d}", 0)
    if any(atom.cost >= 2 for atom in own):
        yield Family((k, d, t), two, [SENT, exists_yet, is_last, *own])
    own = [atom for atom in own if atom.cost < 2]
    yield Family((k, d, t), two, [SENT, exists_yet, is_last, *own], 4)
    yield from _pairs(conditions, own, orders)


def _pairs(
    conditions: NetworkConditions, own: list[Atom], orders: list[tuple[Relation, list[Term], list[Term]]]
) -> Iterator[Family]:
    """Yield the templates that relate a copy to another copy or process. `own` are the atoms about one copy."""
    protocol, apart = conditions.protocol, not_(eq(k, d))
    timeless = [atom for atom in own if t not in atom.term.free]
    knows = Atom(
        and_(SENT.term, not_(eq(q, k)), le(t, KNOWN(q, k))), SENT.text + " and another process {q} knows of it"
    )
    direct = Atom(DEST(k, KNOWN(q, k), q), "the latest message of {k} that {q} knows went to {q}")
    yield Family((k, t, d, q), knows, _distinct(*own, direct, same(q, d), *(a.about({d: q}) for a in timeless)))
    for names, term, text in (
        ({t: u, d: e}, lt(t, u), "before {k}.{u} to {e}"),
        ({d: e}, not_(eq(d, e)), "and to another process {e}"),
        (
            {k: q, t: u, d: e},
            and_(not_(eq(q, k)), le(t, CLOCK(q, u, k))),
            "in the past of {q}.{u} of another sender to {e}",
        ),
    ):
        context = Atom(and_(SENT.term, SENT.about(names).term, term), f"{SENT.text} {text}", 0.9 + len(names) / 10)
        between = [same(d, e), *(_ahead(*order, names) for order in orders)]
        for to in (d, f.FIRST)[: 1 + protocol.relays] if conditions.keeps_order and not conditions.prompt else ():
            later = names.get(k, k), names.get(t, t)
            between.append(
                Atom(
                    OLDER(k, t, *later, to),
                    f"{{k}}.{{t}} left for {name_of(to)} before {'.'.join(map(name_of, later))} did",
                )
            )
        between += [same(k, e), same(q, d)] * (k in names)
        yield Family((k, t, d, *names.values()), context, _distinct(*own, *(a.about(names) for a in own), *between))
    elsewhere = Atom(and_(SENT.term, not_(eq(q, e))), SENT.text + " and {q} is not {e}", 1.8)  # as for a token
    stages = [atom for atom in own if atom in (DELIVERED, HAS_ARRIVED, HAS_LEFT)]
    yield Family((k, t, d, q, e), elsewhere, [*stages, *(atom.about({k: q, d: e}) for atom in timeless)], 2)
    second, *its_stages = (atom.about({k: q, t: u, d: e}) for atom in (SENT, *stages))
    unrelated = Atom(
        and_(SENT.term, not_(eq(k, q)), second.term), SENT.text + " and {q}.{u} of another sender to {e}", 1.8
    )
    yield Family((k, t, d, q, u, e), unrelated, [*stages, *its_stages], 2)
    three = Atom(and_(apart, not_(eq(k, e)), not_(eq(d, e))), "{k}, {d} and {e} differ", 0.9)
    yield Family((k, d, e), three, _distinct(*timeless, *(atom.about({d: e}) for atom in timeless)))
    both = Atom(and_(apart, not_(eq(q, e))), "{k} is not {d}, {q} is not {e}", 1.5)
    others = (atom.about({k: q, d: e}) for atom in timeless)
    yield Family((k, d, q, e), both, _distinct(*timeless, *others, same(k, q), same(d, e)))


def same(a: Term, b: Term) -> Atom:
    """Return the atom "a equals b"."""
    return Atom(eq(a, b), f"{name_of(a)} is {name_of(b)}", 0.7)


def _distinct(*atoms: Atom) -> list[Atom]:
    return list({atom.term: atom for atom in atoms}.values())


def equal_keys(protocol: Protocol, relation: Relation) -> Family:
    """Return the template for equalities among the parts of a key and the values on its message's copy."""
    takes = relation.symbol.takes
    key = [f.variable(name, sort) for name, sort in zip(letters(takes), takes, strict=True)]
    atoms = [same(a, b) for a, b in combinations(key, 2) if a.sort == b.sort]
    if relation.message is not None:
        copy = *key[relation.message : relation.message + 2], key[0]
        for slot, x in product(slots(protocol.control, CONTROL, CONTROL), key):
            if not slot.symbol.takes and slot.symbol.sort == x.sort:
                atoms.append(Atom(eq(of_all(slot.symbol)(*copy), x), f"{name_of(x)} is {slot.text} of that copy"))
    return Family(key, relation.at(key)._replace(cost=0), atoms, 1)


def _at_head(relation: Relation, key: list[Term], hidden: list[Term]) -> Atom:
    """Return the atom "this entry is the head of its queue"."""
    assert relation.ahead
    other = [f.fresh(x.sort) for x in key[1:]]
    behind = exists(other, and_(relation.symbol(key[0], *other), relation.ahead(key[0], *other, *key[1:])))
    return Atom(
        exists(hidden, and_(relation.symbol(*key), not_(behind))), relation.at(key, hidden).text + " as its head", 1.5
    )


def _ahead(relation: Relation, key: list[Term], hidden: list[Term], names: dict[Term, Term]) -> Atom:
    """Return the atom "this entry is not ahead of the one with the renamed variables"."""
    assert relation.ahead
    more = {x: f.fresh(x.sort) for x in hidden}
    later = [key[0], *((names | more).get(x, x) for x in key[1:])]
    term = and_(relation.symbol(*key), relation.symbol(*later), not_(relation.ahead(*key, *later[1:])))
    entry = relation.at(later, list(more.values())).text.partition(" has ")[2]
    return Atom(exists([*hidden, *more.values()], term), f"{relation.at(key, hidden).text} behind {entry}")
