"""Builds the table `steps` of an exploration: what a local state does at each receipt, send, internal step or fault.

The `StateSpace` numbers the local steps. For each event of a local state it stores the *first* step, which links to the
model's other alternatives; a negative code stands in its place if the event cannot happen. The table has one row for
each alternative, and one for each such code.
"""

from typing import NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.search.explicit.checks.local_checks import NEEDLESS_DELAY
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.states.missing_steps import without_queries
from precede.checker.search.explicit.steps.local_steps import WAITS_NEEDLESSLY
from precede.checker.search.explicit.steps.protocol_tables import OPTIONAL
from precede.checker.search.explicit.storage.tables import CRASHED_ID, Array
from precede.checker.support.native.arrays import Int32s
from precede.checker.support.native.kernels import kernel
from .journal import JournalBatch
from .replication import look_up_steps
from .tables import INTS, TEXT, arrow_schema, build_table


class Alternatives(NamedTuple):
    """All alternatives of some events, as parallel arrays."""

    event: Array  # the index of the event
    step: Array  # the number of the local step, or a negative code
    position: Array  # among the alternatives of its event, from 0


def build_step_table(space: StateSpace, computed: JournalBatch, bits: dict[str, int]) -> pa.Table:
    """Return the rows for the steps `computed`. `bits` maps each property name to its mask in the violation flags."""
    parts = []
    receipts = without_queries(computed.pairs)  # queries only served to check a property, and are no steps
    if len(receipts):
        first = np.zeros(len(receipts), np.int32)
        look_up_steps(space.known_steps.keys, space.known_steps.values, receipts, first)
        receivers, packets = receipts.T
        parts.append(_build_rows(space, bits, "receive", receivers, first, packet=pa.array(packets)))
    if len(computed.senders):
        senders, first, dests = _list_sends(space, computed.senders)
        parts.append(_build_rows(space, bits, "send", senders, first, dests=dests))
    for kind in ("internal", "fault") if space.bounds.crashes else ("internal",):
        first = getattr(space.locals, kind)[computed.others]
        is_possible = first >= 0
        parts.append(_build_rows(space, bits, kind, computed.others[is_possible], first[is_possible]))
    return pa.concat_tables([part for part in parts if len(part)] or [arrow_schema("steps").empty_table()])


def _list_sends(space: StateSpace, senders: Array) -> tuple[Array, Array, pa.Array]:
    """Return the local state, the first step and the destinations of each send that these local states can try."""
    # `space.choices` has the numbers of each process's destination sets, padded with negative numbers. A local state
    # has one first step for each of them, stored consecutively.
    choices = space.choices[space.pasts.owner[space.locals.past[senders]]]
    sender_index, choice_index = np.nonzero(choices >= 0)
    first = space.send_steps.items[space.locals.sends[senders[sender_index]] + choice_index]
    all_sets = pa.array([sorted(dests) for dests in space.sets], INTS)
    return senders[sender_index], first, all_sets.take(pa.array(choices[sender_index, choice_index]))


def _build_rows(
    space: StateSpace, bits: dict[str, int], kind: str, locals_: Array, first: Array, **details: pa.Array
) -> pa.Table:
    """Return the rows for events of one kind. `locals_`, `first` and the columns `details` have an entry per event."""
    event, step, position = expand_alternatives(first, space.steps.alternative)
    has_step, waits_needlessly = step >= 0, step == WAITS_NEEDLESSLY
    safe_step = np.where(has_step, step, 0)  # a valid index everywhere; what is read for a missing step is masked
    outcomes = ["step", "waits needlessly", "waits"] if kind == "receive" else ["step", "disabled", "disabled"]
    # A step's flags are the properties that it violates, apart from the mark `OPTIONAL`.
    flags = np.where(has_step, space.steps.flags[safe_step] & ~OPTIONAL, 0)
    flags[waits_needlessly] = NEEDLESS_DELAY
    columns = {
        "local": locals_[event],
        "event": pa.repeat(kind, len(step)),
        "packet": pa.nulls(len(step)),
        "dests": pa.nulls(len(step)),
        "alternative": position,
        "outcome": pa.array(outcomes).take(np.select([has_step, waits_needlessly], [0, 1], default=2)),
        "next": pa.array(space.steps.next[safe_step], mask=~has_step),
        "transmitted": _list_transmitted(space, safe_step, has_step, is_fault=kind == "fault"),
        "violations": name_violations(flags, bits),
    }
    if kind == "fault":
        columns["event"] = np.where(space.locals.model[locals_[event]] == CRASHED_ID, "restart", "crash")
    return build_table("steps", columns | {name: values.take(event) for name, values in details.items()})


def _list_transmitted(space: StateSpace, step: Array, has_step: Array, is_fault: bool) -> pa.Array:
    """Return the list of packets that each step transmits; null where there is no step."""
    # Each step transmits a range of `local_packets`. `items` joins these ranges, and `offsets` delimits them.
    lengths = np.where(has_step, space.steps.length[step], 0)
    offsets = np.concatenate([[0], np.cumsum(lengths)]).astype(np.int32)
    items = np.repeat(space.steps.first[step] - offsets[:-1], lengths) + np.arange(offsets[-1])
    packets = space.local_packets.items[items].astype(np.int32)
    if is_fault:  # leave out the packets that a crash may cut off, which are negated
        offsets = np.concatenate([[0], np.cumsum(packets > 0)])[offsets].astype(np.int32)
        packets = packets[packets > 0]
    return pa.ListArray.from_arrays(offsets, packets, mask=pa.array(~has_step))


def name_violations(flags: Array, bits: dict[str, int]) -> pa.Array:
    """Convert violation flags to comma-separated property names."""
    coded = pa.array(flags).dictionary_encode()  # so each distinct combination of flags is spelled only once
    texts = []
    for value in coded.dictionary.to_pylist():
        violated = [name for name, mask in bits.items() if mask & value]
        texts.append(", ".join(violated))
    return pa.array(texts, TEXT).take(coded.indices)


def expand_alternatives(first: Array, following: Array) -> Alternatives:
    """List the alternatives that begin with the steps `first`. `following` links each step to the next one."""
    event, step, position = np.zeros((3, count_alternatives(first, following)), np.int32)
    list_alternatives(first, following, event, step, position)
    return Alternatives(event, step, position)


@kernel
def count_alternatives(first: Int32s, following: Int32s) -> int:
    """Return the number of rows that `list_alternatives` writes."""
    total = 0
    for index in range(len(first)):
        step = first[index]
        total += 1
        while step >= 0 and following[step] >= 0:
            step = following[step]
            total += 1
    return total


@kernel
def list_alternatives(first: Int32s, following: Int32s, indices: Int32s, steps: Int32s, positions: Int32s) -> None:
    """Write one row for each alternative of each first step. A negative first step gets a single row."""
    new = 0
    for index in range(len(first)):
        step = first[index]
        position = 0
        while True:
            indices[new], steps[new], positions[new] = index, step, position
            new += 1
            position += 1
            if step < 0 or following[step] < 0:
                break
            step = following[step]
