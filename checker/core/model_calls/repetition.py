"""Repeats a call of a model under other conditions, and names the cause if it gives another result.

Equal sets may iterate differently, so a call is also repeated with a `SetOrder`, which reorders those in its arguments.
Most orders use a subclass of frozenset. `REBUILT` (two orders of insertion) and `CANONICAL` (sorted) use plain ones.
"""

from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterable
from contextlib import suppress
from typing import Any

from precede.checker.imports.scope import user_code_lock
from precede.checker.support.errors import ImpureModel, ModelError
from precede.checker.support.notebook_cells import name_source
from precede.models import Packet
from ..identity import freeze, is_identical
from ..loading.user_code import format_names
from .contract import ContractChecker
from .hidden_state import Call, HiddenStateDetector
from .set_order import (
    CANONICAL,
    DEPENDS_ON_ORDER,
    REBUILT,
    REVERSED_DICTS,
    SORTED_DICTS,
    UNCHANGED,
    SetOrder,
    behaviour_key,
    find_order_dependent_line,
    orders_to_try,
)
from .snapshots import STEP_METHODS, PureModel

RANDOM_REPETITIONS = 1000
"""The n-th call that draws from a generator of `random` is repeated this many times, divided by n."""
NONDETERMINISM_CAUSES = (
    "it may use random numbers, time, a counter, a cache, id(), or a class that it defines in each call"
)


