"""Build the result tables of each study. A cell is a mean over seeds with half its 95 % confidence interval.

`where` selects rows by column, and n is the number of processes. The tables show:

- jang: the size of what RST, PRS and Jang attach to a copy, in bytes and in entries (`units`, or dependents);
- prs: that size for each choice of readings (*PRS form*) of the ambiguous algorithm PRS;
- sa: what it costs SA to keep its matrix within K entries, by sending extra messages;
- gk: how much less copies wait if only dependent messages are ordered, by the `share` of dependent sends;
- ks: the size of what KS and others attach, as a fraction of RST's.

Titles begin with the id of the paper's claim or ambiguity that the table is about, such as C-SA-FW1.
"""

from collections.abc import Callable
from itertools import product
from typing import NamedTuple

from . import statistics
from .points import SUBTRACTING_PRS
from .statistics import Metric, NothingMeasured, ResultRows, false_wait_ms, units_fraction, wait_ms
from .studies import DELAY_GROUPS, LARGE_SIZES, LOADS, SA_THRESHOLD_NAMES, SIZES, VARIATIONS, sa_thresholds


class Table(NamedTuple):
    """A titled result table. The first row holds the column headings."""

    title: str
    rows: list[list[str]]


def build_tables(study: str, rows: ResultRows) -> list[Table]:
    """Return the non-empty tables of a study, computed from its finished points."""
    return [table for table in TABLE_BUILDERS[study](rows) if len(table.rows) > 1]


UNMEASURED = "not measured"
"""The cell for a point that is finished, but has no measurement of the metric."""
NO_SENDS_NOTE = (
    f'"{UNMEASURED}" is a figure per send of runs so short that one process had received its last measured copy before '
    "another had warmed up. To measure them all, run the study with --scale 0.005 or more and a new --out folder."
)


def _format_mean(rows: ResultRows, metric: Metric, digits: int = 2) -> str:
    try:
        return rows.mean(metric).format(digits) if len(rows) else ""
    except NothingMeasured:
        return UNMEASURED


def _format_wait_ratio(one: ResultRows, other: ResultRows) -> str:
    try:
        return statistics.estimate_wait_ratio(one, other).format(3)
    except NothingMeasured:
        return "no waits"


def _jang_tables(rows: ResultRows) -> list[Table]:
    base, tables = rows.where(group="base"), []
    columns = list(product(LOADS, ("rst", "prs", "jang")))
    if len(base.where(algorithm=SUBTRACTING_PRS)):
        columns += [(load, SUBTRACTING_PRS) for load in LOADS]
    for metric, title in (("units", "Figure 2: dependents of a copy"), ("bytes", "Figure 3: bytes of a copy")):
        table = [["n", *(f"{name} {load}" for load, name in columns)]]
        for n in base.values("processes"):
            cells = [base.where(processes=n, load=load, algorithm=name) for load, name in columns]
            table.append([str(n), *(_format_mean(cell, metric, digits=1) for cell in cells)])
        tables.append(Table(title, table))
    return tables


def _prs_tables(rows: ResultRows) -> list[Table]:
    tables = []
    for load in LOADS:
        table = [["form", *(f"n = {n}" for n in rows.values("processes"))]]
        for form in (group for group in rows.values("group") if group != "base"):
            here = rows.where(group=form, load=load)
            cells = (_format_mean(here.where(processes=n), units_fraction, digits=3) for n in here.values("processes"))
            table.append([form, *cells])
        tables.append(Table(f"J-19: PRS's dependents by n^2 ({load}); from 2/3 on it has more bytes than RST", table))
    return tables


def _sa_tables(rows: ResultRows) -> list[Table]:
    groups = {group: rows.where(group=group) for group in rows.values("group")}
    tables = [table for group, here in groups.items() for table in _sa_group_tables(group, here)]
    title = f"C-SA-FW2 with {statistics.HEADER_BYTES} bytes of header on each extra message"
    for group, here in groups.items():
        tables.append(Table(f"{title} ({group})", _compare_sa_bytes(here, statistics.bytes_with_headers)))
    return tables


_SA_HEADINGS = ["n", *(f"K = {name}" for name in SA_THRESHOLD_NAMES)]


def _by_threshold(rows: ResultRows, n: int) -> list[ResultRows]:
    """Return the runs of SA with n processes, for each threshold K."""
    return [rows.where(algorithm="sa", processes=n, thresholds=list(K)) for K in sa_thresholds(n).values()]


def _compare_sa_bytes(rows: ResultRows, metric: Metric) -> list[list[str]]:
    """Return the cells that compare the bytes of SA, under each threshold, with those of the other algorithms."""
    others = ("ks", "jang", "rst")
    cells = [[*_SA_HEADINGS, *others]]
    for n in rows.values("processes"):
        compared = _by_threshold(rows, n) + [rows.where(algorithm=name, processes=n) for name in others]
        cells.append([str(n), *(_format_mean(runs, metric, digits=1) for runs in compared)])
    return cells


