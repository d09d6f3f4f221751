"""The proof strategy for a direct model that keeps a weaker order than causal order."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ...trusted.smt.evaluation import Interpretation
from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ...trusted.theories.theory import Conjunct
from ..base.houdini import InvariantSearch
from ..base.sampling import Samples
from ..base.strategy import Strategy
from .houdini import WeakSearch
from .sampling import WeakSamples, sample_weak


class WeakOrderStrategy(Strategy[SymbolicAlgorithm]):
    """The strategy for a direct model that guarantees an order weaker than causal order."""

    is_weak_order = True

    def sample_runs(self) -> Samples:
        """Sample random runs, which may violate causal order."""
        return sample_weak(self.loaded, self.encoding, self.bounds, self.on_progress)

    def create_search(
        self, samples: Samples, hints: Sequence[Conjunct], effort: int, deadline: float | None
    ) -> InvariantSearch:
        """Create the search in the weak-order theory."""
        assert isinstance(samples, WeakSamples)
        self.weak_search = WeakSearch(self.problem, self.encoding, samples, hints, self.on_progress, effort, deadline)
        self.notes, self.lemmas = self.weak_search.notes(), self.weak_search.lemmas()
        return self.weak_search

    def build_interpretations(self, **subject: Any) -> Sequence[Interpretation]:
        """Build the interpretations under the proof plan that the search has chosen."""
        return list(self.weak_search.build_interpretations(**subject))
