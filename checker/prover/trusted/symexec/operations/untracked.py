"""The operations on untracked values: fields of the state that a proof leaves out, such as statistics and histories.

    state.stats.delivered += len(out)                # an untracked int plus a number is an untracked int
    state.history.append(("delivered", message))     # nothing happens
    if state.stats.delivered > 3: ...                # raises FieldIsUsed

Leaving them out keeps the SMT formulas of a model small. Nothing is known of an `Untracked` value but its class,
`kind`, and the names of the `fields` from which it comes. So it accepts only operations that cannot fail, and whose
result is untracked again. Any other use raises its `error()`, FieldIsUsed, and the translation starts again with that
field tracked, that is, in the formulas. So a field that stays untracked cannot affect a run.

Some operations need a `Guarantee` about the contents, and others break it, as `counts.get(k, 0) + 1` and
`counts[k] = "none"` do. Either line alone is accepted, but a model with both gets `counts` tracked. The guarantees
are: it has ONLY_NUMBERS; it is PRINTABLE without running code of the model; COPYABLE; SHALLOW, that is, of bounded
nesting; and it has NO_VIEW such as `d.keys()`. `translation.bookkeeping` collects which are needed and which broken.

Formatting a huge number raises an error, so `translation.magnitudes` keeps one bound for all untracked numbers
(UNTRACKED), and one for those in ranges, sets and dicts (KEYS).
"""

import ast
from collections import Counter, deque
from itertools import product

from ...smt import terms as smt
from ...smt.terms import Term
from .. import magnitudes
from .. import values as sym
from ..context import Guarantee, Translation
from ..errors import FieldIsUsed, Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, survives_copying
from ..values import SymCollection, SymTuple, Untracked, Value, all_parts
from ..values.merging import number_from
from ..values.preconditions import is_data, require_hashable, unsupported_part
from ..values.representation import is_number
from .formatting import has_hidden_numbers, is_printable
from .iteration import iterate, to_set
from .nesting import find_deep_fields, note_held, note_nested
from .special_methods import require_within

_IMMUTABLE = (int, object, tuple, frozenset)
"""The kinds of untracked fields that may be assigned a new value. The others can only be changed in place."""


def call_untracked_method(
    evaluator: Evaluator, value: Untracked, name: str, args: list[Value], keywords: dict[str, Value]
) -> Value:
    """Evaluate `value.name(*args, **keywords)`. Raises FieldIsUsed for a method that might fail."""
    if keywords:
        raise value.error()
    match name, args:
        case "append", [item] if value.kind in (list, deque):
            return _note_stored(evaluator.translation, value, item)
        case "extend", [items] if value.kind in (list, deque):
            return _note_stored(evaluator.translation, value, iterate(evaluator, items))
        case "add", [item] if value.kind is set:
            _require_key(item)
            return _note_stored(evaluator.translation, value, item)
        case "update", [items] if value.kind is set:
            return _note_stored(evaluator.translation, value, to_set(evaluator, items))
        case "get", [key, default] if value.kind in (dict, Counter) and is_number(default):
            _require_key(key)
            note_needed(evaluator.translation, value, Guarantee.ONLY_NUMBERS)
            return number_from(evaluator.translation, value, default)
    raise value.error()


def set_untracked_item(evaluator: Evaluator, owner: Untracked, key: Value, value: Value) -> None:
    """Execute `owner[key] = value` for an untracked dict or Counter."""
    _require_key(key)
    _note_stored(evaluator.translation, owner, sym.tuple_of(key, value))
    if owner.kind is Counter and not is_number(value):  # formatting a Counter compares its values
        _note_broken(evaluator.translation, owner, Guarantee.PRINTABLE)
    if not is_number(value):
        _note_broken(evaluator.translation, owner, Guarantee.ONLY_NUMBERS)


def _require_key(key: Value) -> None:
    """Raise Unsupported unless the key is hashable. An f-string is, although its text is unknown."""
    if not isinstance(key, sym.FormattedString):
        require_hashable(key)


def require_fit(translation: Translation, old: Untracked, new: Value) -> None:
    """Check that `new` may be assigned to an untracked field that holds `old`. Raises FieldIsUsed if not.

    The field stays untracked if `new` is `old` itself, or if the field has an immutable kind and `new` is of that kind.
    """
    if new == old:
        return
    has_kind = is_number(new) if old.kind is int else (old.kind is object or sym.is_a(new, old.kind))
    if not has_kind or old.kind not in _IMMUTABLE:
        raise old.error()
    _note_stored(translation, old, new)


