"""Executes calls. A Python function of the model is inlined: its body runs in a new scope, on the symbolic arguments.

    def later(a, b):
        if a > b:
            return a
        return b          # the call gives one value, the merge of all its returns: ite(a > b, a, b)

A function of a library is not inlined, but goes to its handler in the package `library`.

A call takes all heap variables along, and hands them back when it returns, so the caller sees what it has changed.

A generator function is run at once, and collects its items in the hidden variable YIELDED. Python runs it later, which
gives the same only if it changes no object. So its changes are refused, except in `list(generator())`.
"""

import ast
from collections.abc import Collection, Sequence
from contextlib import nullcontext
from inspect import Parameter, Signature
from types import FunctionType
from typing import Any

from precede.checker.core.code.reach import is_library_module
from precede.checker.core.code.source import Definition
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.definitions import find_definition
from ..introspection.names import find_local_names, mentioned_names, walk_scope
from ..library import intrinsics
from ..library.library_calls import call_library
from ..operations.iteration import EMPTY_TUPLE, make_iterator
from ..rewrite_advice import unsupported_declaration
from ..state import temporarily
from ..values import Value, all_parts
from ..values.constants import to_symbolic
from ..values.heap import merge_heap_var
from ..values.scopes import YIELDED, BoundMethod, Closure, Exit, Scope, StarArgument
from ..values.sites import Sharing, Variables, as_constant, find_sites
from .control_flow import merge_branches

MAX_CALL_DEPTH, MAX_RECURSIVE_CALLS = 20, 4
"""Calls are inlined, so a recursion whose end depends on unknown values would be executed for ever."""


