"""Lists the statements from which the prover guesses an invariant about all processes and packets of a model.

k, d, q and e are processes, and k.t and q.u are messages: k.t is message t of k. A copy is a message to one
destination, a signal is a control message, and a slot is one stored variable.

A guess is a short clause such as "if k.t was sent to d and is delivered at d, then k.t has arrived at d". Each of
its parts is an `Atom`. A `Family` has a context, here "k.t was sent to d", and lists the atoms that may follow it.
houdini.py combines them, negated or not, and keeps the clauses that hold in the sampled runs. Z3 must then prove
every clause that is used, so this file decides only which proofs are found, and cannot make one wrong.

The model's own variables enter as `Relation`s. If each process buffers pairs (sender, number) in a set B, one atom
is "B of d has (k, t)". The tuple that identifies an entry is its *key*. `hidden` parts of a key are wildcards: "B of
d has (k, _)" means that some entry has the sender k.

There are two entry points:

- `generate_families` serves most models.
- `generate_queue_families`, in the second half of this file, serves those whose queue entries also store flags or
  numbers. It relates these fields to earlier messages, as in "if an entry of U has needs = False, then all earlier
  messages of its sender are delivered".
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from itertools import combinations, product
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.terms import BOOL, INT, PROCESS, Symbol, Term, and_, eq, exists, le, lt, not_, or_
from ...symexec.algorithm import CONTROL, DEST, STATE
from ...symexec.protocol import SymbolicProtocol, format_shape
from ...symexec.shapes import Entries, Fields, Shape, field_names, order_symbol
from ..base.axioms import CLOCK, COUNT_TO, d, k, q, t, u, within
from ..base.templates import Slot, choose_letters, find_slots
from . import axioms
from .axioms import ARRIVED, KNOWN, OLDER, TRANSMITTED, TRANSMITTER, delivered, global_symbol, sent
from .conditions import NetworkConditions
from .redundant_fields import find_collections, find_message_axis

e = smt.variable("e", PROCESS)
RARE_COST = 2


class Atom(NamedTuple):
    """A formula with its description, in which variables stand in braces.

    A clause costs as much as its atoms and its context together, and cheaper clauses are tried first. So the costs
    only rank guesses: below 1 for what most proofs need, 1 for a plain test of a variable, and more for quantifiers
    and arithmetic. Atoms from `RARE_COST` on stay out of the longest clauses, whose number would explode.
    """

    term: Term
    text: str
    cost: float = 1.0

    def rename(self, names: dict[Term, Term]) -> Atom:
        """Return the same statement about other variables."""
        letters = {x.data: format_term(names.get(x, x)) for x in (k, t, d, q, u, e)}
        return Atom(smt.substitute(self.term, names), self.text.format_map(letters), self.cost)


class Family(NamedTuple):
    """A template: all clauses of at most `size` atoms, for all values of `bound` that satisfy the `context`."""

    bound: Sequence[Term]
    context: Atom
    atoms: Sequence[Atom]
    size: int = 3


class Relation(NamedTuple):
    """A set, queue, flag or kind of signal as a predicate: "the buffer of d has k.t" is `symbol(d, k, t)`."""

    symbol: Symbol
    location_arity: int  # leading arguments that locate it: 1 for an owner, 2 for a signal's sender and receiver
    describe: Callable[[Sequence[str]], str]  # puts it into words, given the names of the arguments
    message: int | None = None  # if an entry has a Message, the position of its sender among the arguments
    ahead: Symbol | None = None  # for a queue, the predicate "the first entry is ahead of the second"

    def contains(self, args: Sequence[Term], hidden: Sequence[Term] = ()) -> Atom:
        """Return the atom "the relation contains this key", with the `hidden` variables existentially quantified."""
        text = self.describe(["_" if x in hidden else format_term(x) for x in args])
        return Atom(exists(hidden, self.symbol(*args)), text, 1.2 if hidden else 1.0)

    def key_patterns(self) -> Iterator[tuple[list[Term], list[Term]]]:
        """Yield the keys that can be built from k, t and d, each with its wildcard variables."""
        takes = self.symbol.takes
        wildcards = [smt.variable(f"any{i}", sort) for i, sort in enumerate(takes)]
        # The choices for each argument. The sender and the number of a stored Message can only be k and t.
        options = [{PROCESS: [k, d], INT: [t, x], BOOL: [smt.TRUE, smt.FALSE, x]}[x.sort] for x in wildcards]
        if self.message is not None:
            options = [[x for x in some if x is not t] for some in options]
            options[self.message : self.message + 2] = [k], [t]
        keys = [list(key) for key in product(*options) if key.count(t) < 2]
        # Also "k (or d) has any entry", or for signals "any signal is in transit to k (or d)".
        keys += [[*wildcards[: self.location_arity - 1], p, *wildcards[self.location_arity :]] for p in (k, d)]
        return ((key, [x for x in key if x in wildcards]) for key in keys)


def format_term(term: Term) -> str:
    """Format a variable or a constant for the description of an atom."""
    return "process 1" if term is smt.FIRST_PROCESS else f"{{{term.data}}}" if term.op == "var" else str(term.data)


def find_relations(protocol: SymbolicProtocol, skipped: Container[Symbol]) -> Iterator[Relation]:
    """Yield a relation for each flag, set and queue of the state, and for each kind of signal."""
    outermost = dict(find_collections(protocol.state))
    for slot in find_slots(protocol.state, STATE, STATE):
        if slot.symbol.sort == BOOL and slot.present is smt.TRUE and slot.symbol not in skipped:
            shape, path = outermost.get(slot.symbol.name), slot.symbol.name

            def words(names: Sequence[str], slot: Slot = slot, shape: Entries | None = shape) -> str:
                owner, *indices = names
                if shape is None or shape.item is None:
                    return f"{slot.describe(indices)} holds at {owner}"
                key = shape.item.parts[0] if shape.kind is dict and isinstance(shape.item, Fields) else shape.item
                entry = "an entry" if set(indices) == {"_"} else _format_entry(key, indices)
                collection, _, _ = slot.text.partition(" has ")
                return f"{collection} of {owner} has {entry}"

            axis = find_message_axis(shape) if shape else None
            ahead = global_symbol(order_symbol(shape, path)) if shape and shape.kind is tuple else None
            yield Relation(global_symbol(slot.symbol), 1, words, None if axis is None else axis + 1, ahead)
    for kind, content in enumerate(protocol.signals):
        axis = find_message_axis(Entries(set, content))
        texts = ("a signal %s is", "two signals %s are")
        for symbol, text in zip(axioms.signal_symbols(protocol, kind), texts, strict=True):

            def signal(names: Sequence[str], content: Shape = content, text: str = text) -> str:
                sender, receiver, *numbers = names
                return f"{text % _format_entry(content, numbers)} in transit from {sender} to {receiver}"

            yield Relation(symbol, 2, signal, None if axis is None else axis + 2)


def _format_entry(shape: Shape, names: Sequence[str]) -> str:
    """Format an entry with these names for its key. Its braces become <>, since braces mark an atom's variables."""
    text = format_shape(shape, iter(["\0"] * len(names)))  # \0 holds the place of a name
    return text.replace("{", "<").replace("}", ">").replace("\0", "{}").format(*names)


