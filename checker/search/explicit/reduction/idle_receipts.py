"""Tests the assumption of the reduced search: that the receipts it has absorbed are stable.

Absorbing is right for an acknowledgement that P has had before and will always ignore. It is wrong for a packet that P
ignores now but would act on after its next send, since the runs in which it arrives later would be missed.

So the packet is offered to each local state that the search's steps can lead to. Such a later state may never meet the
packet in a run, so a failure of the model on it is not reported: it only makes the receipt unstable, and the next round
of the search finds out. Start at `mark_unstable_receipts`.
"""

# mypy: disable-error-code="no-any-return"

from collections import defaultdict
from itertools import chain
from typing import NamedTuple, Protocol

import numpy as np

from precede.checker.core.external import ProgramError
from precede.checker.core.limits import LimitMonitor
from precede.checker.support.errors import ImpureModel, ModelError
from precede.checker.support.native.arrays import Int64s
from precede.checker.support.native.kernels import kernel
from ..state_space import StateSpace
from ..states.enabled_actions import UNKNOWN_STEP
from ..storage.hashing import IntMap, find_slot, pair_key
from ..storage.step_tables import MissingSteps
from ..storage.tables import CRASHED_ID, Array
from .reduced_tables import ABSORBED, TAKEN, UNSTABLE, ReductionRules, StepUses

NOT_IDLE = -1
"""In place of a reply: the receipt is not idle."""
REPLY_BITS = 32
REPLY_MASK = (1 << REPLY_BITS) - 1
Receipts = dict[int, set[int]]
"""For each local state, a set of idle receipts, each as (packet << REPLY_BITS) + reply; the reply 0 means none."""


class AbsorbingSearch(Protocol):
    """What this module needs of a `ReducedSearch`."""

    space: StateSpace
    watch: LimitMonitor
    uses: StepUses
    rules: ReductionRules

    def compute_missing(self, missing: MissingSteps) -> bool:
        """Compute local steps; return False if interrupted."""

    def reserve_uses(self) -> None:
        """Give `uses` an entry for each local step."""


def find_values(table: IntMap, first: Array, second: Array) -> Array:
    """Return the value of `table` for each pair of entries of two parallel arrays; UNKNOWN_STEP if it has none."""
    values = np.full(len(first), UNKNOWN_STEP, np.int64)
    look_up_pairs(first.astype(np.int64), second.astype(np.int64), table, values)
    return values


@kernel
def look_up_pairs(first: Int64s, second: Int64s, table: IntMap, values: Int64s) -> None:
    """Write into `values` what the map `table` has for each pair of numbers."""
    for index in range(len(values)):
        slot = find_slot(table.keys, pair_key(first[index], second[index]))
        if table.keys[slot] != np.uint64(0):
            values[index] = table.values[slot]


def mark_unstable_receipts(search: AbsorbingSearch) -> bool:
    """Mark the unstable receipts in `search.uses`, and return whether the finished round has absorbed one.

    The result means nothing if the search has been interrupted meanwhile. Raises ModelError if the step of such a
    receipt cannot be built; the state space is then useless.
    """
    space, uses = search.space, search.uses
    absorbed = np.flatnonzero(uses.how & ABSORBED)
    if not len(absorbed):
        return False
    graph = _build_step_graph(uses)
    replies = _find_replies(search, uses.local[absorbed], absorbed)
    assumed = _group(uses.local[absorbed], (uses.packet[absorbed].astype(np.int64) << REPLY_BITS) + replies)
    tested, unstable = _test_later_states(search, graph, assumed)
    _spread_backwards(unstable, graph, tested)
    # Mark the steps that are idle with the tested reply: those are the ones that the search would absorb again.
    locals_, receipts = _flatten(unstable)
    steps = find_values(space.known_steps, locals_, receipts >> REPLY_BITS)
    is_assumed = (steps >= 0) & (_find_replies(search, locals_, steps) == receipts & REPLY_MASK)
    uses.how[steps[is_assumed]] |= UNSTABLE
    return bool(np.any(uses.how[absorbed] & UNSTABLE))


class StepGraph(NamedTuple):
    """The local states, with the steps that the search has taken as edges."""

    successors: dict[int, set[int]]
    predecessors: dict[int, set[int]]


def _build_step_graph(uses: StepUses) -> StepGraph:
    graph, taken = StepGraph(defaultdict(set), defaultdict(set)), np.flatnonzero(uses.how & TAKEN)
    for before, after in zip(uses.local[taken].tolist(), uses.after[taken].tolist(), strict=True):
        graph.successors[before].add(after)
        graph.predecessors[after].add(before)
    return graph


