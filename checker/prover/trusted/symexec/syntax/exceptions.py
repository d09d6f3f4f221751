"""Symbolic execution of `try` and `contextlib.suppress`, by rewriting them into `if` statements.

    try:                          if k not in stamps:
        t = stamps[k]                 t = 0
    except KeyError:              else:
        t = 0                         t = stamps[k]

Outside a `try`, an operation that may raise, such as the look-up `stamps[k]`, records an obligation that rules the
error out. Within `evaluator.catching(catch)`, it also reports the class and the condition of its error to the function
`catch`.

A *trial execution* executes the first statement of the body in that way, and collects a `Raised` for each error that a
handler catches. Its effects are then undone. That is exact only if the statement has changed nothing before the
look-up, and if Python makes the look-up exactly once. Any other look-up remains a proof obligation, as outside a `try`:
the proof then shows that it never raises. A `raise` statement counts as a look-up that always fails.
"""

import ast
from collections.abc import Sequence
from contextlib import suppress

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from ..checkpoints import Checkpoint
from ..errors import Unsupported
from ..evaluator import Evaluator, Flow, Raised
from ..introspection.names import Node
from ..rewrite_advice import unsupported_statement
from ..rewriting.desugaring import insert_before_jumps
from ..rewriting.trees import build_assignment, build_call, build_constant
from ..values import Intrinsic, SymTuple, Value
from ..values.scopes import CAUGHT_ERROR
from .control_flow import evaluate_condition
from .statements import execute_basic

_PLAIN_BASES = {*KeyError.__mro__, IndexError, ValueError, RuntimeError}
"""The built-in exception classes whose constructors accept any arguments."""
_EMPTY_CLASS = {
    "__module__", "__doc__", "__weakref__", "__annotations__", "__slotnames__", "__firstlineno__",
    "__static_attributes__", "__annotate_func__", "__annotations_cache__",
}  # fmt: skip
"""The attributes of an exception class whose body is only a docstring. Python adds some of them on first use."""


def execute_try(evaluator: Evaluator, node: ast.Try) -> Flow:
    """Execute a `try`, by taking its first statement out. The rest remains in a `try`, which is treated likewise.

        try:                          if <first raises E>:
            first                         handler
            rest                      else:
        except E:                         first
            handler                       try: rest
                                          except E: handler

    The `else` block of the `try` runs once no statement is left.
    """

    def guarded(body: Sequence[ast.stmt]) -> list[ast.stmt]:
        """Return `body` inside a `try` with the same handlers; for an empty body, the `else` block."""
        return [_locate(ast.Try(list(body), node.handlers, node.orelse, []), node)] if body else node.orelse

    first, *rest = node.body
    # `otherwise` is the code for the case that the first statement raises nothing. Of an `if`, only the test counts as
    # that statement, and the `try` moves into both its sides.
    otherwise = [first, *guarded(rest)]
    if isinstance(first, ast.If):
        branches = (guarded([*body, *rest]) for body in (first.body, first.orelse))
        otherwise = [_locate(ast.If(first.test, *branches), first)]
    # Wrap that code in one `if` for each error, with the earliest outermost. The evaluator accepts a formula as a
    # constant. A compound statement gets no trial, so its errors remain obligations.
    is_compound = isinstance(first, ast.For | ast.While | ast.Try | ast.With)
    for error in reversed([] if is_compound else evaluator.find_raised(first, node.handlers)):
        otherwise = [_locate(ast.If(build_constant(error.test), error.handler, otherwise), first)]
    with evaluator.catching(None):  # an outer `try` must not get an error that this one would handle
        return evaluator.execute_block(otherwise)


def find_raised(evaluator: Evaluator, statement: ast.stmt, handlers: list[ast.ExceptHandler]) -> list[Raised]:
    """Return the errors of a statement, or of the test of an `if`, that the handlers catch, in their order.

    This is the trial: it executes the statement, notes the condition of each error, and undoes the effects.
    """
    caught = [(_error_classes(evaluator, clause), clause) for clause in handlers]
    scope, before, raised = evaluator.scope, Checkpoint(evaluator), list[Raised]()
    entry_path = evaluator.path

    def catch(error: type[Exception], test: Term) -> None:
        """Note an error, if a handler takes it and the statement has changed no variable and no object so far."""
        handler = next((clause for classes, clause in caught if issubclass(error, classes)), None)
        is_unchanged = all(scope.variables.get(name) is before.variables.get(name) for name in scope.local_names)
        if handler is None or not is_unchanged or before.later_writes():
            return
        # Z3 sorts out the errors that never happen, and simplifies those that always do.
        if not is_valid(smt.not_(test)):
            test = smt.TRUE if is_valid(smt.implies(entry_path, test)) else test
            raised.append(Raised(test, _handler_body(handler), len(evaluator.obligations)))

    # An unsupported construct is reported by the real execution, unless an error always comes before it.
    with suppress(Unsupported), evaluator.catching(catch), evaluator.at_node(statement), evaluator.in_statement():
        if isinstance(statement, ast.If):
            evaluate_condition(evaluator, statement.test)
        elif isinstance(statement, ast.Raise):
            evaluator.execute(statement)
        else:
            execute_basic(evaluator, statement)
    before.restore_variables()
    before.replace_writes(())
    _adjust_obligations(evaluator, raised)
    return raised