def _comparison_atoms(protocol: SymbolicProtocol, skipped: Container[Symbol]) -> Iterator[Atom]:
    """Yield comparisons of the counters and vectors of k and d, and of the scalars on the copy."""
    for slot in (slot for slot in find_slots(protocol.state, STATE, STATE) if slot.symbol not in skipped):
        for p, other in ((k, d), (d, k)) if slot.symbol.takes in ((), (PROCESS,)) and slot.present is smt.TRUE else ():
            # A vector of one of the two processes is read at the other: V[d] of k, and V[k] of d.
            index = [other] * len(slot.symbol.takes)
            stored = global_symbol(slot.symbol)(p, *index)
            text = f"{slot.describe(list(map(format_term, index)))} of {format_term(p)} is"
            if stored.sort == PROCESS:
                yield Atom(eq(stored, other), f"{text} {format_term(other)}")
            if stored.sort == INT:
                for n in range(3):  # a counter is most often tested for being 0
                    yield Atom(le(smt.constant(n), stored), f"{text} at least {n}", 1.3 if n == 1 else 2.3)
            if stored.sort == INT and (index or p is k):
                yield Atom(le(t, stored), text + " at least {t}", 1.1)
                yield Atom(lt(t, stored), text + " above {t}", 2.1)
                yield Atom(le(stored, KNOWN(k, k)), text + " at most the count of messages of {k}", 2.1)
            if stored.sort == INT and index:
                place = " at least the place of {k}.{t} among the messages of {k} to {d}"
                yield Atom(and_(sent(k, t, d), le(COUNT_TO(k, t, d), stored)), text + place, 2.2)
                count = COUNT_TO(k, KNOWN(k, k), d)
                yield Atom(le(stored, count), text + " at most the count of messages of {k} to {d}", 2.2)
    for slot in (slot for slot in find_slots(protocol.control, CONTROL, CONTROL) if not slot.symbol.takes):
        stored, text = global_symbol(slot.symbol)(k, t, d), "{k}.{t} has left for {d} with " + slot.text
        for value in (smt.TRUE, smt.FALSE) if stored.sort == BOOL else ():
            yield Atom(and_(TRANSMITTED(k, t, d), eq(stored, value)), f"{text} = {format_term(value)}")


DELIVERED = Atom(delivered(k, t, d), "{k}.{t} is delivered at {d}", 0.8)
HAS_ARRIVED = Atom(ARRIVED(k, t, d), "{k}.{t} has arrived at {d}")
HAS_LEFT = Atom(TRANSMITTED(k, t, d), "{k}.{t} has left for {d}")
SENT = Atom(sent(k, t, d), "{k}.{t} was sent to {d}", 0.5)


