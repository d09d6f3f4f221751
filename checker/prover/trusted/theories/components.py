"""Lists the variables of a model's state or packets as SMT functions, with the names under which reports print them.

Symbolic execution encodes a nested Python value as several functions, one for each number, flag or collection in it.
Each of them is a `Component`. A state with a vector V and a dict LOG from (sender, number) to a count has three:

    function                  sort   printed as       exists where
    state.V(k)                Int    V[k]             always
    state.LOG(k, t)           Bool   LOG has (k, t)   always
    state.LOG.entry.1(k, t)   Int    LOG[k, t]        state.LOG(k, t)

The theories use components to enumerate a model's variables, and the search for an invariant guesses a meaning for
each.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from ..smt import terms as smt
from ..smt.terms import BOOL, INT, PROCESS, Symbol, Term, and_
from ..symexec.encoding.shapes import ENTRY, Entries, Fields, Fixed, Padded, Scalar, Shape, Vector, non_key_shape
from ..symexec.introspection.classes import field_names
from ..symexec.translation.model_interface import CONTROL, ME, SENDER, STATE, TO
from ..symexec.values import Maybe, Words

ROLES = {STATE: {ME: "this process"}, CONTROL: {SENDER: "the sender", TO: "the receiver"}}
"""For each holder, the processes that a conjunct can name without a quantifier, with their printed names."""
LETTERS = {PROCESS: "kdqrs", INT: "tuvw", BOOL: "bc", smt.GROUP: "gh"}
"""For each sort, the printed names of its indices. A GROUP is a set of processes."""


@dataclass(frozen=True)
class Component:
    """A stored number, flag or set, as a function of its indices (axes): a matrix is a function of two processes."""

    holder: str  # where it is stored: STATE, or CONTROL for a copy
    symbol: Symbol  # the function
    present: Term  # true of the indices at which it exists, such as the keys of a dictionary
    text: str  # as printed: "LAST[k][d]" for a number, "LOG has (k, t)" for membership in a set
    letters: tuple[str, ...]  # the printed names of the indices
    is_dict: bool = False  # whether it says which keys a dict has
    collection: str = ""  # for membership in a collection, the printed name of that collection: "LOG"

    @property
    def value(self) -> Term:
        """The function applied to its own argument variables (its axes)."""
        return self.symbol.at_axes()

    def describe(self, names: Sequence[str]) -> str:
        """Return the description with other names for the axes."""
        new = dict(zip(self.letters, names, strict=True))
        return re.sub(r"(?<=[\[( ])\w+", lambda word: new.get(word[0], word[0]), self.text)

    def axes(self, sort: str) -> dict[Term, str]:
        """Return the axes of one sort, with their letters."""
        return {x: name for x, name in zip(self.symbol.axes, self.letters, strict=True) if x.sort == sort}

    @property
    def processes(self) -> dict[Term, str]:
        """The processes that a conjunct about this component can mention, with their names."""
        return self.axes(PROCESS) | ROLES[self.holder]


def choose_letters(sorts: tuple[str, ...]) -> tuple[str, ...]:
    """Return distinct names for variables of these sorts."""
    names = []
    for position, sort in enumerate(sorts):
        used = sorts[:position].count(sort)
        names.append(LETTERS[sort][used] if used < len(LETTERS[sort]) else f"x{position}")
    return tuple(names)


def find_components(
    shape: Shape, path: str, text: str, takes: tuple[str, ...] = (), present: Term = smt.TRUE
) -> Iterator[Component]:
    """Yield the components of a value of this shape, whose symbol is named `path`, and which is printed as `text`.

    `takes` has the sorts of the indices of the enclosing containers, and `present` says that they contain the value.
    """
    holder = path.partition(".")[0]
    if isinstance(shape, Scalar):
        yield Component(holder, Symbol(path, takes, shape.sort), present, text, choose_letters(takes))
    elif isinstance(shape, Fields):
        names = _describe_fields(shape, text)
        # An entry with only one varying part, such as the value of a dict, is printed without a selector.
        is_sole_field = path.endswith(ENTRY) and sum(not _is_constant(part) for part in shape.parts) == 1
        for i, (part_path, part) in enumerate(shape.with_paths(path)):
            by_position = text if is_sole_field else f"{text}[{i}]"
            yield from find_components(part, part_path, names[i] if names else by_position, takes, present)
    elif isinstance(shape, Vector):
        item = f"{text}[{choose_letters((*takes, PROCESS))[-1]}]"
        yield from find_components(shape.item, path, item, (*takes, PROCESS), present)
    elif isinstance(shape, Entries) and shape.item is not None:
        yield from _entry_components(shape, path, text, takes, present)


def _entry_components(
    shape: Entries, path: str, text: str, takes: tuple[str, ...], present: Term
) -> Iterator[Component]:
    """Yield the membership in a collection, and then the parts of an entry that do not belong to its key."""
    sorts = (*takes, *(key.sort for key in shape.keys().values()))
    key = ", ".join(choose_letters(sorts)[len(takes) :])
    symbol = Symbol(path, sorts, BOOL)
    has_key = f"{text} has ({key})" if "," in key else f"{text} has {key or 'an entry'}"
    holder, is_dict = path.partition(".")[0], shape.kind is dict
    if not shape.has_all_keys:
        yield Component(holder, symbol, present, has_key, choose_letters(sorts), is_dict, collection=text)
    has_entry = present if shape.sender_queue else and_(present, symbol.at_axes())  # a missing queue counts as empty
    yield from find_components(non_key_shape(shape), path + ENTRY, f"{text}[{key}]", sorts, has_entry)


def _describe_fields(shape: Fields, text: str) -> list[str]:
    """Return the printed names of the parts of a value that is printed as `text`; none for a plain tuple."""
    if isinstance(shape.kind, Words):  # one of several strings; braces would be taken for the places of variables
        return [f"`{text} == {word!r}`".replace("{", "<").replace("}", ">") for word in shape.kind]
    if shape.kind is Maybe:  # a flag "is not None", and the value
        return [f"`{text} is not None`", text]
    if shape.kind is Padded:  # an unused item 0, and a vector with an item for each process
        return [f"{text}[0]", text]
    return [f"{text}.{name}".removeprefix("state.") for name in field_names(shape.kind)]


def _is_constant(shape: Shape) -> bool:
    return isinstance(shape, Fixed) or (isinstance(shape, Fields) and all(map(_is_constant, shape.parts)))
