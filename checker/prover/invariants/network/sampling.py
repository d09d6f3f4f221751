"""Takes random runs of a model with buffers, relays or signals, before Z3 is asked anything.

`sample_protocol` collects the global states of these runs, on which guessed invariants are then tried. In the first
runs it also tests the translation, by comparing each call with the formulas. On a mismatch the model is reported as
unsupported, so that nothing is proved about the wrong formulas. An `Observer` (observer.py) executes a run and turns
its states into tables. Seeds are fixed, so every attempt sees the same runs.

`observe_traffic` runs even earlier, to find out whether a message may reach a process in several packets, or inside
another message's packet. That decides how the model is translated.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import suppress
from functools import cache, partial
from random import Random
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.result import Event, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run, StepTaken, Transit
from precede.checker.search.failures import replay_failure
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Step
from ...trusted.smt.evaluation import Interpretation, Tables
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.handlers import SymbolicProtocol, Traffic
from ...trusted.symexec.translation.model_interface import CONTROL, STATE
from ..base.interpretations import CopyWithPast, StateWithPast, build_interpretation
from ..base.sampling import Samples, offer_packet, sized_bounds
from ..comparison.calls import Call, Tally
from ..comparison.protocol_agreement import ProtocolComparison
from .exploration import batch_states
from .observer import Observer, require_assumption

COMPARED_RUNS = ((2, 6), (3, 7), (4, 7), (3, 8), (5, 4), (6, 2))
RUNS = (*COMPARED_RUNS, *((3, 9), (4, 10), (4, 8)) * 14)
"""The numbers of processes and sends of each run. The later runs only give samples, without comparison."""
RELAY_RUNS = ((2, 5), (3, 5), (4, 3), (3, 6), (5, 2), (6, 1), *((3, 7), (4, 4), (3, 5)) * 6)
"""The same for a model with second copies, in which each message takes about n * n steps."""
MAX_STEPS = 150
"""A random run is cut off after this many steps, because signals and internal steps need not cease."""
Argument = Message | Transit | None
"""The argument of a call: a message to send, a packet to receive, or None for an internal step."""


class _OvertakingRun(Run):
    """A run in which FIFO channels order only copies, not signals. A proof assumes no more than that."""

    def _blocking_packet(self, transit: Transit) -> Transit | None:
        """Return the older packet of the same channel that must be received before this one, if there is any."""
        if not transit.sent:  # a signal
            return None
        channel = self.on_channel(transit.packet.sender, transit.packet.to)
        older_copies = [other for other in channel if other.sent and other.number < transit.number]
        if self.bounds.channel == "fifo":  # there an older copy blocks only if its receiver would accept it (`offers`)
            return next(filter(self.offers, older_copies), None)
        return older_copies[0] if older_copies else None


def random_events(observer: Observer, seed: int) -> Iterator[SendEvent | ReceiveEvent | InternalEvent]:
    """Yield the events of a random run, for the caller to take. Some channels and kinds of steps are made slow."""
    run, rng, last_process = observer.run, Random(seed), 0
    # One kind of step in four is very slow, so that its packets are overtaken and buffers fill up.
    speed = defaultdict[Hashable, float](lambda: rng.choice((0.05, 1, 1, 3)))
    # Each run has its own eagerness to send, and its own preference for few destinations.
    send_weight, unicast_bias = rng.choice((0.3, 1, 3)), rng.choice((0, 2))
    sends = [SendEvent(p, dests) for p in run.processes for dests in run.bounds.destination_sets(p)]
    for _ in range(MAX_STEPS):
        events: list[Any] = [*run.enabled_receives(), *run.enabled_internals()]
        weights = [speed[_classify(event)] for event in events]
        has_sends_left = sum(local.sent for local in run.locals.values()) < run.bounds.sends
        if has_sends_left and not observer.is_in_rendezvous():
            # Offer one send: the first of 12 draws that the model accepts. The process that acted last is favoured,
            # which makes causal chains.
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


def _classify(event: ReceiveEvent | InternalEvent) -> Hashable:
    """Return the kind of a step: its process, the sender of its packet, and whether it lacks a message."""
    return event.process, getattr(event, "sender", 0), not getattr(event, "message", None)


def observe_traffic(loaded: LoadedModel, bounds: Bounds) -> Traffic:
    """Find out from a few random runs how the model's messages travel. A proof checks what it assumes of that."""
    second_copies = False
    for seed, run_bounds in enumerate(sized_bounds(loaded, bounds, ((3, 6), (4, 5), (3, 8)))):  # (processes, sends)
        observer = Observer(loaded, SymbolicProtocol(), run_bounds)  # an empty protocol: nothing is translated yet
        transmitted = set[tuple[Message, int]]()  # pairs (message, receiver), like `arrived`
        arrived = set[tuple[Message | None, int]]()
        with suppress(ModelError):  # sampling meets it again, and reports it with its run
            for event in random_events(observer, seed):
                if (step := observer.run.take(event)).wrong:
                    break
                arrived.add((step.message, event.process))
                # A receipt that delivers a message which has not arrived in a packet of its own delivers a batch.
                if step.taken and step.message and not arrived.issuperset(step.deliveries):
                    return Traffic(second_copies=True, batches=True)
                for packet in (transit.packet for transit in step.transmitted if isinstance(transit.packet, Packet)):
                    # Passing on another's message later than in its receipt counts as a second copy too.
                    is_stored = packet.message.sender != packet.sender and packet.message != step.message
                    second_copies |= is_stored or (packet.message, packet.to) in transmitted
                    transmitted.add((packet.message, packet.to))
    return Traffic(second_copies, in_order=bounds.channel.startswith("fifo") and not second_copies)


