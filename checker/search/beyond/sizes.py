"""Shares the work among the sizes of runs: the usual ones, and those that the numbers of the model suggest."""

from collections import Counter
from typing import NamedTuple

from precede.checker.core.property_records import NO_NEEDLESS_DELAY
from .subject import Subject

USUAL_WORK = 6_000_000
"""For all sizes but those of large numbers, in units of sampling work."""
SMALL_CROWDS = {3: 5, 4: 6, 2: 1, 5: 3, 6: 3}
USUAL_CROWDS = {12: 4, 18: 4}
USUAL_MARKS = {10: 3, 32: 3, 100: 3, 256: 6, 1000: 16}
"""Each size with its share of that work. Limits also hide in texts, in types and in Python's stack."""
OWN_CROWD_SHARE, OWN_MARK_SHARE = 3, 5
MAX_OWN_SHARE = 40
"""The shares of a small number of the model, and of all of them together."""
REFERENCE_SHARES = {(3, 0): 2, (4, 0): 2, (6, 0): 2, (12, 0): 2, (3, 16): 2, (2, 128): 4}
"""By processes and mark: for the properties that a fast run cannot judge, if it can judge others.

NoNeedlessDelay needs these runs too. A fast run sees a delay only if it offers the packet, whereas the reference offers
all packets in transit in every state.
"""
WORK_PER_PROCESS, MAX_CROWD_WORK = 25_000, 2_000_000
"""More processes than usual add work, since each send costs more."""
SMALL_MARK, MAX_MARK = 100, 2**17
MAX_REFERENCE_MARK = 1024
"""The steps of the reference semantics get slower as a run grows, so no work would reach a larger mark."""
WORK_PER_MESSAGE, MAX_LARGE_WORK, MIN_LARGE_WORK = 8_000, 42_000_000, 2_000_000
"""A larger number adds work. If there are several, they share the most, but each keeps the least."""


class Size(NamedTuple):
    """Runs of so many `processes`, with a long phase that ends near the `mark` unless that is 0, and their work."""

    processes: int
    mark: int
    is_fast: bool
    work: float
    runs: int | None = None
    """If it is set, so many are taken, whatever their work."""

    @property
    def is_large(self) -> bool:
        """Whether its runs are long."""
        return self.mark > SMALL_MARK


def choose_sizes(subject: Subject, effort: float = 1, runs: int | None = None) -> list[Size]:
    """Return the sizes to sample, the small ones first. With `runs`, share out so many runs."""
    if not subject.properties:
        return []
    is_fast = bool(subject.fast_properties)
    shares = {(*size, is_fast): share for size, share in _share_usual_work(subject).items()}
    if is_fast and (subject.fast_properties != subject.properties or NO_NEEDLESS_DELAY.name in subject.properties):
        shares |= {(*size, False): share for size, share in REFERENCE_SHARES.items()}
    work = {size: USUAL_WORK * share / sum(shares.values()) for size, share in shares.items()}
    for mark, more in _share_large_work(subject, MAX_MARK if is_fast else MAX_REFERENCE_MARK).items():
        work[3, mark, is_fast] = work.get((3, mark, is_fast), 0) + more
    crowds = [size for size in work if size[0] > max(USUAL_CROWDS)]
    for size in crowds:
        work[size] += min(WORK_PER_PROCESS * size[0], MAX_CROWD_WORK / len(crowds))
    fitted = Counter[tuple[int, int, bool]]()
    for (processes, mark, is_fast), amount in work.items():
        fitted[subject.fit_processes(processes, is_fast), min(mark, subject.bounds.sends), is_fast] += int(amount)
    sizes = [Size(*size, effort * amount) for size, amount in fitted.items()]
    sizes.sort(key=lambda size: size.mark if size.is_large else 0)
    return sizes if runs is None else _share_runs(sizes, runs)


def _list_marks(subject: Subject) -> set[int]:
    declared = [subject.declared["sends"]] if "sends" in subject.declared else []
    return {mark for mark in (*subject.numbers.limits, *declared) if mark <= min(MAX_MARK, subject.bounds.sends)}


def _share_usual_work(subject: Subject) -> dict[tuple[int, int], float]:
    """Return the share of each size, by processes and mark. A number may limit the messages or the processes."""
    numbers, most = subject.numbers, subject.process_counts[-1]
    crowds = {count + 2 for count in (*numbers.limits, *numbers.widths) if count <= min(SMALL_MARK, most)}
    crowds |= {subject.declared["processes"]} if "processes" in subject.declared else set()
    own = {(count, 0): OWN_CROWD_SHARE for count in sorted(crowds)}
    own |= {(3, mark): OWN_MARK_SHARE for mark in sorted(_list_marks(subject)) if mark <= SMALL_MARK}
    scale = min(1, MAX_OWN_SHARE / max(1, sum(own.values())))
    shares: dict[tuple[int, int], float] = {(count, 0): share for count, share in SMALL_CROWDS.items()}
    shares |= {(count, 0): share for count, share in USUAL_CROWDS.items()}
    shares |= {(3, mark): share for mark, share in USUAL_MARKS.items()}
    return shares | {size: shares.get(size, 0) + scale * share for size, share in own.items()}


def _share_large_work(subject: Subject, most: int) -> dict[int, float]:
    wanted = {mark: mark * WORK_PER_MESSAGE for mark in sorted(_list_marks(subject)) if SMALL_MARK < mark <= most}
    least = {mark: min(work, MIN_LARGE_WORK, MAX_LARGE_WORK / len(wanted)) for mark, work in wanted.items()}
    scale = min(1, (MAX_LARGE_WORK - sum(least.values())) / max(1, sum(wanted.values())))
    return {mark: max(least[mark], min(work, least[mark] + scale * work)) for mark, work in wanted.items()}


def _share_runs(sizes: list[Size], runs: int) -> list[Size]:
    """Give each size one run, as far as there are enough, and the rest in proportion to how many its work would buy."""
    weights = [size.work / (size.processes * (10 + size.mark)) for size in sizes]
    rest = max(0, runs - len(sizes))
    counts = [(index < runs) + int(rest * weight / sum(weights)) for index, weight in enumerate(weights)]
    counts[0] += runs - sum(counts)
    return [size._replace(runs=count) for size, count in zip(sizes, counts, strict=True) if count]
