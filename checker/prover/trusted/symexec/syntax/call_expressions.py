"""Evaluates the function and the arguments of a call in Python's order. The module `calls` then executes it.

A few calls also depend on how they are written, which no value shows:

    list(generator())        Python runs the generator at once, so it may change objects
    deque(maxlen=5)          the number is surely Python's own, and none of NumPy's
    next(it, None) is None   it does not matter which item comes first
"""

import ast
from collections import deque
from types import FunctionType

from precede.checker.core.code.classes import user_method
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.definitions import find_definition
from ..operations.array_values import require_no_boolean
from ..operations.collection_methods import PlainInt
from ..operations.iteration import ONLY_ONE, iterate
from ..values import SymCollection, SymTuple, Value
from ..values.scopes import BoundMethod, OneShotIterator, Slice, StarArgument
from .attributes import look_up_name


def evaluate_call(evaluator: Evaluator, node: ast.Call) -> Value:
    """Evaluate the function and the arguments of a call in Python's order, and then make the call."""
    function = evaluator.evaluate(node.func)
    if (function is list or function is tuple) and len(node.args) == 1:
        evaluator.eager_calls.nodes.add(node.args[0])
    if function is print and any(keyword.arg == "file" for keyword in node.keywords):
        raise Unsupported("print has the keyword `file`")
    args = _evaluate_arguments(evaluator, node)
    keywords = {str(keyword.arg): evaluator.evaluate(keyword.value) for keyword in node.keywords}
    # If this call is itself the argument of `list` or `tuple`, tell the function that is about to run.
    callee = function.function if isinstance(function, BoundMethod) else function
    evaluator.eager_calls.callee = callee if node in evaluator.eager_calls.nodes else None
    evaluator.eager_calls.nodes.discard(node)
    # A later argument may have changed the object of an earlier one, so all are read again.
    args, keywords = list(map(evaluator.resolve, args)), {k: evaluator.resolve(x) for k, x in keywords.items()}
    _check_numpy_keywords(evaluator, node, function, keywords)
    first_obligation = len(evaluator.obligations)
    result = evaluator.call(function, args, keywords)
    # `next` on items of unknown order requires that there is only one. That obligation is dropped if the code only
    # tests the result for None, since any item gives the same answer then.
    if function is next and _only_asks_for_existence(evaluator, node, args):
        added = evaluator.obligations[first_obligation:]
        evaluator.obligations[first_obligation:] = [one for one in added if one.text != ONLY_ONE]
    return result


def _evaluate_arguments(evaluator: Evaluator, call: ast.Call) -> list[Value]:
    """Evaluate the positional arguments of a call. An `*xs` of unknown length becomes one `StarArgument`."""
    match call.args:
        # In `f(*xs, key=g())`, CPython takes the items of `xs` only after it has called `g`. They are taken first
        # here, which gives the same for a tuple.
        case [ast.Starred(source)] if not all(_is_inert(keyword.value) for keyword in call.keywords):
            starred = evaluator.evaluate(source)
            is_tuple = isinstance(starred, SymTuple | SymCollection) and issubclass(starred.kind, tuple)
            if not is_tuple or user_method(starred.kind, "__iter__"):
                raise Unsupported("a keyword after a lone * is computed")
            parts = [iterate(evaluator, starred)]
        case nodes:
            parts = [iterate(evaluator, evaluate_element(evaluator, node)) for node in nodes]
    arguments: list[Value] = []
    for part in parts:
        if isinstance(part, SymTuple):  # its length is known: a plain argument, or an `*xs` of so many items
            arguments.extend(part.items)
        else:
            arguments.append(StarArgument(part))
    return arguments


def evaluate_element(evaluator: Evaluator, node: ast.expr) -> Value:
    """Return the items that one element of a display or a call contributes: one for `x`, and all for `*xs`."""
    if not isinstance(node, ast.Starred):
        return sym.tuple_of(evaluator.evaluate(node))
    starred = evaluator.evaluate(node.value)
    return starred if isinstance(starred, Slice) else iterate(evaluator, starred)


def _is_inert(node: ast.expr) -> bool:
    """Return whether evaluating the expression evidently changes nothing. A property might read a defaultdict."""
    match node:
        case ast.Name() | ast.Constant() | ast.UnaryOp(operand=ast.Constant()) | ast.Tuple([]):
            return True
        case ast.Lambda(parameters):
            return not parameters.defaults and not any(parameters.kw_defaults)
    return False


def _check_numpy_keywords(evaluator: Evaluator, node: ast.Call, function: Value, keywords: dict[str, Value]) -> None:
    """Handle the two keyword arguments for which Python rejects NumPy's scalars: `maxlen` and `reverse`.

    A term does not tell those from Python's own; only the syntax can. A `maxlen` that is surely Python's is marked as a
    `PlainInt`, in `keywords` itself. A Boolean `reverse` that may be NumPy's is refused, even if its value is known.
    """
    if function is deque and any(x.arg == "maxlen" and _is_plain_int(evaluator, x.value) for x in node.keywords):
        keywords["maxlen"] = PlainInt(keywords["maxlen"])
    is_sort_method = isinstance(function, BoundMethod) and function.function == "sort"
    is_sort = is_sort_method or function is sorted or function is list.sort
    if is_sort and any(x.arg == "reverse" and not _is_plain_int(evaluator, x.value) for x in node.keywords):
        require_no_boolean(evaluator, keywords["reverse"], "the option reverse")


def _is_plain_int(evaluator: Evaluator, node: ast.expr) -> bool:
    """Return whether the expression is written as a whole number or as `int(...)`, and so is none of NumPy's."""
    match node:
        case ast.Constant(int()):
            return True
        case ast.Call(ast.Name(name)):
            return look_up_name(evaluator, name) is int
    return False


def _only_asks_for_existence(evaluator: Evaluator, node: ast.Call, args: list[Value]) -> bool:
    """Return whether this call of `next` only finds out if there is an item, so that any item may come first."""
    match args:
        case [OneShotIterator(SymCollection() as items), None]:
            is_never_none = all(isinstance(b.item, Term | SymTuple | SymCollection) for b in items.branches)
            return is_never_none and _is_only_tested_for_none(node, evaluator.scope.function)
    return False


def _is_only_tested_for_none(expression: ast.expr, function: FunctionType) -> bool:
    """Return whether the function uses this expression only in `is None` and `is not None`, also through a variable."""
    nodes = list(ast.walk(find_definition(function)))

    def users_of(part: ast.AST) -> list[ast.AST]:
        """Return the parents of a node in the syntax tree. A rewriting may have put one node in several places."""
        return [node for node in nodes if part in ast.iter_child_nodes(node)]

    def is_only_tested(variable: str) -> bool:
        """Return whether each mention of the variable is a test for None or an assignment to it."""
        mentions = (node for node in nodes if isinstance(node, ast.Name) and node.id == variable)
        return all(_is_none_test(user) or _target_of(user) is name for name in mentions for user in users_of(name))

    # Each parent of the expression must test it for None, or assign it to such a variable.
    users = [(user, _target_of(user)) for user in users_of(expression)]
    return bool(users) and all(is_only_tested(target.id) if target else _is_none_test(user) for user, target in users)


def _is_none_test(node: ast.AST) -> bool:
    match node:
        case ast.Compare(_, [ast.Is() | ast.IsNot()], [ast.Constant(None)]):
            return True
    return False


def _target_of(node: ast.AST) -> ast.Name | None:
    match node:
        case ast.Assign([ast.Name() as target]) | ast.AnnAssign(ast.Name() as target):
            return target
    return None
