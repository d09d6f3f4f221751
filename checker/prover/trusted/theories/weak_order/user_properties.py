"""Translates a user's property or hint into a formula, for proofs that do not assume causal order.

Its argument `past` differs from the one in ../user_properties.py in one point: without causal order, the counters of a
past do not tell what was delivered, so a separate predicate does.
"""

from precede.checker.core.causal_past import Sent
from precede.models import Model
from ...smt import terms as smt
from ...smt.terms import INT, PROCESS
from ...symexec import values as sym
from ...symexec.errors import Unsupported
from ...symexec.evaluator import Proceed
from ...symexec.translation.model_interface import symbolic_message
from ...symexec.values import Branch, SymCollection, SymTuple, Value
from ...symexec.values.scopes import BoundMethod
from ..base.axioms import CLOCK, within
from ..user_properties import Past, PastArgument, facts_where
from .axioms import DELIVERED_BEFORE, VIEWS, Function


class Events:
    """Stands for the events of a past, and for a send's dependency on one, which have no formulas.

    A property that compares two whole pasts or sends meets this item, and so is rejected instead of mistranslated.
    """


def _symbolic_past(known: Function, delivered: Function) -> SymTuple:
    """Build a past with `known(k)` messages of k, in which message t of k reached d if `delivered(k, t, d)`."""
    return SymTuple(Past, (sym.vector(tuple, known), facts_where(delivered), Events))


class WeakPastArgument(PastArgument):
    """Lets an evaluator use `past.sent`, `.delivered`, `.to(p)` and `.delivered_at(p)`, also of nested pasts."""

    def __init__(self, model: Model) -> None:
        # The value of `Sent.depends_on`. Only a `semantic` model names an event on which each send depends.
        self._depends_on = Events if model.semantic else None

    def past(self, holder: str) -> SymTuple:
        """Return the symbolic past of a state, or of a copy."""
        return _symbolic_past(VIEWS[holder].past.known, VIEWS[holder].delivered)

    def on_attribute(self, proceed: Proceed[Value], owner: Value, name: str) -> Value:
        """Evaluate `owner.name`."""
        if sym.is_a(owner, Sent) and name == "depends_on" and self._depends_on:
            raise Unsupported("depends_on of a message is read")
        if not sym.is_a(owner, Past):
            return proceed(owner, name)
        counts, delivered, _ = owner.items
        if name == "sent":  # the set of Sent(k.t, the past of k.t, ...) for all k, and t from 1 to the count of k
            k, t = smt.fresh(PROCESS), smt.fresh(INT)
            before = _symbolic_past(lambda q: CLOCK(k, t, q), lambda *at: DELIVERED_BEFORE(k, t, *at))
            sent = SymTuple(Sent, (symbolic_message(k, t), before, self._depends_on, smt.ZERO))
            return SymCollection(frozenset, (Branch((k, t), within(t, counts.at(k)), sent),), distinct=True)
        if name in ("delivered", "to", "delivered_at", "count_from"):
            return delivered if name == "delivered" else BoundMethod(name, owner)
        raise Unsupported(f"{name} of a past is read")
