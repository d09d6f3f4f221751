"""The proof strategies for runs in which a message may address its own sender (trusted/theories/self_messages.py).

They are the general strategies with other candidate conjuncts. A variable of a process may count the messages that it
knows through deliveries, as the vector of the textbook's broadcast does, or also those that it has sent itself.
STATE_KNOWN and KNOWN count the former, WHOLE_PAST the latter, and SENT and ALL_SENT only a process's own sends.
"""

import inspect
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any

from precede.checker.core.causal_past import Past
from precede.checker.core.problem import Problem
from precede.checker.search.self_hint import delivers_in_send
from precede.models import Message
from ..trusted.smt import terms as smt
from ..trusted.smt.evaluation import Interpretation, Tables
from ..trusted.symexec.encoding.shapes import has_groups
from ..trusted.symexec.errors import NO_REWRITE, Unsupported, source_location
from ..trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ..trusted.symexec.translation.handlers import SymbolicProtocol
from ..trusted.symexec.translation.model_interface import STATE
from ..trusted.theories.base.axioms import STATE_KNOWN, d, k, t
from ..trusted.theories.components import Component
from ..trusted.theories.network.axioms import KNOWN
from ..trusted.theories.network.conditions import NetworkConditions
from ..trusted.theories.self_messages import (
    ALL_SENT,
    BASIC_INVARIANTS,
    SENT,
    UNDESCRIBED,
    WHOLE_PAST,
    SelfDirectConditions,
    SelfNetworkConditions,
)
from ..trusted.theories.theory import Conjunct, Theory
from .base.candidates import CandidateGenerator, standard_templates
from .base.interpretations import CopyWithPast, StateWithPast, Table, build_interpretation, count_by_sender
from .base.sampling import Samples
from .base.strategy import CausalPastStrategy, Strategy
from .base.templates import Template
from .network.atoms import DELIVERED, HAS_ARRIVED, HAS_LEFT, Atom, Family, Occurs, deduplicate
from .network.loop_observer import IteratingObserver
from .network.relations import find_relations, key_equality_family
from .network.strategy import NetworkStrategy

NOTE = 'a process\'s own message counts as "known" only once it has delivered that message, or one that follows it'
WITHOUT_OWN_DELIVERY = (
    "to prove the deliveries at the other processes, take the message out of `delivered` there, and leave out "
    "self_messages and --self"
)


def create_self_strategy(
    problem: Problem, encoding: SymbolicAlgorithm | SymbolicProtocol, on_progress: Callable[[str], None]
) -> Strategy[Any] | Unsupported:
    """Return the strategy for the model, or the error that says why the theory does not cover it."""
    send = problem.calls.model.send
    if has_groups(encoding.state, encoding.control):
        obstacle = "uses sets of processes as keys"
    elif isinstance(encoding, SymbolicAlgorithm):
        return SelfDirectStrategy(problem, encoding, on_progress)
    elif not (SelfNetworkConditions(encoding, problem.bounds).is_plain or encoding.traffic.batches):
        obstacle = _describe_traffic(encoding)
    elif problem.bounds.self_addressed == "network" and delivers_in_send(problem.calls):  # at-send is proved as network
        return Unsupported("no proof covers a `send` that delivers", WITHOUT_OWN_DELIVERY).at(_locate_delivery(send))
    elif encoding.traffic.batches:
        obstacle = "delivers messages that the packet of another message carries"
    else:
        return SelfNetworkStrategy(problem, encoding, on_progress)
    error = Unsupported(f"with messages to oneself, no proof covers a model that {obstacle}", NO_REWRITE)
    return error.at(source_location(send))


def _describe_traffic(protocol: SymbolicProtocol) -> str:
    """Say why the packets of a model are not just the copies that `send` transmits, one to each destination."""
    if protocol.signals:
        return "sends signals"
    if protocol.relays:
        return "relays messages"
    return "transmits a message more than once" if protocol.traffic.second_copies else "transmits after the send"


