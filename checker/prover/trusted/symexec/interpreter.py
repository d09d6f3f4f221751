"""The interpreter that runs Python functions on symbolic values: SMT terms in place of numbers and Booleans.

    interpreter = Interpreter()
    x = smt.variable("x", smt.INT)
    interpreter.call(lambda a: a + 1 if a > 0 else 0, [x], {})    # the term ite(0 < x, x + 1, 0)
    interpreter.obligations                                       # what must hold for the call to raise no error

This module only puts the parts together. The abstract class `Evaluator` declares and documents the operations, and the
table below names the function that performs each. Such a function takes the evaluator as its first argument, and so
becomes a method by being assigned in the class.
"""

import ast
from collections.abc import Sequence

from . import dispatch
from .context import Translation
from .errors import Location
from .evaluator import Evaluator, Extension, Flow
from .loops import for_loops
from .operations import sorting
from .syntax import assignments, attributes, calls, control_flow, exceptions, expressions, statements


class Interpreter(Evaluator):
    """Executes one call of a Python function on symbolic values.

    `translation` collects facts across all calls of one model. Each of the `extensions` takes over some operations,
    and the first of them gets an operation first. `location` is the file and line blamed for errors outside the call.
    """

    def __init__(
        self,
        translation: Translation | None = None,
        extensions: Sequence[Extension] = (),
        location: Location = ("", 0),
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
    execute_loop = for_loops.execute_loop
    find_raised = exceptions.find_raised
    assign = assignments.assign

    # Expressions.
    evaluate = expressions.evaluate
    evaluate_node = expressions.evaluate_node
    evaluate_test = expressions.evaluate_test
    attribute = attributes.get_member

    # Calls.
    call = calls.call_function
    call_method = dispatch.call_method
    track_input = calls.track_input

    # Reading values.
    binary = dispatch.binary
    compare = dispatch.compare
    item = dispatch.item
    get_slice = dispatch.get_slice
    head = dispatch.head
    members = dispatch.members
    length = dispatch.length
    min_or_max = dispatch.min_or_max
    best_item = sorting.find_best_item
    sort = sorting.sort_items
    format_values = dispatch.format_values

    # Changing objects.
    with_item = dispatch.with_item
    set_item = dispatch.set_item
    write = dispatch.write
