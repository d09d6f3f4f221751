"""Check a run of a semantic model, such as gk, by the dependencies that its nodes have recorded.

A send names the latest event of its process on which it depends, and so follows that event and all earlier ones. This
order is a part of causal order, so only the deliveries that are early in causal order need a second look.
"""

from bisect import bisect_right
from collections.abc import Mapping

import numpy as np

from ..arrays import take_batches
from ..execution import Array
from ..handlers.handler_order import Handlers, Pairs, join_pairs
from .analysis import Analysis
from .execution_analysis import classify
from .handler_analysis import record_early_copies

Dependencies = Mapping[int, int]
"""For the line of each recorded send in a log: the line of the event on which it depends, or 0."""
GROUPS_PER_PASS = 64
UNRECORDED = "nothing says on what this send depends"


def apply_dependencies(analysis: Analysis, by_file: Mapping[int, Dependencies]) -> None:
    """Keep only the early deliveries that overtake a message on which they depend."""
    handlers, early = analysis.handlers, analysis.check.early.event
    if handlers is None or not len(early):
        return
    execution, sends = handlers.execution, handlers.flow.event[handlers.flow.is_send > 0]
    places = zip(sends.tolist(), execution.file[sends].tolist(), execution.line[sends].tolist(), strict=True)
    depends_on = {send: by_file.get(file, {}).get(line) for send, file, line in places}
    groups = np.unique(_number_groups(handlers, execution.process[early], execution.message[early]))
    passes = map(np.array, take_batches(groups, GROUPS_PER_PASS))
    pairs = join_pairs(*(_find_overtaken(handlers, depends_on, early, some) for some in passes))
    unrecorded = [send for send, line in depends_on.items() if line is None]
    if unrecorded and not len(pairs.event):
        analysis.report_at(execution, unrecorded[0], "no-dependencies", UNRECORDED)
    analysis.note_count("deliveries that overtake only what they do not depend on", len(early) - len(pairs.event))
    analysis.check.pairs += analysis.overtook_undelivered  # only pairs of two deliveries are counted so far
    is_fifo = handlers.sender[pairs.message] == handlers.sender[execution.message[pairs.event]]
    analysis.check.early, analysis.check.early_fifo = pairs, pairs.select(is_fifo)
    analysis.held = analysis.causal_pair = analysis.fifo_pair = None
    record_early_copies(analysis)
    classify(analysis)


def _number_groups(handlers: Handlers, process: Array, message: Array) -> Array:
    """Return the ordering group in which a process delivers a message."""
    key = handlers.key_of_message[message] + 1 if handlers.rules.key else 0
    return np.asarray(process.astype(np.int64) * (len(handlers.key_names) + 1) + key)


def _mark_messages(handlers: Handlers, groups: Array) -> Array:
    """Return for each message and group: the event of the delivery * the number of messages + the message, or -1.

    A message that never comes counts as delivered after all events.
    """
    execution, attempts = handlers.execution, handlers.attempts
    lost, lost_at = handlers.find_undelivered()
    event = np.append(attempts, np.full(len(lost), execution.events)).astype(np.int64)
    message = np.append(execution.message[attempts], lost)
    group = _number_groups(handlers, np.append(execution.process[attempts], lost_at), message)
    marks, is_wanted = np.full((len(handlers.sender), len(groups)), -1), np.isin(group, groups)
    marks[message[is_wanted], np.searchsorted(groups, group[is_wanted])] = (event * len(marks) + message)[is_wanted]
    return marks


def _find_overtaken(handlers: Handlers, depends_on: Mapping[int, int | None], early: Array, groups: Array) -> Pairs:
    """Pair the `early` deliveries in some ordering `groups` with the dependency that their group delivers last."""
    execution, flow, marks = handlers.execution, handlers.flow, _mark_messages(handlers, groups)
    # Carry the greatest marks along the dependencies. Each process has those up to each of its lines.
    at_send = np.full_like(marks, -1)
    lines: list[list[int]] = [[0] for _ in execution.processes]
    so_far = [[np.full(len(groups), -1)] for _ in execution.processes]
    for event, process, message, is_send in zip(*(column.tolist() for column in flow[:4]), strict=True):
        if is_send:
            at_send[message] = so_far[process][bisect_right(lines[process], depends_on[event] or 0) - 1]
        lines[process].append(int(execution.line[event]))
        so_far[process].append(np.maximum(so_far[process][-1], np.maximum(at_send[message], marks[message])))
    group = _number_groups(handlers, execution.process[early], execution.message[early])
    events, column = early[np.isin(group, groups)], np.searchsorted(groups, group[np.isin(group, groups)])
    other, overtaken = np.divmod(at_send[execution.message[events], column], len(marks))
    return Pairs(events, np.where(other < execution.events, other, -1), overtaken).select(other > events)
