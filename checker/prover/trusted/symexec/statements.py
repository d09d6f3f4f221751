"""Symbolic execution of statements and of calls of Python functions. Both branches of an `if` run and are merged.

    if t > last:
        last = t          # afterwards `last` is the term "t if t > last else last"
    if not ready:
        return None       # an `Exit` with the condition "not ready"; the rest runs under the condition "ready"

Each statement returns a `Flow`: the condition under which the next one is reached, and the exits on the way. The result
of a call is the merge of the values of all its `return` exits. `self.path` is the condition under which the current
code runs, and `self.require` records a side condition that the proof must establish.

The contents of mutable objects are in *slots*, hidden variables (see `heap`). A call takes all slots along, and hands
them back when it returns.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Sequence
from contextlib import nullcontext, suppress
from inspect import Parameter, Signature
from types import FunctionType
from typing import Any, NamedTuple

from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import scopes
from . import values as sym
from .arrays import WHOLE
from .bookkeeping import split_high_water_mark
from .classes import IN_PLACE_OPERATORS, user_method
from .collection_methods import EMPTY_TUPLE
from .expressions import Expressions
from .heap import Sharing, Variables, as_constant, find_sites
from .mutation import ReadsTarget
from .preconditions import components
from .rewrite_advice import NOT_RAISED, RECURSION_ADVICE, unsupported_declaration, unsupported_statement
from .scopes import YIELDED, BoundMethod, Closure, Definition, Exit, Scope, StarArgument
from .sources import rewrite_as_loop
from .values import Unsupported, Value


class Flow(NamedTuple):
    """How a block ends: the condition under which it runs to its end, and its early exits."""

    falls_through: Term
    exits: list[Exit]


MAX_CALL_DEPTH, MAX_RECURSIVE_CALLS = 20, 4
"""Calls are inlined, so a recursion whose end depends on unknown values would be executed for ever."""
ONE_ITERATION = "the `while` loop ends after one turn"
FALLS_THROUGH = Flow(smt.TRUE, [])


class Statements(Expressions):
    """The layer of the interpreter that executes all statements except `for` loops."""

    is_nested = False
    """Whether this interpreter goes on in the scope of another one."""

    def __init__(self) -> None:
        super().__init__()
        self._calls = list[Definition]()
        self._inputs: Variables = {}
        """The slots of the arguments of the outermost call."""

    def track_input(self, name: str, value: Value, sharing: Sharing) -> Value:
        """Return a state or packet as an argument that the next call may change. Other arguments are read-only."""
        return self.heap.track(value, self._inputs, name, (), sharing)

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`. Raises Unsupported."""
        if isinstance(function, BoundMethod):
            if isinstance(function.function, str):
                return self.call_method(self.resolve(function.receiver), function.function, args, keywords)
            return self.call(function.function, [function.receiver, *args], keywords)
        # The next three are checks that `while_rewriting` has inserted into a loop.
        if function is scopes.require_unchanged:
            return scopes.require_unchanged(*args)
        if function is scopes.hide_field:
            record, field, is_hidden = args
            return self.hide_field(record, field, is_hidden is smt.TRUE)
        if function is scopes.require_one_name:
            holders = [x for n, x in self.scope.variables.items() if n not in self.heap.sites]
            return scopes.require_one_name(args[0], list(map(self.resolve, holders)))
        if isinstance(function, Closure):
            parameters = _bind_parameters(function.node, function.defaults, args, keywords)
            return self._execute_function(function.node, function.scope.function, parameters, function.scope)
        if not isinstance(function, FunctionType) or is_library(function):
            return super().call(function, args, keywords)
        node, names = scopes.find_definition(function), function.__code__.co_varnames[: function.__code__.co_argcount]
        # The defaults belong to the last parameters.
        defaults = dict(zip(names[::-1], (function.__defaults__ or ())[::-1], strict=False))
        defaults = {name: scopes.to_symbolic(x) for name, x in (defaults | (function.__kwdefaults__ or {})).items()}
        return self._execute_function(node, function, _bind_parameters(node, defaults, args, keywords), None)

    def _execute_function(
        self, node: Definition, function: FunctionType, parameters: dict[str, Value], outer: Scope | None
    ) -> Value:
        """Execute a function body in a new scope, and merge the values of all its `return` statements into one."""
        body = node.body if isinstance(node.body, list) else [ast.copy_location(ast.Return(node.body), node)]
        all_nodes = [n for statement in body for n in ast.walk(statement)]
        self._require_callable(node, all_nodes, function.__code__.co_filename)
        caller = self.scope if self._calls or self.is_nested else None
        if caller:
            variables = {name: self.track(value) for name, value in parameters.items()}
            variables |= self.heap.slots_in(caller.memory)
        else:  # the outermost call may change only the arguments from `track_input`
            variables = {name: x if find_sites(x) else as_constant(x) for name, x in parameters.items()} | self._inputs
        scope = Scope(function, variables, frozenset([*parameters, *scopes.local_names(body), YIELDED]), outer)
        scope.captured = frozenset(scopes.mentioned_names(*(n for n in all_nodes if isinstance(n, Definition))))
        scope.iterators_before = len(self.iterators)
        if is_generator := any(isinstance(n, ast.Yield | ast.YieldFrom) for n in scopes.walk_scope(body)):
            scope.variables[YIELDED] = EMPTY_TUPLE
        # Python runs a generator at a later time, unless its items are collected at once.
        is_lazy, self._consumed_function = is_generator and self._consumed_function is not function, None
        self._calls.append(node)
        yielded, first_write, first_site = set(self.heap.yielded), len(self.heap.writes), self.heap.count
        try:
            with (
                self.in_scope(scope),
                self.at_node(node),
                self.read_only("in a generator") if is_lazy else nullcontext(),
                self.catching(None) if is_generator else nullcontext(),  # it turns StopIteration into RuntimeError
            ):
                _, exits = self.execute_block([*body, ast.copy_location(ast.Return(None), node)])
                if not exits:
                    raise Unsupported("the function always raises an error", "let it return a value")
                result = sym.merge_cases([(one.test, one.value) for one in exits])
                is_ambiguous = len(exits) > 1 and isinstance(result, sym.Transient)
                if any(isinstance(x, Closure) for x in components(result)) or is_ambiguous:
                    raise Unsupported(f"{sym.describe(result)} is returned", "return numbers, tuples and sets")
                self.merge_branches([(one.test, self.heap.slots_in(one.variables)) for one in exits if caller])
                slots, scope.variables = scope.variables, {}  # a local function must not read them later
            if caller:
                self.adopt_slots(slots, {one.slot for one in self.heap.written_since(first_write, first_site)})
            return self.make_iterator(result) if is_generator else result
        finally:
            self._calls.pop()
            self.heap.yielded = yielded

    def _require_callable(self, definition: Definition, nodes: Sequence[ast.AST], file: str) -> None:
        """Raise Unsupported if the function, whose body has these nodes, assigns outer variables or nests too deep."""
        for node in nodes:
            if isinstance(node, ast.Global | ast.Nonlocal):
                raise unsupported_declaration(node).at((file, node.lineno))
        if self._calls.count(definition) >= MAX_RECURSIVE_CALLS:  # the formulas may double in size with each call
            what = f"a function calls itself {MAX_RECURSIVE_CALLS} times or more"
            raise Unsupported(what, RECURSION_ADVICE)
        if len(self._calls) >= MAX_CALL_DEPTH:
            raise Unsupported(f"calls are nested more than {MAX_CALL_DEPTH} deep", "merge some of the helpers")

    def execute_block(self, statements: Sequence[ast.stmt]) -> Flow:
        """Execute statements in sequence."""
        reached, exits = smt.TRUE, []
        for statement in statements:
            if reached is not smt.FALSE:
                with self.assuming(reached), self.at_node(statement), self.in_statement():
                    falls_through, new_exits = self.execute(statement)
                exits += guard_exits(reached, new_exits)
                reached = smt.and_(reached, falls_through)
        return Flow(reached, exits)

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        match node:
            case ast.Pass() | ast.Expr(ast.Constant()) | ast.AnnAssign(ast.Name(), value=None):
                pass
            case ast.Return(source):
                result = source and self.evaluate(source)
                result = self.look_up_name(YIELDED) if YIELDED in self.scope.variables else result
                return Flow(smt.FALSE, [Exit(ast.Return, smt.TRUE, dict(self.scope.variables), result)])
            case ast.Continue() | ast.Break():
                return Flow(smt.FALSE, [Exit(type(node), smt.TRUE, dict(self.scope.variables))])
            case ast.If(test, yes, no):
                return FALLS_THROUGH if self._skips_bookkeeping(node) else self._if(self._condition(test), yes, no)
            case ast.While(_, body, []) if self.choices and not scopes.has_jump(body):
                return self._while(node)
            case ast.While(test, _, []) if self.evaluate_test(test) is smt.FALSE:
                pass
            case ast.Assert(test):
                self._require_no_error(self.evaluate_test(test), "the assertion holds")
            case ast.Raise():
                self._require_no_error(smt.FALSE, NOT_RAISED)
                return Flow(smt.FALSE, [])
            case ast.FunctionDef(name=name, decorator_list=[]):
                self.bind(name, self.make_closure(node))
            case ast.Import(aliases) | ast.ImportFrom(names=aliases, level=0):
                for alias in aliases:
                    self.bind(alias.asname or alias.name, _find_import(getattr(node, "module", None), alias.name))
            case ast.Assign(targets, source):
                value = self._evaluate_assigned(targets[0], source)
                for target in targets:
                    self.assign(target, value)
            case ast.AnnAssign(target, _, ast.expr() as source):
                self.assign(target, self._evaluate_assigned(target, source))
            case ast.AugAssign(target, op, source) if not scopes.assigned_names([source]):
                self._augment(target, type(op), source)
            case ast.Delete([ast.Name() | ast.Subscript() as target]):
                self._execute_delete(target)
            case ast.Expr(ast.Yield(ast.expr() as source) | ast.YieldFrom(source) as how):
                value = self.evaluate(source)
                more = sym.tuple_of(value) if isinstance(how, ast.Yield) else self.iterate(value)
                self.heap.yielded.update(find_sites(more))
                self.scope.variables[YIELDED] = self.concatenate(tuple, (self.look_up_name(YIELDED), more))
            case ast.Expr(source):
                self._execute_expression(source)
            case _:
                raise unsupported_statement(node)
        return FALLS_THROUGH

    def _require_no_error(self, condition: Term, text: str) -> None:
        """Record the obligation of an `assert` or a `raise`, unless it holds because there are at least 2 processes."""
        first = len(self.obligations)
        self.require(condition, text)
        self.obligations[first:] = [one for one in self.obligations[first:] if not _holds_in_any_group(one.formula)]

    def _execute_delete(self, target: ast.Name | ast.Subscript) -> None:
        if isinstance(target, ast.Name):
            self.look_up_name(target.id)
            self.bind(target.id, Unsupported(f"{target.id} is read after `del`", "give it a new value"))
        else:
            container, index = self.unwrap(self.evaluate_target(target.value)), self.evaluate(target.slice)
            self.delete_item(self.resolve(container), index)

    def _skips_bookkeeping(self, node: ast.If) -> bool:
        """Return whether the statement only logs, or raises an untracked high-water mark; if so, check its code."""
        match node:
            case ast.If(ast.Call(ast.Attribute(logger, "isEnabledFor"), [level], []), body, []):
                with self.read_only("in code that depends on the log level"):
                    if all(isinstance(x, ast.Expr) for x in body) and self.evaluate(logger) is sym.LOGGER:
                        sym.to_int(self.evaluate(level))
                        for statement in body:
                            self.evaluate(statement.value)  # type: ignore[attr-defined]
                        return True
        if not (parts := split_high_water_mark(node)):
            return False
        mark, others = parts
        with self.read_only("in the update of a statistic"):
            if not isinstance(old := self.evaluate(mark), sym.Untracked):
                return False
            self.assign(mark, self.call(max, [old, *map(self.evaluate, others)], {}))
        return True

    def _execute_expression(self, node: ast.expr) -> None:
        """Evaluate an expression for its effect. `A.update(x for ...)` is executed as a loop if the items read A."""
        writes, obligations = len(self.heap.writes), len(self.obligations)
        try:
            self.evaluate(node)
        except ReadsTarget:
            if len(self.heap.writes) > writes or not (loop := rewrite_as_loop(node)):
                raise
            del self.obligations[obligations:]
            self.call(Closure(loop, self.scope, {}), [], {})

    def _condition(self, node: ast.expr) -> Term:
        """Evaluate the test of an `if` or a `while`, in which `:=` is allowed."""
        self.scope.test_path = self.path
        test, self.scope.test_path = self.evaluate_test(node), None
        return test

    def _while(self, node: ast.While) -> Flow:
        """Execute the loop as an `if`, with the proof obligation that there is no second iteration."""
        test = self._condition(node.test)
        is_entered = test is not smt.FALSE and is_valid(smt.implies(self.path, test))
        flow = self._if(smt.TRUE if is_entered else test, node.body, [])
        if (again := smt.and_(test, flow.falls_through)) is not smt.FALSE:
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
        before = scope.variables
        for case, body in ((test, yes), (smt.not_(test), no)):
            scope.variables = dict(before)
            with self.assuming(case):
                falls_through, new_exits = self.execute_block(body)
            reaches_end.append(falls_through)
            exits += guard_exits(case, new_exits)
            if falls_through is not smt.FALSE:
                ends.append((case, scope.variables))
        self.merge_branches(ends)
        return Flow(smt.ite(test, *reaches_end), exits)

    def merge_branches(self, ends: list[tuple[Term, Variables]]) -> None:
        """Merge the variables of several branches, each given with its condition."""
        if not ends:
            return
        variables: Variables = {}
        for name in dict.fromkeys(name for _, values in ends for name in values):
            cases = [(test, values[name]) for test, values in ends if name in values]
            if len(cases) == len(ends) or name in self.heap.sites:  # an object need not exist in all branches
                try:
                    unreadable = next((x for _, x in cases if isinstance(x, Unsupported)), None)
                    variables[name] = unreadable or sym.merge_cases(cases)
                except Unsupported as error:
                    variables[name] = error.at(self.location)
        if any(not values.keys() <= variables.keys() for _, values in ends):
            for value in variables.values():  # `bind` would not notice a change of a variable that is dropped here
                if isinstance(value, sym.Maybe) and isinstance(value.value, scopes.OneShotIterator):
                    value.value.spent = True
        self.scope.variables = variables

    def _evaluate_assigned(self, target: ast.expr, source: ast.expr) -> Value:
        """Evaluate the right side of an assignment. In `row = M[k]`, a defaultdict gets the key: `row` may change."""
        self.target_name = ast.unparse(target) if isinstance(target, ast.Name | ast.Attribute) else ""
        if not isinstance(source, ast.Subscript) or self.heap.barrier:
            return self.evaluate(source)
        if isinstance(value := self.evaluate_target(source), sym.Unreadable):
            raise value.error
        return value

    def _augment(self, target: ast.expr, op: type[ast.operator], source: ast.expr) -> None:
        """Execute `target op= source`. A list, a set or a dict is changed in place."""
        owner = key = None
        if isinstance(target, ast.Subscript):
            owner, key = self.unwrap(self.evaluate_target(target.value)), self.evaluate(target.slice)
            if sym.is_array(owner):
                with self.read_only("on the right of an assignment to an array"):  # Python has read the items by then
                    operand = self.evaluate(source)
                self.augment_items(self.resolve(owner), self.resolve(key), op, operand)
                return
            self.insert_default(self.resolve(owner), key)
            owner = self.resolve(owner)
            # In `counts[k] += 1`, a missing key of a Counter or a defaultdict has the default number.
            is_counted = sym.is_a(owner, dict) and owner.default and isinstance(owner.default.value, Term)
            old = (
                self.call_method(owner, "get", [key, owner.default.value], {})
                if is_counted
                else self.subscript(owner, key)
            )
        elif isinstance(target, ast.Attribute):
            old = self.attribute(owner := self.unwrap(self.evaluate_target(target.value)), target.attr)
        else:
            old = self.evaluate_target(target)
        operand = self.evaluate(source)
        old = self.resolve(self.unwrap(old))
        if isinstance(old, sym.Transient) or sym.is_a(old, sym.Mixed):
            raise Unsupported(f"{sym.describe(old)} is changed in place", "write the whole value in one expression")
        if in_place := sym.is_a(old, *sym.MUTABLE_COLLECTIONS) or isinstance(old, sym.Unreadable):
            self.change_by_operator(old, op, operand)
            new = self.resolve(old)
        elif isinstance(old, sym.SymTuple) and (method := user_method(old.kind, IN_PLACE_OPERATORS.get(op, ""))):
            new = self.resolve(self.track(self.call(method, [old, operand], {})))
        else:
            new = self.track(self.binary(op, old, operand))
        # Python now assigns the result to the target, even after a change in place.
        if isinstance(target, ast.Name):
            if not in_place:
                self.bind(target.id, new)
            return
        owner = self.resolve(owner)
        if in_place and sym.is_mutable(owner) and not user_method(owner.kind, "__getitem__"):
            with suppress(Unsupported):  # storing the same object again changes nothing
                now = self.attribute(owner, target.attr) if isinstance(target, ast.Attribute) else self.item(owner, key)
                if sym.origins_of(now) == sym.origins_of(old):
                    return
        if isinstance(target, ast.Attribute):
            self.set_attribute(owner, target.attr, new)
        else:
            self._set_subscript(owner, key, new)

    def _set_subscript(self, owner: Value, key: Value, value: Value) -> None:
        if isinstance(owner, sym.SymTuple) and (method := user_method(owner.kind, "__setitem__")):
            self.call(method, [owner, key, value], {})
        else:
            self.set_item(owner, key, value)

    def assign(self, target: ast.expr, value: Value) -> None:
        """Execute `target = value`."""
        match target:
            case ast.Name(name):
                self.bind(name, self.track(value))
            case ast.Tuple([first, ast.Starred(rest)]):
                items = self.iterate(self.resolve(value), list)
                with self.catching(None):  # Python raises ValueError here, and not the IndexError of `item`
                    head = self.item(items, smt.ZERO)
                self.assign(first, head)
                self.assign(rest, self.get_slice(items, smt.ONE, None))
            case ast.Tuple(parts) | ast.List(parts):
                star = next((i for i, part in enumerate(parts) if isinstance(part, ast.Starred)), None)
                for part, item in zip(parts, self.unpack(self.resolve(value), len(parts), star), strict=True):
                    self.assign(part.value if isinstance(part, ast.Starred) else part, item)
            case ast.Subscript(owner, ast.Slice(None, None, None)):
                container = self.unwrap(self.evaluate_target(owner))
                if sym.is_array(container):
                    self.set_item(container, WHOLE, self.resolve(value))
                elif sym.is_a(container, list):
                    self.set_contents(container, self.iterate(self.resolve(value), list))
                else:
                    raise Unsupported(f"a slice of {sym.describe(container)} is assigned", "use a list")
            case ast.Subscript(owner, index) if not scopes.assigned_names([owner, index]):
                container, key = self.unwrap(self.evaluate_target(owner)), self.evaluate(index)
                self._set_subscript(self.resolve(container), key, self.resolve(self.track(value)))
            case ast.Attribute(owner, name):
                self.set_attribute(self.unwrap(self.evaluate_target(owner)), name, self.track(value))
            case _:
                what = f"`{ast.unparse(target)}` is assigned"
                raise Unsupported(what, "assign to names, to attributes, or to items of lists and dicts")


def _holds_in_any_group(formula: Term) -> bool:
    """Return whether the formula follows from the least number of processes that `Bounds` accepts."""
    is_group = smt.lt(smt.ONE, smt.PROCESS_COUNT)
    return is_group.symbols <= formula.symbols and is_valid(smt.implies(is_group, formula))


def guard_exits(test: Term, exits: list[Exit]) -> list[Exit]:
    """Add the test to the condition of each exit."""
    return [one._replace(test=smt.and_(test, one.test)) for one in exits]


def _find_import(package: str | None, name: str) -> Value:
    """Return what `from package import name` binds, or `import name`. The import must not have to execute a module."""
    module = package or name
    loaded = sys.modules.get(module)
    if module in sys.stdlib_module_names and loaded and (not package or name in vars(loaded)):
        return scopes.to_symbolic(vars(loaded)[name] if package else loaded)
    raise Unsupported(f"{name} is imported in a function", "import it at the top of the file")


def is_library(function: FunctionType) -> bool:
    """Return whether the function belongs to a library whose source is never executed symbolically."""
    package = str(function.__globals__.get("__name__")).partition(".")[0]
    return package in sys.stdlib_module_names or package in ("attr", "numpy")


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
