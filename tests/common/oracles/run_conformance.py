"""Tests that the transition system of a hand-written proof behaves like its Python model, over whole runs.

The transition system is a set of Z3 actions, each with a guard and updates of state fields. It runs in lockstep with
the model and computes its state by its own actions alone. Its enabled actions and fields must match the model's. This
suits models with internal steps, signals (control messages), relays, or several actions per step.

`first_difference` is the entry point. Throughout, `tie` is the `RunMapping` between system and model, and `of` is the
name of a field. `steps` selects the steps of the paper's pseudo-code that the system includes, so that a test can omit
one. A copy is a message on its way to one destination.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from itertools import product
from typing import Any

import z3

from formulas_in_python import State, argument_constants, compile_formula, drop_conjuncts, functions_of, get_field
from past_relations import history_of, pasts
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import Run, StepTaken
from precede.models import Signal
from precede.proofs.framework.steps import ALL_STEPS, Action, Steps
from precede.proofs.framework.symbols import Message, Process

Id = tuple[int, int]
ActionCall = tuple[str, tuple[Any, ...]]
"""An action's name and arguments."""
MAX_STEPS = 40
"""The length limit of a run, since a token may circulate for ever."""
DEFAULTS = {"Bool": False, "Int": 0, "Process": 0, "Message": (0, 0)}
"""For each Z3 sort, the value of a function at the arguments that no action has set."""
PASTS = ("sent", "past", "delivered", "covered")
"""The relations about causal pasts that are compared with the run, if the system has them."""
SEND_SNAPSHOTS = {"hb": "past", **{f"{of}_before": of for of in ("delivered", "covered", "newest", "latest")}}
"""Relations that a send fixes for its message, each with the sender's relation that it copies."""


@dataclass(frozen=True)
class RunMapping:
    """The correspondence between a proof's transition system and a Python model.

    - observed: the value of each field of a process in a run, as a function of (follower, ...).
    - carried: the value of each field of a packet, as a function of (follower, control, ...).
    - per_copy: the packet fields that have the destination as second argument.
    - where[field]: a test that selects the arguments at which the field is compared.
    - actions[name]: the argument sorts and the action. sends: the actions that send their last argument.
    - meaning: maps a step of the model to a sequence of actions.
    - enabled: for some actions, the arguments with which the model can take them. senders: who can send.
    - given: relations on messages. constants: named processes. starts: initial values.
    - fixed[action]: the function values that the action fixes; tests for enabledness drop conjuncts about them.
    - readings: the interpretations of the paper's ambiguous steps with which the model is loaded.
    """

    model: str
    state: Any
    observed: Mapping[str, Callable[..., Any]] = field(default_factory=dict)
    carried: Mapping[str, Callable[..., Any]] = field(default_factory=dict)
    per_copy: tuple[str, ...] = ()
    where: Mapping[str, Callable[..., bool]] = field(default_factory=dict)
    actions: Mapping[str, tuple[tuple[z3.SortRef, ...], Callable[..., Action]]] = field(default_factory=dict)
    sends: tuple[str, ...] = ("send",)
    meaning: Callable[[Follower, StepTaken], Iterable[ActionCall]] = lambda follower, taken: ()
    enabled: Callable[[Run], Mapping[str, set[tuple[Any, ...]]]] = lambda run: {}
    senders: Callable[[Run], set[int]] | None = None
    given: Mapping[str, Callable[..., Any]] = field(default_factory=dict)
    constants: Mapping[str, int] = field(default_factory=dict)
    starts: Mapping[str, Mapping[Any, Any]] = field(default_factory=dict)
    fixed: Mapping[str, Mapping[str, Callable[..., Mapping[Any, Any]]]] = field(default_factory=dict)
    readings: tuple[str, ...] = ()


