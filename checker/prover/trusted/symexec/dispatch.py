"""Chooses the code for an operation on a symbolic value by its kind, as Python chooses a method by the class.

`value[index]` means one thing for a NumPy array, another for a dict, and a third for a tuple. Each function here is one
such operation of the `Evaluator`. It only tells the cases apart, and the modules in `operations` do the work.
An `Untracked` value, such as a statistic, is left out of the formulas; the `note_*` calls record what happens to it.
"""

import ast
from collections import Counter
from functools import partial

from ..assumptions import SMALL_LENGTHS
from ..smt import terms as smt
from ..smt.terms import Term
from . import magnitudes
from . import values as sym
from .errors import Unsupported
from .evaluator import Evaluator
from .introspection.classes import OPERATORS, field_names, has_fixed_keys, own_method
from .library.heap_queues import least_item
from .library.printing import call_logger_method
from .operations.array_values import WHOLE, require_no_boolean, require_no_boolean_arithmetic
from .operations.arrays import apply_ufunc, array_item, augment_items, call_array_method, set_array_item, slice_array
from .operations.collection_methods import MUTATING_METHODS
from .operations.dicts import dict_item, is_defaultdict, merge_dicts, with_all_keys
from .operations.formatting import call_string_method, format_tracked, format_with_percent
from .operations.iteration import builtin_members, take_head
from .operations.mutation import call_collection_method, change_collection, store_item
from .operations.objects import write_heap_var
from .operations.operators import builtin_binary, builtin_compare
from .operations.sequences import sequence_item, sequence_with_item, slice_sequence
from .operations.sizes import collection_length, compare_sizes
from .operations.sorting import LAST, find_min_or_max, first_or_last, is_sorted, slice_sorted
from .operations.special_methods import call_operator, iterator_of_struct, length_of_struct, require_within
from .operations.structs import replace_tuple_fields
from .operations.untracked import (
    call_untracked_method,
    combine_untracked,
    format_untracked,
    note_key_read,
    note_written,
    require_fit,
    set_untracked_item,
)
from .values import MISSING, Branch, SymCollection, SymTuple, Untracked, Value
from .values.merging import number_from
from .values.preconditions import is_string
from .values.representation import is_number


def item(evaluator: Evaluator, value: Value, index: Value) -> Value:
    """Evaluate `value[index]`."""
    if sym.is_array(value):
        return array_item(evaluator, value, index)
    # A Counter gives 0 for a missing key, so the look-up cannot fail.
    if isinstance(value, Untracked) and value.kind is Counter:
        count = evaluator.call_method(value, "get", [index, smt.ZERO], {})
        set_untracked_item(evaluator, value, index, smt.ZERO)  # it may be a defaultdict, which stores the key
        return count
    if is_defaultdict(value):
        note_key_read(evaluator.translation, value, index)
    if sym.is_a(value, dict) or has_fixed_keys(value):
        return dict_item(evaluator, value, index)
    if sym.is_a(value, *sym.SEQUENCES):
        require_no_boolean(evaluator, index, "an index")
    if isinstance(value, SymCollection) and value.is_heap and index is smt.ZERO and value.branches:
        return least_item(evaluator, value)
    # `value[-1]` of a sorted sequence is its maximum.
    if index is LAST and is_sorted(value) and not value.vector:
        return first_or_last(evaluator, "max", value)
    return sequence_item(evaluator, value, index)


def get_slice(evaluator: Evaluator, value: Value, start: Term | None, stop: Term | None) -> Value:
    """Evaluate `value[start:stop]`."""
    if sym.is_array(value):
        return slice_array(evaluator, value, start, stop)
    # `value[:1]` and `value[-1:]` of a sorted sequence hold its minimum and its maximum.
    if is_sorted(value) and not value.vector:
        if start in (None, smt.ZERO) and stop is smt.ONE:
            return slice_sorted(evaluator, value, "min")
        if start is LAST and stop is None:
            return slice_sorted(evaluator, value, "max")
    return slice_sequence(evaluator, value, start, stop)


def head(evaluator: Evaluator, items: Value, alone: bool = False) -> Value:
    """Return the first item of a sequence. With `alone`, the proof must show that it is the only one."""
    if is_sorted(items) and not alone:
        return first_or_last(evaluator, "min", items)
    return take_head(evaluator, items, alone)


def members(evaluator: Evaluator, value: Value) -> Value:
    """Return the items that iterating yields, as a SymTuple or a SymCollection. An item of a set may occur twice."""
    iterable = iterator_of_struct(evaluator, evaluator.unwrap(value))
    return builtin_members(evaluator, with_all_keys(evaluator, evaluator.unwrap(iterable)))


def length(evaluator: Evaluator, value: Value) -> Value:
    """Evaluate `len(value)`."""
    value = evaluator.unwrap(value)
    if (size := length_of_struct(evaluator, value)) is not MISSING:
        return size
    if isinstance(value, Untracked) and value.kind not in (int, object):
        return number_from(evaluator.translation, value)
    size = collection_length(evaluator, value)
    # A branch with an integer variable is a range between arbitrary numbers, and not one over the processes.
    if sym.is_a(value, range) and any(x.sort == smt.INT for branch in value.branches for x in branch.bound):
        # Unlike other collections, a range can be longer than the greatest number that `len` may return.
        require_within(evaluator, magnitudes.stored_at(magnitudes.KEYS), magnitudes.LENGTH)
        evaluator.translation.hypotheses.add(SMALL_LENGTHS)
    return size


