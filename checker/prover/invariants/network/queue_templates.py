"""Lists the shapes of the clauses that are guessed for a model whose queue entries store flags or numbers.

In such a model, a sender queues a message with a note of what it must wait for. The invariant has to explain that note,
as in "if an entry of U has needs = False, then all earlier messages of its sender are delivered". A `Mention`
is a place that refers to the message k.t, such as that entry. Its `key` begins with its `owner`, and may have
*wildcards*, printed as _. It has `ahead` if it is in a queue. `mention.satisfying(test, text)` is the atom "such a
place exists and passes the test", as in "U of k has (k.t, _) with needs = True".

A `Family` may be generous, since false guesses are simply discarded. The copy of k.t goes to d. A second message is k.u
or q.u, and goes to e. A *ticket* is a number that a process gives its entries in the order of their arrival.
"""

from collections.abc import Iterator, Sequence
from itertools import product

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import BOOL, DEST, INT, PROCESS, Term, and_, eq, exists, le, lt, not_, or_
from ...trusted.symexec.translation.model_interface import STATE
from ...trusted.theories.base.axioms import CLOCK, d, k, q, t, u
from ...trusted.theories.components import find_components
from ...trusted.theories.network.axioms import KNOWN, OLDER, global_symbol
from ...trusted.theories.network.conditions import NetworkConditions
from .atoms import (
    ALWAYS,
    DELIVERED,
    HAS_ARRIVED,
    HAS_LEFT,
    SENT,
    WAS_SENT,
    Atom,
    Family,
    Occurs,
    e,
    equality_atom,
    format_term,
)
from .mentions import Mention, find_mentions
from .relations import find_relations, key_equality_family

LATER_MESSAGE, OTHER_SENDER = {t: u, d: e}, {k: q, t: u, d: e}
"""Renamings that turn a statement about the copy of k.t to d into one about that of k.u, or of q.u, to e."""

# The context of `_knowledge_family` and `_blocker_families`: k.t is not yet delivered at d, and q is not its sender.
PENDING = Atom(
    and_(SENT.term, not_(DELIVERED.term), not_(eq(q, k))),
    SENT.text + " and is not delivered and {q} is another process",
)
NOT_PREVIOUS = "is neither 0 nor the number of an earlier message to {d}"
"""The wording for the negation of `_is_previous`."""


def generate_queue_families(conditions: NetworkConditions, occurs: Occurs) -> Iterator[Family]:
    """Yield the templates for the model whose verification conditions these are."""
    protocol = conditions.protocol
    mentions = list(find_mentions(conditions, occurs))
    # For each set, queue or kind of signal: which parts of an entry are always equal.
    for relation in find_relations(protocol, conditions.redundant_fields):
        yield key_equality_family(protocol, relation)
    # A stage says how far k.t has come, as in "it is in this queue, with this flag set".
    stages = [atom for mention in mentions for atom in flag_atoms(mention) if occurs(atom.term)]
    yield from _single_message_families(conditions, mentions, stages)
    queues = [mention for mention in mentions if mention.owner is k and mention.ahead]
    for queue in queues:
        yield from _waiting_families(conditions, queue, queues)
    yield _same_sender_family(conditions, mentions, stages)
    # The places in the state of the receiver, as opposed to packets in transit. Their functions are "all state...".
    received = [each for each in mentions if each.owner is d and each.symbol.name.startswith(f"all {STATE}")]
    yield _knowledge_family(conditions, received)
    yield from _blocker_families(queues, received)


def _single_message_families(
    conditions: NetworkConditions, mentions: Sequence[Mention], stages: Sequence[Atom]
) -> Iterator[Family]:
    """Yield the templates that relate the stages of k.t to each other, and to the counters of k and d."""
    vectors = [*list_counters(conditions, k, d), *list_counters(conditions, d, k)]
    reached = [Atom(le(t, x), text + " is at least {t}", cost=1.1) for x, text in vectors]
    too_high = [Atom(lt(KNOWN(k, k), x), text + " is above the count of messages of {k}") for x, text in vectors]
    anomalies = [x for mention in mentions for x in invalid_number_atoms(conditions, mention)]
    # What never happens, which stages imply or exclude each other, and where a sent message may be.
    yield Family((k, d, t), ALWAYS, [*too_high, *anomalies], size=1)
    yield Family((k, d, t), ALWAYS, [SENT, WAS_SENT, DELIVERED, HAS_ARRIVED, *stages], size=2)
    yield Family((k, t, d), SENT, [DELIVERED, HAS_ARRIVED, *stages, *reached])
    yield from _queue_order_families(mentions)
    # The stages of an entry whose ticket, or other number in its key, is positive.
    for mention in mentions:
        for x, name in list_key_numbers(mention):
            is_positive = mention.satisfying(le(smt.ONE, x), f"with {name} at least 1")
            yield Family((k, t, d), is_positive.at_cost(2), stages)
    # Which messages the counters name, and what is left of a message after its delivery.
    any_processes = Atom(smt.TRUE, "{k} and {d} are any processes", cost=0)
    yield Family((k, d), any_processes, list(counter_atoms(conditions)), size=1)
    yield Family((k, t, d), DELIVERED.at_cost(2), [*stages, *reached], size=4)


