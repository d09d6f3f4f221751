"""Define the plots of each study: build their panels and lines from the finished points. `plotting` renders them.

Most plots show the control information of a copy against the number n of processes. `where` selects rows by column.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from itertools import product

from precede.checker.spark.storage import StoragePath, require_own_files
from precede.checker.support.output_kinds import PLOT, PLOTTED_VALUES
from ..outcome import HEADERS_NOTE
from . import statistics
from .plotting import SENDER_BYTES_NOTE, Line, Panel, Plot, write_plot
from .points import SUBTRACTING_PRS
from .statistics import Estimate, Metric, NothingMeasured, ResultRows, bytes_fraction, bytes_with_signals
from .studies import DELAY_GROUPS, LOADS, PRS_VARIANTS, SA_THRESHOLD_NAMES, sa_thresholds


def draw_figures(
    study: str, rows: ResultRows, out: StoragePath, missing: Mapping[str, int] | None = None
) -> list[StoragePath]:
    """Write every plot of a study into `out` as SVG, PNG and CSV, and return the paths. Raises EnvironmentProblem.

    Only the groups present in `rows` are plotted. `missing` counts each group's unfinished points, which the plots of
    that group mention.
    """
    written = []
    missing = missing or {}
    plots = list(PLOT_BUILDERS[study](rows))
    for name in (plot.name for plot in plots):
        require_own_files(out, {f"{name}.svg": PLOT, f"{name}.png": PLOT, f"{name}.csv": PLOTTED_VALUES})
    for plot in plots:
        panels = [panel for panel in plot.panels if _has_points(panel)]
        if panels:
            plotted, unfinished = rows, sum(missing.values())
            if plot.group is not None:
                plotted, unfinished = rows.where(group=plot.group), missing.get(plot.group, 0)
            written += write_plot(plot._replace(panels=panels), plotted, unfinished, out)
    return written


def _has_points(panel: Panel) -> bool:
    return any(line.points for line in panel.lines)


def _line(rows: ResultRows, column: str, metric: Metric, name: str) -> Line:
    return Line(name, _estimate_points({x: rows.where(**{column: x}) for x in rows.values(column)}, metric))


def _estimate_points(rows_by_x: Mapping[float, ResultRows], metric: Metric) -> list[tuple[float, Estimate]]:
    """Return (x, mean of `metric`) for each x at which the metric was measured."""
    found = []
    for x, rows in rows_by_x.items():
        with suppress(NothingMeasured):
            found.append((float(x), rows.mean(metric)))
    return found


PROCESSES_LABEL = "processes n"
WAIT_RATIO_LABEL = "wait under GK / wait under RST"
TITLES = {
    "rst": "RST", "prs": "PRS", SUBTRACTING_PRS: "PRS-2c", "jang": "Jang", "ks": "KS", "ses": "SES", "gk": "GK",
    "sa": "SA",
}  # fmt: skip
JANG_FIGURES = {
    2: ("units", "control information, dependents per copy"),
    3: ("bytes", "control information, bytes per copy"),
}
"""The metric and the label of the vertical axis, for each figure of Jang et al."""


def _suffix(group: str) -> str:
    return "-" + "".join(c if c.isalnum() else "-" for c in group)


def _jang_plots(rows: ResultRows) -> list[Plot]:
    """Reproduce Figures 2 (dependents, the paper's unit) and 3 (bytes) of Jang et al. for each group of points."""
    plots = []
    for group in rows.values("group"):
        here = rows.where(group=group)
        name = "" if group == "base" else _suffix(group)
        for number, (metric, label) in JANG_FIGURES.items():
            panels = []
            for load in LOADS:
                lines = [
                    _line(here.where(load=load, algorithm=algorithm), "processes", metric, TITLES[algorithm])
                    for algorithm in ("rst", "prs", "jang", SUBTRACTING_PRS)
                ]
                panels.append(Panel(load if group == "base" else f"{load}, {group}", PROCESSES_LABEL, label, lines))
            plots.append(Plot(f"figure-{number}{name}", panels, group, HEADERS_NOTE if metric == "bytes" else ""))
    return plots


def _prs_plots(rows: ResultRows) -> list[Plot]:
    """Plot the bytes of each variant of PRS. PRS-4b leaves out data on other destinations, so only
    multicasts differ."""
    panels = []
    for title, load, last_reading in (
        ("unicast", "unicast", "PRS-4a"),
        ("multicast", "multicast", "PRS-4a"),
        ("multicast, less on a copy (PRS-4b)", "multicast", "PRS-4b"),
    ):
        lines = []
        for *others, reading in PRS_VARIANTS:
            if reading == last_reading:
                here = rows.where(load=load, group=" ".join([*others, reading]))
                lines.append(_line(here, "processes", bytes_fraction, " ".join(others)))
        panels.append(Panel(title, PROCESSES_LABEL, "PRS's bytes / RST's", lines))
    return [Plot("prs-forms", panels, note=HEADERS_NOTE)]


def _sa_plots(rows: ResultRows) -> list[Plot]:
    return [plot for group in rows.values("group") for plot in _sa_group_plots(group, rows.where(group=group))]


def _sa_group_plots(group: str, rows: ResultRows) -> list[Plot]:
    """Plot SA's extra messages, bytes and waits for one mean delay, with a line for each limit K."""

    def lines(metric: Metric) -> list[Line]:
        found, sa, sizes = [], rows.where(algorithm="sa"), rows.values("processes")
        for name in SA_THRESHOLD_NAMES:
            by_size = {n: sa.where(processes=n, thresholds=list(sa_thresholds(n)[name])) for n in sizes}
            found.append(Line(f"SA, K = {name}", _estimate_points(by_size, metric)))
        return found

    def plot(name: str, label: str, drawn: list[Line], note: str = "") -> Plot:
        return Plot(name + _suffix(group), [Panel(f"unicast, {group}", PROCESSES_LABEL, label, drawn)], group, note)

    others = [_line(rows.where(algorithm=a), "processes", bytes_with_signals, TITLES[a]) for a in ("ks", "jang", "rst")]
    bytes_note = f"{HEADERS_NOTE} Each extra message needs one. {SENDER_BYTES_NOTE}"
    return [
        plot("sa-extra-messages", "extra messages per send", lines("signals_per_send")),
        plot("sa-bytes", "control bytes per send, extras included", lines(bytes_with_signals) + others, bytes_note),
        plot("sa-lost-time", "wait for extra messages only, ms per copy", lines(statistics.false_wait_ms)),
    ]


def _gk_plots(rows: ResultRows) -> list[Plot]:
    """Plot the waits under semantic order (GK) and causal order (RST) against the share of dependent sends."""
    plots = []
    share = "share of sends that depend on an event"
    kinds: Sequence[tuple[str, str, Metric]] = (
        ("buffered", "copies that wait, as a share of all", "buffered"),
        ("wait", "wait, ms per copy", statistics.wait_ms),
        ("false-waits", "copies that wait falsely, as a share of all", "falsely_buffered"),
    )
    for group in rows.values("group"):
        for name, label, metric in kinds:
            panels = []
            for load in LOADS:
                here = rows.where(group=group, load=load)
                lines = [
                    _line(here.where(algorithm=a, processes=n), "dependence", metric, f"{TITLES[a]}, n = {n}")
                    for n, a in product((5, 10, 30), ("gk", "rst"))
                ]
                panels.append(Panel(f"{load}, {group}", share, label, lines))
            plots.append(Plot(f"gk-{name}{_suffix(group)}", panels, group))
        ratios = [_wait_ratio_line(rows.where(group=group, load=load, processes=30), load) for load in LOADS]
        panel = Panel(f"n = 30, {group}", share, WAIT_RATIO_LABEL, ratios)
        plots.append(Plot(f"gk-wait-of-rst{_suffix(group)}", [panel], group))
    return plots


def _wait_ratio_line(rows: ResultRows, name: str) -> Line:
    """Return GK's wait divided by RST's. The waits themselves vary so much with the seed that their bars overlap."""
    line = Line(name, [])
    for share in rows.values("dependence"):
        gk, rst = (rows.where(dependence=share, algorithm=algorithm) for algorithm in ("gk", "rst"))
        with suppress(NothingMeasured):
            line.points.append((share, statistics.estimate_wait_ratio(gk, rst)))
    return line


def _ks_plots(rows: ResultRows) -> list[Plot]:
    """Plot the sizes of KS and Jang as fractions of RST's, with a line for each mean delay."""
    plots = []
    kinds: Sequence[tuple[str, str, Metric]] = (
        ("units", "units per copy / n² (RST = 1)", statistics.units_fraction),
        ("bytes", "bytes per copy / 4n² (RST = 1)", bytes_fraction),
    )
    for name, label, metric in kinds:
        panels = []
        for load in LOADS:
            lines = [
                _line(rows.where(group=group, load=load, algorithm=a), "processes", metric, f"{TITLES[a]}, {group}")
                for a, group in product(("ks", "jang"), DELAY_GROUPS)
            ]
            panels.append(Panel(load, PROCESSES_LABEL, label, lines))
        note = f"{HEADERS_NOTE} {SENDER_BYTES_NOTE}" if name == "bytes" else ""
        plots.append(Plot(f"ks-{name}-of-rst", panels, note=note))
    return plots


PLOT_BUILDERS: dict[str, Callable[[ResultRows], list[Plot]]] = {
    "jang": _jang_plots,
    "prs": _prs_plots,
    "sa": _sa_plots,
    "gk": _gk_plots,
    "ks": _ks_plots,
}
