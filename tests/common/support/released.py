"""Access to the files in tests/released/, where each release has its output folders in one archive."""

import shutil
from pathlib import Path

RELEASED = Path(__file__).parents[2] / "released"
ARCHIVE = "folders.zip"


def unpack_folders(release: str, target: Path) -> Path:
    """Unpack the output folders of a release, such as `explore/` and `study/`, into `target`, and return `target`."""
    shutil.unpack_archive(RELEASED / release / ARCHIVE, target)
    return target


def copy_samples(release: str, target: Path) -> Path:
    """Copy all files of a release to the new folder `target`, with its output folders unpacked, and return `target`."""
    shutil.copytree(RELEASED / release, target, ignore=shutil.ignore_patterns(ARCHIVE))
    return unpack_folders(release, target)
