"""Makes a model that changes its state in place behave as pure functions.

The checker holds only snapshots, in the user's own types. A call gets fresh copies of its arguments, and each step is
copied at the moment when the model returns or yields it. The state and each packet are copied separately, so they share
nothing. Immutable values are copied only for a model that compares identities (`object_identity`).

Nor is a variable of the model that a state refers to, such as a global table or a sentinel. It is *pinned*
(`identity.pinned`): all states share it, and it is checked never to change. An object that the model makes
later and returns again and again, such as a lazy singleton, is refused if a copy could be told from it.
"""

import sys
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator, KeysView, ValuesView
from functools import cached_property
from itertools import islice
from typing import Any
from weakref import WeakSet, finalize

from precede.checker.support.errors import ImpureModel, ModelError, ModelTooLarge
from precede.checker.support.job_caches import Jobs, around_all_jobs
from precede.models import Joint, Model, Step
from ..code.reach import is_user_module
from ..external import ExternalProgram
from ..identity import freeze, pinned, shape_of
from ..shapes import is_opaque
from .full_checks import checks_every_call
from .hidden_state import find_variables
from .object_identity import ObjectIdentity
from .portability import IdentityTest, find_identity_tests
from .values import TOO_DEEP, CannotCopy, Copies, copy_value, find_defect, find_path, is_plain, type_with_article

MAX_ALTERNATIVES = 200
"""The most steps that one call may return. One more is read, so that an endless generator is noticed."""

STEP_METHODS = ("send", "receive", "signal", "internal", "joint", "optional", "peer_crashed")
"""The model methods that return a choice of steps."""
STATE_METHODS = ("start", "recover")
"""The model methods that return a state."""

INSPECTED_CALLS, INSPECTION_INTERVAL = 4000, 64
"""Searching a result for mutable objects takes time. As long as none is found, `PureModel.call` searches the first
`INSPECTED_CALLS` results, and then one in `INSPECTION_INTERVAL`."""

_COMPARE_ADDRESSES = vars(object)["__eq__"]

MAX_REMEMBERED_MODELS = 16
_variables: dict[int, dict[int, tuple[str, Any]]] = {}
"""For recent models, by address: the objects that their code could reach before their first call."""
_pin_owners: WeakSet[PureModel] = WeakSet()


def _unpin(addresses: Iterable[int]) -> None:
    """Between jobs, unpin these variables, except those of a model that can still be called."""
    if Jobs.has_ended:
        for address in set(addresses).difference(*(owner._pinned for owner in _pin_owners)):
            pinned.pop(address, None)


around_all_jobs.extend([_variables.clear, lambda: _unpin(pinned)])


