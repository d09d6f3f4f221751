"""The folder in which `precede explore` stores a model's state space, and from which an interrupted search resumes.

Each level is committed atomically:

    exploration.json      the problem (model, settings, bounds, properties); resuming requires the same one
    levels/00007.json     the commit record, written last: level 7 exists only if this file does
    states/level=7/       the states of level 7, as Parquet files
    locals/level=6/ ...   the other tables (see `tables`): what was new while level 6 was expanded to level 7
    .writing/             uncommitted files, removed when the folder is opened
    .next/                a new exploration that will replace this one (see `resuming`)
"""

import json
from contextlib import ExitStack, closing, suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import IO, Any, NamedTuple

from precede.checker.core.loading.user_files import UserFiles
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.formats.common import Format
from precede.checker.support.formats.spark_exploration import EXPLORATION, LEVEL
from precede.checker.support.portable import lock_file
from precede.checker.support.version import TOOL
from ..storage import StoragePath, copy_access, list_entries, read_bytes, remove, write_text
from .tables import TABLES

PROBLEM_FILE = "exploration.json"
OMITTED_BY_DEFAULT: dict[str, Any] = {"bounds.partial_sends": None}
"""Fields that a problem leaves out at their default. They are compared even if only the stored problem has them."""
MAY_DIFFER = {"tool", "digest", "forwards"}
"""Fields that do not make it another problem. Whether its levels can still be used is decided in `resuming`."""
MAX_JSON_BYTES = 16 * 2**20

Fingerprint = tuple[int, int]
"""The high and the low half of a state's 128-bit hash, as the signed numbers that are stored."""


class Transition(NamedTuple):
    """An action from the state with this fingerprint. For a violation, action -1 means the state itself."""

    fingerprint: Fingerprint
    action: int

    def sort_key(self) -> tuple[int, int, int]:
        """Order transitions by unsigned fingerprint. Choosing the least makes results independent of the workers."""
        high, low = self.fingerprint
        return high % 2**64, low % 2**64, self.action


@dataclass(frozen=True)
class LevelRecord:
    """The commit record of a level."""

    level: int
    states: int
    transitions: int  # from the previous level
    violations: dict[int, Transition]  # found while expanding the previous level, by the bit number of the property
    digest: str  # a hash of all local states and packets so far, which reveals a changed model
    seconds: float  # since the command started
    written: int | None = None  # the states that the workers reported; None in folders of older versions


class ExplorationFolder:
    """The folder of one exploration. A lock allows only one process at a time to write it."""

    def __init__(self, path: StoragePath, user_files: UserFiles | None = None) -> None:
        self.path = path
        self.user_files = user_files or UserFiles()
        self.uncommitted = path / ".writing"
        self._lock: IO[str] | None = None

    def open(self, problem: dict[str, Any]) -> list[LevelRecord]:
        """Start or resume the exploration of `problem`, and return the records of the committed levels.

        Raises UsageError if the folder holds another problem or other files, and EnvironmentProblem if it is not
        writable or another process is writing it.
        """
        if self.path.exists() and not self.path.is_dir():
            raise UsageError(f"--out {self.path}: not a folder")
        problem_file = self.path / PROBLEM_FILE
        is_new = not problem_file.exists()
        if is_new and self.path.exists() and any(p.name != ".lock" for p in self.path.iterdir()):
            raise UsageError(f"--out {self.path}: there are files there already; name a new folder")
        try:
            if is_new:
                self.path.mkdir(parents=True, exist_ok=True)
            self._acquire_lock()
        except OSError as error:
            raise EnvironmentProblem(f"--out {self.path}: cannot be written: {error.strerror}") from None
        if problem_file.exists():
            self._check_same_problem(read_problem(self.path), problem)
        else:
            self._write_problem(EXPLORATION.document(**problem))
        records = read_level_records(self.path)
        self._remove_uncommitted(len(records))
        return records

    def start_again(self, problem: dict[str, Any]) -> None:
        """Delete all levels, and store another problem."""
        self.truncate(read_level_records(self.path), 0)
        self._write_problem(EXPLORATION.document(**problem))

    def _write_problem(self, document: dict[str, Any]) -> None:
        if self.user_files.has_code:
            document = document | {"user_code": self.user_files.as_json()}
        write_text(self.path / PROBLEM_FILE, json.dumps(document, indent=2) + "\n")

    def close(self) -> None:
        """Remove uncommitted files and release the lock."""
        if self._lock is not None:
            with suppress(OSError), closing(self._lock):
                remove(self.uncommitted)
            self._lock = None

    def _acquire_lock(self) -> None:
        file = self.path / ".lock"
        try:
            if isinstance(file, Path):
                with ExitStack() as unless_locked:
                    opened = unless_locked.enter_context(file.open("w"))
                    lock_file(opened.fileno())
                    unless_locked.pop_all()
                self._lock = opened
            else:
                self._lock = file.acquire_lease()
        except BlockingIOError:
            killed = "" if isinstance(file, Path) else ", or was killed less than a minute ago"
            raise EnvironmentProblem(f"--out {self.path}: another exploration is writing there{killed}") from None

    def _check_same_problem(self, old: dict[str, Any], new: dict[str, Any]) -> None:
        new = json.loads(json.dumps(EXPLORATION.document(**new)))
        for name, value in (OMITTED_BY_DEFAULT | _flatten(new)).items():
            before = _flatten(old).get(name)
            if before != value and name not in MAY_DIFFER:
                raise UsageError(
                    f"--out {self.path}: this folder holds another exploration ({name} is {_shorten(before)} there, "
                    f"{_shorten(value)} here); name another folder"
                )

    def _remove_uncommitted(self, levels: int) -> None:
        """Remove the files of uncommitted levels. The local tables of level k are committed with level k + 1."""
        remove(self.uncommitted)
        for name in TABLES:
            for part in list_entries(self.path / name, "level=*"):
                number = part.name.removeprefix("level=")
                limit = levels if name == "states" else levels - 1
                if not number.isdigit() or int(number) >= limit:
                    remove(part)

    def truncate(self, records: list[LevelRecord], levels: int) -> list[LevelRecord]:
        """Delete all but the first `levels` levels, and return the remaining records."""
        for record in reversed(records[levels:]):  # newest first: a record counts only if all earlier ones exist
            remove(_record_path(self.path, record.level))
        self._remove_uncommitted(levels)
        return records[:levels]

    def make_staging_dir(self, table: str) -> StoragePath:
        """Create an empty, uncommitted folder for the next level of a table."""
        path = self.uncommitted / table
        remove(path)
        path.mkdir(parents=True)
        for created in (self.uncommitted, path):
            copy_access(self.path, created)
        return path

    def level_path(self, table: str, level: int) -> StoragePath:
        """Return the folder that holds one level of a table."""
        return self.path / table / f"level={level}"

    def commit(self, record: LevelRecord) -> None:
        """Move the staged tables into place, then commit the level by writing its record."""
        if self.user_files.has_code:  # the calls for this level may have opened more files
            self._write_problem(read_problem(self.path))
        for table in TABLES:
            staged = self.uncommitted / table
            if staged.exists():
                target: Any = self.level_path(table, record.level if table == "states" else record.level - 1)
                remove(target)
                target.parent.mkdir(exist_ok=True)
                for created in (target.parent, *list_entries(staged, "*")):
                    copy_access(self.path, created)
                staged.replace(target)
        self.write_record(record)

    def write_record(self, record: LevelRecord) -> None:
        """Write the commit record of a level whose tables are already in place."""
        (self.path / "levels").mkdir(exist_ok=True)
        violations = {str(bit): [*fingerprint, action] for bit, (fingerprint, action) in record.violations.items()}
        values = asdict(record) | {"violations": violations}
        write_text(_record_path(self.path, record.level), json.dumps(LEVEL.document(**values)) + "\n")


