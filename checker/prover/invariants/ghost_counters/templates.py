"""Guesses what the numbers in states and packets count, for a model that counts packets or all the messages sent.

An example is "got[k] is the count of packets from k to this process so far". component_templates.py lists the guesses
for one component. `GhostCandidateGenerator` takes for each component the first equation that holds in all sampled runs,
and adds weaker statements, such as bounds, where needed. If Z3 cannot prove a candidate conjunct, the search has
`dropped` it when it asks again, and the next one takes its place.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import permutations, product, repeat

from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, holds_in_all
from ...trusted.smt.terms import DEST, INT, PROCESS, ZERO, Term, and_, eq, exists, forall, implies, le, not_, or_
from ...trusted.symexec.translation.handlers import SymbolicProtocol, format_shape
from ...trusted.symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, SIGNAL, STATE, TO
from ...trusted.theories.base.axioms import COUNTERS, k, q, t, u, within
from ...trusted.theories.components import Component, find_components
from ...trusted.theories.ghost_counters.axioms import AMONG_ADDRESSED, IDLE, KIND, NOW
from ...trusted.theories.ghost_counters.conditions import ITERATION_STEPS, GhostConditions
from ...trusted.theories.theory import Conjunct
from ..base import templates
from ..base.candidates import Dropped
from ..base.templates import Template
from .component_templates import ComponentTemplates, entry_templates, is_delivered_here

_FirstHolding = Callable[[Sequence[Template], Sequence[Template]], list[Conjunct]]
"""Given cases and statements about a component, returns the first combination that holds in the samples, if any."""


class GhostCandidateGenerator:
    """Generates the candidates about states and packets. `samples` has the interpretations of each holder."""

    def __init__(
        self, conditions: GhostConditions, samples: dict[str, list[Interpretation]], on_progress: Callable[[str], None]
    ) -> None:
        protocol, token = conditions.protocol, conditions.token
        self.conditions = conditions
        self.token = token  # None if the model has none; `token.held` says that ME has it
        self.samples = samples
        self.on_progress = on_progress
        self._holds_cache: dict[tuple[str, Term], bool] = {}
        of_state = list(find_components(protocol.state, STATE, STATE))
        self._components = {  # by holder
            STATE: of_state,
            CONTROL: list(find_components(protocol.control, CONTROL, CONTROL)),
            SIGNAL: list(_find_signal_components(protocol)),
        }
        self._buffers = [each for each in of_state if _is_keyed_by_message(each) and each.present is smt.TRUE]
        """The sets of the state whose entries may name a message."""
        self._other_candidates = list(_general_candidates(conditions))

    def _holds(self, holder: str, formula: Term) -> bool:
        """Return whether the formula is true in all samples of this holder."""
        if holder == SIGNAL and not self.samples[SIGNAL]:
            return all(self._holds(STATE, one) for one in self._restate_about_states(formula))
        if (holder, formula) not in self._holds_cache:
            self.on_progress(f"trying candidate {len(self._holds_cache) + 1} on the samples")
            self._holds_cache[holder, formula] = holds_in_all(formula, self.samples[holder])
        return self._holds_cache[holder, formula]

    def _restate_about_states(self, formula: Term) -> Iterator[Term]:
        """Turn a candidate about signals into formulas about states, for when no sampled run has a signal.

        Every candidate would hold in an empty sample. So these formulas test it on the signals that a loop or an
        internal step would transmit from a state, whether or not its guard allows that. Signals to ME are excepted.
        """
        for condition in self.conditions.preservation_conditions(Conjunct(SIGNAL, formula, "")):
            if condition.step in (*ITERATION_STEPS, "internal"):
                chosen = [x for x in condition.goal.free if x is not ME]  # by the step, such as the signal's receiver
                yield forall(chosen, or_(*(eq(x, ME) for x in chosen if x.sort == PROCESS), condition.goal))

    def select_strongest(self, dropped: Dropped) -> list[Conjunct]:
        """Return the candidates that hold in the samples and are not `dropped`, without most redundant ones."""
        found = [x for x in self._other_candidates if x.formula not in dropped and self._holds(x.holder, x.formula)]
        for holder, components in self._components.items():
            for component in components:
                found += self._component_candidates(holder, component, dropped)
        # A formula that occurs twice keeps its first wording and its last place.
        distinct = {(conjunct.holder, conjunct.formula): conjunct for conjunct in reversed(found)}
        return list(reversed(distinct.values()))

    def _component_candidates(self, holder: str, component: Component, dropped: Dropped) -> Iterator[Conjunct]:
        """Yield the candidates about one component."""

        def first_holding(cases: Sequence[Template], statements: Sequence[Template]) -> list[Conjunct]:
            """Return the first "in this case, this statement" that holds in all samples, as a list of at most one."""
            for case, statement in product(cases, statements):
                formula = forall(component.symbol.axes, implies(and_(component.present, case.term), statement.term))
                if formula is not smt.TRUE and formula not in dropped and self._holds(holder, formula):
                    return [Conjunct(holder, formula, case.text + statement.text)]
            return []

        if INT not in component.symbol.takes:  # a single value, a vector or a matrix
            yield from self._value_candidates(holder, component, first_holding)
        elif holder == STATE and _is_keyed_by_message(component):  # a collection of messages, or a field of its entries
            for statements in entry_templates(component):
                yield from first_holding([Template(smt.TRUE, "")], statements)

    def _value_candidates(self, holder: str, component: Component, first_holding: _FirstHolding) -> Iterator[Conjunct]:
        """Yield an equation for the whole component, or else for parts of it, and then weaker statements if needed."""
        # A case restricts a statement: not at all (`always`), to some indices ("where k is d"), or to a process with
        # the token. Only a copy belongs to a message, so only its cases may mention one.
        all_cases = templates.case_splits(component)
        always, *index_cases = (case for case in all_cases if holder == CONTROL or NUMBER not in case.term.free)
        general_cases = [always]
        if self.token and holder == STATE:
            general_cases.append(Template(self.token.held, "with the token: "))
        # 1. One equation for all indices.
        component_templates = ComponentTemplates(holder, component, bool(self.token), self._buffers)
        equations = list(component_templates.equalities())
        exact = first_holding(general_cases, equations)
        yield from exact
        if component.symbol.sort != INT:
            return
        # 2. Failing that, an equation for each part of the component, such as the diagonal of a matrix.
        if not exact:
            for case in index_cases:
                yield from first_holding([case], equations)
        # 3. Weaker statements. An equation that always holds makes them needless, unless it counts the messages of one
        # channel (COUNTERS).
        if any(COUNTERS.isdisjoint(c.formula.symbols) for c in first_holding([always], equations)):
            return
        negated_cases = [case for case in index_cases if case.term.op == "not"]  # such as "unless k is d"
        cases = [*general_cases, *negated_cases]
        for statement in component_templates.statements():
            yield from first_holding(cases, [statement])


def _find_signal_components(protocol: SymbolicProtocol) -> Iterator[Component]:
    """Yield the components of each kind of signal, marked like a copy's: so templates can name sender and receiver."""
    for kind, shape in enumerate(protocol.signals):
        is_of_kind = eq(KIND(), smt.constant(kind))
        for component in find_components(shape, SIGNAL, _signal_name(protocol, kind), present=is_of_kind):
            yield replace(component, holder=CONTROL)


