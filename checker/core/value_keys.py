"""Encodes model values as *value keys*: bytes that are equal exactly for identical values, and can be decoded.

`freeze` gives the canonical *form* of a value: for an object `(shape, *forms of its parts)`, where a `Shape` stands for
its class. A repeated mutable object is an alias there: the number of its first occurrence. Forms hold addresses, but
a key means the same in another process. So a search can number its workers' states without building them.

A key is a *tree* in the format of `marshal`, which sorts sets. A value made of ints, strings, Booleans, None, tuples
and frozensets is its own tree. Any other becomes `(tag, *trees of its parts)`: `Entry(1, "a")` becomes `(tag of Entry,
1, "a")`. A tag gives an index in `KeyCodec.table`. It is a complex number, because `marshal` writes those, and no value
that is its own tree contains one.

That holds for immutable values. A search builds a value with mutable objects anew for each call, so its tree leaves
that work to `marshal` where it can. Lists and dicts that hold only ints, strings, Booleans, None and each other are
their own trees, and any other such value becomes `(index in the table, *parts)`. An immutable part of another type is a
leaf: its place has the bytes of its own key, by which it is looked up instead of built. The key of the whole is that
of a list with the tree as its only item.
"""

import marshal
import sys
from collections.abc import Callable, Hashable, Iterable, Sequence
from enum import Enum
from gc import get_referents
from numbers import Integral, Number
from types import FunctionType, NoneType
from typing import Any

from precede.models import Message
from .identity import _ALIAS, _MULTISET, _OPAQUE, _SORTED_SET, count_changeable, freeze, pinned, shape_of, thaw
from .shapes import _REFERENCE, FUNCTION_SHAPE, Shape

MARSHAL_VERSION = 2
"""The last version whose output does not depend on which equal objects are one object."""
MAX_CACHED_PARTS = 1 << 13
MAX_CACHED_KEY_BYTES = 400
"""A longer key is not cached. Its value seldom recurs, and keeping the form costs more than building the key again."""

MUTABLE_MARK = b"["
"""The first byte of the key of a value with mutable objects, and of no other."""
SIMPLE_TYPES = frozenset({int, str, bool, NoneType})
"""The types of the immutable parts that stand for themselves in the tree of such a value."""
NATIVE_TYPES = SIMPLE_TYPES | {list, dict}
"""The types of the trees in it that are their own values."""
NOT_DECODED: Any = object()
"""Stands for a value of which only the key is stored."""

_TAG_MARK = -7.318e-301
"""The imaginary part of every tag."""
_TUPLE, _SET = Shape(tuple, tuple, tuple), Shape(frozenset, tuple, frozenset)
_BYTES = Shape(bytes, tuple, lambda parts: parts[0].encode("latin-1"))
_FIXED = (_TUPLE, _SET, _BYTES, _ALIAS, _SORTED_SET)
"""The shapes with which every table begins."""
_BOOL, _LIST, _DICT, _MESSAGE = map(shape_of, (bool, list, dict, Message))
_all_simple = (SIMPLE_TYPES | {tuple, frozenset}).issuperset

_HARMLESS_BYTES = bytes(set(range(256)) - set(b"sfgxy[{<.:Sc"))
"""`marshal` begins each value with a byte for its type. The bytes left out here begin the values that are not their own
tree, such as floats and lists. Output without any of them is therefore a key."""
_TAGGED_HEAD = len(marshal.dumps((1j,), MARSHAL_VERSION))
"""The number of bytes of a tagged tree before its first part."""

_NO_SHORTCUT, _FLAT, _NESTED = 0, 1, 2
"""How `encode` guesses the tree of a value. _FLAT assumes that its parts are their own trees, and _NESTED that some are
named tuples of such parts."""


class UnknownTag(Exception):
    """A value needs a new entry in a table that is closed."""


class _HoldsMutable(Exception):
    """A form is not that of an immutable value."""


