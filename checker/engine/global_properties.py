"""Properties across processes, judged on rows of global states, once for each distinct combination that they name."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import numpy as np

from precede.models import Message

from ..properties import UserProperty, is_global, property_name
from ..result import PropertyResult
from ..run.across import common_messages, find_disagreement, find_inversion
from .arrays import CRASHED_ID, Array
from .decoding import Decoder

MORE_PROCESSES_HINT = "that takes --processes 4, or --self network to make senders deliver their own messages too"
NO_PAIR_NOTE = "nothing was judged: no two processes ever delivered the same two messages"
ONE_SENDER_NOTE = (
    "only messages of the same sender were compared, since no two processes shared messages of two senders"
)


class GlobalMonitor:
    """Checks TotalOrder and the user's global properties, and finds the states that may violate Agreement.

    `items` maps each bit to its property. The search adds the bit of a liveness property to `pending` when it meets a
    state that would violate the property if a run stayed there.
    """

    def __init__(self, decoder: Decoder, properties: tuple[str | UserProperty, ...], bits: dict[str, int]) -> None:
        self.decoder, self.space = decoder, decoder.space
        self.items = {bits[property_name(item)]: item for item in properties if is_global(item)}
        self.pending: set[int] = set()
        self._max_senders = 0
        self._cache: dict[int, dict[bytes, bool]] = {bit: {} for bit in self.items}
        self._sequences: dict[tuple[Message, ...], int] = {}
        self._sequence_of = np.zeros(0, np.int32)

    def find_violations(self, bit: int, rows: Array) -> Array:
        """Return the indices of the `rows` that violate the property of `bit` (Agreement: if they are quiescent)."""
        item, answers = self.items[bit], self._cache[bit]
        locals_ = rows[:, : self.space.processes]
        keys = np.ascontiguousarray(np.hstack(self._cache_key_columns(item, locals_)), np.int32)
        packed = keys.view(f"V{keys.shape[1] * keys.itemsize}").ravel()
        distinct, places, inverse = np.unique(packed, return_index=True, return_inverse=True)
        wrong = []
        for key, place in zip(distinct.tolist(), places.tolist(), strict=True):
            if key not in answers:
                answers[key] = self._is_violated(item, locals_[place].tolist())
            wrong.append(answers[key])
        return np.flatnonzero(np.array(wrong, bool)[inverse])

    def qualify_result(self, result: PropertyResult) -> PropertyResult:
        """Weaken `holds` for TotalOrder to `incomplete`, or add a note, if the bound left little to compare."""
        if result.verdict != "holds":
            return result
        if result.name != "TotalOrder" or self._max_senders > 1:
            return result
        if not self._max_senders:
            return replace(result, verdict="incomplete", note=NO_PAIR_NOTE, empty=True)
        is_small = self.space.processes < 4 and self.space.bounds.self_addressed == "forbidden"
        return replace(result, note=f"{ONE_SENDER_NOTE}; {MORE_PROCESSES_HINT}" if is_small else ONE_SENDER_NOTE)

    def _cache_key_columns(self, item: str | UserProperty, locals_: Array) -> list[Array]:
        """Return columns that are equal for two states if the property sees the same values in both."""
        models, pasts = self.space.locals.model[locals_], self.space.locals.past[locals_]
        if item == "Agreement":
            return [pasts, models == CRASHED_ID]
        needs = {"deliveries"} if isinstance(item, str) else item.needs
        columns = [models] if "states" in needs else []
        columns += [pasts] if "pasts" in needs else []
        return (
            [*columns, self._sequence_numbers()[self.space.pasts.timeline[pasts]]] if "deliveries" in needs else columns
        )

    def _sequence_numbers(self) -> Array:
        """Return, for each timeline, the number of its sequence of deliveries."""
        timelines = range(len(self._sequence_of), int(self.space.timelines.size[0]))
        if new := [
            self._sequences.setdefault(self.decoder.delivery_sequence(t), len(self._sequences)) for t in timelines
        ]:
            self._sequence_of = np.concatenate([self._sequence_of, np.array(new, np.int32)])
        return self._sequence_of

    def _is_violated(self, item: str | UserProperty, locals_: list[int]) -> bool:
        space, decoder = self.space, self.decoder
        models, pasts = space.locals.model[locals_].tolist(), space.locals.past[locals_].tolist()
        if item == "Agreement":
            down = [p for p, model in enumerate(models, 1) if model == CRASHED_ID]
            return find_disagreement([decoder.delivered_set(past) for past in pasts], down) is not None
        values: dict[str, Callable[[], Any]] = {
            "model": lambda: space.calls.model,
            "states": lambda: tuple(None if model == CRASHED_ID else space.model.states[model] for model in models),
            "pasts": lambda: tuple(map(decoder.decode_past, pasts)),
            "deliveries": lambda: tuple(map(decoder.delivery_sequence, space.pasts.timeline[pasts].tolist())),
        }
        if isinstance(item, UserProperty):
            return not item.judge(**{name: values[name]() for name in item.needs})
        deliveries = values["deliveries"]()
        if self._max_senders < 2:
            shared = [common for _, _, common, _ in common_messages(deliveries) if len(common) > 1]
            self._max_senders = max([self._max_senders, *(len({m.sender for m in common}) for common in shared)])
        return find_inversion(deliveries) is not None
