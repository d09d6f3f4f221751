"""The prover's symbolic versions of `range`, `fromkeys`, `frozendict`, `OrderedDict`, `Counter` and `defaultdict`.

Where the numbers of a range are evidently those of the processes, up to a constant, its bound variable is a process, as
in the vectors that the numbers will index. A Counter or a defaultdict has a `Default`, which describes a missing key.

    range(start, stop)              x for x if start <= x < stop
    range(1, n + 1), range(n)       the vector of RANK(p), and that of RANK(p) - 1
    range(n + 1)                    a padded vector: 0, and then RANK(p)
    range(2, n + 1)                 the tail of a vector: RANK(p) for p if 2 <= RANK(p)
    defaultdict(set)                an empty dict with Default(defaultdict, set)
    defaultdict(lambda: [0] * n)    an empty dict with Default(defaultdict, PerProcess(list, is_padded=False))
"""

from collections import Counter, OrderedDict, defaultdict
from types import GenericAlias
from typing import get_args

from ...smt import terms as smt
from ...smt.terms import Term
from .. import magnitudes
from .. import values as sym
from ..encoding.shape_inference import infer_shape
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..operations.dicts import default_value, to_dict
from ..operations.iteration import EMPTY_TUPLE, iterate, map_items
from ..values import MISSING, SETS, Branch, SymCollection, Value
from ..values.fixed_size import lift_stop
from ..values.scopes import BoundMethod, Closure
from ..values.sites import find_sites


def dict_from_keys(evaluator: Evaluator, keys: Value, value: Value = None, /) -> Value:
    """Evaluate `dict.fromkeys(keys, value)`."""
    return to_dict(evaluator, map_items(evaluator, iterate(evaluator, keys), lambda key: sym.tuple_of(key, value)))


def make_ordered_dict(evaluator: Evaluator, source: Value = EMPTY_TUPLE, /) -> SymCollection:
    """Evaluate `OrderedDict(source)` as a plain dict: the order of neither is tracked."""
    # From now on `==` on dicts is refused, since it would compare the order of two OrderedDicts.
    evaluator.translation.look_alikes.add(OrderedDict)
    return to_dict(evaluator, source)


def make_frozen_dict(evaluator: Evaluator, source: Value = EMPTY_TUPLE, /) -> SymCollection:
    """Evaluate `frozendict(source)`."""
    return sym.with_default(to_dict(evaluator, source), sym.FROZEN)


def frozen_dict_from_keys(evaluator: Evaluator, keys: Value, value: Value = None, /) -> Value:
    """Evaluate `frozendict.fromkeys(keys, value)`."""
    return make_frozen_dict(evaluator, dict_from_keys(evaluator, keys, value))


def make_counter(evaluator: Evaluator, source: Value = EMPTY_TUPLE, /) -> SymCollection:
    """Evaluate `Counter(source)`, for a dict or for items that all differ."""
    if not sym.is_a(source := evaluator.unwrap(source), dict):
        if source != EMPTY_TUPLE and not sym.is_a(source, range, *SETS):
            raise Unsupported(f"a Counter is made of {sym.describe(source)}")
        source = dict_from_keys(evaluator, source, smt.ONE)
    return sym.with_default(to_dict(evaluator, source), sym.Default(Counter, smt.ZERO))


def _names_only_classes(alias: object) -> bool:
    """Return whether a type such as `dict[int, list[int]]` has no object in it, which formatting would show."""
    if arguments := get_args(alias):
        return all(map(_names_only_classes, arguments))
    return isinstance(alias, type) or alias is ... or type(alias) is str


