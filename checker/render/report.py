"""The parts that all commands' reports share: text and tables that fit the terminal, then bounds and verdicts in words.

Every verdict states its bound. A property is `empty` if no run had a case in which it could fail.
"""

import os
import re
import shutil
import sys
from collections.abc import Iterable, Sequence
from itertools import groupby
from operator import itemgetter
from pathlib import PurePath

from rich.cells import cell_len, chop_cells
from rich.console import Console, ConsoleOptions, RenderableType
from rich.segment import Segment
from rich.text import Text

from precede.checker.core.bounds import Bounds, ReplicaBounds, describe_send_atomicity
from precede.checker.core.property_records import MINIMALITY, NO_NEEDLESS_DELAY
from precede.checker.core.result import PropertyResult, RestrictionKind, Result
from precede.checker.support.notebook_cells import name_source
from precede.checker.support.progress import join_with_and
from precede.checker.support.shell import PASTED_TEXT
from precede.checker.support.verdicts import Verdict, append_restrictions

CHANNEL_TEXT = {
    "unordered": "unordered channels",
    "fifo": "FIFO channels",
    "fifo-delivery": "channels with FIFO delivery",
    "fifo-arrival": "channels with FIFO arrival",
    "rendezvous": "sends that are one step with their receipts",
}
SELF_TEXT = {
    "forbidden": "no self-addressed messages",
    "network": "self-addressed messages through the network",
    "at-send": "self-addressed messages delivered at the send",
}
IRREGULAR_PLURALS = {"loss": "losses", "crash": "crashes"}
FAULT_TEXT = ("duplicate", "loss", "crash", "restart")  # in the order of `Bounds.faults`
EFFICIENCY_PROPERTIES = (NO_NEEDLESS_DELAY.name, MINIMALITY.name)
STYLES = {
    "holds": "bold green",
    "violated": "bold red",
    "incomplete": "bold yellow",
    "not applicable": "yellow",
    "equal": "green",
    "different": "bold red",
    "never": "yellow",
}

Cell = str | Text

WIDTH = 80
MAX_WIDTH = 120

ENDS_IN_COMMAND = re.compile(r"(.*?(?::|; run)) (precede (?:audit|check|claims|prove|tlc|trace) .*)")
"""A line that ends in a command for the user to copy: the prose, and the command."""
CONTROL_CHARACTERS = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")


class _SanitizingConsole(Console):
    """A console that replaces control characters, so that text such as a model's title cannot send escape codes."""

    def render(self, renderable: RenderableType, options: ConsoleOptions | None = None) -> Iterable[Segment]:
        for segment in super().render(renderable, options):
            yield segment if segment.control else segment._replace(text=CONTROL_CHARACTERS.sub("\ufffd", segment.text))


def make_console() -> Console:
    """Return a console for standard output: colour on a terminal unless NO_COLOR is set, plain text in a pipe."""
    return _SanitizingConsole(
        highlight=False, markup=False, emoji=False, soft_wrap=True,
        color_system=None if os.environ.get("NO_COLOR") else "auto",  # rich alone would still send bold and dim
    )  # fmt: skip


def output_width() -> int:
    """Return the width for text on standard output: that of the terminal, from 40 to `MAX_WIDTH`; in a pipe, 80."""
    if not sys.stdout or not sys.stdout.isatty():
        return WIDTH
    return max(min(shutil.get_terminal_size().columns, MAX_WIDTH), 40)


def wrap_text(text: str, width: int, whole: re.Pattern[str] | None = None) -> list[str]:
    """Break a text into lines of at most `width` cells: at spaces, in a long word after commas, or else anywhere.

    What matches `whole` is never broken, however long it is.
    """
    lines = [""]
    for word in re.findall(rf" *(?:{whole.pattern}|[^ ])+" if whole else r" *[^ ]+", text):
        is_whole = cell_len(word.lstrip()) <= width or (whole and whole.search(word))
        for part in [word] if is_whole else re.findall(r"[^,]*,|[^,]+", word):
            if cell_len(lines[-1]) + cell_len(part) <= width:
                lines[-1] += part
            else:
                lines += [part.lstrip()] if is_whole else chop_cells(part.lstrip(), width)
    return [line for line in lines if line]


def fit_lines(lines: Iterable[Cell], hang: int = 2, width: int | None = None) -> list[Text]:
    """Wrap the lines that are wider than the output, and indent their continuations by `hang` more cells.

    A command at the end of such a line gets a line of its own. Neither it nor other `PASTED_TEXT` is broken.
    """
    width, fitted = width or output_width(), []
    for cell in lines:
        for line in map(Text, cell.split("\n")) if isinstance(cell, str) else [cell]:
            fitted += [line] if line.cell_len <= width else _wrap_line(line, width, hang)
    return fitted


