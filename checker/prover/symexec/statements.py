"""Symbolic execution of statements and of calls of Python functions. Both branches of an `if` run and are merged.

`V[k] = x` is modelled as assigning a new list to V, which is wrong if another name refers to the old list. So each
expression has a *fresh depth*, the number of nesting levels that it certainly creates anew: 0 for `M`, 1 for `list(M)`,
2 for `[list(row) for row in M]`. `scope.owned` has it for each variable, and `M[i][j] = x` needs at least 2.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Sequence
from inspect import Parameter, Signature
from types import FunctionType
from typing import Any

from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import scopes
from . import values as sym
from .expressions import Expressions
from .library import EMPTY_TUPLE, MUTATING_METHODS
from .preconditions import components, require_eager
from .scopes import YIELDED, BoundMethod, Closure, Definition, Exit, Scope, StarArgument
from .values import Unsupported, Value

Flow = tuple[Term, list[Exit]]
"""The condition under which a block runs to its end, and its early exits."""
MAX_CALL_DEPTH, MAX_RECURSIVE_CALLS = 20, 4
ONE_ITERATION = "the `while` loop ends after one turn"
FALLS_THROUGH: Flow = (smt.TRUE, [])


class Statements(Expressions):
    """The layer of the interpreter that executes all statements except `for` loops."""

    def __init__(self) -> None:
        super().__init__()
        self._calls, self._last_fresh_depth = list[Definition](), 0
        self._fresh_depth_by_call: dict[ast.expr, int] = {}

    def call_at(self, node: ast.expr, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate the call at this node, and record whether a helper function returns a new collection."""
        result = self.call(function, args, keywords)
        inner = function.function if isinstance(function, BoundMethod) else function
        is_helper = isinstance(inner, Closure) or (isinstance(inner, FunctionType) and not _is_stdlib(inner))
        known_depth = self._fresh_depth_by_call.get(node, 99)
        self._fresh_depth_by_call[node] = min(known_depth, self._last_fresh_depth * is_helper)
        return result

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`. Raises Unsupported."""
        if isinstance(function, BoundMethod):
            if isinstance(function.function, str):
                return self.call_method(function.receiver, function.function, args, keywords)
            return self.call(function.function, [function.receiver, *args], keywords)
        if isinstance(function, Closure):
            parameters = _bind_parameters(function.node, function.defaults, args, keywords)
            return self._execute_function(function.node, function.scope.function, parameters, function.scope)
        if not isinstance(function, FunctionType) or _is_stdlib(function):
            return super().call(function, args, keywords)
        node, names = scopes.find_definition(function), function.__code__.co_varnames[: function.__code__.co_argcount]
        defaults = dict(zip(names[::-1], (function.__defaults__ or ())[::-1], strict=False))
        defaults = {name: scopes.to_symbolic(x) for name, x in (defaults | (function.__kwdefaults__ or {})).items()}
        return self._execute_function(node, function, _bind_parameters(node, defaults, args, keywords), None)

    def _execute_function(
        self, node: Definition, function: FunctionType, parameters: dict[str, Value], outer: Scope | None
    ) -> Value:
        """Execute a function body in a new scope, and merge the values of all its `return` statements into one."""
        body = node.body if isinstance(node.body, list) else [ast.copy_location(ast.Return(node.body), node)]
        all_nodes = [n for statement in body for n in ast.walk(statement)]
        for n in all_nodes:
            if isinstance(n, ast.Global | ast.Nonlocal):
                error = Unsupported(f"`{ast.unparse(n)}` is used", "pass values as arguments and results")
                raise error.at((function.__code__.co_filename, n.lineno))
        if self._calls.count(node) >= MAX_RECURSIVE_CALLS:  # the formulas may double in size with each call
            what = f"a function calls itself {MAX_RECURSIVE_CALLS} times or more"
            raise Unsupported(what, "write it without recursion")
        if len(self._calls) >= MAX_CALL_DEPTH:
            raise Unsupported(f"calls are nested more than {MAX_CALL_DEPTH} deep", "write it without recursion")
        scope = Scope(function, parameters, frozenset([*parameters, *scopes.local_names(body), YIELDED]), outer)
        scope.captured = frozenset(scopes.mentioned_names(*(n for n in all_nodes if isinstance(n, Definition))))
        scope.iterators_before = len(self.iterators)
        if is_generator := any(isinstance(n, ast.Yield | ast.YieldFrom) for n in scopes.walk_scope(body)):
            scope.variables[YIELDED] = EMPTY_TUPLE
        self._calls.append(node)
        try:
            with self.in_scope(scope), self.at_node(node):
                _, exits = self.execute_block([*body, ast.copy_location(ast.Return(None), node)])
                if not exits:
                    raise Unsupported("the function always raises an error", "let it return a value")
                result = sym.merge_cases([(one.test, one.value) for one in exits])
                is_ambiguous = len(exits) > 1 and isinstance(result, sym.Transient)
                if any(isinstance(x, Closure) for x in components(result)) or (is_ambiguous):
                    raise Unsupported(f"{sym.describe(result)} is returned", "return numbers, tuples and sets")
                scope.variables = {}  # they are those of the last branch: a local function must not read them later
                self._last_fresh_depth = 0 if is_generator else scope.fresh_result_depth
                return self.make_iterator(result) if is_generator else result
        finally:
            self._calls.pop()

    def execute_block(self, statements: Sequence[ast.stmt]) -> Flow:
        """Execute statements in sequence."""
        reached, exits = smt.TRUE, []
        for statement in statements:
            if reached is not smt.FALSE:
                with self.assuming(reached), self.at_node(statement):
                    falls_through, new_exits = self.execute(statement)
                exits += guard_exits(reached, new_exits)
                reached = smt.and_(reached, falls_through)
        return reached, exits

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        match node:
            case ast.Pass() | ast.Expr(ast.Constant()) | ast.AnnAssign(ast.Name(), value=None):
                pass
            case ast.Return(source):
                result = source and self.evaluate(source)
                name = source.id if isinstance(source, ast.Name) else ""
                own = name not in self.scope.captured and self.scope.owned.get(name)
                depth = own or (self._fresh_depth(source) if source else 0)
                self.scope.fresh_result_depth = min(self.scope.fresh_result_depth, depth)
                result = self.look_up_name(YIELDED) if YIELDED in self.scope.variables else result
                return smt.FALSE, [Exit(ast.Return, smt.TRUE, result)]
            case ast.Continue() | ast.Break():
                return smt.FALSE, [Exit(type(node), smt.TRUE, (dict(self.scope.variables), dict(self.scope.owned)))]
            case ast.If(test, yes, no):
                return self._if(self._condition(test), yes, no)
            case ast.While(_, body, []) if self.choices and not scopes.has_jump(body):
                return self._while(node)
            case ast.While(test, _, []) if self.evaluate_test(test) is smt.FALSE:
                pass
            case ast.Assert(test):
                self.require(self.evaluate_test(test), "the assertion holds")
            case ast.Raise():
                self.require(smt.FALSE, "the error is not raised")
                return smt.FALSE, []
            case ast.FunctionDef(name=name, decorator_list=[]):
                self.bind(name, self.make_closure(node))
            case ast.Assign([target], ast.Call(ast.Attribute(ast.Name() as owner, "pop"), [key], [])) if (
                not scopes.assigned_names([key])
            ):
                container, index = self.evaluate(owner), self.evaluate(key)
                self._store_mutation(owner, self.mutate(container, "pop", [index]), None)
                self.assign(target, self.item(container, index))
            case ast.Assign([_, _, *_] as targets, source):
                shared = self.evaluate_for_storing(source)
                for one in targets:
                    self.assign(one, shared)
            case ast.Assign([target], source) | ast.AnnAssign(target, _, ast.expr() as source):
                self._assignment(target, source)
            case ast.AugAssign(target, op, source):
                old, new = self.unwrap(self.evaluate(target)), self.evaluate_for_storing(source)
                if isinstance(old, sym.Transient):
                    raise Unsupported(f"{old.noun} is changed in place", "write the whole value in one expression")
                if sym.is_a(old, list, set, dict):
                    extends = old.kind is list and isinstance(op, ast.Add)
                    after = self.mutate(old, "extend", [new]) if extends else self.binary(type(op), old, new)
                    self._store_mutation(target, after, 0 if scopes.mutable_depth(after) > 1 else None)
                else:
                    self.assign(target, self.binary(type(op), old, new))
            case ast.Delete([ast.Subscript(owner, key)]):
                self._store_mutation(owner, self.mutate(self.evaluate(owner), "pop", [self.evaluate(key)]), None)
            case ast.Expr(ast.Yield(ast.expr() as source) | ast.YieldFrom(source) as how):
                stored = self.evaluate_for_storing(source)
                more = sym.tuple_of(stored) if isinstance(how, ast.Yield) else self.iterate(stored)
                self.scope.variables[YIELDED] = self.concatenate(tuple, (self.look_up_name(YIELDED), more))
            case ast.Expr(ast.Call(ast.Attribute(owner, name), args, [])) if name in MUTATING_METHODS:
                after = self.mutate(self.evaluate(owner), name, [self.evaluate_for_storing(arg) for arg in args])
                self._store_mutation(owner, after, self._fresh_depth(args[0]) if name == "append" else 0)
            case ast.Expr(source):
                self.evaluate(source)
            case _:
                first = ast.unparse(node).splitlines()[0][:60]
                what = f"the statement `{first}` is not understood"
                raise Unsupported(what, "use assignments, `if`, `for` and `return`")
        return FALLS_THROUGH

    def _condition(self, node: ast.expr) -> Term:
        self.scope.test_path = self.path
        test, self.scope.test_path = self.evaluate_test(node), None
        return test

    def _while(self, node: ast.While) -> Flow:
        """Execute the loop as an `if`, with the proof obligation that there is no second iteration."""
        test = self._condition(node.test)
        is_entered = test is not smt.FALSE and is_valid(smt.implies(self.path, test))
        flow = self._if(smt.TRUE if is_entered else test, node.body, [])
        if (again := smt.and_(test, flow[0])) is not smt.FALSE:
            with self.assuming(again):
                self.require(smt.not_(self._condition(node.test)), ONE_ITERATION)
        for name in scopes.assigned_names([node.test]):
            self.bind(name, Unsupported(f"{name} is read after its loop", "give it a new value"))
        return flow

    def _if(self, test: Term, yes: Sequence[ast.stmt], no: Sequence[ast.stmt]) -> Flow:
        """Execute both branches, each on a copy of the variables, and merge those that reach their end."""
        if test.op == "const":
            return self.execute_block(yes if test.data else no)
        scope, ends, exits, reaches_end = self.scope, [], [], []
        before = scope.variables, scope.owned
        for case, body in ((test, yes), (smt.not_(test), no)):
            scope.variables, scope.owned = dict(before[0]), dict(before[1])
            with self.assuming(case):
                falls_through, new_exits = self.execute_block(body)
            reaches_end.append(falls_through)
            exits += guard_exits(case, new_exits)
            if falls_through is not smt.FALSE:
                ends.append((case, (scope.variables, scope.owned)))
        self.merge_branches(ends)
        return smt.ite(test, *reaches_end), exits

    def merge_branches(self, ends: list[tuple[Term, Any]]) -> None:
        """Merge the variables of several branches. Each is given as (condition, (variables, owned))."""
        if not ends:
            return
        variables: dict[str, Value] = {}
        for name in ends[0][1][0]:
            if all(name in values for _, (values, _) in ends):
                cases = [(test, values[name]) for test, (values, _) in ends]
                try:
                    unreadable = next((x for _, x in cases if isinstance(x, Unsupported)), None)
                    variables[name] = unreadable or sym.merge_cases(cases)
                except Unsupported as error:
                    variables[name] = error.at(self.location)
        if any(values.keys() != variables.keys() for _, (values, _) in ends):
            for value in variables.values():  # `bind` would not notice a change of a variable that is dropped here
                if isinstance(value, sym.Maybe) and isinstance(value.value, scopes.OneShotIterator):
                    value.value.spent = True
        self.scope.variables = variables
        self.scope.owned = {name: min(owned.get(name, 0) for _, (_, owned) in ends) for name in variables}

    def evaluate_for_storing(self, source: ast.expr) -> Value:
        """Evaluate an expression whose value will be stored. Lists that it may alias can no longer be mutated."""
        value = self.evaluate(source)
        if scopes.mutable_depth(value) > self._fresh_depth(source):
            self.mark_aliased(source)
        return value

    def mark_aliased(self, source: ast.expr) -> None:
        """Forbid the mutation of every variable that the expression mentions."""
        for name in scopes.mentioned_names(source):
            self.scope.owned.pop(name, None)

    def _fresh_depth(self, node: ast.expr, within: bool = False) -> int:
        """Return the number of nesting levels at which the expression certainly creates new collections. `within` says
        whether it stands in a comprehension."""
        match node:
            case ast.ListComp(inner) | ast.DictComp(_, inner):
                shadows = {"list", "set", "dict", "sorted", "map"} & set(scopes.assigned_names(node.generators))
                return 1 if shadows else 1 + self._fresh_depth(inner, within=True)
            case ast.List(parts):
                return 1 + min((self._fresh_depth(part, within) for part in parts), default=9)
            case ast.IfExp(_, yes, no):
                return min(self._fresh_depth(yes, within), self._fresh_depth(no, within))
            case ast.Dict([]):
                return 10
            case ast.Call(ast.Name("list"), [ast.Call(ast.Name("map"), [ast.Name("list"), _])]):
                return 2 if self.look_up_name("list") is list and self.look_up_name("map") is map else 0
            case ast.Call(ast.Name("list" | "set" | "dict" | "sorted" as name)):
                return int(self.look_up_name(name) in (list, set, dict, sorted))
            case ast.Call(ast.Attribute(ast.Name(name), "copy"), []):
                return int(sym.is_a(self.scope.variables.get(name), list, set, dict) and not within)
            case ast.Subscript(_, ast.Slice()):
                return 1
            case ast.Call(ast.Attribute(ast.Name("dict"), "fromkeys")):
                return int(self.look_up_name("dict") is dict)
            case ast.Call():
                return self._fresh_depth_by_call.get(node, 0)
        return int(isinstance(node, ast.Dict | ast.Set | ast.SetComp | ast.BinOp))

    def _assignment(self, target: ast.expr, source: ast.expr) -> None:
        """Execute `target = source`, and record how many levels of each assigned value are new collections."""
        match target, source:
            case ast.Tuple(parts), ast.Call(ast.Name("map"), [ast.Name(kind), _]) if self.look_up_name(
                "map"
            ) is map and self.look_up_name(kind) in (list, set, dict):
                for part, item in zip(parts, self.unpack(self.evaluate_for_storing(source), len(parts)), strict=True):
                    self.assign(part, item, 1)
                return
        pairs = [(target, source)]
        if isinstance(target, ast.Tuple) and isinstance(source, ast.Tuple) and len(target.elts) == len(source.elts):
            starred = any(isinstance(n, ast.Starred) for n in source.elts)
            pairs = pairs if starred else list(zip(target.elts, source.elts, strict=True))
        evaluated = [(one, self.evaluate_for_storing(part), self._fresh_depth(part)) for one, part in pairs]
        for one, value, fresh in evaluated:
            self.assign(one, value, fresh)

    def assign(self, target: ast.expr, value: Value, fresh: int = 0) -> None:
        """Execute `target = value`; the outer `fresh` levels of the value are new collections."""
        match target:
            case ast.Name(name):
                self.bind(name, value)
                self.scope.owned[name] = fresh
            case ast.Tuple([first, ast.Starred(rest)]):
                items = self.iterate(value, list)
                self.assign(first, self.item(items, smt.ZERO))
                self.assign(rest, self.get_slice(items, smt.ONE, None), 1)
            case ast.Tuple(parts) | ast.List(parts):
                star = next((i for i, part in enumerate(parts) if isinstance(part, ast.Starred)), None)
                for part, item in zip(parts, self.unpack(value, len(parts), star), strict=True):
                    self.assign(part.value if isinstance(part, ast.Starred) else part, item)
            case ast.Subscript(owner, index) if not scopes.assigned_names([owner, index]):
                self._store_mutation(owner, self.with_item(self.evaluate(owner), self.evaluate(index), value), fresh)
            case _:
                what = f"`{ast.unparse(target)}` is assigned"
                raise Unsupported(what, "assign to names, or to items of lists and dicts")

    def bind(self, name: str, value: Value) -> None:
        """Give a variable a value. Iterators that may still read its old value can no longer be used."""
        if name in self.scope.variables:
            for iterator in self.iterators[self.scope.iterators_before :]:
                iterator.spent = True
        self.scope.variables[name] = value

    def _store_mutation(self, target: ast.expr, value: Value, fresh: int | None) -> None:
        """Replace the mutated collection `target` by `value`; `fresh` levels of the inserted data are new."""
        require_eager(value)
        name, depth = scopes.subscript_root(target)
        if name is None or self.scope.owned.get(name, 0) <= depth or name in self.scope.captured:
            raise Unsupported(
                f"`{ast.unparse(target)}` is changed in place, and another name may refer to it",
                "change a copy that this function makes, such as list(V) or [list(row) for row in M], by one name",
            )
        if fresh is not None:
            self.scope.owned[name] = min(self.scope.owned[name], depth + 1 + fresh)
        while isinstance(target, ast.Subscript):
            value = self.with_item(self.evaluate(target.value), self.evaluate(target.slice), value)
            target = target.value
        self.bind(name, value)


def guard_exits(test: Term, exits: list[Exit]) -> list[Exit]:
    """Add the test to the condition of each exit."""
    return [one._replace(test=smt.and_(test, one.test)) for one in exits]


def _is_stdlib(function: FunctionType) -> bool:
    return str(function.__globals__.get("__name__")).partition(".")[0] in sys.stdlib_module_names


def _bind_parameters(
    node: Definition, defaults: dict[str, Value], args: list[Value], keywords: Any
) -> dict[str, Value]:
    spec = node.args
    if spec.kwarg or any(isinstance(arg, StarArgument) for arg in args):
        raise Unsupported("a function gets an unknown number of arguments", "name each argument")
    kinds = (
        (spec.posonlyargs, Parameter.POSITIONAL_ONLY), (spec.args, Parameter.POSITIONAL_OR_KEYWORD),
        ([spec.vararg] if spec.vararg else [], Parameter.VAR_POSITIONAL), (spec.kwonlyargs, Parameter.KEYWORD_ONLY),
    )  # fmt: skip
    params = [Parameter(p.arg, kind, default=defaults.get(p.arg, Parameter.empty)) for ps, kind in kinds for p in ps]
    try:
        bound = Signature(params).bind(*args, **keywords)
    except TypeError as error:
        raise Unsupported(f"the call does not fit the function ({error})", "correct the call") from None
    bound.apply_defaults()
    return {name: sym.tuple_of(*x) if type(x) is tuple else x for name, x in bound.arguments.items()}
