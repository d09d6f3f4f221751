"""Random runs of a model with more processes and sends than an exhaustive search can cover.

Some are the biased walks of the guided search, and the others follow a pattern (`chain`): one packet is late, and a
causal chain of other messages overtakes it. Every violation of causal order has this form, but busy random runs rarely
expose it: other late packets hold the last message back, or other messages pass on the dependency that the chain has
lost.

After each step, every packet that is too early is offered to its receiver in a copy of the run, whether or not the run
would have tried it.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.loading.user_code import calls_user_code
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.property_records import CAUSAL_ORDER
from precede.checker.core.result import InternalEvent, ReceiveEvent, Schedule, SendEvent
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.semantics.local_steps import is_deliverable
from precede.checker.core.semantics.monitor import Locals, Monitor
from precede.checker.search.directed.intents import Intent, Script
from precede.checker.search.directed.walks import Walk, draw_biases
from precede.checker.support.errors import ModelError
from precede.models import Message, Model, Packet, Signal

SIZES = ((3, 10), (4, 8), (5, 9), (4, 14), (6, 10))
"""The numbers of processes and sends, used in turn."""
WALK_INTERVAL = 4
"""A seed that is a multiple of this gives a free walk, and any other a chain, which is shorter."""
MAX_IDLE_STEPS = 25
"""A run without undelivered messages ends after so many steps in a row that neither send nor deliver."""
MAX_SEMANTIC_SENDS = 6
"""Under semantic order, the time to hash a causal past grows exponentially with its length."""
WARM_UP_SENDS = (0, 0, 1, 2, 4)
HOPS = (0, 1, 2, 2, 3, 4)
FURTHER_DESTINATIONS = (0.0, 0.0, 0.3)
"""Each run draws from these: its sends before the late one, the hops of its chain, and the probability that a multicast
also goes to any other process."""
P_LATEST_DEPENDENCY = 0.8
"""Under semantic order, the probability that an event depends on the one before it, which keeps the chain intact."""


class RandomRun(NamedTuple):
    """One run with all that it transmitted. `violations` has a schedule for each violated property."""

    bounds: Bounds
    schedule: Schedule
    packets: list[Packet | Signal]
    violations: dict[str, Schedule]
    error: ModelError | None
    refuses_sends: bool


def choose_sizes(loaded: LoadedModel, bounds: Bounds) -> list[Bounds]:
    """Return the bounds of the random runs, without the numbers of processes for which the model refuses to start."""
    sizes = []
    for processes, sends in SIZES:
        most = MAX_SEMANTIC_SENDS if loaded.model.semantic else sends
        if max(map(max, bounds.groups), default=0) <= processes:
            size = replace(bounds, processes=processes, sends=most, sends_per_process=None)
            try:
                Run(ModelCalls(loaded, size), size)
            except ModelError:
                continue
            sizes.append(size)
    return sizes or [bounds]


def list_walk_seeds(count: int) -> range:
    """Return the seeds of so many free walks, whose headers are more varied than those of chains."""
    return range(0, count * WALK_INTERVAL, WALK_INTERVAL)


def take_random_runs(
    loaded: LoadedModel, sizes: Sequence[Bounds], properties: tuple[str, ...], seeds: Sequence[int]
) -> Iterator[RandomRun]:
    """Yield one run for each seed. Two models that enable the same steps get the same runs."""
    for seed in seeds:
        bounds, rng = sizes[seed % len(sizes)], Random(seed)
        biases = draw_biases(bounds, rng)._replace(sends=bounds.sends, members=tuple(range(1, bounds.processes + 1)))
        script: Script = ()
        if seed % WALK_INTERVAL:
            script, biases = draw_chain(loaded.model, bounds, rng), biases._replace(sends=0)
        calls, monitor = _SingleCalls(loaded, bounds), _ProbingMonitor(properties)
        walk, error = Walk(Run(calls, bounds), monitor, biases, rng), None
        try:
            walk.execute(script)
        except _Idle:
            pass
        except ModelError as raised:
            error = raised
        schedule = tuple(walk.schedule)
        violations = {name: schedule[:length] for name, length in walk.violations.items()}
        if monitor.early_receipt:
            length, receipt = monitor.early_receipt
            violations[CAUSAL_ORDER.name] = (*schedule[:length], receipt)
        yield RandomRun(bounds, schedule, monitor.packets, violations, error, calls.has_refused_send)


class _Idle(Exception):
    """Ends a run in which all messages have long been delivered, and only a token or a heartbeat goes on."""


class _SingleCalls(ModelCalls):
    """Makes each call of one run once. Tests of determinism, which take most of the time, are left to the searches."""

    def __init__(self, loaded: LoadedModel, bounds: Bounds) -> None:
        super().__init__(loaded, bounds)
        self.has_refused_send = False
        self._results: dict[tuple[object, ...], tuple[Any, tuple[Any, ...]]] = {}
        """Results by method and addresses of the arguments. Holding these snapshots keeps their addresses taken."""

    @calls_user_code
    def _call(self, method: str, validate: Callable[..., Any], *arguments: Any) -> Any:
        key = method, *(argument if type(argument) is Message else id(argument) for argument in arguments)
        if key not in self._results:
            self._results[key] = validate(self._evaluate(method, arguments), *arguments), arguments
        result, _ = self._results[key]
        self.has_refused_send |= method == "send" and not result
        return result


class _ProbingMonitor(Monitor):
    """Also collects the packets, and looks one receipt ahead for a violation of causal order."""

    def __init__(self, properties: tuple[str, ...]) -> None:
        super().__init__(properties)
        self.packets: list[Packet | Signal] = []
        self.early_receipt: tuple[int, ReceiveEvent] | None = None
        """After how many steps a receipt that violates causal order was first enabled, and that receipt."""
        self._steps = self._idle_steps = 0

    def wrong_after(self, run: Run, before: Locals, taken: StepTaken) -> frozenset[str]:
        self._steps += 1
        self._idle_steps = 0 if taken.message or taken.deliveries else self._idle_steps + 1
        if self._idle_steps > MAX_IDLE_STEPS and not run.undelivered():
            raise _Idle
        self.packets += (transit.packet for transit in taken.transmitted)
        if CAUSAL_ORDER.name in self.names and self.early_receipt is None:
            self.early_receipt = next(((self._steps, event) for event in _find_early_receipts(run, taken)), None)
        return super().wrong_after(run, before, taken)


def _find_early_receipts(run: Run, taken: StepTaken) -> Iterator[ReceiveEvent]:
    """Yield the receipts that violate causal order, among those that the last step may have enabled."""
    changed, new = dict(taken.states), {transit.number for transit in taken.transmitted}
    for number, transit in run.in_transit.items():
        to = transit.packet.to
        if transit.sent is None or not (to in changed or number in new):
            continue
        if not is_deliverable(transit.sent, run.locals[to].past, to) and run.receivable(transit):
            receipt = ReceiveEvent(to, transit.message, sender=transit.packet.sender, place=run.place_of(transit))
            if CAUSAL_ORDER.name in run.branch().take(receipt).wrong:
                yield receipt


def draw_chain(model: Model, bounds: Bounds, rng: Random) -> Script:
    """Return a script: a few warm-up messages, the late one to `target`, and a chain of hops that ends there too.

    A model that has to wait at some step will skip that step.
    """
    builder, processes = _ScriptBuilder(model, bounds, rng), range(1, bounds.processes + 1)
    hops = rng.choice(HOPS)
    for _ in range(min(rng.choice(WARM_UP_SENDS), bounds.sends - hops - 2)):
        sender, to = rng.sample(processes, 2)
        builder.add_message(sender, to)
    sender, target = rng.sample(processes, 2)
    informed = builder.add_message(sender, target, is_late=True)
    sender = rng.choice([sender, *informed])
    for _ in range(hops if bounds.processes > 2 else 0):
        successor = rng.choice([p for p in processes if p not in (sender, target)])
        builder.add_message(sender, successor)
        sender = successor
    builder.add_message(sender, target)
    return tuple(builder.intents)


class _ScriptBuilder:
    def __init__(self, model: Model, bounds: Bounds, rng: Random) -> None:
        self.model, self.bounds, self.rng = model, bounds, rng
        self.intents: list[Intent] = []
        self._p_further = {"broadcast": 1.0, "unicast": 0.0}.get(bounds.dests, rng.choice(FURTHER_DESTINATIONS))
        self._events: Counter[int] = Counter()  # by process, the number of its events so far

    def add_message(self, sender: int, to: int, is_late: bool = False) -> list[int]:
        """Add a send with its receipts, except that at `to` if it is late. Return the processes that receive it."""
        others = (p for p in range(1, self.bounds.processes + 1) if p != sender)
        dests = [p for p in others if p == to or self.rng.random() < self._p_further]
        send = len(self.intents)  # an `Intent` is an event with this id of its send, and the sender of its packet
        self.intents.append(Intent(SendEvent(sender, frozenset(dests), self._draw_alternative(sender)), send))
        receivers = [p for p in dests if p != to or not is_late]
        for receiver in receivers:
            self.intents.append(Intent(ReceiveEvent(receiver, None, self._draw_alternative(receiver)), send, sender))
            if not self.model.direct:  # it may deliver from its buffer in a step of its own, and acknowledge
                self.intents += Intent(InternalEvent(receiver)), Intent(ReceiveEvent(sender, None), sender=receiver)
        return receivers

    def _draw_alternative(self, process: int) -> int:
        """Under semantic order, the alternative of a step is the number of the event on which it depends."""
        if not self.model.semantic:
            return 0
        latest = self._events[process]
        self._events[process] += 1
        return latest if self.rng.random() < P_LATEST_DEPENDENCY else self.rng.randint(0, latest)
