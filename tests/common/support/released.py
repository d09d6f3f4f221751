"""Access to the files in tests/released/, where each release has its output folders in one archive."""

import shutil
from pathlib import Path

RELEASED = Path(__file__).parents[2] / "released"
INPUTS = RELEASED / "inputs"
"""The models, programs and logs from which the releases made their samples."""
ARCHIVE = "folders.zip"


def unpack_folders(release: str, target: Path) -> Path:
    """Unpack the output folders of a release, such as `explore/` and `study/`, into `target`, and return `target`."""
    shutil.unpack_archive(RELEASED / release / ARCHIVE, target)
    return target


def copy_samples(release: str, target: Path) -> Path:
    """Copy the inputs and the files of a release, with its folders unpacked, to the new folder `target`; return it."""
    shutil.copytree(RELEASED / release, target, ignore=shutil.ignore_patterns(ARCHIVE))
    shutil.copytree(INPUTS, target, dirs_exist_ok=True)
    return unpack_folders(release, target)
