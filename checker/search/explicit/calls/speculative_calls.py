"""Keeps the model calls that perhaps no run makes from having any effect: on label counts, or by an exception.

A *label* is a comment that names a statement of the user's model, and a check reports how often each was run. That
count, like an exception, must come from real runs. But the search makes three kinds of *speculative* calls:

- `receive` for a packet behind the head of a FIFO queue, since the property NoNeedlessDelay (no message is held back
  that could be delivered) is about all packets in transit;
- `recover` for every model state, although the bound may allow no crash or no restart there;
- in a scenario (a script of sends), `send` for all destination sets, although the next message has only one.

Their labels are not counted. When a run turns out to make such a call, it is repeated here, and then counts.

The compiled search lists what it needs as pairs of numbers. A pair is usually a *local state* (a model state with its
causal past) and a packet to receive. It is a *query* if its second number is QUERY + packet ("would this packet wait
needlessly?"), or just QUERY ("a run crashes and restarts here"). A `copy` is the model's own packet.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Protocol

import numpy as np

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics.system import refuses
from precede.checker.support.errors import ModelError
from precede.models import Step
from ..states.enabled_actions import QUERY
from ..steps.local_steps import WAITS, WAITS_NEEDLESSLY
from ..storage.step_tables import MissingSteps
from ..storage.tables import CRASHED_ID, Array, SpaceTables
from .call_batches import mark_due, next_number, store_receive_steps
from .call_results import ResultStore


class CallingSpace(Protocol):
    """What this module needs of a `StateSpace`."""

    calls: ModelCalls
    model: ResultStore

    @property
    def kernel_tables(self) -> SpaceTables:
        """The current tables."""

    def scripted_choice(self, local: int) -> int:
        """Return which of its destination sets the scenario lets a local state send to now; -1 if none."""

    def run_model_send(self, model: int, owner: int, number: int, choice: int) -> Sequence[Step]:
        """Call the model's `send`."""


def without_queries(pairs: Array) -> Array:
    """Return those of the listed pairs, shape (k, 2), that are a local state and a packet; see `QUERY`."""
    is_receipt = pairs[:, 1] < QUERY
    return pairs if is_receipt.all() else pairs[is_receipt]


class SpeculativeCalls:
    """The speculative calls of one state space."""

    def __init__(self, space: CallingSpace) -> None:
        self._space = space
        self._has_labels = space.calls.labels() is not None
        self._refusals: dict[tuple[int, int], bool] = {}
        """For a model state and a copy: whether the copy has to wait."""
        self._counted_recoveries: set[int] = set()  # model states
        self._counted_sends: set[tuple[int, int, int, int]] = set()  # the arguments of `run_model_send`

    def answer_queries(self, missing: MissingSteps) -> None:
        """Store the answers to the queries among the missing pairs in `known_steps`, and take them off that list."""
        pairs = missing.pairs[: missing.pair_count[0]]
        self._count_recoveries(pairs[pairs[:, 1] == QUERY, 0])
        queries = pairs[pairs[:, 1] > QUERY]
        answers = self.find_needless_delays(queries - np.array([0, QUERY], np.int32))
        store_receive_steps(queries, self._space.kernel_tables.known_steps, answers)
        receipts = without_queries(pairs)
        missing.pairs[: len(receipts)], missing.pair_count[0] = receipts, len(receipts)

    def find_needless_delays(self, pairs: Array) -> Array:
        """Return WAITS or WAITS_NEEDLESSLY for each (local state, packet) pair whose packet a queue holds back."""
        tables = self._space.kernel_tables
        due = np.zeros(len(pairs), np.bool_)
        mark_due(tables, pairs, due)  # a packet is due if all that must precede its message is delivered
        models, copies = tables.locals.model[pairs[due, 0]].tolist(), tables.packets.copy[pairs[due, 1]].tolist()
        answers = np.full(len(pairs), WAITS, np.int64)
        answers[due] = [WAITS_NEEDLESSLY if refused else WAITS for refused in map(self._refuses, models, copies)]
        return answers

    def _refuses(self, model: int, copy: int) -> bool:
        if (model, copy) not in self._refusals:
            values = self._space.model
            self._refusals[model, copy] = refuses(self._space.calls, values.states[model], values.copies[copy])
        return self._refusals[model, copy]

    def _count_recoveries(self, local_states: Array) -> None:
        """Count the labels of `recover` for local states in which a run crashes and then restarts."""
        space = self._space
        for model in sorted(set(space.kernel_tables.locals.model[local_states].tolist()) - self._counted_recoveries):
            self._counted_recoveries.add(model)
            with suppress(ModelError):  # the search reports it when it takes the restart
                space.calls.recover(space.model.states[model])

    def count_scripted_sends(self, local_states: Array) -> None:
        """Count the labels of the sends that the scenario lets these local states make."""
        space, tables = self._space, self._space.kernel_tables
        for local in local_states.tolist() if self._has_labels else ():
            model, choice = int(tables.locals.model[local]), space.scripted_choice(local)
            owner = int(tables.pasts.owner[tables.locals.past[local]])
            call = model, owner, int(next_number(tables.locals, local)), choice
            if model != CRASHED_ID and choice >= 0 and call not in self._counted_sends:
                self._counted_sends.add(call)
                with suppress(ModelError):  # the search reports it when it takes the send
                    space.run_model_send(*call)