class Leaves(dict[bytes, Any]):
    """The leaves by their keys. All values that are built share these objects.

    A value is no leaf if it holds an object that differs from its own copy, as a NaN or a lambda does. Two of them
    would become one, which `in` and the keys of a dict could tell.
    """

    def __init__(self, decode: Callable[[bytes], Any]) -> None:
        self._decode = decode
        self.max_size = sys.maxsize
        self.needs_inspection = False
        """Whether a class has occurred whose objects may differ from their copies."""
        self.factories: set[object] = set()
        """The code of the factories of defaultdicts. These functions are only called, so they may be leaves."""
        self.keys_by_address: dict[int, bytes] = {}
        """The inverse, for the leaves in which Python allows no change. Their addresses stay taken."""

    def __missing__(self, key: bytes) -> Any:
        self.add(key, leaf := self._decode(key))
        return leaf

    def add(self, key: bytes, leaf: Any) -> bool:
        """Use `leaf` for a new key from now on; return False if it cannot be shared."""
        is_factory = type(leaf) is FunctionType and leaf.__code__ in self.factories
        if self.needs_inspection and not is_factory and _differs_from_copy(freeze(leaf)):
            return False
        if len(self) >= self.max_size:
            self.keys_by_address.clear()
            self.clear()
        self[key] = leaf
        if not any(count_changeable(leaf)):
            self.keys_by_address[id(leaf)] = key
        return True


