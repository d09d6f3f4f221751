"""Finds steps that stand in for each other: removing one is harmless, but removing all is not."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from ..loading.user_code import listed
from ..progress import Progress
from .ablation import SIZE, Ablation, StepTakenOut
from .step_removal import LabelledStep

MOST = 12
"""With more candidate steps than this, they are not put back one by one."""


def with_others(
    ablation: Ablation, found: Sequence[StepTakenOut], on_progress: Callable[[str, Progress], None] | None = None
) -> list[StepTakenOut]:
    """Add to each step the purposes that show only when other steps are removed too.

    All steps that affect at most the size are removed together. If that breaks something, and putting one step back
    repairs it, that step is needed for it. If a limit or Ctrl-C stops the joint removal, the steps are marked
    incomplete.
    """
    spare = [i for i, one in enumerate(found) if one.calls is not None and one.complete and not _is_missed(one)]
    completed = list(found)
    if len(spare) < 2:
        return completed
    steps = [found[i].step for i in spare]
    all_out = ablation.taken_out(merged(steps), on_progress)
    if not all_out.complete:
        for i in spare:
            note = f"with {len(spare) - 1} others taken out too, not known: {all_out.note}"
            completed[i] = replace(found[i], note=_joined(found[i].note, note), complete=False)
    if not all_out.needed_for:
        return completed
    for i in spare if len(spare) <= MOST else ():
        one = found[i]
        others = [step for step in steps if step is not one.step]
        put_back = ablation.taken_out(merged(others), on_progress)
        mended = tuple(purpose for purpose in all_out.needed_for if _mends(purpose, put_back, all_out))
        more = tuple(purpose for purpose in mended if purpose not in (one.needed_for or ()))
        if more:
            labels = tuple(step.label for step in others)
            size = f": packets then have {all_out.size.text}" if all_out.size else ""
            note = f"matters only if {listed(labels)} {'is' if len(labels) == 1 else 'are'} taken out too{size}"
            completed[i] = replace(
                one,
                needed_for=(*(one.needed_for or ()), *more),
                note=_joined(one.note, note),
                together_with=labels,
            )
    return completed


def merged(steps: Sequence[LabelledStep]) -> LabelledStep:
    """Combine several labelled steps into one."""
    return LabelledStep(
        " and ".join(step.label for step in steps),
        tuple(statement for step in steps for statement in step.statements),
        tuple(text for step in steps for text in step.texts),
    )


def _joined(*notes: str) -> str:
    return "; ".join(note for note in notes if note)


def _is_missed(one: StepTakenOut) -> bool:
    return one.needed_for is None or not {SIZE}.issuperset(one.needed_for)


def _mends(purpose: str, put_back: StepTakenOut, all_out: StepTakenOut) -> bool:
    """Return whether putting one step back restores `purpose`, which fails when all are removed."""
    if put_back.needed_for is None or not put_back.complete:
        return False
    if purpose == SIZE and put_back.size is not None and all_out.size is not None:
        return all_out.size.is_larger_than(put_back.size)
    return purpose not in put_back.needed_for
