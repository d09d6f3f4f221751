"""Symbolic execution of Python expressions: names, attributes, operators, comprehensions and calls.

`evaluate` takes a node of the syntax tree and returns a symbolic value. A number or a Boolean is an SMT `Term`, a
`SymTuple` has a known length, and a `SymCollection` an unknown one. A *record* is an object with fixed fields.

Where Python chooses, as in `d[k] if k in d else 0`, both sides are evaluated and merged. `self.assuming` adds the test
to the path condition meanwhile. So the *obligation* of `d[k]`, the side condition "the dict has the key" that the proof
must establish, arises only under `k in d`. `self.track` gives new mutable objects an identity, and `self.resolve` reads
the current contents of older ones (see `heap`).
"""

from __future__ import annotations
import __future__

import ast
import builtins
import inspect
from abc import ABCMeta
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import reduce
from types import ClassMethodDescriptorType, FunctionType, MethodDescriptorType, ModuleType, WrapperDescriptorType
from typing import Any, Protocol

from precede.models import Model
from ..smt import terms as smt
from ..smt.terms import Term
from . import hypotheses, magnitudes
from . import values as sym
from .aggregates import MISSING
from .arrays import Arrays, Span, to_index, uses_arrays
from .classes import CACHED_FUNCTION, COMPARISONS, OPERATORS, is_descriptor, is_dict_record, is_plain_enum, user_method
from .collection_methods import APPENDING_METHODS, EMPTY_TUPLE, MUTATING_METHODS
from .declared_fields import declares_fields
from .formatting import LOGGING_METHODS
from .heap import find_sites
from .item_order import flatten
from .none_tests import is_never_none, is_only_tested_for_none
from .operators import ONLY_ONE, Slice, is_counter
from .preconditions import require_eager
from .records import make_keyed_record
from .rewrite_advice import unsupported_attribute, unsupported_expression
from .scopes import (
    BoundMethod,
    Closure,
    Definition,
    OneShotIterator,
    Scope,
    StarArgument,
    assigned_names,
    mentioned_names,
    to_symbolic,
)
from .shapes import field_names
from .type_expressions import require_plain_type
from .values import EnumWord, SymCollection, SymString, SymTuple, Unsupported, Value

_IDENTITY_AND_MEMBERSHIP = ast.Is | ast.IsNot | ast.In | ast.NotIn
MAX_NODES = 200_000
"""The maximum number of expressions and statements that are executed for one method of a model."""