class CompiledActions:
    """A system's actions, compiled to Python functions of a state.

    For each action, `guards` has its guard, `may` the guard without the conjuncts about values that the action itself
    fixes, and `after` the new value of each field that it changes.
    """

    def __init__(self, tie: RunMapping, steps: Steps = ALL_STEPS) -> None:
        self.functions = {function.name(): (of, function) for of, function in functions_of(tie.state).items()}
        self.guards: dict[str, Callable[[State], bool]] = {}
        self.may: dict[str, Callable[[State], bool]] = {}
        self.after: dict[str, dict[str, Callable[[State], Any]]] = {}
        for name, (sorts, action) in tie.actions.items():
            taken = action(tie.state, *(z3.Const(f"a{k}", sort) for k, sort in enumerate(sorts)), steps)
            self.guards[name] = compile_formula(taken.guard)
            self.may[name] = compile_formula(drop_conjuncts(taken.guard, tie.fixed.get(name, ())))
            self.after[name] = {
                function.name(): compile_formula(get_field(taken.after, of)(*argument_constants(function)))
                for of, function in self.functions.values()
                if get_field(taken.after, of) is not get_field(tie.state, of)
            }


class Follower:
    """The proof system's state while it follows a run. `tables` has its functions by name, `dests` the sent messages in
    order, and `before` the process states before the current step."""

    def __init__(self, tie: RunMapping, system: CompiledActions, run: Run) -> None:
        self.tie, self.system, self.run = tie, system, run
        self.tables: dict[str, dict[Any, Any]] = {name: dict(values) for name, values in tie.starts.items()}
        self.dests: dict[Id, frozenset[int]] = {}
        self.before = run.states

    @property
    def value(self) -> State:
        """The present values of all symbols, as a finite interpretation on which formulas can be evaluated."""
        known: dict[str, Callable[..., Any]] = {
            "sender": lambda m: m[0],
            "dest": lambda m, d: d in self.dests.get(m, ()),
            "before": lambda m, n: m[0] == n[0] and m[1] < n[1],
        }
        ranges = {name: function.range().name() for name, (_, function) in self.system.functions.items()}
        ranges |= {name: ranges.get(of, "Bool") for name, of in SEND_SNAPSHOTS.items()}
        fixed = {name: "Message" if "latest" in name or "above" in name else "Bool" for name in self._fixed_names()}
        tables = {name: self._table(name, DEFAULTS[sort]) for name, sort in (fixed | ranges).items()}
        given = {name: self._with(value) for name, value in self.tie.given.items()}
        elements = {
            "Process": list(self.run.processes),
            "Message": list(self.dests),
            "Int": list(range(len(self.dests) + 1)),
        }
        return State(elements, tables | known | given, {})

    def possible(self, name: str) -> set[tuple[Any, ...]]:
        """Return the argument tuples with which the action `name` is enabled."""
        state = self.value
        domains = product(*(state.elements[sort.name()] for sort in self.tie.actions[name][0]))
        return {args for args in domains if self._holds(self.system.may[name], state, args)}

    def take(self, name: str, args: tuple[Any, ...], dests: frozenset[int] | None) -> bool:
        """Take an action; return False if its guard is false."""
        self._fix(name, args, dests)
        state = self.value
        if not self._holds(self.system.guards[name], state, args):
            return False
        new_tables = {}
        for of, after in self.system.after[name].items():
            function = self.system.functions[of][1]
            domains = [state.elements[function.domain(k).name()] for k in range(function.arity())]
            new_tables[of] = {
                at: self._holds(after, state, args, {f"x{k}": arg for k, arg in enumerate(at)})
                for at in product(*domains)
            }
        self.tables |= new_tables
        return True

    def may_send(self, p: int) -> bool:
        """Whether p may send its next message."""
        saved = dict(self.dests), {name: dict(table) for name, table in self.tables.items()}
        others = frozenset(self.run.processes) - {p}
        to = frozenset({min(others)}) if self.run.bounds.dests == "unicast" else others
        args = p, (p, 1 + sum(m[0] == p for m in self.dests))
        self._fix("send", args, to)
        found = self._holds(self.system.guards["send"], self.value, args)
        self.dests, self.tables = saved
        return found

    def _fix(self, name: str, args: tuple[Any, ...], dests: frozenset[int] | None) -> None:
        """Record the function values that an action fixes permanently."""
        i, M = args[0], args[-1]
        if name in self.tie.sends:
            self.dests[M] = dests or frozenset()
            for function, of in SEND_SNAPSHOTS.items():
                own = {at[1:]: value for at, value in self.tables.get(of, {}).items() if at[0] == i}
                new = {(*at, M) if function == "hb" else (M, *at): value for at, value in own.items()}
                self.tables.setdefault(function, {}).update(new)
        for function, values in self.tie.fixed.get(name, {}).items():
            self.tables.setdefault(function, {}).update(values(self, *args))

    def difference(self) -> str | None:
        """Return the first field or guard that disagrees with the run, or None."""
        state, known = self.value, pasts(history_of(self.run, self.run))
        observed = {of: known[of] for of in PASTS if of in self.system.functions}
        observed |= {of: self._with(value) for of, value in self.tie.observed.items()}
        for of, value in observed.items():
            if self._differs(state, of, (), value):
                return of
        for transit in self.run.in_transit.values():
            for of, value in self.tie.carried.items() if not isinstance(transit.packet, Signal) else ():
                first = (transit.message, transit.packet.to)[: 2 if of in self.tie.per_copy else 1]
                if self._differs(state, of, first, self._carried(value, transit.packet.control, len(first))):
                    return of
        if self.tie.senders and {p for p in self.run.processes if self.may_send(p)} != self.tie.senders(self.run):
            return "guard of send"
        enabled = self.tie.enabled(self.run).items()
        return next((f"guard of {name}" for name, expected in enabled if self.possible(name) != expected), None)

    def _differs(self, state: State, of: str, first: tuple[Any, ...], value: Callable[..., Any]) -> bool:
        """Return whether the field `of` differs from the function `value` at some arguments that begin with `first`."""
        function = self.system.functions[of][1]
        where = self.tie.where.get(of, lambda follower, *args: True)
        rest = product(*(state.elements[function.domain(k).name()] for k in range(len(first), function.arity())))
        compared = [(*first, *at) for at in rest if where(self, *first, *at)]
        return any(state.relations[of](*at) != value(*at) for at in compared)

    def _holds(self, formula: Callable[[State], Any], state: State, args: Any, places: Any = ()) -> Any:
        """Evaluate a compiled formula with the action's arguments `args` and the field's arguments `places`."""
        state.constants = {f"a{k}": arg for k, arg in enumerate(args)} | dict(self.tie.constants) | dict(places)
        return formula(state)

    def _carried(self, value: Callable[..., Any], control: Any, first: int) -> Callable[..., Any]:
        return lambda *args: value(self, control, *args[first:])

    def _fixed_names(self) -> set[str]:
        return {function for values in self.tie.fixed.values() for function in values}

    def _table(self, name: str, default: Any) -> Callable[..., Any]:
        table = self.tables.get(name, {})
        return lambda *args: table.get(args, default)

    def _with(self, value: Callable[..., Any]) -> Callable[..., Any]:
        """Return the function `value` with this follower bound as its first argument."""
        return lambda *args: value(self, *args)


