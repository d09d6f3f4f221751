"""Replace the result in an output folder only by a whole new one, which is computed in a hidden folder inside it."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from precede.checker.support.output_kinds import PLOT, PLOTTED_VALUES
from precede.checker.support.outputs import has_signature
from .storage import StoragePath, remove

NEXT_FOLDER = ".next"
RESTART_NOTE = "the unfinished work in --out was not resumed: {}"
_HASH = r"(?!20\d\d[01]\d[0-3]\d)[0-9a-f]{8}"  # but not a date, which users put into names
GENERATED_FILES = {
    "diagrams": rf".*-{_HASH}-\d+\.(svg|json)",
    "shiviz": rf".*-{_HASH}\.log",
    "figures": r"(figure-[23](-.*)?|prs-forms|ks-.*-of-rst|(gk|sa)-.*-delay-.*)\.(svg|png|csv)",
}
"""The folders in which users may save files too, each with a pattern that matches ours."""


def replace_result(folder: StoragePath, names: Sequence[str], description: str | None = None) -> None:
    """Replace the entries `names` of a folder, and its file `description`, by those in `NEXT_FOLDER`. Raises OSError.

    All old entries leave before a new one arrives, so even a killed process never mixes two tables. The last of
    `names` leaves first and arrives last; it should be the one that marks a result as present.
    """
    target: Any = folder  # mypy cannot tell that both paths of a rename are of one kind
    new = target / ".replacing"
    remove(new)
    (target / NEXT_FOLDER).replace(new)
    for name in reversed(names):
        if name in GENERATED_FILES:
            _remove_generated(target / name, GENERATED_FILES[name])
        elif (target / name).exists():
            (target / name).replace(new / f"old-{name}")
    for name in (description, *names) if description else names:
        if name in GENERATED_FILES and (target / name).exists():
            for file in list((new / name).glob("*")):
                file.replace(target / name / file.name)
        elif (new / name).exists():
            (new / name).replace(target / name)
    remove(new)


def _is_users_figure(file: StoragePath) -> bool:
    if not isinstance(file, Path) or file.parent.name != "figures" or file.stat().st_size == 0:
        return False
    has_table = has_signature(file.with_suffix(".csv"), PLOTTED_VALUES)
    return not (has_table and (file.suffix == ".csv" or has_signature(file, PLOT)))


def _remove_generated(folder: StoragePath, pattern: str) -> None:
    files: list[StoragePath] = [*folder.glob("*")]
    ours = [file for file in files if re.fullmatch(pattern, file.name) and not _is_users_figure(file)]
    for file in ours:
        remove(file)
    if not any(folder.glob("*")):
        remove(folder)
