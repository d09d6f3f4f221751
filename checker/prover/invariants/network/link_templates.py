"""Lists what to guess for a model in which every process may pass a message on, as flooding does.

A message may then reach a process in several packets, so the clauses say who has transmitted it. A typical one is "if
the relay r has delivered the message k.t, then r has transmitted it to every other destination d".

If packets carry a batch of earlier messages along, `find_batch_conjuncts` also guesses which ones a collection holds.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise

from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, holds_in_all
from ...trusted.smt.terms import Symbol, and_, eq, exists, forall, implies, not_, or_
from ...trusted.symexec.encoding.shapes import has_order, order_symbol
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import CONTROL, NUMBER, SENDER, STATE, TO
from ...trusted.theories.base.axioms import CLOCK, COPY_PAST, d, k, q, t, u, within
from ...trusted.theories.components import Component, find_components
from ...trusted.theories.network.axioms import AHEAD, KNOWN, LEFT, LEFT_EARLIER, r
from ...trusted.theories.network.conditions import NetworkConditions
from ...trusted.theories.network.redundant_fields import find_collections, find_id_axis
from ...trusted.theories.theory import Conjunct
from .atoms import (
    ALWAYS,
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
    equality_atom,
)
from .relations import Pattern, Relation, create_wildcards, find_relations, key_equality_family

KNOWS = Atom(within(t, KNOWN(d, k)), "{d} has sent or delivered {k}.{t}, or knows of it", cost=0.7)
ON_LINK = Atom(LEFT(k, t, d, r), "{r} has transmitted {k}.{t} to {d}")
ON_LINK_EARLIER = Atom(LEFT_EARLIER(k, t, d, r), "{r} transmitted {k}.{t} to {d} before its latest step", cost=1.2)
PRECEDES = Atom(within(t, CLOCK(q, u, k)), "{k}.{t} is in the past of {q}.{u}")
LATER_MESSAGE = {k: q, t: u}
"""Renames a statement about k.t into one about q.u."""


def generate_link_families(conditions: NetworkConditions, occurs: Occurs) -> Iterator[Family]:
    """Yield the templates: about the model's collections, about one process, and about the links between two."""
    knows = KNOWS._replace(text="{d} has sent or delivered {k}.{t}") if conditions.load == "broadcast" else KNOWS
    d_has_message = [knows, HAS_ARRIVED]  # the ways in which d may have k.t, to which each buffer adds one
    for relation in find_relations(conditions.protocol, conditions.redundant_fields):
        equalities = key_equality_family(conditions.protocol, relation)
        yield equalities._replace(atoms=_without_control(equalities.atoms))
        for entry in _message_entries(relation):
            if occurs((has_entry := entry.exists()).term):
                d_has_message.append(has_entry)
                if entry.wildcards:  # a buffer that drops second copies has at most one entry for each message
                    yield Family((k, d, t), ALWAYS, [entry.exists_twice()], size=1)

    yield _process_family(conditions, d_has_message)
    r_has_message = [equality_atom(k, r), *(atom.rename({d: r}) for atom in d_has_message)]
    yield from _after_transmission_families(r_has_message)
    yield _must_transmit_family(d_has_message, r_has_message, has_batches=conditions.protocol.traffic.batches)
    if conditions.is_fifo:
        yield _link_order_family(d_has_message)


def _message_entries(relation: Relation) -> Iterator[Pattern]:
    """Yield the patterns by which a collection of d may name the message k.t.

    Any process that is followed by a number may do so: entries (priority, sender, number) give "B of d has (_, k, t)".
    """
    if relation.is_signal:
        return
    _, *sorts = relation.symbol.takes
    for axis, neighbours in enumerate(pairwise(sorts)):
        if neighbours == (smt.PROCESS, smt.INT):
            entry = create_wildcards(sorts)
            entry[axis : axis + 2] = k, t
            yield Pattern(relation, key=[d, *entry], wildcards=[x for x in entry if x not in (k, t)])


def _process_family(conditions: NetworkConditions, d_has_message: list[Atom]) -> Family:
    """Return the template about one message and one process, as in "if d has k.t, then V[k] of d is at least t"."""
    comparisons = comparison_atoms(conditions.protocol, conditions.redundant_fields)
    counters = _without_control(atom for atom in comparisons if t in atom.term.free and atom.cost < RARE_COST)
    atoms = deduplicate(SENT, WAS_SENT, HAS_LEFT, equality_atom(k, d), *d_has_message, *counters)
    return Family((k, d, t), ALWAYS, atoms)


def _after_transmission_families(r_has_message: list[Atom]) -> Iterator[Family]:
    """Yield templates such as "if r has transmitted k.t, then r has delivered it"."""
    yield Family((k, t, d, r), ON_LINK.at_cost(0.5), [SENT, equality_atom(d, r), *r_has_message], size=4)
    yield Family((k, t, d, r), ON_LINK_EARLIER.at_cost(0.5), [ON_LINK], size=1)


