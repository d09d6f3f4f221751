"""Checks that a model's control information is minimal, in every state and copy that is reachable within a bound.

This tests Theorem 2 of Kshemkalyani and Singhal (claim KS-33) fact by fact. A *fact* ((k, t), d) says that message t of
k must still reach d; a *holder* is a process state or a copy (a message to one destination).

Each holder's causal past becomes a run of its own, a `Cut`. `precede.proofs.minimal_facts` finds the smallest
sufficient set of facts for it by optimisation, without knowing the model or the definition of the required facts. That
set is then compared with both.
"""

from __future__ import annotations

import random
import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from precede.models import Fact, Packet, State

from ..bounds import Bounds
from ..calls import ModelCalls
from ..engine import Limits
from ..errors import UsageError
from ..exploration import examine
from ..history import Past
from ..progress import Progress
from ..properties import UserProperty
from ..question import BY_STATES, Question
from ..stop_reason import Stopped, StopReason, is_interrupt
from .minimal_result import INTERRUPT, KINDS, MISSING, REDUNDANT, Facts, Held, Minimal, Wrong, counted
from .past_as_run import Names, cut_of, cut_of_copy, is_ordered, renamed, up_to_names

if TYPE_CHECKING:
    from precede.proofs.minimal_cut import Cut
    from precede.proofs.minimal_facts import Optimum

__all__ = ["KINDS", "MISSING", "REDUNDANT", "Held", "Minimal", "Recorder", "Wrong", "by_past", "counted", "minimal"]


class Recorder:
    """Properties that always hold, and record every state and copy with its past."""

    def __init__(self, calls: ModelCalls) -> None:
        self.calls = calls
        self.found: dict[Held, None] = {}
        """The recorded states and copies, in the order in which they are reached."""
        self.disordered = 0
        state, packet = frozenset({"process", "state", "past"}), frozenset({"packet", "past"})
        self.properties = (
            UserProperty("every state", "state", state, self._state),
            UserProperty("every copy", "packet", packet, self._copy),
        )

    def _state(self, process: int, state: State, past: Past) -> bool:
        return self._keep(cut_of(self.calls.bounds.processes, process, past), self.calls.facts_of_state(state))

    def _copy(self, packet: Packet, past: Past) -> bool:
        cut = cut_of_copy(self.calls.bounds.processes, packet, past)
        return self._keep(cut, self.calls.facts_of_packet(packet))

    def _keep(self, cut: Cut, facts: Facts | None) -> bool:
        if not is_ordered(cut):
            self.disordered += 1
        else:
            self.found[Held(cut, facts or frozenset())] = None
        return True


def minimal(
    calls: ModelCalls,
    bounds: Bounds,
    *,
    more: int = 1,
    sample: int | None = None,
    seed: int = 0,
    time_limit: float | None = None,
    on_progress: Callable[[Progress], None] = lambda progress: None,
    on_text: Callable[[str], None] = lambda text: None,
) -> Minimal:
    """Check every state and copy of all runs within the bounds, or those of `sample` pasts selected by `seed`.

    Raises UsageError if the model does not declare its facts, is not direct, or has a semantic order.
    """
    require_facts(calls)
    started = time.monotonic()
    deadline = None if time_limit is None else started + time_limit
    recorder = Recorder(calls)
    explored = examine(
        Question(calls, bounds, recorder.properties, search=BY_STATES, limits=Limits(None, time_limit, None)),
        on_progress,
    )
    found = Minimal(calls, bounds, more, disordered=recorder.disordered)
    empty = next((p.note for p in explored.properties if p.empty), None)
    found.stopped = empty if explored.complete else explored.stopped
    found.held = Counter(held.kind for held in recorder.found)
    groups = by_past(recorder.found)
    found.pasts = len(groups)
    if is_interrupt(found.stopped):
        found.stopped = INTERRUPT
        found.seconds = time.monotonic() - started
        return found
    chosen = list(groups)
    if sample is not None and sample < len(groups):
        places = random.Random(seed).sample(range(len(groups)), sample)
        chosen = [chosen[place] for place in sorted(places)]
        found.stopped = found.stopped or f"only {sample:,} of {len(groups):,} pasts were looked at"
    _look_at_all(found, [groups[past] for past in chosen], deadline, on_text)
    found.seconds = time.monotonic() - started
    return found