def generate_families(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Family]:
    """Yield the templates for a protocol. `occurs` tests whether a formula over k, t and d holds in any sample."""
    protocol, skipped = conditions.protocol, conditions.redundant_fields
    copy_atoms, queue_patterns, differ = [DELIVERED, *_comparison_atoms(protocol, skipped)], [], not_(eq(k, d))
    yield Family((k, t, d), SENT._replace(cost=0), [DELIVERED, HAS_ARRIVED, HAS_LEFT], 2)
    # An atom that no sample tells from a simpler one adds nothing: without buffers, "has arrived" is "is delivered".
    copy_atoms += [x for x, like in ((HAS_ARRIVED, DELIVERED), (HAS_LEFT, SENT)) if occurs(not_(eq(x.term, like.term)))]
    if protocol.relays:
        # Process 1 is the only one that the atoms name. It stands for a fixed relay, such as a sequencer.
        about_process_1 = [equality_atom(p, smt.FIRST_PROCESS) for p in (k, d)]
        about_process_1 += [x.rename({d: smt.FIRST_PROCESS}) for x in (HAS_LEFT, HAS_ARRIVED)]
        transmitted_by = [
            Atom(eq(TRANSMITTER(k, t, d), p), f"{format_term(p)} has transmitted it") for p in (k, smt.FIRST_PROCESS)
        ]
        yield Family(
            (k, t, d), HAS_LEFT._replace(cost=0), [SENT, equality_atom(k, d), *about_process_1, *transmitted_by]
        )
        copy_atoms += about_process_1
    elif HAS_LEFT in copy_atoms or HAS_ARRIVED in copy_atoms:
        n, p = smt.fresh(INT), smt.fresh(PROCESS)
        for to, words in ((d, " to {d}"), (p, "")):
            in_transit = exists([n, p], and_(TRANSMITTED(k, n, to), not_(ARRIVED(k, n, to))))
            copy_atoms.append(Atom(in_transit, "a copy is in transit from {k}" + words, 1.6))
    for relation in find_relations(protocol, skipped):
        yield key_equality_family(protocol, relation)
        for key, hidden in relation.key_patterns():
            atom = relation.contains(key, hidden)
            if atom not in copy_atoms and occurs(and_(differ, atom.term)):
                copy_atoms.append(atom)
                if relation.ahead and t in key:
                    copy_atoms.append(_head_atom(relation, key, hidden))
                    queue_patterns.append((relation, key, hidden))
    was_sent = Atom(within(t, KNOWN(k, k)), "{k}.{t} was sent", 0.6)
    is_last = Atom(eq(t, KNOWN(k, k)), "{k}.{t} is the latest message of {k}", 1.4)
    distinct_processes = Atom(differ, "{k} is not {d}", 0)
    # Clauses of up to three atoms draw on all atoms; those of four, and the pair families, only on the common ones.
    if any(atom.cost >= RARE_COST for atom in copy_atoms):
        yield Family((k, d, t), distinct_processes, [SENT, was_sent, is_last, *copy_atoms])
    copy_atoms = [atom for atom in copy_atoms if atom.cost < RARE_COST]
    yield Family((k, d, t), distinct_processes, [SENT, was_sent, is_last, *copy_atoms], 4)
    yield from _pair_families(conditions, copy_atoms, queue_patterns)


