"""Runs a model with buffers, relays or signals, to sample global states and to test its translation into formulas.

The formulas of each call are evaluated on concrete values and compared with the steps that the Python model returns. In
a model with loops, each Python step must equal one move of the formulas followed by loop iterations. A `Handler` is a
translated method, and a move is one step of it. A copy is a message to one destination, and a signal is a control
message. An interpretation gives each function of the formulas a table of concrete values.

The formulas are evaluated in step_evaluation.py. This file has three parts:

- `Observer` follows a run of the Python model, and turns its global states into tables.
- `sample_protocol` takes the random runs, and `compare_calls` compares their calls with the formulas.
- `IteratingObserver` splits a Python step that contains a loop into the steps of the formulas.

Throughout, p is the process that is called, `arg` the packet offered to it or the message that it sends, and
`target` what Python returned, which the formulas must reproduce.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from functools import partial
from random import Random
from typing import Any, Self, TypeVar, cast

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.semantics.local_steps import Transit
from precede.checker.search.failures import replay_failure
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Signal, Step
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, Tables
from ...trusted.smt.terms import DEST, INT, PROCESS
from ...trusted.smt.vectorised import InterpretationBatch
from ...trusted.symexec.algorithm import CONTROL, STATE
from ...trusted.symexec.concrete import entry_key, has_shape, integers_in, tabulate, to_immutable
from ...trusted.symexec.heap_queues import NO_TIES
from ...trusted.symexec.operators import ONLY_ONE
from ...trusted.symexec.protocol import (
    FROM,
    KEY_IS_NUMBER,
    ONE_DELIVERY,
    OWN_COPIES,
    SIGNAL,
    Handler,
    SymbolicProtocol,
    Traffic,
)
from ...trusted.symexec.shapes import Entries
from ...trusted.symexec.statements import ONE_ITERATION
from ...trusted.symexec.values import NO_REWRITE, Unsupported
from ..base import sampling as base
from ..base.axioms import CLOCK, COUNT_TO
from ..base.sampling import Samples, build_interpretation, count_by_sender, mismatch_error, sized_bounds
from . import axioms
from .conditions import DELIVERS_ARRIVED, DELIVERS_OWN_PACKET, TRANSMITTED_ONCE
from .step_evaluation import StepEffect, allows_packet_order, bind_queue_heads, evaluate_steps

COMPARED_RUNS = ((2, 6), (3, 7), (4, 7), (3, 8), (5, 4), (6, 2))
RUNS = (*COMPARED_RUNS, *((3, 9), (4, 10), (4, 8)) * 14)
"""The numbers of processes and sends of each run. The later runs only give samples, without comparison."""
RELAY_RUNS = ((2, 5), (3, 5), (4, 3), (3, 6), (5, 2), (6, 1), *((3, 7), (4, 4), (3, 5)) * 6)
"""The same for a model with second copies, in which each message takes about n * n steps."""
MAX_STEPS = 150
"""A random run is cut off after this many steps, because signals and internal steps need not cease."""
ONE_BY_ONE = "let each step of `internal` handle one message, or use `precede check`"
ADVICE = dict.fromkeys((ONE_DELIVERY, DELIVERS_OWN_PACKET, ONE_ITERATION), ONE_BY_ONE) | {
    KEY_IS_NUMBER: "write the key as (message.sender, message.number)",
    NO_TIES: "begin each entry with (priority, message.sender, message.number)",
    ONLY_ONE: "choose the item with min(...), by a key that differs for all items",
    "two entries with the same key are equal": "let (message.sender, message.number) be a part of each entry or key",
    "no two entries of a stored tuple have the same numbers": "put the message into each entry, or keep a Counter",
}
"""What to write instead, for each condition that the theory needs. No rewrite is known for the others."""


class _OvertakingRun(Run):
    """A run in which FIFO channels order only copies, not signals. A proof assumes no more than that."""

    def _blocking_packet(self, transit: Transit) -> Transit | None:
        if not transit.sent:  # a signal
            return None
        channel = self.on_channel(transit.packet.sender, transit.packet.to)
        older_copies = [one for one in channel if one.sent and one.number < transit.number]
        if self.bounds.channel == "fifo":  # there a copy that has to wait blocks no other
            return next(filter(self.offers, older_copies), None)
        return older_copies[0] if older_copies else None


class Observer:
    """A run of the Python model that also keeps the values of the functions of axioms.py, such as ARRIVED.

    `history` has those that never change once set; `tabulate_state` adds the current states and signals.
    """

    intermediate_states: tuple[Tables, ...] = ()
    """The intermediate global states of the latest step, if a subclass splits it into parts."""
    continues_call = False
    """Whether the next step is such a part, and not the first."""

    def __init__(
        self, loaded: LoadedModel, protocol: SymbolicProtocol, bounds: Bounds, run_type: type[Run] = Run
    ) -> None:
        self.is_rendezvous = bounds.channel == "rendezvous"
        """A rendezvous is taken in parts: first the send, then all receipts."""
        bounds = replace(bounds, channel="unordered") if self.is_rendezvous else bounds
        self.run, self.protocol, self.history = run_type(ModelCalls(loaded, bounds), bounds), protocol, Tables()

    def fork(self) -> Self:
        """Return a copy of this state that can be continued independently."""
        other = copy(self)
        other.run = self.run.branch()
        return other

    def is_in_rendezvous(self) -> bool:
        """Return whether a rendezvous is under way, so that no process may send."""
        return self.is_rendezvous and any(transit.sent for transit in self.run.in_transit.values())

    def take(self, event: Event) -> StepTaken:
        """Take a step. Raises Unsupported if the network theory does not describe it."""
        assert isinstance(event, SendEvent | ReceiveEvent | InternalEvent)
        p, additions = event.process, defaultdict[smt.Symbol, Any](dict)
        known_before = count_by_sender(self.run.pasts[p])
        taken = self.run.take(event)
        handler = self.find_handler(event, taken.taken)
        if handler.name == "send":
            assert taken.message
            _, t, dests = taken.message
            for d in self.run.processes:
                additions[DEST][p, t, d] = d in dests
                additions[CLOCK][p, t, d] = known_before.get((d,), 0)
                count = self.history.get(COUNT_TO, {}).get((p, t - 1, d), 0)
                additions[COUNT_TO][p, t, d] = count + 1 if d in dests else count
        elif taken.message:
            additions[axioms.ARRIVED][taken.message.sender, taken.message.number, p] = True
        if not (self.protocol.traffic.batches and handler.name == "receive"):
            self._check_deliveries(p, taken, handler)
        copies = [one.packet for one in taken.transmitted if isinstance(one.packet, Packet)]
        if self.protocol.traffic.second_copies:
            self._record_links(p, copies, additions)
        for packet in () if self.protocol.traffic.second_copies else copies:
            is_own = packet.message.sender == p
            is_relayed = self.protocol.relays and (is_own or packet.message == taken.message)
            _require(is_relayed or (is_own and packet.to in packet.message.dests), OWN_COPIES, handler.location)
            self._record_copy(p, packet, handler, additions)
        # Forks share the tables, so these are replaced and not changed.
        self.history = self.history | {symbol: self.history.get(symbol, {}) | new for symbol, new in additions.items()}
        return taken

    def _check_deliveries(self, p: int, taken: StepTaken, handler: Handler) -> None:
        """Require that a step delivers at most one message: the one it handles, or else one that arrived earlier."""
        _require(len(taken.delivered) < 2, ONE_DELIVERY, handler.location)
        for message in taken.delivered:
            _require(taken.message in (None, message), DELIVERS_OWN_PACKET, handler.location)
            arrived_earlier = (message.sender, message.number, p) in self.history.get(axioms.ARRIVED, ())
            _require(bool(taken.message) or arrived_earlier, DELIVERS_ARRIVED, handler.location)

    def _record_copy(self, p: int, packet: Packet, handler: Handler, additions: Tables) -> None:
        """Note in `additions` that p transmits this copy, after which others, and with what control information."""
        key = packet.message.sender, packet.message.number, packet.to
        before, in_this_step = self.history.get(axioms.TRANSMITTED, {}), additions[axioms.TRANSMITTED]
        _require(key not in before and key not in in_this_step, TRANSMITTED_ONCE, handler.location)
        earlier = [*before, *in_this_step]
        additions[axioms.TRANSMITTED][key], additions[axioms.TRANSMITTER][key] = True, p
        if self.run.bounds.channel.startswith("fifo"):
            additions[axioms.OLDER] |= {(k, t, *key): True for k, t, d in earlier if d == packet.to}
        arguments = tuple(zip(key, axioms.COPY_SORTS, strict=True))
        tabulate(self.protocol.control, packet.control, f"all {CONTROL}", additions, arguments)

    def _record_links(self, p: int, copies: list[Packet], additions: Tables) -> None:
        """Note in `additions` that p transmits these packets of a model with second copies, and after which others."""
        left = self.history.get(axioms.LEFT, {})
        earlier = [(k, t, d) for k, t, d, transmitter in left if transmitter == p]
        if not self.continues_call:
            additions[axioms.LEFT_EARLIER] = {(*key, p): True for key in earlier}
        for packet in copies:
            key = packet.message.sender, packet.message.number, packet.to
            additions[axioms.TRANSMITTED][key] = additions[axioms.LEFT][*key, p] = True
            if (*key, p) not in left and self.run.bounds.channel.startswith("fifo"):
                additions[axioms.AHEAD] |= {(k, t, *key, p): True for k, t, d in earlier if d == packet.to}

    def find_handler(self, event: Event | None, transit: Transit | None) -> Handler:
        """Return the handler that receives this packet, or else that of a send or an internal step."""
        if transit is None or transit.sent:
            name = "receive" if transit else "send" if isinstance(event, SendEvent) else "internal"
            return self.protocol.handler(name)
        control, processes = transit.packet.control, self.run.bounds.processes
        kinds = [kind for kind, shape in enumerate(self.protocol.signals) if has_shape(shape, control, processes)]
        _require(len(kinds) == 1, "different kinds of signals differ in a text", self.protocol.handlers[-2].location)
        return self.protocol.handler(SIGNAL, kinds[0])

    def tabulate_state(self) -> Tables:
        """Return the tables of the global functions in the current state."""
        run, tables = self.run, dict(self.history)
        tables[smt.FIRST_PROCESS.data] = {(): 1}
        tables[axioms.KNOWN] = {(p, k): t for p, past in run.pasts.items() for (k,), t in count_by_sender(past).items()}
        for p, state in run.states.items():
            tabulate(self.protocol.state, state, f"all {STATE}", tables, ((p, PROCESS),))
        for transit in run.in_transit.values():
            if (kind := self.find_handler(None, transit).kind) is not None:
                numbers = entry_key(Entries(set, self.protocol.signals[kind]), transit.packet.control)
                one, several = (tables.setdefault(symbol, {}) for symbol in axioms.signal_symbols(self.protocol, kind))
                key = (transit.packet.sender, transit.packet.to, *(x for x, _ in numbers))
                if key in one:
                    several[key] = True
                else:
                    one[key] = True
        return tables

    def interpret_call(self, p: int, arg: Transit | Message | None, results: Any = ()) -> Interpretation:
        """Build the interpretation of one call at process p; `arg` is the offered packet or the message to send.

        Quantifiers also range over the numbers in `results`.
        """
        run, sent, offered = self.run, arg if isinstance(arg, Message) else None, None
        signal_tables: Tables = {}
        if isinstance(arg, Transit) and isinstance(arg.packet, Packet) and arg.sent:
            offered = arg.packet, arg.sent.past
        elif isinstance(arg, Transit):
            kind = self.find_handler(None, arg).kind or 0
            tabulate(self.protocol.signals[kind], arg.packet.control, SIGNAL, signal_tables)
        local = p, run.states[p], run.pasts[p]
        sample = build_interpretation(self.protocol, len(run.processes), local, offered, sent)
        sample.tables |= signal_tables | {DEST: self.history.get(DEST, {}) | sample.tables[DEST]}
        sample.add_numbers(base.collect_integers(sample.tables) | integers_in(results))
        sample.variables |= {FROM: arg.packet.sender} if isinstance(arg, Transit) else {}
        return sample

    def agrees(self, handler: Handler, p: int, arg: Any, target: set[StepEffect], samples: Samples) -> bool:
        """Return whether the formulas of a call give exactly the steps that Python gave."""
        return evaluate_steps(self.protocol, handler, self.interpret_call(p, arg, tuple(target)), samples) == target


AnyObserver = TypeVar("AnyObserver", bound=Observer)


def _require(holds: bool, text: str, location: tuple[str, int]) -> None:
    if not holds:
        raise Unsupported(f"it is not always so that {text}", ADVICE.get(text, NO_REWRITE)).at(location)


def batch_states(processes: int, states: Sequence[Tables]) -> InterpretationBatch:
    """Batch global states for evaluation. Quantifiers range over all numbers in keys, and one more at each end."""
    tables = {id(table): (symbol, table) for state in states for symbol, table in state.items()}.values()
    keys = {0} | {at[i] for s, table in tables for i, sort in enumerate(s.takes) if sort == INT for at in table}
    return InterpretationBatch(processes, [min(keys) - 1, *sorted(keys), max(keys) + 1], states)


def explore_batches(start: Observer, on_progress: Callable[[str], None]) -> Iterator[InterpretationBatch]:
    """Yield all global states within the bound, one batch per breadth-first level."""
    for level in explore_levels(start, on_progress):
        yield batch_states(start.run.bounds.processes, [one.tabulate_state() for one in level])


def explore_levels(start: AnyObserver, on_progress: Callable[[str], None]) -> Iterator[list[AnyObserver]]:
    """Yield a shortest run to each global state within the bound, one list per breadth-first level."""
    level, seen = [start], {start.run.global_state()}
    while level:
        yield level
        before, level = level, []
        for one in before:
            on_progress(f"checking the invariant: {len(seen):,} global states")
            for event in one.run.enabled():
                if not (isinstance(event, SendEvent) and one.is_in_rendezvous()):
                    (other := one.fork()).take(event)
                    if (state := other.run.global_state()) not in seen:
                        seen.add(state)
                        level.append(other)


def random_events(observer: Observer, seed: int) -> Iterator[SendEvent | ReceiveEvent | InternalEvent]:
    """Yield the events of a random run, for the caller to take. Some channels and kinds of steps are made slow."""
    run, rng, last_process = observer.run, Random(seed), 0
    # One kind of step in four is very slow, so that its packets are overtaken and buffers fill up.
    speed = defaultdict[Any, float](lambda: rng.choice((0.05, 1, 1, 3)))
    send_weight, unicast_bias = rng.choice((0.3, 1, 3)), rng.choice((0, 2))
    sends = [SendEvent(p, dests) for p in run.processes for dests in run.bounds.destination_sets(p)]
    for _ in range(MAX_STEPS):
        events: list[Any] = [*run.enabled_receives(), *run.enabled_internals()]
        # A kind of step is given by its process, the sender of its packet, and whether that has no message.
        weights = [speed[e.process, getattr(e, "sender", 0), not getattr(e, "message", None)] for e in events]
        if sum(local.sent for local in run.locals.values()) < run.bounds.sends and not observer.is_in_rendezvous():
            send_weights = [len(e.dests) ** -unicast_bias * (4 if e.process == last_process else 1) for e in sends]
            for one in rng.choices(sends, send_weights, k=12):
                if alternatives := run.ways_to_send(one.process, one.dests):
                    events.append(SendEvent(one.process, one.dests, rng.randrange(alternatives)))
                    weights.append(send_weight)
                    break
        if not events:
            return
        yield (event := rng.choices(events, weights)[0])
        last_process = event.process


def observe_traffic(loaded: LoadedModel, bounds: Bounds) -> Traffic:
    """Find out from a few random runs how the model's messages travel. A proof checks what it assumes of that."""
    second_copies = False
    for seed, larger in enumerate(sized_bounds(bounds, ((3, 6), (4, 5), (3, 8)))):
        observer = Observer(loaded, SymbolicProtocol(), larger)
        transmitted, arrived = set[tuple[Message, int]](), set[tuple[Message | None, int]]()
        with suppress(ModelError):  # sampling meets it again, and reports it with its run
            for event in random_events(observer, seed):
                if (taken := observer.run.take(event)).wrong:
                    break
                arrived.add((taken.message, event.process))
                if taken.taken and taken.message and not arrived.issuperset(taken.deliveries):
                    return Traffic(second_copies=True, batches=True)
                for packet in (one.packet for one in taken.transmitted if isinstance(one.packet, Packet)):
                    is_stored = packet.message.sender != packet.sender and packet.message != taken.message
                    second_copies |= is_stored or (packet.message, packet.to) in transmitted
                    transmitted.add((packet.message, packet.to))
    return Traffic(second_copies)


