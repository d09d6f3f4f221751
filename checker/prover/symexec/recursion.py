"""Translates a recursive function that emits signals (control messages) as a step that may repeat at any time.

    def acknowledge(n, limit):
        if n == limit: return n, ()
        last, signals = acknowledge(n + 1, limit)
        return last, (Signal(..., n), *signals)

One *iteration* is the work of a call without its inner call: here, emit one signal and increase n. If the calling
method stores `last` unchanged, its step equals the step without the call, followed by some iterations on that field of
the state. If it instead took n unchanged from the state, the iterations come before the step. Either way a proof about
any number of iterations covers the method, provided that the recursion terminates.
"""

from __future__ import annotations

import ast
from copy import copy
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from types import FunctionType

from precede.models import Signal
from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import BOOL, DEST, INT, Symbol, Term
from . import scopes, shapes
from . import values as sym
from .algorithm import CONTROL, ME, PROCESS_CONSTANTS, STATE, locate_errors, source_location
from .heap import find_sites
from .item_order import HeadChoices
from .loop_variables import symbols_in
from .protocol import SIGNAL, Handler, MethodInterpreter, Move, SymbolicProtocol
from .scopes import OneShotIterator
from .statements import Flow
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

PREFIX = "recursion"
FORM_ADVICE = (
    "return the changed arguments and a tuple of signals, with those of the inner call last; or write a `while` loop"
)
STORE_ADVICE = "store the results of the recursive function as they are, and transmit all its signals"


@dataclass(eq=False)
class Recursion:
    """One outermost call of a recursive function, and what has been inferred about it."""

    function: FunctionType
    args: list[Value]
    name: str
    carried: dict[int, shapes.Shape] = field(default_factory=dict)
    """The shape (inferred type) of each argument that an inner call changes, by position."""
    kind: type = tuple  # the class of the result
    sources: list[int | type] = field(default_factory=list)
    """For each field of the result, the argument that it updates, or the class of the signals: [0, tuple] above."""
    is_generator: bool = False  # a generator yields several results, numbered by `alternative`
    iterations: list[Branch] = field(default_factory=list)
    """The ways to make one iteration. Each item is a pair: the changed arguments, and the signals."""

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
        cells = shapes.to_cells(self.shape, values, f"{self.name} {name}", _require_valid, at)
        return {x.symbol: x.value for x in cells}

    def arbitrary_results(self, args: list[Value]) -> Branch:
        """Return unknown results for a call. Its signals are placeholders, by which `CallSite` finds the call again."""
        alternative, place = smt.fresh(INT) if self.is_generator else smt.ZERO, smt.fresh(INT)
        item = SymTuple(object, (self, alternative, *(args[i] for i in self.carried)))
        signals = Branch((place,), self.has_signal(alternative, place), item)
        values = dict(zip(self.carried, self.result_values(alternative).items, strict=True))
        parts = (values[x] if isinstance(x, int) else SymCollection(x, (signals,)) for x in self.sources)
        return Branch((alternative,), self.has_result(alternative), SymTuple(self.kind, tuple(parts)))


def _require_valid(condition: Term, text: str) -> None:
    if not is_valid(condition):
        what = f"around a recursive call it is not evident that {text}"
        raise Unsupported(what, "pass numbers, vectors and matrices")


def result_symbols(*values: Value) -> set[Symbol]:
    """Return the functions in these values that stand for the results of a recursive call."""
    symbols = symbols_in(sym.tuple_of(*values))
    return {s for s in symbols if s.name.startswith(PREFIX) and s.name.split()[2].startswith("result")}


