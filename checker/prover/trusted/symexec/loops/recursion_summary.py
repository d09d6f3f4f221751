"""Describes a recursive function by its iterations: the work of one call without its inner call.

    def acknowledge(n, limit):
        if n == limit: return n, ()
        last, signals = acknowledge(n + 1, limit)
        return last, (Signal(..., n), *signals)

Here n is the changing argument, and the result has its final value and the signals. The iteration is: if n != limit,
emit one signal and go on with n + 1. The module `recursion` makes each iteration a step of the transition system.

The inner call is not executed. It returns unknown values, and in place of its signals a *placeholder*: an item that
records the call and its arguments. `CallSite` finds the placeholder again, and takes the call out of a result.

That is sound only if nothing happens after the inner call but handing its result on, which `extract_iteration` checks.
"""

from dataclasses import dataclass, field, replace
from types import FunctionType
from typing import NamedTuple

from precede.models import Signal
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import BOOL, INT, Symbol, Term
from .. import values as sym
from ..encoding import shapes
from ..encoding.cells import definitions_of, to_cells
from ..encoding.shape_inference import infer_shape, join_shapes
from ..errors import Unsupported
from ..translation.model_interface import PROCESS_CONSTANTS
from ..values import Branch, SymCollection, SymTuple, Value
from .loop_variables import symbols_in

ARGUMENT, RESULT = "recursion argument", "recursion result"
"""How the names of the functions begin that stand for the changing arguments of a call, and for its results."""
_PLACEHOLDER = object
"""The `kind` of a placeholder, which no other SymTuple has."""


class ResultForm(NamedTuple):
    """What a recursive function returns. For the example above it is `ResultForm(tuple, [0, None], tuple)`."""

    kind: type
    arguments: list[int | None]
    """For each field, the position of the argument whose final value it is; None for the field with the signals."""
    signals_kind: type
    """The class of the field with the signals: tuple or list."""


class Iteration(NamedTuple):
    """For any values of `bound` that pass the `test`, an iteration may emit `signals` and go on with `arguments`."""

    bound: tuple[Term, ...]
    test: Term
    arguments: Value
    signals: Value


@dataclass(eq=False)
class Recursion:
    """One outermost call of a recursive function, and what has been inferred about it.

    A generator yields several results. They are numbered by a term `alternative`, which is 0 for a plain function.

    Two families of unknown SMT functions belong to the call. Those with the role ARGUMENT stand for the changing
    arguments at any depth of the recursion, and those with the role RESULT for their values when it ends.
    """

    function: FunctionType
    args: list[Value]
    serial: int
    """Tells the functions of this call from those of other calls."""
    carried: dict[int, shapes.Shape] = field(default_factory=dict)
    """The shape of each argument that an inner call changes, by position."""
    form: ResultForm | None = None
    """None until `infer_form` has seen the base cases."""
    is_generator: bool = False
    iterations: list[Iteration] = field(default_factory=list)
    """One for each way through the function that emits a signal or changes an argument."""

    def path(self, role: str) -> str:
        """Return how the names of this call's functions with the role ARGUMENT or RESULT begin."""
        return f"{role}#{self.serial}"

    @property
    def shape(self) -> shapes.Fields:
        """The shape of the arguments that change."""
        return shapes.Fields(tuple, tuple(self.carried.values()))

    def record_inner_call(self, args: list[Value]) -> None:
        """Note in `carried` which arguments an inner call changes, and widen their shapes to cover the new values."""
        for i, (outer, inner) in enumerate(zip(self.args, args, strict=True)):
            if i in self.carried or outer != inner:
                known = self.carried.get(i) or infer_shape(outer, PROCESS_CONSTANTS)
                self.carried[i] = join_shapes(known, infer_shape(inner, PROCESS_CONSTANTS))

    def has_result(self, alternative: Term) -> Term:
        """Return the formula "the generator yields a result with the index `alternative`"."""
        return Symbol(self.path(RESULT), (INT,), BOOL)(alternative)

    def has_signal(self, alternative: Term, position: Term) -> Term:
        """Return the formula "this result has a signal at this position"."""
        return Symbol(f"{self.path(RESULT)}.signals", (INT, INT), BOOL)(alternative, position)

    def result_values(self, alternative: Term) -> SymTuple:
        """Return the changed arguments as they are in this result."""
        return SymTuple(tuple, shapes.arbitrary_value(self.shape, self.path(RESULT), (alternative,)).items)

    def define_arguments(self, values: Value) -> dict[Symbol, Term]:
        """Return the definitions under which the ARGUMENT functions equal `values`, the changing arguments."""
        return definitions_of(to_cells(self.shape, values, self.path(ARGUMENT), _require_valid))

    def define_results(self, values: Value) -> dict[Symbol, Term]:
        """Return the definitions under which the RESULT functions equal `values`, in every alternative."""
        any_alternative = smt.variable("axis0", INT)
        cells = to_cells(self.shape, values, self.path(RESULT), _require_valid, (any_alternative,))
        return definitions_of(cells)

    def arbitrary_results(self, args: list[Value]) -> Branch:
        """Return unknown results for a call with these arguments, as a comprehension over the alternatives.

        For the example of the module, its item is `(RESULT(0), (placeholder for position if has_signal(0, position)))`.
        """
        assert self.form is not None
        alternative = smt.fresh(INT) if self.is_generator else smt.ZERO
        position = smt.fresh(INT)
        # A placeholder is a symbolic tuple, so that a substitution in the step also reaches the call's arguments.
        placeholder = SymTuple(_PLACEHOLDER, (self, alternative, *(args[i] for i in self.carried)))
        signals = Branch((position,), self.has_signal(alternative, position), placeholder)
        values = dict(zip(self.carried, self.result_values(alternative).items, strict=True))
        all_signals = SymCollection(self.form.signals_kind, (signals,))
        parts = tuple(all_signals if i is None else values[i] for i in self.form.arguments)
        return Branch((alternative,), self.has_result(alternative), SymTuple(self.form.kind, parts))


