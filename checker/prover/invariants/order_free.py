"""The proof strategy for a user's properties that hold in whatever order packets arrive.

It is the last resort for a model with buffers, relays or signals that does not keep causal order. Its theory
(trusted/theories/order_free.py) knows no causal pasts, so the usual templates do not apply. Besides the user's hints it
tries two kinds of candidate conjuncts, which often show that the code raises no error: "count[k] >= 0" and "seen has
k".
"""

from collections.abc import Iterator, Sequence

from ..trusted.smt import terms as smt
from ..trusted.smt.evaluation import holds_in_all
from ..trusted.symexec.translation.handlers import SymbolicProtocol
from ..trusted.symexec.translation.model_interface import CONTROL, STATE
from ..trusted.theories.components import find_components
from ..trusted.theories.order_free import OrderFreeConditions
from ..trusted.theories.theory import Conjunct
from .base.houdini import Budget, InvariantSearch
from .base.sampling import Samples
from .base.strategy import Strategy
from .network.loop_observer import IteratingObserver
from .network.sampling import RELAY_RUNS, sample_protocol


def find_order_free_candidates(protocol: SymbolicProtocol, samples: Samples) -> Iterator[Conjunct]:
    """Yield the candidates that hold in the samples: a number is not negative, or a collection has every process."""
    for holder, shape in ((STATE, protocol.state), (CONTROL, protocol.control)):
        for component in find_components(shape, holder, holder):
            if component.symbol.sort == smt.INT:
                fact, text = smt.le(smt.ZERO, component.value), f"{component.text} >= 0"
            elif component.symbol.sort == smt.BOOL and set(component.symbol.takes) == {smt.PROCESS}:
                fact, text = component.value, component.text
            else:
                continue
            formula = smt.forall(component.symbol.axes, smt.implies(component.present, fact))
            if holds_in_all(formula, samples.interpretations[holder]):
                yield Conjunct(holder, formula, text)


class OrderFreeStrategy(Strategy[SymbolicProtocol]):
    """The strategy for a user's properties of a model with buffers, relays or signals that violates causal order."""

    def sample_runs(self) -> Samples:
        """Sample random runs, each up to its first violation of causal order."""
        # The runs are the short ones that suit relays too, and the observer splits a loop into its iterations.
        return sample_protocol(self.loaded, self.encoding, self.bounds, self.on_progress, RELAY_RUNS, IteratingObserver)

    def create_search(self, samples: Samples, hints: Sequence[Conjunct], budget: Budget) -> InvariantSearch:
        """Create a search without the usual templates, which all speak of causal pasts."""
        # A built-in property is given by its name, and has no proof here.
        names = [item.name for item in self.problem.properties if not isinstance(item, str)]
        conditions = OrderFreeConditions(self.encoding, self.bounds, names)
        candidates = [*hints, *find_order_free_candidates(self.encoding, samples)]
        return InvariantSearch(conditions, [], candidates, budget)
