"""Read text logs with vector clocks without a user's regular expression: ShiViz (two lines), GoVector, or single lines.

The clock may appear anywhere in a line. The reader infers which word names the host (the process): it is the word whose
own clock entry counts that host's events.

Example: in the lines

    INFO alice {"alice":1} starts
    INFO alice {"alice":2, "bob":1} got a reply

the word before the clock names an entry that grows by one from line to line, and "INFO" names none.
`infer_clock_layout` scores each of the `HOST_POSITIONS` in this way on the first lines, and `read_entries` then reads
the whole log with the best one.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from copy import deepcopy
from itertools import islice, product
from typing import NamedTuple

from ..tables import shorten
from .clock_parser import CLOCK_CANDIDATE, MAX_CLOCK_LENGTH, Clock, parse_clock
from .encodings import DAMAGE, Line, split_container_prefix
from .fields import CONTAINER, TIMESTAMP, Record
from .line_formats import split_logger_prefix
from .records import Entry, Skipped
from .vocabulary import Vocabulary

RUN_HEADING = re.compile(r"=== (.{1,200}) ===\s*+$")
GOVECTOR_RUN = re.compile(r"Execution #\w{3} \w{3} ")
"""GoVector's heading for an appended run: the start time of the process, which differs between processes."""
MAX_CANDIDATES = 20
SAMPLE_SIZE = 300
BEFORE, AFTER, IN_PREFIX = range(3)
"""The parts of a line: before its clock, after it, and the name of the container in its prefix."""
TEXT_BELOW, TEXT_ABOVE, TEXT_IN_LINE = 1, -1, 0
"""The side on which an event has its text: the offset from the line of its clock."""


class HostPosition(NamedTuple):
    """Where a line names its host: in which part, and as which word of it (negative: from its end)."""

    part: int
    word: int


HOST_POSITIONS = [
    HostPosition(BEFORE, -1),
    *(HostPosition(BEFORE, word) for word in range(8)),
    *(HostPosition(AFTER, word) for word in (0, 1, 2, -1)),
    *(HostPosition(BEFORE, word) for word in (-2, -3)),
    HostPosition(IN_PREFIX, 0),
]
"""The positions to try. Of two that fit equally well, the earlier one wins."""


class ClockLine(NamedTuple):
    """A line split at its clock. `words` holds the words before the clock, those after it, and the container name."""

    clock: Clock
    clock_text: str
    words: tuple[list[str], ...]
    time: str | None  # the timestamp at the start of the line, if it has one

    def host(self, position: HostPosition) -> str:
        """Return the word at `position` without brackets, `host=` or a path; an empty string if there is none."""
        words, index = self.words[position.part], position.word
        word = words[index] if -len(words) <= index < len(words) else ""
        if isinstance(self.clock, dict) and word in self.clock:
            return word
        return word.rpartition("=")[2].rpartition("/")[2].strip("[]()<>:,;|@\"'")

    @property
    def other_words(self) -> list[str]:
        """The words around the clock."""
        return self.words[BEFORE] + self.words[AFTER]

    def has_host_at(self, position: HostPosition) -> bool:
        """Return whether the word at `position` can be the host."""
        return self.host(position) in self.clock if isinstance(self.clock, dict) else bool(self.host(position))


class Surroundings(NamedTuple):
    """What the reader of a part of a log must know about the rest. `on_spark.clock_splits` finds it."""

    before: list[Line]  # the nearest lines
    after: list[Line]
    side: int  # the result of `choose_text_side`
    hosts: set[str]  # those of the clocks that fit the layout well
    runs: RunSplitter  # its state at the start of the part


class ClockLayout(NamedTuple):
    """The layout of a log's events. `lines` is 2 if an event's text has its own line, otherwise 1.

    `ambiguity` is an error message if another word fits equally well as the host.
    """

    host_position: HostPosition
    lines: int
    clock_type: type  # dict for {"a": 1}, or list for [1, 0]
    ambiguity: str | None = None
    surroundings: Surroundings | None = None  # None if the log is read as a whole


def parse_clock_line(line: str) -> ClockLine | None:
    """Split a line at its clock. Among several clocks, prefer a map that names a word of the line, then the last."""
    if len(line) > MAX_CLOCK_LENGTH or not CLOCK_CANDIDATE.search(line):
        return None
    lead, rest = split_logger_prefix(line)
    candidates, container = [], [lead[CONTAINER] or ""]
    for match in reversed(list(islice(CLOCK_CANDIDATE.finditer(rest), MAX_CANDIDATES))):
        if (clock := parse_clock(match[0])) and not isinstance(clock, str):
            words = rest[: match.start()].split(), rest[match.end() :].split(), container
            candidates.append(ClockLine(clock, match[0], words, lead[TIMESTAMP]))
    if len(candidates) > 1:
        return next(filter(_names_a_word, candidates), candidates[0])
    return candidates[0] if candidates else None


