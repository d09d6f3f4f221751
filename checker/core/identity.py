"""Canonical forms of model values, which compare by type and structure instead of by `==`.

Python calls `1`, `True` and `1.0` equal, and two named tuples of different classes too, but a model can tell them
apart. Every table, cache and comparison of states or packets therefore uses `freeze(value)` as its key.

The canonical form of an int, str, bytes or None is the value itself. That of a tuple or frozenset is the tuple or
frozenset of the forms of its items. Anything else becomes `(shape, *forms of its parts)`, where the `Shape` stands for
its class (see `shapes`):

    freeze((1, "a"))        (1, "a")
    freeze(True)            (<bool>, 1)
    freeze({"a": [1, 2]})   (<dict>, "a", (<list>, 1, 2))

No model holds a `Shape`, so forms are unambiguous, and `thaw` can build the value again. Forms refer to classes by
object identity, and are valid in one process only.

A mutable object that occurs twice in a value is written out once, and is an *alias* of that occurrence afterwards.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Sequence
from gc import get_referents
from types import CellType, FunctionType, NoneType
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

from precede.checker.support.job_caches import around_each_job
from .shapes import _REFERENCE, CELL_SHAPE, FUNCTION_SHAPE, Shape, _items, _Opaque, _Reference, derive_shape

MAX_CACHED = 1 << 10
"""The cache of canonical forms is emptied when it has this many entries."""

MAX_CACHED_SNAPSHOTS, MAX_RECENT_FORMS = 1 << 13, 64
"""The same for the caches of `freeze_snapshot` and `remember_form`."""

ATOMIC_TYPES = frozenset({int, str, bytes, NoneType})
"""The types whose values are their own canonical form."""

_PLAIN = ATOMIC_TYPES | {tuple, frozenset}
_sets_or_plain = set(_PLAIN)
"""These types, and the classes that are `identified_as_frozenset`."""
_all_plain, _all_sets_or_plain = _PLAIN.issuperset, _sets_or_plain.issuperset  # bound once, for speed


pinned: dict[int, Any] = {}
"""The mutable objects that are compared by identity and never copied, by address. They are globals of a model, such as
a constant table, to which a state refers."""


def freeze(value: Any, _mutables: list[Any] | None = None) -> Hashable:
    """Return the canonical form of `value`: an immutable snapshot that equals the forms of identical values only.

    The order of a dict counts, and that of a set does not. All attributes of an object count, except the results of
    `cached_property` in an immutable one. It counts whether two mutable parts are one object. Floats count by their
    bits. Classes, global functions and enum members stand for themselves. Raises RecursionError for a cyclic value.

    `_mutables`, if given, collects the mutable objects in `value`; the caller must then look for aliases itself.
    """
    global _changeable_count
    value_type = type(value)
    if value_type in ATOMIC_TYPES:
        return value  # type: ignore[no-any-return]
    if value_type is bool:
        return _TRUE if value else _FALSE
    address = id(value)
    cached = _form_cache.get(address) or (_mutables is None and _recent_forms.get(address))
    if cached:
        return cached[0]  # an entry is (form, value)
    # Split the value into its parts. Some kinds of value have none, and are done here.
    changeable_before = _changeable_count
    if value_type is tuple or value_type is frozenset:
        shape, parts = None, value  # their forms need no shape
    else:
        shape = _shapes.get(value_type) or shape_of(value_type)
        if shape is _REFERENCE:  # a class, global function or enum member
            return shape, _Reference(value)
        if shape is _OPAQUE:  # compared by its own `==`
            return shape, value
        if shape is _SET:
            value_type, shape, parts = frozenset, None, frozenset(value)
        else:
            if shape.may_change:  # it is mutable, or like a frozen dataclass immutable only by declaration
                if address in pinned:
                    return _REFERENCE, _Reference(value)
                _changeable_count += 1
                if shape.is_mutable and _mutables is not None:
                    _mutables.append(value)
            parts = shape.split(value)
    # Freeze the parts.
    if _are_own_forms(parts):
        form = parts
    else:
        mutables = [] if _mutables is None else _mutables
        form = tuple([part if type(part) in ATOMIC_TYPES else freeze(part, mutables) for part in parts])
        # Only the outermost call has no `_mutables`. It starts again if some mutable object has occurred twice.
        if _mutables is None and len(mutables) > 1 and _has_repeated_object(mutables):
            return _freeze_with_aliases(value, {})
        if value_type is frozenset:
            form = _form_of_set(form)
    if shape is not None:
        form = (shape, *form)
    if changeable_before == _changeable_count:  # nothing in the value can change, so its form stays valid
        if len(_form_cache) >= MAX_CACHED:
            _form_cache.clear()
        _form_cache[address] = form, value
    return form  # type: ignore[no-any-return]


def _are_own_forms(parts: Any) -> bool:
    """Return whether `parts` hold only atoms, tuples and frozensets at every depth, as most values do.

    It takes one pass in C for each level of nesting: `get_referents` lists the items of all containers of a level.
    """
    level = parts
    while True:
        if not _all_plain(map(type, level)):
            if not _all_sets_or_plain(map(type, level)):
                return False
            level = _plain_sets(level)
        level = get_referents(*level)
        if not level:
            return True


def _has_repeated_object(objects: list[Any]) -> bool:
    return len(set(map(id, objects))) < len(objects)


def _form_of_set(item_forms: tuple[Hashable, ...]) -> Hashable:
    """Return the form of a frozenset. Items that are identical but not equal, such as two NaNs, are counted."""
    distinct = frozenset(item_forms)
    return distinct if len(distinct) == len(item_forms) else (_MULTISET, frozenset(Counter(item_forms).items()))


def freeze_snapshot(value: Any) -> Hashable:
    """Like `freeze`, for a state or packet that no model can reach. It never changes, so its form is cached."""
    if (cached := _snapshot_forms.get(id(value))) is None:
        if len(_snapshot_forms) >= MAX_CACHED_SNAPSHOTS:
            _snapshot_forms.clear()
        cached = _snapshot_forms[id(value)] = freeze(value), value
    return cached[0]


def remember_form(snapshot: Any, form: Hashable) -> None:
    """Tell `freeze` the form of a new state or packet that no model can reach, and that is about to be compared."""
    if len(_recent_forms) >= MAX_RECENT_FORMS:
        _recent_forms.clear()
    _recent_forms[id(snapshot)] = form, snapshot


def clear_form_cache() -> None:
    """Forget which values are deeply immutable. Call this after setting `Shape.may_change`."""
    _form_cache.clear()


def _freeze_with_aliases(value: Any, numbers: dict[int, tuple[int, Any]]) -> Hashable:
    """Return the form of a value that holds a mutable object twice. `numbers` numbers the objects frozen so far."""
    if id(value) in numbers:
        number, _ = numbers[id(value)]
        return _ALIAS, number
    if type(value) in ATOMIC_TYPES:
        return value  # type: ignore[no-any-return]
    shape = None if type(value) in (tuple, frozenset) else shape_of(type(value))
    if shape is None or not shape.is_mutable or id(value) in pinned:
        mutables: list[Any] = []
        form = freeze(value, mutables)
        if not mutables:
            return form
    # The value holds mutable objects, so its parts are frozen one by one, each of which may be an alias.
    if shape is None and type(value) is tuple:
        return tuple([_freeze_with_aliases(part, numbers) for part in value])
    if shape is None or shape is _SET:  # the numbers must not depend on the order of the set
        shape, parts = _SORTED_SET, sorted(value, key=lambda item: hash(freeze(item)))
    else:
        parts = [*shape.split(value)]
    form = (shape, *[_freeze_with_aliases(part, numbers) for part in parts])
    if shape.is_mutable:
        numbers[id(value)] = len(numbers), value
    return form


class ChangeableCounts(NamedTuple):
    """The numbers of objects in a value that Python allows to change."""

    mutable: int
    declared_immutable: int
    """Those that are immutable by declaration only, such as frozen dataclasses."""


def count_changeable(value: Any) -> ChangeableCounts:
    """Count the objects in `value` that could change."""
    mutables: list[Any] = []
    before = _changeable_count
    freeze(value, mutables)
    return ChangeableCounts(len(mutables), _changeable_count - before - len(mutables))


def _plain_sets(parts: Iterable[Any]) -> list[Any]:
    """Replace each value that is `identified_as_frozenset`. It equals the plain set, so a form may hold it."""
    return [part if type(part) in _PLAIN else frozenset(part) for part in parts]


def thaw(form: Any) -> Any:
    """Build a value whose canonical form is `form`. Its lists, dicts, sets and objects are new."""
    mutables: list[Any] = []

    def build(form: Any) -> Any:
        if type(form) in ATOMIC_TYPES:
            return form
        if isinstance(form, frozenset):
            return frozenset(map(build, form))
        if not form or type(form[0]) is not Shape:
            return tuple(map(build, form))
        shape, *parts = form
        if shape is _ALIAS:
            return mutables[parts[0]]
        value = shape.build(parts if shape in (_REFERENCE, _OPAQUE, _MULTISET) else [*map(build, parts)])
        if shape.is_mutable:
            mutables.append(value)
        return value

    return build(form)


def is_identical(first: Any, second: Any) -> bool:
    """Return whether two values have the same types and structure. Unlike `freeze`, this does not ask whether the
    items of a tuple share a mutable object."""
    if first is second:
        return True
    kind = type(first)
    if kind is type(second) and (kind is tuple or ((shape := _shapes.get(kind)) and shape.split is _items)):
        firsts, seconds = _items(first), _items(second)
        if not _all_plain(map(type, firsts)):  # item by item, which skips shared items and builds no form for the whole
            return len(firsts) == len(seconds) and all(map(is_identical, firsts, seconds))
    return freeze(first) == freeze(second)


def deduplicate[Value](values: Iterable[Value], key: Callable[[Value], Hashable] = freeze) -> tuple[Value, ...]:
    """Return the first of each group of identical values, in their order."""
    by_form: dict[Hashable, Value] = {}
    for value in values:
        by_form.setdefault(key(value), value)
    return tuple(by_form.values())


def identified_by_equality[Value](cls: type[Value]) -> type[Value]:
    """Declare that `==` is the identity of a class of the checker, so that `freeze` does not look inside."""
    _shapes[cls] = _OPAQUE
    return cls


def identified_as_frozenset[Value](cls: type[Value]) -> type[Value]:
    """Declare that a subclass of frozenset, with which the checker tests models, stands for a plain frozenset."""
    _shapes[cls] = _SET
    _sets_or_plain.add(cls)
    return cls


def identified_as_set[Value](cls: type[Value]) -> type[Value]:
    """Declare that a subclass of set, with which the checker tests models, stands for a plain set."""
    _shapes[cls] = shape_of(set)
    return cls


def shape_of(cls: type) -> Shape:
    """Return the shape of a class other than tuple, frozenset and the `ATOMIC_TYPES`."""
    if shape := _shapes.get(cls):
        return shape
    shape = new = derive_shape(cls, lambda parts: count_changeable(parts).mutable > 0)
    if new is not _REFERENCE:  # forms compare shapes by identity, so a shape that is still in use is updated
        shape = _shapes_in_use.setdefault(id(cls), new)
        shape.split, shape.build = new.split, new.build
        shape.is_mutable, shape.may_change = new.is_mutable, new.may_change
    _shapes[cls] = shape
    _derived.append(cls)
    return shape


def _forget_classes() -> None:
    """Drop the derived shapes and the cached forms. Their classes may be changed or freed between jobs."""
    while _derived:
        _shapes.pop(_derived.pop(), None)
    for forms in (_form_cache, _snapshot_forms, _recent_forms):
        forms.clear()


_OPAQUE = Shape(_Opaque, lambda value: (), lambda parts: parts[0])
"""The shape of an object that is compared by its own `==`."""


def _thaw_multiset(parts: Sequence[Any]) -> frozenset[Any]:
    """Rebuild a set from its only part, which has (form, count) for each item. Each thaw makes an object of its own."""
    return frozenset(thaw(form) for form, count in parts[0] for _ in range(count))


_SET = Shape(frozenset, lambda value: (frozenset(value),), lambda parts: parts[0])
"""The shape of the classes that are `identified_as_frozenset`."""
_MULTISET = Shape(Counter, tuple, _thaw_multiset)
"""The shape of a set with several identical items that `==` tells apart, such as two NaNs."""

_SORTED_SET = Shape(frozenset, tuple, frozenset)
"""The shape of a set that holds mutable objects, in a value with aliases."""
_ALIAS = Shape(object, tuple, tuple)
"""The shape of a repeated mutable object. Its only part is the number of the first occurrence."""

_shapes: dict[type, Shape] = {
    _Opaque: _OPAQUE,
    _Reference: _OPAQUE,
    FunctionType: FUNCTION_SHAPE,
    CellType: CELL_SHAPE,
}
_derived: list[type] = []
"""The classes in `_shapes` whose shapes were not declared."""
_shapes_in_use: WeakValueDictionary[int, Shape] = WeakValueDictionary()
"""By the address of the class, which its shape keeps alive."""
_FALSE, _TRUE = (shape_of(bool), 0), (shape_of(bool), 1)

_form_cache: dict[int, tuple[Hashable, Any]] = {}
"""The forms of recent deeply immutable values, by address. An entry holds its value, so the address stays taken."""
_snapshot_forms: dict[int, tuple[Hashable, Any]] = {}
"""The same for `freeze_snapshot`."""
_recent_forms: dict[int, tuple[Hashable, Any]] = {}
"""The same for `remember_form`."""
_changeable_count = 0
"""Counts the objects that `freeze` has met and that `may_change`. A deeply immutable value adds none."""
around_each_job.append(_forget_classes)
