"""Takes random runs of a direct Python model, before Z3 is asked anything.

The runs serve two purposes. They test the translation: at each call, the formulas must give the same guard, state and
packets as the Python code (`RandomWalk._compare`). And they give samples of states and copies, on which guessed
invariants are tried. Seeds are fixed, so every attempt sees the same runs.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial
from random import Random

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId, Past, Sent
from precede.checker.core.loading import LoadedModel
from precede.checker.core.property_records import CAUSAL_ORDER, NO_NEEDLESS_DELAY
from precede.checker.core.result import Event, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.local_steps import Transit
from precede.checker.search.directed.call_cache import CachedCalls
from precede.checker.search.failures import replay_failure
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Step
from ...trusted.smt.evaluation import Interpretation
from ...trusted.symexec.rewrite_advice import violated_obligation
from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ...trusted.symexec.translation.model_interface import CONTROL, STATE
from ..comparison.agreement import DirectComparison
from ..comparison.calls import Call, Tally
from .interpretations import CopyWithPast, StateWithPast, build_interpretation, count_by_sender
from .vectorised import InterpretationBatch

COMPARED_RUNS = ((2, 6), *((3, 9), (4, 10)) * 4, (5, 10), (6, 8))
RUNS = (*COMPARED_RUNS, *((3, 14), (4, 16), (4, 16)) * 6)
"""The numbers of processes and sends of each run. The later runs only give samples, without comparison."""
SLOW, FAST = 1, 10
"""The speeds of channels: the weights with which their receipts are chosen."""


@dataclass
class Samples(Tally):
    """The samples and violations from the random runs. As a `Tally`, it also counts the compared calls and values."""

    interpretations: dict[str, list[Interpretation]] = field(default_factory=lambda: {STATE: [], CONTROL: []})
    """The sampled states, and the sampled copies."""
    global_states: list[InterpretationBatch] = field(default_factory=list)
    """The global states of a model that is not direct."""
    violations: dict[str, tuple[Bounds, tuple[Event, ...]]] = field(default_factory=dict)
    """By the name of a violated property, the bounds and the events of the first run that violates it."""
    runs: dict[int, list[Interpretation]] = field(default_factory=dict)
    """The `interpretations` again, by the seed of their run."""

    def add(self, seed: int, holder: str, sample: Interpretation) -> None:
        """Record a state or a copy (the `holder`) of the run with this seed."""
        self.interpretations[holder].append(sample)
        self.runs.setdefault(seed, []).append(sample)


def sized_bounds(loaded: LoadedModel, bounds: Bounds, sizes: Sequence[tuple[int, int]]) -> list[Bounds]:
    """Return `bounds` with each (processes, sends), unless the model's size fixes the processes.

    The index of a random run in such a list is its seed.
    """
    return [replace(bounds, processes=loaded.size or n, sends=sends, sends_per_process=None) for n, sends in sizes]


def take_walks(
    loaded: LoadedModel, bounds: Bounds, on_progress: Callable[[str], None], start: Callable[[Run, int], RandomWalk]
) -> None:
    """Complete each of the random RUNS. `start` makes the walk for a new run and its seed.

    Raises Unsupported if the formulas disagree with the Python model, and ModelError if the model fails.
    """
    # Each step offers all packets in transit again, and runs of one size begin alike, so most calls are known.
    get_calls = cache(partial(CachedCalls, loaded))
    for seed, run_bounds in enumerate(sized_bounds(loaded, bounds, RUNS)):
        walk = start(Run(get_calls(run_bounds), run_bounds), seed)
        try:
            while walk.step():
                on_progress(f"comparing the formulas with Python: {walk.samples.values:,} values")
        except ModelError as error:
            raise replay_failure(walk.run.calls, run_bounds, None, (), tuple(walk.schedule), error) from None


def offer_packet(run: Run, transit: Transit) -> tuple[Step, ...] | None:
    """Return the steps with which the receiver would take a packet now, wherever the packet is in its channel.

    The formulas are also compared with Python for packets that a FIFO channel holds back. No run makes such a call, so
    if it raises, that is no fault of the model, and the result is None. Any other call raises ModelError.
    """
    packet, state = transit.packet, run.states[transit.packet.to]
    try:
        return run.calls.receive(state, packet) if isinstance(packet, Packet) else run.calls.signal(state, packet)
    except ModelError:
        if _is_held_back(run, transit):
            return None
        raise


def _is_held_back(run: Run, transit: Transit) -> bool:
    """Return whether an older packet of the channel must be received first. On `fifo`, one that waits need not."""
    channel = run.on_channel(transit.packet.sender, transit.packet.to)
    older = channel[: transit.index_in(channel)]
    if run.calls.channel_rule == "fifo":
        return any(offer_packet(run, transit) for transit in older)
    return run.calls.channel_rule == "fifo-delivery" and bool(older)


class RandomWalk:
    """One random run. Each step adds its state and copies to the samples, and tests the formulas against Python."""

    def __init__(
        self,
        run: Run,
        seed: int,
        algorithm: SymbolicAlgorithm,
        samples: Samples,
        interpret: Callable[..., Interpretation] = build_interpretation,
    ) -> None:
        self.run, self.algorithm, self.samples, self.seed = run, algorithm, samples, seed
        self.process_count = run.bounds.processes
        self._interpret = partial(interpret, algorithm, self.process_count)  # builds the sample of a state or a copy
        self.compares = seed < len(COMPARED_RUNS)  # whether this run tests the formulas
        self.schedule = list[SendEvent | ReceiveEvent | InternalEvent]()
        self.rng = rng = Random(seed)
        self.receive_bias = rng.choice((0.5, 2, 4))  # favours receipts over sends
        self.unicast_bias = rng.choice((0.0, 2.0))  # favours small sets of destinations
        # A third of the channels are slow, so that causal chains overtake their messages.
        self.speed = {(p, q): rng.choice((SLOW, FAST, FAST)) for p in run.processes for q in run.processes}
        for p in run.processes:
            self._compare("start", p, (Step(run.states[p]),))
        samples.add(seed, STATE, self._interpret(StateWithPast.from_run(run, 1)))

    def _speed_of(self, receipt: ReceiveEvent) -> int:
        """Return the speed of the channel on which the copy arrives."""
        assert receipt.message is not None  # a direct model has no signals
        sender, _ = receipt.message
        return self.speed[sender, receipt.process]

    def step(self) -> bool:
        """Take a random step; return False at the end of the run."""
        run = self.run
        if (event := self._choose_event()) is None:
            return False
        p, past = event.process, run.pasts[event.process]
        self._offer_copies(p, past, event)
        self.schedule.append(event)
        result = run.take(event)
        if result.wrong:  # the step has delivered a message too early
            self._record_violation(CAUSAL_ORDER.name)
            return False
        self.samples.add(self.seed, STATE, self._interpret(StateWithPast.from_run(run, p)))
        for transit in result.transmitted:
            assert isinstance(transit.packet, Packet)
            self.samples.add(self.seed, CONTROL, self._interpret(copy=CopyWithPast(transit.packet, past)))
        return True

    def _offer_copies(self, p: int, past: Past, event: Event) -> None:
        """Before p takes the event, offer it each copy. Compare the formulas on the one taken and those that wait."""
        for transit in self.run.in_transit.values():
            packet, sent = transit.packet, transit.sent
            if packet.to != p or not isinstance(packet, Packet) or sent is None:
                continue
            if (steps := offer_packet(self.run, transit)) is None:
                continue
            is_received = isinstance(event, ReceiveEvent) and event.message == sent.id
            if is_received or not steps:
                self._compare("receive", p, steps, packet)
            self._record_offer(sent, bool(steps), is_received, missing=sent.past.to(p) - past.delivered_at(p))

    def _record_offer(self, sent: Sent, is_ready: bool, is_received: bool, missing: frozenset[MessageId]) -> None:
        """Note the model's answer to the offer of a copy, whose `missing` predecessors are not delivered yet."""
        if not is_ready and not missing:
            self._record_violation(NO_NEEDLESS_DELAY.name)

    def _record_violation(self, name: str) -> None:
        self.samples.violations.setdefault(name, (self.run.bounds, tuple(self.schedule)))

    def _choose_event(self) -> SendEvent | ReceiveEvent | InternalEvent | None:
        """Choose a random event, or None. The more copies can be received, the less likely is another send."""
        receives = self.run.enabled_receives()
        send = self._choose_send() if self.rng.random() < 1 / (1 + len(receives) * self.receive_bias) else None
        if send or not receives:
            return send
        return self.rng.choices(receives, [self._speed_of(event) for event in receives])[0]

    def _choose_send(self) -> SendEvent | None:
        """Choose a random send that the model allows. Prefer the process that acted last, for long causal chains."""
        run, last = self.run, self.schedule[-1].process if self.schedule else 0
        if sum(isinstance(event, SendEvent) for event in self.schedule) == run.bounds.sends:
            return None
        sends = [SendEvent(p, dests) for p in run.processes for dests in run.bounds.destination_sets(p)]
        weights = [len(e.dests) ** -self.unicast_bias * (3 if e.process == last else 1) for e in sends]
        for event in self.rng.choices(sends, weights, k=10):
            p, state, past = StateWithPast.from_run(run, event.process)
            message = Message(p, count_by_sender(past).get((p,), 0) + 1, event.dests)
            steps = run.calls.send(state, message)
            self._compare("send", p, steps, message)
            if steps:
                return event
        return None

    def _compare(self, method: str, p: int, steps: Sequence[Step], argument: Message | Packet | None = None) -> None:
        """Raise Unsupported unless the formulas give the `steps` that the Python model has returned at p."""
        call = Call(method, p, self.process_count, self.run.states[p], argument)
        comparison = DirectComparison(self.algorithm, call, steps, self.samples)
        if self.compares and not comparison.agrees():
            if obligation := comparison.find_false_obligation():
                raise violated_obligation(obligation.text).at(obligation.location)
            raise comparison.mismatch_error().at(comparison.location)
