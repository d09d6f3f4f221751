"""The output folder of a study, which stores its settings for resuming, evaluating and plotting it later."""

import json
from collections import Counter
from dataclasses import replace

from precede.checker.spark.replacement import NEXT_FOLDER
from precede.checker.spark.storage import StoragePath, read_bytes, remove, require_own_files, write_text
from precede.checker.support import output_kinds
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.formats.study import STUDY
from precede.checker.support.version import TOOL
from .points import Point
from .statistics import ResultRows
from .studies import BASE_GROUP, StudySettings
from .tables import finished_keys, read_points

SETTINGS_FILE = "study.json"
MAX_SETTINGS_BYTES = 1 << 20


def choose_working_folder(out: StoragePath) -> StoragePath:
    """Return `out`, or if another version of precede wrote it, the folder for the study that will replace that one."""
    require_own_files(out, {SETTINGS_FILE: output_kinds.STUDY})
    if not _is_of_other_version(out):
        return out
    if _is_of_other_version(out / NEXT_FOLDER):
        remove(out / NEXT_FOLDER)
    return out / NEXT_FOLDER


def _is_of_other_version(folder: StoragePath) -> bool:
    if not (folder / SETTINGS_FILE).is_file():
        return False
    load_settings(folder)  # raises for a damaged file
    return bool(json.loads(read_bytes(folder / SETTINGS_FILE, "study", MAX_SETTINGS_BYTES)).get("tool") != TOOL)


def open_study(out: StoragePath, settings: StudySettings, working: StoragePath | None = None) -> list[Point]:
    """Save the settings in `out`, and return the study's points. An existing folder is resumed if it holds the same
    study and `settings` has at least as many seeds. The saved `base_only` is true only if it is requested and no point
    outside the base group is finished. A study that was begun without PRS-2c is resumed without it.

    With another `working` folder, the settings are saved there, and the points include all that `out` has finished.
    """
    working = working or out
    if out.exists() and not out.is_dir():
        raise UsageError(f"--out {out}: not a folder")
    saved = settings
    if (out / SETTINGS_FILE).exists():
        before = load_settings(out)
        if (before.study, before.scale) != (settings.study, settings.scale) or before.seeds > settings.seeds:
            raise UsageError(
                f"--out {out} holds study {before.study}, scale {before.scale:g}, {before.seeds} seeds; it can only be "
                "resumed as that, or with more seeds"
            )
        saved = settings = replace(settings, subtracting_prs=before.subtracting_prs)
        with_variations = replace(settings, base_only=False)
        variation_keys = {point.key for point in with_variations.points() if point.group != BASE_GROUP}
        if variation_keys & finished_keys(out):
            saved = with_variations
    elif out.exists() and any(out.iterdir()):
        raise UsageError(f"--out {out}: not empty, and not a study")
    points = settings.points()
    if working != out:
        keys = finished_keys(out) | {point.key for point in points}
        points = [point for point in saved.points() if point.key in keys]
    try:
        working.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise EnvironmentProblem(f"{out}: cannot be written: {error.strerror}") from None
    sizes = {"scale": saved.scale, "seeds": saved.seeds, "points": len(saved.points())}
    parts = {"base_only": saved.base_only, "subtracting_prs": saved.subtracting_prs}
    document = STUDY.document(study=saved.study, **sizes, **parts)
    write_text(working / SETTINGS_FILE, json.dumps(document, indent=2) + "\n")
    return points


def load_settings(out: StoragePath) -> StudySettings:
    """Read the settings of the study in `out`. Raises EnvironmentProblem if there is none."""
    data = read_bytes(out / SETTINGS_FILE, "study", MAX_SETTINGS_BYTES)
    try:
        found = json.loads(data)
        if (found["format"], found["version"]) != (STUDY.name, STUDY.version):
            raise ValueError("another format or version")
        base_only = found.get("base_only", False) is True
        subtracting_prs = found.get("subtracting_prs", found["study"] != "jang") is True
        scale, seeds = float(found["scale"]), int(found["seeds"])
        return StudySettings(str(found["study"]), scale, seeds, base_only, subtracting_prs)
    except (ValueError, KeyError, TypeError, RecursionError, UsageError) as error:
        raise EnvironmentProblem(f"{out / SETTINGS_FILE}: not the settings of a study: {error}") from None


def load_rows(out: StoragePath, base_only: bool = False) -> tuple[StudySettings, ResultRows, int]:
    """Return the settings, the rows of the finished points, and the number of unfinished points. `base_only` restricts
    them to the base group."""
    settings = load_settings(out)
    settings = replace(settings, base_only=settings.base_only or base_only)
    points = settings.points()
    rows = read_points(out, [point.key for point in points])
    return settings, ResultRows(rows), len(points) - len(rows)


def count_missing_points(settings: StudySettings, rows: ResultRows) -> dict[str, int]:
    """Count, for each group, the points that have no row."""
    done = {row["key"] for row in rows.rows}
    return dict(Counter(point.group for point in settings.points() if point.key not in done))
