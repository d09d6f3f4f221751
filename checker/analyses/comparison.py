"""Compares two algorithms over all runs that both allow: their deliveries, stored information and packet sizes.

The two *sides*, "a" and "b", run in lockstep as one model (product_model.py). Four *measures* are compared: the bytes,
units and facts of a copy (the packet to one destination), and the facts of a process state. Units are those of the
algorithm's paper, and a fact says "process d must still get message m". The entry point is `compare_models`.

The comparison is an ordinary model check of that model. `Recorder` states each kind of difference as a property, such
as "no more bytes in a", so that a counterexample is a shortest run in which side a has the larger packet.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.packet_sizes import estimate_header, measure_packet
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.result import Result, Schedule
from precede.checker.core.semantics import Run
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.data import COMPARE_SOURCE
from precede.checker.search.dispatch import model_check
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import Progress
from precede.models import Fact, Packet
from .product_model import SIDES, Diverged, Pair, ProductModel, project_packet

PACKET_MEASURES = ("facts", "units", "bytes")
STATE_FACTS = "state facts"
DELIVERIES = "deliveries"
CHANNELS_BY_STRENGTH = ("unordered", "fifo-arrival", "fifo", "fifo-delivery", "rendezvous")


@dataclass(frozen=True)
class Difference:
    """The cases in which one algorithm has more than the other.

    `cases` is their number, or None if it is not known. `schedule` is a shortest run to one, and `explanation` says
    what differs at its end; they are None and empty if there is no such case.
    """

    cases: int | None
    schedule: Schedule | None
    explanation: str


class NamedDifference(NamedTuple):
    """A difference in a measure, or in the deliveries, with the side that has more."""

    measure: str
    side: str
    difference: Difference


@dataclass(frozen=True)
class MeasureComparison:
    """One measure compared over `count` copies or local states.

    `equal` counts the cases in which both algorithms agree, and `means` has the mean of each. Counts are None if they
    might include unreachable states.
    """

    count: int | None
    equal: int | None
    means: tuple[float, float] | None
    more: dict[str, Difference]
    """For each side, the cases in which it has more: a fact that the other lacks, or a larger size."""


@dataclass(frozen=True)
class Comparison:
    """The comparison of two algorithms at a bound. `copies` counts the distinct packets in joint runs.

    Equal packets count separately if their *causal pasts*, the sends that have influenced them, differ.
    """

    calls: ModelCalls
    """Calls of the combined model, for recording traces."""
    copies: int
    exclusive_deliveries: dict[str, Difference]
    """For each side, the deliveries that only it allows.

    They are counted only on unordered channels. On ordered ones the engine also tries packets that the channel holds
    back.
    """
    measures: dict[str, MeasureComparison | None]
    """The comparisons of facts, state facts, units and bytes; None if a model states no facts."""
    distinct_states: int | None
    stopped: str | None
    """Why the search ended early; None if it did not."""
    seconds: float
    delivers: bool = True
    """Whether either algorithm delivered a message in any run."""
    estimated: frozenset[str] = frozenset()
    """The sizes that one of the two does not declare, and that are therefore estimated for both."""

    @property
    def complete(self) -> bool:
        """Whether all joint runs within the bound were explored."""
        return self.stopped is None

    def differences(self) -> list[NamedDifference]:
        """Return the differences that have a run."""
        by_measure = {DELIVERIES: self.exclusive_deliveries}
        by_measure |= {measure: compared.more for measure, compared in self.measures.items() if compared}
        found = [NamedDifference(measure, side, more[side]) for measure, more in by_measure.items() for side in SIDES]
        return [each for each in found if each.difference.schedule is not None]

    def first_difference(self) -> NamedDifference | None:
        """Return the most important difference: deliveries before facts before sizes, then the shorter run."""
        found = self.differences()
        most_important = (each for each in found if each.measure == found[0].measure)
        return min(most_important, key=lambda each: len(each.difference.schedule or ()), default=None)


def compare_models(
    a: LoadedModel,
    b: LoadedModel,
    bounds: Bounds,
    *,
    limits: Limits | None = None,
    on_progress: Callable[[Progress], None] | None = None,
) -> Comparison:
    """Explore all joint runs of two models within the bounds, and compare deliveries, facts and sizes.

    Raises UsageError if the two cannot run side by side, and ModelError if one of them fails.
    """
    _require_comparable(a, b, bounds)
    calls = build_product_calls(a, b, bounds)
    recorder = Recorder(calls)
    problem = Problem(calls, bounds, recorder.build_properties(), search=STATE_SEARCH, limits=limits)
    return recorder.build_comparison(model_check(problem, on_progress))


def common_load(*models: LoadedModel) -> str:
    """Return the widest load (unicast, broadcast or multicast) that all models support, or raise UsageError."""
    made_for = {loaded.model.load: loaded.name for loaded in models}
    if {"unicast", "broadcast"} <= set(made_for):
        conflict = " and ".join(f"{made_for[load]} is made for {load}" for load in ("unicast", "broadcast"))
        raise UsageError(f"{conflict}: choose --dests")
    return next((load for load in made_for if load != "multicast"), "multicast")


def common_channel(*models: LoadedModel) -> str:
    """Return the weakest channel type that satisfies the assumptions of all models."""
    return max((loaded.model.channel for loaded in models), key=CHANNELS_BY_STRENGTH.index)


def build_product_calls(a: LoadedModel, b: LoadedModel, bounds: Bounds) -> ModelCalls:
    """Return the call interface of the product of both models."""
    model = ProductModel(ModelCalls(a, bounds), ModelCalls(b, bounds))
    return ModelCalls(LoadedModel(f"{a.name} and {b.name}", model, {}, a.built_in and b.built_in), bounds)


def _require_comparable(a: LoadedModel, b: LoadedModel, bounds: Bounds) -> None:
    for loaded in (a, b):
        if not loaded.model.direct:
            raise UsageError(
                f"{loaded.name} sends signals, holds messages or passes them on: only algorithms that carry each "
                "message straight to its destinations, in one packet for each, can be compared step by step"
            )
        if loaded.model.semantic:
            raise UsageError(
                f"{loaded.name} orders messages by semantic dependencies, which are not part of a schedule: it cannot "
                "be compared step by step"
            )
    if any(bounds.faults) or bounds.channel == "rendezvous" or bounds.self_addressed == "at-send":
        raise UsageError("a comparison has no faults, no --channel rendezvous and no --self at-send")


class Tally:
    """Running totals for one measure.

    Of the `count` cases so far, both sides agree in `equal`. For each side, `totals` has the sum of its values (sizes,
    or numbers of facts), and `more` the cases in which it has more. `is_defined` turns False if a model lacks the
    measure.
    """

    def __init__(self, is_defined: bool) -> None:
        self.is_defined = is_defined
        self.count = self.equal = 0
        self.totals = dict.fromkeys(SIDES, 0)
        self.more = dict.fromkeys(SIDES, 0)

    def add(self, values: Pair | None) -> None:
        """Add one case. None means that a model does not define the measure."""
        if values is None:
            self.is_defined = False
            return
        self.count += 1
        if values.a == values.b:
            self.equal += 1
        for side, own in zip(SIDES, values, strict=True):
            self.totals[side] += own if isinstance(own, int) else len(own)
            if has_more(values, side):
                self.more[side] += 1


class Recorder:
    """Collects the comparison through properties that the engine calls once for each copy, state and receipt.

    Every such copy occurs in a run. On ordered channels some states and receipts do not, because the engine also tries
    receipts that the channel forbids.
    """

    def __init__(self, calls: ModelCalls) -> None:
        self.calls = calls
        assert isinstance(calls.model, ProductModel)
        self.sides = {"a": calls.model.a, "b": calls.model.b}
        has_facts = all(side.has_facts() for side in self.sides.values())
        is_defined = {"facts": has_facts, STATE_FACTS: has_facts, "units": True, "bytes": True}
        self.tallies = {measure: Tally(defined) for measure, defined in is_defined.items()}
        self.estimated: set[str] = set()
        self.divergences = dict.fromkeys(SIDES, 0)
        """For each side, the receipts in which only it delivers."""
        self.all_reachable = calls.bounds.channel in ("unordered", "fifo-arrival")
        """Whether every state and receipt that the engine tries occurs in a run, so that counts are exact."""
        self._cache: dict[tuple[str, int], tuple[Pair | None, object]] = {}
        """(measure, id of a copy or state) -> (both values, that object). Keeping the object keeps its id unique."""

    def build_properties(self) -> tuple[UserProperty, ...]:
        """Return two recording properties, which always hold, and one that fails for each kind of difference."""
        of_copy = partial(UserProperty, kind="packet", needs=frozenset({"packet"}))
        of_state = partial(UserProperty, kind="state", needs=frozenset({"state"}))
        of_step = partial(UserProperty, kind="step", needs=frozenset({"after"}))
        # With `for_each_past`, a property is called again for an equal value that has another causal past.
        properties = [
            of_copy("every copy", judge=self._record_copy, for_each_past=True),
            of_state("every state", judge=self._record_state, for_each_past=True),
        ]
        for side in SIDES:
            name = partial(_property_name, side=side)
            properties += [
                of_step(name(DELIVERIES), judge=partial(self._does_not_diverge, side), for_each_past=True),
                of_state(name(STATE_FACTS), judge=partial(self._stores_no_more, side)),
                *(of_copy(name(m), judge=partial(self._carries_no_more, m, side)) for m in PACKET_MEASURES),
            ]
        return tuple(properties)

    def measure_both(self, measure: str, item: Packet | Pair) -> Pair | None:
        """Return both algorithms' values of a measure for a copy or a state; None if one does not define it."""
        if not self.tallies[measure].is_defined:
            return None
        if (key := (measure, id(item))) not in self._cache:
            self._cache[key] = self._measure(measure, item), item
        values, _ = self._cache[key]
        return values

    def _measure(self, measure: str, item: Packet | Pair) -> Pair | None:
        if isinstance(item, Pair):
            return Pair(*(calls.facts_of_state(getattr(item, side)) for side, calls in self.sides.items()))
        copies = [(calls, project_packet(item, side)) for side, calls in self.sides.items()]
        if measure == "facts":
            return Pair(*(calls.facts_of_packet(packet) for calls, packet in copies))
        sizes = [measure_packet(calls.model, measure, packet) for calls, packet in copies]
        declared = [size.value for size in sizes if size and not size.is_estimated]
        if len(declared) == len(SIDES):
            return Pair(*declared)
        self.estimated.add(measure)  # a declared size and an estimate are not comparable
        return Pair(*(estimate_header(measure, packet) for _, packet in copies))

    def _record_copy(self, packet: Packet) -> bool:
        for measure in PACKET_MEASURES:
            self.tallies[measure].add(self.measure_both(measure, packet))
        return True

    def _record_state(self, state: Pair | Diverged) -> bool:
        if isinstance(state, Pair):
            self.tallies[STATE_FACTS].add(self.measure_both(STATE_FACTS, state))
        return True

    def _carries_no_more(self, measure: str, side: str, packet: Packet) -> bool:
        return not has_more(self.measure_both(measure, packet), side)

    def _stores_no_more(self, side: str, state: Pair | Diverged) -> bool:
        return isinstance(state, Diverged) or not has_more(self.measure_both(STATE_FACTS, state), side)

    def _does_not_diverge(self, side: str, after: Pair | Diverged) -> bool:
        """Return False for a step in which `side` delivers alone, and count it."""
        diverged = isinstance(after, Diverged) and after.taken_by == side
        self.divergences[side] += diverged
        return not diverged

    def build_comparison(self, result: Result) -> Comparison:
        """Build the comparison after the exploration has ended with `result`."""
        runs = {p.name: p.witness.schedule for p in result.properties if p.witness}
        # A count may include unreachable cases, unless it is 0.
        exact = {side: count for side, count in self.divergences.items() if self.all_reachable or not count}
        return Comparison(
            calls=self.calls,
            copies=result.packets or 0,
            exclusive_deliveries={s: self._build_difference(DELIVERIES, s, exact.get(s), runs) for s in SIDES},
            measures={measure: self._compare_measure(measure, runs) for measure in self.tallies},
            distinct_states=result.distinct_states,
            stopped=None if result.complete else result.stopped,
            seconds=result.seconds,
            estimated=frozenset(self.estimated),
            delivers=result.judged is None or result.judged.deliveries > 0,
        )

    def _compare_measure(self, measure: str, runs: dict[str, Schedule]) -> MeasureComparison | None:
        tally = self.tallies[measure]
        if not tally.is_defined:
            return None
        counted = self.all_reachable or measure in PACKET_MEASURES
        more = {s: self._build_difference(measure, s, tally.more[s] if counted else None, runs) for s in SIDES}
        if not counted:
            return MeasureComparison(count=None, equal=None, means=None, more=more)
        mean_a, mean_b = (tally.totals[side] / max(tally.count, 1) for side in SIDES)
        return MeasureComparison(tally.count, tally.equal, (mean_a, mean_b), more)

    def _build_difference(self, measure: str, side: str, cases: int | None, runs: dict[str, Schedule]) -> Difference:
        schedule = runs.get(_property_name(measure, side))
        explanation = "" if schedule is None else self._explain_difference(measure, side, schedule)
        return Difference(cases, schedule, explanation)

    def _explain_difference(self, measure: str, side: str, schedule: Schedule) -> str:
        """Describe the difference at the end of the run."""
        run = Run(self.calls, self.calls.bounds)
        last_step = [run.apply(event) for event in schedule][-1]
        a, b = (calls.loaded.name for calls in self.sides.values())
        own, other = own_and_other(Pair(a, b) if a != b else Pair(f"{a} (A)", f"{b} (B)"), side)
        if measure == DELIVERIES:
            # `taken` is the packet in transit that the step has received.
            assert last_step.taken is not None and isinstance(last_step.taken.packet, Packet)
            return f"{own} delivers {_describe_copy(last_step.taken.packet)}, {other} makes it wait"
        # The difference is in one of the new process states, or in one of the packets that the step transmits.
        subjects: list[Any] = [state for _, state in last_step.states]
        if measure in PACKET_MEASURES:
            subjects = [transit.packet for transit in last_step.transmitted]
        subject = next(found for found in subjects if has_more(self.measure_both(measure, found), side))
        values = self.measure_both(measure, subject)
        assert values is not None
        more, less = own_and_other(values, side)
        if measure == STATE_FACTS:
            process, _ = last_step.states[0]
            where = f"process {process}"
        else:
            where = _describe_copy(subject)
        if isinstance(more, frozenset):
            return f"{where} in {own}, not in {other}: {_describe_facts(more - less)}"
        return f"{where} has {more} {measure} in {own}, {less} in {other}"


def own_and_other(values: Pair, side: str) -> tuple[Any, Any]:
    """Return the value of this side, and that of the other."""
    return (values.a, values.b) if side == "a" else (values.b, values.a)


def has_more(values: Pair | None, side: str) -> bool:
    """Return whether this side has a fact that the other lacks, or the larger size."""
    if values is None:
        return False
    own, other = own_and_other(values, side)
    return bool(own - other) if isinstance(own, frozenset) else bool(own > other)


def _property_name(measure: str, side: str) -> str:
    return f"no more {measure} in {side}"


def _describe_copy(packet: Packet) -> str:
    return f"the copy of {packet.message.sender}.{packet.message.number} to {packet.to}"


def _describe_facts(facts: Iterable[Fact]) -> str:
    return ", ".join(f"{sender}.{number} is outstanding at {d}" for (sender, number), d in sorted(facts))


def record_comparison(
    comparison: Comparison, models: tuple[LoadedModel, LoadedModel], bounds: Bounds, schedule: Schedule
) -> Trace:
    """Record a run in which the two compared models take the same steps."""
    trace = record_trace(comparison.calls, bounds, schedule, source=COMPARE_SOURCE)
    return replace(trace, sides=(models[0].name, models[1].name))
