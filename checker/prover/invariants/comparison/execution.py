"""Runs a model in CPython on calls that no run need reach, within a limit of work.

The checker's usual `ModelCalls` would blame the model for an error in such a call, and would wait for it to end.
Bytecode work stands in for time: each bytecode instruction of the model spends one unit of an `Allowance`.
"""

import io
import logging
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from precede.checker.core.code.model_code import ModelCode
from precede.checker.core.loading.user_code import raise_if_stop
from precede.checker.core.model_calls.code_analysis.single_calls import remove_patch
from precede.checker.core.model_calls.snapshots import PureModel, copy_each
from precede.checker.imports.scope import user_code_lock
from precede.models import Message, Model, Packet, Step
from ...trusted.symexec.encoding.concrete import field_values, to_immutable
from ...trusted.symexec.translation.delta_encoding import DecodingModel, clear_decoded_values
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.values import Opaque
from .branches import Branch, BranchTracer
from .calls import Allowance, Call, Encoding, OutOfWork, find_messages
from .concolic import Execution
from .protocol_agreement import find_signal_kinds

SETUP_WORK = 400
"""The work of preparing a call."""


@dataclass
class CallResult:
    """What CPython has made of a call."""

    call: Call
    steps: tuple[Step, ...] = ()
    error: Exception | None = None
    branches: dict[Branch, None] = field(default_factory=dict)
    """The branches that it has taken, in their order."""
    ranges: set[range] = field(default_factory=set)
    """The ranges that it has made."""
    work: int = 0


class _RangeStandIn(type):
    """A class whose calls go to `make`. Unlike a function, it can take the place of `range` in a type expression."""

    make: Callable[..., range]

    def __call__(cls, *limits: int) -> range:
        return cls.make(*limits)

    def __instancecheck__(cls, value: object) -> bool:
        return isinstance(value, range)


class TracedModel:
    """A model whose calls are traced."""

    def __init__(self, model: Model, encoding: Encoding) -> None:
        self._model, self._encoding = model, encoding
        self._snapshots = PureModel(model)  # only used to copy the steps that a generator yields
        self._snapshots.is_mutable = True
        self.is_wrapped = isinstance(model, DecodingModel)  # the wrapper of a model that sends only differences
        own = model.inner if isinstance(model, DecodingModel) else model
        self.code = ModelCode([own])
        self.tracer = BranchTracer(self.code.files, own)

    def run(self, call: Call, allowance: Allowance) -> CallResult:
        """Make the call on copies of its arguments. Raises OutOfWork."""
        return self._run(call, copy_each(call.arguments), allowance)

    def run_concolically(self, call: Call, allowance: Allowance) -> Execution:
        """Make the call with traced integers, and return their notes. Raises OutOfWork."""
        execution = Execution(self.code.files)
        state, argument = copy_each((call.state, call.argument))
        traced = execution.apply(self._encoding, call._replace(state=state, argument=argument))
        try:
            self._run(call, traced.arguments, allowance)
        finally:  # no later call may get a traced integer from a cache
            clear_decoded_values()
            for function in self._encoding.translation.checked_caches:
                function.cache_clear()
        return execution

    def _run(self, call: Call, arguments: tuple[Any, ...], allowance: Allowance) -> CallResult:
        """Make the call on these arguments."""
        result, spent_before = CallResult(call), allowance.spent

        def make_range(*limits: int) -> range:
            """Stand in for `range`: `set(range(10**9))` is a single instruction, which no tracer could stop."""
            made = range(*limits)
            if made not in result.ranges:
                allowance.spend(max(0, (made.stop - made.start) // made.step))
                result.ranges.add(made)
            return made

        allowance.spend(SETUP_WORK)
        shadows = {"range": _RangeStandIn("range", (), {"make": staticmethod(make_range)})}
        with _isolated(), self.tracer.trace(partial(allowance.spend, 1), shadows) as taken:
            try:
                result.steps = self._collect_steps(call.method, getattr(self._model, call.method)(*arguments))
            except RecursionError, MemoryError, OverflowError:  # a proof has hypotheses that exclude these
                raise OutOfWork from None
            except Exception as error:
                raise_if_stop(error)
                result.error = error
        result.branches, result.work = taken, allowance.spent - spent_before
        return result

    def _collect_steps(self, method: str, returned: Any) -> tuple[Step, ...]:
        if method == "start":
            return (Step(returned),)
        if isinstance(returned, Step):
            return (returned._replace(packets=tuple(returned.packets), delivered=tuple(returned.delivered)),)
        # A generator may change a step after it has yielded it.
        return tuple(self._snapshots.snapshot_step(method, step) for step in returned or ())

    def locate(self, error: Exception) -> tuple[str, int] | None:
        """Return the last line of the model that was running when an error was raised."""
        frames = [one for one in traceback.extract_tb(error.__traceback__) if one.filename in self.code.files]
        return (frames[-1].filename, frames[-1].lineno or 1) if frames else None

    def admit(self, call: Call) -> Call | None:
        """Return the call as the formulas may assume it to be, or None if it cannot be so.

        They assume, unchecked, that a message has the same destinations everywhere. If packets carry batches, a dict
        has each message under its own id. If they carry differences, a copy has the value that its receiver rebuilds.
        """
        protocol, packet = self._encoding, call.argument
        if not isinstance(protocol, SymbolicProtocol) or call.method == "start":
            return call
        if call.method == "signal" and len(find_signal_kinds(protocol, packet, call.processes)) != 1:
            return None
        values = to_immutable(call.state, protocol.state), to_immutable(packet)
        messages = set(find_messages(values))
        if len({(message.sender, message.number) for message in messages}) < len(messages):
            return None
        if protocol.traffic.batches and any(map(_has_misplaced_message, values)):
            return None
        if isinstance(self._model, DecodingModel) and isinstance(packet, Packet):
            return call._replace(argument=_with_rebuilt_value(self._model, call, packet))
        return call


def _with_rebuilt_value(model: DecodingModel, call: Call, packet: Packet) -> Packet:
    """Return the packet with the value that the receiver rebuilds from the difference that was `sent`."""
    last_values = call.state.state[model.index]  # the field of the model's own state with one for each sender
    as_sent = packet._replace(control=packet.control.sent)
    rebuilt = model.decode(last_values[packet.sender - 1], as_sent, call.processes)
    return packet._replace(control=packet.control._replace(rebuilt=rebuilt))


def _has_misplaced_message(value: Any) -> bool:
    """Return whether an immutable value has a pair `((sender, number), message)` with the id of another message."""
    match value:
        case ((int() as sender, int() as number), Message() as message):
            return (sender, number) != (message.sender, message.number)
        case None | int() | str() | Opaque():
            return False
    return any(map(_has_misplaced_message, value if isinstance(value, frozenset) else field_values(value)))


@contextmanager
def _isolated() -> Iterator[None]:
    """Run the model's own code, and drop what it prints or logs: that would describe states which never occur."""
    level = logging.root.manager.disable
    with user_code_lock, redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
        remove_patch()  # so that the model's own code runs, and not the checker's analysis of it
        logging.disable()
        try:
            yield
        finally:
            logging.disable(level)
