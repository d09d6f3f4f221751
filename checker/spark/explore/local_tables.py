"""Write the tables that give a stored state its meaning, so that `precede query` can ask about it.

A stored global state is mere numbers, such as the local states (7, 9) and packet 3 in transit. The tables written here
say what local state 7 and packet 3 contain, and which local steps were computed. The new ones are written with each
level. `tables.TABLES` describes the columns. In the `StateSpace`, each kind of object is a tuple of parallel arrays, of
which the first `size[0]` entries are in use.
"""

from collections.abc import Callable
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.core.packet_sizes import read_declared_size
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.steps.causal_pasts import past_of_deliveries
from precede.checker.search.explicit.storage.tables import CRASHED_ID, Array, HeldLists, LocalStates, Pasts, Sends
from precede.checker.search.histories.past_sizes import popcount
from precede.checker.support.native.arrays import Int32s
from precede.checker.support.native.kernels import kernel
from precede.models import Packet, Signal
from ..storage import write_table
from .fingerprints import LocalFingerprints, value_to_json
from .folder import ExplorationFolder
from .journal import JournalBatch, concatenate_batches, journal_columns
from .step_table import build_step_table, name_violations
from .tables import INT, TEXT, build_table

DICTIONARY_COLUMNS = {"event", "outcome", "violations", "message", "control"}
"""Columns with few distinct values, for which Parquet's dictionary encoding pays off."""


class LocalTableWriter:
    """Writes the objects that are new since the previous level. `bits` has each property's mask in violation flags."""

    def __init__(self, space: StateSpace, fingerprints: LocalFingerprints, bits: dict[str, int]) -> None:
        self.space, self.fingerprints, self.bits = space, fingerprints, bits
        # The first of each kind that is not written yet. Packet 0 means "none".
        self._next_local, self._next_model_state, self._next_packet = 0, 0, 1

    def mark_all_written(self) -> None:
        """Treat all objects that exist now as already written."""
        self._next_local = int(self.space.locals.size[0])
        self._next_model_state = len(self.space.model.states)
        self._next_packet = int(self.space.packets.size[0])

    def write(self, folder: ExplorationFolder, journal: list[JournalBatch]) -> None:
        """Stage all tables except the states, to be committed with the level."""
        space = self.space
        tables = {
            "locals": build_table("locals", self._local_state_columns()),
            "model_states": build_table("model_states", self._model_state_columns()),
            "packets": build_table("packets", self._packet_columns()),
            "steps": build_step_table(space, concatenate_batches(journal, space.processes), self.bits),
            "asked": build_table("asked", journal_columns(journal, space.processes)),
        }
        for name, table in tables.items():
            if len(table):
                repeating = [column for column in table.column_names if column in DICTIONARY_COLUMNS]
                file = folder.make_staging_dir(name) / "part-0.parquet"
                write_table(table, file, use_dictionary=repeating, compression="zstd", write_statistics=False)
        self.mark_all_written()

    def _local_state_columns(self) -> dict[str, Any]:
        space, begin, end = self.space, self._next_local, int(self.space.locals.size[0])
        counts = np.zeros((end - begin, 3), np.int32)
        count_local_messages(begin, end, space.pasts, space.sends, space.held, space.locals, counts)
        high, low = self.fingerprints.locals.lanes[begin:end].view(np.int64).T
        return {
            "local": np.arange(begin, end, dtype=np.int32),
            "high": high,
            "low": low,
            "process": space.pasts.owner[space.locals.past[begin:end]] + 1,
            "model_state": space.locals.model[begin:end],
            "sent": space.locals.sent[begin:end],
            **dict(zip(("delivered", "held", "required"), counts.T, strict=True)),
            "violations": name_violations(space.locals.flags[begin:end], self.bits),
        }

    def _model_state_columns(self) -> dict[str, Any]:
        states, facts_of = self.space.model.states, self.space.calls.facts_of_state
        new = range(self._next_model_state, len(states))
        return {
            "model_state": list(new),
            "state": self.fingerprints.states.texts[new.start :],
            "facts": [None if number == CRASHED_ID else _len_or_none(facts_of(states[number])) for number in new],
        }

    def _packet_columns(self) -> dict[str, Any]:
        space = self.space
        begin, end = self._next_packet, int(space.packets.size[0])
        calls = space.calls
        # Packets that differ only in their causal past share one packet of the model (`copy`), which is measured once.
        numbers, copy_of_row = np.unique(space.packets.copy[begin:end], return_inverse=True)
        copies = [space.model.copies[number] for number in numbers.tolist()]

        def column(value_of: Callable[[Packet | Signal], Any], type: pa.DataType = INT) -> pa.Array:
            return pa.array([value_of(copy) for copy in copies], type).take(pa.array(copy_of_row))

        def count_facts(copy: Packet | Signal) -> int | None:
            return _len_or_none(calls.facts_of_packet(copy)) if isinstance(copy, Packet) else None

        high, low = self.fingerprints.packets.lanes[begin:end].view(np.int64).T
        return {
            "packet": np.arange(begin, end, dtype=np.int32),
            "high": high,
            "low": low,
            "sender": column(lambda copy: copy.sender),
            "to": column(lambda copy: copy.to),
            "message": _name_messages(space.sends, space.packets.event[begin:end]),
            "control": column(lambda copy: value_to_json(copy.control), TEXT),
            "units": column(lambda copy: read_declared_size(calls.model, "units", copy)),
            "bytes": column(lambda copy: read_declared_size(calls.model, "bytes", copy)),
            "facts": column(count_facts),
            "violations": name_violations(space.packets.flags[begin:end], self.bits),
        }


def _name_messages(sends: Sends, events: Array) -> pa.Array:
    """Return the message of each send event, such as "1.2"; null for the event 0, which signals have."""
    sender, number = sends.sender[events] + 1, sends.number[events]
    return pc.binary_join_element_wise(*(pa.array(part, mask=events == 0).cast(TEXT) for part in (sender, number)), ".")


def _len_or_none(facts: Any) -> int | None:
    return None if facts is None else len(facts)


@kernel
def count_local_messages(
    begin: int, end: int, pasts: Pasts, sends: Sends, held: HeldLists, locals: LocalStates, counts: Int32s
) -> None:
    """Write (delivered, held, required) into a row of `counts` for each local state from `begin` to `end`.

    `required` counts the facts that a process must still remember to keep causal order. Sets of messages are bit sets
    of several words: `own` has those that a past's process has delivered, and `known` those sent to each destination.
    """
    for local in range(begin, end):
        past = locals.past[local]
        delivered = held_count = required = 0
        for word in range(pasts.own.shape[1]):
            delivered += popcount(pasts.own[past, word])
        item = locals.held[local]
        while item > 0:
            held_count += 1
            item = held.rest[item]
        for destination in range(pasts.newest.shape[1]):
            past_at_destination = past_of_deliveries(pasts, sends, past, destination)
            for word in range(pasts.own.shape[1]):
                # A known message to this destination is no longer required if it is known to be delivered there, or if
                # it precedes another known message to it (`cover`).
                settled = pasts.cover[past, destination, word] | pasts.own[past_at_destination, word]
                required += popcount(pasts.known[past, destination, word] & ~settled)
        row = counts[local - begin]
        row[0], row[1], row[2] = delivered, held_count, required
