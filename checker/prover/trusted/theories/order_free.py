"""The theory for a user's properties of one state or one packet that hold in whatever order packets arrive.

An example is "the counter is never negative", of a model with buffers or relays that does not keep causal order. The
other theories for such a model assume causal order. This one assumes only that a received copy was transmitted. So the
induction is the textbook one: a conjunct about a state must hold after each move, and one about a copy when the copy
leaves. It knows no causal pasts, and proves no built-in property.
"""

from collections.abc import Iterator, Sequence

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from ..smt import terms as smt
from ..smt.terms import DEST, Term
from ..symexec.encoding.cells import definitions_of
from ..symexec.encoding.shapes import has_message, walk_shapes
from ..symexec.translation.handlers import Handler, SymbolicProtocol
from ..symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE, TO
from .base import axioms
from .theory import Condition, Conjunct, Query, Theory

CONSTANT_SYMBOLS = frozenset({smt.RANK, smt.PROCESS_OF, smt.PROCESS_COUNT.data, smt.FIRST_PROCESS.data, DEST})
"""The functions that no step changes."""


def is_order_free(protocol: SymbolicProtocol) -> bool:
    """Return whether the translation is exact for any order of packets.

    That of buffers, loops and batches relies on facts that only the theory of networks proves.
    """
    stores_messages = any(map(has_message, walk_shapes(protocol.state)))
    has_queues = any(handler.choices for handler in protocol.handlers)  # a choice stands for a read of `queue[0]`
    has_loops = protocol.loops or any(move.next_loop for handler in protocol.handlers for move in handler.moves)
    return not (stores_messages or has_queues or has_loops or protocol.traffic.batches)


class OrderFreeConditions(Theory):
    """Generates the conditions of the user's properties `names`, for a protocol that `is_order_free`."""

    assumes_causal_order = False

    def __init__(self, protocol: SymbolicProtocol, bounds: Bounds, names: Sequence[str]) -> None:
        super().__init__(bounds, protocol.translation)
        self.protocol = protocol
        # The formulas equal the Python only where these hold. Without them, a model that raises could be proved.
        side_conditions = [
            Condition(handler.name, location, self._call_hypotheses(handler), formula, text)
            for handler in protocol.handlers
            for formula, text, location in dict.fromkeys(handler.obligations)
        ]
        self.goals = dict.fromkeys(names, side_conditions)
        # If Z3 can derive false at every send, or at every receipt, the hypotheses contradict each other.
        self.vacuity_checks = [
            [self._build_condition(handler, [move.guard], smt.FALSE, "no step happens") for move in handler.moves]
            for handler in (protocol.handler("send"), protocol.handler("receive"))
        ]

    def covers(self, problem: Problem) -> bool:
        """Return whether the translation of the model is exact for any order of packets."""
        return super().covers(problem) and is_order_free(self.protocol)

    def goals_of(self, name: str, bounds: Bounds) -> list[Condition] | None:
        """Return the side conditions of the translation for a property of the user; None for a built-in one."""
        return self.goals.get(name)

    def _call_hypotheses(self, handler: Handler) -> tuple[Term, ...]:
        """Return what holds whenever the method is called.

        Without relays, a copy is received only by a destination of its message; the side conditions prove that.
        """
        if handler.name == "send":
            # Messages are numbered from 1, and no load lets the application send to nobody.
            return smt.le(smt.ONE, NUMBER), smt.exists([axioms.d], DEST(ME, NUMBER, axioms.d))
        return (DEST(SENDER, NUMBER, ME),) if handler.name == "receive" and not self.protocol.relays else ()

    def _build_condition(self, handler: Handler, assumed: Sequence[Term], goal: Term, text: str) -> Condition:
        return Condition(handler.name, handler.location, (*self._call_hypotheses(handler), *assumed), goal, text)

    def _preservation_conditions(self, conjunct: Conjunct) -> Iterator[Condition]:
        """Yield the induction steps. A conjunct about the causal past gets one that cannot be proved."""
        formula, text = conjunct.formula, conjunct.text
        stored = formula.symbols - CONSTANT_SYMBOLS  # these must be variables of the state or of the copy
        if not all(symbol.role == conjunct.holder and symbol.role in (STATE, CONTROL) for symbol in stored):
            # No step of this theory updates a past, so the conjunct would seem to be preserved whatever it says.
            yield self._build_condition(self.protocol.handler("start"), (), smt.FALSE, f"{text}, which reads the past")
            return
        for handler in self.protocol.handlers:
            for move in handler.moves:
                if conjunct.holder == STATE:
                    goal = smt.expand(formula, definitions_of(move.cells))
                    yield self._build_condition(handler, [move.guard], goal, text)
                    continue
                for copy in move.copies:
                    of_copy = smt.substitute(formula, {SENDER: copy.origin, NUMBER: copy.number, TO: copy.to})
                    goal = smt.expand(of_copy, definitions_of(copy.cells))
                    yield self._build_condition(handler, [move.guard, copy.branch.test], goal, text)

    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> Query:
        """Return the hypotheses of the step with the axioms about processes, the goal, and the conjuncts."""
        assert all(conjunct.holder in condition.holders for conjunct in conjuncts)
        # These describe only ranks and destinations, and so hold in any order of deliveries.
        general = [axiom for axiom in self._axioms("start", self.load) if axiom.symbols <= CONSTANT_SYMBOLS]
        hypotheses = [self.specialise(one) for one in (*general, *self.size_axioms, *condition.assumed)]
        invariant = [self.specialise(smt.substitute(conjunct.formula, {TO: ME})) for conjunct in conjuncts]
        return Query(hypotheses, self.specialise(condition.goal), invariant)
