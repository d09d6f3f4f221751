"""Define the five simulation studies: the points that each runs at a given scale.

Each is named after an algorithm for causal order in `models/`:

- jang repeats the experiment of Jang et al. on the size of what RST, PRS and their own algorithm attach to messages,
  with PRS in its default reading and in the one that subtracts barriers (PRS-2c);
- prs repeats it for each other reading of the ambiguous steps of PRS;
- sa measures the extra messages by which Sanchez and Alvarez keep their matrix within a *threshold* of K entries;
- gk measures how much less messages wait if only those that depend on each other are ordered (semantic order);
- ks measures the sizes of the algorithm of Kshemkalyani and Singhal, with up to 500 processes.

A run's length is counted in the copies that each process receives, and *scale* 1 is the length in Jang's paper.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from itertools import product
from typing import Any

from precede.checker.support.errors import UsageError
from ..workload import Workload
from .points import SUBTRACTING_PRS, Point, with_seeds

SIZES = (10, 20, 30, 40, 50)
"""The numbers of processes."""
LOADS = ("unicast", "multicast")
FULL_WARMUP, FULL_MEASURED = 10_000, 50_000
"""The copies that each process receives in the study of Jang et al. (Section 6.2)."""
DEFAULT_SCALE = 0.02
"""The default scale: 200 warm-up copies and 1,000 measured copies."""
MAX_VARIATION_SCALE = 0.05
"""The largest scale for variations of parameters that Jang's paper leaves open, and for the other studies."""
MAX_VARIATION_SEEDS = 3
MIN_WARMUP_PER_PROCESS = 10
"""At any scale, each process receives at least n times this many copies before it is measured."""
MIN_WARMUP_DELAYS = 20
"""The minimum warm-up in mean delays, since control information depends on the messages in transit."""
LARGE_SIZES = (100, 200, 500)
LARGE_SEEDS = 2

BASE_GROUP = "base"
"""The group of points that the paper itself has, or that other groups are compared with."""

VARIATIONS: dict[str, dict[str, Any]] = {
    "delay 0.01 s": {"delay": 0.01},
    "delay 1 s": {"delay": 1.0},
    "delay constant": {"delay_shape": "constant"},
    "delay uniform": {"delay_shape": "uniform"},
    "delay heavy-tailed": {"delay_shape": "heavy"},
    "interval constant": {"interval_shape": "constant"},
    "fifo channels": {"channel": "fifo"},
    "destinations n/2": {"destinations": "half"},
    "destinations binomial": {"destinations": "binomial"},
    "destinations 0..n": {"destinations": "with-none"},
}
"""Workload changes by group name, for the parameters that Jang et al. leave open (reading J-21)."""

PRS_VARIANTS = tuple(
    tuple(f"PRS-{problem}{letter}" for problem, letter in enumerate(letters, 2))
    for letters in product("ab", "abcd", "ab")
)
"""The combinations of readings of three steps of PRS, such as ("PRS-2a", "PRS-3c", "PRS-4b"); "a" is the default. The
study jang has PRS-2c."""

DEPENDENCE_SHARES = (0.0, 0.25, 0.5, 0.75, 1.0)
SA_SIZES = (4, 10, 20, 30, 40, 50)
GK_SIZES = (5, 10, 20, 30)
DELAY_GROUPS = {"delay 0.1 intervals": 0.01, "delay 1 interval": 0.1, "delay 10 intervals": 1.0}
"""The mean delay in seconds, by a name that relates it to the mean interval between sends, 0.1 s."""


@dataclass(frozen=True)
class StudySettings:
    """A study and its size. Jang's paper has `scale` 1 and 5 `seeds`. `base_only` omits the variations of parameters
    that the paper leaves open. Without `subtracting_prs`, jang omits PRS-2c, as it did up to version 0.11."""

    study: str
    scale: float = DEFAULT_SCALE
    seeds: int = 3
    base_only: bool = False
    subtracting_prs: bool = True

    def __post_init__(self) -> None:
        """Raise UsageError for an unknown study, or a scale or number of seeds out of range."""
        if self.study not in STUDIES:
            raise UsageError(f"no study is called {self.study!r}: choose one of {', '.join(STUDIES)}")
        if not 0.0002 <= self.scale <= 1:
            raise UsageError("--scale is a number between 0.0002 and 1, where 1 is the paper's size")
        if not 1 <= self.seeds <= 1000:
            raise UsageError("--seeds is a number between 1 and 1000")

    def make_workload(self, processes: int, max_scale: float = 1.0, **changes: Any) -> Workload:
        """Return a workload at this study's scale, capped at `max_scale`. Its warm-up is long enough for every process
        to hear from all others, and for the number of packets in transit to stabilise.
        """
        scale = min(self.scale, max_scale)
        work = Workload(processes, measured=max(1, round(FULL_MEASURED * scale)), **changes)
        copies_of_a_send = 1 if work.load == "unicast" else processes / 2
        settling = MIN_WARMUP_DELAYS * work.delay / work.interval * copies_of_a_send
        least = min(FULL_WARMUP, max(MIN_WARMUP_PER_PROCESS * processes, round(settling)))
        return replace(work, warmup=max(round(FULL_WARMUP * scale), least))

    def points(self) -> list[Point]:
        """Return all points of the study, with every seed."""
        points = list(dict.fromkeys(STUDIES[self.study](self)))
        if self.base_only:
            return [point for point in points if point.group == BASE_GROUP]
        return points

    def limits(self) -> list[str]:
        """Return a sentence for each part of the study that runs smaller than `scale` and `seeds` request."""
        found = []
        what = "the points that vary what the paper does not say" if self.study == "jang" else f"study {self.study}"
        if self.scale > MAX_VARIATION_SCALE and not self.base_only:
            copies = round(FULL_MEASURED * MAX_VARIATION_SCALE)
            found.append(f"{what}: scale {MAX_VARIATION_SCALE:g} at most ({copies:,} copies measured at every process)")
        if self.study == "jang" and self.seeds > MAX_VARIATION_SEEDS and not self.base_only:
            found.append(f"{what}: {MAX_VARIATION_SEEDS} seeds at most")
        if self.study == "jang" and not self.subtracting_prs:
            found.append("this folder was begun without the reading PRS-2c; a new --out folder has it")
        if self.study == "ks":
            found.append(f"{LARGE_SIZES[0]} processes and more: 10 to 500 copies measured, {LARGE_SEEDS} seeds at most")
        return found


