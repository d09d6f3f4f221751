"""Compiles the functions of a model again, with `order_probes` wherever the order of a value can be seen.

    for d in pending: out.append(d)    becomes    for d in ordered(pending): out.append(d)
    sorted(pending, key=rank)          becomes    sort(pending, key=ordered(rank))    # records only a tie

Every iteration gets an order probe: `for`, comprehensions, unpacking, `*`, and the arguments of library functions. The
exceptions are those that provably hide the order: a comprehension without effects that builds a set or feeds `any`,
`all` or `sum`, and a loop that `is_order_free` accepts. Leaving one of these early can still hide an exception,
and is recorded.

The edits are planned on the unchanged syntax tree, and then applied. The probes go into the compiled code as constants,
so the model's modules need no new names.
"""

import ast
from collections import defaultdict
from collections.abc import Callable, Iterator
from copy import deepcopy
from functools import partial
from itertools import count
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from precede.models.attribute_uses import nested_code
from ...code.grammar import build_pair
from ...code.source import compile_quietly
from . import order_probes as probes
from .effects import (
    LIBRARY_METHODS,
    READING_METHODS,
    UNKNOWN,
    Comprehension,
    Effects,
    Scope,
    assigned_value,
    is_label_code,
    walk,
)
from .order_free_loops import is_order_free
from .reachable import NotAnalysable, ReachableObjects

NESTED_CALLS = ("from_iterable", "starmap")
"""These iterate over the items of an argument's items."""
ORDERED_RECEIVERS = ("elements", "most_common", "pop", "popitem")
"""The methods that may use the order of their object."""

_SEQUENCES = frozenset({list, tuple})
_CONSTANTS: dict[str, Any] = {}
"""The objects that replace the placeholder strings in compiled code."""


def compile_with_probes(reachable: ReachableObjects, effects: Effects) -> list[tuple[FunctionType, CodeType]]:
    """Return the functions that need probes, each with its new code. It changes the syntax trees in `reachable`.

    Raises NotAnalysable.
    """
    edits: dict[int, _Edit] = {}
    for scope in sorted(effects.scopes, key=lambda scope: len(scope.nodes)):  # inner functions first
        edits = _ProbePlanner(scope, effects).edits | edits
    compiled: dict[int, list[CodeType]] = {}
    changed = []
    for source in reachable.functions:
        old = source.function.__code__
        if id(source.module) not in compiled:
            tree = ast.fix_missing_locations(_ApplyEdits(edits).visit(source.module))
            try:
                compiled[id(source.module)] = [*nested_code(compile_quietly(tree, old.co_filename))]
            except SyntaxError, TypeError, ValueError:
                raise NotAnalysable(f"syntax in {old.co_filename} that cannot be instrumented") from None
        # Find the function's new code among all the code of its module.
        place = old.co_qualname, old.co_firstlineno, old.co_freevars
        found = [c for c in compiled[id(source.module)] if (c.co_qualname, c.co_firstlineno, c.co_freevars) == place]
        if len(found) != 1:
            raise NotAnalysable(f"the source of {old.co_name}")
        if found[0] != old:
            changed.append((source.function, _fill_constants(found[0])))
    return changed


def _fill_constants(code: CodeType) -> CodeType:
    """Return compiled code with each placeholder string replaced by the object that it stands for."""

    def fill(value: Any) -> Any:
        if isinstance(value, CodeType):
            return _fill_constants(value)
        return _CONSTANTS.get(value, value) if type(value) is str else value

    return code.replace(co_consts=tuple(map(fill, code.co_consts)))


def _constant(value: Any) -> ast.expr:
    """Return a placeholder for any object. The compiler accepts only literals, so `_fill_constants` puts it in."""
    _CONSTANTS[placeholder := f"\0probe {id(value)}"] = value
    return ast.Constant(placeholder)


def _call(function: Any, *arguments: ast.expr) -> ast.expr:
    return ast.Call(_constant(function), [*arguments], [])


def _use_order(node: ast.expr) -> ast.expr:
    """Return `node` inside the order probe `ordered`. A variable that holds a list or tuple skips the call."""
    if isinstance(node, ast.Attribute) and node.attr == "dests":
        return _call(probes.ordered_dests, node.value)
    if isinstance(node, ast.Name):
        is_sequence = ast.Compare(_call(type, node), [ast.In()], [_constant(_SEQUENCES)])
        return ast.IfExp(is_sequence, node, _call(probes.ordered, node))
    return _call(probes.ordered, node)