def min_or_max(evaluator: Evaluator, op: str, /, *args: Value, **options: Value) -> Value:
    """Evaluate `min(*args, **options)` or `max`; `op` is the name of the function."""
    are_numbers = len(args) > 1 and all(map(is_number, args)) and not options
    if are_numbers and any(isinstance(x, Untracked) for x in args):
        return number_from(evaluator.translation, *args)
    return find_min_or_max(evaluator, op, *args, **options)


def binary(evaluator: Evaluator, op: type[ast.operator], a: Value, b: Value) -> Value:
    """Evaluate `a op b`, such as `a + b`."""
    a = evaluator.unwrap(a)
    if method := own_method(a, OPERATORS.get(op, "")):
        return call_operator(evaluator, method, [a, b])
    if sym.is_array(a) or sym.is_array(b):
        return apply_ufunc(evaluator, partial(evaluator.binary, op), a, b)
    require_no_boolean_arithmetic(evaluator, op, a, b)
    if untracked := combine_untracked(evaluator.translation, op, a, b):
        return untracked
    # The text of a computed string is not tracked, unless both parts are constants.
    if op is ast.Add and is_string(a) and is_string(b):
        return a + b if type(a) is type(b) is str else sym.FormattedString()
    if op is ast.Mod and type(a) is str:
        return format_with_percent(evaluator, a, b)
    return builtin_binary(evaluator, op, a, b)


def compare(evaluator: Evaluator, op: type[ast.cmpop], a: Value, b: Value) -> Term:
    """Evaluate a comparison `a op b` of built-in values, such as `a < b` or `a in b`."""
    if isinstance(a, Term) and isinstance(b, Term) and op in (ast.Eq, ast.Lt, ast.LtE):
        return compare_sizes(evaluator, op, a, b)
    if op not in (ast.Is, ast.IsNot):
        evaluator.note_read(a, b)
    return builtin_compare(evaluator, op, a, b)


def call_method(evaluator: Evaluator, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Evaluate `value.name(*args, **keywords)` for a method that Python or a library defines."""
    evaluator.note_read(value, *args, *keywords.values())
    if sym.is_array(value):
        return call_array_method(evaluator, value, name, args, keywords)
    if isinstance(value, Untracked):
        return call_untracked_method(evaluator, value, name, args, keywords)
    if name in MUTATING_METHODS or isinstance(value, sym.Unreadable):
        return call_collection_method(evaluator, value, name, args, keywords)
    if value is sym.LOGGER:
        return call_logger_method(evaluator, name, args, keywords)
    if isinstance(value, str):
        return call_string_method(evaluator, value, name, args, keywords)
    if name == "_replace" and not args:
        return replace_tuple_fields(value, **keywords)
    return call_collection_method(evaluator, value, name, args, keywords)


def format_values(evaluator: Evaluator, values: list[Value]) -> sym.FormattedString:
    """Return a string that shows the values, in any way. Raises Unsupported if formatting them may have an effect."""
    evaluator.note_read(*values)
    for value in values:
        if isinstance(value, Untracked):
            format_untracked(evaluator, value)
    return format_tracked(evaluator, [x for x in values if not isinstance(x, Untracked)])


def with_item(evaluator: Evaluator, value: Value, index: Value, new: Value) -> Value:
    """Return the contents that a list or a dict has after `value[index] = new`."""
    if sym.is_a(value, dict):
        entry = SymCollection(dict, (Branch.single(sym.tuple_of(index, new)),))
        return sym.with_default(merge_dicts(evaluator, value, entry), value.default)
    return sequence_with_item(evaluator, value, index, new)


def set_item(evaluator: Evaluator, owner: Value, key: Value, value: Value) -> None:
    """Execute `owner[key] = value`."""
    if sym.is_a(owner, list):
        require_no_boolean(evaluator, key, "an index")
    if sym.is_array(owner):
        set_array_item(evaluator, owner, key, value)
    elif isinstance(owner, Untracked) and owner.kind in (dict, Counter):
        set_untracked_item(evaluator, owner, key, value)
    else:
        store_item(evaluator, owner, key, value)


def change_by_operator(evaluator: Evaluator, target: Value, op: type[ast.operator], operand: Value) -> None:
    """Execute `target op= operand` for a mutable collection."""
    if sym.is_array(target):
        augment_items(evaluator, target, WHOLE, op, operand)
    elif sym.is_array(evaluator.unwrap(operand)):  # NumPy takes over, and makes a new array
        raise Unsupported("an array is added to a list in place")
    else:
        change_collection(evaluator, target, op, operand)


def write(evaluator: Evaluator, target: Value, part: int, value: Value, how: str) -> None:
    """Store a value as field number `part` of the struct `target`, or as the CONTENTS of a collection."""
    old = target.items[part] if isinstance(target, SymTuple) and field_names(target.kind) else None
    if isinstance(old, Untracked):
        # Refuse an object with unknown aliases: under another name of it, the same field may be tracked.
        if not target.origins or any(x.site.is_shared or x.indexes is None for x in target.origins):
            raise old.error()
        require_fit(evaluator.translation, old, value)
    else:
        # An untracked field may hold this same object.
        note_written(evaluator.translation, target, value)
        write_heap_var(evaluator, target, part, value, how)
