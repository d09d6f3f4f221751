"""Confirms a violation in the closure by finding a real run, since the closure may over-approximate.

A *candidate* is a violating step of the closure. Its *script* lists, for each process, the sends in the step's causal
past. The explicit-state engine explores every run with exactly these sends, shortest first. If a candidate does not
determine the length of its run, `shorten_counterexamples` then looks for a shorter run with other sends.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from ..calls import ModelCalls
from ..engine.breadth_first import BreadthFirst
from ..engine.decoding import Decoder
from ..engine.explore import witness_of
from ..engine.limits import Watch
from ..engine.local_verdicts import NEEDLESS_DELAY
from ..engine.property_bits import UserJudge, bits_of
from ..engine.space import StateSpace
from ..properties import UserProperty, name_of
from ..result import Witness
from ..scenario import Scenario, ScriptedMessage, scripted_bounds
from .closure import Closure
from .protocol import ProtocolClosure
from .scripts import script_of
from .tables import Script

AnyClosure = Closure | ProtocolClosure

TRIES = 24
"""The most scripts to explore for one property bit."""

SHORTER = 50_000
"""By default, the search for a shorter run stops after this many global states."""

Item = str | UserProperty


@dataclass(frozen=True)
class Confirmation:
    """The confirming run for one property bit, or None, and the number of scripts explored."""

    witness: Witness | None
    searched: int


def confirm(closure: AnyClosure, bit: int, item: Item, watch: Watch, scenario: Scenario | None) -> Confirmation:
    """Explore the candidates' scripts, cheapest first. Among candidates of equal cost, the shortest run wins."""
    index = bit.bit_length() - 1
    noted = closure.noted
    searched: set[Script] = set()
    best: Witness | None = None
    cost = -1
    for place in range(int(noted.kept[index])):
        if best is not None and int(noted.cost[index, place]) > cost:
            break
        script = script_of(closure, index, place)
        if script in searched:
            continue
        if len(searched) == TRIES or watch.interrupted():
            break
        searched.add(script)
        found = _search(closure.space.calls, _scenario_of(script, scenario), bit, item, watch)
        if found is not None and (best is None or len(found.schedule) < len(best.schedule)):
            best, cost = found, int(noted.cost[index, place])
    return Confirmation(best, len(searched))


def shorten(
    calls: ModelCalls,
    items: dict[int, Item],
    found: dict[int, Witness],
    watch: Watch,
    most_states: int,
    scenario: Scenario | None,
) -> bool:
    """Replace the runs in `found` by shorter ones, if there are any. `items` maps each bit to its property.

    Returns whether the runs are now known to be shortest.
    """
    judged = tuple(dict.fromkeys(items[bit] for bit in found))
    space = StateSpace(calls, calls.bounds, scenario, judge_facts="Minimality" in judged)
    decoder = Decoder(space)
    here = {bit: _bit_of(bit, items[bit], judged) for bit in found}
    run = BreadthFirst(space, decoder, UserJudge(decoder, judged), watch, list(here.values()))
    run.judge_initial_state()
    # a needless delay shows only when its state is expanded, one level later than a wrong step
    longest = max(len(witness.schedule) + (bit == NEEDLESS_DELAY) for bit, witness in found.items())
    levels = run.levels()
    while not run.decided and run.depth + 1 < longest and next(levels, None) is not None:
        if run.states > most_states or watch.interrupted():
            break
    for bit, own in here.items():
        if own in run.hits:
            item = items[bit]
            shorter = witness_of(run, own, name_of(item))
            if len(shorter.schedule) < len(found[bit].schedule):
                found[bit] = shorter
    levels.close()
    return run.decided or run.complete or (run.depth + 1 >= longest and watch.reason is None)


def _search(calls: ModelCalls, scenario: Scenario | None, bit: int, item: Item, watch: Watch) -> Witness | None:
    """Return the shortest violating run of the scenario, or None. Without a scenario, check the initial state."""
    bounds = calls.bounds if scenario is None else scripted_bounds(scenario, calls.bounds)
    name = name_of(item)
    bit = _bit_of(bit, item, (item,))
    space = StateSpace(calls, bounds, scenario, judge_facts=name == "Minimality")
    decoder = Decoder(space)
    run = BreadthFirst(space, decoder, UserJudge(decoder, (item,)), watch, [bit])
    run.judge_initial_state()
    if scenario is not None:
        run.run()
    return witness_of(run, bit, name) if bit in run.hits else None


def search_all(calls: ModelCalls, script: Script, watch: Watch) -> None:
    """Explore every run with exactly these sends."""
    scenario = _scenario_of(script, None)
    if scenario is None:
        return
    space = StateSpace(calls, scripted_bounds(scenario, calls.bounds), scenario, judge_facts=False)
    decoder = Decoder(space)
    BreadthFirst(space, decoder, UserJudge(decoder, ()), watch, []).run()


def _bit_of(bit: int, item: Item, judged: tuple[Item, ...]) -> int:
    """Return a property's bit in a search of `checked` alone, where a user's properties get other bits."""
    return bit if isinstance(item, str) else bits_of(judged)[item.name]


def _scenario_of(script: Script, whole: Scenario | None) -> Scenario | None:
    """Convert a script to a scenario; None if it is empty. Messages of the scenario `whole` keep their conditions."""
    if not any(script):
        return None
    if whole is not None:
        return replace(whole, messages=tuple(m for m in whole.messages if m.number <= len(script[m.sender - 1])))
    messages = tuple(
        ScriptedMessage(f"m{process}_{number}", process, number, dests)
        for process, own in enumerate(script, 1)
        for number, dests in enumerate(own, 1)
    )
    return Scenario("confirmation", "", len(script), messages)
