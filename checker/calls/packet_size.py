"""The size of one packet or signal as its model gives it."""

from __future__ import annotations

from precede.models import Model, Packet, Signal

from ..errors import ModelError
from ..loading.user_code import format_exception, raise_if_stop, redirect_stdout_to_stderr


def packet_size(model: Model, measure: str, packet: Packet | Signal) -> int | None:
    """Return the size of a packet or signal in `measure`, "units" or "bytes"; None if the model does not define it.

    Raises ModelError if the model does not return a non-negative int.
    """
    method = f"{'control' if isinstance(packet, Packet) else 'signal'}_{measure}"
    if getattr(type(model), method) is getattr(Model, method):
        return None
    try:
        with redirect_stdout_to_stderr():
            size = getattr(model, method)(packet)
    except NotImplementedError:
        return None
    except BaseException as error:
        raise_if_stop(error)
        raise ModelError(f"{type(model).__name__}.{method} raised {format_exception(error)}") from error
    if type(size) is not int or size < 0:
        raise ModelError(f"{type(model).__name__}.{method} returned {size!r}; return a size, an int of at least 0")
    return size
