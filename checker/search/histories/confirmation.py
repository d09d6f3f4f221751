"""Confirms by real runs, with the explicit-state engine, what a closure has found, since it may have steps of no run.

Violations (`confirm_violation`). A violating step of the closure is a *candidate violation*. Its *send script* lists,
for each process, the destinations of the sends in the step's causal past. Say that the closure lets process 3 deliver
2.1 too early. The script is "1 sends to {2, 3}, 2 sends to {3}". It becomes a `Scenario`, which restricts a search to
the few runs with exactly these sends, and only a run found there is reported. `shorten_counterexamples` then looks for
a shorter run with other sends.

Labels (`confirm_labels`). The *coverage* of a model call is a byte string, in which a coverage mark is set if a
labelled statement ran, changed a variable or waited; `calls.marks` counts the calls with each coverage. Random runs
confirm most marks. For each remaining one, a call that left it is picked, and its script explored.
"""

__lazy_modules__ = [
    "precede.checker.core.scenario",
    "precede.checker.core.semantics",
    "precede.checker.search.explicit.explore",
    "precede.checker.search.explicit.searches.breadth_first",
]

from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import replace
from itertools import product
from random import Random

import numpy as np

from precede.checker.core.limits import LimitMonitor
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import MINIMALITY
from precede.checker.core.result import Counterexample, LabelCount
from precede.checker.core.scenario import Scenario, ScriptedMessage, scripted_bounds
from precede.checker.core.semantics import Run
from ..explicit.calls.call_batches import get_send_arguments
from ..explicit.checks.local_checks import NEEDLESS_DELAY
from ..explicit.checks.property_monitors import assign_bits
from ..explicit.explore import build_counterexample
from ..explicit.searches.breadth_first import BreadthFirstSearch
from ..explicit.state_space import StateSpace
from ..explicit.storage.tables import Array
from .base import BaseClosure
from .closure import Closure
from .tables import SendScript

Property = str | UserProperty

MAX_SCRIPTS = 24
"""The most scripts to explore for one property bit, or for the coverage marks that random runs missed."""
SCRIPTS_BEFORE_DOUBT = 2
"""A real violation is mostly confirmed by one of the first scripts."""
MAX_TIE_STATES = 1_000_000
"""Once a violation is confirmed, no further script is begun after this many global states, about a second."""
MAX_RANDOM_RUNS = 40
"""The most random runs to take for confirming marks."""
MAX_RUN_STEPS = 300
"""A random run ends after this many steps, since a model may be able to idle for ever."""
MAX_MARK_STATES = 500_000
"""Without scripts, marks are sought among this many global states, which takes a few seconds."""
MAX_EXAMPLES = 3
"""Examples tried for each model call: at most this many local states, and as many packets."""
MAX_SHORTENING_STATES = 50_000
"""By default, the search for a shorter run stops after this many global states."""


def confirm_violation(
    closure: BaseClosure, bit: int, item: Property, watch: LimitMonitor, is_refuted: Callable[[int], bool] | None = None
) -> tuple[Counterexample | None, int]:
    """Return a real run that violates the `bit` of the property `item`, or None; and the number of scripts explored.

    The candidates are tried in the order of their cost, the number of events in their causal pasts, which estimates
    the length of their runs. Among candidates of equal cost, the shortest run within `MAX_TIE_STATES` wins. If the
    first scripts fail, `is_refuted(bit)` may show in another way that no run is a violation, which ends the search.
    """
    # `bit` is a mask with one bit set, and the log of violations is indexed by the position of that bit.
    position = bit.bit_length() - 1
    violations = closure.violations
    scenario = closure.space.scenario
    searched: set[SendScript] = set()
    best: Counterexample | None = None
    best_cost = -1
    states = 0  # of all scripts so far
    for rank in range(int(violations.kept[position])):
        if best is not None and (int(violations.cost[position, rank]) > best_cost or states > MAX_TIE_STATES):
            break
        local, packet, after = (int(c[position, rank]) for c in (violations.local, violations.packet, violations.after))
        script = closure.extract_script(local, packet, after)
        if script in searched:  # its search has covered every violation with these sends
            continue
        if len(searched) == MAX_SCRIPTS or watch.is_interrupted():
            break
        if best is None and len(searched) == SCRIPTS_BEFORE_DOUBT and is_refuted and is_refuted(bit):
            break
        searched.add(script)
        found, size = _find_counterexample(closure.space.calls, _script_to_scenario(script, scenario), bit, item, watch)
        states += size
        if found is not None and (best is None or len(found.schedule) < len(best.schedule)):
            best, best_cost = found, int(violations.cost[position, rank])
    return best, len(searched)


