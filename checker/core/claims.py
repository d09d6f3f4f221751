"""The papers' claims as properties, which `--property` and traces name by their ids."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from importlib import import_module

CLAIMS_PACKAGE = "precede.checker.paper_properties"
"""Defines the claims. It builds on this package, and is loaded by name when a claim is first looked up."""

Predicate = Callable[..., bool]


@dataclass(frozen=True)
class Claim:
    """A claim about the states, packets or local steps of some models (models/papers/README.md).

    `judge` is the predicate. Its parameter names select the kind of property: model, process, state, past; or model,
    packet, past; or model, process, before, event, after, past (see `PARAMETERS_BY_KIND`).
    """

    id: str
    models: tuple[str, ...]
    statement: str
    judge: Predicate


def load_claims() -> Mapping[str, Claim]:
    """Return all claims by their ids, such as C-KS-L1."""
    claims: Mapping[str, Claim] = import_module(CLAIMS_PACKAGE).CLAIMS
    return claims
