"""Scripted runs of the Gambhire-Kshemkalyani algorithm over a few named events, for refutations and non-vacuity checks.

To show that a claim is false, or that a proof's hypotheses can hold at all, one concrete run is enough. Here
quantifiers are expanded over the run's named elements, and each step gets fresh state symbols, so that Z3 decides the
run quickly.

Example: `Script(2, {"x": send(1, 2), "y": send(1, 2, on="x"), "r": delivery(2, "y")})` says that process 1 sends twice
to process 2, that the second send depends on the first, and that process 2 delivers the second. `Script.run` turns this
into formulas that Z3 can satisfy only if the algorithm (`gk`) allows the run. Its `Variant` selects the channel and an
interpretation of the algorithm's ambiguous steps.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

import z3
from z3 import And, Const

from ...framework.concrete_runs import Run
from ...framework.conditions import Condition
from ...framework.counting import Int
from ...framework.grounding import distinct, ground, range_axioms, state_symbols
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Process, State, arbitrary
from ...framework.theorem import Induction, NamedFormulas, Witness, formulas_of
from . import gk
from .gk import Variant
from .semantic_pasts import Event, dep, is_delivery, is_send, latest, latest_number, num, of, proc, source_of, to, via

MAX_NUMBER = 3
"""Quantifiers over message numbers range from 1 to this."""


@dataclass(frozen=True)
class ScriptEvent:
    """An event of process `at`. It sends a message to the processes `to`, or delivers the message of the event named
    `of`, or is internal if both are empty. `on` names the earlier event of `at` on which it depends, if any."""

    at: int
    to: frozenset[int] = frozenset()
    of: str = ""
    on: str = ""


def send(at: int, *to: int, on: str = "") -> ScriptEvent:
    """Return the event in which process `at` sends a message to `to`."""
    return ScriptEvent(at, frozenset(to), on=on)


def internal(at: int, on: str = "") -> ScriptEvent:
    """Return an internal event of process `at`."""
    return ScriptEvent(at, on=on)


def delivery(at: int, of: str) -> ScriptEvent:
    """Return the event in which process `at` delivers the message of the send `of`."""
    return ScriptEvent(at, of=of)


@dataclass(frozen=True)
class Script:
    """A run to execute: the number of processes, and named events in their order."""

    processes: int
    events: Mapping[str, ScriptEvent]
    name: str = "a run"

    @property
    def universe(self) -> dict[z3.SortRef, list[z3.ExprRef]]:
        """The elements of each sort: processes, events and the first natural numbers."""
        return {
            Process: [process(number) for number in range(1, self.processes + 1)],
            Event: [event(name) for name in self.events],
            Int: [z3.IntVal(number) for number in range(1, MAX_NUMBER + 1)],
        }

    def axioms(self) -> Iterable[z3.BoolRef]:
        """Yield the formulas that define the events and exclude any others.

        They fix each event's process (`proc`), position there (`num`), kind, destinations (`to`), the send that it
        delivers (`of`), and the event on which it depends (`dep`, `latest`).
        """
        yield from distinct(self.universe)
        # `numbers` counts the events of each process so far, and `number_of` gives each event's position at its
        # process. The empty name stands for "depends on nothing".
        numbers: dict[int, int] = {}
        number_of = {"": 0}
        for name, scripted in self.events.items():
            E = event(name)
            number_of[name] = numbers[scripted.at] = numbers.get(scripted.at, 0) + 1
            yield And(proc(E) == process(scripted.at), num(E) == numbers[scripted.at])
            yield And(is_send(E) == bool(scripted.to), is_delivery(E) == bool(scripted.of))
            # Z3's functions are total, so an event that delivers nothing or depends on nothing points to itself.
            yield of(E) == event(scripted.of or name)
            yield And(latest(E) == event(scripted.on or name), latest_number(E) == number_of[scripted.on])
            yield And(*(to(E, process(d)) == (d in scripted.to) for d in range(1, self.processes + 1)))
            yield And(*(dep(E, event(other)) == (other == scripted.on) for other in self.events))
        # These two helper functions of the proofs return events. The script does not fix them, but their values must
        # be among its events.
        for function in (via, source_of):
            yield from range_axioms(function, self.universe)

    def run(self, variant: Variant) -> Run[gk.GK]:
        """Encode the run of this script from the initial state."""
        start, universe = arbitrary(gk.GK), self.universe
        values = [formula for function in state_symbols(start) for formula in range_axioms(function, universe)]
        run = Run(universe, start, start, (*self.axioms(), ground(gk.initial(start), universe), *values))
        for name, scripted in self.events.items():
            run = run.step(partial(action_of, E=event(name), scripted=scripted, variant=variant))
        return run


EVERY_STEP = Script(
    2,
    {"x": send(1, 2), "y": internal(1, on="x"), "z": send(1, 2, on="y"), "u": delivery(2, "x")},
    "a run with a send, an internal event and a delivery",
)


@dataclass(frozen=True)
class LayeredInduction(Induction[State]):
    """An induction that refines a *base induction*: its own actions add to the guards and the state of `base_actions`.

    Its non-vacuity check is a run with every kind of step, which is stronger than one invariant state per action.
    The base is the invariant about events and clocks (`gk_definitions.PASTS`), which holds for any order of deliveries.
    An algorithm only restricts that order, so its proof may assume the base invariant.
    """

    variant: Variant = gk.FIGURE_3
    base_actions: Callable[[State, Steps], Sequence[Action]] = lambda state, steps: ()
    base_invariant: Callable[[State], NamedFormulas] = lambda state: ()

    def conditions(self, steps: Steps = ALL_STEPS) -> list[Condition]:
        """Return the usual conditions, and that each guard implies the guard of the base action."""
        pairs = zip(self.actions(self.state, steps), self.base_actions(self.state, steps), strict=True)
        refines = [
            Condition(f"{self.name}: {own.name} is one of events", (own.guard,), base.guard) for own, base in pairs
        ]
        return [*refines, *super().conditions(steps)]

    @property
    def hypotheses(self) -> tuple[z3.BoolRef, ...]:
        """The base invariant and this invariant in the state before a step."""
        return (*formulas_of(self.base_invariant(self.state)), *super().hypotheses)

    def witnesses(self) -> list[Witness]:
        """Return the formulas that are satisfiable if the run `EVERY_STEP` is possible."""
        return [(f"{self.name}: {EVERY_STEP.name} is possible", EVERY_STEP.run(self.variant).formulas)]


def process(number: int) -> z3.ExprRef:
    """Return the constant for a process, numbered from 1."""
    return Const(f"P{number}", Process)


def event(name: str) -> z3.ExprRef:
    """Return the constant for a named event."""
    return Const(name, Event)


def action_of(s: gk.GK, E: z3.ExprRef, scripted: ScriptEvent, variant: Variant) -> Action:
    """Return the action that performs a scripted event."""
    if scripted.of:
        return gk.receive(s, process(scripted.at), E, event(scripted.of), variant)
    return gk.local_event(s, process(scripted.at), E, bool(scripted.to), variant, ALL_STEPS)


def check_args(*readings: str, sends: int = 3, dests: str = "unicast", **options: str) -> tuple[str, ...]:
    """Return the arguments with which `precede check gk` reproduces a refutation."""
    option_args = [text for name, value in options.items() for text in (f"--{name}", value)]
    reading_args = [text for id in readings for text in ("--reading", id)]
    return ("gk", "--sends", str(sends), "--dests", dests, *reading_args, *option_args)
