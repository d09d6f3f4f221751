"""The `Analysis` of one execution, and how problems get into it. `execution_analysis` explains the terms."""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

import numpy as np
import pyarrow as pa

from ..execution import Array, Execution
from ..handlers.handler_order import Handlers, OrderCheck, Pairs
from ..matching import message_pairs
from ..matching.clock_checks import LogProblem
from ..matching.message_pairs import EventOrder, Pairing
from .causal_chains import ViolatingPair
from .crowns import Crown
from .early_deliveries import HoldBack

FAULT_MESSAGES = {
    message_pairs.SENT_TWICE: ("sent-twice", "message {} is sent again (first in line {line:,})"),
    message_pairs.NEVER_SENT: ("never-sent", "message {} is delivered or received, and never sent"),
    message_pairs.DELIVERED_TWICE: ("received-twice", "message {} arrives again at {process}"),
    message_pairs.NOT_ADDRESSED: (
        "not-addressed",
        "message {} is delivered at {process}, to which it is not addressed",
    ),
}
"""For each reason why pairing ignores an event: the problem's code, and its text."""
MAX_LISTED = 100
"""The most problems to list for one code. All problems are counted."""


@dataclass
class Analysis:
    """All findings about one execution."""

    name: str
    verdict: str = "incomplete"
    problems: list[LogProblem] = field(default_factory=list)
    problem_counts: Counter[str] = field(default_factory=Counter)  # the number of problems with each code
    ambiguities: Counter[str] = field(default_factory=Counter)
    """How often the vector clocks left messages unclear, by cause."""
    execution: Execution | None = None  # the events as arrays; None if the log has no usable one
    paired: Pairing | None = None  # links deliveries to sends
    order: EventOrder | None = None  # the events in an order that respects causality
    held: HoldBack | None = None  # for each copy, the delivery that it should have waited for
    early: Array = field(default_factory=lambda: np.zeros(0, np.int64))  # copies delivered too early, in order
    early_fifo: Array = field(default_factory=lambda: np.zeros(0, np.int64))  # those that also violate FIFO
    overtook_undelivered: int = 0  # copies that overtook only messages that were never delivered
    causal_pair: ViolatingPair | None = None  # the simplest example of a violation of causal order
    fifo_pair: ViolatingPair | None = None  # the same for FIFO
    crown: Crown | None = None  # a cycle of messages that rules out synchronous communication
    by_clocks: bool = False  # the messages were inferred from vector clocks
    notes: list[str] = field(default_factory=list)
    handlers: Handlers | None = None  # the attempts, with their consumers, keys and times
    check: OrderCheck = field(default_factory=OrderCheck)  # its early deliveries are those of `early`, in that order
    key_check: OrderCheck | None = None  # without --key: what it would find with the log's likeliest key
    uncertain_keys: list[str] = field(default_factory=list)  # those with a finding in only some readings of the spans
    why_no_pairs: str | None = None  # a code of `evidence.CAUSES`, if there are deliveries but nothing was compared

    @property
    def is_violated(self) -> bool:
        """Whether a delivery is early, or handlers of one key race."""
        return bool(len(self.early) or len(self.check.races.event))

    def report(self, problems: list[LogProblem]) -> None:
        """Count the problems, and list the first `MAX_LISTED` of each code."""
        for problem in problems:
            self.problem_counts[problem.code] += 1
            if self.problem_counts[problem.code] <= MAX_LISTED:
                self.problems.append(problem)

    def note_count(self, what: str, count: int) -> None:
        """Add a note that ends in a count, unless that is 0."""
        if count:
            self.notes.append(f"{what}: {count:,}")

    def report_at(self, execution: Execution, event: int, code: str, text: str) -> None:
        """Report one problem in the line of an event."""
        self.report([LogProblem(int(execution.file[event]), int(execution.line[event]), code, text)])

    def report_each(self, execution: Execution, events: Array, code: str, describe: Callable[[int], str]) -> None:
        """Report a problem at each of some events. `describe` gives its text, by the index into `events`."""
        for index, event in enumerate(events[:MAX_LISTED].tolist()):
            self.report_at(execution, event, code, describe(index))
        if len(events):
            self.problem_counts[code] = len(events)

    def withdraw_violations(self) -> None:
        """Drop the violations found, because they rest on an order or on clocks that the log contradicts."""
        self.early = self.early_fifo = self.early[:0]
        self.overtook_undelivered = 0
        self.check.early = self.check.early_fifo = self.check.races = Pairs()


def report_rows(analysis: Analysis, table: pa.Table, code: str, text: str) -> None:
    """Report a problem for each row of `table`. `text` may name columns, such as `{text}`."""
    listed = table.slice(0, MAX_LISTED).to_pylist()
    analysis.report([LogProblem(row["file"], row["line"], code, text.format(**row)) for row in listed])
    if listed:
        analysis.problem_counts[code] = table.num_rows


def report_pairs(analysis: Analysis, handlers: Handlers, code: str, pairs: Pairs, text: str) -> None:
    """Report a problem for each pair. `text` has a `{}` for the delivered message, and one for the other."""
    execution = handlers.execution
    show, own = execution.show_message, execution.message[pairs.event]
    analysis.report_each(execution, pairs.event, code, lambda i: text.format(show(own[i]), show(pairs.message[i])))


def report_faults(analysis: Analysis, execution: Execution, paired: Pairing) -> None:
    """Report the events that pairing had to ignore, such as a delivery without a send."""

    def describe(template: str, events: Array, index: int) -> str:
        m, p = execution.message[events[index]], execution.process[events[index]]
        first_line = execution.line[paired.send[m]]
        return template.format(execution.show_message(m), process=execution.show_process(p), line=first_line)

    faulty = np.nonzero(paired.fault)[0]
    repeated = np.count_nonzero(paired.fault[faulty] == message_pairs.RECEIVED_TWICE)
    analysis.note_count("repeated arrivals, which do not change the order of deliveries", int(repeated))
    for fault, (code, template) in FAULT_MESSAGES.items():
        events = faulty[paired.fault[faulty] == fault]
        analysis.report_each(execution, events, code, partial(describe, template, events))
