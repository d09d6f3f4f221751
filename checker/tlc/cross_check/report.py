"""Formats the result of TLC for the terminal, alone and beside precede's result (`ours`).

Each function returns lines for `precede tlc MODEL` to print.
"""

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import Detail, Result
from precede.checker.core.tla_specs import SPEC_MODULES
from precede.checker.render.report import STYLES, describe_bounds, fit_lines, format_readings, format_table
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.verdicts import Verdict
from ..common.coverage import format_action_counts
from ..common.values import format_value
from .comparison import StateSetComparison, compare_results
from .first_difference import FirstDifference
from .result import TlcResult
from .unmatched_fields import UnmatchedFields
from .walks import ReplayedWalks

COUNT_ROWS = ("distinct states", "transitions", "depth")
MAX_SHOWN_VALUES = 8
MAX_CELL_LENGTH = 36
"""Longer values do not fit side by side, and are shown one below the other."""


def format_remarks(tlc: TlcResult) -> list[Text]:
    """Format the notes on temporal formulas and symmetry reduction, and the coverage table."""
    lines = []
    if tlc.temporal:
        lines.append(Text(f"temporal formulas that TLC checked as well: {', '.join(tlc.temporal)}"))
    if tlc.symmetry:
        lines.append(Text("of states that differ in the names of processes only, TLC keeps and counts one"))
    if tlc.coverage is not None:
        lines += [Text(), *format_coverage(tlc)]
    return lines


def format_coverage(tlc: TlcResult) -> list[Text]:
    """Format how often each action was taken, and list the actions that never were."""
    return format_action_counts(tlc.coverage or (), f"{SPEC_MODULES[tlc.model]}.tla", tlc.verdict == Verdict.HOLDS)


def format_simulation(tlc: TlcResult, replay: str | None) -> list[Text]:
    """Format the outcome of random walks. `replay` is a key of `REPLAY_MESSAGES`, or None without a replay."""
    assert tlc.simulation is not None
    walks, depth, seed = tlc.simulation
    readings = " ".join(f"{id}{letter}" for id, letter in tlc.readings.items())
    runs = describe_bounds(tlc.bounds)
    title = f"{tlc.model}, readings {readings}" if readings else tlc.model
    lines = [Text(f"{title}: {tlc.build}, {walks:,} random walks of at most {depth:,} steps, seed {seed}")]
    if tlc.verdict == Verdict.VIOLATED:
        sentence = f"violated: {tlc.violated_property}; in runs of {runs}"
    else:
        sentence = f"incomplete: {tlc.stopped}; no violation found so far in runs of {runs}"
    if not replay:  # a replay has its own verdict
        lines.append(Text(sentence, style=STYLES[tlc.verdict]))
    lines.append(Text())
    if tlc.trace_length is not None:
        rows = [[f"{tlc.trace_length:,}", f"steps of the counterexample, to {tlc.violated}"]]
    else:
        rows = [["not counted" if tlc.transitions is None else f"{tlc.transitions:,}", "steps tried"]]
    rows.append([f"{tlc.seconds:.2f} s", "of TLC's whole process"])
    lines += format_table(rows, right=[0])
    if tlc.coverage is not None:
        lines += [Text(), *format_coverage(tlc)]
    if replay is not None:
        lines += [Text(), Text(REPLAY_MESSAGES[replay].format(property=tlc.violated_property))]
    return lines


def format_walks(replayed: ReplayedWalks, bounds: Bounds) -> list[Text]:
    """Format what the Python model has followed of TLC's walks in these bounds."""
    walks = f"{counted(replayed.walks, 'random walk')} of TLC for {describe_bounds(bounds)}"
    return [Text(), *fit_lines([f"the same {counted(replayed.steps, 'step')} in {walks}"])]


REPLAY_MESSAGES = {
    "differs": "the Python model does not take the same steps",
    "there": "the Python model takes the same steps, and {property} is violated there too",
    "gone": "the Python model takes the same steps, and {property} is not violated there",
    "not judged": "the Python model takes the same steps; {property} could not be evaluated there",
}
"""The text for each outcome of replaying TLC's counterexample in the Python model."""


def format_first_difference(difference: FirstDifference) -> list[Text]:
    """Format the first difference as a sentence, then the run to it and the values."""
    steps, action = difference.steps, difference.action
    # The variable `past` only records what has happened, so it shows nothing new where another one differs.
    shown = [value for value in difference.values if not value.path.startswith("past[")] or difference.values
    rows = [[path, ours or "absent", theirs or "absent"] for path, ours, theirs in shown[:MAX_SHOWN_VALUES]]
    fits = [max(map(len, row[1:])) <= MAX_CELL_LENGTH for row in rows]
    if difference.taken_by == "precede":
        what = "Python takes this step, and TLA+ does not allow it"
    elif difference.taken_by == "tlc":
        what = "TLA+ allows this step, and Python does not take it"
    else:
        path, ours, theirs = rows[0]
        what = f"{path} is {ours} in Python and {theirs} in TLA+" if fits[0] else f"{path} differs"
    where = f'at step {len(steps)}, "{steps[-1]}"' if steps else "in the initial state"
    sentence = f"disagree {where}: {what}" + (f" (action {action})" if action else "")
    lines = [*fit_lines([Text(sentence, style=STYLES[Verdict.VIOLATED])]), Text()]
    if steps:
        lines += [*(Text(f"  {number}  {step}") for number, step in enumerate(steps, 1)), Text()]
    if difference.before:
        inputs = [f"    {path} = {value}" for path, value in difference.before.items()]
        return [*lines, Text(f"  before step {len(steps)}, on both sides:"), *fit_lines(inputs)]
    if all(fits):
        lines += format_table([[f"after step {len(steps)}" if steps else "", "Python", "TLA+"], *rows], right=[])
    else:
        for path, ours, theirs in rows:
            lines += fit_lines([f"  {path}", f"    Python  {ours}", f"    TLA+    {theirs}"])
    if len(shown) > len(rows):
        lines.append(Text(f"  and {len(shown) - len(rows):,} more, which --json lists"))
    return lines


