"""Converts the values of one model to MessagePack and back. Only the model's own classes can be rebuilt.

The values are the states and packets of an algorithm that runs over a network. Bytes from a peer are untrusted, so
pickle will not do.

A value is first *flattened* to a tree. Numbers, strings, bytes, Booleans and None stay as they are, a tuple is an
array, and everything else is a map with one entry, `{tag: [parts]}`, where the tag stands for a class (`shapes`). As
in the checker, a copy keeps the order of a dict, an object that two fields share, and the identity of a global.

    tree = codec.flatten((1, [2, 3]))      # [1, {tag of list: (2, 3)}]
    codec.decode(codec.pack(tree))         # (1, [2, 3])
"""

from collections.abc import Callable, Iterable
from gc import get_referents
from operator import itemgetter
from types import CodeType, FunctionType, NoneType
from typing import Any
from zlib import crc32

import msgpack

from precede.models import Message
from .errors import FrameError
from .model_code import ModelCode
from .shapes import ARRAY_SHAPE, STANDARD_SHAPES, Shape, is_numeric_array, shape_of_class, shape_of_inner_function

MAX_DEPTH = 50
"""The deepest nesting of values, as in the checker."""
MAX_LEVELS = 4 * MAX_DEPTH
"""The deepest nesting of arrays and maps in bytes from a peer. One level of a value takes up to three."""

# Tags
SHARED = -5  # an immutable object of a state to which an alias may refer
ALIAS = -4  # an earlier mutable object of the same value, by its index
CONSTANT = -3  # a global, by its name
LARGE_INTEGER = -2
ARRAY = -1  # of NumPy
FROZENSET = 0  # the first of the `STANDARD_SHAPES`, whose tags count on from here
FIRST_OWN_TAG, OWN_TAGS = 256, 65_000  # for the model's classes and inner functions, by a hash of their names
FIRST_PORTABLE_TAG = 1 << 17
"""Inner functions have a second tag from here on, which does not depend on the version of Python."""

_SCALAR_TYPES = frozenset({int, str, bytes, bool, float, NoneType})
_all_scalars = _SCALAR_TYPES.issuperset
_all_plain = (_SCALAR_TYPES | {tuple, frozenset}).issuperset
_NOTHING: list[Any] = []
"""Never changed; it spares making empty lists for each packet."""
_FACTORIES: tuple[Any, ...] = (int, float, bool, str, bytes, tuple, min, max, sum, len, sorted, *STANDARD_SHAPES)
"""The classes and built-in functions that a value may refer to, as a `defaultdict` does."""
_CONTAINER_HEADERS = frozenset((*range(0x80, 0xA0), *range(0xDC, 0xE0)))
"""The first bytes of MessagePack's arrays and maps."""
_NON_HEADER_BYTES = bytes(byte for byte in range(256) if byte not in _CONTAINER_HEADERS)


class UnsupportedValue(Exception):
    """A value cannot be flattened. The text says what it holds, such as "a lock, which ..."."""