def _queue_order_families(mentions: Sequence[Mention]) -> Iterator[Family]:
    """Yield the templates "a queue is sorted by message number" and "all its messages precede another's"."""
    for mention, other in product([x for x in mentions if x.ahead and not x.wildcards], repeat=2):
        # The second entry is about k.u. In a queue of the sender, it may also have another destination.
        other = other.rename(LATER_MESSAGE if mention.owner is k else {t: u})
        both = Atom(and_(mention.atom.term, other.atom.term), f"{mention.atom.text} and {other.atom.text}", cost=0.5)
        atom = Atom(lt(t, u), "{t} is below {u}", cost=0.5)
        if mention.ahead and mention.ahead == other.ahead:  # both entries are in the same queue
            ahead = mention.ahead(*mention.key, *other.key[1:])
            atom = Atom(eq(ahead, atom.term), f"the former is ahead exactly if {atom.text}", cost=0.5)
        yield Family(list(both.term.free), both, [atom], size=1)


def _waiting_families(conditions: NetworkConditions, mention: Mention, queues: Sequence[Mention]) -> Iterator[Family]:
    """Yield templates which show that an entry in a queue of the sender k does not wait for ever.

    The entry may store a vector, whose item p is the number of a message of p that k must deliver first. The clauses
    say that such a message exists and precedes k.t, and that an entry is still queued only if it has a reason to wait.
    `queues` has the mentions in all queues of k.
    """
    p = smt.fresh(PROCESS)
    anomalies = []  # what should never be true of the vector
    reasons = []  # why the entry may wait: an item is above k's own counter, or an earlier message is still queued
    for item, name in mention.fields_of_sort(INT, p):
        is_invalid = not_(is_message_or_zero(item, p, k, CLOCK(k, t, p)))
        text = f"where an item of {name} is neither 0 nor an earlier message to {{k}}"
        anomalies.append(mention.satisfying(is_invalid, text, [p]))
        anomalies.append(mention.satisfying(le(t, item), f"where an item of {name} is at least {{t}}", [p]))
        for counter, text in list_counters(conditions, k, q):
            is_above = lt(smt.substitute(counter, {q: p}), item)
            reasons.append(mention.satisfying(is_above, f"with {name}[q] above {text} for some q", [p]))
    reasons += [_for_earlier_message(other.atom) for other in queues]
    yield Family((k, t, d), ALWAYS.at_cost(2), anomalies, size=1)
    has_destination = Atom(exists([p], DEST(k, t, p)), "{k}.{t} has a destination", cost=2)
    yield Family((k, t, d), mention.atom, [has_destination], size=1)
    # At each setting of the flags, some reason applies: to every such entry, or at least to the earliest.
    for stage in flag_atoms(mention):
        first = and_(stage.term, not_(_for_earlier_message(stage).term))
        yield Family((k, t, d), stage.at_cost(2), reasons, size=2)
        is_earliest = Atom(first, stage.text + " and no such entry of an earlier message", cost=2.5)
        yield Family((k, t, d), is_earliest, reasons, size=2)


def _for_earlier_message(atom: Atom) -> Atom:
    """Return the atom "the same holds for some earlier message of k"."""
    other = atom.rename(LATER_MESSAGE)
    return Atom(exists([u, e], and_(other.term, lt(u, t))), other.text + " for some {u} below {t}")


def _same_sender_family(conditions: NetworkConditions, mentions: Sequence[Mention], stages: Sequence[Atom]) -> Family:
    """Return the template for two messages k.t and k.u of one sender, with t < u.

    An example is "if k.u has left for e, then k.t is delivered at d, or e is d".
    """
    later = [atom.rename(LATER_MESSAGE) for atom in stages]
    later += [x for mention in mentions for x in number_below_t_atoms(mention.rename(LATER_MESSAGE), d)]
    earlier = [DELIVERED, *(mention.atom for mention in mentions if mention.ahead)]
    if conditions.is_fifo:  # the order in which two copies left matters only if the channel keeps it
        earlier.append(Atom(OLDER(k, t, k, u, d), "{k}.{t} left for {d} before {k}.{u} did", cost=0.7))
    before = Atom(and_(SENT.term, SENT.rename(LATER_MESSAGE).term, lt(t, u)), SENT.text + " before {k}.{u} to {e}")
    return Family((k, t, d, u, e), before, [*earlier, equality_atom(d, e), *later])


