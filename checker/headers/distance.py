"""Compares the headers of a model with those of the optimal algorithm, on every packet within a bound.

The optimum carries the *required facts* "process d must still get message m" of Kshemkalyani and Singhal; `precede
minimal ks` lets Z3 confirm that exactly these are necessary. They depend only on the causal past of the send. The model
is measured in *header entries* (`Shape.count_entries`), since a non-zero counter or a member of a set states one such
fact.
"""

from collections.abc import Callable
from dataclasses import dataclass
from statistics import fmean
from typing import NamedTuple

from precede.checker.core.causal_past import Past, Sent, required_on_copy
from precede.checker.core.identity import freeze
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH
from precede.checker.core.properties import UserProperty
from precede.checker.core.result import Result
from precede.checker.core.semantics import Run
from precede.models import Fact, Packet
from .refutation import Tester, describe_steps, find_failure

PROPERTY = "excess"


class Size(NamedTuple):
    """The entries or facts of a packet, over all distinct packets."""

    mean: float
    most: int


class _Counts(NamedTuple):
    """The entries of one packet, its entries without the removable parts, and its required facts."""

    carried: int
    reduced: int
    required: int


@dataclass(frozen=True)
class Excess:
    """A packet with the most entries beyond its required facts, and the steps of a shortest run that transmits it."""

    packet: Packet
    entries: int
    required: frozenset[Fact]
    steps: tuple[str, ...]


@dataclass(frozen=True)
class Distance:
    """The sizes of so many `packets`: as they are, without the parts that are not needed, and at the optimum."""

    packets: int
    is_complete: bool
    carried: Size
    reduced: Size
    required: Size
    excess: Excess | None


def measure_distance(
    tester: Tester, count_entries: Callable[[Packet], int], count_reduced: Callable[[Packet], int]
) -> Distance | None:
    """Measure each distinct pair of a packet and its causal past; return None if there is no packet."""
    sizes: dict[object, _Counts] = {}

    def record(packet: Packet, past: Past) -> bool:
        """Measure a packet. The search calls this as a property, which always holds."""
        facts = _list_required(packet, past)
        sizes[freeze(packet), past] = _Counts(count_entries(packet), count_reduced(packet), len(facts))
        return True

    is_complete = _visit_packets(tester, record).complete
    if not sizes:
        return None
    carried, reduced, required = (Size(fmean(column), max(column)) for column in zip(*sizes.values(), strict=True))
    largest = max(counts.carried - counts.required for counts in sizes.values())
    excess = _find_excess(tester, count_entries, largest) if largest > 0 else None
    return Distance(len(sizes), is_complete, carried, reduced, required, excess)


def _find_excess(tester: Tester, count_entries: Callable[[Packet], int], largest: int) -> Excess | None:
    """Find the run as the counterexample to the property that every packet has a smaller excess."""

    def is_smaller(packet: Packet, past: Past) -> bool:
        return count_entries(packet) - len(_list_required(packet, past)) < largest

    failure = find_failure(_visit_packets(tester, is_smaller), [PROPERTY])
    if failure is None:
        return None
    run = Run(ModelCalls(tester.original, failure.bounds), failure.bounds)
    transmitted = [transit for event in failure.schedule for transit in run.take(event).transmitted]
    copies = ((t.packet, t.sent.past) for t in transmitted if t.sent and isinstance(t.packet, Packet))
    packet, past = next(copy for copy in copies if not is_smaller(*copy))
    steps = describe_steps(tester.original, failure.bounds, failure.schedule)
    return Excess(packet, count_entries(packet), _list_required(packet, past), steps)


def _visit_packets(tester: Tester, predicate: Callable[..., bool]) -> Result:
    item = UserProperty(PROPERTY, "packet", frozenset({"packet", "past"}), predicate)
    return tester.search(tester.original, tester.bounds, [item], tester.max_states, STATE_SEARCH)


def _list_required(packet: Packet, past: Past) -> frozenset[Fact]:
    return required_on_copy(Sent(packet.message, past), packet.to)
