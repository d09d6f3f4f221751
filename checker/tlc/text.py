"""Formats TLC's result for the terminal, alone and beside precede's result."""

from __future__ import annotations

from rich.text import Text

from ..report import STYLES, aligned, assumptions, readings_text
from ..result import Result
from .comparing import StateSets, compare
from .coverage import ActionCount
from .declared import MODULES
from .result import TlcResult
from .values import show


def remark_lines(theirs: TlcResult) -> list[Text]:
    """Format the notes on temporal formulas and symmetry reduction, and the coverage table."""
    lines = []
    if theirs.temporal:
        lines.append(Text(f"temporal formulas that TLC judged as well: {', '.join(theirs.temporal)}"))
    if theirs.symmetry:
        lines.append(Text("of states that differ in the names of processes only, TLC keeps and counts one"))
    if theirs.coverage is not None:
        lines += [Text(), *coverage_lines(theirs)]
    return lines


def coverage_lines(theirs: TlcResult) -> list[Text]:
    """Format how often each action was taken, and list the actions that never were."""
    counts: tuple[ActionCount, ...] = theirs.coverage or ()
    so_far = "" if theirs.verdict == "holds" else " so far"
    if not counts:
        return [Text("TLC reported no coverage before it ended")]
    shown = [name for name in ("taken", "states") if any(getattr(count, name) is not None for count in counts)]
    titles = {"taken": "taken", "states": "states first reached by it"}
    rows = [["action", *(titles[name] for name in shown)]]
    rows += [[count.action, *(_times(count, name) for name in shown)] for count in counts]
    never = [count.action for count in counts if count.never]
    return [
        Text(f"actions of {MODULES[theirs.model]}.tla, counted by TLC"),
        *aligned(rows, right=range(1, len(shown) + 1)),
        Text(f"  never taken{so_far}: {', '.join(never)}" if never else "  every action was taken"),
    ]


def simulation_lines(theirs: TlcResult, again: str | None) -> list[Text]:
    """Format the outcome of random walks. `replay` is a key of `REPLAY_MESSAGES`, or None without a replay."""
    assert theirs.simulation is not None
    walks, depth, seed = theirs.simulation
    readings = " ".join(f"{id}{letter}" for id, letter in theirs.readings.items())
    runs = assumptions(theirs.bounds)
    title = f"{theirs.model}, readings {readings}" if readings else theirs.model
    lines = [
        Text(f"{title}: {theirs.version or 'TLC'}, {walks:,} random walks of at most {depth:,} steps, seed {seed}"),
    ]
    if theirs.verdict == "violated":
        sentence = f"violated: {theirs.violated_property}; in runs of {runs}"
    else:
        sentence = f"incomplete: {theirs.stopped}; no violation found so far in runs of {runs}"
    lines += [Text(sentence, style=STYLES[theirs.verdict]), Text()]
    if theirs.trace_length is not None:
        rows = [[f"{theirs.trace_length:,}", f"steps of the counterexample, to {theirs.violated}"]]
    else:
        rows = [["not counted" if theirs.transitions is None else f"{theirs.transitions:,}", "steps tried"]]
    rows.append([f"{theirs.seconds:.2f} s", "of TLC's whole process"])
    lines += aligned(rows, right=[0])
    if theirs.coverage is not None:
        lines += [Text(), *coverage_lines(theirs)]
    if again is not None:
        lines += [Text(), Text(AGAIN[again].format(property=theirs.violated_property))]
    return lines


AGAIN = {
    "there": "the Python model takes the same steps, and {property} is violated there too",
    "gone": "the Python model takes the same steps, and {property} is not violated there",
    "not judged": "the Python model takes the same steps; {property} could not be judged there",
}


def _times(count: ActionCount, name: str) -> str:
    return "never" if count.never and name == "taken" else f"{getattr(count, name):,}"


def comparison_lines(ours: Result, theirs: TlcResult, sets: StateSets | None = None) -> list[Text]:
    """Format precede's result and TLC's side by side, and mark their differences."""

    rows = [["", "precede", "TLC", ""]]
    for row in compare(ours, theirs):
        judged = "not comparable" if row.equal is None else "equal" if row.equal else "different"
        rows.append([row.what, _figure(row.ours), _figure(row.tlc), judged])
    rows.append(["seconds", f"{ours.seconds:.2f}", f"{theirs.seconds:.2f}", "of our search; of TLC's whole process"])
    workers = f"{theirs.workers} worker{'s' if theirs.workers > 1 else ''}"
    readings = f", readings {readings_text(ours)}" if ours.readings else ""
    lines = [
        Text(f"{ours.model}{readings}: precede and {theirs.version or 'TLC'} with {workers}"),
        Text(assumptions(ours.bounds)),
        Text(),
        *aligned(rows, right=[1, 2]),
        *remark_lines(theirs),
    ]
    if theirs.stopped:
        lines.append(Text(f"TLC is incomplete: {theirs.stopped}"))
    if ours.stopped and not ours.complete:
        lines.append(Text(f"precede ended early: {ours.stopped}"))
    lines += [Text(f"note: {note}") for note in ours.notes]
    return lines if sets is None else [*lines, Text(), *state_set_lines(sets)]


def state_set_lines(sets: StateSets) -> list[Text]:
    """Format the comparison of the two state sets, with the first few states that are in only one."""

    verdict = "the same states, one by one" if sets.equal else "the sets of states differ"
    counts = f"{sets.common:,} in both, {sets.only_ours:,} only in precede, {sets.only_tlc:,} only in TLC"
    if sets.orbits is not None:
        counts += f"; up to the names of processes {sets.orbits:,}, and TLC kept {sets.kept:,}"
    lines = [Text(f"{verdict}: {counts}")]
    for owner, examples in (("precede", sets.examples_ours), ("TLC", sets.examples_tlc)):
        for state in examples:
            lines.append(Text(f"only in {owner}:"))
            lines += [Text(f"  {name} = {show(value)}") for name, value in sorted(state.items())]
    for owner, steps in (("precede", sets.run_ours), ("TLC", sets.run_tlc)):
        if steps is not None:
            lines += [Text(), Text(f"a shortest run to a state that only {owner} has:")]
            lines += [Text(f"  {number}  {step}") for number, step in enumerate(steps, 1)]
            lines += [] if steps else [Text("  no step: it is the initial state")]
    return lines


def _figure(value: str | int | None) -> str:
    return "" if value is None else f"{value:,}" if isinstance(value, int) else value
