"""The papers' claims as properties, which `--property C-KS-L1` and traces name by their ids.

The claims are defined in a higher layer; this module has only their type, and the lookup by id.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from importlib import import_module

from precede.checker.support.errors import UsageError
from precede.models import Model
from precede.models.catalog import CATALOG
from .bounds import Bounds

CLAIMS_PACKAGE = "precede.checker.papers.properties"
"""Defines the claims. It builds on this package, and is loaded by name when a claim is first looked up."""
PROMISES_MODULE = "precede.checker.papers.promises"
ID_PREFIX = "C-"
PAPER = "paper"
"""The name that stands for all that a model's paper promises."""

Predicate = Callable[..., bool]


@dataclass(frozen=True)
class Claim:
    """A claim about the states, packets or local steps of the built-in `models`, with its `statement` in words.

    `judge` is the predicate. The names of its parameters select what it is evaluated on:

    - each state of a process: model, process, state, past (the causal past);
    - each packet: model, packet, past;
    - each step of a process: model, process, before, event, after, past.
    """

    id: str
    models: tuple[str, ...]
    statement: str
    judge: Predicate


def load_claims() -> Mapping[str, Claim]:
    """Return all claims by their ids, such as C-KS-L1."""
    claims: Mapping[str, Claim] = import_module(CLAIMS_PACKAGE).CLAIMS
    return claims


def find_claim(id: str) -> Claim | None:
    """Return the claim with this id, in any case of letters; None if there is none.

    Only a name that looks like an id loads the claims, so a check of other properties imports nothing of the papers.
    """
    if not id.upper().startswith(ID_PREFIX):
        return None
    return next((claim for claim in load_claims().values() if claim.id.lower() == id.lower()), None)


def find_original(model: Model) -> str:
    """Return the name of the built-in model that `model` is, extends or was copied from. Raises UsageError if none.

    A copy is known by its `title`, or else by its `source`, which stands for the first model that cites it.
    """
    for base in type(model).__mro__:
        for attribute in ("title", "source"):
            for name, cls in CATALOG.items():
                if vars(base).get(attribute) == getattr(cls, attribute):
                    return name
    raise UsageError(
        f"--property {PAPER} needs a built-in model, a subclass of one, or a copy of its full file with its `source`: "
        "the lemmas read that model's variables, and a one-page model has others. For those of KS and Jang, use "
        "--property Minimality"
    )


def list_promises(model: Model) -> dict[str, str]:
    """Return the ids of the true claims of a model's paper, each with the paper's statement. Raises UsageError."""
    promises: dict[str, str] = import_module(PROMISES_MODULE).list_promises(find_original(model), model)
    return promises


def list_exemptions(model: Model, bounds: Bounds) -> dict[str, str]:
    """Return those of `list_promises` that do not apply in these bounds, each with what it assumes."""
    exemptions: dict[str, str] = import_module(PROMISES_MODULE).list_exemptions(find_original(model), model, bounds)
    return exemptions


def refuse_paper(properties: Sequence[object], reason: str) -> None:
    """Raise UsageError if the properties include `PAPER`."""
    if PAPER in properties:
        raise UsageError(f"--property {PAPER} is for `precede check`: {reason}")
