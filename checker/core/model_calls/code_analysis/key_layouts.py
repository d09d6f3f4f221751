"""Generated code that turns a mutable state or packet into its value key, and builds a new value from that key.

A search stores only the key of such a state, and each call gets a state that is built from it. The code is written for
the same trees as that of `layouts`, and agrees with the general functions of `KeyCodec`. In a layout of this module,
`form` gives the tree that `marshal` writes, and `copy` takes the tree that `marshal` has read. For
`State(me=1, clock=[0, 2], last=message)`, that is `(7, names, 1, [0, 2], key of the message)`.
"""

import marshal
from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any

from ...value_keys import NATIVE_TYPES, NOT_DECODED, SIMPLE_TYPES, KeyCodec, marshal_tree
from .layout_trees import Node, Tree, has_mutable_node, is_mutable
from .layouts import ROOT, Generator, Layouts, Lines, indent, join, write_cases

MAX_RECENT_KEYS = 64


class KeyLayouts:
    """Converts between the mutable values of one search and their keys."""

    def __init__(self, codec: KeyCodec, variables: Collection[int]) -> None:
        """`variables` are the addresses of the objects that must not be copied."""
        self.codec = codec
        self._layouts = Layouts(variables, lambda: _KeyGenerator(codec))
        self.recent: dict[int, tuple[bytes, Any]] = {}
        """(key, snapshot) for the latest results of `snapshot`, by the snapshot's address."""

    def encode(self, value: Any) -> bytes | None:
        """Return the key of a value; None if it is immutable or has no layout."""
        match = self._layouts.match(value)
        return None if match is None else marshal_tree([match[1]])

    def snapshot(self, value: Any, is_unreachable: bool) -> Any:
        """Return a snapshot of a value, and put its key into `recent`; None if it is immutable or has no layout.

        A value that no code can reach is its own snapshot.
        """
        if (key := self.encode(value)) is None:
            return None
        snapshot = value if is_unreachable else self.build(key)
        if len(self.recent) >= MAX_RECENT_KEYS:
            self.recent.clear()
        self.recent[id(snapshot)] = key, snapshot
        return snapshot

    def build(self, key: bytes) -> Any:
        """Return a mutable value that has this key, and shares no mutable object with any other."""
        [tree] = marshal.loads(key)
        if type(tree) is not tuple:
            return tree
        try:
            return self._layouts.by_class[self.codec.table[tree[0]].kind].copy(tree)
        except KeyError, AttributeError, ValueError:  # it has no layout, or none in this process
            return self.codec.build_mutable(tree, [])


@dataclass(slots=True)
class StoredState:
    """A state of a search, as the first argument of a call. The values that the call returns get their keys at once."""

    key: bytes
    snapshot: Any
    """NOT_DECODED if the search has only the key."""
    layouts: KeyLayouts

    def load(self) -> Any:
        """Return the state as a snapshot."""
        return self.layouts.codec.decode(self.key) if self.snapshot is NOT_DECODED else self.snapshot


