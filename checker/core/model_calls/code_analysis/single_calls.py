"""Calls a user's model once instead of repeating the call, where its code shows that a repetition would find nothing.

One call is enough if three facts hold:

1. The code reaches nothing nondeterministic. That is decided once (`reachable`, `effects`).
2. No variable of the model has changed. They are compared with saved copies after every call.
3. The call has not seen the iteration order of a set. The order probes tell that only afterwards, so the caller repeats
   a call that `may_depend_on_sets`.
"""

__lazy_modules__ = ["precede.checker.core.model_calls.code_analysis.probe_insertion"]

import weakref
from collections.abc import Callable, Iterable, Iterator
from copy import copy
from enum import Enum
from itertools import islice
from types import CodeType, FunctionType
from typing import Any

from precede.checker.imports.scope import user_code_lock
from precede.checker.support.job_caches import around_each_job
from precede.models import Message, Model, Packet, Step
from precede.models.attribute_uses import nested_code
from ...code.bytecode import original_code, restore_code
from ...identity import clear_form_cache, count_changeable, freeze, remember_form, shape_of
from ...loading.prints import hold_back_prints
from ...shapes import Shape, held_code
from ...value_keys import NOT_DECODED
from ..hidden_state import cache_table
from ..set_order import MAX_CACHED
from ..snapshots import STEP_METHODS, PureModel
from ..values import copy_value, is_plain
from .effects import Effects
from .key_layouts import KeyLayouts, StoredState
from .layouts import Layouts
from .order_probes import ADDRESS, LOOSE_MADE, OTHER_ORDER, SET_ORDER, ordered, seen
from .probe_insertion import compile_with_probes
from .reachable import NotAnalysable, ReachableObjects, is_frozen_dataclass

MAX_WATCHED_ITEMS = 5000
"""Comparing larger variables after each call would cost more than repeating the call."""
FEW_ITEMS = 100
"""Variables with fewer items are compared even if the code seems to change nothing: that costs next to nothing."""
_SEQUENCES = frozenset({list, tuple})

type PlainReceipt = tuple[bytes, tuple[Message, ...]]
"""The result of a plain call of `receive`, one step that transmits nothing: the key of its state, and its deliveries.

Most calls of most searches are plain. They are made in a loop of their own, which halves their time.
"""


class VariableChanged(Exception):
    """A variable of the model has changed, so that no later call can be trusted without a test."""


class Patch:
    """The changes to a model that single calls need: code with probes, and cached forms of its frozen dataclasses.

    At most one patch is applied at a time, and none while a call is checked in full. `codes` has each function with its
    new code, and `frozen` the `Shape`s (descriptions of classes) of the frozen dataclasses. The analysis has shown that
    nothing changes their values, so clearing `may_change` lets `freeze` cache their forms.
    """

    applied: Patch | None = None

    def __init__(self, codes: list[tuple[FunctionType, CodeType]], frozen: list[Shape]) -> None:
        self.codes, self._frozen = codes, frozen
        self._originals = {function: function.__code__ for function, _ in codes}

    def apply(self) -> None:
        """Apply this patch in place of any other. Raises VariableChanged if a function has got other code since."""
        remove_patch()
        if any(function.__code__ is not code for function, code in self._originals.items()):
            raise VariableChanged
        Patch.applied = self
        original_code.update(self._originals)
        for function, code in self.codes:
            function.__code__ = code
        for shape in self._frozen:
            shape.may_change = False

    def remove(self) -> None:
        """Undo `apply`, if this patch is applied. A function that has got other code meanwhile keeps it."""
        with user_code_lock:
            if Patch.applied is self:
                for function, code in self.codes:
                    restore_code(function, code, self._originals[function])
                original_code.clear()
                for shape in self._frozen:
                    shape.may_change = True
                if self._frozen:
                    clear_form_cache()
                Patch.applied = None


def remove_patch() -> None:
    """Give all functions of models their own code again."""
    if patch := Patch.applied:
        patch.remove()


around_each_job.append(remove_patch)


