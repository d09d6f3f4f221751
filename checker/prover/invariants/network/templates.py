"""The templates for most models with buffers, relays or signals; atoms.py has the terms.

They say where a copy can be, what the model's variables tell about that, and how two copies are related.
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


def generate_families(conditions: NetworkConditions, occurs: Callable[[Term], bool]) -> Iterator[Family]:
    """Yield the templates for a protocol. `occurs` tests whether a formula over k, t and d holds in any sample."""
    protocol, skipped = conditions.protocol, conditions.redundant_fields
    copy_atoms, queue_patterns, differ = [DELIVERED, *comparison_atoms(protocol, skipped)], [], not_(eq(k, d))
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
    is_last = Atom(eq(t, KNOWN(k, k)), "{k}.{t} is the latest message of {k}", 1.4)
    distinct_processes = ALWAYS._replace(term=differ)
    # Clauses of up to three atoms draw on all atoms; those of four, and the pair families, only on the common ones.
    if any(atom.cost >= RARE_COST for atom in copy_atoms):
        yield Family((k, d, t), distinct_processes, [SENT, WAS_SENT, is_last, *copy_atoms])
    copy_atoms = [atom for atom in copy_atoms if atom.cost < RARE_COST]
    yield Family((k, d, t), distinct_processes, [SENT, WAS_SENT, is_last, *copy_atoms], 4)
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
    atoms = deduplicate(*copy_atoms, told_directly, equality_atom(q, d), *(a.rename({d: q}) for a in about_processes))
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
        atoms = deduplicate(*copy_atoms, *(a.rename(to_second) for a in copy_atoms), *relating)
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
        (k, d, e), three_processes, deduplicate(*about_processes, *(atom.rename({d: e}) for atom in about_processes))
    )
    two_channels = Atom(and_(k_is_not_d, not_(eq(q, e))), "{k} is not {d}, {q} is not {e}", 1.5)
    others = (atom.rename({k: q, d: e}) for atom in about_processes)
    yield Family(
        (k, d, q, e), two_channels, deduplicate(*about_processes, *others, equality_atom(k, q), equality_atom(d, e))
    )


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
    assert relation.ahead and relation.describe_entry
    new_wildcards = {x: smt.fresh(x.sort) for x in hidden}
    later = [key[0], *((names | new_wildcards).get(x, x) for x in key[1:])]
    term = and_(relation.symbol(*key), relation.symbol(*later), not_(relation.ahead(*key, *later[1:])))
    entry = relation.describe_entry(format_arguments(later[1:], list(new_wildcards.values())))
    return Atom(
        exists([*hidden, *new_wildcards.values()], term), f"{relation.contains(key, hidden).text} behind {entry}"
    )
