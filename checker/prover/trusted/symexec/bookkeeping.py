"""Leaves out of a proof the fields of the state that cannot affect a run, such as statistics and histories.

    state.stats.delivered += len(out)
    state.history.append(("delivered", message))

The translation first takes each field for bookkeeping that starts as a constant or an empty collection. Its value is
then `Untracked`: nothing is known of it but its class. Only operations that cannot fail, and whose result is untracked
again, accept such a value. Any other use, as in a test or a packet, raises `FieldIsUsed`, and the translation starts
again with that field tracked. So the fields that remain untracked have no influence on any step.
"""

from __future__ import annotations

import ast
import re
from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import wraps
from typing import ParamSpec, TypeVar

from ..smt import terms as smt
from ..smt.terms import Term
from . import magnitudes
from . import values as sym
from .classes import field_names, has_own_formatting
from .formatting import is_plainly_formatted
from .heap import Sharing
from .heap_queues import HeapQueues
from .implicit_calls import too_large_error
from .preconditions import components, is_number, require_data, require_hashable
from .shapes import Fields, Fixed, Shape
from .values import FieldIsUsed, SymCollection, SymTuple, Untracked, Value

Parameters = ParamSpec("Parameters")
Result = TypeVar("Result")
_IMMUTABLE = (int, object, tuple, frozenset)
"""The kinds of untracked values whose replacement by a tracked value can share no object with it."""


@dataclass
class Bookkeeping:
    """What is known about the fields of one model, each named by its path, such as "state.stats.sent"."""

    is_enabled: bool = True
    used: set[str] = field(default_factory=set)
    untracked: set[str] = field(default_factory=set)
    """The fields that the latest translation has left out."""
    _needs: set[tuple[str, str]] = field(default_factory=set)
    _breaks: set[tuple[str, str]] = field(default_factory=set)
    _aliased: set[str] = field(default_factory=set)
    _stores_unprintable: bool = False
    _multiplied: set[str] = field(default_factory=set)

    def note(self, value: Untracked, *, needs: str = "", breaks: str = "") -> None:
        """Record that some code relies on a guarantee about the contents, or breaks it. A field may not have both."""
        if breaks and not value.fields:  # a local deque with a maxlen has no name under which to record it
            raise value.error()
        self._needs.update((name, needs) for name in value.fields if needs)
        self._breaks.update((name, breaks) for name in value.fields if breaks)
        if both := {name for name, _ in self._needs & self._breaks} & value.fields:
            raise FieldIsUsed(both)

    def note_alias(self, value: Untracked) -> None:
        """Record that the value holds an object which the model can still change under another name."""
        self._aliased |= value.fields
        if self._stores_unprintable or not value.fields:
            self.note(value, breaks=_PRINTABLE)

    def _note_unprintable(self) -> None:
        self._stores_unprintable = True
        if untracked := self._aliased - self.used:
            self.note(Untracked(object, frozenset(untracked)), breaks=_PRINTABLE)

    def note_written(self, value: Value) -> None:
        """Record that some object gets this part. Any field with an alias may hold it."""
        if not all(map(_is_printable, components(value))):
            self._note_unprintable()
        if self._aliased - self.used:
            magnitudes.recorded.note_stored(magnitudes.UNTRACKED, *components(value))

    def note_product(self, number: Untracked) -> None:
        """Record that a number is a product, or a sum of untracked ones. Only tracking shows how fast it grows."""
        self._multiplied |= number.fields
        magnitudes.recorded.note_stored(magnitudes.UNTRACKED, smt.constant(magnitudes.UNBOUNDED))

    def require_small_numbers(self) -> None:
        """Raise Unsupported if the translation has used a number that may be too large; FieldIsUsed if that is open."""
        if use := magnitudes.recorded.find_excess():
            raise FieldIsUsed(self._multiplied - self.used or use.fields) if use.fields else too_large_error(use)


_ONLY_NUMBERS, _PRINTABLE = "all values are numbers", "formatting runs no code of the model"
_current: ContextVar[Bookkeeping] = ContextVar("bookkeeping")


def _active() -> Bookkeeping:
    return _current.get(Bookkeeping(is_enabled=False))


@contextmanager
def ignoring_bookkeeping() -> Iterator[Bookkeeping]:
    """Let the translations in the block, all of one model, leave out its bookkeeping."""
    token = _current.set(found := Bookkeeping())
    try:
        yield found
    finally:
        _current.reset(token)