def require_facts(calls: ModelCalls) -> None:
    """Raise UsageError unless the model declares its facts, is direct, and uses causal order."""
    loaded = calls.loaded
    if not calls.has_facts():
        raise UsageError(f"{loaded.name} does not say what its control information asserts (state_facts, packet_facts)")
    if not loaded.model.direct or loaded.model.semantic:
        raise UsageError(f"{loaded.name}: only algorithms that carry each message straight to its destinations, in "
                         "causal order, are looked at")  # fmt: skip


def by_past(found: Iterable[Held]) -> dict[Any, list[tuple[Held, Names]]]:
    """Group the holders whose pasts are equal up to a permutation of the processes, each with its permutation. The
    smallest past comes first."""
    groups: dict[Any, list[tuple[Held, Names]]] = {}
    for held in found:
        past, names = up_to_names(held.cut)
        groups.setdefault(past, []).append((held, names))
    return dict(sorted(groups.items(), key=lambda item: (len(item[0][0]), len(item[0][1]), item[0])))


def _look_at_all(
    found: Minimal, groups: Sequence[list[tuple[Held, Names]]], deadline: float | None, on_text: Callable[[str], None]
) -> None:
    """Check the pasts one after the other, and record in the result why any stayed undecided."""
    from precede.proofs.answering import TimeIsUp, Undecided, signals_between_questions

    undecided: list[str] = []
    try:
        with signals_between_questions():
            for group in groups:
                on_text(f"{found.pasts_decided:,} of {len(groups):,} pasts, {found.questions:,} questions")
                try:
                    _look(found, group, deadline)
                except TimeIsUp:
                    raise
                except Undecided as reason:
                    undecided.append(str(reason))
    except TimeIsUp:
        found.stopped = Stopped("the time limit", StopReason.TIME_LIMIT)
    except KeyboardInterrupt:
        found.stopped = INTERRUPT
    if undecided and found.stopped is None:
        found.stopped = f"Z3 gave no answer for {len(undecided):,} of {len(groups):,} pasts: {undecided[0]}"


def _look(found: Minimal, group: list[tuple[Held, Names]], deadline: float | None) -> None:
    """Find the smallest set of facts for one past, and compare the model's sets with it. Raises Undecided."""
    from precede.proofs.answering import Undecided
    from precede.proofs.minimal_facts import Holder

    first, names = group[0]
    optimum: Optimum = Holder(first.cut, found.more, deadline).optimum()
    found.questions += optimum.questions
    found.pasts_decided += 1
    size = len(group)
    found.decided[first.kind] += size
    found.sizes[len(optimum.facts)] += size
    found.needed[first.kind] += size * len(optimum.facts)
    found.not_unique += size * (not optimum.is_unique)
    for dropped in optimum.dropped:
        found.lengths[len(dropped.continuation)] += size
        found.indistinguishable[first.kind] += size * dropped.indistinguishable
    smallest = {renamed(fact, names) for fact in optimum.facts}
    for held, names in group:
        expected = frozenset(fact for fact in held.cut.possible if renamed(fact, names) in smallest)
        found.not_required += expected != held.cut.required
        for what, some in ((MISSING, expected - held.facts), (REDUNDANT, held.facts - expected)):
            found.wrong_holders[what] += bool(some)
            if some and what not in found.wrong:
                with suppress(Undecided):  # still counted; another example may be shown
                    found.wrong[what] = _wrong(found, held, what, min(some), deadline)


def _wrong(found: Minimal, held: Held, what: str, fact: Fact, deadline: float | None) -> Wrong:
    """Confirm with Z3, on the model's own facts, that causal order fails without the missing fact, or still holds
    without the redundant one."""
    from precede.proofs.minimal_facts import Holder

    holder, own = Holder(held.cut, found.more, deadline), held.facts & frozenset(held.cut.possible)
    if what == REDUNDANT:
        if holder.violating((own | held.cut.required) - {fact}) is not None:
            raise AssertionError(f"{fact} is not redundant in {held}")
        return Wrong(held, what, fact)
    continuation = holder.violating((own | held.cut.required) - {fact}, shortest=True)
    if continuation is None:
        raise AssertionError(f"{fact} is not missed in {held}")
    return Wrong(held, what, fact, continuation)