_Probe = Callable[..., Any] | None
"""A function of `order_probes`, or None where no order probe is needed."""
_Edit = list[Callable[[Any], Any]]
"""The functions that turn a node, whose children are edited already, into its replacement."""


class _ApplyEdits(ast.NodeTransformer):
    """Rewrites a tree from the leaves up. `edits` are keyed by the address of the original node."""

    def __init__(self, edits: dict[int, _Edit]) -> None:
        self._edits = edits

    def visit(self, node: ast.AST) -> Any:
        if is_label_code(node) or isinstance(node, ast.expr_context | ast.Constant):
            return node
        new = self.generic_visit(node)
        for edit in self._edits.get(id(node), ()):
            new = edit(new)
        return new


class _CallSite(NamedTuple):
    """What the syntax tells about a call."""

    node: ast.Call
    function: Any
    """The global or built-in that is called, or UNKNOWN."""
    name: str
    """The name of that function, or else of the method; empty if there is none."""
    only_argument: ast.expr | None
    """The positional argument, if there is exactly one."""

    @classmethod
    def describe(cls, scope: Scope, node: ast.Call) -> _CallSite:
        function = scope.resolve(node.func)
        if function is not UNKNOWN:
            name = getattr(function, "__name__", "")
        else:
            name = node.func.attr if isinstance(node.func, ast.Attribute) else ""
        has_one_argument = len(node.args) == 1 and not isinstance(node.args[0], ast.Starred)
        return cls(node, function, name, node.args[0] if has_one_argument else None)