def tracking_used_fields(translate: Callable[Parameters, Result]) -> Callable[Parameters, Result]:
    """Decorate a translation, so that it starts again whenever an untracked field turns out to be used."""

    @wraps(translate)
    def repeated(*args: Parameters.args, **keywords: Parameters.kwargs) -> Result:
        while True:
            try:
                translated = translate(*args, **keywords)
                _active().require_small_numbers()
                return translated
            except FieldIsUsed as error:
                assert not error.fields <= _active().used
                _active().used |= error.fields

    return repeated


def untrack_initial(state: Value, path: str) -> Value:
    """Return the initial state with an untracked value for each field that may be bookkeeping."""
    known = _active()
    if not known.is_enabled:
        return state
    shared, known.untracked = Sharing().widen({path: state}, overlaps=False).shared, set()

    def visit(value: Value, at: str) -> Value:
        if isinstance(value, SymTuple) and (names := field_names(value.kind)):
            items = tuple(visit(item, f"{at}.{name}") for name, item in zip(names, value.items, strict=True))
            return sym.with_origins(SymTuple(value.kind, items), value.origins)
        if at == path or at in known.used or at in shared or (kind := _initial_kind(value)) is None:
            return value
        known.untracked.add(at)
        magnitudes.recorded.note_stored(magnitudes.UNTRACKED, value)
        return Untracked(kind, frozenset({at}))

    return visit(state, path)


def _initial_kind(value: Value) -> type | None:
    """Return the `kind` of the untracked value that may stand for this initial value; None if none may."""
    if isinstance(value, Untracked):
        return value.kind
    if isinstance(value, Term):
        return int if value.op == "const" and value.sort == smt.INT else None
    if value is None or isinstance(value, str):
        return object if _is_printable(value) else None
    if not sym.is_a(value, dict, *sym.SEQUENCES, *sym.SETS) or any(sym.branches(value)):
        return None
    if isinstance(value, SymCollection) and value.default:
        return Counter if value.default.value is smt.ZERO else None
    return value.kind  # type: ignore[no-any-return]


def untrack_stored(state: Value, shape: Shape) -> Value:
    """Return the state after a step, with an untracked value wherever its shape has one, and nowhere else."""
    if isinstance(shape, Fixed) and isinstance(shape.value, Untracked):
        _require_fit(shape.value, state)
        return shape.value
    if isinstance(shape, Fields) and sym.is_a(state, shape.kind) and field_names(shape.kind):
        return sym.with_origins(
            SymTuple(state.kind, tuple(map(untrack_stored, state.items, shape.parts))), state.origins
        )
    return require_tracked(state)


def require_tracked(value: Value) -> Value:
    """Return the value. Raises FieldIsUsed if a part of it is untracked."""
    for part in components(value):
        if isinstance(part, Untracked):
            raise part.error()
    return value


def _require_fit(old: Untracked, new: Value) -> None:
    """Raise FieldIsUsed unless the untracked value also stands for this new value of its field."""
    is_kind = is_number(new) if old.kind is int else old.kind is object or sym.is_a(new, old.kind)
    if new != old and not (is_kind and old.kind in _IMMUTABLE):
        raise old.error()
    if new != old:
        _note_stored(old, new)


def _note_stored(target: Untracked, item: Value) -> None:
    """Record that an untracked value now holds this item, which must be plain data or a formatted string."""
    magnitudes.recorded.note_stored(magnitudes.UNTRACKED, *components(item))
    for part in components(item):
        if not isinstance(part, sym.FormattedString | SymTuple | SymCollection | sym.Maybe) and not is_number(part):
            require_data(part, "stored")
        if not _is_printable(part):
            _active().note(target, breaks=_PRINTABLE)
        if sym.is_mutable(part) and sym.origins_of(part):
            _active().note_alias(target)


def _is_printable(part: Value) -> bool:
    """Return whether formatting this part of a value, apart from the parts inside it, runs no code of the model."""
    if isinstance(part, str | sym.SymString):
        members = [word.member for word in sym.possible_words(part) if isinstance(word, sym.EnumWord)]
        return all(type(one.value) in (int, str) and not has_own_formatting(type(one)) for one in members)
    if isinstance(part, SymTuple):
        return not has_own_formatting(part.kind)
    return not isinstance(part, SymCollection) or is_plainly_formatted(part)


def _number_from(*sources: Value) -> Untracked:
    magnitudes.recorded.note_stored(magnitudes.UNTRACKED, *sources)
    return Untracked(int, frozenset().union(*(x.fields for x in sources if isinstance(x, Untracked))))


def _combine_numbers(op: type[ast.operator], a: Value, b: Value) -> Untracked:
    """Return the sum, the difference or the product of two numbers, of which one at least is untracked."""
    result, terms = _number_from(a, b), [x for x in (a, b) if isinstance(x, Term)]
    if terms and op is not ast.Mult:
        longer = smt.arithmetic("+", magnitudes.stored_at(magnitudes.UNTRACKED), sym.to_int(*terms))
        magnitudes.recorded.note_stored(magnitudes.UNTRACKED, longer)
    else:
        _active().note_product(result)
    return result