def _names_a_word(line: ClockLine) -> bool:
    return isinstance(line.clock, dict) and any(map(line.has_host_at, HOST_POSITIONS))


def infer_clock_layout(lines: Sequence[Line]) -> ClockLayout | None:
    """Infer the layout from a log's first lines. Return None if they have no clocks with hosts."""
    lines = _group_by_container(lines)
    parsed = ((number, parse_clock_line(line)) for number, line in lines)
    with_clocks = ((number, split) for number, split in parsed if split)
    sample = list(islice(with_clocks, SAMPLE_SIZE))
    # A clock is a map or an array. Choose its type and the position of the host together.
    by_type: dict[type, list[ClockLine]] = {}
    for form in (dict, list):
        by_type[form] = [split for _, split in sample if isinstance(split.clock, form)]
    scores = {(form, at): _score_host_position(by_type[form], at) for form in by_type for at in HOST_POSITIONS}
    clock_type, best = max(scores, key=scores.__getitem__)
    if not scores[clock_type, best]:
        return None
    fitting = [(n, split) for n, split in sample if isinstance(split.clock, clock_type) and split.has_host_at(best)]
    # Another position is a rival if it scores the same, but groups the lines into hosts differently.
    ties = (other for other in HOST_POSITIONS if scores[clock_type, other] == scores[clock_type, best])
    hosts = _partition_by_host(by_type[clock_type], best)
    rivals = (other for other in ties if _partition_by_host(by_type[clock_type], other) != hosts)
    # If most lines have only a host and a clock, the text of each event is on a line of its own.
    bare = [split for _, split in fitting if len(split.other_words) <= 1]
    lines_per_event = 2 if 2 * len(bare) > len(fitting) else 1
    return ClockLayout(best, lines_per_event, clock_type, _describe_ambiguity(fitting, best, rivals))


def _describe_ambiguity(
    lines: list[tuple[int, ClockLine]], best: HostPosition, rivals: Iterable[HostPosition]
) -> str | None:
    for rival, (number, line) in product(rivals, lines):
        if line.host(rival) != line.host(best):
            one, other = shorten(line.host(best)), shorten(line.host(rival))
            return f"line {number:,}: both `{one}` and `{other}` fit as the host"
    return None


def count_texts(lines: Sequence[Line], clocks: set[int], among: range) -> Counter[int]:
    """Count for each side how many of the lines `clocks`, with an index in `among`, have a text there."""
    texts = {i for i, (_, line) in enumerate(lines) if not (RUN_HEADING.match(line) or line.strip().isdigit())}
    texts -= clocks
    counted = [index for index in clocks if index in among]
    below = sum(index + TEXT_BELOW in texts for index in counted)
    above = sum(index + TEXT_ABOVE in texts for index in counted)
    return Counter({TEXT_BELOW: below, TEXT_ABOVE: above})


def choose_text_side(layout: ClockLayout, counts: Counter[int]) -> int:
    """Return the side on which events have their texts, given the result of `count_texts`."""
    return max((TEXT_BELOW, TEXT_ABOVE), key=counts.__getitem__) if layout.lines == 2 else TEXT_IN_LINE


def find_texts(records: dict[int, Record], good: set[int], side: int) -> set[int]:
    """Return the indices of the lines that are texts of events, given the results of `parse_clock_lines`."""
    # The line beside a good clock is its text, even if that quotes a clock. Other clocks take what lines remain.
    texts = {i + side for i in good} - good
    return texts | ({i + side for i in records.keys() - texts} - records.keys())


def _group_by_container(lines: Sequence[Line]) -> Sequence[Line]:
    """Sort the lines by container, because containers interleave the two lines of their events."""
    return sorted(lines, key=lambda line: split_container_prefix(line[1])[0] or "")


def _partition_by_host(lines: Sequence[ClockLine], position: HostPosition) -> list[int]:
    """Label each line with the index of the first line that has the same host, so that groupings can be compared."""
    first: dict[str, int] = {}
    return [first.setdefault(line.host(position), i) for i, line in enumerate(lines)]


