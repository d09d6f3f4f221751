"""An estimate in words, rounded so that it claims no more precision than it has."""

from __future__ import annotations

from ..engine.limits import Limits
from ..progress import counted, format_bytes
from ..question import Problem
from .extrapolation import Estimate

NO_ESTIMATE = "no estimate of this search's time and memory, since no search with fewer sends was completed quickly"

YEAR = 365 * 86_400
TIME_UNITS = (("year", YEAR), ("day", 86_400), ("hour", 3600), ("minute", 60))
SIZE_UNITS = (("PiB", 2**50), ("TiB", 2**40), ("GiB", 2**30))


def format_estimate(estimate: Estimate, problem: Problem, engine: str, available: int) -> list[str]:
    """Format the estimate, and a warning for each limit that the search may reach. `available` is in bytes."""
    seconds, memory, error, known = estimate
    source = f"extrapolated from {counted(known, 'send')}"
    if seconds > 100 * YEAR:
        return [
            f"estimate: more than 100 years for the whole search ({source}); {_suggest_smaller_search(problem, '')}"
        ]
    lines = [
        f"estimate: about {format_rough_time(seconds)} and {format_rough_size(memory)} for the whole search "
        f"({source}; may be off by a factor of {_round_roughly(error + 0.49):,})"
    ]
    limits = problem.limits or Limits()
    most, limit = available, f"{format_bytes(available)} are available"
    if limits.memory_bytes is not None and limits.memory_bytes < available:
        most, limit = limits.memory_bytes, f"--memory-limit allows {format_bytes(limits.memory_bytes)}"
    if memory * error > most:
        chance = "will probably not" if memory > most else "may not"
        lines.append(f"memory {chance} be enough, since {limit}; {_suggest_smaller_search(problem, engine)}")
    if limits.seconds is not None and seconds > limits.seconds:
        lines.append(f"the time limit of {limits.seconds:g} s will probably stop the search before it is complete")
    return lines


def _suggest_smaller_search(problem: Problem, engine: str) -> str:
    smaller = "try fewer --sends or --processes"
    if problem.bounds.dests == "multicast":
        smaller += ", or --dests unicast"
    options = problem.search
    if engine == "states" and options.keep == "rows" and options.order == "bfs" and not options.symmetry:
        smaller += ", or --fingerprints"
    return smaller


def format_rough_time(seconds: float) -> str:
    """Format a duration roughly, such as "40 seconds" or "4 minutes"."""
    name, unit = next(((name, unit) for name, unit in TIME_UNITS if seconds >= 1.5 * unit), ("second", 1))
    return counted(_round_roughly(seconds / unit), name)


def format_rough_size(size: float) -> str:
    """Format a number of bytes roughly, such as "700 MiB" or "6 GiB"."""
    name, unit = next(((name, unit) for name, unit in SIZE_UNITS if size >= 0.9 * unit), ("MiB", 2**20))
    return f"{_round_roughly(size / unit):,} {name}"


def _round_roughly(number: float) -> int:
    """Round to one significant digit, or to two if the first is a 1."""
    digits = str(round(number))
    return max(1, int(round(number, (2 if digits[0] == "1" and number >= 10 else 1) - len(digits))))
