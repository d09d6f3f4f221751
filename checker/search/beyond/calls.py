"""Calls a model for sampled runs: once, and as far as possible on its own state and not on a copy.

The search within the bound has tested that the model is a pure function. Here its results are only validated.
"""

from collections import Counter
from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager
from copy import copy
from dataclasses import replace
from itertools import islice
from typing import Any, Self

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.loading.model_frames import calls_model
from precede.checker.core.loading.user_code import raise_if_stop
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_calls.snapshots import MAX_ALTERNATIVES, STEP_METHODS, is_trusted
from precede.checker.core.protocols import OptionalStep
from precede.checker.support.answer_limit import CallStopped
from precede.checker.support.errors import ModelError, Stop
from precede.models import Packet, State, Step
from .work import OutOfWork, Weight, WorkMeter, weigh

EVERY_CALL = range(2**60)
LOCAL_STEP_METHODS = frozenset(STEP_METHODS) - {"joint"}
SEQUENCES = (tuple, list)
NO_STEPS = ()
"""There is only one empty tuple. `==` might run the code of a state."""
CALL_WORK, COPYING_CALL_WORK = 45, 110
"""What precede does around a call."""
WORK_PER_OBJECT, WORK_PER_ITEM, WORK_PER_SCANNED_ITEM = 10, 0.1, 0.05
PROGRAM_CALL_WORK, MAELSTROM_CALL_WORK = 1_000, 40_000
"""A program gets all earlier inputs of a process again, and a Maelstrom node is started anew."""
CALLS_PER_CHARGE = 8
MAX_CALLS_PER_WEIGHING, FAST_GROWTH = 512, 1.5
"""A call is weighed more seldom as the run grows, unless the price has grown by this factor."""
MAX_SMALL_LENGTH = 200
"""No call is rightly slow on containers that have grown by this length."""
TESTED_REFUSALS = 64
"""One of so many refusals of a method is tested, and more of the first ones."""


class ChangedState(Stop):
    """A call in place has changed its state, and then refused. So this is no run of the model."""


