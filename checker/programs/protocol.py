"""The JSON-lines protocol of external programs: builds the input lines, and parses and validates the replies."""

from __future__ import annotations

import json
import re
from difflib import get_close_matches
from typing import Any, NamedTuple

from precede.models import Message

from ..history import MessageId

TIMER = b'{"type":"timer"}'
ANSWER_FIELDS = ("packets", "delivered", "state", "timer")
PACKET_FIELDS = ("to", "body", "message", "ack")
MOST_ITEMS = 500
"""The maximum number of packets, and of deliveries, in one reply."""
LONGEST_LINE = 99_000
"""The maximum length of a reply. It must fit into a trace, whose strings hold 100,000 characters."""
LOGS = "logs belong on standard error"

_NAME = re.compile(r"([1-9]\d{0,3})\.([1-9]\d{0,8})", re.ASCII)
_compact = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


class Breach(Exception):
    """The program broke the protocol. `what` completes the sentence "the program ...", and `advice` says what to do."""

    def __init__(self, did: str, advice: str = "") -> None:
        super().__init__(did)
        self.did, self.advice = did, advice


class NoAnswer(Breach):
    """The program printed a line that is not a valid reply. An earlier input may have caused it."""


class Outgoing(NamedTuple):
    """A packet in a reply: its receiver, its body as JSON, the message that it names, and its `ack` flag."""

    to: int
    body: str
    message: MessageId | None
    ack: bool


class Reply(NamedTuple):
    """One validated reply. `state` is a JSON string; it and `timer` are None if the reply omits them."""

    line: bytes
    packets: tuple[Outgoing, ...]
    delivered: tuple[MessageId, ...]
    state: str | None
    timer: bool | None


def init_line(me: int, processes: int) -> bytes:
    """Build the input that resets the program to process `me`."""
    return b'{"type":"init","me":%d,"processes":%d}' % (me, processes)


def send_line(message: Message) -> bytes:
    """Build the input with which the application sends `message`."""
    name = f"{message.sender}.{message.number}"
    return _compact({"type": "send", "message": name, "to": sorted(message.dests)}).encode()


def receive_line(sender: int, body: str) -> bytes:
    """Build the input for an arriving packet; `body` is a JSON string."""
    return b'{"type":"receive","from":%d,"body":%s}' % (sender, body.encode())


def quoted(line: bytes | str, most: int = 120) -> str:
    """Shorten a program's line to `max_length` characters for an error message, without control characters."""
    text = line.decode(errors="replace") if isinstance(line, bytes) else line
    text = text if len(text) <= most else text[: most - 3] + "..."
    return "".join(c if c.isprintable() else " " for c in text)


def require_short(line: bytes | str) -> None:
    """Raise `ProtocolViolation` if a line, or a body that will be part of one, is too long."""
    if len(line) > LONGEST_LINE:
        raise Breach(f"printed more than {LONGEST_LINE:,} bytes in one line", "an answer must be shorter")


def parse_reply(line: bytes) -> Reply:
    """Parse and validate a reply. A null field counts as omitted. Raises `ProtocolViolation`."""
    require_short(line)
    try:
        found = json.loads(line.decode("utf-8-sig"))
    except (ValueError, RecursionError):
        advice = "an answer must be on one line" if line.strip() == b"{" else LOGS
        raise NoAnswer(f"printed '{quoted(line)}', which is not JSON", advice) from None
    if not isinstance(found, dict):
        raise NoAnswer(f"printed '{quoted(line)}', which is no JSON object", f"an empty answer is {{}}, and {LOGS}")
    try:
        _require_known(found, ANSWER_FIELDS, "an answer")
        state = found.get("state")
        return Reply(
            line,
            tuple(map(_packet, _items(found, "packets"))),
            tuple(map(_message, _items(found, "delivered"))),
            None if state is None else _compact(state),
            _flag(found, "timer"),
        )
    except TypeError as wrong:
        raise NoAnswer(f"answered {quoted(line)}", str(wrong)) from None
    except (ValueError, RecursionError):
        raise Breach(f"answered {quoted(line)}", "a value is NaN, infinite or nested too deeply") from None


def same_json(one: bytes, other: bytes) -> bool:
    """Return whether two valid replies differ at most in white space and in the order of their keys."""
    return one == other or json.dumps(json.loads(one), sort_keys=True) == json.dumps(json.loads(other), sort_keys=True)


def _require_known(found: dict[str, Any], fields: tuple[str, ...], what: str) -> None:
    for name in found:
        if name not in fields:
            near = get_close_matches(name[:40].lower(), fields, 1)
            hint = f'did you mean "{near[0]}"?' if near else f"its fields are {', '.join(fields)}, and {LOGS}"
            raise TypeError(f'{what} has no field "{quoted(name, 40)}": {hint}')


def _items(found: dict[str, Any], name: str) -> list[Any]:
    items = found.get(name)
    if items is not None and (not isinstance(items, list) or len(items) > MOST_ITEMS):
        raise TypeError(f'"{name}" must be a list of at most {MOST_ITEMS} items')
    return items or []


def _flag(found: dict[str, Any], name: str) -> bool | None:
    flag = found.get(name)
    if flag is not None and not isinstance(flag, bool):
        raise TypeError(f'"{name}" must be true or false')
    return flag


def _packet(found: Any) -> Outgoing:
    if isinstance(found, dict):
        _require_known(found, PACKET_FIELDS, "a packet")
    if not isinstance(found, dict) or type(found.get("to")) is not int or "body" not in found:
        raise TypeError('a packet is {"to": the number of one process, "body": any value}')
    message, ack = found.get("message"), bool(_flag(found, "ack"))
    if ack and message is not None:
        raise TypeError('a packet with "ack" carries no "message": name the acknowledged message in its body')
    require_short(body := _compact(found["body"]))
    return Outgoing(found["to"], body, None if message is None else _message(message), ack)


def _message(name: Any) -> MessageId:
    match = _NAME.fullmatch(name) if isinstance(name, str) else None
    if match is None:
        raise TypeError(f'{quoted(json.dumps(name), 40)} names no message: use the text of its send, such as "2.1"')
    return int(match[1]), int(match[2])
