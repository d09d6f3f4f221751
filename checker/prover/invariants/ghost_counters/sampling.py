"""Runs the Python model while counting its packets and messages, to sample states and to test a proved invariant.

`GhostObserver` keeps the values of the ghost counters as tables, and saves them whenever a packet leaves. A guess such
as "the number on this signal is packets(sender, receiver)" is then evaluated with those saved values (THEN), and a
guess about a state with the current ones (NOW).
"""

from collections.abc import Callable, Iterable, Iterator
from random import Random
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.result import Event, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import StepTaken, Transit
from precede.models import Packet, Step
from ...trusted.smt.evaluation import Interpretation, Tables
from ...trusted.smt.terms import DEST, Symbol
from ...trusted.symexec.encoding.tabulation import tabulate
from ...trusted.symexec.translation.model_interface import CONTROL, ME, SENDER, SIGNAL, STATE, TO
from ...trusted.theories.base.axioms import CLOCK, COUNT_TO, LATEST
from ...trusted.theories.ghost_counters.axioms import (
    AMONG_ADDRESSED,
    AMONG_ALL,
    IDLE,
    KIND,
    PACKET_PAST,
    TAKEN,
    Numbering,
    counter_symbols,
)
from ...trusted.theories.ghost_counters.conditions import GhostConditions
from ...trusted.theories.ghost_counters.token import AT_MOST_ONE_TOKEN, Token
from ...trusted.theories.theory import SYSTEM
from ..base.interpretations import CopyWithPast, StateWithPast, Table, build_interpretation, count_by_sender
from ..base.sampling import Samples, sized_bounds
from ..network.loop_observer import IteratingObserver
from ..network.observer import Observer
from ..network.sampling import COMPARED_RUNS, checked_steps, compare_calls

RUNS = (*COMPARED_RUNS, *((3, 12), (4, 12)) * 5)
"""The numbers of processes and sends of each run. The later runs only give samples, without comparison."""
EXTRA_RUNS, MIN_SIGNAL_STEPS = ((4, 20), (5, 20), (6, 20)) * 3, 40
"""Further runs are taken, and their steps with signals compared, until there are MIN_SIGNAL_STEPS such steps."""
MAX_SAMPLES = 400
"""The most samples of each kind that are kept."""
PACKETS, KNOWN, MESSAGES, ADDRESSED = counter_symbols("now")