def read_problem(path: StoragePath) -> dict[str, Any]:
    """Read the problem stored in a folder. Raises EnvironmentProblem if the folder holds no exploration."""
    if not (file := path / PROBLEM_FILE).is_file():
        raise EnvironmentProblem(f"{file}: no such exploration file; name a folder that `precede explore` wrote")
    return _read_json(file, EXPLORATION)


def read_level_records(path: StoragePath) -> list[LevelRecord]:
    """Read the records of the committed levels, from level 0 on."""
    records: list[LevelRecord] = []
    while (file := _record_path(path, len(records))).exists():
        values = _read_json(file, LEVEL)
        try:
            violations = {
                int(bit): Transition((int(high), int(low)), int(action))
                for bit, (high, low, action) in values["violations"].items()
            }
            record = LevelRecord(
                level=int(values["level"]),
                states=int(values["states"]),
                transitions=int(values["transitions"]),
                violations=violations,
                digest=str(values["digest"]),
                seconds=float(values["seconds"]),
                written=None if values.get("written") is None else int(values["written"]),
            )
        except KeyError, TypeError, ValueError, AttributeError:
            raise EnvironmentProblem(f"{file}: damaged; explore into a new folder") from None
        if record.level != len(records) or record.states < 0 or not all(0 <= bit < 32 for bit in violations):
            raise EnvironmentProblem(f"{file}: damaged; explore into a new folder")
        records.append(record)
    return records


def read_level_tool(path: StoragePath, level: int) -> str:
    """Return the name and version of the program that has committed a level."""
    return str(_read_json(_record_path(path, level), LEVEL).get("tool"))


def _record_path(path: StoragePath, level: int) -> StoragePath:
    return path / "levels" / f"{level:05d}.json"


def _read_json(path: StoragePath, format: Format) -> dict[str, Any]:
    """Read a JSON file of the given format. Raises EnvironmentProblem for another format or version."""
    try:
        value = json.loads(read_bytes(path, "exploration", MAX_JSON_BYTES))
    except ValueError, RecursionError:
        value = None
    if not isinstance(value, dict) or value.get("format") != format.name:
        raise EnvironmentProblem(f"{path}: not a file that `precede explore` wrote")
    if value.get("version") != format.version:
        writer = _shorten(value.get("tool", "another version of precede"))
        raise EnvironmentProblem(f"{path}: written by {writer}, whose folders {TOOL} does not read")
    return value


def _flatten(value: dict[str, Any]) -> dict[str, Any]:
    """Flatten nested objects into one dict with dotted names."""
    found: dict[str, Any] = {}
    for name, part in value.items():
        if isinstance(part, dict):
            found |= {f"{name}.{inner}": leaf for inner, leaf in _flatten(part).items()}
        else:
            found[name] = part
    return found


def _shorten(value: Any) -> str:
    text = json.dumps(value)
    return text if len(text) <= 60 else text[:57] + "..."