def _adjust_obligations(evaluator: Evaluator, raised: list[Raised]) -> None:
    """Keep the obligations of a trial up to its last caught error, each for the runs that get as far as its code.

    In `x = a[i] + b[k]` under `except KeyError`, Python evaluates `a[i]` even if `b[k]` then fails. The real execution
    covers only the runs without the error, so the obligation "i is an index" must be kept from the trial.
    """
    # The real execution records the later obligations again, for the case that no error has come before.
    del evaluator.obligations[raised[-1].first_obligation if raised else len(evaluator.obligations) :]
    # Python does not reach the code after a caught error, so its obligations need to hold only without that error.
    for error in raised:
        later = evaluator.obligations[error.first_obligation :]
        evaluator.obligations[error.first_obligation :] = [
            obligation._replace(formula=smt.or_(error.test, obligation.formula)) for obligation in later
        ]


def _offer_error(evaluator: Evaluator, name: ast.expr, args: list[ast.expr]) -> None:
    """Offer the error of `raise name(*args)` to the trial. A handler can do no more with it than print it."""
    if _is_plain_error(kind := evaluator.evaluate(name)):
        # `keep_in_error` is a built-in check: it evaluates the arguments, and makes sure that formatting them is safe.
        evaluator.evaluate(_locate(build_call(Intrinsic("keep_in_error"), *args), name))
        evaluator.raise_unless(smt.FALSE, kind)


def _error_classes(evaluator: Evaluator, handler: ast.ExceptHandler) -> tuple[type, ...]:
    with evaluator.read_only("where the errors to be caught are named"):
        named: Value = evaluator.evaluate(handler.type) if handler.type else BaseException
    classes = named.items if isinstance(named, SymTuple) and named.kind is tuple else (named,)
    if not all(type(kind) is type and issubclass(kind, BaseException) for kind in classes):
        raise Unsupported("`except` names something other than exception classes")
    return classes


def _is_plain_error(kind: Value) -> bool:
    """Return whether this is an exception class that takes any arguments, and has no code of the model."""
    if type(kind) is not type or not issubclass(kind, Exception):
        return False
    return all(base in _PLAIN_BASES or vars(base).keys() <= _EMPTY_CLASS for base in kind.__mro__)


def _handler_body(handler: ast.ExceptHandler) -> list[ast.stmt]:
    """Return the statements of a handler. As in Python, they bind the name in `except E as name`, and delete it again.

    Its value, CAUGHT_ERROR, can only be printed or logged.
    """
    if not handler.name:
        return handler.body
    assign = build_assignment(handler.name, CAUGHT_ERROR)
    delete = ast.Delete([ast.Name(handler.name, ast.Del())])
    return [_locate(assign, handler), *insert_before_jumps(handler.body, _locate(delete, handler)), delete]


def _locate(new: Node, old: ast.AST) -> Node:
    """Give a new node, and its new parts, the source line of an old one."""
    return ast.fix_missing_locations(ast.copy_location(new, old))


def execute_with(evaluator: Evaluator, node: ast.With) -> Flow:
    """Execute `with suppress(...)` as a `try`. Raises Unsupported for any other `with`."""
    match node.items:
        case [ast.withitem(ast.Call(function, errors, []), None)] if evaluator.evaluate(function) is suppress:
            handler = ast.ExceptHandler(ast.Tuple(errors, ast.Load()), None, [])
            _error_classes(evaluator, _locate(handler, node))  # Python evaluates them even if nothing is raised
            return execute_try(evaluator, _locate(ast.Try(node.body, [handler], [], []), node))
    raise unsupported_statement(node)


def execute_raise(evaluator: Evaluator, node: ast.Raise) -> Flow:
    """Execute a `raise`. Unless an enclosing `try` takes the error, the proof must show that it is never reached."""
    match node:
        case ast.Raise(ast.Name() | ast.Attribute() as name, None) if evaluator.catch:
            _offer_error(evaluator, name, [])
        case ast.Raise(ast.Call(ast.Name() | ast.Attribute() as name, args, []), None) if evaluator.catch:
            _offer_error(evaluator, name, args)
    return execute_basic(evaluator, node)