class RepeatedCalls(ContractChecker, ABC):
    """The tests of a full check. Each raises ImpureModel if it fails. `ModelCalls` decides which calls get them."""

    _pure: PureModel

    def __init__(self) -> None:
        self._calls_with_sets = self._random_calls = 0
        """How many calls had sets in their arguments, and drew random numbers. Later ones are tested less."""
        self._fills_dict_from_set: str | None = None
        """A method in which the order of a set decides that of a dict. Then no call may depend on a dict's order."""
        self._hidden_state: HiddenStateDetector | None = None
        """Watches the globals and attributes of a user's model, from its first call on."""

    @abstractmethod
    def _evaluate(self, method: str, arguments: tuple[Any, ...], inspects: bool = True) -> Any:
        """Run a method of the model once. With `inspects`, search its result for mutable objects."""

    @property
    def channel_rule(self) -> str:
        """Which packet of a channel may be received: any (unordered), the oldest that the model accepts (fifo), or the
        oldest (fifo-delivery); a rendezvous receives within the send. The bound `fifo-arrival` orders only arrivals,
        which a direct model does not notice."""
        if self.bounds.channel != "fifo-arrival":
            return self.bounds.channel
        return "unordered" if self.model.direct else "fifo-delivery"

    @property
    def findings(self) -> str | None:
        """The name of a method that was found to fill a dict in the order of a set; None if there is none.

        From then on every call must be tested for a dependence on the order of dicts. A search and its worker
        processes each have a `ModelCalls`, so they must pass this value to each other's `adopt_findings`. The search
        must raise a worker's ImpureModel without repeating the call, since a repetition may succeed.
        """
        return self._fills_dict_from_set

    def adopt_findings(self, findings: str | None) -> None:
        """Take over the `findings` of another process. Raises ImpureModel if a stored call contradicts them."""
        if findings and not self._fills_dict_from_set:
            self._fills_dict_from_set = findings
            with user_code_lock:
                for earlier in self._hidden_state.calls if self._hidden_state else ():
                    self._require_any_dict_order(earlier)

    def _repeat(self, call: Call, order: SetOrder | None = None) -> Any:
        """Repeat a call with its sets in `order`.

        If the new result is identical, return `call.result` itself, so that callers can test that with `is`.
        """
        method, validate, arguments, result = call
        copies = arguments
        if self.identity:  # with another arrival, which exposes a model that stores its address
            copies, order = self._pure.separate_arrival(method, arguments), order and order.keeping_sets_apart()
        copies = _copy_packets(map(order.apply, copies) if order else copies)
        again = self._evaluate(method, copies, inspects=False)
        if again is None and method in STEP_METHODS and not result:
            return result
        again = validate(again, *arguments)
        return result if is_identical(again, result) else again

    def _is_repeatable(self, call: Call, order: SetOrder | None = None) -> bool:
        try:
            return self._repeat(call, order) is call.result
        except ModelError:
            return False

    def _require_same_result(self, call: Call) -> None:
        if self._repeat(call) is not call.result:
            raise self._nondeterminism_error(call)

    def _test_random_call(self, call: Call) -> None:
        """Repeat a call that has drawn random numbers: often the first times, since two results may agree by chance."""
        self._random_calls += 1
        for _ in range(RANDOM_REPETITIONS // self._random_calls):
            self._require_same_result(call)

    def _test_set_orders(self, call: Call) -> Any:
        """Raise ModelError if the behaviour depends on the order of a set; else return the result to use.

        The call is repeated with the sets in its arguments in other orders. Two differences are harmless: the same
        alternatives or packets in another order, and a dict whose keys are in another order. The result for the
        CANONICAL order is then used, so that it does not depend on how the sets happened to be built.
        """
        self._calls_with_sets += 1
        result, fills_dict = call.result, False
        for order in orders_to_try(self._calls_with_sets):
            with suppress(ModelError):
                again = self._repeat(call, order)
                if again is call.result:
                    continue
                if call.method in STEP_METHODS and self._is_same_behaviour(again, call.result):
                    # Schedules name alternatives and packets by position, so identical arguments must give one order.
                    result = self._repeat(call, CANONICAL)
                    if self._is_same_behaviour(result, call.result):
                        continue
                # If only the order of a dict differs, that is harmless as long as no call depends on it.
                if call.method in STEP_METHODS and self._is_same_but_for_dict_order(call, again):
                    result = self._repeat(call, CANONICAL)
                    if self._is_same_but_for_dict_order(call, result):
                        fills_dict = True
                        continue
            self._blame_difference(call)
            return call.result
        if fills_dict:
            self.adopt_findings(call.method)
        return result

    def _blame_difference(self, call: Call) -> None:
        """Raise the error for a call that behaves differently on reordered sets, unless their copying is the cause."""
        self._require_same_result(call)
        # UNCHANGED copies the sets to the subclass and keeps their order. If even that changes the result, the model
        # reacts to the class, and only plain sets can show a dependence on the order.
        if not self._is_repeatable(call, UNCHANGED) and not self._depends_on_insertion(call):
            return
        if self._hidden_state and self._hidden_state.find_dependent_call(call):
            raise self._nondeterminism_error(call)
        raise ImpureModel(
            f"{self._name}.{call.method} {DEPENDS_ON_ORDER}, keep the items in a tuple, or give one alternative "
            f"for each choice{self._describe_order_dependence(call)}"
        )

    def _is_same_behaviour(self, steps: Any, others: Any) -> bool:
        rule = self.channel_rule
        return steps is others or behaviour_key(steps, rule) == behaviour_key(others, rule)

    def _is_same_but_for_dict_order(self, call: Call, result: Any) -> bool:
        return self._key_without_dict_order(call, result) == self._key_without_dict_order(call, call.result)

    def _describe_order_dependence(self, call: Call) -> str:
        """Return the words that name the line at which a call depends on the order of a set, if one is found."""

        def behaviour(order: SetOrder) -> Hashable:
            with suppress(ModelError):
                return self._key_without_dict_order(call, self._repeat(call, order))
            return None

        line = find_order_dependent_line(behaviour)
        return f"; the order matters at {name_source(line[0])}, line {line[1]}" if line else ""

    def _key_without_dict_order(self, call: Call, result: Any) -> Hashable:
        """Return a key for comparing results of `call` that ignores the order of the keys in their dicts."""
        return self._key(call, SORTED_DICTS.apply(result))

    def _key(self, call: Call, result: Any) -> Hashable:
        return behaviour_key(result, self.channel_rule) if call.method in STEP_METHODS else freeze(result)

    def _require_any_dict_order(self, call: Call) -> None:
        """Raise ModelError if the behaviour changes when the dicts in the arguments are reversed."""
        with suppress(ModelError):
            if self._is_same_but_for_dict_order(call, self._repeat(call, REVERSED_DICTS)):
                return
        raise ImpureModel(
            f"{self._name}.{call.method} depends on the order of a dict, and {self._fills_dict_from_set} fills a dict "
            "in the iteration order of a set, which may differ between equal sets: use sorted(...) in one of them"
        )

    def _depends_on_insertion(self, call: Call) -> bool:
        """Return whether the behaviour differs between plain frozensets that were built in different orders."""
        outcomes = set()
        for order in (*REBUILT, CANONICAL):
            try:
                outcomes.add(self._key(call, self._repeat(call, order)))
            except ModelError:
                outcomes.add(None)
        return len(outcomes) > 1

    def _start_all(self) -> None:
        """Start the processes in descending order, which exposes a variable that remembers the last one."""
        for process in range(self.bounds.processes, 0, -1):
            self._evaluate("start", (process, self.bounds.processes))

    def _nondeterminism_error(self, call: Call) -> ModelError:
        """Return the error for two different results of one call, and reset the model's variables for a later check."""
        from .nondeterminism import explain_nondeterminism

        method = call.method
        if self._hidden_state is None or not (paths := self._hidden_state.initial.changed_paths()):
            cause = explain_nondeterminism(self.model, call.result, lambda: self._repeat(call)) or NONDETERMINISM_CAUSES
            return ImpureModel(f"{self._name}.{method} gave two answers to the same call: {cause}")
        self._hidden_state.initial.restore()
        return ImpureModel(
            f"{self._name}.{method} gave two answers to the same call: the model keeps state outside its state, in "
            f"{format_names(paths, 3)}; move it into the state that start and each Step return"
        )


def _copy_packets(arguments: Iterable[Any]) -> tuple[Any, ...]:
    """Return the arguments with packets copied, which exposes a model that relies on object identity."""
    return tuple([Packet(*value) if type(value) is Packet else value for value in arguments])