def fit_to_terminal(lines: Iterable[Cell]) -> list[Text]:
    """Wrap the lines only for a terminal, which would break words."""
    texts = [Text(line) if isinstance(line, str) else line for line in lines]
    return fit_lines(texts) if sys.stdout and sys.stdout.isatty() else texts


def _wrap_line(line: Text, width: int, hang: int) -> list[Text]:
    text = line.plain.lstrip()
    indent = min(len(line.plain) - len(text), width // 4)
    prose, *command = match.groups() if (match := ENDS_IN_COMMAND.fullmatch(text)) else (text,)
    parts = [*wrap_text(prose, width - indent - hang, PASTED_TEXT), *command]
    return [Text(" " * (indent + hang if i else indent) + part, style=line.style) for i, part in enumerate(parts)]


def _style_cell(cell: Cell) -> Text:
    """Give a plain string that is a verdict its colour."""
    return cell if isinstance(cell, Text) else Text(cell, style=STYLES.get(cell, ""))


def format_table(
    rows: Iterable[Sequence[Cell]], right: Sequence[int] = (), indent: int = 2, widths: Sequence[int] = ()
) -> list[Text]:
    """Format rows as lines with aligned columns and no trailing spaces. The columns in `right` are right-aligned.

    `widths` gives minimum column widths, which align rows that are printed in separate calls.
    """
    cells = [list(map(_style_cell, row)) for row in rows]
    columns = list(zip(*cells, strict=True))
    minimums = widths or [0] * len(columns)
    widths = [max(minimum, *map(len, column)) for minimum, column in zip(minimums, columns, strict=True)]
    lines = []
    for row in cells:
        line = Text(" " * indent)
        for i, (cell, width) in enumerate(zip(row, widths, strict=True)):
            padding = " " * (width - len(cell))
            line.append_text(Text(padding).append_text(cell) if i in right else cell.copy().append(padding))
            line.append("   ")
        line.rstrip()
        lines.append(line)
    return lines


def arrange_report(
    heading: Cell, verdict: Sequence[Cell], run: Sequence[Text], summary: Sequence[Cell] = ()
) -> list[Text]:
    """Put the parts of a report in order. `verdict` is the verdict, followed by its warnings and notices.

    With a counterexample (`run`), the verdict and the run come first, and the notices follow the heading.
    """
    if not run:
        return fit_to_terminal([heading, *verdict, *summary])
    return [*fit_lines(verdict[:1]), *run, *fit_lines(["", heading, *verdict[1:], *summary])]


def describe_uncompared(locations: Sequence[tuple[str, int]]) -> str:
    """Return the end of a proof's verdict, which names the branches that were never compared with Python."""
    files = []
    for file, group in groupby(locations, itemgetter(0)):
        lines = [str(line) for _, line in group]
        files.append(f"{PurePath(name_source(file)).name}, {'line' if len(lines) == 1 else 'lines'} {', '.join(lines)}")
    return f"; never compared with Python: a branch in {' and in '.join(files)}" if files else ""


def describe_proof_scope(bounds: Bounds, size: int | None) -> str:
    """Describe the runs that a proof under these assumptions covers, for `size` processes or any number."""
    faults = f"any number of crashes{describe_send_atomicity(bounds)}" if bounds.crashes else "no faults"
    channel = CHANNEL_TEXT[bounds.channel]
    scope = f"exactly {size} processes and any number of" if size else "any number of processes and"
    return f"{scope} {bounds.dests}s, {channel}, {SELF_TEXT[bounds.self_addressed]}, {faults}"


def describe_bounds(bounds: Bounds, scenario: str | None = None) -> str:
    """Describe the runs that a verdict covers: "3 processes with at most 4 multicasts, unordered channels, ..."."""
    if isinstance(bounds, ReplicaBounds):
        return bounds.describe()
    system = f"{CHANNEL_TEXT[bounds.channel]}, {SELF_TEXT[bounds.self_addressed]}"
    for limit, fault in zip(bounds.faults, FAULT_TEXT, strict=True):
        if limit:
            system += f", at most {_count(limit, fault)}"
    system += describe_send_atomicity(bounds)
    if scenario is not None:
        return f"scenario {scenario}: {bounds.processes} processes, {_count(bounds.sends, 'message')}, {system}"
    sends = f"at most {_count(bounds.sends, 'multicast' if bounds.groups else bounds.dests)}"
    if groups := [f"{{{','.join(map(str, sorted(group)))}}}" for group in bounds.groups]:
        sends += f" to the {'groups' if groups[1:] else 'group'} {join_with_and(groups)}"
    if bounds.sends_per_process is not None:
        sends += f" ({bounds.per_process} per process)"
    return f"{bounds.processes} processes with {sends}, {system}"


def _count(number: int, noun: str) -> str:
    return f"{number} {noun if number == 1 else IRREGULAR_PLURALS.get(noun, noun + 's')}"


def warning_lines(warnings: Iterable[str]) -> list[Text]:
    """Format the warnings that limit a verdict."""
    return [Text(f"warning: {warning}", style="yellow") for warning in warnings]


def describe_runs(result: Result) -> str:
    """Describe the runs that a result covers: its bounds, and what the search has assumed."""
    runs = describe_bounds(result.bounds, result.scenario)
    if result.order == "semantic":
        runs += ", ordering only messages that depend on each other"
    runs = ", ".join([runs, *result.describe_scope()])
    if result.symmetry == "established":
        runs += ", using process symmetry established from the source"
    if result.check_defaults:
        runs += f", with {' '.join(result.check_defaults)}"
    return runs


def format_violated(names: Iterable[str], shown: str | None) -> str:
    """Format the beginning of the verdict "violated". The property whose run is `shown` comes first."""
    return f"violated: {', '.join(sorted(names, key=lambda name: name != shown))}"


def format_verdict(result: Result, shown: str | None = None) -> str:
    """Format the verdict as one sentence, with its bound and its assumptions. `shown` is as in `format_violated`."""
    return append_restrictions(_state_verdict(result, shown), result.describe_coverage())


def _state_verdict(result: Result, shown: str | None) -> str:
    runs = describe_runs(result)
    if result.verdict == Verdict.HOLDS:
        return f"holds for all runs of {runs}"
    if result.verdict == Verdict.VIOLATED:
        return f"{format_violated((p.name for p in rank_violations(result)), shown)}; in runs of {runs}"
    if result.verdict == Verdict.NOT_APPLICABLE:
        return f"not applicable: no property of the model could be checked in runs of {runs}"
    if result.complete and any(p.empty for p in result.properties):
        return f"incomplete: {explain_incomplete(result)}; in runs of {runs}"
    return f"incomplete: {explain_incomplete(result)}; no violation found so far in runs of {runs}"


def format_completed(completed: Result) -> str:
    """Format the largest bound that a stopped search has completed, with the verdict on each property there."""
    verdicts = "; ".join(describe_verdicts(completed.properties))
    sentence = f"largest completed bound: {describe_runs(completed)}; there {verdicts}"
    recorded = completed.list_recorded(RestrictionKind.COVERAGE) + completed.describe_endless_runs()
    return append_restrictions(sentence, [*recorded, *completed.describe_unexecuted()])


def describe_verdicts(properties: Iterable[PropertyResult]) -> list[str]:
    """Return a clause for each verdict that occurs, such as "CausalOrder and Delivery hold"."""
    names: dict[tuple[str, str], list[str]] = {}  # by the predicate, in the singular and the plural
    for p in properties:
        if p.verdict == Verdict.HOLDS:
            predicate = "holds", "hold"
        elif p.verdict == Verdict.VIOLATED:
            predicate = "is violated", "are violated"
        elif p.verdict == Verdict.INCOMPLETE and not p.empty:
            predicate = "is left open", "are left open"
        else:
            predicate = "has nothing to check", "have nothing to check"
        names.setdefault(predicate, []).append(p.name)
    return [
        f"{join_with_and(group)} {plural if len(group) > 1 else singular}"
        for (singular, plural), group in names.items()
    ]


def explain_incomplete(result: Result) -> str:
    """Say what stopped the search, or which properties it left undecided."""
    vacuous = [p for p in result.properties if p.empty]
    if vacuous and not result.stopped:
        return vacuous[0].note
    undecided = [p.name for p in result.properties if p.verdict == Verdict.INCOMPLETE]
    return result.stopped or f"{', '.join(undecided)} left open"


def rank_violations(result: Result) -> list[PropertyResult]:
    """Return the violated properties in the order in which the verdict names them. The run of the first is shown.

    Shorter counterexamples come first, but a mere waste comes after every wrong or missing delivery.
    """
    violated = [p for p in result.properties if p.verdict == Verdict.VIOLATED]
    return sorted(violated, key=lambda p: (p.witness is None, p.name in EFFICIENCY_PROPERTIES, p.trace_length or 0))


def shortest_violation(result: Result) -> PropertyResult | None:
    """Return the first of `rank_violations`, or None if there is no counterexample."""
    return next((p for p in rank_violations(result) if p.witness is not None), None)


def format_readings(result: Result) -> str:
    """Format the selected readings (interpretations of ambiguous steps) as on the command line: "KS-2b KS-10a"."""
    return " ".join(f"{id}{letter}" for id, letter in result.readings.items())
