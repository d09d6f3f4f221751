"""Reads from a model's syntax trees what its code may change.

A function has an *effect* if it changes anything but a *fresh* container: one that this function itself has created.
The analysis errs on the safe side: methods are matched by name, and whatever is unknown counts as an effect.
"""

import ast
import math
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterator
from inspect import isgeneratorfunction
from types import FunctionType, GenericAlias, ModuleType
from typing import Any

from ...code.bytecode import CONSTRUCTORS
from ...code.classes import user_method
from ...code.declared_fields import declared_fields
from ...code.source import Definition, SourceFunction
from .reachable import NotAnalysable, ReachableObjects, is_library, module_name

SET_METHODS = frozenset({
    "difference", "intersection", "isdisjoint", "issubset", "issuperset", "symmetric_difference", "union",
})  # fmt: skip
READING_METHODS = SET_METHODS | {
    "_asdict", "_make", "_replace", "bit_count", "bit_length", "copy", "count", "elements", "endswith", "format",
    "fromkeys", "get", "index", "items", "join", "keys", "most_common", "split", "startswith", "total", "values",
}  # fmt: skip
LIBRARY_METHODS = READING_METHODS.union(*map(dir, (list, set, deque, Counter, OrderedDict)))
CHANGING_METHODS = frozenset(name for name in LIBRARY_METHODS - READING_METHODS if not name.startswith("_"))

UNKNOWN: Any = object()
"""What `Scope.resolve` returns for an expression that is no constant name."""

Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp
_DISPLAYS = ast.List | ast.Set | ast.Dict | ast.ListComp | ast.SetComp | ast.DictComp
"""The expressions that create a new list, set or dict, such as `[]`."""
COLLECTION_BUILDERS = (list, set, dict, deque, frozenset, tuple, sorted)
_CLASS_FACTORIES = ("Enum", "Flag", "IntEnum", "IntFlag", "NamedTuple", "StrEnum", "make_dataclass", "namedtuple")


class Scope:
    """The names of one function of the model, with those of the functions inside it."""

    def __init__(self, source: SourceFunction) -> None:
        self.function, self.node = source.function, source.node
        self.nodes = [*walk(source.node)]
        """The nodes of the function that can run, parents first. The first is the definition itself."""
        self.parents = {id(child): node for node in self.nodes for child in ast.iter_child_nodes(node)}
        """The parent of each node, by the node's address."""
        self.bindings: dict[str, list[ast.AST]] = defaultdict(list)
        """For each local name, the nodes that bind it: an assignment, a parameter, a `def`, or something else."""
        for node in self.nodes[1:]:
            if isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load):
                self.bindings[node.id].append(self.parents[id(node)])
            elif isinstance(node, ast.arg | ast.FunctionDef | ast.pattern | ast.ExceptHandler):
                name = node.arg if isinstance(node, ast.arg) else getattr(node, "name", getattr(node, "rest", None))
                self.bindings[name or ""].append(node)
        for name in self.function.__code__.co_freevars:  # bound by an enclosing function, to something unknown
            self.bindings[name].append(ast.Pass())

    def resolve(self, node: ast.AST) -> Any:
        """Return the object that a global or built-in name stands for, such as `chain` or `math.inf`; or UNKNOWN."""
        if isinstance(node, ast.Name) and node.id not in self.bindings:
            builtins = self.function.__builtins__  # type: ignore[attr-defined]
            value = self.function.__globals__.get(node.id, builtins.get(node.id, UNKNOWN))
            return value.__origin__ if isinstance(value, GenericAlias) else value
        if isinstance(node, ast.Attribute) and isinstance(owner := self.resolve(node.value), ModuleType):
            return getattr(owner, node.attr, UNKNOWN)
        if isinstance(node, ast.Subscript) and any(self.resolve(node.value) is kind for kind in COLLECTION_BUILDERS):
            return self.resolve(node.value)
        return UNKNOWN

    def calls(self, node: ast.AST | None, *functions: Any) -> bool:
        """Return whether `node` is a call of one of these built-in functions."""
        return isinstance(node, ast.Call) and any(self.resolve(node.func) is function for function in functions)

    def is_fresh(self, node: ast.AST) -> bool:
        """Return whether `node` names a value that only this call of the function can have created."""
        if not isinstance(node, ast.Name) or node.id not in self.bindings or self._is_captured(node):
            return False
        arguments, bindings = self.node.args.args, self.bindings[node.id]
        if self.function.__name__ in ("__init__", "__post_init__") and arguments and bindings == arguments[:1]:  # self
            return True
        values = [assigned_value(binding) for binding in bindings if not isinstance(binding, ast.AugAssign)]
        literals = _DISPLAYS | ast.Constant | ast.Tuple
        return all(isinstance(value, literals) or self.calls(value, *COLLECTION_BUILDERS) for value in values)

    def _is_captured(self, node: ast.AST) -> bool:
        """Return whether `node` is in an inner function or comprehension, which may run many times in one call."""
        while not isinstance(node, Definition | Comprehension):
            node = self.parents[id(node)]
        return node is not self.node

    def is_inner_function(self, node: ast.AST) -> bool:
        """Return whether `node` is a lambda, or a name that only a `def` without decorators binds."""
        bindings = self.bindings.get(node.id, [node]) if isinstance(node, ast.Name) else [node]
        return all(isinstance(one, Definition) and not getattr(one, "decorator_list", ()) for one in bindings)