def make_defaultdict(evaluator: Evaluator, factory: Value, source: Value = EMPTY_TUPLE, /) -> SymCollection:
    """Evaluate `defaultdict(factory, source)`. The factory must give a constant that is empty or all zero.

    Python calls the factory for each missing key. Here it is called once, and a `Default` takes its place afterwards.
    """
    if type(factory) is GenericAlias and not _names_only_classes(factory):
        raise Unsupported("the factory of a defaultdict is a type with an object in it")
    value = evaluator.call(factory, [], {})
    default = _guess_default(value)

    # Later calls must give the same: a lambda may read no variable that changes, and a method could read its object.
    is_constant = not isinstance(factory, Closure) or factory.reads_only_parameters()
    is_constant = is_constant and not isinstance(factory, BoundMethod)
    # Each call must give a new object. Those from before this call are frozen, as in any call of a built-in function.
    is_new = not any(site.serial < evaluator.heap.freeze.below for site in find_sites(value))
    # The guess must describe the value exactly: with the same SMT terms, and with the same type (shape).
    has_same_terms = sym.terms_of(value) == sym.terms_of(default_value(default))
    is_supported = isinstance(value, Term) or sym.is_a(value, dict, *sym.SEQUENCES, *SETS)
    fits = is_constant and is_new and is_supported and has_same_terms
    if not fits or infer_shape(value) != infer_shape(default_value(default)):
        raise Unsupported("the default of a defaultdict is not 0 or empty")
    return sym.with_default(to_dict(evaluator, source), default)


def _guess_default(value: Value) -> sym.Default:
    """Return the `Default` that describes one result of a factory, if any does. The caller checks that."""
    if isinstance(value, Term):
        return sym.Default(defaultdict, value if value in (smt.ZERO, smt.FALSE) else smt.ZERO)
    if sym.is_vector(value) or sym.is_padded(value):
        return sym.Default(defaultdict, sym.PerProcess(value.kind, value.padded))
    # A nested Counter or defaultdict is described by its own Default, and another collection by its class (`kind`).
    return sym.Default(defaultdict, getattr(value, "default", None) or getattr(value, "kind", tuple))


def make_range(evaluator: Evaluator, first: Value, second: Value = MISSING, step: Value = smt.ONE, /) -> SymCollection:
    """Evaluate `range`. A descending one loses its order."""
    start, stop = map(sym.to_int, (smt.ZERO, first) if second is MISSING else (first, second))
    # The analysis of how large numbers can get must know that a quantified variable can be as large as these ends.
    evaluator.translation.magnitudes.note_stored(magnitudes.KEYS, start, stop)
    if step is smt.constant(-1):
        ascending = make_range(evaluator, smt.plus(stop, 1), smt.plus(start, 1))
        return SymCollection(range, ascending.branches)
    if step is not smt.ONE:
        raise Unsupported("a range skips numbers")
    lifted = lift_stop(start, stop, evaluator.translation.size)
    return _range_of_processes(start, lifted) or _range_of_integers(start, stop)


def _range_of_processes(start: Term, stop: Term) -> SymCollection | None:
    """Return `range(first, n + offset)` with a process as its variable; None if the range has no such form."""
    base, offset = smt.split_offset(stop)
    if start.op != "const" or base is not smt.PROCESS_COUNT:
        return None
    first = start.data

    def number_of(p: Term) -> Term:
        """Return the item of a process. The last process gets the last number of the range."""
        return smt.plus(smt.RANK(p), offset - 1)

    if first == offset:
        return sym.vector(range, number_of)
    if (first, offset) == (0, 1):
        return sym.pad(start, sym.vector(range, number_of))
    if first > offset and offset in (0, 1):
        p = smt.fresh(smt.PROCESS)
        return _ascending_range(Branch((p,), smt.le(start, number_of(p)), number_of(p)))
    return None


def _range_of_integers(start: Term, stop: Term) -> SymCollection:
    if start is smt.ZERO and stop.op == "ite":
        test, *cases = stop.args
        if cases == [smt.ONE, smt.ZERO]:  # `range(1 if test else 0)` has at most one item, and needs no variable
            return SymCollection(range, (Branch((), test, smt.ZERO),), ordered=True)
    x = smt.fresh(smt.INT)
    return _ascending_range(Branch((x,), smt.and_(smt.le(start, x), smt.lt(x, stop)), x))


def _ascending_range(numbers: Branch) -> SymCollection:
    return SymCollection(range, (numbers,), ascending=True, by_variables=True)
