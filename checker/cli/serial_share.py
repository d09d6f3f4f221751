"""A tool for developers: measures the part of a check's time that more cores cannot shorten (Amdahl's serial share).

    python -m precede.checker.cli.serial_share ks --processes 4 --sends 4

A check sends blocks of calls of the model to worker processes. The serial share is its time if those answered at once,
divided by its time with one worker. A first run stores the workers' replies in files, and later runs read those files
instead of asking a worker. That imitates infinitely many workers, even on a machine with two cores. This module
starts itself as the measured process, in which it patches the pool of workers. All times include start-up.
"""

from __future__ import annotations

import os
import sys
import zlib
from collections.abc import Sequence
from pathlib import Path
from statistics import median
from typing import Any

from precede.checker.support.errors import PrecedeError, UsageError
from precede.checker.support.files import temporary_folder

ROUNDS = 3
REPLIES_VARIABLE = "PRECEDE_STORED_REPLIES"
"""Names the folder of replies; set only in the measured processes."""
SECONDS_PER_CALL = 2e-5
"""Replaces the measured time of a model call, so that every run cuts its calls into the same blocks."""


def measure_serial_share(arguments: Sequence[str], rounds: int = ROUNDS) -> list[tuple[float, float]]:
    """Return for each round the seconds of `precede check ARGUMENTS` with stored replies, and with one worker.

    Raises UsageError if the check uses no workers, or its requests or verdicts differ between runs.
    """
    from precede.checker.benchmarks.measurement import PRECEDE, run_child

    check = ["check", *arguments, "--json", "-", "--workers"]
    with temporary_folder("precede-replies-") as folder:
        command = [sys.executable, "-m", __spec__.name, *check, "8"]
        variables = os.environ | {REPLIES_VARIABLE: folder, "PYTHONHASHSEED": "0"}
        run_child(command, env=variables)
        if not (stored := len(os.listdir(folder))):
            raise UsageError("this check starts no workers: it is too small, or there is only one core")
        runs = [(run_child(command, env=variables), run_child([*PRECEDE, *check, "1"])) for _ in range(rounds)]
        if len(os.listdir(folder)) != stored or any(a.output["properties"] != b.output["properties"] for a, b in runs):
            raise UsageError("the runs of this check differ, so its replies cannot be replayed")
    return [(replayed.seconds, alone.seconds) for replayed, alone in runs]


def _run_with_stored_replies(folder: Path) -> None:
    """Run the command line. A reply is read from `folder` if it is there, and else requested and stored."""
    from precede.checker import cli
    from precede.checker.search.explicit.calls.parallel_calls import ParallelCaller
    from precede.checker.support.process_pool import _Worker

    ask_worker = _Worker.exchange

    # These two replace the methods that send a request to a worker, and that record how long a kind of call takes.
    def exchange(worker: _Worker, request: bytes) -> bytes:
        file = folder / f"{len(request)}-{zlib.crc32(request)}"
        if file.exists():
            return file.read_bytes()
        file.write_bytes(reply := ask_worker(worker, request))
        return reply

    def record_time(caller: ParallelCaller, kind: int, *_: Any) -> None:
        # `_seconds_here` is the time of the calls in the main process, which decides when the workers start.
        caller._seconds_per_call[kind], caller._seconds_here = SECONDS_PER_CALL, 0.0

    _Worker.exchange, ParallelCaller._record_time = exchange, record_time  # type: ignore[method-assign, assignment]
    cli.main()


def main() -> None:
    """Print the times of each round, and the median share."""
    if folder := os.environ.get(REPLIES_VARIABLE):
        return _run_with_stored_replies(Path(folder))
    try:
        times = measure_serial_share(sys.argv[1:])
    except PrecedeError as error:
        print(f"precede: {error}", file=sys.stderr)
        sys.exit(error.exit_code)
    for replayed, alone in times:
        print(f"{replayed:.2f} s if workers answer at once, {alone:.2f} s with one worker")
    print(f"serial share: {median(replayed / alone for replayed, alone in times):.1%}")


if __name__ == "__main__":
    main()