def _pair_families(
    conditions: NetworkConditions, copy_atoms: list[Atom], queue_patterns: list[tuple[Relation, list[Term], list[Term]]]
) -> Iterator[Family]:
    """Yield the templates that relate a copy to another copy or process.

    `copy_atoms` are about the copy of k.t to d. `queue_patterns` are the keys, with wildcards, of its queue entries.
    """
    protocol, k_is_not_d = conditions.protocol, not_(eq(k, d))
    about_processes = [atom for atom in copy_atoms if t not in atom.term.free]
    # A copy, and a process q that has its message in its causal past.
    is_known = and_(SENT.term, not_(eq(q, k)), le(t, KNOWN(q, k)))
    knows = Atom(is_known, SENT.text + " and another process {q} knows of it")
    told_directly = Atom(DEST(k, KNOWN(q, k), q), "the latest message of {k} that {q} knows went to {q}")
    atoms = _deduplicate(*copy_atoms, told_directly, equality_atom(q, d), *(a.rename({d: q}) for a in about_processes))
    yield Family((k, t, d, q), knows, atoms)
    # Two related copies: the second is of a later message of k, of the same message, or of a causally later message of
    # another sender. Renaming with `to_second` turns an atom about the first copy into one about the second.
    in_past = and_(not_(eq(q, k)), le(t, CLOCK(q, u, k)))
    for to_second, term, text in (
        ({t: u, d: e}, lt(t, u), "before {k}.{u} to {e}"),
        ({d: e}, not_(eq(d, e)), "and to another process {e}"),
        ({k: q, t: u, d: e}, in_past, "in the past of {q}.{u} of another sender to {e}"),
    ):
        context = Atom(
            and_(SENT.term, SENT.rename(to_second).term, term), f"{SENT.text} {text}", 0.9 + len(to_second) / 10
        )
        relating = [equality_atom(d, e), *(_behind_atom(*order, to_second) for order in queue_patterns)]
        tracks_order = conditions.is_fifo and not conditions.is_prompt
        receivers = (d, smt.FIRST_PROCESS) if protocol.relays else (d,)  # only process 1 can be a fixed relay
        for to in receivers if tracks_order else ():
            later = to_second.get(k, k), to_second.get(t, t)
            words = f"{{k}}.{{t}} left for {format_term(to)} before {'.'.join(map(format_term, later))} did"
            relating.append(Atom(OLDER(k, t, *later, to), words))
        if k in to_second:  # the messages have different senders
            relating += [equality_atom(k, e), equality_atom(q, d)]
        atoms = _deduplicate(*copy_atoms, *(a.rename(to_second) for a in copy_atoms), *relating)
        yield Family((k, t, d, *to_second.values()), context, atoms)
    # How far a copy has come (its stage), against the variables of any two processes.
    with_two_processes = Atom(and_(SENT.term, not_(eq(q, e))), SENT.text + " and {q} is not {e}", 1.8)  # as for a token
    stages = [atom for atom in copy_atoms if atom in (DELIVERED, HAS_ARRIVED, HAS_LEFT)]
    yield Family(
        (k, t, d, q, e), with_two_processes, [*stages, *(atom.rename({k: q, d: e}) for atom in about_processes)], 2
    )
    # The stages of two copies from different senders, causally related or not.
    second, *its_stages = (atom.rename({k: q, t: u, d: e}) for atom in (SENT, *stages))
    two_senders = and_(SENT.term, not_(eq(k, q)), second.term)
    unrelated = Atom(two_senders, SENT.text + " and {q}.{u} of another sender to {e}", 1.8)
    yield Family((k, t, d, q, u, e), unrelated, [*stages, *its_stages], 2)
    # No message, only variables: of k towards two other processes, and then of two pairs of processes.
    three_processes = Atom(and_(k_is_not_d, not_(eq(k, e)), not_(eq(d, e))), "{k}, {d} and {e} differ", 0.9)
    yield Family(
        (k, d, e), three_processes, _deduplicate(*about_processes, *(atom.rename({d: e}) for atom in about_processes))
    )
    two_channels = Atom(and_(k_is_not_d, not_(eq(q, e))), "{k} is not {d}, {q} is not {e}", 1.5)
    others = (atom.rename({k: q, d: e}) for atom in about_processes)
    yield Family(
        (k, d, q, e), two_channels, _deduplicate(*about_processes, *others, equality_atom(k, q), equality_atom(d, e))
    )


def equality_atom(a: Term, b: Term) -> Atom:
    """Return the atom "a equals b"."""
    return Atom(eq(a, b), f"{format_term(a)} is {format_term(b)}", 0.7)


def _deduplicate(*atoms: Atom) -> list[Atom]:
    return list({atom.term: atom for atom in atoms}.values())


def key_equality_family(protocol: SymbolicProtocol, relation: Relation) -> Family:
    """Return the template for equalities among the parts of a key and the values on its message's copy."""
    takes = relation.symbol.takes
    key = [smt.variable(name, sort) for name, sort in zip(choose_letters(takes), takes, strict=True)]
    atoms = [equality_atom(a, b) for a, b in combinations(key, 2) if a.sort == b.sort]
    if relation.message is not None:
        copy = *key[relation.message : relation.message + 2], key[0]
        for slot, x in product(find_slots(protocol.control, CONTROL, CONTROL), key):
            if not slot.symbol.takes and slot.symbol.sort == x.sort:
                text = f"{format_term(x)} is {slot.text} of that copy"
                atoms.append(Atom(eq(global_symbol(slot.symbol)(*copy), x), text))
    return Family(key, relation.contains(key)._replace(cost=0), atoms, 1)


def _head_atom(relation: Relation, key: list[Term], hidden: list[Term]) -> Atom:
    """Return the atom "this entry is the head of its queue"."""
    assert relation.ahead
    other_key = [smt.fresh(x.sort) for x in key[1:]]
    has_entry_ahead = exists(
        other_key, and_(relation.symbol(key[0], *other_key), relation.ahead(key[0], *other_key, *key[1:]))
    )
    text = relation.contains(key, hidden).text + " as its head"
    return Atom(exists(hidden, and_(relation.symbol(*key), not_(has_entry_ahead))), text, 1.5)


