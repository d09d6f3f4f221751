"""The lines that a replica reads and answers. `init` and `receive` are those of the protocol of programs."""

from __future__ import annotations

import json
import re
import sys
from difflib import get_close_matches
from typing import Any, NamedTuple

from precede.checker.core.bounds import MAX_OPERATIONS, MAX_SENDS, REPLICA_CHANNELS
from precede.checker.core.external import excerpt
from precede.checker.programs.protocol import LOGGING_ADVICE, MAX_ITEMS, MalformedReply, require_short

RELOAD_LINE = b'{"type":"reload"}'
REPLY_FIELDS = ("view", "update", "skip", "packets", "state", "error")
INIT_FIELDS = ("operations", "snapshots", "batches", "reload", "sync", "channel", "sends")
_OPERATION_NAME = re.compile(r"[\w$-]{1,60}")
_compact = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode
_canonical = json.JSONEncoder(separators=(", ", ": "), allow_nan=False, sort_keys=True, ensure_ascii=False).encode


class Reply(NamedTuple):
    """One validated reply. `view`, `update`, `state` and the bodies in `packets` (receiver, body) are JSON strings.

    `skip` says that the operation was not possible. `error` describes an exception, or the end of the process.
    """

    line: bytes
    view: str = "null"
    update: str | None = None
    skip: bool = False
    packets: tuple[tuple[int, str], ...] = ()
    state: str | None = None
    error: str | None = None


class Interface(NamedTuple):
    """What a replica declares in its reply to `init`.

    `snapshots` are the operations that send all that the replica has, and `batches` those that send all its own
    updates; neither makes a new update. With `sync`, any step may send `packets`. `channel` and `sends` are defaults.
    """

    operations: tuple[str, ...]
    snapshots: tuple[str, ...]
    batches: tuple[str, ...]
    reload: bool
    sync: bool
    channel: str | None
    sends: int | None


def operation_line(name: str, me: int, earlier: int, processes: int) -> bytes:
    """Build the input for an operation of `me`, after `earlier` own ones. Its value occurs only once in a run."""
    # The replicas take turns in the sequence a, b, ..., z, a1, b1, ...
    lap, letter = divmod(earlier * processes + me - 1, 26)
    return _compact({"type": "operation", "name": name, "value": f"{chr(ord('a') + letter)}{lap or ''}"}).encode()


def parse_reply(line: bytes) -> Reply:
    """Parse and validate a reply. Raises `ProtocolViolation`."""
    fields, line = _parse_object(line), bytes(line)
    try:
        if fields.get("error") is not None:
            return Reply(line, error=excerpt(" ".join(str(fields["error"]).split()), 300))
        for name in fields.keys() - REPLY_FIELDS - set(INIT_FIELDS):
            near = get_close_matches(name[:40], REPLY_FIELDS + INIT_FIELDS, 1)
            hint = f'did you mean "{near[0]}"?' if near else f"its fields are {', '.join(REPLY_FIELDS)}"
            raise TypeError(f'a replica\'s answer has no field "{excerpt(name, 40)}": {hint}')
        if "view" not in fields and not fields.get("skip"):
            raise TypeError('every answer of a replica has a "view"')
        packets = fields.get("packets") or []
        if not isinstance(packets, list) or len(packets) > MAX_ITEMS or not all(map(_is_packet, packets)):
            raise TypeError(f'"packets" is a list of at most {MAX_ITEMS} of {{"to": a number, "body": any value}}')
        return Reply(
            line,
            sys.intern(_canonical(fields.get("view"))),
            None if fields.get("update") is None else _compact(fields["update"]),
            bool(fields.get("skip")),
            tuple((packet["to"], _compact(packet["body"])) for packet in packets),
            None if fields.get("state") is None else _canonical(fields["state"]),
        )
    except TypeError as error:
        raise MalformedReply(f"answered {excerpt(line)}", str(error)) from None
    except (ValueError, RecursionError):
        raise MalformedReply(f"answered {excerpt(line)}", "a value is NaN, infinite or nested too deeply") from None


def parse_interface(line: bytes) -> Interface:
    """Parse the declarations in a reply to `init`. Raises `ProtocolViolation`."""
    fields = _parse_object(line)

    def refuse(advice: str) -> MalformedReply:
        return MalformedReply(f"answered {excerpt(line)}", advice)

    def names(field: str) -> tuple[str, ...]:
        items = fields.get(field) or []
        is_list = isinstance(items, list) and len(items) <= MAX_OPERATIONS
        if not is_list or not all(isinstance(name, str) and _OPERATION_NAME.fullmatch(name) for name in items):
            raise refuse(f'"{field}" must list at most {MAX_OPERATIONS} names, such as ["set", "delete"]')
        return tuple(dict.fromkeys(items))

    operations, snapshots, batches = names("operations"), names("snapshots"), names("batches")
    channel, sends = fields.get("channel"), fields.get("sends")
    if not operations:
        raise refuse('a replica must list its "operations", such as ["set", "delete"]')
    if not {*snapshots, *batches} <= set(operations):
        raise refuse('"snapshots" and "batches" must be among the "operations"')
    if channel not in (None, *REPLICA_CHANNELS):
        raise refuse(f'"channel" must be one of {", ".join(REPLICA_CHANNELS)}')
    if sends is not None and (type(sends) is not int or not 1 <= sends <= MAX_SENDS):
        raise refuse(f'"sends" must be a number from 1 to {MAX_SENDS}')
    reload, sync = bool(fields.get("reload")), bool(fields.get("sync"))
    return Interface(operations, snapshots, batches, reload, sync, channel, sends)


def _parse_object(line: bytes) -> dict[str, Any]:
    require_short(line)
    try:
        fields = json.loads(line)
    except (ValueError, RecursionError):
        fields = None
    if not isinstance(fields, dict):
        raise MalformedReply(f"printed '{excerpt(line)}', which is no JSON object", LOGGING_ADVICE)
    return fields


def _is_packet(packet: object) -> bool:
    return isinstance(packet, dict) and packet.keys() == {"to", "body"} and type(packet["to"]) is int