def checked_steps(
    observer: Observer, seed: int, samples: Samples, on_progress: Callable[[str], None]
) -> Iterator[tuple[Observer, StepTaken, int]]:
    """Take a random run, and yield for each step the state before it, the step and its process.

    The calls of the COMPARED_RUNS are compared with the formulas. A violation ends the run; `samples` has it.
    """
    schedule: list[Event] = []
    try:
        yield from _take_random_run(observer, seed, samples, on_progress, schedule)
    except ModelError as error:
        # The observer takes a rendezvous in parts, and so reaches states that no run does. The search for a
        # counterexample and the long runs take it whole, and report the errors that are real.
        if not observer.is_rendezvous:
            raise replay_failure(observer.run.calls, observer.run.bounds, None, (), tuple(schedule), error) from None


def _take_random_run(
    observer: Observer, seed: int, samples: Samples, on_progress: Callable[[str], None], schedule: list[Event]
) -> Iterator[tuple[Observer, StepTaken, int]]:
    """Do the work of `checked_steps`, and append each event to `schedule`."""
    run, compares = observer.run, seed < len(COMPARED_RUNS)
    for p in run.processes if compares else ():
        compare_steps(observer, observer.protocol.handler("start"), p, None, (Step(run.states[p]),), samples)
    for event in random_events(observer, seed):
        on_progress(f"comparing the formulas with Python: {samples.values:,} values")
        before = observer.fork()
        schedule.append(event)
        if (taken := observer.take(event)).wrong:
            for name in () if observer.is_rendezvous else taken.wrong:
                samples.violations.setdefault(name, (run.bounds, tuple(schedule)))
            return
        if compares:
            compare_calls(before, taken, event.process, samples)
        yield before, taken, event.process


