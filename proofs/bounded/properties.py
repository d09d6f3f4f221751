"""Boolean encodings of the violations that bounded model checking looks for, after the last step of a run.

Each function returns the formula "the property is violated now", which `search` asks Z3 to satisfy. `Unrolling` holds
the algorithm's runs, and `History` their true causal pasts.

Except for Delivery, one local step shows a violation. In a shortest violating run every other step lies in its past,
since a step that nothing depends on could be omitted. Each encoding restricts the search to such runs, which makes it
faster. A message is named by its origin (see `bounded`).
"""

from collections.abc import Callable, Iterable, Mapping

import z3

from .booleans import Bit, and_not, at_most_one, both, conj, disj, either, iff, implies, neg
from .history import History
from .unrolling import Copy, Unrolling

ViolationQuery = tuple[Bit, list[Bit]]
"""The formula for a violation after the last step, and the constraints that a shortest such run satisfies."""


def causal_order(runs: Unrolling, history: History) -> ViolationQuery:
    """Encode a violation of CausalOrder: the last step delivers a message too early."""
    return history.too_early, list(leads_to_last(runs))


def no_needless_delay(runs: Unrolling, history: History) -> ViolationQuery:
    """Encode a violation of NoNeedlessDelay: a copy waits although its predecessors are delivered."""
    waiting = [(copy, waits_needlessly(runs, history, copy)) for copy in runs.copies if not copy.is_signal]
    violation = runs.abbreviate("needless", disj(bit for _, bit in waiting))
    delayed = {(copy.origin, copy.to): runs.abbreviate("shown", bit) for copy, bit in waiting if bit is not False}
    return violation, list(leads_to_copies(runs, delayed))


def waits_needlessly(runs: Unrolling, history: History, copy: Copy) -> Bit:
    """Return whether the copy is in transit and not ready, although its predecessors are delivered."""
    return conj([copy.in_transit, history.is_due(copy), neg(runs.is_ready(copy))])


def delivery(runs: Unrolling, history: History) -> ViolationQuery:
    """Encode a violation of Delivery: a message is undelivered, and no packet can be received.

    The earliest undelivered copy has no undelivered predecessor, so it is needlessly delayed unless another packet
    blocks its channel. Stating this guides the solver.
    """
    undelivered = disj(copy.in_transit for copy in runs.copies if not copy.is_signal)
    stuck = conj([undelivered, *(neg(runs.receivable(copy)) for copy in runs.copies)])
    # Here a signal that is not ready can block its channel, so a deadlock need not involve a needless delay.
    if runs.algorithm.has_signals and runs.bounds.channel == "fifo-delivery":
        return stuck, []
    is_delayed, _ = no_needless_delay(runs, history)
    return both(stuck, is_delayed), []


def minimality(runs: Unrolling, history: History) -> ViolationQuery:
    """Encode a violation of Minimality: the last step stores or sends other facts "message m must still reach d" than
    those that causal order needs (`History.required`)."""
    last, number = runs.steps[-1], len(runs.steps)
    # First the state of the acting process p. `and_not(a, iff(x, y))` reads: a holds, and x differs from y.
    mismatches = []
    for p in runs.processes:
        for origin in runs.origins:
            for d in runs.processes:
                stored = runs.algorithm.state_fact(runs, runs.states[p], origin, d)
                mismatches.append(and_not(last.at[p], iff(stored, history.required(history.pasts[p], origin, d))))
    # Then the copies that the step sends. They need no facts about the message's other destinations.
    past = history.before_send[number]
    for copy in runs.copies:
        if copy.origin == number and not copy.is_signal:
            for origin in range(1, number):
                for d in runs.processes:
                    stored = runs.algorithm.copy_fact(runs, copy.contents, copy.to, origin, d)
                    is_other_dest = False if d == copy.to else last.dests[d]
                    required = and_not(history.required(past, origin, d), is_other_dest)
                    mismatches.append(and_not(copy.exists, iff(stored, required)))
    return disj(mismatches), list(leads_to_last(runs))


def leads_to_last(runs: Unrolling) -> Iterable[Bit]:
    """Return the constraints that every step but the last has a later step that depends on it."""
    return (has_successor(runs, origin) for origin in runs.origins[:-1])


def leads_to_copies(runs: Unrolling, delayed: Mapping[tuple[int, int], Bit]) -> Iterable[Bit]:
    """Yield constraints that select one of the `delayed` copies, keyed by (origin, destination), and make every step
    relevant to it: a later step depends on it, it sends the copy, or it is the last step of the destination."""
    selected = {(origin, to): z3.Bool(f"which[{len(runs.steps)},{origin},{to}]") for origin, to in delayed}
    yield disj(selected.values())
    yield from at_most_one(selected.values())
    for key, bit in selected.items():
        yield implies(bit, delayed[key])
    for origin in runs.origins:
        sends = disj(bit for (sent, _), bit in selected.items() if sent == origin)
        waits = disj(both(bit, runs.step(origin).at[to]) for (_, to), bit in selected.items())
        yield either(has_successor(runs, origin), either(sends, waits))


def has_successor(runs: Unrolling, origin: int) -> Bit:
    """Return whether a later step depends on this one."""
    return runs.abbreviate("followed", disj(runs.depends(later, origin) for later in runs.steps[origin:]))


PROPERTIES: Mapping[str, Callable[[Unrolling, History], ViolationQuery]] = {
    "CausalOrder": causal_order,
    "NoNeedlessDelay": no_needless_delay,
    "Minimality": minimality,
    "Delivery": delivery,
}
