"""Builds the command line that starts TLC, the model checker for TLA+, which is a Java program."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

MEGABYTE = 2**20
COVERAGE_OPTIONS = ("-coverage", "1")
"""The options for a coverage report each minute, and one at the end."""


class Simulation(NamedTuple):
    """Options for TLC's random simulation: the number of walks, their maximum length, and the seed."""

    walks: int
    depth: int = 100
    seed: int = 0


def simulation_options(simulate: Simulation) -> list[str]:
    """Return TLC's command-line options for random walks."""
    return ["-simulate", f"num={simulate.walks}", "-depth", str(simulate.depth), "-seed", str(simulate.seed)]


def build_tlc_command(
    java: str,
    jar: Path,
    folder: Path,
    module: str,
    workers: int,
    memory: int | None,
    dump: bool,
    options: Sequence[str] = (),
    *,
    checks_deadlock: bool = False,
    java_options: Sequence[str] = (),
    more_jars: Sequence[Path] = (),
) -> list[str]:
    """Return the command that checks `module`.tla with the TLC in `jar`. Run it in `folder`.

    `workers` is the number of TLC's threads, and `memory` limits Java's heap, in bytes. With `dump`, TLC writes all
    states to states.dump. `options` are further arguments of TLC, and `more_jars` hold libraries of TLA+ modules.

    The locale is English, so that numbers can be parsed. Temporary files go into `folder`, so that concurrent runs do
    not collide. There are no checkpoints, and by default no check for deadlock, since every bounded run ends.
    """
    heap = [] if memory is None else [f"-Xmx{max(16, memory // MEGABYTE)}m"]
    properties = ["-Duser.language=en", "-Duser.country=US", f"-Djava.io.tmpdir={folder}"]
    jvm = [java, *heap, "-XX:+UseParallelGC", *properties, *java_options]
    jvm += ["-cp", os.pathsep.join(map(str, (jar, *more_jars)))]
    tlc = [
        "tlc2.TLC",
        "-tool",
        *(() if checks_deadlock else ("-deadlock",)),  # this flag switches the check off
        "-checkpoint",
        "0",
        "-workers",
        str(workers),
    ]
    return [*jvm, *tlc, *(("-dump", "states.dump") if dump else ()), *options, f"{module}.tla"]
