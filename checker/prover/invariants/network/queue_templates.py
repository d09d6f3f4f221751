"""Invariant templates for queues whose entries store flags, numbers, vectors or sets beside their message.

They relate a *mention* of a message (a queue entry, a signal or a copy) to earlier messages, as in "if an entry of U
has needs = False, then all earlier messages of its sender are delivered". k.t is message t of process k.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import product
from typing import NamedTuple

from ...smt import terms as f
from ...smt.terms import BOOL, INT, PROCESS, Symbol, Term, and_, eq, exists, le, lt, not_, or_
from ...symexec.algorithm import CONTROL, DEST, STATE
from ...symexec.shapes import Entries, Fields, field_names
from ..base.axioms import CLOCK, d, k, q, t, u, within
from ..base.templates import Slot, find_slots
from . import templates
from .axioms import KNOWN, OLDER, global_symbol
from .conditions import NetworkConditions
from .redundant_fields import find_collections
from .templates import DELIVERED, HAS_ARRIVED, HAS_LEFT, SENT, Atom, Family, e, format_term

WAS_SENT = Atom(within(t, KNOWN(k, k)), "{k}.{t} was sent", 0.6)
ALWAYS = Atom(f.TRUE, "{k} is not {d}", 0)
"""The trivial context. `ClauseCandidates` omits its description."""
NOT_PREVIOUS = "is neither 0 nor the number of an earlier message to {d}"
LATER_MESSAGE, OTHER_SENDER = {t: u, d: e}, {k: q, t: u, d: e}


class Mention(NamedTuple):
    """An entry, a signal or a copy that refers to k.t, and perhaps to d. `fields` are functions of its `key`."""

    atom: Atom
    symbol: Symbol
    key: Sequence[Term]
    hidden: Sequence[Term]
    fields: Sequence[Slot]
    ahead: Symbol | None = None
    names: Sequence[str] = ()
    """For an entry, the names of the parts of its key, without the owner."""

    def rename(self, names: dict[Term, Term]) -> Mention:
        """Return the same mention with other variables."""
        names = names | {x: f.fresh(x.sort) for x in self.hidden}
        key, hidden = ([names.get(x, x) for x in some] for some in (self.key, self.hidden))
        return self._replace(atom=self.atom.rename(names), key=key, hidden=hidden)

    def satisfying(self, test: Term, text: str, more: Sequence[Term] = ()) -> Atom:
        """Return the atom "some such mention satisfies `test`"."""
        return Atom(exists([*self.hidden, *more], and_(self.symbol(*self.key), test)), f"{self.atom.text} {text}", 1.1)

    def fields_of_sort(self, sort: str, *at: Term) -> Iterator[tuple[Term, str]]:
        """Yield the fields that have a value of this sort at the further arguments `at`, with their names."""
        for slot in self.fields:
            whole = global_symbol(slot.symbol)
            if (whole.sort, whole.takes[len(self.key) :]) == (sort, tuple(x.sort for x in at)):
                yield whole(*self.key, *at), _field_name(slot)


def _field_name(slot: Slot) -> str:
    name = slot.symbol.name.rpartition(".")[2]
    return f"item {name}" if name.isdigit() else name


def _key_names(shape: Entries | None) -> list[str]:
    if shape is None or not isinstance(shape.item, Fields):
        return []
    names = field_names(shape.item.kind)
    return [names[place[0]] if names else f"item {place[0]}" for place in shape.keys()]  # noqa: SIM118 (no dict)


def has_entry_fields(conditions: NetworkConditions) -> bool:
    """Return whether queue entries store more than a key and parts of a message or a packet."""
    return conditions.protocol.is_stepwise and any(
        relation.ahead and _entry_fields(conditions, relation.symbol)
        for relation in templates.find_relations(conditions.protocol, conditions.redundant_fields)
    )


def _entry_fields(conditions: NetworkConditions, entries: Symbol) -> list[Slot]:
    own = (
        slot
        for slot in find_slots(conditions.protocol.state, STATE, STATE)
        if slot.symbol not in conditions.redundant_fields
    )
    return [slot for slot in own if global_symbol(slot.symbol).name.startswith(f"{entries.name}.entry")]


def _find_mentions(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Mention]:
    carried = [
        x
        for x in find_slots(conditions.protocol.control, CONTROL, CONTROL)
        if x.symbol not in conditions.redundant_fields
    ]
    shapes = {f"all {path}": shape for path, shape in find_collections(conditions.protocol.state)}
    yield Mention(HAS_LEFT, HAS_LEFT.term.data, (k, t, d), (), carried)
    for relation in templates.find_relations(conditions.protocol, conditions.redundant_fields):
        for key, hidden in (x for x in relation.key_patterns() if t in x[0] and k in x[0]):
            atom = relation.contains(key, hidden)._replace(cost=1)
            if occurs(and_(not_(eq(k, d)), atom.term)) and not occurs(and_(atom.term, not_(WAS_SENT.term))):
                fields, names = _entry_fields(conditions, relation.symbol), _key_names(shapes.get(relation.symbol.name))
                yield Mention(atom, relation.symbol, key, hidden, fields, relation.ahead, names)


def _counters(conditions: NetworkConditions, owner: Term, *at: Term) -> Iterator[tuple[Term, str]]:
    """Yield the integer fields of a process, or the items of its vectors, with their descriptions."""
    for slot in find_slots(conditions.protocol.state, STATE, STATE):
        fits = (slot.symbol.sort, slot.symbol.takes, slot.present) == (INT, (PROCESS,) * len(at), f.TRUE)
        if fits and slot.symbol not in conditions.redundant_fields:
            yield (
                global_symbol(slot.symbol)(owner, *at),
                f"{slot.describe(list(map(format_term, at)))} of {format_term(owner)}",
            )


def _flag_atoms(one: Mention) -> Iterator[Atom]:
    """Yield the mention's atom, and its refinement by each value of each flag."""
    yield one.atom
    for x, name in one.fields_of_sort(BOOL):
        yield from (one.satisfying(x, f"with {name} = True"), one.satisfying(not_(x), f"with {name} = False"))
    yield from (one.satisfying(x, f"with {{d}} in {name}") for x, name in one.fields_of_sort(BOOL, d))