class CallSite:
    """Splits a step (`bound`, `guard`, `packets`) that transmits a recursive call's signals into that call and the
    rest. `called` says when the call is made; the attributes `bound`, `guard` and `packets` describe the rest."""

    def __init__(self, bound: tuple[Term, ...], guard: Term, packets: Value) -> None:
        found = list(sym.branches(packets))
        call, *others = (b for b in found if sym.is_a(b.item, object))
        self.recursion: Recursion = call.item.items[0]
        self.alternative, self.args = call.item.items[1], sym.tuple_of(*call.item.items[2:])
        marker = self.recursion.has_signal(self.alternative, call.bound[-1]) if call.bound else None
        self.called = smt.and_(*(x for x in smt.conjuncts(call.test) if x is not marker))
        has_result = self.recursion.has_result(self.alternative)
        self.guard = smt.and_(*(x for x in smt.conjuncts(guard) if x is not has_result))
        self.bound = tuple(x for x in bound if x is not self.alternative)
        self.packets = SymCollection(tuple, tuple(b for b in found if b is not call))
        is_whole = len(call.bound) == 1 and marker in smt.conjuncts(call.test) and call.bound[0] not in self.called.free
        if others or not is_whole or result_symbols(self.called, self.guard, self.args):
            raise Unsupported("the step depends on the results of a recursive function in another way", STORE_ADVICE)
        self.unchanged = self.recursion.define_cells(self.args, "result", smt.variable("axis0", INT))

    def without_call(self, value: Value) -> Value:
        """Return the value for the case that the call performs no iteration."""
        reads = (read for term in sym.terms_of(value) for read in smt.find_applications(term, self.unchanged))
        if any(read.args[0] is not self.alternative for read in reads):
            raise Unsupported("several results of a recursive function are combined", STORE_ADVICE)
        return sym.map_terms(value, lambda term: smt.expand(term, self.unchanged))


def has_call(packets: Value) -> bool:
    """Return whether the signals of a recursive call are among the packets."""
    return any(sym.is_a(b.item, object) for b in sym.branches(packets))


def are_equal(a: Value, b: Value) -> bool:
    """Return whether two values are provably equal in every state."""
    try:
        return is_valid(sym.equal(a, b))
    except Unsupported:
        return False


def _is_idle(iteration: Value, arguments: Value) -> bool:
    """Return whether an iteration emits no signal and changes no argument."""
    values, signals = iteration.items
    return sym.to_bool(signals) is smt.FALSE and are_equal(values, arguments)


def infer_sources(recursion: Recursion, results: list[Branch], arguments: dict[int, Value]) -> list[int | type]:
    """Infer what each part of a result is, from the base cases. `extract_iteration` verifies the inference."""
    for result in (b.item for b in results if isinstance(b.item, SymTuple)):
        found: list[int | type] = []
        for part in result.items:
            if sym.is_a(part, tuple, list) and all(sym.is_a(b.item, Signal) for b in sym.branches(part)):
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
    what = "this recursive function changes the result of its inner call, or its results differ in form"
    error = Unsupported(what, FORM_ADVICE)
    if not isinstance(item, SymTuple) or (item.kind, len(item.items)) != (recursion.kind, len(recursion.sources)):
        raise error
    parts = dict(zip(recursion.sources, item.items, strict=True))
    values = sym.tuple_of(*(parts.pop(i) for i in recursion.carried))
    ((kind, signals),) = parts.items()
    shape = recursion.shape
    if not sym.is_a(signals, kind) or shapes.join(shape, shapes.infer_shape(values, PROCESS_CONSTANTS)) != shape:
        raise error
    if has_call(signals):
        site = CallSite(bound, test, signals)
        expected = sym.merge(site.called, recursion.result_values(site.alternative), site.without_call(values))
        if not are_equal(values, expected):
            raise error
        bound, test, values, signals = site.bound, site.guard, site.without_call(values), site.packets
    if result_symbols(test, values, signals) or not all(sym.is_a(b.item, Signal) for b in sym.branches(signals)):
        raise error
    return Branch(bound, test, sym.tuple_of(values, replace(signals, kind=tuple)))


def find_result_fields(site: CallSite, move: Move, after: dict[Symbol, Term]) -> dict[Symbol, Symbol] | None:
    """Map each function of the arguments to the state function that stores its result; None if it has other uses."""
    fields: dict[Symbol, Symbol] = {}
    for argument, result in zip(site.recursion.define_cells(site.args), site.unchanged, strict=True):
        readers = [s for s, value in after.items() if result in value.symbols]
        if len(readers) != 1 or readers[0][1:] != argument[1:] or readers[0] in fields.values():
            return None
        fields[argument], value = readers[0], after[readers[0]]
        expected = smt.ite(site.called, result(site.alternative, *argument.axes), site.without_call(value))
        if not is_valid(smt.eq(value, expected)):
            return None
    return None if result_symbols(site.packets, move.delivered) else fields


def find_argument_fields(site: CallSite, move: Move, heads: list[Term], state: set[Symbol]) -> dict[Symbol, Symbol]:
    """Map each function of the arguments to the state function that it equals. The move must not read that again."""
    given = site.recursion.define_cells(site.args)
    fields = {s: x.data for s, x in given.items() if x.data in state and x.args == s.axes}
    read = symbols_in(sym.tuple_of(site.guard, move.state, site.packets, move.delivered, *heads))
    if site.called is not smt.TRUE or len(set(fields.values()) - read) != len(given):
        raise Unsupported("the method changes both the arguments and the results of a recursive function", STORE_ADVICE)
    return fields


