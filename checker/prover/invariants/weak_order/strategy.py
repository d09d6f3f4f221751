"""The proof strategy for a direct model that keeps a weaker order than causal order.

It is used for a model with semantic order, and for properties of a model that need not keep causal order at all.

A proof needs a `Plan`: a guess at the messages for which the model makes a copy wait, such as "its sender's earlier
messages, and all that precede a barrier". Several plans may fit the random runs (sampling.py). The strategy picks the
one under which the most variables have an exact meaning, such as "D[k] is the count of awaited messages of k". It then
runs the usual search (base/houdini.py), which drops candidates until the rest is inductive.
"""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from precede.checker.core.problem import Problem
from precede.checker.core.properties import property_name
from precede.checker.core.property_records import CAUSAL_ORDER, MINIMALITY
from ...tla_notation.expressions import DefinitionWriter
from ...tla_notation.stored_values import Root, state_variables
from ...trusted.condition_solver import RESOURCE_LIMITS
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, holds_in_all
from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ...trusted.symexec.translation.model_interface import DEPENDS_ON, ME
from ...trusted.theories.theory import Condition, Conjunct
from ...trusted.theories.weak_order.conditions import Plan, WeakConditions
from ..base.candidates import CandidateGenerator
from ..base.houdini import Budget, InvariantSearch
from ..base.interpretations import CopyWithPast, StateWithPast
from ..base.sampling import Samples, take_walks
from ..base.strategy import Strategy
from .event_graph import EventGraph
from .interpretations import InterpretationBuilder
from .sampling import WeakSamples, WeakWalk
from .templates import AWAITED, OUTSTANDING, WeakTemplates, dependency_candidates

MAX_PLANS = 4
"""The number of wait plans that fit the samples and are compared by their candidates."""
FURTHER_SEEDS, RETRIED_LIMIT = 3, RESOURCE_LIMITS[-2]
"""How many more seeds a condition gets after the usual attempts, and with which resource limit."""
OUTSTANDING_NOTE = (
    f'a message is "{OUTSTANDING}" at d until it is known to be delivered there, or a message to d waits for it'
)


def needs_causal_order(problem: Problem) -> bool:
    """Return whether a proof must establish CausalOrder, as a property or as a lemma, so that no weak order will do.

    That is so for a model that is not direct, and for the two properties that are defined by causal order.
    """
    return not problem.calls.model.direct or not {CAUSAL_ORDER.name, MINIMALITY.name}.isdisjoint(problem.properties)


class _PreparedPlan(NamedTuple):
    """A wait plan with all that the search needs to follow it."""

    plan: Plan
    interpretations: dict[str, list[Interpretation]]  # the sampled states and copies, under the wait plan's barriers
    generators: list[CandidateGenerator]  # one for each component


