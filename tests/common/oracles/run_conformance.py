"""Tests that the transition system of a hand-written proof behaves like its Python model, over whole runs.

The transition system is a set of Z3 actions, each with a guard and updates of state fields. It runs in lockstep with
the model and computes its state by its own actions alone. Its enabled actions and fields must match the model's. This
suits models with internal steps, signals (control messages), relays, or several actions per step.

`first_difference` is the entry point. A `RunMapping` says how the fields and actions of system and model correspond.
`steps` selects the steps of the paper's pseudo-code that the system includes, so that a test can omit one.
"""

import random
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from itertools import product
from typing import Any

import z3

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import Run, StepTaken
from precede.models import Signal
from precede.proofs.framework.steps import ALL_STEPS, Action, Steps
from precede.proofs.framework.symbols import Message, Process
from tests.common.oracles.formulas_in_python import (
    State,
    argument_constants,
    compile_formula,
    drop_conjuncts,
    functions_of,
    get_field,
)
from tests.common.oracles.past_relations import history_of, pasts

Id = tuple[int, int]
ActionCall = tuple[str, tuple[Any, ...]]
"""An action's name and arguments."""
MAX_STEPS = 40
"""The length limit of a run, since a token may circulate for ever."""
DEFAULTS = {"Bool": False, "Int": 0, "Process": 0, "Message": (0, 0)}
"""For each Z3 sort, the value of a function at the arguments that no action has set."""
PASTS = ("sent", "past", "delivered", "covered")
"""The relations about causal pasts that are compared with the run, if the system has them."""
SEND_SNAPSHOTS = {
    "hb": "past",
    **{f"{name}_before": name for name in ("delivered", "covered", "newest", "latest")},
}
"""Relations that a send fixes for its message, each with the sender's relation that it copies."""


