"""Inspects a property that is a Python function, and wraps it for the checker.

Its parameter names determine its *property kind*: `def small(packet): ...` is called for each packet, and
`def grows(before, after): ...` for each step. The wrappers report its errors, give it copies of mutable values, and
test it for a dependence on the order of sets. `spec` is the property's name, for error messages.

A property of packets is also called for each `Signal`, which has no `message`, and often other control information. If
the property never expected one, its failure on a signal is excused, and the signal is skipped. If it did, the failure
is a mistake that must be reported. Calling it does not always tell which it is: `is_small(packet.control) and
packet.message.number < 3` may return False for a signal without getting to the attribute. So its bytecode is read.
"""

from __future__ import annotations

import dis
from collections.abc import Callable, Iterable
from enum import Enum, auto
from functools import partial
from itertools import count, pairwise
from types import CodeType, FunctionType
from typing import Any

from precede.checker.imports.scope import Scope, job_scopes
from precede.checker.support.errors import PropertyError, SpecificationError
from precede.checker.support.notebook_cells import name_source
from precede.models import Packet, Signal
from precede.models.introspection import read_signature
from .code.reach import Link, NamedCode
from .loading.prints import redirect_stdout_to_stderr
from .loading.user_code import calls_user_code, error_line, format_exception, raise_if_stop
from .model_calls.set_order import DEPENDS_ON_ORDER, MAX_CACHED, REBUILT, REVERSED, UNCHANGED, SetOrder, orders_to_try
from .model_calls.snapshots import copy_each
from .model_calls.values import copy_value, is_plain, type_with_article

PARAMETERS_BY_KIND = {
    "state": ("model", "process", "state", "past"),
    "packet": ("model", "packet", "past"),
    "step": ("model", "process", "before", "event", "after", "past"),
    "global": ("model", "states", "deliveries", "pasts"),
    "final-state": ("model", "final_states", "deliveries", "pasts"),
}
"""The parameter names that a property function of each kind may use."""
ALL_STATES = frozenset({"states", "final_states"})
"""The parameters whose value is a tuple with the state of each process."""
MODEL_VALUES = frozenset({"state", *ALL_STATES, "packet", "before", "event", "after"})
"""The parameters whose values come from the model, and so may be mutable or hold sets."""
OTHER_TYPE_TESTS = frozenset({"AttributeError", "__name__", "_fields"})
"""The names by which a property can tell a signal from a packet without naming either class."""


def infer_kind(spec: str, function: Callable[..., Any]) -> tuple[str, frozenset[str]]:
    """Infer the kind of a property from its parameter names; also return the parameters to pass."""
    inner, args, keywords = unwrap_partial(function)
    try:
        signature = read_signature(partial(inner, *args, **keywords))
    except ValueError:
        raise SpecificationError(f"{spec}: the partial binds arguments that its function does not take") from None
    parameters = [p for p in signature.parameters.values() if p.name not in keywords]
    non_keyword = {p.name for p in parameters if p.kind in (p.POSITIONAL_ONLY, p.VAR_POSITIONAL, p.VAR_KEYWORD)}
    known = {name for names in PARAMETERS_BY_KIND.values() for name in names}
    unknown = sorted(non_keyword | {p.name for p in parameters if p.default is p.empty and p.name not in known})
    forms = "; ".join(f"{kind}: {', '.join(names)}" for kind, names in PARAMETERS_BY_KIND.items())
    advice = f"choose all parameters from one of these lists ({forms})"
    if unknown:
        raise SpecificationError(f"{spec} asks for {unknown[0]!r}: {advice}")
    needs = frozenset(p.name for p in parameters if p.name in known)
    kind = "packet" if "packet" in needs else "state"
    if needs & {"before", "event", "after"}:
        kind = "step"
    if needs & {"states", "deliveries", "pasts"}:
        kind = "global"
    if "final_states" in needs:
        kind = "final-state"
    if not needs or not needs <= set(PARAMETERS_BY_KIND[kind]):
        mixed = f"mixes {', '.join(sorted(needs))}" if needs else "asks for nothing"
        raise SpecificationError(f"{spec} {mixed}: {advice}")
    return kind, needs


def unwrap_partial(function: Any) -> tuple[Any, tuple[Any, ...], dict[str, Any]]:
    """Return the function inside any `functools.partial`, with the positional and keyword arguments bound to it."""
    if type(function) is not partial:
        return function, (), {}
    inner, args, keywords = unwrap_partial(function.func)
    return inner, (*args, *function.args), keywords | function.keywords


def guard_function(spec: str, function: Callable[..., Any]) -> Callable[..., bool]:
    """Return a user's function as a predicate that gets copies of mutable values, and raises only PropertyError."""
    return _test_set_orders(spec, _pass_copies(wrap_with_error_checks(spec, function)))


def wrap_with_error_checks(spec: str, function: Callable[..., Any]) -> Callable[..., bool]:
    """Wrap a property so that it raises PropertyError if it fails, or returns anything but a bool."""
    file = unwrap_partial(function)[0].__code__.co_filename
    scope = next(reversed(job_scopes.get() or ()), None)

    @calls_user_code
    def evaluate(**values: Any) -> bool:
        try:
            with redirect_stdout_to_stderr():
                if scope is None or scope is Scope.current:
                    result = function(**values)
                else:
                    with scope:
                        result = function(**values)
        except BaseException as error:
            raise_if_stop(error)
            line = error_line(error, file)
            place = f"{name_source(file)}, line {line}"
            raise _property_error(spec, f"raised {format_exception(error)} ({place})") from error
        if not isinstance(result, bool):
            returned = type_with_article(result)
            raise _property_error(spec, f"returned {returned}: let every path return True or False")
        return result

    return evaluate


