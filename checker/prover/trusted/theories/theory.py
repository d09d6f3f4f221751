"""The interface of all theories: conjuncts of an invariant, verification conditions, and the class that generates them.

A proof shows that an invariant holds initially, that each step preserves it, and that it implies the goals of a
property. The invariant is a list of `Conjunct`s, and each of these obligations is a `Condition` about one step of one
process. For a vector clock V, for example:

    conjunct   at every process, V[k] is the number of messages of k in its causal past
    condition  if that holds before a `receive`, and the step is taken, it holds afterwards
    goal       `receive` refuses a packet while an earlier message to this process is missing

proof_checker.py asks a `Theory` for these conditions, and gives Z3 the formulas of its `build_query`. All theories
build on base/axioms.py.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import AGREEMENT, DELIVERY, FIFO_ORDER, MINIMALITY, SEND_PROGRESS
from precede.checker.support.notebook_cells import name_source
from ..smt import terms as smt
from ..smt.terms import DEST, Term
from ..symexec.context import Translation
from ..symexec.encoding.cells import Cell
from ..symexec.errors import Location
from ..symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, SIGNAL, STATE, TO
from .base import axioms


@dataclass(frozen=True)
class Conjunct:
    """One statement of an invariant. The last two fields matter only to the search, and not to the proof."""

    holder: str  # STATE, CONTROL (every copy), SIGNAL (every signal) or SYSTEM
    formula: Term
    text: str  # the formula in words, for the report
    template: Term | None = None
    """For a generated candidate, its statement without the restriction to some indices, such as k = d."""
    doubtful: bool = False
    """Whether it is a mere bound, for some indices only. These often hold in the samples by chance and seldom help."""


SYSTEM = "system"
"""The `holder` of a conjunct about the global state: all processes and all packets together."""
SUBJECT_VARIABLES: dict[str, set[Term]] = {
    STATE: {ME},
    CONTROL: {SENDER, NUMBER, TO},
    SIGNAL: {SENDER, TO},
    SYSTEM: set(),
}
"""For each holder, the free variables that identify it in a conjunct."""
TIMELESS_SYMBOLS = frozenset({
    smt.RANK, smt.PROCESS_OF, smt.PROCESS_COUNT.data, smt.FIRST_PROCESS.data, smt.MEMBER, DEST,
    axioms.CLOCK, axioms.LATEST, axioms.COUNT_TO, axioms.LATEST_IN, axioms.COUNT_IN,
})  # fmt: skip
"""The functions that describe the run as a whole, and so have the same values before and after each step."""
REQUIRED = "required"
"""The term, in the text of a conjunct, for what `SymbolicPast.required` defines. The report explains it."""
LIVENESS = (DELIVERY.name, AGREEMENT.name)
WAITS_LONG_ENOUGH = "a packet waits as long as causal order demands"
WAITS_NO_LONGER = "a packet waits no longer than causal order demands"
SEND_IS_ACCEPTED = "`send` never refuses a message"


@dataclass(frozen=True)
class Condition:
    """A verification condition: at this `step`, the invariant and `assumed` imply `goal`; `text` describes it."""

    step: str  # such as start, send or receive
    place: Location  # of the model's method
    assumed: tuple[Term, ...]
    goal: Term
    text: str
    has_copy: bool = False
    """Whether it is about a copy that ME has not delivered, as every condition of `receive` is."""
    may_relay: bool = False
    """Whether ME may only be relaying the copy of `receive`, so that the axioms of a receipt do not apply."""
    preserves: Conjunct | None = None
    """The conjunct that the step must preserve; None for a goal."""

    @property
    def holders(self) -> tuple[str, ...]:
        """Which conjuncts may serve as hypotheses: those about a state, the whole system, or a copy (CONTROL)."""
        # The base case has no hypothesis. Likewise, a false conjunct about copies would prove itself if the send that
        # creates the first copy could assume it.
        if self.step == "start":
            return ()
        return (STATE, SYSTEM, CONTROL) if self.has_copy or self.step == "receive" else (STATE, SYSTEM)

    def select_usable(self, conjuncts: Iterable[Conjunct]) -> tuple[Conjunct, ...]:
        """Return those of the conjuncts that may serve as hypotheses of this condition."""
        return tuple(conjunct for conjunct in conjuncts if conjunct.holder in self.holders)

    @property
    def where(self) -> str:
        """The step with its file and line."""
        file, line = self.place
        return f"{self.step} ({name_source(file)}, line {line})"


class Query(NamedTuple):
    """The formulas of a condition as Z3 gets them: the `hypotheses` and the `conjuncts` must imply the `goal`."""

    hypotheses: list[Term]
    goal: Term
    conjuncts: list[Term]

    def map(self, change: Callable[[Term], Term]) -> Query:
        """Return the query with a function applied to each formula."""
        return Query(list(map(change, self.hypotheses)), change(self.goal), list(map(change, self.conjuncts)))


class Theory(ABC):
    """Generates the conditions of one model, for the channels and the load (unicast, ...) of `bounds`."""

    goals: dict[str, list[Condition]]
    """The conditions of each built-in property without crashes."""
    vacuity_checks: list[list[Condition]]
    """Statements such as "no send happens". If Z3 proves all of one list, the hypotheses contradict each other."""
    assumes_causal_order = True
    """Whether the axioms assume that all earlier deliveries were in causal order. That must then be proved first."""
    has_real_numbers = True
    """Whether NUMBER is the number that a message has in the run."""
    lemmas: Sequence[str] = ()
    """What a proof in this theory assumes besides the usual, for the report; see trusted/assumptions.py."""
    self_addressed = "forbidden"
    """The mode of --self of which the axioms are true."""
    pasts, sender_past = axioms.PAST_AFTER, axioms.STATE_PAST
    """The causal past of ME after each step, and that of a message which ME sends."""
    broadcast_definitions = axioms.BROADCAST_DEFINITIONS

    def __init__(self, bounds: Bounds, translation: Translation) -> None:
        self.load, self.channel = bounds.dests, bounds.channel
        self.size = translation.size
        """The only number of processes of which the model's formulas and the axioms are true; None for any."""
        self.size_axioms = axioms.size_axioms(self.size)
        self._axioms = cache(axioms.step_axioms)  # by the name of a step and the load
        self._induction_steps = dict[Conjunct, list[Condition]]()
        self.timestamps: dict[smt.Symbol, Term] = {}
        """The history variables of `define_timestamps`, each with its value for the message that ME sends."""

    def covers(self, problem: Problem) -> bool:
        """Return whether the axioms are true of the runs of this problem, and can express its properties."""
        bounds = problem.bounds
        assumed = self.size, self.load, self.channel, self.self_addressed
        return assumed == (problem.size, bounds.dests, bounds.channel, bounds.self_addressed)

    def define_past_after(self, step: str) -> dict[smt.Symbol, Term]:
        """Define the counters of the past of ME after `start`, `send` or a delivery (`receive`)."""
        return axioms.define_past(STATE, self.pasts[step])

    def is_well_formed(self, conjunct: Conjunct) -> bool:
        """Return whether the conjunct reads only its own subject, as its induction steps assume.

        For example, a conjunct about a copy is proved once, when the copy leaves. So it must not read a state.
        """
        holder, formula = conjunct.holder, conjunct.formula
        if not formula.free.keys() <= SUBJECT_VARIABLES[holder]:
            return False
        return all(self._may_read(holder, x) for x in formula.symbols.difference(TIMELESS_SYMBOLS, self.timestamps))

    def _may_read(self, holder: str, symbol: smt.Symbol) -> bool:
        """Return whether a conjunct about this holder may read the function: a stored variable, or its causal past."""
        return symbol.role == holder or symbol in axioms.past_symbols(holder)

    def goals_of(self, name: str, bounds: Bounds) -> list[Condition] | None:
        """Return the conditions of a built-in property under the crashes of `bounds`; None if this theory has none.

        A crash cannot violate a safety property: at any moment, the run also fits a process that is merely slow, and
        whose last packets are still on their way. Without crashes, Delivery implies Agreement.
        """
        if name in LIVENESS and bounds.crashes:
            return self.liveness_conditions(name, bounds)
        if name == FIFO_ORDER.name:
            return self.fifo_order_conditions()
        if name == SEND_PROGRESS.name:
            return self.send_progress_conditions(bounds)
        return self.goals.get(DELIVERY.name if name == AGREEMENT.name else name)

    def liveness_conditions(self, name: str, bounds: Bounds) -> list[Condition] | None:
        """Return the conditions of Delivery or Agreement (`name`) when processes crash; None if there are none."""
        return None

    def send_progress_conditions(self, bounds: Bounds) -> list[Condition] | None:
        """Return the conditions of SendProgress under the crashes of `bounds`; None if there are none."""
        return None

    def fifo_order_conditions(self) -> list[Condition] | None:
        """Return the conditions of FifoOrder. By default there are none: CausalOrder, proved first, implies it."""
        return []

    def preservation_conditions(self, conjunct: Conjunct) -> list[Condition]:
        """Return the conditions that make a conjunct hold initially and after every step."""
        if conjunct not in self._induction_steps:
            parts = (replace(conjunct, formula=part) for part in split_formula(conjunct.formula))
            conditions = (condition for part in parts for condition in self._preservation_conditions(part))
            self._induction_steps[conjunct] = [replace(step, preserves=conjunct) for step in conditions]
        return self._induction_steps[conjunct]

    @abstractmethod
    def _preservation_conditions(self, conjunct: Conjunct) -> Iterable[Condition]:
        """Return the induction steps of a conjunct that is not split further."""

    @abstractmethod
    def build_query(self, condition: Condition, conjuncts: Sequence[Conjunct]) -> Query:
        """Return the formulas for Z3: the hypotheses of the step, the goal, and the conjuncts."""

    def relevant_axioms(self, condition: Condition, symbols: frozenset[smt.Symbol]) -> list[Term]:
        """Return those axioms of the step that mention only the functions that occur."""
        step = condition.step
        if condition.has_copy:
            step = "receive"
        elif condition.may_relay:
            step = "relay"
        # Some functions always count as occurring: the destinations, and the message counts of the two causal pasts.
        symbols |= {DEST, smt.PROCESS_COUNT.data, axioms.STATE_KNOWN, axioms.COPY_KNOWN}
        symbols |= {axioms.LATEST_IN} if axioms.COUNT_IN in symbols else set()
        # Each axiom is true by itself, so leaving one out can only leave a proof open.
        relevant = [x for x in (*self.list_axioms(step), *self.size_axioms) if x.symbols <= symbols]
        if step == "send":
            stamps = [stamp for stamp in self.timestamps if stamp in symbols]
            relevant += [smt.eq(stamp(ME, NUMBER), self.timestamps[stamp]) for stamp in stamps]
        return relevant

    def list_axioms(self, step: str) -> list[Term]:
        """Return all axioms of a step."""
        return [*self._axioms(step, self.load), *axioms.group_axioms(step)]

    def specialise(self, term: Term) -> Term:
        """Simplify the term if every message is a broadcast."""
        return smt.expand(term, self.broadcast_definitions) if self.load == "broadcast" else term


