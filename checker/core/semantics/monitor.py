"""Evaluates properties after each step of a `Run`, on only the parts that the step changed.

Replay and the random searches use it. A user's property has a `kind`, which says whether it is evaluated on each state
of a process, each packet, each step, each global state or each one in which a run has ended.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from precede.checker.support.errors import ModelError
from ..properties import GLOBAL_PROPERTIES, UserProperty, property_name
from ..property_records import DELIVERY, FIFO_ORDER, MINIMALITY, NO_NEEDLESS_DELAY
from ..result import FaultEvent, JointEvent
from . import Run, StepTaken
from .local_steps import LocalState, Transit
from .violations import (
    DELIVERY_STEP_PROPERTIES,
    find_needlessly_held,
    is_violated_in_state,
    is_waiting_needlessly,
    packet_violates_minimality,
    state_violates_minimality,
)

Locals = Mapping[int, LocalState]


class Monitor:
    """Reports after each step of a run which of `properties` the step violates.

    Delivery is checked only on request (`is_stuck`), since the caller knows sooner when a run is quiescent. Violations
    by infinite runs are left to `LoopMonitor`.
    """

    def __init__(self, properties: tuple[str | UserProperty, ...]) -> None:
        self.names = frozenset(map(property_name, properties))
        self._user_properties = tuple(p for p in properties if isinstance(p, UserProperty))
        self._judges_only_deliveries = self.names <= {DELIVERY.name, *DELIVERY_STEP_PROPERTIES}
        self.refused: dict[str, Mapping[str, Any]] = {}
        """For each violated user property, the latest arguments for which it returned False."""
        self.evaluated: Counter[str] = Counter()
        """For each user property, how often it has given a verdict."""

    def wrong_at_start(self, run: Run) -> frozenset[str]:
        """Return the names of the properties that the initial state violates."""
        return frozenset(self._state_violations(run, list(run.processes)))

    def wrong_after(self, run: Run, before: Locals, taken: StepTaken) -> frozenset[str]:
        """Return the names of the properties that the step `taken` violates; `before` are the previous local states."""
        if self._judges_only_deliveries:
            return self.names & taken.wrong
        wrong = set(self.names & taken.wrong)
        wrong.update(self._state_violations(run, [p for p, _ in taken.states]))
        wrong.update(self._packet_violations(run, [t for t in taken.transmitted if t.number in run.in_transit]))
        wrong.update(self._signal_violations(run, taken))
        wrong.update(self._step_violations(run, before, taken))
        return frozenset(wrong)

    def is_stuck(self, run: Run) -> bool:
        """Return whether Delivery is monitored, and the run is quiescent with an undelivered message."""
        return DELIVERY.name in self.names and bool(run.undelivered()) and not run.moves()

    def _state_violations(self, run: Run, processes: list[int]) -> Iterator[str]:
        """Yield the properties that the global state, or the local state of one of `processes`, violates."""
        live = [p for p in processes if not run.locals[p].down]
        of_whole_run = (name for name in (FIFO_ORDER.name, *GLOBAL_PROPERTIES) if name in self.names)
        yield from (name for name in of_whole_run if is_violated_in_state(run, name))
        if MINIMALITY.name in self.names and any(state_violates_minimality(run, p) for p in live):
            yield MINIMALITY.name
        if NO_NEEDLESS_DELAY.name in self.names and self._has_needless_delay(run, live):
            yield NO_NEEDLESS_DELAY.name
        for item in self._user_properties:
            if item.kind == "state":
                cases = ({"process": p, "state": run.locals[p].state, "past": run.locals[p].past} for p in live)
                yield from self._evaluate(item, run, cases)
            elif item.kind == "global" or (item.kind == "final-state" and _has_ended(run)):
                states = tuple(run.states.values())
                whole = {"states": states, "final_states": states, "pasts": tuple(run.pasts.values())}
                yield from self._evaluate(item, run, [whole | {"deliveries": run.deliveries}])

    def _has_needless_delay(self, run: Run, processes: list[int]) -> bool:
        waiting = [t for t in run.in_transit.values() if t.packet.to in processes and run.is_waiting(t)]
        is_delayed = any(is_waiting_needlessly(run, t) for t in waiting)
        return is_delayed or any(find_needlessly_held(run, p) for p in processes)

    def _packet_violations(self, run: Run, transmitted: list[Transit]) -> Iterator[str]:
        if MINIMALITY.name in self.names and any(packet_violates_minimality(run, t) for t in transmitted):
            yield MINIMALITY.name
        waiting = filter(run.is_waiting, transmitted)
        if NO_NEEDLESS_DELAY.name in self.names and any(is_waiting_needlessly(run, t) for t in waiting):
            yield NO_NEEDLESS_DELAY.name
        for item in self._user_properties:
            if item.kind == "packet":
                cases = ({"packet": t.packet, "past": t.sent.past} for t in transmitted if t.sent is not None)
                yield from self._evaluate(item, run, cases)

    def _signal_violations(self, run: Run, step: StepTaken) -> Iterator[str]:
        """Yield the user properties that a signal violates which the model has transmitted in this step."""
        if isinstance(step.event, FaultEvent):  # a duplicate was checked before, and a crash notice is not the model's
            return
        for signal in (transit.packet for transit in step.transmitted if transit.sent is None):
            values = {"model": run.calls.model, "packet": signal, "past": run.locals[signal.sender].past}
            for item in self._user_properties:
                if not item.covers_signals:
                    continue
                self.evaluated[item.name] += 1
                if item.is_false_of(values):
                    self.refused[item.name] = values
                    yield item.name

    def _step_violations(self, run: Run, before: Locals, step: StepTaken) -> Iterator[str]:
        """Yield the user properties that a local step violates; `step.taken` is the packet that it received, if any."""
        if isinstance(step.event, JointEvent) or len(step.states) != 1:
            return
        ((p, after),) = step.states
        if run.locals[p].down or before[p].down:
            return
        event = step.taken.packet if step.taken else step.message
        values = {"process": p, "before": before[p].state, "event": event, "after": after, "past": run.locals[p].past}
        for item in self._user_properties:
            if item.kind == "step":
                yield from self._evaluate(item, run, [values])

    def _evaluate(self, item: UserProperty, run: Run, cases: Iterable[Mapping[str, Any]]) -> Iterator[str]:
        """Call a user property with the arguments of each case. At the first that violates it, yield its name."""
        for case in cases:
            values = {"model": run.calls.model, **case}
            holds = item.judge(**{name: value for name, value in values.items() if name in item.needs})
            self.evaluated[item.name] += 1
            if not holds:
                self.refused[item.name] = values
                yield item.name
                return


def _has_ended(run: Run) -> bool:
    try:
        return run.has_ended()
    except ModelError:  # there is a next step, and its failure is reported when it is taken
        return False
