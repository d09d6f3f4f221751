"""Compares two algorithms over all runs that both allow: their deliveries, stored information and packet sizes.

The engine explores their product (`product_model`); the two algorithms are the *sides* "a" and "b". A *fact* is a
model's assertion that a message must still reach a destination. A *copy* is a packet to one destination.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from precede.models import Fact, Packet

from ..bounds import Bounds
from ..calls import ModelCalls
from ..calls.packet_size import size_of
from ..engine import Limits
from ..errors import UsageError
from ..exploration import examine
from ..loading import LoadedModel
from ..progress import Progress
from ..properties import UserProperty
from ..question import BY_STATES, Question
from ..result import Result, Schedule
from ..run import Run
from .joint_run import SIDES, Both, Parted, SideBySide, part

ON_COPIES = ("facts", "units", "bytes")
STORED = "state facts"
DELIVERIES = "deliveries"
CHANNELS_BY_STRENGTH = ("unordered", "fifo-arrival", "fifo", "fifo-delivery", "rendezvous")


@dataclass(frozen=True)
class Difference:
    """The cases in which one algorithm has more than the other: their number, and a shortest run to one."""

    cases: int | None
    schedule: Schedule | None
    explanation: str


@dataclass(frozen=True)
class Compared:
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
    """The comparison of two algorithms at a bound. `copies` counts the distinct packets in joint runs; packets with
    different causal pasts count separately."""

    calls: ModelCalls
    """Calls of the combined model, for recording traces."""
    copies: int
    takes: dict[str, Difference]
    """For each side, the deliveries that only it allows.

    They are counted only on unordered channels. On ordered ones the engine also tries packets that the channel holds
    back.
    """
    compared: dict[str, Compared | None]
    """The comparisons of facts, state facts, units and bytes; None if a model does not define the measure."""
    distinct_states: int | None
    stopped: str | None
    seconds: float
    delivers: bool = True
    """Whether either algorithm delivered a message in any run."""

    @property
    def complete(self) -> bool:
        """Whether all joint runs within the bound were explored."""
        return self.stopped is None

    def differences(self) -> list[tuple[str, str, Difference]]:
        """Return (measure or "deliveries", side that has more, difference) for each difference with a run."""
        found = [(DELIVERIES, side, self.takes[side]) for side in SIDES]
        found += [(what, side, c.more[side]) for what, c in self.compared.items() if c for side in SIDES]
        return [entry for entry in found if entry[2].schedule is not None]

    def first_difference(self) -> tuple[str, str, Difference] | None:
        """Return the most important difference: deliveries before facts before sizes, then the shorter run."""
        found = self.differences()
        same_kind = [entry for entry in found if entry[0] == found[0][0]]
        return min(same_kind, key=lambda entry: len(entry[2].schedule or ()), default=None)


def compare(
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
    calls = joint_calls(a, b, bounds)
    recorder = Recorder(calls)
    result = examine(Question(calls, bounds, recorder.properties(), search=BY_STATES, limits=limits), on_progress)
    return recorder.comparison(result)


def common_load(*models: LoadedModel) -> str:
    """Return the widest destinations that all are made for. Raises UsageError where there are none."""
    made_for = {loaded.model.load: loaded.name for loaded in models}
    if {"unicast", "broadcast"} <= set(made_for):
        apart = " and ".join(f"{made_for[load]} is made for {load}" for load in ("unicast", "broadcast"))
        raise UsageError(f"{apart}: choose --dests")
    return min(made_for, key=lambda load: load == "multicast")


def common_channel(*models: LoadedModel) -> str:
    """Return the weakest channels that all are made for."""
    return max((loaded.model.channel for loaded in models), key=CHANNELS_BY_STRENGTH.index)


def joint_calls(a: LoadedModel, b: LoadedModel, bounds: Bounds) -> ModelCalls:
    """Return the call interface of the product of both models."""
    model = SideBySide(ModelCalls(a, bounds), ModelCalls(b, bounds))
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
    """Running totals for one measure."""

    def __init__(self, known: bool) -> None:
        self.known = known
        self.count = 0
        self.equal = 0
        self.totals = dict.fromkeys(SIDES, 0)
        self.more = dict.fromkeys(SIDES, 0)

    def add(self, values: Both | None) -> None:
        """Add one case. None means that a model does not define the measure."""
        self.known = self.known and values is not None
        if values is None:
            return
        self.count += 1
        self.equal += values.a == values.b
        for side, mine in zip(SIDES, values, strict=True):
            self.totals[side] += mine if isinstance(mine, int) else len(mine)
            self.more[side] += has_more(values, side)


class Recorder:
    """Collects the comparison through properties that the engine calls once for each copy, state and receipt.

    Every such copy occurs in a run. On ordered channels some states and receipts do not, because the engine also tries
    receipts that the channel forbids.
    """

    def __init__(self, calls: ModelCalls) -> None:
        self.calls = calls
        assert isinstance(calls.model, SideBySide)
        self.sides = {"a": calls.model.a, "b": calls.model.b}
        has_facts = all(side.has_facts() for side in self.sides.values())
        self.tallies = {
            what: Tally(has_facts or what in ("units", "bytes")) for what in ("facts", STORED, "units", "bytes")
        }
        self.parted = dict.fromkeys(SIDES, 0)
        self.all_occur = calls.bounds.channel in ("unordered", "fifo-arrival")
        self._known: dict[tuple[str, Any], Both | None] = {}

    def properties(self) -> tuple[UserProperty, ...]:
        """Return two recording properties, which always hold, and one that fails for each kind of difference."""
        copies, states, steps = (frozenset({name}) for name in ("packet", "state", "after"))
        found = [
            UserProperty("every copy", "packet", copies, self._record_copy, for_each_past=True),
            UserProperty("every state", "state", states, self._record_state, for_each_past=True),
        ]
        for side in SIDES:
            found.append(
                UserProperty(_name(DELIVERIES, side), "step", steps, self._not_parted(side), for_each_past=True)
            )
            found.append(UserProperty(_name(STORED, side), "state", states, self._stores_no_more(side)))
            for what in ON_COPIES:
                found.append(UserProperty(_name(what, side), "packet", copies, self._carries_no_more(what, side)))
        return tuple(found)

    def values(self, what: str, of: Packet | Both) -> Both | None:
        """Return both algorithms' values of a measure for a copy or a state; None if one does not define it."""
        if not self.tallies[what].known:
            return None
        if (what, of) not in self._known:
            both = Both(*(self._value(what, side, of) for side in SIDES))
            self._known[what, of] = None if None in both else both
        return self._known[what, of]

    def _value(self, what: str, side: str, of: Packet | Both) -> frozenset[Fact] | int | None:
        calls = self.sides[side]
        if isinstance(of, Both):
            return calls.facts_of_state(getattr(of, side))
        if what == "facts":
            return calls.facts_of_packet(part(of, side))
        return size_of(calls.model, what, part(of, side))

    def _record_copy(self, packet: Packet) -> bool:
        for what in ON_COPIES:
            self.tallies[what].add(self.values(what, packet))
        return True

    def _record_state(self, state: Both | Parted) -> bool:
        if isinstance(state, Both):
            self.tallies[STORED].add(self.values(STORED, state))
        return True

    def _carries_no_more(self, what: str, side: str) -> Callable[..., bool]:
        return lambda packet: not has_more(self.values(what, packet), side)

    def _stores_no_more(self, side: str) -> Callable[..., bool]:
        return lambda state: isinstance(state, Parted) or not has_more(self.values(STORED, state), side)

    def _not_parted(self, side: str) -> Callable[..., bool]:
        def judge(after: Both | Parted) -> bool:
            parted = isinstance(after, Parted) and after.taken_by == side
            self.parted[side] += parted
            return not parted

        return judge

    def comparison(self, result: Result) -> Comparison:
        """Build the comparison after the exploration has ended with `result`."""
        runs = {p.name: p.witness.schedule for p in result.properties if p.witness}
        return Comparison(
            calls=self.calls,
            copies=result.packets or 0,
            takes={s: self._difference(DELIVERIES, s, self._counted(self.parted[s]), runs) for s in SIDES},
            compared={what: self._compared(what, runs) for what in self.tallies},
            distinct_states=result.distinct_states,
            stopped=None if result.complete else result.stopped,
            seconds=result.seconds,
            delivers=result.judged is None or result.judged.deliveries > 0,
        )

    def _counted(self, count: int) -> int | None:
        return count if self.all_occur or not count else None

    def _compared(self, what: str, runs: dict[str, Schedule]) -> Compared | None:
        tally = self.tallies[what]
        if not tally.known:
            return None
        counted = self.all_occur or what in ON_COPIES
        more = {s: self._difference(what, s, tally.more[s] if counted else None, runs) for s in SIDES}
        if not counted:
            return Compared(None, None, None, more)
        means = [tally.totals[side] / max(tally.count, 1) for side in SIDES]
        return Compared(tally.count, tally.equal, (means[0], means[1]), more)

    def _difference(self, what: str, side: str, cases: int | None, runs: dict[str, Schedule]) -> Difference:
        schedule = runs.get(_name(what, side))
        return Difference(cases, schedule, "" if schedule is None else self._explained(what, side, schedule))

    def _explained(self, what: str, side: str, schedule: Schedule) -> str:
        """Describe the difference at the end of the run."""
        run = Run(self.calls, self.calls.bounds)
        taken = [run.apply(event) for event in schedule][-1]
        mine, other = self._names(side)
        if what == DELIVERIES:
            assert taken.taken is not None and isinstance(taken.taken.packet, Packet)
            return f"{mine} delivers {_copy(taken.taken.packet)}, {other} makes it wait"
        subjects: list[Any] = [state for _, state in taken.states]
        if what in ON_COPIES:
            subjects = [transit.packet for transit in taken.transmitted]
        subject = next(found for found in subjects if has_more(self.values(what, found), side))
        values = self.values(what, subject)
        assert values is not None
        more, less = ordered(values, side)
        where = f"process {taken.states[0][0]}" if what == STORED else _copy(subject)
        if isinstance(more, frozenset):
            return f"{where} in {mine}, not in {other}: {_facts(more - less)}"
        return f"{where} has {more} {what} in {mine}, {less} in {other}"

    def _names(self, side: str) -> tuple[str, str]:
        """Return the display names of this side and of the other."""
        names = {s: calls.loaded.name for s, calls in self.sides.items()}
        if names["a"] == names["b"]:
            names = {s: f"{name} ({s.upper()})" for s, name in names.items()}
        return ordered(Both(names["a"], names["b"]), side)


def ordered(values: Both, side: str) -> tuple[Any, Any]:
    """Return the value of this side, and that of the other."""
    return (values.a, values.b) if side == "a" else (values.b, values.a)


def has_more(values: Both | None, side: str) -> bool:
    """Return whether this side has a fact that the other lacks, or the larger size."""
    if values is None:
        return False
    mine, other = ordered(values, side)
    return bool(mine - other) if isinstance(mine, frozenset) else bool(mine > other)


def _name(what: str, side: str) -> str:
    return f"no more {what} in {side}"


def _copy(packet: Packet) -> str:
    return f"the copy of {packet.message.sender}.{packet.message.number} to {packet.to}"


def _facts(facts: Iterable[Fact]) -> str:
    return ", ".join(f"{sender}.{number} is outstanding at {d}" for (sender, number), d in sorted(facts))