class SingleCaller:
    """Calls a model's methods once each, on copies of the arguments, and returns snapshots of the results.

    It replaces `pure`, which does the same more slowly and watches less; `pure.is_mutable` says whether any value so
    far was mutable. The constructor analyses the model, and raises NotAnalysable if that fails.
    """

    def __init__(self, pure: PureModel) -> None:
        remove_patch()
        self._pure, self._model = pure, pure.model
        # Read the code, and choose what must be watched after each call.
        reachable = ReachableObjects(pure.model)
        effects = Effects(reachable)
        value_classes = [cls for cls in reachable.classes if not issubclass(cls, Model | Enum | type)]
        if effects.assigns_attributes:
            _require_no_assignable_constants(value_classes)
        may_change = effects.changes_values or effects.has_default_dicts
        self._caches = _find_cache_tables(reachable) if may_change else []
        """The tables of the model's `functools` caches, if it could change a cached result; `_cache_sizes` has their
        sizes after the last call."""
        self._cache_sizes = [0] * len(self._caches)
        self._save_variables(reachable, may_change, effects.assigns_attributes)
        self._prints = any(function is print for function in reachable.library)
        """Whether the model may print, so that its output must be redirected."""
        # Prepare the patch, which is removed at the latest when this object is freed.
        frozen = [shape_of(cls) for cls in value_classes if is_frozen_dataclass(cls)]
        codes = compile_with_probes(reachable, effects)
        self._patch = Patch(codes, [shape for shape in frozen if shape.may_change and not shape.is_mutable])
        weakref.finalize(self, self._patch.remove)
        versions = (version for function, code in codes for version in (function.__code__, code))
        self._replaced_code = {inner for version in versions for inner in nested_code(version)}
        """All code, old and new, that the patch exchanges."""
        self._held_code_count = 0
        """The size of `held_code` when it was last checked for functions whose code the patch replaces."""
        # Prepare the copying. A sentinel, `object()`, is hashable, and yet counts as mutable.
        has_sentinel = any(type(value) is object for _, value in pure.variables.values())
        self._hashable_is_safe = not has_sentinel and all(map(_hashes_all_parts, value_classes))
        """Whether a hashable result needs no snapshot. It may hold an iterator or a closure, but only a later call
        could change that, and `_copy_new` inspects the arguments of such a call first."""
        self._layouts = Layouts(pure.variables)
        self._immutable: dict[int, Any] = {}
        """Recent arguments that need no copy, by address. Holding a value keeps its address taken."""
        self._copiers: dict[int, tuple[Callable[[Any], Any], Any]] = {}
        """(function that copies it, value) for the other recent arguments, by address."""
        self._key_layouts: KeyLayouts | None = None
        """Those of the running call, if it has a stored state."""

    def _save_variables(self, reachable: ReachableObjects, may_change: bool, assigns_attributes: bool) -> None:
        """Choose the variables to compare after each call (`_live`), and keep copies of them (`_saved`)."""
        is_small = sum(map(len, reachable.containers)) < FEW_ITEMS
        self._live = [*reachable.containers] if may_change or is_small else []
        self._saved = [*map(copy, self._live)]
        self._dicts = [value for value in self._live if isinstance(value, dict)]
        self._saved_keys = [*map(list, self._dicts)]  # `==` ignores the order of a dict
        if assigns_attributes:
            self._live += reachable.namespaces.values()
            self._saved += map(dict, reachable.namespaces.values())
        if sum(map(len, self._saved)) > MAX_WATCHED_ITEMS:
            raise NotAnalysable("large variables")

    def evaluate(self, method: str, arguments: tuple[Any, ...]) -> Any:
        """Return the result of one call. Raises VariableChanged, and whatever the model raises."""
        if Patch.applied is not self._patch:
            self._patch.apply()
        seen.bits = seen.bits_if_left_early = 0
        self._key_layouts = None
        if type(arguments[0]) is StoredState:
            stored = arguments[0]
            self._key_layouts = layouts = stored.layouts
            state = layouts.build(stored.key) if stored.snapshot is NOT_DECODED else self._copy(stored.snapshot)
            arguments = (state, self._copy(arguments[1])) if len(arguments) > 1 else (state,)
        elif method == "joint":  # it takes one tuple of all states
            arguments = (tuple(map(self._copy, *arguments)),)
        else:
            for value in arguments:  # copy them, unless all are known to be immutable
                if id(value) not in self._immutable and type(value) is not Message:
                    arguments = tuple(map(self._copy, arguments))
                    break
        if self._prints:
            with hold_back_prints(method):
                result = self._snapshot_result(method, getattr(self._model, method)(*arguments))
        elif type(result := getattr(self._model, method)(*arguments)) is Step and self._key_layouts:
            result = self._snapshot_step(method, result, True)
        elif result is not None:
            result = self._snapshot_result(method, result)
        self._require_unchanged_variables()
        return result

    def receive_stored(self, layouts: KeyLayouts, calls: Iterable[tuple[bytes, Any]]) -> Iterator[PlainReceipt | None]:
        """Call `receive` with each key of a state and each packet, until a call is not plain or a key is empty.

        That call may have been made, and must be repeated with `evaluate`. None stands for a packet that waits. Raises
        as `evaluate` does.
        """
        if self._prints:
            return
        if Patch.applied is not self._patch:
            self._patch.apply()
        receive, build, encode, copy = self._model.receive, layouts.build, layouts.encode, self._copy
        for key, packet in calls:
            if not key or type(packet) is not Packet:
                return
            seen.bits = seen.bits_if_left_early = 0
            step = receive(build(key), copy(packet))
            new_key = encode(step.state) if type(step) is Step else None
            self._require_unchanged_variables()  # after `encode`, which notes the functions that the state holds
            if step is None:
                yield None
                continue
            if type(step) is not Step or new_key is None or step.depends_on is not None:
                return
            _, packets, delivered, _, _ = step
            if type(packets) not in _SEQUENCES or packets or type(delivered) not in _SEQUENCES:
                return
            yield new_key, tuple(delivered)

    def _require_unchanged_variables(self) -> None:
        """Check fact 2 of the module's docstring: nothing that outlives the last call has changed."""
        if self._live != self._saved or (self._dicts and [*map(list, self._dicts)] != self._saved_keys):
            raise VariableChanged
        if self._caches and [*map(len, self._caches)] != self._cache_sizes:
            self._require_immutable_cached_results()
        # `held_code` is the code of the lambdas and inner functions that states have held. If the patch replaces such
        # code, equal states would differ with and without probes.
        if len(held_code) != self._held_code_count:
            if not self._replaced_code.isdisjoint(held_code):
                raise VariableChanged
            self._held_code_count = len(held_code)

    def _require_immutable_cached_results(self) -> None:
        """Raise VariableChanged if a cache has a new result that later calls could change."""
        for table, size in zip(self._caches, self._cache_sizes, strict=True):
            # New entries are at the end of the table. One that has shrunk was cleared, so all its entries are new.
            new_results = islice(reversed(table.values()), len(table) - size if len(table) >= size else None)
            if not all(is_plain(result) or not count_changeable(result).mutable for result in new_results):
                raise VariableChanged
        self._cache_sizes = [*map(len, self._caches)]

    def may_depend_on_sets(self) -> bool:
        """Return whether the last call has used the order of a set, or may have returned a dict in such an order."""
        # A dict or generator that was filled from a set (LOOSE_MADE) shows that order if it is iterated or returned.
        may_show_loose_value = seen.bits & OTHER_ORDER or self._pure.is_mutable
        return bool(seen.bits & SET_ORDER or (seen.bits & LOOSE_MADE and may_show_loose_value))

    def may_depend_on_dicts(self) -> bool:
        """Return whether the last call may have used the order of a dict."""
        return bool(seen.bits & (SET_ORDER | OTHER_ORDER))

    def may_depend_on_addresses(self) -> bool:
        """Return whether the last call may have used the address or the identity of an object."""
        return bool(seen.bits & ADDRESS)

    def _copy(self, value: Any) -> Any:
        if entry := self._copiers.get(id(value)):
            return entry[0](value)
        return value if type(value) is Message or id(value) in self._immutable else self._copy_new(value)

    def _copy_new(self, value: Any) -> Any:
        """Classify an argument, and return its copy. It may come from another process, so it is always inspected."""
        if len(self._immutable) + len(self._copiers) >= MAX_CACHED:
            self._immutable.clear()
            self._copiers.clear()
        match = self._layouts.match(value) if self._pure.is_mutable else None
        if match is None and (is_plain(value) or not count_changeable(value).mutable):
            self._immutable[id(value)] = value
            return value
        self._pure.is_mutable = True
        copier: Callable[[Any], Any] = copy_value
        if match:
            layout, _ = match
            copier = layout.copy
        self._copiers[id(value)] = copier, value
        return copier(value)

    def _snapshot_result(self, method: str, result: Any) -> Any:
        """Like `PureModel.snapshot_result`, with a shortcut for a single immutable step."""
        if method in STEP_METHODS:
            if (type(result) is list or type(result) is tuple) and len(result) == 1 and type(result[0]) is Step:
                result = result[0]
            if type(result) is Step:
                if self._hashable_is_safe and not self._pure.is_mutable and _is_hashable_step(result):
                    return result
                return self._snapshot_step(method, result, is_only=True)
            return self._pure.snapshot_result(method, ordered(result), self._snapshot_step)
        if method.endswith("_facts"):  # a generator must run now, while its code is watched
            return [*result] if type(result) is not frozenset and isinstance(result, Iterator) else result
        return self._pure.snapshot_result(method, result, self._snapshot_step)

    def _snapshot_step(self, method: str, step: Any, is_only: bool = False) -> Any:
        """Return a snapshot of a step. The values of a call's only step are not copied: no code can reach them."""
        if type(step) is not Step:
            for part in step if isinstance(step, tuple) else ():
                ordered(part)
            return self._pure.snapshot_step(method, step)
        state, packets, delivered, depends_on, name = step
        if type(packets) not in _SEQUENCES or type(delivered) not in _SEQUENCES:
            # Any other iterable is about to be listed, which uses its order. A delivered set is atomic, and has none.
            ordered(packets)
            ordered(() if isinstance(delivered, set | frozenset) else delivered)
            return self._pure.snapshot_step(method, step)
        # So far all values were immutable. If these are too, the step is its own snapshot.
        if not self._pure.is_mutable:
            mutables: list[Any] = []
            freeze(state, mutables)
            for packet in packets:
                freeze(packet, mutables)
            if not mutables:
                return _new_tuple(Step, (state, tuple(packets), tuple(delivered), depends_on, name))
        if packets:
            # They may share parts, which is harmless if only their keys are used, and no repetition is compared.
            is_unreachable = is_only and self._key_layouts is not None and not seen.bits
            packets = [self._snapshot(method, packet, "packet", is_unreachable) for packet in packets]
        state = self._snapshot(method, state, "state", is_only)
        return _new_tuple(Step, (state, tuple(packets), tuple(delivered), depends_on, name))

    def _snapshot(self, method: str, value: Any, name: str, is_unreachable: bool = False) -> Any:
        """Return a snapshot of a state or packet, and record its key or form. An unreachable value needs no copy."""
        if self._key_layouts:
            if (snapshot := self._key_layouts.snapshot(value, is_unreachable)) is not None:
                return snapshot
        elif match := self._layouts.match(value):
            self._pure.is_mutable = True
            layout, form = match
            snapshot = value if is_unreachable else layout.copy(value)
            remember_form(snapshot, form)
            return snapshot
        return value if is_plain(value) else self._pure.snapshot(method, value, name)


