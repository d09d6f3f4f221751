"""`python -m precede.checker.cli.build_kernels` recompiles the packaged kernels whose sources have changed.

It runs the sample jobs of `workloads` with the target settings of `prebuilt.GENERIC_CPU`, and writes the kernels that
they use beside their sources. `--check` writes nothing, and exits with 1 if a kernel is out of date.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from precede.checker.support.native.parallel_compiler import compile_ahead
from precede.checker.support.native.prebuilt import (
    GENERIC_CPU,
    KERNELS_FILE,
    PrebuiltKernel,
    read_prebuilt,
    serialize_types,
    write_prebuilt,
)
from precede.checker.support.native.runtime import Kernel
from .workloads import run_workloads

ROOT = Path(__file__).parents[2]
STALE_MESSAGE = "the packaged kernels are out of date; rebuild them: python -m precede.checker.cli.build_kernels"


def collect_used_kernels(workload: int) -> dict[str, tuple[Path, PrebuiltKernel]]:
    """Return the package's kernels that this process has used so far, by name, each with its source folder."""
    found = {}
    modules = [module for name, module in sorted(sys.modules.items()) if name.startswith("precede.checker.")]
    for kernel in {value for module in modules for value in vars(module).values() if isinstance(value, Kernel)}:
        folder = Path(kernel.function.__code__.co_filename).parent
        for signature, entry in kernel.entries.items():
            found[entry.compiled.name] = folder, PrebuiltKernel(entry.compiled, serialize_types(signature), workload)
    return found


def collect_needed_kernels() -> dict[Path, dict[str, PrebuiltKernel]]:
    """Run the build workloads, compiling any outdated kernel, and return the kernels used, by folder and name."""
    found: dict[str, tuple[Path, PrebuiltKernel]] = {}

    def record_new_kernels(workload: int) -> None:
        for name, kernel in collect_used_kernels(workload).items():
            found.setdefault(name, kernel)

    run_workloads(record_new_kernels)
    folders: dict[Path, dict[str, PrebuiltKernel]] = {file.parent: {} for file in ROOT.rglob(KERNELS_FILE)}
    for name, (folder, kernel) in found.items():
        folders.setdefault(folder, {})[name] = kernel
    return folders


def main(arguments: list[str]) -> int:
    """Build or check the kernels. Restart in a subprocess first, unless the `GENERIC_CPU` variables are already set."""
    if os.environ | GENERIC_CPU != dict(os.environ):
        command = [sys.executable, "-m", "precede.checker.cli.build_kernels", *arguments]
        return subprocess.call(command, env=os.environ | GENERIC_CPU)
    if arguments not in ([], ["--check"]):
        print("usage: python -m precede.checker.cli.build_kernels [--check]", file=sys.stderr)
        return 2
    if not arguments:
        compile_ahead([each for file in ROOT.rglob(KERNELS_FILE) for each in read_prebuilt(file.parent).values()])
    folders = collect_needed_kernels()
    if arguments:
        stale = any(set(read_prebuilt(folder)) != set(kernels) for folder, kernels in folders.items())
        print(STALE_MESSAGE if stale else "the kernels of the package are current")
        return int(stale)
    for folder, kernels in sorted(folders.items()):
        write_prebuilt(folder, kernels.values())
        size = (folder / KERNELS_FILE).stat().st_size
        print(f"{len(kernels):4} kernels, {size:9,} bytes: {(folder / KERNELS_FILE).relative_to(ROOT)}")
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
