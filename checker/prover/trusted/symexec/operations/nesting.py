"""Finds the untracked fields whose contents may nest ever deeper, so that `repr` or `deepcopy` raises RecursionError.

An untracked field, such as a history, is left out of the formulas, so nothing else limits its depth:

    node.history.append(list(node.clock))                   # harmless: no code changes this snapshot again
    new = []; node.tail.append(new); node.tail = new        # one level more in each step, if a history has the first

An object keeps its site until a step or an iteration ends. If it is still in use then, its site is marked `is_carried`,
and the code that follows sees it under a new site, of which only the class is certain to be the same.

The argument. Follow a chain of references from an untracked field. When its first object was stored there, the symbolic
value showed all objects inside it, to a depth that the code fixes. So the chain can go deeper only by a later write
into one of these objects. That write showed all objects inside its value, and so on. Hence a deep chain needs many
writes, each into an object that the one before has shown. Such a write is recorded under the site at which the object
was shown, or, if that site is carried, at least under its class. `find_deep_fields` follows both, in any order of the
writes, and so misses no chain. The only parts that a value does not show are untracked ones. So these count as deep at
once, unless they are numbers, and so does an object of a class that has such a field.
"""

from collections.abc import Iterable

from .. import values as sym
from ..context import Translation
from ..introspection.classes import field_names, is_dict_struct
from ..values import SymTuple, Untracked, Value
from ..values.sites import Site, find_ancestors

_MAX_WRITES = 8
"""The most writes that may extend one chain. A longer one may never end, or may exceed Python's recursion limit."""


def note_held(translation: Translation, fields: Iterable[str], parts: Iterable[Value]) -> None:
    """Record that a value is stored in these untracked fields, as by `node.history.append(value)`.

    `parts` are the value and all values inside it. A chain of references can start at each mutable part.
    """
    objects = _identify(parts)
    for name in fields:
        translation.held_objects.setdefault(name, set()).update(objects)


def note_nested(translation: Translation, target: Value, parts: Iterable[Value]) -> None:
    """Record that a value is written into the tracked object `target`, as by `node.tail.append(value)`.

    `parts` are the newly stored values, at any depth. A chain that reaches `target` can go on to each mutable part.
    """
    if objects := _identify(parts):
        for owner in {*find_ancestors(target), _class_of_value(target)}:
            translation.written_objects.setdefault(owner, set()).update(objects)


def find_deep_fields(translation: Translation) -> frozenset[str]:
    """Return the untracked fields whose depth has no bound. Call it after all code has been executed."""
    return frozenset(name for name, objects in translation.held_objects.items() if _may_deepen(translation, objects))


def _may_deepen(translation: Translation, objects: set[Site | type]) -> bool:
    """Return whether the contents of these objects may nest without bound.

    Each round goes from the objects to those that are written into them. The answer is yes if a chain has more than
    `_MAX_WRITES` writes, as any cycle has, or if it reaches an object whose contents are unknown.
    """
    opaque = {Untracked, *translation.bookkeeping.host_classes}  # the classes whose contents no value shows
    for _ in range(_MAX_WRITES + 1):
        sites = [one for one in objects if isinstance(one, Site)]
        if not opaque.isdisjoint([*objects, *(site.struct for site in sites)]):
            return True
        owners = objects | {_common_class(site.struct) for site in sites if site.is_carried}
        objects = {one for owner in owners for one in translation.written_objects.get(owner, ())}
    return bool(objects)


def _identify(parts: Iterable[Value]) -> set[Site | type]:
    """Return the keys under which writes into these parts are recorded.

    The keys of a mutable object are the allocation sites that it may come from, and its class if a site is unknown. An
    untracked part has the key `Untracked`, unless it is a number.
    """
    objects: set[Site | type] = set()
    for part in parts:
        origins = sym.origins_of(part)
        objects.update(find_ancestors(part))
        if isinstance(part, Untracked) and part.kind is not int:
            objects.add(Untracked)
        elif not all(origin.site for origin in origins) or (sym.is_mutable(part) and not origins):
            objects.add(_class_of_value(part))
    return objects


def _class_of_value(value: Value) -> type:
    """Return the class of a value that is a struct, and `object` for any other value; see `_common_class`."""
    return _common_class(value.kind if isinstance(value, SymTuple) and field_names(value.kind) else None)


def _common_class(struct: type | None) -> type:
    """Return the class of a struct. All collections count as `object`, since their symbolic kind may change."""
    return object if struct is None or is_dict_struct(struct) else struct
