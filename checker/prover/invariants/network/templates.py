"""Lists the forms of the clauses that the prover guesses about a model with buffers, relays or control messages.

The invariant of such a model consists of short clauses about the whole system, such as "if k.t was sent to d and is
delivered at d, then k.t has arrived at d". Here k.t is message number t of process k. The search (houdini.py) calls
`generate_families` for the forms to try, and clauses.py keeps their instances that hold in sampled runs. Z3 must prove
every clause that is used, so this file decides only which proofs are found.

The building blocks come from atoms.py:

- `Atom(term, text, cost)` is a formula with its wording, in which variables stand in braces. Cheaper clauses are tried
  first, and an atom from RARE_COST on is used only in short clauses. `rename` gives the same atom about other
  variables.
- `Family(variables, context, atoms, size)` is a *template*. It stands for all clauses "for all `variables`, if
  `context`, then ..." with up to `size` (by default 3) of the atoms, negated or not.
- A *copy* is the packet that takes a message to one destination. That of k.t to d passes through *stages*, each of
  which is an atom: SENT (by the application), HAS_LEFT (its sender), HAS_ARRIVED (at d), DELIVERED (to the
  application). WAS_SENT says only that k.t exists.
- A `Relation` is a set, queue or flag of the model, or the control messages of one type in transit, as a predicate
  `symbol(owner, *entry)`. That list of arguments is a *key*, and its `hidden` variables are wildcards: "B of d has
  (k, _)". For a queue, `ahead(owner, *first, *second)` gives the order of two entries.

The variables k, d, q and e are processes, and q.u is a second message. The formulas use these functions:

    DEST(k, t, d)           k.t is addressed to d
    TRANSMITTED(k, t, d)    k.t has left for d; TRANSMITTER(k, t, d) is the process that it left from
    ARRIVED(k, t, d)        d has received k.t
    OLDER(k, t, q, u, d)    k.t left for d before q.u did
    KNOWN(q, k)             the number of messages of k in the causal past of process q
    CLOCK(q, u, k)          the number of messages of k in the causal past of the message q.u
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import DEST, INT, PROCESS, Term, and_, eq, exists, le, lt, not_
from ...trusted.theories.base.axioms import CLOCK, d, k, q, t, u
from ...trusted.theories.network.axioms import ARRIVED, KNOWN, OLDER, TRANSMITTED, TRANSMITTER
from ...trusted.theories.network.conditions import NetworkConditions
from .atoms import (
    ALWAYS,
    DELIVERED,
    HAS_ARRIVED,
    HAS_LEFT,
    RARE_COST,
    SENT,
    WAS_SENT,
    Atom,
    Family,
    Relation,
    comparison_atoms,
    deduplicate,
    e,
    equality_atom,
    find_relations,
    format_arguments,
    format_term,
    key_equality_family,
)

QueuePattern = tuple[Relation, list[Term], list[Term]]
"""A queue of the model, the key of an entry that names k.t, and the wildcards in that key."""
K_IS_NOT_D = not_(eq(k, d))


def generate_families(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Family]:
    """Yield the templates for the model whose verification conditions these are.

    `occurs` tests whether a formula is true for some k, t and d in some sampled state.
    """
    protocol = conditions.protocol  # the model as formulas
    skipped = conditions.redundant_fields  # variables that always equal another term, and so need no clauses

    # First collect the atoms about one copy: how far it has come, and how the model's counters compare with t.
    copy_atoms = [DELIVERED, *comparison_atoms(protocol, skipped)]  # statements about the copy of k.t to d
    queue_patterns: list[QueuePattern] = []
    yield Family((k, t, d), SENT._replace(cost=0), [DELIVERED, HAS_ARRIVED, HAS_LEFT], 2)
    # An atom that no sample tells from a simpler one adds nothing: without buffers, "has arrived" is "is delivered".
    for atom, simpler in ((HAS_ARRIVED, DELIVERED), (HAS_LEFT, SENT)):
        if occurs(not_(eq(atom.term, simpler.term))):
            copy_atoms.append(atom)
    if protocol.relays:  # some process forwards the messages of others
        about_process_1 = _fixed_relay_atoms()
        yield _relay_family(about_process_1)
        copy_atoms += about_process_1
        if conditions.is_fifo and conditions.load == "broadcast":
            yield _sequencer_family()
    elif HAS_LEFT in copy_atoms or HAS_ARRIVED in copy_atoms:
        copy_atoms += _in_transit_atoms()

    # Then add which collections have an entry for it, trying each way of placing k, t and d in a key.
    for relation in find_relations(protocol, skipped):
        yield key_equality_family(protocol, relation)  # which parts of an entry are equal
        for key, hidden in relation.key_patterns():
            atom = relation.contains(key, hidden)
            if atom not in copy_atoms and occurs(and_(K_IS_NOT_D, atom.term)):
                copy_atoms.append(atom)
                if relation.ahead and t in key:
                    copy_atoms.append(_head_atom(relation, key, hidden))
                    queue_patterns.append((relation, key, hidden))

    # Finally combine the atoms: in clauses about one copy, about a copy and a third process, and about two copies.
    is_last = Atom(eq(t, KNOWN(k, k)), "{k}.{t} is the latest message of {k}", 1.4)
    distinct_processes = ALWAYS._replace(term=K_IS_NOT_D)  # a context that the printed clause need not state
    # Clauses of up to three atoms draw on all atoms; all later families only on the common ones.
    if any(atom.cost >= RARE_COST for atom in copy_atoms):
        yield Family((k, d, t), distinct_processes, [SENT, WAS_SENT, is_last, *copy_atoms])
    copy_atoms = [atom for atom in copy_atoms if atom.cost < RARE_COST]
    yield Family((k, d, t), distinct_processes, [SENT, WAS_SENT, is_last, *copy_atoms], 4)
    process_atoms = [atom for atom in copy_atoms if t not in atom.term.free]  # those that name no message
    yield _knowledge_family(copy_atoms, process_atoms)
    yield from _related_copy_families(conditions, copy_atoms, queue_patterns)
    yield from _stage_families(copy_atoms, process_atoms)
    yield from _variable_families(process_atoms)


def _fixed_relay_atoms() -> list[Atom]:
    """Return the atoms about process 1, which often has a special role, such as relaying all messages."""
    is_process_1 = [equality_atom(process, smt.FIRST_PROCESS) for process in (k, d)]
    return [*is_process_1, *(atom.rename({d: smt.FIRST_PROCESS}) for atom in (HAS_LEFT, HAS_ARRIVED))]


def _relay_family(about_process_1: list[Atom]) -> Family:
    """Return the template for who has transmitted a copy: its sender, or process 1."""
    transmitted_by = [
        Atom(eq(TRANSMITTER(k, t, d), p), f"{format_term(p)} has transmitted it") for p in (k, smt.FIRST_PROCESS)
    ]
    return Family((k, t, d), HAS_LEFT._replace(cost=0), [SENT, equality_atom(k, d), *about_process_1, *transmitted_by])


def _sequencer_family() -> Family:
    """Return the template for why a sequencer keeps causal order: what a receiver lacks is ahead on the same channel.

    The clauses about two copies imply this one. But Z3 instantiates those by matching DEST, which is simplified away
    for broadcasts. Here d is quantified inside, so Z3 needs to match only CLOCK. The cost 0 makes the search prefer it.
    """
    latest = CLOCK(q, u, k)
    is_missing = and_(TRANSMITTED(q, u, d), lt(KNOWN(d, k), latest))
    is_ahead = and_(OLDER(k, latest, q, u, d), eq(TRANSMITTER(k, latest, d), TRANSMITTER(q, u, d)))
    text = "the latest of them is ahead of {q}.{u} on each channel that has {q}.{u}, unless the receiver knows it"
    has_predecessors = Atom(lt(smt.ZERO, latest), "messages of {k} precede {q}.{u}", 0)
    return Family((q, u, k), has_predecessors, [Atom(smt.forall([d], smt.implies(is_missing, is_ahead)), text, 0)], 1)


def _in_transit_atoms() -> Iterator[Atom]:
    """Yield the atoms "some copy is in transit from k to d" and "... from k to anybody"."""
    number, anybody = smt.fresh(INT), smt.fresh(PROCESS)
    for to, words in ((d, " to {d}"), (anybody, "")):
        in_transit = exists([number, anybody], and_(TRANSMITTED(k, number, to), not_(ARRIVED(k, number, to))))
        yield Atom(in_transit, "a copy is in transit from {k}" + words, 1.6)


def _knowledge_family(copy_atoms: list[Atom], process_atoms: list[Atom]) -> Family:
    """Return the template about a copy, and a process q that has its message in its causal past."""
    is_known = and_(SENT.term, not_(eq(q, k)), le(t, KNOWN(q, k)))
    context = Atom(is_known, SENT.text + " and another process {q} knows of it")
    told_directly = Atom(DEST(k, KNOWN(q, k), q), "the latest message of {k} that {q} knows went to {q}")
    about_q = [atom.rename({d: q}) for atom in process_atoms]
    return Family((k, t, d, q), context, deduplicate(*copy_atoms, told_directly, equality_atom(q, d), *about_q))


def _related_copy_families(
    conditions: NetworkConditions, copy_atoms: list[Atom], queue_patterns: list[QueuePattern]
) -> Iterator[Family]:
    """Yield the templates about two copies, of which the second goes to e.

    The second is of a later message of k, of the same message, or of a causally later message of another sender.
    Renaming with `to_second` turns an atom about the first copy into one about the second.
    """
    in_past = and_(not_(eq(q, k)), le(t, CLOCK(q, u, k)))
    for to_second, relationship, text in (
        ({t: u, d: e}, lt(t, u), "before {k}.{u} to {e}"),
        ({d: e}, not_(eq(d, e)), "and to another process {e}"),
        ({k: q, t: u, d: e}, in_past, "in the past of {q}.{u} of another sender to {e}"),
    ):
        both_sent = and_(SENT.term, SENT.rename(to_second).term, relationship)
        context = Atom(both_sent, f"{SENT.text} {text}", 0.9 + len(to_second) / 10)
        relating = [equality_atom(d, e), *(_behind_atom(*pattern, to_second) for pattern in queue_patterns)]
        # The order in which copies leave matters on FIFO channels, unless all leave in their send (`is_prompt`).
        if conditions.is_fifo and not conditions.is_prompt:
            relating += _left_before_atoms(to_second, conditions.protocol.relays)
        if k in to_second:  # the messages have different senders
            relating += [equality_atom(k, e), equality_atom(q, d)]
        atoms = deduplicate(*copy_atoms, *(atom.rename(to_second) for atom in copy_atoms), *relating)
        yield Family((k, t, d, *to_second.values()), context, atoms)


def _left_before_atoms(to_second: dict[Term, Term], has_relays: bool) -> Iterator[Atom]:
    """Yield the atoms "k.t left before the second message did", for d and for a fixed relay."""
    second = to_second.get(k, k), to_second.get(t, t)
    for to in (d, smt.FIRST_PROCESS) if has_relays else (d,):
        words = f"{{k}}.{{t}} left for {format_term(to)} before {'.'.join(map(format_term, second))} did"
        yield Atom(OLDER(k, t, *second, to), words)


def _stage_families(copy_atoms: list[Atom], process_atoms: list[Atom]) -> Iterator[Family]:
    """Yield the templates about the stage of a copy: whether it has left, has arrived, or is delivered."""
    stages = [atom for atom in copy_atoms if atom in (DELIVERED, HAS_ARRIVED, HAS_LEFT)]
    # Against the variables of any two processes, as in "if q has the token, then k.t is delivered".
    context = Atom(and_(SENT.term, not_(eq(q, e))), SENT.text + " and {q} is not {e}", 1.8)
    yield Family((k, t, d, q, e), context, [*stages, *(atom.rename({k: q, d: e}) for atom in process_atoms)], 2)
    # Against the stage of a copy from another sender, causally related or not.
    second_is_sent, *its_stages = (atom.rename({k: q, t: u, d: e}) for atom in (SENT, *stages))
    two_senders = and_(SENT.term, not_(eq(k, q)), second_is_sent.term)
    context = Atom(two_senders, SENT.text + " and {q}.{u} of another sender to {e}", 1.8)
    yield Family((k, t, d, q, u, e), context, [*stages, *its_stages], 2)


def _variable_families(process_atoms: list[Atom]) -> Iterator[Family]:
    """Yield the templates that name no message: about k and two other processes, and about two pairs of processes."""
    three_processes = Atom(and_(K_IS_NOT_D, not_(eq(k, e)), not_(eq(d, e))), "{k}, {d} and {e} differ", 0.9)
    about_e = [atom.rename({d: e}) for atom in process_atoms]
    yield Family((k, d, e), three_processes, deduplicate(*process_atoms, *about_e))
    two_channels = Atom(and_(K_IS_NOT_D, not_(eq(q, e))), "{k} is not {d}, {q} is not {e}", 1.5)
    about_second_pair = [atom.rename({k: q, d: e}) for atom in process_atoms]
    atoms = deduplicate(*process_atoms, *about_second_pair, equality_atom(k, q), equality_atom(d, e))
    yield Family((k, d, q, e), two_channels, atoms)


def _head_atom(relation: Relation, key: list[Term], hidden: list[Term]) -> Atom:
    """Return the atom "this entry is the head of its queue"."""
    assert relation.ahead
    owner, *entry = key
    other = [smt.fresh(x.sort) for x in entry]
    has_entry_ahead = exists(other, and_(relation.symbol(owner, *other), relation.ahead(owner, *other, *entry)))
    text = relation.contains(key, hidden).text + " as its head"
    return Atom(exists(hidden, and_(relation.symbol(*key), not_(has_entry_ahead))), text, 1.5)


def _behind_atom(relation: Relation, key: list[Term], hidden: list[Term], names: dict[Term, Term]) -> Atom:
    """Return the atom "this entry is not ahead of that for the second copy", into which `names` renames it."""
    assert relation.ahead and relation.describe_entry
    new_wildcards = {x: smt.fresh(x.sort) for x in hidden}
    later = [key[0], *((names | new_wildcards).get(x, x) for x in key[1:])]
    term = and_(relation.symbol(*key), relation.symbol(*later), not_(relation.ahead(*key, *later[1:])))
    entry = relation.describe_entry(format_arguments(later[1:], list(new_wildcards.values())))
    return Atom(
        exists([*hidden, *new_wildcards.values()], term), f"{relation.contains(key, hidden).text} behind {entry}"
    )
