"""Finds the steps of an algorithm that stand in for each other, so that removing any one of them is harmless.

Say that steps A and B both discard delivered entries. Without either, nothing breaks; without both, packets grow. So
all harmless steps are removed together. If that breaks something, and putting A back repairs it, A is needed for it.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

from precede.checker.core.loading.user_code import format_names
from precede.checker.support.progress import Progress
from .ablation import PURPOSE_SIZE, Ablation, AblationResult, join_notes
from .step_removal import LabelledStep

MAX_JOINT_STEPS = 12
"""With more candidate steps than this, they are not put back one by one."""


def add_joint_purposes(
    ablation: Ablation, found: Sequence[AblationResult], on_progress: Callable[[str, Progress], None] | None = None
) -> list[AblationResult]:
    """Return the results of the single removals, each with the purposes that show only when others are removed too."""
    harmless = [result.step for result in found if _is_dispensable(result)]
    if len(harmless) < 2:
        return list(found)
    without_all = ablation.ablate(merge_steps(harmless), on_progress)

    def extend(result: AblationResult) -> AblationResult:
        others = [step for step in harmless if step is not result.step]
        if without_all.needed_for and len(harmless) <= MAX_JOINT_STEPS:
            put_back = ablation.ablate(merge_steps(others), on_progress)
            if extended := _add_restored_purposes(result, others, put_back, without_all):
                return extended
        if not without_all.complete:  # the joint search was stopped, so the step is not known to be harmless
            note = f"with {len(others)} others taken out too, not known: {without_all.note}"
            return replace(result, note=join_notes(result.note, note), complete=False)
        return result

    return [extend(result) if _is_dispensable(result) else result for result in found]


def _add_restored_purposes(
    result: AblationResult, others: list[LabelledStep], put_back: AblationResult, without_all: AblationResult
) -> AblationResult | None:
    """Return `result` with the further purposes that its step restores when `others` stay removed; None without any."""
    known = result.needed_for or ()
    restored = [each for each in without_all.needed_for or () if _restores(each, put_back, without_all)]
    new = [purpose for purpose in restored if purpose not in known]
    if not new:
        return None
    labels = tuple(step.label for step in others)
    size = f": packets then have {without_all.size.text}" if without_all.size else ""
    note = f"matters only if {format_names(labels)} {'is' if len(labels) == 1 else 'are'} taken out too{size}"
    return replace(result, needed_for=(*known, *new), note=join_notes(result.note, note), together_with=labels)


def merge_steps(steps: Sequence[LabelledStep]) -> LabelledStep:
    """Combine several labelled steps into one."""
    statements = tuple(statement for step in steps for statement in step.statements)
    texts = tuple(text for step in steps for text in step.texts)
    return LabelledStep(" and ".join(step.label for step in steps), statements, texts)


def _is_dispensable(result: AblationResult) -> bool:
    """Return whether a complete search has shown that the step affects at most the size of packets."""
    affects_only_size = result.needed_for is not None and {PURPOSE_SIZE}.issuperset(result.needed_for)
    return affects_only_size and result.calls is not None and result.complete


def _restores(purpose: str, put_back: AblationResult, without_all: AblationResult) -> bool:
    """Return whether putting one step back restores `purpose`, which fails when all are removed."""
    if put_back.needed_for is None or not put_back.complete:
        return False
    if purpose == PURPOSE_SIZE and put_back.size is not None and without_all.size is not None:
        return without_all.size.is_larger_than(put_back.size)
    return purpose not in put_back.needed_for