def _combine_numbers(translation: Translation, op: type[ast.operator], a: Value, b: Value) -> Untracked:
    """Return the sum, the difference or the product of two numbers, of which one at least is untracked."""
    result, terms = number_from(translation, a, b), [x for x in (a, b) if isinstance(x, Term)]
    if terms and op is not ast.Mult:
        # The untracked numbers grow by at most the tracked operand. `stored_at` stands for any of them.
        grown = smt.arithmetic("+", magnitudes.stored_at(magnitudes.UNTRACKED), sym.to_int(*terms))
        translation.magnitudes.note_stored(magnitudes.UNTRACKED, grown)
    else:  # only tracking shows how fast a product, or a sum of untracked numbers, grows
        translation.bookkeeping.multiplied |= result.fields
        translation.magnitudes.note_stored(magnitudes.UNTRACKED, smt.constant(magnitudes.UNBOUNDED))
    return result


def _note_stored(translation: Translation, target: Untracked, item: Value) -> None:
    """Record that an untracked value now holds this item. Raises Unsupported unless it is data or a text."""
    _note_numbers(translation, item)
    for part in all_parts(item):
        if not (is_data(part) or is_number(part) or isinstance(part, sym.FormattedString)):
            raise unsupported_part(part, "stored")
        if isinstance(part, str | sym.SymString) and target.fields:
            # Members of Enums are represented as strings. Those with formatting code of their own are remembered, so
            # that `format_untracked` can execute that code.
            words = [word for word in sym.possible_words(part) if not is_printable(word)]
            translation.bookkeeping.enum_members |= dict.fromkeys(product(sorted(target.fields), words))
        elif not is_printable(part):
            _note_broken(translation, target, Guarantee.PRINTABLE)
        if not is_copyable(translation, part):
            _note_broken(translation, target, Guarantee.COPYABLE)
        if sym.origins_of(part):  # it is an object that code can change
            _note_alias(translation, target)
    note_held(translation, target.fields, all_parts(item))
    _require_no_array_view(item)


def _note_numbers(translation: Translation, value: Value) -> None:
    """Record that untracked fields may hold all numbers in the value."""
    parts = list(all_parts(value))
    # A range or a defaultdict has numbers that are not among its parts: its ends, or keys that were only read.
    hidden = [magnitudes.stored_at(magnitudes.KEYS)] if any(map(has_hidden_numbers, parts)) else []
    translation.magnitudes.note_stored(magnitudes.UNTRACKED, *parts, *hidden)


def _require_no_array_view(value: Value) -> None:
    """Raise Unsupported if an array in the value may share its memory with another, which precede cannot copy."""
    if not sym.is_array(value):
        for part in sym.direct_parts(value):
            _require_no_array_view(part)
    elif any(site.is_view or site.has_twins for site in sym.sites_of(value)):  # twins: `a` and `a[:]`
        raise Unsupported("a row, a column or a slice of an array is stored")


def is_copyable(translation: Translation, part: Value) -> bool:
    """Return whether `copy` gives an equal value for this part of a value, apart from the parts inside it."""
    if part is sym.LOGGER:
        return not translation.has_unregistered_logger
    if isinstance(part, SymTuple) and is_data(part):
        return survives_copying(part.kind)
    return is_data(part) or is_number(part) or isinstance(part, sym.FormattedString)


def combine_untracked(translation: Translation, op: type[ast.operator], a: Value, b: Value) -> Untracked | None:
    """Evaluate `a op b` if an operand is untracked and the operation cannot fail; else return None."""
    if not (isinstance(a, Untracked) or isinstance(b, Untracked)):
        return None
    if is_number(a) and is_number(b) and op in (ast.Add, ast.Sub, ast.Mult):
        return _combine_numbers(translation, op, a, b)
    if not isinstance(a, Untracked):
        return None
    is_longer = a.kind in (tuple, list) and op is ast.Add and sym.is_a(b, a.kind)
    is_union = a.kind in sym.SETS and op is ast.BitOr and sym.is_a(b, *sym.SETS)
    if not (is_longer or is_union):
        return None
    _note_stored(translation, a, b)
    return a