def _require_no_assignable_constants(value_classes: list[type]) -> None:
    """Raise NotAnalysable for a class whose values are taken for immutable, but accept assignments to attributes."""
    for cls in value_classes:
        shape = shape_of(cls)
        if shape.may_change and not shape.is_mutable and not is_frozen_dataclass(cls):
            raise NotAnalysable(f"{cls.__name__}, which is not copied but can have attributes")


def _find_cache_tables(reachable: ReachableObjects) -> list[Any]:
    """Return the tables of the model's `functools` caches. Raises NotAnalysable if a table may drop entries."""
    if any(function.cache_info().maxsize is not None for function in reachable.caches):
        raise NotAnalysable("a bounded cache, whose results the model may change")
    return [*map(cache_table, reachable.caches)]


def _hashes_all_parts(cls: type) -> bool:
    """Return whether a class is a named tuple whose hash fails if an item is a list, dict or set."""
    return issubclass(cls, tuple) and cls.__hash__ is tuple.__hash__ and not cls.__dictoffset__


def _is_hashable_step(step: Step) -> bool:
    try:
        hash(step)
    except TypeError:
        return False
    return type(step.packets) is tuple and type(step.delivered) is tuple


_new_tuple = tuple.__new__
"""Builds a named tuple without the Python code of its constructor."""
