"""Recognises token-passing models: a process may send only while it holds the token, and signals pass the token on.

If there is at most one token, no message is sent while it travels, and only its holder sends. So the data on the token
can describe all messages of the system.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from ...smt import terms as f
from ...smt.solver import is_valid
from ...smt.terms import BOOL, Symbol, Term, and_, exists, implies, not_, or_
from ...symexec import values as v
from ...symexec.algorithm import ME, STATE
from ...symexec.protocol import Handler, Move, SymbolicProtocol
from ..base import axioms
from ..base.candidates import Conjunct
from ..base.conditions import SYSTEM
from ..base.templates import find_slots
from .axioms import LATER, NOW, OTHER_PROCESS_STEP, THEN

AT_MOST_ONE_TOKEN = Symbol("at most one token", (), BOOL)


class Token(NamedTuple):
    """ME has the token if its state satisfies `held`, which `text` describes. Signals of the `kinds` carry it."""

    held: Term
    text: str
    kinds: frozenset[int]

    @property
    def uniqueness(self) -> Conjunct:
        """The conjunct "there is at most one token"."""
        return Conjunct(
            SYSTEM, AT_MOST_ONE_TOKEN(), f"there is at most one token: in a signal, or at a process where {self.text}"
        )

    def is_conserved(self, handler: Handler, move: Move) -> Term:
        """Return the formula "at most one process starts with the token", or "this move creates no token"."""
        kept = _after_move(self.held, move)
        if handler.name == "start":
            other = f.fresh(f.PROCESS)
            return implies(and_(kept, f.substitute(kept, {ME: other})), f.eq(other, ME))
        signals = (one.branch._replace(item=None) for one in move.transmissions if one.kind in self.kinds)
        left = [v.Branch((), kept, None), *signals]
        found = f.TRUE if handler.kind in self.kinds else self.held
        return and_(not_(v.has_several(left)), implies(or_(*(exists(b.bound, b.test) for b in left)), found))

    def consequences(self, step: str, kind: int | None) -> Iterator[Term]:
        """Yield the consequences of uniqueness at a step; `kind` is that of the signal that ME receives."""
        if step == OTHER_PROCESS_STEP:
            yield from (implies(self.held, same) for same in NOW.same_messages(LATER))
        if kind in self.kinds:
            yield from (not_(self.held), *THEN.same_messages(NOW))


def _after_move(test: Term, move: Move) -> Term:
    return f.expand(test, {cell.symbol: cell.value for cell in move.cells})


def find_token(protocol: SymbolicProtocol) -> Token | None:
    """Find a state predicate that every send needs, that at most one process has at first, and that signals set."""
    start, enabled = protocol.handler("start"), protocol.handler("send").enabled
    for held, text in _candidate_predicates(protocol, enabled):
        if is_valid(implies(enabled, held)):
            kinds = frozenset(
                handler.kind
                for handler in protocol.handlers
                if handler.kind is not None
                and not all(
                    is_valid(implies(and_(move.guard, _after_move(held, move)), held)) for move in handler.moves
                )
            )
            token, distinct = Token(held, text, kinds), and_(*axioms.axioms("start", "broadcast"))
            if kinds and is_valid(implies(distinct, token.is_conserved(start, start.moves[0]))):
                return token
    return None


def _candidate_predicates(protocol: SymbolicProtocol, enabled: Term) -> Iterator[tuple[Term, str]]:
    for slot in find_slots(protocol.state, STATE, STATE):
        if slot.symbol in enabled.symbols and not slot.symbol.takes:
            if slot.symbol.sort == BOOL:
                yield from ((slot.value, f"{slot.text} is true"), (not_(slot.value), f"{slot.text} is false"))
            for part in f.conjuncts(enabled):
                if part.symbols - {f.RANK} == {slot.symbol} and part.free.keys() <= {ME}:
                    yield part, f"{slot.text} allows a send"
