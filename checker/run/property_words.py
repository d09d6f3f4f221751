"""The violation of a user's property in words: its docstring, the process, and the values that it was given."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from precede.models import Message, Packet, Signal

from ..event_text import format_message_id
from ..history import Past
from ..loading.user_code import raise_if_stop
from ..programs.protocol import excerpt
from ..properties import PARAMETERS_BY_KIND, UserProperty, decode_program_value

MAX_VALUE_CHARS = 300
"""The maximum number of characters shown of one value, or of one process's part of it."""


def explain_user_violation(item: UserProperty, values: Mapping[str, Any]) -> str:
    """Explain in one line that a user property returned False: its docstring, the process and the arguments."""
    text = f"{item.name} does not hold"
    text += f" at process {values['process']}" if "process" in values else ""
    text += f' ("{_truncate(item.words)}")' if item.words else ""
    seen = []
    for parameter in PARAMETERS_BY_KIND[item.kind]:
        if parameter in item.needs - {"model", "process"}:
            value = decode_program_value(values[parameter])
            if item.kind == "global":
                parts = (f"{_truncate(_format_value(part))} at process {p}" for p, part in enumerate(value, 1))
                seen.append(f"{parameter} = {', '.join(parts)}")
            else:
                seen.append(f"{parameter} = {_truncate(_format_value(value))}")
    return f"{text}; it saw {'; '.join(seen)}" if seen else text


def _format_value(value: Any) -> str:
    if isinstance(value, Message):
        return format_message_id(value[:2])
    if isinstance(value, Packet | Signal):
        what = format_message_id(value.message[:2]) if isinstance(value, Packet) else "a signal"
        return f"{what} from {value.sender} to {value.to} with {_format_value(value.control)}"
    if isinstance(value, Past):
        sent = ", ".join(map(format_message_id, sorted(each.id for each in value.sent)))
        delivered = ", ".join(f"{format_message_id(message)} at {at}" for message, at in sorted(value.delivered))
        return f"(sent {{{sent}}}, delivered {{{delivered}}})"
    if isinstance(value, frozenset):
        return f"{{{', '.join(sorted(map(_format_value, value)))}}}"
    if isinstance(value, tuple):
        fields = [f"{field}=" for field in getattr(value, "_fields", ())] or [""] * len(value)
        return f"({', '.join(field + _format_value(part) for field, part in zip(fields, value, strict=True))})"
    try:
        return repr(value)
    except BaseException as error:
        raise_if_stop(error)
        return type(value).__name__


def _truncate(text: str) -> str:
    return excerpt(text, MAX_VALUE_CHARS)
