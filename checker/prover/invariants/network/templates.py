"""Invariant templates of the network theory: atomic statements about a copy, a process or a signal.

Candidates about the global state are short clauses over the atoms of one `Family`. The variables k, d, q and e are
processes, and t and u are message numbers; k.t is message t of process k, and a copy is a message to one destination.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from itertools import combinations, product
from typing import NamedTuple

from ...smt import terms as f
from ...smt.terms import BOOL, INT, PROCESS, Symbol, Term, and_, eq, exists, le, lt, not_
from ...symexec.algorithm import CONTROL, DEST, STATE
from ...symexec.protocol import SymbolicProtocol, format_shape
from ...symexec.shapes import Entries, Shape, order_symbol
from ..base.axioms import CLOCK, COUNT_TO, d, k, q, t, u, within
from ..base.templates import Slot, choose_letters, find_slots
from . import axioms
from .axioms import ARRIVED, KNOWN, OLDER, TRANSMITTED, TRANSMITTER, delivered, global_symbol, sent
from .conditions import NetworkConditions
from .redundant_fields import find_collections, find_message_axis

e = f.variable("e", PROCESS)


class Atom(NamedTuple):
    """A formula with its description, in which variables stand in braces. Cheaper clauses are tried first."""

    term: Term
    text: str
    cost: float = 1.0

    def rename(self, names: dict[Term, Term]) -> Atom:
        """Return the same statement about other variables."""
        letters = {x.data: format_term(names.get(x, x)) for x in (k, t, d, q, u, e)}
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
    describe: Callable[[Sequence[str]], str]
    message: int | None = None
    ahead: Symbol | None = None

    def contains(self, args: Sequence[Term], hidden: Sequence[Term] = ()) -> Atom:
        """Return the atom "the relation contains this key", with the `hidden` variables existentially quantified."""
        text = self.describe(["_" if x in hidden else format_term(x) for x in args])
        return Atom(exists(hidden, self.symbol(*args)), text, 1 + 0.2 * bool(hidden))

    def key_patterns(self) -> Iterator[tuple[list[Term], list[Term]]]:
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


def format_term(term: Term) -> str:
    """Format a variable or a constant for the description of an atom."""
    return "process 1" if term is f.FIRST_PROCESS else f"{{{term.data}}}" if term.op == "var" else str(term.data)


def find_relations(protocol: SymbolicProtocol, skipped: Container[Symbol]) -> Iterator[Relation]:
    """Yield a relation for each flag, set and queue of the state, and for each kind of signal."""
    outermost = dict(find_collections(protocol.state))
    for slot in find_slots(protocol.state, STATE, STATE):
        if slot.symbol.sort == BOOL and slot.present is f.TRUE and slot.symbol not in skipped:
            shape, path = outermost.get(slot.symbol.name), slot.symbol.name

            def words(names: Sequence[str], slot: Slot = slot, shape: Entries | None = shape) -> str:
                if shape is None or shape.item is None:
                    return f"{slot.describe(names[1:])} holds at {names[0]}"
                entry = "an entry" if set(names[1:]) == {"_"} else _format_entry(shape.item, names[1:])
                return f"{slot.text.partition(' has ')[0]} of {names[0]} has {entry}"

            axis = find_message_axis(shape) if shape else None
            ahead = global_symbol(order_symbol(shape, path)) if shape and shape.kind is tuple else None
            yield Relation(global_symbol(slot.symbol), 1, words, None if axis is None else axis + 1, ahead)
    for kind, content in enumerate(protocol.signals):
        axis = find_message_axis(Entries(set, content))
        for symbol, text in zip(
            axioms.signal_symbols(protocol, kind), ("a signal %s is", "two signals %s are"), strict=True
        ):

            def signal(names: Sequence[str], content: Shape = content, text: str = text) -> str:
                return f"{text % _format_entry(content, names[2:])} in transit from {names[0]} to {names[1]}"

            yield Relation(symbol, 2, signal, None if axis is None else axis + 2)


def _format_entry(shape: Shape, names: Sequence[str]) -> str:
    return (
        format_shape(shape, iter(["\0"] * len(names)))
        .replace("{", "<")
        .replace("}", ">")
        .replace("\0", "{}")
        .format(*names)
    )


def _comparison_atoms(protocol: SymbolicProtocol, skipped: Container[Symbol]) -> Iterator[Atom]:
    """Yield comparisons of the counters and vectors of k and d, and of the scalars on the copy."""
    for slot in (slot for slot in find_slots(protocol.state, STATE, STATE) if slot.symbol not in skipped):
        for p, other in ((k, d), (d, k)) if slot.symbol.takes in ((), (PROCESS,)) and slot.present is f.TRUE else ():
            at = [other] * len(slot.symbol.takes)
            x, text = (
                global_symbol(slot.symbol)(p, *at),
                f"{slot.describe(list(map(format_term, at)))} of {format_term(p)} is",
            )
            if x.sort == PROCESS:
                yield Atom(eq(x, other), f"{text} {format_term(other)}")
            if x.sort == INT:
                yield from (Atom(le(f.constant(n), x), f"{text} at least {n}", 1.3 + (n != 1)) for n in range(3))
            if x.sort == INT and (at or p is k):
                yield Atom(le(t, x), text + " at least {t}", 1.1)
                yield Atom(lt(t, x), text + " above {t}", 2.1)
                yield Atom(le(x, KNOWN(k, k)), text + " at most the count of messages of {k}", 2.1)
            if x.sort == INT and at:
                place = " at least the place of {k}.{t} among the messages of {k} to {d}"
                yield Atom(and_(sent(k, t, d), le(COUNT_TO(k, t, d), x)), text + place, 2.2)
                yield Atom(
                    le(x, COUNT_TO(k, KNOWN(k, k), d)), text + " at most the count of messages of {k} to {d}", 2.2
                )
    for slot in (slot for slot in find_slots(protocol.control, CONTROL, CONTROL) if not slot.symbol.takes):
        x, text = global_symbol(slot.symbol)(k, t, d), "{k}.{t} has left for {d} with " + slot.text
        for value in (f.TRUE, f.FALSE) if x.sort == BOOL else ():
            yield Atom(and_(TRANSMITTED(k, t, d), eq(x, value)), f"{text} = {format_term(value)}")


DELIVERED = Atom(delivered(k, t, d), "{k}.{t} is delivered at {d}", 0.8)
HAS_ARRIVED = Atom(ARRIVED(k, t, d), "{k}.{t} has arrived at {d}")
HAS_LEFT = Atom(TRANSMITTED(k, t, d), "{k}.{t} has left for {d}")
SENT = Atom(sent(k, t, d), "{k}.{t} was sent to {d}", 0.5)


def generate_families(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Family]:
    """Yield the templates for a protocol. `occurs` tests whether a formula over k, t and d holds in any sample."""
    protocol, skipped = conditions.protocol, conditions.redundant_fields
    own, orders, apart = [DELIVERED, *_comparison_atoms(protocol, skipped)], [], not_(eq(k, d))
    yield Family((k, t, d), SENT._replace(cost=0), [DELIVERED, HAS_ARRIVED, HAS_LEFT], 2)
    own += [x for x, like in ((HAS_ARRIVED, DELIVERED), (HAS_LEFT, SENT)) if occurs(not_(eq(x.term, like.term)))]
    if protocol.relays:
        hub = [
            equality_atom(k, f.FIRST_PROCESS),
            equality_atom(d, f.FIRST_PROCESS),
            *(x.rename({d: f.FIRST_PROCESS}) for x in (HAS_LEFT, HAS_ARRIVED)),
        ]
        by = [Atom(eq(TRANSMITTER(k, t, d), p), f"{format_term(p)} has transmitted it") for p in (k, f.FIRST_PROCESS)]
        yield Family((k, t, d), HAS_LEFT._replace(cost=0), [SENT, equality_atom(k, d), *hub, *by])
        own += hub
    elif HAS_LEFT in own or HAS_ARRIVED in own:
        n, p = f.fresh(INT), f.fresh(PROCESS)
        for to, words in ((d, " to {d}"), (p, "")):
            travels = exists([n, p], and_(TRANSMITTED(k, n, to), not_(ARRIVED(k, n, to))))
            own.append(Atom(travels, "a copy is in transit from {k}" + words, 1.6))
    for relation in find_relations(protocol, skipped):
        yield key_equality_family(protocol, relation)
        for key, hidden in relation.key_patterns():
            atom = relation.contains(key, hidden)
            if atom not in own and occurs(and_(apart, atom.term)):
                own.append(atom)
                if relation.ahead and t in key:
                    own.append(_head_atom(relation, key, hidden))
                    orders.append((relation, key, hidden))
    exists_yet = Atom(within(t, KNOWN(k, k)), "{k}.{t} was sent", 0.6)
    is_last = Atom(eq(t, KNOWN(k, k)), "{k}.{t} is the latest message of {k}", 1.4)
    two = Atom(apart, "{k} is not {d}", 0)
    if any(atom.cost >= 2 for atom in own):
        yield Family((k, d, t), two, [SENT, exists_yet, is_last, *own])
    own = [atom for atom in own if atom.cost < 2]
    yield Family((k, d, t), two, [SENT, exists_yet, is_last, *own], 4)
    yield from _pair_families(conditions, own, orders)


def _pair_families(
    conditions: NetworkConditions, own: list[Atom], orders: list[tuple[Relation, list[Term], list[Term]]]
) -> Iterator[Family]:
    """Yield the templates that relate a copy to another copy or process. `own` are the atoms about one copy."""
    protocol, apart = conditions.protocol, not_(eq(k, d))
    timeless = [atom for atom in own if t not in atom.term.free]
    knows = Atom(
        and_(SENT.term, not_(eq(q, k)), le(t, KNOWN(q, k))), SENT.text + " and another process {q} knows of it"
    )
    direct = Atom(DEST(k, KNOWN(q, k), q), "the latest message of {k} that {q} knows went to {q}")
    yield Family(
        (k, t, d, q), knows, _deduplicate(*own, direct, equality_atom(q, d), *(a.rename({d: q}) for a in timeless))
    )
    for names, term, text in (
        ({t: u, d: e}, lt(t, u), "before {k}.{u} to {e}"),
        ({d: e}, not_(eq(d, e)), "and to another process {e}"),
        (
            {k: q, t: u, d: e},
            and_(not_(eq(q, k)), le(t, CLOCK(q, u, k))),
            "in the past of {q}.{u} of another sender to {e}",
        ),
    ):
        context = Atom(and_(SENT.term, SENT.rename(names).term, term), f"{SENT.text} {text}", 0.9 + len(names) / 10)
        between = [equality_atom(d, e), *(_behind_atom(*order, names) for order in orders)]
        for to in (
            (d, f.FIRST_PROCESS)[: 1 + protocol.relays] if conditions.is_fifo and not conditions.is_prompt else ()
        ):
            later = names.get(k, k), names.get(t, t)
            between.append(
                Atom(
                    OLDER(k, t, *later, to),
                    f"{{k}}.{{t}} left for {format_term(to)} before {'.'.join(map(format_term, later))} did",
                )
            )
        between += [equality_atom(k, e), equality_atom(q, d)] * (k in names)
        yield Family((k, t, d, *names.values()), context, _deduplicate(*own, *(a.rename(names) for a in own), *between))
    elsewhere = Atom(and_(SENT.term, not_(eq(q, e))), SENT.text + " and {q} is not {e}", 1.8)  # as for a token
    stages = [atom for atom in own if atom in (DELIVERED, HAS_ARRIVED, HAS_LEFT)]
    yield Family((k, t, d, q, e), elsewhere, [*stages, *(atom.rename({k: q, d: e}) for atom in timeless)], 2)
    second, *its_stages = (atom.rename({k: q, t: u, d: e}) for atom in (SENT, *stages))
    unrelated = Atom(
        and_(SENT.term, not_(eq(k, q)), second.term), SENT.text + " and {q}.{u} of another sender to {e}", 1.8
    )
    yield Family((k, t, d, q, u, e), unrelated, [*stages, *its_stages], 2)
    three = Atom(and_(apart, not_(eq(k, e)), not_(eq(d, e))), "{k}, {d} and {e} differ", 0.9)
    yield Family((k, d, e), three, _deduplicate(*timeless, *(atom.rename({d: e}) for atom in timeless)))
    both = Atom(and_(apart, not_(eq(q, e))), "{k} is not {d}, {q} is not {e}", 1.5)
    others = (atom.rename({k: q, d: e}) for atom in timeless)
    yield Family((k, d, q, e), both, _deduplicate(*timeless, *others, equality_atom(k, q), equality_atom(d, e)))


def equality_atom(a: Term, b: Term) -> Atom:
    """Return the atom "a equals b"."""
    return Atom(eq(a, b), f"{format_term(a)} is {format_term(b)}", 0.7)


def _deduplicate(*atoms: Atom) -> list[Atom]:
    return list({atom.term: atom for atom in atoms}.values())


def key_equality_family(protocol: SymbolicProtocol, relation: Relation) -> Family:
    """Return the template for equalities among the parts of a key and the values on its message's copy."""
    takes = relation.symbol.takes
    key = [f.variable(name, sort) for name, sort in zip(choose_letters(takes), takes, strict=True)]
    atoms = [equality_atom(a, b) for a, b in combinations(key, 2) if a.sort == b.sort]
    if relation.message is not None:
        copy = *key[relation.message : relation.message + 2], key[0]
        for slot, x in product(find_slots(protocol.control, CONTROL, CONTROL), key):
            if not slot.symbol.takes and slot.symbol.sort == x.sort:
                atoms.append(
                    Atom(eq(global_symbol(slot.symbol)(*copy), x), f"{format_term(x)} is {slot.text} of that copy")
                )
    return Family(key, relation.contains(key)._replace(cost=0), atoms, 1)


def _head_atom(relation: Relation, key: list[Term], hidden: list[Term]) -> Atom:
    """Return the atom "this entry is the head of its queue"."""
    assert relation.ahead
    other = [f.fresh(x.sort) for x in key[1:]]
    behind = exists(other, and_(relation.symbol(key[0], *other), relation.ahead(key[0], *other, *key[1:])))
    return Atom(
        exists(hidden, and_(relation.symbol(*key), not_(behind))),
        relation.contains(key, hidden).text + " as its head",
        1.5,
    )


def _behind_atom(relation: Relation, key: list[Term], hidden: list[Term], names: dict[Term, Term]) -> Atom:
    """Return the atom "this entry is not ahead of the one with the renamed variables"."""
    assert relation.ahead
    more = {x: f.fresh(x.sort) for x in hidden}
    later = [key[0], *((names | more).get(x, x) for x in key[1:])]
    term = and_(relation.symbol(*key), relation.symbol(*later), not_(relation.ahead(*key, *later[1:])))
    entry = relation.contains(later, list(more.values())).text.partition(" has ")[2]
    return Atom(exists([*hidden, *more.values()], term), f"{relation.contains(key, hidden).text} behind {entry}")