def _behind_atom(relation: Relation, key: list[Term], hidden: list[Term], names: dict[Term, Term]) -> Atom:
    """Return the atom "this entry is not ahead of the one with the renamed variables"."""
    assert relation.ahead
    new_wildcards = {x: smt.fresh(x.sort) for x in hidden}
    later = [key[0], *((names | new_wildcards).get(x, x) for x in key[1:])]
    term = and_(relation.symbol(*key), relation.symbol(*later), not_(relation.ahead(*key, *later[1:])))
    _, _, entry = relation.contains(later, list(new_wildcards.values())).text.partition(" has ")
    return Atom(
        exists([*hidden, *new_wildcards.values()], term), f"{relation.contains(key, hidden).text} behind {entry}"
    )


WAS_SENT = Atom(within(t, KNOWN(k, k)), "{k}.{t} was sent", 0.6)
ALWAYS = Atom(smt.TRUE, "{k} is not {d}", 0)
"""The trivial context. `ClauseCandidates` omits its description."""
NOT_PREVIOUS = "is neither 0 nor the number of an earlier message to {d}"
LATER_MESSAGE, OTHER_SENDER = {t: u, d: e}, {k: q, t: u, d: e}
"""Renamings that turn a statement about the copy of k.t to d into one about that of k.u, or of q.u, to e."""


class Mention(NamedTuple):
    """A place that refers to the message k.t: its copy, a signal, or an entry as in "U of k has (k.t, _)".

    A message moves through such places: a queue at its sender, the network, a buffer at its receiver. The families
    below say where it can be, and what the fields stored with it there tell about other messages.
    """

    atom: Atom  # says that the place exists: `symbol(*key)`, for some values of `hidden`
    symbol: Symbol
    key: Sequence[Term]  # identifies the place; begins with the process that owns or sent it
    hidden: Sequence[Term]  # the wildcards in the key, printed as _
    fields: Sequence[Slot]  # the other values stored there, such as the flag `needs`
    ahead: Symbol | None = None  # as in `Relation`
    names: Sequence[str] = ()  # for an entry, the names of the parts of its key, without the owner

    @property
    def owner(self) -> Term:
        """The process that stores the entry, or that has sent the copy or the signal."""
        return self.key[0]

    def rename(self, names: dict[Term, Term]) -> Mention:
        """Return the same mention with other variables."""
        names = names | {x: smt.fresh(x.sort) for x in self.hidden}
        key, hidden = ([names.get(x, x) for x in some] for some in (self.key, self.hidden))
        return self._replace(atom=self.atom.rename(names), key=key, hidden=hidden)

    def satisfying(self, test: Term, text: str, more: Sequence[Term] = ()) -> Atom:
        """Return the atom "some such mention satisfies `test`"."""
        return Atom(exists([*self.hidden, *more], and_(self.symbol(*self.key), test)), f"{self.atom.text} {text}", 1.1)

    def fields_of_sort(self, sort: str, *at: Term) -> Iterator[tuple[Term, str]]:
        """Yield the fields that have a value of this sort at the further arguments `at`, with their names."""
        for slot in self.fields:
            function = global_symbol(slot.symbol)
            if (function.sort, function.takes[len(self.key) :]) == (sort, tuple(x.sort for x in at)):
                yield function(*self.key, *at), _field_name(slot)


def _field_name(slot: Slot) -> str:
    _, _, name = slot.symbol.name.rpartition(".")
    return f"item {name}" if name.isdigit() else name


def _key_names(shape: Entries | None) -> list[str]:
    """Return for each part of an entry's key the name of the field that it comes from."""
    if shape is None or not isinstance(shape.item, Fields):
        return []
    names = field_names(shape.item.kind)
    return [names[place[0]] if names else f"item {place[0]}" for place in shape.keys()]  # noqa: SIM118 (no dict)


def has_entry_fields(conditions: NetworkConditions) -> bool:
    """Return whether queue entries store more than a key and parts of a message or a packet."""
    relations = find_relations(conditions.protocol, conditions.redundant_fields)
    return conditions.protocol.is_stepwise and any(x.ahead and _entry_fields(conditions, x.symbol) for x in relations)


def _entry_fields(conditions: NetworkConditions, entries: Symbol) -> list[Slot]:
    """Return the slots that an entry of this collection stores besides its key."""
    slots = find_slots(conditions.protocol.state, STATE, STATE)
    own = (slot for slot in slots if slot.symbol not in conditions.redundant_fields)
    return [slot for slot in own if global_symbol(slot.symbol).name.startswith(f"{entries.name}.entry")]


def _find_mentions(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Mention]:
    """Yield the copy of k.t, and each pattern of an entry or signal that names only sent messages in the samples."""
    slots = find_slots(conditions.protocol.control, CONTROL, CONTROL)
    metadata = [x for x in slots if x.symbol not in conditions.redundant_fields]
    shapes = {f"all {path}": shape for path, shape in find_collections(conditions.protocol.state)}
    yield Mention(HAS_LEFT, HAS_LEFT.term.data, (k, t, d), (), metadata)
    for relation in find_relations(conditions.protocol, conditions.redundant_fields):
        for key, hidden in relation.key_patterns():
            if t not in key or k not in key:
                continue
            atom = relation.contains(key, hidden)._replace(cost=1)
            if occurs(and_(not_(eq(k, d)), atom.term)) and not occurs(and_(atom.term, not_(WAS_SENT.term))):
                fields, names = _entry_fields(conditions, relation.symbol), _key_names(shapes.get(relation.symbol.name))
                yield Mention(atom, relation.symbol, key, hidden, fields, relation.ahead, names)


