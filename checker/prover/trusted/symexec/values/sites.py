"""The identities of mutable objects, and the functions that find the objects within a symbolic value.

Each mutable part of a value has `origins`, which say which object it is: a `Site`, where objects are created, and
indexes, such as the process of a row. `M = [[0] * n for p in processes]` creates two sites: one for M, and one for all
its rows, with the index p. An *object place* is a string such as "state.M[...]" that says where in a value an object
lies.

After a loop, or between two calls of a model's methods, values are replaced by arbitrary ones with new sites, and exact
identities are lost. That stays sound, because all code that could notice an untracked alias is refused:

- A site is a *shared site* if one of its objects may have a reference that is not tracked. Changing it is refused.
- The *ancestors* of a site are the site itself and the earlier ones whose objects it may have taken over.
- Two sites *overlap* if they have an ancestor in common. After a change of one, reading the other is refused.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from itertools import combinations_with_replacement
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..introspection.classes import field_names
from .representation import Branch, Maybe, Origin, SymCollection, SymTuple, Unreadable, Value

Variables = dict[str, Value]
"""The values of variables and heap variables, by name. One that cannot be read holds an Unsupported error."""


@dataclass(eq=False)
class Site:
    """A family of mutable objects, one for each value of the `indexes`. One formula describes the contents of all."""

    name: str
    """The place at which the objects were created, for error messages."""
    serial: int
    """Counts the sites in the order of their creation, which tells the objects of a loop or a call from older ones."""
    indexes: tuple[Term, ...] = ()
    """The variables of the enclosing loops and comprehensions, which tell the objects apart."""
    is_shared: bool = False
    """Whether an object may have a reference that is not tracked, so that changing it is refused."""
    is_view: bool = False
    """Whether the objects only show the contents of another one, as `d.keys()` does."""
    has_twins: bool = False
    """Whether other objects have the same origins, as `array[:]` has those of its array."""
    is_carried: bool = False
    """Whether later code may see an object under another site, as the next step or iteration does."""
    ancestors: frozenset[Site] = frozenset()
    """This site, and the earlier ones whose objects it may have taken over."""
    struct: type | None = None
    """The class of the objects if they have a heap variable for each field; None for collections."""
    initial: Variables = field(default_factory=dict)
    """The value of each heap variable when the objects were created."""
    constructor_path: Term | None = None
    """While `__init__` runs, the path condition of its call. The object exists only under that condition."""

    @property
    def heap_vars(self) -> list[str]:
        """The names of its heap variables: one for each field of a struct, or one for a collection."""
        return list(self.initial)


CONSTANT = Site("a constant", serial=-1, is_shared=True)
"""The site of all objects that outlive a call: globals, defaults, fields of the model and cached results."""


def map_parts(value: Value, change: Callable[[Value, str, Branch | None], Value]) -> Value:
    """Return the value with `change(part, name, branch)` in place of each direct part; itself if nothing changes.

    `name` extends the place, as ".clock" or "[...]" do. `branch` has the variables and the condition under which the
    part exists, and is None if it always does.
    """
    if isinstance(value, Maybe):
        inner = change(value.value, "", Branch((), value.test, None))
        return value if inner is value.value else Maybe(value.test, inner)
    if isinstance(value, SymTuple):
        names = [f".{name}" for name in field_names(value.kind)] or ["[...]"] * len(value.items)
        items = tuple(change(item, name, None) for item, name in zip(value.items, names, strict=False))
        if any(new is not old for new, old in zip(items, value.items, strict=True)):
            return sym.with_origins(SymTuple(value.kind, items), value.origins)
    elif isinstance(value, SymCollection):
        branches = tuple(branch._replace(item=change(branch.item, "[...]", branch)) for branch in value.branches)
        if any(new.item is not old.item for new, old in zip(branches, value.branches, strict=True)):
            return sym.with_origins(replace(value, branches=branches), value.origins, value.default)
    return value


def forget_origins(value: Value, origins: tuple[Origin, ...] = ()) -> Value:
    """Return the value with all its objects marked as new, or with these `origins` if any are given.

    Objects of the site CONSTANT keep their origin, so that changing them is still refused.
    """
    value = map_parts(value, lambda part, *_: forget_origins(part, origins))
    if isinstance(value, Unreadable):
        return Unreadable(value.error)
    if [origin.site for origin in sym.origins_of(value)] == [CONSTANT]:
        return value
    return sym.with_origins(value, origins) if sym.is_mutable(value) or sym.origins_of(value) else value


def as_constant(value: Value) -> Value:
    """Return the value with all its objects marked as ones that no step may change."""
    return forget_origins(value, (Origin(smt.TRUE, CONSTANT, None),))


class Occurrence(NamedTuple):
    """An object at a `place` of a value. It is there for all values of the variables `bound` that pass the `test`."""

    place: str
    bound: tuple[Term, ...]
    test: Term
    origin: Origin


def find_objects(value: Value, place: str = "", within: Branch | None = None) -> list[Occurrence]:
    """Return each occurrence of an object in the value, which itself lies at `place`, `within` these branches.

    A matrix M has one at the place "M" with no bound variable, and one at "M[...]" with the process of the row.
    """
    bound, test = (within.bound, within.test) if within else ((), smt.TRUE)
    origins = (origin for origin in sym.origins_of(value) if origin.site)
    occurrences = [Occurrence(place, bound, smt.and_(test, origin.test), origin) for origin in origins]

    def visit(part: Value, name: str, branch: Branch | None) -> Value:
        if not isinstance(part, Term):
            inner = Branch(bound + branch.bound, smt.and_(test, branch.test), None) if branch else within
            occurrences.extend(find_objects(part, place + name, inner))
        return part

    map_parts(value, visit)
    return occurrences


def find_sites(*values: Value) -> list[Site]:
    """Return the sites of all objects in the values, and of those that a result of `and` or `or` may be."""
    sites = [occurrence.origin.site for value in values for occurrence in find_objects(value)]
    parts = (part for value in values for part in sym.all_parts(value))
    sites += [site for part in parts if isinstance(part, sym.TruthOnly) for site in part.sites]
    return list(dict.fromkeys(sites))


def find_ancestors(value: Value) -> frozenset[Site]:
    """Return the ancestors of the objects that the value itself may be."""
    return frozenset(ancestor for site in sym.sites_of(value) for ancestor in site.ancestors)


def heap_vars_of(value: Value) -> list[str]:
    """Return the heap variables of the objects that the value itself may be."""
    return [heap_var for site in sym.sites_of(value) for heap_var in site.heap_vars]


@dataclass
class Sharing:
    """What is known of the objects at each place of some values, before these are replaced by arbitrary ones.

    For `M = [row] * n`, the place "M[...]" is `shared`: one object occurs there twice, so changing it is refused. Its
    `ancestors` are the site of `row`, so a change of `row` makes the new rows unreadable.
    """

    ancestors: dict[str, frozenset[Site]] = field(default_factory=dict)
    shared: frozenset[str] = frozenset()

    def widen(self, values: Mapping[str, Value], given: Term = smt.TRUE, overlaps: bool = True) -> Sharing:
        """Return a summary that also covers these named values. They exist together when the formula `given` holds.

        With `overlaps=False`, ancestors are not recorded. That is for values that are copied, and so overlap nothing.

        The objects will get new sites from the summary, so their present ones are marked `is_carried`.
        """
        occurrences = [occurrence for name, value in values.items() for occurrence in find_objects(value, name)]
        ancestors, shared = dict(self.ancestors), set(self.shared)
        for place, _, _, origin in occurrences:
            if overlaps:
                ancestors[place] = ancestors.get(place, frozenset()) | origin.site.ancestors
            if origin.site.is_shared or origin.indexes is None:
                shared.add(place)
            for ancestor in origin.site.ancestors:
                ancestor.is_carried = True
        # Two occurrences that may be one object make their places shared, unless Z3 rules that out.
        for a, b in _pair_relatives(occurrences):
            if not {a.place, b.place} <= shared and not is_valid(smt.not_(smt.and_(given, _coincide(a, b)))):
                shared |= {a.place, b.place}
        return Sharing(ancestors, frozenset(shared))

    def before(self, serial: int) -> Sharing:
        """Return the summary without the ancestors that were created from this serial number on."""
        older = {}
        for place, sites in self.ancestors.items():
            older[place] = frozenset(site for site in sites if site.serial < serial)
        return Sharing(older, self.shared)

    def covers(self, site: Site) -> bool:
        """Return whether an object of the site may be at one of the places."""
        return any(not site.ancestors.isdisjoint(sites) for sites in self.ancestors.values())


def _pair_relatives(occurrences: list[Occurrence]) -> list[tuple[Occurrence, Occurrence]]:
    """Return the pairs with a common ancestor, as only these can be one object.

    An occurrence is also paired with itself: `[row] * n` has one object at all indexes.
    """
    descendants = defaultdict[Site, list[int]](list)  # their positions in `occurrences`
    for i, occurrence in enumerate(occurrences):
        for ancestor in occurrence.origin.site.ancestors:
            descendants[ancestor].append(i)
    pairs = {pair for group in descendants.values() for pair in combinations_with_replacement(group, 2)}
    return [(occurrences[i], occurrences[j]) for i, j in sorted(pairs)]


def _coincide(a: Occurrence, b: Occurrence) -> Term:
    """Return the formula "two different items, one from each occurrence, may be the same object".

    If a is b, two items differ only if their bound variables do. The variables are left free: the caller asks whether
    the formula is false for all their values.
    """
    if a is b and set(a.bound) <= set(a.origin.indexes or ()):  # each item has an object of its own
        return smt.FALSE
    names = {x: smt.fresh(x.sort) for x in b.bound}
    differ = smt.not_(smt.all_equal(a.bound, list(names.values()))) if a is b else smt.TRUE
    both = smt.and_(a.test, smt.substitute(b.test, names), differ)
    # Indexes of different sites cannot be compared, nor can unknown ones. Assume that the objects may be the same: that
    # can only make the translation refuse more code.
    if a.origin.site is not b.origin.site or a.origin.indexes is None or b.origin.indexes is None:
        return both
    return smt.and_(both, smt.all_equal(a.origin.indexes, [smt.substitute(x, names) for x in b.origin.indexes]))
