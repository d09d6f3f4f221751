"""`copy.copy` and `copy.deepcopy` for the symbolic values on which the prover runs a model's code.

A symbolic value is an immutable description of contents. If it stands for a mutable object, it also has `origins`,
which name that object's *site*: the identity under which the evaluator records its changes. A copy has the same
contents without these origins, and so is a new object:

    copy.copy(M)        a new list, whose rows are still those of M
    copy.deepcopy(M)    a new list with new rows

A copy for which that would not be exact raises Unsupported, so that the model is not proved.
"""

from __future__ import annotations

from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import Value
from ..values.heap import Sharing, find_sites, forget_origins
from ..values.preconditions import require_data
from .array_values import map_array
from .dicts import default_value, is_defaultdict
from .untracked import require_shallow


def shallow_copy(evaluator: Evaluator, value: Value, /) -> Value:
    """Evaluate `copy.copy(value)`."""
    if sym.is_array(value):
        # NumPy copies the rows of a matrix too.
        return map_array(value, lambda x: x)
    value = evaluator.unwrap(value)
    require_data(value, "copied")
    # These two classes mark the views of a dict, which Python cannot copy.
    if sym.is_a(value, object, sym.Keys):
        raise Unsupported("the keys, values or items of a dict are copied", "copy the dict")
    # Merely reading a key adds a value, such as an empty list, that the formulas do not record. The copy would share
    # it.
    if is_defaultdict(value) and sym.is_mutable(default_value(value.default)):
        raise Unsupported("a shallow copy of a defaultdict shares its values", "use copy.deepcopy")
    return sym.with_origins(value, ())


def deep_copy(evaluator: Evaluator, value: Value, /) -> Value:
    """Evaluate `copy.deepcopy(value)`. Parts that share an object do so in the copy too."""
    if sym.is_array(value):  # the copy of a view is an array of its own
        return shallow_copy(evaluator, value)
    require_data(value, "copied")
    # `deepcopy` is recursive, so a field that the formulas leave out must not nest deeper with each step.
    require_shallow(evaluator.translation, value)
    # Look for the view of a dict anywhere in the value. Unlike the view of an array, it has immutable contents.
    if any(site.is_view and not sym.is_mutable(*site.initial.values()) for site in find_sites(value)):
        raise Unsupported("the keys, values or items of a dict are copied", "copy the dict")
    _, line = evaluator.location
    name = f"the copy from line {line}"
    # `widen` finds the parts that may be one object, as in `[row] * n`. They are marked as shared in the copy, so that
    # changing them is refused. `overlaps=False` says that the copy shares nothing with the original.
    return evaluator.track(forget_origins(value), Sharing().widen({name: value}, evaluator.path, overlaps=False), name)
