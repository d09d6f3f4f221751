"""The lines that a replica reads and answers. `init` and `receive` are those of the protocol of programs.

    {"type":"operation","name":"set","value":"a"}
    {"update":"AQHs","view":{"x":"a"}}

The update means nothing to precede, which passes it to the other replicas in a `receive`.
"""

import json
import re
import sys
from difflib import get_close_matches
from typing import Any, NamedTuple

from precede.checker.core.bounds import MAX_FAULTS, MAX_OPERATIONS, MAX_SENDS, REPLICA_CHANNELS
from precede.checker.core.external import excerpt
from precede.checker.programs.protocol import LOGGING_ADVICE, MAX_ITEMS, MalformedReply, compact_json, require_short
from precede.checker.support.errors import SpecificationError

RELOAD_LINE = b'{"type":"reload"}'
REPLY_FIELDS = (
    "view", "update", "skip", "packets", "state", "error", "refused", "expected", "picks", "printed", "unsent",
)  # fmt: skip
INIT_FIELDS = (
    "operations", "more_operations", "groups", "snapshots", "batches", "differences", "reload", "sync", "channel",
    "sends", "jumps", "idempotent", "runs", "misspelt", "local_effects",
)  # fmt: skip
_OPERATION_NAME = re.compile(r"[\w$-]{1,60}")
_canonical = json.JSONEncoder(separators=(", ", ": "), allow_nan=False, sort_keys=True, ensure_ascii=False).encode


class Reply(NamedTuple):
    """One validated reply. `view`, `update`, `state` and the bodies in `packets` (receiver, body) are JSON strings.

    `skip` says that the operation was not possible. `error` describes an exception, or the end of the process.
    `refused` describes an exception that the replica has declared as a documented refusal. `expected` is the view
    that an operation should have given, if that is another one. `picks` are the indexes that it has picked.
    `printed` names a class of whose objects the view has only a text, which may leave something out.
    `unsent` says that the replica has an unsent update.
    """

    line: bytes
    view: str = "null"
    update: str | None = None
    skip: bool = False
    packets: tuple[tuple[int, str], ...] = ()
    state: str | None = None
    error: str | None = None
    refused: str | None = None
    expected: str | None = None
    picks: tuple[int, ...] = ()
    printed: str = ""
    unsent: bool = False


class Interface(NamedTuple):
    """What a replica declares in its reply to `init`.

    `operations` are all that it offers, and `plain` those that a check tries by default. Each of the `groups` has
    operations that work on the same data. `snapshots` send all that the replica has, `batches` all its own updates, and
    `differences` what it has got since its last difference; none of these makes a new update.

    With `reload`, it can be saved and loaded. With `sync`, it has a protocol of its own, and any step may send
    `packets`. It is `idempotent` if it promises to ignore duplicates. With `runs`, it can play a whole run of several
    replicas for one input, which speeds up the random search.

    `channel`, `sends` and `jumps` are defaults for the bounds: the kind of channel, the number of operations, and how
    often a clock may leap ahead. `local_effects` are the operations whose effect on the view it states.
    """

    operations: tuple[str, ...]
    snapshots: tuple[str, ...]
    batches: tuple[str, ...]
    reload: bool
    sync: bool
    channel: str | None
    sends: int | None
    plain: tuple[str, ...] = ()
    groups: tuple[tuple[str, ...], ...] = ()
    differences: tuple[str, ...] = ()
    jumps: int | None = None
    idempotent: bool = False
    runs: bool = False
    local_effects: tuple[str, ...] = ()

    @property
    def transfers(self) -> frozenset[str]:
        """The operations that only pass on earlier updates."""
        return frozenset((*self.snapshots, *self.batches, *self.differences))


def name_value(number: int) -> str:
    """Return the value with this number in the sequence a, b, ..., z, a1, b1, ..."""
    lap, letter = divmod(number, 26)
    return f"{chr(ord('a') + letter)}{lap or ''}"


def operation_line(name: str, me: int, earlier: int, processes: int) -> bytes:
    """Build the input for an operation of `me`, after `earlier` own ones. Its value occurs only once in a run."""
    return operation_line_with(name, name_value(earlier * processes + me - 1))  # the replicas take turns


def operation_line_with(name: str, value: str, choices: tuple[int, ...] = ()) -> bytes:
    """Build the input for an operation. `choices` select positions, keys and the like; 0 is the usual one."""
    event = {"type": "operation", "name": name, "value": value}
    return compact_json({**event, "choices": choices} if choices else event).encode()


