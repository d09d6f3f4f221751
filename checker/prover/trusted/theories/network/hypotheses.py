"""Completes a verification condition with all that Z3 may assume at its call or at its step.

The other modules of this package say what is to be proved, such as "false follows if this step delivers while an
earlier message is missing". `ConditionBuilder` adds the guard of the step, that the packet is in transit, and what the
channel guarantees. On the channel `fifo`, only a packet that its receiver refuses may be overtaken; on `fifo-delivery`,
none may. On `rendezvous`, a send and its receipts are one step.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term, and_, forall, implies
from ...symexec.operations.iteration import ONLY_ONE
from ...symexec.translation.handlers import Handler, SymbolicProtocol
from ...symexec.translation.model_interface import CONTROL, FROM, ME, NUMBER, SENDER, STATE
from ..base.axioms import d, k, t
from ..theory import SYSTEM, Condition
from . import axioms as network
from .axioms import AHEAD, ARRIVED, HELD, OLDER, THIS_COPY, TRANSMITTED, TRANSMITTER
from .transitions import Transition, has_destination


class AllCopiesCondition(Condition):
    """A condition that is about several entries of a buffer, and so needs the conjuncts about every copy to ME."""

    @property
    def holders(self) -> tuple[str, ...]:
        """What the conjuncts that it may assume can be about: a state, the whole system, or a copy's metadata."""
        return STATE, SYSTEM, CONTROL


@dataclass
class ConditionBuilder:
    """Builds the conditions of one protocol on one kind of channel."""

    protocol: SymbolicProtocol
    channel: str
    is_prompt: bool
    """Whether `send` transmits all copies itself, so that none is relayed or waits at its sender."""
    globalise: Callable[[Term], Term]
    """Rewrites a formula about the variables of ME, such as V(k), with those of all processes, such as V(ME, k)."""

    @property
    def is_fifo(self) -> bool:
        """Whether the channels keep packets in order."""
        return self.channel.startswith("fifo")

    def at_call(
        self, handler: Handler, assumed: Sequence[Term], goal: Term, text: str, has_copy: bool = False
    ) -> Condition:
        """Build a condition about any call of a method. `has_copy`: THIS_COPY has left, and ME has not delivered it."""
        given = (*network.call_hypotheses(self.protocol, handler), *assumed)
        # Code such as `(d,) = message.dests` can be proved safe only if Z3 knows that there is a destination.
        if any(obligation.text == ONLY_ONE for obligation in handler.obligations):
            given += tuple(x for move in handler.moves for x in has_destination(move))
        may_relay = self.protocol.relays and handler.name == "receive"
        return Condition(handler.name, handler.location, given, goal, text, has_copy, may_relay)

    def at_step(
        self, step: Transition, assumed: Sequence[Term], goal: Term, text: str, in_order: bool = True
    ) -> Condition:
        """Build a condition about a step. With `in_order`, assume that a delivery in it respects causal order."""
        given = [*(x for x in self.step_hypotheses(step) if in_order or x is not network.DELIVERABLE), *assumed]
        # Eliminate the move's variables that an equation determines, such as the key of the delivered entry.
        solution, _ = smt.solve(step.move.bound, step.case)
        given = [smt.substitute(formula, solution) for formula in given]
        return self.at_call(step.handler, given, smt.substitute(goal, solution), text, step.delivers)

    def step_hypotheses(self, step: Transition) -> Iterator[Term]:
        """Yield the formulas that hold when a step is taken without violating causal order.

        These are its guard, causal order if it delivers, and what the channel guarantees.
        """
        handler = step.handler
        yield from (step.case, *has_destination(step.move))
        if step.delivers:
            if handler.name != "receive":
                # The side condition DELIVERS_ARRIVED proves this, and is built by `at_call`, which does not assume it.
                yield HELD
            # A receipt of a batch itself delivers what is missing.
            if not (self.protocol.traffic.batches and handler.name == "receive"):
                # `order_conditions` show that the step is impossible otherwise.
                yield network.DELIVERABLE
        if self.protocol.traffic.second_copies:
            yield forall([k, t], self.link_order(handler, k, t))
        elif self.is_fifo and handler.name == "receive" and not handler.choices:
            # This applies the guard to older copies too. The `choices` were made for THIS_COPY, and might not fit them.
            yield self._fifo_order(handler)
        if self.is_prompt and handler.name == "send" and self.channel == "rendezvous":  # nothing is in transit
            # Each earlier send was one step with its receipts, and no other step transmits a copy.
            yield forall([k, t, d], implies(TRANSMITTED(k, t, d), ARRIVED(k, t, d)))

    def _fifo_order(self, receive: Handler) -> Term:
        """Return the formula "each older copy on the channel of THIS_COPY has arrived", without second copies."""
        # With relays, the channel is that of the transmitter FROM, and carries messages of any origin k.
        origin = k if self.protocol.relays else SENDER
        # If every copy leaves in its send, "older" simply means "has a lower number".
        older = and_(TRANSMITTED(SENDER, t, ME), smt.lt(t, NUMBER)) if self.is_prompt else OLDER(origin, t, *THIS_COPY)
        if self.protocol.relays:
            older = and_(older, smt.eq(TRANSMITTER(k, t, ME), FROM))
        if self.channel == "fifo":  # a refused copy may be overtaken, so count only those that `receive` would accept
            older = and_(older, smt.substitute(self.globalise(receive.enabled), {SENDER: origin, NUMBER: t}))
        return forall([k, t], implies(older, ARRIVED(origin, t, ME)))

    def link_order(self, handler: Handler, k: Term, t: Term) -> Term:
        """Return what a FIFO link guarantees of k.t when the handler is called, in a model with second copies.

        If k.t left FROM before the first packet of THIS_COPY, it has arrived, unless waiting packets are overtaken.
        """
        if not self.is_fifo or handler.name != "receive":
            return smt.TRUE
        if self.channel == "fifo" and not is_valid(handler.enabled):
            return smt.TRUE
        return implies(AHEAD(k, t, *THIS_COPY, FROM), ARRIVED(k, t, ME))
