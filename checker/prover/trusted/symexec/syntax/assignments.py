"""Executes assignments, augmented assignments and `del`.

    k, t = stamp       binds two variables to the items of a tuple
    clock[k] = t       changes the object `clock` in place
    count += 1         binds `count` to the term count + 1; for a list or a set, `+=` and `|=` change the object

The parts of a statement are evaluated in Python's order. A value is a snapshot, so `evaluator.resolve` reads an object
again whenever other code has run since it was evaluated. An object that is about to be changed may be `Unreadable`, as
a list is while a loop appends to it; `evaluate_target` allows for that.
"""

import ast
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

from precede.checker.core.code.classes import user_method
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..dispatch import change_by_operator
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import IN_PLACE_OPERATORS, field_names, own_method
from ..introspection.names import assigned_names
from ..operations.array_values import WHOLE
from ..operations.arrays import augment_items
from ..operations.dicts import is_counter
from ..operations.iteration import iterate, unpack
from ..operations.mutation import insert_default
from ..operations.objects import set_attribute, set_contents
from ..operations.special_methods import set_subscript, subscript
from ..values import Value
from .attributes import look_up_name
from .expressions import evaluate_target


def assign(evaluator: Evaluator, target: ast.expr, value: Value) -> None:
    """Execute `target = value`."""
    match target:
        case ast.Name(name):
            evaluator.bind(name, evaluator.track(value))
        # `first, *rest = items` is `items[0]` and `items[1:]`, which also works for a queue of unknown length.
        case ast.Tuple([first, ast.Starred(rest)]):
            items = iterate(evaluator, evaluator.resolve(value), list)
            with evaluator.catching(None):  # Python raises ValueError here, and not the IndexError of `item`
                head = evaluator.item(items, smt.ZERO)
            evaluator.assign(first, head)
            evaluator.assign(rest, evaluator.get_slice(items, smt.ONE, None))
        case ast.Tuple(parts) | ast.List(parts):
            star = next((i for i, part in enumerate(parts) if isinstance(part, ast.Starred)), None)
            for part, item in zip(parts, unpack(evaluator, evaluator.resolve(value), len(parts), star), strict=True):
                evaluator.assign(part.value if isinstance(part, ast.Starred) else part, item)
        # `owner[:] = value` replaces all contents. WHOLE is the index `:` of a NumPy array.
        case ast.Subscript(owner, ast.Slice(None, None, None)):
            container = evaluator.unwrap(evaluate_target(evaluator, owner))
            if sym.is_array(container):
                evaluator.set_item(container, WHOLE, evaluator.resolve(value))
            elif sym.is_a(container, list):
                set_contents(evaluator, container, iterate(evaluator, evaluator.resolve(value), list))
            else:
                raise Unsupported(f"a slice of {sym.describe(container)} is assigned")
        # A `:=` in the target is refused.
        case ast.Subscript(owner, index) if not assigned_names([owner, index]):
            container, key = evaluator.unwrap(evaluate_target(evaluator, owner)), evaluator.evaluate(index)
            set_subscript(evaluator, evaluator.resolve(container), key, evaluator.resolve(evaluator.track(value)))
        case ast.Attribute(owner, name):
            set_attribute(evaluator, evaluator.unwrap(evaluate_target(evaluator, owner)), name, evaluator.track(value))
        case _:
            raise Unsupported(f"`{ast.unparse(target)}` is assigned")


def evaluate_assigned(evaluator: Evaluator, target: ast.expr, source: ast.expr) -> Value:
    """Evaluate the right side of an assignment.

    In `row = M[k]`, a defaultdict M of mutable values gets the key k, because later code may change `row` in place.
    """
    # Error messages call new objects by the name of their target.
    evaluator.target_name = ast.unparse(target) if isinstance(target, ast.Name | ast.Attribute) else ""
    # Code that may change no object (`evaluator.read_only` sets a `freeze`) may not add the key either.
    if not isinstance(source, ast.Subscript) or evaluator.heap.freeze.below > 0:
        return evaluator.evaluate(source)
    if isinstance(value := evaluate_target(evaluator, source), sym.Unreadable):
        raise value.error
    return value


def execute_augmented(evaluator: Evaluator, target: ast.expr, op: type[ast.operator], source: ast.expr) -> None:
    """Execute `target op= source`. A list, a set or a dict is changed in place."""
    match target:
        case ast.Subscript(owner, index):
            container = evaluator.unwrap(evaluate_target(evaluator, owner))
            _augment_item(evaluator, container, evaluator.evaluate(index), op, source)
        case ast.Attribute(owner, name):
            _augment_attribute(evaluator, evaluator.unwrap(evaluate_target(evaluator, owner)), name, op, source)
        case ast.Name(name):
            update = _apply_operator(evaluator, evaluate_target(evaluator, target), op, source)
            if not update.is_in_place:
                evaluator.bind(name, update.new)