def parse_reply(line: bytes) -> Reply:
    """Parse and validate a reply. Raises `ProtocolViolation`."""
    fields, line = _parse_object(line), bytes(line)
    try:
        picks = fields.get("picks") or []
        if not isinstance(picks, list) or any(type(index) is not int for index in picks):
            raise TypeError('"picks" is a list of whole numbers')
        if fields.get("error") is not None:
            return Reply(line, error=excerpt(" ".join(str(fields["error"]).split()), 300), picks=tuple(picks))
        for name in fields.keys() - REPLY_FIELDS - set(INIT_FIELDS):
            near = get_close_matches(name[:40], REPLY_FIELDS + INIT_FIELDS, 1)
            hint = f'did you mean "{near[0]}"?' if near else f"its fields are {', '.join(REPLY_FIELDS)}"
            raise TypeError(f'a replica\'s answer has no field "{excerpt(name, 40)}": {hint}')
        if "view" not in fields and not fields.get("skip"):
            raise TypeError('every answer of a replica has a "view"')
        packets = fields.get("packets") or []
        if not isinstance(packets, list) or len(packets) > MAX_ITEMS or not all(map(_is_packet, packets)):
            raise TypeError(f'"packets" is a list of at most {MAX_ITEMS} of {{"to": a number, "body": any value}}')
        view = sys.intern(_canonical(fields.get("view")))
        expected = _canonical(fields["expected"]) if "expected" in fields else view
        return Reply(
            line,
            view,
            update=None if fields.get("update") is None else compact_json(fields["update"]),
            skip=bool(fields.get("skip")),
            packets=tuple((packet["to"], compact_json(packet["body"])) for packet in packets),
            state=None if fields.get("state") is None else _canonical(fields["state"]),
            refused=None if fields.get("refused") is None else excerpt(" ".join(str(fields["refused"]).split()), 200),
            expected=None if expected == view else expected,
            picks=tuple(picks),
            printed=excerpt(str(fields["printed"]), 60) if fields.get("printed") else "",
            unsent=bool(fields.get("unsent")),
        )
    except TypeError as error:
        raise MalformedReply(f"answered {excerpt(line)}", str(error)) from None
    except ValueError, RecursionError:
        raise MalformedReply(f"answered {excerpt(line)}", "a value is NaN, infinite or nested too deeply") from None


def parse_interface(line: bytes) -> Interface:
    """Parse the declarations in a reply to `init`.

    Raises `ProtocolViolation`, or SpecificationError if the runner reports a misspelt member of the class.
    """
    fields = _parse_object(line)

    def refuse(advice: str) -> MalformedReply:
        return MalformedReply(f"answered {excerpt(line)}", advice)

    def read_names(field: str, items: object) -> tuple[str, ...]:
        items = items or []
        if not isinstance(items, list) or len(items) > MAX_OPERATIONS or not all(map(_is_name, items)):
            raise refuse(f'"{field}" must list at most {MAX_OPERATIONS} names, such as ["set", "delete"]')
        return tuple(dict.fromkeys(items))

    match read_names("misspelt", fields.get("misspelt")):
        case (name, meant):
            raise SpecificationError(
                f"the replica's {name} is never used: did you mean {meant}? If not, begin its name with an underscore"
            )
    plain, more, snapshots, batches, differences = (
        read_names(field, fields.get(field))
        for field in ("operations", "more_operations", "snapshots", "batches", "differences")
    )
    operations = read_names("more_operations", list(dict.fromkeys((*plain, *more))))
    channel, sends, jumps, lists = (fields.get(field) for field in ("channel", "sends", "jumps", "groups"))
    if not plain:
        raise refuse('a replica must list its "operations", such as ["set", "delete"]')
    if lists and not (isinstance(lists, list) and all(isinstance(group, list) and group for group in lists)):
        raise refuse('"groups" must be a list of lists of names, such as [["insert", "delete"], ["increment"]]')
    groups = tuple(read_names("groups", group) for group in lists or ())
    if not {*snapshots, *batches, *differences}.union(*groups) <= set(operations):
        raise refuse('"snapshots", "batches", "differences" and "groups" must be among the "operations"')
    if jumps is not None and (type(jumps) is not int or not 0 <= jumps <= MAX_FAULTS):
        raise refuse(f'"jumps" must be a number from 0 to {MAX_FAULTS}')
    if channel not in (None, *REPLICA_CHANNELS):
        raise refuse(f'"channel" must be one of {", ".join(REPLICA_CHANNELS)}')
    if sends is not None and (type(sends) is not int or not 1 <= sends <= MAX_SENDS):
        raise refuse(f'"sends" must be a number from 1 to {MAX_SENDS}')
    if fields.get("idempotent") not in (None, True, False):
        raise refuse('"idempotent" must be true or false')
    return Interface(
        operations=operations, plain=plain, groups=groups, snapshots=snapshots, batches=batches,
        differences=differences, channel=channel, sends=sends, jumps=jumps, reload=bool(fields.get("reload")),
        sync=bool(fields.get("sync")), idempotent=bool(fields.get("idempotent")), runs=bool(fields.get("runs")),
        local_effects=read_names("local_effects", fields.get("local_effects")),
    )  # fmt: skip


def _parse_object(line: bytes) -> dict[str, Any]:
    require_short(line)
    try:
        fields = json.loads(line)
    except ValueError, RecursionError:
        fields = None
    if not isinstance(fields, dict):
        raise MalformedReply(f"printed '{excerpt(line)}', which is no JSON object", LOGGING_ADVICE)
    return fields


def _is_name(name: object) -> bool:
    return isinstance(name, str) and _OPERATION_NAME.fullmatch(name) is not None


def _is_packet(packet: object) -> bool:
    return isinstance(packet, dict) and packet.keys() == {"to", "body"} and type(packet["to"]) is int
