"""The text of `precede claims --list`: the registered verdicts by paper, with totals."""

from collections import Counter
from collections.abc import Iterator, Sequence

from rich.text import Text

from precede.checker.core.departures import credit_title
from precede.checker.render.report import format_table
from precede.checker.support.progress import counted
from .report import spell_out_verdict, style_verdict
from .rows import RegistryRow, find_model

PAPERS = {
    "KS": "Kshemkalyani and Singhal, 1998",
    "J": "Jang, Park, Cho and Yoon, 1997",
    "GK": "Gambhire and Kshemkalyani, 2000",
    "SA": "Sanchez and Alvarez, 2000",
}
"""The papers that we read, by the prefix of their ids. The others are named by the title of their model."""
MIXED = {"B": "Earlier algorithms, as these papers describe them", "X": "Questions that concern several papers"}
"""The headings of the prefixes that belong to no single paper. These groups come last."""
VERDICT_ORDER = ("proved", "holds up to", "no effect", "refuted", "open")


def listing_lines(rows: Sequence[RegistryRow]) -> Iterator[Text]:
    """Yield a heading, the rows and their totals for each paper; for several papers, also the totals of all."""
    groups = _group_by_paper(rows)
    yield Text("recorded verdicts: nothing is run now; `precede claims ID` decides one again")
    for prefix, group in groups.items():
        model = find_model(group[0].about)
        yield Text(PAPERS.get(prefix) or MIXED.get(prefix) or credit_title(model.title, model.status), style="bold")
        claims = sorted((row for row in group if row.is_claim), key=lambda row: not row.is_theorem)
        readings = [row for row in group if not row.is_claim]
        yield from _format_rows(claims)
        if claims and readings:
            yield Text(
                "  readings of ambiguous steps: a refuted one is only a wrong way to read the paper", style="bold"
            )
        yield from _format_rows(readings)
        yield Text(f"  {format_totals(group)}", style="bold")
        if len(groups) > 1:
            yield Text()
    if len(groups) > 1:
        yield Text(f"in total {format_totals(rows)}", style="bold")


def _format_rows(rows: Sequence[RegistryRow]) -> list[Text]:
    return format_table([row.id, row.about, style_verdict(row.verdict), row.statement] for row in rows) if rows else []


def _group_by_paper(rows: Sequence[RegistryRow]) -> dict[str, list[RegistryRow]]:
    """Return the rows by the prefix of their ids, such as KS for C-KS-T4: first `PAPERS`, and last `MIXED`."""
    groups: dict[str, list[RegistryRow]] = {prefix: [] for prefix in PAPERS}
    for row in rows:
        groups.setdefault(row.id.removeprefix("C-").partition("-")[0], []).append(row)
    ordered = sorted(groups, key=lambda prefix: prefix in MIXED)  # a stable sort: it only moves MIXED to the end
    return {prefix: groups[prefix] for prefix in ordered if groups[prefix]}


def format_totals(rows: Sequence[RegistryRow]) -> str:
    """Format the number of rows, and of each verdict: "5 claims: 3 proved, 2 open"."""
    kinds = Counter("claim" if row.is_claim else "reading" for row in rows)
    verdicts = Counter(row.verdict for row in rows)
    totals = " and ".join(counted(count, kind) for kind, count in sorted(kinds.items()))
    order = [verdict for verdict in dict.fromkeys([*VERDICT_ORDER, *verdicts]) if verdicts[verdict]]
    return f"{totals}: {', '.join(f'{verdicts[verdict]} {spell_out_verdict(verdict)}' for verdict in order)}"
