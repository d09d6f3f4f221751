"""Translates a recursive function that emits signals (control messages) as a step that may repeat at any time.

    def acknowledge(n, limit):
        if n == limit: return n, ()
        last, signals = acknowledge(n + 1, limit)
        return last, (Signal(..., n), *signals)

    def receive(self, state, packet):
        ...
        last, signals = acknowledge(state.acknowledged, limit)
        return Step(State(last, limit), signals, ...)

The depth of the recursion is unbounded, so no single formula describes `receive`. It is therefore cut into two steps:

- `receive` as if the call had returned `state.acknowledged, ()` at once;
- one *iteration*, the work of a call without its inner call: if `state.acknowledged != state.limit`, emit one signal
  and increase `state.acknowledged`.

The real step equals the first, followed by some iterations. So a proof that allows an iteration at any time covers the
method, provided that the recursion terminates. This needs a field of the state for each argument that changes (n). Here
it is the field in which the method stores the result. If the method changes the result before it stores it, but took
the argument straight from a field, then that field serves, and the iterations come before the step.

The translation has three stages:

1. `RecursionInterpreter.call` meets a function that calls itself, and infers a `Recursion`: which arguments change,
   what the fields of the result are (`ResultForm`), and what one `Iteration` does.
2. The calling method goes on with unknown results. In place of the call's signals, its step gets a *placeholder*, an
   item that records the call and its arguments.
3. `RecursionInterpreter.split` finds the placeholder (`CallSite`), takes the call out of the step, and adds a handler
   for the iterations.

A `Handler` is a translated method, and a `Move` one of its steps (see `protocol`); the process ME takes it. A `Branch`
is a comprehension `item for bound if test`. A *shape* is the inferred type of a value. The value is encoded by SMT
functions (`Symbol`), one for each number, vector or set in it (see `shapes`). A `dict[Symbol, Term]` gives such
functions a definition, which `smt.expand` puts into a formula.
"""

from __future__ import annotations

import ast
from copy import copy
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from types import FunctionType
from typing import NamedTuple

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

ARGUMENT, RESULT = "recursion argument", "recursion result"
"""The roles (`Symbol.role`) of the functions that stand for the changing arguments of a call, and for its results."""
RECURSION_AFTER, RECURSION_BEFORE = "the recursion after a step", "the recursion before a step"
"""The names of the handlers whose moves are iterations."""
MAX_ROUNDS = 8
"""How often a function is executed to infer its `Recursion`. Two rounds follow the last that widens an argument."""
FORM_ADVICE = (
    "return the changed arguments and a tuple of signals, with those of the inner call last; or write a `while` loop"
)
STORE_ADVICE = "store the results of the recursive function as they are, and transmit all its signals"
_serial = count()


class ResultForm(NamedTuple):
    """What a recursive function returns. For the example above it is `ResultForm(tuple, [0, None], tuple)`."""

    kind: type
    arguments: list[int | None]
    """For each field, the position of the argument whose final value it is; None for the field with the signals."""
    signals_kind: type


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
    serial: int = field(default_factory=lambda: next(_serial))
    carried: dict[int, shapes.Shape] = field(default_factory=dict)
    """The shape of each argument that an inner call changes, by position."""
    form: ResultForm | None = None
    """None until `infer_form` has seen the base cases."""
    is_generator: bool = False
    iterations: list[Iteration] = field(default_factory=list)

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
                known = self.carried.get(i) or shapes.infer_shape(outer, PROCESS_CONSTANTS)
                self.carried[i] = shapes.join(known, shapes.infer_shape(inner, PROCESS_CONSTANTS))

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
        return {x.symbol: x.value for x in shapes.to_cells(self.shape, values, self.path(ARGUMENT), _require_valid)}

    def define_results(self, values: Value) -> dict[Symbol, Term]:
        """Return the definitions under which the RESULT functions equal `values`, in every alternative."""
        any_alternative = smt.variable("axis0", INT)
        cells = shapes.to_cells(self.shape, values, self.path(RESULT), _require_valid, (any_alternative,))
        return {x.symbol: x.value for x in cells}

    def arbitrary_results(self, args: list[Value]) -> Branch:
        """Return unknown results for a call. Its signals are placeholders, by which `CallSite` finds the call again."""
        assert self.form is not None
        alternative = smt.fresh(INT) if self.is_generator else smt.ZERO
        position = smt.fresh(INT)
        # A placeholder is a symbolic tuple, so that a substitution in the step also reaches the call's arguments.
        placeholder = SymTuple(object, (self, alternative, *(args[i] for i in self.carried)))
        signals = Branch((position,), self.has_signal(alternative, position), placeholder)
        values = dict(zip(self.carried, self.result_values(alternative).items, strict=True))
        all_signals = SymCollection(self.form.signals_kind, (signals,))
        parts = tuple(all_signals if i is None else values[i] for i in self.form.arguments)
        return Branch((alternative,), self.has_result(alternative), SymTuple(self.form.kind, parts))