def _pass_copies(predicate: Callable[..., bool]) -> Callable[..., bool]:
    """Wrap a property so that it cannot change a state or packet, as even reading a defaultdict would."""
    # Recent values that needed no copy, by address. Holding them keeps their addresses taken.
    immutable: dict[int, Any] = {}

    def evaluate(**values: Any) -> bool:
        for name in MODEL_VALUES.intersection(values):
            if id(value := values[name]) in immutable:
                continue
            if not is_plain(value):
                values[name] = copy_each(value) if name in ALL_STATES else copy_value(value)
            if values[name] is value:
                if len(immutable) >= MAX_CACHED:
                    immutable.clear()
                immutable[id(value)] = value
        return predicate(**values)

    return evaluate


def _test_set_orders(spec: str, predicate: Callable[..., bool]) -> Callable[..., bool]:
    """Wrap a property so that it raises PropertyError if it depends on the order of a set in a state or packet."""
    call_numbers = count(1)

    def repeat(values: dict[str, Any], order: SetOrder) -> bool | None:
        try:
            return predicate(**{name: order.apply(v) if name in MODEL_VALUES else v for name, v in values.items()})
        except PropertyError:
            return None

    def tested(**values: Any) -> bool:
        holds = predicate(**values)
        # `apply` returns a copy whose sets iterate in another order, or the value itself if it has no sets.
        if all(REVERSED.apply(v) is v for name, v in values.items() if name in MODEL_VALUES):
            return holds
        if all(repeat(values, order) == holds for order in orders_to_try(next(call_numbers))):
            return holds
        # Another order gives another verdict. The order is to blame if mere copying keeps the verdict, or if two plain
        # sets that were built in opposite orders disagree too.
        one_way, other_way = REBUILT
        if repeat(values, UNCHANGED) == holds or repeat(values, one_way) != repeat(values, other_way):
            raise _property_error(spec, DEPENDS_ON_ORDER)
        return holds

    return tested


def _property_error(spec: str, misbehaviour: str) -> PropertyError:
    error = PropertyError(f"property {spec} {misbehaviour}")
    error.misbehaviour = misbehaviour
    return error


class SignalHandling(Enum):
    """What the code of a property, with the functions that it calls, shows about signals."""

    NAMES_SIGNAL = auto()
    """It names the class `Signal`."""
    TESTS_TYPE = auto()
    """It has another test of its packet's type, such as `isinstance(packet, Packet)`."""
    READS_MESSAGE = auto()
    """It reads `packet.message` without such a test, so it says nothing of signals."""
    UNKNOWN = auto()
    """It does none of these."""

    def excuses(self, error: BaseException | None) -> bool:
        """Return whether a failure on a signal only shows that the property was written for messages.

        `error` is what it raised, or None if it returned no Boolean.
        """
        if self is SignalHandling.NAMES_SIGNAL:
            return False
        if self is SignalHandling.TESTS_TYPE:
            # The test may be `assert isinstance(packet, Packet)`, or an `if` without an `else`.
            lacks_message = isinstance(error, AttributeError) and error.name == "message"
            return error is None or lacks_message or isinstance(error, AssertionError)
        return not isinstance(error, AssertionError)  # like False, a failed assertion is a judgement on the signal


def infer_signal_handling(function: Callable[..., Any]) -> SignalHandling:
    """Classify a property of packets, given as a plain function."""
    found = _PropertyCode(function)
    codes, values = found.list_code(), found.values
    names = {name for code in codes for name in code.co_names}
    if "Signal" in names or any(value is Signal for value in values):
        return SignalHandling.NAMES_SIGNAL
    names_packet = "Packet" in names or any(value is Packet for value in values)
    if names_packet or not names.isdisjoint(OTHER_TYPE_TESTS) or any(map(_asks_for_message, codes)):
        return SignalHandling.TESTS_TYPE
    return SignalHandling.READS_MESSAGE if any(map(_reads_message, codes)) else SignalHandling.UNKNOWN


class _PropertyCode(NamedCode):
    """A property with the functions and methods of its module that it names.

    The other methods of a class do not count: a property may read a constant of its model, whose steps build signals.
    """

    def __init__(self, function: Callable[..., Any]) -> None:
        self._module = function.__module__
        super().__init__([function], names=())

    def enters(self, module: str) -> bool:
        return module == self._module

    def visit(self, path: str, value: Any) -> Iterable[Link]:
        return super().visit(path, value) if isinstance(value, FunctionType | type | staticmethod | classmethod) else ()


def _asks_for_message(code: CodeType) -> bool:
    """Return whether code may contain `hasattr(packet, "message")`, or the same with `getattr`."""
    return "message" in code.co_consts and not {"hasattr", "getattr"}.isdisjoint(code.co_names)


def _reads_message(code: CodeType) -> bool:
    """Return whether code contains `packet.message`, or the same for a parameter of a helper, whatever its name."""
    packets = {"packet", *code.co_varnames[: code.co_argcount]} - {"self", "model"}
    for load, attribute in pairwise(dis.get_instructions(code)):
        # From Python 3.13 on, one instruction may load two variables.
        variable = load.argval[-1] if isinstance(load.argval, tuple) and load.argval else load.argval
        is_packet = isinstance(variable, str) and variable in packets
        if is_packet and attribute.opname == "LOAD_ATTR" and attribute.argval == "message":
            return True
    return False
