"""Defines the statements from which the prover guesses an invariant about all processes and packets of a model.

A guess is a short clause such as "if k.t was sent to d and is delivered at d, then k.t has arrived at d", where k.t is
message t of process k. Each of its parts is an `Atom`. A `Family` has a context, here "k.t was sent to d", and lists
the atoms that may follow it. clauses.py combines them, negated or not, and keeps the clauses that hold in the samples.
"""

from collections.abc import Callable, Container, Iterator, Sequence
from typing import NamedTuple

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import BOOL, INT, PROCESS, Symbol, Term, and_, eq, le, lt
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import CONTROL, STATE
from ...trusted.theories.base.axioms import COUNT_TO, d, k, q, t, u, within
from ...trusted.theories.components import Component, find_components
from ...trusted.theories.network import axioms
from ...trusted.theories.network.axioms import ARRIVED, KNOWN, TRANSMITTED, delivered, global_symbol, sent

e = smt.variable("e", PROCESS)
RARE_COST = 2
"""The cost from which on an atom counts as rarely needed; see `Atom`."""
Occurs = Callable[[Term], bool]
"""Tests whether a formula is true for some k, t and d in some sampled state."""


class Atom(NamedTuple):
    """A formula with its description, in which variables stand in braces.

    A clause costs as much as its atoms and its context together, and cheaper clauses are tried first. So the costs
    only rank guesses: below 1 for what most proofs need, 1 for a plain test of a variable, and more for quantifiers
    and arithmetic. Atoms from `RARE_COST` on stay out of the longest clauses, whose number would explode.
    """

    term: Term
    text: str
    cost: float = 1.0
    is_implicit: bool = False  # for a context: whether a printed clause with other premises leaves it out

    def at_cost(self, cost: float) -> Atom:
        """Return the same statement with another cost."""
        return self._replace(cost=cost)

    def rename(self, names: dict[Term, Term]) -> Atom:
        """Return the same statement about other variables."""
        letters = {x.data: format_term(names.get(x, x)) for x in (k, t, d, q, u, e, axioms.r)}
        return Atom(smt.substitute(self.term, names), self.text.format_map(letters), cost=self.cost)


class Family(NamedTuple):
    """A template: all clauses of at most `size` atoms, for all values of `bound` that satisfy the `context`."""

    bound: Sequence[Term]
    context: Atom
    atoms: Sequence[Atom]
    size: int = 3


def format_term(term: Term) -> str:
    """Format a variable as "{k}", or a constant as "3", for the description of an atom."""
    if term is smt.FIRST_PROCESS:
        return "process 1"
    return f"{{{term.data}}}" if term.op == "var" else str(term.data)


def comparison_atoms(protocol: SymbolicProtocol, skipped: Container[Symbol]) -> Iterator[Atom]:
    """Yield comparisons of the counters and vectors of k and d, and tests of the flags on the copy of k.t to d.

    `skipped` has the variables that always equal another term, and so need no atoms.
    """
    for component in find_components(protocol.state, STATE, STATE):
        is_scalar_or_vector = component.symbol.takes in ((), (PROCESS,)) and component.present is smt.TRUE
        if is_scalar_or_vector and component.symbol not in skipped:
            yield from _variable_atoms(component, owner=k, other=d)
            yield from _variable_atoms(component, owner=d, other=k)
    for component in find_components(protocol.control, CONTROL, CONTROL):
        if not component.symbol.takes:
            stored = global_symbol(component.symbol)(k, t, d)
            text = "{k}.{t} has left for {d} with " + component.text
            if stored.sort == BOOL:
                for value in (smt.TRUE, smt.FALSE):
                    yield Atom(and_(TRANSMITTED(k, t, d), eq(stored, value)), f"{text} = {format_term(value)}")


def _variable_atoms(component: Component, owner: Term, other: Term) -> Iterator[Atom]:
    """Yield comparisons of a variable of the process `owner`. A vector is read at the `other` one: V[d] of k."""
    is_vector = bool(component.symbol.takes)
    index = [other] if is_vector else []
    stored = global_symbol(component.symbol)(owner, *index)
    text = f"{component.describe(list(map(format_term, index)))} of {format_term(owner)} is"
    if stored.sort == PROCESS:
        yield Atom(eq(stored, other), f"{text} {format_term(other)}")
    if stored.sort != INT:
        return
    for n in range(3):  # a counter is most often tested for being 0
        yield Atom(le(smt.constant(n), stored), f"{text} at least {n}", cost=1.3 if n == 1 else 2.3)
    if is_vector or owner is k:  # it may count messages of k
        yield Atom(le(t, stored), text + " at least {t}", cost=1.1)
        yield Atom(lt(t, stored), text + " above {t}", cost=2.1)
        yield Atom(le(stored, KNOWN(k, k)), text + " at most the count of messages of {k}", cost=2.1)
    if is_vector:  # it may count the messages of the channel from k to d
        position = " at least the place of {k}.{t} among the messages of {k} to {d}"
        yield Atom(and_(sent(k, t, d), le(COUNT_TO(k, t, d), stored)), text + position, cost=2.2)
        count = COUNT_TO(k, KNOWN(k, k), d)
        yield Atom(le(stored, count), text + " at most the count of messages of {k} to {d}", cost=2.2)


# How far the copy of k.t to d has come. It is sent by the application, leaves, arrives, and is delivered at last.
DELIVERED = Atom(delivered(k, t, d), "{k}.{t} is delivered at {d}", cost=0.8)
HAS_ARRIVED = Atom(ARRIVED(k, t, d), "{k}.{t} has arrived at {d}")
HAS_LEFT = Atom(TRANSMITTED(k, t, d), "{k}.{t} has left for {d}")
SENT = Atom(sent(k, t, d), "{k}.{t} was sent to {d}", cost=0.5)


WAS_SENT = Atom(within(t, KNOWN(k, k)), "{k}.{t} was sent", cost=0.6)
ALWAYS = Atom(smt.TRUE, "{k} is not {d}", cost=0, is_implicit=True)
"""The context that is always true. templates.py replaces its formula by the one that its text describes."""


def equality_atom(a: Term, b: Term) -> Atom:
    """Return the atom "a equals b"."""
    return Atom(eq(a, b), f"{format_term(a)} is {format_term(b)}", cost=0.7)


def deduplicate(*atoms: Atom) -> list[Atom]:
    """Return the atoms without repeated formulas."""
    return list({atom.term: atom for atom in atoms}.values())
