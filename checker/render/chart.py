"""The content of a space-time diagram, independent of models: columns, rows of events, arrows and waits.

Columns and rows are referred to by their index, from 0. All strings may be untrusted, and of any length.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

Mark = Literal["event", "minor", "wrong", "crash", "restart"]
"""The symbol of a row. "minor" suits a step that the application does not see, such as the receipt of an ack."""


@dataclass(frozen=True)
class Row:
    """One event, marked in each of `columns` (possibly none), and described by `text` in the margin.

    `note` is emphasised below the text, and says what is wrong. `number` replaces the row's number, counted from 1.
    """

    columns: tuple[int, ...]
    text: str
    mark: Mark = "event"
    note: str = ""
    number: str | None = None


@dataclass(frozen=True)
class Arrow:
    """One packet from column `source` to column `target`; a multicast is several arrows with the same row and label.

    It is sent in row `sent` (None: before the first row), and received or `lost` in row `ended` (None: never). From row
    `waits_from` on it has arrived but must wait, up to row `released` (None: as long as it is in transit). A duplicate
    branches off the arrow with index `copy_of`. Control messages are dashed. A `highlighted` arrow is part of the
    violation: it is coloured, and is the last to be left out. An `inferred` arrow is dashed too, since its receipt is
    not certain; if it is `lost`, it ends in a question mark: the packet is gone, whether received or dropped.
    """

    source: int
    target: int
    sent: int | None
    ended: int | None
    label: str = ""
    control: bool = False
    highlighted: bool = False
    waits_from: int | None = None
    lost: bool = False
    copy_of: int | None = None
    released: int | None = None
    inferred: bool = False


@dataclass(frozen=True)
class Wait:
    """A bar beside a column: the process keeps the message `label` from row `start` to row `end` (None: to the end)."""

    column: int
    start: int
    end: int | None
    label: str = ""
    highlighted: bool = False
    is_gone: bool = False
    """Whether the message stays undelivered, but the final state of the process does not hold it."""


@dataclass(frozen=True)
class Chart:
    """A run, with a name for each column. If `loop` is given, the rows from that one on repeat for ever."""

    columns: Sequence[str]
    rows: Sequence[Row]
    arrows: Sequence[Arrow] = ()
    waits: Sequence[Wait] = ()
    loop: int | None = None