def _score_host_position(lines: Sequence[ClockLine], position: HostPosition) -> int:
    """Score one point per line that can have its host at `position`, and one per tick of that host's clock."""
    latest_clocks: dict[str, dict[str | int, int]] = {}
    # By host, how often each entry grew by exactly 1. In an array, the host's own entry is unknown: the best one
    # counts.
    ticks: dict[str, Counter[str | int]] = {}
    score = 0
    for line in (line for line in lines if line.has_host_at(position)):
        host = line.host(position)
        entries: dict[str | int, int]
        entries = {host: line.clock[host]} if isinstance(line.clock, dict) else dict(enumerate(line.clock))
        before, latest_clocks[host] = latest_clocks.get(host, {}), entries
        ticks.setdefault(host, Counter()).update(
            entry for entry, count in entries.items() if count == before.get(entry, 0) + 1
        )
        if all(count >= before.get(entry, 0) for entry, count in entries.items()):  # one host's clock never goes back
            score += 1
    # An array has an entry for each host, so a word with more values than that is something else.
    if lines and isinstance(lines[0].clock, list) and len(latest_clocks) > max(len(line.clock) for line in lines):
        return 0
    return score + sum(max(counts.values(), default=0) for counts in ticks.values())


def read_entries(layout: ClockLayout, lines: Sequence[Line], words: Vocabulary, default: str) -> Iterator[Entry]:
    """Yield (line number, fields) for each event, at the line of its clock, and `Skipped` for the other lines.

    `words` has the verbs for sends and receipts. `default` is the name of the log's run; a file with several runs gets
    "default: run 2" and so on.
    """
    if around := layout.surroundings:
        own = range(len(around.before), len(around.before) + len(lines))
        lines = [*around.before, *lines, *around.after]
        records, good = parse_clock_lines(layout, lines)
        side, hosts, runs = around.side, around.hosts, deepcopy(around.runs)
    else:
        own, lines = range(len(lines)), _group_by_container(lines) if layout.lines == 2 else lines
        records, good = parse_clock_lines(layout, lines)
        side = choose_text_side(layout, count_texts(lines, good, own))
        hosts, runs = {records[i]["process"] for i in good}, RunSplitter()
    # Lines go by their indices. `own` are those to read, `records` have a clock, and `good` ones fit the layout well.
    texts = find_texts(records, good, side)
    contents = [rest for _, rest in (split_container_prefix(line) for _, line in lines)]
    for i in own:
        number, line = lines[i]
        if heading := RUN_HEADING.match(contents[i]):
            runs.begin(heading[1].strip())
        elif i in records and i not in texts:
            if i + side in texts and 0 <= i + side < len(lines):
                records[i]["text"] = contents[i + side]
            run = runs.run_name(records[i])
            yield number, records[i] | {"execution": f"{default}: {run}" if run else default}
        elif i not in texts and not line.strip().isdigit():  # a bare number is no event
            yield number, _skip(line, hosts, words)


def parse_clock_lines(layout: ClockLayout, lines: Sequence[Line]) -> tuple[dict[int, Record], set[int]]:
    """Return the record of each line with a clock by its index, and the indices of those that fit the layout well."""
    records, good = {}, set()
    for i, (_, line) in enumerate(lines):
        if (split := parse_clock_line(line)) and isinstance(split.clock, layout.clock_type):
            host = split.host(layout.host_position)
            text = " ".join(word for word in split.other_words if host not in (word, word.strip("[]:")))
            records[i] = {"process": host, "clock": split.clock_text, "time": split.time, "text": text}
            if split.has_host_at(layout.host_position) and not (layout.lines == 2 and text):
                good.add(i)
    return records, good


def _skip(line: str, hosts: set[str], words: Vocabulary) -> Skipped:
    """Skip a line. It is a damaged event if it begins with a host, and has a verb or the start of a clock."""
    first_words = (word.strip("[]:") for word in line.split(maxsplit=4)[:4])
    may_name_host = line in DAMAGE or not hosts.isdisjoint(first_words)
    is_event = may_name_host and ("{" in line or words.find_verb(line))
    return Skipped(f"no clock can be read in {shorten(line)}" if is_event else None)


class RunSplitter:
    """Separates the runs in one file, by their headings or by a host that restarts with its first clock."""

    def __init__(self) -> None:
        self.title = ""
        self.titles: Counter[str] = Counter()
        self.starts: Counter[str | None] = Counter()  # how often each host has started
        self.clocks: dict[str, tuple[str, str]] = {}  # each host's first and latest clock since the heading

    def begin(self, title: str) -> None:
        """Start a new run at a heading."""
        self.titles[title] += 1
        self.clocks = {}
        if GOVECTOR_RUN.match(title):
            self.title = ""
        else:
            self.title = title if self.titles[title] == 1 else f"{title} ({self.titles[title]})"

    def run_name(self, record: Record) -> str:
        """Return the name of an event's run: its heading, "run N" once there are several runs, or else ""."""
        host, clock = record["process"], record["clock"]
        first, last = self.clocks.get(host, (clock, ""))
        if clock == first and clock != last:  # a clock that merely does not tick is no restart
            self.starts[host] += 1
        self.clocks[host] = first, clock
        return self.title or (f"run {self.starts[host]}" if self.titles or self.starts[host] > 1 else "")