def _counters(conditions: NetworkConditions, owner: Term, *at: Term) -> Iterator[tuple[Term, str]]:
    """Yield the integer fields of a process, or the items of its vectors, with their descriptions."""
    for slot in find_slots(conditions.protocol.state, STATE, STATE):
        fits = (slot.symbol.sort, slot.symbol.takes, slot.present) == (INT, (PROCESS,) * len(at), smt.TRUE)
        if fits and slot.symbol not in conditions.redundant_fields:
            text = f"{slot.describe(list(map(format_term, at)))} of {format_term(owner)}"
            yield global_symbol(slot.symbol)(owner, *at), text


def _flag_atoms(mention: Mention) -> Iterator[Atom]:
    """Yield the mention's atom, and its refinement by each value of each flag."""
    yield mention.atom
    for x, name in mention.fields_of_sort(BOOL):
        yield from (mention.satisfying(x, f"with {name} = True"), mention.satisfying(not_(x), f"with {name} = False"))
    yield from (mention.satisfying(x, f"with {{d}} in {name}") for x, name in mention.fields_of_sort(BOOL, d))


def _is_previous(number: Term) -> Term:
    """Return the formula "`number` is 0, or the number of a message of k to d before k.t"."""
    return _is_message_or_zero(number, k, d, smt.plus(t, -1))


def _invalid_number_atoms(conditions: NetworkConditions, one: Mention) -> Iterator[Atom]:
    """Yield atoms that are often never true: two numbers for one process, or a number not yet issued."""
    x, y = smt.fresh(INT), smt.fresh(INT)
    # A field that is a set of pairs (process, number), such as the previous message to each destination.
    for has_pair, name in one.fields_of_sort(BOOL, d, x):
        has_two = and_(has_pair, smt.substitute(has_pair, {x: y}), lt(x, y))
        yield one.satisfying(has_two, f"with two pairs ({{d}}, _) in {name}", [x, y])
        has_none = and_(DEST(k, t, d), not_(exists([x], has_pair)))
        yield one.satisfying(has_none, f"with no pair for a destination {{d}} in {name}")
        has_wrong = and_(has_pair, not_(_is_previous(x)))
        yield one.satisfying(has_wrong, f"with a number for {{d}} in {name} that {NOT_PREVIOUS}", [x])
    for number, name in one.fields_of_sort(INT):
        yield one.satisfying(not_(_is_previous(number)), f"where {name} {NOT_PREVIOUS}")
        for counter, text in _counters(conditions, one.owner):
            yield one.satisfying(lt(counter, number), f"with {name} above {text}")
    yield from (one.satisfying(lt(number, smt.ZERO), f"with {name} below 0") for number, name in _wildcard_numbers(one))
    for (number, name), (counter, text) in product(_wildcard_numbers(one), _counters(conditions, one.owner)):
        yield one.satisfying(le(counter, number), f"with {name} at least {text}")


def _wildcard_numbers(one: Mention) -> list[tuple[Term, str]]:
    """Return the integer wildcards in a mention's key, such as a sequence number, with their names."""
    return [(x, name) for x, name in zip(one.key[1:], one.names, strict=False) if x in one.hidden and x.sort == INT]


def _number_below_t_atoms(one: Mention, p: Term) -> Iterator[Atom]:
    """Yield the atoms "a number of the mention, or its number for process p, is below t"."""
    x, P = smt.fresh(INT), format_term(p)
    yield from (one.satisfying(lt(number, t), f"with {name} below {{t}}") for number, name in one.fields_of_sort(INT))
    for number, name in one.fields_of_sort(INT, p):
        yield one.satisfying(lt(number, t), f"with {name}[{P}] below {{t}}")
    for has_pair, name in one.fields_of_sort(BOOL, p, x):
        yield one.satisfying(and_(has_pair, lt(x, t)), f"with ({P}, a number below {{t}}) in {name}", [x])


def _successor_entry(mention: Mention) -> tuple[Mention, Term]:
    """For an entry at the receiver, return q's entry for another message of k, and the test that it follows k.t."""
    later, n = mention.rename({d: q}), smt.fresh(INT)
    atom = later.atom._replace(text=later.atom.text.replace("{t}", "a number above {t}"))
    return later._replace(atom=atom, key=[n if x is t else x for x in later.key], hidden=[n, *later.hidden]), lt(t, n)


