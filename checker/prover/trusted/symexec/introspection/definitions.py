"""Gives the symbolic evaluator the syntax tree of a function, with the statements that it does not know rewritten."""

import builtins
from types import FunctionType

from precede.checker.core.code import source
from ..errors import RESTART, Unsupported
from ..rewriting.desugaring import desugar


def find_definition(function: FunctionType, rewrite: source.Rewrite = desugar) -> source.Definition:
    """Return the syntax tree of a function. Raises Unsupported if its source is missing, changed or too new."""
    code = function.__code__
    names = function.__builtins__  # type: ignore[attr-defined]
    if names is not vars(builtins):
        raise Unsupported(f"{code.co_name} has built-ins of its own")
    try:
        return source.find_definition(function, rewrite)
    except source.ChangedSource:
        error = Unsupported(f"the source of {code.co_name} differs from the loaded code", RESTART)
        raise error.at((code.co_filename, code.co_firstlineno)) from None
    except source.UnknownSyntax as syntax:
        raise Unsupported(f"{syntax} is not understood").at((code.co_filename, syntax.line)) from None
    except source.MissingSource:
        raise Unsupported(f"the source of {code.co_name} is not found") from None