class _KeyGenerator(Generator):
    """Writes a layout for keys. Only a position that may hold a mutable object gets code for its parts.

    `form` counts in `replaced` the parts that are not their own trees. A list or dict that adds none stays as it is.
    """

    def __init__(self, codec: KeyCodec) -> None:
        super().__init__()
        self._number = codec.number_class
        self._globals |= {
            "simple": SIMPLE_TYPES, "native": NATIVE_TYPES, "build_mutable": codec.build_mutable,
            "leaves": codec.leaves, "find_key": codec.leaves.keys_by_address.get, "encode_leaf": codec.encode_leaf,
        }  # fmt: skip

    def _write_bodies(self, tree: Tree, name: str) -> tuple[Lines, Lines]:
        return ["replaced = 0", *self._write_encoding(tree, name)], self._write_decoding(tree, name)

    def _write_encoding(self, tree: Tree, name: str) -> Lines:
        cases = {
            f"type({name}) is {self._constant(kind)}": self._write_node_encoding(kind, node, name)
            for kind, node in _select_mutable(tree)
        }
        is_leaf = f"type({name}) is not int and type({name}) not in simple"
        return write_cases(cases | {is_leaf: [f"{name} = {_encode_leaf(name)}", "replaced += 1"]})

    def _write_node_encoding(self, kind: type, node: Node, name: str) -> Lines:
        if kind is set:  # its only part is a frozenset, and so a leaf
            leaf = f"encode_leaf(items, in_leaves, {name}[1])"
            form = self._write_form({set: node}, name)
            return [f"items = frozenset({name})", *form, f"{name} = {self._number(set)}, {leaf}", "replaced += 1"]
        lines, parts = self._write_parts(kind, node, name, self._write_encoding)
        if issubclass(kind, defaultdict):
            lines.insert(0, f"leaves.factories.add(getattr({name}.default_factory, '__code__', None))")
        tree = f"({self._number(kind)}, {join(parts)})"
        if kind in (list, dict):
            lines = [f"{name}_count = replaced", *lines, f"if replaced != {name}_count: {name} = {tree}"]
            return [f"mutables.append({name})", *lines]
        if is_mutable(kind):
            return [f"mutables.append({name})", *lines, f"{name} = {tree}", "replaced += 1"]
        tree += f" if len(mutables) > {name}_count else {_encode_leaf(name)}"
        return [f"{name}_count = len(mutables)", *lines, f"{name} = {tree}", "replaced += 1"]

    def _write_decoding(self, tree: Tree, name: str) -> Lines:
        cases = {f"type({name}) is bytes": [f"{name} = leaves[{name}]"]}
        for kind, node in _select_mutable(tree):
            write = self._write_repeated_decoding if node.is_repeated else self._write_fixed_decoding
            cases[f"{name}[0] == {self._number(kind)}"] = write(kind, node, name)
        # Without a list of the objects so far, `build_mutable` raises ValueError for an alias.
        lines = [*write_cases(cases), f"else: {name} = build_mutable({name})"]
        return [f"if type({name}) not in native:", *indent(lines)]

    def _write_fixed_decoding(self, kind: type, node: Node, name: str) -> Lines:
        parts = [next(self._names) for _ in node.parts]
        if node.attributes is None:
            lines = [f"[_, {join(parts)}] = {name}"]
        else:
            names = "\0".join(node.attributes)
            lines = [f"[_, names, {join(parts)}] = {name}", f"if names != {names!r}: raise ValueError"]
        for tree, part in zip(node.parts, parts, strict=True):
            lines += self._write_decoding(tree, part)
        return lines + self._write_building(kind, node, name, parts)

    def _write_repeated_decoding(self, kind: type, node: Node, name: str) -> Lines:
        if kind is set:
            return [f"{name} = set(leaves[{name}[1]])"]
        parts, built = [next(self._names) for _ in node.parts], f"{name}_built"
        body = [line for tree, part in zip(node.parts, parts, strict=True) for line in self._write_decoding(tree, part)]
        if kind is dict:
            loop = f"for {join(parts)} in zip({name}[1::2], {name}[2::2]):"
            body.append(f"{built}[{parts[0]}] = {parts[1]}")
            return [f"{built} = {{}}", loop, *indent(body), f"{name} = {built}"]
        body.append(f"{built}.append({parts[0]})")
        return [
            f"{built} = []",
            f"for {parts[0]} in {name}[1:]:",
            *indent(body),
            f"{name} = {self._build(kind, built)}",
        ]


def _select_mutable(tree: Tree) -> list[tuple[type, Node]]:
    return [(kind, node) for kind, node in tree.items() if has_mutable_node({kind: node})]


def _encode_leaf(name: str) -> str:
    """Return the expression for the key of a leaf. A whole value that is immutable needs only the test that it is."""
    if name == ROOT:
        return f"freeze({name}, in_leaves)"
    return f"find_key(id({name})) or encode_leaf({name}, in_leaves)"