class GhostObserver(IteratingObserver):
    """A run of the Python model that also keeps the values of the ghost counters."""

    transmitted: tuple[Transit, ...] = ()
    """The packets of the latest step."""

    def __init__(self, loaded: LoadedModel, conditions: GhostConditions, bounds: Bounds) -> None:
        super().__init__(loaded, conditions.protocol, bounds)
        self.conditions = conditions  # what Z3 must prove; it also has the model's `token`, if there is one
        self.counters = Tables()  # for each ghost function, a dict from arguments to the current values
        self.at_departure = dict[int, Tables]()  # by the serial number of each packet, the counters when it left

    def _get(self, symbol: Symbol, *at: int) -> int:
        return self.counters.get(symbol, {}).get(at, 0)

    def _set(self, symbol: Symbol, values: dict[Any, int]) -> None:
        self.counters = self.counters | {symbol: self.counters.get(symbol, {}) | values}  # samples keep the old ones

    def _increment(self, symbol: Symbol, *at: int) -> int:
        self._set(symbol, {at: (number := self._get(symbol, *at) + 1)})
        return number

    def take(self, event: Event) -> StepTaken:
        """Take a step, and count its packets in the order that `GhostConditions` assumes."""
        assert isinstance(event, SendEvent | ReceiveEvent | InternalEvent)
        p, is_send = event.process, isinstance(event, SendEvent)
        state_before = self.run.states[p]
        taken = Observer.take(self, event)  # as one step, even if it contains a loop
        self.transmitted = taken.transmitted
        # The copies of a message leave together, and each signal by itself.
        copies = [transit for transit in taken.transmitted if transit.sent]
        signals = [[transit] for transit in taken.transmitted if not transit.sent]
        if len(signals) > 1:  # the run has sorted them by their receivers, so ask the model for their order
            order = self._call_model(p, state_before, taken)[event.alternative].packets
            signals.sort(key=lambda group: order.index(group[0].packet))
        known = {(p, k): t for (k,), t in count_by_sender(self.run.pasts[p]).items()}
        signals_leave_first = is_send and self.conditions.signals_first
        for group in [*signals, copies] if signals_leave_first else [copies, *signals]:
            self._save_counters(group)
            if group is copies:  # the past of p grows at this point even if there are no copies, as in a delivery
                self._set(KNOWN, known)
            self._count_packets(p, group)
            if is_send and group is copies and taken.message:
                self._number_message(*taken.message)
        return taken

    def _save_counters(self, leaving: list[Transit]) -> None:
        """Save the current counters as the THEN of these packets."""
        pairs = zip(counter_symbols("then"), counter_symbols("now"), strict=True)
        saved = {then: self.counters.get(now, {}) for then, now in pairs}
        self.at_departure = self.at_departure | {transit.number: saved for transit in leaving}

    def _count_packets(self, p: int, leaving: list[Transit]) -> None:
        """Give each packet the next position on its channel from p, and record its causal past."""
        for transit in leaving:
            d = transit.packet.to
            position = self._increment(PACKETS, p, d)
            self._set(PACKET_PAST, {(p, d, position, k): self._get(KNOWN, p, k) for k in self.run.processes})

    def _number_message(self, p: int, t: int, dests: frozenset[int]) -> None:
        """Give message t of p the next position among all messages, and among those to each destination."""
        self._set(LATEST, {(p, t, d): t if d in dests else self._get(LATEST, p, t - 1, d) for d in self.run.processes})
        self._append_to_numbering(AMONG_ALL, MESSAGES, p, t)
        for d in dests:
            self._append_to_numbering(AMONG_ADDRESSED, ADDRESSED, p, t, d)

    def _append_to_numbering(self, numbering: Numbering, count: Symbol, p: int, t: int, *to: int) -> None:
        position = self._increment(count, *to)
        self._set(numbering.position, {(p, t, *to): position})
        self._set(numbering.sender, {(position, *to): p})
        self._set(numbering.number, {(position, *to): t})

    def _call_model(self, p: int, state: Any, step: StepTaken) -> tuple[Step, ...]:
        """Repeat the call of the model that gave this step, in the `state` that p had before it."""
        calls, packet = self.run.calls, step.taken.packet if step.taken else None  # the packet that it has received
        if packet is None:
            return calls.send(state, step.message) if step.message else calls.internal(p, state)
        return calls.receive(state, packet) if isinstance(packet, Packet) else calls.signal(state, packet)

    def _channel_position(self, transit: Transit) -> int:
        """Return the position of a packet among all that its sender has transmitted to its receiver, from 1."""
        packets_before, *_ = counter_symbols("then")
        channel = transit.packet.sender, transit.packet.to
        return self.at_departure[transit.number][packets_before].get(channel, 0) + 1

    def _tabulate_taken(self, p: int) -> Table:
        """Return the table of TAKEN: p has taken each packet that was transmitted to it and is no longer in transit."""
        inbox = (transit for transit in self.run.in_transit.values() if transit.packet.to == p)
        in_transit = {(transit.packet.sender, self._channel_position(transit)) for transit in inbox}
        positions = ((q, u + 1) for q in self.run.processes for u in range(self._get(PACKETS, q, p)))
        return {at: True for at in positions if at not in in_transit}

    def interpret(self, p: int | None = None, transit: Transit | None = None) -> Interpretation:
        """Build the interpretation of a process, of a packet in transit, or of both."""
        run, tables, variables = self.run, Tables(), {}
        copy = None
        if transit is not None:  # a packet comes with the counters of its departure (THEN)
            tables |= self.at_departure[transit.number]
            if isinstance(transit.packet, Packet) and transit.sent:
                copy = CopyWithPast(transit.packet, transit.sent.past)
            else:
                kind = self.find_handler(None, transit).kind or 0
                variables = {SENDER: transit.packet.sender, TO: transit.packet.to}
                tabulate(self.protocol.signals[kind], transit.packet.control, SIGNAL, tables)
                tables[KIND] = {(): kind}
        if p is not None:
            tables[IDLE] = {(): True}  # p is between two calls, not inside a loop
            tables[TAKEN] = self._tabulate_taken(p)
        state = StateWithPast.from_run(run, p) if p else None
        interpretation = build_interpretation(self.protocol, len(run.processes), state, copy)
        # Add what is known of all messages of the run, and let quantifiers range up to just beyond the largest count.
        interpretation.tables |= {s: self.history.get(s, {}) for s in (DEST, CLOCK, COUNT_TO)} | self.counters | tables
        top = max([self._get(MESSAGES), *self.counters.get(PACKETS, {}).values()])
        interpretation.add_numbers(range(top + 2))
        interpretation.variables |= variables
        return interpretation

    def interpret_all(
        self, processes: Iterable[int], transits: Iterable[Transit]
    ) -> Iterator[tuple[str, Interpretation]]:
        """Yield the interpretations of these processes and packets, and of the system, each with its kind."""
        yield from ((STATE, self.interpret(p)) for p in processes)
        yield from ((CONTROL if transit.sent else SIGNAL, self.interpret(transit=transit)) for transit in transits)
        if token := self.conditions.token:
            tables: Tables = {AT_MOST_ONE_TOKEN: {(): self._count_tokens(token) <= 1}}
            yield SYSTEM, Interpretation(len(self.run.processes), [], tables, {})

    def _count_tokens(self, token: Token) -> int:
        """Count the signals that carry a token, and the processes that hold one."""
        run = self.run
        tokens = sum(self.find_handler(None, transit).kind in token.kinds for transit in run.in_transit.values())
        for p, state in run.states.items():
            tabulate(self.protocol.state, state, STATE, tables := Tables())
            tokens += bool(Interpretation(len(run.processes), [], tables, {ME: p}).evaluate(token.held))
        return tokens