class KeyCodec:
    """Converts between values and keys.

    `table` has what a tag can stand for: a `Shape`, or the form of a constant such as an enum member or a function.
    Processes agree on keys as long as their tables are equal.
    """

    def __init__(self) -> None:
        self.table: list[Any] = []
        self._tags: dict[Hashable, complex] = {}
        """The tag of each entry of the table."""
        self._entries: dict[complex, Any] = {}
        """The inverse of `_tags`."""
        self._messages: dict[bytes, Message] = {}
        """The decoded messages, by key. States share these objects, so that caches by address know them."""
        self._tuple_tags: dict[type, complex] = {}
        """The tags of the named tuples."""
        self._shortcuts: dict[type, int] = {tuple: _FLAT, frozenset: _FLAT, int: _FLAT}
        """For each type, how `encode` guesses the tree of its values."""
        self._is_closed = False
        """Whether this is the codec of a worker, which must not extend the table."""
        self._max_cached = sys.maxsize
        self._right_guesses: set[bytes] = set()
        """The results of the shortcuts that have turned out to be keys."""
        self._keys_by_form: dict[Hashable, bytes] = {}
        """A cache of the keys that were built the slow way."""
        self._trees: dict[Hashable, Any] = {}
        """A cache of the trees of parts, by form."""
        self._parts: dict[Hashable, Any] = {}
        """The same for the parts of values with mutable objects."""
        self._values: dict[bytes, Any] = {}
        """A cache of decoded values."""
        self.leaves = Leaves(self._decode_immutable)
        for shape in _FIXED:
            self._tag(shape)

    def close(self, max_cached: int) -> None:
        """Become the codec of a worker: raise UnknownTag instead of extending the table, and keep the caches small."""
        self._is_closed, self._max_cached = True, max_cached
        self.leaves.max_size = len(self.leaves) + max_cached
        self._inherited = self._right_guesses, self._keys_by_form  # freeing them would copy pages after a fork
        self._right_guesses, self._keys_by_form = set(), {}

    def encode(self, value: Any) -> bytes:
        """Return the key of a value.

        Building the tree from the canonical form is slow, so this first *guesses* it from the shortcut of the value's
        type. A guess counts if its bytes show it to be right, or if the slow way has once given the same key. After a
        wrong guess, the type gets the next shortcut, and finally none.
        """
        # A search calls this for every state, so the guess and its quick tests are not split into further calls.
        kind, guess = type(value), None
        if shortcut := self._shortcuts.get(kind):
            tags = self._tuple_tags
            if shortcut == _NESTED:
                tree = (tags[kind], *[(tags[type(p)], *p) if type(p) in tags else p for p in value])
            else:
                tree = (tags[kind], *value) if kind in tags else value
            try:
                guess = marshal.dumps(tree, MARSHAL_VERSION)
            except ValueError:  # a part is of a class that `marshal` does not know, so the guess is wrong
                pass
            else:
                # `marshal` also accepts values that no key has, such as lists and bytes. Look for their type codes.
                parts = guess[_TAGGED_HEAD:] if kind in tags else guess
                suspect_bytes = parts.translate(None, _HARMLESS_BYTES)  # deletes the harmless ones
                if not suspect_bytes or guess in self._right_guesses:
                    return guess
                # A suspect byte may be just a part of a number or a text. The types of the parts decide that.
                if shortcut == _FLAT and _is_own_tree(tree[1:] if kind in tags else (tree,)):
                    return self._remember(guess)
        key = self._encode_form(freeze(value), guess)
        if key == guess:
            self._remember(key)
        elif shortcut:
            self._shortcuts[kind] = _NESTED if shortcut == _FLAT and kind in self._tuple_tags else _NO_SHORTCUT
        return key

    def encode_leaf(self, value: Any, misfits: list[Any], form: Hashable = None) -> bytes:
        """Return the key of an immutable value, whose `form` may be known. If it is no leaf, add to `misfits`."""
        form = freeze(value, misfits) if form is None else form
        if misfits:
            return b""
        if (key := self._encode_form(form)) not in self.leaves and not self.leaves.add(key, value):
            misfits.append(value)
        return key

    def _encode_form(self, form: Hashable, guess: bytes | None = None) -> bytes:
        """Return the key of a canonical form, the slow way. Cache it, unless the `guess` finds it anyway."""
        if (key := self._keys_by_form.get(form)) is None:
            try:
                key = marshal_tree(self._build_tree(form))
            except _HoldsMutable:
                key = marshal_tree([self._build_mutable_tree(form)])
            if key != guess and len(key) <= MAX_CACHED_KEY_BYTES:
                if len(self._keys_by_form) >= self._max_cached:
                    self._keys_by_form.clear()
                self._keys_by_form[form] = key
        return key

    def _remember(self, key: bytes) -> bytes:
        """Record that a guess was right, and return it."""
        if len(self._right_guesses) >= 8 * self._max_cached:  # a key is much smaller than other cache entries
            self._right_guesses.clear()
        self._right_guesses.add(key)
        return key

    def _build_tree(self, form: Any) -> Any:
        """Return the tree of a canonical form; raise _HoldsMutable unless it is that of an immutable value.

        A tuple or set that holds a tagged tree is tagged too, so that `decode` need not look inside the others.
        """
        kind = type(form)
        if kind is not tuple:
            if kind is bytes:
                return self._tags[_BYTES], form.decode("latin-1")
            if not isinstance(form, frozenset):
                return form
            items = self._build_trees([*frozenset.__iter__(form)])
            if not any(map(_is_tagged, items)):
                return frozenset(items)
            return self._tags[_SET], *sorted(items, key=marshal_tree)
        if not form or type(shape := form[0]) is not Shape:
            items = self._build_trees(form)
            return (self._tags[_TUPLE], *items) if any(map(_is_tagged, items)) else tuple(items)
        if shape is _BOOL:
            return bool(form[1])
        if shape.is_mutable or shape is _ALIAS or (shape is _MULTISET and count_changeable(thaw(form)).mutable):
            raise _HoldsMutable
        if shape is _REFERENCE or shape is _OPAQUE or shape is _MULTISET:  # a constant, which the table holds whole
            return (self._tag(form),)
        return self._tag(shape), *self._build_trees(form[1:])

    def _build_trees(self, forms: Sequence[Any]) -> list[Any]:
        """Return the trees of the parts of a value. Most parts recur, so they are cached."""
        cache, trees = self._trees, []
        if len(cache) >= MAX_CACHED_PARTS:
            cache.clear()
        for form in forms:
            if type(form) is int or form is None:
                tree = form
            elif (tree := cache.get(form)) is None:
                tree = cache[form] = self._build_tree(form)
            trees.append(tree)
        return trees

    def _build_mutable_tree(self, form: Any) -> Any:
        """Return the tree of a form for which `_build_tree` raises _HoldsMutable."""
        if isinstance(form, frozenset):
            return self._number(_SET), *sorted(self._build_parts(frozenset.__iter__(form)), key=marshal_tree)
        if type(shape := form[0]) is not Shape:
            return self._number(_TUPLE), *self._build_parts(form)
        if shape is _MULTISET:
            return (self._number(form),)
        parts = self._build_parts(form[1:])
        if (shape is _LIST or shape is _DICT) and NATIVE_TYPES.issuperset(map(type, parts)):
            return shape.build(parts)
        return self._number(shape), *parts

    def _build_parts(self, forms: Iterable[Any]) -> list[Any]:
        """Like `_build_trees`, for the parts of a value with mutable objects."""
        cache, parts = self._parts, []
        if len(cache) >= MAX_CACHED_PARTS:
            cache.clear()
        for form in forms:
            if type(form) in SIMPLE_TYPES:
                part = form
            elif (part := cache.get(form)) is None:
                try:
                    tree = self._build_tree(form)
                    part = tree if type(tree) is bool else marshal_tree(tree)
                except _HoldsMutable:
                    part = self._build_mutable_tree(form)
                cache[form] = part
            parts.append(part)
        return parts

    def number_class(self, kind: type) -> int:
        """Return the index of a class in the table, and add it if it is new."""
        return self._number(_TUPLE if kind is tuple else shape_of(kind))

    def _number(self, entry: Any) -> int:
        return int(self._tag(entry).real)

    def _tag(self, entry: Any) -> complex:
        """Return the tag of a shape or of a constant's form, and add it to the table if it is new."""
        if (tag := self._tags.get(entry)) is not None:
            return tag
        if self._is_closed:
            raise UnknownTag
        tag = self._append(entry)
        if type(entry) is tuple and entry[0] is _REFERENCE and isinstance(member := thaw(entry), Enum):
            for form in map(freeze, type(member)):  # add all members now: each later one restarts the workers
                if form not in self._tags:
                    self._append(form)
        return tag

    def _append(self, entry: Any) -> complex:
        tag = self._tags[entry] = complex(len(self.table), _TAG_MARK)
        self.table.append(entry)
        self._entries[tag] = entry
        if type(entry) is Shape and entry not in _FIXED and issubclass(entry.kind, tuple) and _is_struct(entry):
            self._tuple_tags[entry.kind], self._shortcuts[entry.kind] = tag, _FLAT
        if type(entry) is Shape and (_may_be_nan(entry) or _compares_by_address(entry)):
            self.leaves.needs_inspection = True
        return tag

    def decode(self, key: bytes) -> Any:
        """Return a value that has this key. It is a snapshot: nobody may change it."""
        if (value := self._values.get(key)) is None:
            is_mutable = key.startswith(MUTABLE_MARK)
            value = self.build_mutable(marshal.loads(key)[0], []) if is_mutable else self._decode_immutable(key)
            if len(self._values) >= self._max_cached:
                self._values.clear()
            self._values[key] = value
        return value

    def _decode_immutable(self, key: bytes) -> Any:
        tree = marshal.loads(key)
        return self._build_value(tree) if _is_tagged(tree) else tree

    def _build_value(self, tree: Any) -> Any:
        """Build the immutable value of a tagged tree."""
        tag, *parts = tree
        entry = self._entries[tag]
        if entry is _MESSAGE and (message := self._messages.get(marshal.dumps(tree, MARSHAL_VERSION))):
            return message
        if type(entry) is not Shape:
            return thaw(entry)
        for place, part in enumerate(parts):  # `_is_tagged` is written out, for speed
            if type(part) is tuple and part and type(part[0]) is complex:
                parts[place] = self._build_value(part)
        value: Any = tuple.__new__(entry.kind, parts) if entry.kind in self._tuple_tags else entry.build(parts)
        if entry is _MESSAGE and not any(map(_is_tagged, tree)):
            self._messages[marshal.dumps(tree, MARSHAL_VERSION)] = value
        return value

    def build_mutable(self, tree: Any, mutables: list[Any] | None = None) -> Any:
        """Build a value with mutable objects from its tree.

        `mutables` lists the objects built so far, to which aliases refer. Without it, an alias raises ValueError.
        """
        if type(tree) is tuple:
            entry, parts = self.table[tree[0]], [*tree[1:]]
        else:
            entry, parts = (_LIST, tree) if type(tree) is list else (_DICT, [*_DICT.split(tree)])
        if type(entry) is not Shape:
            return thaw(entry)
        if entry is _ALIAS:
            if mutables is None:
                raise ValueError("an alias in a part of a value")
            return mutables[parts[0]]
        for place, part in enumerate(parts):
            if type(part) not in SIMPLE_TYPES:
                parts[place] = self.leaves[part] if type(part) is bytes else self.build_mutable(part, mutables)
        if entry is _DICT:
            value: Any = dict(zip(parts[::2], parts[1::2], strict=False))
        else:
            value = parts if entry is _LIST else entry.build(parts)
        if entry.is_mutable and mutables is not None:
            mutables.append(value)
        return value

    def export_table(self) -> list[tuple[str, Any]]:
        """Return the table as classes and constants, to be pickled together with the model."""
        entries: list[tuple[str, Any]] = []
        for entry in self.table[len(_FIXED) :]:
            if type(entry) is Shape:
                entries.append(("class", entry.kind))
                continue
            value = thaw(entry)
            entries.append(("pinned" if id(value) in pinned else "value", value))
        return entries

    def import_table(self, entries: list[tuple[str, Any]]) -> None:
        """Fill the table of a new codec with the result of `export_table` in another process."""
        pinned.update((id(value), value) for what, value in entries if what == "pinned")
        for what, value in entries:
            self._append(shape_of(value) if what == "class" else freeze(value))