def _require_valid(condition: Term, text: str) -> None:
    """Raise Unsupported unless a side condition holds in every state; it cannot be left to the proof here."""
    if not is_valid(condition):
        raise Unsupported(f"around a recursive call it is not evident that {text}")


def result_symbols(*values: Value) -> set[Symbol]:
    """Return the functions in these values that stand for the results of a recursive call."""
    return {symbol for symbol in symbols_in(sym.tuple_of(*values)) if symbol.role == RESULT}


def _is_placeholder(branch: Branch) -> bool:
    return sym.is_a(branch.item, _PLACEHOLDER)


def has_call(packets: Value) -> bool:
    """Return whether the signals of a recursive call are among the packets."""
    return any(map(_is_placeholder, sym.branches(packets)))


class CallSite:
    """Splits a step that transmits the signals of a recursive call into that call and the rest.

    The arguments describe the whole step: for any values of the variables `bound` that satisfy `guard`, it transmits
    `packets`. The attributes of these names describe the step without the call. Raises Unsupported unless the step
    transmits all signals of one result, and its conditions read no result.
    """

    def __init__(self, bound: tuple[Term, ...], guard: Term, packets: Value) -> None:
        error = Unsupported("the step depends on the results of a recursive function in another way")
        branches = list(sym.branches(packets))
        call, *other_calls = filter(_is_placeholder, branches)
        if other_calls or len(call.bound) != 1:
            raise error
        (position,) = call.bound
        recursion, alternative, *args = call.item.items  # as `Recursion.arbitrary_results` has packed them
        self.recursion: Recursion = recursion
        self.alternative: Term = alternative  # which of the call's results the step uses
        self.args = sym.tuple_of(*args)  # the changing arguments of the call
        # The test of the placeholder is "the call is made, and it has a signal at this position".
        is_signal = self.recursion.has_signal(self.alternative, position)
        self.called = smt.without_conjunct(call.test, is_signal)  # the condition under which the call is made
        self.guard = smt.without_conjunct(guard, self.recursion.has_result(self.alternative))
        self.bound = tuple(x for x in bound if x is not self.alternative)
        self.packets = SymCollection(tuple, tuple(branch for branch in branches if branch is not call))
        # Any other condition on the position would mean that the method filters the signals.
        transmits_all = is_signal in smt.conjuncts(call.test) and position not in self.called.free
        if not transmits_all or result_symbols(self.called, self.guard, self.args):
            raise error
        self.unchanged = self.recursion.define_results(self.args)
        """Defines the results as they are after no iteration."""

    def without_call(self, value: Value) -> Value:
        """Return the value for the case that the call performs no iteration: each result is then its argument."""
        # The first argument of a RESULT function says which alternative is read.
        reads = (read for term in sym.terms_of(value) for read in smt.find_applications(term, self.unchanged))
        alternatives = {alternative for alternative, *_ in (read.args for read in reads)}
        if not alternatives <= {self.alternative}:
            raise Unsupported("several results of a recursive function are combined")
        return sym.map_terms(value, lambda term: smt.expand(term, self.unchanged))


