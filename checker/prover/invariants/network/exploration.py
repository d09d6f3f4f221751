"""Enumerates all global states of a model within a bound, by breadth-first search.

After a proof, the invariant is evaluated in each of them, as a test that does not rely on Z3. The model checker cannot
do that, because it does not keep the history that such an invariant reads, such as which packets have arrived. An
`Observer` (observer.py) does. It wraps a `run` of the model, and can `fork` itself and `take` an event.
"""

from collections.abc import Callable, Iterator, Sequence

from precede.checker.core.result import SendEvent
from ...trusted.smt.evaluation import Tables
from ...trusted.smt.terms import INT
from ..base.vectorised import InterpretationBatch
from .observer import Observer


def batch_states(processes: int, states: Sequence[Tables]) -> InterpretationBatch:
    """Batch global states. Integer quantifiers range over 0, the tables' arguments, and one more at each end."""
    # States share most of their tables, so each table is read only once.
    distinct_tables = {id(table): (symbol, table) for state in states for symbol, table in state.items()}
    numbers = {0}
    for symbol, table in distinct_tables.values():
        for position, sort in enumerate(symbol.takes):
            if sort == INT:
                numbers.update(arguments[position] for arguments in table)
    return InterpretationBatch(processes, [min(numbers) - 1, *sorted(numbers), max(numbers) + 1], states)


def explore_batches(start: Observer, on_progress: Callable[[str], None]) -> Iterator[InterpretationBatch]:
    """Yield all global states within the bound, one batch per breadth-first level."""
    for level in explore_levels(start, on_progress):
        yield batch_states(start.run.bounds.processes, [observer.tabulate_state() for observer in level])


def explore_levels[AnyObserver: Observer](
    start: AnyObserver, on_progress: Callable[[str], None]
) -> Iterator[list[AnyObserver]]:
    """Yield a shortest run to each global state within the bound, one list per breadth-first level."""
    level, seen = [start], {start.run.global_state()}
    while level:
        yield level
        before, level = level, []
        for observer in before:
            on_progress(f"checking the invariant: {len(seen):,} global states")
            for event in observer.run.enabled():
                # An observer takes a rendezvous (a send and its receipts as one step) in parts. No send may intervene.
                if not (isinstance(event, SendEvent) and observer.is_in_rendezvous()):
                    (other := observer.fork()).take(event)
                    if (state := other.run.global_state()) not in seen:
                        seen.add(state)
                        level.append(other)
