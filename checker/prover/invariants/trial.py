"""Tries one proof strategy on a model, for theorem.py.

1. Sample random runs, and let the strategy propose an invariant to trusted/proof_checker.py.
2. Test what the checker has accepted, without Z3: the invariant in all runs within the bound, the properties in long
   runs, and the formulas against Python. These tests can withdraw a proved property, and never add one.

If the user has not asked for CausalOrder, it is an auxiliary lemma: it is proved and tested first, but gets no verdict.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import (
    CAUSAL_ORDER,
    FIFO_ORDER,
    MINIMALITY,
)
from precede.checker.render.report import explain_incomplete
from precede.checker.support.verdicts import Verdict, require_evidence
from precede.models import Packet
from precede.proofs.framework.solver import defer_signals
from ..smtlib import Query
from ..trusted.proof_checker import InvalidProof, ProofChecker
from ..trusted.requirements import translate_requirements
from ..trusted.smt.evaluation import Interpretation
from ..trusted.symexec.errors import Unsupported
from ..trusted.symexec.translation.handlers import SymbolicProtocol
from ..trusted.symexec.translation.model_interface import CONTROL, STATE
from ..trusted.theories.theory import Condition, Conjunct
from ..trusted.theories.user_properties import holds_of_all_signals
from .base.houdini import Budget
from .base.interpretations import CopyWithPast, StateWithPast
from .base.sampling import Samples
from .base.strategy import Strategy
from .findings import NEEDS_CAUSAL_ORDER
from .induction import Induction
from .network.buffers import select_buffer_conjuncts
from .order_free import OrderFreeStrategy
from .report import INTERNAL_ERROR
from .searches import Searches, with_bounds

NOT_FOR_SIGNALS = (
    "proved of packets, but not of signals; to leave these out, begin with `if isinstance(packet, Signal): return True`"
)
FALSE_INVARIANT = f"the invariant that Z3 proved is false in a run; {INTERNAL_ERROR}"


class StrategyTrial:
    """Enters one strategy's result in `searches.outcome`. Nothing counts as proved before the last test has passed."""

    def __init__(self, searches: Searches, hints: Sequence[UserProperty]) -> None:
        self.searches, self.hints = searches, hints
        self.outcome, self.problem = searches.outcome, searches.outcome.question

    def run(self, strategy: Strategy[Any] | Unsupported) -> None:
        """Sample runs, search for an invariant, and test it. An `Unsupported` in place of a strategy is recorded."""
        try:
            if isinstance(strategy, Unsupported):
                raise strategy
            if self.searches.check_samples(samples := strategy.sample_runs()):
                proved, conjuncts = self._prove_by_induction(strategy, samples)
                asked = [name for name in proved if name in self.outcome.names]  # without the auxiliary lemma
                if asked and self._recheck_by_exploration(strategy, conjuncts) and self._holds_in_long_runs(proved):
                    branches = strategy.compare_branches(samples) + strategy.compare_lowered()
                    self.outcome.calls += branches.calls
                    self.outcome.values += branches.values
                    self.outcome.uncompared = branches.uncompared
                    self._record_proof(strategy, asked, conjuncts)
                    self.outcome.has_causal_order_lemma = asked != proved
                    self.outcome.buffer_conjuncts = select_buffer_conjuncts(conjuncts, strategy.encoding.state)
        except Unsupported as error:
            self.outcome.outside = error

    def _prove_by_induction(self, strategy: Strategy[Any], samples: Samples) -> tuple[list[str], list[Conjunct]]:
        """Search for the invariant; return the properties and the lemma that Z3 proves, and their joint invariant."""
        outcome = self.outcome
        requirements = translate_requirements(self.problem, self.hints, strategy.encoding, strategy.is_weak_order)
        budget = Budget(self.searches.effort, self.searches.deadline, strategy.on_progress)
        search = strategy.create_search(samples, requirements.hints, budget)
        checker = ProofChecker(self.problem, requirements, search.solver, outcome.seeds)
        outcome.induction = induction = Induction(strategy, samples, requirements, search)
        # For the report: footnotes, what the proof assumes, and the candidates that were dropped and guessed.
        outcome.notes = strategy.notes
        outcome.lemmas = [*search.conditions.lemmas, *sorted(strategy.encoding.translation.hypotheses)]
        outcome.lost, outcome.guessed = search.dropped, search.candidates()
        queries: dict[Condition, Query] = {}
        try:
            with defer_signals():
                self._prove_each_property(induction, checker, queries)
                proved = checker.conclude()
        except InvalidProof as error:
            outcome.stopped, proved = f"{error}; {INTERNAL_ERROR}", []
        outcome.conditions = len(outcome.uses)  # `uses` maps each proved condition to the conjuncts that it needed
        outcome.hard = len(outcome.uses.keys() & checker.hard)
        outcome.queries = list(queries.values())
        # The invariant is printed in the order in which its conjuncts were guessed.
        order = [*search.candidates(), *checker.invariant]
        return proved, sorted(set(checker.invariant), key=order.index)

    def _prove_each_property(
        self, induction: Induction, checker: ProofChecker, queries: dict[Condition, Query]
    ) -> None:
        """Let the search propose an invariant for each property, and the checker judge it. Fill in `queries`."""
        outcome, strategy, search = self.outcome, induction.strategy, induction.search
        for name in checker.names:
            target = checker.target_of(name)  # the conditions to prove, and the conjuncts that the invariant must have
            if target is None:
                outcome.reasons[name] = _explain_missing_goals(name, self.problem.bounds, strategy)
                continue
            proof = search.find_invariant(target.goals, target.conjuncts)
            failed = proof.failed or checker.check(name, proof.conjuncts, proof.uses)  # an unproved condition, or None
            if failed is None:
                outcome.uses |= proof.uses
                queries |= {one: induction.export_query(one, checker.confirmed[one], "proved") for one in proof.uses}
                continue
            outcome.reasons[name] = f"could not prove at {failed.where} that {failed.text}"
            induction.failed[name] = failed
            outcome.hit_limit |= search.has_hit_limit(failed)
            outcome.rewrite = strategy.find_known_limit()
            queries.setdefault(failed, induction.export_query(failed, search.candidates(), "open"))
            if name == CAUSAL_ORDER.name:  # the other properties rely on it
                return

    def _recheck_by_exploration(self, strategy: Strategy[Any], conjuncts: list[Conjunct]) -> bool:
        """Evaluate the invariant on the Python model in every run within the bound, without Z3 or the translation."""
        # First the conjuncts that need the global state, which the strategy explores itself.
        for is_true in strategy.check_global_states(conjuncts, self.outcome.global_sends):
            self.outcome.global_states += 1
            if not is_true:
                self.outcome.stopped = FALSE_INVARIANT
                return False
        local = list(filter(strategy.is_local, conjuncts))
        return not local or self._recheck_local(strategy, local)

    def _recheck_local(self, strategy: Strategy[Any], conjuncts: list[Conjunct]) -> bool:
        """Give the conjuncts about a single state or copy to the model checker, as two properties."""

        def holds(holder: str, samples: Sequence[Interpretation]) -> bool:
            self.outcome.explored += 1
            return all(sample.evaluate(one.formula) for sample in samples for one in conjuncts if one.holder == holder)

        def holds_of_state(process: int, state: Any, past: Past) -> bool:
            return holds(STATE, strategy.build_interpretations(state=StateWithPast(process, state, past)))

        def holds_of_copy(packet: Packet, past: Past) -> bool:
            return holds(CONTROL, strategy.build_interpretations(copy=CopyWithPast(packet, past)))

        properties = [
            UserProperty("the invariant of states", "state", frozenset({"process", "state", "past"}), holds_of_state),
            UserProperty("the invariant of packets", "packet", frozenset({"packet", "past"}), holds_of_copy),
        ]
        problem = strategy.problem
        if problem.bounds.sends > self.problem.bounds.sends:  # the bound was lowered after the strategy was made
            problem = with_bounds(problem, replace(problem.bounds, sends=self.problem.bounds.sends))
        result = self.searches.model_check(problem, properties).result
        if result.verdict != Verdict.HOLDS:
            self.outcome.stopped = FALSE_INVARIANT if result.verdict == Verdict.VIOLATED else explain_incomplete(result)
        return result.verdict == Verdict.HOLDS

    def _holds_in_long_runs(self, proved: Sequence[str]) -> bool:
        """Test the properties and the auxiliary lemma that Z3 proved on the Python model, far beyond the bound."""
        items = {property_name(item): item for item in self.problem.properties}
        self.searches.test_in_long_runs([items.get(name, name) for name in proved])
        return not self.outcome.violated and not self.outcome.stopped

    def _record_proof(self, strategy: Strategy[Any], proved: list[str], invariant: list[Conjunct]) -> None:
        """Record the proved properties, except those that a last check withdraws; none if that is interrupted."""
        try:
            self.outcome.proved, self.outcome.invariant = proved, invariant
            self._withdraw_if_vacuous()
            self._withdraw_if_about_signals(strategy)
        except BaseException:
            self.outcome.proved, self.outcome.invariant = [], []
            raise

    def _withdraw_if_vacuous(self) -> None:
        """Leave open a property of which no concrete run had an instance. Its proof would say nothing."""
        outcome = self.outcome
        for name in list(outcome.proved):
            verdict, note = require_evidence(
                Verdict.PROVED, outcome.evaluated[name], reason="no run had a step that could violate it",
                remedy="look at which sends the model refuses, or give more --sends",
            )  # fmt: skip
            if verdict != Verdict.PROVED:
                outcome.proved.remove(name)
                outcome.reasons[name] = note

    def _withdraw_if_about_signals(self, strategy: Strategy[Any]) -> None:
        """Leave open a property of packets that says something of signals: the induction covers only copies."""
        outcome, protocol = self.outcome, strategy.encoding
        if not isinstance(protocol, SymbolicProtocol) or not protocol.signals:
            return
        for item in self.problem.properties:
            if isinstance(item, str) or not item.covers_signals or item.name not in outcome.proved:
                continue
            with defer_signals():
                is_proved = holds_of_all_signals(item, self.problem.calls.loaded.model, protocol)
            if not is_proved:
                outcome.proved.remove(item.name)
                outcome.reasons[item.name] = NOT_FOR_SIGNALS


def _explain_missing_goals(name: str, bounds: Bounds, strategy: Strategy[Any]) -> str:
    """Return why a theory has no conditions for a built-in property."""
    if isinstance(strategy, OrderFreeStrategy):
        return NEEDS_CAUSAL_ORDER
    if name == MINIMALITY.name:
        return "the model does not say what it asserts (state_facts, packet_facts)"
    if name == FIFO_ORDER.name:
        return "neither the channel nor a test in `receive` was found to keep the order of a sender"
    if bounds.cuts_sends:
        return "with --partial-sends it is proved only of a model that relays messages"
    return "with --crash it is proved only of a model that keeps causal order and does not wait for signals"