def first_difference(tie: RunMapping, bounds: Bounds, runs: int, steps: Steps = ALL_STEPS) -> tuple[str | None, int]:
    """Return the first difference in random runs (or None), and the number of actions compared."""
    system, chance, compared = CompiledActions(tie, steps), random.Random(0), 0
    calls = ModelCalls(load_model(tie.model, tie.readings), bounds)
    for _ in range(runs):
        run = Run(calls, bounds)
        follower = Follower(tie, system, run)
        for _ in range(MAX_STEPS):
            if not (events := run.enabled()):
                break
            follower.before = run.states
            taken = run.apply(chance.choice(events))
            for name, args in tie.meaning(follower, taken):
                if not follower.take(name, args, taken.message.dests if taken.message else None):
                    return f"{name} is not possible", compared
                compared += 1
            if difference := follower.difference():
                return difference, compared
    return None, compared


def with_direct_actions(tie: RunMapping, send: Callable[..., Action], receive: Callable[..., Action]) -> RunMapping:
    """Complete a mapping for a model whose steps are single actions: (state, process, message, steps) -> action."""

    def meaning(follower: Follower, taken: StepTaken) -> Iterable[ActionCall]:
        assert taken.message
        yield "send" if isinstance(taken.event, SendEvent) else "receive", (taken.event.process, taken.message[:2])

    sorts = (Process, Message)
    actions = {"send": (sorts, send), "receive": (sorts, receive)}
    return replace(tie, actions=actions, meaning=meaning, enabled=lambda run: {"receive": receivable(run)})


def receivable(run: Run) -> set[tuple[int, Id]]:
    """Return the pairs (p, m) such that process p can receive message m now."""
    copies = [t for t in run.in_transit.values() if not isinstance(t.packet, Signal)]
    return {(t.packet.to, t.message) for t in copies if run.receivable(t)}