def shorten_counterexamples(
    closure: BaseClosure, items: dict[int, Property], found: dict[int, Counterexample], max_states: int
) -> bool:
    """Replace the runs in `found` by shorter ones, if there are any. `items` maps each bit to its property.

    Returns whether the runs are now known to be shortest.
    """
    calls, scenario, watch = closure.space.calls, closure.space.scenario, closure.watch
    checked = tuple(dict.fromkeys(items[bit] for bit in found))
    # The bounds are those of `calls`, since the closure's own may leave out losses and crashes.
    space = StateSpace(calls, calls.bounds, scenario, judge_facts=MINIMALITY.name in checked)
    search_bits = {bit: _translate_bit(bit, items[bit], checked) for bit in found}
    search = BreadthFirstSearch.over(space, watch, checked, *search_bits.values())
    search.check_initial_state()
    # a needless delay shows only when its state is expanded, one level later than a wrong step
    longest = max(len(witness.schedule) + (1 if bit == NEEDLESS_DELAY else 0) for bit, witness in found.items())
    levels = search.levels()
    # Search all runs, level by level, as long as a violation would be shorter than a known one.
    while not search.is_decided and search.depth + 1 < longest and next(levels, None) is not None:
        if search.states > max_states or watch.is_interrupted():
            break
    for bit, search_bit in search_bits.items():
        if search_bit in search.violations:
            shorter = build_counterexample(search, search_bit, property_name(items[bit]))
            if len(shorter.schedule) < len(found[bit].schedule):
                found[bit] = shorter
    levels.close()
    return search.is_decided or search.complete or (search.depth + 1 >= longest and watch.reason is None)


def _find_counterexample(
    calls: ModelCalls, scenario: Scenario | None, bit: int, item: Property, watch: LimitMonitor
) -> tuple[Counterexample | None, int]:
    """Return the shortest run of a scenario that violates a property bit, or None; and the number of states visited.

    If `scenario` is None, only the initial state is checked.
    """
    bounds = calls.bounds if scenario is None else scripted_bounds(scenario, calls.bounds)
    name = property_name(item)
    bit = _translate_bit(bit, item, (item,))
    space = StateSpace(calls, bounds, scenario, judge_facts=name == MINIMALITY.name)
    search = BreadthFirstSearch.over(space, watch, (item,), bit)
    search.check_initial_state()
    if scenario is not None:
        search.run()
    found = build_counterexample(search, bit, name) if bit in search.violations else None
    return found, search.states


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


def confirm_labels(closure: BaseClosure, watch: LimitMonitor) -> tuple[tuple[LabelCount, ...], list[str]]:
    """Return the counts of the closure's labels without the coverage marks that no real run was found to leave.

    The second item names the labels whose counts have changed by that.
    """
    calls = closure.space.calls
    closure_marks = dict(calls.marks)
    apparent_marks = calls.left_marks
    with calls.marks_apart():
        for number in range(MAX_RANDOM_RUNS):
            if apparent_marks <= calls.left_marks or watch.is_interrupted():
                break
            take_random_run(calls, Random(number), closure.space.scenario)  # fixed seeds give a repeatable result
        if isinstance(closure, Closure):
            _explore_marking_scripts(closure, apparent_marks, watch)
        else:  # other closures keep no calls from which a script could be read
            _search_marks(closure.space, apparent_marks, watch)
        real = calls.left_marks
    # The coverage of a call has one byte for each mark. Clear the unconfirmed ones, and merge what becomes equal.
    confirmed: dict[bytes, int] = {}
    for marks, count in closure_marks.items():
        real_marks = bytes(mark if place in real else 0 for place, mark in enumerate(marks))
        confirmed[real_marks] = confirmed.get(real_marks, 0) + count
    labels = calls.labels(confirmed) or ()
    apparent = calls.labels(closure_marks) or ()
    return labels, [label.label for label, other in zip(labels, apparent, strict=True) if label != other]


