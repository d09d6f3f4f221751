"""Guesses an invariant for an algorithm whose clock advances at deliveries as well as at sends.

The prover guesses what a variable means by comparing it, in states from random runs, with counts of messages, as in
"V[k] is the count of the messages of k that this process knows of". No such guess fits a clock that counts deliveries
too. So this strategy pretends that each delivery is followed by the send of a message to nobody. If a process sends,
delivers and sends again, its messages 1 and 2 become 1 and 3, with an imaginary message 2 between them. The clock then
counts messages again, and the usual guesses apply.

This module renumbers the sampled states in that way; trusted/theories/base/event_clocks.py does the same in the
formulas for Z3. strategies.py chooses `EventClockStrategy` if `counts_events` says that it fits the algorithm.
"""

from collections import Counter
from collections.abc import Iterable
from functools import lru_cache

from precede.checker.core.causal_past import Past, Sent
from precede.models import Message
from precede.proofs.framework.solver import defer_signals
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation
from ...trusted.smt.solver import is_valid
from ...trusted.symexec.translation.algorithm import Action, SymbolicAlgorithm
from ...trusted.symexec.translation.handlers import Move, SymbolicProtocol
from ...trusted.symexec.translation.model_interface import CONTROL, ME, STATE
from ...trusted.theories.base import axioms
from ...trusted.theories.base.event_clocks import EventConditions, ignores_message_numbers
from ...trusted.theories.theory import Conjunct, Theory
from .interpretations import CopyWithPast, StateWithPast, build_interpretation
from .sampling import Samples
from .strategy import CausalPastStrategy

NOTE = "each delivery counts as one more message of its process, to nobody: so a count of messages is one of events"
"""The footnote to a printed invariant that has the word "message"."""


def _renumber_message(message: Message, before: Past) -> Message:
    """Number a message by its position among all sends and deliveries of its sender; `before` is its send's past."""
    return message._replace(number=message.number + len(before.delivered_at(message.sender)))


@lru_cache(maxsize=4096)
def _renumber_past(past: Past) -> Past:
    """Return the past with its sends renumbered, and with an imaginary message, of empty past, for each delivery."""
    renumbered = [Sent(_renumber_message(send.message, send.past), _renumber_past(send.past)) for send in past.sent]
    event_counts = Counter([*(send.message.sender for send in renumbered), *(p for _, p in past.delivered)])
    # Each event (process, number) that is no real send is a delivery, and gets a message without destinations.
    sends = {send.id for send in renumbered}
    deliveries = {(p, t) for p, count in event_counts.items() for t in range(1, count + 1)} - sends
    return Past(frozenset([*renumbered, *(Sent(Message(p, t, frozenset()), Past()) for p, t in deliveries)]))


def interpret_with_events(
    algorithm: SymbolicAlgorithm,
    processes: int,
    state: StateWithPast | None = None,
    copy: CopyWithPast | None = None,
) -> Interpretation:
    """Return the tables of either a state or a copy among so many processes, with messages numbered as events."""
    # `holder` selects the SMT functions of a state or of a copy, and `owner` is the process whose past it is.
    if state is not None:
        holder, owner = STATE, state.process
        result = build_interpretation(algorithm, processes, state._replace(past=_renumber_past(state.past)))
    else:
        assert copy is not None
        holder, owner = CONTROL, copy.packet.sender
        packet = copy.packet._replace(message=_renumber_message(copy.packet.message, copy.past))
        result = build_interpretation(algorithm, processes, copy=CopyWithPast(packet, _renumber_past(copy.past)))
    # Repair one table. known(k) counts the messages of k in the past, and followed(k) those that precede another
    # message in it. The latter came out too low, as the imaginary messages have empty pasts. In truth every event is
    # now a send, so the owner's last message follows all the others: only that one is not followed.
    known, *_, followed = axioms.past_symbols(holder)
    counts = result.tables[known].items()
    result.tables[followed] = {(p,): count - 1 if p == owner else count for (p,), count in counts}
    return result


class EventClockStrategy(CausalPastStrategy):
    """The proof strategy for such an algorithm, if it has no buffers and delivers each packet as it receives it."""

    theory_type = EventConditions
    interpret = staticmethod(interpret_with_events)

    def find_extra_candidates(self, theory: Theory, samples: Samples) -> Iterable[Conjunct]:
        """Return none: the usual meanings of the variables must do."""
        self.notes["message"] = NOTE
        return ()


def counts_events(algorithm: SymbolicAlgorithm) -> bool:
    """Return whether this strategy fits: some counter grows both in every send and in every receipt.

    The model must not read the numbers of messages either, or else renumbering them would change what it does.
    """
    if not ignores_message_numbers(algorithm):
        return False
    with defer_signals():  # Ctrl-C must not strike in the middle of a call of Z3
        return not _growing_counters(algorithm.send).isdisjoint(_growing_counters(algorithm.receive))


def find_event_clocks(protocol: SymbolicProtocol) -> dict[smt.Symbol, tuple[str, int]]:
    """Return the counters that grow in a send and in a delivery, each with the place of the step that delivers."""
    at_send = {counter for move in protocol.handler("send").moves for counter in _growing_counters(move)}
    deliveries = ((each.location, move) for each in protocol.handlers for move in each.moves if move.deliveries)
    return {counter: place for place, move in deliveries for counter in _growing_counters(move) & at_send}


def _growing_counters(action: Action | Move) -> set[smt.Symbol]:
    """Return the counters that the step provably increases. For a vector, the process's own item counts."""
    growing = set()
    for cell in action.cells:
        counter = cell.symbol
        # `takes` has the sorts of the function's parameters, and `axes` the parameters: none, or one process.
        if counter.sort == smt.INT and counter.takes in ((), (smt.PROCESS,)):
            grows = smt.lt(counter(*counter.axes), cell.value)
            if is_valid(smt.substitute(grows, dict.fromkeys(counter.axes, ME))):
                growing.add(counter)
    return growing