def _require_valid(condition: Term, text: str) -> None:
    """Raise Unsupported unless a side condition holds in every state; it cannot be left to the proof here."""
    if not is_valid(condition):
        what = f"around a recursive call it is not evident that {text}"
        raise Unsupported(what, "pass numbers, vectors and matrices")


def result_symbols(*values: Value) -> set[Symbol]:
    """Return the functions in these values that stand for the results of a recursive call."""
    return {symbol for symbol in symbols_in(sym.tuple_of(*values)) if symbol.role == RESULT}


def _is_placeholder(branch: Branch) -> bool:
    """Return whether the branch stands for the signals of a call (see `Recursion.arbitrary_results`)."""
    return sym.is_a(branch.item, object)


def has_call(packets: Value) -> bool:
    """Return whether the signals of a recursive call are among the packets."""
    return any(map(_is_placeholder, sym.branches(packets)))


def _without_conjunct(formula: Term, part: Term) -> Term:
    return smt.and_(*(other for other in smt.conjuncts(formula) if other is not part))


class CallSite:
    """Splits a step that transmits the signals of a recursive call into that call and the rest.

    The call has the changing arguments `args`, and is made if `called` holds; the step uses its result `alternative`.
    The attributes `bound`, `guard` and `packets` describe the step without it. Raises Unsupported unless the step
    transmits all signals of one result, and its conditions read no result.
    """

    def __init__(self, bound: tuple[Term, ...], guard: Term, packets: Value) -> None:
        error = Unsupported("the step depends on the results of a recursive function in another way", STORE_ADVICE)
        branches = list(sym.branches(packets))
        call, *other_calls = filter(_is_placeholder, branches)
        if other_calls or len(call.bound) != 1:
            raise error
        (position,) = call.bound
        recursion, self.alternative, *args = call.item.items  # as `Recursion.arbitrary_results` has packed them
        self.recursion: Recursion = recursion
        self.args = sym.tuple_of(*args)
        # The test of the placeholder is "the call is made, and it has a signal at this position".
        is_signal = self.recursion.has_signal(self.alternative, position)
        self.called = _without_conjunct(call.test, is_signal)
        self.guard = _without_conjunct(guard, self.recursion.has_result(self.alternative))
        self.bound = tuple(x for x in bound if x is not self.alternative)
        self.packets = SymCollection(tuple, tuple(branch for branch in branches if branch is not call))
        # Any other condition on the position would mean that the method filters the signals.
        transmits_all = is_signal in smt.conjuncts(call.test) and position not in self.called.free
        if not transmits_all or result_symbols(self.called, self.guard, self.args):
            raise error
        self.unchanged = self.recursion.define_results(self.args)
        """Defines the results as they are after no iteration."""

    def without_call(self, value: Value) -> Value:
        """Return the value for the case that the call performs no iteration."""
        reads = (read for term in sym.terms_of(value) for read in smt.find_applications(term, self.unchanged))
        alternatives = {alternative for alternative, *_ in (read.args for read in reads)}
        if not alternatives <= {self.alternative}:
            raise Unsupported("several results of a recursive function are combined", STORE_ADVICE)
        return sym.map_terms(value, lambda term: smt.expand(term, self.unchanged))


def are_equal(a: Value, b: Value) -> bool:
    """Return whether two values are provably equal in every state."""
    try:
        return is_valid(sym.equal(a, b))
    except Unsupported:
        return False


def _is_idle(iteration: Iteration, arguments: Value) -> bool:
    """Return whether an iteration emits no signal and changes no argument."""
    return sym.to_bool(iteration.signals) is smt.FALSE and are_equal(iteration.arguments, arguments)


def _has_only_signals(value: Value) -> bool:
    return all(sym.is_a(branch.item, Signal) for branch in sym.branches(value))