def take_random_run(calls: ModelCalls, rng: Random, scenario: Scenario | None = None) -> None:
    """Execute one run of at most `MAX_RUN_STEPS` steps, drawing each step uniformly from the enabled ones."""
    run = Run(calls, calls.bounds, scenario)
    for _ in range(MAX_RUN_STEPS):
        if not (events := run.enabled()):
            return
        run.take(rng.choice(events))


def _search_marks(space: StateSpace, marks: set[int], watch: LimitMonitor) -> None:
    """Search global states until their calls have left all these coverage marks, or `MAX_MARK_STATES` are visited."""
    calls = space.calls
    search = BreadthFirstSearch.over(StateSpace(calls, space.bounds, space.scenario, judge_facts=False), watch)
    with closing(search.levels()) as levels:
        for _ in levels:
            if marks <= calls.left_marks or search.states > MAX_MARK_STATES:
                return


def _explore_marking_scripts(closure: Closure, marks: set[int], watch: LimitMonitor) -> None:
    """Explore scripts whose runs may leave those of the `marks` that are still unconfirmed."""
    calls = closure.space.calls
    tried: set[SendScript] = set()

    def missing() -> set[int]:
        return marks - calls.left_marks if len(tried) < MAX_SCRIPTS else set()

    for local, packet in _iter_marking_calls(closure, missing):
        script = closure.extract_pair_script(local, packet)
        if script not in tried:
            tried.add(script)
            if scenario := _script_to_scenario(script, None):
                space = StateSpace(calls, scripted_bounds(scenario, calls.bounds), scenario, judge_facts=False)
                BreadthFirstSearch.over(space, watch).run()
        if not missing():
            return


def _iter_marking_calls(closure: Closure, wanted: Callable[[], set[int]]) -> Iterator[tuple[int, int]]:
    """Repeat the closure's calls of the model, and yield those that leave a coverage mark which is still `wanted()`.

    A receipt is given as (local state, packet), and a send as (local state after it, 0).
    """
    space = closure.space
    if not wanted():
        return
    # Receipts: the cache has each call once, for a model state and a copy. Any pair that has these can be an example.
    keys = space.receive_cache.keys
    for key in keys[keys != 0].tolist():  # 0 is a free slot
        state, copy = (key >> 32) - 1, key & 0xFFFFFFFF  # undoes `pair_key`
        with space.calls.marks_apart():  # this call is in no real run, so its marks must not count as confirmed
            space.run_model_receive(state, copy)
            marks = space.calls.left_marks
        if marks & wanted():
            packets = _find_examples(space.packets.copy, space.packets.size, copy)
            yield from product(_find_examples(space.locals.model, space.locals.size, state), packets)
    # Sends: those of every local state whose send steps were computed, to each destination set.
    for local in np.flatnonzero(space.locals.sends[: int(space.locals.size[0])] >= 0).tolist():
        process = int(space.pasts.owner[space.locals.past[local]])
        for choice, dests in enumerate(space.choices[process].tolist()):
            step = int(space.send_steps.items[space.locals.sends[local] + choice]) if dests >= 0 else -1
            if step < 0:
                continue
            with space.calls.marks_apart():
                space.run_model_send(*get_send_arguments(space.kernel_tables, local, choice))
                marks = space.calls.left_marks
            if marks & wanted():
                yield int(space.steps.next[step]), 0


def _find_examples(column: Array, size: Array, value: int) -> list[int]:
    """Return the first few entries of a table, which has `size[0]` entries, whose `column` has this value."""
    places: list[int] = np.flatnonzero(column[: int(size[0])] == value)[:MAX_EXAMPLES].tolist()
    return places