def _test_later_states(search: AbsorbingSearch, graph: StepGraph, assumed: Receipts) -> tuple[Receipts, Receipts]:
    """Try each receipt in the states that follow one in which it is idle. Return all tried, and those not idle."""
    tested: Receipts = defaultdict(set, {local: set(receipts) for local, receipts in assumed.items()})
    not_idle: Receipts = defaultdict(set)
    newly_idle = assumed
    while newly_idle and not search.watch.is_interrupted():
        to_test: Receipts = defaultdict(set)
        for before, idle_there in newly_idle.items():
            for after in graph.successors[before]:
                to_test[after] |= idle_there - tested[after]
                tested[after] |= idle_there
        locals_, receipts = _flatten(to_test)
        is_idle = _compute_replies(search, locals_, receipts >> REPLY_BITS) == receipts & REPLY_MASK
        # A crash does no harm: while one can follow, a receipt is absorbed only if it has no reply that matters.
        is_idle |= search.space.locals.model[locals_] == CRASHED_ID
        newly_idle = _group(locals_[is_idle], receipts[is_idle])
        for local, failed_there in _group(locals_[~is_idle], receipts[~is_idle]).items():
            not_idle[local] |= failed_there
    return tested, not_idle


def _spread_backwards(unstable: Receipts, graph: StepGraph, tested: Receipts) -> None:
    """Extend `unstable`: a receipt that is not idle in some state is unstable in all tested states that lead there."""
    pending = list(unstable)
    while pending:
        after = pending.pop()
        for before in graph.predecessors[after]:
            if new := unstable[after] & (tested[before] - unstable[before]):
                unstable[before] |= new
                pending.append(before)


def _group(locals_: Array, receipts: Array) -> Receipts:
    """Return the receipts of each local state, given two parallel arrays."""
    grouped: Receipts = defaultdict(set)
    for local, receipt in zip(locals_.tolist(), receipts.tolist(), strict=True):
        grouped[local].add(receipt)
    return grouped


def _flatten(grouped: Receipts) -> tuple[Array, Array]:
    """Undo `_group`: return the local state of each receipt, and the receipts."""
    locals_ = np.repeat(np.fromiter(grouped, np.int64), np.fromiter(map(len, grouped.values()), np.int64))
    return locals_, np.fromiter(chain.from_iterable(map(sorted, grouped.values())), np.int64)


def _find_replies(search: AbsorbingSearch, locals_: Array, steps: Array) -> Array:
    """Return the reply of each step that is an idle receipt of its local state, and NOT_IDLE for the others."""
    # A negative step means that there is none. Step 0 is read in its place, and `steps >= 0` discards the result.
    search.reserve_uses()
    table, known = search.space.steps, np.maximum(steps, 0)
    # Idle: the state stays, there is no other alternative, at most one packet leaves, and nothing is violated.
    is_idle = (steps >= 0) & (search.uses.after[known] == locals_) & (table.alternative[known] < 0)
    is_idle &= (table.length[known] <= 1) & (table.flags[known] & search.rules.bits == 0)
    replies = np.where(is_idle, 0, NOT_IDLE)
    has_reply = is_idle & (table.length[known] == 1)
    replies[has_reply] = search.space.local_packets.items[table.first[known[has_reply]]]
    return replies


def _compute_replies(search: AbsorbingSearch, locals_: Array, packets: Array) -> Array:
    """Like `_find_replies`, for receipts that may not be computed yet.

    No run need have these receipts. So a call that is not cached is first tried on the side (`_is_harmless`), and its
    step is built only if it could be idle. Any other receipt counts as NOT_IDLE.
    """
    space = search.space
    models = space.locals.model[locals_]
    new = np.flatnonzero((find_values(space.known_steps, locals_, packets) == UNKNOWN_STEP) & (models != CRASHED_ID))
    copies = space.packets.copy[packets[new]]
    is_safe = find_values(space.receive_cache, models[new], copies) != UNKNOWN_STEP
    calls = list(zip(models[new][~is_safe].tolist(), copies[~is_safe].tolist(), strict=True))
    executed = space.calls.left_marks
    is_harmless = {
        call: not search.watch.is_interrupted() and _is_harmless(space, *call, executed) for call in sorted(set(calls))
    }
    is_safe[~is_safe] = [is_harmless[call] for call in calls]
    new = new[is_safe]
    if len(new):
        missing = space.new_missing(len(new), 1)
        missing.pairs[: len(new)], missing.pair_count[0] = np.stack([locals_[new], packets[new]], axis=1), len(new)
        if not search.compute_missing(missing):
            return np.full(len(locals_), NOT_IDLE)
    return _find_replies(search, locals_, find_values(space.known_steps, locals_, packets))


def _is_harmless(space: StateSpace, model: int, copy: int, executed: set[int]) -> bool:
    """Return whether a model state takes a packet (`copy`) without a change, a failure, or new coverage.

    `executed` are the coverage marks so far. A call that no run makes must not add to the statements reported as run.
    """
    with space.calls.marks_apart():
        try:
            steps = space.run_model_receive(model, copy)
        except ImpureModel:
            raise
        except ModelError:
            return False
        except ProgramError as error:
            error.discard_inputs()
            return False
        if len(steps) != 1 or steps[0].delivered or len(steps[0].packets) > 1 or space.calls.left_marks - executed:
            return False
    before = space.model.states[model]
    return steps[0].state is before or space.calls.freeze_state(steps[0].state) == space.calls.freeze_state(before)
