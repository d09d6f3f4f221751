"""The JSON-lines protocol of programs: builds the input lines, and parses and validates the replies.

{"type":"send","message":"1.1","to":[2]}
{"packets":[{"to":2,"body":"anything"}],"delivered":["1.1"]}
"""

import json
import re
from difflib import get_close_matches
from typing import Any, NamedTuple

from precede.checker.core.causal_past import MessageId
from precede.checker.core.external import excerpt
from precede.checker.support.errors import UsageError
from precede.models import Message

TIMER_LINE = b'{"type":"timer"}'
REPLY_FIELDS = ("packets", "delivered", "state", "timer", "atomic", "clock", "error", "workload")
PACKET_FIELDS = ("to", "body", "message", "ack")
MAX_ITEMS = 500
"""The maximum number of packets, and of deliveries, in one reply."""
MAX_LINE_BYTES = 99_000
"""The maximum length of a reply. It must fit into a trace, whose strings hold 100,000 characters."""
LOGGING_ADVICE = "logs belong on standard error"

MAELSTROM, MAELSTROM_BASE = "maelstrom", 1000
"""The "workload" that the adapter for the test bench Maelstrom declares. It gives the message 2.1 the number 2001."""

START_TIME = 1_800_000_000_000
"""The virtual time at `init`, in milliseconds since 1970."""
INPUT_MILLISECONDS, TIMER_MILLISECONDS, JUMP_MILLISECONDS = 10, 60_000, 366 * 86_400_000
"""How far the virtual time moves on with an input, with a timer, and with a clock jump."""
JUMP_NAMES = {3000: "3 seconds", 90_000: "90 seconds", 7_200_000: "2 hours", JUMP_MILLISECONDS: "a year"}
"""The lengths of clock jumps, in milliseconds. The shorter ones look for what happens only between two timeouts."""

_STAMP = re.compile(rb'(?:,"seed":\d+)?(,"jump":true)?,"time":\d+}$')
_MESSAGE_ID = re.compile(r"([1-9]\d{0,3})\.([1-9]\d{0,8})", re.ASCII)
compact_json = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


class ProtocolViolation(Exception):
    """The program broke the protocol. `what` completes the sentence "the program ...", and `advice` says what to do."""

    def __init__(self, what: str, advice: str = "") -> None:
        super().__init__(what)
        self.what, self.advice = what, advice


class MalformedReply(ProtocolViolation):
    """The program printed a line that is not a valid reply. An earlier input may have caused it."""


class ReportedFailure(ProtocolViolation):
    """The program answered with an "error"."""

    def __init__(self, error: str) -> None:
        super().__init__("failed", excerpt(error, 400))


class IsReplica(UsageError):
    """The program speaks the protocol of `replicas`."""


class OutgoingPacket(NamedTuple):
    """A packet in a reply: its receiver, its body as JSON, the message that it names, and its `ack` flag."""

    to: int
    body: str
    message: MessageId | None
    ack: bool


class Reply(NamedTuple):
    """One validated reply, with its `line` as the program wrote it.

    `state` is the program's own account of its state, as a JSON string, and `timer` says whether its timer is set; both
    are None if the reply omits them. `atomic`: the deliveries are a set, without an order. `clock`: the reply depends
    on the time. `error`: the program has failed. `workload`: see `MAELSTROM`.
    """

    line: bytes
    packets: tuple[OutgoingPacket, ...]
    delivered: tuple[MessageId, ...]
    state: str | None
    timer: bool | None
    atomic: bool = False
    clock: bool = False
    error: str | None = None
    workload: str | None = None


def init_line(me: int, processes: int) -> bytes:
    """Build the input that resets the program to process `me`."""
    return b'{"type":"init","me":%d,"processes":%d}' % (me, processes)


def send_line(message: Message) -> bytes:
    """Build the input with which the application sends `message`."""
    name = f"{message.sender}.{message.number}"
    return compact_json({"type": "send", "message": name, "to": sorted(message.dests)}).encode()


def receive_line(sender: int, body: str) -> bytes:
    """Build the input for an arriving packet; `body` is a JSON string."""
    return b'{"type":"receive","from":%d,"body":%s}' % (sender, body.encode())


def add_stamp(line: bytes, time: int, seed: int | None = None, is_jump: bool = False) -> bytes:
    """Return an input with the virtual time, and with the seed if it is `init`. The injected code removes both."""
    fields = b',"jump":true' if is_jump else b"" if seed is None else b',"seed":%d' % seed
    return b'%s%s,"time":%d}' % (line[:-1], fields, time)


def read_seed(line: str) -> int:
    """Return the seed of an input; 0 if it has none."""
    found = re.search(r',"seed":(\d{1,18}),"time":\d+}$', line)
    return int(found[1]) if found else 0