class _ProbePlanner:
    """Chooses the probes for one function. It analyses the unchanged tree, and leaves `edits` by address of node."""

    def __init__(self, scope: Scope, effects: Effects) -> None:
        self.edits: dict[int, _Edit] = {id(node): [] for node in scope.nodes}
        self._scope, self._effects = scope, effects
        self._consumer_probes: dict[int, _Probe] = {}
        """For a comprehension that is an argument: the probe for its iterables, which depends on the function that
        consumes it. It is None in `set(x for x in items)`."""
        self._free_loop_probes: dict[int, _Probe] = {}
        """The same for the loops whose order does not matter."""
        for node in scope.nodes:  # parents first
            self._plan(node)

    def _plan(self, node: ast.AST) -> None:
        """Plan the order probes for one node, if it iterates over a value, formats one, or compares identities."""
        scope = self._scope
        match node:
            case ast.Call():
                self._plan_call(node)
            case ast.For():
                if id(node) not in self._free_loop_probes and is_order_free(self._effects, scope, node):
                    self._plan_order_free_loop(node)
                self._probe(node.iter, self._free_loop_probes.get(id(node), probes.ordered))
                self._edit(node, partial(_probe_loop_target, gives_tuples=self._gives_tuples(node.iter)))
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                self._plan_comprehension(node)
            case ast.Assign(targets, value):
                if any(isinstance(t, ast.Tuple | ast.List) or _is_slice(t) for t in targets):
                    self._probe(value, probes.ordered)
                    self._edit(node, _probe_assignment)
            case ast.AugAssign(_, ast.Add(), value) | ast.YieldFrom(value):
                self._probe(value, probes.ordered)
            # `*value`, unless its call has given it a probe. In `{*value}` or `set(*value)`, the order is hidden.
            case ast.Starred(value, ast.Load()) if not self.edits[id(value)]:
                if isinstance(scope.parents[id(node)], ast.Set) or id(node) in self._consumer_probes:
                    self._consumer_probes[id(value)] = None
                else:
                    self._probe(value, probes.ordered)
            case ast.AugAssign(target, ast.BitOr(), value):
                self._plan_merge(target, value)
            case ast.FormattedValue(value) | ast.BinOp(_, ast.Mod(), value) | ast.AugAssign(_, ast.Mod(), value):
                self._probe(value, probes.shown)
            case ast.Compare(left, operators, others) if any(isinstance(o, ast.Is | ast.IsNot) for o in operators):
                # `is` may tell equal objects apart, except against a constant or a global, as in `x is None`.
                operands = [left, *others]
                has_constant = any(isinstance(x, ast.Constant) or scope.resolve(x) is not UNKNOWN for x in operands)
                if len(others) > 1 or not has_constant:
                    self._probe_all(operands, probes.shown)
            case ast.AsyncFunctionDef() | ast.withitem(_, ast.Tuple() | ast.List()):
                raise NotAnalysable(ast.unparse(node))

    def _plan_order_free_loop(self, loop: ast.For) -> None:
        """Choose the order probe for a loop whose order does not matter, and for the loops in it."""
        fills = any(map(_fills_loose_value, walk(loop)))
        probe = probes.loose if fills else None
        for node in walk(loop):
            if isinstance(node, ast.Return):
                probe = probes.skippable_loose if fills else probes.skippable
                self._edit(node, lambda new: ast.Return(_call(probes.left_early, new.value or ast.Constant(None))))
        self._free_loop_probes |= dict.fromkeys(map(id, walk(loop)), probe)

    def _plan_call(self, node: ast.Call) -> None:
        call = _CallSite.describe(self._scope, node)
        if not self._plan_order_free_call(call) and not self._plan_call_of_other_code(call):
            self._plan_library_call(call)

    def _plan_order_free_call(self, call: _CallSite) -> bool:
        """Plan a call that shows little or nothing of its argument's order; return False for any other call."""
        scope, node, argument = self._scope, call.node, call.only_argument
        keys = [keyword.value for keyword in node.keywords if keyword.arg in ("key", None)]  # None stands for `**`
        set_methods = probes.UNORDERED_METHODS - self._effects.function_names  # not those that the model defines too
        # `set(items)` or `a.union(items)`: a comprehension among the arguments needs no order probe.
        if scope.calls(node, set, frozenset) or (call.function is UNKNOWN and call.name in set_methods):
            self._consumer_probes |= dict.fromkeys(map(id, node.args))
        elif scope.calls(node, any, all, sum) and isinstance(argument, Comprehension) and not node.keywords:
            # `any`, `all` and `sum` hide the order of a comprehension, except that a sum of floats is rounded.
            is_rounded = call.function is sum and not self._effects.has_exact_sums
            self._consumer_probes[id(argument)] = probes.ordered if is_rounded else None
        elif scope.calls(node, sorted, min, max) and argument and self._shows_only_ties(keys):
            # These are replaced by versions that record the order only if two items tie.
            replacement = {"sorted": probes.sort, "min": probes.minimum, "max": probes.maximum}[call.name]
            self._edit(node.func, lambda _: _constant(replacement))
            self._probe_all(keys, probes.ordered)
        elif scope.calls(node, min, max) and len(node.args) > 1:  # it compares its arguments, and iterates over none
            self._probe_all(keys, probes.ordered)
        elif call.function is dict and argument and not node.keywords:
            self._edit(node.func, lambda _: _constant(probes.build_dict))
        else:  # `defaultdict(factory)` needs no order probe
            return call.function is defaultdict and argument is not None and not node.keywords
        return True

    def _plan_call_of_other_code(self, call: _CallSite) -> bool:
        """Plan a call of the model's own code, or of a function known only at run time; return False for any other."""
        callee = call.node.func
        if call.function is UNKNOWN and not isinstance(callee, ast.Attribute):
            if not self._scope.is_inner_function(callee):
                self._probe(callee, probes.called)
            return True
        if call.name in NESTED_CALLS or isinstance(getattr(call.function, "__self__", None), set | dict):
            self._probe(callee, probes.called)
            return True
        is_own_method = call.name in self._effects.function_names and call.name not in _LIBRARY_NAMES
        return call.function is UNKNOWN and is_own_method

    def _plan_library_call(self, call: _CallSite) -> None:
        """Plan a call that may use the order of its arguments, or of the object whose method it is."""
        node, function, name, argument = call
        callee = node.func
        hides_order = name in probes.OPAQUE_CALLS if function is UNKNOWN else probes.hides_order(function)
        if hides_order:
            if function is UNKNOWN and name in self._effects.data_attributes:
                self._probe(callee, probes.called)
            return
        arguments = [*node.args, *(keyword.value for keyword in node.keywords)]
        if isinstance(callee, ast.Attribute) and name == "update" and argument and not node.keywords:
            self._plan_merge(callee.value, argument)
        elif isinstance(callee, ast.Attribute) and name in ORDERED_RECEIVERS and (name != "pop" or not arguments):
            self._probe(callee.value, probes.ordered)
            self._probe_arguments(call, arguments)
        elif (function is UNKNOWN and name not in _LIBRARY_NAMES) or not name:  # it may be any function
            self._probe(callee, probes.called)
        else:
            self._probe_arguments(call, arguments)

    def _probe_arguments(self, call: _CallSite, arguments: list[ast.expr]) -> None:
        """Put an order probe around each argument of a library function, which may iterate over it or format it."""
        node, function, name, _ = call
        # In `map(max, a, b)`, the function compares two items and iterates over neither.
        if function is map and len(node.args) > 2 and any(self._scope.resolve(node.args[0]) is f for f in (min, max)):
            arguments = arguments[1:]
        is_text = name in probes.TEXT_CALLS or (isinstance(function, type) and issubclass(function, BaseException))
        self._probe_all(arguments, probes.shown if is_text else probes.ordered)

    def _shows_only_ties(self, keys: list[ast.expr]) -> bool:
        """Return whether sorting with these key functions hides the order of its input, unless two items tie."""
        effects, scope = self._effects, self._scope
        are_pure = (effects.is_known(scope, key) and not effects.has_effect(scope, key) for key in keys)
        return effects.has_plain_order and all(are_pure)

    def _plan_merge(self, target: ast.expr, source: ast.expr) -> None:
        """Plan `target.update(source)` or `target |= source`. The probe reads the target again if that is harmless."""
        if all(isinstance(n, ast.Name | ast.Attribute | ast.Subscript | ast.Constant) for n in walk(target)):
            again = ast.parse(ast.unparse(target), mode="eval").body
            if not self._effects.has_effect(self._scope, again):
                return self._edit(source, lambda node: _call(probes.merged_into, again, node))
        return self._probe(source, probes.ordered)

    def _plan_comprehension(self, node: Comprehension) -> None:
        """Choose the order probe for the iterables of a comprehension, by what becomes of its items.

        A set hides their order and needs none. A list shows it. A dict or a generator only passes it on, and is loose.
        The function that consumes the result may override this, and a comprehension with effects always shows it.
        """
        default = {ast.SetComp: None, ast.ListComp: probes.ordered}.get(type(node), probes.loose)
        probe = default if isinstance(node, ast.DictComp) else self._consumer_probes.get(id(node), default)
        # A list that is only iterated over passes the order on, as a generator does.
        if isinstance(node, ast.ListComp) and probe is probes.ordered and self._is_only_iterated(node):
            probe = probes.loose
            self._edit(node, lambda new: _call(probes.LooseList, new))
        # Effects in the parts that run for each item would happen in the order of the items.
        first_iterable = node.generators[0].iter  # it is evaluated once, before the loop
        parts = (part for child in ast.iter_child_nodes(node) for part in _children(child))
        effects = (self._effects.has_effect(self._scope, part) for part in parts if part is not first_iterable)
        if not self._effects.may_ignore_order or any(effects):
            probe = probes.ordered
        # `any` and `all` may stop before an item that would have raised an exception.
        call = self._scope.parents[id(node)]
        if probe is None and isinstance(node, ast.GeneratorExp) and self._scope.calls(call, any, all):
            probe = self._plan_short_circuit(call, node)
        for clause in node.generators:
            self._probe(clause.iter, probe)
        # Unpacking an item uses its order too, and of two equal keys in a dict the later one wins.
        gives_tuples = [self._gives_tuples(clause.iter) for clause in node.generators]
        if isinstance(node, ast.DictComp) and probe is probes.loose and not _has_distinct_keys(node, gives_tuples[0]):
            self._edit(node, _collect_pairs)
        self._edit(node, lambda new: _probe_clause_targets(new, gives_tuples))

    def _plan_short_circuit(self, call: ast.AST, generator: ast.GeneratorExp) -> _Probe:
        """Plan what follows if this call of `any` or `all` stops early, and return the order probe for the iterables.

        A skipped item might have raised an exception. A simple generator is therefore evaluated again on all its items,
        which costs less than to repeat the model's call. For any other, the early stop is recorded.
        """
        if all(self._scope.calls(clause.iter, range, zip, enumerate) for clause in generator.generators):
            return None  # these have an order of their own, and their arguments have probes
        is_simple = len(generator.generators) == 1 and all(map(self._is_simple, [*walk(generator)][1:]))
        # `any(g)` becomes `any(g) and on_early_stop`, and `all(g)` becomes `all(g) or not on_early_stop`.
        on_early_stop = _call(probes.left_early)
        if is_simple:
            copy = deepcopy(generator)
            copy.generators[0].iter = _call(probes.if_set, copy.generators[0].iter)
            # `[element for x in if_set(items)] is not None`
            on_early_stop = ast.Compare(ast.ListComp(copy.elt, copy.generators), [ast.IsNot()], [ast.Constant(None)])
        # `on_early_stop` is always true, and is evaluated only if the call has stopped early.
        if self._scope.calls(call, any):
            self._edit(call, lambda new: ast.BoolOp(ast.And(), [new, on_early_stop]))
        else:
            self._edit(call, lambda new: ast.BoolOp(ast.Or(), [new, ast.UnaryOp(ast.Not(), on_early_stop)]))
        return None if is_simple else probes.skippable

    def _is_simple(self, node: ast.AST) -> bool:
        """Return whether a node has no loop and no effect, and names no function of the model."""
        if isinstance(node, ast.Call):
            is_reading = isinstance(node.func, ast.Attribute) and node.func.attr in READING_METHODS
            return is_reading or self._scope.calls(node, len, abs, isinstance, range, zip, enumerate)
        if isinstance(node, ast.Attribute):
            return node.attr not in self._effects.function_names
        return not isinstance(node, Comprehension | ast.Lambda | ast.NamedExpr | ast.Yield | ast.YieldFrom)

    def _is_only_iterated(self, node: ast.ListComp) -> bool:
        """Return whether a list goes into a variable whose every use has an order probe or is blind to the order."""
        scope = self._scope
        statement = scope.parents[id(node)]
        if assigned_value(statement) is not node:
            return False
        name = next(name for name, bindings in scope.bindings.items() if statement in bindings)
        uses = [n for n in scope.nodes if isinstance(n, ast.Name) and n.id == name and isinstance(n.ctx, ast.Load)]
        is_local = not any(isinstance(n, ast.Global | ast.Nonlocal) for n in scope.nodes)
        return scope.bindings[name] == [statement] and is_local and all(map(self._is_harmless_use, uses))

    def _is_harmless_use(self, use: ast.Name) -> bool:
        """Return whether a name is used as in `for x in name`, `if name`, `not name` or `len(name)`."""
        parent = self._scope.parents[id(use)]
        if isinstance(parent, ast.Call):
            return parent.args == [use] and self._scope.calls(parent, sorted, min, max, len, set, frozenset)
        is_negated = isinstance(getattr(parent, "op", None), ast.Not)
        return is_negated or use in (getattr(parent, "iter", None), getattr(parent, "test", None))

    def _gives_tuples(self, node: ast.expr) -> bool:
        """Return whether the items of an iterable are tuples for certain, so that unpacking them needs no probe."""
        is_of_dict = _is_items(node) and "items" not in self._effects.function_names
        return is_of_dict or self._scope.calls(node, zip, enumerate)

    def _probe_all(self, arguments: list[ast.expr], probe: _Probe) -> None:
        """Put `probe` around each argument of a call; for `*values`, it covers the items too."""
        for argument in arguments:
            if not isinstance(argument, ast.Starred):
                self._probe(argument, probe)
            else:
                self._probe(argument.value, probes.all_ordered if probe is probes.ordered else probe, always=True)

    def _probe(self, node: ast.expr, probe: _Probe, always: bool = False) -> None:
        """Put `probe` around an expression, unless it is None or the syntax shows that it would record nothing."""
        if probe is None or isinstance(node, ast.Constant):
            return
        if probe in (probes.ordered, probes.loose, probes.skippable) and not always:
            # A generator has the order of its iterables, so the order probe goes around those.
            if probe is probes.ordered and isinstance(node, ast.GeneratorExp):
                self._consumer_probes[id(node)] = probe
                return
            is_sequence = isinstance(node, ast.Tuple | ast.List | ast.ListComp | ast.Lambda) or _is_slice(node)
            if is_sequence or self._scope.calls(node, range, zip, enumerate, map, sorted, tuple, list, len):
                return
            if probe is probes.loose and self._gives_tuples(node):
                return
        self._edit(node, _use_order if probe is probes.ordered else lambda new: _call(probe, new))

    def _edit(self, node: ast.AST, edit: Any) -> None:
        """Add an edit. Parents are planned first, and their order probes go around the node's own replacement."""
        self.edits[id(node)].insert(0, edit)


