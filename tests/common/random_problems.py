"""Random verification problems: a random model with bounds, properties and perhaps a scenario."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import NamedTuple

from precede.checker.bounds import CHANNELS, DESTS, SELF_ADDRESSING_MODES, Bounds
from precede.models import Message
from random_models import Direct, Protocol, Semantic, Synchronised
from reference_explorer import ReferenceExplorer, Script, StateGraph, TooManyStates

MAX_STATES = 1000
SIZES = ((2, 2), (2, 3), (2, 3), (2, 4), (3, 2), (3, 2), (3, 3), (4, 2))
"""Processes and sends."""
FAULTS = (
    {"duplicates": 1},
    {"losses": 1},
    {"losses": 2},
    {"duplicates": 1, "losses": 1},
    {"crashes": 1},
    {"crashes": 1, "restarts": 1},
    {"crashes": 1, "restarts": 1},
    {"crashes": 2, "restarts": 2},
    {"duplicates": 1, "losses": 1, "crashes": 1, "restarts": 1},
)


class Problem(NamedTuple):
    model: Direct
    bounds: Bounds
    script: Script | None
    keep_orders: bool


def draw_problem(seed: int) -> Problem:
    """Return the problem of a seed, which may be too large to explore."""
    random = Random(seed)
    model = random.choices((Direct, Semantic, Protocol, Synchronised), (7, 2, 10, 1))[0](seed)
    faults = random.choice(FAULTS) if random.random() < 0.45 else {}
    scripted = random.random() < 0.3
    processes, sends = random.choice(SIZES if scripted or not faults else SIZES[:3] * 2 + SIZES[4:5])
    dests = "multicast" if scripted else random.choice(DESTS)
    groups = {frozenset(random.sample(range(1, processes + 1), random.randint(2, processes))) for _ in range(2)}
    bounds = Bounds(
        processes,
        sends + scripted,
        None if scripted else random.choice((None, None, None, 1, 2)),
        dests,
        random.choice(("unordered", *CHANNELS)),
        random.choice(("forbidden", *SELF_ADDRESSING_MODES)),
        tuple(sorted(groups, key=sorted)) if dests == "groups" else (),
        **faults,
    )
    return Problem(model, bounds, draw_script(random, bounds) if scripted else None, random.random() < 0.2)


def draw_script(random: Random, bounds: Bounds) -> Script:
    messages: dict[Message, tuple[tuple[int, int], ...]] = {}
    for _ in range(bounds.sends):
        p = random.randint(1, bounds.processes)
        after = tuple(m[:2] for m in messages if p in m.dests and m.sender != p and random.random() < 0.5)
        messages[Message(p, 1 + sum(m.sender == p for m in messages), random.choice(bounds.destination_sets(p)))] = (
            after
        )
    arrivals = {}
    for p in range(1, bounds.processes + 1):
        incoming = [m[:2] for m in messages if p in m.dests]
        if len(incoming) > 1 and random.random() < 0.4:
            arrivals[p] = tuple(random.sample(incoming, random.randint(2, len(incoming))))
    return Script(messages, arrivals)


def explore_problem(problem: Problem, max_states: int = MAX_STATES) -> tuple[ReferenceExplorer, StateGraph]:
    """Explore a problem with as many of its sends as fit into `max_states`. Raises TooManyStates if none does."""
    model, bounds, script, keep_orders = problem
    while True:
        explorer = ReferenceExplorer(model, bounds, script, keep_orders)
        try:
            return explorer, explorer.explore(max_states)
        except TooManyStates:
            if bounds.sends == 1:
                raise
        bounds = replace(bounds, sends=bounds.sends - 1)
        if script:
            *kept, (last, _) = script.messages.items()
            arrivals = {p: tuple(m for m in order if m != last[:2]) for p, order in script.arrivals.items()}
            script = Script(dict(kept), {p: order for p, order in arrivals.items() if len(order) > 1})


def format_script(script: Script, processes: int) -> str:
    """Return the text of a scenario file."""

    def names(*messages: tuple[int, int]) -> str:
        return ", ".join(f"m{sender}_{number}" for sender, number in messages)

    lines = [f"processes {processes}"]
    for message, after in script.messages.items():
        line = f"{names(message[:2])}: {message.sender} -> {', '.join(map(str, sorted(message.dests)))}"
        lines.append(f"{line} after {names(*after)}" if after else line)
    lines += [f"arrive at {p}: {names(*order)}" for p, order in script.arrivals.items()]
    return "\n".join(lines) + "\n"
