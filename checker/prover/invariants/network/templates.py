"""Lists the forms of the clauses that the prover guesses about a model with buffers, relays or control messages.

The copy of the message k.t to the process d passes through stages, each of which is an atom: SENT (by the
application), HAS_LEFT (its sender), HAS_ARRIVED (at d), and DELIVERED. `generate_families` combines these with atoms
about the model's own variables. q and e are further processes, and q.u is a second message.

`Family(variables, context, atoms, size)` stands for clauses that assume the `context`, and have up to `size` of the
`atoms`. Atoms of a low `cost` are preferred. `occurs(formula)` says whether a formula is true in some sample.
"""

from collections.abc import Iterator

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
    Occurs,
    comparison_atoms,
    deduplicate,
    e,
    equality_atom,
    format_term,
)
from .relations import Pattern, find_relations, key_equality_family

K_IS_NOT_D = not_(eq(k, d))


def generate_families(conditions: NetworkConditions, occurs: Occurs) -> Iterator[Family]:
    """Yield the templates for the model whose verification conditions these are."""
    protocol = conditions.protocol  # the model as formulas
    skipped = conditions.redundant_fields  # variables that always equal another term, and so need no clauses

    # First collect the atoms about one copy: how far it has come, and how the model's counters compare with t.
    copy_atoms = [DELIVERED, *comparison_atoms(protocol, skipped)]  # statements about the copy of k.t to d
    queue_patterns: list[Pattern] = []  # the entries of queues that name k.t
    yield Family((k, t, d), SENT.at_cost(0), [DELIVERED, HAS_ARRIVED, HAS_LEFT], size=2)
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
        for pattern in relation.list_patterns():
            atom = pattern.exists()
            if atom not in copy_atoms and occurs(and_(K_IS_NOT_D, atom.term)):
                copy_atoms.append(atom)
                if relation.ahead and t in pattern.key:
                    copy_atoms.append(pattern.is_head())
                    queue_patterns.append(pattern)

    # Finally combine the atoms: in clauses about one copy, about a copy and a third process, and about two copies.
    is_last = Atom(eq(t, KNOWN(k, k)), "{k}.{t} is the latest message of {k}", cost=1.4)
    distinct_processes = ALWAYS._replace(term=K_IS_NOT_D)  # a context that the printed clause need not state
    # Clauses of up to three atoms draw on all atoms; all later families only on the common ones.
    if any(atom.cost >= RARE_COST for atom in copy_atoms):
        yield Family((k, d, t), distinct_processes, [SENT, WAS_SENT, is_last, *copy_atoms])
    copy_atoms = [atom for atom in copy_atoms if atom.cost < RARE_COST]
    yield Family((k, d, t), distinct_processes, [SENT, WAS_SENT, is_last, *copy_atoms], size=4)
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
    return Family((k, t, d), HAS_LEFT.at_cost(0), [SENT, equality_atom(k, d), *about_process_1, *transmitted_by])


def _sequencer_family() -> Family:
    """Return the template for why a sequencer keeps causal order: what a receiver lacks is ahead on the same channel.

    The clauses about two copies imply this one. But Z3 instantiates those by matching DEST, which is simplified away
    for broadcasts. Here d is quantified inside, so Z3 needs to match only CLOCK. The cost 0 makes the search prefer it.
    """
    latest = CLOCK(q, u, k)
    is_missing = and_(TRANSMITTED(q, u, d), lt(KNOWN(d, k), latest))
    is_ahead = and_(OLDER(k, latest, q, u, d), eq(TRANSMITTER(k, latest, d), TRANSMITTER(q, u, d)))
    text = "the latest of them is ahead of {q}.{u} on each channel that has {q}.{u}, unless the receiver knows it"
    has_predecessors = Atom(lt(smt.ZERO, latest), "messages of {k} precede {q}.{u}", cost=0)
    are_ahead = Atom(smt.forall([d], smt.implies(is_missing, is_ahead)), text, cost=0)
    return Family((q, u, k), has_predecessors, [are_ahead], size=1)


def _in_transit_atoms() -> Iterator[Atom]:
    """Yield the atoms "some copy is in transit from k to d" and "... from k to anybody"."""
    number, anybody = smt.fresh(INT), smt.fresh(PROCESS)
    for to, words in ((d, " to {d}"), (anybody, "")):
        in_transit = exists([number, anybody], and_(TRANSMITTED(k, number, to), not_(ARRIVED(k, number, to))))
        yield Atom(in_transit, "a packet is in transit from {k}" + words, cost=1.6)


def _knowledge_family(copy_atoms: list[Atom], process_atoms: list[Atom]) -> Family:
    """Return the template about a copy, and a process q that has its message in its causal past."""
    is_known = and_(SENT.term, not_(eq(q, k)), le(t, KNOWN(q, k)))
    context = Atom(is_known, SENT.text + " and another process {q} knows of it")
    told_directly = Atom(DEST(k, KNOWN(q, k), q), "the latest message of {k} that {q} knows went to {q}")
    about_q = [atom.rename({d: q}) for atom in process_atoms]
    return Family((k, t, d, q), context, deduplicate(*copy_atoms, told_directly, equality_atom(q, d), *about_q))


def _related_copy_families(
    conditions: NetworkConditions, copy_atoms: list[Atom], queue_patterns: list[Pattern]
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
        context = Atom(both_sent, f"{SENT.text} {text}", cost=0.9 + len(to_second) / 10)
        relating = [equality_atom(d, e), *(pattern.is_behind(to_second) for pattern in queue_patterns)]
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
    context = Atom(and_(SENT.term, not_(eq(q, e))), SENT.text + " and {q} is not {e}", cost=1.8)
    yield Family((k, t, d, q, e), context, [*stages, *(atom.rename({k: q, d: e}) for atom in process_atoms)], size=2)
    # Against the stage of a copy from another sender, causally related or not.
    second_is_sent, *its_stages = (atom.rename({k: q, t: u, d: e}) for atom in (SENT, *stages))
    two_senders = and_(SENT.term, not_(eq(k, q)), second_is_sent.term)
    context = Atom(two_senders, SENT.text + " and {q}.{u} of another sender to {e}", cost=1.8)
    yield Family((k, t, d, q, u, e), context, [*stages, *its_stages], size=2)


def _variable_families(process_atoms: list[Atom]) -> Iterator[Family]:
    """Yield the templates that name no message: about k and two other processes, and about two pairs of processes."""
    three_processes = Atom(and_(K_IS_NOT_D, not_(eq(k, e)), not_(eq(d, e))), "{k}, {d} and {e} differ", cost=0.9)
    about_e = [atom.rename({d: e}) for atom in process_atoms]
    yield Family((k, d, e), three_processes, deduplicate(*process_atoms, *about_e))
    two_channels = Atom(and_(K_IS_NOT_D, not_(eq(q, e))), "{k} is not {d}, {q} is not {e}", cost=1.5)
    about_second_pair = [atom.rename({k: q, d: e}) for atom in process_atoms]
    atoms = deduplicate(*process_atoms, *about_second_pair, equality_atom(k, q), equality_atom(d, e))
    yield Family((k, d, q, e), two_channels, atoms)
