"""Finds steps that stand in for each other: removing one is harmless, but removing all is not."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from ..loading.user_code import format_names
from ..progress import Progress
from .ablation import PURPOSE_SIZE, Ablation, AblationResult
from .step_removal import LabelledStep

MAX_JOINT_STEPS = 12
"""With more candidate steps than this, they are not put back one by one."""


def add_joint_purposes(
    ablation: Ablation, found: Sequence[AblationResult], on_progress: Callable[[str, Progress], None] | None = None
) -> list[AblationResult]:
    """Add to each step the purposes that show only when other steps are removed too.

    All steps that affect at most the size are removed together. If that breaks something, and putting one step back
    repairs it, that step is needed for it. If a limit or Ctrl-C stops the joint removal, the steps are marked
    incomplete.
    """
    dispensable = [
        i
        for i, result in enumerate(found)
        if result.calls is not None and result.complete and not _is_essential(result)
    ]
    completed = list(found)
    if len(dispensable) < 2:
        return completed
    steps = [found[i].step for i in dispensable]
    without_all = ablation.ablate(merge_steps(steps), on_progress)
    if not without_all.complete:
        for i in dispensable:
            note = f"with {len(dispensable) - 1} others taken out too, not known: {without_all.note}"
            completed[i] = replace(found[i], note=_join_notes(found[i].note, note), complete=False)
    if not without_all.needed_for:
        return completed
    for i in dispensable if len(dispensable) <= MAX_JOINT_STEPS else ():
        result = found[i]
        others = [step for step in steps if step is not result.step]
        put_back = ablation.ablate(merge_steps(others), on_progress)
        restored = tuple(purpose for purpose in without_all.needed_for if _restores(purpose, put_back, without_all))
        more = tuple(purpose for purpose in restored if purpose not in (result.needed_for or ()))
        if more:
            labels = tuple(step.label for step in others)
            size = f": packets then have {without_all.size.text}" if without_all.size else ""
            note = f"matters only if {format_names(labels)} {'is' if len(labels) == 1 else 'are'} taken out too{size}"
            completed[i] = replace(
                result,
                needed_for=(*(result.needed_for or ()), *more),
                note=_join_notes(result.note, note),
                together_with=labels,
            )
    return completed


def merge_steps(steps: Sequence[LabelledStep]) -> LabelledStep:
    """Combine several labelled steps into one."""
    return LabelledStep(
        " and ".join(step.label for step in steps),
        tuple(statement for step in steps for statement in step.statements),
        tuple(text for step in steps for text in step.texts),
    )


def _join_notes(*notes: str) -> str:
    return "; ".join(note for note in notes if note)


def _is_essential(result: AblationResult) -> bool:
    return result.needed_for is None or not {PURPOSE_SIZE}.issuperset(result.needed_for)


def _restores(purpose: str, put_back: AblationResult, without_all: AblationResult) -> bool:
    """Return whether putting one step back restores `purpose`, which fails when all are removed."""
    if put_back.needed_for is None or not put_back.complete:
        return False
    if purpose == PURPOSE_SIZE and put_back.size is not None and without_all.size is not None:
        return without_all.size.is_larger_than(put_back.size)
    return purpose not in put_back.needed_for
