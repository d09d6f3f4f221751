"""Lists the shapes of the clauses that are guessed for a model whose queue entries store flags or numbers.

In such a model, a sender queues a message with a note of what it must wait for. The invariant has to explain that note,
as in "if an entry of U has needs = False, then all earlier messages of its sender are delivered". A `Mention`
(mentions.py) is a place that refers to the message k.t, such as that entry.

`generate_queue_families` is the entry point. The `_atoms` functions build single statements about a mention, and the
`_family` functions group them into templates (`Family` in atoms.py), of which clauses.py builds short clauses. The
number after an atom's wording is its cost: cheaper clauses are tried first.

Terms:

- k, d, q and e are processes. k.t is message number t of k, and q.u is another message.
- A *copy* is a message on its way to one destination.
- A *signal* is a control message, such as an acknowledgement.
- CLOCK(k, t, q) is the vector clock of message t of k: how many messages of q precede it.
- `Atom(term, text, cost)` is a formula with its wording. `Family(variables, context, atoms, size)` stands for all
  clauses "if `context`, then ..." with up to `size` (by default 3) of the atoms, negated or not.
- The imported atoms say that k.t exists (WAS_SENT), is addressed to d (SENT), HAS_LEFT for d, HAS_ARRIVED there, and is
  DELIVERED. ALWAYS is the empty context.
- DEST(k, t, d) says that k.t is addressed to d, and KNOWN(q, k) counts the messages of k that q knows of.

A mention has:

- `atom`, which says that the place exists, and `owner`, the process that stores or has sent it;
- `key`, the owner and the scalars that identify the entry. Its `hidden` variables are wildcards, and `names` has the
  field names of the scalars;
- `ahead`, the order of the entries if the place is in a queue;
- `fields_of_sort(sort, *indices)`, the other values stored there, each with its name;
- `satisfying(test, text, more)`, the atom "the place exists and passes the test, for some values of `more`".
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import product

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import BOOL, DEST, INT, PROCESS, Term, and_, eq, exists, le, lt, not_, or_
from ...trusted.symexec.translation.model_interface import STATE
from ...trusted.theories.base.axioms import CLOCK, d, k, q, t, u
from ...trusted.theories.network.axioms import KNOWN, OLDER, global_symbol
from ...trusted.theories.network.conditions import NetworkConditions
from ...trusted.theories.slots import find_slots
from .atoms import (
    ALWAYS,
    DELIVERED,
    HAS_ARRIVED,
    HAS_LEFT,
    SENT,
    WAS_SENT,
    Atom,
    Family,
    e,
    equality_atom,
    find_relations,
    format_term,
    key_equality_family,
)
from .mentions import Mention, find_mentions

NOT_PREVIOUS = "is neither 0 nor the number of an earlier message to {d}"
LATER_MESSAGE, OTHER_SENDER = {t: u, d: e}, {k: q, t: u, d: e}
"""Renamings that turn a statement about the copy of k.t to d into one about that of k.u, or of q.u, to e."""


def _counters(conditions: NetworkConditions, owner: Term, *at: Term) -> Iterator[tuple[Term, str]]:
    """Yield the integer fields of a process, or the items of its vectors at the index `at`, with their descriptions."""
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


def _invalid_number_atoms(conditions: NetworkConditions, mention: Mention) -> Iterator[Atom]:
    """Yield atoms that are often never true: two numbers for one process, or a number not yet issued."""
    x, y = smt.fresh(INT), smt.fresh(INT)
    # A field that is a set of pairs (process, number), such as the previous message to each destination.
    for has_pair, name in mention.fields_of_sort(BOOL, d, x):
        has_two = and_(has_pair, smt.substitute(has_pair, {x: y}), lt(x, y))
        yield mention.satisfying(has_two, f"with two pairs ({{d}}, _) in {name}", [x, y])
        has_none = and_(DEST(k, t, d), not_(exists([x], has_pair)))
        yield mention.satisfying(has_none, f"with no pair for a destination {{d}} in {name}")
        has_wrong = and_(has_pair, not_(_is_previous(x)))
        yield mention.satisfying(has_wrong, f"with a number for {{d}} in {name} that {NOT_PREVIOUS}", [x])
    for number, name in mention.fields_of_sort(INT):
        yield mention.satisfying(not_(_is_previous(number)), f"where {name} {NOT_PREVIOUS}")
        for counter, text in _counters(conditions, mention.owner):
            yield mention.satisfying(lt(counter, number), f"with {name} above {text}")
    yield from (
        mention.satisfying(lt(number, smt.ZERO), f"with {name} below 0") for number, name in _wildcard_numbers(mention)
    )
    for (number, name), (counter, text) in product(_wildcard_numbers(mention), _counters(conditions, mention.owner)):
        yield mention.satisfying(le(counter, number), f"with {name} at least {text}")


def _wildcard_numbers(mention: Mention) -> list[tuple[Term, str]]:
    """Return the integer wildcards in a mention's key, such as a sequence number, with their names."""
    return [
        (x, name)
        for x, name in zip(mention.key[1:], mention.names, strict=False)
        if x in mention.hidden and x.sort == INT
    ]


