"""`copy.copy` and `copy.deepcopy` of symbolic values.

A copy has the same contents without their origins, and so is a new object:

    copy.copy(M)        a new list, whose rows are still those of M
    copy.deepcopy(M)    a new list with new rows

A copy for which that would not be exact is refused.
"""

from .. import values as sym
from ..context import Guarantee, Translation
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import Value, all_parts
from ..values.preconditions import is_data, unsupported_part
from ..values.sites import Sharing, forget_origins
from .array_values import map_array
from .dicts import default_value, is_defaultdict
from .untracked import is_copyable, note_needed, require_shallow


def shallow_copy(evaluator: Evaluator, value: Value, /) -> Value:
    """Evaluate `copy.copy(value)`."""
    value = evaluator.unwrap(value)
    if sym.is_array(value):
        # NumPy copies the rows of a matrix too.
        return map_array(value, lambda x: x)
    _require_copyable(evaluator.translation, value)
    # Reading a missing key of a defaultdict stores a new value, such as an empty list, which the formulas do not
    # record. The copy would share that list with the original.
    if is_defaultdict(value) and sym.is_mutable(default_value(value.default)):
        raise Unsupported("a shallow copy of a defaultdict shares its values")
    return sym.with_origins(value, ())


def deep_copy(evaluator: Evaluator, value: Value, /) -> Value:
    """Evaluate `copy.deepcopy(value)`. Parts that share an object do so in the copy too."""
    if sym.is_array(value):  # the copy of a view is an array of its own
        return shallow_copy(evaluator, value)
    for part in all_parts(value):
        _require_copyable(evaluator.translation, part)
    # If an untracked field nested deeper with each step, `deepcopy` would in the end raise RecursionError.
    require_shallow(evaluator.translation, value)
    _, line = evaluator.location
    name = f"the copy from line {line}"
    # `track` gives the objects of the copy new sites. `widen` finds the parts that may be one object, as in
    # `[row] * n`, so that changing them is refused. `overlaps=False` says that nothing is shared with the original.
    return evaluator.track(forget_origins(value), Sharing().widen({name: value}, evaluator.path, overlaps=False), name)


def _require_copyable(translation: Translation, part: Value) -> None:
    """Raise Unsupported unless Python copies this part of a value, apart from the parts inside it, without loss."""
    if isinstance(part, sym.Untracked):
        if part.kind is not int:
            note_needed(translation, part, Guarantee.COPYABLE)
    elif is_copyable(translation, part):
        return
    elif part is sym.LOGGER:
        raise Unsupported("a logger is copied, which may not be from getLogger")
    elif is_data(part):
        raise Unsupported(f"copying {sym.describe(part)} fails in Python, or loses an attribute")
    else:
        raise unsupported_part(part, "copied")
