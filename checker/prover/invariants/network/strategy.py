"""The proof strategies for a model with buffers, relays or signals.

A strategy guesses an invariant, which Z3 then proves. `NetworkStrategy` samples global states (sampling.py), and
searches (houdini.py) among two kinds of candidate conjuncts: meanings of single variables, such as "V[k] counts the
known messages of k", and clauses about the whole system, such as "a message in the buffer of d has arrived at d".
`DeltaStrategy` adds candidates for a model that transmits only what has changed since its previous packet.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from precede.checker.core.problem import Problem
from precede.checker.core.property_records import SEND_PROGRESS
from precede.proofs.framework.solver import defer_signals
from ...trusted.requirements import list_goals
from ...trusted.smt.terms import PROCESS, Term, expand
from ...trusted.symexec.encoding.shapes import ENTRY, has_groups, has_message, walk_shapes
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.loops.buffer_loops import translate_with_loops
from ...trusted.symexec.translation.delta_encoding import DecodingModel
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.methods import KEY_IS_NUMBER
from ...trusted.symexec.translation.model_interface import STATE
from ...trusted.theories.network.axioms import basic_invariants
from ...trusted.theories.network.conditions import DeltaConditions, NetworkConditions
from ...trusted.theories.network.redundant_fields import (
    find_buffer_axis,
    find_collections,
    find_id_axis,
    find_redundant_fields,
)
from ...trusted.theories.theory import SYSTEM, Conjunct, Theory
from ..base.houdini import Budget, InvariantSearch
from ..base.sampling import Samples
from ..base.strategy import Strategy
from . import delta_templates
from .atoms import Family, Occurs
from .exploration import explore_batches
from .flow_control import find_flow_candidates
from .houdini import NetworkSearch
from .link_templates import find_batch_conjuncts, generate_link_families
from .loop_observer import IteratingObserver
from .mentions import has_entry_fields
from .queue_templates import generate_queue_families
from .sampling import COMPARED_RUNS, RELAY_RUNS, RUNS, sample_protocol
from .templates import generate_families


class NetworkStrategy(Strategy[SymbolicProtocol]):
    """The strategy for a model with signals, buffers or relays."""

    theory_type = NetworkConditions
    """The class that generates the conditions for Z3."""
    observer_type = IteratingObserver
    skipped_paths: Sequence[str] = ()
    """Further fields of the state, by their dotted names, for which no candidates are generated."""

    def sample_runs(self) -> Samples:
        """Sample random runs, and compare each of their steps with the encoding.

        The first encoding lets a loop over a buffer iterate at most once in a call. If a run disagrees with that, the
        model is translated again with one step for each iteration (`protocol.loops`), and sampled anew.
        """
        protocol = self.encoding
        if has_groups(protocol.state, protocol.control, *protocol.signals):
            what = "a set of processes is the key of an entry, and the model is not direct"
            raise Unsupported(what).at(protocol.handler("send").location)
        runs: Sequence[tuple[int, int]] = RUNS
        if protocol.traffic.second_copies:
            runs = RELAY_RUNS
        elif self._delivers_unknown_sender():  # no guess can give a proof, and a few runs show where it fails
            runs = COMPARED_RUNS
        try:
            return sample_protocol(
                self.loaded, protocol, self.bounds, self.on_progress, runs, self.observer_type, self.interpret
            )
        except Unsupported as error:  # the formulas disagree with Python, perhaps because they allow only one iteration
            traffic = protocol.traffic
            if error.what.endswith(KEY_IS_NUMBER) and not traffic.key_offset:  # the keys may count from 0
                traffic = traffic._replace(key_offset=-1)
            elif protocol.loops or traffic.batches:
                raise
            with defer_signals():  # delays Ctrl-C while Z3 runs; unrelated to the model's signals
                protocol = translate_with_loops(
                    self.loaded.model, self.bounds.dests, traffic=traffic, size=self.problem.size
                )
            if not protocol.loops:
                raise
        self.encoding = protocol
        return self.sample_runs()

    def _delivers_unknown_sender(self) -> bool:
        """Return whether a loop delivers a stored message whose sender does not follow from its key in the buffer.

        That happens if the keys are ids from the control information. The proof must show that the delivered message
        was sent, but no template describes a process that an entry stores.
        """
        entries = tuple(path + ENTRY for path in self._list_buffers())

        def is_stored(sender: Term) -> bool:
            return any(symbol.sort == PROCESS and symbol.name.startswith(entries) for symbol in sender.symbols)

        deliveries = [branch for loop in self.encoding.loops for move in loop.moves for branch in move.deliveries]
        senders = [branch.item.items[0] for branch in deliveries]
        if not any(map(is_stored, senders)):  # the usual case needs no query to Z3
            return False
        with defer_signals():
            definitions = find_redundant_fields(self.encoding)
        return any(is_stored(expand(sender, definitions)) for sender in senders)

    def create_search(self, samples: Samples, hints: Sequence[Conjunct], budget: Budget) -> InvariantSearch:
        """Create the search among the hints, the clauses, and the meanings of the variables that need one."""
        with defer_signals():
            conditions = self.theory_type(self.encoding, self.bounds)
        hints = [*hints, *self.find_extra_candidates(conditions, samples)]
        if SEND_PROGRESS.name in list_goals(self.problem) and conditions.may_refuse_sends:
            hints += find_flow_candidates(conditions, samples.global_states)
        skipped = [*self.skipped_paths, *self._list_buffers(), *self._list_eliminated_fields(conditions)]
        generators = partial(self.create_generators, samples, skipped)
        return NetworkSearch(conditions, samples.global_states, self.list_families, generators, hints, budget)

    def _list_buffers(self) -> list[str]:
        """Return the paths of the collections whose keys name messages. Clauses describe them, not the causal past."""
        protocol = self.encoding
        if protocol.traffic.batches:
            return []
        find_axis = find_id_axis if protocol.traffic.second_copies else partial(find_buffer_axis, protocol)
        return [path for path, shape in find_collections(protocol.state) if find_axis(shape) is not None]

    def _list_eliminated_fields(self, conditions: NetworkConditions) -> Iterator[str]:
        """Yield the paths of the fields of entries that the proof replaces by a term that they always equal."""
        traffic = self.encoding.traffic
        for symbol, definition in conditions.redundant_fields.items() if traffic.second_copies else ():
            # A field that is defined as itself, such as the entries of a clock in a dict, still needs a meaning.
            is_eliminated = traffic.batches or definition is not symbol(*symbol.axes)
            if is_eliminated and ".entry" in symbol.name:
                yield symbol.name

    def list_families(self, conditions: NetworkConditions, occurs: Occurs) -> Iterator[Family]:
        """Yield the templates of the clauses about the whole system."""
        if conditions.traffic.second_copies:
            return generate_link_families(conditions, occurs)
        # The entries of a queue may store more than a message, such as what it waits for.
        return (generate_queue_families if has_entry_fields(conditions) else generate_families)(conditions, occurs)

    def _list_basic_invariants(self) -> Iterable[Term]:
        return basic_invariants(self.encoding).values()

    def find_extra_candidates(self, theory: Theory, samples: Samples) -> Iterable[Conjunct]:
        """Return guesses about which earlier messages a packet carries, if it has batches; else the usual ones."""
        if self.encoding.traffic.batches:
            return find_batch_conjuncts(self.encoding, samples.interpretations)
        return super().find_extra_candidates(theory, samples)

    def find_known_limit(self) -> str | None:
        """Return the known limit, if messages wait in a collection whose entries no guess can relate to them."""
        protocol = self.encoding
        if protocol.loops:
            for path, shape in find_collections(protocol.state):
                holds_messages = any(map(has_message, walk_shapes(shape))) and not protocol.traffic.second_copies
                if holds_messages and find_buffer_axis(protocol, shape) is None:
                    return f"the keys of {path} do not name its messages, so no guess describes it"
        return None

    def check_global_states(self, conjuncts: Sequence[Conjunct], sends: int) -> Iterator[bool]:
        """Yield, for each global state reachable with `sends` sends, whether the conjuncts about the system hold.

        The states of one breadth-first level are evaluated together, and share their answer.
        """
        if not all(super().check_global_states(conjuncts, sends)):
            yield False
        formulas = [*self._list_basic_invariants(), *(one.formula for one in conjuncts if one.holder == SYSTEM)]
        bounds = replace(self.bounds, sends=sends, sends_per_process=None)
        for level in explore_batches(self.observer_type(self.loaded, self.encoding, bounds), self.on_progress):
            yield from [all(map(level.holds, formulas))] * len(level.tables)  # one answer for each state of the level


class DeltaStrategy(NetworkStrategy):
    """The strategy for a model that transmits differences. It proves a wrapper that also rebuilds the full values."""

    theory_type = DeltaConditions

    def __init__(
        self, problem: Problem, encoding: SymbolicProtocol, samples: Samples, on_progress: Callable[[str], None]
    ) -> None:
        super().__init__(problem, encoding, on_progress)
        self._samples = samples
        self.notes = {"rebuilt": delta_templates.NOTE}  # a footnote to the printed invariant

    def sample_runs(self) -> Samples:
        """Return the samples that were taken to decide that this strategy applies."""
        return self._samples

    def find_extra_candidates(self, theory: Theory, samples: Samples) -> Iterable[Conjunct]:
        """Return guesses about the decoded values, and note the fields that need no others."""
        model = self.loaded.model
        assert isinstance(model, DecodingModel)
        more, self.skipped_paths = delta_templates.find_candidates(model, self.encoding, samples.interpretations[STATE])
        return more