def _number_below_t_atoms(mention: Mention, p: Term) -> Iterator[Atom]:
    """Yield the atoms "a number of the mention, or its number for process p, is below t"."""
    x, p_name = smt.fresh(INT), format_term(p)
    yield from (
        mention.satisfying(lt(number, t), f"with {name} below {{t}}") for number, name in mention.fields_of_sort(INT)
    )
    for number, name in mention.fields_of_sort(INT, p):
        yield mention.satisfying(lt(number, t), f"with {name}[{p_name}] below {{t}}")
    for has_pair, name in mention.fields_of_sort(BOOL, p, x):
        yield mention.satisfying(and_(has_pair, lt(x, t)), f"with ({p_name}, a number below {{t}}) in {name}", [x])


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
    for mention, other in product([x for x in mentions if x.ahead and not x.hidden], repeat=2):
        other = other.rename(LATER_MESSAGE if mention.owner is k else {t: u})
        both = Atom(and_(mention.atom.term, other.atom.term), f"{mention.atom.text} and {other.atom.text}", 0.5)
        atom = Atom(lt(t, u), "{t} is below {u}", 0.5)
        if mention.ahead and mention.ahead == other.ahead:
            ahead = mention.ahead(*mention.key, *other.key[1:])
            atom = Atom(eq(ahead, atom.term), f"the former is ahead exactly if {atom.text}", 0.5)
        yield Family(list(both.term.free), both, [atom], 1)


def _is_message_or_zero(number: Term, sender: Term, receiver: Term, top: Term) -> Term:
    """Return the formula "`number` is 0, or that of a message from sender to receiver and at most `top`"."""
    return or_(eq(number, smt.ZERO), and_(DEST(sender, number, receiver), le(number, top)))


def _waiting_families(conditions: NetworkConditions, mention: Mention, queues: Sequence[Mention]) -> Iterator[Family]:
    """Yield templates for Delivery: why an entry at the sender waits, and that it waits only for its own past."""
    # An anomaly should never occur, so it is a clause by itself. Of the reasons to wait, one or two should apply.
    p, reasons, anomalies = smt.fresh(PROCESS), [], []
    for item, name in mention.fields_of_sort(INT, p):  # a vector, which may name a message of each p to wait for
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
    """Yield the templates for the model whose verification conditions these are.

    `occurs` tests whether a formula is true for some k, t and d in some sampled state.
    """
    protocol = conditions.protocol
    mentions = list(find_mentions(conditions, occurs))
    for relation in find_relations(protocol, conditions.redundant_fields):
        yield key_equality_family(protocol, relation)
    # A stage says how far k.t has come, as in "it is in this queue, with this flag set".
    stages = [atom for mention in mentions for atom in _flag_atoms(mention) if occurs(atom.term)]
    yield from _single_message_families(conditions, mentions, stages)
    queues = [mention for mention in mentions if mention.owner is k and mention.ahead]
    for queue in queues:
        yield from _waiting_families(conditions, queue, queues)
    yield _same_sender_family(conditions, mentions, stages)
    # The places in the state of the receiver, as opposed to packets in transit.
    received = [
        mention for mention in mentions if mention.owner is d and mention.symbol.name.startswith(f"all {STATE}")
    ]
    yield _knowledge_family(conditions, received)
    yield from _blocker_families(queues, received)


