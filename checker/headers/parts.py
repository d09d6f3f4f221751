"""The parts of a header that are candidates for removal: a path, with a condition on its index roles.

A role relates a process to the packet (`shapes`), so a part means the same for any number of processes. Parts overlap:
`control[receiver][*]` is a row of a matrix, and `control[j][j]` its diagonal. To compare them, each is a set of
*header cells*, such as `control[receiver][receiver]`, which belongs to both.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations
from typing import NamedTuple

from .shapes import Collection, Entry, Headers, Roles, Scalar, Shape, Struct, Variants, Vector

ANY, SAME = "*", "j"
"""Beside the index roles, a pattern may have these: any process, and any process that is the same at both indices."""
MAX_COMBINED_INDICES = 2
"""All combinations of index roles are tried for so many indices: two have 10 of them, and three would have 37."""

INDEX_PLACEHOLDER = re.compile(r"<(\d+)>")
ANY_ENTRY = re.compile(r"\{(?:[(), *]|\w+=)+\}")
"""A selection of entries without any condition, such as `{(source=*, dest=*)}`."""
NESTED_SELECTION = re.compile(r"\{[^{}]+\(")
"""The start of a selection whose items have items, such as `{((*, k), *)}`. Ordinals could not name those."""
ORDINALS = ("first", "second", "third", "fourth", "fifth", "sixth")
Condition = dict[int, str]
"""The index role that a part demands of some indices, by their position."""


class Cell(NamedTuple):
    """The values of one shape whose indices have exactly these index roles."""

    shape: Shape
    roles: Roles


@dataclass(frozen=True)
class Part:
    """The values of one shape whose indices match a pattern."""

    shape: Shape
    pattern: Roles

    @property
    def path(self) -> str:
        """The part for people, such as `control.clock[receiver]` or `control{(k, *, sender)}`."""
        path = INDEX_PLACEHOLDER.sub(lambda index: self.pattern[int(index[1])], self.shape.path)
        return ANY_ENTRY.sub("{*}", path)

    @property
    def is_whole(self) -> bool:
        """Whether it covers its shape at all indices."""
        return set(self.pattern) <= {ANY}

    @cached_property
    def cells(self) -> frozenset[Cell]:
        """The sampled cells that it covers."""
        shapes = filter(self._erases, self.shape.walk())
        return frozenset(Cell(shape, roles) for shape in shapes for roles in shape.roles if self._matches(roles))

    @property
    def constants(self) -> list[tuple[str, object]]:
        """What the receiver reads in its place: each constant, with its path below the part."""
        dropped = [shape for shape in self.shape.walk() if isinstance(shape, Entry | Variants) or is_outer_table(shape)]
        left_out = {inner for shape in dropped for inner in shape.walk()}
        return [
            (INDEX_PLACEHOLDER.sub(ANY, shape.path.removeprefix(self.shape.path)), shape.default)
            for shape in self.shape.walk()
            if isinstance(shape, Scalar) and shape not in left_out and self._erases(shape)
        ]

    def _erases(self, shape: Shape) -> bool:
        """Return whether a shape inside the part loses information of its own. The k of one pair (k, count) stays."""
        if _is_key(shape):
            return shape is self.shape or not self.pattern
        return is_outer_table(shape) or not isinstance(shape, Struct | Vector | Collection)

    def _matches(self, roles: Roles) -> bool:
        pairs = list(zip(self.pattern, roles, strict=False))
        same = {role for wanted, role in pairs if wanted == SAME}
        return len(same) <= 1 and all(wanted in (ANY, SAME, role) for wanted, role in pairs)


Parts = tuple[Part, ...]


def describe_path(path: str) -> str:
    """Put a path's selections into words: `deps{(k, *)}` is "the entries of deps whose first item is k"."""
    if NESTED_SELECTION.search(path) or not (selection := re.fullmatch(r"(.*)\{([^{}]*)\}(.*)", path)):
        return path
    collection, pattern, rest = selection.groups()
    items, conditions = re.findall(r"(?:(\w+)=)?(\w+|\*)", pattern), []
    for index, (name, role) in enumerate(items):
        if role != ANY:
            item = name or (f"{ORDINALS[index]} item" if index < len(ORDINALS) else f"item {index + 1}")
            process = role if len(role) == 1 else f"the {role}"
            conditions.append(f"whose {item} is {process}" if "(" in pattern else f"equal to {process}")
    entries = f"the entries of {describe_path(collection)} {' and '.join(conditions)}".rstrip()
    return f"{rest.removeprefix('.')} in {entries}" if rest else entries


