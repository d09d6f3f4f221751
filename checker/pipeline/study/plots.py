"""Define the plots of each study: build their panels and lines from the finished points. `plotting` renders them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from ..places import Place
from .derived import bytes_fraction, bytes_with_extras, milliseconds_lost, milliseconds_waited, units_fraction
from .picturing import Drawing, Line, Panel, write_drawing
from .statistics import Estimate, Figure, NothingMeasured, Rows
from .studies import FORMS, LOADS, RATIOS, thresholds_of


def draw_figures(study: str, rows: Rows, out: Place, missing: Mapping[str, int] | None = None) -> list[Place]:
    """Write every plot of a study into `out` as SVG, PNG and CSV, and return the paths. Raises EnvironmentProblem.

    Only the groups present in `rows` are plotted. `missing` counts each group's unfinished points, which the plots of
    that group mention.
    """
    written = []
    missing = missing or {}
    for drawing in FIGURES[study](rows):
        panels = [p for p in drawing.panels if any(line.points for line in p.lines)]
        if panels:
            here, left = rows, sum(missing.values())
            if drawing.group is not None:
                here, left = rows.where(group=drawing.group), missing.get(drawing.group, 0)
            written += write_drawing(drawing._replace(panels=panels), here, left, out)
    return written


def _over(rows: Rows, column: str, figure: Figure, name: str) -> Line:
    """Return a line that plots `metric` against the values of `column`."""
    return Line(name, _points([(float(v), rows.where(**{column: v})) for v in rows.values(column)], figure))


def _points(places: Sequence[tuple[float, Rows]], figure: Figure) -> list[tuple[float, Estimate]]:
    """Return (x, mean of `metric`) for each x at which the metric was measured."""
    found = []
    for x, rows in places:
        try:
            found.append((x, rows.mean(figure)))
        except NothingMeasured:
            continue
    return found


N = "processes n"
TITLES = {"rst": "RST", "prs": "PRS", "jang": "Jang", "ks": "KS", "ses": "SES", "gk": "GK", "sa": "SA"}


def _jang(rows: Rows) -> list[Drawing]:
    figures = []
    for group in rows.values("group"):
        here = rows.where(group=group)
        name = "" if group == "base" else "-" + "".join(c if c.isalnum() else "-" for c in group)
        for number, figure, label in (
            (2, "units", "control information, dependents per copy"),
            (3, "bytes", "control information, bytes per copy"),
        ):
            panels = [
                Panel(f"{load}{'' if group == 'base' else ', ' + group}", N, label, [
                    _over(here.where(load=load, algorithm=a), "processes", figure, TITLES[a])
                    for a in ("rst", "prs", "jang")
                ])
                for load in LOADS
            ]  # fmt: skip
            figures.append(Drawing(f"figure-{number}{name}", panels, group))
    return figures


def _prs(rows: Rows) -> list[Drawing]:
    """Plot the PRS variants that carry all barriers. The others differ only in multicast, where they get a panel."""
    label = "PRS's bytes / RST's"
    panels = [
        Panel(title, N, label, [
            _over(rows.where(load=load, group=" ".join(form)), "processes", bytes_fraction, " ".join(form[:2]))
            for form in FORMS if form[-1] == carried
        ])
        for title, load, carried in (
            ("unicast", "unicast", "PRS-4a"), ("multicast", "multicast", "PRS-4a"),
            ("multicast, less on a copy (PRS-4b)", "multicast", "PRS-4b"),
        )
    ]  # fmt: skip
    return [Drawing("prs-forms", panels)]


def _sa(rows: Rows) -> list[Drawing]:
    return [figure for group in rows.values("group") for figure in _sa_group(group, rows.where(group=group))]


def _sa_group(group: str, rows: Rows) -> list[Drawing]:
    def lines(figure: Figure) -> list[Line]:
        names = list(thresholds_of(4))
        found: list[Line] = []
        for name in names:
            places = [
                (float(n), rows.where(algorithm="sa", processes=n, thresholds=list(thresholds_of(n)[name])))
                for n in rows.values("processes")
            ]
            found.append(Line(f"SA, K = {name}", _points([place for place in places if len(place[1])], figure)))
        return found

    others = [_over(rows.where(algorithm=a), "processes", bytes_with_extras, TITLES[a]) for a in ("ks", "jang", "rst")]
    tag = "-" + "".join(c if c.isalnum() else "-" for c in group)
    return [
        Drawing(f"sa-extra-messages{tag}", [Panel(f"unicast, {group}", N, "extra messages per send",
                                                 lines("signals_per_send"))], group),
        Drawing(f"sa-bytes{tag}", [Panel(f"unicast, {group}", N, "control bytes per send, extras included",
                                        [*lines(bytes_with_extras), *others])], group),
        Drawing(f"sa-lost-time{tag}", [Panel(f"unicast, {group}", N, "wait for extra messages only, ms per copy",
                                            lines(milliseconds_lost))], group),
    ]  # fmt: skip


def _gk(rows: Rows) -> list[Drawing]:
    figures = []
    share = "share of sends that depend on an event"
    kinds: Sequence[tuple[str, str, Figure]] = (
        ("buffered", "copies that wait, as a share of all", "buffered"),
        ("wait", "wait, ms per copy", milliseconds_waited),
        ("false-waits", "copies that wait falsely, as a share of all", "falsely_buffered"),
    )
    for group in rows.values("group"):
        tag = "-" + "".join(c if c.isalnum() else "-" for c in group)
        for name, label, figure in kinds:
            panels = []
            for load in LOADS:
                here = rows.where(group=group, load=load)
                lines = [
                    _over(here.where(algorithm=a, processes=n), "dependence", figure, f"{TITLES[a]}, n = {n}")
                    for n in (5, 10, 30) for a in ("gk", "rst")
                ]  # fmt: skip
                panels.append(Panel(f"{load}, {group}", share, label, lines))
            figures.append(Drawing(f"gk-{name}{tag}", panels, group))
    return figures


def _ks(rows: Rows) -> list[Drawing]:
    figures = []
    kinds: Sequence[tuple[str, str, Figure]] = (
        ("units", "units per copy / n² (RST = 1)", units_fraction),
        ("bytes", "bytes per copy / 4n² (RST = 1)", bytes_fraction),
    )
    for name, label, figure in kinds:
        panels = [
            Panel(load, N, label, [
                _over(rows.where(group=group, load=load, algorithm=a), "processes", figure, f"{TITLES[a]}, {group}")
                for a in ("ks", "jang") for group in RATIOS
            ])
            for load in LOADS
        ]  # fmt: skip
        figures.append(Drawing(f"ks-{name}-of-rst", panels))
    return figures


FIGURES: dict[str, Callable[[Rows], list[Drawing]]] = {"jang": _jang, "prs": _prs, "sa": _sa, "gk": _gk, "ks": _ks}