def remove_stamp(line: bytes) -> tuple[bytes, bool]:
    """Return an input without its seed and time, and whether the clock jumps before it."""
    match = _STAMP.search(line, max(0, len(line) - 60))
    return (line[: match.start()] + b"}", bool(match[1])) if match else (line, False)


def read_time(line: bytes) -> int:
    """Return the time in an input that has a stamp."""
    return int(line[line.rindex(b":") + 1 : -1])


def error_line(error: str) -> bytes:
    """Build the reply that stands for a program that has ended."""
    return compact_json({"error": error}).encode()


def require_short(line: bytes | str) -> None:
    """Raise `ProtocolViolation` if a line, or a body that will be part of one, is too long."""
    if len(line) > MAX_LINE_BYTES:
        raise ProtocolViolation(f"printed more than {MAX_LINE_BYTES:,} bytes in one line", "an answer must be shorter")


def parse_reply(line: bytes) -> Reply:
    """Parse and validate a reply. A null field counts as omitted. Raises `ProtocolViolation`."""
    require_short(line)
    try:
        fields = json.loads(line.decode("utf-8-sig"))
    except ValueError, RecursionError:
        advice = "an answer must be on one line" if line.strip() == b"{" else LOGGING_ADVICE
        raise MalformedReply(f"printed '{excerpt(line)}', which is not JSON", advice) from None
    if not isinstance(fields, dict):
        advice = f"an empty answer is {{}}, and {LOGGING_ADVICE}"
        raise MalformedReply(f"printed '{excerpt(line)}', which is no JSON object", advice)
    if "operations" in fields:
        raise IsReplica('the program is a replica (it lists "operations"): only check, assumptions and trace take one')
    try:
        _require_known_fields(fields, REPLY_FIELDS, "an answer")
        packets = tuple(map(_parse_packet, _parse_list(fields, "packets")))
        delivered = tuple(map(_parse_message_id, _parse_list(fields, "delivered")))
        state = None if fields.get("state") is None else compact_json(fields["state"])
        timer, atomic, clock = (_parse_flag(fields, name) for name in ("timer", "atomic", "clock"))
        error, workload = fields.get("error"), fields.get("workload")
        if not isinstance(error, str | None) or workload not in (None, MAELSTROM):
            raise TypeError(f'"error" must be a string, and "workload" can only be "{MAELSTROM}"')
        return Reply(
            line=bytes(line),
            packets=packets,
            delivered=delivered,
            state=state,
            timer=timer,
            atomic=bool(atomic),
            clock=bool(clock),
            error=error,
            workload=workload,
        )
    except TypeError as error:
        raise MalformedReply(f"answered {excerpt(line)}", str(error)) from None
    except ValueError, RecursionError:
        raise ProtocolViolation(f"answered {excerpt(line)}", "a value is NaN, infinite or nested too deeply") from None


def is_same_json(one: bytes, other: bytes) -> bool:
    """Return whether two valid replies differ at most in white space and in the order of their keys."""
    return one == other or json.dumps(json.loads(one), sort_keys=True) == json.dumps(json.loads(other), sort_keys=True)


def _require_known_fields(data: dict[str, Any], fields: tuple[str, ...], what: str) -> None:
    for name in data:
        if name not in fields:
            near = get_close_matches(name[:40].lower(), fields, 1)
            hint = f'did you mean "{near[0]}"?' if near else f"its fields are {', '.join(fields)}, and {LOGGING_ADVICE}"
            raise TypeError(f'{what} has no field "{excerpt(name, 40)}": {hint}')


def _parse_list(data: dict[str, Any], name: str) -> list[Any]:
    items = data.get(name)
    if items is not None and (not isinstance(items, list) or len(items) > MAX_ITEMS):
        raise TypeError(f'"{name}" must be a list of at most {MAX_ITEMS} items')
    return items or []


def _parse_flag(data: dict[str, Any], name: str) -> bool | None:
    flag = data.get(name)
    if flag is not None and not isinstance(flag, bool):
        raise TypeError(f'"{name}" must be true or false')
    return flag


def _parse_packet(data: Any) -> OutgoingPacket:
    if isinstance(data, dict):
        _require_known_fields(data, PACKET_FIELDS, "a packet")
    if not isinstance(data, dict) or type(data.get("to")) is not int or "body" not in data:
        raise TypeError('a packet is {"to": the number of one process, "body": any value}')
    message, ack = data.get("message"), bool(_parse_flag(data, "ack"))
    if ack and message is not None:
        raise TypeError('a packet with "ack" carries no "message": name the acknowledged message in its body')
    require_short(body := compact_json(data["body"]))
    return OutgoingPacket(data["to"], body, None if message is None else _parse_message_id(message), ack)


def _parse_message_id(name: Any) -> MessageId:
    match = _MESSAGE_ID.fullmatch(name) if isinstance(name, str) else None
    if match is None:
        raise TypeError(f'{excerpt(json.dumps(name), 40)} names no message: use the text of its send, such as "2.1"')
    return int(match[1]), int(match[2])