def _knowledge_family(conditions: NetworkConditions, received: Sequence[Mention]) -> Family:
    """Return the template for how another process q records that it knows of an undelivered k.t."""
    ways_q_knows = [Atom(le(t, KNOWN(q, k)), "{q} knows of {k}.{t}", cost=0.5)]
    ways_q_knows += [Atom(le(t, x), name + " is at least {t}") for x, name in list_counters(conditions, q, k)]
    for mention, follows in map(successor_entry, received):
        ways_q_knows.append(mention.satisfying(follows, "")._replace(text=mention.atom.text))
    return Family((k, t, d, q), PENDING, ways_q_knows, size=2)


def _blocker_families(queues: Sequence[Mention], received: Sequence[Mention]) -> Iterator[Family]:
    """Yield the templates for what holds back a message q.u that has the undelivered k.t in its past.

    `queues` has the mentions in queues of a sender, and `received` those in the state of a receiver. A blocker is a
    fact about q.u that bears on whether it can overtake k.t, such as a number that its queue entry waits for.
    """
    queued_at_q = [mention.rename(OTHER_SENDER) for mention in queues]
    blockers = [HAS_LEFT.rename(OTHER_SENDER)]
    for mention in queued_at_q:
        blockers += [*number_below_t_atoms(mention, k), *no_older_successor_atoms(mention, received)]
    in_past = Atom(le(t, CLOCK(q, u, k)), "{k}.{t} is in the past of {q}.{u}", cost=2)
    # "If q received k.t before it queued q.u, as the numbers of the two entries show, then k.t precedes q.u."
    for mention, entry in product(queued_at_q, (x.rename({d: q}) for x in received)):
        for (number, name), (ticket, ticket_name) in product(mention.fields_of_sort(INT), list_key_numbers(entry)):
            prior = entry.satisfying(lt(ticket, number), f"with {ticket_name} below that entry's {name}")
            both = mention.satisfying(prior.term, f"and {prior.text}")
            yield Family(list(both.term.free), both, [in_past], size=1)
    # "If q.u has the undelivered k.t in its past, then it has not left, or ...": the clauses that give causal order.
    follows = and_(PENDING.term, SENT.rename(OTHER_SENDER).term, in_past.term)
    context = Atom(follows, PENDING.text + " which knew of it when it sent {q}.{u} to {e}")
    yield Family((k, t, d, q, u, e), context, [*blockers, equality_atom(k, e)], size=2)


def list_counters(conditions: NetworkConditions, owner: Term, *at: Term) -> Iterator[tuple[Term, str]]:
    """Yield the integer variables of the process `owner`, or its vectors' items at the index `at`, with their names."""
    for component in find_components(conditions.protocol.state, STATE, STATE):
        symbol = component.symbol
        fits = symbol.sort == INT and symbol.takes == (PROCESS,) * len(at) and component.present is smt.TRUE
        if fits and symbol not in conditions.redundant_fields:  # those always equal some other term
            text = f"{component.describe(list(map(format_term, at)))} of {format_term(owner)}"
            yield global_symbol(symbol)(owner, *at), text  # V[d] of k is the term V(k, d)


def flag_atoms(mention: Mention) -> Iterator[Atom]:
    """Yield "the place exists", and the same with each flag true, each flag false, and d in each set of processes."""
    yield mention.atom
    for x, name in mention.fields_of_sort(BOOL):
        yield from (mention.satisfying(x, f"with {name} = True"), mention.satisfying(not_(x), f"with {name} = False"))
    yield from (mention.satisfying(x, f"with {{d}} in {name}") for x, name in mention.fields_of_sort(BOOL, d))


def is_message_or_zero(number: Term, sender: Term, receiver: Term, top: Term) -> Term:
    """Return the formula "`number` is 0, or that of a message from sender to receiver and at most `top`"."""
    return or_(eq(number, smt.ZERO), and_(DEST(sender, number, receiver), le(number, top)))


def _is_previous(number: Term) -> Term:
    """Return the formula "`number` is 0, or the number of a message of k to d before k.t"."""
    return is_message_or_zero(number, k, d, smt.plus(t, -1))


