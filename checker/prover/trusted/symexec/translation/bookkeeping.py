"""Leaves out of a proof the fields of the state that cannot affect a run, such as statistics and histories.

    state.stats.delivered += len(out)
    state.history.append(("delivered", message))

The translation first takes each field for *bookkeeping* that starts as a constant or an empty collection. Its value is
then `Untracked`: nothing is known of it but its class. Only operations that cannot fail accept such a value (see
`operations.untracked`). Any other use, as in a test or a packet, raises `FieldIsUsed`, and the translation starts again
with that field tracked. So the fields that remain untracked have no influence on any step, and the SMT formulas of the
model can omit them.

A field is named by its path, such as "state.stats.delivered". `translation.bookkeeping` outlasts the restarts. The
shape of an untracked field is the constant `Fixed(Untracked(...))`.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from ...smt import terms as smt
from ...smt.terms import Term
from .. import magnitudes
from .. import values as sym
from ..context import Translation
from ..encoding.shapes import Fields, Fixed, Shape
from ..errors import FieldIsUsed
from ..introspection.classes import field_names
from ..operations.formatting import is_printable
from ..operations.special_methods import too_large_error
from ..operations.untracked import check_nesting, require_fit
from ..values import SymCollection, SymTuple, Untracked, Value, all_parts
from ..values.sites import Sharing


def run_translation[Result](translate: Callable[[Translation], Result], size: int | None) -> Result:
    """Call `translate` with a new Translation, and start again whenever an untracked field turns out to be used."""
    while True:
        translation = Translation(size)
        try:
            with translation.activated():
                result = translate(translation)
                check_nesting(translation)
                _require_small_numbers(translation)
                return result
        except FieldIsUsed as error:
            assert not error.fields <= translation.bookkeeping.used
            translation.bookkeeping.used |= error.fields


@contextmanager
def continuing(translation: Translation) -> Iterator[None]:
    """Apply the checks of a finished translation to the further code that the block translates, such as a property."""
    translation.magnitudes.forget_uses()
    with translation.activated():
        yield
        check_nesting(translation)
        _require_small_numbers(translation)


def _require_small_numbers(translation: Translation) -> None:
    """Raise Unsupported if the code uses a number that may be too large; FieldIsUsed if only tracking can tell."""
    bookkeeping = translation.bookkeeping
    if use := translation.magnitudes.find_excess():
        if not use.fields:
            raise too_large_error(use)
        # The number comes from the untracked `use.fields`, whose size has only a coarse bound. Try again with the
        # `multiplied` fields tracked, since those may grow quickly. If they already are, track `use.fields`.
        raise FieldIsUsed(bookkeeping.multiplied - bookkeeping.used or use.fields)


def untrack_initial(translation: Translation, state: Value, path: str) -> Value:
    """Return the initial state, named `path`, with an untracked value for each field that may be bookkeeping."""
    bookkeeping = translation.bookkeeping
    if not bookkeeping.is_enabled:
        return state
    # `shared` has the fields whose object may also be in another field. They stay tracked, as a change shows in both.
    shared = Sharing().widen({path: state}, overlaps=False).shared
    bookkeeping.untracked = set()

    def visit(value: Value, at: str) -> Value:
        if isinstance(value, SymTuple) and (names := field_names(value.kind)):
            items = tuple(visit(item, f"{at}.{name}") for name, item in zip(names, value.items, strict=True))
            if any(isinstance(part, Untracked) and part.kind is not int for part in items):
                # The untracked fields of this class can hold objects. If a step puts one of its objects
                # into such a field, as `state.log.append(copy(state))` does, it may nest deeper each time.
                bookkeeping.host_classes.add(value.kind)
            return sym.with_origins(SymTuple(value.kind, items), value.origins)
        if at == path or at in bookkeeping.used or at in shared or (kind := _initial_kind(value)) is None:
            return value
        bookkeeping.untracked.add(at)
        translation.magnitudes.note_stored(magnitudes.UNTRACKED, value)
        return Untracked(kind, frozenset({at}))

    return visit(state, path)


def _initial_kind(value: Value) -> type | None:
    """Return the class of the untracked value that may stand for this initial value; None if the field must be tracked.

    It is int for a constant number, `object` for None or a string, and the class itself for an empty collection.
    """
    if isinstance(value, Untracked):
        return value.kind
    if isinstance(value, Term):
        return int if value.op == "const" and value.sort == smt.INT else None
    if value is None or isinstance(value, str):
        return object if is_printable(value) else None
    if not sym.is_a(value, dict, *sym.SEQUENCES, *sym.SETS) or any(sym.branches(value)):
        return None
    if isinstance(value, SymCollection) and value.default:
        return Counter if value.default.value is smt.ZERO else None  # a defaultdict(int) behaves like one
    return value.kind  # type: ignore[no-any-return]


def untrack_stored(translation: Translation, state: Value, shape: Shape) -> Value:
    """Return the state after a step, with an untracked value wherever its shape has one, and nowhere else."""
    if isinstance(shape, Fixed) and isinstance(shape.value, Untracked):
        require_fit(translation, shape.value, state)  # the field must keep its class
        return shape.value
    if isinstance(shape, Fields) and sym.is_a(state, shape.kind) and field_names(shape.kind):
        fields = tuple(map(partial(untrack_stored, translation), state.items, shape.parts))
        return sym.with_origins(SymTuple(state.kind, fields), state.origins)
    return require_tracked(state)


def require_tracked(value: Value) -> Value:
    """Return the value. Raises FieldIsUsed if a part of it is untracked."""
    for part in all_parts(value):
        if isinstance(part, Untracked):
            raise part.error()
    return value
