"""Generated code that copies and freezes mutable values, many times as fast as `copy_value` and `identity.freeze`.

The general functions inspect each object anew. But a model's values have few classes at each position, which a tree
records (`layout_trees`). A *layout* is two functions that are written for such a tree: `form` gives the hashable
canonical form, and `copy` a copy. Both unpack a value into variables, and replace each variable by its result. For
`State(me=1, clock=[0, 2])` they are, in outline:

    def form(v):                                    def copy(v):
        if type(v) is State:                            if type(v) is State:
            v0, v1 = v.me, v.clock                          v0, v1 = v.me, v.clock
            if type(v1) is list:                            if type(v1) is list:
                v1 = (<list>, *v1)                              v1 = v1.copy()
            v = (<State>, names, v0, v1)                    v = object.__new__(State)
        return v                                            v.me, v.clock = v0, v1
                                                        return v

`<State>` is the `Shape` of the class, and `names` one string with the names of the attributes. A value has no layout if
it holds one object twice, or a global of the model. A `pinned` one, which is checked never to change, is a leaf.
"""

from collections.abc import Callable, Collection, Hashable, Iterable
from functools import lru_cache
from itertools import count
from operator import is_
from types import CodeType
from typing import Any, NamedTuple

from ...identity import ATOMIC_TYPES, freeze, pinned, shape_of
from .layout_trees import Node, NoTree, Tree, extend_tree, has_mutable_node, is_mutable, is_plain_tuple

MAX_LINES = 30_000
"""The most code that is compiled for one model, in about a second. Other values then use the general functions."""

ROOT = "value"
"""The variable of the whole value."""

Lines = list[str]


class Layout(NamedTuple):
    """`form` returns `freeze(value)`, and lists the mutable objects: those of nodes, and those in leaves.

    It raises ValueError if a node does not fit. `copy` is right for a value that fits, and has only immutable leaves.
    """

    form: Callable[[Any, list[Any], list[Any]], Hashable]
    copy: Callable[[Any], Any]


class Layouts:
    """The layouts of one model's values: one for each class of states or packets, which is rewritten as it grows."""

    def __init__(self, variables: Collection[int], new_generator: Callable[[], Generator] | None = None) -> None:
        """`variables` are the addresses of the objects that must not be copied."""
        self._new_generator = new_generator or Generator
        self._variables = frozenset(variables)
        self._tree: Tree = {}
        self.by_class: dict[type, Layout] = {}
        self._outdated: set[type] = set()
        """The classes whose nodes may have changed since their layouts were written."""
        self._lines_left = MAX_LINES

    def match(self, value: Any, may_extend: bool = True) -> tuple[Layout, Hashable] | None:
        """Return the layout and the canonical form of a value; None if it is immutable or has no layout."""
        mutables: list[Any] = []
        in_leaves: list[Any] = []
        try:
            layout = self.by_class[type(value)]
            form = layout.form(value, mutables, in_leaves)
        except KeyError, ValueError, RecursionError:
            in_leaves.append(value)
        if in_leaves:
            return self.match(value, may_extend=False) if may_extend and self._extend(value) else None
        addresses = {*map(id, mutables)}
        if not mutables or len(addresses) < len(mutables) or not addresses.isdisjoint(self._variables):
            return None
        return None if pinned and not pinned.keys().isdisjoint(addresses) else (layout, form)

    def _extend(self, value: Any) -> bool:
        """Write a layout for the class of a value that covers this value too; return False if there is none."""
        if self._lines_left <= 0:
            return False
        kind = type(value)
        try:
            while extend_tree(self._tree, value):  # a node may forget the parts of an earlier item
                self._outdated.add(kind)
        except NoTree, RecursionError:
            self._outdated.add(kind)
            return False
        if kind not in self._outdated or kind not in self._tree:
            return False
        self._outdated.remove(kind)
        self.by_class[kind], size = self._new_generator().write_layout({kind: self._tree[kind]})
        self._lines_left -= size
        return True


