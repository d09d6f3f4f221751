"""Executes each kind of statement other than `for` and `try`, mostly by handing it to the module for that kind.

A statement changes the variables of the current scope, and returns a `Flow`:

    x = a + 1       x becomes the term a + 1; the next statement is always reached
    return x        an `Exit` with the value of x; the next statement is never reached
    assert x > 0    a proof obligation: x > 0 wherever this line is reached
"""

import ast
import re
import sys

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import FALLS_THROUGH, Evaluator, Flow
from ..introspection.names import assigned_names, has_jump
from ..operations.iteration import iterate
from ..operations.mutation import ReadsTarget
from ..operations.sequences import concatenate
from ..rewrite_advice import NOT_RAISED, unsupported_statement
from ..rewriting.desugaring import rewrite_as_loop
from ..values import Value
from ..values.constants import to_symbolic
from ..values.scopes import YIELDED, Closure, Exit
from ..values.sites import find_sites
from .assignments import evaluate_assigned, execute_augmented, execute_delete
from .attributes import look_up_name
from .control_flow import evaluate_condition, execute_while_once
from .expressions import make_closure

_FIELD = re.compile(r"\w+(\.\w+|\['\w+'\])+")
"""A variable with attributes or constant keys, such as `state.stats['peak']`."""


def execute_basic(evaluator: Evaluator, node: ast.stmt) -> Flow:
    """Execute one statement that is no `for` and no `try`. Raises Unsupported for one without a translation."""
    match node:
        case ast.Pass() | ast.Expr(ast.Constant()) | ast.AnnAssign(ast.Name(), value=None):
            pass
        # A generator returns all that it has yielded, which the hidden variable YIELDED has collected.
        case ast.Return(source):
            result = source and evaluator.evaluate(source)
            result = look_up_name(evaluator, YIELDED) if YIELDED in evaluator.scope.variables else result
            return Flow(smt.FALSE, [Exit(ast.Return, smt.TRUE, dict(evaluator.scope.variables), result)])
        case ast.Continue() | ast.Break():
            return Flow(smt.FALSE, [Exit(type(node), smt.TRUE, dict(evaluator.scope.variables))])
        case ast.If() if _check_guarded_logging(evaluator, node) or _update_high_water_mark(evaluator, node):
            pass
        case ast.If(test, yes, no):
            return evaluator.execute_if(evaluate_condition(evaluator, test), yes, no)
        # In a model that stores queues, and so has `head_choices`, a `while` runs as an `if`, with the obligation that
        # it does not repeat. Loops that do repeat are intercepted before they get here.
        case ast.While(_, body, []) if evaluator.head_choices and not has_jump(body):
            return execute_while_once(evaluator, node)
        # A loop that is never entered.
        case ast.While(test, _, []) if evaluator.evaluate_test(test) is smt.FALSE:
            pass
        case ast.Assert(test):
            _require_no_error(evaluator, evaluator.evaluate_test(test), "the assertion holds")
        case ast.Raise():
            _require_no_error(evaluator, smt.FALSE, NOT_RAISED)
            return Flow(smt.FALSE, [])
        case ast.FunctionDef(name=name, decorator_list=[]):
            evaluator.bind(name, make_closure(evaluator, node))
        case ast.Import(aliases) | ast.ImportFrom(names=aliases, level=0):
            for alias in aliases:
                imported = _find_import(getattr(node, "module", None), alias.name)
                evaluator.bind(alias.asname or alias.name, imported)
        case _:
            _execute_simple(evaluator, node)
    return FALLS_THROUGH


def _execute_simple(evaluator: Evaluator, node: ast.stmt) -> None:
    """Execute an assignment, a `del`, a `yield` or an expression. Raises Unsupported for any other statement."""
    match node:
        case ast.Assign(targets, source):
            value = evaluate_assigned(evaluator, targets[0], source)
            for target in targets:
                evaluator.assign(target, value)
        case ast.AnnAssign(target, _, ast.expr() as source):
            evaluator.assign(target, evaluate_assigned(evaluator, target, source))
        case ast.AugAssign(target, op, source) if not assigned_names([source]):
            execute_augmented(evaluator, target, type(op), source)
        case ast.Delete([ast.Name() | ast.Subscript() as target]):
            execute_delete(evaluator, target)
        case ast.Expr(ast.Yield(ast.expr() as source)):
            _collect_yielded(evaluator, sym.tuple_of(evaluator.evaluate(source)))
        case ast.Expr(ast.YieldFrom(source)):
            _collect_yielded(evaluator, iterate(evaluator, evaluator.evaluate(source)))
        case ast.Expr(source):
            _execute_expression(evaluator, source)
        case _:
            raise unsupported_statement(node)


