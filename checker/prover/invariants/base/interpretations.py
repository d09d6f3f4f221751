"""Turns a concrete state or packet of a run into an `Interpretation`: tables on which formulas can be evaluated.

The tables hold the model's own variables, and the functions with which the theory describes causal pasts
(trusted/theories/base/axioms.py). If process 1 has V = (1, 0) after one send to process 2, they include:

    state.V          {(1,): 1, (2,): 0}
    known of state   {(1,): 1}
    dest             {(1, 1, 1): False, (1, 1, 2): True}

Guessed invariants are tried on such samples before Z3 sees them.
"""

from functools import lru_cache
from typing import Any, NamedTuple

from precede.checker.core.causal_past import Past
from precede.checker.core.semantics import Run
from precede.models import Message, Packet
from ...trusted.smt.evaluation import Interpretation, Tables
from ...trusted.smt.terms import DEST, INT, Term
from ...trusted.symexec.encoding.shapes import has_groups
from ...trusted.symexec.encoding.tabulation import tabulate
from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE, TO
from ...trusted.theories.base import axioms
from ...trusted.theories.base.axioms import CLOCK, COUNT_TO, LATEST, past_symbols

RECENT_PASTS = 256
"""For so many pasts the tables are cached. The copies of one message have the same past, and so do nearby steps."""
Table = dict[tuple[int, ...], int]
"""The values of one function, by its arguments. A function of one process k thus has the keys (k,)."""
_Clock = tuple[tuple[tuple[int, ...], int], ...]
"""The items of `count_by_sender`, for the past of a send. Unlike a Table, they can be the key of a cache."""


class StateWithPast(NamedTuple):
    """A process at some point of a run."""

    process: int
    variables: Any
    past: Past

    @classmethod
    def from_run(cls, run: Run, process: int) -> StateWithPast:
        """Return the process as it is now."""
        return cls(process, run.states[process], run.pasts[process])


class CopyWithPast(NamedTuple):
    """A packet, with the causal past of its send."""

    packet: Packet
    past: Past


def build_interpretation(
    algorithm: SymbolicAlgorithm | SymbolicProtocol,
    processes: int,
    state: StateWithPast | None = None,
    copy: CopyWithPast | None = None,
    sent: Message | None = None,
) -> Interpretation:
    """Build the interpretation of a process, which becomes the variable ME, of a copy, or of both.

    `sent` is a message that the process is about to send.
    Interpretations share the tables that describe messages and pasts: replace such a table, and never change it.
    """
    tables = Tables()
    variables: dict[Term, int] = {}
    pasts: dict[Message, Past] = {}  # every message that is mentioned, with the past of its send
    if state is not None:
        process, value, past = state
        variables[ME] = process
        tabulate(algorithm.state, value, STATE, tables)
        tables |= _tabulate_past(STATE, past, process)
        pasts |= {send.message: send.past for send in past.sent}
        if sent is not None:
            pasts[sent], variables[NUMBER] = past, sent.number
    if copy is not None:
        packet, past = copy
        variables |= {SENDER: packet.message.sender, NUMBER: packet.message.number, TO: packet.to}
        tabulate(algorithm.control, packet.control, CONTROL, tables)
        tables |= _tabulate_past(CONTROL, past, packet.message.sender)
        pasts |= {send.message: send.past for send in past.sent} | {packet.message: past}
    clocks = tuple((message, tuple(count_by_sender(pasts[message]).items())) for message in sorted(pasts))
    of_messages, message_numbers = _tabulate_messages(clocks, processes)
    if has_groups(algorithm.state, algorithm.control):  # the model uses sets of processes as keys
        tables |= axioms.tabulate_counters(pasts)
    numbers = sorted({0} | message_numbers | collect_integers(tables))
    return Interpretation(processes, numbers, of_messages | tables, variables)


@lru_cache(maxsize=RECENT_PASTS)
def _tabulate_messages(clocks: tuple[tuple[Message, _Clock], ...], processes: int) -> tuple[Tables, set[int]]:
    """Return DEST, CLOCK, LATEST and COUNT_TO for messages in ascending order, and the integers in these tables."""
    tables: Tables = {DEST: {}, CLOCK: {}, LATEST: {}, COUNT_TO: {}}
    dest, clock, latest, count_to = tables.values()
    for (k, t, dests), counts in clocks:
        before = dict(counts)
        for d in range(1, processes + 1):
            at, previous = (k, t, d), (k, t - 1, d)
            dest[at] = d in dests
            clock[at] = before.get((d,), 0)
            latest[at] = t if d in dests else latest.get(previous, 0)
            count_to[at] = count_to.get(previous, 0) + (1 if d in dests else 0)
    return tables, collect_integers(tables)


@lru_cache(maxsize=RECENT_PASTS)
def _tabulate_past(holder: str, past: Past, owner: int) -> Tables:
    """Compute the counters of `SymbolicPast` from their definitions, for a past of the process `owner`.

    Each counts messages of k: `known(k)` those in the past, `seen(k, d)` those that d is known to know,
    `covered(k, d)` those that precede some message to d, and `followed(k)` those that precede any message.
    """
    known = count_by_sender(past)
    seen: Table = {(k, d): t for (k,), t in known.items() for d in (k, owner)}
    covered, followed = Table(), Table()
    for send in past.sent:
        for (k,), t in count_by_sender(send.past).items():
            followed[k,] = max(t, followed.get((k,), 0))
            seen[k, send.message.sender] = max(t, seen.get((k, send.message.sender), 0))
            for d in send.message.dests:
                covered[k, d] = max(t, covered.get((k, d), 0))
    return dict(zip(past_symbols(holder), (known, seen, covered, followed), strict=True))


@lru_cache(maxsize=4096)
def count_by_sender(past: Past) -> Table:
    """Count the messages of each process in a past. They are numbered from 1, so the highest number is the count."""
    return {(k,): t for k, t in sorted(send.id for send in past.sent)}


def collect_integers(tables: Tables) -> set[int]:
    """Return the integers among the arguments and the values of the tables."""
    found: set[int] = set()
    for symbol, table in tables.items():
        if symbol.sort == INT:
            found.update(table.values())
        for i, sort in enumerate(symbol.takes):
            if sort == INT:
                found.update([key[i] for key in table])
    return found
