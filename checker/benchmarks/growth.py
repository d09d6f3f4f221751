"""Measures how the number of states and the time of a check grow with the bound on sends (`bench --sends 1..5`).

Each engine checks the same model with more and more sends, in a process of its own.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from statistics import median

from precede.checker.core.bounds import Bounds
from precede.checker.support.errors import HOLDS, USAGE, PrecedeError
from precede.checker.support.progress import format_bytes
from precede.checker.support.verdicts import Verdict
from . import measurement as benchmark
from .measurement import run_child


@dataclass(frozen=True)
class GrowthRow:
    """The measurement of one engine at one bound. A stopped search has the counts so far.

    For the engine "histories", `objects` counts local states and `steps` pairs. For the others they count global states
    and transitions.

    `verdict` is that of the check, "not applicable" if the engine does not support the problem, or "failed" if it gave
    no result; `exit_code` is then the check's, and not 0. `note` says why the engine did not explore the whole bound,
    or is None. `explored` says that it did.
    """

    sends: int
    engine: str
    verdict: str
    objects: int | None
    steps: int | None
    seconds: float | None
    peak_memory_bytes: int | None
    note: str | None = None
    exit_code: int = HOLDS
    explored: bool = False

    @property
    def is_measured(self) -> bool:
        """Whether the search finished: it explored the whole bound or decided every property."""
        return self.explored or self.verdict in (Verdict.HOLDS, Verdict.VIOLATED)


def measure_growth(
    model: str,
    readings: Sequence[str],
    bounds: Bounds,
    engines: Sequence[str],
    seconds: float,
    on_text: Callable[[str], None],
    first: int = 1,
    rounds: int = 1,
) -> Iterator[GrowthRow]:
    """Measure each engine with `first` to `bounds.sends` sends, alternating the engines over `rounds` rounds.

    An engine that exceeds `seconds`, fails or does not apply is skipped for larger bounds.
    """
    stopped: set[str] = set()
    for sends in range(first, bounds.sends + 1):
        measured: dict[str, list[GrowthRow]] = {engine: [] for engine in engines}
        for rounds_left in reversed(range(rounds)):
            for engine in engines:
                if engine in stopped:
                    continue
                on_text(
                    f"{engine}, {sends} sends" + (f", round {rounds - rounds_left} of {rounds}" if rounds > 1 else "")
                )
                row = _measure(model, readings, replace(bounds, sends=sends), engine, seconds)
                measured[engine].append(row)
                if not row.is_measured:
                    stopped.add(engine)
                    yield row
                elif not rounds_left:
                    yield _combine_rounds(measured[engine])


def _combine_rounds(rows: Sequence[GrowthRow]) -> GrowthRow:
    """Combine the rows of all rounds: the median of the seconds, and the maximum of the memory."""
    seconds = round(median(row.seconds for row in rows if row.seconds is not None), 2)
    memory = max((row.peak_memory_bytes for row in rows if row.peak_memory_bytes is not None), default=None)
    return replace(rows[-1], seconds=seconds, peak_memory_bytes=memory)


def _measure(model: str, readings: Sequence[str], bounds: Bounds, engine: str, seconds: float) -> GrowthRow:
    try:
        if engine == "tlc":
            return _measure_tlc(model, readings, bounds, seconds)
        child = run_child(build_check_command(model, readings, bounds, engine, seconds), complete=False)
    except PrecedeError as error:
        verdict = Verdict.NOT_APPLICABLE if error.exit_code == USAGE else "failed"
        return GrowthRow(bounds.sends, engine, verdict, None, None, None, None, str(error), error.exit_code)
    output, verdict = child.output, child.output["verdict"]
    objects, steps = ("distinct_states", "transitions") if engine == "states" else ("local_states", "pairs")
    numbers = output[objects], output[steps], round(child.seconds, 2), child.peak_memory_bytes
    note = output["stopped"] if verdict == Verdict.INCOMPLETE else None
    return GrowthRow(bounds.sends, engine, verdict, *numbers, note, explored=output["stopped"] is None)


def build_check_command(model: str, readings: Sequence[str], bounds: Bounds, engine: str, seconds: float) -> list[str]:
    """Build the `precede check` command line to measure."""
    command = [*benchmark.build_check_command(model, bounds, engine.split()[0]), "--time-limit", f"{seconds:g}"]
    if engine.endswith("symmetry"):
        command.append("--symmetry")
    elif engine == "histories":
        command.append("--no-symmetry")
    for reading in readings:
        command += ["--reading", reading]
    return command


def _measure_tlc(model: str, readings: Sequence[str], bounds: Bounds, seconds: float) -> GrowthRow:
    found = benchmark.run_tlc_on(model, bounds, 2, readings, time_limit=seconds)
    stopped = (found.stopped or "it was stopped") if found.verdict == Verdict.INCOMPLETE else None
    numbers = found.distinct_states, found.transitions, round(found.seconds, 2), None
    return GrowthRow(bounds.sends, "tlc", found.verdict, *numbers, stopped, explored=found.stopped is None)


def table_rows(rows: Sequence[GrowthRow]) -> list[list[str]]:
    """Return the table to print, with its headings.

    The column "growth" divides the objects by those with one send less. "factor" is the speed-up over "states".
    """
    objects = {(row.sends, row.engine): row.objects for row in rows}
    by_states = {row.sends: row.seconds for row in rows if row.engine == "states" and row.is_measured}
    lines = [["sends", "engine", "verdict", "objects", "growth", "steps", "time", "factor", "peak memory"]]
    for row in rows:
        before = objects.get((row.sends - 1, row.engine))
        baseline = by_states.get(row.sends) if row.is_measured else None
        growth = f"{row.objects / before:.1f}" if row.objects and before else ""
        speed_up = f"{baseline / row.seconds:.1f} x" if baseline and row.seconds else ""
        lines.append([
            str(row.sends),
            row.engine,
            row.verdict,
            "" if row.objects is None else f"{row.objects:,}",
            growth,
            "" if row.steps is None else f"{row.steps:,}",
            "" if row.seconds is None else f"{row.seconds:.1f} s",
            speed_up,
            "" if row.peak_memory_bytes is None else format_bytes(row.peak_memory_bytes),
        ])  # fmt: skip
    return lines
