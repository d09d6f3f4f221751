"""The evaluator: a `State`, and the table of the operations that execute Python code symbolically on it.

    evaluator = Evaluator()
    x = smt.variable("x", smt.INT)
    evaluator.call(lambda a: a + 1 if a > 0 else 0, [x], {})    # the term ite(0 < x, x + 1, 0)

The operations are plain functions in other modules, whose first argument is the evaluator. They call each other through
this table wherever the callee depends on the kind of a value or a node, or may be replaced by an `Extension`.
"""

from __future__ import annotations

import ast
from collections.abc import Sequence

from . import dispatch
from .context import Translation
from .extension import Extension
from .loops import for_loops
from .operations import sorting
from .state import State
from .syntax import assignments, attributes, calls, control_flow, exceptions, expressions, statements
from .syntax.control_flow import Flow


class Evaluator(State):
    """Executes Python functions on symbolic values. `call` is the entry point; `obligations` has the side conditions.

    Of several `extensions`, the first gets an operation first. `location` is blamed for errors outside any function.
    """

    def __init__(
        self,
        translation: Translation | None = None,
        extensions: Sequence[Extension] = (),
        location: tuple[str, int] = ("", 0),
    ) -> None:
        super().__init__(translation or Translation(), location)
        for extension in reversed(extensions):
            extension.attach(self)

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        match node:
            case ast.For(orelse=[]):
                return for_loops.execute_for(self, node)
            case ast.Try(finalbody=[]):
                return exceptions.execute_try(self, node)
            case ast.With():
                return exceptions.execute_with(self, node)
            case ast.Raise():
                return exceptions.execute_raise(self, node)
        return statements.execute_basic(self, node)

    # Statements.
    execute_block = control_flow.execute_block
    execute_if = control_flow.execute_if
    execute_loop = for_loops.execute_loop  # a `for` whose items are evaluated
    find_raised = exceptions.find_raised  # the errors of one statement in a `try`
    assign = assignments.assign

    # Expressions.
    evaluate = expressions.evaluate
    evaluate_node = expressions.evaluate_node  # the part of `evaluate` that depends on the kind of node
    evaluate_test = expressions.evaluate_test  # the formula "the expression is true"
    attribute = attributes.get_member  # owner.name

    # Calls.
    call = calls.call_function  # function(*args, **keywords)
    call_method = dispatch.call_method  # value.name(*args, **keywords)
    track_input = calls.track_input  # prepares an argument that the outermost call may change

    # Reading values.
    binary = dispatch.binary  # a + b
    compare = dispatch.compare  # a < b
    item = dispatch.item  # value[index]
    get_slice = dispatch.get_slice  # value[start:stop]
    head = dispatch.head  # the first item
    members = dispatch.members  # the items that iterating yields
    length = dispatch.length  # len(value)
    min_or_max = dispatch.min_or_max
    best_item = sorting.find_best_item  # the item with the least or the greatest key
    sort = sorting.sort_items  # sorted(items)
    format_values = dispatch.format_values  # f"{value}"

    # Changing objects.
    with_item = dispatch.with_item  # the contents after `value[index] = new`
    set_item = dispatch.set_item  # owner[key] = value
    write = dispatch.write  # every change of an object ends here
