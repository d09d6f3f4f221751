"""Takes random runs from given calls, for search.py and lowering.py, and compares each of their calls.

`trials.within(work, items)` ends a loop once it has cost that much work.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from precede.models import Message, Model, Packet, Signal, Step
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import overrides
from .calls import Call, Encoding
from .trials import Trials
from .variation import Variation

STAGE_WORK = 400_000
"""The work of a stage that looks for nothing in particular."""
SMALL = 6
"""A constant up to this one needs no search: the short runs already reach values below and above it."""


class Fuzzer:
    """Makes new calls from known ones, and hands them to `trials`, which runs and compares them."""

    def __init__(self, model: Model, encoding: Encoding, load: str, on_progress: Callable[[str], None]) -> None:
        self.trials, self.encoding, self.load = Trials(model, encoding, on_progress), encoding, load
        self.rng = Random(0)
        is_protocol = isinstance(encoding, SymbolicProtocol)
        self._has_internal = overrides(model, "internal") if is_protocol else bool(getattr(encoding, "internal", None))

    def run_from(self, call: Call, others: list[int], *, length: int, work: int) -> None:
        """Take a random run that begins with this call. Some `others` take part in it."""
        run = RandomRun(call, others, self.load, self._has_internal, self.rng)
        for _ in self.trials.within(work, range(length)):
            # A step that breaks an obligation may store an entry twice. A variation, even an empty one, removes it.
            result = self.trials.vary(call, Variation())
            if call.method == "start" and not (result and result.steps):
                break
            call = run.advance(call, result.steps if result else ())


class RandomRun:
    """A run of the process of the `first` call, and of some `others`, which begin in their initial states.

    The checker's own `Run` begins in the initial state, and starts every process. This one has no channels and no
    causal pasts, since its calls need not be reachable. It only passes on the states and packets that the model makes.
    `load` says whom a send addresses: "unicast", "multicast" or "broadcast".
    """

    def __init__(self, first: Call, others: Sequence[int], load: str, has_internal: bool, rng: Random) -> None:
        self._processes, self._active = first.processes, sorted({first.process, *others})
        self._load, self._has_internal, self._rng = load, has_internal, rng
        self._states: dict[int, Any] = {} if first.method == "start" else {first.process: first.state}
        self._sent = Counter[int]()  # the number of the last message of each sender
        self._in_transit: list[Packet | Signal] = []

    def advance(self, call: Call, steps: Sequence[Step]) -> Call:
        """Take one of the steps that a call has returned, if there are any, and choose the next call."""
        if call.message:
            self._sent[call.message.sender] = max(self._sent[call.message.sender], call.message.number)
        if steps:
            step = self._rng.choice(steps)
            self._states[call.process] = step.state
            self._in_transit = [one for one in self._in_transit if one is not call.argument]
            self._in_transit += [one for one in step.packets if one.to in self._active]
        return self._choose_call(call)

    def _choose_call(self, previous: Call) -> Call:
        rng = self._rng
        processes = self._processes
        states = self._states
        for p in self._active:  # no process takes a step before all active ones have started
            if p not in states:
                return Call("start", p, processes)
        # There may be work for only a few calls. So the first is a send to all, then its receipt.
        is_first = not self._sent
        if self._in_transit and (previous.method == "send" or rng.random() < 0.6):
            packet = rng.choice(self._in_transit)
            return Call.receiving(packet, processes, states[packet.to])
        p = rng.choice(self._active)
        if self._has_internal and not is_first and rng.random() < 0.4:
            return Call("internal", p, processes, states[p])
        dests = frozenset(range(1, processes + 1)) - {p}
        may_choose = self._load == "multicast" and not is_first
        if self._load == "unicast" or (may_choose and rng.random() < 0.5):
            dests = frozenset([rng.choice(sorted(dests.intersection(self._active) or dests))])
        return Call("send", p, processes, states[p], Message(p, self._sent[p] + 1, dests))