def _is_previous(number: Term) -> Term:
    return _is_message_or_zero(number, k, d, f.plus(t, -1))


def _anomaly_atoms(conditions: NetworkConditions, one: Mention) -> Iterator[Atom]:
    """Yield atoms that are often never true: two numbers for one process, or a number not yet issued."""
    x, y = f.fresh(INT), f.fresh(INT)
    for has, name in one.fields_of_sort(BOOL, d, x):
        yield one.satisfying(
            and_(has, f.substitute(has, {x: y}), lt(x, y)), f"with two pairs ({{d}}, _) in {name}", [x, y]
        )
        yield one.satisfying(
            and_(DEST(k, t, d), not_(exists([x], has))), f"with no pair for a destination {{d}} in {name}"
        )
        yield one.satisfying(
            and_(has, not_(_is_previous(x))), f"with a number for {{d}} in {name} that {NOT_PREVIOUS}", [x]
        )
    for number, name in one.fields_of_sort(INT):
        yield one.satisfying(not_(_is_previous(number)), f"where {name} {NOT_PREVIOUS}")
        for counter, text in _counters(conditions, one.key[0]):
            yield one.satisfying(lt(counter, number), f"with {name} above {text}")
    yield from (one.satisfying(lt(number, f.ZERO), f"with {name} below 0") for number, name in _wildcard_numbers(one))
    for (number, name), (counter, text) in product(_wildcard_numbers(one), _counters(conditions, one.key[0])):
        yield one.satisfying(le(counter, number), f"with {name} at least {text}")


def _wildcard_numbers(one: Mention) -> list[tuple[Term, str]]:
    return [(x, name) for x, name in zip(one.key[1:], one.names, strict=False) if x in one.hidden and x.sort == INT]


def _below_atoms(one: Mention, p: Term) -> Iterator[Atom]:
    """Yield the atoms "a number of the mention, or its number for process p, is below t"."""
    x, P = f.fresh(INT), format_term(p)
    yield from (one.satisfying(lt(number, t), f"with {name} below {{t}}") for number, name in one.fields_of_sort(INT))
    yield from (
        one.satisfying(lt(number, t), f"with {name}[{P}] below {{t}}") for number, name in one.fields_of_sort(INT, p)
    )
    for has, name in one.fields_of_sort(BOOL, p, x):
        yield one.satisfying(and_(has, lt(x, t)), f"with ({P}, a number below {{t}}) in {name}", [x])


