"""Keeps the model calls that perhaps no run makes from having any effect: on label counts, or by an exception.

Label counts and exceptions must come from real runs. But the search makes three kinds of *speculative* calls:

- `receive` for a packet behind the head of a FIFO queue, since NoNeedlessDelay is about all packets in transit;
- `recover` for every model state, although the bound may allow no crash or no restart there;
- in a scenario, `send` for all destination sets, although the next message has only one.

Their labels are not counted. When a run turns out to make such a call, it is repeated here, and then counts.
"""

__lazy_modules__ = ["precede.checker.core.semantics.system"]

from collections.abc import Sequence
from contextlib import suppress
from typing import Protocol

import numpy as np

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics.system import refuses
from precede.checker.support.errors import ModelError
from precede.checker.support.native.arrays import Bools, Int32s
from precede.checker.support.native.kernels import kernel
from precede.models import Step
from ..states.missing_steps import extract_queries, store_receive_steps, without_queries
from ..steps.local_steps import WAITS, WAITS_NEEDLESSLY
from ..storage.step_tables import MissingSteps
from ..storage.tables import CRASHED_ID, Array, SpaceTables
from .call_batches import MODEL, get_send_arguments, is_due
from .call_results import ResultStore

NEGATIVE_INDICES = False


class CallingSpace(Protocol):
    """What this module needs of a `StateSpace`."""

    calls: ModelCalls
    model: ResultStore

    @property
    def kernel_tables(self) -> SpaceTables:
        """The current tables."""

    def scripted_choice(self, local: int) -> int:
        """Return which of its destination sets the scenario lets a local state send to now; -1 if none."""

    def run_model_send(self, model: int, owner: int, number: int, choice: int, earlier: int) -> Sequence[Step]:
        """Call the model's `send`."""


@kernel
def mark_due(space: SpaceTables, pairs: Int32s, due: Bools) -> None:
    """Set `due` for the (local state, packet) pairs in which a refusal would be a needless delay."""
    for index in range(len(pairs)):
        local, packet = pairs[index, 0], pairs[index, 1]
        due[index] = space.locals.model[local] != CRASHED_ID and is_due(space, local, packet)


class SpeculativeCalls:
    """The speculative calls of one state space."""

    def __init__(self, space: CallingSpace) -> None:
        self._space = space
        self._has_labels = space.calls.labels() is not None
        self._refusals: dict[tuple[int, int], bool] = {}
        """For a model state and a copy: whether the copy has to wait."""
        self._counted_recoveries: set[int] = set()  # model states
        self._counted_sends: set[tuple[int, ...]] = set()  # the arguments of `run_model_send`

    def answer_queries(self, missing: MissingSteps) -> None:
        """Store the answers to the queries among the missing pairs in `known_steps`, and take them off that list."""
        pairs = missing.pairs[: missing.pair_count[0]]
        queries = extract_queries(pairs)
        self._count_recoveries(queries.recovering)
        answers = self.find_needless_delays(queries.queued)
        store_receive_steps(queries.queued_keys, self._space.kernel_tables.known_steps, answers)
        receipts = without_queries(pairs)
        missing.pairs[: len(receipts)], missing.pair_count[0] = receipts, len(receipts)

    def find_needless_delays(self, pairs: Array) -> Array:
        """Return WAITS or WAITS_NEEDLESSLY for each (local state, packet) pair whose packet a queue holds back."""
        tables = self._space.kernel_tables
        due = np.zeros(len(pairs), np.bool_)
        mark_due(tables, pairs, due)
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
        if not self._has_labels:
            return
        space, tables = self._space, self._space.kernel_tables
        for local in local_states.tolist():
            if (choice := space.scripted_choice(local)) < 0:
                continue
            call = get_send_arguments(tables, local, choice)
            if call[MODEL] != CRASHED_ID and call not in self._counted_sends:
                self._counted_sends.add(call)
                with suppress(ModelError):  # the search reports it when it takes the send
                    space.run_model_send(*call)
