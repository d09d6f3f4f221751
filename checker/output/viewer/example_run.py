"""Choose one run of a model whose check holds, so that it can be watched. In it a message waits, if one can.

A depth-first search in seeded random order looks for the wait, and random steps complete the run. It has no faults.
Random changes to its end are kept if the run then executes at least as many of the labelled steps.
"""

from collections.abc import Iterator
from random import Random
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.result import Event, Schedule, SendEvent
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.trace import Trace, record_trace
from .document import Document, build_document
from .statements import ExecutedLabel, TracedCalls

SEED = 5
"""With this seed, an extra message delays another in the example of SA. About one seed in four does that."""
SEARCH_STEPS = (60,) * 20 + (3000,)
"""The limit of each search. Short ones come first, since a depth-first search stays near its first choices."""
MAX_RUN_STEPS = 300
MAX_VARIED_STEPS = 3000
BRANCH_STATES = 50
WAITS = "In this run a message has to wait."
NONE_WAITS = "In none of its runs without faults does a message wait at a destination, or before it first leaves."
NONE_FOUND = "A short search found no run in which a message has to wait."


class Example(NamedTuple):
    """A run, and a sentence on its waits."""

    trace: Trace
    remark: str


def build_example_document(model: LoadedModel, bounds: Bounds, scenario: Scenario | None) -> Document:
    """Return the viewer document of the example. Raises PrecedeError if the model fails."""
    trace, remark = choose_example(model, bounds, scenario)
    return build_document(trace, model=model, ahead=BRANCH_STATES) | {"exampleRemark": remark}


def choose_example(model: LoadedModel, bounds: Bounds, scenario: Scenario | None = None) -> Example:
    """Return the same run for the same arguments. Raises PrecedeError if the model fails."""
    calls = TracedCalls(model, bounds)
    run, random = Run(calls, bounds, scenario), Random(SEED)
    for limit in SEARCH_STEPS:
        schedule, remark = _search_wait(run, random, limit)
        if remark != NONE_FOUND:
            break
    best, schedule = _complete(calls, run, schedule, random)
    for _ in range(MAX_VARIED_STEPS // len(schedule) if best[1] else 0):  # a model may have no labels
        score, varied = _complete(calls, run, schedule[: random.randrange(len(schedule))], random)
        if score >= best:
            best, schedule = score, varied
    return Example(record_trace(calls, bounds, schedule, scenario=scenario), WAITS if best[0] else remark)


def _complete(calls: TracedCalls, run: Run, start: Schedule, random: Random) -> tuple[tuple[int, ...], Schedule]:
    """Go on at random after these steps. Return the run after its score: whether a message waits in it, how many
    labelled steps it executes, whether a signal ends a wait, and how many of those steps have an effect."""
    seen, events, executed = {run.global_state()}, list[Event](), set[ExecutedLabel]()
    waits = is_released = False
    while len(events) < MAX_RUN_STEPS and (run.moves() or run.enabled_sends()):
        before = run
        if len(events) < len(start):
            run = run.branch()
            step = run.take(start[len(events)])
        elif successor := next(_list_successors(run, random, seen), None):
            run, step = successor
        else:
            break
        events.append(step.event)
        executed.update(calls.ran_in_step(step, before.locals))
        waits |= _has_wait(run, step)
        if step.taken and not step.message:
            is_released |= any(one.message and one not in run.waiting_packets() for one in before.waiting_packets())
    effective = {one.label for one in executed if one.changed}
    return (waits, len({one.label for one in executed}), is_released, len(effective)), tuple(events)


def _search_wait(start: Run, random: Random, limit: int) -> tuple[Schedule, str]:
    """Return the steps to a wait, or none, with the remark that says which. At most `limit` states are visited."""
    seen = {start.global_state()}
    stack: list[tuple[Schedule, Iterator[tuple[Run, StepTaken]]]] = [((), _list_successors(start, random, seen))]
    while stack:
        schedule, successors = stack[-1]
        if len(seen) > limit or len(schedule) >= MAX_RUN_STEPS:
            return (), NONE_FOUND
        if (successor := next(successors, None)) is None:
            stack.pop()
            continue
        run, step = successor
        if _has_wait(run, step):
            return (*schedule, step.event), WAITS
        stack.append(((*schedule, step.event), _list_successors(run, random, seen)))
    return (), NONE_WAITS


def _list_successors(run: Run, random: Random, seen: set[tuple[object, ...]]) -> Iterator[tuple[Run, StepTaken]]:
    """Yield the steps to states that are not in `seen`, in random order, and add these states to it."""
    others: tuple[Event, ...] = (*run.enabled_receives(), *run.enabled_internals(), *run.enabled_joints())
    # Sends are far more numerous. In one list with the others they would all come first, and depend on nothing.
    groups: list[tuple[Event, ...]] = [run.enabled_sends(), others]
    random.shuffle(groups)
    for group in groups:
        for event in random.sample(group, len(group)):
            after = run.branch()
            step = after.take(event)
            if (state := after.global_state()) not in seen:
                seen.add(state)
                yield after, step


def _has_wait(run: Run, last: StepTaken) -> bool:
    """Return whether a message is kept by its sender, is in its receiver's buffer, or has arrived and is refused."""
    if isinstance(last.event, SendEvent) and last.message:
        # A sender that keeps its message may still transmit a request, or deliver the message to itself.
        departed = [sent.message for one in last.transmitted for sent in (one.sent, *one.carried) if sent]
        is_delivered = all((last.message, at) in last.deliveries for at in last.message.dests)
        if last.message not in departed and not is_delivered:
            return True
    is_fifo = run.bounds.channel.startswith("fifo")
    refused = (transit for transit in run.waiting_packets() if transit.message)
    return bool(run.held()) or any(not is_fifo or run.place_of(transit) == 0 for transit in refused)
