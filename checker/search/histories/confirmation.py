"""Confirms a violation in the closure by finding a real run, since the closure may over-approximate.

A *candidate* is a violating step of the closure. Its *script* lists, for each process, the sends in the step's causal
past. The explicit-state engine explores every run with exactly these sends, shortest first. If a candidate does not
determine the length of its run, `shorten_counterexamples` then looks for a shorter run with other sends.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from precede.checker.core.limits import LimitMonitor
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.result import Counterexample
from precede.checker.core.scenario import Scenario, ScriptedMessage, scripted_bounds
from ..explicit.breadth_first import BreadthFirstSearch
from ..explicit.decoding import Decoder
from ..explicit.explore import build_counterexample
from ..explicit.local_checks import NEEDLESS_DELAY
from ..explicit.property_monitors import PropertyMonitor, assign_bits
from ..explicit.state_space import StateSpace
from .closure import Closure
from .tables import SendScript
from .transmission_closure import TransmissionClosure
from .transmission_steps import newest_known
from .violations import newest_known_send


def extract_script(closure: Closure | TransmissionClosure, bit: int, rank: int) -> SendScript:
    """Return the sends known to the local state and packet of candidate `rank` for property bit number `bit`."""
    violations = closure.violations
    local, packet, after = (
        int(column[bit, rank]) for column in (violations.local, violations.packet, violations.after)
    )
    if isinstance(closure, TransmissionClosure):
        return _extract_node_script(closure, local, max(0, packet))
    return extract_pair_script(closure.space, after if packet < 0 else local, packet)


def extract_pair_script(space: StateSpace, local: int, packet: int) -> SendScript:
    """Return the sends that a local state and a packet (0 or less for none) of a direct model know."""
    past = int(space.locals.past[local])
    return tuple(
        _destinations_up_to(
            space, int(newest_known_send(space.pasts, space.sends, space.packets, past, packet, process))
        )
        for process in range(space.processes)
    )


def _extract_node_script(closure: TransmissionClosure, node: int, parcel: int) -> SendScript:
    space, net = closure.space, closure.net
    chains = []
    for process in range(space.processes):
        event = int(newest_known(net, int(net.parts.knowledge[node]), parcel, process))
        past = space.locals.past[space.steps.next[net.events.step[event]]]
        chains.append(_destinations_up_to(space, int(space.pasts.newest[past, process])) if event else ())
    return tuple(chains)


def _destinations_up_to(space: StateSpace, event: int) -> tuple[frozenset[int], ...]:
    """Return the destinations of a send event and of its process's earlier ones, the oldest first."""
    dests = []
    while event:
        dests.append(space.sets[int(space.sends.dests[event])])
        event = int(space.pasts.newest[space.sends.past[event], space.sends.sender[event]])
    return tuple(reversed(dests))


AnyClosure = Closure | TransmissionClosure

MAX_SCRIPTS = 24
"""The most scripts to explore for one property bit."""

MAX_SHORTENING_STATES = 50_000
"""By default, the search for a shorter run stops after this many global states."""

Property = str | UserProperty


@dataclass(frozen=True)
class Confirmation:
    """The confirming run for one property bit, or None, and the number of scripts explored."""

    witness: Counterexample | None
    searched: int


def confirm_violation(
    closure: AnyClosure, bit: int, item: Property, watch: LimitMonitor, scenario: Scenario | None
) -> Confirmation:
    """Explore the candidates' scripts, cheapest first. Among candidates of equal cost, the shortest run wins."""
    index = bit.bit_length() - 1
    violations = closure.violations
    searched: set[SendScript] = set()
    best: Counterexample | None = None
    cost = -1
    for rank in range(int(violations.kept[index])):
        if best is not None and int(violations.cost[index, rank]) > cost:
            break
        script = extract_script(closure, index, rank)
        if script in searched:
            continue
        if len(searched) == MAX_SCRIPTS or watch.is_interrupted():
            break
        searched.add(script)
        found = _find_counterexample(closure.space.calls, _script_to_scenario(script, scenario), bit, item, watch)
        if found is not None and (best is None or len(found.schedule) < len(best.schedule)):
            best, cost = found, int(violations.cost[index, rank])
    return Confirmation(best, len(searched))


def shorten_counterexamples(
    calls: ModelCalls,
    items: dict[int, Property],
    found: dict[int, Counterexample],
    watch: LimitMonitor,
    max_states: int,
    scenario: Scenario | None,
) -> bool:
    """Replace the runs in `found` by shorter ones, if there are any. `items` maps each bit to its property.

    Returns whether the runs are now known to be shortest.
    """
    checked = tuple(dict.fromkeys(items[bit] for bit in found))
    space = StateSpace(calls, calls.bounds, scenario, judge_facts="Minimality" in checked)
    decoder = Decoder(space)
    here = {bit: _translate_bit(bit, items[bit], checked) for bit in found}
    run = BreadthFirstSearch(space, decoder, PropertyMonitor(decoder, checked), watch, list(here.values()))
    run.check_initial_state()
    # a needless delay shows only when its state is expanded, one level later than a wrong step
    longest = max(len(witness.schedule) + (bit == NEEDLESS_DELAY) for bit, witness in found.items())
    levels = run.levels()
    while not run.is_decided and run.depth + 1 < longest and next(levels, None) is not None:
        if run.states > max_states or watch.is_interrupted():
            break
    for bit, own in here.items():
        if own in run.violations:
            item = items[bit]
            shorter = build_counterexample(run, own, property_name(item))
            if len(shorter.schedule) < len(found[bit].schedule):
                found[bit] = shorter
    levels.close()
    return run.is_decided or run.complete or (run.depth + 1 >= longest and watch.reason is None)


def _find_counterexample(
    calls: ModelCalls, scenario: Scenario | None, bit: int, item: Property, watch: LimitMonitor
) -> Counterexample | None:
    """Return the shortest violating run of the scenario, or None. Without a scenario, check the initial state."""
    bounds = calls.bounds if scenario is None else scripted_bounds(scenario, calls.bounds)
    name = property_name(item)
    bit = _translate_bit(bit, item, (item,))
    space = StateSpace(calls, bounds, scenario, judge_facts=name == "Minimality")
    decoder = Decoder(space)
    run = BreadthFirstSearch(space, decoder, PropertyMonitor(decoder, (item,)), watch, [bit])
    run.check_initial_state()
    if scenario is not None:
        run.run()
    return build_counterexample(run, bit, name) if bit in run.violations else None


def explore_script(calls: ModelCalls, script: SendScript, watch: LimitMonitor) -> None:
    """Explore every run with exactly these sends."""
    scenario = _script_to_scenario(script, None)
    if scenario is None:
        return
    space = StateSpace(calls, scripted_bounds(scenario, calls.bounds), scenario, judge_facts=False)
    decoder = Decoder(space)
    BreadthFirstSearch(space, decoder, PropertyMonitor(decoder, ()), watch, []).run()


def _translate_bit(bit: int, item: Property, checked: tuple[Property, ...]) -> int:
    """Return a property's bit in a search of `checked` alone, where a user's properties get other bits."""
    return bit if isinstance(item, str) else assign_bits(checked)[item.name]


def _script_to_scenario(script: SendScript, whole: Scenario | None) -> Scenario | None:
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
