"""Verification conditions for an algorithm whose clock advances at deliveries as well as at sends.

The base theory (axioms.py and conditions.py) describes causal order to Z3 by counting messages: `known(k)` is the
number of messages of process k in a causal past. So it cannot say what a clock means that also counts deliveries. This
variant pretends that each delivery is followed by the send of a message to nobody. If a process sends, delivers and
sends again, its two real messages get the numbers 1 and 3: exactly the values of its clock. The axioms then apply
unchanged.

That is sound only if nothing can notice the new numbers, which `EventConditions.covers` tests.
"""

from precede.checker.core.problem import Problem
from ...smt import terms as smt
from ...smt.terms import DEST
from ...symexec.translation.algorithm import SymbolicAlgorithm
from ...symexec.translation.model_interface import ME, NUMBER, SENDER
from ..theory import has_only_built_in_goals
from . import axioms
from .axioms import CLOCK, d, k
from .conditions import DirectConditions

_PAST_AFTER_DELIVERY = axioms.PAST_AFTER["receive"]
_NEXT_NUMBER = smt.plus(_PAST_AFTER_DELIVERY.known(ME), 1)
"""The number of the message to nobody that follows a delivery."""


def ignores_message_numbers(algorithm: SymbolicAlgorithm) -> bool:
    """Return whether message numbers serve only as identifiers, so that the proof may renumber the messages."""
    for action, sender in ((algorithm.send, ME), (algorithm.receive, SENDER)):
        # NUMBER may occur only to ask where this message goes. Replacing those questions must make it disappear.
        *_, destination = DEST.axes  # the formal parameters of DEST
        any_dests = {DEST: smt.Symbol("goes to", (smt.PROCESS,), smt.BOOL)(destination)}
        obligations = (obligation.formula for obligation in action.obligations)
        for term in (action.guard, *(cell.value for cell in action.cells), *obligations):
            reads_other_message = any(read.args[:2] != (sender, NUMBER) for read in smt.find_applications(term, [DEST]))
            if reads_other_message or NUMBER in smt.expand(term, any_dests).free:
                return False
    return True


class EventConditions(DirectConditions):
    """Verification conditions in which a receipt is the delivery followed by the send to nobody."""

    has_real_numbers = False
    pasts = axioms.PAST_AFTER | {"receive": _PAST_AFTER_DELIVERY.after_send(ME, _NEXT_NUMBER)}
    """The causal past of ME after each step."""
    # What Z3 may assume at a delivery: it keeps causal order, and the extra message has no destination and ME's past.
    at_delivery = (
        axioms.DELIVERABLE,
        # These two only define the extra message, whose number no real message has. So they exclude no run.
        smt.forall([d], smt.not_(DEST(ME, _NEXT_NUMBER, d))),
        smt.forall([k], smt.eq(CLOCK(ME, _NEXT_NUMBER, k), _PAST_AFTER_DELIVERY.known(k))),
    )

    def covers(self, problem: Problem) -> bool:
        """Return whether nothing can notice the extra messages: neither the model nor a property.

        Nor may the `load` demand that every message is a broadcast, since the extra ones go to nobody.
        """
        if not super().covers(problem) or not ignores_message_numbers(self.algorithm):
            return False
        return self.load != "broadcast" and has_only_built_in_goals(problem.properties)
