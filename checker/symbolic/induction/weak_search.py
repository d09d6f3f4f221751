"""The invariant search that does not assume causal order: under semantic order, or for a weaker property.

It first picks a proof plan, which says for which messages a copy waits, and then runs the usual Houdini search.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from precede.models import Packet

from ...history import Past
from ...properties import name_of
from ...question import Question
from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEPENDS_ON, ME, STATE, Algorithm
from ..lifting.evaluation import World
from ..lifting.tla_text import Writer, variables_of
from .conditions import Condition
from .guesses import Fact, Guesses
from .meanings import slots
from .search import Search
from .weak_conditions import Plan, WeakConditions
from .weak_meanings import Templates, about_dependencies
from .weak_samples import WeakSamples
from .weak_worlds import Points, Worlds

MOST_PLANS = 4
"""The number of plans that fit the samples and are compared by their candidates."""
OLDEST = "an older copy of a channel waits for no more than a younger one, so FIFO channels deliver in order"
OUTSTANDING = 'a message is "outstanding" at d until it is known to be delivered there, or a message to d waits for it'


def needs_order(question: Question) -> bool:
    """Return whether to prove CausalOrder too: not if a direct model does not claim it and others are requested."""
    model = question.calls.model
    named = {*model.claims, *question.properties}
    return not model.direct or question.properties == model.claims or bool(named & {"CausalOrder", "Minimality"})


class WeakSearch(Search):
    """A search that follows the `plan` under which the most stored values match a template exactly."""

    def __init__(
        self, question: Question, algorithm: Algorithm, samples: WeakSamples, hints: Sequence[Fact],
        tick: Callable[[str], None], effort: int = 1, deadline: float | None = None,
    ) -> None:  # fmt: skip
        self.algorithm, self.bounds = algorithm, question.bounds
        stored = [*slots(algorithm.state, STATE, STATE), *slots(algorithm.control, CONTROL, CONTROL)]

        def guessed(plan: Plan) -> tuple[Plan, dict[str, list[World]], list[Guesses]]:
            worlds, load = samples.worlds_for(plan.barriers), self.bounds.dests
            found = [Guesses(x, worlds[x.holder], load, tick, Templates(x, plan, algorithm.semantic)) for x in stored]
            return plan, worlds, found

        options = map(guessed, samples.plans(algorithm, self.bounds.channel)[:MOST_PLANS])
        self.plan, worlds, guesses = max(options, key=lambda one: _exact_meanings(one[2]))
        used, barriers = [one.slot for one in guesses if one.values.any()], self.plan.barriers
        self._ties = [
            [fact for fact in facts if all(world.value(fact.formula) for world in worlds[fact.holder])]
            for facts in (about_dependencies(algorithm, barriers, used) if algorithm.semantic else ())
        ]
        self._explored = Worlds(Points(question.calls, algorithm, self.bounds.processes), barriers)
        conditions = WeakConditions(algorithm, self.bounds, self.plan, list(map(name_of, question.properties)))
        super().__init__(conditions, guesses, hints, tick, effort, deadline)

    def candidates(self) -> list[Fact]:
        """Return the strongest candidates that hold in the samples and have not been dropped."""
        ties = ([fact for fact in facts if fact not in self.lost] for facts in self._ties)
        return [*super().candidates(), *(facts[0] for facts in ties if facts)]

    def _from(self, condition: Condition, candidates: list[Fact], works: Sequence[int]) -> tuple[Fact, ...] | None:
        """Try a few more seeds than usual: on two nested logs, Z3 answers quickly or not at all."""
        return super()._from(condition, candidates, (*works, *list(works[2:3]) * 3))

    def worlds(
        self, state: tuple[int, Any, Past] | None = None, copy: tuple[Packet, Past] | None = None
    ) -> list[World]:
        """Build the interpretation of a process, or those of a copy, in a run within the bound."""
        if state is not None:
            return [self._explored.of_state(*state)]
        assert copy is not None
        return [self._explored.of_copy(copy[0], sent) for sent in self._explored.points.sends_of(*copy)]

    def lemmas(self) -> list[str]:
        """Return the arguments of the plan that are not mechanised."""
        return [OLDEST] * (self.plan.in_order == "channel" and self.bounds.channel == "fifo" and bool(self.plan.waits))

    def notes(self) -> dict[str, str]:
        """Return explanations of the special terms in the conjuncts."""
        send, internal, at_sender, at_receiver = self.plan.barriers
        roots = {path: (name, shape) for name, (_, path, shape) in variables_of(self.algorithm.state).items()}
        events = []
        for name, test in (("send", send), ("internal event", internal)):
            words = Writer(roots, {ME: "i", DEPENDS_ON: "depends_on"}, "", ()).definition("", test).split()[1:]
            if test is not f.FALSE:
                events.append(f"each {name}" + f" of a process i with {' '.join(words)}" * (test is not f.TRUE))
        own = "; so is its own message" + ("" if at_receiver else ", at its sender")
        awaited = f'the messages in the causal past of a known barrier are "awaited"{own * at_sender}'
        return {"awaited": f"{awaited}\n  a barrier is {', and '.join(events)}", "outstanding": OUTSTANDING}


def _exact_meanings(guesses: Sequence[Guesses]) -> int:
    facts = (one.strongest(()) for one in guesses)
    return sum(all(fact.template and fact.template.op == "=" for fact in some) for some in facts if some)
