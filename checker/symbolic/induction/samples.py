"""Random runs of a direct Python model. They test its translation into formulas, and sample states and copies.

Each sample is a finite interpretation: concrete tables for the functions of the theory, used to filter candidates.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from random import Random
from typing import Any

from precede.models import Message, Packet, Step

from ...bounds import Bounds
from ...calls import ModelCalls
from ...history import Past
from ...loading import LoadedModel
from ...result import Event, ReceiveEvent, SendEvent
from ...run import Run
from ..lifting.algorithm import CONTROL, DEPENDS_ON, DEST, ME, NUMBER, SENDER, STATE, TO, Action, Algorithm
from ..lifting.arrays import Situations
from ..lifting.concrete import Reader, tabulate
from ..lifting.evaluation import Tables, World
from ..lifting.protocol import Protocol
from ..lifting.shape_types import has_groups
from ..lifting.terms import INT, Term, forall
from ..lifting.values import Outside
from . import group_counters
from .clocks import AMOUNT, CLOCK, LATEST, symbols_of

COMPARED = ((2, 6), *((3, 9), (4, 10)) * 4, (5, 10), (6, 8))
RUNS = (*COMPARED, *((3, 14), (4, 16), (4, 16)) * 6)
"""The numbers of processes and sends of each run. The later runs only give samples, without comparison."""


def world_of(
    algorithm: Algorithm | Protocol, processes: int, state: tuple[int, Any, Past] | None = None,
    copy: tuple[Packet, Past] | None = None, sent: Message | None = None, results: Tables | None = None,
) -> World:  # fmt: skip
    """Build the interpretation of a process with its state and past, of a copy with the past of its send, or both.

    `sent` is a message that the process is about to send. Quantifiers also range over the numbers in `results`.
    """
    everyone = range(1, processes + 1)
    tables: Tables = {DEST: {}, CLOCK: {}, LATEST: {}, AMOUNT: {}}
    variables: dict[Term, int] = {}
    pasts: dict[Message, Past] = {}
    if state is not None:
        variables[ME], value, past = state
        tabulate(algorithm.state, value, STATE, tables)
        tables |= _cut(STATE, past, state[0])
        pasts |= {one.message: one.past for one in past.sent}
        if sent is not None:
            pasts[sent], variables[NUMBER] = past, sent.number
    if copy is not None:
        packet, past = copy
        variables |= {SENDER: packet.message.sender, NUMBER: packet.message.number, TO: packet.to}
        tabulate(algorithm.control, packet.control, CONTROL, tables)
        tables |= _cut(CONTROL, past, packet.message.sender)
        pasts |= {one.message: one.past for one in past.sent} | {packet.message: past}
    for message in sorted(pasts):
        (k, t, dests), before = message, counts(pasts[message])
        for d in everyone:
            tables[DEST][k, t, d] = d in dests
            tables[CLOCK][k, t, d] = before.get((d,), 0)
            tables[LATEST][k, t, d] = t if d in dests else tables[LATEST].get((k, t - 1, d), 0)
            tables[AMOUNT][k, t, d] = tables[AMOUNT].get((k, t - 1, d), 0) + (d in dests)
    if has_groups(algorithm.state, algorithm.control):
        tables |= group_counters.tables_of(pasts)
    return World(processes, sorted({0} | numbers_in(tables) | numbers_in(results or {})), tables, variables)


def _cut(holder: str, past: Past, owner: int) -> Tables:
    """Compute the counters of `SymbolicPast` from their definitions, for a past of the process `owner`."""
    known = counts(past)
    seen: dict[tuple[int, ...], int] = {(k, d): t for (k,), t in known.items() for d in (k, owner)}
    covered: dict[tuple[int, ...], int] = {}
    followed: dict[tuple[int, ...], int] = {}
    for one in past.sent:
        for (k,), t in counts(one.past).items():
            followed[k,] = max(t, followed.get((k,), 0))
            seen[k, one.message.sender] = max(t, seen.get((k, one.message.sender), 0))
            for d in one.message.dests:
                covered[k, d] = max(t, covered.get((k, d), 0))
    return dict(zip(symbols_of(holder), (known, seen, covered, followed), strict=True))


@lru_cache(maxsize=4096)
def counts(past: Past) -> dict[tuple[int, ...], int]:
    """Count the messages of each process in a past."""
    return {(k,): t for k, t in sorted(one.id for one in past.sent)}


def numbers_in(tables: Tables) -> set[int]:
    """Return the integers among the arguments and the values of the tables."""
    found: set[int] = set()
    for symbol, table in tables.items():
        found.update(table.values() if symbol.sort == INT else ())
        found.update(key[i] for i, sort in enumerate(symbol.takes) if sort == INT for key in table)
    return found


@dataclass
class Samples:
    """The sampled `interpretations` of states and copies, the numbers of `calls` and `values` compared with Python, and
    the first run that violates each property, with its bounds."""

    worlds: dict[str, list[World]] = field(default_factory=lambda: {STATE: [], CONTROL: []})
    systems: list[Situations] = field(default_factory=list)
    """The global states of a model that is not direct."""
    calls: int = 0
    values: int = 0
    violations: dict[str, tuple[Bounds, tuple[Event, ...]]] = field(default_factory=dict)


def sized_bounds(bounds: Bounds, sizes: Sequence[tuple[int, int]]) -> list[Bounds]:
    """Return `bounds` with each (processes, sends). The index of a random run in such a list is its seed."""
    return [replace(bounds, processes=processes, sends=sends, sends_per_process=None) for processes, sends in sizes]


def take_walks(
    loaded: LoadedModel, bounds: Bounds, tick: Callable[[str], None], start: Callable[[Run, int], Walk]
) -> None:
    """Take all RUNS of a direct model to their ends. `start` makes the walk of a new run and its seed."""
    for seed, larger in enumerate(sized_bounds(bounds, RUNS)):
        walk = start(Run(ModelCalls(loaded, larger), larger), seed)
        while walk.step():
            tick(f"comparing the formulas with Python: {walk.samples.values:,} values")


def sample(
    loaded: LoadedModel,
    algorithm: Algorithm,
    bounds: Bounds,
    tick: Callable[[str], None],
    world: Callable[..., World] = world_of,
) -> Samples:
    """Sample a fixed set of seeded runs with the load and channels of `bounds`; `interpret` builds each sample.

    Raises Unsupported if the formulas disagree with the Python model, and ModelError if the model fails.
    """
    samples = Samples()
    take_walks(loaded, bounds, tick, lambda run, seed: Walk(run, algorithm, samples, seed, world))
    return samples


def differing(method: str, state: Any) -> Outside:
    """Return the error for formulas that disagree with the Python model."""
    return Outside(
        f"the formulas made of {method} differ from Python's answer for the state {state!r}",
        "this is a fault of precede: please report it, and write the method in another way meanwhile",
    )


class Walk:
    """One random run, which adds to the samples."""

    def __init__(
        self, run: Run, algorithm: Algorithm, samples: Samples, seed: int, world: Callable[..., World] = world_of
    ) -> None:
        self._sample = world
        chance, self.compares = Random(seed), seed < len(COMPARED)
        self.haste, self.narrowness = chance.choice((0.5, 2, 4)), chance.choice((0.0, 2.0))
        self.run, self.algorithm, self.samples, self.chance = run, algorithm, samples, chance
        self.count, self.schedule = run.bounds.processes, list[SendEvent | ReceiveEvent]()
        self.speed = {(p, q): chance.choice((1, 10, 10)) for p in run.processes for q in run.processes}
        for p in run.processes:
            self._compare(algorithm.start, p, (Step(run.states[p]),))
        samples.worlds[STATE].append(self._sample(algorithm, self.count, self._local(1)))

    def _local(self, p: int) -> tuple[int, Any, Past]:
        return p, self.run.states[p], self.run.pasts[p]

    def step(self) -> bool:
        """Take a random step; return False at the end of the run."""
        run, chance, algorithm = self.run, self.chance, self.algorithm
        receives: Any = run.enabled_receives()
        send = self._send() if chance.random() < 1 / (1 + len(receives) * self.haste) else None
        if not send and not receives:
            return False
        event = send or chance.choices(receives, [self.speed[e.message[0], e.process] for e in receives])[0]
        p, state, past = self._local(event.process)
        for transit in run.in_transit.values():
            if transit.packet.to == p and isinstance(transit.packet, Packet) and transit.sent is not None:
                steps = run.calls.receive(state, transit.packet)
                if not steps or (isinstance(event, ReceiveEvent) and event.message == transit.sent.id):
                    self._compare(algorithm.receive, p, steps, copy=(transit.packet, transit.sent.past))
                if not steps and transit.sent.past.to(p) <= past.delivered_at(p):
                    self.samples.violations.setdefault("NoNeedlessDelay", (run.bounds, tuple(self.schedule)))
        self.schedule.append(event)
        taken = run.take(event)
        if taken.wrong:
            self.samples.violations.setdefault("CausalOrder", (run.bounds, tuple(self.schedule)))
            return False
        self.samples.worlds[STATE].append(self._sample(algorithm, self.count, self._local(p)))
        for transit in taken.transmitted:
            assert isinstance(transit.packet, Packet)
            self.samples.worlds[CONTROL].append(self._sample(algorithm, self.count, copy=(transit.packet, past)))
        return True

    def _send(self) -> SendEvent | None:
        """Choose a random send that the model allows. Prefer the process that acted last, for long causal chains."""
        run, last = self.run, self.schedule[-1].process if self.schedule else 0
        if sum(isinstance(event, SendEvent) for event in self.schedule) == run.bounds.sends:
            return None
        sends = [SendEvent(p, dests) for p in run.processes for dests in run.bounds.destination_sets(p)]
        weights = [len(e.dests) ** -self.narrowness * (3 if e.process == last else 1) for e in sends]
        for event in self.chance.choices(sends, weights, k=10):
            p, state, past = self._local(event.process)
            message = Message(p, counts(past).get((p,), 0) + 1, event.dests)
            steps = run.calls.send(state, message)
            self._compare(self.algorithm.send, p, steps, sent=message)
            if steps:
                return event
        return None

    def _compare(self, action: Action, p: int, steps: tuple[Step, ...], **about: Any) -> None:
        """Check that the formulas of the action give the same steps as the Python model."""
        if not self.compares:
            return
        algorithm, results = self.algorithm, Tables()
        differs = differing(action.name, self.run.states[p]).at(action.place)
        try:
            for step in steps:
                tabulate(algorithm.state, step.state, STATE, results)
                for packet in step.packets:
                    tabulate(algorithm.control, packet.control, f"{CONTROL} {packet.to}", results)
        except (TypeError, ValueError, IndexError):
            raise differs from None
        world = world_of(algorithm, self.count, self._local(p), results=results, **about)
        world.variables[DEPENDS_ON] = (steps[0].depends_on or 0) if steps else 0
        reader = Reader({cell.symbol: cell.value for cell in action.cells}, world)
        same = world.value(action.guard) == len(steps)
        for step in steps:
            same = same and reader.read(algorithm.state, STATE) == step.state
            for packet in step.packets:
                world.variables[TO] = packet.to
                same = same and reader.read(algorithm.control, CONTROL) == packet.control
        if not same:
            for formula, text, place in action.obligations:
                if not world.value(forall([x for x in formula.free if x not in world.variables], formula)):
                    raise Outside(f"it is not always so that {text}", "keep one entry for each key").at(place)
            raise differs
        self.samples.calls += 1
        self.samples.values += reader.count + 1