def sample_protocol(
    loaded: LoadedModel,
    protocol: SymbolicProtocol,
    bounds: Bounds,
    on_progress: Callable[[str], None],
    runs: Sequence[tuple[int, int]] = RUNS,
    observe: type[Observer] = Observer,
) -> Samples:
    """Sample a fixed set of seeded random runs, with the load and the channels of `bounds`.

    Raises Unsupported if the formulas disagree with the Python model, and ModelError if the model fails.
    """
    samples, states = Samples(), defaultdict[int, list[Tables]](list)
    for seed, run_bounds in enumerate(sized_bounds(bounds, runs)):
        observer = observe(loaded, protocol, run_bounds)
        run, processes, local = observer.run, run_bounds.processes, samples.interpretations
        states[processes].append(observer.tabulate_state())
        local[STATE].append(build_interpretation(protocol, processes, (1, run.states[1], run.pasts[1])))
        for _, taken, p in checked_steps(observer, seed, samples, on_progress):
            states[processes] += [*observer.intermediate_states, observer.tabulate_state()]
            # Single states and copies are sampled in the earlier runs only; global states in all.
            if seed < len(RUNS) // 2:
                local[STATE].append(build_interpretation(protocol, processes, (p, run.states[p], run.pasts[p])))
                for packet, sent, _ in taken.transmitted:
                    if sent and isinstance(packet, Packet):
                        local[CONTROL].append(build_interpretation(protocol, processes, copy=(packet, sent.past)))
    # The proof does not assume FIFO order for signals, so further runs remove the guesses that rely on it.
    for seed, run_bounds in enumerate(sized_bounds(bounds, runs[len(COMPARED_RUNS) :: 2])):
        if protocol.signals and bounds.channel.startswith("fifo"):
            on_progress("taking runs in which signals overtake")
            observer = observe(loaded, protocol, run_bounds, _OvertakingRun)
            with suppress(ModelError, Unsupported):  # such a run is not real, so nothing in it is the model's fault
                for event in random_events(observer, seed):
                    if observer.take(event).wrong:
                        break
                    states[run_bounds.processes].append(observer.tabulate_state())
    samples.global_states = [batch_states(processes, some) for processes, some in states.items()]
    return samples


