"""Formatted strings in a model that is being proved: f-strings, `str`, `format`, `%` and `join`.

The text of such a string is not computed: it becomes a `FormattedString`. That can only be printed, logged, formatted
again, or made the name of a step in a trace, so the algorithm cannot depend on it. What remains to be shown is that
formatting raises no error and changes nothing:

    f"got {packet}"     executes the `__repr__` and `__str__` of each part of the packet, and refuses any side effect
    f"{count}"          requires that the number stays within the digits that `str` accepts (`require_within`)
"""

import inspect
import re
import string
from types import FunctionType, WrapperDescriptorType
from typing import Any

import numpy as np

from precede.checker.core.code.classes import is_generated
from precede.checker.core.code.provenance import find_module, is_written_in_c
from ...smt.terms import Term
from .. import magnitudes
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import FORMATTERS, field_names
from ..values import EnumWord, SymCollection, SymString, SymTuple, Value, all_parts, possible_words
from ..values.constants import to_symbolic
from ..values.preconditions import is_string, require_data
from ..values.representation import is_number
from ..values.scopes import CAUGHT_ERROR, Slice, StarArgument
from .dicts import is_counter, is_defaultdict, with_all_keys
from .iteration import iterate, map_items
from .special_methods import call_implicitly, require_within
from .structs import STEP_NAME

_LONG_NUMBER = re.compile(r"\d{5}")
"""A width or a precision that is so large that formatting may fail for lack of memory."""
_CONVERSION = re.compile(r"%%|%-?[0-9]{0,4}(?P<letter>.?)")
"""A conversion of `%`, such as "%-3d". Any other flag is taken for the letter, and is then refused."""


def format_tracked(evaluator: Evaluator, values: list[Value]) -> sym.FormattedString:
    """Check that the values can be formatted, and return a string of unknown contents.

    Raises Unsupported if formatting may change an object. `dispatch.format_values` has dealt with untracked values.
    """
    for value in values:
        match value:
            case StarArgument():
                evaluator.format_values([value.items])
            case Slice():
                evaluator.format_values([value.items()])
            case Term():
                require_within(evaluator, value, magnitudes.text_limit())
            case SymCollection():
                _format_collection(evaluator, value)
            case sym.Maybe():
                with evaluator.assuming(value.test):
                    evaluator.format_values([value.value])
            case SymTuple():
                _format_struct(evaluator, value)
            case str() | SymString():
                for word in possible_words(value):
                    if isinstance(word, EnumWord):
                        _format_member(evaluator, word)
            case _ if value is CAUGHT_ERROR:  # the `error` of `except E as error`
                _format_error(evaluator)
            case _ if not isinstance(value, sym.FormattedString) and value not in (STEP_NAME, sym.LOGGER):
                require_data(value, "formatted")  # accepts None, and refuses functions, iterators and the like
    return sym.FormattedString()


def _format_collection(evaluator: Evaluator, items: SymCollection) -> None:
    if not _is_plainly_formatted(items):
        raise Unsupported(f"formatting {sym.describe(items)} may run code of the model")
    if has_hidden_numbers(items):
        # Their values are unknown, so use the bound that `magnitudes` keeps for all such numbers.
        require_within(evaluator, magnitudes.stored_at(magnitudes.KEYS), magnitudes.text_limit())
    # Reading `d[k]` adds k to a defaultdict, which the formulas do not record. Such keys have the classes of the other
    # keys. If formatting those may run code of the model, `with_all_keys` adds arbitrary ones, to check them too.
    keys = map(sym.key_of, sym.direct_parts(items)) if is_defaultdict(items) else ()
    if not all(is_printable(part) for key in keys for part in all_parts(key)):
        items = with_all_keys(evaluator, items)
    map_items(evaluator, items, lambda item: evaluator.format_values([item]))


def has_hidden_numbers(value: Value) -> bool:
    """Return whether a value shows numbers beyond its known items: the ends of a range, or keys that were only read."""
    return is_defaultdict(value) or sym.is_a(value, range)