def _signal_name(protocol: SymbolicProtocol, kind: int) -> str:
    """Return the printed name of a kind of signal, such as `signal ('ack', _)`."""
    return SIGNAL if len(protocol.signals) == 1 else f"{SIGNAL} {format_shape(protocol.signals[kind], repeat('_'))}"


def _general_candidates(conditions: GhostConditions) -> Iterator[Conjunct]:
    """Yield the candidates that are about no single component: the token, finished loops, and receivers of signals."""
    protocol = conditions.protocol
    if conditions.token:
        yield conditions.token.uniqueness
        yield _DELIVERED_IN_SEND_ORDER
        yield from _last_delivery_candidates(protocol)
    for loop in protocol.loops:
        if not loop.choices:  # its test does not read the head of a queue
            # A move with a `next_loop` is an iteration; the others leave the loop.
            can_iterate = or_(*(exists(move.bound, move.guard) for move in loop.moves if move.next_loop))
            text = f"between calls, the loop in line {loop.line} has nothing to do"
            yield Conjunct(STATE, implies(IDLE(), not_(can_iterate)), text)
    for kind in range(len(protocol.signals)):
        is_remote = implies(eq(KIND(), smt.constant(kind)), not_(eq(SENDER, TO)))
        yield Conjunct(SIGNAL, is_remote, f"a {_signal_name(protocol, kind)} goes to another process")


def _is_keyed_by_message(component: Component) -> bool:
    """Return whether the component belongs to a set whose entries are identified by one number and any processes."""
    return [sort for sort in component.symbol.takes if sort != PROCESS] == [INT]


def _last_delivery_candidates(protocol: SymbolicProtocol) -> Iterator[Conjunct]:
    """Yield, for each two integers of a state, "they are the sender and the number of the last delivered message".

    That is: both are 0 and nothing is delivered, or they name a message to ME and exactly those up to it are delivered.
    """
    components = find_components(protocol.state, STATE, STATE)
    numbers = [component for component in components if component.symbol.sort == INT and not component.symbol.takes]
    for sender, number in permutations(numbers, 2):
        position = AMONG_ADDRESSED.position(smt.process_of(sender.value), number.value, ME)
        is_none = smt.all_equal((sender.value, number.value), (ZERO, ZERO))
        is_valid_pair = or_(is_none, and_(within(sender.value, smt.PROCESS_COUNT), within(position, NOW.addressed(ME))))
        is_not_later = le(AMONG_ADDRESSED.position(k, t, ME), position)
        delivered_up_to = eq(is_delivered_here(k, t), and_(not_(is_none), is_not_later))
        text = f"it has delivered exactly the messages to it up to message {number.text} of {sender.text}; 0 is none"
        yield Conjunct(STATE, and_(is_valid_pair, forall([k, t], implies(DEST(k, t, ME), delivered_up_to))), text)


_DELIVERED_IN_SEND_ORDER = Conjunct(
    STATE,
    forall([k, t, q, u], implies(
        and_(within(AMONG_ADDRESSED.position(k, t, ME), AMONG_ADDRESSED.position(q, u, ME)), is_delivered_here(q, u)),
        is_delivered_here(k, t))),
    "the messages to this process are delivered in the order in which they were sent",
)  # fmt: skip
