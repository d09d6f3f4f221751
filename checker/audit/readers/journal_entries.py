"""Read the entries of systemd's journal, as `journalctl -o json` exports them.

By the Journal JSON Format, a field is a string; an array of bytes, if it is not printable UTF-8; null, if it is too
large; or an array of such values, if the entry has the field several times. The application's line is in `MESSAGE`.
"""

import json
import re
from typing import Any

from precede.checker.support.decoding import decode_text
from .encodings import ANSI_COLOUR, LONG_MESSAGE, SEVERAL_MESSAGES
from .fields import TIMESTAMP, Record

MESSAGE, RECEIVED_AT = "MESSAGE", "__REALTIME_TIMESTAMP"
"""Every export has the second, whichever fields were asked for."""
_BOOKKEEPING = re.compile(r"__\w+|_SOURCE_\w+_TIMESTAMP")
"""Matches the fields that locate an entry in the journal. They differ between two records of one message."""
_OTHER_MESSAGE = re.compile(rf'(?<="{MESSAGE}") ?: ?(?=null|\[)')


def convert_entry(entry: Record, encoding: str) -> Record:
    """Return an entry with its bytes as text, and with its time in place of the journal's other bookkeeping."""
    fields = {name: _decode(value, encoding) for name, value in entry.items() if not _BOOKKEEPING.fullmatch(name)}
    return {TIMESTAMP: entry[RECEIVED_AT], **fields}


def _decode(value: Any, encoding: str) -> Any:
    is_bytes = isinstance(value, list) and all(type(one) is int and 0 <= one < 256 for one in value)
    return ANSI_COLOUR.sub("", decode_text(bytes(value), encoding)) if is_bytes else value


def find_damage(message: Any) -> str | None:
    """Return the placeholder in `DAMAGE` for a converted `MESSAGE` that is no line of text; None if it is one."""
    if message is None:
        return LONG_MESSAGE
    return SEVERAL_MESSAGES if isinstance(message, list) else None


def restore_message(line: str, encoding: str) -> str:
    """For the readers of text: return an entry with its `MESSAGE` as a string, or a placeholder. Other lines stay."""
    if RECEIVED_AT not in line or not (start := _OTHER_MESSAGE.search(line)):
        return line
    try:
        value, end = json.JSONDecoder().raw_decode(line, start.end())
    except ValueError, RecursionError:
        return line
    message = _decode(value, encoding)
    return find_damage(message) or line[: start.end()] + json.dumps(message, ensure_ascii=False) + line[end:]