class Codec:
    """The codec for the states and packets of one model. It is not thread-safe.

    After `flatten` or `decode`, `mutables` is empty if the value is immutable at every depth. After `flatten`,
    `messages` lists the `Message` objects inside it.
    """

    def __init__(self, code: ModelCode) -> None:
        self.messages: list[Message] = []
        self.mutables: list[Any] = []
        """The mutable objects of the value, each after its parts; an alias is an index into this list."""
        self._positions: dict[int, int] = {}
        """The index in `mutables` of each object, by its id."""
        self._shapes: dict[type | CodeType, tuple[int, Shape]] = {}
        """For each class, or code of an inner function: its tag, and how to split a value into parts and build it
        again."""
        self._shapes_by_tag: dict[int, Shape] = {
            ALIAS: Shape(tuple, lambda parts: self.mutables[parts[0]], is_mutable=False),
            SHARED: Shape(tuple, itemgetter(0), is_mutable=True),
            CONSTANT: Shape(tuple, lambda parts: self._constants[parts[0]], is_mutable=False),
            LARGE_INTEGER: Shape(tuple, _build_large_integer, is_mutable=False),
            ARRAY: ARRAY_SHAPE,
        }
        self._compares_identities = code.compares_identities
        self._keeps_identities = False  # during `pack_state`
        self._register_shapes(code)
        factories = {f"<{cls.__name__}>": cls for cls in _FACTORIES}
        self._constants = factories | code.classes | code.constants | code.portable_lambdas
        self._constant_names = {id(value): name for name, value in self._constants.items()}
        packer = msgpack.Packer(default=_flatten_late, unicode_errors="surrogatepass", buf_size=4096)
        self.pack: Callable[[Any], bytes] = packer.pack
        """Returns the bytes of a tree."""

    def _register_shapes(self, code: ModelCode) -> None:
        for tag, (cls, standard_shape) in enumerate(STANDARD_SHAPES.items(), FROZENSET):
            self._register(cls, tag, standard_shape)
        for name, cls in sorted(code.classes.items()):
            if shape := shape_of_class(cls):
                self._register(cls, self._choose_tag(name), shape)
        for name, (inner_code, globals) in sorted(code.inner_functions.items()):
            self._register(inner_code, self._choose_tag(name), shape_of_inner_function(inner_code, globals))
        # So a function has two tags. Both are decoded; the portable one, registered last, is used for encoding.
        for name, (inner_code, globals) in sorted(code.portable_inner_functions.items()):
            tag = self._choose_tag(name, FIRST_PORTABLE_TAG)
            self._register(inner_code, tag, shape_of_inner_function(inner_code, globals))

    def _register(self, kind: type | CodeType, tag: int, shape: Shape) -> None:
        self._shapes[kind] = tag, shape
        self._shapes_by_tag[tag] = shape

    def _choose_tag(self, name: str, first: int = FIRST_OWN_TAG) -> int:
        """Return a tag that depends on the name alone where possible, so that adding a class changes no other tag."""
        tag = first + crc32(name.encode()) % OWN_TAGS
        while tag in self._shapes_by_tag:
            tag += 1
        return tag

    def flatten(self, value: Any) -> Any:
        """Return the tree of a value, which shares nothing mutable with it. Raises UnsupportedValue."""
        if type(value) in _SCALAR_TYPES or _is_plain(value):
            self.messages = self.mutables = _NOTHING
            return value
        self.messages, self.mutables, self._positions = [], [], {}
        return self._flatten(value, MAX_DEPTH)

    def pack_state(self, state: Any, tree: Any) -> bytes:
        """Return the bytes of a state, given its `tree`. If the model uses `is`, an immutable object that occurs twice
        stays one object too."""
        if self._compares_identities:
            self.messages, self.mutables, self._positions, self._keeps_identities = [], [], {}, True
            try:
                tree = self._flatten_part(state, MAX_DEPTH)
            finally:
                self._keeps_identities = False
        return self.pack(tree)

    def _flatten_part(self, value: Any, levels: int) -> Any:
        """Flatten a part of a state, and number it like a mutable object."""
        kind, address = type(value), id(value)
        is_small = value is None or kind is bool or (kind is int and -5 <= value <= 256)  # Python has one of each
        if is_small or (kind is str and value.isidentifier()):  # and shares names as it pleases
            return value
        if address in self._positions:
            return {ALIAS: (self._positions[address],)}
        tree = value if kind in _SCALAR_TYPES else self._flatten(value, levels)
        if address in self._positions or address in self._constant_names:
            return tree
        self._positions[address] = len(self.mutables)
        self.mutables.append(value)
        return {SHARED: (tree,)}

    def _flatten_parts(self, parts: Iterable[Any], levels: int) -> list[Any]:
        if self._keeps_identities:
            return [self._flatten_part(part, levels) for part in parts]
        return [part if type(part) in _SCALAR_TYPES else self._flatten(part, levels) for part in parts]

    def _flatten(self, value: Any, levels: int) -> Any:
        kind = type(value)
        if kind is not tuple and kind is not frozenset:
            return self._flatten_object(value, levels)
        if not levels:
            raise _too_deep()
        if not self._keeps_identities and _is_plain(value, levels):
            return value
        parts = self._flatten_parts(value, levels - 1)
        return parts if kind is tuple else {FROZENSET: parts}

    def _flatten_object(self, value: Any, levels: int) -> Any:
        address = id(value)
        if address in self._positions:
            return {ALIAS: (self._positions[address],)}
        if address in self._constant_names:
            return {CONSTANT: (self._constant_names[address],)}
        if not levels:
            raise _too_deep()
        tag, shape = self._shapes.get(type(value)) or self._find_rare_shape(value)
        parts = shape.split(value)
        if self._keeps_identities or not _all_scalars(map(type, parts)):
            parts = self._flatten_parts(parts, levels - 1)
        if shape.is_mutable:
            self._positions[address] = len(self.mutables)
            self.mutables.append(value)
        if isinstance(value, Message):
            self.messages.append(value)
        return {tag: parts}

    def _find_rare_shape(self, value: Any) -> tuple[int, Shape]:
        if isinstance(value, FunctionType) and value.__code__ in self._shapes:
            return self._shapes[value.__code__]
        if is_numeric_array(value):
            return ARRAY, ARRAY_SHAPE
        kind = type(value)
        raise UnsupportedValue(
            f"a {kind.__module__}.{kind.__qualname__}, which is neither a standard container nor a class that the "
            "model's own code defines and names"
        )

    def decode(self, data: bytes) -> Any:
        """Return the value of a packed tree. Check bytes from outside with `require_shallow` first.

        Raises FrameError for anything else.
        """
        self.mutables = []
        return unpack(data, self._build)

    def _build(self, node: dict[int, Any]) -> Any:
        tag, parts = node.popitem()
        if node or type(parts) is not tuple:
            raise TypeError("a map must have one entry, an array")
        if tag == FROZENSET:
            return frozenset(parts)
        _, build, is_mutable = self._shapes_by_tag[tag]
        value = build(parts)
        if is_mutable:
            self.mutables.append(value)
        return value


