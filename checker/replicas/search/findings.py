"""What a search has found so far: the shortest violation of each property, and counts of what was really checked.

Longer runs then need not be explored. The counts let the result say "incomplete" instead of "holds" if, say, no two
views were ever compared. The file also has the accounting of faults, which both exhaustive searches share.
"""

from collections.abc import Callable, Sequence
from operator import add, le, sub
from typing import NamedTuple

from precede.checker.core.external import NO_FAILURE
from precede.checker.support.progress import counted, join_with_and
from ..execution import Move
from ..histories import History
from ..invariants import LOCAL_EFFECT, ReplicaStep
from ..problem import ReplicaProblem

UNBOUNDED = 10**6
"""A number of steps that no run reaches."""


class Faults(NamedTuple):
    """Numbers of faults: those that a run has used, or those that the bound still allows."""

    reloads: int = 0  # a replica saves its state and loads it again
    duplicates: int = 0  # this and the next: of packets
    losses: int = 0
    jumps: int = 0  # a replica's clock jumps ahead

    def plus(self, other: Faults) -> Faults:
        """Return the sum for each kind."""
        return Faults(*map(add, self, other))

    def minus(self, other: Faults) -> Faults:
        """Return the difference for each kind."""
        return Faults(*map(sub, self, other))

    def fits(self, allowed: Faults) -> bool:
        """Return whether no kind is more frequent than allowed."""
        return all(map(le, self, allowed))


NO_FAULT = Faults()
FAULT_OF_MOVE = {"reload": Faults(reloads=1), "duplicate": Faults(duplicates=1), "lose": Faults(losses=1)}
"""What each kind of `Move` that is a fault uses up."""
ONE_JUMP = Faults(jumps=1)
JUMP_MILLISECONDS = 7_200_000
"""The length of every clock jump in an exhaustive search: two hours, which outlasts most timeouts."""


def list_jumps(spare: Faults) -> tuple[int, ...]:
    """Return the jumps of the clock that may precede an operation, in milliseconds."""
    return (0, JUMP_MILLISECONDS) if spare.jumps else (0,)


class Finding(NamedTuple):
    """A violating run, with the replicas where it shows: two for Convergence, none for an invariant on all views.

    If a user's invariant takes a list of operations, `operations` is the list for which it was false.
    """

    moves: Sequence[Move]
    replicas: tuple[int, ...]
    operations: tuple[ReplicaStep, ...] = ()


class Findings:
    """The shortest `Finding` for each property, and counts. Only runs of fewer than `limit` steps still matter.

    Once the program has failed in some run (NoFailure), that run sets the limit, since each failure costs a restart.
    """

    def __init__(self, properties: Sequence[str]) -> None:
        self._properties = properties
        self.best: dict[str, Finding] = {}  # by the name of the property
        self.limit = UNBOUNDED
        self.comparisons = 0
        """How often replicas with at least one update were compared."""
        self.steps = 0
        """The steps of a random search."""
        self.reloads = 0
        """How often a view was compared before and after a reload."""
        self.effects = 0
        """How often the view after an operation was compared with its stated effect."""
        self.operations: set[str] = set()
        """The operations that were possible in some run."""
        self.has_changed_view = False  # whether any operation has done so
        self.silent_operations: set[str] = set()
        """The operations that changed a view but sent no update, if no other operation can send that change."""
        self.compared: set[tuple[str, ...]] = set()
        """The sorted names of the operations behind each set of views that were compared."""
        self.refused: set[tuple[str, ...]] = set()
        """The same for views that were not compared because of a declared refusal."""

    def describe_blind_spot(self) -> str | None:
        """Name what was never compared because of refusals: some operations ("undo"), or runs of some length
        ("3 operations"). Return None if there is no such gap."""
        if names := set().union(*self.refused) - set().union(*self.compared):
            return join_with_and(sorted(names))
        most = max(map(len, self.compared), default=0)
        return counted(most + 1, "operation") if any(len(names) > most for names in self.refused) else None

    def add(
        self,
        name: str,
        steps: int,
        replicas: tuple[int, ...],
        build_moves: Callable[[], Sequence[Move]],
        operations: tuple[ReplicaStep, ...] = (),
    ) -> None:
        """Keep a violation of the property `name` in `steps` steps, if it is the shortest so far.

        `build_moves` returns its run, and is called only then. `replicas` and `operations` are as in `Finding`.
        """
        if steps < min(self.limit, self.length(name)):
            self.best[name] = Finding(build_moves(), replicas, operations)
            # LocalEffect seldom fails too, so it alone does not keep the search going after another violation.
            awaited = [one for one in self._properties if one != LOCAL_EFFECT or one in self.best]
            lengths = map(self.length, [NO_FAILURE] if NO_FAILURE in self.best else awaited)
            self.limit = max(lengths, default=UNBOUNDED)

    def check_effect(
        self, problem: ReplicaProblem, history: History, steps: int, build_moves: Callable[[], Sequence[Move]]
    ) -> None:
        """Check LocalEffect for the last input of a history, which ends a run of `steps` steps."""
        if problem.local_effect and ReplicaStep.from_history(history).name in problem.interface.local_effects:
            self.effects += 1
            if history.reply.expected is not None:
                self.add(LOCAL_EFFECT, steps, (history.me,), build_moves)

    def length(self, name: str) -> int:
        """Return the steps of the shortest known violation of a property; `UNBOUNDED` without one."""
        return len(self.best[name].moves) if name in self.best else UNBOUNDED


def replace_item[Item](items: tuple[Item, ...], index: int, item: Item) -> tuple[Item, ...]:
    """Return a tuple with one item replaced."""
    return (*items[:index], item, *items[index + 1 :])
