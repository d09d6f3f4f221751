"""The rules that derive a registry row's verdict from the outcomes of its evidence, whatever the row expects.

For a claim, all outcomes count. For a reading, those count that are about the properties which the paper claims
(`Model.claims`), about claims by id, or proved by Z3. In this order:

1. `refuted`: some run violates one of them, or Z3 refutes it. But the verdict is `open` if we did not read the
   paper or reconstructed the algorithm, because the failure may then be ours.
2. `proved`: Z3 proves all that it was given (at least one), for any number of processes and messages.
3. `no effect`: the reading makes the same deliveries (and asserts the same facts) as the default reading, in all
   runs within the bound.
4. `holds up to`: at least one was checked, and no run within the bound violates any; or a figure was measured in
   all runs.
5. `open`: anything else.

A random search (`seek`, random walks) that finds nothing is ignored. An *aspect*, such as causal order, groups
properties for a verdict of its own.
"""

from collections.abc import Iterable
from typing import NamedTuple

from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, MINIMALITY, NO_NEEDLESS_DELAY
from .rows import ASPECTS, Evidence, RegistryRow, find_model
from .sources import is_second_hand

VERDICTS = ("proved", "holds up to", "refuted", "no effect", "open")
NEGATIVE_OUTCOMES = ("violated", "refuted")
EXHAUSTIVE_OUTCOMES = ("holds", "measured")
VERDICT_BY_OUTCOME = dict.fromkeys(NEGATIVE_OUTCOMES, "refuted") | dict.fromkeys(EXHAUSTIVE_OUTCOMES, "holds up to")
VERDICT_BY_OUTCOME["proved"] = "proved"

ASPECT_BY_NAME = {
    CAUSAL_ORDER.name: "causal order",
    DELIVERY.name: "delivery",
    INTEGRITY.name: "delivery",
    MINIMALITY.name: "exactness",
    NO_NEEDLESS_DELAY.name: "false waits",
    "facts": "exactness",
    "state facts": "exactness",
    "units": "size bound",
    "bytes": "size bound",
}
ASPECT_BY_PREFIX = {
    "C-KS-T4": "causal order",
    "C-KS-T5": "delivery",
    "C-KS-T7": "exactness",
    **dict.fromkeys(("C-KS-S1", "C-KS-S2", "C-KS-S3", "C-KS-S4"), "size bound"),
    "C-J-T1": "causal order",
    "C-J-T2": "delivery",
    "C-J-R3": "exactness",
    "C-J-B": "size bound",
    "C-GK-T1": "causal order",
    "C-GK-LIVE": "delivery",
    "C-GK-SZ": "size bound",
    "C-SA-T4": "causal order",
    "C-SA-T6": "delivery",
    "C-SA-SZ": "size bound",
    "C-SA-DLY": "false waits",
}
"""The aspect that a claim is about, by the prefix of its id."""


class Observation(NamedTuple):
    """One outcome as input to the rules. `is_search` marks a random search, which cannot show that a property holds."""

    name: str  # the property or claim, or the quantity that was compared or measured
    engine: str  # the command that gave the outcome, such as "check" or "prove"
    verdict: str  # the outcome, such as "holds", "violated" or "same"
    aspect: str | None = None  # given if the name does not imply it
    is_search: bool = False

    @property
    def is_inconclusive(self) -> bool:
        """Whether this is a random search that found nothing."""
        return self.is_search and self.verdict == "incomplete"


def make_observation(evidence: Evidence, name: str, verdict: str) -> Observation:
    """Build the observation for one property or claim of a piece of evidence."""
    return Observation(name, evidence.engine, verdict, evidence.asks.get(name), evidence.is_search)


def derive_verdict(row: RegistryRow, observations: Iterable[Observation]) -> str:
    """Derive the verdict on a row from the observations of its deciding evidence."""
    observations = [each for each in observations if is_relevant(row, each) and not each.is_inconclusive]
    verdicts = {observation.verdict for observation in observations}
    if verdicts & set(NEGATIVE_OUTCOMES):
        return "open" if is_second_hand(row) else "refuted"
    if {observation.verdict for observation in observations if observation.engine == "prove"} == {"proved"}:
        return "proved"
    if not row.is_claim and _has_no_effect(observations):
        return "no effect"
    return "holds up to" if _holds_within_bound(row, observations) else "open"


def _holds_within_bound(row: RegistryRow, observations: list[Observation]) -> bool:
    """Return whether all searches were exhaustive; or, for a claim, whether all comparisons found no difference."""
    searched = {observation.verdict for observation in observations if observation.engine != "prove"}
    searched -= {"not applicable", "same", "differs"}
    if searched and searched <= set(EXHAUSTIVE_OUTCOMES):
        return True
    compared = {observation.verdict for observation in observations} & {"same", "differs"}
    return row.is_claim and compared == {"same"}


def _has_no_effect(observations: list[Observation]) -> bool:
    """Return whether the reading gives the same deliveries (or behaviours) and facts as the default."""
    compared = {o.name: o.verdict for o in observations if o.engine in ("compare", "behaviour")}
    kinds = [compared[name] for name in ("deliveries", "behaviour", "facts", "state facts") if name in compared]
    return bool(compared.keys() & {"deliveries", "behaviour"}) and set(kinds) == {"same"}


def is_relevant(row: RegistryRow, observation: Observation) -> bool:
    """Return whether an observation counts towards the verdict on the row."""
    if observation.engine in ("compare", "behaviour"):
        return True
    if row.claimed is not None:  # the row lists the properties that decide it
        return observation.name in row.claimed
    if row.is_claim or observation.engine == "sizes":
        return True
    is_built_in_property = observation.name in ASPECT_BY_NAME
    return not is_built_in_property or observation.name in find_model(row.about).claims


def derive_aspect_verdicts(observations: Iterable[Observation]) -> dict[str, str | None]:
    """Return the verdict on each aspect: refuted before open before proved before holds up to; None if unchecked."""
    observations = list(observations)
    conclusive = _verdicts_by_aspect(observation for observation in observations if not observation.is_inconclusive)
    attempted = _verdicts_by_aspect(observations)
    order = ("refuted", "open", "proved", "holds up to")
    # An aspect for which only a random search ran, without a finding, is open.
    return {aspect: min(conclusive[aspect] or attempted[aspect], key=order.index, default=None) for aspect in ASPECTS}


def _verdicts_by_aspect(observations: Iterable[Observation]) -> dict[str, set[str]]:
    found: dict[str, set[str]] = {aspect: set() for aspect in ASPECTS}
    for observation in observations:
        aspect = observation.aspect or aspect_of(observation.name)
        if aspect is not None and observation.verdict not in ("same", "differs", "not applicable"):
            found[aspect].add(VERDICT_BY_OUTCOME.get(observation.verdict, "open"))
    return found


def aspect_of(name: str) -> str | None:
    """Return the aspect (causal order, delivery, ...) that a property or claim is about; None if there is none."""
    if name in ASPECT_BY_NAME:
        return ASPECT_BY_NAME[name]
    return next((aspect for prefix, aspect in ASPECT_BY_PREFIX.items() if name.startswith(prefix)), None)
