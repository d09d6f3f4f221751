"""Turns the model's sets, queues, flags and signals into predicates, so that atoms can speak of them.

If each process buffers pairs (sender, number) in a set B, that set is a `Relation`, and "B of d has (k, t)" is one of
its `Pattern`s. In the pattern "B of d has (k, _)", the _ is a wildcard: some entry has the sender k.
"""

from collections.abc import Callable, Container, Iterator, Sequence
from functools import partial
from itertools import combinations, product
from typing import NamedTuple

from ...trusted.smt import terms as smt
from ...trusted.smt.terms import BOOL, INT, PROCESS, Symbol, Term, and_, eq, exists, not_
from ...trusted.symexec.encoding.shapes import Entries, Fields, Shape, order_symbol
from ...trusted.symexec.translation.handlers import SymbolicProtocol, format_shape
from ...trusted.symexec.translation.model_interface import CONTROL, STATE
from ...trusted.theories.base.axioms import d, k, t
from ...trusted.theories.components import Component, choose_letters, find_components
from ...trusted.theories.network import axioms
from ...trusted.theories.network.axioms import global_symbol
from ...trusted.theories.network.redundant_fields import find_buffer_axis, find_collections, find_message_axis
from .atoms import Atom, Family, equality_atom, format_term


class Relation(NamedTuple):
    """A set, queue, flag or kind of signal as a predicate: "the buffer of d has k.t" is `symbol(d, k, t)`."""

    symbol: Symbol
    describe: Callable[[Sequence[str]], str]  # puts it into words, given the names of the arguments
    is_signal: bool = False  # then it takes the sender and the receiver first; otherwise the owner
    message: int | None = None  # if an entry has a Message, the position of its sender among the arguments
    ahead: Symbol | None = None  # for a queue, the predicate "the first entry is ahead of the second"
    describe_entry: Callable[[Sequence[str]], str] | None = None  # for a collection, puts only the key into words

    def list_patterns(self) -> Iterator[Pattern]:
        """Yield the ways to fill the arguments with k, t, d and wildcards.

        For a set B of numbers, they read "B of k has t", "B of k has _", "B of d has t" and "B of d has _".
        """
        wildcards = create_wildcards(self.symbol.takes)
        options = [_list_fillers(wildcard) for wildcard in wildcards]  # for each argument
        if self.message is not None:  # a stored Message must be k.t, and then no other number can be t
            for position, fillers in enumerate(options):
                options[position] = [x for x in fillers if x is not t]
            options[self.message : self.message + 2] = [k], [t]
        keys = [list(key) for key in product(*options) if key.count(t) < 2]
        # Also the keys with wildcards for all but the owner, or a signal's receiver: "B of k has some entry".
        fixed = 1 if self.is_signal else 0
        keys += [[*wildcards[:fixed], p, *wildcards[fixed + 1 :]] for p in (k, d)]

        def make_pattern(key: list[Term]) -> Pattern:
            return Pattern(self, key, wildcards=[x for x in key if x in wildcards])

        return map(make_pattern, keys)


class Pattern(NamedTuple):
    """Some entries of a relation. The methods return atoms about them."""

    relation: Relation
    key: Sequence[Term]  # the arguments of the relation
    wildcards: Sequence[Term] = ()  # those of them that may have any value

    def exists(self) -> Atom:
        """Return "the relation has such an entry"."""
        text = self.relation.describe(_format_arguments(self.key, self.wildcards))
        return Atom(exists(self.wildcards, self.relation.symbol(*self.key)), text, cost=1.2 if self.wildcards else 1.0)

    def exists_twice(self) -> Atom:
        """Return "the relation has two such entries"."""
        has, others = self.relation.symbol, {x: smt.fresh(x.sort) for x in self.wildcards}
        differ = not_(smt.all_equal(self.wildcards, list(others.values())))
        both = and_(has(*self.key), has(*(others.get(x, x) for x in self.key)), differ)
        return Atom(exists([*self.wildcards, *others.values()], both), self.exists().text + " twice")

    def is_head(self) -> Atom:
        """Return "such an entry is the head of its queue"."""
        has, ahead = self.relation.symbol, self.relation.ahead
        assert ahead
        owner, *entry = self.key
        other = [smt.fresh(x.sort) for x in entry]
        has_entry_ahead = exists(other, and_(has(owner, *other), ahead(owner, *other, *entry)))
        text = self.exists().text + " as its head"
        return Atom(exists(self.wildcards, and_(has(*self.key), not_(has_entry_ahead))), text, cost=1.5)

    def is_behind(self, to_other: dict[Term, Term]) -> Atom:
        """Return "such an entry is not ahead of another one", into which `to_other` renames it."""
        has, ahead, describe_entry = self.relation.symbol, self.relation.ahead, self.relation.describe_entry
        assert ahead and describe_entry
        owner, *entry = self.key
        its_wildcards = {x: smt.fresh(x.sort) for x in self.wildcards}
        other = [(to_other | its_wildcards).get(x, x) for x in entry]
        term = and_(has(*self.key), has(owner, *other), not_(ahead(*self.key, *other)))
        other_text = describe_entry(_format_arguments(other, list(its_wildcards.values())))
        formula = exists([*self.wildcards, *its_wildcards.values()], term)
        return Atom(formula, f"{self.exists().text} behind {other_text}")