def _successor_entry(one: Mention) -> tuple[Mention, Term]:
    """For an entry at the receiver, return q's entry for another message of k, and the test that it follows k.t."""
    later, n = one.rename({d: q}), f.fresh(INT)
    atom = later.atom._replace(text=later.atom.text.replace("{t}", "a number above {t}"))
    return later._replace(atom=atom, key=[n if x is t else x for x in later.key], hidden=[n, *later.hidden]), lt(t, n)


def _no_older_successor_atoms(one: Mention, received: Sequence[Mention]) -> Iterator[Atom]:
    """Yield the atoms "the sender has no entry for a successor of k.t numbered below this mention"."""
    for (number, name), (entry, follows) in product(one.fields_of_sort(INT), map(_successor_entry, received)):
        for place, its_name in (x for x in _wildcard_numbers(entry) if x[0] is not entry.hidden[0]):
            older = entry.satisfying(and_(follows, lt(place, number)), f"with {its_name} below that entry's {name}")
            yield one.satisfying(not_(older.term), f"and it is not so that {older.text}")


def _queue_order_families(mentions: Sequence[Mention]) -> Iterator[Family]:
    """Yield the templates "a queue is sorted by message number" and "all its messages precede another's"."""
    for one, other in product([x for x in mentions if x.ahead and not x.hidden], repeat=2):
        other = other.rename(LATER_MESSAGE if one.key[0] is k else {t: u})
        both = Atom(and_(one.atom.term, other.atom.term), f"{one.atom.text} and {other.atom.text}", 0.5)
        atom = Atom(lt(t, u), "{t} is below {u}", 0.5)
        if one.ahead and one.ahead == other.ahead:
            ahead = one.ahead(*one.key, *other.key[1:])
            atom = Atom(eq(ahead, atom.term), f"the former is ahead exactly if {atom.text}", 0.5)
        yield Family(list(both.term.free), both, [atom], 1)


def _is_message_or_zero(number: Term, sender: Term, receiver: Term, top: Term) -> Term:
    return or_(eq(number, f.ZERO), and_(DEST(sender, number, receiver), le(number, top)))


def _waiting_families(conditions: NetworkConditions, one: Mention, queues: Sequence[Mention]) -> Iterator[Family]:
    """Yield templates for Delivery: why an entry at the sender waits, and that it waits only for its own past."""
    p, reasons, odd = f.fresh(PROCESS), [], []
    for x, name in one.fields_of_sort(INT, p):
        strange = not_(_is_message_or_zero(x, p, k, CLOCK(k, t, p)))
        odd.append(
            one.satisfying(strange, f"where an item of {name} is neither 0 nor an earlier message to {{k}}", [p])
        )
        odd.append(one.satisfying(le(t, x), f"where an item of {name} is at least {{t}}", [p]))
        for y, text in _counters(conditions, k, q):
            reasons.append(
                one.satisfying(lt(f.substitute(y, {q: p}), x), f"with {name}[q] above {text} for some q", [p])
            )
    reasons += [_for_earlier_message(other.atom) for other in queues]
    yield Family((k, t, d), ALWAYS._replace(cost=2), odd, 1)
    yield Family((k, t, d), one.atom, [Atom(exists([p], DEST(k, t, p)), "{k}.{t} has a destination", 2)], 1)
    for stage in _flag_atoms(one):
        first = and_(stage.term, not_(_for_earlier_message(stage).term))
        yield Family((k, t, d), stage._replace(cost=2), reasons, 2)
        yield Family((k, t, d), Atom(first, stage.text + " and no such entry of an earlier message", 2.5), reasons, 2)


def _for_earlier_message(atom: Atom) -> Atom:
    other = atom.rename(LATER_MESSAGE)
    return Atom(exists([u, e], and_(other.term, lt(u, t))), other.text + " for some {u} below {t}")


