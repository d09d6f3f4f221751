"""The errors with which symbolic execution refuses code, and their source locations.

Code that cannot be translated exactly is never approximated, since that could give a false proof. It raises
`Unsupported`, which tells the user what the obstacle is and where it is:

    raise Unsupported("a range skips numbers")

The place that finds an obstacle cannot know which rewrite fits the user's code, and so gives none. obstacles.py and
explanation/hold_back.py add the remedies that are tested.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, NamedTuple

from precede.checker.support.errors import SpecificationError
from precede.checker.support.notebook_cells import name_source

Location = tuple[str, int]
"""A file, and a line in it."""

CHECK_COVERS = "`precede check` covers all runs within a bound"
NOT_COVERED = f"next: rewrite this line within the subset of docs/guides/proving.md#the-provable-subset; {CHECK_COVERS}"
"""The advice for code for which no particular rewriting has been tested."""
NO_REWRITE = f"no proof covers this kind of algorithm; {CHECK_COVERS}"
"""The advice for an algorithm that the prover cannot handle, however it is written."""
RESTART = "restart the kernel of the notebook, or Python, so that the file is loaded as it is now"
READS_CHANGES = "an iteration of this loop reads what another one changes"
RETURNS_BY_ORDER = "what is returned depends on the order of the loop"
DEPENDS_ON_ORDER = "depends on the order of this loop"
HAS_ALIAS = "another name may refer to it"


class StoredInput(NamedTuple):
    """The code at `location` has put the mutable object `source` of a packet into the part `target` of the state."""

    source: str
    target: str
    location: Location


def strip_object_numbers(text: str) -> str:
    """Remove the numbers of the objects of one name, as in "log (object 2)". They mean nothing to the user."""
    return re.sub(r" \(object \d+\)", "", text)


class Unsupported(SpecificationError):
    """The model uses an unsupported construct: `what` it is, what to write `instead`, and its source line, `place`."""

    is_in_property = False
    """Whether the obstacle is in a property or a hint, so that the model is not to blame."""

    def __init__(self, what: str, instead: str = NOT_COVERED) -> None:
        self.what, self.instead = strip_object_numbers(what), instead
        super().__init__(self.what)
        self.place: Location | None = None
        self.others: list[Unsupported] = []
        """Further obstacles in the same model."""
        self.stored_inputs: Iterable[StoredInput] = ()
        """As in the `Translation` that has met this obstacle."""

    @property
    def is_curable(self) -> bool:
        """Whether some rewrite of the same algorithm may be translated."""
        return self.instead != NO_REWRITE

    def at(self, place: Location) -> Unsupported:
        """Set the file and the line, unless they are already set, and return this error."""
        self.place = self.place or place
        return self

    def __str__(self) -> str:
        where = f"{name_source(self.place[0])}, line {self.place[1]}: " if self.place else ""
        return "\n".join([f"unsupported: {where}{self.what}; {self.instead}", *map(str, self.others)])


class UnsupportedName(Unsupported):
    """The code uses a function or a constant that has no translation, wherever it stands."""


class UnprovableProperty(Unsupported):
    """No proof covers a property of this kind, however it is written."""

    is_in_property = True


class MissingShape(Unsupported):
    """The code reads an item of a collection that has only been seen empty, so the shape of its items is unknown.

    Often the method that fills the collection was refused, and this error is only a consequence of that one.
    """


class FieldIsUsed(Exception):
    """These `fields` of the state were left out of the formulas as mere statistics, but the algorithm depends on them.

    The user never sees this: `translation.bookkeeping` catches it, and translates the model again with these fields.
    """

    def __init__(self, fields: Iterable[str]) -> None:
        self.fields = frozenset(fields)


def first_with_others(errors: Sequence[Unsupported]) -> Unsupported:
    """Combine the errors of several methods: return the first, with the further ones in its `others`.

    Repetitions are dropped, and so is each `MissingShape` if there is an error of another class.
    """
    causes = [error for error in errors if not isinstance(error, MissingShape)] or errors
    by_text: dict[str, Unsupported] = {}
    for error in causes:
        by_text.setdefault(error.what, error)
    first, *others = by_text.values()
    first.others = others
    return first


def source_location(function: Any) -> Location:
    """Return the file and the first line of a function."""
    code = getattr(function, "__code__", None)
    return (code.co_filename, code.co_firstlineno) if code else ("the model", 1)


@contextmanager
def locate_errors(location: Location) -> Iterator[None]:
    """Attach this source location to any Unsupported error that the block raises without one."""
    try:
        yield
    except Unsupported as error:
        raise error.at(location) from None
    except RecursionError:
        raise Unsupported("the step is nested too deeply").at(location) from None


class UnsupportedWhile(Unsupported):
    """The obstacle is a `while` statement. The caller may try again with another way to translate loops."""