class Effects:
    """What the code of one model may change. The constructor raises NotAnalysable."""

    def __init__(self, reachable: ReachableObjects) -> None:
        # `reachable` has the `functions` and `classes` of the model, and the objects of the `library` that they use.
        self.scopes = [*{id(source.function): Scope(source) for source in reachable.functions}.values()]
        """One scope for each function that the model can reach."""
        self.function_names = {scope.function.__name__ for scope in self.scopes}
        self.data_attributes = _list_data_attributes(reachable.classes, self.scopes)
        """The attributes that may hold any function, so that their names say nothing about a call."""
        self.assigns_attributes = "__new__" in self.function_names  # it may return an old object
        """Whether the code assigns a global, or an attribute outside the constructor of its object."""
        for scope in self.scopes:
            for node in scope.nodes:
                self._require_plain_access(scope, node)
        self.has_default_dicts = defaultdict in reachable.library or "__missing__" in self.function_names
        """Whether merely reading a dict may add a key."""
        changes = (_is_change(scope, node, ignores_fresh=True) for scope in self.scopes for node in scope.nodes)
        self.changes_values = any(changes) or any(map(_may_change_arguments, reachable.library))
        """Whether the code may change an object in place that is not fresh, also by a function in a variable."""
        self._impure: set[str] = set()
        """The names of the functions that may have an effect."""
        self._find_impure_functions()
        self.has_exact_sums = not reachable.has_floats and "__radd__" not in self.function_names
        """Whether a sum is the same in any order: no variable holds a float, and no class defines `__radd__`."""
        self.has_plain_order = self.function_names.isdisjoint(("__lt__", "__gt__"))
        """Whether `<` is known to be a strict order, so that ties are all that `sorted` could show of a set's order."""
        self.may_ignore_order = not (
            self._has_implicit_effects()
            or _has_inexact_values(reachable)
            or any(_catches_or_rounds(node) for scope in self.scopes for node in scope.nodes)
        )
        """Whether any loop can be order-free. If not, the code has hidden effects, or may round numbers or catch
        exceptions, so that even a loop without visible effects could show its order."""

    def _find_impure_functions(self) -> None:
        """Add the functions with an effect to `_impure`, and then their callers, until there are no more."""
        definitions = [(scope, node) for scope in self.scopes for node in scope.nodes if isinstance(node, Definition)]
        named = [(_name_of(scope, node), scope, node) for scope, node in definitions]
        while True:
            new = {name for name, scope, node in named if name not in self._impure and self.has_effect(scope, node)}
            if not new:
                break
            self._impure |= new

    def _has_implicit_effects(self) -> bool:
        """Return whether an operator or an iteration may have an effect, although the code shows no call."""
        if self.has_default_dicts or any(name.endswith("__") for name in self._impure):
            return True
        generators = {scope.function.__name__ for scope in self.scopes if isgeneratorfunction(scope.function)}
        return any(_shares_iterator(scope, generators) for scope in self.scopes)

    def _require_plain_access(self, scope: Scope, node: ast.AST) -> None:
        """Raise NotAnalysable if `node` may change something that no snapshot of the model's variables shows."""
        name = scope.function.__name__
        if isinstance(node, ast.Attribute):
            # Special attributes such as `__dict__` reach around the analysis. Only a constructor may use some: to call
            # another constructor, or `object.__setattr__(self, ...)` as a frozen dataclass must.
            if node.attr.endswith("__") and node.attr not in ("__class__", "__name__", "__qualname__"):
                call = scope.parents[id(node)]
                on_self = isinstance(call, ast.Call) and any(map(scope.is_fresh, call.args[:1]))
                is_setup = node.attr in CONSTRUCTORS or (node.attr == "__setattr__" and on_self)
                if not (is_setup and name in CONSTRUCTORS):
                    raise NotAnalysable(f"{node.attr} in {name}")
            if node.attr == "cache_info":
                raise NotAnalysable(f"{node.attr} in {name}")
            if not isinstance(node.ctx, ast.Load) and not scope.is_fresh(node.value):
                self.assigns_attributes = True
                if (owner := scope.resolve(node.value)) is not UNKNOWN and is_library(owner):
                    raise NotAnalysable(f"an assignment to {ast.unparse(node)}")
        elif isinstance(node, ast.Call):
            is_factory = getattr(scope.resolve(node.func), "__name__", "") in _CLASS_FACTORIES
            if is_factory or (scope.calls(node, type) and len(node.args) > 1):
                raise NotAnalysable(f"a class inside {name}")
        elif isinstance(node, ast.Global):
            self.assigns_attributes = True
        elif isinstance(node, ast.Nonlocal) and set(node.names) & set(scope.function.__code__.co_freevars):
            raise NotAnalysable(f"nonlocal in {name}")

    def has_effect(self, scope: Scope, root: ast.AST) -> bool:
        """Return whether running `root`, with all that it calls, may have an effect. For a part of a function, a
        change of the function's fresh containers is one too."""
        is_whole_function = isinstance(root, Definition)
        for node in walk(root):
            assigns_variable = isinstance(node, ast.NamedExpr) and not is_whole_function
            if assigns_variable or _is_change(scope, node, is_whole_function) or self._names_impure(scope, node):
                return True
            if isinstance(node, ast.Call) and not all(self.is_known(scope, one) for one in _list_callees(scope, node)):
                return True
        return False

    def _names_impure(self, scope: Scope, node: ast.AST) -> bool:
        """Return whether `node` mentions a function that has an effect, which counts as calling it."""
        if not isinstance(node, ast.Name | ast.Attribute):
            return False
        value, name = scope.resolve(node), node.attr if isinstance(node, ast.Attribute) else node.id
        return (value.__name__ if isinstance(value, FunctionType) else name) in self._impure

    def is_known(self, scope: Scope, callee: ast.AST) -> bool:
        """Return whether the analysis can tell what `callee` is. It cannot for a function that is in a variable."""
        if (value := scope.resolve(callee)) is not UNKNOWN:
            if getattr(value, "__name__", "") in ("accumulate", "groupby", "starmap"):  # these call an argument
                return False
            return isinstance(value, type | FunctionType) or isinstance(getattr(value, "__self__", None), ModuleType)
        if isinstance(callee, ast.Attribute):
            return callee.attr in LIBRARY_METHODS or callee.attr in self.function_names
        return scope.is_inner_function(callee)


