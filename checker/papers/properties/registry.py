"""The registry of the papers' claims: the decorator `claim` stores each predicate in `CLAIMS` under its id."""

from collections.abc import Callable, Iterator
from typing import Any

from precede.checker.core.claims import Claim, Predicate
from precede.models import Step

CLAIMS: dict[str, Claim] = {}


def claim(id: str, *models: str, statement: str) -> Callable[[Predicate], Predicate]:
    """Register the decorated function as the claim `id` about `models` (names in the catalog)."""

    def register(predicate: Predicate) -> Predicate:
        assert id not in CLAIMS, id
        CLAIMS[id] = Claim(id, models, statement, predicate)
        return predicate

    return register


def claims_about(*models: str) -> Callable[[str, str], Callable[[Predicate], Predicate]]:
    """Return a shorthand for `claim` about these models, which takes only the id and the statement."""
    return lambda id, statement: claim(id, *models, statement=statement)


ks_claim, jang_claim, gk_claim, sa_claim = map(claims_about, ("ks", "jang", "gk", "sa"))
"""Decorators for the claims about the four built-in models whose papers we read."""


def iter_steps(steps: Any) -> Iterator[Step]:
    """For predicates that call a model: yield the alternatives in its result, which is None, one `Step`, or several."""
    yield from [steps] if isinstance(steps, Step) else steps or ()
