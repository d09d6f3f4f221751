"""Find which part of a waiting packet, and which part of its receiver's state, cause the wait.

This works for any model without its cooperation. The model is offered the packet again, with instrumented integers that
log comparisons between the numbers that the packet carries and those that the receiver stores. Experiments then confirm
the suspects: the model accepts the packet if all reported parts are changed, and refuses it if any one is unchanged.

For example, the model tests `packet.control[1] <= state.seen[1]`, with 3 and 2. The log then says that the stored
number must grow by 1. If the model accepts the packet after that, the blocker has the paths (1,) and ("seen", 1).
"""

import operator
from collections import deque
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from typing import Any, NamedTuple

from precede.checker.core.identity import count_changeable, shape_of
from precede.checker.core.loading.named_files import find_scope
from precede.checker.core.model_calls.hidden_state import isolate_caches
from precede.checker.core.model_calls.values import copy_value, named_fields
from precede.checker.core.protocols import is_crash_notice
from precede.checker.core.trace.values import encode, is_struct_dict
from precede.checker.imports.scope import enter_scope, user_code_lock
from precede.checker.support.job_caches import per_job
from precede.models import Model, Packet, Signal, State, Step

Path = tuple[str | int, ...]
"""A path into a value as a trace encodes it, so that the viewer can highlight the part: field names, and zero-based
positions in sequences, dicts and sorted sets."""
NUMBER_PATH: Path = ("#number",)
"""The pseudo-path of the message number, which a packet carries outside its control information."""
MAX_BLOCKERS = 12
MAX_SET_ENTRIES = 48
"""Each entry of a packet's sets costs one experiment."""


class Blocker(NamedTuple):
    """A cause of a wait: the paths of a part of the packet, and of the number in the state that it was compared with.

    `stored` is None if the cause is an entry of a set in the packet.
    """

    carried: Path
    stored: Path | None


def find_blockers(model: Model, state: State, packet: Packet | Signal) -> list[Blocker]:
    """Return the causes of the packet's wait in `state`, or [] if no experiment makes the model accept it."""
    if is_crash_notice(packet):
        return []
    with user_code_lock, enter_scope(find_scope(model)), isolate_caches(model):
        for experiment in (_find_blocking_numbers, _find_blocking_entries):
            with suppress(Exception):  # a model may fail on values that no run produces
                if found := experiment(model, state, packet):
                    return sorted(found, key=str)
    return []


def _find_blocking_numbers(model: Model, state: State, packet: Packet | Signal) -> list[Blocker]:
    """Adjust the stored numbers to the packet's demands, one at a time, until the model accepts it."""
    experiment = _NumberExperiment(model, state, packet)
    gaps: dict[Blocker, int] = {}
    for _ in range(MAX_BLOCKERS):
        if experiment.accepts(gaps):
            break
        if not experiment.log:
            return []
        # A delivery condition stops at the first test that fails, so suspect the last comparison of unequal numbers.
        unequal = [comparison for comparison in experiment.log if comparison.gap]
        blocker, gap = (unequal or experiment.log)[-1]
        gaps[blocker] = gaps.get(blocker, 0) + (gap or 1)  # equal numbers fail a strict comparison
    else:
        return []
    # Keep only the changes without which the model refuses the packet.
    for blocker in list(gaps):
        rest = {other: gap for other, gap in gaps.items() if other != blocker}
        if rest and experiment.accepts(rest):
            gaps = rest
    return list(gaps)


def _find_blocking_entries(model: Model, state: State, packet: Packet | Signal) -> list[Blocker]:
    """Empty the packet's sets, then restore each entry with which the model still accepts the packet."""

    def accepts(dropped: Collection[Path]) -> bool:
        control = map_ints(copy_value(packet.control), lambda number, path: number, dropped)
        return _accepts(model, copy_value(state), packet._replace(control=control))

    entries = list(list_set_entries(packet.control))
    dropped = set(entries)
    if len(entries) > MAX_SET_ENTRIES or not accepts(dropped):
        return []
    for entry in entries:
        if accepts(dropped - {entry}):
            dropped.remove(entry)
    return [Blocker(entry, None) for entry in dropped]


def _accepts(model: Any, state: State, packet: Packet | Signal) -> bool:
    steps = model.receive(state, packet) if isinstance(packet, Packet) else model.signal(state, packet)
    return isinstance(steps, Step) or any(True for _ in steps or ())


class _Comparison(NamedTuple):
    """The model compared a carried number with a stored one, which must grow by `gap` for both sides to be equal."""

    blocker: Blocker
    gap: int


class _NumberExperiment:
    """Offers a packet to a state in which some stored numbers are changed. `log` has the last offer's comparisons."""

    def __init__(self, model: Model, state: State, packet: Packet | Signal) -> None:
        self.model, self.state, self.packet = model, state, packet
        self.log: list[_Comparison] = []
        self._is_mutable = count_changeable((state, packet)).mutable > 0
        self._traced_packet = self._trace_packet()
        self._traced_state = map_ints(state, self._trace_stored)

    def accepts(self, gaps: Mapping[Blocker, int]) -> bool:
        """Return whether the model accepts the packet after each blocker's stored number has grown by its gap."""
        state = self._adjust_state(gaps)
        packet = self._trace_packet() if self._is_mutable else self._traced_packet
        self.log.clear()
        return _accepts(self.model, state, packet)

    def _adjust_state(self, gaps: Mapping[Blocker, int]) -> State:
        def adjust(number: int, path: Path) -> int:
            growth = sum(gap for blocker, gap in gaps.items() if blocker.stored == path)
            return self._trace_stored(number + growth, path)

        state = self.state
        if self._is_mutable:  # the model may change it, so each offer needs a copy
            return map_ints(copy_value(state), adjust)
        if hasattr(state, "_fields"):  # copy only the fields that change: most states have a large one that does not
            names = {str(blocker.stored[0]) for blocker in gaps if blocker.stored}
            adjusted = {name: map_ints(getattr(state, name), adjust, path=(name,)) for name in names}
            return self._traced_state._replace(**adjusted)
        return map_ints(state, adjust) if gaps else self._traced_state

    def _trace_packet(self) -> Packet | Signal:
        packet = self.packet
        control = map_ints(copy_value(packet.control), self._trace_carried)
        if not isinstance(packet, Packet):
            return packet._replace(control=control)
        number = self._trace_carried(packet.message.number, NUMBER_PATH)
        return packet._replace(control=control, message=packet.message._replace(number=number))

    def _trace_carried(self, number: int, path: Path) -> int:
        return _TracedInt.of(number, self.log, carried=path, stored=None, sign=0)

    def _trace_stored(self, number: int, path: Path) -> int:
        return _TracedInt.of(number, self.log, carried=None, stored=path, sign=1)