def _locate_delivery(send: Callable[..., Any]) -> tuple[str, int]:
    """Return the file and the line of `delivered=` in the method, or else its first line."""
    file, first = source_location(send)
    with suppress(OSError, TypeError):
        lines, start = inspect.getsourcelines(send)
        return file, next((number for number, line in enumerate(lines, start) if "delivered=" in line), first)
    return file, first


def count_through_deliveries(process: int, past: Past) -> Table:
    """Count the messages of each sender that a process has delivered, or that precede one of those."""
    delivered = past.delivered_at(process)
    known = (each for send in past.sent if send.id in delivered for each in (send, *send.past.sent))
    return count_by_sender(Past(frozenset(known)))


def interpret(
    algorithm: SymbolicAlgorithm | SymbolicProtocol,
    processes: int,
    state: StateWithPast | None = None,
    copy: CopyWithPast | None = None,
    sent: Message | None = None,
) -> Interpretation:
    """Build an interpretation as `build_interpretation` does, with the counters of this theory."""
    sample = build_interpretation(algorithm, processes, state, copy, sent)
    if state is not None:
        process, _, past = state
        sample.tables |= {STATE_KNOWN: count_through_deliveries(process, past), SENT: {(): past.count_from(process)}}
    return sample


class SelfObserver(IteratingObserver):
    """An observer with the counters of this theory."""

    def tabulate_state(self) -> Tables:
        """Return the tables of the global functions in the current state."""
        pasts = self.run.pasts.items()
        counters: Tables = {
            KNOWN: {(p, k): t for p, past in pasts for (k,), t in count_through_deliveries(p, past).items()},
            ALL_SENT: {(p,): past.count_from(p) for p, past in pasts},
        }
        return super().tabulate_state() | counters


def _list_templates(component: Component, load: str) -> Iterator[Template]:
    """Yield the usual templates whose functions this theory describes; for a state, each again with its own sends."""
    for template in standard_templates(component, load):
        if not template.when and UNDESCRIBED.isdisjoint(template.term.symbols):
            yield template
            if component.holder == STATE and STATE_KNOWN in template.term.symbols:
                term = smt.expand(template.term, {STATE_KNOWN: WHOLE_PAST.known(*STATE_KNOWN.axes)})
                yield Template(term, template.text.replace("known", "sent or known"))


class _SelfStrategy[Encoding: (SymbolicAlgorithm, SymbolicProtocol)](Strategy[Encoding]):
    """What the strategies for a direct model and for one with buffers share."""

    interpret = staticmethod(interpret)

    def _create_generator(self, component: Component, samples: list[Interpretation]) -> CandidateGenerator:
        load = self.bounds.dests
        return CandidateGenerator(component, samples, load, self.on_progress, _list_templates(component, load))

    def find_extra_candidates(self, theory: Theory, samples: Samples) -> Iterable[Conjunct]:
        """Return none: those about timestamps and differences read counters that this theory lacks."""
        self.notes["known"] = NOTE
        return ()


class SelfDirectStrategy(_SelfStrategy[SymbolicAlgorithm], CausalPastStrategy):
    """The strategy for a direct model."""

    theory_type = SelfDirectConditions


class SelfNetworkStrategy(_SelfStrategy[SymbolicProtocol], NetworkStrategy):
    """The strategy for a model whose receivers have buffers."""

    theory_type = SelfNetworkConditions
    observer_type = SelfObserver

    def list_families(self, conditions: NetworkConditions, occurs: Occurs) -> Iterator[Family]:
        """Yield the templates that relate the entries of the buffers to how far a copy has come."""
        atoms = [DELIVERED, HAS_ARRIVED, HAS_LEFT]
        for relation in find_relations(conditions.protocol, conditions.redundant_fields):
            yield key_equality_family(conditions.protocol, relation)
            for pattern in relation.list_patterns():
                atom = pattern.exists()
                if occurs(atom.term):
                    atoms.append(atom)
        yield Family((k, d, t), Atom(smt.TRUE, "{k}.{t} is any message", cost=0, is_implicit=True), deduplicate(*atoms))

    def _list_basic_invariants(self) -> Iterable[smt.Term]:
        return BASIC_INVARIANTS.values()
