"""Measures the headers of packets for all commands: as the model declares them, or else by an estimate."""

from collections.abc import Collection
from typing import NamedTuple

from precede.checker.support.errors import ModelError
from precede.models import Model, Packet, Signal
from .external import ExternalProgram
from .loading.prints import hold_back_prints
from .loading.user_code import format_exception, raise_if_stop
from .model_calls.snapshots import is_trusted
from .model_calls.values import copy_value

SIZE_RULE = "a number counts as 4 bytes or what it needs, a float as 8, and a string as its length in UTF-8"
ESTIMATE_RULES = {
    "units": "each number, string or other single value counts as one, except the keys of a dict",
    "bytes": f"{SIZE_RULE}; the keys of a dict count too",
}
"""How each measure is estimated."""


class Size(NamedTuple):
    """The size of a header in one measure."""

    value: int
    is_estimated: bool


def measure_packet(model: Model, measure: str, packet: Packet | Signal, may_be_mutable: bool = True) -> Size | None:
    """Return the size of a header in `measure`, "units" or "bytes". Raises the error of `read_declared_size`.

    It is None only for the units of a program, whose packets are opaque texts.
    """
    declared = read_declared_size(model, measure, packet, may_be_mutable)
    if declared is not None:
        return Size(declared, is_estimated=False)
    return None if isinstance(model, ExternalProgram) else Size(estimate_header(measure, packet), is_estimated=True)


def estimate_header(measure: str, packet: Packet | Signal) -> int:
    """Return the size of a header by the `ESTIMATE_RULES`."""
    from .value_sizes import count_values, estimate_size  # it needs NumPy, which loads slowly

    return count_values(packet.control) if measure == "units" else estimate_size(packet.control)


def describe_estimates(measures: Collection[str]) -> list[str]:
    """Return a note for each of these measures, which the model has left to an estimate."""
    return [f"{name} are estimated: {rule}" for name, rule in ESTIMATE_RULES.items() if name in measures]


def read_declared_size(model: Model, measure: str, packet: Packet | Signal, may_be_mutable: bool = True) -> int | None:
    """Return the size of a packet or signal in `measure`, "units" or "bytes"; None if the model does not define it.

    Raises ModelError if the model does not return a non-negative int.
    """
    method = f"{'control' if isinstance(packet, Packet) else 'signal'}_{measure}"
    if getattr(type(model), method) is getattr(Model, method):
        return None
    try:
        with hold_back_prints(method):
            size = getattr(model, method)(copy_value(packet) if may_be_mutable and not is_trusted(model) else packet)
    except NotImplementedError:
        return None
    except BaseException as error:
        raise_if_stop(error)
        raise ModelError(f"{type(model).__name__}.{method} raised {format_exception(error)}") from error
    if type(size) is not int or size < 0:
        raise ModelError(f"{type(model).__name__}.{method} returned {size!r}; return a size, an int of at least 0")
    return size
