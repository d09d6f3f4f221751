"""What `--property paper` checks: the properties that the registry records as true of a paper's algorithm."""

from itertools import pairwise

from precede.checker.core.bounds import Bounds
from precede.models import Model
from precede.models.catalog import CATALOG
from .loader import load_registry
from .properties import CLAIMS
from .rows import Evidence

TRUE_VERDICTS = ("proved", "holds up to")
IMPLIED = {
    "CausalOrder": ("C-KS-T4", "C-KS-FP"),
    "Minimality": (
        "C-KS-T3", "C-KS-T3-msg", "C-KS-C1", "C-KS-T6", "C-KS-T6-msg", "C-KS-T7", "C-KS-T7-msg", "C-J-R2-2", "C-J-R2-3",
        "C-J-R2-4", "C-J-R2-5", "C-J-R3", "C-J-R3-msg",
    ),
}  # fmt: skip
"""The claims that follow from a built-in property, which is much faster to check."""
ABOUT_THE_TEXT = ("C-GK-P1", "C-GK-D45", "C-GK-DS", "C-GK-FC-pairs", "C-J-R2", "C-J-F3-per-tuple", "C-J-F3-per-sender")
"""Claims about a paper's definitions, its count of bytes, or which of its steps does what. They bind no variant."""
OWN_STATEMENTS = {"C-SA-SZ-state": "Section 3: a process allows at most K non-zero entries in its matrix"}
"""For the properties that say more than the statement of their row."""


def list_promises(name: str, model: Model) -> dict[str, str]:
    """Return the properties that the paper of the built-in model `name` promises, each with the paper's statement.

    `model` is that model or one derived from it. Its readings select among the claims that depend on one.
    """
    letters = {id: field.default for id, (field, _) in CATALOG[name].readings().items()}
    letters |= {id: getattr(model, field.name) for id, (field, _) in model.readings().items()}
    readings = {f"{id}{letter}" for id, letter in letters.items()}
    omitted = {*ABOUT_THE_TEXT, *(id for claimed in CATALOG[name].claims for id in IMPLIED.get(claimed, ()))}
    promises: dict[str, str] = {}
    for row in load_registry("claims_*.toml"):  # the readings would take four times as long to parse
        if row.about != name or row.verdict not in TRUE_VERDICTS:
            continue
        for evidence in row.evidence:
            for id, expected in evidence.expect.items():
                # One run may also check the properties of other rows, which have their own statements.
                is_own = id in CLAIMS and f"{id}-".startswith(f"{row.id}-")
                if is_own and expected.verdict == "holds" and id not in omitted and _applies(evidence, name, readings):
                    promises[id] = OWN_STATEMENTS.get(id, row.statement)
    return promises


def list_exemptions(name: str, model: Model, bounds: Bounds) -> dict[str, str]:
    """Return the promises whose assumptions these bounds or the model's parameters break, each with the assumption."""
    n = bounds.processes
    if name == "sa" and 0 < getattr(model, "K", 0) < n - 1:
        return dict.fromkeys(("C-SA-SZ", "C-SA-SZ-state"), "K >= n - 1")
    if name == "jang" and bounds.self_addressed != "forbidden":
        return dict.fromkeys(("C-J-B1-nonempty", "C-J-B1-msg"), "that no process sends to itself")
    return {}


def _applies(evidence: Evidence, name: str, readings: set[str]) -> bool:
    """Return whether the evidence is a check of this model that needs none but these readings."""
    words = evidence.arguments
    needed = {value for flag, value in pairwise(words) if flag == "--reading"}
    return evidence.engine == "check" and words[0] == name and needed <= readings
