"""The checker's only way to call a model. Every return value is checked against the contract of precede.models.

Calls are also repeated, to detect nondeterminism, mutated arguments, hidden state and dependence on set order. For
coverage, each call records its *marks*: one flag for each labelled statement of the model that it executed.
"""

from __future__ import annotations

import inspect
import traceback
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from itertools import islice
from typing import Any

from precede.models import Fact, Joint, Message, Model, Packet, Signal, State, Step

from ..bounds import Bounds
from ..errors import ImpureModel, ModelError, Stop, UsageError
from ..identity import freeze, identical
from ..incarnations import tag_message
from ..loading import LoadedModel
from ..loading.user_code import calls_user_code, listed, one_line, one_thread, prints_to_stderr, raise_if_stop
from ..programs import Program
from ..result import LabelCount
from .contract import MOST_ALTERNATIVES, Contract
from .hidden_state import Call, HiddenState
from .set_order import (
    CANONICAL,
    DEPENDS_ON_ORDER,
    MAX_CACHED,
    REBUILT,
    REVERSED,
    UNCHANGED,
    SetOrder,
    behaviour_of,
    orders_to_try,
)
from .values import defect, is_plain

FIRST_CALLS = 250
SAMPLED = 1024
"""After the first calls, one in this many calls of a built-in model is fully checked. A user's model always is."""

MAY_CHANGE, HAS_SETS = 1, 2
"""The traits of an argument, as bits: it is not `is_plain`; it holds a set of two or more items."""

STEPPING = ("send", "receive", "signal", "internal", "joint")
"""The model methods that return a choice of steps."""

CAUSES = "it may use random numbers, time, a counter, a cache, id(), or a class that it defines in each call"


