"""The constructors of the special dicts: `dict.fromkeys`, `OrderedDict`, `Counter` and `defaultdict`.

Each gives a symbolic dict. A Counter or a defaultdict also has a `Default`, which describes the value of a missing key:

    Counter()           an empty dict with Default(Counter, 0)
    defaultdict(set)    an empty dict with Default(defaultdict, set)
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..encoding.shape_inference import infer_shape
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..operations.dicts import default_value, to_dict
from ..operations.iteration import EMPTY_TUPLE, iterate, map_items
from ..values import SETS, SymCollection, Value
from ..values.heap import find_sites
from ..values.scopes import BoundMethod, Closure

COUNTER = sym.Default(Counter, smt.ZERO)


def dict_from_keys(evaluator: Evaluator, keys: Value, value: Value = None, /) -> Value:
    """Evaluate `dict.fromkeys(keys, value)`."""
    return to_dict(evaluator, map_items(evaluator, iterate(evaluator, keys), lambda key: sym.tuple_of(key, value)))


def make_ordered_dict(evaluator: Evaluator, source: Value = EMPTY_TUPLE, /) -> SymCollection:
    """Evaluate `OrderedDict(source)` as a plain dict: the order of neither is tracked."""
    evaluator.translation.look_alikes.add(OrderedDict)
    return to_dict(evaluator, source)


def make_counter(evaluator: Evaluator, source: Value = EMPTY_TUPLE, /) -> SymCollection:
    """Evaluate `Counter(source)`, for a dict or for items that all differ."""
    if not sym.is_a(source := evaluator.unwrap(source), dict):
        if source != EMPTY_TUPLE and not sym.is_a(source, range, *SETS):
            raise Unsupported(f"a Counter is made of {sym.describe(source)}", "count in a `for` loop")
        source = dict_from_keys(evaluator, source, smt.ONE)
    return sym.with_default(to_dict(evaluator, source), COUNTER)


def make_defaultdict(evaluator: Evaluator, factory: Value, source: Value = EMPTY_TUPLE, /) -> SymCollection:
    """Evaluate `defaultdict(factory, source)`. The factory must give a constant that is empty or all zero."""
    value = evaluator.call(factory, [], {})
    is_steady = not isinstance(factory, Closure) or factory.reads_only_parameters()
    # Guess the `Default` from one result of the factory. The checks below refuse the call if the guess is wrong.
    if isinstance(value, Term):
        default = sym.Default(defaultdict, value if value in (smt.ZERO, smt.FALSE) else smt.ZERO)
    elif sym.is_vector(value) or sym.is_padded(value):
        default = sym.Default(defaultdict, sym.PerProcess(value.kind, value.padded))
    else:
        default = sym.Default(defaultdict, getattr(value, "default", None) or getattr(value, "kind", tuple))
    # The factory must return a new object each time, and the same value as `default` describes.
    is_new = not any(x.serial < evaluator.heap.barrier for x in find_sites(value))
    is_zero = sym.terms_of(value) == sym.terms_of(default_value(default))
    is_known = isinstance(value, Term) or sym.is_a(value, dict, *sym.SEQUENCES, *SETS)
    is_steady = is_steady and not isinstance(factory, BoundMethod)
    if not (
        is_steady and is_new and is_known and is_zero and infer_shape(value) == infer_shape(default_value(default))
    ):
        raise Unsupported("the default of a defaultdict is not 0 or empty", "use a dict, and .get(key, default)")
    return sym.with_default(to_dict(evaluator, source), default)