RECURSION_AFTER, RECURSION_BEFORE = "the recursion after a step", "the recursion before a step"
_serial = count()


class _RecursionDetected(Exception):
    """A function calls itself, and the form of its result is not known yet."""


class RecursionInterpreter(MethodInterpreter):
    """The interpreter for a method that may call recursive functions."""

    def __init__(self, load: str, location: tuple[str, int]) -> None:
        super().__init__(load, location)
        self._active: list[FunctionType] = []
        self._current_recursion: Recursion | None = None
        self._inner: dict[Recursion, RecursionInterpreter] = {}
        self._plain_calls = 0

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`. Raises Unsupported."""
        if not isinstance(function, FunctionType) or function.__name__ not in function.__code__.co_names:
            return super().call(function, args, keywords)
        current = self._current_recursion
        if function in self._active:
            if current and current.function is function:
                if keywords or len(args) != len(current.args):
                    raise Unsupported("a function calls itself with other parameters", "give all arguments by position")
                current.record_inner_call(args)
                if current.sources:
                    return self._arbitrary_result(current, args)
            raise _RecursionDetected(function)
        writes, sites = len(self.heap.writes), self.heap.count
        saved = len(self.obligations), dict(self.choices.made if self.choices else {})
        self._active.append(function)
        try:
            return super().call(function, args, keywords)
        except _RecursionDetected as error:
            if current or keywords or error.args[0] is not function:
                raise Unsupported("recursive calls are nested, or have keywords", FORM_ADVICE) from None
        finally:
            self._active.pop()
        if self.heap.written_since(writes, sites) or find_sites(*args):
            raise Unsupported("a recursive function gets or changes a mutable object", "pass tuples, or use a loop")
        del self.obligations[saved[0] :]
        if self.choices:
            self.choices.made = saved[1]
        recursion = Recursion(function, args, f"{PREFIX} {next(_serial)}")
        with locate_errors(source_location(function)):
            self._inner[recursion] = self._analyse(recursion)
        return self._arbitrary_result(recursion, args)

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement. While a recursive function's result is being inferred, its inner call ends a path."""
        try:
            return super().execute(self._hoist_iterable(node) if isinstance(node, ast.For) else node)
        except _RecursionDetected as error:
            if not self._current_recursion or error.args[0] is not self._current_recursion.function:
                raise
            return smt.FALSE, []

    def _hoist_iterable(self, loop: ast.For) -> ast.For:
        """Evaluate `for x in f(M)` before the loop if the body assigns to M: the call has got its value already."""
        scope, call, assigned = self.scope, loop.iter, set(scopes.assigned_names([loop]))
        simple = (ast.Name, ast.Constant)
        if not isinstance(call, ast.Call) or call.keywords or not all(type(x) in simple for x in call.args):
            return loop
        read_later = {*scope.captured, *scopes.mentioned_names(call.func)}
        if assigned.isdisjoint(scopes.mentioned_names(*call.args)) or assigned & read_later:
            return loop
        owner = call.func.value if isinstance(call.func, ast.Attribute) else call.func
        if not isinstance(owner, ast.Name) or any(scopes.mutable_depth(self.evaluate(x)) for x in (owner, *call.args)):
            return loop
        loop, name = copy(loop), f"<items {next(_serial)}>"
        scope.variables[name], scope.local_names = self.iterate(self.evaluate(call)), scope.local_names | {name}
        loop.iter = ast.copy_location(ast.Name(name, ast.Load()), call)
        return loop

    def _arbitrary_result(self, recursion: Recursion, args: list[Value]) -> Value:
        """Return unknown values that stand for the result of a recursive call, which is not executed."""
        if recursion.is_generator:
            return self.make_iterator(SymCollection(tuple, (recursion.arbitrary_results(args),)))
        self._plain_calls += 1
        if self.depth or self._plain_calls > 1:
            raise Unsupported("a recursive function is called in a loop, or in two places", "call it once")
        return recursion.arbitrary_results(args).item

    def _analyse(self, recursion: Recursion) -> RecursionInterpreter:
        """Infer the form of the function's result and its iterations; return the interpreter with their obligations."""
        for _ in range(8):
            before, run = dict(recursion.carried), RecursionInterpreter(self.load, source_location(recursion.function))
            arguments = shapes.arbitrary_value(recursion.shape, f"{recursion.name} argument").items
            by_index = dict(zip(before, arguments, strict=True))
            run._current_recursion, run.choices = recursion, HeadChoices([ME])
            result = run.call(recursion.function, [by_index.get(i, x) for i, x in enumerate(recursion.args)], {})
            recursion.is_generator = isinstance(result, OneShotIterator)
            results = list(sym.branches(run.iterate(result) if recursion.is_generator else sym.tuple_of(result)))
            if before == recursion.carried and recursion.sources:
                iterations = [extract_iteration(recursion, one) for one in results]
                run.require(smt.or_(*(smt.exists(b.bound, b.test) for b in iterations)), "the function gives a result")
                idle = sym.tuple_of(*by_index.values())
                recursion.iterations = [b for b in iterations if not _is_idle(b.item, idle)]
                return run
            recursion.sources = infer_sources(recursion, results, by_index) if before == recursion.carried else []
        raise Unsupported("an argument grows deeper with each call", shapes.STORABLE_ADVICE)

    def split(self, handler: Handler, protocol: SymbolicProtocol) -> list[tuple[Handler, MethodInterpreter]]:
        """Return the handler without the recursive calls, and a handler with the iterations of each call."""
        parts: list[tuple[Handler, MethodInterpreter]] = [(handler, self)]
        for i, move in enumerate(handler.moves if self._inner else ()):
            if has_call(move.packets):
                site = CallSite(move.bound, move.guard, move.packets)
                shape = shapes.join(protocol.state, shapes.infer_shape(move.state, PROCESS_CONSTANTS))
                parts.append(self._build_iteration_handler(site, move, shape))
                effects = map(site.without_call, (move.state, site.packets, move.delivered))
                handler.moves[i] = move = Move(site.bound, site.guard, *effects)
            if result_symbols(move.guard, move.state, move.packets, move.delivered):
                raise Unsupported("the results of a recursive function are used without its signals", STORE_ADVICE)
        for _, run in parts if self._inner else ():
            if result_symbols(*_head_constraints(run), *(one.formula for one in run.obligations)):
                raise Unsupported("the code after a recursive call may raise an error", STORE_ADVICE)
        return parts

    def _build_iteration_handler(
        self, site: CallSite, move: Move, shape: shapes.Shape
    ) -> tuple[Handler, MethodInterpreter]:
        """Build the handler with one move per iteration, with the function's arguments replaced by state fields."""
        recursion, inner = site.recursion, self._inner[site.recursion]
        after = {x.symbol: x.value for x in shapes.to_cells(shape, move.state, STATE, lambda *_: None)}
        name, fields = RECURSION_AFTER, find_result_fields(site, move, after)
        readable = {s for s, value in after.items() if value is s(*s.axes)}
        if fields is None:
            name, fields = RECURSION_BEFORE, find_argument_fields(site, move, _head_constraints(self), set(after))
            readable = after.keys() - fields.values()
        run = MethodInterpreter(self.load, inner.location)
        foreign = {x for term in sym.terms_of(sym.tuple_of(*recursion.args)) for x in term.free} - {ME}
        assert inner.choices and run.choices

        def on_state(term: Term) -> Term:
            unreadable = term.symbols - readable
            outer = any(s.name.partition(".")[0] in (STATE, CONTROL, SIGNAL) or s == DEST for s in unreadable)
            if outer or term.free.keys() & foreign:
                what = "the recursive function reads a value that is not in the state"
                raise Unsupported(what, "pass it the new state")
            return smt.expand(term, {s: home(*home.axes) for s, home in fields.items()})

        handler = Handler(name, None, inner.location)
        for bound, test, item, _ in recursion.iterations:
            values, signals = sym.map_terms(item, on_state).items
            changes = {fields[s]: value for s, value in recursion.define_cells(values).items()}
            state = sym.map_terms(shapes.arbitrary_value(shape, STATE), partial(smt.expand, definitions=changes))
            handler.moves.append(Move(bound, on_state(test), state, signals))
        run.obligations = [one._replace(formula=on_state(one.formula)) for one in inner.obligations]
        for key, one in inner.choices.made.items():
            branch = one.branch._replace(test=on_state(one.branch.test))
            run.choices.made[key] = one._replace(formula=on_state(one.formula), branch=branch)
        return handler, run


def _head_constraints(run: MethodInterpreter) -> list[Term]:
    return [one.formula for one in run.choices.made.values()] if run.choices else []