class ModelCalls(Contract):
    """Checked calls of one model under given bounds. Counts label coverage, and caches nothing.

    The methods raise ModelError, with one line, when the model breaks its contract or raises.
    """

    def __init__(self, loaded: LoadedModel, bounds: Bounds) -> None:
        """Raises UsageError when the model, with its readings, forbids the self-addressed messages of `bounds`."""
        self.loaded = loaded
        self.model: Model = loaded.model
        self.program = loaded.model if isinstance(loaded.model, Program) else None
        self.bounds = bounds
        self._name = type(loaded.model).__name__
        self._is_built_in = loaded.built_in
        self._marks = loaded.labels.marks if loaded.labels else bytearray()
        self._no_marks = bytes(len(self._marks))
        self._left: dict[bytes, int] = {}
        self._number = 0
        self._calls_with_sets = 0
        self._traits: dict[int, tuple[int, Any]] = {}
        self._hidden: HiddenState | None = None
        if bounds.self_addressed != "forbidden" and not self._allows_own():
            raise UsageError(_forbids_own(loaded, bounds))
        if bounds.losses:
            self.model = self._for_losses()

    def _for_losses(self) -> Model:
        model = self._evaluate("for_losses", (self.bounds.losses,))
        if not isinstance(model, type(self.model)):
            raise ModelError(f"{self._name}.for_losses must return an instance of {self._name}")
        return model

    def _allows_own(self) -> bool:
        try:
            return self.bounds.self_addressed in self.model.own_copy_modes
        except BaseException as error:
            raise_if_stop(error)
            raise self._raised("self_addressed", error) from error

    def start(self, process: int) -> State:
        """Return the initial state of `process`. Also raises ModelError if a time limit ends the call."""
        try:
            state: State = self._call("start", self._one_state, process, self.bounds.processes)
        except Stop as stop:
            if isinstance(stop, KeyboardInterrupt):
                raise
            raise ModelError(f"{self.loaded.name}: start does not return") from None
        return state

    def build_message(self, sender: int, number: int, dests: frozenset[int], incarnation: int) -> Message:
        """Build the argument of `send`, tagged with the sender's incarnation where restarts can reuse its number.

        A program sees only names, and a direct built-in model delivers only the message that it receives.
        """
        message = Message(sender, number, dests)
        if not self.bounds.restarts or self.program or (self._is_built_in and self.model.direct):
            return message
        return tag_message(message, incarnation)

    def send(self, state: State, message: Message) -> tuple[Step, ...]:
        """Return the alternative steps that send `message`; none if sending is not enabled.

        With `--self at-send` the sender's own copy is received in the same step. If it must wait, it stays in transit.
        """
        steps: tuple[Step, ...] = self._call("send", self._sends, state, message)
        if self.bounds.self_addressed != "at-send" or message.sender not in message.dests:
            return steps
        composed = []
        for step in steps:
            own = next((p for p in step.packets if isinstance(p, Packet) and p.to == message.sender), None)
            if own is None and message in step.delivered:
                composed.append(step)
                continue
            if own is None:
                raise UsageError(
                    "--self at-send: this model does not transmit the own copy in its send; choose --self network"
                )
            index = next(index for index, packet in enumerate(step.packets) if packet is own)
            others = step.packets[:index] + step.packets[index + 1 :]
            composed += [  # its delivery is part of the send event
                Step(after.state, others + after.packets, step.delivered + after.delivered, step.depends_on, after.name)
                for after in self.receive(step.state, own)
            ] or [step]
        return self._distinct("send", tuple(composed))

    def receive(self, state: State, packet: Packet) -> tuple[Step, ...]:
        """Return the alternative steps that receive `packet`; none if the delivery condition does not hold yet."""
        steps: tuple[Step, ...] = self._call("receive", self._receives, state, packet)
        return steps

    def signal(self, state: State, signal: Signal) -> tuple[Step, ...]:
        """Return the alternative steps that receive a signal (control message); none if it has to wait."""
        steps: tuple[Step, ...] = self._call("signal", self._signals, state, signal)
        return steps

    def internal(self, process: int, state: State) -> tuple[Step, ...]:
        """Return the spontaneous steps that `process` may take."""
        if type(self.model).internal is Model.internal:
            return ()
        steps: tuple[Step, ...] = self._call("internal", lambda answer, _: self._internals(answer, process), state)
        return steps

    def joint(self, states: tuple[State, ...]) -> tuple[Joint, ...]:
        """Return the steps that all processes may take together."""
        if type(self.model).joint is Model.joint:
            return ()
        joints: tuple[Joint, ...] = self._call("joint", self._joints, states)
        return joints

    def facts_of_state(self, state: State) -> frozenset[Fact] | None:
        """Return the facts "d must still get M" that `state` holds; None if the model does not define them."""
        if type(self.model).state_facts is Model.state_facts:
            return None
        facts: frozenset[Fact] = self._call("state_facts", self._facts, state)
        return facts

    def has_facts(self) -> bool:
        """Return whether the model defines the facts of its states and packets, which Minimality needs."""
        own = type(self.model)
        return own.state_facts is not Model.state_facts and own.packet_facts is not Model.packet_facts

    def facts_of_packet(self, packet: Packet) -> frozenset[Fact] | None:
        """Return the facts that `packet` carries; None if the model does not define them."""
        if type(self.model).packet_facts is Model.packet_facts:
            return None
        facts: frozenset[Fact] = self._call("packet_facts", self._facts, packet)
        return facts

    @property
    def channel_rule(self) -> str:
        """The effective channel semantics: unordered, fifo, fifo-delivery or rendezvous. `fifo-arrival` affects only a
        model that is not direct: its arrival step must then take the oldest packet of a channel."""
        if self.bounds.channel != "fifo-arrival":
            return self.bounds.channel
        return "unordered" if self.model.direct else "fifo-delivery"

    @property
    def marks(self) -> dict[bytes, int]:
        """The number of calls so far for each combination of marks."""
        return self._left

    def add_marks(self, marks: dict[bytes, int]) -> None:
        """Add the coverage counts from a worker process."""
        for left, count in marks.items():
            self._left[left] = self._left.get(left, 0) + count

    def forget_marks(self) -> None:
        """Reset the label coverage counts."""
        self._left = {}

    @contextmanager
    def marks_apart(self) -> Iterator[None]:
        """Use fresh label counts inside the block, and restore the old ones afterwards."""
        before, self._left = self._left, {}
        try:
            yield
        finally:
            self._left = before

    def labels(self, marks: dict[bytes, int] | None = None) -> tuple[LabelCount, ...] | None:
        """Return the coverage of the labelled statements over all calls so far, or over the calls counted in `marks`.
        Return None if the model has no source or no labels."""
        if self.loaded.labels is None or not self.loaded.labels.statements:
            return None
        own = type(self.model).__module__
        owners = {cls.__name__ for cls in type(self.model).__mro__ if cls.__module__ == own}
        return self.loaded.labels.counts(self._left if marks is None else marks, owners)

    def _call(self, method: str, checked: Callable[..., Any], *arguments: Any) -> Any:
        """Call the model's `method`, and return its result as validated and normalised by `validate`."""
        if self.program:  # its replies are checked when they are parsed
            return getattr(self.program, method)(*arguments)
        self._number = number = self._number + 1
        with one_thread:  # models of one module share its marks
            if not self._is_built_in or number <= FIRST_CALLS or number % SAMPLED == 0:
                return self._call_twice(method, checked, arguments)
            return self._call_once(method, checked, arguments)

    def _call_once(self, method: str, checked: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
        marks, left = self._marks, self._left
        marks[:] = self._no_marks
        answer = checked(self._evaluate(method, arguments), *arguments)
        now = bytes(marks)
        left[now] = left.get(now, 0) + 1
        return answer

    def _call_twice(self, method: str, checked: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
        """Call the model again, to detect nondeterminism, changed arguments, hidden state and a use of set order."""
        if self._hidden is None and not self._is_built_in:
            self._hidden = HiddenState(self.model, self._start_all, self._repeats)
        traits = 0
        for value in arguments:
            traits |= (self._traits.get(id(value)) or self._find_traits(value))[0]
        before = [*map(freeze, arguments)] if traits & MAY_CHANGE else None
        answer = self._call_once(method, checked, arguments)
        marks = bytes(self._marks)
        if type(answer) is not tuple or answer:
            self._check_values(method, answer)
        if before is not None and [*map(freeze, arguments)] != before:
            raise self._broken(f"{method} changes the state or packet that it is given: return new values instead")
        call = Call(method, checked, arguments, answer)
        if traits & HAS_SETS:
            answer = self._test_set_orders(call)
        else:
            self._require_same_answer(call)
        if self._hidden and (dependent := self._hidden.find_dependent_call(call)):
            raise self._impure(dependent.method)
        self._marks[:] = marks
        return answer

    def _find_traits(self, value: Any) -> tuple[int, Any]:
        """Walk an argument once, and cache its traits by address. The entry holds the value, so the address stays."""
        if len(self._traits) >= MAX_CACHED:
            self._traits.clear()
        has_sets = not self._is_built_in and REVERSED.apply(value) is not value
        entry = self._traits[id(value)] = HAS_SETS * has_sets | MAY_CHANGE * (not is_plain(value)), value
        return entry

    def _repeat(self, call: Call, order: SetOrder | None = None) -> Any:
        """Repeat a call with its sets in `order`. Return `call.result` itself if the new result is identical."""
        method, checked, arguments, answer = call
        again = self._evaluate(method, _equal_but_other(map(order.apply, arguments) if order else arguments))
        if again is None and method in STEPPING and not answer:
            return answer
        again = checked(again, *arguments)
        return answer if identical(again, answer) else again

    def _repeats(self, call: Call, order: SetOrder | None = None) -> bool:
        try:
            return self._repeat(call, order) is call.answer
        except ModelError:
            return False

    def _require_same_answer(self, call: Call) -> None:
        if self._repeat(call) is not call.answer:
            raise self._impure(call.method)

    def _test_set_orders(self, call: Call) -> Any:
        """Raise ModelError if the behaviour depends on the order of a set; else return the result to use."""
        self._calls_with_sets = count = self._calls_with_sets + 1
        answer, rule = call.answer, self.channel_rule
        for order in orders_to_try(count):
            try:
                again = self._repeat(call, order)
                if again is call.answer:
                    continue
                if call.method in STEPPING and behaviour_of(again, rule) == behaviour_of(call.answer, rule):
                    # Schedules name alternatives and packets by position, so identical arguments must give one order.
                    answer = self._repeat(call, CANONICAL)
                    if answer is call.answer or behaviour_of(answer, rule) == behaviour_of(call.answer, rule):
                        continue
            except ModelError:
                pass
            self._require_same_answer(call)
            if not self._repeats(call, UNCHANGED) and not self._depends_on_insertion(call):
                return call.answer
            if self._hidden and self._hidden.find_dependent_call(call):
                raise self._impure(call.method)
            raise ImpureModel(
                f"{self._name}.{call.method} {DEPENDS_ON_ORDER}, keep the items in a tuple, or give one alternative "
                "for each choice"
            )
        return answer

    def _depends_on_insertion(self, call: Call) -> bool:
        """Return whether the behaviour differs between plain frozensets that were built in different orders."""
        outcomes = set()
        for order in (*REBUILT, CANONICAL):
            try:
                again = self._repeat(call, order)
                outcomes.add(behaviour_of(again, self.channel_rule) if call.method in STEPPING else freeze(again))
            except ModelError:
                outcomes.add(None)
        return len(outcomes) > 1

    def _start_all(self) -> None:
        """Start the processes in descending order, which exposes a variable that remembers the last one."""
        for process in range(self.bounds.processes, 0, -1):
            self._evaluate("start", (process, self.bounds.processes))

    def _impure(self, method: str) -> ModelError:
        """Return the error for two different results of one call, and reset the model's variables for a later check."""
        if self._hidden is None or not (paths := self._hidden.initial.changed_paths()):
            return ImpureModel(f"{self._name}.{method} gave two answers to the same call: {CAUSES}")
        self._hidden.initial.restore()
        return ImpureModel(
            f"{self._name}.{method} gave two answers to the same call: the model keeps state outside its state, in "
            f"{listed(paths, 3)}; move it into the state that start and each Step return"
        )

    @calls_user_code
    def _evaluate(self, method: str, arguments: tuple[Any, ...]) -> Any:
        """Run the model's method. A generator is consumed here, since that runs the model's code too."""
        try:
            if self._is_built_in:
                answer = getattr(self.model, method)(*arguments)
                return answer if answer is None or type(answer) is Step else self._collected(method, answer)
            if self.bounds.restarts and self._hidden:
                self._hidden.clear_cached_messages()
            with prints_to_stderr():
                return self._collected(method, getattr(self.model, method)(*arguments))
        except BaseException as error:
            raise_if_stop(error)
            if isinstance(error, ModelError):  # from a wrapped model; the message is already complete
                raise
            raise self._raised(method, error) from error

    def _collected(self, method: str, answer: Any) -> Any:
        if answer is None or isinstance(answer, Step) or method not in STEPPING:
            return answer
        if isinstance(answer, (list, tuple)):
            return tuple(answer[: MOST_ALTERNATIVES + 1])
        if isinstance(answer, Iterable) and not isinstance(answer, str | bytes | dict):
            return tuple(islice(answer, MOST_ALTERNATIVES + 1))
        return answer

    def _raised(self, method: str, error: BaseException) -> ModelError:
        frames = traceback.extract_tb(error.__traceback__)
        files = self._files()
        place = next((frame for frame in reversed(frames) if frame.filename in files), frames[-1])
        return self._broken(f"{method} raised {one_line(error)} ({place.filename}, line {place.lineno})")

    def _files(self) -> set[str]:
        """Return the source files of the model's class and its base classes."""
        classes = [cls for cls in type(self.model).__mro__ if cls not in Model.__mro__]
        members = [member for cls in classes for member in vars(cls).values()]
        return {member.__code__.co_filename for member in members if inspect.isfunction(member)}

    def _check_values(self, method: str, answer: Any) -> None:
        if method in ("state_facts", "packet_facts") or is_plain(answer):
            return
        if method == "joint":
            states, controls = [state for joint in answer for state in joint.states], []
        else:
            states = [answer] if method == "start" else [step.state for step in answer]
            controls = [] if method == "start" else [p.control for step in answer for p in step.packets]
        for what, values in (("state", states), ("control information", controls)):
            found = next((words for value in values if (words := defect(value))), None)
            if found:
                raise self._broken(f"{method} returns {what} that holds {found}")


def _equal_but_other(arguments: Iterable[Any]) -> tuple[Any, ...]:
    """Return the arguments with packets copied, which exposes a model that relies on object identity."""
    return tuple([Packet(*value) if type(value) is Packet else value for value in arguments])


def _forbids_own(loaded: LoadedModel, bounds: Bounds) -> str:
    """Say which reading forbids self-addressed messages, and what to choose instead."""
    model = loaded.model
    for reading_id, (field, reading) in model.readings().items():
        others = ((letter, replace(model, **{field.name: letter})) for letter in reading.variants)
        allowing = [letter for letter, other in others if bounds.self_addressed in other.own_copy_modes]
        if allowing:
            choice = " or ".join(f"--reading {reading_id}{letter}" for letter in allowing)
            what = "this way of taking own copies" if model.self_addressed else "self-addressed messages"
            forbidding = f"{reading_id}{loaded.readings[reading_id]} forbids {what}"
            return f"--self {bounds.self_addressed}: {forbidding}; add {choice}, or leave --self forbidden"
    if model.own_copy_modes:
        return (
            f"--self {bounds.self_addressed}: {loaded.name} takes own copies only with --self {model.own_copy_modes[0]}"
        )
    return f"--self {bounds.self_addressed}: {loaded.name} forbids self-addressed messages; leave --self forbidden"
