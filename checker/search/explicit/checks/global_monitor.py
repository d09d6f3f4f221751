"""Evaluates the properties that span processes, in Python and on whole state vectors.

Many states look alike to a property, so its result is cached under the values that it reads (`needs`).
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import numpy as np

from precede.checker.core.external import ProgramState
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_functions import ALL_STATES
from precede.checker.core.property_records import AGREEMENT, RECORDS, SEND_PROGRESS, TOTAL_ORDER
from precede.checker.core.property_records.meanings import common_messages
from precede.checker.core.property_records.record import STATE_PARAMETERS, Kind, PropertyRecord, call_by_name
from precede.checker.core.result import PropertyResult
from precede.checker.core.vacuity import Evidence
from precede.checker.support.errors import PropertyError, UsageError
from precede.checker.support.verdicts import Verdict
from precede.models import Message
from ..decoding import Decoder
from ..storage.tables import CRASHED_ID, Array
from .local_checks import FAILED

MORE_PROCESSES_HINT = "that takes --processes 4, or --self network to make senders deliver their own messages too"
ONE_SENDER_NOTE = (
    "only messages of the same sender were compared, since no two processes shared messages of two senders"
)
NO_END = Evidence(
    0, "no run with a send ends", "let steps that repeat for ever stop or be `optional`, or use a property of `states`"
)


class GlobalMonitor:
    """Evaluates the global properties: built-in ones by the meanings of their records, and the user's.

    `items` maps each bit to its property. The search adds the bit of a liveness property to `pending` when it meets a
    state that would violate the property if a run stayed there.
    Raises UsageError for a record that the engine cannot check.
    """

    def __init__(self, decoder: Decoder, items: dict[int, str | UserProperty]) -> None:
        self.decoder, self.space = decoder, decoder.space
        self.items = items
        self.pending: set[int] = set()
        for item in items.values():
            if isinstance(item, str):
                _require_supported(RECORDS[item])
        self._exercised: set[str] = set()
        """The built-in properties whose precondition some state has met."""
        self._has_ended_after_send = False
        """Whether a quiescent state had a send before it. The initial state alone says nothing of a model."""
        self.has_stopped_timers = False
        """Whether a run of a program has ended only because of the bound on timers."""
        self._compares_senders = False
        """Whether TotalOrder had to compare messages of two senders."""
        self._cache: dict[int, dict[bytes, int]] = {bit: {} for bit in self.items}
        """For each property, and each combination of the values that it reads: 0, its bit, or FAILED."""
        self._sequences: dict[tuple[tuple[Message, ...], frozenset[int]], int] = {}
        """A number for each distinct pair of `Decoder.delivery_sequence` and `simultaneous_deliveries`."""
        self._sequence_of = np.zeros(0, np.int32)  # that number for each timeline

    def evaluate(self, bit: int, rows: Array) -> Array:
        """Return for each row 0 if the property of `bit` holds there, that bit if not, and FAILED if it raises."""
        item, results = self.items[bit], self._cache[bit]
        locals_ = rows[:, : self.space.processes]
        keys = np.ascontiguousarray(np.hstack(self._cache_key_columns(item, locals_)), np.int32)
        # View each row of keys as one string of bytes, so that NumPy finds the distinct rows quickly.
        packed = keys.view(f"V{keys.shape[1] * keys.itemsize}").ravel()
        distinct, places, inverse = np.unique(packed, return_index=True, return_inverse=True)
        outcomes = []
        for key, place in zip(distinct.tolist(), places.tolist(), strict=True):
            if key not in results:
                try:
                    results[key] = bit if self._is_violated(item, locals_[place].tolist()) else 0
                except PropertyError as error:
                    self.space.model.defer(error)
                    results[key] = FAILED
            outcomes.append(results[key])
        return np.array(outcomes, np.int32)[inverse]

    def select_final(self, rows: Array, quiescent: Array) -> Array:
        """Return those of the indices of `quiescent` rows at which a run ends: no timer of a program is still set."""
        space = self.space
        if space.calls.program:
            is_final = np.array([not self._has_timer(row) for row in rows[quiescent]], bool)
            self.has_stopped_timers |= not is_final.all()
            quiescent = quiescent[is_final]
        self._has_ended_after_send |= bool(space.count_sends(rows[quiescent]).any())
        return quiescent

    def _has_timer(self, row: Array) -> bool:
        models = self.space.locals.model[row[: self.space.processes]].tolist()
        states = (self.space.model.states[model] for model in models if model != CRASHED_ID)
        return any(isinstance(state, ProgramState) and state.timer for state in states)

    def collect_evidence(self) -> dict[str, Evidence]:
        """Count the distinct combinations of values that each property was given; none if its precondition failed."""
        evidence = {}
        for bit, item in self.items.items():
            if isinstance(item, UserProperty) and item.kind == "final-state" and not self._has_ended_after_send:
                evidence[item.name] = NO_END
            elif isinstance(item, UserProperty) or item in self._exercised:
                evidence[property_name(item)] = Evidence(len(self._cache[bit]))
            elif precondition := RECORDS[item].precondition:
                evidence[item] = Evidence(0, *precondition.obstacle)
        return evidence

    def qualify_result(self, result: PropertyResult) -> PropertyResult:
        """Add a note to `holds` for TotalOrder if the bound left little to compare."""
        if result.verdict != Verdict.HOLDS or result.name != TOTAL_ORDER.name or self._compares_senders:
            return result
        is_small = self.space.processes < 4 and self.space.bounds.self_addressed == "forbidden"
        return replace(result, note=f"{ONE_SENDER_NOTE}; {MORE_PROCESSES_HINT}" if is_small else ONE_SENDER_NOTE)

    def _cache_key_columns(self, item: str | UserProperty, locals_: Array) -> list[Array]:
        """Return columns that are equal for two states if the property sees the same values in both."""
        models, pasts = self.space.locals.model[locals_], self.space.locals.past[locals_]
        needs = RECORDS[item].needs if isinstance(item, str) else item.needs
        columns = [models] if needs & ALL_STATES else []
        columns += [pasts] if needs & {"pasts", "delivered"} else []
        columns += [models == CRASHED_ID] if "down" in needs else []
        if needs & {"deliveries", "simultaneous"}:
            columns.append(self._sequence_numbers()[self.space.pasts.timeline[pasts]])
        return columns

    def _sequence_numbers(self) -> Array:
        """Return, for each timeline, the number of its sequence of deliveries."""
        timelines = range(len(self._sequence_of), int(self.space.timelines.size[0]))
        keys = ((self.decoder.delivery_sequence(t), self.decoder.simultaneous_deliveries(t)) for t in timelines)
        new = [self._sequences.setdefault(key, len(self._sequences)) for key in keys]
        if new:
            self._sequence_of = np.concatenate([self._sequence_of, np.array(new, np.int32)])
        return self._sequence_of

    def _is_violated(self, item: str | UserProperty, locals_: list[int]) -> bool:
        space, decoder = self.space, self.decoder
        models, pasts = space.locals.model[locals_].tolist(), space.locals.past[locals_].tolist()
        timelines = space.pasts.timeline[pasts].tolist()
        values: dict[str, Callable[[], Any]] = {
            "model": lambda: space.calls.model,
            "states": lambda: tuple(None if model == CRASHED_ID else space.model.states[model] for model in models),
            "pasts": lambda: tuple(map(decoder.decode_past, pasts)),
            "deliveries": lambda: tuple(map(decoder.delivery_sequence, timelines)),
            "simultaneous": lambda: {
                (p, index) for p, own in enumerate(timelines, 1) for index in decoder.simultaneous_deliveries(own)
            },
            "delivered": lambda: tuple(map(decoder.delivered_set, pasts)),
            "down": lambda: tuple(p for p, model in enumerate(models, 1) if model == CRASHED_ID),
            "acting": lambda: None,
            "latest": lambda: None,
        }
        values["final_states"] = values["states"]
        if isinstance(item, UserProperty):
            return not item.judge(**{name: values[name]() for name in item.needs})
        record = RECORDS[item]
        if record.precondition and item not in self._exercised and call_by_name(record.precondition.is_met, values):
            self._exercised.add(item)
        if record is TOTAL_ORDER and not self._compares_senders:
            shared = (common for _, _, common, _ in common_messages(values["deliveries"]()))
            self._compares_senders = any(len({m.sender for m in common}) > 1 for common in shared)
        return call_by_name(record.find, values) is not None


def _require_supported(record: PropertyRecord) -> None:
    """Raise UsageError unless the meaning of a global property suffices, or the engine has code of its own for it."""
    if record in (AGREEMENT, SEND_PROGRESS):
        return
    if record.kind is Kind.LIVENESS:
        raise UsageError(f"the state engine cannot check {record.name}: it has no search for cycles that violate it")
    if lacking := record.needs - STATE_PARAMETERS:
        raise UsageError(f"the state engine cannot check {record.name}: only a single run has `{min(lacking)}`")