def _is_struct(shape: Shape) -> bool:
    """Return whether the values of a subclass of tuple are just their items, and iterate like a tuple."""
    return not shape.kind.__dictoffset__ and shape.kind.__iter__ is tuple.__iter__  # type: ignore[attr-defined]


def _may_be_nan(shape: Shape) -> bool:
    return issubclass(shape.kind, Number) and not issubclass(shape.kind, Integral)


def _compares_by_address(shape: Shape) -> bool:
    """Return whether an immutable class has no `==`."""
    has_no_equality = shape.kind.__eq__ is vars(object)["__eq__"]
    return has_no_equality and not shape.is_mutable and shape.kind is not object


def _differs_from_copy(form: Any) -> bool:
    """Return whether two objects with this form, or two of their parts, may be unequal."""
    shape = form[0] if type(form) is tuple and form else None
    if shape is FUNCTION_SHAPE:
        return thaw(form) is not thaw(form)  # a global function stands for itself
    if type(shape) is Shape and _may_be_nan(shape) and "nan" in str(thaw(form)).lower():  # `!=` may raise
        return True
    if type(shape) is Shape and _compares_by_address(shape):
        return True
    return isinstance(form, tuple | frozenset) and any(map(_differs_from_copy, form))


def _is_tagged(tree: Any) -> bool:
    return type(tree) is tuple and len(tree) > 0 and type(tree[0]) is complex


def _is_own_tree(level: Sequence[Any]) -> bool:
    """Return whether these values, and all inside them, have simple types.

    It descends one level of nesting at a time: `get_referents` lists the items of many tuples and sets in one call.
    """
    while _all_simple(map(type, level)):
        if not (level := get_referents(*level)):
            return True
    return False


def marshal_tree(tree: Any) -> bytes:
    """Return the bytes of a tree. `marshal` knows all its types, so only its size can make it unmarshallable."""
    try:
        return marshal.dumps(tree, MARSHAL_VERSION)
    except ValueError as error:
        if "unmarshallable" in str(error):
            raise MemoryError from None
        raise
