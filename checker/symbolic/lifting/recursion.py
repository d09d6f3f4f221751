"""Translates a function that calls itself to transmit one signal after another into a step that may repeat at any time.

Such a function returns some of its arguments, changed, and a tuple of signals. The calling method must store these
results unchanged, or else have taken the arguments unchanged from its state. Its step then equals the step without the
call, followed or preceded by some iterations, each of which is the function's work before its inner call. So a proof
about any number of iterations covers the method, provided that the recursion terminates.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from types import FunctionType

from precede.models import Signal

from . import shapes
from . import terms as t
from . import values as v
from .algorithm import PROCESS_CONSTANTS
from .protocol import Move
from .solver import is_valid
from .terms import BOOL, INT, Symbol, Term
from .values import Branch, SymCollection, SymTuple, Unsupported, Value
from .variables import symbols_in

PREFIX = "recursion"
FORM_ADVICE = (
    "return the changed arguments and a tuple of signals, with those of the inner call last; or write a `while` loop"
)
STORE_ADVICE = "store the results of the recursive function as they are, and transmit all its signals"


@dataclass(eq=False)
class Recursion:
    """One outermost call. `carried` has the shapes of the arguments that change, by position.

    The result is a record of type `kind`. `sources` gives for each of its parts the argument that it updates, or the
    type of the sequence of signals. The items of `iterations` are one iteration's changed arguments and signals.
    """

    function: FunctionType
    args: list[Value]
    name: str
    carried: dict[int, shapes.Shape] = field(default_factory=dict)
    kind: type = tuple
    sources: list[int | type] = field(default_factory=list)
    is_generator: bool = False
    iterations: list[Branch] = field(default_factory=list)

    @property
    def shape(self) -> shapes.Fields:
        """The shape of the arguments that change."""
        return shapes.Fields(tuple, tuple(self.carried.values()))

    def record_inner_call(self, args: list[Value]) -> None:
        """Widen `carried` by the arguments of an inner call."""
        for i, (outer, inner) in enumerate(zip(self.args, args, strict=True)):
            if i in self.carried or outer != inner:
                known = self.carried.get(i) or shapes.infer_shape(outer, PROCESS_CONSTANTS)
                self.carried[i] = shapes.join(known, shapes.infer_shape(inner, PROCESS_CONSTANTS))

    def has_result(self, alternative: Term) -> Term:
        """Return the formula "the generator yields a result with the index `alternative`"."""
        return Symbol(f"{self.name} result", (INT,), BOOL)(alternative)

    def has_signal(self, alternative: Term, position: Term) -> Term:
        """Return the formula "this result has a signal at this position"."""
        return Symbol(f"{self.name} result's signals", (INT, INT), BOOL)(alternative, position)

    def result_values(self, alternative: Term) -> SymTuple:
        """Return the changed arguments as they are in this result."""
        return SymTuple(tuple, shapes.arbitrary_value(self.shape, f"{self.name} result", (alternative,)).items)

    def define_cells(self, values: Value, name: str = "argument", *at: Term) -> dict[Symbol, Term]:
        """Define the functions of the changing arguments, or of the results, by these values."""
        return {
            x.symbol: x.value for x in shapes.to_cells(self.shape, values, f"{self.name} {name}", _require_valid, at)
        }

    def arbitrary_results(self, args: list[Value]) -> Branch:
        """Return arbitrary results of a call. Their signals are opaque items that record the arguments."""
        alternative, place = t.fresh(INT) if self.is_generator else t.ZERO, t.fresh(INT)
        signals = Branch(
            (place,),
            self.has_signal(alternative, place),
            SymTuple(object, (self, alternative, *(args[i] for i in self.carried))),
        )
        values = dict(zip(self.carried, self.result_values(alternative).items, strict=True))
        parts = (values[x] if isinstance(x, int) else SymCollection(x, (signals,)) for x in self.sources)
        return Branch((alternative,), self.has_result(alternative), SymTuple(self.kind, tuple(parts)))


def _require_valid(condition: Term, text: str) -> None:
    if not is_valid(condition):
        raise Unsupported(
            f"around a recursive call it is not evident that {text}", "pass numbers, vectors and matrices"
        )


def result_symbols(*values: Value) -> set[Symbol]:
    """Return the functions in these values that stand for the results of a recursive call."""
    return {
        s
        for s in symbols_in(v.tuple_of(*values))
        if s.name.startswith(PREFIX) and s.name.split()[2].startswith("result")
    }


class CallSite:
    """An alternative (`bound`, `guard`) whose packets include the signals of one call; it calls if `called`."""

    def __init__(self, bound: tuple[Term, ...], guard: Term, packets: Value) -> None:
        found = list(v.branches(packets))
        own, *more = (b for b in found if v.is_a(b.item, object))
        self.recursion: Recursion = own.item.items[0]
        self.alternative, self.args = own.item.items[1], v.tuple_of(*own.item.items[2:])
        has = self.recursion.has_signal(self.alternative, own.bound[-1]) if own.bound else None
        self.called = t.and_(*(x for x in t.conjuncts(own.test) if x is not has))
        self.guard = t.and_(*(x for x in t.conjuncts(guard) if x is not self.recursion.has_result(self.alternative)))
        self.bound = tuple(x for x in bound if x is not self.alternative)
        self.packets = SymCollection(tuple, tuple(b for b in found if b is not own))
        is_whole = len(own.bound) == 1 and has in t.conjuncts(own.test) and own.bound[0] not in self.called.free
        if more or not is_whole or result_symbols(self.called, self.guard, self.args):
            raise Unsupported("the step depends on the results of a recursive function in another way", STORE_ADVICE)
        self.unchanged = self.recursion.define_cells(self.args, "result", t.variable("axis0", INT))

    def without_call(self, value: Value) -> Value:
        """Return the value for the case that the call performs no iteration."""
        reads = (read for term in v.terms_of(value) for read in t.find_applications(term, self.unchanged))
        if any(read.args[0] is not self.alternative for read in reads):
            raise Unsupported("several results of a recursive function are combined", STORE_ADVICE)
        return v.map_terms(value, lambda term: t.expand(term, self.unchanged))


def has_call(packets: Value) -> bool:
    """Return whether the signals of a recursive call are among the packets."""
    return any(v.is_a(b.item, object) for b in v.branches(packets))


def are_equal(a: Value, b: Value) -> bool:
    """Return whether two values are provably equal in every state."""
    try:
        return is_valid(v.equal(a, b))
    except Unsupported:
        return False


def infer_sources(recursion: Recursion, results: list[Branch], arguments: dict[int, Value]) -> list[int | type]:
    """Infer what each part of a result is, from the base cases. `extract_iteration` verifies the inference."""
    for result in (b.item for b in results if isinstance(b.item, SymTuple)):
        found: list[int | type] = []
        for part in result.items:
            if v.is_a(part, tuple, list) and all(v.is_a(b.item, Signal) for b in v.branches(part)):
                found.append(part.kind)
            else:
                found += [i for i, x in arguments.items() if i not in found and symbols_in(x) & symbols_in(part)][:1]
        if len(found) == len(result.items) == len(arguments) + 1 and arguments.keys() <= set(found):
            recursion.kind = result.kind
            return found
    raise Unsupported("the result of this recursive function is not understood", FORM_ADVICE)


def extract_iteration(recursion: Recursion, result: Branch) -> Branch:
    """Return the part of a result that precedes the inner call. Raises Unsupported if work follows that call."""
    bound, test, item, _ = result
    wrong = Unsupported(
        "this recursive function changes the result of its inner call, or its results differ in form", FORM_ADVICE
    )
    if not isinstance(item, SymTuple) or (item.kind, len(item.items)) != (recursion.kind, len(recursion.sources)):
        raise wrong
    parts = dict(zip(recursion.sources, item.items, strict=True))
    values = v.tuple_of(*(parts.pop(i) for i in recursion.carried))
    ((kind, signals),) = parts.items()
    if (
        not v.is_a(signals, kind)
        or shapes.join(recursion.shape, shapes.infer_shape(values, PROCESS_CONSTANTS)) != recursion.shape
    ):
        raise wrong
    if has_call(signals):
        site = CallSite(bound, test, signals)
        if not are_equal(
            values, v.merge(site.called, recursion.result_values(site.alternative), site.without_call(values))
        ):
            raise wrong
        bound, test, values, signals = site.bound, site.guard, site.without_call(values), site.packets
    if result_symbols(test, values, signals) or not all(v.is_a(b.item, Signal) for b in v.branches(signals)):
        raise wrong
    return Branch(bound, test, v.tuple_of(values, replace(signals, kind=tuple)))


def stored_in(site: CallSite, move: Move, after: dict[Symbol, Term]) -> dict[Symbol, Symbol] | None:
    """Map each function of the arguments to the state function that stores its result; None if it has other uses."""
    fields: dict[Symbol, Symbol] = {}
    for argument, result in zip(site.recursion.define_cells(site.args), site.unchanged, strict=True):
        readers = [s for s, value in after.items() if result in value.symbols]
        if len(readers) != 1 or readers[0][1:] != argument[1:] or readers[0] in fields.values():
            return None
        fields[argument], value = readers[0], after[readers[0]]
        if not is_valid(
            t.eq(value, t.ite(site.called, result(site.alternative, *argument.axes), site.without_call(value)))
        ):
            return None
    return None if result_symbols(site.packets, move.delivered) else fields


def find_argument_fields(site: CallSite, move: Move, heads: list[Term], state: set[Symbol]) -> dict[Symbol, Symbol]:
    """Map each function of the arguments to the state function that it equals. The move must not read that again."""
    given = site.recursion.define_cells(site.args)
    fields = {s: x.data for s, x in given.items() if x.data in state and x.args == s.axes}
    read = symbols_in(v.tuple_of(site.guard, move.state, site.packets, move.delivered, *heads))
    if site.called is not t.TRUE or len(set(fields.values()) - read) != len(given):
        raise Unsupported("the method changes both the arguments and the results of a recursive function", STORE_ADVICE)
    return fields