def _single_message_families(
    conditions: NetworkConditions, mentions: Sequence[Mention], stages: Sequence[Atom]
) -> Iterator[Family]:
    """Yield the templates that relate the stages of k.t to each other, and to the counters of k and d."""
    vectors = [*_counters(conditions, k, d), *_counters(conditions, d, k)]
    reached = [Atom(le(t, x), text + " is at least {t}", 1.1) for x, text in vectors]
    too_high = [Atom(lt(KNOWN(k, k), x), text + " is above the count of messages of {k}") for x, text in vectors]
    anomalies = [x for mention in mentions for x in _invalid_number_atoms(conditions, mention)]
    yield Family((k, d, t), ALWAYS, [*too_high, *anomalies], 1)
    yield Family((k, d, t), ALWAYS, [SENT, WAS_SENT, DELIVERED, HAS_ARRIVED, *stages], 2)
    yield Family((k, t, d), SENT, [DELIVERED, HAS_ARRIVED, *stages, *reached])
    yield from _queue_order_families(mentions)
    for mention in mentions:
        for x, name in _wildcard_numbers(mention):
            yield Family(
                (k, t, d), mention.satisfying(le(smt.ONE, x), f"with {name} at least 1")._replace(cost=2), stages
            )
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
    later += [x for mention in mentions for x in _number_below_t_atoms(mention.rename(LATER_MESSAGE), d)]
    earlier = [DELIVERED, *(mention.atom for mention in mentions if mention.ahead)]
    if conditions.is_fifo:
        earlier.append(Atom(OLDER(k, t, k, u, d), "{k}.{t} left for {d} before {k}.{u} did", 0.7))
    before = Atom(and_(SENT.term, SENT.rename(LATER_MESSAGE).term, lt(t, u)), SENT.text + " before {k}.{u} to {e}")
    return Family((k, t, d, u, e), before, [*earlier, equality_atom(d, e), *later])


# The context of the two last kinds of templates: k.t is not yet delivered at d, and q is not its sender.
PENDING = Atom(
    and_(SENT.term, not_(DELIVERED.term), not_(eq(q, k))),
    SENT.text + " and is not delivered and {q} is another process",
)


def _knowledge_family(conditions: NetworkConditions, received: Sequence[Mention]) -> Family:
    """Return the template for how another process q records that it knows of an undelivered k.t."""
    ways_q_knows = [Atom(le(t, KNOWN(q, k)), "{q} knows of {k}.{t}", 0.5)]
    ways_q_knows += [Atom(le(t, x), name + " is at least {t}") for x, name in _counters(conditions, q, k)]
    successors = map(_successor_entry, received)
    ways_q_knows += [
        mention.satisfying(follows, "")._replace(text=mention.atom.text) for mention, follows in successors
    ]
    return Family((k, t, d, q), PENDING, ways_q_knows, 2)


def _blocker_families(queues: Sequence[Mention], received: Sequence[Mention]) -> Iterator[Family]:
    """Yield the templates for what holds back a message q.u that has the undelivered k.t in its past.

    `queues` has the mentions in queues of a sender, and `received` those in the state of a receiver. A blocker is a
    fact about q.u that bears on whether it can overtake k.t, such as a number that its queue entry waits for.
    """
    queued_at_q = [mention.rename(OTHER_SENDER) for mention in queues]
    blockers = [HAS_LEFT.rename(OTHER_SENDER)]
    for mention in queued_at_q:
        blockers += [*_number_below_t_atoms(mention, k), *_no_older_successor_atoms(mention, received)]
    in_past = Atom(le(t, CLOCK(q, u, k)), "{k}.{t} is in the past of {q}.{u}", 2)
    # "If q received k.t before it queued q.u, as the numbers of the two entries show, then k.t precedes q.u."
    for mention, entry in product(queued_at_q, (x.rename({d: q}) for x in received)):
        for (number, name), (place, its_name) in product(mention.fields_of_sort(INT), _wildcard_numbers(entry)):
            prior = entry.satisfying(lt(place, number), f"with {its_name} below that entry's {name}")
            both = mention.satisfying(prior.term, f"and {prior.text}")
            yield Family(list(both.term.free), both, [in_past], 1)
    follows = and_(PENDING.term, SENT.rename(OTHER_SENDER).term, in_past.term)
    context = Atom(follows, PENDING.text + " which knew of it when it sent {q}.{u} to {e}")
    yield Family((k, t, d, q, u, e), context, [*blockers, equality_atom(k, e)], 2)
