"""Scripted scenarios: who sends what to whom, in which order, and which arrivals come before which.

A scenario narrows the runs of a model to those that follow a script; all of them are explored. The file:

    # The triangle: 1 tells 3, then 2; 2 tells 3.
    processes 3
    m1: 1 -> 3
    m2: 1 -> 2
    m3: 2 -> 3 after m2
    arrive at 3: m3, m1

Each process sends exactly the messages listed for it, in the listed order, each not before the messages after `after`
have been delivered at it. `arrive at d: x, y` lets y be received at d only once x has been sent and either has been
delivered at d, or is held there, or the model or the channel refuses it now: it has arrived and waits.
"""

import re
from dataclasses import dataclass, replace
from graphlib import CycleError, TopologicalSorter
from itertools import groupby, pairwise
from pathlib import Path
from typing import NamedTuple

from precede.checker.support.errors import ConfigurationError
from precede.checker.support.files import read_text
from ..bounds import MAX_PROCESSES, Bounds
from ..causal_past import MessageId


@dataclass(frozen=True)
class ScriptedMessage:
    """One line of a script: message `number` of `sender`, sent only after `after` has been delivered at the sender."""

    name: str
    sender: int
    number: int
    dests: frozenset[int]
    after: tuple[MessageId, ...] = ()

    @property
    def id(self) -> MessageId:
        """(sender, number)."""
        return self.sender, self.number


@dataclass(frozen=True)
class Scenario:
    """A parsed script. `arrivals` holds, per `arrive` line, the process and its messages in their order of arrival."""

    name: str
    text: str
    processes: int
    messages: tuple[ScriptedMessage, ...]
    arrivals: tuple[tuple[int, tuple[MessageId, ...]], ...] = ()

    def find(self, process: int, number: int) -> ScriptedMessage | None:
        """Return message `number` of `process`; None if the script has no such message."""
        return next((m for m in self.messages if m.id == (process, number)), None)


def find_cycle(scenario: Scenario, fifo: bool) -> str | None:
    """Describe a cycle of events that each wait for the previous one; return None if a run can follow the script.

    With `fifo`, the copies on one channel must arrive in the order in which they were sent.
    """
    names = {message.id: message.name for message in scenario.messages}
    graph: TopologicalSorter[str] = TopologicalSorter()  # each event is its own description
    for message in scenario.messages:  # `add` takes an event, and then those that must precede it
        name, sender = message.name, message.sender
        send = f"{sender} sends {name}"
        graph.add(send, *(f"{names[other]} is delivered at {sender}" for other in message.after))
        if message.number > 1:
            graph.add(send, f"{sender} sends {names[sender, message.number - 1]}")
        for to in sorted(message.dests):
            graph.add(f"{name} arrives at {to}", send)
            graph.add(f"{name} is delivered at {to}", f"{name} arrives at {to}")
    for to, ids in _arrival_orders(scenario, fifo):
        for first, second in pairwise(ids):
            graph.add(f"{names[second]} arrives at {to}", f"{names[first]} arrives at {to}")
    try:
        graph.prepare()
    except CycleError as error:
        _, cycle = error.args
        return ", before ".join(cycle)
    return None


def _arrival_orders(scenario: Scenario, fifo: bool) -> list[tuple[int, tuple[MessageId, ...]]]:
    orders = list(scenario.arrivals)
    if fifo:
        copies = sorted((m.sender, d, m.id) for m in scenario.messages for d in m.dests)
        for (_, d), channel in groupby(copies, key=lambda copy: copy[:2]):
            orders.append((d, tuple(id for _, _, id in channel)))
    return orders


MAX_FILE_BYTES = 100_000
_NAME = r"[A-Za-z_][A-Za-z0-9_]{0,29}"
_NAMES = rf"{_NAME}(?:\s*,\s*{_NAME})*"
_NUMBER = r"[0-9]{1,6}"
_PROCESSES = re.compile(rf"processes\s+({_NUMBER})")
_ARRIVE = re.compile(rf"arrive\s+at\s+({_NUMBER})\s*:\s*({_NAMES})")
_MESSAGE = re.compile(rf"({_NAME})\s*:\s*({_NUMBER})\s*->\s*({_NUMBER}(?:\s*,\s*{_NUMBER})*)(?:\s+after\s+({_NAMES}))?")


