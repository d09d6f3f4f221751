"""Test by search that a process needs every fact that Kshemkalyani and Singhal make it keep (their Theorem 2).

Example: P1 has sent a to P2 and P3. If P1 forgets the fact (a, P2), its next message to P2 does not wait for a, and can
overtake it. So that fact is necessary.

The search tests one process state or one message in transit, the *holder*. It starts from the holder's causal past, the
*cut*, in which all others have the facts that the paper requires. A set of facts is *sufficient* if, given to the
holder, no continuation (further sends and receipts, up to a bound) violates causal order.

1. Take a smallest set that is not yet ruled out, and ask Z3 for a violating continuation. If there is none, stop.
2. Otherwise replay it in `Observer`, an algorithm that uses only facts, to see which missing facts would block it.
3. Rule out the sets that have none of these, and repeat. No sufficient set is lost: more facts only block more.

Could a cleverer algorithm do without a fact? Not if there is an *indistinguishable twin*: a run that looks the same to
the acting processes, but in which the same delivery is correct. In the example, it is the run in which a went to P3
alone.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from .minimal_continuations import Continuations
from .minimal_cut import Cut, Fact, Facts, Move, Observer


@dataclass(frozen=True)
class NecessaryFact:
    """A fact that the holder cannot do without, and the evidence."""

    fact: Fact
    continuation: tuple[Move, ...]  # a shortest one that violates causal order without the fact
    indistinguishable: bool  # some violation has a twin, so no algorithm that sees only the other facts avoids it


@dataclass(frozen=True)
class Optimum:
    """A smallest sufficient set of facts."""

    facts: Facts
    is_unique: bool  # no other set of this size is sufficient
    dropped: tuple[NecessaryFact, ...]  # for each of `facts`, what goes wrong if it is dropped
    questions: int  # the number of Z3 searches for a continuation


@dataclass
class FactMinimiser:
    """The search for the facts that a cut's holder needs, over continuations with at most `sends` more sends.

    `deadline` is a `time.monotonic()` value. Methods raise DeadlineExceeded after it, and Undecided on `unknown`.
    """

    cut: Cut
    sends: int
    deadline: float | None = None

    def __post_init__(self) -> None:
        self._continuations = Continuations(self.cut, self.sends, self.deadline)
        self._queries = 0
        self._blockers: list[list[Fact]] = []  # for each violation so far: a sufficient set has one of these facts

    def find_violation(self, facts: Facts, *, twin: bool = False, shortest: bool = False) -> tuple[Move, ...] | None:
        """Return a continuation that violates causal order if the holder has these facts, or None. Raises
        AssertionError if Z3 and the observer disagree."""
        self._queries += 1
        found = self._continuations.find_violation(facts, twin=twin, shortest=shortest)
        if found is None:
            return None
        if Observer(self.cut, facts).violates(found.moves) is not True:
            raise AssertionError(f"the observer does not do what Z3 found: {found.moves}")
        if found.twin and not is_twin(self.cut, found.twin, facts, found.moves):
            raise AssertionError(f"this is no twin: {found.twin} of {self.cut}")
        return found.moves

    def find_optimum(self) -> Optimum:
        """Return a smallest sufficient set of facts, with the evidence for each fact."""
        smallest = None
        for size in range(len(self.cut.candidate_facts) + 1):
            if (smallest := self._find_sufficient(size)) is not None:
                break
        if smallest is None:
            raise AssertionError(f"no set of facts keeps causal order after {self.cut}")
        is_unique = self._find_sufficient(len(smallest), other_than=smallest) is None
        dropped = tuple(self._show_necessary(fact, smallest) for fact in sorted(smallest))
        return Optimum(smallest, is_unique, dropped, self._queries)

    def _find_sufficient(self, size: int, other_than: Facts | None = None) -> Facts | None:
        """Return a sufficient set of at most `size` facts, or None. No smaller set may be sufficient."""
        while True:
            facts = next((facts for facts in list_hitting_sets(self._blockers, size) if facts != other_than), None)
            if facts is None or (violation := self.find_violation(facts)) is None:
                return facts
            self._blockers.append(self._blocking_facts(violation, facts))

    def _blocking_facts(self, continuation: Iterable[Move], facts: Facts) -> list[Fact]:
        """Return the facts each of which, added to `facts`, blocks the continuation before its violation."""
        moves = tuple(continuation)
        missing = [fact for fact in self.cut.candidate_facts if fact not in facts]
        # `violates` returns None if some copy of the continuation has to wait.
        return [fact for fact in missing if Observer(self.cut, facts | {fact}).violates(moves) is None]

    def _show_necessary(self, fact: Fact, facts: Facts) -> NecessaryFact:
        """Return the evidence that `facts` is not sufficient without `fact`."""
        rest = facts - {fact}
        found = self.find_violation(rest, shortest=True)
        if found is None:
            raise AssertionError(f"{fact} is part of a smallest set and can be dropped")
        return NecessaryFact(fact, found, self.find_violation(rest, twin=True) is not None)


def list_hitting_sets(choices: Sequence[Sequence[Fact]], size: int, chosen: Facts = frozenset()) -> Iterator[Facts]:
    """Yield sets with one fact of each choice, and at most `size` beyond `chosen`; among them all minimal ones."""
    open_choice = min((choice for choice in choices if chosen.isdisjoint(choice)), key=len, default=None)
    if open_choice is None:
        yield chosen
    elif size:
        for fact in open_choice:
            yield from list_hitting_sets(choices, size - 1, chosen | {fact})


def is_twin(cut: Cut, twin: Cut, facts: Facts, moves: Iterable[Move]) -> bool:
    """Return whether `twin` requires exactly `facts` of the holder, gives all acting processes and received copies the
    same facts and destinations as `cut`, and lets the continuation run without a violation."""
    moves = tuple(moves)
    acting = {move.process for move in moves} - ({cut.at} if cut.copy is None else set())
    copies = {(move.taken, move.process) for move in moves if move.taken and move.taken in cut.sent}
    return (
        all(cut.required_at(p) == twin.required_at(p) for p in acting)
        and all(cut.sent[message].dests == twin.sent[message].dests for message, _ in copies)
        and all(cut.required_on(copy) == twin.required_on(copy) for copy in copies if copy != cut.copy)
        and twin.required == facts
        and Observer(twin, facts).violates(moves) is False
    )
