"""Says which problems the prover accepts, and which formulas an invariant must contain to prove a property.

A built-in property such as CausalOrder follows from conditions that the theory generates. Other properties are
statements about every state or every packet, and are proved by making them conjuncts. This module translates those from
Python: a user's own property, a hint, and Minimality.

The theory for orders weaker than causal order describes causal pasts with SMT functions of its own. So a translation is
either for that theory or for all others (`is_weak_order`).
"""

from collections.abc import Sequence
from typing import NamedTuple

from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import read_declarations
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import (
    AGREEMENT,
    CAUSAL_ORDER,
    DELIVERY,
    FIFO_ORDER,
    INTEGRITY,
    MINIMALITY,
    NO_NEEDLESS_DELAY,
    SEND_PROGRESS,
)
from precede.checker.support.errors import UsageError
from precede.models import Model
from .symexec.errors import Unsupported
from .symexec.translation.algorithm import SymbolicAlgorithm
from .symexec.translation.handlers import SymbolicProtocol
from .theories.theory import Conjunct, Theory, has_only_built_in_goals
from .theories.user_properties import minimality_conjuncts, translate_property
from .theories.weak_order.conditions import WeakConditions
from .theories.weak_order.user_properties import WeakPastArgument

PROVABLE = tuple(
    record.name
    for record in (
        CAUSAL_ORDER,
        DELIVERY,
        INTEGRITY,
        NO_NEEDLESS_DELAY,
        MINIMALITY,
        AGREEMENT,
        FIFO_ORDER,
        SEND_PROGRESS,
    )
)


def list_goals(problem: Problem) -> list[str]:
    """Return the names of the properties to prove. SendProgress may count although it is not among `properties`."""
    implied = [SEND_PROGRESS.name] if problem.checks_senders else []
    return list(dict.fromkeys([*map(property_name, problem.properties), *implied]))


def find_send_limit(problem: Problem) -> int | None:
    """Return the most sends that the model's class is made for. SendProgress demands no further ones."""
    return read_declarations(problem.calls.model).get("sends")


def require_provable(problem: Problem) -> None:
    """Raise UsageError if the problem has faults, destinations or built-in properties that no theory covers."""
    bounds = problem.bounds
    if bounds.duplicates or bounds.losses or bounds.restarts:
        raise UsageError("a proof covers no faults other than crashes: use `precede check`")
    if bounds.groups or problem.scenario:
        raise UsageError("a proof covers no groups or scenarios: use `precede check`")
    if bounds.self_addressed != "forbidden":
        _require_provable_with_self(problem)
    for name in problem.properties:
        if isinstance(name, str) and name not in PROVABLE:
            raise UsageError(f"{name} cannot be proved: choose among {', '.join(PROVABLE)} with --property")
    if problem.calls.model.semantic and MINIMALITY.name in problem.properties:
        raise UsageError("Minimality cannot be proved under semantic order: name other properties with --property")


def _require_provable_with_self(problem: Problem) -> None:
    bounds = problem.bounds
    for applies, what in (
        (bounds.crashes, "crashes"),
        (problem.calls.model.semantic, "a semantic order"),
        (not has_only_built_in_goals(problem.properties), "Minimality or a property of your own"),
        (bounds.channel == "rendezvous", "a rendezvous"),
        # A copy that is received in its send may overtake, so such a run is not one of the runs of `network`.
        (bounds.self_addressed == "at-send" and bounds.channel != "unordered", "FIFO channels"),
    ):
        if applies:
            raise UsageError(f"no proof covers --self {bounds.self_addressed} with {what}: use `precede check`")


class Requirements(NamedTuple):
    """The statements that were written in Python, as conjuncts."""

    conjuncts: dict[str, list[Conjunct]]
    """By name, the conjuncts of each user's property, of each hint, and of Minimality."""
    hints: list[Conjunct]
    """Those of the user's properties and hints. The proof of any property may try them as candidates."""
    is_weak_order: bool
    """Whether they describe causal pasts with the functions of the weak-order theory."""

    def has(self, conjunct: Conjunct) -> bool:
        """Return whether the conjunct is one of these, and so was not guessed."""
        return any(conjunct in some for some in self.conjuncts.values())

    def fits(self, theory: Theory) -> bool:
        """Return whether the conjuncts use the functions of this theory."""
        return self.is_weak_order == isinstance(theory, WeakConditions)


def translate_requirements(
    problem: Problem, hints: Sequence[UserProperty], encoding: SymbolicAlgorithm | SymbolicProtocol, is_weak_order: bool
) -> Requirements:
    """Translate the problem's properties and the hints; `encoding` is the model as formulas. Raises Unsupported."""
    model = problem.calls.loaded.model
    written = [item for item in (*problem.properties, *hints) if not isinstance(item, str)]
    if written and problem.bounds.self_addressed != "forbidden":  # there the counters of a past mean something else
        raise UsageError("no proof with messages to oneself takes a hint or a property of your own")
    conjuncts = {item.name: [translate_user_property(item, model, encoding, is_weak_order)] for item in written}
    candidates = [conjunct for (conjunct,) in conjuncts.values()]
    if MINIMALITY.name in problem.properties and problem.calls.has_facts():
        conjuncts[MINIMALITY.name] = minimality_conjuncts(model, encoding)
    return Requirements(conjuncts, candidates, is_weak_order)


def translate_user_property(
    item: UserProperty, model: Model, encoding: SymbolicAlgorithm | SymbolicProtocol, is_weak_order: bool
) -> Conjunct:
    """Translate one property or hint, for the weak-order theory or for any other. Raises Unsupported."""
    try:
        return translate_property(item, model, encoding, WeakPastArgument(model) if is_weak_order else None)
    except Unsupported as error:
        error.is_in_property = True
        raise