def is_printable(part: Value) -> bool:
    """Return whether formatting this part of a value, apart from the parts inside it, runs no code of the model."""
    if isinstance(part, str | SymString):
        members = [word.member for word in possible_words(part) if isinstance(word, EnumWord)]
        return all(_is_printable_constant(member.value) and not _has_own_formatting(type(member)) for member in members)
    if isinstance(part, SymTuple):
        return not _has_own_formatting(part.kind)
    if isinstance(part, SymCollection):
        return _is_plainly_formatted(part)
    return part is None or part is sym.LOGGER or is_number(part) or isinstance(part, sym.Maybe | sym.FormattedString)


def _is_printable_constant(value: object) -> bool:
    if type(value) is int:
        return abs(value) <= magnitudes.text_limit().largest
    return type(value) is str and value.isprintable()


def _format_struct(evaluator: Evaluator, struct: SymTuple) -> None:
    """Check all code that formatting a struct may run: its own formatters, and those of its fields."""
    _run_formatters(evaluator, struct.kind, struct)
    fields = dict(zip(field_names(struct.kind), struct.items, strict=False))
    for name, function in _find_field_formatters(struct.kind):
        evaluator.format_values([call_implicitly(evaluator, function, [fields[name]], f"the repr function of {name}")])
    evaluator.format_values(list(struct.items))


def _format_member(evaluator: Evaluator, word: EnumWord) -> None:
    _run_formatters(evaluator, type(word.member), word)
    if type(value := word.member.value) not in (float, bytes, object):  # the standard `__repr__` shows the value
        evaluator.format_values([to_symbolic(value)])


def _format_error(evaluator: Evaluator) -> None:
    """Check the formatting of the exception that is being handled.

    It is not known which one that is, or under what condition. So this checks `heap.error_arguments`, the arguments of
    all exceptions that may have been caught so far.
    """
    for argument in map(evaluator.resolve, list(evaluator.heap.error_arguments)):
        if any(isinstance(part, SymTuple) and _has_own_formatting(part.kind) for part in all_parts(argument)):
            raise Unsupported("an exception is formatted that may hold an object with its own __repr__ or __str__")
        evaluator.format_values([] if argument is CAUGHT_ERROR else [argument])


def _run_formatters(evaluator: Evaluator, kind: type, value: Value) -> None:
    """Execute the class's own `__repr__` and `__str__`, which must change nothing and return a string."""
    for method in _find_formatters(kind):
        what = f"__repr__ or __str__ of {kind.__name__}"
        if not isinstance(method, FunctionType):
            raise Unsupported(f"{what} is no plain method")
        if not is_string(call_implicitly(evaluator, method, [value], what)):
            raise Unsupported(f"{what} returns no string")


def _is_plainly_formatted(items: SymCollection) -> bool:
    """Return whether formatting a collection only formats its items. A Counter sorts them, and NumPy has options."""
    if is_counter(items):
        return all(isinstance(sym.value_of(branch.item), Term) for branch in items.branches)
    return not sym.is_array(items) or not any(map(np.get_printoptions().get, ("formatter", "override_repr")))


def format_field(evaluator: Evaluator, value: Value, specification: str) -> Value:
    """Evaluate `format(value, specification)`. Only numbers and strings take a specification, such as ">3"."""
    if not _accepts_specification(value, specification):
        raise Unsupported(f"{sym.describe(value)} is formatted with :{repr(specification)[1:-1]}")
    if specification.endswith(tuple("eEfFgG%")):
        require_within(evaluator, value, magnitudes.FLOAT)
    return evaluator.format_values([value])


def _accepts_specification(value: Value, specification: str) -> bool:
    """Try the specification on a sample of the same type. The format "c" is refused, as it fails for some numbers."""
    if specification.endswith("c") or _LONG_NUMBER.search(specification) or not specification.isprintable():
        return False
    sample: object = "" if is_string(value) else None
    try:
        format(0 if is_number(value) else sample, specification)
    except TypeError, ValueError:
        return False
    return True