def are_equal(a: Value, b: Value) -> bool:
    """Return whether two values are provably equal in every state."""
    try:
        return is_valid(sym.equal(a, b))
    except Unsupported:
        return False


def _has_only_signals(value: Value) -> bool:
    return all(sym.is_a(branch.item, Signal) for branch in sym.branches(value))


def infer_form(results: list[Branch], arguments: dict[int, Value]) -> ResultForm:
    """Guess the form of the results from the base cases; `extract_iteration` verifies it. Raises Unsupported.

    `arguments` has an arbitrary value for each changing argument, by position.
    """
    for result in results:
        if isinstance(result.item, SymTuple) and (form := _guess_form(result.item, arguments)):
            return form
    raise Unsupported("the result of this recursive function is not understood")


def _guess_form(result: SymTuple, arguments: dict[int, Value]) -> ResultForm | None:
    """Return the form of a result that has one field of signals, and one for each changing argument; else None."""
    positions: list[int | None] = []
    signals_kinds = []
    for part in result.items:
        if sym.is_a(part, tuple, list) and _has_only_signals(part):
            positions.append(None)
            signals_kinds.append(part.kind)
            continue
        # A base case hands its arguments back, so a field is taken for the first unused argument that it mentions.
        mentioned = [i for i, value in arguments.items() if i not in positions and symbols_in(value) & symbols_in(part)]
        if not mentioned:
            return None
        positions.append(mentioned[0])
    if len(signals_kinds) != 1 or not arguments.keys() <= set(positions):
        return None
    return ResultForm(result.kind, positions, signals_kinds[0])


def extract_iteration(recursion: Recursion, result: Branch) -> Iteration:
    """Return the part of a result that precedes the inner call. Raises Unsupported if work follows that call.

    `result` is one result of the function, computed with unknown results for the inner call. In the example of the
    module it is "(n, ()) if n == limit, else (RESULT, (Signal(..., n), placeholder))". Taking the inner call out leaves
    the arguments with which the recursion goes on, n + 1, and the one signal.
    """
    form, shape = recursion.form, recursion.shape
    bound, test, item, _ = result
    assert form is not None
    error = Unsupported("this recursive function changes the result of its inner call, or its results differ in form")
    if not isinstance(item, SymTuple) or item.kind is not form.kind or len(item.items) != len(form.arguments):
        raise error
    # The fields of the result, by the position of their argument; the signals have the key None.
    by_argument = dict(zip(form.arguments, item.items, strict=True))
    values, signals = sym.tuple_of(*(by_argument[i] for i in recursion.carried)), by_argument[None]
    if not sym.is_a(signals, form.signals_kind):
        raise error
    if join_shapes(shape, infer_shape(values, PROCESS_CONSTANTS)) != shape:  # they must fit the arguments' shape
        raise error
    if has_call(signals):
        # Where the inner call is made, the values must be exactly its results. Then take it out.
        site = CallSite(bound, test, signals)
        expected = sym.merge(site.called, recursion.result_values(site.alternative), site.without_call(values))
        if not are_equal(values, expected):
            raise error
        bound, test, values, signals = site.bound, site.guard, site.without_call(values), site.packets
    if result_symbols(test, values, signals) or not _has_only_signals(signals):
        raise error
    return Iteration(bound, test, values, replace(signals, kind=tuple))
