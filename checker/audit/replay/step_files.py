"""Read the files in which the nodes of the runtime record the steps of their model (`runtime/step_records.py`).

Each lies beside the log of its node. Like a log it may come from anyone, so every record is validated. After a change
of the members the model starts afresh, in a new epoch, whose steps follow another header in the same file.
"""

import json
from collections.abc import Generator, Iterable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.runtime.step_records import STEPS_FORMAT, STEPS_VERSION, StepRecord, locate_steps

MAX_LINE_BYTES = 2**24


class DamagedSteps(Exception):
    """A file of steps cannot be read. The text names the file and the line."""


class StepFile(NamedTuple):
    """The steps of `process`, one of 1 to `processes`. `algorithm` is how the nodes describe what they run."""

    path: Path
    process: int
    processes: int
    algorithm: str
    start: int  # the line of the epoch's header

    def read_steps(self) -> Generator[tuple[int, StepRecord]]:
        """Yield each step of the epoch with its line. Raises DamagedSteps."""
        for line, record in _read_objects(self.path):
            if line <= self.start:
                continue
            if record.get("format") == STEPS_FORMAT:
                return
            if not (self._has_cause(record) and self._has_effects(record)):
                raise DamagedSteps(f"{self.path}:{line} is not the record of a step")
            yield line, record

    def _is_process(self, value: Any) -> bool:
        return type(value) is int and 1 <= value <= self.processes

    def _has_cause(self, record: StepRecord) -> bool:
        match record:
            case {"step": "send", "to": [*dests]}:
                return all(map(self._is_process, dests)) and type(record.get("depends_on", 0)) is int
            case {"step": "receive", "from": sender, "packet": int()}:
                return self._is_process(sender)
            case {"step": "internal", "choice": int()} | {"step": "handover"}:
                return True
        return False

    def _has_effects(self, record: StepRecord) -> bool:
        match record.get("delivers", []), record.get("transmits", []):
            case [*messages], [*packets]:
                return all(type(name) is str for name in messages) and all(map(self._is_packet, packets))
        return False

    def _is_packet(self, value: Any) -> bool:
        match value:
            case [to, str() | None, int()]:
                return self._is_process(to)
        return False


def open_steps(log: Path, event: int = 1) -> StepFile | None:
    """Return the steps beside a log, for the epoch that has its `event`, counted from 1, or else for the last.

    Return None if there are no steps from the node's first start on. Raises DamagedSteps.
    """
    path = locate_steps(log)
    if not path.is_file():
        return None
    epoch, events = None, 0
    with closing(_read_objects(path)) as records:
        for line, record in records:
            if "step" not in record:
                epoch = _read_header(path, line, record)
                continue
            events += _count_events(record)
            if epoch is None or events >= event:
                break
    return epoch


def read_dependencies(log: Path) -> dict[int, int]:
    """Return, for the line of each send of a semantic model, the line of the event on which it depends.

    That is the line before its epoch if it depends on none. The sends are missing from where the steps end or are
    damaged, and all are for a model without semantic order.
    """
    dependencies: dict[int, int] = {}
    events = before_epoch = 0
    with suppress(DamagedSteps), closing(_read_objects(locate_steps(log))) as records:
        for _, record in records:
            if "step" not in record:
                before_epoch = events
            elif record["step"] == "send":
                if type(record.get("depends_on")) is not int:
                    break
                dependencies[events + 1] = before_epoch + record["depends_on"]
            events += _count_events(record)
    return dependencies


def _count_events(record: StepRecord) -> int:
    """Return for how many lines of the log a step accounts."""
    delivered = record.get("delivers")
    return int(record.get("step") == "send") + (len(delivered) if isinstance(delivered, list) else 0)


def _read_header(path: Path, line: int, record: StepRecord) -> StepFile:
    if (record.get("format"), record.get("version")) == (STEPS_FORMAT, STEPS_VERSION):
        match record:
            case {"process": int(me), "processes": int(n), "algorithm": str(algorithm)} if 1 <= me <= n:
                return StepFile(path, me, n, algorithm, line)
    raise DamagedSteps(f"{path}:{line} is not the start of {STEPS_FORMAT}, version {STEPS_VERSION}")


def find_relay_steps(logs: Iterable[Path]) -> Iterator[StepFile]:
    """Yield the steps of the empty logs beside `logs`. A process that only relays has steps, but no events."""
    for folder in sorted({log.parent for log in logs}):
        for log in sorted(folder.glob("*")):
            with suppress(OSError, DamagedSteps):  # the file may be of another run
                if not log.stat().st_size and (steps := open_steps(log)):
                    yield steps


def _read_objects(path: Path) -> Generator[tuple[int, StepRecord]]:
    try:
        with path.open("rb") as file:
            for line, text in enumerate(iter(lambda: file.readline(MAX_LINE_BYTES), b""), 1):
                try:
                    record = json.loads(text)
                except ValueError, RecursionError:
                    record = None
                if not isinstance(record, dict):
                    raise DamagedSteps(f"{path}:{line} is not a JSON object")
                yield line, record
    except OSError as error:
        raise DamagedSteps(f"{path} cannot be read: {error.strerror}") from None
