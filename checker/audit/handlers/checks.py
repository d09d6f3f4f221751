"""Run the check of `process_order` or, with --key, that of `key_order`. Both have the same shape:

- `Handlers.choose` has picked the attempts that count.
- Each gets the number of its ordering group.
- `OrderingGroups.find_latest(value)` gives each delivery that of its causal predecessors in its group which has the
  greatest value, such as the latest start. The delivery is early if that one came after it. `Handlers.build_pairs`
  turns the answer into `Pairs`.
"""

import numpy as np

from ..arrays import read_numbers
from ..execution import Array
from .handler_order import Handlers, OrderCheck
from .key_order import check_keys
from .process_order import check_processes


def check_order(handlers: Handlers, chosen: Array, per_key: bool, name: str = "main") -> OrderCheck:
    """Check the `chosen` attempts. In spans, an early delivery must not rest on the order of concurrent events.

    `name` tells several checks of one execution apart.
    """
    run = check_keys if per_key else check_processes
    check = sequential = run(handlers, chosen)
    if handlers.has_spans and handlers.has_early(sequential, name):
        # The requests that a process serves at once need not be ordered as they are logged. So check again: with the
        # order that they possibly have, and with the one that they certainly have. Only the latter shows a violation.
        check, certain = run(handlers.with_threads("possible"), chosen), run(handlers.with_threads("certain"), chosen)
        event, other, _ = certain.early
        process, tick = handlers.execution.process, read_numbers(handlers.table, "tick")
        # Two deliveries of one process at the same tick (their exact time) have no known order.
        is_tied = (other >= 0) & (process[event] == process[other]) & (tick[event] == tick[other]) & (tick[event] >= 0)
        early = certain.early.select(~is_tied)
        check.concurrent = check.early.without(early.event)
        check.early_fifo = certain.early_fifo.select(np.isin(certain.early_fifo.event, early.event))
        check.early, check.not_compared["concurrent"] = early, sequential.pairs - check.pairs
    if per_key:
        handlers.share_races(check, name)
    return check