def invalid_number_atoms(conditions: NetworkConditions, mention: Mention) -> Iterator[Atom]:
    """Yield atoms which say that a stored number is malformed. The invariant may need "this never happens"."""
    x, y = smt.fresh(INT), smt.fresh(INT)
    # A field that is a set of pairs (process, number), such as the previous message to each destination.
    for has_pair, name in mention.fields_of_sort(BOOL, d, x):
        has_two = and_(has_pair, smt.substitute(has_pair, {x: y}), lt(x, y))
        yield mention.satisfying(has_two, f"with two pairs ({{d}}, _) in {name}", [x, y])
        has_none = and_(DEST(k, t, d), not_(exists([x], has_pair)))
        yield mention.satisfying(has_none, f"with no pair for a destination {{d}} in {name}")
        has_wrong = and_(has_pair, not_(_is_previous(x)))
        yield mention.satisfying(has_wrong, f"with a number for {{d}} in {name} that {NOT_PREVIOUS}", [x])
    # A field that is one number: it names no earlier message, or one that its owner has not counted yet.
    for number, name in mention.fields_of_sort(INT):
        yield mention.satisfying(not_(_is_previous(number)), f"where {name} {NOT_PREVIOUS}")
        for counter, text in list_counters(conditions, mention.owner):
            yield mention.satisfying(lt(counter, number), f"with {name} above {text}")
    # A number in the key, such as a ticket: it is negative, or its owner has not issued it yet.
    for number, name in list_key_numbers(mention):
        yield mention.satisfying(lt(number, smt.ZERO), f"with {name} below 0")
    for (number, name), (counter, text) in product(list_key_numbers(mention), list_counters(conditions, mention.owner)):
        yield mention.satisfying(le(counter, number), f"with {name} at least {text}")


def list_key_numbers(mention: Mention) -> list[tuple[Term, str]]:
    """Return the integer wildcards in a mention's key, such as a sequence number, with their names."""
    parts = zip(mention.key[1:], mention.names, strict=False)
    return [(x, name) for x, name in parts if x in mention.wildcards and x.sort == INT]


def number_below_t_atoms(mention: Mention, p: Term) -> Iterator[Atom]:
    """Yield the atoms "a number stored here is below t": a plain field, item p of a vector, or a pair (p, number)."""
    x, p_name = smt.fresh(INT), format_term(p)
    for number, name in mention.fields_of_sort(INT):
        yield mention.satisfying(lt(number, t), f"with {name} below {{t}}")
    for number, name in mention.fields_of_sort(INT, p):
        yield mention.satisfying(lt(number, t), f"with {name}[{p_name}] below {{t}}")
    for has_pair, name in mention.fields_of_sort(BOOL, p, x):
        yield mention.satisfying(and_(has_pair, lt(x, t)), f"with ({p_name}, a number below {{t}}) in {name}", [x])


def successor_entry(mention: Mention) -> tuple[Mention, Term]:
    """Turn "d has an entry for k.t" into "q has an entry for k.n", and return it with the test t < n.

    The new variable n is the first wildcard of the result.
    """
    at_q, n = mention.rename({d: q}), smt.fresh(INT)
    atom = at_q.atom._replace(text=at_q.atom.text.replace("{t}", "a number above {t}"))
    key = [n if x is t else x for x in at_q.key]
    return at_q._replace(atom=atom, key=key, wildcards=[n, *at_q.wildcards]), lt(t, n)


def no_older_successor_atoms(mention: Mention, received: Sequence[Mention]) -> Iterator[Atom]:
    """Yield atoms which say that q queued the entry `mention` before it received any message of k after k.t.

    Suppose that q gives tickets 0, 1, 2, ... to the messages that it receives, and stores the next ticket in each entry
    that it queues. The atom then reads "q has no entry for a later message of k with a ticket below the stored one".
    `received` has the mentions in the state of a receiver.
    """
    for (number, name), (entry, follows) in product(mention.fields_of_sort(INT), map(successor_entry, received)):
        message_number, *_ = entry.wildcards
        for ticket, ticket_name in list_key_numbers(entry):
            if ticket is message_number:
                continue
            older = entry.satisfying(and_(follows, lt(ticket, number)), f"with {ticket_name} below that entry's {name}")
            yield mention.satisfying(not_(older.term), f"and it is not so that {older.text}")


def counter_atoms(conditions: NetworkConditions) -> Iterator[Atom]:
    """Yield the atoms "the receiver's counter for k names a delivered message", and the same for the sender's."""
    for x, name in list_counters(conditions, d, k):
        text = " is 0 or the number of a message of {k} that {d} has delivered"
        yield Atom(is_message_or_zero(x, k, d, KNOWN(d, k)), name + text, cost=3)
    for x, name in list_counters(conditions, k, d):
        text = " is 0 or the number of a message that {k} has sent to {d}"
        yield Atom(is_message_or_zero(x, k, d, KNOWN(k, k)), name + text, cost=3)