def _augment_item(evaluator: Evaluator, owner: Value, key: Value, op: type[ast.operator], source: ast.expr) -> None:
    """Execute `owner[key] op= source`."""
    if sym.is_array(owner):
        with evaluator.read_only("on the right of an assignment to an array"):  # Python has read the items by then
            operand = evaluator.evaluate(source)
        augment_items(evaluator, evaluator.resolve(owner), evaluator.resolve(key), op, operand)
        return
    # Reading a defaultdict adds the key now. For a number, that shows only to a right side that runs code.
    runs_code = not isinstance(source, ast.Name | ast.Constant)
    insert_default(evaluator, evaluator.resolve(owner), key, even_if_immutable=runs_code)
    owner = evaluator.resolve(owner)
    update = _apply_operator(evaluator, _read_item(evaluator, owner, key), op, source)
    owner = evaluator.resolve(owner)
    runs_no_code = sym.is_mutable(owner) and not user_method(owner.kind, "__getitem__")
    if not (runs_no_code and update.is_stored_already(lambda: evaluator.item(owner, key))):
        set_subscript(evaluator, owner, key, update.new)


def _read_item(evaluator: Evaluator, owner: Value, key: Value) -> Value:
    """Return the old value of `owner[key]`. A missing key of a Counter or a defaultdict has the default number."""
    if sym.is_a(owner, dict) and owner.default and isinstance(owner.default.value, Term):
        return evaluator.call_method(owner, "get", [key, owner.default.value], {})
    return subscript(evaluator, owner, key)


def _augment_attribute(evaluator: Evaluator, owner: Value, name: str, op: type[ast.operator], source: ast.expr) -> None:
    """Execute `owner.name op= source`."""
    update = _apply_operator(evaluator, evaluator.attribute(owner, name), op, source)
    owner = evaluator.resolve(owner)
    is_field = sym.is_mutable(owner) and isinstance(owner, sym.SymTuple) and name in field_names(owner.kind)
    if not (is_field and update.is_stored_already(lambda: evaluator.attribute(owner, name))):
        set_attribute(evaluator, owner, name, update.new)


class _Update(NamedTuple):
    """The operator of an augmented assignment has turned `old` into `new`, which Python then assigns to the target."""

    old: Value
    new: Value
    is_in_place: bool
    """Whether `old` is a built-in collection, which the operator has changed."""

    def is_stored_already(self, read_target: Callable[[], Value]) -> bool:
        """Return whether the target still holds the object that was changed, so that the assignment does nothing."""
        with suppress(Unsupported):
            return self.is_in_place and sym.origins_of(read_target()) == sym.origins_of(self.old)
        return False


def _apply_operator(evaluator: Evaluator, old: Value, op: type[ast.operator], source: ast.expr) -> _Update:
    """Evaluate `old op= source`: in place for a built-in collection, by a method like `__iadd__`, or else by `op`."""
    operand = evaluator.evaluate(source)
    old = evaluator.resolve(evaluator.unwrap(old))
    # It is not known whether these change in place: an iterator, a slice, or a collection whose class varies.
    if isinstance(old, sym.Transient) or sym.is_a(old, sym.Mixed):
        raise Unsupported(f"{sym.describe(old)} is changed in place")
    is_changeable = sym.is_a(old, *sym.MUTABLE_COLLECTIONS) and not sym.is_frozen_dict(old)
    if in_place := is_changeable or isinstance(old, sym.Unreadable):
        change_by_operator(evaluator, old, op, operand)
        new = evaluator.resolve(old)
    elif method := own_method(old, IN_PLACE_OPERATORS.get(op, "")):
        new = evaluator.resolve(evaluator.track(evaluator.call(method, [old, operand], {})))
    else:
        new = evaluator.track(evaluator.binary(op, old, operand))
    return _Update(old, new, in_place)


def execute_delete(evaluator: Evaluator, target: ast.Name | ast.Subscript) -> None:
    """Execute `del target`."""
    if isinstance(target, ast.Name):
        look_up_name(evaluator, target.id)  # raises if the variable may have no value
        # The variable holds an error from now on, which reading it raises.
        evaluator.bind(target.id, Unsupported(f"{target.id} is read after `del`"))
    else:
        container, index = evaluator.unwrap(evaluate_target(evaluator, target.value)), evaluator.evaluate(target.slice)
        owner = evaluator.resolve(container)  # a Counter ignores a missing key
        evaluator.call_method(owner, "pop", [index, None] if is_counter(owner) else [index], {})
