"""Writes and verifies the entry with the key `node` in a node's key-value store.

It says to which process of which group the store belongs, and has the counters, and a checksum of all entries. So a
restart notices both a damaged store and that of another node.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any
from zlib import crc32

import msgpack

from .algorithms import Identity, advise_on_code
from .codec import unpack
from .errors import REVISED_CHANGE_REMEDY, FrameError, StorageError, log
from .journal import STORED_VERSION
from .membership import count_known
from .roster import Roster
from .value_text import are_equal

_FIELDS_OF_VERSION_1 = {"version", "description", "me", "instances", "counters", "links", "marks"}
_FIRST_VERSION_WITH_ONE_NAME = 4
_REMEDY = "restore a backup, or let the other members replace this one with change_members"


def pack_node_record(identity: Identity, roster: Roster, me: int, fields: dict[str, Any], other_checksum: int) -> bytes:
    """Return the record with these further fields. `other_checksum` is that of all other records."""
    names = {"description": identity.describe(roster), "aliases": []}  # version 4 has that field, and 0.16 reads it
    record = {"version": STORED_VERSION, "me": me} | names | fields
    return _pack(record | {"checksum": crc32(_pack(record), other_checksum)})


def unpack_node_record(stored: Mapping[str, bytes], other_checksum: int) -> dict[str, Any]:
    """Return the fields of the record. Raises StorageError for an unknown version or a wrong checksum."""
    record = dict(unpack(stored["node"]))
    if record["version"] not in range(1, STORED_VERSION + 1):
        raise StorageError(
            f"the stored state has version {record['version']!r:.20}, and this precede reads the versions up to "
            f"{STORED_VERSION}"
        )
    has_no_checksum = record["version"] == 1 and record.keys() == _FIELDS_OF_VERSION_1
    if not has_no_checksum and record.pop("checksum") != crc32(_pack(record), other_checksum):
        raise StorageError(f"the stored state is damaged (a record is changed, missing or added): {_REMEDY}")
    return record


def adopt_record(record: Mapping[str, Any], identity: Identity, given: Roster, me: int) -> Roster:
    """Return the roster with which the node goes on.

    The stored members replace the `given` ones if this node has ever asked to change them. Raises StorageError if the
    record is that of another node, group or epoch.
    """
    stored = Roster(*record["roster"]) if record["version"] > 1 else Roster(1, given.members)
    is_changing = bool(record.get("transition"))  # it has asked for the next epoch
    has_changed = is_changing or bool(record.get("beginning"))  # or a change has led it into the stored one
    is_too_late = given.epoch > (stored.epoch + 1 if is_changing else stored.epoch)
    is_before_joining = 1 < given.epoch < stored.epoch and not has_changed  # 1 is only the default
    if is_too_late or is_before_joining:
        raise StorageError(
            f"the stored state is of epoch {stored.epoch}, not {given.epoch}: a new member needs a new state, and one "
            "that remains is started as before, and calls change_members"
        )
    roster = stored if has_changed else Roster(stored.epoch, given.members)
    description = identity.describe(roster)
    if record["version"] < _FIRST_VERSION_WITH_ONE_NAME and record["me"] == me:
        record = _migrate_names(record, identity, roster)
    if record["description"] != description or record["me"] != me:
        cause = (
            f"the stored state is that of process {record['me']} of {record['description']}, but this is process {me} "
            f"of {description}{advise_on_code(description, record['description'])}"
        )
        is_joining = stored.epoch > 1 and not has_changed and count_known(record["instances"]) == 1
        is_revised = is_joining and record["me"] == me and stored.members != given.members
        raise StorageError(f"{cause}. {REVISED_CHANGE_REMEDY}" if is_revised else cause)
    return roster


def _migrate_names(record: Mapping[str, Any], identity: Identity, roster: Roster) -> Mapping[str, Any]:
    """Return an old record with today's description, or unchanged if it is that of another algorithm or group."""
    name, group, rest = str.rpartition(record["description"], identity.describe_group(roster))
    if not group or rest or not _is_former_name(name, identity, record):
        return record
    return {**record, "description": identity.describe(roster)}


def _is_former_name(name: str, identity: Identity, record: Mapping[str, Any]) -> bool:
    """Return whether an earlier release had this name for the algorithm."""
    if are_equal(name, identity.algorithm):
        return True
    model, _, digest = name.rpartition(" with code ")
    own_model, has_digest, _ = identity.algorithm.rpartition(" with code ")
    if not has_digest or not are_equal(model, own_model):
        return False
    if record["version"] > 1:
        return digest in identity.code.list_former_digests()
    # That digest covers the built-in code and the version of Python of its time, so it cannot be computed again.
    log.warning(
        "process %d: its stored state is of precede 0.7, and does not show whether the model's code has been edited "
        "since. The class and its parameters are the same",
        record["me"],
    )
    return True


@contextmanager
def report_damage() -> Iterator[None]:
    """Turn the errors that malformed records cause into StorageError."""
    try:
        yield
    except (FrameError, LookupError, TypeError, ValueError) as error:
        raise StorageError(f"the stored state is damaged ({type(error).__name__}: {error}): {_REMEDY}") from error


def _pack(record: dict[str, Any]) -> bytes:
    data: bytes = msgpack.packb(record, buf_size=1024)
    return data