def checked_steps(
    observer: Observer, seed: int, samples: Samples, on_progress: Callable[[str], None]
) -> Iterator[tuple[Observer, StepTaken, int]]:
    """Take a random run, and yield for each step a copy of the observer as it was before, the step, and its process.

    `seed` is also the run's index: the first runs, as many as COMPARED_RUNS has, compare each call with the formulas.
    A violation ends the run, and is recorded in `samples`.
    """
    schedule: list[Event] = []
    run, compares = observer.run, seed < len(COMPARED_RUNS)
    try:
        if compares:
            for p in run.processes:
                start = Call("start", p, run.bounds.processes)
                require_agreement(ProtocolComparison(observer.protocol, start, (Step(run.states[p]),), samples))
        for event in random_events(observer, seed):
            on_progress(f"comparing the formulas with Python: {samples.values:,} values")
            before = observer.fork()
            schedule.append(event)
            if (taken := observer.take(event)).wrong:
                for name in () if observer.is_rendezvous else taken.wrong:  # in parts of a rendezvous it may be unreal
                    samples.violations.setdefault(name, (run.bounds, tuple(schedule)))
                return
            if compares:
                compare_calls(before, taken, event.process, samples)
            yield before, taken, event.process
    except ModelError as error:
        # The observer takes a rendezvous in parts, and so reaches states that no run does. The search for a
        # counterexample and the long runs take it whole, and report the errors that are real.
        if not observer.is_rendezvous:
            raise replay_failure(run.calls, run.bounds, None, (), tuple(schedule), error) from None


