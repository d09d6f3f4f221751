"""Report the processes whose events come from two sources, if the unknown order between the two may decide the verdict.

An audit can combine spans with ordinary log lines. If one process has both, nothing shows how they interleave, and the
analysis simply puts its lines after its spans. Example: if a span shows that p delivers a, and a line that p sends b,
then a seems to precede b, although it may not. Such a *mixed* process is a problem.

In the table of events, only spans have a `sequence`.
"""

import numpy as np

from ..arrays import find_firsts, is_valid
from ..execution import Array
from ..tables import OTHER, SEND
from .analysis import Analysis


def report_mixed_processes(analysis: Analysis) -> None:
    """Report the processes with both spans and lines, and drop the findings that may rest on the order of the two."""
    handlers = analysis.handlers
    if handlers is None or handlers.table["sequence"].null_count in (0, handlers.table.num_rows):
        return
    execution = handlers.execution
    is_span, is_send = is_valid(handlers.table["sequence"]), execution.kind == SEND
    has_message = (execution.kind != OTHER) & (execution.message >= 0)

    def find_in_both(values: Array, chosen: Array) -> Array:
        """Return the values, such as processes, that occur both in `chosen` spans and in `chosen` lines."""
        return np.intersect1d(values[chosen & is_span], values[chosen & ~is_span])

    mixed = find_in_both(execution.process, has_message)
    shares_messages = len(find_in_both(execution.message, has_message)) > 0
    # Causality passes from lines to spans, or back, only at a mixed process that sends. It counts if it passes back
    # at a second one, or if a process delivers messages of both kinds. With keys, any two handlers may also race.
    is_compared = len(mixed) > 1 or len(find_in_both(execution.process, has_message & ~is_send)) > 0
    passes_causality = is_compared and np.isin(mixed, execution.process[is_send]).any()
    if not (len(mixed) and (shares_messages or handlers.rules.key or passes_causality)):
        return
    lines = np.flatnonzero(has_message & ~is_span & np.isin(execution.process, mixed))
    for event in lines[np.sort(find_firsts(execution.process[lines]))].tolist():
        text = f"{execution.show_process(execution.process[event])} has both spans and lines"
        analysis.report_at(execution, event, "spans-and-lines", text)
    races = analysis.check.races
    analysis.check.races = races.select(is_span[races.event] == is_span[races.other])
    # The check for keys and handlers treats lines and spans as concurrent, so its findings do not rest on their order.
    has_threads = bool(handlers.rules.key) or not handlers.is_plain
    if shares_messages or not has_threads:
        analysis.withdraw_violations()
