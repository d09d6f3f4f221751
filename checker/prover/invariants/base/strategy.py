"""The interface of a proof strategy, which guesses an invariant in one theory, and the simplest such strategy.

theorem.py calls a strategy in this order: `sample_runs` runs the Python model at random, and `create_search` returns a
search among the candidate conjuncts that hold in those samples. After a successful proof, `check_global_states` and
`build_interpretations` serve to evaluate the invariant in all runs within a bound, as a test that does not use Z3.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.semantics import Run
from precede.models import Model
from precede.proofs.framework.solver import defer_signals
from ...trusted.requirements import translate_user_property
from ...trusted.smt.evaluation import Interpretation
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm, translate_direct
from ...trusted.symexec.translation.delta_encoding import DecodingModel
from ...trusted.symexec.translation.handlers import SymbolicProtocol, Traffic
from ...trusted.symexec.translation.model_interface import CONTROL, STATE
from ...trusted.symexec.translation.protocol import translate_protocol
from ...trusted.theories.base.conditions import DirectConditions
from ...trusted.theories.components import Component, find_components
from ...trusted.theories.theory import SYSTEM, Conjunct, Theory
from ..comparison.lowering import compare_lowered
from ..comparison.search import compare_branches
from ..comparison.trials import BranchReport
from . import incremental_templates
from .candidates import CandidateGenerator
from .houdini import Budget, InvariantSearch
from .interpretations import CopyWithPast, StateWithPast, build_interpretation
from .sampling import RandomWalk, Samples, take_walks
from .timestamps import Timestamps, find_timestamps


def translate_indirect(
    model: Model, load: str, traffic: Traffic, size: int | None = None, needs_loops: bool = False
) -> SymbolicProtocol:
    """Translate a model that is not direct, in the simplest way that fits it. Raises Unsupported."""
    from ...trusted.symexec.loops.buffer_loops import translate_with_loops
    from ...trusted.symexec.translation.batches import translate_batch_method

    if traffic.batches:
        return translate_protocol(model, load, translate_batch_method, traffic, size)
    if not needs_loops:
        with suppress(Unsupported):
            return translate_protocol(model, load, traffic=traffic, size=size)
    # Each iteration of a loop over a buffer becomes a step of its own.
    return translate_with_loops(model, load, traffic=traffic, size=size)


class Strategy[Encoding: (SymbolicAlgorithm, SymbolicProtocol)](ABC):
    """Samples runs, searches for an invariant, and checks that invariant again without Z3.

    `notes` explain special words of the conjuncts to the user.
    """

    is_weak_order = False
    """Whether it uses the weak-order theory, for which a user's properties are translated differently."""
    interpret: Callable[..., Interpretation] = staticmethod(build_interpretation)
    """Turns a state or a copy into tables, with the counters of the strategy's theory."""

    def __init__(self, problem: Problem, encoding: Encoding, on_progress: Callable[[str], None]) -> None:
        self.problem, self.on_progress = problem, on_progress
        self.loaded = problem.calls.loaded  # the Python model with its settings
        self.bounds = problem.bounds  # the kinds of channels and sends, and the size of the runs for the final test
        self.encoding: Encoding = encoding  # a SymbolicAlgorithm if the model delivers each packet as it receives it
        self.notes: dict[str, str] = {}
        self.timestamps: Timestamps | None = None  # those by which the model names messages, if it does

    @abstractmethod
    def sample_runs(self) -> Samples:
        """Sample random runs. Raises Unsupported if the formulas disagree with the Python model."""

    @abstractmethod
    def create_search(self, samples: Samples, hints: Sequence[Conjunct], budget: Budget) -> InvariantSearch:
        """Create the invariant search over the user's hints and the templates that hold in the samples."""

    def compare_branches(self, samples: Samples) -> BranchReport:
        """Compare the formulas with Python beyond the sampled runs. Raises Unsupported if they disagree."""
        return compare_branches(self.loaded.model, self.encoding, self.bounds.dests, samples.compared, self.on_progress)

    def compare_lowered(self) -> BranchReport:
        """Compare formulas and Python for the model with small constants. Raises Unsupported if they disagree."""
        model = self.loaded.model
        model = model.inner if isinstance(model, DecodingModel) else model

        def translate() -> SymbolicAlgorithm | SymbolicProtocol:
            with defer_signals():
                return self._translate_again(model)

        return compare_lowered(model, translate, self.bounds.dests, self.on_progress)

    def _translate_again(self, model: Model) -> SymbolicAlgorithm | SymbolicProtocol:
        """Translate a model in the way that has led to `encoding`."""
        size = self.problem.size
        if isinstance(self.encoding, SymbolicAlgorithm):
            return translate_direct(model, size)
        return translate_indirect(model, self.bounds.dests, self.encoding.traffic, size, bool(self.encoding.loops))

    def create_generators(self, samples: Samples, skipped: Sequence[str] = ()) -> list[CandidateGenerator]:
        """Create a candidate generator for each component of a state and a copy, except under the `skipped` paths."""
        # With a final dot on both, the path "state.V" matches itself and "state.V.0", but not "state.VC".
        skipped_prefixes = tuple(f"{path}." for path in skipped)
        return [
            self._create_generator(component, samples.interpretations[component.holder])
            for component in self._find_components()
            if not f"{component.symbol.name}.".startswith(skipped_prefixes)
        ]

    def _create_generator(self, component: Component, samples: list[Interpretation]) -> CandidateGenerator:
        arguments = component, samples, self.bounds.dests, self.on_progress
        of_timestamps = self.timestamps.create_generator(*arguments) if self.timestamps else None
        return of_timestamps or CandidateGenerator(*arguments)

    def _find_components(self) -> list[Component]:
        return [
            *find_components(self.encoding.state, STATE, STATE),
            *find_components(self.encoding.control, CONTROL, CONTROL),
        ]

    def find_extra_candidates(self, theory: Theory, samples: Samples) -> Iterable[Conjunct]:
        """Return the guesses for a model that names messages by timestamps, or that transmits only changed values.

        Call it before `create_generators`, since it sets `timestamps`.
        """
        components, encoding = self._find_components(), self.encoding
        self.timestamps = find_timestamps(theory, components, samples)
        candidates = incremental_templates.find_candidates(
            encoding.state, encoding.control, samples.interpretations, self.bounds.dests
        )
        if self.timestamps:
            self.notes["timestamp"] = self.timestamps.note
            candidates += self.timestamps.find_candidates(components, samples)
        return candidates

    def translate_property(self, user_property: UserProperty) -> Conjunct:
        """Translate a user's property into a conjunct. Raises Unsupported."""
        return translate_user_property(user_property, self.loaded.model, self.encoding, self.is_weak_order)

    def check_global_states(self, conjuncts: Sequence[Conjunct], sends: int) -> Iterator[bool]:
        """Yield, for each global state reachable with `sends` sends, whether the non-local conjuncts hold."""
        if self.timestamps and (stamped := list(filter(self._reads_timestamps, conjuncts))):
            bounds = replace(self.bounds, sends=sends, sends_per_process=None)
            interpret = partial(build_interpretation, self.encoding, bounds.processes)
            start = Run(ModelCalls(self.loaded, bounds), bounds)
            for holds in self.timestamps.check_runs(start, stamped, interpret):
                self.on_progress("checking the invariant about timestamps")
                yield holds

    def _reads_timestamps(self, conjunct: Conjunct) -> bool:
        return self.timestamps is not None and self.timestamps.stamp in conjunct.formula.symbols

    def find_known_limit(self) -> str | None:
        """Return a limit of the theory that explains why a proof has failed; None if none is known to apply."""
        return None

    def is_local(self, conjunct: Conjunct) -> bool:
        """Return whether the model checker can evaluate the conjunct as a property of one state or one copy."""
        return conjunct.holder != SYSTEM and not self._reads_timestamps(conjunct)

    def build_interpretations(
        self, state: StateWithPast | None = None, copy: CopyWithPast | None = None
    ) -> list[Interpretation]:
        """Build the interpretations of either a state or a copy, to evaluate local conjuncts."""
        return [self.interpret(self.encoding, self.bounds.processes, state, copy)]


class CausalPastStrategy(Strategy[SymbolicAlgorithm]):
    """The strategy for a direct algorithm that keeps causal order, such as one with vector clocks or matrices.

    It guesses what each variable means in terms of the causal past, as in "V[k] is the count of the messages of k that
    this process knows of".
    """

    theory_type = DirectConditions

    def sample_runs(self) -> Samples:
        """Take random runs of the Python model, and return their states and packets."""
        samples = Samples()
        start_walk = partial(RandomWalk, algorithm=self.encoding, samples=samples, interpret=self.interpret)
        take_walks(self.loaded, self.bounds, self.on_progress, start_walk)
        return samples

    def create_search(self, samples: Samples, hints: Sequence[Conjunct], budget: Budget) -> InvariantSearch:
        """Create the search among the hints and the meanings of the variables."""
        conditions = self.theory_type(self.encoding, self.bounds)
        extra = self.find_extra_candidates(conditions, samples)
        return InvariantSearch(conditions, self.create_generators(samples), [*hints, *extra], budget)
