"""Picks, from thousands of guessed clauses, the few that Z3 needs to prove a model with buffers, relays or signals.

The Houdini algorithm (base/houdini.py) drops candidates until the rest is inductive, and gives Z3 all of them at once.
There are too many clauses (clauses.py) for that. So a verification condition is first tried with only three or four
processes and a few messages, a *small scope*, where a failure yields a counterexample state. The cheapest (simplest)
clauses that rule this state out are added, until the condition holds there, and spare ones are taken out again.
Only the rest go to Z3, for the proof with any number of processes.

Besides clauses about the whole system (SYSTEM), there are *local candidates* about one process or one packet, made from
templates such as "V[k] is the count of known messages of k". They are slow to generate, and so are tried only if
clauses do not suffice.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice

from precede.proofs.framework.solver import Undecided
from ...trusted.condition_solver import RESOURCE_LIMITS
from ...trusted.smt import terms as smt
from ...trusted.symexec.encoding.sender_queues import find_flat_buffers
from ...trusted.symexec.translation.model_interface import ME, SENDER, STATE
from ...trusted.theories.base.axioms import d, k, t
from ...trusted.theories.network.conditions import NetworkConditions
from ...trusted.theories.theory import SYSTEM, Condition, Conjunct, Theory
from ..base.candidates import CandidateGenerator
from ..base.houdini import Budget, InvariantSearch
from ..base.vectorised import InterpretationBatch
from .atoms import Family, Occurs
from .clauses import Clause, ClauseCandidates
from .small_scope import SmallScope

SCOPES = ((3, range(4)), (4, range(-1, 4)))
"""Each scope as (number of processes, integers). The second is used if Z3 cannot confirm the choice of the first."""
PAIR_SCOPE = (2, range(4))
"""The last resort with second copies: a clause about a relay to a third process says nothing if there are only two."""
QUICK_RESOURCE_LIMIT = 40_000
"""Z3's resource limit for a first attempt, with the conjuncts that are already in use."""
FAILURE_BUDGET, DROPPED_CLAUSE_COST, UNDECIDED_COST, DROPPED_TEMPLATE_COST = 30, 1, 3, 4
"""The search gives up once the costs of its failures add up to the budget."""
MAX_COUNTEREXAMPLES = 60
"""The maximum number of counterexamples to one condition that are excluded."""
CLAUSES_PER_FAMILY, CLAUSES_PER_COUNTEREXAMPLE = 3, 5
"""How many clauses that exclude a counterexample are added at once. Several save queries, and spare ones go later."""
TEMPLATE_COST, DOUBTFUL_TEMPLATE_COST = 3, 12
"""The cost of a local candidate, on the scale of `Clause.cost`. A doubtful one (a mere bound) is the first to go."""
TRIVIAL_CONJUNCT = Conjunct(SYSTEM, smt.TRUE, "")
"""Says nothing, but makes a query include the facts that hold of every network, which only clauses can use."""


