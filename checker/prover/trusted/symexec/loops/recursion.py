"""Translates a recursive function of a model into a step of the prover's transition system that may repeat.

    def receive(self, state, packet):
        ...
        last, signals = acknowledge(state.acknowledged, limit)  # recursive: one signal for each number up to limit
        return Step(State(last, limit), signals, ...)

The depth of the recursion is unbounded, so no single formula describes `receive`. It is therefore cut into two steps:

- `receive` as if the call had returned `state.acknowledged, ()` at once;
- one *iteration*, the work of a call without its inner call: if `state.acknowledged != state.limit`, emit one signal
  and increase `state.acknowledged`.

The real step equals the first, followed by some iterations. So a proof that allows an iteration at any time covers the
method, provided that the recursion terminates.

1. `RecursiveCalls.on_call` meets a function that calls itself, and infers its iterations (see `recursion_summary`).
2. The calling method goes on with unknown results.
3. `RecursiveCalls.split` takes the call out of the step, and adds a handler for the iterations (see `recursion_steps`).
"""

import ast
from copy import copy
from types import FunctionType

from ...smt import terms as smt
from .. import values as sym
from ..encoding import shapes
from ..encoding.shape_inference import infer_shape, join_shapes
from ..errors import Unsupported, locate_errors, source_location
from ..evaluator import Evaluator, Extension, Flow, Proceed
from ..introspection.names import assigned_names, mentioned_names
from ..operations.iteration import iterate, make_iterator
from ..translation.handlers import Handler, Move, SymbolicProtocol
from ..translation.methods import Translated, create_evaluator
from ..translation.model_interface import ME, PROCESS_CONSTANTS
from ..values import SymCollection, Value
from ..values.preconditions import mutable_depth
from ..values.queue_heads import HeadChoices
from ..values.scopes import OneShotIterator
from ..values.sites import find_sites
from . import recursion_summary
from .recursion_steps import build_iteration_handler, head_constraints
from .recursion_summary import ARGUMENT, CallSite, Recursion, are_equal, has_call, infer_form, result_symbols

MAX_ROUNDS = 8
"""How often a function is executed to infer its `Recursion`. Two rounds follow the last that widens an argument."""


class _RecursionDetected(Exception):
    """The `function` calls itself, and the form of its result is not known yet."""

    def __init__(self, function: FunctionType) -> None:
        super().__init__()
        self.function = function


