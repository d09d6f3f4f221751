"""Partial-order reduction: a search that takes idle receipts at once, and defers losses and duplicates.

A stable idle receipt, such as that of a repeated acknowledgement, commutes with every other step, so one place in the
run suffices. The search assumes stability, and `idle_receipts` tests it afterwards; if the test fails, another round
of the search treats those receipts as ordinary steps. Every stored state is reachable. A path of the reduced graph
omits steps, and `reduced_paths` puts them back into a counterexample.
"""

from collections import Counter
from dataclasses import replace

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import is_global
from precede.checker.core.property_records import AGREEMENT
from precede.checker.core.result import Schedule
from precede.checker.support.errors import ImpureModel, ModelError
from precede.checker.support.stop_reason import Stopped
from precede.models import Model
from ..checks.local_checks import DEADLOCK, FAILED, FAILURE, NEEDLESS_DELAY, PROPERTY_BITS
from ..checks.property_monitors import Properties
from ..searches.breadth_first import BreadthFirstSearch
from ..searches.search import Search, ViolationSite, split_bits
from ..states.state_vectors import NO_ACTION, FirstViolations, Scratch
from ..storage.allocation import new_table, reserve, reserve_hashed
from ..storage.settings import SystemConfig
from ..storage.step_tables import MissingSteps
from ..storage.tables import Array
from .idle_receipts import find_values, mark_unstable_receipts
from .reduced_cycles import has_fair_component, may_have_cycle
from .reduced_paths import FullRun, ReducedStep
from .reduced_successors import expand_reduced, intern_state
from .reduced_tables import (
    ABSORB_NOTHING,
    ABSORBED,
    NO_EDGES,
    NO_PROCESS,
    UNDELIVERED_EDGES,
    UNSTABLE,
    Moves,
    ReducedStates,
    ReducedTables,
    ReductionRules,
    StepEdges,
    StepUses,
)

MAX_ROUNDS = 6
"""After this many rounds with unstable receipts, no receipt is absorbed."""
TRIAL_STATES = 30_000
"""The search gives up if it has reduced nothing among this many states: the full search is then faster."""
SPARE_MISSING_ROWS = 16
"""Even for one state, the list of missing steps has room for those of so many more, which saves repetitions."""
NOTHING_REDUCED = Stopped("nothing can be reduced")


def allows_reduction(calls: ModelCalls, bounds: Bounds, properties: Properties) -> bool:
    """Return whether the reduction preserves these properties, and the problem has steps that it may save."""
    # A model that overrides `joint` has steps that all processes take together.
    if calls.channel_rule == "rendezvous" or type(calls.model).joint is not Model.joint:
        return False
    is_preserved = all(item == AGREEMENT.name or not is_global(item) for item in properties)
    return is_preserved and (any(bounds.faults) or not calls.model.direct)  # else no receipt is idle


def defers_faults(system: SystemConfig) -> bool:
    """Return whether there are faults that the reduced search takes only at some moments."""
    return system.partial_sends or system.losses > 0 or (system.duplicates > 0 and not system.queued)


def count_allowed_replies(system: SystemConfig) -> int:
    """Return the most packets that an absorbed receipt may transmit. In a queue, their order matters."""
    return 0 if system.queued else 1


class ProbingSearch(BreadthFirstSearch):
    """A full search that tells the caller whether the reduction is worth trying.

    Its limit on states applies only once it has met something that the reduction could save. So it either finishes, or
    stops at a small limit, and the caller then starts a `ReducedSearch`.
    """

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        self._limits = self.watch.limits
        if not defers_faults(self.space.system):
            self.watch.limits = replace(self._limits, states=None)
        super().run()

    def compute_missing(self, missing: MissingSteps) -> bool:
        """Compute the missing local steps, and look for idle receipts among them; return False if interrupted."""
        if not super().compute_missing(missing):
            return False
        if self.watch.limits is not self._limits and self._has_idle_receipt(missing):
            self.watch.limits = self._limits  # there is something to save: from now on the limit on states applies
        return True

    def _has_idle_receipt(self, missing: MissingSteps) -> bool:
        """Return whether one of these receipts leaves its local state as it is, and has few enough replies."""
        locals_, packets = missing.pairs[: missing.pair_count[0]].T
        table, steps = self.space.steps, find_values(self.space.known_steps, locals_, packets)
        locals_, steps = locals_[steps >= 0], steps[steps >= 0]
        has_few_replies = table.length[steps] <= count_allowed_replies(self.space.system)
        return bool(np.any((table.next[steps] == locals_) & has_few_replies))