def _collect_yielded(evaluator: Evaluator, items: Value) -> None:
    """Add items to YIELDED. Python hands each out at once, but here all are collected first, so none may change."""
    evaluator.heap.yielded.update(find_sites(items))
    evaluator.scope.variables[YIELDED] = concatenate(evaluator, tuple, (look_up_name(evaluator, YIELDED), items))


def _require_no_error(evaluator: Evaluator, condition: Term, text: str) -> None:
    """Record the obligation of an `assert` or a `raise`, unless it holds with 2 or more processes, as in any run."""
    first, at_least_two = len(evaluator.obligations), smt.lt(smt.ONE, smt.PROCESS_COUNT)
    evaluator.require(condition, text)
    for added in evaluator.obligations[first:]:  # at most one
        mentions_count = at_least_two.symbols <= added.formula.symbols  # otherwise the solver need not be asked
        if mentions_count and is_valid(smt.implies(at_least_two, added.formula)):
            evaluator.obligations.pop()


def _check_guarded_logging(evaluator: Evaluator, node: ast.If) -> bool:
    """Check `if log.isEnabledFor(...):` around calls that change nothing, and return True; False for any other `if`.

    The test has no formula, so the calls are evaluated unconditionally, to find their possible errors.
    """
    match node:
        case ast.If(ast.Call(ast.Attribute(logger, "isEnabledFor"), [level], []), body, []):
            calls = [statement.value for statement in body if isinstance(statement, ast.Expr)]
            with evaluator.read_only("in code that depends on the log level"):
                if len(calls) == len(body) and evaluator.evaluate(logger) is sym.LOGGER:
                    sym.to_int(evaluator.evaluate(level))  # refuses a level that is no number
                    for call in calls:
                        evaluator.evaluate(call)
                    return True
    return False


def _update_high_water_mark(evaluator: Evaluator, node: ast.If) -> bool:
    """Execute `if size > stats.peak: stats.peak = size` for an untracked field, and return True; else return False."""
    match node:
        case ast.If(
            ast.Compare(a, [ast.Lt() | ast.LtE() | ast.Gt() | ast.GtE()], [b]), [ast.Assign([target], new)], []
        ) if _FIELD.fullmatch(text := ast.unparse(target)) and text in map(ast.unparse, (a, b)):
            mark, other = (a, b) if text == ast.unparse(a) else (b, a)
        case _:
            return False
    with evaluator.read_only("in the update of a statistic"):
        if not isinstance(old := evaluator.evaluate(mark), sym.Untracked):
            return False
        # The field becomes an unknown number that is no larger than any of these.
        evaluator.assign(mark, evaluator.call(max, [old, evaluator.evaluate(other), evaluator.evaluate(new)], {}))
    return True


def _execute_expression(evaluator: Evaluator, node: ast.expr) -> None:
    """Evaluate an expression for its effect.

    In `A.update(x for ... if x not in A)`, Python adds each item before it computes the next. Evaluating that raises
    ReadsTarget, and the statement is then executed again as an explicit loop, unless it has changed an object already.
    """
    writes, obligations = len(evaluator.heap.writes), len(evaluator.obligations)
    try:
        evaluator.evaluate(node)
    except ReadsTarget:
        if len(evaluator.heap.writes) > writes or not (loop := rewrite_as_loop(node)):
            raise
        del evaluator.obligations[obligations:]
        evaluator.call(Closure(loop, evaluator.scope, {}), [], {})


def _find_import(package: str | None, name: str) -> Value:
    """Return what `from package import name` binds, or `import name`. The import must not have to execute a module."""
    module = package or name
    loaded = sys.modules.get(module)
    if module in sys.stdlib_module_names and loaded and (not package or name in vars(loaded)):
        return to_symbolic(vars(loaded)[name] if package else loaded)
    raise Unsupported(f"{name} is imported in a function")