class PureModel:
    """Calls a model on copies of its arguments, and returns snapshots. It does not check the model's contract.

    `is_mutable` says whether a mutable value has occurred.
    """

    def __init__(self, model: Model) -> None:
        self.model = model
        self.is_mutable = False
        self._is_trusted = is_trusted(model)
        self._result_count = 0
        self._inspection_interval = 1 if checks_every_call() else INSPECTION_INTERVAL
        self._pinned: dict[int, tuple[str, Any, Hashable]] = {}
        """The pinned variables, by address: the name, the object, and a frozen copy of its contents to compare with."""
        if len(_variables) >= MAX_REMEMBERED_MODELS:
            _variables.clear()
        if id(model) not in _variables and not self._is_trusted:
            _variables[id(model)] = find_variables(model)
        self.variables = _variables.get(id(model), {})
        """(name, object) for each variable of the model, by address."""
        self._module_count = len(sys.modules)
        self._returned: dict[int, Any] = {}
        self._returned_before: dict[int, Any] = {}
        """By address, the objects in the results of this call and the one before whose identity may matter."""

    @cached_property
    def identity_tests(self) -> list[IdentityTest]:
        """The places where the model may tell equal objects apart."""
        return [*find_identity_tests(self.model, self.variables)]

    @cached_property
    def identity(self) -> ObjectIdentity | None:
        """What a model with `identity_tests` needs; None for any other."""
        named = [value for test in self.identity_tests for value in test.constants]
        return ObjectIdentity(self.variables, named) if self.identity_tests else None

    def separate_arrival(self, method: str, arguments: tuple[Any, ...]) -> tuple[Any, ...]:
        """Return the arguments of a call with a new packet or signal, if the model could tell that from an old one."""
        if self.identity and method in ("receive", "signal"):
            state, packet = arguments
            return state, self.identity.copy_arrival(packet)
        return arguments

    def call(self, method: str, *arguments: Any) -> Any:
        """Return the result of the model's `method`: for a choice of steps None, a Step or a tuple of them.

        The states and packets in `arguments` must be results of this object. Raises ModelError for a result that cannot
        be copied, and whatever the model raises.
        """
        if self._is_trusted:
            return getattr(self.model, method)(*arguments)
        is_due = self._result_count < INSPECTED_CALLS or self._result_count % self._inspection_interval == 0
        result = self.evaluate(method, self.separate_arrival(method, arguments) if self.identity else arguments, is_due)
        if result is not None:
            self._result_count += 1
        return result

    def evaluate(self, method: str, arguments: tuple[Any, ...], inspects: bool = True) -> Any:
        """Do the work of `call`. Without `inspects`, a model whose values were immutable so far is taken on trust."""
        if self.is_mutable:
            inspects = True
            try:
                arguments = (copy_each(*arguments),) if method == "joint" else copy_each(arguments)
            except CannotCopy:
                defect = next(filter(None, map(find_defect, arguments, ("state", "packet"))), "a part cannot be copied")
                raise ModelError(f"{type(self.model).__name__} has returned a value in which {defect}") from None
        self._returned_before, self._returned = self._returned, {}
        result = getattr(self.model, method)(*arguments)
        result = self.snapshot_result(method, result, self.snapshot_step if inspects else _normalise_step)
        if self._pinned:
            self._require_unchanged_variables(method)
        return result

    def snapshot_result(self, method: str, result: Any, snapshot_step: Callable[[str, Any], Any]) -> Any:
        """Return a snapshot of what `method` has returned. `snapshot_step` takes that of each step."""
        if result is not None and method in STATE_METHODS:
            return self.snapshot(method, result, "state")
        if result is None or method not in STEP_METHODS:
            return result
        if isinstance(result, Step):
            return snapshot_step(method, result)
        if isinstance(result, Iterable) and not isinstance(result, str | bytes | dict | Joint):
            return tuple([snapshot_step(method, step) for step in islice(result, MAX_ALTERNATIVES + 1)])
        return result

    def snapshot_step(self, method: str, step: Any) -> Any:
        """Return a snapshot of a step, with tuples for its lists. Anything else is left to the contract's checks."""
        if isinstance(step, Joint) and isinstance(states := _as_tuple(step.states), tuple):
            return step._replace(states=tuple([self.snapshot(method, state, "state") for state in states]))
        if not isinstance(step, Step):
            return step
        step = _normalise_step(method, step)
        if not self.is_mutable and is_plain(step):
            return step
        packets = step.packets
        if isinstance(packets, tuple):
            packets = tuple([self.snapshot(method, packet, "packet") for packet in packets])
        return Step(self.snapshot(method, step.state, "state"), packets, step.delivered, step.depends_on, step.name)

    def snapshot(self, method: str, value: Any, name: str) -> Any:
        """Return a snapshot of a result of `method`, which is called `name`: "state" or "packet"."""
        if len(sys.modules) != self._module_count:
            self._add_imported_variables()
        copies: Copies = {}
        try:
            copy = copy_value(value, self._is_variable, copies)
        except CannotCopy as error:
            defect = str(error) or find_defect(value, name) or f"{name} cannot be copied"
            kind = ModelTooLarge if defect.endswith(TOO_DEEP) else ModelError
            raise kind(f"{type(self.model).__name__}.{method} returns a {name} in which {defect}") from None
        if copy is not value:
            self.is_mutable = True
            if (shared := self._find_shared(copies)) is not None:
                raise ImpureModel(
                    f"{type(self.model).__name__}.{method} returns a {name} in which "
                    f"{find_path(value, shared, name) or 'a part'} is {type_with_article(shared)} that an earlier call "
                    "has returned too, and a copy would lose that identity: make it a global when the file is loaded, "
                    "or compare it by value"
                )
        return copy

    def _add_imported_variables(self) -> None:
        """Take note of the globals of the user's modules that the model has imported inside a function."""
        new, self._module_count = [*sys.modules.items()][self._module_count :], len(sys.modules)
        if any(getattr(module, "__file__", None) and is_user_module(name, self.model) for name, module in new):
            self.variables |= find_variables(self.model)
            if self.identity:
                self.identity.add_constants(value for _, value in self.variables.values())

    def _find_shared(self, copies: Copies) -> Any:
        """Return a copied object that the model keeps between its calls, and could tell from the copy; else None."""
        tests_identity = self.identity is not None
        for address, (copy, original) in copies.items():
            if copy is original:  # as for a Logger, which is rebuilt by its name
                continue
            if (tests_identity or type(original).__eq__ is _COMPARE_ADDRESSES) and id(original) == address:
                if address in self._returned_before:
                    return original
                self._returned[address] = original
        return None

    def _is_variable(self, address: int) -> bool:
        """Return whether a mutable object is a variable of the model. A state shares it, so `is` keeps its meaning."""
        if address not in self.variables and address not in pinned:
            return False
        # Pin it when it is first met. `split` lists the objects in it. Copying these pins the variables among them, and
        # fails for a lock or the like.
        if address not in self._pinned:
            name, value = self.variables.get(address) or ("a global", pinned[address])
            parts = tuple(shape_of(type(value)).split(value))
            if is_opaque(parts):
                return False
            self._pinned[address] = name, value, None  # for now, in case the object holds itself
            try:
                copy_value(parts, self._is_variable)
            except CannotCopy:
                del self._pinned[address]
                raise
            pinned[address] = value
            _pin_owners.add(self)
            finalize(self, _unpin, [address])
            self._pinned[address] = name, value, freeze(parts)
        return True

    def _require_unchanged_variables(self, method: str) -> None:
        for name, value, form in self._pinned.values():
            if freeze(tuple(shape_of(type(value)).split(value))) != form:
                raise ImpureModel(
                    f"{type(self.model).__name__}.{method} changes {name}, which a state or packet holds too, and "
                    "which all processes share: put a copy of it there (copy.deepcopy)"
                )


def is_trusted(model: Model) -> bool:
    """Return whether a model is known to have immutable values: a program, or built in with all that it wraps."""
    if not type(model).__module__.startswith("precede.models."):
        return isinstance(model, ExternalProgram)
    return all(is_trusted(part) for part in vars(model).values() if isinstance(part, Model))


def copy_each(values: Iterable[Any]) -> tuple[Any, ...]:
    """Return separate copies of states or packets."""
    return tuple(map(copy_value, values))


def _normalise_step(method: str, step: Any) -> Any:
    """Return a step with tuples for its lists."""
    if isinstance(step, Joint):
        return step._replace(states=_as_tuple(step.states))
    if not isinstance(step, Step) or (type(step.packets) is tuple and type(step.delivered) is tuple):
        return step
    delivered = frozenset(step.delivered) if isinstance(step.delivered, set | frozenset) else _as_tuple(step.delivered)
    return Step(step.state, _as_tuple(step.packets), delivered, step.depends_on, step.name)


def _as_tuple(items: Any) -> Any:
    return tuple(items) if isinstance(items, list | deque | Iterator | KeysView | ValuesView) else items