def format_untracked(evaluator: Evaluator, value: Untracked) -> None:
    """Record what formatting an untracked value relies on."""
    require_within(evaluator, value, magnitudes.text_limit())
    if value.kind is not int:
        note_needed(evaluator.translation, value, Guarantee.PRINTABLE)
    require_shallow(evaluator.translation, value)
    # Execute the formatting code of each member of an Enum that `_note_stored` has seen in these fields.
    members = list(evaluator.translation.bookkeeping.enum_members) if value.kind is not int else []
    evaluator.format_values([member for name, member in members if name in value.fields])


def require_shallow(translation: Translation, value: Value) -> None:
    """Record that the value is traversed by recursion, which fails if an untracked part nests deeper with each step."""
    for part in all_parts(value):
        if isinstance(part, Untracked):
            note_needed(translation, part, Guarantee.SHALLOW)


def check_nesting(translation: Translation) -> None:
    """Raise FieldIsUsed for the fields that must be shallow and may not be. That shows only once all code has run."""
    if fields := find_deep_fields(translation):
        _note_broken(translation, Untracked(object, fields), Guarantee.SHALLOW)


def note_written(translation: Translation, target: Value, value: Value) -> None:
    """Record that a value is stored in the tracked object `target`, as a field or as its contents.

    An untracked field may hold that same object, so the value counts as stored in such fields too.
    """
    bookkeeping = translation.bookkeeping
    if not bookkeeping.is_enabled:
        return
    # The fields that hold an object with another reference (`aliased`), and that are not tracked by now (`used`).
    holders = frozenset(bookkeeping.aliased - bookkeeping.used)
    # What the value breaks is remembered even without holders, for the fields that `_note_alias` finds later.
    # An untracked part is left to `note_nested`: a field that may come to hold it is not shallow, and so is neither
    # printed nor deep-copied.
    parts = [part for part in all_parts(value) if not isinstance(part, Untracked)]
    if not all(map(is_printable, parts)):
        bookkeeping.broken_by_writes.add(Guarantee.PRINTABLE)
    if not all(is_copyable(translation, part) for part in parts):
        bookkeeping.broken_by_writes.add(Guarantee.COPYABLE)
    if any(isinstance(part, SymTuple | SymCollection) and not is_data(part) for part in parts):
        bookkeeping.broken_by_writes.add(Guarantee.NO_VIEW)
    # If the value is the new contents of a collection, only the parts inside it are newly stored.
    is_field = isinstance(target, SymTuple) and field_names(target.kind)
    note_nested(translation, target, [part for part in all_parts(value) if is_field or part is not value])
    if holders:
        for guarantee in bookkeeping.broken_by_writes:
            _note_broken(translation, Untracked(object, holders), guarantee)
        _note_numbers(translation, value)


def note_key_read(translation: Translation, mapping: SymCollection, key: Value) -> None:
    """Record that reading a tracked defaultdict may have stored the key in it, which the formulas do not show."""
    translation.magnitudes.note_stored(magnitudes.KEYS, *all_parts(key))
    note_written(translation, mapping, key)


def _note_alias(translation: Translation, value: Untracked) -> None:
    """Record that the value holds an object which the model can still change under another name."""
    translation.bookkeeping.aliased |= value.fields
    note_needed(translation, value, Guarantee.NO_VIEW)
    # Whatever a write into a tracked object breaks, it may break here. A value that comes from no field cannot be
    # checked against later writes, so a guarantee counts as broken at once, which raises the value's error.
    for guarantee in translation.bookkeeping.broken_by_writes if value.fields else (Guarantee.PRINTABLE,):
        _note_broken(translation, value, guarantee)


def note_needed(translation: Translation, value: Untracked, guarantee: Guarantee) -> None:
    """Record that some code relies on a guarantee about the contents of the value."""
    translation.bookkeeping.needs.update(product(value.fields, [guarantee]))
    _require_no_conflict(translation, value)


def _note_broken(translation: Translation, value: Untracked, guarantee: Guarantee) -> None:
    """Record that some code breaks a guarantee about the contents of the value."""
    if not value.fields:  # a local deque with a maxlen has no name under which to record it
        raise value.error()
    translation.bookkeeping.breaks.update(product(value.fields, [guarantee]))
    _require_no_conflict(translation, value)


def _require_no_conflict(translation: Translation, value: Untracked) -> None:
    """Raise FieldIsUsed once the same guarantee about one of the value's fields is both needed and broken."""
    conflicts = translation.bookkeeping.needs & translation.bookkeeping.breaks
    if fields := {name for name, _ in conflicts} & value.fields:
        raise FieldIsUsed(fields)
