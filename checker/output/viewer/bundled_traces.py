"""The counterexample traces shipped with precede, as gallery exhibits captioned from the registry of verdicts."""

from __future__ import annotations

from importlib import resources
from pathlib import Path

from precede.checker.core.trace import read_trace
from precede.checker.papers.loader import load_registry
from precede.checker.papers.rows import RegistryRow
from .gallery import Exhibit

FOLDERS = (("precede.proofs", "refutations"), ("precede.checker.papers", "counterexamples"))
FEATURED = {
    "BSS-5b": "Checking only the sender's counter lets an answer overtake its question",
    "RST-1b": "The receiver of a multicast must count the other copies too",
    "X-7b-rst": "A multicast cannot be replaced by several unicasts",
    "X-6b-ks": "A process that blocks on a waiting message waits for ever",
    "BSS-2b": "A vector clock that also ticks at deliveries counts a message that nobody sent",
    "KS-2a": "With one wrong index in RCV(4), the log keeps information that is not needed",
    "C-KS-V2": "Merging a message's information before its delivery breaks the order",
    "GK-2a-unordered": "Without FIFO channels, a count does not tell which messages were delivered",
    "X-10b-ks": "A process that restarts with its counters at 0 breaks the order",
    "X-9a-sa": "Extra messages keep the matrix small, and can delay a delivery",
}
"""The runs that the gallery shows first, with their headlines."""


def bundled_exhibits() -> list[Exhibit]:
    """Return an exhibit for each shipped trace, the featured ones first."""
    files = {file.stem: file for file in bundled_trace_files()}
    return [_make_exhibit(name, files[name]) for name in dict.fromkeys([*FEATURED, *files]) if name in files]


def _make_exhibit(name: str, file: Path) -> Exhibit:
    row = find_registry_row(name)
    shows, why, about = (_caption(row), row.why, row.about) if row else ("", "", "")
    return Exhibit(name, read_trace(file), shows, why, f"{name}.html", FEATURED.get(name, ""), about)


def _caption(row: RegistryRow) -> str:
    """Return the caption of a row's run. If the row is not refuted, the run changes one of its assumptions."""
    if row.verdict != "refuted":
        return f"Fails only under another assumption or reading: {row.statement}"
    said = f"{row.question} An answer that fails: {row.statement}" if row.question else f"Refuted: {row.statement}"
    return f"{said} ({row.sense})" if row.sense else said


def bundled_trace_files() -> list[Path]:
    """Return the shipped trace files, sorted by name. If two have the same name, the first folder wins."""
    found: dict[str, Path] = {}
    for package, folder in FOLDERS:
        for file in Path(str(resources.files(package).joinpath(folder))).glob("*.json"):
            found.setdefault(file.stem, file)
    return [found[name] for name in sorted(found)]


def find_registry_row(name: str) -> RegistryRow | None:
    """Return the registry row for a trace name: the one with the longest id that equals the name, or that begins or
    ends it (RST-1b for "C-B-1-RST-1b")."""
    fitting = [
        row for row in load_registry() if name == row.id or name.startswith(f"{row.id}-") or name.endswith(f"-{row.id}")
    ]
    return max(fitting, key=lambda row: len(row.id), default=None)