def _list_callees(scope: Scope, call: ast.Call) -> list[ast.expr]:
    """Return the function of a call, with one that is passed as `key=`, or to `map` and the like."""
    function = scope.resolve(call.func)
    takes_function = function is map or function is filter or module_name(function).endswith("functools")
    takes_function |= getattr(function, "__name__", "") in ("dropwhile", "takewhile", "filterfalse")
    keys = (keyword.value for keyword in call.keywords if keyword.arg == "key")
    return [call.func, *keys, *(call.args[:1] if takes_function else ())]


def _has_inexact_values(reachable: ReachableObjects) -> bool:
    """Return whether sums may be rounded, equal items may differ, or the equality of dicts may depend on order."""
    uses_inexact_library = any(value is kind for value in reachable.library for kind in (float, math, OrderedDict))
    return uses_inexact_library or any(map(_has_own_equality, reachable.classes))


def _catches_or_rounds(node: ast.AST) -> bool:
    """Return whether a node may catch an exception or make a float. Either can show the order of a loop's items."""
    is_float = isinstance(node, ast.Constant) and isinstance(node.value, float)
    return is_float or isinstance(node, ast.Try | ast.TryStar | ast.With | ast.Div)


def _name_of(scope: Scope, node: Definition) -> str:
    """Return the name by which a function, or one that is defined inside it, is called; "" for an inner lambda."""
    return scope.function.__name__ if node is scope.node else getattr(node, "name", "")


def _is_change(scope: Scope, node: ast.AST, ignores_fresh: bool) -> bool:
    """Return whether `node` itself may change a value. With `ignores_fresh`, a method such as `append` does not count
    if its object is fresh."""
    if isinstance(node, ast.AugAssign):  # `+=` changes a list in place
        is_number = isinstance(node.value, ast.Constant) and type(node.value.value) is int
        return not (is_number and isinstance(node.op, ast.Add | ast.Sub)) and not scope.is_fresh(node.target)
    if isinstance(node, ast.Attribute | ast.Subscript) and not isinstance(node.ctx, ast.Load):
        return not scope.is_fresh(node.value)
    if isinstance(node, ast.Name | ast.Attribute) and callable(value := scope.resolve(node)):
        return _may_change_arguments(value)
    if isinstance(node, ast.Attribute):
        return node.attr in CHANGING_METHODS and not (ignores_fresh and scope.is_fresh(node.value))
    return isinstance(node, ast.Global | ast.Nonlocal)