_LIBRARY_NAMES = LIBRARY_METHODS.union(dir(str), dir(int), NESTED_CALLS)


def _children(node: ast.AST) -> list[ast.AST]:
    return [node.iter, *node.ifs] if isinstance(node, ast.comprehension) else [node]


def _fills_loose_value(node: ast.AST) -> bool:
    """Return whether a node yields, or may add a key to a dict: both keep the order of the loop around it."""
    is_stored = isinstance(node, ast.Subscript) and isinstance(node.ctx, ast.Store)
    return is_stored or isinstance(node, ast.Yield) or getattr(node, "attr", "") == "setdefault"


def _is_slice(node: ast.AST) -> bool:
    return isinstance(node, ast.Subscript) and isinstance(node.slice, ast.Slice)


def _is_items(node: ast.AST) -> bool:
    return isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr == "items"


def _has_distinct_keys(node: ast.DictComp, gives_tuples: bool) -> bool:
    """Return whether equal keys of a dict comprehension mean equal items, as in `{k: f(v) for k, v in d.items()}`."""
    target, source = node.generators[0].target, node.generators[0].iter
    if gives_tuples and _is_items(source) and isinstance(target, ast.Tuple):
        target = target.elts[0]
    names = [name.id for name in ast.walk(target) if isinstance(name, ast.Name)]
    return len(node.generators) == 1 and len(set(names)) == len(names) and ast.unparse(target) == ast.unparse(node.key)


