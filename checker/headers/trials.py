"""Applies the tests of `refutation` to the model without a given set of parts, and caches models and outcomes."""

import copy
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.limits import poll_stuck_calls
from precede.checker.core.loading import LoadedModel
from precede.checker.support.errors import CallDoesNotReturn
from precede.models import Packet, Signal
from .inference import infer_headers
from .parts import Part, Parts, collect_cells, is_inside_entry
from .random_runs import list_walk_seeds
from .reduction import ReducedModel, build_reduced_model
from .refutation import Failure, Tester
from .shapes import Collection, Entry, Headers, Scalar, Shape, Struct, assign_roles, find_role_holders

MEASURED_RUNS = 10
MAX_GROWTH = 1.05
"""A part stays if the rest of the header grows by more than this factor without it, as when it prunes a log."""
GROWTH = "size"
"""Stands for the violated property in such a failure."""
CONFIRMING_RUNS = 5
RECEIVING_METHODS = ("receive", "signal")

Test = Callable[[LoadedModel], Failure | None]


class Trials:
    """The tests of the reduced versions of `tester.original`. With no parts removed, they test the original."""

    def __init__(self, tester: Tester) -> None:
        self.tester = tester
        self.headers = infer_headers(())
        """The shapes to which the parts refer. They are empty until the caller has sampled packets."""
        self._models: dict[Parts, ReducedModel] = {}
        self._outcomes: dict[tuple[Test, Parts], Failure | None] = {}

    def reduce(self, parts: Parts) -> ReducedModel:
        """Return the model without these parts, and name it in the progress line."""
        if parts not in self._models:
            self._models[parts] = build_reduced_model(self.tester.original, self.headers, parts)
        self.tester.activity = f"without {', '.join(part.path for part in parts)}" if parts else "the whole header"
        return self._models[parts]

    def apply(self, test: Test, parts: Parts) -> Failure | None:
        """Return how the model without these parts fails a test; None if it passes."""
        if (test, parts) not in self._outcomes:
            try:
                with poll_stuck_calls(self.tester.poll_call):
                    failure = test(self.reduce(parts).loaded)
            except CallDoesNotReturn as error:
                failure = Failure(NO_FAILURE, str(error), self.tester.bounds, is_conclusive=False, error=error)
            self._outcomes[test, parts] = failure
        return self._outcomes[test, parts]

    def forget_outcomes(self) -> None:
        """Empty the cache, because the tests now demand other properties."""
        self._outcomes.clear()

    def screen(self, removed: Parts, part: Part) -> Failure | None:
        """Apply the cheap tests to the removal of one more part. Any failure is cached as that of `Tester.screen`."""
        test, extended = self.tester.screen, (*removed, part)
        failure = self.apply(test, extended) or self._test_remnant(extended) or self._test_growth(removed, part)
        self._outcomes[test, extended] = failure
        return failure

    def _test_remnant(self, parts: Parts) -> Failure | None:
        """Return an inconclusive failure if the model without these parts still has something of them."""
        remnant = find_remnant(self.tester, self.reduce(parts).loaded, self.headers, parts)
        if remnant is None:
            return None
        return Failure(NO_FAILURE, f"precede could not remove it: {remnant}", self.tester.bounds, is_conclusive=False)

    def _test_growth(self, removed: Parts, part: Part) -> Failure | None:
        """Compare the rest of the header in the same runs with and without one more part."""
        can_grow = any(isinstance(shape, Entry) and shape.roles for shape in self.headers.packet.walk())
        # An entry may be stored both with and without its field, which would not happen once the code lacks that field.
        if not can_grow or (isinstance(part.shape, Scalar) and is_inside_entry(part, self.headers)):
            return None
        extended, seeds = (*removed, part), list_walk_seeds(MEASURED_RUNS)
        count = self.build_entry_counter(extended)
        old_runs = self.tester.sample(self.reduce(removed).loaded, seeds)
        new_runs = self.tester.sample(self.reduce(extended).loaded, seeds)
        before = after = 0
        for old, new in zip(old_runs, new_runs, strict=True):
            if old.schedule == new.schedule:
                before += sum(count(packet) for packet in old.packets if isinstance(packet, Packet))
                after += sum(count(packet) for packet in new.packets if isinstance(packet, Packet))
        explanation = f"the rest of the headers grows from {before:,} to {after:,} entries in the same random runs"
        return Failure(GROWTH, explanation, self.tester.bounds) if after > MAX_GROWTH * before else None

    def build_entry_counter(self, parts: Parts) -> Callable[[Packet], int]:
        """Return the function that counts the entries of a packet outside these parts."""
        reduce_packet, whole = self.reduce(parts).reduce_packet, {part.shape for part in parts if part.is_whole}
        return lambda packet: self.headers.packet.count_entries(reduce_packet(packet).control, whole)


def find_remnant(tester: Tester, reduced: LoadedModel, headers: Headers, parts: Sequence[Part]) -> str | None:
    """Describe a value of these parts that a packet of the reduced model still has; None if no packet has one.

    A removal that has no effect passes every test and even the proof, so every part would look redundant. This check
    uses none of the generated code: it reads the transmitted packets, and those that `receive` and `signal` are given.
    """
    cells = collect_cells(part for part in parts if part.is_whole or not _lacks_indices(part, headers, parts))
    remnants: list[str] = []

    def inspect(packet: Packet | Signal) -> None:
        root = headers.packet if isinstance(packet, Packet) else headers.signal
        holders = find_role_holders(packet, root.named_roles)
        with suppress(AttributeError, LookupError, TypeError):  # no sample had this form, so no part describes it
            for shape, value, indices in root.walk_value(packet.control):
                if (shape, assign_roles(indices, holders)) in cells and not shape.is_blank(value):
                    remnants.append(f"a packet from {packet.sender} to {packet.to} still has {value!r:.60} there")

    def observe(method: Callable[..., Any]) -> Callable[..., Any]:
        def observed(state: Any, packet: Packet | Signal) -> Any:
            inspect(packet)
            return method(state, packet)

        return observed

    model = copy.copy(reduced.model)
    vars(model).update({name: observe(getattr(reduced.model, name)) for name in RECEIVING_METHODS})
    for run in tester.sample(replace(reduced, model=model), list_walk_seeds(CONFIRMING_RUNS)):
        for packet in run.packets:
            inspect(packet)
    return next(iter(remnants), None)


def _lacks_indices(part: Part, headers: Headers, removed: Sequence[Part]) -> bool:
    """Return whether the part lies in a collection whose members no longer say which processes they are about."""
    for collection in headers.walk():
        if isinstance(collection, Collection) and part.shape in collection.walk() and not collection.is_dict:
            member = collection.item.content if isinstance(collection.item, Entry) else collection.item
            inside = set(member.walk())
            removed_inside = [other for other in removed if other.shape in inside]
            erased = {cell.shape for cell in collect_cells(removed_inside)}
            if not erased.isdisjoint(_find_index_fields(collection, member)):
                return True
    return False


def _find_index_fields(collection: Collection, member: Shape) -> Iterator[Shape]:
    """Yield the shape of each field in which a member of the collection names a process."""
    for index in collection.indices:
        field = member
        for selector in index.path:
            field = field.fields[selector] if isinstance(field, Struct) else field
        yield field
