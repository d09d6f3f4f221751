"""The output folder of a study, which stores its settings for resuming, evaluating and plotting it later."""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import replace
from typing import Any

from ...errors import EnvironmentProblem, UsageError
from ...formats.study import STUDY
from ..places import Place, read_bytes, write_text
from .points import Point
from .statistics import Rows
from .studies import BASE, Settings
from .tables import finished, read_points

NAME = "study.json"
LARGEST = 1 << 20


def open_study(out: Place, settings: Settings) -> list[Point]:
    """Save the settings in `out`, and return the study's points. An existing folder is resumed if it holds the same
    study and `settings` has at least as many seeds. The saved `base_only` is true only if it is requested and no point
    outside the base group is finished."""
    if out.exists() and not out.is_dir():
        raise UsageError(f"--out {out}: not a folder")
    kept = settings
    if (out / NAME).exists():
        before = load_settings(out)
        if (before.study, before.scale) != (settings.study, settings.scale) or before.seeds > settings.seeds:
            raise UsageError(
                f"--out {out} holds study {before.study}, scale {before.scale:g}, {before.seeds} seeds; it can only be "
                "resumed as that, or with more seeds"
            )
        others = {point.key for point in replace(settings, base_only=False).points() if point.group != BASE}
        kept = replace(settings, base_only=settings.base_only and not others & finished(out))
    elif out.exists() and any(out.iterdir()):
        raise UsageError(f"--out {out}: not empty, and not a study")
    points = settings.points()
    try:
        out.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise EnvironmentProblem(f"{out}: cannot be written: {error.strerror}") from None
    write_text(out / NAME, json.dumps(_document(kept), indent=2) + "\n")
    return points


def _document(settings: Settings) -> dict[str, Any]:
    return STUDY.document(
        study=settings.study,
        scale=settings.scale,
        seeds=settings.seeds,
        points=len(settings.points()),
        base_only=settings.base_only,
    )


def load_settings(out: Place) -> Settings:
    """Read the settings of the study in `out`. Raises EnvironmentProblem if there is none."""
    data = read_bytes(out / NAME, "study", LARGEST)
    try:
        found = json.loads(data)
        if (found["format"], found["version"]) != (STUDY.name, STUDY.version):
            raise ValueError("another format or version")
        base_only = found.get("base_only", False) is True
        return Settings(str(found["study"]), float(found["scale"]), int(found["seeds"]), base_only)
    except (ValueError, KeyError, TypeError, RecursionError, UsageError) as error:
        raise EnvironmentProblem(f"{out / NAME}: not the settings of a study: {error}") from None


def load_rows(out: Place, base_only: bool = False) -> tuple[Settings, Rows, int]:
    """Return the settings, the rows of the finished points, and the number of unfinished points. `base_only` restricts
    them to the base group."""
    settings = load_settings(out)
    settings = replace(settings, base_only=settings.base_only or base_only)
    points = settings.points()
    rows = read_points(out, [point.key for point in points])
    return settings, Rows(rows), len(points) - len(rows)


def missing_points(settings: Settings, rows: Rows) -> dict[str, int]:
    """Count, for each group, the points that have no row."""
    there = {row["key"] for row in rows.rows}
    return dict(Counter(point.group for point in settings.points() if point.key not in there))
