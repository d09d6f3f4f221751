"""Keeps the contents of mutable objects, so that a change in place is seen under every name of the object.

Symbolic values are immutable snapshots, whose `origins` name a site (see `sites`). The current contents of a site are
in its heap variables, which `if` statements and loops merge like other variables. `resolve` brings a snapshot up to
date, and `write` changes a heap variable. For example:

    M = [[0] * n for p in ...]   # two sites: one for M, and one for all its rows, with the index p
    row = M[k]                   # a snapshot whose origin is the site of the rows, at the index k
    row[j] = 1                   # the heap variable of the rows becomes "the changed row if p == k, else the old one"
    M[k][j]                      # `resolve` reads that heap variable at the index k, and finds 1

A change that some name of the object would miss is refused. An object place, such as "M[...]", says where an object
lies in a value. `sites` says when two sites overlap.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import DEPENDS_ON_ORDER, HAS_ALIAS, Unsupported
from ..introspection.classes import field_names
from .representation import Branch, Maybe, Origin, SymCollection, SymTuple, Unreadable, Value
from .sites import CONSTANT, Sharing, Site, Variables, find_sites, map_parts

CONTENTS = 0
"""The number of the only heap variable of a collection. Those of a struct are numbered like its fields."""
# The values of `Write.how`, apart from the names of methods.
OTHER_CHANGE = ""
SET_ITEM = "__setitem__"
LOST = "lost"  # the heap variable has become unreadable
RENEWED = "renewed"  # it has got its value in an arbitrary iteration of a loop, or after the loop
QUEUE_IS_HIDDEN = "the queue is used while the loop rotates it"


class Write(NamedTuple):
    """A change of a `heap_var`, made under the condition `path`. The analysis of loops reads the log of these.

    `how` is the name of the method that made it, such as "append", or one of the constants above.
    """

    heap_var: str
    path: Term
    how: str


class Freeze(NamedTuple):
    """The sites whose serial number is `below` this one must not be changed. The `reason` goes into the error."""

    below: int = 0
    reason: str = ""


class Heap:
    """The sites of one call of a model's method. The methods take the `memory`: the heap variables by name."""

    def __init__(self) -> None:
        self.sites: dict[str, Site] = {}
        """The site of each heap variable."""
        self.next_serial = 0  # of the next site
        self._sites_at_place = Counter[str]()
        """The number of sites so far at each object place, which makes the names of heap variables unique."""
        self._once_changed: set[Site] = set()
        """The sites of which a snapshot with changed contents has been made. Such a snapshot is stale when the first
        contents come back, as after `flag = True; ...; flag = False`, so these sites are always read again."""

        # What the running code may not do. The code that sets a restriction also lifts it.
        self.freeze = Freeze()
        self.yielded: set[Site] = set()
        """The sites of the objects that a running generator has yielded. They must not be changed either."""
        self.write_only: set[str] = set()
        """The heap variables of lists to which a loop appends. They hold only the items of the current iteration."""
        self.hidden = frozenset[str]()
        """The heap variables that cannot be read, since Python has other contents there, as in a list being sorted."""
        self.hidden_error = QUEUE_IS_HIDDEN
        """What is refused if code reads one of them."""

        # Logs for other modules, which only grow.
        self.writes: list[Write] = []
        self.reads: list[Site] = []
        """The ancestors of the objects to which expressions have evaluated."""
        self.error_arguments: list[Value] = []
        """The values in the exceptions that a handler may have caught, and so may format at a later time."""
        self.defaultdict_views: set[Site] = set()
        """The sites of the views of defaultdicts. These change whenever code reads a missing key."""

    def track(
        self,
        value: Value,
        memory: Variables,
        place: str,
        indexes: tuple[Term, ...] = (),
        sharing: Sharing | None = None,
    ) -> Value:
        """Give a site to each object in the value that has none, inner objects first.

        `place` names the value, and `indexes` are the variables of the enclosing loops. `sharing` says which of the new
        sites are shared, and which ancestors they have; by default none.
        """
        if not isinstance(value, SymTuple | SymCollection | Maybe):
            return value
        value = self.track_parts(value, memory, place, indexes, sharing)
        origins = sym.origins_of(value)
        # Nothing is left to do if all its origins have sites, or if it is immutable.
        is_tracked = all(one.site for one in origins) if origins else not sym.is_mutable(value)
        if is_tracked:
            return value
        site = self.create_site(value, memory, place, indexes, sharing)
        origins = origins or (Origin(smt.TRUE, site=None, indexes=None),)
        return sym.with_origins(value, tuple(one if one.site else Origin(one.test, site, indexes) for one in origins))

    def track_parts(
        self, value: Value, memory: Variables, place: str, indexes: tuple[Term, ...], sharing: Sharing | None = None
    ) -> Value:
        """Apply `track` to the parts of the value only."""

        def track_part(part: Value, name: str, branch: Branch | None) -> Value:
            return self.track(part, memory, place + name, indexes + (branch.bound if branch else ()), sharing)

        return map_parts(value, track_part)

    def create_site(
        self, value: Value, memory: Variables, place: str, indexes: tuple[Term, ...], sharing: Sharing | None = None
    ) -> Site:
        """Create a site whose objects have the contents of `value`."""
        self._sites_at_place[place] += 1
        sharing = sharing or Sharing()
        site = Site(place, self.next_serial, indexes, is_shared=place in sharing.shared)
        site.ancestors = frozenset({site, *sharing.ancestors.get(place, ())})
        heap_var = f"{place} (object {self._sites_at_place[place]})"
        if isinstance(value, SymTuple) and value.kind is not list:
            site.struct = value.kind
            fields = zip(field_names(value.kind), value.items, strict=True)
            site.initial = {f"{heap_var}.{name}": item for name, item in fields}
        else:
            site.initial = {heap_var: sym.with_origins(value, ())}
        self.next_serial += 1
        self.sites |= dict.fromkeys(site.initial, site)
        memory |= site.initial
        return site

    def heap_vars_in(self, variables: Variables) -> Variables:
        """Return the heap variables among the variables."""
        return {name: value for name, value in variables.items() if name in self.sites}

    def resolve(self, value: Value, memory: Variables) -> Value:
        """Return the value with the current contents of all its objects.

        If an object's contents are not known, that part becomes an Unreadable. The error is raised only when code uses
        the part, so code that ignores it is still accepted.
        """
        if isinstance(value, sym.TruthOnly):
            return self._resolve_truth(value, memory)
        if not isinstance(value, SymTuple | SymCollection | Maybe | Unreadable):
            return value
        origins, sites = sym.origins_of(value), sym.sites_of(value)
        if any(map(self._is_hidden, sites)):
            return Unreadable(Unsupported(self.hidden_error), origins)
        self._once_changed.update(site for site in sites if self._has_changed(site.initial.items(), memory))
        if not self._once_changed.isdisjoint(sites):
            try:  # the value may be one of several objects, so read each and merge them by the tests of their origins
                cases = [(origin.test, self._read(origin, value, memory)) for origin in origins]
                value = sym.with_origins(sym.merge_cases(cases), origins)
            except Unsupported as error:
                return Unreadable(error, origins)
        current = map_parts(value, lambda part, *_: self.resolve(part, memory))
        if current is not value and isinstance(current, SymCollection) and (current.ascending or current.is_heap):
            # Its items have changed, so it is no longer known to be sorted or to be a heap.
            return sym.with_origins(replace(current, ascending=False, is_heap=False), current.origins)
        return current

    def _resolve_truth(self, value: sym.TruthOnly, memory: Variables) -> Value:
        """Return the result of an `and` or `or`; an Unreadable if an operand that it may be has changed since."""
        if any(heap_var in self.hidden for heap_var, _ in value.slots):
            return Unreadable(Unsupported(self.hidden_error))
        if self._has_changed(value.slots, memory):
            return Unreadable(Unsupported("the result of `and` or `or` may be an object that has changed since"))
        return value

    def _is_hidden(self, site: Site) -> bool:
        return not self.hidden.isdisjoint(site.initial)

    def _has_changed(self, earlier: Iterable[tuple[str, Value]], memory: Variables) -> bool:
        """Return whether one of these heap variables no longer holds its earlier value, or is write-only."""
        return any(memory.get(heap_var, old) is not old or heap_var in self.write_only for heap_var, old in earlier)

    def _read(self, origin: Origin, snapshot: Value, memory: Variables) -> Value:
        """Return one object's current contents from its heap variables; the snapshot if this memory has none."""
        site: Site | None = origin.site
        if site is None or not site.initial or not site.initial.keys() <= memory.keys():
            return sym.with_origins(snapshot, ())
        if origin.indexes is None:
            raise _alias_error(site.name)
        # A heap variable describes all objects of the site; `at` selects this one.
        at = {x: index for x, index in zip(site.indexes, origin.indexes, strict=True) if x is not index}

        def read_part(heap_var: str) -> Value:
            if heap_var in self.write_only:
                return Unreadable(Unsupported(f"{site.name} {DEPENDS_ON_ORDER}"))
            if isinstance(contents := memory[heap_var], Unsupported):
                return Unreadable(contents)
            return sym.substitute(contents, at) if at else contents

        parts = tuple(map(read_part, site.initial))
        return SymTuple(site.struct, parts) if site.struct else parts[CONTENTS]

    def write(
        self, target: Value, part: int, new: Value, memory: Variables, *, guard: Term, path: Term, how: str
    ) -> None:
        """Give field number `part` of a struct, or the CONTENTS of a collection, a new value if `guard` holds.

        `path` and `how` are only recorded in the Write.
        """
        if not (origins := sym.origins_of(target)):
            raise Unsupported(f"{sym.describe(target)} is changed in place")
        for origin in origins:
            heap_var = self._find_writable(target, origin, part, memory)
            # The heap variable describes all objects of the site. Only the one at the origin's indexes changes.
            applies = smt.and_(guard, origin.test, smt.all_equal(origin.site.indexes, origin.indexes or ()))
            merged, write_path = merge_heap_var(applies, new, memory[heap_var]), smt.and_(path, origin.test)
            self._invalidate_overlapping(origin.site, write_path, memory)
            memory[heap_var] = merged
            self.writes.append(Write(heap_var, write_path, how))

    def _find_writable(self, target: Value, origin: Origin, part: int, memory: Variables) -> str:
        """Return the heap variable of a part. Raises Unsupported unless every name of the object will see a change."""
        site: Site | None = origin.site
        if site is CONSTANT:
            raise Unsupported("a global, a default or a cached result is changed in place")
        if site is None:
            raise _alias_error(sym.describe(target))
        if part >= len(site.initial) or (heap_var := site.heap_vars[part]) not in memory:
            raise _alias_error(site.name)
        if self.hidden and any(map(self._is_hidden, find_sites(memory[heap_var]))):
            raise Unsupported("the queue is replaced while the loop rotates it")
        if site.is_shared or origin.indexes is None or (site.struct and heap_var in self.write_only):
            raise _alias_error(site.name)
        return heap_var

    def _invalidate_overlapping(self, site: Site, path: Term, memory: Variables) -> None:
        """Make the sites unreadable that overlap a changed one. Raises Unsupported if it, or one of them, is frozen.

        An overlapping site may contain the changed object, but its heap variables do not show the change.
        """
        for heap_var in self.heap_vars_in(memory):
            other = self.sites[heap_var]
            if other.ancestors.isdisjoint(site.ancestors):
                continue
            if other.serial < self.freeze.below or other in self.yielded:
                raise Unsupported(f"{other.name} is changed in place {self.freeze.reason}")
            if other is not site:
                memory[heap_var] = _alias_error(site.name)
                self.writes.append(Write(heap_var, path, LOST))

    def written_since(self, start: int, before: int) -> list[Write]:
        """Return the changes after the first `start`, of the sites whose serial number is less than `before`."""
        return [write for write in self.writes[start:] if self.sites[write.heap_var].serial < before]


def _alias_error(name: str) -> Unsupported:
    return Unsupported(f"{name} is changed in place, and {HAS_ALIAS}")


def merge_heap_var(test: Term, new: Value, old: Value) -> Value:
    """Return `new if test else old`, or the error that reading it raises."""
    if isinstance(new, Unsupported) or test is smt.TRUE:
        return new
    if isinstance(old, Unsupported):
        return old
    try:
        return sym.merge(test, new, old)
    except Unsupported as error:
        return error