def _collect_pairs(node: ast.DictComp) -> ast.expr:
    """Turn a dict comprehension into a probe on its pairs: if two have one key, their order decides which stays."""
    pairs = ast.ListComp(build_pair(node), node.generators)
    return _call(probes.build_dict_from_loose, ast.copy_location(pairs, node))


_numbers = count()
Unpacking = tuple[ast.expr, ast.expr]
"""A flat tuple of targets, and the probed value that it unpacks."""


def _split_target(target: ast.expr, unpackings: list[Unpacking]) -> ast.expr:
    """Return a name in place of a tuple of targets, and add the steps that unpack it, each with an order probe."""
    if isinstance(target, ast.Starred):
        return ast.Starred(_split_target(target.value, unpackings), ast.Store())
    if not isinstance(target, ast.Tuple | ast.List):
        return target
    name, inner = f"__item{next(_numbers)}__", list[Unpacking]()
    unpackings += [(_split_inner_targets(target, inner), _use_order(ast.Name(name, ast.Load()))), *inner]
    return ast.Name(name, ast.Store())


def _split_inner_targets(target: ast.expr, unpackings: list[Unpacking]) -> ast.expr:
    """Like `_split_target`, but keep the outermost tuple: its value is a tuple for certain, or has a probe already."""
    if not isinstance(target, ast.Tuple | ast.List):
        return target
    before = len(unpackings)
    flat = ast.Tuple([_split_target(part, unpackings) for part in target.elts], ast.Store())
    if len(unpackings) > before and any(isinstance(part, ast.Attribute | ast.Subscript) for part in ast.walk(target)):
        raise NotAnalysable("a nested assignment to items")  # the order of its assignments would change
    return flat