class WeakOrderStrategy(Strategy[SymbolicAlgorithm]):
    """The strategy for a direct model that guarantees an order weaker than causal order."""

    is_weak_order = True

    def sample_runs(self) -> Samples:
        """Sample random runs. A delivery out of causal order ends none, but one out of semantic order does."""
        samples = WeakSamples()
        start_walk = partial(WeakWalk, algorithm=self.encoding, samples=samples)
        take_walks(self.loaded, self.bounds, self.on_progress, start_walk)
        return samples

    def create_search(self, samples: Samples, hints: Sequence[Conjunct], budget: Budget) -> InvariantSearch:
        """Choose the `plan` under which the most stored values match a template exactly, and search under it."""
        assert isinstance(samples, WeakSamples)
        algorithm, bounds = self.encoding, self.bounds
        plans = (self._prepare(plan, samples) for plan in samples.find_plans(algorithm, bounds.channel)[:MAX_PLANS])
        best = max(plans, key=lambda prepared: _count_exact_components(prepared.generators))
        self.plan = best.plan
        graph = EventGraph(self.problem.calls, algorithm, bounds.processes)
        self._builder = InterpretationBuilder(graph, self.plan.barriers)
        dependencies = _find_dependency_candidates(algorithm, best) if algorithm.semantic else []
        conditions = WeakConditions(algorithm, bounds, self.plan, list(map(property_name, self.problem.properties)))
        search = _WeakSearch(conditions, best.generators, hints, budget)
        search.dependencies = dependencies
        self.notes = self._write_notes()
        return search

    def _prepare(self, plan: Plan, samples: WeakSamples) -> _PreparedPlan:
        """Interpret the samples under a wait plan, and create a candidate generator for each component."""
        interpretations, load, generators = samples.interpret(plan.barriers), self.bounds.dests, []
        for component in self._find_components():
            templates = WeakTemplates(component, plan, self.encoding.semantic)
            of_holder = interpretations[component.holder]
            generators.append(CandidateGenerator(component, of_holder, load, self.on_progress, templates))
        return _PreparedPlan(plan, interpretations, generators)

    def build_interpretations(
        self, state: StateWithPast | None = None, copy: CopyWithPast | None = None
    ) -> list[Interpretation]:
        """Build the interpretation of a process, or for a copy one for each event on which its send may depend."""
        if state is not None:
            return [self._builder.interpret_state(*state)]
        assert copy is not None
        packet, past = copy
        return [self._builder.interpret_copy(packet, sent) for sent in self._builder.graph.find_sends(packet, past)]

    def _write_notes(self) -> dict[str, str]:
        """Return the report's footnotes on the words AWAITED and OUTSTANDING. The first says what a barrier is."""
        send, internal, at_sender, at_receiver = self.plan.barriers
        variables = {path: Root(name, shape) for name, (_, path, shape) in state_variables(self.encoding.state).items()}
        events = []
        for name, test in (("send", send), ("internal event", internal)):
            # The test of a barrier is shown as a TLA+ expression, on one line and without the "==" of a definition.
            writer = DefinitionWriter(variables, {ME: "i", DEPENDS_ON: "depends_on"}, "", ())
            words = writer.format_definition("", test).split()[1:]
            if test is smt.TRUE:
                events.append(f"each {name}")
            elif test is not smt.FALSE:
                events.append(f"each {name} of a process i with {' '.join(words)}")
        awaited = f'the messages in the causal past of a known barrier are "{AWAITED}"'
        if at_sender:
            awaited += "; so is its own message" if at_receiver else "; so is its own message, at its sender"
        return {AWAITED: f"{awaited}\n  a barrier is {', and '.join(events)}", OUTSTANDING: OUTSTANDING_NOTE}


class _WeakSearch(InvariantSearch):
    """The usual search, with further candidates and further seeds."""

    dependencies: list[list[Conjunct]]
    """Lists of candidates, each from strong to weak. `candidates` offers the first of each that is not dropped."""

    def candidates(self) -> list[Conjunct]:
        """Return the strongest candidates that hold in the samples and have not been dropped."""
        candidates = super().candidates()
        for strong_to_weak in self.dependencies:
            candidates += [conjunct for conjunct in strong_to_weak if conjunct not in self.dropped][:1]
        return candidates

    def _prove_from(
        self, condition: Condition, candidates: list[Conjunct], limits: Sequence[int]
    ) -> tuple[Conjunct, ...] | None:
        """Try a few more seeds than usual: on nested sets, Z3 answers quickly or not at all."""
        further_limits = [limit for limit in limits if limit == RETRIED_LIMIT for _ in range(FURTHER_SEEDS)]
        return super()._prove_from(condition, candidates, (*limits, *further_limits))


def _count_exact_components(generators: Sequence[CandidateGenerator]) -> int:
    """Count the components that have candidates, all of which are equations: the measure of how well a plan fits."""
    exact = 0
    for generator in generators:
        chosen = generator.select_strongest(dropped=())
        if chosen and all(one.template and one.template.op == "=" for one in chosen):
            exact += 1
    return exact


def _find_dependency_candidates(algorithm: SymbolicAlgorithm, prepared: _PreparedPlan) -> list[list[Conjunct]]:
    """Return the candidates that relate the components to the dependencies between events, and hold in all samples."""
    # A component that is 0 or false in all samples records no dependency.
    nonzero_components = [generator.component for generator in prepared.generators if generator.values.any()]

    def fits_samples(candidate: Conjunct) -> bool:
        return holds_in_all(candidate.formula, prepared.interpretations[candidate.holder])

    groups = dependency_candidates(algorithm, prepared.plan.barriers, nonzero_components)
    return [list(filter(fits_samples, candidates)) for candidates in groups]