class ReducedSearch(Search):
    """A breadth-first search of the reduced state graph, on one thread. It does not apply to scenarios.

    A round fills `stored` with its states, and `uses` with what it has done with each local step: taken it, absorbed
    it, or found it unstable. `rules` has its settings for the kernel. `max_replies` is the most packets that an
    absorbed receipt may transmit.
    """

    watched = NO_PROCESS  # one whose receipts are never absorbed; `input_sequences` sets it, to see all its inputs
    recorded = NO_EDGES  # which transitions are kept in `edges`

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        self.uses = new_table(StepUses)
        self._paths: dict[int, list[ReducedStep]] = {}
        """For each violated bit: the path to the violating state, or to the state before the violating step."""
        # The bit of the property Agreement; 0 if it is not checked.
        self._agreement = sum(bit for bit, item in self.monitor.global_monitor.items.items() if item == AGREEMENT.name)
        self._liveness = sum(self.wanted) & (DEADLOCK | self._agreement)  # DEADLOCK is the bit of Delivery
        self.max_replies = count_allowed_replies(self.space.system)
        if not self._search_until_stable() or self.watch.is_interrupted():  # the test of stability may be unfinished
            return
        # A fair cycle can violate a liveness property too. One more round records the edges.
        if self._liveness & ~sum(self.violations) and may_have_cycle(self.space, self.uses):
            self.recorded = self.recorded or UNDELIVERED_EDGES
            if not self._search_round():
                return
            self.returns = has_fair_component(self.space, self.uses, self.edges, self.states)
            if self.returns and self._agreement:  # `pending` properties are those that a cycle may violate
                self.monitor.global_monitor.pending.add(self._agreement)
        self.complete = True

    def _search_until_stable(self) -> bool:
        """Search, test that the absorbed receipts were stable, and repeat until they all were; False if stopped."""
        for _ in range(MAX_ROUNDS):
            if not self._search_round():
                if not self.rules.is_endless[0]:
                    return False
                self.max_replies = 0  # replies keep causing replies: absorb only receipts without any
                continue
            try:
                if not mark_unstable_receipts(self):
                    return True
            except ImpureModel:
                raise
            except ModelError:  # on a step that may be in no run: the full search finds out
                self.watch.reason = NOTHING_REDUCED
                return False
        self.max_replies = ABSORB_NOTHING  # every round was in vain
        return self._search_round()

    def _search_round(self) -> bool:
        """Search the reduced graph from its initial state; return whether all its states were expanded."""
        # FAILURE is the bit of a step in which the model or a property raised an exception. FAILED is that bit as the
        # tables of steps hold it, in a signed 32-bit number. A step with one of `bits` is never absorbed.
        bits = sum(self.wanted) & ~DEADLOCK | FAILED
        self.rules = ReductionRules(
            max_replies=self.max_replies,
            watched=self.watched,
            bits=bits,
            agreement=self._agreement,
            edges=self.recorded,
            transitions=np.zeros(1, np.int64),
            is_endless=np.zeros(1, np.int64),
        )
        self.uses.how[:] &= UNSTABLE  # of earlier rounds, keep only which receipts must not be absorbed
        self.edges = new_table(StepEdges)
        self.stored = new_table(ReducedStates, row=self.initial.shape)
        self.stored.row[0] = self.initial
        no_parent, no_cut = -1, 0
        intern_state(self.stored, no_parent, NO_ACTION, no_cut)
        # The store is also the queue: `position` is the next state to expand, and its level ends at `level_end`.
        self.states, self.depth, position, level_end = 1, 0, 0, 1
        while position < self.stored.size[0]:
            if position == level_end:
                self.depth, level_end = self.depth + 1, int(self.stored.size[0])
            end = min(position + self.block_size(self.states), level_end)
            if not self._expand_block(np.arange(position, end, dtype=np.int32)) or self.is_decided:
                return False
            if self.watch.must_stop(self.states, self.transitions, self.states - end, self.depth):
                return False
            if position < TRIAL_STATES <= end and not self.recorded and not self._has_reduced():
                self.watch.reason = NOTHING_REDUCED
                return False
            position = end
        return True

    def _has_reduced(self) -> bool:
        """Return whether this round saves anything over the full search so far."""
        return defers_faults(self.space.system) or bool(np.any(self.uses.how & ABSORBED))

    def _expand_block(self, waiting: Array) -> bool:
        """Expand these states, and compute the local steps that they need. Return False if that was stopped."""
        while len(waiting):
            tables = self._prepare_tables(len(waiting))
            expand_reduced(self.space.kernel_tables, tables, waiting)
            self.states, self.transitions = int(self.stored.size[0]), int(self.rules.transitions[0])
            self._collect_paths(tables.found)
            # The states that lacked a local step or room are expanded again, once the model has been called.
            missing = tables.missing
            waiting = missing.rows[: missing.row_count[0]]
            if self.rules.is_endless[0] or (len(waiting) and not self.compute_missing(missing)):
                return False
        return True

    def _prepare_tables(self, rows: int) -> ReducedTables:
        """Reserve room for all that the kernel may store for `rows` states, and give it fresh buffers."""
        space = self.space
        # Room for one state: the full search's bound, plus the model's alternatives for one more event per packet.
        most_successors = self.max_successors + space.max_packets * space.model.max_alternatives
        # A crash may cut off any subset of a step's k packets, which multiplies the successors by up to 2**k. That
        # is rare, so this `worst_case` is reserved only once, on top of the `usual` room for all states. The kernel
        # begins no further state once `usual` is used up, which is at `last_start` states or `last_edge` edges.
        worst_case = most_successors << space.model.max_transmitted if space.system.partial_sends else 0
        usual = rows * most_successors
        self.stored = reserve_hashed(self.stored, usual + worst_case + 1)
        reserve(self.edges, usual + worst_case if self.recorded else 0)
        last_start, last_edge = int(self.stored.size[0]) + usual, int(self.edges.size[0]) + usual
        self.reserve_uses()
        # The receipts of successors are missing too. What does not fit is listed when the state is expanded again.
        missing = space.new_missing(rows + SPARE_MISSING_ROWS, most_successors)
        found = FirstViolations(*(np.zeros(length, np.int64) for length in (1, PROPERTY_BITS, PROPERTY_BITS)))
        scratch = Scratch(np.zeros(space.max_packets, np.int64), np.zeros(space.max_packets, np.bool_))
        moves = new_table(Moves)
        reserve(moves, most_successors)
        # `missing.others` lists the local states whose internal steps and faults are not computed yet. A cut needs
        # the crash of the local state after a step, so each successor may add an entry.
        spare_others = usual if space.system.partial_sends else 0
        missing = missing._replace(others=np.zeros(len(missing.others) + spare_others, np.int32))
        return ReducedTables(
            self.rules,
            states=self.stored,
            edges=self.edges,
            uses=self.uses,
            missing=missing,
            found=found,
            scratch=scratch,
            moves=moves,
            last_start=last_start,
            last_edge=last_edge,
            spare_others=spare_others,
        )

    def reserve_uses(self) -> None:
        """Give `uses` an entry for each local step, with the local state `after` it if no crash cuts it short."""
        new = slice(int(self.uses.size[0]), int(self.space.steps.size[0]))
        self.uses.size[0] = new.stop
        reserve(self.uses, 1)
        self.uses.after[new] = self.space.settle(self.space.steps.next[new].copy())

    def multiplicities(self, table: str) -> Array:
        """Return 1 for each reached entry of the table `locals` or `packets`, else 0.

        Local states that remember the packets of their last step, for a crash to cut off, are left out: only the
        replays of counterexamples have reached those.
        """
        reached = super().multiplicities(table).copy()
        if table == "locals":
            numbers = np.flatnonzero(reached).astype(np.int32)
            reached[numbers[self.space.settle(numbers) != numbers]] = 0
        return reached

    def widen(self, length: int) -> None:
        """Lengthen all state vectors to hold more packets in transit."""
        super().widen(length)
        rows = np.zeros((len(self.stored.row), len(self.initial)), np.int32)
        rows[: self.states, : self.stored.row.shape[1]] = self.stored.row[: self.states]
        self.stored = self.stored._replace(row=rows)

    def _collect_paths(self, found: FirstViolations) -> None:
        """Keep the path to each new violation."""
        stored = self.stored
        for bit in split_bits(int(found.mask[0]) & (sum(self.wanted) | FAILURE) & ~sum(self.violations)):
            number, last = (int(column[bit.bit_length() - 1]) for column in (found.row, found.action))
            path = []
            while number > 0:
                packets = self.decoder.packet_numbers(stored.row[number])
                path.append(ReducedStep(int(stored.action[number]), int(stored.cut[number]), Counter(packets)))
                number = int(stored.parent[number])
            self._paths[bit] = path[::-1]
            # State numbers last for one round only, so the site names the path instead, by its negated bit.
            self.record_violation(bit, ViolationSite(len(path), -bit, last))

    def trace_to(self, hit: ViolationSite) -> tuple[Schedule, Array, Array]:
        """Return the run to a violation, with its absorbed receipts and deferred faults, and its last two states.

        `hit.state` is the negated bit of the violation (see `_collect_paths`).
        """
        if hit.state == 0:  # the initial state
            return self.replay_actions([])
        bit, run = -hit.state, FullRun(self)
        for step in self._paths[bit]:
            run.take_reduced(step.action, step.cut)
            # The search sees a needless delay only after absorbing, but the run ends as soon as it has one.
            while not (bit == NEEDLESS_DELAY and self._has_needless_delay(run.row)) and run.absorb_one(step.packets):
                pass
        if hit.action != NO_ACTION:
            run.take_reduced(hit.action)
        if bit & self._liveness:
            run.lose_receivable_packets()
        return self.replay_actions(run.actions)

    def _has_needless_delay(self, row: Array) -> bool:
        return bool(self._expand_on_demand(row[None]).found.mask[0] & NEEDLESS_DELAY)
