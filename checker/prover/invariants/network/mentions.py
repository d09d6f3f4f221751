"""Finds the places of a global state that refer to a message, with the other values that are stored there.

On its way, a message k.t is first an entry in a queue of its sender, then a packet in transit, and then an entry in a
buffer of its receiver. A signal may name it too. Each such place is a `Mention`, as in "U of k has (k.t, _)". The rest
of the entry, such as a flag `needs`, is its *fields*. queue_templates.py guesses what these fields mean.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import Symbol, Term, and_, eq, exists, not_
from ...trusted.symexec.encoding.shapes import Entries, Fields
from ...trusted.symexec.introspection.classes import field_names
from ...trusted.symexec.translation.model_interface import CONTROL, STATE
from ...trusted.theories.base.axioms import d, k, t
from ...trusted.theories.components import Component, find_components
from ...trusted.theories.network.axioms import global_symbol
from ...trusted.theories.network.conditions import NetworkConditions
from ...trusted.theories.network.redundant_fields import find_collections
from .atoms import HAS_LEFT, WAS_SENT, Atom, Occurs
from .relations import find_relations


class Mention(NamedTuple):
    """A place that refers to the message k.t: its copy, a signal, or an entry of a collection.

    In "U of k has (k.t, _)", `symbol` is membership in U, `key` is (k, k, t, x), and `wildcards` is (x,).
    """

    atom: Atom  # says that the place exists: `symbol(*key)`, for some values of `wildcards`
    symbol: Symbol
    key: Sequence[Term]  # identifies the place; begins with the process that owns or sent it
    wildcards: Sequence[Term]  # the parts of the key that may have any value, printed as _
    fields: Sequence[Component]  # the other values stored there, such as the flag `needs`
    ahead: Symbol | None = None  # for a queue, the predicate "the first entry is ahead of the second"
    names: Sequence[str] = ()  # for an entry, the names of the parts of its key, without the owner

    @property
    def owner(self) -> Term:
        """The process that stores the entry, or that has sent the copy or the signal."""
        return self.key[0]

    def rename(self, names: dict[Term, Term]) -> Mention:
        """Return the same mention with the variables that `names` maps its own to, and with fresh wildcards."""
        names = names | {x: smt.fresh(x.sort) for x in self.wildcards}
        key, wildcards = ([names.get(x, x) for x in some] for some in (self.key, self.wildcards))
        return self._replace(atom=self.atom.rename(names), key=key, wildcards=wildcards)

    def satisfying(self, test: Term, text: str, more: Sequence[Term] = ()) -> Atom:
        """Return the atom "some such mention satisfies `test`, for some values of the variables `more`".

        `text` is the wording of the test. The atom costs a little more than a plain one, which costs 1.
        """
        return Atom(
            exists([*self.wildcards, *more], and_(self.symbol(*self.key), test)), f"{self.atom.text} {text}", cost=1.1
        )

    def fields_of_sort(self, sort: str, *at: Term) -> Iterator[tuple[Term, str]]:
        """Yield the fields that have a value of this sort at the indices `at`, each as (its value, its name).

        `fields_of_sort(BOOL)` gives the flags of the entry, and `fields_of_sort(INT, d)` item d of each of its vectors.
        """
        for component in self.fields:
            function = global_symbol(component.symbol)
            if (function.sort, function.takes[len(self.key) :]) == (sort, tuple(x.sort for x in at)):
                yield function(*self.key, *at), _field_name(component)


def _field_name(component: Component) -> str:
    """Return the last part of the component's dotted name; the position 1 in a plain tuple is called "item 1"."""
    _, _, name = component.symbol.name.rpartition(".")
    return f"item {name}" if name.isdigit() else name


def _key_names(shape: Entries | None) -> list[str]:
    """Return for each part of an entry's key the name of the field that it comes from."""
    if shape is None or not isinstance(shape.item, Fields):
        return []
    names = field_names(shape.item.kind)
    # `keys` locates each part by its path through nested tuples: in ((k, t), x), t is at (0, 1), and so in field 0.
    return [names[path[0]] if names else f"item {path[0]}" for path in shape.keys()]  # noqa: SIM118 (no dict)


def has_entry_fields(conditions: NetworkConditions) -> bool:
    """Return whether the model loops over queues whose entries store more than a key and parts of a packet."""
    # `is_stepwise` says that the model has loops whose iterations are separate steps. Only a queue has `ahead`.
    relations = find_relations(conditions.protocol, conditions.redundant_fields)
    return conditions.protocol.is_stepwise and any(x.ahead and _entry_fields(conditions, x.symbol) for x in relations)


def _entry_fields(conditions: NetworkConditions, entries: Symbol) -> list[Component]:
    """Return the components that an entry of this collection stores besides its key."""
    components = find_components(conditions.protocol.state, STATE, STATE)
    own = (component for component in components if component.symbol not in conditions.redundant_fields)
    return [component for component in own if global_symbol(component.symbol).name.startswith(f"{entries.name}.entry")]


def find_mentions(conditions: NetworkConditions, occurs: Occurs) -> Iterator[Mention]:
    """Yield the copy of k.t, and each pattern of an entry or signal that names only sent messages in the samples."""
    components = find_components(conditions.protocol.control, CONTROL, CONTROL)
    metadata = [component for component in components if component.symbol not in conditions.redundant_fields]
    shapes = {f"all {path}": shape for path, shape in find_collections(conditions.protocol.state)}
    yield Mention(HAS_LEFT, HAS_LEFT.term.data, key=(k, t, d), wildcards=(), fields=metadata)
    for relation in find_relations(conditions.protocol, conditions.redundant_fields):
        for pattern in relation.list_patterns():
            if t not in pattern.key or k not in pattern.key:  # the pattern does not name the message k.t
                continue
            atom = pattern.exists().at_cost(1)
            # Keep the pattern if it occurs, and only ever for a sent k.t. Otherwise t is some other number.
            if occurs(and_(not_(eq(k, d)), atom.term)) and not occurs(and_(atom.term, not_(WAS_SENT.term))):
                fields = _entry_fields(conditions, relation.symbol)
                names = _key_names(shapes.get(relation.symbol.name))
                yield Mention(atom, relation.symbol, pattern.key, pattern.wildcards, fields, relation.ahead, names)