def infer_form(results: list[Branch], arguments: dict[int, Value]) -> ResultForm:
    """Guess the form of the results from the base cases; `extract_iteration` verifies it. Raises Unsupported.

    `arguments` has an arbitrary value for each changing argument, by position.
    """
    for result in results:
        if isinstance(result.item, SymTuple) and (form := _guess_form(result.item, arguments)):
            return form
    raise Unsupported("the result of this recursive function is not understood", FORM_ADVICE)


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
    what = "this recursive function changes the result of its inner call, or its results differ in form"
    error = Unsupported(what, FORM_ADVICE)
    if not isinstance(item, SymTuple) or item.kind is not form.kind or len(item.items) != len(form.arguments):
        raise error
    # The fields of the result, by the position of their argument; the signals have the key None.
    by_argument = dict(zip(form.arguments, item.items, strict=True))
    values, signals = sym.tuple_of(*(by_argument[i] for i in recursion.carried)), by_argument[None]
    if not sym.is_a(signals, form.signals_kind):
        raise error
    if shapes.join(shape, shapes.infer_shape(values, PROCESS_CONSTANTS)) != shape:
        raise error
    if has_call(signals):  # the values must be those of the inner call, wherever it is made
        site = CallSite(bound, test, signals)
        expected = sym.merge(site.called, recursion.result_values(site.alternative), site.without_call(values))
        if not are_equal(values, expected):
            raise error
        bound, test, values, signals = site.bound, site.guard, site.without_call(values), site.packets
    if result_symbols(test, values, signals) or not _has_only_signals(signals):
        raise error
    return Iteration(bound, test, values, replace(signals, kind=tuple))


def find_result_fields(site: CallSite, move: Move, after: dict[Symbol, Term]) -> dict[Symbol, Symbol] | None:
    """Find the fields of the state in which the move stores the results of the call, for iterations after the step.

    Returns the function of the state for each ARGUMENT function. Returns None unless each result is stored unchanged,
    in exactly one field of its own, and is used nowhere else. `after` defines the functions of the state after the
    move.
    """
    fields: dict[Symbol, Symbol] = {}
    for argument, result in zip(site.recursion.define_arguments(site.args), site.unchanged, strict=True):
        readers = [symbol for symbol, value in after.items() if result in value.symbols]
        if len(readers) != 1:
            return None
        (stored,) = readers
        # The field must have the type of the argument, and hold no other one.
        if stored.takes != argument.takes or stored.sort != argument.sort or stored in fields.values():
            return None
        expected = smt.ite(site.called, result(site.alternative, *argument.axes), site.without_call(after[stored]))
        if not is_valid(smt.eq(after[stored], expected)):
            return None
        fields[argument] = stored
    return None if result_symbols(site.packets, move.delivered) else fields


def find_argument_fields(site: CallSite, move: Move, heads: list[Term], state: set[Symbol]) -> dict[Symbol, Symbol]:
    """Find the fields of the state from which the call takes its arguments, for iterations before the step.

    Returns the function of the `state` for each ARGUMENT function. Raises Unsupported unless the call is always made,
    and each changing argument is a field of its own. Apart from the call, neither the move nor the formulas that choose
    the first entries of its queues (`heads`) may read these fields: the iterations before it change them.
    """
    given = site.recursion.define_arguments(site.args)
    fields = {
        symbol: value.data for symbol, value in given.items() if value.data in state and value.args == symbol.axes
    }
    read = symbols_in(sym.tuple_of(site.guard, move.state, site.packets, move.delivered, *heads))
    unread_fields = set(fields.values()) - read
    if site.called is not smt.TRUE or len(unread_fields) != len(given):
        raise Unsupported("the method changes both the arguments and the results of a recursive function", STORE_ADVICE)
    return fields


class _RecursionDetected(Exception):
    """The `function` calls itself, and the form of its result is not known yet."""

    def __init__(self, function: FunctionType) -> None:
        super().__init__()
        self.function = function