class UntrackedValues(HeapQueues):
    """The layer of the interpreter that has the operations on untracked values."""

    def _write(self, target: Value, part: int, value: Value, how: str) -> None:
        old = target.items[part] if isinstance(target, SymTuple) and field_names(target.kind) else None
        if not isinstance(old, Untracked):
            if _active().is_enabled:
                _active().note_written(value)
            return super()._write(target, part, value, how)
        # Under another name of the object, the field may be tracked.
        if not target.origins or any(x.site.is_shared or x.indexes is None for x in target.origins):
            raise old.error()
        return _require_fit(old, value)

    def binary(self, op: type[ast.operator], a: Value, b: Value) -> Value:
        """Evaluate `a op b`."""
        if isinstance(a, Untracked) or isinstance(b, Untracked):
            if is_number(a) and is_number(b) and op in (ast.Add, ast.Sub, ast.Mult):
                return _combine_numbers(op, a, b)
            is_longer = isinstance(a, Untracked) and a.kind in (tuple, list) and op is ast.Add and sym.is_a(b, a.kind)
            is_union = isinstance(a, Untracked) and a.kind in sym.SETS and op is ast.BitOr and sym.is_a(b, *sym.SETS)
            if is_longer or is_union:
                _note_stored(a, b)
                return a
        return super().binary(op, a, b)

    def _min_or_max(self, op: str, /, *args: Value, **options: Value) -> Value:
        are_numbers = len(args) > 1 and all(map(is_number, args)) and not options
        if are_numbers and any(isinstance(x, Untracked) for x in args):
            return _number_from(*args)
        return super()._min_or_max(op, *args, **options)

    def _len(self, value: Value, /) -> Value:
        is_untracked = isinstance(value, Untracked) and value.kind not in (int, object)
        return _number_from(value) if is_untracked else super()._len(value)

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        if isinstance(value, Untracked) and value.kind is Counter:
            return self.call_method(value, "get", [index, smt.ZERO], {})
        return super().item(value, index)

    def set_item(self, owner: Value, key: Value, value: Value) -> None:
        """Execute `owner[key] = value`."""
        if not isinstance(owner, Untracked) or owner.kind not in (dict, Counter):
            return super().set_item(owner, key, value)
        _require_key(key)
        _note_stored(owner, sym.tuple_of(key, value))
        if owner.kind is Counter and not is_number(value):  # formatting a Counter compares its values
            _active().note(owner, breaks=_PRINTABLE)
        return _active().note(owner, breaks="" if is_number(value) else _ONLY_NUMBERS)

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)`."""
        if not isinstance(value, Untracked):
            return super().call_method(value, name, args, keywords)
        match name, args if not keywords else None:
            case "append", [item] if value.kind in (list, deque):
                return _note_stored(value, item)
            case "extend", [items] if value.kind in (list, deque):
                return _note_stored(value, self.iterate(items))
            case "add", [item] if value.kind is set:
                _require_key(item)
                return _note_stored(value, item)
            case "update", [items] if value.kind is set:
                return _note_stored(value, self.to_set(items))
            case "get", [key, default] if value.kind in (dict, Counter) and is_number(default):
                _require_key(key)
                _active().note(value, needs=_ONLY_NUMBERS)
                return _number_from(value, default)
        raise value.error()

    def format_values(self, values: list[Value]) -> sym.FormattedString:
        """Return a string that shows the values."""
        for value in values:
            if isinstance(value, Untracked):
                self.require_within(value, magnitudes.text_limit())
                _active().note(value, needs="" if value.kind is int else _PRINTABLE)
        return super().format_values([x for x in values if not isinstance(x, Untracked)])


def _require_key(key: Value) -> None:
    if not isinstance(key, sym.FormattedString):
        require_hashable(key)


def split_high_water_mark(node: ast.stmt) -> tuple[ast.expr, list[ast.expr]] | None:
    """For `if size > stats.peak: stats.peak = size`, return the target and the other expressions; else None."""
    match node:
        case ast.If(
            ast.Compare(a, [ast.Lt() | ast.LtE() | ast.Gt() | ast.GtE()], [b]), [ast.Assign([target], new)], []
        ):
            for mark, other in ((a, b), (b, a)):
                is_field = re.fullmatch(r"\w+(\.\w+|\['\w+'\])+", text := ast.unparse(mark))
                if is_field and text == ast.unparse(target):
                    return mark, [other, new]
    return None
