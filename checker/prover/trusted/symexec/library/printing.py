"""`print` and `logging` in a model that is being proved. Output is no part of the algorithm, so it has no formula.

    log.debug("holding %s", packet)    # nothing, once it is shown that formatting `packet` changes and raises nothing

But such a call must not raise an error or change the state, which `evaluator.format_values` and the checks here make
sure of; otherwise they raise Unsupported. The arguments are executed symbolically like any other code, with their
effects and their possible errors. All loggers are one symbolic value, `LOGGER`. A logger whose handlers have code of
the model is refused (see `introspection.log_handlers`).
"""

import logging
from typing import Any

from ...smt import terms as smt
from ...smt.terms import Term
from .. import magnitudes
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection import log_handlers
from ..operations.dicts import is_defaultdict
from ..operations.special_methods import require_within
from ..rewrite_advice import unsupported_call
from ..values import Value, all_parts
from ..values.constants import to_symbolic
from ..values.preconditions import is_string
from ..values.scopes import CAUGHT_ERROR, StarArgument

LOGGING_METHODS = ("debug", "info", "warning", "error", "exception", "critical", "log")
LOGGING_KEYWORDS = {"exc_info", "stack_info", "stacklevel"}
"""The accepted keyword arguments. `extra` is not among them: it raises an error for some keys."""


def print_values(evaluator: Evaluator, *values: Value, sep: Value = "", end: Value = "", flush: Value = None) -> None:
    """Execute `print`."""
    if not (is_string(sep) and is_string(end)):
        raise Unsupported("sep or end of print is no string")
    log_handlers.require_plain_output()
    sym.to_int(smt.FALSE if flush is None else flush)  # only checks that it is a Boolean or a number
    evaluator.format_values(list(values))


def call_logger_method(evaluator: Evaluator, method: str, args: list[Value], keywords: dict[str, Value]) -> None:
    """Execute a call such as `log.debug(...)`. Logging itself catches the error of a template that does not fit."""
    if method == "log":
        level, *args = args or [None]
        # Logging rejects a NumPy integer, which any number may be in a model with arrays. It also formats the level.
        if not sym.is_integer(level) or evaluator.translation.uses_arrays:
            raise Unsupported("the level of a logging call may be no plain int")
        require_within(evaluator, level, magnitudes.text_limit())
    if unknown := keywords.keys() - LOGGING_KEYWORDS:
        raise Unsupported(f"the logging call {method} has the keyword `{min(unknown)}`")
    if not args or isinstance(args[0], StarArgument):
        raise Unsupported(f"the logging call {method} lacks its message")
    template, *values = args
    if (type(template) is not str or "%(" in template) and any(map(_may_change_on_lookup, values)):
        raise Unsupported("a logging call may look up keys in its argument")
    # These conversions only check the types: they raise Unsupported where Python might raise an error.
    sym.to_int(keywords.get("stacklevel", smt.ONE))
    sym.to_bool(keywords.get("stack_info"))
    error = keywords.get("exc_info", smt.constant(method == "exception"))
    if not (error is None or error is CAUGHT_ERROR or isinstance(error, Term)):
        raise Unsupported(f"exc_info is {sym.describe(error)}")
    # With `exc_info`, the exception is formatted too.
    evaluator.format_values(args if error is None or error is smt.FALSE else [*args, CAUGHT_ERROR])


def _may_change_on_lookup(value: Value) -> bool:
    """Return whether a template such as "%(key)s" may add a key to this argument, as it does to a defaultdict."""
    if isinstance(value, sym.Maybe | StarArgument):
        return any(map(_may_change_on_lookup, all_parts(value.value if isinstance(value, sym.Maybe) else value.items)))
    return is_defaultdict(value)


def call_logging(evaluator: Evaluator, function: Any, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Execute `logging.getLogger(name)`, or a call such as `logging.info(...)`, which goes to the root logger."""
    if function is not logging.getLogger:
        name = next(name for name in LOGGING_METHODS if function is getattr(logging, name))
        return evaluator.call_method(to_symbolic(logging.root), name, args, keywords)
    if keywords or len(args) > 1 or not all(map(is_string, args)):
        raise unsupported_call(function)
    log_handlers.require_plain_named_logger(args[0] if args else "")
    return sym.LOGGER