def timestamp_symbol(field: smt.Symbol) -> smt.Symbol:
    """Return the function stamp(k, t): the value of this field of the metadata when process k sent its message t."""
    return smt.Symbol(f"timestamp.{field.name}", (smt.PROCESS, smt.INT), smt.INT)


def define_timestamps(cells: Iterable[Cell]) -> dict[smt.Symbol, Term]:
    """Return a history variable, with its value, for each number that the `cells` of `send` put on a copy.

    Of a vector, that is the sender's own item. A send may assume that stamp(ME, NUMBER) is this value. That excludes no
    run, because each message is sent once, and the value depends only on the message and on the sender's state. A value
    that depends on more, such as the destination of the copy, gets no history variable.
    """
    timestamps = dict[smt.Symbol, Term]()
    for cell in cells:
        field = cell.symbol
        if field.role == CONTROL and field.sort == smt.INT and field.takes in ((), (smt.PROCESS,)):
            value = smt.substitute(cell.value, dict.fromkeys(field.axes, ME))
            if value.free.keys() <= {ME, NUMBER} and all(x.role == STATE for x in value.symbols - TIMELESS_SYMBOLS):
                timestamps.setdefault(timestamp_symbol(field), value)
    return timestamps


def has_only_built_in_goals(properties: Iterable[object]) -> bool:
    """Return whether no property reads a state or a causal past, as Minimality and a user's properties do."""
    return all(isinstance(item, str) and item != MINIMALITY.name for item in properties)


def split_formula(formula: Term) -> tuple[Term, ...]:
    """Split a formula into conjuncts. An equivalence becomes two implications, which Z3 proves more easily."""
    # "For all x, P implies a = b" is stored as "not exists x: P and not a = b".
    match formula:
        case Term(op="not", args=[Term(op="exists") as existence]):
            variables, counterexample = smt.open_binder(existence)
            match smt.conjuncts(counterexample):
                case [*premises, Term(op="not", args=[Term(op="=", args=[a, b])])] if a.sort == smt.BOOL:
                    implications = smt.implies(smt.and_(*premises, a), b), smt.implies(smt.and_(*premises, b), a)
                    return tuple(smt.forall(variables, implication) for implication in implications)
    return smt.conjuncts(formula)