def _no_older_successor_atoms(mention: Mention, received: Sequence[Mention]) -> Iterator[Atom]:
    """Yield the atoms "the sender has no entry for a successor of k.t numbered below this mention".

    A successor is a later message of k. If a process numbers the entries that it receives, a queued message can
    store that counter to say "wait for the entries before me". `received` has the mentions at a receiver.
    """
    for (number, name), (entry, follows) in product(mention.fields_of_sort(INT), map(_successor_entry, received)):
        message_number, *_ = entry.hidden
        for place, its_name in _wildcard_numbers(entry):
            if place is message_number:
                continue
            older = entry.satisfying(and_(follows, lt(place, number)), f"with {its_name} below that entry's {name}")
            yield mention.satisfying(not_(older.term), f"and it is not so that {older.text}")


def _queue_order_families(mentions: Sequence[Mention]) -> Iterator[Family]:
    """Yield the templates "a queue is sorted by message number" and "all its messages precede another's"."""
    for one, other in product([x for x in mentions if x.ahead and not x.hidden], repeat=2):
        other = other.rename(LATER_MESSAGE if one.owner is k else {t: u})
        both = Atom(and_(one.atom.term, other.atom.term), f"{one.atom.text} and {other.atom.text}", 0.5)
        atom = Atom(lt(t, u), "{t} is below {u}", 0.5)
        if one.ahead and one.ahead == other.ahead:
            ahead = one.ahead(*one.key, *other.key[1:])
            atom = Atom(eq(ahead, atom.term), f"the former is ahead exactly if {atom.text}", 0.5)
        yield Family(list(both.term.free), both, [atom], 1)


def _is_message_or_zero(number: Term, sender: Term, receiver: Term, top: Term) -> Term:
    """Return the formula "`number` is 0, or that of a message from sender to receiver and at most `top`"."""
    return or_(eq(number, smt.ZERO), and_(DEST(sender, number, receiver), le(number, top)))


def _waiting_families(conditions: NetworkConditions, mention: Mention, queues: Sequence[Mention]) -> Iterator[Family]:
    """Yield templates for Delivery: why an entry at the sender waits, and that it waits only for its own past."""
    # An anomaly should never occur, so it is a clause by itself. Of the reasons to wait, one or two should apply.
    p, reasons, anomalies = smt.fresh(PROCESS), [], []
    for item, name in mention.fields_of_sort(INT, p):
        is_invalid = not_(_is_message_or_zero(item, p, k, CLOCK(k, t, p)))
        text = f"where an item of {name} is neither 0 nor an earlier message to {{k}}"
        anomalies.append(mention.satisfying(is_invalid, text, [p]))
        anomalies.append(mention.satisfying(le(t, item), f"where an item of {name} is at least {{t}}", [p]))
        for counter, text in _counters(conditions, k, q):
            is_above = lt(smt.substitute(counter, {q: p}), item)
            reasons.append(mention.satisfying(is_above, f"with {name}[q] above {text} for some q", [p]))
    reasons += [_for_earlier_message(other.atom) for other in queues]
    yield Family((k, t, d), ALWAYS._replace(cost=2), anomalies, 1)
    yield Family((k, t, d), mention.atom, [Atom(exists([p], DEST(k, t, p)), "{k}.{t} has a destination", 2)], 1)
    for stage in _flag_atoms(mention):
        first = and_(stage.term, not_(_for_earlier_message(stage).term))
        yield Family((k, t, d), stage._replace(cost=2), reasons, 2)
        yield Family((k, t, d), Atom(first, stage.text + " and no such entry of an earlier message", 2.5), reasons, 2)


def _for_earlier_message(atom: Atom) -> Atom:
    """Return the atom "the same holds for some earlier message of k"."""
    other = atom.rename(LATER_MESSAGE)
    return Atom(exists([u, e], and_(other.term, lt(u, t))), other.text + " for some {u} below {t}")


def generate_queue_families(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Family]:
    """Yield the templates for a protocol that `has_entry_fields`. `occurs` tests a formula on the samples."""
    protocol, mentions = conditions.protocol, list(_find_mentions(conditions, occurs))
    for relation in find_relations(protocol, conditions.redundant_fields):
        yield key_equality_family(protocol, relation)
    # A stage says how far k.t has come, as in "it is in this queue, with this flag set".
    stages = [atom for one in mentions for atom in _flag_atoms(one) if occurs(atom.term)]
    yield from _single_message_families(conditions, mentions, stages)
    queues = [one for one in mentions if one.owner is k and one.ahead]
    for queue in queues:
        yield from _waiting_families(conditions, queue, queues)
    yield _same_sender_family(conditions, mentions, stages)
    received = [one for one in mentions if one.owner is d and one.symbol.name.startswith(f"all {STATE}")]
    yield _knowledge_family(conditions, received)
    yield from _blocker_families(queues, received)


