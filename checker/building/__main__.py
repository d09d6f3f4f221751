"""`python -m precede.checker.building` recompiles the packaged kernels whose sources have changed.

It runs the sample jobs of `workloads` with the target settings of `packaged.PROCESSOR`, and writes the kernels that
they use beside their sources. `--check` writes nothing, and exits with 1 if a kernel is out of date.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from ..engine.ahead import compile_ahead
from ..engine.native import Kernel
from ..engine.packaged import FILE, PROCESSOR, Packaged, as_text, packaged, write
from .occasions import run_all

ROOT = Path(__file__).parents[1]
AGAIN = "the packaged kernels are out of date; rebuild them: python -m precede.checker.building"


def used(occasion: int) -> dict[str, tuple[Path, Packaged]]:
    """Return the package's kernels that this process has used so far, by name, each with its source folder."""
    found = {}
    modules = [module for name, module in sorted(sys.modules.items()) if name.startswith("precede.checker.")]
    for kernel in {value for module in modules for value in vars(module).values() if isinstance(value, Kernel)}:
        folder = Path(kernel.function.__code__.co_filename).parent
        for kinds, entry in kernel.entries.items():
            found[entry.kept.name] = folder, Packaged(entry.kept, as_text(kinds), occasion)
    return found


def needed() -> dict[Path, dict[str, Packaged]]:
    """Run the build workloads, compiling any outdated kernel, and return the kernels used, by folder and name."""
    found: dict[str, tuple[Path, Packaged]] = {}
    run_all(lambda occasion: found.update({name: new for name, new in used(occasion).items() if name not in found}))
    folders: dict[Path, dict[str, Packaged]] = {file.parent: {} for file in ROOT.rglob(FILE)}
    for name, (folder, kernel) in found.items():
        folders.setdefault(folder, {})[name] = kernel
    return folders


def main(arguments: list[str]) -> int:
    """Build or check the kernels. Restart in a subprocess first, unless the `PROCESSOR` variables are already set."""
    if os.environ | PROCESSOR != dict(os.environ):
        return subprocess.call(
            [sys.executable, "-m", "precede.checker.building", *arguments], env=os.environ | PROCESSOR
        )
    if arguments not in ([], ["--check"]):
        print("usage: python -m precede.checker.building [--check]", file=sys.stderr)
        return 2
    if not arguments:
        compile_ahead([each for file in ROOT.rglob(FILE) for each in packaged(file.parent).values()])
    folders = needed()
    if arguments:
        stale = any(set(packaged(folder)) != set(kernels) for folder, kernels in folders.items())
        print(AGAIN if stale else "the kernels of the package are current")
        return int(stale)
    for folder, kernels in sorted(folders.items()):
        write(folder, kernels.values())
        size = (folder / FILE).stat().st_size
        print(f"{len(kernels):4} kernels, {size:9,} bytes: {(folder / FILE).relative_to(ROOT)}")
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
