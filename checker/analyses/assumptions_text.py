"""The text of `precede assumptions`: a line for each model, and a column for each switch, a changed assumption."""

from rich.text import Text

from precede.checker.render.report import STYLES, format_table
from .assumptions import PROCESSES, SWITCHES, Table

COLUMN_TITLES = ("unordered", "fifo", "fifo-del", "self-net", "at-send", "dup", "loss", "crash", "restart")
"""The heading of each switch, in their order."""

LEGEND = (
    f"sends      the bound, with {PROCESSES} processes; 3/2 means 3 sends in the first columns, 2 in the others",
    "holds         CausalOrder, Delivery, Integrity and, unless the model waives it, SendProgress, within the bound"
    " and in the samples beyond it",
    "CO 4, int 4   violated: CausalOrder or Integrity, by a shortest run of 4 steps",
    "stuck 2       Delivery is violated, by a stuck state after 2 steps; stuck 7*: by a run of 7 steps that goes on for"
    " ever",
    "blocked 2     SendProgress is violated: after 2 steps, a sender is blocked for ever",
    "CO 9+         violated only beyond the bound, by a sampled run of 9 steps (--json has its size)",
    "n/a           not applicable: the model or the system has no such runs (--json says why)",
    "incomplete    no violation within the limit on states, or the model failed (--json says which)",
    "unordered, fifo, fifo-del(ivery) replace the channel; the other columns have the one that the model is made for",
    "self-net(work), at-send: messages to oneself; dup, loss, crash: one fault; restart: one crash, and one return",
)


def format_assumptions(table: Table) -> list[Text]:
    """Format the table for the terminal: a line for each model, then the legend."""
    rows: list[list[str | Text]] = [["", "made for", "sends", *COLUMN_TITLES]]
    for model in table.models:
        cells = table.get_row(model)
        styled = {s: Text(c.format(), style=STYLES["violated" if c.property else c.verdict]) for s, c in cells.items()}
        bounds = [cell.bound for cell in cells.values()]
        sends = "/".join(dict.fromkeys(str(bound.sends) for bound in bounds))
        # The switch "crash" leaves the channel alone, so its table cell has the one that the model is made for.
        made_for = cells["crash"].bound.channel if "crash" in cells else ""
        rows.append([model, made_for, f"{sends} {bounds[0].dests}", *(styled.get(s, Text()) for s in SWITCHES)])
    held = (cell for model in table.models for cell in table.get_row(model).values() if cell.verdict == "holds")
    limits = dict.fromkeys(f"{cell.model}: {cell.note}" for cell in held if cell.note)
    return [*format_table(rows), *map(Text, limits), Text(), *(Text(f"  {line}") for line in LEGEND)]