def _single_message_families(
    conditions: NetworkConditions, mentions: Sequence[Mention], stages: Sequence[Atom]
) -> Iterator[Family]:
    """Yield the templates that relate the stages of k.t to each other, and to the counters of k and d."""
    vectors = [*_counters(conditions, k, d), *_counters(conditions, d, k)]
    reached = [Atom(le(t, x), text + " is at least {t}", 1.1) for x, text in vectors]
    too_high = [Atom(lt(KNOWN(k, k), x), text + " is above the count of messages of {k}") for x, text in vectors]
    anomalies = [x for one in mentions for x in _invalid_number_atoms(conditions, one)]
    yield Family((k, d, t), ALWAYS, [*too_high, *anomalies], 1)
    yield Family((k, d, t), ALWAYS, [SENT, WAS_SENT, DELIVERED, HAS_ARRIVED, *stages], 2)
    yield Family((k, t, d), SENT, [DELIVERED, HAS_ARRIVED, *stages, *reached])
    yield from _queue_order_families(mentions)
    for one in mentions:
        for x, name in _wildcard_numbers(one):
            yield Family((k, t, d), one.satisfying(le(smt.ONE, x), f"with {name} at least 1")._replace(cost=2), stages)
    yield Family((k, d), Atom(smt.TRUE, "{k} and {d} are any processes", 0), list(_counter_atoms(conditions)), 1)
    yield Family((k, t, d), DELIVERED._replace(cost=2), [*stages, *reached], 4)


def _counter_atoms(conditions: NetworkConditions) -> Iterator[Atom]:
    """Yield the atoms "the receiver's counter for k names a delivered message", and the same for the sender's."""
    for x, name in _counters(conditions, d, k):
        text = " is 0 or the number of a message of {k} that {d} has delivered"
        yield Atom(_is_message_or_zero(x, k, d, KNOWN(d, k)), name + text, 3)
    for x, name in _counters(conditions, k, d):
        text = " is 0 or the number of a message that {k} has sent to {d}"
        yield Atom(_is_message_or_zero(x, k, d, KNOWN(k, k)), name + text, 3)


def _same_sender_family(conditions: NetworkConditions, mentions: Sequence[Mention], stages: Sequence[Atom]) -> Family:
    """Return the template for the order within one sender: what holds of k.t once its later k.u has come so far."""
    later = [atom.rename(LATER_MESSAGE) for atom in stages]
    later += [x for one in mentions for x in _number_below_t_atoms(one.rename(LATER_MESSAGE), d)]
    earlier = [DELIVERED, *(one.atom for one in mentions if one.ahead)]
    if conditions.is_fifo:
        earlier.append(Atom(OLDER(k, t, k, u, d), "{k}.{t} left for {d} before {k}.{u} did", 0.7))
    before = Atom(and_(SENT.term, SENT.rename(LATER_MESSAGE).term, lt(t, u)), SENT.text + " before {k}.{u} to {e}")
    return Family((k, t, d, u, e), before, [*earlier, equality_atom(d, e), *later])


PENDING = Atom(
    and_(SENT.term, not_(DELIVERED.term), not_(eq(q, k))),
    SENT.text + " and is not delivered and {q} is another process",
)


def _knowledge_family(conditions: NetworkConditions, received: Sequence[Mention]) -> Family:
    """Return the template for how another process q records that it knows of an undelivered k.t."""
    ways_q_knows = [Atom(le(t, KNOWN(q, k)), "{q} knows of {k}.{t}", 0.5)]
    ways_q_knows += [Atom(le(t, x), name + " is at least {t}") for x, name in _counters(conditions, q, k)]
    successors = map(_successor_entry, received)
    ways_q_knows += [one.satisfying(follows, "")._replace(text=one.atom.text) for one, follows in successors]
    return Family((k, t, d, q), PENDING, ways_q_knows, 2)


def _blocker_families(queues: Sequence[Mention], received: Sequence[Mention]) -> Iterator[Family]:
    """Yield the templates for what holds back a message q.u that has the undelivered k.t in its past.

    `queues` has the mentions in queues of a sender, and `received` those in the state of a receiver. A blocker is a
    fact about q.u that bears on whether it can overtake k.t, such as a number that its queue entry waits for.
    """
    queued_at_q = [one.rename(OTHER_SENDER) for one in queues]
    blockers = [HAS_LEFT.rename(OTHER_SENDER)]
    for one in queued_at_q:
        blockers += [*_number_below_t_atoms(one, k), *_no_older_successor_atoms(one, received)]
    in_past = Atom(le(t, CLOCK(q, u, k)), "{k}.{t} is in the past of {q}.{u}", 2)
    for one, entry in product(queued_at_q, (x.rename({d: q}) for x in received)):
        for (number, name), (place, its_name) in product(one.fields_of_sort(INT), _wildcard_numbers(entry)):
            prior = entry.satisfying(lt(place, number), f"with {its_name} below that entry's {name}")
            both = one.satisfying(prior.term, f"and {prior.text}")
            yield Family(list(both.term.free), both, [in_past], 1)
    follows = and_(PENDING.term, SENT.rename(OTHER_SENDER).term, in_past.term)
    context = Atom(follows, PENDING.text + " which knew of it when it sent {q}.{u} to {e}")
    yield Family((k, t, d, q, u, e), context, [*blockers, equality_atom(k, e)], 2)
