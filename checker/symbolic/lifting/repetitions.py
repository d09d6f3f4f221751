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
from .algorithm import CONTROL, DEST, FIXED, ME, STATE, located, place_of
from .protocol import SIGNAL, Handler, MethodRun, Move, Protocol
from .queues import Choices
from .recursion import (
    AS_THEY_ARE,
    FORM,
    PREFIX,
    Recursion,
    Use,
    are_equal,
    has_call,
    results_in,
    sources_of,
    stored_in,
    taken_from,
    turn_of,
)
from .scopes import Once
from .statements import Flow
from .terms import Term
from .values import Many, Outside, Value

AFTERWARDS, BEFOREHAND = "the recursion after a step", "the recursion before a step"
_serial = count()


class _Recurs(Exception):
    """A function calls itself, and the form of its result is not known yet."""


class RecursiveRun(MethodRun):
    """The interpreter for a method that may call recursive functions."""

    def __init__(self, load: str, place: tuple[str, int]) -> None:
        super().__init__(load, place)
        self._active: list[FunctionType] = []
        self._within: Recursion | None = None
        self._inner: dict[Recursion, RecursiveRun] = {}
        self._plain_calls = 0

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`. Raises Unsupported."""
        if not isinstance(function, FunctionType) or function.__name__ not in function.__code__.co_names:
            return super().call(function, args, keywords)
        within = self._within
        if function in self._active:
            if within and within.function is function:
                if keywords or len(args) != len(within.args):
                    raise Outside("a function calls itself with other parameters", "give all arguments by position")
                within.note(args)
                if within.sources:
                    return self._any_result(within, args)
            raise _Recurs(function)
        noted = len(self.obligations), dict(self.choices.made if self.choices else {})
        self._active.append(function)
        try:
            return super().call(function, args, keywords)
        except _Recurs as error:
            if within or keywords or error.args[0] is not function:
                raise Outside("recursive calls are nested, or have keywords", FORM) from None
        finally:
            self._active.pop()
        del self.obligations[noted[0] :]
        if self.choices:
            self.choices.made = noted[1]
        recursion = Recursion(function, args, f"{PREFIX} {next(_serial)}")
        with located(place_of(function)):
            self._inner[recursion] = self._study(recursion)
        return self._any_result(recursion, args)

    def statement(self, node: ast.stmt) -> Flow:
        """Execute one statement. While a recursive function's result is being inferred, its inner call ends a path."""
        try:
            return super().statement(self._with_items(node) if isinstance(node, ast.For) else node)
        except _Recurs as error:
            if not self._within or error.args[0] is not self._within.function:
                raise
            return t.FALSE, []

    def _with_items(self, loop: ast.For) -> ast.For:
        """Evaluate `for x in f(M)` before the loop if the body assigns to M: the call has got its value already."""
        scope, call, assigned = self.scope, loop.iter, set(scopes.assigned([loop]))
        if (
            not isinstance(call, ast.Call)
            or call.keywords
            or not all(type(x) in (ast.Name, ast.Constant) for x in call.args)
        ):
            return loop
        if assigned.isdisjoint(scopes.mentioned(*call.args)) or assigned & {
            *scope.captured,
            *scopes.mentioned(call.func),
        }:
            return loop
        owner = call.func.value if isinstance(call.func, ast.Attribute) else call.func
        if not isinstance(owner, ast.Name) or any(scopes.mutable_depth(self.value(x)) for x in (owner, *call.args)):
            return loop
        loop, name = copy(loop), f"<items {next(_serial)}>"
        scope.variables[name], scope.local_names = self.items(self.value(call)), scope.local_names | {name}
        loop.iter = ast.copy_location(ast.Name(name, ast.Load()), call)
        return loop

    def _any_result(self, recursion: Recursion, args: list[Value]) -> Value:
        if recursion.generates:
            return self.once(Many(tuple, (recursion.results(args),)))
        self._plain_calls += 1
        if self.depth or self._plain_calls > 1:
            raise Outside("a recursive function is called in a loop, or in two places", "call it once")
        return recursion.results(args).item

    def _study(self, recursion: Recursion) -> RecursiveRun:
        """Infer the form of the function's result and its iterations; return the interpreter with their obligations."""
        for _ in range(8):
            before, run = dict(recursion.carried), RecursiveRun(self.load, place_of(recursion.function))
            given = dict(zip(before, shapes.generic(recursion.shape, f"{recursion.name} argument").items, strict=True))
            run._within, run.choices = recursion, Choices([ME])
            result = run.call(recursion.function, [given.get(i, x) for i, x in enumerate(recursion.args)], {})
            recursion.generates = isinstance(result, Once)
            results = list(v.branches(run.items(result) if recursion.generates else v.pair(result)))
            if before == recursion.carried and recursion.sources:
                turns = [turn_of(recursion, one) for one in results]
                run.need(t.or_(*(t.exists(b.bound, b.test) for b in turns)), "the function gives a result")
                idle = v.pair(*given.values())
                recursion.turns = [
                    b for b in turns if v.truth(b.item.items[1]) is not t.FALSE or not are_equal(b.item.items[0], idle)
                ]
                return run
            recursion.sources = sources_of(recursion, results, given) if before == recursion.carried else []
        raise Outside("an argument grows deeper with each call", shapes.STORABLE)

    def split(self, handler: Handler, found: Protocol) -> list[tuple[Handler, MethodRun]]:
        """Return the handler without the recursive calls, and a handler with the iterations of each call."""
        parts: list[tuple[Handler, MethodRun]] = [(handler, self)]
        for i, move in enumerate(handler.moves if self._inner else ()):
            if has_call(move.packets):
                use = Use(move.bound, move.guard, move.packets)
                shape = shapes.join(found.state, shapes.shape_of(move.state, FIXED))
                parts.append(self._turns(use, move, shape))
                handler.moves[i] = move = Move(
                    use.bound, use.guard, *map(use.skipped, (move.state, use.packets, move.delivered))
                )
            if results_in(move.guard, move.state, move.packets, move.delivered):
                raise Outside("the results of a recursive function are used without its signals", AS_THEY_ARE)
        for _, run in parts if self._inner else ():
            if results_in(*_heads(run), *(one.formula for one in run.obligations)):
                raise Outside("the code after a recursive call may raise an error", AS_THEY_ARE)
        return parts

    def _turns(self, use: Use, move: Move, shape: shapes.Shape) -> tuple[Handler, MethodRun]:
        recursion, inner = use.recursion, self._inner[use.recursion]
        after = {x.symbol: x.value for x in shapes.cells(shape, move.state, STATE, lambda *_: None)}
        name, homes = AFTERWARDS, stored_in(use, move, after)
        readable = {s for s, value in after.items() if value is s(*s.axes)}
        if homes is None:
            name, homes = BEFOREHAND, taken_from(use, move, _heads(self), set(after))
            readable = after.keys() - homes.values()
        run = MethodRun(self.load, inner.place)
        foreign = {x for term in v.terms_of(v.pair(*recursion.args)) for x in term.free} - {ME}
        assert inner.choices and run.choices

        def on_state(term: Term) -> Term:
            outer = any(
                s.name.partition(".")[0] in (STATE, CONTROL, SIGNAL) or s == DEST for s in term.symbols - readable
            )
            if outer or term.free.keys() & foreign:
                raise Outside("the recursive function reads a value that is not in the state", "pass it the new state")
            return t.expand(term, {s: home(*home.axes) for s, home in homes.items()})

        handler = Handler(name, None, inner.place)
        for bound, test, item, _ in recursion.turns:
            values, signals = v.mapped(item, on_state).items
            changes = {homes[s]: value for s, value in recursion.cells(values).items()}
            state = v.mapped(shapes.generic(shape, STATE), lambda term: t.expand(term, changes))  # noqa: B023
            handler.moves.append(Move(bound, on_state(test), state, signals))
        run.obligations = [one._replace(formula=on_state(one.formula)) for one in inner.obligations]
        for key, one in inner.choices.made.items():
            branch = one.branch._replace(test=on_state(one.branch.test))
            run.choices.made[key] = one._replace(formula=on_state(one.formula), branch=branch)
        return handler, run


def _heads(run: MethodRun) -> list[Term]:
    return [one.formula for one in run.choices.made.values()] if run.choices else []