def load_scenario(path: Path | str) -> Scenario:
    """Read and parse a scenario file. The scenario is named after the file, without the suffix.

    Raises EnvironmentProblem (unreadable, too large) and ConfigurationError (as `parse_scenario` does).
    """
    path = Path(path)
    return parse_scenario(read_text(path, "scenario", MAX_FILE_BYTES), path.stem)


def parse_scenario(text: str, name: str) -> Scenario:
    """Parse the text of a scenario. Raises ConfigurationError with the line number and what to write instead."""
    parser = _Parser(name)
    for number, line in enumerate(text.replace("\r\n", "\n").replace("\r", "\n").split("\n"), 1):
        if content := line.split("#", 1)[0].strip():
            parser.parse_line(number, content)
    return parser.finish(text)


class _References(NamedTuple):
    """The messages that a line names after `after` or `arrive`. They may be defined further down."""

    line_number: int
    process: int
    names: list[str]


class _Parser:
    """A line-by-line parser for one scenario."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.line_number = 1
        self.processes: int | None = None
        self.messages: dict[str, ScriptedMessage] = {}
        self.after: dict[str, _References] = {}  # by the name of the message that waits
        self.arrivals: list[_References] = []

    def parse_line(self, number: int, line: str) -> None:
        """Parse one line that is neither empty nor a comment."""
        self.line_number = number
        if match := _PROCESSES.fullmatch(line):
            self._read_processes(int(match[1]))
        elif self.processes is None:
            raise self._error(f"the first line must be 'processes N', found {_quote(line)}")
        elif match := _ARRIVE.fullmatch(line):
            process, names = match.groups()
            self.arrivals.append(_References(number, self._parse_process(process), _split_names(names)))
        elif match := _MESSAGE.fullmatch(line):
            name, sender, dests, after = match.groups()
            self._read_message(name, self._parse_process(sender), _split_names(dests), _split_names(after))
        else:
            raise self._error(
                f"cannot read {_quote(line)}; write 'm1: 1 -> 2, 3', 'm2: 2 -> 3 after m1' or 'arrive at 3: m2, m1'"
            )

    def finish(self, text: str) -> Scenario:
        """Resolve the names and check that some run can follow the script."""
        if self.processes is None or not self.messages:
            raise self._error("a scenario needs a line 'processes N' and at least one message, such as 'm1: 1 -> 2'")
        for number, _, names in self.after.values():
            self.line_number = number
            self._require_known(names)
        messages = tuple(replace(m, after=self._resolve_after(m)) for m in self.messages.values())
        arrivals = tuple(self._resolve_arrivals(*line) for line in self.arrivals)
        scenario = Scenario(self.name, text, self.processes, messages, arrivals)
        if cycle := find_cycle(scenario, fifo=False):
            raise ConfigurationError(
                f"scenario {self.name}: no run can follow this script, it waits for itself: {cycle}"
            )
        return scenario

    def _read_processes(self, processes: int) -> None:
        if self.processes is not None:
            raise self._error("'processes' is given twice; keep one line")
        if not 2 <= processes <= MAX_PROCESSES:
            raise self._error(f"processes {processes}: give 2 to {MAX_PROCESSES}")
        self.processes = processes

    def _read_message(self, name: str, sender: int, dests: list[str], after: list[str]) -> None:
        if name in self.messages:
            raise self._error(f"message {name} is listed twice; every message needs a name of its own")
        numbers = [self._parse_process(d) for d in dests]
        if len(set(numbers)) < len(numbers):
            raise self._error(f"message {name} names a destination twice; each gets one copy")
        number = 1 + sum(m.sender == sender for m in self.messages.values())
        self.messages[name] = ScriptedMessage(name, sender, number, frozenset(numbers))
        self.after[name] = _References(self.line_number, sender, after)

    def _resolve_after(self, message: ScriptedMessage) -> tuple[MessageId, ...]:
        self.line_number, _, names = self.after[message.name]
        for name in names:
            other = self.messages[name]
            if other.sender == message.sender:
                raise self._error(
                    f"{message.name} after {name}: both are sent by process {message.sender}, whose messages go out in "
                    "the listed order anyway; drop it from 'after'"
                )
            if message.sender not in other.dests:
                raise self._error(
                    f"{message.name} after {name}: {name} is not addressed to process {message.sender}, which never "
                    "delivers it"
                )
        self._require_unique(names, "after")
        return tuple(self.messages[name].id for name in names)

    def _resolve_arrivals(self, number: int, process: int, names: list[str]) -> tuple[int, tuple[MessageId, ...]]:
        self.line_number = number
        self._require_known(names)
        self._require_unique(names, "arrive")
        if len(names) < 2:
            raise self._error("'arrive' orders messages: name at least two")
        for name in names:
            if process not in self.messages[name].dests:
                raise self._error(f"{name} is not addressed to process {process} and never arrives there")
        return process, tuple(self.messages[name].id for name in names)

    def _parse_process(self, text: str) -> int:
        assert self.processes is not None
        if not 1 <= int(text) <= self.processes:
            raise self._error(f"there is no process {int(text)}: processes are 1 to {self.processes}")
        return int(text)

    def _require_known(self, names: list[str]) -> None:
        for name in names:
            if name not in self.messages:
                raise self._error(f"no message is called {name}; the messages are {', '.join(self.messages)}")

    def _require_unique(self, names: list[str], where: str) -> None:
        for name in names:
            if names.count(name) > 1:
                raise self._error(f"'{where}' names {name} twice")

    def _error(self, what: str) -> ConfigurationError:
        return ConfigurationError(f"scenario {self.name}, line {self.line_number}: {what}")


def scripted_bounds(scenario: Scenario, bounds: Bounds) -> Bounds:
    """Return `bounds` with the processes, sends and destinations of the scenario; the channel stays.

    Raises ConfigurationError if the script needs something that `bounds` exclude: self-addressed messages, or an order
    of arrival that FIFO channels cannot produce.
    """
    for m in scenario.messages:
        if m.sender in m.dests and bounds.self_addressed == "forbidden":
            raise ConfigurationError(
                f"scenario {scenario.name}: {m.name} is addressed to its own sender; take {m.sender} out of its "
                "destinations, or give --self network or --self at-send"
            )
    if bounds.channel == "fifo" and (cycle := find_cycle(scenario, fifo=True)):
        raise ConfigurationError(f"scenario {scenario.name}: --channel fifo cannot produce its arrivals: {cycle}")
    processes, sends = scenario.processes, len(scenario.messages)
    dests = "unicast" if all(len(m.dests) == 1 for m in scenario.messages) else "multicast"
    return replace(bounds, processes=processes, sends=sends, sends_per_process=None, dests=dests, groups=())


def required_arrivals(
    scenario: Scenario, process: int, message: MessageId, channel: str = "unordered"
) -> tuple[MessageId, ...]:
    """Return the sorted ids of the messages that must arrive at `process` before it may receive `message`.

    The order is transitive over the `arrive` lines and, with `channel` "fifo", over the order of each channel.
    """
    if not any(at == process for at, _ in scenario.arrivals):
        return ()
    orders = (ids for at, ids in _arrival_orders(scenario, channel == "fifo") if at == process)
    pairs = {pair for ids in orders for pair in pairwise(ids)}
    ids: set[MessageId] = set()
    frontier = {message}
    while frontier:
        frontier = {earlier for earlier, later in pairs if later in frontier} - ids
        ids |= frontier
    return tuple(sorted(ids))


def _split_names(names: str | None) -> list[str]:
    return [name.strip() for name in names.split(",")] if names else []


def _quote(line: str) -> str:
    return repr(line if len(line) <= 60 else line[:57] + "...")