class RecursionInterpreter(MethodInterpreter):
    """The interpreter for a method that may call recursive functions.

    It has two uses. One instance executes the method. For each recursive call that it meets, `_analyse` creates further
    instances, which execute the function alone and have `_current_recursion` set.
    """

    def __init__(self, load: str, location: tuple[str, int]) -> None:
        super().__init__(load, location)
        self._active: list[FunctionType] = []  # the running functions that mention their own names
        self._current_recursion: Recursion | None = None  # set if this interpreter runs a function for `_analyse`
        self._inner: dict[Recursion, RecursionInterpreter] = {}  # the interpreter that has analysed each call
        self._plain_calls = 0  # the calls of recursive functions that are no generators

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`. Raises Unsupported."""
        mentions_itself = isinstance(function, FunctionType) and function.__name__ in function.__code__.co_names
        if not mentions_itself:
            return super().call(function, args, keywords)
        if function in self._active:
            return self._call_inner(function, args, keywords)
        # Try an ordinary call first: the name may be that of an attribute, or in a branch that is not reached.
        first_write, first_site, first_obligation = len(self.heap.writes), self.heap.count, len(self.obligations)
        chosen_heads = dict(self.choices.made) if self.choices else {}
        self._active.append(function)
        try:
            return super().call(function, args, keywords)
        except _RecursionDetected as detected:
            if self._current_recursion or keywords or detected.function is not function:
                raise Unsupported("recursive calls are nested, or have keywords", FORM_ADVICE) from None
        finally:
            self._active.pop()
        # The function does call itself. Analyse it, and go on with an unknown result.
        if self.heap.written_since(first_write, first_site) or find_sites(*args):
            raise Unsupported("a recursive function gets or changes a mutable object", "pass tuples, or use a loop")
        del self.obligations[first_obligation:]  # the attempt must leave no trace
        if self.choices:
            self.choices.made = chosen_heads
        recursion = Recursion(function, args)
        with locate_errors(source_location(function)):
            self._inner[recursion] = self._analyse(recursion)
        return self._arbitrary_result(recursion, args)

    def _call_inner(self, function: FunctionType, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate the call of a function by itself. Raises _RecursionDetected until its result has a known form."""
        recursion = self._current_recursion
        if recursion and recursion.function is function:
            if keywords or len(args) != len(recursion.args):
                raise Unsupported("a function calls itself with other parameters", "give all arguments by position")
            recursion.record_inner_call(args)
            if recursion.form:
                return self._arbitrary_result(recursion, args)
        raise _RecursionDetected(function)

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement. While the form of a result is unknown, an inner call ends its path, which leaves the
        base cases."""
        try:
            return super().execute(self._hoist_iterable(node) if isinstance(node, ast.For) else node)
        except _RecursionDetected as detected:
            if not self._current_recursion or detected.function is not self._current_recursion.function:
                raise
            return Flow(smt.FALSE, [])

    def _hoist_iterable(self, loop: ast.For) -> ast.For:
        """Evaluate `for x in f(M)` before the loop if the body assigns to M: the call has got its value already."""
        scope, call = self.scope, loop.iter
        assigned = set(scopes.assigned_names([loop]))
        # That is safe only if the function cannot see the assignment: by a closure, or through a mutable object.
        simple = (ast.Name, ast.Constant)
        if not isinstance(call, ast.Call) or call.keywords or not all(type(x) in simple for x in call.args):
            return loop
        read_later = {*scope.captured, *scopes.mentioned_names(call.func)}
        if assigned.isdisjoint(scopes.mentioned_names(*call.args)) or assigned & read_later:
            return loop
        owner = call.func.value if isinstance(call.func, ast.Attribute) else call.func
        if not isinstance(owner, ast.Name) or any(scopes.mutable_depth(self.evaluate(x)) for x in (owner, *call.args)):
            return loop
        # Keep the items in a hidden variable, and let a copy of the loop go through that.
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
        """Infer the form of the function's result and its iterations; return the interpreter with their obligations.

        Each round executes the function once, on arbitrary values of the arguments that are known to change:

        1. Rounds repeat until the inner calls show no further changing argument, and no wider shape.
        2. That round has returned the base cases only, which give the form of the result.
        3. In the last round inner calls return unknown results of that form, which gives the iterations.
        """
        for _ in range(MAX_ROUNDS):
            known_shapes = dict(recursion.carried)
            arbitrary = shapes.arbitrary_value(recursion.shape, recursion.path(ARGUMENT))
            arguments = dict(zip(known_shapes, arbitrary.items, strict=True))
            run = RecursionInterpreter(self.load, source_location(recursion.function))
            results = run._find_results(recursion, arguments)
            if recursion.carried != known_shapes:  # an inner call has changed more, so start again
                recursion.form = None
            elif recursion.form is None:
                recursion.form = infer_form(results, arguments)
            else:
                iterations = [extract_iteration(recursion, result) for result in results]
                has_result = smt.or_(*(smt.exists(one.bound, one.test) for one in iterations))
                run.require(has_result, "the function gives a result")
                recursion.iterations = [one for one in iterations if not _is_idle(one, arbitrary)]
                return run
        raise Unsupported("an argument grows deeper with each call", shapes.STORABLE_ADVICE)

    def _find_results(self, recursion: Recursion, changed: dict[int, Value]) -> list[Branch]:
        """Execute the function, with these values for its changing arguments and without its inner calls."""
        self._current_recursion, self.choices = recursion, HeadChoices([ME])
        result = self.call(recursion.function, [changed.get(i, given) for i, given in enumerate(recursion.args)], {})
        recursion.is_generator = isinstance(result, OneShotIterator)
        return list(sym.branches(self.iterate(result) if recursion.is_generator else sym.tuple_of(result)))

    def split(self, handler: Handler, protocol: SymbolicProtocol) -> list[tuple[Handler, MethodInterpreter]]:
        """Return the handler without the recursive calls, and a handler with the iterations of each call.

        Each comes with the interpreter that has its obligations. Raises Unsupported if an unknown result is left.
        """
        parts: list[tuple[Handler, MethodInterpreter]] = [(handler, self)]
        if not self._inner:
            return parts
        for i, move in enumerate(handler.moves):
            if has_call(move.packets):
                site = CallSite(move.bound, move.guard, move.packets)
                shape = shapes.join(protocol.state, shapes.infer_shape(move.state, PROCESS_CONSTANTS))
                parts.append(self._build_iteration_handler(site, move, shape))
                state, packets, delivered = map(site.without_call, (move.state, site.packets, move.delivered))
                handler.moves[i] = move = Move(site.bound, site.guard, state, packets, delivered)
            if result_symbols(move.guard, move.state, move.packets, move.delivered):
                raise Unsupported("the results of a recursive function are used without its signals", STORE_ADVICE)
        for _, run in parts:
            if result_symbols(*_head_constraints(run), *(one.formula for one in run.obligations)):
                raise Unsupported("the code after a recursive call may raise an error", STORE_ADVICE)
        return parts

    def _build_iteration_handler(
        self, site: CallSite, move: Move, shape: shapes.Shape
    ) -> tuple[Handler, MethodInterpreter]:
        """Build the handler with one move per iteration, with the function's arguments replaced by state fields."""
        recursion, inner = site.recursion, self._inner[site.recursion]
        # The state after the move. Side conditions are dropped here; `translate_protocol` collects them later.
        after = {x.symbol: x.value for x in shapes.to_cells(shape, move.state, STATE, lambda *_: None)}
        if (fields := find_result_fields(site, move, after)) is not None:
            # The function has read the state before the move, so later iterations may read only what that keeps.
            name, readable = RECURSION_AFTER, {s for s, value in after.items() if value is s(*s.axes)}
        else:
            fields = find_argument_fields(site, move, _head_constraints(self), set(after))
            name, readable = RECURSION_BEFORE, after.keys() - fields.values()
        # The variables of the calling step that occur in the arguments, such as the sender of its packet.
        of_caller = {x for term in sym.terms_of(sym.tuple_of(*recursion.args)) for x in term.free} - {ME}
        in_state = partial(_restate_in_state, fields=fields, readable=readable, of_caller=of_caller)

        handler = Handler(name, None, inner.location)
        for iteration in recursion.iterations:
            arguments, signals = (sym.map_terms(part, in_state) for part in (iteration.arguments, iteration.signals))
            changes = {fields[symbol]: value for symbol, value in recursion.define_arguments(arguments).items()}
            state = sym.map_terms(shapes.arbitrary_value(shape, STATE), partial(smt.expand, definitions=changes))
            handler.moves.append(Move(iteration.bound, in_state(iteration.test), state, signals))
        # The obligations of the function, and its choices of queue heads, must speak of the state too.
        run = MethodInterpreter(self.load, inner.location)
        run.obligations = [one._replace(formula=in_state(one.formula)) for one in inner.obligations]
        assert inner.choices and run.choices
        for key, choice in inner.choices.made.items():
            branch = choice.branch._replace(test=in_state(choice.branch.test))
            run.choices.made[key] = choice._replace(formula=in_state(choice.formula), branch=branch)
        return handler, run


def _restate_in_state(term: Term, fields: dict[Symbol, Symbol], readable: set[Symbol], of_caller: set[Term]) -> Term:
    """Replace the arguments in a term of an iteration by the `fields` of the state that hold them.

    An iteration is a step of its own, without a packet or a message. So this raises Unsupported if the term reads
    those, a function of the state that is not `readable`, or one of the variables `of_caller`.
    """
    reads_input = any(symbol.role in (STATE, CONTROL, SIGNAL) or symbol == DEST for symbol in term.symbols - readable)
    if reads_input or not of_caller.isdisjoint(term.free):
        raise Unsupported("the recursive function reads a value that is not in the state", "pass it the new state")
    return smt.expand(term, {argument: stored(*stored.axes) for argument, stored in fields.items()})


def _head_constraints(run: MethodInterpreter) -> list[Term]:
    """Return the formulas that define the first entries which the code has taken from queues (see `HeadChoices`)."""
    return [one.formula for one in run.choices.made.values()] if run.choices else []