def format_side_by_side(ours: Result, tlc: TlcResult) -> list[Text]:
    """Format a table of precede's result and TLC's, and mark their differences."""
    rows = [["", "precede", "TLC", ""]]
    for row in compare_results(ours, tlc):
        # Each stops at another point after a violation. Such counts would seem to contradict those of the state sets.
        if row.equal is None and row.what in COUNT_ROWS and ours.verdict == tlc.verdict == Verdict.VIOLATED:
            continue
        agreement = {True: "equal", False: "different", None: "not comparable"}[row.equal]
        agreement += ", but see the warning" if row.what == "verdict" and tlc.caveats else ""
        rows.append([row.what, _format_cell(row.ours), _format_cell(row.tlc), agreement])
    seconds = [f"{tlc.seconds:.2f}", "with Java's start"] if tlc.seconds else ["", "TLC did not begin"]
    rows.append(["seconds", f"{ours.seconds:.2f}", *seconds])
    return format_table(rows, right=[1, 2])


def format_comparison(ours: Result, tlc: TlcResult, sets: StateSetComparison | None = None) -> list[Text]:
    """Format the problem, both results, what limits them, and the comparison of the `sets` of states."""
    workers = counted(tlc.workers, "worker")
    readings = f", readings {format_readings(ours)}" if ours.readings else ""
    lines = [
        Text(f"{ours.model}{readings}: precede and {tlc.build}, with {workers}"),
        *fit_lines([describe_bounds(ours.bounds)]),
        Text(),
        *format_side_by_side(ours, tlc),
        *format_remarks(tlc),
    ]
    if tlc.stopped:
        lines.append(Text(f"TLC is incomplete: {tlc.stopped}"))
    if ours.stopped and not ours.complete:
        lines.append(Text(f"precede ended early: {ours.stopped}"))
    lines += [Text(f"note: {note}") for note in ours.notes if not isinstance(note, Detail)]
    return lines if sets is None else [*lines, Text(), *format_state_sets(sets)]


def summarize_state_sets(sets: StateSetComparison) -> str:
    """Return whether the two state sets are equal, and their counts."""
    unmatched = sets.unmatched
    verdict = "the sets of states differ" if sets.differ else "the same states, one by one"
    if unmatched and not sets.differ:
        verdict = f"compared without {join_with_and(unmatched.only_ours)}"
    counts = f"{sets.common:,} in both, {sets.only_ours:,} only in precede, {sets.only_tlc:,} only in TLC"
    if sets.orbits is not None:
        counts += f"; up to the names of processes {sets.orbits:,}, and TLC kept {sets.kept:,}"
    return f"{verdict}: {counts}"


def format_state_sets(sets: StateSetComparison) -> list[Text]:
    """Format the comparison of the two state sets, with the first few states that are in only one."""
    unmatched, lines = sets.unmatched, [Text(summarize_state_sets(sets))]
    if sets.bounds is not None:
        lines[:0] = fit_lines([f"states compared for {describe_bounds(sets.bounds)}"])
    if unmatched.left_out:
        lines[:0] = fit_lines([f"left out, as constant or implied by the rest: {', '.join(unmatched.left_out)}"])
    if unmatched and not sets.common:  # every state differs in the unmatched fields, so examples show nothing more
        return lines
    for owner, examples in (("precede", sets.examples_ours), ("TLC", sets.examples_tlc)):
        for state in examples:
            lines.append(Text(f"only in {owner}:"))
            lines += [Text(f"  {name} = {format_value(value)}") for name, value in sorted(state.items())]
    for owner, steps in (("precede", sets.run_ours), ("TLC", sets.run_tlc)):
        if steps is not None:
            lines += [Text(), Text(f"a shortest run to a state that only {owner} has:")]
            lines += [Text(f"  {number}  {step}") for number, step in enumerate(steps, 1)]
            if not steps:
                lines.append(Text("  no step: it is the initial state"))
    return lines


def describe_unmatched(unmatched: UnmatchedFields) -> str:
    """Return a clause that names each field and variable without a counterpart."""
    ours = [
        f"the field {path} of the Python model has no {'counterpart' if '.' in path else 'variable'} in TLA+"
        for path in unmatched.only_ours
    ]
    theirs = [
        f"the {'field' if '.' in path else 'variable'} {path} of the specification has no field in Python"
        for path in unmatched.only_tlc
    ]
    return "; ".join([*ours, *theirs])


def _format_cell(value: str | int | None) -> str:
    if isinstance(value, int):
        return f"{value:,}"
    return value or ""
