"""The build backend: setuptools, with one addition that lets type checkers find an editable install.

The packages of `precede` lie in several top-level folders, so setuptools installs an import hook, which mypy does not
run. The editable wheel therefore also puts a folder on the path that holds `precede-stubs`: links to the same sources,
under a name that type checkers read (PEP 561) and Python cannot import. It also links them as `build/tree/precede`,
which is not on the path: there mypy, pyright and import-linter check the sources under their installed names.
"""

import sys

# pip reads `requires-python` only after it has run this file, which every Python 3.6 or newer must be able to parse.
if sys.version_info < (3, 15):
    sys.exit(
        f"precede needs Python 3.15 or newer, and this is Python {sys.version.split()[0]}: "
        "docs/troubleshooting.md says how to get one"
    )

import hashlib
import shutil
import tomllib
import zipfile
from base64 import urlsafe_b64encode
from pathlib import Path

from setuptools import build_meta
from setuptools.build_meta import *  # noqa: F403

ROOT = Path(__file__).resolve().parents[1]


def build_editable(wheel_directory: str, config_settings: dict | None = None, metadata_directory: str | None = None):
    """Build the editable wheel and return its name. On a system without symbolic links it has no types."""
    name = build_meta.build_editable(wheel_directory, config_settings, metadata_directory)
    try:
        folder = _link_sources()
    except OSError:
        return name
    _add_to_wheel(Path(wheel_directory, name), "precede-types.pth", f"{folder}\n".encode())
    return name


def _link_sources() -> Path:
    folders = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]["setuptools"]["package-dir"]
    entrance = ROOT / folders.pop("precede")
    stubs, tree = ROOT / "build" / "types" / "precede-stubs", ROOT / "build" / "tree" / "precede"
    for target in (stubs, tree):
        shutil.rmtree(target, ignore_errors=True)
        target.mkdir(parents=True)
        for package, folder in folders.items():
            (target / package.removeprefix("precede.")).symlink_to(ROOT / folder, target_is_directory=True)
    for name in ("__init__", "runtime", "scripting"):
        (stubs / f"{name}.pyi").symlink_to(entrance / f"{name}.py")
    for module in entrance.glob("*.py"):
        (tree / module.name).symlink_to(module)
    return stubs.parent


def _add_to_wheel(wheel: Path, name: str, content: bytes) -> None:
    with zipfile.ZipFile(wheel) as archive:
        files = {entry: archive.read(entry) for entry in archive.infolist()}
    digest = urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    with zipfile.ZipFile(wheel, "w") as archive:
        archive.writestr(name, content)
        for entry, data in files.items():
            is_record = entry.filename.endswith(".dist-info/RECORD")
            archive.writestr(entry, f"{name},sha256={digest},{len(content)}\n".encode() + data if is_record else data)
