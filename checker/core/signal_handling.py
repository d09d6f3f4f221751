"""Finds out from its code whether a user's property of packets was written with signals in mind.

A property such as `def small(packet): ...` is called for each `Packet`, and also for each `Signal`: a control message
such as an acknowledgement. A signal has no `message`, and often other control information than a packet. If the
property never expected one, its failure on a signal is excused, and the signal is skipped. If it did, the failure is a
mistake that must be reported.

Calling the property does not always tell which it is: `is_small(packet.control) and packet.message.number < 3` may
return False for a signal without getting to the attribute. So its bytecode is read.
"""

from __future__ import annotations

import dis
import inspect
from collections.abc import Callable
from contextlib import suppress
from enum import Enum, auto
from itertools import pairwise
from types import CodeType
from typing import Any

from precede.models import Packet, Signal
from .bytecode import nested_code

OTHER_TYPE_TESTS = frozenset({"AttributeError", "__name__", "_fields"})
"""The names by which a property can tell a signal from a packet without naming either class."""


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
    codes, values = _collect_code_and_values(function)
    names = {name for code in codes for name in code.co_names}
    if "Signal" in names or any(value is Signal for value in values):
        return SignalHandling.NAMES_SIGNAL
    names_packet = "Packet" in names or any(value is Packet for value in values)
    if names_packet or not names.isdisjoint(OTHER_TYPE_TESTS) or any(map(_asks_for_message, codes)):
        return SignalHandling.TESTS_TYPE
    return SignalHandling.READS_MESSAGE if any(map(_reads_message, codes)) else SignalHandling.UNKNOWN


def _collect_code_and_values(function: Callable[..., Any]) -> tuple[list[CodeType], list[Any]]:
    """Return the code of a function and of the functions that it names, and the outer values that this code names.

    Of a class, only the methods that the code names count: a property may read a constant of its model, whose other
    methods build signals.
    """
    functions, codes, values = [function], [], []
    for each in functions:  # the list grows
        own = list(nested_code(each.__code__))
        named = [each.__globals__.get(name) for code in own for name in code.co_names]
        for cell in each.__closure__ or ():
            with suppress(ValueError):  # the variable has no value yet
                named.append(cell.cell_contents)
        classes = list(filter(inspect.isclass, named))
        members = [inspect.getattr_static(cls, name, None) for cls in classes for code in own for name in code.co_names]
        unwrapped = [one.__func__ if isinstance(one, staticmethod | classmethod) else one for one in members]
        for value in filter(inspect.isfunction, named + unwrapped):
            if value.__module__ == function.__module__ and value not in functions:
                functions.append(value)
        codes += own
        values += named
    return codes, values


def _asks_for_message(code: CodeType) -> bool:
    """Return whether code may contain `hasattr(packet, "message")`, or the same with `getattr`."""
    return "message" in code.co_consts and not {"hasattr", "getattr"}.isdisjoint(code.co_names)


def _reads_message(code: CodeType) -> bool:
    """Return whether code contains `packet.message`, or the same for a parameter of a helper, whatever its name."""
    packets = {"packet", *code.co_varnames[: code.co_argcount]} - {"self", "model"}
    for load, attribute in pairwise(dis.get_instructions(code)):
        # From Python 3.13 on, one instruction may load two variables.
        variable = load.argval[-1] if isinstance(load.argval, tuple) and load.argval else load.argval
        if (
            isinstance(variable, str)
            and variable in packets
            and attribute.opname == "LOAD_ATTR"
            and attribute.argval == "message"
        ):
            return True
    return False