def compare_calls(before: Observer, taken: StepTaken, p: int, samples: Samples) -> None:
    """Compare formulas and Python on the call that gave this step, and on the calls at p that return no step."""
    run, state = before.run, before.run.states[p]
    dests = taken.event.dests if isinstance(taken.event, SendEvent) else run.bounds.destination_sets(p)[-1]
    message = Message(p, run.locals[p].sent + 1, dests)
    # Each call is (method, argument, Python's steps). For a packet the method is None, and is looked up below.
    calls: list[Any] = [("send", message, run.calls.send(state, message))]
    calls.append(("internal", None, run.calls.internal(p, state)))
    for transit in run.in_transit.values():
        if transit.packet.to == p and (steps := base.offer_packet(run, transit)) is not None:
            calls.append((None, transit, steps))
    for name, arg, steps in calls:
        if not steps or arg == (taken.taken or taken.message):
            handler = before.protocol.handler(name) if name else before.find_handler(None, arg)
            compare_steps(before, handler, p, arg, steps, samples)


def diagnose_mismatch(observer: Observer, handler: Handler, p: int, arg: Any, target: set[StepEffect]) -> Unsupported:
    """Return the error for formulas that disagree with Python. Raises Unsupported if a side condition is false."""
    bind_queue_heads(handler, sample := observer.interpret_call(p, arg, tuple(target)))
    for formula, text, location in handler.obligations:
        _require(sample.holds_universally(formula), text, location)
    return mismatch_error(handler.name, observer.run.states[p]).at(handler.location)