class Generator:
    """Writes the two functions for a tree. The `_write` methods return the statements for the variable `name`."""

    def __init__(self) -> None:
        self._globals: dict[str, Any] = {
            "atomic": ATOMIC_TYPES, "freeze": freeze, "is_": is_, "new": object.__new__, "new_tuple": tuple.__new__,
        }  # fmt: skip
        self._names = (f"v{number}" for number in count())

    def write_layout(self, tree: Tree) -> tuple[Layout, int]:
        """Return the layout, and the number of its lines."""
        form, copy = self._write_bodies(tree, ROOT)
        lines = [
            f"def form({ROOT}, mutables, in_leaves):",
            *indent([*form, f"return {ROOT}"]),
            f"def copy({ROOT}):",
            *indent([*copy, f"return {ROOT}"]),
        ]
        exec(_compile("\n".join(lines)), self._globals)
        return Layout(self._globals["form"], self._globals["copy"]), len(lines)

    def _write_bodies(self, tree: Tree, name: str) -> tuple[Lines, Lines]:
        return self._write_form(tree, name), self._write_copy(tree, name)

    def _constant(self, value: Any) -> str:
        """Make `value` a global of the generated code, and return its name there."""
        self._globals[name := f"c{len(self._globals)}"] = value
        return name

    def _write_form(self, tree: Tree, name: str) -> Lines:
        cases = {}
        for kind, node in tree.items():
            lines, parts = self._write_parts(kind, node, name, self._write_form)
            shape = [] if kind is tuple else [self._constant(shape_of(kind))]
            lines.append(f"{name} = ({join(shape + parts)})")
            if kind is set:  # it may have identical items that are not equal, such as NaNs
                lines.append(f"if len({name}[1]) < len({name}_forms): raise ValueError")
            record = [f"mutables.append({name})"] if is_mutable(kind) else []
            cases[f"type({name}) is {self._constant(kind)}"] = record + lines
        # Most leaves are counters, and `is` tells that faster than a set does.
        cases[f"type({name}) is not int and type({name}) not in atomic"] = [f"{name} = freeze({name}, in_leaves)"]
        return write_cases(cases)

    def _write_parts(
        self, kind: type, node: Node, name: str, write: Callable[[Tree, str], Lines]
    ) -> tuple[Lines, list[str]]:
        """Take a value apart, and convert each part as `write` says. Also return the expressions for the results."""
        parts, forms = [next(self._names) for _ in node.parts], f"{name}_forms"
        body = [line for tree, part in zip(node.parts, parts, strict=True) for line in write(tree, part)]
        if node.is_repeated:
            body += [f"{forms}.append({part})" for part in parts]
            lines = [f"{forms} = []", f"for {', '.join(parts)} in {self._split(kind, name)}:", *indent(body)]
            return lines, [f"frozenset({forms})" if kind is set else f"*{forms}"]
        lines = [self._unpack(kind, node, name, parts), *body]
        if node.attributes is None:
            return lines, parts
        test = f"if (*{name}.__dict__,) != {node.attributes!r}: raise ValueError"
        return [test, *lines], [repr("\0".join(node.attributes)), *parts]

    def _write_copy(self, tree: Tree, name: str) -> Lines:
        cases = {}
        for kind, node in tree.items():
            if kind in (list, dict, set) and not any(map(has_mutable_node, node.parts)):
                cases[f"type({name}) is {self._constant(kind)}"] = [f"{name} = {name}.copy()"]
            elif has_mutable_node({kind: node}):
                write = self._write_repeated_copy if node.is_repeated else self._write_fixed_copy
                cases[f"type({name}) is {self._constant(kind)}"] = write(kind, node, name)
        return write_cases(cases)

    def _write_fixed_copy(self, kind: type, node: Node, name: str) -> Lines:
        parts = [next(self._names) for _ in node.parts]
        lines, changes = [self._unpack(kind, node, name, parts)], []
        for tree, part in zip(node.parts, parts, strict=True):
            if (copying := self._write_copy(tree, part)) and not is_mutable(kind):
                lines.append(f"{part}_before = {part}")
                changes.append(f"{part} is not {part}_before")
            lines += copying
        building = self._write_building(kind, node, name, parts)
        # An immutable value stays the same object, which a model can tell by `is`.
        return lines + (building if is_mutable(kind) else write_cases({" or ".join(changes): building}))

    def _write_building(self, kind: type, node: Node, name: str, parts: list[str]) -> Lines:
        """Build a new value of a fixed size from the variables `parts`."""
        if node.attributes is not None:
            assignments = (f"{name}.{key} = {part}" for key, part in zip(node.attributes, parts, strict=True))
            return [f"{name} = new({self._constant(kind)})", *assignments]
        if kind is dict:
            pairs = (f"{key}: {value}" for key, value in zip(parts[::2], parts[1::2], strict=True))
            return [f"{name} = {{{join(pairs)}}}"]
        return [f"{name} = {self._build(kind, f'[{join(parts)}]')}"]

    def _write_repeated_copy(self, kind: type, node: Node, name: str) -> Lines:
        item, copies, items = next(self._names), f"{name}_copies", f"{name}_items"
        copying = self._write_copy(node.parts[-1], item)
        if kind is dict:
            body = [*copying, f"{copies}[{item}_key] = {item}"]
            return [
                f"{copies} = {{}}",
                f"for {item}_key, {item} in {name}.items():",
                *indent(body),
                f"{name} = {copies}",
            ]
        lines = [f"{copies}, {items} = [], {self._split(kind, name)}", f"for {item} in {items}:"]
        lines += indent([*copying, f"{copies}.append({item})"])
        building = f"{name} = {self._build(kind, copies)}"
        return [*lines, building if is_mutable(kind) else f"if not all(map(is_, {copies}, {items})): {building}"]

    def _split(self, kind: type, name: str) -> str:
        """Return the expression for the parts of a value; for a dict, its pairs."""
        if kind is dict:
            return f"{name}.items()"
        return (
            name if kind in (list, set) or is_plain_tuple(kind) else f"{self._constant(shape_of(kind))}.split({name})"
        )

    def _unpack(self, kind: type, node: Node, name: str, parts: list[str]) -> str:
        """Return the statement that assigns the parts of a value to the variables `parts`."""
        if node.attributes is not None:
            return f"[{join(parts)}] = ({join(f'{name}.{attribute}' for attribute in node.attributes)})"
        if kind is dict:
            parts = [f"({key}, {value})" for key, value in zip(parts[::2], parts[1::2], strict=True)]
        return f"[{join(parts)}] = {self._split(kind, name)}"

    def _build(self, kind: type, parts: str) -> str:
        """Return the expression for a new value. `parts` is one for the list of its parts."""
        if kind is list:
            return parts
        if is_plain_tuple(kind):
            return f"new_tuple({self._constant(kind)}, {parts})"
        return f"{self._constant(shape_of(kind))}.build({parts})"


@lru_cache(64)
def _compile(source: str) -> CodeType:
    """Compile a layout. The searches of one check mostly write the same ones."""
    return compile(source, "<string>", "exec")


def write_cases(cases: dict[str, Lines]) -> Lines:
    """Return an `if` statement with these conditions and their bodies."""
    lines: Lines = []
    for condition, body in cases.items():
        lines += [f"{'elif' if lines else 'if'} {condition}:", *indent(body)]
    return lines


def indent(lines: Lines) -> Lines:
    """Return the lines as the body of a statement."""
    return [f" {line}" for line in lines]


def join(expressions: Iterable[str]) -> str:
    """Return the items of a tuple, list or dict."""
    return "".join(f"{expression}, " for expression in expressions)