def _list_data_attributes(classes: list[type], scopes: list[Scope]) -> set[str]:
    """Return the names of the classes' fields and variables, and of the attributes that the code assigns."""
    names = {"type"}  # that of a `dataclasses.Field`
    for cls in classes:
        names.update(getattr(cls, "__dataclass_fields__", ()))
        names.update(name for name, member in vars(cls).items() if not isinstance(member, FunctionType))
    attributes = (node for scope in scopes for node in scope.nodes if isinstance(node, ast.Attribute))
    return names | {node.attr for node in attributes if isinstance(node.ctx, ast.Store)}


def _may_change_arguments(value: Any) -> bool:
    """Return whether calling `value` may change something. The model's own functions are read instead."""
    if isinstance(value, type | ModuleType) or (isinstance(value, FunctionType) and not is_library(value)):
        return False
    name = getattr(value, "__name__", "")
    is_in_place = module_name(value).removeprefix("_") in ("heapq", "operator") or name.startswith("insort")
    return is_in_place or name in CHANGING_METHODS or name in ("", "getattr", "next")


def _has_own_equality(cls: type) -> bool:
    """Return whether a set may take different values of a class for equal, and so keep the first that it gets."""
    if not all(member.in_equality for member in declared_fields(cls)):
        return cls.__hash__ is not None
    return user_method(cls, "__eq__") is not None and cls.__hash__ is not None


def _shares_iterator(scope: Scope, generators: set[str]) -> bool:
    """Return whether a function may read one iterator twice, so that one read decides what is left for the other."""

    def is_iterator(node: ast.AST | None) -> bool:
        if not isinstance(node, ast.Call):
            return isinstance(node, ast.GeneratorExp)
        is_lazy = scope.calls(node, iter, map, filter, zip, enumerate, reversed)
        name = ast.unparse(node.func).rpartition(".")[2]
        return is_lazy or name in generators or module_name(scope.resolve(node.func)) == "itertools"

    names = set()
    for name, bindings in scope.bindings.items():
        if any(is_iterator(assigned_value(one)) for one in bindings):
            names.add(name)
    reads = [n for n in scope.nodes if isinstance(n, ast.Name) and n.id in names and isinstance(n.ctx, ast.Load)]
    return len(reads) > len({read.id for read in reads}) or any(_is_in_loop(scope, read) for read in reads)


def _is_in_loop(scope: Scope, node: ast.AST) -> bool:
    if node is scope.node:
        return False
    parent = scope.parents[id(node)]
    # The iterable of a `for`, or of the first clause of a comprehension, is evaluated once, before that loop.
    if isinstance(parent, ast.comprehension) and parent.iter is node:
        owner: Any = scope.parents[id(parent)]
        return owner.generators[0] is not parent or _is_in_loop(scope, owner)
    if isinstance(parent, ast.For | ast.While | Comprehension | Definition) and parent is not scope.node:
        return getattr(parent, "iter", None) is not node or _is_in_loop(scope, parent)
    return _is_in_loop(scope, parent)


def list_targets(node: Any) -> list[ast.expr]:
    """Return the left sides of an assignment."""
    return node.targets if isinstance(node, ast.Assign) else [node.target]


def assigned_value(node: ast.AST) -> ast.expr | None:
    """Return the value if `node` assigns it to a single name."""
    if isinstance(node, ast.Assign | ast.AnnAssign) and [type(target) for target in list_targets(node)] == [ast.Name]:
        return node.value
    return None


def is_label_code(node: ast.AST) -> bool:
    """Return whether a statement is not the model's, but was inserted to count which labelled statements run."""
    return hasattr(node, "measures_coverage")


def walk(root: ast.AST) -> Iterator[ast.AST]:
    """Yield the nodes of a tree that run: not annotations, inserted statements, or the decorators of the root."""
    nodes = [root]
    for node in nodes:
        yield node
        for name in node._fields:
            if name not in ("annotation", "returns", "ctx") and (node is not root or name != "decorator_list"):
                value = getattr(node, name, None)
                if isinstance(value, list):
                    nodes += [part for part in value if isinstance(part, ast.AST) and not is_label_code(part)]
                elif isinstance(value, ast.AST):
                    nodes.append(value)
