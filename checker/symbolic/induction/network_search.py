"""The invariant search for a model with buffers, relays or signals, guided by small counterexamples.

The candidates are the shortest clauses of each template family that no sample contradicts. There are thousands, too
many for Z3. So each condition is first checked for a few processes and messages (a small scope), and each
counterexample adds the simplest clauses that exclude it. Z3 then gets only the few clauses that matter.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import islice

from precede.proofs.answering import Undecided

from ..lifting import terms as f
from ..lifting.algorithm import ME, SENDER
from ..lifting.arrays import Situations
from ..lifting.small_scope import SmallScope
from . import atoms, entry_atoms
from .clauses import Clauses
from .clocks import d, k, t
from .conditions import SYSTEM, Condition
from .guesses import Fact, Guesses
from .network_conditions import NetworkConditions
from .search import ATTEMPTS, Search

SCOPES = ((3, range(4)), (4, range(-1, 4)))
"""The processes and integers of each scope. The second is used if conjuncts suffice only in the first."""
MOST_EXAMPLES = 60
"""The maximum number of counterexamples to one condition that are excluded."""
QUICK = 40_000
"""Z3's resource limit for a first attempt, with the conjuncts that are already in use."""
ANYTHING = Fact(SYSTEM, f.TRUE, "")


class NetworkSearch(Search):
    """Proves goals about one protocol. Candidates about one state or copy are generated only when needed."""

    def __init__(
        self, conditions: NetworkConditions, samples: Sequence[Situations], guesses: Callable[[], list[Guesses]],
        hints: Sequence[Fact], tick: Callable[[str], None], effort: int = 1, deadline: float | None = None,
    ) -> None:  # fmt: skip
        super().__init__(conditions, [], hints, tick, effort, deadline)

        def occurs(formula: f.Term) -> bool:
            return any(len(one.where((k, d, t), formula).situation) for one in samples)

        self.clauses: list[Clauses] = []
        families = entry_atoms.families if entry_atoms.has_own_fields(conditions) else atoms.families
        for family in families(conditions, occurs):
            tick("guessing facts about the whole system")
            self.clauses.append(Clauses(family, samples, conditions.under_load))
        self._guess: Callable[[], list[Guesses]] | None = guesses
        fixed = {ME: 1} if conditions.protocol.relays else {ME: 1, SENDER: 2}
        self._scopes = [SmallScope(*size, fixed, deadline) for size in SCOPES]
        self._costs: dict[Fact, float] = {}

    def gives_up(self) -> bool:
        """Return whether too much has failed to continue. A dropped clause counts little, as there are many."""
        unanswered = sum(reply.follows is None and key[-1] >= ATTEMPTS[-1] for key, reply in self._replies.items())
        return 3 * unanswered + sum(1 if fact.holder == SYSTEM else 4 for fact in self.lost) >= 30 * self.effort

    def _proof(self, condition: Condition, candidates: list[Fact]) -> tuple[Fact, ...] | None:
        if condition.goal is f.TRUE:
            return ()
        if condition in self._proofs and self.lost.keys().isdisjoint(self._proofs[condition]):
            return self._proofs[condition]
        self._proofs.pop(condition, None)
        found = next((facts for facts in self._attempts(condition, candidates) if facts is not None), None)
        if found is not None:
            self._proofs[condition] = found
        return found

    def _attempts(self, condition: Condition, candidates: list[Fact]) -> Iterator[tuple[Fact, ...] | None]:
        """Yield the result of each way to prove the condition, cheapest first."""
        kept = condition.keeps
        if kept is None or kept.holder == SYSTEM:
            clauses = tuple(x for x in self._settled(condition) if x.holder == SYSTEM)
            for facts in (tuple(x for x in clauses if x == kept), clauses):
                follows, used = self._ask(condition, facts, 0, QUICK)
                yield tuple(facts[i] for i in used) if follows else None
            yield self._with_clauses(condition, ())
        if self._guess:
            self.guesses, self._guess = self._guess(), None
        local = [x for x in dict.fromkeys([*self.candidates(), *candidates]) if x.holder in condition.holders]
        if kept is None:
            yield self._from(condition, local, ATTEMPTS[:1])
        elif kept.holder != SYSTEM:
            yield self._from(condition, local, ATTEMPTS)
        if local or (kept and kept.holder != SYSTEM):
            yield self._with_clauses(condition, local)
        if kept is None:
            yield self._from(condition, local, ATTEMPTS)

    def _settled(self, condition: Condition) -> list[Fact]:
        """Return the conjuncts that other proofs already use."""
        used = dict.fromkeys(x for facts in self._proofs.values() for x in facts)
        return [x for x in used if x not in self.lost and x.holder in condition.holders]

    def _with_clauses(self, condition: Condition, local: Sequence[Fact]) -> tuple[Fact, ...] | None:
        for size, scope in enumerate(self._scopes):
            scope.begin()
            try:
                facts = self._needed(scope, condition, local)
            except Undecided:
                return None
            if facts is None:
                return None
            for seed, work in enumerate(ATTEMPTS[: 3 + size]):
                if (follows := self._ask(condition, facts, seed, work).follows) is not None:
                    break
            if follows:
                return facts
        return None

    def _needed(self, scope: SmallScope, condition: Condition, local: Sequence[Fact]) -> tuple[Fact, ...] | None:
        """Return a few conjuncts that prove the condition in the small scope; None if all together do not."""
        usable = SYSTEM in condition.holders

        def enough(facts: Sequence[Fact]) -> list[Fact] | None:
            self.tick(f"choosing facts for {condition.step}: {condition.text}")
            given, goal, known = self.conditions.question(condition, [*facts, *[ANYTHING] * usable])
            conflict = scope.conflict([*given, f.not_(goal), *known])
            return None if conflict is None else [x for x, term in zip(facts, known, strict=False) if term in conflict]

        old = [x for x in self._settled(condition) if x in local or x.holder == SYSTEM]
        facts = list(dict.fromkeys([*old, *local]))
        for _ in range(MOST_EXAMPLES * self.effort):
            if (used := enough(facts)) is not None:
                break
            example, excluded = scope.example(), {*self.lost, *facts}
            found = [pair for one in self.clauses if usable for pair in islice(one.against(example, excluded), 3)]
            if not found:
                return None
            for cost, fact in sorted(dict.fromkeys(found), key=lambda pair: pair[0])[:5]:
                self._costs[fact] = cost
                facts.append(fact)
        if used is None:
            return None
        for fact in sorted(facts[len(old) :], key=lambda x: -self._costs.get(x, 3 + 9 * x.doubtful)):
            others = [x for x in facts if x is not fact]
            if (fewer := enough(others) if fact in used else used) is not None:
                facts, used = others, fewer
        return tuple(used)
