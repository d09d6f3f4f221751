"""The proof strategy for a direct model that keeps causal order, such as a vector-clock or a matrix algorithm.

It samples random runs, guesses what each variable means in terms of the causal past ("V[k] is the count of known
messages of k"), and searches among those guesses with the conditions of trusted/theories/base.

Terms:

- A *direct* model has no buffers, relays or control messages: it delivers each packet as it receives it.
- A *hint* is a candidate for the invariant that the user has written.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ...trusted.theories.base.conditions import DirectConditions
from ...trusted.theories.theory import Conjunct
from . import incremental_templates
from .houdini import InvariantSearch
from .sampling import Samples, sample_direct
from .strategy import Strategy


class CausalPastStrategy(Strategy[SymbolicAlgorithm]):
    """The strategy for a direct model that guarantees causal order."""

    def sample_runs(self) -> Samples:
        """Sample random runs."""
        return sample_direct(self.loaded, self.encoding, self.bounds, self.on_progress)

    def create_search(
        self, samples: Samples, hints: Sequence[Conjunct], effort: int, deadline: float | None
    ) -> InvariantSearch:
        """Create the search in the base theory of causal pasts."""
        incremental = incremental_templates.find_candidates(
            self.encoding.state, self.encoding.control, samples.interpretations
        )
        conditions = DirectConditions(self.encoding, self.bounds)
        generators = self.create_generators(samples)
        return InvariantSearch(conditions, generators, [*hints, *incremental], self.on_progress, effort, deadline)