def _logging_comparison(compare: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
    """Return a comparison method for `_TracedInt` that logs each comparison which may block the packet."""

    def method(self: _TracedInt, other: Any) -> Any:
        if not isinstance(other, int):
            return NotImplemented
        difference = self - other
        if difference.carried is not None and difference.stored is not None:
            gap = -int(difference) * difference.sign
            # Stored counters only grow, so an inequality cannot block if the stored number is already the larger.
            may_block = gap != 0 if compare in (operator.eq, operator.ne) else gap >= 0
            if may_block:
                self.log.append(_Comparison(Blocker(difference.carried, difference.stored), gap))
        return compare(int(self), int(other))

    return method


class _TracedInt(int):
    """An int that remembers the carried and stored numbers it came from. `sign` is the stored one's coefficient.

    A comparison that involves both logs how much the stored number must grow to make the two sides equal.
    """

    log: list[_Comparison]
    carried: Path | None
    stored: Path | None
    sign: int

    @classmethod
    def of(cls, n: int, log: list[_Comparison], carried: Path | None, stored: Path | None, sign: int) -> _TracedInt:
        number = cls(n)
        number.log, number.carried, number.stored, number.sign = log, carried, stored, sign
        return number

    def plus(self, other: Any, factor: int = 1) -> Any:
        """Return `self + factor * other`, with the origins of both operands; those of `self` take priority."""
        if not isinstance(other, int):
            return NotImplemented
        carried, stored, sign = self.carried, self.stored, self.sign
        if isinstance(other, _TracedInt):
            carried = other.carried if carried is None else carried
            if stored is None:
                stored, sign = other.stored, factor * other.sign
        return self.of(int(self) + factor * int(other), self.log, carried, stored, sign)

    def __sub__(self, other: Any) -> Any:
        return self.plus(other, factor=-1)

    __add__ = __radd__ = plus
    __hash__ = int.__hash__
    __eq__, __ne__ = _logging_comparison(operator.eq), _logging_comparison(operator.ne)
    __lt__, __le__ = _logging_comparison(operator.lt), _logging_comparison(operator.le)
    __gt__, __ge__ = _logging_comparison(operator.gt), _logging_comparison(operator.ge)


def map_ints(value: Any, convert: Callable[[int, Path], int], dropped: Collection[Path] = (), path: Path = ()) -> Any:
    """Return a copy of `value` with `convert` applied to every integer and the `dropped` set entries removed."""
    if type(value) is int:
        return convert(value, path)
    children = ((key, part) for key, part in _children(value, path) if (*path, key) not in dropped)
    parts = {key: map_ints(part, convert, dropped, (*path, key)) for key, part in children}
    if isinstance(value, tuple | frozenset | set):
        return getattr(value, "_make", type(value))(parts.values())
    if not parts:
        return value
    shape = shape_of(type(value))
    copy = shape.build(shape.split(value))  # a shallow copy, whose parts are then replaced
    keys = list(value) if isinstance(value, dict) else list(parts)  # paths may name a dict's items by position
    for key, part in zip(keys, parts.values(), strict=True):
        if isinstance(value, dict | list | deque):
            copy[key] = part
        else:
            object.__setattr__(copy, key, part)
    return copy


def list_set_entries(value: Any, path: Path = ()) -> Iterator[Path]:
    """Yield the paths of the entries of the outermost sets in a value."""
    for key, part in _children(value, path):
        if isinstance(value, frozenset | set):
            yield (*path, key)
        else:
            yield from list_set_entries(part, (*path, key))


def _children(value: Any, path: Path) -> list[tuple[Any, Any]]:
    """Return the parts of a value, each with its field name or its position in the encoded value."""
    if isinstance(value, tuple):
        return list(zip(getattr(value, "_fields", range(len(value))), value, strict=True))
    if isinstance(value, frozenset):
        return list(enumerate(_in_encoded_order(value, tuple(map(id, value)))))
    if isinstance(value, set):
        return _children(frozenset(value), path)
    if isinstance(value, dict) and type(value).__hash__ is None:
        is_struct = not path and is_struct_dict(value)  # only an outermost dict is encoded with field names
        return list(value.items() if is_struct else enumerate(value.values()))
    if isinstance(value, list | deque):
        return list(enumerate(value))
    return list((named_fields(value) or {}).items())


@per_job
@lru_cache(maxsize=4096)
def _in_encoded_order(entries: frozenset[Any], _identity: tuple[int, ...]) -> list[Any]:
    """Sort a set as `encode` does. Cached by its objects, since equal sets may hold different types."""
    encoded = encode(entries)["set"]
    return sorted(entries, key=lambda entry: (encoded.index(encode(entry)), type(entry).__qualname__))
