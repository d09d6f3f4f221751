"""Keeps the model calls that perhaps no run makes from having any effect: on label counts, or by an exception.

The engine makes three kinds of such *speculative* calls:
- `receive` for a packet that its queue holds back, since NoNeedlessDelay is about all packets in transit;
- `recover` for every model state, although the bound may allow no crash or no restart there;
- in a scenario, `send` for all destination sets of a process, although its next message has only one.

Their labels are not counted. When a run turns out to make such a call, it is repeated, and then counts.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

import numpy as np

from precede.checker.core.semantics.system import refuses
from precede.checker.support.errors import ModelError
from .call_batches import mark_due, next_number, store_receive_steps
from .enabled_actions import QUERY, MissingSteps
from .local_steps import WAITS, WAITS_NEEDLESSLY
from .tables import CRASHED_ID, Array

if TYPE_CHECKING:
    from .state_space import StateSpace


def without_queries(pairs: Array) -> Array:
    """Return those of the listed pairs, shape (k, 2), that are a local state and a packet; see `QUERY`."""
    is_receipt = pairs[:, 1] < QUERY
    return pairs if is_receipt.all() else pairs[is_receipt]


class SpeculativeCalls:
    """The speculative calls of one state space."""

    def __init__(self, space: StateSpace) -> None:
        self._space = space
        self._has_labels = space.calls.labels() is not None
        self._refusals: dict[tuple[int, int], bool] = {}
        """For a model state and a copy: whether the copy has to wait."""
        self._counted_recoveries: set[int] = set()
        self._counted_sends: set[tuple[int, int, int, int]] = set()

    def answer_queries(self, missing: MissingSteps) -> None:
        """Store the answers to the queries among the missing pairs in `known_steps`, and take them off that list."""
        pairs = missing.pairs[: missing.pair_count[0]]
        self._count_recoveries(pairs[pairs[:, 1] == QUERY, 0])
        queries = pairs[pairs[:, 1] > QUERY]
        answers = self.find_needless_delays(queries - np.array([0, QUERY], np.int32))
        store_receive_steps(queries, self._space.known_steps, answers)
        receipts = without_queries(pairs)
        missing.pairs[: len(receipts)], missing.pair_count[0] = receipts, len(receipts)

    def find_needless_delays(self, pairs: Array) -> Array:
        """Return WAITS or WAITS_NEEDLESSLY for each (local state, packet) pair whose packet a queue holds back."""
        space = self._space
        due = np.zeros(len(pairs), np.bool_)
        mark_due(space.kernel_tables, pairs, due)
        models, copies = space.locals.model[pairs[due, 0]].tolist(), space.packets.copy[pairs[due, 1]].tolist()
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
        for model in sorted(set(space.locals.model[local_states].tolist()) - self._counted_recoveries):
            self._counted_recoveries.add(model)
            with suppress(ModelError):  # it is stored with the restart
                space.calls.recover(space.model.states[model])

    def count_scripted_sends(self, local_states: Array) -> None:
        """Count the labels of the sends that the scenario lets these local states make."""
        space = self._space
        for local in local_states.tolist() if self._has_labels else ():
            model, choice = int(space.locals.model[local]), space.scripted_choice(local)
            owner = int(space.pasts.owner[space.locals.past[local]])
            call = model, owner, int(next_number(space.locals, local)), choice
            if model != CRASHED_ID and choice >= 0 and call not in self._counted_sends:
                self._counted_sends.add(call)
                with suppress(ModelError):  # it is stored with the send
                    space.run_model_send(*call)
