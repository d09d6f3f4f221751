"""`python -m precede.checker.cli.build_kernels` recompiles the packaged kernels whose sources have changed.

It runs the sample jobs of `workloads` with the target settings of `prebuilt.GENERIC_CPU`, and writes the kernels that
they ran beside their sources. `--check` writes nothing, and exits with 1 unless the package holds exactly the code that
the jobs ran. So no machine code is shipped that was never run, and none for another platform.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from precede.checker.support.native.prebuilt import (
    GENERIC_CPU,
    KERNELS_FILE,
    PrebuiltKernel,
    is_supported_platform,
    read_prebuilt,
    serialize_types,
    write_prebuilt,
)
from precede.checker.support.native.runtime import Kernel
from .workloads import run_workloads

ROOT = Path(__file__).parents[2]
SETTINGS = GENERIC_CPU | {"PRECEDE_PREBUILT": "1", "PRECEDE_BOUNDS_CHECKS": "0"}
STALE_MESSAGE = "the packaged kernels are out of date; rebuild them: python -m precede.checker.cli.build_kernels"


def collect_used_kernels(workload: int) -> dict[str, tuple[Path, PrebuiltKernel]]:
    """Return the package's kernels that have run since the last call, by name, each with its source folder."""
    found = {}
    modules = [module for name, module in sorted(sys.modules.items()) if name.startswith("precede.checker.")]
    for kernel in {value for module in modules for value in vars(module).values() if isinstance(value, Kernel)}:
        folder = Path(kernel.function.__code__.co_filename).parent
        for signature, entry in kernel.entries.items():
            if entry.was_run:
                listed = PrebuiltKernel(entry.compiled, serialize_types(signature), 1 << workload)
                found[entry.compiled.name], entry.was_run = (folder, listed), False
    return found


def collect_needed_kernels() -> dict[Path, dict[str, PrebuiltKernel]]:
    """Run the build workloads, compiling any outdated kernel, and return the kernels that ran, by folder and name."""
    folders: dict[Path, dict[str, PrebuiltKernel]] = {file.parent: {} for file in ROOT.rglob(KERNELS_FILE)}

    def record_kernels(workload: int) -> None:
        for name, (folder, kernel) in collect_used_kernels(workload).items():
            known = folders.setdefault(folder, {}).get(name, kernel)
            folders[folder][name] = kernel._replace(workloads=kernel.workloads | known.workloads)

    run_workloads(record_kernels)
    return folders


def is_current(root: Path, needed: dict[Path, dict[str, PrebuiltKernel]]) -> bool:
    """Return whether the kernels files below `root` hold the code of the needed kernels, and no other code."""
    if set(root.rglob("*.kernels")) != {folder / KERNELS_FILE for folder in needed}:
        return False
    return all(
        set(read_prebuilt(folder)) == set(kernels)
        and (folder / KERNELS_FILE).read_bytes().partition(b"\n")[2]
        == b"".join(kernels[name].compiled.code for name in sorted(kernels))
        for folder, kernels in needed.items()
    )


def main(arguments: list[str]) -> int:
    """Build or check the kernels. Restart in a subprocess first, unless the environment already has the `SETTINGS`."""
    if arguments not in ([], ["--check"]):
        print("usage: python -m precede.checker.cli.build_kernels [--check]", file=sys.stderr)
        return 2
    if not is_supported_platform():
        print("the packaged kernels are for x86-64 Linux, and only there can they be run and built", file=sys.stderr)
        return 2
    if os.environ | SETTINGS != dict(os.environ):
        command = [sys.executable, "-m", "precede.checker.cli.build_kernels", *arguments]
        return subprocess.call(command, env=os.environ | SETTINGS)
    folders = collect_needed_kernels()
    if arguments:
        stale = not is_current(ROOT, folders)
        print(STALE_MESSAGE if stale else "the kernels of the package are current")
        return int(stale)
    for folder, kernels in sorted(folders.items()):
        write_prebuilt(folder, kernels.values())
        size = (folder / KERNELS_FILE).stat().st_size
        print(f"{len(kernels):4} kernels, {size:9,} bytes: {(folder / KERNELS_FILE).relative_to(ROOT)}")
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