def is_outer_table(shape: Shape) -> bool:
    """Return whether it is a collection with fixed keys that has no index itself. Its removal takes the keys too."""
    return isinstance(shape, Collection) and not isinstance(shape.item, Entry) and () in shape.roles


def _is_key(shape: Shape) -> bool:
    return isinstance(shape, Scalar) and shape.key is not None


def collect_cells(parts: Iterable[Part]) -> frozenset[Cell]:
    """Return the cells that these parts cover together."""
    return frozenset(cell for part in parts for cell in part.cells)


def list_parts(headers: Headers) -> list[Part]:
    """Return the candidates in the order in which to try them. No two have the same cells.

    Whole fields come first, as they are the easiest to delete from the code: the largest first, and of equal ones the
    last, which is more likely an afterthought. Diagonals, rows and columns follow, and then single cells.
    """
    shapes = [shape for shape in headers.walk() if shape.is_removable and shape.roles]
    items = {shape.item for shape in headers.walk() if isinstance(shape, Vector | Collection)}
    indexed = [shape for shape in shapes if shape in items]
    # To remove all pairs (k, count) but keep each k is to remove the counts, and should be named so.
    pairs = {shape for shape in indexed if any(map(_is_key, shape.walk()))}
    whole = _drop_duplicates(_select(shape, {}) for shape in shapes if shape not in pairs)
    parts = sorted(reversed(whole), key=_count_samples, reverse=True)
    for list_conditions in (_list_diagonals, _list_rows_and_columns, _list_single_cells):
        parts += [_select(shape, condition) for shape in indexed for condition in list_conditions(shape)]
    return _drop_duplicates(parts)


def _count_samples(part: Part) -> int:
    return sum(cell.shape.roles[cell.roles] for cell in part.cells)


def is_inside_entry(part: Part, headers: Headers) -> bool:
    """Return whether the part is a field of the entries of a collection."""
    entries = (shape for shape in headers.walk() if isinstance(shape, Entry))
    return any(part.shape in entry.content.walk() for entry in entries)


def _drop_duplicates(parts: Iterable[Part]) -> list[Part]:
    by_cells: dict[frozenset[Cell], Part] = {}
    for part in parts:
        by_cells.setdefault(part.cells, part)
    return [part for cells, part in by_cells.items() if cells]


def _list_positions(shape: Shape) -> range:
    """Return 0, 1, ... for the indices that lead to a value of this shape."""
    return range(len(next(iter(shape.roles))))


def _select(shape: Shape, condition: Condition) -> Part:
    return Part(shape, tuple(condition.get(position, ANY) for position in _list_positions(shape)))


def _list_diagonals(shape: Shape) -> Iterator[Condition]:
    return ({first: SAME, second: SAME} for first, second in combinations(_list_positions(shape), 2))


def _list_rows_and_columns(shape: Shape) -> Iterator[Condition]:
    return ({position: role} for role in reversed(shape.named_roles) for position in _list_positions(shape))


def _list_single_cells(shape: Shape) -> Iterator[Condition]:
    combined = {roles[:MAX_COMBINED_INDICES] for roles in shape.roles}
    return (dict(enumerate(roles)) for roles in sorted(combined, reverse=True))