def unpack(data: bytes, build: Callable[[dict[Any, Any]], Any] | None = None) -> Any:
    """Return the contents of MessagePack, with arrays as tuples; `build` converts each map. Raises FrameError."""
    try:
        return msgpack.unpackb(
            data,
            use_list=False,
            strict_map_key=False,
            object_hook=build,
            ext_hook=_refuse_extension,
            max_ext_len=0,
            unicode_errors="surrogatepass",
        )
    except Exception as error:  # besides msgpack's own: whatever a class raises for parts that do not fit
        raise FrameError(f"a value cannot be decoded ({type(error).__name__})") from error


def require_shallow(data: bytes) -> None:
    """Raise FrameError if decoding `data` would go deeper than `MAX_LEVELS`, or take memory beyond a multiple of its
    length. Short data can do neither."""
    if len(data) <= MAX_LEVELS:
        return
    # msgpack allocates an array when it reads its header. Skipping allocates nothing, and finds headers that lie.
    reader = msgpack.Unpacker(max_buffer_size=len(data))
    reader.feed(data)
    try:
        reader.skip()
    except (ValueError, msgpack.UnpackException) as error:
        raise FrameError(f"a value cannot be decoded ({type(error).__name__})") from error
    if len(data.translate(None, _NON_HEADER_BYTES)) <= MAX_LEVELS:  # too few bytes could be headers at all
        return
    level = [unpack(data)]
    for _ in range(MAX_LEVELS):
        if not (level := get_referents(*level)):  # all items of all containers of a level, listed in C
            return
    raise FrameError(f"a value is nested deeper than {MAX_LEVELS} levels")


def _is_plain(value: Any, levels: int = MAX_DEPTH) -> bool:
    """Return whether a value is only tuples and frozensets of scalars, and so can be its own tree.

    Most control information is. This test takes a whole level at a time, in C, which is faster than flattening.
    """
    level = [value]
    while levels >= 0 and _all_plain(map(type, level)):
        if not (level := get_referents(*level)):
            return True
        levels -= 1
    return False


def _flatten_late(value: Any) -> Any:
    """msgpack calls this for what is left in a tree: a frozenset, or an integer beyond 64 bits."""
    if type(value) is frozenset:
        return {FROZENSET: tuple(value)}
    return {LARGE_INTEGER: (value.to_bytes(value.bit_length() // 8 + 1, signed=True),)}


def _build_large_integer(parts: tuple[Any, ...]) -> int:
    return int.from_bytes(bytes.__bytes__(parts[0]), signed=True)  # `__bytes__` raises for a part of another type


def _refuse_extension(code: int, data: bytes) -> Any:
    raise ValueError("extension types are not used")


def _too_deep() -> UnsupportedValue:
    return UnsupportedValue(f"a cycle, or values nested deeper than {MAX_DEPTH} levels")