def _must_transmit_family(d_has_message: list[Atom], r_has_message: list[Atom], *, has_batches: bool) -> Family:
    """Return the template for clauses such as "if r has delivered k.t, then r has transmitted it to d"."""
    context = Atom(and_(SENT.term, not_(eq(d, r))), SENT.text + " and {r} is not {d}", cost=0.8)
    transmitted = [ON_LINK, ON_LINK_EARLIER]
    if has_batches:
        transmitted += [_or_later_message(ON_LINK), _or_later_message(ON_LINK_EARLIER)]
    return Family((k, t, d, r), context, [*transmitted, HAS_LEFT, *d_has_message, *r_has_message], size=4)


def _or_later_message(transmitted: Atom) -> Atom:
    """Return "r has transmitted k.t or a later message", whose batch can bring k.t along."""
    later = exists([q, u], and_(transmitted.rename(LATER_MESSAGE).term, PRECEDES.term))
    text = transmitted.text.replace("{k}.{t}", "{k}.{t} or a later message")
    return Atom(or_(transmitted.term, later), text, cost=transmitted.cost + 0.3)


def _link_order_family(d_has_message: list[Atom]) -> Family:
    """Return the template "if r has transmitted q.u to d, then its predecessor k.t went ahead, or d has it"."""
    later = ON_LINK.rename(LATER_MESSAGE)
    context = Atom(and_(later.term, PRECEDES.term, SENT.term), f"{later.text} and {PRECEDES.text} and goes to {{d}}")
    is_ahead = Atom(AHEAD(k, t, q, u, d, r), "{r} has transmitted {k}.{t} to {d} before {q}.{u}")
    return Family((q, u, d, r, k, t), context, [is_ahead, *d_has_message, equality_atom(q, d), equality_atom(d, r)])


def _without_control(atoms: Iterable[Atom]) -> list[Atom]:
    """Drop the atoms about the control information of "the" copy of k.t to d. With several packets, there is none."""

    def reads_control(atom: Atom) -> bool:
        return any(symbol.name.startswith(f"all {CONTROL}") for symbol in atom.term.symbols)

    return [atom for atom in atoms if not reads_control(atom)]


def find_batch_conjuncts(protocol: SymbolicProtocol, samples: Mapping[str, Sequence[Interpretation]]) -> list[Conjunct]:
    """Return the candidates about collections of messages that are true of the sampled states and packets."""
    found: list[Conjunct] = []
    for holder, whole in ((STATE, protocol.state), (CONTROL, protocol.control)):
        components = {component.symbol.name: component for component in find_components(whole, holder, holder)}
        for path, shape in find_collections(whole, holder):
            if (sender_axis := find_id_axis(shape)) is None:
                continue
            id_axes = slice(sender_axis, sender_axis + 2)  # where a key has the sender and the number
            if has_order(shape):
                found.append(_is_in_causal_order(components[path], id_axes, ahead=order_symbol(shape, path)))
            if holder == CONTROL:
                found += _is_complete(components[path], id_axes)
    return [conjunct for conjunct in found if holds_in_all(conjunct.formula, samples[conjunct.holder])]


def _is_in_causal_order(component: Component, id_axes: slice, ahead: Symbol) -> Conjunct:
    """Return "an entry whose message precedes that of another entry stands before it".

    `ahead` takes the keys of two entries, and says that the first stands before the second.
    """
    has, key_length = component.symbol, len(component.symbol.takes)
    first, second = ahead.axes[:key_length], ahead.axes[key_length:]
    sender, number = first[id_axes]
    precedes = and_(has(*first), has(*second), within(number, CLOCK(*second[id_axes], sender)))
    formula = forall(ahead.axes, implies(precedes, ahead(*ahead.axes)))
    return Conjunct(component.holder, formula, f"the messages in {component.collection} are in causal order")


def _is_complete(batch: Component, id_axes: slice) -> Iterator[Conjunct]:
    """Yield "the batch has each earlier message that the receiver may lack", and "it has the packet's own"."""
    has, name = batch.symbol, batch.collection
    key = list(has.axes)
    key[id_axes] = k, t
    has_message = exists([x for x in key if x not in (k, t)], has(*key))
    may_lack = and_(COPY_PAST.has(k, t), smt.lt(COPY_PAST.seen(k, TO), t))
    text = f"{name} has each earlier message that the receiver is not known to know"
    yield Conjunct(CONTROL, forall([k, t], implies(may_lack, has_message)), text)
    has_own_message = smt.substitute(has_message, {k: SENDER, t: NUMBER})
    yield Conjunct(CONTROL, has_own_message, f"{name} has the packet's own message")
