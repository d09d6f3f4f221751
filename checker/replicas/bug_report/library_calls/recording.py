"""Runs a replica class once more, and reads which calls it has made to its library.

The recorders are `report_recorder.*` in replicas/wrappers. Both write a list of `Statement`s in the library's language,
in static single assignment form: the code of one has a *result reference* wherever it uses the result of another.
`Doc().get("x")` becomes the statement 2 with the code `<1>.Doc()`, and 3 with `<2>.get("x")`, if 1 is the import.
"""

import json
import re
from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple, TypedDict

from precede.checker.support.files import temporary_folder
from precede.checker.support.subprocesses import TimeoutExpired
from ...scripts import FOLDER
from ..calls import BugTest

REFERENCE = re.compile(r"\x00(\d+)\x00")
"""The id of a statement between two null characters, which no literal contains."""
PLACEHOLDER = re.compile(r"\x01.*?\x01")
"""Stands for an operand in an *expression form*, which is the same for several statements. See `make_placeholder`."""
SEPARATOR = "\2"
"""Stands between the two sides in the code of a statement "assert"."""
MAX_STATEMENTS = 50_000


def make_placeholder(label: object) -> str:
    """Return a `PLACEHOLDER`, usually for the operand at some position."""
    return f"\1{label}\1"


class UnsupportedRun(Exception):
    """The run cannot be written as calls of the library alone. The message is the reason, as a clause."""


@dataclass
class Statement:
    """One use of the library, in the `Phase` with the index `phase`, and inside the statement `parent` (0: none).

    The `kind` is one of:

    - "import", "call", "new", "return", "throw" and "with", as in the language;
    - "get", which reads an attribute, an item or a length, and "set", which has no result;
    - "function": a callback. Its children are its runs: an "invocation" by the call that was given the function, or a
      later "event". The children of a run start with one "parameter" for each argument. In JavaScript it has its
      source as `text`, which becomes its code if the script copies it;
    - "attempt": a call whose exception a wrapper catches;
    - "opaque": an object of the replica class, for which there is no code;
    - "reader": a call of one of the wrapper's `readers`, which has made the statements from the id `start` on. If
      the wrapper uses a namespace of the library in place of its module, `text` leads there, as ".next" does;
    - "list", "item" and "subscribe", which `callbacks` adds, and "assert", which `assertions` adds;
    - "store", by which `origins` appends a result to a "list".

    `name` is that of the method, attribute or module. `type` is the class of the result, or "bytes", "string", "number"
    (also a Boolean), "data" (a built-in container) or "" (nothing). `value` is the result as JSON, if it is plain data.
    """

    id: int
    kind: str
    code: str
    phase: int
    parent: int = 0
    name: str = ""
    type: str = ""
    value: str | None = None
    error: str | None = None
    start: int = 0
    text: str = ""

    @property
    def reference(self) -> str:
        """What other code has in place of this statement's result."""
        return f"\0{self.id}\0"

    @property
    def data(self) -> Any:
        """The result as JSON data. The statement must have a `value`."""
        return json.loads(self.value or "")

    @property
    def operands(self) -> list[int]:
        """The ids of the statements whose results this one uses, once for each use."""
        return [int(id) for id in REFERENCE.findall(self.code)]


class Origin(TypedDict):
    """The `id` of the statement that gives an object (0: none), and the origins of its fields."""

    id: int
    parts: dict[str, Origin]


class Mismatch(NamedTuple):
    """A comparison of a wrapper that has failed, `after` the statement with that id. Both values are JSON data."""

    actual: tuple[Any, Origin]
    expected: tuple[Any, Origin]
    after: int


class Phase(NamedTuple):
    """One call of the replica class: "start", "operation", "receive", "reload", or "view" with that `view` as JSON.

    The `replica` 0 stands for the loading of the class. Before the call, the clock jumps by `jump` milliseconds.
    """

    replica: int
    kind: str
    view: str | None = None
    jump: int = 0
    origin: Origin | None = None


@dataclass
class Recording:
    """The `statements` of a run in their order, and its `phases`.

    `refusals` are the messages of the class's documented exceptions; None for one that is declared in another way.
    `path` has the folders that a class in Python has added to `sys.path`.
    """

    statements: list[Statement]
    phases: list[Phase]
    is_javascript: bool
    refusals: list[str | None]
    path: list[str]
    mismatch: Mismatch | None = None

    def __post_init__(self) -> None:
        self.by_id = {one.id: one for one in self.statements}

    @property
    def last_phase(self) -> int:
        """The index of the last phase."""
        return len(self.phases) - 1

    def get_phase(self, statement: Statement) -> Phase:
        """Return the call phase in which a statement was made."""
        return self.phases[statement.phase]

    def create(self, kind: str, code: str, phase: int, parent: int = 0, name: str = "") -> Statement:
        """Return a statement with a new id. The caller inserts it into `statements`."""
        id = len(self.by_id) + 1
        self.by_id[id] = Statement(id, kind, code, phase, parent, name)
        return self.by_id[id]

    def create_assertion(self, left: str, right: str) -> Statement:
        """Return a statement for the end of the script that compares two expressions."""
        return self.create("assert", left + SEPARATOR + right, self.last_phase)

    def remove(self, statements: Iterable[Statement]) -> None:
        """Remove some statements."""
        ids = {one.id for one in statements}
        self.statements = [one for one in self.statements if one.id not in ids]

    def write_append(self, items: Statement, code: str) -> str:
        """Return the code that appends a value to the list `items`."""
        return f"{items.reference}.{'push' if self.is_javascript else 'append'}({code})"

    def write_literal(self, value: Any) -> str:
        """Return the code for JSON data."""
        return json.dumps(value, ensure_ascii=False) if self.is_javascript else repr(value)

    def list_children(self, parent: Statement) -> list[Statement]:
        """Return the statements directly inside one."""
        return [one for one in self.statements if one.parent == parent.id]

    def expand(self, code: str, ids: Container[int]) -> str:
        """Return code in which the references to these statements are replaced by their own code."""
        return REFERENCE.sub(lambda m: self.expand(self.by_id[int(m[1])].code, ids) if int(m[1]) in ids else m[0], code)

    def list_sources(self, statement: Statement) -> Iterator[Statement]:
        """Yield the statements whose results one uses, directly or through others of its own call phase."""
        for id in set(statement.operands):
            yield (source := self.by_id[id])
            if source.phase == statement.phase:
                yield from self.list_sources(source)


def record_calls(test: BugTest, folder: Path) -> Recording:
    """Run a test of `Detail.RECORDED` in `folder`. All its steps have the kind "step". Raises UnsupportedRun."""
    is_javascript = test.language == "javascript"
    recorder = str(FOLDER / f"report_recorder.{'cjs' if is_javascript else 'py'}")
    with temporary_folder() as scratch:
        file = Path(scratch, "recording.json")
        try:
            test.run(folder, *(["-r", recorder, "-"] if is_javascript else [recorder]), PRECEDE_RECORDING=str(file))
            data = json.loads(file.read_bytes())
        except TimeoutExpired, OSError, ValueError:
            raise UnsupportedRun("its calls of the library could not be recorded") from None
    if data["obstacles"]:
        raise UnsupportedRun(data["obstacles"][0])
    if len(data["statements"]) > MAX_STATEMENTS:
        raise UnsupportedRun("it makes too many calls of the library")
    statements, phases = [Statement(**one) for one in data["statements"]], [Phase(**one) for one in data["phases"]]
    mismatch = Mismatch(**data["mismatch"]) if data["mismatch"] else None
    return Recording(statements, phases, is_javascript, data["refusals"], data["path"], mismatch)