class Expressions(Arrays):
    """Evaluates expressions in `scope`. Only `:=` changes a variable, where the test of a statement always runs it."""

    _nodes = 0
    _consumed_function: Value = None
    """The function of the call that is about to run, if that is the argument of `list(...)` or `tuple(...)`."""

    def __init__(self) -> None:
        super().__init__()
        self._consumed_calls: set[ast.expr] = set()

    @contextmanager
    def at_node(self, node: ast.expr | ast.stmt) -> Iterator[None]:
        """Attribute the errors and obligations of the block to the line of this node."""
        before, self.location = self.location, (self.scope.function.__code__.co_filename, node.lineno)
        self._nodes += 1
        try:
            if self._nodes > MAX_NODES:
                raise Unsupported(f"the step has more than {MAX_NODES:,} operations", "nest fewer loops and calls")
            yield
        except Unsupported as error:
            raise error.at(self.location) from None
        finally:
            self.location = before

    @contextmanager
    def in_scope(self, scope: Scope) -> Iterator[None]:
        """Execute the block in another scope."""
        before, self.scope = getattr(self, "scope", scope), scope
        try:
            yield
        finally:
            self.scope = before

    def assign(self, target: ast.expr, value: Value) -> None:
        """Execute `target = value`."""
        raise NotImplementedError

    def evaluate(self, node: ast.expr) -> Value:
        """Evaluate an expression. Raises Unsupported."""
        with self.at_node(node):
            found = self._evaluate_reference(node)
            if isinstance(found, sym.Unreadable):
                raise found.error
            return found

    def _evaluate_reference(self, node: ast.expr) -> Value:
        """Evaluate an expression; the result may be Unreadable. An iterator remembers the objects that it read."""
        first_read = len(self.heap.reads)
        require_eager(found := self._evaluate(node))
        found = self.resolve(self.track(found))
        if isinstance(inner := found.value if isinstance(found, sym.Maybe) else found, OneShotIterator):
            inner.reads = inner.reads.union(self.heap.reads[first_read:])
        self._note_read(inner)
        return found

    def _note_read(self, value: Value) -> None:
        """Record the objects that using the value may read. A field of a record counts when it is selected."""
        if isinstance(value, OneShotIterator):
            self.heap.reads += value.reads
        elif isinstance(value, BoundMethod):
            self._note_read(value.receiver)
        elif sym.is_sequence(value) or isinstance(value, SymCollection):
            self.heap.reads += {ancestor for site in find_sites(value) for ancestor in site.ancestors}

    def evaluate_target(self, node: ast.expr) -> Value:
        """Evaluate an object that may be changed next. A defaultdict gets the key, and the result may be Unreadable."""
        with self.at_node(node):
            if not isinstance(node, ast.Subscript) or isinstance(node.slice, ast.Slice):
                return self._evaluate_reference(node)
            container = self.unwrap(self.evaluate_target(node.value))
            if isinstance(container, type):
                return self.evaluate(node)
            index = self.evaluate(node.slice)
            self.insert_default(self.resolve(container), index)
            return self.resolve(self.track(self.subscript(self.resolve(container), index)))

    def subscript(self, container: Value, index: Value) -> Value:
        """Evaluate `container[index]`, also by a record's own method."""
        if isinstance(container, SymTuple) and (method := user_method(container.kind, "__getitem__")):
            return self.call_operator(method, [container, index])
        return self.item(container, index)

    def _call_special(self, record: Value, name: str, *args: Value) -> Value:
        """Return the result of a record's own special method, which must change nothing; MISSING if it has none."""
        if not isinstance(record, SymTuple) or (method := user_method(record.kind, name)) is None:
            return MISSING
        return self.call_implicitly(method, [record, *args], name)

    def members(self, value: Value) -> Value:
        """Return the result of iterating, also by a record's own method."""
        if (iterator := self._call_special(value := self.unwrap(value), "__iter__")) is MISSING:
            return super().members(value)
        has_keys = hasattr(value.kind, "keys") or "keys" in field_names(value.kind)
        if has_keys or not isinstance(iterator, OneShotIterator):
            raise Unsupported(
                f"{sym.describe(value)} has keys, or its __iter__ gives no iterator", "iterate over a field"
            )
        if user_method(value.kind, "__len__"):  # `list` and others call it too
            self._len(value)
        return super().members(iterator)

    def _len(self, value: Value, /) -> Value:
        if (size := self._call_special(value := self.unwrap(value), "__len__")) is not MISSING:
            self.require(smt.le(smt.ZERO, size := to_index(size, "a length")), "the length is not negative")
            self.require_within(size, magnitudes.LENGTH)
        elif sym.is_a(value, range) and any(x.sort == smt.INT for b in value.branches for x in b.bound):
            size = super()._len(value)  # unlike other collections, a range of any length fits into memory
            self.require_within(magnitudes.stored_at(magnitudes.KEYS), magnitudes.LENGTH)
        else:
            return super()._len(value)
        hypotheses.assumed.add(hypotheses.SMALL_LENGTHS)
        return size

    def _evaluate_all(self, *nodes: ast.expr) -> list[Value]:
        """Evaluate operands from left to right. A later one may change the object of an earlier one."""
        values = list(map(self.evaluate, nodes))
        return [*map(self.resolve, values[:-1]), values[-1]]

    def _compare_operands(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate `a op b`, also by the comparison methods of a record."""
        reflected: dict[Any, Any] = {ast.Lt: ast.Gt, ast.LtE: ast.GtE, ast.Gt: ast.Lt, ast.GtE: ast.LtE}
        if op in (ast.In, ast.NotIn) and (has := self._call_special(self.unwrap(b), "__contains__", a)) is not MISSING:
            return sym.to_bool(has) if op is ast.In else smt.not_(sym.to_bool(has))
        if op in reflected:
            a, b = self.unwrap(a), self.unwrap(b)
        if op in (ast.LtE, ast.GtE) and is_counter(a) and is_counter(b):
            return sym.to_bool(self.call(_counts_at_most, [a, b] if op is ast.LtE else [b, a], {}))
        if isinstance(a, SymTuple) and sym.is_a(b, a.kind):
            if op is ast.NotEq and user_method(a.kind, "__eq__"):
                return smt.not_(self._compare_operands(ast.Eq, a, b))
            for which, operands in ((op, [a, b]), (reflected.get(op), [b, a])):
                if method := user_method(a.kind, COMPARISONS.get(which, "")):
                    result = self.call_implicitly(method, operands, method.__name__)
                    if not isinstance(result, Term) or result.sort != smt.BOOL:
                        raise Unsupported(f"{method.__name__} returns {sym.describe(result)}", "return True or False")
                    return result
        return self.compare(op, a, b)

    def _truth_of(self, value: Value) -> Term:
        """Evaluate `bool(value)`, also by a record's own method."""
        if isinstance(value, SymTuple) and user_method(value.kind, "__bool__"):
            return self.call_bool_method(value, may_be_numpy=uses_arrays())
        has_length = isinstance(value, SymTuple) and user_method(value.kind, "__len__")
        return self.compare(ast.Lt, smt.ZERO, self._len(value)) if has_length else sym.to_bool(value)

    def binary(self, op: type[ast.operator], a: Value, b: Value) -> Value:
        """Evaluate `a op b`, also by a record's own method."""
        if isinstance(a := self.unwrap(a), SymTuple) and (method := user_method(a.kind, OPERATORS.get(op, ""))):
            return self.call_operator(method, [a, b])
        return super().binary(op, a, b)

    def evaluate_test(self, node: ast.expr) -> Term:
        """Return the formula "this expression is true"."""
        with self.at_node(node):
            if not isinstance(node, ast.BoolOp):
                self._note_read(found := self.resolve(self._evaluate(node)))
                return self._truth_of(found)
            is_and = isinstance(node.op, ast.And)
            # Python evaluates an operand only if the earlier ones have not decided the result.
            so_far = smt.constant(is_and)
            for part in node.values:
                if so_far is not smt.constant(not is_and):
                    with self.assuming(so_far if is_and else smt.not_(so_far)):
                        so_far = (smt.and_ if is_and else smt.or_)(so_far, self.evaluate_test(part))
            return so_far

    def _evaluate(self, node: ast.expr) -> Value:
        """Evaluate an expression by the method for its kind."""
        match node:
            case ast.Constant(constant):
                return to_symbolic(constant)
            case ast.Name(name):
                return self.look_up_name(name)
            case ast.Attribute():
                return self._evaluate_attribute(node)
            case ast.Subscript():
                return self._evaluate_subscript(node)
            case ast.Tuple(parts) | ast.List(parts) | ast.Set(parts):
                elements = list(map(self._evaluate_element, parts))
                row = self.concatenate(list if isinstance(node, ast.List) else tuple, elements)
                return self.to_set(row, set) if isinstance(node, ast.Set) else row
            case ast.Dict(keys, values) if not assigned_names([node]):
                return self._evaluate_dict(keys, values)
            case ast.BinOp() | ast.UnaryOp() | ast.BoolOp() | ast.Compare() | ast.IfExp():
                return self._evaluate_operator(node)
            case ast.GeneratorExp() | ast.ListComp() | ast.SetComp() | ast.DictComp():
                return self._evaluate_comprehension(node)
            case ast.JoinedStr(parts):
                return self.format_values(list(map(self.evaluate, parts)))
            case ast.FormattedValue():
                return self._evaluate_field(node)
            case ast.NamedExpr(target, source) if self.scope.test_path is self.path:
                self.assign(target, found := self.evaluate(source))
                return found
            case ast.Slice(lower, upper, None):
                return Span(*(to_index(self.evaluate(end), "an index") if end else None for end in (lower, upper)))
            case ast.Lambda():
                return self.make_closure(node)
            case ast.Call(keywords=keywords) if all(keyword.arg for keyword in keywords):  # no `**options`
                return self._evaluate_call(node)
        raise unsupported_expression(node)

    def _evaluate_field(self, node: ast.FormattedValue) -> Value:
        """Evaluate a field of an f-string, such as `{count:>3}`."""
        value = self.evaluate(node.value)
        value = value if node.conversion < 0 else self.format_values([value])  # as with `!r`
        match node.format_spec:
            case None:
                return self.format_values([value])
            case ast.JoinedStr([ast.Constant(str(specification))]):
                return self.format_field(value, specification)
        raise Unsupported("the format of a field is computed", "write a fixed one, such as :>3")

    def _evaluate_attribute(self, node: ast.Attribute) -> Value:
        name = node.attr
        match node.value:
            case ast.Call(ast.Name("super"), [], []) if self.look_up_name("super") is super:
                return self._super_attribute(name)
        if name not in MUTATING_METHODS:
            return self.attribute(self.unwrap(self.evaluate(node.value)), name)
        target = self.unwrap(self.evaluate_target(node.value))
        is_write_only = isinstance(target, sym.Unreadable) and name in APPENDING_METHODS
        return BoundMethod(name, target) if is_write_only else self.attribute(target, name)

    def _evaluate_subscript(self, node: ast.Subscript) -> Value:
        container = self.unwrap(self.evaluate(node.value))
        match node.slice:
            case ast.Slice(lower, upper, None):
                start, stop = (to_index(self.evaluate(end), "an index") if end else None for end in (lower, upper))
                return self.get_slice(self.resolve(container), start, stop)
        if any(container is kind for kind in (frozenset, set, tuple, list, dict, deque)):  # a type, as in set[int]()
            self._check_annotation(node.slice)
            return container[Any]
        key = self.evaluate(node.slice)
        return self.subscript(self.resolve(container), key)

    def _evaluate_operator(self, node: ast.expr) -> Value:
        match node:
            case ast.BinOp(left, op, right):
                return self.binary(type(op), *self._evaluate_all(left, right))
            case ast.UnaryOp(ast.Not(), operand):
                return smt.not_(self.evaluate_test(operand))
            case ast.UnaryOp(ast.USub(), operand):
                return self.binary(ast.Sub, smt.ZERO, self.evaluate(operand))
            case ast.UnaryOp(ast.Invert(), operand):
                return self.invert_mask(self.evaluate(operand))
            case ast.BoolOp(junction, parts):
                return self._short_circuit(junction, parts)
            case ast.Compare(left, ops, [right, *further]) if not assigned_names(further):
                sides = self._evaluate_all(left, right)
                if isinstance(ops[0], ast.Lt | ast.LtE | ast.Gt | ast.GtE):
                    sides = list(map(self.unwrap, sides))
                if any(map(sym.is_array, sides)) and not further and not isinstance(ops[0], _IDENTITY_AND_MEMBERSHIP):
                    return self.compare_arrays(type(ops[0]), *sides)
                with self.read_only("in a chain of comparisons"):  # Python may not get to these operands
                    sides += map(self.evaluate, further)
                return smt.and_(*map(self._compare_operands, map(type, ops), sides, sides[1:]))
            case ast.IfExp(test, yes, no):
                holds = self.evaluate_test(test)
                return self._conditional(holds, lambda: self.evaluate(yes), lambda: self.evaluate(no))
        raise unsupported_expression(node)

    def _evaluate_comprehension(self, node: ast.GeneratorExp | ast.ListComp | ast.SetComp | ast.DictComp) -> Value:
        def element() -> Value:
            if isinstance(node, ast.DictComp):
                return sym.tuple_of(self.evaluate(node.key), self.evaluate(node.value))
            return self.evaluate(node.elt)

        items = self._comprehension(node.generators, element)
        if isinstance(node, ast.GeneratorExp):
            return self.make_iterator(items)
        if isinstance(node, ast.ListComp):
            return self.iterate(items, list)
        return self.to_set(items, set) if isinstance(node, ast.SetComp) else self.to_dict(items)

    def _evaluate_call(self, node: ast.Call) -> Value:
        function = self.evaluate(node.func)
        if (function is list or function is tuple) and len(node.args) == 1:
            self._consumed_calls.add(node.args[0])
        args = self.evaluate_arguments(node.args)
        keywords = {str(keyword.arg): self.evaluate(keyword.value) for keyword in node.keywords}
        self._consumed_function = getattr(function, "function", function) if node in self._consumed_calls else None
        self._consumed_calls.discard(node)
        # A later argument may have changed the object of an earlier one, so all are read again.
        args, keywords = list(map(self.resolve, args)), {k: self.resolve(x) for k, x in keywords.items()}
        first_obligation = len(self.obligations)
        result = self.call(function, args, keywords)
        if function is next and self._only_asks_for_existence(node, args):
            added = self.obligations[first_obligation:]
            self.obligations[first_obligation:] = [one for one in added if one.text != ONLY_ONE]
        return result

    def _only_asks_for_existence(self, node: ast.Call, args: list[Value]) -> bool:
        """Return whether this call of `next` only finds out if there is an item, so that any item may come first."""
        match args:
            case [OneShotIterator(items), None]:
                return is_never_none(items) and is_only_tested_for_none(node, self.scope.function)
        return False

    def _evaluate_dict(self, keys: Sequence[ast.expr | None], values: Sequence[ast.expr]) -> Value:
        """Evaluate `{key: value, **other}`. If all keys are fixed strings, the result is a record."""
        pairs, parts = list[tuple[Value, Value]](), list[Value]()
        for key_node, value_node in zip(keys, values, strict=True):
            if key_node:
                pairs.append((self.evaluate(key_node), self.evaluate(value_node)))
                parts.append(sym.tuple_of(sym.tuple_of(*pairs[-1])))
            elif sym.is_a(other := self.unwrap(self.evaluate(value_node)), dict):
                pairs.append((None, other))
                parts.append(other)
            elif isinstance(other, SymTuple) and is_dict_record(other.kind):
                pairs += zip(field_names(other.kind), other.items, strict=True)
                parts.append(other)
            else:
                raise Unsupported(f"** is applied to {sym.describe(other)}", "put dict(...) around it")
        if pairs and all(type(key) is str for key, _ in pairs):
            return make_keyed_record(dict(pairs))
        return reduce(self.merge_dicts, map(self.to_dict, parts), SymCollection(dict, ()))

    def _evaluate_element(self, node: ast.expr) -> Value:
        if not isinstance(node, ast.Starred):
            return sym.tuple_of(self.evaluate(node))
        starred = self.evaluate(node.value)
        return starred if isinstance(starred, Slice) else self.iterate(starred)

    def evaluate_arguments(self, nodes: Sequence[ast.expr]) -> list[Value]:
        """Evaluate the positional arguments of a call."""
        parts = (self.iterate(self._evaluate_element(node)) for node in nodes)
        return [arg for part in parts for arg in (part.items if isinstance(part, SymTuple) else [StarArgument(part)])]

    def make_closure(self, node: Definition) -> Closure:
        """Create the value of a lambda or a local function, with its defaults."""
        spec = node.args
        if not self.scope.function.__code__.co_flags & __future__.annotations.compiler_flag:
            annotations = [getattr(x, "annotation", None) for x in ast.iter_child_nodes(spec)]
            for annotation in filter(None, [*annotations, getattr(node, "returns", None)]):
                self._check_annotation(annotation)
        defaults = [*zip(reversed([*spec.posonlyargs, *spec.args]), reversed(spec.defaults), strict=False)][::-1]
        defaults += [(arg, default) for arg, default in zip(spec.kwonlyargs, spec.kw_defaults, strict=True) if default]
        return Closure(node, self.scope, {arg.arg: self.evaluate(default) for arg, default in defaults})

    def _check_annotation(self, node: ast.expr) -> None:
        local = [name for name in mentioned_names(node) if not self.scope.is_global(name)]
        require_plain_type(node, self.scope.function.__globals__, local)

    def _conditional(self, test: Term, yes: Callable[[], Value], no: Callable[[], Value]) -> Value:
        if test.op == "const":
            return yes() if test.data else no()
        with self.assuming(test):
            first = yes()
        with self.assuming(smt.not_(test)):
            return sym.merge(test, first, no())

    def _short_circuit(self, op: ast.boolop, parts: Sequence[ast.expr]) -> Value:
        """Evaluate `and` or `or`. If the operands have different types, only the truth of the result is known."""
        first = self.evaluate(parts[0])
        if len(parts) == 1:
            return first
        needs_rest = sym.to_bool(first) if isinstance(op, ast.And) else smt.not_(sym.to_bool(first))
        if needs_rest is smt.FALSE:
            return first
        with self.assuming(needs_rest):
            rest = self._short_circuit(op, parts[1:])
        # `first` is the result only if it is true for `or`, or false for `and`, which simplifies it.
        if isinstance(first, Term) and first.sort == smt.BOOL:
            first = smt.constant(isinstance(op, ast.Or))
        elif isinstance(first, sym.Maybe) and isinstance(op, ast.Or):
            first = first.value
        try:
            return sym.merge(needs_rest, rest, first)
        except Unsupported:
            return sym.TruthOnly(smt.ite(needs_rest, sym.to_bool(rest), smt.constant(isinstance(op, ast.Or))))

    def _comprehension(self, loops: Sequence[ast.comprehension], element: Callable[[], Value]) -> Value:
        """Evaluate a comprehension in its own scope, as nested maps over its loops that are then flattened."""

        def passing(level: int, tests: Sequence[ast.expr]) -> Value:
            """Return the items for one value of the variable of loop `level`: none unless it passes the `tests`."""
            if tests:
                holds = self.evaluate_test(tests[0])
                return self._conditional(holds, lambda: passing(level, tests[1:]), lambda: EMPTY_TUPLE)
            if level + 1 < len(loops):
                return loop(level + 1, self.evaluate(loops[level + 1].iter))
            # `substitute` refuses lambdas and iterators, which read variables later.
            return sym.tuple_of(sym.substitute(element(), {}))

        def loop(level: int, iterable: Value) -> Value:
            """Return the items that loop number `level` gives, with the loops inside it."""

            def iterate(item: Value) -> Value:
                self.assign(loops[level].target, item)
                return passing(level, loops[level].ifs)

            before, items = dict(self.scope.variables), self.iterate(iterable)
            with self.iterating(iterable):
                found = flatten(self.map_items(items, iterate))
            self.scope.variables = before
            return found

        if any(one.is_async for one in loops):
            raise Unsupported("a comprehension is asynchronous", "remove `async`")
        outermost, names = self.evaluate(loops[0].iter), frozenset(assigned_names(one.target for one in loops))
        read = set(mentioned_names(*(node for one in loops for node in (one.iter, *one.ifs))))
        for level, one in enumerate(loops):
            if read & set(assigned_names([one.target])) & set(assigned_names(other.target for other in loops[:level])):
                raise Unsupported("two loops of a comprehension have a variable of the same name", "rename one")
        scope = Scope(
            self.scope.function, {}, names, self.scope, frozenset(), len(self.iterators), is_comprehension=True
        )
        with self.in_scope(scope):
            return loop(0, outermost)

    def look_up_name(self, name: str) -> Value:
        """Return the value of a name, by Python's scoping rules."""
        _require_unmangled(name)
        scope: Scope | None = self.scope
        while scope is not None:
            if name in scope.local_names:
                found = scope.variables.get(name, Unsupported(f"{name} may have no value here", "give it one before"))
                if isinstance(found, Unsupported):
                    raise found
                return self.resolve(found)
            scope = scope.outer
        function = self.scope.function
        if name in function.__code__.co_freevars and function.__closure__:
            try:
                return to_symbolic(function.__closure__[function.__code__.co_freevars.index(name)].cell_contents)
            except ValueError:
                raise Unsupported(f"{name} has no value", "give it one before") from None
        for names in (function.__globals__, vars(builtins)):
            if name in names:
                return to_symbolic(names[name])
        raise Unsupported(f"{name} is not defined", "define or import it")

    def attribute(self, owner: Value, name: str) -> Value:
        """Evaluate `owner.name`."""
        _require_unmangled(name)
        if (found := self._library_attribute(owner, name)) is not MISSING:
            return found
        if isinstance(owner, SymTuple) and is_dict_record(owner.kind):
            if name in vars(dict):
                return BoundMethod(name, owner)
        elif name in ("total", "subtract") and is_counter(owner):
            return BoundMethod(name, owner)
        elif isinstance(owner, SymTuple) and name in field_names(owner.kind):
            return owner.items[field_names(owner.kind).index(name)]
        elif isinstance(owner, SymTuple | SymCollection) and _has_member(owner.kind, name):
            is_replace = name == "_replace" and issubclass(owner.kind, tuple)
            if is_replace or owner.kind in (range, dict, *sym.SEQUENCES, *sym.SETS):
                return BoundMethod(name, owner)
            return self._bind_member(inspect.getattr_static(owner.kind, name), owner, owner.kind)
        is_model = isinstance(owner, Model) and type(owner).__getattribute__ is object.__getattribute__
        if is_model or type(owner) in (type, ABCMeta, type(Protocol), ModuleType):
            # The classes Unsupported and SymTuple only serve as marks for a missing attribute. An attribute of the
            # instance or module itself is a plain value; one of the class is bound as Python does.
            member = inspect.getattr_static(owner, name, Unsupported)
            if not isinstance(owner, type) and vars(owner).get(name, SymTuple) is member:
                return to_symbolic(member)
            if member is not Unsupported:
                return self._bind_member(member, owner if is_model else None, type(owner) if is_model else owner)
        raise unsupported_attribute(owner, name)

    def _library_attribute(self, owner: Value, name: str) -> Value:
        """Evaluate `owner.name` for an Enum, a string, a logger, an array or an untracked value; else MISSING."""
        if is_plain_enum(owner) and name in owner.__members__:
            return to_symbolic(owner[name])
        if isinstance(owner, EnumWord) and name in ("name", "value"):
            return to_symbolic(getattr(owner.member, name))
        if isinstance(owner, SymString) and name == "name" and all(isinstance(x, EnumWord) for x in owner.words):
            return sym.FormattedString()
        if sym.is_array(owner) and name in ("T", "shape"):
            return self.array_attribute(owner, name)
        is_method = (type(owner) is str and name in ("format", "join")) or (
            owner is sym.LOGGER and name in LOGGING_METHODS
        )
        if sym.is_array(owner) or isinstance(owner, sym.Untracked):
            is_method = callable(getattr(owner.kind, name, None))
        return BoundMethod(name, owner) if is_method else MISSING

    def _bind_member(self, member: Any, instance: Value, kind: type) -> Value:
        """Read a class member through `instance` (None: through the class), as Python binds methods and properties."""
        if type(member) is staticmethod:
            return to_symbolic(member.__func__)
        if type(member) is classmethod and isinstance(member.__func__, FunctionType):
            return BoundMethod(member.__func__, kind)
        if type(member) in (FunctionType, CACHED_FUNCTION):
            return member if instance is None else BoundMethod(member, instance)
        if type(member) is property and instance is not None:
            return self.call_implicitly(member.fget, [instance], "a property")
        if type(member) in (MethodDescriptorType, ClassMethodDescriptorType) and member.__objclass__ is kind:
            return member
        if type(member) is WrapperDescriptorType:
            what = f"{member.__objclass__.__name__}.{member.__name__} is used"
            raise Unsupported(what, "use ordinary assignments and operators, in a class that is not frozen")
        if is_descriptor(member):
            raise Unsupported(f"a member of {kind.__name__} is a {type(member).__name__}", "use a method or a property")
        return to_symbolic(member)

    def _super_attribute(self, name: str) -> Value:
        """Evaluate `super().name`."""
        code = self.scope.function.__code__
        instance = self.look_up_name(code.co_varnames[0]) if code.co_argcount else None
        kind = instance.kind if isinstance(instance, SymTuple) else type(instance)
        is_method = isinstance(instance, Model | SymTuple) and self.scope.outer is None
        if is_method and issubclass(kind, self.look_up_name("__class__")):
            for base in (later := kind.__mro__[kind.__mro__.index(self.look_up_name("__class__")) + 1 :]):
                if name == "__init__" and not any(user_method(x, name) or declares_fields(x) for x in later):
                    return _do_nothing
                if name in vars(base):
                    return self._bind_member(vars(base)[name], instance, kind)
        raise Unsupported(f"super().{name} is not found", "use super() directly in a method")


def _do_nothing() -> None:
    """Stand for `super().__init__()` where that is the constructor of `object`."""


def _counts_at_most(a: Any, b: Any) -> bool:
    """Reimplement `a <= b` for Counters, as code that the interpreter can execute."""
    return all(a[key] <= b[key] for key in a) and all(a[key] <= b[key] for key in b)


def _has_member(kind: type, name: str) -> bool:
    return not issubclass(kind, sym.KeyedRecord) and any(name in vars(base) for base in kind.__mro__)


def _require_unmangled(name: str) -> None:
    if name.startswith("__") and not name.endswith("__"):
        raise Unsupported(f"the name {name} begins with two underscores", "use one")