def sample_protocol(
    loaded: LoadedModel,
    protocol: SymbolicProtocol,
    bounds: Bounds,
    on_progress: Callable[[str], None],
    runs: Sequence[tuple[int, int]] = RUNS,
    observe: type[Observer] = Observer,
    interpret: Callable[..., Interpretation] = build_interpretation,
) -> Samples:
    """Sample a fixed set of seeded random runs, with the kinds of sends and channels of `bounds`.

    `runs` has the (processes, sends) of each, and `observe` is the class that executes them. `interpret` builds
    the sample of a state or a copy.

    Raises Unsupported if the formulas disagree with the Python model, and ModelError if the model fails.
    """
    samples = Samples()
    states = defaultdict[int, list[Tables]](list)  # the global states, by their number of processes
    # Runs of one size are forks of one observer. They share its model calls, of which only the first are repeated.
    start = cache(partial(observe, loaded, protocol))
    for seed, run_bounds in enumerate(sized_bounds(loaded, bounds, runs)):
        observer = start(run_bounds).fork()
        run = observer.run
        processes = run_bounds.processes
        states[processes].append(observer.tabulate_state())
        samples.add(seed, STATE, interpret(protocol, processes, StateWithPast.from_run(run, 1)))
        for _, taken, p in checked_steps(observer, seed, samples, on_progress):
            states[processes] += [*observer.intermediate_states, observer.tabulate_state()]
            # Single states and copies are sampled in a fixed number of runs only; global states in all.
            if seed < len(RUNS) // 2:
                samples.add(seed, STATE, interpret(protocol, processes, StateWithPast.from_run(run, p)))
                for packet, sent, _ in taken.transmitted:
                    if sent and isinstance(packet, Packet):
                        samples.add(seed, CONTROL, interpret(protocol, processes, copy=CopyWithPast(packet, sent.past)))
    if protocol.signals and bounds.channel.startswith("fifo"):
        # The proof does not assume FIFO order for signals, so further runs remove the guesses that rely on it.
        for seed, run_bounds in enumerate(sized_bounds(loaded, bounds, runs[len(COMPARED_RUNS) :: 2])):
            on_progress("taking runs in which signals overtake")
            observer = observe(loaded, protocol, run_bounds, _OvertakingRun)
            states[run_bounds.processes] += _sample_overtaking_run(observer, seed)
    samples.global_states = [batch_states(processes, some) for processes, some in states.items()]
    return samples


def _sample_overtaking_run(observer: Observer, seed: int) -> Iterator[Tables]:
    """Yield the global states of a random run. Such a run is not real, so an error in it merely ends it."""
    with suppress(ModelError, Unsupported):
        for event in random_events(observer, seed):
            if observer.take(event).wrong:
                break
            yield observer.tabulate_state()


def compare_calls(before: Observer, taken: StepTaken, p: int, tally: Tally) -> None:
    """Compare formulas and Python on the call that gave this step, and on the calls at p that return no step."""
    run, state = before.run, before.run.states[p]
    # `send` is called with the step's own message, or else with an arbitrary one, to see whether it is refused.
    dests = taken.event.dests if isinstance(taken.event, SendEvent) else run.bounds.destination_sets(p)[-1]
    message = Message(p, run.locals[p].sent + 1, dests)
    answers: list[tuple[Argument, Sequence[Step] | None]] = [  # None if the call fails, but no run would make it
        (message, run.calls.send(state, message)),
        (None, run.calls.internal(p, state)),
        *((transit, offer_packet(run, transit)) for transit in run.in_transit.values() if transit.packet.to == p),
    ]
    for given, steps in answers:
        is_this_step = given == (taken.taken or taken.message)  # the packet that the step received, or its message
        if steps is not None and (is_this_step or not steps):
            require_agreement(ProtocolComparison(before.protocol, build_call(before, p, given), steps, tally))


def build_call(observer: Observer, p: int, given: Argument) -> Call:
    """Return the call by which p would now send a message, receive a packet, or else take an internal step."""
    processes, state = observer.run.bounds.processes, observer.run.states[p]
    if isinstance(given, Transit):
        observer.find_handler(None, given)  # it refuses a signal whose kind is ambiguous
        return Call.receiving(given.packet, processes, state)
    return Call("send" if given else "internal", p, processes, state, given)


def require_agreement(comparison: ProtocolComparison) -> None:
    """Raise Unsupported unless the formulas give the same steps as Python."""
    if not comparison.agrees():
        raise diagnose_mismatch(comparison)


def diagnose_mismatch(comparison: ProtocolComparison) -> Unsupported:
    """Return the error for formulas that disagree with Python. Raises Unsupported if an obligation is false."""
    if obligation := comparison.find_false_obligation():
        require_assumption(False, obligation.text, obligation.location)
    return comparison.mismatch_error().at(comparison.location)
