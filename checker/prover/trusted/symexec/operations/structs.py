"""Creates structs, and changed copies of them.

    Packet(me, to, message, clock)    SymTuple(Packet, (me, to, message, clock))
    state._replace(sent=0)            the same SymTuple with one other item

A constructor that the user has written, and `__post_init__`, are executed like any other function. One that a library
has generated is imitated.
"""

from types import SimpleNamespace
from typing import Any

from precede.checker.core.code.classes import user_method
from precede.checker.core.code.declared_fields import (
    NO_DEFAULT,
    DeclaredField,
    declared_fields,
    declares_fields,
    is_attrs_class,
)
from precede.models import Step
from precede.models.introspection import read_signature
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, keyed_struct, require_ordinary_fields
from ..values import SymTuple, Value
from ..values.constants import to_symbolic
from ..values.preconditions import is_string
from ..values.scopes import StarArgument

STEP_NAME = sym.Opaque("the name of a Step")
"""Stands for the name of every Step, so that steps with different names can be merged."""


def construct_struct(evaluator: Evaluator, kind: Any, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Create a struct. A field that its constructor does not set cannot be read."""
    if getattr(kind, "__abstractmethods__", None) or vars(kind).get("_is_protocol"):
        raise Unsupported(f"the abstract class {kind.__name__} is instantiated")
    if own_init := user_method(kind, "__init__"):
        return _initialise(evaluator, _with_fields(kind, {}), own_init, args, keywords)
    # A generated constructor takes the fields from the arguments and defaults, then calls `__post_init__`.
    struct = _with_fields(kind, _generated_fields(evaluator, kind, args, keywords))
    hook = "__attrs_post_init__" if is_attrs_class(kind) else "__post_init__"
    post_init = user_method(kind, hook) if declares_fields(kind) else None
    return _initialise(evaluator, struct, post_init, [], {}) if post_init else struct


def _with_fields(kind: Any, given: dict[str, Value]) -> SymTuple:
    """Build a struct from the given fields. Each other field holds an error, which reading it raises."""
    errors = {name: Unsupported(f"{kind.__name__}.{name} may have no value") for name in field_names(kind)}
    return _make_struct(kind, tuple(given.get(name, sym.Unreadable(error)) for name, error in errors.items()))


def _initialise(
    evaluator: Evaluator, struct: SymTuple, method: Value, args: list[Value], keywords: dict[str, Value]
) -> Value:
    """Execute the user's `__init__` or `__post_init__` on a new struct, and return the struct with its identity."""
    tracked = evaluator.track(struct)  # the method assigns to the fields, so the object needs a site first
    try:
        # The object exists only under the current path condition. Noting that lets the assignments be unconditional.
        for site in sym.sites_of(tracked):
            site.constructor_path = evaluator.path
        if evaluator.call(method, [tracked, *args], keywords) is not None:
            raise Unsupported(f"the constructor of {struct.kind.__name__} returns a value")
    finally:
        for site in sym.sites_of(tracked):
            site.constructor_path = None
    return tracked


def _generated_fields(
    evaluator: Evaluator, kind: Any, args: list[Value], keywords: dict[str, Value]
) -> dict[str, Value]:
    """Return the values that a generated constructor gives the fields, from its arguments and the defaults.

    A plain class without `__init__` takes no arguments and sets no field.
    """
    if not issubclass(kind, tuple) and not declares_fields(kind):
        return bind_arguments(lambda: None, kind.__name__, args, keywords)
    arguments = bind_arguments(kind, kind.__name__, args, keywords)
    if issubclass(kind, tuple):
        parameters = read_signature(kind).parameters.items()
        return {name: arguments[name] if name in arguments else to_symbolic(x.default) for name, x in parameters}
    values: dict[str, Value] = {}
    for field in declared_fields(kind):
        if not field.argument and field.default is NO_DEFAULT and field.factory is NO_DEFAULT:
            continue  # as with `field(init=False)`, which the generated constructor leaves unset
        if field.argument in arguments:
            values[field.name] = arguments[field.argument]
        else:
            values[field.name] = _field_default(evaluator, kind, field)
    return values


def _field_default(evaluator: Evaluator, kind: Any, field: DeclaredField) -> Value:
    """Return the value of a field that gets no argument: its default, or the result of its default factory.

    `field.argument` is the name of its parameter in the constructor, or None if it has `init=False`.
    """
    if field.factory is NO_DEFAULT:
        default = read_signature(kind).parameters[field.argument].default if field.argument else field.default
        return to_symbolic(default)
    # A dataclass's constructor holds its factories in its closure. If this one is missing there, the declaration was
    # changed later, and Python would call another function.
    if not is_attrs_class(kind) and not any(x.cell_contents is field.factory for x in kind.__init__.__closure__ or ()):
        raise Unsupported(f"the default of {field.name} in {kind.__name__} was replaced")
    return evaluator.call(field.factory, [], {})


def replace_declared_fields(evaluator: Evaluator, struct: Value = None, /, *more: Value, **changes: Value) -> Value:
    """Evaluate `dataclasses.replace(struct, **changes)` or `attrs.evolve`."""
    if more or not isinstance(struct, SymTuple) or not declares_fields(struct.kind):
        raise Unsupported(f"dataclasses.replace is applied to {sym.describe(struct)}")
    declared = declared_fields(struct.kind)
    if not all(field.argument for field in declared):
        raise Unsupported("dataclasses.replace meets a field with init=False")
    kept = {str(field.argument): evaluator.attribute(struct, field.name) for field in declared}
    return construct_struct(evaluator, struct.kind, [], kept | changes)


def replace_tuple_fields(struct: Value, /, **changes: Value) -> SymTuple:
    """Evaluate `struct._replace(**changes)` for a named tuple."""
    names = field_names(struct.kind) if isinstance(struct, SymTuple) else ()
    if not names or not changes.keys() <= set(names):
        raise Unsupported(f"{sym.describe(struct)} has not the fields {', '.join(changes)}")
    return _make_struct(struct.kind, tuple(changes.get(n, old) for n, old in zip(names, struct.items, strict=True)))


def make_keyed_struct(fields: dict[str, Value], real: type = dict) -> SymTuple:
    """Build a dict whose keys are fixed strings, or a SimpleNamespace, as a struct. `real` is its class in Python."""
    require_ordinary_fields("a SimpleNamespace", fields if real is SimpleNamespace else ())
    names = tuple(sorted(fields))
    return SymTuple(keyed_struct(names, real), tuple(fields[name] for name in names))


def _make_struct(kind: Any, parts: tuple[Value, ...]) -> SymTuple:
    """Build a struct. A Step loses its name, which matters only to the reader of a trace."""
    if kind is not Step:
        return SymTuple(kind, parts)
    *effects, optional_name = parts
    name = sym.without_none(optional_name)
    if not (name is None or name is STEP_NAME or is_string(name)):  # precede would test and format it
        raise Unsupported(f"the name of a step is {sym.describe(name)}")
    return SymTuple(kind, (*effects, STEP_NAME))


def bind_arguments(function: Any, name: str, args: list[Value], keywords: dict[str, Value]) -> dict[str, Value]:
    """Return the given arguments by the names of the function's parameters. Raises Unsupported if they do not fit."""
    if any(isinstance(arg, StarArgument) for arg in args):
        raise Unsupported(f"{name} gets an unknown number of arguments")
    try:
        return dict(read_signature(function).bind(*args, **keywords).arguments)
    except TypeError as error:
        raise Unsupported(f"{name} is called with arguments that are not understood ({error})") from None