def _to_effect(state: Any, packets: Sequence[Packet | Signal], delivered: Sequence[Message]) -> StepEffect:
    return StepEffect(state, frozenset(Counter(map(to_immutable, packets)).items()), tuple(delivered))


def compare_steps(
    observer: Observer, handler: Handler, p: int, arg: Any, steps: Sequence[Step], samples: Samples
) -> None:
    """Check that the formulas give the same steps as Python, ignoring the order of signals."""
    target = {
        _to_effect(to_immutable(step.state, observer.protocol.state), step.packets, step.delivered) for step in steps
    }
    interpret = partial(observer.interpret_call, p, arg, tuple(target))
    in_order = all(allows_packet_order(handler, interpret, step.packets) for step in steps)
    if not in_order or not observer.agrees(handler, p, arg, target, samples):
        raise diagnose_mismatch(observer, handler, p, arg, target)
    samples.calls += 1
    samples.values += 1


MAX_ITERATIONS = 200
"""The number of loop iterations that are tried to reproduce one step of the Python model."""


class IteratingObserver(Observer):
    """An observer for loops. Python delivers three buffered messages in one step, but the formulas take one step for
    each. This class finds those smaller steps, and records their `intermediate_states`: the invariant must hold there.
    """

    def _split_into_iterations(
        self, handler: Handler, p: int, arg: Any, target: StepEffect, samples: Samples, seen: set[Any]
    ) -> Iterator[list[StepEffect]]:
        """Yield the ways in which a call of the handler and the iterations after it produce the `target` step."""
        # Depth-first search: take one step of the formulas, subtract its packets and deliveries from the target, and
        # let further iterations produce the `rest`. `seen` has the pairs (state, rest) that were tried.
        final, packets, messages = target
        sample = self.interpret_call(p, arg, target)
        for move in handler.moves:
            for part in evaluate_steps(self.protocol, replace(handler, moves=[move]), sample, samples):
                (state, step_packets, step_deliveries), remaining_packets = part, Counter(dict(packets))
                remaining_packets.subtract(dict(step_packets))
                rest = StepEffect(final, frozenset((+remaining_packets).items()), messages[len(step_deliveries) :])
                has_other_packets = any(count < 0 for count in remaining_packets.values())
                if has_other_packets or messages[: len(step_deliveries)] != step_deliveries:
                    continue
                if not move.next_loop and rest == (state, frozenset(), ()):
                    yield [part]
                elif move.next_loop and (state, rest) not in seen and len(seen) < MAX_ITERATIONS:
                    seen.add((state, rest))
                    successor = self.fork()
                    successor.run.locals[p] = successor.run.locals[p]._replace(state=state)
                    successor.history = self.history | {DEST: sample.tables[DEST]}
                    for later_steps in successor._split_into_iterations(move.next_loop, p, None, rest, samples, seen):
                        yield [part, *later_steps]

    def agrees(self, handler: Handler, p: int, arg: Any, target: set[StepEffect], samples: Samples) -> bool:
        """Return whether the formulas of a call allow Python's steps, and allow none if Python gave none."""
        if not target or not any(move.next_loop for move in handler.moves):
            return super().agrees(handler, p, arg, target, samples)
        return all(any(self._split_into_iterations(handler, p, arg, one, samples, set())) for one in target)

    def take(self, event: Event) -> StepTaken:
        """Take a step. Raises Unsupported if the formulas or the network theory do not describe it."""
        if not self.protocol.loops:
            return super().take(event)
        assert isinstance(event, SendEvent | ReceiveEvent | InternalEvent)
        # The step is taken in two forks: whole in `atomic`, to learn its result, and in parts in `stepwise`.
        self.intermediate_states, p, atomic, stepwise = (), event.process, self.fork(), self.fork()
        handler = self.find_handler(event, (taken := atomic.run.take(event)).taken)
        if not any(move.next_loop for move in handler.moves):
            return super().take(event)
        packets, arg = [to_immutable(one.packet) for one in taken.transmitted], taken.taken or taken.message
        target = _to_effect(to_immutable(atomic.run.states[p], self.protocol.state), packets, taken.delivered)
        parts = next(self._split_into_iterations(handler, p, arg, target, Samples(), set()), [])
        steps = [
            Step(state, tuple(sorted(Counter(dict(counts)).elements(), key=packets.index)), delivered)
            for state, counts, delivered in parts
        ]
        reproduced = [one for step in steps for one in step.packets]
        if not steps or _copies_by_receiver(reproduced) != _copies_by_receiver(packets):
            raise diagnose_mismatch(self, handler, p, arg, {target})
        # Replay each part as a step of a stub model: the first as the event itself, the others as internal steps.
        for i, step in enumerate(steps):
            self.intermediate_states += (stepwise.tabulate_state(),) if 0 < i < len(steps) - 1 else ()
            stepwise.run.calls = cast(ModelCalls, _StubCalls(self.run.calls, (step,) * (event.alternative + 1)))
            stepwise.continues_call = i > 0
            Observer.take(stepwise, InternalEvent(p, 0) if i else event)
        self.history = stepwise.history
        return self.run.take(event)


def _copies_by_receiver(packets: list[Any]) -> list[Packet]:
    return sorted((one for one in packets if isinstance(one, Packet)), key=lambda one: one.to)


class _StubCalls:
    """A stand-in for the calls of a model that returns the same `steps` from every method, and imposes no order."""

    channel_rule = "unordered"

    def __init__(self, calls: ModelCalls, steps: tuple[Step, ...]) -> None:
        self._calls = calls
        self.build_message = lambda *fields: Message(*fields[:3])
        self.send = self.receive = self.signal = self.internal = lambda *_: steps

    def __getattr__(self, name: str) -> Any:
        return getattr(self._calls, name)