class RecursiveCalls(Extension):
    """Extends the evaluator of a method that may call recursive functions.

    It has two uses. One instance serves the method. For each recursive call that it meets, `_analyse` creates further
    instances, which execute the function alone and have `_current_recursion` set.
    """

    def __init__(self, protocol: SymbolicProtocol) -> None:
        self.protocol = protocol
        self._active: list[FunctionType] = []  # the running functions that mention their own names
        self._current_recursion: Recursion | None = None  # set if this instance runs a function for `_analyse`
        self._inner: dict[Recursion, Evaluator] = {}  # the evaluator that has analysed each call
        self._plain_calls = 0  # the calls of recursive functions that are no generators

    def on_call(self, proceed: Proceed[Value], function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`. Raises Unsupported.

        A function that mentions its own name is first tried as an ordinary call, since the name may be that of an
        attribute, or in a branch that is not reached. If it does call itself, `_call_inner` aborts that attempt.
        """
        mentions_itself = isinstance(function, FunctionType) and function.__name__ in function.__code__.co_names
        if not mentions_itself:
            return proceed(function, args, keywords)
        if function in self._active:
            return self._call_inner(function, args, keywords)
        # Note what is needed to check and undo the attempt.
        heap = self.evaluator.heap  # a Checkpoint needs a scope, which the outermost call does not have yet
        first_write, first_site, first_obligation = len(heap.writes), heap.next_serial, len(self.evaluator.obligations)
        chosen_heads = dict(self.evaluator.head_choices.made) if self.evaluator.head_choices else {}
        self._active.append(function)
        try:
            return proceed(function, args, keywords)
        except _RecursionDetected as detected:
            if self._current_recursion or keywords or detected.function is not function:
                raise Unsupported("recursive calls are nested, or have keywords") from None
        finally:
            self._active.pop()
        # The function does call itself. Analyse it, and go on with an unknown result.
        if heap.written_since(first_write, first_site) or find_sites(*args):
            raise Unsupported("a recursive function gets or changes a mutable object")
        del self.evaluator.obligations[first_obligation:]  # the attempt must leave no trace
        if self.evaluator.head_choices:
            self.evaluator.head_choices.made = chosen_heads
        recursion = Recursion(function, args, self.evaluator.translation.next_serial("recursion"))
        with locate_errors(source_location(function)):
            self._inner[recursion] = self._analyse(recursion)
        return self._arbitrary_result(recursion, args)

    def _call_inner(self, function: FunctionType, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate the call of a function by itself. Raises _RecursionDetected until its result has a known form."""
        recursion = self._current_recursion
        if recursion and recursion.function is function:
            if keywords or len(args) != len(recursion.args):
                raise Unsupported("a function calls itself with other parameters")
            recursion.record_inner_call(args)
            if recursion.form:
                return self._arbitrary_result(recursion, args)
        raise _RecursionDetected(function)

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute one statement.

        While the form of a result is unknown, an inner call ends its path as if by an error. Only the base cases
        return.
        """
        try:
            return proceed(self._hoist_iterable(node) if isinstance(node, ast.For) else node)
        except _RecursionDetected as detected:
            if not self._current_recursion or detected.function is not self._current_recursion.function:
                raise
            return Flow(smt.FALSE, [])

    def _hoist_iterable(self, loop: ast.For) -> ast.For:
        """Rewrite `for x in f(M): M = ...` as `items = f(M); for x in items: M = ...`; leave other loops as they are.

        The first form would be refused, as a loop that changes what it iterates over. But `f` has got M already.
        """
        scope, call = self.evaluator.scope, loop.iter
        assigned = set(assigned_names([loop]))
        if not self._should_hoist(call, assigned):
            return loop
        # Keep the items in a hidden variable, and let a copy of the loop go through that.
        loop, name = copy(loop), f"<items {self.evaluator.translation.next_serial('recursion')}>"
        scope.variables[name] = iterate(self.evaluator, self.evaluator.evaluate(call))
        scope.local_names |= {name}
        loop.iter = ast.copy_location(ast.Name(name, ast.Load()), call)
        return loop

    def _should_hoist(self, call: ast.expr, assigned: set[str]) -> bool:
        """Return whether this is a call with an argument that the loop assigns, and the function cannot see that."""
        simple = (ast.Name, ast.Constant)
        if not isinstance(call, ast.Call) or call.keywords or not all(type(x) in simple for x in call.args):
            return False
        # A generator could see the assignment through a closure, which has `captured` the variable.
        read_later = {*self.evaluator.scope.captured, *mentioned_names(call.func)}
        if assigned.isdisjoint(mentioned_names(*call.args)) or assigned & read_later:
            return False
        # It could also see changes in an argument, or in the owner of the method. So these may hold no mutable object.
        owner = call.func.value if isinstance(call.func, ast.Attribute) else call.func
        if not isinstance(owner, ast.Name):
            return False
        return not any(mutable_depth(self.evaluator.evaluate(node)) for node in (owner, *call.args))

    def _arbitrary_result(self, recursion: Recursion, args: list[Value]) -> Value:
        """Return unknown values that stand for the result of a recursive call, which is not executed."""
        if recursion.is_generator:
            return make_iterator(self.evaluator, SymCollection(tuple, (recursion.arbitrary_results(args),)))
        self._plain_calls += 1
        if self.evaluator.is_in_loop or self._plain_calls > 1:
            raise Unsupported("a recursive function is called in a loop, or in two places")
        return recursion.arbitrary_results(args).item

    def _analyse(self, recursion: Recursion) -> Evaluator:
        """Infer the form of the function's result and its iterations; return the evaluator with their obligations.

        Each round executes the function once, on arbitrary values of the arguments that are known to change:

        1. Rounds repeat until the inner calls show no further changing argument, and no wider shape.
        2. That round has returned the base cases only, which give the form of the result.
        3. In the last round inner calls return unknown results of that form, which gives the iterations.
        """
        for _ in range(MAX_ROUNDS):
            known_shapes = dict(recursion.carried)
            arbitrary = shapes.arbitrary_value(recursion.shape, recursion.path(ARGUMENT))
            arguments = dict(zip(known_shapes, arbitrary.items, strict=True))
            analysis = RecursiveCalls(self.protocol)
            evaluator = create_evaluator(self.protocol, source_location(recursion.function), analysis)
            analysis._current_recursion, evaluator.head_choices = recursion, HeadChoices([ME])
            args = [arguments.get(i, given) for i, given in enumerate(recursion.args)]
            value = evaluator.call(recursion.function, args, {})
            recursion.is_generator = isinstance(value, OneShotIterator)
            results = list(sym.branches(iterate(evaluator, value) if recursion.is_generator else sym.tuple_of(value)))
            if recursion.carried != known_shapes:  # an inner call has changed more, so start again
                recursion.form = None
            elif recursion.form is None:
                recursion.form = infer_form(results, arguments)
            else:
                iterations = [recursion_summary.extract_iteration(recursion, result) for result in results]
                has_result = smt.or_(*(smt.exists(iteration.bound, iteration.test) for iteration in iterations))
                evaluator.require(has_result, "the function gives a result")
                for one in iterations:
                    if sym.to_bool(one.signals) is not smt.FALSE or not are_equal(one.arguments, arbitrary):
                        recursion.iterations.append(one)
                return evaluator
        raise Unsupported("an argument grows deeper with each call")

    def split(self, handler: Handler) -> Translated:
        """Return the handler without the recursive calls, and a handler with the iterations of each call.

        Each comes with the evaluator that has its obligations. Raises Unsupported if an unknown result is left.
        """
        parts = [(handler, self.evaluator)]
        if not self._inner:
            return parts
        for i, move in enumerate(handler.moves):
            if has_call(move.packets):
                site = CallSite(move.bound, move.guard, move.packets)
                shape = join_shapes(self.protocol.state, infer_shape(move.state, PROCESS_CONSTANTS))
                inner = self._inner[site.recursion]
                parts.append(build_iteration_handler(self.protocol, site, move, shape, self.evaluator, inner))
                state, packets, delivered = map(site.without_call, (move.state, site.packets, move.delivered))
                handler.moves[i] = move = Move(site.bound, site.guard, state, packets, delivered)
            if result_symbols(move.guard, move.state, move.packets, move.delivered):
                raise Unsupported("the results of a recursive function are used without its signals")
        for _, evaluator in parts:
            if result_symbols(*head_constraints(evaluator), *(one.formula for one in evaluator.obligations)):
                raise Unsupported("the code after a recursive call may raise an error")
        return parts