def _list_fillers(wildcard: Term) -> list[Term]:
    """Return the terms that may stand for an argument, given the wildcard of its sort."""
    return {PROCESS: [k, d], INT: [t, wildcard], BOOL: [smt.TRUE, smt.FALSE, wildcard]}[wildcard.sort]


def create_wildcards(sorts: Sequence[str]) -> list[Term]:
    """Return a variable of each sort."""
    return [smt.variable(f"any{i}", sort) for i, sort in enumerate(sorts)]


def _format_arguments(args: Sequence[Term], wildcards: Sequence[Term]) -> list[str]:
    """Format the arguments of a relation, with _ for each wildcard."""
    return ["_" if x in wildcards else format_term(x) for x in args]


def find_relations(protocol: SymbolicProtocol, skipped: Container[Symbol]) -> Iterator[Relation]:
    """Yield a relation for each flag, set and queue of the state, and two for each kind of signal.

    Those two are "such a signal is in transit" and "at least two are": a proof counts equal signals no further.
    """
    collections = dict(find_collections(protocol.state))
    for component in find_components(protocol.state, STATE, STATE):
        # A component that is not always `present` is a field inside an entry, and gets no relation.
        if component.symbol.sort == BOOL and component.present is smt.TRUE and component.symbol not in skipped:
            shape = collections.get(component.symbol.name)
            yield _flag_relation(component) if shape is None else _collection_relation(protocol, component, shape)
    for kind, content in enumerate(protocol.signals):
        axis = find_message_axis(Entries(set, content))  # where the signal's numbers name a Message, if they do
        one, several = axioms.signal_symbols(protocol, kind)
        message = None if axis is None else axis + 2  # after the sender and the receiver
        for symbol, subject in ((one, "a signal %s is"), (several, "two signals %s are")):
            yield Relation(symbol, partial(_describe_signal, subject, content), is_signal=True, message=message)


def _flag_relation(component: Component) -> Relation:
    """Return the relation of a Boolean variable, which reads as "waiting[k] holds at d"."""

    def describe(names: Sequence[str]) -> str:
        owner, *indices = names
        return f"{component.describe(indices)} holds at {owner}"

    return Relation(global_symbol(component.symbol), describe)


def _collection_relation(protocol: SymbolicProtocol, component: Component, shape: Entries) -> Relation:
    """Return the relation of a set, dict or queue, which reads as "B of d has (k, t)"."""

    def describe_entry(indices: Sequence[str]) -> str:
        assert shape.item is not None
        key = shape.item.parts[0] if shape.kind is dict and isinstance(shape.item, Fields) else shape.item
        return "an entry" if set(indices) == {"_"} else _format_entry(key, indices)

    def describe(names: Sequence[str]) -> str:
        owner, *indices = names
        name = component.collection.removesuffix("[k]")  # the queues of all senders have one name
        return f"{name} of {owner} has {describe_entry(indices)}"

    axis = find_buffer_axis(protocol, shape)  # where an entry names a Message; in the relation, the owner comes first
    # A queue is stored as a tuple, and has a second predicate for its order.
    ahead = global_symbol(order_symbol(shape, component.symbol.name)) if shape.kind is tuple else None
    message = None if axis is None else axis + 1
    return Relation(
        global_symbol(component.symbol), describe, message=message, ahead=ahead, describe_entry=describe_entry
    )


def _describe_signal(subject: str, content: Shape, names: Sequence[str]) -> str:
    sender, receiver, *numbers = names
    return f"{subject % _format_entry(content, numbers)} in transit from {sender} to {receiver}"


def _format_entry(shape: Shape, names: Sequence[str]) -> str:
    """Format an entry with these names for its key. Its braces become <>, since braces mark an atom's variables."""
    text = format_shape(shape, iter(["\0"] * len(names)))  # \0 holds the place of a name
    return text.replace("{", "<").replace("}", ">").replace("\0", "{}").format(*names)


def key_equality_family(protocol: SymbolicProtocol, relation: Relation) -> Family:
    """Return the template for which parts of an entry are equal, as in "if B of k has (d, t, u), then t is u".

    If the entry has a Message, a part may also equal a value that the copy of that message has carried.
    """
    takes = relation.symbol.takes
    key = [smt.variable(name, sort) for name, sort in zip(choose_letters(takes), takes, strict=True)]
    atoms = [equality_atom(a, b) for a, b in combinations(key, 2) if a.sort == b.sort]
    if relation.message is not None:
        owner, sender, number = key[0], key[relation.message], key[relation.message + 1]
        for component, x in product(find_components(protocol.control, CONTROL, CONTROL), key):
            if not component.symbol.takes and component.symbol.sort == x.sort:
                text = f"{format_term(x)} is {component.text} of that packet"
                atoms.append(Atom(eq(global_symbol(component.symbol)(sender, number, owner), x), text))
    return Family(key, Pattern(relation, key).exists().at_cost(0), atoms, size=1)