def _jang_points(settings: StudySettings) -> Iterator[Point]:
    """Yield the experiment of Jang's Section 6.2, and its variations of the parameters left open there."""
    readings: dict[str, tuple[str, ...]] = {"rst": (), "prs": (), "jang": ()}
    if settings.subtracting_prs:
        readings[SUBTRACTING_PRS] = ("PRS-2c",)
    for name, n, load in product(readings, SIZES, LOADS):
        base = Point("jang", BASE_GROUP, name, settings.make_workload(n, load=load), readings=readings[name])
        yield from with_seeds([base], settings.seeds)
        for group, changes in VARIATIONS.items():
            if load == "multicast" or "destinations" not in changes:
                work = settings.make_workload(n, MAX_VARIATION_SCALE, load=load, **changes)
                point = replace(base, group=group, workload=work)
                yield from with_seeds([point], min(settings.seeds, MAX_VARIATION_SEEDS))


def _prs_points(settings: StudySettings) -> Iterator[Point]:
    """Yield Jang's experiment with one group per PRS variant (reading J-19), and RST and Jang as the base group."""
    for n, load in product(SIZES, LOADS):
        work = settings.make_workload(n, MAX_VARIATION_SCALE, load=load)
        points = [Point("prs", BASE_GROUP, name, work) for name in ("rst", "jang")]
        for form in PRS_VARIANTS:
            changed = tuple(reading for reading in form if not reading.endswith("a"))
            points.append(Point("prs", " ".join(form), "prs", work, readings=changed))
        yield from with_seeds(points, settings.seeds)


def sa_thresholds(n: int) -> dict[str, tuple[int, ...]]:
    """Return the SA thresholds to compare, by name. In "mixed", processes alternate between n + 1 and n^2."""
    mixed = tuple(n + 1 if p % 2 == 0 else n * n for p in range(n))
    return {"n+1": (n + 1,), "2n": (2 * n,), "n^2/2": (max(n + 1, n * n // 2),), "n^2": (n * n,), "mixed": mixed}


SA_THRESHOLD_NAMES = tuple(sa_thresholds(n=2))  # the same for every n


def _sa_points(settings: StudySettings) -> Iterator[Point]:
    """Yield the points for the open questions of Sanchez and Alvarez (C-SA-FW1 to 4): unicasts, as in their paper."""
    for n, delay in product(SA_SIZES, (0.1, 1.0)):
        load = settings.make_workload(n, MAX_VARIATION_SCALE, load="unicast", delay=delay)
        group = f"delay {delay:g} s"
        points = [Point("sa", group, name, load) for name in ("ks", "rst", "jang")]
        points += [Point("sa", group, "sa", load, truth="causal", thresholds=K) for K in sa_thresholds(n).values()]
        yield from with_seeds(points, settings.seeds)


def _gk_points(settings: StudySettings) -> Iterator[Point]:
    """Yield points that compare semantic with causal order (GK-20), varying the share of dependent sends."""
    for n, load, delay, share in product(GK_SIZES, LOADS, (0.1, 1.0), DEPENDENCE_SHARES):
        work = settings.make_workload(n, MAX_VARIATION_SCALE, load=load, delay=delay, channel="fifo", dependence=share)
        both = [Point("gk", f"delay {delay:g} s", name, work, truth="semantic") for name in ("gk", "rst")]
        yield from with_seeds(both, settings.seeds)


def _ks_points(settings: StudySettings) -> Iterator[Point]:
    """Yield points for the overhead of KS and others relative to RST, and for KS and Jang with many processes."""
    for (group, delay), n, load in product(DELAY_GROUPS.items(), SIZES, LOADS):
        work = settings.make_workload(n, MAX_VARIATION_SCALE, load=load, delay=delay)
        yield from with_seeds([Point("ks", group, name, work) for name in ("ks", "jang", "prs", "ses")], settings.seeds)
    for n, load in product(LARGE_SIZES, LOADS):
        work = replace(settings.make_workload(n, MAX_VARIATION_SCALE, load=load), **LARGE_COPIES[load, n])
        yield from with_seeds(
            [Point("ks", "large", name, work) for name in ("ks", "jang")], min(settings.seeds, LARGE_SEEDS)
        )


LARGE_COPIES: dict[tuple[str, int], dict[str, Any]] = {
    ("unicast", 100): {"warmup": 200, "measured": 100},
    ("unicast", 200): {"warmup": 200, "measured": 50},
    ("unicast", 500): {"warmup": 100, "measured": 10},
    ("multicast", 100): {"warmup": 500, "measured": 500},
    ("multicast", 200): {"warmup": 1000, "measured": 500},
    ("multicast", 500): {"warmup": 2000, "measured": 500},
}
"""Run lengths for many processes, where each copy is expensive: just enough to hear from every sender."""

STUDIES: dict[str, Callable[[StudySettings], Iterator[Point]]] = {
    "jang": _jang_points,
    "prs": _prs_points,
    "sa": _sa_points,
    "gk": _gk_points,
    "ks": _ks_points,
}