class NetworkSearch(InvariantSearch):
    """Proves goals about one protocol. Candidates about one state or copy are generated only when needed.

    `samples` has global states of random runs, `create_generators` makes the generators of local candidates, and
    `hints` are the user's own candidates. The base class has the main loop, which calls `_prove` for each condition.
    It also has `_proofs`, the conjuncts that each proved condition uses, and `_prove_from`, which gives Z3 all
    candidates at once.
    """

    def __init__(
        self,
        conditions: NetworkConditions,
        samples: Sequence[InterpretationBatch],
        families: Callable[[NetworkConditions, Occurs], Iterator[Family]],
        create_generators: Callable[[], list[CandidateGenerator]],
        hints: Sequence[Conjunct],
        budget: Budget,
    ) -> None:
        super().__init__(conditions, [], hints, budget)  # no generators yet

        def occurs(formula: smt.Term) -> bool:
            """Return whether the formula is true for some k, d and t in some sampled state."""
            return any(len(sample.find_assignments((k, d, t), formula).interpretation) for sample in samples)

        self.clauses: list[ClauseCandidates] = []  # for each family, the clauses that hold in the samples
        for family in families(conditions, occurs):
            budget.on_progress("generating candidates about the whole system")
            self.clauses.append(ClauseCandidates(family, samples, conditions.specialise))
        self._create_generators: Callable[[], list[CandidateGenerator]] | None = create_generators  # None once called
        # Processes are symmetric, so two can be fixed. A relayed or own copy comes back to its sender, however.
        may_return = conditions.protocol.relays or conditions.self_addressed != "forbidden"
        fixed = {ME: 1} if may_return else {ME: 1, SENDER: 2}
        queues = [f"all {path}" for path, _ in find_flat_buffers(conditions.protocol.state, STATE)]
        self._scopes = [SmallScope(conditions.size or n, ints, fixed, budget.deadline, queues) for n, ints in SCOPES]
        needs_pair = conditions.traffic.second_copies and not conditions.size
        self._pair_scope = SmallScope(*PAIR_SCOPE, fixed, budget.deadline) if needs_pair else None
        self._selector = _ClauseSelector(conditions, self.clauses, self.dropped, budget)

    def should_give_up(self) -> bool:
        """Return whether too much has failed to continue. A dropped clause counts little, as there are many."""
        results, highest = self.solver.results.items(), RESOURCE_LIMITS[-1]
        undecided = sum(result.follows is None for attempt, result in results if attempt.resource_limit >= highest)
        dropped = sum(DROPPED_CLAUSE_COST if c.holder == SYSTEM else DROPPED_TEMPLATE_COST for c in self.dropped)
        return UNDECIDED_COST * undecided + dropped >= FAILURE_BUDGET * self.budget.effort

    def _prove(self, condition: Condition, candidates: list[Conjunct]) -> tuple[Conjunct, ...] | None:
        """Return conjuncts that imply the condition, or None. An earlier proof is reused if none of it was dropped."""
        if condition.goal is smt.TRUE:
            return ()
        if condition in self._proofs and self.dropped.keys().isdisjoint(self._proofs[condition]):
            return self._proofs[condition]
        self._proofs.pop(condition, None)
        found = next((used for used in self._proof_attempts(condition, candidates) if used is not None), None)
        if found is not None:
            self._proofs[condition] = found
        return found

    def _proof_attempts(
        self, condition: Condition, candidates: list[Conjunct]
    ) -> Iterator[tuple[Conjunct, ...] | None]:
        """Yield the result of each way to prove the condition, cheapest first."""
        preserved = condition.preserves  # the conjunct that the step must preserve; None if the condition is a goal
        # 1. Clauses alone: the preserved one by itself, then those in use, then new ones from counterexamples.
        if preserved is None or preserved.holder == SYSTEM:
            clauses = tuple(x for x in self._conjuncts_in_use(condition) if x.holder == SYSTEM)
            for conjuncts in (tuple(conjunct for conjunct in clauses if conjunct == preserved), clauses):
                follows, used = self.solver.solve(condition, conjuncts, seed=0, limit=QUICK_RESOURCE_LIMIT)
                yield tuple(conjuncts[i] for i in used) if follows else None
            yield self._prove_with_clauses(condition, ())
        # 2. Local candidates alone. For a goal this is only a quick try.
        if self._create_generators:  # this is the first time that they are needed
            self.generators, self._create_generators = self._create_generators(), None
        local = [x for x in dict.fromkeys([*self.candidates(), *candidates]) if x.holder in condition.holders]
        if preserved is None:
            yield self._prove_from(condition, local, RESOURCE_LIMITS[:1])
        elif preserved.holder != SYSTEM:
            yield self._prove_from(condition, local, RESOURCE_LIMITS)
        # 3. Both kinds together, and for a goal the local ones again with the full resource limits.
        if local or (preserved and preserved.holder != SYSTEM):
            yield self._prove_with_clauses(condition, local)
        # So too for a guess about the whole system that is no clause: its constants may not fit into a small scope.
        if preserved is None or (preserved.holder == SYSTEM and preserved in self.candidates()):
            yield self._prove_from(condition, local, RESOURCE_LIMITS)

    def _conjuncts_in_use(self, condition: Condition) -> list[Conjunct]:
        """Return the conjuncts that other proofs already use."""
        used = dict.fromkeys(conjunct for conjuncts in self._proofs.values() for conjunct in conjuncts)
        return [conjunct for conjunct in used if conjunct not in self.dropped and conjunct.holder in condition.holders]

    def _prove_with_clauses(self, condition: Condition, local: Sequence[Conjunct]) -> tuple[Conjunct, ...] | None:
        """Select conjuncts in each small scope in turn; return them once Z3 proves the condition from them."""
        for scope in self._scopes:
            conjuncts = self._select_conjuncts(scope, condition, local)
            if conjuncts is None:
                return None
            # The highest limit is kept for the last scope: before that, a conjunct may still be missing.
            limits = RESOURCE_LIMITS if scope is self._scopes[-1] else RESOURCE_LIMITS[:-1]
            for seed, limit in enumerate(limits):
                if (follows := self.solver.solve(condition, conjuncts, seed, limit).follows) is not None:
                    break
            if follows:
                return conjuncts
        # What holds for three and four processes may fail for two, whether or not Z3 has found that counterexample.
        return self._extend_for_two_processes(condition, conjuncts or (), local)

    def _extend_for_two_processes(
        self, condition: Condition, chosen: Sequence[Conjunct], local: Sequence[Conjunct]
    ) -> tuple[Conjunct, ...] | None:
        """Add what two processes need to conjuncts that suffice for three and four; return all if Z3 then succeeds."""
        more = self._pair_scope and self._select_conjuncts(self._pair_scope, condition, local)
        if not more:
            return None
        conjuncts = tuple(dict.fromkeys((*chosen, *more)))
        for seed, limit in enumerate(RESOURCE_LIMITS):
            if self.solver.solve(condition, conjuncts, seed, limit).follows:
                return conjuncts
        return None

    def _select_conjuncts(
        self, scope: SmallScope, condition: Condition, local: Sequence[Conjunct]
    ) -> tuple[Conjunct, ...] | None:
        """Return a few clauses and `local` candidates that prove the condition in the scope; None if none are found."""
        scope.clear_assertions()
        in_use = [x for x in self._conjuncts_in_use(condition) if x in local or x.holder == SYSTEM]
        try:
            return self._selector.select(scope, condition, in_use, optional=local)
        except Undecided:
            return None