def _assignments(unpackings: list[Unpacking], where: ast.AST) -> Iterator[ast.stmt]:
    return (ast.copy_location(ast.Assign([target], value), where) for target, value in unpackings)


def _probe_loop_target(loop: ast.For, gives_tuples: bool) -> ast.For:
    """Turn `for a, b in items` into `for item in items: a, b = ordered(item)`: an item may be a set."""
    unpackings: list[Unpacking] = []
    loop.target = (_split_inner_targets if gives_tuples else _split_target)(loop.target, unpackings)
    loop.body[:0] = _assignments(unpackings, loop)
    return loop


def _probe_assignment(node: ast.Assign) -> list[ast.stmt]:
    """Turn `a, (b, c) = value` into `a, item = value; b, c = ordered(item)`."""
    unpackings: list[Unpacking] = []
    node.targets = [_split_inner_targets(target, unpackings) for target in node.targets]
    return [node, *_assignments(unpackings, node)]


def _probe_clause_targets(node: Comprehension, gives_tuples: list[bool]) -> Comprehension:
    """Turn the clause `for a, b in items` into `for item in items for a, b in [ordered(item)]`."""
    clauses = []
    for clause, is_tuple in zip(node.generators, gives_tuples, strict=True):
        unpackings: list[Unpacking] = []
        target = (_split_inner_targets if is_tuple else _split_target)(clause.target, unpackings)
        clauses.append(ast.comprehension(target, clause.iter, [], 0))
        clauses += [ast.comprehension(flat, ast.List([value], ast.Load()), [], 0) for flat, value in unpackings]
        clauses[-1].ifs = clause.ifs
    node.generators = clauses
    return node
