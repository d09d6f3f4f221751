"""A function that calls itself to transmit one signal after another, as a small step that may repeat at any time.

Such a function returns some of its arguments, changed, and a tuple of signals. The method must store these results as
they are, or else have taken the arguments from its state as they are. Its step is then the same as the step without the
call, followed or preceded by some turns of the function. So a proof about any number of turns covers it, provided that
the recursion ends.
"""

from __future__ import annotations

import ast
from copy import copy
from itertools import count
from types import FunctionType

from . import scopes, shapes
from . import terms as t
from . import values as v
from .algorithm import CONTROL, DEST, ME, PROCESS_CONSTANTS, STATE, locate_errors, source_location
from .protocol import SIGNAL, Handler, MethodInterpreter, Move, SymbolicProtocol
from .queues import HeadChoices
from .recursion import (
    FORM_ADVICE,
    PREFIX,
    STORE_ADVICE,
    CallSite,
    Recursion,
    are_equal,
    extract_iteration,
    find_argument_fields,
    has_call,
    infer_sources,
    result_symbols,
    stored_in,
)
from .scopes import OneShotIterator
from .statements import Flow
from .terms import Term
from .values import SymCollection, Unsupported, Value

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
        within = self._current_recursion
        if function in self._active:
            if within and within.function is function:
                if keywords or len(args) != len(within.args):
                    raise Unsupported("a function calls itself with other parameters", "give all arguments by position")
                within.record_inner_call(args)
                if within.sources:
                    return self._arbitrary_result(within, args)
            raise _RecursionDetected(function)
        noted = len(self.obligations), dict(self.choices.made if self.choices else {})
        self._active.append(function)
        try:
            return super().call(function, args, keywords)
        except _RecursionDetected as error:
            if within or keywords or error.args[0] is not function:
                raise Unsupported("recursive calls are nested, or have keywords", FORM_ADVICE) from None
        finally:
            self._active.pop()
        del self.obligations[noted[0] :]
        if self.choices:
            self.choices.made = noted[1]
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
            return t.FALSE, []

    def _hoist_iterable(self, loop: ast.For) -> ast.For:
        """Evaluate `for x in f(M)` before the loop if the body assigns to M: the call has got its value already."""
        scope, call, assigned = self.scope, loop.iter, set(scopes.assigned_names([loop]))
        if (
            not isinstance(call, ast.Call)
            or call.keywords
            or not all(type(x) in (ast.Name, ast.Constant) for x in call.args)
        ):
            return loop
        if assigned.isdisjoint(scopes.mentioned_names(*call.args)) or assigned & {
            *scope.captured,
            *scopes.mentioned_names(call.func),
        }:
            return loop
        owner = call.func.value if isinstance(call.func, ast.Attribute) else call.func
        if not isinstance(owner, ast.Name) or any(scopes.mutable_depth(self.evaluate(x)) for x in (owner, *call.args)):
            return loop
        loop, name = copy(loop), f"<items {next(_serial)}>"
        scope.variables[name], scope.local_names = self.iterate(self.evaluate(call)), scope.local_names | {name}
        loop.iter = ast.copy_location(ast.Name(name, ast.Load()), call)
        return loop

    def _arbitrary_result(self, recursion: Recursion, args: list[Value]) -> Value:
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
            given = dict(
                zip(before, shapes.arbitrary_value(recursion.shape, f"{recursion.name} argument").items, strict=True)
            )
            run._current_recursion, run.choices = recursion, HeadChoices([ME])
            result = run.call(recursion.function, [given.get(i, x) for i, x in enumerate(recursion.args)], {})
            recursion.is_generator = isinstance(result, OneShotIterator)
            results = list(v.branches(run.iterate(result) if recursion.is_generator else v.tuple_of(result)))
            if before == recursion.carried and recursion.sources:
                iterations = [extract_iteration(recursion, one) for one in results]
                run.require(t.or_(*(t.exists(b.bound, b.test) for b in iterations)), "the function gives a result")
                idle = v.tuple_of(*given.values())
                recursion.iterations = [
                    b
                    for b in iterations
                    if v.to_bool(b.item.items[1]) is not t.FALSE or not are_equal(b.item.items[0], idle)
                ]
                return run
            recursion.sources = infer_sources(recursion, results, given) if before == recursion.carried else []
        raise Unsupported("an argument grows deeper with each call", shapes.STORABLE_ADVICE)

    def split(self, handler: Handler, protocol: SymbolicProtocol) -> list[tuple[Handler, MethodInterpreter]]:
        """Return the handler without the recursive calls, and a handler with the iterations of each call."""
        parts: list[tuple[Handler, MethodInterpreter]] = [(handler, self)]
        for i, move in enumerate(handler.moves if self._inner else ()):
            if has_call(move.packets):
                site = CallSite(move.bound, move.guard, move.packets)
                shape = shapes.join(protocol.state, shapes.infer_shape(move.state, PROCESS_CONSTANTS))
                parts.append(self._build_iteration_handler(site, move, shape))
                handler.moves[i] = move = Move(
                    site.bound, site.guard, *map(site.without_call, (move.state, site.packets, move.delivered))
                )
            if result_symbols(move.guard, move.state, move.packets, move.delivered):
                raise Unsupported("the results of a recursive function are used without its signals", STORE_ADVICE)
        for _, run in parts if self._inner else ():
            if result_symbols(*_head_constraints(run), *(one.formula for one in run.obligations)):
                raise Unsupported("the code after a recursive call may raise an error", STORE_ADVICE)
        return parts

    def _build_iteration_handler(
        self, site: CallSite, move: Move, shape: shapes.Shape
    ) -> tuple[Handler, MethodInterpreter]:
        recursion, inner = site.recursion, self._inner[site.recursion]
        after = {x.symbol: x.value for x in shapes.to_cells(shape, move.state, STATE, lambda *_: None)}
        name, fields = RECURSION_AFTER, stored_in(site, move, after)
        readable = {s for s, value in after.items() if value is s(*s.axes)}
        if fields is None:
            name, fields = RECURSION_BEFORE, find_argument_fields(site, move, _head_constraints(self), set(after))
            readable = after.keys() - fields.values()
        run = MethodInterpreter(self.load, inner.location)
        foreign = {x for term in v.terms_of(v.tuple_of(*recursion.args)) for x in term.free} - {ME}
        assert inner.choices and run.choices

        def on_state(term: Term) -> Term:
            outer = any(
                s.name.partition(".")[0] in (STATE, CONTROL, SIGNAL) or s == DEST for s in term.symbols - readable
            )
            if outer or term.free.keys() & foreign:
                raise Unsupported(
                    "the recursive function reads a value that is not in the state", "pass it the new state"
                )
            return t.expand(term, {s: home(*home.axes) for s, home in fields.items()})

        handler = Handler(name, None, inner.location)
        for bound, test, item, _ in recursion.iterations:
            values, signals = v.map_terms(item, on_state).items
            changes = {fields[s]: value for s, value in recursion.define_cells(values).items()}
            state = v.map_terms(shapes.arbitrary_value(shape, STATE), lambda term: t.expand(term, changes))  # noqa: B023
            handler.moves.append(Move(bound, on_state(test), state, signals))
        run.obligations = [one._replace(formula=on_state(one.formula)) for one in inner.obligations]
        for key, one in inner.choices.made.items():
            branch = one.branch._replace(test=on_state(one.branch.test))
            run.choices.made[key] = one._replace(formula=on_state(one.formula), branch=branch)
        return handler, run


def _head_constraints(run: MethodInterpreter) -> list[Term]:
    return [one.formula for one in run.choices.made.values()] if run.choices else []