def _sa_group_tables(group: str, rows: ResultRows) -> list[Table]:
    """Return the tables on the four open questions of Sanchez and Alvarez, for one mean delay."""
    signals, largest, false_waits = [_SA_HEADINGS], [_SA_HEADINGS], [[*_SA_HEADINGS, "rst, any wait"]]
    control_bytes = _compare_sa_bytes(rows, statistics.bytes_with_signals)
    for n in rows.values("processes"):
        by_threshold = _by_threshold(rows, n)
        rst_wait = _format_mean(rows.where(algorithm="rst", processes=n), wait_ms)
        signals.append([str(n), *(_format_mean(runs, "signals_per_send", digits=3) for runs in by_threshold)])
        largest.append([str(n), *(str(max(runs.values("units_most"), default="")) for runs in by_threshold)])
        false_waits.append([str(n), *(_format_mean(runs, false_wait_ms) for runs in by_threshold), rst_wait])
    return [
        Table(f"C-SA-FW1: extra messages for each send ({group})", signals),
        Table(f"C-SA-FW2: control bytes for each send, extra messages included ({group})", control_bytes),
        Table(f"Largest matrix on a message, in entries ({group})", largest),
        Table(f"C-SA-FW4: milliseconds that a copy waits for extra messages only ({group})", false_waits),
    ]


def _gk_tables(rows: ResultRows) -> list[Table]:
    return [
        Table(f"GK-20: what semantic order gains, {load}, {group}", _compare_waits(rows.where(group=group, load=load)))
        for group, load in product(rows.values("group"), LOADS)
    ]


def _compare_waits(rows: ResultRows) -> list[list[str]]:
    """Return the cells that compare GK with RST, for each number of processes and share of dependent sends."""
    table = [["n", "share", "buffered gk", "rst", "wait ms gk", "rst", "false waits gk", "rst", "wait gk/rst"]]
    for n, share in product(rows.values("processes"), rows.values("dependence")):
        gk, rst = (rows.where(processes=n, dependence=share, algorithm=name) for name in ("gk", "rst"))
        if len(gk) and len(rst):
            buffered = [_format_mean(runs, "buffered", digits=3) for runs in (gk, rst)]
            waits = [_format_mean(runs, wait_ms) for runs in (gk, rst)]
            false_waits = [_format_mean(runs, "falsely_buffered", digits=3) for runs in (gk, rst)]
            table.append([str(n), f"{share:g}", *buffered, *waits, *false_waits, _format_wait_ratio(gk, rst)])
    return table


def _ks_tables(rows: ResultRows) -> list[Table]:
    """Return tables of the size of control information relative to RST's, and one for many processes."""
    tables = []
    for load in LOADS:
        for title, fraction in (("units", units_fraction), ("bytes", statistics.bytes_fraction)):
            columns = list(product(DELAY_GROUPS, ("ks", "jang", "prs", "ses")))
            table = [["n", *(f"{name}, {group}" for group, name in columns)]]
            for n in SIZES:
                cells = [rows.where(load=load, processes=n, group=group, algorithm=name) for group, name in columns]
                table.append([str(n), *(_format_mean(cell, fraction, digits=3) for cell in cells)])
            tables.append(Table(f"Mean {title} of a copy as a fraction of RST's, {load}", table))
    return [*tables, _many_processes_table(rows.where(group="large"))]


def _many_processes_table(rows: ResultRows) -> Table:
    table = [["n", "load", "ks units", "ks bytes", "jang units", "jang bytes", "ks units / n^2", "us per delivery ks"]]
    for n, load in product(LARGE_SIZES, LOADS):
        ks, jang = (rows.where(processes=n, load=load, algorithm=name) for name in ("ks", "jang"))
        if len(ks):
            sizes = [_format_mean(runs, metric, digits=1) for runs in (ks, jang) for metric in ("units", "bytes")]
            speed = _format_mean(ks, statistics.cpu_us_per_delivery, digits=1)
            table.append([str(n), load, *sizes, _format_mean(ks, units_fraction, digits=4), speed])
    return Table("Many processes", table)


TABLE_BUILDERS: dict[str, Callable[[ResultRows], list[Table]]] = {
    "jang": _jang_tables,
    "prs": _prs_tables,
    "sa": _sa_tables,
    "gk": _gk_tables,
    "ks": _ks_tables,
}


def claim_groups(study: str, rows: ResultRows) -> dict[str, ResultRows]:
    """Return the sets of rows on which to evaluate the claims about Jang's Figures 2 and 3. Study jang has one per
    group, the base first. Study prs has one per PRS variant, combined with the rows of RST and Jang."""
    groups = rows.values("group") if len(rows) else []
    if study == "jang":
        return {group: rows.where(group=group) for group in ("base", *VARIATIONS) if group in groups}
    if study == "prs":
        base = rows.where(group="base").rows
        return {group: ResultRows([*rows.where(group=group).rows, *base]) for group in groups if group != "base"}
    return {}