def generate_families(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Family]:
    """Yield the templates for a protocol that `has_entry_fields`. `occurs` tests a formula on the samples."""
    protocol, mentions = conditions.protocol, list(_find_mentions(conditions, occurs))
    for relation in templates.find_relations(protocol, conditions.redundant_fields):
        yield templates.key_equality_family(protocol, relation)
    stages = [atom for one in mentions for atom in _flag_atoms(one) if occurs(atom.term)]
    vectors = [*_counters(conditions, k, d), *_counters(conditions, d, k)]
    reached = [Atom(le(t, x), text + " is at least {t}", 1.1) for x, text in vectors]
    beyond = [Atom(lt(KNOWN(k, k), x), text + " is above the count of messages of {k}") for x, text in vectors]
    odd = [x for one in mentions for x in _anomaly_atoms(conditions, one)]
    yield Family((k, d, t), ALWAYS, [*beyond, *odd], 1)
    yield Family((k, d, t), ALWAYS, [SENT, WAS_SENT, DELIVERED, HAS_ARRIVED, *stages], 2)
    yield Family((k, t, d), SENT, [DELIVERED, HAS_ARRIVED, *stages, *reached])
    yield from _queue_order_families(mentions)
    text = " is 0 or the number of a message of {k} that {d} has delivered"
    named = [Atom(_is_message_or_zero(x, k, d, KNOWN(d, k)), name + text, 3) for x, name in _counters(conditions, d, k)]
    text = " is 0 or the number of a message that {k} has sent to {d}"
    named += [
        Atom(_is_message_or_zero(x, k, d, KNOWN(k, k)), name + text, 3) for x, name in _counters(conditions, k, d)
    ]
    for one in mentions:
        for x, name in _wildcard_numbers(one):
            yield Family((k, t, d), one.satisfying(le(f.ONE, x), f"with {name} at least 1")._replace(cost=2), stages)
    yield Family((k, d), Atom(f.TRUE, "{k} and {d} are any processes", 0), named, 1)
    yield Family((k, t, d), DELIVERED._replace(cost=2), [*stages, *reached], 4)
    queues = [one for one in mentions if one.key[0] is k and one.ahead]
    yield from (family for one in queues for family in _waiting_families(conditions, one, queues))

    later = [atom.rename(LATER_MESSAGE) for atom in stages] + [
        x for one in mentions for x in _below_atoms(one.rename(LATER_MESSAGE), d)
    ]
    older = [Atom(OLDER(k, t, k, u, d), "{k}.{t} left for {d} before {k}.{u} did", 0.7)] * conditions.is_fifo
    earlier = [DELIVERED, *(one.atom for one in mentions if one.ahead), *older, templates.equality_atom(d, e)]
    before = Atom(and_(SENT.term, SENT.rename(LATER_MESSAGE).term, lt(t, u)), SENT.text + " before {k}.{u} to {e}")
    yield Family((k, t, d, u, e), before, [*earlier, *later])

    received = [one for one in mentions if one.key[0] is d and one.symbol.name.startswith(f"all {STATE}")]
    pending = and_(SENT.term, not_(DELIVERED.term), not_(eq(q, k)))
    text = SENT.text + " and is not delivered and {q} is another process"
    heard = [Atom(le(t, KNOWN(q, k)), "{q} knows of {k}.{t}", 0.5)]
    heard += [Atom(le(t, x), name + " is at least {t}") for x, name in _counters(conditions, q, k)]
    heard += [
        one.satisfying(follows, "")._replace(text=one.atom.text) for one, follows in map(_successor_entry, received)
    ]
    yield Family((k, t, d, q), Atom(pending, text), heard, 2)

    follows = and_(pending, SENT.rename(OTHER_SENDER).term, le(t, CLOCK(q, u, k)))
    own = [one.rename(OTHER_SENDER) for one in queues]
    waits = [
        HAS_LEFT.rename(OTHER_SENDER),
        *(x for one in own for x in (*_below_atoms(one, k), *_no_older_successor_atoms(one, received))),
    ]
    for one, entry in product(own, (x.rename({d: q}) for x in received)):
        for (number, name), (place, its_name) in product(one.fields_of_sort(INT), _wildcard_numbers(entry)):
            prior = entry.satisfying(lt(place, number), f"with {its_name} below that entry's {name}")
            both = one.satisfying(prior.term, f"and {prior.text}")
            in_past = Atom(le(t, CLOCK(q, u, k)), "{k}.{t} is in the past of {q}.{u}", 2)
            yield Family(list(both.term.free), both, [in_past], 1)
    context = Atom(follows, text + " which knew of it when it sent {q}.{u} to {e}")
    yield Family((k, t, d, q, u, e), context, [*waits, templates.equality_atom(k, e)], 2)