class PlainCalls(ModelCalls):
    """Calls that charge a `meter`, and that let the model change its state in place, except those numbered in `copied`.

    A call in place is a real one only if its step is taken, or if it refuses and leaves its arguments as they were.
    """

    def __init__(self, loaded: LoadedModel, bounds: Bounds) -> None:
        super().__init__(replace(loaded, inherited_steps=()), bounds)
        self.is_immutable = is_trusted(self.model)
        self._pure.is_mutable = not self.is_immutable
        self.meter = WorkMeter()
        self.copied: Container[int] = ()
        self.count = 0
        self.refusals: set[int] = set()
        """The numbers of the calls that have refused."""
        self.refusal_counts: Counter[str] | None = None
        """By method. If it is set, some refusals are tested, and may raise ChangedState."""
        self.is_in_call = False
        """After an exception: whether it has come out of the model."""
        self.charged_work = 0
        """The work of the meter a few calls ago."""
        self.state_weight = Weight()
        self.peak_copy_work = 0.0
        self._start_size = 0.0
        self._price, self._next_weighing = float(CALL_WORK), 0

    def begin_run(self, processes: int, meter: WorkMeter, copied: Container[int]) -> Self:
        """Return the calls for a new run."""
        calls = copy(self)
        calls.bounds, calls.meter, calls.refusals = replace(self.bounds, processes=processes), meter, set()
        calls.copied, calls.charged_work = () if self.is_immutable else copied, meter.used
        return calls

    @property
    def copy_work(self) -> float:
        """The work of copying a state."""
        return 0 if self.is_immutable else _price_copy(self.state_weight)

    @property
    def has_small_states(self) -> bool:
        """Whether a call that takes very long cannot be excused by the growth of its state."""
        return _measure_size(self.state_weight) <= MAX_SMALL_LENGTH + 2 * self._start_size

    def copy_state(self, state: State) -> State:
        """Return a copy of a state or a packet. Raises ModelError if it cannot be copied."""
        return state if self.is_immutable else self._pure.snapshot("receive", state, "state")

    @contextmanager
    def on_copies(self) -> Iterator[None]:
        """Let the calls of the block leave their arguments alone, as those must whose steps may not be taken."""
        before, self.copied = self.copied, () if self.is_immutable else EVERY_CALL
        try:
            yield
        finally:
            self.copied = before
            self.meter.charge(2 * self.copy_work)

    def start(self, process: int) -> State:
        """Return the initial state, of which the model keeps no part."""
        with self.on_copies():
            state = self._call("start", self._validate_start, process, self.bounds.processes)
        if process == 1 and not self.program:
            self._start_size = _measure_size(weigh(state))
        return state

    def list_optional_steps(self, process: int, state: State) -> range:
        """Return the numbers of the optional steps among all internal ones."""
        with self.on_copies():
            steps = self.internal(process, state)
        return range(sum(type(step) is not OptionalStep for step in steps), len(steps))

    @calls_model
    def _call(self, method: str, validate: Callable[..., Any], *arguments: Any) -> Any:
        self.count = count = self.count + 1
        if self.program:
            is_maelstrom = self.program.is_maelstrom(self.bounds.processes)
            self.meter.charge(MAELSTROM_CALL_WORK if is_maelstrom else PROGRAM_CALL_WORK + 10 * count)
            return getattr(self.program, method)(*arguments)
        self.is_in_call = True
        try:
            if count in self.copied:
                result = self._evaluate(method, arguments)
            elif (result := getattr(self.model, method)(*arguments)) is not None:
                result = self._detach_result(method, result)
        except BaseException as error:
            raise_if_stop(error)
            is_stopped = any(isinstance(one, CallStopped) for one in (error, error.__cause__))
            if is_stopped and not self.has_small_states:  # the limit is a time, and would not repeat
                raise OutOfWork from None
            if isinstance(error, ModelError):
                raise
            raise self._error_from_exception(method, error) from error
        self.is_in_call, result = False, validate(result, *arguments)
        if result is NO_STEPS:
            self.refusals.add(count)
            if self.refusal_counts is not None and count not in self.copied and method in LOCAL_STEP_METHODS:
                self.refusal_counts[method] = number = self.refusal_counts[method] + 1
                if number % TESTED_REFUSALS == 0 or number.bit_count() == 1:
                    self._test_refusal(method, *arguments)
        elif count >= self._next_weighing and method in LOCAL_STEP_METHODS:
            self._weigh(result[0], len(result))
        if count % CALLS_PER_CHARGE == 0:
            self.meter.charge(CALLS_PER_CHARGE * self._price)
            self.charged_work = self.meter.used
        return result

    def _test_refusal(self, method: str, state: State, *others: Any) -> None:
        """Repeat a call that has refused, on a copy. Raises ChangedState unless it refuses again, without effect."""
        self.meter.charge(COPYING_CALL_WORK + 3 * self.copy_work)
        twin, others = self.copy_state(state), tuple(map(self.copy_state, others))
        try:
            result = getattr(self.model, method)(twin, *others)
            has_step = result is not None and (type(result) is Step or any(True for _ in result))
        except Exception:
            raise ChangedState from None
        if has_step or self.freeze_state(twin) != self.freeze_state(state):
            raise ChangedState

    def _detach_result(self, method: str, result: Any) -> Any:
        """Return a result whose packets share nothing with a state. Only alternatives get copies of the state."""
        if self.is_immutable:
            is_choice = type(result) is not Step and method in STEP_METHODS
            return tuple(islice(result, MAX_ALTERNATIVES + 1)) if is_choice else result
        if type(result) is Step:
            state, packets, delivered, depends_on, name = result
            if type(packets) in SEQUENCES and type(delivered) in SEQUENCES:
                packets = tuple([self._detach_packet(method, packet) for packet in packets]) if packets else ()
                return tuple.__new__(Step, (state, packets, tuple(delivered), depends_on, name))
        return self._pure.snapshot_result(method, result, self._pure.snapshot_step)

    def _detach_packet(self, method: str, packet: Any) -> Any:
        if type(packet) is not Packet:  # it may be no packet at all, which the validation reports
            return self._pure.snapshot(method, packet, "packet")
        sender, to, message, control = packet
        copied = self._pure.snapshot(method, control, "packet")
        return packet if copied is control else tuple.__new__(Packet, (sender, to, message, copied))

    def _weigh(self, step: Step, alternatives: int) -> None:
        """Set the price of the calls from now on."""
        self.state_weight = weigh(step.state)
        self.peak_copy_work = max(self.peak_copy_work, self.copy_work)
        header = weigh(step.packets[0].control) if step.packets else Weight()
        price = CALL_WORK + WORK_PER_SCANNED_ITEM * self.state_weight.longest
        price += WORK_PER_ITEM * header.items if self.is_immutable else _price_copy(header)
        if self.count in self.copied:
            price += COPYING_CALL_WORK + self.copy_work
        if self.count in self.copied or alternatives > 1:
            price += alternatives * (self.copy_work + CALL_WORK)
        interval = min(CALLS_PER_CHARGE + self.count // 4, MAX_CALLS_PER_WEIGHING)
        self._next_weighing = self.count + (1 if price > FAST_GROWTH * self._price else interval)
        # Only some steps have packets, so a price falls slowly.
        self._price = max(price, self._price / FAST_GROWTH)


def _price_copy(weight: Weight) -> float:
    return WORK_PER_OBJECT * weight.objects + WORK_PER_ITEM * weight.items


def _measure_size(weight: Weight) -> float:
    return max(weight.longest, weight.objects)