def call_function(evaluator: Evaluator, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Evaluate `function(*args, **keywords)`. Raises Unsupported."""
    # An Intrinsic is a check that the prover itself has inserted into the syntax tree.
    if isinstance(function, sym.Intrinsic):
        return getattr(intrinsics, function.__name__)(evaluator, *args)
    if isinstance(function, BoundMethod):
        # A method of a built-in value is given by its name.
        if isinstance(function.function, str):
            return evaluator.call_method(evaluator.resolve(function.receiver), function.function, args, keywords)
        return evaluator.call(function.function, [function.receiver, *args], keywords)
    # A lambda or a local function, which sees the scope in which it was defined.
    if isinstance(function, Closure):
        parameters = _bind_parameters(function.node, function.defaults, args, keywords)
        return _execute_function(evaluator, function.node, function.scope.function, parameters, function.scope)
    if not isinstance(function, FunctionType) or is_library(function):
        return call_library(evaluator, function, args, keywords)
    # An ordinary function or method of the model.
    node = find_definition(function, evaluator.rewrite)
    parameters = _bind_parameters(node, _find_defaults(function), args, keywords)
    return _execute_function(evaluator, node, function, parameters, outer=None)


def _find_defaults(function: FunctionType) -> dict[str, Value]:
    """Return the default of each parameter that has one. The positional defaults belong to the last parameters."""
    names = function.__code__.co_varnames[: function.__code__.co_argcount]
    positional = dict(zip(reversed(names), reversed(function.__defaults__ or ()), strict=False))
    return {name: to_symbolic(x) for name, x in (positional | (function.__kwdefaults__ or {})).items()}


def _execute_function(
    evaluator: Evaluator, node: Definition, function: FunctionType, parameters: dict[str, Value], outer: Scope | None
) -> Value:
    """Execute the body of the definition `node` in a new scope, and return the merge of all its results.

    `function` supplies the globals. For a local function it is the enclosing one, and `outer` is that one's scope.
    """
    body = node.body if isinstance(node.body, list) else [ast.copy_location(ast.Return(node.body), node)]
    all_nodes = [n for statement in body for n in ast.walk(statement)]
    _require_callable(evaluator, node, all_nodes, function.__code__.co_filename)
    # There is no caller for the outermost call. (`is_nested`: another evaluator has begun the running call.)
    caller = evaluator.scope if evaluator.call_stack or evaluator.is_nested else None
    scope = Scope(
        function,
        variables=_initial_variables(evaluator, parameters, caller),
        local_names=frozenset([*parameters, *find_local_names(body), YIELDED]),
        outer=outer,
        captured=frozenset(mentioned_names(*(n for n in all_nodes if isinstance(n, Definition)))),
        iterators_before=len(evaluator.iterators),
    )

    if is_generator := any(isinstance(n, ast.Yield | ast.YieldFrom) for n in walk_scope(body)):
        scope.variables[YIELDED] = EMPTY_TUPLE
    # Python runs a generator later, unless its call is the argument of `list` or `tuple`.
    is_lazy = is_generator and evaluator.eager_calls.callee is not function
    evaluator.eager_calls.callee = None

    heap = evaluator.heap
    first_write, first_site = len(heap.writes), heap.next_serial
    with (
        temporarily(evaluator, call_stack=[*evaluator.call_stack, node]),
        temporarily(heap, yielded=set(heap.yielded)),  # a generator's items are protected only while it runs
        evaluator.translation.activated(),
        evaluator.in_scope(scope),
        evaluator.at_node(node),
        evaluator.read_only("in a generator") if is_lazy else nullcontext(),
        # No enclosing `try` is offered a generator's errors: Python turns StopIteration into RuntimeError there.
        evaluator.catching(None) if is_generator else nullcontext(),
    ):
        # With a final `return None`, every path that does not raise ends in an exit.
        exits = evaluator.execute_block([*body, ast.copy_location(ast.Return(None), node)]).exits
        result = _merge_results(exits)
        # The local variables end here. The heap variables are merged, so that the caller sees the changed objects.
        ends = [(jump.test, heap.heap_vars_in(jump.variables)) for jump in exits] if caller else []
        merge_branches(evaluator, ends)
        heap_vars, scope.variables = scope.variables, {}  # a local function must not read them later
    if caller:
        changed_by_call = {write.heap_var for write in heap.written_since(first_write, first_site)}
        _adopt_heap_vars(evaluator, heap_vars, changed_by_call)
    return make_iterator(evaluator, result) if is_generator else result


def _initial_variables(evaluator: Evaluator, parameters: dict[str, Value], caller: Scope | None) -> dict[str, Value]:
    """Return the parameters and the heap variables with which a call begins. `track` adds those of new objects."""
    if caller:
        variables = {name: evaluator.track(value) for name, value in parameters.items()}
        return variables | evaluator.heap.heap_vars_in(caller.memory)
    # The outermost call may change only the arguments from `track_input`, which have an identity (a site) already.
    variables = {name: value if find_sites(value) else as_constant(value) for name, value in parameters.items()}
    return variables | evaluator.input_heap_vars


def _adopt_heap_vars(evaluator: Evaluator, heap_vars: Variables, written: Collection[str]) -> None:
    """Copy the heap variables with which a call ends into the caller's variables.

    `written` has the heap variables that existed before the call and that the call changed.
    """
    memory = evaluator.memory
    for heap_var, value in heap_vars.items():
        # A change holds only under the condition of the call, `change_guard`, and is merged with the old contents. That
        # is needless for an object that exists only on this path: a new one, or one whose `__init__` is running.
        is_in_constructor = heap_var in written and evaluator.heap.sites[heap_var].constructor_path is evaluator.path
        if heap_var not in memory or is_in_constructor:
            memory[heap_var] = value
        elif heap_var in written:
            memory[heap_var] = merge_heap_var(evaluator.change_guard, value, memory[heap_var])


def _merge_results(exits: list[Exit]) -> Value:
    """Return the result of a function: the `value` of the `return` whose condition, its `test`, holds."""
    if not exits:
        raise Unsupported("the function always raises an error")
    result = sym.merge_cases([(jump.test, jump.value) for jump in exits])
    # A local function would outlive its scope. A Transient, such as an iterator, cannot stand for several cases.
    is_ambiguous = len(exits) > 1 and isinstance(result, sym.Transient)
    if any(isinstance(x, Closure) for x in all_parts(result)) or is_ambiguous:
        raise Unsupported(f"{sym.describe(result)} is returned")
    return result


def _require_callable(evaluator: Evaluator, definition: Definition, nodes: Sequence[ast.AST], file: str) -> None:
    """Raise Unsupported if the function, whose body has these nodes, assigns outer variables or nests too deep."""
    for node in nodes:
        if isinstance(node, ast.Global | ast.Nonlocal):
            raise unsupported_declaration(node).at((file, node.lineno))
    if evaluator.call_stack.count(definition) >= MAX_RECURSIVE_CALLS:  # the formulas may double in size with each call
        raise Unsupported(f"a function calls itself {MAX_RECURSIVE_CALLS} times or more")
    if len(evaluator.call_stack) >= MAX_CALL_DEPTH:
        raise Unsupported(f"calls are nested more than {MAX_CALL_DEPTH} deep")


def _bind_parameters(
    node: Definition, defaults: dict[str, Value], args: list[Value], keywords: Any
) -> dict[str, Value]:
    """Return the value of each parameter, by Python's own rules for matching arguments to a signature."""
    spec = node.args
    if spec.kwarg or any(isinstance(arg, StarArgument) for arg in args):
        raise Unsupported("a function gets an unknown number of arguments")
    by_kind = {
        Parameter.POSITIONAL_ONLY: spec.posonlyargs,
        Parameter.POSITIONAL_OR_KEYWORD: spec.args,
        Parameter.VAR_POSITIONAL: [spec.vararg] if spec.vararg else [],
        Parameter.KEYWORD_ONLY: spec.kwonlyargs,
    }
    names = [(parameter.arg, kind) for kind, parameters in by_kind.items() for parameter in parameters]
    params = [Parameter(name, kind, default=defaults.get(name, Parameter.empty)) for name, kind in names]
    try:
        bound = Signature(params).bind(*args, **keywords)
    except TypeError as error:
        raise Unsupported(f"the call does not fit the function ({error})") from None
    bound.apply_defaults()
    # A real tuple is what `bind` has collected for `*args`.
    return {name: sym.tuple_of(*x) if type(x) is tuple else x for name, x in bound.arguments.items()}


def is_library(function: FunctionType) -> bool:
    """Return whether the function belongs to a library whose source is never executed symbolically."""
    return is_library_module(str(function.__globals__.get("__name__")))


def track_input(evaluator: Evaluator, name: str, value: Value, sharing: Sharing) -> Value:
    """Prepare a process's state, or a received packet, as an argument that the outermost call may change.

    `name` is for error messages, and `sharing` says which parts of the value may be one and the same object.
    """
    return evaluator.heap.track(value, evaluator.input_heap_vars, name, (), sharing)
