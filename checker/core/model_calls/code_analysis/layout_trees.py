"""Describes which objects lie where in a model's values, so that `layouts` can generate code for all of them.

A `Tree` stands for one position in the values, such as the items of a buffer. It has a `Node` for each class that has
occurred there, and the node has trees for the parts. Any other value is a leaf, which must be immutable. So the tree
of `State(me=1, clock=[0, 2])` has a node for `State`, whose parts are an empty tree and one with a node for `list`.

A tree starts empty, and `extend_tree` adds each value that it does not cover yet. A model has few classes and
positions, so that soon ends.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import cycle
from keyword import iskeyword
from types import CellType, FunctionType
from typing import Any

from precede.models import Message
from ...code.classes import slots_of
from ...identity import count_changeable, pinned, shape_of
from ...shapes import _items, is_opaque
from ..values import SCALAR_TYPES

MAX_LEVELS = 16
"""The deepest nesting of nodes. Python compiles at most 20 nested loops."""
MAX_UNROLLED = 16
"""A container with more parts gets a loop, even if its size never changes."""


@dataclass
class Node:
    """The values of one class at one position."""

    parts: list[Tree]
    is_repeated: bool = False
    """Whether the size varies. All items then have one tree; a dict has one for its keys, and one for its values."""
    attributes: tuple[str, ...] | None = None
    """The names of the parts, if they are plain attributes."""


Tree = dict[type, Node]


class NoTree(Exception):
    """A value is too deep, or needs `copy_value`."""


def extend_tree(tree: Tree, value: Any, levels: int = MAX_LEVELS) -> bool:
    """Add a value to a tree, and return whether that has changed it. Raises NoTree.

    A node whose size turns out to vary forgets its parts, so an earlier value may have to be added again.
    """
    kind = type(value)
    if kind in SCALAR_TYPES or id(value) in pinned:
        return False
    # `freeze` caches the forms of immutable values, which beats generated code for all but tuples.
    is_tuple = levels > 0 and is_plain_tuple(kind) and not isinstance(value, Message)
    if not is_tuple and kind not in tree and not _holds_mutable(value):
        return False
    parts = _split(value)
    if not levels or _needs_general_copy(value, parts):
        raise NoTree
    attributes = tuple(vars(value)) if _has_plain_attributes(value) else None
    node = before = tree.get(kind)
    if node and node.attributes is None:
        attributes = None
    if attributes is not None:
        parts = parts[1:]  # the first is the string of the attributes' names
    if node is None and kind is not set and (len(parts) <= MAX_UNROLLED or attributes is not None):
        node = tree[kind] = Node([{} for _ in parts], attributes=attributes)
    elif node is None or not (node.is_repeated or (len(node.parts), node.attributes) == (len(parts), attributes)):
        node = tree[kind] = Node([{}, {}] if kind is dict else [{}], is_repeated=True)
        parts = _split(value)
    changes = [extend_tree(part_tree, part, levels - 1) for part, part_tree in zip(parts, cycle(node.parts))]
    return node is not before or any(changes)


def _split(value: Any) -> list[Any]:
    return [*value] if type(value) in (tuple, frozenset, set) else [*shape_of(type(value)).split(value)]


def _holds_mutable(value: Any) -> bool:
    return count_changeable(value).mutable > 0


def _needs_general_copy(value: Any, parts: list[Any]) -> bool:
    """Return whether generated code cannot copy a value that is mutable, or holds something mutable."""
    kind = type(value)
    if kind in (CellType, FunctionType) or is_opaque(parts) or (isinstance(value, set | frozenset) and kind is not set):
        return True
    unchanged: Iterable[Any] = ()  # the parts that the code does not copy
    if kind is set or kind is dict:
        unchanged = value
    elif hasattr(kind, "__array_interface__"):
        unchanged = parts
    return any(map(_holds_mutable, unchanged))


def is_plain_tuple(kind: type) -> bool:
    """Return whether the values of a class are just the items of a tuple, and iterate like one."""
    if not issubclass(kind, tuple) or kind.__iter__ is not tuple.__iter__:
        return False
    return kind is tuple or shape_of(kind).split is _items


def _has_plain_attributes(value: Any) -> bool:
    """Return whether an object consists of its `__dict__`, and assigning an attribute runs no code."""
    kind: Any = type(value)
    if not kind.__dictoffset__ or slots_of(kind) or any(base.__module__ == "builtins" for base in kind.__mro__[:-1]):
        return False
    if kind.__setattr__ is not object.__setattr__ or kind.__getattribute__ is not object.__getattribute__:
        return False
    names = [*vars(value)]
    is_plain_name = (name.isascii() and name.isidentifier() and not iskeyword(name) for name in names)
    has_descriptor = any(hasattr(type(getattr(kind, name, None)), "__set__") for name in names)
    return all(is_plain_name) and not has_descriptor and shape_of(kind).split(value)[0] == "\0".join(names)


def is_mutable(kind: type) -> bool:
    """Return whether the values of a node's class are mutable themselves."""
    return kind is not tuple and shape_of(kind).is_mutable


def has_mutable_node(tree: Tree) -> bool:
    """Return whether a value at this position may need a copy."""
    return any(is_mutable(kind) or any(map(has_mutable_node, node.parts)) for kind, node in tree.items())