def _format_string(evaluator: Evaluator, template: str, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Evaluate `template.format(*args, **keywords)`. It cannot fail if each field is plain and has an argument."""
    known_arguments = [arg for arg in args if not isinstance(arg, StarArgument)]
    try:
        fields = [(name, spec) for _, name, spec, _ in string.Formatter().parse(template) if name is not None]
        # A plain field is `{}`, `{0}` or `{name}`: it has no attribute, index or specification.
        is_plain = all(re.fullmatch(r"\w*", name) and not spec for name, spec in fields)
        if is_plain:
            template.format(*[""] * len(known_arguments), **dict.fromkeys(keywords, ""))
    except LookupError, AttributeError, TypeError, ValueError:
        is_plain = False
    if not is_plain:
        raise Unsupported("this use of format is not understood")
    return evaluator.format_values([*args, *keywords.values()])


def call_string_method(
    evaluator: Evaluator, text: str, name: str, args: list[Value], keywords: dict[str, Value]
) -> Value:
    """Evaluate `text.format(...)` or `text.join(...)`."""
    if name == "format":
        return _format_string(evaluator, text, args, keywords)
    if name != "join" or len(args) != 1 or keywords:
        raise Unsupported(f"the method {name} of a string is used in this way")
    if not all(is_string(branch.item) for branch in sym.branches(iterate(evaluator, args[0]))):
        raise Unsupported("join gets items that are no strings")
    return sym.FormattedString()


def format_with_percent(evaluator: Evaluator, template: str, operand: Value) -> Value:
    """Evaluate `template % operand`. Raises Unsupported unless each value evidently fits its conversion."""
    if isinstance(operand, sym.Untracked) and operand.kind in (object, tuple):  # a tuple gives one value for each item
        raise operand.error()
    values = _percent_values(operand)
    letters = [match["letter"] for match in _CONVERSION.finditer(template) if match[0] != "%%"]
    if values is None or len(values) != len(letters) or not all(map(_fits_conversion, values, letters)):
        raise Unsupported("the template of % is not known to fit its values")
    return evaluator.format_values([operand])


def _percent_values(operand: Value) -> tuple[Value, ...] | None:
    """Return the values for the conversions: the items of a tuple, or else the operand; None if that is unknown."""
    if isinstance(operand, SymTuple) and issubclass(operand.kind, tuple):
        return operand.items
    is_compound = isinstance(operand, SymTuple | SymCollection | sym.Maybe | Slice)
    return (operand,) if not is_compound or sym.is_a(operand, list, *sym.SETS) else None


def _fits_conversion(value: Value, letter: str) -> bool:
    return letter in ("s", "r") or (letter == "d" and is_number(value))


def _has_own_formatting(kind: Any) -> bool:
    """Return whether formatting an object of this class, apart from its fields, may run code of the model."""
    return bool(_find_formatters(kind) or _find_field_formatters(kind))


def _find_formatters(kind: type) -> list[Any]:
    """Return those of the class's `__repr__` and `__str__` that neither Python nor a library has provided."""
    members = {name: inspect.getattr_static(kind, name) for name in FORMATTERS}
    return [member for name, member in members.items() if not _is_standard_formatter(kind, name, member)]


def _is_standard_formatter(kind: type, name: str, member: Any) -> bool:
    """Return whether this `__repr__` or `__str__` is that of a built-in base or of `enum`, or is generated."""
    bases = (base for base in kind.__mro__ if is_written_in_c(base) or find_module(base) == "enum")
    names = (name, "__repr__")  # `__str__` may be a base's `__repr__`
    is_inherited = any(member is vars(base)[x] for base in bases for x in names if x in vars(base))
    is_original = type(member) is WrapperDescriptorType or find_module(member) == "enum"
    return (is_inherited and is_original) or is_generated(kind, name)


def _find_field_formatters(kind: Any) -> list[tuple[str, Any]]:
    """Return the functions that an attrs class or a base has as `field(repr=...)`, each after its field's name."""
    fields = (field for base in kind.__mro__ for field in vars(base).get("__attrs_attrs__", ()))
    return [(field.name, field.repr) for field in fields if callable(field.repr)]
