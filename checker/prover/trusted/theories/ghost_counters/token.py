"""Finds the token of a model, and says what follows if there is only one.

In a token algorithm, a process may send only while it holds the token, which travels between processes in a signal. So
while one process has it, or while it is in transit, no other process sends: the count of all messages stands still.
`Token.consequences` states that for Z3. A proof may use it only along with the conjunct `Token.uniqueness`, whose
induction step is `Token.is_conserved`.
"""

from collections.abc import Iterator
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import BOOL, Symbol, Term, and_, implies, not_
from ...symexec import values as sym
from ...symexec.encoding.cells import definitions_of
from ...symexec.translation.handlers import Handler, Move, SymbolicProtocol
from ...symexec.translation.model_interface import ME, STATE
from ..base import axioms as base
from ..components import find_components
from ..theory import SYSTEM, Conjunct
from .axioms import LATER, NOW, OTHER_PROCESS_STEP, THEN

AT_MOST_ONE_TOKEN = Symbol("at most one token", (), BOOL)
"""Stands for uniqueness of the token. A step proves it by `Token.is_conserved`, and uses it by `Token.consequences`."""


class Token(NamedTuple):
    """ME has the token if its state satisfies `held`, which `text` describes. Signals of the `kinds` carry it."""

    held: Term
    text: str
    kinds: frozenset[int]

    @property
    def uniqueness(self) -> Conjunct:
        """The conjunct "there is at most one token"."""
        text = f"there is at most one token: in a signal, or at a process where {self.text}"
        return Conjunct(SYSTEM, AT_MOST_ONE_TOKEN(), text)

    def is_conserved(self, handler: Handler, move: Move) -> Term:
        """Return the formula "at most one process starts with the token", or "this move creates no token"."""
        held_after = smt.expand(self.held, definitions_of(move.cells))
        if handler.name == "start":
            other = smt.fresh(smt.PROCESS)
            return implies(and_(held_after, smt.substitute(held_after, {ME: other})), smt.eq(other, ME))
        # At most one place may have the token, and only if ME held it before, or has just received it.
        tokens_after = self._list_places(move)
        return and_(not_(sym.has_several(tokens_after)), implies(sym.has_any(tokens_after), self._is_at_hand(handler)))

    def is_kept(self, handler: Handler, move: Move) -> Term:
        """Return the formula "process 1 starts with the token", or "this move does not lose it".

        Only `send`, `receive` and `internal` may pass it on. So whoever receives it has it when that call returns.
        """
        held_after = smt.expand(self.held, definitions_of(move.cells))
        if handler.name == "start":
            return implies(smt.eq(smt.RANK(ME), smt.ONE), held_after)
        may_pass = handler.name in ("send", "receive", "internal")
        return implies(self._is_at_hand(handler), sym.has_any(self._list_places(move)) if may_pass else held_after)

    def _list_places(self, move: Move) -> list[sym.Branch]:
        """Return the places of a token after the move: ME, and each signal that it transmits."""
        signals = (packet.branch._replace(item=None) for packet in move.transmissions if packet.kind in self.kinds)
        return [sym.Branch((), smt.expand(self.held, definitions_of(move.cells)), None), *signals]

    def _is_at_hand(self, handler: Handler) -> Term:
        return smt.TRUE if handler.kind in self.kinds else self.held

    def consequences(self, step: str, kind: int | None) -> Iterator[Term]:
        """Yield the consequences of uniqueness at a step; `kind` is that of the signal that ME receives."""
        if step == OTHER_PROCESS_STEP:  # while ME holds the token, nobody else sends a message
            yield from (implies(self.held, same) for same in NOW.same_messages(LATER))
        if kind in self.kinds:  # while the token was in transit, nobody held it, and nobody sent a message
            yield from (not_(self.held), *THEN.same_messages(NOW))


def _may_set(handler: Handler, held: Term) -> bool:
    """Return whether some move of the handler may change the predicate `held` from false to true."""
    held_after = (and_(move.guard, smt.expand(held, definitions_of(move.cells))) for move in handler.moves)
    return not all(is_valid(implies(case, held)) for case in held_after)


def find_token(protocol: SymbolicProtocol) -> Token | None:
    """Find a state predicate that every send needs, that at most one process has at first, and that signals set."""
    start = protocol.handler("start")
    enabled = protocol.handler("send").enabled
    for held, text in _candidate_predicates(protocol, enabled):
        # `consequences` rests on this: if a process could send without the token, the counts would not stand still.
        if is_valid(implies(enabled, held)):
            kinds = frozenset(
                handler.kind for handler in protocol.handlers if handler.kind is not None and _may_set(handler, held)
            )
            token = Token(held, text, kinds)
            start_axioms = and_(*base.step_axioms("start", "broadcast"))
            if kinds and is_valid(implies(start_axioms, token.is_conserved(start, start.moves[0]))):
                return token
    return None


def _candidate_predicates(protocol: SymbolicProtocol, enabled: Term) -> Iterator[tuple[Term, str]]:
    """Yield the tests of one variable that may mean "ME has the token", given the guard of `send`."""
    for component in find_components(protocol.state, STATE, STATE):
        if component.symbol in enabled.symbols and not component.symbol.takes:
            if component.symbol.sort == BOOL:
                yield component.value, f"{component.text} is true"
                yield not_(component.value), f"{component.text} is false"
            for part in smt.conjuncts(enabled):  # a test such as `owner == me`; RANK(ME) is the number of ME
                if part.symbols - {smt.RANK} == {component.symbol} and part.free.keys() <= {ME}:
                    yield part, f"{component.text} allows a send"
