"""Symbolic execution of formatted strings, `print` and `logging`.

Their output is no part of a run, so a formatted string has no contents: it can be printed, logged, formatted again or
made the name of a step. The arguments are executed like any other code, with their effects and their possible errors.
All code that formatting them may run falls under the rule of `implicit_calls`.
"""

from __future__ import annotations

import ast
import logging
import re
import string
from types import FunctionType

import numpy as np

from ..smt import terms as smt
from ..smt.terms import Term
from . import log_handlers, magnitudes
from . import values as sym
from .classes import field_names, find_field_formatters, find_formatters, has_own_formatting
from .implicit_calls import ImplicitCalls
from .operators import Slice, is_counter, is_defaultdict
from .preconditions import components, is_number, is_string, require_data
from .records import STEP_NAME
from .scopes import CAUGHT_ERROR, StarArgument, to_symbolic
from .values import EnumWord, SymCollection, SymString, SymTuple, Unsupported, Value, possible_words

LOGGING_METHODS = ("debug", "info", "warning", "error", "exception", "critical", "log")
LOGGING_KEYWORDS = {"exc_info", "stack_info", "stacklevel"}
_LONG_NUMBER = re.compile(r"\d{5}")
"""A width or a precision that is so large that formatting may fail for lack of memory."""


class Formatting(ImplicitCalls):
    """The layer of the interpreter that formats, prints and logs values."""

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`, if the function is one of the module `logging`."""
        if function is logging.getLogger and all(map(is_string, args)) and len(args) < 2 and not keywords:
            log_handlers.require_plain_named_logger(args[0] if args else "")
            return sym.LOGGER
        if name := next((name for name in LOGGING_METHODS if function is getattr(logging, name)), None):
            return self.call_method(to_symbolic(logging.root), name, args, keywords)
        return super().call(function, args, keywords)

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)`."""
        if value is sym.LOGGER:
            return self._log(name, args, keywords)
        if not isinstance(value, str):
            return super().call_method(value, name, args, keywords)
        if name == "format":
            return self._format_string(value, args, keywords)
        if name != "join" or len(args) != 1 or keywords:
            raise Unsupported(f"the method {name} of a string is used in this way", "write an f-string")
        return self._join(*args)

    def _log(self, method: str, args: list[Value], keywords: dict[str, Value]) -> None:
        """Execute a call such as `log.debug(...)`. Logging itself catches the error of a template that does not fit."""
        if method == "log":
            level, *args = args or [None]
            if not (isinstance(level, Term) and level.sort == smt.INT) or np.integer in sym.look_alikes:
                raise Unsupported("the level of a logging call may be no plain int", "call debug, info or warning")
            self.require_within(level, magnitudes.text_limit())
        if not args or isinstance(args[0], StarArgument) or keywords.keys() - LOGGING_KEYWORDS:
            what = f"the logging call {method} lacks its message, or has the keyword `extra`"
            raise Unsupported(what, 'write log.info("text %s", value)')
        template, *values = args
        if (type(template) is not str or "%(" in template) and any(map(_may_change_on_lookup, values)):
            raise Unsupported("a logging call may look up keys in its argument", 'write log.info("text %s", value)')
        sym.to_int(keywords.get("stacklevel", smt.ONE))
        sym.to_bool(keywords.get("stack_info"))
        error = keywords.get("exc_info", smt.constant(method == "exception"))
        if not (error is None or error is CAUGHT_ERROR or isinstance(error, Term)):
            raise Unsupported(f"exc_info is {sym.describe(error)}", "pass True, or the exception")
        self.format_values(args if error is None or error is smt.FALSE else [*args, CAUGHT_ERROR])

    def _join(self, parts: Value) -> Value:
        if not all(is_string(branch.item) for branch in sym.branches(self.iterate(parts))):
            raise Unsupported("join gets items that are no strings", "write separator.join(map(str, items))")
        return sym.FormattedString()

    def binary(self, op: type[ast.operator], a: Value, b: Value) -> Value:
        """Evaluate `a op b`, also for two strings that are added, and for `template % values`."""
        if op is ast.Add and is_string(a) and is_string(b):
            return a + b if type(a) is type(b) is str else sym.FormattedString()
        if op is not ast.Mod or type(a) is not str:
            return super().binary(op, a, b)
        if isinstance(b, sym.Untracked) and b.kind in (object, tuple):  # a tuple gives one value for each item
            raise b.error()
        is_one_value = not isinstance(b, SymTuple | SymCollection | sym.Maybe | Slice) or sym.is_a(b, list, *sym.SETS)
        values = b.items if isinstance(b, SymTuple) and issubclass(b.kind, tuple) else (b,) if is_one_value else None
        conversions = [one[1] for one in re.finditer(r"%%|%-?\d{0,4}(.?)", a) if one[0] != "%%"]
        fits = values is not None and len(values) == len(conversions)
        for conversion, value in zip(conversions, values or (), strict=False):
            fits = fits and (conversion in ("s", "r") or (conversion == "d" and is_number(value)))
        if not fits:
            raise Unsupported("the template of % is not known to fit its values", "write an f-string")
        return self.format_values([b])

    def format_field(self, value: Value, specification: str) -> Value:
        """Evaluate `format(value, specification)`. Only numbers and strings take a specification, such as ">3"."""
        sample = 0 if is_number(value) else "" if is_string(value) else None
        is_risky = specification.endswith("c") or _LONG_NUMBER.search(specification)
        try:
            fits = not is_risky and format(sample, specification) is not None
        except (TypeError, ValueError):
            fits = False
        if not fits:
            raise Unsupported(f"{sym.describe(value)} is formatted with :{specification}", "leave that part out")
        if specification.endswith(tuple("eEfFgG%")):
            self.require_within(value, magnitudes.FLOAT)
        return self.format_values([value])

    def format_values(self, values: list[Value]) -> sym.FormattedString:
        """Return a string that shows the values, in any way. Raises Unsupported if that may have an effect."""
        for value in values:
            if isinstance(value, StarArgument | Slice):
                self.format_values([value.items if isinstance(value, StarArgument) else value.items()])
            elif isinstance(value, Term):
                self.require_within(value, magnitudes.text_limit())
            elif isinstance(value, SymCollection):
                self._format_collection(value)
            elif isinstance(value, sym.Maybe):
                with self.assuming(value.test):
                    self.format_values([value.value])
            elif isinstance(value, SymTuple):
                self._format_record(value)
            elif isinstance(value, str | SymString):
                for word in possible_words(value):
                    if isinstance(word, EnumWord):
                        self._format_member(word)
            elif value is CAUGHT_ERROR:
                self._format_error()
            elif not isinstance(value, sym.FormattedString) and value not in (STEP_NAME, sym.LOGGER):
                require_data(value, "formatted")
        return sym.FormattedString()

    def _format_collection(self, items: SymCollection) -> None:
        if not is_plainly_formatted(items):
            what = f"formatting {sym.describe(items)} may run code of the model"
            raise Unsupported(what, "format a plain list or dict with its items")
        self.map_items(items, lambda item: self.format_values([item]))

    def _format_record(self, record: SymTuple) -> None:
        self._run_formatters(record.kind, record)
        fields = dict(zip(field_names(record.kind), record.items, strict=False))
        for name, function in find_field_formatters(record.kind):
            self.format_values([self.call_implicitly(function, [fields[name]], f"the repr function of {name}")])
        self.format_values(list(record.items))

    def _format_member(self, word: EnumWord) -> None:
        self._run_formatters(type(word.member), word)
        if type(value := word.member.value) not in (float, bytes, object):  # the standard `__repr__` shows the value
            self.format_values([to_symbolic(value)])

    def _format_error(self) -> None:
        """Format the exception that is being handled. It is not known which one that is, or under what condition."""
        for argument in map(self.resolve, list(self.heap.error_arguments)):
            if any(isinstance(part, SymTuple) and has_own_formatting(part.kind) for part in components(argument)):
                what = "an exception is formatted that may hold an object with its own __repr__ or __str__"
                raise Unsupported(what, "leave the exception out of the text")
            self.format_values([] if argument is CAUGHT_ERROR else [argument])

    def _run_formatters(self, kind: type, value: Value) -> None:
        for method in find_formatters(kind):
            what = f"__repr__ or __str__ of {kind.__name__}"
            if not isinstance(method, FunctionType):
                raise Unsupported(f"{what} is no plain method", "define it with `def`")
            if not is_string(self.call_implicitly(method, [value], what)):
                raise Unsupported(f"{what} returns no string", "return one")

    def _print(self, *values: Value, sep: Value = "", end: Value = "", flush: Value = None) -> None:
        if not (is_string(sep) and is_string(end)):
            raise Unsupported("sep or end of print is no string", "pass strings")
        log_handlers.require_plain_output()
        sym.to_int(smt.FALSE if flush is None else flush)
        self.format_values(list(values))

    def _format_string(self, template: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `template.format(*args, **keywords)`. It cannot fail if each field is plain and has an argument."""
        known_arguments = [arg for arg in args if not isinstance(arg, StarArgument)]
        try:
            fields = [one for _, *one in string.Formatter().parse(template) if one[0] is not None]
            is_plain = all(re.fullmatch(r"\w*", name or "") and not specification for name, specification, _ in fields)
            if is_plain:
                template.format(*[""] * len(known_arguments), **dict.fromkeys(keywords, ""))
        except (LookupError, AttributeError, TypeError, ValueError):
            is_plain = False
        if not is_plain:
            raise Unsupported("this use of format is not understood", "write an f-string")
        return self.format_values([*args, *keywords.values()])


def is_plainly_formatted(items: SymCollection) -> bool:
    """Return whether formatting a collection only formats its items. A Counter sorts them, and NumPy has options."""
    if is_counter(items):
        return all(isinstance(sym.value_of(branch.item), Term) for branch in items.branches)
    return not sym.is_array(items) or not any(map(np.get_printoptions().get, ("formatter", "override_repr")))


def _may_change_on_lookup(value: Value) -> bool:
    """Return whether a template such as "%(key)s" may add a key to this argument of a logging call."""
    if isinstance(value, sym.Maybe | StarArgument):
        return any(map(_may_change_on_lookup, components(value.value if isinstance(value, sym.Maybe) else value.items)))
    return is_defaultdict(value)