@dataclass(frozen=True)
class RunMapping:
    """The correspondence between a proof's transition system and a Python model.

    - observed: the value of each field of a process in a run, as a function of (follower, ...).
    - carried: the value of each field of a packet, as a function of (follower, control, ...).
    - per_copy: the packet fields that have the destination as second argument.
    - where[field]: a test that selects the arguments at which the field is compared.
    - actions[name]: the argument sorts and the action. sends: the actions that send their last argument.
    - actions_of_step: maps a step of the model to a sequence of actions.
    - enabled: for some actions, the arguments with which the model can take them. senders: who can send.
    - given: relations on messages. constants: named processes. initial_tables: initial values.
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
    actions_of_step: Callable[[Follower, StepTaken], Iterable[ActionCall]] = lambda follower, taken: ()
    enabled: Callable[[Run], Mapping[str, set[tuple[Any, ...]]]] = lambda run: {}
    senders: Callable[[Run], set[int]] | None = None
    given: Mapping[str, Callable[..., Any]] = field(default_factory=dict)
    constants: Mapping[str, int] = field(default_factory=dict)
    initial_tables: Mapping[str, Mapping[Any, Any]] = field(default_factory=dict)
    fixed: Mapping[str, Mapping[str, Callable[..., Mapping[Any, Any]]]] = field(default_factory=dict)
    readings: tuple[str, ...] = ()


class CompiledActions:
    """A system's actions, compiled to Python functions of a state.

    For each action, `guards` has its guard, `enabling_guards` the guard without the conjuncts about values that the
    action itself fixes, and `after` the new value of each field that it changes.
    """

    def __init__(self, mapping: RunMapping, steps: Steps = ALL_STEPS) -> None:
        self.functions = {
            function.name(): (field_name, function) for field_name, function in functions_of(mapping.state).items()
        }
        self.guards: dict[str, Callable[[State], bool]] = {}
        self.enabling_guards: dict[str, Callable[[State], bool]] = {}
        self.after: dict[str, dict[str, Callable[[State], Any]]] = {}
        for name, (sorts, action) in mapping.actions.items():
            taken = action(mapping.state, *(z3.Const(f"a{k}", sort) for k, sort in enumerate(sorts)), steps)
            self.guards[name] = compile_formula(taken.guard)
            self.enabling_guards[name] = compile_formula(drop_conjuncts(taken.guard, mapping.fixed.get(name, ())))
            self.after[name] = {
                function.name(): compile_formula(get_field(taken.after, field_name)(*argument_constants(function)))
                for field_name, function in self.functions.values()
                if get_field(taken.after, field_name) is not get_field(mapping.state, field_name)
            }


class Follower:
    """The proof system's state while it follows a run. `tables` has its functions by name, `dests` the sent messages in
    order, and `before` the process states before the current step."""

    def __init__(self, mapping: RunMapping, system: CompiledActions, run: Run) -> None:
        self.mapping, self.system, self.run = mapping, system, run
        self.tables: dict[str, dict[Any, Any]] = {name: dict(values) for name, values in mapping.initial_tables.items()}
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
        ranges |= {name: ranges.get(field_name, "Bool") for name, field_name in SEND_SNAPSHOTS.items()}
        fixed = {name: "Message" if "latest" in name or "above" in name else "Bool" for name in self._fixed_names()}
        tables = {name: self._table(name, DEFAULTS[sort]) for name, sort in (fixed | ranges).items()}
        given = {name: self._bind_follower(value) for name, value in self.mapping.given.items()}
        elements = {
            "Process": list(self.run.processes),
            "Message": list(self.dests),
            "Int": list(range(len(self.dests) + 1)),
        }
        return State(elements, tables | known | given, {})

    def possible(self, name: str) -> set[tuple[Any, ...]]:
        """Return the argument tuples with which the action `name` is enabled."""
        state = self.value
        domains = product(*(state.elements[sort.name()] for sort in self.mapping.actions[name][0]))
        return {args for args in domains if self._evaluate(self.system.enabling_guards[name], state, args)}

    def take(self, name: str, args: tuple[Any, ...], dests: frozenset[int] | None) -> bool:
        """Take an action; return False if its guard is false."""
        self._record_fixed_values(name, args, dests)
        state = self.value
        if not self._evaluate(self.system.guards[name], state, args):
            return False
        new_tables = {}
        for field_name, after in self.system.after[name].items():
            function = self.system.functions[field_name][1]
            domains = [state.elements[function.domain(k).name()] for k in range(function.arity())]
            new_tables[field_name] = {
                at: self._evaluate(after, state, args, {f"x{k}": arg for k, arg in enumerate(at)})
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
        self._record_fixed_values("send", args, to)
        found = self._evaluate(self.system.guards["send"], self.value, args)
        self.dests, self.tables = saved
        return found

    def _record_fixed_values(self, name: str, args: tuple[Any, ...], dests: frozenset[int] | None) -> None:
        """Record the function values that an action fixes permanently."""
        i, M = args[0], args[-1]
        if name in self.mapping.sends:
            self.dests[M] = dests or frozenset()
            for function, field_name in SEND_SNAPSHOTS.items():
                own = {at[1:]: value for at, value in self.tables.get(field_name, {}).items() if at[0] == i}
                new = {(*at, M) if function == "hb" else (M, *at): value for at, value in own.items()}
                self.tables.setdefault(function, {}).update(new)
        for function, values in self.mapping.fixed.get(name, {}).items():
            self.tables.setdefault(function, {}).update(values(self, *args))

    def difference(self) -> str | None:
        """Return the first field or guard that disagrees with the run, or None."""
        state, known = self.value, pasts(history_of(self.run, self.run))
        observed = {field_name: known[field_name] for field_name in PASTS if field_name in self.system.functions}
        observed |= {field_name: self._bind_follower(value) for field_name, value in self.mapping.observed.items()}
        for field_name, value in observed.items():
            if self._differs(state, field_name, (), value):
                return field_name
        for transit in self.run.in_transit.values():
            for field_name, value in self.mapping.carried.items() if not isinstance(transit.packet, Signal) else ():
                prefix = (transit.message, transit.packet.to)[: 2 if field_name in self.mapping.per_copy else 1]
                if self._differs(state, field_name, prefix, self._carried(value, transit.packet.control, len(prefix))):
                    return field_name
        if self.mapping.senders and {p for p in self.run.processes if self.may_send(p)} != self.mapping.senders(
            self.run
        ):
            return "guard of send"
        enabled = self.mapping.enabled(self.run).items()
        return next((f"guard of {name}" for name, expected in enabled if self.possible(name) != expected), None)

    def _differs(self, state: State, field_name: str, prefix: tuple[Any, ...], value: Callable[..., Any]) -> bool:
        """Return whether the field `field_name` differs from `value` at arguments that begin with `prefix`."""
        function = self.system.functions[field_name][1]
        where = self.mapping.where.get(field_name, lambda follower, *args: True)
        rest = product(*(state.elements[function.domain(k).name()] for k in range(len(prefix), function.arity())))
        compared = [(*prefix, *at) for at in rest if where(self, *prefix, *at)]
        return any(state.relations[field_name](*at) != value(*at) for at in compared)

    def _evaluate(self, formula: Callable[[State], Any], state: State, args: Any, field_args: Any = ()) -> Any:
        """Evaluate a compiled formula with the action's arguments `args` and the field's arguments `field_args`."""
        state.constants = {f"a{k}": arg for k, arg in enumerate(args)} | dict(self.mapping.constants) | dict(field_args)
        return formula(state)

    def _carried(self, value: Callable[..., Any], control: Any, prefix: int) -> Callable[..., Any]:
        """Return a packet field as a function that skips the first `prefix` arguments, which identify the packet."""
        return lambda *args: value(self, control, *args[prefix:])

    def _fixed_names(self) -> set[str]:
        """Return the names of the functions whose values some action fixes permanently."""
        return {function for values in self.mapping.fixed.values() for function in values}

    def _table(self, name: str, default: Any) -> Callable[..., Any]:
        """Return the table `name` as a function, which gives `default` where nothing is set."""
        table = self.tables.get(name, {})
        return lambda *args: table.get(args, default)

    def _bind_follower(self, value: Callable[..., Any]) -> Callable[..., Any]:
        """Return the function `value` with this follower bound as its first argument."""
        return lambda *args: value(self, *args)


def first_difference(
    mapping: RunMapping, bounds: Bounds, runs: int, steps: Steps = ALL_STEPS
) -> tuple[str | None, int]:
    """Return the first difference in random runs (or None), and the number of actions compared."""
    system, rng, compared = CompiledActions(mapping, steps), random.Random(0), 0
    calls = ModelCalls(load_model(mapping.model, mapping.readings), bounds)
    for _ in range(runs):
        run = Run(calls, bounds)
        follower = Follower(mapping, system, run)
        for _ in range(MAX_STEPS):
            if not (events := run.enabled()):
                break
            follower.before = run.states
            taken = run.apply(rng.choice(events))
            for name, args in mapping.actions_of_step(follower, taken):
                if not follower.take(name, args, taken.message.dests if taken.message else None):
                    return f"{name} is not possible", compared
                compared += 1
            if difference := follower.difference():
                return difference, compared
    return None, compared


def with_direct_actions(mapping: RunMapping, send: Callable[..., Action], receive: Callable[..., Action]) -> RunMapping:
    """Complete a mapping for a model whose steps are single actions: (state, process, message, steps) -> action."""

    def actions_of_step(follower: Follower, taken: StepTaken) -> Iterable[ActionCall]:
        assert taken.message
        yield "send" if isinstance(taken.event, SendEvent) else "receive", (taken.event.process, taken.message[:2])

    sorts = (Process, Message)
    actions = {"send": (sorts, send), "receive": (sorts, receive)}
    return replace(
        mapping, actions=actions, actions_of_step=actions_of_step, enabled=lambda run: {"receive": receivable(run)}
    )


def receivable(run: Run) -> set[tuple[int, Id]]:
    """Return the pairs (p, m) such that process p can receive message m now."""
    copies = [t for t in run.in_transit.values() if not isinstance(t.packet, Signal)]
    return {(t.packet.to, t.message) for t in copies if run.receivable(t)}