def sample_with_counters(
    loaded: LoadedModel, conditions: GhostConditions, bounds: Bounds, on_progress: Callable[[str], None]
) -> Samples:
    """Sample a fixed set of seeded random runs, with the channels and the kind of sends of `bounds`.

    Raises Unsupported if the formulas disagree with the Python model, and ModelError if the model fails.
    """
    samples = Samples({holder: [] for holder in (STATE, CONTROL, SIGNAL, SYSTEM)})
    signal_steps = 0
    for seed, run_bounds in enumerate(sized_bounds(loaded, bounds, (*RUNS, *EXTRA_RUNS))):
        if seed >= len(RUNS) and signal_steps >= MIN_SIGNAL_STEPS:
            break
        observer = GhostObserver(loaded, conditions, run_bounds)
        run_samples = list(observer.interpret_all([1], ()))  # the initial state of process 1
        for before, taken, p in checked_steps(observer, seed, samples, on_progress):
            # Steps that transmit a signal may be rare, so they are compared with the formulas in the later runs too.
            if any(not transit.sent for transit in taken.transmitted):
                signal_steps += 1
                if seed >= len(COMPARED_RUNS) and signal_steps <= MIN_SIGNAL_STEPS:
                    compare_calls(before, taken, p, samples)
            run_samples += observer.interpret_all([p], taken.transmitted)
            if observer.counters.get(MESSAGES) == {(): run_bounds.sends} and not observer.run.undelivered():
                break  # all is sent and delivered, though signals might circulate for ever
        for holder, interpretation in run_samples:
            samples.interpretations[holder].append(interpretation)
    for interpretations in samples.interpretations.values():
        interpretations[:] = Random(0).sample(interpretations, min(len(interpretations), MAX_SAMPLES))
    return samples