@dataclass
class _ClauseSelector:
    """Selects among the clauses of some `families`, but none that the search has `dropped`. Its choice is a guess."""

    theory: Theory
    families: Sequence[ClauseCandidates]
    dropped: Collection[Conjunct]
    budget: Budget
    costs: dict[Conjunct, float] = field(default_factory=dict)  # those of the clauses that were selected so far

    def select(
        self, scope: SmallScope, condition: Condition, in_use: Sequence[Conjunct], optional: Sequence[Conjunct]
    ) -> tuple[Conjunct, ...] | None:
        """Return a few conjuncts that prove the condition in the scope; None if none are found. Raises Undecided.

        It starts from those `in_use`, which cost nothing, and the `optional` ones, which it tries to do without.
        """
        conjuncts = list(dict.fromkeys([*in_use, *optional]))
        for _ in range(MAX_COUNTEREXAMPLES * self.budget.effort):
            if (core := self._find_core(scope, condition, conjuncts)) is not None:
                return self._drop_spare_conjuncts(scope, condition, conjuncts, core, added=conjuncts[len(in_use) :])
            clauses = self._exclude_counterexample(scope, condition, conjuncts)
            if not clauses:
                return None
            for cost, conjunct in clauses:
                self.costs[conjunct] = cost
                conjuncts.append(conjunct)
        return None

    def _find_core(self, scope: SmallScope, condition: Condition, conjuncts: list[Conjunct]) -> list[Conjunct] | None:
        """Return the conjuncts in an unsatisfiable core, or None if the scope has a counterexample."""
        self.budget.on_progress(f"choosing conjuncts for {condition.step}: {condition.text}")
        # A query gets the basic invariants only with a conjunct about the whole system, as later clauses will be.
        assumed = [*conjuncts, TRIVIAL_CONJUNCT] if SYSTEM in condition.holders else conjuncts
        given, goal, formulas = self.theory.build_query(condition, assumed)
        core = scope.find_unsat_core([*given, smt.not_(goal), *formulas])
        if core is None:
            return None
        return [conjunct for conjunct, formula in zip(conjuncts, formulas, strict=False) if formula in core]

    def _exclude_counterexample(self, scope: SmallScope, condition: Condition, tried: list[Conjunct]) -> list[Clause]:
        """Return the cheapest clauses that are false in the scope's counterexample, and neither `tried` nor dropped."""
        example, excluded = scope.extract_model(), {*self.dropped, *tried}
        families = self.families if SYSTEM in condition.holders else ()
        found: list[Clause] = []
        for family in families:
            found += islice(family.find_excluding(example, excluded), CLAUSES_PER_FAMILY)
        return sorted(dict.fromkeys(found), key=lambda clause: clause.cost)[:CLAUSES_PER_COUNTEREXAMPLE]

    def _drop_spare_conjuncts(
        self,
        scope: SmallScope,
        condition: Condition,
        conjuncts: list[Conjunct],
        core: list[Conjunct],
        added: list[Conjunct],
    ) -> tuple[Conjunct, ...]:
        """Return a core of the conjuncts after trying to do without each `added` one, the most expensive first."""
        for conjunct in sorted(added, key=lambda x: -self._cost_of(x)):
            others = [other for other in conjuncts if other is not conjunct]
            core_without = self._find_core(scope, condition, others) if conjunct in core else core
            if core_without is not None:
                conjuncts, core = others, core_without
        return tuple(core)

    def _cost_of(self, conjunct: Conjunct) -> float:
        return self.costs.get(conjunct, DOUBTFUL_TEMPLATE_COST if conjunct.doubtful else TEMPLATE_COST)
